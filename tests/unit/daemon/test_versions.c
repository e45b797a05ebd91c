// SPDX-License-Identifier: MIT
/* test_versions.c - reading the history lets other requests have the folder's lock */
#include "base/rng.h"
#include "codec/hlc.h"
#include "daemon/rpc/method.h"
#include "hostfix.h"
#include "replica/db/schema.h"
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define VERSIONS 3
#define CHUNKS 700 /* of the file, with a hole after each */
#define NAMES 300
#define PAGE 4096
#define STRIDE (UINT64_C(1) << 20)
#define FILE_BYTES ((CHUNKS - 1) * STRIDE + PAGE)

static struct rng rng;

/* The lookups by this thread.  A turn lasts while it keeps the lock. */
static thread_local struct lookups {
	bool is_on, counts_only_chunks, counts_searches;
	uint64_t turn;
	unsigned in_turn, most_in_turn, total;
} lookups;

static void count_lookup(struct bytes key)
{
	if (lookups.is_on && (!lookups.counts_only_chunks || key.at[0] == TABLE_PIECE)) {
		lookups.in_turn = lookups.turn == host->went ? lookups.in_turn + 1 : 1;
		lookups.turn = host->went;
		lookups.most_in_turn = MAX(lookups.most_in_turn, lookups.in_turn);
		lookups.total++;
	}
}

typeof(kv_get) __real_kv_get, __wrap_kv_get;
enum err __wrap_kv_get(struct kv *kv, struct bytes key, struct bytes *ret)
{
	count_lookup(key);
	return __real_kv_get(kv, key, ret);
}

typeof(kv_has) __real_kv_has, __wrap_kv_has;
enum err __wrap_kv_has(struct kv *kv, struct bytes key)
{
	count_lookup(key);
	return __real_kv_has(kv, key);
}

typeof(kv_next_from) __real_kv_next_from, __wrap_kv_next_from;
enum err __wrap_kv_next_from(struct kv *kv, const struct kv_from *from, struct bytes *key,
			     struct bytes *value)
{
	if (lookups.counts_searches)
		count_lookup(from->key);
	return __real_kv_next_from(kv, from, key, value);
}

static bool is_saved(void *inode)
{
	host_lock(host);
	const bool is_written = node_is_written(host_node(host), *(struct inode_id *)inode);

	host_unlock(host);
	return !is_written;
}

/* Write that many scattered pages, and wait for the new version. */
static void save(struct inode_id inode, unsigned pages)
{
	struct event open = {.kind = EV_OPEN, .open = {.inode = inode, .write = true}};
	static uint8_t page[PAGE];

	OK(host_step(host, &open));
	for (unsigned k = 0; k < pages; k++) {
		struct event write = {.kind = EV_WRITE,
				      .write = {.file = open.open.file, .off = k * STRIDE}};

		rng_bytes(&rng, page, sizeof(page));
		OK(host_write(host, inode, BYTES_OF(page), &write));
	}
	OK(host_release(host, open.open.file, true));
	assert_true(
		host_wait(host, (struct eventcount_limits){.timeout_ms = 60000}, is_saved, &inode));
}

static void one_turn_looks_at_part_of_one_version(void **state)
{
	struct event make = {.kind = EV_MAKE,
			     .make = {.dir = INODE_ROOT,
				      .name = bytes_text("f"),
				      .what = {.type = TYPE_FILE, .mode = 0644}}};
	struct folder folder = {.name = "test", .host = host};
	struct asked request = {.path = "test/f", .folder = &folder};

	(void)state;
	rng_init_number(&rng, 1);
	OK(host_step(host, &make));
	for (unsigned k = 0; k < VERSIONS; k++)
		save(make.make.inode, k ? 1 : CHUNKS);

	request.rest = strchr(request.path, '/');
	assert_string_equal(versions_methods[0].name, "versions");
	lookups = (struct lookups){.is_on = true, .counts_only_chunks = true};
	assert_int_equal(versions_methods[0].run(&request), EXIT_DONE);
	lookups.is_on = false;

	for (size_t k = 0; k < VERSIONS; k++) {
		const json_t *version =
			json_array_get(json_object_get(request.result, "versions"), k);

		assert_int_equal(field_number(version, "size"), FILE_BYTES);
		assert_int_equal(field_number(version, "local"), FILE_BYTES);
	}
	json_decref(request.result);
	assert_true(lookups.total >= VERSIONS * CHUNKS);
	assert_in_range(lookups.most_in_turn, 1, CHUNKS - 1);
}

static struct inode_id make_directory(struct inode_id parent, const char *name)
{
	struct event make = {.kind = EV_MAKE,
			     .make = {.dir = parent,
				      .name = bytes_text(name),
				      .what = {.type = TYPE_DIR, .mode = 0755}}};

	OK(host_step(host, &make));
	return make.make.inode;
}

static void one_turn_skips_few_later_names(void **state)
{
	const struct inode_id dir = make_directory(INODE_ROOT, "d");
	struct folder folder = {.name = "test", .host = host};
	struct asked request = {.path = "test/d", .folder = &folder};
	char name[16];

	(void)state;
	(void)make_directory(dir, "old");
	const uint64_t moment = hlc_last_of_ms(host_wall_ms(host));

	while (hlc_last_of_ms(host_wall_ms(host)) == moment)
		(void)sched_yield();
	for (unsigned k = 0; k < NAMES; k++) {
		(void)snprintf(name, sizeof(name), "new%u", k);
		(void)make_directory(dir, name);
	}

	request.rest = strchr(request.path, '/');
	request.parameters = json_pack("{s:I}", "at", (json_int_t)moment);
	assert_string_equal(versions_methods[1].name, "past");
	lookups = (struct lookups){.is_on = true};
	assert_int_equal(versions_methods[1].run(&request), EXIT_DONE);
	lookups.is_on = false;

	const json_t *entries = json_object_get(request.result, "entries");

	assert_int_equal(json_array_size(entries), 1);
	assert_string_equal(field_text(json_array_get(entries, 0), "name"), "old");
	assert_false(field_flag(request.result, "more"));
	json_decref(request.result);
	json_decref(request.parameters);
	assert_true(lookups.total >= NAMES);
	assert_in_range(lookups.most_in_turn, 1, NAMES / 4);
}

/* Return the newest change of a path, and count the lookups for it. */
static json_t *newest_change(const char *path)
{
	struct folder folder = {.name = "test", .host = host};
	json_auto_t *parameters = json_pack("{s:i}", "since_ms", 0);
	struct asked request = {.path = path,
				.rest = strchr(path, '/'),
				.folder = &folder,
				.parameters = parameters};

	lookups = (struct lookups){.is_on = true, .counts_searches = true};
	assert_int_equal(change_walk_methods[0].run(&request), EXIT_DONE);
	lookups.is_on = false;
	json_auto_t *result = request.result;

	return json_incref(json_array_get(json_object_get(result, "changes"), 0));
}

/* Create an empty file without a name and link it, as an adoption does. */
static void adopt_file(struct inode_id dir, const char *name)
{
	char unnamed[32];

	(void)snprintf(unnamed, sizeof(unnamed), NAME_UNNAMED_PREFIX "%s", name);
	struct event make = {.kind = EV_MAKE,
			     .make = {.dir = dir,
				      .name = bytes_text(unnamed),
				      .what = {.type = TYPE_FILE, .mode = 0644, .unnamed = true},
				      .open = true,
				      .write = true}};

	OK(host_step(host, &make));
	struct event link = {.kind = EV_LINK, .link = {make.make.inode, dir, bytes_text(name)}};

	OK(host_step(host, &link));
	OK(host_release(host, make.make.file, true));
}

static void changes_of_a_name_skip_its_unrelated_siblings(void **state)
{
	const struct inode_id dir = make_directory(INODE_ROOT, "wide");
	struct event rename = {.kind = EV_RENAME,
			       .rename = {dir, dir, bytes_text("old"), bytes_text("new")}};
	char name[16];

	(void)state;
	(void)make_directory(dir, "old");
	for (unsigned k = 0; k < NAMES; k++) {
		(void)snprintf(name, sizeof(name), "%u", k);
		adopt_file(dir, name);
	}
	OK(host_step(host, &rename));
	json_auto_t *arrival = newest_change("test/wide/new");

	assert_in_range(lookups.total, 1, NAMES / 4);
	assert_string_equal(field_text(arrival, "path"), "test/wide/old");
	assert_string_equal(field_text(arrival, "to"), "test/wide/new");
	json_auto_t *departure = newest_change("test/wide/old");

	assert_true(json_equal(departure, arrival));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_turn_looks_at_part_of_one_version),
		cmocka_unit_test(one_turn_skips_few_later_names),
		cmocka_unit_test(changes_of_a_name_skip_its_unrelated_siblings),
	};

	return cmocka_run_group_tests(tests, hostfix_open, hostfix_close);
}
