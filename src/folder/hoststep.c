// SPDX-License-Identifier: MIT
/*
 * hoststep.c - steps of one folder's node: under the lock, into the journal, then out to the world
 *
 * A step goes: lock, room in the journal, node_step(), append, position for the index, messages
 * queued, unlock; then the other actions.  Sealing a bundle is an action whose completion is
 * stepped by the same thread at once, so that a change leaves for the peers without a hop.
 *
 * I1  what a step decided is in the journal before anybody sees it: actions are carried out, and
 *     replies given, after the append.  The exception is a frame that a full disk refuses although
 *     its space was allocated: it waits in memory, nothing is sent or synced meanwhile, and the
 *     change is not acknowledged
 * I2  after a failed append, or when the node ran out of memory or rows, it is never stepped
 *     again; the next start replays
 * I3  during a rebuild that is not in the background, nobody else steps or looks
 */
#include "folder/admission.h"
#include "folder/host_impl.h"
#include "folder/hostcolleagues.h"
#include "folder/hostload.h"
#include "folder/hostrebuild.h"
#include "os/clock.h"
#include "os/watchers.h"
#include "replica/parts/accept/node_publish.h"
#include "replica/parts/accept/node_start.h"
#include "store/journal.h"

#define REBUILD_REST_MS 10

static enum err journal(struct host *h, struct actions *a)
{
	if (a->journal.len == 0 || h->looking)
		return ERR_OK;
	if (a->journal.bad)
		return fail(ERR_NOMEM);
	return files_journal_record(h->files, wr_view(&a->journal));
}

/*
 * Who is let in, invited or changed must not be forgotten by a power cut that the others outlive:
 * they would go on with a member that this device refuses.  Nor must a store that was moved forget
 * that it has begun anew.  Rare, so synced under the lock.
 */
static bool must_last(const struct event *ev, const struct actions *a)
{
	bool joined = false;

	for (uint32_t i = 0; i < a->count; i++)
		joined = joined || a->at[i].kind == ACT_JOINED;
	return joined || (ev->kind == EV_START && ev->start.moved) || ev->kind == EV_JOIN ||
	       ev->kind == EV_ADMIT || ev->kind == EV_INVITE || ev->kind == EV_KEEP ||
	       ev->kind == EV_KEEP_HELPER || ev->kind == EV_COPIES || ev->kind == EV_PIN;
}

/* The step has happened, but its frame waits in memory (I1).  Returns the result for the caller. */
static enum err after_deferral(struct host *h, const struct event *ev, struct actions *a,
			       enum err e)
{
	hosthealth_wrote(h, ERR_NOSPC);
	if (e || !admission_is_promise(ev->kind))
		return e;
	for (uint32_t i = 0; i < a->count; i++)
		if (a->at[i].kind == ACT_NOTIFY)
			a->at[i].notify.cause =
				NULL; /* the kernel expects no change after an error */
	return fail(ERR_NOSPC);
}

static bool is_edit(enum event_kind kind)
{
	return kind == EV_MAKE || kind == EV_UNLINK || kind == EV_RMDIR || kind == EV_RENAME ||
	       kind == EV_LINK || kind == EV_SETATTR || kind == EV_XATTR || kind == EV_SETTLE ||
	       kind == EV_RESTORE || kind == EV_REDO || kind == EV_WRITE || kind == EV_TRUNCATE ||
	       kind == EV_ZERO || kind == EV_COPY;
}

void hoststep_note_edit(struct host *h)
{
	struct host *parent = h->parent, *folder = parent ? parent : h;

	if (folder->edit_mark)
		folder->edit_mark = 0;
}

uint64_t host_edit_mark(struct host *h)
{
	const uint64_t fresh = clock_usec();
	uint64_t mark = 0;

	return atomic_compare_exchange_strong(&h->edit_mark, &mark, fresh) ? fresh : mark;
}

void hoststep_expect_writes(struct host *h, int count)
{
	h->staging += count;
}

void hoststep_ended(struct host *h, uint64_t now, bool writes)
{
	if (writes)
		host_want_chores(h, now);
	if (h->health.no_space && jobs_is_idle(h->jobs, JOB_SPACE))
		jobs_schedule(h->jobs, JOB_SPACE, now + HOST_RETRY_USEC);
	atomic_store_explicit(&h->unsealed, node_unsealed(h->node), memory_order_relaxed);
	watchers_signal();
	jobs_update_timer(h->jobs);
}

static enum err run_step(struct host *h, struct event *ev, struct actions *a)
{
	struct plain_id at_risk = {.number = 0};
	enum err e = ERR_OK;

	memset(a, 0, sizeof(*a));
	h->staging -= ev->kind == EV_WRITE;
	if (!hosthealth_admits(h, ev->kind))
		e = fail(ERR_IO);
	else if (h->plain)
		e = plain_before_step(h->plain, ev, &at_risk);
	size_t room = e || h->looking ? 0 : node_room(h->node, ev);
	if (room)
		e = admission_check(h->files, h->index, ev->kind, room);
	ev->now_usec = clock_usec();
	if (e == ERR_IO && ev->kind == EV_RELEASE)
		node_start_note_refused_release(h->node, ev);
	if (e) {
		plain_after_step(h->plain, at_risk); /* a refused open may have revived it */
		hosthealth_wrote(h, e);
		node_drop_event(ev);
		hoststep_ended(h, ev->now_usec, true);
		eventcount_signal(&h->changes);
		return e;
	}
	ev->slept_usec = clock_slept_usec();
	ev->wall_ms = clock_wall_ms();
	ev->journal_at = files_journal_end(h->files) + JOURNAL_HEAD;
	e = node_step(h->node, ev, a);
	hostcolleagues_note_roster(h);
	if (is_edit(ev->kind))
		hoststep_note_edit(h);
	if (e == ERR_NOMEM || e == ERR_IO || a->bad) {
		hosthealth_stop(h, HOST_STOP_INDEX, e == ERR_IO ? e : ERR_NOMEM); /* I2 */
		actions_reset(a);
		return e ? e : fail(ERR_NOMEM);
	}
	/* A refusal without effects is no change.  Otherwise a retry would wake its own waiter. */
	if ((e != ERR_AGAIN && e != ERR_BUSY) || a->count || a->journal.len)
		eventcount_signal(&h->changes);
	enum err j = journal(h, a);

	if (!j && a->journal.len && !h->looking && must_last(ev, a))
		j = files_sync(h->files);
	if (j == ERR_NOSPC) {
		e = after_deferral(h, ev, a, e);
	} else if (j) {
		hosthealth_stop(h, HOST_STOP_DISK, j); /* I2 */
		actions_reset(a); /* I1 */
		return j;
	}
	index_at(h->index, files_journal_end(h->files), marks_low(&h->marks));
	plain_after_step(h->plain, at_risk);
	const enum err rebuilt = hostrebuild_start(h, a);

	if (rebuilt)
		hosthealth_stop(h, HOST_STOP_INDEX, rebuilt);
	if (h->looking)
		actions_reset(a); /* nothing is sealed or sent */
	else
		hosthands_queue(h, a);
	jobs_stepped(h->jobs, ev, a);
	hosthealth_stepped(h, ev);
	(void)hostload_update(h);
	hoststep_ended(h, ev->now_usec, room > 0);
	return e;
}

/* Call it under the lock. */
static enum err step(struct host *h, struct event *ev, struct actions *a)
{
	if (!is_edit(ev->kind))
		return run_step(h, ev, a);
	/* Check first: a draining store would send the edit, although it has failed. */
	journal_begin_checked(files_journal(h->files));
	const enum err e = run_step(h, ev, a);

	journal_end_checked(files_journal(h->files));
	return e;
}

enum err host_begin(struct host *h, struct event *ev, struct actions *a)
{
	host_lock(h);
	return step(h, ev, a);
}

struct batch { /* what one step asked for */
	struct batch *next;
	struct actions a;
};

/* Carry out a batch; each bundle sealed is a step of its own, whose batch goes to the end. */
static struct batch *batch_carry(struct host *h, struct batch *b, struct batch *last)
{
	hosthands_carry(h, &b->a);
	for (uint32_t i = 0; i < b->a.count; i++) {
		struct event ev;

		if (b->a.at[i].kind != ACT_BUNDLE)
			continue;
		struct batch *more = calloc(1, sizeof(*more));

		hosthands_bundle(h, &b->a.at[i], &ev);
		if (!more) {
			node_drop_event(&ev);
			host_lock(h);
			hosthealth_stop(h, HOST_STOP_MEMORY, ERR_NOMEM);
			host_unlock(h);
			break;
		}
		enum err e = host_begin(h, &ev, &more->a);
		if (e == ERR_NOSPC) { /* it is told that it has to be made again */
			host_unlock(h);
			report(REPORT_WARN,
			       "%s: cannot send changes because the disk is full. Free some space.",
			       h->store);
			ev = (struct event){.kind = EV_BUNDLE_SEALED};
			ev.bundle_sealed.err = e;
			e = host_begin(h, &ev, &more->a);
			assert(e != ERR_OK); /* it comes back as it was told */
		}
		host_unlock(h);
		last->next = more;
		last = more;
	}
	return last;
}

void host_end(struct host *h, struct actions *a)
{
	struct batch first = {.a = *a}, *b = &first, *last = &first;

	memset(a, 0, sizeof(*a));
	host_unlock(h);
	while (b) {
		last = batch_carry(h, b, last);
		struct batch *next = b->next;

		actions_fini(&b->a);
		if (b != &first)
			free(b);
		b = next;
	}
}

static bool has_rebuilt(void *host)
{
	struct host *h = host;

	host_lock(h);
	const bool is_running = h->rebuild.is_running;

	host_unlock(h);
	return !is_running;
}

/* An imported file must be durable before it gets a name. */
static enum err flush_before_link(struct host *h, const struct event *ev)
{
	return ev->kind == EV_LINK && h->sealer ? sealer_flush_imports(h->sealer) : ERR_OK;
}

enum err host_step(struct host *h, struct event *ev)
{
	struct actions a;

	if (h->plain) {
		const enum err e = plain_step(h->plain, ev);

		if (is_edit(ev->kind)) /* a plain file may change without a step */
			hoststep_note_edit(h);
		return e;
	}
	enum err e = flush_before_link(h, ev);

	if (e)
		return e;
	if (ev->kind == EV_BUNDLE && h->sealer)
		sealer_remote_change(h->sealer);
	e = host_begin(h, ev, &a);
	/* A writer that has gone on without waiting for the reader stays batched. */
	if (!e && h->sealer && !h->unsealed && node_publish_has_reader(h->node, ev))
		sealer_hurry(h->sealer);
	host_end(h, &a);
	if (!e && ev->kind == EV_ADMIT) /* a decision has taken effect when its command returns */
		(void)host_wait(
			h, (struct eventcount_limits){EVENTCOUNT_FOREVER, REBUILD_REST_MS, false},
			has_rebuilt, h);
	return e;
}

enum err host_step_if(struct host *h, struct event *ev,
		      enum err (*check)(void *arg, struct node *n), void *arg)
{
	struct actions a = {0};

	assert(!h->c.is_private && ev->kind != EV_WRITE);
	enum err e = flush_before_link(h, ev);

	if (e)
		return e;
	host_lock(h);
	e = h->dead ? fail(ERR_IO) : check(arg, h->node);
	if (e)
		node_drop_event(ev);
	else
		e = step(h, ev, &a);
	host_end(h, &a);
	return e;
}

enum err host_store_block(struct host *h, struct event *ev, struct bytes sealed)
{
	struct mark mark;

	marks_begin(host_marks(h), &mark);
	enum err e = files_pack_write(host_files(h), ev->piece.kind, &ev->piece.name, sealed,
				      &ev->piece.addr);
	if (!e) {
		marks_wrote(host_marks(h), ev->piece.addr + sealed.len);
		e = host_step(h, ev);
	}
	marks_end(host_marks(h), &mark);
	return e;
}

enum err host_release(struct host *h, uint64_t file, bool write)
{
	struct event ev = {.kind = EV_RELEASE};

	sealer_end_import(h->sealer, file);
	ev.file.file = file;
	ev.file.write = write;
	enum err e = host_step(h, &ev);
	if (e != ERR_NOSPC)
		return e;
	ev.file.full = true; /* nobody releases it a second time */
	return host_step(h, &ev);
}

/* Under the lock: waiting for versions to be sealed and sent is of no use. */
static bool is_stuck(struct host *h)
{
	return h->dead || files_broken(h->files) ||
	       (h->health.no_space && sealer_wait(h->sealer, 0)) ||
	       node_publish_is_stalled(h->node);
}

bool host_settle(struct host *h, unsigned timeout_ms)
{
	struct event ev = {.kind = EV_CUT};
	const struct timespec until = clock_in_ms(timeout_ms);
	bool has_time = true;

	if (host_step(h, &ev))
		return false;
	sealer_hurry(h->sealer);
	host_lock(h);
	bool idle = node_idle(h->node);

	while (!idle && !is_stuck(h) && has_time) {
		has_time = host_await_unlock(h, &until);
		idle = node_idle(h->node);
	}
	host_unlock(h);
	return idle;
}
