// SPDX-License-Identifier: MIT
/*
 * node_unaware.c - see node_unaware.h
 *
 * Each acknowledgement has the digest of its member's roster, and all members pass them on.  So the
 * latest one tells which records a member has, also if it got them from a third device.
 */
#include "replica/parts/peers/node_unaware.h"
#include "replica/oplog/stable.h"
#include "replica/parts/core/core.h"

static bool may_serve_thief(const struct node_member *m)
{
	if (m->self || m->role == ROLE_NONE)
		return false;
	if (m->is_distrusted) /* It was revoked in another folder, which has its own warning. */
		return false;
	if (m->connected) /* Its session brings it each new record at once. */
		return false;
	return m->keeps || m->role == ROLE_HELPER;
}

/* Return how many records, in the order of their arrival here, a member is known to have. */
static uint32_t count_known_records(struct node *n, const struct device_id *member)
{
	struct ack ack;

	if (!stable_latest(n->stable, member, &ack))
		return 0;
	const uint32_t count = roster_count_at_digest(n->roster, &ack.roster);

	ack_fini(&ack);
	return count;
}

bool node_unaware_find(struct node *n, const struct node_member *member, struct unaware *ret)
{
	const struct member_record *record;

	*ret = (struct unaware){0};
	if (!may_serve_thief(member) || stable_has_same_roster(n->stable, &member->device))
		return false;
	for (uint32_t at = count_known_records(n, &member->device);
	     !ret->is_own && (record = roster_next_revocation(n->roster, &at));) {
		const struct roster_member *revoked = roster_find(n->roster, &record->subject);

		if (revoked && revoked->role == ROLE_NONE && !revoked->sheet)
			*ret = (struct unaware){
				revoked, device_equal(&record->author, &n->config.device.pub)};
	}
	return ret->revoked != NULL;
}
