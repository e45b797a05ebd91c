// SPDX-License-Identifier: MIT
/*
 * adopt_survey.c - gather the facts about each original, and note the verdicts
 *
 * adopt_verdict.h has the rules.  A file is judged when the walk reaches it, and a directory after
 * its entries.  A directory that is added whole then overrules their verdicts.
 *
 * A directory is *displaced* if the folder has moved or deleted it, or one above it.  Only there
 * and in a unit does it matter whether a file is new, so nowhere else is it compared with the
 * current version.
 */
#include "cli/adopt/adopt_survey.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "cli/adopt/adopt_git.h"
#include "cli/adopt/adopt_match.h"
#include "cli/adopt/adopt_outdated.h"
#include "codec/sqlite.h"
#include "os/fdio.h"
#include "replica/special/repo.h"
#include "replica/special/toolfile.h"
#include <assert.h>
#include <fcntl.h>

/* A directory that is being listed. */
struct level {
	struct level *parent;
	struct adopt_facts facts;
	struct adopt_match match;
	bool is_displaced;
	bool has_git_unit; /* its .git is a unit */
	bool was_whole; /* an earlier run has begun to add it whole */
};

struct survey {
	struct adopt_job *job;
	struct level *level;
	int source;
	struct adopt_rules source_rules, folder_rules;
};

/* ---- facts about any entry ---- */

static struct adopt_item find_in_log(const struct adopt_job *job, const char *path)
{
	return adopt_log_get(job->log, adopt_log_path_key(path), NULL);
}

static bool is_in_unit(const struct level *dir)
{
	return dir->facts.is_in_unit || dir->facts.kind == KIND_UNIT;
}

/* Return the facts that an entry inherits from its directory, which is NULL for the root. */
static struct adopt_facts inherit(const struct survey *s, enum adopt_kind kind)
{
	const struct level *dir = s->level;

	return (struct adopt_facts){.kind = kind,
				    .is_in_unit = dir && is_in_unit(dir),
				    .is_in_backup = s->job->root == ADOPT_ROOT_MOUNT_POINT,
				    .has_colleagues = s->job->has_colleagues,
				    .is_in_repository = dir && dir->facts.is_in_repository};
}

static bool is_incidental(struct survey *s, const struct adopt_entry *e)
{
	const bool is_dir = S_ISDIR(e->st.st_mode);

	if (!is_dir && !S_ISREG(e->st.st_mode) && !S_ISLNK(e->st.st_mode))
		return true;
	if (!is_dir && toolfile_is(bytes_text(e->name), TOOLFILE_CLUTTER))
		return true;
	return adopt_rules_ignore(&s->source_rules, s->source, e->path, is_dir) ||
	       adopt_rules_ignore(&s->folder_rules, s->job->target.root, e->path, is_dir);
}

/* Find out what earlier runs and the folder have done with an entry that is not the root. */
static void find_past(struct survey *s, const struct adopt_entry *e, struct adopt_facts *facts,
		      struct adopt_match *match)
{
	const struct level *dir = s->level;

	match->fate = FATE_UNKNOWN;
	match->moved_to[0] = 0;
	if (find_in_log(s->job, e->path).stage != ADOPT_UNSEEN) {
		facts->earlier = EARLIER_ADDED;
		return;
	}
	const char *recalled = adopt_outdated_recall(s->job, e);

	adopt_match(s->job, e, recalled || dir->is_displaced || facts->is_in_unit, match);
	facts->fate = match->fate;
	if (recalled)
		facts->earlier = EARLIER_LEFT_OUT;
	if (recalled && match->fate == FATE_UNKNOWN) /* The history has expired. */
		(void)snprintf(match->moved_to, sizeof(match->moved_to), "%s", recalled);
	if (recalled || !dir->is_displaced)
		return;
	if (match->fate == FATE_UNKNOWN || match->fate == FATE_DELETED)
		facts->is_incidental = is_incidental(s, e);
}

/* Note a verdict, for the adoption and for the entry's directory. */
static void note(struct survey *s, const struct adopt_entry *e, enum adopt_verdict verdict,
		 const struct adopt_match *match)
{
	struct level *dir = s->level;

	if (verdict == VERDICT_LEFT_OUT)
		adopt_outdated_put(s->job, e, verdict,
				   match->fate == FATE_IN_PLACE ? e->path : match->moved_to);
	if (!dir)
		return;
	if (verdict == VERDICT_BROUGHT_BACK || (verdict == VERDICT_FOLLOWS && dir->is_displaced))
		adopt_outdated_put(s->job, e, verdict, "");
	dir->facts.below.has_new |= verdict == VERDICT_NEW;
	dir->facts.below.has_left_out |= verdict == VERDICT_LEFT_OUT;
	dir->facts.below.has_added |= verdict != VERDICT_LEFT_OUT && verdict != VERDICT_FOLLOWS;
}

/* ---- files ---- */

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

static enum adopt_kind find_kind(const struct adopt_job *job, const struct adopt_entry *e)
{
	struct bytes database;
	struct stat st;

	if (adopt_walk_is_rules(e->path))
		return KIND_IGNORE_RULES;
	if (!S_ISREG(e->st.st_mode))
		return KIND_FILE;
	if (!sqlite_kind_of(bytes_text(e->name), &database))
		return has_journal_with_changes(e) ? KIND_BUSY_DATABASE : KIND_FILE;
	const size_t dir_len = strlen(e->path) - strlen(e->name);
	auto_wr text = {0};

	wr_raw(&text, e->path, dir_len + database.len);
	wr_u8(&text, 0);
	const char *path = (const char *)text.at;

	if (text.bad || fstatat(e->dir, path + dir_len, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
	    !S_ISREG(st.st_mode))
		return KIND_FILE;
	/* The walk passes a database before it reaches the journals. */
	return adopt_outdated_is(job, path, VERDICT_LEFT_OUT) ? KIND_OLD_JOURNAL : KIND_JOURNAL;
}

static void on_file(void *survey, const struct adopt_entry *e)
{
	struct survey *s = survey;
	struct adopt_facts facts = inherit(s, find_kind(s->job, e));
	struct adopt_match match;

	find_past(s, e, &facts, &match);
	const enum adopt_verdict verdict = adopt_verdict(&facts);

	note(s, e, verdict, &match);
	if (s->level && verdict == VERDICT_LEFT_OUT && facts.fate == FATE_DELETED)
		s->level->facts.below.has_deleted = true;
}

/* An entry that cannot be read may be new.  The adoption itself reports the error. */
static void on_skipped(void *survey, const char *path, int error)
{
	struct survey *s = survey;

	(void)path, (void)error;
	if (s->level)
		s->level->facts.below.has_new = s->level->facts.below.has_added = true;
}

/* ---- repositories ---- */

static bool is_in_folder(enum adopt_fate fate)
{
	return fate == FATE_IN_PLACE || fate == FATE_MOVED;
}

/* Return true if the folder still has the directory that had a path. */
static bool has_dir(struct adopt_job *job, const char *path)
{
	struct adopt_match match;

	adopt_match(job, &(struct adopt_entry){.path = path, .st.st_mode = S_IFDIR}, false, &match);
	return is_in_folder(match.fate);
}

/* Return true for a work tree or a bare repository that the folder still has. */
static bool is_living_repository(struct adopt_job *job, const struct adopt_entry *e)
{
	static const char *const data_dirs[] = {REPO_DOT_GIT, ".hg", ".svn", ".jj"};
	const char *git_dir = adopt_git_find_dir(e->fd);

	if (git_dir && strcmp(git_dir, REPO_DOT_GIT) != 0)
		return !e->path[0] || has_dir(job, e->path);
	for (size_t i = 0; i < ARRAY_LEN(data_dirs); i++) {
		if (faccessat(e->fd, data_dirs[i], F_OK, AT_SYMLINK_NOFOLLOW) < 0)
			continue;
		auto_free char *path = adopt_walk_join(e->path, data_dirs[i]);

		if (path && has_dir(job, path))
			return true;
	}
	return false;
}

/* Find out whether a directory or its .git is a unit. */
static void find_unit(struct adopt_job *job, const struct adopt_entry *e, struct level *level)
{
	const char *git_dir = adopt_git_find_dir(e->fd);
	const bool is_opaque = repo_is_opaque(bytes_text(e->name));

	if (level->parent && strcmp(e->name, REPO_DOT_GIT) == 0) { /* Its work tree has decided. */
		if (level->parent->has_git_unit)
			level->facts.kind = KIND_UNIT;
		return;
	}
	if (!git_dir && !is_opaque)
		return;
	const bool is_work_tree = !is_opaque && strcmp(git_dir, REPO_DOT_GIT) == 0;
	auto_free char *inner = is_work_tree ? adopt_walk_join(e->path, REPO_DOT_GIT) : NULL;
	const struct adopt_item earlier = find_in_log(job, inner ? inner : e->path);

	if (earlier.stage != ADOPT_UNSEEN) { /* A run has merged it, or made a copy of it. */
		level->was_whole |= earlier.created;
		return;
	}
	auto_fd existing = openat(job->target.root, e->path[0] ? e->path : ".",
				  O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	if (existing >= 0 && is_opaque)
		return;
	if (existing >= 0 && adopt_git_find_dir(existing) && !adopt_git_differs(e->fd, existing))
		return;
	if (is_work_tree)
		level->has_git_unit = true;
	else
		level->facts.kind = KIND_UNIT;
}

/* ---- directories ---- */

static void describe_dir(struct survey *s, const struct adopt_entry *e, struct level *level)
{
	struct adopt_facts *facts = &level->facts;

	*level = (struct level){.parent = s->level,
				.facts = inherit(s, KIND_DIRECTORY),
				.is_displaced = s->level && s->level->is_displaced,
				.was_whole = adopt_outdated_was_whole(s->job, e->path)};
	if (facts->is_in_unit)
		return;
	if (s->level)
		find_past(s, e, facts, &level->match);
	else if (s->job->root != ADOPT_ROOT_NEW || !adopt_log_is_empty(s->job->log))
		facts->fate = FATE_IN_PLACE; /* A folder that was just created has no past. */
	if (facts->is_incidental)
		return;
	level->is_displaced |= facts->fate == FATE_MOVED || facts->fate == FATE_DELETED;
	level->is_displaced |= facts->earlier == EARLIER_LEFT_OUT;
	find_unit(s->job, e, level);
	if (!facts->is_in_repository)
		facts->is_in_repository = is_living_repository(s->job, e);
}

/* Return true if the folder has no past below a directory, or if it does not matter. */
static bool is_added_unseen(const struct level *level)
{
	if (level->facts.is_in_unit)
		return false;
	if (level->facts.is_incidental)
		return true;
	return level->facts.fate == FATE_UNKNOWN && level->facts.earlier == EARLIER_NOTHING;
}

static void add_whole(struct survey *s, const struct adopt_entry *e, const struct level *level)
{
	const uint64_t count = adopt_outdated_put_whole(s->job, e, level->is_displaced);

	if (!s->level)
		return;
	if (count && level->facts.below.has_new)
		adopt_report_whole(&s->job->report, e->path);
	if (level->facts.kind != KIND_UNIT)
		return;
	s->level->facts.below.has_new |= level->facts.fate == FATE_UNKNOWN;
	s->level->facts.below.has_added_unit |= repo_system_of(bytes_text(e->name)) != REPO_NONE;
}

/* Judge a directory.  s->level is its parent. */
static void judge_dir(struct survey *s, const struct adopt_entry *e, const struct level *level)
{
	const enum adopt_verdict verdict = adopt_verdict(&level->facts);

	if (verdict == VERDICT_WHOLE)
		add_whole(s, e, level);
	note(s, e, verdict, &level->match);
	if (!s->level || verdict == VERDICT_FOLLOWS)
		return;
	s->level->facts.below.has_new |= level->facts.below.has_new;
	s->level->facts.below.has_deleted |= level->facts.below.has_deleted;
}

static bool on_enter(void *survey, const struct adopt_entry *e)
{
	struct survey *s = survey;
	struct level *level = malloc(sizeof(*level));

	if (!level) {
		(void)adopt_job_require(s->job, ENOMEM);
		return false;
	}
	describe_dir(s, e, level);
	if (!level->was_whole && !is_added_unseen(level)) {
		s->level = level;
		return true;
	}
	if (level->was_whole)
		note(s, e, VERDICT_WHOLE, &level->match);
	else
		judge_dir(s, e, level);
	free(level);
	return false;
}

static void on_leave(void *survey, const struct adopt_entry *e)
{
	struct survey *s = survey;
	auto_free struct level *level = s->level;

	s->level = level->parent;
	judge_dir(s, e, level);
}

static bool should_stop(void *survey)
{
	const struct survey *s = survey;

	return adopt_job_is_stopped(s->job);
}

void adopt_survey(struct adopt_job *job)
{
	auto_fd source = open(job->source, O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct survey s = {.job = job, .source = source};

	assert(job->target.daemon && job->log && !job->outdated);
	job->outdated = map_new();
	if (!adopt_job_require(job, job->outdated ? 0 : ENOMEM))
		return;
	adopt_walk(job->source, &(struct adopt_visitor){&s, on_enter, on_leave, on_file, on_skipped,
							should_stop});
	assert(!s.level);
	progress_end(&job->bar);
	adopt_rules_fini(&s.source_rules);
	adopt_rules_fini(&s.folder_rules);
	adopt_outdated_count(job);
}
