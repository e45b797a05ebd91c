/* SPDX-License-Identifier: MIT */
/* simio.h - the struct node_io of a simulated device */
#ifndef SIMIO_H
#define SIMIO_H

#include "world.h"

/* A device of the first release, or in a world without checkpoints, gets only open_node(). */
struct node_io simio_of(struct simnode *n);
/* Open a bundle of the journal.  Returns ERR_DAMAGED. */
enum err simio_open_bundle(void *simnode, struct bytes raw, struct bundle **ret);

#endif
