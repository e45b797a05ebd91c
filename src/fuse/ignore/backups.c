// SPDX-License-Identifier: MIT
/* backups.c - ignored files that stay so under another form of their name: see backups.h */
#include "fuse/ignore/backups.h"
#include "replica/special/copyname.h"
#include "replica/special/toolfile.h"

bool backups_find(struct trees *t, struct inode_id file, struct bytes name, struct backup_mark *ret)
{
	struct bytes value;

	if (!trees_is_private(t, file))
		return false;
	if (view_xattr(trees_view(t, file), file, bytes_text(TREES_ORIGIN_KEY), &value))
		return false;
	const bool is_copy = value.len > HASH_LEN && !value.at[value.len - HASH_LEN - 1];
	const struct bytes origin = {value.at, is_copy ? value.len - HASH_LEN - 1 : value.len};

	if (!origin.len || origin.len > NAME_BYTES_MAX)
		return false;
	*ret = (struct backup_mark){.origin_len = origin.len, .is_copy = is_copy};
	memcpy(ret->origin, origin.at, origin.len);
	if (!is_copy)
		return toolfile_is_longer_form(name, origin);
	memcpy(ret->contents.b, value.at + origin.len + 1, HASH_LEN);
	return copyname_matches(name, origin);
}

void backups_mark(struct trees *t, struct inode_id file, const struct backup_mark *mark)
{
	uint8_t value[NAME_BYTES_MAX + 1 + HASH_LEN] = {};
	const size_t len = mark->origin_len + (mark->is_copy ? 1 + HASH_LEN : 0);
	struct event ev = {.kind = EV_XATTR,
			   .by_daemon = true,
			   .xattr = {.inode = file,
				     .key = bytes_text(TREES_ORIGIN_KEY),
				     .value = {value, len}}};

	assert(trees_host(t, file) == trees_private(t));
	memcpy(value, mark->origin, mark->origin_len);
	memcpy(value + mark->origin_len + 1, mark->contents.b, HASH_LEN);
	(void)!host_step(trees_private(t), &ev);
}

bool backups_keep(struct trees *t, const struct shown *file, struct bytes new_name)
{
	struct backup_mark mark;

	trees_lock(t);
	assert(trees_is_private(t, file->id));
	const bool has_origin = backups_find(t, file->id, new_name, &mark);

	trees_unlock(t);
	if (has_origin)
		return true;
	if (!toolfile_is_longer_form(new_name, (struct bytes){file->name, file->name_len}))
		return false;
	mark = (struct backup_mark){.origin_len = file->name_len};
	memcpy(mark.origin, file->name, file->name_len);
	backups_mark(t, file->id, &mark);
	return true;
}
