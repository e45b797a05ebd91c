/* SPDX-License-Identifier: MIT */
/*
 * witness.h - what a store asks of the kernel, and every state that a power cut may leave of it
 *
 * A program that links witness.c with the options in crash.inc has its calls that change files
 * noted, and can make them fail.  LMDB writes by itself; it promises that a commit is there whole
 * or not at all, so each commit is noted as one.
 */
#ifndef WITNESS_H
#define WITNESS_H

#include "base/bytes.h"

enum fate { /* of a page, a name or a truncation that was not synced */
	    FATE_KEPT,
	    FATE_LOST, /* as it was when it was synced; the file may be shorter */
	    FATE_ZEROS, /* likewise, but the file is as long as it was */
	    FATE_TORN, /* every other sector is there */
	    FATE_GARBLED, /* other bytes are */
	    FATES
};

/* From now on: the store in that folder, all of which is durable as it is.  NULL: no more. */
void witness_begin(const char *store);
size_t witness_count(void); /* calls noted */
const char *witness_describe(size_t call); /* such as "unlink packs/00000001" */
/* How many changes of names, truncations and pages a power cut behind the first calls may yet take.
 * Their fates are in this order, and the second function counts only those before the pages. */
size_t witness_open(size_t calls);
size_t witness_open_names(size_t calls);
/* Build states as if the files and directories whose paths start with prefix had never been synced.
 * This shows that a test notices a missing sync.  NULL: all syncs count. */
void witness_ignore_syncs(const char *prefix);
void witness_refuse_holes(bool refuse); /* as exFAT does */
/* Make the store what it was at the beginning, and forget what was noted. */
void witness_again(void);
/* Make it what it was after the first calls; fates, as many as witness_open() told: of
 * those, and the machine was started anew; NULL: nothing is lost. */
void witness_restore(size_t calls, const enum fate *fates);
void witness_reboot(void); /* the machine is started anew, and nothing is lost */
uint64_t witness_sum(size_t calls, const enum fate *fates); /* of that state; nothing is done */

enum witness_failure {
	FAIL_NOTHING,
	FAIL_WRITE,
	FAIL_SYNC,
	FAIL_MEMORY,
	FAIL_ROOM,
	/* The write succeeds, its write-back fails, and its pages leave the cache.  Reads then get
	 * zeros, or the disk's old contents.  The file's next flush or wait returns the error. */
	FAIL_TO_ZEROS,
	FAIL_TO_OLD_BYTES,
};
/* The n-th such call from now on fails, from 1.  FAIL_ROOM: the n-th byte that is written
 * does not fit, nor any later one, whatever was reserved. */
void witness_fail(enum witness_failure what, uint64_t n);
bool witness_failed(void); /* it did */

#endif
