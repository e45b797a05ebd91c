// SPDX-License-Identifier: MIT
/* rescue_list.c - see rescue_list.h */
#include "replica/retention/rescue_list.h"
#include "replica/db/schema.h"
#include "replica/step/step.h"

#define ROW_ENTRY 'e'
#define PREFIX_LEN 2

static const uint8_t saved_key[] = {TABLE_RESCUE, 'v'};

static struct step_key key_of(uint64_t number)
{
	struct step_key key;

	step_key_init(&key, TABLE_RESCUE);
	step_key_u8(&key, ROW_ENTRY);
	step_key_u64(&key, number);
	return key;
}

enum err rescue_list_put(struct kv *kv, uint64_t number, struct bytes entry)
{
	const struct step_key key = key_of(number);

	return kv_put(kv, step_key_view(&key), entry);
}

bool rescue_list_has(struct kv *kv, uint64_t number, struct bytes entry)
{
	const struct step_key key = key_of(number);
	struct bytes row;
	const enum err e = kv_get(kv, step_key_view(&key), &row);

	return e ? e != ERR_NOENT : bytes_equal(row, entry);
}

static enum err find_row(struct kv *kv, uint64_t *number, struct bytes *ret)
{
	const struct step_key from = key_of(*number);
	struct bytes key;
	const enum err e = kv_next_in(kv, step_key_view(&from), PREFIX_LEN, false, &key, ret);

	if (e)
		return e;
	if (key.len != from.len)
		return fail(ERR_DAMAGED);
	*number = bytes_get_be64(key.at + PREFIX_LEN);
	return ERR_OK;
}

enum err rescue_list_next(struct kv *kv, uint64_t *number, struct wr *buffer,
			  struct rescue_entry *ret)
{
	struct bytes row;
	const enum err e = find_row(kv, number, &row);

	if (e)
		return e;
	wr_reset(buffer);
	wr_bytes(buffer, row);
	return buffer->bad ? fail(ERR_NOMEM) : rescue_entry_decode(wr_view(buffer), ret);
}

enum err rescue_list_delete(struct kv *kv, uint64_t first, uint64_t end)
{
	for (uint64_t number = first; number < end; number++) {
		struct bytes row;
		enum err e = find_row(kv, &number, &row);

		if (e || number >= end)
			return e == ERR_NOENT ? ERR_OK : e;
		const struct step_key key = key_of(number);

		e = kv_del(kv, step_key_view(&key));
		if (e)
			return e;
	}
	return ERR_OK;
}

enum err rescue_list_set_saved(struct kv *kv, const struct vector *saved)
{
	struct wr row = {0};

	vector_encode(&row, saved);
	const enum err e =
		row.bad ? fail(ERR_NOMEM) : kv_put(kv, BYTES_OF(saved_key), wr_view(&row));

	wr_fini(&row);
	return e;
}

struct vector *rescue_list_saved(struct kv *kv)
{
	struct vector *saved;
	struct bytes row;

	if (kv_get(kv, BYTES_OF(saved_key), &row))
		return NULL;
	struct rd r = rd_of(row);

	return vector_decode(&r, &saved) ? NULL : saved;
}
