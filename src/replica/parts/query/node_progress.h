/* SPDX-License-Identifier: MIT */
/* node_progress.h - whether another member has everything that this device knows of */
#ifndef PEERFS_NODE_PROGRESS_H
#define PEERFS_NODE_PROGRESS_H

#include "base/ids.h"

struct node;

/* The worst comes first.  No value says anything about work that has not left the member. */
enum progress {
	PROGRESS_LACKS_CHANGES, /* it has not confirmed some changes */
	PROGRESS_LACKS_FILES, /* it is a keeper, and has not confirmed some contents */
	PROGRESS_UNKNOWN, /* it has not said what it has */
	PROGRESS_COMPLETE,
	PROGRESS_STATES
};

struct progress_facts {
	bool has_reported; /* in its session, or in an acknowledgement that any member passed on */
	bool lacks_bundles; /* by that report */
	bool has_quarantine; /* it holds changes of this device without applying them */
	bool has_unpublished; /* this device has changes that are in no bundle yet */
	bool is_paused; /* this device is, so it neither sends changes nor hears confirmations */
	bool is_keeper;
	bool has_promised; /* all contents that it is to keep, and the promise counts */
};

enum progress node_progress_judge(const struct progress_facts *facts);

/* Judge a current member other than this device. */
enum progress node_progress_of(struct node *n, const struct device_id *device, bool is_paused);

/* Return the name of a value in JSON. */
const char *node_progress_name(enum progress progress);

/* Return the value of that name.  An unknown one gives PROGRESS_UNKNOWN. */
enum progress node_progress_parse(const char *name);

#endif
