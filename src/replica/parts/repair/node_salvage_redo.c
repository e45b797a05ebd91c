// SPDX-License-Identifier: MIT
/*
 * node_salvage_redo.c - see node_salvage_redo.h
 *
 * A register is written again if the repaired tree lacks its salvaged value, and has only values
 * that the salvaged tree had seen.  Concurrent changes therefore stay, and nothing is written
 * twice.
 */
#include "replica/parts/repair/node_salvage_redo.h"
#include "replica/parts/core/core.h"
#include "replica/parts/repair/node_salvage.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"

/* The log does not list the records in and after a gap, but their author had seen them. */
static bool was_seen(const struct redo *r, struct dot dot, const struct origin *head)
{
	return (head && head->dot.inc == dot.inc && head->dot.op >= dot.op) ||
	       node_salvage_has_record(r->from, dot);
}

static bool is_permitted(const struct redo *r, uint64_t author)
{
	return r->with_foreign || !node_salvage_is_foreign(r->from, (struct dot){author, 0});
}

bool node_salvage_redo_may_replace(const struct redo *r, struct inode_id id)
{
	auto_inode old = {0};
	auto_inode now = {0};
	struct node_stat st;

	if (content_is_written(r->to->content, id) || !cells_inode(r->to->view, id, &now))
		return false;
	const bool has_time = r->is_alone && !node_stat(r->from, id, 0, &st);

	(void)cells_inode(r->from->view, id, &old);
	for (uint32_t k = 0; k < now.heads_count; k++) {
		const struct head *h = &now.heads[k];
		const bool is_old_draft = has_time && h->mtime_ns <= st.mtime_ns;

		for (uint32_t copy = 1; copy < old.heads_count; copy++)
			if (dot_compare(old.heads[copy].o.dot, h->o.dot) == 0)
				return false;
		if (!is_old_draft && !was_seen(r, h->o.dot, old.heads_count ? &old.heads->o : NULL))
			return false;
	}
	return true;
}

static const struct link_head *placed(const struct link_row *l)
{
	const int32_t k = reg_placed(l);

	return k < 0 ? NULL : &l->heads[k];
}

bool node_salvage_redo_lacks_name(const struct redo *r, const struct shown *entry)
{
	auto_link old = {0};
	const struct link_head *head =
		cells_link(r->from->view, entry->id, entry->n, &old) ? placed(&old) : NULL;

	return head && !node_salvage_has_record(r->to, head->o.dot);
}

enum err node_salvage_redo_first_name(const struct redo *r, struct inode_id id, struct name_id *ret)
{
	struct walk walk = cells_links(id);
	auto_link l = {0};

	if (!cells_links_next(r->to->view, &walk, &l))
		return fail(ERR_NOENT);
	*ret = l.n;
	return ERR_OK;
}

/* A last name stays for a concurrent edit, or until the file has its new names.  A draft gets
 * those as a copy. */
static bool may_remove(const struct redo *r, struct inode_id id, struct name_id name)
{
	if (reg_live_name(r->to->view, id, &name))
		return true;
	if (reg_live_name(r->from->view, id, NULL) && !content_is_written(r->from->content, id))
		return false;
	return node_salvage_redo_may_replace(r, id);
}

/* Write a salvaged head over a name.  NULL stands for a tombstone that was collected. */
static enum err redo_link(const struct redo *r, struct inode_id id, struct name_id name,
			  const struct link_head *head)
{
	struct record record = {.kind = REC_LINK, .inode = id, .link.name = name};
	auto_link now = {0};

	if (!view_is_shown(r->to->view, id) && !reg_live_name(r->to->view, id, NULL))
		return r->to->view->bad;
	if (head &&
	    (node_salvage_has_record(r->to, head->o.dot) || !is_permitted(r, head->o.dot.inc)))
		return ERR_OK;
	(void)cells_link(r->to->view, id, name, &now);
	for (uint32_t k = 0; k < now.count; k++)
		if (!was_seen(r, now.heads[k].o.dot, head ? &head->o : NULL))
			return ERR_OK;
	const struct link_head *current = placed(&now);

	record.link.has_prev = current;
	record.link.has_place = head && head->has_place;
	if (current)
		record.link.prev = current->place;
	if (record.link.has_place)
		record.link.place = head->place;
	else if (!current || !may_remove(r, id, name))
		return ERR_OK;
	return r->write(r->arg, &record);
}

enum err node_salvage_redo_removal(const struct redo *r, struct inode_id id, struct name_id name)
{
	struct view *v = r->from->view;
	auto_link old = {0};
	struct shown shown;

	if (!view_find(v, id, &shown) && shown.kept)
		return ERR_OK;
	if (cells_link(v, id, name, &old))
		return placed(&old) ? ERR_OK : redo_link(r, id, name, old.heads);
	/* A name that was applied loses its row only after all members have its removal. */
	return !v->bad && r->is_alone && r->is_complete ? redo_link(r, id, name, NULL) : v->bad;
}

enum err node_salvage_redo_next(const struct redo *r, struct walk *walk, bool removes)
{
	struct view *v = removes ? r->to->view : r->from->view;
	auto_link l = {0};

	walk->prefix = rows_key(TABLE_LINK);
	if (!cells_links_next(v, walk, &l))
		return v->bad ? v->bad : ERR_NODATA;
	if (!placed(&l))
		return ERR_OK;
	return removes ? node_salvage_redo_removal(r, l.id, l.n)
		       : redo_link(r, l.id, l.n, placed(&l));
}

static enum err redo_attr(const struct redo *r, struct inode_id id, struct stamp old,
			  struct stamp now, struct attr_value value)
{
	/* A replacement cannot get its attributes from their authors. */
	if (stamp_compare(old, now) <= 0 ||
	    (!is_permitted(r, old.inc) && view_is_shown(r->from->view, id)))
		return ERR_OK;
	return r->write(r->arg, &(struct record){.kind = REC_ATTR, .inode = id, .attr = value});
}

static struct stamp read_stamp(struct rd *row)
{
	const uint64_t t = rd_u64(row);

	return (struct stamp){t, rd_u64(row)};
}

static enum err redo_xattrs(const struct redo *r, struct inode_id from, struct inode_id to)
{
	struct walk w = {.prefix = rows_key_of_inode(TABLE_XATTR, from)};
	auto_wr row = {0};
	enum err e = ERR_OK;

	while (!e && rows_each(r->from->view, &w, &row)) {
		struct attr_value a = {
			ATTR_XATTR, .xattr.key = {w.at.b + w.prefix.len, w.at.len - w.prefix.len}};
		const struct rkey key = reg_xattr_key(to, a.xattr.key);
		struct bytes found;
		struct rd old = rd_of(wr_view(&row));
		struct rd now =
			rd_of(rows_peek(r->to->view, &key, &found) ? found : bytes_text(""));
		const struct stamp stamp = read_stamp(&old);

		if (rd_u8(&old))
			a.xattr.value = rd_bytes(&old, rd_left(&old));
		e = redo_attr(r, to, stamp, read_stamp(&now), a);
	}
	return e;
}

enum err node_salvage_redo_attrs(const struct redo *r, struct inode_id from, struct inode_id to)
{
	auto_inode old = {0};
	auto_inode now = {0};
	struct view_attr a;

	if (view_stat(r->from->view, from, &a) || !cells_inode(r->from->view, from, &old) ||
	    !cells_inode(r->to->view, to, &now))
		return ERR_OK;
	enum err e = redo_attr(r, to, old.mode_at, now.mode_at,
			       (struct attr_value){ATTR_MODE, .mode = old.mode});

	if (!e)
		e = redo_attr(r, to, old.owner_at, now.owner_at,
			      (struct attr_value){ATTR_OWNER, .owner = {old.uid, old.gid}});
	if (!e && now.heads_count && dot_compare(now.heads->o.dot, a.version) == 0)
		e = redo_attr(r, to, old.times_at, now.times_at,
			      (struct attr_value){ATTR_TIMES, .mtime_ns = a.mtime_ns});
	return e ? e : redo_xattrs(r, from, to);
}
