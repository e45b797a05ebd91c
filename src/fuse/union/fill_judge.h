/* SPDX-License-Identifier: MIT */
/*
 * fill_judge.h - move the ignored entries of a copy that has brought its own rule file
 *
 * The replica withholds the copy's files, and asks once they are complete
 * (replica/content/first_versions.h).  A thread then moves those that the rules ignore by now, as
 * "peerfs ignore apply" does.  An entry that cannot be moved stays shared, and the status names it.
 */
#ifndef PEERFS_FILL_JUDGE_H
#define PEERFS_FILL_JUDGE_H

#include "fuse/union/unionfs_impl.h"

enum err fill_judge_init(struct unionfs *u) MUST_USE;
/* Free the state, if there is any.  If it was ever asked, fill_judge_stop() must have returned. */
void fill_judge_fini(struct unionfs *u);

/* Judge the fill in the background, and answer with EV_IGNORING.  The caller has no lock. */
void fill_judge_ask(struct unionfs *u, uint64_t question);

/* Judge the current fill now, let no other begin, and end the thread. */
void fill_judge_stop(struct unionfs *u);

#endif
