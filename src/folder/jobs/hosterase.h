/* SPDX-License-Identifier: MIT */
/* hosterase.h - remove the unused bytes from all files of a store, to complete a purge */
#ifndef HOSTERASE_H
#define HOSTERASE_H

#include "folder/host.h"

enum hosterase_stage {
	HOSTERASE_START,
	HOSTERASE_DATA_LOG,
	HOSTERASE_TOMBSTONES, /* this and the next have work only in the store of ignored files */
	HOSTERASE_COLLECT,
	HOSTERASE_PACKS,
	HOSTERASE_BUCKET,
	HOSTERASE_JOURNAL,
	HOSTERASE_INDEX,
	HOSTERASE_IGNORED, /* ERR_NOTSUP: it waits until the folder is mounted */
	HOSTERASE_DONE
};
struct hosterase_status {
	enum hosterase_stage stage;
	enum err
		error; /* why the stage has failed; ERR_BUSY: it waits for a file that is written */
};
/* Call it under the folder lock.  The result counts only while node_purge_files_due(). */
struct hosterase_status hosterase_status(const struct host *h);

/* Repeat a failed stage at once, and forget its error.  Call it without the folder lock. */
void hosterase_retry(struct host *h);

/* Name the open store of a folder's ignored files, or NULL before that store is closed.  It waits
 * for a stage that is running in the previous one.  Call it without the folder locks. */
void hosterase_set_ignored(struct host *h, struct host *ignored);

/* Call visit() with the store of ignored files, if that is open.  The store stays open meanwhile.
 * It waits for a stage that is running there.  Call it without the folder locks. */
void hosterase_visit_ignored(struct host *h, void (*visit)(struct host *ignored, void *arg),
			     void *arg);

/* Compact the index if that halves it.  Call it without the folder lock. */
enum err hosterase_shrink_index(struct host *h) MUST_USE;

#endif
