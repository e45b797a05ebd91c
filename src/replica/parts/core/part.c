// SPDX-License-Identifier: MIT
/* part.c - call one hook of every part: see part.h */
#include "replica/parts/core/part.h"
#include "replica/parts/core/core.h"

static bool is_active(const struct node *n, const struct part *part)
{
	return !part->needs_io || n->config.io.read;
}

static void *state_of(const struct node *n, const struct part *part)
{
	void *state = NULL;

	if (part->size)
		memcpy(&state, (const char *)n + part->slot, sizeof(state));
	return state;
}

bool part_init_all(struct node *n)
{
	for (const struct part *const *p = n->parts; *p; p++) {
		if (!(*p)->size)
			continue;
		void *state = calloc(1, (*p)->size);

		if (!state)
			return false;
		memcpy((char *)n + (*p)->slot, &state, sizeof(state));
	}
	for (const struct part *const *p = n->parts; *p; p++)
		if ((*p)->init && !(*p)->init(n))
			return false;
	return true;
}

void part_fini_all(struct node *n)
{
	size_t count = 0;

	while (n->parts[count])
		count++;
	while (count > 0) {
		const struct part *part = n->parts[--count];
		void *state = state_of(n, part);

		if (part->fini && (state || !part->size))
			part->fini(n);
		free(state);
	}
}

const struct part *part_of_entry(const struct node *n, enum journal_kind kind)
{
	for (const struct part *const *p = n->parts; *p; p++)
		for (size_t k = 0; k < ARRAY_LEN((*p)->entries) && (*p)->entries[k]; k++)
			if ((*p)->entries[k] == kind)
				return *p;
	return NULL;
}

enum err part_load_all(struct node *n)
{
	enum err e = ERR_OK;

	for (const struct part *const *p = n->parts; *p && !e; p++)
		if ((*p)->load)
			e = (*p)->load(n);
	return e;
}

enum err part_start_all(struct node *n)
{
	enum err e = ERR_OK;

	for (const struct part *const *p = n->parts; *p && !e; p++)
		if ((*p)->start)
			e = (*p)->start(n);
	return e;
}

enum err part_rebuilt_all(struct node *n)
{
	enum err e = ERR_OK;

	for (const struct part *const *p = n->parts; *p && !e; p++)
		if ((*p)->rebuilt)
			e = (*p)->rebuilt(n);
	return e;
}

void part_roster_grew_all(struct node *n)
{
	for (const struct part *const *p = n->parts; *p; p++)
		if ((*p)->roster_grew)
			(*p)->roster_grew(n);
}

void part_begin_step_all(struct node *n, const struct event *ev)
{
	for (const struct part *const *p = n->parts; *p; p++)
		if ((*p)->begin_step)
			(*p)->begin_step(n, ev);
}

enum err part_end_step_all(struct node *n, const struct event *ev)
{
	enum err e = ERR_OK;

	for (const struct part *const *p = n->parts; *p; p++) {
		if ((*p)->note_step)
			(*p)->note_step(n, ev);
		if (!e && (*p)->end_step && is_active(n, *p))
			e = (*p)->end_step(n, ev);
	}
	return e;
}

enum err part_tick_all(struct node *n, const struct part *const *order)
{
	enum err e = ERR_OK;

	for (const struct part *const *p = order; *p && !e; p++) {
		enum err (*tick)(struct node *) = n->may_journal ? (*p)->tick : (*p)->full_tick;

		if (tick && is_active(n, *p))
			e = tick(n);
	}
	return e;
}

size_t part_room_all(const struct node *n)
{
	size_t room = 0;

	for (const struct part *const *p = n->parts; *p; p++)
		if ((*p)->room && is_active(n, *p))
			room += (*p)->room(n);
	return room;
}

void part_check_all(struct node *n)
{
	if (!write_state_is_started(&n->write))
		return;
	for (const struct part *const *p = n->parts; *p; p++)
		if ((*p)->check)
			(*p)->check(n);
}

uint64_t node_deadline(const struct node *n)
{
	uint64_t due = UINT64_MAX;

	for (const struct part *const *p = n->parts; *p && due; p++) {
		if (!(*p)->deadline || !is_active(n, *p))
			continue;
		const uint64_t part_due = (*p)->deadline(n);

		due = MIN(due, part_due);
	}
	return due;
}
