// SPDX-License-Identifier: MIT
/*
 * takeover.c - add the objects of another store, or of a later state of this one
 *
 * Each object gets a new pack number.  Its table says which blocks it has, and they are verified
 * only when they are read.  Threads download and store the tables, which shares the flushes.
 *
 * I1  The replica gets all manifest nodes before any chunk.  Otherwise garbage collection could
 *     find no version that refers to a chunk.
 * I2  Of two copies of a block, the newer one is used, because it may have replaced a damaged one.
 *     The ids of objects rise with time, also across take-overs.
 * I3  The replica repeats its last purge after it has got the blocks, because they may include
 *     purged ones.
 */
#include "store/remote/takeover.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/transfer/mapping.h"
#include "store/pool.h"
#include <semaphore.h>
#include <unistd.h>

#define TAIL_BYTES (64u << 10) /* holds the nodes and the table of most objects */
#define TAIL_MS 10000 /* without progress; then the object is skipped */
#define PARALLEL 24 /* leaves connections for readers */
#define NAMED_MAX 100 /* skipped objects in the log */

struct tail { /* the end of an object */
	uint8_t *bytes;
	uint64_t len;
};

static void tail_fini(struct tail *tail)
{
	free(tail->bytes);
}

#define auto_tail __attribute__((cleanup(tail_fini))) struct tail

/* Make the tail at least len bytes long. */
static enum err read_tail(struct remote *r, const struct inventory_object *object, uint64_t len,
			  struct tail *tail)
{
	if (tail->len >= len)
		return ERR_OK;
	free(tail->bytes);
	*tail = (struct tail){.bytes = malloc(len)};
	if (!tail->bytes)
		return fail(ERR_NOMEM);
	const struct objects_range range = {object->size - len, len, tail->bytes};
	const enum err e = remote_get(r, &object->id, &range, TAIL_MS);

	tail->len = e ? 0 : len;
	return e;
}

static bool find_object(struct remote *r, uint64_t addr, struct pack_table *ret)
{
	struct usage_pack pack;

	return usage_get(remote_usage(r), (uint32_t)(addr >> 32), &pack) &&
	       !tablefile_load_footer(offload_dirfd(remote_offload(r)), &pack, ret);
}

/* I2.  Pack numbers do not tell, because a skipped object is added after newer ones. */
static bool is_newer(struct remote *r, uint64_t addr, uint64_t than)
{
	struct pack_table a, b;

	if (!offload_is_remote(remote_offload(r), (uint32_t)(than >> 32)))
		return false;
	if (addr >> 32 == than >> 32 || !find_object(r, addr, &a) || !find_object(r, than, &b))
		return addr > than;
	return memcmp(&a.id, &b.id, sizeof(a.id)) > 0;
}

/* Return true if the replica needs to be told about a block. */
static bool is_wanted(struct remote *r, const struct pack_piece *block, uint8_t kind)
{
	const struct rewrite_folder *f = &r->folder;
	uint64_t addr = 0;
	uint32_t len;

	if (f->lock(f->arg))
		return true; /* the step fails */
	struct kv *kv = index_kv(f->index);
	const bool is_missing = mapping_piece(kv, &block->name, &addr, &kind, &len) == ERR_NOENT;
	/* A crash may have left the row of a node without its plaintext. */
	const bool is_unread = addr == block->addr && kind == SEAL_NODE &&
			       node_lacks_plaintext(f->node, &block->name);
	const bool is_bad = node_damaged_at(f->node, &block->name) == block->addr;

	f->unlock(f->arg);
	return is_unread || (is_missing ? !is_bad : is_newer(r, block->addr, addr));
}

static bool matches(struct bytes sealed, const struct hash *name)
{
	struct hash is;

	hash_blake(sealed, &is);
	return memcmp(&is, name, sizeof(is)) == 0;
}

/* Give the replica a node from its copy, or from the pack if the copy is damaged. */
static enum err add_node(struct remote *r, const struct pack_id *id, const struct pack_piece *block,
			 void *copy)
{
	const struct bytes sealed = {copy, block->len};
	const struct objects_range original = {(uint32_t)block->addr, block->len, copy};
	enum err e = matches(sealed, &block->name)
			     ? ERR_OK
			     : remote_get(r, id, &original, REMOTE_REQUEST_MS);

	if (!e)
		e = matches(sealed, &block->name) ? remote_report_block(r, block, SEAL_NODE, sealed)
						  : ERR_DAMAGED;
	/* A node that cannot be used stays missing, and is fetched from another member. */
	return e == ERR_DAMAGED || e == ERR_MALFORMED || e == ERR_FORGED || e == ERR_VERSION
		       ? ERR_OK
		       : e;
}

static enum err add_nodes(struct remote *r, uint32_t no, const struct pack_table *t,
			  struct tail *tail)
{
	const struct inventory_object object = {t->id, pack_table_object_bytes(t)};
	uint64_t from_end = object.size - t->pack_bytes;

	for (uint32_t k = 0; k < t->count; k++) {
		const struct pack_table_entry entry = pack_table_at(t, k);
		const struct pack_piece block = remote_piece(no, &entry);
		enum err e = ERR_OK;

		if (entry.head.kind != SEAL_NODE)
			continue;
		if (is_wanted(r, &block, SEAL_NODE) && !(e = read_tail(r, &object, from_end, tail)))
			e = add_node(r, &t->id, &block, tail->bytes + tail->len - from_end);
		if (e)
			return e;
		from_end -= block.len;
	}
	return ERR_OK;
}

static enum err add_chunks(struct remote *r, uint32_t no, const struct pack_table *t)
{
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < t->count && !e; k++) {
		const struct pack_table_entry entry = pack_table_at(t, k);
		const struct pack_piece block = remote_piece(no, &entry);

		if (entry.head.kind == SEAL_CHUNK && is_wanted(r, &block, SEAL_CHUNK))
			e = remote_report_block(r, &block, SEAL_CHUNK, (struct bytes){NULL, 0});
	}
	return e;
}

/* Read the nodes and the table of an object.  The table points into the tail. */
static enum err read_table(struct remote *r, const struct inventory_object *object,
			   struct tail *tail, struct pack_table *t)
{
	if (object->size < PACK_TABLE_FOOTER)
		return fail(ERR_DAMAGED);
	enum err e = read_tail(r, object, MIN(object->size, (uint64_t)TAIL_BYTES), tail);

	if (e)
		return e;
	if (pack_table_decode_footer((struct bytes){tail->bytes, tail->len}, t) ||
	    pack_table_object_bytes(t) != object->size)
		return fail(ERR_DAMAGED);
	const uint64_t trailer = object->size - t->pack_bytes;

	e = read_tail(r, object, trailer, tail);
	if (e)
		return e;
	if (pack_table_decode((struct bytes){tail->bytes, tail->len}, t) ||
	    object->size - t->pack_bytes != trailer || pack_table_object_bytes(t) != object->size ||
	    memcmp(&t->id, &object->id, sizeof(t->id)) != 0)
		return fail(ERR_DAMAGED);
	return ERR_OK;
}

bool takeover_can_read(struct remote *r, const struct inventory_object *object)
{
	auto_tail tail = {0};

	return !read_table(r, object, &tail, &(struct pack_table){0});
}

struct job {
	struct remote *r;
	const struct inventory_object *object;
	uint32_t no; /* of its pack */
	struct tail tail;
	struct pack_table table;
	enum err error;
	char problem[OBJECTS_PROBLEM_MAX]; /* not empty if the object is to be skipped */
	sem_t done;
};

static enum err store_table(const struct job *job)
{
	struct files *files = job->r->folder.files;
	struct offload *offload = remote_offload(job->r);
	enum err e = offload_adopt(offload, &job->table, job->no);

	if (e != ERR_NOSPC)
		return e;
	files_reserve_begin(files);
	while (e == ERR_NOSPC && files_reserve_release(files))
		e = offload_adopt(offload, &job->table, job->no);
	files_reserve_end(files);
	return e;
}

static void run_job(void *arg)
{
	struct job *job = arg;
	struct remote *r = job->r;

	job->tail.len = 0;
	job->problem[0] = 0;
	job->error = read_table(r, job->object, &job->tail, &job->table);
	if (job->error == ERR_REFUSED) /* other failures have been retried already */
		job->error = read_table(r, job->object, &job->tail, &job->table);
	if (objects_is_unreadable(job->error)) {
		objects_problem(r->objects, job->problem);
		if (r->check_claim(r->folder.arg)) /* the whole bucket fails */
			job->problem[0] = 0;
	} else if (job->error == ERR_DAMAGED) {
		(void)snprintf(job->problem, sizeof(job->problem), "it is damaged");
	} else if (!job->error) {
		job->error = store_table(job);
	}
	(void)sem_post(&job->done);
}

static enum err finish_job(struct job *job, struct wr *unreadable)
{
	struct remote *r = job->r;

	(void)TEMP_FAILURE_RETRY(sem_wait(&job->done));
	if (job->problem[0]) {
		if (unreadable->len < NAMED_MAX * sizeof(*job->object))
			report(REPORT_ERROR, "%s: skipped the object %s in the bucket: %s",
			       r->store, remote_name(&job->object->id).text, job->problem);
		wr_raw(unreadable, job->object, sizeof(*job->object));
		return unreadable->bad ? fail(ERR_NOMEM) : ERR_OK;
	}
	return job->error ? job->error : add_nodes(r, job->no, &job->table, &job->tail);
}

static enum err add_objects(struct remote *r, const struct inventory_object *objects,
			    uint32_t count, uint32_t first_no, struct wr *unreadable)
{
	struct job *jobs = calloc(PARALLEL, sizeof(*jobs));
	struct pool *pool = NULL;
	enum err e = ERR_OK;

	if (!jobs || pool_new("bucket-takeover", MIN(count, (uint32_t)PARALLEL), &pool)) {
		free(jobs);
		return fail(ERR_NOMEM);
	}
	for (unsigned k = 0; k < PARALLEL; k++)
		(void)sem_init(&jobs[k].done, 0, 0);
	for (uint32_t k = 0; k < count + PARALLEL && !e; k++) {
		struct job *job = &jobs[k % PARALLEL];

		if (k >= PARALLEL)
			e = finish_job(job, unreadable);
		if (e || k >= count)
			continue;
		job->r = r;
		job->no = first_no + k;
		job->object = &objects[k];
		e = pool_submit(pool, run_job, job);
	}
	pool_free(pool);
	for (unsigned k = 0; k < PARALLEL; k++) {
		tail_fini(&jobs[k].tail);
		(void)sem_destroy(&jobs[k].done);
	}
	free(jobs);
	return e;
}

/* Give the replica the blocks of one kind from all remote packs. */
static enum err add_blocks(struct remote *r, uint8_t kind)
{
	for (struct usage_pack p = {0}; usage_next_remote(remote_usage(r), p.no, &p);) {
		auto_tablefile f = {0};
		auto_tail tail = {0};
		enum err e = r->stopping ? ERR_CLOSED : offload_table(remote_offload(r), p.no, &f);

		if (!e)
			e = kind == SEAL_NODE ? add_nodes(r, p.no, &f.table, &tail)
					      : add_chunks(r, p.no, &f.table);
		if (!e && index_is_behind(r->folder.index))
			e = index_flush(r->folder.index);
		if (e && e != ERR_DAMAGED)
			return e;
	}
	return ERR_OK;
}

/* Return how many pack numbers to leave out, so that later ids are greater than these.  I2 */
static uint32_t numbers_needed(struct remote *r, const struct inventory_object *objects,
			       uint32_t count)
{
	const uint32_t last = packs_last(remote_packs(r));
	const uint32_t highest = (uint32_t)(bytes_get_be64(objects[count - 1].id.b) >> 32);

	return MAX(count, MIN(highest - MIN(highest, last), (UINT32_MAX - last) / 2));
}

static enum err repeat_purge(struct remote *r)
{
	struct purge_request request = {.what = PURGE_REPEAT};

	return r->folder.step(r->folder.arg, &(struct event){.kind = EV_PURGE, .purge = &request});
}

enum err takeover_run(struct remote *r, const struct inventory *inventory, struct wr *unreadable)
{
	const struct inventory_object *objects = (void *)inventory->unknown.at;
	const uint32_t count = (uint32_t)(inventory->unknown.len / sizeof(*objects));
	uint32_t first = 0;
	enum err e = add_blocks(r, SEAL_NODE);

	if (!e && count)
		e = packs_skip(remote_packs(r), numbers_needed(r, objects, count), &first);
	if (!e && count)
		e = add_objects(r, objects, count, first, unreadable);
	if (!e)
		e = add_blocks(r, SEAL_CHUNK); /* I1 */
	if (!e)
		e = repeat_purge(r); /* I3 */
	return e ? e : index_flush(r->folder.index);
}
