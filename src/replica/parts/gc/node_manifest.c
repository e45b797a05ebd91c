// SPDX-License-Identifier: MIT
/* node_manifest.c - see node_manifest.h */
#include "replica/parts/gc/node_manifest.h"
#include "replica/parts/core/core.h"

/* Validate the plaintext here, because later readers of the index trust it. */
static enum err validate(struct bytes plain)
{
	struct entry *scratch = calloc(MANIFEST_NODE_MAX, sizeof(*scratch));
	uint8_t depth;
	uint32_t count;

	if (!scratch)
		return fail(ERR_NOMEM);
	const enum err e = node_decode(plain, &depth, scratch, &count);
	free(scratch);
	return e;
}

enum err node_manifest_take(struct node *n, const struct hash *name, struct bytes plain)
{
	const enum err e = validate(plain);
	size_t mark;

	if (e)
		return e;
	struct wr *w = step_entry(&n->step, J_NODE, &mark);
	wr_raw(w, name->b, HASH_LEN);
	wr_bytes(w, plain);
	step_entry_end(&n->step, mark);
	return mapping_put_node(n->kv, name, plain);
}

/* Decrypt a stored node.  The caller frees *ret.  Returns ERR_NOENT if the node is not here or
 * cannot be read. */
static enum err decrypt(struct node *n, const struct hash *name, uint8_t **ret, size_t *len)
{
	const struct node_io *io = &n->config.io;
	uint8_t kind;
	uint64_t addr;
	uint32_t stored;
	const enum err e = mapping_piece(n->kv, name, &addr, &kind, &stored);

	if (e)
		return e;
	if (kind != SEAL_NODE || !io->open_node ||
	    io->open_node(io->arg, name, addr, stored, ret, len))
		return ERR_NOENT;
	return ERR_OK;
}

enum err node_manifest_open(struct node *n, const struct hash *name)
{
	uint8_t *plain = NULL;
	size_t len = 0;
	enum err e = decrypt(n, name, &plain, &len);

	if (e)
		return e;
	e = node_manifest_take(n, name, (struct bytes){plain, len});
	free(plain);
	return e == ERR_MALFORMED || e == ERR_VERSION ? ERR_NOENT : e;
}

/* ---- recovery ---- */

/* The rows TABLE_STATE STATE_REPLAYED name have no value.  They are in the index because it commits
 * during a replay: after an interruption, the next replay does not see those blocks again. */
static const uint8_t replayed_rows[] = {TABLE_STATE, STATE_REPLAYED};

static enum err replay_node(struct node *n, const struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);
	struct hash name;

	rd_copy(&r, name.b, HASH_LEN);
	return r.bad ? fail(ERR_DAMAGED)
		     : mapping_put_node(n->kv, &name, (struct bytes){r.at, rd_left(&r)});
}

enum err node_manifest_replayed(struct node *n, const struct hash *name)
{
	struct step_key key;

	step_key_init(&key, TABLE_STATE);
	step_key_u8(&key, STATE_REPLAYED);
	step_key_raw(&key, name->b, HASH_LEN);
	return kv_put(n->kv, step_key_view(&key), (struct bytes){name->b, 0});
}

static enum err restore_plaintext(struct node *n, const struct hash *name)
{
	uint8_t *plain = NULL;
	size_t len = 0;
	enum err e = decrypt(n, name, &plain, &len);

	if (!e)
		e = validate((struct bytes){plain, len});
	if (!e)
		e = mapping_put_node(n->kv, name, (struct bytes){plain, len});
	free(plain);
	return e == ERR_NOENT || e == ERR_MALFORMED || e == ERR_VERSION ? ERR_OK : e;
}

static enum err recover_node(void *node, struct bytes key, struct bytes value)
{
	struct node *n = node;
	struct hash name;

	(void)value;
	if (key.len != sizeof(replayed_rows) + HASH_LEN)
		return fail(ERR_DAMAGED);
	memcpy(name.b, key.at + sizeof(replayed_rows), HASH_LEN);
	const bool skip = mirror_is_helper(&n->mirror) || mapping_has_node(n->kv, &name);
	const enum err e = skip ? ERR_OK : restore_plaintext(n, &name);

	return e ? e : kv_del(n->kv, key);
}

/* Decrypt those nodes whose plaintext the index still lacks after the replay.  Nodes that cannot be
 * read are skipped.  Nothing is written to the journal, so this also works on a full disk. */
static enum err node_manifest_recover(struct node *n)
{
	return kv_each(n->kv, BYTES_OF(replayed_rows), recover_node, n);
}

/* ---- walks ---- */

/* A view of the index that also has the plaintext of every stored node. */
struct overlay {
	struct node *n;
	struct hash name; /* of the last node that was decrypted */
	uint8_t *plain; /* its plaintext, or NULL */
	size_t len;
};

static enum err overlay_load(struct overlay *o, const uint8_t *name)
{
	uint8_t *plain = NULL;

	if (o->plain && memcmp(o->name.b, name, HASH_LEN) == 0)
		return ERR_OK;
	free(o->plain);
	o->plain = NULL;
	memcpy(o->name.b, name, HASH_LEN);
	enum err e = decrypt(o->n, &o->name, &plain, &o->len);

	if (e)
		return e;
	e = validate((struct bytes){plain, o->len});
	if (e) {
		free(plain);
		return e == ERR_NOMEM ? e : ERR_NOENT;
	}
	o->plain = plain;
	return ERR_OK;
}

static enum err overlay_get(void *self, struct bytes key, struct bytes *ret)
{
	struct overlay *o = self;
	enum err e = kv_get(o->n->kv, key, ret);

	if (e != ERR_NOENT || key.len != 1 + HASH_LEN || key.at[0] != TABLE_NODE)
		return e;
	e = overlay_load(o, key.at + 1);
	if (!e)
		*ret = (struct bytes){o->plain, o->len};
	return e;
}

enum err node_manifest_below(struct node *n, const struct hash *name, struct span range,
			     mapping_show *show, void *arg)
{
	static const struct kv_ops ops = {.get = overlay_get};
	struct overlay o = {.n = n};
	const enum err e = mapping_below(&(struct kv){&ops, &o}, name, range, show, arg);

	free(o.plain);
	return e;
}

const struct part node_manifest_part = {
	.entries = {J_NODE},
	.replay = replay_node,
	.start = node_manifest_recover,
};
