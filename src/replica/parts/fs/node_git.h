/* SPDX-License-Identifier: MIT */
/* node_git.h - when git repositories and unchanged saves are repaired after a merge */
#ifndef NODE_GIT_H
#define NODE_GIT_H

#include "codec/gitref.h"
#include "replica/parts/core/part.h"
#include "replica/step/event.h"

/* Queue the repositories in which the changes of this step may conflict. */
enum err node_git_note(struct node *n) MUST_USE;
/* Repair a queued repository, at the end of a step that may write. */
enum err node_git_repair(struct node *n, const struct event *ev) MUST_USE;
enum err node_git_on_event(struct node *n, struct event *ev) MUST_USE; /* EV_GIT */

/* Return true until the refs and objects of a queued repository are repaired. */
bool node_git_is_queued(const struct node *n, struct inode_id repo);

/* Write the label that conflict names of refs have for a writer, or for this device if it is 0. */
void node_git_label(struct node *n, uint64_t writer, char ret[GITREF_LABEL_MAX + 1]);

/* A version that a repair needs.  The caller delivers it with EV_GIT. */
struct node_git_want {
	uint64_t number; /* rises with each request, from 1 */
	struct inode_id file;
	struct dot version;
	bool optional; /* if it is not on this device, deliver an error instead of fetching it */
};
/* Find the first open request with a number above after. */
bool node_git_wanted(const struct node *n, uint64_t after, struct node_git_want *ret);

extern const struct part node_git_part;

#endif
