// SPDX-License-Identifier: MIT
/* test_plain.c - the life of a plain file when the disk is full */
#include "folder/admission.h"
#include "hostfix.h"
#include <setjmp.h>
#include <stdarg.h>
// cmocka wants the headers above
#include <cmocka.h>
#undef fail

#define PATIENCE_MS 120000

static bool refuse_opens;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): names of ld --wrap */
__typeof__(admission_check) __real_admission_check, __wrap_admission_check;

enum err __wrap_admission_check(struct files *f, struct index *x, enum event_kind kind, size_t room)
{
	return refuse_opens && kind == EV_OPEN ? ERR_NOSPC
					       : __real_admission_check(f, x, kind, room);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* Write and close a file that is large enough for a plain file. */
static struct inode_id put_large_file(struct bytes name)
{
	static const uint8_t data[PLAIN_MIN_BYTES + 1] = {1};
	struct event make = {.kind = EV_MAKE,
			     .make = {.dir = INODE_ROOT,
				      .name = name,
				      .what.type = TYPE_FILE,
				      .open = true,
				      .write = true}};

	assert_int_equal(host_step(host, &make), ERR_OK);
	struct event write = {.kind = EV_WRITE, .write.file = make.make.file};

	assert_int_equal(host_write(host, make.make.inode, BYTES_OF(data), &write), ERR_OK);
	assert_int_equal(host_release(host, make.make.file, true), ERR_OK);
	assert_true(host_settle(host, PATIENCE_MS));
	return make.make.inode;
}

static bool has_plain_file(struct inode_id inode)
{
	struct plain_id id;
	uint64_t bytes;

	return plaindir_find(files_plain(host->files), inode, &id, &bytes);
}

/* The kernel may open a file that was removed after its lookup. */
static void test_a_refused_open_does_not_keep_a_removed_file(void **state)
{
	const struct bytes name = bytes_text("removed");
	const struct inode_id inode = put_large_file(name);
	struct event remove = {.kind = EV_UNLINK, .name = {INODE_ROOT, name}};
	struct event open = {.kind = EV_OPEN, .open = {.inode = inode, .write = true}};

	(void)state;
	assert_true(has_plain_file(inode));
	assert_int_equal(host_step(host, &remove), ERR_OK);
	assert_false(has_plain_file(inode));
	refuse_opens = true;
	const enum err e = host_step(host, &open);

	refuse_opens = false;
	assert_true(e == ERR_NOSPC || e == ERR_STALE); /* the second if a sync came first */
	assert_false(has_plain_file(inode));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_refused_open_does_not_keep_a_removed_file),
	};

	return cmocka_run_group_tests(tests, hostfix_open_private, hostfix_close);
}
