/* SPDX-License-Identifier: MIT */
/*
 * seats.h - who sits in the folder in which role, and what one roster record changes in that
 *
 * Devices and records are numbers here; members/roster gives them and decides the order.
 */
#ifndef SEATS_H
#define SEATS_H

#include "codec/member.h"

#define SEATS_NONE UINT32_MAX
#define SEATS_RENAMES_MAX 100 /* per admission: each one stays in the roster */

struct seat { /* what is known of one device */
	enum role role;
	bool ever; /* it was a member once */
	enum role left; /* it has retired by its own word: the role that it would have had else */
	uint32_t named, addr; /* records that say so, or SEATS_NONE */
	uint32_t renamed, renames; /* since its admission: the last rename record, and the count */
	uint32_t admin_since; /* seats.appointments when it last became an admin */
	bool is_owner; /* it is the owner key */
	uint32_t rules; /* the tree rules in the last statement since its admission */
	uint32_t admissions; /* records that admit it, valid or not; members/roster counts them */
	/* members/roster also keeps these, and only in the state of all records. */
	uint32_t quotas; /* one for each admission and each change of role */
	uint32_t quota_used;
	bool rejected; /* roster_rejected() */
};
#define SEAT_EMPTY ((struct seat){.named = SEATS_NONE, .addr = SEATS_NONE, .renamed = SEATS_NONE})
struct seats {
	struct seat *at; /* by device number; the owner's */
	uint32_t admins, members; /* members: ever */
	uint32_t appointments; /* how often a device has become an admin */
	bool has_owner;
	uint32_t present; /* members that have not left */
	uint32_t forbidden; /* the tree rules that the last MEMBER_ALLOW record does not allow */
	uint32_t needed; /* the tree rules in all MEMBER_NEEDS records */
};
struct seats_act { /* a record, and the numbers of whom it concerns */
	const struct member_record *m;
	uint32_t author, subject;
};
/* Whether the act, if it counts, limits what is accepted of its subject to its vector; as of now.
 */
bool seats_limits(const struct seats *s, const struct seats_act *a);
/* Whether its vector also tells what is accepted of others: not if a reader leaves. */
bool seats_vouches(const struct seats *s, const struct seats_act *a);
/* Whether the act's author may do it now. */
bool seats_allowed(const struct seats *s, const struct seats_act *a);
/* One record, in its turn; false: it is skipped. */
bool seats_apply(struct seats *s, const struct seats_act *a, uint32_t number);

struct seats_outcome { /* of one record */
	bool counts; /* its author had the right to write it */
	bool limits; /* it also limits what is accepted of its subject */
	bool vouches; /* its vector also counts for the bundles of others */
	bool by_admin;
	bool demotes_admin; /* it ends its subject's admin role */
};
/* Call seats_apply(), and describe the result. */
struct seats_outcome seats_take(struct seats *s, const struct seats_act *a, uint32_t number);
/* Begin a device's membership with the admission of this number, but give it no role. */
void seats_name(struct seats *s, uint32_t device, uint32_t number);

/* Append a box with the key of an epoch for a device.  seed: fresh random bytes.  ERR_NOMEM, and
 * those of seal_box(). */
enum err seats_key_box(uint32_t epoch, const uint8_t key[KEY_LEN], const struct device_id *to,
		       const uint8_t seed[32], struct wr *w) MUST_USE;
/* That key from a box for this device; false: it does not open, or holds none of that epoch. */
bool seats_key_open(const struct sign_pair *mine, struct bytes box, uint32_t epoch,
		    uint8_t ret[KEY_LEN]);

#endif
