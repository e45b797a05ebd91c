// SPDX-License-Identifier: MIT
/*
 * parked.c - answer reads, and wait for bytes without a thread that waits
 *
 *	(fast path) all bytes are here: answered by the request's own thread, no row
 *	BUSY    a thread is asking the host, or has been told to ask again
 *	PARKED  the host has its tag and will call parked_again()
 *	READY   called: in the queue for our thread, which makes it BUSY again
 *	FAILED  its time is over and it is answered; remembered for ECHO_USEC, outside the table
 *
 * Programs do not wait for a request but for a page, which the kernel reads ahead.  When that
 * fails it tells nobody: each who waited asks for the page again, one after the other, and has the
 * error of that request.  Two things follow.
 *
 *	- Such an echo fails at once, or a read would take read_timeout twice, and ten readers of
 *	  one file eleven times.  Who has opened the file since the failure is no echo.
 *	- A read-ahead can be refused without harm.  The kernel has only so many under way, and with
 *	  all of them parked no read of a local file would get through; the second request is not
 *	  counted among them.  It is for one page, or direct: by that the two are told apart.
 *
 * A process that waits for a page cannot be frozen, which would abort a suspend.  So no read waits
 * before a suspend.  Our thread looks for it only as long as the table has rows.
 *
 * An open that needs a probe is a row too.  Its file is open, and only its answer waits.
 *
 * I1  a row leaves the table under the lock, by the one who then answers its request
 * I2  only a PARKED or READY row is taken by an interrupt; a BUSY one is marked, its thread answers
 *
 * libfuse is never called under the lock: it calls the interrupt function under locks of its own.
 */
#include "fuse/parked.h"
#include "base/hashtable.h"
#include "folder/hostlocal.h"
#include "fuse/answer.h"
#include "fuse/part_reads.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/machine.h"
#include "os/report.h"
#include "os/thread.h"
#include "replica/parts/fs/node_absent.h"
#include "replica/parts/fs/node_probe.h"
#include "store/suspect.h"
#include <fcntl.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <unistd.h>

#define BUCKETS 1024
#define BUFFERS_KEPT 16
#define ECHO_USEC 1000000
#define SLEEP_CHECK_USEC 200000
#define USER_BACKGROUND "/sys/module/fuse/parameters/max_user_bgreq"

enum state { BUSY, PARKED, READY };
struct probe {
	parked_open_end *end; /* NULL: the row is a read */
	struct fuse_file_info fi;
	enum read_purpose purpose;
	bool needs_disk_error; /* PROGRAM_NEEDS_EIO */
	uint64_t offsets[NODE_PROBE_READS];
	uint32_t passed; /* of the offsets */
};
struct row {
	struct hashtable_link by_tag;
	struct row *next; /* READY, FAILED: queue */
	uint64_t tag, nodeid;
	uint64_t failed_at;
	struct caller_read shown;
	fuse_req_t req;
	struct handle *handle; /* open until the request is answered */
	struct parked_read r; /* of a probe, only the file */
	struct probe probe;
	uint8_t request[PARKED_REQUEST];
	enum state state;
	bool canceled; /* BUSY: interrupted; READY: the host still has its tag */
	bool again; /* BUSY: parked_again() came first */
	enum err err; /* of parked_again() */
};
struct parked {
	struct mount *m;
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t cond;
	struct hashtable rows;
	struct row *first, *last; /* READY */
	struct row *failed, *failed_last; /* the oldest first */
	uint64_t tag;
	uint64_t crowd; /* with so many rows, read-ahead is refused */
	size_t page;
	bool stop;
	uint64_t sleep_check_usec; /* when to look for a suspend; 0: the thread has no timeout */
	void *spare[BUFFERS_KEPT]; /* MOUNT_WRITE_MAX bytes each: fresh memory is slow */
	unsigned spares;
};

static void *buffer_take(struct parked *p, uint32_t len)
{
	void *b = NULL;

	if (len > MOUNT_WRITE_MAX)
		return malloc(len);
	pthread_mutex_lock(&p->lock);
	if (p->spares)
		b = p->spare[--p->spares];
	pthread_mutex_unlock(&p->lock);
	return b ? b : malloc(MOUNT_WRITE_MAX);
}

static void buffer_give(struct parked *p, void *b, uint32_t len)
{
	pthread_mutex_lock(&p->lock);
	if (len <= MOUNT_WRITE_MAX && p->spares < BUFFERS_KEPT) {
		p->spare[p->spares++] = b;
		b = NULL;
	}
	pthread_mutex_unlock(&p->lock);
	free(b);
}

static struct row *row_find(struct parked *p, uint64_t tag)
{
	struct row *w = hashtable_chain(&p->rows, tag);

	while (w && w->tag != tag)
		w = w->by_tag.next;
	return w;
}

static void cancel(struct parked *p, uint64_t tag)
{
	struct event ev = {.kind = EV_READ_CANCEL};

	ev.read.tag = tag;
	/* That the host does not know the tag any more is fine: it was just about to call. */
	(void)!host_step(p->m->host, &ev);
}

/* Under the lock. */
static void forget_failed(struct parked *p, uint64_t now)
{
	while (p->failed && p->failed->failed_at + ECHO_USEC <= now) {
		struct row *w = p->failed;
		p->failed = w->next;
		free(w);
	}
}

static void probe_end(struct row *w, enum err e)
{
	const bool is_network_error = e == ERR_UNREACHABLE || e == ERR_TIMEDOUT;

	w->probe.end(w->req, &w->probe.fi,
		     is_network_error && w->probe.needs_disk_error ? ERR_IO : e);
	free(w);
}

/* Answer a row that has left the table with an error; it is taken. */
static void row_fail(struct parked *p, struct row *w, enum err e, bool waited)
{
	fuse_req_t req = w->req;

	if (w->probe.end) {
		probe_end(w, e);
		return;
	}
	part_reads_fail(p->m, w->handle);
	if (waited && !w->r.direct && (e == ERR_TIMEDOUT || e == ERR_UNREACHABLE)) {
		pthread_mutex_lock(&p->lock); /* before the answer, which brings the echo */
		w->err = e;
		w->failed_at = clock_usec();
		w->next = NULL;
		*(p->failed ? &p->failed_last->next : &p->failed) = w;
		p->failed_last = w;
		pthread_mutex_unlock(&p->lock);
	} else {
		free(w);
	}
	answer_error(req, e);
}

/* Why a read of absent bytes is not to wait, if it is not. */
static enum err refusal(struct parked *p, const struct handle *h, const struct parked_read *r)
{
	const uint64_t opened = __atomic_load_n(&h->opened_usec, __ATOMIC_RELAXED);
	enum err e = ERR_OK;

	if (machine_is_suspending())
		return fail(ERR_UNREACHABLE);
	if (r->direct)
		return ERR_OK;
	pthread_mutex_lock(&p->lock);
	forget_failed(p, clock_usec());
	for (const struct row *w = p->failed; w && !e; w = w->next)
		if (w->nodeid == h->is.nodeid && opened < w->failed_at && r->off >= w->r.off &&
		    r->off < w->r.off + w->r.len)
			e = fail(w->err);
	if (!e && r->len > p->page && p->rows.count >= p->crowd)
		e = fail(ERR_FULL);
	pthread_mutex_unlock(&p->lock);
	return e;
}

/* What became of a BUSY row after the host was asked, decided under the lock. */
enum verdict { ANSWER, CANCEL, WAIT, ASK };
static enum verdict row_decide(struct parked *p, struct row *w, enum err *e)
{
	enum verdict v = ANSWER;

	pthread_mutex_lock(&p->lock);
	if (*e == ERR_AGAIN && w->canceled)
		v = CANCEL;
	else if (*e == ERR_AGAIN && w->again && w->err)
		*e = w->err;
	else if (*e == ERR_AGAIN)
		v = w->again ? ASK : WAIT;
	w->again = false;
	if (v == WAIT)
		w->state = PARKED;
	else if (v != ASK)
		hashtable_remove(&p->rows, w, w->tag);
	pthread_mutex_unlock(&p->lock);
	return v;
}

static enum err probe_rest(struct parked *p, struct row *w)
{
	for (struct probe *probe = &w->probe; probe->passed < NODE_PROBE_READS; probe->passed++) {
		struct event ev = {.kind = EV_READ,
				   .read = {.file = w->r.file,
					    .off = probe->offsets[probe->passed],
					    .len = 1,
					    .tag = w->tag,
					    .purpose = (uint8_t)probe->purpose}};
		const enum err e = host_step(p->m->host, &ev);

		if (e)
			return e;
	}
	return ERR_OK;
}

static void probe_run(struct parked *p, struct row *w)
{
	enum verdict v;
	enum err e;

	do {
		e = probe_rest(p, w);
		v = row_decide(p, w, &e);
	} while (v == ASK);
	if (v == WAIT)
		return;
	if (v == CANCEL)
		cancel(p, w->tag);
	probe_end(w, v == CANCEL ? ERR_CANCELED : e);
}

static void read_run(struct parked *p, struct row *w, bool polite)
{
	enum verdict v = ASK;

	while (v == ASK) {
		struct parked_read r = w->r; /* parked, the row is anybody's */
		uint32_t done = 0;
		void *buf = buffer_take(p, r.len);
		enum err e = buf ? host_read(p->m->host, r.file, r.off, r.len, w->tag, polite, buf,
					     &done)
				 : fail(ERR_NOMEM);
		v = row_decide(p, w, &e);
		if (v == CANCEL)
			cancel(p, w->tag);
		if (v == CANCEL || (v == ANSWER && e)) {
			row_fail(p, w, v == CANCEL ? ERR_CANCELED : e, !polite);
		} else if (v == ANSWER) {
			(void)fuse_reply_buf(w->req, buf, done);
			free(w);
		}
		if (buf)
			buffer_give(p, buf, r.len);
	}
}

/* Ask the host for a BUSY row of ours until it is answered or parked. */
static void row_run(struct parked *p, struct row *w, bool polite)
{
	if (w->probe.end)
		probe_run(p, w);
	else
		read_run(p, w, polite);
}

static void row_ready(struct parked *p, struct row *w)
{
	w->state = READY;
	w->next = NULL;
	*(p->last ? &p->last->next : &p->first) = w;
	p->last = w;
	pthread_cond_signal(&p->cond);
}

static void row_unready(struct parked *p, struct row *w)
{
	struct row **at = &p->first, *prev = NULL;

	while (*at != w) {
		prev = *at;
		at = &prev->next;
	}
	*at = w->next;
	if (p->last == w)
		p->last = prev;
}

void parked_again(struct parked *p, uint64_t tag, enum err err)
{
	pthread_mutex_lock(&p->lock);
	struct row *w = row_find(p, tag);
	if (w && w->state == BUSY) {
		w->again = true;
		w->err = err;
	} else if (w && w->state == PARKED) {
		w->err = err;
		row_ready(p, w);
	}
	pthread_mutex_unlock(&p->lock);
}

/* libfuse calls this under locks of the request, which therefore lives; the row may not. */
static void interrupted(fuse_req_t req, void *data)
{
	struct mount *m = fuse_req_userdata(req);
	struct parked *p = m->parked;
	uint64_t tag = (uint64_t)(uintptr_t)data;

	pthread_mutex_lock(&p->lock);
	struct row *w = row_find(p, tag);
	if (w && w->state == BUSY) {
		w->canceled = true;
		w = NULL;
	} else if (w) {
		if (w->state == READY)
			row_unready(p, w);
		hashtable_remove(&p->rows, w, w->tag);
	}
	pthread_mutex_unlock(&p->lock);
	if (!w)
		return;
	cancel(p, tag);
	row_fail(p, w, ERR_CANCELED, false);
}

/* Whether the caller is polite; if not, the file counts against it, once. */
static bool note_caller(struct parked *p, fuse_req_t req, struct handle *h, struct caller *who)
{
	callers_find(p->m->callers, fuse_req_ctx(req)->pid, who);
	if (!who->polite && !__atomic_exchange_n(&h->absent, true, __ATOMIC_RELAXED))
		callers_count(p->m->callers, who, clock_usec());
	return who->polite;
}

/* Put a new row into the table, and run it. */
static void row_start(struct parked *p, struct row *w, fuse_req_t req, struct handle *h)
{
	w->req = req;
	w->handle = h;
	w->nodeid = h->is.nodeid;
	w->state = BUSY;
	w->shown.file = h->is.inode;
	w->shown.since_usec = clock_usec();
	bool polite = note_caller(p, req, h, &w->shown.who);
	pthread_mutex_lock(&p->lock);
	w->tag = ++p->tag;
	hashtable_insert(&p->rows, w, w->tag);
	if (!p->sleep_check_usec)
		pthread_cond_signal(&p->cond);
	pthread_mutex_unlock(&p->lock);
	fuse_req_interrupt_func(req, interrupted, (void *)(uintptr_t)w->tag);
	row_run(p, w, polite);
}

static void park(struct parked *p, fuse_req_t req, struct handle *h, const struct parked_read *r)
{
	struct row *w = calloc(1, sizeof(*w));

	if (!w) {
		answer_error(req, ERR_NOMEM);
		return;
	}
	w->r = *r;
	memcpy(w->request, context_request(), sizeof(w->request));
	row_start(p, w, req, h);
}

/* Return the kind of probe for a program's open, or READ_CONTENTS if only its reads may fail. */
static enum read_purpose probe_for(const struct caller *who)
{
	if (who->polite) /* It must start no download. */
		return READ_CONTENTS;
	if (who->rule == PROGRAM_NO_PROBE)
		return READ_CONTENTS;
	return who->rule == PROGRAM_OPTIONAL_PROBE ? READ_OPTIONAL_PROBE : READ_PROBE;
}

static bool needs_probe(struct parked *p, fuse_req_t req, uint64_t file, struct probe *probe)
{
	const uint64_t program = answer_program(p->m);
	struct caller who;

	host_lock(p->m->host);
	const bool is_doubtful =
		node_probe_offsets(host_node(p->m->host), file, program, probe->offsets);

	host_unlock(p->m->host);
	if (!is_doubtful)
		return false;
	callers_find(p->m->callers, fuse_req_ctx(req)->pid, &who);
	probe->purpose = probe_for(&who);
	probe->needs_disk_error = who.rule == PROGRAM_NEEDS_EIO;
	return probe->purpose != READ_CONTENTS;
}

void parked_open(struct parked *p, fuse_req_t req, struct handle *h,
		 const struct fuse_file_info *fi, parked_open_end *end)
{
	struct probe probe = {.end = end, .fi = *fi};

	assert(!h->write);
	if (!needs_probe(p, req, h->file, &probe)) {
		end(req, fi, ERR_OK);
		return;
	}
	struct row *w = calloc(1, sizeof(*w));

	if (!w) {
		end(req, fi, ERR_NOMEM);
		return;
	}
	w->r.file = h->file;
	w->probe = probe;
	row_start(p, w, req, h);
}

void parked_read(struct parked *p, fuse_req_t req, struct handle *h, const struct parked_read *r)
{
	uint32_t done = 0;

	if (unionfs_is_shared(p->m->fs, h->is.inode))
		part_reads_count(p->m, req, h, r->len);
	void *buf = buffer_take(p, r->len);
	enum err e = buf ? unionfs_read(p->m->fs, (struct nodes_file){h->is.inode, r->file},
					(struct unionfs_read){r->off, r->len, false}, buf, &done)
			 : fail(ERR_NOMEM);

	if (!e)
		(void)fuse_reply_buf(req, buf, done);
	if (buf)
		buffer_give(p, buf, r->len);
	const enum err refused = e == ERR_AGAIN ? refusal(p, h, r) : e;
	if (refused && refused != ERR_FULL) /* The kernel repeats a refused read-ahead. */
		part_reads_fail(p->m, h);
	if (refused)
		answer_error(req, refused);
	else if (e)
		park(p, req, h, r);
}

/*
 * A page that holds both appended and absent bytes cannot be given to the kernel, which would take
 * a short reply for the end of the file.  With direct_io it asks for exactly what the program
 * reads. Such a handle cannot be mapped with MAP_SHARED, so it is avoided where possible.
 */
static bool needs_exact_reads(const struct mount *m, const struct event *open, int flags)
{
	const bool writes = (flags & O_ACCMODE) != O_RDONLY;

	if ((flags & O_ACCMODE) == O_WRONLY || (flags & O_TRUNC) ||
	    (writes && !m->direct_writes_are_coherent))
		return false;
	if (!open->open.is_written && !(writes && (flags & O_APPEND)))
		return false;
	if (!unionfs_is_shared(m->fs, open->open.inode))
		return false;
	host_lock(m->host);
	const bool mixed = node_absent_is_unreadable(host_node(m->host), open->open.inode);

	host_unlock(m->host);
	return mixed;
}

/* Return true if the replica must see this open's reads, to learn that a document is reloaded. */
static bool may_reload(const struct mount *m, const struct event *open, int flags)
{
	if ((flags & O_ACCMODE) != O_RDWR || !unionfs_is_shared(m->fs, open->open.inode))
		return false;
	host_lock(m->host);
	const bool is_overtaken = node_absent_is_overtaken(host_node(m->host), open->open.inode);

	host_unlock(m->host);
	return is_overtaken;
}

enum err parked_admit(struct mount *m, uint64_t file)
{
	const struct fuse_in_header *request = context_request();

	if (!callers_is_scanner(m->callers, (pid_t)request->pid, clock_usec()))
		return ERR_OK;
	return hostlocal_check(m->host, file);
}

void parked_opened(struct mount *m, struct handle *h, const struct event *open,
		   struct fuse_file_info *fi)
{
	const struct fuse_in_header *request = context_request();
	const pid_t thread = (pid_t)request->pid;

	fi->direct_io = needs_exact_reads(m, open, fi->flags);
	if (fi->keep_cache && may_reload(m, open, fi->flags))
		fi->keep_cache = false;
	if (!open->open.needs_use)
		return;
	const uint64_t now = clock_usec();

	if (callers_is_polite(m->callers, thread, now))
		return;
	if (callers_is_scanner(m->callers, thread, now))
		return;
	host_lock(m->host);
	h->absent = node_absent_was_prefetched(host_node(m->host), open->open.inode);
	host_unlock(m->host);
	if (h->absent) { /* or prefetching would defeat mass_read */
		struct caller who;

		callers_find(m->callers, thread, &who);
		callers_count(m->callers, &who, now);
	}
	/* A backup, or an adoption that verifies its copy, says that it does not use the file. */
	struct event use = {.kind = EV_USE, .by_daemon = fi->flags & O_NOATIME, .open = open->open};

	(void)!host_step(m->host, &use); /* On a full disk, a later open records it. */
}

/* Wait for work, and fail all parked reads if a suspend begins.  The caller holds the lock. */
static void wait_for_work(struct parked *p)
{
	struct hashtable_cursor cursor = {0};
	const uint64_t now = clock_usec();

	if (p->sleep_check_usec > now) {
		const struct timespec until = clock_at(p->sleep_check_usec);

		(void)pthread_cond_timedwait(&p->cond, &p->lock, &until);
		return;
	}
	p->sleep_check_usec = p->rows.count ? now + SLEEP_CHECK_USEC : 0;
	if (!p->rows.count) {
		pthread_cond_wait(&p->cond, &p->lock);
		return;
	}
	if (!machine_is_suspending())
		return;
	report(REPORT_INFO, "%s: waiting reads fail, because the system is suspending", p->m->dir);
	for (struct row *w; (w = hashtable_next(&p->rows, &cursor));) {
		if (w->state != PARKED)
			continue;
		w->canceled = true;
		w->err = ERR_UNREACHABLE;
		row_ready(p, w);
	}
}

static void *parked_thread(void *arg)
{
	struct parked *p = arg;

	thread_name("parked-reads");
	pthread_mutex_lock(&p->lock);
	while (!p->stop) {
		struct row *w = p->first;
		if (!w) {
			wait_for_work(p);
			continue;
		}
		row_unready(p, w);
		w->state = BUSY;
		enum err e = w->err;
		w->err = ERR_OK;
		if (e)
			hashtable_remove(&p->rows, w, w->tag);
		pthread_mutex_unlock(&p->lock);
		if (e && w->canceled)
			cancel(p, w->tag);
		if (e)
			row_fail(p, w, e, true);
		else
			row_run(p, w, false);
		pthread_mutex_lock(&p->lock);
	}
	pthread_mutex_unlock(&p->lock);
	return NULL;
}

/* The kernel grants no more than this to who is not root: about 330 for each GiB of memory. */
static uint64_t background_granted(void)
{
	char text[16] = "";
	auto_fd fd = open(USER_BACKGROUND, O_RDONLY | O_CLOEXEC);
	const bool known = fd >= 0 && read(fd, text, sizeof(text) - 1) > 0;

	return known ? MIN(strtoul(text, NULL, 10), (unsigned long)MOUNT_BACKGROUND)
		     : MOUNT_BACKGROUND;
}

enum err parked_new(struct mount *m, struct parked **ret)
{
	struct parked *p = calloc(1, sizeof(*p));

	if (!p)
		return fail(ERR_NOMEM);
	p->m = m;
	p->crowd = background_granted() / 2;
	p->page = (size_t)sysconf(_SC_PAGESIZE);
	pthread_mutex_init(&p->lock, NULL);
	clock_cond_init(&p->cond);
	if (hashtable_init(&p->rows, BUCKETS, offsetof(struct row, by_tag)) ||
	    !suspect_thread(&p->thread, parked_thread, p)) {
		parked_free(p);
		return fail(ERR_NOMEM);
	}
	*ret = p;
	return ERR_OK;
}

static_assert(PARKED_REQUEST == sizeof(struct fuse_in_header) + sizeof(struct fuse_read_in),
	      "the kernel's");

/* Take an open that waits out of the table, or return NULL. */
static struct row *take_open(struct parked *p, struct hashtable_cursor *cursor)
{
	pthread_mutex_lock(&p->lock); /* The host still calls parked_again(). */
	struct row *w = hashtable_next(&p->rows, cursor);

	while (w && !w->probe.end)
		w = hashtable_next(&p->rows, cursor);
	if (w && w->state == READY)
		row_unready(p, w);
	if (w)
		hashtable_remove(&p->rows, w, w->tag);
	pthread_mutex_unlock(&p->lock);
	return w;
}

void parked_halt(struct parked *p)
{
	struct hashtable_cursor cursor = {0};

	if (!p || p->stop)
		return;
	pthread_mutex_lock(&p->lock);
	p->stop = true;
	pthread_cond_signal(&p->cond);
	pthread_mutex_unlock(&p->lock);
	pthread_join(p->thread, NULL);
	for (struct row *w; (w = take_open(p, &cursor));) {
		cancel(p, w->tag);
		row_fail(p, w, ERR_STALE, false);
	}
}

/* to NULL: who waits gets an error. */
static void stop(struct parked *p, struct wr *to)
{
	struct hashtable_cursor cursor = {0};

	parked_halt(p);
	/* The request threads are gone too: every row left is PARKED or READY and ours. */
	for (struct row *w; (w = hashtable_next(&p->rows, &cursor));) {
		hashtable_remove(&p->rows, w, w->tag);
		cancel(p, w->tag);
		if (to) {
			wr_raw(to, w->request, sizeof(w->request));
			fuse_reply_none(w->req); /* which only frees it */
		} else {
			answer_error(w->req, ERR_CANCELED);
		}
		free(w);
	}
	p->first = p->last = NULL;
}

void parked_stop(struct parked *p)
{
	stop(p, NULL);
}

void parked_hand_over(struct parked *p, struct wr *to)
{
	stop(p, to);
}

void parked_rest(struct parked *p)
{
	pthread_mutex_lock(&p->lock);
	while (p->spares)
		free(p->spare[--p->spares]);
	forget_failed(p, clock_usec());
	pthread_mutex_unlock(&p->lock);
}

void parked_free(struct parked *p)
{
	if (!p)
		return;
	parked_rest(p);
	forget_failed(p, UINT64_MAX);
	hashtable_free(&p->rows);
	pthread_cond_destroy(&p->cond);
	pthread_mutex_destroy(&p->lock);
	free(p);
}

/* Add a read to a list that has the oldest read of each file and process, oldest first. */
static void list_read(struct caller_reads *list, const struct caller_read *read)
{
	uint32_t at = 0;

	while (at < list->count && !(inode_equal(list->at[at].file, read->file) &&
				     list->at[at].who.pid == read->who.pid))
		at++;
	at = MIN(at,
		 (uint32_t)CALLERS_READS_MAX - 1); /* in a full list, it may replace the newest */
	if (at == list->count)
		list->count++;
	else if (list->at[at].since_usec <= read->since_usec)
		return;
	for (; at > 0 && list->at[at - 1].since_usec > read->since_usec; at--)
		list->at[at] = list->at[at - 1];
	list->at[at] = *read;
}

void parked_list(struct parked *p, struct caller_reads *ret)
{
	struct hashtable_cursor cursor = {0};

	pthread_mutex_lock(&p->lock);
	*ret = (struct caller_reads){.total = p->rows.count};
	for (const struct row *w; (w = hashtable_next(&p->rows, &cursor));)
		list_read(ret, &w->shown);
	pthread_mutex_unlock(&p->lock);
}

uint64_t parked_count(struct parked *p)
{
	pthread_mutex_lock(&p->lock);
	uint64_t n = p->rows.count;
	pthread_mutex_unlock(&p->lock);
	return n;
}
