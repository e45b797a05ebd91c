// SPDX-License-Identifier: MIT
/* hostio.c - see hostio.h */
#include "folder/hostio.h"
#include "folder/host_impl.h"

static enum err read_journal(void *host, uint64_t at, uint8_t *to, uint32_t len)
{
	const struct host *h = host;

	/* ERR_IO from a step would mean that the index has failed. */
	return files_journal_read(h->files, at, to, len) ? fail(ERR_DAMAGED) : ERR_OK;
}

static enum err seal(void *host, struct bytes plain, const uint8_t nonce[SEAL_NONCE], struct wr *to)
{
	struct host *h = host;
	struct node_keys keys;

	node_keys(h->node, &keys);
	const enum err e =
		keys.have ? pool_seal(to, &keys.newest, &h->folder, SEAL_BUNDLE, plain, nonce)
			  : fail(ERR_NOENT);

	explicit_bzero(&keys, sizeof(keys));
	return e;
}

static enum err open_as(struct host *h, enum seal_kind kind, struct bytes sealed, uint8_t **ret,
			size_t *len)
{
	struct seal_info info;
	struct seal_keys keys;

	if (seal_peek(sealed, &info))
		return fail(ERR_MALFORMED);
	if (node_keys_of(h->node, info.epoch, &keys))
		return ERR_NOENT;
	const enum err e =
		pool_open(sealed, &keys, &h->folder, kind,
			  kind == SEAL_NODE ? NODE_BYTES_MAX : BUNDLE_BODY_MAX, ret, len);

	explicit_bzero(&keys, sizeof(keys));
	return e;
}

static enum err open_sealed(void *host, struct bytes sealed, uint8_t **ret, size_t *len)
{
	return open_as(host, SEAL_BUNDLE, sealed, ret, len);
}

static enum err open_node(void *host, const struct hash *name, uint64_t addr, uint32_t stored,
			  uint8_t **ret, size_t *len)
{
	struct host *h = host;
	uint8_t *sealed = malloc(stored);
	struct hash found = {{0}};
	enum err e = sealed ? files_pack_read(h->files, addr, sealed, stored) : fail(ERR_NOMEM);

	if (!e) {
		hash_blake((struct bytes){sealed, stored}, &found);
		e = memcmp(&found, name, sizeof(found)) == 0
			    ? open_as(h, SEAL_NODE, (struct bytes){sealed, stored}, ret, len)
			    : fail(ERR_DAMAGED);
	}
	free(sealed);
	return e;
}

static enum err fill_bundle(struct host *h, struct bytes raw, struct bundle *b)
{
	size_t len;

	b->raw = malloc(raw.len);
	if (!b->raw)
		return fail(ERR_NOMEM);
	b->raw_len = raw.len;
	memcpy(b->raw, raw.at, raw.len);
	enum err e = bundle_decode((struct bytes){b->raw, raw.len}, &b->head);

	if (e)
		return e;
	if (h->looking && !bundle_verify(raw, &b->head))
		return fail(ERR_DAMAGED);
	bundle_hash(raw, &b->hash);
	e = open_sealed(h, b->head.body, &b->plain, &len);
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	return bundle_records(b, len);
}

enum err hostio_open_bundle(void *host, struct bytes raw, struct bundle **ret)
{
	struct bundle *b = calloc(1, sizeof(*b));
	const enum err e = b ? fill_bundle(host, raw, b) : fail(ERR_NOMEM);

	if (e) {
		bundle_free(b);
		return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
	}
	*ret = b;
	return ERR_OK;
}

struct node_io hostio_of(struct host *h, bool has_checkpoints)
{
	if (!has_checkpoints)
		return (struct node_io){.arg = h, .open_node = open_node};
	return (struct node_io){.arg = h,
				.read = read_journal,
				.open_bundle = hostio_open_bundle,
				.seal = seal,
				.open = open_sealed,
				.open_node = open_node};
}
