// SPDX-License-Identifier: MIT
/* seed_methods.c - the control methods with which an adoption avoids downloads and old files */
#include "daemon/rpc/file_load.h"
#include "daemon/rpc/history/doubled_list.h"
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "folder/hostseed.h"
#include "replica/tree/query/former.h"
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

/* Read the window of a request.  Its fd is a memfd with a local copy's contents from offset on. */
static enum exits take_window(struct asked *a, struct hostseed_window *ret)
{
	const json_int_t offset = method_integer(a, "offset");
	struct stat st;

	if (offset < 0)
		return method_lacks(a, "offset");
	/* Any other file might be under a peerfs mount, which the daemon must not touch. */
	if (fcntl(a->fd, F_GET_SEALS) < 0 || fstat(a->fd, &st) < 0)
		return folders_failed(&a->say, EXIT_USAGE, "the request has no memfd");
	ret->fd = a->fd;
	ret->range = (struct span){(uint64_t)offset, (uint64_t)st.st_size};
	return EXIT_DONE;
}

static json_t *window_json(const struct hostseed_window *w)
{
	return json_pack("{s:I, s:b}", "next", (json_int_t)w->next, "differs", w->differs);
}

/* Store missing chunks of the file at path. */
static enum exits on_seed(struct asked *a)
{
	struct hostseed_window window = {0};
	const enum exits x = take_window(a, &window);

	if (x)
		return x;
	const enum err e = store(a->folder->host, a->rest, &window);

	if (e)
		return folders_failed(&a->say, exits_of(e), "cannot store %s: %s", a->path,
				      err_text(e));
	a->result = window_json(&window);
	return EXIT_DONE;
}

/* Compare a local copy with a version, without fetching its chunks. */
static enum exits on_compare_version(struct asked *a)
{
	struct hostseed_window window = {0};
	struct host *h = a->folder->host;
	struct inode_id file;
	struct dot version;

	if (!version_request_parse_id(method_text(a, "inode"), &file.inc, &file.op))
		return method_lacks(a, "inode");
	if (!version_request_parse_id(method_text(a, "version"), &version.inc, &version.op))
		return method_lacks(a, "version");
	const enum exits x = take_window(a, &window);

	if (x)
		return x;
	enum err e = hostseed_compare(h, file, version, &window);

	if (e == ERR_AGAIN)
		e = file_load_version_nodes(h, file, version)
			    ? hostseed_compare(h, file, version, &window)
			    : fail(ERR_UNREACHABLE);
	if (e)
		return folders_failed(&a->say, exits_of(e),
				      "cannot compare a version in \"%s\": %s", a->name,
				      err_text(e));
	a->result = window_json(&window);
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
	json_t *o = json_pack("{s:b, s:b}", "current", match->is_current, "exists",
			      match->still_exists);

	if (match->moved_to)
		tell_put(o, "moved_to", match->moved_to);
	if (match->version.inc) {
		field_set(o, "inode", version_request_id(match->inode.inc, match->inode.op));
		field_set(o, "version", version_request_id(match->version.inc, match->version.op));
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
	hosthistory_lock(a->folder->host);
	const enum err e = former_find(node_view(host_node(a->folder->host)), &query, add_match,
				       json_object_get(a->result, "entries"));

	hosthistory_unlock(a->folder->host);
	if (e)
		return folders_failed(&a->say, exits_of(e), "cannot read the history of %s: %s",
				      a->path, err_text(e));
	return EXIT_DONE;
}

const struct method seed_methods[] = {
	{"compare_version", BY_NAME | AT_ONCE, on_compare_version, KEEPS_DATA},
	{"former_entries", BY_PATH | AT_ONCE, on_former_entries, KEEPS_DATA},
	{"note_doubled", BY_NAME | AT_ONCE, doubled_list_note, KEEPS_DATA},
	{"seed", BY_PATH | AT_ONCE, on_seed, KEEPS_DATA},
	{"sync_blocks", BY_NAME | AT_ONCE, on_sync_blocks, KEEPS_DATA},
	{0},
};
