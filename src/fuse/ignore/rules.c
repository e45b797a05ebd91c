// SPDX-License-Identifier: MIT
/*
 * rules.c - see rules.h
 *
 * Each ruling looks first whether the files have changed, so a rule holds for the very next name.
 * But contents come on demand, and a device must be able to make files offline.  So a thread
 * fetches each new version of a shared file at once, and what was read last is kept in the store.
 *
 * As in git, the file of a deeper directory takes precedence, and nothing is shared below an
 * ignored directory.  The local file comes after all others.
 *
 * While a file has conflict copies, nobody has decided which side is right.  An entry that is new
 * or ignored is therefore also judged with each copy in the place of that file, and one verdict to
 * ignore it is enough.  A shared entry is not, so a copy never unshares.  Joining the texts instead
 * would let one side's "!" cancel the other side's lines.
 */
#include "fuse/ignore/rules.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "folder/hostcolleagues.h"
#include "folder/hostsleep.h"
#include "fuse/ignore/builds.h"
#include "fuse/ignore/builtin.h"
#include "fuse/ignore/namehistory.h"
#include "fuse/ignore/nested.h"
#include "fuse/ignore/repository.h"
#include "fuse/ignore/rulecopies.h"
#include "fuse/ignore/tracked.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/machine.h"
#include "os/report.h"
#include "os/thread.h"
#include "replica/special/envfile.h"
#include "replica/special/trash_path.h"
#include "store/suspect.h"
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>

#define LOOK_MS 10 /* the shortest time between two tries to read what is being fetched */
#define LOOK_MAX_MS 60000 /* the longest, for the thread */
#define NOTICES_MAX 256 /* changes that wait for the thread; more cause a scan */
#define SCAN_STEP 64 /* directories that are searched with the lock held */
#define SCAN_PAUSE_MS 2
#define SCAN_AT_ONCE 1024 /* so that a status is complete right after a small folder is mounted */
#define SAVE_REST_MS 1000 /* between two writes of FILES_NESTED_RULES */

enum { SHARED, LOCAL, LISTS };
static const char *const names[LISTS] = {RULES_SHARED, RULES_LOCAL};

struct notices { /* of changes to nested files */
	struct inode_id inodes[NOTICES_MAX]; /* for nested_look() */
	uint32_t count;
	bool needs_scan;
};
struct rules {
	struct trees *trees;
	struct host *shared;
	int store;
	struct inode_id watched; /* under the shared host's lock */
	_Atomic uint64_t arrivals; /* how often others have added or removed a nested file */
	_Atomic int64_t env_saves_since_ms; /* rules_end_env_saves() */

	pthread_mutex_t lock; /* taken before the hosts' */
	struct rulefile top[LISTS];
	uint64_t sums[LISTS]; /* of their text */
	bool is_name_free[LISTS]; /* at top_stamp, the top directory had no entry of that name */
	struct trees_stamp top_stamp;
	uint64_t kept; /* hash of what the store has */
	struct nested *nested;
	struct wr layers; /* the struct ignore_layer for the last path; bad: they are unknown */
	const struct nested_copy *copies; /* of their files */
	uint32_t copy_count;
	struct wr clear; /* the path of a directory that they do not ignore */
	uint64_t clear_edition;
	struct tracked tracked;

	pthread_t thread;
	bool has_thread;
	uint64_t saved_usec; /* of the thread */
	bool (*review)(void *arg); /* see rules_watch() */
	bool (*tend)(void *arg);
	void *review_arg;
	_Atomic bool needs_review;
	pthread_mutex_t wake_lock; /* taken after them */
	pthread_cond_t wake;
	bool woken, stop;
	struct notices notices;
};

static void keep(struct rules *r, struct bytes text)
{
	const uint64_t sum = hash_xxh(text, 0);

	if (sum != r->kept && !fdio_replace(r->store, FILES_RULES, text, 0600))
		r->kept = sum;
}

/* Find the two files of the top directory.  Most folders lack them, and every new name causes this
 * call.  The caller holds the lock, and that of the trees. */
static void find_top(struct rules *r, struct rulefile_version ret[LISTS])
{
	const bool has_same_names = trees_keeps_rule_files(r->trees, &r->top_stamp, bytes_text(""));

	for (int k = 0; k < LISTS; k++) {
		struct shown entry;

		ret[k] = (struct rulefile_version){};
		if (has_same_names && r->is_name_free[k])
			continue;
		const enum err e = trees_lookup(r->trees, INODE_ROOT, bytes_text(names[k]), &entry);

		r->is_name_free[k] = e == ERR_NOENT;
		if (!e)
			ret[k] = rulefile_version_of(r->trees, &entry);
	}
	r->top_stamp = trees_stamp_now(r->trees);
}

/* Read the two files of the top directory, if they have changed.  The caller holds the lock. */
static void refresh_top(struct rules *r)
{
	struct rulefile_version is[LISTS];
	char problem[RULEFILE_PROBLEM_MAX];

	trees_lock(r->trees);
	find_top(r, is);
	r->watched = is[SHARED].file;
	trees_unlock(r->trees);
	for (int k = 0; k < LISTS; k++) {
		struct rulefile *f = &r->top[k];
		const bool was_removed = f->is_removed;

		if (k == SHARED && !rulefile_exists(&is[k]) &&
		    rulefile_outlive(f, r->trees, INODE_ROOT)) {
			if (was_removed)
				continue;
			keep(r, wr_view(&f->text)); /* It may have been read only as a draft. */
			r->sums[k] = hash_xxh(wr_view(&f->text), LISTS);
			continue;
		}
		const enum rulefile_change change = rulefile_update(f, r->trees, &is[k]);

		if (change != RULEFILE_SAME || was_removed)
			r->sums[k] = f->text.len ? hash_xxh(wr_view(&f->text), (uint64_t)k) : 0;
		if (change != RULEFILE_SAME && k == SHARED && !is[k].is_unsealed)
			keep(r, wr_view(&f->text));
		if (rulefile_take_problem(f, problem))
			rulefile_log(r->trees, names[k], problem);
	}
}

static bool has_any(const struct rules *r)
{
	return !ignore_is_empty(r->top[SHARED].list) || !ignore_is_empty(r->top[LOCAL].list) ||
	       nested_has_any(r->nested);
}

bool rules_are_there(struct rules *r)
{
	pthread_mutex_lock(&r->lock);
	const bool any = has_any(r);
	pthread_mutex_unlock(&r->lock);
	return any;
}

/* ---- all files ---- */

/* Read the nested files that rules_changed() has noted.  The caller holds the lock. */
static void take_notices(struct rules *r)
{
	pthread_mutex_lock(&r->wake_lock);
	const struct notices notices = r->notices;

	r->notices.count = 0;
	r->notices.needs_scan = false;
	pthread_mutex_unlock(&r->wake_lock);
	if (notices.needs_scan)
		nested_restart_scan(r->nested);
	for (uint32_t i = 0; i < notices.count; i++)
		nested_look(r->nested, notices.inodes[i]);
}

/* The caller holds the lock. */
static void refresh_all(struct rules *r)
{
	refresh_top(r);
	take_notices(r);
	(void)nested_scan(r->nested, SCAN_AT_ONCE);
	nested_refresh(r->nested);
}

void rules_refresh(struct rules *r, bool find_all)
{
	pthread_mutex_lock(&r->lock);
	refresh_all(r);
	while (find_all && !nested_scan(r->nested, SCAN_STEP)) {
		pthread_mutex_unlock(&r->lock); /* programs create files meanwhile */
		pthread_mutex_lock(&r->lock);
	}
	pthread_mutex_unlock(&r->lock);
}

struct error_search {
	const char *mount;
	char *text;
};

/* Describe the problem of a file, unless the search already has one. */
static void describe_problem(void *error_search, const struct nested_entry *entry)
{
	const int path_max = RULES_ERROR_MAX - RULEFILE_PROBLEM_MAX - 2;
	const struct error_search *s = error_search;
	char problem[RULEFILE_PROBLEM_MAX];

	if (s->text[0] || entry->file->is_removed)
		return;
	if (!rulefile_problem(entry->file, problem)) {
		const uint32_t line = ignore_find_full_path(entry->file->list, s->mount);

		if (!line)
			return;
		(void)snprintf(
			problem, sizeof(problem),
			"line %u starts with the mount point; write the path from this file's "
			"directory",
			(unsigned)line);
	}
	(void)snprintf(s->text, RULES_ERROR_MAX, "%.*s: %s", path_max, entry->path, problem);
}

void rules_error(struct rules *r, const char *mount, char ret[RULES_ERROR_MAX])
{
	struct error_search s = {mount, ret};

	ret[0] = 0;
	pthread_mutex_lock(&r->lock);
	refresh_all(r);
	for (int k = 0; k < LISTS; k++)
		describe_problem(&s, &(struct nested_entry){.path = names[k], .file = &r->top[k]});
	nested_each(r->nested, describe_problem, &s);
	pthread_mutex_unlock(&r->lock);
}

struct listing {
	uint64_t count;
	struct wr *unannounced;
};

static void list_file(void *listing, const struct nested_entry *entry)
{
	struct listing *l = listing;

	if (entry->is_copy)
		return;
	l->count++;
	if (entry->is_unannounced)
		wr_raw(l->unannounced, entry->path, strlen(entry->path) + 1);
}

uint64_t rules_list_nested(struct rules *r, struct wr *unannounced)
{
	struct listing listing = {.unannounced = unannounced};

	pthread_mutex_lock(&r->lock);
	nested_each(r->nested, list_file, &listing);
	pthread_mutex_unlock(&r->lock);
	return listing.count;
}

void rules_each_misplaced(struct rules *r,
			  void (*visit)(void *arg, const char *path, bool is_foreign), void *arg)
{
	pthread_mutex_lock(&r->lock);
	nested_each_misplaced(r->nested, visit, arg);
	pthread_mutex_unlock(&r->lock);
}

/* ---- rulings ---- */

struct fetch_wait { /* a file that cannot be read, at the last attempt */
	struct rules *rules;
	struct inode_id dir;
	char name[NAME_BYTES_MAX + 1];
	struct rulefile_version version;
	uint64_t until_usec;
	uint64_t local_bytes;
};

/* Return true if another attempt may succeed.  Reading is a step of the folder, so an attempt on
 * every wake-up would cause the next wake-up. */
static bool has_advanced(void *arg)
{
	struct fetch_wait *wait = arg;
	struct rules *r = wait->rules;
	struct host_residency here;

	trees_lock(r->trees);
	const struct rulefile_version now = rulefile_find(r->trees, wait->dir, wait->name);

	trees_unlock(r->trees);
	if (!inode_equal(now.inode, wait->version.inode) ||
	    dot_compare(now.dot, wait->version.dot) != 0)
		return true;
	if (host_residency(r->shared, now.inode, wait->until_usec, &here))
		return false;
	const bool has_more = here.local != wait->local_bytes;

	wait->local_bytes = here.local;
	return has_more;
}

static void add_top_layer(struct rules *r, int k)
{
	wr_raw(&r->layers, &(struct ignore_layer){r->top[k].list, 0}, sizeof(struct ignore_layer));
}

/* Read the files that apply to a path into r->layers.  Returns false if one of them is behind, and
 * describes it in *wait.  The caller holds the lock. */
static bool gather_layers(struct rules *r, struct bytes path, struct fetch_wait *wait)
{
	const struct rulefile *top = &r->top[SHARED];

	refresh_top(r);
	wr_reset(&r->layers);
	add_top_layer(r, SHARED);
	struct nested_rules found = nested_rules_for(r->nested, path, &r->layers);

	add_top_layer(r, LOCAL);
	r->copies = found.copies;
	r->copy_count = found.copy_count;
	r->clear.len = MIN(r->clear.len, found.unchanged);
	if (top->error && (!found.behind || top->wait_until_usec > found.behind->wait_until_usec)) {
		found.behind = top;
		found.behind_dir = INODE_ROOT;
		memcpy(found.behind_name, RULES_SHARED, sizeof(RULES_SHARED));
	}
	if (!found.behind)
		return true;
	wait->dir = found.behind_dir;
	memcpy(wait->name, found.behind_name, sizeof(wait->name));
	wait->version = found.behind->absent;
	wait->until_usec = found.behind->wait_until_usec;
	return false;
}

/* Takes the lock. */
static void begin_ruling(struct rules *r, struct bytes path, struct ruling *ret)
{
	struct fetch_wait wait = {.rules = r, .local_bytes = UINT64_MAX};

	pthread_mutex_lock(&r->lock);
	*ret = (struct ruling){.behind = !gather_layers(r, path, &wait)};
	const uint64_t deadline = ret->behind ? wait.until_usec : 0;

	for (uint64_t now; ret->behind && (now = clock_usec()) < MIN(wait.until_usec, deadline);) {
		const struct eventcount_limits limits = {.timeout_ms = (deadline - now) / 1000 + 1,
							 .rest_ms = LOOK_MS};
		const struct inode_id awaited = wait.version.inode;

		pthread_mutex_unlock(&r->lock);
		(void)hostsleep_wait(r->shared, limits, has_advanced, &wait);
		pthread_mutex_lock(&r->lock);
		ret->behind = !gather_layers(r, path, &wait);
		if (!inode_equal(wait.version.inode, awaited))
			wait.local_bytes = UINT64_MAX;
		if (machine_is_suspending())
			break;
	}
	ret->any = has_any(r);
	ret->edition =
		(r->sums[SHARED] ^ r->sums[LOCAL]) + nested_revision(r->nested) + r->arrivals;
	if (ret->edition != r->clear_edition)
		wr_reset(&r->clear);
	r->clear_edition = ret->edition;
}

static struct ignore_layers layers_of(const struct rules *r)
{
	return (struct ignore_layers){(const void *)r->layers.at,
				      (uint32_t)(r->layers.len / sizeof(struct ignore_layer))};
}

static bool is_list(struct bytes path, int k)
{
	return bytes_equal(path, (struct bytes){(const uint8_t *)names[k], strlen(names[k]) + 1});
}

/* Return the length of the directories that a path has in common with r->clear. */
static size_t clear_prefix(const struct rules *r, struct bytes path)
{
	size_t len = 0;

	for (size_t i = 0; i < r->clear.len && i + 1 < path.len && r->clear.at[i] == path.at[i];
	     i++)
		if (!path.at[i])
			len = i + 1;
	return len;
}

enum subject { EXISTING, NEW, NEW_IN_IGNORED_DIR };

/*
 * Return true if a path that m ignores is in a repository that is to be shared as a whole.  One
 * that is split already goes on by the plain rules: its new files may repeat what the ignored ones
 * hold.
 */
static bool is_in_whole_repository(struct rules *r, struct bytes path, enum subject subject,
				   const struct ignore_match *m, struct repository *repo)
{
	if (subject == NEW_IN_IGNORED_DIR || !repository_find(r->trees, path, repo))
		return false;
	if (subject == EXISTING || inode_none(repo->dir.shared))
		return m->name_at >= repo->end;
	return !repository_is_split(r->trees, repo, path, layers_of(r));
}

/* Return true if a match is for a file of rules itself, and not for a directory above it. */
static bool is_about_rule_file(struct bytes path, bool is_dir, const struct ignore_match *m)
{
	assert(path.at && m->name_at < path.len);
	const struct bytes rest = {path.at + m->name_at, path.len - m->name_at};
	const struct bytes name = bytes_text((const char *)rest.at);

	if (is_dir || name.len + 1 < rest.len)
		return false;
	return is_list(rest, SHARED) || rulecopies_is_name(name);
}

static void match_lists(struct rules *r, struct bytes path, bool is_dir, enum subject subject,
			struct ruling *ret)
{
	const struct ignore_layers layers = layers_of(r);
	struct repository repo;
	struct ignore_match m;

	/* The directories "files" and "info" themselves follow the rules. */
	ret->trash = trash_path_level(path) >= (is_dir ? TRASH_ENTRY : TRASH_BIN);
	ret->ignored = ret->trash || is_list(path, LOCAL);
	ret->fixed = ret->ignored || is_list(path, SHARED);
	if (ret->fixed || !ret->any)
		return;
	ret->ignored = ignore_match_after(layers, path, clear_prefix(r, path), is_dir, &m);
	wr_reset(&r->clear);
	wr_raw(&r->clear, path.at, m.name_at); /* without memory it stays empty */
	if (ret->ignored && is_in_whole_repository(r, path, subject, &m, &repo))
		ret->ignored = ignore_match_inside(layers, path, repo.end, is_dir, &m);
	if (!m.line)
		return;
	const bool is_local = m.layer == layers.count - 1;

	/* With "*" or ".*", the other devices would otherwise lack the rules. */
	if (!is_local && is_about_rule_file(path, is_dir, &m)) {
		ret->ignored = false;
		return;
	}
	ret->file = names[is_local ? LOCAL : SHARED];
	ret->file_dir_len = layers.at[m.layer].dir_len;
	ret->is_file_removed =
		!is_local && (m.layer ? nested_is_removed(r->nested, ret->file_dir_len)
				      : r->top[SHARED].is_removed);
	ret->line = m.line;
	ret->line_names_entry = m.name_at + rules_last_name(path).len + 1 == path.len;
	(void)snprintf(ret->pattern, sizeof(ret->pattern), "%.*s", (int)m.pattern.len,
		       (const char *)m.pattern.at);
}

static bool is_in_ignored_tree(struct trees *t, struct bytes path)
{
	struct trees_entry entry;

	trees_lock(t);
	const bool is_ignored = !trees_walk(t, path, &entry) && entry.private;

	trees_unlock(t);
	return is_ignored;
}

/* Match with a conflict copy in the place of its file.  *ret changes only if that ignores
 * the path. */
static void match_copy(struct rules *r, struct bytes path, bool is_dir, enum subject subject,
		       const struct nested_copy *copy, struct ruling *ret)
{
	assert(copy->layer + 1 < layers_of(r).count); /* The last one is the local file. */
	struct ignore_layer *layer = (struct ignore_layer *)(void *)r->layers.at + copy->layer;
	struct ignore *const own = layer->list;
	struct ruling other = *ret;

	layer->list = nested_list_of(r->nested, copy);
	wr_reset(&r->clear); /* It is right only for the files themselves. */
	match_lists(r, path, is_dir, subject, &other);
	wr_reset(&r->clear);
	layer->list = own;
	if (!other.ignored)
		return;
	*ret = other;
	memcpy(ret->copy, copy->name, sizeof(ret->copy));
	ret->copy_dir_len = layer->dir_len;
	ret->is_file_removed = false;
	ret->is_line_of_copy = ret->file == names[SHARED] && ret->file_dir_len == layer->dir_len;
}

static void match_copies(struct rules *r, struct bytes path, bool is_dir, enum subject subject,
			 struct ruling *ret)
{
	if (!r->copy_count || ret->ignored || ret->fixed)
		return;
	if (subject == EXISTING && !is_in_ignored_tree(r->trees, path)) /* It never unshares. */
		return;
	for (uint32_t k = 0; k < r->copy_count && !ret->ignored; k++)
		match_copy(r, path, is_dir, subject, &r->copies[k], ret);
}

/* The lists come first, so that "peerfs ignore apply" can unshare a tree that a line names. */
static void match(struct rules *r, struct bytes path, bool is_dir, enum subject subject,
		  struct ruling *ret)
{
	match_lists(r, path, is_dir, subject, ret);
	match_copies(r, path, is_dir, subject, ret);
	if (ret->ignored)
		return;
	ret->builtin = builtin_tree_rule(r->trees, path, is_dir);
	if (!ret->builtin)
		return;
	ret->ignored = ret->fixed = true;
	ret->file = NULL;
}

/* Return true if a line with "!" names a build directory. */
static bool has_exception(const struct rules *r, struct bytes path, const struct build_dir *dir)
{
	struct ignore_match m;

	return !ignore_match_after(layers_of(r), (struct bytes){path.at, dir->end}, dir->start,
				   true, &m) &&
	       m.line;
}

/* A new directory is shared as a whole if git tracks anything in it. */
static bool is_tracked(struct rules *r, struct bytes path, const struct build_dir *dir)
{
	const struct bytes subject = {path.at, dir->exists ? path.len : dir->end};

	return tracked_has(&r->tracked, r->trees, dir->git_dir,
			   text_after(subject, dir->work_tree_end));
}

void rules_list_tracked(struct rules *r, struct inode_id git_dir, struct wr *files)
{
	pthread_mutex_lock(&r->lock);
	wr_bytes(files, tracked_list(&r->tracked, r->trees, git_dir));
	pthread_mutex_unlock(&r->lock);
}

void rules_list_last_tracked(struct rules *r, struct inode_id git_dir, struct wr *files)
{
	pthread_mutex_lock(&r->lock);
	wr_bytes(files, tracked_list_last(&r->tracked, r->trees, git_dir));
	pthread_mutex_unlock(&r->lock);
}

bool rules_index_lacks(struct rules *r, struct inode_id git_dir, const char *path)
{
	pthread_mutex_lock(&r->lock);
	const bool lacks = tracked_lacks(&r->tracked, r->trees, git_dir, path);

	pthread_mutex_unlock(&r->lock);
	return lacks;
}

/* Apply the rule for build directories to a path that nothing else ignores. */
static void match_build_dirs(struct rules *r, struct bytes path, bool is_dir, struct ruling *ret)
{
	struct build_dir dir = {.end = 0};

	if (ret->ignored || ret->fixed)
		return;
	do {
		if (!builds_find(r->trees, path, is_dir, dir.end, &dir))
			return;
	} while (has_exception(r, path, &dir));
	if (!inode_none(dir.git_dir) && is_tracked(r, path, &dir)) {
		ret->build = RULING_BUILD_TRACKED;
		return;
	}
	ret->build = dir.end == path.len ? RULING_BUILD_DIR : RULING_BUILD_OUTPUT;
	ret->ignored = true;
	ret->builtin = BUILDS_RULE;
	ret->file = NULL;
}

struct bytes rules_last_name(struct bytes path)
{
	const uint8_t *end = path.len ? memrchr(path.at, 0, path.len - 1) : NULL;

	return path.len ? bytes_text((const char *)(end ? end + 1 : path.at)) : path;
}

/* Apply the rule for ".env" to a path that nothing else ignores. */
static void match_env_files(struct rules *r, struct bytes path, bool is_dir, struct ruling *ret)
{
	if (ret->ignored || ret->fixed || is_dir || !envfile_is_name(rules_last_name(path)))
		return;
	const enum colleagues colleagues = hostcolleagues_get(r->shared);
	const struct envfile_facts facts = {
		.has_colleagues = hostcolleagues_may_read(colleagues),
		.was_personal =
			colleagues == COLLEAGUES_FORMER && namehistory_was_local(r->trees, path),
		.has_exception = ret->file == names[LOCAL],
		.is_local = is_in_ignored_tree(r->trees, path),
		.was_shared = namehistory_was_shared(r->trees, path, r->env_saves_since_ms)};

	if (envfile_decide(&facts) != ENVFILE_LOCAL)
		return;
	if (colleagues == COLLEAGUES_UNKNOWN) { /* It waits as for a rule file. */
		ret->behind = true;
		return;
	}
	ret->ignored = ret->is_personal = true;
	ret->has_shared_exception = ret->file != nullptr;
	ret->builtin = ENVFILE_RULE;
	ret->file = NULL;
}

/* Return true if a file would be personal without the shared line that names it. */
static bool is_personal_by_name(struct rules *r, struct bytes path, const struct ruling *ruling)
{
	struct ruling without = {};

	if (!ruling->ignored || ruling->file != names[SHARED] || !ruling->line_names_entry)
		return false;
	if (!envfile_is_name(rules_last_name(path)) || builtin_tree_rule(r->trees, path, false))
		return false;
	match_build_dirs(r, path, false, &without);
	match_env_files(r, path, false, &without);
	return without.is_personal;
}

/* Return true if a new file must wait for a rule file that cannot be read. */
static bool is_undecided(struct rules *r, struct bytes path, const struct ruling *ruling)
{
	if (!ruling->behind || ruling->ignored || ruling->fixed)
		return false;
	if (bytes_equal(rules_last_name(path), bytes_text(RULES_SHARED)))
		return false;
	/* Other devices would get a repository that lacks some of its files. */
	return !repository_find(r->trees, path, &(struct repository){0});
}

/* Such a directory keeps its new entries ignored even if no rule matches it any more. */
static bool is_ignored_dir(struct trees *t, struct inode_id dir)
{
	struct inode_id partner;
	struct twins in;

	return trees_is_private(t, dir) && !trees_twins(t, dir, &in) && inode_none(in.shared) &&
	       !trees_partner(t, dir, &partner);
}

/* Complete the ruling for a new name with the rules that nobody has written. */
static void match_guesses(struct rules *r, struct bytes path, bool is_dir, bool is_in_ignored_dir,
			  struct ruling *ret)
{
	if (is_in_ignored_dir) {
		ret->ignored = true;
		return;
	}
	match_build_dirs(r, path, is_dir, ret);
	match_env_files(r, path, is_dir, ret);
	ret->is_undecided = !is_dir && is_undecided(r, path, ret);
}

/* Complete it for a name that git checks out.  Other devices would commit the deletion of such a
 * file, so only a line of an existing rule file keeps it here. */
static void match_checkout(struct rules *r, struct bytes path, bool is_in_ignored_dir,
			   struct ruling *ret)
{
	if (ret->is_file_removed)
		ret->ignored = false;
	if (is_in_ignored_dir && !ret->ignored) { /* The whole repository may be in there. */
		const struct inode_id git_dir = builds_git_dir_for(r->trees, path, &(size_t){});

		ret->ignored = inode_none(git_dir) || trees_host(r->trees, git_dir) != r->shared;
	}
	ret->is_checkout = !ret->ignored;
}

static enum err judge_name(struct rules *r, struct inode_id dir, struct bytes name, bool is_dir,
			   bool is_checkout, struct ruling *ret)
{
	uint8_t storage[256];
	struct wr path = wr_start_in(storage, sizeof(storage));
	const char *builtin = is_dir || !name.len ? NULL : builtin_rule(r->trees, dir, name);

	if (builtin) {
		*ret = (struct ruling){.ignored = true, .fixed = true, .builtin = builtin};
		return ERR_OK;
	}
	trees_lock(r->trees);
	enum err e = trees_path(r->trees, dir, &path);
	const bool inherits = is_ignored_dir(r->trees, dir);

	trees_unlock(r->trees);
	wr_bytes(&path, name);
	wr_raw(&path, "", name.len > 0);
	e = path.bad ? fail(ERR_NOMEM) : e;
	begin_ruling(r, e ? bytes_text("") : wr_view(&path), ret);
	e = r->layers.bad ? fail(ERR_NOMEM) : e;
	if (!e)
		match(r, wr_view(&path), is_dir || !name.len, inherits ? NEW_IN_IGNORED_DIR : NEW,
		      ret);
	if (e)
		ret->ignored = inherits;
	else if (is_checkout)
		match_checkout(r, wr_view(&path), inherits, ret);
	else
		match_guesses(r, wr_view(&path), is_dir || !name.len, inherits, ret);
	pthread_mutex_unlock(&r->lock);
	wr_fini(&path);
	return e == ERR_NOENT && !ret->any ? ERR_OK : e;
}

enum err rules_judge(struct rules *r, struct inode_id dir, struct bytes name, bool is_dir,
		     struct ruling *ret)
{
	return judge_name(r, dir, name, is_dir, false, ret);
}

enum err rules_judge_checkout(struct rules *r, struct inode_id dir, struct bytes name, bool is_dir,
			      struct ruling *ret)
{
	return judge_name(r, dir, name, is_dir, true, ret);
}

void rules_judge_path(struct rules *r, struct bytes path, bool is_dir, bool is_new,
		      struct ruling *ret)
{
	begin_ruling(r, path, ret);
	if (r->layers.bad) /* in doubt, nothing is shared or moved */
		ret->ignored = ret->fixed = ret->behind = true;
	else
		match(r, path, is_dir, is_new ? NEW : EXISTING, ret);
	match_build_dirs(r, path, is_dir, ret);
	match_env_files(r, path, is_dir, ret);
	ret->is_named_personal = !is_dir && is_personal_by_name(r, path, ret);
	pthread_mutex_unlock(&r->lock);
}

bool rules_would_be_personal(struct rules *r, struct bytes path)
{
	struct ruling ruling;

	if (!envfile_is_name(rules_last_name(path)))
		return false;
	begin_ruling(r, path, &ruling);
	if (!r->layers.bad)
		match(r, path, false, EXISTING, &ruling);
	pthread_mutex_unlock(&r->lock);
	const struct envfile_facts facts = {
		.has_colleagues = hostcolleagues_may_read(hostcolleagues_get(r->shared)),
		.has_exception = ruling.file == names[LOCAL] && !ruling.ignored};

	return envfile_decide(&facts) == ENVFILE_LOCAL;
}

void rules_end_env_saves(struct rules *r)
{
	r->env_saves_since_ms = host_wall_ms(r->shared);
}

bool rules_is_tracked(struct rules *r, struct bytes path)
{
	size_t top_end;
	const struct inode_id git_dir = builds_git_dir_for(r->trees, path, &top_end);

	if (inode_none(git_dir) || trees_host(r->trees, git_dir) != r->shared)
		return false;
	pthread_mutex_lock(&r->lock);
	const bool is = tracked_has(&r->tracked, r->trees, git_dir, text_after(path, top_end));

	pthread_mutex_unlock(&r->lock);
	return is;
}

/* ---- the thread ---- */

static void wake(struct rules *r, bool stop)
{
	pthread_mutex_lock(&r->wake_lock);
	r->woken = true;
	r->stop |= stop;
	pthread_cond_signal(&r->wake);
	pthread_mutex_unlock(&r->wake_lock);
}

/* Tell the thread of a change to a nested file, or with NULL to any of them. */
static void add_notice(struct rules *r, const struct inode_id *inode)
{
	pthread_mutex_lock(&r->wake_lock);
	if (inode && r->notices.count < NOTICES_MAX)
		r->notices.inodes[r->notices.count++] = *inode;
	else
		r->notices.needs_scan = true;
	pthread_mutex_unlock(&r->wake_lock);
	wake(r, false);
}

/* "peerfs ignore apply" moves rule files itself, which must not make its plan stale. */
static bool is_from_others(const struct change *c)
{
	const enum event_kind by = c->cause ? c->cause->kind : EV_BUNDLE;

	return !c->commits_writes && by != EV_MAKE && by != EV_LINK && by != EV_RENAME &&
	       by != EV_UNLINK;
}

static void entry_changed(struct rules *r, const struct change *c)
{
	const struct bytes name = {c->name, c->name_len};

	if (bytes_equal(name, bytes_text(RULES_LOCAL)) && !inode_equal(c->inode, INODE_ROOT))
		add_notice(r, &c->inode);
	if (rulecopies_is_name(name))
		add_notice(r, &c->inode);
	if (!bytes_equal(name, bytes_text(RULES_SHARED)))
		return;
	if (inode_equal(c->inode, INODE_ROOT)) {
		wake(r, false);
		return;
	}
	r->arrivals += is_from_others(c);
	add_notice(r, &c->inode);
}

void rules_changed(struct rules *r, const struct change *c)
{
	if (c->kind == CHANGE_ALL)
		add_notice(r, NULL);
	else if (c->kind == CHANGE_ENTRY)
		entry_changed(r, c);
	else if (c->kind == CHANGE_DATA && inode_equal(c->inode, r->watched))
		wake(r, false);
	else if (c->kind == CHANGE_DATA && nested_is_watched(r->nested, c->inode))
		add_notice(r, &c->inode);
}

void rules_announced(struct rules *r, const char *path)
{
	pthread_mutex_lock(&r->lock);
	nested_announced(r->nested, path);
	pthread_mutex_unlock(&r->lock);
	wake(r, false); /* to save that */
}

void rules_wake(struct rules *r)
{
	wake(r, false);
}

void rules_note_undecided(struct rules *r)
{
	if (!atomic_exchange(&r->needs_review, true))
		wake(r, false);
}

/* Review the undecided files, if there may be any.  Returns false if some remain. */
static bool review_undecided(struct rules *r)
{
	if (!atomic_exchange(&r->needs_review, false) || r->review(r->review_arg))
		return true;
	r->needs_review = true;
	return false;
}

/* For *ms, or with 0 until it is woken; then *ms is 0.  False: the end. */
static bool thread_wait(struct rules *r, uint64_t *ms)
{
	const struct timespec until = clock_in_ms(*ms);

	pthread_mutex_lock(&r->wake_lock);
	if (!r->woken && *ms)
		(void)pthread_cond_timedwait(&r->wake, &r->wake_lock, &until);
	else if (!r->woken)
		pthread_cond_wait(&r->wake, &r->wake_lock);
	const bool go = !r->stop;
	*ms = r->woken ? 0 : *ms;
	r->woken = false;
	pthread_mutex_unlock(&r->wake_lock);
	return go;
}

/* Write the nested files into the store.  Returns false if that is put off. */
static bool save_nested(struct rules *r, bool is_final)
{
	const bool is_due =
		is_final || clock_usec() - r->saved_usec >= SAVE_REST_MS * UINT64_C(1000);
	auto_wr saved = {0};

	pthread_mutex_lock(&r->lock);
	const bool is_unsaved = nested_is_unsaved(r->nested);

	if (is_unsaved && is_due)
		nested_encode(r->nested, &saved);
	pthread_mutex_unlock(&r->lock);
	if (!is_unsaved || !is_due)
		return !is_unsaved;
	if (!saved.bad) /* after a failure, the next change writes all again */
		(void)!fdio_replace(r->store, FILES_NESTED_RULES, wr_view(&saved), 0600);
	r->saved_usec = clock_usec();
	return true;
}

/* Do the thread's work after a wait of ms.  Returns the next wait, as for thread_wait(). */
static uint64_t work(struct rules *r, uint64_t ms)
{
	const uint64_t retry_ms = MIN(2 * ms + LOOK_MS, (uint64_t)LOOK_MAX_MS);
	const bool should_fetch = retry_ms > RULEFILE_WAIT_MS;

	pthread_mutex_lock(&r->lock);
	refresh_top(r);
	if (should_fetch)
		rulefile_fetch(&r->top[SHARED], r->trees);
	take_notices(r);
	const bool is_scanned = nested_scan(r->nested, SCAN_STEP);
	const bool is_read =
		is_scanned && nested_retry(r->nested, should_fetch) && !r->top[SHARED].error;

	pthread_mutex_unlock(&r->lock);
	if (!is_scanned)
		return SCAN_PAUSE_MS;
	const bool is_reviewed = review_undecided(r);
	const bool is_complete = r->tend(r->review_arg) && is_reviewed && is_read;

	if (!save_nested(r, false))
		return is_complete ? SAVE_REST_MS : MIN(retry_ms, (uint64_t)SAVE_REST_MS);
	return is_complete ? 0 : retry_ms;
}

static void *rules_thread(void *arg)
{
	struct rules *r = arg;

	thread_name("ignore-rules");
	for (uint64_t ms = 0; thread_wait(r, &ms);)
		ms = work(r, ms);
	(void)save_nested(r, true);
	return NULL;
}

enum err rules_watch(struct rules *r, bool (*review)(void *arg), bool (*tend)(void *arg), void *arg)
{
	assert(!r->has_thread);
	r->review = review;
	r->tend = tend;
	r->review_arg = arg;
	r->needs_review = true;
	r->has_thread = suspect_thread(&r->thread, rules_thread, r);
	return r->has_thread ? ERR_OK : fail(ERR_NOMEM);
}

void rules_free(struct rules *r)
{
	if (!r)
		return;
	if (r->has_thread) {
		wake(r, true);
		pthread_join(r->thread, NULL);
	}
	fdio_cleanup(&r->store);
	rulefile_fini(&r->top[SHARED]);
	rulefile_fini(&r->top[LOCAL]);
	nested_free(r->nested);
	wr_fini(&r->layers);
	wr_fini(&r->clear);
	tracked_fini(&r->tracked);
	pthread_cond_destroy(&r->wake);
	pthread_mutex_destroy(&r->wake_lock);
	pthread_mutex_destroy(&r->lock);
	free(r);
}

static enum err take_kept_nested(struct rules *r)
{
	auto_free char *saved = NULL;
	size_t len = 0;

	r->nested = nested_new(r->trees);
	if (!r->nested)
		return fail(ERR_NOMEM);
	const enum err e = fdio_slurp(r->store, FILES_NESTED_RULES, NESTED_BYTES_MAX, &saved, &len);

	if (e == ERR_NOENT)
		nested_note_upgrade(r->nested);
	if (!e)
		nested_decode(r->nested, (struct bytes){(const uint8_t *)saved, len});
	return ERR_OK;
}

static enum err take_kept(struct rules *r)
{
	const struct rulefile_version unknown = {.is_unsealed = true};
	auto_free char *text = NULL;
	size_t len = 0;

	r->store = open(host_store(r->shared), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (r->store < 0)
		return report_sys("open folder", host_store(r->shared));
	(void)!fdio_slurp(r->store, FILES_RULES, RULEFILE_READ_MAX, &text, &len); /* mostly: none */
	const struct bytes kept = {(const uint8_t *)(text ? text : ""), text ? len : 0};
	r->kept = hash_xxh(kept, 0);
	const enum err e = rulefile_set(&r->top[SHARED], kept, &unknown);

	return e ? e : take_kept_nested(r);
}

enum err rules_new(struct trees *t, struct host *shared, struct rules **ret)
{
	struct rules *r = calloc(1, sizeof(*r));

	if (!r)
		return fail(ERR_NOMEM);
	r->trees = t;
	r->shared = shared;
	r->woken = true;
	rules_end_env_saves(r); /* git may have removed one just before a restart. */
	pthread_mutex_init(&r->lock, NULL);
	pthread_mutex_init(&r->wake_lock, NULL);
	clock_cond_init(&r->wake);
	const enum err e = take_kept(r);

	if (e)
		rules_free(r);
	else
		*ret = r;
	return e;
}
