// SPDX-License-Identifier: MIT
/* test_versions.c - listing a file's versions lets other requests have the folder's lock */
#include "base/rng.h"
#include "daemon/rpc/method.h"
#include "hostfix.h"
#include "replica/db/schema.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define VERSIONS 3
#define CHUNKS 700 /* of the file, with a hole after each */
#define PAGE 4096
#define STRIDE (UINT64_C(1) << 20)
#define FILE_BYTES ((CHUNKS - 1) * STRIDE + PAGE)

static struct rng rng;

/* The lookups of chunks by this thread.  A turn lasts while it keeps the lock. */
static _Thread_local struct {
	bool is_on;
	uint64_t turn;
	unsigned in_turn, most_in_turn, total;
} lookups;

__typeof__(kv_get) __real_kv_get, __wrap_kv_get;
enum err __wrap_kv_get(struct kv *kv, struct bytes key, struct bytes *ret)
{
	if (lookups.is_on && key.at[0] == TABLE_PIECE) {
		lookups.in_turn = lookups.turn == host->went ? lookups.in_turn + 1 : 1;
		lookups.turn = host->went;
		lookups.most_in_turn = MAX(lookups.most_in_turn, lookups.in_turn);
		lookups.total++;
	}
	return __real_kv_get(kv, key, ret);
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
	uint8_t page[PAGE];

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
	lookups.is_on = true;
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

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(one_turn_looks_at_part_of_one_version)};

	return cmocka_run_group_tests(tests, hostfix_open, hostfix_close);
}
