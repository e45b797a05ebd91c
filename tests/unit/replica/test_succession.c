// SPDX-License-Identifier: MIT
/* test_succession.c - whether only saves lead from an earlier file at a path to the present one */
#include "base/hash.h"
#include "pair_steps.h"
#include "replica/plans/succession.h"
#include "replica/special/backupname.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "savefix.h"

#define DOC "offer.pdf"
#define SECOND UINT64_C(1000000)

static struct succession_query query;

static void test_names(void **)
{
	static const struct {
		const char *original, *name;
		enum backupname_kind kind;
	} rows[] = {
		{DOC, "offer.pdf~", BACKUPNAME_BACKUP},
		{DOC, "offer.pdf.~12~", BACKUPNAME_BACKUP},
		{DOC, "offer.pdf.bak", BACKUPNAME_BACKUP},
		{DOC, "offer.pdf.orig", BACKUPNAME_BACKUP},
		{DOC, "offer.BAK", BACKUPNAME_BACKUP},
		{DOC, "offer.pdf.2027-01-08", BACKUPNAME_BACKUP},
		{"a.blend", "a.blend1", BACKUPNAME_BACKUP},
		{"Makefile", "Makefile~", BACKUPNAME_BACKUP},
		{".profile", ".profile.old", BACKUPNAME_BACKUP},
		{DOC, "~WRL0001.tmp", BACKUPNAME_SCRATCH},
		{DOC, ".offer.pdf", BACKUPNAME_SCRATCH},
		{DOC, "offer.pdfaB3xYz.bck", BACKUPNAME_SCRATCH},
		{DOC, "offer.pdf.acme", BACKUPNAME_SCRATCH},
		{DOC, "other.pdf~", BACKUPNAME_SCRATCH},
		{DOC, "offer-acme.bak", BACKUPNAME_SCRATCH},
		{"v1.2", "v1.21", BACKUPNAME_SCRATCH},
		{DOC, "offer-acme.pdf", BACKUPNAME_DOCUMENT},
		{DOC, "offer1.pdf", BACKUPNAME_DOCUMENT},
		{DOC, "offer.old.pdf", BACKUPNAME_DOCUMENT},
		{DOC, "offer.pdf.2.pdf", BACKUPNAME_DOCUMENT},
		{"offer", "offer2", BACKUPNAME_DOCUMENT},
		{"1", "10", BACKUPNAME_DOCUMENT},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		if (backupname_classify(bytes_text(rows[k].name), bytes_text(rows[k].original)) !=
		    rows[k].kind)
			fail_msg("%s", rows[k].name);
}

static void test_each_verdict_has_its_reason(void **)
{
	static const struct {
		struct succession_change change;
		enum succession_verdict verdict;
	} rows[] = {
		{{SUCCESSION_REPLACED, 0, 0, true}, SUCCESSION_IS_SAVE},
		{{SUCCESSION_REMOVED, SUCCESSION_PAUSE_MS, 0, false}, SUCCESSION_IS_SAVE},
		{{SUCCESSION_BACKUP, SUCCESSION_PAUSE_MS, 0, false}, SUCCESSION_IS_SAVE},
		{{SUCCESSION_SCRATCH, 0, 0, true}, SUCCESSION_IS_SAVE},
		{{SUCCESSION_SCRATCH, 0, 0, false}, SUCCESSION_STILL_ASIDE},
		{{SUCCESSION_REMOVED, SUCCESSION_PAUSE_MS + 1, 0, false}, SUCCESSION_TOO_LATE},
		{{SUCCESSION_BACKUP, SUCCESSION_PAUSE_MS + 1, 0, true}, SUCCESSION_TOO_LATE},
		{{SUCCESSION_SCRATCH, SUCCESSION_PAUSE_MS + 1, 0, true}, SUCCESSION_TOO_LATE},
		{{SUCCESSION_REMOVED, 0, SUCCESSION_AGE_MS, false}, SUCCESSION_IS_SAVE},
		{{SUCCESSION_REPLACED, 0, INT64_MAX, true}, SUCCESSION_IS_SAVE},
		{{SUCCESSION_REMOVED, 0, SUCCESSION_AGE_MS + 1, false}, SUCCESSION_NOT_NEW},
		{{SUCCESSION_BACKUP, 0, SUCCESSION_AGE_MS + 1, true}, SUCCESSION_NOT_NEW},
		{{SUCCESSION_MOVED, 0, 0, false}, SUCCESSION_MOVED_AWAY},
		{{SUCCESSION_MOVED, 0, 0, true}, SUCCESSION_MOVED_AWAY},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(succession_judge(rows[k].change), rows[k].verdict);
}

/* ---- stories ---- */

static struct succession trace(void)
{
	struct succession found;

	OK(succession_trace(node_view(p.a.node), &query, &found));
	return found;
}

static void start(void)
{
	begin_in("office", DOC);
	query = (struct succession_query){.path = "/office/" DOC};
	query.first = trace().present;
	pair_wait(&p, 20 * SECOND);
}

/* Look at the file as a gateway does. */
static enum succession_result look(void)
{
	const struct succession found = trace();

	if (found.result == SUCCESSION_UNBROKEN)
		query.later = found.present;
	return found.result;
}

static bool exists(struct side *s, const char *name)
{
	struct shown entry;

	return !view_lookup(node_view(s->node), dir, bytes_text(name), &entry);
}

/* The steps are "+NAME" (write), "-NAME", "FROM>TO", and a number of seconds.  "=" is DOC. */
static void play(struct side *s, const char *script)
{
	static unsigned texts;
	char copy[128], *rest = copy, text[16];

	assert_true(strlen(script) < sizeof(copy));
	memcpy(copy, script, strlen(script) + 1);
	for (char *word; (word = strsep(&rest, " ")); pair_wait(&p, 2000)) {
		char *arrow = strchr(word, '>');

		(void)snprintf(text, sizeof(text), "%u", texts++);
		if (arrow) {
			*arrow = 0;
			move(s, word[0] == '=' ? DOC : word, arrow[1] == '=' ? DOC : arrow + 1);
			continue;
		}
		const char *name = word[1] == '=' ? DOC : word + 1;

		if (word[0] == '-')
			erase(s, name);
		else if (word[0] != '+')
			pair_wait(&p, strtoul(word, nullptr, 10) * SECOND);
		else if (exists(s, name))
			write_and_close(s, pair_open(s, id_of(s, name), true), text);
		else
			create(s, name, text);
	}
}

static const char *const saves[] = {
	"+=",
	"+new new>=",
	"-= +=", /* tar, git */
	"+new -= 9 new>=",
	"=>offer.pdf~ +=", /* Emacs */
	"=>offer.pdf~ += -offer.pdf~", /* vim */
	"+new =>offer.pdf.bak new>=", /* sed -i.bak */
	"+~WRD.tmp =>~WRL.tmp ~WRD.tmp>= -~WRL.tmp", /* Word */
	"+offer.pdf1 offer.pdf1>offer.pdf2 +new =>offer.pdf1 new>=", /* Blender */
};

/* Let time pass, so that the removed files are collected. */
static void let_collect(void)
{
	for (unsigned k = 0; k < 3; k++) {
		pair_wait(&p, 1200 * SECOND);
		pair_run(&p);
	}
}

static void test_saves_in_a_row(void **)
{
	for (size_t k = 0; k < ARRAY_LEN(saves) * ARRAY_LEN(saves); k++) {
		const char *first = saves[k / ARRAY_LEN(saves)],
			   *next = saves[k % ARRAY_LEN(saves)];

		start();
		play(k % 2 ? &p.a : &p.b, first);
		pair_run(&p);
		play(&p.b, "60");
		play(&p.b, next);
		play(&p.b, first);
		pair_run(&p);
		const enum succession_result at_once = trace().result;

		let_collect();
		if (at_once != SUCCESSION_UNBROKEN || trace().result != SUCCESSION_UNBROKEN)
			fail_msg("%s, then %s: %d", first, next, at_once);
	}
}

/* Resolve the conflict of the document, if it has one. */
static void keep(struct side *s, bool keeps_copy)
{
	struct shown copy;

	if (view_next(node_view(s->node), dir, bytes_text("offer ("), &copy) ||
	    !strstr((const char *)copy.name, ").pdf") || copy.name[copy.name_len - 1] != 'f')
		return;
	const struct bytes names[] = {bytes_text(DOC), {copy.name, copy.name_len}};

	step(s, (struct event){.kind = EV_SETTLE,
			       .settle = {.dir = dir,
					  .file = names[0],
					  .names = names,
					  .count = 2,
					  .keep = keeps_copy}});
}

static void check_conflict(const char *here, const char *there, unsigned variant)
{
	start();
	pair_unlink(&p);
	for (unsigned turn = 0; turn < 2; turn++) {
		const bool is_here = turn == (variant & 1);

		play(is_here ? &p.a : &p.b, is_here ? here : there);
		play(&p.a, "60");
		assert_int_equal(look(), SUCCESSION_UNBROKEN);
	}
	pair_link(&p);
	pair_run(&p);
	const enum succession_result merged = trace().result;

	play(&p.a, "700");
	keep(variant & 4 ? &p.a : &p.b, variant & 2);
	pair_run(&p);
	const enum succession_result resolved = trace().result;

	let_collect();
	if (merged || resolved || trace().result)
		fail_msg("%s against %s, variant %u: %d %d", here, there, variant, merged,
			 resolved);
}

static void test_conflicts(void **)
{
	static_assert(SUCCESSION_UNBROKEN == 0);
	for (size_t here = 0; here < ARRAY_LEN(saves); here++)
		for (size_t there = 0; there < ARRAY_LEN(saves); there++)
			for (unsigned variant = 0; variant < 4; variant++)
				check_conflict(saves[here], saves[there],
					       variant | (here + there) % 2 * 4);
}

static void test_what_is_no_save(void **)
{
	static const struct {
		const char *script;
		enum succession_result result;
	} rows[] = {
		{"-=", SUCCESSION_ABSENT},
		{"=>offer.pdf~", SUCCESSION_ABSENT},
		{"=>acme.pdf acme.pdf>=", SUCCESSION_RETURNED},
		{"-= 11 +=", SUCCESSION_OTHER},
		{"+acme.pdf 601 -= acme.pdf>=", SUCCESSION_OTHER},
		{"+acme.pdf 601 =>offer.bak acme.pdf>= +new new>=", SUCCESSION_OTHER},
		{"=>offer.pdf~ 11 += -offer.pdf~", SUCCESSION_OTHER},
		{"=>offer-acme.pdf +=", SUCCESSION_OTHER},
		{"=>offer-acme.pdf += -offer-acme.pdf", SUCCESSION_OTHER},
		{"=>offer-acme.pdf += offer-acme.pdf>offer.pdf~", SUCCESSION_OTHER},
		{"=>offer-acme.pdf += +new new>= -= +=", SUCCESSION_OTHER},
		{"=>offer.pdf.acme +=", SUCCESSION_OTHER},
		{"=>offer.pdf.acme += +new new>offer.pdf.acme", SUCCESSION_OTHER},
		{"+acme.pdf =>acme.pdf +=", SUCCESSION_OTHER},
		{"+acme.pdf =>acme.pdf += -acme.pdf", SUCCESSION_OTHER},
		{"+acme.pdf =>acme.pdf += +new new>acme.pdf", SUCCESSION_OTHER},
		{"+acme.pdf =>tmp acme.pdf>= tmp>acme.pdf", SUCCESSION_OTHER},
		{"=>offer.pdf~ += =>acme.pdf +=", SUCCESSION_OTHER},
		{"+new new>= =>acme.pdf +new new>acme.pdf acme.pdf>=", SUCCESSION_OTHER},
	};

	for (size_t k = 0; k < 2 * ARRAY_LEN(rows); k++) {
		start();
		pair_unlink(&p); /* The changes of B arrive all at once. */
		play(k % 2 ? &p.a : &p.b, rows[k / 2].script);
		pair_link(&p);
		pair_run(&p);
		const enum succession_result at_once = look();

		let_collect();
		if (at_once != rows[k / 2].result || look() != at_once)
			fail_msg("%s: %d", rows[k / 2].script, at_once);
	}
}

static void test_a_wrong_clock_makes_no_save(void **)
{
	start();
	pair_unlink(&p);
	p.b.skew_ms = 600000; /* A dates both changes by their arrival. */
	play(&p.b, "-= 60 +=");
	pair_link(&p);
	pair_run(&p);
	assert_int_equal(look(), SUCCESSION_OTHER);

	start();
	p.b.skew_ms = 100000; /* The timestamps of A then stand still. */
	play(&p.b, "+other");
	pair_run(&p);
	play(&p.a, "-= 60 +=");
	assert_int_equal(look(), SUCCESSION_OTHER);
}

static void test_another_device_completes_no_save(void **)
{
	start();
	play(&p.a, "-=");
	pair_run(&p);
	play(&p.b, "+=");
	pair_run(&p);
	assert_int_equal(look(), SUCCESSION_OTHER);
}

/* A saves the document while B gives its name to another file.  Either of them can win the name. */
static void test_a_move_that_arrives_after_a_save(void **)
{
	unsigned suspended = 0;

	for (size_t k = 0; k < 2 * ARRAY_LEN(saves); k++) {
		start();
		pair_unlink(&p);
		play(&p.b, k % 2 ? "=>acme.pdf +=" : "=>acme.pdf");
		play(&p.a, saves[k / 2]);
		assert_int_equal(look(), SUCCESSION_UNBROKEN);
		play(&p.b, "+=");
		const struct inode_id other = id_of(&p.b, DOC);

		pair_link(&p);
		pair_run(&p);
		const bool has_won = inode_equal(id_of(&p.a, DOC), other);

		assert_int_equal(look(), has_won ? SUCCESSION_OTHER : SUCCESSION_UNBROKEN);
		suspended += has_won;
	}
	assert_true(suspended > 0);
}

static void test_directories(void **)
{
	start();
	OK(pair_rename(&p.a, "office", "away"));
	assert_int_equal(look(), SUCCESSION_ABSENT);
	OK(pair_rename(&p.a, "away", "office"));
	assert_int_equal(look(), SUCCESSION_RETURNED);
	play(&p.a, "+new new>=");
	assert_int_equal(look(), SUCCESSION_OTHER);

	query = (struct succession_query){.path = "/office"};
	query.first = trace().present;
	assert_int_equal(look(), SUCCESSION_UNBROKEN);
	OK(pair_rename(&p.a, "office", "office.bak"));
	OK(pair_mkdir(&p.a, "office", &dir));
	assert_int_equal(look(), SUCCESSION_OTHER);
}

/* Take a random step.  Returns true if it has moved the document to another document's name. */
static bool take_random_step(struct side *s, uint64_t dice)
{
	static const char *const names[] = {DOC, DOC, "offer.pdf~", "acme.pdf", "offer-b.pdf"};
	const char *from = names[dice % ARRAY_LEN(names)], *to = names[dice / 8 % ARRAY_LEN(names)];
	char script[64];

	if (!exists(s, from))
		(void)snprintf(script, sizeof(script), "+%s", from);
	else if (strcmp(from, to) == 0)
		(void)snprintf(script, sizeof(script), "-%s", from);
	else
		(void)snprintf(script, sizeof(script), "%s>%s", from, to);
	play(s, script);
	return strchr(script, '>') && strcmp(from, DOC) == 0 && !strchr(to, '~');
}

static void test_no_story_undoes_a_move(void **)
{
	unsigned followed = 0;

	for (uint64_t seed = 0; seed < 100; seed++) {
		struct side *s = seed % 2 ? &p.a : &p.b;
		bool was_moved = false;

		start();
		for (uint64_t k = 0; k < 24; k++) {
			const uint64_t dice = hash_xxh(bytes_text("step"), seed * 100 + k);

			was_moved |= take_random_step(s, dice >> 8);
			if (dice % 3)
				continue;
			pair_run(&p);
			const bool follows = look() == SUCCESSION_UNBROKEN;

			if (follows != (exists(&p.a, DOC) && !was_moved))
				fail_msg("seed %u, step %u", (unsigned)seed, (unsigned)k);
			followed += follows;
		}
		pair_run(&p);
		let_collect();
		assert_true(!was_moved || look() != SUCCESSION_UNBROKEN);
	}
	assert_true(followed > 50);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_names),
		cmocka_unit_test(test_each_verdict_has_its_reason),
		TEST(test_saves_in_a_row),
		TEST(test_conflicts),
		TEST(test_what_is_no_save),
		TEST(test_a_wrong_clock_makes_no_save),
		TEST(test_another_device_completes_no_save),
		TEST(test_a_move_that_arrives_after_a_save),
		TEST(test_directories),
		TEST(test_no_story_undoes_a_move),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
