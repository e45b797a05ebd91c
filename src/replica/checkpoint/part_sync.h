/* SPDX-License-Identifier: MIT */
/*
 * part_sync.h - fetch a checkpoint from one peer at a time, and serve the stored ones
 *
 * Parts are requested in order, a few at a time, from a peer whose report names the checkpoint.
 * Another peer continues where that one fails, so no part is fetched twice.
 */
#ifndef PART_SYNC_H
#define PART_SYNC_H

#include "replica/checkpoint/checkpoints.h"
#include "replica/checkpoint/reports.h"

struct part_sync { /* set the first five members, which are borrowed, and zero the others */
	struct checkpoints *checkpoints;
	struct reports *reports;
	struct roster *roster;
	struct spread *spread;
	const struct folder_id *folder;
	struct checkpoint_id wanted;
	uint64_t session; /* that is being asked; 0: none */
	uint64_t failed; /* the last session that did not deliver */
	uint32_t asked; /* parts */
	uint32_t failures; /* since the last progress */
	uint64_t due_usec; /* of the answer, or of the next attempt */
	struct checkpoint_id denied; /* the base in this device's report, at the last denial */
	struct wr deniers; /* the ids of the devices that have answered that they lack it */
	struct wr reporters; /* the ids of the peers that have sent reports since the start */
};
void part_sync_fini(struct part_sync *p);

/* Return true if the checkpoint is complete here, or a connected member says that it has it. */
bool part_sync_is_available(const struct part_sync *p, const struct checkpoint_id *id);
/* Note that a peer has sent its reports, which include its own newest one. */
void part_sync_note_reporter(struct part_sync *p, const struct device_id *device);
/* Return true if no member has the base that this device's report names.  Each has then been
 * connected since the start, and has denied having it or reported only older ones. */
bool part_sync_is_base_lost(const struct part_sync *p);
/*
 * Fetch a checkpoint.  Returns ERR_OK with *ret once it is complete, and ERR_AGAIN until then: call
 * again after each message and at p->due_usec.  Returns ERR_UNREACHABLE if all peers have failed.
 */
enum err part_sync_fetch(struct part_sync *p, struct step *s, const struct checkpoint_id *id,
			 struct checkpoint **ret) MUST_USE;
void part_sync_stop(struct part_sync *p);
/* Store a head, or the next part of checkpoint *id, from a bucket.  A head sets *id.  Whatever is
 * invalid or out of order is ignored.  CHECKPOINT_LACK says that the bucket has no more parts, and
 * clears *id if the checkpoint is incomplete. */
enum err part_sync_import(struct part_sync *p, struct step *s, const struct checkpoint_message *m,
			  struct checkpoint_id *id) MUST_USE;
/* Handle the messages from CHECKPOINT_ASK on.  Returns ERR_MALFORMED if the peer is faulty. */
enum err part_sync_on_message(struct part_sync *p, struct step *s, const struct peer *from,
			      const struct checkpoint_message *m) MUST_USE;

#endif
