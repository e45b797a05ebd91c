/* SPDX-License-Identifier: MIT */
/*
 * reach_rule.h - decide which members to search for in the DHT
 *
 * A tunnel comes up only if both devices search for each other, and they cannot agree on that while
 * they are apart.  So a keeper searches for every absent member, and any other device searches
 * while it has no keeper that does so.  The rule is applied to each folder, and one folder is
 * enough for a search.
 */
#ifndef PEERFS_REACH_RULE_H
#define PEERFS_REACH_RULE_H

#include "codec/reach_protocol.h"

/* A device's setting device.dht.  The numbers are stored. */
enum reach_consent {
	REACH_CONSENT_UNKNOWN = 0, /* Its user had not chosen, or the two devices have never met. */
	REACH_CONSENT_YES = 1,
	REACH_CONSENT_NO = 2, /* Its user has declined, or its release is too old. */
};

/* The working sessions with a device.  Direct ones and tunnels count for all folders. */
enum reach_path {
	REACH_PATH_NONE,
	REACH_PATH_OTHER, /* There are some, and none uses a tunnel. */
	REACH_PATH_TUNNEL,
};

struct reach_facts { /* about another device in one folder */
	bool is_member; /* and so is this device; a recovery key does not count */
	bool is_paused;
	enum reach_path path;
	enum reach_consent consent; /* at the last contact */
	bool keeps, peer_keeps; /* as a keeper or a helper */
	bool has_keeper; /* This device has a working session with one that uses the DHT. */
	bool has_relay; /* This device has a session with a helper at a public address. */
	bool is_large; /* In this folder, not every member dials every other. */
	bool is_own; /* Both devices belong to one person. */
};

/* Later verdicts override earlier ones from other folders. */
enum reach_verdict {
	REACH_SKIP_NOT_MEMBER,
	REACH_SKIP_PAUSED,
	REACH_SKIP_CONNECTED,
	REACH_SKIP_SERVED, /* Another member passes its changes on. */
	REACH_SKIP_DECLINED,
	REACH_FIND_UNDECIDED, /* It may turn the DHT on while it is away. */
	REACH_FIND_OTHER,
	REACH_FIND_FIRST,
};

enum reach_verdict reach_rule_decide(const struct reach_facts *facts);

static inline bool reach_rule_searches(enum reach_verdict verdict)
{
	return verdict >= REACH_FIND_UNDECIDED;
}

/* Decide how often to poll for a member that nobody has heard of for so long. */
enum reach_polling reach_rule_polling(int64_t absent_ms, bool is_metered);

/* Return true if a read should wait for a device with that verdict and that state. */
bool reach_rule_is_promising(enum reach_verdict verdict, enum reach_target_state state);

enum reach_cause { /* why a member has no session */
		   REACH_CAUSE_NONE, /* The DHT has nothing to do with it. */
		   REACH_CAUSE_SEARCHING,
		   REACH_CAUSE_THIS_DEVICE, /* It cannot use the DHT. */
		   REACH_CAUSE_DECLINED,
		   REACH_CAUSE_UNDECIDED,
		   REACH_CAUSE_DECLINED_HERE, /* at the last contact, so the member does not search
					       */
		   REACH_CAUSE_NO_ANSWER,
		   REACH_CAUSE_NO_PATH,
		   REACH_CAUSE_BOTH_SYMMETRIC,
		   REACH_CAUSE_WRONG_CLOCK,
};

/* Name the most likely cause.  told is this device's setting as the member knows it. */
enum reach_cause reach_rule_explain(enum reach_verdict verdict, enum reach_target_state state,
				    enum reach_consent told);

/* Convert between a setting and the bits of codec/features.h that announce it. */
enum reach_consent reach_rule_consent_of(uint64_t features);
uint64_t reach_rule_features_of(enum reach_consent consent);

#endif
