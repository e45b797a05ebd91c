// SPDX-License-Identifier: MIT
/*
 * tombstones.c - leave old tombstones out of a checkpoint, on all members alike
 *
 * forget.c collects tombstones whenever a device finds the time.  A checkpoint needs a result that
 * follows from the bundles alone.  The tombstones are therefore marked when the view is at a given
 * vector, later records remove the marks that they concern, and the rest is dropped.
 *
 * Two devices must agree although one of them may lack the tombstones that an earlier checkpoint
 * has dropped.  A record that has seen a tombstone and does not need it therefore leaves its mark.
 *
 *	'V' 'm' 'd' inode	the directories that it names	the inode is dead
 *	'V' 'm' 'h' inode dot	origin, the directories		the link head or gone version is
 *idle
 *
 * I1  A marked directory is named only by marked inodes and marked heads.  A mark lists the
 *     directories that were named when it was set, and removing it removes their marks too.
 * I2  The marks that are left do not depend on the order of the records.
 */
#include "replica/tree/view/tombstones.h"
#include "replica/tree/merge/discards.h"
#include "replica/tree/merge/orphans.h"
#include "replica/tree/times.h"
#include "replica/tree/view/forget.h"

#define MARK_INODE_AT 3 /* the offset of the inode in the key of a mark */

static struct rkey head_key(struct inode_id id, const struct origin *head)
{
	struct rkey k = rows_key_mark(MARK_HEAD, id);

	rows_key_inode(&k, (struct inode_id){head->dot.inc, head->dot.op});
	return k;
}

static bool is_marked(struct view *v, struct inode_id id)
{
	const struct rkey k = rows_key_mark(MARK_DEAD, id);

	return rows_has(v, &k);
}

static bool is_head_marked(struct view *v, struct inode_id id, const struct origin *head)
{
	const struct rkey k = head_key(id, head);

	return rows_has(v, &k);
}

static bool is_dead_file(struct view *v, const struct inode_row *i)
{
	struct place_row kept;

	return !reg_live_name(v, i->id, NULL) && !reg_kept(v, i, &kept);
}

/* ---- removing marks ---- */

static void push_listed(struct view *v, struct ids *todo, struct rd list)
{
	while (rd_left(&list) >= INODE_ID_LEN)
		rows_ids_push(v, todo, ids_rd_key_inode(&list));
}

static void keep_all(struct view *v, struct ids *todo)
{
	struct bytes named;

	while (todo->count) {
		const struct rkey k = rows_key_mark(MARK_DEAD, todo->at[--todo->count]);

		if (!rows_peek(v, &k, &named))
			continue;
		push_listed(v, todo, rd_of(named)); /* I1 */
		rows_del(v, &k);
	}
}

static void keep(struct view *v, struct inode_id id)
{
	auto_ids todo = {0};

	if (!is_marked(v, id))
		return;
	rows_ids_push(v, &todo, id);
	keep_all(v, &todo);
}

static void keep_named(struct view *v, const struct link_head *h)
{
	if (h->has_place)
		keep(v, h->place.parent);
	if (h->has_prev)
		keep(v, h->prev.parent);
}

/* ---- marking ---- */

static void list_named(struct wr *list, const struct link_head *h)
{
	if (h->has_place)
		ids_key_inode(list, h->place.parent);
	if (h->has_prev)
		ids_key_inode(list, h->prev.parent);
}

static void mark_head(struct view *v, struct inode_id id, const struct link_head *h)
{
	const struct rkey k = head_key(id, &h->o);
	struct wr *row = rows_begin(v, &k);

	cells_put_origin(row, &h->o);
	list_named(row, h);
	rows_end(v);
	rows_flush(v);
}

/* Mark the idle removals of a name.  If they leave only pins, which they overrule, mark those too.
 */
static void mark_name(struct view *v, const struct inode_row *i, bool is_named,
		      const struct link_row *l)
{
	uint32_t idle = 0, pins = 0;

	for (uint32_t k = 0; k < l->count; k++) {
		pins += l->heads[k].pinned;
		if (!forget_is_idle(v, i, is_named, &l->heads[k]))
			continue;
		mark_head(v, i->id, &l->heads[k]);
		idle++;
	}
	for (uint32_t k = 0; k < l->count && idle && idle + pins == l->count; k++)
		if (l->heads[k].pinned)
			mark_head(v, i->id, &l->heads[k]);
}

static void mark_dead(struct view *v, const struct inode_row *i)
{
	const struct rkey key = rows_key_mark(MARK_DEAD, i->id);
	struct walk w = cells_links(i->id);
	auto_link l = {0};
	auto_wr named = {0};

	if (i->has_birth)
		ids_key_inode(&named, i->birth.parent);
	while (cells_links_next(v, &w, &l))
		for (uint32_t k = 0; k < l.count; k++)
			if (!is_head_marked(v, i->id, &l.heads[k].o))
				list_named(&named, &l.heads[k]);
	rows_wr(v, &named);
	rows_put(v, &key, wr_view(&named));
}

/* A file whose first link record was skipped has no names, and need not be listed. */
static void mark_file(struct view *v, const struct rkey *key, struct bytes value)
{
	const struct inode_id id = rows_key_inode_at(key, 1);
	struct walk w = cells_links(id);
	auto_inode i = {0};
	auto_link l = {0};

	if (!cells_read_inode(v, id, value, &i) || i.type == TYPE_DIR ||
	    (!i.listed && rows_any(v, &w.prefix)))
		return;
	const bool is_named = reg_live_name(v, id, NULL);

	for (uint32_t k = 0; k < i.gone_count; k++)
		mark_head(v, id, &(struct link_head){.o = i.gone[k]});
	while (cells_links_next(v, &w, &l))
		mark_name(v, &i, is_named, &l);
	if (is_dead_file(v, &i))
		mark_dead(v, &i);
}

static void mark_dir(struct view *v, const struct rkey *key, struct bytes value)
{
	const struct inode_id id = rows_key_inode_at(key, 1);
	auto_inode i = {0};
	struct dir_glance dir;

	(void)value;
	if (!cells_glance(v, id, &dir) || dir.live || !cells_inode(v, id, &i))
		return;
	mark_dead(v, &i);
	v->has_marked_dirs = true;
}

/* This and the next function establish I1. */
static void keep_birth_place(struct view *v, const struct rkey *key, struct bytes value)
{
	const struct inode_id id = rows_key_inode_at(key, 1);
	auto_inode i = {0};

	(void)value;
	if (!is_marked(v, id) && cells_inode(v, id, &i) && i.has_birth)
		keep(v, i.birth.parent);
}

static void keep_link_places(struct view *v, const struct rkey *key, struct bytes value)
{
	auto_link l = {0};

	if (!cells_read_link(v, key, value, &l))
		return;
	for (uint32_t k = 0; k < l.count; k++) {
		const struct link_head *h = &l.heads[k];
		const bool names_marked = (h->has_place && is_marked(v, h->place.parent)) ||
					  (h->has_prev && is_marked(v, h->prev.parent));

		if (names_marked && !is_marked(v, l.id) && !is_head_marked(v, l.id, &h->o))
			keep_named(v, h);
	}
}

static const struct rows_phase mark_phases[] = {
	{{TABLE_INODE}, mark_file},
	{{TABLE_DIR}, mark_dir},
	{{TABLE_DIR}, keep_birth_place},
	{{TABLE_LINK}, keep_link_places},
};
#define PHASES_THAT_MARK 2 /* the others are only needed if a directory is marked */

static enum err pass_result(const struct view *v, bool is_done)
{
	if (v->bad)
		return v->bad;
	return is_done ? ERR_OK : ERR_AGAIN;
}

enum err tombstones_mark(struct view *v, struct rows_pass *pass)
{
	v->has_marks = true;
	if (!rows_run_pass(v, pass, mark_phases, PHASES_THAT_MARK))
		return pass_result(v, false);
	return pass_result(v, !v->has_marked_dirs ||
				      rows_run_pass(v, pass, mark_phases, ARRAY_LEN(mark_phases)));
}

/* ---- records ---- */

/* A name that was changed without knowledge of an idle head can make that head count again. */
static void keep_unseen_heads(struct view *v, struct inode_id id, const struct origin *record)
{
	struct walk w = {.prefix = rows_key_mark(MARK_HEAD, id)};
	auto_ids todo = {0};
	auto_wr value = {0};

	while (rows_each(v, &w, &value)) {
		struct rd r = rd_of(wr_view(&value));
		const struct origin head = cells_get_origin(&r);

		if (reg_saw(v, record, &head))
			continue;
		push_listed(v, &todo, r);
		rows_del(v, &w.at);
	}
	keep_all(v, &todo);
}

static bool saw_all_links(struct view *v, struct inode_id id, const struct origin *record)
{
	struct walk w = cells_links(id);
	auto_link l = {0};

	while (cells_links_next(v, &w, &l))
		for (uint32_t k = 0; k < l.count; k++)
			if (!reg_saw(v, record, &l.heads[k].o))
				return false;
	return true;
}

/* A program may still write to a file that it has open.  That does not concern the tombstone. */
static void note_write(struct view *v, const struct record *r, const struct origin *record)
{
	auto_inode i = {0};

	if (!is_marked(v, r->inode) || !cells_inode(v, r->inode, &i))
		return;
	if (!is_dead_file(v, &i) || (r->kind == REC_CONTENT && !saw_all_links(v, i.id, record)))
		keep(v, i.id);
}

static void unmark_concerned(struct view *v, const struct record *r, const struct origin *record)
{
	switch (r->kind) {
	case REC_INODE:
		keep(v, r->inode);
		if (r->ino.has_birth)
			keep(v, r->ino.birth.parent);
		if (r->ino.has_origin)
			keep(v, r->ino.origin_inode);
		break;
	case REC_LINK:
		keep(v, r->inode);
		keep_unseen_heads(v, r->inode, record);
		if (r->link.has_place)
			keep(v, r->link.place.parent);
		if (r->link.has_prev)
			keep(v, r->link.prev.parent);
		break;
	case REC_CONTENT:
	case REC_DISCARD:
		note_write(v, r, record);
		break;
	default:
		break;
	}
}

static bool is_same_bundle(struct where a, struct where b)
{
	return a.inc == b.inc && a.seq == b.seq;
}

/* Return true if a record has seen all link heads of an inode, and they are in earlier bundles. */
static bool saw_published_links(struct view *v, struct inode_id id, const struct origin *record)
{
	struct walk w = cells_links(id);
	auto_link l = {0};

	while (cells_links_next(v, &w, &l)) {
		for (uint32_t k = 0; k < l.count; k++) {
			const struct origin *head = &l.heads[k].o;

			if ((record->in.seq && is_same_bundle(head->in, record->in)) ||
			    !reg_saw(v, record, head))
				return false;
		}
	}
	return true;
}

static bool saw_dead_dir(struct view *v, struct inode_id id, const struct origin *record)
{
	struct dir_glance dir;

	return cells_glance(v, id, &dir) && !dir.live && saw_published_links(v, id, record);
}

static bool saw_dead(struct view *v, struct inode_id id, const struct origin *record)
{
	const bool is_new =
		inode_equal(id, v->created.id) && is_same_bundle(v->created.in, record->in);
	auto_inode i = {0};

	if (is_new || !cells_inode(v, id, &i))
		return false;
	if (i.type == TYPE_DIR)
		return saw_dead_dir(v, id, record);
	return is_dead_file(v, &i) && saw_published_links(v, id, record);
}

/* A version can only revive a file that had none: it is concurrent with no removal that it saw. */
static bool is_first_version(struct view *v, const struct record *r)
{
	auto_inode i = {0};

	return cells_inode(v, r->inode, &i) && i.listed && i.heads_count == 0;
}

static bool is_revival(struct view *v, const struct record *r, const struct origin *record)
{
	const struct rec_link *l = &r->link;

	if (r->kind == REC_INODE)
		return (r->ino.has_birth && saw_dead_dir(v, r->ino.birth.parent, record)) ||
		       (r->ino.has_origin && saw_dead(v, r->ino.origin_inode, record));
	if (r->kind == REC_CONTENT)
		return is_first_version(v, r) && saw_dead(v, r->inode, record);
	return r->kind == REC_LINK && (saw_dead(v, r->inode, record) ||
				       (l->has_place && saw_dead_dir(v, l->place.parent, record)) ||
				       (l->has_prev && saw_dead_dir(v, l->prev.parent, record)));
}

static bool is_promoted_again(struct view *v, const struct record *r)
{
	const struct rkey k = rows_key_of_inode(TABLE_INODE, r->inode);

	return r->ino.has_origin && rows_has(v, &k);
}

void tombstones_note(struct view *v, const struct record *r)
{
	struct origin record = {.dot = r->dot, .t = r->t, .in = r->in};

	rows_vector_key(v, r->vec, record.vec);
	v->old = true;
	v->met_revival |= is_revival(v, r, &record);
	if (r->kind == REC_INODE && !is_promoted_again(v, r)) {
		v->created.id = r->inode;
		v->created.in = r->in;
	}
	v->old = false;
	if (v->has_marks)
		unmark_concerned(v, r, &record);
}

/* ---- dropping ---- */

static void drop_file(struct view *v, const struct rkey *key, struct bytes value)
{
	auto_inode i = {0};
	struct place_row place;

	(void)value;
	if (!cells_inode(v, rows_key_inode_at(key, MARK_INODE_AT), &i) || i.type == TYPE_DIR)
		return;
	if (!is_dead_file(v, &i)) { /* a record that travelled again has changed who saw whom */
		keep(v, i.id);
		return;
	}
	if (reg_fate(v, &i, &place) == FATE_DISPUTED) {
		discards_set_disputed(v, i.id, false);
		discards_set_needed(v);
	}
	rows_del(v, key);
	forget_inode_now(v, &i);
}

/* Unmark the link heads of a file that are not idle now.  That includes the pins. */
static void unmark_needed_heads(struct view *v, const struct inode_row *i)
{
	const bool is_named = reg_live_name(v, i->id, NULL);
	struct walk w = cells_links(i->id);
	auto_link l = {0};

	while (cells_links_next(v, &w, &l)) {
		for (uint32_t k = 0; k < l.count; k++) {
			const struct rkey key = head_key(i->id, &l.heads[k].o);

			if (rows_has(v, &key) && !forget_is_idle(v, i, is_named, &l.heads[k]))
				rows_del(v, &key);
		}
		rows_flush(v);
	}
}

static void drop_head(struct view *v, struct inode_row *i, const struct link_head *h)
{
	times_touch(i, h->o.t, h->wall_ms); /* the ctime stays */
	reg_name(v, h, -1);
}

static void drop_heads_of_name(struct view *v, struct inode_row *i, const struct rkey *key,
			       struct link_row *l)
{
	uint32_t left = 0, pins = 0;

	for (uint32_t k = 0; k < l->count; k++) {
		if (is_head_marked(v, i->id, &l->heads[k].o)) {
			drop_head(v, i, &l->heads[k]);
			continue;
		}
		pins += l->heads[k].pinned;
		l->heads[left++] = l->heads[k];
	}
	if (left < l->count && pins == left) /* the dropped removals overruled these pins */
		while (left)
			drop_head(v, i, &l->heads[--left]);
	l->count = left;
	for (uint32_t k = 0; k < l->count; k++)
		keep_named(v, &l->heads[k]);
	if (l->count)
		cells_put_link(v, l);
	else
		rows_del(v, key);
	forget_settle(v);
	rows_flush(v);
}

static void drop_heads_of_file(struct view *v, struct inode_row *i)
{
	struct walk w = cells_links(i->id);
	auto_link l = {0};
	uint32_t left = 0;

	unmark_needed_heads(v, i);
	while (cells_links_next(v, &w, &l))
		drop_heads_of_name(v, i, &w.at, &l);
	for (uint32_t k = 0; k < i->gone_count; k++)
		if (!is_head_marked(v, i->id, &i->gone[k]))
			i->gone[left++] = i->gone[k];
	i->gone_count = left;
	cells_put_inode(v, i);
	forget_follow(v, i->id);
}

static void drop_heads(struct view *v, const struct rkey *key, struct bytes value)
{
	const struct inode_id id = rows_key_inode_at(key, MARK_INODE_AT);
	struct walk marks = {.prefix = rows_key_mark(MARK_HEAD, id)};
	auto_inode i = {0};

	(void)value;
	if (cells_inode(v, id, &i))
		drop_heads_of_file(v, &i);
	while (rows_each(v, &marks, NULL)) {
		rows_del(v, &marks.at);
		rows_flush(v);
	}
}

static void drop_dir(struct view *v, const struct rkey *key, struct bytes value)
{
	auto_inode i = {0};

	(void)value;
	rows_del(v, key);
	if (cells_inode(v, rows_key_inode_at(key, MARK_INODE_AT), &i))
		forget_inode_now(v, &i);
}

static bool is_seen_by_gone(struct view *v, const struct inode_row *i, uint32_t index)
{
	for (uint32_t k = 0; k < i->gone_count; k++)
		if (k != index && reg_saw(v, &i->gone[k], &i->gone[index]))
			return true;
	return false;
}

/* A gone version that another gone version has seen is still listed only if that one went first.
 * Without those, the list does not depend on the order of the records. */
static void drop_seen_gone(struct view *v, const struct rkey *key, struct bytes value)
{
	auto_inode i = {0};

	(void)value;
	if (!cells_inode(v, rows_key_inode_at(key, key->len - INODE_ID_LEN), &i))
		return;
	const uint32_t before = i.gone_count;

	for (uint32_t k = before; k-- > 0;)
		if (is_seen_by_gone(v, &i, k))
			i.gone[k] = i.gone[--i.gone_count];
	if (i.gone_count < before)
		cells_put_inode(v, &i);
}

static const struct rows_phase drop_phases[] = {
	{{TABLE_VIEW, ROW_MARK, MARK_DEAD}, drop_file},
	{{TABLE_VIEW, ROW_MARK, MARK_HEAD}, drop_heads},
	{{TABLE_VIEW, ROW_MARK, MARK_DEAD}, drop_dir},
	{{TABLE_VIEW, ROW_LISTED}, drop_seen_gone},
};

enum err tombstones_drop(struct view *v, struct rows_pass *pass)
{
	v->has_marks = v->has_marked_dirs = false;
	v->named_count = 0;
	orphans_enable(v);
	return pass_result(v, rows_run_pass(v, pass, drop_phases, ARRAY_LEN(drop_phases)));
}
