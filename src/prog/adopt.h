/* SPDX-License-Identifier: MIT */
/*
 * adopt.h - "peerfs join --adopt": the files of a directory become part of a folder mounted on it
 *
 * The directory is moved aside, and nothing in it is ever changed or removed.
 */
#ifndef ADOPT_H
#define ADOPT_H

#include "prog/exits.h"
#include "sys/paths.h"

struct adopt {
	char dir[PATHS_MAX], aside[PATHS_MAX + 32]; /* aside "": there is nothing to adopt */
};
/* Whether there is a directory at arg with something in it, that can be moved and mounted on; it
 * stays where it is.  What goes wrong is said, here and below. */
enum exits adopt_begin(const char *arg, struct adopt *ret);
enum exits adopt_move(const struct adopt *a); /* aside */
void adopt_undo(const struct adopt *a); /* nothing is mounted there: put it back */
/*
 * Copy into the folder that is mounted there by now.  What is in it already with equal contents is
 * left out; what differs gets a name with that of the device in it.  EXIT_PARTLY: some entries
 * could not be copied, and are named.
 */
enum exits adopt_copy(const struct adopt *a, const char *device);

#endif
