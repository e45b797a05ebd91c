// SPDX-License-Identifier: MIT
/*
 * node_tidy.c - forgetting what has been removed, once every member has heard of it
 *
 * oplog/stable tells what every member has applied, tree/forget what
 * may go below that; here is when to look.  What a step removed is looked at TIDY_USEC later; what
 * waits for other members, when one of them has acknowledged more; for own records, when the next
 * bundle is out; for a program that has it open, when a file is closed.  While an open file holds
 * the acknowledgement back, the look is repeated every TIDY_USEC.  Nothing else wakes.
 *
 * Discard records are written only while every member supports them, but a device that does not may
 * be admitted at the same time.  It would keep the disputed files (tree/discards.c).  While there
 * is such a member, those files are not collected.
 *
 * I1  while the acknowledgement is held back, another look is scheduled
 */
#include "replica/parts/gc/node_tidy.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_start.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/retention/evict.h"

#define TIDY_ROWS 256 /* forgotten in one step */

struct node_borrowing {
	const struct vector *safe; /* the last acknowledgement that was not held back; owned */
	uint64_t until_t; /* it is repeated until the records up to this timestamp are published */
	bool suspected; /* since the last look */
};

struct node_tidy {
	const struct vector *most_acked; /* from node_tidy_acked(), since the start or a rebuild */
	struct node_borrowing borrowing;
	uint64_t due; /* when removed things are looked at; UINT64_MAX: nothing to look at */
	bool busy; /* something waits only for a program that has it open */
	bool unaware; /* likewise, what is acknowledged */
	bool withheld; /* unaware at the last tick; other callers update only that flag */
	const struct vector *seen; /* applied, when stable was last told; owned */
	uint32_t aside; /* bundles set aside then */
	bool seals_unshown; /* the running EV_SEALED is not of the version that is shown */
	bool is_held; /* node_tidy_hold() */
};

/* The oldest of what this device has given a clock and not published. */
static void held_back(struct node *n, struct oldest *ret)
{
	outbox_held(n->outbox, ret);
	content_held(n->content, ret);
}

/*
 * What this device acknowledges: all that it will publish from now on has seen it.  What is held
 * back has seen less, its own log included; vectors rise with clocks, so the oldest bounds all.  Of
 * its own log it then never acknowledges all: so others can tell that from bundles that it has set
 * aside (stable_aside()).
 */
static struct vector *acked(struct node *n, const struct oldest *h)
{
	const struct vector *applied = log_applied(n->log);

	if (h->t == UINT64_MAX)
		return applied ? vector_ref(applied) : vector_new(NULL, 0);
	uint64_t own = h->own_seq - (h->own_seq > 0);
	struct vector *floor = vector_with(h->vec, log_home(n->log, h->life), own);
	struct vector *v = floor ? vector_meet(applied, floor) : NULL;
	vector_unref(floor);
	return v;
}

/*
 * A file that is open for writing on a replaced version can still publish a version that refers to
 * the old blocks.  If they are not all here, the others must not learn that this device has seen
 * the replacement.  It therefore repeats its last acknowledgement until that version is published.
 * It does the same for a record that gives a removed file its name back, because that record has
 * seen the removal and yet needs its tombstone.
 */
static enum err hold_for_borrowers(struct node *n, const struct oldest *h, struct vector **mine)
{
	struct node_borrowing *b = &n->tidy->borrowing;
	bool edits_replaced;
	const bool borrows = content_borrows(n->content, &edits_replaced);
	struct ack last;

	stable_flush_blocks(n->stable, edits_replaced);
	if (borrows || b->suspected)
		b->until_t = core_timestamp(n);
	b->suspected = borrows;
	n->tidy->unaware |= borrows;
	if (!borrows && h->t > b->until_t) {
		vector_unref(b->safe);
		b->safe = vector_ref(*mine);
		return ERR_OK;
	}
	if (!b->safe && stable_latest(n->stable, &n->config.device.pub, &last)) {
		b->safe = vector_ref(last.acked);
		ack_fini(&last);
	}
	const uint64_t own = log_current(n->log), seq = vector_get(log_applied(n->log), own);
	struct vector *floor =
		vector_with(b->safe, own, MIN(vector_get(b->safe, own), seq - (seq > 0)));
	struct vector *less = floor ? vector_meet(*mine, floor) : NULL;

	vector_unref(floor);
	if (!less)
		return fail(ERR_NOMEM);
	vector_unref(*mine);
	*mine = less;
	return ERR_OK;
}

struct vector *node_tidy_acked(struct node *n)
{
	struct oldest h;

	held_back(n, &h);
	struct vector *mine = acked(n, &h);

	if (mine && !content_unaware(n->content, log_current(n->log), &mine, &n->tidy->unaware) &&
	    !outbox_bound(n->outbox, h.vec, &mine) && !hold_for_borrowers(n, &h, &mine)) {
		if (vector_covers(mine, n->tidy->most_acked)) {
			vector_unref(n->tidy->most_acked);
			n->tidy->most_acked = vector_ref(mine);
		}
		return mine;
	}
	vector_unref(mine);
	return NULL;
}

bool node_tidy_has_seen(struct node *n, const struct vector *seen)
{
	struct vector *acked = node_tidy_acked(n);
	const bool covers = vector_covers(acked, seen) || vector_covers(n->tidy->most_acked, seen);

	vector_unref(acked);
	return covers;
}

static bool busy(void *arg, struct inode_id id)
{
	struct node *n = arg;

	return content_busy(n->content, id) || n->tidy->is_held;
}

static enum err tidy(struct node *n, const struct oldest *h, const struct vector *stable)
{
	struct forget_below b = {.applied = log_applied(n->log),
				 .stable = stable,
				 .held = h->t,
				 .latest = core_timestamp(n),
				 .busy = busy,
				 .arg = n,
				 /* STORED(0.1.0): an absent member may still edit such a file. */
				 .keep_disputed = node_has_old_member(n),
				 .date = n->tidy->due <= n->step.now,
				 .rows = TIDY_ROWS};
	struct forgetting left;
	struct forgotten done;
	enum err e = view_forget(n->view, &b, &done);

	if (!e)
		e = view_forgetting(n->view, &left);
	if (e)
		return e;
	/* What went may have been the last to name a directory, and behind what waited for own
	 * records more may wait: look at once.  What is in use is listed again each time. */
	bool some = done.inodes + done.heads > 0 || (done.dated && !done.busy);
	bool again = done.more || (left.ready && some);
	if (b.date)
		n->tidy->due = UINT64_MAX;
	if (again)
		n->tidy->due = n->step.now;
	/* A file that was in use waits in the open batch, until a look that dates it. */
	n->tidy->busy = done.busy > 0 || (n->tidy->busy && !b.date);
	if (done.inodes)
		node_collect_history_grew(n);
	return ERR_OK;
}

static uint64_t node_tidy_deadline(const struct node *n)
{
	uint64_t due = stable_deadline(n->stable);

	if (!write_state_is_started(&n->write))
		return due;
	return MIN(n->tidy->due, due);
}

static enum err node_tidy_tick(struct node *n)
{
	struct oldest h;
	bool news = false;
	enum err e = ERR_OK;

	if (n->step.now < node_tidy_deadline(n))
		return ERR_OK;
	held_back(n, &h);
	struct vector *mine = node_tidy_acked(n);
	if (!mine)
		return fail(ERR_NOMEM);
	if (n->tidy->withheld)
		stable_stir(n->stable, &n->step, false);
	n->tidy->withheld = n->tidy->unaware;
	e = stable_tick(n->stable, &n->step, mine, &news);
	if (!e && write_state_is_started(&n->write) && (news || n->tidy->due <= n->step.now)) {
		struct vector *stable = stable_vector(n->stable, mine);
		e = stable ? tidy(n, &h, stable) : fail(ERR_NOMEM);
		if (!e)
			node_collect_stable(n, stable);
		vector_unref(stable);
	}
	/* The hold can end without a close or a new bundle, as when missing blocks arrive. */
	if (n->tidy->withheld)
		n->tidy->due = MIN(n->tidy->due, n->step.now + TIDY_USEC);
	vector_unref(mine);
	return e;
}

enum err node_tidy_ack(struct node *n, struct event *ev)
{
	struct peer *p = spread_find(n->spread, ev->peer);
	struct wire_message m;
	enum err e = wire_decode(ev->message.bytes, &m);

	if (!e && (!p || p->joining || p->we_join || m.type != WIRE_ACK))
		e = fail(ERR_MALFORMED);
	const uint64_t before = stable_withdrawals(n->stable);

	if (!e)
		e = stable_take(n->stable, &n->step, p, m.ack);
	if (stable_withdrawals(n->stable) != before)
		evict_doubt(n->evict);
	return e;
}

/* at the end of each step */
static void node_tidy_note(struct node *n, const struct event *ev)
{
	const struct vector *applied = log_applied(n->log);

	view_write_discards(n->view,
			    roster_rules_active(n->roster) & n->config.rules & RULE_SEEN_REMOVAL);
	/* Such a version may be complete, and wait in the outbox, before the next look. */
	n->tidy->borrowing.suspected |= content_take_relinked(n->content) || ev->kind == EV_START ||
					ev->kind == EV_COPY || ev->kind == EV_RESTORE ||
					n->tidy->seals_unshown;
	bool some = n->step.acts->journal.len || ev->kind == EV_START;
	if (some || (n->tidy->busy && ev->kind == EV_RELEASE))
		n->tidy->due = MIN(n->tidy->due, n->step.now + TIDY_USEC);
	if (n->tidy->unaware && ev->kind == EV_RELEASE)
		stable_stir(n->stable, &n->step, false);
	/* As it is held, no other can be at that address. */
	if (applied == n->tidy->seen && log_unapplied(n->log) == n->tidy->aside)
		return;
	n->tidy->aside = log_unapplied(n->log);
	stable_stir(n->stable, &n->step, false);
	vector_ref(applied);
	vector_unref(n->tidy->seen);
	n->tidy->seen = applied;
}

uint64_t node_tidy_due(const struct node *n)
{
	return n->tidy->due;
}

void node_tidy_hurry(struct node *n)
{
	n->tidy->due = 0;
}

void node_tidy_hold(struct node *n, bool holds)
{
	n->tidy->is_held = holds;
	if (!holds && n->tidy->busy)
		n->tidy->due = n->now;
}

bool node_tidy_withholds(const struct node *n)
{
	return n->tidy->unaware;
}

static bool init(struct node *n)
{
	n->tidy->due = UINT64_MAX;
	return true;
}

static void fini(struct node *n)
{
	vector_unref(n->tidy->borrowing.safe);
	vector_unref(n->tidy->most_acked);
	vector_unref(n->tidy->seen);
}

static enum err rebuilt(struct node *n)
{
	vector_unref(n->tidy->most_acked);
	n->tidy->most_acked = NULL;
	n->tidy->due = MIN(n->tidy->due, n->now + TIDY_USEC); /* tombstones are back */
	return ERR_OK;
}

static void begin_step(struct node *n, const struct event *ev)
{
	n->tidy->seals_unshown =
		ev->kind == EV_SEALED && !content_work_shown(n->content, ev->sealed.work);
}

static void check(struct node *n)
{
	assert(!n->tidy->withheld || n->tidy->due != UINT64_MAX); /* I1 */
}

const struct part node_tidy_part = {
	PART_STATE(tidy),
	.waits_for = DOUBT_STARTING | DOUBT_UNSETTLED,
	.init = init,
	.fini = fini,
	.rebuilt = rebuilt,
	.begin_step = begin_step,
	.note_step = node_tidy_note,
	.deadline = node_tidy_deadline,
	.tick = node_tidy_tick,
	.check = check,
};
