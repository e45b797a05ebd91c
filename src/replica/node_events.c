// SPDX-License-Identifier: MIT
/*
 * node_events.c - the event table
 *
 * One row for each kind of event gives its handler, whether it writes to the journal, how much it
 * may write, and how to free it.  To add an event, add its kind to step/event.h and its row here.
 * test_events fails if a row is missing.
 *
 * The caller reserves the journal space before the step, because a step cannot be undone.  An event
 * that does not write needs no space, so it also runs on a full disk.
 *
 * Most handlers are in the node_*.c file of their subject.  The handlers in this file only pass an
 * event on to one or more modules.
 */
#include "replica/node_events.h"
#include "codec/thinning_wire.h"
#include "replica/content/appends.h"
#include "replica/content/early.h"
#include "replica/content/first_versions.h"
#include "replica/content/flushed.h"
#include "replica/content/follow.h"
#include "replica/content/waiting_drafts.h"
#include "replica/node_impl.h"
#include "replica/node_parts.h"
#include "replica/parts/accept/node_guard.h"
#include "replica/parts/accept/node_publish.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/copies/node_loss.h"
#include "replica/parts/fs/node_git.h"
#include "replica/parts/fs/node_probe.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_exposure.h"
#include "replica/parts/gc/node_lists.h"
#include "replica/parts/keeping/node_contact.h"
#include "replica/parts/keeping/node_drafts.h"
#include "replica/parts/keeping/node_evict.h"
#include "replica/parts/keeping/node_helpers.h"
#include "replica/parts/keeping/node_receipts.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/parts/keeping/node_vouch.h"
#include "replica/parts/load/node_backfill.h"
#include "replica/parts/load/node_floor_raise.h"
#include "replica/parts/load/node_purge_run.h"
#include "replica/parts/peers/node_import.h"
#include "replica/parts/peers/node_owner.h"
#include "replica/parts/peers/node_people.h"
#include "replica/parts/peers/node_rules.h"
#include "replica/parts/replay/node_tree.h"
#include <stdlib.h>

/* Journal space in bytes. */
#define NEVER_WRITES 0
#define ROOM_STEP (16u << 10) /* an ordinary step */
/* A step that adds data reserves more than it needs, so that removals work on a full disk. */
#define ROOM_WRITE (256u << 10)
#define ROOM_COMMIT (2 * ROOM_WRITE) /* a step that may commit many drafts */
/* A new roster record may make this device distribute keys. */
#define ROOM_ROSTER (ROOM_STEP + NODE_KEYS_AT_ONCE * NODE_KEY_BYTES)
#define ROOM_KEEP (ROOM_ROSTER + NODE_PARTS_MAX * NODE_KEY_BYTES) /* a record for each part */
#define ROOM_PER_PIECE 256

struct event_type {
	/* Handle the event.  The handler frees what the event owns, also after an error. */
	enum err (*handle)(struct node *n, struct event *ev);
	/* The journal space that every event of this kind needs, or NEVER_WRITES. */
	size_t room;
	/* Optional: return the space that this event needs in addition. */
	size_t (*extra_room)(const struct node *n, const struct event *ev);
	/* Optional: return true if this event does not write, although its kind does. */
	bool (*skips_journal)(const struct event *ev);
	/* Optional: free what the event owns, if it is never handled. */
	void (*drop)(struct event *ev);
};

/* ---- handlers ---- */

static enum err on_unknown(struct node *n, struct event *ev)
{
	(void)n;
	(void)ev;
	return fail(ERR_INVAL);
}

static enum err on_read(struct node *n, struct event *ev)
{
	return reads_read(n->reads, &n->step, ev);
}

static enum err on_read_cancel(struct node *n, struct event *ev)
{
	reads_cancel(n->reads, ev->read.tag);
	return ERR_OK;
}

static enum err on_flush(struct node *n, struct event *ev)
{
	flushed_mark(n->content, ev->file.file);
	return ERR_OK;
}

static enum err on_remind(struct node *n, struct event *ev)
{
	(void)ev;
	node_clock_tell_again(n);
	return ERR_OK;
}

static enum err on_follow(struct node *n, struct event *ev)
{
	return follow_step(n->content, ev);
}

static enum err on_load(struct node *n, struct event *ev)
{
	return content_load_version(n->content, ev);
}

static enum err on_cut(struct node *n, struct event *ev)
{
	(void)ev;
	return node_publish_all(n);
}

static enum err on_flush_appends(struct node *n, struct event *ev)
{
	(void)ev;
	appends_flush(n->appends, n->now);
	return first_versions_hurry(n->content, &n->step);
}

static enum err on_history(struct node *n, struct event *ev)
{
	int64_t start_ms = INT64_MAX;

	if (ev->peer != NODE_IMPORT_PEER && thinning_wire_matches(ev->body))
		return node_exposure_on_message(n, ev);
	if (ev->peer != NODE_IMPORT_PEER)
		return node_backfill_on_message(n, ev);
	const enum err e = node_import_history(n, ev->body, &start_ms);

	return e ? e : node_backfill_imported(n, start_ms);
}

static enum err on_keep_message(struct node *n, struct event *ev)
{
	if (ev->keep_message->type >= WIRE_RECEIPT_ASK)
		return node_receipts_on_message(n, ev);
	return ev->keep_message->type >= WIRE_STORE_CHECK ? node_contact_on_message(n, ev)
							  : node_helpers_on_message(n, ev);
}

static enum err on_search(struct node *n, struct event *ev)
{
	reads_set_searching(n->reads, &n->step, ev->is_search_promising);
	return ERR_OK;
}

static enum err on_display_name(struct node *n, struct event *ev)
{
	return node_identity_rename(n, ev->display_name);
}

static enum err on_expire_drafts(struct node *n, struct event *ev)
{
	(void)ev;
	return content_expire_drafts(n->content, &n->step);
}

static enum err on_discard_draft(struct node *n, struct event *ev)
{
	return waiting_drafts_discard(n->content, &n->step, ev->draft);
}

/* A peer that has loaded a checkpoint may have dropped a bundle that waits here, and the bundles
 * that it waits for.  A new report announces the load, and follows the peer's new vector. */
static enum err on_checkpoint(struct node *n, struct event *ev)
{
	if (spread_find(n->spread, ev->peer))
		node_net_drop_unheld(n);
	return node_checkpoint_on_message(n, ev);
}

static enum err on_sealed(struct node *n, struct event *ev)
{
	if (ev->sealed.err == ERR_NOSPC && n->config.keep_ms == 1) /* there is no history */
		content_expire_draft(n->content, ev->sealed.work);
	enum err e = early_sealed(n->content, &n->step, ev);

	if (e != ERR_NOENT) /* No helper is told of the blocks of an uncommitted draft. */
		return e ? e : node_drafts_sealed(n, ev);
	e = content_ingest_imported(n->content, &n->step, ev);
	if (e == ERR_NOENT)
		e = content_database_sealed(n->databases, &n->step, ev);
	return e ? e : node_pieces_sealed(n, ev);
}

static enum err on_bundle_sealed(struct node *n, struct event *ev)
{
	struct bytes raw = {ev->bundle_sealed.take_raw, ev->bundle_sealed.len};
	enum err e = outbox_sealed(n->outbox, &n->step, ev->bundle_sealed.err, raw);

	free(ev->bundle_sealed.take_raw);
	if (node_accept_is_limited(n) || log_stray(n->log))
		node_accept_look(n);
	if (!e)
		e = node_net_apply_waiting(n);
	if (log_stray(n->log) && node_settled(n))
		node_accept_look(n);
	return e;
}

static enum err on_start(struct node *n, struct event *ev)
{
	if (!node_tree_load_changes(n))
		node_tree_track_changes(n);
	const enum err e = part_start_all(n);

	write_state_set_moved(&n->write, ev->start.moved);
	node_dial_all(n);
	return e ? e : node_net_begin(n);
}

static enum err on_tick(struct node *n, struct event *ev)
{
	(void)ev;
	return part_tick_all(n, node_parts_tick_order);
}

/* ---- journal space ---- */

/* Return the space for bundles that wait for their causes and may be applied in this step. */
static size_t waiting_room(const struct node *n)
{
	return log_waiting(n->log) ? NODE_APPLY_BYTES_MAX + BUNDLE_BYTES_MAX : 0;
}

static size_t xattr_room(const struct node *n, const struct event *ev)
{
	(void)n;
	return ev->xattr.value.len;
}

static size_t piece_room(const struct node *n, const struct event *ev)
{
	(void)n;
	return ev->piece.plain.len;
}

static size_t roster_room(const struct node *n, const struct event *ev)
{
	return 2 * (ev->message.bytes.len + node_net_unverified_bytes(n, ev->peer));
}

static size_t body_room(const struct node *n, const struct event *ev)
{
	(void)n;
	return 2 * ev->body.len;
}

static size_t bundle_room(const struct node *n, const struct event *ev)
{
	return ev->bundle.take->raw_len + waiting_room(n);
}

static size_t bundle_sealed_room(const struct node *n, const struct event *ev)
{
	return ev->bundle_sealed.len + waiting_room(n);
}

static size_t tick_room(const struct node *n, const struct event *ev)
{
	(void)ev;
	return waiting_room(n) + part_room_all(n);
}

static size_t sealed_room(const struct node *n, const struct event *ev)
{
	size_t room = ev->sealed.manifest.len;

	(void)n;
	for (uint32_t k = 0; k < ev->sealed.pieces_count; k++)
		room += ROOM_PER_PIECE + ev->sealed.pieces[k].plain.len;
	return room;
}

static bool release_on_full_disk(const struct event *ev)
{
	return ev->file.full;
}

static bool sidecar_only_notes(const struct event *ev)
{
	return ev->sidecar.what != SIDECAR_ADOPT;
}

static bool is_no_checkpoint_data(const struct event *ev)
{
	return !ev->body.len ||
	       (ev->body.at[0] != CHECKPOINT_HEAD && ev->body.at[0] != CHECKPOINT_PART);
}

static bool tick_on_full_disk(const struct event *ev)
{
	return ev->tick.full;
}

static bool bundle_sealing_failed(const struct event *ev)
{
	return ev->bundle_sealed.err != ERR_OK;
}

/* ---- destructors ---- */

static void drop_bundle(struct event *ev)
{
	bundle_free(ev->bundle.take);
}

static void drop_sealed_bundle(struct event *ev)
{
	free(ev->bundle_sealed.take_raw);
}

static void drop_vector(struct event *ev)
{
	vector_unref(ev->vector.take_applied);
}

/* ---- the table ---- */

static const struct event_type types[] = {
	/* operations on the tree */
	[EV_MAKE] = {node_local_on_tree, .room = ROOM_WRITE},
	[EV_UNLINK] = {node_local_on_tree, .room = ROOM_STEP},
	[EV_RMDIR] = {node_local_on_tree, .room = ROOM_STEP},
	[EV_RENAME] = {node_local_on_tree, .room = ROOM_STEP},
	[EV_LINK] = {node_local_on_tree, .room = ROOM_WRITE},
	[EV_SETATTR] = {node_local_on_tree, .room = ROOM_STEP},
	[EV_XATTR] = {node_local_on_tree, .room = ROOM_WRITE, .extra_room = xattr_room},
	[EV_SETTLE] = {node_local_on_tree, .room = ROOM_WRITE},
	[EV_RESTORE] = {node_local_on_tree, .room = ROOM_WRITE},
	[EV_REDO] = {node_local_on_tree, .room = ROOM_WRITE},
	/* operations on contents */
	[EV_OPEN] = {node_local_on_open, .room = ROOM_STEP},
	[EV_USE] = {node_keep_on_use, .room = ROOM_STEP},
	[EV_PART_READ] = {node_probe_on_part_read, .room = NEVER_WRITES},
	[EV_RELEASE] = {node_local_on_release, .room = ROOM_STEP,
			.skips_journal = release_on_full_disk},
	[EV_WRITE] = {node_local_on_write, .room = ROOM_WRITE},
	[EV_FLUSH] = {on_flush, .room = NEVER_WRITES},
	[EV_TRUNCATE] = {node_local_on_truncate, .room = ROOM_WRITE},
	[EV_ZERO] = {node_local_on_zero, .room = ROOM_WRITE},
	[EV_COPY] = {node_local_on_copy, .room = ROOM_WRITE},
	[EV_SIDECAR] = {node_local_on_sidecar, .room = ROOM_WRITE,
			.skips_journal = sidecar_only_notes},
	[EV_RESERVE] = {node_notes_reserve, .room = NEVER_WRITES},
	[EV_ACCESS] = {node_notes_access, .room = NEVER_WRITES},
	[EV_READ] = {on_read, .room = NEVER_WRITES},
	[EV_READ_CANCEL] = {on_read_cancel, .room = NEVER_WRITES},
	[EV_EXITED] = {node_local_on_exited, .room = NEVER_WRITES},
	[EV_IGNORING] = {node_local_on_ignoring, .room = NEVER_WRITES},
	[EV_FOLLOW] = {on_follow, .room = NEVER_WRITES},
	/* completions */
	[EV_SEALED] = {on_sealed, .room = ROOM_STEP, .extra_room = sealed_room},
	[EV_BUNDLE_SEALED] = {on_bundle_sealed, .room = ROOM_STEP, .extra_room = bundle_sealed_room,
			      .skips_journal = bundle_sealing_failed, .drop = drop_sealed_bundle},
	[EV_PIECE] = {node_pieces_came, .room = ROOM_STEP, .extra_room = piece_room},
	[EV_STREAMED] = {node_pieces_streamed, .room = NEVER_WRITES},
	[EV_WRONG_PIECE] = {node_pieces_wrong, .room = NEVER_WRITES},
	/* network */
	[EV_UP] = {node_net_on_up, .room = NEVER_WRITES},
	[EV_FEATURES] = {node_rules_on_features, .room = NEVER_WRITES},
	[EV_DOWN] = {node_net_on_down, .room = NEVER_WRITES},
	[EV_ROSTER] = {node_net_on_roster, .room = ROOM_ROSTER, .extra_room = roster_room},
	[EV_HEADS] = {node_net_on_heads, .room = NEVER_WRITES},
	[EV_CARDS] = {node_cards_on_message, .room = NEVER_WRITES},
	/* node_room() has the one case in which a vector does write. */
	[EV_VECTOR] = {node_net_on_vector, .room = NEVER_WRITES, .drop = drop_vector},
	[EV_GOSSIP] = {node_net_on_gossip, .room = NEVER_WRITES},
	[EV_ACK] = {node_tidy_ack, .room = NEVER_WRITES},
	[EV_CLOCK] = {node_clock_on_clock, .room = NEVER_WRITES},
	[EV_BLOCK_LIST] = {node_lists_on_message, .room = NEVER_WRITES},
	[EV_KEEP_MESSAGE] = {on_keep_message, .room = NEVER_WRITES},
	[EV_CHECKPOINT] = {on_checkpoint, .room = ROOM_STEP, .extra_room = body_room,
			   .skips_journal = is_no_checkpoint_data},
	[EV_HISTORY] = {on_history, .room = ROOM_STEP, .extra_room = body_room},
	[EV_BUNDLE] = {node_net_on_bundle, .room = ROOM_WRITE, .extra_room = bundle_room,
		       .drop = drop_bundle},
	[EV_JOIN] = {node_rules_on_join, .room = ROOM_ROSTER},
	[EV_REFUSE] = {node_net_on_refuse, .room = ROOM_STEP},
	[EV_WANT] = {node_net_on_names, .room = NEVER_WRITES},
	[EV_NEED] = {node_net_on_names, .room = NEVER_WRITES},
	[EV_NO] = {node_net_on_names, .room = NEVER_WRITES},
	[EV_CANCEL] = {node_net_on_names, .room = NEVER_WRITES},
	[EV_OFFER] = {node_net_on_names, .room = NEVER_WRITES},
	[EV_LACK] = {node_net_on_names, .room = NEVER_WRITES},
	[EV_BLOCK_STATE] = {node_net_on_names, .room = NEVER_WRITES},
	[EV_PATCH] = {node_pieces_on_patch, .room = NEVER_WRITES},
	[EV_FORWARD] = {node_net_on_names, .room = NEVER_WRITES},
	/* requests of the daemon */
	[EV_START] = {on_start, .room = ROOM_COMMIT},
	[EV_CUT] = {on_cut, .room = ROOM_COMMIT},
	[EV_FLUSH_APPENDS] = {on_flush_appends, .room = NEVER_WRITES},
	[EV_REMIND] = {on_remind, .room = NEVER_WRITES},
	[EV_INVITE] = {node_people_on_invite, .room = ROOM_ROSTER},
	[EV_ADMIT] = {node_net_on_admit, .room = ROOM_ROSTER},
	[EV_OWNER] = {node_owner_on_request, .room = 2 * ROOM_ROSTER + MEMBER_BYTES_MAX},
	[EV_ADDR] = {node_cards_on_addr, .room = ROOM_ROSTER},
	[EV_LOAD_CARDS] = {node_cards_on_load, .room = NEVER_WRITES},
	[EV_FETCH] = {node_keep_on_hold, .room = NEVER_WRITES},
	[EV_PIN] = {node_keep_on_hold, .room = ROOM_STEP},
	[EV_KEEP] = {node_keep_on_hold, .room = ROOM_KEEP},
	[EV_COPIES] = {node_keep_on_copies, .room = ROOM_ROSTER},
	[EV_KEEP_HELPER] = {node_keep_on_helper, .room = ROOM_ROSTER},
	[EV_REPLACED] = {node_contact_on_replaced, .room = NEVER_WRITES},
	[EV_SEARCH] = {on_search, .room = NEVER_WRITES},
	[EV_DISTRUST] = {node_contact_on_distrust, .room = NEVER_WRITES},
	[EV_EVICT] = {node_evict_on_event, .room = NEVER_WRITES},
	[EV_COLLECT] = {node_collect_on_event, .room = NEVER_WRITES},
	[EV_EXPIRE_DRAFTS] = {on_expire_drafts, .room = NEVER_WRITES},
	[EV_DISCARD_DRAFT] = {on_discard_draft, .room = ROOM_STEP},
	[EV_COLLECT_HELPERS] = {node_lists_on_collect, .room = NEVER_WRITES},
	[EV_LOSS] = {node_loss_on_event, .room = NEVER_WRITES},
	[EV_LOAD] = {on_load, .room = NEVER_WRITES},
	[EV_DAMAGED] = {node_keep_on_damaged, .room = NEVER_WRITES},
	[EV_HEAL] = {node_keep_on_heal, .room = NEVER_WRITES},
	[EV_CHECK_KEEPERS] = {node_contact_on_check, .room = NEVER_WRITES},
	[EV_STORE_CHECKED] = {node_stores_on_checked, .room = NEVER_WRITES},
	[EV_BLOCKS_READ] = {node_vouch_on_read, .room = NEVER_WRITES},
	[EV_POLICY] = {node_keep_on_policy, .room = NEVER_WRITES},
	[EV_GIT] = {node_git_on_event, .room = ROOM_WRITE},
	[EV_DECIDE] = {node_guard_on_decide, .room = ROOM_COMMIT},
	[EV_DISPLAY_NAME] = {on_display_name, .room = ROOM_ROSTER},
	[EV_TRUNCATE_LOGS] = {node_floor_raise_on_event, .room = NEVER_WRITES},
	[EV_PURGE] = {node_purge_run_on_event, .room = ROOM_COMMIT},
	[EV_TICK] = {on_tick, .room = ROOM_COMMIT, .extra_room = tick_room,
		     .skips_journal = tick_on_full_disk},
};
static_assert(ARRAY_LEN(types) == EVENT_KINDS, "the table ends with the last kind");

bool node_events_has_row(enum event_kind kind)
{
	return (size_t)kind < ARRAY_LEN(types) && types[kind].handle;
}

static const struct event_type *type_of(const struct event *ev)
{
	static const struct event_type unknown = {on_unknown, .room = ROOM_STEP};

	return node_events_has_row(ev->kind) ? &types[ev->kind] : &unknown;
}

bool node_events_writes(const struct event *ev)
{
	const struct event_type *type = type_of(ev);

	if (type->room == NEVER_WRITES)
		return false;
	return !type->skips_journal || !type->skips_journal(ev);
}

enum err node_events_handle(struct node *n, struct event *ev)
{
	return type_of(ev)->handle(n, ev);
}

size_t node_room(const struct node *n, const struct event *ev)
{
	const struct event_type *type = type_of(ev);

	/* A vector writes only if it shows that this store is outdated: an incarnation begins. */
	if (node_accept_outlived(n, node_net_own_bundles_claimed(n, ev)))
		return ROOM_STEP;
	if (!node_events_writes(ev))
		return 0;
	size_t room = type->room;
	if (type->extra_room)
		room += type->extra_room(n, ev);
	if (n->write.cuts_due) /* any step that writes first commits the drafts that a crash left */
		room += ROOM_COMMIT;
	return room;
}

void node_drop_event(struct event *ev)
{
	const struct event_type *type = type_of(ev);

	if (type->drop)
		type->drop(ev);
}
