// SPDX-License-Identifier: MIT
/*
 * events.c - see events.h
 *
 * The client's own thread works in rounds.  It sleeps until something changes, collects the new
 * warnings and the conditions that have begun or ended, and sends them.  A file manager asks only
 * whether anything has changed, which needs no look at the files.
 *
 * I1  Nothing is queued for a client.  A client that does not read blocks only its own thread,
 *     which holds one round's messages, no lock and no folder.
 * I2  The thread rests REST_FACTOR times as long as a round has worked, which bounds its share of
 *     the processor while a folder is busy.  A client that wants all rounds still hears during
 *     a rest that something has changed, so that it can withdraw a verdict.
 */
#include "daemon/rpc/watch/events.h"
#include "base/hash.h"
#include "daemon/rpc/tell.h"
#include "daemon/rpc/watch/conditions.h"
#include "folder/jobs/hostcensus.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/warnings.h"
#include "os/watchers.h"
#include "replica/claims.h"
#include <poll.h>
#include <sys/resource.h>

#define SETTLE_MS 100 /* after a change, so that one round covers the changes that follow it */
#define POLL_MS 1000 /* between rounds while a disk is full, or an alert is about to begin */
#define GLANCE_MS 200 /* between two looks for a change during a rest */
#define REST_FACTOR 100
#define REST_MAX_MS 30000
#define STALL_USEC 1000000 /* a client that blocks a round this long may miss conditions */

struct subscriber {
	struct daemon *daemon;
	struct ctl *client;
	struct watcher watcher;
	struct conditions known;
	uint64_t next_warning;
	json_t *folders; /* as last sent; NULL before the first round */
	bool all_rounds; /* the client also wants to hear of rounds without messages */
	bool stalled;
	bool only_changes;
	uint64_t stamp; /* at the last call of report_change() */
};

static uint64_t thread_cpu_usec(void)
{
	struct rusage u = {0};

	(void)getrusage(RUSAGE_THREAD, &u);
	return (uint64_t)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) * 1000000 +
	       (uint64_t)(u.ru_utime.tv_usec + u.ru_stime.tv_usec);
}

static void append_gap(struct subscriber *s, uint64_t warnings, struct wr *out)
{
	if (warnings || s->stalled)
		ctl_append(out, json_pack("{s:I}", "gap", (json_int_t)warnings));
	s->stalled = false;
}

static void append_warnings(struct subscriber *s, struct wr *out)
{
	const uint64_t end = warnings_count().all;
	struct warning w;

	while (s->next_warning < end && warnings_get(s->next_warning, &w)) {
		append_gap(s, w.number - s->next_warning, out);
		ctl_append(out, json_pack("{s:{s:I, s:b, s:o}}", "logged", "time_ms",
					  (json_int_t)w.wall_ms, "error", w.is_error, "text",
					  tell_text(w.text)));
		s->next_warning = w.number + 1;
	}
	append_gap(s, 0, out);
}

static enum err run_round(struct subscriber *s)
{
	json_t *folders = json_array();
	struct wr out = {0};

	watchers_arm(&s->watcher);
	append_warnings(s, &out);
	conditions_update(&s->known, s->daemon, &out, folders);
	if (out.len || s->all_rounds || !json_equal(folders, s->folders))
		ctl_append(&out, json_pack("{s:O}", "folders", folders));
	json_decref(s->folders);
	s->folders = folders;
	const uint64_t began = clock_usec();
	const enum err e = out.bad ? fail(ERR_NOMEM) : ctl_send_all(s->client, wr_view(&out));

	s->stalled = clock_usec() - began > STALL_USEC;
	wr_fini(&out);
	return e;
}

/* Return a number that changes whenever an attribute user.peerfs.* may have changed. */
static uint64_t stamp_attributes(struct daemon *d)
{
	uint64_t stamp = 1;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		const uint64_t copies = hostcensus_stamp(f->host);
		auto_claims claims = {0};
		uint64_t valid_claims = 0; /* A lock ends when its device becomes unreachable. */

		host_lock(f->host);
		if (!claims_load(host_node(f->host), &claims))
			for (uint32_t k = 0; k < claims.count; k++)
				valid_claims += claims_counts(host_node(f->host), &claims.at[k]);
		const uint64_t parts[] = {f->opened_usec, copies, valid_claims,
					  files_journal_end(host_files(f->host))};

		host_unlock(f->host);
		loop_put(d->loop, f);
		stamp = hash_xxh(BYTES_OF(parts), stamp);
	}
	return stamp;
}

static enum err report_change(struct subscriber *s)
{
	const uint64_t before = s->stamp;

	watchers_arm(&s->watcher);
	s->stamp = stamp_attributes(s->daemon);
	if (s->stamp == before)
		return ERR_OK;
	json_auto_t *message = json_pack("{s:b}", "changed", true);

	return message ? ctl_send(s->client, message, -1) : fail(ERR_NOMEM);
}

/* Wait for fd (which may be -1) or for the timeout.  Returns false if the stream has to end. */
static bool await(const struct subscriber *s, int fd, int timeout_ms)
{
	struct pollfd p[] = {{.fd = s->client->fd, .events = POLLIN}, {.fd = fd, .events = POLLIN}};

	return (poll(p, ARRAY_LEN(p), timeout_ms) >= 0 || errno == EINTR) && !p[0].revents;
}

/* Rest after a round (I2).  Returns false if the stream has to end.  Sets *ret_was_signalled if
 * the rest has taken the watcher's signal. */
static bool rest(struct subscriber *s, uint64_t rest_ms, bool *ret_was_signalled)
{
	const uint64_t end_ms = clock_usec() / 1000 + rest_ms;

	for (uint64_t now_ms; (now_ms = clock_usec() / 1000) + GLANCE_MS < end_ms;) {
		if (!s->all_rounds || s->only_changes)
			break;
		if (!await(s, s->watcher.fd, (int)(end_ms - now_ms)))
			return false;
		if (poll(&(struct pollfd){.fd = s->watcher.fd, .events = POLLIN}, 1, 0) <= 0)
			continue;
		*ret_was_signalled = true;
		if (report_change(s) || !await(s, -1, GLANCE_MS))
			return false;
	}
	return await(s, -1, clock_timeout_ms(end_ms * 1000));
}

static void serve(struct subscriber *s)
{
	for (;;) {
		const uint64_t began = thread_cpu_usec();

		if (s->only_changes ? report_change(s) : run_round(s))
			return;
		const uint64_t rest_ms = (thread_cpu_usec() - began) * REST_FACTOR / 1000;
		const int idle_ms = s->known.needs_polling ? POLL_MS : -1;
		bool is_due = s->stalled;

		if (!rest(s, MIN(rest_ms, (uint64_t)REST_MAX_MS), &is_due))
			return;
		if (!is_due && !await(s, s->watcher.fd, idle_ms))
			return;
		if (!await(s, -1, SETTLE_MS))
			return;
	}
}

static void refuse(struct ctl *c, enum err e)
{
	json_t *text = e == ERR_FULL ? json_sprintf("cannot watch events: %d commands are watching "
						    "already. End one of them",
						    WATCHERS_MAX)
				     : json_sprintf("cannot watch events: %s", err_text(e));
	json_auto_t *answer = json_pack("{s:s, s:{s:i, s:o}}", "error", "peerfs.Failed",
					"parameters", "exit", EXIT_FAILED, "text", text);

	(void)!ctl_send(c, answer, -1);
}

bool events_stream(void *daemon, const char *method, const json_t *parameters, struct ctl *c)
{
	struct subscriber s = {.daemon = daemon,
			       .client = c,
			       .all_rounds = field_flag(parameters, "all_rounds"),
			       .only_changes = field_flag(parameters, "only_changes")};

	if (strcmp(method, "events") != 0)
		return false;
	const enum err e = watchers_add(&s.watcher);

	if (e) {
		refuse(c, e);
		return true;
	}
	if (!field_flag(parameters, "replay"))
		s.next_warning = warnings_count().all;
	serve(&s);
	watchers_remove(&s.watcher);
	conditions_fini(&s.known);
	json_decref(s.folders);
	return true;
}
