// SPDX-License-Identifier: MIT
/* test_recovery.c - the tables of what a recovery signs and leaves out, and of what DIR means */
#include "person/paper.h"
#include "person/recovery.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

enum who { NAS, LAP, BOB, DEVICES }; /* The NAS is the survivor. */

struct folder {
	struct recovery_member members[DEVICES];
	struct recovery_folder list;
};

static struct device_id id(enum who who)
{
	return (struct device_id){{(uint8_t)(1 + who)}};
}

static void begin(struct folder *f)
{
	for (enum who k = NAS; k < DEVICES; k++)
		f->members[k] = (struct recovery_member){.device = id(k),
							 .role = ROLE_ADMIN,
							 .is_member = true,
							 .is_needed = k == NAS};
	f->list = (struct recovery_folder){f->members, DEVICES};
}

static void remove_member(struct folder *f, enum who subject, enum who by, bool is_retired)
{
	f->members[subject].is_member = false;
	f->members[subject].removed_by = id(by);
	f->members[subject].is_retired = is_retired;
}

static void answer(struct folder *f, enum who about, bool is_asked_as_member, bool keeps)
{
	const struct device_id device = id(about);

	recovery_answer(&f->list, &device, is_asked_as_member, keeps);
}

static void only_a_decision_is_signed(void **state)
{
	static const struct {
		enum who removed_by; /* of the laptop; DEVICES: it is a member */
		bool is_retired, is_asked_as_member, keeps;
		bool is_signed, stays;
	} rows[] = {
		{DEVICES, false, true, true, false, true},
		{DEVICES, false, true, false, true, false},
		/* It is a member of another folder, and was asked about for that one. */
		{BOB, false, true, true, false, false},
		{BOB, false, true, false, true, false},
		{BOB, true, true, false, false, false},
		{LAP, true, true, false, true, false},
		/* "Bring back?" */
		{BOB, false, false, false, false, false},
		{BOB, false, false, true, true, true},
	};
	struct folder f;

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		begin(&f);
		if (rows[k].removed_by != DEVICES)
			remove_member(&f, LAP, rows[k].removed_by, rows[k].is_retired);
		assert_false(recovery_needs_list(&f.list));
		answer(&f, LAP, rows[k].is_asked_as_member, rows[k].keeps);
		assert_int_equal(recovery_needs_list(&f.list), rows[k].is_signed);
		assert_int_equal(recovery_keeps(&f.members[LAP]), rows[k].stays);
	}
}

static void naming_a_retired_device_is_signed(void **state)
{
	struct folder f;

	(void)state;
	begin(&f);
	remove_member(&f, LAP, BOB, true);
	f.members[LAP].answer = RECOVERY_DROP;
	assert_true(recovery_needs_list(&f.list));
}

static void a_folder_that_has_removed_the_survivor_is_left_out(void **state)
{
	struct folder team, docs;
	const struct recovery_folder *both[] = {&team.list, &docs.list};

	(void)state;
	begin(&team);
	begin(&docs);
	remove_member(&team, NAS, BOB, true);
	assert_true(recovery_leaves_out(both, 2, 0));
	assert_false(recovery_leaves_out(both, 2, 1));
	assert_false(recovery_leaves_out(both, 1, 0)); /* It is the key's only folder. */
	team.members[NAS].answer = RECOVERY_KEEP; /* --with */
	assert_false(recovery_leaves_out(both, 2, 0));
	team.members[NAS].answer = RECOVERY_UNASKED;
	answer(&team, BOB, true, false); /* He is the thief. */
	assert_false(recovery_leaves_out(both, 2, 0));
	assert_true(recovery_keeps(&team.members[NAS]));
}

static void dir_means_a_folder_or_a_parent(void **state)
{
	static const struct {
		struct recovery_options options;
		enum recovery_meaning meaning;
	} rows[] = {
		{{.has_name = false}, MEANS_FIRST_FOLDER},
		{{.has_name = true}, MEANS_FIRST_FOLDER},
		{{.is_dir_of_folder = true}, MEANS_FOLDER_OF_DIR},
		{{.is_dir_of_folder = true, .is_occupied = true}, MEANS_FOLDER_OF_DIR},
		{{.is_dir_of_folder = true, .has_name = true}, MEANS_FIRST_FOLDER},
		{{.is_occupied = true}, MEANS_PARENT},
		{{.lacks_first = true}, MEANS_PARENT},
		{{.lacks_first = true, .has_name = true}, MEANS_PARENT},
		{{.is_first_here = true}, MEANS_PARENT},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(recovery_interpret(&rows[k].options), rows[k].meaning);
}

static void only_other_peoples_admins_are_warned_of_a_retirement(void **state)
{
	static const struct {
		struct paper_retirement facts;
		bool warns;
	} rows[] = {
		{{.is_admin = true}, true},
		{{.is_admin = false, .speaks_for_others = true}, false},
		{{.is_admin = true, .is_own_paper = true}, false},
		{{.is_admin = true, .was_own_computer = true}, false},
		{{.is_admin = true, .is_own_paper = true, .speaks_for_others = true}, true},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(paper_warns_of_retirement(&rows[k].facts), rows[k].warns);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_decision_is_signed),
		cmocka_unit_test(naming_a_retired_device_is_signed),
		cmocka_unit_test(a_folder_that_has_removed_the_survivor_is_left_out),
		cmocka_unit_test(dir_means_a_folder_or_a_parent),
		cmocka_unit_test(only_other_peoples_admins_are_warned_of_a_retirement),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
