// SPDX-License-Identifier: MIT
/*
 * poke.c - the thread that gives peerfs-poke its orders, and how that process is known
 *
 * Changes are put together in pokes.c; when a step's changes are all told, the thread is kicked.
 * It works out one order, sends it, and waits for the answer before the next: so at any moment at
 * most one order is in hand, and requests of the process that are not of it are refused.
 *
 * Never in the daemon itself: a thread that waits in the kernel for its own process to answer
 * cannot be killed.  And nobody waits for the process but this thread: if it hangs or is stopped,
 * events are late, then dropped; nothing else is.
 *
 * An order costs several requests, so a change that no program can be watching gets none
 * (nodes_may_be_watched()).  A step with only such changes does not wake the thread.
 *
 * A stopped flood: at most POKES_MAX places wait (more are dropped, and the log says so once), and
 * at most RATE orders a second are given, BURST at once.
 *
 * I1  tid is that of a process that lives: a thread id is used again only after its process is
 *     gone, and then pidfd is readable
 * I2  current is an order from before it is sent until its answer came or the process is gone
 */
#include "fuse/poke.h"
#include "base/rd.h"
#include "mount/virtual.h"
#include "os/clock.h"
#include "os/rand.h"
#include "os/report.h"
#include "os/thread.h"
#include "store/suspect.h"
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define POKES_MAX 250000 /* about 40 MiB */
#define RATE 2000
#define BURST 500
#define LEAVE_MS 1000

struct poke {
	struct mount *m;
	pthread_t thread;
	int wake; /* eventfd: look again */
	pthread_mutex_t lock; /* all below; taken after the host's */
	bool stop, full; /* full: dropping, and it was said */
	bool grown; /* nodes_take_grown() may have a node */
	bool look_up_virtual; /* that order is due */
	unsigned telling; /* threads in the midst of telling a step's changes */
	int fd, pidfd; /* -1: no process */
	pid_t pid;
	struct ledger_entry *entry; /* of it, once it is met */
	struct former { /* poke_revive() */
		uint64_t tid;
		int pidfd;
	} former[8];
	unsigned former_count;
	uint32_t tid; /* atomic; 0: no process, or not recognised yet */
	char nonce[POKE_NONCE_TEXT];
	struct pokes *q;
	struct poke_current current; /* I2 */
	struct poke_counts counts;
	/* the thread's */
	struct pokes_order again[2]; /* instead of a rename that could not be */
	unsigned again_count;
	uint64_t tokens_usec; /* saved up */
	uint64_t last_usec;
	char path[2][POKE_PATH_MAX + 2], name[2][NAME_BYTES_MAX + 1];
};

/* ---- what the tree shows: under the host's lock ---- */

static struct pokes_thing shows(void *arg, const struct pokes_place *at)
{
	struct poke *p = arg;
	struct bytes name = {at->name, at->len};
	struct shown s;

	if (view_lookup(node_view(host_node(p->m->host)), at->dir, name, &s))
		return (struct pokes_thing){0};
	return (struct pokes_thing){(uint8_t)s.type, s.id};
}

/* Find a place of the inode, and return its entry there.  The type is 0 if it has no place. */
static struct pokes_thing place_of(struct view *v, struct inode_id id, struct pokes_place *ret)
{
	struct shown s;

	if (view_find(v, id, &s) || s.kind == SHOWN_ROOT)
		return (struct pokes_thing){0};
	ret->dir = s.at;
	ret->len = (uint8_t)s.name_len;
	memcpy(ret->name, s.name, s.name_len);
	return (struct pokes_thing){(uint8_t)s.type, id};
}

static bool where(void *arg, struct inode_id id, struct pokes_place *ret)
{
	struct poke *p = arg;

	return place_of(node_view(host_node(p->m->host)), id, ret).type != 0;
}

static bool stands(void *arg, struct inode_id dir)
{
	struct poke *p = arg;

	return view_is_shown(node_view(host_node(p->m->host)), dir);
}

/* ---- changes ---- */

/* The core did not say what was there: what the kernel has there. */
static struct pokes_thing kernel_has(struct poke *p, const struct pokes_place *at)
{
	struct pokes_thing t = {0};
	struct view_attr a;
	uint64_t dir = nodes_nodeid(p->m->nodes, at->dir);

	if (!dir || !nodes_name_inode(p->m->nodes, dir, (struct bytes){at->name, at->len}, &t.id) ||
	    inode_none(t.id))
		return (struct pokes_thing){0};
	t.type = TYPE_FILE;
	if (!view_stat(node_view(host_node(p->m->host)), t.id, &a))
		t.type = (uint8_t)a.type;
	return t;
}

static void count_dropped(struct poke *p, enum err e)
{
	if (!e)
		return;
	p->counts.dropped++;
	if (!p->full)
		report(REPORT_WARN,
		       "%s: some inotify events were dropped because changes arrive too fast. The "
		       "files are correct, but programs that watch them may need to reload.",
		       p->m->dir);
	p->full = true;
}

/* The p for which this thread tells a step's changes: they count as one, so none goes out yet. */
static _Thread_local struct poke *telling;

static void begin_telling(struct poke *p)
{
	if (telling == p)
		return;
	telling = p;
	pthread_mutex_lock(&p->lock);
	p->telling++;
	pthread_mutex_unlock(&p->lock);
}

/* Return whether a program may be watching the directory, or that entry of it. */
static bool may_be_watched(struct poke *p, struct inode_id dir, struct pokes_thing entry)
{
	return nodes_may_be_watched(p->m->nodes, dir, true) ||
	       (entry.type && nodes_may_be_watched(p->m->nodes, entry.id, entry.type == TYPE_DIR));
}

static void entry_changed(struct poke *p, const struct change *c)
{
	struct pokes_place at = {.dir = c->inode, .len = c->name_len};
	struct pokes_thing before = {c->was_type, c->was};

	memcpy(at.name, c->name, c->name_len);
	if (!c->was_known)
		before = kernel_has(p, &at);
	const bool watched = may_be_watched(p, at.dir, before);

	pthread_mutex_lock(&p->lock);
	if (watched)
		count_dropped(p, pokes_entry(p->q, &at, &before));
	else
		pokes_entry_unwatched(p->q, &at, &before);
	pthread_mutex_unlock(&p->lock);
}

static void thing_changed(struct poke *p, const struct change *c)
{
	struct pokes_place at;
	const struct pokes_thing entry = place_of(node_view(host_node(p->m->host)), c->inode, &at);

	if (!entry.type || !may_be_watched(p, at.dir, entry))
		return;
	pthread_mutex_lock(&p->lock);
	count_dropped(p, pokes_touch(p->q, &at, c->kind == CHANGE_DATA));
	pthread_mutex_unlock(&p->lock);
}

void poke_change(struct poke *p, const struct change *c)
{
	if (!__atomic_load_n(&p->tid, __ATOMIC_RELAXED))
		return; /* nobody would be told */
	if (c->kind == CHANGE_ALL) { /* what it was before, nobody knows any more */
		pthread_mutex_lock(&p->lock);
		p->counts.dropped++;
		pthread_mutex_unlock(&p->lock);
		return;
	}
	begin_telling(p);
	if (c->kind == CHANGE_ENTRY)
		entry_changed(p, c);
	else if (c->kind != CHANGE_LINKS) /* whoever watches hears of the directory itself */
		thing_changed(p, c);
}

void poke_own(struct poke *p, const struct change *c)
{
	struct pokes_place at = {.dir = c->inode, .len = c->name_len};

	if (c->kind != CHANGE_ENTRY || !__atomic_load_n(&p->tid, __ATOMIC_RELAXED))
		return;
	memcpy(at.name, c->name, c->name_len);
	pthread_mutex_lock(&p->lock);
	struct pokes_order *o = &p->current.o;
	if (o->kind) {
		o->heard_at |= pokes_same_place(&at, &o->at);
		o->heard_to |= pokes_same_place(&at, &o->to);
	}
	if (pokes_count(p->q) > 0) {
		const struct pokes_thing now = shows(p, &at);
		pokes_heard(p->q, &at, &now);
	}
	pthread_mutex_unlock(&p->lock);
}

static void wake(struct poke *p)
{
	const uint64_t one = 1;

	(void)!write(p->wake, &one, sizeof(one)); /* fails only when it is awake a while already */
}

void poke_kick(struct poke *p)
{
	if (telling != p)
		return;
	telling = NULL;
	pthread_mutex_lock(&p->lock);
	p->telling -= p->telling > 0;
	if (p->telling == 0 && !pokes_any_watched(p->q))
		pokes_clear(p->q);
	bool due = (pokes_count(p->q) > 0 || p->grown) && p->telling == 0;
	pthread_mutex_unlock(&p->lock);
	if (due)
		wake(p);
}

void poke_grown(struct poke *p)
{
	if (!p)
		return;
	pthread_mutex_lock(&p->lock);
	p->grown = true;
	pthread_mutex_unlock(&p->lock);
	wake(p);
}

void poke_look_up_virtual(struct poke *p)
{
	if (!p)
		return;
	pthread_mutex_lock(&p->lock);
	p->look_up_virtual = true;
	pthread_mutex_unlock(&p->lock);
	wake(p);
}

/* ---- who it is ---- */

static void nonce_make(char nonce[POKE_NONCE_TEXT])
{
	static const char prefix[] = ".poke-";
	uint8_t seed[32];

	static_assert(sizeof(prefix) + 2 * sizeof(seed) <= POKE_NONCE_TEXT, "the nonce fits");
	rand_seed(seed);
	memcpy(nonce, prefix, sizeof(prefix));
	ids_hex(BYTES_OF(seed), nonce + strlen(prefix));
}

enum err poke_connect(struct poke *p, int take_fd, char nonce[POKE_NONCE_TEXT])
{
	struct ucred who = {.pid = 0};
	socklen_t len = sizeof(who);
	int type = 0, pidfd = -1;
	socklen_t type_len = sizeof(type);

	enum err e = getsockopt(take_fd, SOL_SOCKET, SO_PEERCRED, &who, &len) < 0 ||
				     getsockopt(take_fd, SOL_SOCKET, SO_TYPE, &type, &type_len) < 0
			     ? fail(ERR_REFUSED)
			     : ERR_OK;
	if (!e &&
	    (type != SOCK_SEQPACKET || who.pid <= 0 || (who.uid != geteuid() && who.uid != 0)))
		e = fail(ERR_REFUSED);
	if (!e) {
		pidfd = (int)syscall(SYS_pidfd_open, who.pid, 0);
		e = pidfd < 0 ? fail(ERR_REFUSED) : ERR_OK;
	}
	if (!e)
		nonce_make(nonce);
	pthread_mutex_lock(&p->lock);
	if (!e && (p->fd >= 0 || p->stop))
		e = fail(ERR_BUSY);
	if (!e) {
		p->fd = take_fd;
		p->pidfd = pidfd;
		p->pid = who.pid;
		memcpy(p->nonce, nonce, POKE_NONCE_TEXT);
	}
	pthread_mutex_unlock(&p->lock);
	if (e) {
		(void)close(take_fd);
		if (pidfd >= 0)
			(void)close(pidfd);
		return e;
	}
	wake(p);
	return ERR_OK;
}

void poke_meet(struct poke *p, fuse_req_t req, const char *name)
{
	pid_t tid = fuse_req_ctx(req)->pid;

	pthread_mutex_lock(&p->lock);
	bool met = p->fd >= 0 && p->nonce[0] && strcmp(name, p->nonce) == 0;
	if (met)
		p->nonce[0] = 0;
	if (met && tid > 0) {
		const struct ledger_entry e = {
			.kind = LEDGER_POKE, .nodeid = (uint64_t)p->pid, .number = (uint64_t)tid};
		p->entry = ledger_add(p->m->ledger, &e);
		__atomic_store_n(&p->tid, (uint32_t)tid, __ATOMIC_RELAXED);
	} else if (met) {
		(void)shutdown(p->fd, SHUT_RDWR); /* both sides find out, and part */
	}
	pthread_mutex_unlock(&p->lock);
	if (met && tid > 0)
		wake(p); /* poke_look_up_virtual() may have been called */
	if (met && tid <= 0)
		report(REPORT_WARN,
		       "%s: cannot send inotify events for changes from other computers: "
		       "peerfs-poke runs in another process namespace than the mount",
		       p->m->dir);
}

static bool alive(int pidfd)
{
	struct pollfd f = {.fd = pidfd, .events = POLLIN};

	return poll(&f, 1, 0) == 0;
}

enum err poke_revive(struct poke *p)
{
	for (struct ledger_entry *e = NULL; (e = ledger_next(p->m->ledger, LEDGER_POKE, e));) {
		if (p->former_count == ARRAY_LEN(p->former))
			return fail(ERR_FULL);
		const int pidfd = (int)syscall(SYS_pidfd_open, (pid_t)e->nodeid, 0);
		if (pidfd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
			return fail(ERR_FULL);
		if (pidfd >= 0 && alive(pidfd)) {
			p->former[p->former_count++] = (struct former){e->number, pidfd};
			continue;
		}
		if (pidfd >= 0)
			(void)close(pidfd);
		ledger_strike(p->m->ledger, e);
	}
	return ERR_OK;
}

bool poke_is(struct poke *p, fuse_req_t req)
{
	uint32_t tid = p ? __atomic_load_n(&p->tid, __ATOMIC_RELAXED) : 0;

	for (unsigned k = 0; p && k < p->former_count; k++)
		if ((uint64_t)fuse_req_ctx(req)->pid == p->former[k].tid &&
		    alive(p->former[k].pidfd))
			return true;
	if (!tid || (uint32_t)fuse_req_ctx(req)->pid != tid)
		return false;
	pthread_mutex_lock(&p->lock);
	bool is = p->tid == tid && p->pidfd >= 0 && alive(p->pidfd); /* I1 */
	pthread_mutex_unlock(&p->lock);
	return is;
}

void poke_current(struct poke *p, struct poke_current *ret)
{
	pthread_mutex_lock(&p->lock);
	*ret = p->current;
	pthread_mutex_unlock(&p->lock);
}

bool poke_is_busy(struct poke *p)
{
	if (!p)
		return false;
	pthread_mutex_lock(&p->lock);
	const bool busy = (p->current.o.kind && p->current.o.kind != POKE_LOOKUP) ||
			  p->again_count || pokes_count(p->q);
	pthread_mutex_unlock(&p->lock);
	return busy;
}

void poke_counts(struct poke *p, struct poke_counts *ret)
{
	*ret = (struct poke_counts){0};
	if (!p)
		return;
	pthread_mutex_lock(&p->lock);
	*ret = p->counts;
	ret->connected = p->tid != 0;
	pthread_mutex_unlock(&p->lock);
}

/* ---- orders ---- */

/* Under the lock: the process is gone, or was never there. */
static void disconnect(struct poke *p)
{
	__atomic_store_n(&p->tid, 0, __ATOMIC_RELAXED);
	if (p->fd >= 0)
		(void)close(p->fd);
	if (p->pidfd >= 0)
		(void)close(p->pidfd);
	p->fd = p->pidfd = -1;
	ledger_strike(p->m->ledger, p->entry);
	p->entry = NULL;
	p->nonce[0] = 0;
	p->current.o.kind = 0;
	p->again_count = 0;
	pokes_clear(p->q);
}

static void lose(struct poke *p)
{
	pthread_mutex_lock(&p->lock);
	bool was = p->tid != 0, stop = p->stop;
	disconnect(p);
	pthread_mutex_unlock(&p->lock);
	if (was && !stop)
		report(REPORT_INFO,
		       "%s: peerfs-poke has exited, so changes from other computers cause no "
		       "inotify events until the folder is mounted again",
		       p->m->dir);
}

/* Where a place is, in words; false: nowhere, or nobody has looked at it. */
static bool spell(struct poke *p, const struct pokes_place *at, unsigned which,
		  struct pokewire_place *ret)
{
	struct view *v = node_view(host_node(p->m->host));

	if (view_path(v, at->dir, p->path[which], sizeof(p->path[which])))
		return false;
	memcpy(p->name[which], at->name, at->len);
	p->name[which][at->len] = 0;
	ret->path = p->path[which] + 1;
	ret->name = p->name[which];
	return true;
}

/* Make an order for the watchers of an old version that has grown.  Return false if there is none.
 */
static bool next_grown(struct poke *p, struct view *v, struct poke_current *ret)
{
	while (nodes_take_grown(p->m->nodes, &ret->grown, &ret->tries_left)) {
		ret->o = (struct pokes_order){.kind = POKE_MODIFY};
		if (place_of(v, ret->grown.inode, &ret->o.at).type)
			return true;
	}
	p->grown = false;
	return false;
}

/* The next order, in hand from now on, and how it is sent; false: none. */
static bool next_order(struct poke *p, struct pokewire_order *wire)
{
	const struct pokes_view view = {p, shows, where, stands};
	struct poke_current c = {.stub = false};
	bool have = false, more = true;

	host_lock(p->m->host);
	struct view *v = node_view(host_node(p->m->host));

	while (!have && more) {
		pthread_mutex_lock(&p->lock);
		c.grown.nodeid = 0;
		more = p->again_count > 0;
		if (more) {
			c.o = p->again[--p->again_count];
			if (c.o.kind == POKE_DELETE)
				c.o.now = shows(p, &c.o.at);
		} else {
			more = p->telling == 0 &&
			       (pokes_next(p->q, &view, &c.o) || next_grown(p, v, &c));
		}
		p->full = p->full && pokes_count(p->q) > 0;
		pthread_mutex_unlock(&p->lock);
		*wire = (struct pokewire_order){.kind = c.o.kind};
		if (c.o.kind != POKE_MODIFY && c.o.kind != POKE_ATTRIB)
			wire->type = (enum inode_type)c.o.what.type;
		have = more && spell(p, &c.o.at, 0, &wire->at) &&
		       ((c.o.kind != POKE_RENAME && c.o.kind != POKE_EXCHANGE) ||
			spell(p, &c.o.to, 1, &wire->to));
	}
	c.stub = have && c.o.kind == POKE_DELETE && c.o.what.type == TYPE_DIR &&
		 view_is_shown(v, c.o.what.id);
	pthread_mutex_lock(&p->lock);
	if (have)
		p->current = c; /* I2 */
	pthread_mutex_unlock(&p->lock);
	host_unlock(p->m->host); /* not before: changes from now on concern an order in hand */
	return have;
}

/* Take the order of poke_look_up_virtual() in hand.  Returns false if it is not due. */
static bool next_lookup(struct poke *p, struct pokewire_order *wire)
{
	pthread_mutex_lock(&p->lock);
	const bool due = p->look_up_virtual;

	p->look_up_virtual = false;
	if (due)
		p->current = (struct poke_current){.o.kind = POKE_LOOKUP};
	pthread_mutex_unlock(&p->lock);
	/* The kernel does not cache this missing name, so the lookup always reaches the daemon. */
	*wire = (struct pokewire_order){.kind = POKE_LOOKUP, .at = {VIRTUAL_TOP, "missing"}};
	return due;
}

static struct bytes name_of(const struct pokes_place *at)
{
	return (struct bytes){at->name, at->len};
}

/* What the kernel was told for an order that came to nothing must not stay. */
static void take_back(struct poke *p, const struct pokes_place *at)
{
	if (nodes_name_due(p->m->nodes, at->dir, name_of(at), false))
		notify_kick(p->m->notify);
}

/* The order in hand was answered. */
static void answered(struct poke *p, uint32_t error)
{
	pthread_mutex_lock(&p->lock);
	const struct pokes_order o = p->current.o;
	p->current.o.kind = 0;
	if (o.kind == POKE_LOOKUP) { /* it is no event */
		pthread_mutex_unlock(&p->lock);
		return;
	}
	p->counts.told += !error;
	/* The kernel may have the directory at its new place already: told as two events. */
	bool split = error == ESTALE && o.kind == POKE_RENAME && o.what.type == TYPE_DIR;
	if (error && p->current.grown.nodeid)
		nodes_set_grown(p->m->nodes, p->current.grown.nodeid, p->current.tries_left);
	else if (error && !split && !pokes_failed(p->q, &o))
		p->counts.failed++;
	if (split) {
		p->again[1] = p->again[0] =
			(struct pokes_order){.kind = POKE_CREATE,
					     .at = o.to,
					     .what = o.what,
					     .tries = MIN(o.tries + 1, POKES_TRIES)};
		p->again[1].kind = POKE_DELETE;
		p->again[1].at = o.at;
		p->again_count = 2;
	}
	pthread_mutex_unlock(&p->lock);
	if (!error)
		return;
	report(REPORT_DEBUG, "%s: cannot send inotify event %u for %.*s: %s", p->m->dir,
	       (unsigned)o.kind, (int)o.at.len, (const char *)o.at.name, strerror((int)error));
	take_back(p, &o.at);
	if (o.kind == POKE_RENAME || o.kind == POKE_EXCHANGE)
		take_back(p, &o.to);
}

static bool send_order(struct poke *p, const struct pokewire_order *wire)
{
	struct wr w = {0};

	const bool since = p->current.o.now.type != 0 || p->current.grown.nodeid;

	/* What the kernel has there is in the way of what goes: the old name, which is due to be
	 * forgotten in any moment, or what a program has looked up since. */
	if (wire->kind != POKE_CREATE && wire->kind != POKE_LOOKUP)
		notify_name_now(p->m->notify, p->current.o.at.dir, name_of(&p->current.o.at),
				since);
	pokewire_encode(&w, wire);
	bool ok = !w.bad && send(p->fd, w.at, w.len, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)w.len;
	wr_fini(&w);
	return ok;
}

/* Save up for orders; microseconds until one may be given. */
static uint64_t until_token(struct poke *p)
{
	const uint64_t cost = 1000000 / RATE;
	uint64_t now = clock_usec();

	p->tokens_usec = MIN(p->tokens_usec + (now - p->last_usec), BURST * cost);
	p->last_usec = now;
	return p->tokens_usec >= cost ? 0 : cost - p->tokens_usec;
}

/* Give an order if there is one and it may be; how long to wait otherwise, -1: for ever. */
static int give(struct poke *p)
{
	struct pokewire_order wire;
	uint64_t wait = until_token(p);

	if (wait)
		return (int)(wait / 1000) + 1;
	if (!next_order(p, &wire) && !next_lookup(p, &wire))
		return -1;
	p->tokens_usec -= 1000000 / RATE;
	if (!send_order(p, &wire))
		lose(p);
	return -1;
}

static void hear(struct poke *p)
{
	uint8_t b[8];
	ssize_t n = recv(p->fd, b, sizeof(b), MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n != 4 || !p->current.o.kind) {
		lose(p);
		return;
	}
	struct rd r = rd_of((struct bytes){b, 4});
	answered(p, rd_u32(&r));
}

static void *poke_thread(void *arg)
{
	struct poke *p = arg;
	bool stop = false;

	thread_name("inotify");
	while (!stop) {
		pthread_mutex_lock(&p->lock);
		struct pollfd f[2] = {{.fd = p->wake, .events = POLLIN},
				      {.fd = p->fd, .events = POLLIN}};
		bool idle = p->tid && !p->current.o.kind;
		pthread_mutex_unlock(&p->lock);
		int wait = idle ? give(p) : -1;
		if (wait < 0 && idle)
			f[1].fd = p->fd; /* lost meanwhile, perhaps */
		int n = poll(f, 2, wait);
		uint64_t count;
		if (n > 0 && f[0].revents)
			(void)!read(p->wake, &count, sizeof(count));
		if (n > 0 && f[1].revents)
			hear(p);
		pthread_mutex_lock(&p->lock);
		stop = p->stop;
		pthread_mutex_unlock(&p->lock);
	}
	return NULL;
}

/* ---- life ---- */

enum err poke_new(struct mount *m, struct poke **ret)
{
	struct poke *p = calloc(1, sizeof(*p));

	if (!p)
		return fail(ERR_NOMEM);
	p->m = m;
	p->fd = p->pidfd = -1;
	p->last_usec = clock_usec();
	pthread_mutex_init(&p->lock, NULL);
	p->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	p->q = pokes_new(POKES_MAX);
	bool ok = p->wake >= 0 && p->q && suspect_thread(&p->thread, poke_thread, p);
	if (!ok) {
		p->stop = true; /* there is no thread */
		poke_free(p);
		return fail(ERR_NOMEM);
	}
	*ret = p;
	return ERR_OK;
}

/* It may be at work on an order.  Until it has ended its requests must be known as its own: else a
 * rename or a removal that was to be played would be carried out. */
static void see_off(struct poke *p)
{
	struct pollfd f = {.fd = p->pidfd, .events = POLLIN};

	if (p->pidfd < 0)
		return;
	(void)shutdown(p->fd, SHUT_RDWR);
	if (poll(&f, 1, LEAVE_MS) == 0 &&
	    syscall(SYS_pidfd_send_signal, p->pidfd, SIGKILL, NULL, 0) == 0)
		(void)poll(&f, 1, LEAVE_MS);
}

void poke_stop(struct poke *p)
{
	if (!p)
		return;
	pthread_mutex_lock(&p->lock);
	p->stop = true;
	pthread_mutex_unlock(&p->lock);
	wake(p);
	pthread_join(p->thread, NULL);
	see_off(p);
	pthread_mutex_lock(&p->lock);
	disconnect(p);
	pthread_mutex_unlock(&p->lock);
}

void poke_free(struct poke *p)
{
	if (!p)
		return;
	if (p->wake >= 0)
		(void)close(p->wake);
	while (p->former_count)
		(void)close(p->former[--p->former_count].pidfd);
	pokes_free(p->q);
	pthread_mutex_destroy(&p->lock);
	free(p);
}
