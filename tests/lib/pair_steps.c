// SPDX-License-Identifier: MIT
/* pair_steps.c - see pair_steps.h */
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_purge.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above */
#include <cmocka.h>
#undef fail

#define TICK_USEC 100000
#define TICKS_PER_SECOND 10
#define CHECKPOINT_SECONDS 150 /* enough for the members to agree on one */

int pair_steps_teardown(void **pair)
{
	pair_fini(*pair);
	return 0;
}

struct inode_id pair_steps_share(struct pair *p, const char *name, struct bytes content)
{
	pair_init(p, ROLE_WRITER);
	const struct inode_id file = pair_put(&p->a, name, content);

	pair_run(p);
	return file;
}

void pair_steps_pass(struct pair *p, unsigned seconds)
{
	for (unsigned k = 0; k < TICKS_PER_SECOND * seconds; k++) {
		pair_wait(p, TICK_USEC);
		pair_run(p);
	}
}

void pair_steps_checkpoint(struct pair *p)
{
	const uint64_t before = log_base_number(p->a.node->log);

	assert_int_equal(node_checkpoint_request(p->a.node), ERR_OK);
	pair_steps_pass(p, CHECKPOINT_SECONDS);
	assert_true(log_base_number(p->a.node->log) > before);
}

void pair_steps_admit(struct side *admin, enum member_kind what, const struct side *subject)
{
	struct event ev = {.kind = EV_ADMIT,
			   .member = {what, subject->config.device.pub, ROLE_NONE}};

	assert_int_equal(pair_step(admin, &ev), ERR_OK);
}

void pair_steps_erase_files(struct pair *p, struct side *s)
{
	struct purge_request done = {.what = PURGE_FILES_ERASED,
				     .number = node_purge_files_due(s->node)};

	assert_true(done.number > 0);
	assert_int_equal(pair_step(s, &(struct event){.kind = EV_PURGE, .purge = &done}), ERR_OK);
	pair_steps_pass(p, 2);
}

void pair_steps_restore(struct side *s, const struct side *image)
{
	pair_unlink(s->pair);
	pair_put_back(s, image);
	pair_start(s);
}

void pair_steps_hand_over(struct pair *p, struct side *s)
{
	struct wr files = {0};

	pair_unlink(p);
	node_hand_over(s->node, &files);
	assert_false(files.bad);
	s->files = wr_view(&files);
	pair_stop(s);
	pair_start(s);
	wr_fini(&files);
}
