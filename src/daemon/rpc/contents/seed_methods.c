// SPDX-License-Identifier: MIT
/* seed_methods.c - the control methods with which an adoption avoids downloads and old files */
#include "daemon/rpc/file_load.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/hostseed.h"
#include "replica/tree/query/former.h"
#include <fcntl.h>
#include <inttypes.h>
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

/* Store missing chunks of the file at path.  fd is a memfd with its contents from offset on. */
static enum exits on_seed(struct asked *a)
{
	const json_int_t offset = method_integer(a, "offset");
	struct stat st;

	if (offset < 0)
		return method_lacks(a, "offset");
	/* Any other file might be under a peerfs mount, which the daemon must not touch. */
	if (fcntl(a->fd, F_GET_SEALS) < 0 || fstat(a->fd, &st) < 0)
		return folders_failed(&a->say, EXIT_USAGE, "the request has no memfd");
	struct hostseed_window window = {.fd = a->fd,
					 .range = {(uint64_t)offset, (uint64_t)st.st_size}};

	const enum err e = store(a->folder->host, a->rest, &window);

	if (e)
		return folders_failed(&a->say, exits_of(e), "cannot store %s: %s", a->path,
				      err_text(e));
	a->result =
		json_pack("{s:I, s:b}", "next", (json_int_t)window.next, "differs", window.differs);
	return EXIT_DONE;
}

/* Make all blocks durable that a folder has stored or downloaded. */
static enum exits on_sync_blocks(struct asked *a)
{
	const enum err e = files_pack_sync(host_files(a->folder->host));

	return e ? folders_failed(&a->say, exits_of(e), "cannot flush the store of \"%s\": %s",
				  a->name, err_text(e))
		 : EXIT_DONE;
}

static void add_match(void *list, const struct former_match *match)
{
	json_t *o = json_pack("{s:b}", "current", match->is_current);

	if (match->version.inc) {
		field_set(o, "inode",
			  json_sprintf("%" PRIx64 ".%" PRIx64, match->inode.inc, match->inode.op));
		field_set(o, "version",
			  json_sprintf("%" PRIx64 ".%" PRIx64, match->version.inc,
				       match->version.op));
	}
	(void)json_array_append_new(list, o);
}

/* List the entries that have or had a path, and may equal the one that the request describes. */
static enum exits on_former_entries(struct asked *a)
{
	struct former_query query = {.path = a->rest, .type = TYPE_FILE};
	const char *target = method_path(a, "target");

	if (target) {
		query.type = TYPE_SYMLINK;
		query.target = bytes_text(target);
	} else if (field_flag(a->parameters, "directory")) {
		query.type = TYPE_DIR;
	} else if (json_is_integer(json_object_get(a->parameters, "size")) &&
		   method_integer(a, "size") >= 0) {
		query.size = (uint64_t)method_integer(a, "size");
	} else {
		return method_lacks(a, "size");
	}
	a->result = json_pack("{s:[]}", "entries");
	host_lock(a->folder->host);
	const enum err e = former_find(node_view(host_node(a->folder->host)), &query, add_match,
				       json_object_get(a->result, "entries"));

	host_unlock(a->folder->host);
	if (e)
		return folders_failed(&a->say, exits_of(e), "cannot read the history of %s: %s",
				      a->path, err_text(e));
	return EXIT_DONE;
}

const struct method seed_methods[] = {
	{"former_entries", BY_PATH, on_former_entries, KEEPS_DATA},
	{"seed", BY_PATH, on_seed, KEEPS_DATA},
	{"sync_blocks", BY_NAME, on_sync_blocks, KEEPS_DATA},
	{0},
};
