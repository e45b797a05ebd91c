// SPDX-License-Identifier: MIT
/* test_aside.c - a repair removes only files that it has set aside, whichever call fails */
#include "base/cleanup.h"
#include "os/fdio.h"
#include "scratch.h"
#include "store/aside.h"
#include "store/files.h"
#include <dirent.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define FIRST "store/damaged/00000001/"
#define SECOND "store/damaged/00000002/"

static unsigned countdown; /* the call that brings this to 0 fails */

static bool fails(void)
{
	if (!countdown || --countdown)
		return false;
	errno = EIO;
	return true;
}

/* NOLINTBEGIN(bugprone-macro-parentheses) */
#define WRAP(type, name, failure, parameters, ...)                                                 \
	type __real_##name parameters;                                                             \
	type __wrap_##name parameters;                                                             \
	type __wrap_##name parameters                                                              \
	{                                                                                          \
		return fails() ? failure : __real_##name(__VA_ARGS__);                             \
	}
/* NOLINTEND(bugprone-macro-parentheses) */

WRAP(int, access, -1, (const char *path, int mode), path, mode)
WRAP(int, faccessat, -1, (int fd, const char *path, int mode, int flags), fd, path, mode, flags)
WRAP(int, linkat, -1, (int a, const char *from, int b, const char *to, int flags), a, from, b, to,
     flags)
WRAP(int, fsync, -1, (int fd), fd)
WRAP(struct dirent *, readdir64, NULL, (DIR * dir), dir)

static void put(const char *path, const char *text)
{
	auto_fd fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
}

static void expect(const char *path, const char *text)
{
	auto_free char *found = NULL;

	OK(fdio_slurp(AT_FDCWD, path, 100, &found, &(size_t){0}));
	assert_string_equal(found, text);
}

static void new_store(void)
{
	assert_int_equal(chdir(top), 0);
	paths_remove("store");
	OK(files_create("store", &(struct local_db){.version = STORE_VERSION, .name = "docs"}));
}

static void test_replacement_loses_nothing(void **state)
{
	struct aside_path path;

	(void)state;
	for (unsigned n = 1, left = 0; !left; n++) {
		new_store();
		OK(aside_make("store", ASIDE_KEEPS_JOURNAL, &path));
		put(FIRST ASIDE_WANTED, "earlier");
		OK(paths_make("store/plain"));
		OK(paths_make("store/" ASIDE_NEW));
		put("store/plain/file", "only copy");
		put("store/packs/00000001", "blocks");
		put("store/journal", "old");
		put("store/" ASIDE_NEW "/journal", "new");
		countdown = n;
		const bool is_done = !aside_make("store", 0, &path) && !aside_commit("store", 0);

		left = countdown;
		countdown = 0;
		OK(aside_finish("store"));
		const bool is_replaced = is_done || !aside_has("store", "plain");

		expect("store/journal", is_replaced ? "new" : "old");
		expect(is_replaced ? SECOND "plain/file" : "store/plain/file", "only copy");
		expect(is_replaced ? SECOND "journal" : "store/journal", "old");
		expect("store/packs/00000001", "blocks");
		expect(FIRST ASIDE_WANTED, "earlier");
	}
}

static void test_only_completed_own_repairs_expire(void **state)
{
	struct aside_path path;

	(void)state;
	new_store();
	OK(aside_make("store", 0, &path));
	put(FIRST ASIDE_WANTED, "incomplete");
	OK(aside_make("store", ASIDE_FOREIGN, &path));
	OK(aside_make("store", 0, &path));
	aside_expire("store", 86400000);
	assert_true(aside_has(path.text, "journal"));
	aside_expire("store", 0);
	assert_false(aside_has(path.text, "."));
	for (unsigned n = 1; !countdown; n++) {
		countdown = n;
		aside_expire("store", 0);
	}
	countdown = 0;
	expect(FIRST ASIDE_WANTED, "incomplete");
	expect(SECOND "journal", "");
}

static bool never(void *arg, uint64_t segment)
{
	(void)arg, (void)segment;
	return false;
}

static void test_drafts_outlive_the_data_log(void **state)
{
	struct aside_path path;
	struct files *f;

	(void)state;
	new_store();
	put("store/data/00000001", "first draft");
	put("store/data/00000002", "last draft");
	OK(aside_make("store", 0, &path));
	OK(files_open("store", &f));
	files_data_trim(f, files_data_segment(f), never, NULL);
	files_close(f);
	assert_false(aside_has("store", "data/00000001"));
	expect("store/data/00000002", "");
	expect(FIRST "data/00000001", "first draft");
	expect(FIRST "data/00000002", "last draft");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_replacement_loses_nothing),
		cmocka_unit_test(test_only_completed_own_repairs_expire),
		cmocka_unit_test(test_drafts_outlive_the_data_log),
	};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
