/* SPDX-License-Identifier: MIT */
/* file_states.h - check the open files of a node */
#ifndef FILE_STATES_H
#define FILE_STATES_H

#include "replica/content/content_states.h"
#include "replica/node_impl.h"

/* Return a rule of content_states.c that the node breaks, or NULL. */
static inline const char *file_states_check(const struct node *n)
{
	const bool is_starting = !write_state_is_started(&n->write) || n->write.cuts_due;

	return content_states_check(n->content, is_starting);
}

#endif
