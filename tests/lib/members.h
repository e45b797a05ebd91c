/* SPDX-License-Identifier: MIT */
/* members.h - helpers for tests of membership, on top of pair.h */
#ifndef TESTS_MEMBERS_H
#define TESTS_MEMBERS_H

#include "pair.h"

#define MEMBERS_OLD 0 /* no rules, to make the records of the first release */
#define MEMBERS_NEW RULES_SUPPORTED
#define MEMBERS_SECOND UINT64_C(1000000)

struct members_traffic {
	uint32_t records, cards;
	size_t bytes; /* of all messages */
};

/* Create a folder in which A is the only member.  A and B have these rules. */
void members_init(struct pair *p, uint32_t rules);

/* Restart a device with a version that has these rules. */
void members_install(struct side *s, uint32_t rules);

/* Deliver messages and let a few seconds pass.  Returns what was sent. */
struct members_traffic members_settle(struct pair *p);

/* Connect two devices and settle.  They stay connected. */
struct members_traffic members_meet(struct side *x, struct side *y);

/* Let an admin admit a further device.  They stay connected. */
struct side *members_add(struct side *admin, const char *name, enum role role, uint32_t rules);

enum err members_decide(struct side *by, enum member_kind what, const struct side *whom,
			enum role role);
uint32_t members_records(const struct side *s);
struct hash members_last_record(const struct side *s);

struct members_flood {
	const struct side *author;
	struct member_record record; /* its kind and body */
	struct hash parent; /* of the first record */
	uint32_t count;
	bool siblings; /* all records have that parent; otherwise they form a chain */
};

/* Send a device records in its present session, without regard to any limit. */
void members_flood(struct side *to, const struct members_flood *f);

/* Store a writer's invitation as 0.4.0 did: in the journal, but not in the roster. */
void members_invite_unrecorded(struct side *by, const uint8_t secret[KEY_LEN], int64_t expires_ms,
			       uint16_t uses);

#endif
