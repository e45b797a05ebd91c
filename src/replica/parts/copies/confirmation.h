/* SPDX-License-Identifier: MIT */
/*
 * confirmation.h - whether a keeper has confirmed a version that this device made by reference
 *
 * A restore or a copy can refer to blocks that are not on this device.  A receipt for such a block
 * holds nothing: the keeper may collect it until the new version's record has arrived there.  The
 * version therefore counts only once a keeper has promised it.  "restore", "status" and
 * "wait --ready" all read this decision.
 */
#ifndef CONFIRMATION_H
#define CONFIRMATION_H

#include "replica/parts/copies/grade.h"

/* Among several keepers, the first state wins. */
enum confirmation_state {
	CONFIRMATION_GIVEN,
	CONFIRMATION_COMING, /* the keeper can answer now */
	CONFIRMATION_DELAYED, /* the keeper is not reachable, or its store does not work */
	CONFIRMATION_DENIED, /* the keeper knows the version, and cannot get its contents */
	CONFIRMATION_UNNEEDED, /* no keeper is assigned, or another device made the version */
};

struct confirmation_facts { /* about one keeper and one file */
	enum copy_grade grade;
	bool is_available; /* confirmation_is_available() */
	bool has_seen; /* its last promise includes the bundle of the version */
	bool is_excluded; /* that promise excludes the file */
};

enum confirmation_state confirmation_judge(const struct confirmation_facts *f);

struct confirmation {
	enum confirmation_state state;
	struct device_id keeper; /* that gave the state, unless it is CONFIRMATION_UNNEEDED */
};

/* Judge the visible version of a file.  shown is the id of its struct shown.  The caller checks
 * that contents are missing here. */
struct confirmation confirmation_of(struct node *n, struct inode_id shown, struct inode_id file);

/* Return true if a state means that the version does not count. */
static inline bool confirmation_is_missing(enum confirmation_state state)
{
	return state != CONFIRMATION_GIVEN && state != CONFIRMATION_UNNEEDED;
}

/* Return true if another keeper is reachable, and its store works. */
bool confirmation_is_available(struct node *n, const struct device_id *keeper);

#endif
