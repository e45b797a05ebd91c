// SPDX-License-Identifier: MIT
/*
 * test_snapshot.c - the format of snapshots, pages that must be refused, and pruning
 *
 * tests/model/checkpoints.py compares snapshots of random histories with the model.
 */
#include "contested.h"
#include "failing.h"
#include "replica/tree/pages/snapshot_item.h"
#include "snapshotfix.h"
#include "vectorfix.h"

#define EXAMPLE_WRITER UINT64_C(0x1122334455667788)
#define EXAMPLE_MS UINT64_C(1767225600000)

static struct hash hash_of(struct fix *f)
{
	struct hash h;

	assert_int_equal(pages_digest(f->v, SIZE_MAX, &h), ERR_OK);
	return h;
}

static bool is_same(struct hash a, struct hash b)
{
	return memcmp(&a, &b, sizeof(a)) == 0;
}

static bool is_known(struct fix *f, struct inode_id id)
{
	struct view_attr a;

	return view_stat(f->v, id, &a) == ERR_OK;
}

static struct where in_first_bundle(void *arg, struct dot dot)
{
	(void)arg;
	return (struct where){dot.inc, 1};
}

static enum err import_page(struct bytes page)
{
	struct fix *f = fix_new();
	struct snapshot_cursor at = {0};
	enum err e = snapshot_import(f->v, &at, page);

	if (!e)
		e = pages_repeat(f->v, at, snapshot_import_end);
	if (e) /* the view must be discarded, so it is not checked */
		fix_discard(f);
	else
		fix_free(f);
	return e;
}

/* ---- the format ---- */

static void test_example(void **state)
{
	struct fix *f = fix_new();
	struct snapshot_cursor at = {0};
	struct wr page = {0};
	struct hash h = {0};

	(void)state;
	f->inc = EXAMPLE_WRITER;
	f->t = (EXAMPLE_MS << 16) - 1;
	f->v->hooks.where = in_first_bundle;
	(void)fix_make(f, TYPE_FILE, INODE_ROOT, "a.txt", "hello");
	assert_int_equal(snapshot_export(f->v, &at, SIZE_MAX, &page), ERR_OK);
	assert_vector("snapshot-page", wr_view(&page));
	assert_int_equal(import_page(wr_view(&page)), ERR_OK);
	unsigned accepted = 0;

	for (size_t len = 0; len <= page.len; len++) {
		const struct bytes prefix = {page.at, len};
		const enum err e = snapshot_hash(prefix, &h);

		assert_true(!e || e == ERR_MALFORMED);
		assert_int_equal(import_page(prefix), e);
		accepted += !e;
	}
	assert_int_equal(accepted, 5); /* nothing, the first byte, and each of three items */
	wr_fini(&page);
	fix_free(f);
}

static void test_any_page_size(void **state)
{
	struct fix *f = contested();
	struct hash tree, other;
	uint32_t conflicts, imported;

	(void)state;
	assert_int_equal(view_digest(f->v, &tree), ERR_OK);
	assert_int_equal(fix_conflicts(f->v, &conflicts, NULL), ERR_OK);
	for (size_t bytes = 0; bytes < 2000; bytes += 1 + bytes / 8) {
		struct fix *copy = fix_new();
		struct wr pages = {0};

		assert_int_equal(pages_export(f->v, bytes, &pages), ERR_OK);
		assert_int_equal(pages_hash(wr_view(&pages), &other), ERR_OK);
		assert_true(is_same(other, hash_of(f)));
		assert_int_equal(pages_import(copy->v, wr_view(&pages)), ERR_OK);
		assert_true(is_same(other, hash_of(copy)));
		assert_int_equal(view_digest(copy->v, &other), ERR_OK);
		assert_true(is_same(other, tree));
		assert_int_equal(fix_conflicts(copy->v, &imported, NULL), ERR_OK);
		assert_int_equal(imported, conflicts);
		wr_fini(&pages);
		fix_free(copy);
	}
	fix_free(f);
}

/* Import the marks from the last page backwards, for as long as there may be more. */
static void import_marks(struct view *v, struct bytes pages)
{
	struct bytes all[32];
	size_t count = 0;
	enum err e = ERR_AGAIN;

	for (struct rd r = rd_of(pages); rd_left(&r) && count < ARRAY_LEN(all);)
		all[count++] = pages_next(&r);
	while (e == ERR_AGAIN && count)
		e = snapshot_import_marks(v, all[--count]);
	assert_int_equal(e, ERR_OK);
}

/* The last file is deleted, so the import must complete it before the first mark. */
static void test_marks_of_saved_edits(void **state)
{
	struct fix *f = fix_new();
	struct saved_edits_mark marks[3];

	(void)state;
	(void)fix_make(f, TYPE_FILE, INODE_ROOT, "file", "text");
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("file")), ERR_OK);
	for (size_t k = 0; k < ARRAY_LEN(marks); k++) {
		const struct hash before = hash_of(f);

		memset(marks[k].b, (int)(k * 255 / 2), SAVED_EDITS_MARK_LEN);
		assert_false(saved_edits_has(f->v, &marks[k]));
		assert_int_equal(saved_edits_emit(&f->e, &marks[k]), ERR_OK);
		assert_false(is_same(before, hash_of(f)));
	}
	for (size_t bytes = 0; bytes < 200; bytes++) {
		struct fix *copy = fix_new();
		struct wr pages = {0};

		assert_int_equal(pages_export(f->v, bytes, &pages), ERR_OK);
		assert_int_equal(pages_import(copy->v, wr_view(&pages)), ERR_OK);
		assert_true(is_same(hash_of(f), hash_of(copy)));
		for (size_t k = 0; k < ARRAY_LEN(marks); k++)
			assert_true(saved_edits_has(copy->v, &marks[k]));
		fix_free(copy);
		copy = fix_new();
		import_marks(copy->v, wr_view(&pages));
		for (size_t k = 0; k < ARRAY_LEN(marks); k++)
			assert_true(saved_edits_has(copy->v, &marks[k]));
		wr_fini(&pages);
		fix_free(copy);
	}
	fix_free(f);
}

static void test_flawed_marks(void **state)
{
	enum { ITEM_LEN = 2 + SAVED_EDITS_MARK_LEN };
	uint8_t page[1 + 2 * ITEM_LEN] = {PAGE_SNAPSHOT, ITEM_SAVED, SAVED_EDITS_MARK_LEN};
	struct fix *f = fix_new();
	const struct hash empty = hash_of(f);

	(void)state;
	for (size_t len = 2; len <= ITEM_LEN; len++)
		assert_int_equal(import_page((struct bytes){page, len}), ERR_MALFORMED);
	memcpy(page + 1 + ITEM_LEN, page + 1, ITEM_LEN);
	assert_int_equal(import_page(BYTES_OF(page)), ERR_MALFORMED); /* the same mark twice */
	page[sizeof(page) - 1] = 1;
	assert_int_equal(import_page(BYTES_OF(page)), ERR_OK);
	page[2]--;
	assert_int_equal(import_page((struct bytes){page, ITEM_LEN}), ERR_MALFORMED);
	for (size_t len = SAVED_EDITS_MARK_LEN - 1; len <= SAVED_EDITS_MARK_LEN + 1; len += 2) {
		struct record r = {.kind = REC_SAVED, .inode = INODE_ROOT, .unknown = {page, len}};

		assert_int_equal(f->e.emit(f->e.arg, &r), ERR_OK);
		assert_true(is_same(empty, hash_of(f)));
	}
	fix_free(f);
}

/* Many directories and files take several calls of each loop. */
static void test_large_tree(void **state)
{
	struct fix *f = fix_new(), *copy = fix_new();
	struct wr pages = {0};
	char name[16];

	(void)state;
	for (unsigned k = 0; k < 6000; k++) {
		(void)snprintf(name, sizeof(name), "%u", k);
		const struct inode_id dir = fix_make(f, TYPE_DIR, INODE_ROOT, name, NULL);

		(void)fix_make(f, TYPE_FILE, dir, "f", name);
		if (k % 4 == 0)
			assert_int_equal(local_unlink(f->v, &f->e, dir, bytes_text("f")), ERR_OK);
		if (k % 8 == 0)
			assert_int_equal(local_rmdir(f->v, &f->e, INODE_ROOT, bytes_text(name)),
					 ERR_OK);
	}
	assert_int_equal(snapshot_mark(f->v, &(struct snapshot_cursor){0}), ERR_AGAIN);
	assert_int_equal(pages_mark(f->v), ERR_OK);
	assert_int_equal(pages_prune(f->v), ERR_OK);
	assert_int_equal(view_inodes(f->v), 1 + 12000 - 1500 - 750);
	assert_int_equal(pages_export(f->v, 30000, &pages), ERR_OK);
	assert_int_equal(pages_import(copy->v, wr_view(&pages)), ERR_OK);
	assert_true(is_same(hash_of(f), hash_of(copy)));
	wr_fini(&pages);
	fix_free(copy);
	fix_free(f);
}

/* Whatever a changed bit does to the visible tree, it does to the hash. */
static void test_hash_covers_the_tree(void **state)
{
	struct fix *f = contested();
	struct wr pages = {0};
	struct hash tree, other;
	unsigned changed = 0;

	(void)state;
	assert_int_equal(view_digest(f->v, &tree), ERR_OK);
	assert_int_equal(pages_export(f->v, SIZE_MAX, &pages), ERR_OK);
	const struct hash honest = hash_of(f);

	for (size_t bit = 32; bit < 8 * pages.len; bit += 3) {
		struct fix *copy = fix_new();

		pages.at[bit / 8] ^= (uint8_t)(1u << bit % 8);
		const enum err e = pages_import(copy->v, wr_view(&pages));

		pages.at[bit / 8] ^= (uint8_t)(1u << bit % 8);
		assert_true(!e || e == ERR_MALFORMED);
		if (e) {
			fix_discard(copy);
			continue;
		}
		assert_int_equal(view_digest(copy->v, &other), ERR_OK);
		assert_true(is_same(other, tree) || !is_same(hash_of(copy), honest));
		changed += !is_same(other, tree);
		fix_free(copy);
	}
	assert_true(changed > 100);
	wr_fini(&pages);
	fix_free(f);
}

enum { PROMOTER = 3, EDITOR = 4 };

/* Apply a version of one chunk, whose author has seen one bundle of the promoter. */
static struct version write_chunk(struct fix *f, struct record r, struct dot dot,
				  struct wr *manifest)
{
	struct manifest m = {.size = 5000, .count = 1};
	struct vector *vec = vector_new(&(struct where){PROMOTER, dot.op}, 1);

	m.at[0] = (struct entry){.kind = ENTRY_CHUNK, .len = m.size, .epoch = 1, .stored = 99};
	m.at[0].id.b[0] = m.at[0].name.b[0] = (uint8_t)(dot.inc + 8 * dot.op);
	wr_reset(manifest);
	manifest_encode(manifest, &m);
	r.kind = REC_CONTENT;
	r.content.content = wr_view(manifest);
	assert_int_equal(fix_foreign(f, &r, dot.inc, dot.op, ++f->t, vec), ERR_OK);
	vector_unref(vec);
	return (struct version){.dot = dot, .t = r.t, .in = r.in, .content = r.content.content};
}

static struct inode_id promote(struct fix *f, struct inode_id file, struct version version,
			       uint64_t op)
{
	struct record r = {.kind = REC_INODE, .inode = hash_copy_id(file, version.dot)};
	struct vector *vec = vector_new(&version.in, 1);

	r.ino = (struct rec_inode){.type = TYPE_FILE,
				   .born = {version.t, version.dot.inc},
				   .has_origin = true,
				   .origin_inode = file,
				   .origin = version};
	assert_int_equal(fix_foreign(f, &r, PROMOTER, op, ++f->t, vec), ERR_OK);
	vector_unref(vec);
	return r.inode;
}

/* A file with two gone versions, their promoted copies, and an edit of the second copy. */
static struct fix *promoted_copies(void)
{
	struct fix *f = fix_new();
	struct record r = {.inode = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "text")};
	struct dot base = {EDITOR, 1};
	auto_wr manifest = {0};

	(void)promote(f, r.inode, write_chunk(f, r, (struct dot){B, 1}, &manifest), 2);
	r.inode = promote(f, r.inode, write_chunk(f, r, base, &manifest), 3);
	r.content = (struct rec_content){.bases = &base, .bases_count = 1};
	(void)write_chunk(f, r, (struct dot){EDITOR, 3}, &manifest);
	return f;
}

/* Zero the values that peerfs-snapshot(5) exempts from the digest. */
static void clear_exempt(struct snapshot_item *item)
{
	struct inode_row *i = &item->inode;

	i->changed_t = item->dir.touched_t = item->dir.late = 0;
	i->wall_ms = item->dir.mtime_ms = 0;
	for (uint32_t k = 0; k < item->link.count; k++)
		item->link.heads[k].o.time_ms = 0;
	for (uint32_t k = 0; k < i->gone_count; k++)
		i->gone[k].time_ms = 0;
	for (uint32_t k = 0; k < i->heads_count; k++) {
		struct origin *o = &i->heads[k].o;

		o->time_ms = 0;
		if (inode_derived(i->id) && o->dot.op == 1)
			*o = (struct origin){.dot = o->dot, .t = o->t, .in = {B, 1}};
	}
	if (!inode_derived(i->id))
		return;
	i->born.t = 0;
	i->made_ms = 0;
}

static struct hash hash_without_exempt(struct view *v)
{
	auto_wr page = {0}, cleared = {0};
	auto_item item = {0};
	struct hash h;

	assert_int_equal(snapshot_export(v, &(struct snapshot_cursor){0}, SIZE_MAX, &page), ERR_OK);
	auto_page from = page_reader(NULL, PAGE_SNAPSHOT, wr_view(&page));
	auto_page to = page_writer(v, PAGE_SNAPSHOT, &cleared);

	while (page_has_more(&from)) {
		snapshot_item_code(&from, &item);
		clear_exempt(&item);
		snapshot_item_code(&to, &item);
	}
	assert_int_equal(page_error(&from), ERR_OK);
	assert_int_equal(page_error(&to), ERR_OK);
	hash_blake(wr_view(&cleared), &h);
	return h;
}

/* A changed bit is refused, changes the hash, or changes no register except in an exempt value. */
static void test_hash_covers_the_registers(void **state)
{
	struct fix *f = promoted_copies();
	const struct hash honest = hash_of(f), registers = hash_without_exempt(f->v);
	auto_wr pages = {0};
	unsigned unnoticed = 0;

	(void)state;
	assert_int_equal(pages_export(f->v, SIZE_MAX, &pages), ERR_OK);
	for (size_t bit = 32; bit < 8 * pages.len; bit++) {
		struct fix *copy = fix_new();

		pages.at[bit / 8] ^= (uint8_t)(1u << bit % 8);
		if (!pages_import(copy->v, wr_view(&pages)) && is_same(hash_of(copy), honest)) {
			unnoticed++;
			if (!is_same(hash_without_exempt(copy->v), registers))
				fail_msg("byte %zu of %zu", bit / 8, pages.len);
		}
		pages.at[bit / 8] ^= (uint8_t)(1u << bit % 8);
		fix_discard(copy);
	}
	assert_true(unnoticed > 0);
	fix_free(f);
}

/* A lying writer promotes a version a second time, with another block name. */
static void test_hash_of_differing_promotions(void **state)
{
	struct hash h[2];

	(void)state;
	for (unsigned order = 0; order < 2; order++) {
		struct fix *f = fix_new();
		const struct record r = {.inode = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "text")};
		auto_wr manifest = {0};
		const struct version version = write_chunk(f, r, (struct dot){B, 1}, &manifest);

		for (unsigned k = 0; k < 2; k++) {
			manifest.at[manifest.len - 1] = (uint8_t)(k ^ order);
			(void)promote(f, r.inode, version, 2 + k);
		}
		h[order] = hash_of(f);
		fix_free(f);
	}
	assert_true(is_same(h[0], h[1]));
}

/* Two devices drop a version each.  The second version has seen the first. */
static void test_hash_of_gone_versions(void **state)
{
	struct vector *vec = vector_new(&(struct where){B, 2}, 1);
	struct hash h[2];

	(void)state;
	for (unsigned order = 0; order < 2; order++) {
		struct fix *f = fix_new();
		struct record r = {.kind = REC_CONTENT, .content = {.dropped = true}};

		r.inode = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "text");
		assert_int_equal(pages_mark(f->v), ERR_OK);
		foreign_content(f, 1, r.inode, "first");
		foreign_content(f, 2, r.inode, "second");
		for (unsigned k = 0; k < 2; k++) {
			struct dot base = {B, 1 + (k ^ order)};

			r.content.bases = &base;
			r.content.bases_count = 1;
			assert_int_equal(fix_foreign(f, &r, B + base.op, 1, f->t + 9, vec), ERR_OK);
		}
		assert_int_equal(pages_prune(f->v), ERR_OK);
		h[order] = hash_of(f);
		fix_free(f);
	}
	assert_true(is_same(h[0], h[1]));
	vector_unref(vec);
}

static bool travelled_twice(void *arg, struct dot dot, uint32_t k, struct where *ret)
{
	(void)arg;
	*ret = (struct where){9, 9};
	return dot.inc == B && k == 0;
}

/* Two devices may have applied a record from different bundles, but only if it was in both. */
static void test_hash_of_a_repeated_record(void **state)
{
	struct hash h[2][2];

	(void)state;
	for (unsigned k = 0; k < 4; k++) {
		struct fix *f = fix_new();
		struct record r = {.kind = REC_LINK, .dot = {B, 1}, .t = 5, .in = {B + k % 2, 1}};

		r.inode = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "text");
		r.link = (struct rec_link){
			.name = {5, B, 0}, .has_place = true, .place = in(INODE_ROOT, "g")};
		assert_int_equal(view_apply(f->v, &r), ERR_OK);
		f->v->hooks.also = k / 2 ? travelled_twice : NULL;
		h[k / 2][k % 2] = hash_of(f);
		fix_free(f);
	}
	assert_false(is_same(h[0][0], h[0][1]));
	assert_true(is_same(h[1][0], h[1][1]));
}

/* ---- pages that no view can have written ---- */

enum flaw {
	FLAW_NONE,
	FLAW_NAME_FIRST,
	FLAW_NAMED_ROOT,
	FLAW_BORN_IN_ITSELF,
	FLAW_BORN_NOWHERE,
	FLAW_DIR_IN_FILE,
	FLAW_DERIVED_DIR,
	FLAW_DIR_AFTER_FILE,
	FLAW_FILE_AND_DIR,
	FLAW_TWO_HEADS_ONE_DOT,
	FLAW_OLDEST_HEAD_FIRST,
	FLAW_BAD_MANIFEST,
	FLAW_BAD_MODE,
	FLAW_NO_WRITER,
	FLAW_FILE_IN_FILE,
	FLAW_UNKNOWN_PREV,
	FLAW_BAD_NAME,
	FLAW_NO_PLACE_AT_ALL,
	FLAW_NAME_TWICE,
	FLAW_NUL_IN_KEY,
	FLAWS
};

static const struct inode_id dir_id = {B, 1}, file_id = {B, 3}, no_id = {B, 99};

static struct origin origin_at(uint64_t op)
{
	return (struct origin){.dot = {B, op}, .t = op, .in = {B, 1}};
}

static void put_name(struct page *p, struct link_head h)
{
	struct snapshot_item item = {.kind = ITEM_LINK};

	item.link = (struct link_row){.n = {1, B, 0}, .count = 1, .heads = &h};
	snapshot_item_code(p, &item);
}

static void put_dir(struct page *p, enum flaw flaw)
{
	struct snapshot_item item = {.kind = ITEM_INODE};
	struct inode_row *i = &item.inode;

	*i = (struct inode_row){.id = dir_id, .type = TYPE_DIR, .born = {1, B}};
	i->birth = in(flaw == FLAW_BORN_IN_ITSELF ? dir_id : INODE_ROOT, "d");
	if (flaw == FLAW_BORN_NOWHERE)
		i->birth.parent = no_id;
	if (flaw == FLAW_NAMED_ROOT)
		i->id = INODE_ROOT;
	if (flaw == FLAW_DERIVED_DIR)
		i->id.inc |= DERIVED_BIT;
	snapshot_item_code(p, &item);
	put_name(p, (struct link_head){
			    .o = origin_at(2),
			    .has_place = true,
			    .place = in(flaw == FLAW_DIR_IN_FILE ? file_id : INODE_ROOT, "d")});
}

static void put_file(struct page *p, enum flaw flaw)
{
	static const uint8_t empty[] = {1, 0, 0};
	struct head heads[] = {{origin_at(6), 0, BYTES_OF(empty)},
			       {origin_at(5), 0, BYTES_OF(empty)}};
	struct snapshot_item item = {.kind = ITEM_INODE};

	item.inode = (struct inode_row){.id = flaw == FLAW_FILE_AND_DIR ? dir_id : file_id,
					.type = TYPE_FILE,
					.born = {3, B},
					.mode_at = {4, flaw == FLAW_NO_WRITER ? 0 : B},
					.mode = 07777 + (flaw == FLAW_BAD_MODE),
					.heads_count = 2,
					.heads = heads};
	heads[1].o.t += flaw == FLAW_OLDEST_HEAD_FIRST ? 2 : 0;
	heads[1].o.dot.op += flaw == FLAW_TWO_HEADS_ONE_DOT;
	heads[0].content.len -= flaw == FLAW_BAD_MANIFEST;
	snapshot_item_code(p, &item);
}

static void put_items(struct page *p, enum flaw flaw)
{
	const bool is_in_root =
		flaw == FLAW_NAMED_ROOT || flaw == FLAW_DERIVED_DIR || flaw == FLAW_DIR_AFTER_FILE;
	struct link_head name = {
		.o = origin_at(7),
		.has_place = flaw != FLAW_NO_PLACE_AT_ALL,
		.has_prev = flaw == FLAW_UNKNOWN_PREV,
		.place = in(is_in_root ? INODE_ROOT : dir_id, flaw == FLAW_BAD_NAME ? ".." : "f"),
		.prev = in(no_id, "f")};
	struct snapshot_item xattr = {.kind = ITEM_XATTR, .xattr = {.stamp = {8, B}}};

	if (flaw == FLAW_FILE_IN_FILE)
		name.place.parent = file_id;
	if (flaw == FLAW_NAME_FIRST)
		put_name(p, name);
	if (flaw != FLAW_DIR_AFTER_FILE)
		put_dir(p, flaw);
	put_file(p, flaw);
	put_name(p, name);
	if (flaw == FLAW_NAME_TWICE)
		put_name(p, name);
	xattr.xattr.key = (struct bytes){(const uint8_t *)"k", 1 + (flaw == FLAW_NUL_IN_KEY)};
	snapshot_item_code(p, &xattr);
	if (flaw == FLAW_DIR_AFTER_FILE)
		put_dir(p, flaw);
}

static void test_flawed_pages(void **state)
{
	struct fix *f = fix_new();

	(void)state;
	for (enum flaw flaw = FLAW_NONE; flaw < FLAWS; flaw++) {
		auto_wr bytes = {0};
		auto_page p = page_writer(f->v, PAGE_SNAPSHOT, &bytes);

		put_items(&p, flaw);
		assert_int_equal(page_error(&p), ERR_OK);
		if (import_page(wr_view(&bytes)) != (flaw ? ERR_MALFORMED : ERR_OK))
			fail_msg("flaw %u", flaw);
	}
	fix_free(f);
}

/* ---- failures of the index ---- */

static enum err prune_and_copy(struct view *from, struct view *to)
{
	auto_wr pages = {0};
	enum err e = pages_mark(from);

	if (!e)
		e = pages_prune(from);
	if (!e)
		e = pages_export(from, 200, &pages);
	if (!e)
		e = pages_import(to, wr_view(&pages));
	return e ? e : pages_copy_history(from, &(struct history_filter){0}, 200, to);
}

static void test_each_access_may_fail(void **state)
{
	(void)state;
	for (unsigned side = 0; side < 2; side++) {
		enum err e = ERR_IO;

		for (uint64_t n = 1; e; n++) {
			struct fix *f[] = {contested(), fix_new()};
			struct failing kv = {{&failing_ops, &kv}, f[side]->kv, .fails_at = n};

			assert_int_equal(
				local_unlink(f[0]->v, &f[0]->e, INODE_ROOT, bytes_text("same")),
				ERR_OK);
			rows_cache_clear(f[side]->v);
			f[side]->v->kv = &kv.kv;
			e = prune_and_copy(f[0]->v, f[1]->v);
			assert_int_equal(e, kv.calls >= n ? ERR_IO : ERR_OK);
			fix_discard(f[0]);
			fix_discard(f[1]);
		}
	}
}

/* ---- pruning ---- */

static void rename_to(struct fix *f, struct place from, struct place to)
{
	assert_int_equal(local_rename(f->v, &f->e, &from, &to, 0), ERR_OK);
}

/* Each of the two directories names the other, so counting references would free neither. */
static void test_dead_directories_that_name_each_other(void **state)
{
	struct fix *f = fix_new();
	const struct inode_id a = fix_make(f, TYPE_DIR, INODE_ROOT, "a", NULL);
	const struct inode_id b = fix_make(f, TYPE_DIR, a, "b", NULL);
	struct vector *forgot;

	(void)state;
	rename_to(f, in(a, "b"), in(INODE_ROOT, "b"));
	rename_to(f, in(INODE_ROOT, "a"), in(b, "a"));
	assert_int_equal(local_rmdir(f->v, &f->e, b, bytes_text("a")), ERR_OK);
	assert_int_equal(local_rmdir(f->v, &f->e, INODE_ROOT, bytes_text("b")), ERR_OK);
	assert_int_equal(pages_mark(f->v), ERR_OK);
	assert_int_equal(pages_prune(f->v), ERR_OK);
	assert_int_equal(view_inodes(f->v), 1);
	assert_int_equal(view_forgot(f->v, &forgot), ERR_OK);
	assert_null(forgot);
	fix_free(f);
}

struct deleted {
	struct fix *f;
	struct inode_id dir, file;
	struct name_id name;
};

static struct deleted delete_tree(void)
{
	struct deleted d = {.f = fix_new()};
	struct shown s;

	d.f->v->hooks.where = in_first_bundle;
	d.dir = fix_make(d.f, TYPE_DIR, INODE_ROOT, "d", NULL);
	d.file = fix_make(d.f, TYPE_FILE, d.dir, "f", "text");
	assert_int_equal(view_find(d.f->v, d.file, &s), ERR_OK);
	d.name = s.n;
	assert_int_equal(local_unlink(d.f->v, &d.f->e, d.dir, bytes_text("f")), ERR_OK);
	assert_int_equal(local_rmdir(d.f->v, &d.f->e, INODE_ROOT, bytes_text("d")), ERR_OK);
	return d;
}

enum late { LATE_CHMOD, LATE_WRITE, LATE_REMOVAL, LATE_MKDIR };

static void apply_late(const struct deleted *d, enum late late, bool has_seen)
{
	static const uint8_t empty[] = {1, 0, 0};
	struct vector *vec = has_seen ? vector_new(&(struct where){d->f->inc, 1}, 1) : NULL;
	struct record r = {.kind = REC_ATTR, .inode = d->file, .attr = {.field = ATTR_MODE}};

	if (late == LATE_WRITE) {
		r.kind = REC_CONTENT;
		r.content = (struct rec_content){.content = BYTES_OF(empty)};
	} else if (late == LATE_REMOVAL) {
		r.kind = REC_LINK;
		r.link = (struct rec_link){
			.name = d->name, .has_prev = true, .prev = in(d->dir, "f")};
	} else if (late == LATE_MKDIR) {
		r = (struct record){.kind = REC_INODE, .inode = {B, 1}};
		r.ino = (struct rec_inode){.type = TYPE_DIR,
					   .born = {1, B},
					   .has_birth = true,
					   .birth = in(d->dir, "e")};
	}
	assert_int_equal(fix_foreign(d->f, &r, B, 1, d->f->t + 1, vec), ERR_OK);
	vector_unref(vec);
}

static void test_records_after_the_mark(void **state)
{
	static const struct {
		enum late late;
		bool has_seen, keeps_file, keeps_dir, is_revival;
	} cases[] = {
		{LATE_CHMOD, false, false, false, false}, {LATE_CHMOD, true, false, false, false},
		{LATE_WRITE, false, true, true, false},   {LATE_WRITE, true, false, false, false},
		{LATE_REMOVAL, false, true, true, false}, {LATE_REMOVAL, true, true, true, true},
		{LATE_MKDIR, false, false, true, false},  {LATE_MKDIR, true, false, true, true},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(cases); k++) {
		const struct deleted d = delete_tree();

		assert_false(snapshot_take_revival(d.f->v));
		assert_int_equal(pages_mark(d.f->v), ERR_OK);
		apply_late(&d, cases[k].late, cases[k].has_seen);
		assert_int_equal(snapshot_take_revival(d.f->v), cases[k].is_revival);
		assert_false(snapshot_take_revival(d.f->v));
		assert_int_equal(pages_prune(d.f->v), ERR_OK);
		assert_int_equal(is_known(d.f, d.file), cases[k].keeps_file);
		assert_int_equal(is_known(d.f, d.dir), cases[k].keeps_dir);
		fix_free(d.f);
	}
}

/* The first link records were skipped, because their directory had been dropped. */
static void test_inodes_that_never_had_a_name(void **state)
{
	(void)state;
	for (unsigned is_loaded = 0; is_loaded < 2; is_loaded++) {
		struct fix *made = fix_new(), *loaded = fix_new(), *f = is_loaded ? loaded : made;
		struct forgetting listed;
		auto_wr pages = {0};

		foreign_inode(made, 1, TYPE_FILE, NULL);
		foreign_content(made, 2, (struct inode_id){B, 1}, "text");
		foreign_inode(made, 3, TYPE_FIFO, NULL);
		foreign_inode(made, 4, TYPE_DIR, "d");
		assert_int_equal(pages_export(made->v, SIZE_MAX, &pages), ERR_OK);
		assert_int_equal(pages_import(loaded->v, wr_view(&pages)), ERR_OK);
		assert_int_equal(view_forgetting(loaded->v, &listed), ERR_OK);
		assert_int_equal(listed.inodes, 3);
		assert_int_equal(pages_mark(f->v), ERR_OK);
		assert_int_equal(pages_prune(f->v), ERR_OK);
		assert_int_equal(view_inodes(f->v), 1);
		struct fix *other = is_loaded ? made : loaded;

		assert_int_equal(pages_copy_history(f->v, &(struct history_filter){0}, 1, other->v),
				 ERR_OK);
		assert_false(snapshot_take_revival(other->v));
		foreign_place(other, 5, (struct inode_id){B, 3}, (struct name_id){1, B, 0},
			      in(INODE_ROOT, "p"));
		assert_true(snapshot_take_revival(other->v));
		fix_free(loaded);
		fix_free(made);
	}
}

/* The file was edited and deleted here, and deleted on another device that had not seen the edit.
 */
static void test_a_pruned_dispute_is_remembered(void **state)
{
	struct fix *f = fix_new(), *copy = fix_new();
	struct record removal = {.kind = REC_LINK};
	struct wr pages = {0};
	struct shown s;

	(void)state;
	view_write_discards(f->v, true);
	removal.inode = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "text");
	assert_int_equal(view_find(f->v, removal.inode, &s), ERR_OK);
	removal.link =
		(struct rec_link){.name = s.n, .has_prev = true, .prev = in(INODE_ROOT, "f")};
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("f")), ERR_OK);
	assert_int_equal(fix_foreign(f, &removal, B, 1, f->t + 1, NULL), ERR_OK);
	assert_true(view_depends_on_discards(f->v));
	assert_int_equal(pages_mark(f->v), ERR_OK);
	assert_int_equal(pages_prune(f->v), ERR_OK);
	assert_int_equal(pages_export(f->v, SIZE_MAX, &pages), ERR_OK);
	assert_int_equal(pages_import(copy->v, wr_view(&pages)), ERR_OK);
	assert_int_equal(view_inodes(copy->v), 1);
	assert_true(view_depends_on_discards(copy->v));
	wr_fini(&pages);
	fix_free(copy);
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_example),
		cmocka_unit_test(test_any_page_size),
		cmocka_unit_test(test_marks_of_saved_edits),
		cmocka_unit_test(test_flawed_marks),
		cmocka_unit_test(test_large_tree),
		cmocka_unit_test(test_hash_covers_the_tree),
		cmocka_unit_test(test_hash_covers_the_registers),
		cmocka_unit_test(test_hash_of_differing_promotions),
		cmocka_unit_test(test_hash_of_gone_versions),
		cmocka_unit_test(test_hash_of_a_repeated_record),
		cmocka_unit_test(test_flawed_pages),
		cmocka_unit_test(test_each_access_may_fail),
		cmocka_unit_test(test_dead_directories_that_name_each_other),
		cmocka_unit_test(test_records_after_the_mark),
		cmocka_unit_test(test_inodes_that_never_had_a_name),
		cmocka_unit_test(test_a_pruned_dispute_is_remembered),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
