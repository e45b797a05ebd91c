/* SPDX-License-Identifier: MIT */
/*
 * offers.h - find the old versions that the listed conflicts offer
 *
 * These are the common base of a file's conflict, and the entries that "resolve --keep base" would
 * bring back into an emptied directory.  The search runs in bounded steps, and the tree may change
 * between them.  Errors are ERR_NOMEM, ERR_IO and ERR_DAMAGED.
 */
#ifndef PEERFS_OFFERS_H
#define PEERFS_OFFERS_H

#include "replica/tree/query/emptied.h"
#include "replica/tree/query/past.h"

struct offers_config {
	struct view *view;
	bool dry_run; /* otherwise, removed entries get a row in spared.h, which keeps their names
		       */
	void *arg;
	/* See node_emptied_lost(). */
	bool (*find_lost)(void *arg, const struct emptied *sides, const struct past_dir *dir,
			  struct bytes name, struct past_entry *ret);
};

struct spared;
struct offers;
struct offers *offers_new(const struct offers_config *config); /* NULL: no memory */
void offers_free(struct offers *o); /* accepts NULL */

/* Read a few rows.  Returns ERR_NOENT when the search is complete. */
enum err offers_step(struct offers *o) MUST_USE;
/* Return true if a conflict offers a version. */
bool offers_has(const struct offers *o, struct dot version);
/* Return true if a row of spared.h belongs to an entry that is still offered. */
bool offers_needs_row(const struct offers *o, const struct spared *row);

#endif
