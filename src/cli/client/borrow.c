// SPDX-License-Identifier: MIT
/*
 * borrow.c - take space from a store's reserve, so that a command works on a full disk
 *
 * Changing a setting or recording a mount creates a small file.  Only stores in the default
 * place are asked, because a store is normally moved in order to put it on another disk.
 */
#include "cli/client/borrow.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "store/reserve.h"
#include <fcntl.h>
#include <stdio.h>

bool borrow_space(const struct paths *p)
{
	char path[PATHS_MAX + 16];
	bool freed = false;

	(void)snprintf(path, sizeof(path), "%s/folders", p->data);
	auto_dirlist list = dirlist_open(AT_FDCWD, path);

	while (!freed && dirlist_next(&list)) {
		auto_fd store = openat(list.fd, list.name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

		freed = store >= 0 && reserve_lend(store);
	}
	return freed;
}
