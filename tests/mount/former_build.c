// SPDX-License-Identifier: MIT
/*
 * former_build.c - give a local directory the mark that 0.10.0 gave to a build directory
 *
 *	former_build STORE NAME...
 *
 * The names are the components of the directory's path.  The device is that of PEERFS_HOME, and no
 * daemon may have the store open.
 */
#include "config/device.h"
#include "folder/host.h"
#include "os/rand.h"

/* As that release stored it: the attribute has no value. */
static bool mark(struct host *local, char **names)
{
	struct shown dir = {.id = INODE_ROOT};
	enum err e = ERR_OK;

	host_lock(local);
	for (; *names && !e; names++)
		e = view_lookup(node_view(host_node(local)), dir.id, bytes_text(*names), &dir);
	host_unlock(local);
	struct event ev = {.kind = EV_XATTR,
			   .by_daemon = true,
			   .xattr = {.inode = dir.id,
				     .key = bytes_text("peerfs.build"),
				     .value = bytes_text("")}};

	return !e && !host_step(local, &ev) && !host_fsync(local);
}

int main(int argc, char **argv)
{
	static struct paths paths; /* too large for the stack */
	struct host *shared, *local;
	struct sign_pair device;
	char why[512];

	rand_init();
	if (argc < 3 || paths_find(&paths, why, sizeof(why)))
		return 1;
	if (device_read(&paths, &device, why, sizeof(why)))
		return 1;
	if (host_open(&(struct host_config){.store = argv[1], .device = &device}, &shared))
		return 1;
	if (host_open_private(shared, &(struct host_config){}, false, &local))
		return 1;
	const bool is_done = mark(local, argv + 2);

	host_close_private(shared, local);
	host_close(shared);
	return !is_done;
}
