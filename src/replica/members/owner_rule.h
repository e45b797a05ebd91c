/* SPDX-License-Identifier: MIT */
/*
 * owner_rule.h - roles and cutoffs in a folder that has an owner key
 *
 * The root is the first OWNER record of the pinned one's line.  The caller applies the root's
 * ancestors with seats_take(), as in any folder.  It then calls owner_rule_begin(),
 * owner_rule_take() for each other record, and owner_rule_end().
 */
#ifndef PEERFS_OWNER_RULE_H
#define PEERFS_OWNER_RULE_H

#include "replica/members/ancestry.h"
#include "replica/members/grants.h"
#include "replica/members/seats.h"

/* Verdicts are kept for all records, and for the part that was last asked about. */
enum rule_view { VIEW_WHOLE, VIEW_PART, RULE_VIEWS };

enum rule_effect {
	EFFECT_NONE,
	EFFECT_GRANT,
	EFFECT_VOID, /* a grant that does not count */
	EFFECT_REMOVAL,
	EFFECT_LIST,
};

struct ruling {
	bool is_early; /* it is an ancestor of the root */
	bool is_allowed; /* of a decision: by its own ancestors */
	enum role had; /* its subject's role there */
	bool is_cutoff; /* among all records, it limits its subject's bundles */
	enum rule_effect effect[RULE_VIEWS];
};

struct owner_rule {
	const struct ancestry *ancestry;
	uint32_t pin, root; /* ANCESTRY_NONE: there is no owner key */
	struct ruling *at;
	struct grant_record *grants;
	enum role *early_left; /* by device: seat.left by the root's ancestors */
};

void owner_rule_init(struct owner_rule *o, const struct ancestry *a);
void owner_rule_fini(struct owner_rule *o);

/* Set the capacity, in records and devices.  Nothing else here allocates. */
bool owner_rule_reserve(struct owner_rule *o, uint32_t records, uint32_t devices) MUST_USE;
void owner_rule_add(struct owner_rule *o); /* after each ancestry_add() */

/* Change the pin.  Returns the number of the first record that needs owner_rule_judge() again. */
uint32_t owner_rule_set_pin(struct owner_rule *o, uint32_t pin);

/* Return true if this rule, and not seats_take(), applies to a record. */
bool owner_rule_covers(const struct owner_rule *o, uint32_t record);

/* Judge a decision by the seats that its ancestors give. */
void owner_rule_judge(struct owner_rule *o, uint32_t record, const struct seats *before,
		      const struct seats_act *act);

/* Decide the effect of each record in part, which includes the root and all ancestors. */
void owner_rule_begin(struct owner_rule *o, enum rule_view view, const bool *part, struct seats *s);

/* Apply a record, except for its effect on roles.  Parents come first. */
struct seats_outcome owner_rule_take(const struct owner_rule *o, enum rule_view view,
				     struct seats *s, const struct seats_act *act, uint32_t record);

/* Note the outcome of any record, also an early one, in an evaluation of all records. */
void owner_rule_note(struct owner_rule *o, uint32_t record, const struct seats_outcome *outcome);

/* Set all roles.  order lists the count records of the part. */
void owner_rule_end(const struct owner_rule *o, enum rule_view view, struct seats *s,
		    const uint32_t *order, uint32_t count);

/* Return true if owner_rule_append() can apply the last record, which follows all others. */
bool owner_rule_can_append(const struct owner_rule *o, const struct seats *whole);
struct seats_outcome owner_rule_append(struct owner_rule *o, struct seats *whole,
				       const struct seats_act *act);

/* The rest is about all records. */

/*
 * Return the record about a device that its admins should look at, or ANCESTRY_NONE.  That is a
 * void grant, or a removal whose author was losing the admin role.  A later decision by an admin
 * ends it.
 */
uint32_t owner_rule_find_doubt(const struct owner_rule *o, uint32_t device, enum role present);

/* Return true if a record's author was an admin, and was not losing that role. */
bool owner_rule_is_by_admin(const struct owner_rule *o, uint32_t record);

/* Return true if nothing is accepted of a log that a device began at born as a writer. */
bool owner_rule_cuts_off(const struct owner_rule *o, uint32_t device, uint32_t born,
			 const struct seats *whole);

/* Return the role with which a recovery can bring a former member back, or ROLE_NONE. */
enum role owner_rule_restorable_role(const struct owner_rule *o, uint32_t device);

#endif
