// SPDX-License-Identifier: MIT
/* test_crash.c - every fatal signal leaves a line on standard error, and still ends the program */
#include "base/bytes.h"
#include "os/crash.h"
#include "os/thread.h"
#include "store/suspect.h"
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static int chosen_signal;
static char log_text[4096];

/* Run body in a child, in a thread like the daemon's.  Return the signal that ended it, or 0. */
static int run_child(void *(*body)(void *arg), void (*disposition)(int))
{
	int ends[2], status;
	pthread_t thread;

	assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
	const pid_t child = fork();

	if (child == 0) {
		(void)dup2(ends[1], STDERR_FILENO);
		(void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
		(void)signal(chosen_signal, disposition); /* cmocka and sanitizers have handlers */
		crash_init();
		suspect_init();
		_exit(!suspect_thread(&thread, body, NULL) || pthread_join(thread, NULL));
	}
	(void)close(ends[1]);
	assert_int_equal(waitpid(child, &status, 0), child);
	memset(log_text, 0, sizeof(log_text));
	assert_true(read(ends[0], log_text, sizeof(log_text) - 1) >= 0);
	(void)close(ends[0]);
	assert_true(WIFSIGNALED(status) || status == 0);
	return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

static void expect_crash(void *(*body)(void *arg), int number, const char *thread)
{
	char line[128];

	chosen_signal = number;
	assert_int_equal(run_child(body, SIG_DFL), number);
	(void)snprintf(line, sizeof(line), "test_crash: fatal signal SIG%s in thread %s (peerfs ",
		       sigabbrev_np(number), thread);
	assert_memory_equal(log_text, line, strlen(line));
	assert_string_equal(strchr(log_text, '\n'), "\n");
}

static void *raise_signal(void *arg)
{
	thread_name("victim");
	(void)raise(chosen_signal);
	return arg;
}

static void *signal_process(void *arg)
{
	(void)kill(getpid(), chosen_signal);
	return arg;
}

static void *write_to_protected_page(void *arg)
{
	volatile char *page = mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	thread_name("victim");
	*page = 1;
	return arg;
}

static size_t descend(size_t depth)
{
	static size_t (*volatile again)(size_t) = descend;

	return again(depth + 1) + 1;
}

static void *overflow_stack(void *arg)
{
	thread_name("victim");
	(void)descend(0);
	return arg;
}

static void each_fault_is_logged(void **state)
{
	static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP, SIGSYS};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(faults); k++)
		expect_crash(raise_signal, faults[k], "victim");
	expect_crash(write_to_protected_page, SIGSEGV, "victim");
}

static void an_exceeded_limit_is_logged(void **state)
{
	(void)state;
	expect_crash(signal_process, SIGXCPU, "test_crash");
	expect_crash(signal_process, SIGXFSZ, "test_crash");
}

static void a_stack_overflow_is_logged(void **state)
{
	(void)state;
	expect_crash(overflow_stack, SIGSEGV, "victim");
}

static void an_ignored_signal_stays_ignored(void **state)
{
	(void)state;
	chosen_signal = SIGXFSZ;
	assert_int_equal(run_child(signal_process, SIG_IGN), 0);
	assert_string_equal(log_text, "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_fault_is_logged),
		cmocka_unit_test(an_exceeded_limit_is_logged),
		cmocka_unit_test(a_stack_overflow_is_logged),
		cmocka_unit_test(an_ignored_signal_stays_ignored),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
