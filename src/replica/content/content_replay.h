/* SPDX-License-Identifier: MIT */
/* content_replay.h - drafts in a snapshot of the journal */
#ifndef CONTENT_REPLAY_H
#define CONTENT_REPLAY_H

#include "base/map.h"
#include "replica/content/content.h"

/*
 * Write a J_DRAFT entry for each draft.  Add the ranges of the data log that they use to a map:
 * the address of the last byte (big-endian) -> that of the first.  Returns ERR_TOOBIG as soon as
 * the step has more than max_bytes of entries.
 */
enum err content_replay_snapshot(struct content *c, struct step *s, size_t max_bytes,
				 struct map *ranges) MUST_USE;
/* Replay a J_DRAFT entry.  *base is the draft's base manifest, borrowed until the draft changes. */
enum err content_replay_draft(struct content *c, struct bytes body, struct bytes *base) MUST_USE;

#endif
