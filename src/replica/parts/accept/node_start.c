// SPDX-License-Identifier: MIT
/*
 * node_start.c - under which numbers a device writes: incarnations, and the lives in them
 *
 * An incarnation has a log, and a place in everybody's vectors, of
 * which there are few.  So a device goes on with its log when it is started again, also after a
 * crash: no bundle leaves before the journal has it durably.
 *
 * But there may be another store like this one, copied, or put back from a backup, that goes on
 * with the log, too.  Where the store was moved, a new incarnation begins; else neither knows
 * before a member tells it, and until then both may give one number to two bundles.  Members find
 * that out, and keep both (log_fork.c).  What must not happen is that two files, or two versions,
 * get one name.  So a device counts its operations anew after each start, when it first writes:
 * under the number of a life, which costs nothing.  It does so, too, when the clock has leapt, as
 * it is set right when a machine's memory was put back.
 *
 * A device that learns that its own incarnation is limited writes nothing more in it: what it has
 * still to publish goes out, for the others to set aside as well, and then, if it may write, it
 * begins a new one.  A removal is the exception: the removed device goes on showing its own changes
 * until it joins again (roster_limit_here()).
 *
 * A store may be an old image of itself.  When a member tells that it knows more of
 * the current incarnation, or sends a bundle of it that is not here, what is written and not yet in
 * a bundle goes into a new one, for it has not seen that; when both lives have sent bundles, the
 * log has forked (log_fork.c).
 *
 * A backup may have drafts whose files this device has finished since.  Their versions must not
 * take the names from the finished ones, and the rollback of a disk image looks like a crash. After
 * every start with drafts, timestamps therefore stay at the last write to those drafts, for a
 * minute or until the user changes something.
 *
 * I1  a device that has begun has an incarnation
 */
#include "replica/parts/accept/node_start.h"
#include "base/duration.h"
#include "replica/content/content_database.h"
#include "replica/content/flushed.h"
#include "replica/content/open_files.h"
#include "replica/content/unpublished.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/time/node_clock.h"

#define LEAP_MS 1000
/* A database gets its version only some steps after the start. */
constexpr uint64_t OLD_STAMPS_USEC = 60 * SECOND_USEC;

struct node_start {
	int64_t ahead_ms; /* how far the clock was ahead of that, at the last write */
	bool was_outlived;
	struct where left; /* the end of the incarnation that a moved store has left in this run */
	uint64_t old_stamps_until_usec;
	int64_t last_write_ms; /* to the drafts that the start has found */
};

enum err node_replay_inc(struct tree_state *tree, struct bytes body)
{
	struct rd r = rd_of(body);
	uint64_t nonce = rd_u64(&r);
	struct where follows = {rd_u64(&r), 0};

	follows.seq = rd_u64(&r);
	const uint64_t ends = rd_u64(&r);
	if (!rd_done(&r))
		return fail(ERR_DAMAGED);
	enum err e = log_end_unused(tree->log, ends);
	return e ? e : log_begin(tree->log, &tree->node->config.device.pub, nonce, follows);
}

enum err node_replay_life(struct tree_state *tree, struct bytes body)
{
	struct rd r = rd_of(body);
	uint64_t nonce = rd_u64(&r), op, t;

	if (!rd_done(&r) || !log_current(tree->log))
		return fail(ERR_DAMAGED);
	outbox_clock(tree->outbox, &op, &t);
	outbox_set_clock(tree->outbox, 1, t);
	return log_begin_life(tree->log, &tree->node->config.device.pub, nonce);
}

/* The current one, if nothing was ever written in it. */
static uint64_t unused(struct node *n)
{
	const struct log_inc *i = log_find(n->log, log_current(n->log));

	return i && !i->seq && !outbox_count(n->outbox) && !content_works(n->content) ? i->inc : 0;
}

static bool must_wait(const struct node *n)
{
	return node_trust_waits(n, &node_start_part);
}

/*
 * What the next incarnation goes on from: what is accepted of the last one.  But where that has
 * come to an end and left something behind, which may refer to what is not accepted, it goes on
 * from all: so it is set aside like that, and the next one begins when all has left.
 */
static struct where goes_on_from(struct node *n, bool has_loaded)
{
	struct where in = {log_tip(n->log, log_current(n->log)), UINT64_MAX};
	const struct log_inc *i = log_find(n->log, in.inc);
	const bool is_limited =
		log_own_limited(n->log) ||
		(log_own_forked(n->log) && !must_wait(n) && i && i->applied < i->seq);
	/* After a load, a draft may wait for ever for the blocks of its base. */
	const bool all = is_limited &&
			 (outbox_count(n->outbox) || (content_works(n->content) && !has_loaded));

	/* One of which there is nothing is none to go on from. */
	while (i && (all ? i->seq : i->applied) == 0) {
		in = i->follows;
		i = log_find(n->log, in.inc);
	}
	if (!i)
		return (struct where){0, 0};
	return (struct where){in.inc, MIN(in.seq, all ? i->seq : i->applied)};
}

static enum err begin_incarnation(struct node *n, bool has_loaded)
{
	struct step *s = &n->step;
	const struct where follows = goes_on_from(n, has_loaded);
	const uint64_t ends = unused(n);
	const bool hidden = outbox_count(n->outbox) && log_own_limited(n->log);
	size_t mark;

	if (!ends && !log_own_room(n->log)) {
		write_state_no_slot(&n->write);
		step_report(s, true,
			    "this computer can no longer write to the folder: too many stores were "
			    "copied or restored. To go on, copy the files into a new folder");
		return ERR_OK;
	}
	write_state_begun(&n->write);
	struct wr *w = step_entry(s, J_INC, &mark);
	size_t start = w->len;
	wr_u64(w, rng_u64(&n->rng));
	wr_u64(w, follows.inc);
	wr_u64(w, follows.seq);
	wr_u64(w, ends);
	step_entry_end(s, mark);
	if (w->bad)
		return fail(ERR_NOMEM);
	enum err e = node_replay_inc(n->tree, (struct bytes){w->at + start, w->len - start});
	if (!e && hidden && !log_own_limited(n->log))
		log_unsettle(n->log); /* nothing but what had not left was not accepted */
	return e;
}

static enum err node_begin_incarnation(struct node *n)
{
	const struct log_inc *old = log_find(n->log, log_current(n->log));

	if (old && n->write.moved && !n->write.fresh)
		n->start->left = (struct where){old->inc, old->seq};
	return begin_incarnation(n, false);
}

bool node_start_has_successor(const struct node *n)
{
	const uint64_t current = log_current(n->log);

	for (uint32_t k = 0; current && k < log_incs(n->log); k++) {
		const struct log_inc *other = log_inc_at(n->log, k);

		if (device_equal(&other->device, &n->config.device.pub) &&
		    log_followed(n->log, other->inc, current))
			return true;
	}
	return false;
}

/* Whether the clock went another way than time did, since it was last asked. */
static bool leapt(struct node *n)
{
	const int64_t local_ms = n->step.wall_ms - node_clock_correction_ms(n);
	const int64_t ahead = local_ms - (int64_t)(n->step.now / 1000), was = n->start->ahead_ms;

	n->start->ahead_ms = ahead;
	return ahead < was - LEAP_MS || ahead > was + LEAP_MS;
}

static enum err begin_life(struct node *n)
{
	size_t mark;
	struct wr *w = step_entry(&n->step, J_LIFE, &mark);
	size_t start = w->len;

	wr_u64(w, rng_u64(&n->rng));
	step_entry_end(&n->step, mark);
	if (w->bad)
		return fail(ERR_NOMEM);
	return node_replay_life(n->tree, (struct bytes){w->at + start, w->len - start});
}

/* Return true between the rebuild after a fork of the own log and the next incarnation. */
static bool may_leave_fork(const struct node *n)
{
	return node_accept_is_limited(n) && !node_accept_has_ended(n) && !must_wait(n) &&
	       !outbox_busy(n->outbox) && write_state_is_active(&n->write);
}

static enum err renew_incarnation(struct node *n)
{
	if (write_state_is_pending(&n->write))
		return node_begin_incarnation(n);
	if (!may_leave_fork(n))
		return ERR_OK;
	const enum err e = node_begin_incarnation(n);

	node_accept_look(n);
	return e;
}

enum err node_begin_write(struct node *n)
{
	enum err e = renew_incarnation(n);
	const uint64_t life = log_life(n->log), current = log_current(n->log);
	/* What is held back is counted in the log that its life belongs to: node_tidy.c. */
	const bool over = leapt(n) || life == current || log_home(n->log, life) != current;

	node_clock_note_date(n, false);
	/* Without a place for a log, what a crash left goes on in the one it was meant for. */
	return e || !current || !over ? e : begin_life(n);
}

bool node_may_write(struct node *n)
{
	return node_roster_has_keys(n) && (!node_accept_is_limited(n) || may_leave_fork(n)) &&
	       !n->write.is_frozen && !write_state_is_full(&n->write) && !n->config.is_read_only &&
	       core_own_role(n) >= ROLE_WRITER;
}

/* The checkpoint may have another end of this device's log than the journal had. */
static enum err end_load(struct node *n)
{
	enum err e = node_floor_end_load(n);

	if (!e)
		e = begin_incarnation(n, true);
	node_accept_look(n);
	return e;
}

/*
 * When the tree stands where it stood: an incarnation, for that says what it goes on from, and what
 * a crash left unsealed, for a version says what it had seen.
 */
enum err node_start_over(struct node *n)
{
	enum err e = node_floor_is_loaded(n) ? end_load(n) : ERR_OK;

	if (e || must_wait(n))
		return e;
	if (write_state_is_pending(&n->write)) {
		e = node_begin_incarnation(n);
		node_accept_look(n);
	}
	if (e || !n->write.cuts_due || must_wait(n))
		return e;
	write_state_set_cuts_due(&n->write, false);
	flushed_start(n->content);
	content_database_hurry(n->databases);
	if (content_works(n->content))
		e = node_begin_write(n);
	return e ? e : content_start(n->content, &n->step);
}

bool node_begun(const struct node *n)
{
	return !write_state_is_pending(&n->write) && !write_state_is_full(&n->write);
}

uint64_t node_start_incarnation(const struct node *n)
{
	return log_current(n->log);
}

static bool is_change_by_user(const struct event *ev)
{
	const enum event_kind kind = ev->kind;

	if (kind == EV_XATTR && ev->by_daemon) /* such as the release of a dead job's claim */
		return false;
	if (kind >= EV_MAKE && kind <= EV_RESTORE) /* the operations on the tree */
		return true;
	if (kind == EV_WRITE || kind == EV_COPY) /* New contents are stored. */
		return true;
	if (kind == EV_TRUNCATE || kind == EV_ZERO) /* Contents are removed, or a hole is added. */
		return true;
	return false;
}

static void hold_back_stamps(struct node *n)
{
	if (n->step.now < n->start->old_stamps_until_usec)
		node_clock_hold_back_stamps(n, n->start->last_write_ms);
}

static void begin_step(struct node *n, const struct event *ev)
{
	if (is_change_by_user(ev))
		n->start->old_stamps_until_usec = 0;
	hold_back_stamps(n);
}

enum err node_begin(struct node *n)
{
	if (write_state_is_started(&n->write) || !node_roster_admits(n))
		return ERR_OK;
	write_state_start(&n->write, log_current(n->log) != 0);
	write_state_set_cuts_due(&n->write, true);
	if (content_works(n->content)) {
		n->start->old_stamps_until_usec = n->step.now + OLD_STAMPS_USEC;
		n->start->last_write_ms = unpublished_last_write_ms(n->content, n->step.wall_ms);
		hold_back_stamps(n);
	}
	log_end_life(n->log); /* a copy of this store may be started, too */
	node_accept_look(n);
	const enum err e = content_review_names(n->content); /* see node_hand_over() */

	if (e)
		return e;
	/* What a crash left may be cut before the tree stands. */
	return must_wait(n) && content_works(n->content) ? begin_life(n) : node_start_over(n);
}

void node_start_note_refused_release(struct node *n, const struct event *ev)
{
	assert(ev->kind == EV_RELEASE);
	open_files_uncount(n->content, ev->file.file, ev->file.write);
}

void node_hand_over(struct node *n, struct wr *to)
{
	/* A successor with a new index may begin with the tree that the due rebuild would make. */
	if (must_wait(n) && content_before(n->content))
		to->bad = true;
	content_hand_over(n->content, to);
}

enum err node_take_over(struct node *n, struct bytes files)
{
	return content_take_over(n->content, files);
}

/* Make new opens of a file get the version that the tree shows.  Return ERR_STALE if a handle that
 * was opened on the given version cannot continue there. */
static enum err select_shown_version(struct node *n, struct inode_id inode, struct dot opened)
{
	struct view_attr shown;
	struct node_stat in_use;
	enum err e = view_stat(n->view, inode, &shown);

	if (e)
		return e;
	if (dot_compare(shown.version, opened) != 0 &&
	    !log_is_own(n->log, shown.version.inc, &n->config.device.pub))
		return fail(ERR_STALE);
	e = content_stat(n->content, inode, 0, &in_use);
	if (e)
		return e;
	/* A database stays on another version, and its journal must not be used with this one. */
	if (dot_compare(in_use.a.version, shown.version) != 0)
		return fail(ERR_STALE);
	content_shown_is(n->content, inode, shown.version);
	return ERR_OK;
}

enum err node_reopen(struct node *n, struct inode_id inode, struct dot version, bool write,
		     uint64_t *ret)
{
	struct event ev = {.kind = EV_OPEN, .open = {.inode = inode, .write = write}};
	enum err e = content_database_start(n->databases, &n->step);

	/* A sidecar has no versions, and a held database has stayed on its own. */
	if (!e && !sidecars_is_id(inode) && !content_database_state(n->databases, inode))
		e = select_shown_version(n, inode, version);
	if (!e)
		e = content_open(n->content, &ev);
	if (e == ERR_NOENT || e == ERR_STALE) {
		content_database_lost(n->databases, inode);
		return fail(ERR_STALE);
	}
	if (!e)
		*ret = ev.open.file;
	return e;
}

/* ---- an own incarnation that others know more of ---- */

bool node_accept_outlived(const struct node *n, uint64_t seq)
{
	const struct log_inc *i = log_find(n->log, log_current(n->log));

	return i && write_state_is_resumed(&n->write) && seq > i->seq;
}

bool node_start_was_outlived(const struct node *n)
{
	const struct log_inc *left = log_find(n->log, n->start->left.inc);

	if (left && left->seq > n->start->left.seq)
		return true;
	return n->start->was_outlived;
}

enum err node_accept_told(struct node *n, uint64_t seq)
{
	if (!node_accept_outlived(n, seq))
		return ERR_OK;
	n->start->was_outlived = true;
	step_report(&n->step, true,
		    "this store is older than what other computers have received from it, as after "
		    "restoring a backup. The newer changes are being fetched from them");
	const enum err e = node_begin_incarnation(n);

	node_accept_look(n);
	return e;
}

/* ---- an own incarnation that is limited ---- */

/* Another life of this device goes on under its numbers: as another incarnation, and so does this
 * one. */
static enum err go_on_from_fork(struct node *n)
{
	n->start->was_outlived = true;
	enum err e = node_begin_incarnation(n);

	node_accept_look(n);
	return e;
}

static bool has_forked(const struct node *n)
{
	return log_own_forked(n->log) && !write_state_is_pending(&n->write) && !must_wait(n) &&
	       !outbox_busy(n->outbox);
}

/* Something that was done here has not left: a bundle that is being sealed counts, too. */
static bool under_way(const struct node *n)
{
	return outbox_count(n->outbox) || content_works(n->content);
}

/* Its incarnation is limited, and nothing stands in the way of a new one. */
static bool limited_due(const struct node *n)
{
	return node_accept_is_limited(n) && !write_state_is_pending(&n->write) && !must_wait(n) &&
	       !under_way(n) && core_own_role(n) >= ROLE_WRITER;
}

/* a tick is wanted, for node_accept_go_on() */
static bool node_accept_due(const struct node *n)
{
	return node_accept_is_apart(n) ||
	       (!write_state_is_full(&n->write) && (has_forked(n) || limited_due(n)));
}

/* at the end of a step */
/* When nothing own is under way: if its incarnation is limited, and it may write, a new one.  In a
 * step that must write nothing that is left to the next tick. */
static enum err node_accept_go_on(struct node *n, const struct event *ev)
{
	bool may_write = n->may_journal;

	(void)ev;
	if (write_state_is_started(&n->write) && node_accept_is_apart(n) && may_write) {
		enum err e = node_roster_join_heads(n);
		node_accept_look(n);
		if (e)
			return e;
	}
	may_write = may_write && !write_state_is_full(&n->write);
	if (node_accept_is_limited(n) && log_own_shown(n->log))
		node_accept_look(n); /* a version was sealed that is not accepted */
	if (may_write && has_forked(n))
		return go_on_from_fork(n);
	if (under_way(n))
		return ERR_OK;
	if (log_own_done(n->log))
		node_accept_look(n);
	if (!may_write || !limited_due(n))
		return ERR_OK;
	struct hash head;
	enum err e = ERR_OK;
	roster_head(n->roster, &head);
	if (roster_limit(n->roster, &n->config.device.pub, &head, 0) != UINT64_MAX)
		e = node_roster_join_heads(n); /* no record knows of all that limits this device */
	else
		e = node_begin_incarnation(n);
	node_accept_look(n);
	return e;
}

static uint64_t deadline(const struct node *n)
{
	if (n->write.cuts_due && !must_wait(n))
		return 0;
	return write_state_is_started(&n->write) && node_accept_due(n) ? 0 : UINT64_MAX;
}

static void check(struct node *n)
{
	assert(!node_begun(n) || log_current(n->log)); /* I1 */
}

const struct part node_start_part = {
	PART_STATE(start),        .waits_for = DOUBT_UNSETTLED,
	.begin_step = begin_step, .end_step = node_accept_go_on,
	.deadline = deadline,     .check = check,
};
