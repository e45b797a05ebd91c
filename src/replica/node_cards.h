/* SPDX-License-Identifier: MIT */
/* node_cards.h - announce this device's addresses, and exchange address cards with the members */
#ifndef PEERFS_NODE_CARDS_H
#define PEERFS_NODE_CARDS_H

#include "replica/step/event.h"

struct node;

/* A peer is sent cards this many times at once, and then once per interval. */
#define NODE_CARDS_BURST 8
#define NODE_CARDS_INTERVAL_USEC (UINT64_C(1000) * 1000)

/* Return a number that changes whenever the cards do. */
uint64_t node_cards_serial(const struct node *n);

/* Append all cards, in the form that EV_LOAD_CARDS takes.  They are not in the journal. */
void node_cards_save(const struct node *n, struct wr *w);

/* ---- for the other parts of the node ---- */

struct node_cards {
	uint32_t reissues; /* since the start */
	uint32_t records; /* the roster's size when record_usec was computed */
	uint64_t serial; /* likewise of the cards */
	uint64_t record_usec; /* when an address record is due; 0: none is */
};

enum err node_cards_on_addr(struct node *n, struct event *ev) MUST_USE;
enum err node_cards_on_load(struct node *n, struct event *ev) MUST_USE;
enum err node_cards_on_message(struct node *n, struct event *ev) MUST_USE;
enum err node_cards_tick(struct node *n) MUST_USE;
enum err node_cards_end_step(struct node *n) MUST_USE;
uint64_t node_cards_deadline(const struct node *n);

#endif
