/* SPDX-License-Identifier: MIT */
/* fetch_progress.h - tell fetch.c about a peer whose blocks take long to arrive */
#ifndef FETCH_PROGRESS_H
#define FETCH_PROGRESS_H

#include <stdint.h>

struct fetch;

/*
 * Note that a part of a message has arrived from a connected peer.  The peer is therefore not
 * silent, and no request to it is repeated or given up.  Call on_read() with the tag of each read
 * that waits for the peer, once for each of its blocks.  on_read() must not call this module.
 */
void fetch_note_progress(struct fetch *f, uint64_t peer, uint64_t now,
			 void (*on_read)(void *arg, uint64_t tag), void *arg);

#endif
