// SPDX-License-Identifier: MIT
/*
 * unionfs.c - pass each operation to the tree that it concerns
 *
 * The id of an inode tells its tree.  Queries that merge both trees are in ignore/trees.c, and
 * operations on names in route.c and cross.c.
 */
#include "fuse/union/unionfs.h"
#include "folder/hostearly.h"
#include "folder/hostseek.h"
#include "folder/hostsleep.h"
#include "folder/hostspace.h"
#include "fuse/ignore/backups.h"
#include "fuse/union/cross.h"
#include "fuse/union/fill_judge.h"
#include "fuse/union/kept_copies.h"
#include "fuse/union/relocate.h"
#include "fuse/union/route.h"
#include "fuse/union/twin_dates.h"
#include "replica/content/sidecars.h"
#include "replica/parts/accept/node_ctimes.h"
#include "replica/parts/fs/node_absent.h"
#include <linux/limits.h>

/* ---- life cycle ---- */

enum err unionfs_new(const struct unionfs_config *c, struct unionfs **ret)
{
	struct unionfs *u = calloc(1, sizeof(*u));

	if (!u)
		return fail(ERR_NOMEM);
	u->host = c->folder;
	u->nodes = c->nodes;
	u->lists = c->lists;
	u->ledger = c->ledger;
	u->turns = c->turns;
	u->personal_start_ms = host_wall_ms(u->host);
	pthread_mutex_init(&u->twins_lock, NULL);
	pthread_mutex_init(&u->originals_lock, NULL);
	pthread_mutex_init(&u->survey_lock, NULL);
	pthread_rwlock_init(&u->users, NULL);
	enum err e = trees_new(u->host, &c->resume, &u->trees);

	if (!e)
		e = rules_new(u->trees, u->host, &u->rules);
	if (!e)
		e = fill_judge_init(u);
	u->kept_copies = kept_copies_new();
	if (!e && !u->kept_copies)
		e = fail(ERR_NOMEM);
	if (e) {
		unionfs_free(u);
		return e;
	}
	relocate_start(u);
	twin_dates_restore(u);
	*ret = u;
	return ERR_OK;
}

enum err unionfs_new_notify(struct unionfs *u, struct notify_config c, struct notify **ret)
{
	c.trees = u->trees;
	const enum err e = notify_new(&c, ret);

	if (!e)
		u->notify = *ret;
	return e;
}

void unionfs_hand_over(struct unionfs *u, struct wr *to)
{
	rules_free(u->rules); /* it may have a file open */
	u->rules = NULL;
	trees_hand_over(u->trees, to);
}

void unionfs_free(struct unionfs *u)
{
	if (!u)
		return;
	fill_judge_fini(u);
	rules_free(u->rules);
	kept_copies_free(u->kept_copies);
	trees_free(u->trees);
	pthread_mutex_destroy(&u->twins_lock);
	pthread_mutex_destroy(&u->originals_lock);
	pthread_mutex_destroy(&u->survey_lock);
	pthread_rwlock_destroy(&u->users);
	hashtable_free(&u->originals);
	claims_fini(&u->claims);
	free(u);
}

void unionfs_changed(struct unionfs *u, const struct change *c)
{
	route_changed(u, c);
	if (c->kind == CHANGE_ALL ||
	    (c->kind == CHANGE_ATTR && inode_equal(c->inode, INODE_ROOT))) {
		u->claims_are_current = false;
		u->modes_are_stale = true;
		notify_kick(u->notify);
	}
	if (c->kind == CHANGE_ENTRY || c->kind == CHANGE_DATA || c->kind == CHANGE_ALL)
		cross_changed(u, c->kind == CHANGE_ALL ? NULL : &c->inode);
}

void unionfs_catch_up(struct unionfs *u)
{
	relocate_pending(u);
}

/* ---- queries ---- */

void unionfs_lock(struct unionfs *u)
{
	trees_lock(u->trees);
}

void unionfs_unlock(struct unionfs *u)
{
	trees_unlock(u->trees);
}

enum err unionfs_lookup(struct unionfs *u, struct inode_id dir, struct bytes name,
			struct shown *ret)
{
	return trees_lookup(u->trees, dir, name, ret);
}

enum err unionfs_next(struct unionfs *u, struct inode_id dir, struct bytes after, struct shown *ret)
{
	return trees_next(u->trees, dir, after, ret);
}

enum err unionfs_find(struct unionfs *u, struct inode_id inode, struct shown *ret)
{
	return trees_find(u->trees, inode, 0, ret);
}

enum err unionfs_by_ino(struct unionfs *u, uint64_t ino, struct inode_id *ret)
{
	return trees_by_ino(u->trees, ino, ret);
}

enum err unionfs_stat(struct unionfs *u, struct inode_id inode, uint64_t file,
		      struct node_stat *ret)
{
	return trees_stat(u->trees, inode, file, ret);
}

enum err unionfs_attr(struct unionfs *u, struct inode_id inode, struct view_attr *ret)
{
	return view_stat(trees_view(u->trees, inode), inode, ret);
}

enum err unionfs_xattr(struct unionfs *u, struct inode_id inode, struct bytes key,
		       struct bytes *ret)
{
	return view_xattr(trees_view(u->trees, inode), inode, key, ret);
}

enum err unionfs_xattr_next(struct unionfs *u, struct inode_id inode, struct bytes after,
			    struct bytes *ret)
{
	return view_xattr_next(trees_view(u->trees, inode), inode, after, ret);
}

bool unionfs_is_shown(struct unionfs *u, struct inode_id inode)
{
	struct view *v = trees_view(u->trees, inode);

	return view_is_itself(v, inode) || view_is_shown(v, inode); /* the first is cheaper */
}

bool unionfs_is_itself(struct unionfs *u, struct inode_id dir)
{
	return trees_is_itself(u->trees, dir);
}

bool unionfs_has_hidden_names(struct unionfs *u)
{
	return trees_has_whiteouts(u->trees);
}

bool unionfs_is_made_here(struct unionfs *u, struct inode_id inode, enum inode_type type)
{
	char author[MEMBER_NAME_MAX + 1];
	struct view_attr a;

	return !unionfs_attr(u, inode, &a) && a.type == type &&
	       node_author(trees_node(u->trees, inode), inode.inc, author);
}

bool unionfs_is_partly_absent(struct unionfs *u, struct inode_id inode)
{
	return !trees_is_private(u->trees, inode) &&
	       node_absent_is_unreadable(host_node(u->host), inode);
}

uint64_t unionfs_own_incarnation(struct unionfs *u, struct inode_id inode, struct dot version)
{
	return trees_is_private(u->trees, inode) ? version.inc : u->own;
}

/* ---- names ---- */

enum err unionfs_change_name(struct unionfs *u, struct event *ev, struct inode_id *copy)
{
	(void)host_pace(u->host, 0);
	const struct policy_operands changed = policy_names_of(ev);

	kept_copies_before_naming(u, ev);
	enum err e = route_step(u, ev);

	if (!e && ev->kind == EV_MAKE && !ev->make.sidecar && unionfs_is_shared(u, ev->make.inode))
		u->own = ev->make.inode.inc;
	if (!e && ev->kind == EV_LINK)
		cross_changed(u, &ev->link.inode);
	if (e == ERR_XDEV && copy) {
		e = cross_step(u, ev, copy);
		if (!e && ev->kind == EV_LINK && !inode_none(*copy))
			route_note_linked(u, ev, *copy);
	}
	for (size_t i = 0; !e && i < ARRAY_LEN(changed.names); i++)
		cross_changed(u, &changed.names[i].dir);
	if (!e)
		kept_copies_after_naming(u, ev);
	return e;
}

int64_t unionfs_hidden_ctime(struct unionfs *u, struct inode_id inode)
{
	return node_ctimes_hidden(host_node(u->host), inode);
}

bool unionfs_may_uncover(struct unionfs *u, struct inode_id dir)
{
	return !route_is_only_shared(u, dir);
}

void unionfs_unused_name(char ret[UNIONFS_UNUSED_NAME_TEXT])
{
	static_assert(UNIONFS_UNUSED_NAME_TEXT == CROSS_NAME_TEXT, "one length");
	cross_any_name(ret);
}

enum err unionfs_sync_names(struct unionfs *u)
{
	struct host *private = trees_private(u->trees);
	const enum err e = private ? host_fsync(private) : ERR_OK;

	return e ? e : host_fsync(u->host);
}

/* ---- inodes and contents ---- */

enum err unionfs_step(struct unionfs *u, struct inode_id inode, struct event *ev)
{
	const enum err e = host_step(trees_host(u->trees, inode), ev);

	if (ev->kind != EV_OPEN && ev->kind != EV_ACCESS)
		cross_changed(u, &inode);
	if (!e && ev->kind == EV_OPEN && ev->open.write)
		kept_copies_opened(u, inode);
	return e;
}

void unionfs_release(struct unionfs *u, struct nodes_file f, bool write)
{
	(void)!host_release(trees_host(u->trees, f.inode), f.file, write);
}

enum err unionfs_read(struct unionfs *u, struct nodes_file f, struct unionfs_read r, uint8_t *buf,
		      uint32_t *done)
{
	struct host *host = trees_host(u->trees, f.inode);
	const enum err e = host_read(host, f.file, r.off, r.len, 0, r.polite, buf, done);

	/* No other device has the contents of an ignored file. */
	return e == ERR_AGAIN && host != u->host ? fail(ERR_DAMAGED) : e;
}

bool unionfs_begin_wait(struct unionfs *u, struct inode_id file, struct span range,
			struct hostspace_wait *ret)
{
	return hostspace_wait_begin(trees_host(u->trees, file), file, range, ret);
}

enum err unionfs_admit_write(struct unionfs *u, const struct unionfs_write *w)
{
	struct host *host = trees_host(u->trees, w->to.inode);

	(void)host_pace(host, w->data.len);
	/* A page that is refused is lost, so it may take the last of the disk. */
	return w->is_page ? ERR_OK : host_room(host, w->to.inode, w->data.len);
}

enum err unionfs_write(struct unionfs *u, const struct unionfs_write *w)
{
	struct host *host = trees_host(u->trees, w->to.inode);
	struct event ev = {.kind = EV_WRITE,
			   .program = w->program,
			   .write = {.file = w->to.file, .off = w->off, .append = w->append}};
	const enum err e = host_write(host, w->to.inode, w->data, &ev);

	cross_changed(u, &w->to.inode);
	if (!e && !w->is_page)
		kept_copies_written(u, w->to.inode);
	return e;
}

enum err unionfs_import(struct unionfs *u, struct nodes_file to, struct bytes path, uint64_t size)
{
	uint8_t names[PATH_MAX] = {0};
	struct ruling ruling;

	assert(path.len < sizeof(names));
	for (size_t k = 0; k < path.len; k++)
		names[k] = path.at[k] == '/' ? 0 : path.at[k];
	rules_judge_path(u->rules, (struct bytes){names, path.len + 1}, false, true, &ruling);
	/* The journal of an ignored database is ignored without a rule. */
	if (ruling.ignored || sqlite_kind_of(path, NULL) ||
	    trees_host(u->trees, to.inode) != u->host)
		return ERR_NOTSUP;
	return host_import(u->host, to.file, size);
}

#define SOURCE_WAIT ((struct eventcount_limits){.timeout_ms = 5000, .rest_ms = 1})

struct copy_source {
	struct host *host;
	struct inode_id inode;
	uint64_t file;
};

static bool is_source_ready(void *arg)
{
	const struct copy_source *s = arg;

	host_lock(s->host);
	const bool must_wait = node_copy_awaits_version(host_node(s->host), s->inode, s->file);

	host_unlock(s->host);
	return !must_wait;
}

enum err unionfs_copy(struct unionfs *u, struct inode_id from, struct inode_id to, struct event *ev)
{
	struct host *host = trees_host(u->trees, to);

	if (host != trees_host(u->trees, from))
		return fail(ERR_NOTSUP);
	/* The source may be a new copy of an absent file.  Reading its bytes would need the
	 * network, and its version comes sooner. */
	if (host == u->host)
		(void)hostsleep_wait(host, SOURCE_WAIT, is_source_ready,
				     &(struct copy_source){host, from, ev->copy.from});
	const enum err e = unionfs_step(u, to, ev);

	if (!e && host != u->host) /* A copy of a shared file has no secret. */
		kept_copies_written(u, to);
	return e;
}

enum err unionfs_reserve(struct unionfs *u, struct nodes_file f, uint64_t off, uint64_t len)
{
	return host_reserve(trees_host(u->trees, f.inode), f.file, off, len);
}

enum err unionfs_seek(struct unionfs *u, struct nodes_file f, bool hole, uint64_t *at)
{
	return hostseek_find(trees_host(u->trees, f.inode), f.inode, f.file, hole, at);
}

enum err unionfs_sync(struct unionfs *u, struct nodes_file f, uint64_t program)
{
	struct host *host = trees_host(u->trees, f.inode);
	struct event ev = {.kind = EV_FLUSH, .program = program, .file.file = f.file};

	if (host != u->host) {
		cross_synced(u, f.inode);
		return host_fsync(host);
	}
	hostearly_flushing(host, f.file);
	if (!sidecars_is_id(f.inode))
		(void)!host_step(host, &ev); /* a folder that has stopped publishes nothing */
	return host_fsync(host);
}

int64_t unionfs_now_ns(struct unionfs *u, struct inode_id inode)
{
	return host_wall_ms(trees_host(u->trees, inode)) * 1000000;
}

/* ---- state ---- */

bool unionfs_is_shared(struct unionfs *u, struct inode_id inode)
{
	return trees_host(u->trees, inode) == u->host;
}

enum err unionfs_space(struct unionfs *u, struct files_space *ret, uint64_t *inodes)
{
	host_lock(u->host);
	*inodes = view_inodes(node_view(host_node(u->host)));
	host_unlock(u->host);
	return host_space_left(u->host, ret);
}

bool unionfs_explain(struct unionfs *u, struct bytes path, struct trees_entry *entry,
		     struct ruling *ruling)
{
	relocate_pending(u);
	trees_lock(u->trees);
	const enum err e = trees_walk(u->trees, path, entry);

	trees_unlock(u->trees);
	rules_judge_path(u->rules, path, entry->is_dir, e != ERR_OK, ruling);
	if (entry->private &&
	    kept_copies_judge(u, entry->id, rules_last_name(path), ruling) != KEPT_NONE) {
		ruling->ignored = ruling->is_backup = true;
		ruling->file = nullptr;
		ruling->builtin = BACKUPS_RULE;
	}
	return !e;
}

void unionfs_count_ignored(struct unionfs *u, uint64_t *files, uint64_t *bytes,
			   char error[RULES_ERROR_MAX])
{
	trees_count(u->trees, files, bytes);
	rules_error(u->rules, "", error);
}
