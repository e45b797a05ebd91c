// SPDX-License-Identifier: MIT
/* loader.c - see loader.h */
#include "replica/checkpoint/loader.h"
#include "replica/oplog/log_pages.h"

static enum err end_logs(struct loader *l)
{
	if (l->has_logs)
		return ERR_OK;
	l->has_logs = true;
	return log_pages_import_end(l->log);
}

static enum err import(struct loader *l, enum checkpoint_part_kind kind, struct bytes page)
{
	if (kind == PART_LOGS || kind == PART_DOTS)
		return l->has_logs ? fail(ERR_MALFORMED) : log_pages_import(l->log, page);
	const enum err e = end_logs(l);

	l->at.latest = l->from->head.latest;
	return e || kind != PART_TREE ? e : snapshot_import(l->view, &l->at, page);
}

static enum err load_part(struct loader *l)
{
	enum checkpoint_part_kind kind = PART_LOGS;
	struct wr page = {0};
	enum err e = checkpoints_open(l->all, l->from, l->next++, &kind, &page);

	if (l->is_blind && kind != PART_LOGS) {
		l->next = l->from->parts;
		e = ERR_OK;
	} else if (!e) {
		e = import(l, kind, wr_view(&page));
	}
	wr_fini(&page);
	return e;
}

enum err loader_step(struct loader *l)
{
	const struct checkpoint_head *h = &l->from->head;
	enum err e = l->next ? ERR_OK : log_pages_import_begin(l->log, h->number, h->cut, h->seen);

	if (e)
		return e;
	if (l->next < l->from->parts) {
		e = load_part(l);
		return e ? e : ERR_AGAIN;
	}
	e = end_logs(l);
	return e || l->is_blind ? e : snapshot_import_end(l->view, &l->at);
}
