// SPDX-License-Identifier: MIT
/* exchange_hook.c - see exchange_hook.h */
#include "exchange/exchange_hook.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/paths.h"
#include "os/program.h"
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

/* The pause after a failure of the hook doubles, because some failures need the user. */
constexpr uint64_t HOOK_PAUSE_FIRST_USEC = 1'000'000;
constexpr uint64_t HOOK_PAUSE_LAST_USEC = 300'000'000;

void exchange_hook_init(struct exchange_hook *h)
{
	*h = (struct exchange_hook){.pidfd = -1, .retry_usec = UINT64_MAX};
}

/* The hook goes on when this process has ended with its last share. */
static void detach_hook(void)
{
	(void)setsid();
	(void)!chdir("/");
}

static void forget_hook(struct exchange_hook *h)
{
	fdio_cleanup(&h->pidfd);
	h->pidfd = -1;
	h->child = 0;
	h->retry_usec = UINT64_MAX;
}

static void end_hook(struct exchange_hook *h, bool has_failed)
{
	forget_hook(h);
	if (!has_failed)
		return;
	h->retry_usec = clock_usec() + h->pause_usec;
	h->pause_usec = MIN(2 * h->pause_usec, HOOK_PAUSE_LAST_USEC);
}

static void start_hook(struct exchange_hook *h)
{
	char path[PATHS_MAX];
	const char *const argv[] = {path, "daemon", "hook", "guests", nullptr};

	forget_hook(h);
	h->child = program_find("peerfs", path)
			   ? program_start(argv, (int[]){-1, -1, STDERR_FILENO}, detach_hook)
			   : -1;
	if (h->child < 0)
		end_hook(h, true);
	else
		h->pidfd = (int)syscall(SYS_pidfd_open, h->child, 0);
}

void exchange_hook_review(struct exchange_hook *h, json_t *guests)
{
	int status;

	for (pid_t child; (child = waitpid(-1, &status, WNOHANG)) > 0;)
		if (child == h->child)
			end_hook(h, status != 0);
	if (guests && !json_equal(guests, h->guests)) {
		json_decref(h->guests);
		h->guests = json_incref(guests);
		h->pause_usec = HOOK_PAUSE_FIRST_USEC;
		start_hook(h);
	} else if (h->retry_usec <= clock_usec()) {
		start_hook(h);
	}
}
