/* SPDX-License-Identifier: MIT */
/* node_downloads.h - queries about the background downloads, at a bounded cost */
#ifndef NODE_DOWNLOADS_H
#define NODE_DOWNLOADS_H

#include "base/ids.h"

#define NODE_DOWNLOADS_PROBES 100

struct node;

enum node_download_reason {
	DOWNLOAD_FETCH,
	DOWNLOAD_PIN,
	DOWNLOAD_KEEP,
	DOWNLOAD_INTERNAL, /* the daemon needs the file, such as the ignore rules */
	DOWNLOAD_WORKING_SET,
};

struct node_download {
	struct inode_id file;
	enum node_download_reason reason;
};

/* List up to max files whose blocks have been requested.  Returns the number of all such files,
 * which may be larger. */
uint64_t node_downloads_list(struct node *n, struct node_download *ret, uint32_t max);

/*
 * Measure a file's visible version and the part of it that is on this device.  For a file of more
 * than NODE_DOWNLOADS_PROBES chunks, the part is estimated from that many evenly spaced ones.
 * Returns false if the file is gone or its manifest is damaged.
 */
bool node_downloads_progress(struct node *n, struct inode_id file, uint64_t *ret_local,
			     uint64_t *ret_size);

/* Return true if a file, or one below a directory, waits for an unmetered connection.  Of very many
 * such files, some are overlooked in a directory. */
bool node_downloads_is_postponed(struct node *n, struct inode_id id);

/* Count the kept and pinned files that wait so. */
uint64_t node_downloads_count_postponed(struct node *n);

/* Advance *file, which is {0, 0} at first, to the next file that is outdated because it keeps
 * changing (replica/retention/rewritten.h).  Returns false after the last. */
bool node_downloads_next_rewritten(struct node *n, struct inode_id *file);

/* Return true if this device keeps or pins the whole folder, and has fetched every current file. */
bool node_downloads_has_everything(struct node *n);

#endif
