// SPDX-License-Identifier: MIT
/*
 * folders_stop.c - see folders_stop.h
 *
 * "peerfs daemon stop" waits for the uploads while the folder is still mounted.  A file that a
 * program is writing gets its last version only afterwards.  The members could not read that file
 * until this device returns, so the daemon also waits for a keeper to fetch that version.
 */
#include "daemon/folders_stop.h"
#include "daemon/folders_impl.h"
#include "folder/hostdrain.h"
#include "folder/jobs/hostcensus.h"
#include "folder/outgoing.h"
#include "os/clock.h"

constexpr unsigned SEND_MS = 5000;

static bool has_unsent_writes(struct host *h)
{
	host_lock(h);
	const struct unsent_report report =
		unsent_report(&hostcensus_of(h)->unsent, host_node(h), nullptr, clock_usec());

	host_unlock(h);
	return report.has_changes || !inode_none(report.open_file);
}

static bool is_upload_over(void *host)
{
	host_lock(host);
	const bool waits = unsent_awaits_keeper(&hostcensus_of(host)->unsent, host_node(host));

	host_unlock(host);
	return !waits;
}

static enum err do_nothing(void *)
{
	return ERR_OK;
}

/* Send the last changes and acknowledgements.  The members would lack them until the next start. */
static void send_last_messages(struct daemon *d, struct folder *f, bool has_writes)
{
	const uint64_t deadline_usec = clock_usec() + SEND_MS * UINT64_C(1000);

	if (!host_settle(f->host, SEND_MS)) {
		report(REPORT_INFO,
		       "%s: some changes have not been sent yet; they will be after the next start",
		       f->name);
	} else if (has_writes) {
		const struct eventcount_limits limits = {
			.timeout_ms = (uint64_t)clock_timeout_ms(deadline_usec)};

		(void)host_wait(f->host, limits, is_upload_over, f->host);
	}
	(void)!host_step(f->host, &(struct event){.kind = EV_TICK});
	outgoing_finish(f->host, deadline_usec);
	(void)!loop_call(d->loop, do_nothing, nullptr); /* The link writes when the loop wakes. */
}

void folders_stop(struct daemon *d, struct folder *f, uint64_t drained_usec)
{
	const bool had_writes = has_unsent_writes(f->host);

	folders_end_mount(d, f);
	hostdrain_finish(f->host, drained_usec);
	send_last_messages(d, f, had_writes || has_unsent_writes(f->host));
}
