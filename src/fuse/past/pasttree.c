// SPDX-License-Identifier: MIT
/* pasttree.c - lookups and listings in the history: see pasttree.h */
#include "fuse/past/pasttree.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "folder/hosthistory.h"
#include "os/clock.h"
#include "os/when.h"
#include "replica/tree/times.h"
#include "replica/tree/view/thin.h"
#include <time.h>

#define LISTED_DAYS 31

static enum err check_retained(const struct pasttree *t, uint64_t moment)
{
	return hlc_ms(moment) < hosthistory_start_ms(t->host) ? fail(ERR_NODATA) : ERR_OK;
}

/*
 * Walk the names of a directory, under the lock.  Add its entries to list, and raise *changed as
 * past_step() does.  Either may be NULL.
 */
static enum err walk_dir(struct host *h, const struct pastnode *dir, struct list *list,
			 uint64_t *changed)
{
	struct past_entry entry = {.name_len = 0};

	for (;;) {
		enum err e = past_step(node_view(host_node(h)), &dir->dir, past_name(&entry),
				       dir->moment, &entry, changed);

		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
		if (list && entry.type)
			e = lists_add(list, entry.inode, entry.type, past_name(&entry));
		if (e)
			return e;
		host_yield(h);
	}
}

/* Find the time of a directory's last change, under the lock.  If it has changed since the moment,
 * that takes a walk of its names, whose result stays with the node. */
static enum err find_dir_mtime(const struct pasttree *t, struct pastnode *dir)
{
	struct pastnode known;
	uint64_t changed = 0;

	if (past_dir_is_unchanged(node_view(host_node(t->host)), dir->inode, dir->moment,
				  &dir->mtime_ns))
		return ERR_OK;
	if (pastnodes_get_dir(t->nodes, dir->ino, &known)) {
		dir->mtime_ns = known.mtime_ns;
		return ERR_OK;
	}
	const enum err e = walk_dir(t->host, dir, NULL, &changed);

	dir->mtime_ns =
		past_dir_mtime(node_view(host_node(t->host)), dir->inode, dir->moment, changed);
	return e;
}

/*
 * Return the moment whose version a file shows.  A save that queued behind another is dated when it
 * was committed, so it may be missing from the time just after it.  Its ctime is not late, so "now"
 * shows the latest version of a file that has not changed since.
 */
static uint64_t moment_of_version(const struct view_attr *attr, const struct pastnode *file)
{
	const int64_t changed_ms = attr->ctime_ns / 1000000;

	if (!file->is_now || changed_ms > hlc_ms(file->moment))
		return file->moment;
	return MAX(file->moment, hlc_last_of_ms(MAX(changed_ms, 0) + TIMES_TOLERANCE_MS));
}

static enum err find_version(struct view *v, const struct view_attr *attr, struct pastnode *file)
{
	struct past_version version = {0};
	struct manifest manifest = {0};
	const enum err e = past_version(v, file->inode, moment_of_version(attr, file), &version);

	if (e && e != ERR_NOENT) /* a file is empty until its first version */
		return e;
	file->file = version.inode;
	file->version = version.dot;
	file->mtime_ns = past_file_mtime(attr, &version);
	const bool is_damaged = !e && manifest_decode(past_bytes(&version), &manifest);

	past_version_fini(&version);
	file->size = manifest.size;
	file->blocks = (manifest.size - MIN(manifest.holes, manifest.size) + 511) / 512;
	return is_damaged ? fail(ERR_DAMAGED) : ERR_OK;
}

/* Fill in the type and attributes of a node, under the lock. */
static enum err describe(const struct pasttree *t, struct pastnode *node)
{
	struct view *v = node_view(host_node(t->host));
	struct view_attr attr;
	const enum err e = past_stat(v, node->inode, &attr);

	if (e)
		return e == ERR_NOENT ? fail(ERR_NODATA) : e;
	node->type = attr.type;
	node->mode = attr.mode;
	node->has_owner = attr.has_owner;
	node->uid = attr.uid;
	node->gid = attr.gid;
	node->rdev = attr.rdev;
	node->size = attr.target.len;
	node->mtime_ns = attr.mtime_ns;
	if (attr.type == TYPE_DIR)
		return find_dir_mtime(t, node);
	return attr.type == TYPE_FILE ? find_version(v, &attr, node) : ERR_OK;
}

/* Set the moment of a root to the latest one, up to the time asked for, that has no gap. */
static enum err choose_moment(const struct pasttree *t, struct pastnode *root)
{
	enum err e = ERR_NODATA;

	for (unsigned failures = 0;
	     e == ERR_NODATA &&
	     thinned_time_fallback(hlc_last_of_ms(root->asked_ms), failures, &root->moment);
	     failures++) {
		e = check_retained(t, root->moment);
		if (!e)
			e = hosthistory_find_gap(t->host, &root->dir, root->moment);
	}
	return e;
}

enum err pasttree_root(const struct pasttree *t, struct bytes name, int64_t time_ms,
		       struct pastnode *ret)
{
	const uint64_t ino = pastnodes_ino(PASTNODES_AT, name, (uint64_t)time_ms);

	if (pastnodes_get_dir(t->nodes, ino, ret))
		return check_retained(t, ret->moment);
	*ret = (struct pastnode){
		.ino = ino, .parent_ino = PASTNODES_AT, .asked_ms = time_ms, .inode = INODE_ROOT};
	past_root(&ret->dir);
	enum err e = choose_moment(t, ret);

	if (e)
		return e;
	host_lock(t->host);
	e = describe(t, ret);
	host_unlock(t->host);
	return e;
}

enum err pasttree_lookup(const struct pasttree *t, const struct pastnode *dir, struct bytes name,
			 struct pastnode *ret)
{
	struct past_entry entry;

	host_lock(t->host);
	enum err e =
		past_lookup(node_view(host_node(t->host)), &dir->dir, name, dir->moment, &entry);

	if (!e) {
		*ret = (struct pastnode){.ino = pastnodes_ino(dir->ino, name, 0),
					 .parent_ino = dir->ino,
					 .asked_ms = dir->asked_ms,
					 .moment = dir->moment,
					 .is_now = dir->is_now,
					 .inode = entry.inode,
					 .dir = entry.dir};
		e = describe(t, ret);
	}
	host_unlock(t->host);
	/* Check afterwards, because rows may have expired during the query. */
	return check_retained(t, dir->moment) ? ERR_NODATA : e;
}

enum err pasttree_list(const struct pasttree *t, const struct pastnode *dir, struct list **ret)
{
	struct list *list = lists_list();

	if (!list)
		return fail(ERR_NOMEM);
	host_lock(t->host);
	enum err e = walk_dir(t->host, dir, list, NULL);

	host_unlock(t->host);
	if (!e)
		e = check_retained(t, dir->moment);
	if (e) {
		lists_unref(list);
		return e;
	}
	lists_order(list);
	*ret = list;
	return ERR_OK;
}

/* Return true if the folder had entries at a time, and even a thinned history can show them. */
static bool has_tree(const struct pasttree *t, int64_t time_ms)
{
	struct past_entry entry = {.name_len = 0};
	struct past_dir root;
	enum err e = ERR_OK;

	if (thin_round_down(time_ms, DAY_MS) < hosthistory_start_ms(t->host))
		return false;
	past_root(&root);
	host_lock(t->host);
	while (!e && !entry.type) {
		e = past_step(node_view(host_node(t->host)), &root, past_name(&entry),
			      hlc_last_of_ms(time_ms), &entry, NULL);
		host_yield(t->host);
	}
	host_unlock(t->host);
	return !e;
}

enum err pasttree_list_days(const struct pasttree *t, struct list *list)
{
	const int64_t now_ms = clock_wall_ms();
	const time_t now = (time_t)(now_ms / 1000);
	struct tm day = {0};
	enum err e = ERR_OK;

	(void)localtime_r(&now, &day);
	for (int age = 0; !e && age < LISTED_DAYS; age++, day.tm_mday--) {
		char name[32];
		int64_t end_ms;

		(void)timegm(&day); /* moves to the previous month if necessary */
		/* Samba would label a bare date 00:00, although it means the end of the day. */
		(void)strftime(name, sizeof(name), age == 0 ? "%F" : "%F 23:59", &day);
		if (when_parse(name, now_ms, &end_ms) && (age == 0 || has_tree(t, end_ms)))
			e = lists_add(list, INODE_ROOT, TYPE_DIR, bytes_text(name));
	}
	return e;
}
