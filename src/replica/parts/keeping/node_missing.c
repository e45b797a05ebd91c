// SPDX-License-Identifier: MIT
/* node_missing.c - see node_missing.h */
#include "replica/parts/keeping/node_missing.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_downloads.h"
#include "replica/parts/keeping/node_in_use.h"
#include "replica/parts/keeping/node_keep.h"

/* Return true if a duty has found a missing block.  One that only looks may find none. */
static bool wants_blocks(const struct duty *duty)
{
	const struct duty_state state = duty_state(duty);

	return state.awaited || state.failed || duty_waits_for_space(duty);
}

struct node_missing node_missing_get(struct node *n)
{
	const struct duty_state pinned = duty_state(n->keep->duties[DUTY_PINS]);
	const struct duty_state kept = duty_state(n->keep->duties[DUTY_KEEPS]);
	const bool is_busy = pinned.busy || kept.busy;
	const bool is_wanting = wants_blocks(n->keep->duties[DUTY_PINS]) ||
				wants_blocks(n->keep->duties[DUTY_KEEPS]);

	/* A file can be both pinned and kept, so the counts are not added. */
	return (struct node_missing){.requested = MAX(pinned.files, kept.files) +
						  node_in_use_count_fetching(n),
				     .unavailable = MAX(pinned.failed, kept.failed),
				     .postponed = node_downloads_count_postponed(n),
				     .is_searching = is_busy || n->keep->recreated.len ||
						     node_trust_waits(n, &node_keep_part),
				     .lacks_space = n->cache->no_room && is_wanting};
}

bool node_missing_is_none(const struct node_missing *m)
{
	return !m->requested && !m->unavailable && !m->postponed && !m->is_searching;
}

uint32_t node_missing_list_pinned(struct node *n, struct inode_id *ret, uint32_t max)
{
	const struct duty *pins = n->keep->duties[DUTY_PINS];
	struct inode_id file = {0, 0};
	uint64_t position = 0;
	uint32_t count = 0;

	while (count < max && duty_next_failed(pins, &file))
		ret[count++] = file;
	while (count < max && duty_next_awaited(pins, &position, &file))
		if (!duty_has_failed(pins, file))
			ret[count++] = file;
	return count;
}
