// SPDX-License-Identifier: MIT
/* suspect.c - see suspect.h; the handler keeps to signal-safety(7) */
#include "store/suspect.h"
#include "base/bytes.h"
#include "os/crash.h"
#include <pthread.h>
#include <setjmp.h>
#include <unistd.h>

static const int numbers[] = {SIGSEGV, SIGBUS, SIGFPE, SIGABRT};
static struct sigaction before[NSIG];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static _Thread_local const char *volatile suspect;
static _Thread_local sigjmp_buf *volatile escape;

static void say(const char *text)
{
	(void)!write(STDERR_FILENO, text, strlen(text));
}

static void on_fault(int number, siginfo_t *info, void *context)
{
	if (number == SIGBUS && info->si_code > 0 && escape) {
		/* Saving the mask in sigsetjmp() would cost each lookup a system call. */
		(void)pthread_sigmask(SIG_SETMASK, &((ucontext_t *)context)->uc_sigmask, NULL);
		siglongjmp(*escape, 1);
	}
	if (suspect && unlink(suspect) == 0) {
		say(suspect);
		say(" is damaged. The next start rebuilds it.\n");
	}
	(void)sigaction(number, &before[number], NULL);
	if (info->si_code <= 0) /* it was sent; a fault comes again by itself */
		(void)raise(number);
}

void suspect_init(void)
{
	const struct sigaction ours = {.sa_sigaction = on_fault,
				       .sa_flags = SA_SIGINFO | SA_ONSTACK};
	struct sigaction had;

	(void)pthread_mutex_lock(&lock);
	for (size_t k = 0; k < ARRAY_LEN(numbers); k++)
		if (sigaction(numbers[k], &ours, &had) == 0 && had.sa_sigaction != on_fault)
			before[numbers[k]] = had;
	(void)pthread_mutex_unlock(&lock);
}

void suspect_others(sigset_t *ret)
{
	(void)sigfillset(ret);
	crash_remove_faults(ret);
}

bool suspect_thread(pthread_t *ret, void *(*run)(void *arg), void *arg)
{
	sigset_t all, old;

	suspect_others(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &old);
	const bool started = pthread_create(ret, NULL, run, arg) == 0;

	(void)pthread_sigmask(SIG_SETMASK, &old, NULL);
	return started;
}

bool suspect_try(const char *path, void (*run)(void *arg), void *arg)
{
	sigjmp_buf here, *const outer = escape;
	const char *const outer_path = suspect;
	volatile bool has_returned = false;

	if (!sigsetjmp(here, 0)) {
		suspect = path;
		escape = &here;
		run(arg);
		has_returned = true;
	}
	escape = outer;
	suspect = outer_path;
	return has_returned;
}
