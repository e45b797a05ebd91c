// SPDX-License-Identifier: MIT
/* node_import.c - which roster records and bundles the replica holds: see node_import.h */
#include "replica/parts/peers/node_import.h"
#include "replica/checkpoint/checkpoints.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/time/node_thin.h"

#define IMPORT_WAITS_FOR DOUBT_UNSETTLED

bool node_import_has_record(const struct node *n, const struct hash *record)
{
	return roster_has(n->roster, record);
}

static bool is_held_at(struct log *log, struct where in, const struct bundle_tag *tag)
{
	const struct bundle_tag held = log_tag(log, in);

	return memcmp(&held, tag, sizeof(held)) == 0;
}

/* Return the number that a bundle would have in a branch.  Its seq is 0 if it cannot be there. */
static struct where in_branch(const struct log *log, const struct log_inc *branch, struct where in)
{
	const struct where root = floor_root(log, branch);

	return (struct where){branch->inc,
			      root.inc == in.inc && in.seq > root.seq ? in.seq - root.seq : 0};
}

bool node_import_has_bundle(const struct node *n, const struct bundle_head *head,
			    const struct hash *hash)
{
	const struct bundle_tag tag = bundle_tag_of(hash);
	const struct where in = {head->inc, head->seq};

	if (log_base_has(n->log, in) || is_held_at(n->log, in, &tag))
		return true;
	for (uint32_t k = 0; log_forks(n->log) && k < log_incs(n->log); k++) {
		const struct where there = in_branch(n->log, log_inc_at(n->log, k), in);

		if (there.seq && is_held_at(n->log, there, &tag))
			return true;
	}
	return false;
}

bool node_import_may_have_bundle(const struct node *n, const struct bundle_head *head)
{
	const struct where in = {head->inc, head->seq};

	for (uint32_t k = 0; k < log_incs(n->log); k++) {
		const struct where there = in_branch(n->log, log_inc_at(n->log, k), in);

		if (there.seq && log_base_has(n->log, there))
			return true;
	}
	return false;
}

uint64_t node_import_count(const struct node *n)
{
	uint64_t count = roster_records(n->roster);

	for (uint32_t k = 0; k < log_incs(n->log); k++)
		count += log_inc_at(n->log, k)->seq;
	return count;
}

uint64_t node_import_base(const struct node *n)
{
	const bool is_loading =
		node_floor_history(n) != FLOOR_HISTORY_IN_BASE || node_floor_is_loaded(n);

	return is_loading ? node_floor_number(n) : log_base_number(n->log);
}

bool node_import_trusts(const struct node *n, struct bytes raw, const struct checkpoint_head *head)
{
	return memcmp(&head->folder, &n->config.folder, sizeof(head->folder)) == 0 &&
	       roster_has(n->roster, &head->roster) &&
	       roster_role_at(n->roster, &head->roster, &head->author) == ROLE_ADMIN &&
	       checkpoint_format_is_signed(raw, &head->author);
}

enum err node_import_history(struct node *n, struct bytes body, int64_t *start_ms)
{
	struct rd r = rd_of(body);
	const uint64_t floor = rd_u64(&r);

	if (node_trust_doubts(n, IMPORT_WAITS_FOR) || floor > log_base_number(n->log))
		return ERR_AGAIN;
	/* The history of an older floor has expired or was purged.  Bundles give that of a newer
	 * one. */
	if (floor != node_floor_number(n))
		return ERR_OK;
	const enum err e = node_floor_import_history(n, rd_bytes(&r, rd_left(&r)), start_ms);

	if (e)
		return e == ERR_EXIST ? ERR_OK : e;
	return node_thin_raise_horizon(n, n->step.wall_ms);
}

struct bytes node_import_floor_head(const struct node *n)
{
	const struct checkpoint *c = checkpoints_find(n->checkpoints, &node_floor_get(n)->id);

	return c ? wr_view(&c->raw) : bytes_text("");
}

bool node_import_is_floor_part(const struct node *n, struct bytes body, uint64_t at)
{
	const struct checkpoint *c = checkpoints_find(n->checkpoints, &node_floor_get(n)->id);
	struct checkpoint_part part;

	return c && !checkpoint_format_get_part(body, &part) && part.label == c->head.label &&
	       checkpoints_needs(n->checkpoints, J_PART, body, at);
}
