/* SPDX-License-Identifier: MIT */
/*
 * rescue_entry.h - a version or a name that a checkpoint lacks, with all that recreates it
 *
 * peerfs-store(5) has the layout, under J_RESCUE.  Decoded bytes are borrowed from the input.
 */
#ifndef RESCUE_ENTRY_H
#define RESCUE_ENTRY_H

#include "codec/record.h"

#define RESCUE_ENTRY_DIRS_MAX (64u << 10) /* bytes; a longer path loses its top */
#define RESCUE_ENTRY_XATTRS_MAX (384u << 10)
#define RESCUE_ENTRY_MAX (RESCUE_ENTRY_DIRS_MAX + RESCUE_ENTRY_XATTRS_MAX + SYMLINK_BYTES_MAX + 512)

struct rescue_name { /* one component of a path */
	struct inode_id inode;
	uint32_t mode;
	struct bytes name;
	bool has_owner;
	uint32_t uid, gid;
	struct bytes xattrs; /* see xattr_list.h */
};

struct rescue_entry {
	enum inode_type type; /* a file, a directory or a symbolic link */
	bool is_new; /* it replaced nothing that the checkpoint's author had seen */
	bool is_name_only; /* the checkpoint has the version */
	bool is_untouched; /* the unseen version and names are not by a user of this device */
	struct rescue_name self;
	struct dot dot; /* of the version; for the other types, of the inode */
	uint64_t t; /* the timestamp of that record */
	uint64_t scanned_t; /* this device's clock when it noted the edit */
	int64_t mtime_ns;
	struct bytes content; /* the manifest of a file, or the target of a link */
	struct bytes dirs; /* the directories above it, the nearest first, without the root */
};

void rescue_entry_encode(struct wr *w, const struct rescue_entry *entry);
enum err rescue_entry_decode(struct bytes from,
			     struct rescue_entry *ret) MUST_USE; /* ERR_DAMAGED */

/* Append a directory to the list for an entry.  Returns false if the list is full. */
bool rescue_entry_add_dir(struct wr *dirs, const struct rescue_name *dir);
/* Get the directory that is so many levels above the parent.  Returns false for the root. */
bool rescue_entry_dir(const struct rescue_entry *entry, uint32_t level, struct rescue_name *ret);

#endif
