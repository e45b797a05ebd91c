/* SPDX-License-Identifier: MIT */
/* merge_conflicts.h - "peerfs resolve --merge" */
#ifndef MERGE_CONFLICTS_H
#define MERGE_CONFLICTS_H

#include "cli/client/command.h"
#include <jansson.h>

enum exits merge_conflicts_run(const struct call *call);

/* Mark the entries of an answer to "conflicts" that can be merged.  This downloads nothing. */
void merge_conflicts_annotate(json_t *answer);

#endif
