// SPDX-License-Identifier: MIT
/*
 * test_rebuild.c - steps and crashes between the slices of a rebuild
 *
 * The admin A revokes B.  C has applied a file of B that A had not seen, so C must rebuild.
 */
#include "pair.h"
#include "replica/node_impl.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/replay/node_rebuild.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define MANY_FILES 2000
#define VERSIONS 20
#define TICK_USEC 100000
#define TICKS_MAX 10000

struct rebuild {
	struct side *side;
	uint32_t fed; /* frames */
	uint32_t opened; /* bundles */
};

static bool shows(struct side *s, const char *name)
{
	struct shown entry;

	return pair_lookup(s, name, &entry) == ERR_OK;
}

static void decide(struct side *s, enum member_kind what, const struct side *subject)
{
	struct event ev = {.kind = EV_ADMIT,
			   .member = {what, subject->config.device.pub, ROLE_NONE}};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

static void make_files(struct side *s, const char *prefix, unsigned count)
{
	for (unsigned k = 0; k < count; k++) {
		struct inode_id inode;
		char name[32];

		(void)snprintf(name, sizeof(name), "%s%u", prefix, k);
		assert_int_equal(pair_make(s, name, &inode), ERR_OK);
	}
}

static void meet(struct side *x, struct side *y)
{
	pair_meet(x, y);
	pair_run(x->pair);
}

static struct side *add_writer(struct pair *p, const char *name)
{
	struct side *s = pair_add(p, name);

	pair_let_in(&p->a, s, ROLE_WRITER);
	pair_run(p);
	return s;
}

/* Return C, which is linked to A and has begun a rebuild. */
static struct side *revoke_late(struct pair *p, struct side *c)
{
	meet(&p->a, &p->b);
	pair_put(&p->b, "early", bytes_text("accepted"));
	pair_run(p);
	meet(&p->b, c);
	pair_put(&p->b, "late", bytes_text("not accepted"));
	pair_run(p);
	decide(&p->a, MEMBER_REMOVE, &p->b);
	c->hold_rebuilds = true;
	meet(&p->a, c);
	assert_true(shows(c, "late"));
	assert_false(shows(&p->a, "late"));
	return c;
}

static struct side *set_up(struct pair *p)
{
	pair_init(p, ROLE_WRITER);
	pair_run(p);
	return revoke_late(p, add_writer(p, "c"));
}

static struct rebuild begin(struct side *s)
{
	if (node_wants_rebuild(s->node))
		assert_int_equal(node_rebuild_begin(s->node), ERR_OK);
	assert_non_null(s->node->rebuild);
	return (struct rebuild){.side = s};
}

static enum err open_bundle(void *rebuild, struct bytes raw, struct bundle **ret)
{
	struct rebuild *r = rebuild;

	r->opened++;
	return pair_replay_open(r->side, raw, ret);
}

/* Returns ERR_AGAIN until all frames have been fed. */
static enum err run_slice(struct rebuild *r)
{
	struct side *s = r->side;

	if (r->fed == s->frames_count)
		return ERR_OK;
	const struct pair_frame *f = &s->frames[r->fed];
	const enum err e =
		node_rebuild_feed(s->node, f->at, (struct bytes){s->journal.at + f->at, f->len},
				  &(struct bundle_opener){open_bundle, r});

	r->fed += !e;
	return e ? e : ERR_AGAIN;
}

static enum err feed_all(struct rebuild *r)
{
	enum err e;

	do
		e = run_slice(r);
	while (e == ERR_AGAIN);
	return e;
}

static enum err finish(struct rebuild *r)
{
	struct actions actions = {0};
	enum err e = feed_all(r);

	if (!e)
		e = node_rebuild_end(r->side->node, &actions);
	assert_int_equal(actions.journal.len, 0);
	actions_fini(&actions);
	node_check(r->side->node);
	return e;
}

static void assert_digest(struct view *view, const struct hash *expected)
{
	struct hash digest;

	assert_int_equal(view_digest(view, &digest), ERR_OK);
	assert_memory_equal(&digest, expected, sizeof(digest));
}

/* Both ends of the link must come to one tree, and a new index of s must give it too. */
static void assert_converges(struct side *s)
{
	struct hash digest;

	pair_run(s->pair);
	assert_true(node_settled(s->node));
	assert_true(node_idle(s->node));
	pair_digest(pair_other(s), &digest);
	assert_digest(node_view(s->node), &digest);
	pair_unlink(s->pair);
	pair_stop(s);
	s->hold_rebuilds = false;
	pair_start(s);
	assert_digest(node_view(s->node), &digest);
}

/* Restart from the rows as they are now, and check their tree. */
static void assert_survives_crash(struct side *s, const struct hash *expected)
{
	struct kv *rows = pair_rows_copy(s->kv);
	struct node *node = pair_replay(s, s->frames_count, s->frames_count, rows);

	node_check(node);
	assert_digest(node_view(node), expected);
	node_free(node);
	kv_free_map(rows);
}

static void the_old_tree_is_served_and_survives_a_crash_until_the_swap(void **state)
{
	struct pair p;
	struct side *c = set_up(&p);
	struct actions actions = {0};
	struct hash old, new;

	(void)state;
	pair_digest(c, &old);
	pair_digest(&p.a, &new);
	for (struct rebuild r = begin(c); run_slice(&r) == ERR_AGAIN;) {
		assert_digest(node_view(c->node), &old);
		assert_survives_crash(c, &old);
	}
	assert_int_equal(node_rebuild_swap(c->node, &actions), ERR_OK);
	assert_digest(node_view(c->node), &new);
	assert_survives_crash(c, &new);
	assert_digest(node_rebuild_old_view(c->node), &old);
	assert_false(generations_has_garbage(c->node->generations));
	node_rebuild_close(c->node);
	assert_true(generations_has_garbage(c->node->generations));
	actions_fini(&actions);
	assert_converges(c);
	pair_fini(&p);
}

static void a_rebuild_starts_again_after_a_crash(void **state)
{
	struct pair p;
	struct side *c = set_up(&p);
	struct rebuild r = begin(c);

	(void)state;
	assert_int_equal(feed_all(&r), ERR_OK);
	pair_unlink(&p);
	node_free(c->node);
	c->node = pair_replay(c, c->frames_count, c->frames_count, c->kv);
	assert_int_equal(pair_step(c, &(struct event){.kind = EV_START}), ERR_OK);
	r = begin(c);
	assert_int_equal(finish(&r), ERR_OK);
	assert_false(shows(c, "late"));
	pair_meet(&p.a, c);
	assert_converges(c);
	pair_fini(&p);
}

static void bundles_that_arrive_meanwhile_are_in_both_trees(void **state)
{
	struct pair p;
	struct side *c = set_up(&p);
	struct rebuild r = begin(c);

	(void)state;
	assert_int_equal(feed_all(&r), ERR_OK);
	pair_put(&p.a, "meanwhile", bytes_text("from the admin"));
	pair_run(&p);
	assert_true(shows(c, "meanwhile"));
	assert_int_equal(finish(&r), ERR_OK);
	assert_true(shows(c, "meanwhile") && shows(c, "early"));
	assert_false(shows(c, "late"));
	assert_converges(c);
	pair_fini(&p);
}

/* The new tree would lack the file that the operation is about. */
static void a_local_change_endorses_what_it_has_seen(void **state)
{
	struct pair p;
	struct side *c = set_up(&p);
	struct rebuild r = begin(c);

	(void)state;
	assert_int_equal(feed_all(&r), ERR_OK);
	assert_int_equal(pair_rename(c, "late", "kept"), ERR_OK);
	assert_int_equal(finish(&r), ERR_STALE);
	assert_true(node_settled(c->node));
	assert_converges(c);
	assert_true(shows(c, "kept"));
	pair_fini(&p);
}

static void a_second_revocation_makes_the_new_tree_useless(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	pair_run(&p);
	struct side *c = add_writer(&p, "c"), *d = add_writer(&p, "d");

	meet(&p.a, c);
	revoke_late(&p, c);
	struct rebuild r = begin(c);

	pair_put(d, "also late", bytes_text("not accepted"));
	pair_run(&p);
	meet(d, c);
	assert_true(shows(c, "also late"));
	assert_int_equal(feed_all(&r), ERR_OK);
	decide(&p.a, MEMBER_REMOVE, d);
	meet(&p.a, c);
	assert_int_equal(finish(&r), ERR_STALE);
	r = begin(c);
	assert_int_equal(finish(&r), ERR_OK);
	assert_false(shows(c, "late") || shows(c, "also late"));
	assert_converges(c);
	pair_fini(&p);
}

static void a_rebuild_gives_up_the_spare_tables_to_a_later_claim(void **state)
{
	struct pair p;
	struct side *c = set_up(&p);
	struct generations *tables = c->node->generations;
	struct rebuild r = begin(c);

	(void)state;
	assert_true(generations_is_claimed(tables));
	assert_int_equal(feed_all(&r), ERR_OK);
	const uint64_t later = generations_claim(tables);

	assert_int_equal(finish(&r), ERR_STALE);
	assert_true(generations_is_held(tables, later));
	assert_true(shows(c, "late") && node_wants_rebuild(c->node));
	pair_fini(&p);
}

/* A accepts the late file after all, and goes on writing. */
static void a_busy_writer_neither_restarts_a_rebuild_nor_delays_the_swap(void **state)
{
	struct pair p;
	struct side *c = set_up(&p), *a = &p.a;
	struct rebuild r = begin(c);
	unsigned slices = 0;
	enum err e;

	(void)state;
	assert_int_equal(finish(&r), ERR_OK);
	c->hold_rebuilds = false;
	pair_run(&p);
	a->hold_rebuilds = true;
	decide(a, MEMBER_ACCEPT, &p.b);
	r = begin(a);
	make_files(a, "before", MANY_FILES);
	assert_int_equal(feed_all(&r), ERR_OK);
	while ((e = node_rebuild_catch_up(a->node)) == ERR_AGAIN)
		slices++;
	assert_int_equal(e, ERR_OK);
	assert_true(slices >= MANY_FILES / OUTBOX_CUT_RECORDS);
	pair_put(a, "after", bytes_text("written after the first records were applied"));
	assert_int_equal(pair_rename(a, "before0", "renamed"), ERR_OK);
	pair_run(&p);
	assert_false(shows(a, "late") || shows(c, "after"));
	assert_int_equal(finish(&r), ERR_OK);
	assert_true(shows(a, "late") && shows(a, "after") && shows(a, "renamed"));
	assert_int_equal(pair_entries(a), MANY_FILES + 3);
	assert_converges(a);
	pair_fini(&p);
}

static uint32_t count_versions(struct side *s, struct inode_id file)
{
	struct walk walk = history_versions(file, UINT64_MAX);
	auto_past version = {0};
	uint32_t count = 0;

	while (history_versions_next(node_view(s->node), &walk, &version))
		count++;
	return count;
}

static void edit_often(struct side *s, const char *name)
{
	for (uint8_t k = 0; k < VERSIONS; k++) {
		pair_edit(s, name, (struct bytes){&k, 1});
		pair_run(s->pair);
	}
}

static void await_checkpoint(struct pair *p, struct side *c)
{
	assert_int_equal(node_checkpoint_request(p->a.node), ERR_OK);
	for (unsigned k = 0; !node_base_get(c->node) || !node_base_get(p->b.node); k++) {
		assert_true(k < TICKS_MAX);
		pair_wait(p, TICK_USEC);
		pair_run(p);
	}
}

static void a_rebuild_starts_from_the_base_and_keeps_its_history(void **state)
{
	struct pair p;

	(void)state;
	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	pair_run(&p);
	struct side *c = add_writer(&p, "c");
	const uint64_t session = pair_connect(&p.a, &p.b);
	const struct inode_id edited = pair_put(c, "edited", bytes_text("first"));
	const struct inode_id removed = pair_put(&p.a, "removed", bytes_text("only"));

	edit_often(c, "edited");
	assert_int_equal(pair_unlink_name(&p.a, "removed"), ERR_OK);
	pair_run(&p);
	await_checkpoint(&p, c);
	pair_edit(&p.a, "edited", bytes_text("last"));
	pair_run(&p);
	pair_disconnect(&p, session);
	const uint64_t arrivals = log_arrivals(c->node->log);
	struct rebuild r = begin(revoke_late(&p, c));
	const uint64_t after_base = 1 + log_arrivals(c->node->log) - arrivals;

	assert_int_equal(finish(&r), ERR_OK);
	assert_int_equal(r.opened, after_base);
	assert_false(shows(c, "late"));
	assert_int_equal(count_versions(c, edited), VERSIONS + 1);
	assert_int_equal(count_versions(c, removed), 1);
	assert_converges(c);
	pair_fini(&p);
}

static void an_unlink_discards_a_draft_while_changes_are_held_back(void **state)
{
	struct pair p;
	struct shown entry;

	(void)state;
	struct side *c = set_up(&p);
	struct rebuild r = begin(c);

	assert_int_equal(finish(&r), ERR_OK);
	assert_true(log_unapplied(c->node->log) > 0);
	assert_int_equal(pair_lookup(c, "early", &entry), ERR_OK);
	const uint64_t file = pair_open(c, entry.id, true);

	assert_int_equal(pair_write(c, file, 0, bytes_text("unwanted")), ERR_OK);
	assert_int_equal(pair_unlink_name(c, "early"), ERR_OK);
	assert_int_equal(pair_close(c, file, true), ERR_OK);
	assert_converges(c);
	assert_int_equal(pair_entries(c), 0);
	pair_fini(&p);
}

static int64_t mtime_of(struct side *s, const char *name)
{
	struct node_stat st;
	struct shown entry;

	assert_int_equal(pair_lookup(s, name, &entry), ERR_OK);
	assert_int_equal(node_stat(s->node, entry.id, 0, &st), ERR_OK);
	return st.mtime_ns;
}

static void open_and_close(struct side *s, const char *name)
{
	struct shown entry;

	assert_int_equal(pair_lookup(s, name, &entry), ERR_OK);
	assert_int_equal(pair_close(s, pair_open(s, entry.id, false), false), ERR_OK);
}

/* C has built from an edit of B, so make must notice that the older contents are back. */
static void a_source_file_that_a_rebuild_reverts_is_newer_than_the_build(void **state)
{
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	pair_run(&p);
	struct side *c = add_writer(&p, "c");

	pair_put(&p.a, "Makefile", bytes_text("all:"));
	pair_put(&p.a, "source", bytes_text("old"));
	pair_run(&p);
	meet(&p.a, &p.b);
	meet(&p.b, c);
	pair_wait(&p, TICK_USEC);
	pair_edit(&p.b, "source", bytes_text("new"));
	pair_run(&p);
	pair_wait(&p, TICK_USEC);
	open_and_close(c, "source");
	const int64_t built_ns = node_clock_wall_ms(c->node) * 1'000'000;

	decide(&p.a, MEMBER_REMOVE, &p.b);
	meet(&p.a, c);
	assert_int_equal(c->rebuilt, 1);
	assert_true(mtime_of(c, "source") > built_ns);
	assert_int_equal(mtime_of(c, "Makefile"), mtime_of(&p.a, "Makefile"));
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_old_tree_is_served_and_survives_a_crash_until_the_swap),
		cmocka_unit_test(a_rebuild_starts_again_after_a_crash),
		cmocka_unit_test(bundles_that_arrive_meanwhile_are_in_both_trees),
		cmocka_unit_test(a_local_change_endorses_what_it_has_seen),
		cmocka_unit_test(a_second_revocation_makes_the_new_tree_useless),
		cmocka_unit_test(a_rebuild_gives_up_the_spare_tables_to_a_later_claim),
		cmocka_unit_test(a_busy_writer_neither_restarts_a_rebuild_nor_delays_the_swap),
		cmocka_unit_test(a_rebuild_starts_from_the_base_and_keeps_its_history),
		cmocka_unit_test(an_unlink_discards_a_draft_while_changes_are_held_back),
		cmocka_unit_test(a_source_file_that_a_rebuild_reverts_is_newer_than_the_build),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
