// SPDX-License-Identifier: MIT
/* log_clocks.c - see log_clocks.h */
#include "replica/log_clocks.h"
#include "replica/parts/core/core.h"

bool log_clocks_next(struct node *n, uint32_t *cursor, struct log_clock *ret)
{
	const uint32_t k = (*cursor)++;
	uint64_t op;

	if (k < log_incs(n->log)) {
		*ret = (struct log_clock){log_inc_at(n->log, k)->device,
					  log_inc_at(n->log, k)->most_t};
		return true;
	}
	if (k > log_incs(n->log) || !outbox_count(n->outbox))
		return false;
	ret->device = n->config.device.pub;
	outbox_clock(n->outbox, &op, &ret->t);
	return true;
}
