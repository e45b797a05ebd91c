// SPDX-License-Identifier: MIT
/*
 * evict.c - see evict.h
 *
 * That enough keepers have a version stays true, whatever becomes of its file.  So it is asked
 * once, when the file is taken in hand; only a pin, or a keeper that is no more or has found
 * damage, makes a round begin again.  A file that changes while pieces are doomed is looked at
 * again before any more are dropped.
 *
 * Old versions are not spared.  The keeper that has confirmed a chunk learns of every version that
 * shares it, and retains it for them by its own keep_versions.  The exception is the last readable
 * version of a file that must stay, which has to remain complete here.
 *
 * A survey walks the whole tree.  It queues the files that may go, and watches those that must
 * stay.  A file that is used or changed later is watched too.  Later rounds, also of later
 * evictions, look only at the watched files and the head of the queue.  The tree is surveyed again
 * when the queue runs out, when less may go than before, and after SURVEY_USEC, which finds the
 * chunks that have arrived for other files.
 *
 * The eviction of a path also uses the last survey.  It lists the files below the path and watches
 * them, so that they are judged like changed files.  If only open files must stay, a survey would
 * find nothing to watch, so the eviction of a path begins with an empty one.
 *
 * I1  each survey of an eviction takes only files that come later in the queue than those that the
 *     eviction has taken: it ends
 * I2  while is_surveyed is set, a file that must stay is watched, or is below a watched directory
 *     that must stay, or is open; spare() takes the manifests of all open files
 * I3  the queue only orders files; may_go() decides when their chunks are gathered
 */
#include "replica/retention/evict.h"
#include "base/map.h"
#include "base/room.h"
#include "replica/retention/rescue_list.h"
#include "replica/transfer/gate.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/history/history.h"
#include "replica/tree/history/spared.h"
#include "replica/tree/notes.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/times.h"

#define LOOKS_WORK (2 * VIEW_WORK_MS) /* of the view, in one step */
#define FILE_LOOKS_MAX (1u << 26) /* a member can make a file of more chunks than exist */
#define WATCHED_MAX 65536 /* with more, each round walks the tree */
#define SURVEY_USEC (UINT64_C(600) * 1000 * 1000)
#define ARRIVAL_MS 60000 /* for so long after a use, a file's chunks may be on their way */

enum part {
	IDLE,
	LIST,
	CHOOSE,
	GATHER,
	SEALERS,
	SPARE,
	SPARE_HELD,
	SPARE_RESCUED,
	SPARE_FALLBACKS,
	DROP
};
struct victim {
	int64_t used_ms;
	struct inode_id id;
	bool is_second_copy; /* fewer than two keepers have promised it */
};
struct doom { /* why a block may go */
	uint64_t promisers; /* keepers_promisers() of its file */
	struct inode_id file;
	bool is_second_copy;
};
struct evict {
	struct evict_config c;
	int64_t now_ms; /* the wall time of the running step */
	uint64_t freed;
	struct inode_id ended_safety;
	/* The result of the last survey, which is kept up to date: */
	bool is_surveyed;
	bool has_stale_ranks;
	bool is_unsafe; /* a file that is not here has only one keeper */
	uint64_t surveyed_usec;
	struct map *watched; /* inodes; may be NULL */
	struct victim *victims; /* the queue, from next on */
	uint32_t count, room, next;
	bool more; /* files that come after newest were left out */
	struct victim newest;
	/* The running eviction: */
	enum part part;
	enum evict_cause cause;
	struct inode_id under;
	uint64_t bytes, gathered; /* bytes: still to be freed */
	struct victim done; /* I1 */
	bool everything; /* no number of bytes was given */
	bool has_surveyed;
	bool may_skip_survey; /* only once, or a listing that fails would begin again for ever */
	bool lists; /* this round has begun with LIST */
	struct wr dirs; /* for LIST: inode ids */
	size_t dirs_done; /* bytes of them */
	struct wr entry; /* the position in the next directory */
	bool walks; /* this part looks at all inodes, not only at the watched ones */
	bool full; /* this round had no room for all pieces of its last file */
	bool dropped; /* something, in this round */
	struct inode_id dropping; /* the file of the last block that went on receipts */
	struct inode_id at;
	struct holding_file file; /* in hand, while versions are left of it */
	size_t version;
	uint64_t off, file_looks;
	uint64_t reads_until; /* the step ends at this value of kv_disk_reads() */
	struct rkey held_row; /* the last one that was read */
	uint64_t rescued; /* the next entry of that list */
	struct spared fallback; /* the last one that was read */
	struct map *touched; /* inodes; NULL while idle */
	uint64_t reused_usec; /* when a version that is being sealed last took over a piece */
	uint64_t awaited_usec; /* reused_usec at the end of GATHER */
	struct map *doomed; /* name -> struct doom; NULL while idle */
	struct doom doom; /* of the file in hand */
	struct wr
		order; /* the gathered names, file by file, so that a keeper's disk seeks little */
	size_t order_done; /* bytes of them */
	struct receipts_batch *batch; /* or NULL */
	uint32_t batch_done;
};

struct evict *evict_new(const struct evict_config *c)
{
	struct evict *x = calloc(1, sizeof(*x));

	if (x)
		x->c = *c;
	return x;
}

static void forget_survey(struct evict *x)
{
	map_free(x->watched);
	free(x->victims);
	x->watched = NULL;
	x->victims = NULL;
	x->count = x->room = x->next = 0;
	x->is_surveyed = x->has_stale_ranks = x->is_unsafe = x->more = false;
}

/* The queue of such an eviction serves the next one, too. */
static bool is_for_space(const struct evict *x)
{
	return !x->everything && inode_equal(x->under, INODE_ROOT);
}

static void end_batch(struct evict *x)
{
	receipts_end(x->batch);
	x->batch = NULL;
	x->batch_done = 0;
}

static void forget_doomed(struct evict *x)
{
	end_batch(x);
	map_free(x->doomed);
	x->doomed = NULL;
	wr_fini(&x->order);
	x->order = (struct wr){0};
	x->order_done = 0;
}

static void end(struct evict *x)
{
	forget_doomed(x);
	map_free(x->touched);
	x->touched = NULL;
	wr_fini(&x->file.versions);
	x->file.versions = (struct wr){0};
	x->part = IDLE;
	wr_fini(&x->dirs);
	wr_fini(&x->entry);
	x->dirs = x->entry = (struct wr){0};
	if (!x->is_surveyed)
		forget_survey(x);
}

void evict_free(struct evict *x)
{
	if (!x)
		return;
	x->is_surveyed = false;
	end(x);
	free(x);
}

static void begin_part(struct evict *x, enum part part)
{
	x->part = part;
	x->at = (struct inode_id){0, 0};
	x->version = x->file.versions.len;
}

static void begin_round(struct evict *x)
{
	forget_doomed(x);
	x->gathered = 0;
	x->dropped = x->lists = false;
	x->walks = !x->is_surveyed;
	x->has_surveyed |= x->walks;
	if (x->walks)
		forget_survey(x);
	x->is_surveyed = true;
	x->count -= x->next;
	if (x->next)
		memmove(x->victims, x->victims + x->next, x->count * sizeof(x->victims[0]));
	x->next = 0;
	begin_part(x, CHOOSE);
}

void evict_doubt(struct evict *x)
{
	forget_survey(x);
	if (x->part)
		begin_round(x);
}

static void begin_listing(struct evict *x)
{
	struct inode_id part;

	x->part = LIST;
	x->lists = x->has_surveyed = true;
	x->more = false;
	x->dirs_done = x->count = 0;
	for (uint32_t k = 0; holding_part(x->c.view, x->under, k, &part); k++)
		ids_key_inode(&x->dirs, part);
	if (!x->dirs.len)
		evict_watch(x, x->under);
}

void evict_rank_again(struct evict *x)
{
	x->has_stale_ranks = true;
}

enum evict_cause evict_cause(const struct evict *x)
{
	return x->cause;
}

enum err evict_begin(struct evict *x, const struct evict_request *request)
{
	assert(x->part == IDLE);
	/* The last survey may have counted keepers that cannot give receipts. */
	if (x->cause == EVICT_FORCED && request->cause != EVICT_FORCED)
		forget_survey(x);
	/* It has not watched the recently used files, which must now stay. */
	if (request->cause == EVICT_UNUSED)
		forget_survey(x);
	x->touched = map_new();
	if (!x->touched)
		return fail(ERR_NOMEM);
	const bool has_queue = is_for_space(x), is_path = !inode_equal(request->under, INODE_ROOT);

	x->cause = request->cause;
	x->under = request->under;
	x->bytes = request->bytes;
	x->everything = request->bytes == UINT64_MAX;
	x->done = (struct victim){.used_ms = INT64_MIN};
	x->dropping = (struct inode_id){0, 0};
	x->has_surveyed = false;
	x->may_skip_survey = is_path && x->everything;
	x->is_surveyed &= is_path || (has_queue && is_for_space(x));
	begin_round(x);
	if (is_path && !x->walks)
		begin_listing(x);
	return ERR_OK;
}

void evict_spare(struct evict *x, const struct hash *name)
{
	if (x->doomed && x->part != GATHER)
		(void)map_del(x->doomed, BYTES_OF(name->b));
}

void evict_reused(struct evict *x, const struct hash *name, uint64_t now)
{
	evict_spare(x, name);
	x->reused_usec = now; /* a later round may choose the block again */
}

void evict_watch(struct evict *x, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];

	if (!x->is_surveyed)
		return;
	if (!x->watched)
		x->watched = map_new();
	x->is_surveyed = x->watched && map_count(x->watched) < WATCHED_MAX &&
			 !map_put(x->watched, ids_key(key, id), (struct bytes){key, 0}); /* I2 */
}

void evict_touched(struct evict *x, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];

	evict_watch(x, id);
	if (x->part >= SPARE && map_put(x->touched, ids_key(key, id), (struct bytes){key, 0}))
		evict_doubt(x);
}

/* ---- choosing ---- */

static int victim_compare(const void *a, const void *b)
{
	const struct victim *x = a, *y = b;

	if (x->is_second_copy != y->is_second_copy)
		return x->is_second_copy ? 1 : -1;
	return x->used_ms != y->used_ms ? (x->used_ms < y->used_ms ? -1 : 1)
					: inode_compare(x->id, y->id);
}

static void keep_oldest(struct evict *x)
{
	if (x->count)
		qsort(x->victims, x->count, sizeof(x->victims[0]), victim_compare);
	if (x->count <= EVICT_FILES_MAX)
		return;
	x->more = true;
	x->count = EVICT_FILES_MAX;
	x->newest = x->victims[x->count - 1];
}

/* With all that is shown as one with it. */
static enum holding_word is_asked(void *evict, struct inode_id id)
{
	const struct evict *x = evict;
	struct inode_id part = x->under;

	for (uint32_t k = 1; !inode_equal(id, part); k++)
		if (!holding_part(x->c.view, x->under, k, &part))
			return HOLDING_SILENT;
	return HOLDING_YES;
}

/* Judge the file in hand.  A keeper that is away still has its copy. */
static bool has_one_keeper(const struct evict *x)
{
	if (x->everything) /* the order does not matter */
		return false;
	return keepers_copies(x->c.keepers, x->file.id, KEEPERS_SILENT) < 2;
}

/* Read when the file in hand was last used.  ERR_NOENT: never, and *ret has its last change. */
static enum err read_use(const struct evict *x, struct victim *ret)
{
	*ret = (struct victim){.used_ms = x->file.wall_ms, .id = x->file.id};
	ret->is_second_copy = has_one_keeper(x);
	const enum err e = notes_used(x->c.kv, ret->id, &ret->used_ms);

	/* A use that is dated in the future came before the clock went back, so before all since.
	 */
	if (ret->used_ms > x->now_ms + TIMES_TOLERANCE_MS)
		ret->used_ms -= INT64_MAX;
	return e;
}

/* Queue the file in hand. */
static enum err add_victim(struct evict *x)
{
	struct victim v;
	const enum err e = read_use(x, &v);

	if (e && e != ERR_NOENT)
		return e;
	if ((x->walks && victim_compare(&v, &x->done) <= 0) ||
	    (x->more && victim_compare(&v, &x->newest) > 0))
		return ERR_OK;
	struct victim *p = room_for_one(x->victims, x->count, &x->room, sizeof(*p));
	if (!p)
		return fail(ERR_NOMEM);
	x->victims = p;
	p[x->count++] = v;
	if (x->count == 2 * EVICT_FILES_MAX)
		keep_oldest(x);
	return ERR_OK;
}

/* ---- pieces of the file in hand ---- */

/* ERR_EXIST: enough has been seen of it. */
static enum err look_at_piece(void *evict, const struct missing *m)
{
	struct evict *x = evict;
	struct bytes none = {m->name.b, 0};

	if (x->part >= SPARE)
		evict_spare(x, &m->name);
	if (x->part >= SPARE || m->kind != SEAL_CHUNK)
		return ERR_OK;
	if (kv_disk_reads(x->c.kv) >= x->reads_until)
		return ERR_BUSY;
	enum err e = mapping_has(x->c.kv, &m->name);
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	if (x->part == CHOOSE) {
		e = add_victim(x);
		return e ? e : ERR_EXIST;
	}
	if (map_count(x->doomed) == EVICT_PIECES_MAX)
		return ERR_EXIST;
	if (map_get(x->doomed, BYTES_OF(m->name.b), &none))
		return ERR_OK;
	x->gathered += m->stored;
	wr_raw(&x->order, m->name.b, HASH_LEN);
	if (x->order.bad)
		return fail(ERR_NOMEM);
	return map_put(x->doomed, BYTES_OF(m->name.b),
		       (struct bytes){(const uint8_t *)&x->doom, sizeof(x->doom)});
}

static enum err go_on_in_file(struct evict *x, uint32_t *looks)
{
	struct rd r = {.at = x->file.versions.at + x->version,
		       .end = x->file.versions.at + x->file.versions.len};
	const struct bytes version = rd_bytes(&r, rd_u32(&r));
	struct mapping_walk w = {look_at_piece, x, x->off, *looks, false};
	struct manifest m;
	enum err e = manifest_decode(version, &m);

	if (!e)
		e = mapping_walk(x->c.kv, &m, &w);
	if (e == ERR_BUSY) /* the next step continues at that chunk */
		e = ERR_OK;
	x->file_looks += *looks - w.looks;
	*looks = w.looks;
	x->off = e || w.off >= m.size ? 0 : w.off;
	if (e || w.off >= m.size)
		x->version += 4 + version.len;
	/* CHOOSE stops at the first chunk that is here, so this version has none. */
	if (x->part == CHOOSE && !e && w.off >= m.size)
		x->is_unsafe = x->is_unsafe || has_one_keeper(x);
	if (e == ERR_EXIST || x->file_looks > FILE_LOOKS_MAX)
		x->version = x->file.versions.len;
	return e == ERR_EXIST || e == ERR_DAMAGED ? ERR_OK : e;
}

static void empty_hand(struct evict *x)
{
	wr_reset(&x->file.versions);
	x->version = x->off = x->file_looks = 0;
}

static enum err take_version(void *evict, struct bytes manifest)
{
	struct wr *versions = &((struct evict *)evict)->file.versions;
	struct manifest root;

	if (manifest_decode(manifest, &root) || root.is_inline)
		return ERR_OK;
	wr_u32(versions, (uint32_t)manifest.len);
	wr_bytes(versions, manifest);
	return versions->bad ? fail(ERR_NOMEM) : ERR_OK;
}

static bool is_below_asked(struct evict *x, struct inode_id id)
{
	const struct holding_rule asked = {inode_equal(x->under, INODE_ROOT) ? NULL : is_asked, x};

	return holding_is_under(x->c.view, id, &asked) && x->c.is_wanted(x->c.arg, id);
}

enum verdict { NO_CHUNKS, MAY_GO, STAYS, UNKNOWN_BELOW };

/* Take the versions of an inode in hand, and judge it.  A directory that was moved and must stay
 * may contain files that are not watched (I2).  So may one that was moved during LIST. */
static enum err take(struct evict *x, struct inode_id id, enum verdict *ret)
{
	empty_hand(x);
	const enum err e = holding_file(x->c.view, id, &x->file);

	*ret = NO_CHUNKS;
	if (e == ERR_ISDIR && !x->walks &&
	    (!x->c.may_go(x->c.arg, id) || (x->lists && is_below_asked(x, id))))
		*ret = UNKNOWN_BELOW;
	if (e && e != ERR_ISDIR)
		return e == ERR_NOENT ? ERR_OK : e;
	if (x->file.versions.len)
		*ret = x->c.may_go(x->c.arg, id) ? MAY_GO : STAYS;
	if (x->part != CHOOSE || !(x->walks || x->lists) || !x->everything)
		return ERR_OK;
	if (!is_below_asked(x, id))
		return ERR_OK;
	x->c.reached(x->c.arg, id);
	return e == ERR_ISDIR ? ERR_OK : x->c.asked(x->c.arg, id);
}

/* Take the versions of a file if it must stay. */
static enum err take_staying(struct evict *x, struct inode_id id)
{
	enum verdict verdict;
	const enum err e = take(x, id, &verdict);

	if (verdict != STAYS)
		empty_hand(x);
	if (verdict == UNKNOWN_BELOW) {
		x->is_surveyed = false;
		x->walks = true;
		begin_part(x, SPARE);
	}
	return e;
}

/* ---- the parts of a round ---- */

/* Watch the next file below the path, or note the next directory. */
static enum err list_next(struct evict *x)
{
	struct rd dirs = rd_of(wr_view(&x->dirs));
	struct inode_id child;

	if (!x->is_surveyed || x->dirs.bad)
		evict_doubt(x);
	else if (x->dirs_done == x->dirs.len)
		begin_part(x, CHOOSE);
	if (x->part != LIST)
		return ERR_OK;
	(void)rd_span(&dirs, x->dirs_done);
	const struct inode_id dir = ids_rd_key_inode(&dirs);

	if (!x->entry.len && x->everything)
		x->c.reached(x->c.arg, dir);
	const enum err e = holding_child(x->c.view, dir, &x->entry, &child);

	if (e)
		x->dirs_done += INODE_ID_LEN;
	else if (holding_part(x->c.view, child, 0, &(struct inode_id){0, 0}))
		ids_key_inode(&x->dirs, child);
	else
		evict_watch(x, child);
	return e == ERR_NOENT ? ERR_OK : e;
}

/* Advance x->at to the next inode of this part.  ERR_NOENT at the end. */
static enum err next_inode(struct evict *x)
{
	uint8_t from[INODE_ID_LEN];
	struct bytes key, value;

	if (x->walks)
		return holding_next(x->c.view, &x->at);
	if (!x->watched || !map_next(x->watched, ids_key(from, x->at), true, &key, &value))
		return ERR_NOENT;
	struct rd r = rd_of(key);

	x->at = ids_rd_key_inode(&r);
	return ERR_OK;
}

/* Queue the file in hand if it was just used.  Otherwise look_at_piece() needs to find a chunk. */
static enum err queue_if_arriving(struct evict *x)
{
	struct victim v;
	enum err e = read_use(x, &v);

	if (e || v.used_ms < x->now_ms - ARRIVAL_MS)
		return e == ERR_NOENT ? ERR_OK : e;
	e = add_victim(x);
	empty_hand(x);
	return e;
}

static enum err choose_inode(struct evict *x, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];
	enum verdict verdict;
	const enum err e = take(x, id, &verdict);

	if (e)
		return e;
	if (verdict == UNKNOWN_BELOW)
		evict_doubt(x);
	else if (verdict == STAYS)
		evict_watch(x, id);
	else if (!x->walks)
		(void)map_del(x->watched, ids_key(key, id));
	if (verdict == MAY_GO && is_below_asked(x, id))
		return queue_if_arriving(x);
	empty_hand(x);
	return ERR_OK;
}

static bool can_skip_survey(const struct evict *x)
{
	if (!x->may_skip_survey)
		return false;
	if (!x->walks || !inode_none(x->at)) /* none is about to begin */
		return false;
	return x->c.only_open_files_stay(x->c.arg);
}

static enum err choose(struct evict *x, uint64_t now)
{
	if (!x->walks && now - x->surveyed_usec > SURVEY_USEC)
		evict_doubt(x);
	if (x->walks)
		x->surveyed_usec = now;
	if (can_skip_survey(x)) {
		x->may_skip_survey = x->walks = false;
		begin_listing(x);
		return ERR_OK;
	}
	const enum err e = next_inode(x);

	if (e != ERR_NOENT)
		return e ? e : choose_inode(x, x->at);
	keep_oldest(x);
	x->doomed = map_new();
	begin_part(x, GATHER);
	return x->doomed ? ERR_OK : fail(ERR_NOMEM);
}

/* I3.  A file that was used since it was queued is queued again for that use. */
static enum err take_victim(struct evict *x, const struct victim *queued)
{
	enum verdict verdict;
	struct victim v = *queued;
	enum err e = take(x, queued->id, &verdict);

	if (!e && verdict == MAY_GO && is_for_space(x))
		e = read_use(x, &v);
	if (verdict == STAYS)
		evict_watch(x, queued->id);
	if (verdict != MAY_GO || victim_compare(&v, queued) > 0 || !is_below_asked(x, queued->id))
		empty_hand(x);
	x->doom.promisers = keepers_promisers(x->c.keepers, queued->id, KEEPERS_REACHABLE);
	x->doom.file = v.id;
	x->doom.is_second_copy = v.is_second_copy;
	return e == ERR_NOENT ? ERR_OK : e;
}

static bool may_overlook_third_copy(const struct evict *x)
{
	if (x->has_surveyed) /* once is enough, or the eviction might never end */
		return false;
	return x->has_stale_ranks && x->victims[x->next].is_second_copy;
}

static enum err gather(struct evict *x)
{
	x->full = map_count(x->doomed) == EVICT_PIECES_MAX;
	if (x->next < x->count && !x->full && x->gathered < x->bytes) {
		if (!may_overlook_third_copy(x))
			return take_victim(x, &x->victims[x->next++]);
		evict_doubt(x);
		return ERR_OK;
	}
	x->awaited_usec = x->reused_usec;
	begin_part(x, map_count(x->doomed) ? SEALERS : DROP);
	return ERR_OK;
}

/* The pieces that such a version has taken over are known only when it is sealed. */
static bool waits_for_sealers(const struct evict *x)
{
	return x->part == SEALERS && x->awaited_usec &&
	       content_seals_since(x->c.content, x->awaited_usec);
}

static enum err spare(struct evict *x)
{
	if (x->part == SEALERS)
		x->walks = !x->is_surveyed;
	x->part = SPARE;
	const enum err e = next_inode(x);

	if (e != ERR_NOENT)
		return e ? e : take_staying(x, x->at);
	x->part = SPARE_HELD;
	x->held_row.len = 0;
	empty_hand(x);
	return content_each_manifest(x->c.content, 0, take_version, x);
}

/* A change that is held back or quarantined may be unknown to the keepers. */
static enum err spare_held(struct evict *x)
{
	struct bytes manifest;

	empty_hand(x);
	if (history_next_held(x->c.view, &x->held_row, &manifest))
		return take_version(x, manifest);
	if (!x->c.view->bad)
		x->part = SPARE_RESCUED;
	x->rescued = 0;
	return x->c.view->bad;
}

/* So is an edit that waits to be written into a loaded checkpoint. */
static enum err spare_rescued(struct evict *x)
{
	struct rescue_entry entry;
	auto_wr buffer = {0};
	const enum err e = rescue_list_next(x->c.kv, &x->rescued, &buffer, &entry);

	empty_hand(x);
	x->fallback = (struct spared){0};
	if (e == ERR_NOENT)
		x->part = SPARE_FALLBACKS;
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	x->rescued++;
	return entry.type == TYPE_FILE ? take_version(x, entry.content) : ERR_OK;
}

static enum err spare_fallback(struct evict *x)
{
	auto_past version = {0};

	empty_hand(x);
	x->c.view->bad = ERR_OK;
	if (!spared_next(x->c.view, &x->fallback))
		x->part = DROP;
	else if (!x->c.may_go(x->c.arg, x->fallback.file) &&
		 ancestor_version(x->c.view, x->fallback.inode, x->fallback.version, &version))
		return take_version(x, version.h.content);
	return x->c.view->bad;
}

/* A file that did not fit whole is had again in the next round, as long as that frees something. */
static void end_round(struct evict *x)
{
	x->next -= x->full && x->dropped;
	if (x->has_surveyed && x->next && victim_compare(&x->victims[x->next - 1], &x->done) > 0)
		x->done = x->victims[x->next - 1];
	const bool ran_out = x->next == x->count;

	if (!x->bytes || (ran_out && x->has_surveyed && !x->more))
		end(x);
	else if (ran_out)
		evict_doubt(x);
	else
		begin_round(x);
}

static bool is_doomed(const struct evict *x, const struct hash *name, struct doom *ret)
{
	struct bytes value;

	if (!map_get(x->doomed, BYTES_OF(name->b), &value))
		return false;
	memcpy(ret, value.at, sizeof(*ret));
	return true;
}

/* Take the next gathered block.  Returns false if it has been spared. */
static bool take_gathered(struct evict *x, struct hash *ret, struct doom *ret_doom)
{
	assert(x->order_done < x->order.len);
	memcpy(ret->b, x->order.at + x->order_done, HASH_LEN);
	x->order_done += HASH_LEN;
	return is_doomed(x, ret, ret_doom);
}

static enum err count_drop(struct evict *x, const struct hash *name, enum err e, uint32_t stored)
{
	(void)map_del(x->doomed, BYTES_OF(name->b));
	if (e)
		return e == ERR_NOENT || e == ERR_REFUSED ? ERR_OK : e;
	x->dropped = true;
	x->freed += stored;
	x->bytes -= MIN(x->bytes, stored);
	return ERR_OK;
}

static enum err drop_forced(struct evict *x, struct step *s)
{
	struct hash name;
	struct doom doom;
	uint32_t stored = 0;

	if (!take_gathered(x, &name, &doom))
		return ERR_OK;
	const enum err e = gate_drop_forced(x->c.kv, s, &name, &stored);

	return count_drop(x, &name, e, stored);
}

static enum err ask_for_receipts(struct evict *x)
{
	const struct receipts_terms terms = {.from = RECEIPTS_FROM_KEEPERS,
					     .needed = keepers_wanted(x->c.keepers),
					     .gives_up = true};
	struct hash name;
	struct doom doom;

	x->batch = receipts_begin(x->c.receipts, &terms);
	if (!x->batch)
		return fail(ERR_NOMEM);
	while (x->order_done < x->order.len && !receipts_is_full(x->batch))
		if (take_gathered(x, &name, &doom))
			receipts_add(x->batch, &name, doom.promisers);
	assert(x->batch->count); /* each doomed block is in the rest of the order */
	receipts_start(x->batch);
	return ERR_OK;
}

static void note_drop(struct evict *x, const struct doom *doom)
{
	if (inode_equal(doom->file, x->dropping))
		return;
	x->dropping = doom->file;
	x->c.dropped(x->c.arg, doom->file);
	if (x->is_unsafe || !doom->is_second_copy)
		return;
	x->is_unsafe = true;
	if (x->cause != EVICT_FOR_DEFAULT) /* its caller has proved that the folder was not safe */
		x->ended_safety = doom->file;
}

static enum err drop_on_receipts(struct evict *x, struct step *s)
{
	const uint32_t position = x->batch_done++;
	const struct hash *name = &x->batch->blocks[position].name;
	struct doom doom;
	uint32_t stored = 0;

	if (!is_doomed(x, name, &doom))
		return ERR_OK;
	const enum err e = gate_drop_copy(x->c.kv, s, x->batch, position, &stored);

	if (e == ERR_REFUSED)
		x->c.refused(x->c.arg);
	if (!e)
		note_drop(x, &doom);
	return count_drop(x, name, e, stored);
}

static enum err drop(struct evict *x, struct step *s)
{
	if (!map_count(x->doomed)) {
		end_round(x);
		return ERR_OK;
	}
	assert(x->part == DROP);
	if (x->cause == EVICT_FORCED)
		return drop_forced(x, s);
	if (x->batch && x->batch_done == x->batch->count)
		end_batch(x);
	return x->batch ? drop_on_receipts(x, s) : ask_for_receipts(x);
}

static enum err spare_touched_or_drop(struct evict *x, struct step *s)
{
	uint8_t buffer[INODE_ID_LEN] = {0};
	struct bytes key, value;

	if (!map_count(x->doomed) || !map_next(x->touched, BYTES_OF(buffer), false, &key, &value))
		return drop(x, s);
	struct rd r = rd_of(key);
	const struct inode_id id = ids_rd_key_inode(&r);

	(void)map_del(x->touched, ids_key(buffer, id));
	return take_staying(x, id);
}

static enum err advance(struct evict *x, struct step *s, uint32_t *looks)
{
	if (x->version < x->file.versions.len)
		return go_on_in_file(x, looks);
	if (x->part == LIST)
		return list_next(x);
	if (x->part == CHOOSE)
		return choose(x, s->now);
	if (x->part == GATHER)
		return gather(x);
	if (x->part == DROP || !map_count(x->doomed))
		return spare_touched_or_drop(x, s);
	if (x->part == SPARE_FALLBACKS)
		return spare_fallback(x);
	if (x->part == SPARE_RESCUED)
		return spare_rescued(x);
	return x->part == SPARE_HELD ? spare_held(x) : spare(x);
}

enum err evict_work(struct evict *x, struct step *s)
{
	x->now_ms = s->wall_ms;
	const uint64_t until = view_work(x->c.view) + LOOKS_WORK;
	enum err e = ERR_OK;

	x->reads_until = kv_disk_reads(x->c.kv) + KV_STEP_READS;
	for (uint32_t looks = EVICT_LOOKS;
	     evict_has_work(x) && !e && looks && view_work(x->c.view) < until &&
	     kv_disk_reads(x->c.kv) < x->reads_until;
	     looks -= looks > 0)
		e = advance(x, s, &looks);
	return e;
}

bool evict_has_work(const struct evict *x)
{
	return x->part && !waits_for_sealers(x) && !receipts_is_waiting(x->batch);
}

bool evict_is_busy(const struct evict *x)
{
	return x->part;
}

uint64_t evict_freed(const struct evict *x)
{
	return x->freed;
}

struct inode_id evict_ended_safety(const struct evict *x)
{
	return x->ended_safety;
}
