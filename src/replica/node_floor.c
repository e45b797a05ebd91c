// SPDX-License-Identifier: MIT
/* node_floor.c - see node_floor.h */
#include "replica/node_floor.h"
#include "replica/node_impl.h"

struct node_floor {
	bool unused;
};

struct node_floor *node_floor_new(void)
{
	return calloc(1, sizeof(struct node_floor));
}

void node_floor_free(struct node_floor *state)
{
	free(state);
}

enum err node_floor_load(struct node *n)
{
	(void)n;
	return ERR_OK;
}

enum err node_floor_replay(struct node *n, const struct compact_entry *entry)
{
	(void)n;
	(void)entry;
	return ERR_OK;
}

bool node_floor_needs(struct node *n, const struct compact_entry *entry)
{
	(void)n;
	(void)entry;
	return true;
}

enum err node_floor_tick(struct node *n)
{
	(void)n;
	return ERR_OK;
}

size_t node_floor_room(const struct node *n)
{
	(void)n;
	return 0;
}

enum err node_floor_end_step(struct node *n, const struct event *ev)
{
	(void)n;
	(void)ev;
	return ERR_OK;
}

uint64_t node_floor_deadline(const struct node *n)
{
	(void)n;
	return UINT64_MAX;
}

uint64_t node_floor_number(const struct node *n)
{
	(void)n;
	return 0;
}

enum err node_floor_rebuilt(struct node *n)
{
	(void)n;
	return ERR_OK;
}

enum err node_floor_on_event(struct node *n, struct event *ev)
{
	(void)n;
	(void)ev;
	return ERR_OK;
}

bool node_floor_is_busy(const struct node *n)
{
	(void)n;
	return false;
}

enum err node_floor_add_history(struct node *n, struct bytes page)
{
	(void)n;
	(void)page;
	return fail(ERR_NOTSUP);
}

enum floor_history node_floor_history(const struct node *n)
{
	(void)n;
	return FLOOR_HISTORY_IN_BASE;
}
