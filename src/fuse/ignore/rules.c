// SPDX-License-Identifier: MIT
/*
 * rules.c - see rules.h
 *
 * Each ruling looks first whether the files have changed, so a rule holds for the very next name.
 * But contents come on demand, and a device must be able to make files offline.  So a thread
 * fetches each new version of the shared file at once, and what was read last is kept in the store.
 */
#include "fuse/ignore/rules.h"
#include "folder/hostsleep.h"
#include "fuse/ignore/builtin.h"
#include "fuse/ignore/repository.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/machine.h"
#include "os/report.h"
#include "replica/special/trash_path.h"
#include "store/suspect.h"
#include <fcntl.h>
#include <pthread.h>

#define LOOK_MS 10 /* the shortest time between two tries to read what is being fetched */
#define LOOK_MAX_MS 60000 /* the longest, for the thread */
#define READ_BYTES (IGNORE_BYTES_MAX + 1) /* one more, to notice a file that is too large */

enum { SHARED, LOCAL, LISTS };
static const char *const names[LISTS] = {RULES_SHARED, RULES_LOCAL};

struct edition { /* of a file; zeroed: there is none */
	struct inode_id inode, file;
	struct dot version;
	bool unsealed;
	bool is_no_file; /* a directory or a symbolic link has its name */
};
struct rules {
	struct trees *trees;
	struct host *shared;
	int store;
	struct inode_id watched; /* under the shared host's lock */

	pthread_mutex_t lock; /* taken before the hosts' */
	struct ignore *lists[LISTS];
	struct edition read[LISTS];
	uint64_t sums[LISTS]; /* of their text */
	struct wr clear; /* the path of a directory that these lists do not ignore */
	uint64_t kept; /* hash of what the store has */
	struct edition absent; /* a version that cannot be read, and until when it is waited for */
	uint64_t absent_until;
	char errors[LISTS][RULES_ERROR_MAX]; /* the last ones that were logged, or "" */

	pthread_t thread;
	pthread_mutex_t wake_lock; /* taken after them */
	pthread_cond_t wake;
	bool woken, stop;
};

static bool same_edition(const struct edition *a, const struct edition *b)
{
	return inode_equal(a->inode, b->inode) && dot_compare(a->version, b->version) == 0 &&
	       !a->unsealed && !b->unsealed;
}

/* Under the lock of the trees; h may be NULL. */
static struct edition edition_of(struct host *h, const char *name)
{
	struct node_stat st;
	struct shown s;

	if (!h || view_lookup(node_view(host_node(h)), INODE_ROOT, bytes_text(name), &s))
		return (struct edition){.unsealed = false};
	if (s.type != TYPE_FILE || node_stat(host_node(h), s.id, 0, &st))
		return (struct edition){.is_no_file = s.type != TYPE_FILE};
	return (struct edition){s.id, s.file, st.a.version, st.unsealed, false};
}

static enum err read_text(struct host *h, struct inode_id inode, uint8_t *buf, uint32_t *len)
{
	struct event ev = {.kind = EV_OPEN, .open.inode = inode};
	enum err e = host_step(h, &ev);

	if (e)
		return e;
	e = host_read(h, ev.open.file, 0, READ_BYTES, HOST_TAG_DAEMON, false, buf, len);
	(void)!host_release(h, ev.open.file, false);
	return e;
}

static void keep(struct rules *r, struct bytes text)
{
	const uint64_t sum = hash_xxh(text, 0);

	if (sum != r->kept && !fdio_replace(r->store, FILES_RULES, text, 0600))
		r->kept = sum;
}

/* On error the list stays as it is. */
static enum err load(struct rules *r, int k, const struct edition *is)
{
	struct host *h = k == SHARED ? r->shared : trees_private(r->trees);
	uint8_t *buf = malloc(READ_BYTES);
	uint32_t len = 0;
	enum err e = !buf                    ? fail(ERR_NOMEM)
		     : inode_none(is->inode) ? ERR_OK
					     : read_text(h, is->inode, buf, &len);
	struct ignore *list = e ? NULL : ignore_parse((struct bytes){buf, len});

	if (list) {
		ignore_free(r->lists[k]);
		r->lists[k] = list;
		r->read[k] = *is;
		r->sums[k] = hash_xxh((struct bytes){buf, len}, (uint64_t)k);
		wr_reset(&r->clear);
	}
	if (list && k == SHARED && !is->unsealed)
		keep(r, (struct bytes){buf, len});
	free(buf);
	return e || list ? e : fail(ERR_NOMEM);
}

static void fetch(struct rules *r, const struct edition *is)
{
	(void)!host_step(
		r->shared,
		&(struct event){.kind = EV_FETCH, .by_daemon = true, .hold.inode = is->file});
}

/* Note the state of a list after an attempt to load it that ended with e.  A new error is logged.
 */
static void note_error(struct rules *r, int k, const struct edition *is, enum err e)
{
	const char *problem =
		is->is_no_file ? "it is not a regular file" : ignore_problem(r->lists[k]);
	char error[RULES_ERROR_MAX] = "";

	if (e)
		(void)snprintf(error, sizeof(error),
			       "%s: its newest version cannot be read (%s), so %s", names[k],
			       e == ERR_AGAIN ? "it has not been fetched yet" : err_text(e),
			       ignore_is_empty(r->lists[k]) ? "none of its rules apply"
							    : "an earlier one applies");
	else if (problem[0])
		(void)snprintf(error, sizeof(error), "%s: %s", names[k], problem);
	if (error[0] && strcmp(error, r->errors[k]) != 0)
		report(REPORT_WARN, "files that should be ignored may be shared: %s (store %s)",
		       error, host_store(r->shared));
	memcpy(r->errors[k], error, sizeof(error));
}

static enum err update(struct rules *r, int k, const struct edition *is)
{
	return same_edition(is, &r->read[k]) ? ERR_OK : load(r, k, is);
}

/* Under the lock.  False: the shared list is behind. */
static bool refresh(struct rules *r)
{
	struct edition is[LISTS];

	trees_lock(r->trees);
	is[SHARED] = edition_of(r->shared, names[SHARED]);
	is[LOCAL] = edition_of(trees_private(r->trees), names[LOCAL]);
	r->watched = is[SHARED].file;
	trees_unlock(r->trees);
	note_error(r, LOCAL, &is[LOCAL], update(r, LOCAL, &is[LOCAL]));
	const enum err e = update(r, SHARED, &is[SHARED]);

	if (!e) {
		note_error(r, SHARED, &is[SHARED], ERR_OK);
		return true;
	}
	is[SHARED].unsealed = false; /* or each look would wait anew */
	if (!same_edition(&is[SHARED], &r->absent)) {
		r->absent = is[SHARED];
		r->absent_until = clock_usec() + RULES_WAIT_MS * UINT64_C(1000);
		fetch(r, &r->absent);
	}
	/* Until then, rulings wait for the contents, and nothing is shared by mistake. */
	if (clock_usec() >= r->absent_until)
		note_error(r, SHARED, &is[SHARED], e);
	return false;
}

static bool has_any(const struct rules *r)
{
	return !ignore_is_empty(r->lists[SHARED]) || !ignore_is_empty(r->lists[LOCAL]);
}

bool rules_are_there(struct rules *r)
{
	pthread_mutex_lock(&r->lock);
	const bool any = has_any(r);
	pthread_mutex_unlock(&r->lock);
	return any;
}

void rules_error(struct rules *r, char ret[RULES_ERROR_MAX])
{
	pthread_mutex_lock(&r->lock);
	(void)refresh(r);
	memcpy(ret, r->errors[r->errors[SHARED][0] ? SHARED : LOCAL], RULES_ERROR_MAX);
	pthread_mutex_unlock(&r->lock);
}

struct fetch_wait { /* the shared list at the last attempt to read it */
	struct rules *rules;
	uint64_t until_usec;
	struct edition edition;
	uint64_t local_bytes;
};

/* Try to read the shared list, unless the same part of it is still missing.  Reading it is a step
 * of the folder, so an attempt on every wake-up would cause the next wake-up. */
static bool has_caught_up(void *arg)
{
	struct fetch_wait *wait = arg;
	struct rules *r = wait->rules;
	struct host_residency here;

	trees_lock(r->trees);
	const struct edition now = edition_of(r->shared, names[SHARED]);
	trees_unlock(r->trees);
	if (!host_residency(r->shared, now.inode, wait->until_usec, &here) &&
	    same_edition(&now, &wait->edition) && here.local == wait->local_bytes &&
	    here.local < here.size)
		return false;
	wait->edition = now;
	wait->local_bytes = here.local;
	pthread_mutex_lock(&r->lock);
	const bool current = refresh(r);
	pthread_mutex_unlock(&r->lock);
	return current;
}

/* Takes the lock. */
static void begin_ruling(struct rules *r, struct ruling *ret)
{
	pthread_mutex_lock(&r->lock);
	*ret = (struct ruling){.behind = !refresh(r)};
	for (uint64_t now; ret->behind && (now = clock_usec()) < r->absent_until;) {
		struct fetch_wait wait = {.rules = r, .until_usec = r->absent_until};
		const struct eventcount_limits limits = {
			.timeout_ms = (wait.until_usec - now) / 1000 + 1, .rest_ms = LOOK_MS};

		pthread_mutex_unlock(&r->lock);
		(void)hostsleep_wait(r->shared, limits, has_caught_up, &wait);
		pthread_mutex_lock(&r->lock);
		ret->behind = !refresh(r);
		if (machine_is_suspending())
			break;
	}
	ret->any = has_any(r);
	ret->edition = r->sums[SHARED] ^ r->sums[LOCAL];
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
	return !repository_is_split(r->trees, repo, path, r->lists, LISTS);
}

static void match_lists(struct rules *r, struct bytes path, bool is_dir, enum subject subject,
			struct ruling *ret)
{
	struct repository repo;
	struct ignore_match m;

	/* The directories "files" and "info" themselves follow the rules. */
	ret->trash = trash_path_level(path) >= (is_dir ? TRASH_ENTRY : TRASH_BIN);
	ret->ignored = ret->trash || is_list(path, LOCAL);
	ret->fixed = ret->ignored || is_list(path, SHARED);
	if (ret->fixed || !ret->any)
		return;
	ret->ignored = ignore_match_after(r->lists, LISTS, path, clear_prefix(r, path), is_dir, &m);
	wr_reset(&r->clear);
	wr_raw(&r->clear, path.at, m.name_at); /* without memory it stays empty */
	if (ret->ignored && is_in_whole_repository(r, path, subject, &m, &repo))
		ret->ignored = ignore_match_inside(r->lists, LISTS, path, repo.end, is_dir, &m);
	if (!m.line)
		return;
	ret->file = names[m.list];
	ret->line = m.line;
	(void)snprintf(ret->pattern, sizeof(ret->pattern), "%.*s", (int)m.pattern.len,
		       (const char *)m.pattern.at);
}

/* The lists come first, so that "peerfs ignore apply" can unshare a tree that a line names. */
static void match(struct rules *r, struct bytes path, bool is_dir, enum subject subject,
		  struct ruling *ret)
{
	match_lists(r, path, is_dir, subject, ret);
	if (ret->ignored)
		return;
	ret->builtin = builtin_tree_rule(r->trees, path, is_dir);
	if (!ret->builtin)
		return;
	ret->ignored = ret->fixed = true;
	ret->file = NULL;
}

/* Such a directory keeps its new entries ignored even if no rule matches it any more. */
static bool is_ignored_dir(struct trees *t, struct inode_id dir)
{
	struct inode_id partner;
	struct twins in;

	return trees_is_private(t, dir) && !trees_twins(t, dir, &in) && inode_none(in.shared) &&
	       !trees_partner(t, dir, &partner);
}

enum err rules_judge(struct rules *r, struct inode_id dir, struct bytes name, bool is_dir,
		     struct ruling *ret)
{
	uint8_t storage[256];
	struct wr path = wr_start_in(storage, sizeof(storage));
	const char *builtin = is_dir || !name.len ? NULL : builtin_rule(r->trees, dir, name);

	if (builtin) {
		*ret = (struct ruling){.ignored = true, .fixed = true, .builtin = builtin};
		return ERR_OK;
	}
	begin_ruling(r, ret);
	trees_lock(r->trees);
	enum err e = trees_path(r->trees, dir, &path);
	const bool inherits = is_ignored_dir(r->trees, dir);

	trees_unlock(r->trees);
	wr_bytes(&path, name);
	wr_raw(&path, "", name.len > 0);
	e = path.bad ? fail(ERR_NOMEM) : e;
	if (!e)
		match(r, wr_view(&path), is_dir || !name.len, inherits ? NEW_IN_IGNORED_DIR : NEW,
		      ret);
	ret->ignored |= inherits;
	pthread_mutex_unlock(&r->lock);
	wr_fini(&path);
	return e == ERR_NOENT && !ret->any ? ERR_OK : e;
}

void rules_judge_path(struct rules *r, struct bytes path, bool is_dir, bool is_new,
		      struct ruling *ret)
{
	begin_ruling(r, ret);
	match(r, path, is_dir, is_new ? NEW : EXISTING, ret);
	pthread_mutex_unlock(&r->lock);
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

void rules_changed(struct rules *r, const struct change *c)
{
	if (c->kind == CHANGE_ALL ||
	    (c->kind == CHANGE_DATA && inode_equal(c->inode, r->watched)) ||
	    (c->kind == CHANGE_ENTRY && inode_equal(c->inode, INODE_ROOT) &&
	     bytes_equal((struct bytes){c->name, c->name_len}, bytes_text(RULES_SHARED))))
		wake(r, false);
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

static void *rules_thread(void *arg)
{
	struct rules *r = arg;

	for (uint64_t ms = 0; thread_wait(r, &ms);) {
		pthread_mutex_lock(&r->lock);
		ms = refresh(r) ? 0 : MIN(2 * ms + LOOK_MS, (uint64_t)LOOK_MAX_MS);
		if (ms > RULES_WAIT_MS)
			fetch(r, &r->absent);
		pthread_mutex_unlock(&r->lock);
	}
	return NULL;
}

static void free_parts(struct rules *r)
{
	fdio_cleanup(&r->store);
	ignore_free(r->lists[SHARED]);
	ignore_free(r->lists[LOCAL]);
	wr_fini(&r->clear);
	pthread_cond_destroy(&r->wake);
	pthread_mutex_destroy(&r->wake_lock);
	pthread_mutex_destroy(&r->lock);
	free(r);
}

static enum err take_kept(struct rules *r)
{
	char *text = NULL;
	size_t len = 0;

	r->store = open(host_store(r->shared), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (r->store < 0)
		return report_sys("open folder", host_store(r->shared));
	(void)!fdio_slurp(r->store, FILES_RULES, READ_BYTES, &text, &len); /* mostly: none */
	const struct bytes kept = {(const uint8_t *)(text ? text : ""), text ? len : 0};
	r->kept = hash_xxh(kept, 0);
	r->lists[SHARED] = ignore_parse(kept);
	r->read[SHARED].unsealed = true; /* like no edition */
	free(text);
	return r->lists[SHARED] ? ERR_OK : fail(ERR_NOMEM);
}

enum err rules_new(struct trees *t, struct host *shared, struct rules **ret)
{
	struct rules *r = calloc(1, sizeof(*r));

	if (!r)
		return fail(ERR_NOMEM);
	r->trees = t;
	r->shared = shared;
	r->woken = true;
	pthread_mutex_init(&r->lock, NULL);
	pthread_mutex_init(&r->wake_lock, NULL);
	clock_cond_init(&r->wake);
	enum err e = take_kept(r);
	if (!e && !suspect_thread(&r->thread, rules_thread, r))
		e = fail(ERR_NOMEM);
	if (e)
		free_parts(r);
	else
		*ret = r;
	return e;
}

void rules_free(struct rules *r)
{
	if (!r)
		return;
	wake(r, true);
	pthread_join(r->thread, NULL);
	free_parts(r);
}
