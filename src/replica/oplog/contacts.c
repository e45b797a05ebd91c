// SPDX-License-Identifier: MIT
/* contacts.c - a sorted set of member ids, and the messages that keep a peer's copy current */
#include "replica/oplog/contacts.h"
#include "base/bisect.h"
#include "base/room.h"

static_assert(NODE_PEERS_MAX <= GOSSIP_CONTACTS_MAX, "a device can list all its sessions");

void contacts_fini(struct contacts *c)
{
	free(c->ids);
	*c = (struct contacts){.ids = NULL};
}

/* Return the index at which an id is, or would be inserted. */
static uint32_t position(const struct contacts *c, uint64_t id)
{
	return BISECT(k, c->count, c->ids[k] < id);
}

bool contacts_has(const struct contacts *c, uint64_t id)
{
	const uint32_t k = position(c, id);

	return k < c->count && c->ids[k] == id;
}

enum err contacts_add(struct contacts *c, uint64_t id)
{
	if (contacts_has(c, id))
		return ERR_OK;
	if (c->count == GOSSIP_CONTACTS_MAX)
		return fail(ERR_MALFORMED);
	const uint32_t k = position(c, id);
	uint64_t *ids = room_for_one(c->ids, c->count, &c->room, sizeof(*ids));

	if (!ids)
		return fail(ERR_NOMEM);
	memmove(ids + k + 1, ids + k, (c->count - k) * sizeof(*ids));
	ids[k] = id;
	c->ids = ids;
	c->count++;
	return ERR_OK;
}

static void drop(struct contacts *c, uint64_t id)
{
	if (!contacts_has(c, id))
		return;
	const uint32_t k = position(c, id);

	c->count--;
	memmove(c->ids + k, c->ids + k + 1, (c->count - k) * sizeof(*c->ids));
}

enum err contacts_apply(struct contacts *c, const struct gossip *message)
{
	enum err e = ERR_OK;

	for (struct rd r = rd_of(message->entries); rd_left(&r) && !e;) {
		if (message->flags & GOSSIP_CONTACTS_GONE)
			drop(c, rd_u64(&r));
		else
			e = contacts_add(c, rd_u64(&r));
	}
	return e;
}

/* Send the ids that are in "all" and not in "except". */
static enum err send_difference(struct step *s, const struct contacts_news *news,
				const struct contacts *all, const struct contacts *except,
				bool gone)
{
	uint8_t buffer[GOSSIP_CONTACTS_MAX * sizeof(uint64_t)];
	struct wr w = {.at = buffer, .room = sizeof(buffer)};
	struct wire_message m = {.type = WIRE_CONTACTS};

	for (uint32_t k = 0; k < all->count; k++)
		if (all->ids[k] != news->receiver && !contacts_has(except, all->ids[k]))
			wr_u64(&w, all->ids[k]);
	if (!w.len && (gone || !news->always))
		return ERR_OK;
	m.gossip.flags = news->flags | (gone ? GOSSIP_CONTACTS_GONE : 0);
	m.gossip.entries = wr_view(&w);
	return step_send(s, news->session, &m);
}

enum err contacts_send(struct step *s, const struct contacts_news *news, const struct contacts *old,
		       const struct contacts *new)
{
	const enum err e = send_difference(s, news, old, new, true);

	return e ? e : send_difference(s, news, new, old, false);
}
