/* SPDX-License-Identifier: MIT */
/* mine_answers.h - record the user's answers, and tell them to other computers */
#ifndef PEERFS_MINE_ANSWERS_H
#define PEERFS_MINE_ANSWERS_H

#include "person/mine.h"

/* Make the answer that the user gives now.  It overrules the objections that are known (R1). */
struct mine_answer mine_make_answer(const struct mine *m, const struct device_id *device,
				    enum role role, enum mine_origin origin, uint64_t now_ms);

/* Append the hashes of the revocations that a new answer overrules.  The caller dismisses them. */
void mine_list_overruled(const struct mine *m, const struct mine_answer *answer,
			 struct wr *records);

/* Get the next answer that another device is told.  *cursor starts at 0. */
const struct mine_answer *mine_next_told(const struct mine *m, const struct device_id *to,
					 size_t *cursor);

#endif
