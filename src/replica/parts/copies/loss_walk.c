// SPDX-License-Identifier: MIT
/* loss_walk.c - list the versions whose contents can be lost: see loss_walk.h */
#include "replica/parts/copies/loss_walk.h"
#include "replica/tree/history/holds.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/query/holding.h"
#include "replica/tree/rows.h"

static enum err found(enum loss_kind kind, struct inode_id file, const struct head *head,
		      struct loss_version *ret)
{
	*ret = (struct loss_version){kind, file, head->o.dot, head->o.t, head->content};
	return head->content.len ? ERR_OK : ERR_AGAIN;
}

static enum loss_kind kind_of_past(struct view *v, const struct history_version *past)
{
	if (holds_cover_stored(v, past->ender, past->since_ms) == HOLD_UNDELIVERED)
		return LOSS_HELD;
	return LOSS_HISTORY;
}

static enum err next_inode(struct loss_walk *w, struct view *v)
{
	uint8_t previous[INODE_ID_LEN];
	struct bytes key, value;

	if (!w->only)
		return holding_next(v, &w->file);
	if (!map_next(w->only, ids_key(previous, w->file), true, &key, &value))
		return ERR_NOENT;
	struct rd r = rd_of(key);

	w->file = ids_rd_key_inode(&r);
	return ERR_OK;
}

static enum err read_inode(struct loss_walk *w, struct view *v)
{
	const enum err e = next_inode(w, v);
	struct place_row name;

	if (e == ERR_NOENT) {
		w->file = (struct inode_id){0, 0};
		w->stage = w->with_history ? w->stage + 1 : LOSS_WALK_ENDED;
		return ERR_AGAIN;
	}
	if (e)
		return e;
	if (!cells_inode(v, w->file, &w->inode) || w->inode.type != TYPE_FILE)
		return ERR_AGAIN;
	const bool has_name = reg_anchor(v, &w->inode, &name);

	if (has_name != (w->stage == LOSS_WALK_NAMED))
		return ERR_AGAIN;
	w->heads_left = w->inode.heads_count;
	if (!has_name) {
		struct history_version removal;

		history_removal(v, &w->inode, &removal);
		w->heads_kind = kind_of_past(v, &removal);
		return ERR_AGAIN;
	}
	w->heads_kind = LOSS_CURRENT;
	w->files++;
	if (w->with_last_readable)
		fallback_begin(&w->search, v, w->file);
	return ERR_AGAIN;
}

static enum err search_last_readable(struct loss_walk *w, struct view *v, struct loss_version *ret)
{
	const enum err e = fallback_step(&w->search, v);

	if (e)
		return e;
	if (!fallback_has_ended(&w->search) || inode_none(w->search.found.inode))
		return ERR_AGAIN;
	w->has_fragment = !inode_none(w->search.fragment.inode);
	return found(LOSS_LAST_READABLE, w->file, &w->search.found.h, ret);
}

static enum err read_history(struct loss_walk *w, struct view *v, struct loss_version *ret)
{
	const enum history_found row = history_scan(v, &w->row, NULL, &w->past);

	if (row == HISTORY_FOUND_END)
		w->stage = LOSS_WALK_ENDED;
	if (row != HISTORY_FOUND_VERSION)
		return ERR_AGAIN;
	return found(kind_of_past(v, &w->past), w->past.inode, &w->past.h, ret);
}

static enum err advance(struct loss_walk *w, struct view *v, struct loss_version *ret)
{
	if (w->heads_left)
		return found(w->heads_kind, w->file, &w->inode.heads[--w->heads_left], ret);
	if (!fallback_has_ended(&w->search))
		return search_last_readable(w, v, ret);
	if (w->has_fragment) {
		w->has_fragment = false;
		return found(LOSS_LAST_READABLE, w->file, &w->search.fragment.h, ret);
	}
	if (w->stage == LOSS_WALK_HISTORY)
		return read_history(w, v, ret);
	return w->stage == LOSS_WALK_ENDED ? ERR_NOENT : read_inode(w, v);
}

enum err loss_walk_next(struct loss_walk *w, struct view *v, struct loss_version *ret)
{
	v->bad = ERR_OK;
	const enum err e = advance(w, v, ret);

	return v->bad ? v->bad : e;
}

void loss_walk_fini(struct loss_walk *w)
{
	cells_inode_fini(&w->inode);
	fallback_fini(&w->search);
	history_version_fini(&w->past);
}
