// SPDX-License-Identifier: MIT
/* test_bucket_claim.c - at most one store has a prefix, whatever fails and whoever comes between */
#include "codec/bucket_format.h"
#include "fake_objects.h"
#include "folder/bucket/bucket_claim.h"
#include "os/rand.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal(call, ERR_OK)

static _Atomic uint64_t generations[4];
static const struct bucket_claim alpha = {
	.folder = {"one folder"}, .device = {"alpha"}, .token = "a", .generation = &generations[0]};
static const struct bucket_claim copy_of_alpha = {
	.folder = {"one folder"}, .device = {"alpha"}, .token = "a", .generation = &generations[1]};
static const struct bucket_claim beta = {
	.folder = {"one folder"}, .device = {"beta"}, .token = "b", .generation = &generations[2]};
static const struct bucket_claim other = {
	.folder = {"another"}, .device = {"beta"}, .token = "c", .generation = &generations[3]};
static struct fake_objects *bucket;
static struct objects *objects;
static char problem[OBJECTS_PROBLEM_MAX];

static int set_up(void **state)
{
	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(generations); k++)
		generations[k] = 0;
	bucket = fake_objects_new();
	objects = fake_objects_connect(bucket);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	objects_free(objects);
	fake_objects_free(bucket);
	return 0;
}

static void start_again(void)
{
	(void)tear_down(NULL);
	(void)set_up(NULL);
}

static enum err take(const struct bucket_claim *who, bool take_over)
{
	return bucket_claim_take(objects, who, take_over, problem);
}

static enum err check(const struct bucket_claim *who)
{
	return bucket_claim_check(objects, who, problem);
}

static uint64_t writes(void)
{
	return fake_objects_requests(bucket, FAKE_PUT | FAKE_REMOVE);
}

static void test_a_second_store_is_refused_without_a_write(void **state)
{
	(void)state;
	OK(take(&alpha, false));
	OK(take(&alpha, false));
	const uint64_t before = writes();

	assert_int_equal(take(&beta, false), ERR_BUSY);
	assert_non_null(strstr(problem, "(616c7068) has used this prefix for "));
	assert_non_null(strstr(problem, "--take-over"));
	assert_int_equal(writes(), before);
	const uint64_t requests = fake_objects_requests(bucket, FAKE_ALL);

	OK(check(&alpha));
	assert_int_equal(fake_objects_requests(bucket, FAKE_ALL), requests + 1);
	assert_false(fake_objects_contain(bucket, bytes_text("alpha")));
	assert_false(fake_objects_contain(bucket, bytes_text("one folder")));
}

static void test_a_take_over_ends_the_other_claim(void **state)
{
	(void)state;
	OK(take(&alpha, false));
	OK(take(&beta, true));
	assert_int_equal(check(&alpha), ERR_BUSY);
	assert_int_equal(take(&alpha, false), ERR_BUSY);
	OK(bucket_claim_release(objects, &alpha, problem));
	OK(check(&beta));
	OK(bucket_claim_identify(objects, &beta.folder, problem));
}

static void test_another_folder_is_refused_until_the_prefix_is_empty(void **state)
{
	(void)state;
	OK(take(&alpha, false));
	OK(objects_put(objects, "packs/00", bytes_text("x"), 1000));
	assert_int_equal(take(&other, true), ERR_EXIST);
	OK(bucket_claim_release(objects, &alpha, problem));
	assert_int_equal(take(&other, true), ERR_EXIST);
	OK(take(&beta, false));
	fake_objects_lose(bucket, "packs/00");
	OK(bucket_claim_release(objects, &beta, problem));
	assert_int_equal(fake_objects_count(bucket, ""), 0);
	OK(take(&other, false));
}

static void test_a_lost_marker_does_not_let_another_folder_in(void **state)
{
	(void)state;
	OK(take(&alpha, false));
	OK(objects_put(objects, "log/00", bytes_text("x"), 1000));
	fake_objects_lose(bucket, "folder");
	assert_int_equal(take(&other, true), ERR_EXIST);
	OK(take(&beta, true));
	OK(bucket_claim_identify(objects, &beta.folder, problem));
}

static void test_a_newer_format_is_refused(void **state)
{
	uint8_t marker[BUCKET_FORMAT_MARKER_LEN + 8] = {0};

	(void)state;
	bucket_format_marker(&alpha.folder, marker);
	bytes_put_u32(marker + 4, BUCKET_FORMAT_VERSION + 1);
	OK(objects_put(objects, "folder", BYTES_OF(marker), 1000));
	assert_int_equal(take(&alpha, true), ERR_VERSION);
	assert_non_null(strstr(problem, "Upgrade peerfs"));
	assert_int_equal(writes(), 1);
}

/* Returns false if the claim needed fewer requests. */
static bool fail_nth(uint64_t n, enum fake_when when, bool take_over)
{
	start_again();
	if (take_over)
		OK(take(&beta, false));
	fake_objects_fail_nth(bucket, FAKE_ALL, n, when, ERR_UNREACHABLE);
	const enum err e = take(&alpha, take_over);

	if (!fake_objects_has_failed(bucket))
		return false;
	assert_int_equal(e, ERR_UNREACHABLE);
	assert_true(problem[0]);
	assert_int_equal(check(&alpha), ERR_BUSY);
	OK(take(&alpha, take_over));
	assert_int_equal(fake_objects_count(bucket, "owner/"), 1);
	return true;
}

static void test_a_failed_claim_is_withdrawn_and_can_be_repeated(void **state)
{
	(void)state;
	for (unsigned variant = 0; variant < 4; variant++) {
		uint64_t n = 1;

		while (fail_nth(n, variant & 1 ? FAKE_AFTER : FAKE_BEFORE, variant & 2))
			n++;
		assert_true(n > 6);
	}
}

/* A connection that lets beta make a whole claim before one of alpha's requests. */
static struct {
	struct objects_ops ops;
	const struct objects_ops *real;
	unsigned countdown;
	enum err beta;
} race;

static void before_request(void)
{
	if (race.countdown && --race.countdown == 0)
		race.beta = take(&beta, false);
}

static enum err race_put(struct objects *o, const char *name, struct bytes data, uint32_t ms)
{
	before_request();
	return race.real->put(o, name, data, ms);
}

static enum err race_list(struct objects *o, const char *start, objects_show *show, void *arg,
			  uint32_t ms)
{
	before_request();
	return race.real->list(o, start, show, arg, ms);
}

static void test_of_two_concurrent_claims_one_succeeds(void **state)
{
	unsigned beta_wins = 0, n = 0;

	(void)state;
	do {
		start_again();
		race.real = objects->ops;
		race.ops = *race.real;
		race.ops.put = race_put;
		race.ops.list = race_list;
		race.countdown = ++n;
		race.beta = ERR_BUSY;
		objects->ops = &race.ops;
		const enum err e = take(&alpha, false);

		objects->ops = race.real;
		assert_int_equal(e, race.beta ? ERR_OK : ERR_BUSY);
		OK(check(e ? &beta : &alpha));
		assert_int_equal(fake_objects_count(bucket, "owner/"), 1);
		beta_wins += !race.beta;
	} while (!race.countdown);
	assert_in_range(beta_wins, 2, n - 2);
}

static void test_a_renewal_stops_the_other_copy_of_a_store(void **state)
{
	(void)state;
	OK(take(&alpha, false));
	OK(bucket_claim_renew(objects, &copy_of_alpha, problem));
	OK(check(&copy_of_alpha));
	assert_int_equal(check(&alpha), ERR_BUSY);
	assert_int_equal(bucket_claim_renew(objects, &alpha, problem), ERR_BUSY);
	assert_int_equal(take(&alpha, false), ERR_BUSY);
	OK(bucket_claim_release(objects, &alpha, problem));
	OK(check(&copy_of_alpha));

	OK(take(&alpha, true));
	OK(check(&alpha));
	assert_int_equal(check(&copy_of_alpha), ERR_BUSY);
	assert_int_equal(fake_objects_count(bucket, "owner/"), 2);
	*alpha.generation = 0; /* a restart */
	OK(check(&alpha));
	OK(bucket_claim_release(objects, &alpha, problem));
	assert_int_equal(fake_objects_count(bucket, ""), 0);
}

static void test_a_take_over_removes_a_renewed_claim(void **state)
{
	(void)state;
	OK(take(&alpha, false));
	OK(bucket_claim_renew(objects, &alpha, problem));
	assert_int_equal(take(&beta, false), ERR_BUSY);
	OK(take(&beta, true));
	assert_int_equal(fake_objects_count(bucket, "owner/"), 1);
	assert_int_equal(check(&alpha), ERR_BUSY);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_second_store_is_refused_without_a_write),
		TEST(test_a_take_over_ends_the_other_claim),
		TEST(test_another_folder_is_refused_until_the_prefix_is_empty),
		TEST(test_a_lost_marker_does_not_let_another_folder_in),
		TEST(test_a_newer_format_is_refused),
		TEST(test_a_failed_claim_is_withdrawn_and_can_be_repeated),
		TEST(test_of_two_concurrent_claims_one_succeeds),
		TEST(test_a_renewal_stops_the_other_copy_of_a_store),
		TEST(test_a_take_over_removes_a_renewed_claim),
	};

	rand_init();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
