// SPDX-License-Identifier: MIT
/* paper_mine.c - the facts for person/paper.h that follow from which computers are the user's */
#include "person/paper_mine.h"

struct paper_peer paper_mine_peer(const struct mine *m, const struct device_id *device)
{
	const struct mine_computer *c = mine_find(&m->own, device);
	struct paper_peer peer = {.device = *device};

	if (!c || !c->answer) /* Another computer has only introduced it. */
		return peer;
	peer.is_own_admin = c->role == ROLE_ADMIN && !c->is_only_served;
	/* A computer that serves several people cannot tell for which of them it has invited. */
	peer.was_invited_here = c->answer->origin == MINE_INVITED && !m->is_shared;
	return peer;
}

bool paper_mine_is_source_revoked(const struct mine *m, const struct paper *paper)
{
	if (!paper->is_received || !mine_is_discredited(m, &paper->source))
		return false;
	for (size_t k = 0; k < m->facts.endings_count; k++) {
		const struct mine_ending *ending = &m->facts.endings[k];

		/* A recovery with the paper has shown who has its words. */
		if (device_equal(&ending->device, &paper->source) &&
		    device_equal(&ending->removal.author, &paper->key))
			return false;
	}
	return true;
}
