// SPDX-License-Identifier: MIT
/*
 * hostbucket.c - keep a folder's packs in a bucket
 *
 * The replica does not know where a pack is.  To it, a block in the bucket is stored here, and has
 * the address that it had on the disk.  It is only told not to evict, to pause its downloads while
 * the uploads are behind, and when a promise may be made.
 *
 * This module connects the host to store/remote and to the thread of bucket_mover.c.  The
 * parts are made when a store with a bucket is opened, or at the first hostbucket_set(), and stay
 * until the store is closed.  The file FILES_BUCKET holds the mode.
 */
#include "folder/bucket/hostbucket.h"
#include "base/cleanup.h"
#include "bucket/s3_client.h"
#include "folder/bucket/bucket_mover.h"
#include "folder/host_impl.h"
#include "folder/hostearly.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/paths.h"
#include "os/watchers.h"
#include "replica/transfer/mapping.h"
#include "store/remote/inspect.h"
#include <fcntl.h>
#include <stdio.h>

#define PACK_BYTES_MAX (16u << 20)
#define PACK_BYTES_MIN (1u << 20)
#define CACHE_PACKS_MIN 4 /* packs are sized so that the cache holds this many */
#define READ_TIMEOUT_MS 30000 /* if none is configured */
#define DAMAGED_PACKS_MAX 256
#define EXACT_COUNT_BYTES_MAX (UINT64_C(8) << 30) /* an exact count looks up every chunk */
#define LOOKS_PER_STEP 256
#define AUDIT_WAIT_MS 10000

struct hostbucket {
	struct remote remote;
	struct bucket_claim claim;
	_Atomic uint64_t generation; /* of the claim */
	struct downloads *downloads;
	struct bucket_log *log;
	struct bucket_mover *mover; /* NULL after host_look() */
	uint64_t seen_ticket; /* under the folder lock */
};

static struct bucket_mover *mover_of(struct host *h)
{
	struct hostbucket *b = h->bucket;

	return b ? b->mover : NULL;
}

/* ---- the mode ---- */

static const char *const mode_lines[] = {[BUCKET_TAKING_OVER] = "taking over\n",
					 [BUCKET_ON] = "on\n",
					 [BUCKET_LEAVING] = "leaving\n",
					 [BUCKET_READ_ONLY] = "read only\n"};

static enum err write_mode(const char *path, enum bucket_mode mode)
{
	auto_fd store = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (store < 0)
		return fail(fdio_errno(errno));
	if (mode != BUCKET_OFF)
		return fdio_replace(store, FILES_BUCKET, bytes_text(mode_lines[mode]), 0600);
	return (unlinkat(store, FILES_BUCKET, 0) < 0 && errno != ENOENT) || fsync(store) < 0
		       ? fail(fdio_errno(errno))
		       : ERR_OK;
}

static enum err save_mode(void *host, enum bucket_mode mode)
{
	struct host *h = host;
	enum err e = files_raise_version(h->files); /* the disk may have been full at the start */

	if (e)
		return e;
	files_reserve_begin(h->files);
	while ((e = write_mode(h->store, mode)) == ERR_NOSPC && files_reserve_release(h->files))
		continue;
	files_reserve_end(h->files);
	return e;
}

enum err hostbucket_make_read_only(const char *store)
{
	return write_mode(store, BUCKET_READ_ONLY);
}

bool hostbucket_is_read_only(const struct host *h)
{
	return h->bucket_mode == BUCKET_READ_ONLY;
}

/* A store with remote packs has a bucket, even if the file is damaged or lost. */
enum err hostbucket_load(struct host *h)
{
	auto_fd store = open(h->store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_free char *line = NULL;
	size_t len;
	const enum err e = store < 0 ? fail(fdio_errno(errno))
				     : fdio_slurp(store, FILES_BUCKET, NAME_MAX, &line, &len);

	if (e && e != ERR_NOENT && e != ERR_TOOBIG && e != ERR_DAMAGED)
		return e;
	if (e != ERR_NOENT || usage_totals(packs_usage(files_packs(h->files))).remote_packs)
		h->bucket_mode = BUCKET_ON;
	for (size_t mode = BUCKET_TAKING_OVER; line && mode < ARRAY_LEN(mode_lines); mode++)
		if (strcmp(line, mode_lines[mode]) == 0)
			h->bucket_mode = (uint8_t)mode;
	return ERR_OK;
}

/* ---- callbacks ---- */

static enum err check_claim(void *host)
{
	struct hostbucket *b = ((struct host *)host)->bucket;
	char problem[OBJECTS_PROBLEM_MAX];

	const enum err e = bucket_claim_check(b->remote.objects, &b->claim, problem);

	return e == ERR_BUSY && hostbucket_is_read_only(host) ? ERR_OK : e;
}

static enum err open_node(void *host, struct bytes sealed, uint8_t **plain, size_t *len)
{
	struct host *h = host;
	struct seal_info info;
	struct seal_keys keys;
	const enum err e = seal_peek(sealed, &info);

	if (e || host_keys(h, info.epoch, &keys))
		return e;
	return pool_open(sealed, &keys, &h->folder, SEAL_NODE, NODE_BYTES_MAX, plain, len);
}

static void on_change(void *host)
{
	struct host *h = host;

	host_lock(h);
	jobs_schedule(h->jobs, JOB_CARE, 0);
	eventcount_signal(&h->changes);
	watchers_signal();
	host_unlock(h);
}

static void on_failure(void *host, uint32_t pack, enum err e)
{
	struct bucket_mover *mover = mover_of(host);

	if (mover)
		bucket_mover_failed(mover, pack, e);
}

/* ---- opening and closing ---- */

static void destroy(struct hostbucket *b)
{
	bucket_mover_free(b->mover);
	downloads_free(b->downloads);
	bucket_log_free(b->log);
	objects_free(b->remote.objects);
	(void)pthread_mutex_destroy(&b->remote.inspecting);
	free(b);
}

static struct objects *connect_objects(struct host *h)
{
	char dir[PATHS_MAX + sizeof("/" HOSTBUCKET_DIR)];

	if (h->c.connect_bucket)
		return h->c.connect_bucket(h->c.connect_bucket_arg);
	(void)snprintf(dir, sizeof(dir), "%s/" HOSTBUCKET_DIR, h->store);
	return s3_client_new(dir);
}

static enum err make_parts(struct host *h, struct hostbucket *b)
{
	const struct downloads_config downloads = {
		.remote = &b->remote,
		.timeout_ms = h->c.read_timeout_ms ? h->c.read_timeout_ms : READ_TIMEOUT_MS,
		.arg = h,
		.ended = h->on_download,
		.failed = on_failure};
	const enum err e =
		b->remote.objects ? downloads_new(&downloads, &b->downloads) : fail(ERR_NOMEM);

	if (e || h->looking)
		return e;
	b->log = bucket_log_new(h, b->remote.objects);
	if (!b->log)
		return fail(ERR_NOMEM);
	return bucket_mover_new(&(struct bucket_mover_config){.remote = &b->remote,
							      .downloads = b->downloads,
							      .log = b->log,
							      .claim = &b->claim,
							      .reclaim = h->reclaim,
							      .mode = h->bucket_mode,
							      .save_mode = save_mode,
							      .changed = on_change},
				&b->mover);
}

static enum err create(struct host *h)
{
	const struct local_db *local = files_local(h->files);
	struct hostbucket *b = calloc(1, sizeof(*b));

	if (!b)
		return fail(ERR_NOMEM);
	(void)pthread_mutex_init(&b->remote.inspecting, NULL);
	b->remote.folder = h->parts;
	b->remote.objects = connect_objects(h);
	b->remote.store = h->store;
	b->remote.check_claim = check_claim;
	b->remote.open_node = open_node;
	b->claim = (struct bucket_claim){
		.folder = h->folder, .device = local->device, .generation = &b->generation};
	memcpy(b->claim.token, local->store_id, sizeof(b->claim.token));
	const enum err e = make_parts(h, b);

	if (e) {
		destroy(b);
		return e;
	}
	if (b->mover)
		bucket_mover_set_limits(b->mover, PACK_BYTES_MAX, UINT32_MAX);
	h->downloads = b->downloads;
	h->bucket = b;
	return ERR_OK;
}

enum err hostbucket_open(struct host *h)
{
	return h->bucket_mode == BUCKET_OFF ? ERR_OK : create(h);
}

enum err hostbucket_start(struct host *h)
{
	return mover_of(h) ? bucket_mover_start(mover_of(h)) : ERR_OK;
}

void hostbucket_stop(struct host *h)
{
	struct hostbucket *b = h->bucket;

	if (!b)
		return;
	b->remote.stopping = true;
	objects_cancel(b->remote.objects);
	bucket_log_stop(b->log);
	bucket_mover_stop(b->mover);
	downloads_stop(b->downloads);
}

void hostbucket_free(struct host *h)
{
	struct hostbucket *b = h->bucket;

	h->bucket = NULL;
	h->downloads = NULL;
	if (b)
		destroy(b);
}

/* ---- set and unset ---- */

static enum err ensure_created(struct host *h)
{
	static pthread_mutex_t creating = PTHREAD_MUTEX_INITIALIZER;
	enum err e = ERR_OK;

	(void)pthread_mutex_lock(&creating);
	if (!h->bucket && !(e = create(h)))
		e = hostbucket_start(h);
	(void)pthread_mutex_unlock(&creating);
	return e;
}

struct setting {
	struct hostbucket *bucket;
	bool take_over;
	char *problem;
};

/* Make sure that new settings still lead to this store's packs. */
static enum err check_same_bucket(const struct setting *s)
{
	struct remote *r = &s->bucket->remote;
	struct usage_pack pack;
	struct pack_table table;
	uint8_t byte;

	if (!usage_next_remote(remote_usage(r), 0, &pack) ||
	    tablefile_load_footer(offload_dirfd(remote_offload(r)), &pack, &table))
		return ERR_OK;
	enum err e = bucket_claim_check(r->objects, &s->bucket->claim, s->problem);

	if (e != ERR_BUSY)
		return e;
	e = objects_read(r->objects, remote_name(&table.id).text,
			 &(struct objects_range){0, 1, &byte}, REMOTE_REQUEST_MS);
	if (e == ERR_NOENT || e == ERR_DAMAGED)
		(void)snprintf(
			s->problem, OBJECTS_PROBLEM_MAX,
			"the contents of this computer are not at that location. If they are lost, "
			"add --take-over to fetch them again from the other computers");
	else if (e)
		objects_problem(r->objects, s->problem);
	return e == ERR_DAMAGED ? ERR_NOENT : e;
}

static enum err prepare_set(void *arg, enum bucket_mode *mode)
{
	const struct setting *s = arg;

	if (*mode == BUCKET_READ_ONLY)
		return ERR_OK;
	const enum err e = s->take_over ? ERR_OK : check_same_bucket(s);

	*mode = s->take_over || *mode == BUCKET_TAKING_OVER ? BUCKET_TAKING_OVER : BUCKET_ON;
	return e ? e
		 : bucket_claim_take(s->bucket->remote.objects, &s->bucket->claim, s->take_over,
				     s->problem);
}

static bool is_adding_packs(const struct bucket_mover_status *s)
{
	return s->mode == BUCKET_TAKING_OVER || (s->mode == BUCKET_READ_ONLY && s->is_auditing);
}

static bool has_taken_over(void *host)
{
	const struct bucket_mover_status s = bucket_mover_status(mover_of(host));

	return !is_adding_packs(&s) || s.error || ((struct host *)host)->bucket->remote.stopping;
}

enum err hostbucket_set(struct host *h, bool take_over, char problem[OBJECTS_PROBLEM_MAX])
{
	enum err e = ensure_created(h);
	struct setting s = {.bucket = h->bucket, .take_over = take_over, .problem = problem};

	problem[0] = '\0';
	if (!e && bucket_mover_status(s.bucket->mover).mode == BUCKET_OFF)
		hostearly_end(h);
	if (!e)
		e = bucket_mover_change_mode(s.bucket->mover, prepare_set, &s);
	if (e && !problem[0])
		(void)snprintf(problem, OBJECTS_PROBLEM_MAX, "cannot write to the store: %s",
			       err_text(e));
	if (e)
		return e;
	(void)host_wait(h, (struct eventcount_limits){.timeout_ms = EVENTCOUNT_FOREVER},
			has_taken_over, h);
	const struct bucket_mover_status status = bucket_mover_status(s.bucket->mover);

	if (!is_adding_packs(&status))
		return ERR_OK;
	memcpy(problem, status.problem, OBJECTS_PROBLEM_MAX);
	return status.error ? status.error : ERR_CLOSED;
}

static enum err prepare_unset(void *host, enum bucket_mode *mode)
{
	struct host *h = host;
	const struct usage_totals t = usage_totals(packs_usage(files_packs(h->files)));
	struct files_space s;

	if (*mode == BUCKET_OFF)
		return ERR_NOENT;
	if (*mode == BUCKET_READ_ONLY)
		return ERR_ROFS;
	if (*mode == BUCKET_TAKING_OVER || bucket_mover_status(mover_of(h)).is_incomplete)
		return ERR_BUSY; /* the replica does not know all blocks yet */
	*mode = BUCKET_LEAVING;
	const enum err e = files_space(h->files, &s);

	if (e || !s.blocks || t.remote_size <= t.cached)
		return e;
	return t.remote_size - t.cached + h->keep_free > s.avail * s.block ? ERR_NOSPC : ERR_OK;
}

enum err hostbucket_unset(struct host *h)
{
	return mover_of(h) ? bucket_mover_change_mode(mover_of(h), prepare_unset, h) : ERR_NOENT;
}

/* ---- queries ---- */

static uint64_t count_damaged(struct host *h)
{
	uint32_t packs[DAMAGED_PACKS_MAX];
	uint64_t remote = 0;

	host_lock(h);
	const size_t count = node_damaged_packs(h->node, packs, ARRAY_LEN(packs));

	host_unlock(h);
	for (size_t k = 0; k < count; k++)
		remote += offload_is_remote(packs_offload(files_packs(h->files)), packs[k]);
	return remote;
}

struct hostbucket_status hostbucket_status(struct host *h)
{
	struct hostbucket *b = h->bucket;
	const struct bucket_mover_status m =
		mover_of(h) ? bucket_mover_status(b->mover) : (struct bucket_mover_status){0};

	if (m.mode == BUCKET_OFF)
		return (struct hostbucket_status){.state = HOSTBUCKET_NONE};
	const struct usage_totals t = usage_totals(remote_usage(&b->remote));
	const bool is_leaving = m.is_leaving;
	/* The first listing may start a take-over, which uploads the log again. */
	const bool is_starting = m.mode != BUCKET_ON || !m.is_listed;
	struct hostbucket_status s = {.state = is_leaving ? HOSTBUCKET_LEAVING : HOSTBUCKET_ACTIVE,
				      .error = m.error,
				      .disk_full = m.error == ERR_NOSPC && m.is_local,
				      .failing_since_ms = m.error ? m.failing_since_ms : 0,
				      .objects = t.remote_packs,
				      .bucket_bytes = t.remote_size,
				      .live_bytes = t.remote_live,
				      .obsolete_bytes = m.unused_bytes,
				      .pending_bytes = is_leaving ? t.remote_size : t.allocated,
				      .log_pending = !is_leaving &&
						     (is_starting || bucket_log_pending(b->log)),
				      .cached_bytes = t.cached,
				      .damaged_objects = count_damaged(h),
				      .unknown_objects = m.unknown_objects,
				      .versions = m.versions,
				      .traits = objects_traits(b->remote.objects),
				      .is_read_only = hostbucket_is_read_only(h),
				      .requests = objects_requests(b->remote.objects)};

	if (s.is_read_only) {
		s.pending_bytes = 0;
		s.log_pending = !m.is_listed;
	}
	memcpy(s.skipped, m.skipped, sizeof(s.skipped));
	memcpy(s.leftover, m.leftover, sizeof(s.leftover));
	if (m.error)
		memcpy(s.problem, m.problem, sizeof(s.problem));
	return s;
}

struct remote_count {
	struct host *h;
	struct wr blocks; /* struct pack_piece, of one step */
};

static enum err note_block(void *arg, const struct missing *block)
{
	struct remote_count *c = arg;
	struct pack_piece piece = {.name = block->name};
	uint8_t kind;

	if (block->kind == SEAL_CHUNK &&
	    !mapping_piece(index_kv(c->h->index), &block->name, &piece.addr, &kind, &piece.len))
		wr_raw(&c->blocks, &piece, sizeof(piece));
	return c->blocks.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* List the next chunks of a file, and set *size.  Under the lock. */
static enum err walk_some(struct host *h, struct inode_id inode, struct mapping_walk *walk,
			  uint64_t *size)
{
	struct manifest manifest = {.size = 0};
	struct node_stat st;
	const enum err e = node_stat(h->node, inode, 0, &st);

	if (e)
		return e;
	if (st.a.content.len && manifest_decode(st.a.content, &manifest))
		return fail(ERR_DAMAGED);
	*size = manifest.size;
	walk->looks = LOOKS_PER_STEP;
	return walk->off < *size ? mapping_walk(index_kv(h->index), &manifest, walk) : ERR_OK;
}

/* Chunks are compressed, so the share of their stored bytes is applied to the file's size. */
enum err hostbucket_remote_bytes(struct host *h, struct inode_id inode, uint64_t *ret)
{
	struct offload *offload = packs_offload(files_packs(h->files));
	struct remote_count c = {.h = h};
	struct mapping_walk walk = {.show = note_block, .arg = &c};
	uint64_t size = 1, stored = 0, remote = 0;
	enum err e = ERR_OK;

	for (unsigned k = 0; h->bucket && !e && walk.off < size && k < HOST_FILE_STEPS_MAX; k++) {
		wr_reset(&c.blocks);
		host_lock(h);
		e = walk_some(h, inode, &walk, &size);
		host_unlock(h);
		const struct pack_piece *p = (void *)c.blocks.at;

		for (size_t i = 0; i < c.blocks.len / sizeof(*p); i++) {
			stored += p[i].len;
			if (offload_is_remote(offload, (uint32_t)(p[i].addr >> 32)) &&
			    !offload_is_cached(offload, p[i].addr, p[i].len))
				remote += p[i].len;
		}
	}
	wr_fini(&c.blocks);
	struct host_residency here = {0};

	if (!e && remote)
		e = host_residency(h, inode, 0, &here);
	*ret = remote == stored ? here.local
				: (uint64_t)((double)here.local * (double)remote / (double)stored);
	return e;
}

uint64_t hostbucket_estimate_remote(struct host *h, struct inode_id inode, uint64_t stored)
{
	const struct usage_totals totals = usage_totals(packs_usage(files_packs(h->files)));
	uint64_t bytes;

	if (totals.live + totals.remote_live > EXACT_COUNT_BYTES_MAX)
		return usage_remote_part(&totals, stored);
	return hostbucket_remote_bytes(h, inode, &bytes) ? 0 : bytes;
}

/* ---- the rest of the host ---- */

static void wish(struct host *h, unsigned wishes)
{
	if (mover_of(h))
		bucket_mover_wish(mover_of(h), wishes);
}

void hostbucket_hurry(struct host *h)
{
	wish(h, BUCKET_HURRY);
}

void hostbucket_reclaimed(struct host *h)
{
	wish(h, BUCKET_SWEEP);
}

void hostbucket_scrub_sample(struct host *h)
{
	wish(h, BUCKET_AUDIT | BUCKET_SAMPLE);
}

bool hostbucket_pace(struct host *h)
{
	return mover_of(h) && bucket_mover_pace(mover_of(h));
}

enum err hostbucket_erase(struct host *h, uint64_t *ticket)
{
	return mover_of(h) ? bucket_mover_erase(mover_of(h), ticket) : ERR_AGAIN;
}

enum err hostbucket_collect(struct host *h, uint64_t request, uint32_t timeout_ms)
{
	return mover_of(h) ? bucket_mover_collect(mover_of(h), request, timeout_ms) : ERR_OK;
}

void hostbucket_stepped(struct host *h, const struct event *ev, const struct actions *a)
{
	struct hostbucket *b = h->bucket;

	if (!mover_of(h))
		return;
	const uint64_t ticket = node_bucket_ticket(h->node);

	if (a->journal.len || ev->kind == EV_PIECE || ev->kind == EV_SEALED ||
	    ticket != b->seen_ticket)
		bucket_mover_stored(b->mover, ev->now_usec);
	b->seen_ticket = ticket;
}

void hostbucket_apply_policy(struct host *h, struct event *ev)
{
	struct cache_policy *cache = &ev->policy.cache;
	struct bucket_mover *mover = mover_of(h);
	struct files_space space;

	if (!mover)
		return;
	struct offload *offload = packs_offload(files_packs(h->files));
	const struct usage_totals t = usage_totals(packs_usage(files_packs(h->files)));
	const uint64_t spare = MIN(cache->usage.available, UINT64_MAX / 4);
	const uint64_t disk = t.allocated + t.cached + spare - MIN(spare, cache->keep_free);
	const uint64_t capacity = cache->size ? MIN(cache->size, disk) : disk;
	const uint64_t pack_bytes =
		MAX(MIN(capacity / CACHE_PACKS_MIN, (uint64_t)PACK_BYTES_MAX), PACK_BYTES_MIN);

	bucket_mover_set_limits(mover, (uint32_t)pack_bytes, MAX(capacity / 2, 2 * pack_bytes));
	const struct bucket_mover_status status = bucket_mover_status(mover);

	if (status.mode == BUCKET_OFF)
		return;
	offload_set_limits(offload, status.mode == BUCKET_LEAVING ? 0 : cache->size,
			   cache->keep_free);
	(void)offload_make_room(offload, 0);
	if (offload_awaits_answer(offload) && (status.error || status.mode != BUCKET_ON))
		offload_note_answer(offload, false); /* no write is to wait for it */
	else if (offload_awaits_answer(offload))
		bucket_mover_wish(mover, BUCKET_PROBE);
	if (!files_space(h->files, &space) && space.blocks)
		cache->usage.available = space.avail * space.block;
	cache->size = 0;
	cache->backlog = status.backlog;
	ev->policy.bucket = status.policy;
}

enum err hostbucket_probe(struct host *h, uint64_t *asked_usec)
{
	if (!mover_of(h))
		return ERR_OK;
	const struct bucket_mover_status s = bucket_mover_status(mover_of(h));

	if (s.error || s.mode != BUCKET_ON)
		return s.policy.is_failing ? ERR_UNREACHABLE : ERR_OK;
	if (!*asked_usec) {
		*asked_usec = clock_usec();
		bucket_mover_wish(mover_of(h), BUCKET_CHECK);
	}
	return s.answered_usec >= *asked_usec ? ERR_OK : ERR_AGAIN;
}

static bool has_audited(void *host)
{
	const struct bucket_mover_status s = bucket_mover_status(mover_of(host));

	return !s.is_auditing || s.error || s.mode != BUCKET_ON;
}

enum err hostbucket_scrub(struct host *h, uint32_t *pack, struct host_scrub *s)
{
	struct hostbucket *b = h->bucket;
	struct inspect_counts counts = {0};
	struct usage_pack next;

	if (!mover_of(h) || !usage_next_remote(remote_usage(&b->remote), *pack, &next)) {
		wish(h, BUCKET_AUDIT);
		if (mover_of(h))
			(void)host_wait(h, (struct eventcount_limits){.timeout_ms = AUDIT_WAIT_MS},
					has_audited, h);
		s->done = true;
		return ERR_OK;
	}
	const enum err e = inspect_pack(&b->remote, next.no, &counts);

	if (e && e != ERR_NOENT) {
		bucket_mover_failed(b->mover, next.no, e);
		return e;
	}
	*pack = next.no;
	s->pieces += counts.blocks;
	s->bytes += counts.bytes;
	s->damaged += counts.damaged;
	return ERR_OK;
}
