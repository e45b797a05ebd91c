// SPDX-License-Identifier: MIT
/*
 * ledger.c - see ledger.h
 *
 * The file has its largest size from the beginning; only pages that were used take memory.  It
 * never leaves the machine, so it holds structs as they are.
 *
 * I1  the daemon may end between any two stores: the kind of an entry is written last, and cleared
 *     first
 */
#include "fuse/cache/ledger.h"
#include "os/fdio.h"
#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>

#define FORMAT UINT64_C(0x0152454744454c) /* "LEDGER", 1 */

struct pages {
	uint64_t format;
	uint32_t used; /* entries, free ones among them */
	bool lacking; /* one found no room */
	struct ledger_head head;
	struct ledger_entry at[LEDGER_ENTRIES_MAX];
};
struct ledger {
	pthread_mutex_t lock;
	int fd;
	struct pages *p;
	uint64_t unused; /* 1 + the index of a free entry, whose number leads on; 0: none */
};

static enum err map(int take_fd, struct ledger **ret)
{
	struct ledger *l = calloc(1, sizeof(*l));
	void *p = l ? mmap(NULL, sizeof(*l->p), PROT_READ | PROT_WRITE, MAP_SHARED, take_fd, 0)
		    : MAP_FAILED;

	if (p == MAP_FAILED) {
		(void)close(take_fd);
		free(l);
		return fail(ERR_NOMEM);
	}
	(void)madvise(p, sizeof(*l->p), MADV_DONTDUMP);
	(void)pthread_mutex_init(&l->lock, NULL);
	l->fd = take_fd;
	l->p = p;
	*ret = l;
	return ERR_OK;
}

enum err ledger_new(struct ledger **ret)
{
	struct rlimit size;

	if (getrlimit(RLIMIT_FSIZE, &size) < 0 || size.rlim_cur < sizeof(struct pages))
		return fail(ERR_NOMEM); /* to try would be answered by a signal */
	const int fd = memfd_create("peerfs-ledger", MFD_CLOEXEC);
	if (fd < 0 || ftruncate(fd, sizeof(struct pages)) < 0) {
		fdio_cleanup(&fd);
		return fail(ERR_NOMEM);
	}
	enum err e = map(fd, ret);
	if (!e)
		(*ret)->p->format = FORMAT;
	return e;
}

static enum err check(const struct pages *p)
{
	if (p->format != FORMAT)
		return fail(ERR_VERSION);
	if (p->lacking || p->used > LEDGER_ENTRIES_MAX || p->head.dir[LEDGER_DIR_MAX - 1] ||
	    !p->head.begin_len || p->head.begin_len > sizeof(p->head.begin))
		return fail(ERR_DAMAGED);
	return ERR_OK;
}

enum err ledger_open(int take_fd, struct ledger **ret)
{
	struct ledger *l = NULL;
	uint64_t size;

	if (fdio_size(take_fd, &size) || size != sizeof(struct pages)) {
		(void)close(take_fd);
		return fail(ERR_VERSION);
	}
	enum err e = map(take_fd, &l);
	if (!e)
		e = check(l->p);
	if (e) {
		ledger_free(l);
		return e;
	}
	for (struct ledger_entry *at = NULL; (at = ledger_next(l, LEDGER_FREE, at));)
		ledger_strike(l, at);
	*ret = l;
	return ERR_OK;
}

void ledger_free(struct ledger *l)
{
	if (!l)
		return;
	(void)munmap(l->p, sizeof(*l->p));
	(void)close(l->fd);
	(void)pthread_mutex_destroy(&l->lock);
	free(l);
}

int ledger_fd(const struct ledger *l)
{
	return l->fd;
}

struct ledger_head *ledger_head(struct ledger *l)
{
	return l ? &l->p->head : NULL;
}

static struct ledger_entry *take_free(struct ledger *l)
{
	if (l->unused) {
		struct ledger_entry *e = &l->p->at[l->unused - 1];
		l->unused = e->number;
		return e;
	}
	if (l->p->used < LEDGER_ENTRIES_MAX)
		return &l->p->at[l->p->used++];
	l->p->lacking = true;
	return NULL;
}

struct ledger_entry *ledger_add(struct ledger *l, const struct ledger_entry *e)
{
	struct ledger_entry rest = *e;

	if (!l)
		return NULL;
	rest.kind = LEDGER_FREE;
	(void)pthread_mutex_lock(&l->lock);
	if (e->kind == LEDGER_FILE || e->kind == LEDGER_DIR)
		l->p->head.last_number = MAX(l->p->head.last_number, e->number);
	struct ledger_entry *to = take_free(l);
	if (to) {
		*to = rest;
		atomic_signal_fence(memory_order_seq_cst); /* I1 */
		to->kind = e->kind;
	}
	(void)pthread_mutex_unlock(&l->lock);
	return to;
}

void ledger_strike(struct ledger *l, struct ledger_entry *e)
{
	if (!e)
		return;
	(void)pthread_mutex_lock(&l->lock);
	e->kind = LEDGER_FREE;
	atomic_signal_fence(memory_order_seq_cst); /* I1 */
	e->number = l->unused;
	l->unused = (uint64_t)(e - l->p->at) + 1;
	(void)pthread_mutex_unlock(&l->lock);
}

struct ledger_entry *ledger_next(struct ledger *l, enum ledger_kind kind, struct ledger_entry *e)
{
	if (!l)
		return NULL;
	for (e = e ? e + 1 : l->p->at; e < l->p->at + l->p->used; e++)
		if (e->kind == kind)
			return e;
	return NULL;
}

struct ledger_entry *ledger_find(struct ledger *l, enum ledger_kind kind, uint64_t request)
{
	struct ledger_entry *e = NULL;

	if (!l)
		return NULL;
	(void)pthread_mutex_lock(&l->lock);
	do
		e = ledger_next(l, kind, e);
	while (e && e->request != request);
	(void)pthread_mutex_unlock(&l->lock);
	return e;
}
