// SPDX-License-Identifier: MIT
/* test_hostpatch.c - a patch gives exactly its block, and only between devices that have the keys
 */
#include "base/cleanup.h"
#include "folder/hostpatch.h"
#include "hostfix.h"
#include "replica/parts/keeping/node_pieces.h"
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)

constexpr size_t PAGE = 4096;
constexpr size_t OLD_BYTES = 24 * PAGE;

static unsigned shared_keys; /* The peer has the keys of so many further blocks. */
static bool is_over_limit;

typeof(node_pieces_shares_key) __wrap_node_pieces_shares_key;
bool __wrap_node_pieces_shares_key(struct node *, uint64_t, uint32_t epoch)
{
	assert_int_equal(epoch, ROSTER_FIRST_EPOCH);
	if (!shared_keys)
		return false;
	shared_keys--;
	return true;
}

typeof(node_pieces_charge_patch) __wrap_node_pieces_charge_patch;
bool __wrap_node_pieces_charge_patch(struct node *, uint64_t, uint32_t)
{
	return !is_over_limit;
}

static uint8_t old[OLD_BYTES];
static struct patch_request request; /* Its base is the stored block of old. */
static struct wr block, message;

static void seal_block(struct bytes plain, struct hash *ret_name)
{
	static uint8_t nonce[SEAL_NONCE];
	struct seal_keys keys;

	nonce[0]++;
	wr_reset(&block);
	OK(host_keys(host, ROSTER_FIRST_EPOCH, &keys));
	OK(pool_seal(&block, &keys, &host->folder, SEAL_CHUNK, plain, nonce));
	hash_blake(wr_view(&block), ret_name);
}

/* Store a base, and seal a block that is the same except for one page. */
static int prepare(void **)
{
	static uint8_t edited[OLD_BYTES];
	struct event ev = {.kind = EV_PIECE, .piece.kind = SEAL_CHUNK};
	static struct rng rng;
	static uint64_t seed;

	rng_init_number(&rng, ++seed);
	for (size_t k = 0; k < OLD_BYTES; k++) {
		old[k] = (uint8_t)rng_below(&rng, 256);
		edited[k] = k / PAGE == 5 ? (uint8_t)rng_below(&rng, 256) : old[k];
	}
	seal_block(BYTES_OF(old), &ev.piece.name);
	ev.piece.stored = (uint32_t)block.len;
	OK(host_store_block(host, &ev, wr_view(&block)));
	request.bases = (struct patch_bases){1, {ev.piece.name}};
	seal_block(BYTES_OF(edited), &request.name);
	shared_keys = UINT_MAX;
	is_over_limit = false;
	return 0;
}

static bool make(struct patch *ret)
{
	struct wire_message m;

	wr_reset(&message);
	if (!hostpatch_make(host, 1, &request, wr_view(&block), &message))
		return false;
	OK(wire_decode(wr_view(&message), &m));
	*ret = m.patch;
	return true;
}

static bool rebuilds(const struct patch *patch)
{
	auto_wr rebuilt = {0};
	const bool has_worked = hostpatch_rebuild(host, 1, patch, &rebuilt);

	assert_true(has_worked ? bytes_equal(wr_view(&rebuilt), wr_view(&block)) : !rebuilt.len);
	return has_worked;
}

static void test_a_patch_costs_the_changed_bytes(void **)
{
	struct patch patch = {0};

	assert_true(make(&patch) && rebuilds(&patch));
	assert_in_range(message.len, PAGE, PAGE + PAGE / 4);
	seal_block((struct bytes){old + 16 * PAGE, 8 * PAGE}, &request.name);
	assert_true(make(&patch) && rebuilds(&patch));
	assert_int_equal(patch.difference.len, 9); /* It is a range of the base. */
	for (size_t k = 0; k < OLD_BYTES; k++)
		old[k] ^= 0xff;
	seal_block(BYTES_OF(old), &request.name);
	assert_false(make(&patch));
}

static void test_a_wrong_result_is_not_used(void **)
{
	struct patch patch = {0};

	assert_true(make(&patch));
	patch.nonce[1] ^= 1;
	assert_false(rebuilds(&patch));
	patch.nonce[1] ^= 1;
	message.at[message.len - PAGE / 2] ^= 1; /* one of the new bytes */
	assert_false(rebuilds(&patch));
}

static void test_lost_bases(void **)
{
	static const struct hash lost = {{1}};
	struct patch patch = {0};

	request.bases = (struct patch_bases){2, {lost, request.bases.at[0]}};
	assert_true(make(&patch) && rebuilds(&patch));
	assert_int_equal(patch.bases.count, 1);
	patch.bases = request.bases;
	assert_false(rebuilds(&patch));
	request.bases.count = 1;
	assert_false(make(&patch));
}

static void test_the_peer_needs_every_key(void **)
{
	struct patch patch = {0};

	for (unsigned keys = 0; keys <= 2; keys++) { /* that of the block, and that of the base */
		shared_keys = keys;
		assert_int_equal(make(&patch), keys == 2);
	}
	for (unsigned keys = 0; keys <= 1; keys++) {
		shared_keys = keys;
		assert_int_equal(rebuilds(&patch), keys == 1);
	}
}

static void test_only_the_sender_limits_its_work(void **)
{
	struct patch patch = {0};

	assert_true(make(&patch));
	is_over_limit = true;
	assert_true(rebuilds(&patch));
	assert_false(make(&patch));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_a_patch_costs_the_changed_bytes, prepare),
		cmocka_unit_test_setup(test_a_wrong_result_is_not_used, prepare),
		cmocka_unit_test_setup(test_lost_bases, prepare),
		cmocka_unit_test_setup(test_the_peer_needs_every_key, prepare),
		cmocka_unit_test_setup(test_only_the_sender_limits_its_work, prepare),
	};
	const int failed = cmocka_run_group_tests(tests, hostfix_open, hostfix_close);

	wr_fini(&block);
	wr_fini(&message);
	return failed;
}
