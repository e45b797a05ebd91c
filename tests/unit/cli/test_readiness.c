// SPDX-License-Identifier: MIT
/* test_readiness.c - may I close the lid?  The decision, its words, and the sum over folders. */
#include "base/bytes.h"
#include "cli/status/diagnose.h"
#include "cli/status/show_ready.h"
#include "cli/watch/tray.h"
#include "os/field.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define SHARED .has_daemon = true, .is_shared = true
#define ONLINE SHARED, .is_connected = true
#define IS(s, r, o, u)                                                                             \
	{.state = READINESS_##s, .reason = REASON_##r, .obstacle = OBSTACLE_##o, .needs_user = (u)}

static const struct {
	struct readiness_facts facts;
	struct readiness expected;
} decisions[] = {
	{{ONLINE}, IS(READY, UP_TO_DATE, NONE, false)},
	{{.has_error = true}, IS(OFF, NO_DAEMON, NONE, true)},
	{{ONLINE, .has_error = true, .out.files = 1}, IS(PROBLEM, ERROR, NONE, true)},
	{{.has_daemon = true, .has_error = true}, IS(PROBLEM, ERROR, NONE, true)},
	{{.has_daemon = true, .out.has_changes = true}, IS(QUIET, UNSHARED, NONE, true)},
	{{ONLINE, .out = {.unassigned = 1, .has_changes = true}}, IS(QUIET, NO_KEEPER, NONE, true)},
	{{ONLINE, .out = {.unassigned = 1, .is_uncounted = true}},
	 IS(QUIET, NO_KEEPER, NONE, false)},

	/* Sending */
	{{ONLINE, .out.has_changes = true}, IS(SYNCING, SENDING, NONE, false)},
	{{ONLINE, .out.files = 1}, IS(SYNCING, SENDING, NONE, false)},
	{{ONLINE, .out.obstacle = OBSTACLE_RECEIVER_ABSENT}, IS(READY, UP_TO_DATE, NONE, false)},
	{{ONLINE, .out = {.files = 1, .obstacle = OBSTACLE_RECEIVER_FULL}},
	 IS(STALLED, UNSENT, RECEIVER_FULL, false)},
	{{ONLINE, .out = {.files = 1, .obstacle = OBSTACLE_RECEIVER_FAILING, .is_uncounted = true}},
	 IS(STALLED, UNSENT, RECEIVER_FAILING, false)},
	{{ONLINE, .out = {.files = 1, .has_changes = true, .obstacle = OBSTACLE_RECEIVER_ABSENT}},
	 IS(SYNCING, SENDING, NONE, false)},
	{{SHARED, .out = {.has_changes = true, .obstacle = OBSTACLE_RECEIVER_ABSENT}},
	 IS(STALLED, UNSENT, RECEIVER_ABSENT, false)},
	{{SHARED, .out = {.has_changes = true, .is_uncounted = true}},
	 IS(STALLED, UNSENT, OFFLINE, false)},
	{{ONLINE, .is_paused = true, .out.files = 1}, IS(STALLED, UNSENT, PAUSED, true)},
	{{ONLINE, .out.has_open_file = true}, IS(QUIET, WRITING, NONE, false)},
	{{ONLINE, .rewritten = 1}, IS(QUIET, REWRITTEN, NONE, false)},
	{{ONLINE, .rewritten = 1, .out.files = 1}, IS(SYNCING, SENDING, NONE, false)},
	{{SHARED, .out.has_open_file = true}, IS(STALLED, UNSENT, OFFLINE, false)},

	{{ONLINE, .out = {.has_changes = true, .has_stuck_save = true}},
	 IS(STALLED, UNSENT, SAVE_STUCK, false)},
	{{ONLINE, .out.is_filling_bucket = true}, IS(SYNCING, SENDING, NONE, false)},

	/* Files that were restored by reference */
	{{ONLINE, .out = {.unconfirmed = 1, .is_confirming = true}},
	 IS(SYNCING, CONFIRMING, NONE, false)},
	{{ONLINE, .out = {.unconfirmed = 2, .denied = 1}},
	 IS(STALLED, UNCONFIRMED, KEEPER_UNAVAILABLE, false)},
	{{SHARED, .out = {.unconfirmed = 1, .has_changes = true}},
	 IS(STALLED, UNCONFIRMED, KEEPER_UNAVAILABLE, false)},
	{{SHARED, .is_paused = true, .out.unconfirmed = 1}, IS(STALLED, UNCONFIRMED, PAUSED, true)},
	{{ONLINE, .out = {.unconfirmed = 1, .denied = 1}},
	 IS(STALLED, UNCONFIRMED, KEEPERS_LACK, true)},
	{{ONLINE, .out = {.unconfirmed = 1, .denied = 1, .is_uncounted = true}},
	 IS(SYNCING, CHECKING, NONE, false)},

	/* Receiving */
	{{ONLINE, .in.requested = 3}, IS(SYNCING, FETCHING, NONE, false)},
	{{ONLINE, .is_behind = true}, IS(SYNCING, RECEIVING, NONE, false)},
	{{SHARED, .is_behind = true}, IS(QUIET, OFFLINE, NONE, false)},
	{{SHARED, .in = {.requested = 3, .is_searching = true}},
	 IS(STALLED, MISSING, OFFLINE, false)},
	{{ONLINE, .in.unavailable = 1}, IS(STALLED, MISSING, NO_SOURCE, false)},
	{{ONLINE, .in.postponed = 1}, IS(STALLED, MISSING, METERED, false)},
	{{ONLINE, .in = {.requested = 1, .lacks_space = true}},
	 IS(STALLED, MISSING, NO_SPACE, true)},

	/* Work that is not known yet */
	{{ONLINE, .out.is_uncounted = true}, IS(SYNCING, CHECKING, NONE, false)},
	{{SHARED, .out.is_uncounted = true}, IS(SYNCING, CHECKING, NONE, false)},
	{{ONLINE, .in.is_searching = true}, IS(SYNCING, CHECKING, NONE, false)},
	{{SHARED, .is_loading = true}, IS(SYNCING, CHECKING, NONE, false)},
	{{SHARED, .is_adopting = true}, IS(SYNCING, ADOPTING, NONE, false)},
	{{ONLINE, .hidden = HIDDEN_UNTIL_USER_ACTS}, IS(STALLED, HIDDEN_WORK, NONE, true)},
	{{SHARED, .hidden = HIDDEN_UNTIL_CONTACT}, IS(STALLED, HIDDEN_WORK, NONE, false)},

	{{SHARED}, IS(QUIET, OFFLINE, NONE, false)},
	{{SHARED, .is_paused = true}, IS(QUIET, PAUSED, NONE, true)},
};

static void each_row_of_the_table(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(decisions); i++) {
		const struct readiness got = readiness_judge(&decisions[i].facts);
		const struct readiness *expected = &decisions[i].expected;

		if (got.state != expected->state || got.reason != expected->reason ||
		    got.obstacle != expected->obstacle || got.needs_user != expected->needs_user)
			fail_msg("row %zu: state %d, reason %d, obstacle %d, needs_user %d", i,
				 got.state, got.reason, got.obstacle, got.needs_user);
	}
}

static bool take_bit(uint32_t *bits)
{
	const bool is_set = *bits & 1;

	*bits >>= 1;
	return is_set;
}

static void any_single_doubt_takes_the_tick(void **state)
{
	(void)state;
	for (uint32_t doubts = 0; doubts < 1U << 18; doubts++) {
		struct readiness_facts f = {SHARED};
		uint32_t bits = doubts;

		f.has_error = take_bit(&bits);
		f.is_paused = take_bit(&bits);
		f.is_connected = !take_bit(&bits);
		f.hidden = take_bit(&bits) ? HIDDEN_UNTIL_CONTACT : HIDDEN_NONE;
		f.is_adopting = take_bit(&bits);
		f.is_behind = take_bit(&bits);
		f.is_loading = take_bit(&bits);
		f.out.has_changes = take_bit(&bits);
		f.out.has_open_file = take_bit(&bits);
		f.out.files = take_bit(&bits);
		f.out.unassigned = take_bit(&bits);
		f.out.unconfirmed = take_bit(&bits);
		f.out.is_uncounted = take_bit(&bits);
		f.in.requested = take_bit(&bits);
		f.in.unavailable = take_bit(&bits);
		f.in.postponed = take_bit(&bits);
		f.in.is_searching = take_bit(&bits);
		f.in.lacks_space = take_bit(&bits);
		assert_int_equal(readiness_judge(&f).state == READINESS_READY, doubts == 0);
	}
}

/* Diagnose a folder.  Its facts are JSON with single quotes, and replace the defaults. */
static json_t *diagnosed(const char *name, const char *facts)
{
	char text[1024];

	(void)snprintf(text, sizeof(text),
		       "{'name':'%s','role':'admin','mount':'/m','members':2,'connected':1,"
		       "'files':2,'pending':{'counted':true},%s}",
		       name, facts);
	for (char *at = text; (at = strchr(at, '\''));)
		*at = '"';
	json_t *folder = json_loads(text, 0, NULL);

	assert_non_null(folder);
	diagnose_folder(folder, json_object_get(folder, "other_members"));
	return folder;
}

#define IDLE "'conflicts':0"
#define PENDING(facts) "'pending':{'counted':true," facts "}"
#define UPLOAD(bytes, state, more)                                                                 \
	PENDING("'files':3,'bytes':" #bytes ",'receiver':{'name':'nas','state':'" state "'}" more)
#define SENDING UPLOAD(20971520, "keeper", "")

static void the_verdict_shows_the_same_decision(void **state)
{
	static const char *const rows[][3] = {
		{IDLE, "ready", "up_to_date"},
		{"'fetching':true", "ready", "up_to_date"},
		{SENDING, "syncing", "syncing"},
		{"'behind':1", "syncing", "syncing"},
		{"'pending':{}", "syncing", "syncing"},
		{PENDING("'open_file':'log'"), "quiet", "syncing"},
		{PENDING("'unassigned':1"), "quiet", "up_to_date"},
		{PENDING("'unassigned':1,'changes':true"), "quiet", "syncing"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *folder = diagnosed("f", rows[i][0]);

		assert_string_equal(field_text(json_object_get(folder, "ready"), "state"),
				    rows[i][1]);
		assert_string_equal(field_text(folder, "verdict"), rows[i][2]);
	}
}

static void the_words_for_a_folder(void **state)
{
	static const char *const rows[][3] = {
		{IDLE, "ready", "Up to date"},
		{"'conflicts':2,'working_set_unavailable':1,'fetching':true", "ready",
		 "Up to date"},
		{"'rewritten_files':['model.pt']", "quiet",
		 "Not downloaded yet: 1 file that keeps changing"},
		{SENDING, "syncing", "Sending 20.0 MiB"},
		{UPLOAD(20971520, "helper", ",'idle':true"), "syncing", "Sending 20.0 MiB"},
		{UPLOAD(16777216, "keeper", ",'idle':true"), "syncing", "Sending 16.0 MiB"},
		{UPLOAD(16777217, "keeper", ",'idle':true"), "stalled",
		 "3 files unsent: nas may be on a metered connection"},
		{UPLOAD(5000, "absent", ""), "stalled", "3 files unsent: nas is not connected"},
		{UPLOAD(5000, "full", ""), "stalled", "3 files unsent: nas is full"},
		{UPLOAD(5000, "failing", ""), "stalled",
		 "3 files unsent: nas cannot use its storage"},
		{PENDING("'unconfirmed':3,'confirming':true"), "syncing",
		 "Waiting for a full copy to confirm 3 files"},
		{PENDING("'unconfirmed':1,'denied':1"), "stalled",
		 "1 file not confirmed: no full copy has the contents"},
		{PENDING("'missing':{'requested':3}"), "syncing", "Fetching 3 files"},
		{PENDING("'open_file':'logs/app.log'"), "quiet", "app.log is being written"},
		{PENDING("'unassigned':1"), "quiet", "Only on this computer: 1 file"},
		{"'mount':'','last_mount':'/m'", "stalled", "Not mounted"},
		{"'adoptions':[{'state':'stray'}]", "stalled",
		 "Files were saved while it was not mounted"},
		{"'members':0,'connected':0,'joining':true", "stalled", "Waiting to join"},
		{"'connected':0", "quiet", "Nothing unsent; offline"},
		{"'connected':0,'paused':true", "quiet", "Paused"},
		{"'revoked':true,'removed_by':'nas'", "problem", "nas has revoked this computer"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *folder = diagnosed("docs", rows[i][0]);

		assert_string_equal(field_text(json_object_get(folder, "ready"), "text"),
				    rows[i][2]);
		assert_string_equal(field_text(json_object_get(folder, "ready"), "state"),
				    rows[i][1]);
	}
}

static void files_that_keep_changing_are_named(void **state)
{
	json_auto_t *folder = diagnosed("f", "'rewritten_files':['a','b/c','d','e']");
	const json_t *problems = json_object_get(folder, "problems");
	size_t i = 0;

	(void)state;
	while (i < json_array_size(problems) &&
	       !field_is(json_array_get(problems, i), "id", "rewritten"))
		i++;
	const json_t *problem = json_array_get(problems, i);

	assert_string_equal(field_text(problem, "text"),
			    "files keep changing, and their latest versions are not downloaded "
			    "yet: a, b/c, d and more");
	assert_string_equal(
		field_text(json_array_get(json_object_get(problem, "fixes"), 0), "command"),
		"peerfs wait f --ready");
}

static void the_tray_has_no_tick_while_such_a_file_is_missing(void **)
{
	json_auto_t *status = json_pack("{s:[o, o]}", "folders", diagnosed("a", IDLE),
					diagnosed("b", "'rewritten_files':['model.pt']"));
	struct tray tray = {.fd = -1};

	show_ready_set_computer(status);
	tray_update(&tray, status);
	assert_string_equal(field_text(tray.wanted, "state"), "quiet");
	assert_string_equal(field_text(tray.wanted, "text"),
			    "b: Not downloaded yet: 1 file that keeps changing");
	tray_fini(&tray);
}

static void the_first_state_wins_across_folders(void **state)
{
	static const char *const rows[][3] = {
		{IDLE, IDLE, "Up to date"},
		{IDLE, SENDING, "b: Sending 20.0 MiB"},
		{UPLOAD(5000, "absent", ""), SENDING, "b: Sending 20.0 MiB"},
		{"'connected':0", "'connected':0", "Nothing unsent; offline"},
		{"'connected':0", "'connected':0,'paused':true", "b: Paused"},
		{"'members':1", IDLE, "a: Only on this computer"},
		{"'members':1,'files':0", IDLE, "Up to date"},
		{"'members':1,'files':0", "'members':1,'files':0", "Nothing is shared yet"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *status = json_pack("{s:[o, o]}", "folders", diagnosed("a", rows[i][0]),
						diagnosed("b", rows[i][1]));

		show_ready_set_computer(status);
		assert_string_equal(field_text(json_object_get(status, "ready"), "text"),
				    rows[i][2]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_row_of_the_table),
		cmocka_unit_test(any_single_doubt_takes_the_tick),
		cmocka_unit_test(the_verdict_shows_the_same_decision),
		cmocka_unit_test(the_words_for_a_folder),
		cmocka_unit_test(files_that_keep_changing_are_named),
		cmocka_unit_test(the_tray_has_no_tick_while_such_a_file_is_missing),
		cmocka_unit_test(the_first_state_wins_across_folders),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
