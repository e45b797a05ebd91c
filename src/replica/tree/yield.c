// SPDX-License-Identifier: MIT
/* yield.c - see yield.h */
#include "replica/tree/yield.h"
#include "replica/tree/view_impl.h"

void yield_set_hook(struct view *v, yield_hook *hook, void *arg)
{
	v->yield.hook = hook;
	v->yield.arg = arg;
}

void yield_point(struct view *v, uint32_t rows)
{
	if (!v->yield.hook)
		return;
	if (v->bad) /* Another request would clear the error. */
		return;
	v->yield.hook(v->yield.arg, rows);
	v->bad = ERR_OK; /* The errors of other requests are not this query's. */
}
