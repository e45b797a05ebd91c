// SPDX-License-Identifier: MIT
/* test_persons.c - a person's computers, and the terms of an offer (R19 to R21) */
#include "person/persons.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

/* Each folder has these devices.  Its labels are by its admin, which is ANN or EVE. */
enum who { SELF, ANN, EVE, LAPTOP, DESKTOP, SEATS };
enum { FOLDERS = 2 };

struct folder_row {
	enum role own_role;
	enum who admin;
	const char *laptop, *desktop; /* their labels; NULL: no member; "?": a default label */
	int64_t until_ms; /* of the laptop */
};

struct world {
	struct membership_seat seats[FOLDERS][SEATS];
	struct membership folders[FOLDERS];
	struct mine *mine;
};

static struct device_id id_of(enum who who)
{
	return (struct device_id){{(uint8_t)(who + 1)}};
}

static void seat_member(struct membership_seat *seat, const char *label, enum who admin)
{
	if (!label)
		return;
	seat->role = ROLE_WRITER;
	seat->label.author = id_of(admin);
	seat->label.is_default = strcmp(label, "?") == 0;
	(void)snprintf(seat->label.person, sizeof(seat->label.person), "%s",
		       seat->label.is_default ? "cat" : label);
}

static void build(struct world *w, const struct folder_row rows[FOLDERS], bool owns_laptop)
{
	const struct mine_answer yes = {
		.device = id_of(LAPTOP), .role = ROLE_WRITER, .stamp_ms = 1};

	*w = (struct world){};
	for (size_t f = 0; f < FOLDERS; f++) {
		struct membership_seat *seats = w->seats[f];

		for (enum who who = SELF; who < SEATS; who++)
			seats[who].device = id_of(who);
		seats[SELF].role = rows[f].own_role;
		seats[rows[f].admin].role = ROLE_ADMIN;
		seat_member(&seats[LAPTOP], rows[f].laptop, rows[f].admin);
		seat_member(&seats[DESKTOP], rows[f].desktop, rows[f].admin);
		seats[LAPTOP].until_ms = rows[f].until_ms;
		w->folders[f] = (struct membership){.id = {{(uint8_t)f}},
						    .own_role = rows[f].own_role,
						    .seats = seats,
						    .seats_count = SEATS};
	}
	w->mine = mine_decide(&(struct mine_facts){.self = id_of(SELF),
						   .folders = w->folders,
						   .folders_count = FOLDERS,
						   .answers = &yes,
						   .answers_count = owns_laptop});
	assert_non_null(w->mine);
}

#define MINE(admin, ...) {ROLE_ADMIN, admin, __VA_ARGS__}
#define THEIRS(admin, ...) {ROLE_WRITER, admin, __VA_ARGS__}

static void a_label_counts_where_its_author_is_an_admin(void **)
{
	static const struct {
		struct folder_row folders[FOLDERS];
		enum persons_tie expected; /* for the laptop in the first folder */
	} rows[] = {
		{{THEIRS(ANN, "Cat", nullptr, 0), THEIRS(EVE, "eve", nullptr, 0)}, PERSONS_HERS},
		{{THEIRS(ANN, "", nullptr, 0), THEIRS(ANN, "cat", nullptr, 0)}, PERSONS_HERS},
		{{THEIRS(ANN, "?", nullptr, 0), THEIRS(ANN, "cat", nullptr, 0)}, PERSONS_HERS},
		{{THEIRS(ANN, "", nullptr, 0), THEIRS(EVE, "cat", nullptr, 0)}, PERSONS_UNSURE},
		{{THEIRS(ANN, "bob", nullptr, 0), THEIRS(ANN, "cat", nullptr, 0)}, PERSONS_UNSURE},
		{{THEIRS(ANN, "?", nullptr, 0), THEIRS(ANN, "?", nullptr, 0)}, PERSONS_OTHER},
		{{THEIRS(ANN, "", "cat", 0), THEIRS(ANN, "cath", nullptr, 0)}, PERSONS_OTHER},
	};
	static struct world w;

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		build(&w, rows[k].folders, false);
		if (persons_tie_of(&w.mine->facts, w.folders, &w.seats[0][LAPTOP], "cat") !=
		    rows[k].expected)
			fail_msg("row %zu", k);
		mine_free(w.mine);
	}
}

static void another_admin_adds_no_receiver(void **)
{
	static const struct {
		struct folder_row folders[FOLDERS];
		bool laptop, desktop;
	} rows[] = {
		{{MINE(ANN, "cat", "cat", 0), THEIRS(EVE, nullptr, nullptr, 0)}, true, true},
		{{MINE(ANN, "cat", nullptr, 0), MINE(ANN, nullptr, "cat", 0)}, true, true},
		{{MINE(ANN, "cat", nullptr, 0), THEIRS(EVE, "cat", "cat", 0)}, true, false},
		{{MINE(ANN, "bob", nullptr, 0), THEIRS(EVE, nullptr, "cat", 0)}, false, true},
		{{THEIRS(ANN, "cat", nullptr, 0), THEIRS(EVE, "cat", "cat", 0)}, true, false},
		{{THEIRS(ANN, "cat", nullptr, 0), THEIRS(EVE, nullptr, "cat", 0)}, false, false},
		{{{ROLE_NONE, ANN, "cat", "cat", 0}, THEIRS(EVE, "", "", 0)}, false, false},
	};
	const struct device_id laptop = id_of(LAPTOP), desktop = id_of(DESKTOP);
	static struct world w;

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		build(&w, rows[k].folders, false);
		if (persons_gets_offer(&w.mine->facts, &laptop, "cat") != rows[k].laptop ||
		    persons_gets_offer(&w.mine->facts, &desktop, "cat") != rows[k].desktop)
			fail_msg("row %zu", k);
		mine_free(w.mine);
	}
}

static void an_offer_passes_on_what_the_folders_agree_on(void **)
{
	static const struct {
		struct folder_row folders[FOLDERS];
		bool is_own;
		const char *person;
		int64_t until_ms;
	} rows[] = {
		{{MINE(ANN, "cat", "", 5), MINE(ANN, nullptr, "", 0)}, false, "cat", 5},
		{{MINE(ANN, "", "", 7), MINE(ANN, "cat", "", 5)}, false, "cat", 7},
		{{MINE(ANN, "cat", "", 5), MINE(ANN, "CAT", "", 0)}, false, "cat", 0},
		{{MINE(ANN, "cat", "", 0), MINE(ANN, "bob", "", 0)}, false, "", 0},
		{{MINE(ANN, "?", "", 5), MINE(ANN, nullptr, "", 0)}, false, "", 5},
		{{MINE(ANN, "cat", "", 5), THEIRS(EVE, "eve", "", 0)}, false, "cat", 5},
		{{THEIRS(ANN, "cat", "", 5), MINE(SELF, nullptr, "", 0)}, false, "cat", 5},
		{{THEIRS(ANN, "cat", "", 5), MINE(SELF, nullptr, "", 0)}, true, "", 0},
	};
	const struct device_id laptop = id_of(LAPTOP);
	static struct world w;

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		build(&w, rows[k].folders, rows[k].is_own);
		const struct persons_terms terms = persons_terms_of(w.mine, &laptop);

		if (strcmp(terms.person ? terms.person : "", rows[k].person) != 0 ||
		    terms.until_ms != rows[k].until_ms)
			fail_msg("row %zu", k);
		mine_free(w.mine);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_label_counts_where_its_author_is_an_admin),
		cmocka_unit_test(another_admin_adds_no_receiver),
		cmocka_unit_test(an_offer_passes_on_what_the_folders_agree_on)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
