// SPDX-License-Identifier: MIT
/* test_resolve_choice.c - what each value of --keep means for each kind of group */
#include "replica/plans/resolve_choice.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

/* This device is "here".  The members contend for the name "f". */
static struct conflict_group group;
static struct git_conflict repo;

static struct conflict_author author(const char *device)
{
	struct conflict_author author = {.is_own = strcmp(device, "here") == 0};

	memcpy(author.name, device, strlen(device));
	return author;
}

static void add(const char *name, const char *device)
{
	if (strcmp(name, "f") == 0)
		group.holder = (int32_t)group.count;
	struct conflict_member *member = &group.members[group.count++];

	*member = (struct conflict_member){.seen.name = plan_name_of(bytes_text(name)),
					   .author = author(device),
					   .t = group.count};
	memcpy(&member->device, device, strlen(device));
}

static void begin(const char *name, const char *device)
{
	memset(&group, 0, sizeof(group));
	group.holder = -1;
	add(name, device);
}

static void check(const char *keep, enum resolution resolution, enum resolve_refusal refusal,
		  uint32_t member, int line)
{
	const struct resolve_choice got = resolve_choice(&group, keep_option_parse(keep));

	if (got.resolution == resolution && got.refusal == refusal && got.member == member)
		return;
	print_error("--keep %s: resolution %d, refusal %d, member %u\n", keep, (int)got.resolution,
		    (int)got.refusal, got.member);
	_fail(__FILE__, line);
}

#define KEEPS(keep, member) check(keep, RESOLUTION_KEEP_ONE, RESOLVE_NOT_REFUSED, member, __LINE__)
#define GIVES(keep, resolution) check(keep, resolution, RESOLVE_NOT_REFUSED, 0, __LINE__)
#define REFUSES(keep, refusal) check(keep, RESOLUTION_REFUSE, refusal, 0, __LINE__)

static void two_versions(void **state)
{
	(void)state;
	begin("copy", "here");
	add("f", "there");
	KEEPS("mine", 0);
	KEEPS("theirs", 1);
	KEEPS("here", 0);
	KEEPS("there", 1);
	KEEPS("copy", 0);
	KEEPS("some/directory/f", 1);
	GIVES("both", RESOLUTION_ACCEPT);
	check("base", RESOLUTION_KEEP_BASE, RESOLVE_NOT_REFUSED, 1, __LINE__);
	REFUSES("unknown", RESOLVE_NO_MATCH);
	group.is_claimed = true;
	REFUSES("both", RESOLVE_CLAIMED);
	REFUSES("mine", RESOLVE_CLAIMED);
}

static void a_side_means_its_latest_version(void **state)
{
	(void)state;
	begin("f", "there");
	add("second", "here");
	add("third", "there");
	add("fourth", "here");
	add("fifth", "here");
	group.members[3].t = 9;
	KEEPS("mine", 3);
	KEEPS("here", 3);
	KEEPS("theirs", 2);
	KEEPS("there", 2);
	group.members[4].t = 0; /* Its time is unknown. */
	REFUSES("mine", RESOLVE_SEVERAL_MATCH);
	memset(&group.members[2].device, 1, sizeof(struct device_id)); /* a namesake */
	REFUSES("theirs", RESOLVE_SEVERAL_MATCH);
	REFUSES("there", RESOLVE_NO_MATCH);
}

static void an_adopted_file_is_no_version_of_the_other(void **state)
{
	(void)state;
	begin("copy", "here");
	group.members[0].is_adopted = true;
	add("f", "here");
	REFUSES("mine", RESOLVE_SEVERAL_MATCH);
	REFUSES("here", RESOLVE_NO_MATCH);
	KEEPS("copy", 0);
	KEEPS("f", 1);
}

static void several_devices_choose_nothing(void **state)
{
	(void)state;
	begin("f", "there");
	add("copy", "there");
	add("third", "elsewhere");
	REFUSES("theirs", RESOLVE_SEVERAL_MATCH);
	REFUSES("mine", RESOLVE_NO_MATCH);
	KEEPS("there", 1);
	KEEPS("elsewhere", 2);
}

static void an_entry_takes_precedence_over_a_device(void **state)
{
	(void)state;
	begin("f", "copy");
	add("copy", "here");
	KEEPS("copy", 1);
	begin("f", "here");
	group.has_removal = true;
	group.remover = author("f");
	KEEPS("f", 0);
}

static void a_location_has_no_sides(void **state)
{
	(void)state;
	for (int is_location = 0; is_location < 2; is_location++) {
		begin("copy", "here");
		group.is_location = is_location;
		group.is_beside_dir = !is_location;
		REFUSES("mine", RESOLVE_NO_SIDES);
		REFUSES("theirs", RESOLVE_NO_SIDES);
		REFUSES("here", RESOLVE_NO_SIDES);
		KEEPS("copy", 0);
		GIVES("both", RESOLUTION_ACCEPT);
	}
}

static void begin_removed(const char *editor, const char *remover)
{
	begin("f", editor);
	group.has_removal = true;
	group.remover = author(remover);
}

static void a_removal_is_a_side(void **state)
{
	(void)state;
	begin_removed("here", "there");
	GIVES("theirs", RESOLUTION_REMOVE);
	GIVES("there", RESOLUTION_REMOVE);
	KEEPS("mine", 0);
	KEEPS("here", 0);
	GIVES("both", RESOLUTION_ACCEPT);
	REFUSES("elsewhere", RESOLVE_NO_MATCH);
	begin_removed("there", "here");
	GIVES("mine", RESOLUTION_REMOVE);
	KEEPS("theirs", 0);
	group.listed.repo = &repo; /* There, a name never means a device. */
	REFUSES("here", RESOLVE_NO_MATCH);
}

static void a_side_that_has_also_edited_the_file_keeps_it(void **state)
{
	(void)state;
	begin_removed("there", "there");
	KEEPS("there", 0);
	KEEPS("theirs", 0);
	begin_removed("here", "here");
	KEEPS("here", 0);
	KEEPS("mine", 0);
	begin_removed("there", "elsewhere");
	KEEPS("theirs", 0);
	GIVES("elsewhere", RESOLUTION_REMOVE);
}

static void begin_emptied(const char *mover, const char *emptier)
{
	begin("f", mover);
	group.listed.kind = CONFLICT_EMPTIED;
	group.is_location = group.is_emptied = true;
	group.mover = author(mover);
	group.emptier = author(emptier);
}

static void an_emptied_directory(void **state)
{
	(void)state;
	begin_emptied("here", "there");
	GIVES("base", RESOLUTION_REFILL);
	GIVES("mine", RESOLUTION_REFILL);
	GIVES("here", RESOLUTION_REFILL);
	GIVES("both", RESOLUTION_ACCEPT);
	GIVES("theirs", RESOLUTION_ACCEPT);
	GIVES("f", RESOLUTION_ACCEPT);
	REFUSES("unknown", RESOLVE_EMPTIED_UNCLEAR);
	begin_emptied("there", "elsewhere");
	REFUSES("theirs", RESOLVE_EMPTIED_UNCLEAR);
	REFUSES("mine", RESOLVE_EMPTIED_UNCLEAR);
	group.listed.kind = CONFLICT_SURVIVORS;
	REFUSES("there", RESOLVE_NO_SIDES);
	GIVES("base", RESOLUTION_REFILL);
}

static void begin_in_repo(const char *name, const char *device, bool is_ref)
{
	begin(name, device);
	group.listed.repo = &repo;
	group.listed.is_with_repo = true;
	group.listed.is_ref = is_ref;
}

static void a_file_of_a_whole_repository_always_has_a_side(void **state)
{
	(void)state;
	begin_in_repo("f", "there", false);
	add("copy", "there");
	KEEPS("theirs", 0);
	KEEPS("mine", 0);
	add("own", "here");
	KEEPS("mine", 2);
	begin_in_repo("copy", "there", false);
	GIVES("mine", RESOLUTION_ACCEPT);
}

static void a_refreshed_index_is_still_the_other_sides(void **state)
{
	(void)state;
	begin_in_repo("f", "here", false);
	add("copy", "here");
	KEEPS("mine", 0);
	group.is_refreshed_index = true;
	KEEPS("mine", 1);
	group.members[1].author = author("there");
	KEEPS("mine", 0);
}

static void both_sides_keep_the_index_of_the_branch(void **state)
{
	(void)state;
	begin_in_repo("f", "here", false);
	add("copy", "there");
	GIVES("both", RESOLUTION_ACCEPT);
	group.members[1].is_index_of_head = true;
	KEEPS("both", 1);
	KEEPS("mine", 0);
}

static void a_ref_is_never_guessed(void **state)
{
	(void)state;
	begin_in_repo("f", "there", true);
	add("copy", "elsewhere");
	REFUSES("theirs", RESOLVE_SEVERAL_MATCH);
	REFUSES("mine", RESOLVE_NO_MATCH);
	begin_in_repo("copy", "there", true); /* This side has packed or deleted its ref. */
	GIVES("mine", RESOLUTION_REMOVE);
	KEEPS("theirs", 0);
	add("third", "there");
	REFUSES("theirs", RESOLVE_SEVERAL_MATCH);
}

#define TEST(name) cmocka_unit_test(name)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(two_versions),
		TEST(a_side_means_its_latest_version),
		TEST(an_adopted_file_is_no_version_of_the_other),
		TEST(several_devices_choose_nothing),
		TEST(an_entry_takes_precedence_over_a_device),
		TEST(a_location_has_no_sides),
		TEST(a_removal_is_a_side),
		TEST(a_side_that_has_also_edited_the_file_keeps_it),
		TEST(an_emptied_directory),
		TEST(a_file_of_a_whole_repository_always_has_a_side),
		TEST(a_refreshed_index_is_still_the_other_sides),
		TEST(both_sides_keep_the_index_of_the_branch),
		TEST(a_ref_is_never_guessed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
