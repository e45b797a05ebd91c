// SPDX-License-Identifier: MIT
/* crash.c - see crash.h; the handler keeps to signal-safety(7) */
#include "os/crash.h"
#include "base/bytes.h"
#include <assert.h>
#include <errno.h>
#include <peerfs_version.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

/* The kernel saves up to 12 KiB of registers there.  Unused pages cost no memory. */
#define SIGNAL_STACK_BYTES (64U << 10)
#define THREAD_NAME_BYTES 16 /* that PR_GET_NAME writes */

enum cause {
	CAUSE_INSTRUCTION, /* it fails again when the handler returns */
	CAUSE_TRAP,
	CAUSE_LIMIT, /* of setrlimit(2) */
};

static const struct {
	const char *name;
	int number;
	enum cause cause;
} fatal[] = {
	{"SIGSEGV", SIGSEGV, CAUSE_INSTRUCTION}, {"SIGBUS", SIGBUS, CAUSE_INSTRUCTION},
	{"SIGFPE", SIGFPE, CAUSE_INSTRUCTION},   {"SIGILL", SIGILL, CAUSE_INSTRUCTION},
	{"SIGABRT", SIGABRT, CAUSE_TRAP},        {"SIGTRAP", SIGTRAP, CAUSE_TRAP},
	{"SIGSYS", SIGSYS, CAUSE_TRAP},          {"SIGXCPU", SIGXCPU, CAUSE_LIMIT},
	{"SIGXFSZ", SIGXFSZ, CAUSE_LIMIT},
};

static struct sigaction previous[ARRAY_LEN(fatal)];
static pthread_key_t stack_key;
static bool has_stack_key;

/* Use a single write, so that the messages of other threads do not split the line. */
static void log_signal(const char *name)
{
	char thread[THREAD_NAME_BYTES] = "", line[256];
	const char *const words[] = {program_invocation_short_name,
				     ": fatal signal ",
				     name,
				     " in thread ",
				     thread,
				     " (peerfs ",
				     PEERFS_VERSION,
				     ")\n"};
	size_t len = 0;

	(void)prctl(PR_GET_NAME, thread);
	for (size_t k = 0; k < ARRAY_LEN(words); k++) {
		const size_t count = strnlen(words[k], sizeof(line) / ARRAY_LEN(words));

		memcpy(line + len, words[k], count);
		len += count;
	}
	(void)!write(STDERR_FILENO, line, len);
}

static void on_fatal_signal(int number, siginfo_t *info, void *context)
{
	const bool is_from_kernel = info->si_code > 0;
	size_t k = 0;

	(void)context;
	while (fatal[k].number != number)
		k++;
	log_signal(fatal[k].name);
	(void)sigaction(number, &previous[k], NULL);
	/* Let the instruction fail again, so that a sanitizer learns the address. */
	if (is_from_kernel && fatal[k].cause == CAUSE_INSTRUCTION)
		return;
	(void)raise(number);
}

static void free_stack(void *stack)
{
	(void)sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
	(void)munmap(stack, SIGNAL_STACK_BYTES);
}

void crash_prepare_thread(void)
{
	stack_t stack;

	if (!has_stack_key)
		return;
	/* A sanitizer installs its own stack. */
	if (sigaltstack(NULL, &stack) < 0 || !(stack.ss_flags & SS_DISABLE))
		return;
	stack = (stack_t){.ss_sp = mmap(NULL, SIGNAL_STACK_BYTES, PROT_READ | PROT_WRITE,
					MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0),
			  .ss_size = SIGNAL_STACK_BYTES};
	if (stack.ss_sp == MAP_FAILED)
		return;
	if (pthread_setspecific(stack_key, stack.ss_sp) != 0 || sigaltstack(&stack, NULL) < 0) {
		(void)pthread_setspecific(stack_key, NULL);
		free_stack(stack.ss_sp);
	}
}

void crash_init(void)
{
	const struct sigaction ours = {.sa_sigaction = on_fatal_signal,
				       .sa_flags = SA_SIGINFO | SA_ONSTACK};

	assert(!has_stack_key);
	has_stack_key = pthread_key_create(&stack_key, free_stack) == 0;
	crash_prepare_thread();
	for (size_t k = 0; k < ARRAY_LEN(fatal); k++)
		if (sigaction(fatal[k].number, NULL, &previous[k]) == 0 &&
		    previous[k].sa_handler != SIG_IGN)
			(void)sigaction(fatal[k].number, &ours, NULL);
}

void crash_remove_faults(sigset_t *set)
{
	for (size_t k = 0; k < ARRAY_LEN(fatal); k++)
		if (fatal[k].cause != CAUSE_LIMIT)
			(void)sigdelset(set, fatal[k].number);
}
