// SPDX-License-Identifier: MIT
/* test_letgo.c - a daemon counts as dead from the moment that it is killed */
#include "mount/letgo.h"
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define ROUNDS 20

/* Start a process that holds the lock file as a daemon does. */
static pid_t start_holder(const char *lock_path)
{
	struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
	int ready[2];
	char byte = 0;

	assert_int_equal(pipe2(ready, O_CLOEXEC), 0);
	const pid_t child = fork();

	if (child == 0) {
		const int lock = open(lock_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

		if (lock < 0 || fcntl(lock, F_OFD_SETLK, &all) < 0)
			_exit(1);
		letgo_sign(lock, NULL, 0, false);
		if (write(ready[1], &byte, 1) == 1)
			pause();
		_exit(1);
	}
	assert_true(child > 0);
	close(ready[1]);
	assert_int_equal(read(ready[0], &byte, 1), 1);
	close(ready[0]);
	return child;
}

/* kill(2) returns before its target has run, and so before that becomes a zombie. */
static void test_a_killed_daemon_is_not_running(void **state)
{
	struct paths paths = {.data = "letgo-XXXXXX"};
	char lock_path[PATHS_MAX + 16], why[256];

	(void)state;
	assert_non_null(mkdtemp(paths.data));
	(void)snprintf(lock_path, sizeof(lock_path), "%s/daemon.lock", paths.data);
	for (int round = 0; round < ROUNDS; round++) {
		const pid_t holder = start_holder(lock_path);

		assert_int_equal(kill(holder, SIGSTOP), 0);
		const long while_stopped = letgo_process(&paths);

		assert_int_equal(kill(holder, SIGKILL), 0);
		assert_int_equal(letgo_process(&paths), 0);
		assert_int_equal(while_stopped, holder);
		assert_int_equal(letgo(&paths, why, sizeof(why)), ERR_OK);
		assert_int_equal(waitpid(holder, NULL, 0), holder);
	}
	assert_int_equal(unlink(lock_path), 0);
	assert_int_equal(rmdir(paths.data), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_killed_daemon_is_not_running)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
