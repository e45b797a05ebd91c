// SPDX-License-Identifier: MIT
/* hostcontent.c - read and write the contents of files, outside the lock: part of host.h */
#include "folder/host_impl.h"
#include "folder/hostearly.h"
#include "folder/hostspace.h"
#include "os/clock.h"
#include "replica/transfer/mapping.h"

#define READ_TRIES 3
#define FILE_CHUNKS_MAX (1u << 23) /* a member can make a file of more chunks than exist */
#define READ_BYTES (128u << 10)

static enum err stage(struct host *h, struct bytes data, uint64_t *addr)
{
	hoststep_expect_writes(h, 1);
	const enum err e = files_data_write(h->files, data, addr);

	if (e)
		hoststep_expect_writes(h, -1);
	return e;
}

enum err host_data(struct host *h, struct bytes data, struct event *ev)
{
	ev->write.len = (uint32_t)data.len;
	ev->write.first_byte = data.len ? data.at[0] : 0;
	ev->write.sum = hash_xxh(data, 0);
	enum err e = stage(h, data, &ev->write.addr);

	if (e == ERR_NOSPC) { /* a quota, or btrfs: the free space has not shown it */
		hostspace_await_quota(h, data.len);
		hostspace_await_data_log(h);
		e = stage(h, data, &ev->write.addr);
	}
	hosthealth_wrote(h, e);
	if (e == ERR_NOSPC)
		hostspace_refused(h);
	return e;
}

enum err host_import(struct host *h, uint64_t file, uint64_t size)
{
	return sealer_import(h->sealer, file, size);
}

enum err host_finish_import(struct host *h, uint64_t file)
{
	return sealer_finish_import(h->sealer, file);
}

enum err host_write(struct host *h, struct inode_id inode, struct bytes data, struct event *ev)
{
	enum err e = h->plain ? plain_write(h->plain, inode, data, ev)
			      : sealer_write(h->sealer, ev->write.file, ev->write.off, data);

	if (!h->plain && e == ERR_NOTSUP) {
		e = host_data(h, data, ev);
		if (!e)
			e = host_step(h, ev);
		if (!e)
			hostearly_written(h, ev->write.file,
					  (struct span){ev->write.off, data.len});
		return e;
	}
	if (e == ERR_NOSPC && h->plain && plaindir_has_discarded(files_plain(h->files)) &&
	    !files_journal_is_deferred(h->files) && !files_sync(h->files))
		e = plain_write(h->plain, inode, data, ev);
	if (e == ERR_NOSPC && h->plain) /* for the next attempt of the program */
		hostspace_await_quota(h, data.len);
	hoststep_note_edit(h);
	hosthealth_wrote(h, e);
	if (e == ERR_NOSPC)
		hostspace_refused(h);
	return e;
}

static struct read_room *room_take(struct host *h)
{
	(void)pthread_mutex_lock(&h->small);
	struct read_room *r = h->rooms;

	if (r)
		h->rooms = r->next;
	(void)pthread_mutex_unlock(&h->small);
	return r ? r : malloc(sizeof(*r));
}

static void room_give(struct host *h, struct read_room *r)
{
	(void)pthread_mutex_lock(&h->small);
	r->next = h->rooms;
	h->rooms = r;
	(void)pthread_mutex_unlock(&h->small);
}

/* Map, and copy what is only valid under the lock. */
static enum err read_map(struct host *h, struct event *ev, uint8_t *buf, struct plain_id *plain)
{
	struct actions a;
	enum err e = host_begin(h, ev, &a);
	uint32_t at = 0;

	if (!e && h->plain)
		e = plain_of_file(h->plain, ev->read.file, plain);
	for (uint32_t i = 0; !e && i < ev->read.count; i++) {
		const struct piece *p = &ev->read.pieces[i];
		uint32_t n = (uint32_t)MIN(p->len, (uint64_t)(ev->read.len - at));

		if (p->kind == PIECE_INLINE)
			memcpy(buf + at, p->data, n);
		at += n;
	}
	host_end(h, &a);
	return e;
}

static bool is_in_data_log(struct host *h, uint64_t addr)
{
	host_lock(h);
	const bool used = node_segment_in_use(h->node, addr / DATA_SEGMENT_BYTES);

	host_unlock(h);
	return used;
}

/* Copy the start of a piece.  If that is in the bucket, treat it like a block of another device. */
static enum err copy_piece(struct host *h, const struct event *ev, const struct piece *p,
			   uint8_t *to, uint32_t len)
{
	if (h->looking)
		return reader_copy_waiting(h->reader, p, 0, to, len);
	enum err e = reader_copy(h->reader, p, 0, to, len);

	if (e == ERR_AGAIN && ev->read.polite)
		return fail(ERR_UNREACHABLE);
	if (e != ERR_AGAIN || !ev->read.tag)
		return e;
	e = downloads_request(h->downloads, p->addr, ev->read.tag);
	return e ? e : ERR_AGAIN;
}

static enum err read_copy(struct host *h, const struct event *ev, uint8_t *buf, uint32_t *done)
{
	uint32_t at = 0;
	enum err e = ERR_OK;

	for (uint32_t i = 0; !e && i < ev->read.count && at < ev->read.len; i++) {
		const struct piece *p = &ev->read.pieces[i];
		uint32_t n = (uint32_t)MIN(p->len, (uint64_t)(ev->read.len - at));

		if (p->kind != PIECE_INLINE)
			e = copy_piece(h, ev, p, buf + at, n);
		if (e == ERR_DAMAGED && p->kind == PIECE_DATA && !is_in_data_log(h, p->addr))
			e = ERR_NOENT;
		at += n;
	}
	if (!e)
		*done = at;
	return e;
}

/* Read the mapped range from a plain file.  ERR_NOENT: that is shorter, or gone. */
static enum err read_plain(struct host *h, const struct event *ev, struct plain_id id, uint8_t *buf,
			   uint32_t *done)
{
	const enum err e = plain_read(h->plain, id, ev->read.off, ev->read.len, buf);

	if (!e)
		*done = ev->read.len;
	return e == ERR_DAMAGED ? ERR_NOENT : e;
}

/* Log once that a plain file is missing or too short.  fsck and export name the file themselves. */
static enum err plain_is_lost(struct host *h)
{
	if (!h->looking && !atomic_exchange(&h->plain_loss_logged, true))
		report(REPORT_ERROR,
		       "cannot read an ignored file: its contents are missing from the store. To "
		       "list such files, stop the daemon and run: peerfs fsck %s",
		       h->store);
	return fail(ERR_DAMAGED);
}

/* As much of a read as there are pieces for; *more: there is more of it. */
static enum err read_part(struct host *h, struct event *ev, uint8_t *buf, uint32_t *done)
{
	const struct event asked = *ev;
	struct plain_id plain = {.number = 0};
	enum err e = ERR_NOENT;

	/* between map and copy what was there may have been sealed or evicted, or is damaged */
	for (int i = 0; e == ERR_NOENT && i < READ_TRIES; i++) {
		*ev = asked;
		ev->read.tag = asked.read.tag == HOST_TAG_DAEMON ? 0 : asked.read.tag;
		e = read_map(h, ev, buf, &plain);
		ev->read.tag = asked.read.tag;
		if (e)
			break;
		e = plain.number ? read_plain(h, ev, plain, buf, done)
				 : read_copy(h, ev, buf, done);
	}
	return e == ERR_NOENT && plain.number ? plain_is_lost(h) : e;
}

enum err host_read(struct host *h, uint64_t file, uint64_t off, uint32_t len, uint64_t tag,
		   bool polite, uint8_t *buf, uint32_t *done)
{
	struct read_room *room = room_take(h);
	uint32_t at = 0, n = 0;
	bool more = true;
	enum err e = ERR_OK;

	if (!room)
		return fail(ERR_NOMEM);
	while (more && at < len && !e) {
		struct event ev = {.kind = EV_READ};

		ev.read.file = file;
		ev.read.off = off + at;
		ev.read.len = len - at;
		ev.read.tag = tag;
		ev.read.polite = polite;
		ev.read.pieces = room->at;
		e = read_part(h, &ev, buf + at, &n);
		if (!e) {
			at += n;
			more = ev.read.more && n > 0;
		}
	}
	room_give(h, room);
	if (!e)
		*done = at;
	return e;
}

enum err host_seek(struct host *h, uint64_t file, bool hole, uint64_t *at)
{
	struct plain_id id;
	enum err e = host_find_plain(h, file, &id);

	if (e || id.number)
		return e ? e : plain_seek(h->plain, id, hole, at);
	do {
		host_lock(h);
		e = node_seek(h->node, file, *at, hole, at);
		host_unlock(h);
	} while (e == ERR_AGAIN);
	return e;
}

/* *size: of the version, which what is written here may exceed. */
static enum err count_on(struct host *h, struct inode_id inode, struct mapping_count *c,
			 uint64_t *size, struct host_residency *ret)
{
	struct node_stat st;
	struct manifest m = {.size = 0};
	enum err e = node_stat(h->node, inode, 0, &st);

	if (!e && st.a.content.len && manifest_decode(st.a.content, &m))
		e = fail(ERR_DAMAGED);
	if (e)
		return e;
	*size = m.size;
	ret->size = st.size;
	return m.size ? node_count_local(h->node, st.a.content, c) : ERR_OK;
}

enum err host_residency(struct host *h, struct inode_id inode, uint64_t until_usec,
			struct host_residency *ret)
{
	struct mapping_count c = {0};
	uint64_t size = 0;

	*ret = (struct host_residency){0, 0};
	host_lock(h);
	enum err e = count_on(h, inode, &c, &size, ret);

	while (e == ERR_AGAIN && c.chunks < FILE_CHUNKS_MAX) {
		if (until_usec && clock_usec() > until_usec)
			break;
		host_yield(h);
		e = count_on(h, inode, &c, &size, ret);
	}
	host_unlock(h);
	ret->local = ret->size - MIN(size - MIN(c.here, size), ret->size);
	return e == ERR_AGAIN ? ERR_OK : e;
}

enum err host_read_version(struct host *h, struct inode_id inode, struct dot version, size_t max,
			   struct wr *ret)
{
	struct event open = {.kind = EV_OPEN, .open = {.inode = inode, .version = version}};
	uint8_t *buf = malloc(READ_BYTES);
	enum err e = buf ? host_step(h, &open) : fail(ERR_NOMEM);
	const bool opened = !e;

	for (uint32_t len = 1; !e && len > 0;) {
		e = host_read(h, open.open.file, ret->len, READ_BYTES, HOST_TAG_DAEMON, false, buf,
			      &len);
		if (!e)
			wr_bytes(ret, (struct bytes){buf, len});
		if (ret->bad || ret->len > max)
			e = fail(ret->bad ? ERR_NOMEM : ERR_TOOBIG);
	}
	if (opened)
		(void)!host_release(h, open.open.file, false);
	free(buf);
	return e;
}
