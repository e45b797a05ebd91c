// SPDX-License-Identifier: MIT
/* hosthealth.c - why a folder has stopped, or refuses or delays writes */
#include "folder/admission.h"
#include "folder/host_impl.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/watchers.h"
#include "replica/parts/query/node_open_files.h"
#include "store/aside.h"
#include "store/journal.h"
#include "store/storefs.h"

#define LARGE_WRITE (1U << 20) /* the disk is full when a write of this size would be refused */
#define REFUSAL_USEC (60 * UINT64_C(1000000)) /* a refusal for lack of space counts this long */
#define MOMENT_USEC (30 * UINT64_C(1000000)) /* an acknowledgement may be this late unreported */

static const char *stop_text(enum host_stop stop)
{
	static const char *const texts[] = {
		[HOST_RUNNING] = "it is running",
		[HOST_STOP_DISK] = "a write to the store's disk failed",
		[HOST_STOP_INDEX] = "the store's index cannot be used",
		[HOST_STOP_MEMORY] = "the daemon cannot allocate memory",
		[HOST_STOP_UNREADABLE] = "the store's disk cannot be read",
		[HOST_STOP_GONE] = "files of the store have disappeared",
		[HOST_STOP_MISSING] = "the store was moved or deleted, or its disk was unmounted",
		[HOST_STOP_REPLACED] = "the store's files were replaced, for example from a backup",
	};

	return texts[stop];
}

static bool is_displacement(enum host_stop stop)
{
	return stop == HOST_STOP_MISSING || stop == HOST_STOP_REPLACED;
}

/* Return the cause of a failure, which its finder may have taken for a failing disk. */
static enum host_stop true_cause(struct host *h, enum host_stop assumed)
{
	const enum journal_place place = journal_place(files_journal(h->files));

	if (place == JOURNAL_MISSING)
		return HOST_STOP_MISSING;
	return place == JOURNAL_IN_PLACE ? assumed : HOST_STOP_REPLACED;
}

void hosthealth_describe_stop(enum host_stop stop, enum err e, char ret[HOST_STOP_TEXT])
{
	if (is_displacement(stop)) /* No system call has failed. */
		(void)snprintf(ret, HOST_STOP_TEXT, "%s", stop_text(stop));
	else
		(void)snprintf(ret, HOST_STOP_TEXT, "%s (%s)", stop_text(stop), err_text(e));
}

static void mark_stopped(struct host *h, enum host_stop stop, enum err e)
{
	char cause[HOST_STOP_TEXT];

	assert(!h->dead);
	h->dead = true;
	index_abandon(h->index);
	h->health.stop = true_cause(h, e == ERR_NOMEM ? HOST_STOP_MEMORY : stop);
	h->health.stop_error = e;
	if (h->parent)
		h->parent->health.private_error = e;
	if (h->parent && is_displacement(h->health.stop))
		journal_displace(files_journal(h->parent->files),
				 journal_place(files_journal(h->files)));
	hosthealth_describe_stop(h->health.stop, e, cause);
	report(REPORT_ERROR, "%s: stopped because %s. Run: peerfs daemon restart", h->store, cause);
	if (h->health.stop != HOST_STOP_MEMORY)
		storefs_note_failure();
	watchers_signal();
}

static void announce_stop(struct host *h)
{
	eventcount_signal(&h->changes);
	if (h->c.sooner) /* the loop tells the members */
		h->c.sooner(h->c.sooner_arg);
}

void hosthealth_stop(struct host *h, enum host_stop stop, enum err e)
{
	if (h->dead && !h->health.is_draining)
		return;
	h->health.is_draining = false;
	jobs_stop(h->jobs);
	if (!h->dead)
		mark_stopped(h, stop, e);
	announce_stop(h);
}

/* Stop or drain if any thread has found the store displaced.  Call it under the lock. */
static void follow_displacement(struct host *h)
{
	const enum host_stop displacement = true_cause(h, HOST_RUNNING);

	if (!displacement)
		return;
	if (!files_is_draining(h->files)) {
		hosthealth_stop(h, displacement, ERR_NOENT);
		return;
	}
	if (h->dead)
		return;
	h->health.is_draining = true;
	jobs_stop_except(h->jobs, JOB_TICK);
	mark_stopped(h, displacement, ERR_NOENT);
	announce_stop(h);
}

/* Return true for the events that seal and send accepted changes, or keep the sessions going. */
static bool serves_drain(enum event_kind kind)
{
	static const bool serves[EVENT_KINDS] = {
		[EV_RELEASE] = true,
		[EV_CUT] = true,
		[EV_TICK] = true,
		[EV_SEALED] = true,
		[EV_BUNDLE_SEALED] = true,
		[EV_PIECE] = true,
		[EV_STREAMED] = true,
		[EV_UP] = true,
		[EV_FEATURES] = true,
		[EV_DOWN] = true,
		[EV_ROSTER] = true,
		[EV_HEADS] = true,
		[EV_VECTOR] = true,
		[EV_GOSSIP] = true,
		[EV_ACK] = true,
		[EV_CLOCK] = true,
		[EV_BLOCK_LIST] = true,
		[EV_KEEP_MESSAGE] = true,
		[EV_WANT] = true,
		[EV_NEED] = true,
		[EV_NO] = true,
		[EV_CANCEL] = true,
		[EV_LACK] = true,
		[EV_FORWARD] = true,
		[EV_BLOCK_STATE] = true,
		[EV_PATCH] = true,
	};

	return (size_t)kind < EVENT_KINDS && serves[kind];
}

bool hosthealth_admits(struct host *h, enum event_kind kind)
{
	follow_displacement(h);
	return !h->dead || (h->health.is_draining && serves_drain(kind));
}

enum err hosthealth_check_present(struct host *h)
{
	if (journal_check_place(files_journal(h->files)) != JOURNAL_IN_PLACE) {
		host_lock(h);
		follow_displacement(h);
		host_unlock(h);
		return fail(ERR_IO);
	}
	auto_fd dir = aside_open_dir(h->store, ".");

	if (storefs_has_all_disks(dir))
		return ERR_OK;
	host_lock(h);
	hosthealth_stop(h, HOST_STOP_GONE, ERR_NOENT);
	host_unlock(h);
	return fail(ERR_IO);
}

bool host_start_has_cut(const struct host *h)
{
	return h->has_cut;
}

bool host_is_displaced(struct host *h)
{
	return journal_check_place(files_journal(h->files)) != JOURNAL_IN_PLACE;
}

enum err host_fsync(struct host *h)
{
	if (files_journal_is_deferred(h->files)) {
		host_lock(h);
		(void)!files_journal_room(h->files, 0); /* the sync reports a failure */
		host_unlock(h);
	}
	const enum err e = files_sync(h->files);

	if (e && hosthealth_check_present(h))
		return fail(ERR_IO);
	/* A restore may have replaced the folder's store, and not yet that of its ignored files. */
	return !e && h->parent ? hosthealth_check_present(h->parent) : e;
}

enum store_state host_store_state(struct host *h, bool *serves)
{
	const enum host_stop stop = true_cause(h, h->health.stop);
	const uint64_t hung_usec = h->health.hung_usec;

	/* The host may not have noticed yet that its store drains. */
	*serves = !stop ||
		  (files_is_draining(h->files) && (!h->health.stop || h->health.is_draining));
	if (stop == HOST_STOP_GONE || stop == HOST_STOP_MISSING)
		return STORE_GONE;
	if (stop == HOST_STOP_REPLACED) /* The disk works, and a restart repairs the rest. */
		return STORE_STOPPED;
	if (stop == HOST_STOP_DISK || stop == HOST_STOP_UNREADABLE || files_broken(h->files) ||
	    (hung_usec && hung_usec <= clock_usec()))
		return STORE_DISK_FAILED;
	return stop ? STORE_STOPPED : STORE_WORKS;
}

void hosthealth_stepped(struct host *h, const struct event *ev)
{
	follow_displacement(h); /* The step's append may have found it. */
	if (!node_open_files_withhold(h->node))
		h->health.withheld_usec = 0;
	else if (!h->health.withheld_usec)
		h->health.withheld_usec = clock_usec();
	if (ev->kind == EV_SEALED && ev->sealed.err == ERR_NOSPC)
		h->health.no_space = true;
	if (ev->kind != EV_SEALED || (!ev->sealed.err && ev->sealed.work != h->health.seal_work))
		return;
	h->health.seal_work = ev->sealed.work;
	/* An unknown SQLite journal is reported with its database. */
	h->health.seal_error = ev->sealed.err == ERR_VERSION ? ERR_OK : ev->sealed.err;
}

uint64_t host_space_needed(const struct host *h, const struct files_space *s, size_t len)
{
	const uint64_t own = 2 * len + h->unsealed + files_ingestion_overhead(s);

	if (!h->parent)
		return own;
	/* Ignored files are on the same disk, so they leave the space that shared drafts need. */
	const struct files_space shared = {.data_bytes = h->parent->unsealed};

	return own + shared.data_bytes + files_ingestion_overhead(&shared);
}

static bool lacks_free_space(struct host *h)
{
	struct files_space space;

	return !files_space(h->files, &space) && space.blocks &&
	       space.avail * space.block < host_space_needed(h, &space, LARGE_WRITE);
}

bool hosthealth_refill(struct host *h)
{
	const struct event make = {.kind = EV_MAKE};
	enum err e = ERR_OK;

	files_reserve_resize(h->files);
	host_lock(h);
	if (!h->dead && !h->looking)
		e = admission_check(h->files, h->index, make.kind, node_room(h->node, &make));
	host_unlock(h);
	return e != ERR_NOSPC && !lacks_free_space(h);
}

void hosthealth_set_full(struct host *h, bool is_full)
{
	h->health.no_space = is_full;
}

void hosthealth_set_private_error(struct host *h, enum err e)
{
	h->health.private_error = e;
}

bool host_lacks_space(struct host *h)
{
	return h->health.no_space;
}

/* statvfs() does not show a quota, or a btrfs that is out of space for metadata.  Such a refusal is
 * remembered until a write succeeds. */
void hosthealth_wrote(struct host *h, enum err e)
{
	if (e == ERR_NOSPC)
		h->health.no_space = true;
	if (e == ERR_NOSPC && !lacks_free_space(h))
		h->health.refused_usec = clock_usec();
	else if (!e && h->health.refused_usec)
		h->health.refused_usec = 0;
	if (e && h->parent && files_broken(h->files))
		h->parent->health.private_error = e;
}

struct host_health host_health(struct host *h)
{
	const uint64_t refused_usec = h->health.refused_usec;
	struct host_health ret = {.private_error = h->health.private_error,
				  .index_error = index_error(h->index)};

	if (journal_check_place(files_journal(h->files)) != JOURNAL_IN_PLACE)
		(void)!hosthealth_check_present(h);
	host_lock(h);
	ret.stop = h->health.stop;
	ret.stop_error = h->health.stop_error;
	ret.withholds =
		h->health.withheld_usec && clock_usec() - h->health.withheld_usec >= MOMENT_USEC;
	if (h->health.seal_error && node_work_size(h->node, h->health.seal_work))
		ret.seal_error = h->health.seal_error;
	host_unlock(h);
	if (is_displacement(ret.stop)) /* That explains every other failure. */
		return (struct host_health){.stop = ret.stop, .stop_error = ret.stop_error};
	if (!ret.stop && files_broken(h->files)) {
		ret.stop = HOST_STOP_DISK;
		ret.stop_error = ERR_IO;
	}
	ret.disk_full = !hosthealth_refill(h) || ret.index_error == ERR_NOSPC ||
			(refused_usec && clock_usec() - refused_usec < REFUSAL_USEC);
	/* These two follow from a stop or a full disk, and end with it.  Damage is a cause. */
	if ((ret.stop && !(ret.stop == HOST_STOP_INDEX && ret.index_error == ERR_DAMAGED)) ||
	    ret.index_error == ERR_NOSPC)
		ret.index_error = ERR_OK;
	if (ret.stop || (ret.disk_full && ret.seal_error == ERR_NOSPC))
		ret.seal_error = ERR_OK;
	return ret;
}
