// SPDX-License-Identifier: MIT
/* gossip.c - encode and validate the bodies of DELTA, CONTACTS and ACK_INDEX */
#include "codec/gossip.h"

/* Take the rest of r as entries.  Returns false unless they are whole and within the limit. */
static bool take_entries(struct rd *r, struct gossip *g, size_t size, size_t limit)
{
	g->entries = rd_bytes(r, rd_left(r));
	return !r->bad && g->entries.len % size == 0 && g->entries.len / size <= limit;
}

/* Return true if the numbers at the start of the entries are strictly ascending. */
static bool is_ascending(struct bytes entries, size_t size)
{
	for (size_t at = size; at < entries.len; at += size)
		if (bytes_get_u64(entries.at + at - size) >= bytes_get_u64(entries.at + at))
			return false;
	return true;
}

enum err gossip_decode_delta(struct rd *r, struct gossip *ret)
{
	struct gossip g = {.flags = rd_u8(r)};

	if (g.flags & GOSSIP_DELTA_ROSTER)
		rd_copy(r, g.roster.b, HASH_LEN);
	if (g.flags > GOSSIP_DELTA_ROSTER ||
	    !take_entries(r, &g, GOSSIP_DELTA_ENTRY, (size_t)GOSSIP_DELTA_MAX) ||
	    !is_ascending(g.entries, GOSSIP_DELTA_ENTRY))
		return fail(ERR_MALFORMED);
	*ret = g;
	return ERR_OK;
}

enum err gossip_decode_contacts(struct rd *r, struct gossip *ret)
{
	struct gossip g = {.flags = rd_u8(r)};

	if (g.flags > (GOSSIP_CONTACTS_PUSH | GOSSIP_CONTACTS_GONE | GOSSIP_CONTACTS_FORWARDS) ||
	    !take_entries(r, &g, sizeof(uint64_t), GOSSIP_CONTACTS_MAX))
		return fail(ERR_MALFORMED);
	*ret = g;
	return ERR_OK;
}

enum err gossip_decode_index(struct rd *r, struct gossip *ret)
{
	struct gossip g = {.flags = rd_u8(r)};
	const size_t size = (g.flags == GOSSIP_INDEX_HAVE ? 2 : 1) * sizeof(uint64_t);
	const size_t limit = g.flags == GOSSIP_INDEX_SUMS ? GOSSIP_BUCKETS_MAX : GOSSIP_ACKS_MAX;

	if (g.flags > GOSSIP_INDEX_WANT || !take_entries(r, &g, size, limit) || !g.entries.len)
		return fail(ERR_MALFORMED);
	*ret = g;
	return ERR_OK;
}

void gossip_encode(struct wr *w, const struct gossip *g, bool is_delta)
{
	wr_u8(w, g->flags);
	if (is_delta && (g->flags & GOSSIP_DELTA_ROSTER))
		wr_raw(w, g->roster.b, HASH_LEN);
	wr_bytes(w, g->entries);
}
