// SPDX-License-Identifier: MIT
/* adopt_outdated.c - the verdicts on the originals that would bring the folder's past back */
#include "cli/adopt/adopt_outdated.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "replica/special/repo.h"
#include <assert.h>

#define LINES_MAX 50 /* a longer list names an outdated directory instead of its files */

/* job->outdated maps a path to this, which is followed by a path or "" and a NUL. */
struct noted {
	enum adopt_verdict verdict;
	struct adopt_item item; /* describes the original */
	const char *current; /* set by decode() */
};

static struct noted decode(struct bytes value)
{
	struct noted n;

	assert(value.len > sizeof(n) && value.at[value.len - 1] == 0);
	memcpy(&n, value.at, sizeof(n));
	n.current = (const char *)value.at + sizeof(n);
	return n;
}

static void store(struct adopt_job *job, struct bytes path, const struct noted *n)
{
	auto_wr value = {0};

	wr_raw(&value, n, sizeof(*n));
	wr_raw(&value, n->current, strlen(n->current) + 1);
	if (value.bad || map_put(job->outdated, path, wr_view(&value)))
		(void)adopt_job_require(job, ENOMEM);
}

static bool find(const struct adopt_job *job, struct bytes path, enum adopt_verdict verdict,
		 struct noted *ret)
{
	struct bytes value;

	if (!job->outdated || !map_get(job->outdated, path, &value))
		return false;
	*ret = decode(value);
	return ret->verdict == verdict;
}

/* Advance *key, which starts as prefix, to the next path that starts with prefix. */
static bool next_with_prefix(const struct adopt_job *job, const char *prefix, struct bytes *key,
			     struct noted *ret)
{
	struct bytes value;

	if (!job->outdated || !map_next(job->outdated, *key, true, key, &value))
		return false;
	*ret = decode(value);
	return bytes_prefix(*key, bytes_text(prefix));
}

static bool is_outdated_file(const struct noted *n)
{
	return n->verdict == VERDICT_LEFT_OUT && !S_ISDIR(n->item.mode);
}

/* ---- for the survey ---- */

void adopt_outdated_put(struct adopt_job *job, const struct adopt_entry *e,
			enum adopt_verdict verdict, const char *current)
{
	struct noted n = {verdict, adopt_log_describe(&e->st), current};

	/* Without a checksum, a file whose ctime changes is judged again. */
	if (verdict == VERDICT_LEFT_OUT && S_ISREG(e->st.st_mode))
		(void)adopt_file_checksum(&job->io, e->dir, e->name, &e->st, &n.item.checksum);
	store(job, bytes_text(e->path), &n);
}

uint64_t adopt_outdated_put_whole(struct adopt_job *job, const struct adopt_entry *dir,
				  bool comes_back)
{
	auto_free char *prefix = adopt_walk_join(dir->path, "");
	auto_wr path = {0};
	uint64_t count = 0;
	struct noted n;

	if (!prefix) {
		(void)adopt_job_require(job, ENOMEM);
		return 0;
	}
	for (struct bytes key = bytes_text(prefix); next_with_prefix(job, prefix, &key, &n);
	     key = wr_view(&path)) {
		wr_reset(&path);
		wr_bytes(&path, key); /* Changing the entry ends the loan of its key. */
		if (!adopt_job_require(job, path.bad ? ENOMEM : 0))
			break;
		if (comes_back && is_outdated_file(&n)) {
			store(job, wr_view(&path),
			      &(struct noted){VERDICT_BROUGHT_BACK, n.item, ""});
			count++;
		} else if (n.verdict != VERDICT_BROUGHT_BACK) {
			(void)map_del(job->outdated, wr_view(&path));
		}
	}
	adopt_outdated_put(job, dir, VERDICT_WHOLE, "");
	return count;
}

void adopt_outdated_count(struct adopt_job *job)
{
	struct noted n;

	for (struct bytes key = bytes_text(""); next_with_prefix(job, "", &key, &n);) {
		if (!is_outdated_file(&n))
			continue;
		job->report.outdated++;
		job->report.superseded += !n.current[0];
	}
}

/* ---- the log ---- */

/* Return the key under which a verdict on a path is logged.  No entry has such a key. */
static struct adopt_key log_key(enum adopt_verdict verdict, struct bytes path)
{
	struct adopt_key key =
		adopt_log_path_key(verdict == VERDICT_WHOLE ? "/whole" : "/left out");
	const uint64_t hash = hash_xxh(path, 0);

	assert(verdict == VERDICT_WHOLE || verdict == VERDICT_LEFT_OUT);
	memcpy(key.bytes, &hash, sizeof(hash));
	return key;
}

static int save_verdict(struct adopt_job *job, struct bytes path, struct noted *n)
{
	const struct adopt_key key = log_key(n->verdict, path);
	const char *current;
	const struct adopt_item logged = adopt_log_get(job->log, key, &current);

	if (logged.stage != ADOPT_UNSEEN && adopt_file_same_time(logged.ctime, n->item.ctime) &&
	    strcmp(current, n->current) == 0)
		return 0;
	n->item.stage = ADOPT_PLACED;
	return adopt_log_put(job->log, key, &n->item, n->current);
}

int adopt_outdated_save(struct adopt_job *job)
{
	struct bytes key = bytes_text(""), value;
	int error = 0;

	for (bool is_after = false;
	     !error && job->outdated && map_next(job->outdated, key, is_after, &key, &value);
	     is_after = true) {
		struct noted n = decode(value);

		if (n.verdict == VERDICT_WHOLE || n.verdict == VERDICT_LEFT_OUT)
			error = save_verdict(job, key, &n);
	}
	return error;
}

const char *adopt_outdated_recall(struct adopt_job *job, const struct adopt_entry *e)
{
	const char *current;
	const struct adopt_item item =
		adopt_log_get(job->log, log_key(VERDICT_LEFT_OUT, bytes_text(e->path)), &current);

	if (item.stage == ADOPT_UNSEEN)
		return NULL;
	return adopt_file_is_unchanged(&job->io, e->dir, e->name, &e->st, &item) ? current : NULL;
}

bool adopt_outdated_was_whole(const struct adopt_job *job, const char *path)
{
	return adopt_log_get(job->log, log_key(VERDICT_WHOLE, bytes_text(path)), NULL).stage !=
	       ADOPT_UNSEEN;
}

/* ---- queries ---- */

bool adopt_outdated_is(const struct adopt_job *job, const char *path, enum adopt_verdict verdict)
{
	struct noted n;

	return find(job, bytes_text(path), verdict, &n);
}

bool adopt_outdated_has(struct adopt_job *job, const struct adopt_entry *e)
{
	struct noted n;

	return find(job, bytes_text(e->path), VERDICT_LEFT_OUT, &n) &&
	       adopt_file_is_unchanged(&job->io, e->dir, e->name, &e->st, &n.item);
}

const char *adopt_outdated_current(const struct adopt_job *job, const char *path)
{
	struct noted n;

	return find(job, bytes_text(path), VERDICT_LEFT_OUT, &n) && n.current[0] ? n.current : NULL;
}

bool adopt_outdated_are_used(const struct adopt_job *job)
{
	/* A restored backup is moved without being asked, so only --remove-originals takes more. */
	return job->root != ADOPT_ROOT_MOUNT_POINT || job->copies_nothing;
}

static bool is_in_outdated_dir(const struct adopt_job *job, struct bytes path)
{
	const uint8_t *slash = memrchr(path.at, '/', path.len);
	struct noted n;

	return slash &&
	       find(job, (struct bytes){path.at, (size_t)(slash - path.at)}, VERDICT_LEFT_OUT, &n);
}

void adopt_outdated_print(const struct adopt_job *job, bool only_superseded)
{
	const bool names_dirs = !only_superseded && job->report.outdated > LINES_MAX;
	struct noted n;

	for (struct bytes key = bytes_text(""); next_with_prefix(job, "", &key, &n);) {
		const bool is_dir = S_ISDIR(n.item.mode);

		if (n.verdict != VERDICT_LEFT_OUT || (only_superseded && n.current[0]))
			continue;
		if (names_dirs ? is_in_outdated_dir(job, key) : is_dir)
			continue;
		output_say("  %.*s%s", (int)key.len, (const char *)key.at, is_dir ? "/" : "");
	}
}

bool adopt_outdated_keeps_dir(const struct adopt_job *job, const char *path)
{
	const bool are_removed = adopt_outdated_are_used(job);
	struct noted n;

	if (!job->report.outdated) /* empty directories alone are not worth keeping */
		return false;
	auto_free char *prefix = adopt_walk_join(path, "");

	if (!prefix || (!are_removed && adopt_outdated_is(job, path, VERDICT_LEFT_OUT)))
		return true;
	for (struct bytes key = bytes_text(prefix); next_with_prefix(job, prefix, &key, &n);) {
		if (!are_removed && n.verdict == VERDICT_LEFT_OUT)
			return true;
		if (is_outdated_file(&n) && !n.current[0])
			return true;
	}
	return false;
}

bool adopt_outdated_has_git_dir(const struct adopt_job *job, const char *path)
{
	auto_free char *git_dir = adopt_walk_join(path, REPO_DOT_GIT);
	struct noted n;

	return git_dir && find(job, bytes_text(git_dir), VERDICT_LEFT_OUT, &n) &&
	       S_ISDIR(n.item.mode);
}
