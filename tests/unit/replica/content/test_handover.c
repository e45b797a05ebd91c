// SPDX-License-Identifier: MIT
/* test_handover.c - files that are open go on in the next daemon as if it were the same */
#include "pair_steps.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define TEXT(s) bytes_text(s)

static void reads(struct side *s, uint64_t file, const char *want)
{
	struct wr w = {0};

	assert_int_equal(pair_read(s, file, 0, 100, 0, &w), ERR_OK);
	assert_int_equal(w.len, strlen(want));
	assert_memory_equal(w.at, want, w.len);
	wr_fini(&w);
}

/* What has no name any more is there until it is closed; then nothing is left of it. */
static void test_a_file_without_a_name(void **state)
{
	struct node_counts c;
	struct inode_id i;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	assert_int_equal(pair_make(&p.a, "gone", &i), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("kept")), ERR_OK);
	assert_int_equal(pair_unlink_name(&p.a, "gone"), ERR_OK);
	for (int k = 0; k < 3; k++) {
		pair_steps_hand_over(&p, &p.a);
		reads(&p.a, f, "kept");
	}
	assert_int_equal(pair_write(&p.a, f, 4, TEXT(" on")), ERR_OK);
	pair_steps_hand_over(&p, &p.a);
	reads(&p.a, f, "kept on");
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	node_counts(p.a.node, &c);
	assert_int_equal(c.works, 0);
	assert_int_equal(c.bytes_unsealed, 0);
	pair_fini(&p);
}

/* Nothing is cut while a program writes: others do not get half a file by it. */
static void test_a_file_that_is_written(void **state)
{
	struct inode_id i;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("half")), ERR_OK);
	const uint32_t sealed = p.a.did[ACT_SEAL];
	pair_steps_hand_over(&p, &p.a);
	assert_int_equal(p.a.did[ACT_SEAL], sealed);
	assert_int_equal(pair_write(&p.a, f, 4, TEXT(" whole")), ERR_OK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	assert_int_equal(p.a.did[ACT_SEAL], sealed + 1);
	f = pair_open(&p.a, i, false);
	reads(&p.a, f, "half whole");
	pair_fini(&p);
}

/* One that is sealed meanwhile is sealed by the next daemon, and what was written over it stays. */
static void test_a_file_that_is_sealed(void **state)
{
	struct inode_id i;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	p.a.hold_seals = true;
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("first")), ERR_OK);
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 5, TEXT(" second")), ERR_OK);
	p.a.works_count = 0; /* what the old one had in hand came to nothing */
	pair_steps_hand_over(&p, &p.a);
	assert_int_equal(p.a.works_count, 1);
	reads(&p.a, f, "first second");
	pair_seal_now(&p.a);
	reads(&p.a, f, "first second");
	assert_int_equal(pair_close(&p.a, f, true), ERR_OK);
	pair_seal_now(&p.a);
	pair_fini(&p);
}

/* A handle stays on the version it was opened on; new opens have the new one. */
static void test_an_older_version(void **state)
{
	struct node_stat st;
	struct shown at;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	pair_put(&p.a, "f", TEXT("old"));
	pair_run(&p);
	assert_int_equal(pair_lookup(&p.a, "f", &at), ERR_OK);
	uint64_t old = pair_open(&p.a, at.id, false);
	uint64_t f = pair_open(&p.b, at.id, true);
	assert_int_equal(pair_write(&p.b, f, 0, TEXT("newer")), ERR_OK);
	assert_int_equal(pair_close(&p.b, f, true), ERR_OK);
	pair_run(&p);
	uint64_t new = pair_open(&p.a, at.id, false);
	assert_int_not_equal(old, new);
	pair_unlink(&p);
	pair_steps_hand_over(&p, &p.a);
	reads(&p.a, old, "old");
	reads(&p.a, new, "newer");
	assert_int_equal(node_stat(p.a.node, at.id, old, &st), ERR_OK);
	assert_true(st.stale);
	f = pair_open(&p.a, at.id, false);
	assert_int_equal(f, new);
	pair_fini(&p);
}

/* A conflict copy that ends, before or after, is read to its end. */
static void test_a_copy_that_ends(void **state)
{
	struct event ev = {.kind = EV_UNLINK};
	struct shown e = {.name_len = 0};
	struct node_stat st;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	const struct inode_id i = pair_put(&p.a, "f", TEXT("base"));
	pair_run(&p);
	pair_unlink(&p);
	for (struct side *s = &p.b; s; s = s == &p.b ? &p.a : NULL) {
		uint64_t f = pair_open(s, i, true);
		assert_int_equal(pair_write(s, f, 0, TEXT(s == &p.b ? "them" : "ours")), ERR_OK);
		assert_int_equal(pair_close(s, f, true), ERR_OK);
		pair_wait(&p, 1000);
	}
	pair_link(&p);
	pair_run(&p);
	assert_int_equal(view_next(node_view(p.a.node), INODE_ROOT, TEXT("f"), &e), ERR_OK);
	assert_int_equal(e.kind, SHOWN_COPY);
	uint64_t copy = pair_open(&p.a, e.id, false);
	pair_steps_hand_over(&p, &p.a);
	ev.name.dir = INODE_ROOT;
	ev.name.name = (struct bytes){e.name, e.name_len};
	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	for (int k = 0; k < 2; k++) {
		reads(&p.a, copy, "them");
		assert_int_equal(node_stat(p.a.node, e.id, copy, &st), ERR_OK);
		assert_true(st.size == 4 && st.a.nlink == 0 && st.a.type == TYPE_FILE);
		pair_steps_hand_over(&p, &p.a);
	}
	assert_int_equal(pair_close(&p.a, copy, false), ERR_OK);
	pair_fini(&p);
}

/* What is cut short, or is of another folder, is refused as a whole. */
static void test_what_does_not_fit(void **state)
{
	struct wr files = {0};
	struct inode_id i;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_NONE);
	assert_int_equal(pair_make(&p.a, "f", &i), ERR_OK);
	uint64_t f = pair_open(&p.a, i, true);
	assert_int_equal(pair_write(&p.a, f, 0, TEXT("text")), ERR_OK);
	node_hand_over(p.a.node, &files);
	for (size_t len = 9; len <= files.len; len++) { /* 8: no file at all */
		struct kv *kv = kv_new_map();
		struct node *n = pair_replay(&p.a, 0, p.a.frames_count, kv);
		enum err e = node_take_over(n, (struct bytes){files.at, len});
		assert_int_equal(e, len == files.len ? ERR_OK : ERR_DAMAGED);
		node_free(n);
		kv_free_map(kv);
	}
	assert_int_equal(node_take_over(p.b.node, wr_view(&files)), ERR_DAMAGED);
	wr_fini(&files);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_file_without_a_name),
		cmocka_unit_test(test_a_file_that_is_written),
		cmocka_unit_test(test_a_file_that_is_sealed),
		cmocka_unit_test(test_an_older_version),
		cmocka_unit_test(test_a_copy_that_ends),
		cmocka_unit_test(test_what_does_not_fit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
