// SPDX-License-Identifier: MIT
/*
 * exchange_process.c - see exchange_process.h
 *
 * The process sleeps until the daemon reports a change, a command connects, or a path is due.  Each
 * round asks for the records of the shares, so a revocation takes effect before the next action.
 * The process may be killed at any time; the supervisor then starts another.
 */
#include "exchange/exchange_process.h"
#include "base/cleanup.h"
#include "exchange/exchange_hook.h"
#include "exchange/exchange_local.h"
#include "exchange/exchange_place.h"
#include "exchange/exchange_share.h"
#include "os/clock.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

constexpr size_t SHARES_MAX = 256; /* as many as folders */
constexpr size_t WAITERS_MAX = 32;
constexpr int POLL_MS = 1000; /* while the daemon has too many watchers */
constexpr int REQUEST_MS = 1000;
/* An action can lead to others, as a clash does.  A command also waits for those. */
constexpr uint64_t FOLLOW_UP_USEC = 4 * EXCHANGE_SETTLE_USEC;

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
	struct exchange_hook hook;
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
	auto_dirlist list = dirlist_open(AT_FDCWD, exchange_place_shares_directory(p->paths));

	for (size_t i = p->slot_count; i-- > 0;) {
		json_auto_t *terms = exchange_place_load_terms(list.fd, p->slots[i].id);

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

static void review_shares(struct process *p)
{
	char why[EXCHANGE_WHY];
	json_auto_t *answer = exchange_daemon_ask(&p->daemon, "guests", json_object(), why);
	const json_t *guests = json_object_get(answer, "guests");
	auto_wr text = {};
	const struct bytes rules = exchange_local_read_global(p->excludes, &text);

	exchange_hook_review(&p->hook, json_object_get(answer, "guests"));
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
		struct exchange_share *share = find_share(p, w->id);

		if (!w->until_usec)
			w->until_usec = clock_usec() + FOLLOW_UP_USEC;
		if (share && !exchange_share_has_caught_up(share, w->until_usec))
			continue;
		if (share)
			exchange_share_drop_removed(share);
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

void exchange_process_run(const struct paths *paths, int listener, struct exchange_daemon daemon)
{
	static struct process p; /* too large for the stack */

	p.paths = paths;
	p.listener = listener;
	p.daemon = daemon;
	p.events.fd = -1;
	exchange_hook_init(&p.hook);
	serve(&p);
	while (p.slot_count)
		exchange_share_close(p.slots[--p.slot_count].share);
}
