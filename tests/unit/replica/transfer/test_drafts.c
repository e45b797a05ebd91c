// SPDX-License-Identifier: MIT
/* test_drafts.c - a keeper gets a file while it is written, and gives up what gets no version */
#include "base/duration.h"
#include "pair_steps.h"
#include "replica/content/withheld.h"
#include "replica/node_impl.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/keeping/node_vouch.h"
#include "replica/parts/query/node_query.h"
#include "replica/transfer/draft_offer.h"
#include "replica/transfer/mapping.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define WINDOW 5u /* chunks */
#define OFFERED (WINDOW - 1) /* The last chunk would be cut again. */
#define KEEP_FREE (UINT64_C(1) << 30)

static struct pair pair;
static struct side *const laptop = &pair.a, *const nas = &pair.b;
static uint64_t file, size; /* of the open file */

static void step(struct side *side, struct event ev)
{
	OK(pair_step(side, &ev));
	pair_run(&pair);
}

/* Link the devices anew, and tell the laptop the features of the NAS. */
static void link_with(uint64_t features)
{
	pair_meet(laptop, nas);
	step(laptop,
	     (struct event){.kind = EV_FEATURES, .peer = pair.session, .features = features});
}

static void set_keeps(struct inode_id dir, bool keeps)
{
	step(nas, (struct event){.kind = EV_KEEP, .hold = {.inode = dir, .yes = keeps}});
}

static int begin(void **)
{
	pair_init(&pair, ROLE_WRITER);
	link_with(FEATURES_ANNOUNCED);
	set_keeps(INODE_ROOT, true);
	step(nas, (struct event){.kind = EV_POLICY, .policy.keep_ms = DAY_MS});
	pair_steps_pass(&pair, 5);
	return 0;
}

static int end(void **)
{
	pair_fini(&pair);
	return 0;
}

static struct inode_id make(struct inode_id dir, const char *name, enum inode_type type)
{
	struct event ev = {.kind = EV_MAKE,
			   .make = {dir,
				    bytes_text(name),
				    {.type = type, .mode = 0755},
				    .may_wait = true,
				    .has_rules = true}};

	OK(pair_step(laptop, &ev));
	return ev.make.inode;
}

static void create(struct inode_id dir, const char *name)
{
	file = pair_open(laptop, make(dir, name, TYPE_FILE), true);
	size = 0;
}

/* Append chunks that are all different, and ingest them.  Nothing is delivered. */
static void append(uint32_t chunks)
{
	static uint8_t data[PAIR_CHUNK];
	static uint32_t number;

	for (uint32_t k = 0; k < chunks; k++, size += sizeof(data)) {
		bytes_put_u32(data, ++number);
		OK(pair_write(laptop, file, size, BYTES_OF(data)));
	}
	pair_ingest_early(laptop, file);
}

/* Deliver all messages, and return how many of the laptop's chunks the NAS has. */
static uint32_t count_on_nas(void)
{
	uint32_t count = 0;

	pair_run(&pair);
	for (const struct pair_piece *p = laptop->pieces; p < laptop->pieces + laptop->pieces_count;
	     p++)
		count += p->kind == SEAL_CHUNK && mapping_has(nas->node->kv, &p->name) == ERR_OK;
	return count;
}

/* Write a window of a new file, and return how many of its chunks the NAS gets. */
static uint32_t begin_film(void)
{
	create(INODE_ROOT, "film");
	append(WINDOW);
	return count_on_nas();
}

static uint64_t count_rounds(void)
{
	struct collect_report report;

	node_collect_report(nas->node, &report);
	return report.rounds;
}

static void the_reasons_to_send(void **)
{
	static const struct {
		enum draft_offer_verdict verdict;
		struct draft_offer_sender facts;
	} rows[] = {
		{DRAFT_OFFER_ALLOWED, {.peer_keeps_all = true}},
		{DRAFT_OFFER_ALLOWED,
		 {.peer_keeps_all = true, .is_metered = true, .peer_is_near = true}},
		{DRAFT_OFFER_METERED, {.peer_keeps_all = true, .is_metered = true}},
		{DRAFT_OFFER_MAY_BE_IGNORED, {.peer_keeps_all = true, .may_be_ignored = true}},
		{DRAFT_OFFER_NO_FULL_COPY, {.peer_is_near = true}},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(draft_offer_judge_sending(&rows[k].facts), rows[k].verdict);
}

#define KEEPER .sender_may_write = true, .keeps_all = true

static void the_reasons_to_take(void **)
{
	static const struct {
		enum draft_offer_verdict verdict;
		struct draft_offer_receiver facts;
	} rows[] = {
		{DRAFT_OFFER_ALLOWED, {KEEPER, .queued_bytes = DRAFT_OFFER_QUEUED_MAX - 1}},
		{DRAFT_OFFER_BUSY, {KEEPER, .queued_bytes = DRAFT_OFFER_QUEUED_MAX}},
		{DRAFT_OFFER_BUCKET, {KEEPER, .has_bucket = true}},
		{DRAFT_OFFER_LEAVING, {KEEPER, .is_leaving = true}},
		{DRAFT_OFFER_NO_WRITER, {.keeps_all = true}},
		{DRAFT_OFFER_NO_FULL_COPY, {.sender_may_write = true}},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(draft_offer_judge_taking(&rows[k].facts), rows[k].verdict);
}

static void each_chunk_crosses_once_and_causes_no_collection(void **)
{
	const uint64_t vouched = node_vouch_count(nas->node);

	assert_int_equal(begin_film(), OFFERED);
	append(WINDOW);
	assert_int_equal(count_on_nas(), 2 * OFFERED);
	assert_true(node_collect_has_unshared(nas->node)); /* A new bucket would wait. */
	assert_int_equal(node_vouch_count(nas->node), vouched);

	const uint64_t rounds = count_rounds();

	OK(pair_close(laptop, file, true));
	pair_steps_pass(&pair, 1);
	assert_false(node_collect_has_unshared(nas->node));
	pair_steps_pass(&pair, 80);
	assert_int_equal(count_on_nas(), 2 * WINDOW);
	assert_int_equal(laptop->did[ACT_SEND_PIECE], nas->pieces_count);
	assert_int_equal(count_rounds(), rounds);
}

/* The keeper collects the chunks if no version comes, and a fast writer always has a follower. */
static void an_overdue_version_follows_the_end_of_a_follower(void **)
{
	const struct early_folder folder = {0};
	struct early_job job;

	(void)begin_film();
	OK(pair_write(laptop, file, size, bytes_text("more")));
	assert_true(node_query_early_follow(laptop->node, file, folder, &job));
	pair_wait(&pair, CONTENT_BUSY_USEC);
	assert_int_equal(node_query_early_offer(laptop->node, file, folder).size, size + 4);
	assert_int_equal(
		pair_step(laptop, &(struct event){.kind = EV_SEALED, .sealed.work = job.no}),
		ERR_STALE);
	pair_wait(&pair, 1000);
	assert_int_equal(node_query_early_offer(laptop->node, file, folder).size, 0);
	assert_int_equal(count_on_nas(), WINDOW + 1);
}

static void a_temporary_file_stays_here(void **)
{
	char name[16];

	create(INODE_ROOT, "dump.tmp");
	append(WINDOW);
	assert_int_equal(count_on_nas(), 0);
	/* These take its place in the list of temporary files. */
	for (int k = 0; k < FIRST_VERSIONS_TEMPORARIES; k++) {
		(void)snprintf(name, sizeof(name), "%d.tmp", k);
		(void)make(INODE_ROOT, name, TYPE_FILE);
	}
	append(WINDOW);
	assert_int_equal(count_on_nas(), 0);
}

static void a_restart_does_not_release_a_temporary_file(void **)
{
	create(INODE_ROOT, "dump.tmp");
	append(WINDOW);
	pair_steps_hand_over(&pair, laptop);
	link_with(FEATURES_ANNOUNCED);
	append(WINDOW);
	assert_int_equal(count_on_nas(), 0);
}

static void a_file_that_waits_for_its_rules_stays_here(void **)
{
	create(make(INODE_ROOT, "new", TYPE_DIR), "key");
	append(WINDOW);
	assert_int_equal(count_on_nas(), 0);
}

static void a_file_too_large_to_wait_for_its_rules_is_sent(void **)
{
	create(make(INODE_ROOT, "new", TYPE_DIR), "film");
	append(FIRST_VERSIONS_FILE_BYTES / PAIR_CHUNK + 1);
	assert_int_equal(count_on_nas(), FIRST_VERSIONS_FILE_BYTES / PAIR_CHUNK);
}

static void a_keeper_of_a_part_gets_no_offer(void **)
{
	const struct inode_id dir = make(INODE_ROOT, "videos", TYPE_DIR);

	pair_steps_pass(&pair, 2);
	set_keeps(dir, false);
	assert_int_equal(begin_film(), 0);
}

static void set_metered_and_far(struct side *side)
{
	laptop->rtt_usec = nas->rtt_usec = 40000;
	laptop->is_far = nas->is_far = true;
	link_with(FEATURES_ANNOUNCED);
	step(side, (struct event){.kind = EV_POLICY, .policy.metered.is_metered = true});
}

static void a_metered_writer_waits_for_the_version(void **)
{
	set_metered_and_far(laptop);
	assert_int_equal(begin_film(), 0);
}

static void a_metered_keeper_waits_for_the_version(void **)
{
	set_metered_and_far(nas);
	assert_int_equal(begin_film(), 0);
	assert_int_equal(fetch_count(nas->node->fetch), 0);
	OK(pair_close(laptop, file, true));
	pair_steps_pass(&pair, 2);
	assert_int_equal(count_on_nas(), WINDOW);
}

static void a_rate_limit_applies(void **)
{
	struct event ev = {.kind = EV_POLICY};

	for (enum ratelimit_class c = 0; c < RATELIMIT_CLASSES; c++)
		ev.policy.down[c] = 2 * PAIR_CHUNK;
	step(nas, ev);
	create(INODE_ROOT, "film");
	append(4 * WINDOW);
	pair_steps_pass(&pair, 1);
	assert_in_range(count_on_nas(), 1, WINDOW);
}

static void set_available(uint64_t bytes)
{
	step(nas,
	     (struct event){.kind = EV_POLICY,
			    .policy.cache = {.keep_free = KEEP_FREE, .usage.available = bytes}});
}

static void the_free_space_is_checked_for_each_chunk(void **)
{
	set_available(KEEP_FREE + 5 * PAIR_CHUNK / 2);
	assert_int_equal(begin_film(), 2);
	assert_int_equal(laptop->did[ACT_SEND_PIECE], 2);
	assert_int_equal(fetch_count(nas->node->fetch), 0);
}

static void a_background_collection_spares_the_chunks(void **)
{
	const uint64_t rounds = count_rounds();

	assert_int_equal(begin_film(), OFFERED);
	node_collect_count_soon(nas->node);
	pair_steps_pass(&pair, 1);
	assert_int_equal(count_rounds(), rounds + 1);
	assert_int_equal(count_on_nas(), OFFERED);

	step(nas, (struct event){.kind = EV_COLLECT, .collect.request.older_than_ms = -1});
	assert_int_equal(count_on_nas(), 0);
}

/* Some of its chunks are stored, some are on their way, and some are not requested yet. */
static void a_discarded_draft_is_collected_at_once(void **)
{
	assert_int_equal(begin_film(), OFFERED);
	append(4 * WINDOW);
	assert_true(pair_run_one(&pair));
	OK(pair_unlink_name(laptop, "film"));
	OK(pair_close(laptop, file, true));
	pair_steps_pass(&pair, 5);
	assert_true(nas->pieces_count > OFFERED);
	assert_int_equal(count_on_nas(), 0);
	assert_false(node_collect_has_unshared(nas->node));
}

static void a_withdrawal_cancels_the_queued_requests(void **)
{
	struct event ev = {.kind = EV_POLICY};

	for (enum ratelimit_class c = 0; c < RATELIMIT_CLASSES; c++)
		ev.policy.down[c] = PAIR_CHUNK;
	step(nas, ev);
	assert_true(begin_film() < OFFERED);
	assert_true(fetch_count(nas->node->fetch) > 0);
	OK(pair_truncate(laptop, file, 0));
	pair_run(&pair);
	assert_int_equal(fetch_count(nas->node->fetch), 0);
}

static void the_chunks_of_a_lost_writer_are_collected_after_a_minute(void **)
{
	assert_int_equal(begin_film(), OFFERED);
	pair_unlink(&pair);
	pair_steps_pass(&pair, 55);
	assert_int_equal(count_on_nas(), OFFERED);
	pair_steps_pass(&pair, 10);
	assert_int_equal(count_on_nas(), 0);
}

static void endless_offers_leave_requests_to_readers(void **)
{
	static struct hash names[WIRE_NAMES_MAX];

	for (uint32_t count = 0; count < FETCH_WANTS_MAX / 2;) {
		for (size_t k = 0; k < ARRAY_LEN(names); k++)
			bytes_put_u32(names[k].b, ++count);
		OK(pair_step(nas, &(struct event){.kind = EV_OFFER,
						  .peer = pair.session,
						  .names = {names[0].b, WIRE_NAMES_MAX, .number = 1,
							    .is_draft = true}}));
		pair_forget(&pair);
	}
	assert_int_equal(fetch_count(nas->node->fetch), FETCH_WANTS_MAX / 4);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_reasons_to_send),
		cmocka_unit_test(the_reasons_to_take),
		TEST(each_chunk_crosses_once_and_causes_no_collection),
		TEST(an_overdue_version_follows_the_end_of_a_follower),
		TEST(a_temporary_file_stays_here),
		TEST(a_restart_does_not_release_a_temporary_file),
		TEST(a_file_that_waits_for_its_rules_stays_here),
		TEST(a_file_too_large_to_wait_for_its_rules_is_sent),
		TEST(a_keeper_of_a_part_gets_no_offer),
		TEST(a_metered_writer_waits_for_the_version),
		TEST(a_metered_keeper_waits_for_the_version),
		TEST(a_rate_limit_applies),
		TEST(the_free_space_is_checked_for_each_chunk),
		TEST(a_background_collection_spares_the_chunks),
		TEST(a_discarded_draft_is_collected_at_once),
		TEST(a_withdrawal_cancels_the_queued_requests),
		TEST(the_chunks_of_a_lost_writer_are_collected_after_a_minute),
		TEST(endless_offers_leave_requests_to_readers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
