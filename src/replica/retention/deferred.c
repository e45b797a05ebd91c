// SPDX-License-Identifier: MIT
/*
 * deferred.c - the files that the user has evicted while their keepers could not be reached
 *
 * Row: STATE_DEFERRED inode -> the dot of the version, big-endian
 */
#include "replica/retention/deferred.h"
#include "replica/db/schema.h"

#define PREFIX_BYTES 2

static struct step_key key_of(struct inode_id file)
{
	struct step_key key;

	step_key_init(&key, TABLE_STATE);
	step_key_u8(&key, STATE_DEFERRED);
	step_key_u64(&key, file.inc);
	step_key_u64(&key, file.op);
	return key;
}

static struct bytes value_of(struct dot version, uint8_t ret[INODE_ID_LEN])
{
	return ids_key(ret, (struct inode_id){version.inc, version.op});
}

enum err deferred_add(struct kv *kv, struct inode_id file, struct dot version)
{
	const struct step_key key = key_of(file);
	uint8_t value[INODE_ID_LEN];

	return kv_put(kv, step_key_view(&key), value_of(version, value));
}

enum err deferred_remove(struct kv *kv, struct inode_id file)
{
	const struct step_key key = key_of(file);
	struct bytes value;
	const enum err e = kv_get(kv, step_key_view(&key), &value);

	if (e == ERR_NOENT) /* a deletion would still be written to the index */
		return ERR_OK;
	return e ? e : kv_del(kv, step_key_view(&key));
}

bool deferred_has(struct kv *kv, struct inode_id file, struct dot version)
{
	const struct step_key key = key_of(file);
	uint8_t expected[INODE_ID_LEN];
	struct bytes value;

	return !kv_get(kv, step_key_view(&key), &value) &&
	       bytes_equal(value, value_of(version, expected));
}

enum err deferred_next(struct kv *kv, struct inode_id *file)
{
	const struct step_key after = key_of(*file);
	struct bytes key, value;
	const enum err e = kv_next_in(kv, step_key_view(&after), PREFIX_BYTES, true, &key, &value);

	if (e)
		return e;
	if (key.len != after.len)
		return fail(ERR_DAMAGED);
	struct rd id = rd_of((struct bytes){key.at + PREFIX_BYTES, INODE_ID_LEN});

	*file = ids_rd_key_inode(&id);
	return ERR_OK;
}
