// SPDX-License-Identifier: MIT
/* root_keys.c - see root_keys.h */
#include "replica/tree/view/root_keys.h"

bool root_keys_next(struct root_keys *keys)
{
	const char *after = keys->key[0] ? keys->key : keys->prefix;
	struct bytes next;
	const enum err e = view_xattr_next(keys->view, INODE_ROOT, bytes_text(after), &next);

	keys->error = e == ERR_NODATA ? ERR_OK : e;
	if (e || !bytes_prefix(next, bytes_text(keys->prefix)))
		return false;
	assert(next.len < sizeof(keys->key));
	memcpy(keys->key, next.at, next.len);
	keys->key[next.len] = '\0';
	return true;
}
