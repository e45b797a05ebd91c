/* SPDX-License-Identifier: MIT */
/*
 * size_record.h - the file packs.size, which shows a start that no pack was lost or truncated
 *
 * It has the number of the last pack and the total size of the others.  The index knows the end of
 * the last one.  If a start finds other values, it has to scan the whole index for lost blocks.
 *
 * The record follows each change of the packs at once, so it survives a crash.  An outdated record
 * only causes the scan, so no failure to write it is an error.  Holes do not change a file's size.
 *
 * I1  a record that did not match is not replaced before the scan, or it would hide a loss
 *
 * store/packs owns the state, and calls these functions under its lock.
 */
#ifndef PEERFS_SIZE_RECORD_H
#define PEERFS_SIZE_RECORD_H

#include "store/usage.h"

#define SIZE_RECORD_FILE "packs.size"

struct size_record { /* zeroed: it is never written */
	bool is_open;
	bool is_trusted; /* the index refers to no lost pack */
	bool is_dirty; /* the file may not be durable */
	int store; /* the directory; borrowed */
	struct usage_extent written; /* zeros if the file's contents are unknown */
};

/* Read the record of a store, and trust it if it matches the packs. */
void size_record_open(struct size_record *r, int store, struct usage_extent found);

/* Write the record if it is trusted and the packs have changed. */
void size_record_update(struct size_record *r, struct usage_extent now);

/* Trust the packs as they are now, because a scan has dealt with all lost blocks. */
void size_record_trust(struct size_record *r, struct usage_extent now);

/* Remove the record, so that this and any later start scan the index. */
void size_record_distrust(struct size_record *r);

/* Return whether size_record_flush() is needed.  The caller must then call it. */
bool size_record_take_dirty(struct size_record *r);

/* Make the file durable.  Only this function needs no lock. */
void size_record_flush(const struct size_record *r);

#endif
