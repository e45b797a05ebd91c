// SPDX-License-Identifier: MIT
/*
 * node_late.c - a returning device changes no file that the members may have freed
 *
 * Members free a version without waiting for an absent device only if its timestamp is
 * LIFETIME_ABSENT_MS old.  That device replays the changes in order, so it shows the version until
 * the next one arrives.  An edit would then refer to lost blocks, and a rename or a chmod could
 * make the version a file for good.
 *
 * A bundle is late if it arrives at nearly that age.  The rule: a file that late bundles have
 * written cannot be changed until this device has caught up.  Nor can the entries in conflict with
 * it, because a change to one gives the others permanent names (tree/write/pin.c).
 *
 * Every device that has freed a version holds the change that ended it, so the catch-up survives
 * the loss of its source.  The state is journaled as NODE_DATE_LATE, and a replay restores the
 * rows.
 *
 * A full keeper may free a version much sooner.  The same rule then covers the files that its
 * notice concerns (node_notices.h).
 *
 * Row: STATE_CONTACT device 'l' -> the time of the first late record of that author
 */
#include "replica/parts/gc/node_late.h"
#include "codec/hlc.h"
#include "replica/content/close_record.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/gc/node_heard.h"
#include "replica/parts/gc/node_notices.h"
#include "replica/parts/time/node_clock.h"
#include "replica/tree/write/pin.h"

#define LATE_MS (LIFETIME_ABSENT_MS - 7 * DAY_MS) /* clocks may differ */

static bool has_late_bundles(const struct node *n)
{
	return n->tree->dates.flags & NODE_DATE_LATE;
}

bool node_late_is_catching_up(const struct node *n)
{
	return has_late_bundles(n) || node_notices_is_behind(n);
}

/* ---- late bundles ---- */

/* Return the time of a bundle's oldest record if the bundle is new and late, or 0. */
static int64_t late_ms(struct node *n, const struct bundle *b, int64_t now_ms)
{
	int64_t ms = INT64_MAX;

	/* A close record does not count, because it brings no version.  Right after a start, a new
	 * one may have a timestamp from before the pause: see node_clock.c. */
	for (uint32_t k = 0; k < b->count; k++)
		if (!close_record_is(&b->records[k]))
			ms = MIN(ms, hlc_ms(b->records[k].t));
	if (ms > now_ms - LATE_MS) /* No member can have freed its versions yet. */
		return 0;
	if (device_equal(&b->head.device, &n->config.device.pub))
		return 0;
	if (!roster_find(n->roster, &b->head.device)) /* Its author is unknown. */
		return 0;
	if (vector_get(log_held(n->log), b->head.inc) >= b->head.seq) /* It is a duplicate. */
		return 0;
	/* A device that joins is not returning: the bundle is older than its admission. */
	if (node_clock_preceded(n->tree, (struct where){b->head.inc, b->head.seq}))
		return 0;
	const bool is_refused =
		roster_has(n->roster, &b->head.roster) &&
		roster_role_at(n->roster, &b->head.roster, &b->head.device) < ROLE_WRITER;

	return is_refused ? 0 : ms;
}

static void note_author(struct node *n, const struct device_id *author, int64_t ms)
{
	const int64_t first_ms = node_heard_get_row(n, author, CONTACT_LATE);

	if (ms && (!first_ms || ms < first_ms))
		node_heard_set_row(n, author, CONTACT_LATE, ms);
}

void node_late_replay(struct tree_state *tree, const struct bundle *b)
{
	if (tree == tree->node->tree && has_late_bundles(tree->node))
		note_author(tree->node, &b->head.device, late_ms(tree->node, b, tree->dates.ms));
}

static void begin_step(struct node *n, const struct event *ev)
{
	const struct clocks *c = node_clock_readings(n);
	int64_t now_ms = n->step.wall_ms;

	if (ev->kind != EV_BUNDLE)
		return;
	/* This device's clock may have stood still. */
	for (uint32_t k = 0; c->undecided && k < c->count; k++)
		now_ms = MAX(now_ms, c->up_ms + c->readings[k].offset_ms);
	const int64_t ms = late_ms(n, ev->bundle.take, now_ms);

	if (!ms)
		return;
	for (uint32_t k = 0; !has_late_bundles(n) && k < roster_count(n->roster); k++)
		node_heard_set_row(n, &roster_at(n->roster, k)->device, CONTACT_LATE, 0);
	note_author(n, &ev->bundle.take->head.device, ms);
	node_clock_note_late(n, true);
}

/* ---- catching up ---- */

/* Return true if this device has all bundles of a connected member.  NULL means any member. */
static bool has_all_of(struct node *n, const struct device_id *device)
{
	struct vector *held = log_told(n->log);
	bool has = false;

	for (uint32_t k = 0; !has && k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (device && !device_equal(&p->device, device))
			continue;
		has = p->greeted && vector_covers(held, p->theirs);
	}
	vector_unref(held);
	return has;
}

/* Return true if this device has all that an author has acknowledged since first_ms. */
static bool has_acknowledged_bundles(struct node *n, const struct device_id *author,
				     int64_t first_ms)
{
	struct ack ack;

	if (!stable_latest(n->stable, author, &ack))
		return false;
	const bool is_recent = hlc_ms(ack.t) >= first_ms;
	const bool is_held = vector_covers(log_held(n->log), ack.acked);
	const bool has_forked = log_fork_since(n->log, ack.acked); /* It may never be held. */

	ack_fini(&ack);
	return is_recent && (is_held || has_forked);
}

static bool has_caught_up(struct node *n, const struct roster_member *author, int64_t first_ms)
{
	if (core_is_alone(n)) /* No more bundles can arrive. */
		return true;
	if (!has_all_of(n, NULL))
		return false;
	if (author->role == ROLE_NONE) /* It has left, so any member's bundles must do. */
		return true;
	/* A peer may be halfway itself.  But the author of a freed version has its end. */
	if (has_all_of(n, &author->device))
		return true;
	/* No keeper can promise a tree that has a freed version. */
	if (keepers_with_all(n->keepers, log_applied(n->log)))
		return true;
	return has_acknowledged_bundles(n, &author->device, first_ms);
}

/* Return true if the tree shows the bundles that have arrived. */
static bool is_tree_current(struct node *n)
{
	if (!node_settled(n))
		return false;
	if (log_waiting(n->log)) /* Some wait for their causes. */
		return false;
	return !node_has_braked_log(n);
}

static void note_step(struct node *n, const struct event *ev)
{
	bool is_behind = false;

	(void)ev;
	if (!has_late_bundles(n))
		return;
	if (!n->may_journal) /* The end of the catch-up needs a journal entry. */
		return;
	if (!is_tree_current(n))
		return;
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);
		const int64_t first_ms = node_heard_get_row(n, &m->device, CONTACT_LATE);

		if (first_ms && has_caught_up(n, m, first_ms))
			node_heard_set_row(n, &m->device, CONTACT_LATE, 0);
		else
			is_behind |= first_ms != 0;
	}
	if (!is_behind)
		node_clock_note_late(n, false);
}

/* ---- the guard ---- */

static bool is_late(struct node *n, struct dot record, uint64_t t)
{
	struct device_id author;

	if (node_notices_cover(n, record))
		return true;
	if (!has_late_bundles(n)) /* The rows may be outdated. */
		return false;
	const int64_t first_ms = log_device(n->log, record.inc, &author)
					 ? node_heard_get_row(n, &author, CONTACT_LATE)
					 : 0;

	return first_ms && hlc_ms(t) >= first_ms;
}

/* Stored contents are no exception: a rename can bring back a later version of a removed file. */
static bool is_late_file(struct node *n, struct inode_id file)
{
	auto_inode row = {0};

	if (!cells_inode(n->view, file, &row) || row.type != TYPE_FILE)
		return false;
	for (uint32_t k = 0; k < row.heads_count; k++)
		if (is_late(n, row.heads[k].o.dot, row.heads[k].o.t))
			return true;
	return is_late(n, (struct dot){row.born.inc, row.id.op}, row.born.t);
}

static bool guards(struct node *n, const struct shown *entry)
{
	const struct bytes nominal = {entry->nominal, entry->nominal_len};
	struct op op = pin_begin(n->view, NULL);
	auto_list rivals = {0};
	struct shown winner;

	pin_derived(&op, entry->at, nominal, &rivals);
	for (uint32_t k = 0; k < rivals.count; k++)
		if (is_late_file(n, rivals.at[k].s.file))
			return true;
	if (is_late_file(n, entry->file))
		return true;
	return !view_lookup(n->view, entry->at, nominal, &winner) && is_late_file(n, winner.file);
}

bool node_late_guards_name(struct node *n, struct inode_id dir, struct bytes name)
{
	struct shown entry;

	return node_late_is_catching_up(n) && !view_lookup(n->view, dir, name, &entry) &&
	       guards(n, &entry);
}

bool node_late_guards_file(struct node *n, struct inode_id file)
{
	struct shown entry;

	if (!node_late_is_catching_up(n) || inode_none(file) || inode_equal(file, INODE_ROOT))
		return false;
	return view_find(n->view, file, &entry) ? is_late_file(n, file) : guards(n, &entry);
}

const struct part node_late_part = {.begin_step = begin_step, .note_step = note_step};
