/* SPDX-License-Identifier: MIT */
/*
 * gateway_rule.h - whom one folder's roster lets into the gateway
 *
 * These functions are pure.  README.md has the numbered rules.  The facts describe the roster as it
 * concerns one credential: the shared password, or a login.
 */
#ifndef PEERFS_GATEWAY_RULE_H
#define PEERFS_GATEWAY_RULE_H

#include "codec/member.h"

enum gateway_removal { /* the worst comes last */
		       GATEWAY_STAYED,
		       GATEWAY_LEFT, /* by its own user's wish, as far as the roster tells */
		       GATEWAY_RETIRED, /* by another person */
		       GATEWAY_REVOKED,
};

struct gateway_member { /* a present or former one */
	const char *name;
	const char *person; /* in its label, or "" */
	bool is_foreign; /* An admin has said only that it is another person's. */
	enum role role;
	int64_t until_ms; /* its last day, or 0 */
	int64_t joined_ms;
	enum gateway_removal removal; /* since the credential was made */
	int64_t removed_ms; /* the first such removal */
	/* When the login was made, the device was its person's: */
	bool was_hers_here, was_hers_anywhere;
	bool is_watched; /* Its revocation ends the login, although it gives no role. */
};

struct gateway_roster {
	int64_t since_ms; /* when the credential was made */
	int64_t now_ms;
	size_t count;
	struct gateway_member members[] __attribute__((counted_by(count)));
};

enum gateway_verdict { /* the worst comes last */
		       GATEWAY_OPEN,
		       GATEWAY_LAST_WEEK, /* of the password only */
		       GATEWAY_LAST_DAY_PASSED,
		       GATEWAY_NO_MEMBER,
		       GATEWAY_REVOCATION,
};

struct gateway_decision {
	enum gateway_verdict verdict;
	const struct gateway_member *cause; /* of a revocation, or of the password's verdict */
	int64_t until_ms; /* the last day, for those two verdicts about the password */
	enum role role; /* of a login that is GATEWAY_OPEN */
};

struct gateway_self { /* the device that runs the gateway */
	enum role role; /* in its own roster */
	bool is_removed; /* by that roster, or by a member's notice */
	bool has_ended; /* Its last day has passed, or a member says so. */
};

/* Return the most that any credential gets in the folder: ROLE_NONE, ROLE_READER or ROLE_WRITER. */
enum role gateway_rule_limit(struct gateway_self self);

struct gateway_decision gateway_rule_password(const struct gateway_roster *roster);

struct gateway_holder { /* of a login */
	const char *person; /* the label of her devices, or "" */
	bool is_device; /* The login was made for one device, whatever its labels say. */
	bool owns_unlabelled; /* Any device without a label may be hers. */
};

struct gateway_decision gateway_rule_login(const struct gateway_roster *roster,
					   struct gateway_holder holder);

#endif
