// SPDX-License-Identifier: MIT
/*
 * salvage.c - see salvage.h
 *
 * In doubt an edit counts as lost: a conflict copy too many costs the user a deletion, and a copy
 * too few may cost the only one.
 */
#include "replica/rescue/salvage.h"
#include "replica/oplog/log_base.h"
#include "replica/rescue/awaited.h"
#include "replica/tree/history/history.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/merge/saved_edits.h"
#include "replica/tree/names.h"
#include "replica/tree/view/trash.h"
#include "replica/tree/write/recreate.h"

#define SAME_TIME_MAX 16 /* past versions of one file that are compared with an edit */

/* ---- marks: see "Saved record" in peerfs-store(5) ---- */

/* The dot is not enough: copies of a running store reuse dots, and any writer can guess one. */
static struct saved_edits_mark mark_of_edit(const struct rescue_entry *entry)
{
	return saved_edits_make(MARK_OF_EDIT, entry->dot, entry->t, entry->content);
}

static struct saved_edits_mark mark_of_new_file(const struct rescue_entry *entry)
{
	const struct dot id = {entry->self.inode.inc, entry->self.inode.op};

	return saved_edits_make(MARK_OF_NEW_FILE, id, 0, bytes_text(""));
}

bool salvage_has_saved(struct view *v, const struct record *r)
{
	if (r->kind != REC_CONTENT)
		return false;
	const struct saved_edits_mark mark =
		saved_edits_make(MARK_OF_EDIT, r->dot, r->t, r->content.content);

	v->bad = ERR_OK;
	return saved_edits_has(v, &mark);
}

/* ---- what has become of an edit ---- */

/*
 * Return true if a record was written after the edit was saved.  The merge rules can take an older
 * record for one that has seen the edit: they compare the records of one device by its clock.
 */
static bool is_later(const struct salvage *s, const struct rescue_entry *entry, struct dot dot,
		     uint64_t t)
{
	if (log_base_has_dot(s->log, dot))
		return false;
	return !log_is_own(s->log, dot.inc, s->self) || t > entry->scanned_t;
}

/* Return true if a later record has removed the last name.  version is NULL unless it is a file. */
static bool was_removed(const struct salvage *s, const struct rescue_entry *entry,
			const struct origin *version)
{
	struct walk names = cells_links(entry->self.inode);
	auto_link link = {0};

	while (cells_links_next(s->view, &names, &link)) {
		for (uint32_t k = 0; k < link.count; k++) {
			const struct origin *o = &link.heads[k].o;

			if (!link.heads[k].has_place && is_later(s, entry, o->dot, o->t) &&
			    (!version || reg_saw(s->view, o, version)))
				return true;
		}
	}
	return false;
}

static bool was_replaced(const struct salvage *s, const struct rescue_entry *entry)
{
	struct walk versions = history_versions(entry->self.inode, entry->t);
	auto_past past = {0};

	for (uint32_t k = 0; k < SAME_TIME_MAX && history_versions_next(s->view, &versions, &past);
	     k++) {
		/* The history has no timestamp for the removal of a file that is collected. */
		const uint64_t t = past.end == HISTORY_GONE ? 0 : past.until_t;

		if (dot_compare(past.h.o.dot, entry->dot) == 0)
			return is_later(s, entry, past.ender, t);
	}
	return false;
}

static enum salvage_fate fate_of(const struct salvage *s, const struct rescue_entry *entry)
{
	const bool is_shown = view_is_shown(s->view, entry->self.inode);
	auto_inode inode = {0};

	if (s->has_purged && entry->is_untouched && log_base_has_dot(s->log, entry->dot))
		return SALVAGE_ENDED; /* the entry has waited since an earlier checkpoint */
	if (entry->type != TYPE_FILE && is_shown)
		return SALVAGE_SHOWN;
	if (entry->type != TYPE_FILE)
		return was_removed(s, entry, NULL) ? SALVAGE_ENDED : SALVAGE_LOST;
	const bool is_known = cells_inode(s->view, entry->self.inode, &inode);

	for (uint32_t k = 0; is_known && k < inode.heads_count; k++) {
		if (dot_compare(inode.heads[k].o.dot, entry->dot) != 0)
			continue;
		if (is_shown)
			return SALVAGE_SHOWN;
		return was_removed(s, entry, &inode.heads[k].o) ? SALVAGE_ENDED : SALVAGE_LOST;
	}
	if (entry->is_name_only && is_shown) /* the members had the version, and have edited it */
		return SALVAGE_ENDED;
	return was_replaced(s, entry) ? SALVAGE_ENDED : SALVAGE_LOST;
}

enum err salvage_judge(const struct salvage *s, const struct rescue_entry *entry,
		       enum salvage_fate *ret)
{
	const struct saved_edits_mark mark = mark_of_edit(entry);

	*ret = fate_of(s, entry);
	if (*ret == SALVAGE_SHOWN && (entry->is_untouched || entry->is_name_only))
		*ret = SALVAGE_ENDED; /* do not download all that others have written since the cut
				       */
	if (*ret == SALVAGE_LOST && saved_edits_has(s->view, &mark))
		*ret = SALVAGE_SAVED;
	return s->view->bad;
}

/* ---- writing ---- */

static struct make make_of(enum inode_type type, const struct rescue_name *n)
{
	return (struct make){.type = type,
			     .mode = n->mode,
			     .has_owner = n->has_owner,
			     .uid = n->uid,
			     .gid = n->gid,
			     .xattrs = n->xattrs};
}

/* Go from *dir into the directory with a name, and create it if it is missing. */
static enum err enter(struct view *v, const struct emitter *emitter,
		      const struct rescue_name *wanted, struct inode_id *dir)
{
	const struct make what = make_of(TYPE_DIR, wanted);
	uint8_t other[NAME_BYTES_MAX];
	struct bytes name = wanted->name;
	struct shown taken;
	enum err e;

	for (uint32_t attempt = 0; !(e = view_lookup(v, *dir, name, &taken)); attempt++) {
		if (taken.type == TYPE_DIR) {
			*dir = taken.id;
			return ERR_OK;
		}
		name = (struct bytes){other,
				      names_further(wanted->name, wanted->inode, attempt, other)};
	}
	if (e == ERR_NOENT)
		e = local_make(v, emitter, *dir, name, &what, dir);
	return e == ERR_NAMETOOLONG ? ERR_OK : e; /* the tree is too deep, so stay above */
}

/* Find the nearest directory of an entry that still exists, and recreate the path below it. */
static enum err make_parent(struct view *v, const struct emitter *emitter,
			    const struct rescue_entry *entry, struct inode_id *ret)
{
	struct rescue_name dir;
	struct shown s;
	uint32_t level = 0;

	*ret = INODE_ROOT;
	for (; rescue_entry_dir(entry, level, &dir); level++) {
		const enum err e = view_find(v, dir.inode, &s);

		if (e == ERR_NOENT)
			continue;
		if (e)
			return e;
		*ret = s.id;
		break;
	}
	while (level-- > 0 && rescue_entry_dir(entry, level, &dir)) {
		const enum err e = enter(v, emitter, &dir, ret);

		if (e)
			return e;
	}
	return ERR_OK;
}

static enum err write_beside(const struct salvage *s, const struct emitter *emitter,
			     const struct rescue_entry *entry, const struct place *own,
			     struct inode_id *ret)
{
	struct recreate_name name = {*own, s->device_name, entry->t,
				     .salt = {entry->dot.inc, entry->dot.op}};
	struct make what = make_of(entry->type, &entry->self);
	struct shown taken;
	const enum err e = view_lookup(s->view, own->parent, own->name, &taken);

	*(entry->type == TYPE_FILE ? &what.content : &what.target) = entry->content;
	what.mtime_ns = entry->mtime_ns;
	what.keeps_mtime = entry->mtime_ns != 0; /* STORED(0.2.0): a link has none */
	if (e == ERR_NOENT && entry->is_new)
		return local_make(s->view, emitter, own->parent, own->name, &what, ret);
	if (e ? e != ERR_NOENT : recreate_is_same(s->view, &taken, &what))
		return e;
	if (!e && awaited_may_replace(s->view, entry, taken.id) && !s->is_written(s->arg, taken.id))
		return local_restore(s->view, emitter, own->parent, own->name, &what, ret);
	return recreate_copy(s->view, emitter, &name, &what, ret);
}

static enum err write_edit(const struct salvage *s, const struct emitter *emitter,
			   const struct rescue_entry *entry, struct inode_id *ret)
{
	struct place own = {.name = entry->self.name};
	struct shown file;
	enum err e = view_find(s->view, entry->self.inode, &file);

	if (!e) /* the file may have moved since */
		own = (struct place){file.at, {file.name, file.name_len}};
	else if (e == ERR_NOENT)
		e = make_parent(s->view, emitter, entry, &own.parent);
	if (e)
		return e;
	if (entry->type == TYPE_DIR)
		return enter(s->view, emitter, &entry->self, &own.parent);
	/* The user who trashed the restored file has never seen this version. */
	if (awaited_has_entry(s->view, entry) && trash_locate(s->view, own.parent, NULL))
		own.parent = INODE_ROOT;
	return write_beside(s, emitter, entry, &own, ret);
}

enum err salvage_write(const struct salvage *s, const struct emitter *emitter,
		       const struct rescue_entry *entry, struct inode_id *ret)
{
	const struct saved_edits_mark edit_mark = mark_of_edit(entry);
	const struct saved_edits_mark file_mark = mark_of_new_file(entry);
	struct rescue_entry edit = *entry;

	/* If another version of the file has been saved, a user may have deleted the name since. */
	edit.is_new = entry->is_new && !saved_edits_has(s->view, &file_mark);
	*ret = (struct inode_id){0, 0};
	enum err e = s->view->bad ? s->view->bad : write_edit(s, emitter, &edit, ret);

	if (!e && edit.is_new && edit.type == TYPE_FILE)
		e = saved_edits_emit(emitter, &file_mark);
	return e ? e : saved_edits_emit(emitter, &edit_mark);
}
