// SPDX-License-Identifier: MIT
/*
 * exchange_process.c - see exchange_process.h
 *
 * The process sleeps until the daemon reports a change, a command connects, or a path is due.  Each
 * round asks for the records of the shares, so a revocation takes effect before the next action.
 * The process may be killed at any time; the supervisor then starts another.
 */
#include "cli/exchange/exchange_process.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/exchange/exchange_client.h"
#include "cli/exchange/exchange_local.h"
#include "cli/exchange/exchange_share.h"
#include "os/clock.h"
#include "os/companion.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/program.h"
#include <poll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>

constexpr size_t SHARES_MAX = 256; /* as many as folders */
constexpr size_t WAITERS_MAX = 32;
constexpr int POLL_MS = 1000; /* while the daemon has too many watchers */
constexpr int REQUEST_MS = 1000;
/* An action can lead to others, as a clash does.  A command also waits for those. */
constexpr uint64_t FOLLOW_UP_USEC = 4 * EXCHANGE_SETTLE_USEC;
/* The pause after a failure of the hook doubles, because some failures need the user. */
constexpr uint64_t HOOK_PAUSE_FIRST_USEC = 1'000'000;
constexpr uint64_t HOOK_PAUSE_LAST_USEC = 300'000'000;

struct hook { /* the latest "daemon hook guests", which does the work of all earlier ones too */
	json_t *guests; /* the records that it was started for */
	pid_t child; /* 0 unless it is running */
	int pidfd;
	uint64_t pause_usec;
	uint64_t retry_usec; /* UINT64_MAX unless it has failed */
};

struct slot {
	char id[EXCHANGE_ID_LEN + 1];
	struct exchange_share *share;
};

struct waiter { /* a command */
	int fd;
	char id[EXCHANGE_ID_LEN + 1];
	uint64_t
		until_usec; /* it waits for the changes up to this time; 0 before its first round */
};

struct process {
	const struct paths *paths;
	struct exchange_daemon daemon;
	struct ctl events; /* its fd is -1 while it is not connected */
	int listener;
	struct hook hook;
	char excludes[PATHS_MAX]; /* the path of git's global excludes file */
	struct slot slots[SHARES_MAX];
	size_t slot_count;
	struct waiter waiters[WAITERS_MAX];
	size_t waiter_count;
};

static struct exchange_share *find_share(const struct process *p, const char *id)
{
	for (size_t i = 0; i < p->slot_count; i++)
		if (strcmp(p->slots[i].id, id) == 0)
			return p->slots[i].share;
	return nullptr;
}

/* Open the new shares, and close those that have been removed. */
static void load_shares(struct process *p)
{
	auto_dirlist list = dirlist_open(AT_FDCWD, exchange_client_shares_directory(p->paths));

	for (size_t i = p->slot_count; i-- > 0;) {
		json_auto_t *terms = exchange_client_load_terms(list.fd, p->slots[i].id);

		if (terms)
			continue;
		exchange_share_close(p->slots[i].share);
		p->slots[i] = p->slots[--p->slot_count];
	}
	while (p->slot_count < SHARES_MAX && dirlist_next(&list)) {
		struct slot *slot = &p->slots[p->slot_count];

		if (find_share(p, list.name))
			continue;
		slot->share = exchange_share_open(&p->daemon, list.fd, list.name);
		(void)snprintf(slot->id, sizeof(slot->id), "%.64s", list.name);
		p->slot_count += slot->share != nullptr;
	}
	exchange_local_find_global(p->excludes);
}

/* The hook goes on when this process has ended with its last share. */
static void detach_hook(void)
{
	(void)setsid();
	(void)!chdir("/");
}

static void forget_hook(struct hook *h)
{
	fdio_cleanup(&h->pidfd);
	h->pidfd = -1;
	h->child = 0;
	h->retry_usec = UINT64_MAX;
}

static void end_hook(struct hook *h, bool has_failed)
{
	forget_hook(h);
	if (!has_failed)
		return;
	h->retry_usec = clock_usec() + h->pause_usec;
	h->pause_usec = MIN(2 * h->pause_usec, HOOK_PAUSE_LAST_USEC);
}

static void start_hook(struct hook *h)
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

/* The rosters must follow the records.  That is the job of a command, which may have to wait.
 * Start it when the records have changed, and again after a failure. */
static void review_hook(struct hook *h, json_t *guests)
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

static void review_shares(struct process *p)
{
	char why[EXCHANGE_WHY];
	json_auto_t *answer = exchange_daemon_ask(&p->daemon, "guests", json_object(), why);
	const json_t *guests = json_object_get(answer, "guests");
	auto_wr text = {};
	const struct bytes rules = exchange_local_read_global(p->excludes, &text);

	review_hook(&p->hook, json_object_get(answer, "guests"));
	for (size_t i = 0; i < p->slot_count; i++)
		exchange_share_review(p->slots[i].share, guests, rules);
}

static void accept_waiter(struct process *p)
{
	struct waiter w = {.fd = accept4(p->listener, nullptr, nullptr, SOCK_CLOEXEC)};

	if (poll(&(struct pollfd){.fd = w.fd, .events = POLLIN}, 1, REQUEST_MS) <= 0 ||
	    read(w.fd, w.id, EXCHANGE_ID_LEN) != EXCHANGE_ID_LEN) {
		fdio_cleanup(&w.fd); /* The command connects again. */
		return;
	}
	load_shares(p);
	struct exchange_share *share = find_share(p, w.id);

	if (share)
		exchange_share_retry(share);
	p->waiters[p->waiter_count++] = w;
}

static void answer_waiters(struct process *p)
{
	for (size_t i = p->waiter_count; i-- > 0;) {
		struct waiter *w = &p->waiters[i];
		const struct exchange_share *share = find_share(p, w->id);

		if (!w->until_usec)
			w->until_usec = clock_usec() + FOLLOW_UP_USEC;
		if (share && !exchange_share_has_caught_up(share, w->until_usec))
			continue;
		(void)send(w->fd, "", 1, MSG_NOSIGNAL);
		(void)close(w->fd);
		*w = p->waiters[--p->waiter_count];
	}
}

static void subscribe(struct process *p)
{
	if (p->events.fd >= 0)
		return;
	if (ctl_connect(p->paths->socket, &p->events))
		p->events.fd = -1;
	else /* After a failure, the connection reads as closed. */
		(void)!ctl_request(&p->events, "events", json_pack("{s:b}", "only_changes", true),
				   -1);
}

static void await_event(struct process *p, uint64_t due_usec)
{
	struct pollfd fds[] = {
		{.fd = p->waiter_count < WAITERS_MAX ? p->listener : -1, .events = POLLIN},
		{.fd = p->events.fd, .events = POLLIN},
		{.fd = p->hook.pidfd, .events = POLLIN}};
	const int timeout_ms = due_usec == UINT64_MAX ? -1 : clock_timeout_ms(due_usec);
	char messages[512];

	(void)poll(fds, ARRAY_LEN(fds), timeout_ms);
	if (fds[1].revents && read(p->events.fd, messages, sizeof(messages)) <= 0) {
		ctl_close(&p->events);
		p->events.fd = -1;
		(void)poll(fds, 1, due_usec <= clock_usec() ? 0 : POLL_MS);
	}
	if (fds[0].revents)
		accept_waiter(p);
}

static void serve(struct process *p)
{
	load_shares(p);
	while (p->slot_count) {
		uint64_t due_usec = UINT64_MAX;

		subscribe(p);
		for (size_t i = 0; i < p->slot_count && !p->daemon.is_lost; i++) {
			if (!i ||
			    due_usec <= clock_usec()) /* The previous share has taken its time. */
				review_shares(p);
			const uint64_t next_usec = exchange_share_work(p->slots[i].share);

			due_usec = MIN(due_usec, next_usec);
		}
		if (p->daemon.is_lost || p->events.fd < 0)
			return;
		answer_waiters(p);
		await_event(p, MIN(due_usec, p->hook.retry_usec));
	}
	answer_waiters(p);
}

enum exits exchange_process_run(const struct paths *paths)
{
	static struct process p; /* too large for the stack */
	const struct companion_place place = {EXCHANGE_NAME,
					      exchange_client_process_directory(paths),
					      EXCHANGE_SOCKET, SOCK_STREAM};
	char why[COMPANION_WHY];
	int lock;

	closefrom(STDERR_FILENO + 1);
	(void)!paths_make(place.dir);
	const enum err e = companion_listen(&place, &lock, &p.listener, why);

	if (e)
		return e == ERR_BUSY ? EXIT_DONE
				     : client_fail(EXIT_FAILED,
						   "cannot start " EXCHANGE_NAME ": %s", why);
	(void)dup2(STDIN_FILENO, STDOUT_FILENO); /* This tells the supervisor that it listens. */
	p.paths = paths;
	p.events.fd = -1;
	p.hook = (struct hook){.pidfd = -1, .retry_usec = UINT64_MAX};
	if (client_connect_soon(paths, &p.daemon.first) ||
	    ctl_connect(paths->socket, &p.daemon.second))
		return EXIT_NO_DAEMON;
	serve(&p);
	while (p.slot_count)
		exchange_share_close(p.slots[--p.slot_count].share);
	return EXIT_DONE;
}
