// SPDX-License-Identifier: MIT
/*
 * hostprivate.c - the store of what is ignored: part of host.h
 *
 * I1  it is there whole or not at all: it is made, and removed, under another name
 */
#include "folder/host_impl.h"
#include "folder/hostspace.h"
#include "folder/jobs/hosterase.h"
#include "folder/open/hostrepair.h"
#include "os/fdio.h"
#include "os/paths.h"
#include "store/aside.h"
#include "store/journal.h"
#include <fcntl.h>

#define PATH_ROOM (PATHS_MAX + 16)

static const char *path_in(const struct host *of, const char *name, char ret[PATH_ROOM])
{
	(void)snprintf(ret, PATH_ROOM, "%s/%s", of->store, name);
	return ret;
}

/* I1 */
static enum err rename_in(const struct host *of, const char *from, const char *to)
{
	auto_fd dir = open(of->store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	atomic_bool broken = false;

	if (dir < 0 || renameat(dir, from, dir, to) < 0)
		return report_sys("rename in", of->store);
	return fdio_sync_dir(dir, of->store, &broken);
}

bool host_has_private(const struct host *of)
{
	char path[PATH_ROOM];

	return files_are_in(path_in(of, FILES_PRIVATE, path));
}

/* Return false if the names in the folder's store may be those of a restored one. */
static bool owns_names(const struct host *of)
{
	return journal_check_place(files_journal(of->files)) == JOURNAL_IN_PLACE;
}

static enum err found(struct host *of)
{
	char path[PATH_ROOM];

	(void)files_remove(path_in(of, FILES_PRIVATE_NEW, path));
	enum err e = hostspace_admit_private(of);

	if (!e)
		e = host_found(path, of->c.device, of->c.device_name, FILES_PRIVATE);
	return e ? e : rename_in(of, FILES_PRIVATE_NEW, FILES_PRIVATE);
}

enum err host_open_private(struct host *of, const struct host_config *c, bool make,
			   struct host **ret)
{
	char path[PATH_ROOM];
	struct host_config use = *c;

	if (!owns_names(of))
		return fail(ERR_IO);
	enum err e = make && !host_has_private(of) ? found(of) : ERR_OK;

	use.store = path_in(of, FILES_PRIVATE, path);
	use.name = of->c.name;
	use.device = of->c.device;
	use.device_name = of->c.device_name;
	use.read_timeout_ms = of->c.read_timeout_ms;
	use.has_passphrase = of->c.has_passphrase;
	use.has_passphrase_arg = of->c.has_passphrase_arg;
	use.keep_ms = 1;
	use.is_private = true;
	use.policy = (struct host_policy){.cache_size = 0};
	if (!e)
		e = hostrepair_open(&use, ret);
	/* A first attempt on a full disk leaves nothing behind, and is repeated by the next write.
	 */
	hosthealth_set_private_error(of, host_has_private(of) ? e : ERR_OK);
	if (e) {
		report(REPORT_ERROR, "cannot open the store of ignored files %s: %s. %s", path,
		       err_text(e),
		       e == ERR_NOSPC ? "Free some space on that disk."
				      : "Check it with peerfs fsck.");
		return e;
	}
	(*ret)->parent = of;
	if ((*ret)->has_cut)
		of->has_cut = true;
	hosterase_set_ignored(of, *ret);
	return ERR_OK;
}

void host_close_private(const struct host *of, struct host *take)
{
	char path[PATH_ROOM];
	struct shown s;

	host_lock(take);
	const bool empty = !take->dead && aside_state(take->store) != ASIDE_INCOMPLETE &&
			   view_next(node_view(take->node), INODE_ROOT, (struct bytes){NULL, 0},
				     &s) == ERR_NOENT;

	host_unlock(take);
	host_close(take);
	if (!owns_names(of))
		return;
	(void)files_remove(path_in(of, FILES_PRIVATE_NEW, path));
	if (empty && !rename_in(of, FILES_PRIVATE, FILES_PRIVATE_NEW))
		(void)files_remove(path);
}
