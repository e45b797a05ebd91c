// SPDX-License-Identifier: MIT
/* cards.c - a map from a device id to serial (8), session (8) and card */
#include "replica/members/cards.h"

enum err cards_put(struct cards *c, const struct device_id *device, struct bytes raw,
		   uint64_t session)
{
	uint8_t room[2 * sizeof(uint64_t) + CARD_BYTES_MAX];
	struct wr value = {.at = room, .room = sizeof(room)};

	assert(raw.len <= CARD_BYTES_MAX);
	wr_u64(&value, c->serial + 1);
	wr_u64(&value, session);
	wr_bytes(&value, raw);
	const enum err e = map_put(c->by_device, BYTES_OF(device->b), wr_view(&value));

	c->serial += !e;
	return e;
}

void cards_remove(struct cards *c, const struct device_id *device)
{
	if (!map_del(c->by_device, BYTES_OF(device->b)))
		return;
	c->serial++;
	c->removals++;
}

static bool read_value(struct bytes value, struct stored_card *ret)
{
	struct rd r = rd_of(value);

	ret->serial = rd_u64(&r);
	ret->session = rd_u64(&r);
	ret->raw = rd_bytes(&r, rd_left(&r));
	return !card_decode(ret->raw, &ret->card);
}

bool cards_find(const struct cards *c, const struct device_id *device, struct stored_card *ret)
{
	struct bytes value;

	return map_get(c->by_device, BYTES_OF(device->b), &value) && read_value(value, ret);
}

bool cards_next(const struct cards *c, struct stored_card *cursor)
{
	const struct bytes after =
		cursor->serial ? BYTES_OF(cursor->card.device.b) : bytes_text("");
	struct bytes key, value;

	return map_next(c->by_device, after, true, &key, &value) && read_value(value, cursor);
}
