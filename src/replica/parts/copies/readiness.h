/* SPDX-License-Identifier: MIT */
/* readiness.h - decide whether a folder has work left, so that its computer should stay on */
#ifndef READINESS_H
#define READINESS_H

#include <stdint.h>

/* Among several folders, the first state wins. */
enum readiness_state {
	READINESS_OFF, /* the daemon is dead, or does not answer */
	READINESS_PROBLEM, /* a problem is an error */
	READINESS_SYNCING, /* work remains, and it can be done now */
	READINESS_STALLED, /* work remains, and it cannot move now */
	READINESS_QUIET, /* there is nothing to wait for, but a tick would be untrue */
	READINESS_READY,
};

enum readiness_reason {
	REASON_NO_DAEMON,
	REASON_ERROR,
	REASON_UNSHARED,
	REASON_NO_KEEPER,
	REASON_SENDING,
	REASON_CONFIRMING,
	REASON_FETCHING,
	REASON_RECEIVING,
	REASON_ADOPTING,
	REASON_CHECKING,
	REASON_HIDDEN_WORK,
	REASON_UNSENT,
	REASON_UNCONFIRMED,
	REASON_MISSING,
	REASON_PAUSED,
	REASON_OFFLINE,
	REASON_REWRITTEN,
	REASON_WRITING,
	REASON_UP_TO_DATE,
};

/* Why work cannot move. */
enum readiness_obstacle {
	OBSTACLE_NONE,
	OBSTACLE_PAUSED,
	OBSTACLE_OFFLINE,
	/* For uploads: */
	OBSTACLE_RECEIVER_ABSENT,
	OBSTACLE_RECEIVER_FULL,
	OBSTACLE_RECEIVER_FAILING,
	OBSTACLE_RECEIVER_METERED, /* a guess, because only that device knows */
	OBSTACLE_SAVE_STUCK,
	/* For confirmations: */
	OBSTACLE_KEEPER_UNAVAILABLE,
	OBSTACLE_KEEPERS_LACK,
	/* For downloads: */
	OBSTACLE_NO_SPACE,
	OBSTACLE_NO_SOURCE,
	OBSTACLE_METERED,
};

/* The device that is most likely to take the uploads, from the most to the least helpful. */
enum readiness_receiver {
	RECEIVER_KEEPER,
	RECEIVER_HELPER,
	RECEIVER_FULL,
	RECEIVER_FAILING,
	RECEIVER_ABSENT,
	RECEIVER_NONE,
};

/* Whether a warning hides work that the daemon cannot count. */
enum readiness_hidden { HIDDEN_NONE, HIDDEN_UNTIL_CONTACT, HIDDEN_UNTIL_USER_ACTS };

struct readiness_facts {
	bool has_daemon;
	bool has_error;
	bool is_shared, is_paused, is_connected;
	enum readiness_hidden hidden;
	bool is_adopting;
	bool is_behind; /* announced changes have not been applied */
	bool is_loading; /* the tree is being rebuilt or replaced */
	uint64_t rewritten; /* files that are outdated because they keep changing (rewritten.h) */

	struct readiness_outgoing {
		bool has_changes; /* that no member has */
		bool has_open_file; /* with unsent writes */
		bool has_stuck_save; /* a closed file cannot become a version now */
		bool is_filling_bucket; /* contents or changes are on their way to this device's
					   bucket */
		uint64_t files, bytes; /* written here, and on no keeper or helper */
		uint64_t unassigned; /* further such files, which no other device is set to keep */
		uint64_t unconfirmed; /* files that refer to contents elsewhere (confirmation.h) */
		uint64_t denied; /* those of them whose contents every keeper lacks */
		bool is_confirming; /* a keeper can confirm one of the others now */
		bool is_uncounted; /* those figures may be wrong */
		enum readiness_obstacle obstacle; /* of the best receiver */
	} out;

	struct readiness_incoming { /* pinned and kept files that are not here */
		uint64_t requested, unavailable, postponed;
		bool is_searching, lacks_space;
	} in;
};

struct readiness {
	enum readiness_state state;
	enum readiness_reason reason;
	enum readiness_obstacle obstacle; /* for REASON_UNSENT, _UNCONFIRMED and _MISSING */
	bool needs_user; /* waiting cannot make the folder ready */
	bool is_busy; /* some work is in progress, even if it cannot make the folder ready */
};

struct readiness readiness_judge(const struct readiness_facts *f);

/* Return the obstacle to uploads that a receiver's state implies. */
enum readiness_obstacle readiness_receiver_obstacle(enum readiness_receiver receiver);

/* Return true if contents, or else changes, are leaving a device that is online. */
bool readiness_sends_contents(uint64_t files, enum readiness_obstacle obstacle);
bool readiness_sends_changes(bool has_changes, bool has_stuck_save);

/* Return the name of a receiver's state in JSON. */
const char *readiness_receiver_name(enum readiness_receiver receiver);

/* Return the name of a state in JSON and in the names of icons. */
const char *readiness_state_name(enum readiness_state state);

#endif
