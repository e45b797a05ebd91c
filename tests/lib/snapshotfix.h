/* SPDX-License-Identifier: MIT */
/*
 * snapshotfix.h - run the loops of tree/snapshot.h and tree/history_pages.h to their end
 *
 * A list of pages is one buffer, in which each page follows its length as a u32.
 */
#ifndef SNAPSHOTFIX_H
#define SNAPSHOTFIX_H

#include "replica/tree/pages/history_pages.h"

static inline struct bytes pages_next(struct rd *pages)
{
	const uint32_t len = rd_u32(pages);

	return rd_bytes(pages, len);
}

static inline enum err pages_export(struct view *v, size_t bytes, struct wr *pages)
{
	struct snapshot_cursor at = {0};
	enum err e = ERR_AGAIN;

	while (e == ERR_AGAIN) {
		const size_t start = pages->len;

		wr_u32(pages, 0);
		e = snapshot_export(v, &at, bytes, pages);
		if (!pages->bad)
			wr_patch_u32(pages, start, (uint32_t)(pages->len - start - 4));
	}
	return e;
}

static inline enum err pages_hash(struct bytes pages, struct hash *ret)
{
	enum err e = ERR_OK;

	*ret = (struct hash){0};
	for (struct rd r = rd_of(pages); !e && rd_left(&r) && !r.bad;)
		e = snapshot_hash(pages_next(&r), ret);
	return e;
}

static inline enum err pages_repeat(struct view *v, struct snapshot_cursor at,
				    enum err (*step)(struct view *v, struct snapshot_cursor *at))
{
	enum err e = ERR_AGAIN;

	while (e == ERR_AGAIN)
		e = step(v, &at);
	return e;
}

static inline enum err pages_import(struct view *v, struct bytes pages)
{
	struct snapshot_cursor at = {0};
	enum err e = ERR_OK;

	for (struct rd r = rd_of(pages); !e && rd_left(&r) && !r.bad;)
		e = snapshot_import(v, &at, pages_next(&r));
	return e ? e : pages_repeat(v, at, snapshot_import_end);
}

static inline enum err pages_mark(struct view *v)
{
	return pages_repeat(v, (struct snapshot_cursor){0}, snapshot_mark);
}

static inline enum err pages_prune(struct view *v)
{
	return pages_repeat(v, (struct snapshot_cursor){0}, snapshot_prune);
}

/* Export a view and hash the pages. */
static inline enum err pages_digest(struct view *v, size_t bytes, struct hash *ret)
{
	struct wr pages = {0};
	enum err e = pages_export(v, bytes, &pages);

	if (!e)
		e = pages_hash(wr_view(&pages), ret);
	wr_fini(&pages);
	return e;
}

static inline enum err pages_copy_history(struct view *from, const struct history_filter *filter,
					  size_t bytes, struct view *to)
{
	struct snapshot_cursor at = {0};
	struct wr page = {0};
	enum err e = ERR_AGAIN, imported = ERR_OK;

	while (e == ERR_AGAIN && !imported) {
		wr_reset(&page);
		e = history_pages_export(from, &at, filter, bytes, &page);
		imported = history_pages_import(to, wr_view(&page));
	}
	wr_fini(&page);
	return imported ? imported : e;
}

#endif
