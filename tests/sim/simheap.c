// SPDX-License-Identifier: MIT
/*
 * simheap.c - malloc() and its kin, for the simulator alone
 *
 * A world takes hundreds of thousands of blocks, most of them small and soon given back, and at its
 * end gives back all.  So a block has one of few sizes, and what was given back last is given out
 * first, while it is still in the processor's cache; nothing is searched, split or merged, and the
 * next world lives where the last one did.  There is one thread.
 *
 * With a sanitizer the true ones stay, which find what is used wrongly.
 */
#include "base/bytes.h"
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(memory_sanitizer) ||                         \
	__has_feature(thread_sanitizer)
#define TRUE_HEAP
#endif
#endif
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define TRUE_HEAP
#endif

#ifndef TRUE_HEAP

#define ALIGN 16
#define SMALL_MAX                                                                                  \
	1024 /* up to here sizes are multiples of ALIGN; then four for each power of two */
#define SMALL_BITS 10
#define CLASSES (SMALL_MAX / ALIGN + 4 * (48 - SMALL_BITS) + 1)
#define REGION (32u << 20)
#define HUGE (2u << 20)

union head { /* before each block */
	size_t class;
	_Alignas(ALIGN) union head *next; /* once it is given back */
};
static struct {
	union head *spare[CLASSES];
	uint8_t *at; /* what no block had yet */
	size_t left;
} heap;

/* The class of a size, and the size of blocks of that class. */
static size_t class_of(size_t size, size_t *ret)
{
	if (size <= SMALL_MAX) {
		const size_t class = MAX((size + ALIGN - 1) / ALIGN, (size_t)1);
		*ret = class * ALIGN;
		return class;
	}
	const unsigned bits = 63u - (unsigned)__builtin_clzll(size - 1);
	const size_t step = (size_t)1 << (bits - 2);
	const size_t k = (size - 1 - ((size_t)1 << bits)) / step;
	*ret = ((size_t)1 << bits) + (k + 1) * step;
	return SMALL_MAX / ALIGN + 4 * (bits - SMALL_BITS) + k + 1;
}

static size_t size_of(size_t class)
{
	if (class <= SMALL_MAX / ALIGN)
		return class * ALIGN;
	const size_t k = class - SMALL_MAX / ALIGN - 1;
	return ((size_t)4 + k % 4 + 1) << (SMALL_BITS + k / 4 - 2);
}

static union head *fresh(size_t size)
{
	if (heap.left < size) {
		const size_t region = MAX(size, (size_t)REGION) + HUGE;
		void *p = mmap(NULL, region, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS,
			       -1, 0);
		if (p == MAP_FAILED)
			return NULL;
		const size_t off = (HUGE - (uintptr_t)p % HUGE) % HUGE;
		heap.at = (uint8_t *)p + off;
		heap.left = region - off;
		(void)madvise(heap.at, heap.left, MADV_HUGEPAGE);
	}
	union head *h = (void *)heap.at;
	heap.at += size;
	heap.left -= size;
	return h;
}

static void *take(size_t want)
{
	size_t size;

	if (want >> 47) {
		errno = ENOMEM;
		return NULL;
	}
	const size_t class = class_of(want, &size);
	union head *h = heap.spare[class];
	if (h)
		heap.spare[class] = h->next;
	else
		h = fresh(sizeof(*h) + size);
	if (!h)
		return NULL;
	h->class = class;
	return h + 1;
}

static void give(void *p)
{
	union head *h = (union head *)p - 1;
	const size_t class = h->class;

	h->next = heap.spare[class];
	heap.spare[class] = h;
}

void *malloc(size_t size)
{
	return take(size);
}

void free(void *p)
{
	if (p)
		give(p);
}

void *calloc(size_t count, size_t size)
{
	size_t all;

	if (__builtin_mul_overflow(count, size, &all)) {
		errno = ENOMEM;
		return NULL;
	}
	void *p = take(all);
	if (p)
		memset(p, 0, all);
	return p;
}

void *realloc(void *p, size_t size)
{
	const size_t had = p ? size_of(((union head *)p - 1)->class) : 0;

	if (p && size <= had)
		return p;
	void *new = take(size);
	if (new && p) {
		memcpy(new, p, had);
		give(p);
	}
	return new;
}

#endif
