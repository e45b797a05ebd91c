// SPDX-License-Identifier: MIT
/* test_shortage.c - how many files the polls of "peerfs wait --copies" examine */
#include "daemon/rpc/contents/shortage.h"
#include "hostfix.h"
#include <setjmp.h>
#include <stdarg.h>
// cmocka wants the headers above
#include <cmocka.h>
#undef fail

#define DIRS 4
#define FILES 100 /* in each */

static struct inode_id files[DIRS * FILES];
static bool lacks_copy[DIRS * FILES];
static unsigned examined, complete_after;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): names of ld --wrap */
typeof(grade_count_meeting) __wrap_grade_count_meeting;
typeof(node_keeping) __wrap_node_keeping;

uint32_t __wrap_grade_count_meeting(struct node *n, struct inode_id file, enum grade_demand demand,
				    const struct grade_silent *silent)
{
	(void)n, (void)demand, (void)silent;
	examined++;
	for (size_t k = 0; k < ARRAY_LEN(files); k++)
		if (inode_equal(files[k], file))
			return !lacks_copy[k];
	return 0;
}

void __wrap_node_keeping(struct node *n, struct node_keeping *ret)
{
	(void)n;
	*ret = (struct node_keeping){.keepers = 1, .complete = examined >= complete_after};
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static struct inode_id make(struct inode_id dir, enum inode_type type, unsigned number)
{
	char name[16];

	(void)snprintf(name, sizeof(name), "%02u", number);
	struct event ev = {.kind = EV_MAKE,
			   .make = {.dir = dir, .name = bytes_text(name), .what.type = type}};

	assert_int_equal(host_step(host, &ev), ERR_OK);
	return ev.make.inode;
}

static int make_tree(void **state)
{
	if (hostfix_open(state))
		return -1;
	for (unsigned d = 0; d < DIRS; d++) {
		const struct inode_id dir = make(INODE_ROOT, TYPE_DIR, d);

		for (unsigned f = 0; f < FILES; f++)
			files[d * FILES + f] = make(dir, TYPE_FILE, f);
	}
	return 0;
}

static int reset(void **state)
{
	(void)state;
	memset(lacks_copy, 0, sizeof(lacks_copy));
	complete_after = UINT32_MAX;
	return 0;
}

/* Search the folder, and return the path that was found. */
static const char *search(struct shortage *s)
{
	const struct shortage_query query = {.host = host, .copies = 1};
	const struct shown root = {.id = INODE_ROOT, .type = TYPE_DIR};

	examined = 0;
	assert_int_equal(shortage_find(&query, &root, s), ERR_OK);
	assert_int_equal(s->is_found, s->path[0] != 0);
	return s->path;
}

static void test_a_search_resumes_at_the_last_file(void **state)
{
	struct shortage s = {0};

	(void)state;
	lacks_copy[250] = lacks_copy[305] = true;
	assert_string_equal(search(&s), "02/50");
	assert_int_equal(examined, 251);
	assert_string_equal(search(&s), "02/50");
	assert_int_equal(examined, 1);
	lacks_copy[250] = false;
	assert_string_equal(search(&s), "03/05");
	assert_int_equal(examined, 56);
	lacks_copy[305] = false;
	assert_string_equal(search(&s), "");
	assert_int_equal(examined, 95 + DIRS * FILES);
}

static void test_a_file_before_the_position_is_found(void **state)
{
	static const char *const positions[] = {"03/05",   "03",      "03/", "03/05/x", "03//",
						"03/gone", "gone/05", "/",   "..",      "\xff"};
	struct shortage s = {0};

	(void)state;
	lacks_copy[7] = true;
	for (size_t k = 0; k < ARRAY_LEN(positions); k++) {
		(void)snprintf(s.path, sizeof(s.path), "%s", positions[k]);
		assert_string_equal(search(&s), "00/07");
	}
	memset(s.path, 'x', sizeof(s.path) - 1);
	assert_string_equal(search(&s), "00/07");
}

static void test_a_search_ends_when_the_keeper_has_caught_up(void **state)
{
	struct shortage s = {0};

	(void)state;
	complete_after = 10;
	assert_string_equal(search(&s), "");
	assert_in_range(examined, complete_after, FILES);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_a_search_resumes_at_the_last_file, reset),
		cmocka_unit_test_setup(test_a_file_before_the_position_is_found, reset),
		cmocka_unit_test_setup(test_a_search_ends_when_the_keeper_has_caught_up, reset),
	};

	return cmocka_run_group_tests(tests, make_tree, hostfix_close);
}
