// SPDX-License-Identifier: MIT
/* test_context.c - the current request of a thread, and the request lock */
#include "fuse/cache/context.h"
#include <linux/fuse.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define RESENT (UINT64_C(1) << 63)

static void *read_request(void *ret)
{
	*(const void **)ret = context_request();
	return NULL;
}

static void test_each_thread_has_its_own_request(void **state)
{
	const struct fuse_in_header header = {.unique = 8, .pid = 77};
	const void *seen = &header;
	pthread_t thread;

	(void)state;
	context_set(&header);
	assert_int_equal(pthread_create(&thread, NULL, read_request, &seen), 0);
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_null(seen);
	assert_ptr_equal(context_request(), &header);
	assert_int_equal(context_thread(), 77);
	context_set(NULL);
	assert_null(context_request());
}

static void test_only_a_resent_request_finds_its_ledger_entry(void **state)
{
	const struct fuse_in_header first = {.unique = 8}, resent = {.unique = 8 | RESENT};
	struct ledger *ledger = NULL;

	(void)state;
	assert_int_equal(ledger_new(&ledger), ERR_OK);
	context_set(&first);
	const struct ledger_entry *entry =
		ledger_add(ledger, &(struct ledger_entry){.kind = LEDGER_SWAP,
							  .request = context_request_number()});
	assert_non_null(entry);
	assert_false(context_is_resent());
	assert_null(context_recovered(ledger, LEDGER_SWAP));

	context_set(&resent);
	assert_true(context_is_resent());
	assert_int_equal(context_request_number(), 8);
	assert_ptr_equal(context_recovered(ledger, LEDGER_SWAP), entry);
	assert_null(context_recovered(ledger, LEDGER_FILE));
	context_set(NULL);
	ledger_free(ledger);
}

struct copy_request {
	struct fuse_in_header header;
	struct fuse_copy_file_range_in body;
};

static void assert_operand(struct nodes *nodes, struct inode_id expected)
{
	const struct policy_operands operands = context_operands(nodes);

	assert_true(inode_equal(operands.inodes[0], expected));
	assert_true(inode_none(operands.inodes[1]));
	assert_true(inode_none(operands.names[0].dir));
}

static void test_the_operand_is_the_file_that_the_request_modifies(void **state)
{
	const struct inode_id none = {0, 0}, source = {5, 1}, target = {5, 2};
	const struct inode_id by_opcode[64] = {
		[FUSE_OPEN] = source,
		[FUSE_WRITE] = source,
		[FUSE_FALLOCATE] = source,
		[FUSE_SETATTR] = source,
		[FUSE_SETXATTR] = source,
		[FUSE_REMOVEXATTR] = source,
		[FUSE_COPY_FILE_RANGE] = target,
		[53] = target, /* COPY_FILE_RANGE_64 */
	};
	const struct nodes_place nowhere = {0};
	struct nodes *nodes = nodes_new();
	struct known from, to;

	(void)state;
	assert_int_equal(nodes_tell(nodes, &nowhere, source, false, &from), ERR_OK);
	assert_int_equal(nodes_tell(nodes, &nowhere, target, false, &to), ERR_OK);
	struct copy_request request = {.header.nodeid = from.nodeid, .body.nodeid_out = to.nodeid};

	for (uint32_t opcode = 0; opcode < ARRAY_LEN(by_opcode); opcode++) {
		request.header.opcode = opcode;
		context_set(&request);
		assert_operand(nodes, by_opcode[opcode]);
	}
	context_set(NULL);
	assert_operand(nodes, none);
	nodes_free(nodes);
}

static void test_replaced_operands_end_with_the_request(void **state)
{
	const struct fuse_in_header header = {.opcode = FUSE_SETATTR, .nodeid = NODES_ROOT};
	const struct policy_operands other = {.inodes = {{5, 1}}};
	struct nodes *nodes = nodes_new();

	(void)state;
	context_set(&header);
	context_set_operands(&other);
	assert_operand(nodes, other.inodes[0]);
	context_set_operands(NULL);
	assert_operand(nodes, (struct inode_id){0, 0});
	context_set(&header);
	assert_operand(nodes, INODE_ROOT);
	context_set(NULL);
	nodes_free(nodes);
}

/* Find out how the lock is held by trying to take it. */
static enum context_lock_mode probe(pthread_rwlock_t *lock)
{
	if (pthread_rwlock_trywrlock(lock) == 0) {
		pthread_rwlock_unlock(lock);
		return CONTEXT_UNLOCKED;
	}
	if (pthread_rwlock_tryrdlock(lock) != 0)
		return CONTEXT_EXCLUSIVE;
	pthread_rwlock_unlock(lock);
	return CONTEXT_SHARED;
}

static void test_the_lock_changes_between_any_two_modes(void **state)
{
	const enum context_lock_mode modes[] = {CONTEXT_UNLOCKED, CONTEXT_SHARED,
						CONTEXT_EXCLUSIVE};
	pthread_rwlock_t lock = PTHREAD_RWLOCK_INITIALIZER;

	(void)state;
	for (size_t from = 0; from < ARRAY_LEN(modes); from++) {
		for (size_t to = 0; to < ARRAY_LEN(modes); to++) {
			assert_int_equal(context_lock(&lock, modes[from]), CONTEXT_UNLOCKED);
			assert_int_equal(context_lock(&lock, modes[to]), modes[from]);
			assert_int_equal(probe(&lock), modes[to]);
			assert_int_equal(context_lock(&lock, CONTEXT_UNLOCKED), modes[to]);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_thread_has_its_own_request),
		cmocka_unit_test(test_only_a_resent_request_finds_its_ledger_entry),
		cmocka_unit_test(test_the_operand_is_the_file_that_the_request_modifies),
		cmocka_unit_test(test_replaced_operands_end_with_the_request),
		cmocka_unit_test(test_the_lock_changes_between_any_two_modes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
