// SPDX-License-Identifier: MIT
/* read_wait.c - see read_wait.h */
#include "replica/content/read_wait.h"
#include <assert.h>

enum read_wait read_wait_judge(const struct read_wait_facts *f)
{
	assert(f->has_absent_member || !f->has_recent_hang_up);

	if (f->is_searching)
		return READ_WAIT_FOR_SEARCH;
	if (f->is_offline)
		return READ_WAIT_OFFLINE;
	if (!f->has_absent_member)
		return READ_WAIT_ALL_CONNECTED;
	if (f->timeout_usec > READ_WAIT_DEFAULT_USEC)
		return READ_WAIT_BY_SETTING;
	if (f->has_recent_hang_up)
		return READ_WAIT_FOR_RESTART;
	return READ_WAIT_NOBODY_EXPECTED;
}
