// SPDX-License-Identifier: MIT
/* test_view.c - what the model cannot say of the view: files without versions, costs, exchange */
#include "contested.h"

/* A file without a version is shown, can be moved and removed, and gets its version later. */
static void test_view_file_without_version(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", NULL);
	struct shown s;
	struct view_attr a;

	assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text("f"), &s), ERR_OK);
	assert_int_equal(s.kind, SHOWN_LINK);
	assert_int_equal(view_stat(f->v, i, &a), ERR_OK);
	assert_int_equal(a.content.len, 0);
	assert_int_equal(a.nlink, 1);
	assert_int_equal(a.mode, 0644);
	assert_int_equal(local_rename(f->v, &f->e, &(struct place){INODE_ROOT, bytes_text("f")},
				      &(struct place){INODE_ROOT, bytes_text("g")}, 0),
			 ERR_OK);
	assert_int_equal(local_edit(f->v, &f->e, i), ERR_OK);
	assert_int_equal(fix_content(f, i, "hello"), ERR_OK);
	assert_int_equal(view_stat(f->v, i, &a), ERR_OK);
	assert_true(a.content.len > 0);
	assert_int_equal(a.mtime_ns, 77);
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("g")), ERR_OK);
	assert_false(view_is_shown(f->v, i));
	assert_int_equal(fix_content(f, i, "after the name went"), ERR_OK);
	assert_false(view_is_shown(f->v, i));
	assert_int_equal(view_next(f->v, INODE_ROOT, (struct bytes){NULL, 0}, &s), ERR_NOENT);
	assert_int_equal(view_stat(f->v, i, &a), ERR_OK);
	assert_int_equal(a.nlink, 0);
	/* An unlinked file may be given a name again. */
	assert_int_equal(local_link(f->v, &f->e, i, INODE_ROOT, bytes_text("back")), ERR_OK);
	assert_true(view_is_shown(f->v, i));
	fix_free(f);
}

/* Each name of a file is found. */
static void test_view_names_of_a_file(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "a", NULL);
	struct inode_id dir = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	struct shown s;

	assert_int_equal(local_link(f->v, &f->e, i, dir, bytes_text("b")), ERR_OK);
	assert_int_equal(local_link(f->v, &f->e, i, INODE_ROOT, bytes_text("c")), ERR_OK);
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("a")), ERR_OK);
	assert_int_equal(view_find_kth(f->v, i, 0, &s), ERR_OK);
	assert_true(inode_equal(s.at, dir) && s.name[0] == 'b');
	assert_int_equal(view_find_kth(f->v, i, 1, &s), ERR_OK);
	assert_true(inode_equal(s.at, INODE_ROOT) && s.name[0] == 'c');
	assert_int_equal(view_find_kth(f->v, i, 2, &s), ERR_NOENT);
	assert_int_equal(view_find_kth(f->v, dir, 0, &s), ERR_OK);
	assert_int_equal(view_find_kth(f->v, dir, 1, &s), ERR_NOENT);
	fix_free(f);
}

/* Also where an older one is hidden; and a file that an edit has kept has just one. */
static void test_view_names_hidden_and_kept(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	const struct inode_id first = fix_make(f, TYPE_FILE, INODE_ROOT, "first", "text");
	struct record rival = {.kind = REC_LINK, .inode = first, .link.name = {f->t, 2, 0}};
	f->inc = 3; /* which has not seen that */
	const struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "a", "text");
	const struct inode_id kept = fix_make(f, TYPE_FILE, INODE_ROOT, "kept", "text");
	struct record edit = {.kind = REC_CONTENT, .inode = kept};
	struct wr text = {0};
	struct shown s;

	assert_int_equal(local_link(f->v, &f->e, i, INODE_ROOT, bytes_text("b")), ERR_OK);
	rival.link.has_place = true;
	rival.link.place = (struct place){INODE_ROOT, bytes_text("a")};
	assert_int_equal(fix_foreign(f, &rival, 2, 1, f->t, NULL), ERR_OK);
	assert_int_equal(view_find(f->v, i, &s), ERR_OK);
	assert_int_equal(s.name[0], 'b');
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("kept")), ERR_OK);
	manifest_inline(&text, bytes_text("edited"));
	edit.content.content = wr_view(&text);
	assert_int_equal(fix_foreign(f, &edit, 2, 2, f->t, NULL), ERR_OK);
	assert_int_equal(view_find_kth(f->v, kept, 0, &s), ERR_OK);
	assert_int_equal(view_find_kth(f->v, kept, 1, &s), ERR_NOENT);
	wr_fini(&text);
	fix_free(f);
}

static bool is_life(void *arg, uint64_t life)
{
	return life == *(const uint64_t *)arg;
}

/* A file was removed by those whose removals no other had seen. */
static void test_view_removed_by_whom(void **state)
{
	(void)state;
	for (int seen = 0; seen < 2; seen++) {
		struct fix *f = fix_new();
		const struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "a", NULL);
		struct record r = {.kind = REC_LINK, .inode = i, .link.name = {f->t, 2, 0}};
		uint64_t other = 2;

		assert_false(view_removed_by(f->v, i, is_life, &f->inc));
		assert_int_equal(fix_foreign(f, &r, other, 1, f->t, NULL), ERR_OK);
		f->vec = seen ? vector_new(&r.in, 1) : NULL;
		assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("a")), ERR_OK);
		assert_int_equal(view_removed_by(f->v, i, is_life, &f->inc), seen);
		assert_false(view_removed_by(f->v, i, is_life, &other));
		fix_free(f);
	}
}

/* Two files without a version at one name are not equal: both are shown. */
static void test_view_rivals_without_versions(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", NULL);
	struct record r = {.kind = REC_INODE, .inode = {2, 1}};
	struct shown s;

	r.ino.type = TYPE_FILE;
	r.ino.born = (struct stamp){f->t + 9, 2};
	assert_int_equal(fix_foreign(f, &r, 2, 1, f->t + 9, NULL), ERR_OK);
	struct record l = {.kind = REC_LINK, .inode = {2, 1}};
	l.link.name = (struct name_id){f->t + 9, 2, 0};
	l.link.has_place = true;
	l.link.place = (struct place){INODE_ROOT, bytes_text("f")};
	assert_int_equal(fix_foreign(f, &l, 2, 2, f->t + 10, NULL), ERR_OK);
	assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text("f"), &s), ERR_OK);
	assert_true(inode_equal(s.id, i));
	assert_int_equal(view_next(f->v, INODE_ROOT, bytes_text("f"), &s), ERR_OK);
	assert_true(inode_equal(s.id, (struct inode_id){2, 1}));
	assert_string_equal((const char *)s.name, "f (conflict B 1970-01-01 000001)");
	assert_true(s.suffixed);
	fix_free(f);
}

/* Names are counted while they stand somewhere: one that two devices remove is one less, and one
 * that never came none. */
static void test_view_counts_names(void **state)
{
	struct fix *f = fix_new();
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", NULL);
	struct record r = {.kind = REC_LINK, .inode = i};

	(void)state;
	fix_make(f, TYPE_FILE, INODE_ROOT, "g", "text");
	fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	assert_int_equal(view_names(f->v), 2);
	r.link.name = (struct name_id){(UINT64_C(1000) << 16) + 1, 1, 0};
	r.link.has_prev = true;
	r.link.prev = (struct place){INODE_ROOT, bytes_text("f")};
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("f")), ERR_OK);
	assert_int_equal(view_names(f->v), 1);
	assert_int_equal(fix_foreign(f, &r, 2, 1, f->t, NULL), ERR_OK);
	assert_int_equal(view_names(f->v), 1);
	r.link.name = (struct name_id){7, 7, 7};
	assert_int_equal(fix_foreign(f, &r, 2, 2, f->t, NULL), ERR_OK);
	assert_int_equal(view_names(f->v), 1);
	assert_int_equal(local_link(f->v, &f->e, i, INODE_ROOT, bytes_text("again")), ERR_OK);
	assert_int_equal(view_names(f->v), 2);
	fix_free(f);
}

static void foreign_version(struct fix *f, uint64_t inc, uint64_t t, struct inode_id i,
			    const char *text)
{
	struct record r = {.kind = REC_CONTENT, .inode = i};
	struct wr w = {0};

	manifest_inline(&w, bytes_text(text));
	r.content.content = wr_view(&w);
	assert_int_equal(fix_foreign(f, &r, inc, 1, t, NULL), ERR_OK);
	wr_fini(&w);
}

/* A copy that is unlinked takes with it the equal versions that hid behind it; one that is
 * promoted leaves none of them either. */
static void test_view_copies_hide_equals(void **state)
{
	static const char copy[] = "f (conflict C 1970-01-01 000001)";

	(void)state;
	for (int what = 0; what < 3; what++) {
		struct fix *f = fix_new();
		struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "ours");
		struct shown s;
		foreign_version(f, 2, f->t - 2, i, "same");
		foreign_version(f, 3, f->t - 1, i, "same");
		foreign_version(f, 4, f->t + 5, i, "last");
		const struct where seen[] = {{2, 1}, {3, 1}, {4, 1}};
		f->vec = vector_new(seen, ARRAY_LEN(seen));
		f->t += 100;
		uint32_t before = 0, after = 0;
		struct bytes at = {NULL, 0};
		for (; view_next(f->v, INODE_ROOT, at, &s) == ERR_OK; before++)
			at = (struct bytes){s.name, s.name_len};
		assert_int_equal(before, 3); /* the last one, ours, and one of two equals */
		struct shown c;
		assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text(copy), &c), ERR_OK);
		const struct place from = {INODE_ROOT, bytes_text(copy)};
		const struct place to = {INODE_ROOT, bytes_text("g")};
		if (what == 0)
			assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, from.name), ERR_OK);
		else if (what == 1)
			assert_int_equal(local_rename(f->v, &f->e, &from, &to, 0), ERR_OK);
		else
			assert_int_equal(local_edit(f->v, &f->e, c.id), ERR_OK);
		at = (struct bytes){NULL, 0};
		for (; view_next(f->v, INODE_ROOT, at, &s) == ERR_OK; after++)
			at = (struct bytes){s.name, s.name_len};
		assert_int_equal(after, what == 0 ? 2 : 3);
		fix_free(f);
	}
}

#define C 3u /* a third device */

static bool is_contested(struct fix *f, struct inode_id i)
{
	const struct record r = {.kind = REC_CONTENT, .inode = i};

	return view_contested(f->v, &r);
}

/* C makes a file and removes one of its two names, while B, who had seen both, writes it. */
static void two_names_one_removed(struct fix *f)
{
	const struct place at[] = {in(INODE_ROOT, "one"), in(INODE_ROOT, "two")};
	struct vector *seen = vector_new(&(struct where){C, 4}, 1);
	struct wr text[2] = {{0}};
	struct dot base = {C, 4};
	struct record r[6];

	for (unsigned k = 0; k < ARRAY_LEN(r); k++)
		r[k] = (struct record){.kind = REC_LINK, .inode = {C, 1}};
	r[0].kind = REC_INODE;
	r[0].ino.type = TYPE_FILE;
	for (unsigned k = 0; k < 2; k++) {
		r[1 + k].link.name = (struct name_id){f->t + k, C, 0};
		r[1 + k].link.has_place = true;
		r[1 + k].link.place = at[k];
		manifest_inline(&text[k], at[k].name);
		r[3 + k].kind = REC_CONTENT;
		r[3 + k].content.content = wr_view(&text[k]);
	}
	r[4].content.bases = &base;
	r[4].content.bases_count = 1;
	r[5].link.name = r[1].link.name;
	r[5].link.has_prev = true;
	r[5].link.prev = at[0];
	for (unsigned k = 0; k < ARRAY_LEN(r); k++)
		assert_int_equal(fix_foreign(f, &r[k], k == 4 ? B : C, k == 4 ? 20 : k + 1,
					     f->t + k, k == 4 ? seen : NULL),
				 ERR_OK);
	vector_unref(seen);
	wr_fini(&text[0]);
	wr_fini(&text[1]);
}

/* Whether somebody had seen what another did matters to versions that stand beside each other, and
 * to a file that an edit keeps; not to one that is gone, nor, as long as it has another name, to
 * one that was removed under one name while it was edited. */
static void test_view_contested(void **state)
{
	static const char *const names[] = {"copied.txt", "kept", "lost", "same"};
	struct fix *f = contested();
	struct record last = {.kind = REC_LINK, .inode = {C, 1}};
	struct shown s;

	(void)state;
	last.link.has_prev = true;
	last.link.prev = in(INODE_ROOT, "two");
	for (size_t k = 0; k < ARRAY_LEN(names); k++) {
		assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text(names[k]), &s), ERR_OK);
		assert_int_equal(is_contested(f, s.id), k < 2);
	}
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("same")), ERR_OK);
	assert_false(is_contested(f, s.id));
	two_names_one_removed(f);
	assert_false(is_contested(f, last.inode));
	last.link.name = (struct name_id){f->t + 1, C, 0};
	assert_int_equal(fix_foreign(f, &last, C, 7, f->t + 7, NULL), ERR_OK);
	assert_true(is_contested(f, last.inode));
	fix_free(f);
}

/* A listing goes on behind any name, also one longer than names are. */
static void test_view_lists_behind_long_names(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	char longest[NAME_BYTES_MAX + 3];
	struct shown s;

	memset(longest, 'm', sizeof(longest));
	longest[NAME_BYTES_MAX] = 0;
	fix_make(f, TYPE_FILE, INODE_ROOT, longest, "x");
	fix_make(f, TYPE_FILE, INODE_ROOT, "z", "x");
	assert_int_equal(view_next(f->v, INODE_ROOT, bytes_text("a"), &s), ERR_OK);
	assert_int_equal(s.name_len, NAME_BYTES_MAX);
	assert_int_equal(view_next(f->v, INODE_ROOT, bytes_text(longest), &s), ERR_OK);
	assert_string_equal((const char *)s.name, "z");
	for (size_t len = NAME_BYTES_MAX + 1; len < sizeof(longest); len++) { /* no such name */
		const struct bytes after = {(const uint8_t *)longest, len};
		assert_int_equal(view_next(f->v, INODE_ROOT, after, &s), ERR_OK);
		assert_string_equal((const char *)s.name, "z");
	}
	assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text(longest), &s), ERR_OK);
	fix_free(f);
}

/* Errors are those of POSIX, and a refused operation writes nothing. */
static void test_view_posix_errors(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL), i;
	struct inode_id e = fix_make(f, TYPE_DIR, d, "e", NULL);
	struct inode_id file = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "f");
	struct make what = {.type = TYPE_FILE, .mode = 0644};
	struct bytes fn = bytes_text("f"), dn = bytes_text("d"), en = bytes_text("e");
	struct bytes none = bytes_text("none");
	char name[300];
	uint64_t ops = f->ops;
	struct shown s;

	memset(name, 'x', sizeof(name));
	struct bytes longer = {(const uint8_t *)name, 256};
	assert_int_equal(local_make(f->v, &f->e, INODE_ROOT, fn, &what, &i), ERR_EXIST);
	assert_int_equal(local_make(f->v, &f->e, file, fn, &what, &i), ERR_NOTDIR);
	assert_int_equal(local_make(f->v, &f->e, INODE_ROOT, longer, &what, &i), ERR_NAMETOOLONG);
	assert_int_equal(local_make(f->v, &f->e, INODE_ROOT, bytes_text(".."), &what, &i),
			 ERR_INVAL);
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, none), ERR_NOENT);
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, dn), ERR_ISDIR);
	assert_int_equal(local_rmdir(f->v, &f->e, INODE_ROOT, fn), ERR_NOTDIR);
	assert_int_equal(local_rmdir(f->v, &f->e, INODE_ROOT, dn), ERR_NOTEMPTY);
	assert_int_equal(local_rename(f->v, &f->e, &(struct place){INODE_ROOT, dn},
				      &(struct place){e, none}, 0),
			 ERR_LOOP);
	assert_int_equal(local_rename(f->v, &f->e, &(struct place){INODE_ROOT, dn},
				      &(struct place){INODE_ROOT, fn}, 0),
			 ERR_NOTDIR);
	assert_int_equal(local_rename(f->v, &f->e, &(struct place){INODE_ROOT, fn},
				      &(struct place){INODE_ROOT, dn}, 0),
			 ERR_ISDIR);
	assert_int_equal(local_rename(f->v, &f->e, &(struct place){INODE_ROOT, fn},
				      &(struct place){INODE_ROOT, dn}, LOCAL_NOREPLACE),
			 ERR_EXIST);
	assert_int_equal(local_rename(f->v, &f->e, &(struct place){INODE_ROOT, fn},
				      &(struct place){d, none}, LOCAL_EXCHANGE),
			 ERR_NOENT);
	assert_int_equal(local_rename(f->v, &f->e, &(struct place){INODE_ROOT, dn},
				      &(struct place){d, en}, LOCAL_EXCHANGE),
			 ERR_LOOP);
	assert_int_equal(local_rename(f->v, &f->e, &(struct place){d, en},
				      &(struct place){INODE_ROOT, dn}, LOCAL_EXCHANGE),
			 ERR_LOOP);
	assert_int_equal(local_link(f->v, &f->e, d, INODE_ROOT, none), ERR_PERM);
	assert_int_equal(local_link(f->v, &f->e, file, INODE_ROOT, dn), ERR_EXIST);
	assert_int_equal(view_lookup(f->v, file, none, &s), ERR_NOTDIR);
	assert_int_equal(view_lookup(f->v, INODE_ROOT, longer, &s), ERR_NOENT);
	assert_int_equal(f->ops, ops);
	fix_free(f);
}

/* Directories and files exchange places in one operation. */
static void test_view_exchange(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	struct inode_id inner = fix_make(f, TYPE_FILE, d, "inner", "1");
	struct inode_id file = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "2");
	struct shown s;
	char path[64];

	assert_int_equal(local_rename(f->v, &f->e, &(struct place){INODE_ROOT, bytes_text("d")},
				      &(struct place){INODE_ROOT, bytes_text("f")}, LOCAL_EXCHANGE),
			 ERR_OK);
	assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text("d"), &s), ERR_OK);
	assert_true(inode_equal(s.id, file));
	assert_int_equal(view_path(f->v, inner, path, sizeof(path)), ERR_OK);
	assert_string_equal(path, "/f/inner");
	for (size_t size = 0; size < 12;
	     size++) { /* there is room for all of it, or none is told */
		const struct {
			struct inode_id id;
			const char *path;
		} known[] = {{INODE_ROOT, "/"}, {d, "/f"}, {inner, "/f/inner"}};
		for (size_t k = 0; k < ARRAY_LEN(known); k++) {
			const bool fits = size > strlen(known[k].path);
			assert_int_equal(view_path(f->v, known[k].id, path, size),
					 fits ? ERR_OK : ERR_RANGE);
			assert_true(!fits || strcmp(path, known[k].path) == 0);
		}
	}
	fix_free(f);
}

/* Attributes: defaults, each field alone, xattrs in order, link counts. */
static void test_view_attributes(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	struct inode_id i = fix_make(f, TYPE_FILE, d, "f", "text");
	struct attr_value owner = {.field = ATTR_OWNER, .owner = {5, 6}};
	struct attr_value times = {.field = ATTR_TIMES, .mtime_ns = -5};
	struct attr_value x = {.field = ATTR_XATTR};
	struct view_attr a;
	struct bytes key, value;

	assert_int_equal(local_set(f->v, &f->e, i, &owner), ERR_OK);
	assert_int_equal(local_set(f->v, &f->e, i, &times), ERR_OK);
	assert_int_equal(local_link(f->v, &f->e, i, INODE_ROOT, bytes_text("second")), ERR_OK);
	assert_int_equal(view_stat(f->v, i, &a), ERR_OK);
	assert_true(a.has_owner && a.uid == 5 && a.gid == 6 && a.mtime_ns == -5 && a.nlink == 2);
	assert_int_equal(view_stat(f->v, d, &a), ERR_OK);
	assert_true(a.nlink == 2 && a.mode == 0755 && !a.has_owner);
	assert_int_equal(view_stat(f->v, INODE_ROOT, &a), ERR_OK);
	assert_int_equal(a.nlink, 3);
	x.xattr.key = bytes_text("user.b");
	x.xattr.value = bytes_text("1");
	assert_int_equal(local_set(f->v, &f->e, i, &x), ERR_OK);
	x.xattr.key = bytes_text("user.a");
	x.xattr.value = bytes_text("");
	assert_int_equal(local_set(f->v, &f->e, i, &x), ERR_OK);
	assert_int_equal(view_xattr(f->v, i, bytes_text("user.a"), &value), ERR_OK);
	assert_int_equal(value.len, 0);
	assert_int_equal(view_xattr_next(f->v, i, (struct bytes){NULL, 0}, &key), ERR_OK);
	assert_true(bytes_equal(key, bytes_text("user.a")));
	assert_int_equal(view_xattr_next(f->v, i, bytes_text("user.a"), &key), ERR_OK);
	assert_true(bytes_equal(key, bytes_text("user.b")));
	x.xattr.key = bytes_text("user.b");
	x.xattr.value = (struct bytes){NULL, 0};
	assert_int_equal(local_set(f->v, &f->e, i, &x), ERR_OK);
	assert_int_equal(view_xattr(f->v, i, bytes_text("user.b"), &value), ERR_NODATA);
	assert_int_equal(view_xattr_next(f->v, i, bytes_text("user.a"), &key), ERR_NODATA);
	assert_int_equal(view_inodes(f->v), 3);
	fix_free(f);
}

/* The digest is that of the tree: it changes with it and comes back with it. */
static void test_view_digest_is_of_the_tree(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct attr_value mode = {.field = ATTR_MODE, .mode = 0600};
	struct hash a, b, c;

	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "1");
	assert_int_equal(view_digest(f->v, &a), ERR_OK);
	assert_int_equal(local_set(f->v, &f->e, i, &mode), ERR_OK);
	assert_int_equal(view_digest(f->v, &b), ERR_OK);
	assert_memory_not_equal(&a, &b, sizeof(a));
	mode.mode = 0644;
	assert_int_equal(local_set(f->v, &f->e, i, &mode), ERR_OK);
	fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	assert_int_equal(local_rmdir(f->v, &f->e, INODE_ROOT, bytes_text("d")), ERR_OK);
	assert_int_equal(view_digest(f->v, &c), ERR_OK);
	assert_memory_equal(&a, &c, sizeof(a));
	/* Each entry counts, not the last alone. */
	fix_make(f, TYPE_FILE, INODE_ROOT, "g", "2");
	assert_int_equal(view_digest(f->v, &b), ERR_OK);
	mode.mode = 0600;
	assert_int_equal(local_set(f->v, &f->e, i, &mode), ERR_OK);
	assert_int_equal(view_digest(f->v, &c), ERR_OK);
	assert_memory_not_equal(&b, &c, sizeof(b));
	fix_free(f);
}

enum {
	OWNERLESS = 1,
	ROOTS,
	UID,
	GID,
	MODE,
	KEY,
	VALUE,
	RDEV,
	TYPE,
	TARGET,
	TEXT,
	NAME,
	DIR,
	VARIANTS
};

/* The digest of a small tree, one thing of which is another. */
static void digest_with(int what, struct hash *ret)
{
	struct fix *f = fix_new();
	const uint32_t owned = what == ROOTS ? 0 : 5;
	const struct make made[] = {
		{.type = what == TYPE ? TYPE_BLOCK : TYPE_CHAR, .rdev = what == RDEV ? 8 : 7},
		{.type = TYPE_SYMLINK, .target = bytes_text(what == TARGET ? "there" : "here")},
		{.type = TYPE_FIFO,
		 .mode = what == MODE ? 0600 : 0640,
		 .has_owner = what != OWNERLESS,
		 .uid = owned + (what == UID),
		 .gid = owned + (what == GID)}};
	const struct attr_value x = {.field = ATTR_XATTR,
				     .xattr = {bytes_text(what == KEY ? "user.b" : "user.a"),
					       bytes_text(what == VALUE ? "2" : "1")}};
	static const char *const names[] = {"node", "link", "pipe"};
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL), i;

	fix_make(f, TYPE_FILE, what == DIR ? INODE_ROOT : d, what == NAME ? "g" : "f",
		 what == TEXT ? "other" : "text");
	for (size_t k = 0; k < ARRAY_LEN(made); k++)
		assert_int_equal(local_make(f->v, &f->e, d, bytes_text(names[k]), &made[k], &i),
				 ERR_OK);
	assert_int_equal(local_set(f->v, &f->e, i, &x), ERR_OK);
	assert_int_equal(view_digest(f->v, ret), ERR_OK);
	fix_free(f);
}

/* Whatever a user can see has a say in the digest. */
static void test_view_digest_is_of_everything(void **state)
{
	struct hash all[VARIANTS], again;

	(void)state;
	for (int a = 0; a < VARIANTS; a++) {
		digest_with(a, &all[a]);
		for (int b = 0; b < a; b++)
			assert_memory_not_equal(&all[a], &all[b], sizeof(all[0]));
	}
	digest_with(0, &again);
	assert_memory_equal(&all[0], &again, sizeof(again));
}

/* ---- costs ---- */

struct counted {
	struct kv kv, *inner;
	uint64_t calls;
};

static enum err count_get(void *self, struct bytes key, struct bytes *ret)
{
	struct counted *c = self;

	c->calls++;
	return kv_get(c->inner, key, ret);
}

static enum err count_put(void *self, struct bytes key, struct bytes value)
{
	struct counted *c = self;

	c->calls++;
	return kv_put(c->inner, key, value);
}

static enum err count_del(void *self, struct bytes key)
{
	struct counted *c = self;

	c->calls++;
	return kv_del(c->inner, key);
}

static enum err count_next(void *self, const struct kv_from *from, struct bytes *key,
			   struct bytes *value)
{
	struct counted *c = self;

	c->calls++;
	return kv_next_from(c->inner, from, key, value);
}

static const struct kv_ops counted_ops = {
	.get = count_get, .put = count_put, .del = count_del, .next = count_next};

static uint64_t cost_of_make(struct fix *f, struct counted *c, struct inode_id dir,
			     const char *name)
{
	c->calls = 0;
	fix_make(f, TYPE_FILE, dir, name, "text");
	return c->calls;
}

/* What a create touches does not grow with the directory, with or without a conflict in it. */
static void test_view_cost_does_not_grow(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct counted c = {.inner = f->kv};
	const struct view_hooks hooks = {.arg = f,
					 .where = fix_where,
					 .line = fix_line,
					 .device = fix_device,
					 .changed = fix_changed};
	char name[32];

	c.kv = (struct kv){.ops = &counted_ops, .self = &c};
	view_free(f->v);
	f->v = view_new(&c.kv, &hooks);
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	uint64_t first = cost_of_make(f, &c, d, "first");
	for (int k = 0; k < 3000; k++) {
		snprintf(name, sizeof(name), "file%d", k);
		fix_make(f, TYPE_FILE, d, name, "text");
	}
	assert_true(cost_of_make(f, &c, d, "last") <= first + 2);
	struct shown s;
	c.calls = 0;
	assert_int_equal(view_lookup(f->v, d, bytes_text("file7"), &s), ERR_OK);
	assert_true(c.calls <= 2); /* the row of the file there, and of the directory if need be */
	struct view_attr a;
	c.calls = 0;
	assert_int_equal(view_stat(f->v, s.id, &a), ERR_OK);
	assert_true(c.calls <= 2); /* the inode, its only name, and no search for another */
	struct record r = {.kind = REC_CONTENT, .inode = s.id}; /* an unseen edit: two heads */
	struct wr w = {0};
	manifest_inline(&w, bytes_text("other"));
	r.content.content = wr_view(&w);
	assert_int_equal(fix_foreign(f, &r, 2, 1, f->t + 9, NULL), ERR_OK);
	wr_fini(&w);
	assert_int_equal(view_next(f->v, d, bytes_text("file7"), &s), ERR_OK);
	assert_int_equal(s.kind, SHOWN_COPY);
	assert_true(cost_of_make(f, &c, d, "very last") <= first + 20);
	view_free(f->v);
	f->v = view_new(f->kv, &hooks);
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_view_file_without_version),
		cmocka_unit_test(test_view_names_of_a_file),
		cmocka_unit_test(test_view_names_hidden_and_kept),
		cmocka_unit_test(test_view_removed_by_whom),
		cmocka_unit_test(test_view_rivals_without_versions),
		cmocka_unit_test(test_view_counts_names),
		cmocka_unit_test(test_view_copies_hide_equals),
		cmocka_unit_test(test_view_contested),
		cmocka_unit_test(test_view_lists_behind_long_names),
		cmocka_unit_test(test_view_posix_errors),
		cmocka_unit_test(test_view_exchange),
		cmocka_unit_test(test_view_attributes),
		cmocka_unit_test(test_view_digest_is_of_the_tree),
		cmocka_unit_test(test_view_digest_is_of_everything),
		cmocka_unit_test(test_view_cost_does_not_grow),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
