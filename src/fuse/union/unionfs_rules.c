// SPDX-License-Identifier: MIT
/*
 * unionfs_rules.c - see unionfs_rules.h
 *
 * Listing and moving are the same walk with the same verdict, so only what was listed moves.  An
 * interruption leaves each file in one tree or in both, and the next run completes the work.
 */
#include "fuse/union/unionfs_rules.h"
#include "base/cleanup.h"
#include "fuse/ignore/authors.h"
#include "fuse/ignore/builds.h"
#include "fuse/ignore/builtin.h"
#include "fuse/ignore/pathwalk.h"
#include "fuse/ignore/repository.h"
#include "fuse/union/cross.h"
#include "fuse/union/fill_judge.h"
#include "fuse/union/kept_copies.h"
#include "fuse/union/relocate.h"
#include "fuse/union/route.h"
#include "fuse/union/stale_caches.h"
#include "fuse/union/undecided.h"
#include "fuse/union/unionfs.h"
#include "fuse/union/unionfs_personal.h"
#include "os/clock.h"
#include "replica/content/sidecars.h"
#include "replica/special/trash_path.h"

#define BATCH_MAX 64 /* files that are moved with one flush */
#define LIST_BYTES_MAX (512u << 10)
#define SURVEY_CHEAP 5000 /* entries; a smaller folder is compared again for each status */
#define SURVEY_REST_USEC 2000 /* for each entry of a larger one, until the next comparison */

enum verdict { AGREES, LOOK_BELOW, SHARE, UNSHARE };

struct pass {
	struct unionfs *u;
	struct pathwalk walk;
	struct mismatches found;
	uint64_t visited, pause_at;
	size_t start_len; /* of the path at which the walk began */
	struct inode_id former_build; /* the last directory of MISMATCH_FORMER_BUILD */
	uint64_t author_visits; /* further entries that were examined, without a pause */
	bool is_behind; /* the last verdict is by an earlier version of a rule file */
	bool is_local_rule; /* a rule for this device only gave the last verdict */
	bool is_fixed; /* the last entry cannot change its tree */
	bool is_personal; /* the rule for ".env" ignores the last entry */
	bool has_shared_exception; /* and a shared line with "!" matches it */
	enum kept_kind kept; /* of the last entry */
	size_t removed_rule_end; /* if a removed file does, 1 + the length of its directory's path
				  */
	enum ruling_build build; /* of the last entry */
};

struct rules_survey {
	struct pass pass;
	struct mismatches last;
	uint64_t rest_until_usec;
	uint64_t stamp; /* the latest with which a pass began */
};

static struct bytes name_of(const struct shown *s)
{
	return (struct bytes){s->name, s->name_len};
}

static bool is_private(struct unionfs *u, const struct shown *s)
{
	return trees_host(u->trees, s->id) != u->host;
}

/* Find the shared entry that an ignored one hides. */
static bool find_hidden(struct unionfs *u, const struct shown *s, struct shown *ret)
{
	trees_lock(u->trees);
	const bool found = trees_is_private(u->trees, s->id) &&
			   !trees_is_private(u->trees, s->at) &&
			   !view_lookup(trees_view(u->trees, s->at), s->at, name_of(s), ret);

	trees_unlock(u->trees);
	return found;
}

/* Return true if a shared directory has a twin, or an ignored one used to be a twin. */
static bool is_paired(struct trees *t, struct inode_id dir)
{
	struct twins in;

	trees_lock(t);
	const bool is = trees_is_private(t, dir)
				? trees_partner(t, dir, &in.shared)
				: !trees_twins(t, dir, &in) && !inode_none(in.private);

	trees_unlock(t);
	return is;
}

/* Return true for an ignored file that needs no rule, such as an editor's backup of another one. */
static bool is_local_by_nature(struct pass *p, const struct shown *s)
{
	struct node_stat st;

	trees_lock(p->u->trees);
	const bool is_undecided = route_is_undecided(p->u, s->id);
	const bool is_owner_only = !trees_stat(p->u->trees, s->id, 0, &st) && !(st.a.mode & 077);

	trees_unlock(p->u->trees);
	if (is_owner_only && route_is_rsync_name_of_ignored(p->u, s->at, name_of(s)))
		return true;
	return is_undecided || s->type == TYPE_SOCKET ||
	       route_is_editor_file_of_ignored(p->u, s->at, name_of(s)) ||
	       builtin_rule(p->u->trees, s->at, name_of(s)) ||
	       bytes_prefix(name_of(s), bytes_text(NAME_UNNAMED_PREFIX));
}

static enum err judge(struct pass *p, const struct shown *s, enum verdict *ret)
{
	const struct bytes path = wr_view(&p->walk.path);
	const bool is_dir = s->type == TYPE_DIR;
	struct shown hidden;
	struct ruling r;

	rules_judge_path(p->u->rules, path, is_dir, false, &r);
	if (p->u->is_stopping || r.edition != p->found.edition)
		return p->u->is_stopping ? ERR_CANCELED : ERR_STALE;
	p->is_behind = r.behind;
	p->is_fixed = r.fixed;
	p->build = r.build;
	p->is_personal = r.is_personal;
	p->removed_rule_end = r.ignored && r.file && r.is_file_removed ? r.file_dir_len + 1 : 0;
	p->is_local_rule = r.file && strcmp(r.file, RULES_LOCAL) == 0;
	p->has_shared_exception = r.has_shared_exception;
	p->kept = is_dir ? KEPT_NONE : kept_copies_judge(p->u, s->id, name_of(s), &r);
	const bool may_have_secret = r.is_personal || p->kept != KEPT_NONE;

	if (may_have_secret && path.len == p->start_len && is_private(p->u, s)) {
		*ret = SHARE; /* The user has named this very file. */
		return ERR_OK;
	}
	/* None of these takes files from other devices. */
	if (may_have_secret || p->removed_rule_end) {
		*ret = AGREES;
		return ERR_OK;
	}
	if (r.fixed || r.copy[0] || trash_path_level(path) != TRASH_OUTSIDE ||
	    sidecars_is_id(s->id))
		*ret = AGREES;
	else if (r.build == RULING_BUILD_TRACKED && is_dir)
		*ret = LOOK_BELOW;
	else if (r.ignored)
		*ret = !is_private(p->u, s) || find_hidden(p->u, s, &hidden) ? UNSHARE : AGREES;
	else if (!is_private(p->u, s))
		*ret = is_dir && (r.any || is_paired(p->u->trees, s->id)) ? LOOK_BELOW : AGREES;
	else if (is_dir)
		*ret = is_paired(p->u->trees, s->id) ? LOOK_BELOW : SHARE;
	else
		*ret = is_local_by_nature(p, s) ? AGREES : SHARE;
	return ERR_OK;
}

static struct ruling current_rules(struct unionfs *u)
{
	struct ruling r;

	rules_judge_path(u->rules, bytes_text(""), true, false, &r);
	return r;
}

/* Visit the entry at a path, and then those below the directories that visit() enters. */
static enum err walk_from(struct pass *p, const char *path,
			  enum err (*visit)(void *arg, const struct shown *s))
{
	struct shown s = {.id = INODE_ROOT};
	enum err e = ERR_OK;

	pathwalk_free(&p->walk);
	p->walk.trees = p->u->trees;
	p->walk.visit = visit;
	p->walk.arg = p;
	relocate_pending(p->u);
	trees_lock(p->u->trees);
	for (path += strspn(path, "/"); !e && *path; path += strspn(path, "/")) {
		const struct bytes name = {(const uint8_t *)path, strcspn(path, "/")};

		e = name.len > NAME_BYTES_MAX ? ERR_NAMETOOLONG
					      : trees_lookup(p->u->trees, s.id, name, &s);
		wr_bytes(&p->walk.path, name);
		wr_u8(&p->walk.path, 0);
		path += name.len;
	}
	trees_unlock(p->u->trees);
	if (e || p->walk.path.bad)
		return e ? e : fail(ERR_NOMEM);
	p->start_len = p->walk.path.len;
	e = p->walk.path.len ? visit(p, &s) : pathwalk_enter(&p->walk, INODE_ROOT);
	return e ? e : pathwalk_run(&p->walk);
}

/* Append the first len bytes of a path as a string with slashes. */
static void put_path(struct wr *to, const struct wr *path, size_t len)
{
	for (size_t i = 0; i + 1 < len; i++)
		wr_u8(to, path->at[i] ? path->at[i] : '/');
	wr_u8(to, 0);
}

/* ---- listing ---- */

/* Return the length of the path of the split repository that the entry is, or is missing from. */
static size_t split_repository(struct pass *p, enum verdict verdict)
{
	struct wr *path = &p->walk.path;
	const size_t len = path->len;
	struct ruling r = {.ignored = true};
	struct repository repo;

	if (verdict ==
	    UNSHARE) { /* new entries of a shared repository are ignored once it is split */
		wr_raw(path, "objects", sizeof("objects"));
		rules_judge_path(p->u->rules, wr_view(path), true, true, &r);
	}
	const bool is_split = r.ignored && repository_find(p->u->trees, wr_view(path), &repo) &&
			      !inode_none(repo.dir.shared) && (verdict == SHARE || repo.end == len);

	path->len = len;
	return is_split ? repo.end : 0;
}

static enum mismatch_kind classify(struct pass *p, const struct shown *s, enum verdict verdict,
				   size_t repository)
{
	struct trees *t = p->u->trees;

	if (p->is_personal || p->kept != KEPT_NONE)
		return MISMATCH_PRIVATE;
	if (p->build != RULING_NO_BUILD)
		return verdict == SHARE ? MISMATCH_TRACKED : MISMATCH_BUILD;
	if (verdict == SHARE && repository) /* The rest of that repository is shared already. */
		return MISMATCH_SHARE;
	if (verdict == SHARE)
		return authors_may_have_removed_rule(t, wr_view(&p->walk.path)) ? MISMATCH_ORPHANED
										: MISMATCH_SHARE;
	assert(verdict == UNSHARE);
	if (p->is_local_rule)
		return MISMATCH_LOCAL;
	return authors_has_foreign_file(t, s, &p->author_visits) ? MISMATCH_FOREIGN
								 : MISMATCH_UNSHARE;
}

/* The entry and its repository are the first len and repository bytes of the walk's path. */
static void put_mismatch(struct pass *p, enum mismatch_kind kind, size_t len, size_t repository)
{
	struct wr *to = &p->found.entries;

	p->found.counts[kind]++;
	if (to->len >= LIST_BYTES_MAX)
		return;
	wr_u8(to, (uint8_t)kind);
	put_path(to, &p->walk.path, len);
	put_path(to, &p->walk.path, repository);
}

/* STORED(0.10.0): list such a build directory once, even if another device has shared its own one
 * there.  Returns false if the entry to share is not in one. */
static bool add_former_build(struct pass *p)
{
	size_t end;
	const struct inode_id dir = builds_find_guessed(p->u->trees, wr_view(&p->walk.path), &end);

	if (inode_none(dir))
		return false;
	if (!inode_equal(dir, p->former_build))
		put_mismatch(p, MISMATCH_FORMER_BUILD, MAX(end, p->start_len), 0);
	p->former_build = dir;
	return true;
}

static void add_mismatch(struct pass *p, const struct shown *s, enum verdict verdict)
{
	if (verdict == SHARE && p->build == RULING_NO_BUILD && add_former_build(p))
		return;
	const size_t repository = split_repository(p, verdict);

	put_mismatch(p, classify(p, s, verdict, repository), p->walk.path.len, repository);
}

/* Count the last entry.  The path of the first is the first len bytes of its own, and a name. */
static void add_kept(struct pass *p, struct kept_here *kept, size_t len, const char *name)
{
	auto_wr path = {0}, text = {0};

	if (kept->count++)
		return;
	wr_raw(&path, p->walk.path.at, len);
	wr_raw(&path, name, name[0] ? strlen(name) + 1 : 0);
	put_path(&text, &path, path.len);
	if (!path.bad && !text.bad)
		(void)snprintf(kept->path, sizeof(kept->path), "%s", (const char *)text.at);
}

/* Count the last entry.  A path is never cut, because the status advises its removal. */
static void add_leftover(struct pass *p)
{
	struct leftovers *l = &p->found.leftovers;
	auto_wr text = {0};

	l->count++;
	put_path(&text, &p->walk.path, p->walk.path.len);
	if (text.bad || text.len > sizeof(l->paths) - l->paths_len)
		return;
	memcpy(l->paths + l->paths_len, text.at, text.len);
	l->paths_len += text.len;
}

static enum err list_entry(void *arg, const struct shown *s)
{
	struct pass *p = arg;
	enum verdict verdict = AGREES;
	enum err e = judge(p, s, &verdict);

	const bool hides = is_private(p->u, s) && find_hidden(p->u, s, &(struct shown){0});

	if (!e && verdict != UNSHARE && !p->is_fixed && hides)
		add_kept(p, &p->found.hiding, p->walk.path.len, "");
	if (!e && p->is_personal)
		add_kept(p, &p->found.personal, p->walk.path.len, "");
	if (!e && p->is_personal && !hides && is_private(p->u, s) &&
	    rules_is_tracked(p->u->rules, wr_view(&p->walk.path)))
		add_kept(p, &p->found.tracked_personal, p->walk.path.len, "");
	if (!e && p->has_shared_exception && !hides)
		add_kept(p, &p->found.excepted_personal, p->walk.path.len, "");
	if (!e && p->kept == KEPT_BACKUP)
		add_kept(p, &p->found.backups, p->walk.path.len, "");
	if (!e && p->kept == KEPT_COPY &&
	    !kept_copies_is_edited(p->u, s->id, wr_view(&p->walk.path)))
		add_kept(p, &p->found.copies, p->walk.path.len, "");
	if (!e && p->removed_rule_end && is_private(p->u, s))
		add_kept(p, &p->found.by_removed_rules, p->removed_rule_end - 1, RULES_SHARED);
	if (!e && verdict == AGREES && stale_caches_is_leftover(p->u->trees, s))
		add_leftover(p);
	if (verdict == LOOK_BELOW)
		e = pathwalk_enter(&p->walk, s->id);
	if (verdict == SHARE || verdict == UNSHARE)
		add_mismatch(p, s, verdict);
	if (e || p->found.entries.bad)
		return e ? e : fail(ERR_NOMEM);
	return ++p->visited == p->pause_at ? ERR_AGAIN : ERR_OK;
}

static void reset_pass(struct pass *p)
{
	pathwalk_free(&p->walk);
	wr_fini(&p->found.entries);
	*p = (struct pass){.u = p->u, .found.edition = p->found.edition};
}

/* The caller holds u->survey_lock. */
static void forget_survey(struct unionfs *u)
{
	if (!u->survey)
		return;
	reset_pass(&u->survey->pass);
	wr_fini(&u->survey->last.entries);
	free(u->survey);
	u->survey = NULL;
}

/* Continue the survey for max entries, or with 0 do a whole new one.  The caller holds its lock. */
static enum err advance_survey(struct unionfs *u, uint64_t max, uint64_t stamp)
{
	const uint64_t edition = current_rules(u).edition;

	if (u->survey && (!max || u->survey->pass.found.edition != edition))
		forget_survey(u);
	if (!u->survey)
		u->survey = calloc(1, sizeof(*u->survey));
	struct rules_survey *s = u->survey;

	if (!s || clock_usec() < s->rest_until_usec)
		return s ? ERR_OK : fail(ERR_NOMEM);
	struct pass *p = &s->pass;

	if (!p->visited && stamp) {
		if (stamp == s->stamp)
			return ERR_OK;
		s->stamp = stamp;
	}
	p->u = u;
	p->found.edition = edition;
	p->pause_at = p->visited + max;
	const enum err e = p->visited ? pathwalk_run(&p->walk) : walk_from(p, "", list_entry);

	if (e == ERR_AGAIN)
		return e;
	wr_fini(&s->last.entries);
	s->last = p->found;
	s->last.is_complete = !e;
	const uint64_t cost = p->visited + p->author_visits;

	if (cost > SURVEY_CHEAP)
		s->rest_until_usec = clock_usec() + cost * SURVEY_REST_USEC;
	p->found.entries = (struct wr){0};
	reset_pass(p);
	return e;
}

/* Advance the survey, copy its result, and release its lock. */
static enum err finish_survey(struct unionfs *u, uint64_t max, uint64_t stamp,
			      struct mismatches *ret)
{
	const enum err e = advance_survey(u, max, stamp);
	const struct rules_survey *s = u->survey;

	if (s) {
		const struct mismatches *best = s->last.is_complete ? &s->last : &s->pass.found;

		*ret = *best;
		ret->entries = (struct wr){0};
		wr_bytes(&ret->entries, wr_view(&best->entries));
	}
	pthread_mutex_unlock(&u->survey_lock);
	return e;
}

void unionfs_rules_survey(struct unionfs *u, uint64_t max, uint64_t stamp, struct mismatches *ret)
{
	const struct timespec until = {.tv_sec = clock_wall_ms() / 1000 + 2};

	*ret = (struct mismatches){0};
	rules_refresh(u->rules, false);
	if (pthread_mutex_timedlock(&u->survey_lock, &until) == 0)
		(void)finish_survey(u, max, stamp, ret);
}

enum err unionfs_rules_list(struct unionfs *u, const char *path, struct mismatches *ret)
{
	*ret = (struct mismatches){0};
	rules_refresh(u->rules, true);
	if (!path[strspn(path, "/")]) {
		pthread_mutex_lock(&u->survey_lock);
		return finish_survey(u, 0, 0, ret);
	}
	auto_free struct pass *p = calloc(1, sizeof(*p));

	if (!p)
		return fail(ERR_NOMEM);
	p->u = u;
	p->found.edition = current_rules(u).edition;
	p->found.is_complete = true;
	const enum err e = walk_from(p, path, list_entry);

	pathwalk_free(&p->walk);
	*ret = p->found;
	return e;
}

/* ---- moving ---- */

struct move {
	struct pass pass; /* first, because it is the argument of the walk */
	enum verdict direction;
	struct shown *batch;
	uint32_t count;
	enum err error; /* the first */
	struct wr *failed;
};

static void note_result(struct move *m, const struct shown *s, enum err e)
{
	struct trees *t = m->pass.u->trees;
	struct wr path = {0};

	if (!e || m->error)
		return;
	m->error = e;
	trees_lock(t);
	(void)!trees_path(t, s->at, &path);
	trees_unlock(t);
	wr_bytes(&path, name_of(s));
	put_path(m->failed, &path, path.len + 1);
	wr_fini(&path);
}

static void move_batch(struct move *m)
{
	enum err results[BATCH_MAX];

	if (m->count)
		cross_files_in_place(m->pass.u, m->batch, m->count, results);
	for (uint32_t i = 0; i < m->count; i++)
		note_result(m, &m->batch[i], results[i]);
	m->count = 0;
}

/* Remove a hidden shared file if an interrupted move has left it.  Otherwise return ERR_EXIST. */
static enum err remove_duplicate(struct unionfs *u, const struct shown *s,
				 const struct shown *hidden)
{
	struct node_stat a, b;

	trees_lock(u->trees);
	const bool is_same = s->type == hidden->type && !trees_stat(u->trees, s->id, 0, &a) &&
			     !trees_stat(u->trees, hidden->id, 0, &b) && a.size == b.size &&
			     a.mtime_ns == b.mtime_ns;

	trees_unlock(u->trees);
	const enum err e = is_same ? host_fsync(trees_private(u->trees)) : fail(ERR_EXIST);

	return e ? e
		 : host_step(u->host, &(struct event){.kind = EV_UNLINK,
						      .is_intended = true,
						      .name = {hidden->at, name_of(hidden)}});
}

static enum err move_entry(void *arg, const struct shown *s)
{
	struct move *m = arg;
	struct unionfs *u = m->pass.u;
	enum verdict verdict = AGREES;
	struct inode_id dir = s->id;
	struct shown hidden;
	enum err e = judge(&m->pass, s, &verdict);

	if (verdict == LOOK_BELOW && m->direction == SHARE)
		return pathwalk_enter(&m->pass.walk, dir);
	if (verdict != m->direction)
		return e;
	if (m->pass.is_behind)
		return fail(ERR_INVAL);
	if (find_hidden(u, s, &hidden))
		e = remove_duplicate(u, s, &hidden);
	if (!e && s->type == TYPE_DIR && verdict == SHARE)
		e = cross_dir_in_place(u, s, &dir);
	note_result(m, s, e);
	if (e || is_private(u, s) != (verdict == SHARE))
		return ERR_OK;
	if (s->type == TYPE_DIR)
		return pathwalk_enter(&m->pass.walk, dir);
	m->batch[m->count++] = *s;
	if (m->count == BATCH_MAX)
		move_batch(m);
	return m->error == ERR_NOSPC ? m->error : ERR_OK;
}

static enum err unshare_dir(void *arg, struct inode_id dir)
{
	struct move *m = arg;
	struct unionfs *u = m->pass.u;
	struct shown s;

	move_batch(m);
	trees_lock(u->trees);
	const bool is_shown = !trees_find(u->trees, dir, 0, &s);

	trees_unlock(u->trees);
	if (is_shown && s.kind != SHOWN_ROOT)
		note_result(m, &s, cross_dir_in_place(u, &s, &dir));
	return ERR_OK;
}

static enum err require_contents(void *arg, const struct shown *s)
{
	struct pass *p = arg;
	struct host_residency r;

	if (is_private(p->u, s) || sidecars_is_id(s->id))
		return ERR_OK;
	if (s->type != TYPE_FILE)
		return s->type == TYPE_DIR ? pathwalk_enter(&p->walk, s->id) : ERR_OK;
	if (unionfs_check_inode(p->u, s->id))
		return ERR_REFUSED;
	const enum err e = host_residency(p->u->host, s->id, 0, &r);

	return e || r.local == r.size ? e : ERR_UNREACHABLE;
}

enum err unionfs_rules_apply(struct unionfs *u, const char *path, bool share, uint64_t edition,
			     struct wr *failed)
{
	auto_free struct move *m = calloc(1, sizeof(*m));
	char problem[RULES_ERROR_MAX];

	if (!m)
		return fail(ERR_NOMEM);
	m->pass.u = u;
	m->pass.found.edition = edition;
	m->direction = share ? SHARE : UNSHARE;
	m->failed = failed;
	rules_refresh(u->rules, true);
	rules_error(u->rules, "", problem);
	if (current_rules(u).behind || (share && problem[0]))
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
		return fail(ERR_INVAL);
	m->batch = calloc(BATCH_MAX, sizeof(*m->batch));
	if (!m->batch)
		return fail(ERR_NOMEM);
	enum err e = share ? ERR_OK : walk_from(&m->pass, path, require_contents);

	m->pass.walk.leave = share ? NULL : unshare_dir;
	if (!e)
		e = walk_from(&m->pass, path, move_entry);
	if (!e)
		move_batch(m);
	free(m->batch);
	pathwalk_free(&m->pass.walk);
	pthread_mutex_lock(&u->survey_lock);
	forget_survey(u);
	pthread_mutex_unlock(&u->survey_lock);
	notify_wait(u->notify);
	if (m->error || e)
		return m->error ? m->error : e;
	return host_fsync(u->host);
}

/* ---- rule files below the top ---- */

uint64_t unionfs_rules_list_nested(struct unionfs *u, struct wr *unannounced)
{
	return rules_list_nested(u->rules, unannounced);
}

void unionfs_rules_error(struct unionfs *u, const char *mount, struct wr *text)
{
	char error[RULES_ERROR_MAX];

	rules_error(u->rules, mount, error);
	if (error[0])
		wr_raw(text, error, strlen(error) + 1);
}

void unionfs_rules_announced(struct unionfs *u, const char *path)
{
	rules_announced(u->rules, path);
}

void unionfs_rules_each_misplaced(struct unionfs *u,
				  void (*visit)(void *arg, const char *path, bool is_foreign),
				  void *arg)
{
	rules_each_misplaced(u->rules, visit, arg);
}

bool unionfs_rules_may_be_removed(struct unionfs *u, struct bytes path)
{
	return authors_may_have_removed_rule(u->trees, path);
}

/* ---- life cycle ---- */

void unionfs_rules_changed(struct unionfs *u, const struct change *c)
{
	rules_changed(u->rules, c);
	unionfs_personal_changed(u, c);
}

void unionfs_rules_judge_fill(struct unionfs *u, uint64_t question)
{
	fill_judge_ask(u, question);
}

static bool review_undecided(void *arg)
{
	struct unionfs *u = arg;

	if (!unionfs_rules_begin(u))
		return false;
	const bool is_complete = undecided_review(u);

	unionfs_rules_end(u);
	return is_complete;
}

static bool tend_personal_files(void *arg)
{
	struct unionfs *u = arg;

	if (!unionfs_rules_begin(u))
		return false;
	const bool is_done = unionfs_personal_tend(u);

	unionfs_rules_end(u);
	return is_done;
}

enum err unionfs_rules_start(struct unionfs *u)
{
	return rules_watch(u->rules, review_undecided, tend_personal_files, u);
}

bool unionfs_rules_begin(struct unionfs *u)
{
	return !u->is_stopping && pthread_rwlock_tryrdlock(&u->users) == 0;
}

void unionfs_rules_end(struct unionfs *u)
{
	pthread_rwlock_unlock(&u->users);
}

void unionfs_rules_stop(struct unionfs *u)
{
	fill_judge_stop(u); /* first, because a stop cancels moves */
	u->is_stopping = true;
	pthread_rwlock_wrlock(&u->users);
	forget_survey(u);
	pthread_rwlock_unlock(&u->users);
}
