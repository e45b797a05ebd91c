// SPDX-License-Identifier: MIT
/* node_purge.c - see node_purge.h */
#include "replica/node_purge.h"
#include "replica/node_impl.h"

struct node_purge {
	bool unused;
};

struct node_purge *node_purge_new(void)
{
	return calloc(1, sizeof(struct node_purge));
}

void node_purge_free(struct node_purge *state)
{
	free(state);
}

enum err node_purge_load(struct node *n)
{
	(void)n;
	return ERR_OK;
}

enum err node_purge_replay(struct node *n, const struct compact_entry *entry)
{
	(void)n;
	(void)entry;
	return ERR_OK;
}

bool node_purge_needs(struct node *n, const struct compact_entry *entry)
{
	(void)n;
	(void)entry;
	return true;
}

enum err node_purge_tick(struct node *n)
{
	(void)n;
	return ERR_OK;
}

size_t node_purge_room(const struct node *n)
{
	(void)n;
	return 0;
}

enum err node_purge_end_step(struct node *n, const struct event *ev)
{
	(void)n;
	(void)ev;
	return ERR_OK;
}

uint64_t node_purge_deadline(const struct node *n)
{
	(void)n;
	return UINT64_MAX;
}

enum err node_purge_on_event(struct node *n, struct event *ev)
{
	(void)n;
	(void)ev;
	return ERR_OK;
}

struct bytes node_purge_pending(struct node *n)
{
	(void)n;
	return (struct bytes){NULL, 0};
}

enum err node_purge_adopted(struct node *n, const struct checkpoint *c)
{
	(void)n;
	(void)c;
	return ERR_OK;
}

uint64_t node_purge_erased(const struct node *n)
{
	(void)n;
	return 0;
}

bool node_purge_is_ready(const struct node *n)
{
	(void)n;
	return true;
}

uint64_t node_purge_floor_wanted(const struct node *n)
{
	(void)n;
	return 0;
}
