// SPDX-License-Identifier: MIT
/* lanes.c - see lanes.h */
#include "replica/transfer/lanes.h"
#include <assert.h>

uint32_t lanes_begin(struct lanes *lanes)
{
	lanes->takes_turns = lanes->credit > 0;
	return lanes->takes_turns ? lanes->next : 0;
}

void lanes_charge(struct lanes *lanes, uint32_t lane, uint32_t cost)
{
	assert(lane < LANES);
	if (!lanes->takes_turns) {
		lanes->credit += cost;
		return;
	}
	lanes->credit -= 2 * (int64_t)cost;
	lanes->next = (lane + 1) % LANES;
}
