/* SPDX-License-Identifier: MIT */
/*
 * past.h - what stood where, and when: the tree and its history asked as one
 *
 * A moment is either a time or a point in the order of records.  hlc_last_of_ms() makes the first
 * kind, which is compared with the times of records (times.h).  past_just_before() makes the second
 * kind, which is compared with their timestamps and so does not depend on any clock.  PAST_NOW is
 * the present, in which an entry that is gone is found as it was last.  Conflict copies are derived
 * from the versions of today: of the past only files under their own names are told.
 *
 * Failures of memory or disk are in v->bad, as for all rules of the view.
 */
#ifndef PAST_H
#define PAST_H

#include "replica/tree/view/view.h"

#define PAST_NOW UINT64_MAX
#define PAST_PARTS_MAX 16 /* directories looked at as one; further parts are left out */
#define PAST_VERSIONS_MAX 2000 /* of one path, the latest */

#define PAST_LATEST ((uint64_t)INT64_MAX - 1) /* the moment after all records */

/* Return true if a moment is a time. */
bool past_is_time(uint64_t moment);
/* Return the moment before the record with timestamp t. */
uint64_t past_just_before(uint64_t t);
/* Return true if a record with that timestamp and time had been made at a moment. */
bool past_reached(uint64_t moment, uint64_t t, int64_t time_ms);

struct past_dir { /* a directory, or several that were shown as one */
	uint32_t count;
	struct inode_id at[PAST_PARTS_MAX];
};
struct past_entry {
	enum inode_type type;
	struct inode_id inode; /* as shown, if it is; a conflict copy has its derived id */
	struct past_dir dir; /* directories: what to look names up in */
	bool ended; /* it is not there any more */
	bool moved; /* but somewhere else */
	struct stamp until; /* ended: when, and inc tells who did it */
	uint64_t from_t; /* it stood there since then */
	int64_t from_ms, until_ms; /* the times of those two records */
	uint16_t name_len;
	uint8_t name[NAME_BYTES_MAX];
};
static inline struct bytes past_name(const struct past_entry *e)
{
	return (struct bytes){e->name, e->name_len};
}
void past_root(struct past_dir *ret);
/* ERR_NOENT: nothing stood there that is remembered. */
enum err past_lookup(struct view *v, const struct past_dir *dir, struct bytes name, uint64_t t,
		     struct past_entry *ret) MUST_USE;
/* The directory there, or the last one that was: what its paths go on through.  Its dir has those
 * that were removed from the name before, too: what was in them had the same path.  ERR_NOENT,
 * ERR_NOTDIR: only others stood there. */
enum err past_enter(struct view *v, const struct past_dir *dir, struct bytes name,
		    struct past_entry *ret) MUST_USE;
/* The first entry with a name > after (len 0: any) that stood in dir at t; ERR_NOENT at the end.
 * changed, if it is given, grows to the last moment up to t at which something came to one of the
 * names looked at or went from it: over all of them, when dir was changed. */
enum err past_next(struct view *v, const struct past_dir *dir, struct bytes after, uint64_t t,
		   struct past_entry *ret, uint64_t *changed) MUST_USE;
/* Like past_next(), but look at only one name, so that the caller can release the lock in between.
 * If nothing had that name at t, *ret has the name and the type 0.  after may point into *ret. */
enum err past_step(struct view *v, const struct past_dir *dir, struct bytes after, uint64_t t,
		   struct past_entry *ret, uint64_t *changed) MUST_USE;
/* Return true, and the directory's present time of change, if it has not changed since t. */
bool past_dir_is_unchanged(struct view *v, struct inode_id id, uint64_t t, int64_t *ret_mtime_ns);
/* The time of change that a directory had at t, changed being what past_next() found. */
int64_t past_dir_mtime(struct view *v, struct inode_id id, uint64_t t, uint64_t changed);
/* Find the next conflict name that was derived from a name, and that an entry has or had.  *len
 * starts as 0.  Returns ERR_NOENT after the last one.  Names that were shortened are not found. */
enum err past_next_conflict_name(struct view *v, const struct past_dir *dir, struct bytes name,
				 uint8_t found[NAME_BYTES_MAX], size_t *len) MUST_USE;
/* What ended at a name last before that moment. */
enum err past_before(struct view *v, const struct past_dir *dir, struct bytes name,
		     struct stamp before, struct past_entry *ret) MUST_USE;
/* The first name > after in dir that something ended at, and what ended there last. */
enum err past_ended(struct view *v, const struct past_dir *dir, struct bytes after,
		    struct past_entry *ret) MUST_USE;
/* Go back from a result of past_ended() to the last entry at its name that was not an auxiliary or
 * temporary file (saves.h).  Returns false if there is none. */
bool past_skip_temporary(struct view *v, const struct past_dir *dir, struct past_entry *entry);

/* Return true for a conflict copy that ended without becoming a file, and find its version. */
bool past_was_copy(struct view *v, struct inode_id id, struct inode_id *file, struct dot *dot);
/* Attributes of an inode that may be gone; target is borrowed, content is not told.  mtime_ns goes
 * with the version that is told. */
enum err past_stat(struct view *v, struct inode_id id, struct view_attr *ret) MUST_USE;
/* Its next xattr with a key > after; ERR_NODATA at the end. */
enum err past_xattr(struct view *v, struct inode_id id, struct bytes after, struct wr *key,
		    struct wr *value) MUST_USE;

enum past_state {
	PAST_CURRENT = 1, /* what the name shows */
	PAST_COPY, /* shown as a conflict copy */
	PAST_REPLACED,
	PAST_DROPPED, /* a conflict copy that was removed */
	PAST_PROMOTED, /* a conflict copy that became a file of its own */
	PAST_REMOVED, /* the last of a file that was removed or replaced by another */
	PAST_MOVED /* the last before the file went to another name */
};
struct past_version { /* a zeroed struct is none; past_version_fini() */
	struct inode_id inode;
	struct dot dot;
	uint64_t t;
	uint64_t shown_t; /* past_versions(): since when it could be seen at that name */
	int64_t written_ms, shown_ms; /* the times of t and shown_t */
	int64_t mtime_ns;
	enum past_state state;
	bool is_unfinished; /* past_shown_versions(): the next version continues its save */
	int64_t until_ms; /* when it ended, by the clock of who ended it; 0: it did not */
	uint64_t by; /* incarnation that ended it; 0: unknown */
	uint8_t *content; /* encoded manifest; owned */
	size_t content_len;
};
static inline struct bytes past_bytes(const struct past_version *v)
{
	return (struct bytes){v->content, v->content_len};
}
/* Return the modification time of a file with these attributes at a version, which may be none. */
int64_t past_file_mtime(const struct view_attr *file, const struct past_version *version);
void past_version_fini(struct past_version *v);
struct past_versions { /* shown_t falling; past_versions_fini() */
	uint32_t count, room;
	struct past_version *at;
};
/* All versions that files had at a name of a directory: the one there and those before it.
 * ERR_NOENT: none is remembered. */
enum err past_versions(struct view *v, const struct past_dir *dir, struct bytes name,
		       struct past_versions *ret) MUST_USE;
/* Like past_versions(), but list what the name has shown, as users expect.  A file keeps the
 * versions from before its rename only if the name was unused.  The empty version with which a
 * save begins is left out. */
enum err past_shown_versions(struct view *v, const struct past_dir *dir, struct bytes name,
			     struct past_versions *ret) MUST_USE;
void past_versions_fini(struct past_versions *l);
/* The version that inode showed at t: of those made by then the one with the greatest stamp.
 * ERR_NOENT: it had none.  ERR_NODATA: that version is no longer kept; for a point in the order of
 * records, the next one that is kept stands in.  *ret is overwritten. */
enum err past_version(struct view *v, struct inode_id inode, uint64_t t,
		      struct past_version *ret) MUST_USE;
/* Return true if the version that a file showed at t may have been thinned (thin.h). */
bool past_is_thinned(struct view *v, struct inode_id inode, uint64_t t);
/* Return true if a new file was still open for its first version at the time t.  The caller must
 * know that nothing of that time has expired. */
bool past_was_unwritten(struct view *v, struct inode_id inode, uint64_t t);
/* The version with that dot, head or past; ERR_NOENT. */
enum err past_content(struct view *v, struct inode_id inode, struct dot dot,
		      struct past_version *ret) MUST_USE;

/*
 * For an entry listed as a conflict: its version, what it contends with, and the last version that
 * both sides had when they parted.  Each is zeroed when there is none, or none is remembered.
 */
struct past_conflict { /* past_conflict_fini() */
	/* The entry that contends; or the same one at the other place that it was given. */
	struct shown other;
	struct stamp removed; /* of a kept file: the removal, and inc tells by whom; {0, 0}: none */
	int64_t removed_ms;
	struct past_version mine, theirs, base;
};
enum err past_conflict(struct view *v, const struct shown *s, struct past_conflict *ret) MUST_USE;
void past_conflict_fini(struct past_conflict *c);

#endif
