/* SPDX-License-Identifier: MIT */
/*
 * history_wire.h - the body of WIRE_HISTORY: requests for the retained history, and its pages
 *
 * peerfs-wire(5) has the layouts.  Decoded bytes are borrowed from the input.
 */
#ifndef HISTORY_WIRE_H
#define HISTORY_WIRE_H

#include "base/err.h"
#include "base/ids.h"

#define HISTORY_WIRE_CURSOR_MAX 481

enum history_wire_kind { HISTORY_WIRE_ASK = 1, HISTORY_WIRE_PAGE, HISTORY_WIRE_REFUSAL };
enum history_wire_reason {
	HISTORY_WIRE_LATER = 1,
	HISTORY_WIRE_INCOMPLETE, /* the sender is waiting for the history too */
	HISTORY_WIRE_BAD_CURSOR
};

struct history_wire {
	enum history_wire_kind kind;
	uint64_t request; /* chosen by the device that asks, and repeated in the answer */
	uint64_t base; /* ASK: the number of the asking device's base checkpoint */
	int64_t start_ms; /* ASK: nothing older is wanted.  PAGE: older history may be missing. */
	int64_t thinned_ms; /* PAGE: when the sender last thinned its history, or 0 */
	struct bytes cursor; /* ASK: empty at first.  PAGE: for the next request, or empty. */
	struct bytes page; /* PAGE; may be empty */
	enum history_wire_reason reason; /* REFUSAL */
};

void history_wire_encode(struct wr *w, const struct history_wire *m);
/* Returns ERR_MALFORMED, or ERR_VERSION for a kind that is to be skipped. */
enum err history_wire_decode(struct bytes from, struct history_wire *ret) MUST_USE;

#endif
