/* SPDX-License-Identifier: MIT */
/*
 * paper_state.h - the public key of the user's paper, in the file paper.json
 *
 * Any thread may call these functions.  The file is read at the first call.
 */
#ifndef PEERFS_PAPER_STATE_H
#define PEERFS_PAPER_STATE_H

#include "os/paths.h"
#include "person/paper.h"

struct paper paper_state_get(const struct paths *paths);

/* These apply paper_choose() and paper_hear().  A change takes effect only if it could be saved. */
enum err paper_state_choose(const struct paths *paths, const struct device_id *key) MUST_USE;
enum err paper_state_hear(const struct paths *paths, const struct paper_report *report) MUST_USE;

/* Remember that this computer has left a folder of the paper.  A failure is logged. */
void paper_state_note_leaving(const struct paths *paths);

/* Forget the paper, because the computer's next user may be somebody else.  A failure is logged. */
void paper_state_forget(const struct paths *paths);

#endif
