// SPDX-License-Identifier: MIT
/*
 * borrow.c - take space from a store's reserve, so that a command works on a full disk
 *
 * Changing a setting or recording a mount creates a small file.  Only stores in the default
 * place are asked, because a store is normally moved in order to put it on another disk.
 */
#include "cli/client/borrow.h"
#include "os/fdio.h"
#include "store/reserve.h"
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>

bool borrow_space(const struct paths *p)
{
	char path[PATHS_MAX + 16];
	bool freed = false;

	(void)snprintf(path, sizeof(path), "%s/folders", p->data);
	DIR *stores = opendir(path);

	if (!stores)
		return false;
	for (const struct dirent *entry; !freed && (entry = readdir(stores));) {
		auto_fd store =
			openat(dirfd(stores), entry->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

		freed = store >= 0 && strcmp(entry->d_name, ".") != 0 &&
			strcmp(entry->d_name, "..") != 0 && reserve_lend(store);
	}
	(void)closedir(stores);
	return freed;
}
