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

enum err outdated_edit(struct content *c, const struct emitter *em, const struct file *f)
{
	struct op op = pin_begin(c->k.view, em);
	auto_showing s = {0};
	auto_list copies = {0};

	/* f->seen is known once the open file has met a removal, or has had a version. */
	if (f->seen_known && !place_find(op.v, f->inode, &s) && s.s.kept && !s.s.suffixed &&
	    !s.hidden_count) {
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

	/* The tree hides the versions of an incarnation that has ended. */
	if (c->ended || view_stat(c->k.view, f->inode, &a) || !a.version.inc ||
	    !dot_compare(a.version, f->version) || manifest_equal(a.content, manifest))
		return false;
	wr_bytes(&visible, a.content);
	return !content_is_version(c, f, wr_view(&visible));
}

bool outdated_would_displace(struct content *c, const struct file *f, struct bytes manifest)
{
	const bool is_database = f->stays || (f->sealing && f->sealing->held) ||
				 (f->wrote_header && content_size(f) % PAGE_MIN == 0);
	struct shown entry;

	return is_database && is_outdated(c, f, manifest) &&
	       !view_find(c->k.view, f->inode, &entry);
}

/* Find the conflict copy that has these contents, or the previous ones of the same open file. */
static bool find_copy(struct content *c, const struct file *f, const struct place *original,
		      struct bytes manifest, struct shown *ret)
{
	const struct past_dir dir = {1, {original->parent}};
	uint8_t name[NAME_BYTES_MAX];
	struct view *v = c->k.view;
	struct view_attr a;

	for (size_t len = 0; !past_next_conflict_name(v, &dir, original->name, name, &len);) {
		if (view_lookup(v, original->parent, (struct bytes){name, len}, ret) ||
		    content_is_written(c, ret->id) || view_stat(v, ret->id, &a) || !a.version.inc)
			continue;
		if (!dot_compare(a.version, f->copy_version) ||
		    !dot_compare(a.version, f->version) || manifest_equal(a.content, manifest))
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

uint32_t outdated_list(struct content *c, struct outdated_file *ret, uint32_t max)
{
	uint32_t count = 0;

	for (const struct file *f = content_after(c, NULL); f && count < max;
	     f = content_after(c, f)) {
		/* A version that was opened from the history has no attributes. */
		if (!f->opens || f->sidecar || !f->was.type || content_size(f) % PAGE_MIN)
			continue;
		if (content_is_unnamed(c, f->inode)
			    ? view_removed_by(c->k.view, f->inode, outbox_is_foreign, c->k.outbox)
			    : is_outdated(c, f, wr_view(&f->manifest)))
			ret[count++] = (struct outdated_file){f->inode, f->no, f->stays};
	}
	return count;
}
