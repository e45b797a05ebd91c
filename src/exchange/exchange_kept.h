/* SPDX-License-Identifier: MIT */
/*
 * exchange_kept.h - the earlier texts of the .gitignore files that guests have touched
 *
 * They are notes of the base.  Each is noted under the id of its directory, which survives a
 * rename, and under its path, which survives a restore.
 */
#ifndef PEERFS_EXCHANGE_KEPT_H
#define PEERFS_EXCHANGE_KEPT_H

#include "exchange/exchange_base.h"

struct exchange_kept_dir {
	struct inode_id id;
	bool has_path; /* It is in the shared directory. */
	struct bytes path; /* from there */
};

/* Note a text of a directory's .gitignore.  It is not empty. */
void exchange_kept_add(struct exchange_base *base, struct exchange_kept_dir dir, struct bytes text);

/* key identifies the note.  Both arguments are valid until the base changes. */
typedef void exchange_kept_visitor(void *arg, struct bytes key, struct bytes text);

/* Visit each noted text of a directory.  A text may come twice. */
void exchange_kept_each(const struct exchange_base *base, struct exchange_kept_dir dir,
			exchange_kept_visitor *visit, void *arg);

#endif
