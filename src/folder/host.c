// SPDX-License-Identifier: MIT
/*
 * host.c - steps of one folder's node: under the lock, into the journal, then out to the world
 *
 * A step goes: lock, room in the journal, node_step(), append, position for the index, messages
 * queued, unlock; then the other actions.  Sealing a bundle is an action whose completion is
 * stepped by the same thread at once, so that a change leaves for the peers without a hop.
 *
 * I1  what a step decided is in the journal before anybody sees it: actions are carried out, and
 *     replies given, after the append.  The exception is a frame that a full disk refuses although
 *     its space was allocated: it waits in memory, nothing is sent or synced meanwhile, and the
 *     change is not acknowledged
 * I2  after a failed append, or when the node ran out of memory or rows, it is never stepped
 *     again; the next start replays
 * I3  during a rebuild that is not in the background, nobody else steps or looks
 */
#include "folder/admission.h"
#include "folder/host_impl.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "replica/node_plain.h"
#include "replica/transfer/mapping.h"
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_TRIES 3
#define REBUILD_REST_MS 10
#define SEGMENTS_IN_FREE_SPACE 16
#define SEGMENT_BYTES_MIN (1u << 20)
#define CREDIT_MAX (1u << 20)
#define RESERVE_HOLES_MAX 32 /* of a plain file; the rest of the range counts as one hole */

/* ---- steps ---- */

static enum err journal(struct host *h, struct actions *a)
{
	if (a->journal.len == 0 || h->looking)
		return ERR_OK;
	if (a->journal.bad)
		return fail(ERR_NOMEM);
	return files_journal_record(h->files, wr_view(&a->journal));
}

/*
 * Who is let in, invited or changed must not be forgotten by a power cut that the others outlive:
 * they would go on with a member that this device refuses.  Nor must a store that was moved forget
 * that it has begun anew.  Rare, so synced under the lock.
 */
static bool must_last(const struct event *ev, const struct actions *a)
{
	bool joined = false;

	for (uint32_t i = 0; i < a->count; i++)
		joined = joined || a->at[i].kind == ACT_JOINED;
	return joined || (ev->kind == EV_START && ev->start.moved) || ev->kind == EV_JOIN ||
	       ev->kind == EV_ADMIT || ev->kind == EV_INVITE || ev->kind == EV_KEEP ||
	       ev->kind == EV_KEEP_HELPER || ev->kind == EV_COPIES || ev->kind == EV_PIN;
}

/* The step has happened, but its frame waits in memory (I1).  Returns the result for the caller. */
static enum err after_deferral(struct host *h, const struct event *ev, struct actions *a,
			       enum err e)
{
	hosthealth_wrote(h, ERR_NOSPC);
	if (e || !admission_is_promise(ev->kind))
		return e;
	for (uint32_t i = 0; i < a->count; i++)
		if (a->at[i].kind == ACT_NOTIFY)
			a->at[i].notify.cause =
				NULL; /* the kernel expects no change after an error */
	return fail(ERR_NOSPC);
}

static bool is_edit(enum event_kind kind)
{
	return kind == EV_MAKE || kind == EV_UNLINK || kind == EV_RMDIR || kind == EV_RENAME ||
	       kind == EV_LINK || kind == EV_SETATTR || kind == EV_XATTR || kind == EV_SETTLE ||
	       kind == EV_RESTORE || kind == EV_REDO || kind == EV_WRITE || kind == EV_TRUNCATE ||
	       kind == EV_ZERO || kind == EV_COPY;
}

static void note_edit(struct host *h)
{
	struct host *parent = h->parent, *folder = parent ? parent : h;

	if (folder->edit_mark)
		folder->edit_mark = 0;
}

uint64_t host_edit_mark(struct host *h)
{
	const uint64_t fresh = clock_usec();
	uint64_t mark = 0;

	return atomic_compare_exchange_strong(&h->edit_mark, &mark, fresh) ? fresh : mark;
}

/* Call it under the lock. */
static enum err step(struct host *h, struct event *ev, struct actions *a)
{
	struct plain_id at_risk = {.number = 0};
	enum err e = ERR_OK;

	memset(a, 0, sizeof(*a));
	h->staging -= ev->kind == EV_WRITE;
	if (h->dead)
		e = fail(ERR_IO);
	else if (h->plain)
		e = plain_before_step(h->plain, ev, &at_risk);
	size_t room = e || h->looking ? 0 : node_room(h->node, ev);
	if (room)
		e = admission_check(h->files, h->index, ev->kind, room);
	ev->now_usec = clock_usec();
	if (e) {
		plain_after_step(h->plain, at_risk); /* a refused open may have revived it */
		hosthealth_wrote(h, e);
		node_drop_event(ev);
		hosttime_stepped(h, ev->now_usec, true);
		eventcount_signal(&h->changes);
		return e;
	}
	ev->slept_usec = clock_slept_usec();
	ev->wall_ms = clock_wall_ms();
	ev->journal_at = files_journal_end(h->files) + JOURNAL_HEAD;
	e = node_step(h->node, ev, a);
	if (is_edit(ev->kind))
		note_edit(h);
	if (e == ERR_NOMEM || e == ERR_IO || a->bad) {
		hosthealth_stop(h, HOST_STOP_INDEX, e == ERR_IO ? e : ERR_NOMEM); /* I2 */
		actions_reset(a);
		return e ? e : fail(ERR_NOMEM);
	}
	/* A refusal without effects is no change.  Otherwise a retry would wake its own waiter. */
	if ((e != ERR_AGAIN && e != ERR_BUSY) || a->count || a->journal.len)
		eventcount_signal(&h->changes);
	enum err j = journal(h, a);

	if (!j && a->journal.len && !h->looking && must_last(ev, a))
		j = files_sync(h->files);
	if (j == ERR_NOSPC) {
		e = after_deferral(h, ev, a, e);
	} else if (j) {
		hosthealth_stop(h, HOST_STOP_DISK, j); /* I2 */
		actions_reset(a); /* I1 */
		return j;
	}
	index_at(h->index, files_journal_end(h->files), marks_low(&h->marks));
	plain_after_step(h->plain, at_risk);
	const enum err rebuilt = hostrebuild_start(h, a);

	if (rebuilt)
		hosthealth_stop(h, HOST_STOP_INDEX, rebuilt);
	if (h->looking)
		actions_reset(a); /* nothing is sealed or sent */
	else
		hosthands_queue(h, a);
	hostcare_stepped(h, ev, a);
	hosthealth_stepped(h, ev);
	(void)hostload_update(h);
	hosttime_stepped(h, ev->now_usec, room > 0);
	return e;
}

enum err host_begin(struct host *h, struct event *ev, struct actions *a)
{
	host_lock(h);
	return step(h, ev, a);
}

struct batch { /* what one step asked for */
	struct batch *next;
	struct actions a;
};

/* Carry out a batch; each bundle sealed is a step of its own, whose batch goes to the end. */
static struct batch *batch_carry(struct host *h, struct batch *b, struct batch *last)
{
	hosthands_carry(h, &b->a);
	for (uint32_t i = 0; i < b->a.count; i++) {
		struct event ev;

		if (b->a.at[i].kind != ACT_BUNDLE)
			continue;
		struct batch *more = calloc(1, sizeof(*more));

		hosthands_bundle(h, &b->a.at[i], &ev);
		if (!more) {
			node_drop_event(&ev);
			host_lock(h);
			hosthealth_stop(h, HOST_STOP_MEMORY, ERR_NOMEM);
			host_unlock(h);
			break;
		}
		enum err e = host_begin(h, &ev, &more->a);
		if (e == ERR_NOSPC) { /* it is told that it has to be made again */
			host_unlock(h);
			report(REPORT_WARN,
			       "%s: cannot send changes because the disk is full. Free some space.",
			       h->store);
			ev = (struct event){.kind = EV_BUNDLE_SEALED};
			ev.bundle_sealed.err = e;
			e = host_begin(h, &ev, &more->a);
			assert(e != ERR_OK); /* it comes back as it was told */
		}
		host_unlock(h);
		last->next = more;
		last = more;
	}
	return last;
}

void host_end(struct host *h, struct actions *a)
{
	struct batch first = {.a = *a}, *b = &first, *last = &first;

	memset(a, 0, sizeof(*a));
	host_unlock(h);
	while (b) {
		last = batch_carry(h, b, last);
		struct batch *next = b->next;

		actions_fini(&b->a);
		if (b != &first)
			free(b);
		b = next;
	}
}

static bool has_rebuilt(void *host)
{
	struct host *h = host;

	host_lock(h);
	const bool is_running = h->rebuild.is_running;

	host_unlock(h);
	return !is_running;
}

enum err host_step(struct host *h, struct event *ev)
{
	struct actions a;

	if (h->plain) {
		const enum err e = plain_step(h->plain, ev);

		if (is_edit(ev->kind)) /* a plain file may change without a step */
			note_edit(h);
		return e;
	}
	const enum err e = host_begin(h, ev, &a);

	host_end(h, &a);
	if (!e && ev->kind == EV_ADMIT) /* a decision has taken effect when its command returns */
		(void)host_wait(
			h, (struct eventcount_limits){EVENTCOUNT_FOREVER, REBUILD_REST_MS, false},
			has_rebuilt, h);
	return e;
}

enum err host_step_if(struct host *h, struct event *ev,
		      enum err (*check)(void *arg, struct node *n), void *arg)
{
	struct actions a = {0};

	assert(!h->c.is_private && ev->kind != EV_WRITE);
	host_lock(h);
	enum err e = h->dead ? fail(ERR_IO) : check(arg, h->node);

	if (e)
		node_drop_event(ev);
	else
		e = step(h, ev, &a);
	host_end(h, &a);
	return e;
}

enum err host_store_block(struct host *h, struct event *ev, struct bytes sealed)
{
	struct mark mark;

	marks_begin(host_marks(h), &mark);
	enum err e = files_pack_write(host_files(h), ev->piece.kind, &ev->piece.name, sealed,
				      &ev->piece.addr);
	if (!e) {
		marks_wrote(host_marks(h), ev->piece.addr + sealed.len);
		e = host_step(h, ev);
	}
	marks_end(host_marks(h), &mark);
	return e;
}

enum err host_release(struct host *h, uint64_t file, bool write)
{
	struct event ev = {.kind = EV_RELEASE};

	ev.file.file = file;
	ev.file.write = write;
	enum err e = host_step(h, &ev);
	if (e != ERR_NOSPC)
		return e;
	ev.file.full = true; /* nobody releases it a second time */
	return host_step(h, &ev);
}

/* Under the lock. */
static void enter(struct host *h)
{
	h->went++;
	while (h->rebuild.is_blocking) /* I3 */
		(void)pthread_cond_wait(&h->rebuilt, &h->lock);
	hosttime_entered(h);
}

void host_schedule_tick(struct host *h, uint64_t usec)
{
	if (usec >= h->timer_usec)
		return;
	h->timer_usec = usec;
	if (h->c.sooner)
		h->c.sooner(h->c.sooner_arg);
}

void host_lock(struct host *h)
{
	h->came++;
	(void)pthread_mutex_lock(&h->lock);
	enter(h);
}

/* To unlock and lock again is not enough: who waits is not awake by then. */
void host_yield(struct host *h)
{
	const uint64_t before = h->came++;

	h->settling++;
	if (h->went < before)
		(void)pthread_cond_broadcast(&h->stepped); /* others may have yielded to us */
	while (h->went < before)
		(void)pthread_cond_wait(&h->stepped, &h->lock);
	h->settling--;
	enter(h);
}

void host_unlock(struct host *h)
{
	if (h->settling)
		(void)pthread_cond_broadcast(&h->stepped);
	(void)pthread_mutex_unlock(&h->lock);
}

bool host_wait(struct host *h, struct eventcount_limits limits, bool (*test)(void *arg), void *arg)
{
	return eventcount_wait(&h->changes, limits, test, arg);
}

enum err host_conflicts(struct host *h,
			bool (*show)(void *arg, struct node *n, const struct conflict *c),
			void *arg)
{
	struct conflicts *all = conflicts_new();
	struct conflict c;
	enum err e = all ? ERR_AGAIN : fail(ERR_NOMEM);
	bool more = true;

	host_lock(h);
	while (more && (!e || e == ERR_AGAIN)) {
		e = conflicts_next(node_view(h->node), all, &c);
		if (!e)
			more = show(arg, h->node, &c);
		host_yield(h);
	}
	host_unlock(h);
	conflicts_free(all);
	return e == ERR_NOENT ? ERR_OK : e;
}

enum err host_stat(struct host *h, struct inode_id inode, uint64_t file, struct node_stat *ret)
{
	const enum err e = node_stat(h->node, inode, file, ret);

	if (!e && h->plain)
		plain_stat(h->plain, ret);
	return e;
}

bool host_is_own_xattr(struct bytes key)
{
	return bytes_equal(key, bytes_text(NODE_PLAIN_KEY));
}

struct host_policy host_policy(struct host *h)
{
	host_lock(h);
	const struct host_policy p = h->care.policy;

	host_unlock(h);
	return p;
}

struct node *host_node(struct host *h)
{
	return h->node;
}

const char *host_store(const struct host *h)
{
	return h->store;
}

const struct folder_id *host_folder(const struct host *h)
{
	return &h->folder;
}

struct link *host_link(struct host *h)
{
	return h->c.link;
}

struct files *host_files(struct host *h)
{
	return h->files;
}

struct marks *host_marks(struct host *h)
{
	return &h->marks;
}

bool host_joining(struct host *h, uint8_t secret[32])
{
	host_lock(h);
	bool joining = h->joining;

	memcpy(secret, h->c.join.secret, 32);
	host_unlock(h);
	return joining;
}

void host_rejoin(struct host *h, const struct host_join *join,
		 void (*on_joined)(void *arg, enum err err, const char *text), void *arg)
{
	host_lock(h);
	h->c.join = *join;
	h->c.on_joined = on_joined;
	h->c.on_joined_arg = arg;
	h->joining = join->joining;
	host_unlock(h);
}

struct arrivals *host_arrivals(struct host *h)
{
	return &h->arrivals;
}

enum err host_submit(struct host *h, void (*job)(void *arg), void *arg)
{
	return pool_submit(h->pool, job, arg);
}

/* Waits for calls that are under way in other threads. */
static void set_front(struct host *h, const struct host_front *f, bool left)
{
	(void)pthread_rwlock_wrlock(&h->front_lock);
	host_lock(h);
	h->have_front = f != NULL;
	h->front_left = left;
	h->front = f ? *f : (struct host_front){0};
	view_tell_before(node_view(h->node), h->front.changed != NULL);
	host_unlock(h);
	(void)pthread_rwlock_unlock(&h->front_lock);
	hosthands_tell_missed(h);
}

void host_set_front(struct host *h, const struct host_front *f)
{
	set_front(h, f, false);
}

void host_leave_front(struct host *h)
{
	set_front(h, NULL, true);
}

static bool keys_kept(struct host *h, uint32_t epoch, struct seal_keys *ret)
{
	bool found = false;

	(void)pthread_mutex_lock(&h->small);
	for (uint32_t i = 0; i < MIN(h->keys_count, HOST_KEYS_KEPT) && !found; i++)
		if (h->keys[i].epoch == epoch) {
			*ret = h->keys[i];
			found = true;
		}
	(void)pthread_mutex_unlock(&h->small);
	return found;
}

enum err host_keys(struct host *h, uint32_t epoch, struct seal_keys *ret)
{
	if (keys_kept(h, epoch, ret))
		return ERR_OK;
	host_lock(h);
	enum err e = node_keys_of(h->node, epoch, ret);

	host_unlock(h);
	if (e)
		return e;
	(void)pthread_mutex_lock(&h->small);
	h->keys[h->keys_count++ % HOST_KEYS_KEPT] = *ret;
	(void)pthread_mutex_unlock(&h->small);
	return ERR_OK;
}

/* ---- contents ---- */

static uint64_t disk_free(const struct files_space *s)
{
	return s->blocks ? s->avail * s->block : UINT64_MAX; /* some tell no size */
}

/* Of the disk, for so many reserved bytes. */
static uint64_t room_for(uint64_t reserved)
{
	return reserved + MIN(reserved, HOST_TWICE_BYTES);
}

/* The other way round: how many can be reserved in all. */
static uint64_t reservable(struct host *h, const struct files_space *s)
{
	const uint64_t unsealed = h->unsealed, have = disk_free(s) - MIN(disk_free(s), unsealed);

	return have - MIN(have / 2, HOST_TWICE_BYTES);
}

static enum err reserve(struct host *h, struct event *ev)
{
	struct actions a;

	enum err e = host_begin(h, ev, &a);
	if (!e) {
		h->reserved = ev->reserve.unused;
		h->reserved_known = true;
	}
	host_end(h, &a);
	return e;
}

/* Find the plain file of an open file, without the lock.  Its number is 0 if there is none. */
static enum err find_plain(struct host *h, uint64_t file, struct plain_id *ret)
{
	ret->number = 0;
	if (!h->plain)
		return ERR_OK;
	host_lock(h);
	const enum err e = plain_of_file(h->plain, file, ret);

	host_unlock(h);
	return e;
}

/* The replica takes all of a plain file for a hole, so tell it which parts need room. */
static enum err reserve_holes(struct host *h, struct plain_id id, struct event *ev)
{
	const uint64_t end = ev->reserve.off + ev->reserve.len;
	uint64_t at = ev->reserve.off;
	enum err e = ERR_OK;

	for (unsigned k = 1; !e && at < end; k++) {
		e = plain_seek(h->plain, id, true, &at);
		if (at >= end || (e && e != ERR_NODATA))
			break;
		ev->reserve.off = at;
		if (k == RESERVE_HOLES_MAX || plain_seek(h->plain, id, false, &at))
			at = end;
		ev->reserve.len = MIN(at, end) - ev->reserve.off;
		e = reserve(h, ev);
	}
	return e;
}

enum err host_reserve(struct host *h, uint64_t file, uint64_t off, uint64_t len)
{
	struct event ev = {.kind = EV_RESERVE, .reserve = {.file = file, .off = off, .len = len}};
	struct files_space s;
	struct plain_id id;

	enum err e = find_plain(h, file, &id);
	if (!e)
		e = files_space(h->files, &s);
	if (!e && len <= s.pack_bytes && hostcare_make_room(h, &s, h->unsealed + room_for(len)))
		e = files_space(h->files, &s);
	if (e)
		return e;
	h->credit = 0;
	ev.reserve.most = reservable(h, &s);
	return id.number ? reserve_holes(h, id, &ev) : reserve(h, &ev);
}

static uint64_t reserved_now(struct host *h)
{
	struct event ev = {.kind = EV_RESERVE};

	if (h->reserved_known && !h->reserved)
		return 0;
	return reserve(h, &ev) ? 0 : ev.reserve.unused;
}

enum err host_space_left(struct host *h, struct files_space *ret)
{
	enum err e = files_space(h->files, ret);

	if (e || !ret->blocks)
		return e;
	const uint64_t reserved = reserved_now(h), most = reservable(h, ret);
	ret->free -= MIN(ret->free, reserved / ret->block);
	ret->avail = (most - MIN(most, reserved)) / ret->block;
	return ERR_OK;
}

static bool has_reserved(struct host *h, struct inode_id inode)
{
	struct node_stat s;

	host_lock(h);
	const bool has = !node_stat(h->node, inode, 0, &s) && s.reserved;
	host_unlock(h);
	return has;
}

uint64_t host_space_needed(const struct host *h, const struct files_space *s, size_t len)
{
	return 2 * len + h->unsealed + MIN(s->data_bytes / 8, (uint64_t)INDEX_DRAIN_BYTES);
}

static enum err check_room(struct host *h, struct inode_id inode, size_t len)
{
	struct files_space s;
	enum err e =
		reserve_fill(files_reserve(h->files)) ? files_space(h->files, &s) : fail(ERR_NOSPC);

	if (e)
		return e;
	const uint64_t need = host_space_needed(h, &s, len);
	if (hostcare_make_room(h, &s, need))
		e = files_space(h->files, &s);
	if (e)
		return e;
	const uint64_t have = disk_free(&s);
	const uint64_t left = have - MIN(have, need);
	const uint64_t before = room_for(h->reserved);
	const uint64_t kept =
		h->reserved_known && before <= left ? before : room_for(reserved_now(h));
	/* One unsealed write keeps its whole segment, so segments shrink with the free space. */
	if (have / SEGMENTS_IN_FREE_SPACE < DATA_SEGMENT_BYTES)
		files_data_end_segment(
			h->files, (uint32_t)MAX(have / SEGMENTS_IN_FREE_SPACE, SEGMENT_BYTES_MIN));
	h->credit = (int64_t)MIN((left - MIN(left, kept)) / 4, (uint64_t)CREDIT_MAX);
	return have < need || (left < kept && !has_reserved(h, inode)) ? fail(ERR_NOSPC) : ERR_OK;
}

enum err host_room(struct host *h, struct inode_id inode, size_t len)
{
	if (atomic_fetch_sub(&h->credit, (int64_t)len) >= (int64_t)len)
		return ERR_OK;
	enum err e = check_room(h, inode, len);

	if (e != ERR_NOSPC)
		return e;
	hosttime_await_data_log(h);
	e = check_room(h, inode, len);
	if (e == ERR_NOSPC)
		hosttime_refused(h);
	return e;
}

static enum err stage(struct host *h, struct bytes data, uint64_t *addr)
{
	h->staging++;
	const enum err e = files_data_write(h->files, data, addr);

	h->staging -= e != ERR_OK;
	return e;
}

enum err host_data(struct host *h, struct bytes data, struct event *ev)
{
	ev->write.len = (uint32_t)data.len;
	ev->write.first_byte = data.len ? data.at[0] : 0;
	ev->write.sum = hash_xxh(data, 0);
	enum err e = stage(h, data, &ev->write.addr);

	if (e == ERR_NOSPC) { /* a quota, or btrfs: the free space has not shown it */
		hosttime_await_data_log(h);
		e = stage(h, data, &ev->write.addr);
	}
	hosthealth_wrote(h, e);
	if (e == ERR_NOSPC)
		hosttime_refused(h);
	return e;
}

enum err host_write(struct host *h, struct inode_id inode, struct bytes data, struct event *ev)
{
	if (!h->plain) {
		const enum err e = host_data(h, data, ev);

		return e ? e : host_step(h, ev);
	}
	enum err e = plain_write(h->plain, inode, data, ev);

	if (e == ERR_NOSPC && plaindir_has_discarded(files_plain(h->files)) &&
	    !files_journal_is_deferred(h->files) && !files_sync(h->files))
		e = plain_write(h->plain, inode, data, ev);
	note_edit(h);
	hosthealth_wrote(h, e);
	if (e == ERR_NOSPC)
		hosttime_refused(h);
	return e;
}

enum err host_fsync(struct host *h)
{
	if (files_journal_is_deferred(h->files)) {
		host_lock(h);
		(void)!files_journal_room(h->files, 0); /* the sync reports a failure */
		host_unlock(h);
	}
	return files_sync(h->files);
}

enum err host_space(struct host *h, struct files_space *ret)
{
	return files_space(h->files, ret);
}

struct cache_usage host_usage_of(struct host *h, const struct files_space *s)
{
	const uint64_t cached = usage_totals(packs_usage(files_packs(h->files))).cached;

	return (struct cache_usage){
		.stored = s->pack_bytes - MIN(s->pack_bytes, cached),
		.freeing = reclaim_is_busy(h->reclaim) ? reclaim_usage(h->reclaim).dead : 0,
		.available = disk_free(s)};
}

bool host_cache_usage(struct host *h, struct cache_usage *ret)
{
	struct files_space s;

	if (files_space(h->files, &s))
		return false;
	*ret = host_usage_of(h, &s);
	return true;
}

static struct read_room *room_take(struct host *h)
{
	(void)pthread_mutex_lock(&h->small);
	struct read_room *r = h->rooms;

	if (r)
		h->rooms = r->next;
	(void)pthread_mutex_unlock(&h->small);
	return r ? r : malloc(sizeof(*r));
}

static void room_give(struct host *h, struct read_room *r)
{
	(void)pthread_mutex_lock(&h->small);
	r->next = h->rooms;
	h->rooms = r;
	(void)pthread_mutex_unlock(&h->small);
}

/* Map, and copy what is only valid under the lock. */
static enum err read_map(struct host *h, struct event *ev, uint8_t *buf, struct plain_id *plain)
{
	struct actions a;
	enum err e = host_begin(h, ev, &a);
	uint32_t at = 0;

	if (!e && h->plain)
		e = plain_of_file(h->plain, ev->read.file, plain);
	for (uint32_t i = 0; !e && i < ev->read.count; i++) {
		const struct piece *p = &ev->read.pieces[i];
		uint32_t n = (uint32_t)MIN(p->len, (uint64_t)(ev->read.len - at));

		if (p->kind == PIECE_INLINE)
			memcpy(buf + at, p->data, n);
		at += n;
	}
	host_end(h, &a);
	return e;
}

static bool is_in_data_log(struct host *h, uint64_t addr)
{
	host_lock(h);
	const bool used = node_segment_in_use(h->node, addr / DATA_SEGMENT_BYTES);

	host_unlock(h);
	return used;
}

/* Copy the start of a piece.  If that is in the bucket, treat it like a block of another device. */
static enum err copy_piece(struct host *h, const struct event *ev, const struct piece *p,
			   uint8_t *to, uint32_t len)
{
	if (h->looking)
		return reader_copy_waiting(h->reader, p, 0, to, len);
	enum err e = reader_copy(h->reader, p, 0, to, len);

	if (e == ERR_AGAIN && ev->read.polite)
		return fail(ERR_UNREACHABLE);
	if (e != ERR_AGAIN || !ev->read.tag)
		return e;
	e = downloads_request(h->downloads, p->addr, ev->read.tag);
	return e ? e : ERR_AGAIN;
}

static enum err read_copy(struct host *h, const struct event *ev, uint8_t *buf, uint32_t *done)
{
	uint32_t at = 0;
	enum err e = ERR_OK;

	for (uint32_t i = 0; !e && i < ev->read.count && at < ev->read.len; i++) {
		const struct piece *p = &ev->read.pieces[i];
		uint32_t n = (uint32_t)MIN(p->len, (uint64_t)(ev->read.len - at));

		if (p->kind != PIECE_INLINE)
			e = copy_piece(h, ev, p, buf + at, n);
		if (e == ERR_DAMAGED && p->kind == PIECE_DATA && !is_in_data_log(h, p->addr))
			e = ERR_NOENT;
		at += n;
	}
	if (!e)
		*done = at;
	return e;
}

/* Read the mapped range from a plain file.  ERR_NOENT: that is shorter, or gone. */
static enum err read_plain(struct host *h, const struct event *ev, struct plain_id id, uint8_t *buf,
			   uint32_t *done)
{
	const enum err e = plain_read(h->plain, id, ev->read.off, ev->read.len, buf);

	if (!e)
		*done = ev->read.len;
	return e == ERR_DAMAGED ? ERR_NOENT : e;
}

/* Log once that a plain file is missing or too short.  fsck and export name the file themselves. */
static enum err plain_is_lost(struct host *h)
{
	if (!h->looking && !atomic_exchange(&h->plain_loss_logged, true))
		report(REPORT_ERROR,
		       "cannot read an ignored file: its contents are missing from the store. To "
		       "list such files, stop the daemon and run: peerfs fsck %s",
		       h->store);
	return fail(ERR_DAMAGED);
}

/* As much of a read as there are pieces for; *more: there is more of it. */
static enum err read_part(struct host *h, struct event *ev, uint8_t *buf, uint32_t *done)
{
	const struct event asked = *ev;
	struct plain_id plain = {.number = 0};
	enum err e = ERR_NOENT;

	/* between map and copy what was there may have been sealed or evicted, or is damaged */
	for (int i = 0; e == ERR_NOENT && i < READ_TRIES; i++) {
		*ev = asked;
		ev->read.tag = asked.read.tag == HOST_TAG_DAEMON ? 0 : asked.read.tag;
		e = read_map(h, ev, buf, &plain);
		ev->read.tag = asked.read.tag;
		if (e)
			break;
		e = plain.number ? read_plain(h, ev, plain, buf, done)
				 : read_copy(h, ev, buf, done);
	}
	return e == ERR_NOENT && plain.number ? plain_is_lost(h) : e;
}

enum err host_read(struct host *h, uint64_t file, uint64_t off, uint32_t len, uint64_t tag,
		   bool polite, uint8_t *buf, uint32_t *done)
{
	struct read_room *room = room_take(h);
	uint32_t at = 0, n = 0;
	bool more = true;
	enum err e = ERR_OK;

	if (!room)
		return fail(ERR_NOMEM);
	while (more && at < len && !e) {
		struct event ev = {.kind = EV_READ};

		ev.read.file = file;
		ev.read.off = off + at;
		ev.read.len = len - at;
		ev.read.tag = tag;
		ev.read.polite = polite;
		ev.read.pieces = room->at;
		e = read_part(h, &ev, buf + at, &n);
		if (!e) {
			at += n;
			more = ev.read.more && n > 0;
		}
	}
	room_give(h, room);
	if (!e)
		*done = at;
	return e;
}

enum err host_seek(struct host *h, uint64_t file, bool hole, uint64_t *at)
{
	struct plain_id id;
	enum err e = find_plain(h, file, &id);

	if (e || id.number)
		return e ? e : plain_seek(h->plain, id, hole, at);
	do {
		host_lock(h);
		e = node_seek(h->node, file, *at, hole, at);
		host_unlock(h);
	} while (e == ERR_AGAIN);
	return e;
}

/* *size: of the version, which what is written here may exceed. */
static enum err count_on(struct host *h, struct inode_id inode, struct mapping_count *c,
			 uint64_t *size, struct host_residency *ret)
{
	struct node_stat st;
	struct manifest m = {.size = 0};
	enum err e = node_stat(h->node, inode, 0, &st);

	if (!e && st.a.content.len && manifest_decode(st.a.content, &m))
		e = fail(ERR_DAMAGED);
	if (e)
		return e;
	*size = m.size;
	ret->size = st.size;
	return m.size ? node_count_local(h->node, st.a.content, c) : ERR_OK;
}

enum err host_residency(struct host *h, struct inode_id inode, uint64_t until_usec,
			struct host_residency *ret)
{
	struct mapping_count c = {0, 0};
	uint64_t size = 0;

	*ret = (struct host_residency){0, 0};
	host_lock(h);
	enum err e = count_on(h, inode, &c, &size, ret);

	for (uint32_t k = 1; e == ERR_AGAIN && k < HOST_FILE_STEPS_MAX; k++) {
		if (until_usec && clock_usec() > until_usec)
			break;
		host_yield(h);
		e = count_on(h, inode, &c, &size, ret);
	}
	host_unlock(h);
	ret->local = ret->size - MIN(size - MIN(c.here, size), ret->size);
	return e == ERR_AGAIN ? ERR_OK : e;
}

/* ---- the end ---- */

void host_set_leaving(struct host *h, bool is)
{
	h->leaving = is;
}

bool host_is_leaving(struct host *h)
{
	return h->leaving;
}

enum err host_offer(struct host *h, uint64_t session, struct wr *names, bool *ret_full)
{
	struct wire_message m = {
		.type = WIRE_OFFER,
		.names = {.count = (uint32_t)(names->len / HASH_LEN), .at = names->at}};
	struct wr w = {0};
	size_t len;

	host_lock(h);
	h->settling++;
	while (h->offer.busy)
		(void)pthread_cond_wait(&h->stepped, &h->lock);
	const struct timespec until = clock_in_ms(HOST_OFFER_MS);

	h->offer.busy = true;
	h->offer.full = false;
	m.names.number = h->offer.number = MAX(h->offer.number, WIRE_OFFER_PAGE) + 1;
	wire_encode(&w, &m);
	uint8_t *message = wr_take(&w, &len);
	enum err e = message ? link_send(h->c.link, session, LINK_CONTROL, message, len)
			     : fail(ERR_NOMEM);

	h->offer.session = session;
	h->offer.answer = names;
	while (!e && h->offer.answer)
		if (pthread_cond_timedwait(&h->stepped, &h->lock, &until) && h->offer.answer)
			e = fail(ERR_TIMEDOUT);
	h->settling--;
	h->offer.answer = NULL;
	h->offer.busy = false;
	if (ret_full)
		*ret_full = h->offer.full;
	host_unlock(h);
	return !e && names->bad ? fail(ERR_NOMEM) : e;
}

void host_lacks(struct host *h, const struct event *ev)
{
	host_lock(h);
	if (h->offer.answer && h->offer.session == ev->peer &&
	    h->offer.number == ev->names.number) {
		h->offer.full = ev->names.full;
		wr_reset(h->offer.answer);
		wr_raw(h->offer.answer, ev->names.at, (size_t)ev->names.count * HASH_LEN);
		h->offer.answer = NULL;
	}
	host_unlock(h);
}

/* Under the lock: waiting for versions to be sealed and sent is of no use. */
static bool is_stuck(struct host *h)
{
	return h->dead || files_broken(h->files) ||
	       (h->health.no_space && sealer_wait(h->sealer, 0));
}

bool host_settle(struct host *h, unsigned timeout_ms)
{
	struct event ev = {.kind = EV_CUT};
	const struct timespec until = clock_in_ms(timeout_ms);
	int r = 0;

	if (host_step(h, &ev))
		return false;
	sealer_hurry(h->sealer);
	host_lock(h);
	h->settling++;
	bool idle = node_idle(h->node);

	while (!idle && !is_stuck(h) && r == 0) {
		r = pthread_cond_timedwait(&h->stepped, &h->lock, &until);
		idle = node_idle(h->node);
	}
	h->settling--;
	host_unlock(h);
	return idle;
}
