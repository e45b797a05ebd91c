// SPDX-License-Identifier: MIT
/*
 * mount.c - one mount being served: the session, what it asks of the kernel, its end
 *
 * The crew's threads carry each request to its answer.  None of them ever waits for the network,
 * so a few serve any number of parked reads.
 *
 * A mount can outlive its daemon.  The next one begins a session of its own on the connection by
 * carrying the same INIT request again, whose answer the kernel does not get; so both agree on what
 * was agreed, and no more (session.h).
 */
#include "fuse/mount.h"
#include "fuse/atime.h"
#include "fuse/attrs.h"
#include "fuse/batches.h"
#include "fuse/crew.h"
#include "fuse/dotpeerfs.h"
#include "fuse/entries.h"
#include "fuse/follower.h"
#include "fuse/handles.h"
#include "fuse/kernel.h"
#include "fuse/listing.h"
#include "fuse/loadwait.h"
#include "fuse/paced.h"
#include "fuse/parked.h"
#include "fuse/pastopen.h"
#include "fuse/pastops.h"
#include "fuse/poke.h"
#include "fuse/poked.h"
#include "fuse/revive.h"
#include "fuse/session.h"
#include "fuse/spacewait.h"
#include "fuse/union/unionfs_rules.h"
#include "os/clock.h"
#include "os/report.h"
#include <fcntl.h>
#include <linux/fuse.h>
#include <sys/uio.h>
#include <unistd.h>

#define EXPIRE_ONLY 1 /* <linux/fuse.h> of Linux 6.2, protocol 7.38 */
#define DIRECT_WRITE_MINOR 39 /* Linux 6.6 */
#define EXPIRE_MINOR 38
#define INIT_MAX LEDGER_INIT_MAX

struct mount_session {
	struct session_terms terms;
	void (*gone)(void *arg, struct mount *m);
	void *gone_arg;
};

/* ---- the descriptor ---- */

static void process_request(struct mount *m, const struct fuse_buf *buf)
{
	context_set(buf->mem); /* again, if the request is repeated */
	unionfs_catch_up(m->fs);
	context_lock(&m->turns, CONTEXT_SHARED);
	pastops_divert(m, buf->mem);
	fuse_session_process_buf(m->session, buf);
	context_lock(&m->turns, CONTEXT_UNLOCKED);
	context_set(NULL);
}

static void on_request(void *arg, const struct fuse_buf *buf)
{
	loadwait_process(arg, buf, process_request);
}

static void on_received(void *arg, const struct fuse_buf *received)
{
	const struct mount *m = arg;
	struct fuse_buf request = *received;

	session_translate(&m->link->terms, &request);
	on_request(arg, &request);
}

enum { PRESERVE_OWNER = 1, PRIVILEGED = 2, EVENTS = 4, HAS_PRIVATE = 8, ONLY_ROOT = 16 };

/* Options and INIT request: see put_state(). */
static void put_begin(const struct mount *m, bool has_private, struct wr *to)
{
	wr_u8(to, (uint8_t)((m->preserve_owner ? PRESERVE_OWNER : 0) |
			    (m->privileged ? PRIVILEGED : 0) | (m->poke ? EVENTS : 0) |
			    (has_private ? HAS_PRIVATE : 0) | (m->only_root ? ONLY_ROOT : 0)));
	wr_u32(to, m->uid);
	wr_u32(to, m->gid);
	wr_u32(to, m->link->terms.len);
	wr_raw(to, m->link->terms.init, m->link->terms.len);
}

/* From now on the ledger has all that the next daemon needs. */
static void note_begun(const struct mount *m)
{
	struct ledger_head *h = ledger_head(m->ledger);

	if (!h)
		return;
	struct wr to = {.at = h->begin, .room = sizeof(h->begin)};
	put_begin(m, false, &to);
	__atomic_store_n(&h->begin_len, (uint32_t)to.len, __ATOMIC_RELEASE);
}

/* ---- what the kernel is asked for ---- */

static void init(void *arg, struct fuse_conn_info *conn)
{
	struct mount *m = arg;
	const unsigned acl = FUSE_CAP_POSIX_ACL | FUSE_CAP_DONT_MASK;
	unsigned want = FUSE_CAP_ASYNC_READ | FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_READDIRPLUS |
			FUSE_CAP_READDIRPLUS_AUTO | FUSE_CAP_PARALLEL_DIROPS |
			FUSE_CAP_EXPLICIT_INVAL_DATA | FUSE_CAP_CACHE_SYMLINKS |
			FUSE_CAP_EXPORT_SUPPORT;

	/* No writeback cache: it hides remote sizes and disk-full.  No splicing: one copy is
	 * cheaper than two pipes for what goes through our buffers anyway.  No ASYNC_DIO: the
	 * parts of one write would overtake each other, and those that append have no place. */
	conn->want = conn->capable & want;
	m->expires = conn->proto_minor >= EXPIRE_MINOR && kernel_invalidates_negative_dentries();
	m->direct_writes_are_coherent = conn->proto_minor >= DIRECT_WRITE_MINOR;
	/* Lists name users by number: they mean the same elsewhere only if owners do. */
	m->acl = m->preserve_owner && m->privileged && (conn->capable & acl) == acl;
	if (m->acl)
		conn->want |= acl;
	conn->max_write = MOUNT_WRITE_MAX;
	conn->max_background = MOUNT_BACKGROUND;
	conn->congestion_threshold = MOUNT_BACKGROUND;
	conn->time_gran = 1;
}

static const struct fuse_lowlevel_ops ops = {
	.init = init,
	.lookup = poked_lookup,
	.forget = entries_forget,
	.forget_multi = entries_forget_multi,
	.getattr = attrs_get,
	.setattr = poked_setattr,
	.readlink = entries_readlink,
	.mknod = poked_mknod,
	.mkdir = poked_mkdir,
	.unlink = poked_unlink,
	.rmdir = poked_rmdir,
	.symlink = poked_symlink,
	.rename = poked_rename,
	.link = poked_link,
	.open = poked_open,
	.create = poked_create,
	.read = handles_read,
	.write = handles_write,
	.release = poked_release,
	.fsync = handles_fsync,
	.fallocate = handles_fallocate,
	.ioctl = handles_ioctl,
	.lseek = handles_seek,
	.copy_file_range = handles_copy,
	.opendir = listing_open,
	.readdir = listing_read,
	.readdirplus = listing_read_plus,
	.releasedir = listing_release,
	.fsyncdir = listing_sync,
	.statfs = attrs_statfs,
	.setxattr = poked_setxattr,
	.getxattr = attrs_getxattr,
	.listxattr = attrs_listxattr,
	.removexattr = poked_removexattr,
	.bmap = pastops_serve,
	/* flush is not needed: nothing is kept back until close() */
};

/* ---- the host's calls ---- */

static void on_read_again(void *arg, uint64_t tag, enum err err)
{
	struct mount *m = arg;

	parked_again(m->parked, tag, err);
}

static enum policy_verdict verdict_on(struct mount *m, const struct change *c)
{
	const enum policy_verdict verdict = policy_decide(c, &(struct policy_operands){0});

	/* The request can only make an invalidation unnecessary, and finding its operands locks. */
	if (verdict != POLICY_INVALIDATE)
		return verdict;
	const struct policy_operands request = context_operands(m->nodes);

	return policy_decide(c, &request);
}

static void on_changed(void *arg, const struct change *c)
{
	struct mount *m = arg;
	const enum policy_verdict verdict = verdict_on(m, c);

	if (verdict == POLICY_INVALIDATE)
		poke_change(m->poke, c);
	else if (verdict != POLICY_IGNORE)
		poke_own(m->poke, c);
}

static void on_notify(void *arg, const struct change *c)
{
	struct mount *m = arg;
	const enum policy_verdict verdict = verdict_on(m, c);

	unionfs_rules_changed(m->fs, c);
	dotpeerfs_changed(m, c, verdict == POLICY_INVALIDATE);
	if (c->kind == CHANGE_ENTRY && (!c->was_known || c->was_type == TYPE_DIR))
		unionfs_directory_moved(m->fs);
	if (verdict == POLICY_IGNORE || verdict == POLICY_CONFIRM)
		return;
	unionfs_changed(m->fs, c);
	listing_changed(m, c);
	if (c->kind == CHANGE_DATA)
		nodes_data_changed(m->nodes, c->inode);
	if (verdict == POLICY_INVALIDATE)
		notify_change(m->notify, c);
}

static void on_rebuilt(void *arg)
{
	struct mount *m = arg;

	notify_rebuilt(m->notify);
}

static bool on_compare(void *arg, struct view *old)
{
	struct mount *m = arg;

	return notify_list_old(m->notify, old);
}

static void on_notified(void *arg)
{
	struct mount *m = arg;

	if (m->poke)
		poke_kick(m->poke);
}

static void on_stale(void *arg, struct inode_id inode, uint64_t file)
{
	struct mount *m = arg;
	struct node_stat s;

	/* A database may have returned to this version since the step (journals.c). */
	unionfs_lock(m->fs);
	if (unionfs_stat(m->fs, inode, file, &s) || s.stale)
		notify_stale(m->notify, inode, file);
	unionfs_unlock(m->fs);
}

static void on_judge_fill(void *arg, uint64_t question)
{
	struct mount *m = arg;

	unionfs_rules_judge_fill(m->fs, question);
}

static void on_recheck(void *arg)
{
	struct mount *m = arg;

	follower_wake(m->follower);
}

static void on_prepare(void *arg)
{
	struct mount *m = arg;

	unionfs_invalidate_claimed(m->fs);
}

static int forget_name(struct mount *m, uint64_t nodeid, const char *name, size_t len)
{
	const bool is_dotpeerfs = dotpeerfs_is_name(nodeid, name);

	if (is_dotpeerfs) /* a lookup may follow at once */
		dotpeerfs_dropped(m);
	const int result = fuse_lowlevel_notify_inval_entry(m->session, nodeid, name, len);

	if (is_dotpeerfs)
		dotpeerfs_dropped(m);
	return result;
}

static int forget(void *arg, uint64_t nodeid, const char *name, size_t len)
{
	struct mount *m = arg;

	if (name)
		return forget_name(m, nodeid, name, len);
	/* From offset 0: its pages, too, which are a directory's entries; -1: none. */
	off_t from = lists_is_known(m->lists, nodeid) ? 0 : -1;
	return fuse_lowlevel_notify_inval_inode(m->session, nodeid, from, 0);
}

/* Written here: libfuse has changed its call for this from one release to the next. */
static int expire(void *arg, uint64_t nodeid, const char *name, size_t len)
{
	struct mount *m = arg;
	struct fuse_notify_inval_entry_out out = {.parent = nodeid, .namelen = (uint32_t)len};
	struct fuse_out_header h = {(uint32_t)(sizeof(h) + sizeof(out) + len + 1),
				    FUSE_NOTIFY_INVAL_ENTRY, 0};
	const uint32_t flags = EXPIRE_ONLY; /* its last word, which older headers call padding */
	struct iovec iov[] = {
		{&h, sizeof(h)}, {&out, sizeof(out)}, {(void *)(uintptr_t)name, len + 1}};

	memcpy((uint8_t *)(&out + 1) - sizeof(flags), &flags, sizeof(flags));
	return writev(fuse_session_fd(m->session), iov, ARRAY_LEN(iov)) < 0 ? -errno : 0;
}

void mount_wait_told(struct mount *m)
{
	notify_wait(m->notify);
}

void mount_await_closes(struct mount *m)
{
	crew_await_closes(m->crew);
}

static void on_ended(void *arg)
{
	struct mount *m = arg;

	if (m->link->gone)
		m->link->gone(m->link->gone_arg, m);
}

static void on_rested(void *arg)
{
	struct mount *m = arg;

	parked_rest(m->parked);
}

static bool has_writers(void *arg)
{
	struct mount *m = arg;

	return nodes_have_writers(m->nodes);
}

/* ---- life ---- */

static void mount_free(struct mount *m)
{
	follower_stop(m->follower);
	poke_free(m->poke);
	if (m->notify)
		notify_free(m->notify);
	follower_free(m->follower);
	unionfs_free(m->fs);
	if (m->session)
		fuse_session_destroy(m->session);
	parked_free(m->parked);
	paced_free(m->paced);
	spacewait_free(m->spacewait);
	batches_free(m->batches);
	callers_free(m->callers);
	pastops_fini(m);
	nodes_free(m->nodes);
	listing_fini(m);
	numbers_fini(&m->open);
	atime_fini(m);
	pthread_rwlock_destroy(&m->turns);
	free(m->link);
	free(m->dir);
	free(m);
}

/* Those that no other replica has opened again. */
static enum err reopen_rest(void *ledger, struct node *n)
{
	for (struct ledger_entry *e = NULL; (e = ledger_next(ledger, LEDGER_FILE, e));) {
		if (e->file || e->flags & LEDGER_STALE)
			continue;
		enum err err =
			node_reopen(n, e->inode, e->version, e->flags & LEDGER_WRITE, &e->file);
		if (err && err != ERR_STALE)
			return err;
	}
	return ERR_OK;
}

enum err mount_reopen(void *ledger, struct node *n)
{
	for (struct ledger_entry *e = NULL; (e = ledger_next(ledger, LEDGER_FILE, e));)
		e->file = 0;
	return reopen_rest(ledger, n);
}

/* private: its files, of a daemon before. */
static enum err new_parts(struct mount *m, const struct mount_options *o, struct bytes private)
{
	m->nodes = nodes_new();
	const struct unionfs_config files = {
		.folder = m->host,
		.nodes = m->nodes,
		.lists = m->lists,
		.ledger = m->ledger,
		.turns = &m->turns,
		.resume = {.files = private, .reopen = reopen_rest, .reopen_arg = m->ledger}};
	enum err e = m->nodes ? unionfs_new(&files, &m->fs) : fail(ERR_NOMEM);

	if (e)
		return e;
	m->callers = callers_new(o->polite, o->mass_read);
	m->paced = paced_new(handles_opened);
	m->spacewait = spacewait_new(m, on_request);
	m->follower = follower_new(m);
	m->batches = batches_new(m);
	if (!m->callers || !m->paced || !m->spacewait || !m->follower || !m->batches ||
	    pastops_init(m))
		return fail(ERR_NOMEM);
	nodes_keep_ledger(m->nodes, m->ledger);
	const struct notify_config c = {.nodes = m->nodes,
					.forget = forget,
					.expire = expire,
					.recheck = on_recheck,
					.prepare = on_prepare,
					.arg = m};
	e = unionfs_new_notify(m->fs, c, &m->notify);
	if (!e && o->events)
		e = poke_new(m, &m->poke);
	return e ? e : parked_new(m, &m->parked);
}

/* ---- from one daemon to the next ---- */

/*
 * Layout: flags u8, uid u32, gid u32, length of the INIT request u32, request, with HAS_PRIVATE
 * length u32 and the files of that replica, nodes, listings, and
 * to the end requests of reads that wait, PARKED_REQUEST bytes each.  A change of it is a new
 * HANDOVER_FORMAT (daemon/handover.h).
 */
static void put_state(struct mount *m, struct wr *to)
{
	struct wr files = {0};

	unionfs_hand_over(m->fs, &files);
	put_begin(m, files.len > 0, to);
	if (files.len)
		wr_u32(to, (uint32_t)files.len);
	wr_bytes(to, wr_view(&files));
	to->bad |= files.bad;
	wr_fini(&files);
	nodes_hand_over(m->nodes, to);
	listing_hand_over(m, to);
	parked_hand_over(m->parked, to);
}

/* The options are those it was mounted with: the kernel goes by them. */
struct begun { /* of a mount that goes on */
	struct bytes init, private;
	struct rd rest;
};
static void take_options(struct begun *b, struct mount_options *ret)
{
	struct rd *r = &b->rest;
	const uint8_t flags = rd_u8(r);

	ret->preserve_owner = flags & PRESERVE_OWNER;
	ret->privileged = flags & PRIVILEGED;
	ret->events = flags & EVENTS;
	ret->only_root = flags & ONLY_ROOT;
	ret->others &= !ret->only_root;
	ret->uid = rd_u32(r);
	ret->gid = rd_u32(r);
	b->init = rd_bytes(r, rd_u32(r));
	if (flags & HAS_PRIVATE)
		b->private = rd_bytes(r, rd_u32(r));
}

/* Carry a request that the kernel has sent before. */
static void carry(struct mount *m, struct bytes old)
{
	_Alignas(8) uint8_t copy[INIT_MAX] = {0};
	struct fuse_buf buf = {.size = old.len, .mem = copy};

	assert(old.at && old.len <= sizeof(copy));
	memcpy(copy, old.at, old.len);
	context_set(copy);
	pastops_divert(m, copy);
	fuse_session_process_buf(m->session, &buf);
	context_set(NULL);
}

/* resumed: the state of a mount that goes on, or NULL for a new one. */
static enum err start_session(struct mount *m, int fd, const struct begun *resumed)
{
	const struct session_config config = {
		.device = fd, .ops = &ops, .userdata = m, .only_root = m->only_root};

	if (!resumed)
		return session_begin(&config, &m->link->terms, &m->session);
	if (resumed->rest.bad || resumed->init.len > INIT_MAX)
		return fail(ERR_DAMAGED);
	return session_resume(&config, resumed->init, &m->link->terms, &m->session);
}

static enum err take_state(struct mount *m, struct rd *r)
{
	if (m->ledger && ledger_head(m->ledger)->begin_len)
		return revive_mount(m);
	enum err e = nodes_take_over(m->nodes, r, &m->open);
	if (!e)
		e = listing_take_over(m, r);
	if (!e)
		note_begun(m);
	return e;
}

/* Reads that waited wait again; and what is kept of the kernel's is compared with the tree. */
static void take_requests(struct mount *m, struct rd *r)
{
	while (rd_left(r) >= PARKED_REQUEST)
		carry(m, rd_bytes(r, PARKED_REQUEST));
	nodes_all_due(m->nodes);
	dotpeerfs_invalidate(m);
	notify_kick(m->notify);
	if (nodes_recheck(m->nodes, NULL))
		follower_wake(m->follower);
}

static void drop_handle(void *arg, struct handle *h)
{
	struct mount *m = arg;

	nodes_close_handle(m->nodes, h);
}

static void stop_requests(struct mount *m)
{
	loadwait_stop(m);
	spacewait_stop(m->spacewait);
	unionfs_rules_stop(m->fs);
	follower_stop(m->follower);
	poke_stop(m->poke);
	notify_stop(m->notify);
	crew_stop(m->crew);
	batches_stop(m->batches);
	parked_halt(m->parked); /* an open that passes its probe may then be paced */
	paced_stop(m->paced);
	if (m->ledger) /* what follows empties it */
		ledger_head(m->ledger)->begin_len = 0;
}

enum err mount_hand_over(struct mount *m, struct wr *state, int *fd)
{
	stop_requests(m);
	host_leave_front(m->host); /* before reads are taken from under its calls */
	if (host_is_displaced(m->host))
		nodes_lose_writes(m->nodes);
	put_state(m, state);
	pastopen_stop(m); /* after its parked reads have been taken */
	*fd = fcntl(fuse_session_fd(m->session), F_DUPFD_CLOEXEC, 3);
	nodes_close_all(m->nodes, drop_handle, m); /* in the host they stay open */
	mount_free(m);
	return state->bad || *fd < 0 ? fail(ERR_NOMEM) : ERR_OK;
}

/* ---- begin and end ---- */

static struct mount *new_mount(struct host *h, const char *dir, const struct mount_options *o)
{
	struct mount *m = calloc(1, sizeof(*m));

	if (!m)
		return NULL;
	pthread_rwlockattr_t fair; /* or one that must be alone would wait for ever */
	pthread_rwlockattr_init(&fair);
	pthread_rwlockattr_setkind_np(&fair, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
	pthread_rwlock_init(&m->turns, &fair);
	pthread_rwlockattr_destroy(&fair);
	m->host = h;
	m->ledger = o->ledger;
	enum err e = listing_init(m);
	numbers_init(&m->open);
	m->preserve_owner = o->preserve_owner;
	m->others = o->others;
	m->only_root = o->only_root;
	m->on_writer = o->on_writer;
	m->privileged = o->privileged;
	m->uid = o->uid;
	m->gid = o->gid;
	m->dir = strdup(dir);
	m->link = calloc(1, sizeof(*m->link));
	m->atime.table = -1;
	if (e || !m->dir || !m->link) {
		mount_free(m);
		return NULL;
	}
	atime_init(m);
	return m;
}

static enum err serve(struct mount *m, const struct mount_options *o, struct begun *b)
{
	const struct host_front front = {.arg = m,
					 .dir = m->dir,
					 .read_again = on_read_again,
					 .notify = on_notify,
					 .rebuilt = on_rebuilt,
					 .compare = on_compare,
					 .notified = on_notified,
					 .stale = on_stale,
					 .judge_fill = on_judge_fill,
					 .changed = o->events ? on_changed : NULL};
	const struct crew_config crew = {.write_max = MOUNT_WRITE_MAX,
					 .session = m->session,
					 .carry = on_received,
					 .ended = on_ended,
					 .rested = on_rested,
					 .has_writers = has_writers,
					 .arg = m};

	enum err e = new_parts(m, o, b->private);
	if (!e && o->state.len)
		e = take_state(m, &b->rest);
	if (e)
		return e;
	if (!o->state.len)
		note_begun(m);
	if (host_start_has_cut(m->host))
		nodes_lose_writes(m->nodes);
	host_set_front(m->host, &front);
	e = unionfs_rules_start(m->fs);
	if (e)
		return e;
	if (o->state.len)
		take_requests(m, &b->rest);
	return crew_start(&crew, &m->crew);
}

enum err mount_serve(struct host *h, int take_fd, const char *dir, const struct mount_options *o,
		     void (*gone)(void *arg, struct mount *m), void *arg, struct mount **ret)
{
	struct mount_options use = *o;
	const struct ledger_head *left = ledger_head(o->ledger);

	if (left && left->begin_len)
		use.state = (struct bytes){left->begin, left->begin_len};
	struct begun state = {.rest = rd_of(use.state)};
	if (use.state.len)
		take_options(&state, &use);
	struct mount *m = new_mount(h, dir, &use);
	enum err e = m ? start_session(m, take_fd, use.state.len ? &state : NULL) : fail(ERR_NOMEM);
	(void)close(take_fd);
	if (!e) {
		m->link->gone = gone;
		m->link->gone_arg = arg;
		e = serve(m, &use, &state);
	}
	if (!e) {
		*ret = m;
		return ERR_OK;
	}
	if (m && m->parked) {
		mount_stop(m);
	} else if (m) {
		poke_stop(m->poke);
		mount_free(m);
	}
	return e;
}

const char *mount_dir(const struct mount *m)
{
	return m->dir;
}

void mount_why(struct mount *m, struct bytes path, struct mount_why *ret)
{
	ret->exists = unionfs_explain(m->fs, path, &ret->entry, &ret->ruling);
	ret->is_orphaned = ret->entry.private && !ret->ruling.ignored &&
			   unionfs_rules_may_be_removed(m->fs, path);
}

struct unionfs *mount_hold_files(struct mount *m)
{
	return unionfs_rules_begin(m->fs) ? m->fs : NULL;
}

void mount_waiting_reads(struct mount *m, struct caller_reads *ret)
{
	parked_list(m->parked, ret);
}

void mount_counts(struct mount *m, struct mount_counts *ret)
{
	struct nodes_counts c;

	nodes_counts(m->nodes, &c);
	*ret = (struct mount_counts){
		.nodes = c.nodes + pastnodes_counts(m->past.tree.nodes).nodes,
		.names = c.names,
		.handles = c.handles,
		.parked = parked_count(m->parked),
		.paced = paced_count(m->paced),
	};
	ret->slowed_count = callers_slowed(m->callers, clock_usec(), ret->slowed, MOUNT_SLOWED_MAX);
	unionfs_count_ignored(m->fs, &ret->ignored_files, &ret->ignored_bytes, ret->ignore_error);
	struct poke_counts p;
	poke_counts(m->poke, &p);
	ret->events = p.connected;
	ret->events_told = p.told;
	ret->events_missed = p.failed + p.dropped;
}

enum err mount_poke(struct mount *m, int take_fd, char nonce[MOUNT_NONCE_TEXT])
{
	static_assert(MOUNT_NONCE_TEXT == POKE_NONCE_TEXT, "one length");
	if (m->poke)
		return poke_connect(m->poke, take_fd, nonce);
	(void)close(take_fd);
	return fail(ERR_NOTSUP);
}

static void close_handle(void *arg, struct handle *h)
{
	handles_close(arg, h);
}

void mount_stop(struct mount *m)
{
	stop_requests(m);
	host_set_front(m->host, NULL); /* before reads are taken from under its calls */
	parked_stop(m->parked);
	pastopen_stop(m);
	/* An unmount in force leaves handles open; their last writes are versions, too. */
	nodes_close_all(m->nodes, close_handle, m);
	mount_free(m);
}
