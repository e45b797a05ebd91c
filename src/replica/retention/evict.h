/* SPDX-License-Identifier: MIT */
/*
 * evict.h - give up contents that may go, those first that were used longest ago
 *
 * Files share pieces, so a round has four parts, each in many steps: choose the oldest files that
 * may go; gather their pieces; look at all files and held changes that must stay, and spare
 * theirs; drop the rest on receipts.  Only chunks go, never a manifest node.  Files that two
 * keepers have promised go before all others.  Errors: ERR_NOMEM, ERR_IO.
 */
#ifndef EVICT_H
#define EVICT_H

#include "replica/content/content.h"
#include "replica/retention/keepers.h"
#include "replica/step/step.h"
#include "replica/transfer/receipts.h"
#include "replica/tree/query/holding.h"

#define EVICT_FILES_MAX 16384 /* in the queue */
#define EVICT_PIECES_MAX 131072
#define EVICT_LOOKS 1024 /* at files and pieces, in one step */

enum evict_cause {
	EVICT_FOR_SPACE, /* for cache_size or keep_free */
	EVICT_FOR_DEFAULT, /* for the default limit */
	EVICT_ASKED,
	EVICT_UNUSED, /* it was asked for, except for the files that were used recently */
	EVICT_DEFERRED, /* it was asked for while the keepers were away */
	EVICT_FORCED /* promises replace receipts */
};
struct evict_request {
	struct inode_id under; /* a file or directory */
	uint64_t bytes; /* to be freed; UINT64_MAX: all that may go */
	enum evict_cause cause;
};

struct evict;
struct evict_config {
	struct kv *kv;
	struct view *view;
	struct content *content;
	struct keepers *keepers;
	struct receipts *receipts;
	void *arg;
	/* Also asked about directories.  The answer may turn to false only with evict_touched(),
	 * evict_watch() or evict_doubt(). */
	bool (*may_go)(void *arg, struct inode_id id);
	/* Return true if may_go() is known to hold for every file that is not open. */
	bool (*only_open_files_stay)(void *arg);
	bool (*is_wanted)(void *arg, struct inode_id file); /* narrows the request further */
	/* Called for each file that an eviction of UINT64_MAX bytes is asked for. */
	enum err (*asked)(void *arg, struct inode_id file);
	void (*reached)(void *arg, struct inode_id id); /* the same, but also for directories */
	void (*refused)(void *arg); /* a chosen block stays, because it lacks receipts */
	void (*dropped)(void *arg, struct inode_id file); /* the first of its blocks have gone */
};
struct evict *evict_new(const struct evict_config *c); /* NULL: no memory */
void evict_free(struct evict *x); /* accepts NULL */
/* Begin an eviction.  None may be running. */
enum err evict_begin(struct evict *x, const struct evict_request *request) MUST_USE;
enum evict_cause evict_cause(const struct evict *x); /* of the running or the last eviction */
void evict_rank_again(struct evict *x); /* a second keeper may have promised queued files */
void evict_doubt(struct evict *x); /* less may go than before: the round begins again */
void evict_spare(struct evict *x,
		 const struct hash *name); /* that piece is relied on from now on */
/* Report that a version that is being sealed takes over a piece. */
void evict_reused(struct evict *x, const struct hash *name, uint64_t now);
/* Report that a file is used, so its chunks may arrive. */
void evict_watch(struct evict *x, struct inode_id id);
void evict_touched(struct evict *x, struct inode_id id); /* by a record */
bool evict_has_work(const struct evict *x); /* false while it waits for sealing or receipts */
/* ACT_FREE for each piece that goes. */
enum err evict_work(struct evict *x, struct step *s) MUST_USE;
bool evict_is_busy(const struct evict *x);
uint64_t evict_freed(const struct evict *x); /* bytes, since the start */
/* Return the file whose eviction for space last made a safe folder unsafe, or zeros. */
struct inode_id evict_ended_safety(const struct evict *x);

#endif
