// SPDX-License-Identifier: MIT
/* node_parts.c - the parts of a replica, in the order in which their hooks are called */
#include "replica/node_parts.h"
#include "replica/node_impl.h"
#include "replica/parts/accept/node_guard.h"
#include "replica/parts/accept/node_publish.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/copies/node_loss.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/fs/node_changes.h"
#include "replica/parts/fs/node_git.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_exposure.h"
#include "replica/parts/gc/node_heard.h"
#include "replica/parts/gc/node_late.h"
#include "replica/parts/gc/node_lists.h"
#include "replica/parts/gc/node_manifest.h"
#include "replica/parts/gc/node_notices.h"
#include "replica/parts/gc/node_thin_early.h"
#include "replica/parts/keeping/node_distrust.h"
#include "replica/parts/keeping/node_drafts.h"
#include "replica/parts/keeping/node_evict.h"
#include "replica/parts/keeping/node_helpers.h"
#include "replica/parts/keeping/node_receipts.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/parts/keeping/node_vouch.h"
#include "replica/parts/load/node_awaited.h"
#include "replica/parts/load/node_backfill.h"
#include "replica/parts/load/node_floor_raise.h"
#include "replica/parts/load/node_purge_run.h"
#include "replica/parts/load/node_rescue.h"
#include "replica/parts/peers/node_people.h"
#include "replica/parts/peers/node_rules.h"
#include "replica/parts/query/node_emptied.h"
#include "replica/parts/replay/node_floor_start.h"
#include "replica/parts/replay/node_rebuild.h"
#include "replica/parts/time/node_thin.h"

const struct part *const node_parts[] = {
	/* These have no work at the end of a step.  Each starts and is rebuilt before its users. */
	&node_roster_part, &node_floor_part, &node_floor_start_part, &node_purge_part,
	&node_compact_part, &node_manifest_part, &node_accept_part, &node_notes_part,
	&node_local_part, &node_git_part, &node_keep_history_part, &node_keep_part,
	&node_rules_part, &node_people_part, &node_distrust_part, &node_loss_part,
	/* Changes are reported first.  The clock sets the time before other parts begin a step. */
	&node_changes_part, &node_clock_part, &node_dates_part,
	/* Peers get roster records and notices before the cards and bundles that depend on them. */
	&node_net_roster_part, &node_cards_part, &node_notices_part, &node_net_part,
	&node_start_part, &node_publish_part,
	/* Blocks are requested once the space for them is known, and then served. */
	&node_heard_part, &node_stores_part, &node_contact_part, &node_vouch_part,
	&node_receipts_part, &node_cache_part, &node_evict_part, &node_thin_part, &node_pieces_part,
	&node_dial_part, &node_helpers_part, &node_pieces_supply_part, &node_lists_part,
	&node_drafts_part,
	/* Each of these reacts to the state of the ones before it. */
	&node_late_part, &node_guard_part, &node_checkpoint_part, &node_floor_raise_part,
	&node_rescue_part, &node_awaited_part, &node_backfill_part, &node_purge_run_part,
	/* These must see all that the step has done. */
	&node_tidy_part, &node_exposure_part, &node_thin_early_part, &node_collect_part,
	&node_rebuild_part, NULL};

const struct part *const node_parts_tick_order[] = {
	&node_pieces_part, &node_lists_part, &node_thin_early_part, &node_collect_part,
	&node_helpers_part, &node_publish_part,
	/* Waiting bundles are applied before anything is promised or acknowledged. */
	&node_net_part, &node_rules_part, &node_people_part, &node_cards_part, &node_clock_part,
	&node_guard_part, &node_evict_part, &node_keep_part, &node_tidy_part, &node_checkpoint_part,
	&node_floor_raise_part, &node_rescue_part, &node_awaited_part, &node_backfill_part,
	&node_purge_run_part, &node_local_part, NULL};

const struct upcalls node_parts_upcalls = {
	.add_record = node_net_add_own,
	.is_behind = node_checkpoint_is_behind,
	.acked = node_tidy_acked,
	.withholds = node_tidy_withholds,
	.current = node_keep_class,
	.keeper_state = node_cache_keeper_state,
	.forget_damage = node_keep_stored,
	.base_awaits_editors = node_base_awaits_editors,
	.limits = node_cache_limits,
	.find_lost = node_emptied_lost,
};
