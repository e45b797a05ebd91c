// SPDX-License-Identifier: MIT
/*
 * cross_in_place.c - move entries to the other tree under the same names: part of cross.h
 *
 * The invariants of cross.c hold.  The kernel locks nothing here, so no request runs while both
 * trees have a name.
 */
#include "fuse/union/cross_impl.h"
#include "fuse/union/route.h"

static enum err look_in_place(struct unionfs *u, const struct shown *s, struct crossing *c)
{
	*c = (struct crossing){.u = u, .top = c, .flags = LOCAL_NOREPLACE, .in_place = true};
	c->old = c->at = (struct place){s->at, {s->name, s->name_len}};
	const enum err e = cross_look(c);

	return e || inode_equal(c->from.inode, s->id) ? e : fail(ERR_XDEV);
}

/* A SQLite database must stay in the tree of its journal. */
static bool has_journal(const struct crossing *c)
{
	char name[NAME_BYTES_MAX + sizeof("-journal")];
	bool has = false;
	struct shown s;

	trees_lock(c->u->trees);
	for (int wal = 0; wal < 2 && c->is.size && c->is.size % 512 == 0; wal++) {
		const int len = snprintf(name, sizeof(name), "%.*s-%s", (int)c->old.name.len,
					 (const char *)c->old.name.at, wal ? "wal" : "journal");

		has |= len <= NAME_BYTES_MAX &&
		       !trees_lookup(c->u->trees, c->old.parent, bytes_text(name), &s);
	}
	trees_unlock(c->u->trees);
	return has;
}

/* Another device may have replaced a shared original, which the copy hides by now. */
static enum err remove_original(const struct crossing *c)
{
	struct shown s;

	host_lock(c->u->host);
	const bool is_replaced =
		cross_to_private(c) &&
		(node_lookup(host_node(c->u->host), c->old.parent, c->old.name, &s) ||
		 !inode_equal(s.id, c->from.inode));

	host_unlock(c->u->host);
	return is_replaced || c->changed ? fail(ERR_XDEV)
					 : cross_remove_at(c, &c->from, c->old.name);
}

static void end_in_place(struct crossing *c)
{
	cross_switch_nodes(c);
	if (c->forks || !c->done)
		(void)nodes_name_due(c->u->nodes, c->at.parent, c->at.name, false);
	cross_release(c);
	const uint64_t nodeid = nodes_nodeid(c->u->nodes, c->at.parent);

	if (nodeid)
		lists_changed(c->u->lists, nodeid);
	notify_kick(c->u->notify);
}

void cross_files_in_place(struct unionfs *u, const struct shown *entries, uint32_t count,
			  enum err *results)
{
	struct crossing *all = calloc(count, sizeof(*all));

	while (!all && count)
		results[--count] = fail(ERR_NOMEM);
	for (uint32_t i = 0; i < count; i++) {
		context_lock(u->turns, CONTEXT_SHARED);
		results[i] = look_in_place(u, &entries[i], &all[i]);
		if (!results[i])
			results[i] = cross_copy_file(&all[i]);
	}
	context_lock(u->turns, CONTEXT_UNLOCKED);
	(void)cross_sync_both(u); /* so that requests wait only for the flush of the names */
	context_lock(u->turns, CONTEXT_EXCLUSIVE);
	for (uint32_t i = 0; i < count; i++)
		if (!results[i])
			results[i] =
				has_journal(&all[i]) ? fail(ERR_BUSY) : cross_take_place(&all[i]);
	const enum err unsynced = cross_sync_both(u); /* I1 */

	for (uint32_t i = 0; i < count; i++) {
		struct crossing *c = &all[i];

		if (!results[i])
			results[i] = unsynced ? unsynced : remove_original(c);
		if (results[i])
			cross_take_back(c);
		end_in_place(c);
	}
	context_lock(u->turns, CONTEXT_UNLOCKED);
	(void)cross_sync_both(u); /* an ignored original that came back would hide later writes */
	free(all);
}

/* Give the twin of a directory its attributes and its role, between route_begin() and its end. */
static enum err promote_twin(struct crossing *c)
{
	const struct view_attr *a = &c->is.a;
	struct unionfs *u = c->u;
	enum err e = route_dir(u, c->from.inode, cross_to_private(c), &c->to.inode);
	struct event attrs = {.kind = EV_SETATTR,
			      .setattr = {.inode = c->to.inode,
					  .set_mode = true,
					  .mode = a->mode,
					  .set_owner = a->has_owner,
					  .uid = a->uid,
					  .gid = a->gid}};

	c->to.host = cross_to_private(c) ? trees_private(u->trees) : u->host;
	if (!e)
		e = cross_copy_attrs(c);
	if (e || !cross_to_private(c))
		return e;
	e = host_step(c->to.host, &attrs);
	if (!e)
		e = trees_set_partner(u->trees, c->to.inode, NULL);
	if (!e)
		e = host_fsync(c->to.host); /* I1 */
	if (!e)
		e = host_step(u->host, &(struct event){.kind = EV_RMDIR,
						       .is_intended = true,
						       .name = {c->old.parent, c->old.name}});
	if (e)
		u->may_be_misplaced = true; /* so that it gets its partner back */
	return e;
}

enum err cross_dir_in_place(struct unionfs *u, const struct shown *dir, struct inode_id *copy)
{
	struct crossing c;

	context_lock(u->turns, CONTEXT_EXCLUSIVE);
	enum err e = look_in_place(u, dir, &c);

	route_begin(u);
	if (!e)
		e = promote_twin(&c);
	route_end(u, e || cross_to_private(&c) ? dir->id : c.to.inode, c.at.name);
	c.done = !e && !nodes_nodeid(u->nodes, c.to.inode); /* an inode has one node */
	*copy = c.to.inode;
	end_in_place(&c);
	context_lock(u->turns, CONTEXT_UNLOCKED);
	return e;
}
