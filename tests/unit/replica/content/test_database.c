// SPDX-License-Identifier: MIT
/*
 * test_database.c - held databases, with a model of SQLite in WAL mode on device A
 *
 * Each page is filled with one byte.  A transaction adds 1 to one page and takes 1 from another, so
 * the pages of a consistent database always have the same sum.
 */
#include "pair.h"
#include "replica/content/close_record.h"
#include "replica/content/content_database.h"
#include "replica/node_impl.h"
#include "walfix.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define PAGES 80U /* several chunks */
#define FIRST_FILL 128U
#define SECOND UINT64_C(1000000)

struct world {
	struct pair p;
	struct inode_id inode;
	uint8_t committed[PAGES];
	uint8_t on_disk[PAGES]; /* without the WAL */
	uint64_t db, wal; /* open files, or 0 */
	struct walfix log; /* after the last commit */
	uint64_t log_end; /* 0: the WAL starts again */
	bool b_has_written;
	struct rng rng;
};

static void ok(enum err e)
{
	assert_int_equal(e, ERR_OK);
}

static void settle(struct world *w)
{
	w->p.a.hold_seals = false;
	pair_seal_now(&w->p.a);
	ok(pair_step(&w->p.a, &(struct event){.kind = EV_CUT}));
	for (int i = 0; i < 3; i++) {
		pair_wait(&w->p, 6 * SECOND);
		pair_run(&w->p);
	}
}

static void begin(struct world *w, uint64_t seed)
{
	static uint8_t bytes[PAGES * WALFIX_PAGE];

	*w = (struct world){0};
	rng_init_number(&w->rng, seed);
	pair_init(&w->p, ROLE_WRITER);
	memset(bytes, FIRST_FILL, sizeof(bytes));
	memset(w->committed, FIRST_FILL, PAGES);
	memset(w->on_disk, FIRST_FILL, PAGES);
	w->inode = pair_put(&w->p.a, "db", BYTES_OF(bytes));
	settle(w);
}

/* Read the fill bytes of a file.  */
static void read_pages(struct world *w, struct side *s, struct inode_id id, uint8_t pages[PAGES])
{
	const uint64_t file = pair_open(s, id, false);
	struct wr all = {0};
	enum err e = pair_read(s, file, 0, PAGES * WALFIX_PAGE, 1, &all);

	for (int i = 0; e == ERR_AGAIN && i < 10; i++) {
		pair_run(&w->p);
		wr_reset(&all);
		e = pair_read(s, file, 0, PAGES * WALFIX_PAGE, 1, &all);
	}
	s->woken_count = 0;
	ok(e);
	assert_int_equal(all.len, PAGES * WALFIX_PAGE);
	for (size_t i = 0; i < PAGES; i++)
		pages[i] = all.at[i * WALFIX_PAGE];
	wr_fini(&all);
	ok(pair_close(s, file, false));
}

/* Check that each of B's files is consistent.  Return whether one has A's last commit. */
static bool check_b(struct world *w)
{
	struct shown s = {0};
	bool current = false;

	for (struct shown last = s; !view_next(node_view(w->p.b.node), INODE_ROOT,
					       (struct bytes){last.name, last.name_len}, &s);
	     last = s) {
		uint8_t pages[PAGES];
		uint32_t sum = 0;

		assert_int_equal(sqlite_kind_of((struct bytes){s.name, s.name_len}, NULL),
				 SQLITE_NONE);
		read_pages(w, &w->p.b, s.id, pages);
		for (uint32_t i = 0; i < PAGES; i++)
			sum += pages[i];
		assert_int_equal(sum, PAGES * FIRST_FILL);
		current = current || memcmp(pages, w->committed, PAGES) == 0;
	}
	return current;
}

static bool wal_name(struct world *w, char name[NAME_BYTES_MAX + 8])
{
	struct shown s;

	if (view_find(node_view(w->p.a.node), w->inode, &s))
		return false;
	(void)snprintf(name, NAME_BYTES_MAX + 8, "%s-wal", (const char *)s.name);
	return true;
}

/* Open or create the WAL.  Return whether it was there. */
static bool open_wal(struct world *w)
{
	char name[NAME_BYTES_MAX + 8];
	struct shown wal;

	assert_true(wal_name(w, name));
	if (!node_lookup(w->p.a.node, INODE_ROOT, bytes_text(name), &wal)) {
		w->wal = pair_open(&w->p.a, wal.id, true);
		return true;
	}
	struct event ev = {.kind = EV_MAKE,
			   .make = {.dir = INODE_ROOT,
				    .name = bytes_text(name),
				    .what.type = TYPE_FILE,
				    .open = true,
				    .write = true,
				    .sidecar = MAKE_NATIVE_SIDECAR,
				    .database = w->inode}};

	ok(pair_step(&w->p.a, &ev));
	w->wal = ev.make.file;
	return false;
}

static void connect_to(struct world *w)
{
	uint8_t pages[PAGES];

	if (w->db)
		return;
	w->db = pair_open(&w->p.a, w->inode, true);
	if (rng_below(&w->rng, 2)) /* another version may arrive before the journal is opened */
		pair_run(&w->p);
	struct event ev = {.kind = EV_SIDECAR,
			   .sidecar = {.what = SIDECAR_ENTER,
				       .database = w->inode,
				       .file = w->db,
				       .may_switch = true}};

	ok(pair_step(&w->p.a, &ev));
	read_pages(w, &w->p.a, w->inode, pages);
	const bool hot = open_wal(w) && w->log_end;

	ev.sidecar.what = SIDECAR_LEAVE;
	ok(pair_step(&w->p.a, &ev));
	if (hot) { /* it meets only its own version */
		assert_memory_equal(pages, w->on_disk, PAGES);
		return;
	}
	if (!w->b_has_written)
		assert_memory_equal(pages, w->committed, PAGES);
	w->log_end = 0;
	memcpy(w->on_disk, pages, PAGES);
	memcpy(w->committed, pages, PAGES);
}

static void transact(struct world *w, bool commits)
{
	const uint32_t from = (uint32_t)rng_below(&w->rng, PAGES);
	const uint32_t to = (from + 1 + (uint32_t)rng_below(&w->rng, PAGES - 1)) % PAGES;
	struct wr frames = {0};

	if (!w->log_end) {
		walfix_header(&w->log, &frames);
		ok(pair_write(&w->p.a, w->wal, 0, wr_view(&frames)));
		w->log_end = frames.len;
		wr_reset(&frames);
	}
	struct walfix log = w->log;

	walfix_frame(&log, &frames, from + 1, 0, (uint8_t)(w->committed[from] - 1));
	if (commits)
		walfix_frame(&log, &frames, to + 1, PAGES, (uint8_t)(w->committed[to] + 1));
	ok(pair_write(&w->p.a, w->wal, w->log_end, wr_view(&frames)));
	if (commits) {
		w->committed[from]--;
		w->committed[to]++;
		w->log = log;
		w->log_end += frames.len;
	}
	wr_fini(&frames);
}

/* Copy at most so many pages from the WAL into the database. */
static void checkpoint(struct world *w, uint32_t most)
{
	uint8_t page[WALFIX_PAGE];

	for (uint32_t i = 0; i < PAGES && most; i++) {
		if (w->on_disk[i] == w->committed[i])
			continue;
		memset(page, w->committed[i], sizeof(page));
		ok(pair_write(&w->p.a, w->db, (uint64_t)i * WALFIX_PAGE, BYTES_OF(page)));
		w->on_disk[i] = w->committed[i];
		most--;
	}
}

static void disconnect(struct world *w, bool cleanly)
{
	char name[NAME_BYTES_MAX + 8];

	if (cleanly && wal_name(w, name)) {
		checkpoint(w, PAGES);
		ok(pair_unlink_name(&w->p.a, name));
		w->log_end = 0;
	}
	ok(pair_close(&w->p.a, w->wal, true));
	ok(pair_close(&w->p.a, w->db, true));
	w->db = w->wal = 0;
}

/* Start A again: from the journal, or from the rows with the open files handed over. */
static void restart(struct world *w, bool live)
{
	struct side *a = &w->p.a;
	struct kv *rows = live ? pair_rows_copy(a->kv) : NULL;
	struct wr files = {0};

	pair_unlink(&w->p);
	node_hand_over(a->node, &files);
	pair_stop(a);
	if (live) {
		a->config.seed[31]++;
		a->kv = rows;
		a->node = pair_replay(a, a->frames_count, a->frames_count, rows);
		ok(node_take_over(a->node, wr_view(&files)));
		ok(pair_step(a, &(struct event){.kind = EV_START}));
	} else {
		pair_start(a);
		w->db = w->wal = 0;
	}
	wr_fini(&files);
	pair_link(&w->p);
}

/* B commits a transaction of its own, without a journal. */
static void edit_on_b(struct world *w)
{
	uint8_t pages[PAGES];
	uint8_t two[2 * WALFIX_PAGE];

	read_pages(w, &w->p.b, w->inode, pages);
	const uint64_t file = pair_open(&w->p.b, w->inode, true);
	struct wr now = {0};

	if (!pair_read(&w->p.b, file, 0, sizeof(two), 0, &now)) {
		memset(two, now.at[0] + 1, WALFIX_PAGE);
		memset(two + WALFIX_PAGE, now.at[WALFIX_PAGE] - 1, WALFIX_PAGE);
		ok(pair_write(&w->p.b, file, 0, BYTES_OF(two)));
	}
	wr_fini(&now);
	ok(pair_close(&w->p.b, file, true));
}

static void act_as_program(struct world *w)
{
	const uint64_t choice = rng_below(&w->rng, 12);

	connect_to(w);
	if (choice < 7) {
		transact(w, choice > 0);
	} else if (choice < 9) {
		checkpoint(w, 1);
	} else if (choice == 9) {
		checkpoint(w, PAGES);
		if (rng_below(&w->rng, 2))
			ok(pair_truncate(&w->p.a, w->wal, 0));
		w->log_end = 0;
	} else {
		disconnect(w, choice == 10);
	}
}

static void act_at_random(struct world *w, bool b_writes)
{
	const uint64_t choice = rng_below(&w->rng, 24);
	struct side *a = &w->p.a;
	struct shown s;

	if (choice < 10) {
		act_as_program(w);
	} else if (choice < 15 && a->works_count) {
		const uint64_t work = a->works[0];

		memmove(a->works, a->works + 1, --a->works_count * sizeof(work));
		if (choice == 10)
			ok(pair_step(a,
				     &(struct event){.kind = EV_SEALED,
						     .sealed = {.work = work, .err = ERR_NOSPC}}));
		else
			pair_seal_work(a, work);
	} else if (choice < 18) {
		pair_wait(&w->p, 3 * SECOND);
	} else if (choice < 21) {
		pair_run(&w->p);
		(void)check_b(w);
	} else if (choice == 21) {
		restart(w, rng_below(&w->rng, 2));
	} else if (choice == 22 && !view_find(node_view(w->p.b.node), w->inode, &s)) {
		ok(pair_rename(&w->p.b, (const char *)s.name, s.name[0] == 'd' ? "other" : "db"));
	} else if (choice == 23 && b_writes) {
		pair_run(&w->p);
		edit_on_b(w);
		w->b_has_written = true;
	}
	if (a->works_count > PAIR_HELD_MAX / 2)
		pair_seal_now(a);
}

static void random_use_publishes_only_commits(void **state)
{
	const uint64_t seeds = getenv("PEERFS_FULL") ? 500 : 20;
	struct world w;
	(void)state;

	for (uint64_t seed = 0; seed < seeds; seed++) {
		const bool b_writes = seed % 2;

		begin(&w, seed);
		w.p.a.hold_seals = true;
		for (int i = 0; i < 150; i++)
			act_at_random(&w, b_writes);
		pair_run(&w.p);
		connect_to(&w);
		transact(&w, true);
		settle(&w);
		assert_true(check_b(&w));
		assert_true(node_idle(w.p.a.node));
		assert_true(b_writes || pair_entries(&w.p.b) == 1);
		disconnect(&w, true);
		settle(&w);
		assert_true(check_b(&w));
		assert_int_equal(node_unsealed(w.p.a.node), 0);
		pair_same(&w.p);
		pair_fini(&w.p);
	}
}

/* However busy the database is, and however long an image takes. */
static void an_image_starts_every_four_minutes(void **state)
{
	struct world w;
	uint8_t pages[PAGES];
	(void)state;

	begin(&w, 0);
	connect_to(&w);
	w.p.a.hold_seals = true;
	for (int round = 0; round < 3; round++) {
		const uint64_t start = w.p.now;

		while (!w.p.a.works_count) {
			assert_true(w.p.now - start <=
				    (round ? DATABASE_PAUSE_USEC : CONTENT_BUSY_USEC));
			transact(&w, true);
			pair_wait(&w.p, SECOND);
		}
		uint8_t snapshot[PAGES];

		memcpy(snapshot, w.committed, PAGES);
		checkpoint(&w, PAGES);
		w.log_end = 0;
		transact(&w, true);
		pair_wait(&w.p, 50 * SECOND);
		transact(&w, true); /* it is still busy */
		pair_seal_now(&w.p.a);
		pair_run(&w.p);
		read_pages(&w, &w.p.b, w.inode, pages);
		assert_memory_equal(pages, snapshot, PAGES);
		assert_int_equal(node_database(w.p.a.node, w.inode), DATABASE_PENDING);
		assert_false(node_is_pushed(w.p.a.node, w.inode));
	}
	assert_int_equal(pair_entries(&w.p.b), 1);
	pair_fini(&w.p);
}

static void a_quiet_database_ends_its_pause(void **state)
{
	struct world w;
	(void)state;

	begin(&w, 0);
	connect_to(&w);
	w.p.a.hold_seals = true;
	for (int round = 0; round < 3; round++) {
		int seconds = 0;

		transact(&w, true);
		for (; !w.p.a.works_count && seconds < 1000; seconds++)
			pair_wait(&w.p, SECOND);
		assert_int_equal(seconds, round ? 30 : 2);
		pair_wait(&w.p, 50 * SECOND); /* a slow image earns the longest pause */
		pair_seal_now(&w.p.a);
		pair_run(&w.p);
		assert_true(check_b(&w));
	}
	pair_fini(&w.p);
}

static void only_unpublished_commits_undo_a_removal(void **state)
{
	struct world w;
	(void)state;

	for (int published = 0; published < 2; published++) {
		begin(&w, 0);
		connect_to(&w);
		transact(&w, true);
		w.p.a.hold_seals = true;
		disconnect(&w, false);
		if (published)
			settle(&w);
		ok(pair_unlink_name(&w.p.b, "db"));
		pair_run(&w.p);
		if (!published)
			restart(&w, false);
		settle(&w);
		assert_int_equal(check_b(&w), !published);
		assert_int_equal(pair_entries(&w.p.b), !published);
		assert_int_equal(node_unsealed(w.p.a.node),
				 0); /* a journal that is left is in chunks */
		assert_int_equal(node_database(w.p.a.node, w.inode),
				 published ? DATABASE_FREE : DATABASE_PUBLISHED);
		pair_same(&w.p);
		pair_fini(&w.p);
	}
}

/* Versions of one inode must be applied in the order of their dots. */
static void an_image_waits_for_an_earlier_version(void **state)
{
	struct world w;
	(void)state;

	begin(&w, 0);
	const uint64_t old = pair_open(&w.p.a, w.inode, true);

	edit_on_b(&w);
	w.b_has_written = true;
	settle(&w);
	connect_to(&w);
	w.p.a.hold_seals = true;
	ok(pair_write(&w.p.a, old, 1, bytes_text("x")));
	ok(pair_close(&w.p.a, old, true));
	transact(&w, true);
	ok(pair_step(&w.p.a, &(struct event){.kind = EV_CUT}));
	assert_int_equal(w.p.a.works_count, 1);
	settle(&w);
	assert_true(check_b(&w));
	assert_int_equal(pair_entries(&w.p.b), 2);
	pair_same(&w.p);
	pair_fini(&w.p);
}

static void an_open_wal_does_not_keep_many_segments(void **state)
{
	struct world w;
	(void)state;

	begin(&w, 0);
	connect_to(&w);
	transact(&w, true);
	settle(&w);
	assert_true(node_segment_in_use(w.p.a.node, 0));
	assert_non_null(wr_span(&w.p.a.data, EXTENTS_SEGMENT_BYTES));
	transact(&w, true);
	settle(&w);
	assert_false(node_segment_in_use(w.p.a.node, 0));
	restart(&w, true);
	transact(&w, true);
	settle(&w);
	assert_true(check_b(&w));
	pair_fini(&w.p);
}

/* A program that was killed, or stays open, leaves nothing that the replica waits for. */
static void a_published_database_rests(void **state)
{
	struct node_counts counts;
	struct world w;
	(void)state;

	begin(&w, 0);
	connect_to(&w);
	transact(&w, true);
	(void)pair_put(&w.p.a, "marker", bytes_text("x"));
	pair_run(&w.p);
	assert_int_equal(pair_entries(&w.p.b), 2);
	ok(pair_unlink_name(&w.p.a, "marker"));
	for (int i = 0; i < 20; i++) {
		pair_wait(&w.p, 30 * SECOND);
		pair_run(&w.p);
	}
	assert_true(check_b(&w));
	assert_true(node_is_pushed(w.p.a.node, w.inode));
	node_counts(w.p.b.node, &counts);
	assert_int_equal(counts.removed, 0); /* A has acknowledged everything */
	const uint64_t bundles = counts.bundles + 1;

	restart(&w, false);
	settle(&w);
	node_counts(w.p.b.node, &counts);
	assert_int_equal(counts.bundles, bundles); /* The crash has closed the file. */
	assert_int_equal(close_record_state(node_view(w.p.b.node), w.inode), CLOSE_AFTER_VERSION);
	connect_to(&w);
	disconnect(&w, true);
	settle(&w);
	node_counts(w.p.b.node, &counts);
	assert_int_equal(counts.bundles, bundles);
	pair_fini(&w.p);
}

/* Make a marker on A, and return whether it reaches B at once. */
static bool marker_arrives(struct world *w)
{
	struct inode_id dir;
	struct shown entry;

	ok(pair_mkdir(&w->p.a, "marker", &dir));
	pair_run(&w->p);
	return !pair_lookup(&w->p.b, "marker", &entry);
}

/* Finish the k-th ingestion that is waiting on A. */
static void ingest(struct world *w, uint32_t k)
{
	struct side *a = &w->p.a;
	const uint64_t work = a->works[k];

	assert_true(k < a->works_count);
	memmove(a->works + k, a->works + k + 1, (--a->works_count - k) * sizeof(work));
	pair_seal_work(a, work);
}

static void b_has_marker_and(struct world *w, const uint8_t expected[PAGES])
{
	uint8_t pages[PAGES];
	struct shown entry;

	pair_run(&w->p);
	ok(pair_lookup(&w->p.b, "marker", &entry));
	read_pages(w, &w->p.b, w->inode, pages);
	assert_memory_equal(pages, expected, PAGES);
}

static void a_close_during_an_image_keeps_its_place(void **state)
{
	struct world w;
	(void)state;

	for (int staged = 0; staged < 2; staged++) {
		begin(&w, 0);
		connect_to(&w);
		w.p.a.hold_seals = true;
		transact(&w, true);
		if (staged)
			checkpoint(&w, 1);
		pair_wait(&w.p, CONTENT_QUIET_USEC);
		assert_int_equal(w.p.a.works_count, 1);
		transact(&w, true);
		disconnect(&w, true);
		assert_false(marker_arrives(&w));
		pair_wait(&w.p, 10 * SECOND);
		ingest(&w, 0);
		pair_run(&w.p);
		assert_int_equal(pair_entries(&w.p.b), 1);
		ingest(&w, 0);
		b_has_marker_and(&w, w.committed);
		pair_fini(&w.p);
	}
}

/* The program is killed while an image, or an earlier version, is being ingested. */
static void a_held_database_holds_nothing_up(void **state)
{
	struct world w;
	(void)state;

	for (int earlier = 0; earlier < 2; earlier++) {
		begin(&w, 0);
		connect_to(&w);
		w.p.a.hold_seals = true;
		if (earlier) {
			ok(pair_write(&w.p.a, w.db, 1, bytes_text("x")));
			pair_wait(&w.p, CONTENT_QUIET_USEC);
		}
		transact(&w, true);
		checkpoint(&w, 1);
		pair_wait(&w.p, CONTENT_QUIET_USEC);
		assert_int_equal(w.p.a.works_count, 1);
		disconnect(&w, false);
		assert_true(marker_arrives(&w));
		settle(&w);
		b_has_marker_and(&w, w.committed);
		pair_fini(&w.p);
	}
}

/* Both the version and a later image wait in the outbox, with a barrier between them. */
static void an_image_does_not_delay_an_earlier_version(void **state)
{
	uint8_t closed[PAGES];
	struct world w;
	(void)state;

	begin(&w, 0);
	w.p.a.hold_seals = true;
	(void)pair_put(&w.p.a, "first", bytes_text("large"));
	connect_to(&w);
	transact(&w, true);
	disconnect(&w, true);
	memcpy(closed, w.committed, PAGES);
	ingest(&w, 1);
	assert_false(marker_arrives(&w));
	(void)pair_put(&w.p.a, "second", bytes_text("large"));
	connect_to(&w);
	transact(&w, true);
	pair_wait(&w.p, CONTENT_QUIET_USEC);
	while (w.p.a.works_count > 2)
		ingest(&w, 2);
	assert_int_equal(node_database(w.p.a.node, w.inode), DATABASE_PUBLISHED);
	ingest(&w, 0);
	b_has_marker_and(&w, closed);
	pair_fini(&w.p);
}

static struct dot version_in_use(struct world *w)
{
	struct node_stat st;

	ok(node_stat(w->p.a.node, w->inode, w->db, &st));
	return st.a.version;
}

/* Crash A, and reopen the WAL and then the database.  Return the result for the database. */
static enum err crash_and_reopen(struct world *w, struct dot opened)
{
	struct side *a = &w->p.a;
	struct shown wal;

	ok(node_lookup(a->node, INODE_ROOT, bytes_text("db-wal"), &wal));
	pair_unlink(&w->p);
	pair_stop(a);
	a->config.seed[31]++;
	a->kv = kv_new_map();
	a->node = pair_replay(a, 0, a->frames_count, a->kv);
	ok(node_reopen(a->node, wal.id, (struct dot){0}, true, &w->wal));
	const enum err e = node_reopen(a->node, w->inode, opened, true, &w->db);

	ok(pair_step(a, &(struct event){.kind = EV_START}));
	pair_link(&w->p);
	return e;
}

/* Commit a transaction, move it into the database, and empty the WAL. */
static void commit_and_empty_wal(struct world *w)
{
	transact(w, true);
	settle(w);
	transact(w, true);
	checkpoint(w, PAGES);
	ok(pair_truncate(&w->p.a, w->wal, 0));
	w->log_end = 0;
}

static void a_connection_with_an_empty_wal_survives_a_crash(void **state)
{
	struct world w;
	(void)state;

	begin(&w, 0);
	connect_to(&w);
	const struct dot opened = version_in_use(&w);

	commit_and_empty_wal(&w);
	ok(crash_and_reopen(&w, opened));
	transact(&w, true);
	settle(&w);
	assert_true(check_b(&w));
	assert_int_equal(pair_entries(&w.p.b), 1);
	pair_fini(&w.p);
}

/* An old descriptor on A writes to its own version, which may be published before the crash. */
static void a_crash_does_not_pair_a_wal_with_another_version(void **state)
{
	(void)state;
	for (int is_published = 0; is_published < 2; is_published++) {
		struct world w;

		begin(&w, 0);
		const uint64_t old = pair_open(&w.p.a, w.inode, true);

		edit_on_b(&w);
		w.b_has_written = true;
		settle(&w);
		connect_to(&w);
		const struct dot opened = version_in_use(&w);

		commit_and_empty_wal(&w);
		ok(pair_write(&w.p.a, old, 1, bytes_text("x")));
		if (is_published)
			ok(pair_close(&w.p.a, old, true));
		assert_int_equal(crash_and_reopen(&w, opened), ERR_STALE);
		assert_int_equal(pair_write(&w.p.a, w.wal, 0, bytes_text("x")), ERR_STALE);
		ok(pair_close(&w.p.a, w.wal, true));
		settle(&w);
		assert_true(check_b(&w));
		assert_false(content_busy(w.p.a.node->content, w.inode));
		pair_same(&w.p);
		pair_fini(&w.p);
	}
}

/* A write after another device's removal is committed at once.  If the draft is empty, it becomes a
 * version in the same call, and nothing else keeps a closed file in memory. */
static void truncating_a_closed_file_undoes_a_removal(void **state)
{
	struct node_stat st;
	struct shown entry;
	struct world w;
	(void)state;

	begin(&w, 0);
	connect_to(&w);
	transact(&w, true);
	ok(pair_close(&w.p.a, w.db, true));
	settle(&w);
	ok(pair_unlink_name(&w.p.b, "db"));
	pair_run(&w.p);
	ok(pair_truncate(&w.p.a, w.wal, 0));
	ok(pair_close(&w.p.a, w.wal, true));
	assert_int_equal(pair_entries(&w.p.a), 0);

	ok(pair_step(&w.p.a, &(struct event){.kind = EV_TRUNCATE, .truncate.inode = w.inode}));
	assert_false(content_busy(w.p.a.node->content, w.inode));
	settle(&w);
	ok(pair_lookup(&w.p.b, "db", &entry));
	ok(node_stat(w.p.b.node, entry.id, 0, &st));
	assert_int_equal(st.size, 0);
	pair_same(&w.p);
	pair_fini(&w.p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(random_use_publishes_only_commits),
		cmocka_unit_test(an_image_starts_every_four_minutes),
		cmocka_unit_test(a_quiet_database_ends_its_pause),
		cmocka_unit_test(only_unpublished_commits_undo_a_removal),
		cmocka_unit_test(an_image_waits_for_an_earlier_version),
		cmocka_unit_test(an_open_wal_does_not_keep_many_segments),
		cmocka_unit_test(a_published_database_rests),
		cmocka_unit_test(a_close_during_an_image_keeps_its_place),
		cmocka_unit_test(a_held_database_holds_nothing_up),
		cmocka_unit_test(an_image_does_not_delay_an_earlier_version),
		cmocka_unit_test(a_connection_with_an_empty_wal_survives_a_crash),
		cmocka_unit_test(a_crash_does_not_pair_a_wal_with_another_version),
		cmocka_unit_test(truncating_a_closed_file_undoes_a_removal),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
