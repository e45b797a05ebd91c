// SPDX-License-Identifier: MIT
/*
 * node_full.c - which keeper has been full for so long that held history may go
 *
 * A full keeper tells all members so, and each of them warns its user.  Held history goes only a
 * day later, so a passing lack of space costs nothing.  A keeper decides for itself.  A helper
 * keeps the blocks that the members list, so each member decides for it.
 *
 * Row: STATE_CONTACT device 'f' -> since when the keeper has been full
 */
#include "replica/parts/gc/node_full.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_heard.h"
#include "replica/parts/time/node_clock.h"

#define WARNING_MS DAY_MS /* or the retention time, if that is shorter */

/* Update the row of a keeper.  Returns what is left of its warning period, or -1. */
static int64_t note_state(struct node *n, const struct device_id *keeper, bool is_full)
{
	int64_t since_ms = node_heard_get_row(n, keeper, CONTACT_FULL);

	if (!is_full) {
		if (since_ms)
			node_full_restart(n, keeper);
		return -1;
	}
	if (since_ms <= 0 || since_ms > n->step.wall_ms) { /* or the clock was set back */
		since_ms = n->step.wall_ms;
		node_heard_set_row(n, keeper, CONTACT_FULL, since_ms);
	}
	return MAX(since_ms + MIN(WARNING_MS, n->config.keep_ms) - node_clock_expiry_ms(n), 0);
}

int64_t node_full_find(struct node *n, struct full_keeper *ret)
{
	const struct device_id *keeper;

	*ret = (struct full_keeper){n->config.device.pub, n->up->deficit(n)};
	int64_t first_ms = note_state(n, &ret->device, ret->deficit > 0);

	for (uint32_t k = 0; (keeper = keepers_next(n->keepers, &k));) {
		const struct keepers_contact *contact = keepers_contact(n->keepers, keeper);

		if (!keepers_is_helper(n->keepers, keeper))
			continue;
		const int64_t left_ms = note_state(n, keeper, contact->store == STORE_FULL);

		if (left_ms < 0 || contact->state == KEEPERS_SILENT)
			continue;
		if (first_ms < 0 || left_ms < first_ms) {
			first_ms = left_ms;
			*ret = (struct full_keeper){*keeper, 0};
		}
	}
	return first_ms;
}

void node_full_restart(struct node *n, const struct device_id *keeper)
{
	node_heard_set_row(n, keeper, CONTACT_FULL, 0);
}
