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

/* The device skips messages of unknown types.  The first release bans their sender. */
#define FEATURE_SKIPS_UNKNOWN 0x00010000u

/* The device sends and understands WIRE_CLOCK. */
#define FEATURE_CLOCKS 0x00020000u

/* The device sends and understands WIRE_LIST_ASK, WIRE_LIST and WIRE_COLLECT. */
#define FEATURE_BLOCK_LISTS 0x00040000u

/* The device sends and understands WIRE_HEADS. */
#define FEATURE_ROSTER_HEADS 0x00080000u

/* The device sends and understands WIRE_CARDS, WIRE_CARD_DIGEST and WIRE_CARD_INDEX. */
#define FEATURE_CARDS 0x00100000u

/* The device sends and understands WIRE_DELTA, WIRE_PULL, WIRE_CONTACTS and WIRE_ACK_INDEX. */
#define FEATURE_GOSSIP 0x00200000u

/* The device obeys MEMBER_PEOPLE records, and knows a signed JOIN and a CALL for any admin. */
#define FEATURE_INVITATIONS 0x00400000u

/* The device sends and understands WIRE_FORWARD. */
#define FEATURE_RELAY 0x00800000u

/* The device understands WIRE_FULL. */
#define FEATURE_HELPER_FULL 0x01000000u

/* The device sends and understands WIRE_KEEP_CHECK, WIRE_KEEP_STATE and WIRE_KEEP_PROMISE. */
#define FEATURE_HELPER_KEEPS 0x02000000u

/* The device sends and understands the messages of codec/circuit_wire.h. */
#define FEATURE_CIRCUITS 0x04000000u

/* The device sends and understands WIRE_HEADER_ASK and WIRE_HEADERS. */
#define FEATURE_HEADERS 0x08000000u

/* The device sends and understands WIRE_STORE_CHECK, WIRE_STORE_STATE and WIRE_HEARD. */
#define FEATURE_STORE_STATES 0x10000000u

/* The device sends and understands WIRE_RECEIPT_ASK and WIRE_RECEIPT. */
#define FEATURE_RECEIPTS 0x20000000u

/* The device honours claims on files.  They need no message of their own. */
#define FEATURE_CLAIMS 0x40000000u

/* The device sends and understands WIRE_BLOCK_STATE. */
#define FEATURE_BLOCK_STATES 0x80000000u

#define FEATURES_SUPPORTED                                                                         \
	(RULES_SUPPORTED | FEATURE_SKIPS_UNKNOWN | FEATURE_CLOCKS | FEATURE_BLOCK_LISTS |          \
	 FEATURE_ROSTER_HEADS | FEATURE_CARDS | FEATURE_GOSSIP | FEATURE_INVITATIONS |             \
	 FEATURE_RELAY | FEATURE_HELPER_FULL | FEATURE_HELPER_KEEPS | FEATURE_CIRCUITS |           \
	 FEATURE_HEADERS | FEATURE_STORE_STATES | FEATURE_RECEIPTS | FEATURE_CLAIMS |              \
	 FEATURE_BLOCK_STATES)

/*
 * Bits 32 to 63 travel in a PONG of their own, which has this tag.  Releases up to 0.5.0 ignore
 * it.  The replica gets only the lower 32 bits so far.
 */
#define FEATURES_UPPER_TAG 0xfea70002u

/* The device sends and understands the message of codec/offer_wire.h. */
#define FEATURE_FOLDER_OFFERS (1ULL << 32)

/* The device understands the extended form of that message. */
#define FEATURE_ANSWERS (1ULL << 33)

/* The device answers the request of codec/paper_wire.h. */
#define FEATURE_PAPER (1ULL << 34)

/* The device obeys ignore files below the top directory.  They need no message. */
#define FEATURE_NESTED_IGNORE (1ULL << 35)

/* The device's user has turned device.dht on, or has not chosen yet.  Unlike the other bits, these
 * can change during a session. */
#define FEATURE_DHT (1ULL << 36)
#define FEATURE_DHT_UNDECIDED (1ULL << 37)
#define FEATURES_DHT (FEATURE_DHT | FEATURE_DHT_UNDECIDED)

/* The device believes an admin that admits it with another admin's offer.  It also refuses members
 * whose access has ended (replica/members/access_date.h). */
#define FEATURE_TEAMS (1ULL << 38)

/* A session needs this bit, and with it has all of the above.  The messages name the first release
 * that announces it.  Every bit is still announced, because 0.8.0 and 0.9.0 test them. */
#define FEATURES_REQUIRED FEATURE_TEAMS
#define FEATURES_TOO_OLD "runs a peerfs older than 0.8.0"

/* A PONG with this tag precedes the features, from 0.10.0 on.  Its lower half is the sender's
 * release, as major * 1000000 + minor * 1000 + patch. */
#define FEATURES_RELEASE_TAG 0xfea70003u

#define FEATURES_ANNOUNCED                                                                         \
	(FEATURES_SUPPORTED | FEATURE_FOLDER_OFFERS | FEATURE_ANSWERS | FEATURE_PAPER |            \
	 FEATURE_NESTED_IGNORE | FEATURE_TEAMS)

#endif
