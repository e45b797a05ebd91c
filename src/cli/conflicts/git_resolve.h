/* SPDX-License-Identifier: MIT */
/* git_resolve.h - the parts of "peerfs resolve" that run git */
#ifndef GIT_RESOLVE_H
#define GIT_RESOLVE_H

#include "cli/client/client.h"

/*
 * Finish the git repositories in the daemon's answer to "resolve", and update the answer.  Copy the
 * tips of reftables that have lost, and count a repository that git cannot read as not resolved.
 * Print an error if nothing at all was resolved.
 */
enum exits git_resolve_finish(json_t *answer, const char *keep);

#endif
