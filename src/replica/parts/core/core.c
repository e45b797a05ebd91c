// SPDX-License-Identifier: MIT
/* core.c - the running step, and the queries that need no part */
#include "replica/parts/core/core.h"
#include "replica/content/barrier.h"
#include "replica/content/content_database.h"
#include "replica/content/work.h"

void core_begin_step(struct node *n, struct actions *acts, bool replaying)
{
	n->step = (struct step){.kv = n->kv, .rng = &n->rng, .acts = acts, .replaying = replaying};
}

enum role core_own_role(const struct node *n)
{
	return roster_role(n->roster, &n->config.device.pub);
}

bool core_is_other_member(const struct node *n, const struct roster_member *m)
{
	return m->role != ROLE_NONE && !m->sheet &&
	       !device_equal(&m->device, &n->config.device.pub);
}

bool core_is_alone(const struct node *n)
{
	for (uint32_t k = 0; k < roster_count(n->roster); k++)
		if (core_is_other_member(n, roster_at(n->roster, k)))
			return false;
	return true;
}

uint64_t core_timestamp(const struct node *n)
{
	uint64_t op, t;

	outbox_clock(n->outbox, &op, &t);
	return t;
}

enum role node_role(struct node *n, const struct device_id *d)
{
	return roster_role(n->roster, d);
}

bool node_idle(struct node *n)
{
	return !content_works(n->content) && !outbox_count(n->outbox);
}

bool node_is_written(struct node *n, struct inode_id inode)
{
	return content_is_written(n->content, inode);
}

bool node_is_open_for_writing(struct node *n, struct inode_id inode)
{
	return content_is_open_for_writing(n->content, inode);
}

bool node_is_ingesting(struct node *n, struct inode_id inode)
{
	const struct work *draft = barrier_ingesting(n->content, inode);

	return draft && !work_is_stalled(draft);
}

bool node_copy_awaits_version(struct node *n, struct inode_id inode, uint64_t file)
{
	return node_is_ingesting(n, inode) && content_is_outdated(n->content, file);
}

bool node_is_ingesting_save(struct node *n, struct inode_id inode, int64_t until_ms)
{
	return barrier_is_ingesting_file(n->content, inode, until_ms);
}

bool node_is_ingesting_until(struct node *n, int64_t until_ms)
{
	return barrier_is_ingesting(n->content, until_ms);
}

struct device_id node_author_device(struct node *n, uint64_t inc)
{
	struct device_id d = {{0}};

	(void)log_device(n->log, inc, &d);
	return d;
}

enum database_state node_database(struct node *n, struct inode_id id)
{
	return content_database_state(n->databases, id);
}

bool node_next_database(struct node *n, struct inode_id *id)
{
	return content_database_next(n->databases, id);
}

bool node_stuck_database(struct node *n, struct inode_id *ret)
{
	for (*ret = (struct inode_id){0, 0}; node_next_database(n, ret);)
		if (node_database(n, *ret) == DATABASE_STUCK)
			return true;
	return false;
}
