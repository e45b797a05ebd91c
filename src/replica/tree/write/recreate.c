// SPDX-License-Identifier: MIT
/* recreate.c - see recreate.h */
#include "replica/tree/write/recreate.h"
#include "codec/gitref.h"
#include "codec/manifest.h"
#include "codec/xattr_list.h"
#include "replica/tree/names.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/query/past.h"
#include "replica/tree/rows.h"
#include "replica/tree/write/pin.h"

#define XATTR_RECORD_BYTES 96 /* in the journal, besides the key and the value */
#define INTERNAL_PREFIX "peerfs." /* such an attribute is true only of the inode that has it */

void recreate_fini(struct recreation *r)
{
	wr_fini(&r->target);
	wr_fini(&r->content);
	wr_fini(&r->xattrs);
	wr_fini(&r->excess);
}

static enum err list_xattrs(struct view *v, struct inode_id id, size_t limit, struct recreation *r)
{
	const struct bytes internal = bytes_text(INTERNAL_PREFIX);
	auto_wr after = {0};
	auto_wr key = {0};
	auto_wr value = {0};
	enum err e = ERR_OK;

	while (!after.bad && !(e = past_xattr(v, id, wr_view(&after), &key, &value))) {
		const size_t total = r->xattr_bytes + XATTR_RECORD_BYTES + key.len + value.len;

		wr_reset(&after);
		wr_bytes(&after, wr_view(&key));
		if (bytes_equal((struct bytes){key.at, MIN(key.len, internal.len)}, internal) &&
		    !bytes_prefix(wr_view(&key), bytes_text(RECREATE_MARK_PREFIX)))
			continue;
		if (total <= limit)
			r->xattr_bytes = total;
		xattr_list_put(total <= limit ? &r->xattrs : &r->excess, wr_view(&key),
			       wr_view(&value));
	}
	if (after.bad || r->xattrs.bad || r->excess.bad)
		return fail(ERR_NOMEM);
	r->what.xattrs = wr_view(&r->xattrs);
	return e == ERR_NODATA ? ERR_OK : e;
}

enum err recreate_describe(struct view *v, struct inode_id id, size_t xattr_limit,
			   struct recreation *ret)
{
	struct view_attr a;
	const enum err e = past_stat(v, id, &a);

	if (e)
		return e;
	ret->id = id;
	wr_bytes(&ret->target, a.target);
	ret->what = (struct make){.type = a.type,
				  .mode = a.mode,
				  .rdev = a.rdev,
				  .has_owner = a.has_owner,
				  .uid = a.uid,
				  .gid = a.gid,
				  .target = wr_view(&ret->target),
				  .mtime_ns = a.mtime_ns,
				  .keeps_mtime = true};
	return ret->target.bad ? fail(ERR_NOMEM) : list_xattrs(v, id, xattr_limit, ret);
}

void recreate_warn(struct view *v, const struct recreation *r, struct bytes name)
{
	if (r->excess.len && v->hooks.omits_xattrs)
		v->hooks.omits_xattrs(v->hooks.arg, r->id, name);
}

bool recreate_is_same(struct view *v, const struct shown *s, const struct make *what)
{
	struct view_attr a;

	if (s->type != what->type || view_stat(v, s->id, &a))
		return false;
	if (s->type == TYPE_FILE)
		return manifest_equal(a.content, what->content);
	return s->type != TYPE_SYMLINK || bytes_equal(a.target, what->target);
}

/* Write the attempt-th conflict name, and return its length.  git accepts only some names. */
static size_t write_name(struct view *v, struct recreate_name *n, uint32_t attempt)
{
	uint8_t first[NAME_BYTES_MAX];
	struct gitdir_place git;

	if (gitdir_locate(v, n->beside.parent, &git) && git.area == GITDIR_REFS) {
		uint8_t number[8];
		char tag[GITREF_TAG_LEN + 1];

		bytes_put_u64(number, hash_copy_id(n->salt, (struct dot){0, attempt}).op);
		ids_hex((struct bytes){number, GITREF_TAG_LEN / 2}, tag);
		return gitref_conflict_name(n->beside.name, n->device, tag, n->buffer);
	}
	if (!attempt)
		return names_conflict(n->beside.name, n->t, n->device, n->buffer);
	const size_t len = names_conflict(n->beside.name, n->t, n->device, first);

	return names_further((struct bytes){first, len}, n->salt, attempt - 1, n->buffer);
}

enum err recreate_find_name(struct view *v, struct recreate_name *name, const struct make *what,
			    struct place *ret)
{
	struct shown taken;

	ret->parent = name->beside.parent;
	for (uint32_t attempt = 0;; attempt++) {
		ret->name = (struct bytes){name->buffer, write_name(v, name, attempt)};
		const enum err e = view_lookup(v, ret->parent, ret->name, &taken);

		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
		if (what && recreate_is_same(v, &taken, what))
			return ERR_EXIST;
	}
}

enum err recreate_copy(struct view *v, const struct emitter *emitter, struct recreate_name *name,
		       const struct make *what, struct inode_id *ret)
{
	struct shown made;
	struct place at;
	enum err e = recreate_find_name(v, name, what, &at);

	if (e)
		return e == ERR_EXIST ? ERR_OK : e;
	e = local_make(v, emitter, at.parent, at.name, what, ret);
	e = e ? e : view_lookup(v, at.parent, at.name, &made);
	if (e)
		return e;
	struct op op = pin_begin(v, emitter);

	/* A pinned name is listed as a conflict until somebody resolves it. */
	pin_put(&op, made.n, made.id, &(struct place){made.at, at.name}, NULL, true);
	return pin_ok(&op) ? ERR_OK : op.bad;
}
