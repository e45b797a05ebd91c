// SPDX-License-Identifier: MIT
/*
 * regain.c - restoring: ordinary operations of this device that carry old contents
 *
 * A version over the present one, or a new file, with the old manifest: what stood there becomes
 * history in its turn.  Missing blocks are fetched first, because other devices may drop them at
 * any time.  A directory is walked as it stood at the moment, one entry a step; what has come since
 * stays.
 */
#include "daemon/rpc/history/regain.h"
#include "base/format.h"
#include "base/treewalk.h"
#include "codec/manifest.h"
#include "codec/xattr_list.h"
#include "daemon/rpc/file_load.h"
#include "daemon/rpc/history/meter.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "replica/claims.h"
#include "replica/parts/query/node_sides.h"
#include "replica/tree/write/recreate.h"
#include <stdlib.h>

#define READ_BYTES (1u << 20)
#define XATTR_BYTES_MAX (128u << 10) /* in the step that creates an entry */
#define LISTING_BYTES_MAX (1u << 30)
#define PLAN_BYTES_MAX (64u << 10) /* of the paths in an answer */
#define READ_MS 20000 /* without a byte that comes */
#define READ_REST_MS 20 /* between two attempts to read */

struct level {
	struct past_dir was; /* the directory as it stood */
	struct inode_id from; /* that one */
	struct inode_id dir; /* where its entries go */
	bool made; /* dir was made for it, and gets its time back */
	uint64_t changed; /* when it was, as far as it is looked through */
};
struct job {
	struct folder *folder;
	uint64_t at;
	uint64_t restored, unchanged, failed;
	char first[NAME_BYTES_MAX + 1]; /* what failed first, and why */
	enum err why;
	struct meter meter;
	bool is_exclusive; /* replace nothing */
};
struct thing { /* one entry on its way back */
	struct recreation old;
	struct inode_id file; /* with version: the contents, if they must be here first */
	struct dot version;
	bool is_exclusive;
};

/* ---- one entry ---- */

static bool is_current(struct view *v, const struct past_version *version)
{
	struct view_attr a;

	return view_is_shown(v, version->inode) && !view_stat(v, version->inode, &a) &&
	       dot_compare(a.version, version->dot) == 0;
}

/* Under the lock: what to make of an inode; version NULL: that of the moment. */
static enum err describe(struct view *v, const struct past_entry *x, uint64_t at,
			 const struct past_version *version, struct thing *t)
{
	struct past_version then = {.t = 0};
	struct view_attr a;
	enum err e = recreate_describe(v, x->inode, XATTR_BYTES_MAX, &t->old);

	if (!e)
		e = past_stat(v, x->inode, &a);
	if (e || a.type != TYPE_FILE)
		return e;
	if (!version) {
		e = past_version(v, x->inode, at, &then);
		version = &then;
	}
	if (e && e != ERR_NOENT)
		return e;
	if (version->content)
		wr_bytes(&t->old.content, past_bytes(version));
	else
		manifest_inline(&t->old.content, (struct bytes){NULL, 0}); /* nothing was sealed */
	t->old.what.content = wr_view(&t->old.content);
	t->old.what.mtime_ns = past_file_mtime(&a, version);
	if (version->content && !is_current(v, version)) {
		t->file = version->inode;
		t->version = version->dot;
	}
	past_version_fini(&then);
	return t->old.content.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Set the attributes that did not fit into one step. */
enum err regain_xattrs(struct host *h, struct bytes excess, struct inode_id to)
{
	struct event ev = {.kind = EV_XATTR, .by_daemon = true, .xattr.inode = to};
	struct attr_value a;
	enum err e = ERR_OK;

	for (struct rd list = rd_of(excess); !e && xattr_list_next(&list, &a);) {
		ev.xattr.key = a.xattr.key;
		ev.xattr.value = a.xattr.value;
		e = host_step(h, &ev);
	}
	return e;
}

static enum err set_mtime(struct host *h, struct inode_id inode, int64_t ns)
{
	struct event ev = {.kind = EV_SETATTR, .by_daemon = true};

	ev.setattr.inode = inode;
	ev.setattr.set_mtime = true;
	ev.setattr.mtime_ns = ns;
	return host_step(h, &ev);
}

/* Open the version of a thing, and fetch the blocks that are not here.  The caller releases
 * *ret_file unless it is 0, also after an error.  Until then, no collection drops the blocks. */
static enum err load(struct host *h, const struct thing *t, uint64_t *ret_file)
{
	const struct eventcount_limits limits = {.timeout_ms = READ_MS, .rest_ms = READ_REST_MS};
	struct event open = {.kind = EV_OPEN, .open = {.inode = t->file, .version = t->version}};
	enum err e = host_step(h, &open);

	if (e)
		return e == ERR_NOENT ? ERR_NODATA : e;
	*ret_file = open.open.file;
	e = file_load(h, open.open.file, false, limits);
	/* The others may drop their copies, so these must outlive a power failure. */
	return e ? e : files_pack_sync(host_files(h));
}

static bool needs_load(struct host *h, const struct place *at, const struct thing *t)
{
	struct shown s;

	if (!t->version.inc)
		return false;
	host_lock(h);
	struct view *v = node_view(host_node(h));
	const bool needs =
		node_may_write(host_node(h)) && (view_lookup(v, at->parent, at->name, &s) ||
						 !recreate_is_same(v, &s, &t->old.what));

	host_unlock(h);
	return needs;
}

struct put_attempt {
	struct host *host;
	const struct place *at;
	const struct thing *thing;
	struct inode_id inode;
	bool same;
	enum err result;
};

static enum err check_exclusive(void *arg, struct node *n)
{
	const struct put_attempt *a = arg;
	struct shown s;

	return a->thing->is_exclusive && !view_lookup(node_view(n), a->at->parent, a->at->name, &s)
		       ? ERR_EXIST
		       : ERR_OK;
}

static bool try_put(void *arg)
{
	struct put_attempt *a = arg;
	struct host *h = a->host;
	const struct thing *t = a->thing;
	struct event ev = {.kind = EV_RESTORE};
	struct shown s = {0};

	host_lock(h);
	struct view *v = node_view(host_node(h));
	bool there = !view_lookup(v, a->at->parent, a->at->name, &s);

	a->same = there && recreate_is_same(v, &s, &t->old.what);
	there = there && s.type != TYPE_SYMLINK; /* a new one takes its place */
	const bool is_claimed = !a->same && claims_protect(host_node(h), *a->at);

	host_unlock(h);
	if (a->same || is_claimed) {
		a->inode = s.id;
		a->result = is_claimed ? fail(ERR_REFUSED) : ERR_OK;
		return true;
	}
	ev.restore.dir = a->at->parent;
	ev.restore.name = a->at->name;
	ev.restore.what = t->old.what;
	enum err e = host_step_if(h, &ev, check_exclusive, a);

	if (!e && !there)
		e = regain_xattrs(h, wr_view(&t->old.excess), ev.restore.inode);
	a->inode = ev.restore.inode;
	a->result = e;
	return e != ERR_AGAIN;
}

/* Put a thing at a place.  *same: it was there, just so. */
static enum err put(struct host *h, const struct place *at, const struct thing *t,
		    struct inode_id *ret, bool *same)
{
	struct put_attempt a = {.host = h, .at = at, .thing = t};
	uint64_t file = 0;
	enum err e = needs_load(h, at, t) ? load(h, t, &file) : ERR_OK;

	if (!e)
		e = host_wait(h, VERSION_REQUEST_WAIT, try_put, &a) ? a.result : fail(ERR_BUSY);
	const enum err released = file ? host_release(h, file, false) : ERR_OK;

	e = e ? e : released;
	*same = a.same;
	if (!e)
		*ret = a.inode;
	return e;
}

enum err regain_fetch(struct host *h, struct inode_id file, struct dot version)
{
	uint64_t handle = 0;
	const enum err e = load(h, &(struct thing){.file = file, .version = version}, &handle);
	const enum err released = handle ? host_release(h, handle, false) : ERR_OK;

	return e ? e : released;
}

enum err regain_put(struct host *h, const struct shown *file, const struct past_version *version)
{
	const struct place at = {file->at, {file->name, file->name_len}};
	struct thing t = {0};
	struct inode_id made;
	bool same = false;

	host_lock(h);
	enum err e = describe(node_view(host_node(h)), &(struct past_entry){.inode = file->id},
			      PAST_NOW, version, &t);

	host_unlock(h);
	t.old.what.keeps_current = true;
	if (!e)
		e = put(h, &at, &t, &made, &same);
	recreate_fini(&t.old);
	return same ? ERR_UNREACHABLE : e; /* equal contents are no more readable than before */
}

enum err regain_removed(struct host *h, struct inode_id dir, const struct past_entry *entry)
{
	struct thing t = {.is_exclusive = true};
	struct inode_id made;
	bool same;

	host_lock(h);
	enum err e = describe(node_view(host_node(h)), entry, PAST_LATEST, NULL, &t);

	host_unlock(h);
	if (!e)
		e = put(h, &(struct place){dir, past_name(entry)}, &t, &made, &same);
	recreate_fini(&t.old);
	return e;
}

static void count(struct job *j, const struct thing *t, struct bytes name, enum err e, bool same)
{
	if (t->old.what.type == TYPE_FILE)
		meter_add_file(&j->meter, t->old.what.content);
	j->restored += !e && !same;
	j->unchanged += !e && same;
	j->failed += e != ERR_OK;
	if (!e || j->why)
		return;
	j->why = e;
	memcpy(j->first, name.at, name.len);
	j->first[name.len] = 0;
}

/* The deepest directory is done.  Its time comes last: each entry has changed it. */
static enum err leave_level(void *arg, void *dir)
{
	const struct job *j = arg;
	const struct level *l = dir;
	struct host *h = j->folder->host;

	if (!l->made)
		return ERR_OK;
	host_lock(h);
	int64_t ns = past_dir_mtime(node_view(host_node(h)), l->from, j->at, l->changed);

	host_unlock(h);
	return set_mtime(h, l->dir, ns);
}

/* One entry of the deepest directory. */
static enum err walk_step(void *arg, struct treewalk *walk, void *dir)
{
	struct job *j = arg;
	struct host *h = j->folder->host;
	struct level *l = dir;
	struct thing t = {.is_exclusive = j->is_exclusive};
	struct past_entry x;
	struct inode_id made;
	bool same = false;

	host_lock(h);
	struct view *v = node_view(host_node(h));
	enum err e = past_path_next(v, &l->was, treewalk_position(walk), j->at, &x, &l->changed);

	if (!e)
		e = describe(v, &x, past_path_moment(v, &l->was, past_name(&x), j->at), NULL, &t);
	host_unlock(h);
	if (e && e != ERR_NODATA)
		return e;
	const struct place at = {l->dir, {x.name, x.name_len}};

	treewalk_advance(walk, at.name);
	if (!e)
		e = put(h, &at, &t, &made, &same);
	count(j, &t, at.name, e, same);
	recreate_fini(&t.old);
	if (!e && x.type == TYPE_DIR) {
		const struct level down = {
			.was = x.dir, .from = x.inode, .dir = made, .made = !same};

		(void)treewalk_enter(walk, &down);
	}
	return e == ERR_ROFS || e == ERR_NOSPC || e == ERR_IO || e == ERR_NOMEM ? e : ERR_OK;
}

static enum err restore_tree(struct job *j, const struct past_entry *x, struct inode_id to,
			     bool made)
{
	const struct level root = {.was = x->dir, .from = x->inode, .dir = to, .made = made};
	struct treewalk walk;
	enum err e = treewalk_init(&walk, sizeof(root), PLAN_DEPTH_MAX);

	if (e)
		return e;
	(void)treewalk_enter(&walk, &root);
	e = treewalk_run(&walk, &(struct treewalk_visitor){j, walk_step, leave_level});
	treewalk_free(&walk);
	return e;
}

/* ---- where it goes ---- */

/* The directory that is to hold the last part of rest, made again as far as it is gone. */
static enum err restore_parents(struct job *j, const char *rest, struct inode_id *dir,
				struct bytes *name)
{
	struct host *h = j->folder->host;
	struct past_dir was;

	past_root(&was);
	*dir = INODE_ROOT;
	*name = past_path_component(&rest);
	for (struct bytes next = past_path_component(&rest); next.len;
	     next = past_path_component(&rest)) {
		struct thing t = {0};
		struct past_entry x, then;
		struct shown s;
		bool same;

		host_lock(h);
		struct view *v = node_view(host_node(h));
		enum err e = past_enter(v, &was, *name, &x);

		if (!e && x.ended && !past_lookup(v, &was, *name, j->at, &then) &&
		    then.type == TYPE_DIR)
			x = then;
		bool shown = !view_lookup(v, *dir, *name, &s);

		if (!e && shown)
			e = s.type == TYPE_DIR ? ERR_OK : ERR_NOTDIR;
		else if (!e)
			e = describe(v, &x, j->at, NULL, &t);
		host_unlock(h);
		const struct place at = {*dir, *name};

		if (!e && shown)
			*dir = s.id;
		else if (!e)
			e = put(h, &at, &t, dir, &same);
		recreate_fini(&t.old);
		if (e)
			return e;
		was = x.dir;
		*name = next;
	}
	return ERR_OK;
}

/* The directory of the folder that is asked for, and that nothing is in the way there. */
static enum exits find_to(struct folder *f, const char *rest, struct bytes name,
			  struct inode_id *dir, struct folders_say *say)
{
	struct shown s = {.id = INODE_ROOT, .type = TYPE_DIR}, there;
	enum err e = ERR_OK;

	host_lock(f->host);
	struct view *v = node_view(host_node(f->host));

	for (struct bytes part = past_path_component(&rest); part.len && !e;
	     part = past_path_component(&rest)) {
		const struct inode_id at = s.id;

		e = view_lookup(v, at, part, &s);
	}
	if (!e && s.type != TYPE_DIR)
		e = ERR_NOTDIR;
	bool taken = !e && !view_lookup(v, s.id, name, &there);

	host_unlock(f->host);
	if (e) {
		(void)snprintf(say->text, sizeof(say->text),
			       "cannot restore into the directory given with --to: %s",
			       err_text(e));
		return exits_of(e) == EXIT_FAILED ? EXIT_NO_SUCH : exits_of(e);
	}
	if (taken) {
		(void)snprintf(say->text, sizeof(say->text),
			       "cannot restore \"%.*s\": that name already exists in the target "
			       "directory. Choose another directory with --to DIR.",
			       (int)name.len, (const char *)name.at);
		return EXIT_FAILED;
	}
	*dir = s.id;
	return EXIT_DONE;
}

static enum exits say_failed(const char *path, const struct job *j, enum err e,
			     struct folders_say *say)
{
	const char *why = e == ERR_NODATA        ? "the history has no version from that time"
			  : e == ERR_UNREACHABLE ? "the old contents could not be fetched"
						 : err_text(e);
	const char *next = "";

	if (e == ERR_ROFS)
		next = ". Restore it to a directory outside the folder with --to DIR.";
	else if (e == ERR_UNREACHABLE)
		next = ". No connected device has them, or this device is short of space. To see "
		       "which, run: peerfs status";
	else if (e == ERR_REFUSED)
		next = ". Another device has claimed it. Run: peerfs claims";
	else if (e == ERR_BUSY)
		next = ". A program is writing to it: close the file and try again.";
	else if (e == ERR_EXIST || e == ERR_NOTDIR)
		next = ". Another file or directory is in the way: restore it elsewhere with --to "
		       "DIR.";
	if (!j->restored && !j->unchanged)
		(void)snprintf(say->text, sizeof(say->text), "cannot restore %s: %s%s", path, why,
			       next);
	else
		(void)snprintf(say->text, sizeof(say->text),
			       "cannot restore all of %s: %s restored, %s failed. The first "
			       "failure was \"%s\": %s%s",
			       path, format_count(j->restored, "entry", "entries").text,
			       format_number(MAX(j->failed, 1u)).text, j->first, why, next);
	return j->restored || j->unchanged ? EXIT_PARTLY : exits_of(e);
}

static int64_t time_of(const struct version_choice *c)
{
	if (c->entry.type == TYPE_FILE)
		return c->version.written_ms;
	return c->at ? c->at_ms : c->entry.until_ms;
}

static json_t *told(const struct version_choice *c, const struct job *j)
{
	json_t *o = json_object();

	field_set_number(o, "restored", j->restored);
	field_set_number(o, "unchanged", j->unchanged);
	field_set_signed(o, "time_ms", time_of(c));
	if (c->entry.type == TYPE_FILE) {
		const struct bytes content = past_bytes(&c->version);
		uint64_t local = 0;

		host_lock(j->folder->host);
		const enum err e = node_local_bytes(host_node(j->folder->host), content, &local);
		host_unlock(j->folder->host);
		const uint64_t size = e ? local : manifest_size(content);
		field_set_signed(o, "elsewhere", (json_int_t)(size - MIN(local, size)));
	}
	return o;
}

static enum err restore(struct job *j, const struct version_choice *c, const struct place *at)
{
	struct host *h = j->folder->host;
	struct thing t = {.is_exclusive = j->is_exclusive};
	struct inode_id made;
	bool same = false;

	host_lock(h);
	enum err e = describe(node_view(host_node(h)), &c->entry, c->at,
			      c->entry.type == TYPE_FILE ? &c->version : NULL, &t);

	host_unlock(h);
	if (!e && inode_equal(c->entry.inode, INODE_ROOT)) {
		made = INODE_ROOT;
		same = true;
	} else if (!e) {
		e = put(h, at, &t, &made, &same);
	}
	count(j, &t, at->name, e, same);
	recreate_fini(&t.old);
	return e || c->entry.type != TYPE_DIR ? e : restore_tree(j, &c->entry, made, !same);
}

/* "to": a directory in the same folder; without it, where the entry was.  The descriptor is the
 * socket for meter.h.
 * {"outside": true}: to is not in that folder: the caller writes it there itself.  EXIT_PARTLY and
 * say: some of it could not be restored. */
enum exits regain_answer(struct asked *a)
{
	const uint64_t moment = field_number(a->parameters, "at");
	struct version_choice c;
	const char *to = method_path(a, "to"), *to_rest = NULL;
	struct place at;
	enum err e = ERR_OK;
	enum exits x = version_request_choose(a, moment, past_is_time(moment), &c);

	if (x)
		return x;
	struct job j = {.folder = a->folder, .at = c.at ? c.at : PAST_NOW - 1};
	struct folder *there = to ? tell_folder_at(a->d, to, &to_rest, &a->say) : NULL;
	bool outside = to && there != a->folder;

	j.is_exclusive = field_flag(a->parameters, "exclusive");
	j.meter = meter_start(a->folder->host, a->fd, &c, j.at);
	at.name = past_path_last(a->rest);
	if (outside)
		a->result =
			json_pack("{s:b, s:I}", "outside", 1, "time_ms", (json_int_t)time_of(&c));
	else if (to)
		x = find_to(a->folder, to_rest, at.name, &at.parent, &a->say);
	else
		e = restore_parents(&j, a->rest, &at.parent, &at.name);
	if (!x && !e && !outside)
		e = restore(&j, &c, &at);
	e = e ? e : j.why;
	if (!x && e)
		x = say_failed(a->path, &j, e, &a->say);
	else if (!x && !outside)
		a->result = told(&c, &j);
	if (!x)
		version_request_add_instant(a, &c);
	if (there)
		loop_put(a->d->loop, there);
	past_version_fini(&c.version);
	a->changes_tree = true;
	return x;
}

/* ---- one side of a directory ---- */

static bool next_item(const struct map *plan, struct bytes *path, struct sides_item *ret)
{
	struct bytes value;

	if (!map_next(plan, *path, true, path, &value))
		return false;
	memcpy(ret, value.at, sizeof(*ret));
	return true;
}

static enum err find_place(struct view *v, struct inode_id dir, struct bytes path, struct place *at)
{
	struct shown s = {0};
	enum err e = ERR_OK;

	*at = (struct place){dir, {path.at + 1, path.len - 1}};
	for (const uint8_t *slash; !e && (slash = memchr(at->name.at, '/', at->name.len));) {
		const size_t len = (size_t)(slash - at->name.at);

		e = view_lookup(v, at->parent, (struct bytes){at->name.at, len}, &s);
		*at = (struct place){s.id, {slash + 1, at->name.len - len - 1}};
	}
	return e;
}

/*
 * Return true if an entry is to be written as a new file, even if it has the wanted contents.
 * Another device may be choosing the other side.  The later choice then wins all contested names,
 * while a mere new version would count as a save without a change, and lose.  Call it under the
 * lock.
 */
static bool needs_renewal(struct node *n, const struct sides_item *item)
{
	struct view_attr a;

	return item->is_contested && !view_stat(node_view(n), item->present.inode, &a) &&
	       a.nlink == 1;
}

/* Replace *plan with a new one.  Without c->again, also list the sides unless listing is NULL. */
static enum err plan_side(struct host *h, const struct regain_choice *c, struct wr *listing,
			  struct map **plan)
{
	struct node *n = host_node(h);
	struct sides_item item;
	struct place at;

	map_free(*plan);
	*plan = map_new();
	if (!*plan)
		return fail(ERR_NOMEM);
	host_lock(h);
	enum err e = node_may_write(n)
			     ? node_sides_plan(n, c->dir, c->keep,
					       listing ? wr_view(listing) : bytes_text(""), *plan)
			     : fail(ERR_ROFS);

	if (!e && listing && !c->again)
		e = node_sides_list(n, c->dir, listing);
	if (!e && listing)
		e = node_sides_compare(n, wr_view(listing), c->keep, *plan);
	for (struct bytes path = bytes_text(""); !e && next_item(*plan, &path, &item);)
		if ((!item.is_same || item.is_contested) &&
		    !find_place(node_view(n), c->dir, path, &at) && claims_protect(n, at))
			e = fail(ERR_REFUSED);
	host_unlock(h);
	if (!c->again)
		(void)map_del(*plan, bytes_text("/" SIDES_FILE));
	return e;
}

static enum err fetch_side(struct host *h, const struct map *plan)
{
	struct sides_item item;
	enum err e = ERR_OK;

	for (struct bytes path = bytes_text(""); !e && next_item(plan, &path, &item);)
		if (item.is_needed || (item.is_contested && item.wanted.type == TYPE_FILE))
			e = regain_fetch(h, item.wanted.inode, item.wanted.version);
	return e;
}

/* Describe a plan in c, and return the number of entries that it changes. */
static uint64_t describe_plan(const struct map *plan, struct regain_choice *c)
{
	uint64_t changed = 0, bytes = 0;
	struct sides_item item;

	c->later = 0;
	(void)json_array_clear(c->plan);
	for (struct bytes path = bytes_text(""); next_item(plan, &path, &item);) {
		if (item.is_same)
			continue;
		changed++;
		c->later += item.is_later;
		bytes += path.len + 64;
		char *text = bytes < PLAN_BYTES_MAX
				     ? strndup((const char *)path.at + 1, path.len - 1)
				     : NULL;

		if (!text)
			continue;
		json_t *o =
			json_pack("{s:s, s:b}", "action", item.wanted.type ? "restore" : "remove",
				  "later", item.is_later);

		tell_put(o, "path", text);
		(void)json_array_append_new(c->plan, o);
		free(text);
	}
	return changed;
}

/* Write the name of an entry again, so that it wins if another device removes it meanwhile. */
static enum err confirm_name(struct host *h, struct inode_id dir, struct bytes path)
{
	struct record r = {.kind = REC_LINK, .link.has_place = true};
	struct place *at = &r.link.place;
	struct stamp born;
	struct shown s;

	host_lock(h);
	struct view *v = node_view(host_node(h));
	const bool is_found = !find_place(v, dir, path, at) &&
			      !view_lookup(v, at->parent, at->name, &s) && !s.suffixed &&
			      !view_born(v, s.id, &born);

	host_unlock(h);
	if (!is_found)
		return ERR_OK;
	r.inode = s.id;
	r.link.name = s.type == TYPE_DIR ? (struct name_id){born.t, born.inc, 0} : s.n;
	r.link.has_prev = s.type == TYPE_DIR;
	r.link.prev = *at;
	return host_step(h, &(struct event){.kind = EV_REDO, .by_daemon = true, .record = &r});
}

/* Remove the present entry at a path below dir, or restore the wanted one. */
static enum err apply_item(struct host *h, struct inode_id dir, struct bytes path,
			   const struct sides_item *item, bool removes)
{
	struct place at;
	struct past_version version = {0};
	struct thing t = {0};
	struct view_attr a;
	struct shown s;
	bool same;

	host_lock(h);
	struct view *v = node_view(host_node(h));
	enum err e = find_place(v, dir, path, &at);

	if (!e && removes && node_is_written(host_node(h), item->present.inode))
		e = fail(ERR_BUSY);
	/* Keep a save from after the plan.  The plan itself may have changed a hard-linked file. */
	if (!e && !view_lookup(v, at.parent, at.name, &s) && !view_stat(v, s.id, &a) &&
	    a.nlink == 1 && dot_compare(a.version, item->present.version))
		e = fail(ERR_AGAIN);
	if (!e && !removes && item->wanted.type == TYPE_FILE)
		e = past_content(v, item->wanted.inode, item->wanted.version, &version);
	if (!e && !removes)
		e = describe(v, &(struct past_entry){.inode = item->wanted.inode}, 0, &version, &t);
	host_unlock(h);
	struct event removal = {.kind = item->present.type == TYPE_DIR ? EV_RMDIR : EV_UNLINK,
				.by_daemon = true,
				.name = {at.parent, at.name}};

	if (!e)
		e = removes ? host_step(h, &removal) : put(h, &at, &t, &dir, &same);
	past_version_fini(&version);
	recreate_fini(&t.old);
	return e;
}

/* Another inode is not overwritten, because it may have further hard links. */
static bool needs_removal(const struct sides_item *item)
{
	return !item->is_same && item->present.type &&
	       !(item->wanted.type && inode_equal(item->present.inode, item->wanted.inode));
}

static enum err apply_plan(struct host *h, struct inode_id dir, const struct map *plan,
			   uint64_t *changed)
{
	struct {
		struct bytes path;
		struct sides_item item;
		bool removes;
	} *all = calloc(map_count(plan) + 1, sizeof(*all));
	enum err e = all ? ERR_OK : fail(ERR_NOMEM);
	size_t count = 0;

	host_lock(h);
	for (struct bytes path = bytes_text(""); all && next_item(plan, &path, &all[count].item);) {
		const struct sides_item *item = &all[count].item;

		all[count].removes = needs_removal(item) || needs_renewal(host_node(h), item);
		all[count++].path = path;
	}
	host_unlock(h);
	for (size_t k = count; !e && k-- > 0;) {
		if (!needs_removal(&all[k].item))
			continue;
		e = apply_item(h, dir, all[k].path, &all[k].item, true);
		*changed += !e;
	}
	for (size_t k = 0; !e && k < count; k++) {
		const struct sides_item *item = &all[k].item;

		if (all[k].removes && !needs_removal(item))
			e = apply_item(h, dir, all[k].path, item, true);
		if (!e && item->wanted.type && (all[k].removes || !item->is_same))
			e = apply_item(h, dir, all[k].path, item, false);
		else if (!e && item->is_exclusive)
			e = confirm_name(h, dir, all[k].path);
		*changed += !item->is_same && !needs_removal(item);
	}
	free(all);
	return e;
}

static bool is_saved(void *arg)
{
	const struct put_attempt *a = arg;

	host_lock(a->host);
	const bool is_written = node_is_written(host_node(a->host), a->inode);

	host_unlock(a->host);
	return !is_written;
}

enum err regain_save(struct host *h, const struct place *at, uint32_t mode, struct bytes data,
		     struct inode_id *ret)
{
	struct event ev = {
		.kind = EV_MAKE,
		.by_daemon = true,
		.make = {.dir = at->parent, .name = at->name, .open = true, .write = true}};

	ev.make.what = (struct make){.type = TYPE_FILE, .mode = mode};
	enum err e = host_step(h, &ev);

	if (e)
		return e;
	*ret = ev.make.inode;
	for (size_t off = 0; !e && off < data.len; off += READ_BYTES)
		e = host_write(h, ev.make.inode,
			       (struct bytes){data.at + off, MIN(data.len - off, READ_BYTES)},
			       &(struct event){.kind = EV_WRITE,
					       .write = {.file = ev.make.file, .off = off}});
	const enum err released = host_release(h, ev.make.file, true);

	e = e ? e : released;
	if (!e &&
	    !host_wait(h,
		       (struct eventcount_limits){.timeout_ms = READ_MS, .rest_ms = READ_REST_MS},
		       is_saved, &(struct put_attempt){.host = h, .inode = ev.make.inode}))
		e = fail(ERR_TIMEDOUT);
	return e;
}

/* List the sides in a file, and remove it.  The history then has it on every device, for as long as
 * the versions that it names. */
static enum err save_listing(struct host *h, struct inode_id dir, struct bytes listing)
{
	const struct bytes name = bytes_text(SIDES_FILE);
	struct event removal = {.kind = EV_UNLINK, .by_daemon = true, .name = {dir, name}};
	struct inode_id saved;

	(void)!host_step(h, &removal); /* a crash may have left one */
	const enum err e = regain_save(h, &(struct place){dir, name}, 0644, listing, &saved);
	const enum err removed = host_step(h, &removal);

	return e ? e : removed;
}

/* Look for the listing of the previous choice, and read it if c->again is set. */
static enum err load_listing(struct host *h, struct regain_choice *c, struct wr *ret)
{
	struct past_version version = {0};
	struct past_entry file;

	host_lock(h);
	struct view *v = node_view(host_node(h));

	c->has_previous = !past_lookup(v, &(struct past_dir){1, {c->dir}}, bytes_text(SIDES_FILE),
				       PAST_NOW, &file) &&
			  !past_version(v, file.inode, PAST_NOW, &version);
	host_unlock(h);
	const struct dot dot = version.dot;

	past_version_fini(&version);
	if (!c->again || !c->has_previous)
		return c->again ? ERR_STALE : ERR_OK;
	const enum err e = regain_fetch(h, file.inode, dot);

	return e ? e : host_read_version(h, file.inode, dot, LISTING_BYTES_MAX, ret);
}

/* Return ERR_AGAIN unless the directory is the listed side.  Another device may be choosing too. */
static enum err verify_side(struct host *h, struct regain_choice c, struct wr *listing,
			    struct map **plan)
{
	struct sides_item item;

	c.again = true;
	const enum err e = plan_side(h, &c, listing, plan);

	for (struct bytes path = bytes_text(""); !e && next_item(*plan, &path, &item);)
		if (item.wanted.type == TYPE_FILE ? !item.is_same
						  : item.present.type != item.wanted.type)
			return fail(ERR_AGAIN);
	return e;
}

enum err regain_side(struct host *h, struct regain_choice *c)
{
	struct map *plan = NULL;
	struct wr listing = {0};
	enum err e = load_listing(h, c, &listing);
	bool goes_on = true;

	/* Plan twice, because the directory may change during the downloads. */
	for (int pass = 0; pass < 2 && !e && goes_on; pass++) {
		e = plan_side(h, c, pass || c->again ? &listing : NULL, &plan);
		const uint64_t changed = e ? 0 : describe_plan(plan, c);

		goes_on = !e && !c->dry_run && (!c->later || c->undoes_later);
		if (goes_on)
			e = fetch_side(h, plan);
		else
			c->changed = changed;
	}
	if (!e && goes_on && !c->again)
		e = save_listing(h, c->dir, wr_view(&listing));
	if (!e && goes_on) {
		host_lock(h);
		const uint64_t other = node_sides_other(host_node(h), wr_view(&listing), c->keep);

		if (other)
			(void)node_author(host_node(h), other, c->other);
		host_unlock(h);
		c->has_begun = true;
		e = apply_plan(h, c->dir, plan, &c->changed);
		e = e ? e : verify_side(h, *c, &listing, &plan);
	}
	map_free(plan);
	wr_fini(&listing);
	return e;
}

const struct method restore_methods[] = {
	{"restore", BY_PATH, regain_answer, KEEPS_DATA},
	{0},
};
