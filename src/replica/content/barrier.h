/* SPDX-License-Identifier: MIT */
/*
 * barrier.h - closed files that later changes must not overtake
 *
 * Ingestion takes time, so the record of a closed file reaches the outbox after the records of
 * later operations.  Each such file is a barrier at the clock of its close.  The outbox publishes
 * nothing after the oldest barrier (outbox_policy.barrier).
 *
 * A close normally commits the draft, and the version's own clock is the barrier.  If an earlier
 * version of the inode is still being ingested, the draft gets its clock later.  The close then
 * takes a clock of its own and journals it (J_CLOSED), and the outbox places the version there.
 * The same holds for a draft whose commit is delayed (appends.h), or that is due (flushed.h).
 *
 * A draft stops being a barrier when it cannot be published soon: its ingestion has failed, the
 * disk is full, or it is still uncommitted BARRIER_GRACE_USEC after it could have been committed.
 * The last case covers a file that a program has opened again.  Closing a database that still needs
 * its journal makes no barrier.
 *
 * Barriers are checked only when they are the oldest, so code that ends a draft need not know of
 * them.  They are rebuilt from the drafts after a start.
 */
#ifndef BARRIER_H
#define BARRIER_H

#include "replica/content/content.h"

#define BARRIER_GRACE_USEC (500u * 1000)

struct file;

/*
 * Return the draft of the inode that is being ingested, or NULL.  There is at most one.  A draft
 * that was staged for an image counts only when its database needs no journal any more.
 */
const struct work *barrier_ingesting(struct content *c, struct inode_id inode);

/* Make a draft a barrier, unless it is one.  An uncommitted draft takes a clock for that. */
enum err barrier_place(struct content *c, struct step *s, struct work *w) MUST_USE;

/* Note an EV_RELEASE, before content_release() handles it. */
enum err barrier_closing(struct content *c, struct step *s, const struct event *ev) MUST_USE;

/* Note that the draft f->sealing has just been committed. */
enum err barrier_committed(struct content *c, struct step *s, struct file *f) MUST_USE;

/* Note that f->sealing is about to lose its clock and be merged with f->active, if there is one.
 * The merged draft keeps the place of the older barrier. */
enum err barrier_merging(struct content *c, struct step *s, struct file *f) MUST_USE;

/* Note that an ingestion of f has ended, so that its next draft could be committed. */
void barrier_ingested(const struct step *s, struct file *f);

/* Replay the rest of a J_CLOSED entry for draft w. */
enum err barrier_replay(struct content *c, struct work *w, struct rd *r) MUST_USE;

/* Remove all barriers, because the disk is too full to ingest anything. */
void barrier_disk_full(struct content *c);

/* Set *ret to the clock of the oldest barrier, or to 0 if there is none. */
enum err barrier_oldest(struct content *c, uint64_t now, uint64_t *ret) MUST_USE;

/* Return true if a file, open or closed, is being ingested and has not changed after a time. */
bool barrier_is_ingesting(struct content *c, int64_t until_ms);
/* Return true if that is so for a given file. */
bool barrier_is_ingesting_file(struct content *c, struct inode_id inode, int64_t until_ms);

#endif
