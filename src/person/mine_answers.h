/* SPDX-License-Identifier: MIT */
/* mine_answers.h - record the user's answers, and tell them to other computers */
#ifndef PEERFS_MINE_ANSWERS_H
#define PEERFS_MINE_ANSWERS_H

#include "person/mine.h"

/* Return true if a new yes makes this computer a shared one, unless the user says that it is about
 * the same person's computer (R6).  device is NULL if it is not known yet. */
bool mine_may_be_second_person(const struct mine *m, const struct device_id *device,
			       enum mine_origin origin);

/* Make the answer that the user gives now.  It overrules the objections that are known (R1). */
struct mine_answer mine_make_answer(const struct mine *m, const struct device_id *device,
				    enum role role, enum mine_origin origin, uint64_t now_ms);

/* Append the hashes of the revocations that a new answer overrules.  The caller dismisses them. */
void mine_list_overruled(const struct mine *m, const struct mine_answer *answer,
			 struct wr *records);

/* Get the next answer that another device is told.  *cursor starts at 0. */
bool mine_next_told(const struct mine *m, const struct device_id *to, size_t *cursor,
		    struct mine_report *ret);

#endif
