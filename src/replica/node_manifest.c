// SPDX-License-Identifier: MIT
/* node_manifest.c - see node_manifest.h */
#include "replica/node_manifest.h"
#include "replica/node_impl.h"

/* Validate the plaintext here, because later readers of the index trust it. */
enum err node_manifest_take(struct node *n, const struct hash *name, struct bytes plain)
{
	struct entry *scratch = calloc(MANIFEST_NODE_MAX, sizeof(*scratch));
	uint8_t depth;
	uint32_t count;
	size_t mark;

	if (!scratch)
		return fail(ERR_NOMEM);
	enum err e = node_decode(plain, &depth, scratch, &count);
	free(scratch);
	if (e)
		return e;
	struct wr *w = step_entry(&n->step, J_NODE, &mark);
	wr_raw(w, name->b, HASH_LEN);
	wr_bytes(w, plain);
	step_entry_end(&n->step, mark);
	return mapping_put_node(n->kv, name, plain);
}

enum err node_manifest_open(struct node *n, const struct hash *name)
{
	const struct node_io *io = &n->config.io;
	uint8_t kind, *plain = NULL;
	uint64_t addr;
	uint32_t stored;
	size_t len = 0;
	enum err e = mapping_piece(n->kv, name, &addr, &kind, &stored);

	if (e)
		return e;
	if (kind != SEAL_NODE || !io->open_node ||
	    io->open_node(io->arg, name, addr, stored, &plain, &len))
		return ERR_NOENT;
	e = node_manifest_take(n, name, (struct bytes){plain, len});
	free(plain);
	return e == ERR_MALFORMED || e == ERR_VERSION ? ERR_NOENT : e;
}
