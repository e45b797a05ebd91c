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

enum fate { /* of a page with bytes that were not synced, or of a name in a folder */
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
/* How many pages and names a power cut behind the first calls may yet take. */
size_t witness_open(size_t calls);
/* Make the store what it was at the beginning, and forget what was noted. */
void witness_again(void);
/* Make it what it was after the first calls; fates, as many as witness_open() told: of
 * those, and the machine was started anew; NULL: nothing is lost. */
void witness_restore(size_t calls, const enum fate *fates);
uint64_t witness_sum(size_t calls, const enum fate *fates); /* of that state; nothing is done */

enum witness_failure { FAIL_NOTHING, FAIL_WRITE, FAIL_SYNC, FAIL_MEMORY, FAIL_ROOM };
/* The n-th such call from now on fails, from 1.  FAIL_ROOM: the n-th byte that is written
 * does not fit, nor any later one, whatever was reserved. */
void witness_fail(enum witness_failure what, uint64_t n);
bool witness_failed(void); /* it did */

#endif
