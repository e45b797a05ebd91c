/* SPDX-License-Identifier: MIT */
/* lone_view.h - a view without a log.  Its own records are encoded, which asserts their validity.
 */
#ifndef LONE_VIEW_H
#define LONE_VIEW_H

#include "replica/tree/view/view.h"
#include "replica/tree/write/local.h"

#define LONE_WRITER UINT64_C(0x7a7a7a7a7a7a7a7a)

struct lone_view { /* it must not move */
	struct kv *kv;
	struct view *v;
	struct emitter e;
	uint64_t ops;
};

static inline struct where lone_where(void *arg, struct dot dot)
{
	(void)arg;
	return (struct where){dot.inc, 0};
}

static inline bool lone_line(void *arg, struct where a, struct where b)
{
	(void)arg;
	return a.inc == b.inc;
}

static inline void lone_device(void *arg, uint64_t inc, char name[65])
{
	(void)arg;
	name[0] = (char)('A' + inc % 26);
	name[1] = 0;
}

static inline void lone_changed(void *arg, const struct change *c)
{
	(void)arg, (void)c;
}

static inline void lone_next(void *view, struct dot *dot, uint64_t *t)
{
	const struct lone_view *l = view;

	*dot = (struct dot){LONE_WRITER, l->ops + 1};
	*t = (UINT64_C(1) << 60) + l->ops;
}

static inline enum err lone_emit(void *view, struct record *r)
{
	struct lone_view *l = view;
	struct wr encoded = {0};

	lone_next(l, &r->dot, &r->t);
	l->ops++;
	r->in = (struct where){LONE_WRITER, 0};
	record_encode(&encoded, r);
	wr_fini(&encoded);
	return view_apply(l->v, r);
}

static inline void lone_init(struct lone_view *l)
{
	const struct view_hooks hooks = {.where = lone_where,
					 .line = lone_line,
					 .device = lone_device,
					 .changed = lone_changed};

	*l = (struct lone_view){.kv = kv_new_map(), .e = {l, lone_next, lone_emit}};
	assert(l->kv);
	l->v = view_new(l->kv, &hooks);
	assert(l->v);
}

static inline void lone_fini(struct lone_view *l)
{
	view_free(l->v);
	kv_free_map(l->kv);
}

#endif
