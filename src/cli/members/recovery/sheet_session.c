// SPDX-License-Identifier: MIT
/* sheet_session.c - act for a moment as the device that a recovery key stands for */
#include "cli/members/recovery/sheet_session.h"
#include "cli/client/client.h"
#include "cli/members/recovery/paper_ask.h"
#include "codec/features.h"
#include "os/clock.h"
#include "os/thread.h"
#include "replica/parts/peers/node_owner.h"
#include <errno.h>
#include <stdlib.h>

#define LOOK_NS 10000000

/* Some conditions concern the daemon, which signals nothing to this process. */
bool sheet_session_await_for(struct sheet_session *s, bool (*is_so)(struct sheet_session *s),
			     uint64_t ms)
{
	const uint64_t until = clock_usec() + ms * 1000;

	while (!s->is_interrupted && clock_usec() < until) {
		if (is_so(s))
			return true;
		(void)nanosleep(&(struct timespec){.tv_nsec = LOOK_NS}, NULL);
	}
	return false;
}

bool sheet_session_await(struct sheet_session *s, bool (*is_so)(struct sheet_session *s))
{
	return sheet_session_await_for(s, is_so, SHEET_SESSION_WAIT_MS);
}

bool sheet_session_is_in_step(struct sheet_session *s)
{
	host_lock(s->f->host);
	const bool is = node_owner_is_in_step(host_node(s->f->host), NULL);

	host_unlock(s->f->host);
	return is;
}

enum role sheet_session_role(struct sheet_session *s, const struct device_id *device)
{
	host_lock(s->f->host);
	const enum role role = node_role(host_node(s->f->host), device);

	host_unlock(s->f->host);
	return role;
}

static bool is_admin(struct sheet_session *s)
{
	host_lock(s->f->host);
	struct node *n = host_node(s->f->host);
	const bool is = node_is_member(n) && node_role(n, &s->key.pub) == ROLE_ADMIN;

	host_unlock(s->f->host);
	return is;
}

static bool has_answer(struct sheet_session *s)
{
	return s->f->has_refused_stranger || is_admin(s);
}

static enum exits cannot_use(enum err e)
{
	return client_fail(exits_of(e), "cannot use the recovery paper: %s", err_text(e));
}

static enum exits connect_and_work(struct sheet_session *s)
{
	const enum err e = link_keep(host_link(s->f->host), s->f->no, &LINK_ANYBODY, s->at, false);

	if (e)
		return cannot_use(e);
	const bool is_answered = sheet_session_await(s, has_answer);

	if (is_answered && is_admin(s))
		return s->work(s);
	s->is_survivor_too_old = is_answered;
	if (s->is_survivor_too_old)
		return client_fail(EXIT_VERSION,
				   "cannot recover from the computer at %s: it " FEATURES_TOO_OLD
				   ". Upgrade peerfs on that computer, and recover again.",
				   s->at);
	if (s->is_interrupted)
		return client_fail(EXIT_TIME, "the recovery was interrupted");
	return paper_ask_report(EXIT_TIME, paper_ask_probe(s->at), s->at);
}

static void *run_thread(void *arg)
{
	struct sheet_session *s = arg;

	thread_name("recovery");
	s->exit = connect_and_work(s);
	loop_leave(s->loop, s->f);
	loop_end(s->loop);
	return NULL;
}

static void on_signal(void *arg, int number)
{
	struct sheet_session *s = arg;

	(void)number;
	s->is_interrupted = true;
}

static enum err run_in(struct sheet_session *s, const char *store)
{
	const struct loop_config c = {
		.device = &s->key, .device_name = "sheet", .signalled = on_signal, .arg = s};
	const struct loop_folder f = {
		.name = "sheet", .store = store, .policy.dials_no_member = s->hears_survivor_only};
	pthread_t thread;
	enum err e = host_prepare(store, &s->key, &s->id, f.name);

	if (!e)
		e = loop_new(&c, &s->loop);
	if (!e)
		e = loop_listen(s->loop, "127.0.0.1:0");
	if (!e)
		e = loop_open(s->loop, &f, &s->f);
	if (!e)
		e = loop_run_beside(s->loop, run_thread, s, &thread);
	if (e)
		return e;
	(void)pthread_join(thread, NULL);
	loop_free(s->loop);
	return ERR_OK;
}

enum exits sheet_session_run(struct sheet_session *s)
{
	char scratch[PATHS_MAX + 32], store[PATHS_MAX + 48];

	if (s->is_interrupted)
		return EXIT_FAILED;
	if (s->is_survivor_too_old)
		return EXIT_VERSION;
	(void)snprintf(scratch, sizeof(scratch), "%s/sheet-XXXXXX", s->paths->data);
	if (!mkdtemp(scratch))
		return client_fail(EXIT_FAILED, "cannot create %s: %s", scratch, strerror(errno));
	(void)snprintf(store, sizeof(store), "%s/store", scratch);
	const enum err e = run_in(s, store);

	paths_remove(scratch);
	return e ? cannot_use(e) : s->exit;
}
