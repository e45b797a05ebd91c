// SPDX-License-Identifier: MIT
/*
 * gitscan.c - one pass over a git directory: the state and tools that the git merge rules share
 *
 * Several devices can repair the same conflict at once, and a user can resolve it at the same time.
 * The changes made here are safe in both cases:
 *
 * I1  A new name depends only on the file that gets it, so all devices choose the same one.
 * I2  A file is moved by a pin, which loses to any concurrent rename or removal by a user.
 * I3  Files that are created twice have equal contents, so the tree shows only one of them.
 */
#include "replica/tree/git/gitscan.h"
#include "base/hash.h"
#include "codec/manifest.h"
#include "replica/tree/names.h"
#include "replica/tree/rows.h"
#include "replica/tree/write/recreate.h"

bool gitscan_check(struct gitscan *g, enum err e)
{
	if (!g->op.bad)
		g->op.bad = e;
	return pin_ok(&g->op);
}

bool gitscan_has_room(struct gitscan *g)
{
	return pin_ok(&g->op) && g->fixes < GITSCAN_FIXES_MAX;
}

/* Count a change, if the pass may make one. */
static bool begin_fix(struct gitscan *g)
{
	if (!gitscan_has_room(g))
		return false;
	g->fixes++;
	return true;
}

/* ---- queries ---- */

bool gitscan_lookup(struct gitscan *g, struct inode_id dir, struct bytes name, struct shown *ret)
{
	auto_showing s = {0};

	if (!pin_ok(&g->op) || inode_none(dir) || place_lookup(g->op.v, dir, name, &s))
		return false;
	*ret = s.s;
	return true;
}

bool gitscan_subdir(struct gitscan *g, struct inode_id dir, struct bytes name, struct inode_id *ret)
{
	struct shown s;
	const bool found = gitscan_lookup(g, dir, name, &s) && s.type == TYPE_DIR;

	*ret = found ? s.id : (struct inode_id){0, 0};
	return found;
}

bool gitscan_next(struct gitscan *g, struct inode_id dir, struct shown *entry)
{
	auto_showing s = {0};

	if (!pin_ok(&g->op) || inode_none(dir) ||
	    place_next(g->op.v, dir, gitscan_name_of(entry), &s))
		return false;
	*entry = s.s;
	return true;
}

bool gitscan_past(struct gitscan *g, struct inode_id dir, struct past_dir *ret)
{
	auto_parts parts = {0};

	if (!pin_ok(&g->op) || !dirs_parts(g->op.v, dir, &parts))
		return false;
	ret->count = MIN(parts.count, (uint32_t)PAST_PARTS_MAX);
	memcpy(ret->at, parts.at, ret->count * sizeof(ret->at[0]));
	return true;
}

enum err gitscan_read(const struct gitscan_reader *reader, struct inode_id file,
		      const struct head *h, bool optional, struct bytes *ret)
{
	struct manifest m;

	if (manifest_decode(h->content, &m) || m.size > GITSCAN_BYTES_MAX)
		return ERR_TOOBIG;
	if (!m.is_inline)
		return reader->read(reader->arg, file, h->o.dot, optional, ret);
	*ret = m.data;
	return ERR_OK;
}

bool gitscan_oid(struct bytes manifest, struct gitref_oid *ret)
{
	struct manifest m;

	return !manifest_decode(manifest, &m) && m.is_inline && gitref_parse_loose(m.data, ret);
}

bool gitscan_file(struct gitscan *g, const struct shown *s, struct gitscan_file *ret)
{
	auto_inode i = {0};
	uint32_t head;

	if (s->type != TYPE_FILE || !pin_ok(&g->op) || !facts_inode(g->op.v, s->id, &i, &head) ||
	    head >= i.heads_count)
		return false;
	*ret = (struct gitscan_file){.id = s->id, .origin = i.heads[head].o};
	(void)gitscan_oid(i.heads[head].content, &ret->oid);
	return true;
}

bool gitscan_is_pinned(struct view *v, const struct shown *s)
{
	auto_link l = {0};
	const int32_t k = cells_link(v, s->id, s->n, &l) ? reg_placed(&l) : -1;

	return k >= 0 && l.heads[k].pinned;
}

bool gitscan_removed_unseen(struct gitscan *g, struct inode_id file, const struct origin *o)
{
	struct walk w = cells_links(file);
	auto_link l = {0};
	bool unseen = false;

	/* A file that git renamed into place has an older removal, of its temporary name.  The
	 * removal that counts is the last one, together with those that are concurrent with it. */
	for (uint64_t latest = 0; pin_ok(&g->op) && cells_links_next(g->op.v, &w, &l);) {
		uint64_t t = 0;
		bool all = true;

		if (reg_placed(&l) >= 0)
			return false;
		for (uint32_t k = 0; k < l.count; k++) {
			if (l.heads[k].has_place)
				continue;
			t = MAX(t, l.heads[k].o.t);
			all = all && reg_concurrent(g->op.v, &l.heads[k].o, o);
		}
		if (t > latest)
			unseen = all;
		latest = MAX(latest, t);
	}
	return unseen;
}

bool gitscan_was_removed(struct gitscan *g, const struct place *at, struct inode_id except)
{
	struct past_entry e;
	struct past_dir dir;

	return gitscan_past(g, at->parent, &dir) &&
	       !past_lookup(g->op.v, &dir, at->name, PAST_NOW, &e) && e.ended &&
	       !inode_equal(e.inode, except);
}

/* ---- names ---- */

struct bytes gitscan_name(struct gitscan *g, struct bytes stem, uint64_t writer, const char *tag,
			  uint8_t buf[NAME_BYTES_MAX])
{
	char device[NAMES_DEVICE_MAX + 1] = {0};

	g->op.v->hooks.device(g->op.v->hooks.arg, writer, device);
	return (struct bytes){buf, gitref_conflict_name(stem, device, tag, buf)};
}

/* Derive a tag from an inode id, for a file without an object id or whose name is taken. */
static void make_tag(struct inode_id id, uint64_t attempt, struct gitref_oid *ret)
{
	uint8_t key[24];
	struct hash h;

	bytes_put_u64(key, id.inc);
	bytes_put_u64(key + 8, id.op);
	bytes_put_u64(key + 16, attempt);
	hash_blake(BYTES_OF(key), &h);
	ids_hex((struct bytes){h.b, GITREF_TAG_LEN / 2}, ret->hex);
}

void gitscan_move_aside(struct gitscan *g, const struct shown *s, uint64_t writer)
{
	uint8_t original[NAME_BYTES_MAX], buf[NAME_BYTES_MAX];
	struct gitscan_file f = {.origin.dot.inc = writer};
	struct bytes stem = {s->nominal, s->nominal_len}, name;
	struct shown other;
	uint64_t attempt = 0;
	size_t len;

	while (names_original(stem, buf, &len)) {
		memcpy(original, buf, len);
		stem = (struct bytes){original, len};
	}
	if (!gitscan_file(g, s, &f) || !f.oid.hex[0])
		make_tag(s->id, attempt++, &f.oid);
	for (;;) {
		name = gitscan_name(g, stem, f.origin.dot.inc, f.oid.hex, buf);
		if (!gitscan_lookup(g, s->at, name, &other))
			break;
		make_tag(s->id, attempt++, &f.oid);
	}
	if (s->type != TYPE_DIR)
		gitscan_pin(g, s, name);
	else
		gitscan_rename(g, s, name);
}

/* ---- changes ---- */

void gitscan_rename(struct gitscan *g, const struct shown *s, struct bytes name)
{
	if (begin_fix(g))
		(void)gitscan_check(g, local_rename(g->op.v, g->op.e,
						    &(struct place){s->at, gitscan_name_of(s)},
						    &(struct place){s->at, name}, LOCAL_NOREPLACE));
}

void gitscan_pin(struct gitscan *g, const struct shown *s, struct bytes name)
{
	static const struct but none;
	auto_showing entry = {0};

	if (!begin_fix(g) || place_lookup(g->op.v, s->at, gitscan_name_of(s), &entry))
		return;
	/* pin_entry() records the place at which a loser is shown. */
	entry.s.suffixed = true;
	entry.s.name_len = (uint16_t)name.len;
	memcpy(entry.s.name, name.at, name.len);
	pin_entry(&g->op, &entry, &none, true, NULL);
}

void gitscan_unlink(struct gitscan *g, const struct shown *s)
{
	if (begin_fix(g))
		(void)gitscan_check(g, local_unlink(g->op.v, g->op.e, s->at, gitscan_name_of(s)));
}

#define XATTR_BYTES_MAX (96u << 10) /* of one file */
#define XATTR_BYTES_PER_FIX 1024

/* Create a file, or without a manifest a directory, with the metadata of another inode. */
static bool make_like(struct gitscan *g, const struct place *at, struct bytes manifest,
		      struct inode_id like, struct inode_id *ret)
{
	auto_recreation r = {0};

	if (!begin_fix(g) ||
	    !gitscan_check(g, recreate_describe(g->op.v, like, XATTR_BYTES_MAX, &r)))
		return false;
	g->fixes = MIN(g->fixes + (uint32_t)(r.xattr_bytes / XATTR_BYTES_PER_FIX),
		       (uint32_t)GITSCAN_FIXES_MAX);
	r.what.type = manifest.len ? TYPE_FILE : TYPE_DIR; /* HEAD may be a symbolic link */
	r.what.rdev = 0;
	r.what.target = (struct bytes){0};
	r.what.content = manifest;
	recreate_warn(g->op.v, &r, at->name);
	return gitscan_check(g, local_make(g->op.v, g->op.e, at->parent, at->name, &r.what, ret));
}

bool gitscan_make_dir(struct gitscan *g, struct inode_id dir, struct bytes name,
		      struct inode_id *ret)
{
	struct shown s;

	if (!gitscan_lookup(g, dir, name, &s))
		return make_like(g, &(struct place){dir, name}, bytes_text(""), dir, ret);
	*ret = s.id;
	return s.type == TYPE_DIR;
}

void gitscan_restore(struct gitscan *g, struct inode_id dir, const struct past_entry *e)
{
	struct past_version last;
	struct shown s;

	if (gitscan_lookup(g, dir, past_name(e), &s) || !pin_ok(&g->op) ||
	    past_version(g->op.v, e->inode, PAST_LATEST, &last))
		return;
	(void)make_like(g, &(struct place){dir, past_name(e)}, past_bytes(&last), e->inode, &s.id);
	past_version_fini(&last);
}

void gitscan_make_ref(struct gitscan *g, const struct place *at, const struct gitref_oid *oid)
{
	uint8_t line[GITREF_OID_MAX + 1];
	const size_t len = strlen(oid->hex);
	auto_wr content = {0};
	struct bytes stem, label;
	struct shown s, head;

	if (gitscan_lookup(g, at->parent, at->name, &s) ||
	    !gitscan_lookup(g, g->repo, bytes_text("HEAD"), &head))
		return;
	memcpy(line, oid->hex, len);
	line[len] = '\n';
	manifest_inline(&content, (struct bytes){line, len + 1});
	rows_wr(g->op.v, &content);
	(void)make_like(g, at, wr_view(&content), head.id, &s.id);
	if (!gitref_conflict_parts(at->name, &stem, &label) ||
	    !gitscan_lookup(g, at->parent, at->name, &s))
		return;
	g->fixes--; /* creating and marking are one change, which must not be split */
	gitscan_pin(g, &s, at->name);
}
