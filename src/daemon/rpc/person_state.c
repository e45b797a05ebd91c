// SPDX-License-Identifier: MIT
/*
 * person_state.c - the stored answers, endings and pairings, as typed values
 *
 * STORED(0.6.0): that release wrote only the tables OFFERS_OWN and OFFERS_PAIRINGS.  So these two
 * keep their meaning, and everything new is in other tables.
 */
#include "daemon/rpc/person_state.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "base/map.h"
#include "codec/offer_wire.h"
#include "daemon/rpc/offer_state.h"

#define VALUE_MAX 512 /* bytes of an answer or an ending */

static enum err put(enum offer_table table, const uint8_t key[OFFER_STATE_KEY],
		    const struct wr *value)
{
	return value->bad ? fail(ERR_NOMEM) : offer_state_put(table, key, wr_view(value));
}

/* Advance like offer_state_next().  If memory runs out, list is marked as bad. */
static bool next_row(enum offer_table table, struct offer_state_cursor *cursor, struct wr *value,
		     struct wr *list)
{
	const bool is_found = offer_state_next(table, cursor, value);

	list->bad |= value->bad;
	return is_found && !value->bad;
}

/* ---- answers ---- */

static void read_details(struct mine_answer *answer)
{
	uint8_t storage[VALUE_MAX];
	auto_wr value = wr_start_in(storage, sizeof(storage));
	struct mine_answer read = *answer;

	if (!offer_state_get(OFFERS_ANSWERS, answer->device.b, &value))
		return;
	struct rd r = rd_of(wr_view(&value));

	read.origin = (enum mine_origin)rd_u8(&r);
	read.stamp_ms = rd_u64(&r);
	rd_copy(&r, read.source.b, sizeof(read.source.b));
	read.invitations = rd_u8(&r);
	if (rd_done(&r) && read.origin < MINE_ORIGINS && read.stamp_ms <= INT64_MAX)
		*answer = read;
}

void person_state_read_answers(struct wr *list)
{
	struct offer_state_cursor cursor = {0};
	auto_wr value = {0};

	while (next_row(OFFERS_OWN, &cursor, &value, list)) {
		struct mine_answer answer = {.origin = MINE_TYPED,
					     .stamp_ms = PERSON_STATE_NO_STAMP};

		if (value.len != 1 || value.at[0] > ROLE_ADMIN)
			continue;
		memcpy(answer.device.b, cursor.key, sizeof(answer.device.b));
		answer.role = (enum role)value.at[0];
		read_details(&answer);
		wr_raw(list, &answer, sizeof(answer));
	}
}

enum err person_state_put_answer(const struct mine_answer *answer)
{
	const uint8_t role = (uint8_t)answer->role;
	auto_wr details = {0};

	assert(answer->stamp_ms <= INT64_MAX);
	wr_u8(&details, (uint8_t)answer->origin);
	wr_u64(&details, answer->stamp_ms);
	wr_bytes(&details, BYTES_OF(answer->source.b));
	wr_u8(&details, answer->invitations);
	const enum err e = put(OFFERS_ANSWERS, answer->device.b, &details);

	return e ? e : offer_state_put(OFFERS_OWN, answer->device.b, (struct bytes){&role, 1});
}

void person_state_read_reports(struct wr *list)
{
	struct offer_state_cursor cursor = {0};
	struct offer_wire_message message;
	struct offer_wire_own entry;
	auto_wr value = {0};

	while (next_row(OFFERS_MESSAGES, &cursor, &value, list)) {
		if (offer_wire_decode(wr_view(&value), &message))
			continue;
		while (offer_wire_next_own(&message.own, &entry) ||
		       offer_wire_next_answer(&message.answers, &entry)) {
			struct mine_report report = {.device = entry.device,
						     .role = entry.role,
						     .stamp_ms = entry.stamp_ms,
						     .is_inherited = entry.is_inherited};

			memcpy(report.from.b, cursor.key, sizeof(report.from.b));
			wr_raw(list, &report, sizeof(report));
		}
	}
}

void person_state_read_dismissed(struct wr *list)
{
	struct offer_state_cursor cursor = {0};

	while (offer_state_next(OFFERS_DISREGARDED, &cursor, NULL))
		wr_bytes(list, BYTES_OF(cursor.key));
}

/* ---- endings ---- */

static bool decode_ending(struct bytes value, struct mine_ending *ret)
{
	struct membership_removal *removal = &ret->removal;
	struct rd r = rd_of(value);

	*ret = (struct mine_ending){.cause = (enum mine_cause)rd_u8(&r)};
	rd_copy(&r, ret->device.b, sizeof(ret->device.b));
	rd_copy(&r, removal->record.b, sizeof(removal->record.b));
	rd_copy(&r, ret->folder.b, sizeof(ret->folder.b));
	rd_copy(&r, removal->subject.b, sizeof(removal->subject.b));
	rd_copy(&r, removal->author.b, sizeof(removal->author.b));
	removal->time_ms = rd_u64(&r);
	removal->is_revocation = rd_u8(&r);
	removal->is_in_force = rd_u8(&r);
	rd_copy(&r, ret->folder_name, rd_u8(&r));
	static_assert(sizeof(ret->folder_name) > UINT8_MAX, "the name fits, with its NUL");
	return rd_done(&r) && ret->cause < MINE_CAUSES && removal->time_ms <= INT64_MAX;
}

void person_state_read_endings(struct wr *list)
{
	struct offer_state_cursor cursor = {0};
	struct mine_ending ending;
	auto_wr value = {0};

	while (next_row(OFFERS_ENDINGS, &cursor, &value, list))
		if (decode_ending(wr_view(&value), &ending))
			wr_raw(list, &ending, sizeof(ending));
}

/* Store an ending, and add its key to a set. */
static enum err put_ending(const struct mine_ending *ending, struct map *keys)
{
	const struct membership_removal *removal = &ending->removal;
	auto_wr value = {0};
	struct hash key;

	wr_u8(&value, (uint8_t)ending->cause);
	wr_bytes(&value, BYTES_OF(ending->device.b));
	wr_bytes(&value, BYTES_OF(removal->record.b));
	hash_blake(wr_view(&value), &key);
	wr_bytes(&value, BYTES_OF(ending->folder.b));
	wr_bytes(&value, BYTES_OF(removal->subject.b));
	wr_bytes(&value, BYTES_OF(removal->author.b));
	wr_u64(&value, removal->time_ms);
	wr_u8(&value, removal->is_revocation);
	wr_u8(&value, removal->is_in_force);
	wr_u8(&value, (uint8_t)strlen(ending->folder_name));
	wr_bytes(&value, bytes_text(ending->folder_name));
	const enum err e = put(OFFERS_ENDINGS, key.b, &value);

	return e ? e : map_put(keys, BYTES_OF(key.b), bytes_text(""));
}

/* ---- known computers, and whom this one serves ---- */

void person_state_read_known(struct wr *list)
{
	struct offer_state_cursor cursor = {};
	struct mine_known known;
	auto_wr value = {};

	while (next_row(OFFERS_KNOWN, &cursor, &value, list)) {
		if (value.len != sizeof(known.introducer.b))
			continue;
		memcpy(known.device.b, cursor.key, sizeof(known.device.b));
		memcpy(known.introducer.b, value.at, value.len);
		wr_raw(list, &known, sizeof(known));
	}
}

static enum err write_known(const struct mine_facts *facts)
{
	struct map *keys = map_new();
	enum err e = keys ? ERR_OK : fail(ERR_NOMEM);

	for (size_t k = 0; !e && k < facts->known_count; k++) {
		const struct mine_known *known = &facts->known[k];

		e = offer_state_put(OFFERS_KNOWN, known->device.b, BYTES_OF(known->introducer.b));
		if (!e)
			e = map_put(keys, BYTES_OF(known->device.b), bytes_text(""));
	}
	if (!e)
		offer_state_keep_only(OFFERS_KNOWN, keys);
	map_free(keys);
	return e;
}

static const uint8_t sharing_key[OFFER_STATE_KEY];

bool person_state_read_sharing(enum mine_sharing *ret)
{
	uint8_t storage[VALUE_MAX];
	auto_wr value = wr_start_in(storage, sizeof(storage));

	if (!offer_state_get(OFFERS_SHARING, sharing_key, &value))
		return false;
	const bool is_valid = value.len == 1 && value.at[0] < MINE_SHARINGS;

	*ret = is_valid ? (enum mine_sharing)value.at[0] : MINE_NOBODY_ASKED;
	return true;
}

enum err person_state_put_sharing(enum mine_sharing sharing)
{
	return offer_state_put(OFFERS_SHARING, sharing_key,
			       (struct bytes){&(uint8_t){(uint8_t)sharing}, 1});
}

/* ---- a whole decision ---- */

static enum err write_answers(const struct mine_facts *facts)
{
	struct map *keys = map_new();
	enum err e = keys ? ERR_OK : fail(ERR_NOMEM);

	for (size_t k = 0; !e && k < facts->answers_count; k++) {
		e = person_state_put_answer(&facts->answers[k]);
		if (!e)
			e = map_put(keys, BYTES_OF(facts->answers[k].device.b), bytes_text(""));
	}
	if (!e) {
		offer_state_keep_only(OFFERS_OWN, keys);
		offer_state_keep_only(OFFERS_ANSWERS, keys);
	}
	map_free(keys);
	return e;
}

enum err person_state_write(const struct mine *decision)
{
	const struct mine_facts *facts = &decision->facts;
	struct map *keys = map_new();
	/* The answers come first: once its ending is stored, a retired computer leaves none. */
	enum err e = keys ? write_answers(facts) : fail(ERR_NOMEM);

	for (size_t k = 0; !e && k < facts->endings_count; k++)
		e = put_ending(&facts->endings[k], keys);
	if (!e)
		offer_state_keep_only(OFFERS_ENDINGS, keys);
	map_free(keys);
	if (!e)
		e = write_known(facts);
	/* This comes last, because it also records that the upgrade is done. */
	return e ? e : person_state_put_sharing(facts->sharing);
}

void person_state_clear(void)
{
	static const enum offer_table tables[] = {
		OFFERS_OWN,       OFFERS_ANSWERS,  OFFERS_ENDINGS, OFFERS_PAIRINGS,
		OFFERS_STRANGERS, OFFERS_PROMISES, OFFERS_KNOWN,   OFFERS_SHARING};

	for (size_t k = 0; k < ARRAY_LEN(tables); k++)
		offer_state_keep_only(tables[k], NULL);
}

/* ---- pairings ---- */

static enum offer_table pairing_table(bool is_own)
{
	return is_own ? OFFERS_PAIRINGS : OFFERS_STRANGERS;
}

static void read_pairings(bool is_own, struct wr *list)
{
	struct offer_state_cursor cursor = {0};
	auto_wr value = {0};

	while (next_row(pairing_table(is_own), &cursor, &value, list)) {
		struct rd r = rd_of(wr_view(&value));
		struct person_pairing pairing = {.expires_ms = (int64_t)rd_u64(&r),
						 .is_own = is_own};

		memcpy(pairing.token.b, cursor.key, sizeof(pairing.token.b));
		pairing.folders_count =
			MIN(rd_left(&r) / sizeof(struct folder_id), ARRAY_LEN(pairing.folders));
		rd_copy(&r, pairing.folders, pairing.folders_count * sizeof(struct folder_id));
		/* STORED(0.11.0): the value ends before this byte. */
		const uint8_t if_second = rd_left(&r) == 1 ? rd_u8(&r) : MINE_NOBODY_ASKED;

		pairing.if_second = (enum mine_sharing)MIN(if_second, (uint8_t)MINE_NOBODY_ASKED);
		wr_raw(list, &pairing, sizeof(pairing));
	}
}

void person_state_read_pairings(struct wr *list)
{
	read_pairings(true, list);
	read_pairings(false, list);
}

enum err person_state_put_pairing(const struct person_pairing *pairing)
{
	auto_wr value = {0};

	assert(pairing->is_own || !pairing->folders_count);
	wr_u64(&value, (uint64_t)pairing->expires_ms);
	wr_raw(&value, pairing->folders, pairing->folders_count * sizeof(struct folder_id));
	wr_u8(&value, (uint8_t)pairing->if_second);
	return put(pairing_table(pairing->is_own), pairing->token.b, &value);
}

void person_state_remove_pairing(const struct person_pairing *pairing)
{
	offer_state_remove(pairing_table(pairing->is_own), pairing->token.b);
}

/* ---- promises ---- */

static struct bytes bytes_of_promise(const struct person_promise *promise)
{
	static_assert(sizeof(*promise) == 2 * HASH_LEN, "it has no padding");
	return (struct bytes){(const uint8_t *)promise, sizeof(*promise)};
}

void person_state_read_promises(struct wr *list)
{
	struct offer_state_cursor cursor = {0};
	auto_wr value = {0};

	while (next_row(OFFERS_PROMISES, &cursor, &value, list))
		if (value.len == sizeof(struct person_promise))
			wr_bytes(list, wr_view(&value));
}

enum err person_state_put_promise(const struct person_promise *promise)
{
	struct hash key;

	hash_blake(bytes_of_promise(promise), &key);
	return offer_state_put(OFFERS_PROMISES, key.b, bytes_of_promise(promise));
}

void person_state_remove_promise(const struct person_promise *promise)
{
	struct hash key;

	hash_blake(bytes_of_promise(promise), &key);
	offer_state_remove(OFFERS_PROMISES, key.b);
}
