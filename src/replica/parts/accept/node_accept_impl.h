/* SPDX-License-Identifier: MIT */
/* node_accept_impl.h - the state of node_accept.c, for that file and its tests */
#ifndef NODE_ACCEPT_IMPL_H
#define NODE_ACCEPT_IMPL_H

#include "replica/parts/core/part.h"

struct node_accept {
	bool unsettled; /* what is applied is not what is accepted */
	bool decided; /* a record of the roster came since it was made again */
	uint64_t rebuilt_usec[2]; /* what the rebuilds so far are worth, without and with such */
	bool own_limited; /* nothing more is accepted of the current incarnation */
	bool own_ended; /* it was so, forks aside, since the tree was last made or settled */
	bool apart; /* no record of the roster alone lets it write, all together do */
	uint32_t forks_told; /* of those that the log knows */
	const struct vector *let_go; /* by node_accept_here(); owned */
	uint64_t destroyed,
		destroyed_usec; /* records of others that remove or rewrite, and since */
	bool hurry; /* such a record may belong to a mass change */
};

#endif
