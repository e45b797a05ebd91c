// SPDX-License-Identifier: MIT
/* vector_delta.c - compute and apply vector deltas.  Both are one merge of two sorted lists. */
#include "replica/oplog/vector_delta.h"

static const uint8_t no_head[WIRE_HEAD];

void vector_delta_base_fini(struct vector_delta_base *p)
{
	vector_unref(p->vector);
	wr_fini(&p->heads);
	*p = (struct vector_delta_base){.vector = NULL};
}

/* Move p to ret, or free it if memory ran out while it was built. */
static enum err finish(struct vector_delta_base *p, struct vector_delta_base *ret)
{
	if (!p->vector || p->heads.bad) {
		vector_delta_base_fini(p);
		return fail(ERR_NOMEM);
	}
	*ret = *p;
	return ERR_OK;
}

enum err vector_delta_base_of_log(struct log *log, const struct vector *vector,
				  const struct hash *roster, struct vector_delta_base *ret)
{
	struct vector_delta_base p = {.vector = vector_ref(vector), .roster = *roster};

	for (uint32_t k = 0; vector && k < vector->count; k++) {
		const struct bundle_tag tag = log_tag(log, vector->at[k]);

		wr_raw(&p.heads, tag.b, WIRE_HEAD);
	}
	return finish(&p, ret);
}

enum err vector_delta_base_of_message(const struct vector *vector, struct bytes heads,
				      const struct hash *roster, struct vector_delta_base *ret)
{
	struct vector_delta_base p = {.vector = vector_ref(vector), .roster = *roster};

	wr_bytes(&p.heads, heads);
	for (uint32_t k = 0; !heads.len && k < vector->count; k++)
		wr_raw(&p.heads, no_head, WIRE_HEAD);
	return finish(&p, ret);
}

static const uint8_t *head_at(const struct vector_delta_base *p, uint32_t k)
{
	return p->heads.at + (size_t)k * WIRE_HEAD;
}

static void put_entry(struct wr *w, struct where at, const uint8_t *head)
{
	wr_u64(w, at.inc);
	wr_u64(w, at.seq);
	wr_raw(w, head, WIRE_HEAD);
}

struct gossip vector_delta_diff(const struct vector_delta_base *old,
				const struct vector_delta_base *new, struct wr *buffer)
{
	const struct vector *from = old->vector, *to = new->vector;
	const bool same_roster = memcmp(&old->roster, &new->roster, sizeof(new->roster)) == 0;

	for (uint32_t i = 0, k = 0; i < from->count || k < to->count;) {
		if (k == to->count || (i < from->count && from->at[i].inc < to->at[k].inc)) {
			put_entry(buffer, (struct where){from->at[i++].inc, 0}, no_head);
			continue;
		}
		const bool known = i < from->count && from->at[i].inc == to->at[k].inc;

		if (!known || from->at[i].seq != to->at[k].seq ||
		    memcmp(head_at(old, i), head_at(new, k), WIRE_HEAD) != 0)
			put_entry(buffer, to->at[k], head_at(new, k));
		i += known;
		k++;
	}
	return (struct gossip){same_roster ? 0 : GOSSIP_DELTA_ROSTER, new->roster, wr_view(buffer)};
}

static struct where entry_at(const uint8_t *entry)
{
	return (struct where){bytes_get_u64(entry), bytes_get_u64(entry + sizeof(uint64_t))};
}

/* Write the merged entries to "to" and their heads to "heads", and return their number. */
static uint32_t merge(const struct vector_delta_base *old, struct bytes entries, struct where *to,
		      struct wr *heads)
{
	const struct vector *from = old->vector;
	uint32_t count = 0, i = 0;

	for (size_t at = 0; i < from->count || at < entries.len;) {
		if (at == entries.len ||
		    (i < from->count && from->at[i].inc < entry_at(entries.at + at).inc)) {
			wr_raw(heads, head_at(old, i), WIRE_HEAD);
			to[count++] = from->at[i++];
			continue;
		}
		const struct where changed = entry_at(entries.at + at);

		i += i < from->count && from->at[i].inc == changed.inc;
		at += GOSSIP_DELTA_ENTRY;
		if (!changed.seq)
			continue;
		wr_raw(heads, entries.at + at - WIRE_HEAD, WIRE_HEAD);
		to[count++] = changed;
	}
	return count;
}

enum err vector_delta_apply(const struct vector_delta_base *old, const struct gossip *delta,
			    struct vector_delta_base *ret)
{
	const size_t most = old->vector->count + delta->entries.len / GOSSIP_DELTA_ENTRY;
	struct where *at = malloc((most + 1) * sizeof(*at));
	struct vector_delta_base p = {.roster = delta->flags ? delta->roster : old->roster};

	if (!at)
		return fail(ERR_NOMEM);
	const uint32_t count = merge(old, delta->entries, at, &p.heads);

	p.vector = vector_new(at, count);
	free(at);
	if (count <= VECTOR_MAX)
		return finish(&p, ret);
	vector_delta_base_fini(&p);
	return fail(ERR_MALFORMED);
}

uint64_t vector_delta_peek(const struct vector_delta_base *old, const struct gossip *delta,
			   uint64_t inc)
{
	for (size_t at = 0; at < delta->entries.len; at += GOSSIP_DELTA_ENTRY)
		if (entry_at(delta->entries.at + at).inc == inc)
			return entry_at(delta->entries.at + at).seq;
	return vector_get(old->vector, inc);
}
