/* SPDX-License-Identifier: MIT */
/*
 * features.h - what a version of peerfs supports beyond the first release
 *
 * A feature is one of 32 bits.  The lower 16 are tree rules, on which all members must agree, so
 * devices state them in the roster (members/roster_rules.c).  The upper 16 are for wire messages,
 * which concern only one session.  A bit never changes its meaning.  The first release has none.
 */
#ifndef PEERFS_FEATURES_H
#define PEERFS_FEATURES_H

/* A version that some removal has seen keeps nothing alive: peerfs-merge(7). */
#define RULE_SEEN_REMOVAL 0x0001u

#define RULES_MASK 0xffffu /* every bit that is or may become a tree rule */
#define RULES_SUPPORTED RULE_SEEN_REMOVAL /* by this version */

/* The device skips messages of unknown types.  The first release bans their sender. */
#define FEATURE_SKIPS_UNKNOWN 0x00010000u

/* The device sends and understands WIRE_CLOCK. */
#define FEATURE_CLOCKS 0x00020000u

/* The device sends and understands WIRE_LIST_ASK, WIRE_LIST and WIRE_COLLECT. */
#define FEATURE_BLOCK_LISTS 0x00040000u

/* The device sends and understands WIRE_FORWARD and WIRE_ROUTES. */
#define FEATURE_RELAY 0x00800000u

#define FEATURES_SUPPORTED                                                                         \
	(RULES_SUPPORTED | FEATURE_SKIPS_UNKNOWN | FEATURE_CLOCKS | FEATURE_BLOCK_LISTS |          \
	 FEATURE_RELAY)

#endif
