// SPDX-License-Identifier: MIT
/*
 * content_hand.c - open files, from one daemon to its successor
 *
 * Part of content.c (content_impl.h).  What was written stands in rows, as ever; what a crash would
 * lose is who holds a file, and on which version it stands.  All files go along, so that the
 * successor knows which one new opens share.  A file keeps its number, for that is what handles go
 * by.
 *
 * Layout: number of the last file u64; then for each: number u64, inode, opens u32, writers u32,
 * flags u8, version, works being written and sealed u64 each (0: none), manifest length u32,
 * manifest, with HAS_SEEN a vector, and with IS_COPY what put_copy() writes.  A change of it is a
 * new HANDOVER_FORMAT (daemon/handover.h).
 *
 * Each file is preceded by EXTENDED u64, and followed by the facts that the tree
 * loses when a checkpoint drops the inode: flags u8, with HAS_ATTRIBUTES what put_attributes()
 * writes, and with HAS_OLD_PLACE a directory's inode, a name length u8 and the name.
 *
 * The entries of overtaken.h come first, as stale files that nobody has open, with IS_CLOSED or
 * IS_VACANCY.  The ctime of the former is the clock at the close.
 *
 * The table of loads.h comes last, if it is not empty, as one more such file with IS_CLOSED and the
 * inode {0, 0}.  In place of a manifest it has loads_encode(), and then for each file that is being
 * written: its number u64, and its writer's program u64, pid u32 and parent u32.  The file that
 * follows it has the inode SAVES_INODE and loads_encode_saves().
 */
#include "base/cleanup.h"
#include "replica/content/content_impl.h"
#include "replica/content/overtaken.h"

enum {
	IS_STALE = 1,
	IS_NAMED = 2,
	IS_ROBBED = 4,
	IS_OWED = 8,
	HAS_SEEN = 16,
	KNOWS_SEEN = 32,
	IS_COPY = 64,
	IS_KEPT = 128
};

#define SAVES_INODE ((struct inode_id){0, UINT64_MAX}) /* no file has this id */
#define EXTENDED 0 /* no file has this number */
enum {
	WAS_REMOVED = 1,
	HAS_ATTRIBUTES = 2,
	HAS_OLD_PLACE = 4,
	WAS_READ = 8,
	WAS_RELINKED = 16,
	IS_CLOSED = 32,
	WAS_OUTDATED = 64,
	IS_VACANCY = 128
};

static void put_attributes(const struct file *f, struct wr *to)
{
	wr_u32(to, f->was.mode);
	wr_u8(to, f->was.has_owner);
	wr_u32(to, f->was.uid);
	wr_u32(to, f->was.gid);
	wr_u64(to, (uint64_t)f->was.mtime_ns);
	wr_u64(to, (uint64_t)f->was.ctime_ns);
}

/* A conflict copy may have ended: then the tree does not know how it was shown. */
static void put_copy(const struct file *f, struct wr *to)
{
	const struct shown *s = f->copy;

	ids_key_inode(to, s->file);
	ids_key_inode(to, s->at);
	ids_key_name(to, s->n);
	wr_u64(to, s->version.inc);
	wr_u64(to, s->version.op);
	wr_u8(to, s->kept);
	wr_u8(to, s->suffixed);
	wr_u8(to, (uint8_t)s->name_len);
	wr_raw(to, s->name, s->name_len);
	wr_u8(to, (uint8_t)s->nominal_len);
	wr_raw(to, s->nominal, s->nominal_len);
	put_attributes(f, to);
}

static void put_extension(const struct file *f, unsigned flags, struct wr *to)
{
	const struct shown *place = f->old_place;

	flags |= (f->was_read ? WAS_READ : 0) | (f->was_relinked ? WAS_RELINKED : 0);
	wr_u8(to, (uint8_t)(flags | (f->was_removed ? WAS_REMOVED : 0) |
			    (f->was.type ? HAS_ATTRIBUTES : 0) | (place ? HAS_OLD_PLACE : 0)));
	if (f->was.type)
		put_attributes(f, to);
	if (!place)
		return;
	ids_key_inode(to, place->at);
	wr_u8(to, (uint8_t)place->name_len);
	wr_raw(to, place->name, place->name_len);
}

static void put_file(const struct file *f, unsigned extension_flags, struct wr *to)
{
	wr_u64(to, EXTENDED);
	wr_u64(to, f->no);
	ids_key_inode(to, f->inode);
	wr_u32(to, f->opens);
	wr_u32(to, f->writers);
	wr_u8(to, (uint8_t)((f->stale ? IS_STALE : 0) | (f->named ? IS_NAMED : 0) |
			    (f->robbed ? IS_ROBBED : 0) | (f->owed ? IS_OWED : 0) |
			    (f->seen ? HAS_SEEN : 0) | (f->seen_known ? KNOWS_SEEN : 0) |
			    (f->copy ? IS_COPY : 0) | (f->kept ? IS_KEPT : 0)));
	wr_u64(to, f->version.inc);
	wr_u64(to, f->version.op);
	wr_u64(to, f->active ? f->active->no : 0);
	wr_u64(to, f->sealing ? f->sealing->no : 0);
	wr_u32(to, (uint32_t)f->manifest.len);
	wr_bytes(to, wr_view(&f->manifest));
	if (f->seen)
		vector_encode(to, f->seen);
	if (f->copy)
		put_copy(f, to);
	put_extension(f, extension_flags, to);
}

/* Return a file that nobody has open, under a number that no handle has.  COMPAT(0.11.0): format 7
 * passes four tables as such files.  Use tagged sections when the format next changes. */
static struct file unused_file(struct content *c, struct inode_id inode)
{
	const uint64_t bucket = (uint64_t)(content_bucket(c, inode) - c->by_inode);

	return (struct file){
		.no = ++c->next_file * CONTENT_BUCKETS + bucket, .inode = inode, .stale = true};
}

static void put_close(struct content *c, const struct overtaken_editor *editor, struct wr *to)
{
	struct file f = unused_file(c, editor->inode);

	f.version = editor->version;
	f.was = (struct view_attr){.type = TYPE_FILE, .ctime_ns = (int64_t)editor->closed_t};
	f.was_read = editor->was_read;
	f.was_relinked = editor->is_displaced;
	put_file(&f, IS_CLOSED | (editor->was_outdated ? WAS_OUTDATED : 0), to);
}

static void put_vacancy(struct content *c, const struct overtaken_vacancy *vacancy, struct wr *to)
{
	struct shown place = {.at = vacancy->dir, .name_len = vacancy->name_len};
	struct file f = unused_file(c, vacancy->file);

	memcpy(place.name, vacancy->name, vacancy->name_len);
	f.old_place = &place;
	put_file(&f, IS_VACANCY, to);
}

static void put_overtaken(struct content *c, struct wr *to)
{
	const struct overtaken *o = &c->overtaken;
	const uint64_t horizon = overtaken_horizon(c);

	if (!content_has_room(c)) /* The successor needs one free file to read an entry. */
		return;
	for (uint32_t i = 0; i < o->closed_count; i++)
		if (o->closed[i].until_usec >= horizon)
			put_close(c, &o->closed[i], to);
	for (uint32_t i = 0; i < o->vacancies_count; i++)
		put_vacancy(c, &o->vacancies[i], to);
}

static void put_loads(struct content *c, struct wr *to)
{
	struct file table = unused_file(c, (struct inode_id){0, 0});

	loads_encode(c->loads, &table.manifest);
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		if (!f->writer.pid)
			continue;
		wr_u64(&table.manifest, f->no);
		wr_u64(&table.manifest, f->writer.program);
		wr_u32(&table.manifest, f->writer.pid);
		wr_u32(&table.manifest, f->writer.parent);
	}
	to->bad |= table.manifest.bad;
	put_file(&table, IS_CLOSED, to);
	wr_fini(&table.manifest);
}

static void put_saves(struct content *c, struct wr *to)
{
	struct file table = unused_file(c, SAVES_INODE);

	loads_encode_saves(c->loads, &table.manifest);
	to->bad |= table.manifest.bad;
	put_file(&table, IS_CLOSED, to);
	wr_fini(&table.manifest);
}

void content_hand_over(struct content *c, struct wr *to)
{
	auto_wr entries = {0}, loads = {0};

	put_overtaken(c, &entries);
	if (!loads_is_empty(c->loads) && content_has_room(c)) {
		put_loads(c, &loads);
		put_saves(c, &loads);
	}
	to->bad |= entries.bad || loads.bad;
	wr_u64(to, c->next_file);
	wr_bytes(to, wr_view(&entries));
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		if (!f->image) /* the successor makes a new one */
			put_file(f, 0, to);
	wr_bytes(to, wr_view(&loads));
}

/* The file that the rows have made for its works, or a new one. */
static struct file *find(struct content *c, struct inode_id inode, uint64_t active,
			 uint64_t sealing)
{
	struct file *f = active ? content_file_of_work(c, active) : NULL;

	if (!active && !sealing)
		return content_file_new(c, inode);
	if (!f && sealing)
		f = content_file_of_work(c, sealing);
	bool same = f && inode_equal(f->inode, inode) &&
		    (f->active ? f->active->no : 0) == active &&
		    (f->sealing ? f->sealing->no : 0) == sealing;
	return same ? f : NULL;
}

static struct dot rd_dot(struct rd *r)
{
	struct dot d = {rd_u64(r), 0};

	d.op = rd_u64(r);
	return d;
}

static void take_attributes(struct file *f, struct rd *r)
{
	f->was.mode = rd_u32(r);
	f->was.has_owner = rd_u8(r);
	f->was.uid = rd_u32(r);
	f->was.gid = rd_u32(r);
	f->was.mtime_ns = (int64_t)rd_u64(r);
	f->was.ctime_ns = (int64_t)rd_u64(r);
}

static enum err take_copy(struct file *f, struct rd *r)
{
	struct shown *s = f->copy ? f->copy : malloc(sizeof(*s));

	if (!s)
		return fail(ERR_NOMEM);
	f->copy = s;
	*s = (struct shown){.kind = SHOWN_COPY, .type = TYPE_FILE, .id = f->inode};
	s->file = ids_rd_key_inode(r);
	s->at = ids_rd_key_inode(r);
	s->n = ids_rd_key_name(r);
	s->version = rd_dot(r);
	s->kept = rd_u8(r);
	s->suffixed = rd_u8(r);
	s->name_len = rd_u8(r);
	rd_copy(r, s->name, s->name_len);
	s->nominal_len = rd_u8(r);
	rd_copy(r, s->nominal, s->nominal_len);
	take_attributes(f, r);
	return ERR_OK;
}

static enum err take_extension(struct file *f, uint8_t flags, struct rd *r)
{
	f->was_removed = flags & WAS_REMOVED;
	f->was_read = flags & WAS_READ;
	f->was_relinked = flags & WAS_RELINKED;
	if (flags & HAS_ATTRIBUTES)
		take_attributes(f, r);
	if (!(flags & HAS_OLD_PLACE))
		return ERR_OK;
	free(f->old_place);
	f->old_place = calloc(1, sizeof(*f->old_place));
	if (!f->old_place)
		return fail(ERR_NOMEM);
	f->old_place->at = ids_rd_key_inode(r);
	f->old_place->name_len = rd_u8(r);
	rd_copy(r, f->old_place->name, f->old_place->name_len);
	return ERR_OK;
}

/* Read the file that put_loads() has written, and free it. */
static enum err take_loads(struct content *c, struct file *table)
{
	struct rd r = rd_of(wr_view(&table->manifest));

	if (table->opens || !loads_is_empty(c->loads))
		return fail(ERR_DAMAGED);
	const enum err e = loads_decode(c->loads, &r);

	if (e)
		return e;
	while (!r.bad && rd_left(&r)) {
		struct file *f = content_file(c, rd_u64(&r));

		if (!f)
			return fail(ERR_DAMAGED);
		f->writer.program = rd_u64(&r);
		f->writer.pid = rd_u32(&r);
		f->writer.parent = rd_u32(&r);
	}
	content_settle(c, table);
	return r.bad ? fail(ERR_DAMAGED) : ERR_OK;
}

/* Read the file that put_saves() has written, and free it. */
static enum err take_saves(struct content *c, struct file *table)
{
	struct rd r = rd_of(wr_view(&table->manifest));

	if (table->opens || loads_decode_saves(c->loads, &r) || rd_left(&r))
		return fail(ERR_DAMAGED);
	content_settle(c, table);
	return ERR_OK;
}

/* Turn a file that put_overtaken() has written back into its entry, and free it. */
static enum err take_overtaken(struct content *c, struct file *f, uint8_t flags)
{
	const struct shown *place = f->old_place;
	const struct overtaken_editor editor = {.inode = f->inode,
						.version = f->version,
						.was_read = f->was_read,
						.is_displaced = f->was_relinked,
						.was_outdated = flags & WAS_OUTDATED,
						.closed_t = (uint64_t)f->was.ctime_ns};

	if (f->opens || ((flags & IS_VACANCY) && !place))
		return fail(ERR_DAMAGED);
	if (flags & IS_VACANCY)
		overtaken_take_vacancy(c, f->inode,
				       &(struct place){place->at, {place->name, place->name_len}});
	else
		overtaken_take_close(c, &editor);
	content_settle(c, f);
	return ERR_OK;
}

static enum err take_one(struct content *c, struct rd *r)
{
	if (rd_u64(r) != EXTENDED)
		return fail(ERR_DAMAGED);
	const uint64_t no = rd_u64(r);
	const struct inode_id inode = ids_rd_key_inode(r);
	const uint32_t opens = rd_u32(r);
	const uint32_t writers = rd_u32(r);
	const uint8_t flags = rd_u8(r);
	const struct dot version = rd_dot(r);
	const uint64_t active = rd_u64(r);
	const uint64_t sealing = rd_u64(r);
	const struct bytes manifest = rd_bytes(r, rd_u32(r));
	struct vector *seen = NULL;
	/* Unless the tree knows more. */
	struct view_attr a = {.id = inode, .type = TYPE_FILE, .mode = 0600, .version = version};

	if (r->bad || writers > opens || content_file(c, no) ||
	    no % CONTENT_BUCKETS != (uint64_t)(content_bucket(c, inode) - c->by_inode))
		return fail(ERR_DAMAGED);
	enum err e = flags & HAS_SEEN ? vector_decode(r, &seen) : ERR_OK;
	if (e)
		return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
	struct file *f = find(c, inode, active, sealing);
	if (!f) {
		vector_unref(seen);
		return fail(ERR_DAMAGED);
	}
	f->no = no;
	f->opens = opens;
	f->writers = writers;
	f->stale = flags & IS_STALE;
	f->named = flags & IS_NAMED;
	f->robbed = flags & IS_ROBBED;
	f->kept = flags & IS_KEPT;
	f->owed = flags & IS_OWED;
	vector_unref(f->seen);
	f->seen = seen;
	f->seen_known = flags & KNOWS_SEEN;
	e = view_stat(c->k.view, inode, &a);
	if (e && e != ERR_NOENT)
		return e;
	e = content_remember(c, f, &a);
	if (!e && flags & IS_COPY)
		e = take_copy(f, r);
	const uint8_t extension = rd_u8(r);

	if (!e)
		e = take_extension(f, extension, r);
	if (!e)
		e = content_file_base(f, manifest, version);
	if (e || !(extension & (IS_CLOSED | IS_VACANCY)))
		return e;
	/* An older daemon passes a table that it does not know on as a close without contents. */
	if (inode_none(inode) && manifest.len)
		return take_loads(c, f);
	if (inode_equal(inode, SAVES_INODE) && manifest.len)
		return take_saves(c, f);
	return take_overtaken(c, f, extension);
}

enum err content_take_over(struct content *c, struct bytes files)
{
	struct rd r = rd_of(files);
	const uint64_t last = rd_u64(&r);
	enum err e = ERR_OK;

	c->next_file = MAX(c->next_file, last);
	/* Replay has numbered what it found: out of the way of the numbers that handles have. */
	for (struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		f->no = ++c->next_file * CONTENT_BUCKETS + f->no % CONTENT_BUCKETS;
	while (!e && !r.bad && rd_left(&r))
		e = take_one(c, &r);
	return !e && r.bad ? fail(ERR_DAMAGED) : e;
}

void content_shown_is(struct content *c, struct inode_id inode, struct dot version)
{
	for (struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		f->stale |= inode_equal(f->inode, inode) && dot_compare(f->version, version) != 0;
}
