// SPDX-License-Identifier: MIT
/*
 * hostseed.c - rebuild the missing blocks of a file from a local copy of its contents
 *
 * A block's name is the hash of its ciphertext, and the manifest does not have the nonce.  So this
 * device asks its peers for the blocks' headers, and encrypts its own plaintext with their nonces.
 *
 * I1  A ciphertext leaves rebuild() only if it has the name that the manifest gives.  It is then
 *     the author's block, byte for byte.  Any other result, as from another version of zstd or
 *     from a false header, may have reused a nonce.  It is wiped, and so is its hash.
 * I2  Only members get headers, which they could also read from the blocks.
 */
#include "folder/hostseed.h"
#include "base/cleanup.h"
#include "codec/features.h"
#include "folder/host_impl.h"
#include "os/fdio.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/query/past.h"
#include <stdlib.h>

#define ANSWER_MS 10000
#define LOOKS_MAX 4096 /* manifest entries for one window */

struct header { /* the end of a block's header; all zeros if it is not known */
	uint8_t epoch_and_length[8];
	uint8_t nonce[SEAL_NONCE];
};
static_assert(sizeof(struct header) == HASH_LEN, "WIRE_HEADERS is encoded as a list of hashes");

struct header_request {
	struct host *host;
	uint64_t session, number;
	uint32_t count;
	bool is_answered;
	struct hash names[WIRE_NAMES_MAX];
	struct header headers[WIRE_NAMES_MAX];
};

static enum err send_list(const struct header_request *r, uint8_t type, const void *list)
{
	const struct wire_message m = {
		.type = type, .names = {.count = r->count, .at = list, .number = r->number}};
	struct wr w = {0};
	size_t len;

	wire_encode(&w, &m);
	uint8_t *message = wr_take(&w, &len);

	return message ? link_send(host_link(r->host), r->session, LINK_CONTROL, message, len)
		       : fail(ERR_NOMEM);
}

static bool find_block(struct host *h, const struct hash *name, uint64_t *addr)
{
	uint32_t stored;
	uint8_t kind;

	host_lock(h);
	const enum err e = mapping_piece(index_kv(h->index), name, addr, &kind, &stored);

	host_unlock(h);
	return !e;
}

static uint32_t list_sessions(struct host *h, uint64_t ret[NODE_PEERS_MAX])
{
	host_lock(h);
	const uint32_t count = node_member_sessions(h->node, ret);

	host_unlock(h);
	return count;
}

/* ---- messages ---- */

static struct header read_header(struct host *h, const struct hash *name)
{
	struct header header;
	uint64_t addr;

	if (!find_block(h, name, &addr) ||
	    offload_is_remote(packs_offload(files_packs(h->files)), (uint32_t)(addr >> 32)) ||
	    files_pack_read(h->files, addr + SEAL_HEAD - sizeof(header), &header, sizeof(header)))
		return (struct header){0};
	return header;
}

static void end_answer(struct header_request *r)
{
	(void)!link_promise(host_link(r->host), r->session, -(int64_t)sizeof(*r));
	free(r);
}

static void answer_job(void *request)
{
	struct header_request *r = request;

	for (uint32_t i = 0; i < r->count; i++)
		r->headers[i] = read_header(r->host, &r->names[i]);
	(void)send_list(r, WIRE_HEADERS, r->headers);
	end_answer(r);
}

static void start_answer(struct host *h, uint64_t session, const struct wire_message *m)
{
	uint64_t members[NODE_PEERS_MAX];
	bool is_member = false;

	for (uint32_t i = list_sessions(h, members); i-- > 0;)
		is_member |= members[i] == session;
	struct header_request *r = is_member ? malloc(sizeof(*r)) : NULL; /* I2 */

	/* The session's send limit bounds the memory of its waiting requests. */
	if (!r || link_promise(host_link(h), session, sizeof(*r))) {
		free(r);
		return;
	}
	r->host = h;
	r->session = session;
	r->number = m->names.number;
	r->count = m->names.count;
	memcpy(r->names, m->names.at, r->count * sizeof(r->names[0]));
	if (host_submit(h, answer_job, r))
		end_answer(r);
}

void hostseed_message(struct host *h, uint64_t session, const struct wire_message *m)
{
	if (m->type == WIRE_HEADER_ASK) {
		start_answer(h, session, m);
		return;
	}
	host_lock(h);
	struct header_request *r = h->seed.request;

	if (r && r->session == session && r->number == m->names.number &&
	    r->count == m->names.count) {
		memcpy(r->headers, m->names.at, r->count * sizeof(r->headers[0]));
		r->is_answered = true;
		eventcount_signal(&h->changes);
	}
	host_unlock(h);
}

static bool try_register(void *request)
{
	struct header_request *r = request;
	struct host_seed *seed = &r->host->seed;

	host_lock(r->host);
	const bool is_free = !seed->request;

	if (is_free) {
		seed->request = r;
		r->number = ++seed->number;
		r->is_answered = false;
	}
	host_unlock(r->host);
	return is_free;
}

static bool has_answer(void *request)
{
	const struct header_request *r = request;

	host_lock(r->host);
	const bool is_answered = r->is_answered;

	host_unlock(r->host);
	return is_answered;
}

/* Send a request and wait.  Return true if r->headers has the answer. */
static bool ask(struct header_request *r)
{
	const struct eventcount_limits limits = {.timeout_ms = ANSWER_MS};
	struct host *h = r->host;

	if (!host_wait(h, limits, try_register, r))
		return false;
	if (!send_list(r, WIRE_HEADER_ASK, r->names))
		(void)host_wait(h, limits, has_answer, r);
	host_lock(h);
	h->seed.request = NULL;
	eventcount_signal(&h->changes);
	host_unlock(h);
	return r->is_answered;
}

/* ---- rebuilding blocks ---- */

struct chunk {
	struct entry entry;
	uint64_t start; /* in the window */
};

struct seeding {
	struct host *host;
	struct hostseed_window *window;
	struct node_keys keys;
	uint32_t count;
	struct chunk missing[WIRE_NAMES_MAX];
	struct header_request request;
	uint8_t plain[CHUNK_BYTES_MAX];
};

/* Fill s->missing, and advance the window's next offset.  Call it under the lock. */
static enum err list_missing(struct seeding *s, struct inode_id file)
{
	struct hostseed_window *w = s->window;
	struct kv *kv = index_kv(s->host->index);
	struct node_stat st;
	struct manifest m;
	enum err e = node_stat(s->host->node, file, 0, &st);

	if (e || st.unsealed || !st.a.content.len || manifest_decode(st.a.content, &m) ||
	    m.is_inline)
		return e;
	for (uint32_t i = 0; i < LOOKS_MAX && s->count < WIRE_NAMES_MAX && w->next < m.size; i++) {
		struct missing node;
		struct entry entry;
		uint64_t start;

		e = mapping_find(kv, &m, w->next, &entry, &start, &node);
		if (e)
			return e;
		if (entry.kind == ENTRY_CHUNK && mapping_has(kv, &entry.name) == ERR_NOENT) {
			if (start < w->range.off || entry.len > sizeof(s->plain) ||
			    start - w->range.off + entry.len > w->range.len)
				break;
			s->missing[s->count++] = (struct chunk){entry, start - w->range.off};
		}
		w->next = start + entry.len;
	}
	return ERR_OK;
}

/* Encrypt s->plain and store the block.  Return ERR_FORGED if it does not have the entry's name. */
static enum err rebuild(struct seeding *s, const struct entry *entry, const struct header *header)
{
	struct event ev = {.kind = EV_PIECE, .piece.kind = SEAL_CHUNK};
	struct host *h = s->host;
	struct seal_keys keys;
	struct wr block = {0};
	enum err e = host_keys(h, entry->epoch, &keys);

	if (e)
		return e;
	e = pool_seal(&block, &keys, &h->folder, SEAL_CHUNK, (struct bytes){s->plain, entry->len},
		      header->nonce);
	explicit_bzero(&keys, sizeof(keys));
	if (e) {
		wr_fini(&block);
		return e;
	}
	hash_blake(wr_view(&block), &ev.piece.name);
	ev.piece.stored = (uint32_t)block.len;
	if (memcmp(&ev.piece.name, &entry->name, sizeof(entry->name)) == 0) {
		e = host_store_block(h, &ev, wr_view(&block));
	} else { /* I1 */
		explicit_bzero(block.at, block.len);
		explicit_bzero(&ev.piece.name, sizeof(ev.piece.name));
		e = ERR_FORGED;
	}
	wr_fini(&block);
	return e;
}

static enum err read_chunk(struct seeding *s, const struct chunk *c)
{
	return fdio_read(s->window->fd, s->plain, c->entry.len, c->start);
}

/* Rebuild the chunks for which a peer has the header, and remove them from s->missing. */
static enum err seed_from(struct seeding *s, uint64_t session)
{
	static const struct header unknown;
	struct header_request *r = &s->request;
	uint64_t addr;

	r->host = s->host;
	r->session = session;
	r->count = s->count;
	for (uint32_t i = 0; i < r->count; i++)
		r->names[i] = s->missing[i].entry.name;
	if (!ask(r))
		return ERR_OK;
	s->count = 0;
	for (uint32_t i = 0; i < r->count; i++) {
		const struct chunk c = s->missing[i];

		if (find_block(s->host, &c.entry.name, &addr)) /* a file may repeat a chunk */
			continue;
		if (memcmp(&r->headers[i], &unknown, sizeof(unknown)) == 0) {
			s->missing[s->count++] = c;
			continue;
		}
		enum err e = read_chunk(s, &c);

		if (!e)
			e = rebuild(s, &c.entry, &r->headers[i]);
		if (e && e != ERR_FORGED)
			return e;
	}
	return ERR_OK;
}

/* Set the window's "differs" for a chunk or a part of a hole. */
static enum err compare_chunk(struct seeding *s, const struct chunk *c)
{
	const size_t len = c->entry.len;
	const enum err e = read_chunk(s, c);
	struct hash id;

	assert(len > 0 && len <= sizeof(s->plain));
	if (e)
		return e;
	if (c->entry.kind == ENTRY_HOLE) {
		s->window->differs = s->plain[0] || memcmp(s->plain, s->plain + 1, len - 1) != 0;
		return ERR_OK;
	}
	hash_keyed(s->keys.id_key, (struct bytes){s->plain, len}, &id);
	s->window->differs = memcmp(&id, &c->entry.id, sizeof(id)) != 0;
	return ERR_OK;
}

static enum err compare_missing(struct seeding *s)
{
	enum err e = ERR_OK;

	for (uint32_t i = 0; !e && i < s->count && !s->window->differs; i++)
		e = compare_chunk(s, &s->missing[i]);
	return e;
}

/* Ask the peers in turn, starting with the one that completed the last window. */
static enum err seed_from_peers(struct seeding *s)
{
	uint64_t sessions[NODE_PEERS_MAX];
	const uint32_t count = list_sessions(s->host, sessions), first = s->host->seed.last_peer;
	enum err e = ERR_OK;

	for (uint32_t i = 0; i < count && s->count && !e; i++) {
		e = seed_from(s, sessions[(first + i) % count]);
		if (!s->count)
			s->host->seed.last_peer = (first + i) % count;
	}
	return e;
}

enum err hostseed_store(struct host *h, struct inode_id file, struct hostseed_window *window)
{
	struct seeding *s = malloc(sizeof(*s));

	if (!s)
		return fail(ERR_NOMEM);
	s->host = h;
	s->window = window;
	s->count = 0;
	window->next = window->range.off;
	window->differs = false;
	host_lock(h);
	node_keys(h->node, &s->keys);
	enum err e = s->keys.have ? list_missing(s, file) : fail(ERR_NOENT);

	host_unlock(h);
	if (!e)
		e = compare_missing(s);
	explicit_bzero(&s->keys, sizeof(s->keys));
	if (!e && !window->differs)
		e = seed_from_peers(s);
	free(s);
	return e;
}

/* ---- comparing with a version ---- */

static enum err compare_inline(struct seeding *s, struct bytes data)
{
	struct hostseed_window *w = s->window;

	w->next = data.len;
	w->differs = w->range.off != 0 || w->range.len != data.len;
	if (w->differs)
		return ERR_OK;
	const enum err e = fdio_read(w->fd, s->plain, data.len, 0);

	w->differs = e || !bytes_equal(data, (struct bytes){s->plain, data.len});
	return e;
}

static enum err compare_tree(struct seeding *s, const struct manifest *m)
{
	struct hostseed_window *w = s->window;
	const uint64_t end = w->range.off + w->range.len;

	while (!w->differs && w->next < MIN(end, m->size)) {
		struct chunk c = {.start = w->next - w->range.off};
		struct missing node;
		uint64_t start;

		host_lock(s->host);
		enum err e =
			mapping_find(index_kv(s->host->index), m, w->next, &c.entry, &start, &node);

		host_unlock(s->host);
		if (e)
			return e;
		if (c.entry.kind == ENTRY_HOLE)
			c.entry.len =
				MIN(MIN(start + c.entry.len, end) - w->next, sizeof(s->plain));
		else if (start != w->next || c.entry.len > sizeof(s->plain))
			return fail(ERR_INVAL);
		if (c.entry.len > end - w->next) /* The next window has the whole chunk. */
			break;
		e = compare_chunk(s, &c);
		if (e)
			return e;
		w->next += c.entry.len;
	}
	return ERR_OK;
}

enum err hostseed_compare(struct host *h, struct inode_id file, struct dot version,
			  struct hostseed_window *window)
{
	auto_free struct seeding *s = malloc(sizeof(*s));
	struct past_version found = {0};
	struct manifest m;

	if (!s)
		return fail(ERR_NOMEM);
	s->host = h;
	s->window = window;
	window->next = window->range.off;
	window->differs = false;
	host_lock(h);
	node_keys(h->node, &s->keys);
	enum err e = s->keys.have ? past_content(node_view(h->node), file, version, &found)
				  : fail(ERR_NOENT);

	host_unlock(h);
	if (!e)
		e = manifest_decode(past_bytes(&found), &m);
	if (!e)
		e = m.is_inline ? compare_inline(s, m.data) : compare_tree(s, &m);
	explicit_bzero(&s->keys, sizeof(s->keys));
	past_version_fini(&found);
	return e;
}
