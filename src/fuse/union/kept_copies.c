// SPDX-License-Identifier: MIT
/*
 * kept_copies.c - keep a copy of a small ignored file on this device: see kept_copies.h
 *
 * A new shared file is *watched* if its name matches (copyname.h) that of an ignored file in its
 * directory, or in the parent of a hidden directory.  The write that makes both equal moves it to
 * the ignored tree, and marks it (backups.h).  Comparing at the close would be too late: the kernel
 * reports that after the program has gone on, perhaps to replace the file, which publishes it.
 * A file that differs is not delayed.
 *
 * A program renews its own backup by copying the original again, which renews the mark.  Any other
 * contents are an edit.  A save that makes a new inode passes the mark on to that.
 *
 * I1  A file that has shared any bytes is never moved.
 */
#include "fuse/union/kept_copies.h"
#include "base/cleanup.h"
#include "codec/manifest.h"
#include "folder/jobs/hostpersonal.h"
#include "fuse/ignore/backups.h"
#include "fuse/ignore/builds.h"
#include "fuse/ignore/pathwalk.h"
#include "fuse/ignore/repository.h"
#include "fuse/union/cross.h"
#include "fuse/union/route.h"
#include "fuse/union/unionfs_checkouts.h"
#include "os/clock.h"
#include "os/report.h"
#include "replica/special/copyname.h"
#include "replica/special/toolfile.h"
#include <stdatomic.h>

/* Larger files are ignored for their size, and people copy them in order to share them. */
constexpr uint64_t ORIGINAL_BYTES_MAX = PERSONAL_BYTES_MAX;

struct kept_copies {
	_Atomic uint64_t watched[1021]; /* inode numbers, by their remainder */
	/* The first grows whenever a kept copy is made or seen.  The second is its value before the
	 * last search that found none.  While both are equal, git and saves are spared all work. */
	_Atomic uint64_t sightings, sightings_if_none;

	pthread_mutex_t lock; /* for saves; no lock is taken after it */
	struct save { /* a kept copy has just lost its name */
		uint64_t place, until_usec;
		struct backup_mark mark;
	} saves[7]; /* by their place */
};

struct kept_copies *kept_copies_new(void)
{
	struct kept_copies *k = calloc(1, sizeof(*k));

	if (!k)
		return nullptr;
	k->sightings = 1;
	(void)pthread_mutex_init(&k->lock, nullptr);
	return k;
}

void kept_copies_free(struct kept_copies *k)
{
	if (k)
		(void)pthread_mutex_destroy(&k->lock);
	free(k);
}

static bool has_none(const struct kept_copies *k)
{
	return k->sightings == k->sightings_if_none;
}

static struct bytes name_of(const struct shown *s)
{
	return (struct bytes){s->name, s->name_len};
}

static bool is_shared(struct unionfs *u, struct inode_id inode)
{
	return trees_host(u->trees, inode) == u->host;
}

/* Only the user's own rules share a copy.  "!.env.example" is a common line in the shared ones. */
static bool rules_decide(const struct ruling *r)
{
	return r->ignored || r->fixed || (r->file && strcmp(r->file, RULES_LOCAL) == 0);
}

static bool find_copy_mark(struct trees *t, struct inode_id file, struct bytes name,
			   struct backup_mark *ret)
{
	trees_lock(t);
	const bool is_marked = backups_find(t, file, name, ret);

	trees_unlock(t);
	return is_marked && ret->is_copy;
}

static void set_mark(struct unionfs *u, struct inode_id file, const struct backup_mark *mark)
{
	backups_mark(u->trees, file, mark);
	u->kept_copies->sightings++;
}

/* Hash the contents of a small file.  Returns false if it is empty or cannot be read.  Of a large
 * file, one byte more counts than an original can have. */
static bool hash_contents(struct trees *t, struct inode_id file, struct hash *ret)
{
	auto_wr contents = {};

	if (hostpersonal_read(trees_host(t, file), file, &contents) || !contents.len)
		return false;
	hash_blake(wr_view(&contents), ret);
	return true;
}

static bool is_same_hash(const struct hash *a, const struct hash *b)
{
	return bytes_equal(BYTES_OF(a->b), BYTES_OF(b->b));
}

/* ---- the search for originals ---- */

struct search {
	struct bytes name; /* of the possible copy */
	struct inode_id dirs[2]; /* of the ignored tree; {0, 0} if there is none */
	size_t index; /* in dirs */
	struct shown found;
};

/* Return true if the name of a shared directory starts with a dot, and get its parent. */
static bool is_hidden(struct trees *t, struct inode_id dir, struct inode_id *parent)
{
	uint8_t storage[256];
	auto_wr path = wr_start_in(storage, sizeof(storage));

	if (trees_path(t, dir, &path) || !path.len)
		return false;
	return rules_last_name(wr_view(&path)).at[0] == '.' &&
	       view_parent(trees_view(t, dir), dir, parent);
}

/* The caller holds the lock, here and in the next two functions. */
static void begin_search(struct trees *t, struct place copy, struct search *ret)
{
	struct inode_id parent;
	struct twins in;

	*ret = (struct search){.name = copy.name};
	if (trees_twins(t, copy.parent, &in) || inode_none(in.shared))
		return;
	ret->dirs[0] = in.private;
	if (is_hidden(t, in.shared, &parent) && !trees_twins(t, parent, &in))
		ret->dirs[1] = in.private;
}

/* Get the next entry of a directory that may match.  There can be thousands, such as "*.o". */
static bool next_candidate(struct trees *t, struct search *s)
{
	uint8_t after[NAME_BYTES_MAX];
	size_t len = s->found.name_len;
	const size_t excluded = copyname_excluded_prefix(s->name, name_of(&s->found));

	memcpy(after, s->found.name, len);
	if (excluded && excluded < len && after[excluded] != UINT8_MAX) {
		after[excluded] = UINT8_MAX;
		len = excluded + 1;
	}
	return !view_next(node_view(host_node(trees_private(t))), s->dirs[s->index],
			  (struct bytes){after, len}, &s->found);
}

/* Find the next ignored file whose name matches. */
static bool next_original(struct trees *t, struct search *s)
{
	for (; s->index < ARRAY_LEN(s->dirs); s->index++) {
		while (!inode_none(s->dirs[s->index]) && next_candidate(t, s))
			if (s->found.type == TYPE_FILE &&
			    copyname_matches(s->name, name_of(&s->found)))
				return true;
		s->found.name_len = 0;
	}
	return false;
}

static bool next_original_of_size(struct trees *t, struct search *s, uint64_t size)
{
	struct node_stat st;
	bool is_found = false;

	trees_lock(t);
	while (!is_found && next_original(t, s))
		is_found = !trees_stat(t, s->found.id, 0, &st) && st.size == size;
	trees_unlock(t);
	return is_found;
}

/* Return true if a file equals an original, and fill in the mark that says so. */
static bool find_equal_original(struct trees *t, const struct shown *file, uint64_t size,
				struct backup_mark *ret)
{
	struct hash original;
	struct search s;

	trees_lock(t);
	begin_search(t, (struct place){file->at, name_of(file)}, &s);
	trees_unlock(t);
	while (next_original_of_size(t, &s, size)) {
		if (inode_equal(s.found.id, file->id))
			continue;
		*ret = (struct backup_mark){.origin_len = s.found.name_len, .is_copy = true};
		memcpy(ret->origin, s.found.name, s.found.name_len);
		if (hash_contents(t, s.found.id, &original) &&
		    hash_contents(t, file->id, &ret->contents) &&
		    is_same_hash(&original, &ret->contents))
			return true;
	}
	return false;
}

/* ---- watched files ---- */

static _Atomic uint64_t *slot_of(struct unionfs *u, struct inode_id file)
{
	return &u->kept_copies->watched[ids_ino(file) % ARRAY_LEN(u->kept_copies->watched)];
}

static void watch(struct unionfs *u, struct inode_id file)
{
	*slot_of(u, file) = ids_ino(file);
}

static void unwatch(struct unionfs *u, struct inode_id file)
{
	(void)atomic_compare_exchange_strong(slot_of(u, file), &(uint64_t){ids_ino(file)}, 0);
}

static void watch_if_suspect(struct unionfs *u, struct place at, struct inode_id file)
{
	struct search s;

	if (unionfs_checkouts_is_running(u))
		return;
	trees_lock(u->trees);
	begin_search(u->trees, at, &s);
	const bool has_original = next_original(u->trees, &s);

	trees_unlock(u->trees);
	if (!has_original)
		return;
	/* A .env often equals its template, and saving that must not take it from the team. */
	if (route_is_made_again(u, at.parent, at.name))
		return;
	watch(u, file);
}

void kept_copies_opened(struct unionfs *u, struct inode_id file)
{
	struct bytes mark;

	if (is_shared(u, file))
		return;
	trees_lock(u->trees);
	const bool is_marked =
		!view_xattr(trees_view(u->trees, file), file, bytes_text(TREES_ORIGIN_KEY), &mark);

	trees_unlock(u->trees);
	if (is_marked)
		watch(u, file);
}

/* Return true if a watched file can still become a copy, and get its entry and its size. */
static bool may_become_copy(struct trees *t, struct inode_id file, struct shown *ret,
			    uint64_t *size)
{
	struct backup_mark mark;
	struct node_stat st;

	if (trees_find(t, file, 0, ret) || trees_stat(t, file, 0, &st))
		return false;
	*size = st.size;
	if (st.size > ORIGINAL_BYTES_MAX)
		return false;
	if (trees_is_private(t, file))
		return backups_find(t, file, name_of(ret), &mark) && mark.is_copy;
	return st.a.nlink == 1 && !(st.a.version.inc && manifest_size(st.a.content)); /* I1 */
}

static bool must_stay_shared(struct unionfs *u, const struct shown *file)
{
	auto_wr path = {};
	struct ruling r;

	if (bytes_equal(name_of(file), bytes_text(RULES_SHARED)))
		return true;
	trees_lock(u->trees);
	const enum err e = trees_path(u->trees, file->at, &path);

	trees_unlock(u->trees);
	wr_bytes(&path, name_of(file));
	wr_u8(&path, 0);
	if (e || path.bad)
		return false;
	/* Other devices would get a repository that lacks some of its files. */
	if (repository_find(u->trees, wr_view(&path), &(struct repository){}))
		return true;
	rules_judge_path(u->rules, wr_view(&path), false, false, &r);
	return !r.ignored && rules_decide(&r);
}

static void keep_here(struct unionfs *u, const struct shown *file, const struct backup_mark *mark)
{
	const enum context_lock_mode had = context_lock(u->turns, CONTEXT_UNLOCKED);
	struct shown moved;
	enum err e;

	cross_files_in_place(u, file, 1, &e);
	context_lock(u->turns, had);
	if (e) {
		report(REPORT_WARN,
		       "a copy of an ignored file is shared, because it cannot be moved: %s (store "
		       "%s)",
		       err_text(e), host_store(u->host));
		return;
	}
	trees_lock(u->trees);
	e = trees_lookup(u->trees, file->at, name_of(file), &moved);
	trees_unlock(u->trees);
	if (!e && !is_shared(u, moved.id))
		set_mark(u, moved.id, mark);
}

void kept_copies_written(struct unionfs *u, struct inode_id file)
{
	struct backup_mark mark;
	struct shown entry;
	uint64_t size = 0;

	if (*slot_of(u, file) != ids_ino(file))
		return;
	trees_lock(u->trees);
	const bool may_be_copy = may_become_copy(u->trees, file, &entry, &size);

	trees_unlock(u->trees);
	if (!may_be_copy)
		unwatch(u, file);
	if (!may_be_copy || !find_equal_original(u->trees, &entry, size, &mark))
		return;
	unwatch(u, file);
	if (!is_shared(u, file))
		set_mark(u, file, &mark);
	else if (!must_stay_shared(u, &entry))
		keep_here(u, &entry, &mark);
}

/* ---- saves ---- */

static struct save *save_at(struct unionfs *u, struct place at, uint64_t *place)
{
	*place = hash_xxh(at.name, ids_ino(at.parent));
	return &u->kept_copies->saves[*place % ARRAY_LEN(u->kept_copies->saves)];
}

/* Find the ignored entry with a name in a shared directory.  The caller holds the lock. */
static bool find_ignored(struct trees *t, struct place at, struct shown *ret)
{
	struct twins in;

	return !trees_twins(t, at.parent, &in) && !inode_none(in.private) &&
	       !view_lookup(node_view(host_node(trees_private(t))), in.private, at.name, ret);
}

static void note_leaving(struct unionfs *u, struct place at)
{
	struct backup_mark mark;
	struct shown file;
	uint64_t place;

	if (has_none(u->kept_copies) || !is_shared(u, at.parent))
		return;
	trees_lock(u->trees);
	const bool is_marked = find_ignored(u->trees, at, &file) &&
			       backups_find(u->trees, file.id, at.name, &mark);

	trees_unlock(u->trees);
	if (!is_marked || !mark.is_copy)
		return;
	struct save *save = save_at(u, at, &place);

	(void)pthread_mutex_lock(&u->kept_copies->lock);
	*save = (struct save){place, clock_usec() + TREES_WHITEOUT_MS * UINT64_C(1000), mark};
	(void)pthread_mutex_unlock(&u->kept_copies->lock);
}

static void pass_mark_on(struct unionfs *u, struct place at)
{
	struct backup_mark mark;
	struct shown file;
	uint64_t place;
	const struct save *save = save_at(u, at, &place);

	(void)pthread_mutex_lock(&u->kept_copies->lock);
	const bool is_save = save->place == place && clock_usec() < save->until_usec;

	if (is_save)
		mark = save->mark;
	(void)pthread_mutex_unlock(&u->kept_copies->lock);
	if (!is_save)
		return;
	trees_lock(u->trees);
	const bool is_file = find_ignored(u->trees, at, &file) && file.type == TYPE_FILE;

	trees_unlock(u->trees);
	if (!is_file || find_copy_mark(u->trees, file.id, at.name, &(struct backup_mark){}))
		return;
	set_mark(u, file.id, &mark);
	watch(u, file.id);
}

void kept_copies_before_naming(struct unionfs *u, const struct event *ev)
{
	if (!trees_private(u->trees))
		return;
	if (ev->kind == EV_UNLINK)
		note_leaving(u, (struct place){ev->name.dir, ev->name.name});
	if (ev->kind != EV_RENAME)
		return;
	note_leaving(u, (struct place){ev->rename.from_dir, ev->rename.from});
	note_leaving(u, (struct place){ev->rename.to_dir, ev->rename.to});
}

void kept_copies_after_naming(struct unionfs *u, const struct event *ev)
{
	if (!trees_private(u->trees))
		return;
	if (ev->kind == EV_RENAME)
		pass_mark_on(u, (struct place){ev->rename.to_dir, ev->rename.to});
	if (ev->kind != EV_MAKE || ev->make.what.type != TYPE_FILE)
		return;
	if (ev->make.what.unnamed || ev->make.sidecar)
		return;
	const struct place at = {ev->make.dir, ev->make.name};

	if (is_shared(u, ev->make.inode))
		watch_if_suspect(u, at, ev->make.inode);
	else
		pass_mark_on(u, at);
}

/* ---- queries ---- */

enum kept_kind kept_copies_judge(struct unionfs *u, struct inode_id file, struct bytes name,
				 const struct ruling *ruling)
{
	struct backup_mark mark;

	if (is_shared(u, file) || rules_decide(ruling))
		return KEPT_NONE;
	trees_lock(u->trees);
	const bool is_marked = backups_find(u->trees, file, name, &mark);

	trees_unlock(u->trees);
	if (!is_marked)
		return KEPT_NONE;
	if (!mark.is_copy)
		return ruling->file ? KEPT_NONE : KEPT_BACKUP;
	u->kept_copies->sightings++; /* It may have come back with an ignored directory. */
	return KEPT_COPY;
}

bool kept_copies_is_edited(struct unionfs *u, struct inode_id file, struct bytes path)
{
	const struct bytes name = rules_last_name(path);
	struct backup_mark mark;
	struct hash contents;
	struct ruling r;

	if (!find_copy_mark(u->trees, file, name, &mark))
		return false;
	if (toolfile_is(name, TOOLFILE_SCRATCH | TOOLFILE_BACKUP)) /* An editor has set it aside. */
		return false;
	rules_judge_path(u->rules, path, false, false, &r);
	if (rules_decide(&r))
		return false;
	return hash_contents(u->trees, file, &contents) && !is_same_hash(&contents, &mark.contents);
}

struct listing {
	struct unionfs *u;
	struct pathwalk walk;
	struct inode_id git_dir;
	struct wr *names;
};

/* A kept copy is in a shared directory, so only the twins of those are entered. */
static enum err list_entry(void *listing, const struct shown *entry)
{
	struct listing *l = listing;
	struct trees *t = l->u->trees;

	if (entry->type == TYPE_DIR) {
		trees_lock(t);
		const bool is_twin = trees_partner(t, entry->id, &(struct inode_id){});

		trees_unlock(t);
		return is_twin ? pathwalk_enter(&l->walk, entry->id) : ERR_OK;
	}
	if (!find_copy_mark(t, entry->id, name_of(entry), &(struct backup_mark){}))
		return ERR_OK;
	l->u->kept_copies->sightings++;
	if (!l->names) /* One is enough. */
		return ERR_CANCELED;
	if (!inode_equal(builds_git_dir_for(t, wr_view(&l->walk.path), &(size_t){}), l->git_dir))
		return ERR_OK;
	wr_bytes(l->names, name_of(entry));
	wr_u8(l->names, 0);
	return ERR_OK;
}

void kept_copies_list(struct unionfs *u, struct inode_id git_dir, struct wr *names)
{
	struct listing l = {.u = u, .git_dir = git_dir, .names = names};
	struct kept_copies *k = u->kept_copies;

	if (!trees_private(u->trees) || has_none(k))
		return;
	l.walk = (struct pathwalk){u->trees, .only_private = true, .visit = list_entry, .arg = &l};
	const uint64_t before = k->sightings;

	if (!pathwalk_enter(&l.walk, INODE_ROOT) && !pathwalk_run(&l.walk))
		k->sightings_if_none = before;
	pathwalk_free(&l.walk);
}

bool kept_copies_may_exist(struct unionfs *u)
{
	kept_copies_list(u, (struct inode_id){}, nullptr);
	return trees_private(u->trees) && !has_none(u->kept_copies);
}
