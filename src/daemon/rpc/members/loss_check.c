// SPDX-License-Identifier: MIT
/* loss_check.c - run the replica's check for last copies for a request: see loss_check.h */
#include "daemon/rpc/members/loss_check.h"
#include "daemon/rpc/cancel.h"
#include "os/clock.h"
#include "os/rand.h"
#include "replica/parts/copies/grade.h"
#include "replica/parts/copies/loss_estimate.h"
#include "replica/parts/copies/tally.h"

#define PREVIEW_USEC 500000
#define OTHER_FOLDERS_USEC 10000000 /* after that, they count as having unsent files */
#define WAIT_MS 100

struct attempt {
	struct host *host;
	struct loss_call *call;
	enum err result;
};

static bool has_ticket(const struct asked *a)
{
	return method_integer(a, "ticket") != 0;
}

struct loss_call loss_check_of(const struct asked *a, enum loss_command command,
			       const struct device_id *subject)
{
	struct loss_call call = {.command = command, .subject = *subject};
	uint8_t random[32];

	rand_seed(random);
	call.ticket =
		has_ticket(a) ? (uint64_t)method_integer(a, "ticket") : bytes_get_be64(random);
	return call;
}

static bool has_advanced(void *attempt)
{
	struct attempt *a = attempt;

	a->result = host_step(a->host, &(struct event){.kind = EV_LOSS, .loss = a->call});
	return a->result != ERR_AGAIN;
}

static enum err run(struct daemon *d, struct folder *f, struct loss_call *call, uint64_t until_usec)
{
	const struct eventcount_limits limits = {.timeout_ms = WAIT_MS, .rest_ms = 2};
	struct attempt attempt = {.host = f->host, .call = call};

	do {
		if (cancel_is_due(d, f))
			return fail(ERR_CLOSED);
		if (loss_policy(call->command, LOSS_HISTORY) == LOSS_FETCH)
			call->room = host_cache_room(f->host);
		(void)host_wait(f->host, limits, has_advanced, &attempt);
		if (attempt.result != ERR_BUSY && attempt.result != ERR_AGAIN)
			return attempt.result;
		host_lock(f->host);
		host_yield(f->host);
		host_unlock(f->host);
	} while (clock_usec() < until_usec);
	return ERR_OK;
}

void loss_check_forget(struct folder *f, const struct loss_call *call)
{
	host_lock(f->host);
	node_loss_end(host_node(f->host), call);
	host_unlock(f->host);
}

enum err loss_check_preview(const struct asked *a, struct folder *f, struct loss_call *call)
{
	if (has_ticket(a))
		return run(a->d, f, call, clock_usec() + PREVIEW_USEC);
	const enum err e = run(a->d, f, call, UINT64_MAX);

	loss_check_forget(f, call);
	return e;
}

void loss_check_put_progress(const struct loss_call *call, json_t *result)
{
	field_set_flag(result, "pending", call->report.outcome < LOSS_ACCEPTABLE);
	field_set_flag(result, "awaits_keeper", call->report.outcome == LOSS_AWAITS_KEEPER);
	field_set_number(result, "files", call->report.files);
	field_set_number(result, "total_files", call->report.total_files);
	field_set_number(result, "bytes", call->report.verified_bytes);
}

/* Stop giving receipts.  Returns false if another command has done so. */
static bool stop_receipts(void *host)
{
	static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

	(void)pthread_mutex_lock(&mutex);
	const bool is_first = !host_is_leaving(host);

	if (is_first)
		host_set_leaving(host, true);
	(void)pthread_mutex_unlock(&mutex);
	return is_first;
}

/* Return true if a keeper has each file that is on this device.  Call it under the folder lock. */
static bool has_self_sent_all(struct host *h, uint64_t until_usec)
{
	struct tally *tally = tally_new(host_node(h), NULL);
	enum err e = tally ? ERR_AGAIN : ERR_NOMEM;
	struct tally_file file;

	while ((!e || e == ERR_AGAIN) && clock_usec() < until_usec) {
		e = tally_next(tally, host_node(h), &file);
		host_yield(h);
	}
	const bool is_kept = e == ERR_NOENT && !tally_totals(tally)->only_here.files;

	tally_free(tally);
	return is_kept && node_idle(host_node(h));
}

/* Return true if another device's files are here or on a keeper.  Call it under the folder lock. */
static bool has_other_sent_all(struct host *h, const struct device_id *device, uint64_t until_usec)
{
	struct loss_estimate *estimate = loss_estimate_new(device);
	enum err e = ERR_AGAIN;

	if (!estimate)
		return false;
	while (e == ERR_AGAIN && clock_usec() < until_usec) {
		e = loss_estimate_step(estimate, host_node(h));
		host_yield(h);
	}
	const bool is_kept = !e && !loss_estimate_has_own_file(estimate);

	loss_estimate_free(estimate);
	return is_kept;
}

static bool has_sent_all_in(const struct daemon *d, struct host *h, const struct device_id *device,
			    uint64_t until_usec)
{
	const enum role role = node_role(host_node(h), device);

	if (role == ROLE_READER || role == ROLE_HELPER) /* It writes nothing. */
		return true;
	if (device_equal(device, &d->device.pub))
		return has_self_sent_all(h, until_usec);
	/* It has paused the folder, so its latest changes may be unknown here. */
	if (role != ROLE_NONE && !grade_is_reachable(host_node(h), device))
		return false;
	return has_other_sent_all(h, device, until_usec);
}

/* Return true if a device has nothing unsent in the other folders that this daemon has. */
static bool has_sent_all_elsewhere(struct daemon *d, const struct folder *except,
				   const struct device_id *device)
{
	const uint64_t until_usec = clock_usec() + OTHER_FOLDERS_USEC;
	bool has_sent_all = true;
	struct folder *f;

	for (uint32_t i = 0; has_sent_all && (f = loop_at(d->loop, i)); i++) {
		if (f != except) {
			host_lock(f->host);
			has_sent_all = has_sent_all_in(d, f->host, device, until_usec);
			host_unlock(f->host);
		}
		loop_put(d->loop, f);
	}
	return has_sent_all;
}

enum err loss_check_finish(const struct asked *a, struct folder *f, struct loss_call *call)
{
	const struct eventcount_limits turn = {.timeout_ms = 10000, .rest_ms = 10};
	/* Other devices can go on evicting during the long first run. */
	enum err e = run(a->d, f, call, UINT64_MAX);

	if (e || call->report.outcome != LOSS_ACCEPTABLE) {
		loss_check_forget(f, call);
		return e;
	}
	call->has_sent_all = has_sent_all_elsewhere(a->d, f, &call->subject);
	if (!host_wait(f->host, turn, stop_receipts, f->host)) {
		loss_check_forget(f, call);
		return fail(ERR_FULL);
	}
	e = run(a->d, f, call, UINT64_MAX);
	if (e || call->report.outcome != LOSS_ACCEPTABLE)
		loss_check_end(f, call);
	return e;
}

enum loss_permit loss_check_permit(struct folder *f, const struct loss_call *call, bool is_forced)
{
	host_lock(f->host);
	const enum loss_permit permit = node_loss_permit(host_node(f->host), call, is_forced);

	host_unlock(f->host);
	return permit;
}

void loss_check_end(struct folder *f, const struct loss_call *call)
{
	loss_check_forget(f, call);
	host_set_leaving(f->host, false);
}

enum exits loss_check_failed(struct asked *a, const struct folder *f, const char *action,
			     enum err e)
{
	if (e == ERR_FULL)
		return folders_failed(&a->say, EXIT_LAST_COPY,
				      "cannot %s \"%s\": another command is removing a member. Try "
				      "again when it has ended.",
				      action, f->name);
	return folders_failed(
		&a->say, EXIT_LAST_COPY,
		"cannot %s \"%s\": the check for last copies failed (%s). Adding --force "
		"skips it. To see the cause, run: peerfs status",
		action, f->name, err_text(e));
}
