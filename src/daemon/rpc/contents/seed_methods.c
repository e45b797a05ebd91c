// SPDX-License-Identifier: MIT
/* seed_methods.c - the control methods with which an adoption avoids downloads */
#include "daemon/rpc/contents/seed_methods.h"
#include "daemon/folders_impl.h"
#include "daemon/rpc/file_load.h"
#include "daemon/rpc/tell.h"
#include "folder/hostseed.h"
#include <fcntl.h>
#include <sys/stat.h>

static enum err store(struct host *h, const char *path, struct hostseed_window *window)
{
	struct shown file;

	host_lock(h);
	enum err e = tell_walk(node_view(host_node(h)), path, &file);

	host_unlock(h);
	if (e || file.type != TYPE_FILE)
		return e ? e : fail(ERR_INVAL);
	e = hostseed_store(h, file.id, window);
	if (e != ERR_AGAIN)
		return e;
	return file_load_nodes(h, file.id) ? hostseed_store(h, file.id, window)
					   : fail(ERR_UNREACHABLE);
}

enum exits seed_methods_store(struct daemon *d, const char *path, int fd, uint64_t offset,
			      json_t **ret, struct folders_say *say)
{
	const char *rest = "";
	struct stat st;

	/* Any other file might be under a peerfs mount, which the daemon must not touch. */
	if (fcntl(fd, F_GET_SEALS) < 0 || fstat(fd, &st) < 0)
		return folders_failed(say, EXIT_USAGE, "the request has no memfd");
	struct hostseed_window window = {.fd = fd, .range = {offset, (uint64_t)st.st_size}};
	struct folder *f = tell_folder_at(d, path, &rest, say);

	if (!f)
		return EXIT_NO_SUCH;
	const enum err e = store(f->host, rest, &window);

	loop_put(d->loop, f);
	if (e)
		return folders_failed(say, exits_of(e), "cannot store %s: %s", path, err_text(e));
	*ret = json_pack("{s:I, s:b}", "next", (json_int_t)window.next, "differs", window.differs);
	return EXIT_DONE;
}

enum exits seed_methods_sync(struct daemon *d, const char *name, struct folders_say *say)
{
	struct folder *f = loop_get(d->loop, name);

	if (!f)
		return folders_none(d, name, say);
	const enum err e = files_pack_sync(host_files(f->host));

	loop_put(d->loop, f);
	return e ? folders_failed(say, exits_of(e), "cannot flush the store of \"%s\": %s", name,
				  err_text(e))
		 : EXIT_DONE;
}
