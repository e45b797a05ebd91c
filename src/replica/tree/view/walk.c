// SPDX-License-Identifier: MIT
/* walk.c - questions about the whole tree: the digest, the invariants of the rows */
#include "replica/tree/view/walk.h"
#include "base/hash.h"
#include "codec/manifest.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/facts.h"
#include "replica/tree/view/forget.h"
#include <stdlib.h>

/* ---- the digest ---- */

static void wr_id(struct wr *w, struct inode_id i)
{
	wr_u64(w, i.inc);
	wr_u64(w, i.op);
}

static void wr_text(struct wr *w, struct bytes b)
{
	wr_u32(w, (uint32_t)b.len);
	wr_bytes(w, b);
}

/* All of an entry that members must agree on. */
static void write_entry(struct view *v, struct wr *w, const struct shown *s)
{
	struct view_attr a;
	uint8_t name[XATTR_NAME_MAX_BYTES];
	struct bytes key, value, after = {name, 0};

	wr_id(w, s->at);
	wr_text(w, (struct bytes){s->name, s->name_len});
	wr_id(w, s->id);
	wr_u8(w, (uint8_t)s->type);
	if (facts_stat(v, s->id, &a) != ERR_OK)
		return;
	wr_u32(w, a.mode);
	wr_u8(w, a.has_owner);
	wr_u32(w, a.uid);
	wr_u32(w, a.gid);
	wr_u32(w, a.rdev);
	manifest_identity(w, a.content);
	wr_text(w, a.target);
	while (facts_xattr_next(v, s->id, after, &key) == ERR_OK) {
		after.len = key.len;
		memcpy(name, key.at, key.len);
		wr_text(w, after);
		if (facts_xattr(v, s->id, after, &value) == ERR_OK)
			wr_text(w, value);
	}
}

void walk_digest(struct view *v, struct hash *ret)
{
	auto_ids todo = {0};
	struct hash h = {{0}};
	auto_wr w = {0};

	rows_ids_push(v, &todo, INODE_ROOT);
	while (todo.count && !v->bad) {
		struct inode_id dir = todo.at[--todo.count];
		auto_showing s = {0};
		uint8_t name[NAME_BYTES_MAX];
		struct bytes after = {name, 0};

		while (place_next(v, dir, after, &s) == ERR_OK) {
			wr_reset(&w);
			wr_raw(&w, h.b, HASH_LEN);
			write_entry(v, &w, &s.s);
			rows_wr(v, &w);
			hash_blake(wr_view(&w), &h);
			if (s.s.kind == SHOWN_DIR)
				rows_ids_push(v, &todo, s.s.id);
			after.len = s.s.name_len;
			memcpy(name, s.s.name, s.s.name_len);
		}
	}
	*ret = h;
}

/* ---- invariants ---- */

static uint64_t count_rows(struct view *v, struct rkey prefix)
{
	struct walk w = {.prefix = prefix};
	uint64_t n = 0;

	while (rows_each(v, &w, NULL))
		n++;
	return n;
}

/* The row of TABLE_PLACE for p is there, says the same, and is marked if it has flags. */
static void check_place(struct view *v, const struct place_row *p)
{
	struct bytes name = {p->name, p->name_len};
	struct walk w = cells_places(p->parent, name);
	struct place_row at;
	bool found = false;

	while (cells_places_next(v, &w, &at))
		if (name_id_compare(at.n, p->n) == 0 && inode_equal(at.i, p->i)) {
			found = true;
			assert(v->bad || (at.flags == p->flags && at.type == p->type));
			assert(v->bad || stamp_compare(at.at, p->at) == 0);
		}
	assert(v->bad || found);
	stands_check(v, p->parent, name);
	assert(v->bad || dirs_live(v, p->parent));
}

static uint64_t check_names(struct view *v, const struct inode_row *i)
{
	struct walk w = cells_links(i->id);
	struct place_row p;
	uint64_t n = 0;

	for (; reg_next_place(v, &w, i, &p); n++)
		check_place(v, &p);
	if (n == 0 && reg_kept(v, i, &p)) {
		check_place(v, &p);
		n++;
	}
	return n;
}

/* I2 of reg_apply.c, of one inode; how many rows it has. */
static uint64_t check_copies(struct view *v, const struct inode_row *i)
{
	for (uint32_t k = 0; k < i->heads_count && i->heads_count > 1; k++) {
		const struct dot own = i->heads[k].o.dot;
		struct inode_id file;
		struct dot dot;
		bool found = reg_copy(v, hash_copy_id(i->id, own), &file, &dot);
		assert(v->bad || found);
		assert(v->bad || (inode_equal(file, i->id) && dot_compare(dot, own) == 0));
	}
	return i->heads_count > 1 ? i->heads_count : 0;
}

/* The places of a directory that are marked as contested are, and it counts them. */
static void check_marks(struct view *v, const struct dir_row *d)
{
	struct walk w = {.prefix = rows_key_view(ROW_CONTESTED)};
	struct inode_id dir;
	struct bytes name;
	uint64_t count = 0;
	struct rd r;

	rows_key_inode(&w.prefix, d->id);
	for (; rows_each(v, &w, NULL) && rows_key_place(&w.at, 2, &dir, &name, &r); count++)
		stands_check(v, dir, name);
	assert(v->bad || count == d->contested);
}

static void check_dir(struct view *v, const struct dir_row *d)
{
	struct rkey names = rows_key(TABLE_PLACE), children = rows_key(TABLE_CHILD);

	rows_key_inode(&names, d->id);
	rows_key_inode(&children, d->id);
	bool used = rows_any(v, &names) || rows_any(v, &children);
	assert(v->bad || d->live == (d->own || used)); /* I2 of dirs.c */
	assert(v->bad || count_rows(v, children) == d->subdirs);
	check_marks(v, d);
	if (inode_equal(d->id, INODE_ROOT))
		return;
	const struct place *own = dirs_effective(d);
	struct walk w = dirs_children(own->parent, own->name);
	struct rkey one = rows_key_view(ROW_UNION);
	struct inode_id id;
	struct stamp born;
	uint32_t count = 0;
	bool found = false;
	for (; dirs_children_next(v, &w, &id, &born); count++)
		found |= inode_equal(id, d->id);
	assert(v->bad || found == d->live);
	rows_key_inode(&one, own->parent);
	rows_key_text(&one, own->name);
	assert(v->bad || rows_has(v, &one) == (count > 1));
	uint64_t up = 0;
	for (struct inode_id at = d->id; !inode_equal(at, INODE_ROOT) && !v->bad; up++) {
		auto_dir x = {0};
		if (!cells_dir(v, at, &x))
			break;
		at = dirs_effective(&x)->parent;
		assert(up < (UINT64_C(1) << 32)); /* I1 of dirs.c */
	}
}

/* The lists of directories that conflicts are told from. */
static const enum view_row lists[] = {ROW_SKIPPED, ROW_SURVIVOR, ROW_TWICE};

static void check_listed(struct view *v, const struct dir_row *d, uint64_t sums[])
{
	bool is[] = {d->level > 0, d->live && !d->own, false};
	struct walk w = cells_links(d->id);
	auto_link l = {0};
	struct rkey twice = rows_key_view(ROW_TWICE);

	/* STORED(0.3.0): an index from before 0.4.0 has that row only for two moves. */
	rows_key_inode(&twice, d->id);
	while (cells_links_next(v, &w, &l))
		is[2] |= reg_asked_twice(&l) ||
			 (l.count > 1 && reg_placed(&l) >= 0 && rows_has(v, &twice));
	for (size_t r = 0; r < ARRAY_LEN(is); r++) {
		struct rkey k = rows_key_view(lists[r]);
		rows_key_inode(&k, d->id);
		assert(v->bad || rows_has(v, &k) == is[r]);
		sums[r] += is[r];
	}
}

void walk_check(struct view *v)
{
	struct walk w = {.prefix = rows_key(TABLE_INODE)};
	auto_wr value = {0};
	uint64_t inodes = 0, places = 0, live = 0, copies = 0;
	uint64_t listed[ARRAY_LEN(lists)] = {0};

	for (; rows_each(v, &w, &value); inodes++) {
		struct rd r = {.at = w.at.b + 1, .end = w.at.b + w.at.len};
		struct inode_id id = ids_rd_key_inode(&r);
		auto_inode i = {0};
		auto_dir d = {0};

		if (!cells_inode(v, id, &i))
			break;
		for (uint32_t k = 1; k < i.heads_count; k++)
			assert(stamp_compare(reg_stamp(&i.heads[k - 1].o),
					     reg_stamp(&i.heads[k].o)) >= 0);
		if (i.type != TYPE_DIR) {
			places += check_names(v, &i);
			copies += check_copies(v, &i);
		} else if (cells_dir(v, id, &d)) {
			check_dir(v, &d);
			check_listed(v, &d, listed);
			live += d.live;
		}
	}
	assert(v->bad || count_rows(v, rows_key(TABLE_PLACE)) == places);
	assert(v->bad || count_rows(v, rows_key(TABLE_CHILD)) + 1 == live);
	assert(v->bad || count_rows(v, rows_key_view(ROW_COPY)) == copies);
	assert(v->bad || rows_counted(v, ROW_COUNT) + 1 == inodes);
	assert(v->bad || rows_counted(v, ROW_NAMES) == places);
	for (size_t n = 0; n < ARRAY_LEN(lists); n++)
		assert(v->bad || count_rows(v, rows_key_view(lists[n])) == listed[n]);
	rows_check(v);
	dirs_check(v);
	overlay_check(v);
	forget_check(v);
}
