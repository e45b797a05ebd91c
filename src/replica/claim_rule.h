/* SPDX-License-Identifier: MIT */
/*
 * claim_rule.h - decide who must confirm a claim, and what its device does next
 *
 * These are the steps of I3 in claims.h.  Two majorities of the writers share a witness, so a
 * command needs no more than that.  A majority also shares a witness with all writers, whom 0.11.0
 * asks, but not always with the one that --via names.
 *
 * The guarantee has two limits.  Both sides of a partition must count the same writers, or nearly
 * so.  And a witness confirms before it flushes, so a power failure can make it forget a claim.
 */
#ifndef PEERFS_CLAIM_RULE_H
#define PEERFS_CLAIM_RULE_H

#include <stdint.h>

/* A command waits so long for connected writers that it does not need.  The session of a laptop
 * lasts for a while after its lid was closed. */
constexpr int64_t CLAIM_RULE_GRACE_MS = 2000;

enum claim_quorum {
	CLAIM_ASKS_CONNECTED, /* a user's claim or release: the connected writers and helpers */
	CLAIM_ASKS_MAJORITY, /* a command's claim: more than half of the writers */
	CLAIM_TELLS_MAJORITY, /* its release: the same, and the connected helpers */
	CLAIM_ASKS_NAMED, /* --via */
};

struct claim_witness { /* a member, which may be this device */
	bool is_writer, is_helper;
	bool is_self, is_connected; /* this device is connected */
	bool is_named; /* by --via */
	bool has_confirmed; /* needed only if the member is asked */
};

enum claim_verdict {
	CLAIM_LACKS_WITNESSES, /* too few of them are connected */
	CLAIM_AWAITS_WITNESSES,
	CLAIM_CONFIRMED,
};

bool claim_rule_is_asked(enum claim_quorum quorum, const struct claim_witness *member);

/* Judge the answers of all members, waited_ms after the claim or release was written. */
enum claim_verdict claim_rule_count(enum claim_quorum quorum, const struct claim_witness *members,
				    uint32_t count, int64_t waited_ms);

struct claim_facts {
	bool is_stored, is_held; /* this device's claim */
	enum claim_verdict verdict;
	bool has_rival;
	bool is_rival_first; /* it is held, or its id is not higher */
};

enum claim_step { CLAIM_WAIT, CLAIM_WITHDRAW, CLAIM_PUBLISH, CLAIM_TAKE };

enum claim_step claim_rule_next(const struct claim_facts *f);

#endif
