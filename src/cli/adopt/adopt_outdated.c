// SPDX-License-Identifier: MIT
/*
 * adopt_outdated.c - find the originals that would bring the folder's past back
 *
 * I1  An outdated file equals a version that was read during this run (adopt_match.h).
 * I2  The data of a repository that cannot be merged into the folder's is a *unit*.  It is outdated
 *     as a whole if the folder has or had each of its files.  Otherwise nothing in it or in its
 *     work tree is outdated, so that the copy is a complete repository.
 * I3  A database is outdated only together with its journals, and only if these have no changes.
 * I4  The ignore rules are never outdated, because the files that they match would be shared.
 * I5  What an earlier run has begun to copy is finished.  The log has each unit that was not
 *     outdated, because the part that --move has left of it may not look like a repository.
 */
#include "cli/adopt/adopt_outdated.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "cli/adopt/adopt_git.h"
#include "cli/adopt/adopt_match.h"
#include "codec/sqlite.h"
#include "os/fdio.h"
#include "replica/special/repo.h"
#include <assert.h>
#include <fcntl.h>
#include <limits.h>

/* A directory that is being listed. */
struct level {
	struct level *parent;
	struct level *unit; /* the top of the unit that it is in, or NULL */
	bool has_git_unit; /* its .git is a unit */
	bool has_others; /* an entry below it is not outdated */
	bool is_copied_whole; /* I2 */
};

struct survey {
	struct adopt_job *job;
	struct level *level;
};

/* ---- the set of outdated paths ---- */

/* Each value is a struct adopt_item.  Only a directory that is copied whole has ADOPT_PLACED. */
static void put(struct adopt_job *job, const struct adopt_entry *e, enum adopt_stage stage)
{
	struct adopt_item item = adopt_log_describe(&e->st);

	item.stage = (uint8_t)stage;
	if (map_put(job->outdated, bytes_text(e->path),
		    (struct bytes){(const uint8_t *)&item, sizeof(item)}))
		(void)adopt_job_require(job, ENOMEM);
}

static struct adopt_item decode(struct bytes value)
{
	struct adopt_item item;

	assert(value.len == sizeof(item));
	memcpy(&item, value.at, sizeof(item));
	return item;
}

static bool find(const struct adopt_job *job, const char *path, struct adopt_item *ret)
{
	struct bytes value;

	if (!job->outdated || !path || !map_get(job->outdated, bytes_text(path), &value))
		return false;
	*ret = decode(value);
	return ret->stage == ADOPT_UNSEEN;
}

/* Advance *key, which starts as prefix, to the next path that starts with prefix. */
static bool next_with_prefix(const struct adopt_job *job, const char *prefix, struct bytes *key,
			     struct adopt_item *ret)
{
	struct bytes value;

	if (!map_next(job->outdated, *key, true, key, &value))
		return false;
	*ret = decode(value);
	return bytes_prefix(*key, bytes_text(prefix));
}

static void drop_below(struct adopt_job *job, const char *dir)
{
	auto_free char *prefix = adopt_walk_join(dir, "");
	struct adopt_item unused;

	if (!prefix) {
		(void)adopt_job_require(job, ENOMEM);
		return;
	}
	for (struct bytes key = bytes_text(prefix); next_with_prefix(job, prefix, &key, &unused);
	     key = bytes_text(prefix))
		(void)map_del(job->outdated, key);
}

/* I5: return the key that says that a directory is copied whole.  No entry has such a path. */
static struct adopt_key whole_key(struct bytes path)
{
	struct adopt_key key = adopt_log_path_key("/whole");
	const uint64_t hash = hash_xxh(path, 0);

	memcpy(key.bytes, &hash, sizeof(hash));
	return key;
}

/* ---- files ---- */

/* I3 */
static bool has_journal_with_changes(const struct adopt_entry *e)
{
	for (enum sqlite_kind kind = SQLITE_JOURNAL; kind < SQLITE_KINDS; kind++) {
		const struct bytes suffix = sqlite_suffix(kind);
		char name[NAME_MAX + sizeof("-journal")];
		struct stat st;

		(void)snprintf(name, sizeof(name), "%s%.*s", e->name, (int)suffix.len,
			       (const char *)suffix.at);
		if (kind != SQLITE_SHM && fstatat(e->dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
		    st.st_size > 0)
			return true;
	}
	return false;
}

/* I3: the walk has passed a database before it reaches the journals. */
static bool follows_outdated_database(struct adopt_job *job, const struct adopt_entry *e,
				      struct bytes database)
{
	char *path = strndup(e->path, strlen(e->path) - strlen(e->name) + database.len);
	struct adopt_item item;
	const bool follows = find(job, path, &item) && S_ISREG(item.mode);

	free(path);
	return follows;
}

static bool is_outdated_file(struct adopt_job *job, const struct adopt_entry *e, bool is_in_unit)
{
	struct bytes database;

	if (adopt_walk_is_rules(e->path)) /* I4 */
		return false;
	if (adopt_log_get(job->log, adopt_log_path_key(e->path), NULL).stage !=
	    ADOPT_UNSEEN) /* I5 */
		return false;
	if (S_ISREG(e->st.st_mode) && sqlite_kind_of(bytes_text(e->name), &database) &&
	    follows_outdated_database(job, e, database))
		return true;
	const enum adopt_match match = adopt_match(job, e, is_in_unit);

	if (match == ADOPT_MATCH_NONE) /* I1 */
		return false;
	if (match == ADOPT_MATCH_CURRENT && !is_in_unit) /* adopting it changes nothing */
		return false;
	return !has_journal_with_changes(e);
}

static void note_other(struct level *level)
{
	level->has_others = true;
	if (level->unit)
		level->unit->has_others = true;
}

static void on_file(void *survey, const struct adopt_entry *e)
{
	struct survey *s = survey;
	const struct level *unit = s->level->unit;

	if (s->level->is_copied_whole || (unit && unit->has_others)) /* it is decided */
		return;
	if (is_outdated_file(s->job, e, unit != NULL))
		put(s->job, e, ADOPT_UNSEEN);
	else
		note_other(s->level);
}

/* The adoption itself reports the error. */
static void on_skipped(void *survey, const char *path, int error)
{
	struct survey *s = survey;

	(void)path, (void)error;
	if (s->level)
		note_other(s->level);
}

/* ---- directories ---- */

/* I2: find out whether a directory or its .git is a unit. */
static void find_unit(struct adopt_job *job, const struct adopt_entry *e, struct level *level)
{
	const char *git_dir = adopt_git_find_dir(e->fd);
	const bool is_opaque = repo_is_opaque(bytes_text(e->name));

	if (level->parent && level->parent->has_git_unit && strcmp(e->name, REPO_DOT_GIT) == 0) {
		level->unit = level;
		return;
	}
	if (!git_dir && !is_opaque)
		return;
	auto_fd existing = openat(job->target.root, e->path[0] ? e->path : ".",
				  O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	if (existing >= 0 && is_opaque)
		return;
	if (existing >= 0 && adopt_git_find_dir(existing) && !adopt_git_differs(e->fd, existing))
		return;
	if (!is_opaque && strcmp(git_dir, REPO_DOT_GIT) == 0)
		level->has_git_unit = true;
	else
		level->unit = level;
}

static bool on_enter(void *survey, const struct adopt_entry *e)
{
	struct survey *s = survey;
	struct adopt_job *job = s->job;

	if (adopt_log_get(job->log, whole_key(bytes_text(e->path)), NULL).stage != ADOPT_UNSEEN) {
		on_skipped(s, e->path, 0); /* I5 */
		return false;
	}
	if (s->level && s->level->is_copied_whole)
		return false;
	struct level *level = malloc(sizeof(*level));

	if (!level) {
		(void)adopt_job_require(job, ENOMEM);
		return false;
	}
	*level = (struct level){.parent = s->level, .unit = s->level ? s->level->unit : NULL};
	/* The .git of a work tree looks like a bare repository. */
	const bool is_merged_git_dir =
		s->level && !s->level->has_git_unit && strcmp(e->name, REPO_DOT_GIT) == 0;

	if (!level->unit && !is_merged_git_dir)
		find_unit(job, e, level);
	s->level = level;
	return true;
}

static bool is_outdated_dir(struct adopt_job *job, const struct adopt_entry *e,
			    const struct level *level)
{
	if (level->has_others)
		return false;
	if (level->unit)
		return true;
	return level->parent && adopt_match(job, e, false) == ADOPT_MATCH_FORMER;
}

static void on_leave(void *survey, const struct adopt_entry *e)
{
	struct survey *s = survey;
	auto_free struct level *level = s->level;
	const bool is_unit_with_work = level->unit == level && level->has_others;

	s->level = level->parent;
	if (is_unit_with_work || level->is_copied_whole) { /* I2 */
		drop_below(s->job, e->path);
		put(s->job, e, ADOPT_PLACED);
	}
	if (is_unit_with_work && s->level && repo_system_of(bytes_text(e->name)) != REPO_NONE)
		s->level->is_copied_whole = true;
	if (is_outdated_dir(s->job, e, level))
		put(s->job, e, ADOPT_UNSEEN);
	else if (s->level)
		note_other(s->level);
}

static bool should_stop(void *survey)
{
	const struct survey *s = survey;

	return adopt_job_is_stopped(s->job);
}

void adopt_outdated_find(struct adopt_job *job)
{
	struct survey s = {.job = job};
	struct adopt_item item;

	assert(job->target.daemon && !job->outdated);
	job->outdated = map_new();
	if (!adopt_job_require(job, job->outdated ? 0 : ENOMEM))
		return;
	adopt_walk(job->source, &(struct adopt_visitor){&s, on_enter, on_leave, on_file, on_skipped,
							should_stop});
	assert(!s.level);
	progress_end(&job->bar);
	for (struct bytes key = bytes_text(""); next_with_prefix(job, "", &key, &item);)
		job->report.outdated += !S_ISDIR(item.mode);
}

int adopt_outdated_save(struct adopt_job *job)
{
	struct bytes key = bytes_text(""), value;

	for (bool is_after = false;
	     job->outdated && map_next(job->outdated, key, is_after, &key, &value);
	     is_after = true) {
		const struct adopt_item item = decode(value);
		const int error = item.stage == ADOPT_PLACED
					  ? adopt_log_put(job->log, whole_key(key), &item, "")
					  : 0;

		if (error)
			return error;
	}
	return 0;
}

/* ---- queries ---- */

bool adopt_outdated_has(struct adopt_job *job, const struct adopt_entry *e)
{
	struct adopt_item item;

	return find(job, e->path, &item) &&
	       adopt_file_is_unchanged(&job->io, e->dir, e->name, &e->st, &item);
}

void adopt_outdated_print(const struct adopt_job *job)
{
	struct adopt_item item;

	for (struct bytes key = bytes_text(""); next_with_prefix(job, "", &key, &item);)
		if (!S_ISDIR(item.mode))
			output_say("  %.*s", (int)key.len, (const char *)key.at);
}

bool adopt_outdated_keeps_dir(const struct adopt_job *job, const char *path)
{
	struct adopt_item item;

	if (!job->report.outdated) /* empty directories alone are not worth keeping */
		return false;
	auto_free char *prefix = adopt_walk_join(path, "");

	if (!prefix || find(job, path, &item))
		return true;
	for (struct bytes key = bytes_text(prefix); next_with_prefix(job, prefix, &key, &item);)
		if (item.stage == ADOPT_UNSEEN)
			return true;
	return false;
}

bool adopt_outdated_has_git_dir(const struct adopt_job *job, const char *path)
{
	auto_free char *git_dir = adopt_walk_join(path, REPO_DOT_GIT);
	struct adopt_item item;

	return find(job, git_dir, &item) && S_ISDIR(item.mode);
}
