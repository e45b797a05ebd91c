// SPDX-License-Identifier: MIT
/* node_rescue.c - see node_rescue.h */
#include "replica/node_rescue.h"
#include "replica/node_impl.h"

struct node_rescue {
	bool unused;
};

struct node_rescue *node_rescue_new(void)
{
	return calloc(1, sizeof(struct node_rescue));
}

void node_rescue_free(struct node_rescue *state)
{
	free(state);
}

enum err node_rescue_load(struct node *n)
{
	(void)n;
	return ERR_OK;
}

enum err node_rescue_replay(struct node *n, const struct compact_entry *entry)
{
	(void)n;
	(void)entry;
	return ERR_OK;
}

bool node_rescue_needs(struct node *n, const struct compact_entry *entry)
{
	(void)n;
	(void)entry;
	return true;
}

enum err node_rescue_tick(struct node *n)
{
	(void)n;
	return ERR_OK;
}

size_t node_rescue_room(const struct node *n)
{
	(void)n;
	return 0;
}

enum err node_rescue_end_step(struct node *n, const struct event *ev)
{
	(void)n;
	(void)ev;
	return ERR_OK;
}

uint64_t node_rescue_deadline(const struct node *n)
{
	(void)n;
	return UINT64_MAX;
}

bool node_rescue_is_prepared(const struct node *n, const struct checkpoint *c)
{
	(void)n;
	(void)c;
	return true;
}
