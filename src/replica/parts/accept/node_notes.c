// SPDX-License-Identifier: MIT
/*
 * node_notes.c - files as programs here see them: with access times and reserved room (notes.h)
 *
 * A file that was never read here has the time at which it was made.
 *
 * I1  the count of reservations equals their rows, which are not read while it is 0
 */
#include "replica/parts/accept/node_notes.h"
#include "replica/parts/accept/node_ctimes.h"
#include "replica/parts/core/core.h"
#include "replica/parts/time/node_clock.h"
#include "replica/tree/notes.h"

static struct notes_file file_of(struct inode_id inode, const struct node_stat *s)
{
	return (struct notes_file){inode, s->size, s->blocks * 512};
}

static enum err room_of(struct node *n, struct inode_id inode, uint64_t file, struct notes_file *f,
			struct notes_room *ret)
{
	struct node_stat s;

	enum err e = content_stat(n->content, inode, file, &s);
	if (e)
		return e;
	*f = file_of(inode, &s);
	return notes_room(n->notes, f, ret);
}

enum err node_stat(struct node *n, struct inode_id inode, uint64_t file, struct node_stat *ret)
{
	struct notes_times t = {0};
	struct notes_room room;
	struct notes_file f;

	enum err e = notes_times(n->kv, inode, &t);
	if (e && e != ERR_NOENT)
		return e;
	node_ctimes_select(n, inode, &t);
	const bool was_read = !e && !t.lacks_atime,
		   has_room = n->notes->reserved && !room_of(n, inode, file, &f, &room);
	e = content_stat(n->content, inode, file, ret); /* last: what it hands out is borrowed */
	if (e)
		return e;
	ret->atime_ns = was_read ? t.atime_ns : ret->a.made_ns ? ret->a.made_ns : ret->mtime_ns;
	if (t.ctime_ns &&
	    t.ctime_ns / 1000000 <= node_clock_wall_ms(n)) /* else the clock was ahead */
		ret->ctime_ns = MAX(ret->ctime_ns, t.ctime_ns);
	if (t.arrival_ns)
		ret->ctime_ns = MAX(ret->ctime_ns, t.arrival_ns);
	if (t.late_ns && ret->mtime_ns == ret->a.mtime_ns) /* A draft has its own time. */
		ret->mtime_ns = t.late_ns;
	ret->reserved = has_room ? notes_unused(&room, &f) : 0;
	if (ret->reserved)
		ret->blocks = (f.allocated + NOTES_BLOCK - 1) / NOTES_BLOCK * (NOTES_BLOCK / 512) +
			      ret->reserved / 512;
	return ERR_OK;
}

enum err node_notes_access(struct node *n, struct event *ev)
{
	const int64_t now_ns = n->step.wall_ms * 1000000;
	struct notes_times t = {0};

	if (ev->access.touched_ns)
		return node_ctimes_touch(n, ev->access.inode, ev->access.touched_ns);
	if (sidecars_is_id(ev->access.inode))
		return ERR_OK; /* nothing would remove the row */
	enum err e = notes_times(n->kv, ev->access.inode, &t);
	if (e && e != ERR_NOENT)
		return e;
	t.lacks_atime = false;
	t.atime_ns = ev->access.is_set ? ev->access.atime_ns : now_ns;
	t.ctime_ns = ev->access.is_set ? now_ns : t.ctime_ns;
	return notes_set_times(n->kv, ev->access.inode, &t);
}

static bool look(void *node, struct notes_file *f)
{
	struct node *n = node;
	struct node_stat s;

	if (content_stat(n->content, f->inode, 0, &s))
		return false;
	*f = file_of(f->inode, &s);
	return s.a.nlink || content_busy(n->content, f->inode);
}

/* Of a file in very many pieces, all that is left counts as a hole. */
static void add_holes(struct node *n, uint64_t file, struct notes_range in, struct notes_room *room)
{
	for (uint32_t k = 1; in.from < in.to; k++) {
		uint64_t hole = in.from, data = in.to;
		if (k < NOTES_RANGES_MAX &&
		    content_seek(n->content, file, in.from, true, &hole) == ERR_NODATA)
			hole = in.from; /* behind the end */
		if (hole >= in.to)
			return;
		if (k == NOTES_RANGES_MAX || content_seek(n->content, file, hole, false, &data))
			data = in.to;
		in.from = MIN(data, in.to);
		notes_add(room, (struct notes_range){hole, in.from});
	}
}

enum err node_notes_reserve(struct node *n, struct event *ev)
{
	const uint64_t file = ev->reserve.file, off = ev->reserve.off, len = ev->reserve.len;
	const struct inode_id inode = content_shown_inode(n->content, file);
	struct notes_room room;
	struct notes_file f;

	enum err e = notes_unused_all(n->notes, look, n, &ev->reserve.unused);
	if (e || !len || inode_none(inode))
		return e;
	if (!node_may_write(n))
		return fail(ERR_ROFS);
	if (off > INT64_MAX || len > INT64_MAX - off)
		return fail(ERR_FBIG);
	e = room_of(n, inode, file, &f, &room);
	if (e)
		return e;
	const uint64_t had = notes_unused(&room, &f), most = ev->reserve.most;
	add_holes(n, file, (struct notes_range){off, off + len}, &room);
	const uint64_t more = notes_unused(&room, &f) - had;
	if (more > most - MIN(most, ev->reserve.unused))
		return fail(ERR_NOSPC);
	ev->reserve.unused += more;
	return notes_set_room(n->notes, &f, &room);
}

/* What needs no room kept for it any more.  A block is used up by its last byte, so that writes in
 * order, of any length, leave one range. */
static struct notes_range used_by(const struct event *ev, uint64_t *file)
{
	if (ev->kind == EV_WRITE) {
		*file = ev->write.file;
		return (struct notes_range){ev->write.off - ev->write.off % NOTES_BLOCK,
					    ev->write.off + ev->write.len};
	}
	if (ev->kind == EV_COPY) {
		*file = ev->copy.file;
		return (struct notes_range){0, ev->copy.len ? ev->copy.off + ev->copy.len : 0};
	}
	if (ev->kind == EV_ZERO) {
		*file = ev->zero.file;
		return (struct notes_range){ev->zero.off, ev->zero.off + ev->zero.len};
	}
	/* notes_room() sees a shorter file; but O_TRUNC ends an empty one's room, too */
	*file = ev->truncate.file;
	return (struct notes_range){0, ev->truncate.size ? 0 : UINT64_MAX};
}

enum err node_notes_changed(struct node *n, const struct event *ev)
{
	struct notes_room room;
	struct notes_file f;
	uint64_t file;

	if (!n->notes->reserved)
		return ERR_OK;
	const struct notes_range r = used_by(ev, &file);
	const struct inode_id inode =
		file ? content_shown_inode(n->content, file) : ev->truncate.inode;
	enum err e = room_of(n, inode, file, &f, &room);
	if (e || !room.stored)
		return e == ERR_NOENT ? ERR_OK : e;
	notes_take(&room, r);
	return notes_set_room(n->notes, &f, &room);
}

static bool init(struct node *n)
{
	n->notes->kv = n->kv;
	return true;
}

static enum err load(struct node *n)
{
	return notes_load(n->notes);
}

static void check(struct node *n)
{
	struct notes stored = {.kv = n->kv};
	const enum err e = notes_load(&stored);

	assert(e || stored.reserved == n->notes->reserved); /* I1 */
}

const struct part node_notes_part = {
	PART_STATE(notes),
	.init = init,
	.load = load,
	.check = check,
};
