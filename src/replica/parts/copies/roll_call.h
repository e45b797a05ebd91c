/* SPDX-License-Identifier: MIT */
/*
 * roll_call.h - ask the members whether they stay, before a device leaves or is removed
 *
 * A member stays if it gives a receipt for WIRE_STAYS.  It gives none if its disk fails, or while
 * it is itself about to leave or to retire a device.  A command stops this device's receipts before
 * its last roll call.  So of two simultaneous commands, at least one notices the other.
 *
 * A removal counts on the copies of the other keepers.  Before it arrives there, a keeper may stop
 * keeping a file, and evict it on the subject's receipt.  The question to a keeper therefore lists
 * the subject's id after WIRE_STAYS, and the keeper does without the subject's receipts for a
 * while.
 */
#ifndef ROLL_CALL_H
#define ROLL_CALL_H

#include "base/map.h"
#include "replica/node.h"
#include "replica/transfer/receipts.h"

struct roll_call { /* it starts zeroed, except for the first three fields */
	struct device_id subject; /* the device that goes; it may be this one */
	const struct map *givers; /* the devices whose receipts the caller holds, by their ids */
	bool warns_keepers; /* of the subject's removal */
	/* The results: */
	uint32_t givers_staying;
	uint32_t members, admins; /* other devices, including absent ones, that may stay */
	bool has_witness; /* a staying member has all of this device's bundles */
	bool has_laggard; /* a connected member lacks some */
	bool has_busy_admin; /* a connected admin has answered that it does not stay */
	bool subject_has_answered;
	bool subject_has_unpublished; /* or it has bundles that are not here yet */
	/* Private: */
	uint32_t position; /* in the roster */
	bool had_all_bundles; /* when the member at that position was asked */
	struct receipts_batch *ping;
};

/* Ask the next member.  Call it in a step, and start again if the roster changes.  Returns ERR_OK
 * at the end, ERR_AGAIN while it waits for an answer, or ERR_NOMEM. */
enum err roll_call_step(struct roll_call *r, struct node *n) MUST_USE;
void roll_call_fini(struct roll_call *r);

#endif
