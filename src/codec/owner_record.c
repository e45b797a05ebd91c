// SPDX-License-Identifier: MIT
/*
 * owner_record.c - encode and decode the records about a folder's owner key
 *
 *	OWNER		previous OWNER record 32, key 32, appointment 64, members
 *	RECOVER		OWNER record 32, members
 *	PIN		OWNER record 32
 *
 * The members take the rest of the body: a device 32 and a role u8 each, strictly ascending.
 */
#include "codec/owner_record.h"
#include <stdlib.h>

#define DEVICE_LEN sizeof(struct device_id)

/* A signature by a member's key over these bytes is neither a roster record nor a bundle. */
static const char appointment_label[] = "peerfs successor";
#define LABEL_LEN (sizeof(appointment_label) - 1) /* without the NUL */

struct appointment {
	uint8_t bytes[LABEL_LEN + HASH_LEN + 2 * DEVICE_LEN];
};

static int compare_entries(const void *a, const void *b)
{
	return memcmp(a, b, DEVICE_LEN);
}

static bool is_valid_list(struct bytes members)
{
	if (members.len % OWNER_ENTRY_LEN || members.len > MEMBERS_MAX * OWNER_ENTRY_LEN)
		return false;
	for (size_t at = 0; at < members.len; at += OWNER_ENTRY_LEN) {
		const uint8_t *entry = members.at + at;

		if (entry[DEVICE_LEN] < ROLE_HELPER || entry[DEVICE_LEN] > ROLE_ADMIN)
			return false;
		if (at && compare_entries(entry - OWNER_ENTRY_LEN, entry) >= 0)
			return false;
	}
	return members.len > 0;
}

enum err owner_record_decode(uint8_t kind, struct bytes from, struct owner_record *ret)
{
	struct owner_record o = {.members = {NULL, 0}};
	struct rd r = rd_of(from);

	if (kind != MEMBER_OWNER && kind != MEMBER_RECOVER && kind != MEMBER_PIN)
		return fail(ERR_MALFORMED);
	rd_copy(&r, o.under.b, sizeof(o.under.b));
	if (kind == MEMBER_OWNER) {
		rd_copy(&r, o.key.b, sizeof(o.key.b));
		rd_copy(&r, o.appointment, sizeof(o.appointment));
	}
	if (kind != MEMBER_PIN)
		o.members = rd_bytes(&r, rd_left(&r));
	if (!rd_done(&r) || (kind != MEMBER_PIN && !is_valid_list(o.members)))
		return fail(ERR_MALFORMED);
	*ret = o;
	return ERR_OK;
}

void owner_record_encode(struct wr *w, uint8_t kind, const struct owner_record *o)
{
	assert(kind == MEMBER_PIN || is_valid_list(o->members));

	wr_bytes(w, BYTES_OF(o->under.b));
	if (kind == MEMBER_OWNER) {
		wr_bytes(w, BYTES_OF(o->key.b));
		wr_bytes(w, BYTES_OF(o->appointment));
	}
	if (kind != MEMBER_PIN)
		wr_bytes(w, o->members);
}

void owner_record_add_member(struct wr *members, const struct device_id *device, enum role role)
{
	wr_bytes(members, BYTES_OF(device->b));
	wr_u8(members, (uint8_t)role);
}

void owner_record_sort(struct wr *members)
{
	if (!members->bad && members->len)
		qsort(members->at, members->len / OWNER_ENTRY_LEN, OWNER_ENTRY_LEN,
		      compare_entries);
}

enum role owner_record_role(struct bytes members, const struct device_id *device)
{
	size_t low = 0, high = members.len / OWNER_ENTRY_LEN;

	while (low < high) {
		const size_t middle = (low + high) / 2;
		const uint8_t *entry = members.at + middle * OWNER_ENTRY_LEN;
		const int order = compare_entries(device->b, entry);

		if (order == 0)
			return (enum role)entry[DEVICE_LEN];
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return ROLE_NONE;
}

static struct appointment appointment_of(const struct owner_record *o,
					 const struct device_id *author)
{
	struct appointment text;
	struct wr w = {.at = text.bytes, .room = sizeof(text.bytes)};

	wr_raw(&w, appointment_label, LABEL_LEN);
	wr_bytes(&w, BYTES_OF(o->under.b));
	wr_bytes(&w, BYTES_OF(o->key.b));
	wr_bytes(&w, BYTES_OF(author->b));
	return text;
}

void owner_record_appoint(struct owner_record *o, const struct device_id *author,
			  const struct sign_pair *previous)
{
	const struct appointment text = appointment_of(o, author);

	sign_make(previous, BYTES_OF(text.bytes), o->appointment);
}

bool owner_record_is_appointed(const struct owner_record *o, const struct device_id *author,
			       const struct device_id *previous)
{
	const struct appointment text = appointment_of(o, author);

	return sign_ok(previous, BYTES_OF(text.bytes), o->appointment);
}
