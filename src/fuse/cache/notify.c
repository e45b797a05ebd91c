// SPDX-License-Identifier: MIT
/*
 * notify.c - the thread that makes the kernel forget, and the filter before it
 *
 * Why no reply in flight can bring back what was just forgotten:
 *
 * Names.  The kernel holds the directory's lock from a lookup, create or readdirplus until its
 * answer is in the cache, and forgetting a name takes that lock: so it comes after.  Revalidating
 * lookups hold no lock, but forgetting unhashes the name that they look at.  A rename holds the
 * lock, too, and takes what was to be forgotten along to another name: entries.c sees to that.
 * A name that was not there may be, by the time that the lock is had: each create begins with such
 * a lookup.  Unhashed, the new file would count as deleted; so those names only expire.
 *
 * Attributes.  The kernel counts versions: an answer that was asked for before a forget is not
 * taken.  Answers which escape that count (setattr, link) are given with no lifetime at all.  A
 * node whose inode the kernel does not have yet, because the answer that makes it is on its way, is
 * told again a little later.
 *
 * Pages.  They are never forgotten from here: that would wait for pages which wait for peers.  An
 * open that finds another version drops them; while handles are open the node keeps its version.
 *
 * So the thread takes nothing for granted when it comes to a name: it compares what the kernel was
 * told last, if that is kept, with what is shown now, and calls the kernel only if they differ.
 *
 * After a rebuild nobody can say what changed.  So all entries that the kernel may know are listed
 * from the old tree, a few at a time, and compared with the new one.
 */
#include "fuse/cache/notify.h"
#include "os/clock.h"
#include "os/thread.h"
#include "store/suspect.h"
#include <pthread.h>

#define AGAIN_MS 5
#define AGAIN_MAX 256 /* nodes told again in one round; more wait for the next change */
#define TRIES_MAX 20
#define OLD_ENTRIES_MAX 256 /* listed in one call */

struct errand { /* a name that is struck from the table, and not yet forgotten by the kernel */
	struct errand *next;
	struct nodes_place at;
	struct inode_id had; /* what the table said; none: nothing */
	bool absent; /* it said that the name is not there */
};
struct old_tree { /* under the host's lock */
	struct known
		*dirs; /* that the kernel knew at the rebuild, and that are still to be listed */
	ssize_t count;
	struct shown last; /* the entry of dirs[count - 1] that was listed last */
};
struct notify {
	struct notify_config c;
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t cond, round_over;
	uint64_t begun, over; /* under lock: the thread's rounds */
	bool kicked, stop; /* under lock */
	bool stopped; /* the thread was joined */
	struct old_tree old;
	bool is_listing; /* under lock: the old tree */
	struct wr before; /* under lock: its entries, until the thread takes them */
	struct errand *errands; /* under the host's lock; on the stacks of their threads */
	struct again { /* the thread's */
		uint64_t nodeid;
		unsigned tries;
	} again[AGAIN_MAX];
	unsigned again_count;
};

void notify_kick(struct notify *n)
{
	pthread_mutex_lock(&n->lock);
	if (!n->kicked) {
		n->kicked = true;
		pthread_cond_signal(&n->cond);
	}
	pthread_mutex_unlock(&n->lock);
}

/* Have the detached nodes of file, or all if it is NULL, checked for growth. */
static void recheck(struct notify *n, const struct nodes_file *file)
{
	if (nodes_recheck(n->c.nodes, file) && n->c.recheck)
		n->c.recheck(n->c.arg);
}

void notify_change(struct notify *n, const struct change *c)
{
	struct bytes name = {c->name, c->name_len};
	bool due;

	if (c->kind == CHANGE_ALL) {
		nodes_all_due(n->c.nodes);
		notify_kick(n);
		recheck(n, NULL);
		return;
	}
	if (c->kind == CHANGE_ENTRY)
		due = nodes_name_due(n->c.nodes, c->inode, name, c->was_known && !c->was_type);
	else
		due = nodes_attr_due(n->c.nodes, c->inode);
	if (due && c->kind == CHANGE_DATA) /* a later name must not appear beside the old size */
		nodes_attrs_first(n->c.nodes);
	if (due)
		notify_kick(n);
}

void notify_stale(struct notify *n, struct inode_id inode, uint64_t file)
{
	if (nodes_detach(n->c.nodes, inode, file))
		notify_kick(n);
	recheck(n, &(struct nodes_file){inode, file});
}

void notify_attr_now(struct notify *n, uint64_t nodeid)
{
	(void)n->c.forget(n->c.arg, nodeid, NULL, 0);
}

bool notify_is_forgetting(const struct notify *n, const struct nodes_place *at,
			  struct inode_id *had)
{
	const struct errand *found = NULL;

	for (const struct errand *e = n->errands; e && (!found || inode_none(found->had));
	     e = e->next)
		if (e->at.parent == at->parent && bytes_equal(e->at.name, at->name))
			found = e;
	if (found && had)
		*had = found->had;
	return found != NULL;
}

/* Under the host's lock, which is given up meanwhile.  That the kernel has dropped the name by then
 * is no failure. */
static void run_errand(struct notify *n, struct errand *e)
{
	struct errand **at = &n->errands;

	e->next = *at;
	*at = e;
	trees_unlock(n->c.trees);
	(void)(e->absent ? n->c.expire : n->c.forget)(n->c.arg, e->at.parent,
						      (const char *)e->at.name.at, e->at.name.len);
	trees_lock(n->c.trees);
	while (*at != e)
		at = &(*at)->next;
	*at = e->next;
}

/* sure: also if the table does not have the name, as when another thread has struck it and is on
 * its way to the kernel. */
static void forget_name(struct notify *n, const struct nodes_due *d, bool sure)
{
	struct bytes name = {(const uint8_t *)d->name, d->name_len};
	struct inode_id now = {0, 0}, had = {0, 0};
	struct node_stat is;
	struct shown s;

	trees_lock(n->c.trees);
	if (!trees_lookup(n->c.trees, d->inode, name, &s) &&
	    inode_equal(s.at, d->inode)) /* else it is shown as another: answer.c */
		now = s.id;
	/* Another version may have come while nobody served the mount: then none was told. */
	uint64_t file = nodes_open_file(n->c.nodes, now);
	if (file && !trees_stat(n->c.trees, now, file, &is) && is.stale)
		notify_stale(n, now, file);
	const bool kept = nodes_name_inode(n->c.nodes, d->nodeid, name, &had);
	const bool absent = nodes_is_absent(n->c.nodes, &(struct nodes_place){d->nodeid, name});
	if (nodes_name_wrong(n->c.nodes, d->nodeid, name, now) || (sure && !kept))
		run_errand(n,
			   &(struct errand){.at = {d->nodeid, name}, .had = had, .absent = absent});
	trees_unlock(n->c.trees);
}

void notify_name_now(struct notify *n, struct inode_id dir, struct bytes name, bool any_case)
{
	struct nodes_due d = {.is_name = true, .inode = dir, .name_len = (uint8_t)name.len};

	d.nodeid = nodes_nodeid(n->c.nodes, dir);
	memcpy(d.name, name.at, name.len);
	if (d.nodeid && any_case)
		(void)n->c.forget(n->c.arg, d.nodeid, d.name, d.name_len);
	else if (d.nodeid)
		forget_name(n, &d, true);
}

/* The kernel may not have the inode yet: then it is told again. */
static void forget_attr(struct notify *n, uint64_t nodeid, unsigned tries)
{
	if (n->c.forget(n->c.arg, nodeid, NULL, 0) == -ENOENT && n->again_count < AGAIN_MAX &&
	    tries < TRIES_MAX && nodes_is_new(n->c.nodes, nodeid))
		n->again[n->again_count++] = (struct again){nodeid, tries + 1};
}

static void forget_again(struct notify *n)
{
	struct again again[AGAIN_MAX];
	const unsigned count = n->again_count;

	memcpy(again, n->again, count * sizeof(*again));
	n->again_count = 0;
	for (unsigned k = 0; k < count; k++)
		forget_attr(n, again[k].nodeid, again[k].tries);
}

/* All names of a file that may lead the kernel to an old version of it. */
static void forget_names(struct notify *n, struct inode_id inode)
{
	struct nodes_due d = {.is_name = true};
	struct shown s;

	for (uint32_t k = 0;; k++) {
		trees_lock(n->c.trees);
		enum err e = trees_find(n->c.trees, inode, k, &s);
		trees_unlock(n->c.trees);
		if (e)
			return;
		d.nodeid = nodes_nodeid(n->c.nodes, s.at);
		d.inode = s.at;
		d.name_len = (uint8_t)s.name_len;
		memcpy(d.name, s.name, s.name_len + 1u);
		if (d.nodeid)
			forget_name(n, &d, true);
	}
}

/* ---- after a rebuild ---- */

/*
 * Append an entry of the old tree: the inode number of what it showed, and the length of its name.
 * That is 0 if the name shows the same now.  Otherwise the name and its directory follow.
 */
static void write_entry(struct notify *n, const struct known *dir, const struct shown *was,
			struct wr *to)
{
	struct view *tree = node_view(trees_node(n->c.trees, INODE_ROOT));
	const struct bytes name = {was->name, was->name_len};
	struct inode_id kept;
	struct shown is;

	if (nodes_name_inode(n->c.nodes, dir->nodeid, name, &kept))
		return; /* that is due by itself */
	const bool is_same =
		!view_lookup(tree, dir->inode, name, &is) && inode_equal(is.id, was->id);

	wr_u64(to, ids_ino(was->id));
	wr_u8(to, is_same ? 0 : (uint8_t)name.len);
	if (is_same)
		return;
	wr_bytes(to, name);
	wr_u64(to, dir->nodeid);
	ids_key_inode(to, dir->inode);
}

void notify_rebuilt(struct notify *n)
{
	free(n->old.dirs);
	n->old.count = nodes_dirs(n->c.nodes, &n->old.dirs);
	n->old.last.name_len = 0;
	pthread_mutex_lock(&n->lock);
	n->is_listing = true;
	pthread_mutex_unlock(&n->lock);
}

bool notify_list_old(struct notify *n, struct view *old)
{
	struct shown *last = &n->old.last;
	struct wr w = {0};

	for (unsigned k = 0; old && n->old.count > 0 && k < OLD_ENTRIES_MAX; k++) {
		const struct known *dir = &n->old.dirs[n->old.count - 1];

		if (!view_next(old, dir->inode, (struct bytes){last->name, last->name_len}, last)) {
			write_entry(n, dir, last, &w);
			continue;
		}
		n->old.count--;
		last->name_len = 0;
	}
	const bool more = old && n->old.count > 0;

	if (!more) {
		free(n->old.dirs);
		n->old = (struct old_tree){0};
	}
	pthread_mutex_lock(&n->lock);
	wr_bytes(&n->before, wr_view(&w)); /* the thread may not have come to the last yet */
	n->is_listing = more;
	n->kicked = true;
	pthread_cond_signal(&n->cond);
	pthread_mutex_unlock(&n->lock);
	wr_fini(&w);
	return more;
}

/* What the kernel may have had before, and is kept nowhere: attributes, and names that show
 * something else now. */
static void forget_before(struct notify *n)
{
	struct nodes_due d = {.is_name = true};

	pthread_mutex_lock(&n->lock);
	struct wr w = n->before;
	n->before = (struct wr){0};
	pthread_mutex_unlock(&n->lock);
	struct rd r = rd_of(wr_view(&w));
	while (rd_left(&r) && !r.bad) { /* memory may have run out in the midst of it */
		const uint64_t ino = rd_u64(&r);

		d.name_len = rd_u8(&r);
		if (d.name_len) {
			rd_copy(&r, d.name, d.name_len);
			d.name[d.name_len] = 0;
			d.nodeid = rd_u64(&r);
			d.inode = ids_rd_key_inode(&r);
			forget_name(n, &d, true);
		}
		(void)n->c.forget(n->c.arg, ino, NULL, 0);
	}
	wr_fini(&w);
}

/* ---- the thread ---- */

void notify_wait(struct notify *n)
{
	const struct timespec until = clock_in_ms(NOTIFY_WAIT_MS);

	pthread_mutex_lock(&n->lock);
	const uint64_t round = n->begun + n->kicked;
	while (n->over < round && !n->stop)
		if (pthread_cond_timedwait(&n->round_over, &n->lock, &until) == ETIMEDOUT)
			break;
	pthread_mutex_unlock(&n->lock);
}

/* A round is over: wait for work; false: stop. */
static bool wait_kick(struct notify *n, bool soon)
{
	const struct timespec until = clock_in_ms(AGAIN_MS);

	pthread_mutex_lock(&n->lock);
	n->over = n->begun;
	pthread_cond_broadcast(&n->round_over);
	while (!n->kicked && !n->stop) {
		if (!soon)
			pthread_cond_wait(&n->cond, &n->lock);
		else if (pthread_cond_timedwait(&n->cond, &n->lock, &until) == ETIMEDOUT)
			break;
	}
	n->kicked = false;
	n->begun++;
	bool go = !n->stop;
	pthread_mutex_unlock(&n->lock);
	return go;
}

static bool stopping(struct notify *n)
{
	pthread_mutex_lock(&n->lock);
	bool stop = n->stop;
	pthread_mutex_unlock(&n->lock);
	return stop;
}

static void *notify_thread(void *arg)
{
	struct notify *n = arg;
	struct nodes_due d;
	bool soon = false;

	thread_name("invalidate");
	while (wait_kick(n, soon)) {
		if (n->c.prepare)
			n->c.prepare(n->c.arg);
		forget_again(n);
		while (!stopping(n) && nodes_take_due(n->c.nodes, &d)) {
			if (d.is_name)
				forget_name(n, &d, false);
			else
				forget_attr(n, d.nodeid, 0);
			if (d.names)
				forget_names(n, d.inode);
		}
		forget_before(n);
		soon = n->again_count > 0;
	}
	pthread_mutex_lock(&n->lock);
	while (n->is_listing)
		pthread_cond_wait(&n->cond, &n->lock);
	pthread_mutex_unlock(&n->lock);
	forget_before(n); /* nobody else has it */
	return NULL;
}

enum err notify_new(const struct notify_config *c, struct notify **ret)
{
	struct notify *n = calloc(1, sizeof(*n));

	if (!n)
		return fail(ERR_NOMEM);
	n->c = *c;
	pthread_mutex_init(&n->lock, NULL);
	clock_cond_init(&n->cond);
	clock_cond_init(&n->round_over);
	if (!suspect_thread(&n->thread, notify_thread, n)) {
		pthread_cond_destroy(&n->round_over);
		pthread_cond_destroy(&n->cond);
		pthread_mutex_destroy(&n->lock);
		free(n);
		return fail(ERR_NOMEM);
	}
	*ret = n;
	return ERR_OK;
}

void notify_stop(struct notify *n)
{
	if (n->stopped)
		return;
	pthread_mutex_lock(&n->lock);
	n->stop = true;
	pthread_cond_signal(&n->cond);
	pthread_mutex_unlock(&n->lock);
	pthread_join(n->thread, NULL);
	n->stopped = true;
}

void notify_free(struct notify *n)
{
	if (!n)
		return;
	notify_stop(n);
	pthread_cond_destroy(&n->round_over);
	pthread_cond_destroy(&n->cond);
	pthread_mutex_destroy(&n->lock);
	wr_fini(&n->before);
	free(n->old.dirs);
	free(n);
}
