// SPDX-License-Identifier: MIT
/*
 * test_pack_crashes.c - returning the space of dropped blocks loses no other block
 *
 * The tests store blocks as a helper does, and drop them as the collector does.  Block k always has
 * the same bytes, so any process can check it.
 */
#include "base/cleanup.h"
#include "base/rng.h"
#include "crashfix.h"
#include "folder/host_impl.h"
#include "folder/outgoing.h"
#include "os/fdio.h"
#include "replica/db/schema.h"
#include "replica/transfer/gate.h"
#include "replica/transfer/mapping.h"
#include "store/aside.h"
#include "store/size_record.h"
#include <dirent.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define BLOCKS_MAX 4000
#define SHOWN_MAX 4096
#define FIXTURE_BYTES 10000 /* at most, of the files that crashfix_make() writes */

static struct host *host;
static struct pack_piece blocks[BLOCKS_MAX]; /* with their first addresses */
static bool dropped[BLOCKS_MAX];
static unsigned block_count;
static char tree[SHOWN_MAX];

static unsigned put(uint32_t len)
{
	struct pack_piece *b = &blocks[block_count];
	uint8_t *bytes = malloc(len);
	struct mark mark;
	struct rng rng;

	rng_init_number(&rng, block_count);
	rng_bytes(&rng, bytes, len);
	b->len = len;
	hash_blake((struct bytes){bytes, len}, &b->name);
	marks_begin(&host->marks, &mark);
	OK(packs_write(files_packs(host->files), SEAL_CHUNK, &b->name, (struct bytes){bytes, len},
		       &b->addr));
	marks_wrote(&host->marks, b->addr + len);
	host_lock(host);
	OK(mapping_put_piece(index_kv(host->index), &b->name, SEAL_CHUNK, b->addr, len));
	marks_end(&host->marks, &mark);
	index_at(host->index, files_journal_end(host->files), marks_low(&host->marks));
	host_unlock(host);
	free(bytes);
	dropped[block_count] = false;
	return block_count++;
}

/* Find the present address of block k.  Returns false if the index does not have it. */
static bool locate(unsigned k, struct pack_piece *ret)
{
	uint8_t kind;

	*ret = blocks[k];
	host_lock(host);
	const enum err e =
		mapping_piece(index_kv(host->index), &ret->name, &ret->addr, &kind, &ret->len);

	host_unlock(host);
	return !e;
}

/* reported: false leaves the space dead, as a crash or an older version does. */
static void drop(unsigned k, bool reported)
{
	struct pack_piece b = blocks[k];
	uint8_t kind;

	host_lock(host);
	OK(mapping_piece(index_kv(host->index), &b.name, &b.addr, &kind, &b.len));
	OK(gate_forget_damaged(index_kv(host->index), &b.name));
	if (reported)
		reclaim_add(host->reclaim, &b);
	host_unlock(host);
	dropped[k] = true;
}

static bool is_sound(const struct pack_piece *b)
{
	uint8_t *bytes = malloc(b->len);
	struct hash name = {{0}};

	if (!files_pack_read(host->files, b->addr, bytes, b->len))
		hash_blake((struct bytes){bytes, b->len}, &name);
	free(bytes);
	return memcmp(&name, &b->name, sizeof(name)) == 0;
}

/* A dropped block may come back after a crash, but then with its bytes. */
static bool is_complete(void)
{
	static char now[SHOWN_MAX];
	struct pack_piece b;

	for (unsigned k = 0; k < block_count; k++) {
		if (locate(k, &b) ? is_sound(&b) : dropped[k])
			continue;
		(void)fprintf(stderr, "block %u is lost\n", k);
		return false;
	}
	crashfix_show(host, now, sizeof(now));
	return strcmp(now, tree) == 0;
}

static uint64_t live_bytes(void)
{
	uint64_t bytes = 0;

	for (unsigned k = 0; k < block_count; k++)
		bytes += dropped[k] ? 0 : PACK_HEAD + blocks[k].len;
	return bytes;
}

static int open_packs(void)
{
	char path[128];

	(void)snprintf(path, sizeof(path), "%s/packs", crashfix_store());
	return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Return what the packs take according to the file system, without the rest of their last blocks.
 */
static uint64_t disk_bytes(void)
{
	DIR *dir = fdopendir(open_packs());
	uint64_t bytes = 0;
	struct stat st;

	assert(dir);
	for (const struct dirent *entry; (entry = readdir(dir));)
		if (fstatat(dirfd(dir), entry->d_name, &st, 0) == 0 && S_ISREG(st.st_mode))
			bytes += (uint64_t)MIN(st.st_size, st.st_blocks * 512);
	(void)closedir(dir);
	return bytes;
}

static bool is_at_rest(void *arg)
{
	return !reclaim_is_busy(host->reclaim) &&
	       reclaim_usage(host->reclaim).allocated <= *(uint64_t *)arg;
}

/* Wait until the background work has ended with packs of at most so many bytes. */
static void wait_for(uint64_t bytes)
{
	reclaim_hurry(host->reclaim);
	assert_true(host_wait(host, (struct eventcount_limits){.timeout_ms = 60000}, is_at_rest,
			      &bytes));
	assert_true(disk_bytes() <= bytes + 8192);
}

static void close_folder(void)
{
	host_close(host);
	host = NULL;
}

static void reopen(bool without_index)
{
	close_folder();
	if (without_index)
		OK(host_forget_index(crashfix_store()));
	OK(crashfix_open(&host));
}

static void flip_bit(uint64_t addr)
{
	char name[FDIO_NUMBER_LEN];
	uint8_t byte;

	fdio_number(name, (uint32_t)(addr >> 32));
	auto_fd dir = open_packs();
	auto_fd fd = openat(dir, name, O_RDWR | O_CLOEXEC);
	OK(fdio_read(fd, &byte, 1, addr & UINT32_MAX));
	byte ^= 1;
	OK(fdio_write(fd, &(struct iovec){&byte, 1}, 1, addr & UINT32_MAX));
}

/* ---- crashes ---- */

static bool passes_fsck(void)
{
	uint64_t sound, damaged;

	return !files_pack_verify(host->files, NULL, &sound, &damaged) && !damaged;
}

/* The store must be whole with its index, after another rewrite, and with a new index. */
static bool recovers(void *arg, size_t calls, bool power_cut)
{
	(void)arg;
	(void)calls;
	witness_begin(NULL);
	/* A power cut may tear the header of a void.  That counts as damage until the next rewrite.
	 */
	if (crashfix_open(&host) || !is_complete() || (!power_cut && !passes_fsck()))
		return false;
	if (reclaim_now(host->reclaim) || !is_complete() || !passes_fsck())
		return false;
	close_folder();
	return !host_forget_index(crashfix_store()) && !crashfix_open(&host) && is_complete();
}

static size_t count_calls(const char *prefix)
{
	size_t count = 0;

	for (size_t k = 0; k < witness_count(); k++)
		count += strncmp(witness_describe(k), prefix, strlen(prefix)) == 0;
	return count;
}

/* Record the work on a dead pack, a sparse one that takes two batches, and the last one. */
static struct exploration record_rewrite(void)
{
	const unsigned first_dead = put(6000), tail = put(2000);

	OK(packs_roll(files_packs(host->files)));
	const unsigned whole_pack = put(9000);

	OK(packs_roll(files_packs(host->files)));
	(void)put(70000);
	const unsigned middle = put(12000);

	(void)put(70000);
	const unsigned end = put(3000);

	reopen(false);
	const size_t from = witness_count();

	for (unsigned k = 0; k < block_count; k++)
		if (k == first_dead || k == tail || k == whole_pack || k == middle || k == end)
			drop(k, true);
	reclaim_set_limits(host->reclaim, UINT64_C(1) << 20, UINT64_MAX); /* small batches */
	OK(reclaim_now(host->reclaim));
	assert_int_equal(reclaim_usage(host->reclaim).dead, 0);
	close_folder();
	assert_int_equal(count_calls("unlink packs/"), 3);
	assert_true(count_calls("truncate packs/00000003") >= 2);
	return (struct exploration){.from = from,
				    .to = witness_count(),
				    .check = recovers,
				    .random_cuts = getenv("PEERFS_FULL") ? 40 : 1};
}

static void test_every_step_with_holes(void **state)
{
	const struct exploration x = record_rewrite();
	const int states = crashfix_explore(&x);

	(void)state;
	print_message("%zu calls, %d states\n", x.to - x.from, states);
	assert_true(count_calls("punch packs/") > 0);
	assert_true(states > 0);
}

static void test_every_step_without_holes(void **state)
{
	(void)state;
	witness_refuse_holes(true);
	struct exploration x = record_rewrite();

	x.random_cuts--;
	assert_true(crashfix_explore(&x) > 0);
}

/* The explorer must notice if the copies, or the name of their pack, are not synced. */
static void test_missing_sync_is_noticed(void **state)
{
	struct exploration x = record_rewrite();

	(void)state;
	x.quiet = true;
	x.from = x.to;
	witness_ignore_syncs("packs/00000004");
	assert_int_equal(crashfix_explore(&x), -1);
	witness_ignore_syncs("packs");
	assert_int_equal(crashfix_explore(&x), -1);
	witness_ignore_syncs(NULL);
	assert_true(crashfix_explore(&x) > 0);
}

/* ---- the record of the packs' size ---- */

static bool has_lost_block(void)
{
	struct pack_piece b;

	for (unsigned k = 0; k < block_count; k++)
		if (!dropped[k] && locate(k, &b) && !is_sound(&b))
			return true;
	return false;
}

static bool starts_without_scan(void)
{
	struct files *files;

	OK(files_open(crashfix_store(), &files));
	const bool is_trusted = packs_are_trusted(files_packs(files));

	files_close(files);
	return is_trusted;
}

/* Remove a pack or its second half.  Returns false if there is nothing to lose. */
static bool lose(uint32_t pack, bool is_whole)
{
	char name[FDIO_NUMBER_LEN];
	uint64_t size = 0;

	fdio_number(name, pack);
	auto_fd dir = open_packs();
	auto_fd fd = openat(dir, name, O_RDWR | O_CLOEXEC);

	if (fd < 0 || fdio_size(fd, &size) || !size)
		return false;
	return (is_whole ? unlinkat(dir, name, 0) : ftruncate(fd, (off_t)size / 2)) == 0;
}

struct loss {
	uint32_t pack;
	bool is_whole;
};

/* The start must demand a scan, or leave no row of a lost block. */
static bool has_no_hidden_loss(void *arg, size_t calls, bool power_cut)
{
	(void)arg;
	(void)calls;
	(void)power_cut;
	witness_begin(NULL);
	return !starts_without_scan() || (!crashfix_open(&host) && !has_lost_block());
}

static bool notices_loss(void *arg, size_t calls, bool power_cut)
{
	const struct loss *loss = arg;

	witness_begin(NULL);
	return !lose(loss->pack, loss->is_whole) || has_no_hidden_loss(NULL, calls, power_cut);
}

static bool needs_no_scan(void *arg, size_t calls, bool power_cut)
{
	(void)arg;
	(void)calls;
	(void)power_cut;
	witness_begin(NULL);
	return starts_without_scan();
}

static void test_no_crash_hides_a_lost_pack(void **state)
{
	struct exploration x = record_rewrite();
	struct loss loss;

	(void)state;
	x.check = notices_loss;
	x.arg = &loss;
	x.random_cuts--;
	for (loss.pack = 1; loss.pack <= 4; loss.pack++) {
		loss.is_whole = loss.pack % 2 == 0;
		assert_true(crashfix_explore(&x) > 0);
		loss.is_whole = !loss.is_whole;
		assert_true(!getenv("PEERFS_FULL") || crashfix_explore(&x) > 0);
	}
}

/* A pack that came back after its removal would make up for the loss of one of the same size. */
static void test_no_crash_exchanges_equal_packs(void **state)
{
	struct loss loss = {.pack = 3, .is_whole = true};
	struct exploration x = {.check = notices_loss, .arg = &loss};

	(void)state;
	for (unsigned k = 0; k < 3; k++) {
		OK(packs_roll(files_packs(host->files)));
		(void)put(3000);
	}
	drop(0, false);
	OK(index_flush(host->index));
	x.from = witness_count();
	OK(packs_remove(files_packs(host->files), 2));
	x.to = witness_count();
	close_folder();
	assert_true(crashfix_explore(&x) > 0);
}

/* Each change of the packs is followed by crashes, before the daemon does anything else. */
static void test_a_crash_needs_no_scan(void **state)
{
	struct packs *packs = files_packs(host->files);
	size_t calls[4];

	(void)state;
	OK(packs_roll(packs));
	OK(packs_sync(packs));
	for (unsigned k = 0; k < 3; k++)
		(void)put(20000);
	OK(packs_roll(packs));
	assert_true(packs_are_trusted(packs));
	const size_t rolled = witness_count();

	OK(packs_sync(packs));
	calls[0] = witness_count();
	OK(packs_free(packs, &(struct pack_piece){blocks[0].addr, blocks[0].len, blocks[0].name}, 1,
		      UINT64_MAX));
	calls[1] = witness_count();
	OK(packs_truncate(packs, blocks[1].addr + blocks[1].len));
	calls[2] = witness_count();
	OK(packs_remove(packs, 2));
	calls[3] = witness_count();
	close_folder();
	assert_true(count_calls("punch packs/") > 0);
	for (size_t k = 0; k < ARRAY_LEN(calls); k++) {
		const struct exploration x = {
			.from = calls[k], .to = calls[k], .check = needs_no_scan, .random_cuts = 4};

		assert_true(crashfix_explore(&x) > 0);
	}
	witness_restore(rolled, NULL); /* A killed daemon needs no flush. */
	witness_begin(NULL);
	assert_true(starts_without_scan());
}

/* Releases up to 0.5.0 never write the record, and 0.6.0 does so only when it stops. */
static void test_an_outdated_record_needs_a_scan(void **state)
{
	auto_fd store = open(crashfix_store(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_free char *record = NULL;
	size_t len;

	(void)state;
	witness_begin(NULL);
	for (unsigned change = 0; change < 3; change++) {
		struct packs *packs = files_packs(host->files);
		const unsigned first = put(2000);

		drop(put(2000), false);
		OK(packs_roll(packs));
		packs_trust(packs);
		free(record);
		OK(fdio_slurp(store, SIZE_RECORD_FILE, 64, &record, &len));
		if (change == 0)
			OK(packs_roll(packs));
		if (change == 1)
			OK(packs_truncate(packs, blocks[first].addr + blocks[first].len));
		if (change == 2)
			OK(packs_remove(packs, (uint32_t)(blocks[first].addr >> 32)));
		close_folder();
		assert_true(starts_without_scan());
		OK(fdio_replace(store, SIZE_RECORD_FILE, (struct bytes){(uint8_t *)record, len},
				0600));
		assert_false(starts_without_scan());
		OK(crashfix_open(&host));
	}
}

/* The daemon goes on working after a start, and may be killed before its scan has ended. */
static void test_a_loss_stays_unrecorded_until_the_scan(void **state)
{
	(void)state;
	witness_begin(NULL);
	for (unsigned k = 0; k < 2; k++) {
		OK(packs_roll(files_packs(host->files)));
		(void)put(3000);
	}
	close_folder();
	assert_true(lose(2, true));
	OK(crashfix_open(&host));
	OK(packs_roll(files_packs(host->files)));
	close_folder();
	assert_false(starts_without_scan());
}

static void test_no_crash_forgets_the_result_of_a_scan(void **state)
{
	struct exploration x = {.check = has_no_hidden_loss};

	(void)state;
	for (unsigned k = 0; k < 2; k++) {
		OK(packs_roll(files_packs(host->files)));
		(void)put(3000);
	}
	close_folder();
	witness_begin(NULL);
	assert_true(lose(2, true));
	witness_begin(crashfix_store());
	OK(crashfix_open(&host));
	assert_true(has_lost_block());
	x.from = witness_count();
	host_lock(host);
	OK(hostprobe_job.run(host));
	host_unlock(host);
	x.to = witness_count();
	assert_true(packs_are_trusted(files_packs(host->files)));
	close_folder();
	assert_true(crashfix_explore(&x) > 0);
}

/* ---- the index's sorted runs ---- */

/* A rebuild would hide a missing flush, so the index must open as it is. */
static bool recovers_without_rebuild(void *arg, size_t calls, bool power_cut)
{
	struct aside_path dir;
	struct index *index;

	(void)arg;
	(void)calls;
	(void)power_cut;
	witness_begin(NULL);
	if (index_open(aside_join(&dir, crashfix_store(), "index"), SCHEMA_VERSION, NULL, NULL,
		       &index))
		return false;
	index_close(index);
	return !crashfix_open(&host) && is_complete() && !index_merge(host->index) && is_complete();
}

/* Leave runs, young rows and a tombstone.  Blocks 0 and 1 are in runs, and block 2 is young. */
static void prepare_merge(void)
{
	(void)put(100);
	(void)put(100);
	OK(index_merge(host->index));
	(void)put(100);
	drop(0, false);
	reopen(false);
}

static void test_every_step_of_a_merge(void **state)
{
	struct exploration x = {.check = recovers_without_rebuild,
				.random_cuts = getenv("PEERFS_FULL") ? 10 : 0};

	(void)state;
	prepare_merge();
	x.from = witness_count();
	OK(index_merge(host->index));
	close_folder();
	x.to = witness_count();
	assert_true(count_calls("unlink index/") >= 2);
	const int states = crashfix_explore(&x);

	print_message("%zu calls, %d states\n", x.to - x.from, states);
	assert_true(states > 0);
	x.quiet = true;
	x.from = x.to;
	witness_ignore_syncs("index/"); /* the runs, but not their directory */
	assert_int_equal(crashfix_explore(&x), -1);
}

/* Merge while the n-th call of a kind fails.  Returns false if there are fewer calls. */
static bool merge_with_failure(enum witness_failure what, uint64_t n)
{
	witness_again();
	OK(crashfix_open(&host));
	witness_fail(what, n);
	const enum err e = index_merge(host->index);
	const bool has_failed = witness_failed();

	witness_fail(FAIL_NOTHING, 0);
	assert_true(!e || has_failed);
	if (!files_broken(host->files))
		assert_true(is_complete());
	reopen(false);
	assert_true(is_complete());
	close_folder();
	return has_failed;
}

static void test_every_failing_call_of_a_merge(void **state)
{
	static const struct {
		enum witness_failure what;
		uint64_t stride;
	} kinds[] = {{FAIL_WRITE, 3}, {FAIL_SYNC, 3}, {FAIL_ROOM, 201}, {FAIL_MEMORY, 41}};

	(void)state;
	prepare_merge();
	close_folder();
	witness_begin(NULL);
	witness_begin(crashfix_store());
	for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
		uint64_t n = 1;

		while (merge_with_failure(kinds[k].what, n))
			n += getenv("PEERFS_FULL") ? 1 : kinds[k].stride;
		assert_true(n > 1);
	}
}

/* A rewrite of packs changes rows that are in runs. */
static void test_rewrite_with_runs(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 20; k++)
		(void)put(3000);
	OK(index_merge(host->index));
	for (unsigned k = 0; k < 20; k += 2)
		drop(k, true);
	OK(reclaim_now(host->reclaim));
	reopen(false);
	for (unsigned k = 0; k < 20; k++)
		assert_int_equal(locate(k, &(struct pack_piece){0}), k % 2);
	assert_true(is_complete());
}

/* ---- the model of crashes ---- */

static bool has_old_or_new(void *arg, size_t calls, bool power_cut)
{
	auto_fd dir = open(crashfix_store(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	char *text;
	size_t len;

	(void)power_cut;
	if (fdio_slurp(dir, "note", 16, &text, &len))
		return false;
	return strcmp(text, "new") == 0 || (calls < *(size_t *)arg && strcmp(text, "old") == 0);
}

/* The model of a rename: it needs the sync of the file before it, and of the directory after it. */
static void test_rename_is_modelled(void **state)
{
	auto_fd dir = open(crashfix_store(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct exploration x = {.check = has_old_or_new, .arg = &x.to, .quiet = true};

	(void)state;
	close_folder();
	OK(fdio_replace(dir, "note", bytes_text("old"), 0600));
	x.from = witness_count();
	OK(fdio_replace(dir, "note", bytes_text("new"), 0600));
	x.to = witness_count();
	assert_true(crashfix_explore(&x) > 2);
	x.to--; /* as if the call had returned before its last sync */
	assert_int_equal(crashfix_explore(&x), -1);
	x.to++;
	witness_ignore_syncs(strchr(witness_describe(x.from), ' ') + 1);
	assert_int_equal(crashfix_explore(&x), -1);
}

/* ---- space ---- */

static void test_request_reports_what_it_returned(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 200; k++)
		(void)put(1500);
	const struct reclaim_usage before = reclaim_usage(host->reclaim);

	assert_int_equal(before.allocated, disk_bytes());
	OK(reclaim_now(host->reclaim));
	assert_int_equal(reclaim_usage(host->reclaim).returned, before.returned);
	for (unsigned k = 0; k < 200; k += 10)
		drop(k, true);
	assert_int_equal(reclaim_usage(host->reclaim).live, before.live - 20 * (PACK_HEAD + 1500));
	OK(reclaim_now(host->reclaim));
	const struct reclaim_usage after = reclaim_usage(host->reclaim);

	assert_int_equal(after.returned - before.returned, 20 * (PACK_HEAD + 1500));
	assert_int_equal(after.allocated, disk_bytes());
	assert_int_equal(after.dead, 0);
	assert_true(is_complete());
}

static void test_space_of_earlier_runs_is_found(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 20; k++)
		(void)put(20000);
	for (unsigned k = 1; k < 20; k++)
		drop(k, false);
	reopen(false);
	reclaim_set_limits(host->reclaim, 0, 0);
	wait_for(live_bytes() + FIXTURE_BYTES);
	reopen(true);
	assert_true(is_complete());
}

/* A dense pack is left alone, except to stay within the cache size. */
static void test_cache_size_is_kept(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 300; k++)
		(void)put(3000);
	for (unsigned k = 0; k < 300; k += 14)
		drop(k, true);
	const uint64_t size = live_bytes() * 16 / 15;

	wait_for(UINT32_MAX);
	assert_int_equal(packs_last(files_packs(host->files)), 1);
	assert_true(disk_bytes() > size);
	reclaim_set_limits(host->reclaim, size, 0);
	wait_for(size);
	assert_true(is_complete());
}

/* Replace 5 % of the blocks on each day.  The packs stay small, and the copying stays bounded. */
static void test_churn_without_holes(void **state)
{
	const unsigned live = 400, days = getenv("PEERFS_FULL") ? 180 : 30;
	struct rng rng;

	(void)state;
	witness_begin(NULL);
	witness_refuse_holes(true);
	rng_init_number(&rng, 1);
	while (block_count < live)
		(void)put(3000);
	for (unsigned day = 0; day < days; day++) {
		for (unsigned changed = 0; changed < live / 20;) {
			const unsigned k = (unsigned)rng_below(&rng, block_count);

			if (dropped[k])
				continue;
			drop(k, true);
			(void)put(3000);
			changed++;
		}
		wait_for((live_bytes() + FIXTURE_BYTES) * 6 / 5);
	}
	assert_true(usage_totals(packs_usage(files_packs(host->files))).written <
		    (uint64_t)block_count * 3000 * 6);
	assert_true(is_complete());
}

/* ---- what a rewrite must leave ---- */

static void test_old_addresses_are_followed(void **state)
{
	const unsigned moved = put(5000), gone = put(50000);
	uint8_t *bytes = malloc(50000);
	struct pack_piece now;
	struct hash name;

	(void)state;
	drop(gone, true);
	OK(reclaim_now(host->reclaim));
	assert_true(locate(moved, &now) && now.addr != blocks[moved].addr);
	OK(outgoing_read_block(host, blocks[moved], bytes));
	hash_blake((struct bytes){bytes, 5000}, &name);
	assert_memory_equal(&name, &blocks[moved].name, sizeof(name));
	assert_int_equal(outgoing_read_block(host, blocks[gone], bytes), ERR_NOENT);
	free(bytes);

	const struct piece stale = {.addr = blocks[moved].addr,
				    .entry = {.name = name, .stored = 5000}};

	assert_true(hostscrub_unreadable(host, &stale)); /* so the reader maps its range again */
	assert_true(is_complete());
}

/* Reads do not use the header, so its block is live whatever the header says. */
static void test_block_with_damaged_header_is_moved(void **state)
{
	(void)state;
	for (unsigned at = 1; at <= PACK_HEAD; at += 3) {
		const unsigned kept = put(2000);

		flip_bit(blocks[kept].addr - at);
		drop(put(20000), true);
		OK(reclaim_now(host->reclaim));
		assert_int_equal(reclaim_usage(host->reclaim).dead, 0);
		assert_true(is_complete());
	}
}

/* The damage may be a passing fault, and the block may be the last copy. */
static void test_damaged_block_stays(void **state)
{
	const unsigned bad = put(2000);
	struct pack_piece b;

	(void)state;
	flip_bit(blocks[bad].addr + 7);
	drop(put(50000), true);
	OK(reclaim_now(host->reclaim));
	assert_false(locate(bad, &b));
	OK(reclaim_now(host->reclaim));
	flip_bit(blocks[bad].addr + 7);
	reopen(true);
	assert_true(is_complete());
}

/* A block has no row between its write and the step that reports it. */
static void test_block_in_flight_stays(void **state)
{
	struct mark mark;

	(void)state;
	marks_begin(&host->marks, &mark);
	const unsigned late = put(2000);

	drop(late, false);
	drop(put(50000), true);
	OK(reclaim_now(host->reclaim));
	host_lock(host);
	OK(mapping_put_piece(index_kv(host->index), &blocks[late].name, SEAL_CHUNK,
			     blocks[late].addr, 2000));
	host_unlock(host);
	dropped[late] = false;
	marks_end(&host->marks, &mark);
	OK(reclaim_now(host->reclaim));
	assert_int_equal(reclaim_usage(host->reclaim).dead, 0);
	assert_true(is_complete());
}

static enum err lock_folder(void *arg)
{
	(void)arg;
	host_lock(host);
	return ERR_OK;
}

static void unlock_folder(void *arg)
{
	(void)arg;
	host_unlock(host);
}

/* Blocks that are dropped during a rewrite may become one void, which must not be cut in two. */
static void test_void_is_not_cut(void **state)
{
	const atomic_bool cancel = false;
	const struct rewrite_folder folder = {.files = host->files,
					      .index = host->index,
					      .marks = &host->marks,
					      .node = host->node,
					      .lock = lock_folder,
					      .unlock = unlock_folder};
	struct rewrite *rewrite;
	uint64_t copied = 0;

	(void)state;
	for (unsigned k = 0; k < 3; k++)
		(void)put(2000);
	OK(packs_roll(files_packs(host->files)));
	(void)put(2000);
	OK(rewrite_begin(&folder, 1, &cancel, &rewrite));
	drop(1, false);
	drop(2, false);
	OK(index_flush(host->index));
	struct pack_piece voids[] = {blocks[1], blocks[2]};

	OK(packs_free(files_packs(host->files), voids, ARRAY_LEN(voids), UINT64_MAX));
	assert_int_equal(rewrite_step(rewrite, 1, &copied), ERR_AGAIN);
	rewrite_end(rewrite);
	assert_true(passes_fsck());
	assert_true(is_complete());
}

/* The disk fills at some byte of the work.  The next request finishes it. */
static void test_full_disk_loses_nothing(void **state)
{
	(void)state;
	for (uint64_t room = 1; room < 16000; room += 1499) {
		(void)put(700);
		drop(put(3000), true);
		witness_fail(FAIL_ROOM, room);
		const enum err e = reclaim_now(host->reclaim);

		assert_true(e == ERR_OK || e == ERR_NOSPC);
		witness_fail(FAIL_NOTHING, 0);
		assert_true(is_complete());
		OK(reclaim_now(host->reclaim));
		assert_int_equal(reclaim_usage(host->reclaim).dead, 0);
	}
	reopen(true);
	assert_true(is_complete());
}

/* Store 40 blocks, drop every step-th, and return the number of flushes that free them. */
static size_t flushes_to_free(uint32_t len, unsigned step)
{
	const unsigned first = block_count;

	OK(packs_roll(files_packs(host->files)));
	for (unsigned k = 0; k < 40; k++)
		(void)put(len);
	OK(packs_roll(files_packs(host->files))); /* The last pack has other flushes too. */
	char flush[64];

	(void)snprintf(flush, sizeof(flush), "sync packs/%08x",
		       (unsigned)(blocks[first].addr >> 32));
	reopen(false);
	reclaim_stop(host->reclaim); /* so that it takes all blocks at once */
	const size_t before = count_calls(flush);

	for (unsigned k = first; k < block_count; k += step)
		drop(k, true);
	OK(reclaim_drain(host->reclaim));
	return count_calls(flush) - before;
}

/* A save waits for a running flush, in which each distant header costs a hard disk a seek. */
static void test_scattered_blocks_are_freed_in_batches(void **state)
{
	(void)state;
	assert_int_equal(flushes_to_free(1 << 20, 2), 3);
	assert_int_equal(flushes_to_free(1 << 20, 1), 1);
	assert_int_equal(flushes_to_free(10000, 2), 1);
}

static int setup(void **state)
{
	(void)state;
	block_count = 0;
	crashfix_make();
	witness_begin(crashfix_store());
	OK(crashfix_open(&host));
	crashfix_show(host, tree, sizeof(tree));
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	close_folder();
	witness_refuse_holes(false);
	witness_ignore_syncs(NULL);
	witness_begin(NULL);
	crashfix_remove();
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_every_step_with_holes),
		TEST(test_every_step_without_holes),
		TEST(test_missing_sync_is_noticed),
		TEST(test_no_crash_hides_a_lost_pack),
		TEST(test_no_crash_exchanges_equal_packs),
		TEST(test_a_crash_needs_no_scan),
		TEST(test_an_outdated_record_needs_a_scan),
		TEST(test_a_loss_stays_unrecorded_until_the_scan),
		TEST(test_no_crash_forgets_the_result_of_a_scan),
		TEST(test_every_step_of_a_merge),
		TEST(test_every_failing_call_of_a_merge),
		TEST(test_rewrite_with_runs),
		TEST(test_rename_is_modelled),
		TEST(test_request_reports_what_it_returned),
		TEST(test_space_of_earlier_runs_is_found),
		TEST(test_cache_size_is_kept),
		TEST(test_churn_without_holes),
		TEST(test_old_addresses_are_followed),
		TEST(test_block_with_damaged_header_is_moved),
		TEST(test_damaged_block_stays),
		TEST(test_block_in_flight_stays),
		TEST(test_void_is_not_cut),
		TEST(test_scattered_blocks_are_freed_in_batches),
		TEST(test_full_disk_loses_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
