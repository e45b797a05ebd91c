/* SPDX-License-Identifier: MIT */
/*
 * fallback.h - find the last readable version of a file whose current version is not here
 *
 * The fallback is the newest earlier version that is complete on this device and is not empty.  The
 * file's own versions come first.  Then come those of the files that it has replaced by a rename,
 * which had its name id, or that were removed from its path, as by git checkout.  Their versions
 * count only up to the file's last change.
 *
 * A fragment (saves_is_unfinished()) is the fallback only if no finished version is here.  If one
 * is, the search also reports the newest fragment after it, which has the only copy of newer bytes.
 *
 * The search runs in bounded steps, and the tree may change between them.
 */
#ifndef PEERFS_FALLBACK_H
#define PEERFS_FALLBACK_H

#include "replica/tree/history/history.h"

struct fallback { /* a zeroed struct is a search that has ended */
	struct inode_id file;
	struct history_version found; /* the result; its inode is zeros if there is none */
	struct history_version fragment; /* a second result, or zeros */
	struct history_version tried;
	bool has_skipped; /* after a step: "tried" is an earlier version, and is incomplete */
	/* Private: */
	enum { FALLBACK_ENDED, FALLBACK_CURRENT, FALLBACK_OWN, FALLBACK_REPLACED } stage;
	struct walk names, replaced, removed, versions;
	struct inode_id inode; /* whose versions are being tried, or zeros */
	uint32_t head; /* the next of its heads */
	bool is_trying, is_unfinished; /* of "tried" */
	uint64_t offset, blocks; /* of that version, which are known to be here */
};

void fallback_fini(struct fallback *f);
/* Begin a search.  It ends at once if the file has no earlier versions.  Failures are in v->bad. */
void fallback_begin(struct fallback *f, struct view *v, struct inode_id file);
/* Read a few rows.  Returns ERR_NOMEM, ERR_IO or ERR_DAMAGED. */
enum err fallback_step(struct fallback *f, struct view *v) MUST_USE;

static inline bool fallback_has_ended(const struct fallback *f)
{
	return f->stage == FALLBACK_ENDED;
}

#endif
