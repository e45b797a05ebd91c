// SPDX-License-Identifier: MIT
/* covered.c - see covered.h */
#include "replica/checkpoint/covered.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_pages.h"

struct covered {
	struct kv *kv;
	struct view *view; /* it stays empty */
	struct log *log;
};

void covered_free(struct covered *c)
{
	if (!c)
		return;
	log_free(c->log);
	view_free(c->view);
	if (c->kv)
		kv_free_map(c->kv);
	free(c);
}

static enum err read_logs(struct log *log, struct checkpoints *all, const struct checkpoint *c)
{
	struct wr page = {0};
	enum err e = log_pages_import_begin(log, c->id.number, c->head.cut, c->head.seen);

	for (uint32_t k = 0; !e && k < c->parts; k++) {
		enum checkpoint_part_kind kind;

		wr_reset(&page);
		e = checkpoints_open(all, c, k, &kind, &page);
		if (e || kind > PART_DOTS)
			break;
		e = log_pages_import(log, wr_view(&page));
	}
	wr_fini(&page);
	return e ? e : log_pages_import_end(log);
}

enum err covered_new(struct checkpoints *all, const struct checkpoint *c, struct covered **ret)
{
	struct covered *covered = calloc(1, sizeof(*covered));

	if (!covered)
		return fail(ERR_NOMEM);
	covered->kv = kv_new_map();
	covered->view = covered->kv ? view_new(covered->kv, &(struct view_hooks){0}) : NULL;
	covered->log = covered->view ? log_new(covered->kv, covered->view, &c->head.folder) : NULL;
	const enum err e = covered->log ? read_logs(covered->log, all, c) : fail(ERR_NOMEM);

	if (e) {
		covered_free(covered);
		return e;
	}
	*ret = covered;
	return ERR_OK;
}

bool covered_has(struct covered *c, struct dot record)
{
	return log_base_has_dot(c->log, record);
}
