/* SPDX-License-Identifier: MIT */
/*
 * saving.h - follow a program that fills a file, and mark the versions of that save
 *
 * A save begins when a program writes a file from nothing: it has created or truncated the file,
 * or found it empty.  The save ends at the last close.  Its versions get marks (codec/save_mark.h),
 * from which saves_is_unfinished() tells the fragments from the finished file.
 *
 * Logs, databases and disk images stay open, and each of their versions is as good as the next.  A
 * file therefore is not being saved, or no longer, if:
 *
 *	- it is written with O_APPEND, or SQLite has a journal for it;
 *	- a version overwrites more bytes than it adds;
 *	- its writer pauses for SAVING_PAUSE_MAX_MS, or goes on for SAVING_MAX_MS.
 *
 * The state is only in memory.  After a restart, the mark of the file's version replaces it.
 */
#ifndef PEERFS_SAVING_H
#define PEERFS_SAVING_H

#include "base/duration.h"
#include "replica/content/work.h"

#define SAVING_PAUSE_MAX_MS HOUR_MS
#define SAVING_MAX_MS DAY_MS

struct saving { /* of one file; a zeroed struct is valid */
	bool is_open; /* the file's version is of a save, whose writer has not closed it since */
	bool appends; /* the last write had O_APPEND */
	bool lost_writer; /* the draft was open at a crash, and nobody has written since */
	uint64_t begun_usec, committed_usec; /* of the first and the last version of the save */
};

struct saving_commit { /* a draft that is being committed, and its file */
	struct view *view;
	struct outbox *outbox;
	struct work *draft; /* its timestamp is the latest, or has room for a mark */
	struct dot version; /* of the file, or zeros */
	struct bytes base; /* the manifest under the draft */
	bool has_writers, is_database;
	uint64_t now_usec;
	uint64_t start_t; /* the clock when the replica started */
};

void saving_note_write(struct saving *s, bool appends);
/* Note that the last writer has closed the file, and has left no draft. */
void saving_note_close(struct saving *s);
/* Note that a start has found a draft that was never closed, and that nobody has open. */
void saving_note_crash(struct saving *s);
/* Advance the timestamp of the draft, and the clock, to a mark if the version needs one. */
void saving_mark(struct saving *s, const struct saving_commit *c);
/* Do the same for the image of an open database, whose timestamp was just reserved. */
void saving_mark_image(struct outbox *outbox, struct reserved *at);
/* Advance the clock, so that the timestamp that was just reserved can still get any mark later. */
void saving_leave_room(struct outbox *outbox);

#endif
