/* SPDX-License-Identifier: MIT */
/*
 * commit_wait.h - decide why a file's draft is not committed yet
 *
 * The commit itself, the timer that starts one, and "peerfs why" all read this decision.  The
 * modules that are named below set the facts, and commit the draft when their wait has ended.
 */
#ifndef PEERFS_COMMIT_WAIT_H
#define PEERFS_COMMIT_WAIT_H

#include <stdint.h>

enum commit_wait {
	COMMIT_READY,
	COMMIT_SIDECAR, /* SQLite's journal files never become versions: content_sidecar.h */
	COMMIT_HOT_JOURNAL, /* the database is incomplete without it: content_database.h */
	COMMIT_IMAGING, /* an image of the database is being made: content_database.h */
	COMMIT_NO_DRAFT, /* all writes have been committed */
	COMMIT_MAY_BE_IGNORED, /* first_versions.h */
	COMMIT_APPENDS, /* appends.h */
	COMMIT_EARLY_INGESTION, /* early.h */
	COMMIT_WRITER, /* a program has the file open, and has written to it recently */
	COMMIT_MOVE, /* the mount may be copying the file to the ignored tree */
	COMMIT_EARLIER_VERSION, /* another version of the inode is being ingested */
	COMMIT_FLUSHED_FILES, /* it is committed together with other files: flushed.h */
};

struct commit_facts {
	bool is_requested; /* a close, a command or another change needs the version now */
	bool is_sidecar, has_hot_journal, is_imaging;
	bool has_draft;
	bool is_withheld, is_in_append_run;
	bool has_writers;
	bool is_scattered; /* it is a large file that is overwritten in many places */
	bool is_ingested_early; /* an early ingestion of the draft is running */
	bool may_be_moving; /* it has early blocks, and the mount is moving some file */
	bool has_earlier_version;
	bool has_flushed_files;
	uint64_t written; /* bytes of the draft in the data log */
	/* These times are monotonic. */
	uint64_t now_usec;
	uint64_t first_usec, last_usec; /* of the draft's writes */
	uint64_t quiet_usec; /* quiet_due() of the last write */
	uint64_t ingestion_usec; /* how long the previous version took */
};

/* Return the first reason for which a draft waits, or COMMIT_READY. */
enum commit_wait commit_wait_decide(const struct commit_facts *facts);

/* Return when the timer should request the commit, or UINT64_MAX if time does not end the wait. */
uint64_t commit_wait_due(const struct commit_facts *facts);

/* Return the name of a reason, for JSON. */
const char *commit_wait_name(enum commit_wait reason);

#endif
