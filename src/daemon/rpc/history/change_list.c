// SPDX-License-Identifier: MIT
/* change_list.c - the newest changes of a walk, as a user thinks of them: see change_list.h */
#include "daemon/rpc/history/change_list.h"
#include "base/room.h"
#include "replica/tree/query/saves.h"
#include <stdio.h>
#include <stdlib.h>

#define EVENTS_KEPT (2 * CHANGE_LIST_MAX) /* a rename has two */

static int newest_first(const void *a, const void *b)
{
	const struct change_item *x = a, *y = b;

	if (x->event.time_ms != y->event.time_ms)
		return x->event.time_ms > y->event.time_ms ? -1 : 1;
	const int order = u64_compare(y->event.stamp.t, x->event.stamp.t);

	return order ? order : strcmp(x->path, y->path);
}

/* Sort the changes of each inode, oldest first.  The halves of a rename become neighbours. */
static int by_inode(const void *a, const void *b)
{
	const struct change_item *x = a, *y = b;
	int order = u64_compare(x->event.inode.inc, y->event.inode.inc);

	if (!order)
		order = u64_compare(x->event.inode.op, y->event.inode.op);
	if (!order)
		order = u64_compare(x->event.stamp.t, y->event.stamp.t);
	if (!order)
		order = (int)y->event.kind - (int)x->event.kind;
	return order ? order : strcmp(x->path, y->path);
}

static void sort(struct change_list *l, int (*compare)(const void *, const void *))
{
	if (l->count)
		qsort(l->items, l->count, sizeof(*l->items), compare);
}

static void drop_last(struct change_list *l)
{
	l->count--;
	free(l->items[l->count].path);
	free(l->items[l->count].to);
	free(l->items[l->count].now);
}

static void keep_newest(struct change_list *l, uint32_t count)
{
	sort(l, newest_first);
	l->is_truncated |= l->count > count;
	while (l->count > count)
		drop_last(l);
}

void change_list_add(struct change_list *l, const struct change_item *item, const char *path)
{
	if (l->count == 2 * EVENTS_KEPT)
		keep_newest(l, EVENTS_KEPT);
	struct change_item *items = room_for_one(l->items, l->count, &l->capacity, sizeof(*items));
	char *copy = items ? strdup(path) : NULL;

	if (items)
		l->items = items;
	if (!copy) {
		l->lacks_memory = true;
		return;
	}
	assert(!item->path && !item->to && !item->now);
	items[l->count] = *item;
	items[l->count++].path = copy;
}

void change_list_note_move(struct change_list *l, struct change_item *removal, char *destination)
{
	const size_t len = strlen(destination);

	assert(removal->event.kind == CHANGES_REMOVED && !removal->to);
	removal->event.kind = CHANGES_MOVED;
	removal->to = destination;
	for (struct change_item *item = l->items; item < l->items + l->count; item++) {
		if (item->event.kind != CHANGES_CREATED ||
		    item->event.time_ms > removal->event.time_ms)
			continue;
		if (!device_equal(&item->author, &removal->author))
			continue;
		if (strncmp(item->path, destination, len) == 0 &&
		    (!item->path[len] || item->path[len] == '/'))
			item->is_outside = true;
	}
}

/* Return true if two changes are the halves of a rename. */
static bool is_rename(const struct change_item *from, const struct change_item *to)
{
	return (from->event.kind == CHANGES_MOVED || from->event.kind == CHANGES_REMOVED) &&
	       (to->event.kind == CHANGES_CREATED || to->event.kind == CHANGES_ADDED) &&
	       !from->to && inode_equal(from->event.inode, to->event.inode) &&
	       saves_is_same_instant(from->event.stamp.t, to->event.stamp.t);
}

/* Append an item to the results so far, or merge it into the last one.  This takes its path. */
static void append(struct change_list *l, struct change_item item)
{
	struct change_item *last = l->count ? &l->items[l->count - 1] : NULL;
	const bool is_same_record = last && inode_equal(last->event.inode, item.event.inode) &&
				    last->event.stamp.t == item.event.stamp.t;

	if (last && is_rename(last, &item) && last->event.is_temporary) {
		item.event.stamp.inc = last->event.stamp.inc;
		item.author = last->author;
		memcpy(item.device, last->device, sizeof(item.device));
		memcpy(item.person, last->person, sizeof(item.person));
	} else if (last && is_rename(last, &item)) {
		last->event.kind = CHANGES_MOVED;
		last->is_outside &= item.is_outside;
		last->to = item.path;
		last->event.replaces = item.event.replaces;
		last->event.is_auxiliary &= item.event.is_auxiliary;
		return;
	}
	if (item.event.replaces)
		item.event.kind = CHANGES_MODIFIED;
	/* A directory that was removed twice is walked twice. */
	if (is_same_record && last->event.kind == item.event.kind &&
	    strcmp(last->path, item.path) == 0)
		free(item.path);
	else
		l->items[l->count++] = item;
}

void change_list_finish(struct change_list *l)
{
	const uint32_t count = l->count;

	sort(l, by_inode);
	l->count = 0;
	for (uint32_t i = 0; i < count; i++)
		append(l, l->items[i]);
	for (uint32_t i = l->count; i-- > 0;) {
		const struct change_item item = l->items[i];

		if (!item.is_outside && !item.event.is_temporary)
			continue;
		l->items[i] = l->items[l->count - 1];
		l->items[l->count - 1] = item;
		drop_last(l);
	}
	keep_newest(l, CHANGE_LIST_MAX);
}

void change_list_free(struct change_list *l)
{
	while (l->count)
		drop_last(l);
	free(l->items);
	*l = (struct change_list){0};
}
