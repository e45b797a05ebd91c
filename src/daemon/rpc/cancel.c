// SPDX-License-Identifier: MIT
/* cancel.c - end long requests when their folder closes or the daemon stops */
#include "daemon/rpc/cancel.h"

static _Atomic bool is_stopping;

void cancel_all(void)
{
	is_stopping = true;
}

bool cancel_is_due(struct daemon *d, const struct folder *f)
{
	loop_lock(d->loop);
	const bool is_closing = f->leaving;

	loop_unlock(d->loop);
	return is_stopping || is_closing;
}
