// SPDX-License-Identifier: MIT
/* test_content_states.c - the check of file states names the rule that a wrong field breaks */
#include "file_states.h"
#include "pair_steps.h"
#include "replica/content/content_impl.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define LEGAL 0

/* Expect that a value in one field breaks the rule with this number, and restore the field. */
#define EXPECT(rule, field, value)                                                                 \
	do {                                                                                       \
		typeof(field) before = (field);                                                    \
		(field) = (value);                                                                 \
		const long found = broken_rule();                                                  \
		(field) = before;                                                                  \
		assert_int_equal(found, rule);                                                     \
	} while (0)

static struct pair p;

static long broken_rule(void)
{
	const char *text = file_states_check(p.a.node);

	return text ? strtol(text + 1, NULL, 10) : LEGAL;
}

static struct file *open_file(struct inode_id inode)
{
	return content_file(p.a.node->content, pair_open(&p.a, inode, true));
}

static struct file *begin(void)
{
	struct file *f = open_file(pair_steps_share(&p, "f", bytes_text("base")));

	p.a.hold_seals = true;
	return f;
}

static void write_to(const struct file *f)
{
	static const uint8_t page[512] = {1};

	assert_int_equal(pair_write(&p.a, f->no, 0, BYTES_OF(page)), ERR_OK);
}

static void a_file_without_drafts(void **state)
{
	struct file *f = begin();
	(void)state;

	EXPECT(1, f->writers, 2);
	EXPECT(5, f->named, true);
	EXPECT(9, f->held, true);
	EXPECT(9, f->imaging, true);
	EXPECT(10, f->published, true);
	EXPECT(10, f->stuck, true);
	EXPECT(23, p.a.node->content->files, 2);
	EXPECT(23, p.a.node->content->works, 1);
	f->writers = 0;
	EXPECT(2, f->opens, 0);
	f->seen = vector_with(NULL, 1, 1);
	EXPECT(4, f->seen_known, false);
	EXPECT(LEGAL, f->seen_known, true);
}

static void two_files_of_an_inode(void **state)
{
	struct file *old = begin();
	(void)state;

	pair_edit(&p.b, "f", bytes_text("newer"));
	pair_run(&p);
	struct file *current = open_file(old->inode);

	EXPECT(3, old->stale, false);
	EXPECT(9, old->stays, true);
	write_to(old);
	write_to(current);
	EXPECT(LEGAL, old->active->held, true);
	current->active->held = true;
	EXPECT(13, old->active->held, true);
}

static void a_draft_over_a_committed_one(void **state)
{
	struct file *f = begin();
	struct event flush = {.kind = EV_FLUSH, .program = 100, .file.file = f->no};
	(void)state;

	write_to(f);
	pair_wait(&p, CONTENT_QUIET_USEC);
	EXPECT(16, f->sealing->at.t, 0);
	write_to(f);
	EXPECT(14, f->active->inode, INODE_ROOT);
	EXPECT(14, f->active->cut, true);
	EXPECT(14, f->sealing->cut, false);
	EXPECT(15, f->active->over, 0);
	EXPECT(15, f->sealing->over, 1);
	EXPECT(16, f->active->at.t, 1);
	EXPECT(17, f->active->size, 1);
	EXPECT(18, f->active->beside, true);
	EXPECT(19, f->sealing->delayed, true);
	EXPECT(20, f->active->is_barrier, true);
	EXPECT(20, f->active->grace_end, 1);
	EXPECT(21, f->active->is_flushed, true);
	EXPECT(22, f->sealing->is_due, true);
	assert_int_equal(pair_step(&p.a, &flush), ERR_OK);
	EXPECT(22, f->active->is_due, true);
	assert_int_equal(pair_truncate(&p.a, f->no, 0), ERR_OK);
	EXPECT(19, f->active->delayed, true);
}

static struct file *make_hot_journal(const struct file *database)
{
	struct event ev = {.kind = EV_MAKE,
			   .make = {.dir = INODE_ROOT,
				    .name = bytes_text("f-wal"),
				    .what = {.type = TYPE_FILE, .mode = 0644},
				    .open = true,
				    .write = true,
				    .sidecar = MAKE_NATIVE_SIDECAR,
				    .database = database->inode}};

	assert_int_equal(pair_step(&p.a, &ev), ERR_OK);
	struct file *journal = content_file(p.a.node->content, ev.make.file);

	write_to(journal);
	return journal;
}

static void a_sidecar(void **state)
{
	struct file *f = make_hot_journal(begin());
	bool *const of_tree[] = {&f->stale, &f->kept, &f->robbed, &f->owed, &f->was_removed};
	(void)state;

	for (size_t k = 0; k < sizeof(of_tree) / sizeof(of_tree[0]); k++)
		EXPECT(6, *of_tree[k], true);
	EXPECT(6, f->sidecar, NULL);
	EXPECT(7, f->active, NULL);
	EXPECT(19, f->active->delayed, true);
}

static void a_database_and_its_image(void **state)
{
	struct file *f = begin();
	(void)state;

	(void)make_hot_journal(f);
	write_to(f);
	EXPECT(8, f->imaging, true);
	EXPECT(9, f->stale, true);
	f->published = true;
	EXPECT(10, f->stuck, true);
	EXPECT(11, f->active->held, false);
	f->published = false;
	pair_wait(&p, CONTENT_QUIET_USEC);
	struct file *image = content_current(p.a.node->content, CONTENT_IMAGES);

	EXPECT(8, image->opens, 1);
	EXPECT(8, image->sealing->inode, INODE_ROOT);
	EXPECT(11, f->published, true);
	EXPECT(12, f->active, NULL);
	EXPECT(12, f->sealing->at.t, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		PAIR_STEPS_TEST(a_file_without_drafts, &p),
		PAIR_STEPS_TEST(two_files_of_an_inode, &p),
		PAIR_STEPS_TEST(a_draft_over_a_committed_one, &p),
		PAIR_STEPS_TEST(a_sidecar, &p),
		PAIR_STEPS_TEST(a_database_and_its_image, &p),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
