// SPDX-License-Identifier: MIT
/*
 * own_changes.c - see own_changes.h
 *
 * A log that is unknown here may be a later one of this device, so all logs are compared.
 */
#include "replica/own_changes.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/peers/node_net.h"

static constexpr unsigned OWN_CHANGES_WAIT_FOR =
	DOUBT_STARTING | DOUBT_UNSETTLED | DOUBT_LOG_PARTIAL | DOUBT_BEHIND;

bool own_changes_have_no_witness(const struct node *n)
{
	return core_is_alone(n);
}

static bool shows_held_bundles(const struct node *n)
{
	if (node_trust_doubts(n, OWN_CHANGES_WAIT_FOR))
		return false;
	return !log_fork_pending(n->log) && !node_net_has_backlog(n);
}

static bool matches_peer(const struct node *n, const struct peer *p)
{
	if (!p->greeted || !p->has_sent_contacts)
		return false;
	if (p->asked) /* It has another branch of a log, so equal numbers prove nothing. */
		return false;
	return vector_covers(log_held(n->log), p->theirs);
}

bool own_changes_match_one_member(struct node *n)
{
	if (!shows_held_bundles(n))
		return false;
	for (uint32_t k = 0; k < spread_count(n->spread); k++)
		if (matches_peer(n, spread_at(n->spread, k)))
			return true;
	return false;
}

static bool matches_ack(struct node *n, const struct device_id *member, int64_t since_ms)
{
	struct ack ack;

	if (stable_signed_ms(n->stable, member) <= since_ms)
		return false;
	if (!stable_latest(n->stable, member, &ack))
		return false;
	const bool is_covered = vector_covers(log_held(n->log), ack.held);

	ack_fini(&ack);
	return is_covered;
}

bool own_changes_match_all_members(struct node *n, int64_t since_ms)
{
	if (!shows_held_bundles(n))
		return false;
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (core_is_other_member(n, m) && !matches_ack(n, &m->device, since_ms))
			return false;
	}
	return true;
}
