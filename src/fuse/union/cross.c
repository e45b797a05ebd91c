// SPDX-License-Identifier: MIT
/*
 * cross.c - see cross.h
 *
 * Programs save by renaming "notes.tmp" to "notes", often while it is open, and few expect EXDEV.
 * So the file is copied into one without a name, while other requests go on; the kernel holds its
 * lock, and only pages of a mapping can change it.  Then, with no other request in hand, the copy
 * gets the name and the handles.  The kernel's node stands for the copy from then on.
 *
 * Build tools make their directories that way, too.  Nothing keeps those still, so they are moved
 * entry by entry as mv(1) would, with no other request in hand, if they are small.
 *
 * I1  the old name goes only when the copy is durable: a crash leaves one of them, or both.  A lock
 *     file that was never synced is exempt: git renames several for each commit.
 */
#include "fuse/union/cross.h"
#include "fuse/ignore/builtin.h"
#include "fuse/union/route.h"
#include "os/rand.h"
#include "replica/content/sidecars.h"
#include <inttypes.h>
#include <stdatomic.h>

#define PART UNIONFS_COPY_BYTES

struct end { /* the file, or its copy */
	struct host *host;
	struct inode_id inode;
	uint64_t file; /* opened here; 0: it has no contents */
};
struct crossing {
	struct unionfs *u;
	struct end from, to;
	struct place at, old; /* the new name; the old one, of which name.len may be 0 */
	unsigned flags; /* of the rename */
	struct node_stat is; /* the original; what it borrows stands in target */
	uint8_t target[SYMLINK_BYTES_MAX];
	char interim[CROSS_NAME_TEXT];
	uint32_t paged; /* before the copy */
	struct wr left; /* its handles, which go over: nodes_handles() */
	bool done; /* the copy has the new name */

	/* A directory heads a list of all that is below it. */
	struct crossing *top, *next, *before;
	struct ledger_entry *noted; /* of top: note_switch() */
	const struct crossing *up; /* the directory that it is in; NULL: it is top */
	uint8_t name[NAME_BYTES_MAX]; /* there */
	bool stays, moved; /* it is to stay in the private tree; it has been renamed in that */
};

void cross_any_name(char ret[CROSS_NAME_TEXT])
{
	uint8_t some[32];
	uint64_t number;

	rand_seed(some);
	memcpy(&number, some, sizeof(number));
	(void)snprintf(ret, CROSS_NAME_TEXT, NAME_UNNAMED_PREFIX "%016" PRIx64, number);
}

static _Atomic uint32_t *pages_of(struct unionfs *u, struct inode_id inode)
{
	return &u->paged[inode.op % ARRAY_LEN(u->paged)];
}

void cross_paged(struct unionfs *u, struct inode_id inode)
{
	++*pages_of(u, inode);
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

static enum err look(struct crossing *c)
{
	struct unionfs *u = c->u;
	struct shown s = {.id = c->from.inode};

	trees_lock(u->trees);
	enum err e =
		c->old.name.len ? trees_lookup(u->trees, c->old.parent, c->old.name, &s) : ERR_OK;
	if (!e)
		e = trees_stat(u->trees, s.id, 0, &c->is);
	if (!e && c->is.a.target.len)
		memcpy(c->target, c->is.a.target.at, c->is.a.target.len);
	const bool private = !e && trees_is_private(u->trees, s.id);
	if (!e && !node_may_write(host_node(u->host)))
		e = fail(ERR_ROFS);
	trees_unlock(u->trees);
	/* The kernel finds who listens at a socket by its number.  A sidecar that gets an ordinary
	 * name must not become an ignored file, nor an ignored SQLite journal a shared one. */
	const bool journal =
		c->up ? private && sqlite_kind_of(c->old.name, NULL) : sidecars_is_id(s.id);
	if (e || c->is.a.type == TYPE_SOCKET || journal ||
	    (c->is.a.type != TYPE_DIR && c->is.a.nlink > (c->old.name.len > 0)))
		return e ? e : fail(ERR_XDEV);
	c->is.a.target.at = c->target;
	c->from = (struct end){private ? trees_private(u->trees) : u->host, s.id, 0};
	c->paged = *pages_of(u, s.id);
	cross_any_name(c->interim);
	return ERR_OK;
}

static bool to_private(const struct crossing *c)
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
	ev.make.what = (struct make){.type = a->type,
				     .mode = a->mode,
				     .rdev = a->rdev,
				     .has_owner = a->has_owner,
				     .uid = a->uid,
				     .gid = a->gid,
				     .target = a->target,
				     .unnamed = file};
	route_begin(c->u);
	e = route_dir(c->u, c->at.parent, to_private(c), &ev.make.dir);
	c->to.host = to_private(c) ? trees_private(c->u->trees) : c->u->host;
	if (!e)
		e = host_step(c->to.host, &ev);
	route_end(c->u, c->at.parent, c->at.name);
	if (!e)
		c->to = (struct end){c->to.host, ev.make.inode, ev.make.file};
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
		if (!c->up)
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
	return e == ERR_NODATA ? host_step(c->to.host, &ev) : e;
}

/* The first behind key, which becomes its name; ERR_NODATA: there is none. */
static enum err copy_xattr(const struct crossing *c, struct wr *key)
{
	struct event ev = {.kind = EV_XATTR, .xattr.inode = c->to.inode};
	struct view *v = node_view(host_node(c->from.host));
	struct wr value = {0};
	struct bytes b;

	host_lock(c->from.host);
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
	    !bytes_equal(ev.xattr.key, bytes_text(TREES_PARTNER_KEY)))
		e = host_step(c->to.host, &ev);
	wr_fini(&value);
	return e;
}

static enum err copy_attrs(const struct crossing *c)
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
	return is;
}

static enum err give_name(struct crossing *c)
{
	const struct bytes interim = bytes_text(c->interim);
	struct inode_id dir = {0, 0};

	route_begin(c->u);
	enum err e = route_dir(c->u, c->at.parent, to_private(c), &dir);
	struct event link = {.kind = EV_LINK, .link = {c->to.inode, dir, c->at.name}};
	struct event over = {.kind = EV_RENAME,
			     .rename = {dir, dir, interim, c->at.name, c->flags}};

	if (!e)
		e = c->to.file ? host_step(c->to.host, &link) : ERR_EXIST;
	if (e == ERR_EXIST) {
		link.link.name = interim;
		e = c->to.file ? host_step(c->to.host, &link) : ERR_OK;
		e = e ? e : host_step(c->to.host, &over);
	}
	route_end(c->u, c->at.parent, c->at.name);
	return e;
}

/* From now on the request is not carried out again after a crash; both names stay then (I1). */
static void note_switch(struct crossing *top)
{
	const struct ledger_entry e = {.kind = LEDGER_CROSS, .request = context_request_number()};

	top->noted = ledger_add(top->u->ledger, &e);
}

/* While no other request is in hand.  Each handle is opened anew first, as that can fail. */
static enum err take_place(struct crossing *c)
{
	enum err e = nodes_hold_for_copy(c->u->nodes, c->from.inode);
	size_t opened = 0;

	if (!e && (!nodes_handles(c->u->nodes, &(struct nodes_file){c->from.inode, c->from.file},
				  &c->left) ||
		   c->paged != *pages_of(c->u, c->from.inode) || !is_as_it_was(c)))
		e = fail(ERR_XDEV);
	e = c->left.bad ? fail(ERR_NOMEM) : e;
	for (; !e && opened < c->left.len; opened += !e) {
		struct event ev = {.kind = EV_OPEN,
				   .open = {.inode = c->to.inode, .write = c->left.at[opened]}};
		e = host_step(c->to.host, &ev);
		assert(e || ev.open.file == c->to.file); /* nobody else knows of it */
	}
	if (!e)
		e = give_name(c);
	while (e && opened-- > 0)
		(void)!host_release(c->to.host, c->to.file, c->left.at[opened]);
	if (e)
		wr_reset(&c->left);
	c->done = !e;
	return e;
}

/* All have their places: nothing can fail any more. */
static void switch_nodes(struct crossing *top)
{
	note_switch(top);
	for (const struct crossing *c = top; c; c = c->next)
		if (c->done)
			nodes_replace(c->u->nodes, c->from.inode,
				      &(struct nodes_file){c->to.inode, c->to.file});
}

static enum err cross_file(struct crossing *c)
{
	enum err e = begin_copy(c);

	if (!c->up)
		context_lock(c->u->turns, CONTEXT_UNLOCKED);
	if (!e && c->to.file)
		e = copy_contents(c);
	if (!e)
		e = copy_attrs(c);
	context_lock(c->u->turns, CONTEXT_EXCLUSIVE);
	return e ? e : take_place(c);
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

/* What is ignored for its own sake stays so, as it would in a shared directory. */
static enum err look_below(struct crossing *c, struct inode_id inode, bool is_dir)
{
	const struct crossing *top = c->top;
	struct ruling above, own = {.ignored = false};
	const bool private = trees_host(c->u->trees, inode) != c->u->host;
	enum err e = rules_judge(c->u->rules, top->old.parent, top->old.name, true, &above);

	if (!e && !above.ignored)
		e = rules_judge(c->u->rules, c->old.parent, c->old.name, is_dir, &own);
	c->stays = private && (to_private(top) || own.ignored);
	return e || c->stays ? e : look(c);
}

/* Those in c's directory join the list, behind *last. */
static enum err list_entries(const struct crossing *c, struct crossing **last, uint32_t *count)
{
	struct shown s = {.name_len = 0};
	enum err e;

	while (!(e = next_entry(c->u, c->from.inode, &s))) {
		struct crossing *in = ++*count > CROSS_ENTRIES_MAX ? NULL : malloc(sizeof(*in));
		if (!in)
			return fail(*count > CROSS_ENTRIES_MAX ? ERR_XDEV : ERR_NOMEM);
		*in = (struct crossing){.u = c->u,
					.top = c->top,
					.up = c,
					.before = *last,

					.flags = LOCAL_NOREPLACE};
		memcpy(in->name, s.name, s.name_len);
		in->old = in->at = (struct place){c->from.inode, {in->name, s.name_len}};
		*last = (*last)->next = in;
		e = look_below(in, s.id, s.type == TYPE_DIR);
		if (e)
			return e;
	}
	return e == ERR_NOENT ? ERR_OK : e;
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
		bytes += MIN(c->is.size, CROSS_BYTES_MAX + UINT64_C(1));
		if (c->is.a.type == TYPE_DIR)
			e = list_entries(c, &last, &count);
		else if (bytes > CROSS_BYTES_MAX || (c->is.a.type == TYPE_FILE && !is_all_here(c)))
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
		c->to = (struct end){trees_host(c->u->trees, ev.make.inode), ev.make.inode, 0};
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

static enum err move_entry(struct crossing *c)
{
	struct ruling r = {.ignored = true};

	if (c->up)
		c->at.parent = c->up->to.inode;
	if (c->is.a.type == TYPE_DIR)
		return make_dir(c);
	enum err e =
		c->stays ? ERR_OK : rules_judge(c->u->rules, c->at.parent, c->at.name, false, &r);
	if (e || (!c->stays && r.ignored == to_private(c)))
		return e ? e : cross_file(c);
	e = c->stays || r.ignored ? rename_privately(c->u, c->old, c->at) : fail(ERR_XDEV);
	c->moved = !e;
	return e;
}

static enum err cross_dir(struct crossing *top)
{
	struct crossing *c;

	context_lock(top->u->turns, CONTEXT_EXCLUSIVE);
	enum err e = list_all(top);
	for (c = top; c && !e; c = c->next)
		e = move_entry(c);
	for (c = top; c && !e; c = c->next)
		e = c->is.a.type == TYPE_DIR ? copy_attrs(c) : ERR_OK;
	return e;
}

/* ---- the end ---- */

static bool remove_name(const struct crossing *c, struct inode_id dir, struct bytes name)
{
	return !route_step(c->u,
			   &(struct event){.kind = c->is.a.type == TYPE_DIR ? EV_RMDIR : EV_UNLINK,
					   .name = {dir, name}});
}

/* While no other request has been in hand, and before switch_nodes(): the originals are as they
 * were. */
static void take_back(struct crossing *c)
{
	if (c->moved && rename_privately(c->u, c->at, c->old))
		(void)nodes_name_due(c->u->nodes, c->old.parent, c->old.name, false);
	if (!inode_none(c->to.inode))
		(void)remove_name(c, c->at.parent, c->done ? c->at.name : bytes_text(c->interim));
	for (size_t k = 0; k < c->left.len; k++)
		(void)!host_release(c->to.host, c->to.file, c->left.at[k]);
	wr_reset(&c->left);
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
	for (size_t k = 0; k < c->left.len; k++)
		(void)!host_release(c->from.host, c->from.file, c->left.at[k]);
	if (c->from.file)
		(void)!host_release(c->from.host, c->from.file, false);
	if (c->to.file)
		(void)!host_release(c->to.host, c->to.file, true);
	wr_fini(&c->left);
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
	return c->is.a.type == TYPE_FILE && !to_private(c) &&
	       *synced_of(c->u, c->from.inode) < c->from.inode.op &&
	       builtin_rule(c->u->trees, c->old.parent, c->old.name);
}

static void end_all(struct crossing *top)
{
	struct host *private = trees_private(top->u->trees);
	const bool durable =
		top->done &&
		(is_unsynced_lock(top) ||
		 (!host_fsync(top->u->host) && (!private || !host_fsync(private)))); /* I1 */

	for (struct crossing *c = last_of(top), *before; c != top; c = before) {
		before = c->before;
		end_crossing(c, durable);
		free(c);
	}
	end_crossing(top, durable);
	notify_kick(top->u->notify);
}

enum err cross_step(struct unionfs *u, const struct event *ev, struct inode_id *copy)
{
	struct crossing c = {.u = u, .top = &c, .flags = LOCAL_NOREPLACE};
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
	enum err e = c.flags & LOCAL_EXCHANGE ? fail(ERR_XDEV) : look(&c);
	if (e)
		return e;
	e = c.is.a.type == TYPE_DIR ? cross_dir(&c) : cross_file(&c);
	if (!e)
		switch_nodes(&c);
	for (struct crossing *one = e ? last_of(&c) : NULL; one; one = one->before)
		take_back(one);
	if (e && c.old.name.len) /* an empty directory may have gone */
		(void)nodes_name_due(u->nodes, c.at.parent, c.at.name, false);
	context_lock(u->turns, CONTEXT_SHARED);
	if (!e) {
		*copy = c.to.inode;
		notify_attr_now(u->notify, nodes_nodeid(u->nodes, *copy));
	}
	end_all(&c);
	ledger_strike(u->ledger, c.noted);
	return e;
}
