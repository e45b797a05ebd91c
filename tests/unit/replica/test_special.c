// SPDX-License-Identifier: MIT
/* test_special.c - names, paths and directories against each question of replica/special */
#include "replica/special/builddir.h"
#include "replica/special/envfile.h"
#include "replica/special/repo.h"
#include "replica/special/toolfile.h"
#include "replica/special/trash_path.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above, and has its own fail(). */
#undef fail
#include <cmocka.h>

#define HEX38 "0123456789abcdef0123456789abcdef012345"

static void expect(const char *row, unsigned found, unsigned wanted)
{
	if (found != wanted)
		fail_msg("\"%s\" gives %#x instead of %#x", row, found, wanted);
}

static const struct {
	const char *name;
	unsigned kinds; /* it has no other kind */
	const char *subject;
} tool_names[] = {
	{"", 0, ""},
	{"notes.txt", 0, ""},
	{".a.swp", TOOLFILE_SCRATCH, "a"},
	{".a.SWP", 0, ""},
	{"a.swp", 0, ""},
	{".swp", 0, ""},
	{"4913", TOOLFILE_SCRATCH, ""},
	{"49130", 0, ""},
	{"#a#", TOOLFILE_SCRATCH, "a"},
	{"#", 0, ""},
	{".peerfs-sides", TOOLFILE_LISTING, ""},
	{".~lock.a.odt#", TOOLFILE_OFFICE_LOCK, "a.odt"},
	{".~lock.a.odt", 0, ""},
	{"~$a.docx", TOOLFILE_OFFICE_LOCK, "a.docx"},
	{"a~", TOOLFILE_BACKUP, "a"},
	{"~", TOOLFILE_BACKUP, ""},
	{"a.save", TOOLFILE_BACKUP, "a"},
	{"THUMBS.DB", TOOLFILE_CLUTTER, ""},
	{"a.~1~", TOOLFILE_BACKUP, "a"},
	{".env.~207~", TOOLFILE_BACKUP, ".env"},
	{"a.~~", TOOLFILE_BACKUP, "a.~"},
	{"a~1~", TOOLFILE_BACKUP, "a~1"},
	{"a.1~", TOOLFILE_BACKUP, "a.1"},
	{"1~", TOOLFILE_BACKUP, "1"},
	{"db.wal", TOOLFILE_DATABASE_LOCK, "db"},
	{"db-lock", TOOLFILE_DATABASE_LOCK | TOOLFILE_LMDB_LOCK, "db"},
	{"lock.mdb", TOOLFILE_LMDB_LOCK, ""},
	{"db-wal", 0, ""},
	{"main.lock", TOOLFILE_GIT_LOCK, "main"},
	{"main.LOCK", 0, ""},
	{"index.lock", TOOLFILE_GIT_LOCK | TOOLFILE_GIT_INDEX_LOCK, "index"},
	{"gc.pid", TOOLFILE_GIT_GC_LOCK, ""},
	{"my-gc.pid", 0, ""},
	{"packed-refs.new", TOOLFILE_GIT_GC_LOCK, ""},
	{"cache", TOOLFILE_HG_CACHE, ""},
	{"wcache", TOOLFILE_HG_CACHE, ""},
	{".dirstate-x", TOOLFILE_HG_CACHE, "-x"},
	{"dirstate", TOOLFILE_HG_DIRSTATE, ""},
	{"node_modules", TOOLFILE_CACHE_DIR, ""},
	{"CMakeFiles", TOOLFILE_CACHE_DIR, ""},
	{"site.egg-info", TOOLFILE_CACHE_DIR, "site"},
	{".cache", TOOLFILE_OUTPUT_DIR, ""},
	{"downloads", 0, ""}, /* Python's .gitignore has it, but people keep files there */
	{"Build", TOOLFILE_OUTPUT_DIR, ""},
	{"buildings", 0, ""},
	{"a.b.O", TOOLFILE_OUTPUT_FILE, "a.b"},
	{"a.o.txt", 0, ""},
};

static void names_of_tools(void **state)
{
	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(tool_names); k++) {
		const struct bytes name = bytes_text(tool_names[k].name);
		const struct bytes subject = bytes_text(tool_names[k].subject);
		unsigned kinds = 0;

		for (unsigned bit = 0; bit < 32; bit++)
			kinds |= toolfile_is(name, 1U << bit) ? 1U << bit : 0;
		expect(tool_names[k].name, kinds, tool_names[k].kinds);
		expect(tool_names[k].name, bytes_equal(toolfile_subject(name, ~0U), subject), true);
	}
}

static void names_of_rsync(void **state)
{
	static const char *const rows[][2] = {
		{".a.key.Xy12Zw", "a.key"},
		{".env.abcdef", "env"},
		{"..env.000000", ".env"},
		{"a.key.Xy12Zw", ""},
		{".env.example", ""},
		{".env.local", ""},
		{".a.Xy-2Zw", ""},
		{"..Xy12Zw", ""},
		{".Xy12Zw", ""},
		{"", ""},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct bytes subject = toolfile_rsync_subject(bytes_text(rows[k][0]));

		expect(rows[k][0], bytes_equal(subject, bytes_text(rows[k][1])), true);
	}
}

static void longer_forms(void **state)
{
	static const struct {
		const char *name, *of;
		bool is;
	} rows[] = {
		{"a.yml.bak", "a.yml", true},       {"a.yml-e", "a.yml", true},
		{"a.ymlXy12Zw.bck", "a.yml", true}, {"old-a.yml", "a.yml", true},
		{"old.env", ".env", true},          {"env.old", ".env", true},
		{"a.yml", "a.yml", false},          {"a.pdf", ".a.pdf", false},
		{"a.pdf", "a.pdf.part", false},     {"HEAD", "HEAD.lock", false},
		{"report.pdf", "draft.tmp", false},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		expect(rows[k].name,
		       toolfile_is_longer_form(bytes_text(rows[k].name), bytes_text(rows[k].of)),
		       rows[k].is);
}

static void each_row_can_match(void **state)
{
	(void)state;
	for (const struct toolfile *row = NULL; (row = toolfile_next(row, ~0U));) {
		assert_ptr_equal(strchr(row->pattern, '*'), strrchr(row->pattern, '*'));
		assert_ptr_equal(toolfile_find(bytes_text(row->pattern), row->kind), row);
	}
}

static void office_locks_are_frozen(void **state)
{
	static const char *const patterns[] = {".~lock.*#", "~$*"};
	const struct toolfile *row = NULL;

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(patterns); k++) {
		row = toolfile_next(row, TOOLFILE_OFFICE_LOCK);
		assert_string_equal(row->pattern, patterns[k]);
		assert_int_equal(row->max_size, 1024);
	}
	assert_null(toolfile_next(row, TOOLFILE_OFFICE_LOCK));
}

static void trash_paths(void **state)
{
	static const struct {
		const char *path;
		enum trash_level level;
	} rows[] = {
		{"", TRASH_OUTSIDE},
		{".Trash", TRASH_TOP},
		{".Trash-0", TRASH_TOP},
		{"/.Trash/1000/", TRASH_TOP},
		{".Trash-1000/files", TRASH_BIN},
		{".Trash/1000/expunged", TRASH_BIN},
		{".Trash-1000/files/a", TRASH_ENTRY},
		{".Trash/1000/files/a", TRASH_ENTRY},
		{".Trash/1000/files/a/b/c", TRASH_ENTRY},
		{".Trash-/files/a", TRASH_OUTSIDE},
		{".Trash-foo/files/a", TRASH_OUTSIDE},
		{".Trash-1x/files/a", TRASH_OUTSIDE},
		{".Trash/foo/files/a", TRASH_OUTSIDE},
		{".Trash/.Trash-1/files/a", TRASH_OUTSIDE},
		{".Trashes/501/a", TRASH_OUTSIDE},
		{".trash-1000/files/a", TRASH_OUTSIDE},
		{"dir/.Trash-1000/files/a", TRASH_OUTSIDE},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		expect(rows[k].path, trash_path_level(bytes_text(rows[k].path)), rows[k].level);
	assert_int_equal(trash_path_level(BYTES_OF(".Trash-1\0files")), TRASH_BIN);
}

static void names_in_repositories(void **state)
{
	enum { SYSTEM = 1, OPAQUE = 2, ENTRY = 4, OBJECT = 8, COLLECTABLE = 16, HASH = 32 };
	static const struct {
		const char *name;
		unsigned answers;
	} rows[] = {
		{".git", SYSTEM},
		{".hg", SYSTEM | OPAQUE},
		{".svn", SYSTEM | OPAQUE},
		{".jj", SYSTEM | OPAQUE},
		{".GIT", 0},
		{".github", 0},
		{"HEAD", ENTRY},
		{"packed-refs", ENTRY},
		{HEX38, OBJECT | COLLECTABLE | HASH},
		{HEX38 "6789abcdef0123456789abcd", OBJECT | COLLECTABLE | HASH},
		{HEX38 "6789abcdef0123456789abcdef", HASH},
		{"pack-00" HEX38 ".pack", OBJECT | COLLECTABLE | HASH},
		{"pack-00" HEX38 ".idx", OBJECT | COLLECTABLE | HASH},
		{"pack-00" HEX38 ".promisor", OBJECT | COLLECTABLE | HASH},
		{"pack-00" HEX38 ".mtimes", OBJECT | COLLECTABLE | HASH},
		{"pack-00" HEX38 ".bitmap", HASH},
		{"MD5E-s9--0123456789abcdef0123456789abcdef.jpg", HASH},
		{"0123456789abcdef0123456789abcde", 0},
		{"tmp_pack_a1b2c3", 0},
		{"0x000000000001-0x000000000002-0123abcd.ref", COLLECTABLE},
		{".ref", 0},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct bytes name = bytes_text(rows[k].name);
		unsigned answers = repo_system_of(name) != REPO_NONE ? SYSTEM : 0;

		answers |= repo_is_opaque(name) ? OPAQUE : 0;
		answers |= repo_is_git_entry(name) ? ENTRY : 0;
		answers |= repo_is_object(name) ? OBJECT : 0;
		answers |= repo_is_collectable(name) ? COLLECTABLE : 0;
		answers |= repo_name_has_hash(name) ? HASH : 0;
		expect(rows[k].name, answers, rows[k].answers);
	}
}

/* The source is a list of paths between spaces.  A directory ends with a slash. */
static bool is_listed(const struct repo_dir *dir, const char *path, enum repo_type type)
{
	char word[32];

	(void)snprintf(word, sizeof(word), " %s/ ", path);
	if (strstr(dir->source, word))
		return repo_type_matches(type, true);
	(void)snprintf(word, sizeof(word), " %s ", path);
	return strstr(dir->source, word) && repo_type_matches(type, false);
}

static void directories(void **state)
{
	enum { MERGE = 1, ALERTS = 2, ADOPT = 4, WORK_TREE = 8, REFS = 16, LOGS = 32, OTHER = 64 };
	static const struct {
		const char *name, *entries;
		unsigned answers;
	} rows[] = {
		{"plain", "HEAD refs/", 0},
		{".git", "HEAD objects/ refs/", MERGE | ALERTS | ADOPT | REFS | LOGS | OTHER},
		{".git", "", ALERTS | REFS | LOGS | OTHER},
		{".hg", "", REFS | LOGS | OTHER},
		{"bare", "HEAD objects/ refs/", MERGE | ALERTS | ADOPT | REFS | LOGS},
		{"symlinks", "HEAD objects refs", ADOPT | REFS | LOGS},
		{"odd head", "HEAD/ objects/ refs/", ALERTS | ADOPT | REFS | LOGS},
		{"half removed", "objects/ refs/", ALERTS},
		{"half created", "refs/ refs/heads/", REFS},
		{"empty.git", "", ALERTS | REFS},
		{"empty.GIT", "", 0},
		{"project", ".git/ .git/HEAD", ADOPT | WORK_TREE},
		{"submodule", ".git", WORK_TREE},
		{"both", ".git HEAD objects/ refs/", MERGE | ALERTS | ADOPT | WORK_TREE},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		char list[64];
		const struct repo_dir dir = {.has = is_listed, .source = list};
		const struct bytes name = bytes_text(rows[k].name);
		unsigned answers = 0;

		(void)snprintf(list, sizeof(list), " %s ", rows[k].entries);
		answers |= repo_is_mergeable(dir) ? MERGE : 0;
		answers |= repo_may_be_git_dir(dir, name) ? ALERTS : 0;
		answers |= repo_find_git_dir(dir) ? ADOPT : 0;
		answers |= repo_is_work_tree(dir) ? WORK_TREE : 0;
		answers |= repo_owns_entry(dir, name, bytes_text("refs")) ? REFS : 0;
		answers |= repo_owns_entry(dir, name, bytes_text("logs")) ? LOGS : 0;
		answers |= repo_owns_entry(dir, name, bytes_text(".env")) ? OTHER : 0;
		expect(rows[k].name, answers, rows[k].answers);
	}
}

static void build_directories(void **state)
{
	enum { GIT = 1, IGNORED = 2, BUILD_FILE = 4, ALL = 7 };
	static const struct {
		const char *name;
		enum builddir_state state;
		unsigned facts;
		enum builddir_verdict verdict;
	} rows[] = {
		{"node_modules", BUILDDIR_NEW, GIT, BUILDDIR_LOCAL},
		{".pytest_cache", BUILDDIR_NEW, GIT, BUILDDIR_LOCAL},
		{"node_modules", BUILDDIR_NEW, IGNORED | BUILD_FILE, BUILDDIR_NO_WORK_TREE},
		{"node_modules", BUILDDIR_IS_SHARED, ALL, BUILDDIR_ALREADY_SHARED},
		{"node_modules", BUILDDIR_IS_IGNORED, GIT, BUILDDIR_LOCAL},
		{"node_modules", BUILDDIR_IS_IGNORED, 0, BUILDDIR_NO_WORK_TREE},
		{".gradle", BUILDDIR_NEW, GIT | IGNORED, BUILDDIR_LOCAL},
		{"a.egg-info", BUILDDIR_NEW, GIT | IGNORED, BUILDDIR_LOCAL},
		{"venv", BUILDDIR_NEW, GIT | IGNORED, BUILDDIR_LOCAL},
		{"venv", BUILDDIR_NEW, GIT | BUILD_FILE, BUILDDIR_NOT_IGNORED_BY_GIT},
		{"target", BUILDDIR_NEW, ALL, BUILDDIR_LOCAL},
		{"cmake-build-asan", BUILDDIR_NEW, ALL, BUILDDIR_OTHER_NAME},
		{"CMakeFiles", BUILDDIR_NEW, ALL, BUILDDIR_OTHER_NAME},
		{"site-packages", BUILDDIR_NEW, ALL, BUILDDIR_OTHER_NAME},
		{"_build", BUILDDIR_WAS_GUESSED, ALL, BUILDDIR_OTHER_NAME},
		{"build", BUILDDIR_WAS_GUESSED, GIT | IGNORED, BUILDDIR_NO_BUILD_FILE},
		{"target", BUILDDIR_WAS_GUESSED, BUILD_FILE, BUILDDIR_LOCAL},
		{".gradle", BUILDDIR_WAS_GUESSED, 0, BUILDDIR_LOCAL},
		{"build", BUILDDIR_NEW, GIT | IGNORED, BUILDDIR_NO_BUILD_FILE},
		{"dist", BUILDDIR_NEW, GIT | BUILD_FILE, BUILDDIR_NOT_IGNORED_BY_GIT},
		{"dist", BUILDDIR_WAS_DECIDED, 0, BUILDDIR_LOCAL},
		{"results", BUILDDIR_WAS_DECIDED, ALL, BUILDDIR_OTHER_NAME},
		{"out", BUILDDIR_NEW, ALL, BUILDDIR_OTHER_NAME},
		{"vendor", BUILDDIR_NEW, ALL, BUILDDIR_OTHER_NAME},
		{"deps", BUILDDIR_NEW, ALL, BUILDDIR_OTHER_NAME},
		{"env", BUILDDIR_NEW, ALL, BUILDDIR_OTHER_NAME},
		{"build-rel", BUILDDIR_NEW, ALL, BUILDDIR_OTHER_NAME},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct builddir_facts facts = {
			.name = builddir_name_of(bytes_text(rows[k].name)),
			.state = rows[k].state,
			.is_in_work_tree = rows[k].facts & GIT,
			.is_ignored_by_git = rows[k].facts & IGNORED,
			.has_build_file = rows[k].facts & BUILD_FILE};

		expect(rows[k].name, builddir_decide(&facts), rows[k].verdict);
	}
	assert_int_equal(builddir_first_in(bytes_text("a/dist/build/f")), strlen("a/dist"));
	assert_int_equal(builddir_first_in(bytes_text("a/dist")), 0);
}

static bool is_same_name(const void *only, const char *name)
{
	return strcmp(only, name) == 0;
}

static void projects(void **state)
{
	static const struct {
		const char *file;
		bool is_project;
	} rows[] = {{"Makefile", true},     {"CMakeLists.txt", true}, {"Cargo.toml", true},
		    {"package.json", true}, {"Makefile.txt", false},  {"letter.odt", false}};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(builddir_is_project(is_same_name, rows[k].file),
				 rows[k].is_project);
}

static void disposable_caches(void **state)
{
	static const struct {
		const char *name;
		bool is_disposable;
	} rows[] = {{"__pycache__", true}, {".pytest_cache", true}, {".mypy_cache", true},
		    {".ruff_cache", true}, {"node_modules", false}, {".venv", false},
		    {"venv", false},       {".tox", false},         {".gradle", false},
		    {"target", false},     {"dist", false},         {"__PYCACHE__", false}};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(builddir_is_disposable(bytes_text(rows[k].name)),
				 rows[k].is_disposable);
}

static void build_files(void **state)
{
	static const struct {
		const char *dir, *file;
		bool makes;
	} rows[] = {
		{"target", "Cargo.toml", true},    {"target", "pom.xml", true},
		{"build", "build.gradle", true},   {"dist", "package.json", true},
		{"build", "package.json", false},  {"build", "CMakeLists.txt", false},
		{"dist", "pyproject.toml", false}, {"dist", "Cargo.toml", false},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		expect(rows[k].file,
		       builddir_has_build_file(bytes_text(rows[k].dir), is_same_name, rows[k].file),
		       rows[k].makes);
}

static void env_files(void **state)
{
	static const struct {
		struct envfile_facts facts;
		enum envfile_verdict verdict;
	} rows[] = {
		{{.has_colleagues = true}, ENVFILE_LOCAL},
		{{.has_colleagues = false}, ENVFILE_ONE_PERSON},
		{{.is_local = true}, ENVFILE_ONE_PERSON},
		{{true, .has_exception = true}, ENVFILE_EXCEPTION},
		{{true, .has_exception = true, .is_local = true}, ENVFILE_EXCEPTION},
		{{true, .was_shared = true}, ENVFILE_ALREADY_SHARED},
		{{true, .is_local = true, .was_shared = true}, ENVFILE_LOCAL},
	};

	static const char *const personal[] = {".env",
					       ".env.local",
					       ".env.off",
					       ".env.local.bak",
					       ".env.bak2",
					       ".env.save.1",
					       ".env.backup-20270105",
					       ".env.2027-01-05",
					       ".env copy",
					       ".env (Copy 2)",
					       ".env.development.local",
					       ".env.prod",
					       ".env-e",
					       ".envrc",
					       ".env~",
					       ".envAb12Cd.bck",
					       ".env.dist.local",
					       ".env.example.local",
					       ".env.example.local.json",
					       ".env.example.bak",
					       ".env.example.2",
					       ".env.enc.dec",
					       ".env.json",
					       ".env.2027-01-05T10:00:00"};
	static const char *const others[] = {"",
					     "env",
					     ".bak",
					     ".env.example",
					     ".env.sops.yaml",
					     ".env.schema.json",
					     ".env.enc",
					     ".env.bak.gpg",
					     ".env.prod.SAMPLE",
					     ".env-dist"};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(envfile_decide(&rows[k].facts), rows[k].verdict);
	for (size_t k = 0; k < ARRAY_LEN(personal); k++)
		expect(personal[k], envfile_is_name(bytes_text(personal[k])), true);
	for (size_t k = 0; k < ARRAY_LEN(others); k++)
		expect(others[k], envfile_is_name(bytes_text(others[k])), false);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(names_of_tools),     cmocka_unit_test(names_of_rsync),
		cmocka_unit_test(each_row_can_match), cmocka_unit_test(office_locks_are_frozen),
		cmocka_unit_test(trash_paths),        cmocka_unit_test(names_in_repositories),
		cmocka_unit_test(directories),        cmocka_unit_test(build_directories),
		cmocka_unit_test(disposable_caches),  cmocka_unit_test(build_files),
		cmocka_unit_test(projects),           cmocka_unit_test(env_files),
		cmocka_unit_test(longer_forms),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
