// SPDX-License-Identifier: MIT
/* tally.c - see tally.h */
#include "replica/parts/copies/tally.h"
#include "base/treewalk.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/transfer/mapping.h"
#include <stdlib.h>

#define DEPTH_MAX (2 * VIEW_DEPTH_MAX + 1) /* concurrent moves can exceed VIEW_DEPTH_MAX */
#define STEP_CHUNKS 64
#define FILE_CHUNKS_MAX (1U << 23) /* a member can make a file of more chunks than exist */

struct level {
	struct inode_id dir;
	size_t path_len;
	uint64_t first_step; /* the one that entered the directory */
};

struct tally {
	struct view *view;
	struct verdict_scope scope;
	struct treewalk walk;
	struct wr path;
	struct tally_totals totals;
	bool has_skipped;

	uint64_t steps;
	uint64_t last_step_with[SYNC_STATES]; /* that has found a file in each state */
	uint64_t large_steps;
	struct wr *large; /* or NULL */

	struct inode_id shown, file; /* of the file being counted; shown is zero between files */
	struct mapping_count count;
};

void tally_add(struct tally_sum *sum, uint64_t bytes)
{
	sum->files++;
	sum->bytes += MIN(bytes, INT64_MAX - sum->bytes);
}

uint64_t tally_local(const struct tally_totals *totals, uint64_t in_bucket)
{
	assert(totals->absent.bytes <= totals->all.bytes);
	const uint64_t stored = totals->all.bytes - totals->absent.bytes;

	return stored - MIN(stored, in_bucket);
}

/* Go to an entry.  path_len is the length of its path. */
static void enter(struct tally *t, const struct shown *entry, size_t path_len)
{
	if (entry->type == TYPE_DIR)
		t->has_skipped |=
			!treewalk_enter(&t->walk, &(struct level){entry->id, path_len, t->steps});
	if (entry->type != TYPE_FILE)
		return;
	t->shown = entry->id;
	t->file = entry->file;
	t->count = (struct mapping_count){0};
}

struct tally *tally_new(struct node *n, const struct shown *top)
{
	const struct shown root = {.type = TYPE_DIR, .id = INODE_ROOT};
	const size_t depth = !top || top->type == TYPE_DIR ? DEPTH_MAX : 1;
	struct tally *t = calloc(1, sizeof(*t));

	if (!t || treewalk_init(&t->walk, sizeof(struct level), depth)) {
		free(t);
		return NULL;
	}
	t->view = n->view;
	t->scope = verdict_scope(n, NULL);
	t->totals.promised = t->totals.assigned = keepers_others(n->keepers);
	enter(t, top ? top : &root, 0);
	return t;
}

void tally_free(struct tally *t)
{
	if (!t)
		return;
	treewalk_free(&t->walk);
	wr_fini(&t->path);
	free(t);
}

void tally_list_large(struct tally *t, uint64_t steps, struct wr *list)
{
	t->large_steps = steps;
	t->large = list;
}

const struct tally_totals *tally_totals(const struct tally *t)
{
	return &t->totals;
}

/* Go to the next entry of a directory, and pause the walk with ERR_AGAIN. */
static enum err visit(void *tally, struct treewalk *walk, void *dir)
{
	struct tally *t = tally;
	const struct level *level = dir;
	struct shown entry;
	const enum err e = view_next(t->view, level->dir, treewalk_position(walk), &entry);

	if (e)
		return e;
	treewalk_advance(walk, (struct bytes){entry.name, entry.name_len});
	t->path.len = level->path_len;
	if (t->path.len)
		wr_u8(&t->path, '/');
	wr_raw(&t->path, entry.name, entry.name_len);
	wr_u8(&t->path, 0);
	if (t->path.bad)
		return fail(ERR_NOMEM);
	enter(t, &entry, t->path.len - 1);
	return ERR_AGAIN;
}

static enum err leave(void *tally, void *dir)
{
	struct tally *t = tally;
	const struct level *level = dir;
	struct tally_directory found = {level->dir, t->has_skipped ? SYNC_UNKNOWN : SYNC_EMPTY};

	if (!t->large || t->steps - level->first_step < t->large_steps)
		return ERR_OK;
	for (enum sync_state state = found.state; state < SYNC_STATES; state++)
		if (t->last_step_with[state] > level->first_step)
			found.state = state;
	wr_raw(t->large, &found, sizeof(found));
	return ERR_OK;
}

/* Count some chunks of a version.  Returns ERR_AGAIN until the missing bytes are known. */
static enum err count_missing(struct tally *t, struct node *n, struct bytes content, uint64_t *ret,
			      uint64_t *ret_holes)
{
	struct kv *kv = n->kv;
	const uint64_t reads_until = kv_disk_reads(kv) + KV_STEP_READS;
	struct manifest m = {.is_inline = true};

	if (content.len && manifest_decode(content, &m))
		return fail(ERR_DAMAGED);
	*ret_holes = m.holes;
	if (!m.is_inline && node_keep_has_file(n, t->file)) {
		*ret = 0;
		return ERR_OK;
	}
	enum err e = ERR_AGAIN;

	for (int i = 0; e == ERR_AGAIN && i < STEP_CHUNKS && kv_disk_reads(kv) < reads_until; i++)
		e = mapping_count(kv, &m, 1, &t->count);
	*ret = m.size - MIN(t->count.here, m.size);
	return e == ERR_AGAIN && t->count.chunks >= FILE_CHUNKS_MAX ? ERR_OK : e;
}

static void add_file(struct tally_totals *totals, const struct tally_file *f, uint32_t wanted,
		     int64_t ctime_ms)
{
	const struct verdict *v = &f->verdict;

	assert(f->local <= f->size && v->promised <= v->assigned);
	tally_add(&totals->all, f->size);
	tally_add(&totals->by_verdict[v->kind], f->size);
	tally_add(&totals->data, f->data);
	if (f->local < f->size) {
		tally_add(&totals->absent, f->size - f->local);
		/* A hole counts as missing until the manifest node that lists it has arrived. */
		tally_add(&totals->absent_data, MIN(f->size - f->local, f->data));
	}
	if (v->best < COPY_LAPSED && (f->local || !f->size))
		tally_add(&totals->only_here, f->local);
	totals->promised = MIN(totals->promised, v->promised);
	totals->assigned = MIN(totals->assigned, v->assigned);
	const uint32_t keepers = v->promised + v->is_kept_here;

	if (keepers >= wanted && v->kind != VERDICT_ONLY_HERE)
		return;
	if (!totals->lacking_since_ms || ctime_ms < totals->lacking_since_ms)
		totals->lacking_since_ms = ctime_ms;
}

static enum err judge_file(struct tally *t, struct node *n, struct tally_file *ret)
{
	struct node_stat st;
	uint64_t missing = 0, holes = 0;
	enum err e = node_stat(n, t->shown, 0, &st);

	if (e)
		return e;
	e = count_missing(t, n, st.a.content, &missing, &holes);
	if (e == ERR_DAMAGED) /* An invalid manifest must not hide the other files. */
		missing = st.size;
	else if (e)
		return e;
	*ret = (struct tally_file){.shown = t->shown,
				   .file = t->file,
				   .path = t->path.len ? (const char *)t->path.at : "",
				   .size = st.size,
				   .local = st.size - MIN(missing, st.size),
				   .data = st.size - MIN(holes, st.size)};
	const struct verdict_file file = {t->shown, t->file, ret->local == ret->size};

	ret->verdict = verdict_of(n, &t->scope, file);
	ret->sync = sync_state_of(n, file, &ret->verdict, ret->local);
	t->last_step_with[ret->sync] = t->steps;
	add_file(&t->totals, ret, keepers_wanted(n->keepers), st.a.ctime_ns / 1000000);
	return ERR_OK;
}

enum err tally_next(struct tally *t, struct node *n, struct tally_file *ret)
{
	assert(t->view == n->view);
	t->steps++;
	if (inode_none(t->shown)) {
		const enum err e =
			treewalk_run(&t->walk, &(struct treewalk_visitor){t, visit, leave});

		if (!e) {
			t->totals.is_whole = !t->has_skipped;
			return ERR_NOENT;
		}
		if (inode_none(t->shown))
			return e;
	}
	const enum err e = judge_file(t, n, ret);

	if (e == ERR_AGAIN) {
		t->totals.extra_steps++;
		return e;
	}
	t->shown = (struct inode_id){0, 0};
	return e == ERR_NOENT ? ERR_AGAIN : e; /* The file was removed between two steps. */
}
