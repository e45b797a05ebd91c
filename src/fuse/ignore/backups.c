// SPDX-License-Identifier: MIT
/* backups.c - ignored files that stay so under a longer form of their name: see backups.h */
#include "fuse/ignore/backups.h"
#include "replica/special/toolfile.h"

bool backups_is_kept(struct trees *t, struct inode_id file, struct bytes name)
{
	struct bytes origin;

	if (!trees_is_private(t, file))
		return false;
	if (view_xattr(trees_view(t, file), file, bytes_text(TREES_ORIGIN_KEY), &origin))
		return false;
	return toolfile_is_longer_form(name, origin);
}

bool backups_keep(struct trees *t, const struct shown *file, struct bytes new_name)
{
	const struct bytes name = {file->name, file->name_len};
	struct event ev = {.kind = EV_XATTR,
			   .by_daemon = true,
			   .xattr = {.inode = file->id, .key = bytes_text(TREES_ORIGIN_KEY)}};

	trees_lock(t);
	assert(trees_is_private(t, file->id));
	const bool has_origin = backups_is_kept(t, file->id, new_name);

	trees_unlock(t);
	if (has_origin)
		return true;
	if (!toolfile_is_longer_form(new_name, name))
		return false;
	ev.xattr.value = name;
	/* After a failure it stays here all the same, and the status says that no rule matches. */
	(void)!host_step(trees_private(t), &ev);
	return true;
}
