// SPDX-License-Identifier: MIT
/* node_checkpoint.c - see node_checkpoint.h */
#include "replica/node_checkpoint.h"
#include "replica/node_impl.h"

struct node_checkpoint {
	bool unused;
};

struct node_checkpoint *node_checkpoint_new(struct node *n)
{
	(void)n;
	return calloc(1, sizeof(struct node_checkpoint));
}

void node_checkpoint_free(struct node_checkpoint *state)
{
	free(state);
}

enum err node_checkpoint_load(struct node *n)
{
	(void)n;
	return ERR_OK;
}

enum err node_checkpoint_replay(struct node *n, const struct compact_entry *entry)
{
	(void)n;
	(void)entry;
	return ERR_OK;
}

bool node_checkpoint_needs(struct node *n, const struct compact_entry *entry)
{
	(void)n;
	(void)entry;
	return true;
}

enum err node_checkpoint_tick(struct node *n)
{
	(void)n;
	return ERR_OK;
}

size_t node_checkpoint_room(const struct node *n)
{
	(void)n;
	return 0;
}

enum err node_checkpoint_end_step(struct node *n, const struct event *ev)
{
	(void)n;
	(void)ev;
	return ERR_OK;
}

uint64_t node_checkpoint_deadline(const struct node *n)
{
	(void)n;
	return UINT64_MAX;
}

enum err node_checkpoint_on_message(struct node *n, struct event *ev)
{
	(void)n;
	(void)ev;
	return ERR_OK;
}
