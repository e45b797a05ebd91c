// SPDX-License-Identifier: MIT
/* simio.c - see simio.h; folder/hostio.c does this in the daemon */
#include "simio.h"
#include "compacting.h"
#include "forging.h"
#include "simpool.h"

static enum err read_journal(void *simnode, uint64_t at, uint8_t *to, uint32_t len)
{
	struct simnode *n = simnode;
	const uint8_t *from = compacting_find(&n->disk, at, len);

	if (!from && n->dying) /* its last steps were not appended */
		return ERR_IO;
	if (!from) {
		world_fail(n->w, "node %u: reads %u bytes that its journal does not have", n->no,
			   len);
		return fail(ERR_DAMAGED);
	}
	memcpy(to, from, len);
	return ERR_OK;
}

enum err simio_open_bundle(void *simnode, struct bytes raw, struct bundle **ret)
{
	return simpool_open(simnode, raw, false, ret) ? ERR_DAMAGED : ERR_OK;
}

static enum err seal(void *simnode, struct bytes plain, const uint8_t nonce[SEAL_NONCE],
		     struct wr *to)
{
	struct simnode *n = simnode;
	struct node_keys keys;

	node_keys(n->node, &keys);
	if (!keys.have)
		return fail(ERR_NOENT);
	if (to->len) /* after the head of a checkpoint's part; a page of history has no head */
		plain = forging_page(n, plain);
	seal_piece(to, &keys.newest, &n->config.folder, SEAL_BUNDLE, 0, (uint32_t)plain.len, plain,
		   nonce);
	return ERR_OK;
}

static enum err open_sealed(void *simnode, struct bytes sealed, uint8_t **ret, size_t *len)
{
	struct wr plain = {0};
	const enum err e = simpool_body(simnode, sealed, &plain);

	forging_overlook(simnode, &plain);
	if (!e)
		*ret = wr_take(&plain, len);
	wr_fini(&plain);
	return e;
}

static enum err open_node(void *simnode, const struct hash *name, uint64_t addr, uint32_t stored,
			  uint8_t **ret, size_t *len)
{
	struct simnode *n = simnode;
	const struct simpiece *p = simdisk_piece(&n->disk, addr);
	struct wr plain = {0};

	if (!p || p->len != stored || memcmp(&p->name, name, sizeof(*name)) != 0)
		return ERR_DAMAGED;
	const enum err e = simpool_node(n, simdisk_sealed(p), &plain);

	if (!e)
		*ret = wr_take(&plain, len);
	wr_fini(&plain);
	return e;
}

struct node_io simio_of(struct simnode *n)
{
	if (!n->w->p->checkpoint_bytes || !n->config.rules)
		return (struct node_io){.arg = n, .open_node = open_node};
	return (struct node_io){.arg = n,
				.read = read_journal,
				.open_bundle = simio_open_bundle,
				.seal = seal,
				.open = open_sealed,
				.open_node = open_node};
}
