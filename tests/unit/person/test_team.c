// SPDX-License-Identifier: MIT
/* test_team.c - a folder that is created like another (R22 to R27), and a guest's (R29 to R31) */
#include "person/team.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

/* Ann is the admin of the model, and Bob has founded the new folder.  This computer is Cat's. */
enum who { ANN, BOB, CAT, LEAVER, SEATS };
enum { MODEL, NEW, FOLDERS };

struct world {
	struct membership_seat seats[FOLDERS][SEATS];
	struct people_team_note notes[FOLDERS];
	struct membership folders[FOLDERS];
	struct mine_facts facts;
};

static struct device_id id_of(enum who who)
{
	return (struct device_id){{(uint8_t)(who + 1)}};
}

static void build(struct world *w)
{
	*w = (struct world){.facts = {id_of(CAT), .folders = w->folders, .folders_count = FOLDERS}};
	for (size_t f = 0; f < FOLDERS; f++) {
		for (enum who who = ANN; who < SEATS; who++)
			w->seats[f][who] = (struct membership_seat){
				.device = id_of(who),
				.role = who == LEAVER ? ROLE_NONE : ROLE_WRITER};
		w->seats[f][ANN].role = ROLE_ADMIN;
		w->notes[f] = (struct people_team_note){.folder = {{(uint8_t)(1 - f)}},
							.author = id_of(BOB),
							.is_by_admin = f == NEW};
		w->folders[f] = (struct membership){.id = {{(uint8_t)f}},
						    .own_role = ROLE_WRITER,
						    .founder = id_of(f == NEW ? BOB : ANN),
						    .seats = w->seats[f],
						    .seats_count = SEATS,
						    .team_notes = &w->notes[f],
						    .team_notes_count = 1};
	}
	w->seats[NEW][BOB].role = ROLE_ADMIN;
	w->notes[NEW].stage = PEOPLE_STAGE_OFFERED;
}

static void only_the_founder_gives_a_folder_to_a_team(void **)
{
	static struct world w;
	struct team team;

	build(&w);
	assert_true(team_find(&w.facts, &w.folders[NEW], &team));
	assert_ptr_equal(team.model, &w.folders[MODEL]);
	assert_false(team_find(&w.facts, &w.folders[MODEL], &team));
	assert_true(team_has_left(&w.facts, &w.folders[NEW], &w.seats[NEW][LEAVER].device));
	assert_false(team_has_left(&w.facts, &w.folders[NEW], &w.seats[NEW][CAT].device));
	assert_false(team_has_left(&w.facts, &w.folders[NEW], &(struct device_id){{99}}));
	w.notes[MODEL].author = id_of(ANN);
	assert_false(team_find(&w.facts, &w.folders[NEW], &team));
}

static void the_creator_cannot_end_the_hand_over(void **)
{
	static const struct {
		enum who author;
		bool is_by_admin, is_creator_admin;
		enum people_stage expected;
	} rows[] = {
		{ANN, true, false, PEOPLE_STAGE_DONE},
		{BOB, true, false, PEOPLE_STAGE_CREATED},
		{BOB, true, true, PEOPLE_STAGE_DONE},
		{CAT, false, false, PEOPLE_STAGE_CREATED},
	};
	static struct world w;
	struct team team;

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		build(&w);
		w.notes[MODEL].is_by_admin = rows[k].is_creator_admin;
		w.notes[NEW].stage = PEOPLE_STAGE_DONE;
		w.notes[NEW].author = id_of(rows[k].author);
		w.notes[NEW].is_by_admin = rows[k].is_by_admin;
		assert_true(team_find(&w.facts, &w.folders[NEW], &team));
		assert_int_equal(team.stage, rows[k].expected);
		assert_true(team_is_successor(&team, &w.seats[NEW][ANN].device));
		assert_int_equal(team_is_successor(&team, &w.seats[NEW][BOB].device),
				 rows[k].is_creator_admin);
		w.seats[NEW][CAT].role = ROLE_ADMIN; /* but not of the model */
		assert_false(team_is_successor(&team, &w.seats[NEW][CAT].device));
	}
}

static void the_creator_and_the_admins_speak_for_the_team(void **)
{
	static const bool speaks[SEATS] = {[ANN] = true, [BOB] = true};
	static struct world w;

	build(&w);
	for (enum who who = ANN; who < SEATS; who++) {
		const struct device_id *sender = &w.seats[MODEL][who].device;

		assert_int_equal(team_model_of_offer(&w.facts, &w.folders[NEW].id, sender) != NULL,
				 speaks[who]);
		assert_null(team_model_of_offer(&w.facts, &(struct folder_id){{9}}, sender));
	}
	w.seats[MODEL][BOB].role = ROLE_READER;
	assert_null(team_model_of_offer(&w.facts, &w.folders[NEW].id, &w.seats[MODEL][BOB].device));
}

static void only_present_members_get_offers(void **)
{
	static struct world w;
	struct membership_seat *seats = w.seats[MODEL];

	build(&w);
	seats[BOB].until_ms = 1000;
	struct mine *m = mine_decide(&w.facts);

	assert_non_null(m);
	assert_int_equal(team_place_of(m, &seats[BOB], 1000), TEAM_INCLUDED);
	assert_int_equal(team_place_of(m, &seats[BOB], 1001), TEAM_ENDED);
	assert_int_equal(team_place_of(m, &seats[CAT], 0), TEAM_NO_COMPUTER);
	assert_int_equal(team_place_of(m, &seats[LEAVER], 0), TEAM_NO_COMPUTER);
	seats[ANN].is_key = true;
	assert_int_equal(team_place_of(m, &seats[ANN], 0), TEAM_NO_COMPUTER);
	mine_free(m);
}

static bool must_follow(const struct world *w)
{
	struct mine *m = mine_decide(&w->facts);

	assert_non_null(m);
	const bool must = team_must_follow(m, &w->folders[NEW], w->folders[MODEL].removals);

	mine_free(m);
	return must;
}

static void a_revocation_is_followed_once_unless_a_thief_made_it(void **)
{
	static struct world w;
	struct membership_removal there = {id_of(LEAVER), id_of(ANN), {{1}}, 100, true, true};
	struct membership_removal here = {id_of(LEAVER), id_of(BOB), {{2}}, 99, true, false};

	build(&w);
	w.seats[NEW][LEAVER].role = ROLE_WRITER;
	w.folders[MODEL].removals = &there;
	w.folders[NEW].removals = &here;
	w.folders[MODEL].removals_count = w.folders[NEW].removals_count = 1;
	assert_true(must_follow(&w));
	here.time_ms = 101; /* It was invited again since. */
	assert_false(must_follow(&w));
	here = (struct membership_removal){id_of(ANN), id_of(BOB), {{3}}, 101, true, true};
	w.seats[NEW][ANN].role = ROLE_NONE;
	assert_false(must_follow(&w));
	w.folders[NEW].removals_count = 0;
	assert_true(must_follow(&w));
	w.seats[MODEL][ANN].is_key = true;
	assert_false(must_follow(&w));
	w.seats[MODEL][ANN].is_key = there.is_revocation = there.is_in_force = false;
	assert_false(must_follow(&w));
}

/* Make the new folder a guest's, in which the device that Ann has revoked is still a member. */
static void build_guest_folder(struct world *w, struct membership_removal *revocation,
			       struct people_team_note notes[2])
{
	build(w);
	*revocation =
		(struct membership_removal){id_of(LEAVER), id_of(ANN), {{1}}, 100, true, true};
	w->seats[NEW][LEAVER].role = ROLE_ADMIN;
	w->folders[MODEL].removals = revocation;
	w->folders[MODEL].removals_count = 1;
	w->folders[MODEL].team_notes_count = 0;
	w->folders[NEW].team_notes = notes;
	w->folders[NEW].team_notes_count = 2;
	const struct hash values[] = {
		membership_guest_link(&w->folders[NEW].id, &w->folders[MODEL].id),
		team_receipt(&w->folders[NEW].id, revocation)};

	for (size_t k = 0; k < ARRAY_LEN(values); k++) {
		notes[k] = (struct people_team_note){.stage = PEOPLE_STAGE_OFFERED,
						     .precedes_members = k == 0};
		memcpy(notes[k].folder.b, values[k].b, sizeof(values[k].b));
	}
}

static void a_guests_folder_follows_only_the_revocations_in_its_original(void **)
{
	enum change {
		NONE,
		LATE_LINK,
		OTHER_ORIGINAL,
		KNOWN_AT_START,
		RETIREMENT,
		SELF_REMOVED,
		BY_KEY,
		BY_THIEF,
		INVITED_AGAIN
	};
	static const struct {
		enum change change;
		bool bars, follows;
	} rows[] = {
		{NONE, true, true},
		{LATE_LINK, false, false},
		{OTHER_ORIGINAL, false, false},
		{KNOWN_AT_START, false, false},
		{RETIREMENT, false, false},
		{SELF_REMOVED, false, false},
		{BY_KEY, true, false},
		{BY_THIEF, true, false},
		{INVITED_AGAIN, false, false},
	};
	static struct world w;

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const enum change change = rows[k].change;
		struct membership_removal there, here = {id_of(change == BY_THIEF ? ANN : LEAVER),
							 id_of(BOB),
							 {{2}},
							 101,
							 true,
							 change == BY_THIEF};
		struct people_team_note notes[2];

		build_guest_folder(&w, &there, notes);
		notes[0].precedes_members = change != LATE_LINK;
		notes[1].precedes_members = change == KNOWN_AT_START;
		w.folders[MODEL].id.b[1] = change == OTHER_ORIGINAL;
		there.is_revocation = there.is_in_force = change != RETIREMENT;
		w.folders[MODEL].own_role = change == SELF_REMOVED ? ROLE_NONE : ROLE_WRITER;
		w.seats[MODEL][ANN].is_key = change == BY_KEY;
		w.folders[NEW].removals = &here;
		w.folders[NEW].removals_count = change == BY_THIEF || change == INVITED_AGAIN;
		if (team_bars_from_guests(&w.facts, &w.folders[NEW], &there) != rows[k].bars)
			fail_msg("row %zu bars", k);
		if (must_follow(&w) != rows[k].follows)
			fail_msg("row %zu follows", k);
	}
}

static void only_a_present_founder_says_that_a_guests_folder_is_drained(void **)
{
	static struct world w;
	struct membership_removal unused;
	struct people_team_note notes[2];

	build_guest_folder(&w, &unused, notes);
	const struct hash end = team_guest_end(&w.folders[NEW].id);

	w.folders[MODEL].team_notes_count = 1;
	assert_false(team_is_guest_drained(&w.facts, &w.folders[NEW]));
	memcpy(w.notes[MODEL].folder.b, end.b, sizeof(end.b));
	assert_true(team_is_guest_drained(&w.facts, &w.folders[NEW]));
	w.notes[MODEL].author = id_of(ANN);
	assert_false(team_is_guest_drained(&w.facts, &w.folders[NEW]));
	w.notes[MODEL].author = id_of(BOB);
	w.seats[MODEL][BOB].role = ROLE_NONE;
	assert_false(team_is_guest_drained(&w.facts, &w.folders[NEW]));
}

static void a_former_member_gives_no_receipt(void **)
{
	static struct world w;
	const struct membership_removal r = {id_of(LEAVER), id_of(ANN), {{1}}, 100, true, true};

	build(&w);
	const struct hash receipt = team_receipt(&w.folders[NEW].id, &r);

	assert_true(team_lacks_receipt(&w.folders[MODEL], &w.folders[NEW].id, &r));
	w.notes[MODEL].stage = PEOPLE_STAGE_OFFERED;
	memcpy(w.notes[MODEL].folder.b, receipt.b, sizeof(receipt.b));
	assert_false(team_lacks_receipt(&w.folders[MODEL], &w.folders[NEW].id, &r));
	w.notes[MODEL].author = id_of(LEAVER);
	assert_true(team_lacks_receipt(&w.folders[MODEL], &w.folders[NEW].id, &r));
}

static void each_state_has_its_step(void **)
{
#define ROW(stage, by_admin, successor, role, model_role, owner, step)                             \
	{                                                                                          \
		{PEOPLE_STAGE_##stage, by_admin,          successor,                               \
		 ROLE_##role,          ROLE_##model_role, TEAM_OWNER_##owner},                     \
			TEAM_STEP_##step                                                           \
	}
	static const struct {
		struct team_facts facts;
		enum team_step expected;
	} rows[] = {
		ROW(CREATED, false, false, ADMIN, WRITER, DUE, OFFER),
		ROW(OFFERED, false, false, ADMIN, WRITER, DUE, AWAIT_ADMIN),
		ROW(OFFERED, false, true, ADMIN, WRITER, DUE, TAKE_OVER),
		ROW(OFFERED, false, true, WRITER, WRITER, DUE, TAKE_OVER),
		ROW(TAKEN, false, true, ADMIN, WRITER, DUE, SET_ROLE),
		ROW(TAKEN, false, true, ADMIN, READER, DUE, SET_ROLE),
		ROW(TAKEN, false, false, ADMIN, WRITER, DUE, AWAIT_ADMIN),
		ROW(TAKEN, false, true, ADMIN, NONE, DUE, REMOVE_CREATOR),
		ROW(TAKEN, false, true, ADMIN, ADMIN, DUE, SET_OWNER),
		ROW(TAKEN, false, true, NONE, NONE, DUE, SET_OWNER),
		ROW(TAKEN, false, true, WRITER, WRITER, OTHER, REPLACE_OWNER),
		ROW(TAKEN, false, true, WRITER, WRITER, SETTLED, FINISH),
		ROW(OFFERED, true, true, ADMIN, ADMIN, DUE, SET_OWNER),
		ROW(OFFERED, true, true, ADMIN, WRITER, OTHER, FINISH),
		ROW(DONE, false, true, ADMIN, WRITER, DUE, NONE),
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		if (team_next_step(rows[k].facts) != rows[k].expected)
			fail_msg("row %zu", k);
		assert_int_equal(team_step_parse(team_step_name(rows[k].expected)),
				 rows[k].expected);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_founder_gives_a_folder_to_a_team),
		cmocka_unit_test(the_creator_cannot_end_the_hand_over),
		cmocka_unit_test(the_creator_and_the_admins_speak_for_the_team),
		cmocka_unit_test(only_present_members_get_offers),
		cmocka_unit_test(a_revocation_is_followed_once_unless_a_thief_made_it),
		cmocka_unit_test(a_guests_folder_follows_only_the_revocations_in_its_original),
		cmocka_unit_test(only_a_present_founder_says_that_a_guests_folder_is_drained),
		cmocka_unit_test(a_former_member_gives_no_receipt),
		cmocka_unit_test(each_state_has_its_step)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
