// SPDX-License-Identifier: MIT
/*
 * simfile.c - what programs do with open files, and what they must read
 *
 * A file that is opened for writing has a shadow: the bytes it must hold, kept beside the node and
 * compared at each reading.  What is read of a file nobody writes is compared with the version
 * that it showed when it was opened, wherever the bytes have to come from.
 *
 * Contents come from a small pool now and then, so that equal contents meet.
 */
#include "simfile.h"
#include "blocks.h"
#include "needed.h"
#include "oracle.h"
#include "replica/node_impl.h"
#include "simnode.h"
#include "simpool.h"
#include <stdlib.h>

#define SIZE_MAX_BYTES (2u << 20)

static uint32_t below(struct world *w, uint32_t bound)
{
	return (uint32_t)world_below(w, bound);
}

/* Errors that say nothing against the node. */
static bool may_fail(const struct simnode *n, enum err e)
{
	return (e == ERR_ROFS && simnode_may_lack(n)) || (e == ERR_NOSPC && n->full_until) ||
	       (e == ERR_DAMAGED && n->rotten.len);
}

static void any_bytes(struct world *w, struct wr *to, size_t len)
{
	uint8_t *p = wr_span(to, len);

	assert(p || len == 0);
	if (len == 0)
		return;
	switch (below(w, 6)) {
	case 0:
		memset(p, 0, len);
		break;
	case 1: /* the same on every device */
		memset(p, (int)('0' + below(w, 4)), len);
		break;
	default:
		dice_bytes(&w->dice, p, len);
		break;
	}
}

/* Contents that ride in the record: nobody need meet the author, who may be a liar. */
static bool tiny(const struct simnode *n)
{
	return n->w->p->tiny || n->liar;
}

static size_t any_size(const struct simnode *n)
{
	struct world *w = n->w;

	if (tiny(n))
		return 1 + below(w, 200);
	if (world_chance(w, w->p->big))
		return 1 + below(w, 700000);
	if (w->p->chunk && world_chance(w, 2))
		return 1 + below(w, 12 * w->p->chunk);
	return world_chance(w, 4) && !w->p->chunk ? 1 + below(w, 40000) : 1 + below(w, 300);
}

/* ---- shadows: what an open file must hold ---- */

static struct shadow *shadow_find(struct simnode *n, uint64_t file)
{
	for (uint32_t k = 0; k < n->shadows_count; k++)
		if (n->shadows[k].file == file)
			return &n->shadows[k];
	return NULL;
}

static struct shadow *shadow_of(struct simnode *n, uint64_t file)
{
	struct shadow *s = shadow_find(n, file);

	if (!s)
		abort();
	return s;
}

static uint64_t works(const struct simnode *n)
{
	return content_works(n->node->content);
}

/* Forget what nobody has open any more, once nothing is unsealed. */
void simfile_prune(struct simnode *n)
{
	uint32_t kept = 0;

	if (works(n))
		return;
	for (uint32_t k = 0; k < n->shadows_count; k++) {
		if (n->shadows[k].handles || n->shadows[k].writers)
			n->shadows[kept++] = n->shadows[k];
		else
			wr_fini(&n->shadows[k].bytes);
	}
	n->shadows_count = kept;
}

static struct shadow *shadow_new(struct simnode *n, uint64_t file, struct inode_id inode)
{
	if (n->shadows_count == n->shadows_room) {
		n->shadows_room = n->shadows_room ? n->shadows_room * 2 : 16;
		n->shadows = realloc(n->shadows, n->shadows_room * sizeof(*n->shadows));
		assert(n->shadows);
	}
	struct shadow *s = &n->shadows[n->shadows_count++];
	memset(s, 0, sizeof(*s));
	s->file = file;
	s->inode = inode;
	return s;
}

static enum err read_step(struct simnode *n, uint64_t file, uint64_t tag, uint64_t off,
			  struct wr *ret)
{
	static const uint32_t lens[] = {4096, 65536, 131072, 1u << 20};
	struct piece *pieces = malloc(NODE_PIECES_MAX * sizeof(*pieces));
	struct event ev = {.kind = EV_READ};
	size_t before = ret->len;

	assert(pieces);
	ev.read.file = file;
	ev.read.off = off;
	ev.read.len = lens[below(n->w, ARRAY_LEN(lens))];
	ev.read.tag = tag;
	ev.read.pieces = pieces;
	uint32_t asked = ev.read.len;
	enum err e = simnode_step(n, &ev);
	if (!e)
		e = simpool_read(n, pieces, ev.read.count, ret);
	if (!e && ret->len - before != ev.read.len)
		world_fail(n->w, "node %u: EV_READ tells %u bytes and maps %zu", n->no, ev.read.len,
			   ret->len - before);
	if (!e && ev.read.len > asked)
		world_fail(n->w, "node %u: EV_READ maps more than was asked for", n->no);
	if (!e && ev.read.len == 0 && ev.read.more)
		world_fail(n->w, "node %u: EV_READ makes no progress", n->no);
	free(pieces);
	return e;
}

static enum err read_now(struct simnode *n, uint64_t file, struct wr *ret)
{
	for (;;) {
		size_t before = ret->len;
		enum err e = read_step(n, file, 0, before, ret);
		if (e || n->w->failed)
			return e ? e : ERR_IO;
		if (ret->len == before)
			return ERR_OK;
	}
}

static void differs(struct simnode *n, const char *what, struct bytes got, struct bytes want)
{
	size_t at = 0;

	while (at < got.len && at < want.len && got.at[at] == want.at[at])
		at++;
	world_fail(n->w, "node %u: %s: %zu bytes, not the %zu expected; they differ at %zu", n->no,
		   what, got.len, want.len, at);
}

/* What is read at opening is what the version is, or what was written here before. */
static void shadow_begin(struct simnode *n, struct shadow *s, uint64_t unsealed)
{
	struct wr got = {0};
	struct node_stat st;
	enum err e = read_now(n, s->file, &got);

	if (e == ERR_AGAIN || e == ERR_UNREACHABLE || may_fail(n, e)) {
		s->known = false;
		wr_fini(&got);
		return;
	}
	if (e || node_stat(n->node, s->inode, s->file, &st)) {
		world_fail(n->w, "node %u: an open file cannot be read: %s", n->no, err_text(e));
		wr_fini(&got);
		return;
	}
	if (st.size != got.len)
		world_fail(n->w, "node %u: a file of %zu bytes has %llu by node_stat()", n->no,
			   got.len, (unsigned long long)st.size);
	bool same = s->known && bytes_equal(wr_view(&got), wr_view(&s->bytes));
	const struct blob *want = same || unsealed ? NULL : oracle_content(n->w, st.a.content);
	if (!same && !unsealed && !want)
		world_fail(n->w, "node %u: a manifest that nobody sealed", n->no);
	else if (want && !bytes_equal(wr_view(&got), blob_view(want)))
		differs(n, "at opening", wr_view(&got), blob_view(want));
	wr_fini(&s->bytes);
	s->bytes = got;
	s->known = true;
}

enum open_mode {
	OPEN_READ,
	OPEN_WRITE,
	OPEN_HOLD /* for writing, and without fetching anything */
};

static struct shadow *open_file(struct simnode *n, struct inode_id inode, enum open_mode mode)
{
	const bool write = mode != OPEN_READ;
	struct event ev = {.kind = EV_OPEN};
	uint64_t unsealed = works(n);

	ev.open.inode = inode;
	ev.open.write = write;
	enum err e = simnode_step(n, &ev);
	if (write && needed_may_refuse(n, e))
		return NULL;
	if (e) {
		if (e != ERR_NOENT && !may_fail(n, e))
			world_fail(n->w, "node %u: open says %s", n->no, err_text(e));
		return NULL;
	}
	if (ev.open.needs_use && mode != OPEN_HOLD) /* the open succeeds even if this fails */
		(void)!simnode_step(n, &(struct event){.kind = EV_USE, .open.inode = inode});
	struct shadow *s = shadow_find(n, ev.open.file);
	bool fresh = !s || (s->handles == 0 && s->writers == 0);
	if (!s)
		s = shadow_new(n, ev.open.file, inode);
	if (fresh && mode == OPEN_HOLD)
		s->known = false;
	else if (fresh)
		shadow_begin(n, s, unsealed);
	for (uint32_t k = 0; write && k < n->parked_count; k++)
		n->parked[k].moved |= n->parked[k].file == s->file;
	if (write)
		s->stood |= view_is_shown(node_view(n->node), inode);
	if (write)
		s->writers++;
	else
		s->handles++;
	return n->w->failed ? NULL : s;
}

/* A close cannot fail: the mount goes on with it when there is room. */
static void close_later(struct simnode *n, uint64_t file, bool write)
{
	if (n->late_count == n->late_room) {
		n->late_room = n->late_room ? n->late_room * 2 : 8;
		n->late = realloc(n->late, n->late_room * sizeof(*n->late));
		assert(n->late);
	}
	n->late[n->late_count++] = (struct late){file, write};
}

static void close_one(struct simnode *n, uint64_t file, bool write)
{
	struct event ev = {.kind = EV_RELEASE};
	struct shadow *s = shadow_of(n, file);

	ev.file.file = file;
	ev.file.write = write;
	if (write)
		s->writers--;
	else
		s->handles--;
	enum err e = simnode_step(n, &ev);
	if (e == ERR_NOSPC) {
		close_later(n, file, write);
		return;
	}
	if (e)
		world_fail(n->w, "node %u: close says %s", n->no, err_text(e));
}

void simfile_space(struct simnode *n)
{
	uint32_t count = n->late_count;

	n->late_count = 0;
	for (uint32_t k = 0; n->node && k < count && !n->w->failed; k++) {
		struct event ev = {.kind = EV_RELEASE};
		ev.file.file = n->late[k].file;
		ev.file.write = n->late[k].write;
		enum err e = simnode_step(n, &ev);
		if (e)
			world_fail(n->w, "node %u: a late close says %s", n->no, err_text(e));
	}
}

/* ---- contents ---- */

static void shadow_changed(struct simnode *n, struct shadow *s)
{
	s->changed = true;
	s->stood |= view_is_shown(node_view(n->node), s->inode);
}

void simfile_removed(struct simnode *n)
{
	oracle_removed(n);
	for (uint32_t k = 0; k < n->shadows_count; k++)
		n->shadows[k].stood = false;
}

static void shadow_write(struct simnode *n, struct shadow *s, uint64_t off, struct bytes data)
{
	shadow_changed(n, s);
	if (!s->known)
		return;
	if (off + data.len > s->bytes.len) {
		size_t more = off + data.len - s->bytes.len;
		uint8_t *to = wr_span(&s->bytes, more);
		assert(to);
		memset(to, 0, more);
	}
	memcpy(s->bytes.at + off, data.at, data.len);
}

static void write_once(struct simnode *n, uint64_t file)
{
	struct world *w = n->w;
	struct shadow *s = shadow_of(n, file);
	struct event ev = {.kind = EV_WRITE};
	struct wr data = {0};
	uint64_t size = s->known ? s->bytes.len : 1000;

	any_bytes(w, &data, any_size(n));
	ev.write.file = file;
	ev.program = 100 + (file % 4 == 0);
	ev.write.append = world_chance(w, 3);
	ev.write.off = world_below(w, size + (world_chance(w, 4) ? 30000 : 1));
	if (w->p->ingests && !world_chance(w, 3))
		ev.write.off = size;
	ev.write.len = (uint32_t)data.len;
	uint64_t most = tiny(n) ? INLINE_BYTES_MAX : SIZE_MAX_BYTES;
	if (ev.write.off + data.len > most)
		ev.write.off = 0;
	ev.write.addr = simdisk_write(&n->disk, wr_view(&data));
	uint64_t off = ev.write.append && s->known ? s->bytes.len : ev.write.off;
	if (ev.write.append && (tiny(n) || off + data.len > most)) {
		ev.write.append = false;
		ev.write.off = off = 0;
	}
	enum err e = simnode_step(n, &ev);
	if (e && !may_fail(n, e))
		world_fail(w, "node %u: write says %s", n->no, err_text(e));
	else if (!e)
		shadow_write(n, shadow_of(n, file), off, wr_view(&data));
	if (!e)
		simpool_ingest_early(n, file);
	if (!e && n->node && !n->dying && data.len % 2) /* only the mark, which costs no dice */
		(void)!simnode_step(n, &(struct event){.kind = EV_FLUSH,
						       .program = ev.program,
						       .file.file = file});
	world_say(w, "node %u: write file %llu: %u bytes at %llu: %s", n->no,
		  (unsigned long long)file, ev.write.len, (unsigned long long)off, err_text(e));
	wr_fini(&data);
}

static void zero_once(struct simnode *n, uint64_t file)
{
	struct event ev = {.kind = EV_ZERO};
	struct shadow *s = shadow_of(n, file);
	uint64_t size = s->known ? s->bytes.len : 1000;
	struct wr zeros = {0};

	ev.zero.file = file;
	ev.zero.off = world_below(n->w, size + 100);
	ev.zero.len = 1 + world_below(n->w, tiny(n) ? 200 : size + 1000);
	ev.zero.keep_size = tiny(n) || world_chance(n->w, 2);
	uint64_t end = ev.zero.off + ev.zero.len;
	enum err e = simnode_step(n, &ev);
	world_say(n->w, "node %u: zero file %llu: %llu bytes at %llu: %s", n->no,
		  (unsigned long long)file, (unsigned long long)ev.zero.len,
		  (unsigned long long)ev.zero.off, err_text(e));
	if (e) {
		if (!may_fail(n, e))
			world_fail(n->w, "node %u: zero says %s", n->no, err_text(e));
		return;
	}
	s = shadow_of(n, file);
	if (ev.zero.keep_size && s->known)
		end = MIN(end, s->bytes.len);
	if (end <= ev.zero.off)
		return;
	uint8_t *to = wr_span(&zeros, end - ev.zero.off);
	assert(to);
	memset(to, 0, zeros.len);
	shadow_write(n, s, ev.zero.off, wr_view(&zeros));
	wr_fini(&zeros);
}

/* To be cut to the size that its version has is no change: no version of this device comes of it.
 */
static bool would_resize(struct simnode *n, uint64_t file, uint64_t size)
{
	struct node_stat st;

	return node_stat(n->node, shadow_of(n, file)->inode, file, &st) || !st.a.version.inc ||
	       st.size != size;
}

static void truncate_once(struct simnode *n, uint64_t file)
{
	struct event ev = {.kind = EV_TRUNCATE};
	struct shadow *s = shadow_of(n, file);
	uint64_t size = s->known ? s->bytes.len : 1000;

	ev.truncate.file = file;
	ev.truncate.inode = s->inode;
	if (!world_chance(n->w, 3))
		ev.truncate.size = world_below(n->w, tiny(n) ? 500 : size + 5000);
	const bool resizes = would_resize(n, file, ev.truncate.size);
	enum err e = simnode_step(n, &ev);
	world_say(n->w, "node %u: truncate file %llu to %llu: %s", n->no, (unsigned long long)file,
		  (unsigned long long)ev.truncate.size, err_text(e));
	if (e) {
		if (!may_fail(n, e))
			world_fail(n->w, "node %u: truncate says %s", n->no, err_text(e));
		return;
	}
	s = shadow_of(n, file);
	if (resizes)
		shadow_changed(n, s);
	if (s->known && ev.truncate.size < s->bytes.len) {
		s->bytes.len = ev.truncate.size;
	} else if (s->known && ev.truncate.size > s->bytes.len) {
		size_t more = ev.truncate.size - s->bytes.len;
		uint8_t *to = wr_span(&s->bytes, more);
		assert(to);
		memset(to, 0, more);
	}
	if (!s->known && ev.truncate.size == 0) {
		s->known = true;
		s->bytes.len = 0; /* what it held when its content was last known */
	}
}

/* A file that was written reads back as written. */
static void read_back(struct simnode *n, uint64_t file)
{
	struct wr *got = &n->w->scratch;

	wr_reset(got);
	enum err e = read_now(n, file, got);
	struct shadow *s = shadow_of(n, file);
	if (!e && s->known && !bytes_equal(wr_view(got), wr_view(&s->bytes)))
		differs(n, "reading back", wr_view(got), wr_view(&s->bytes));
	if (e && e != ERR_AGAIN && e != ERR_UNREACHABLE && !may_fail(n, e))
		world_fail(n->w, "node %u: reading back says %s", n->no, err_text(e));
}

/* What was written while the file had a name comes to the others, whoever removed that since. */
static void close_written(struct simnode *n, uint64_t file)
{
	struct shadow *s = shadow_of(n, file);
	struct inode_id inode = s->inode;

	bool stands = s->stood || view_is_shown(node_view(n->node), inode);
	if (s->known && s->changed && s->writers == 1 && stands)
		oracle_closed(n, inode, wr_view(&s->bytes));
	s->changed &= s->writers > 1;
	close_one(n, file, true);
}

/* Sometimes read a file, and write its bytes with a small change or none.  Return true if so. */
static bool resave(struct simnode *n, struct inode_id from, struct inode_id to)
{
	if (!n->w->p->resaves || tiny(n) || world_chance(n->w, 2))
		return false;
	const struct shadow *s = open_file(n, from, OPEN_READ);
	auto_wr bytes = {0};

	if (s && s->known)
		wr_bytes(&bytes, wr_view(&s->bytes));
	if (s)
		close_one(n, s->file, false);
	if (n->w->failed || bytes.len <= INLINE_BYTES_MAX)
		return n->w->failed;
	if (!n->w->p->splits || world_chance(n->w, 2))
		bytes.at[below(n->w, (uint32_t)bytes.len)]++;
	oracle_removed(n); /* as in simfile_write() */
	simfile_put(n, to, wr_view(&bytes));
	return true;
}

static void write_at(struct simnode *n, uint64_t file, uint64_t off, struct bytes data)
{
	struct event ev = {.kind = EV_WRITE};

	ev.write.file = file;
	ev.write.off = off;
	ev.write.len = (uint32_t)data.len;
	ev.write.addr = simdisk_write(&n->disk, data);
	if (simnode_step(n, &ev))
		return;
	shadow_write(n, shadow_of(n, file), off, data);
	simpool_ingest_early(n, file);
}

/* Overwrite a few short ranges, as a database does.  Some of them get the bytes that they had. */
static void overwrite_pages(struct simnode *n, uint64_t file)
{
	struct world *w = n->w;
	const bool changes = !world_chance(w, 4);

	for (uint32_t k = 1 + below(w, 8); k && !w->failed; k--) {
		const struct shadow *s = shadow_of(n, file);
		auto_wr data = {0};

		if (!s->known || s->bytes.len <= INLINE_BYTES_MAX)
			return;
		const size_t len = 1 + below(w, w->p->chunk / 16);
		const size_t off = world_below(w, s->bytes.len - len + 1);

		if (changes)
			any_bytes(w, &data, len);
		else
			wr_raw(&data, s->bytes.at + off, len);
		write_at(n, file, off, wr_view(&data));
	}
}

void simfile_write(struct simnode *n, struct inode_id inode)
{
	const struct inode_id last = n->last_read;
	struct node_stat st;
	const bool is_new =
		n->w->p->resaves && !node_stat(n->node, inode, 0, &st) && !st.a.version.inc;

	/* A new file is made from the one that was read last. */
	if (is_new ? !inode_none(last) && view_is_shown(node_view(n->node), last) &&
			     resave(n, last, inode)
		   : resave(n, inode, inode))
		return;
	struct world *w = n->w;
	struct shadow *s = open_file(n, inode, OPEN_WRITE);

	if (!s)
		return;
	uint64_t file = s->file;
	oracle_removed(n); /* what was closed before may be written over before it is sealed */
	const bool is_paged = w->p->splits && !tiny(n) && s->known &&
			      s->bytes.len > 2 * (size_t)w->p->chunk && !world_chance(w, 4);

	if (is_paged)
		overwrite_pages(n, file);
	else if (world_chance(w, 4))
		truncate_once(n, file);
	for (uint32_t k = is_paged ? 0 : 1 + below(w, 3); k && !w->failed; k--)
		write_once(n, file);
	if (world_chance(w, 5) && !w->failed)
		zero_once(n, file);
	if (world_chance(w, 5) && !w->failed)
		truncate_once(n, file);
	if (!w->failed)
		read_back(n, file);
	if (!w->failed && !world_chance(w, 5))
		close_written(n, file); /* else it stays open */
}

uint64_t simfile_begin(struct simnode *n, struct inode_id inode, struct bytes start)
{
	const struct shadow *s = open_file(n, inode, OPEN_WRITE);
	const uint64_t file = s ? s->file : 0;

	if (file)
		write_at(n, file, 0, start);
	return file;
}

void simfile_finish(struct simnode *n, uint64_t file, uint64_t off, struct bytes rest)
{
	write_at(n, file, off, rest);
	close_written(n, file);
}

void simfile_put(struct simnode *n, struct inode_id inode, struct bytes contents)
{
	const uint64_t file = simfile_begin(n, inode, contents);

	if (file)
		close_written(n, file);
}

/* As cp does: the whole, in one piece or a few; what cannot be named once more is left out. */
static void copy_all(struct simnode *n, uint64_t from, uint64_t to)
{
	struct event ev = {.kind = EV_COPY};
	enum err e;

	do {
		ev.copy.from = from;
		ev.copy.file = to;
		ev.copy.from_off = ev.copy.off;
		ev.copy.len = world_chance(n->w, 2) ? UINT32_MAX : 1 + below(n->w, 50000);
		e = simnode_step(n, &ev);
		const struct shadow *s = shadow_of(n, from);
		if (!e && ev.copy.len && s->known)
			shadow_write(n, shadow_of(n, to), ev.copy.off,
				     (struct bytes){s->bytes.at + ev.copy.off, ev.copy.len});
		else if (!e && ev.copy.len)
			shadow_of(n, to)->known = false;
		world_say(n->w, "node %u: copy of file %llu to %llu: %llu bytes at %llu: %s", n->no,
			  (unsigned long long)from, (unsigned long long)to,
			  (unsigned long long)ev.copy.len, (unsigned long long)ev.copy.off,
			  err_text(e));
		ev.copy.off += ev.copy.len;
	} while (!e && ev.copy.len && !n->w->failed);
	if (e && e != ERR_NOTSUP && !may_fail(n, e))
		world_fail(n->w, "node %u: copy says %s", n->no, err_text(e));
}

void simfile_copy(struct simnode *n, struct inode_id from, struct inode_id to)
{
	if (resave(n, from, to))
		return;
	const struct shadow *s = open_file(n, from, OPEN_READ);
	uint64_t source = s ? s->file : 0;

	s = s ? open_file(n, to, OPEN_WRITE) : NULL;
	if (s) {
		uint64_t file = s->file;
		struct event ev = {.kind = EV_TRUNCATE};
		oracle_removed(n); /* as in simfile_write() */
		ev.truncate.file = file;
		const bool resizes = would_resize(n, file, 0);
		if (simnode_step(n, &ev) == ERR_OK) {
			struct shadow *t = shadow_of(n, file);
			if (resizes)
				shadow_changed(n, t);
			t->known = true;
			t->bytes.len = 0;
			copy_all(n, source, file);
		}
		if (!n->w->failed)
			read_back(n, file);
		if (!n->w->failed)
			close_written(n, file);
	}
	if (source && !n->w->failed)
		close_one(n, source, false);
}

void simfile_hold(struct simnode *n, struct inode_id inode)
{
	struct shadow *s = open_file(n, inode, OPEN_HOLD);

	if (s)
		s->held = true;
}

void simfile_edit_held(struct simnode *n)
{
	for (struct shadow *s = n->shadows; s < n->shadows + n->shadows_count; s++) {
		if (!s->held || !s->writers)
			continue;
		const uint64_t file = s->file;

		s->held = false;
		oracle_removed(n); /* as in simfile_write() */
		write_once(n, file);
		if (!n->w->failed)
			close_written(n, file);
		return;
	}
}

bool simfile_go_on(struct simnode *n)
{
	for (uint32_t k = 0; k < n->shadows_count; k++) {
		if (n->shadows[k].writers <= n->shadows[k].held)
			continue;
		uint64_t file = n->shadows[k].file;
		if (world_chance(n->w, 3))
			write_once(n, file);
		if (!n->w->failed)
			read_back(n, file);
		if (!n->w->failed)
			close_written(n, file);
		return true;
	}
	return false;
}

/* ---- reads that may wait ---- */

static void parked_free(struct simnode *n, uint32_t k)
{
	n->parked[k] = n->parked[--n->parked_count];
}

static struct parked *parked_find(struct simnode *n, uint64_t tag, uint32_t *at)
{
	for (*at = 0; *at < n->parked_count; (*at)++)
		if (n->parked[*at].tag == tag)
			return &n->parked[*at];
	return NULL;
}

static void read_ends(struct simnode *n, uint32_t at, enum err e)
{
	struct parked *p = &n->parked[at];
	uint64_t file = p->file;
	struct node_stat st;

	bool may = e == ERR_UNREACHABLE || e == ERR_TIMEDOUT || may_fail(n, e);
	if (e && (p->must || !may) && !node_stat(n->node, shadow_of(n, file)->inode, file, &st))
		blocks_say_holders(n->w, st.a.content);
	if (e && (p->must || !may))
		world_fail(n->w, "node %u: reading /%s at %llu of %zu: %s", n->no, p->path,
			   (unsigned long long)p->off, p->want.len, err_text(e));
	if (!e && p->off != p->want.len)
		world_fail(n->w, "node %u: /%s ends at %llu of %zu", n->no, p->path,
			   (unsigned long long)p->off, p->want.len);
	parked_free(n, at);
	if (n->node && !n->w->failed)
		close_one(n, file, false);
}

void simfile_again(struct simnode *n, uint64_t tag, enum err err)
{
	uint32_t at;
	struct parked *p = parked_find(n, tag, &at);
	struct wr *got = &n->w->scratch;
	enum err e = err;

	if (!p)
		return;
	if (p->moved) { /* somebody writes it meanwhile */
		uint64_t file = p->file;
		parked_free(n, at);
		close_one(n, file, false);
		return;
	}
	wr_reset(got);
	if (!e)
		e = read_step(n, p->file, tag, p->off, got);
	if (n->w->failed || e == ERR_AGAIN)
		return;
	p = parked_find(n, tag, &at);
	bool end = !e && got->len == 0;
	if (!e && (got->len > p->want.len - p->off ||
		   (got->len && memcmp(got->at, p->want.at + p->off, got->len) != 0)))
		world_fail(n->w, "node %u: /%s holds something else at %llu", n->no, p->path,
			   (unsigned long long)p->off);
	p->off += got->len;
	if (e || end || n->w->failed)
		read_ends(n, at, e);
	else
		world_timer_of(n, TIMER_READ, 10)->a = tag;
}

void simfile_read(struct simnode *n, const struct leaf *l, bool must)
{
	uint64_t unsealed = works(n);
	struct event ev = {.kind = EV_OPEN};
	struct node_stat st;

	ev.open.inode = n->last_read = l->s.id;
	enum err e = simnode_step(n, &ev);
	if (e) {
		if (!may_fail(n, e))
			world_fail(n->w, "node %u: open /%s says %s", n->no, l->path, err_text(e));
		return;
	}
	struct shadow *s = shadow_find(n, ev.open.file);
	e = node_stat(n->node, l->s.id, ev.open.file, &st);
	if (e) {
		world_fail(n->w, "node %u: stat of open /%s: %s", n->no, l->path, err_text(e));
		return;
	}
	const struct blob *told = oracle_content(n->w, st.a.content);
	if (!told) {
		world_fail(n->w, "node %u: /%s is of a manifest nobody sealed", n->no, l->path);
		return;
	}
	if (!s)
		s = shadow_new(n, ev.open.file, l->s.id);
	s->handles++;
	if (unsealed || s->writers || s->handles > 1) { /* it may be written meanwhile */
		close_one(n, s->file, false);
		return;
	}
	struct bytes want = blob_view(told);
	if (st.size != want.len)
		world_fail(n->w, "node %u: /%s has %zu bytes, node_stat() says %llu", n->no,
			   l->path, want.len, (unsigned long long)st.size);
	if (n->parked_count == n->parked_room) {
		n->parked_room = n->parked_room ? n->parked_room * 2 : 16;
		n->parked = realloc(n->parked, n->parked_room * sizeof(*n->parked));
		assert(n->parked);
	}
	struct parked *p = &n->parked[n->parked_count++];
	memset(p, 0, sizeof(*p));
	p->tag = ++n->w->tags;
	p->file = s->file;
	p->must = must && !needed_is_excused(n->w, (struct bytes){l->content, l->content_len});
	p->want = want;
	snprintf(p->path, sizeof(p->path), "%s", l->path);
	world_timer_of(n, TIMER_READ, 10)->a = p->tag;
}

void simfile_read_all(struct world *w)
{
	bool must = !plan_lies(w->p) && !plan_has(w->p, ITEM_EXPEL, ITEM_RETIRE);

	for (uint32_t k = 0; k < w->count && !w->failed; k++) {
		char why[256];
		if (!world_counts(w, k))
			continue;
		struct tree *t = tree_of(&w->nodes[k], why, sizeof(why));
		if (!t)
			world_fail(w, "node %u: %s", k, why);
		for (uint32_t j = 0; t && j < t->count && !w->failed; j++)
			if (t->at[j].s.type == TYPE_FILE)
				simfile_read(&w->nodes[k], &t->at[j], must);
		tree_drop(t);
	}
}

bool simfile_reading(const struct world *w)
{
	for (uint32_t k = 0; k < w->count; k++)
		if (w->nodes[k].parked_count)
			return true;
	return false;
}

void simfile_close_all(struct simnode *n)
{
	for (uint32_t k = 0; k < n->parked_count; k++) {
		struct event ev = {.kind = EV_READ_CANCEL};
		ev.read.tag = n->parked[k].tag;
		(void)simnode_step(n, &ev);
	}
	while (n->parked_count && !n->w->failed) {
		uint64_t file = n->parked[0].file;
		parked_free(n, 0);
		close_one(n, file, false);
	}
	for (uint32_t k = 0; k < n->shadows_count && !n->w->failed; k++) {
		uint64_t file = n->shadows[k].file;
		while (shadow_of(n, file)->writers && !n->w->failed)
			close_written(n, file);
		while (shadow_of(n, file)->handles && !n->w->failed)
			close_one(n, file, false);
	}
}

void simfile_forget(struct simnode *n)
{
	while (n->parked_count)
		parked_free(n, 0);
	for (uint32_t k = 0; k < n->shadows_count; k++)
		wr_fini(&n->shadows[k].bytes);
	n->shadows_count = n->late_count = 0;
	n->loaded_size = 0;
}
