// SPDX-License-Identifier: MIT
/*
 * nested.c - the files of ignore rules below the top directory, and the conflict copies of any
 *
 * A table holds the files by the inode of their directory, so they follow renames.  It holds a
 * conflict copy by its own id.  It is filled in two ways:
 *
 * - A decision looks into the directories of its path.  It therefore never misses a file.  The
 *   directories of the last path are remembered, so the cost does not grow with the depth.
 * - A scan at the start, and notifications after that, find the other files.  Their contents are
 *   thus fetched, and copied into the store, before the device goes offline.
 *
 * The entry of a removed file stays as long as its directory: see rulefile_outlive().
 *
 * I1  levels[k] is the directory at the first levels[k].end bytes of path, as of the stamp.
 * I2  A file beyond NESTED_BYTES_MAX stays in the table only while its directory is one of those.
 *     Such a copy stays only until the next decision.
 */
#include "fuse/ignore/nested.h"
#include "base/cleanup.h"
#include "base/duration.h"
#include "base/hashtable.h"
#include "base/room.h"
#include "fuse/ignore/authors.h"
#include "fuse/ignore/rulecache.h"
#include "fuse/ignore/rulecopies.h"
#include "os/clock.h"
#include "replica/special/trash_path.h"
#include "replica/tree/query/holding.h"

#define FILE_OVERHEAD 256 /* bytes that each file counts towards NESTED_BYTES_MAX */
#define BUCKETS 1024
#define WATCH_WORDS 1024
#define MISPLACED_MAX 10
#define ANNOUNCE_MS (30 * DAY_MS) /* for users who never run "status" */

struct nested_file {
	struct hashtable_link link;
	struct inode_id key; /* its directory, or for a copy its own id */
	struct rulefile file;
	int64_t announce_until_ms;
	bool is_extra; /* I2 */
	bool is_copy; /* false until a file from the store has been found in the tree */
};

struct level {
	struct inode_id dir;
	size_t end;
	bool has_file, may_have_copies;
};

struct nested {
	struct trees *trees;
	struct hashtable files;
	size_t bytes;
	uint64_t revision;
	bool is_unsaved;
	_Atomic uint64_t watched[WATCH_WORDS]; /* one bit for each hash of a file's inode */

	/* The directories of the last path (I1). */
	struct wr path;
	struct level *levels;
	uint32_t depth, room;
	struct trees_stamp stamp;
	bool has_added; /* the table has got a file since */
	bool top_may_have_copies;
	struct wr copies; /* the struct nested_copy for that path */

	struct inode_id misplaced[MISPLACED_MAX]; /* directories that had a TREES_OWN_NAME */
	uint32_t misplaced_count;

	struct wr scan_cursor;
	bool is_scanned, scan_has_found;
	bool is_upgrade; /* until the first scan ends */
};

/* ---- the table ---- */

struct nested *nested_new(struct trees *t)
{
	struct nested *n = calloc(1, sizeof(*n));

	if (!n || hashtable_init(&n->files, BUCKETS, offsetof(struct nested_file, link))) {
		free(n);
		return NULL;
	}
	n->trees = t;
	return n;
}

static uint64_t hash_of(struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];

	return hash_xxh(ids_key(key, id), 0);
}

static struct nested_file *find(const struct nested *n, struct inode_id key)
{
	struct nested_file *f = hashtable_chain(&n->files, hash_of(key));

	while (f && !inode_equal(f->key, key))
		f = f->link.next;
	return f;
}

/* Returns NULL if there is no memory. */
static struct nested_file *add(struct nested *n, struct inode_id key)
{
	struct nested_file *f = calloc(1, sizeof(*f));

	assert(!find(n, key));
	if (!f)
		return NULL;
	f->key = key;
	f->announce_until_ms = n->is_upgrade ? clock_wall_ms() + ANNOUNCE_MS : 0;
	hashtable_insert(&n->files, f, hash_of(key));
	n->bytes += FILE_OVERHEAD;
	n->has_added = true;
	return f;
}

static void drop(struct nested *n, struct nested_file *f)
{
	assert(n->bytes >= FILE_OVERHEAD + f->file.text.len);
	n->bytes -= FILE_OVERHEAD + f->file.text.len;
	n->is_unsaved |= !f->is_extra;
	n->revision += f->is_copy && !f->is_extra;
	hashtable_remove(&n->files, f, hash_of(f->key));
	rulefile_fini(&f->file);
	free(f);
}

void nested_free(struct nested *n)
{
	struct hashtable_cursor cursor = {0};

	if (!n)
		return;
	for (struct nested_file *f; (f = hashtable_next(&n->files, &cursor));)
		drop(n, f);
	assert(n->bytes == 0);
	hashtable_free(&n->files);
	wr_fini(&n->path);
	wr_fini(&n->copies);
	wr_fini(&n->scan_cursor);
	free(n->levels);
	free(n);
}

bool nested_has_any(const struct nested *n)
{
	return n->files.count > 0;
}

uint64_t nested_revision(const struct nested *n)
{
	return n->revision;
}

bool nested_is_watched(const struct nested *n, struct inode_id inode)
{
	const uint64_t hash = hash_of(inode);

	return n->watched[hash / 64 % WATCH_WORDS] >> hash % 64 & 1;
}

static void watch(struct nested *n, struct inode_id inode)
{
	const uint64_t hash = hash_of(inode);

	n->watched[hash / 64 % WATCH_WORDS] |= UINT64_C(1) << hash % 64;
}

/* The caller holds the lock of the trees. */
static struct view *shared_view(struct nested *n)
{
	return trees_view(n->trees, INODE_ROOT);
}

/* Step to the next copy in a directory, as rulecopies_next() does. */
static bool next_copy(struct nested *n, struct inode_id dir, struct shown *copy)
{
	trees_lock(n->trees);
	const bool is_found =
		!trees_is_private(n->trees, dir) && rulecopies_next(shared_view(n), dir, copy);

	trees_unlock(n->trees);
	return is_found;
}

/* Write the path of a file with slashes and a NUL.  Returns false if it is in the trash or gone. */
static bool path_in(struct nested *n, struct inode_id dir, const char *name, struct wr *ret)
{
	wr_reset(ret);
	trees_lock(n->trees);
	const enum err e = trees_path(n->trees, dir, ret);

	trees_unlock(n->trees);
	if (e || trash_path_level(wr_view(ret)) != TRASH_OUTSIDE)
		return false;
	for (size_t i = 0; i < ret->len; i++)
		if (!ret->at[i])
			ret->at[i] = '/';
	wr_raw(ret, name, strlen(name) + 1);
	return !ret->bad;
}

static bool path_of(struct nested *n, const struct nested_file *f, struct wr *ret)
{
	struct shown copy;

	if (!f->is_copy)
		return path_in(n, f->key, IGNORE_FILE_NAME, ret);
	trees_lock(n->trees);
	const bool is_found = rulecopies_find(shared_view(n), f->key, &copy);

	trees_unlock(n->trees);
	return is_found && path_in(n, copy.at, (const char *)copy.name, ret);
}

/* Forget the directories of the last path that end after len bytes. */
static void cut_levels(struct nested *n, size_t len)
{
	while (n->depth && n->levels[n->depth - 1].end > len) {
		const struct level *level = &n->levels[--n->depth];
		struct nested_file *f = level->has_file ? find(n, level->dir) : NULL;

		if (f && f->is_extra)
			drop(n, f);
	}
	n->path.len = n->depth ? n->levels[n->depth - 1].end : 0;
}

static void read_file(struct nested *n, struct nested_file *f, const struct rulefile_version *v,
		      bool is_new)
{
	char problem[RULEFILE_PROBLEM_MAX];
	auto_wr path = {0};

	n->bytes -= f->file.text.len;
	const enum rulefile_change change = rulefile_update(&f->file, n->trees, v);

	n->bytes += f->file.text.len;
	if (change == RULEFILE_NEW_TEXT && !is_new)
		n->revision++;
	if (is_new || change == RULEFILE_NEW_TEXT)
		f->is_extra = n->bytes > NESTED_BYTES_MAX;
	if (is_new && f->is_copy && !f->is_extra)
		n->revision++;
	if (is_new || change != RULEFILE_SAME)
		n->is_unsaved |= !f->is_extra;
	if (rulefile_take_problem(&f->file, problem) && path_of(n, f, &path))
		rulefile_log(n->trees, (const char *)path.at, problem);
}

/* Drop the entry of a file that no longer counts. */
static void forget(struct nested *n, struct nested_file *f)
{
	n->revision += f->file.is_removed; /* Its rules have applied until now. */
	drop(n, f);
}

/* Bring the entry of a directory or a copy up to date.  *ret is NULL if there is no such file. */
static enum err update(struct nested *n, struct inode_id key, struct nested_file **ret)
{
	struct rulefile_version v = {0};
	struct nested_file *f = find(n, key);
	const bool is_new = !f;
	struct shown copy;

	*ret = NULL;
	trees_lock(n->trees);
	const bool is_dir = trees_is_itself(n->trees, key);
	const bool is_shown = is_dir && view_is_shown(trees_view(n->trees, key), key);

	if (is_dir)
		v = rulefile_find(n->trees, key, IGNORE_FILE_NAME);
	else if (rulecopies_find(shared_view(n), key, &copy))
		v = rulefile_version_of(n->trees, &copy);
	if (rulefile_exists(&v))
		watch(n, v.file); /* under the lock, so that no change is missed */
	trees_unlock(n->trees);
	if (!rulefile_exists(&v)) {
		if (f && is_shown && rulefile_outlive(&f->file, n->trees, key))
			*ret = f;
		else if (f)
			forget(n, f);
		return ERR_OK;
	}
	if (is_new && !(f = add(n, key)))
		return fail(ERR_NOMEM);
	f->is_copy = !is_dir;
	read_file(n, f, &v, is_new);
	*ret = f;
	return ERR_OK;
}

/* ---- rules for a path ---- */

/* Return the length of the remembered directories that are still right for a path. */
static size_t valid_prefix(struct nested *n, struct bytes path)
{
	size_t len = 0;

	for (size_t i = 0; i < n->path.len && i + 1 < path.len && n->path.at[i] == path.at[i]; i++)
		if (!path.at[i])
			len = i + 1;
	if (!trees_keeps_rule_files(n->trees, &n->stamp, (struct bytes){path.at, len}))
		return 0;
	return len;
}

/* Add the directories of a path that follow the remembered ones, as far as they exist. */
static enum err extend_levels(struct nested *n, struct bytes path)
{
	for (;;) {
		const struct inode_id parent = n->depth ? n->levels[n->depth - 1].dir : INODE_ROOT;
		const struct bytes name = bytes_text((const char *)path.at + n->path.len);
		const size_t end = n->path.len + name.len + 1;
		struct shown dir, file;

		if (end == path.len || name.len > NAME_BYTES_MAX)
			return ERR_OK;
		enum err e = trees_lookup(n->trees, parent, name, &dir);

		if (e || dir.type != TYPE_DIR)
			return e == ERR_NOENT ? ERR_OK : e;
		e = trees_lookup(n->trees, dir.id, bytes_text(IGNORE_FILE_NAME), &file);
		if (e && e != ERR_NOENT)
			return e;
		struct level *more = room_for_one(n->levels, n->depth, &n->room, sizeof(*more));

		if (!more)
			return fail(ERR_NOMEM);
		n->levels = more;
		wr_raw(&n->path, name.at, name.len + 1);
		if (n->path.bad)
			return fail(ERR_NOMEM);
		n->levels[n->depth++] = (struct level){
			dir.id, end, .has_file = !e || find(n, dir.id),
			.may_have_copies = !trees_is_private(n->trees, dir.id) &&
					   rulecopies_may_exist(shared_view(n), dir.id)};
	}
}

static void note_if_behind(struct nested_rules *result, const struct rulefile *file,
			   struct inode_id dir, const char *name)
{
	if (!file->error)
		return;
	if (result->behind && file->wait_until_usec <= result->behind->wait_until_usec)
		return;
	result->behind = file;
	result->behind_dir = dir;
	(void)snprintf(result->behind_name, sizeof(result->behind_name), "%s", name);
}

/* Empty the list of the last path's copies. */
static void forget_copies(struct nested *n)
{
	const struct nested_copy *copies = (const void *)n->copies.at;

	for (size_t k = 0; k < n->copies.len / sizeof(*copies); k++) {
		struct nested_file *f = find(n, copies[k].id);

		if (f && f->is_extra) /* I2 */
			drop(n, f);
	}
	wr_reset(&n->copies);
}

/* List the copies in the directory of the last layer. */
static enum err list_copies(struct nested *n, struct inode_id dir, const struct wr *layers,
			    struct nested_rules *result)
{
	if (layers->bad)
		return fail(ERR_NOMEM);
	const uint32_t layer = (uint32_t)(layers->len / sizeof(struct ignore_layer)) - 1;

	for (struct shown entry = {0}; next_copy(n, dir, &entry);) {
		struct nested_copy copy = {.layer = layer, .id = entry.id};
		struct nested_file *f;
		const enum err e = update(n, entry.id, &f);

		if (e)
			return e;
		if (!f) /* It has just been resolved. */
			continue;
		memcpy(copy.name, entry.name, entry.name_len);
		wr_raw(&n->copies, &copy, sizeof(copy));
		note_if_behind(result, &f->file, dir, copy.name);
	}
	return n->copies.bad ? fail(ERR_NOMEM) : ERR_OK;
}

static enum err add_layer(struct nested *n, const struct level *level, struct wr *layers,
			  struct nested_rules *result)
{
	struct nested_file *f = NULL;
	const enum err e = level->has_file ? update(n, level->dir, &f) : ERR_OK;

	if (e || (!f && !level->may_have_copies))
		return e;
	wr_raw(layers, &(struct ignore_layer){f ? f->file.list : NULL, level->end},
	       sizeof(struct ignore_layer));
	if (f)
		note_if_behind(result, &f->file, level->dir, IGNORE_FILE_NAME);
	return level->may_have_copies ? list_copies(n, level->dir, layers, result) : ERR_OK;
}

struct nested_rules nested_rules_for(struct nested *n, struct bytes path, struct wr *layers)
{
	struct nested_rules result = {0};

	if (!path.len)
		return result;
	forget_copies(n);
	trees_lock(n->trees);
	if (!trees_keeps_rule_files(n->trees, &n->stamp, (struct bytes){path.at, 0}))
		n->top_may_have_copies = rulecopies_may_exist(shared_view(n), INODE_ROOT);
	result.unchanged = valid_prefix(n, path);
	cut_levels(n, result.unchanged);
	enum err e = extend_levels(n, path);

	n->stamp = trees_stamp_now(n->trees);
	trees_unlock(n->trees);
	if (!e && n->top_may_have_copies)
		e = list_copies(n, INODE_ROOT, layers, &result);
	for (uint32_t k = 0; k < n->depth && !e; k++)
		e = add_layer(n, &n->levels[k], layers, &result);
	if (e) {
		cut_levels(n, 0);
		wr_reset(&n->path);
		layers->bad = true;
		return (struct nested_rules){0};
	}
	if (n->has_added)
		result.unchanged = 0;
	n->has_added = false;
	result.copies = (const void *)n->copies.at;
	result.copy_count = (uint32_t)(n->copies.len / sizeof(*result.copies));
	return result;
}

struct ignore *nested_list_of(const struct nested *n, const struct nested_copy *copy)
{
	const struct nested_file *f = find(n, copy->id);

	return f ? f->file.list : NULL;
}

bool nested_is_removed(const struct nested *n, size_t dir_len)
{
	for (uint32_t k = 0; k < n->depth; k++) {
		const struct nested_file *f =
			n->levels[k].end == dir_len ? find(n, n->levels[k].dir) : NULL;

		if (f)
			return f->file.is_removed;
	}
	return false;
}

/* ---- files of local rules in the wrong directory ---- */

static bool find_misplaced(struct nested *n, struct inode_id dir, struct shown *ret)
{
	trees_lock(n->trees);
	const enum err e = trees_lookup(n->trees, dir, bytes_text(TREES_OWN_NAME), ret);

	trees_unlock(n->trees);
	return !e;
}

static void note_misplaced(struct nested *n, struct inode_id dir)
{
	struct shown file;

	for (uint32_t i = 0; i < n->misplaced_count; i++)
		if (inode_equal(n->misplaced[i], dir))
			return;
	if (n->misplaced_count < MISPLACED_MAX && find_misplaced(n, dir, &file))
		n->misplaced[n->misplaced_count++] = dir;
}

void nested_each_misplaced(struct nested *n,
			   void (*visit)(void *arg, const char *path, bool is_foreign), void *arg)
{
	auto_wr path = {0};
	uint32_t left = 0;

	for (uint32_t i = 0; i < n->misplaced_count; i++) {
		const struct inode_id dir = n->misplaced[i];
		struct shown file;

		if (!find_misplaced(n, dir, &file))
			continue;
		n->misplaced[left++] = dir;
		if (path_in(n, dir, TREES_OWN_NAME, &path))
			visit(arg, (const char *)path.at,
			      authors_has_foreign_file(n->trees, &file, &(uint64_t){0}));
	}
	if (n->misplaced_count == MISPLACED_MAX && left < MISPLACED_MAX) /* There may be more. */
		nested_restart_scan(n);
	n->misplaced_count = left;
}

/* ---- all files ---- */

/* Update an entry that no decision is about.  Returns the entry, or NULL. */
static struct nested_file *visit_file(struct nested *n, struct inode_id key)
{
	struct nested_file *f;

	if (!find(n, key) && n->bytes + FILE_OVERHEAD > NESTED_BYTES_MAX)
		return NULL;
	if (update(n, key, &f) || !f)
		return NULL;
	if (!f->is_extra)
		return f;
	drop(n, f); /* I2 */
	return NULL;
}

static void visit_dir(struct nested *n, struct inode_id dir)
{
	for (struct shown copy = {0}; next_copy(n, dir, &copy);)
		(void)visit_file(n, copy.id);
	if (inode_equal(dir, INODE_ROOT)) /* rules.c has its files. */
		return;
	(void)visit_file(n, dir);
	note_misplaced(n, dir);
}

void nested_look(struct nested *n, struct inode_id inode)
{
	struct shown s;

	trees_lock(n->trees);
	const bool is_shown = !trees_find(n->trees, inode, 0, &s);

	trees_unlock(n->trees);
	if (is_shown)
		visit_dir(n, s.type == TYPE_DIR ? s.id : s.at);
	else
		(void)visit_file(n, inode);
}

bool nested_scan(struct nested *n, uint64_t max)
{
	struct host *shared = trees_host(n->trees, INODE_ROOT);
	const size_t before = n->files.count;
	enum err e = ERR_OK;

	if (n->is_scanned)
		return true;
	if (!n->scan_cursor.len)
		visit_dir(n, INODE_ROOT);
	for (uint64_t i = 0; i < max; i++) {
		struct inode_id dir;

		host_lock(shared);
		e = holding_next_dir(node_view(host_node(shared)), &n->scan_cursor, &dir);
		host_unlock(shared);
		if (e)
			break;
		visit_dir(n, dir);
	}
	n->scan_has_found |= n->files.count > before;
	if (!e)
		return false;
	/* An error ends the scan too.  The index reports its own failures. */
	n->revision += n->scan_has_found;
	n->is_unsaved |= n->is_upgrade;
	n->is_scanned = true;
	n->is_upgrade = n->scan_has_found = false;
	wr_fini(&n->scan_cursor);
	return true;
}

void nested_restart_scan(struct nested *n)
{
	wr_fini(&n->scan_cursor);
	n->is_scanned = false;
}

void nested_refresh(struct nested *n)
{
	struct hashtable_cursor cursor = {0};

	for (struct nested_file *f; (f = hashtable_next(&n->files, &cursor));)
		(void)visit_file(n, f->key);
}

bool nested_retry(struct nested *n, bool fetch)
{
	struct hashtable_cursor cursor = {0};
	bool is_complete = true;

	for (struct nested_file *f; (f = hashtable_next(&n->files, &cursor));) {
		/* A notice does not say which copy or directory has gone. */
		f = f->file.error || f->is_copy || f->file.is_removed ? visit_file(n, f->key)
								      : NULL;
		if (!f || !f->file.error)
			continue;
		is_complete = false;
		if (fetch)
			rulefile_fetch(&f->file, n->trees);
	}
	return is_complete;
}

void nested_each(struct nested *n, void (*visit)(void *arg, const struct nested_entry *entry),
		 void *arg)
{
	const int64_t now_ms = clock_wall_ms();
	struct hashtable_cursor cursor = {0};
	auto_wr path = {0};

	for (const struct nested_file *f; (f = hashtable_next(&n->files, &cursor));)
		if (!f->file.is_removed && path_of(n, f, &path))
			visit(arg,
			      &(struct nested_entry){(const char *)path.at, &f->file,
						     now_ms < f->announce_until_ms, f->is_copy});
}

void nested_announced(struct nested *n, const char *path)
{
	struct hashtable_cursor cursor = {0};
	auto_wr own = {0};

	for (struct nested_file *f; (f = hashtable_next(&n->files, &cursor));) {
		if (!f->announce_until_ms || !path_of(n, f, &own) ||
		    strcmp((const char *)own.at, path) != 0)
			continue;
		f->announce_until_ms = 0;
		n->is_unsaved = true;
	}
}

/* ---- the copy in the store ---- */

void nested_note_upgrade(struct nested *n)
{
	assert(!n->is_scanned);
	n->is_upgrade = true;
}

void nested_decode(struct nested *n, struct bytes saved)
{
	struct rd r = rulecache_open(saved);

	for (struct rulecache_entry entry; rulecache_next(&r, &entry);) {
		const struct rulefile_version v = {.inode = entry.inode,
						   .dot = entry.version,
						   .is_unsealed = inode_none(entry.inode)};

		if (find(n, entry.dir) || inode_equal(entry.dir, INODE_ROOT))
			continue;
		struct nested_file *f = add(n, entry.dir);

		if (!f || rulefile_set(&f->file, entry.text, &v))
			return; /* the files are read again */
		f->announce_until_ms = entry.announce_until_ms;
		n->bytes += entry.text.len;
	}
}

bool nested_is_unsaved(const struct nested *n)
{
	/* The absence of the copy marks an upgrade, so it is not written before the scan ends. */
	return n->is_unsaved && !n->is_upgrade;
}

void nested_encode(struct nested *n, struct wr *to)
{
	struct hashtable_cursor cursor = {0};

	for (const struct nested_file *f; (f = hashtable_next(&n->files, &cursor));) {
		const struct rulefile_version *v = &f->file.read;
		struct rulecache_entry entry = {.dir = f->key,
						.version = v->dot,
						.announce_until_ms = f->announce_until_ms,
						.text = wr_view(&f->file.text)};

		if (!v->is_unsealed)
			entry.inode = v->inode;
		if (!f->is_extra)
			rulecache_put(to, &entry);
	}
	rulecache_seal(to);
	n->is_unsaved = false;
}
