// SPDX-License-Identifier: MIT
/*
 * unionfs_claims.c - protect the files that other devices have claimed: part of unionfs.h
 *
 * The claims are read again after the root's attributes have changed.  Without claims, a check is
 * two atomic loads.  The kernel must not cache the mode of a protected file, because a claim can
 * end without any change of the tree.  Only a new claim or a moved directory needs an invalidation.
 */
#include "fuse/union/unionfs.h"
#include "fuse/union/unionfs_impl.h"
#include "os/watchers.h"
#include "replica/special/toolfile.h"

#define LINKS_MAX 8 /* names of one file that are checked */

static bool may_have_claims(struct unionfs *u)
{
	return !u->claims_are_current || u->has_claims;
}

/* The caller holds the lock. */
static const struct claims *current(struct unionfs *u)
{
	if (!u->claims_are_current) {
		u->has_claims = true;
		u->claims_are_current = true;
		if (claims_load(host_node(u->host), &u->claims))
			u->claims_are_current = false;
		u->has_claims = u->claims.count > 0;
	}
	return &u->claims;
}

const struct claim *unionfs_claim(struct unionfs *u, struct inode_id inode)
{
	const struct claim *c = NULL;
	struct shown s;

	if (!may_have_claims(u))
		return NULL;
	const struct claims *list = current(u);
	struct node *n = host_node(u->host);

	for (uint32_t k = 0; !c && k < LINKS_MAX && !view_find_kth(node_view(n), inode, k, &s); k++)
		c = claims_find(n, list, (struct place){s.at, {s.name, s.name_len}});
	return c;
}

bool unionfs_is_protected(struct unionfs *u, struct inode_id inode)
{
	const struct claim *c = unionfs_claim(u, inode);

	return c && !c->is_mine && !c->is_lock;
}

static uint64_t serial_of(const struct claim *c)
{
	return c->id + (uint64_t)c->since_ms;
}

bool unionfs_has_refused(const struct unionfs *u, const struct claim *c)
{
	for (size_t i = 0; i < ARRAY_LEN(u->refused); i++)
		if (u->refused[i] == serial_of(c))
			return true;
	return false;
}

/* Return true if c forbids a change.  The mode does not show a lock, so the user is told. */
static bool refuses(struct unionfs *u, const struct claim *c)
{
	if (!c || c->is_mine)
		return false;
	if (c->is_lock && !unionfs_has_refused(u, c)) {
		u->refused[u->refusals++ % ARRAY_LEN(u->refused)] = serial_of(c);
		watchers_signal();
	}
	return true;
}

/* After EROFS, but not after EACCES, a reader of LMDB goes on without its lock file.  That is safe,
 * because its open data file stays on one version.  Other programs expect EACCES. */
static enum err refusal_of(struct unionfs *u, const struct claim *c, struct inode_id inode)
{
	struct shown s;

	if (!c->is_lock || view_find(node_view(host_node(u->host)), inode, &s))
		return ERR_REFUSED;
	return toolfile_is((struct bytes){s.name, s.name_len}, TOOLFILE_LMDB_LOCK) ? ERR_ROFS
										   : ERR_REFUSED;
}

enum err unionfs_check_inode(struct unionfs *u, struct inode_id inode)
{
	if (!may_have_claims(u))
		return ERR_OK;
	host_lock(u->host);
	const struct claim *c = unionfs_claim(u, inode);
	const enum err e = refuses(u, c) ? refusal_of(u, c, inode) : ERR_OK;

	host_unlock(u->host);
	return e ? fail(e) : ERR_OK;
}

enum err unionfs_check_names(struct unionfs *u, const struct policy_operands *operands)
{
	bool is_protected = false;

	if (!may_have_claims(u))
		return ERR_OK;
	host_lock(u->host);
	for (size_t i = 0; i < ARRAY_LEN(operands->names); i++) {
		const struct place at = {operands->names[i].dir, operands->names[i].name};
		const struct claim *c = claims_find(host_node(u->host), current(u), at);

		is_protected |= refuses(u, c);
	}
	host_unlock(u->host);
	return is_protected ? fail(ERR_REFUSED) : ERR_OK;
}

void unionfs_directory_moved(struct unionfs *u)
{
	if (u->has_claims && !atomic_exchange(&u->modes_are_stale, true))
		notify_kick(u->notify);
}

void unionfs_invalidate_claimed(struct unionfs *u)
{
	struct shown s;

	if (!atomic_exchange(&u->modes_are_stale, false))
		return;
	host_lock(u->host);
	for (uint32_t i = current(u)->count; i-- > 0;) {
		const struct claim *c = &u->claims.at[i];
		struct node *n = host_node(u->host);
		const struct place at[] = {claims_place(c), claims_named_place(n, c)};

		for (size_t k = 0; !c->is_mine && k < ARRAY_LEN(at); k++)
			if (!view_lookup(node_view(n), at[k].parent, at[k].name, &s))
				(void)nodes_attr_due(u->nodes, s.id);
	}
	host_unlock(u->host);
}

bool unionfs_has_writer(struct unionfs *u, struct inode_id inode)
{
	return nodes_is_written(u->nodes, &(struct known){nodes_nodeid(u->nodes, inode), inode});
}
