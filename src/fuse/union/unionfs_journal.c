// SPDX-License-Identifier: MIT
/* unionfs_journal.c - turn an ignored file into a sidecar of a shared database: part of unionfs.h
 */
#include "folder/readback.h"
#include "fuse/union/route.h"
#include "fuse/union/unionfs.h"
#include "replica/content/sidecars.h"

/* Copy an ignored file into an open sidecar, durably. */
static enum err copy_ignored(struct unionfs *u, struct inode_id from, const struct event *made)
{
	struct host *private = trees_private(u->trees);
	struct event open = {.kind = EV_OPEN, .open.inode = from};
	uint8_t *buf = malloc(UNIONFS_COPY_BYTES);
	enum err e = buf ? host_step(private, &open) : fail(ERR_NOMEM);

	for (uint64_t off = 0; !e;) {
		struct event write = {.kind = EV_WRITE,
				      .write = {.file = made->make.file, .off = off}};
		uint32_t len = 0;

		e = host_read(private, open.open.file, off, UNIONFS_COPY_BYTES, 0, false, buf,
			      &len);
		if (e || !len)
			break;
		e = host_room(u->host, made->make.inode, len);
		if (!e)
			e = host_data(u->host, (struct bytes){buf, len}, &write);
		if (!e)
			e = host_step(u->host, &write);
		off += len;
	}
	if (!e)
		e = readback_check(private, open.open.file);
	if (open.open.file)
		(void)!host_release(private, open.open.file, false);
	free(buf);
	return e ? e : host_fsync(u->host);
}

/* The ignored file hides the sidecar until that is complete.  No other request is running. */
static enum err replace_ignored(struct unionfs *u, const struct place *at, struct inode_id database)
{
	struct event make = {.kind = EV_MAKE,
			     .by_daemon = true,
			     .make = {.dir = at->parent,
				      .name = at->name,
				      .open = true,
				      .write = true,
				      .sidecar = MAKE_COPIED_SIDECAR,
				      .database = database}};
	struct event unlink = {
		.kind = EV_UNLINK, .by_daemon = true, .name = {at->parent, at->name}};
	struct node_stat st;
	struct shown ignored;
	struct shown below;

	trees_lock(u->trees);
	const bool unused = !trees_lookup(u->trees, at->parent, at->name, &ignored) &&
			    trees_is_private(u->trees, ignored.id) && ignored.type == TYPE_FILE &&
			    !nodes_open_file(u->nodes, ignored.id) &&
			    !trees_stat(u->trees, ignored.id, 0, &st);
	const bool was_interrupted =
		!node_lookup(host_node(u->host), at->parent, at->name, &below) &&
		sidecars_is_id(below.id);

	trees_unlock(u->trees);
	if (!unused)
		return ERR_BUSY;
	make.make.what = (struct make){.type = TYPE_FILE,
				       .mode = st.a.mode,
				       .has_owner = st.a.has_owner,
				       .uid = st.a.uid,
				       .gid = st.a.gid};
	enum err e = was_interrupted ? host_step(u->host, &unlink) : ERR_OK;

	if (!e)
		e = host_step(u->host, &make);
	if (e)
		return e;
	e = copy_ignored(u, ignored.id, &make);
	if (!e)
		e = route_remove_name(u, &unlink);
	if (e)
		(void)!host_step(u->host, &unlink);
	(void)!host_release(u->host, make.make.file, true);
	return e ? e : host_fsync(trees_private(u->trees));
}

enum err unionfs_share_journal(struct unionfs *u, const struct place *at, struct inode_id database)
{
	const enum context_lock_mode had = context_lock(u->turns, CONTEXT_EXCLUSIVE);
	const enum err e = replace_ignored(u, at, database);

	(void)context_lock(u->turns, had);
	if (e)
		return e;
	(void)nodes_name_due(u->nodes, at->parent, at->name, false);
	lists_changed(u->lists, nodes_nodeid(u->nodes, at->parent));
	notify_kick(u->notify);
	return ERR_OK;
}
