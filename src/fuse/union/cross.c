// SPDX-License-Identifier: MIT
/*
 * cross.c - see cross.h
 *
 * Programs save by renaming "notes.tmp" to "notes", often while it is open, and few expect EXDEV.
 * So the file is copied into one without a name, while other requests go on; the kernel holds its
 * lock, and only pages of a mapping can change it.  Then, with no other request in hand, the copy
 * gets the name and the handles.  The kernel's node stands for the copy from then on.
 *
 * Build tools make their directories that way, too.  Nothing keeps those still, so a small one is
 * copied with no other request in hand.  A large one is copied while they go on, and the copy is
 * removed again if an original has changed.  Programs cannot see it before, because the kernel
 * holds the lock of its parent.
 *
 * I1  the old name goes only when the copy is durable: a crash leaves one of them, or both.  A lock
 *     file that was never synced is exempt: git renames several for each commit.
 * I2  an original that has changed since cross_look() is never removed
 */
#include "fuse/union/cross.h"
#include "base/cleanup.h"
#include "folder/readback.h"
#include "fuse/ignore/builtin.h"
#include "fuse/ignore/repository.h"
#include "fuse/union/cross_impl.h"
#include "fuse/union/route.h"
#include "os/rand.h"
#include "replica/content/sidecars.h"
#include <inttypes.h>
#include <stdatomic.h>

#define PART UNIONFS_COPY_BYTES
#define SMALL_ENTRIES 256 /* in and below a directory, for which all requests wait; and */
#define SMALL_BYTES (4u << 20)

void cross_any_name(char ret[CROSS_NAME_TEXT])
{
	uint8_t some[32];
	uint64_t number;

	rand_seed(some);
	memcpy(&number, some, sizeof(number));
	(void)snprintf(ret, CROSS_NAME_TEXT, NAME_UNNAMED_PREFIX "%016" PRIx64, number);
}

void cross_changed(struct unionfs *u, const struct inode_id *inode)
{
	struct hashtable_cursor all = {0};
	struct crossing *c;

	if (!u->originals_count)
		return;
	pthread_mutex_lock(&u->originals_lock);
	while (!inode && (c = hashtable_next(&u->originals, &all)))
		c->changed = true;
	for (c = inode ? hashtable_chain(&u->originals, inode->op) : NULL; c; c = c->link.next)
		if (inode_equal(c->from.inode, *inode))
			c->changed = true;
	pthread_mutex_unlock(&u->originals_lock);
}

/* Set the original, and have its changes reported until cross_release().  The caller holds the
 * lock. */
static enum err watch(struct crossing *c, struct inode_id inode)
{
	struct unionfs *u = c->u;
	struct host *host = trees_is_private(u->trees, inode) ? trees_private(u->trees) : u->host;

	pthread_mutex_lock(&u->originals_lock);
	const enum err e = u->originals.buckets ? ERR_OK
						: hashtable_init(&u->originals, 8192,
								 offsetof(struct crossing, link));

	if (!e) {
		c->from = (struct end){.host = host, .inode = inode};
		hashtable_insert(&u->originals, c, inode.op);
		u->originals_count++;
	}
	pthread_mutex_unlock(&u->originals_lock);
	return e;
}

static void close_end(struct end *end, bool write)
{
	if (end->opened)
		(void)!host_release(end->host, end->file, write);
	end->opened = false;
	end->file = 0;
}

/* Close the handles of programs at one end. */
static void close_handles(struct crossing *c, const struct end *end)
{
	for (size_t k = 0; k < c->left.len; k++)
		(void)!host_release(end->host, end->file, c->left.at[k]);
	wr_fini(&c->left);
}

void cross_release(struct crossing *c)
{
	close_handles(c, &c->from);
	close_end(&c->from, false);
	close_end(&c->to, true);
	wr_fini(&c->target);
	if (!c->from.host)
		return;
	pthread_mutex_lock(&c->u->originals_lock);
	hashtable_remove(&c->u->originals, c, c->from.inode.op);
	c->u->originals_count--;
	pthread_mutex_unlock(&c->u->originals_lock);
}

/* Let waiting requests run, and go on in this mode, unless a small directory is being copied. */
static void yield(const struct crossing *c, enum context_lock_mode mode)
{
	if (c->top->alone)
		return;
	context_lock(c->u->turns, CONTEXT_UNLOCKED);
	context_lock(c->u->turns, mode);
}

static _Atomic uint64_t *synced_of(struct unionfs *u, struct inode_id inode)
{
	return &u->synced[inode.op % ARRAY_LEN(u->synced)];
}

void cross_synced(struct unionfs *u, struct inode_id inode)
{
	_Atomic uint64_t *slot = synced_of(u, inode);
	uint64_t op = *slot;

	while (op < inode.op && !atomic_compare_exchange_weak(slot, &op, inode.op))
		continue;
}

/* ---- the copy ---- */

enum err cross_look(struct crossing *c)
{
	struct unionfs *u = c->u;
	struct shown s = {.id = c->from.inode};

	trees_lock(u->trees);
	enum err e =
		c->old.name.len ? trees_lookup(u->trees, c->old.parent, c->old.name, &s) : ERR_OK;
	if (!e)
		e = watch(c, s.id);
	if (!e)
		e = trees_stat(u->trees, s.id, 0, &c->is);
	if (!e && c->is.a.target.len)
		wr_bytes(&c->target, c->is.a.target);
	const bool private = !e && trees_is_private(u->trees, s.id);
	if (!e && !node_may_write(host_node(u->host)))
		e = fail(ERR_ROFS);
	trees_unlock(u->trees);
	/* The kernel finds who listens at a socket by its number.  A sidecar that gets an ordinary
	 * name must not become an ignored file, nor an ignored SQLite journal a shared one. */
	const bool journal =
		c->up ? private && sqlite_kind_of(c->old.name, NULL) : sidecars_is_id(s.id);
	c->forks = c->is.a.type != TYPE_DIR && c->is.a.nlink > (c->old.name.len > 0);
	if (e || c->is.a.type == TYPE_SOCKET || journal ||
	    (c->forks && c->old.name.len && !c->in_place))
		return e ? e : fail(ERR_XDEV);
	c->is.a.target = wr_view(&c->target);
	cross_any_name(c->interim);
	return c->target.bad ? fail(ERR_NOMEM) : ERR_OK;
}

bool cross_to_private(const struct crossing *c)
{
	return c->from.host == c->u->host;
}

/* It has no name afterwards; but for what is no file, which has the interim one. */
static enum err begin_copy(struct crossing *c)
{
	const struct view_attr *a = &c->is.a;
	const bool file = a->type == TYPE_FILE;
	struct event open = {.kind = EV_OPEN, .open.inode = c->from.inode};
	struct event ev = {.kind = EV_MAKE,
			   .make = {.name = bytes_text(c->interim), .open = file, .write = file}};
	enum err e = file ? host_step(c->from.host, &open) : ERR_OK;

	if (e)
		return e;
	c->from.file = open.open.file;
	c->from.opened = file;
	ev.make.what = (struct make){.type = a->type,
				     .mode = a->mode,
				     .rdev = a->rdev,
				     .has_owner = a->has_owner,
				     .uid = a->uid,
				     .gid = a->gid,
				     .target = a->target,
				     .unnamed = file};
	route_begin(c->u);
	e = route_dir(c->u, c->at.parent, cross_to_private(c), &ev.make.dir);
	c->to.host = cross_to_private(c) ? trees_private(c->u->trees) : c->u->host;
	if (!e)
		e = host_step(c->to.host, &ev);
	route_end(c->u, c->at.parent, c->at.name);
	if (!e)
		c->to = (struct end){c->to.host, ev.make.inode, ev.make.file, file};
	return e;
}

/* The next part from *off on that is no hole; ERR_NODATA: there is none. */
static enum err copy_part(const struct crossing *c, uint8_t *buf, uint64_t *off)
{
	struct event ev = {.kind = EV_WRITE};
	uint32_t len = 0;
	enum err e = host_seek(c->from.host, c->from.file, false, off);
	uint64_t end = *off;

	if (!e)
		e = host_seek(c->from.host, c->from.file, true, &end);
	for (; !e && *off < end; *off += len) {
		e = host_read(c->from.host, c->from.file, *off, (uint32_t)MIN(end - *off, PART), 0,
			      false, buf, &len);
		if (e == ERR_AGAIN || (!e && !len))
			return fail(ERR_XDEV);
		if (c->changed || (c->in_place && c->u->is_stopping))
			return fail(c->changed ? ERR_XDEV : ERR_CANCELED);
		if (!c->top->alone)
			(void)host_pace(c->to.host, len);
		if (!e)
			e = host_room(c->to.host, c->to.inode, len);
		ev.write.file = c->to.file;
		ev.write.off = *off;
		if (!e)
			e = host_write(c->to.host, c->to.inode, (struct bytes){buf, len}, &ev);
	}
	return e;
}

static enum err copy_contents(const struct crossing *c)
{
	struct event ev = {.kind = EV_TRUNCATE, .truncate = {c->to.inode, c->to.file, c->is.size}};
	uint8_t *buf = malloc(PART);
	enum err e = buf ? ERR_OK : fail(ERR_NOMEM);

	for (uint64_t off = 0; !e;)
		e = copy_part(c, buf, &off);
	free(buf);
	if (e == ERR_NODATA)
		e = readback_check(c->from.host, c->from.file);
	return e ? e : host_step(c->to.host, &ev);
}

/* The first behind key, which becomes its name; ERR_NODATA: there is none. */
static enum err copy_xattr(const struct crossing *c, struct wr *key)
{
	struct event ev = {.kind = EV_XATTR, .xattr.inode = c->to.inode};
	struct wr value = {0};
	struct bytes b;

	host_lock(c->from.host);
	struct view *v = node_view(host_node(c->from.host));
	enum err e = view_xattr_next(v, c->from.inode, wr_view(key), &b);
	wr_reset(key);
	if (!e) {
		wr_bytes(key, b);
		e = view_xattr(v, c->from.inode, wr_view(key), &b);
	}
	if (!e)
		wr_bytes(&value, b);
	host_unlock(c->from.host);
	ev.xattr.key = wr_view(key);
	ev.xattr.value = value.len ? wr_view(&value) : bytes_text("");
	if (key->bad || value.bad)
		e = fail(ERR_NOMEM);
	if (!e && !host_is_own_xattr(ev.xattr.key) &&
	    !bytes_equal(ev.xattr.key, bytes_text(TREES_PARTNER_KEY)) &&
	    !bytes_equal(ev.xattr.key, bytes_text(TREES_UNDECIDED_KEY)) &&
	    !bytes_equal(ev.xattr.key, bytes_text(TREES_ORIGIN_KEY)) &&
	    !bytes_equal(ev.xattr.key, bytes_text(TREES_BUILD_KEY)))
		e = host_step(c->to.host, &ev);
	wr_fini(&value);
	return e;
}

enum err cross_copy_attrs(const struct crossing *c)
{
	struct event ev = {.kind = EV_SETATTR,
			   .setattr = {.inode = c->to.inode,
				       .file = c->to.file,
				       .set_mtime = true,
				       .mtime_ns = c->is.mtime_ns}};
	struct wr key = {0};
	enum err e = ERR_OK;

	while (!e)
		e = copy_xattr(c, &key);
	wr_fini(&key);
	return e == ERR_NODATA ? host_step(c->to.host, &ev) : e;
}

/* ---- in its place ---- */

/* Whether the old name still leads to what was copied. */
static bool is_as_it_was(const struct crossing *c)
{
	struct trees *t = c->u->trees;
	struct shown s = {.id = c->from.inode};
	struct node_stat now;

	trees_lock(t);
	const bool is = (!c->old.name.len || !trees_lookup(t, c->old.parent, c->old.name, &s)) &&
			inode_equal(s.id, c->from.inode) &&
			!trees_stat(t, s.id, c->from.file, &now) && !now.stale;
	trees_unlock(t);
	return is && (!c->changed || c->is.a.type == TYPE_DIR);
}

static enum err give_name(struct crossing *c)
{
	const struct bytes interim = bytes_text(c->interim);
	struct inode_id dir = {0, 0};

	route_begin(c->u);
	enum err e = route_dir(c->u, c->at.parent, cross_to_private(c), &dir);
	struct event link = {
		.kind = EV_LINK, .caller = c->caller, .link = {c->to.inode, dir, c->at.name}};
	struct event over = {.kind = EV_RENAME,
			     .caller = c->caller,
			     .rename = {dir, dir, interim, c->at.name, c->flags}};

	if (!e)
		e = c->to.file ? host_step(c->to.host, &link) : ERR_EXIST;
	if (e == ERR_EXIST) {
		link.link.name = interim;
		e = c->to.file ? host_step(c->to.host, &link) : ERR_OK;
		e = e ? e : host_step(c->to.host, &over);
	}
	route_end(c->u, c->at.parent, c->at.name);
	c->done = !e;
	return e;
}

/* From now on the request is not carried out again after a crash; both names stay then (I1). */
static void note_switch(struct crossing *top)
{
	const struct ledger_entry e = {.kind = LEDGER_CROSS, .request = context_request_number()};

	top->noted = ledger_add(top->u->ledger, &e);
}

/* While no other request is in hand: open the copy for each handle, as that can fail. */
static enum err open_handles(struct crossing *c)
{
	enum err e = ERR_OK;
	size_t opened = 0;

	if (c->changed || c->forks)
		return c->changed ? fail(ERR_XDEV) : ERR_OK;
	if (!c->from.opened)
		c->from.file = nodes_open_file(c->u->nodes, c->from.inode);
	if (!nodes_handles(c->u->nodes, &(struct nodes_file){c->from.inode, c->from.file},
			   &c->left) ||
	    ((!c->up || c->from.file) && !is_as_it_was(c)))
		e = fail(ERR_XDEV);
	e = c->left.bad ? fail(ERR_NOMEM) : e;
	for (; !e && opened < c->left.len; opened += !e) {
		struct event ev = {.kind = EV_OPEN,
				   .open = {.inode = c->to.inode, .write = c->left.at[opened]}};
		e = host_step(c->to.host, &ev);
		if (!e && c->to.file &&
		    ev.open.file != c->to.file) { /* another device wrote to it */
			(void)!host_release(c->to.host, ev.open.file, ev.open.write);
			e = fail(ERR_XDEV);
		}
		c->to.file = e ? c->to.file : ev.open.file;
	}
	c->left.len = opened;
	return e;
}

enum err cross_take_place(struct crossing *c)
{
	enum err e = open_handles(c);

	if (!e && !c->forks)
		e = nodes_hold_for_copy(c->u->nodes, c->from.inode);
	return e ? e : give_name(c);
}

/* All have their places: nothing can fail any more. */
void cross_switch_nodes(const struct crossing *top)
{
	for (const struct crossing *c = top; c; c = c->next)
		if (c->done && !c->forks)
			nodes_replace(c->u->nodes, c->from.inode,
				      &(struct nodes_file){c->to.inode, c->to.file});
}

enum err cross_copy_file(struct crossing *c)
{
	enum err e = begin_copy(c);

	yield(c, CONTEXT_UNLOCKED);
	if (!e && c->to.file)
		e = copy_contents(c);
	return e ? e : cross_copy_attrs(c);
}

static enum err cross_file(struct crossing *c)
{
	const enum err e = cross_copy_file(c);

	context_lock(c->u->turns, CONTEXT_EXCLUSIVE);
	return e ? e : cross_take_place(c);
}

/* ---- directories ---- */

static enum err next_entry(struct unionfs *u, struct inode_id dir, struct shown *s)
{
	const struct shown after = *s;

	trees_lock(u->trees);
	const enum err e = trees_next(u->trees, dir, (struct bytes){after.name, after.name_len}, s);
	trees_unlock(u->trees);
	return e;
}

/* Return true if a rule ignores the old name, or if that cannot be told. */
static bool matches_rule(const struct crossing *c, bool is_dir)
{
	struct ruling r = {.ignored = true};
	struct wr path = {0};

	trees_lock(c->u->trees);
	const enum err e = trees_path(c->u->trees, c->old.parent, &path);

	trees_unlock(c->u->trees);
	wr_bytes(&path, c->old.name);
	wr_u8(&path, 0);
	if (!e && !path.bad)
		rules_judge_path(c->u->rules, wr_view(&path), is_dir, false, &r);
	wr_fini(&path);
	return r.ignored;
}

/* What is ignored for its own sake stays so, as it would in a shared directory. */
static enum err look_below(struct crossing *c, struct inode_id inode, bool is_dir)
{
	c->stays = trees_host(c->u->trees, inode) != c->u->host &&
		   (cross_to_private(c->top) || (!c->top->by_rule && matches_rule(c, is_dir)));
	return c->stays ? ERR_OK : cross_look(c);
}

/* Add an entry of c's directory to the list, after *last. */
static enum err list_entry(const struct crossing *c, const struct shown *s, struct crossing **last,
			   uint32_t *count)
{
	struct crossing *in = malloc(sizeof(*in));

	if (!in)
		return fail(ERR_NOMEM);
	c->top->alone &= ++*count <= SMALL_ENTRIES;
	yield(c, CONTEXT_UNLOCKED);
	*in = (struct crossing){
		.u = c->u, .top = c->top, .up = c, .before = *last, .flags = LOCAL_NOREPLACE};
	memcpy(in->name, s->name, s->name_len);
	in->old = in->at = (struct place){c->from.inode, {in->name, s->name_len}};
	*last = (*last)->next = in;
	return look_below(in, s->id, s->type == TYPE_DIR);
}

/* Add the entries of c's directory.  Its rule file comes first, so that it applies to the rest. */
static enum err list_entries(const struct crossing *c, struct crossing **last, uint32_t *count)
{
	const struct bytes rules = bytes_text(RULES_SHARED);
	struct shown s;

	trees_lock(c->u->trees);
	const bool has_rules = !trees_lookup(c->u->trees, c->from.inode, rules, &s);

	trees_unlock(c->u->trees);
	enum err e = has_rules ? list_entry(c, &s, last, count) : ERR_OK;

	for (s.name_len = 0; !e;) {
		e = next_entry(c->u, c->from.inode, &s);
		if (e == ERR_NOENT)
			return ERR_OK;
		if (!e && !(has_rules && bytes_equal((struct bytes){s.name, s.name_len}, rules)))
			e = list_entry(c, &s, last, count);
	}
	return e;
}

static bool is_all_here(const struct crossing *c)
{
	struct host_residency r;

	return !host_residency(c->from.host, c->from.inode, 0, &r) && r.local == r.size;
}

/* All below top, each behind its directory.  ERR_XDEV: they cannot go over. */
static enum err list_all(struct crossing *top)
{
	struct crossing *last = top;
	uint64_t bytes = 0;
	uint32_t count = 0;
	enum err e = ERR_OK;

	for (const struct crossing *c = top; c && !e; c = c->next) {
		bytes += MIN(c->is.size, SMALL_BYTES + UINT64_C(1));
		top->alone &= bytes <= SMALL_BYTES;
		yield(c, CONTEXT_UNLOCKED);
		if (c->is.a.type == TYPE_DIR)
			e = list_entries(c, &last, &count);
		else if (c->is.a.type == TYPE_FILE && !is_all_here(c))
			e = fail(ERR_XDEV);
	}
	return e;
}

/* Where the rules put it. */
static enum err make_dir(struct crossing *c)
{
	const struct view_attr *a = &c->is.a;
	struct event over = {.kind = EV_RMDIR, .name = {c->at.parent, c->at.name}};
	struct event ev = {.kind = EV_MAKE, .make = {.dir = c->at.parent, .name = c->at.name}};
	enum err e = c->flags & LOCAL_NOREPLACE ? ERR_OK : route_step(c->u, &over);

	ev.make.what = (struct make){.type = TYPE_DIR,
				     .mode = a->mode,
				     .has_owner = a->has_owner,
				     .uid = a->uid,
				     .gid = a->gid};
	if (!e || e == ERR_NOENT)
		e = route_step(c->u, &ev);
	if (!e)
		c->to = (struct end){.host = trees_host(c->u->trees, ev.make.inode),
				     .inode = ev.make.inode};
	c->done = !e;
	return e;
}

static enum err rename_privately(struct unionfs *u, struct place from, struct place to)
{
	struct event ev = {.kind = EV_RENAME,
			   .rename = {.from = from.name, .to = to.name, .flags = LOCAL_NOREPLACE}};

	route_begin(u);
	enum err e = route_dir(u, from.parent, true, &ev.rename.from_dir);
	if (!e)
		e = route_dir(u, to.parent, true, &ev.rename.to_dir);
	if (!e)
		e = host_step(trees_private(u->trees), &ev);
	route_end(u, from.parent, from.name);
	return e;
}

/* Copy an entry below top, unless it is ignored under both of its names. */
static enum err copy_entry(struct crossing *c)
{
	const bool is_dir = c->is.a.type == TYPE_DIR;
	struct ruling r;

	c->at.parent = c->up->to.inode;
	if (c->done || c->stays || !c->up->done)
		return ERR_OK;
	yield(c, CONTEXT_UNLOCKED);
	enum err e = rules_judge(c->u->rules, c->at.parent, c->at.name, is_dir, &r);

	if (e || r.ignored != cross_to_private(c))
		return e || r.ignored ? e : fail(ERR_XDEV);
	if (!c->top->alone)
		(void)host_pace(c->up->to.host, 0);
	yield(c, CONTEXT_SHARED);
	if (is_dir)
		return make_dir(c);
	e = cross_copy_file(c);
	yield(c, CONTEXT_SHARED);
	if (!e)
		e = give_name(c);
	close_end(&c->from, false);
	close_end(&c->to, true);
	return e;
}

static enum err cross_dir(struct crossing *top)
{
	struct crossing *c;

	top->by_rule = matches_rule(top, true);
	top->alone = true;
	context_lock(top->u->turns, CONTEXT_EXCLUSIVE);
	top->changed = false; /* its entries are listed from now on */
	enum err e = list_all(top);

	yield(top, CONTEXT_SHARED);
	if (!e)
		e = make_dir(top);
	/* Twice, because the rules spare a bare repository only once its copy looks like one. */
	for (int round = 0; round < 2; round++)
		for (c = top->next; c && !e; c = c->next)
			e = copy_entry(c);
	yield(top, CONTEXT_UNLOCKED);
	for (c = top; c && !e; c = c->next)
		e = c->done && c->is.a.type == TYPE_DIR ? cross_copy_attrs(c) : ERR_OK;
	context_lock(top->u->turns, CONTEXT_EXCLUSIVE);
	for (c = top; c && !e; c = c->next)
		e = c->done ? open_handles(c) : ERR_OK;
	for (c = top; c && !e; c = c->next) {
		if (c->done) {
			e = nodes_hold_for_copy(c->u->nodes, c->from.inode);
		} else if (c->up->done) {
			e = rename_privately(c->u, c->old, c->at);
			c->moved = !e;
		}
	}
	for (const struct crossing *in = top, *dir = NULL; in && !e; in = in->next) {
		if (in->moved && in->up != dir) { /* the rename has changed its time */
			dir = in->up;
			e = cross_copy_attrs(dir);
		}
	}
	for (c = top; c && e; c = c->next)
		if (c->moved && rename_privately(c->u, c->at, c->old))
			(void)nodes_name_due(c->u->nodes, c->old.parent, c->old.name, false);
	return e;
}

/* ---- the end ---- */

static bool remove_name(const struct crossing *c, struct inode_id dir, struct bytes name)
{
	return !route_remove_name(
		c->u, &(struct event){.kind = c->is.a.type == TYPE_DIR ? EV_RMDIR : EV_UNLINK,
				      .caller = c->caller,
				      .name = {dir, name, cross_to_private(c)}});
}

enum err cross_remove_at(const struct crossing *c, const struct end *end, struct bytes name)
{
	struct event ev = {.kind = EV_UNLINK,
			   .is_intended = end->host == c->u->host,
			   .name.name = name,
			   .name.has_ignored_copy = end == &c->from && cross_to_private(c)};

	route_begin(c->u);
	enum err e = route_dir(c->u, c->at.parent, end->host != c->u->host, &ev.name.dir);

	if (!e)
		e = host_step(end->host, &ev);
	route_end(c->u, c->at.parent, name);
	return e;
}

void cross_take_back(struct crossing *c)
{
	if (c->done && c->is.a.type == TYPE_DIR)
		(void)remove_name(c, c->at.parent, c->at.name);
	else if (!inode_none(c->to.inode))
		(void)cross_remove_at(c, &c->to, c->done ? c->at.name : bytes_text(c->interim));
	close_handles(c, &c->to);
	c->done = false;
}

/* The file is closed after its name has gone: what was written to it is not published then. */
static void end_crossing(struct crossing *c, bool durable)
{
	struct unionfs *u = c->u;
	const bool gone = c->done && durable && c->old.name.len && is_as_it_was(c) &&
			  remove_name(c, c->old.parent, c->old.name);

	if (c->done && !gone && c->old.name.len) /* the kernel thinks that it has */
		(void)nodes_name_due(u->nodes, c->old.parent, c->old.name, false);
	const uint64_t nodeid =
		c->done && c->is.a.type == TYPE_DIR ? nodes_nodeid(u->nodes, c->to.inode) : 0;
	if (nodeid)
		lists_changed(u->lists, nodeid);
	cross_release(c);
}

static struct crossing *last_of(struct crossing *c)
{
	while (c->next)
		c = c->next;
	return c;
}

/* I1 */
static bool is_unsynced_lock(const struct crossing *c)
{
	return c->is.a.type == TYPE_FILE && !cross_to_private(c) &&
	       *synced_of(c->u, c->from.inode) < c->from.inode.op &&
	       builtin_rule(c->u->trees, c->old.parent, c->old.name);
}

enum err cross_sync_both(struct unionfs *u)
{
	struct host *private = trees_private(u->trees);
	const enum err e = host_fsync(u->host);

	return e || !private ? e : host_fsync(private);
}

/* Returns an error if the copy is not durable. */
static enum err end_all(struct crossing *top)
{
	const enum err e =
		!top->done || is_unsynced_lock(top) ? ERR_OK : cross_sync_both(top->u); /* I1 */

	for (struct crossing *c = last_of(top), *before; c; c = before) {
		before = c->before;
		yield(c, CONTEXT_SHARED);
		end_crossing(c, !e);
		if (c != top)
			free(c);
	}
	notify_kick(top->u->notify);
	return e;
}

/* Tell the shared replica of a move, so that it goes on withholding the originals meanwhile. */
static bool report_move(struct unionfs *u, enum ignoring_op what)
{
	return !host_step(u->host, &(struct event){.kind = EV_IGNORING, .ignoring.what = what});
}

/* git checks that a local clone's link has the inode of its source.  After EXDEV it copies. */
static bool is_link_into_repository(struct unionfs *u, const struct event *ev)
{
	auto_wr path = {0};

	if (ev->kind != EV_LINK || trees_host(u->trees, ev->link.inode) != u->host)
		return false;
	trees_lock(u->trees);
	const enum err e = trees_path(u->trees, ev->link.dir, &path);

	trees_unlock(u->trees);
	return !e && repository_find(u->trees, wr_view(&path), &(struct repository){0});
}

enum err cross_step(struct unionfs *u, const struct event *ev, struct inode_id *copy)
{
	struct crossing c = {.u = u, .top = &c, .flags = LOCAL_NOREPLACE, .caller = ev->caller};
	struct ledger_entry *left = context_recovered(u->ledger, LEDGER_CROSS);

	if (ev->kind == EV_LINK) {
		c.from.inode = ev->link.inode;
		c.at = (struct place){ev->link.dir, ev->link.name};
	} else {
		c.old = (struct place){ev->rename.from_dir, ev->rename.from};
		c.at = (struct place){ev->rename.to_dir, ev->rename.to};
		c.flags = ev->rename.flags;
	}
	if (left) { /* another copy would take the name from those who have this one open */
		ledger_strike(u->ledger, left);
		nodes_all_due(u->nodes);
		notify_kick(u->notify);
		return ERR_OK;
	}
	if (is_link_into_repository(u, ev))
		return fail(ERR_XDEV);
	enum err e = c.flags & LOCAL_EXCHANGE ? fail(ERR_XDEV) : cross_look(&c);
	if (e) {
		cross_release(&c);
		return e;
	}
	const bool is_reported = cross_to_private(&c) && report_move(u, IGNORING_MOVE_BEGINS);

	e = c.is.a.type == TYPE_DIR ? cross_dir(&c) : cross_file(&c);
	if (!e) {
		note_switch(&c);
		cross_switch_nodes(&c);
	}
	c.alone = false;
	for (struct crossing *one = e ? last_of(&c) : NULL; one; one = one->before) {
		yield(one, CONTEXT_SHARED);
		cross_take_back(one);
	}
	if (e && c.old.name.len) /* an empty directory may have gone */
		(void)nodes_name_due(u->nodes, c.at.parent, c.at.name, false);
	context_lock(u->turns, CONTEXT_UNLOCKED);
	if (!e) {
		*copy = c.to.inode;
		notify_attr_now(u->notify, nodes_nodeid(u->nodes, *copy));
	}
	const enum err unsynced = end_all(&c);

	if (is_reported)
		(void)report_move(u, IGNORING_MOVE_ENDS);
	ledger_strike(u->ledger, c.noted);
	return e || !c.forks ? e : unsynced; /* after a link, programs remove the original */
}
