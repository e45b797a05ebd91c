// SPDX-License-Identifier: MIT
/*
 * content_cut.c - from writes to versions
 *
 * Part of content.c (content_impl.h).  A cut gives the version its dot, clock and vector and asks
 * for sealing; when the manifest is known the content record is emitted under that dot, so an
 * unlink or an edit that came in meanwhile counts as unseen.
 */
#include "base/escape.h"
#include "replica/content/barrier.h"
#include "replica/content/close_record.h"
#include "replica/content/closes.h"
#include "replica/content/content_impl.h"
#include "replica/content/equal_copies.h"
#include "replica/content/outdated.h"
#include "replica/content/overtaken.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/write/recreate.h"

#define NAME_SHOWN 96 /* bytes, in a report */
#define UNKNOWN_NAME "removed file"
#define XATTR_BYTES_MAX (8u << 10) /* of a copy, which any ordinary step may write */
#define LOST_DIR_PREFIX "removed directory - "
/* From these limits on, a draft is taken for that of a disk image. */
#define SCATTERED_SEEKS 8
#define SCATTERED_BYTES (16U << 20)

static void journal_work(struct step *s, enum journal_kind kind, const struct work *w)
{
	size_t mark;
	struct wr *j = step_entry(s, kind, &mark);

	if (j) {
		wr_u64(j, w->no);
		step_entry_end(s, mark);
	}
}

enum err content_discard(struct content *c, struct step *s, struct file *f)
{
	const bool is_imported = f->import.no && !f->import.is_early && !f->version.inc;
	struct work *w = f->active;

	c->early.abandoned += w->early.has_blocks || is_imported;
	journal_work(s, J_DISCARD, w);
	enum err e = work_drop(c->k.kv, c->extents, w);
	f->active = NULL;
	c->works--;
	work_free(w);
	outbox_stir(c->k.outbox);
	return e;
}

static enum err restore_name(struct content *c, struct step *s, struct inode_id inode)
{
	const struct emitter em = outbox_emitter(c->k.outbox);

	outbox_begin(c->k.outbox, s);
	const enum err e = local_put_back(c->k.view, &em, inode);
	const enum err ended = outbox_end(c->k.outbox);

	return e ? e : ended;
}

static enum err emit_version(struct content *c, struct step *s, struct file *f,
			     struct bytes manifest)
{
	struct work *w = f->sealing;
	struct record r = {.kind = REC_CONTENT, .inode = f->inode};
	enum err e = content_file_base(f, manifest, w->at.dot);

	if (e)
		return e;
	r.content = (struct rec_content){.bases = w->bases,
					 .bases_count = w->bases_count,
					 .mtime_ns = w->mtime_ns,
					 .content = wr_view(&f->manifest)};
	w->at.span = (struct outbox_span){w->since, w->closed};
	const bool had_name = !content_is_unnamed(c, f->inode);

	e = outbox_emit_at(c->k.outbox, s, &w->at, &r);
	if (e || !had_name || !content_is_unnamed(c, f->inode))
		return e;
	/* The version has seen a removal, and has replaced the edit that kept the file.  It relied
	 * on a later name, which a rebuild has taken out of the tree since the commit. */
	return restore_name(c, s, f->inode);
}

static void journal_beside(struct step *s, const struct work *w, const struct place *at)
{
	size_t mark;
	struct wr *j = step_entry(s, J_BESIDE, &mark);

	if (j) {
		wr_u64(j, w->no);
		wr_u64(j, at->parent.inc);
		wr_u64(j, at->parent.op);
		wr_bytes(j, at->name);
		step_entry_end(s, mark);
	}
}

static enum err mark_beside(struct content *c, struct step *s, struct work *w,
			    const struct place *at)
{
	if (!w)
		return ERR_OK;
	journal_beside(s, w, at);
	return work_put_beside(c->k.kv, w, at);
}

/* Return true if a file has a closed draft that waits only for the ingestion of its previous one.
 */
static bool has_waiting_save(const struct file *f)
{
	if (!f->active || f->writers)
		return false;
	if (f->held) /* The database needs its journal. */
		return false;
	return f->sealing && f->sealing->at.t;
}

/* Let a closed draft that waits for an earlier version precede this device's removal of the file,
 * so that the history has the last save. */
static void reserve_last_save(struct content *c, struct step *s, struct file *f)
{
	if (!has_waiting_save(f))
		return;
	if (f->stale) /* Its drafts become conflict copies. */
		return;
	struct reserved *at = &f->sealing->next_at;

	outbox_reserve(c->k.outbox, s, at);
	saving_leave_room(c->k.outbox);
	vector_unref(at->vec);
	at->vec = NULL;
}

enum err content_beside(struct content *c, struct step *s, struct inode_id inode,
			const struct place *at)
{
	enum err e = ERR_OK;

	for (struct file *f = *content_bucket(c, inode); f && !e; f = f->next_by_inode) {
		if (!inode_equal(f->inode, inode))
			continue;
		f->robbed = false;
		e = content_cut_delayed(c, s, f);
		if (!e)
			reserve_last_save(c, s, f);
		if (e || !f->stale)
			continue;
		e = mark_beside(c, s, f->sealing, at);
		if (!e && !f->writers)
			e = mark_beside(c, s, f->active, at);
	}
	return e;
}

static enum err mark_once(struct content *c, struct step *s, struct work *w, const struct place *at)
{
	return w && w->beside ? ERR_OK : mark_beside(c, s, w, at);
}

enum err content_mark_old_place(struct content *c, struct step *s, struct file *f)
{
	const struct shown *old = f->old_place;

	if (!old)
		return ERR_OK;
	const struct place at = {old->at, {old->name, old->name_len}};
	const enum err e = mark_once(c, s, f->sealing, &at);

	return e ? e : mark_once(c, s, f->active, &at);
}

bool content_would_save_as_copy(struct content *c, const struct file *f)
{
	return f->old_place && content_is_unnamed(c, f->inode);
}

static bool may_be_written(const struct file *f)
{
	return !f->sidecar && !f->image && (f->writers || f->active || f->sealing);
}

static enum err remember_place(struct file *f, const struct place *at)
{
	if (!f->old_place)
		f->old_place = malloc(sizeof(*f->old_place));
	if (!f->old_place)
		return fail(ERR_NOMEM);
	*f->old_place = (struct shown){.at = at->parent, .name_len = (uint16_t)at->name.len};
	memcpy(f->old_place->name, at->name.at, at->name.len);
	return ERR_OK;
}

enum err content_keep_place_of_copy(struct file *f)
{
	struct place at = {INODE_ROOT, bytes_text(UNKNOWN_NAME)};

	if (f->copy)
		at = (struct place){f->copy->at, {f->copy->nominal, f->copy->nominal_len}};
	return f->old_place ? ERR_OK : remember_place(f, &at);
}

static void forget_place(struct file *f)
{
	free(f->old_place);
	f->old_place = NULL;
	wr_fini(&f->old_xattrs);
	wr_fini(&f->old_excess);
}

/* Remember what a conflict copy needs, in case the next tree lacks the file. */
static enum err remember_for_copy(struct content *c, struct file *f, const struct place *at)
{
	auto_recreation now = {0};

	if (!recreate_describe(c->k.view, f->inode, XATTR_BYTES_MAX, &now)) {
		wr_reset(&f->old_xattrs);
		wr_bytes(&f->old_xattrs, now.what.xattrs);
		wr_reset(&f->old_excess);
		wr_bytes(&f->old_excess, wr_view(&now.excess));
	}
	return f->old_xattrs.bad ? fail(ERR_NOMEM) : remember_place(f, at);
}

static enum err set_old_place(struct content *c, struct step *s, struct file *f,
			      const struct place *at)
{
	const enum err e = remember_for_copy(c, f, at);

	return e ? e : content_mark_old_place(c, s, f);
}

/* Return the last place of a file that is not shown.  The name may point into row. */
static struct place last_place(struct content *c, const struct file *f, struct place_row *row)
{
	auto_inode inode = {0};

	if (cells_inode(c->k.view, f->inode, &inode) && reg_last_name(c->k.view, &inode, row))
		return (struct place){row->parent, {row->name, row->name_len}};
	return (struct place){INODE_ROOT, bytes_text(UNKNOWN_NAME)};
}

enum err content_place_before_rebuild(struct content *c, struct file *f)
{
	struct place_row row;
	struct shown now;

	if (f->old_place || f->copy || !may_be_written(f))
		return ERR_OK;
	if (!view_find(c->k.view, f->inode, &now))
		return remember_for_copy(c, f, &(struct place){now.at, {now.name, now.name_len}});
	if (!f->named)
		return ERR_OK;
	/* It has a name that the tree does not show, so no user has removed it. */
	const struct place at = last_place(c, f, &row);

	return remember_for_copy(c, f, &at);
}

/*
 * Protect an uncommitted draft from a crash if the new tree has taken its file's last name.  The
 * next start could not tell it from the draft of an unlinked file.  A swap cannot write to the
 * journal, but its rows are committed together, and a start without them repeats the rebuild.
 * content_protect_new_draft() covers a file that has no name before that rebuild either.
 */
static enum err protect_draft(struct content *c, const struct file *f)
{
	const struct shown *old = f->old_place;
	struct place at = {INODE_ROOT, bytes_text(UNKNOWN_NAME)};

	if (!f->active || f->active->beside || !(f->named || content_is_owed(c, f)) ||
	    !may_be_written(f) || !content_is_unnamed(c, f->inode))
		return ERR_OK;
	if (old)
		at = (struct place){old->at, {old->name, old->name_len}};
	return work_store_beside(c->k.kv, f->active, &at);
}

enum err content_protect_new_draft(struct content *c, struct step *s, const struct file *f)
{
	struct shown now;

	if (f->active->beside || !outbox_has_unapplied(c->k.outbox) ||
	    view_find(c->k.view, f->inode, &now))
		return ERR_OK;
	const struct place at = {now.at, {now.name, now.name_len}};

	/* The draft in memory gets no mark, so an unlink still discards it. */
	journal_beside(s, f->active, &at);
	return work_store_beside(c->k.kv, f->active, &at);
}

/* Return true if a quarantine may have taken the file's last name.  This device may have
 * acknowledged the removal that now counts, so a checkpoint can drop the inode at any time. */
static bool is_unnamed_by_quarantine(struct content *c, const struct file *f)
{
	return f->named && !c->ended && outbox_has_unapplied(c->k.outbox) &&
	       content_is_unnamed(c, f->inode);
}

/*
 * Return true if the rebuild at a start has taken the last name of a file that is being written.
 * A replay repeats no rebuild, so the old tree may be much older than the one that the writer saw.
 * A version with its vector could undo removals that this device has made or acknowledged.
 */
static bool is_unnamed_at_start(struct content *c, const struct file *f)
{
	if (c->has_started)
		return false;
	if (!f->active && !f->writers) /* A committed draft has its vector already. */
		return false;
	if (f->robbed) /* The previous daemon has handed over the right vector. */
		return false;
	return f->named && !c->ended && content_is_unnamed(c, f->inode);
}

enum err content_place_after_rebuild(struct content *c, struct file *f)
{
	const enum err e = protect_draft(c, f);
	struct view_attr attr;

	if (e || !f->old_place || c->is_paused) /* a load ends with content_review_places() */
		return e;
	const bool needs_copy = is_unnamed_by_quarantine(c, f) || is_unnamed_at_start(c, f);

	if (needs_copy)
		f->named = f->robbed = f->owed = false; /* so that a version becomes a copy */
	if (needs_copy || view_stat(c->k.view, f->inode, &attr))
		content_note_due(c, 0); /* a swap cannot write to the journal, but a tick can */
	else if (f->named || !content_is_unnamed(c, f->inode))
		forget_place(f);
	return ERR_OK;
}

/* Return true if another device has removed a file, and a draft of this one would bring it back. */
static bool may_come_back(struct content *c, const struct file *f)
{
	return f->robbed ||
	       (f->sealing && !view_removed_by(c->k.view, f->inode, outbox_is_own, c->k.outbox));
}

static enum err note_last_name(struct content *c, struct step *s, struct file *f)
{
	struct place_row row;
	const struct place at = last_place(c, f, &row);

	return set_old_place(c, s, f, &at);
}

enum err content_note_places(struct content *c, struct step *s)
{
	enum err e = ERR_OK;

	for (struct file *f = content_after(c, NULL); f && !e; f = content_after(c, f)) {
		struct shown now;

		if (!may_be_written(f))
			continue;
		if (!view_find(c->k.view, f->inode, &now))
			e = set_old_place(c, s, f,
					  &(struct place){now.at, {now.name, now.name_len}});
		else if (may_come_back(c, f))
			e = note_last_name(c, s, f);
	}
	return e;
}

enum err content_note_place(struct content *c, struct step *s, struct inode_id inode,
			    const struct place *at)
{
	enum err e = ERR_OK;

	for (struct file *f = *content_bucket(c, inode); f && !e; f = f->next_by_inode)
		if (inode_equal(f->inode, inode) && may_be_written(f) && !f->old_place)
			e = set_old_place(c, s, f, at);
	return e;
}

void content_review_places(struct content *c)
{
	for (struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		if (f->old_place && content_is_unnamed(c, f->inode)) {
			/* The inode may have no name at all, and then no version brings one back.
			 */
			f->robbed = f->owed = false;
			continue;
		}
		forget_place(f);
	}
}

void content_pause(struct content *c, bool is_paused)
{
	c->is_paused = is_paused;
}

/* Describe the file of a draft.  If the tree lacks it, the open file knows more than the history.
 */
static enum err describe(struct content *c, const struct file *f, struct recreation *ret)
{
	struct make *what = &ret->what;
	struct view_attr a;

	*what = (struct make){.type = TYPE_FILE, .mode = 0644};
	const enum err e = recreate_describe(c->k.view, f->inode, XATTR_BYTES_MAX, ret);

	if (f->was.type && view_stat(c->k.view, f->inode, &a)) {
		what->mode = f->was.mode;
		what->has_owner = f->was.has_owner;
		what->uid = f->was.uid;
		what->gid = f->was.gid;
		if (f->old_xattrs.len)
			what->xattrs = wr_view(&f->old_xattrs);
		wr_bytes(&ret->excess, wr_view(&f->old_excess));
		ret->id = f->inode;
	}
	what->content = wr_view(&f->manifest);
	what->mtime_ns = f->sealing->mtime_ns;
	return e == ERR_NOENT ? ERR_OK : e;
}

/* Save a draft whose file is gone as a new file, which is listed as a conflict.  If its directory
 * is gone, the copy goes into the root.  A prefix then keeps "resolve" from taking it for a version
 * of an unrelated file there. */
static enum err emit_beside(struct content *c, struct step *s, const struct file *f)
{
	const struct work *w = f->sealing;
	struct emitter em = outbox_emitter(c->k.outbox);
	uint8_t prefixed[sizeof(LOST_DIR_PREFIX) + NAME_BYTES_MAX] = LOST_DIR_PREFIX;
	struct recreate_name name = {{INODE_ROOT, bytes_text(UNKNOWN_NAME)},
				     c->k.device_name,
				     w->at.t,
				     .salt = {w->at.dot.inc, w->at.dot.op}};
	auto_recreation old = {0};
	struct inode_id made;
	enum err e = describe(c, f, &old);

	if (e)
		return e;
	if (w->beside && view_is_shown(c->k.view, w->beside_dir)) {
		name.beside = (struct place){w->beside_dir, {w->beside_name, w->beside_len}};
	} else if (w->beside) {
		memcpy(prefixed + strlen(LOST_DIR_PREFIX), w->beside_name, w->beside_len);
		name.beside.name =
			(struct bytes){prefixed, strlen(LOST_DIR_PREFIX) + w->beside_len};
	}
	recreate_warn(c->k.view, &old, name.beside.name);
	outbox_begin(c->k.outbox, s);
	e = recreate_copy(c->k.view, &em, &name, &old.what, &made);
	enum err e2 = outbox_end(c->k.outbox);
	return e ? e : e2;
}

enum err content_finish(struct content *c, struct file *f)
{
	struct work *w = f->sealing;
	enum err e = work_drop(c->k.kv, c->extents, w);

	if (!e && close_record_was_open(w->at.t))
		e = closes_note_version(c, f->inode);
	if (!f->writers)
		closes_review(c, f->inode);
	if (w->at.t) {
		vector_unref(f->seen);
		f->seen = vector_ref(w->at.vec);
		f->seen_known = true;
		/* A version that this device has removed itself brings no name back. */
		f->robbed = f->robbed && content_is_unnamed(c, f->inode);
	}
	f->sealing = NULL;
	c->works--;
	work_free(w);
	outbox_stir(c->k.outbox);
	if (f->active && !e) {
		f->active->over = 0;
		f->active->base_version = f->version;
		wr_reset(&f->active->base);
		wr_bytes(&f->active->base, wr_view(&f->manifest));
		e = f->active->base.bad ? fail(ERR_NOMEM) : work_store_static(c->k.kv, f->active);
		if (!e)
			e = work_store(c->k.kv, f->active);
	}
	return e;
}

enum err content_uncut(struct content *c, struct file *f)
{
	struct work *w = f->sealing, *over = f->active;

	vector_unref(w->at.vec);
	w->at = (struct reserved){0};
	w->cut = w->is_due = false;
	f->active = w;
	f->sealing = NULL;
	if (w->is_flushed) /* its file may have left the list while the draft was committed */
		content_list_flushed(c, f);
	if (!over)
		return work_store(c->k.kv, w);
	enum err e = work_absorb(c->k.kv, c->extents, w, over);
	c->works--;
	work_free(over);
	return e;
}

enum err content_note_piece(struct content *c, const struct entry *e, struct bytes plain)
{
	enum err err = mapping_put_known(c->k.kv, e);

	if (!err && e->kind == ENTRY_NODE)
		err = mapping_put_node(c->k.kv, &e->name, plain);
	return err;
}

/* Count u32, then for each new piece: entry, length u32, a node's plaintext.  ev NULL: none. */
static enum err put_pieces(struct content *c, struct wr *j, const struct event *ev)
{
	const uint32_t count = ev ? ev->sealed.pieces_count : 0;
	enum err e = ERR_OK;

	wr_u32(j, count);
	for (uint32_t k = 0; k < count && !e; k++) {
		const struct sealed_piece *p = &ev->sealed.pieces[k];
		entry_encode(j, &p->entry);
		wr_u32(j, (uint32_t)p->plain.len);
		wr_bytes(j, p->plain);
		uint8_t kind = p->entry.kind == ENTRY_NODE ? SEAL_NODE : SEAL_CHUNK;
		if (p->addr != REUSE_ADDR)
			e = mapping_put_piece(c->k.kv, &p->entry.name, kind, p->addr,
					      p->entry.stored);
		if (!e)
			e = content_note_piece(c, &p->entry, p->plain);
	}
	return e;
}

enum err content_journal_pieces(struct content *c, struct step *s, const struct event *ev)
{
	size_t mark;
	enum err e = put_pieces(c, step_entry(s, J_PIECES, &mark), ev);

	step_entry_end(s, mark);
	return e;
}

/* Body of J_SEALED and J_STAGED: work u64, manifest length u32, manifest, pieces. */
static enum err journal_sealed(struct content *c, struct step *s, enum journal_kind kind,
			       const struct work *w, struct bytes manifest, const struct event *ev)
{
	size_t mark;
	struct wr *j = step_entry(s, kind, &mark);

	wr_u64(j, w->no);
	wr_u32(j, (uint32_t)manifest.len);
	wr_bytes(j, manifest);
	enum err e = put_pieces(c, j, ev);
	step_entry_end(s, mark);
	return e;
}

/* Whether a version of inode is being sealed, over whichever version it was written. */
static bool is_sealing(struct content *c, struct inode_id inode)
{
	for (struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if ((f->sealing || f->imaging) && inode_equal(f->inode, inode))
			return true;
	return false;
}

void content_wake(struct content *c, const struct step *s, struct inode_id inode)
{
	for (struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (f->active && !f->sidecar)
			content_note_due(c, s->now);
}

/* Return true if the tree has no inode with this id.  view_stat() cannot tell: a file that was made
 * from a conflict copy is shown as that copy again if a load or a rebuild drops its creation. */
static bool lacks_inode(struct content *c, struct inode_id inode)
{
	struct view_attr a;
	auto_inode row = {0};
	const enum err e = view_stat(c->k.view, inode, &a);

	return e ? e == ERR_NOENT : inode_derived(inode) && !cells_inode(c->k.view, inode, &row);
}

/* Return true if a checkpoint has dropped an inode, so that no record can refer to it.  The records
 * of an incarnation that has ended are published anyway, for quarantine. */
static bool is_dropped(struct content *c, struct inode_id inode)
{
	return !c->ended && lacks_inode(c, inode);
}

/* Return true if the tree lacks an inode only until the next rebuild decides on it.  The tree hides
 * the unpublished records of an incarnation that has ended, but the next one may publish them. */
static bool awaits_rebuild(struct content *c, struct inode_id inode)
{
	return c->ended && !outbox_is_limited(c->k.outbox) && lacks_inode(c, inode);
}

/*
 * Return true if no vector lets a draft bring its removed file back.  A restored store may have got
 * the file from records that the members accepted in another bundle.  The draft's vector lacks that
 * bundle, and adding it could make the version see the removal.
 */
static bool cannot_revive(struct content *c, const struct file *f)
{
	return !c->ended && content_is_unnamed(c, f->inode) &&
	       outbox_misses_creation(c->k.outbox, f->sealing->at.vec, f->inode);
}

static void retry_later(struct content *c, const struct step *s, struct work *w)
{
	w->retry_usec = s->now + CONTENT_RETRY_USEC;
	content_note_due(c, w->retry_usec);
}

/* Return true if the place that reserve_last_save() has chosen still suits the active draft. */
static bool has_last_save(struct content *c, const struct file *f)
{
	const struct work *w = f->sealing;

	if (!w->next_at.t)
		return false;
	if (w->next_at.dot.inc != w->at.dot.inc || w->next_at.dot.op < w->at.dot.op)
		return false; /* The previous version has got a later dot since. */
	if (!has_waiting_save(f))
		return false;
	if (f->active->beside) /* It becomes a conflict copy. */
		return false;
	return !c->ended && content_is_gone(c, f->inode);
}

static enum err commit_last_save(struct content *c, struct step *s, struct file *f,
				 const struct reserved *at);

static enum err finish_live(struct content *c, struct step *s, struct file *f,
			    struct bytes manifest, const struct event *ev)
{
	const struct work *w = f->sealing;
	/* A checkpoint or a rollback often ends in the image that was published.  Another version
	 * of that would conflict with what other devices have written since. */
	const bool is_no_version = !w->at.t || (w->held && !content_is_unnamed(c, f->inode) &&
						content_is_version(c, f, manifest));
	const bool is_outdated = !is_no_version && outdated_would_displace(c, f, manifest);
	const bool staged = is_no_version || is_outdated;
	const bool was_robbed = f->robbed;
	const bool beside = !staged && (is_dropped(c, f->inode) || cannot_revive(c, f) ||
					(w->beside && content_is_gone(c, f->inode)));

	if (!staged && !beside && awaits_rebuild(c, f->inode)) {
		retry_later(c, s, f->sealing);
		return ev ? content_journal_pieces(c, s, ev) : ERR_OK;
	}
	const bool precedes_last_save = !staged && !beside && has_last_save(c, f);
	const struct reserved next_at = w->next_at;
	enum err e = journal_sealed(c, s, staged ? J_STAGED : J_SEALED, w, manifest, ev);

	if (!e && beside)
		e = content_file_base(f, manifest, f->sealing->at.dot);
	if (!e && beside)
		e = emit_beside(c, s, f);
	else if (!e && staged)
		e = content_file_base(f, manifest, f->version);
	else if (!e)
		e = emit_version(c, s, f, manifest);
	if (!e && is_outdated)
		e = outdated_save_copy(c, s, f, wr_view(&f->manifest), w->mtime_ns);
	if (!e)
		e = content_finish(c, f);
	barrier_ingested(s, f);
	content_wake(c, s, f->inode); /* what was written over other versions meanwhile */
	if (!e && precedes_last_save)
		return commit_last_save(c, s, f, &next_at);
	/* A closed draft needs the vector of this version: see vector_at_close(). */
	const bool is_urgent = was_robbed && f->active && f->active->closed;

	if (!e && (is_urgent || (!f->writers && !content_is_delayed(f))))
		return content_cut(c, s, f);
	content_settle(c, f);
	return e;
}

enum err content_ask_to_seal(struct content *c, struct step *s, struct work *w)
{
	struct wr empty = {0};
	enum err e;

	w->retry_usec = 0;
	w->begun_usec = s->now;
	if (c->is_paused) {
		retry_later(c, s, w);
		return ERR_OK;
	}
	if (w->size == 0) {
		struct file *f = content_file_of_work(c, w->no);
		manifest_inline(&empty, (struct bytes){0});
		e = empty.bad ? fail(ERR_NOMEM) : finish_live(c, s, f, wr_view(&empty), NULL);
		wr_fini(&empty);
		return e;
	}
	struct action *a = step_act(s, ACT_SEAL);

	if (!a)
		return fail(ERR_NOMEM);
	a->seal.work = w->no;
	return ERR_OK;
}

void content_set_base_hook(struct content *c, content_base_hook *hook, void *arg)
{
	c->spares_base = hook;
	c->spares_base_arg = arg;
}

/* Return true if a draft shows no byte of its base. */
static bool covers_base(const struct work *w)
{
	return !work_inherited(w) || w->sum.written + w->sum.zeros >= w->size;
}

/* Return true if the draft shows no byte of the visible version. */
static bool overwrites_all(const struct file *f, const struct view_attr *visible)
{
	return covers_base(f->active) || !manifest_equal(visible->content, content_origin(f));
}

/* Return true if nobody here has seen the visible version, which then stays as a conflict copy. */
static bool spares_base(struct content *c, const struct file *f, bool is_whole,
			struct dot *ret_base)
{
	if (overtaken_spares_base(c, f, is_whole, ret_base))
		return true;
	return is_whole && c->spares_base &&
	       c->spares_base(c->spares_base_arg, f->inode, f->writer, ret_base);
}

/* What the new version replaces: the version the file stands on, and what hides behind it. */
static enum err find_bases(struct content *c, struct file *f)
{
	struct work *w = f->active;
	struct view_attr a;
	enum err e = view_stat(c->k.view, f->inode, &a);

	w->bases[0] = f->version;
	w->bases_count = !e && f->version.inc;
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	if (dot_compare(a.version, f->version) != 0)
		return ERR_OK;
	if (f->version.inc && !w->held && spares_base(c, f, overwrites_all(f, &a), &w->bases[0])) {
		w->bases_count = w->bases[0].inc != 0;
		equal_copies_note_spared(c, f->inode, f->version);
		return ERR_OK;
	}
	return view_bases(c->k.view, f->inode, w->bases, WORK_BASES_MAX, &w->bases_count);
}

bool content_is_owed(const struct content *c, const struct file *f)
{
	return f->robbed || (f->owed && c->ended);
}

bool content_is_gone(struct content *c, struct inode_id i)
{
	bool owed = false;

	if (!content_is_unnamed(c, i))
		return false;
	for (const struct file *f = *content_bucket(c, i); f; f = f->next_by_inode)
		owed |= content_is_owed(c, f) && inode_equal(f->inode, i);
	return !owed;
}

void content_note_name(struct content *c, struct file *f)
{
	struct shown s;

	f->named = !content_is_unnamed(c, f->inode);
	if (f->named)
		f->kept = view_find(c->k.view, f->inode, &s) == ERR_OK &&
			  (s.kept || s.kind == SHOWN_COPY);
}

/* The dot, clock and vector that a version was given, for good. */
static enum err note_cut(struct content *c, struct step *s, struct work *w)
{
	size_t mark;
	struct wr *j = step_entry(s, J_CUT, &mark);

	if (j) {
		wr_u64(j, w->no);
		work_write_cut(j, w);
		step_entry_end(s, mark);
	}
	return work_store(c->k.kv, w);
}

enum err content_cut_again(struct content *c, struct step *s, struct work *w)
{
	const struct dot had = w->at.dot;
	enum err e = outbox_reserve_again(c->k.outbox, &w->at);

	return e || dot_compare(had, w->at.dot) == 0 ? e : note_cut(c, s, w);
}

static int64_t ctime_ms(struct content *c, struct inode_id inode)
{
	struct view_attr a;

	return view_stat(c->k.view, inode, &a) ? 0 : a.ctime_ns / 1000000;
}

enum err content_stage(struct content *c, struct step *s, struct file *f)
{
	struct work *w = f->active;

	w->cut = true;
	w->delayed = false;
	f->sealing = w;
	f->active = NULL;
	enum err e = note_cut(c, s, w);
	if (!e) /* the staged bytes remain to be published, so the file keeps a draft */
		e = f->sidecar ? content_begin_work(c, s, f) : content_hold(c, s, f);
	return e ? e : content_ask_to_seal(c, s, w);
}

enum err content_set_version(struct content *c, struct file *f, struct dot version)
{
	const enum err e = closes_note_version(c, f->inode); /* It may be an image. */

	f->version = f->active->base_version = version;
	return e ? e : work_store_static(c->k.kv, f->active);
}

enum err content_emit_image(struct content *c, struct step *s, struct file *f,
			    struct bytes manifest, int64_t mtime_ns)
{
	const struct emitter em = outbox_emitter(c->k.outbox);
	struct record r = {.kind = REC_CONTENT, .inode = f->inode};
	struct reserved at = {0};
	size_t mark;

	outbox_begin(c->k.outbox, s);
	enum err e = outdated_edit(c, &em, f);
	const enum err ended = outbox_end(c->k.outbox);
	if (!e && !ended && f->writers)
		e = closes_promise(c, s, f->inode);
	if (!e && !ended)
		e = find_bases(c, f);
	if (e || ended)
		return e ? e : ended;
	outbox_reserve(c->k.outbox, s, &at);
	if (f->writers)
		saving_mark_image(c->k.outbox, &at);
	at.span.since = f->version.inc ? at.t : 0; /* records wait only for the first image */
	struct wr *j = step_entry(s, J_IMAGE, &mark);
	wr_u64(j, f->active->no);
	wr_u64(j, at.dot.inc);
	wr_u64(j, at.dot.op);
	step_entry_end(s, mark);
	r.content = (struct rec_content){.bases = f->active->bases,
					 .bases_count = f->active->bases_count,
					 .mtime_ns = mtime_ns,
					 .content = manifest};
	e = content_set_version(c, f, at.dot);
	if (!e)
		e = outbox_emit_at(c->k.outbox, s, &at, &r);
	vector_unref(at.vec);
	return e;
}

/* Return true if only other devices have removed a file.  A crash loses f->robbed. */
static bool was_taken_by_others(struct content *c, const struct file *f)
{
	return !f->sidecar && view_removed_by(c->k.view, f->inode, outbox_is_foreign, c->k.outbox);
}

/*
 * Choose an earlier vector for a draft that is published at its close.  The version passes the
 * names that its file got later.  If it had seen a removal that only such a name makes up for, the
 * file would vanish on other devices until that name arrives.  *ret is borrowed from an unpublished
 * record, so this device has acknowledged nothing beyond it.  Return false if none is needed.
 */
static bool vector_at_close(struct content *c, const struct file *f, const struct vector **ret)
{
	struct shown now;

	if (!f->active->closed)
		return false;
	if (outbox_name_after(c->k.outbox, f->inode, f->active->closed, ret))
		return true;
	/* If the previous version has brought the file back, this commit gives it a name. */
	*ret = f->seen;
	return f->seen_known && !view_find(c->k.view, f->inode, &now) && now.kept &&
	       outbox_has(c->k.outbox, f->version);
}

static void mark_version(struct content *c, const struct step *s, struct file *f)
{
	saving_mark(&f->saving, &(struct saving_commit){.view = c->k.view,
							.outbox = c->k.outbox,
							.draft = f->active,
							.version = f->version,
							.base = content_origin(f),
							.has_writers = f->writers > 0,
							.is_database = f->stays || f->active->held,
							.now_usec = s->now,
							.start_t = c->start_t});
}

/* Start the ingestion of the active draft, which has its dot, clock and vector. */
static enum err start_ingestion(struct content *c, struct step *s, struct file *f)
{
	struct work *w = f->active;

	mark_version(c, s, f);
	overtaken_note_commit(c, f, covers_base(w));
	w->cut = true;
	f->sealing = w;
	f->opened = c->opened;
	f->active = NULL;
	enum err e = note_cut(c, s, w);
	if (!e)
		e = barrier_committed(c, s, f);
	return e ? e : content_ask_to_seal(c, s, w);
}

/* Commit the draft of a removed file at a reserved place, just after the previous version. */
static enum err commit_last_save(struct content *c, struct step *s, struct file *f,
				 const struct reserved *at)
{
	struct work *w = f->active;
	const enum err e = find_bases(c, f);

	if (e)
		return e;
	assert(f->seen_known); /* It is the vector of the previous version. */
	w->at = *at;
	w->at.vec = vector_ref(f->seen);
	w->delayed = w->is_due = false;
	if (w->changed_ms)
		w->at.wall_ms = w->changed_ms;
	return start_ingestion(c, s, f);
}

/* Give the active draft its dot, clock and vector, and start its ingestion. */
static enum err commit(struct content *c, struct step *s, struct file *f, bool gone)
{
	struct work *w = f->active;
	const struct vector *earlier = NULL;
	bool is_earlier = vector_at_close(c, f, &earlier);
	struct emitter em = outbox_emitter(c->k.outbox);
	outbox_begin(c->k.outbox, s);
	enum err e = gone ? ERR_OK : outdated_edit(c, &em, f);
	/* The version has seen an earlier removal, which is all that counts if the last is
	 * rejected.  A conflict copy became a file only with its removal, so its version must not
	 * claim to precede that. */
	if (!e && f->robbed && f->kept && content_is_unnamed(c, f->inode)) {
		e = local_put_back(c->k.view, &em, f->inode);
		c->relinked = true;
	}
	enum err e2 = outbox_end(c->k.outbox);
	e = e ? e : e2;
	if (!e && f->writers)
		e = closes_promise(c, s, f->inode);
	if (!e)
		e = find_bases(c, f);
	if (e)
		return e;
	/* It has no name here for want of the version before, which a removal had not seen, or
	 * because one came when the view was made again: nor has this version seen that. */
	if (!gone && f->seen_known && content_is_unnamed(c, f->inode)) {
		earlier = f->seen;
		is_earlier = true;
	}
	if (is_earlier)
		e = outbox_reserve_earlier(c->k.outbox, s, earlier, &w->at);
	else
		outbox_reserve(c->k.outbox, s, &w->at);
	if (e)
		return e;
	if (w->changed_ms) /* closing changes no file's ctime */
		w->at.wall_ms = MAX(w->changed_ms, MIN(ctime_ms(c, f->inode), s->wall_ms));
	return start_ingestion(c, s, f);
}

struct commit_facts content_commit_facts(struct content *c, const struct file *f, uint64_t now)
{
	const struct work *w = f->active;
	struct commit_facts facts = {.is_sidecar = f->sidecar != nullptr,
				     .has_hot_journal = f->held,
				     .is_imaging = f->imaging,
				     .has_writers = f->writers > 0,
				     .now_usec = now,
				     .ingestion_usec = f->seal_usec};

	if (!w)
		return facts;
	facts.has_draft = true;
	facts.is_withheld = content_is_withheld(f);
	facts.is_in_append_run = w->delayed && !facts.is_withheld;
	facts.is_scattered = w->seeks >= SCATTERED_SEEKS && w->size >= SCATTERED_BYTES;
	facts.is_ingested_early = content_early_draft(f, f->import.no) != nullptr;
	facts.may_be_moving = c->first_versions.moves && w->early.has_blocks;
	facts.has_earlier_version = is_sealing(c, f->inode);
	facts.has_flushed_files = w->is_due;
	facts.written = w->sum.written;
	facts.first_usec = w->first_usec;
	facts.last_usec = w->last_usec;
	facts.quiet_usec = quiet_due(f->quiet, w->last_usec);
	return facts;
}

uint64_t content_commit_due(struct content *c, const struct file *f, uint64_t now)
{
	const struct commit_facts facts = content_commit_facts(c, f, now);

	return commit_wait_due(&facts);
}

/* Return why a commit that is requested now must wait. */
static enum commit_wait wait_of_request(struct content *c, const struct step *s,
					const struct file *f)
{
	struct commit_facts facts = content_commit_facts(c, f, s->now);

	facts.is_requested = true;
	if (f->sidecar && sidecars_is_removed(f->sidecar)) /* The request discards its draft. */
		facts.is_sidecar = false;
	return commit_wait_decide(&facts);
}

/* Turn what was written since the last version into one; nothing to do without.
 * This may free a file that is not open: its draft may be discarded, and an empty one becomes a
 * version at once. */
enum err content_cut(struct content *c, struct step *s, struct file *f)
{
	struct work *w = f->active;

	if (w)
		w->delayed = false;
	const enum commit_wait wait = wait_of_request(c, s, f);

	if (wait == COMMIT_SIDECAR || wait == COMMIT_HOT_JOURNAL || wait == COMMIT_IMAGING)
		return ERR_OK;
	if (wait == COMMIT_NO_DRAFT || wait == COMMIT_EARLIER_VERSION) { /* see content_wake() */
		f->owed |= w && !f->writers && !content_is_unnamed(c, f->inode);
		content_settle(c, f);
		return ERR_OK;
	}
	assert(w && (wait == COMMIT_READY || wait == COMMIT_FLUSHED_FILES));
	bool gone = content_is_gone(c, f->inode);
	const enum err marked = gone && !f->old_place && was_taken_by_others(c, f)
					? note_last_name(c, s, f)
					: content_mark_old_place(c, s, f);
	if (marked)
		return marked;
	if (gone && !w->beside) {
		enum err e = f->opens ? ERR_OK : content_discard(c, s, f);
		content_settle(c, f);
		return e;
	}
	const enum err e = c->flushed.before_commit ? c->flushed.before_commit(c, s, f) : ERR_OK;

	if (e)
		return e;
	if (wait_of_request(c, s, f) == COMMIT_READY)
		return commit(c, s, f, gone);
	f->owed |= !f->writers;
	return ERR_OK;
}

enum err content_cut_delayed(struct content *c, struct step *s, struct file *f)
{
	return content_is_delayed(f) && !content_is_gone(c, f->inode) ? content_cut(c, s, f)
								      : ERR_OK;
}

bool content_take_relinked(struct content *c)
{
	const bool relinked = c->relinked;

	c->relinked = false;
	return relinked;
}

enum err content_mark_robbed(struct content *c, struct step *s, struct file *f)
{
	struct place_row row;

	if (!f->active || was_taken_by_others(c, f))
		return ERR_OK;
	const struct place at = last_place(c, f, &row);

	return mark_once(c, s, f->active, &at);
}

enum err content_cut_robbed(struct content *c, struct step *s, struct file *f)
{
	if (!f->robbed || !content_is_unnamed(c, f->inode))
		return ERR_OK;
	const enum err e = f->sealing ? ERR_OK : content_cut(c, s, f);

	return e ? e : content_mark_robbed(c, s, f);
}

/* Who holds a file that a removal is about to take may write to it later, not having seen that. */
static enum err note_holders(struct content *c, struct inode_id i)
{
	enum err e = ERR_OK;

	for (struct file *f = *content_bucket(c, i); f && !e; f = f->next_by_inode) {
		const struct vector *seen;
		if (!inode_equal(f->inode, i) || content_is_unnamed(c, i))
			continue;
		content_note_name(c, f);
		c->removing = true;
		if (!f->writers && !f->active) /* a closed draft may wait for an earlier version */
			continue;
		e = outbox_seen(c->k.outbox, &seen);
		if (e)
			break;
		vector_unref(f->seen);
		f->seen = seen;
		f->seen_known = true;
	}
	return e;
}

static enum err cut_inode(struct content *c, struct step *s, struct inode_id i)
{
	enum err e = ERR_OK;

	for (struct file *f = *content_bucket(c, i), *next; f && !e; f = next) {
		next = f->next_by_inode;
		if (f->active && inode_equal(f->inode, i) && !content_is_unnamed(c, i))
			e = content_cut(c, s, f);
	}
	return e;
}

enum err content_cut_before(struct content *c, struct step *s, const struct bundle *b,
			    bool may_commit)
{
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < b->count && c->files && !e; k++) {
		const struct record *r = &b->records[k];
		if (r->kind != REC_LINK)
			continue;
		overtaken_note_link(c, r->inode);
		if (r->link.has_place)
			continue;
		e = may_commit ? cut_inode(c, s, r->inode) : ERR_OK;
		if (!e)
			e = note_holders(c, r->inode);
	}
	return e;
}

/* Whether a program here has written to a damaged version since, or removed it.  Not if others
 * have taken the name: its cut had not seen that, the next would have. */
static bool may_be_mended(struct content *c, const struct file *f)
{
	if (f->sealing->beside)
		return false;
	if (content_is_unnamed(c, f->inode))
		return view_removed_by(c->k.view, f->inode, outbox_is_own, c->k.outbox);
	return f->active != NULL;
}

/* Damaged bytes are never published; nor must they hold up for ever what replaces them. */
static enum err write_on(struct content *c, struct step *s, struct file *f)
{
	enum err e = barrier_merging(c, s, f);

	if (e)
		return e;
	journal_work(s, J_UNCUT, f->sealing);
	e = content_uncut(c, f);
	content_wake(c, s, f->inode);
	return e || f->writers ? e : content_cut(c, s, f);
}

static void report_unsealed(struct content *c, struct step *s, struct work *w, enum err why)
{
	char path[128];
	struct shown shown;
	const char *name = path;

	if (why == ERR_AGAIN || why == w->reported)
		return;
	w->reported = why;
	if (view_path(c->k.view, w->inode, path, sizeof(path)))
		name = view_find(c->k.view, w->inode, &shown) ? "a removed file"
							      : (const char *)shown.name;
	step_report(s, true, "%s: a version could not be stored: %s. %s", name, err_text(why),
		    why == ERR_DAMAGED
			    ? "Overwrite the unreadable part of the file, or delete the file"
		    : why == ERR_NOSPC ? "It will be retried. Free some space on the store's disk"
				       : "It will be retried");
}

/* Return true if a block that the sealer has missed is here now.  It must not be requested again:
 * without a peer, the draft would wait for it for ever. */
static bool has_arrived(struct content *c, const struct missing *block)
{
	return block->kind == SEAL_NODE ? mapping_has_node(c->k.kv, &block->name)
					: !mapping_has(c->k.kv, &block->name);
}

static enum err seal_later(struct content *c, struct step *s, struct file *f,
			   const struct event *ev)
{
	struct work *w = f->sealing;
	bool any_arrived = false;

	if ((ev->sealed.err == ERR_DAMAGED || (ev->sealed.err == ERR_NOSPC && w->expendable)) &&
	    may_be_mended(c, f))
		return write_on(c, s, f);
	w->lacks = 0;
	for (uint32_t k = 0; k < ev->sealed.missing_count; k++) {
		if (has_arrived(c, &ev->sealed.missing[k])) {
			any_arrived = true;
			continue;
		}
		struct waiter who = {WAITER_WORK, w->no};
		enum err e = fetch_want(c->k.fetch, &ev->sealed.missing[k], FETCH_DEMAND, who);
		w->lacks += e == ERR_OK;
		if (e && e != ERR_FULL)
			return e;
	}
	if (!w->lacks) {
		const uint64_t in_vain = ev->sealed.err == ERR_DAMAGED ? s->now - w->begun_usec : 0;
		const uint64_t pause =
			MAX(CONTENT_RETRY_USEC, MIN(10 * in_vain, CONTENT_RETRY_MAX_USEC));

		w->retry_usec = s->now + (any_arrived ? 0 : pause);
		content_note_due(c, w->retry_usec);
	}
	report_unsealed(c, s, w, ev->sealed.err);
	return ERR_OK;
}

static bool mark_expendable(struct content *c, struct file *f)
{
	if (!f || !f->sealing || !content_is_unnamed(c, f->inode))
		return false;
	f->sealing->expendable = true;
	return true;
}

void content_expire_draft(struct content *c, uint64_t work)
{
	(void)mark_expendable(c, content_file_of_work(c, work));
}

enum err content_expire_drafts(struct content *c, struct step *s)
{
	enum err e = ERR_OK;

	for (struct file *f = content_after(c, NULL); f && !e; f = content_after(c, f))
		if (mark_expendable(c, f) && f->sealing->retry_usec && f->sealing->size)
			e = content_ask_to_seal(c, s, f->sealing);
	return e;
}

enum err content_sealed(struct content *c, struct step *s, struct event *ev)
{
	struct file *f = content_file_of_work(c, ev->sealed.work);

	if (!f || !f->sealing || f->sealing->no != ev->sealed.work)
		return ERR_OK; /* it was dropped meanwhile */
	if (ev->sealed.goes_on)
		return content_journal_pieces(c, s, ev);
	if (ev->sealed.err)
		return seal_later(c, s, f, ev);
	f->seal_usec = s->now - f->sealing->begun_usec;
	return finish_live(c, s, f, ev->sealed.manifest, ev);
}

/* The file has no name any more, so the other devices may have dropped its contents for good. */
static void report_lost_base(struct content *c, struct step *s, struct work *w)
{
	char name[NAME_SHOWN];

	if (!w->beside || w->reported == ERR_UNREACHABLE || !fetch_peers(c->k.fetch) ||
	    !content_is_unnamed(c, w->inode))
		return;
	w->reported = ERR_UNREACHABLE;
	(void)escape_text((struct bytes){w->beside_name, w->beside_len}, name, sizeof(name));
	step_report(s, true,
		    "%s: this computer's edit cannot be saved as a conflict copy: no connected "
		    "computer has the parts of the file that it did not change. It will be retried",
		    name);
}

void content_settled(struct content *c, struct step *s, uint64_t work, enum err err)
{
	struct file *f = content_file_of_work(c, work);
	struct work *w = f ? f->sealing : NULL;

	if (!w || !w->lacks)
		return;
	if (err == ERR_UNREACHABLE)
		report_lost_base(c, s, w);
	w->lacks = err ? 0 : w->lacks - 1;
	if (w->lacks)
		return;
	w->retry_usec = s->now + (err ? CONTENT_RETRY_USEC : 0);
	content_note_due(c, w->retry_usec);
}
