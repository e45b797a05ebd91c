// SPDX-License-Identifier: MIT
/* node_tree.c - see node_tree.h */
#include "replica/node_tree.h"
#include "base/room.h"
#include "codec/hlc.h"
#include "replica/node_floor.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_base.h"
#include "replica/tree/merge/recent.h"
#include "replica/tree/times.h"

/* ---- hooks ---- */

void node_tree_changed(void *node, const struct change *c)
{
	struct node *n = node;

	if (n->step.replaying)
		return;
	struct change *p = room_for_one(n->changes, n->changes_count, &n->changes_room, sizeof(*p));
	if (!p) {
		n->changes_lost = true;
		return;
	}
	n->changes = p;
	n->changes[n->changes_count++] = *c;
}

static struct where on_where(void *arg, struct dot dot)
{
	struct node *n = arg;

	return log_where(n->log, dot);
}

static bool on_also(void *arg, struct dot dot, uint32_t k, struct where *ret)
{
	struct node *n = arg;

	return log_also(n->log, dot, k, ret);
}

static bool on_line(void *arg, struct where a, struct where b)
{
	struct node *n = arg;

	return log_line(n->log, a, b);
}

static bool on_has_record(void *arg, struct dot dot)
{
	struct node *n = arg;

	return n->config.is_private || log_applied_dot(n->log, dot) || outbox_has(n->outbox, dot);
}

static int64_t on_wall(void *arg)
{
	const struct node *n = arg;

	return n->step.wall_ms;
}

static bool on_unsealed(void *arg, struct inode_id inode, uint64_t t)
{
	struct node *n = arg;

	return content_unsealed(n->content, inode, t);
}

bool node_tree_init(struct node *n)
{
	const struct view_hooks view = {.arg = n,
					.where = on_where,
					.line = on_line,
					.device = node_device,
					.changed = node_tree_changed,
					.now = node_clock_history_date,
					.also = on_also,
					.touched = node_keep_touched,
					.arrived = node_clock_arrival,
					.wall = on_wall,
					.preceded = node_clock_preceded,
					.has_record = on_has_record};
	const struct outbox_hooks outbox = {n, on_unsealed, node_keep_ending};

	n->view = view_new(n->kv, &view);
	n->log = n->view ? log_new(n->kv, n->view, &n->config.folder) : NULL;
	n->outbox = n->log ? outbox_new(n->kv, n->view, n->log, &outbox) : NULL;
	if (!n->outbox)
		return false;
	if (!(n->config.rules & RULE_SEEN_REMOVAL))
		view_skip_discards(n->view);
	if (n->config.is_private)
		outbox_make_private(n->outbox);
	node_accept_rules(n);
	return true;
}

void node_tree_fini(struct node *n)
{
	outbox_free(n->outbox);
	log_free(n->log);
	view_free(n->view);
}

/* ---- replay ---- */

/* Return true if a rebuild has got a bundle's changes from the base. */
static bool is_loaded(const struct node *n, struct bytes raw)
{
	struct bundle_head head = {0};

	if (!log_rebuilding(n->log) || !log_base_number(n->log))
		return false;
	const bool is = !bundle_decode(raw, &head) &&
			log_base_has(n->log, (struct where){head.inc, head.seq});

	bundle_head_fini(&head);
	return is;
}

static enum err replay_bundle(struct node *n, const struct compact_entry *entry,
			      const struct bundle_opener *opener)
{
	struct bundle *b;

	if (is_loaded(n, entry->body) ||
	    floor_replaces(node_floor_get(n), entry->kind, entry->body, entry->at))
		return ERR_OK;
	const enum err e = opener->open(opener->arg, entry->body, &b);

	return e ? e : node_compact_replay_bundle(n, entry, b);
}

/* In a rebuild, own records enter the tree with their bundles, as those of other devices do. */
static enum err replay_own(struct node *n, const struct compact_entry *entry,
			   const struct bundle_opener *opener)
{
	struct compact_entry published = {.kind = J_PUBLISHED};

	if (!log_rebuilding(n->log))
		return outbox_replay_own(n->outbox, entry->body, entry->at);
	const enum err e = outbox_went_out(n->outbox, entry->body, &published.body);

	if (e)
		return e;
	published.at = entry->at + (size_t)(published.body.at - entry->body.at);
	return replay_bundle(n, &published, opener);
}

/* The bundles that older versions made in a private replica are ignored, so it has only one log. */
static enum err replay_inc(struct node *n, struct bytes body)
{
	if (!n->config.is_private || !log_current(n->log))
		return node_replay_inc(n, body);
	return node_replay_life(n, (struct bytes){body.at, MIN(body.len, sizeof(uint64_t))});
}

bool node_tree_has(enum journal_kind kind)
{
	return kind == J_RECORDS || kind == J_OWN || kind == J_BUNDLE || kind == J_HELD ||
	       kind == J_INC || kind == J_LIFE || kind == J_DATE || kind == J_PUBLISHED ||
	       kind == J_APPLIED || kind == J_SNAPSHOT;
}

enum err node_tree_replay(struct node *n, const struct compact_entry *entry,
			  const struct bundle_opener *opener)
{
	switch ((uint8_t)entry->kind) {
	case J_RECORDS:
		return outbox_replay(n->outbox, entry->body);
	case J_OWN:
		return replay_own(n, entry, opener);
	case J_PUBLISHED:
	case J_BUNDLE:
	case J_HELD:
		return replay_bundle(n, entry, opener);
	case J_INC:
		return replay_inc(n, entry->body);
	case J_LIFE:
		return node_replay_life(n, entry->body);
	case J_DATE:
		return node_clock_replay_date(n, entry->body);
	default:
		assert(entry->kind == J_SNAPSHOT || entry->kind == J_APPLIED);
		return node_compact_replay(n, entry);
	}
}

/* A change is dated no later than its arrival, plus the tolerance.  The logical clock covers a wall
 * clock that has gone back since. */
void node_tree_track_changes(struct node *n)
{
	const bool is_new = view_inodes(n->view) == 1 && !log_applied(n->log);
	uint64_t op, t;

	outbox_clock(n->outbox, &op, &t);
	recent_start(n->view, is_new ? 0 : MAX(n->step.wall_ms, hlc_ms(t)) + TIMES_TOLERANCE_MS);
}
