// SPDX-License-Identifier: MIT
/*
 * offer_wire.c - encode and decode the message FOLDERS
 *
 * After the type come three lists, or five in the extended form, each with its length in bytes as a
 * u16.  A text has its length as a u8.
 *
 *	offers		folder 32, secret 32, expiry u64, role u8, size u64, name, place, addresses
 *	declined	token 32
 *	own		device 32, role u8
 *	answers		device 32, role u8, stamp u64, inherited u8
 *	paper		key 32; at most one
 */
#include "codec/offer_wire.h"

static_assert(OFFER_WIRE_MAX * sizeof(struct offer_wire_offer) <= UINT16_MAX,
	      "the length of a list fits its field");
static_assert(WIRE_ADDR_MAX - 1 <= UINT8_MAX, "the length of a text fits its field");

static void read_text(struct rd *r, char *to, size_t room)
{
	const struct bytes text = rd_bytes(r, rd_u8(r));

	if (!text.len)
		return;
	if (text.len >= room || memchr(text.at, 0, text.len))
		r->bad = true;
	else
		memcpy(to, text.at, text.len);
}

static void write_text(struct wr *w, const char *text)
{
	assert(strlen(text) <= UINT8_MAX);
	wr_u8(w, (uint8_t)strlen(text));
	wr_bytes(w, bytes_text(text));
}

bool offer_wire_next_offer(struct bytes *list, struct offer_wire_offer *ret)
{
	struct offer_wire_offer o = {.size = 0};
	struct invitation *i = &o.invitation;
	struct rd r = rd_of(*list);

	rd_copy(&r, i->folder.b, sizeof(i->folder.b));
	rd_copy(&r, i->secret, sizeof(i->secret));
	i->expires_ms = (int64_t)rd_u64(&r);
	i->role = rd_u8(&r);
	o.size = rd_u64(&r);
	read_text(&r, i->folder_name, sizeof(i->folder_name));
	read_text(&r, o.place, sizeof(o.place));
	read_text(&r, i->addr, sizeof(i->addr));
	if (r.bad)
		return false;
	*list = (struct bytes){r.at, rd_left(&r)};
	*ret = o;
	return true;
}

void offer_wire_put_offer(struct wr *list, const struct offer_wire_offer *offer)
{
	const struct invitation *i = &offer->invitation;

	wr_bytes(list, BYTES_OF(i->folder.b));
	wr_bytes(list, BYTES_OF(i->secret));
	wr_u64(list, (uint64_t)i->expires_ms);
	wr_u8(list, i->role);
	wr_u64(list, offer->size);
	write_text(list, i->folder_name);
	write_text(list, offer->place);
	write_text(list, i->addr);
}

bool offer_wire_next_own(struct bytes *list, struct offer_wire_own *ret)
{
	struct offer_wire_own own = {.stamp_ms = 0};
	struct rd r = rd_of(*list);

	rd_copy(&r, own.device.b, sizeof(own.device.b));
	own.role = (enum role)rd_u8(&r);
	if (r.bad)
		return false;
	*list = (struct bytes){r.at, rd_left(&r)};
	*ret = own;
	return true;
}

void offer_wire_put_own(struct wr *list, const struct offer_wire_own *own)
{
	wr_bytes(list, BYTES_OF(own->device.b));
	wr_u8(list, (uint8_t)own->role);
}

bool offer_wire_next_answer(struct bytes *list, struct offer_wire_own *ret)
{
	struct offer_wire_own answer;
	struct bytes rest = *list;

	if (!offer_wire_next_own(&rest, &answer))
		return false;
	struct rd r = rd_of(rest);

	answer.stamp_ms = rd_u64(&r);
	const uint8_t is_inherited = rd_u8(&r);

	answer.is_inherited = is_inherited;
	if (r.bad || is_inherited > 1)
		return false;
	*list = (struct bytes){r.at, rd_left(&r)};
	*ret = answer;
	return true;
}

void offer_wire_put_answer(struct wr *list, const struct offer_wire_own *answer)
{
	offer_wire_put_own(list, answer);
	wr_u64(list, answer->stamp_ms);
	wr_u8(list, answer->is_inherited);
}

static bool is_valid_offer(const struct offer_wire_offer *offer)
{
	char text[INVITATION_TEXT_MAX];

	if (offer->place[0] && !member_name_ok(bytes_text(offer->place)))
		return false;
	if (offer->size > INT64_MAX && offer->size != OFFER_WIRE_NO_SIZE)
		return false;
	return invitation_print(&offer->invitation, text) != ERR_INVAL;
}

static bool are_valid_offers(struct bytes list)
{
	struct folder_id folders[OFFER_WIRE_MAX];
	struct offer_wire_offer offer;

	for (size_t count = 0; count < OFFER_WIRE_MAX && offer_wire_next_offer(&list, &offer);
	     count++) {
		if (!is_valid_offer(&offer))
			return false;
		folders[count] = offer.invitation.folder;
		for (size_t k = 0; k < count; k++)
			if (memcmp(&folders[k], &folders[count], sizeof(folders[k])) == 0)
				return false;
	}
	return list.len == 0;
}

static bool are_valid_computers(struct bytes list)
{
	struct offer_wire_own own;

	for (size_t count = 0; count < OFFER_WIRE_MAX && offer_wire_next_own(&list, &own); count++)
		if (own.role < ROLE_HELPER || own.role > ROLE_ADMIN)
			return false;
	return list.len == 0;
}

static bool are_valid_answers(struct bytes list)
{
	struct offer_wire_own answer;

	for (size_t count = 0;
	     count < OFFER_WIRE_ANSWERS_MAX && offer_wire_next_answer(&list, &answer); count++)
		if (answer.role > ROLE_ADMIN || answer.stamp_ms > INT64_MAX)
			return false;
	return list.len == 0;
}

enum err offer_wire_decode(struct bytes from, struct offer_wire_message *ret)
{
	struct offer_wire_message m = {.answers = bytes_text(""), .paper = bytes_text("")};
	struct rd r = rd_of(from);
	const uint8_t type = rd_u8(&r);

	m.offers = rd_bytes(&r, rd_u16(&r));
	m.declined = rd_bytes(&r, rd_u16(&r));
	m.own = rd_bytes(&r, rd_u16(&r));
	if (rd_left(&r) > 0) { /* STORED(0.6.0): a stored message may end here. */
		m.answers = rd_bytes(&r, rd_u16(&r));
		m.paper = rd_bytes(&r, rd_u16(&r));
	}
	if (type != OFFER_WIRE_TYPE || !rd_done(&r))
		return fail(ERR_MALFORMED);
	if (m.declined.len % HASH_LEN || m.declined.len / HASH_LEN > OFFER_WIRE_MAX)
		return fail(ERR_MALFORMED);
	if (!are_valid_offers(m.offers) || !are_valid_computers(m.own))
		return fail(ERR_MALFORMED);
	if (!are_valid_answers(m.answers))
		return fail(ERR_MALFORMED);
	if (m.paper.len != 0 && m.paper.len != sizeof(struct device_id))
		return fail(ERR_MALFORMED);
	*ret = m;
	return ERR_OK;
}

void offer_wire_encode(struct wr *w, const struct offer_wire_message *m)
{
	const struct bytes lists[] = {m->offers, m->declined, m->own, m->answers, m->paper};

	wr_u8(w, OFFER_WIRE_TYPE);
	for (size_t k = 0; k < ARRAY_LEN(lists); k++) {
		assert(lists[k].len <= UINT16_MAX);
		wr_u16(w, (uint16_t)lists[k].len);
		wr_bytes(w, lists[k]);
	}
}
