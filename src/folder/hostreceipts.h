/* SPDX-License-Identifier: MIT */
/* hostreceipts.h - read blocks for the receipts of this device, and wait for those of others */
#ifndef PEERFS_HOSTRECEIPTS_H
#define PEERFS_HOSTRECEIPTS_H

#include "folder/host.h"
#include "replica/transfer/receipts.h"

/* Answer the oldest request for receipts, if there is one.  Blocks in a bucket are not read, so
 * store_works must include the bucket's check.  Call it without the lock, from one thread. */
enum err hostreceipts_answer(struct host *h, bool store_works) MUST_USE;

/* Ask for receipts for up to RECEIPTS_BLOCKS_MAX names, and remove the names that get enough.
 * Call it without the lock.  Returns ERR_NOMEM, or ERR_IO if the folder stops. */
enum err hostreceipts_ask(struct host *h, const struct receipts_terms *terms,
			  struct wr *names) MUST_USE;

/* Let the devices that have asked for receipts wait longer.  Call it without the lock. */
void hostreceipts_report_progress(struct host *h);

#endif
