// SPDX-License-Identifier: MIT
/* numbers.c - see numbers.h: an array, and those in it that nothing has linked into a list */
#include "fuse/cache/numbers.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define NUMBERS_MAX (UINT64_C(1) << 32)

struct numbers_slot {
	void *what; /* NULL: nothing has it */
	uint64_t unused; /* the next such */
};

void numbers_init(struct numbers *n)
{
	*n = (struct numbers){.at = NULL};
	(void)pthread_mutex_init(&n->lock, NULL);
}

void numbers_fini(struct numbers *n)
{
	free(n->at);
	(void)pthread_mutex_destroy(&n->lock);
}

/* Room for number no. */
static enum err grow(struct numbers *n, uint64_t no)
{
	uint64_t room = n->room ? n->room : 64;

	if (no < n->room)
		return ERR_OK;
	if (no >= NUMBERS_MAX)
		return fail(ERR_NOMEM);
	while (room <= no)
		room *= 2;
	struct numbers_slot *more = realloc(n->at, room * sizeof(*more));
	if (!more)
		return fail(ERR_NOMEM);
	memset(more + n->room, 0, (room - n->room) * sizeof(*more));
	n->at = more;
	n->room = room;
	return ERR_OK;
}

enum err numbers_give(struct numbers *n, void *what, uint64_t *ret)
{
	(void)pthread_mutex_lock(&n->lock);
	uint64_t no = n->unused ? n->unused : n->last + 1;
	enum err e = grow(n, no);
	if (!e) {
		if (no == n->unused)
			n->unused = n->at[no].unused;
		else
			n->last = no;
		n->at[no].what = what;
		*ret = no;
	}
	(void)pthread_mutex_unlock(&n->lock);
	return e;
}

enum err numbers_put(struct numbers *n, uint64_t no, void *what)
{
	(void)pthread_mutex_lock(&n->lock);
	enum err e = grow(n, no);
	if (!e && (no == 0 || n->at[no].what))
		e = fail(ERR_DAMAGED);
	if (!e) {
		/* Those that are passed over are never given out: they are few. */
		n->at[no].what = what;
		n->last = no > n->last ? no : n->last;
	}
	(void)pthread_mutex_unlock(&n->lock);
	return e;
}

void *numbers_get(struct numbers *n, uint64_t no)
{
	(void)pthread_mutex_lock(&n->lock);
	assert(no < n->room && n->at[no].what);
	void *what = n->at[no].what;
	(void)pthread_mutex_unlock(&n->lock);
	return what;
}

bool numbers_has(struct numbers *n, uint64_t no)
{
	(void)pthread_mutex_lock(&n->lock);
	const bool has = no < n->room && n->at[no].what;
	(void)pthread_mutex_unlock(&n->lock);
	return has;
}

void numbers_end(struct numbers *n, uint64_t no)
{
	(void)pthread_mutex_lock(&n->lock);
	assert(no < n->room && n->at[no].what);
	n->at[no] = (struct numbers_slot){.unused = n->unused};
	n->unused = no;
	(void)pthread_mutex_unlock(&n->lock);
}
