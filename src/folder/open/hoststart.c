// SPDX-License-Identifier: MIT
/*
 * hoststart.c - make, open and close a folder: the beginning and the end of host.h
 *
 * Opening is recovery, always: rows up to the position that the index committed, then pieces and
 * journal frames behind it, then EV_START.  An index that cannot be used is made again from the
 * beginning of the journal, and from the checkpoint that is its floor
 * (replica/parts/floor/floor.h).
 *
 * I1  where the store stands is noted when what begins anew there, if it was moved, is durable
 * I2  a power cut takes what was not synced, from its first loss on: the journal ends before the
 *     first frame of its tail that is not whole, or whose data are not (tail.c)
 * I3  what an earlier run left in the data log is compared with its sums before anybody reads it
 * I4  nothing is replayed that is only in the page cache.  A failed flush or an unplugged disk
 * loses pages without a reboot, so I2 applies to every start
 */
#include "folder/open/hoststart.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "folder/bucket/hostbucket.h"
#include "folder/host_impl.h"
#include "folder/hostio.h"
#include "folder/hostrebuild.h"
#include "folder/jobs/hostcensus.h"
#include "folder/jobs/hosterase.h"
#include "folder/jobs/hostpersonal.h"
#include "folder/jobs/hostplain.h"
#include "folder/jobs/hostrebuild_job.h"
#include "folder/open/tail.h"
#include "folder/outgoing.h"
#include "os/clock.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "replica/db/schema.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/parts/replay/node_floor_start.h"
#include "replica/parts/replay/node_tree.h"
#include "store/aside.h"
#include "store/index_place.h"
#include "store/journal.h"
#include "store/run_files.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define POOL_THREADS 2
#define SETTLE_MS 10000

/* Hash of the machine's id and the store's inode: a store that was copied is another's. */
static uint64_t machine_of(const char *store)
{
	uint8_t id[64 + sizeof(ino_t)] = {0};
	struct stat st;
	size_t n = 0;
	auto_fd fd = open("/etc/machine-id", O_RDONLY | O_CLOEXEC);
	if (fd >= 0) {
		ssize_t got = read(fd, id, 64);

		n = got > 0 ? (size_t)got : 0;
	}
	if (stat(store, &st) == 0) {
		memcpy(id + n, &st.st_ino, sizeof(st.st_ino));
		n += sizeof(st.st_ino);
	}
	return hash_xxh((struct bytes){id, n}, 0);
}

bool hoststart_is_copy(const char *store, const struct local_db *local)
{
	return local->machine != machine_of(store);
}

static void local_init(struct local_db *l, const struct sign_pair *device,
		       const struct folder_id *id, const char *name)
{
	uint8_t seed[32];

	memset(l, 0, sizeof(*l));
	l->version = STORE_VERSION;
	l->folder = *id;
	l->device = device->pub;
	rand_seed(seed);
	memcpy(l->store_id, seed, sizeof(l->store_id));
	(void)snprintf(l->name, sizeof(l->name), "%s", name);
}

static enum err first_frame(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	(void)arg, (void)at, (void)payload, (void)next;
	return ERR_OK;
}

enum err host_prepare(const char *store, const struct sign_pair *device, const struct folder_id *id,
		      const char *name)
{
	struct local_db l;

	local_init(&l, device, id, name);
	return files_create(store, &l);
}

enum err host_found(const char *store, const struct sign_pair *device, const char *device_name,
		    const char *name)
{
	struct node_config c = {.device = *device};
	struct files *f = NULL;
	struct wr w = {0};
	uint64_t cut, at;

	(void)snprintf(c.device_name, sizeof(c.device_name), "%s", device_name);
	rand_seed(c.seed);
	enum err e = node_found(&c, bytes_text(name), clock_wall_ms(), &w);

	if (!e)
		e = host_prepare(store, device, &c.folder, name);
	if (!e)
		e = files_open(store, &f);
	if (!e)
		e = files_journal_walk(f, 0, first_frame, NULL, &cut);
	if (!e)
		e = files_journal_append(f, wr_view(&w), &at);
	if (!e)
		e = files_sync(f);
	files_close(f);
	wr_fini(&w);
	explicit_bzero(&c, sizeof(c));
	return e;
}

enum err host_read_bundle(struct host *h, uint64_t at, uint32_t len, struct bundle **ret)
{
	uint8_t *raw = malloc(len);
	enum err e = raw ? files_journal_read(h->files, at, raw, len) : fail(ERR_NOMEM);

	if (!e)
		e = hostio_open_bundle(h, (struct bytes){raw, len}, ret);
	free(raw);
	return e;
}

struct walking {
	struct host *h;
	uint64_t journal; /* where the replay begins */
	struct tail_check check;
	uint64_t lost; /* the offset of a payload with a lost write, or 0 */
	bool is_salvage; /* hoststart_load(): the caller checks the frames */
	bool is_refused; /* the replica cannot go on from the index's rows */
	uint64_t bytes, total; /* for on_replay() */
};

static void count_replayed(struct walking *w, uint64_t bytes)
{
	w->bytes += bytes;
	if (w->h->c.on_replay)
		w->h->c.on_replay(w->h->c.on_replay_arg, MIN(w->bytes, w->total), w->total);
}

/* I3 */
static enum err review(struct host *h)
{
	const enum err e = tail_condemn_damaged_writes(h);

	if (e != ERR_DAMAGED)
		return e;
	report(REPORT_ERROR,
	       "%s: the journal is damaged, but the files are intact. " SEGMENTS_ADVICE, h->store);
	if (!h->looking)
		(void)aside_set_found(h->store, true);
	return ERR_OK;
}

/* I2 */
static enum err check_frame(const struct walking *w, uint64_t at, struct bytes payload)
{
	if (w->lost && at >= w->lost)
		return ERR_NODATA;
	return tail_check_frame(&w->check, at, payload);
}

static enum err replay_frame(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	struct walking *w = arg;
	struct host *h = w->h;
	enum err e = check_frame(w, at, payload);

	if (e || w->is_refused)
		return e;
	host_lock(h);
	e = node_replay(h->node, at, payload, hostio_open_bundle, h);
	if (!e)
		index_at(h->index, next, marks_low(&h->marks));
	else
		index_abandon(h->index);
	host_unlock(h);
	count_replayed(w, JOURNAL_HEAD + payload.len);
	/* A new index does not know what was durable, so find the end of the journal now (I2). */
	w->is_refused = e == ERR_DAMAGED && index_is_complete(h->index);
	if (w->is_refused)
		return ERR_OK;
	return e == ERR_NODATA ? fail(ERR_DAMAGED) : e;
}

static enum err survey_frame(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	const struct walking *w = arg;
	const enum err e = w->is_salvage ? ERR_OK : check_frame(w, at, payload);

	(void)next;
	return e ? e : node_floor_start_survey(w->h->node, at, payload);
}

/* Load the floor into a new index. */
static enum err start_at_floor(struct walking *w, uint64_t *cut)
{
	struct host *h = w->h;
	enum err e =
		h->c.is_private ? ERR_OK : files_journal_walk(h->files, 0, survey_frame, w, cut);

	if (e)
		return e;
	do {
		host_lock(h);
		e = node_floor_start_load(h->node);
		if (e && e != ERR_AGAIN)
			index_abandon(h->index);
		host_unlock(h);
		if (index_is_behind(h->index) && index_flush(h->index))
			report(REPORT_DEBUG, "%s: the index grows in memory", h->store);
	} while (e == ERR_AGAIN);
	return e;
}

static enum err replay_journal(struct walking *w)
{
	struct host *h = w->h;
	uint64_t surveyed_cut = 0, cut = 0;

	enum err e = tail_check_begin(&w->check, h, h->c.tail, w->journal);

	if (!e && !w->journal)
		e = start_at_floor(w, &surveyed_cut);
	if (!e)
		e = files_journal_walk(h->files, w->journal, replay_frame, w, &cut);
	tail_check_end(&w->check);
	if (e)
		return e;
	if (surveyed_cut + cut) {
		h->has_cut = true;
		report(REPORT_WARN, "%s: cut off %s of the journal that a crash left unfinished",
		       h->store, format_bytes(surveyed_cut + cut).text);
	}
	return w->is_refused ? fail(ERR_DAMAGED) : ERR_OK;
}

static enum err replay_piece(void *arg, uint64_t addr, const struct pack_head *p)
{
	struct walking *w = arg;
	struct host *h = w->h;

	host_lock(h);
	enum err e = node_replay_piece(h->node, &p->name, p->kind, addr, p->len);

	if (!e)
		index_at(h->index, w->journal, addr + p->len);
	host_unlock(h);
	count_replayed(w, PACK_HEAD + p->len);
	return e;
}

static enum err before_commit(void *arg)
{
	struct host *h = arg;

	if (h->looking)
		return ERR_OK;
	files_data_await_drop(h->files);
	enum err e = files_sync(h->files);
	return e ? e : files_pack_sync(h->files);
}

static void lock_cb(void *arg)
{
	host_lock(arg);
}

static void unlock_cb(void *arg)
{
	host_unlock(arg);
}

/* The index may commit while the view is made again: the rows say that they are half made. */
static void index_lock_cb(void *arg)
{
	struct host *h = arg;

	(void)pthread_mutex_lock(&h->lock);
}

static void index_unlock_cb(void *arg)
{
	struct host *h = arg;

	(void)pthread_mutex_unlock(&h->lock);
}

static enum err step_cb(void *arg, struct event *ev)
{
	return host_step(arg, ev);
}

static enum err keys_cb(void *arg, uint32_t epoch, struct seal_keys *ret)
{
	return host_keys(arg, epoch, ret);
}

/* The index is derived: one that cannot be read is thrown away. */
static enum err index_remove(const char *dir)
{
	auto_dirlist list = dirlist_open(AT_FDCWD, dir);

	if (list.error)
		return errno == ENOENT ? ERR_OK : report_sys("open directory", dir);
	while (dirlist_next(&list))
		if (list.name[0] != '.' && unlinkat(list.fd, list.name, 0) < 0)
			report(REPORT_WARN, "cannot remove %s/%s: %s", dir, list.name,
			       strerror(errno));
	/* It must not come back after the journal was cut.  But a store opens on a full
	 * disk too. */
	if (dirsync_fd(list.fd) < 0 && fdio_errno(errno) != ERR_NOSPC)
		return report_sys("flush", dir);
	return ERR_OK;
}

static enum err start_index(struct host *h, bool afresh)
{
	struct aside_path own;
	const char *dir = h->index_dir ? h->index_dir : aside_join(&own, h->store, "index");
	enum err e = afresh ? index_remove(dir) : ERR_OK; /* that revokes an external index too */

	if (e)
		return e;
	struct index_place *place = h->index_dir ? NULL : index_place_open(h->store);

	files_reserve_begin(h->files);
	do
		e = index_open(place ? place->dir : dir, SCHEMA_VERSION, before_commit, h,
			       &h->index);
	while (e == ERR_NOSPC && files_reserve_release(h->files));
	files_reserve_end(h->files);
	if (e) {
		index_place_close(place);
		return e;
	}
	index_use_place(h->index, place);
	index_lock_with(h->index, index_lock_cb, index_unlock_cb, h);
	if (!h->looking)
		index_use_reserve(h->index, files_reserve(h->files));
	return ERR_OK;
}

/* A full disk may have kept the store at a version that has no checkpoints. */
static bool has_checkpoints(const struct host *h)
{
	return !h->c.is_private && files_local(h->files)->version == STORE_VERSION;
}

static enum err start_node(struct host *h)
{
	struct node_config c = {
		.folder = h->folder,
		.device = *h->c.device,
		.read_timeout_ms = h->c.read_timeout_ms,
		.keep_ms = h->c.keep_ms,
		.has_bucket = h->bucket_mode != 0,
		.is_read_only = hostbucket_is_read_only(h),
		.is_private = h->c.is_private,
		.rules = RULES_SUPPORTED,
		.io = hostio_of(h, has_checkpoints(h)),
		.brake = {h->c.brake ? BRAKE_PERCENT : 0, BRAKE_FILES, 0, h->c.brake_warns}};
	struct aside_path aside;

	h->policy.paused |= c.is_read_only;
	c.keeps_garbage = aside_next(h->store, &(uint32_t){0}, &aside);
	c.device.pub = files_local(h->files)->device; /* another one only in hoststart_look() */
	c.reader = !device_equal(&c.device.pub, &h->c.device->pub) ? h->c.device : NULL;
	(void)snprintf(c.device_name, sizeof(c.device_name), "%s", h->c.device_name);
	rand_seed(c.seed);
	h->node = node_new(index_kv(h->index), &c);
	explicit_bzero(&c, sizeof(c));
	if (!h->node)
		return fail(ERR_NOMEM);
	node_secrets(h->node, rand_keep_secret);
	rand_keep_secret(h->keys, sizeof(h->keys));
	return ERR_OK;
}

/* Return true if the journal can be replayed from the position of an index. */
static bool can_resume_at(const struct host *h, uint64_t position)
{
	const uint64_t horizon = segments_state(journal_segments(files_journal(h->files))).horizon;

	if (position > files_journal_end(h->files)) /* The index knows more than the journal. */
		return false;
	return !position || position > horizon; /* Otherwise entries that it needs are gone. */
}

/* Take the tail from the open index, or else keep that of the store's previous one (I2). */
static void choose_tail(struct host *h, uint64_t snapshot)
{
	if (index_is_complete(h->index))
		h->c.tail = tail_of_index(h->index);
	if (h->c.tail.is_known && can_resume_at(h, h->c.tail.start))
		files_journal_doubt(h->files, h->c.tail.start);
	else
		h->c.tail = tail_unknown(snapshot);
}

/* Rows up to the index's position, then packs and journal from there, up to a lost write or 0. */
static enum err replay(struct host *h, uint64_t lost)
{
	struct walking w = {.h = h, .lost = lost};
	uint64_t pack, end = 0;
	struct files_space space;

	if (h->c.on_replay && !files_space(h->files, &space))
		w.total = space.pack_bytes + space.journal_bytes;
	index_position(h->index, &w.journal, &pack);
	if (!can_resume_at(h, w.journal))
		return fail(ERR_DAMAGED);
	const uint64_t horizon = segments_state(journal_segments(files_journal(h->files))).horizon;
	const uint64_t snapshot = horizon ? horizon + JOURNAL_HEAD : 0;

	node_compact_set_horizon(h->node, snapshot);
	h->rebuild.may_serve = h->c.files.len && w.journal == files_journal_end(h->files);
	choose_tail(h, snapshot);
	enum err e = files_redo_writes(h->files, w.journal, pack); /* I4 */

	if (!e && w.journal > 0)
		e = node_load(h->node);
	if (!e)
		e = index_start(h->index);
	marks_init(&h->marks, pack);
	if (!e)
		e = files_pack_walk(h->files, pack, replay_piece, &w, &end);
	if (e)
		return e;
	marks_wrote(&h->marks, end);
	return replay_journal(&w);
}

static uint64_t find_lost_write(struct host *h)
{
	struct aside_path aside;

	if (aside_next(h->store, &(uint32_t){0}, &aside)) /* A repair has removed the index. */
		return 0;
	return tail_find_lost_write(h, h->c.tail, journal_changed_ms(files_journal(h->files)));
}

/* Record that the index has reached the end of the journal.  I2 needs that position. */
static enum err end_replay(struct host *h)
{
	host_lock(h);
	const bool is_new = index_end_replay(h->index);

	host_unlock(h);
	if (!is_new)
		return ERR_OK;
	if (index_flush(h->index)) { /* the index has told */
		report(REPORT_DEBUG, "%s: the index is in memory only", h->store);
		return ERR_OK;
	}
	const enum err e = h->looking ? ERR_OK : index_sync_names(h->index);

	return e == ERR_NOSPC ? ERR_OK : e; /* A store must open on a full disk too. */
}

/*
 * Open the index and replay.  *indexed is set to the index's position, if that can be read.
 * If *lost is not 0 afterwards, nothing is open: the replay must be repeated up to that offset.
 */
static enum err try_rows(struct host *h, bool afresh, uint64_t *indexed, uint64_t *lost)
{
	enum err e = hostbucket_load(h);

	if (!e)
		e = start_index(h, afresh);
	if (!e) {
		index_position(h->index, indexed, &(uint64_t){0});
		e = start_node(h);
	}
	if (!e)
		e = replay(h, *lost);
	*lost = e ? 0 : find_lost_write(h);
	if (!e && !*lost)
		e = end_replay(h);
	if (!e && !*lost)
		e = review(h);
	if (!e && !*lost)
		return ERR_OK;
	/* the thread of the index may be at work on the node's lock, never on the node */
	index_close(h->index);
	h->index = NULL;
	node_free(h->node);
	h->node = NULL;
	return e;
}

/* *indexed is set to the position of the index in the journal, if that can be read. */
static enum err rows(struct host *h, bool afresh, uint64_t *indexed)
{
	uint64_t lost = 0;
	enum err e = try_rows(h, afresh, indexed, &lost);

	while (lost) /* Each round shortens the journal. */
		e = try_rows(h, true, indexed, &lost);
	return e;
}

static enum err start_rows(struct host *h)
{
	uint64_t indexed = 0;
	enum err e = rows(h, false, &indexed);

	if (e != ERR_DAMAGED && e != ERR_VERSION)
		return e;
	e = indexed ? files_check_journal(h->store, indexed) : ERR_OK;
	if (e) /* the index has records that the journal has lost, so a repair needs it */
		return e;
	report(REPORT_WARN, "%s: the index cannot be used; rebuilding it from the journal",
	       h->store);
	return rows(h, true, &indexed);
}

/* A store that was started elsewhere, or is a copy, has another number than its local.db says. */
static enum err look_where(struct host *h, bool *moved)
{
	const struct local_db *l = files_local(h->files);

	*moved = !h->c.is_private && hoststart_is_copy(h->store, l);
	h->folder = l->folder;
	if (device_equal(&l->device, &h->c.device->pub))
		return ERR_OK;
	report(REPORT_ERROR,
	       "%s: the store belongs to another device key. Restore the device.key that it was "
	       "created with.",
	       h->store);
	return fail(ERR_REFUSED);
}

/*
 * STORED(0.1.0): raise the version of an older store before adding entries that older programs
 * cannot replay. A store must open on a full disk too, and the first append tries again in that
 * case.
 */
static enum err raise_version(struct host *h)
{
	const enum err e = files_raise_version(h->files);

	return e == ERR_NOSPC ? ERR_OK : e;
}

/* Flush the store.  On a full btrfs with a snapshot, the store of ignored files cannot record the
 * flush.  It still opens, and the next start checks the same writes again. */
static enum err flush_at_start(struct host *h)
{
	const enum err e = files_sync(h->files);

	return e == ERR_NOSPC && h->c.is_private ? ERR_OK : e;
}

/* I1 */
static enum err settle_here(struct host *h)
{
	struct local_db l = *files_local(h->files);

	host_lock(h);
	const bool begun = node_begun(h->node);
	host_unlock(h);
	if (!begun)
		return ERR_OK;
	l.machine = machine_of(h->store);
	enum err e = files_sync(h->files);

	if (!e)
		e = files_set_local(h->files, &l);
	return e == ERR_NOSPC ? ERR_OK : e; /* the next start then begins anew once more */
}

static enum err lock_for_reclaim(void *arg)
{
	struct host *h = arg;

	host_lock(h);
	host_yield(h);
	if (!h->dead)
		return ERR_OK;
	host_unlock(h);
	return ERR_CLOSED;
}

static enum err download_cb(void *arg, const struct piece *p)
{
	return downloads_wait(((struct host *)arg)->downloads, p->addr);
}

static void on_download(void *host, const uint64_t *tags, size_t count, enum err e)
{
	if (((struct host *)host)->looking)
		return;
	hosthands_downloaded(host, tags, count, e);
	hostgit_downloaded(host);
}

static enum err start_reader(struct host *h)
{
	struct reader_ops ops = {
		.arg = h, .keys = keys_cb, .gone = hostscrub_unreadable, .download = download_cb};

	h->parts = (struct rewrite_folder){.files = h->files,
					   .index = h->index,
					   .marks = &h->marks,
					   .node = h->node,
					   .arg = h,
					   .lock = lock_for_reclaim,
					   .unlock = unlock_cb,
					   .step = step_cb};
	h->on_download = on_download;
	return reader_new(h->files, &h->folder, &ops, &h->reader);
}

static enum err start_reclaim(struct host *h)
{
	const struct reclaim_config c = {
		.folder = h->parts, .store = h->store, .changed = hostcare_reclaimed};

	return reclaim_new(&c, &h->reclaim);
}

static enum err start_hands(struct host *h)
{
	enum err e = start_reader(h);
	struct ingestion_config sc = {.files = h->files,
				      .reader = h->reader,
				      .marks = &h->marks,
				      .node = h->node,
				      .folder = h->folder,
				      .arg = h,
				      .lock = lock_cb,
				      .unlock = unlock_cb,
				      .step = step_cb};

	if (!e)
		e = start_reclaim(h);
	if (!e)
		e = hostbucket_open(h);
	if (!e)
		e = sealer_new(&sc, &h->sealer);
	return e ? e : pool_new("transfer", POOL_THREADS, &h->pool);
}

static struct jobs *make_jobs(struct host *h, const struct host_config *c)
{
	return jobs_new(&(struct jobs_config){.kinds = {[JOB_DIAL] = &hosthands_dial_job,
							[JOB_SPACE] = &hostspace_job,
							[JOB_TICK] = &hosttime_tick_job,
							[JOB_CHORES] = &hosttime_chores_job,
							[JOB_CARE] = &hostcare_job,
							[JOB_PROBE] = &hostprobe_job,
							[JOB_GIT] = &hostgit_job,
							[JOB_CARDS] = &hostcards_job,
							[JOB_ERASE] = &hosterase_job,
							[JOB_SCRUB] = &hostscrub_job,
							[JOB_CENSUS] = &hostcensus_job,
							[JOB_ENCRYPT] = &hostplain_encrypt_job,
							[JOB_DISCARD] = &hostplain_discard_job,
							[JOB_COMPACT] = &hostjournal_job},
					      .host = h,
					      .lock = host_lock,
					      .unlock = host_unlock,
					      .submit = host_submit,
					      .sooner = c->sooner,
					      .sooner_arg = c->sooner_arg});
}

/* Without index_dir, the folder uses the index of its store. */
static struct host *host_make(const struct host_config *c, const char *index_dir)
{
	struct host *h = calloc(1, sizeof(*h));

	if (!h)
		return NULL;
	h->store = strdup(c->store);
	h->index_dir = index_dir ? strdup(index_dir) : NULL;
	h->out = outgoing_queues_new();
	h->jobs = make_jobs(h, c);
	h->personal = hostpersonal_new();
	if (!h->store || (index_dir && !h->index_dir) || !h->out || !h->jobs || !h->personal) {
		hostpersonal_free(h->personal);
		outgoing_queues_free(h->out);
		jobs_free(h->jobs);
		free(h->store);
		free(h->index_dir);
		free(h);
		return NULL;
	}
	h->c = *c;
	h->c.store = h->store;
	h->policy = c->policy;
	h->joining = c->join.joining;
	jobs_schedule(h->jobs, JOB_CARE, 0);
	(void)pthread_mutex_init(&h->lock, NULL);
	arrivals_init(&h->arrivals);
	(void)pthread_mutex_init(&h->small, NULL);
	(void)pthread_mutex_init(&h->compacting, NULL);
	(void)pthread_rwlock_init(&h->front_lock, NULL);
	clock_cond_init(&h->stepped);
	(void)pthread_cond_init(&h->turn_ended, NULL);
	eventcount_init(&h->changes);
	(void)pthread_cond_init(&h->rebuilt, NULL);
	return h;
}

/* The threads of the sealer and of the pool give each other work, so both end before either is
 * freed. */
static void end_workers(struct host *h)
{
	sealer_stop(h->sealer);
	pool_stop(h->pool);
	sealer_free(h->sealer);
	h->sealer = NULL;
	pool_free(h->pool);
	h->pool = NULL;
}

/* Threads first, then what they use. */
static void host_free(struct host *h)
{
	bool marked = h->index != NULL;

	hostrebuild_stop(h);
	hostbucket_stop(h);
	reclaim_stop(h->reclaim);
	end_workers(h);
	hostbucket_free(h);
	reclaim_free(h->reclaim);
	plain_free(h->plain);
	index_close(h->index);
	node_free(h->node);
	reader_free(h->reader);
	outgoing_queues_free(h->out);
	jobs_free(h->jobs);
	hostpersonal_free(h->personal);
	wr_fini(&h->missed);
	free(h->feed);
	arrivals_fini(&h->arrivals);
	files_close(h->files);
	if (marked)
		marks_fini(&h->marks);
	while (h->rooms) {
		struct read_room *r = h->rooms;

		h->rooms = r->next;
		free(r);
	}
	eventcount_destroy(&h->changes);
	(void)pthread_cond_destroy(&h->stepped);
	(void)pthread_cond_destroy(&h->turn_ended);
	(void)pthread_cond_destroy(&h->rebuilt);
	(void)pthread_rwlock_destroy(&h->front_lock);
	(void)pthread_mutex_destroy(&h->small);
	(void)pthread_mutex_destroy(&h->compacting);
	(void)pthread_mutex_destroy(&h->lock);
	free(h->store);
	free(h->index_dir);
	explicit_bzero(h->keys, sizeof(h->keys));
	free(h);
}

/* Copy LMDB's data and the sorted runs.  The reader of the copy makes locks of its own. */
enum err hoststart_copy_index(const char *store_dir, const char *to_dir)
{
	uint8_t buf[4096];
	struct aside_path path;
	auto_fd store = open(store_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_fd scratch = open(to_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (store < 0 || scratch < 0)
		return report_sys("open directory", store < 0 ? store_dir : to_dir);
	auto_fd from = open(index_place_verified_file(store_dir, &path), O_RDONLY | O_CLOEXEC);
	if (from < 0)
		return errno == ENOENT ? fail(ERR_DAMAGED) : report_sys("open", "index");
	auto_fd to = openat(scratch, "data.mdb", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (to < 0)
		return report_sys("create", "data.mdb");
	auto_fd index = index_place_open_dir(store_dir);
	const enum err e = run_files_copy(index, scratch);

	if (e)
		return e;
	for (;;) {
		ssize_t n = read(from, buf, sizeof(buf));
		if (n < 0 && errno == EIO)
			return fail(ERR_DAMAGED);
		if (n <= 0)
			return n < 0 ? report_sys("read", "index") : ERR_OK;
		errno = ENOSPC; /* for a short write */
		if (write(to, buf, (size_t)n) != n)
			return report_sys("write", to_dir);
	}
}

struct host_tail hoststart_find_tail(const char *store, const char *scratch)
{
	struct host_tail tail = {.is_known = false};
	struct index *index = NULL;

	if (!hoststart_copy_index(store, scratch) &&
	    !index_open(scratch, SCHEMA_VERSION, NULL, NULL, &index))
		tail = tail_of_index(index);
	index_close(index);
	return tail;
}

enum err host_forget_index(const char *store)
{
	char dir[4096];
	struct files *f;

	if (snprintf(dir, sizeof(dir), "%s/index", store) >= (int)sizeof(dir))
		return fail(ERR_NAMETOOLONG);
	enum err e = files_open(store, &f);
	if (e)
		return e;
	e = index_remove(dir);
	files_close(f);
	return e;
}

/* Give the store the index in h->index_dir, which is complete and closed. */
static enum err install_index(const struct host *h)
{
	struct aside_path path;

	paths_remove(aside_join(&path, h->store, "index"));
	if (rename(h->index_dir, path.text) < 0 || dirsync_path(h->store) < 0)
		return report_sys("replace", path.text);
	return ERR_OK;
}

enum err hoststart_rebuild_index(const struct host_config *c)
{
	struct aside_path dir;
	struct host *h = host_make(c, aside_join(&dir, c->store, FILES_INDEX_NEW));
	bool moved;

	if (!h)
		return fail(ERR_NOMEM);
	enum err e = files_open(h->store, &h->files);

	if (!e)
		e = look_where(h, &moved);
	if (!e)
		e = raise_version(h);
	if (!e)
		e = rows(h, true, &(uint64_t){0});
	if (!e) {
		e = index_flush(h->index);
		index_close(h->index);
		h->index = NULL;
		marks_fini(&h->marks);
	}
	if (!e)
		e = install_index(h);
	if (h->files)
		paths_remove(dir.text);
	host_free(h);
	return e;
}

static enum err start_looking(struct host *h)
{
	enum err e = start_reader(h);

	if (!e)
		e = hostbucket_open(h);
	if (!e)
		e = hostplain_start(h);
	/* what is accepted may have changed since the journal's days */
	return e ? e : host_step(h, &(struct event){.kind = EV_START});
}

enum err host_look(const struct host_config *c, const char *scratch, bool from_index,
		   struct host **ret)
{
	struct host *h = host_make(c, scratch);
	bool moved; /* it may be, and goes on as it was */

	if (!h)
		return fail(ERR_NOMEM);
	h->looking = true;
	enum err e = files_look(h->store, &h->files);

	if (!e)
		e = look_where(h, &moved);
	if (!e && from_index)
		e = hoststart_copy_index(h->store, h->index_dir);
	if (!e)
		e = rows(h, false, &(uint64_t){0});
	if (!e)
		e = start_looking(h);
	if (e) {
		host_free(h);
		return e;
	}
	*ret = h;
	return ERR_OK;
}

enum err hoststart_look(const struct host_config *c, struct files *take, const char *index_dir,
			struct host **ret)
{
	struct host *h = *ret = host_make(c, index_dir);

	if (!h) {
		files_close(take);
		return fail(ERR_NOMEM);
	}
	h->looking = true;
	h->files = take;
	h->folder = files_local(take)->folder;
	marks_init(&h->marks, 0);
	enum err e = hostbucket_load(h);

	if (!e)
		e = start_index(h, false);
	return e ? e : start_node(h);
}

enum err hoststart_load(struct host *h, uint64_t pack, bool with_floor)
{
	struct walking w = {.h = h, .is_salvage = true};
	uint64_t end;
	enum err e = index_start(h->index);

	if (!e)
		e = files_pack_walk(h->files, pack, replay_piece, &w, &end);
	if (e == ERR_DAMAGED) /* the index is newer than the packs */
		e = files_pack_walk(h->files, 0, replay_piece, &w, &end);
	return e || !with_floor ? e : start_at_floor(&w, &end);
}

enum err hoststart_show(struct host *h)
{
	const enum err e = review(h);

	return e ? e : start_looking(h);
}

/* Files that programs have held since the daemon before. */
static enum err take_over(struct host *h, const struct host_config *c)
{
	struct rd r = rd_of(c->files);
	enum err e = c->files.len ? hosthands_take_missed(h, &r) : ERR_OK;

	host_lock(h); /* the thread of the index runs */
	if (!e && c->files.len)
		e = node_take_over(h->node, rd_bytes(&r, rd_left(&r)));
	if (!e && c->reopen)
		e = c->reopen(c->reopen_arg, h->node);
	host_unlock(h);
	return e;
}

enum err host_open(const struct host_config *c, struct host **ret)
{
	struct host *h = host_make(c, NULL);
	struct event ev = {.kind = EV_START};

	if (!h)
		return fail(ERR_NOMEM);
	enum err e = files_open(h->store, &h->files);

	if (!e && !h->c.is_private) /* Ignored files are never sent. */
		files_allow_drain(h->files);
	if (!e)
		e = look_where(h, &ev.start.moved);
	if (!e &&
	    ev.start.moved) /* A rewrite may have come between copying the index and the packs. */
		packs_distrust(files_packs(h->files));
	if (!e)
		e = raise_version(h);
	if (!e)
		e = start_rows(h);
	/* What a killed daemon left in the page cache is acted on from now on, membership above
	 * all, and must not be lost to a power cut. */
	if (!e)
		e = flush_at_start(h);
	if (!e)
		e = take_over(h, c);
	h->c.files = (struct bytes){NULL, 0};
	if (!e)
		e = hostplain_start(h);
	if (!e)
		e = start_hands(h);
	if (!e)
		hostrebuild_job_enable(h);
	if (!e)
		e = host_step(h, &ev);
	if (!e && ev.start.moved)
		e = settle_here(h);
	if (!e)
		e = hostbucket_start(h);
	if (e) {
		host_free(h);
		return e;
	}
	hostcards_load(h);
	(void)hosthealth_refill(h);
	*ret = h;
	return ERR_OK;
}

static void close_all(struct host *h, struct wr *files)
{
	h->repair.stop = true;
	eventcount_signal(&h->changes);
	if (h->repair.is_running)
		(void)pthread_join(h->repair.thread, NULL);
	if (h->parent)
		hosterase_set_ignored(h->parent, NULL);
	hostrebuild_stop(h);
	if (h->plain)
		plain_stop(h->plain);
	hostbucket_stop(h);
	reclaim_stop(h->reclaim);
	h->stopping = true;
	host_lock(h);
	jobs_stop(h->jobs);
	host_unlock(h);
	end_workers(h); /* jobs end first: what they step is to be stored, too */
	if (files) {
		hosthands_put_missed(h, files);
		host_lock(h); /* the thread of the index runs */
		node_hand_over(h->node, files);
		host_unlock(h);
	}
	host_lock(h);
	if (!h->dead) /* a failure only makes the next "peerfs changes" slower */
		(void)!node_tree_save_changes(h->node);
	host_unlock(h);
	enum err e = h->dead ? ERR_OK : index_flush(h->index);
	if (!e)
		e = files_sync(h->files);
	if (!e && !h->dead)
		e = reclaim_drain(h->reclaim);
	if (e)
		report(REPORT_WARN, "%s: cannot flush the store to disk: %s", h->store,
		       err_text(e));
	host_free(h);
}

void host_close(struct host *h)
{
	if (!h)
		return;
	if (h->looking) {
		host_free(h);
		return;
	}
	if (h->plain)
		plain_stop(h->plain);
	(void)host_settle(h, SETTLE_MS);
	host_lock(h);
	const bool is_keeper = !h->dead && node_stores_is_keeper(h->node);

	host_unlock(h);
	if (is_keeper) /* confirm the last changes, so that the next start needs no walk */
		(void)!host_step(h, &(struct event){.kind = EV_TICK});
	close_all(h, NULL);
}

void host_hand_over(struct host *h, struct wr *files)
{
	close_all(h, files);
}
