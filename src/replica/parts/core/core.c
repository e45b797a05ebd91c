// SPDX-License-Identifier: MIT
/* core.c - the running step, and the queries of node.h that need no part */
#include "replica/parts/core/core.h"
#include "replica/content/content_database.h"

void core_begin_step(struct node *n, struct actions *acts, bool replaying)
{
	n->step = (struct step){.kv = n->kv, .rng = &n->rng, .acts = acts, .replaying = replaying};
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
