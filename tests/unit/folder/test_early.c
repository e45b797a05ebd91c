// SPDX-License-Identifier: MIT
/*
 * test_early.c - a file that is ingested while it grows survives every crash and failure
 *
 * The workloads call hostearly_ingest() themselves, so their windows are small.
 */
#include "base/cleanup.h"
#include "base/rng.h"
#include "codec/cut.h"
#include "crashfix.h"
#include "folder/host_impl.h"
#include "folder/hostearly.h"
#include "folder/jobs/hostjournal.h"
#include "os/clock.h"
#include "replica/parts/query/node_query.h"
#include "store/cores.h"
#include "store/early_thread.h"
#include "store/journal.h"
#include "store/pool.h"
#include <limits.h>
#include <semaphore.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal(call, ERR_OK)
#define MIB (UINT64_C(1) << 20)
#define PATIENCE_MS 120000
#define PART 9000 /* bytes of one write */
#define LARGE_PART (3 * MIB) /* enough chunks for two threads */
#define MEDIUM_PART (CHUNK_BYTES_MAX + PART) /* at least one chunk ends in it */
#define STEPS_MAX 32
#define FOR_EVER_MS UINT_MAX

enum { FILM, LETTER, FILES };
static const char *const names[FILES] = {"film", "letter"};
static uint8_t contents[FILES][STEPS_MAX * PART + LARGE_PART];

/* ---- threads ---- */

static struct counts { /* shared with the child processes */
	atomic_uint helped; /* blocks that a helper thread has encrypted */
	atomic_uint batches, chunks; /* that were hashed or encrypted */
	atomic_uint followed; /* blocks that a follower has encrypted */
	atomic_uint accepted; /* manifests of followers */
	_Atomic uint64_t encrypted; /* bytes */
} *counts;
static atomic_bool fails_in_helper;
static _Thread_local bool is_ingesting, is_helper, is_follower;
static unsigned core_count = 3;

static struct { /* the state of the last follower */
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	struct ingestion_hooks hooks;
	uint64_t no, read; /* its number, and the size at which it has last waited */
	bool has_ended;
} watched = {.mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): names of ld --wrap */
typeof(cores_usable) __wrap_cores_usable;
typeof(cores_run) __real_cores_run, __wrap_cores_run;
typeof(pool_seal) __real_pool_seal, __wrap_pool_seal;
typeof(ingestion_run_early) __real_ingestion_run_early, __wrap_ingestion_run_early;

unsigned __wrap_cores_usable(void)
{
	return core_count;
}

struct overseen {
	cores_work *work;
	void *arg;
	size_t count;
	sem_t has_helper;
};

/* Let the caller of cores_run() wait until a helper has begun, however loaded the machine is. */
static void oversee(void *overseen, size_t from, size_t to)
{
	struct overseen *o = overseen;

	is_helper = !is_ingesting;
	if (!is_helper && to - from < o->count)
		assert_int_equal(sem_wait(&o->has_helper), 0);
	(void)sem_post(&o->has_helper);
	o->work(o->arg, from, to);
}

void __wrap_cores_run(struct cores *c, const struct bytes *blocks, size_t count, cores_work *work,
		      void *arg)
{
	struct overseen o = {.work = work, .arg = arg, .count = count};

	is_ingesting = true;
	counts->batches++;
	counts->chunks += (unsigned)count;
	(void)sem_init(&o.has_helper, 0, 0);
	__real_cores_run(c, blocks, count, oversee, &o);
	(void)sem_destroy(&o.has_helper);
}

enum err __wrap_pool_seal(struct wr *w, const struct seal_keys *k, const struct folder_id *folder,
			  enum seal_kind kind, struct bytes plain, const uint8_t nonce[SEAL_NONCE])
{
	counts->helped += is_helper;
	counts->followed += is_follower;
	counts->encrypted += plain.len;
	if (is_helper && atomic_exchange(&fails_in_helper, false))
		return ERR_NOMEM;
	return __real_pool_seal(w, k, folder, kind, plain, nonce);
}

static void note_follower(uint64_t no, uint64_t read, bool has_ended)
{
	(void)pthread_mutex_lock(&watched.mutex);
	watched.no = no;
	watched.read = read;
	watched.has_ended = has_ended;
	(void)pthread_cond_broadcast(&watched.changed);
	(void)pthread_mutex_unlock(&watched.mutex);
}

static enum err watch_follower(void *no, uint64_t *size, bool *ret_is_final)
{
	note_follower(*(uint64_t *)no, *size, false);
	return watched.hooks.await_writer(watched.hooks.arg, size, ret_is_final);
}

enum err __wrap_ingestion_run_early(struct ingestion_context *context,
				    const struct early_job *early, struct ingestion_hooks hooks)
{
	uint64_t no = early->no;

	if (!hooks.await_writer)
		return __real_ingestion_run_early(context, early, hooks);
	is_follower = true;
	watched.hooks = hooks;
	const enum err e = __real_ingestion_run_early(
		context, early,
		(struct ingestion_hooks){.arg = &no, .await_writer = watch_follower});

	counts->accepted += !e;
	note_follower(no, 0, true);
	return e;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* ---- files ---- */

static enum err create(struct host *h, const char *name, uint64_t *ret)
{
	struct event ev = {.kind = EV_MAKE,
			   .make = {.dir = INODE_ROOT,
				    .name = bytes_text(name),
				    .what.type = TYPE_FILE,
				    .open = true,
				    .write = true}};
	const enum err e = host_step(h, &ev);

	*ret = ev.make.file;
	return e;
}

/* Unlike host_write(), this never ingests the file. */
static enum err put(struct host *h, uint64_t file, uint64_t off, struct bytes data)
{
	struct event ev = {.kind = EV_WRITE, .write = {.file = file, .off = off}};
	const enum err e = host_data(h, data, &ev);

	return e ? e : host_step(h, &ev);
}

static struct inode_id find(struct host *h, const char *name)
{
	struct shown s;

	host_lock(h);
	const enum err e = view_lookup(node_view(host_node(h)), INODE_ROOT, bytes_text(name), &s);

	host_unlock(h);
	return e ? (struct inode_id){0, 0} : s.id;
}

/* Return the size of a file, or -1 unless it is a readable start of these bytes. */
static int64_t sound_size(struct host *h, const char *name, struct bytes expected)
{
	const struct inode_id inode = find(h, name);
	struct wr has = {0};

	if (inode_none(inode))
		return 0;
	const bool is_sound = !host_read_version(h, inode, (struct dot){0}, expected.len, &has) &&
			      (!has.len || !memcmp(has.at, expected.at, has.len));
	const int64_t size = is_sound ? (int64_t)has.len : -1;

	wr_fini(&has);
	return size;
}

static uint64_t logged_bytes(struct host *h)
{
	struct files_space space;

	OK(files_space(h->files, &space));
	return space.data_bytes;
}

static struct early_offer offer_of(struct host *h, uint64_t file)
{
	host_lock(h);
	const struct early_offer offer =
		node_query_early_offer(host_node(h), file, (struct early_folder){0});

	host_unlock(h);
	return offer;
}

/* Start or extend a follower, and wait until it has read the whole draft or has ended. */
static void follow_to_end(struct host *h, uint64_t file)
{
	if (!offer_of(h, file).follower) /* Each start of the store repeats the numbers. */
		note_follower(0, 0, false);
	hostearly_follow(h, file, FOR_EVER_MS);
	const struct early_offer offer = offer_of(h, file);

	(void)pthread_mutex_lock(&watched.mutex);
	while (offer.follower &&
	       (watched.no != offer.follower || (!watched.has_ended && watched.read < offer.size)))
		(void)pthread_cond_wait(&watched.changed, &watched.mutex);
	(void)pthread_mutex_unlock(&watched.mutex);
}

/* ---- workloads ---- */

static struct run { /* shared with the child processes */
	unsigned done; /* steps */
	bool has_failed;
	struct progress {
		size_t calls;
		int64_t accepted[FILES], flushed[FILES];
	} after[STEPS_MAX + 1];
} *run;

/*
 * w: append to the film.  e: ingest it early.  l: append to the letter.  c: close the letter, and
 * wait for the versions of both.  f: fsync.  s: end the segment.  t: trim the data log.
 * M, W: append a medium or large part to the film.  F: let a follower read all of the film.
 * B: let it do so beside the next steps.
 */
static enum err play_step(struct host *h, char what, uint64_t files[FILES], struct progress *p)
{
	const unsigned k = what == 'l' ? LETTER : FILM;
	const uint32_t len = what == 'W' ? LARGE_PART : what == 'M' ? MEDIUM_PART : PART;
	enum err e = ERR_OK;

	switch (what) {
	case 'W':
	case 'M':
	case 'w':
	case 'l':
		if (!files[k] && (e = create(h, names[k], &files[k])))
			return e;
		e = put(h, files[k], (uint64_t)p->accepted[k],
			(struct bytes){contents[k] + p->accepted[k], len});
		p->accepted[k] += len;
		return e;
	case 'e':
		hostearly_ingest(h, files[FILM]);
		return ERR_OK;
	case 'F':
		follow_to_end(h, files[FILM]);
		return ERR_OK;
	case 'B':
		hostearly_follow(h, files[FILM], FOR_EVER_MS);
		return ERR_OK;
	case 'c':
		e = host_release(h, files[LETTER], true);
		return e || host_settle(h, PATIENCE_MS) ? e : ERR_TIMEDOUT;
	case 'f':
		memcpy(p->flushed, p->accepted, sizeof(p->flushed));
		return host_fsync(h);
	case 's':
		files_data_end_segment(h->files, 1);
		return ERR_OK;
	default:
		assert(what == 't');
		(void)host_trim_data_log(h);
		return ERR_OK;
	}
}

static void play(struct host *h, const char *workload)
{
	uint64_t files[FILES] = {0};

	run->after[0] = (struct progress){.calls = witness_count()};
	for (run->done = 0; workload[run->done]; run->done++) {
		struct progress p = run->after[run->done];

		if (play_step(h, workload[run->done], files, &p))
			return;
		p.calls = witness_count();
		run->after[run->done + 1] = p;
	}
}

/* Start the store, and return true if both files have at least these sizes. */
static bool has_kept(const int64_t least[FILES])
{
	struct host *h;

	if (crashfix_open(&h))
		return false;
	for (unsigned k = 0; k < FILES; k++) {
		const int64_t size = sound_size(h, names[k], BYTES_OF(contents[k]));

		if (size < least[k]) {
			(void)fprintf(stderr, "%s has %lld bytes of %lld\n", names[k],
				      (long long)size, (long long)least[k]);
			return false;
		}
	}
	return true;
}

/* ---- crashes ---- */

static bool check_state(void *loses_index, size_t calls, bool power_cut)
{
	unsigned done = run->done;

	while (run->after[done].calls > calls)
		done--;
	if (*(bool *)loses_index && host_forget_index(crashfix_store()))
		return false;
	return has_kept(power_cut ? run->after[done].flushed : run->after[done].accepted);
}

/* The workload must leave the data log empty. */
static void record(const char *workload)
{
	struct host *h;

	witness_again();
	OK(crashfix_open(&h));
	play(h, workload);
	assert_int_equal(run->done, strlen(workload));
	assert_int_equal(logged_bytes(h), 0);
	host_close(h);
}

static int explore(const char *workload, bool loses_index, bool quiet)
{
	record(workload);
	/* Without an index, a start takes a gap in the journal for damage, and asks for a repair.
	 */
	const unsigned random_cuts = loses_index ? 0 : getenv("PEERFS_FULL") ? 12 : 1;

	return crashfix_explore(&(struct exploration){.from = run->after[0].calls,
						      .to = run->after[run->done].calls,
						      .check = check_state,
						      .arg = &loses_index,
						      .random_cuts = random_cuts,
						      .quiet = quiet});
}

/* Segments that were never flushed, partly flushed, and several at once. */
#define SEGMENTS "wewwewfwewfswfwswef"

static void test_every_crash(void **state)
{
	(void)state;
	assert_true(explore(SEGMENTS, false, false) > 50);
}

static void test_every_crash_that_loses_the_index(void **state)
{
	(void)state;
	assert_true(explore("wewfwewef", true, false) > 30);
}

/* The letter's bytes share segments with the film's, and delay its ingestion. */
static void test_every_crash_beside_another_save(void **state)
{
	(void)state;
	assert_true(explore("wewlefcwetwef", false, false) > 50);
}

/* Only a random cut keeps a later unlink and loses an earlier one. */
static void test_segments_are_removed_in_order(void **state)
{
	(void)state;
	record("wfswfswfswe");
	const size_t end = run->after[run->done].calls;

	assert_true(crashfix_explore(&(struct exploration){.from = end,
							   .to = end,
							   .check = check_state,
							   .arg = &(bool){false},
							   .random_cuts = 40}) > 0);
}

static void test_each_flush_is_needed(void **state)
{
	static const char *const parts[] = {"packs", "journal", "data"};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(parts); k++) {
		witness_ignore_syncs(parts[k]);
		assert_int_equal(explore("wfewef", false, true), -1);
	}
	witness_ignore_syncs(NULL);
}

/* ---- failures ---- */

/* Run the workload or the check in a process that then ends as if it were killed. */
static void run_apart(enum witness_failure what, uint64_t n, const char *workload)
{
	struct host *h;
	int status;

	(void)fflush(NULL);
	const pid_t pid = fork();

	if (pid == 0) {
		(void)signal(SIGSEGV, SIG_DFL);
		(void)alarm(300);
		if (what == FAIL_NOTHING)
			_exit(!has_kept(run->after[run->done].accepted));
		if (crashfix_open(&h))
			_exit(1);
		witness_fail(what, n);
		play(h, workload);
		run->has_failed = witness_failed();
		_exit(0);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

static void fail_each(enum witness_failure what, const char *workload, uint64_t stride)
{
	unsigned tried = 0;

	for (uint64_t n = 1; tried == 0 || run->has_failed; n += stride, tried++) {
		witness_again();
		run_apart(what, n, workload);
		run_apart(FAIL_NOTHING, 0, NULL);
	}
	assert_true(tried > 5);
}

static void test_every_failure(void **state)
{
	const bool is_full = getenv("PEERFS_FULL");
	const char *workload = "wewfwewFwef"; /* Its last window has a follower. */

	(void)state;
	counts->accepted = 0;
	fail_each(FAIL_WRITE, workload, 1);
	fail_each(FAIL_SYNC, workload, 1);
	fail_each(FAIL_ROOM, workload, is_full ? 300 : 7000);
	fail_each(FAIL_MEMORY, workload, is_full ? 1 : 11);
	assert_true(counts->accepted > 0);
}

static struct host *open_afresh(void)
{
	struct host *h;

	witness_again();
	witness_begin(NULL);
	OK(crashfix_open(&h));
	return h;
}

static void close_and_restore(struct host *h)
{
	host_close(h);
	crashfix_remove();
	crashfix_make();
	witness_begin(crashfix_store());
}

/* ---- failed write-backs ---- */

/* Check a file after a write was lost.  Return true if it has all the bytes that were accepted. */
static bool check_after_loss(struct host *h, unsigned k, enum witness_failure what)
{
	const struct progress *p = &run->after[run->done];
	const struct inode_id inode = find(h, names[k]);
	auto_wr has = {0};

	if (!inode_none(inode) &&
	    host_read_version(h, inode, (struct dot){0}, sizeof(contents[k]), &has))
		assert_int_equal(what, FAIL_TO_OLD_BYTES); /* Those are taken for damage. */
	else
		assert_true((int64_t)has.len >= p->flushed[k]);
	if (has.len)
		assert_memory_equal(has.at, contents[k], has.len);
	return (int64_t)has.len >= p->accepted[k];
}

/* A loss may leave a damaged draft, which never becomes a version. */
static void assert_stop_does_not_wait(struct host *h)
{
	const uint64_t deadline_usec = clock_usec() + PATIENCE_MS * UINT64_C(1000);

	(void)host_settle(h, PATIENCE_MS);
	assert_true(clock_usec() < deadline_usec);
}

/* After the first few writes, lose only one in each stride. */
static void lose_writes(enum witness_failure what, const char *workload, uint64_t stride)
{
	const uint64_t first_few = 5;
	unsigned losses = 0;
	struct host *h;

	for (uint64_t n = 1; n == 1 || run->has_failed; n += n < first_few ? 1 : stride) {
		witness_again();
		run_apart(what, n, workload);
		OK(crashfix_open(&h));
		const bool has_film = check_after_loss(h, FILM, what);
		const bool is_whole = check_after_loss(h, LETTER, what) && has_film;

		assert_true(is_whole || host_start_has_cut(h));
		losses += !is_whole;
		assert_stop_does_not_wait(h);
		host_close(h);
		OK(crashfix_open(&h));
		assert_false(host_start_has_cut(h));
		host_close(h);
	}
	assert_true(losses >= 3);
}

static void test_every_failed_writeback(void **state)
{
	(void)state;
	close_and_restore(open_afresh()); /* After a reboot, old bytes would end the journal. */
	lose_writes(FAIL_TO_ZEROS, "wewfwef", 1);
	lose_writes(FAIL_TO_OLD_BYTES, "wewef", 1);
	lose_writes(FAIL_TO_OLD_BYTES, "llcf", 1);
}

/* ---- a batch that several threads encrypt ---- */

static void test_every_crash_with_helper_threads(void **state)
{
	(void)state;
	counts->helped = 0;
	record("Wfef");
	assert_true(counts->helped > 0);
	const size_t end = run->after[run->done].calls;
	/* The last calls write the last chunks, flush them, and drop the data log. */
	const size_t from = getenv("PEERFS_FULL") ? run->after[0].calls : end - 12;

	assert_non_null(strstr(witness_describe(end - 12), "packs/"));
	assert_true(crashfix_explore(&(struct exploration){
			    .from = from, .to = end, .check = check_state, .arg = &(bool){false}}) >
		    10);
}

static void test_every_failed_writeback_with_helper_threads(void **state)
{
	(void)state;
	close_and_restore(open_afresh());
	counts->helped = 0;
	lose_writes(FAIL_TO_ZEROS, "wWef", getenv("PEERFS_FULL") ? 1 : 12);
	assert_true(counts->helped > 0);
}

static void test_an_error_in_a_helper_thread_loses_nothing(void **state)
{
	const struct bytes data = {contents[FILM], LARGE_PART};
	struct host *h = open_afresh();
	uint64_t film;

	(void)state;
	OK(create(h, "film", &film));
	OK(put(h, film, 0, data));
	const uint64_t logged = logged_bytes(h);

	fails_in_helper = true;
	hostearly_ingest(h, film);
	assert_false(fails_in_helper);
	assert_int_equal(logged_bytes(h), logged);
	OK(host_release(h, film, true));
	assert_true(host_settle(h, PATIENCE_MS));
	assert_int_equal(sound_size(h, "film", data), data.len);
	close_and_restore(h);
}

static void test_a_resumed_ingestion_has_full_batches(void **state)
{
	struct host *h = open_afresh();
	uint64_t film;

	(void)state;
	OK(create(h, "film", &film));
	OK(put(h, film, 0, (struct bytes){contents[FILM], PART}));
	hostearly_ingest(h, film);
	OK(put(h, film, PART, (struct bytes){contents[FILM] + PART, LARGE_PART}));
	counts->batches = counts->chunks = 0;
	hostearly_ingest(h, film);
	assert_int_equal(logged_bytes(h), 0);
	assert_true(counts->chunks >= CORES_SHARE_BLOCKS * counts->batches);
	close_and_restore(h);
}

/* ---- a follower ---- */

/* The fsync comes while the follower has stored chunks that it has not flushed. */
static void test_every_crash_with_a_follower(void **)
{
	counts->followed = counts->accepted = 0;
	assert_true(explore("weMFfwef", false, false) > 20);
	assert_true(counts->followed >= 2);
	assert_int_equal(counts->accepted, 1);
}

static void test_every_failed_writeback_with_a_follower(void **)
{
	close_and_restore(open_afresh());
	counts->followed = counts->accepted = 0;
	lose_writes(FAIL_TO_ZEROS, "weMFwef", 1);
	assert_true(counts->followed > 0);
	assert_true(counts->accepted > 0);
}

/* It has read zeros instead of the bytes that were written. */
static void test_a_follower_makes_no_manifest_after_a_failed_writeback(void **)
{
	struct host *h;
	uint64_t film;

	witness_again();
	OK(crashfix_open(&h));
	OK(create(h, "film", &film));
	OK(put(h, film, 0, (struct bytes){contents[FILM], PART}));
	follow_to_end(h, film);
	witness_fail(FAIL_TO_ZEROS, 1);
	OK(put(h, film, PART, (struct bytes){contents[FILM] + PART, PART}));
	const struct early_offer offer = offer_of(h, film);

	assert_true(witness_failed() && offer.follower);
	assert_false(
		early_thread_finish(sealer_early_thread(h->sealer), offer.follower, offer.size));
	assert_int_equal(host_fsync(h), ERR_IO);
	witness_fail(FAIL_NOTHING, 0);
	host_close(h);
}

/* Nothing holds the threads back, so that TSan sees them run side by side. */
static void test_a_follower_runs_beside_its_writer_and_its_helpers(void **)
{
	struct host *h = open_afresh();

	counts->helped = counts->accepted = 0;
	play(h, "weWBwBwBfwBwewBwBwe");
	assert_int_equal(counts->accepted, 2);
	assert_true(counts->helped > 0);
	assert_int_equal(logged_bytes(h), 0);
	assert_int_equal(sound_size(h, "film", BYTES_OF(contents[FILM])),
			 run->after[run->done].accepted[FILM]);
	close_and_restore(h);
}

constexpr size_t FOLLOWED_SIZE = PART + 2 * MIB;
static const struct bytes followed = {contents[FILM], FOLLOWED_SIZE};

/* Return a file whose second window is in the data log. */
static uint64_t begin_second_window(struct host *h)
{
	uint64_t film;

	OK(create(h, "film", &film));
	OK(put(h, film, 0, (struct bytes){followed.at, PART}));
	hostearly_ingest(h, film);
	OK(put(h, film, PART, (struct bytes){followed.at + PART, followed.len - PART}));
	counts->accepted = 0;
	counts->encrypted = 0;
	return film;
}

/* The film must have these bytes, and the chunks of its follower must have been reused. */
static void check_and_close(struct host *h, struct bytes expected)
{
	assert_true(host_settle(h, PATIENCE_MS));
	assert_int_equal(sound_size(h, "film", expected), expected.len);
	assert_in_range(counts->encrypted, FOLLOWED_SIZE - CHUNK_BYTES_MAX,
			FOLLOWED_SIZE + 3 * CHUNK_BYTES_MAX);
	close_and_restore(h);
}

static void test_a_commit_reuses_the_blocks_of_its_follower(void **)
{
	struct host *h = open_afresh();
	const uint64_t film = begin_second_window(h);

	follow_to_end(h, film);
	OK(host_release(h, film, true));
	check_and_close(h, followed);
}

static void test_a_follower_of_a_changed_draft_makes_no_manifest(void **)
{
	enum change { OVERWRITE, PUNCH, TRUNCATE_AND_APPEND, CHANGES };
	static uint8_t expected[FOLLOWED_SIZE];
	const uint64_t off = FOLLOWED_SIZE - PART;

	for (enum change change = 0; change < CHANGES; change++) {
		struct host *h = open_afresh();
		const uint64_t film = begin_second_window(h);

		memcpy(expected, followed.at, off);
		memset(expected + off, change == PUNCH ? 0 : 'x', PART);
		follow_to_end(h, film);
		if (change == TRUNCATE_AND_APPEND)
			OK(host_step(h, &(struct event){.kind = EV_TRUNCATE,
							.truncate = {.file = film, .size = off}}));
		if (change == PUNCH)
			OK(host_step(h, &(struct event){.kind = EV_ZERO,
							.zero = {film, off, PART, true}}));
		else
			OK(put(h, film, off, (struct bytes){expected + off, PART}));
		hostearly_ingest(h, film);
		assert_int_equal(counts->accepted, 0);
		assert_true(change == PUNCH || logged_bytes(h) == 0); /* The writer has done it. */
		check_and_close(h, BYTES_OF(expected));
	}
}

/* A second program appends while the first ends the window. */
static void test_a_manifest_that_lacks_the_last_append_is_refused(void **)
{
	struct host *h = open_afresh();
	const uint64_t film = begin_second_window(h);

	follow_to_end(h, film);
	const struct early_offer offer = offer_of(h, film);

	OK(put(h, film, followed.len, (struct bytes){followed.at + followed.len, PART}));
	assert_false(
		early_thread_finish(sealer_early_thread(h->sealer), offer.follower, offer.size));
	check_and_close(h, (struct bytes){followed.at, followed.len + PART});
}

static void test_the_writer_ends_a_window_whose_follower_has_given_up(void **)
{
	struct host *h = open_afresh();
	const uint64_t film = begin_second_window(h);

	note_follower(0, 0, false);
	hostearly_follow(h, film, 1);
	(void)pthread_mutex_lock(&watched.mutex);
	while (!watched.has_ended)
		(void)pthread_cond_wait(&watched.changed, &watched.mutex);
	(void)pthread_mutex_unlock(&watched.mutex);
	assert_int_equal(offer_of(h, film).verdict, EARLY_POSSIBLE);
	assert_int_equal(offer_of(h, film).logged, followed.len - PART);
	hostearly_ingest(h, film);
	assert_int_equal(logged_bytes(h), 0);
	check_and_close(h, followed);
}

/* Blocks that the index lacks would never be collected.  Their reuse shows that it has them. */
static void test_the_blocks_of_a_removed_file_are_recorded(void **)
{
	struct host *h = open_afresh();
	uint64_t film = begin_second_window(h);

	follow_to_end(h, film);
	OK(host_step(h,
		     &(struct event){.kind = EV_UNLINK, .name = {INODE_ROOT, bytes_text("film")}}));
	OK(host_release(h, film, true));
	early_thread_cancel(sealer_early_thread(h->sealer), EARLY_THREAD_ANY_DRAFT);
	OK(create(h, "film", &film));
	OK(put(h, film, 0, followed));
	check_and_close(h, followed);
}

/* A hand-over leaves the file open, and commits nothing. */
static void test_a_hand_over_ends_the_follower(void **)
{
	struct host *h = open_afresh();
	const uint64_t film = begin_second_window(h);
	auto_wr files = {0};

	follow_to_end(h, film);
	host_hand_over(h, &files);
	OK(crashfix_open_with((struct host_config){.files = wr_view(&files)}, &h));
	assert_int_equal(offer_of(h, film).verdict, EARLY_POSSIBLE);
	follow_to_end(h, film);
	hostearly_ingest(h, film);
	assert_int_equal(counts->accepted, 1);
	check_and_close(h, followed);
}

/* Parallel copies share the data log, so a follower must not hide that from their writers. */
static void test_a_follower_does_not_change_the_verdict(void **)
{
	struct host *h = open_afresh();
	const uint64_t film = begin_second_window(h);
	uint64_t letter;

	follow_to_end(h, film);
	assert_int_equal(offer_of(h, film).verdict, EARLY_POSSIBLE);
	OK(create(h, "letter", &letter));
	OK(put(h, letter, 0, (struct bytes){contents[LETTER], PART}));
	assert_int_equal(offer_of(h, film).verdict, EARLY_LOG_IS_SHARED);
	check_and_close(h, followed);
}

static void test_a_single_core_gets_no_follower(void **)
{
	const unsigned usual = core_count;

	core_count = 1;
	struct host *h = open_afresh();
	const uint64_t film = begin_second_window(h);

	core_count = usual;
	hostearly_follow(h, film, FOR_EVER_MS);
	assert_int_equal(offer_of(h, film).follower, 0);
	hostearly_ingest(h, film);
	assert_int_equal(logged_bytes(h), 0);
	check_and_close(h, followed);
}

static bool is_never_used(void *arg, uint64_t segment)
{
	(void)arg, (void)segment;
	return false;
}

static void drop_all(struct host *h)
{
	files_data_begin_drop(h->files);
	files_data_drop(h->files, is_never_used, NULL);
	files_data_end_drop(h->files);
}

/* A program may have read the bytes, although no version has them. */
static void test_a_dropped_segment_reports_its_error(void **state)
{
	struct host *h;

	(void)state;
	witness_again();
	OK(crashfix_open(&h));
	OK(files_data_write(h->files, bytes_text("flushed"), &(uint64_t){0}));
	drop_all(h); /* Only the oldest segment is dropped without a flush. */
	witness_fail(FAIL_TO_ZEROS, 1);
	OK(files_data_write(h->files, (struct bytes){contents[FILM], PART}, &(uint64_t){0}));
	drop_all(h);
	assert_int_equal(host_fsync(h), ERR_IO);
	witness_fail(FAIL_NOTHING, 0);
	host_close(h);
}

/* The copy gets the frames that are not flushed yet from the page cache. */
static void test_a_replaced_journal_reports_its_error(void **state)
{
	struct host *h;
	uint64_t film;

	(void)state;
	witness_again();
	OK(crashfix_open(&h));
	OK(hostjournal_compact(h, &(uint64_t){0}));
	witness_fail(FAIL_TO_ZEROS, 1);
	OK(create(h, "film", &film));
	assert_true(witness_failed());
	assert_int_equal(journal_release(files_journal(h->files), true), ERR_IO);
	assert_int_equal(host_fsync(h), ERR_IO);
	witness_fail(FAIL_NOTHING, 0);
	host_close(h);
}

/* ---- the result ---- */

/* Make contents with many short chunks, and with zeros, so that the manifest is deep. */
static void make_short_chunks(struct host *h, struct wr *ret)
{
	static uint8_t chunk[CHUNK_BYTES_MIN + 1024];
	static struct cutter cutter;
	struct node_keys keys;
	struct rng rng;
	size_t len = 0;

	host_lock(h);
	node_keys(host_node(h), &keys);
	host_unlock(h);
	cut_init(&cutter, keys.cut_key);
	rng_init_number(&rng, 1);
	memset(chunk, 'x', sizeof(chunk));
	while (!len) {
		for (size_t k = CHUNK_BYTES_MIN; k < sizeof(chunk); k++)
			chunk[k] = (uint8_t)rng_below(&rng, 256);
		len = cut_next(&cutter, BYTES_OF(chunk), false);
	}
	for (uint32_t k = 1; k <= 2600; k++) {
		memcpy(chunk, &k, sizeof(k));
		wr_raw(ret, chunk, len);
		if (k % 600 == 0)
			memset(wr_span(ret, 2 * MIB + 5), 0, 2 * MIB + 5);
	}
	assert_false(ret->bad);
}

static void store_version(struct host *h, const char *name, struct bytes data, bool is_early,
			  struct wr *ret)
{
	const size_t window = 700001;
	struct node_stat st;
	uint64_t file;

	OK(create(h, name, &file));
	for (size_t off = 0; off < data.len; off += window) {
		const size_t len = MIN(window, data.len - off), half = len / 2;

		OK(put(h, file, off, (struct bytes){data.at + off, half}));
		if (is_early && off / window % 2) /* Every second window has a follower. */
			follow_to_end(h, file);
		OK(put(h, file, off + half, (struct bytes){data.at + off + half, len - half}));
		if (!is_early)
			continue;
		hostearly_ingest(h, file);
		assert_int_equal(logged_bytes(h), 0);
	}
	OK(host_release(h, file, true));
	assert_true(host_settle(h, PATIENCE_MS));
	const struct inode_id inode = find(h, name);

	host_lock(h);
	OK(node_stat(host_node(h), inode, 0, &st));
	wr_bytes(ret, st.a.content);
	host_unlock(h);
}

static void test_manifest_is_that_of_one_ingestion(void **state)
{
	struct wr data = {0}, early = {0}, late = {0};
	struct host *h = open_afresh();
	struct manifest root;

	(void)state;
	make_short_chunks(h, &data);
	counts->accepted = 0;
	store_version(h, "early", wr_view(&data), true, &early);
	assert_true(counts->accepted > 30);
	store_version(h, "late", wr_view(&data), false, &late);
	assert_true(manifest_equal(wr_view(&early), wr_view(&late)));
	OK(manifest_decode(wr_view(&early), &root));
	assert_true(root.depth >= 2);
	assert_true(root.holes >= 4 * MIB && root.holes <= 4 * (2 * MIB + 5));
	assert_int_equal(sound_size(h, "early", wr_view(&data)), data.len);
	wr_fini(&data);
	wr_fini(&early);
	wr_fini(&late);
	close_and_restore(h);
}

static enum early_verdict verdict(struct host *h, uint64_t file)
{
	return offer_of(h, file).verdict;
}

static void test_which_drafts_are_suitable(void **state)
{
	const struct bytes part = {contents[FILM], PART};
	struct host *h = open_afresh();
	struct event open = {.kind = EV_OPEN, .open = {.inode = find(h, "a"), .write = true}};
	uint64_t film, copy;

	(void)state;
	OK(create(h, "film", &film));
	OK(put(h, film, 0, part));
	assert_int_equal(verdict(h, film), EARLY_POSSIBLE);
	hostearly_ingest(h, film);

	OK(create(h, "copy", &copy)); /* It repeats stored chunks. */
	OK(put(h, copy, 0, part));
	hostearly_ingest(h, copy);
	assert_int_equal(verdict(h, copy), EARLY_GIVEN_UP);
	assert_int_equal(logged_bytes(h), PART);

	OK(put(h, film, PART, part));
	assert_int_equal(verdict(h, film), EARLY_LOG_IS_SHARED);
	OK(put(h, film, 3 * PART, part)); /* a hole */
	assert_int_equal(verdict(h, film), EARLY_OUT_OF_ORDER);
	OK(put(h, film, 0, part)); /* as many bytes as the hole has, but over the base */
	assert_int_equal(verdict(h, film), EARLY_OUT_OF_ORDER);

	OK(host_step(h, &open)); /* It has earlier contents. */
	OK(host_step(h, &(struct event){.kind = EV_TRUNCATE, .truncate.file = open.open.file}));
	OK(put(h, open.open.file, 0, part));
	assert_int_equal(verdict(h, open.open.file), EARLY_REPLACES);
	close_and_restore(h);
}

static void test_a_changed_draft_refuses_the_manifest(void **state)
{
	static const uint8_t nothing[PART];
	struct host *h = open_afresh();
	struct event sealed = {.kind = EV_SEALED};
	struct manifest zeros = {
		.size = PART, .count = 1, .at = {{.kind = ENTRY_HOLE, .len = PART}}};
	struct early_job job;
	struct wr manifest = {0};
	uint64_t film;

	(void)state;
	OK(create(h, "film", &film));
	OK(put(h, film, 0, BYTES_OF(nothing)));
	host_lock(h);
	assert_true(node_query_early_begin(host_node(h), film, (struct early_folder){0}, &job));
	host_unlock(h);
	OK(put(h, film, 0, (struct bytes){contents[FILM], PART}));
	manifest_encode(&manifest, &zeros);
	sealed.sealed.work = job.no;
	sealed.sealed.manifest = wr_view(&manifest);
	assert_int_equal(host_step(h, &sealed), ERR_STALE);
	assert_int_equal(sound_size(h, "film", BYTES_OF(contents[FILM])), PART);
	wr_fini(&manifest);
	close_and_restore(h);
}

static void test_decisions(void **state)
{
	static const struct {
		enum early_verdict verdict;
		uint64_t size, logged, free; /* MiB */
		enum hostearly_action alone, beside_saves;
	} rows[] = {
		{EARLY_POSSIBLE, 15, 15, 1000, HOSTEARLY_DELAY_WRITEBACK, HOSTEARLY_NOTHING},
		{EARLY_POSSIBLE, 16, 16, 1000, HOSTEARLY_INGEST, HOSTEARLY_NOTHING},
		{EARLY_POSSIBLE, 99, 15, 1000, HOSTEARLY_DELAY_WRITEBACK, HOSTEARLY_NOTHING},
		{EARLY_POSSIBLE, 99, 47, 1000, HOSTEARLY_INGEST, HOSTEARLY_NOTHING},
		{EARLY_POSSIBLE, 99, 48, 1000, HOSTEARLY_INGEST, HOSTEARLY_INGEST},
		{EARLY_POSSIBLE, 99, 5, 84, HOSTEARLY_INGEST, HOSTEARLY_INGEST},
		{EARLY_LAST_SPACE, 99, 5, 83, HOSTEARLY_NOTHING, HOSTEARLY_NOTHING},
		{EARLY_POSSIBLE, 15, 15, 84, HOSTEARLY_DELAY_WRITEBACK, HOSTEARLY_NOTHING},
		{EARLY_LOG_IS_SHARED, 15, 15, 1000, HOSTEARLY_NOTHING, HOSTEARLY_NOTHING},
		{EARLY_LOG_IS_SHARED, 16, 16, 1000, HOSTEARLY_AWAIT_SEALER, HOSTEARLY_NOTHING},
		{EARLY_LOG_IS_SHARED, 17, 17, 1000, HOSTEARLY_NOTHING, HOSTEARLY_NOTHING},
		{EARLY_LOG_IS_SHARED, 99, 5, 84, HOSTEARLY_AWAIT_SEALER, HOSTEARLY_AWAIT_SEALER},
		{EARLY_REPLACES, 16, 16, 1000, HOSTEARLY_NOTHING, HOSTEARLY_NOTHING},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct early_offer offer = {.verdict = rows[k].verdict,
						  .size = rows[k].size * MIB,
						  .logged = rows[k].logged * MIB};
		const uint64_t disk_free = rows[k].free * MIB;

		assert_int_equal(hostearly_decide(offer, disk_free, HOSTEARLY_NO_SAVE),
				 rows[k].alone);
		assert_int_equal(hostearly_decide(offer, disk_free, HOSTEARLY_ONE_SAVE),
				 rows[k].beside_saves);
		assert_int_equal(hostearly_decide(offer, disk_free, HOSTEARLY_REPEATED_SAVES),
				 rows[k].beside_saves);
	}
}

static void test_when_a_follower_runs(void **)
{
	static const struct {
		enum early_verdict verdict;
		uint64_t logged; /* MiB */
		bool has_stored_window, is_followed;
		enum hostearly_action action;
	} rows[] = {
		{EARLY_POSSIBLE, 1, true, false, HOSTEARLY_FOLLOW},
		{EARLY_POSSIBLE, 1, false, false, HOSTEARLY_DELAY_WRITEBACK},
		{EARLY_POSSIBLE, 2, true, false, HOSTEARLY_DELAY_WRITEBACK},
		{EARLY_POSSIBLE, 15, true, true, HOSTEARLY_FOLLOW},
		{EARLY_POSSIBLE, 16, true, true, HOSTEARLY_INGEST},
		{EARLY_LOG_IS_SHARED, 1, true, false, HOSTEARLY_NOTHING},
		{EARLY_LOG_IS_SHARED, 5, true, true, HOSTEARLY_NOTHING},
		{EARLY_UNNAMED, 5, true, true, HOSTEARLY_NOTHING},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct early_offer offer = {rows[k].verdict, 99 * MIB, rows[k].logged * MIB,
						  rows[k].has_stored_window, rows[k].is_followed};

		assert_int_equal(hostearly_decide(offer, 1000 * MIB, HOSTEARLY_NO_SAVE),
				 rows[k].action);
		assert_int_equal(hostearly_decide(offer, 1000 * MIB, HOSTEARLY_ONE_SAVE),
				 HOSTEARLY_NOTHING);
	}
}

static void test_repeated_saves_leave_a_copy_in_the_log_of_a_large_disk(void **state)
{
	static const struct {
		enum hostearly_saves saves;
		uint64_t free; /* MiB */
		enum hostearly_action action;
	} rows[] = {
		{HOSTEARLY_REPEATED_SAVES, 12 << 10, HOSTEARLY_NOTHING},
		{HOSTEARLY_REPEATED_SAVES, (12 << 10) - 1, HOSTEARLY_INGEST},
		{HOSTEARLY_ONE_SAVE, 12 << 10, HOSTEARLY_INGEST},
		{HOSTEARLY_NO_SAVE, 12 << 10, HOSTEARLY_INGEST},
	};
	const struct early_offer offer = {
		.verdict = EARLY_POSSIBLE, .size = 99 * MIB, .logged = 48 * MIB};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(hostearly_decide(offer, rows[k].free * MIB, rows[k].saves),
				 rows[k].action);
}

static void test_the_smallest_and_largest_disks(void **state)
{
	static const struct {
		uint64_t size, free, logged; /* MiB */
		enum hostearly_action action;
	} rows[] = {
		{12, 1, 1, HOSTEARLY_INGEST},          {1000, 84, 5, HOSTEARLY_INGEST},
		{1000, 83, 5, HOSTEARLY_NOTHING},      {12, 0, 1, HOSTEARLY_NOTHING},
		{8000000, 4096, 16, HOSTEARLY_INGEST}, {8000000, 4095, 16, HOSTEARLY_NOTHING},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct early_folder folder = {.disk_size = rows[k].size * MIB,
						    .disk_free = rows[k].free * MIB};
		const struct early_draft draft = {
			.has_writer = true, .size = 99 * MIB, .logged = rows[k].logged * MIB};
		const struct early_offer offer = {.verdict = early_judge(&folder, &draft),
						  .size = draft.size,
						  .logged = draft.logged};

		assert_int_equal(hostearly_decide(offer, folder.disk_free, HOSTEARLY_NO_SAVE),
				 rows[k].action);
	}
}

#define WRITTEN .has_writer = true, .size = 99 * MIB

static void test_each_reason(void **state)
{
	static const struct {
		enum early_verdict verdict;
		struct early_folder folder;
		struct early_draft draft;
	} rows[] = {
		{EARLY_POSSIBLE, {0}, {WRITTEN, .logged = EARLY_BYTES_MAX}},
		{EARLY_POSSIBLE, {0}, {.has_writer = true, .size = INLINE_BYTES_MAX + 1}},
		{EARLY_LOG_IS_SHARED, {0}, {WRITTEN, .shares_log = true}},
		{EARLY_STOPPED, {.has_stopped = true}, {WRITTEN}},
		{EARLY_IGNORED, {.is_ignored = true}, {WRITTEN}},
		{EARLY_BUCKET, {.has_bucket = true}, {WRITTEN}},
		{EARLY_HELPER, {.has_helper = true}, {WRITTEN}},
		{EARLY_LAST_SPACE, {.disk_size = 1200, .disk_free = 99}, {WRITTEN}},
		{EARLY_PAUSED, {0}, {WRITTEN, .is_paused = true}},
		{EARLY_NO_WRITER, {0}, {.size = 99 * MIB}},
		{EARLY_DATABASE, {0}, {WRITTEN, .is_database = true}},
		{EARLY_CONFLICT, {0}, {WRITTEN, .is_in_conflict = true}},
		{EARLY_UNNAMED, {0}, {WRITTEN, .is_unnamed = true}},
		{EARLY_GIVEN_UP, {0}, {WRITTEN, .was_given_up = true}},
		{EARLY_RUNNING, {0}, {WRITTEN, .is_being_ingested = true}},
		{EARLY_TOO_SMALL, {0}, {.has_writer = true, .size = INLINE_BYTES_MAX}},
		{EARLY_TOO_MUCH_LOGGED, {0}, {WRITTEN, .logged = EARLY_BYTES_MAX + 1}},
		{EARLY_REPLACES, {0}, {WRITTEN, .replaces_contents = true}},
		{EARLY_OUT_OF_ORDER, {0}, {WRITTEN, .is_out_of_order = true}},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const enum early_verdict verdict = rows[k].verdict;
		struct early_draft draft = rows[k].draft;

		assert_int_equal(early_judge(&rows[k].folder, &draft), verdict);
		draft.shares_log = true; /* A writer waits for the sealer only if that can help. */
		assert_int_equal(early_judge(&rows[k].folder, &draft),
				 verdict == EARLY_POSSIBLE ? EARLY_LOG_IS_SHARED : verdict);
	}
}

static void test_only_a_small_draft_is_a_save(void **state)
{
	const struct bytes part = {contents[FILM], PART};
	struct host *h = open_afresh();
	uint64_t film, letter;

	(void)state;
	OK(create(h, "film", &film));
	OK(put(h, film, HOSTEARLY_WINDOW, part));
	hostearly_flushing(h, film);
	OK(create(h, "letter", &letter));
	hostearly_flushing(h, letter);
	assert_int_equal(h->next_save_usec, 0);

	const uint64_t before = clock_usec();

	OK(put(h, letter, 0, part));
	hostearly_flushing(h, letter);
	assert_true(h->next_save_usec > before);
	assert_false(h->saves_repeat);

	h->next_save_usec = UINT64_MAX;
	hostearly_flushing(h, letter);
	assert_true(h->saves_repeat);
	h->next_save_usec = before;
	hostearly_flushing(h, letter);
	assert_false(h->saves_repeat);
	close_and_restore(h);
}

static int setup(void **state)
{
	struct rng rng;

	(void)state;
	run = mmap(NULL, sizeof(*run), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	counts = mmap(NULL, sizeof(*counts), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
		      0);
	rng_init_number(&rng, 1);
	for (size_t k = 0; k < FILES; k++)
		rng_bytes(&rng, contents[k], sizeof(contents[k]));
	crashfix_make();
	witness_begin(crashfix_store());
	return run == MAP_FAILED || counts == MAP_FAILED;
}

static int teardown(void **state)
{
	(void)state;
	witness_begin(NULL);
	crashfix_remove();
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_reason),
		cmocka_unit_test(test_decisions),
		cmocka_unit_test(test_when_a_follower_runs),
		cmocka_unit_test(test_repeated_saves_leave_a_copy_in_the_log_of_a_large_disk),
		cmocka_unit_test(test_the_smallest_and_largest_disks),
		cmocka_unit_test(test_only_a_small_draft_is_a_save),
		cmocka_unit_test(test_which_drafts_are_suitable),
		cmocka_unit_test(test_a_changed_draft_refuses_the_manifest),
		cmocka_unit_test(test_manifest_is_that_of_one_ingestion),
		cmocka_unit_test(test_every_crash),
		cmocka_unit_test(test_every_crash_that_loses_the_index),
		cmocka_unit_test(test_every_crash_beside_another_save),
		cmocka_unit_test(test_segments_are_removed_in_order),
		cmocka_unit_test(test_each_flush_is_needed),
		cmocka_unit_test(test_every_failure),
		cmocka_unit_test(test_every_failed_writeback),
		cmocka_unit_test(test_every_crash_with_helper_threads),
		cmocka_unit_test(test_every_failed_writeback_with_helper_threads),
		cmocka_unit_test(test_an_error_in_a_helper_thread_loses_nothing),
		cmocka_unit_test(test_a_resumed_ingestion_has_full_batches),
		cmocka_unit_test(test_every_crash_with_a_follower),
		cmocka_unit_test(test_every_failed_writeback_with_a_follower),
		cmocka_unit_test(test_a_follower_makes_no_manifest_after_a_failed_writeback),
		cmocka_unit_test(test_a_follower_runs_beside_its_writer_and_its_helpers),
		cmocka_unit_test(test_a_commit_reuses_the_blocks_of_its_follower),
		cmocka_unit_test(test_a_follower_of_a_changed_draft_makes_no_manifest),
		cmocka_unit_test(test_a_manifest_that_lacks_the_last_append_is_refused),
		cmocka_unit_test(test_the_writer_ends_a_window_whose_follower_has_given_up),
		cmocka_unit_test(test_the_blocks_of_a_removed_file_are_recorded),
		cmocka_unit_test(test_a_hand_over_ends_the_follower),
		cmocka_unit_test(test_a_follower_does_not_change_the_verdict),
		cmocka_unit_test(test_a_single_core_gets_no_follower),
		cmocka_unit_test(test_a_dropped_segment_reports_its_error),
		cmocka_unit_test(test_a_replaced_journal_reports_its_error),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
