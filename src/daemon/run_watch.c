// SPDX-License-Identifier: MIT
/* run_watch.c - see run_watch.h */
#include "daemon/run_watch.h"
#include "config/last_run.h"
#include "folder/jobs/sealed_slots.h"
#include "os/boot_id.h"
#include "os/clock.h"
#include "os/field.h"
#include "replica/parts/accept/node_start.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* No lock is taken after it. */
static struct last_run run;
static bool has_found_restore; /* in this run */
static bool is_restore_unsaved;

static void save(const struct daemon *d)
{
	const enum err e = last_run_save(&d->paths, &run);

	if (e)
		report(REPORT_DEBUG, "cannot record the state of the daemon in %s: %s",
		       d->paths.data, err_text(e));
	is_restore_unsaved = is_restore_unsaved && e;
}

static void note_restore(void)
{
	const int64_t now_ms = clock_wall_ms();

	run.restored_ms = MAX(now_ms, run.restored_ms + 1); /* Each restore has its own time. */
	has_found_restore = is_restore_unsaved = true;
	sealed_slots_set_restored(run.restored_ms);
	report(REPORT_WARN,
	       "this computer was restored from a backup, or copied. The logins, links "
	       "and shared password of its gateway have ended. Run: peerfs status");
}

void run_watch_begin(const struct daemon *d)
{
	const uint64_t boot = boot_id_get();
	const enum last_run_end end =
		last_run_load(&d->paths, &run) ? LAST_RUN_STOPPED : last_run_judge(&run, boot);

	sealed_slots_set_restored(run.restored_ms);
	if (end == LAST_RUN_RESTORED)
		note_restore();
	if (end == LAST_RUN_CRASHED) {
		run.crashed_ms = clock_wall_ms();
		report(REPORT_INFO, "the previous daemon crashed or was killed");
	}
	run.running_boot = boot;
	save(d);
}

/* Return true if a restore has replaced or removed the file while the daemon was running.  The next
 * daemon must find that. */
static bool is_replaced(const struct daemon *d)
{
	struct last_run found;

	return last_run_load(&d->paths, &found) || last_run_judge(&found, 0) == LAST_RUN_RESTORED;
}

void run_watch_end(const struct daemon *d)
{
	(void)pthread_mutex_lock(&mutex);
	run.running_boot = 0;
	if (!is_replaced(d))
		save(d);
	(void)pthread_mutex_unlock(&mutex);
}

static bool has_outlived_folder(struct daemon *d)
{
	bool is_found = false;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		host_lock(f->host);
		is_found |= node_start_was_outlived(host_node(f->host));
		host_unlock(f->host);
	}
	return is_found;
}

bool run_watch_review(struct daemon *d)
{
	const bool is_outlived = has_outlived_folder(d);

	(void)pthread_mutex_lock(&mutex);
	if (is_outlived && !has_found_restore)
		note_restore();
	const bool is_news = is_restore_unsaved;

	if (is_news)
		save(d);
	(void)pthread_mutex_unlock(&mutex);
	return is_news;
}

void run_watch_add_status(struct daemon *d, json_t *status)
{
	(void)run_watch_review(d);
	(void)pthread_mutex_lock(&mutex);
	if (run.restored_ms)
		field_set_signed(status, "restored_ms", run.restored_ms);
	if (run.crashed_ms)
		field_set_signed(status, "crashed_ms", run.crashed_ms);
	(void)pthread_mutex_unlock(&mutex);
}
