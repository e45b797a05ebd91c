/* SPDX-License-Identifier: MIT */
/*
 * first_nodes.h - the process that resolves the names of the DHT's first nodes
 *
 * The C library needs the system's files for that, and blocks.  So a child of the worker does it,
 * which has no secret, and resolves only the list that it was started with.
 */
#ifndef FIRST_NODES_H
#define FIRST_NODES_H

#include "dht/dht.h"

/* Start the process for a list of HOST:PORT, separated by commas.  An empty list stands for the
 * public nodes.  Returns a socket to the process, or -1.  The process ends when that is closed. */
int first_nodes_start(const char *list);

/* Make the process resolve its list.  Its socket becomes readable when it has finished. */
void first_nodes_ask(int fd);

/* Read the answer.  Returns the number of nodes, or -1 if the process has ended. */
int first_nodes_read(int fd, struct endpoint ret[DHT_FIRST_NODES_MAX]);

#endif
