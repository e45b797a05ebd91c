// SPDX-License-Identifier: MIT
/* memory.c - see memory.h */
#include "os/memory.h"
#include "base/bytes.h"
#include <assert.h>
#include <malloc.h>
#include <pthread.h>
#include <string.h>
#include <sys/mman.h>

constexpr int HEAP_BLOCK_MAX = 32 << 20; /* the largest threshold that glibc accepts */
constexpr int TABLE_MIN = 512 << 10; /* LMDB's two lists of pages have 1 and 2 MiB */
constexpr int FREE_BYTES_KEPT = 256 << 20;
constexpr size_t PAGE_MIN = 4096;

static bool keeps_freed;
static thread_local bool is_foreground;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static unsigned table_makers; /* threads after memory_begin_tables(); under the lock */

void memory_keep_freed(void)
{
	(void)mallopt(M_MMAP_THRESHOLD, HEAP_BLOCK_MAX);
	(void)mallopt(M_TRIM_THRESHOLD, FREE_BYTES_KEPT);
	(void)mallopt(M_ARENA_MAX, 1); /* malloc_trim(3) shortens only the first arena */
	keeps_freed = true;
}

void *memory_map_table(size_t len)
{
	void *table =
		mmap(nullptr, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (table == MAP_FAILED)
		return nullptr;
	/* The kernel joins adjacent mappings, and one write could then allocate a huge page. */
	(void)madvise(table, len, MADV_NOHUGEPAGE);
	return table;
}

void memory_unmap_table(void *table, size_t len)
{
	if (table)
		(void)munmap(table, len);
}

void memory_fill_table(void *table, const void *from, size_t len)
{
	for (size_t done = 0; done < len; done += PAGE_MIN) {
		const size_t part = MIN(len - done, PAGE_MIN);
		const uint8_t *source = (const uint8_t *)from + done;
		uint8_t *page = (uint8_t *)table + done;

		if (memcmp(page, source, part) != 0)
			memcpy(page, source, part);
	}
}

void memory_begin_tables(void)
{
	(void)pthread_mutex_lock(&lock);
	if (table_makers++ == 0 && keeps_freed) {
		/* Free blocks are still used first, and would bring their resident pages along. */
		(void)malloc_trim(0);
		(void)mallopt(M_MMAP_THRESHOLD, TABLE_MIN);
	}
	(void)pthread_mutex_unlock(&lock);
}

void memory_end_tables(void)
{
	(void)pthread_mutex_lock(&lock);
	assert(table_makers > 0);
	if (--table_makers == 0 && keeps_freed)
		(void)mallopt(M_MMAP_THRESHOLD, HEAP_BLOCK_MAX);
	(void)pthread_mutex_unlock(&lock);
}

void memory_mark_foreground(void)
{
	is_foreground = true;
}

bool memory_is_foreground(void)
{
	return is_foreground;
}
