/* SPDX-License-Identifier: MIT */
/*
 * follow.h - grow a read-only handle when a newer version only extends its own
 *
 * An open file stays on its version.  If nobody can write to it, it may move on to a newer version
 * that begins with the same bytes, because no reader can tell that from an append.
 *
 * The manifests show how far two versions share their chunks.  An append replaces the last chunk,
 * so the bytes from there to the old end must be compared.  The replica cannot read chunks: its
 * caller does that.  The caller repeats EV_FOLLOW for a stale file, and does what follow.next says:
 *
 *	FOLLOW_LOOK	step again
 *	FOLLOW_COMPARE	compare a range of the file and of follow.target, release the target,
 *			and step FOLLOW_SAME or FOLLOW_DIFFERENT
 *	FOLLOW_GROW	the added bytes are here: step FOLLOW_GROW, which moves the file on
 *	FOLLOW_WAIT	stop until the next ACT_NEW_DATA for the file
 *
 * ERR_UNREACHABLE means that a block could not be fetched, and that the caller should try again
 * later.  None of this state is stored: after a restart, the caller starts over.
 */
#ifndef FOLLOW_H
#define FOLLOW_H

#include "replica/content/content.h"

/* Of one version's added bytes, only so many are fetched before the file grows. */
#define FOLLOW_FETCH_MAX (UINT64_C(256) << 20)
/* Versions whose chunks differ before the last so many bytes have different contents. */
#define FOLLOW_COMPARE_MAX (2 * CHUNK_BYTES_MAX)

/* Handle EV_FOLLOW.  ERR_STALE: the file is closed. */
enum err follow_step(struct content *c, struct event *ev) MUST_USE;

/* Return ACT_NEW_DATA for each stale file of inode that the visible version might extend. */
void follow_changed(struct content *c, struct step *s, struct inode_id inode);

/* Report that a block that WAITER_FOLLOW waited for has arrived, or cannot be fetched. */
void follow_settled(struct content *c, struct step *s, uint64_t file, enum err err);
struct follow;
/* Return the manifest of the version that a file is about to grow to. */
struct bytes follow_target(const struct follow *state);

#endif
