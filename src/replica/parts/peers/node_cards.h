/* SPDX-License-Identifier: MIT */
/* node_cards.h - announce this device's addresses, and exchange address cards with the members */
#ifndef PEERFS_NODE_CARDS_H
#define PEERFS_NODE_CARDS_H

#include "replica/parts/core/part.h"
#include "replica/step/event.h"

/* A peer is sent cards this many times at once, and then once per interval. */
#define NODE_CARDS_BURST 8
#define NODE_CARDS_INTERVAL_USEC (UINT64_C(1000) * 1000)

/* Return a number that changes whenever the cards do. */
uint64_t node_cards_serial(const struct node *n);

/* Append all cards, in the form that EV_LOAD_CARDS takes.  They are not in the journal. */
void node_cards_save(const struct node *n, struct wr *w);

/* ---- for the other parts of the node ---- */

enum err node_cards_on_addr(struct node *n, struct event *ev) MUST_USE;
enum err node_cards_on_load(struct node *n, struct event *ev) MUST_USE;
enum err node_cards_on_message(struct node *n, struct event *ev) MUST_USE;

extern const struct part node_cards_part;

#endif
