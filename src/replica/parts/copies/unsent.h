/* SPDX-License-Identifier: MIT */
/*
 * unsent.h - the work of this device that has not left it yet
 *
 * A change has left when another member has it.  The contents of a large file have left when a
 * keeper has confirmed them, or a helper holds them.  Times are monotonic microseconds.
 */
#ifndef UNSENT_H
#define UNSENT_H

#include "replica/parts/copies/tally.h"
#include "replica/tree/history/history.h"

/* What a flush waits for. */
enum unsent_stage {
	UNSENT_IDLE,
	UNSENT_DRAFTS, /* the earlier writes become versions */
	UNSENT_RECORDS, /* their records enter bundles */
	UNSENT_BUNDLES, /* those bundles and their contents leave */
};

struct unsent { /* zeroed at first; only unsent.c writes it */
	const struct vector *confirmed; /* the contents of these bundles have left; or NULL */
	uint64_t withdrawals; /* stable_withdrawals() at that time */
	uint64_t resets; /* calls of unsent_reset() */
	uint64_t full_session; /* of the last helper that had no space, or 0 */
	uint64_t next_scan_usec;
	uint64_t active_usec; /* of the last sign that an upload runs or may begin */

	enum unsent_stage stage;
	uint64_t began_usec, flushed_usec; /* the start of the running flush, and of the last one */
	uint64_t clock; /* UNSENT_RECORDS: the outbox's clock after the last of those versions */
	const struct vector *bundles; /* UNSENT_BUNDLES */
};

void unsent_fini(struct unsent *u);
void unsent_note_step(struct unsent *u, const struct event *ev, const struct actions *a);
/* Forget the result of scans, because the members or keepers have changed. */
void unsent_reset(struct unsent *u);

/* Return true if another member is known to have a log of this device up to a bundle. */
bool unsent_is_delivered(struct node *n, uint64_t inc, uint64_t seq);

/* Return true if the vectors alone show that every write and change has left. */
bool unsent_is_nothing(const struct unsent *u, struct node *n);
/* Return true if they do not, and a reachable keeper is able to store more. */
bool unsent_awaits_keeper(const struct unsent *u, struct node *n);

enum unsent_upload {
	UNSENT_NO_UPLOAD,
	UNSENT_OWN_VERSION, /* the visible one; the caller checks that some of its contents are here
			     */
	UNSENT_OWN_BASE, /* an earlier one, on which another device may have built the visible one
			  */
};

/* Find out which version of a file this device wrote, and has contents that have not left.  Later
 * writes are disregarded. */
enum unsent_upload unsent_find_upload(const struct unsent *u, struct node *n, struct inode_id shown,
				      struct inode_id file);

/* If another device wrote the visible version, find the latest large one from this device.  The
 * visible one may need its blocks even if none of it seems to be here, because its new manifest
 * nodes are not. */
bool unsent_find_own_base(struct node *n, struct dot visible, struct inode_id file,
			  struct history_version *ret);

/* Return true if a file is being written, or is so small that it is part of an unsent change. */
bool unsent_has_change(struct node *n, const struct tally_file *file);

/* Return true if a session's member has the changes that made the visible version of a file. */
bool unsent_is_known_to(struct node *n, struct inode_id file, uint64_t session);

/* Return true if this device's last change of a file, or its contents, would exist nowhere if the
 * journal were cut at an offset.  Only a keeper's copy of the contents counts. */
bool unsent_is_lost_after(struct node *n, struct inode_id shown, struct inode_id file,
			  uint64_t journal_end);

/* ---- counting ---- */

struct unsent_count { /* the files that need an upload */
	struct tally_sum files; /* that a keeper or helper is to take */
	uint64_t unassigned; /* that no other device is set to keep */
	uint64_t open; /* that are being written again */
	struct tally_sum all; /* those three kinds, and the files of unsent_has_change() */
	uint64_t keepers; /* keepers_bit() of those that are to take the files */
	struct unsent_references { /* further files, whose contents were never here */
		uint64_t unconfirmed; /* see confirmation.h */
		uint64_t denied; /* those of them with CONFIRMATION_DENIED */
		uint64_t keepers; /* keepers_bit() of those that are to confirm the others */
	} references;
	bool has_skipped; /* the walk has left out a file, so the count proves nothing */
	uint64_t arrivals, resets; /* when the count began */
};

struct unsent_count unsent_count_begin(const struct unsent *u, struct node *n);
/* Count a file if it is unsent or unconfirmed.  Returns true if it is unsent. */
bool unsent_count_add(struct unsent_count *count, const struct unsent *u, struct node *n,
		      const struct tally_file *file);

struct unsent_report {
	bool has_changes; /* a closed file or another change has reached no member */
	struct unsent_count uploads;
	bool is_counted; /* otherwise, uploads is outdated or empty */
	struct inode_id open_file; /* one that has unsent writes, or zeros */
	bool is_confirming; /* a keeper can confirm one of uploads.references now */
	bool is_idle; /* no block has been sent or requested for a while */
};

/* Describe the folder without examining a file.  count is the last complete one, or NULL. */
struct unsent_report unsent_report(const struct unsent *u, struct node *n,
				   const struct unsent_count *count, uint64_t now);

/* Return true if a keeper may be one that is to take the counted files. */
bool unsent_is_receiver(const struct unsent_count *count, struct node *n,
			const struct device_id *d);

/* ---- scans, which also ask the helpers ---- */

struct unsent_scan {
	struct unsent_count start;
	uint64_t walk_usec; /* the duration of its walk */
	uint64_t full_session; /* of a helper that had no space, or 0 */
	bool is_clean; /* it has seen every file, and none needs an upload or a confirmation */
};

bool unsent_scan_is_due(const struct unsent *u, uint64_t now);
/* Record the result of a scan.  It proves nothing if the tree has changed since its start. */
void unsent_scan_end(struct unsent *u, struct node *n, const struct unsent_scan *scan,
		     uint64_t now);

/* ---- flushes ---- */

/* Begin a flush, unless one has begun at or after since_usec.  Returns true if the caller must step
 * EV_CUT, and call this again after a while. */
bool unsent_flush_request(struct unsent *u, uint64_t since_usec, uint64_t now);

/* Advance the flush.  Returns true if everything that was written before since_usec has left. */
bool unsent_flush_is_done(struct unsent *u, struct node *n, const struct unsent_count *count,
			  uint64_t since_usec);

#endif
