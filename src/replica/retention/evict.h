/* SPDX-License-Identifier: MIT */
/*
 * evict.h - give up contents that may go, those first that were used longest ago
 *
 * Files share pieces, so a round has four parts, each in many steps: choose the oldest files that
 * may go; gather their pieces; look at all files and held changes that must stay, and spare
 * theirs; drop the rest.  Only chunks go, never a manifest node.  Errors: ERR_NOMEM, ERR_IO.
 */
#ifndef EVICT_H
#define EVICT_H

#include "replica/content/content.h"
#include "replica/step/step.h"
#include "replica/tree/query/holding.h"

#define EVICT_FILES_MAX 16384 /* in the queue */
#define EVICT_PIECES_MAX 131072
#define EVICT_LOOKS 1024 /* at files and pieces, in one step */

struct evict;
struct evict_config {
	struct kv *kv;
	struct view *view;
	struct content *content;
	void *arg;
	/* Also asked about directories.  The answer may turn to false only with evict_touched(),
	 * evict_watch() or evict_doubt(). */
	bool (*may_go)(void *arg, struct inode_id id);
	/* Optional: called for each file that an eviction of UINT64_MAX bytes is asked for. */
	enum err (*asked)(void *arg, struct inode_id file);
	bool (*may_drop)(void *arg); /* optional: while it is false, the chosen blocks stay */
};
struct evict *evict_new(const struct evict_config *c); /* NULL: no memory */
void evict_free(struct evict *x); /* accepts NULL */
/* Free so many bytes, or as many as may go, of that file or of those below that directory.
 * ERR_BUSY: it is at work. */
enum err evict_begin(struct evict *x, struct inode_id under, uint64_t bytes) MUST_USE;
void evict_doubt(struct evict *x); /* less may go than before: the round begins again */
void evict_spare(struct evict *x,
		 const struct hash *name); /* that piece is relied on from now on */
/* Report that a version that is being sealed takes over a piece. */
void evict_reused(struct evict *x, const struct hash *name, uint64_t now);
/* Report that a file is used, so its chunks may arrive. */
void evict_watch(struct evict *x, struct inode_id id);
void evict_touched(struct evict *x, struct inode_id id); /* by a record */
bool evict_has_work(const struct evict *x); /* false also while it waits for a version's sealing */
bool evict_waits_to_drop(const struct evict *x); /* for may_drop(); it has no work then */
/* ACT_FREE for each piece that goes. */
enum err evict_work(struct evict *x, struct step *s) MUST_USE;
bool evict_is_busy(const struct evict *x);
uint64_t evict_freed(const struct evict *x); /* bytes, since the start */

#endif
