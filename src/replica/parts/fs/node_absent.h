/* SPDX-License-Identifier: MIT */
/* node_absent.h - queries about a file whose visible version is not on this device */
#ifndef NODE_ABSENT_H
#define NODE_ABSENT_H

#include "base/ids.h"
#include "replica/step/step.h"

struct node;

/*
 * Find the newest earlier version of a file that is completely on this device.  *ret_ms receives a
 * time at which the file's name showed that version.  Returns false if there is none, or if the
 * visible version is here itself.
 */
bool node_absent_older_version(struct node *n, struct inode_id file, int64_t *ret_ms);

/*
 * Return true if another device wrote the file's visible version, a part of it is not here, and no
 * connected device can be expected to supply it.  Writes that are no version yet do not count.
 */
bool node_absent_is_unreadable(struct node *n, struct inode_id file);
/* Return true if that is so, or may turn out to be.  A save cannot wait for the answer. */
bool node_absent_may_be_unreadable(struct node *n, struct inode_id file);

/* Return true if no block of a version is missing on this device. */
bool node_absent_is_stored(struct node *n, struct bytes manifest);

/*
 * Return the last time before ms at which the author of a version was between bundles.  The states
 * within a bundle were never shown here, and may lack flushed writes (content/flushed.h).  If the
 * bundles are gone, return ms - 1.
 */
int64_t node_absent_state_before(struct node *n, struct dot version, int64_t ms);

/* Return true if the file was prefetched, and has had no EV_USE since. */
bool node_absent_was_prefetched(struct node *n, struct inode_id file);

/* Return true if a save would now keep the file's visible version (content/overtaken.h). */
bool node_absent_is_overtaken(struct node *n, struct inode_id file);

bool node_absent_spares_base(void *node, struct inode_id file, struct process_id saver,
			     struct dot *ret_base);
/* Call this before the records of an operation on the tree.  If that saves over a version which
 * nobody here has seen, link its file under a conflict name. */
enum err node_absent_preserve(struct node *n, const struct emitter *emitter,
			      const struct event *ev) MUST_USE;

#endif
