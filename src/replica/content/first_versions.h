/* SPDX-License-Identifier: MIT */
/*
 * first_versions.h - withhold the first version of a file that may yet turn out to be ignored
 *
 * A save gives its file the final name last, and a copy can bring its rule file last.  The close of
 * such a file therefore leaves its draft uncommitted, as in appends.h: the draft is durable, and it
 * is a barrier (barrier.h).  It is discarded only if the mount moves the file to the ignored tree.
 * Removing, replacing or overwriting the file commits it first.  Two kinds of new files wait:
 *
 * - A *temporary file* is in a folder that has rules.  Its mode lets nobody else in, or its name
 *   looks temporary (toolfile.h) or is that of an ignored file plus an extension.  Whatever its
 *   size, it waits until it gets another name, or for FIRST_VERSIONS_REST_USEC.  So does a small
 *   file beside a personal one, whatever its name.  A program that makes more than can wait, as tar
 *   does for root, is exempt until it rests.
 * - A program's mkdir begins the folder's one *fill*.  Its entries are the new names in the
 *   directories that were made since.  The small ones wait until those have rested, or the fill
 *   has reached a limit.  If one of them is a rule file, the mount is asked to judge them first.
 *
 *	NONE --mkdir--> OPEN --rest or command--> NONE
 *	                | ^  `--limit--> SPENT --rest--> NONE
 *	 ACT_JUDGE_FILL v | IGNORING_JUDGED
 *	               ASKED
 *
 * An endless writer thus delays other changes only once.  The state is only in memory, and a start
 * commits all closed drafts.  A crash may therefore share such a file, but never loses it.
 */
#ifndef PEERFS_FIRST_VERSIONS_H
#define PEERFS_FIRST_VERSIONS_H

#include "replica/content/content.h"
#include "replica/content/withheld.h"

/* Note an EV_MAKE that has succeeded. */
enum err first_versions_made(struct content *c, struct step *s, const struct event *ev) MUST_USE;

/* Note a write to an open file. */
void first_versions_written(struct content *c, const struct step *s, uint64_t file);

/* Return true if a close could withhold the draft of an inode that has reached this size. */
bool first_versions_may_wait(struct content *c, struct inode_id inode, uint64_t size);

/* Note an EV_RELEASE, before appends_closing() does.  This may withhold the file's draft. */
void first_versions_closing(struct content *c, const struct step *s, const struct event *ev);

/* Note an EV_RENAME, EV_LINK or EV_UNLINK before it is executed.  Other events are ignored. */
enum err first_versions_naming(struct content *c, struct step *s, const struct event *ev) MUST_USE;

/* Handle EV_IGNORING. */
void first_versions_ignoring(struct content *c, const struct event *ev);

/* End all waits, because a command needs the versions.  The mount still judges the fill first.
 * This writes nothing: first_versions_tick() commits the drafts. */
enum err first_versions_hurry(struct content *c, struct step *s) MUST_USE;

/* Get an entry of the fill, and return false after the last one.  *ret is zero if the entry must
 * stay shared whatever the rules say. */
bool first_versions_get_entry(struct content *c, uint32_t index, struct inode_id *ret);

/* Return when first_versions_tick() has work, or UINT64_MAX. */
uint64_t first_versions_deadline(const struct content *c);
enum err first_versions_tick(struct content *c, struct step *s) MUST_USE;

/* Assert the invariants. */
void first_versions_check(struct content *c);

#endif
