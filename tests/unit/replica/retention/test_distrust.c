// SPDX-License-Identifier: MIT
/* test_distrust.c - nothing relies on the copies of a member that was revoked in another folder */
#include "base/duration.h"
#include "brakefix.h"
#include "pair_steps.h"
#include "replica/parts/copies/census.h"
#include "replica/parts/copies/node_loss.h"
#include "replica/parts/keeping/node_distrust.h"
#include "replica/parts/keeping/node_receipts.h"
#include "replica/parts/keeping/node_vouch.h"

static struct pair p;
static struct side *const desk = &p.a, *const laptop = &p.b;
static struct inode_id file;
static uint8_t contents[2 * PAIR_CHUNK] = {1, [PAIR_CHUNK] = 2};

static void step(struct side *s, struct event ev)
{
	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

static void hold(struct side *s, enum event_kind how)
{
	step(s, (struct event){.kind = how, .hold = {.inode = INODE_ROOT, .yes = true}});
	pair_steps_pass(&p, 20);
}

/* Tell a device to distrust one other device, or none. */
static void distrust(struct side *s, const struct side *other)
{
	struct event ev = {.kind = EV_DISTRUST};

	if (other) {
		ev.distrust.devices = &other->config.device.pub;
		ev.distrust.count = 1;
	}
	step(s, ev);
}

/* The desktop has written a file, and the connected laptop has pinned it or keeps it. */
static void start(enum role laptop_role, enum event_kind how)
{
	pair_init(&p, laptop_role);
	pair_meet(desk, laptop);
	pair_steps_pass(&p, 1);
	file = pair_put(desk, "photo", BYTES_OF(contents));
	hold(laptop, how);
}

static bool has_file(struct side *s)
{
	struct node_stat st;
	uint64_t local;

	assert_int_equal(node_stat(s->node, file, 0, &st), ERR_OK);
	assert_int_equal(node_local_bytes(s->node, st.a.content, &local), ERR_OK);
	return local == sizeof(contents);
}

static enum verdict_kind verdict(struct side *s)
{
	const struct verdict_scope scope = verdict_scope(s->node, NULL);

	return verdict_of(s->node, &scope, (struct verdict_file){file, file, has_file(s)}).kind;
}

static struct census_report count(struct census *census)
{
	(void)census_request(census, desk->node, CENSUS_MONITOR, p.now);
	for (struct tally_file f; census_is_running(census);)
		(void)census_step(census, desk->node, p.now, &f);
	return census_report(census, desk->node, false);
}

static void the_set_is_replaced_and_has_only_other_members(void **state)
{
	(void)state;
	start(ROLE_WRITER, EV_KEEP);
	const struct device_id *other = &laptop->config.device.pub;
	const struct device_id named[] = {desk->config.device.pub, {{7}}, *other, *other};

	assert_false(node_distrust_differs(desk->node, named, 2));
	assert_true(node_distrust_differs(desk->node, named, 4));
	step(desk, (struct event){.kind = EV_DISTRUST, .distrust = {named, 4}});
	for (size_t k = 0; k < ARRAY_LEN(named); k++)
		assert_int_equal(node_distrust_has(desk->node, &named[k]), k >= 2);
	assert_false(node_distrust_differs(desk->node, other, 1));
	assert_true(node_distrust_differs(desk->node, NULL, 0));
	distrust(desk, NULL);
	assert_false(node_distrust_has(desk->node, other));
}

static void all_reports_agree(void **state)
{
	struct census census = {0};

	(void)state;
	start(ROLE_WRITER, EV_KEEP);
	for (int round = 0; round < 3; round++) {
		const bool counts = round != 1;
		struct node_keeping keeping;

		distrust(desk, counts ? NULL : laptop);
		node_keeping(desk->node, &keeping);
		assert_int_equal(keeping.keepers, counts);
		assert_int_equal(keeping.complete, counts);
		assert_int_equal(keeping.silent + keeping.unreachable, 0);
		assert_int_equal(grade_count(desk->node, file, COPY_ASSIGNED, NULL), counts);
		assert_int_equal(node_is_pushed(desk->node, file), counts);
		assert_int_equal(verdict(desk), counts ? VERDICT_SAFE : VERDICT_ONLY_HERE);
		const struct census_report r = count(&census);

		assert_int_equal(r.safety, counts ? CENSUS_SAFE : CENSUS_UNSAFE);
		assert_int_equal(r.has_unsent_changes, !counts);
	}
	census_fini(&census);
}

static void a_doubtful_store_needs_two_other_copies(void **state)
{
	(void)state;
	for (uint32_t copies = 0; copies < 3; copies++) {
		struct census_report safe = {.safety = CENSUS_SAFE, .copies = copies};
		struct census_report unsafe = {.safety = CENSUS_UNSAFE, .copies = copies};

		census_doubt_own_copy(&safe);
		census_doubt_own_copy(&unsafe);
		assert_int_equal(safe.safety, copies == 2 ? CENSUS_SAFE : CENSUS_UNKNOWN);
		assert_int_equal(unsafe.safety, CENSUS_UNSAFE);
	}
}

static void a_distrusted_author_is_no_copy_but_still_supplies(void **state)
{
	struct census census = {0};

	(void)state;
	start(ROLE_WRITER, EV_PIN);
	contents[1]++;
	file = pair_put(laptop, "new", BYTES_OF(contents));
	const struct inode_id small = pair_put(laptop, "small", bytes_text("text"));

	pair_steps_pass(&p, 20);
	assert_int_equal(count(&census).result->totals.by_verdict[VERDICT_ALSO_ELSEWHERE].files, 1);
	distrust(desk, laptop);
	assert_int_equal(count(&census).result->totals.by_verdict[VERDICT_ALSO_ELSEWHERE].files, 0);
	assert_int_equal(verdict(desk), VERDICT_AUTHOR_ONLY);
	assert_true(verdict_sources(desk->node, small, (struct dot){0, 0}).has_candidate);
	hold(desk, EV_FETCH);
	assert_true(has_file(desk));
	assert_int_equal(verdict(desk), VERDICT_ONLY_HERE);
	census_fini(&census);
}

enum eviction { ASKED, FORCED, AUTOMATIC, EVICTIONS };

static void begin_eviction(enum eviction how)
{
	const struct event ask = {
		.kind = EV_EVICT,
		.hold = {.inode = INODE_ROOT, .yes = how == FORCED, .bytes = UINT64_MAX}};
	const struct event overfill = {.kind = EV_POLICY,
				       .policy.cache = {.size = 1, .usage.stored = 1 << 20}};

	step(desk, how == AUTOMATIC ? overfill : ask);
}

static void nothing_is_evicted(void **state)
{
	(void)state;
	for (enum eviction how = 0; how < EVICTIONS; how++) {
		start(ROLE_WRITER, EV_KEEP);
		distrust(desk, laptop);
		begin_eviction(how);
		pair_steps_pass(&p, 5);
		assert_true(has_file(desk));
		distrust(desk, NULL);
		begin_eviction(how);
		pair_steps_pass(&p, 5);
		assert_false(has_file(desk));
		pair_fini(&p);
	}
}

static void a_receipt_ends_with_the_trust(void **state)
{
	const struct receipts_terms terms = {.from = RECEIPTS_FROM_MEMBERS, .needed = 1};

	(void)state;
	start(ROLE_WRITER, EV_PIN);
	struct receipts_batch *batch =
		node_receipts_begin(desk->node, &terms, BYTES_OF(desk->pieces[0].name.b));

	receipts_start(batch);
	pair_steps_pass(&p, 1);
	assert_true(receipts_suffice(batch, 0));
	distrust(desk, laptop);
	assert_false(receipts_suffice(batch, 0));
	pair_steps_pass(&p, 1);
	assert_false(receipts_is_waiting(batch) || receipts_suffice(batch, 0));
	receipts_end(batch);
}

static enum loss_permit check_loss(struct side *s, struct loss_call *call)
{
	enum err e;

	node_vouch_set_leaving(s->node, true);
	while ((e = pair_step(s, &(struct event){.kind = EV_LOSS, .loss = call}))) {
		assert_true(e == ERR_BUSY || e == ERR_AGAIN);
		pair_run(&p);
		pair_wait(&p, SECOND_USEC / 100);
	}
	return node_loss_permit(s->node, call, false);
}

static struct loss_call command(enum loss_command which, const struct side *subject)
{
	return (struct loss_call){.ticket = 1,
				  .command = which,
				  .subject = subject->config.device.pub,
				  .room = UINT64_MAX};
}

static void nobody_leaves_the_folder_to_it(void **state)
{
	(void)state;
	start(ROLE_ADMIN, EV_PIN);
	struct loss_call leave = command(LOSS_LEAVE, desk);

	assert_int_equal(check_loss(desk, &leave), PERMIT_CHECKED);
	distrust(desk, laptop);
	assert_int_equal(node_loss_permit(desk->node, &leave, false), PERMIT_NONE);
	assert_int_equal(check_loss(desk, &leave), PERMIT_NONE);
	assert_int_equal(leave.report.refused, LOSS_UNDELIVERED);
}

static void retiring_another_device_fetches_its_files(void **state)
{
	(void)state;
	for (int is_distrusted = 0; is_distrusted < 2; is_distrusted++) {
		start(ROLE_ADMIN, EV_KEEP);
		struct side *old = pair_add(&p, "old");

		pair_let_in(desk, old, ROLE_WRITER);
		pair_meet(desk, laptop);
		pair_steps_pass(&p, 1);
		(void)pair_connect(old, desk);
		(void)pair_connect(old, laptop);
		contents[1]++;
		file = pair_put(old, "new", BYTES_OF(contents));
		pair_steps_pass(&p, 20);
		distrust(desk, is_distrusted ? laptop : NULL);
		struct loss_call retire = command(LOSS_RETIRE, old);

		assert_int_equal(check_loss(desk, &retire), PERMIT_CHECKED);
		assert_int_equal(has_file(desk), is_distrusted);
		pair_fini(&p);
	}
}

static void it_is_asked_about_its_unpublished_writes(void **state)
{
	(void)state;
	start(ROLE_WRITER, EV_KEEP);
	distrust(desk, laptop);
	struct loss_call retire = command(LOSS_RETIRE, laptop);

	laptop->hold_seals = true;
	const uint64_t handle = pair_open(laptop, file, true);

	assert_int_equal(pair_write(laptop, handle, 0, bytes_text("edit")), ERR_OK);
	assert_int_equal(check_loss(desk, &retire), PERMIT_NONE);
	assert_int_equal(retire.report.refused, LOSS_UNPUBLISHED);
}

static void the_set_is_stored_in_the_index(void **state)
{
	(void)state;
	start(ROLE_WRITER, EV_KEEP);
	for (int is_distrusted = 1; is_distrusted >= 0; is_distrusted--) {
		distrust(desk, is_distrusted ? laptop : NULL);
		struct node *restarted = node_new(desk->kv, &desk->config);

		assert_int_equal(node_load(restarted), ERR_OK);
		assert_int_equal(node_distrust_has(restarted, &laptop->config.device.pub),
				 is_distrusted);
		node_free(restarted);
	}
}

#define TEST(name) PAIR_STEPS_TEST(name, &p)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_set_is_replaced_and_has_only_other_members),
		TEST(all_reports_agree),
		cmocka_unit_test(a_doubtful_store_needs_two_other_copies),
		TEST(a_distrusted_author_is_no_copy_but_still_supplies),
		cmocka_unit_test(nothing_is_evicted),
		TEST(a_receipt_ends_with_the_trust),
		TEST(nobody_leaves_the_folder_to_it),
		cmocka_unit_test(retiring_another_device_fetches_its_files),
		TEST(it_is_asked_about_its_unpublished_writes),
		TEST(the_set_is_stored_in_the_index),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
