/* SPDX-License-Identifier: MIT */
/*
 * history_gap.h - which part of the history this device lacks because it has loaded a checkpoint
 *
 * The state is the row STATE_BACKFILL, and the body of J_BACKFILL.  node_backfill.c changes it.
 */
#ifndef HISTORY_GAP_H
#define HISTORY_GAP_H

#include "codec/history_wire.h"
#include "replica/db/kv.h"

struct history_gap { /* all zeros: no checkpoint was loaded */
	bool is_open; /* pages are still to be fetched */
	int64_t start_ms; /* the history is complete from this time on */
	/* While it is open: */
	bool has_own; /* it has kept its history of the cut, or only looks for more */
	int64_t fetched_start_ms; /* what start_ms becomes after the last page */
	int64_t loaded_ms; /* when this device loaded the checkpoint */
	uint64_t bytes; /* of the pages so far */
	uint16_t cursor_len;
	uint8_t cursor[HISTORY_WIRE_CURSOR_MAX];
};

enum err history_gap_get(struct kv *kv, struct history_gap *ret) MUST_USE;
/* Return true if retained versions may be unknown here, or if the index cannot be read. */
bool history_gap_is_open(struct kv *kv);

void history_gap_encode(struct wr *w, const struct history_gap *gap);
/* Store an encoded state, and decode it into *ret.  Returns ERR_DAMAGED if it is invalid. */
enum err history_gap_put(struct kv *kv, struct bytes encoded, struct history_gap *ret) MUST_USE;
/* Return true if this is the stored state, or if the index cannot be read. */
bool history_gap_is_current(struct kv *kv, struct bytes encoded);

#endif
