// SPDX-License-Identifier: MIT
/*
 * outdated.c - files that are open on a version which another device has replaced or removed
 *
 * The tree takes a record for a decision about everything that its device had received.  A program
 * with an old descriptor has seen none of that, so its writes must not decide a conflict.
 *
 * An outdated SQLite database therefore gets no new version.  Its commits go to a separate file
 * that is listed as a conflict copy, and programs that use the newer version notice nothing.
 */
#include "replica/content/outdated.h"
#include "replica/content/content_impl.h"
#include "replica/tree/write/pin.h"
#include "replica/tree/write/recreate.h"

#define PAGE_MIN 512
#define XATTR_BYTES_MAX (8u << 10) /* which any ordinary step may write */

/* Return true if only an edit keeps an entry, and no other entry competes for its name. */
static bool is_kept_alone(const struct showing *s)
{
	const bool has_rival = s->s.suffixed || s->hidden_count;

	return s->s.kept && !has_rival;
}

enum err outdated_edit(struct content *c, const struct emitter *em, const struct file *f)
{
	struct op op = pin_begin(c->k.view, em);
	auto_showing s = {0};
	auto_list copies = {0};

	/* f->seen is known once the open file has met a removal, or has had a version. */
	if (f->seen_known && !place_find(op.v, f->inode, &s) && is_kept_alone(&s)) {
		const struct place at = pin_place(&s);

		pin_derived(&op, at.parent, at.name, &copies);
		if (!copies.count) /* a pinned name is listed until somebody resolves it */
			pin_put(&op, s.s.n, f->inode, &at, NULL, true);
	}
	return pin_ok(&op) ? local_edit(op.v, em, f->inode) : op.bad;
}

/* Return true if the visible contents are neither those that a file is based on nor these. */
static bool is_outdated(struct content *c, const struct file *f, struct bytes manifest)
{
	auto_wr visible = {0};
	struct view_attr a;

	if (c->ended) /* the tree hides the versions of an incarnation that has ended */
		return false;
	if (view_stat(c->k.view, f->inode, &a) || !a.version.inc) /* no version is visible */
		return false;
	if (dot_compare(a.version, f->version) == 0) /* the file is based on the visible one */
		return false;
	if (manifest_equal(a.content, manifest)) /* both sides have reached the same contents */
		return false;
	wr_bytes(&visible, a.content);
	return !content_is_version(c, f, wr_view(&visible));
}

static bool has_whole_pages(const struct file *f)
{
	return content_size(f) % PAGE_MIN == 0;
}

bool outdated_is_database(const struct file *f)
{
	if (f->stays) /* it is in use with a journal */
		return true;
	if (f->sealing && f->sealing->held) /* it had a hot journal while this draft was written */
		return true;
	return f->wrote_header && has_whole_pages(f); /* some journal modes use no file */
}

bool outdated_would_displace(struct content *c, const struct file *f, struct bytes manifest)
{
	struct shown entry;

	assert(!f->image);
	if (!outdated_is_database(f)) /* the merge resolves conflicts of other files */
		return false;
	if (!is_outdated(c, f, manifest))
		return false;
	return view_find(c->k.view, f->inode, &entry) == ERR_OK; /* there is a name to take */
}

/* Return true if nothing is lost when these contents of f replace those of a conflict copy. */
static bool may_replace_copy(struct content *c, const struct file *f, struct inode_id copy,
			     struct bytes manifest)
{
	struct view_attr a;

	if (content_is_written(c, copy)) /* a program is changing the copy itself */
		return false;
	if (view_stat(c->k.view, copy, &a) || !a.version.inc) /* its contents are unknown */
		return false;
	if (dot_compare(a.version, f->copy_version) == 0) /* it has the previous save of f */
		return true;
	if (dot_compare(a.version, f->version) == 0) /* it has the version that f continues */
		return true;
	return manifest_equal(a.content, manifest);
}

/* Find a conflict copy of the original that these contents may replace. */
static bool find_copy(struct content *c, const struct file *f, const struct place *original,
		      struct bytes manifest, struct shown *ret)
{
	const struct past_dir dir = {1, {original->parent}};
	uint8_t name[NAME_BYTES_MAX];
	struct view *v = c->k.view;

	for (size_t len = 0; !past_next_conflict_name(v, &dir, original->name, name, &len);) {
		if (view_lookup(v, original->parent, (struct bytes){name, len}, ret))
			continue;
		if (may_replace_copy(c, f, ret->id, manifest))
			return true;
	}
	return false;
}

static enum err write_copy(struct content *c, struct file *f, const struct place *at,
			   const struct make *what)
{
	const struct emitter em = outbox_emitter(c->k.outbox);
	struct recreate_name name = {*at, c->k.device_name, .salt = f->inode};
	struct inode_id made = {0, 0};
	struct view *v = c->k.view;
	struct view_attr a;
	struct shown copy;

	em.next(em.arg, &(struct dot){0}, &name.t);
	const enum err e =
		find_copy(c, f, at, what->content, &copy)
			? local_restore(v, &em, copy.at, (struct bytes){copy.name, copy.name_len},
					what, &made)
			: recreate_copy(v, &em, &name, what, &made);

	if (!e && !view_stat(v, made, &a))
		f->copy_version = a.version;
	return e;
}

enum err outdated_save_copy(struct content *c, struct step *s, struct file *f,
			    struct bytes manifest, int64_t mtime_ns)
{
	uint8_t dot[INODE_ID_LEN];
	const struct attr_value base = {
		.field = ATTR_XATTR,
		.xattr = {bytes_text(OUTDATED_BASE_KEY),
			  ids_key(dot, (struct inode_id){f->version.inc, f->version.op})}};
	auto_recreation copy = {0};
	struct shown original;

	assert(!f->image);
	enum err e = view_find(c->k.view, f->inode, &original);

	if (!e)
		e = recreate_describe(c->k.view, f->inode, XATTR_BYTES_MAX, &copy);
	if (e)
		return e;
	copy.what.content = manifest;
	copy.what.mtime_ns = mtime_ns;
	copy.what.attrs = &base;
	copy.what.attrs_count = 1;
	outbox_begin(c->k.outbox, s);
	e = write_copy(c, f, &(struct place){original.at, {original.name, original.name_len}},
		       &copy.what);
	const enum err ended = outbox_end(c->k.outbox);

	return e ? e : ended;
}

/* Return true if a program has a file open that may be an outdated database. */
static bool is_suspect(struct content *c, const struct file *f)
{
	if (!f->opens)
		return false;
	if (!f->was.type) /* a version that was opened from the history has no attributes */
		return false;
	if (f->sidecar || !has_whole_pages(f)) /* it is not a database */
		return false;
	if (content_is_unnamed(c, f->inode))
		return view_removed_by(c->k.view, f->inode, outbox_is_foreign, c->k.outbox);
	return is_outdated(c, f, wr_view(&f->manifest));
}

uint32_t outdated_list(struct content *c, struct outdated_file *ret, uint32_t max)
{
	uint32_t count = 0;

	for (const struct file *f = content_after(c, NULL); f && count < max;
	     f = content_after(c, f)) {
		if (is_suspect(c, f))
			ret[count++] = (struct outdated_file){f->inode, f->no, f->stays};
	}
	return count;
}
