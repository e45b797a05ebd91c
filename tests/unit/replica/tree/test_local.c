// SPDX-License-Identifier: MIT
/*
 * test_local.c - what an operation writes down: the records of merge.md section 3, and no more
 *
 * Each record costs every member, for ever.  So an operation that changes nothing writes none, and
 * one that meets no conflict writes its own alone.
 */
#include "base/hash.h"
#include "replica/tree/view_impl.h"
#include "viewfix.h"

static struct place in(struct inode_id dir, const char *name)
{
	return (struct place){dir, bytes_text(name)};
}

/* How many records were written since the last time. */
static uint64_t wrote(struct fix *f)
{
	static uint64_t before;
	const uint64_t n = f->ops - before;

	before = f->ops;
	return n;
}

static enum err rename_to(struct fix *f, struct place from, struct place to)
{
	return local_rename(f->v, &f->e, &from, &to, 0);
}

/* An entry and its place; what is not as usual; a file's first version. */
static void test_make(void **state)
{
	static const struct {
		struct make what;
		uint64_t records;
	} made[] = {{{.type = TYPE_FILE, .mode = 0644}, 2},
		    {{.type = TYPE_FILE, .mode = 0600}, 3},
		    {{.type = TYPE_FILE, .mode = 0100644}, 2}, /* its type is no mode */
		    {{.type = TYPE_FILE, .mode = 0755, .has_owner = true}, 4},
		    {{.type = TYPE_DIR, .mode = 0755}, 2},
		    {{.type = TYPE_DIR, .mode = 0644}, 3},
		    {{.type = TYPE_SYMLINK, .mode = 0777}, 2},
		    {{.type = TYPE_SYMLINK, .mode = 0644}, 3},
		    {{.type = TYPE_FIFO, .mode = 0644, .content = {(const uint8_t *)"x", 1}}, 2}};
	struct fix *f = fix_new();
	struct inode_id i;
	char name[2] = "a", target[SYMLINK_BYTES_MAX + 1];
	struct make link = {.type = TYPE_SYMLINK, .mode = 0777};

	(void)state;
	(void)wrote(f);
	for (size_t k = 0; k < ARRAY_LEN(made); k++, name[0]++) {
		assert_int_equal(
			local_make(f->v, &f->e, INODE_ROOT, bytes_text(name), &made[k].what, &i),
			ERR_OK);
		assert_int_equal(wrote(f), made[k].records);
	}
	fix_make(f, TYPE_FILE, INODE_ROOT, "text", "text");
	assert_int_equal(wrote(f), 3);
	memset(target, 't', sizeof(target));
	link.target = (struct bytes){(uint8_t *)target, sizeof(target)};
	assert_int_equal(local_make(f->v, &f->e, INODE_ROOT, bytes_text("l"), &link, &i),
			 ERR_NAMETOOLONG);
	assert_int_equal(wrote(f), 0);
	link.target.len--;
	assert_int_equal(local_make(f->v, &f->e, INODE_ROOT, bytes_text("l"), &link, &i), ERR_OK);
	fix_free(f);
}

static void test_names(void **state)
{
	struct fix *f = fix_new();
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	struct inode_id e = fix_make(f, TYPE_DIR, INODE_ROOT, "e", NULL);
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "1");
	const struct place there = in(d, "g"), here = in(INODE_ROOT, "h");

	(void)state;
	fix_make(f, TYPE_FILE, INODE_ROOT, "t", "2");
	(void)wrote(f);
	assert_int_equal(local_edit(f->v, &f->e, i), ERR_OK);
	assert_int_equal(wrote(f), 0); /* the version stands for itself */
	assert_int_equal(local_link(f->v, &f->e, i, INODE_ROOT, bytes_text("h")), ERR_OK);
	assert_int_equal(wrote(f), 1);
	assert_int_equal(rename_to(f, here, in(INODE_ROOT, "f")), ERR_OK); /* the same file */
	assert_int_equal(rename_to(f, here, here), ERR_OK);
	assert_int_equal(wrote(f), 0);
	assert_int_equal(local_rename(f->v, &f->e, &here, &there, LOCAL_NOREPLACE), ERR_OK);
	assert_int_equal(wrote(f), 1);
	assert_int_equal(rename_to(f, there, in(INODE_ROOT, "t")), ERR_OK);
	assert_int_equal(wrote(f), 3); /* t's name is taken over: both lose theirs */
	assert_int_equal(rename_to(f, in(INODE_ROOT, "d"), in(INODE_ROOT, "e")), ERR_OK);
	assert_int_equal(wrote(f), 2); /* the empty directory goes */
	assert_false(view_is_shown(f->v, e));
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("t")), ERR_OK);
	assert_int_equal(wrote(f), 1);
	fix_make(f, TYPE_FILE, d, "inside", "3");
	fix_make(f, TYPE_DIR, INODE_ROOT, "x", NULL);
	(void)wrote(f);
	assert_int_equal(rename_to(f, in(INODE_ROOT, "x"), in(INODE_ROOT, "e")), ERR_NOTEMPTY);
	assert_int_equal(wrote(f), 0);
	assert_int_equal(local_rename(f->v, &f->e, &(struct place){INODE_ROOT, bytes_text("x")},
				      &(struct place){INODE_ROOT, bytes_text("e")}, LOCAL_EXCHANGE),
			 ERR_OK);
	assert_int_equal(wrote(f), 2);
	assert_int_equal(local_rmdir(f->v, &f->e, INODE_ROOT, bytes_text("e")), ERR_OK);
	assert_int_equal(wrote(f), 1);
	fix_free(f);
}

static struct dot foreign_version(struct fix *f, uint64_t inc, struct inode_id i, const char *text)
{
	struct record r = {.kind = REC_CONTENT, .inode = i};
	struct wr w = {0};

	manifest_inline(&w, bytes_text(text));
	r.content.content = wr_view(&w);
	assert_int_equal(fix_foreign(f, &r, inc, 1, f->t + inc, NULL), ERR_OK);
	wr_fini(&w);
	return r.dot;
}

/* What is not there cannot be linked or changed, and a copy hidden behind an equal one is not. */
static void test_absent(void **state)
{
	const struct attr_value mode = {.field = ATTR_MODE, .mode = 0600};
	const struct inode_id unknown = {7, 7};
	struct fix *f = fix_new();
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "1");
	const struct bytes name = bytes_text("new");
	uint32_t shown = 0;

	(void)state;
	const struct dot dots[] = {foreign_version(f, 2, i, "same"),
				   foreign_version(f, 3, i, "same")};
	foreign_version(f, 4, i, "last");
	f->t += 100;
	(void)wrote(f);
	assert_int_equal(local_link(f->v, &f->e, unknown, INODE_ROOT, name), ERR_NOENT);
	assert_int_equal(local_set(f->v, &f->e, unknown, &mode), ERR_NOENT);
	assert_int_equal(local_edit(f->v, &f->e, unknown), ERR_OK);
	for (size_t k = 0; k < ARRAY_LEN(dots); k++) {
		const struct inode_id copy = hash_copy_id(i, dots[k]);
		if (view_is_shown(f->v, copy)) {
			shown++;
			continue;
		}
		assert_int_equal(local_link(f->v, &f->e, copy, INODE_ROOT, name), ERR_NOENT);
		assert_int_equal(local_set(f->v, &f->e, copy, &mode), ERR_NOENT);
	}
	assert_int_equal(wrote(f), 0);
	assert_int_equal(shown, 1);
	fix_free(f);
}

/* What was there before comes back as a version over what is there now, if it is another. */
static void test_restore(void **state)
{
	struct fix *f = fix_new();
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "1"), got = {0, 0};
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	struct make what = {.type = TYPE_FILE, .mode = 0644},
		    dir = {.type = TYPE_DIR, .mode = 0755};
	struct make pipe = {.type = TYPE_FIFO, .mode = 0644};
	struct wr w = {0};
	struct view_attr a;

	(void)state;
	manifest_inline(&w, bytes_text("1"));
	what.content = wr_view(&w);
	(void)wrote(f);
	assert_int_equal(local_restore(f->v, &f->e, INODE_ROOT, bytes_text("f"), &what, &got),
			 ERR_OK);
	assert_true(inode_equal(got, i));
	assert_int_equal(local_restore(f->v, &f->e, INODE_ROOT, bytes_text("d"), &dir, &got),
			 ERR_OK);
	assert_true(inode_equal(got, d));
	assert_int_equal(local_restore(f->v, &f->e, INODE_ROOT, bytes_text("d"), &what, &got),
			 ERR_EXIST);
	assert_int_equal(local_restore(f->v, &f->e, INODE_ROOT, bytes_text("f"), &dir, &got),
			 ERR_EXIST);
	assert_int_equal(wrote(f), 0);
	wr_reset(&w);
	manifest_inline(&w, bytes_text("0"));
	what.content = wr_view(&w);
	what.mtime_ns = 5;
	assert_int_equal(local_restore(f->v, &f->e, INODE_ROOT, bytes_text("f"), &what, &got),
			 ERR_OK);
	assert_int_equal(wrote(f), 1);
	assert_int_equal(view_stat(f->v, i, &a), ERR_OK);
	assert_true(bytes_equal(a.content, what.content) && a.mtime_ns == 5);
	assert_int_equal(local_restore(f->v, &f->e, INODE_ROOT, bytes_text("p"), &pipe, &got),
			 ERR_OK);
	assert_int_equal(local_restore(f->v, &f->e, INODE_ROOT, bytes_text("p"), &pipe, &got),
			 ERR_EXIST);
	wr_fini(&w);
	fix_free(f);
}

/* ---- editors that move the old file aside ---- */

#define MINUTE (UINT64_C(60000) << 16) /* in units of the clock */

enum aside {
	USUAL,
	IN_TIME,
	LATE,
	ELSEWHERE,
	OTHER_TYPE,
	LINKED,
	EMPTY,
	THEIRS,
	MOVED_BY_THEM,
	ASIDES
};

static struct name_id name_at(struct fix *f, const char *name)
{
	struct shown s;

	assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text(name), &s), ERR_OK);
	return s.n;
}

/* A place that another device gives a name. */
static void place_theirs(struct fix *f, uint64_t op, struct inode_id i, struct name_id n,
			 const char *name, const char *prev)
{
	struct record r = {.kind = REC_LINK, .inode = i};

	r.link.name = n;
	r.link.has_place = true;
	r.link.place = in(INODE_ROOT, name);
	r.link.has_prev = prev;
	if (prev)
		r.link.prev = in(INODE_ROOT, prev);
	assert_int_equal(fix_foreign(f, &r, 2, op, f->t + op, NULL), ERR_OK);
}

/* f is moved aside, another written in its place, the old one removed.  The old name. */
static struct name_id save_aside(struct fix *f, enum aside how)
{
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "old");
	const struct place to = in(how == ELSEWHERE ? d : INODE_ROOT, "f~");
	const struct name_id n = name_at(f, "f");

	f->vec = vector_new(&(struct where){2, 9}, 1); /* what the other device does is seen here */
	if (how == MOVED_BY_THEM)
		place_theirs(f, 1, i, n, "f~", "f");
	else
		assert_int_equal(rename_to(f, in(INODE_ROOT, "f"), to), ERR_OK);
	const uint64_t moved = f->t;
	if (how == LINKED) {
		assert_int_equal(local_link(f->v, &f->e, i, INODE_ROOT, bytes_text("f")), ERR_OK);
	} else if (how == THEIRS) {
		struct record r = {.kind = REC_INODE, .inode = {2, 1}};
		r.ino.type = TYPE_FILE;
		assert_int_equal(fix_foreign(f, &r, 2, 1, f->t + 1, NULL), ERR_OK);
		place_theirs(f, 2, r.inode, (struct name_id){f->t + 1, 2, 0}, "f", NULL);
	} else if (how != EMPTY) {
		fix_make(f, how == OTHER_TYPE ? TYPE_FIFO : TYPE_FILE, INODE_ROOT, "f", "new");
	}
	f->t = how == IN_TIME || how == LATE ? moved + MINUTE - (how == IN_TIME) : f->t + 10;
	assert_int_equal(local_unlink(f->v, &f->e, to.parent, to.name), ERR_OK);
	return n;
}

/* The new file inherits the old one's name, so that two who save it contend for one; but only what
 * this device did, in one directory and within a minute, is such a save. */
static void test_saved_aside(void **state)
{
	(void)state;
	for (int how = 0; how < ASIDES; how++) {
		struct fix *f = fix_new();
		const struct name_id old = save_aside(f, (enum aside)how);
		struct shown s;

		assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text("f~"), &s), ERR_NOENT);
		if (how == EMPTY)
			assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text("f"), &s),
					 ERR_NOENT);
		else
			assert_int_equal(name_id_compare(name_at(f, "f"), old) == 0,
					 how == USUAL || how == IN_TIME);
		fix_free(f);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_make),        cmocka_unit_test(test_names),
		cmocka_unit_test(test_absent),      cmocka_unit_test(test_restore),
		cmocka_unit_test(test_saved_aside),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
