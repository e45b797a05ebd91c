/* SPDX-License-Identifier: MIT */
/* timing.h - checks that wrong clocks harm nothing */
#ifndef TIMING_H
#define TIMING_H

#include "world.h"

#define TIMING_KEEP_MS (INT64_C(30) * 86400000) /* the default and longest retention time */

/* Run node_step(), and check that the node adopts no jump that all its peers contradict. */
enum err timing_step(struct simnode *n, struct event *ev);
/* Set all clocks right.  Return true if one was wrong or drifted. */
bool timing_set_right(struct world *w);
/* In a world that has converged, set the clocks right and wrong again, and check what the nodes
 * report and how they date changes.  settle() lets time pass until all messages have arrived. */
void timing_finale(struct world *w, void (*settle)(struct world *w));

#endif
