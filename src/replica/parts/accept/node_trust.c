// SPDX-License-Identifier: MIT
/* node_trust.c - see node_trust.h */
#include "replica/parts/accept/node_trust.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/core/core.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/retention/history_gap.h"

bool node_trust_doubts(const struct node *n, unsigned doubts)
{
	return ((doubts & DOUBT_STARTING) && !write_state_is_started(&n->write)) ||
	       ((doubts & DOUBT_UNSETTLED) && !node_settled(n)) ||
	       ((doubts & DOUBT_DRAFTS_UNCUT) && n->write.cuts_due) ||
	       ((doubts & DOUBT_OWN_HIDDEN) && node_accept_is_limited(n) &&
		outbox_count(n->outbox)) ||
	       ((doubts & DOUBT_LOG_PARTIAL) &&
		(log_partial(n->log) || log_fork_pending(n->log))) ||
	       ((doubts & DOUBT_LOADING) && log_base_is_ahead(n->log)) ||
	       ((doubts & DOUBT_BEHIND) && n->up->is_behind(n)) ||
	       ((doubts & DOUBT_FLOOR_MOVING) && !node_floor_is_settled(n)) ||
	       ((doubts & DOUBT_LOAD_UNSAVED) && node_floor_is_loaded(n)) ||
	       ((doubts & DOUBT_PURGE_UNSAVED) && !node_purge_is_ready(n)) ||
	       ((doubts & DOUBT_HISTORY_DROPPED) && node_purge_drops_history(n)) ||
	       ((doubts & DOUBT_HISTORY_MISSING) && history_gap_is_open(n->kv));
}
