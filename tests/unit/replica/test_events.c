// SPDX-License-Identifier: MIT
/* test_events.c - the event table: it is complete, reserves journal space and frees events */
#include "pair.h"
#include "replica/node_events.h"
#include "replica/node_parts.h"
#include "replica/parts/core/part.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static int setup(void **state)
{
	static struct pair pair;

	pair_init(&pair, ROLE_WRITER);
	*state = &pair;
	return 0;
}

static int teardown(void **state)
{
	pair_fini(*state);
	return 0;
}

static size_t room(void **state, struct event ev)
{
	const struct pair *pair = *state;

	return node_room(pair->a.node, &ev);
}

static void every_kind_has_a_row(void **state)
{
	(void)state;
	for (enum event_kind kind = EV_MAKE; kind < EVENT_KINDS; kind++)
		if (!node_events_has_row(kind))
			fail_msg("event kind %d has no row in node_events.c", (int)kind);
}

static void an_unknown_kind_is_refused(void **state)
{
	struct pair *pair = *state;
	struct event zero = {0}, past_the_end = {.kind = EVENT_KINDS};

	assert_false(node_events_has_row(zero.kind));
	assert_int_equal(pair_step(&pair->a, &zero), ERR_INVAL);
	assert_int_equal(pair_step(&pair->a, &past_the_end), ERR_INVAL);
}

static void reading_and_evicting_need_no_space(void **state)
{
	static const enum event_kind kinds[] = {EV_READ,   EV_READ_CANCEL, EV_ACCESS,  EV_UP,
						EV_DOWN,   EV_VECTOR,      EV_WANT,    EV_NEED,
						EV_POLICY, EV_EVICT,       EV_STREAMED};

	for (size_t k = 0; k < ARRAY_LEN(kinds); k++)
		assert_int_equal(room(state, (struct event){.kind = kinds[k]}), 0);
}

static void some_events_write_only_if_they_can(void **state)
{
	const struct event failed = {.kind = EV_BUNDLE_SEALED, .bundle_sealed.err = ERR_NOSPC};

	assert_true(room(state, (struct event){.kind = EV_TICK}) > 0);
	assert_int_equal(room(state, (struct event){.kind = EV_TICK, .tick.full = true}), 0);
	assert_true(room(state, (struct event){.kind = EV_RELEASE}) > 0);
	assert_int_equal(room(state, (struct event){.kind = EV_RELEASE, .file.full = true}), 0);
	assert_true(room(state, (struct event){.kind = EV_BUNDLE_SEALED}) > 0);
	assert_int_equal(room(state, failed), 0);
}

static void removing_needs_less_space_than_adding(void **state)
{
	const size_t removal = room(state, (struct event){.kind = EV_UNLINK});

	assert_true(removal > 0);
	assert_true(removal < room(state, (struct event){.kind = EV_MAKE}));
	assert_true(removal < room(state, (struct event){.kind = EV_WRITE}));
}

static void the_space_grows_with_the_payload(void **state)
{
	assert_int_equal(room(state, (struct event){.kind = EV_XATTR, .xattr.value.len = 1000}),
			 room(state, (struct event){.kind = EV_XATTR}) + 1000);
	assert_int_equal(room(state, (struct event){.kind = EV_PIECE, .piece.plain.len = 1000}),
			 room(state, (struct event){.kind = EV_PIECE}) + 1000);
}

/* The leak checker of the sanitized build verifies the buffer. */
static void dropping_frees_what_the_event_owns(void **state)
{
	struct vector *vector = vector_new(&(struct where){1, 1}, 1);
	struct event with_vector = {.kind = EV_VECTOR, .vector.take_applied = vector};
	struct event with_buffer = {.kind = EV_BUNDLE_SEALED};

	(void)state;
	assert_non_null(vector_ref(vector));
	node_drop_event(&with_vector);
	assert_int_equal(vector->refs, 1);
	vector_unref(vector);
	with_buffer.bundle_sealed.take_raw = malloc(1);
	node_drop_event(&with_buffer);
	node_drop_event(&(struct event){.kind = EV_TICK});
}

static unsigned occurrences(const struct part *const *list, const struct part *part)
{
	unsigned count = 0;

	for (; *list; list++)
		count += *list == part;
	return count;
}

static void every_hook_of_a_part_is_reached_once(void **state)
{
	const struct node node = {.parts = node_parts};

	(void)state;
	for (const struct part *const *p = node_parts_tick_order; *p; p++)
		assert_int_equal(occurrences(node_parts, *p), 1);
	for (const struct part *const *p = node_parts; *p; p++) {
		const struct part *part = *p;

		assert_int_equal(occurrences(node_parts, part), 1);
		assert_int_equal(occurrences(node_parts_tick_order, part),
				 part->tick || part->full_tick);
		assert_int_equal(!part->replay, !part->entries[0]);
		for (size_t k = 0; k < ARRAY_LEN(part->entries) && part->entries[k]; k++)
			assert_ptr_equal(part_of_entry(&node, part->entries[k]), part);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_kind_has_a_row),
		cmocka_unit_test(every_hook_of_a_part_is_reached_once),
		cmocka_unit_test(an_unknown_kind_is_refused),
		cmocka_unit_test(reading_and_evicting_need_no_space),
		cmocka_unit_test(some_events_write_only_if_they_can),
		cmocka_unit_test(removing_needs_less_space_than_adding),
		cmocka_unit_test(the_space_grows_with_the_payload),
		cmocka_unit_test(dropping_frees_what_the_event_owns),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
