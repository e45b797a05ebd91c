// SPDX-License-Identifier: MIT
/* test_gitdir.c - gitdir_enclosing() follows every change, although it remembers an answer */
#include "replica/tree/query/gitdir.h"
#include "viewfix.h"

static void assert_outside(struct fix *f, struct inode_id dir)
{
	struct inode_id found;

	assert_false(gitdir_enclosing(f->v, dir, &found));
}

static void assert_inside(struct fix *f, struct inode_id dir, struct inode_id repo)
{
	struct inode_id found;

	assert_true(gitdir_enclosing(f->v, dir, &found));
	assert_true(inode_equal(found, repo));
}

static void test_ancestor_is_renamed(void **state)
{
	struct fix *f = fix_new();
	const struct inode_id top = fix_make(f, TYPE_DIR, INODE_ROOT, "top", NULL);
	const struct inode_id dir = fix_make(f, TYPE_DIR, top, "dir", NULL);
	const struct place from = {INODE_ROOT, bytes_text("top")};
	const struct place to = {INODE_ROOT, bytes_text(".git")};

	(void)state;
	assert_outside(f, dir);
	const uint64_t work = view_work(f->v);
	assert_outside(f, dir);
	assert_int_equal(view_work(f->v), work);
	assert_int_equal(local_rename(f->v, &f->e, &from, &to, 0), ERR_OK);
	assert_outside(f, INODE_ROOT);
	assert_inside(f, dir, top);
	assert_int_equal(local_rename(f->v, &f->e, &to, &from, 0), ERR_OK);
	assert_outside(f, dir);
	assert_int_equal(local_rename(f->v, &f->e, &from, &to, 0), ERR_OK);
	assert_inside(f, dir, top);
	fix_free(f);
}

static void test_bare_repository_is_completed(void **state)
{
	struct fix *f = fix_new();
	const struct inode_id repo = fix_make(f, TYPE_DIR, INODE_ROOT, "repo", NULL);
	const struct inode_id refs = fix_make(f, TYPE_DIR, repo, "refs", NULL);

	(void)state;
	assert_outside(f, refs);
	(void)fix_make(f, TYPE_DIR, repo, "objects", NULL);
	assert_outside(f, refs);
	(void)fix_make(f, TYPE_FILE, repo, "HEAD", NULL);
	assert_inside(f, refs, repo);
	assert_int_equal(local_unlink(f->v, &f->e, repo, bytes_text("HEAD")), ERR_OK);
	assert_outside(f, refs);
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_ancestor_is_renamed),
		cmocka_unit_test(test_bare_repository_is_completed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
