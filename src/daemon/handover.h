/* SPDX-License-Identifier: MIT */
/*
 * handover.h - what a daemon leaves to the one that takes its place in the same process
 *
 * It stands in a file in memory, whose descriptor goes along like those of the mounts and of the
 * lock: so there is no moment without a daemon that holds them.
 */
#ifndef HANDOVER_H
#define HANDOVER_H

#include "base/bytes.h"
#include "base/err.h"
#include <stdbool.h>

/* Of all that is in it, down to content/content_hand.c.  A daemon takes what it can read: see
 * handover_takes(). */
#define HANDOVER_FORMAT 7
bool handover_takes(unsigned long format);

struct handover_folder {
	struct bytes name, dir; /* on this device; where it is mounted */
	int fd; /* the mount's connection; -1: not mounted */
	unsigned connection; /* its number */
	struct bytes files, mount; /* host_hand_over(), mount_hand_over() */
};

/* The old one's side.  The result is the descriptor; -1: why not is reported. */
int handover_new(int lock_fd);
enum err handover_put(int fd, const struct handover_folder *f) MUST_USE;

/* The new one's: all descriptors are its own from then on.  ERR_VERSION, ERR_DAMAGED. */
struct handover;
enum err handover_open(int take_fd, struct handover **ret) MUST_USE;
int handover_lock(const struct handover *h);
/* Of that name, with its fd, which the caller has then; false: there is none, or it was taken. */
bool handover_take(struct handover *h, const char *name, struct handover_folder *ret);
void handover_free(struct handover *h); /* and mounts that nobody took; accepts NULL */

#endif
