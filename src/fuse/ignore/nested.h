/* SPDX-License-Identifier: MIT */
/*
 * nested.h - the files of ignore rules below the top directory, and the conflict copies of any
 *
 * Except for nested_is_watched(), the caller serializes the calls, and does not hold the lock of
 * the trees.  Paths are as trees_path() writes them, unless a function says otherwise.
 */
#ifndef NESTED_H
#define NESTED_H

#include "fuse/ignore/rulefile.h"

#define NESTED_BYTES_MAX (4u << 20) /* of text that is kept in memory and in the store */

struct nested;
struct nested *nested_new(struct trees *t); /* NULL: no memory */
void nested_free(struct nested *n); /* accepts NULL */

/* ---- the copy in the store ---- */

/* Load what nested_encode() wrote. */
void nested_decode(struct nested *n, struct bytes saved);

/* Note that an earlier release wrote the store.  The files of the first scan are then announced. */
void nested_note_upgrade(struct nested *n);

bool nested_is_unsaved(const struct nested *n);
void nested_encode(struct nested *n, struct wr *to);

/* ---- rules for a path ---- */

struct nested_copy { /* a conflict copy of the file of one layer */
	uint32_t layer;
	struct inode_id id;
	char name[NAME_BYTES_MAX + 1];
};

struct nested_rules {
	size_t unchanged; /* this many bytes of the path had the same rules in the previous call */
	const struct rulefile
		*behind; /* of the unreadable files, the one that is awaited longest */
	struct inode_id behind_dir;
	char behind_name[NAME_BYTES_MAX + 1];
	const struct nested_copy *copies;
	uint32_t copy_count;
};

/* Append a struct ignore_layer to *layers for each file in the directories above a path, the
 * outermost first.  *layers must have that of the top directory already.  A directory that has only
 * conflict copies gets an empty layer.  Both results are valid until the next call of this module.
 * On error, layers->bad is set. */
struct nested_rules nested_rules_for(struct nested *n, struct bytes path, struct wr *layers);

/* Return the rules of one of those copies, or NULL if it has never been read. */
struct ignore *nested_list_of(const struct nested *n, const struct nested_copy *copy);

/* Return true if the directory at dir_len bytes of that path has the rules of a removed file. */
bool nested_is_removed(const struct nested *n, size_t dir_len);

/* ---- all files ---- */

/* Return true if an inode may be one of the files.  Any thread may call it, with any lock. */
bool nested_is_watched(const struct nested *n, struct inode_id inode);

/* Read the files in a directory, or beside the file with this inode, after a change. */
void nested_look(struct nested *n, struct inode_id inode);

/* Search up to max directories for files.  Returns true once all have been searched. */
bool nested_scan(struct nested *n, uint64_t max);
void nested_restart_scan(struct nested *n);

/* Read every known file that has changed. */
void nested_refresh(struct nested *n);

/* Try the unreadable files again, and with fetch also ask for them.  Returns false if any remain.
 */
bool nested_retry(struct nested *n, bool fetch);

bool nested_has_any(const struct nested *n);

/* Return a number that grows when the text of a known file changes, when a scan finds new files,
 * and when a conflict copy comes or goes. */
uint64_t nested_revision(const struct nested *n);

struct nested_entry {
	const char *path; /* with slashes */
	const struct rulefile *file;
	bool is_unannounced; /* it applies since the upgrade, and the user was not told */
	bool is_copy;
};

/* Call visit() for each file outside the trash, in no particular order. */
void nested_each(struct nested *n, void (*visit)(void *arg, const struct nested_entry *entry),
		 void *arg);

/* See rules_each_misplaced().  nested_look() and nested_scan() find those files. */
void nested_each_misplaced(struct nested *n,
			   void (*visit)(void *arg, const char *path, bool is_foreign), void *arg);

/* Note that the user has been told of the file at a path with slashes. */
void nested_announced(struct nested *n, const char *path);

#endif
