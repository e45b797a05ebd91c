/* SPDX-License-Identifier: MIT */
/*
 * admission.h - decide which steps may run when the store's disk is nearly full
 *
 * A step cannot be undone, so the disk space for its journal frame and its index rows is allocated
 * before it runs.  Steps that add data must also leave a margin of allocated blocks in both files.
 * Steps that free space may use that margin.  It belongs to the files, so no other program can take
 * it.  As the disk fills, steps are refused in this order:
 *
 *	1. local changes that add data: they need the whole margin and a complete reserve
 *	2. changes from other devices, renames and attributes: they need half of the margin.  So do
 *	   writes, which host_room() has refused earlier unless they are pages of a mapping
 *	3. removals, timers and completions: they use up the margin, and then the reserve
 *
 * Starting and opening a file are never refused.  They rarely write, and a frame that does not fit
 * waits in memory (files_journal_record()).
 *
 * Changes from other devices outlast local ones because they may be removals, and because nothing
 * is collected while changes that other members have acknowledged are missing here.
 */
#ifndef ADMISSION_H
#define ADMISSION_H

#include "replica/step/event.h"
#include "store/files.h"
#include "store/index.h"

/*
 * Allocate the space for an event that writes at most journal_bytes.  Call it with the folder lock
 * held.  Returns ERR_NOSPC if the event must not run, or ERR_IO if the store is broken.
 */
enum err admission_check(struct files *f, struct index *x, enum event_kind kind,
			 size_t journal_bytes) MUST_USE;

/* Return true if a program or a command takes the success of such an event as a promise that its
 * effect survives a crash of the daemon. */
bool admission_is_promise(enum event_kind kind);

#endif
