/* SPDX-License-Identifier: MIT */
/* outdated.h - files that are open on a version which another device has replaced or removed */
#ifndef OUTDATED_H
#define OUTDATED_H

#include "replica/content/content.h"

/* The attribute of a database's conflict copy that has the dot of the version it continues. */
#define OUTDATED_BASE_KEY "peerfs.base"

struct file;

/* Call local_edit() for a file, but leave a conflict with a removal listed if the file has been
 * open since before that removal. */
enum err outdated_edit(struct content *c, const struct emitter *em, const struct file *f) MUST_USE;

/* Return true if a program is known to use a file as a SQLite database. */
bool outdated_is_database(const struct file *f);

/* Return true if publishing these contents would take the name from a newer database. */
bool outdated_would_displace(struct content *c, const struct file *f, struct bytes manifest);

/* Save such contents as a conflict copy.  The version of f stays the same. */
enum err outdated_save_copy(struct content *c, struct step *s, struct file *f,
			    struct bytes manifest, int64_t mtime_ns) MUST_USE;

struct outdated_file {
	struct inode_id inode;
	uint64_t file;
	bool is_database; /* if not, it may be one that was only read */
};
/* List the outdated open files that may be SQLite databases.  Returns their count. */
uint32_t outdated_list(struct content *c, struct outdated_file *ret, uint32_t max);

#endif
