// SPDX-License-Identifier: MIT
/*
 * plain.c - the contents of large ignored files: see plain.h
 *
 * A write goes to the plain file.  Then a PLAIN entry with its checksum goes to the journal, and
 * then the replica is told that the range is a hole, which sets size and time.  After a power
 * failure the journal is cut at the first such entry whose bytes are missing.  A later rename is
 * therefore never seen without the contents, although nothing is flushed for it (plain_journal.h).
 *
 * Some files stay in blocks.  Small ones are cheaper there.  STORED(0.1.0): large ones of an older
 * store would have to be copied, so they wait until they are rewritten.  SQLite's files are
 * overwritten in place, and only blocks keep such writes in order over a power failure.
 *
 * I1  the attribute NODE_PLAIN_KEY alone decides where the contents of a file are.  It changes only
 *     when the other form is complete
 * I2  a plain file is at least as long as the replica says.  It grows before the step, and it
 *     shrinks or is removed only when the step is durable
 * I3  a thread that changes contents, form or modification time holds the inode's mutex, which is
 *     taken before the node's lock.  Readers do not take it, and try again if their file has gone
 */
#include "folder/plain.h"
#include "folder/plain_journal.h"
#include "replica/content/extents.h"
#include "replica/parts/fs/node_plain.h"
#include "store/writeback.h"
#include <pthread.h>

#define MUTEXES 64
#define HEAD_BYTES 16 /* of a file: enough to recognize SQLite's formats */
#define DATABASE_PAGE_MAX 65536
#define COPY_BYTES (1u << 20)

struct plain {
	struct plain_config c;
	struct plaindir *dir;
	pthread_mutex_t inodes[MUTEXES]; /* I3 */
	pthread_mutex_t encrypting; /* held by plain_encrypt_all() */
	atomic_bool stopping;
};

/* A file while its mutex is held. */
struct target {
	struct plain_id id;
	uint64_t file; /* or 0 if it is not open */
	uint64_t size;
	uint64_t in_blocks; /* bytes */
	int64_t mtime_ns;
};

struct plain *plain_new(const struct plain_config *c)
{
	struct plain *p = calloc(1, sizeof(*p));

	if (!p)
		return NULL;
	p->c = *c;
	p->dir = files_plain(c->files);
	for (size_t k = 0; k < MUTEXES; k++)
		(void)pthread_mutex_init(&p->inodes[k], NULL);
	(void)pthread_mutex_init(&p->encrypting, NULL);
	return p;
}

void plain_free(struct plain *p)
{
	if (!p)
		return;
	for (size_t k = 0; k < MUTEXES; k++)
		(void)pthread_mutex_destroy(&p->inodes[k]);
	(void)pthread_mutex_destroy(&p->encrypting);
	free(p);
}

static pthread_mutex_t *mutex_of(struct plain *p, struct inode_id inode)
{
	return &p->inodes[ids_ino(inode) % MUTEXES];
}

static void discard(struct plain *p, struct plain_id id)
{
	plaindir_discard(p->dir, id, files_journal_end(p->c.files));
}

/* ---- journal entries ---- */

static enum err append(struct plain *p, const struct plain_entry *entry)
{
	uint8_t payload[PLAIN_JOURNAL_BYTES];
	struct wr w = {.at = payload, .room = sizeof(payload)};

	plain_journal_encode(entry, &w);
	p->c.lock(p->c.arg);
	enum err e = plaindir_described(p->dir, entry->id, entry->off, entry->len,
					files_journal_end(p->c.files));

	if (!e)
		e = p->c.append(p->c.arg, wr_view(&w));
	p->c.unlock(p->c.arg);
	return e;
}

/* Record that a plain file has these bytes at off.  Without bytes, it is at least off long. */
static enum err describe(struct plain *p, struct plain_id id, uint64_t off, struct bytes data)
{
	return append(p, &(struct plain_entry){id, off, (uint32_t)data.len,
					       data.len ? hash_xxh(data, 0) : 0});
}

/* ---- the life of a plain file ---- */

void plain_sweep(struct plain *p)
{
	for (struct plain_id id = {0}; plaindir_next(p->dir, &id);) {
		uint64_t number;

		p->c.lock(p->c.arg);
		if (!node_plain_number(p->c.node, id.inode, &number) &&
		    (number != id.number || node_plain_is_orphan(p->c.node, id.inode)))
			discard(p, id);
		p->c.unlock(p->c.arg);
	}
}

enum err plain_of_file(struct plain *p, uint64_t file, struct plain_id *ret)
{
	*ret = (struct plain_id){node_plain_inode(p->c.node, file), 0};
	return inode_none(ret->inode) ? ERR_OK
				      : node_plain_number(p->c.node, ret->inode, &ret->number);
}

void plain_stat(struct plain *p, struct node_stat *st)
{
	struct plain_id id;
	uint64_t bytes;

	if (st->a.type == TYPE_FILE && plaindir_find(p->dir, st->a.id, &id, &bytes))
		st->blocks = (bytes + st->reserved) / 512;
}

/* Return ERR_NOENT if the inode's plain file was discarded when its last user went. */
static enum err check_not_discarded(struct plain *p, struct inode_id inode)
{
	uint64_t number;
	const enum err e = node_plain_number(p->c.node, inode, &number);

	return !e && number && node_plain_is_orphan(p->c.node, inode) ? fail(ERR_NOENT) : e;
}

/* A file can be replaced between the kernel's lookup and its open.  Keep its plain file then. */
static enum err keep_for_open(struct plain *p, struct inode_id inode, struct plain_id *ret)
{
	struct plain_id id = {.inode = inode};
	const enum err e = node_plain_number(p->c.node, inode, &id.number);

	if (e || !id.number || !node_plain_is_orphan(p->c.node, inode))
		return e;
	if (!plaindir_revive(p->dir, id))
		return fail(ERR_STALE);
	*ret = id; /* it is discarded again if the open fails */
	return ERR_OK;
}

/* A copy by reference would copy the hole that the replica has. */
static enum err check_copy(struct plain *p, const struct event *ev)
{
	struct plain_id from, to;
	enum err e = plain_of_file(p, ev->copy.from, &from);

	if (!e)
		e = plain_of_file(p, ev->copy.file, &to);
	return !e && (from.number || to.number) ? ERR_NOTSUP : e;
}

static struct inode_id inode_at(struct plain *p, struct inode_id dir, struct bytes name)
{
	struct shown s;

	if (!plaindir_exists(p->dir) || view_lookup(node_view(p->c.node), dir, name, &s))
		return (struct inode_id){0, 0};
	return s.id;
}

enum err plain_before_step(struct plain *p, const struct event *ev, struct plain_id *ret)
{
	struct inode_id inode;
	uint64_t bytes;

	switch ((int)ev->kind) {
	case EV_OPEN:
		return keep_for_open(p, ev->open.inode, ret);
	case EV_LINK:
		return check_not_discarded(p, ev->link.inode);
	case EV_COPY:
		return check_copy(p, ev);
	case EV_UNLINK:
		inode = inode_at(p, ev->name.dir, ev->name.name);
		break;
	case EV_RENAME:
		inode = inode_at(p, ev->rename.to_dir, ev->rename.to);
		break;
	case EV_RELEASE:
		inode = node_plain_inode(p->c.node, ev->file.file);
		break;
	default:
		return ERR_OK;
	}
	(void)plaindir_find(p->dir, inode, ret, &bytes);
	return ERR_OK;
}

void plain_after_step(struct plain *p, struct plain_id id)
{
	if (id.number && node_plain_is_orphan(p->c.node, id.inode))
		discard(p, id);
}

/* ---- changing the form ---- */

/* Fill in the rest of a target that has its inode and file.  A file in blocks gets only its number,
 * unless always is set. */
static enum err examine(struct plain *p, struct target *t, bool always)
{
	struct node_stat st = {.size = 0};

	p->c.lock(p->c.arg);
	enum err e = node_plain_number(p->c.node, t->id.inode, &t->id.number);

	if (!e && (always || t->id.number))
		e = node_stat(p->c.node, t->id.inode, t->file, &st);
	p->c.unlock(p->c.arg);
	t->size = st.size;
	t->in_blocks = st.blocks * 512 - MIN(st.blocks * 512, st.reserved);
	t->mtime_ns = st.mtime_ns;
	return e == ERR_NOENT ? fail(ERR_STALE) : e;
}

/* Set the attribute of I1.  The number 0 removes it. */
static enum err set_number(struct plain *p, struct inode_id inode, uint64_t number)
{
	uint8_t value[sizeof(number)];
	struct wr w = {.at = value, .room = sizeof(value)};
	struct event ev = {.kind = EV_XATTR,
			   .xattr = {.inode = inode, .key = bytes_text(NODE_PLAIN_KEY)}};

	wr_u64(&w, number);
	if (number)
		ev.xattr.value = wr_view(&w);
	return p->c.step(p->c.arg, &ev);
}

/* Discard a target's plain file unless the replica refers to it.  A step that has failed for lack
 * of space may have taken effect all the same. */
static void discard_if_unused(struct plain *p, const struct target *t)
{
	struct target now = *t;

	if (!examine(p, &now, false) && now.id.number != t->id.number)
		discard(p, t->id);
}

/* Tell the replica that a range was written, and that it holds no bytes of that range. */
static enum err write_hole(struct plain *p, uint64_t file, uint64_t off, uint32_t len)
{
	struct event ev = {.kind = EV_WRITE,
			   .write = {.file = file, .off = off, .len = len, .addr = EXTENTS_ZERO}};

	return p->c.step(p->c.arg, &ev);
}

/* New contents for the range [off, end) of a plain file. */
struct plain_patch {
	struct plain_id id;
	uint64_t size; /* of the file */
	uint64_t off, end;
	const uint8_t *data; /* NULL: a hole */
};

static struct bytes patch_data(const struct plain_patch *c)
{
	return (struct bytes){c->data, (size_t)(c->end - c->off)};
}

static enum err patch_file(struct plain *p, const struct plain_patch *c)
{
	return c->data ? plaindir_write(p->dir, c->id, c->size, c->off, patch_data(c))
		       : plaindir_punch(p->dir, c->id, c->off, c->end - c->off);
}

/* Apply a patch to bytes that no recovery would compare with a checksum. */
static enum err patch_synced(struct plain *p, const struct plain_patch *c)
{
	const enum err e = patch_file(p, c);

	return e || !c->data ? e : describe(p, c->id, c->off, patch_data(c));
}

/* Set the checksum that a range will have after a patch within it. */
static enum err predict_checksum(struct plain *p, const struct plain_patch *c,
				 struct plain_entry *range)
{
	assert(c->off >= range->off && c->end <= range->off + range->len);
	uint8_t *b = malloc(range->len);
	const enum err e = b ? plaindir_read(p->dir, c->id, range->off, b, range->len) : ERR_NOMEM;

	if (!e) {
		if (c->data)
			memcpy(b + (c->off - range->off), c->data, patch_data(c).len);
		else
			memset(b + (c->off - range->off), 0, patch_data(c).len);
		range->sum = hash_xxh((struct bytes){b, range->len}, 0);
	}
	free(b);
	return e;
}

/* Apply a patch within the unsynced range [start, end). */
static enum err patch_unsynced(struct plain *p, const struct plain_patch *c, uint64_t start,
			       uint64_t end)
{
	struct plain_entry range = {.id = c->id, .off = start, .len = (uint32_t)(end - start)};

	/* A failed write can leave a range beyond the size.  A sync retires its checksum. */
	if (end > c->size || predict_checksum(p, c, &range)) {
		const enum err e = files_sync(p->c.files);

		return e ? e : patch_synced(p, c);
	}
	enum err e = append(p, &(struct plain_entry){.id = c->id, .off = end, .sum = range.sum});

	if (!e)
		e = patch_file(p, c);
	return e ? e : append(p, &range);
}

/* Apply a patch in parts, which end at the borders of the unsynced ranges. */
static enum err patch_apply(struct plain *p, struct plain_patch rest)
{
	while (rest.off < rest.end) {
		uint64_t start, end;
		struct plain_patch part = rest;

		if (!plaindir_next_unsynced(p->dir, rest.id, rest.off, &start, &end))
			return patch_synced(p, &rest);
		const bool is_within = start <= rest.off;

		part.end = MIN(rest.end, is_within ? end : start);
		const enum err e =
			is_within ? patch_unsynced(p, &part, start, end) : patch_synced(p, &part);

		if (e)
			return e;
		if (rest.data)
			rest.data += part.end - part.off;
		rest.off = part.end;
		rest.size = MAX(rest.size, part.end);
	}
	return ERR_OK;
}

static enum err write_plain(struct plain *p, const struct target *t, uint64_t off,
			    struct bytes data)
{
	return patch_apply(p, (struct plain_patch){t->id, t->size, off, off + data.len, data.at});
}

/* Find the next range of at most PLAIN_MIN_BYTES, from *off on, that the replica has bytes for. */
static enum err next_in_blocks(struct plain *p, uint64_t file, uint64_t *off, uint32_t *len)
{
	enum err e;

	p->c.lock(p->c.arg);
	do
		e = node_seek(p->c.node, file, *off, false, off);
	while (e == ERR_AGAIN);
	uint64_t end = *off;

	if (!e)
		e = node_seek(p->c.node, file, *off, true, &end);
	p->c.unlock(p->c.arg);
	*len = (uint32_t)MIN(end - *off, PLAIN_MIN_BYTES);
	return e == ERR_AGAIN ? ERR_OK : e;
}

static enum err copy_from_blocks(struct plain *p, const struct target *t)
{
	uint8_t *b = malloc(PLAIN_MIN_BYTES);
	enum err e = b ? ERR_OK : fail(ERR_NOMEM);
	uint32_t len = 0;

	for (uint64_t off = 0; !e; off += len) {
		e = next_in_blocks(p, t->file, &off, &len);
		if (!e)
			e = p->c.read(p->c.arg, t->file, off, len, b);
		if (!e)
			e = write_plain(p, t, off, (struct bytes){b, len});
	}
	free(b);
	return e == ERR_NODATA ? files_data_check(p->c.files) : e;
}

/* Free the blocks of a file that has a plain file.  Any that remain are never read (I1). */
static void drop_blocks(struct plain *p, const struct target *t)
{
	uint32_t len;

	for (uint64_t off = 0; !next_in_blocks(p, t->file, &off, &len); off += len)
		if (write_hole(p, t->file, off, len))
			return;
}

/* Give a file a plain file that can grow to end.  If that fails, the file stays in blocks. */
static void move_to_plain(struct plain *p, struct target *t, uint64_t end)
{
	t->id.number = files_journal_end(p->c.files); /* it has grown since the last move */
	enum err e = plaindir_create(p->dir, t->id, t->size);

	if (!e && end > (UINT64_C(1) << 32)) /* some file systems have a low limit */
		e = plaindir_resize(p->dir, t->id, t->size, end);
	if (!e)
		e = describe(p, t->id, t->size, (struct bytes){NULL, 0});
	if (!e)
		e = copy_from_blocks(p, t);
	if (!e)
		e = set_number(p, t->id.inode, t->id.number);
	if (e)
		discard_if_unused(p, t);
	else
		drop_blocks(p, t);
}

/* Return true if a file may be one of SQLite's, which writes the first page of a new one last. */
static bool may_be_sqlite(struct plain *p, const struct target *t, uint64_t off, struct bytes data)
{
	static const uint8_t zeros[HEAD_BYTES];
	uint8_t head[HEAD_BYTES] = {0};

	if (data.len > DATABASE_PAGE_MAX && t->size < HEAD_BYTES && off > 0)
		return false;
	if (off == 0 && data.len >= HEAD_BYTES)
		memcpy(head, data.at, HEAD_BYTES);
	else if (t->size >= HEAD_BYTES && p->c.read(p->c.arg, t->file, 0, HEAD_BYTES, head))
		return true;
	return sqlite_has_magic(BYTES_OF(head)) ||
	       (data.len <= DATABASE_PAGE_MAX && memcmp(head, zeros, HEAD_BYTES) == 0);
}

/* ---- operations ---- */

static enum err write_locked(struct plain *p, struct target *t, struct bytes data, struct event *ev)
{
	const bool may_be_large = ev->write.append || ev->write.off + data.len > PLAIN_MIN_BYTES;
	enum err e = examine(p, t, may_be_large);

	if (e)
		return e;
	const uint64_t off = ev->write.append ? t->size : ev->write.off;

	if (off > (uint64_t)INT64_MAX - data.len)
		return fail(ERR_FBIG);
	if (!t->id.number && off + data.len > PLAIN_MIN_BYTES && t->in_blocks <= PLAIN_MIN_BYTES &&
	    p->c.is_allowed(p->c.arg) && !may_be_sqlite(p, t, off, data)) {
		move_to_plain(p, t, off + data.len);
		e = examine(p, t, false);
	}
	if (e || !t->id.number)
		return e ? e : p->c.write(p->c.arg, data, ev);
	e = write_plain(p, t, off, data);
	return e ? e : write_hole(p, t->file, off, (uint32_t)data.len);
}

enum err plain_write(struct plain *p, struct inode_id inode, struct bytes data, struct event *ev)
{
	struct target t = {.id.inode = inode, .file = ev->write.file};
	const uint64_t off = ev->write.off;

	if (writeback_must_sync(plaindir_unsynced_bytes(p->dir), data.len))
		(void)!files_sync(
			p->c.files); /* The write itself reports a full or broken store. */
	(void)pthread_mutex_lock(mutex_of(p, inode));
	const enum err e = write_locked(p, &t, data, ev);

	(void)pthread_mutex_unlock(mutex_of(p, inode));
	files_yield(p->c.files, off, data.len);
	return e;
}

static enum err grow(struct plain *p, const struct target *t, uint64_t size)
{
	if (size <= t->size)
		return ERR_OK;
	const enum err e = plaindir_resize(p->dir, t->id, t->size, size);

	return e ? e : describe(p, t->id, size, (struct bytes){NULL, 0});
}

static enum err truncate_plain(struct plain *p, const struct target *t, struct event *ev)
{
	const uint64_t size = ev->truncate.size;
	enum err e = grow(p, t, size);

	if (!e)
		e = p->c.step(p->c.arg, ev);
	if (e || (size && size >= t->size))
		return e;
	if (!size) { /* the old contents stay intact until this is durable */
		e = set_number(p, t->id.inode, 0);
		discard_if_unused(p, t);
		if (!e)
			return ERR_OK;
	}
	if (!files_sync(p->c.files)) /* I2; a failure only leaves bytes that are never read */
		(void)!plaindir_resize(p->dir, t->id, size, size);
	return ERR_OK;
}

static enum err zero_plain(struct plain *p, const struct target *t, struct event *ev)
{
	const uint64_t off = ev->zero.off, len = ev->zero.len;

	if (off > INT64_MAX || len > INT64_MAX - off)
		return fail(ERR_FBIG);
	enum err e = ev->zero.keep_size ? ERR_OK : grow(p, t, off + len);

	if (!e)
		e = patch_apply(p, (struct plain_patch){t->id, t->size, off,
							MIN(off + len, t->size), NULL});
	return e ? e : p->c.step(p->c.arg, ev);
}

static enum err step_locked(struct plain *p, struct target *t, struct event *ev)
{
	const enum err e = ev->kind == EV_SETATTR ? ERR_OK : examine(p, t, false);

	if (e || !t->id.number)
		return e ? e : p->c.step(p->c.arg, ev);
	return ev->kind == EV_ZERO ? zero_plain(p, t, ev) : truncate_plain(p, t, ev);
}

enum err plain_step(struct plain *p, struct event *ev)
{
	struct target t = {.file = 0};

	if (ev->kind == EV_TRUNCATE)
		t = (struct target){.id.inode = ev->truncate.inode, .file = ev->truncate.file};
	else if (ev->kind == EV_ZERO)
		t.file = ev->zero.file;
	else if (ev->kind == EV_SETATTR && ev->setattr.set_mtime)
		t.id.inode = ev->setattr.inode;
	else
		return p->c.step(p->c.arg, ev);
	if (inode_none(t.id.inode)) {
		p->c.lock(p->c.arg);
		t.id.inode = node_plain_inode(p->c.node, t.file);
		p->c.unlock(p->c.arg);
	}
	(void)pthread_mutex_lock(mutex_of(p, t.id.inode));
	const enum err e = step_locked(p, &t, ev);

	(void)pthread_mutex_unlock(mutex_of(p, t.id.inode));
	return e;
}

enum err plain_read(struct plain *p, struct plain_id id, uint64_t off, uint32_t len, uint8_t *to)
{
	return plaindir_read(p->dir, id, off, to, len);
}

enum err plain_seek(struct plain *p, struct plain_id id, bool hole, uint64_t *at)
{
	struct target t = {.id = id};

	(void)pthread_mutex_lock(mutex_of(p, id.inode));
	enum err e = examine(p, &t, true);

	if (!e && t.id.number)
		e = plaindir_seek(p->dir, t.id, t.size, hole, at);
	else if (!e && *at >= t.size) /* it has just gone back to blocks */
		e = ERR_NODATA;
	else if (!e && hole)
		*at = t.size;
	(void)pthread_mutex_unlock(mutex_of(p, id.inode));
	return e;
}

/* ---- back to blocks ---- */

static enum err restore_mtime(struct plain *p, const struct target *t)
{
	struct event ev = {.kind = EV_SETATTR,
			   .setattr = {.inode = t->id.inode,
				       .file = t->file,
				       .set_mtime = true,
				       .mtime_ns = t->mtime_ns}};

	return p->c.step(p->c.arg, &ev);
}

/* Drop all bytes that the replica has of a file, such as those of an interrupted copy. */
static enum err clear_blocks(struct plain *p, const struct target *t)
{
	struct event ev = {.kind = EV_ZERO, .zero = {t->file, 0, t->size, true}};
	const enum err e = t->size ? p->c.step(p->c.arg, &ev) : ERR_OK;

	return e ? e : restore_mtime(p, t);
}

/* Copy the next range of data at or after *off.  Returns ERR_NODATA if only holes remain. */
static enum err copy_to_blocks(struct plain *p, const struct target *t, uint8_t *b, uint64_t *off)
{
	enum err e = p->stopping ? ERR_CANCELED : plaindir_seek(p->dir, t->id, t->size, false, off);
	uint64_t end = *off;

	if (!e)
		e = plaindir_seek(p->dir, t->id, t->size, true, &end);
	if (e)
		return e;
	const struct bytes data = {b, (size_t)MIN(end - *off, COPY_BYTES)};
	struct event ev = {.kind = EV_WRITE, .write = {.file = t->file, .off = *off}};

	*off += data.len;
	e = plaindir_read(p->dir, t->id, ev.write.off, b, data.len);
	if (!e)
		e = p->c.room(p->c.arg, t->id.inode, data.len);
	if (!e)
		e = p->c.write(p->c.arg, data, &ev);
	return e ? e : restore_mtime(p, t);
}

static enum err move_to_blocks(struct plain *p, struct target *t, uint8_t *b)
{
	enum err e = examine(p, t, false);

	if (e || !t->id.number)
		return e;
	e = clear_blocks(p, t);
	for (uint64_t off = 0; !e;)
		e = copy_to_blocks(p, t, b, &off);
	if (e == ERR_NODATA)
		e = plaindir_check(p->dir, t->id);
	if (e) {
		(void)!clear_blocks(p, t);
		return e;
	}
	e = set_number(p, t->id.inode, 0);
	discard_if_unused(p, t);
	return e;
}

static enum err encrypt_file(struct plain *p, struct inode_id inode, uint8_t *b)
{
	struct event open = {.kind = EV_OPEN, .open = {.inode = inode, .write = true}};
	enum err e = p->c.step(p->c.arg, &open);

	if (e) /* it may have been removed */
		return e == ERR_STALE || e == ERR_NOENT ? ERR_OK : e;
	struct target t = {.id.inode = inode, .file = open.open.file};
	struct event release = {.kind = EV_RELEASE, .file = {.file = t.file, .write = true}};

	(void)pthread_mutex_lock(mutex_of(p, inode));
	e = move_to_blocks(p, &t, b);
	(void)pthread_mutex_unlock(mutex_of(p, inode));
	release.file.full = p->c.step(p->c.arg, &release) == ERR_NOSPC;
	if (release.file.full)
		(void)!p->c.step(p->c.arg, &release);
	return e;
}

enum err plain_encrypt_all(struct plain *p)
{
	uint8_t *b = malloc(COPY_BYTES);
	enum err result = b ? ERR_OK : fail(ERR_NOMEM);

	(void)pthread_mutex_lock(&p->encrypting);
	for (struct plain_id id = {0}; b && !p->stopping && plaindir_next(p->dir, &id);) {
		const enum err e = encrypt_file(p, id.inode, b);

		result = e ? e : result;
	}
	(void)pthread_mutex_unlock(&p->encrypting);
	free(b);
	return p->stopping ? ERR_CANCELED : result;
}

void plain_stop(struct plain *p)
{
	p->stopping = true;
	(void)pthread_mutex_lock(&p->encrypting);
	(void)pthread_mutex_unlock(&p->encrypting);
}
