/* SPDX-License-Identifier: MIT */
/* ignored_paths.h - list the topmost ignored entries of a folder, with or without a mount */
#ifndef IGNORED_PATHS_H
#define IGNORED_PATHS_H

#include "daemon/rpc/method.h"

/* Answer the method "ignored_paths".  It takes the daemon's mutex. */
enum exits ignored_paths_list(struct asked *a);

#endif
