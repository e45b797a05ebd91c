/* SPDX-License-Identifier: MIT */
/*
 * exchange_tree.h - the entries of one side of a share, in memory
 *
 * A tree is a map from paths to struct exchange_entry.  A path is relative to the shared directory
 * and has no leading slash.  The directory itself has the path "".  The parent of each other entry
 * is a directory in the tree.
 *
 * The exchange is restarted when it ends, and loses nothing then.  So its modules do not return
 * ERR_NOMEM: they end the process.
 */
#ifndef PEERFS_EXCHANGE_TREE_H
#define PEERFS_EXCHANGE_TREE_H

#include "base/ids.h"
#include "base/map.h"

/* A longer path does not cross, because the daemon might not accept it. */
constexpr size_t EXCHANGE_PATH_MAX = 2048;
/* The climb of a symbolic link whose target is absolute, or has ".." after another name. */
constexpr uint16_t EXCHANGE_CLIMB_ANY = UINT16_MAX;

enum exchange_side { EXCHANGE_OURS, EXCHANGE_THEIRS, EXCHANGE_SIDES };

enum exchange_type : uint8_t {
	EXCHANGE_ABSENT,
	EXCHANGE_FILE,
	EXCHANGE_DIR,
	EXCHANGE_LINK,
	EXCHANGE_OTHER, /* a special file, or an entry whose path is too long */
};

struct exchange_entry {
	enum exchange_type type;
	bool is_conflict; /* "conflicts" lists the file, whose name is that of a copy */
	bool is_edited; /* the version of a file is not its first */
	bool is_ignored_there; /* the other side's folder has refused the name */
	bool holds_ignored; /* it is a directory with entries that its folder ignores */
	uint16_t mode;
	uint16_t climb; /* how many directories the target of a link goes up */
	struct inode_id id; /* it follows a rename */
	struct inode_id file; /* by which the version is read */
	/* The file that continues this one, which a concurrent rename has brought back; or zeros.
	 */
	struct inode_id successor;
	/* A file without a version has {0, 0}.  A link has the hash of its target. */
	struct dot version;
	uint64_t size;
	int64_t mtime_ns;
	uint64_t saved; /* the timestamp of a file's version, or 0 */
	int64_t changed_ms; /* the time of its last change of any kind */
	char stamp[33]; /* "" while a file is being written */
};

static inline enum exchange_side exchange_tree_other(enum exchange_side side)
{
	return side == EXCHANGE_OURS ? EXCHANGE_THEIRS : EXCHANGE_OURS;
}

/* Return true for a file that has no version yet. */
static inline bool exchange_tree_is_unsaved(const struct exchange_entry *e)
{
	return e->type == EXCHANGE_FILE && !e->version.inc;
}

/* Return the pointer.  End the process if it is NULL. */
void *exchange_tree_need(void *pointer);

/* Call map_put(), and end the process if that fails. */
void exchange_tree_store(struct map *map, struct bytes key, struct bytes value);

/* Return the entry at a path.  Its type is EXCHANGE_ABSENT if the path does not exist. */
struct exchange_entry exchange_tree_get(const struct map *tree, struct bytes path);
void exchange_tree_put(struct map *tree, struct bytes path, const struct exchange_entry *entry);

/* Describe a symbolic link by its target. */
void exchange_tree_set_target(struct exchange_entry *link, struct bytes target);

/* ---- paths ---- */

struct bytes exchange_tree_parent(struct bytes path);
struct bytes exchange_tree_name(struct bytes path);

/* Join two paths, either of which may be empty.  The caller frees the result. */
char *exchange_tree_join(struct bytes dir, struct bytes rest);

/* Return true if a path is below a directory. */
bool exchange_tree_is_below(struct bytes path, struct bytes dir);

/* The keys below a directory, in any map whose keys are paths. */
struct exchange_walk {
	const struct map *map;
	struct bytes dir; /* borrowed */
	char *path; /* the current key; NULL at first */
};
#define auto_exchange_walk __attribute__((cleanup(exchange_tree_end_walk))) struct exchange_walk

/* Go to the next key, or return false.  The map may change between two calls. */
bool exchange_tree_walk(struct exchange_walk *walk);
void exchange_tree_end_walk(struct exchange_walk *walk);

#endif
