// SPDX-License-Identifier: MIT
/* roaming.c - simulated changes of address: see roaming.h */
#include "roaming.h"
#include "replica/node_impl.h"
#include "simnode.h"

static bool roams(const struct world *w)
{
	return w->p->seed % 4 == 1;
}

void roaming_started(struct simnode *n)
{
	char address[64];

	if (!roams(n->w) || !n->node || n->dying || !node_is_member(n->node))
		return;
	(void)snprintf(address, sizeof(address), "device%u-start%llu:1", n->no,
		       (unsigned long long)n->life);
	struct event ev = {.kind = EV_ADDR, .addr.text = bytes_text(address)};
	const enum err e = simnode_step(n, &ev);

	if (e && e != ERR_NOSPC && n->node && !n->dying)
		world_fail(n->w, "node %u cannot announce its address: %s", n->no, err_text(e));
}

static const char *address_at(const struct simnode *n, const struct simnode *of)
{
	const struct roster_member *m = roster_find(n->node->roster, &of->config.device.pub);

	return m ? m->addr : "";
}

bool roaming_knows_all(struct simnode *n)
{
	struct world *w = n->w;

	for (uint32_t k = 0; roams(w) && k < w->count; k++) {
		const struct simnode *other = &w->nodes[k];

		if (world_counts(w, k) && other->node &&
		    strcmp(address_at(n, other), address_at(other, other)) != 0)
			return false;
	}
	return true;
}
