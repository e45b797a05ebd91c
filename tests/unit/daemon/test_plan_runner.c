// SPDX-License-Identifier: MIT
/* test_plan_runner.c - the daemon flushes a fetched version, and stops a list if that fails */
#include "daemon/rpc/history/plan_runner.h"
#include "hostfix.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

static thread_local enum err flush_error; /* The sealer's threads flush too. */

enum err __real_files_pack_sync(struct files *f);
enum err __wrap_files_pack_sync(struct files *f);
enum err __wrap_files_pack_sync(struct files *f)
{
	return flush_error ? flush_error : __real_files_pack_sync(f);
}

/* Fetch the version of the file f, and then remove the file. */
static enum err fetch_and_remove(void)
{
	auto_plan_actions list = {0};
	struct shown file;

	host_lock(host);
	struct node *n = host_node(host);

	assert_int_equal(view_lookup(node_view(n), INODE_ROOT, bytes_text("f"), &file), ERR_OK);
	plan_actions_fetch(&list, file.id, plan_actions_observe(n, &file).version);
	plan_actions_remove(&list, n, &file);
	host_unlock(host);
	plan_runner_run_actions(host, &list);
	return list.error;
}

static void no_action_follows_a_failed_flush(void **state)
{
	(void)state;
	auto_plan_actions list = {.dir = INODE_ROOT};

	plan_actions_expect(&list, (struct plan_entry){.name = plan_name_of(bytes_text("f"))});
	plan_actions_add(
		&list, (struct plan_action){.kind = PLAN_SAVE, .save = {0644, bytes_text("text")}});
	plan_runner_run_actions(host, &list);
	assert_int_equal(list.error, ERR_OK);

	flush_error = ERR_IO;
	assert_int_equal(fetch_and_remove(), ERR_IO);
	flush_error = ERR_OK;
	assert_int_equal(fetch_and_remove(), ERR_OK); /* The file was still there. */
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(no_action_follows_a_failed_flush)};

	return cmocka_run_group_tests(tests, hostfix_open, hostfix_close);
}
