/* SPDX-License-Identifier: MIT */
/*
 * features.h - what a version of peerfs supports beyond the first release
 *
 * A feature is one of 64 bits.  The lowest 16 are tree rules, on which all members must agree, so
 * devices state them in the roster (members/roster_rules.c).  The others are for wire messages,
 * which concern only one session.  A bit never changes its meaning.  The first release has none.
 */
#ifndef PEERFS_FEATURES_H
#define PEERFS_FEATURES_H

/* A version that some removal has seen keeps nothing alive: peerfs-merge(7). */
#define RULE_SEEN_REMOVAL 0x0001u

/*
 * The device takes any number of roster records and former members, follows key links, and takes
 * addresses from cards.  This rule does not change the tree, and it also concerns helpers.
 */
#define RULE_LARGE_ROSTER 0x0002u

/* The device verifies, loads and serves checkpoints, and understands WIRE_CHECKPOINT and
 * WIRE_HISTORY.  This rule also concerns helpers. */
#define RULE_CHECKPOINTS 0x0004u

/* The device obeys an owner key (members/owner_rule.c).  This rule also concerns helpers. */
#define RULE_OWNER_KEY 0x0008u

#define RULES_MASK 0xffffu /* every bit that is or may become a tree rule */
#define RULES_SUPPORTED (RULE_SEEN_REMOVAL | RULE_LARGE_ROSTER | RULE_CHECKPOINTS | RULE_OWNER_KEY)
#define RULES_OF_HELPERS                                                                           \
	(RULE_LARGE_ROSTER | RULE_CHECKPOINTS | RULE_OWNER_KEY) /* no merge rules */

/* Bits 16 to 35 name messages that every member has (peerfs-wire(5)).  They stay announced, because
 * 0.8.0 and 0.9.0 test them, and never get another meaning. */
#define FEATURES_FROZEN 0xfffff0000ULL

#define FEATURES_SUPPORTED (RULES_SUPPORTED | (uint32_t)FEATURES_FROZEN) /* the lower 32 bits */

/* Bits 32 to 63 travel in a PONG of their own, which has this tag. */
#define FEATURES_UPPER_TAG 0xfea70002u

/* The device's user has turned device.dht on, or has not chosen yet.  Unlike the other bits, these
 * can change during a session. */
#define FEATURE_DHT (1ULL << 36)
#define FEATURE_DHT_UNDECIDED (1ULL << 37)
#define FEATURES_DHT (FEATURE_DHT | FEATURE_DHT_UNDECIDED)

/* The device believes an admin that admits it with another admin's offer.  It also refuses members
 * whose access has ended (replica/members/access_date.h). */
#define FEATURE_TEAMS (1ULL << 38)

/* A session needs this bit, and with it has all of the above.  The messages name the first release
 * that announces it. */
#define FEATURES_REQUIRED FEATURE_TEAMS
#define FEATURES_TOO_OLD "runs a peerfs older than 0.8.0"

/* The device answers WIRE_PATCH_ASK. */
#define FEATURE_PATCHES (1ULL << 39)

/* The device takes WIRE_DRAFT.  COMPAT(0.11.0): that release sends it only with this bit. */
#define FEATURE_DRAFTS (1ULL << 40)

/* The device obeys and passes on the notices of codec/thinning_wire.h, and answers its questions.
 */
#define FEATURE_THINNING (1ULL << 41)

/* A PONG with this tag precedes the features, from 0.10.0 on.  Its lower half is the sender's
 * release, as major * 1000000 + minor * 1000 + patch. */
#define FEATURES_RELEASE_TAG 0xfea70003u

#define FEATURES_ANNOUNCED                                                                         \
	(RULES_SUPPORTED | FEATURES_FROZEN | FEATURE_TEAMS | FEATURE_PATCHES | FEATURE_DRAFTS |    \
	 FEATURE_THINNING)

#endif
