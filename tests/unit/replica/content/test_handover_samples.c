// SPDX-License-Identifier: MIT
/*
 * test_handover_samples.c - open files as earlier daemons handed them over
 *
 * Never regenerate a sample.  Add one for each new hand-over format.  Each sample has one file,
 * which is open for writing.  A checkpoint has dropped its inode, so the sample fits any folder.
 */
#include "pair_steps.h"
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define SAMPLE(literal) ((struct bytes){(const uint8_t *)(literal), sizeof(literal) - 1})

/* Format 7: the file "deleted", which was in the top directory and holds "base". */
static const char file_7[] =
	"\x04\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x62\x11\x00\x00"
	"\x00\x00\x00\x00\x4f\x1a\x4e\xb1\x76\xd0\x18\xe6\x00\x00\x00\x00\x00\x00\x00\x04"
	"\x01\x00\x00\x00\x01\x00\x00\x00\x20\xe6\x18\xd0\x76\xb1\x4e\x1a\x4f\x06\x00\x00"
	"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	"\x00\x07\x00\x00\x00\x01\x04\x00\x62\x61\x73\x65\x06\xa4\x01\x00\x00\x00\x00\x00"
	"\x00\x00\x00\x00\x00\x00\x00\x4a\xe1\x4d\x00\x04\xe2\x18\x00\x4a\xe1\x4d\x00\x04"
	"\xe2\x18\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\x07\x64"
	"\x65\x6c\x65\x74\x65\x64";

/* Format 7: a conflict copy of "file" that holds "loser", and that its user has removed. */
static const char copy_7[] =
	"\x03\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x36\x0d\x00\x00"
	"\x00\x00\x00\x00\x83\x1c\x1a\x17\x1f\x74\x5b\x48\xda\x6a\x37\xd6\xe3\x70\xe4\x52"
	"\x01\x00\x00\x00\x01\x00\x00\x00\x40\x52\xed\x39\xcc\x46\x64\x51\x2d\x04\x00\x00"
	"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	"\x00\x08\x00\x00\x00\x01\x05\x00\x6c\x6f\x73\x65\x72\x2d\x51\x64\x46\xcc\x39\xed"
	"\x52\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	"\x00\x00\x00\x00\x01\x01\xa1\x77\x20\xcd\xe8\x00\x00\x2d\x51\x64\x46\xcc\x39\xed"
	"\x52\x00\x00\x00\x00\x00\x00\x00\x00\x52\xed\x39\xcc\x46\x64\x51\x2d\x04\x00\x00"
	"\x00\x00\x00\x00\x00\x00\x01\x27\x66\x69\x6c\x65\x20\x28\x63\x6f\x6e\x66\x6c\x69"
	"\x63\x74\x20\x66\x69\x72\x73\x74\x20\x32\x30\x32\x36\x2d\x31\x30\x2d\x32\x36\x20"
	"\x30\x37\x33\x33\x32\x32\x29\x04\x66\x69\x6c\x65\xa4\x01\x00\x00\x00\x00\x00\x00"
	"\x00\x00\x00\x00\x00\x00\x14\x7c\x89\x00\x04\xe2\x18\x00\xd0\x1c\xef\x01\x04\xe2"
	"\x18\x03\xa4\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x14\x7c\x89\x00"
	"\x04\xe2\x18\x00\xd0\x1c\xef\x01\x04\xe2\x18";

static struct pair p;

/* Start A with a sample, and check the file's attributes and contents. */
static void take_over(struct bytes sample, struct inode_id inode, uint64_t file, const char *text)
{
	struct node_stat attr;
	struct wr data = {0};

	pair_init(&p, ROLE_NONE);
	pair_stop(&p.a);
	p.a.files = sample;
	pair_start(&p.a);
	OK(node_stat(p.a.node, inode, file, &attr));
	assert_int_equal(attr.a.mode, 0644);
	assert_int_equal(attr.a.nlink, 0);
	assert_int_equal(attr.size, strlen(text));
	OK(pair_read(&p.a, file, 0, 100, 0, &data));
	assert_true(bytes_equal(wr_view(&data), bytes_text(text)));
	wr_fini(&data);
}

static void append_and_close(uint64_t file, uint64_t size)
{
	OK(pair_write(&p.a, file, size, bytes_text(", late")));
	OK(pair_close(&p.a, file, true));
	pair_steps_pass(&p, 5);
}

static void test_format_7_keeps_the_place_of_a_dropped_file(void **state)
{
	static const char prefix[] = "deleted (conflict ";
	const uint64_t file = 0x1162;
	struct shown entry = {.name_len = 0};
	struct wr data = {0};

	(void)state;
	take_over(SAMPLE(file_7), (struct inode_id){0x4f1a4eb176d018e6, 4}, file, "base");
	append_and_close(file, 4);
	assert_int_equal(pair_entries(&p.a), 1);
	OK(view_next(node_view(p.a.node), INODE_ROOT, bytes_text(""), &entry));
	assert_memory_equal(entry.name, prefix, strlen(prefix));
	OK(pair_read(&p.a, pair_open(&p.a, entry.id, false), 0, 100, 0, &data));
	assert_true(bytes_equal(wr_view(&data), bytes_text("base, late")));
	wr_fini(&data);
}

static void test_format_7_keeps_a_removed_copy_removed(void **state)
{
	const struct inode_id inode = {0x831c1a171f745b48, 0xda6a37d6e370e452};
	const uint64_t file = 0x0d36;

	(void)state;
	take_over(SAMPLE(copy_7), inode, file, "loser");
	append_and_close(file, 5);
	assert_int_equal(pair_entries(&p.a), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		PAIR_STEPS_TEST(test_format_7_keeps_the_place_of_a_dropped_file, &p),
		PAIR_STEPS_TEST(test_format_7_keeps_a_removed_copy_removed, &p),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
