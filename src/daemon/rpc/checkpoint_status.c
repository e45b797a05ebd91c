// SPDX-License-Identifier: MIT
/* checkpoint_status.c - see checkpoint_status.h.  The names of states are part of the interface. */
#include "daemon/rpc/checkpoint_status.h"
#include "base/hash.h"
#include "os/clock.h"
#include "os/field.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/agree/purge_wait.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/load/node_backfill.h"
#include "replica/parts/load/node_rescue.h"
#include "replica/parts/peers/node_rules.h"

/*
 * Return true if a checkpoint was requested, but cannot begin because no member is connected. After
 * a start, the replica stays idle and names no blocker until it has heard from a member.
 */
static bool is_isolated(struct node *n, const struct checkpoint_status *s)
{
	return s->has_request && s->activity == CHECKPOINT_IDLE && !node_has_member_session(n);
}

static bool next_member(struct node *n, const struct checkpoint_status *s, uint32_t *cursor,
			struct checkpoint_member *ret)
{
	if (!node_checkpoint_next_member(n, cursor, ret))
		return false;
	if (!ret->blocker && !ret->is_self && is_isolated(n, s))
		ret->blocker = BLOCKER_NO_ACK;
	return true;
}

static json_t *blockers_json(struct node *n, const struct checkpoint_status *s)
{
	static const char *const reasons[] = {[BLOCKER_OLD_VERSION] = "too_old",
					      [BLOCKER_NO_ACK] = "no_acknowledgement",
					      [BLOCKER_NO_APPROVAL] = "not_verified",
					      [BLOCKER_MISMATCH] = "mismatch",
					      [BLOCKER_NOT_ADOPTED] = "not_adopted"};
	struct checkpoint_member m;
	char id[2 * sizeof(m.device.b) + 1];
	json_t *list = json_array();

	for (uint32_t cursor = 0; next_member(n, s, &cursor, &m);) {
		if (!m.blocker)
			continue;
		ids_hex(BYTES_OF(m.device.b), id);
		(void)json_array_append_new(
			list, json_pack("{s:s, s:s, s:b, s:b, s:s, s:o*}", "name", m.name, "device",
					id, "self", m.is_self, "connected", m.is_connected, "why",
					reasons[m.blocker], "delays_purge",
					m.delays_purge ? json_true() : NULL));
	}
	return list;
}

static bool awaits_history(const struct backfill_status *backfill)
{
	return backfill->is_fetching ||
	       (backfill->is_incomplete && (!backfill->has_own || backfill->is_partial));
}

bool checkpoint_status_awaits_history(const struct node *n)
{
	struct backfill_status backfill;

	node_backfill_status(n, &backfill);
	return awaits_history(&backfill);
}

static const char *history_state(const struct backfill_status *backfill)
{
	if (awaits_history(backfill))
		return backfill->is_fetching ? "fetching" : "waiting";
	return backfill->is_partial ? "partial" : "complete";
}

/* Describe what is left to do after a checkpoint has been loaded. */
static json_t *aftermath_json(struct node *n)
{
	struct backfill_status backfill;
	struct rescue_status rescue;

	node_backfill_status(n, &backfill);
	node_rescue_status(n, &rescue);
	return json_pack("{s:b, s:s, s:I, s:b, s:I, s:b}", "rebuilding", !node_settled(n),
			 "history", history_state(&backfill), "history_start_ms",
			 (json_int_t)backfill.start_ms, "awaits_members", backfill.awaits_members,
			 "saved_edits", (json_int_t)rescue.unwritten, "saved_edits_blocked",
			 rescue.unwritten && rescue.needs_write_access);
}

static json_t *delayed_purge_json(struct node *n)
{
	struct purge_wait wait;
	char id[2 * sizeof(wait.author.b) + 1], name[MEMBER_NAME_MAX + 1];

	if (!purge_wait_status(n, &wait))
		return NULL;
	ids_hex(BYTES_OF(wait.author.b), id);
	node_display_name(n, &wait.author, name);
	return json_pack("{s:o*, s:s, s:I, s:I}", "name", json_string(name), "device", id, "files",
			 (json_int_t)wait.files, "until_ms", (json_int_t)wait.until_ms);
}

json_t *checkpoint_status_json(struct host *h)
{
	static const char *const activities[] = {
		[CHECKPOINT_IDLE] = "idle",
		[CHECKPOINT_AWAITS_ACKS] = "awaits_acknowledgements",
		[CHECKPOINT_MAKING] = "making",
		[CHECKPOINT_AWAITS_APPROVAL] = "awaits_verification",
		[CHECKPOINT_FETCHING] = "fetching",
		[CHECKPOINT_VERIFYING] = "verifying",
		[CHECKPOINT_AWAITS_DECISION] = "awaits_decision",
		[CHECKPOINT_DELAYS_PURGE] = "delays_purge",
		[CHECKPOINT_LOADING] = "loading"};
	struct node_rules_report rules;
	struct checkpoint_status s;

	host_lock(h);
	struct node *n = host_node(h);

	node_checkpoint_status(n, &s);
	node_rules_report(n, clock_usec(), &rules);
	const uint64_t floor = node_floor_number(n);
	json_t *blockers = blockers_json(n, &s), *aftermath = aftermath_json(n);
	json_t *delayed = delayed_purge_json(n);

	host_unlock(h);
	json_t *object =
		json_pack("{s:b, s:b, s:s, s:b, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:o}", "enabled",
			  s.is_enabled, "required", (rules.needed & RULE_CHECKPOINTS) != 0,
			  "activity", activities[s.activity], "loading", s.is_behind, "latest",
			  (json_int_t)s.base, "latest_ms", (json_int_t)s.base_ms, "latest_bytes",
			  (json_int_t)s.base_bytes, "truncated", (json_int_t)floor, "log_bytes",
			  (json_int_t)s.log_bytes, "fetched_bytes", (json_int_t)s.done,
			  "total_bytes", (json_int_t)s.total, "blockers", blockers);

	(void)json_object_update_new(object, aftermath);
	field_set(object, "delayed_purge", delayed);
	field_set_flag(object, "needs_space", s.is_behind && host_health(h).disk_full);
	return object;
}

struct delays {
	uint64_t waiting, blocking; /* members */
};

static struct delays count_delays(struct node *n, const struct checkpoint_status *s)
{
	struct delays count = {0};
	struct checkpoint_member m;

	for (uint32_t cursor = 0; next_member(n, s, &cursor, &m);) {
		if (m.blocker == BLOCKER_OLD_VERSION || m.blocker == BLOCKER_MISMATCH ||
		    m.delays_purge || (m.blocker && m.is_silent))
			count.blocking++;
		else if (m.blocker)
			count.waiting++;
	}
	return count;
}

enum checkpoint_progress checkpoint_status_progress(struct host *h, uint32_t *ret_mark)
{
	struct checkpoint_status s;

	host_lock(h);
	struct node *n = host_node(h);

	node_checkpoint_status(n, &s);
	const struct delays delays = count_delays(n, &s);
	const bool is_truncating = node_floor_is_busy(n) || s.has_spare_rows;
	const uint64_t floor = node_floor_number(n);

	host_unlock(h);
	const uint64_t state[] = {s.activity, s.base, s.candidate, s.done, floor, delays.waiting};

	*ret_mark = (uint32_t)hash_xxh((struct bytes){(const uint8_t *)state, sizeof(state)}, 0);
	if (is_truncating || s.activity == CHECKPOINT_MAKING || s.activity == CHECKPOINT_VERIFYING)
		return CHECKPOINT_PROGRESS_WORKING;
	if (!s.is_enabled || delays.blocking || s.activity == CHECKPOINT_AWAITS_DECISION ||
	    s.activity == CHECKPOINT_DELAYS_PURGE)
		return CHECKPOINT_PROGRESS_BLOCKED;
	return s.has_request || (delays.waiting && floor < s.base) ? CHECKPOINT_PROGRESS_WAITING
								   : CHECKPOINT_PROGRESS_DONE;
}
