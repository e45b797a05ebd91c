// SPDX-License-Identifier: MIT
/*
 * working_set.c - keep the files that were used on this device recently up to date
 *
 * A use is recorded under the file's inode and under its location, because a file may be renamed
 * and an editor may put a new inode at its name.  When either row matches a file that has changed,
 * both are written for that file, with the time of the original use.  A use inside a git repository
 * is recorded under the repository's directory alone, and covers everything below it except the
 * files of git-lfs and git-annex.  git also reads each file of the work tree that has changed, so
 * the small files that other devices write there are fetched too, if they need no eviction.
 * Outside of work trees, an open marks its directory, and neighbour.h decides about the other
 * files.
 *
 * A background download (duty.h) examines each inode that another device has touched.  At the
 * start, a scan of the rows finds the downloads that were interrupted, and deletes expired rows.
 * The scan is repeated by the first use of each day.
 *
 * A writer stops batching its saves when a program waits for them (oplog/README.md).  A program
 * that finds a file already fetched sends no request, so the writer would not notice it. Therefore,
 * if the last fetched file is opened, the next block is requested as if that program were waiting.
 *
 * Rows: TABLE_USED 'i' inode           -> use
 *       TABLE_USED 'p' directory, name -> use
 *       TABLE_USED 'r' directory       -> use
 *       TABLE_USED 'd' directory       -> use: the last open of a file in it
 *       TABLE_USED 'f' directory       -> use: the first such open, until that expires
 *       TABLE_USED 'n' inode           -> use: the version that was wanted as a neighbour
 *       TABLE_USED 'b' directory       -> time (i64), bytes of neighbours on that day (u64)
 *
 * A use is its time (i64) and the inode and dot of the last version that needed no download.  In a
 * row 'n', the inode is zeros until the version has arrived.  A time of 0 means that the user has
 * evicted the file.  That row lasts as long as the file.  One more byte marks a use that is only a
 * creation.  The journal lacks it, so after a replay the file counts as opened, and stays.  It also
 * lacks the cost (u64) that may follow that byte: the bytes downloaded since the last open, by
 * which rewritten.h decides.
 *
 * I1  A download starts only if it fits into the free space, so it never causes an eviction that
 *     would make it necessary again.  Space is made only by evicting files outside the set.
 * I2  The journal has a file's first use of each day, so a rebuilt index loses less than a day.
 *     The rows 'b' are not in the journal, and the rows 'n' only from a new floor on.
 */
#include "replica/retention/working_set.h"
#include "base/duration.h"
#include "base/map.h"
#include "replica/db/schema.h"
#include "replica/retention/neighbour.h"
#include "replica/retention/rewritten.h"
#include "replica/special/repo.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/query/past.h"

#define EVICT_PAUSE_USEC (UINT64_C(10) * 1000 * 1000) /* an eviction walks the whole tree */
#define COMPLETE_FACTOR 16 /* times large_bytes: a project, but not the rest of a film */
#define SOURCE_BYTES_MAX (1u << 20) /* a larger file in a work tree is usually data */
#define SCAN_ROWS 256 /* in one step */
#define SAMPLE_CHUNKS 4096 /* of a version; the rest is assumed to be like them */
#define CHUNK_WORK 250 /* the cost of looking up a chunk, in the units of view_work() */
#define ENTRY_WORK 4000 /* of a journal entry; this bounds the entries of one step */
#define KEY_BYTES (2 + INODE_ID_LEN + NAME_BYTES_MAX)

enum row_kind {
	ROW_INODE = 'i',
	ROW_LOCATION = 'p',
	ROW_REPOSITORY = 'r',
	ROW_LAST_OPEN = 'd',
	ROW_FIRST_OPEN = 'f',
	ROW_NEIGHBOUR = 'n',
	ROW_BUDGET = 'b',
};

struct key {
	uint8_t at[KEY_BYTES];
	size_t len;
};

struct use {
	int64_t ms;
	struct inode_id inode;
	struct dot version;
	bool is_unopened; /* the file was created here, and has not been opened since */
	uint64_t cost_bytes; /* downloaded since the last open */
};

struct working_set {
	struct working_set_config config;
	struct kv *kv;
	struct view *view;
	struct duty *duty;
	struct working_set_policy policy; /* free_bytes goes down as blocks arrive */
	bool configured;
	bool has_rows;
	struct key scan; /* the last row that the scan has seen; empty if there is no scan */
	int64_t scan_day;
	uint64_t reserved; /* bytes of the downloads that have started since the duty was idle */
	struct map *deferred; /* inodes of the files that did not fit */
	bool retry_deferred;
	uint64_t needed; /* bytes that the deferred files need, and no eviction was asked for */
	uint64_t evict_usec; /* no eviction is asked for before */
	struct neighbour_run run;
	struct rewritten_policy rewrites;
	/* For each download since the duty was idle: inode -> key of its location.  A save may
	 * replace the inode before its download ends. */
	struct map *locations;
	struct map *rewritten; /* inodes of the outdated files that have reached the limit */
	int64_t review_ms; /* when to examine those again; 0: never */
	struct inode_id last_fetched; /* none once it has been opened */
	bool has_reader; /* it was opened, and no block has been wanted since */
	enum err error; /* of the duty's callback */
};

/* ---- rows ---- */

static struct key key_of(enum row_kind kind, struct inode_id id, struct bytes name)
{
	struct key key;
	struct wr w = {.at = key.at, .room = sizeof(key.at)};

	wr_u8(&w, TABLE_USED);
	wr_u8(&w, (uint8_t)kind);
	ids_key_inode(&w, id);
	wr_bytes(&w, name);
	key.len = w.len;
	return key;
}

static struct key inode_key(enum row_kind kind, struct inode_id id)
{
	return key_of(kind, id, bytes_text(""));
}

static struct key location_key(const struct shown *entry)
{
	return key_of(ROW_LOCATION, entry->at, (struct bytes){entry->name, entry->name_len});
}

static struct bytes key_bytes(const struct key *key)
{
	return (struct bytes){key->at, key->len};
}

static void write_use(struct wr *w, const struct use *use)
{
	wr_u64(w, (uint64_t)use->ms);
	wr_u64(w, use->inode.inc);
	wr_u64(w, use->inode.op);
	wr_u64(w, use->version.inc);
	wr_u64(w, use->version.op);
}

static struct use read_use(struct rd *r)
{
	struct use use = {0};

	use.ms = (int64_t)rd_u64(r);
	use.inode.inc = rd_u64(r);
	use.inode.op = rd_u64(r);
	use.version.inc = rd_u64(r);
	use.version.op = rd_u64(r);
	return use;
}

static bool is_recent(const struct working_set *set, int64_t ms)
{
	return set->policy.window_ms && ms > 0 &&
	       ms > set->config.step->wall_ms - set->policy.window_ms - HOUR_MS;
}

/* Return the use in a row.  Its time is 0 if the row is missing or unreadable. */
static struct use stored_use(struct working_set *set, const struct key *key)
{
	struct bytes value;

	if (kv_get(set->kv, key_bytes(key), &value))
		return (struct use){0};
	struct rd r = rd_of(value);
	struct use use = read_use(&r);

	use.is_unopened = rd_left(&r) && rd_u8(&r);
	use.cost_bytes = rd_left(&r) ? rd_u64(&r) : 0;
	return use;
}

/* Like stored_use(), but the time is also 0 if the use has expired. */
static struct use get_use(struct working_set *set, const struct key *key)
{
	const struct use use = stored_use(set, key);

	return is_recent(set, use.ms) ? use : (struct use){0};
}

static bool is_evicted(struct working_set *set, const struct key *key)
{
	struct bytes value;

	return !kv_get(set->kv, key_bytes(key), &value) && !stored_use(set, key).ms;
}

static enum err put_use(struct working_set *set, const struct key *key, const struct use *use)
{
	uint8_t value[WORKING_SET_USE_BYTES + 1 + sizeof(use->cost_bytes)];
	struct wr w = {.at = value, .room = sizeof(value)};

	write_use(&w, use);
	if (use->is_unopened || use->cost_bytes)
		wr_u8(&w, use->is_unopened);
	if (use->cost_bytes)
		wr_u64(&w, use->cost_bytes);
	set->has_rows = true;
	return kv_put(set->kv, key_bytes(key), wr_view(&w));
}

static void journal_use(struct working_set *set, const struct key *key, const struct use *use)
{
	size_t mark;
	struct wr *w = step_entry(set->config.step, J_USED, &mark);

	write_use(w, use);
	wr_raw(w, key->at + 1, key->len - 1);
	step_entry_end(set->config.step, mark);
	view_spend(set->view, ENTRY_WORK);
}

/* Replace the use in a row, which was old.  I2 */
static enum err update_use(struct working_set *set, const struct key *key, const struct use *old,
			   const struct use *use)
{
	if (old->ms == use->ms && inode_equal(old->inode, use->inode) &&
	    dot_compare(old->version, use->version) == 0 && old->is_unopened == use->is_unopened &&
	    old->cost_bytes == use->cost_bytes)
		return ERR_OK;
	if (old->ms / DAY_MS != use->ms / DAY_MS)
		journal_use(set, key, use);
	return put_use(set, key, use);
}

enum err working_set_replay(struct working_set *set, struct bytes body)
{
	struct rd r = rd_of(body);
	const struct use use = read_use(&r);
	struct key key = {.at = {TABLE_USED}, .len = 1 + rd_left(&r)};

	if (r.bad || key.len < 2 + INODE_ID_LEN || key.len > KEY_BYTES)
		return fail(ERR_DAMAGED);
	rd_copy(&r, key.at + 1, key.len - 1);
	return put_use(set, &key, &use);
}

/* ---- files ---- */

struct file { /* a file and what the rows say about it */
	struct shown entry;
	struct key keys[2];
	struct use rows[2];
	struct use use; /* the later of the two */
};

static bool is_open_use(const struct use *use)
{
	return use->ms && !use->is_unopened;
}

/* Read the rows of file->entry. */
static void read_rows(struct working_set *set, struct file *file)
{
	file->keys[0] = inode_key(ROW_INODE, file->entry.id);
	file->keys[1] = location_key(&file->entry);
	for (size_t i = 0; i < ARRAY_LEN(file->keys); i++)
		file->rows[i] = get_use(set, &file->keys[i]);
	file->use = file->rows[file->rows[1].ms > file->rows[0].ms];
	/* An editor's new file takes the name of one that was opened. */
	file->use.is_unopened &= !is_open_use(&file->rows[0]) && !is_open_use(&file->rows[1]);
	file->use.cost_bytes = MAX(file->rows[0].cost_bytes, file->rows[1].cost_bytes);
}

static enum err write_rows(struct working_set *set, const struct file *file)
{
	const enum err e = update_use(set, &file->keys[0], &file->rows[0], &file->use);

	return e ? e : update_use(set, &file->keys[1], &file->rows[1], &file->use);
}

/* Find the nearest directory at or above dir that has a recent row as a repository. */
static bool find_used_repository(struct working_set *set, struct inode_id dir, struct key *ret)
{
	const struct inode_id start = dir;

	for (uint32_t depth = 0; depth < HOLDING_DEPTH_MAX; depth++) {
		*ret = inode_key(ROW_REPOSITORY, dir);
		if (get_use(set, ret).ms)
			return !gitdir_in_large_store(set->view, start);
		if (!view_parent(set->view, dir, &dir))
			break;
	}
	return false;
}

/* Return true if dir is in the work tree of a repository that has a recent row. */
static bool is_in_used_work_tree(struct working_set *set, struct inode_id dir)
{
	struct shown entry;

	for (uint32_t depth = 0; depth < HOLDING_DEPTH_MAX; depth++) {
		if (!view_lookup(set->view, dir, bytes_text(REPO_DOT_GIT), &entry)) {
			const struct key key = inode_key(ROW_REPOSITORY, entry.id);

			return get_use(set, &key).ms != 0;
		}
		if (!view_parent(set->view, dir, &dir))
			break;
	}
	return false;
}

struct residency {
	uint64_t size, missing; /* bytes */
};

static struct residency residency_of(struct working_set *set, struct bytes manifest)
{
	struct mapping_count count = {0};
	struct manifest m;

	if (manifest_decode(manifest, &m))
		return (struct residency){0};
	const enum err e = mapping_count(set->kv, &m, SAMPLE_CHUNKS, &count);

	view_spend(set->view, CHUNK_WORK * MIN(m.size >> 16, (uint64_t)SAMPLE_CHUNKS));
	if (e != ERR_AGAIN)
		return (struct residency){m.size, m.size - count.here};
	const uint64_t missing = count.off - MIN(count.off, count.here);

	return (struct residency){m.size, missing + (m.size - count.off) / count.off * missing};
}

/* Return the bytes that are missing from the versions of a file, conflict copies included. */
static uint64_t missing_bytes(struct working_set *set, struct inode_id id)
{
	struct holding_file file = {0};
	const enum err e = holding_file(set->view, id, &file);
	struct rd r = rd_of(wr_view(&file.versions));
	uint64_t sum = 0;

	while (!e && rd_left(&r)) {
		const uint64_t missing = residency_of(set, rd_bytes(&r, rd_u32(&r))).missing;

		sum += MIN(missing, INT64_MAX - sum);
	}
	wr_fini(&file.versions);
	return sum;
}

/* Return false for a large download of a file of which programs here read only a part. */
static bool is_worth_fetching(struct working_set *set, const struct use *use, uint64_t missing)
{
	struct past_version version;

	if (missing <= set->policy.large_bytes || !use->version.inc) /* or it was created here */
		return true;
	if (past_content(set->view, use->inode, use->version, &version))
		return false;
	const struct residency r = residency_of(set, past_bytes(&version));

	past_version_fini(&version);
	return r.missing <= r.size / 2;
}

static struct dot version_of(struct working_set *set, struct inode_id id)
{
	struct view_attr attr;

	return view_stat(set->view, id, &attr) ? (struct dot){0} : attr.version;
}

static bool is_version(const struct use *use, struct inode_id id, struct dot version)
{
	return inode_equal(use->inode, id) && dot_compare(use->version, version) == 0;
}

/*
 * Return the bytes to fetch for a file that has a recent use.  If there are none, the visible
 * version becomes the version of file->use.
 */
static uint64_t bytes_to_fetch(struct working_set *set, struct file *file)
{
	const struct inode_id id = file->entry.id;
	const struct dot version = version_of(set, id);

	if (is_version(&file->use, id, version))
		return 0;
	const uint64_t missing = missing_bytes(set, id);

	if (missing && is_worth_fetching(set, &file->use, missing))
		return missing;
	file->use.inode = id;
	file->use.version = version;
	return 0;
}

static bool is_rewritten(const struct working_set *set, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes value;

	return map_get(set->rewritten, ids_key(key, id), &value);
}

/* ---- uses ---- */

static bool is_fresh(const struct working_set *set, const struct use *use)
{
	const int64_t now = set->config.step->wall_ms;

	return use->ms && use->ms <= now && now - use->ms < HOUR_MS;
}

/* Return true if it matters that the visible version is being opened: see is_worth_fetching(). */
static bool is_new_and_large(struct working_set *set, const struct use *use, struct inode_id file)
{
	struct view_attr attr;

	return !view_stat(set->view, file, &attr) && !is_version(use, file, attr.version) &&
	       manifest_size(attr.content) > set->policy.large_bytes;
}

static struct use last_open_in(struct working_set *set, struct inode_id dir)
{
	const struct key key = inode_key(ROW_LAST_OPEN, dir);

	return get_use(set, &key);
}

bool working_set_needs_use(struct working_set *set, struct inode_id file)
{
	struct key key = inode_key(ROW_INODE, file);
	struct shown entry;

	if (!set->policy.window_ms)
		return false;
	if (inode_equal(file, set->last_fetched))
		return true;
	struct use use = get_use(set, &key);

	if (use.cost_bytes)
		return true;
	if (use.ms && (!is_fresh(set, &use) || is_new_and_large(set, &use, file)))
		return true;
	if (view_find(set->view, file, &entry))
		return false;
	if (use.is_unopened)
		return version_of(set, file).inc != 0;
	if (use.ms)
		use = last_open_in(set, entry.at);
	else if (find_used_repository(set, entry.at, &key))
		use = get_use(set, &key);
	return !is_fresh(set, &use) || (use.is_unopened && version_of(set, file).inc);
}

/* Record an open in a directory, unless it seems to belong to a backup or a search. */
static enum err use_directory(struct working_set *set, struct inode_id dir)
{
	const struct key first = inode_key(ROW_FIRST_OPEN, dir),
			 last = inode_key(ROW_LAST_OPEN, dir);
	const struct use old = get_use(set, &last), use = {.ms = set->config.step->wall_ms};

	if (is_fresh(set, &old))
		return ERR_OK;
	if (!neighbour_run_admit(&set->run, set->config.step->now))
		return ERR_OK;
	const enum err e = old.ms ? ERR_OK : update_use(set, &first, &old, &use);

	return e ? e : update_use(set, &last, &old, &use);
}

static enum err use_repository(struct working_set *set, struct inode_id dir, bool is_creation)
{
	const struct key key = inode_key(ROW_REPOSITORY, dir);
	const struct use old = get_use(set, &key);
	const struct use use = {.ms = set->config.step->wall_ms,
				.is_unopened = is_creation && !is_open_use(&old)};

	if (is_fresh(set, &old) && old.is_unopened == use.is_unopened)
		return ERR_OK;
	const enum err e = update_use(set, &key, &old, &use);

	return e || old.ms ? e : duty_add(set->duty, dir);
}

enum err working_set_use(struct working_set *set, struct inode_id id)
{
	const int64_t now = set->config.step->wall_ms;
	struct inode_id repository;
	struct file file;

	if (!set->policy.window_ms || view_find(set->view, id, &file.entry))
		return ERR_OK;
	if (inode_equal(id, set->last_fetched)) {
		set->last_fetched = (struct inode_id){0, 0};
		set->has_reader = true;
	}
	if (set->has_rows && !set->scan.len && set->scan_day != now / DAY_MS)
		working_set_rescan(set);
	set->scan_day = now / DAY_MS;
	const bool is_creation = !version_of(set, id).inc;

	if (gitdir_enclosing(set->view, file.entry.at, &repository) &&
	    !gitdir_in_large_store(set->view, file.entry.at))
		return use_repository(set, repository, is_creation);
	read_rows(set, &file);
	const bool is_unopened = is_creation && !is_open_use(&file.use);

	/* A download that is pending must stay so: the program may be unable to read the file. */
	if (file.use.ms)
		(void)bytes_to_fetch(set, &file);
	else
		file.use = (struct use){.inode = id, .version = version_of(set, id)};
	if (!is_fresh(set, &file.use))
		file.use.ms = now;
	file.use.is_unopened = is_unopened;
	file.use.cost_bytes = 0;
	enum err e = write_rows(set, &file);

	if (!e && is_rewritten(set, id))
		e = duty_add(set->duty, id);
	if (e)
		return e;
	/* Creating a file reads nothing in its directory. */
	return is_creation ? ERR_OK : use_directory(set, file.entry.at);
}

enum err working_set_replay_change(struct working_set *set, struct inode_id id, int64_t ms)
{
	const struct key key = inode_key(ROW_INODE, id);
	struct use use = stored_use(set, &key);
	struct inode_id repository;
	struct shown entry;

	if ((ms <= 0 && !use.ms) || view_find(set->view, id, &entry) ||
	    gitdir_enclosing(set->view, entry.at, &repository))
		return ERR_OK;
	if (ms > 0)
		use = (struct use){
			.ms = MAX(ms, use.ms), .inode = id, .version = version_of(set, id)};
	const struct key location = location_key(&entry);
	const enum err e = put_use(set, &key, &use);

	return e ? e : put_use(set, &location, &use);
}

/* Return true if a key is that of a location, and nothing has that name. */
static bool is_name_gone(struct working_set *set, struct bytes key)
{
	struct rd r = rd_of(key);
	struct shown entry;

	(void)rd_u8(&r);
	if (rd_u8(&r) != ROW_LOCATION)
		return false;
	const struct inode_id dir = ids_rd_key_inode(&r);
	const enum err e = view_lookup(set->view, dir, rd_bytes(&r, rd_left(&r)), &entry);

	return e == ERR_NOENT || e == ERR_NOTDIR;
}

enum err working_set_forget_names(struct working_set *set, struct working_set_cursor *at)
{
	if (!at->len)
		*at = (struct working_set_cursor){.key = {TABLE_USED, ROW_LOCATION}, .len = 2};
	for (uint32_t rows = 0; rows < SCAN_ROWS; rows++) {
		struct bytes key, value;
		enum err e = kv_next_in(set->kv, (struct bytes){at->key, at->len}, 2, true, &key,
					&value);

		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
		if (key.len > sizeof(at->key))
			return fail(ERR_DAMAGED);
		memcpy(at->key, key.at, key.len);
		at->len = key.len;
		key.at = at->key;
		if (is_name_gone(set, key) && (e = kv_del(set->kv, key)))
			return e;
	}
	return ERR_AGAIN;
}

bool working_set_needs_entry(struct working_set *set, struct bytes body,
			     bool (*is_published_here)(void *arg, struct dot dot), void *arg)
{
	struct rd r = rd_of(body);
	const struct use use = read_use(&r);
	struct key key = {.at = {TABLE_USED}, .len = 1 + rd_left(&r)};
	struct view_attr attr;
	struct shown entry;

	if (r.bad || key.len < 2 + INODE_ID_LEN || key.len > KEY_BYTES)
		return true;
	memcpy(key.at + 1, r.at, key.len - 1);
	if (!use.ms) /* it ends a use that an own record may imply */
		return !is_name_gone(set, key_bytes(&key));
	if (stored_use(set, &key).ms / DAY_MS != use.ms / DAY_MS)
		return false;
	const enum row_kind kind = rd_u8(&r);

	if (kind == ROW_FIRST_OPEN || kind == ROW_LAST_OPEN) /* No record implies an open. */
		return true;
	const struct inode_id id = ids_rd_key_inode(&r);
	const enum err e = kind == ROW_LOCATION
				   ? view_lookup(set->view, id, rd_bytes(&r, rd_left(&r)), &entry)
				   : view_find(set->view, id, &entry);

	if (e || kind == ROW_REPOSITORY || view_stat(set->view, entry.id, &attr))
		return e != ERR_NOENT;
	const struct dot created = {entry.id.inc, entry.id.op};

	return attr.ctime_ns / 1000000 / DAY_MS < use.ms / DAY_MS ||
	       !is_published_here(arg, attr.version.inc ? attr.version : created);
}

enum err working_set_renamed(struct working_set *set, const struct place *to)
{
	struct file file;

	if (!set->has_rows || view_lookup(set->view, to->parent, to->name, &file.entry) ||
	    file.entry.type != TYPE_FILE)
		return ERR_OK;
	read_rows(set, &file);
	return file.use.ms ? write_rows(set, &file) : ERR_OK;
}

bool working_set_contains(struct working_set *set, struct inode_id id)
{
	struct file file;
	struct key key;

	if (!set->has_rows || view_find(set->view, id, &file.entry))
		return false;
	read_rows(set, &file);
	return file.use.ms || find_used_repository(set, file.entry.at, &key);
}

bool working_set_was_opened(struct working_set *set, struct inode_id id)
{
	struct file file;
	struct key key;

	if (!set->has_rows || view_find(set->view, id, &file.entry))
		return false;
	read_rows(set, &file);
	if (is_open_use(&file.use))
		return true;
	return find_used_repository(set, file.entry.at, &key) && !get_use(set, &key).is_unopened;
}

/* End the use in a row, if it has one. */
static enum err end_use(struct working_set *set, const struct key *key, bool may_journal)
{
	const struct use old = get_use(set, key), none = {0};

	if (!old.ms)
		return ERR_OK;
	return may_journal ? update_use(set, key, &old, &none) : put_use(set, key, &none);
}

/* Record the eviction of a file without a use, which could otherwise return as a neighbour. */
static enum err note_eviction(struct working_set *set, const struct file *file, bool may_journal)
{
	const struct use none = {0};

	if (!last_open_in(set, file->entry.at).ms || is_evicted(set, &file->keys[1]))
		return ERR_OK;
	if (may_journal)
		journal_use(set, &file->keys[1], &none);
	const enum err e = put_use(set, &file->keys[0], &none);

	return e ? e : put_use(set, &file->keys[1], &none);
}

enum err working_set_remove(struct working_set *set, struct inode_id id, bool may_journal)
{
	uint8_t buffer[INODE_ID_LEN];
	struct file file;

	if (!set->has_rows || view_find(set->view, id, &file.entry))
		return ERR_OK;
	(void)map_del(set->deferred, ids_key(buffer, id));
	(void)map_del(set->rewritten, ids_key(buffer, id));
	duty_forget(set->duty, id);
	read_rows(set, &file);
	struct key keys[3] = {file.keys[0], file.keys[1]};
	const size_t count = find_used_repository(set, file.entry.at, &keys[2]) ? 3 : 2;

	for (size_t i = 0; i < count; i++) {
		const enum err e = end_use(set, &keys[i], may_journal);

		if (e)
			return e;
	}
	return note_eviction(set, &file, may_journal);
}

/* ---- downloads ---- */

static uint64_t stored_bytes(uint64_t missing)
{
	return missing + missing / 64; /* blocks are larger than their contents */
}

static bool fits(const struct working_set *set, uint64_t missing)
{
	const uint64_t space = set->policy.free_bytes;

	return stored_bytes(missing) <= space - MIN(space, set->reserved);
}

enum err working_set_complete(struct working_set *set, struct inode_id id)
{
	struct file file;

	if (!set->has_rows || view_find(set->view, id, &file.entry))
		return ERR_NOENT;
	read_rows(set, &file);
	if (!file.use.ms) /* The set is turned off, or the user has evicted the file. */
		return ERR_NOENT;
	const uint64_t missing = missing_bytes(set, id);

	if (!missing || missing > COMPLETE_FACTOR * set->policy.large_bytes)
		return ERR_NOENT;
	if (!fits(set, missing))
		return ERR_NOENT;
	file.use.version = (struct dot){0}; /* No version is known to need no download. */
	const enum err e = write_rows(set, &file);

	return e ? e : duty_add(set->duty, id);
}

bool working_set_is_fetching(struct working_set *set, struct inode_id id)
{
	if (!working_set_state(set).fetching)
		return false;
	if (duty_has_failed(set->duty, id) || duty_is_postponed(set->duty, id))
		return false;
	return missing_bytes(set, id) > 0;
}

/* Reserve space for a download, or defer it.  I1 */
static bool reserve(struct working_set *set, struct inode_id id, uint64_t missing)
{
	const uint64_t bytes = stored_bytes(missing);
	uint8_t key[INODE_ID_LEN];

	if (fits(set, missing)) {
		set->reserved += bytes;
		return true;
	}
	if (map_put(set->deferred, ids_key(key, id), bytes_text("")))
		set->error = fail(ERR_NOMEM);
	/* One file does not displace most of the cache. */
	if (bytes <= set->policy.total_bytes / 2)
		set->needed += MIN(bytes, set->policy.total_bytes / 2 - set->needed);
	return false;
}

/* Return the bytes to fetch for a file without a use, because git may need it. */
static uint64_t bytes_for_git(struct working_set *set, const struct shown *entry)
{
	struct view_attr attr;

	if (view_stat(set->view, entry->id, &attr) ||
	    manifest_size(attr.content) > SOURCE_BYTES_MAX)
		return 0;
	const uint64_t missing = missing_bytes(set, entry->id);

	if (!missing || !fits(set, missing))
		return 0;
	if (!is_in_used_work_tree(set, entry->at) || gitdir_in_large_store(set->view, entry->at))
		return 0;
	return missing;
}

/* Return the bytes of neighbours that were wanted in a directory today. */
static uint64_t charged_today(struct working_set *set, struct inode_id dir)
{
	const struct key key = inode_key(ROW_BUDGET, dir);
	struct bytes value;

	if (kv_get(set->kv, key_bytes(&key), &value))
		return 0;
	struct rd r = rd_of(value);

	return (int64_t)rd_u64(&r) / DAY_MS == set->config.step->wall_ms / DAY_MS ? rd_u64(&r) : 0;
}

static enum err set_charged_today(struct working_set *set, struct inode_id dir, uint64_t bytes)
{
	const struct key key = inode_key(ROW_BUDGET, dir);
	uint8_t value[16];
	struct wr w = {.at = value, .room = sizeof(value)};

	wr_u64(&w, (uint64_t)set->config.step->wall_ms);
	wr_u64(&w, bytes);
	return kv_put(set->kv, key_bytes(&key), wr_view(&w));
}

/* Return the time since which a used directory has been in use, at most the window ago. */
static int64_t used_since_ms(struct working_set *set, struct inode_id dir)
{
	const struct key key = inode_key(ROW_FIRST_OPEN, dir);
	const int64_t window_start = set->config.step->wall_ms - set->policy.window_ms;

	return MAX(get_use(set, &key).ms, window_start);
}

/* Return true if an entry may be the temporary file of a save that will replace an evicted file.
 * Its name is then that of the evicted file with further extensions, and perhaps a leading dot. */
static bool may_replace_evicted(struct working_set *set, const struct shown *entry)
{
	const size_t start = entry->name[0] == '.';

	for (size_t end = start + 1; end < entry->name_len; end++) {
		if (entry->name[end] != '.')
			continue;
		const struct key key = key_of(ROW_LOCATION, entry->at,
					      (struct bytes){entry->name + start, end - start});

		if (is_evicted(set, &key))
			return true;
	}
	return false;
}

/* Find the bytes to fetch for a file without a use, because a file beside it was opened.  The duty
 * asks several times about one version, so a row says that it is charged, or has arrived. */
static enum err bytes_for_neighbour(struct working_set *set, const struct file *file, uint64_t *ret)
{
	const struct inode_id id = file->entry.id, dir = file->entry.at;
	const struct key key = inode_key(ROW_NEIGHBOUR, id);
	struct view_attr attr;

	*ret = 0;
	if (!last_open_in(set, dir).ms || set->config.is_held(set->config.duty.arg, id))
		return ERR_OK;
	struct use wanted = get_use(set, &key);
	const uint64_t missing = missing_bytes(set, id);

	if (view_stat(set->view, id, &attr))
		return ERR_OK;
	const uint64_t size = manifest_size(attr.content);
	const bool is_charged = wanted.ms && dot_compare(wanted.version, attr.version) == 0;

	if (!missing) {
		wanted.inode = id;
		return is_charged ? put_use(set, &key, &wanted) : ERR_OK;
	}
	const struct neighbour_facts facts = {
		.size = size,
		.missing = missing,
		.changed_ms = attr.ctime_ns / 1000000,
		.used_since_ms = used_since_ms(set, dir),
		.is_evicted = is_evicted(set, &file->keys[0]) || is_evicted(set, &file->keys[1]) ||
			      may_replace_evicted(set, &file->entry) ||
			      (is_charged && !inode_none(wanted.inode)),
		.fits = fits(set, missing),
		.is_charged = is_charged,
		.charged_today = charged_today(set, dir)};

	if (neighbour_judge(&facts) != NEIGHBOUR_FETCH)
		return ERR_OK;
	*ret = missing;
	if (is_charged)
		return ERR_OK;
	wanted = (struct use){.ms = set->config.step->wall_ms, .version = attr.version};
	const enum err e = put_use(set, &key, &wanted);

	return e ? e : set_charged_today(set, dir, facts.charged_today + missing);
}

/* Add a finished download to the cost of its file.  The duty examines the file next, which copies
 * the cost to the row of the inode. */
static void charge(void *arg, struct inode_id id, uint64_t bytes)
{
	struct working_set *set = arg;
	uint8_t buffer[INODE_ID_LEN];
	struct bytes location;
	struct key key;

	if (!map_get(set->locations, ids_key(buffer, id), &location))
		return;
	key.len = location.len;
	memcpy(key.at, location.at, location.len);
	struct use use = get_use(set, &key);

	use.cost_bytes += bytes;
	const enum err e = use.ms ? put_use(set, &key, &use) : ERR_OK;

	set->error = e ? e : set->error;
}

/* Let rewritten.h decide about a file that lacks contents.  Sets *missing to 0 if it must wait. */
static enum err limit_rewrites(struct working_set *set, struct file *file, uint64_t *missing)
{
	const struct inode_id id = file->entry.id;
	uint8_t buffer[INODE_ID_LEN];
	struct view_attr attr;

	if (view_stat(set->view, id, &attr))
		return ERR_OK;
	const int64_t changed_ms = attr.ctime_ns / 1000000;
	const struct rewritten_facts facts = {
		.cost_bytes = file->use.cost_bytes,
		.limit_bytes = set->rewrites.limit_bytes,
		.unchanged_ms = set->config.step->wall_ms - changed_ms,
		.is_held = set->config.is_held(set->config.duty.arg, id),
		.command_waits = set->rewrites.command_waits};
	const enum rewritten_reason reason = rewritten_judge(&facts);

	if (reason == REWRITTEN_HELD)
		return ERR_OK;
	if (reason != REWRITTEN_BELOW_LIMIT &&
	    map_put(set->rewritten, ids_key(buffer, id), bytes_text("")))
		return fail(ERR_NOMEM);
	if (reason != REWRITTEN_WAITS)
		return map_put(set->locations, ids_key(buffer, id), key_bytes(&file->keys[1]));
	const int64_t quiet_ms = changed_ms + REWRITTEN_QUIET_MS;

	set->review_ms = set->review_ms ? MIN(set->review_ms, quiet_ms) : quiet_ms;
	/* The download stays worth its size, even if the last version that was here expires. */
	file->use.version = (struct dot){0};
	*missing = 0;
	return ERR_OK;
}

/* Find the bytes to fetch for a file that has a recent use, and update its rows. */
static enum err bytes_for_use(struct working_set *set, struct file *file, uint64_t *ret)
{
	*ret = bytes_to_fetch(set, file);
	const enum err e = *ret ? limit_rewrites(set, file, ret) : ERR_OK;

	return e ? e : write_rows(set, file);
}

/* Decide whether the duty fetches a file or descends into a directory. */
static bool covers(void *arg, struct inode_id id)
{
	struct working_set *set = arg;
	uint8_t buffer[INODE_ID_LEN];
	uint64_t missing = 0;
	enum err e = ERR_OK;
	struct file file;
	struct key key;

	(void)map_del(set->deferred, ids_key(buffer, id));
	(void)map_del(set->rewritten, ids_key(buffer, id));
	if (!set->policy.window_ms || view_find(set->view, id, &file.entry))
		return false;
	if (file.entry.type != TYPE_FILE)
		return file.entry.type == TYPE_DIR &&
		       find_used_repository(set, file.entry.id, &key);
	read_rows(set, &file);
	if (find_used_repository(set, file.entry.at, &key)) {
		missing = missing_bytes(set, id);
	} else if (file.use.ms) {
		e = bytes_for_use(set, &file, &missing);
	} else {
		missing = bytes_for_git(set, &file.entry);
		if (!missing)
			e = bytes_for_neighbour(set, &file, &missing);
	}
	set->error = e ? e : set->error;
	return missing && !set->config.is_held(set->config.duty.arg, id) &&
	       reserve(set, id, missing);
}

static void relies(void *arg, const struct hash *name)
{
	const struct working_set *set = arg;

	set->config.relies(set->config.duty.arg, name);
}

static void on_wanted(void *arg, struct inode_id file, const struct hash *name)
{
	struct working_set *set = arg;

	if (set->has_reader)
		fetch_anticipate_read(set->config.duty.fetch, name);
	set->has_reader = false;
	set->last_fetched = file;
}

enum err working_set_touched(struct working_set *set, struct inode_id id)
{
	return set->has_rows && set->policy.window_ms ? duty_add(set->duty, id) : ERR_OK;
}

void working_set_stored(struct working_set *set, uint32_t bytes)
{
	set->policy.free_bytes -= MIN(set->policy.free_bytes, (uint64_t)bytes);
}

/* Return true if the row of an eviction still concerns a file.  id is the first part of its key. */
static bool needs_eviction_row(struct working_set *set, const struct key *key, struct inode_id id)
{
	struct shown entry;

	if (!set->policy.window_ms)
		return false;
	if (key->at[1] == ROW_LOCATION)
		return !is_name_gone(set, key_bytes(key));
	return key->at[1] == ROW_INODE && !view_find(set->view, id, &entry);
}

/* Delete the row at set->scan if it has expired.  Otherwise have its file examined. */
static enum err scan_row(struct working_set *set)
{
	const struct key *key = &set->scan;
	struct rd r = rd_of((struct bytes){key->at + 2, key->len - 2});
	const struct inode_id id = ids_rd_key_inode(&r);
	const struct step *s = set->config.step;
	struct use use = stored_use(set, key);
	struct shown entry;

	if (!use.ms && needs_eviction_row(set, key, id))
		return ERR_OK;
	/* The row stays until the clock can be trusted, because a jump may come back. */
	if (use.ms <= 0 || !is_recent(set, use.ms + s->expiry_lag_ms))
		return kv_del(set->kv, key_bytes(key));
	if (!is_recent(set, use.ms))
		return ERR_OK;
	/* A clock that was ahead must not keep the row for ever. */
	if (use.ms > s->wall_ms && !s->clock_is_behind) {
		use.ms = s->wall_ms;
		const enum err e = put_use(set, key, &use);

		if (e)
			return e;
	}
	if (key->at[1] == ROW_LAST_OPEN || key->at[1] == ROW_FIRST_OPEN || key->at[1] == ROW_BUDGET)
		return ERR_OK; /* Each neighbour that is still wanted has its own row. */
	if (key->at[1] != ROW_LOCATION)
		return duty_add(set->duty, id);
	if (view_lookup(set->view, id, rd_bytes(&r, rd_left(&r)), &entry))
		return ERR_OK;
	return duty_add(set->duty, entry.file);
}

static enum err scan_some(struct working_set *set)
{
	for (uint32_t i = 0; set->scan.len && i < SCAN_ROWS; i++) {
		struct bytes key, value;
		enum err e = kv_next_in(set->kv, key_bytes(&set->scan), 1, true, &key, &value);

		if (e || key.len > KEY_BYTES) {
			set->scan.len = 0;
			return e == ERR_NOENT ? ERR_OK : e;
		}
		memcpy(set->scan.at, key.at, key.len);
		set->scan.len = key.len;
		e = scan_row(set);
		if (e)
			return e;
	}
	return ERR_OK;
}

void working_set_rescan(struct working_set *set)
{
	static const struct key table = {.at = {TABLE_USED}, .len = 1};
	struct bytes key, value;

	set->has_rows = !kv_next_in(set->kv, key_bytes(&table), 1, true, &key, &value);
	set->scan_day = set->config.step->wall_ms / DAY_MS;
	if (set->has_rows && set->configured)
		set->scan = table;
}

static enum err examine_all(struct working_set *set, const struct map *inodes)
{
	struct bytes key = bytes_text(""), value;

	while (map_next(inodes, key, true, &key, &value)) {
		struct rd r = rd_of(key);
		const enum err e = duty_add(set->duty, ids_rd_key_inode(&r));

		if (e)
			return e;
	}
	return ERR_OK;
}

static enum err retry_deferred(struct working_set *set)
{
	set->retry_deferred = false;
	set->needed = 0;
	return examine_all(set, set->deferred);
}

static void forget_locations(struct working_set *set)
{
	uint8_t buffer[INODE_ID_LEN];
	struct bytes key, value;

	while (map_next(set->locations, bytes_text(""), true, &key, &value)) {
		memcpy(buffer, key.at, sizeof(buffer));
		(void)map_del(set->locations, BYTES_OF(buffer));
	}
}

/* The hour follows the folder's time, so that it also passes while this device is suspended. */
static uint64_t review_deadline(const struct working_set *set)
{
	const struct step *s = set->config.step;

	if (!set->review_ms)
		return UINT64_MAX;
	if (set->review_ms <= s->wall_ms)
		return 0;
	return s->now + (uint64_t)(set->review_ms - s->wall_ms) * 1000;
}

enum err working_set_work(struct working_set *set, uint64_t *ret_evict)
{
	struct step *step = set->config.step;
	enum err e = scan_some(set);

	*ret_evict = 0;
	if (!e && review_deadline(set) <= step->now) {
		set->review_ms = 0;
		e = examine_all(set, set->rewritten);
	}
	if (!e)
		e = duty_work(set->duty, step);
	if (!e)
		e = set->error;
	set->error = ERR_OK;
	if (e || duty_state(set->duty).busy)
		return e;
	/* Reservations are estimates.  Now the free space is known again. */
	set->retry_deferred |= set->reserved > 0;
	set->reserved = 0;
	forget_locations(set);
	if (set->retry_deferred)
		return retry_deferred(set);
	if (set->needed && set->evict_usec <= step->now) {
		*ret_evict = set->needed - MIN(set->needed, set->policy.free_bytes);
		set->needed = 0;
		set->evict_usec = step->now + EVICT_PAUSE_USEC;
	}
	return ERR_OK;
}

uint64_t working_set_deadline(const struct working_set *set)
{
	const uint64_t due =
		set->scan.len ? 0 : MIN(duty_deadline(set->duty), review_deadline(set));

	if (duty_state(set->duty).busy)
		return due;
	if (set->reserved || set->retry_deferred)
		return 0;
	return set->needed ? MIN(due, set->evict_usec) : due;
}

/* Return true if the limit is all that keeps a file in set->rewritten from being up to date. */
static bool waits_for_limit(struct working_set *set, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];
	struct shown entry;
	struct bytes value;

	if (!set->policy.window_ms || view_find(set->view, id, &entry))
		return false;
	if (set->config.is_held(set->config.duty.arg, id)) /* It has been pinned since. */
		return false;
	if (duty_has_failed(set->duty, id) || duty_is_postponed(set->duty, id))
		return false;
	if (map_get(set->deferred, ids_key(key, id), &value))
		return false;
	return missing_bytes(set, id) > 0; /* A command or a read may have fetched it. */
}

bool working_set_next_rewritten(struct working_set *set, struct inode_id *id)
{
	uint8_t buffer[INODE_ID_LEN];
	struct bytes key, value;

	while (map_next(set->rewritten, ids_key(buffer, *id), true, &key, &value)) {
		struct rd r = rd_of(key);

		*id = ids_rd_key_inode(&r);
		if (waits_for_limit(set, *id))
			return true;
	}
	return false;
}

void working_set_limit_rewrites(struct working_set *set, const struct rewritten_policy *policy)
{
	if (policy->command_waits && map_count(set->rewritten))
		set->review_ms = set->config.step->wall_ms;
	set->rewrites = *policy;
}

struct working_set_state working_set_state(const struct working_set *set)
{
	const struct duty_state duty = duty_state(set->duty);
	const bool connected = fetch_peers(set->config.duty.fetch);

	return (struct working_set_state){
		.fetching = connected &&
			    (duty.busy || set->scan.len || set->retry_deferred || set->needed),
		.unavailable = duty.failed + (connected ? 0 : duty.files),
		.no_space = map_count(set->deferred)};
}

/* ---- construction ---- */

struct working_set *working_set_new(const struct working_set_config *config)
{
	struct working_set *set = calloc(1, sizeof(*set));
	struct duty_config duty = config->duty;

	if (!set)
		return NULL;
	duty.arg = set;
	duty.purpose = METERED_PREFETCH;
	duty.covers = covers;
	duty.relies = relies;
	duty.fetched = charge;
	duty.wanted = on_wanted;
	set->config = *config;
	set->kv = duty.kv;
	set->view = duty.view;
	set->duty = duty_new(&duty);
	set->deferred = map_new();
	set->locations = map_new();
	set->rewritten = map_new();
	if (set->duty && set->deferred && set->locations && set->rewritten)
		return set;
	working_set_free(set);
	return NULL;
}

void working_set_free(struct working_set *set)
{
	if (!set)
		return;
	duty_free(set->duty);
	map_free(set->deferred);
	map_free(set->locations);
	map_free(set->rewritten);
	free(set);
}

struct duty *working_set_duty(struct working_set *set)
{
	return set->duty;
}

void working_set_configure(struct working_set *set, const struct working_set_policy *policy)
{
	const bool rescan = !set->configured || policy->window_ms != set->policy.window_ms;

	if (map_count(set->deferred) && (rescan || policy->free_bytes > set->policy.free_bytes))
		set->retry_deferred = true;
	set->policy = *policy;
	set->needed = MIN(set->needed, policy->total_bytes / 2);
	set->configured = true;
	if (!rescan)
		return;
	duty_retry(set->duty);
	working_set_rescan(set);
}
