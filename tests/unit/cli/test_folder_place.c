// SPDX-License-Identifier: MIT
/* test_folder_place.c - the name and the directory of a folder */
#include "base/bytes.h"
#include "cli/members/folder_place.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>

static void a_name_is_one_visible_component(void **state)
{
	static const char *const invalid[] = {"",    ".",    "..",   ".ssh",
					      "a/b", "/etc", "a\nb", "\033[A"};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
		assert_false(folder_place_is_valid_name(invalid[i]));
	assert_true(folder_place_is_valid_name("Team Files"));
}

/* facts->arg lists what exists in /h, each name after its kind: e for empty, f for files, or x. */
static enum place_state inspect(const struct place_facts *facts, const char *dir)
{
	char wanted[PATHS_MAX];

	assert_memory_equal(dir, "/h/", 3);
	(void)snprintf(wanted, sizeof(wanted), ":%s ", dir + 3);
	const char *found = strstr(facts->arg, wanted);

	if (!found)
		return PLACE_ABSENT;
	if (found[-1] == 'e')
		return PLACE_EMPTY;
	return found[-1] == 'f' ? PLACE_HAS_FILES : PLACE_UNUSABLE;
}

#define PERSON .audience = AUDIENCE_TERMINAL
#define OWN PERSON, .is_own = true
#define NAS .is_unattended = true
#define DOCS .name = "docs", .sent = "Documents"

static const struct row {
	struct place_facts facts;
	const char *existing;
	enum place_reason reason;
	const char *dir;
} table[] = {
	{{OWN, DOCS}, "", PLACE_AS_SENT, "Documents"},
	{{OWN, DOCS}, "e:Documents ", PLACE_AS_SENT, "Documents"},
	{{OWN, DOCS, .can_merge = true}, "f:Documents ", PLACE_AS_SENT, "Documents"},
	{{OWN, DOCS}, "f:Documents f:Documents-2 e:Documents-3 ", PLACE_BESIDE, "Documents-3"},
	{{OWN, DOCS, .can_merge = true}, "x:Documents ", PLACE_BESIDE, "Documents-2"},
	{{OWN, DOCS, .typed = "work"}, "", PLACE_AS_TYPED, "work"},
	{{OWN, .name = "keys", .sent = ".ssh"}, "", PLACE_AS_NAMED, "keys"},
	{{OWN, .name = "..", .sent = "a/b"}, "", PLACE_AS_NAMED, "folder"},
	{{OWN, .name = "bin"}, "", PLACE_AS_NAMED, "bin"},
	/* Another person's folder */
	{{PERSON, DOCS}, "", PLACE_AS_NAMED, "docs"},
	{{.audience = AUDIENCE_PAGE, DOCS}, "", PLACE_AS_NAMED, "docs"},
	{{PERSON, .name = "bin"}, "", PLACE_BESIDE, "bin-2"}, /* in $PATH after the next login */
	{{PERSON, .name = "bin", .typed = "bin"}, "", PLACE_AS_TYPED, "bin"},
	{{PERSON, .name = "Music"}, "", PLACE_AS_NAMED, "Music"},
	{{PERSON, .name = "Music"}, "e:Music ", PLACE_BESIDE, "Music-2"},
	{{PERSON, .name = "Music", .is_known = true}, "e:Music ", PLACE_AS_NAMED, "Music"},
	{{PERSON, .name = "photos"}, "e:photos ", PLACE_AS_NAMED, "photos"},
	{{PERSON, .name = "t", .search_path = "/h/t"}, "", PLACE_BESIDE, "t-2"},
	{{PERSON, .name = "t", .search_path = "/h/t:/bin"}, "", PLACE_BESIDE, "t-2"},
	{{PERSON, .name = "t", .search_path = ":/bin::/h/t/x86/bin"}, "", PLACE_BESIDE, "t-2"},
	{{PERSON, .name = "t", .search_path = "/h/t2:/h:/x/h/t:"}, "", PLACE_AS_NAMED, "t"},
	{{PERSON, .name = "binder", .search_path = "/h/bin"}, "", PLACE_AS_NAMED, "binder"},
	/* Scripts */
	{{DOCS}, "", PLACE_AS_NAMED, "docs"},
	{{DOCS, .is_by_code = true}, "", PLACE_AS_SENT, "Documents"},
	{{DOCS, .audience = AUDIENCE_SCRIPT_ON_TERMINAL}, "", PLACE_AS_SENT, "Documents"},
	{{.name = "Music"}, "e:Music ", PLACE_AS_NAMED, "Music"},
	/* A kept offer */
	{{NAS, .is_own = true, DOCS}, "", PLACE_AS_NAMED, "docs"},
	{{NAS, .is_own = true, DOCS}, "e:Documents ", PLACE_AS_SENT, "Documents"},
	{{NAS, .is_own = true, DOCS}, "f:Documents e:docs ", PLACE_AS_NAMED, "docs"},
	{{NAS, .is_own = true, DOCS}, "f:docs ", PLACE_NONE, NULL},
	{{NAS, .is_own = true, DOCS, .can_merge = true}, "f:docs ", PLACE_AS_NAMED, "docs"},
	{{NAS, .name = "bin", .can_merge = true}, "f:bin ", PLACE_NONE, NULL},
	{{NAS, DOCS}, "e:Documents ", PLACE_AS_NAMED, "docs"},
	{{NAS, .name = "bin"}, "", PLACE_AS_NAMED, "bin"},
	{{NAS, .name = "bin"}, "e:bin ", PLACE_NONE, NULL},
};

static void places_follow_the_table(void **state)
{
	(void)state;
	for (const struct row *row = table; row < table + ARRAY_LEN(table); row++) {
		struct place_facts facts = row->facts;
		char dir[PATHS_MAX] = "";

		facts.parent = "/h";
		facts.inspect = inspect;
		facts.arg = row->existing;
		if (folder_place_choose(&facts, dir) != row->reason)
			fail_msg("row %td has another reason, and \"%s\"", row - table, dir);
		if (row->dir)
			assert_string_equal(dir + strlen("/h/"), row->dir);
	}
}

static bool is_free(void *free_name, const char *name)
{
	return strcmp(free_name, name) == 0;
}

static void a_name_that_is_taken_gets_a_number(void **state)
{
	char name[CONF_FOLDER_NAME_MAX + 1], first[] = "docs", third[] = "docs-3", none[] = "";

	(void)state;
	assert_true(folder_place_find_name("docs", is_free, first, name));
	assert_string_equal(name, first);
	assert_true(folder_place_find_name("docs", is_free, third, name));
	assert_string_equal(name, third);
	assert_false(folder_place_find_name("docs", is_free, none, name));
}

static void a_directory_means_the_one_folder_of_its_name(void **state)
{
	static const char *const folders[][2] = {
		{"docs", "Documents"}, {"a", "src"}, {"b", "src"}, {"pics", "a"}, {"music", ""}};
	static struct offers list = {.count = ARRAY_LEN(folders)};

	(void)state;
	for (size_t k = 0; k < list.count; k++) {
		struct invitation i = {.role = ROLE_WRITER, .addr = "192.0.2.1:27182"};

		(void)snprintf(i.folder_name, sizeof(i.folder_name), "%s", folders[k][0]);
		(void)snprintf(list.at[k].place, sizeof(list.at[k].place), "%s", folders[k][1]);
		assert_int_equal(invitation_print(&i, list.at[k].invitation), ERR_OK);
	}
	assert_ptr_equal(folder_place_match(&list, "Documents"), &list.at[0]);
	assert_ptr_equal(folder_place_match(&list, "docs"), &list.at[0]);
	assert_ptr_equal(folder_place_match(&list, "a"), &list.at[3]);
	assert_null(folder_place_match(&list, "src"));
	assert_null(folder_place_match(&list, "Sync"));
	assert_null(folder_place_match(&list, ""));
}

static void typed_paths_follow_the_table(void **state)
{
	static const char *const rows[][2] = {
		{"~", "/h"},
		{"~/My Files", "/h/My Files"},
		{"~/'My Files'", "/h/My Files"},
		{"\"~/My Files\"", "/h/My Files"},
		{"'/d/Bob'\\''s files'", "/d/Bob's files"},
		{"\"/d/Bob's \\\"x\\\"\"", "/d/Bob's \"x\""},
		{"/d/Bob's files", "/d/Bob's files"},
		{"/d/My\\ Files", "/d/My Files"},
		{"'/d/a\\ b'", "/d/a\\ b"},
		{"/d/a\\b\\", "/d/a\\b\\"},
		{"a/~", "a/~"},
		{"'/d/open", NULL},
		{"~bob/x", NULL},
	};
	char path[PATHS_MAX], longest[PATHS_MAX] = "~/";

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		assert_int_equal(folder_place_parse_typed(rows[i][0], "/h", path),
				 rows[i][1] != NULL);
		if (rows[i][1])
			assert_string_equal(path, rows[i][1]);
	}
	assert_false(folder_place_parse_typed("~/x", NULL, path));
	memset(longest + 2, 'x', sizeof(longest) - 3);
	assert_true(folder_place_parse_typed(longest, "/", path));
	assert_false(folder_place_parse_typed(longest, "/h", path));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_name_is_one_visible_component),
		cmocka_unit_test(places_follow_the_table),
		cmocka_unit_test(a_name_that_is_taken_gets_a_number),
		cmocka_unit_test(a_directory_means_the_one_folder_of_its_name),
		cmocka_unit_test(typed_paths_follow_the_table),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
