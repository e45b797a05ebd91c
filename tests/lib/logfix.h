/* SPDX-License-Identifier: MIT */
/* logfix.h - a view and the log that it asks who had seen what, for tests of what stands on both */
#ifndef LOGFIX_H
#define LOGFIX_H

#include "replica/oplog/log.h"
#include "replica/tree/view/view.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>

static inline struct where logfix_where(void *arg, struct dot dot)
{
	return log_where(*(struct log **)arg, dot);
}

static inline bool logfix_line(void *arg, struct where a, struct where b)
{
	return log_line(*(struct log **)arg, a, b);
}

static inline void logfix_device(void *arg, uint64_t inc, char name[65])
{
	(void)arg;
	(void)inc;
	memcpy(name, "device", 7);
}

static inline void logfix_changed(void *arg, const struct change *c)
{
	(void)arg;
	(void)c;
}

/* Both over the rows of kv.  The view finds the log through log, which must stay where it is. */
static inline void logfix_new(struct kv *kv, const struct folder_id *folder, struct view **view,
			      struct log **log)
{
	const struct view_hooks hooks = {.arg = log,
					 .where = logfix_where,
					 .line = logfix_line,
					 .device = logfix_device,
					 .changed = logfix_changed};

	*view = view_new(kv, &hooks);
	assert_non_null(*view);
	*log = log_new(kv, *view, folder);
	assert_non_null(*log);
}

#endif
