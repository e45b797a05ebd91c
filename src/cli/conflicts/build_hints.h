/* SPDX-License-Identifier: MIT */
/*
 * build_hints.h - advise an ignore line for a shared build directory that has conflicts
 *
 * A directory such as CMake's "build" is shared, because people also save results there.  Only its
 * user knows whether it can be made again, so this is advice and no rule.
 */
#ifndef PEERFS_BUILD_HINTS_H
#define PEERFS_BUILD_HINTS_H

#include <jansson.h>

/* Print the advice once for each such directory in the answer of "conflicts". */
void build_hints_print(const json_t *answer);

#endif
