// SPDX-License-Identifier: MIT
/*
 * trees.c - see trees.h
 *
 * Twins are found by their path; union/relocate.c moves them when others rename directories.  The
 * path and the twin of recently used directories are cached.
 *
 * I1  private is set once, under the lock of the shared host, which is taken first
 * I2  a cached location is used only while its path leads to the same directories in both trees
 * I3  an incarnation that has made an inode never changes its tree
 */
#include "fuse/ignore/trees.h"
#include "base/ignore.h"
#include "os/clock.h"
#include "os/thread.h"
#include "replica/tree/generation.h"
#include "store/suspect.h"
#include <pthread.h>
#include <signal.h>

#define WHITEOUTS 64
#define LOCATIONS 512 /* git spreads its objects over 256 directories */
#define INCARNATIONS 16
#define NO_GENERATION UINT64_MAX /* there was no private tree */

struct whiteout {
	uint64_t place; /* a hash of directory and name */
	uint64_t until_usec;
};
struct location { /* of a directory */
	struct inode_id dir; /* {0, 0}: the slot is empty */
	uint64_t shared_generation, private_generation; /* in which it was right */
	bool is_shown;
	struct wr path; /* if it is shown */
	struct twins twins;
};
struct trees {
	struct host *shared;
	struct host *_Atomic private; /* I1 */
	struct location locations[LOCATIONS]; /* by the remainder of the inode number */
	/* Incarnations whose tree is known (I3), by their remainder.  They need no lock. */
	_Atomic uint64_t shared_incs[INCARNATIONS], private_incs[INCARNATIONS];
	struct whiteout whiteouts[WHITEOUTS]; /* a ring */
	uint32_t whiteouts_count; /* ever */

	pthread_t timer; /* of the private host, which the daemon's loop does not know */
	pthread_mutex_t lock;
	pthread_cond_t cond;
	bool sooner, stop;
};

/* ---- the private host ---- */

static void on_sooner(void *arg)
{
	struct trees *t = arg;

	pthread_mutex_lock(&t->lock);
	t->sooner = true;
	pthread_cond_signal(&t->cond);
	pthread_mutex_unlock(&t->lock);
}

/* ms -1: until it is woken.  False: the end. */
static bool timer_wait(struct trees *t, int ms)
{
	const struct timespec until = clock_in_ms((uint64_t)MAX(ms, 0));

	pthread_mutex_lock(&t->lock);
	if (!t->sooner && !t->stop && ms < 0)
		pthread_cond_wait(&t->cond, &t->lock);
	else if (!t->sooner && !t->stop)
		(void)pthread_cond_timedwait(&t->cond, &t->lock, &until);
	const bool go = !t->stop;
	t->sooner = false;
	pthread_mutex_unlock(&t->lock);
	return go;
}

static void *timer_thread(void *arg)
{
	struct trees *t = arg;

	thread_name("ignored-timer");
	for (struct host *h = NULL; timer_wait(t, h ? host_timeout(h) : -1);) {
		h = t->private;
		if (h)
			host_tick(h);
	}
	return NULL;
}

static enum err open_private(struct trees *t, const struct host_config *before, bool make)
{
	struct host_config c = before ? *before : (struct host_config){.store = NULL};
	struct host *h = NULL;
	sigset_t all, old;

	c.sooner = on_sooner;
	c.sooner_arg = t;
	suspect_others(&all);
	pthread_sigmask(SIG_SETMASK, &all, &old); /* not what a request's thread listens to */
	enum err e = host_open_private(t->shared, &c, make, &h);
	if (!e && pthread_create(&t->timer, NULL, timer_thread, t)) {
		host_close(h);
		e = fail(ERR_NOMEM);
	}
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	if (e)
		return e;
	host_lock(t->shared);
	t->private = h;
	host_unlock(t->shared);
	on_sooner(t);
	return ERR_OK;
}

enum err trees_new(struct host *shared, const struct host_config *before, struct trees **ret)
{
	struct trees *t = calloc(1, sizeof(*t));

	if (!t)
		return fail(ERR_NOMEM);
	t->shared = shared;
	pthread_mutex_init(&t->lock, NULL);
	clock_cond_init(&t->cond);
	const enum err e = host_has_private(shared) ? open_private(t, before, false) : ERR_OK;
	if (e)
		trees_free(t);
	else
		*ret = t;
	return e;
}

enum err trees_make_private(struct trees *t)
{
	return t->private ? ERR_OK : open_private(t, NULL, true);
}

/* NULL: there is none. */
static struct host *take_private(struct trees *t)
{
	struct host *h = t->private;

	if (!h)
		return NULL;
	pthread_mutex_lock(&t->lock);
	t->stop = true;
	pthread_cond_signal(&t->cond);
	pthread_mutex_unlock(&t->lock);
	pthread_join(t->timer, NULL);
	t->private = NULL;
	return h;
}

void trees_hand_over(struct trees *t, struct wr *files)
{
	struct host *h = take_private(t);

	if (h)
		host_hand_over(h, files);
}

void trees_free(struct trees *t)
{
	struct host *h = t ? take_private(t) : NULL;

	if (h)
		host_close_private(t->shared, h);
	if (t) {
		for (size_t i = 0; i < LOCATIONS; i++)
			wr_fini(&t->locations[i].path);
		pthread_cond_destroy(&t->cond);
		pthread_mutex_destroy(&t->lock);
	}
	free(t);
}

/* ---- which of the two ---- */

struct host *trees_private(struct trees *t)
{
	return t->private;
}

/* Return the host of an inode if that can be told without asking the private one, or NULL. */
static struct host *known_host(struct trees *t, struct inode_id inode)
{
	struct host *private = t->private;
	const size_t slot = inode.inc % INCARNATIONS;

	if (!private || !inode.inc || inode_derived(inode) || t->shared_incs[slot] == inode.inc)
		return t->shared;
	return t->private_incs[slot] == inode.inc ? private : NULL;
}

/* Ask the private host, whose lock the caller holds, and remember the answer. */
static struct host *find_host(struct trees *t, struct inode_id inode)
{
	char name[MEMBER_NAME_MAX + 1];
	const bool private = node_author(host_node(t->private), inode.inc, name);

	(private ? t->private_incs : t->shared_incs)[inode.inc % INCARNATIONS] = inode.inc;
	return private ? t->private : t->shared;
}

struct host *trees_host(struct trees *t, struct inode_id inode)
{
	struct host *h = known_host(t, inode);

	if (h)
		return h;
	host_lock(t->private);
	h = find_host(t, inode);
	host_unlock(t->private);
	return h;
}

void trees_count(struct trees *t, uint64_t *files, uint64_t *bytes)
{
	struct host *h = t->private;
	struct files_space s;

	*files = *bytes = 0;
	if (!h)
		return;
	host_lock(h);
	*files = view_names(node_view(host_node(h)));
	host_unlock(h);
	if (!host_space(h, &s))
		*bytes = s.journal_bytes + s.data_bytes + s.pack_bytes + s.plain_bytes;
}

void trees_lock(struct trees *t)
{
	host_lock(t->shared);
	if (t->private)
		host_lock(t->private);
}

void trees_unlock(struct trees *t)
{
	if (t->private)
		host_unlock(t->private);
	host_unlock(t->shared);
}

bool trees_is_private(struct trees *t, struct inode_id inode)
{
	const struct host *h = known_host(t, inode);

	return (h ? h : find_host(t, inode)) != t->shared;
}

struct node *trees_node(struct trees *t, struct inode_id inode)
{
	return host_node(trees_is_private(t, inode) ? t->private : t->shared);
}

struct view *trees_view(struct trees *t, struct inode_id inode)
{
	return node_view(trees_node(t, inode));
}

static struct view *view_of(struct host *h)
{
	return node_view(host_node(h));
}

static struct bytes name_of(const struct shown *s)
{
	return (struct bytes){s->name, s->name_len};
}

/* ---- twins ---- */

static enum err write_path(struct view *v, struct inode_id dir, struct wr *to)
{
	struct shown s;
	enum err e;

	/* All of it backwards, and then turned round. */
	for (; !(e = view_find(v, dir, &s)) && s.kind != SHOWN_ROOT; dir = s.at) {
		wr_u8(to, 0);
		for (size_t k = s.name_len; k-- > 0;)
			wr_u8(to, s.name[k]);
	}
	if (e || to->bad)
		return e ? e : fail(ERR_NOMEM);
	for (size_t a = 0, b = to->len; a + 1 < b; a++, b--) {
		const uint8_t byte = to->at[a];
		to->at[a] = to->at[b - 1];
		to->at[b - 1] = byte;
	}
	return ERR_OK;
}

/* Follow a path from start, where its first known bytes lead.  *ret stays if no directory is there.
 */
static enum err dir_at(struct view *v, struct inode_id start, struct bytes path, size_t known,
		       struct inode_id *ret)
{
	struct shown s = {.id = start};

	for (size_t at = known; at < path.len;) {
		const struct bytes name = bytes_text((const char *)path.at + at);
		const enum err e = view_lookup(v, s.id, name, &s);
		if (e || s.type != TYPE_DIR)
			return e == ERR_NOENT ? ERR_OK : e;
		at += name.len + 1;
	}
	*ret = s.id;
	return ERR_OK;
}

static void stamp(struct trees *t, struct location *l)
{
	l->shared_generation = generation_now(view_of(t->shared));
	l->private_generation = t->private ? generation_now(view_of(t->private)) : NO_GENERATION;
}

static bool is_unchanged(struct host *h, uint64_t since, const struct location *l)
{
	if (!h || since == NO_GENERATION)
		return !h;
	const struct view *v = view_of(h);

	return generation_now(v) == since ||
	       (l->is_shown && generation_keeps_path(v, since, wr_view(&l->path)));
}

static struct location *slot_of(struct trees *t, struct inode_id dir)
{
	return &t->locations[ids_ino(dir) % LOCATIONS];
}

/* Return the cached location of a directory if it is still right (I2), or NULL. */
static const struct location *cached(struct trees *t, struct inode_id dir)
{
	struct location *l = slot_of(t, dir);

	if (inode_none(dir) || !inode_equal(l->dir, dir) ||
	    !is_unchanged(t->shared, l->shared_generation, l) ||
	    !is_unchanged(t->private, l->private_generation, l))
		return NULL;
	stamp(t, l);
	return l;
}

/* Find the path and the twin of a directory, starting at its parent if that is cached.  l must be
 * empty.  Returns ERR_NOENT if the directory is not shown. */
static enum err fill_location(struct trees *t, struct inode_id dir, struct location *l)
{
	const bool private = trees_is_private(t, dir);
	struct inode_id *twin = private ? &l->twins.shared : &l->twins.private;
	struct inode_id start = INODE_ROOT;
	size_t known = 0;
	struct shown s;

	l->twins = private ? (struct twins){.private = dir} : (struct twins){.shared = dir};
	enum err e = view_find(trees_view(t, dir), dir, &s);

	if (e)
		return e;
	const struct location *parent = s.kind == SHOWN_ROOT ? NULL : cached(t, s.at);

	if (parent) {
		start = private ? parent->twins.shared : parent->twins.private;
		known = parent->path.len;
		wr_bytes(&l->path, wr_view(&parent->path));
		wr_bytes(&l->path, name_of(&s));
		wr_u8(&l->path, 0);
		e = l->path.bad ? fail(ERR_NOMEM) : ERR_OK;
	} else {
		e = write_path(trees_view(t, dir), dir, &l->path);
	}
	if (e || !t->private || inode_none(start))
		return e;
	return dir_at(view_of(private ? t->shared : t->private), start, wr_view(&l->path), known,
		      twin);
}

/* Get the location of a directory.  *ret is valid until the next call. */
static enum err locate(struct trees *t, struct inode_id dir, const struct location **ret)
{
	struct location *l = slot_of(t, dir);

	*ret = l;
	if (cached(t, dir))
		return ERR_OK;
	l->dir = (struct inode_id){0, 0};
	wr_reset(&l->path);
	const enum err e = fill_location(t, dir, l);

	if (e && e != ERR_NOENT)
		return e;
	l->dir = dir;
	l->is_shown = !e;
	stamp(t, l);
	return ERR_OK;
}

enum err trees_path(struct trees *t, struct inode_id dir, struct wr *to)
{
	const struct location *l;
	const enum err e = locate(t, dir, &l);

	if (e || !l->is_shown)
		return e ? e : ERR_NOENT;
	wr_bytes(to, wr_view(&l->path));
	return to->bad ? fail(ERR_NOMEM) : ERR_OK;
}

struct trees_stamp trees_stamp_now(struct trees *t)
{
	return (struct trees_stamp){
		.shared = generation_now(view_of(t->shared)),
		.private = t->private ? generation_now(view_of(t->private)) : NO_GENERATION,
		.is_valid = !trees_has_whiteouts(t) /* they end without a new generation */
	};
}

static bool keeps_rule_files(struct host *h, uint64_t since, struct bytes path)
{
	static const char name[] = IGNORE_FILE_NAME;

	if (!h || since == NO_GENERATION)
		return !h;
	const struct view *v = view_of(h);

	return generation_now(v) == since ||
	       (generation_keeps_path(v, since, path) &&
		generation_keeps_path(v, since,
				      (struct bytes){(const uint8_t *)name, sizeof(name)}));
}

bool trees_keeps_rule_files(struct trees *t, const struct trees_stamp *since, struct bytes path)
{
	return since->is_valid && keeps_rule_files(t->shared, since->shared, path) &&
	       keeps_rule_files(t->private, since->private, path);
}

enum err trees_twins(struct trees *t, struct inode_id dir, struct twins *ret)
{
	const struct location *l;

	if (!t->private) {
		*ret = (struct twins){.shared = dir};
		return ERR_OK;
	}
	const enum err e = locate(t, dir, &l);

	if (!e)
		*ret = l->twins;
	return e;
}

bool trees_partner(struct trees *t, struct inode_id dir, struct inode_id *ret)
{
	struct bytes value;

	if (view_xattr(view_of(t->private), dir, bytes_text(TREES_PARTNER_KEY), &value))
		return false;
	struct rd r = rd_of(value);

	*ret = ids_rd_key_inode(&r);
	return true;
}

enum err trees_set_partner(struct trees *t, struct inode_id dir, const struct inode_id *partner)
{
	struct event ev = {.kind = EV_XATTR,
			   .xattr = {.inode = dir, .key = bytes_text(TREES_PARTNER_KEY)}};
	uint8_t key[INODE_ID_LEN];

	if (partner)
		ev.xattr.value = ids_key(key, *partner);
	const enum err e = host_step(t->private, &ev);

	return e == ERR_NODATA ? ERR_OK : e;
}

/* ---- whiteouts ---- */

bool trees_has_whiteouts(const struct trees *t)
{
	return t->whiteouts_count &&
	       clock_usec() < t->whiteouts[(t->whiteouts_count - 1) % WHITEOUTS].until_usec;
}

static bool is_white(const struct trees *t, const struct shown *s)
{
	const struct bytes name = name_of(s);
	bool is = inode_equal(s->at, INODE_ROOT) && bytes_equal(name, bytes_text(TREES_OWN_NAME));

	if (!trees_has_whiteouts(t))
		return is;
	const uint64_t place = hash_xxh(name, ids_ino(s->at)), now = clock_usec();
	for (const struct whiteout *w = t->whiteouts; w < t->whiteouts + WHITEOUTS; w++)
		is |= w->place == place && now < w->until_usec;
	return is;
}

static bool shared_at(struct trees *t, struct inode_id dir, struct bytes name, struct shown *ret)
{
	struct twins in;

	return !trees_twins(t, dir, &in) && !inode_none(in.shared) &&
	       !view_lookup(view_of(t->shared), in.shared, name, ret);
}

void trees_white_out(struct trees *t, struct inode_id dir, struct bytes name)
{
	struct shown s;

	if (shared_at(t, dir, name, &s))
		t->whiteouts[t->whiteouts_count++ % WHITEOUTS] =
			(struct whiteout){hash_xxh(name, ids_ino(s.at)),
					  clock_usec() + TREES_WHITEOUT_MS * UINT64_C(1000)};
}

bool trees_is_white(struct trees *t, struct inode_id dir, struct bytes name)
{
	struct shown s;

	return trees_has_whiteouts(t) && shared_at(t, dir, name, &s) && is_white(t, &s);
}

/* ---- what both show ---- */

typedef enum err look_fn(struct node *n, struct inode_id dir, struct bytes name, struct shown *ret);

static enum err look_in_shared(struct trees *t, look_fn *look, struct inode_id dir,
			       struct bytes name, struct shown *ret)
{
	enum err e = look(host_node(t->shared), dir, name, ret);

	while (!e && is_white(t, ret)) {
		const struct shown white = *ret;
		e = look == node_lookup ? ERR_NOENT
					: look(host_node(t->shared), dir, name_of(&white), ret);
	}
	return e;
}

/* Of what look() finds in each of the twins, the first by name. */
static enum err look_in_both(struct trees *t, look_fn *look, struct inode_id dir, struct bytes name,
			     struct shown *ret)
{
	struct shown shared, private;
	struct twins in;
	enum err e = trees_twins(t, dir, &in);

	if (e)
		return e;
	if (inode_none(in.private))
		return look_in_shared(t, look, dir, name, ret);
	if (inode_none(in.shared))
		return look(host_node(t->private), dir, name, ret);
	const enum err p = look(host_node(t->private), in.private, name, &private);
	e = look_in_shared(t, look, in.shared, name, &shared);
	if ((p && p != ERR_NOENT) || (e && e != ERR_NOENT) || (e && p))
		return p && p != ERR_NOENT ? p : e;
	const int order = p ? -1 : e ? 1 : bytes_compare(name_of(&shared), name_of(&private));
	if (order < 0 || (order == 0 && shared.type == TYPE_DIR && private.type == TYPE_DIR)) {
		*ret = shared;
		return ERR_OK;
	}
	*ret = private;
	e = view_find(view_of(t->shared), in.shared, &shared); /* it may be shown as another */
	if (!e)
		ret->at = shared.id;
	return e;
}

enum err trees_lookup(struct trees *t, struct inode_id dir, struct bytes name, struct shown *ret)
{
	return look_in_both(t, node_lookup, dir, name, ret);
}

enum err trees_next(struct trees *t, struct inode_id dir, struct bytes after, struct shown *ret)
{
	return look_in_both(t, node_next, dir, after, ret);
}

enum err trees_find(struct trees *t, struct inode_id id, uint32_t k, struct shown *ret)
{
	struct view *v = trees_view(t, id);
	struct twins in;
	enum err e = k ? view_find_kth(v, id, k, ret) : node_find(trees_node(t, id), id, ret);

	if (e || !trees_is_private(t, id))
		return e;
	e = trees_twins(t, ret->at, &in);
	if (e || inode_none(in.shared))
		return e;
	const struct shown private = *ret;
	return trees_lookup(t, private.at, name_of(&private), ret);
}

bool trees_is_itself(struct trees *t, struct inode_id dir)
{
	struct twins in;

	return view_is_itself(trees_view(t, dir), dir) &&
	       (!trees_is_private(t, dir) || (!trees_twins(t, dir, &in) && inode_none(in.shared)));
}

enum err trees_stat(struct trees *t, struct inode_id inode, uint64_t file, struct node_stat *ret)
{
	struct twins in;
	enum err e =
		host_stat(trees_is_private(t, inode) ? t->private : t->shared, inode, file, ret);

	if (e || !t->private || ret->a.type != TYPE_DIR)
		return e;
	e = trees_twins(t, inode, &in);
	if (!e && !inode_none(in.shared) && !inode_none(in.private))
		ret->a.nlink = 1;
	return e;
}

enum err trees_walk(struct trees *t, struct bytes path, struct trees_entry *ret)
{
	struct shown s = {.id = INODE_ROOT, .type = TYPE_DIR};
	struct inode_id dir = INODE_ROOT;
	struct bytes name = {NULL, 0};
	enum err e = ERR_OK;

	for (size_t at = 0; !e && at < path.len; at += name.len + 1) {
		name = bytes_text((const char *)path.at + at);
		dir = s.id;
		e = trees_lookup(t, dir, name, &s);
	}
	*ret = (struct trees_entry){.id = e ? (struct inode_id){} : s.id,
				    .is_dir = !e && s.type == TYPE_DIR,
				    .private = !e && trees_is_private(t, s.id)};
	ret->hides = ret->private && shared_at(t, dir, name, &s);
	return e;
}

enum err trees_by_ino(struct trees *t, uint64_t ino, struct inode_id *ret)
{
	const enum err e = node_by_ino(host_node(t->shared), ino, ret);

	return e == ERR_NOENT && t->private ? node_by_ino(host_node(t->private), ino, ret) : e;
}
