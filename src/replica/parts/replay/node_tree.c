// SPDX-License-Identifier: MIT
/* node_tree.c - see node_tree.h */
#include "replica/parts/replay/node_tree.h"
#include "base/escape.h"
#include "codec/hlc.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_ctimes.h"
#include "replica/parts/accept/node_guard.h"
#include "replica/parts/accept/node_identity.h"
#include "replica/parts/accept/node_start.h"
#include "replica/parts/copies/node_loss.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/parts/load/node_awaited.h"
#include "replica/parts/replay/node_compact.h"
#include "replica/parts/time/node_clock.h"
#include "replica/tree/merge/recent.h"
#include "replica/tree/times.h"

/* ---- hooks ---- */

static struct where on_where(void *arg, struct dot dot)
{
	struct tree_state *tree = arg;

	return log_where(tree->log, dot);
}

static bool on_also(void *arg, struct dot dot, uint32_t k, struct where *ret)
{
	struct tree_state *tree = arg;

	return log_also(tree->log, dot, k, ret);
}

static bool on_line(void *arg, struct where a, struct where b)
{
	struct tree_state *tree = arg;

	return log_line(tree->log, a, b);
}

static bool on_has_record(void *arg, struct dot dot)
{
	struct tree_state *tree = arg;

	return tree->node->config.is_private || log_applied_dot(tree->log, dot) ||
	       outbox_has(tree->outbox, dot);
}

static int64_t on_wall(void *arg)
{
	const struct tree_state *tree = arg;

	return tree->step->wall_ms;
}

static bool on_unsealed(void *arg, struct inode_id inode, uint64_t t)
{
	struct tree_state *tree = arg;

	return content_unsealed(tree->node->content, inode, t);
}

static void on_touched(void *arg, struct inode_id id)
{
	const struct tree_state *tree = arg;

	if (tree->step->replaying)
		return;
	node_keep_touched(tree->node, id);
	node_loss_touched(tree->node, id);
}

static void on_omits_xattrs(void *arg, struct inode_id id, struct bytes name)
{
	struct tree_state *tree = arg;
	char text[160];

	if (inode_equal(id, tree->warned)) /* a rescue lists a directory for each of its files */
		return;
	tree->warned = id;
	(void)escape_text(name, text, sizeof(text));
	step_report(tree->step, true,
		    "a copy of \"%s\" cannot keep all extended attributes: they are too large",
		    text);
}

static bool on_author(void *tree, uint64_t inc, struct device_id *ret)
{
	return log_device(((struct tree_state *)tree)->log, inc, ret);
}

static void on_applied(void *arg, const struct record *r)
{
	const struct tree_state *tree = arg;

	node_ctimes_applied(arg, r);
	node_awaited_note(tree->node, r);
}

static bool build(struct tree_state *tree, struct kv *kv)
{
	const struct view_hooks view = {.arg = tree,
					.where = on_where,
					.line = on_line,
					.device = node_device,
					.changed = tree_state_changed,
					.now = node_clock_history_date,
					.also = on_also,
					.touched = on_touched,
					.arrived = node_clock_arrival,
					.wall = on_wall,
					.preceded = node_clock_preceded,
					.has_record = on_has_record,
					.author = on_author,
					.omits_xattrs = on_omits_xattrs,
					.applied = on_applied};
	const struct outbox_hooks outbox = {tree, on_unsealed};

	tree->view = view_new(kv, &view);
	tree->log = tree->view ? log_new(kv, tree->view, &tree->node->config.folder) : NULL;
	tree->outbox = tree->log ? outbox_new(kv, tree->view, tree->log, &outbox) : NULL;
	if (!tree->outbox)
		return false;
	/* STORED(0.1.0): the simulator makes the records of such a member in this way. */
	if (!(tree->node->config.rules & RULE_SEEN_REMOVAL))
		view_skip_discards(tree->view);
	if (tree->node->config.is_private)
		outbox_make_private(tree->outbox);
	node_accept_rules(tree);
	node_guard_watch(tree);
	return true;
}

struct tree_state *node_tree_new(struct node *n, struct kv *kv, struct step *step)
{
	struct tree_state *tree = calloc(1, sizeof(*tree));

	if (!tree)
		return NULL;
	tree->node = n;
	tree->step = step;
	if (build(tree, kv))
		return tree;
	node_tree_free(tree);
	return NULL;
}

void node_tree_free(struct tree_state *tree)
{
	if (!tree)
		return;
	outbox_free(tree->outbox);
	log_free(tree->log);
	view_free(tree->view);
	vector_unref(tree->dates.admission);
	free(tree->changes.at);
	free(tree);
}

/* ---- replay ---- */

/* Return true if a rebuild has got a bundle's changes from the base. */
static bool is_loaded(const struct tree_state *tree, struct bytes raw)
{
	struct bundle_head head = {0};

	if (!log_rebuilding(tree->log) || !log_base_number(tree->log))
		return false;
	const bool is = !bundle_decode(raw, &head) &&
			log_base_has(tree->log, (struct where){head.inc, head.seq});

	bundle_head_fini(&head);
	return is;
}

static enum err replay_bundle(struct tree_state *tree, const struct compact_entry *entry,
			      const struct bundle_opener *opener)
{
	struct bundle *b;

	if (is_loaded(tree, entry->body) ||
	    floor_replaces(node_floor_get(tree->node), entry->kind, entry->body, entry->at))
		return ERR_OK;
	const enum err e = opener->open(opener->arg, entry->body, &b);

	return e ? e : node_compact_replay_bundle(tree, entry, b);
}

/* In a rebuild, own records enter the tree with their bundles, as those of other devices do. */
static enum err replay_own(struct tree_state *tree, const struct compact_entry *entry,
			   const struct bundle_opener *opener)
{
	struct compact_entry published = {.kind = J_PUBLISHED};

	if (!log_rebuilding(tree->log))
		return outbox_replay_own(tree->outbox, entry->body, entry->at);
	const enum err e = outbox_went_out(tree->outbox, entry->body, &published.body);

	if (e)
		return e;
	published.at = entry->at + (size_t)(published.body.at - entry->body.at);
	return replay_bundle(tree, &published, opener);
}

/* STORED(0.1.0): the bundles that older versions made in a private replica are ignored, so it has
 * only one log. */
static enum err replay_inc(struct tree_state *tree, struct bytes body)
{
	if (!tree->node->config.is_private || !log_current(tree->log))
		return node_replay_inc(tree, body);
	return node_replay_life(tree, (struct bytes){body.at, MIN(body.len, sizeof(uint64_t))});
}

bool node_tree_has(enum journal_kind kind)
{
	return kind == J_RECORDS || kind == J_OWN || kind == J_BUNDLE || kind == J_HELD ||
	       kind == J_INC || kind == J_LIFE || kind == J_DATE || kind == J_PUBLISHED ||
	       kind == J_APPLIED || kind == J_SNAPSHOT;
}

enum err node_tree_replay(struct tree_state *tree, const struct compact_entry *entry,
			  const struct bundle_opener *opener)
{
	switch ((uint8_t)entry->kind) {
	case J_RECORDS:
		return outbox_replay(tree->outbox, entry->body);
	case J_OWN:
		return replay_own(tree, entry, opener);
	case J_PUBLISHED:
	case J_BUNDLE:
	case J_HELD:
		return replay_bundle(tree, entry, opener);
	case J_INC:
		return replay_inc(tree, entry->body);
	case J_LIFE:
		return node_replay_life(tree, entry->body);
	case J_DATE:
		return node_clock_replay_date(tree, entry->body);
	case J_APPLIED:
		outbox_make_private(tree->outbox); /* fsck does not know it in advance */
		return outbox_replay(tree->outbox, entry->body);
	default:
		assert(entry->kind == J_SNAPSHOT);
		return node_compact_replay_snapshot(tree, entry);
	}
}

/* ---- recent changes ---- */

/* The row has identify_tree() and recent_encode().  Any change makes it invalid, so it does no harm
 * after a crash, or after a release that does not know it has used the index. */
static const uint8_t recent_key[] = {TABLE_STATE, STATE_RECENT};

/* Append a hash of the bundles that the tree consists of.  Returns false if it has more. */
static bool identify_tree(struct node *n, struct wr *to)
{
	auto_wr applied = {0};
	struct hash digest;

	if (n->config.is_private || outbox_count(n->outbox))
		return false;
	vector_encode(&applied, log_applied(n->log));
	hash_blake(wr_view(&applied), &digest);
	wr_raw(to, digest.b, HASH_LEN);
	return !applied.bad && !to->bad;
}

enum err node_tree_save_changes(struct node *n)
{
	auto_wr row = {0};

	if (!identify_tree(n, &row) || !recent_encode(n->view, &row))
		return ERR_OK;
	return kv_put(n->kv, BYTES_OF(recent_key), wr_view(&row));
}

bool node_tree_load_changes(struct node *n)
{
	auto_wr tree = {0};
	struct bytes row;

	if (!identify_tree(n, &tree) || kv_get(n->kv, BYTES_OF(recent_key), &row))
		return false;
	if (!bytes_prefix(row, wr_view(&tree)))
		return false;
	return recent_decode(n->view, (struct bytes){row.at + tree.len, row.len - tree.len});
}

/* A change is dated no later than its arrival, plus the tolerance.  The logical clock covers a wall
 * clock that has gone back since. */
void node_tree_track_changes(struct node *n)
{
	const bool is_new = view_inodes(n->view) == 1 && !log_applied(n->log);
	const uint64_t t = core_timestamp(n);

	recent_start(n->view, is_new ? 0 : MAX(n->step.wall_ms, hlc_ms(t)) + TIMES_TOLERANCE_MS);
}
