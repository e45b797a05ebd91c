/* SPDX-License-Identifier: MIT */
/* brakefix.h - two devices, of which the first has a brake */
#ifndef BRAKEFIX_H
#define BRAKEFIX_H

#include "pair.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define FILES 40 /* in the folder */
#define LIMIT 10 /* that may be destroyed without the brake */
#define MINUTE (60u * 1000 * 1000)

static inline void name_of(unsigned k, char name[16])
{
	(void)snprintf(name, 16, "file%02u", k);
}

/* A folder that A keeps with a brake, and that both have; linked. */
static inline void begin(struct pair *p)
{
	char name[16];

	pair_init(p, ROLE_WRITER);
	p->a.config.brake = (struct brake_limits){.percent = 30, .files = LIMIT};
	pair_unlink(p);
	pair_stop(&p->a);
	pair_start(&p->a);
	for (unsigned k = 0; k < FILES; k++) {
		name_of(k, name);
		(void)pair_put(&p->a, name, bytes_text(name));
	}
	pair_link(p);
	pair_run(p);
	pair_same(p);
}

/* B removes files [from, to), each in a bundle of its own. */
static inline void b_removes(struct pair *p, unsigned from, unsigned to)
{
	char name[16];

	for (unsigned k = from; k < to; k++) {
		name_of(k, name);
		assert_int_equal(pair_unlink_name(&p->b, name), ERR_OK);
		pair_run(p);
	}
}

static inline uint32_t aside(struct side *s, struct node_aside ret[4])
{
	return node_aside(s->node, ret, 4);
}

static inline enum err decide(struct side *s, enum member_kind what)
{
	struct event ev = {.kind = EV_ADMIT};

	ev.member.what = what;
	ev.member.subject = pair_other(s)->config.device.pub;
	return pair_step(s, &ev);
}

#endif
