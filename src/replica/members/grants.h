/* SPDX-License-Identifier: MIT */
/*
 * grants.h - decide which grants are void
 *
 * A grant is an admission, a promotion or a recovery key.  It is void if its author was revoked or
 * demoted concurrently, or is an admin only through void grants.  A retirement voids nothing.
 *
 * These functions know neither hashes nor the order of concurrent records, and allocate nothing.
 * The caller numbers the devices, lists the records with parents first, and says which are valid.
 */
#ifndef PEERFS_GRANTS_H
#define PEERFS_GRANTS_H

#include "codec/member.h"

#define GRANTS_NONE UINT32_MAX

enum grant_kind {
	GRANT_OTHER, /* it changes no role, or is not valid */
	GRANT_GIVES, /* its subject gets the role */
	GRANT_REVOKES, /* a revocation or demotion: its subject keeps at most the role */
	GRANT_RETIRES, /* the same, but it voids nothing */
	GRANT_LISTS, /* it appoints each device for which grants.lists_admin() is true */
};

/* The right of a record's author to act as an admin.  A grant is void unless this is SOUND. */
enum grant_standing {
	STANDING_SOUND,
	STANDING_LATE, /* "cause" is a concurrent revocation or demotion of the author */
	STANDING_DERIVED, /* "cause" is a void grant that made the author an admin */
	STANDING_UNFOUNDED, /* by the record's ancestors, no grant makes the author an admin */
};

enum grant_relation { RELATION_CONCURRENT, RELATION_ANCESTOR, RELATION_SAME, RELATION_DESCENDANT };

struct grant_record {
	/* The caller sets these. */
	const uint32_t *parents; /* the positions of earlier records */
	uint32_t parents_count;
	uint32_t author, subject;
	enum grant_kind kind;
	enum role role;
	bool is_exempt; /* it is sound whatever the others say, as the founding record is */

	/* The results of grants_judge(). */
	enum grant_standing standing;
	uint32_t cause; /* a position, or GRANTS_NONE */

	/* The result of grants_relate().  The other functions overwrite it. */
	enum grant_relation relation;

	/* Private. */
	uint32_t next_appointment;
	bool follows_removal;
};

struct grants {
	struct grant_record *at;
	uint32_t count;

	/* Only GRANT_LISTS needs these.  grants_role() ignores such records. */
	uint32_t devices;
	bool (*lists_admin)(const void *arg, uint32_t position, uint32_t device);
	const void *arg;
};

/*
 * Set the standing of every record, of any kind.  A removal takes effect whatever its own standing.
 * This costs a few passes over the records for each appointment or removal of an admin.
 */
void grants_judge(const struct grants *g);

/*
 * Return the highest role that a sound grant gives a device, after grants_judge().  A removal
 * limits every grant that does not descend from it.
 */
enum role grants_role(const struct grants *g, uint32_t device);

/* Set the relation of every record to the one at this position. */
void grants_relate(const struct grants *g, uint32_t position);

#endif
