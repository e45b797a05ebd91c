// SPDX-License-Identifier: MIT
/*
 * hostrepair_files.c - see hostrepair_files.h
 *
 * Both trees use the same packs, so a version is restored from its manifest and takes no space.
 * Only drafts and plain files are copied.
 *
 * I1  nothing is deleted, and only a version that is older than the salvaged one is replaced
 * I2  a copy gets its name only when it is complete
 */
#include "folder/hostrepair_files.h"
#include "base/map.h"
#include "folder/host_impl.h"
#include "folder/tour.h"
#include "replica/node_salvage.h"

#define COPY_BYTES (256u << 10)
#define SUFFIX ".recovered"
#define TEMPORARY ".peerfs-repair.tmp"

struct run {
	struct host *from, *to;
	enum repair_scope scope;
	struct repair_tally *tally;
	struct map *links; /* a salvaged inode with several names -> its replacement */
	enum err error;
	bool stop;
	/* the current entry */
	const struct tour_item *item;
	struct wr manifest, xattrs; /* the latter has a length before each key and value */
	bool needs_copy, is_foreign, is_published;
	struct dot record; /* that gave it its contents */
	uint8_t buffer[COPY_BYTES];
};

/* Read what the tour does not provide.  Call it under the lock of run->from. */
static enum err describe(struct run *run)
{
	struct node *n = run->from->node;
	const struct inode_id id = run->item->inode;
	uint8_t last[XATTR_NAME_MAX_BYTES];
	struct bytes key = {last, 0}, value;
	struct node_stat st;
	const enum err e = node_stat(n, id, 0, &st);

	if (e)
		return e;
	wr_reset(&run->manifest);
	wr_reset(&run->xattrs);
	wr_bytes(&run->manifest, st.a.content);
	run->needs_copy = st.unsealed;
	run->record = st.a.version.inc ? st.a.version : (struct dot){id.inc, id.op};
	run->is_foreign = !st.unsealed && node_salvage_is_foreign(n, run->record);
	run->is_published = !st.unsealed && node_salvage_is_published(n, run->record);
	while (!view_xattr_next(node_view(n), id, key, &key)) {
		key.at = memcpy(last, key.at, key.len);
		if (host_is_own_xattr(key)) {
			run->needs_copy = true;
		} else if (!view_xattr(node_view(n), id, key, &value)) {
			wr_u32(&run->xattrs, (uint32_t)key.len);
			wr_bytes(&run->xattrs, key);
			wr_u32(&run->xattrs, (uint32_t)value.len);
			wr_bytes(&run->xattrs, value);
		}
	}
	return run->manifest.bad || run->xattrs.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Find the place of a path, and create the directories that it lacks. */
static enum err find_place(struct host *h, const char *path, struct place *ret)
{
	ret->parent = INODE_ROOT;
	for (const char *slash; (slash = strchr(path, '/')); path = slash + 1) {
		struct event ev = {.kind = EV_RESTORE,
				   .restore = {ret->parent,
					       {(const uint8_t *)path, (size_t)(slash - path)},
					       {.type = TYPE_DIR, .mode = 0700}}};
		const enum err e = host_step(h, &ev);

		if (e)
			return e;
		ret->parent = ev.restore.inode;
	}
	ret->name = bytes_text(path);
	return ERR_OK;
}

enum occupant { VACANT, SAME, OLDER, OTHER };

static bool is_same(const struct run *run, const struct node_stat *st)
{
	const struct tour_item *item = run->item;

	if (item->a.type == TYPE_SYMLINK)
		return bytes_equal(st->a.target, bytes_text(item->target));
	if (item->a.type != TYPE_FILE || !(st->size || item->size))
		return true;
	if (run->needs_copy)
		return st->size == item->size && st->mtime_ns == item->a.mtime_ns;
	return !st->unsealed && bytes_equal(st->a.content, wr_view(&run->manifest));
}

static enum occupant occupant_of(const struct run *run, const struct place *at)
{
	struct node_stat st = {0};
	struct shown shown;

	host_lock(run->to);
	const bool exists = !node_lookup(run->to->node, at->parent, at->name, &shown) &&
			    !node_stat(run->to->node, shown.id, 0, &st);
	const bool has_type = exists && st.a.type == run->item->a.type;
	const bool same = has_type && is_same(run, &st);

	host_unlock(run->to);
	if (!exists || same)
		return exists ? SAME : VACANT;
	host_lock(run->from);
	const bool was_seen = node_salvage_has_record(
		run->from->node,
		st.a.version.inc ? st.a.version : (struct dot){shown.id.inc, shown.id.op});

	host_unlock(run->from);
	const bool is_stale = run->scope == REPAIR_PATHS && st.mtime_ns <= run->item->a.mtime_ns;

	return has_type && (was_seen || is_stale) && !st.unsealed ? OLDER : OTHER; /* I1 */
}

static enum err copy_bytes(struct run *run, uint64_t from, const struct event *made)
{
	uint32_t len = 0;

	for (uint64_t off = 0;; off += len) {
		enum err e = run->to->repair.stop ? ERR_CANCELED
						  : host_seek(run->from, from, false, &off);

		if (!e)
			e = host_read(run->from, from, off, COPY_BYTES, 0, true, run->buffer, &len);
		if (e || !len)
			return e == ERR_NODATA ? ERR_OK : e == ERR_IO ? ERR_DAMAGED : e;
		struct event ev = {.kind = EV_WRITE,
				   .write = {.file = made->make.file, .off = off}};

		(void)host_pace(run->to, len);
		e = host_write(run->to, made->make.inode, (struct bytes){run->buffer, len}, &ev);
		if (e)
			return e;
	}
}

static enum err fill_copy(struct run *run, const struct event *made)
{
	struct event ev = {.kind = EV_OPEN, .open.inode = run->item->inode};
	enum err e = host_step(run->from, &ev);

	if (e)
		return e;
	e = copy_bytes(run, ev.open.file, made);
	(void)!host_release(run->from, ev.open.file, false);
	ev = (struct event){.kind = EV_TRUNCATE,
			    .truncate = {.file = made->make.file, .size = run->item->size}};
	if (!e)
		e = host_step(run->to, &ev);
	ev = (struct event){.kind = EV_SETATTR,
			    .setattr = {.inode = made->make.inode,
					.file = made->make.file,
					.set_mtime = true,
					.mtime_ns = run->item->a.mtime_ns}};
	return e ? e : host_step(run->to, &ev);
}

/* Do what an EV_RESTORE asks for, by copying the bytes.  I2 */
static enum err copy_file(struct run *run, struct event *asked)
{
	const struct inode_id dir = asked->restore.dir;
	const struct bytes name = bytes_text(TEMPORARY);
	struct event made = {.kind = EV_MAKE, .make = {dir, name, asked->restore.what, true, true}};
	struct event unlink = {.kind = EV_UNLINK, .name = {dir, name}};
	struct event rename = {.kind = EV_RENAME, .rename = {dir, dir, name, asked->restore.name}};

	made.make.what.content.len = 0;
	(void)!host_step(run->to, &unlink);
	enum err e = host_step(run->to, &made);

	if (e)
		return e;
	asked->restore.inode = made.make.inode;
	e = fill_copy(run, &made);
	const enum err named = host_step(run->to, e ? &unlink : &rename);
	const enum err closed = host_release(run->to, made.make.file, true);

	return e ? e : named ? named : closed;
}

static enum err create(struct run *run, const struct place *at)
{
	const struct view_attr *a = &run->item->a;
	const struct bytes id = {(const uint8_t *)&run->item->inode, sizeof(struct inode_id)};
	struct event ev = {.kind = EV_LINK, .link = {.dir = at->parent, .name = at->name}};
	struct bytes first;

	if (map_get(run->links, id, &first)) {
		memcpy(&ev.link.inode, first.at, first.len);
		if (!host_step(run->to, &ev))
			return ERR_OK;
	}
	ev = (struct event){.kind = EV_RESTORE,
			    .restore = {at->parent,
					at->name,
					{a->type, a->mode, a->rdev, a->has_owner, a->uid, a->gid,
					 bytes_text(run->item->target), wr_view(&run->manifest),
					 .mtime_ns = a->mtime_ns}}};
	enum err e = run->needs_copy ? copy_file(run, &ev) : host_step(run->to, &ev);
	const struct inode_id made = ev.restore.inode;

	for (struct rd r = rd_of(wr_view(&run->xattrs)); !e && rd_left(&r);) {
		ev = (struct event){.kind = EV_XATTR, .xattr = {made, rd_bytes(&r, rd_u32(&r))}};
		ev.xattr.value = rd_bytes(&r, rd_u32(&r));
		e = host_step(run->to, &ev);
	}
	if (e || a->type == TYPE_DIR || a->nlink < 2)
		return e;
	return map_put(run->links, id, (struct bytes){(const uint8_t *)&made, sizeof(made)});
}

static bool has_contents(const struct run *run)
{
	uint64_t local = 0;

	if (run->needs_copy || !run->manifest.len)
		return true;
	host_lock(run->to);
	const enum err e = node_local_bytes(run->to->node, wr_view(&run->manifest), &local);

	host_unlock(run->to);
	return !e && local >= run->item->size;
}

static enum err restore(struct run *run)
{
	char other[NAME_BYTES_MAX + 1];
	struct place at;
	enum err e = find_place(run->to, run->item->path, &at);

	if (e)
		return e;
	enum occupant occupant = occupant_of(run, &at);

	if (run->scope == REPAIR_VACANT && occupant != VACANT)
		return ERR_OK;
	if (!has_contents(run))
		return fail(ERR_UNREACHABLE);
	if (occupant == OTHER) {
		(void)snprintf(other, sizeof(other), "%.*s" SUFFIX,
			       (int)MIN(at.name.len, sizeof(other) - sizeof(SUFFIX)), at.name.at);
		at.name = bytes_text(other);
		occupant = occupant_of(run, &at);
		if (occupant != VACANT && occupant != SAME)
			return fail(ERR_EXIST);
	}
	if (occupant == SAME)
		return ERR_OK;
	(void)host_pace(run->to, 0);
	e = create(run, &at);
	run->tally->restored += !e;
	return e;
}

static void note_lost(void *arg, const char *path)
{
	const struct run *run = arg;

	run->tally->lost++;
	if (run->tally->name)
		run->tally->name(run->tally->arg, path, true);
	else
		report(REPORT_WARN, "%s: cannot restore /%s", run->to->store, path);
}

static enum err judge(struct run *run)
{
	host_lock(run->from);
	const enum err e = describe(run);

	host_unlock(run->from);
	if (e || run->scope >= REPAIR_VACANT)
		return e ? e : restore(run);
	host_lock(run->to);
	const bool has = !run->needs_copy && node_salvage_has_record(run->to->node, run->record);

	host_unlock(run->to);
	if (has || (run->scope == REPAIR_FOREIGN && !run->is_foreign))
		return ERR_OK;
	if (run->scope >= (run->is_foreign     ? REPAIR_FOREIGN
			   : run->is_published ? REPAIR_OWN
					       : REPAIR_UNPUBLISHED))
		return restore(run);
	run->tally->awaited++;
	if (run->tally->name)
		run->tally->name(run->tally->arg, run->item->path, false);
	return ERR_OK;
}

static void visit(void *arg, const struct tour_item *item)
{
	struct run *run = arg;

	run->item = item;
	const enum err e = run->to->repair.stop ? ERR_CANCELED : judge(run);

	run->stop = e == ERR_CANCELED || e == ERR_NOSPC || e == ERR_NOMEM || e == ERR_IO;
	if (run->stop)
		run->error = e;
	else if (e)
		note_lost(run, item->path);
}

enum err hostrepair_files(struct host *from, struct host *to, enum repair_scope scope,
			  struct repair_tally *tally)
{
	struct run *run = calloc(1, sizeof(*run));
	uint64_t skipped = 0;

	if (!run)
		return fail(ERR_NOMEM);
	run->from = from;
	run->to = to;
	run->scope = scope;
	run->tally = tally;
	run->links = map_new();
	const struct tour_visitor visitor = {.arg = run,
					     .entry = visit,
					     .skipped = note_lost,
					     .with_journals = true,
					     .stop = &run->stop};
	enum err e = run->links ? tour(from, &visitor, &skipped) : fail(ERR_NOMEM);

	if (!e)
		e = run->error ? run->error : host_fsync(to);
	map_free(run->links);
	wr_fini(&run->manifest);
	wr_fini(&run->xattrs);
	free(run);
	return e;
}
