// SPDX-License-Identifier: MIT
/*
 * unchanged.c - end the conflicts in which one side has changed nothing
 *
 * The merge rules compare concurrent versions only with each other, so a save without a change can
 * take the name from real work.  The authors of the two sides repair that with ordinary records
 * (peerfs-merge(7), SAVES WITHOUT A CHANGE).  Both may do so at once, with different histories, and
 * while the user of an older member resolves the same conflict.
 *
 * I1  The side that has the name goes only together with a new record for the other side, which
 *     survives a concurrent removal of the conflict copy.  So the file never loses both.
 * I2  That record is itself a save without a change, so it loses to concurrent work in turn.
 * I3  The work keeps its inode and name id, so its author's next save replaces it as usual.
 * I4  Each link record has a conflict name as its previous place.  That tells it from users' work.
 * I5  Undoing an edit is a change.  Another device may have merged that edit, or may have let it
 *     win a repair, without this device knowing yet.
 */
#include "replica/tree/undo/unchanged.h"
#include "codec/gitindex.h"
#include "codec/manifest.h"
#include "replica/special/toolfile.h"
#include "replica/tree/names.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/rows.h"
#include "replica/tree/write/local.h"
#include "replica/tree/write/move.h"

#define PASS_CONFLICTS 16
#define INDEX_COPY "index (conflict "
#define LOCKS_MAX 256 /* examined in one directory */

struct pass {
	struct op op;
	const struct unchanged_hooks *hooks;
	struct unchanged *progress;
	bool is_git; /* the directory has git's HEAD and index */
	bool is_index; /* the current conflict is about that index */
};

struct side {
	struct showing entry;
	struct inode_row file;
	const struct head *head;
};

static void side_fini(struct side *s)
{
	stands_showing_fini(&s->entry);
	cells_inode_fini(&s->file);
}

static bool load_side(struct view *v, struct inode_id dir, struct bytes name, struct side *ret)
{
	uint32_t k;

	if (place_lookup(v, dir, name, &ret->entry) || ret->entry.s.type != TYPE_FILE ||
	    !facts_inode(v, ret->entry.s.id, &ret->file, &k) || k >= ret->file.heads_count)
		return false;
	ret->head = &ret->file.heads[k];
	return true;
}

/* Return true if a device that had this edit removed it, and the merge or a repair undid that. */
static bool is_revived(struct view *v, const struct side *s, const struct head *version)
{
	const struct origin edit = unchanged_origin(v, s->file.id, version);
	auto_link l = {0};
	bool removed = false, revived = s->entry.s.kept;

	if (!cells_link(v, s->file.id, s->entry.s.n, &l))
		return false;
	for (const struct link_head *h = l.heads; h < l.heads + l.count; h++) {
		if (h->pinned)
			return false;
		removed |= !h->has_place && reg_saw(v, &h->o, &edit);
		revived |= h->has_place && h->has_prev && names_is_dated(h->prev.name);
	}
	return removed && revived;
}

/* A file that an edit has kept also shows the versions that the other side wrote before replacing
 * it.  Return true for one of those.  A later save of the other side has seen the edit as well. */
static bool is_leftover(struct view *v, const struct side *s, const struct head *h,
			const struct side *other)
{
	return s->entry.s.kept && reg_saw(v, &other->head->o, &h->o) && is_revived(v, s, h);
}

/* Select the latest version that belongs to this side. */
static void skip_replaced(struct view *v, struct side *s, const struct side *other)
{
	while (s->head + 1 < s->file.heads + s->file.heads_count &&
	       is_leftover(v, s, s->head, other))
		s->head++;
}

/* ---- which side loses ---- */

/* Find the common ancestor.  If both sides had seen the end of the one that the history offers,
 * the true ancestor has expired. */
static bool find_base(struct view *v, const struct side *copy, const struct side *holder,
		      struct history_version *ret)
{
	auto_inode file = {0};

	ancestor_find(v, &(struct ancestor_side){&copy->entry.s, &copy->head->o},
		      &(struct ancestor_side){&holder->entry.s, &holder->head->o}, ret);
	if (!ret->h.content.len || !ancestor_descends(v, ret->inode, &copy->head->o, &ret->h.o) ||
	    !ancestor_descends(v, ret->inode, &holder->head->o, &ret->h.o))
		return false;
	struct history_version last = *ret;

	if (!last.end && cells_inode(v, ret->inode, &file))
		history_removal(v, &file, &last);
	const struct origin end = {.dot = last.ender,
				   .t = last.end == HISTORY_GONE ? ret->h.o.t : last.until_t,
				   .in = last.ender_in};

	return !reg_saw(v, &copy->head->o, &end) || !reg_saw(v, &holder->head->o, &end);
}

static bool is_refreshed(struct pass *p, const struct side *s, const struct history_version *base)
{
	struct bytes before, after;
	enum err e = gitscan_read(&p->hooks->reader, base->inode, &base->h, true, &before);

	if (!e)
		e = gitscan_read(&p->hooks->reader, s->file.id, s->head, false, &after);
	p->progress->waits |= e == ERR_AGAIN;
	return !e && gitindex_equal(before, after);
}

/* Return true if h is an edit of the base, and the side or an equal version that it hides had seen
 * it.  An empty version is only the first step of a save. */
static bool is_undone(struct view *v, const struct side *s, const struct head *base,
		      const struct head *h)
{
	auto_inode hidden = {0};
	bool seen = false;

	if (!manifest_size(h->content) || manifest_equal(h->content, base->content) ||
	    !reg_saw(v, &h->o, &base->o))
		return false;
	for (const struct head *x = s->file.heads; x < s->file.heads + s->file.heads_count; x++)
		seen |= manifest_equal(x->content, base->content) && reg_saw(v, &x->o, &h->o);
	for (uint32_t k = 0; k < s->entry.hidden_count; k++)
		if (cells_inode(v, s->entry.hidden[k].i, &hidden) && hidden.heads_count)
			seen |= reg_saw(v, &hidden.heads[0].o, &h->o);
	return seen;
}

/* Search the side's file and the files that were replaced under its name.  I5 */
static bool undoes_edit(struct view *v, const struct side *s, const struct head *base)
{
	struct walk formers = history_formers(s->entry.s.n);
	struct inode_id id = s->file.id;
	auto_inode file = {0};
	auto_past old = {0};

	do {
		struct walk versions = history_versions(id, UINT64_MAX);

		for (uint32_t k = 0; cells_inode(v, id, &file) && k < file.heads_count; k++)
			if (is_undone(v, s, base, &file.heads[k]))
				return true;
		while (history_versions_next(v, &versions, &old) && old.h.o.t > base->o.t)
			if (is_undone(v, s, base, &old.h))
				return true;
	} while (history_formers_next(v, &formers, &id));
	return false;
}

static bool equals_base(struct pass *p, const struct side *s, const struct side *other,
			const struct history_version *base)
{
	const bool equal = manifest_equal(s->head->content, base->h.content);
	const uint32_t mode = facts_mode(&s->file);
	struct view_attr a;

	if (p->is_index)
		return equal || is_refreshed(p, s, base);
	/* Going back to the ancestor after seeing the other side is a decision. */
	return equal && !reg_saw(p->op.v, &s->head->o, &other->head->o) &&
	       (mode == facts_mode(&other->file) ||
		(!past_stat(p->op.v, base->inode, &a) && mode == a.mode)) &&
	       !undoes_edit(p->op.v, s, &base->h);
}

/* Return true if the author of o knew neither this file nor one that it has replaced. */
static bool is_new(struct view *v, const struct side *s, const struct origin *o)
{
	struct walk formers = history_formers(s->entry.s.n);
	struct inode_id file = s->file.id;
	auto_past known = {0};

	do {
		if (ancestor_common(v, file, o, &known))
			return false;
	} while (history_formers_next(v, &formers, &file));
	return true;
}

/* Return true if other was written on top of the edit in s.  I2 */
static bool is_replaced(struct view *v, const struct side *s, const struct side *other)
{
	const struct origin edit = unchanged_origin(v, s->file.id, s->head);

	if (!inode_equal(s->file.id, other->file.id))
		return reg_saw(v, &other->head->o, &edit) && is_revived(v, s, s->head);
	return edit.t != s->head->o.t && ancestor_descends(v, s->file.id, &other->head->o, &edit);
}

/* After the same work in git, two indexes differ only in their cached stat data. */
static bool is_same_index(struct pass *p, const struct side *s, const struct side *other)
{
	struct bytes own, others;
	enum err e = gitscan_read(&p->hooks->reader, s->file.id, s->head, false, &own);

	if (!e)
		e = gitscan_read(&p->hooks->reader, other->file.id, other->head, false, &others);
	p->progress->waits |= e == ERR_AGAIN;
	return !e && gitindex_equal(own, others);
}

/* base is NULL if the ancestor is unknown. */
static bool loses(struct pass *p, const struct side *s, const struct side *other,
		  const struct history_version *base)
{
	const bool same_file = inode_equal(s->file.id, other->file.id);
	struct view *v = p->op.v;

	for (uint32_t k = 0; !same_file && k < s->file.heads_count; k++)
		if (!manifest_equal(s->file.heads[k].content, s->head->content) &&
		    !is_leftover(v, s, &s->file.heads[k], other))
			return false; /* the file has a conflict of its own */
	if (name_id_compare(s->entry.s.n, other->entry.s.n) != 0)
		return !manifest_size(s->head->content) && is_new(v, s, &other->head->o) &&
		       is_new(v, other, &s->head->o);
	if (is_replaced(v, s, other) || (base && equals_base(p, s, other, base)))
		return true;
	return p->is_index && is_same_index(p, s, other);
}

/* ---- the repair ---- */

/* Repeat or drop the version of a side, together with the equal ones that it hides. */
static void replace_versions(struct op *op, const struct side *s, bool drop)
{
	struct dot bases[RECORD_BASES_MAX];
	struct record r = {.kind = REC_CONTENT, .inode = s->file.id};

	r.content.bases = bases;
	r.content.dropped = drop;
	if (!drop) {
		r.content.content = s->head->content;
		r.content.mtime_ns = s->head->mtime_ns;
	}
	for (uint32_t k = 0; k < MIN(s->file.heads_count, (uint32_t)RECORD_BASES_MAX); k++)
		if (manifest_equal(s->file.heads[k].content, s->head->content))
			bases[r.content.bases_count++] = s->file.heads[k].o.dot;
	pin_emit(op, &r);
}

struct origin unchanged_origin(struct view *v, struct inode_id file, const struct head *h)
{
	struct origin o = h->o, before[HISTORY_FOLLOWS_MAX];
	auto_past earlier = {0};

	while (history_follows(v, file, &o, before) &&
	       ancestor_version_at(v, file, before[0].dot, before[0].t, &earlier) &&
	       earlier.h.o.t < o.t && earlier.h.mtime_ns == h->mtime_ns &&
	       manifest_equal(earlier.h.content, h->content))
		o = earlier.h.o;
	return o;
}

static void repair(struct op *op, const struct side *copy, const struct side *holder,
		   bool copy_wins)
{
	const struct side *winner = copy_wins ? copy : holder, *loser = copy_wins ? holder : copy;
	const struct place at = pin_place(&holder->entry), aside = pin_place(&copy->entry);
	static const struct but none;

	if (copy->entry.s.kind == SHOWN_COPY) {
		if (copy_wins) /* I1 */
			replace_versions(op, winner, false);
		replace_versions(op, loser, true);
		return;
	}
	if (copy_wins || winner->entry.s.kept) /* I1 */
		pin_put(op, winner->entry.s.n, winner->file.id, &at, &aside, false);
	pin_remove_hidden(op, loser->entry.hidden, loser->entry.hidden_count, &none);
	pin_delete(op, loser->entry.s.n, loser->file.id, &aside);
}

/* A draft would be lost with its file, or would count as having seen the new version. */
static bool is_busy(struct pass *p, const struct side *s)
{
	const struct unchanged_hooks *hooks = p->hooks;
	bool busy = false;
	auto_inode hidden = {0};

	for (const struct head *h = s->file.heads; h < s->file.heads + s->file.heads_count; h++)
		busy |= hooks->is_busy(hooks->arg, s->file.id, h->o.dot) ||
			hooks->is_busy(hooks->arg, hash_copy_id(s->file.id, h->o.dot), h->o.dot);
	for (uint32_t k = 0; k < s->entry.hidden_count; k++)
		if (cells_inode(p->op.v, s->entry.hidden[k].i, &hidden) && hidden.heads_count)
			busy |= hooks->is_busy(hooks->arg, hidden.id, hidden.heads[0].o.dot);
	p->progress->busy |= busy;
	return busy;
}

/* Repair the conflict between the entry s and the one that has the name, if one of them loses. */
static bool examine(struct pass *p, const struct shown *s, struct bytes name)
{
	__attribute__((cleanup(side_fini))) struct side copy = {0}, holder = {0};
	const bool same_file = s->kind == SHOWN_COPY;
	struct view *v = p->op.v;
	auto_past found = {0};

	if (names_is_dated(name) || !load_side(v, s->at, gitscan_name_of(s), &copy) ||
	    !load_side(v, s->at, name, &holder) ||
	    same_file != inode_equal(copy.file.id, holder.file.id) ||
	    (same_file && (holder.entry.s.kept || holder.entry.hidden_count ||
			   manifest_equal(copy.head->content, holder.head->content))) ||
	    (!p->hooks->is_own(p->hooks->arg, copy.head->o.dot.inc) &&
	     !p->hooks->is_own(p->hooks->arg, holder.head->o.dot.inc)) ||
	    (p->is_git && bytes_equal(name, bytes_text("packed-refs"))))
		return false;
	skip_replaced(v, &copy, &holder);
	skip_replaced(v, &holder, &copy);
	p->is_index = p->is_git && bytes_equal(name, bytes_text("index"));
	const struct history_version *base = find_base(v, &copy, &holder, &found) ? &found : NULL;
	const bool copy_wins = !loses(p, &copy, &holder, base);
	const struct side *winner = copy_wins ? &copy : &holder,
			  *loser = copy_wins ? &holder : &copy;

	if ((copy_wins && !loses(p, loser, winner, base)) ||
	    (winner->entry.s.kept && is_revived(v, winner, winner->head)) || is_busy(p, loser))
		return false;
	repair(&p->op, &copy, &holder, copy_wins);
	/* A forged version can make the records void.  They must not be written again and again. */
	return place_lookup(v, s->at, gitscan_name_of(s), &copy.entry) == ERR_NOENT;
}

/* If git refreshes the index again before the repair, that pins the conflict copy. */
static void examine_pinned_index(struct pass *p, struct inode_id dir)
{
	auto_showing s = {0};

	if (!place_next(p->op.v, dir, bytes_text(INDEX_COPY), &s) &&
	    bytes_prefix(gitscan_name_of(&s.s), bytes_text(INDEX_COPY)) &&
	    gitscan_is_pinned(p->op.v, &s.s))
		(void)examine(p, &s.s, bytes_text("index"));
}

bool unchanged_is_lock_copy(struct bytes name)
{
	return names_is_dated(name) && toolfile_is(name, TOOLFILE_OFFICE_LOCK);
}

/* An office suite does not find its lock file under a conflict name, so the copy would stay.  It is
 * pinned if the other side has removed its own lock file already. */
static void remove_own_locks(struct pass *p, struct inode_id dir, const struct toolfile *lock)
{
	const struct bytes prefix = toolfile_prefix(lock);
	struct view *v = p->op.v;
	struct bytes name = prefix;
	struct shown s;

	for (uint32_t k = 0; k < LOCKS_MAX && pin_ok(&p->op) && !view_next(v, dir, name, &s); k++) {
		__attribute__((cleanup(side_fini))) struct side copy = {0};

		name = gitscan_name_of(&s);
		if (!bytes_prefix(name, prefix))
			return;
		if (unchanged_is_lock_copy(name) && (s.suffixed || gitscan_is_pinned(v, &s)) &&
		    load_side(v, dir, name, &copy) &&
		    p->hooks->is_own(p->hooks->arg, copy.head->o.dot.inc) &&
		    manifest_size(copy.head->content) <= lock->max_size && !is_busy(p, &copy))
			p->op.bad = local_unlink(v, p->op.e, dir, name);
	}
}

enum err unchanged_pass(struct view *v, const struct emitter *e,
			const struct unchanged_hooks *hooks, struct inode_id dir,
			struct unchanged *progress)
{
	struct gitdir_place git = {.area = GITDIR_OTHER};
	const bool in_git = gitdir_locate(v, dir, &git);
	struct pass p = {pin_begin(v, e), hooks, progress, in_git && git.area == GITDIR_TOP, false};

	progress->done = !p.is_git && git.area != GITDIR_OTHER; /* gitmerge.h has its own rules */
	for (uint32_t k = 0; k < PASS_CONFLICTS && !progress->done && pin_ok(&p.op); k++) {
		const struct bytes after = {progress->after, progress->after_len};
		const struct overlay *o;
		const struct showing *next = overlay_of(v, dir, &o) ? overlay_next(o, after) : NULL;

		progress->done = !next;
		if (!next)
			break;
		const struct shown s = next->s;
		const uint8_t *suffix = memchr(s.name, '(', s.name_len);
		const bool repaired = examine(&p, &s, (struct bytes){s.nominal, s.nominal_len});

		/* After a repair, go back to the first copy of that name. */
		progress->after_len = repaired && suffix ? (uint16_t)(suffix - s.name) : s.name_len;
		memcpy(progress->after, s.name, s.name_len);
	}
	if (progress->done && p.is_git && pin_ok(&p.op))
		examine_pinned_index(&p, dir);
	if (progress->done && !in_git) {
		const struct toolfile *lock = NULL;

		while ((lock = toolfile_next(lock, TOOLFILE_OFFICE_LOCK)))
			remove_own_locks(&p, dir, lock);
	}
	(void)pin_ok(&p.op);
	return p.op.bad;
}

enum err unchanged_list(struct view *v, struct ids *ret)
{
	struct walk w = {.prefix = rows_key_view(ROW_CONTESTED)};
	struct inode_id dir;
	struct bytes name;
	struct rd r;

	v->bad = ERR_OK;
	while (rows_each(v, &w, NULL))
		if (rows_key_place(&w.at, 2, &dir, &name, &r))
			rows_ids_push(v, ret, dir);
	return v->bad;
}
