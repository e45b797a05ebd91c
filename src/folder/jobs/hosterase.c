// SPDX-License-Identifier: MIT
/*
 * hosterase.c - remove the unused bytes from all files of a store, to complete a purge
 *
 * The replica has deleted the rows and given up the blocks, but their bytes are still in the files.
 * Nothing records where, so each kind of file loses all its unused bytes.  A job of the pool runs
 * one stage after another.  It ends when a stage has to wait, and is started again later.
 *
 * A take-over of the bucket can add purged blocks after the replica has collected its own.  The
 * replica then repeats the purge under a new number, and all stages begin again.
 *
 * Programs pass shared contents through ignored files, such as git's config.lock or an editor's
 * swap file.  The last stage therefore takes the store of ignored files through the same stages.
 * Only a mount may open that store, because it knows which deleted files are still in use.
 */
#include "folder/jobs/hosterase.h"
#include "folder/bucket/hostbucket.h"
#include "folder/host_impl.h"
#include "folder/hostspace.h"
#include "folder/jobs/hostjournal.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/paths.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_collect.h"
#include "store/aside.h"
#include "store/partial_upload.h"
#include <fcntl.h>

#define POLL_USEC UINT64_C(200000) /* while another thread works */
#define BUSY_USEC UINT64_C(2000000)
#define RETRY_USEC UINT64_C(30000000)
#define TOMBSTONE_ROUNDS 32

struct host_erase { /* under the lock */
	uint64_t number; /* node_purge_files_due() */
	uint64_t ticket; /* of the stage's request; or the last segment or batch that must go */
	uint8_t stage;
	uint8_t rounds; /* of dropping tombstones */
	bool had_bucket; /* when the packs were erased */
};

struct eraser {
	struct host_erase progress;
	pthread_mutex_t mutex; /* protects ignored and its progress; taken before its lock */
	struct host *ignored; /* the store of ignored files, or NULL unless it is open */
};

static struct eraser *state_of(const struct host *h)
{
	return jobs_state(h->jobs, JOB_ERASE);
}

/* A stage returns ERR_TIMEDOUT while another thread works on it. */
typedef enum err stage_fn(struct host *h, struct host_erase *state);

static enum err start(struct host *h, struct host_erase *state)
{
	files_data_end_segment(h->files, 1);
	state->ticket = files_data_segment(h->files);
	return ERR_OK;
}

struct old_segments {
	struct host *host;
	bool exist, are_in_use;
};

static bool note_segment(void *arg, uint64_t segment)
{
	struct old_segments *old = arg;
	struct host *h = old->host;

	host_lock(h);
	old->exist = true;
	old->are_in_use |= h->dead || node_segment_in_use(h->node, segment);
	hostspace_look_soon(h); /* that job trims the data log without a delay */
	host_unlock(h);
	return true;
}

static enum err erase_data_log(struct host *h, struct host_erase *state)
{
	struct old_segments old = {.host = h};

	files_data_trim(h->files, state->ticket, note_segment, &old);
	if (!old.are_in_use)
		return old.exist ? ERR_TIMEDOUT : ERR_OK;
	(void)host_settle(h, 0);
	return ERR_BUSY;
}

/*
 * A round waits for the batches of tombstones that exist at its start (replica/tree/view/forget.c).
 * A directory follows in the round after its entries.  The list never empties while programs keep
 * deleting files or hold a deleted one open, so the rounds are limited.  Call it under the lock.
 */
static enum err watch_tombstones(struct host *h, struct host_erase *state)
{
	struct forgetting left;
	const enum err e = h->dead ? fail(ERR_IO) : view_forgetting(node_view(h->node), &left);

	if (e || !left.listed)
		return e;
	if (jobs_get(h->jobs, JOB_COMPACT)->is_running) /* a compaction holds all tombstones back */
		return ERR_TIMEDOUT;
	if (left.first > state->ticket) {
		if (state->rounds++ == TOMBSTONE_ROUNDS)
			return ERR_OK;
		state->ticket = left.last;
	}
	node_purge_hurry_tombstones(h->node);
	jobs_update_timer(h->jobs);
	return ERR_TIMEDOUT;
}

static enum err drop_tombstones(struct host *h, struct host_erase *state)
{
	if (!h->c.is_private)
		return ERR_OK;
	(void)host_settle(h, 0); /* a batch waits for the versions that were begun before it */
	host_lock(h);
	const enum err e = watch_tombstones(h, state);

	host_unlock(h);
	return e;
}

static enum err collect(struct host *h, struct host_erase *state)
{
	struct event ev = {.kind = EV_COLLECT,
			   .collect.request = {.older_than_ms = 0, .trust_clock = true}};

	if (!h->c.is_private)
		return ERR_OK;
	if (!state->ticket) {
		const enum err e = host_step(h, &ev);

		if (e)
			return e;
		state->ticket = ev.collect.ticket;
	}
	host_lock(h);
	const bool is_done = node_collect_done(h->node, state->ticket), is_dead = h->dead;

	host_unlock(h);
	return is_dead ? fail(ERR_IO) : is_done ? ERR_OK : ERR_TIMEDOUT;
}

/* Packs that come back from a bucket bring their unused bytes with them. */
static enum err erase_packs(struct host *h, struct host_erase *state)
{
	const enum hostbucket_state bucket = hostbucket_status(h).state;

	if (bucket == HOSTBUCKET_LEAVING)
		return ERR_AGAIN;
	if (!state->ticket) {
		state->had_bucket = bucket == HOSTBUCKET_ACTIVE;
		state->ticket = reclaim_request_erasure(h->reclaim);
	}
	const enum err e = reclaim_erasure_result(h->reclaim, state->ticket);

	if (e != ERR_TIMEDOUT)
		state->ticket = 0;
	return e;
}

static enum err erase_bucket(struct host *h, struct host_erase *state)
{
	const enum hostbucket_state bucket = hostbucket_status(h).state;

	if (bucket == HOSTBUCKET_ACTIVE)
		return hostbucket_erase(h, &state->ticket);
	if (bucket == HOSTBUCKET_NONE && !state->had_bucket)
		return ERR_OK;
	state->stage = HOSTERASE_PACKS;
	state->ticket = 0;
	return ERR_AGAIN;
}

static enum err erase_journal(struct host *h, struct host_erase *state)
{
	(void)state;
	aside_expire(h->store, 0);
	partial_upload_expire(h->store, 0);
	return hostjournal_erase(h);
}

/* A file that was removed must not come back after a power failure. */
static enum err sync_directories(const struct host *h)
{
	static const char *const names[] = {".", "data", "packs", SEGMENTS_DIR};
	auto_fd store = open(h->store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	for (size_t k = 0; k < ARRAY_LEN(names); k++) {
		auto_fd dir = openat(store, names[k], O_RDONLY | O_DIRECTORY | O_CLOEXEC);

		if (dir < 0 ? errno != ENOENT : dirsync_fd(dir) < 0)
			return fail(fdio_errno(errno));
	}
	return ERR_OK;
}

static enum err erase_index(struct host *h, struct host_erase *state)
{
	(void)state;
	const enum err e = index_compact(h->index, true);

	return e ? e : sync_directories(h);
}

static enum err run_stages(struct host *h, struct host_erase *state);

static enum err erase_ignored(struct host *h, struct host_erase *state)
{
	char path[PATHS_MAX + sizeof(FILES_PRIVATE) + 1];

	(void)snprintf(path, sizeof(path), "%s/%s", h->store, FILES_PRIVATE);
	if (!files_are_in(path))
		return ERR_OK;
	(void)pthread_mutex_lock(&state_of(h)->mutex);
	struct host *ignored = state_of(h)->ignored;

	if (ignored && (!state->ticket || state_of(ignored)->progress.number != state->number))
		state_of(ignored)->progress = (struct host_erase){.number = state->number};
	state->ticket = ignored != NULL;
	const enum err e = ignored ? run_stages(ignored, &state_of(ignored)->progress) : ERR_NOTSUP;

	(void)pthread_mutex_unlock(&state_of(h)->mutex);
	return e;
}

static enum err finish(struct host *h, struct host_erase *state)
{
	struct purge_request done = {.what = PURGE_FILES_ERASED, .number = state->number};

	return h->c.is_private ? ERR_OK
			       : host_step(h, &(struct event){.kind = EV_PURGE, .purge = &done});
}

static enum err run_stages(struct host *h, struct host_erase *state)
{
	static stage_fn *const stages[] = {[HOSTERASE_START] = start,
					   [HOSTERASE_DATA_LOG] = erase_data_log,
					   [HOSTERASE_TOMBSTONES] = drop_tombstones,
					   [HOSTERASE_COLLECT] = collect,
					   [HOSTERASE_PACKS] = erase_packs,
					   [HOSTERASE_BUCKET] = erase_bucket,
					   [HOSTERASE_JOURNAL] = erase_journal,
					   [HOSTERASE_INDEX] = erase_index,
					   [HOSTERASE_IGNORED] = erase_ignored,
					   [HOSTERASE_DONE] = finish};

	while (!h->stopping) {
		const enum err e = stages[state->stage](h, state);

		if (e || state->stage == HOSTERASE_DONE)
			return e;
		if (state->stage++ != HOSTERASE_START)
			state->ticket = 0;
	}
	return ERR_AGAIN;
}

static enum err job(struct host *h)
{
	const uint64_t number = h->dead ? 0 : node_purge_files_due(h->node);
	const enum err reported = jobs_get(h->jobs, JOB_ERASE)->error;

	if (!number)
		return ERR_OK;
	if (number != state_of(h)->progress.number)
		state_of(h)->progress = (struct host_erase){.number = number};
	struct host_erase state = state_of(h)->progress;

	host_unlock(h);
	const enum err e = run_stages(h, &state);
	const bool has_failed = e && e != ERR_TIMEDOUT && e != ERR_AGAIN;

	if (has_failed && e != ERR_BUSY && e != ERR_NOTEMPTY && e != ERR_NOTSUP && e != reported)
		report(REPORT_WARN, "%s: cannot complete a purge: %s. Run: peerfs status", h->store,
		       err_text(e));
	host_lock(h);
	state_of(h)->progress = state;
	jobs_back_off(h->jobs, JOB_ERASE,
		      !e || e == ERR_TIMEDOUT           ? POLL_USEC
		      : e == ERR_BUSY || e == ERR_AGAIN ? BUSY_USEC
							: RETRY_USEC);
	jobs_schedule(h->jobs, JOB_ERASE, 0);
	return has_failed ? e : ERR_OK;
}

/* Start the work if the replica wants it. */
static void stepped(struct host *h, const struct event *ev, const struct actions *a)
{
	const uint64_t number = h->dead ? 0 : node_purge_files_due(h->node);

	(void)ev, (void)a;
	if (!number)
		return;
	if (number != state_of(h)->progress.number) {
		state_of(h)->progress = (struct host_erase){.number = number};
		jobs_reset(h->jobs, JOB_ERASE);
	}
	jobs_start(h->jobs, JOB_ERASE);
}

static void init(void *state)
{
	(void)pthread_mutex_init(&((struct eraser *)state)->mutex, NULL);
}

static void fini(void *state)
{
	(void)pthread_mutex_destroy(&((struct eraser *)state)->mutex);
}

const struct job_kind hosterase_job = {.run = job,
				       .stepped = stepped,
				       .state_size = sizeof(struct eraser),
				       .init = init,
				       .fini = fini};

void hosterase_retry(struct host *h)
{
	host_lock(h);
	jobs_reset(h->jobs, JOB_ERASE);
	host_unlock(h);
}

void hosterase_set_ignored(struct host *h, struct host *ignored)
{
	(void)pthread_mutex_lock(&state_of(h)->mutex);
	state_of(h)->ignored = ignored;
	(void)pthread_mutex_unlock(&state_of(h)->mutex);
	if (ignored)
		hosterase_retry(h);
}

void hosterase_visit_ignored(struct host *h, void (*visit)(struct host *ignored, void *arg),
			     void *arg)
{
	(void)pthread_mutex_lock(&state_of(h)->mutex);
	if (state_of(h)->ignored)
		visit(state_of(h)->ignored, arg);
	(void)pthread_mutex_unlock(&state_of(h)->mutex);
}

struct hosterase_status hosterase_status(const struct host *h)
{
	return (struct hosterase_status){(enum hosterase_stage)state_of(h)->progress.stage,
					 jobs_get(h->jobs, JOB_ERASE)->error};
}

enum err hosterase_shrink_index(struct host *h)
{
	return index_compact(h->index, false);
}
