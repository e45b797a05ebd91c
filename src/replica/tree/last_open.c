// SPDX-License-Identifier: MIT
/*
 * last_open.c - when a program on this device last opened a file: see last_open.h
 *
 * Rows: TABLE_NOTE, 'l', inode -> time i64
 */
#include "replica/tree/last_open.h"
#include "replica/db/schema.h"

struct row_key {
	uint8_t b[2 + INODE_ID_LEN];
};

static struct row_key key_of(struct inode_id inode)
{
	struct row_key key = {{TABLE_NOTE, 'l'}};

	(void)ids_key(key.b + 2, inode);
	return key;
}

int64_t last_open_get(struct kv *kv, struct inode_id inode)
{
	const struct row_key key = key_of(inode);
	struct bytes value;

	if (kv_get(kv, BYTES_OF(key.b), &value) || value.len != sizeof(int64_t))
		return 0;
	return (int64_t)bytes_get_be64(value.at);
}

enum err last_open_set(struct kv *kv, struct inode_id inode, int64_t ms)
{
	const struct row_key key = key_of(inode);
	uint8_t value[sizeof(ms)];

	bytes_put_be64(value, (uint64_t)ms);
	return kv_put(kv, BYTES_OF(key.b), BYTES_OF(value));
}

enum err last_open_forget(struct kv *kv, struct inode_id inode)
{
	const struct row_key key = key_of(inode);
	const enum err e = kv_get(kv, BYTES_OF(key.b), &(struct bytes){});

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	return kv_del(kv, BYTES_OF(key.b));
}
