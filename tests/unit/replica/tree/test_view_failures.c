// SPDX-License-Identifier: MIT
/*
 * test_view_failures.c - the rows cannot be read or written, at any moment
 *
 * A folder with all that can be contested in it: copies, losers, unions, kept files, a skipped
 * move, directories that only survivors keep.  Every question and every operation is tried with
 * each row gone or cut short, which must crash nobody, and with the n-th access to the rows
 * failing, for each n: the answer is the error, whatever was under way, and never an answer made of
 * half of the rows.
 */
#include "contested.h"
#include "failing.h"
#include "replica/tree/view_impl.h"

/* ---- what is tried ---- */

typedef enum err attempt(struct fix *f, const struct entry_at *e);

static enum err ask_lookup(struct fix *f, const struct entry_at *e)
{
	struct shown s;

	return view_lookup(f->v, e->dir, bytes_text(e->name), &s);
}

static enum err ask_list(struct fix *f, const struct entry_at *e)
{
	struct shown s = {0};
	struct bytes after = {NULL, 0};
	enum err x = ERR_OK;

	for (; !x; after = (struct bytes){s.name, s.name_len})
		x = view_next(f->v, e->dir, after, &s);
	return x == ERR_NOENT ? ERR_OK : x;
}

static enum err ask_path(struct fix *f, const struct entry_at *e)
{
	char buf[256];

	return view_path(f->v, e->id, buf, sizeof(buf));
}

static enum err ask_stat(struct fix *f, const struct entry_at *e)
{
	struct view_attr a;

	return view_stat(f->v, e->id, &a);
}

static enum err ask_digest(struct fix *f, const struct entry_at *e)
{
	struct hash h;

	(void)e;
	return view_digest(f->v, &h);
}

static enum err ask_conflicts(struct fix *f, const struct entry_at *e)
{
	uint32_t count;

	(void)e;
	return fix_conflicts(f->v, &count, NULL);
}

static enum err do_remove(struct fix *f, const struct entry_at *e)
{
	struct bytes name = bytes_text(e->name);

	return e->is_dir ? local_rmdir(f->v, &f->e, e->dir, name)
			 : local_unlink(f->v, &f->e, e->dir, name);
}

static enum err do_rename(struct fix *f, const struct entry_at *e)
{
	const struct place from = in(e->dir, e->name), to = in(INODE_ROOT, "new");

	return local_rename(f->v, &f->e, &from, &to, 0);
}

static enum err do_rename_over(struct fix *f, const struct entry_at *e)
{
	const struct place from = in(e->dir, e->name), to = in(INODE_ROOT, "lost");

	return local_rename(f->v, &f->e, &from, &to, 0);
}

static enum err do_replace(struct fix *f, const struct entry_at *e)
{
	const struct place from = in(INODE_ROOT, "lost"), to = in(e->dir, e->name);

	return local_rename(f->v, &f->e, &from, &to, 0);
}

static enum err do_edit(struct fix *f, const struct entry_at *e)
{
	enum err x = local_edit(f->v, &f->e, e->id);

	return x ? x : fix_content(f, e->id, "edited");
}

static enum err do_set(struct fix *f, const struct entry_at *e)
{
	return local_set(f->v, &f->e, e->id,
			 &(struct attr_value){.field = ATTR_MODE, .mode = 0600});
}

static enum err do_link(struct fix *f, const struct entry_at *e)
{
	return local_link(f->v, &f->e, e->id, INODE_ROOT, bytes_text("another"));
}

static enum err do_make(struct fix *f, const struct entry_at *e)
{
	struct make what = {.type = TYPE_FILE, .mode = 0600};
	struct inode_id i;

	return local_make(f->v, &f->e, e->dir, bytes_text("new"), &what, &i);
}

static attempt *const attempts[] = {ask_lookup,    ask_list,  ask_path,  ask_stat,       ask_digest,
				    ask_conflicts, do_remove, do_rename, do_rename_over, do_replace,
				    do_edit,       do_set,    do_link,   do_make};

/* The same folder on a copy of its rows, the n-th access to which fails; f->v may be NULL. */
static void copy_open(const struct fix *from, struct failing *k, struct fix *f)
{
	struct bytes key = {(const uint8_t *)"", 1}, value;
	bool beyond = false;

	*f = *from;
	k->under = kv_new_map();
	assert_non_null(k->under);
	for (; kv_next(from->kv, key, beyond, &key, &value) == ERR_OK; beyond = true)
		assert_int_equal(kv_put(k->under, key, value), ERR_OK);
	k->kv = (struct kv){&failing_ops, k};
	uint64_t fails_at = k->fails_at;
	k->fails_at = 0;
	f->kv = &k->kv;
	const struct view_hooks hooks = {.arg = f,
					 .where = fix_where,
					 .line = fix_line,
					 .device = fix_device,
					 .changed = fix_changed,
					 .now = fix_now};
	f->v = view_new(&k->kv, &hooks);
	f->e.arg = f;
	k->calls = 0;
	k->fails_at = fails_at;
}

static void copy_close(struct fix *f, struct failing *k)
{
	view_free(f->v);
	kv_free_map(k->under);
}

static enum err try_on_copy(const struct fix *from, struct failing *k, attempt *what,
			    const struct entry_at *e)
{
	struct fix f;

	copy_open(from, k, &f);
	enum err x = f.v ? what(&f, e) : ERR_DAMAGED; /* it begins with reading a row */
	copy_close(&f, k);
	return x;
}

/* Whatever access fails, the answer is that. */
static void test_every_access_may_fail(void **state)
{
	struct fix *f = contested();
	struct entry_at at[ENTRIES_MAX];
	uint32_t count = 0, conflicts = 0, fine = 0;

	(void)state;
	gather(f, INODE_ROOT, at, &count);
	for (uint32_t k = 0, top = count; k < top; k++)
		if (at[k].is_dir)
			gather(f, at[k].id, at, &count);
	for (uint32_t k = 0; k < count; k++)
		conflicts += strstr(at[k].name, "(conflict ") != NULL;
	assert_int_equal(conflicts, 5);
	for (uint32_t a = 0; a < ARRAY_LEN(attempts); a++) {
		for (uint32_t k = 0; k < count; k++) {
			if ((attempts[a] == ask_digest || attempts[a] == ask_conflicts) && k)
				continue;
			struct failing kv = {.fails_at = 0};
			enum err usual = try_on_copy(f, &kv, attempts[a], &at[k]);
			uint64_t calls = kv.calls;
			fine += usual == ERR_OK;
			for (kv.fails_at = 1; kv.fails_at <= calls; kv.fails_at++) {
				enum err x = try_on_copy(f, &kv, attempts[a], &at[k]);
				if (x != ERR_IO && (x != usual || !usual))
					print_error("attempt %u on %s, call %llu of %llu: %s\n", a,
						    at[k].name, (unsigned long long)kv.fails_at,
						    (unsigned long long)calls, err_text(x));
				assert_true(x == ERR_IO || (usual && x == usual));
			}
		}
	}
	assert_true(fine > 100);
	fix_free(f);
}

/* Nothing stays behind of a failure while reading: the same question has its answer then. */
static void test_failures_leave_nothing(void **state)
{
	struct fix *f = contested(), g;
	struct hash want, got;
	enum err e = ERR_IO;

	(void)state;
	assert_int_equal(view_digest(f->v, &want), ERR_OK);
	for (uint64_t n = 1; e; n++) {
		struct failing kv = {.fails_at = n};
		copy_open(f, &kv, &g);
		e = view_digest(g.v, &got);
		assert_true(e == ERR_OK || e == ERR_IO);
		kv.fails_at = 0;
		assert_int_equal(view_digest(g.v, &got), ERR_OK);
		assert_memory_equal(&want, &got, sizeof(want));
		view_check(g.v);
		copy_close(&g, &kv);
	}
	fix_free(f);
}

/* A directory that could not be added is added the next time, and counts once where it was born. */
static void test_a_failed_record_counts_once(void **state)
{
	struct fix *f = contested(), g;
	struct failing kv = {0};
	struct shown d;

	(void)state;
	assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text("d"), &d), ERR_OK);
	for (uint64_t n = 1; !kv.wrote; n++) {
		struct record r = {.kind = REC_INODE, .inode = {B, 20}};
		r.ino.type = TYPE_DIR;
		r.ino.born = (struct stamp){f->t, B};
		r.ino.has_birth = true;
		r.ino.birth = in(d.id, "new");
		kv = (struct failing){.fails_at = n};
		copy_open(f, &kv, &g);
		kv.wrote = false;
		enum err e = fix_foreign(&g, &r, B, 20, f->t, NULL);
		kv.fails_at = 0;
		if (!kv.wrote) {
			assert_int_equal(e, ERR_IO);
			assert_int_equal(fix_foreign(&g, &r, B, 20, f->t, NULL), ERR_OK);
			view_check(g.v);
			kv.wrote = false;
		}
		copy_close(&g, &kv);
	}
	fix_free(f);
}

/* Whether the n-th question about a file with an xattr is answered as it should be. */
static bool answered(struct fix *f, struct inode_id i, int n)
{
	const struct attr_value mode = {.field = ATTR_MODE, .mode = 0600};
	struct record r = {.kind = REC_CONTENT, .inode = i}, a = {.kind = REC_ATTR, .inode = i};
	const struct forget_below below = {0};
	struct forgotten forgotten;
	struct forgetting forgetting;
	struct view_attr attr;
	struct vector *vec;
	struct stamp born;
	struct bytes got;
	struct dot dots[8];
	struct shown s;
	uint32_t count;
	bool stray;

	switch (n) {
	case 0:
		return view_next(f->v, INODE_ROOT, (struct bytes){NULL, 0}, &s) == ERR_OK;
	case 1:
		return view_find(f->v, i, &s) == ERR_OK && view_is_shown(f->v, i);
	case 2:
		return view_is_shown(f->v, i);
	case 3:
		return view_born(f->v, i, &born) == ERR_OK;
	case 4:
		return view_stat(f->v, i, &attr) == ERR_OK;
	case 5:
		return view_xattr(f->v, i, bytes_text("user.k"), &got) == ERR_OK;
	case 6:
		return view_xattr_next(f->v, i, (struct bytes){NULL, 0}, &got) == ERR_OK;
	case 7:
		return view_bases(f->v, i, dots, ARRAY_LEN(dots), &count) == ERR_OK;
	case 9:
		return view_contested(f->v, &r);
	case 10:
		return view_note_stray(f->v) == ERR_OK;
	case 11:
		return view_is_stray(f->v, &stray) == ERR_OK && stray;
	case 12:
		return view_forgot(f->v, &vec) == ERR_OK;
	case 13:
		return view_forgetting(f->v, &forgetting) == ERR_OK;
	case 14:
		return view_inodes(f->v) > 10;
	case 15:
		return view_names(f->v) > 5;
	case 16:
		return view_forget(f->v, &below, &forgotten) == ERR_OK;
	case 17:
		a.attr = mode;
		return fix_foreign(f, &a, B, 20, f->t, NULL) == ERR_OK;
	case 18:
		return ask_conflicts(f, NULL) == ERR_OK;
	case 19:
		return local_set(f->v, &f->e, i, &mode) == ERR_OK;
	default:
		return view_lookup(f->v, INODE_ROOT, bytes_text("copied.txt"), &s) == ERR_OK;
	}
}

/* A failure is that of one call.  The next begins anew, whatever it is. */
static void test_failures_are_over(void **state)
{
	struct fix *f = contested(), g;
	struct failing kv = {0};
	struct shown s;

	(void)state;
	copy_open(f, &kv, &g);
	assert_int_equal(view_lookup(g.v, INODE_ROOT, bytes_text("copied.txt"), &s), ERR_OK);
	for (int n = 0; n <= 20; n++) {
		kv.fails_at = kv.calls + 1;
		const struct inode_id other = {99, (uint64_t)n}; /* nothing is known of it */
		assert_int_equal(view_stat(g.v, other, &(struct view_attr){0}), ERR_IO);
		assert_true(answered(&g, s.id, n));
	}
	copy_close(&g, &kv);
	fix_free(f);
}

/* Another folder, in which the same numbers are other things. */
static void other_folder(struct fix *f)
{
	f->ops = 0;
	f->t = UINT64_C(1000) << 16;
	vector_unref(f->vec);
	f->vec = NULL;
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "copied.txt", NULL);
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "united", "u");
	fix_make(f, TYPE_FILE, d, "x", "x");
	foreign_content(f, 1, i, "two");
	f->vec = vector_new(&(struct where){B, 15}, 1);
	f->t += 100;
	assert_int_equal(local_edit(f->v, &f->e, i), ERR_OK);
	assert_int_equal(fix_content(f, i, "three"), ERR_OK);
}

/* A view whose rows were replaced by those of an empty one remembers nothing. */
static void test_reload(void **state)
{
	struct fix *f = contested(), *anew = fix_new();
	struct bytes first = {(const uint8_t *)"", 1}, key, value;
	struct hash a, b;

	(void)state;
	assert_int_equal(ask_conflicts(f, NULL), ERR_OK);
	assert_int_equal(view_digest(f->v, &a), ERR_OK);
	while (kv_next(f->kv, first, false, &key, &value) == ERR_OK) {
		uint8_t copy[KV_KEY_MAX];
		memcpy(copy, key.at, key.len);
		assert_int_equal(kv_del(f->kv, (struct bytes){copy, key.len}), ERR_OK);
	}
	for (key = first; kv_next(anew->kv, key, key.at != first.at, &key, &value) == ERR_OK;)
		assert_int_equal(kv_put(f->kv, key, value), ERR_OK);
	const uint64_t changes = f->v->changes;
	view_reload(f->v);
	assert_true(f->v->changes > changes);
	assert_int_equal(view_inodes(f->v), 1);
	assert_int_equal(view_next(f->v, INODE_ROOT, (struct bytes){NULL, 0}, &(struct shown){0}),
			 ERR_NOENT);
	view_check(f->v);
	other_folder(f);
	other_folder(anew);
	assert_int_equal(view_digest(f->v, &a), ERR_OK);
	assert_int_equal(view_digest(anew->v, &b), ERR_OK);
	assert_memory_equal(&a, &b, sizeof(a));
	fix_free(anew);
	fix_free(f);
}

/* The rows of from but the n-th, which is gone (cut -1) or shorter by cut bytes; false: no n-th. */
static bool rows_without(struct kv *from, struct kv *to, uint64_t n, int cut)
{
	struct bytes key = {(const uint8_t *)"", 1}, value;
	bool beyond = false;
	uint64_t k = 0;

	for (; kv_next(from, key, beyond, &key, &value) == ERR_OK; beyond = true, k++) {
		if (k == n && cut < 0)
			continue;
		if (k == n)
			value.len -= MIN(value.len, (size_t)cut);
		assert_int_equal(kv_put(to, key, value), ERR_OK);
	}
	return n < k;
}

/* A row that is gone or cut short is an error or an absence to whoever comes to it: the index is
 * made again then.  Nobody crashes. */
static void test_any_row_may_be_damaged(void **state)
{
	struct fix *f = contested();
	struct entry_at at[ENTRIES_MAX];
	uint32_t count = 0;

	(void)state;
	gather(f, INODE_ROOT, at, &count);
	for (uint32_t k = 0, top = count; k < top; k++)
		if (at[k].is_dir)
			gather(f, at[k].id, at, &count);
	for (int cut = -1; cut <= 1; cut += 2) {
		for (uint64_t n = 0;; n++) {
			struct kv *damaged = kv_new_map();
			bool more_rows = rows_without(f->kv, damaged, n, cut);
			struct fix g = *f;
			g.kv = damaged;
			for (uint32_t a = 0; more_rows && a < ARRAY_LEN(attempts); a++) {
				for (uint32_t k = 0; k < count; k++) {
					struct failing kv = {.fails_at = 0};
					(void)try_on_copy(&g, &kv, attempts[a], &at[k]);
				}
			}
			kv_free_map(damaged);
			if (!more_rows)
				break;
		}
	}
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_failures_are_over),
		cmocka_unit_test(test_failures_leave_nothing),
		cmocka_unit_test(test_a_failed_record_counts_once),
		cmocka_unit_test(test_reload),
		cmocka_unit_test(test_every_access_may_fail),
		cmocka_unit_test(test_any_row_may_be_damaged),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
