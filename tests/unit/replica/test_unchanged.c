// SPDX-License-Identifier: MIT
/* test_unchanged.c - a save that changes nothing loses to concurrent work, without a conflict */
#include "codec/manifest.h"
#include "pair.h"
#include "replica/tree/history/history.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define SECOND UINT64_C(1000000)

static bool has_discard_records;

/* All texts have the same length. */
static void save(struct side *s, bool by_rename, const char *text)
{
	pair_wait(s->pair, SECOND);
	if (by_rename) {
		(void)pair_put(s, "tmp", bytes_text(text));
		assert_int_equal(pair_rename(s, "tmp", "f"), ERR_OK);
	} else {
		pair_edit(s, "f", bytes_text(text));
	}
}

static void settle(struct pair *p)
{
	for (int k = 0; k < 3; k++) {
		pair_run(p);
		pair_wait(p, 3 * SECOND);
	}
	pair_run(p);
}

static struct inode_id begin(struct pair *p)
{
	if (has_discard_records)
		pair_init_checkpoints(p, ROLE_WRITER, 1u << 20);
	else
		pair_init(p, ROLE_WRITER);
	pair_link(p);
	const struct inode_id file = pair_put(&p->a, "f", bytes_text("base"));

	settle(p);
	pair_unlink(p);
	return file;
}

static bool has_text(struct side *s, struct inode_id file, const char *text)
{
	struct view_attr a;
	struct manifest m;

	return !view_stat(node_view(s->node), file, &a) && !manifest_decode(a.content, &m) &&
	       bytes_equal(m.data, bytes_text(text));
}

static bool shows(struct side *s, const char *text)
{
	struct shown entry;

	return !pair_lookup(s, "f", &entry) && has_text(s, entry.id, text);
}

static bool shows_anywhere(struct side *s, const char *text)
{
	struct shown last = {0}, entry;

	for (; !view_next(node_view(s->node), INODE_ROOT, (struct bytes){last.name, last.name_len},
			  &entry);
	     last = entry)
		if (has_text(s, entry.id, text))
			return true;
	return false;
}

/* Expect only the file f with this text, or one conflict if it is NULL. */
static void end(struct pair *p, const char *text)
{
	if (!p->session)
		pair_link(p);
	settle(p);
	pair_same(p);
	assert_int_equal(pair_entries(&p->a), text ? 1 : 2);
	assert_int_equal(pair_conflicts(&p->a), text ? 0 : 1);
	assert_true(!text || shows(&p->a, text));
	pair_fini(p);
}

/* The bits of how choose the kind of each save. */
static void work_wins_in_either_order(void **state)
{
	(void)state;
	for (unsigned how = 0; how < 32; how++) {
		struct pair p;

		(void)begin(&p);
		save(&p.b, how & 1, "base");
		save(&p.a, how & 2, "work");
		save(&p.a, how & 4, "work");
		if (how & 16)
			save(&p.b, how & 8, "base");
		end(&p, "work");
	}
}

static void an_edit_stays_an_edit(void **state)
{
	(void)state;
	for (unsigned how = 0; how < 4; how++) {
		struct pair p;

		(void)begin(&p);
		save(&p.a, how & 1, "work");
		save(&p.b, how & 2, "edit");
		save(&p.b, how & 2, "edit");
		end(&p, NULL);
	}
}

/* A's edit may reach B through a third device, so that B can merge it while A undoes it. */
static void an_undone_edit_is_a_change(void **state)
{
	(void)state;
	for (unsigned how = 0; how < 4; how++) {
		const bool by_rename = how & 1, merges = how & 2;
		struct shown copy;
		struct pair p;

		(void)begin(&p);
		struct side *c = pair_add(&p, "c");

		pair_let_in(&p.a, c, ROLE_WRITER);
		pair_meet(&p.a, &p.b);
		settle(&p);
		pair_meet(&p.a, c);
		save(&p.a, by_rename, "word");
		save(&p.b, by_rename, "work");
		settle(&p);
		if (merges) {
			pair_meet(&p.b, c);
			settle(&p);
			save(&p.b, false, "both");
			assert_int_equal(
				view_next(node_view(p.b.node), INODE_ROOT, bytes_text("f"), &copy),
				ERR_OK);
			copy.name[copy.name_len] = 0;
			assert_int_equal(pair_unlink_name(&p.b, (const char *)copy.name), ERR_OK);
		}
		save(&p.a, by_rename, "base");
		pair_meet(&p.a, &p.b);
		end(&p, NULL);
	}
}

static void an_equal_save_does_not_hide_an_undone_edit(void **state)
{
	(void)state;
	for (unsigned how = 0; how < 4; how++) {
		struct pair p;

		(void)begin(&p);
		struct side *c = pair_add(&p, "c");

		pair_let_in(&p.a, c, ROLE_WRITER);
		pair_meet(&p.a, &p.b);
		settle(&p);
		pair_meet(&p.a, c);
		settle(&p);
		pair_unlink(&p);
		if (how & 2)
			save(c, how & 1, "base");
		save(&p.a, how & 1, "word");
		settle(&p);
		save(&p.a, how & 1, "base");
		if (!(how & 2))
			save(c, how & 1, "base");
		save(&p.b, how & 1, "work");
		pair_meet(&p.a, c);
		settle(&p);
		pair_meet(&p.a, &p.b);
		end(&p, NULL);
	}
}

/* The file that B replaced is kept with a version of each device.  A later save has seen both. */
static void a_later_save_does_not_remove_a_kept_edit(void **state)
{
	(void)state;
	for (unsigned how = 0; how < 8; how++) {
		struct pair p;

		(void)begin(&p);
		if (how & 4)
			save(&p.a, false, "work");
		save(&p.b, false, "edit");
		if (!(how & 4))
			save(&p.a, false, "work");
		save(&p.b, true, "more");
		pair_link(&p);
		settle(&p);
		assert_true(shows(&p.a, "more"));
		pair_unlink(&p);
		save(&p.a, how & 2, how & 1 ? "edit" : "last");
		(void)pair_put(&p.a, "g", bytes_text("one")); /* a new conflict starts a pass */
		(void)pair_put(&p.b, "g", bytes_text("two"));
		pair_link(&p);
		settle(&p);
		pair_same(&p);
		assert_true(shows_anywhere(&p.a, "work"));
		pair_fini(&p);
	}
}

/* The link breaks after any message, so none, one or both of the devices have made the repair. */
static void a_repair_loses_to_later_work(void **state)
{
	(void)state;
	for (unsigned how = 0; how < 4; how++) {
		for (unsigned messages = 0, left = 0; !left; messages++) {
			struct pair p;

			(void)begin(&p);
			save(&p.a, how & 1, "work");
			save(&p.b, how & 2, "base");
			pair_link(&p);
			for (left = messages; left && pair_run_one(&p);)
				left--;
			pair_unlink(&p);
			settle(&p);
			assert_true(shows(&p.a, "work"));
			save(&p.a, how & 1, "more");
			end(&p, "more");
		}
	}
}

static void an_unknown_ancestor_keeps_the_conflict(void **state)
{
	struct pair p;
	const struct inode_id file = begin(&p);

	(void)state;
	pair_link(&p);
	save(&p.a, false, "next");
	settle(&p);
	pair_unlink(&p);
	save(&p.a, false, "work");
	save(&p.b, false, "base");
	for (int k = 0; k < 2; k++) {
		struct view *v = node_view(p.ends[k]->node);
		struct walk w = history_versions(file, UINT64_MAX);
		auto_past next = {0};

		assert_true(history_versions_next(v, &w, &next));
		assert_int_equal(history_delete(v, &next), ERR_OK);
	}
	end(&p, NULL);
}

static void only_a_new_empty_file_loses(void **state)
{
	(void)state;
	for (int is_new = 0; is_new < 2; is_new++) {
		struct inode_id empty;
		struct pair p;

		(void)begin(&p);
		pair_link(&p);
		if (is_new)
			assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
		settle(&p);
		pair_unlink(&p);
		assert_int_equal(pair_make(&p.b, "tmp", &empty), ERR_OK);
		assert_int_equal(pair_close(&p.b, pair_open(&p.b, empty, true), true), ERR_OK);
		assert_int_equal(pair_rename(&p.b, "tmp", "f"), ERR_OK);
		save(&p.a, true, "work");
		end(&p, is_new ? "work" : NULL);
	}
}

static void writes_to_the_loser_are_not_lost(void **state)
{
	(void)state;
	for (unsigned how = 0; how < 4; how++) {
		struct shown loser;
		struct pair p;

		(void)begin(&p);
		save(&p.a, how & 1, "work");
		save(&p.b, how & 1, "base");
		assert_int_equal(pair_lookup(&p.b, "f", &loser), ERR_OK);
		const uint64_t file = pair_open(&p.b, loser.id, true);

		pair_link(&p);
		settle(&p);
		if (how & 2)
			assert_int_equal(pair_write(&p.b, file, 0, bytes_text("edit")), ERR_OK);
		assert_int_equal(pair_close(&p.b, file, true), ERR_OK);
		end(&p, how & 2 ? NULL : "work");
	}
}

/* The kernel may open the loser by a name that it has cached.  It looks again after ESTALE. */
static void the_loser_cannot_be_opened_for_writing(void **state)
{
	struct shown loser;
	struct pair p;

	(void)state;
	(void)begin(&p);
	save(&p.a, true, "work");
	save(&p.b, true, "base");
	assert_int_equal(pair_lookup(&p.b, "f", &loser), ERR_OK);
	pair_link(&p);
	while (!shows(&p.b, "work"))
		if (!pair_run_one(&p))
			pair_wait(&p, SECOND);
	struct event ev = {.kind = EV_OPEN, .open = {.inode = loser.id, .write = true}};

	assert_int_equal(pair_step(&p.b, &ev), ERR_STALE);
	end(&p, "work");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(work_wins_in_either_order),
		cmocka_unit_test(an_edit_stays_an_edit),
		cmocka_unit_test(an_undone_edit_is_a_change),
		cmocka_unit_test(an_equal_save_does_not_hide_an_undone_edit),
		cmocka_unit_test(a_later_save_does_not_remove_a_kept_edit),
		cmocka_unit_test(a_repair_loses_to_later_work),
		cmocka_unit_test(an_unknown_ancestor_keeps_the_conflict),
		cmocka_unit_test(only_a_new_empty_file_loses),
		cmocka_unit_test(writes_to_the_loser_are_not_lost),
		cmocka_unit_test(the_loser_cannot_be_opened_for_writing),
	};
	const int failed = cmocka_run_group_tests(tests, NULL, NULL);

	has_discard_records = true;
	return failed + cmocka_run_group_tests(tests, NULL, NULL);
}
