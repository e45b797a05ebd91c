// SPDX-License-Identifier: MIT
/*
 * test_bucket_packs.c - a folder whose packs are in a bucket loses nothing, whatever fails
 *
 * File k always has the same contents, so any process can check it.
 */
#include "base/rng.h"
#include "crashfix.h"
#include "fake_objects.h"
#include "folder/bucket/bucket_claim.h"
#include "folder/bucket/hostbucket.h"
#include "folder/host_impl.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "replica/parts/gc/node_collect.h"
#include "store/remote/sweep.h"
#include <fcntl.h>
#include <glob.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define KIB 1024u
#define MIB (1024u * KIB)
#define FILES_MAX 256
#define PATIENCE_MS 60000
#define TICK_MS 10

static struct fake_objects *bucket;
static struct host *host;
static struct host_config config;
static uint32_t sizes[FILES_MAX]; /* 0: removed */
static unsigned file_count;
static char problem[OBJECTS_PROBLEM_MAX];

static struct objects *connect_bucket(void *arg)
{
	(void)arg;
	return fake_objects_connect(bucket);
}

/* There is no loop, so waiting also runs the folder's timer. */
static void until(bool (*test)(void *arg))
{
	const uint64_t deadline = clock_usec() + PATIENCE_MS * UINT64_C(1000);

	do {
		assert_true(clock_usec() < deadline);
		if (host_timeout(host) == 0)
			host_tick(host);
	} while (!host_wait(host, (struct eventcount_limits){.timeout_ms = TICK_MS}, test, NULL));
}

static void reopen(void)
{
	host_close(host);
	OK(crashfix_open_with(config, &host));
	host_tick(host);
}

static int setup(void **state)
{
	(void)state;
	crashfix_make();
	bucket = fake_objects_new();
	config = (struct host_config){.connect_bucket = connect_bucket,
				      .policy.cache_size = UINT64_C(4) * MIB};
	file_count = 0;
	host = NULL;
	reopen();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	host_close(host);
	fake_objects_free(bucket);
	crashfix_remove();
	return 0;
}

/* ---- files ---- */

static uint8_t *contents(unsigned k)
{
	uint8_t *bytes = malloc(sizes[k]);
	struct rng rng;

	rng_init_number(&rng, k);
	rng_bytes(&rng, bytes, sizes[k]);
	return bytes;
}

static struct bytes name_of(unsigned k)
{
	static char name[16];

	(void)snprintf(name, sizeof(name), "file%u", k);
	return bytes_text(name);
}

static void write_at(uint64_t file, uint64_t off, struct bytes data)
{
	struct event ev = {.kind = EV_WRITE, .write = {.file = file, .off = off}};

	OK(host_data(host, data, &ev));
	OK(host_step(host, &ev));
}

static unsigned put(uint32_t size)
{
	const unsigned k = file_count++;
	struct event ev = {.kind = EV_MAKE,
			   .make = {.dir = INODE_ROOT,
				    .name = name_of(k),
				    .what = {.type = TYPE_FILE, .mode = 0644},
				    .open = true,
				    .write = true}};

	sizes[k] = size;
	uint8_t *bytes = contents(k);

	OK(host_step(host, &ev));
	for (uint32_t off = 0; off < size; off += MIB)
		write_at(ev.make.file, off, (struct bytes){bytes + off, MIN(size - off, MIB)});
	OK(host_release(host, ev.make.file, true));
	assert_true(host_settle(host, PATIENCE_MS));
	free(bytes);
	return k;
}

static void remove_file(unsigned k)
{
	OK(host_step(host, &(struct event){.kind = EV_UNLINK, .name = {INODE_ROOT, name_of(k)}}));
	sizes[k] = 0;
}

static struct inode_id inode_of(unsigned k)
{
	struct shown s = {.id = {0, 0}};

	host_lock(host);
	(void)!view_lookup(node_view(host_node(host)), INODE_ROOT, name_of(k), &s);
	host_unlock(host);
	return s.id;
}

struct reading {
	struct inode_id inode;
	uint64_t file, off;
	uint32_t len, done;
	uint8_t *to;
	enum err result;
};

static bool try_read(void *arg)
{
	struct reading *r = arg;
	struct host_residency here;

	r->result =
		host_read(host, r->file, r->off, r->len, HOST_TAG_DAEMON, false, r->to, &r->done);
	if (r->result == ERR_AGAIN && !host_residency(host, r->inode, 0, &here) &&
	    here.local < here.size)
		r->result = ERR_DAMAGED; /* the replica waits for another device */
	return r->result != ERR_AGAIN;
}

/* Read the first len bytes of a file in parts, as a program does, and compare them. */
static enum err check_start(unsigned k, uint32_t len)
{
	struct event open = {.kind = EV_OPEN, .open.inode = inode_of(k)};
	enum err e = host_step(host, &open);

	if (e)
		return e;
	static uint8_t part[128 * KIB];
	uint8_t *expected = contents(k);

	for (uint32_t off = 0; off < len && !e; off += sizeof(part)) {
		struct reading r = {.inode = open.open.inode,
				    .file = open.open.file,
				    .off = off,
				    .len = MIN(len - off, 128 * KIB),
				    .to = part};

		(void)host_wait(host, (struct eventcount_limits){.timeout_ms = PATIENCE_MS},
				try_read, &r);
		e = r.result;
		if (!e && (r.done != r.len || memcmp(part, expected + off, r.len) != 0))
			e = ERR_FORGED;
	}
	free(expected);
	(void)!host_release(host, open.open.file, false);
	return e;
}

static enum err check_all(void)
{
	enum err e = ERR_OK;

	for (unsigned k = 0; k < file_count && !e; k++)
		e = sizes[k] ? check_start(k, sizes[k]) : ERR_OK;
	return e;
}

/* ---- the bucket ---- */

static struct hostbucket_status status(void)
{
	return hostbucket_status(host);
}

static bool is_uploaded(void *arg)
{
	const struct hostbucket_status s = status();

	(void)arg;
	if (s.error)
		hostbucket_hurry(host);
	return !s.pending_bytes && !s.log_pending && !s.error;
}

static bool has_left(void *arg)
{
	(void)arg;
	if (status().error)
		hostbucket_hurry(host);
	return status().state == HOSTBUCKET_NONE;
}

static bool has_damage(void *arg)
{
	(void)arg;
	return status().damaged_objects;
}

static bool has_collected(void *arg)
{
	(void)arg;
	host_lock(host);
	const bool busy = node_collect_is_busy(host_node(host));

	host_unlock(host);
	return !busy;
}

static void upload(void)
{
	hostbucket_hurry(host);
	until(is_uploaded);
}

static void set(void)
{
	OK(hostbucket_set(host, false, problem));
	host_tick(host);
	upload();
}

static void drop_cache(void)
{
	downloads_wait_idle(host->downloads);
	offload_note_answer(packs_offload(files_packs(host->files)), true);
	(void)offload_make_room(packs_offload(files_packs(host->files)), UINT64_MAX / 4);
	downloads_forget(host->downloads);
	reader_forget(host->reader);
}

/* Drop the blocks of removed files, and return the number for hostbucket_collect(). */
static uint64_t collect_blocks(void)
{
	assert_true(host_settle(host, PATIENCE_MS));
	OK(host_step(host, &(struct event){.kind = EV_COLLECT,
					   .collect.request = {.trust_clock = true}}));
	until(has_collected);
	const uint64_t request = reclaim_request(host->reclaim);

	OK(reclaim_wait(host->reclaim, request, PATIENCE_MS));
	return request;
}

static uint64_t scrub(void)
{
	struct host_scrub s = {.done = false};

	while (!s.done)
		OK(host_scrub(host, &s, MIB));
	return s.damaged;
}

static const char *object(size_t n)
{
	static char name[OBJECTS_NAME_MAX];

	assert_true(fake_objects_name(bucket, REMOTE_PREFIX, n, name));
	return name;
}

static glob_t in_packs(const char *pattern)
{
	char path[256];
	glob_t found = {0};

	(void)snprintf(path, sizeof(path), "%s/packs/%s", crashfix_store(), pattern);
	(void)glob(path, 0, NULL, &found);
	return found;
}

static size_t count_in_packs(const char *pattern)
{
	glob_t found = in_packs(pattern);
	const size_t count = found.gl_pathc;

	globfree(&found);
	return count;
}

static void flip(const char *pattern, uint64_t offset)
{
	glob_t found = in_packs(pattern);
	auto_fd fd = open(found.gl_pathv[0], O_RDWR | O_CLOEXEC);
	uint8_t byte;

	OK(fdio_read(fd, &byte, 1, offset));
	byte ^= 0xff;
	OK(fdio_write(fd, &(struct iovec){&byte, 1}, 1, offset));
	globfree(&found);
}

static void forget_index(void)
{
	host_close(host);
	host = NULL;
	OK(host_forget_index(crashfix_store()));
	reopen();
}

/* ---- tests ---- */

static void test_the_disk_becomes_a_cache(void **state)
{
	struct files_space space;
	uint64_t remote;

	(void)state;
	set();
	const unsigned large = put(12 * MIB);

	upload();
	assert_true(status().bucket_bytes > UINT64_C(12) * MIB);
	OK(check_all());
	OK(host_space(host, &space));
	assert_true(space.pack_bytes <= config.policy.cache_size);
	drop_cache();
	OK(hostbucket_remote_bytes(host, inode_of(large), &remote));
	assert_int_equal(remote, sizes[large]);
	const uint64_t gets = fake_objects_requests(bucket, FAKE_GET);

	OK(check_start(large, 1));
	assert_int_equal(fake_objects_requests(bucket, FAKE_GET), gets + 1);
	OK(hostbucket_remote_bytes(host, inode_of(large), &remote));
	assert_true(remote > UINT64_C(10) * MIB);
}

static void test_a_small_read_downloads_little(void **state)
{
	(void)state;
	set();
	const unsigned small = put(30 * KIB);

	put(500 * KIB);
	upload();
	drop_cache();
	OK(check_start(small, 30 * KIB));
	downloads_wait_idle(host->downloads);
	assert_in_range(status().cached_bytes, 30 * KIB, 60 * KIB);
}

static void test_a_sequential_read_takes_few_requests(void **state)
{
	(void)state;
	config.policy.cache_size = UINT64_C(256) * MIB;
	reopen();
	set();
	put(60 * MIB);
	upload();
	drop_cache();
	const uint64_t gets = fake_objects_requests(bucket, FAKE_GET);

	OK(check_all());
	assert_in_range(fake_objects_requests(bucket, FAKE_GET) - gets, 4, 16);
	fake_objects_outage(bucket, FAKE_ALL, ERR_UNREACHABLE);
	reopen();
	OK(check_all());
}

static void test_a_large_old_pack_is_split(void **state)
{
	(void)state;
	config.policy.cache_size = 0;
	reopen();
	put(40 * MIB);
	set();
	assert_int_equal(status().objects, 3);
	drop_cache();
	OK(check_all());
}

/* A download that fails as an outage ends is remembered for a moment, and its readers fail too. */
static bool is_reachable(void *arg)
{
	(void)arg;
	return check_all() != ERR_UNREACHABLE;
}

static void test_the_index_is_rebuilt_without_the_bucket(void **state)
{
	(void)state;
	set();
	put(6 * MIB);
	upload();
	drop_cache();
	fake_objects_outage(bucket, FAKE_ALL, ERR_UNREACHABLE);
	forget_index();
	assert_int_equal(check_all(), ERR_UNREACHABLE);
	assert_int_equal(status().error, ERR_UNREACHABLE);
	assert_int_equal(status().damaged_objects, 0);
	fake_objects_outage(bucket, FAKE_ALL, ERR_OK);
	upload();
	until(is_reachable);
	drop_cache();
	OK(check_all());
}

static void test_a_hanging_bucket_delays_only_its_reads(void **state)
{
	(void)state;
	config.read_timeout_ms = 200;
	reopen();
	set();
	const unsigned remote = put(MIB);

	upload();
	drop_cache();
	fake_objects_hang(bucket, FAKE_ALL);
	const unsigned local = put(3 * MIB);

	fake_objects_wait_hanging(bucket, 1);
	assert_int_equal(check_start(remote, 1), ERR_TIMEDOUT);
	assert_true(fake_objects_read_timeout_ms(bucket) <= config.read_timeout_ms + 1);
	OK(check_start(local, sizes[local]));
	reopen(); /* it does not wait for the requests */
	fake_objects_hang(bucket, 0);
	upload();
	drop_cache();
	OK(check_all());
}

static void test_an_edit_reads_its_base_from_the_bucket(void **state)
{
	(void)state;
	set();
	const unsigned k = put(MIB);
	struct event open = {.kind = EV_OPEN, .open = {.inode = inode_of(k), .write = true}};
	uint8_t *bytes = contents(k);

	upload();
	drop_cache();
	const uint64_t gets = fake_objects_requests(bucket, FAKE_GET);

	OK(host_step(host, &open));
	write_at(open.open.file, 5000, (struct bytes){bytes + 5000, 10});
	OK(host_release(host, open.open.file, true));
	assert_true(host_settle(host, PATIENCE_MS));
	assert_true(fake_objects_requests(bucket, FAKE_GET) > gets);
	OK(check_all());
	free(bytes);
}

static void test_a_bad_cached_copy_is_downloaded_again(void **state)
{
	(void)state;
	put(300 * KIB);
	set();
	flip("00000001", 100 * KIB);
	OK(check_all());
	assert_int_equal(status().damaged_objects, 0);
}

static void test_a_bad_object_is_repaired_from_the_cache(void **state)
{
	(void)state;
	put(300 * KIB);
	set();
	fake_objects_corrupt(bucket, object(0), 100 * KIB);
	assert_int_equal(scrub(), 1);
	assert_int_equal(status().damaged_objects, 0);
	upload();
	drop_cache();
	OK(check_all());
	assert_int_equal(scrub(), 0);
}

static void test_a_bad_download_spares_the_good_cached_copy(void **state)
{
	(void)state;
	put(10 * KIB);
	put(10 * KIB);
	const unsigned first = put(20 * KIB);

	put(100 * KIB);
	put(50 * KIB);
	set();
	for (unsigned k = 0; k < first; k++) { /* so that the next download has all other files */
		flip("00000001", (10 * k + 7) * KIB);
		OK(check_start(k, sizes[k]));
		downloads_wait_idle(host->downloads);
	}
	flip("00000001", 30 * KIB); /* the first file and the last */
	flip("00000001", 170 * KIB);
	fake_objects_corrupt(bucket, object(0), 100 * KIB); /* the second file */
	/* Fail the request after the download, so that the repair comes after its write. */
	fake_objects_fail_nth(bucket, FAKE_GET, 2, FAKE_BEFORE, ERR_UNREACHABLE);
	OK(check_start(first, sizes[first]));
	downloads_wait_idle(host->downloads);
	downloads_forget(host->downloads);
	fake_objects_outage(bucket, FAKE_ALL, ERR_UNREACHABLE);
	OK(check_all());
	fake_objects_fail_nth(bucket, FAKE_GET, 0, FAKE_BEFORE, ERR_OK);
	fake_objects_outage(bucket, FAKE_ALL, ERR_OK);
	(void)scrub(); /* the background may have repaired the block already */
	assert_int_equal(status().damaged_objects, 0);
	upload();
	drop_cache();
	OK(check_all());
}

static void test_damage_is_found_and_can_go_away(void **state)
{
	(void)state;
	const unsigned k = put(300 * KIB);

	set();
	drop_cache();
	fake_objects_corrupt(bucket, object(0), 100 * KIB);
	assert_int_equal(check_start(k, sizes[k]), ERR_DAMAGED);
	assert_int_equal(status().damaged_objects, 1);
	fake_objects_corrupt(bucket, object(0), 100 * KIB);
	assert_int_equal(scrub(), 0);
	assert_int_equal(status().damaged_objects, 0);
	drop_cache();
	OK(check_all());
}

static void test_a_listing_finds_a_missing_object(void **state)
{
	(void)state;
	set();
	put(3 * MIB);
	upload();
	drop_cache();
	fake_objects_lose(bucket, object(2));
	hostbucket_scrub_sample(host);
	until(has_damage);
	assert_int_equal(status().damaged_objects, 1);
}

static void test_a_wrong_bucket_is_no_damage(void **state)
{
	(void)state;
	put(300 * KIB);
	set();
	drop_cache();
	struct fake_objects *right = bucket;

	bucket = fake_objects_new();
	reopen();
	assert_int_equal(check_all(), ERR_UNREACHABLE);
	assert_int_equal(status().error, ERR_BUSY);
	assert_int_equal(hostbucket_set(host, false, problem), ERR_NOENT);
	assert_int_equal(fake_objects_count(bucket, ""), 0);
	assert_int_equal(status().damaged_objects, 0);
	host_close(host);
	host = NULL;
	fake_objects_free(bucket);
	bucket = right;
	reopen();
	OK(check_all());
}

static void test_local_damage_is_not_uploaded(void **state)
{
	(void)state;
	const unsigned first = put(50 * KIB), second = put(300 * KIB);

	flip("00000001", 0); /* only a header, of a file of the fixture */
	flip("00000001", 300 * KIB);
	set();
	drop_cache();
	assert_int_equal(status().damaged_objects, 1);
	assert_int_equal(scrub(), 0);
	OK(check_start(first, sizes[first]));
	assert_int_equal(check_start(second, sizes[second]), ERR_DAMAGED);
}

static void put_and_thin_out(unsigned count, uint32_t size)
{
	for (unsigned k = 0; k < count; k++)
		put(size);
	upload();
	for (unsigned k = 0; k < count; k++)
		if (k % 4)
			remove_file(k);
}

static void test_collection_shrinks_the_bucket(void **state)
{
	(void)state;
	set();
	put_and_thin_out(40, 100 * KIB);
	drop_cache();
	OK(hostbucket_collect(host, collect_blocks(), PATIENCE_MS));
	assert_in_range(fake_objects_bytes(bucket, REMOTE_PREFIX), 1000 * KIB, 1200 * KIB);
	assert_int_equal(fake_objects_count(bucket, REMOTE_PREFIX), status().objects);
	assert_int_equal(count_in_packs("*.unused"), 0);
	drop_cache();
	forget_index();
	OK(check_all());
}

static void test_nothing_is_deleted_before_its_copy_is_uploaded(void **state)
{
	(void)state;
	set();
	put_and_thin_out(8, 100 * KIB);
	upload();
	const size_t objects = fake_objects_count(bucket, REMOTE_PREFIX);

	fake_objects_outage(bucket, FAKE_PUT, ERR_NOSPC);
	assert_int_equal(hostbucket_collect(host, collect_blocks(), PATIENCE_MS), ERR_UNREACHABLE);
	assert_int_equal(status().error, ERR_NOSPC);
	assert_int_equal(fake_objects_count(bucket, REMOTE_PREFIX), objects);
}

static bool has_unused(void *arg)
{
	(void)arg;
	return status().obsolete_bytes;
}

static bool has_no_unused(void *arg)
{
	(void)arg;
	return count_in_packs("*.unused") == 0;
}

static void test_an_unused_object_stays_for_a_day(void **state)
{
	(void)state;
	set();
	put_and_thin_out(8, 100 * KIB);
	(void)collect_blocks();
	reopen();
	until(has_unused);
	upload();
	assert_int_equal(fake_objects_count(bucket, REMOTE_PREFIX), status().objects + 1);
	glob_t found = in_packs("*.unused");
	const struct timespec then = {.tv_sec = (clock_wall_ms() - SWEEP_DELAY_MS) / 1000};

	assert_int_equal(utimensat(AT_FDCWD, found.gl_pathv[0], (struct timespec[]){then, then}, 0),
			 0);
	globfree(&found);
	reopen();
	until(has_no_unused);
	assert_int_equal(fake_objects_count(bucket, REMOTE_PREFIX), status().objects);
	drop_cache();
	OK(check_all());
}

static void test_small_objects_are_merged(void **state)
{
	(void)state;
	set();
	for (unsigned k = 0; k < 70; k++) {
		put(2 * KIB);
		upload();
	}
	OK(hostbucket_collect(host, collect_blocks(), PATIENCE_MS));
	assert_in_range(fake_objects_count(bucket, REMOTE_PREFIX), 1, 10);
	drop_cache();
	OK(check_all());
}

static void test_unset_brings_everything_back(void **state)
{
	uint64_t sound, damaged;

	(void)state;
	set();
	put_and_thin_out(8, 700 * KIB);
	(void)collect_blocks();
	drop_cache();
	OK(hostbucket_unset(host));
	until(has_left);
	assert_int_equal(fake_objects_count(bucket, ""), 0);
	assert_int_equal(count_in_packs("*.*"), 0);
	assert_int_equal(hostbucket_unset(host), ERR_NOENT);
	fake_objects_outage(bucket, FAKE_ALL, ERR_UNREACHABLE);
	forget_index();
	OK(check_all());
	OK(files_pack_verify(host->files, NULL, &sound, &damaged));
	assert_int_equal(damaged, 0);
}

static void forget_objects(void)
{
	glob_t found = in_packs("*.table");

	for (size_t k = 0; k < found.gl_pathc; k++)
		assert_int_equal(unlink(found.gl_pathv[k]), 0);
	globfree(&found);
	forget_index();
}

/* Return the bytes of one copy, whose padding depends on the folder key. */
static uint64_t take_over_two_copies(void)
{
	put(900 * KIB);
	set();
	const uint64_t one_copy = status().live_bytes;

	fake_objects_corrupt(bucket, object(0), 100 * KIB);
	assert_int_equal(scrub(), 1);
	upload();
	drop_cache();
	forget_objects();
	OK(hostbucket_set(host, true, problem));
	return one_copy;
}

static void test_a_take_over_uses_the_repaired_copy(void **state)
{
	(void)state;
	(void)take_over_two_copies();
	OK(hostbucket_collect(host, collect_blocks(), PATIENCE_MS));
	OK(check_all());
}

static void test_a_skipped_object_does_not_replace_a_repaired_copy(void **state)
{
	(void)state;
	(void)take_over_two_copies();
	upload();
	drop_cache();
	const uint64_t last_byte = fake_objects_bytes(bucket, object(0)) - 1;

	fake_objects_corrupt(bucket, object(0), last_byte);
	forget_objects();
	OK(hostbucket_set(host, true, problem));
	assert_int_equal(status().unknown_objects, 1);
	fake_objects_corrupt(bucket, object(0), last_byte); /* restores it */
	OK(hostbucket_set(host, true, problem));
	assert_int_equal(status().unknown_objects, 0);
	OK(check_all());
}

static uint64_t erasure;

static bool has_erased_packs(void *arg)
{
	(void)arg;
	return !reclaim_erasure_result(host->reclaim, erasure);
}

/* An unused copy has no row, so only a count shows that its object must be rewritten. */
static void test_an_erasure_counts_the_objects_of_a_take_over(void **state)
{
	(void)state;
	const uint64_t one_copy = take_over_two_copies();

	erasure = reclaim_request_erasure(host->reclaim);
	until(has_erased_packs);
	assert_int_equal(status().live_bytes, one_copy);
}

#define SLOW_TAG UINT64_MAX
static sem_t has_arrived, may_continue;
static void (*on_download)(void *h, const uint64_t *tags, size_t count, enum err e);

static void delay_download(void *h, const uint64_t *tags, size_t count, enum err e)
{
	if (!count || tags[0] != SLOW_TAG) {
		on_download(h, tags, count, e);
		return;
	}
	(void)sem_post(&has_arrived);
	(void)sem_wait(&may_continue);
}

/* Return bytes from the first block of the first pack, or zeros if the disk lacks them. */
static uint64_t sample_first_pack(void)
{
	glob_t found = in_packs("00000001");
	auto_fd fd = found.gl_pathc ? open(found.gl_pathv[0], O_RDONLY | O_CLOEXEC) : -1;
	uint64_t sample = 0;

	(void)!pread(fd, &sample, sizeof(sample), 2 * KIB);
	globfree(&found);
	return sample;
}

static void test_a_slow_download_does_not_bring_erased_bytes_back(void **state)
{
	(void)state;
	const unsigned secret = put(6 * KIB);

	put(2 * MIB);
	const uint64_t sample = sample_first_pack();

	(void)sem_init(&has_arrived, 0, 0);
	(void)sem_init(&may_continue, 0, 0);
	on_download = host->on_download;
	host->on_download = delay_download;
	set();
	drop_cache();
	OK(downloads_request(host->downloads, UINT64_C(1) << 32 | PACK_HEAD, SLOW_TAG));
	(void)sem_wait(&has_arrived);
	OK(hostbucket_unset(host));
	until(has_left);
	remove_file(secret);
	(void)collect_blocks();
	erasure = reclaim_request_erasure(host->reclaim);
	until(has_erased_packs);
	set();
	const uint64_t erased = sample_first_pack();

	(void)sem_post(&may_continue);
	downloads_wait_idle(host->downloads);
	assert_int_not_equal(erased, sample);
	assert_int_not_equal(sample_first_pack(), sample);
	OK(check_all());
}

static void test_a_start_finds_forgotten_objects(void **state)
{
	(void)state;
	set();
	put(5 * MIB);
	upload();
	drop_cache();
	const uint64_t objects = status().objects;

	forget_objects();
	upload();
	assert_int_equal(status().unknown_objects, 0);
	assert_int_equal(fake_objects_count(bucket, REMOTE_PREFIX), objects);
	assert_int_equal(status().objects, objects);
	assert_int_equal(status().cached_bytes, 0);
	OK(check_all());

	const uint64_t writes = fake_objects_requests(bucket, FAKE_PUT | FAKE_REMOVE);

	reopen();
	upload();
	/* Another take-over would have renewed the claim. */
	assert_int_equal(fake_objects_requests(bucket, FAKE_PUT | FAKE_REMOVE), writes);
}

static void forget_objects_in_an_outage(void)
{
	drop_cache();
	fake_objects_outage(bucket, FAKE_ALL, ERR_UNREACHABLE);
	forget_objects();
}

static void test_forgotten_objects_are_found_whatever_fails(void **state)
{
	(void)state;
	put(300 * KIB);
	set();
	for (uint64_t n = 1; n == 1 || fake_objects_has_failed(bucket); n++) {
		forget_objects_in_an_outage();
		host_close(host);
		host = NULL;
		fake_objects_outage(bucket, FAKE_ALL, ERR_OK);
		fake_objects_fail_nth(bucket, FAKE_ALL, n, FAKE_AFTER, ERR_REFUSED);
		reopen();
		upload();
		assert_int_equal(status().objects, fake_objects_count(bucket, REMOTE_PREFIX));
	}
	fake_objects_fail_nth(bucket, FAKE_ALL, 0, FAKE_AFTER, ERR_OK);
	OK(check_all());
}

static void test_unset_leaves_no_forgotten_object(void **state)
{
	(void)state;
	put(300 * KIB);
	set();
	forget_objects_in_an_outage();
	OK(hostbucket_unset(host));
	fake_objects_outage(bucket, FAKE_ALL, ERR_OK);
	until(has_left);
	assert_int_equal(fake_objects_count(bucket, ""), 0);
	OK(check_all());
}

static bool has_lost_the_claim(void *arg)
{
	(void)arg;
	return status().error == ERR_BUSY;
}

static void test_a_running_copy_of_the_store_stops_this_one(void **state)
{
	_Atomic uint64_t generation = 0;
	struct bucket_claim copy = {.folder = host->folder, .generation = &generation};
	struct objects *objects = fake_objects_connect(bucket);

	(void)state;
	memcpy(copy.token, files_local(host->files)->store_id, sizeof(copy.token));
	put(300 * KIB);
	set();
	OK(bucket_claim_check(objects, &copy, problem));
	drop_cache();
	forget_objects();
	upload();
	assert_int_equal(bucket_claim_check(objects, &copy, problem), ERR_BUSY);

	generation = 0; /* the copy is restarted, and finds objects too */
	OK(bucket_claim_renew(objects, &copy, problem));
	put(KIB);
	hostbucket_hurry(host);
	until(has_lost_the_claim);
	assert_int_equal(hostbucket_set(host, false, problem), ERR_BUSY);
	OK(hostbucket_set(host, true, problem));
	upload();
	assert_int_equal(bucket_claim_check(objects, &copy, problem), ERR_BUSY);
	objects_free(objects);
}

static void test_a_damaged_table_is_replaced_by_a_take_over(void **state)
{
	(void)state;
	put(300 * KIB);
	set();
	drop_cache();
	glob_t found = in_packs("*.table");

	assert_int_equal(truncate(found.gl_pathv[0], 10), 0);
	globfree(&found);
	assert_true(scrub() > 0);
	OK(hostbucket_set(host, true, problem));
	OK(hostbucket_collect(host, collect_blocks(), PATIENCE_MS));
	assert_int_equal(status().damaged_objects, 0);
	OK(check_all());
}

/* Return false if the n-th request was never made. */
static bool live_with_failure(uint64_t n, enum fake_when when)
{
	setup(NULL);
	put(100 * KIB);
	fake_objects_fail_nth(bucket, FAKE_ALL, n, when, ERR_UNREACHABLE);
	if (hostbucket_set(host, false, problem))
		OK(hostbucket_set(host, false, problem));
	upload();
	put_and_thin_out(3, 20 * KIB);
	drop_cache();
	if (hostbucket_collect(host, collect_blocks(), PATIENCE_MS))
		OK(hostbucket_collect(host, collect_blocks(), PATIENCE_MS));
	drop_cache();
	OK(hostbucket_unset(host));
	until(has_left);
	OK(check_all());
	assert_int_equal(fake_objects_count(bucket, REMOTE_PREFIX), 0);
	const bool has_met_failure = fake_objects_has_failed(bucket);

	teardown(NULL);
	return has_met_failure;
}

static void test_any_request_may_fail(void **state)
{
	uint64_t n = 1;

	(void)state;
	while (live_with_failure(n, FAKE_BEFORE) && live_with_failure(n, FAKE_AFTER))
		n++;
	assert_true(n > 20);
}

static bool opens_whole(void *arg, size_t calls, bool power_cut)
{
	(void)arg, (void)calls, (void)power_cut;
	if (crashfix_open_with(config, &host))
		return false;
	const bool is_whole = !check_all();

	host_close(host);
	host = NULL;
	return is_whole && !host_forget_index(crashfix_store()) &&
	       !crashfix_open_with(config, &host) && !check_all();
}

/* The bucket deletes nothing here, so its last state suits every earlier state of the store. */
static void test_a_crash_at_any_moment_loses_nothing(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 4; k++)
		put(20 * KIB);
	remove_file(1);
	remove_file(2);
	host_close(host);
	host = NULL;
	fake_objects_ignore_removals(bucket);
	witness_begin(crashfix_store());
	reopen();
	set();
	drop_cache();
	OK(hostbucket_collect(host, collect_blocks(), PATIENCE_MS));
	drop_cache();
	OK(check_all());
	OK(hostbucket_unset(host));
	until(has_left);
	host_close(host);
	host = NULL;
	assert_true(crashfix_explore(&(struct exploration){
			    .to = witness_count(), .check = opens_whole, .random_cuts = 1}) > 20);
	witness_begin(NULL);
}

static bool finishes_take_over(void *arg, size_t calls, bool power_cut)
{
	(void)arg, (void)calls, (void)power_cut;
	if (crashfix_open_with(config, &host))
		return false;
	upload();
	return !status().obsolete_bytes && !check_all();
}

static void test_a_crash_in_a_take_over_loses_no_object(void **state)
{
	(void)state;
	put(20 * KIB);
	set();
	forget_objects_in_an_outage();
	host_close(host);
	host = NULL;
	fake_objects_outage(bucket, FAKE_ALL, ERR_OK);
	witness_begin(crashfix_store());
	reopen();
	upload();
	host_close(host);
	host = NULL;
	assert_true(crashfix_explore(&(struct exploration){.to = witness_count(),
							   .check = finishes_take_over}) > 5);
	witness_begin(NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void test_a_large_store_estimates_its_remote_bytes(void **state)
{
	static const struct {
		struct usage_totals store;
		uint64_t remote; /* of 1000 bytes */
	} cases[] = {
		{{.live = 64}, 0},
		{{.remote_size = 64, .remote_live = 32}, 1000},
		{{.remote_size = 64, .remote_live = 32, .cached = 16}, 750},
		{{.remote_size = 64, .remote_live = 32, .cached = 16, .live = 32}, 375},
		{{.remote_size = 64, .remote_live = 32, .cached = 68}, 0},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(cases); k++)
		assert_int_equal(usage_remote_part(&cases[k].store, 1000), cases[k].remote);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		TEST(test_the_disk_becomes_a_cache),
		TEST(test_a_small_read_downloads_little),
		TEST(test_a_sequential_read_takes_few_requests),
		TEST(test_a_large_old_pack_is_split),
		TEST(test_the_index_is_rebuilt_without_the_bucket),
		TEST(test_a_hanging_bucket_delays_only_its_reads),
		TEST(test_an_edit_reads_its_base_from_the_bucket),
		TEST(test_a_bad_cached_copy_is_downloaded_again),
		TEST(test_a_bad_object_is_repaired_from_the_cache),
		TEST(test_a_bad_download_spares_the_good_cached_copy),
		TEST(test_damage_is_found_and_can_go_away),
		TEST(test_a_listing_finds_a_missing_object),
		TEST(test_a_wrong_bucket_is_no_damage),
		TEST(test_local_damage_is_not_uploaded),
		TEST(test_collection_shrinks_the_bucket),
		TEST(test_nothing_is_deleted_before_its_copy_is_uploaded),
		TEST(test_an_unused_object_stays_for_a_day),
		TEST(test_small_objects_are_merged),
		TEST(test_unset_brings_everything_back),
		TEST(test_a_take_over_uses_the_repaired_copy),
		TEST(test_a_skipped_object_does_not_replace_a_repaired_copy),
		TEST(test_an_erasure_counts_the_objects_of_a_take_over),
		TEST(test_a_slow_download_does_not_bring_erased_bytes_back),
		TEST(test_a_start_finds_forgotten_objects),
		TEST(test_forgotten_objects_are_found_whatever_fails),
		TEST(test_unset_leaves_no_forgotten_object),
		TEST(test_a_running_copy_of_the_store_stops_this_one),
		TEST(test_a_damaged_table_is_replaced_by_a_take_over),
		cmocka_unit_test(test_a_large_store_estimates_its_remote_bytes),
		cmocka_unit_test(test_any_request_may_fail),
		TEST(test_a_crash_at_any_moment_loses_nothing),
		TEST(test_a_crash_in_a_take_over_loses_no_object),
	};

	if (argc > 1)
		cmocka_set_test_filter(argv[1]);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
