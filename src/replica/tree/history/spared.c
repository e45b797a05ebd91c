// SPDX-License-Identifier: MIT
/*
 * spared.c - the last readable versions of files: see spared.h
 *
 * Rows: STATE_SPARED inode version file -> nothing
 */
#include "replica/tree/history/spared.h"

#define KEY_HEAD 2

static struct rkey key_of(const struct spared *s)
{
	struct rkey key = rows_key(TABLE_STATE);

	key.b[key.len++] = STATE_SPARED;
	rows_key_inode(&key, s->inode);
	rows_key_inode(&key, (struct inode_id){s->version.inc, s->version.op});
	rows_key_inode(&key, s->file);
	return key;
}

void spared_put(struct view *v, const struct spared *s)
{
	const struct rkey key = key_of(s);
	struct bytes value;

	if (kv_get(v->kv, rows_key_bytes(&key), &value))
		rows_fail(v, kv_put(v->kv, rows_key_bytes(&key), (struct bytes){key.b, 0}));
}

void spared_delete(struct view *v, const struct spared *s)
{
	const struct rkey key = key_of(s);

	rows_fail(v, kv_del(v->kv, rows_key_bytes(&key)));
}

bool spared_next(struct view *v, struct spared *s)
{
	const struct rkey from = key_of(s);
	struct bytes key, value;
	const enum err e = kv_next_in(v->kv, rows_key_bytes(&from), KEY_HEAD, true, &key, &value);

	if (e) {
		rows_fail(v, e == ERR_NOENT ? ERR_OK : e);
		return false;
	}
	struct rd r = {.at = key.at + KEY_HEAD, .end = key.at + key.len};

	s->inode = ids_rd_key_inode(&r);
	const struct inode_id version = ids_rd_key_inode(&r);

	s->version = (struct dot){version.inc, version.op};
	s->file = ids_rd_key_inode(&r);
	return rd_done(&r);
}

bool spared_has(struct view *v, struct inode_id inode, const struct dot *version)
{
	struct spared s = {.inode = inode, .version = version ? *version : (struct dot){0, 0}};

	return spared_next(v, &s) && inode_equal(s.inode, inode) &&
	       (!version || dot_compare(s.version, *version) == 0);
}
