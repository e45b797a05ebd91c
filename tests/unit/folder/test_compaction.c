// SPDX-License-Identifier: MIT
/*
 * test_compaction.c - a compacted journal says the same as the original, and stays small
 *
 * Random operations run on a real store.  Its state is compared across a compaction, each time
 * after deleting the index.  Files stay open throughout, so the snapshots have drafts.
 */
#include "base/rng.h"
#include "codec/manifest.h"
#include "floorfix.h"
#include "folder/host_impl.h"
#include "folder/jobs/hostjournal.h"
#include "os/fdio.h"
#include "os/machine.h"
#include "os/paths.h"
#include "os/rand.h"
#include "replica/content/work.h"
#include "replica/db/schema.h"
#include "replica/node_impl.h"
#include "replica/transfer/mapping.h"
#include "store/journal.h"
#include "store/run.h"
#include <dirent.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
/* cmocka needs the headers above */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal(call, ERR_OK)
#define FILE_MAX (3u << 20) /* has manifest nodes */
#define HANDLES 3
#define DIRS 4

static char top[64], store[80];
static struct sign_pair device;
static struct host_config config = {.store = store, .device = &device, .device_name = "tester"};
static struct host *host;
static struct rng rng;
static uint8_t buffer[FILE_MAX];
static uint64_t handles[HANDLES];
static struct inode_id dirs[DIRS];

static atomic_bool is_memory_small;
static thread_local unsigned run_searches;

typeof(machine_memory) __real_machine_memory, __wrap_machine_memory;
uint64_t __wrap_machine_memory(void)
{
	return is_memory_small ? 1024 : __real_machine_memory();
}

typeof(run_next) __real_run_next, __wrap_run_next;
enum err __wrap_run_next(const struct run *run, struct run_reader *reader, struct bytes key,
			 bool beyond, struct block_row *ret)
{
	run_searches++;
	return __real_run_next(run, reader, key, beyond, ret);
}

static const char *in_store(const char *name)
{
	static char path[160];

	(void)snprintf(path, sizeof(path), "%s/%s", store, name);
	return path;
}

static void begin(bool is_private, uint64_t seed)
{
	paths_remove(store);
	config.is_private = is_private;
	rng_init_number(&rng, seed);
	memset(handles, 0, sizeof(handles));
	for (unsigned k = 0; k < DIRS; k++)
		dirs[k] = INODE_ROOT;
	OK(host_found(store, &device, "tester", "test"));
	OK(host_open(&config, &host));
}

/* Restart without an index.  Open files and their drafts are handed over. */
static void restart(void)
{
	struct wr files = {0};

	host_hand_over(host, &files);
	OK(host_forget_index(store));
	config.files = wr_view(&files);
	OK(host_open(&config, &host));
	config.files = (struct bytes){0};
	wr_fini(&files);
}

static uint64_t compact(void)
{
	uint64_t freed;

	OK(hostjournal_compact(host, &freed));
	return freed;
}

static uint64_t journal_size(void)
{
	return journal_bytes(files_journal(host->files));
}

static enum err refuse_committed(void *arg, struct work *take)
{
	const bool committed = take->cut;

	(void)arg;
	work_free(take);
	return committed ? ERR_BUSY : ERR_OK;
}

static bool is_ingested(void *arg)
{
	host_lock(host);
	const enum err e = work_load(index_kv(host->index), refuse_committed, arg);

	host_unlock(host);
	return !e;
}

static void wait_for_ingestion(void)
{
	const struct eventcount_limits limits = {.timeout_ms = 60000};

	assert_true(host_wait(host, limits, is_ingested, NULL));
}

/* ---- operations ---- */

static struct inode_id find(struct inode_id dir, const char *name)
{
	struct shown s;

	host_lock(host);
	const enum err e = view_lookup(node_view(host->node), dir, bytes_text(name), &s);

	host_unlock(host);
	return e ? (struct inode_id){0, 0} : s.id;
}

static struct inode_id make(struct inode_id dir, const char *name, enum inode_type type)
{
	struct event ev = {.kind = EV_MAKE};

	ev.make.dir = dir;
	ev.make.name = bytes_text(name);
	ev.make.what = (struct make){.type = type, .mode = 0755};
	return host_step(host, &ev) ? find(dir, name) : ev.make.inode;
}

static uint64_t open_file(struct inode_id inode, bool write)
{
	struct event ev = {.kind = EV_OPEN, .open = {.inode = inode, .write = write}};

	return host_step(host, &ev) ? 0 : ev.open.file;
}

static void write_bytes(uint64_t file, uint64_t offset, size_t len)
{
	struct event ev = {.kind = EV_WRITE};

	rng_bytes(&rng, buffer, len);
	OK(host_data(host, (struct bytes){buffer, len}, &ev));
	ev.write.file = file;
	ev.write.off = offset;
	OK(host_step(host, &ev));
}

static void save(struct inode_id dir, const char *name, size_t len)
{
	const uint64_t file = open_file(make(dir, name, TYPE_FILE), true);

	if (!file)
		return;
	write_bytes(file, 0, len);
	OK(host_release(host, file, true));
}

static void remove_name(enum event_kind kind, struct inode_id dir, const char *name)
{
	(void)!host_step(host, &(struct event){.kind = kind, .name = {dir, bytes_text(name)}});
}

static void change_name(struct inode_id dir, const char *name, const char *to, bool link)
{
	struct event ev = {.kind = link ? EV_LINK : EV_RENAME};
	const struct inode_id to_dir = dirs[rng_below(&rng, DIRS)];

	if (link) {
		ev.link.inode = find(dir, name);
		ev.link.dir = to_dir;
		ev.link.name = bytes_text(to);
	} else {
		ev.rename.from_dir = dir;
		ev.rename.from = bytes_text(name);
		ev.rename.to_dir = to_dir;
		ev.rename.to = bytes_text(to);
	}
	(void)!host_step(host, &ev);
}

static void use_handle(uint64_t *file, struct inode_id dir, const char *name)
{
	if (!*file)
		*file = open_file(make(dir, name, TYPE_FILE), true);
	if (*file)
		write_bytes(*file, rng_below(&rng, 9000), 1 + rng_below(&rng, 3000));
	if (*file && rng_below(&rng, 5) == 0) {
		OK(host_release(host, *file, true));
		*file = 0;
	}
}

/* Many of these fail, for example because the name is taken. */
static void operate(void)
{
	const struct inode_id dir = dirs[rng_below(&rng, DIRS)];
	const char name[] = {(char)('a' + rng_below(&rng, 4)), 0};
	const char other[] = {(char)('a' + rng_below(&rng, 4)), 0};
	const uint64_t what = rng_below(&rng, 100);

	if (what < 30)
		save(dir, name, 1 + rng_below(&rng, what ? 4000 : FILE_MAX));
	else if (what < 50)
		use_handle(&handles[rng_below(&rng, HANDLES)], dir, name);
	else if (what < 72)
		change_name(dir, name, other, what < 57);
	else if (what < 92)
		remove_name(what < 84 ? EV_UNLINK : EV_RMDIR, dir, name);
	else
		dirs[1 + rng_below(&rng, DIRS - 1)] = make(dir, name, TYPE_DIR);
}

/* ---- the state ---- */

static void describe_contents(struct wr *to, uint64_t file)
{
	uint32_t len = 0;

	OK(host_read(host, file, 0, sizeof(buffer), 0, true, buffer, &len));
	wr_u64(to, hash_xxh((struct bytes){buffer, len}, len));
}

static void describe_tree(struct wr *to)
{
	struct inode_id queue[256] = {INODE_ROOT};

	for (size_t k = 0, count = 1; k < count; k++) {
		struct shown s = {.name_len = 0}, last = s;
		struct node_stat st = {0};

		for (;; last = s) {
			host_lock(host);
			const enum err e = view_next(node_view(host->node), queue[k],
						     (struct bytes){last.name, last.name_len}, &s);
			const enum err stat = e ? e : node_stat(host->node, s.id, 0, &st);

			host_unlock(host);
			if (e == ERR_NOENT)
				break;
			OK(stat);
			wr_raw(to, s.name, s.name_len);
			ids_key_inode(to, s.id);
			wr_u32(to, st.a.mode);
			wr_u32(to, st.a.nlink);
			assert_true(count < ARRAY_LEN(queue));
			if (s.type == TYPE_DIR) {
				queue[count++] = s.id;
				continue;
			}
			const uint64_t file = open_file(s.id, false);

			wr_u64(to, (uint64_t)st.a.mtime_ns);
			describe_contents(to, file);
			OK(host_release(host, file, false));
		}
	}
}

static enum err add_row(void *to, struct bytes key, struct bytes value)
{
	wr_bytes(to, key);
	wr_bytes(to, value);
	return ERR_OK;
}

static enum err count_row(void *count, struct bytes key, struct bytes value)
{
	(void)key, (void)value;
	++*(uint64_t *)count;
	return ERR_OK;
}

static uint64_t count_rows(uint8_t table)
{
	uint64_t count = 0;

	host_lock(host);
	OK(kv_each(host->node->kv, (struct bytes){&table, 1}, count_row, &count));
	host_unlock(host);
	return count;
}

static struct wr describe(void)
{
	struct wr state = {0};

	wait_for_ingestion();
	describe_tree(&state);
	for (unsigned k = 0; k < HANDLES; k++)
		if (handles[k])
			describe_contents(&state, handles[k]);
	host_lock(host);
	OK(kv_each(index_kv(host->index), bytes_text("N"), add_row, &state));
	host_unlock(host);
	if (config.is_private)
		return state;
	wr_u64(&state, count_rows(TABLE_HISTORY));
	host_lock(host);
	OK(kv_each(index_kv(host->index), bytes_text("k"), add_row, &state));
	host_unlock(host);
	return state;
}

static void assert_state(struct wr *expected)
{
	struct wr state = describe();

	assert_true(bytes_equal(wr_view(&state), wr_view(expected)));
	wr_fini(&state);
	wr_fini(expected);
}

/* ---- tests ---- */

static void compare_random_runs(bool is_private)
{
	for (uint64_t seed = 1; seed <= (getenv("PEERFS_FULL") ? 100 : 2); seed++) {
		begin(is_private, seed);
		for (unsigned round = 0; round < 4; round++) {
			for (unsigned k = 0; k < 120; k++) {
				operate();
				if (k == 40 && round % 2) /* while versions are being ingested */
					(void)compact();
				if (k == 80)
					OK(host_step(host, &(struct event){.kind = EV_CUT}));
			}
			wait_for_ingestion();
			restart();
			struct wr before = describe();

			(void)compact();
			restart();
			assert_state(&before);
		}
		for (unsigned k = 0; k < HANDLES; k++)
			OK(handles[k] ? host_release(host, handles[k], true) : ERR_OK);
		host_close(host);
	}
}

static void test_the_state_is_the_same(void **state)
{
	(void)state;
	compare_random_runs(false);
}

static void test_the_state_of_ignored_files_is_the_same(void **state)
{
	(void)state;
	compare_random_runs(true);
}

static void operate_times(unsigned count)
{
	while (count--)
		operate();
	wait_for_ingestion();
}

static void close_handles(void)
{
	for (unsigned k = 0; k < HANDLES; k++)
		OK(handles[k] ? host_release(host, handles[k], true) : ERR_OK);
	memset(handles, 0, sizeof(handles));
}

static bool has_floor_above(void *floor)
{
	host_tick(host);
	host_lock(host);
	const bool has = node_floor_number(host->node) > *(uint64_t *)floor &&
			 !node_floor_is_busy(host->node);

	host_unlock(host);
	return has;
}

/* Open files keep drafts and unpublished records across the floor's entry. */
static void truncate_and_compare(unsigned round, uint64_t *records_held)
{
	uint64_t floor = floorfix_number(host);
	struct node_counts counts;

	operate_times(60);
	close_handles();
	assert_true(host_settle(host, 60000) && floorfix_truncate(host, FLOORFIX_NEVER));
	assert_int_equal(floorfix_number(host), floor);
	operate_times(30);
	if (round & 1)
		(void)compact();
	operate_times(10);
	OK(floorfix_request(host, 0));
	assert_true(floorfix_wait(host, has_floor_above, &floor));
	host_lock(host);
	node_counts(host->node, &counts);
	host_unlock(host);
	*records_held += counts.records_held;
	operate_times(round & 2 ? 20 : 0);
	struct wr live = {0}, replayed = {0};

	describe_tree(&live);
	restart();
	describe_tree(&replayed);
	assert_true(bytes_equal(wr_view(&live), wr_view(&replayed)));
	wr_fini(&live);
	wr_fini(&replayed);
	struct wr before = describe();

	(void)compact();
	restart();
	assert_state(&before);
}

static void test_the_state_is_the_same_after_a_truncation(void **state)
{
	const uint64_t seeds_min = getenv("PEERFS_FULL") ? 100 : 2;
	uint64_t records_held = 0;

	(void)state;
	/* Timers decide whether a record is still held, so a slow machine needs more seeds. */
	for (uint64_t seed = 1; seed <= (records_held ? seeds_min : 100); seed++) {
		begin(false, seed);
		for (unsigned round = 0; round < 4; round++)
			truncate_and_compare(round, &records_held);
		close_handles();
		host_close(host);
	}
	assert_true(records_held > 0);
}

static void test_a_new_index_knows_the_blocks_and_uses_within_the_floor(void **state)
{
	(void)state;
	config.policy.working_set_days = 1;
	begin(false, 1);
	host_tick(host);
	for (unsigned k = 0; k < 2; k++) { /* one version is only in the history */
		save(INODE_ROOT, "small", 5000);
		save(INODE_ROOT, "large", FILE_MAX);
		assert_true(host_settle(host, 60000));
		(void)compact();
	}
	const uint64_t known = count_rows(TABLE_KNOWN), uses = count_rows(TABLE_USED);
	const uint64_t versions = floorfix_versions(host);

	assert_true(known > 32 && uses == 4);
	assert_true(floorfix_truncate(host, 0));
	for (unsigned compactions = 0; compactions < 2; compactions++) {
		restart();
		assert_int_equal(count_rows(TABLE_KNOWN), known);
		assert_int_equal(count_rows(TABLE_USED), uses);
		assert_int_equal(floorfix_versions(host), versions);
		(void)compact();
	}
	host_close(host);
	config.policy.working_set_days = 0;
}

static size_t count_segments(void)
{
	DIR *dir = opendir(in_store("segments"));
	size_t count = 0;

	assert(dir);
	for (const struct dirent *entry; (entry = readdir(dir));)
		count += entry->d_name[0] != '.';
	(void)closedir(dir);
	return count;
}

static uint64_t checkpoint_size(void)
{
	struct checkpoint_status status;

	host_lock(host);
	node_checkpoint_status(host->node, &status);
	host_unlock(host);
	return status.base_bytes;
}

static void set_attribute(size_t len)
{
	struct event ev = {.kind = EV_XATTR};

	rng_bytes(&rng, buffer, len);
	ev.xattr.inode = INODE_ROOT;
	ev.xattr.key = bytes_text("user.k");
	ev.xattr.value = (struct bytes){buffer, len};
	OK(host_step(host, &ev));
	assert_true(host_settle(host, 60000));
}

static void test_a_truncated_journal_does_not_grow(void **state)
{
	uint64_t size[3];

	(void)state;
	begin(false, 1);
	for (unsigned round = 0; round < ARRAY_LEN(size); round++) {
		for (unsigned k = 0; k < (round == 2 ? 200 : 2); k++) {
			set_attribute(60000);
			if (k % 20 == 0) { /* for the entries of a start */
				host_close(host);
				OK(host_open(&config, &host));
			}
		}
		set_attribute(1);
		(void)compact();
		assert_true(round < 2 || count_segments() > 2);
		assert_true(floorfix_truncate(host, 0));
		(void)compact();
		size[round] = journal_size() - checkpoint_size();
	}
	assert_int_equal(size[2], size[1]);
	assert_in_range(count_segments(), 1, 2);
	assert_int_equal(count_rows(TABLE_ARRIVAL), 0);
	host_close(host);
}

static void test_the_journal_of_ignored_files_follows_them(void **state)
{
	uint64_t size[2];

	(void)state;
	begin(true, 1);
	for (unsigned round = 0; round < 2; round++) {
		for (unsigned k = 0; k < (round ? 300 : 3); k++) {
			save(INODE_ROOT, "lock", 100);
			change_name(INODE_ROOT, "lock", "replaced", false);
			save(INODE_ROOT, "rewritten", 100);
			wait_for_ingestion();
		}
		(void)compact();
		size[round] = journal_size();
	}
	assert_in_range(size[1], size[0] - 100, size[0] + 100);
	host_close(host);
}

static enum err drop_row(void *kv, struct bytes key, struct bytes value)
{
	(void)value;
	return kv_del(kv, key);
}

static void test_collected_blocks_do_not_come_back(void **state)
{
	(void)state;
	begin(false, 1);
	save(INODE_ROOT, "large", FILE_MAX);
	assert_true(host_settle(host, 60000));
	(void)compact();
	restart();
	const uint64_t nodes = count_rows(TABLE_NODE);

	assert_true(nodes > 0 && count_rows(TABLE_KNOWN) > 16);
	host_lock(host);
	OK(kv_each(index_kv(host->index), bytes_text("N"), drop_row, index_kv(host->index)));
	OK(kv_each(index_kv(host->index), bytes_text("k"), drop_row, index_kv(host->index)));
	host_unlock(host);
	assert_true(compact() > 16 * ENTRY_BYTES);
	restart();
	assert_int_equal(count_rows(TABLE_NODE), nodes); /* from their blocks, while those exist */
	host_close(host);
	paths_remove(in_store("packs"));
	assert_int_equal(mkdir(in_store("packs"), 0700), 0);
	OK(host_forget_index(store));
	OK(host_open(&config, &host));
	assert_int_equal(count_rows(TABLE_NODE) + count_rows(TABLE_KNOWN), 0);
	host_close(host);
}

static void drop_table(const char *table)
{
	host_lock(host);
	OK(kv_each(index_kv(host->index), bytes_text(table), drop_row, index_kv(host->index)));
	host_unlock(host);
}

static void test_a_large_index_is_searched_only_for_a_purge(void **state)
{
	(void)state;
	is_memory_small = true;
	begin(false, 1);
	save(INODE_ROOT, "large", FILE_MAX);
	assert_true(host_settle(host, 60000));
	(void)compact();
	const uint64_t known = count_rows(TABLE_KNOWN), with_nodes = journal_size();

	OK(index_merge(host->index));
	run_searches = 0;
	(void)compact();
	assert_int_equal(run_searches, 0);
	assert_true(journal_size() > with_nodes - ENTRY_BYTES);
	restart();
	assert_int_equal(count_rows(TABLE_KNOWN), known);

	OK(index_merge(host->index));
	drop_table("N");
	drop_table("k");
	OK(index_flush(host->index));
	assert_true(compact() > 16 * ENTRY_BYTES); /* the nodes */
	OK(hostjournal_erase(host)); /* the fingerprints */
	restart();
	assert_int_equal(count_rows(TABLE_KNOWN), 0);
	host_close(host);
	is_memory_small = false;
}

static void test_the_choice_of_lookups(void **state)
{
	/* The columns: a large index; nothing has changed; a new floor; collected blocks; both. */
	static const char *const rows[] = {[REVIEW_IF_DUE] = "nnyyy",
					   [REVIEW_THOROUGH] = "nyyyy",
					   [REVIEW_EVERY_BYTE] = "yyyyy"};

	(void)state;
	for (enum review review = 0; review < ARRAY_LEN(rows); review++) {
		for (unsigned bits = 0; bits < 8; bits++) {
			const struct hostjournal_facts facts = {.review = review,
								.index_fits_memory = bits & 4,
								.has_new_floor = bits & 1,
								.may_have_collected = bits & 2};

			assert_int_equal(hostjournal_needs_lookups(&facts),
					 rows[review][bits < 4 ? 0 : bits - 3] == 'y');
		}
	}
}

static enum err compare_with_block(void *arg, struct bytes key, struct bytes value)
{
	const struct node_io *io = &host->node->config.io;
	struct hash name;
	uint8_t kind, *plain;
	uint64_t addr;
	uint32_t stored;
	size_t len;
	const uint64_t sum = hash_xxh(value, 0); /* the next lookup ends the loan of the value */

	memcpy(name.b, key.at + 1, HASH_LEN);
	OK(mapping_piece(index_kv(host->index), &name, &addr, &kind, &stored));
	OK(io->open_node(io->arg, &name, addr, stored, &plain, &len));
	assert_int_equal(hash_xxh((struct bytes){plain, len}, 0), sum);
	free(plain);
	name.b[0] ^= 1;
	assert_int_equal(io->open_node(io->arg, &name, addr, stored, &plain, &len), ERR_DAMAGED);
	++*(unsigned *)arg;
	return ERR_OK;
}

static void read_nodes_from_packs(bool is_private)
{
	unsigned nodes = 0;

	begin(is_private, 1);
	assert_true(host->node->config.io.open_node != NULL);
	save(INODE_ROOT, "large", FILE_MAX);
	assert_true(host_settle(host, 60000));
	host_lock(host);
	OK(kv_each(index_kv(host->index), bytes_text("N"), compare_with_block, &nodes));
	host_unlock(host);
	assert_true(nodes > 0);
	host_close(host);
}

/* The collector needs this after a compaction has dropped the plaintext of a stored node. */
static void test_a_manifest_node_can_be_read_from_its_pack(void **state)
{
	(void)state;
	read_nodes_from_packs(false);
	read_nodes_from_packs(true);
}

static void flip_byte(const char *path, off_t at)
{
	auto_fd fd = open(path, O_RDWR | O_CLOEXEC);
	uint8_t byte;

	assert_int_equal(pread(fd, &byte, 1, at), 1);
	byte ^= 1;
	assert_int_equal(pwrite(fd, &byte, 1, at), 1);
}

/* A step reserves several MiB while a bundle waits for an earlier one. */
/* The job has started during the compaction of "peerfs gc", and gets its turn afterwards. */
static void test_a_waiting_job_does_not_compact_again(void **state)
{
	(void)state;
	begin(false, 1);
	(void)make(INODE_ROOT, "dir", TYPE_DIR);
	(void)compact();
	struct segments *segments = journal_segments(files_journal(host->files));
	const uint64_t horizon = segments_state(segments).horizon;

	host_lock(host);
	const enum err e = hostjournal_job.run(host);

	host_unlock(host);
	OK(e);
	assert_int_equal(segments_state(segments).horizon, horizon);
	host_close(host);
}

static void test_space_for_a_large_step_is_given_back(void **state)
{
	struct stat st;

	(void)state;
	begin(false, 1);
	host_lock(host);
	OK(files_journal_room(host->files, 8U << 20));
	host_unlock(host);
	(void)compact();
	assert_int_equal(stat(in_store("journal"), &st), 0);
	assert_in_range(st.st_blocks * 512, 0, 3U << 20);
	host_close(host);
}

/* The checksum of a write is needed for as long as its draft is, however old that is. */
static void test_an_old_draft_is_still_verified(void **state)
{
	struct wr files = {0};
	uint32_t len;

	(void)state;
	begin(false, 1);
	const uint64_t file = open_file(make(INODE_ROOT, "open", TYPE_FILE), true);
	const uint64_t segment = files_data_segment(host->files);
	char name[32];

	write_bytes(file, 0, 5000);
	for (unsigned k = 0; k < 3; k++) {
		for (unsigned n = 0; n < 20; n++)
			write_bytes(file, 5000, 10);
		assert_true(compact() > 500);
	}
	host_hand_over(host, &files);
	(void)snprintf(name, sizeof(name), "data/%08x", (unsigned)segment);
	flip_byte(in_store(name), 2000);
	OK(host_forget_index(store));
	config.files = wr_view(&files);
	OK(host_open(&config, &host));
	config.files = (struct bytes){0};
	OK(host_read(host, file, 5000, 10, 0, true, buffer, &len));
	assert_int_equal(host_read(host, file, 0, 10, 0, true, buffer, &len), ERR_DAMAGED);
	host_hand_over(host, &files);
	wr_fini(&files);
}

static void test_damage_is_reported_and_nothing_is_cut(void **state)
{
	static const char segment[] = "segments/0000000000000000";

	(void)state;
	begin(false, 1);
	save(INODE_ROOT, "file", 100);
	assert_true(host_settle(host, 60000));
	(void)compact();
	struct wr before = describe();

	host_close(host);
	for (unsigned k = 0; k < 4; k++) {
		const char *file = k < 3 ? segment : "journal";
		const off_t at = k < 3 ? (off_t)k * 17 : 34; /* the journal's first frame */

		flip_byte(in_store(file), at);
		paths_remove(in_store("index"));
		assert_int_equal(host_open(&config, &host), ERR_DAMAGED);
		flip_byte(in_store(file), at);
	}
	OK(host_open(&config, &host));
	assert_state(&before);
	host_close(host);
}

static void test_a_damaged_header_is_reconstructed(void **state)
{
	(void)state;
	begin(false, 1);
	for (off_t at = 0; at < 28; at += 9) {
		save(INODE_ROOT, "file", 100);
		assert_true(host_settle(host, 60000));
		(void)compact();
		struct wr before = describe();

		host_close(host);
		flip_byte(in_store("journal"), at);
		paths_remove(in_store("index"));
		OK(host_open(&config, &host));
		assert_state(&before);
	}
	host_close(host);
}

static int setup(void **state)
{
	static const uint8_t seed[32] = {1, 2, 3};

	(void)state;
	report_level(REPORT_ERROR);
	rand_init();
	sign_pair_init(&device, seed);
	(void)snprintf(top, sizeof(top), "%s/peerfs-compaction-XXXXXX",
		       access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
	if (!mkdtemp(top))
		return -1;
	(void)snprintf(store, sizeof(store), "%s/store", top);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	paths_remove(top);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_state_is_the_same),
		cmocka_unit_test(test_the_state_of_ignored_files_is_the_same),
		cmocka_unit_test(test_the_state_is_the_same_after_a_truncation),
		cmocka_unit_test(test_a_new_index_knows_the_blocks_and_uses_within_the_floor),
		cmocka_unit_test(test_a_truncated_journal_does_not_grow),
		cmocka_unit_test(test_the_journal_of_ignored_files_follows_them),
		cmocka_unit_test(test_collected_blocks_do_not_come_back),
		cmocka_unit_test(test_a_large_index_is_searched_only_for_a_purge),
		cmocka_unit_test(test_the_choice_of_lookups),
		cmocka_unit_test(test_a_manifest_node_can_be_read_from_its_pack),
		cmocka_unit_test(test_a_waiting_job_does_not_compact_again),
		cmocka_unit_test(test_space_for_a_large_step_is_given_back),
		cmocka_unit_test(test_an_old_draft_is_still_verified),
		cmocka_unit_test(test_damage_is_reported_and_nothing_is_cut),
		cmocka_unit_test(test_a_damaged_header_is_reconstructed),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
