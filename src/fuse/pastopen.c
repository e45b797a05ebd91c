// SPDX-License-Identifier: MIT
/*
 * pastopen.c - open files and directories of past trees: see pastopen.h
 *
 * A file handle has the top bit set, 31 random bits that identify the daemon, and a number.
 *
 * A listing gives the kernel no attributes.  It therefore creates no nodes, and never has to look
 * into a subdirectory for its modification time.
 */
#include "fuse/pastopen.h"
#include "fuse/answer.h"
#include "fuse/callers.h"
#include "fuse/handles.h"
#include "fuse/paced.h"
#include "fuse/parked.h"
#include "fuse/part_reads.h"
#include "mount/virtual.h"
#include "os/clock.h"
#include "os/rand.h"
#include <fcntl.h>

#define NUMBER_MASK UINT64_C(0xffffffff)

struct pastopen {
	uint64_t prefix; /* of all file handles */
	struct numbers numbers; /* struct open_node */
	struct paced *paced;
};

struct open_node {
	struct pastnode node;
	struct handle handle; /* for parked.h; its file is 0 if there are no contents */
	struct list *list; /* of a directory that has been read */
};

static struct open_node *find(struct mount *m, uint64_t fh)
{
	struct pastopen *p = m->past.open;

	if ((fh & ~NUMBER_MASK) != p->prefix || !numbers_has(&p->numbers, fh & NUMBER_MASK))
		return NULL;
	return numbers_get(&p->numbers, fh & NUMBER_MASK);
}

/* Find a handle, or else answer the request. */
static struct open_node *require(fuse_req_t req, uint64_t fh)
{
	struct open_node *o = find(fuse_req_userdata(req), fh);

	if (!o)
		answer_error(req, ERR_STALE);
	return o;
}

static void close_node(struct mount *m, struct open_node *o)
{
	if (o->handle.file)
		(void)!host_release(m->host, o->handle.file,
				    false); /* the host reports a failure */
	if (o->handle.number) {
		numbers_end(&m->past.open->numbers, o->handle.number);
		pasttimes_use(m->past.times, o->node.asked_ms, -1, clock_usec());
	}
	lists_unref(o->list);
	free(o);
}

static void reply_open(fuse_req_t req, const struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);

	if (fuse_reply_open(req, fi)) /* the caller is gone, and no release will follow */
		close_node(m, find(m, fi->fh));
}

struct pastopen *pastopen_new(void)
{
	struct pastopen *p = calloc(1, sizeof(*p));
	uint8_t seed[32];

	if (!p)
		return NULL;
	rand_seed(seed);
	memcpy(&p->prefix, seed, sizeof(p->prefix));
	p->prefix = (p->prefix | UINT64_C(1) << 63) & ~NUMBER_MASK;
	numbers_init(&p->numbers);
	p->paced = paced_new(reply_open);
	if (p->paced)
		return p;
	pastopen_free(p);
	return NULL;
}

void pastopen_stop(struct mount *m)
{
	struct pastopen *p = m->past.open;

	paced_stop(p->paced);
	for (uint64_t number = 1; number <= p->numbers.last; number++)
		if (numbers_has(&p->numbers, number))
			close_node(m, numbers_get(&p->numbers, number));
}

void pastopen_free(struct pastopen *p)
{
	if (!p)
		return;
	paced_free(p->paced);
	numbers_fini(&p->numbers);
	free(p);
}

static enum err open_version(struct mount *m, struct open_node *o)
{
	struct event ev = {.kind = EV_OPEN,
			   .open = {.inode = o->node.file, .version = o->node.version}};

	if (!o->node.version.inc)
		return ERR_OK;
	const enum err e = host_step(m->host, &ev);

	if (e)
		return e == ERR_NOENT ? fail(ERR_NODATA) : e;
	o->handle.file = ev.open.file;
	return parked_admit(m, ev.open.file);
}

/* See parked_open_end. */
static void end_open_of_version(fuse_req_t req, const struct fuse_file_info *fi, enum err e)
{
	struct mount *m = fuse_req_userdata(req);

	if (e) {
		close_node(m, find(m, fi->fh));
		answer_error(req, e);
		return;
	}
	const uint64_t now = clock_usec();
	const uint64_t turn = callers_turn(m->callers, fuse_req_ctx(req)->pid, now);

	if (turn > now)
		paced_open(m->past.open->paced, req, fi, turn);
	else
		reply_open(req, fi);
}

void pastopen_open(fuse_req_t req, uint64_t id, const struct pastnode *node)
{
	struct mount *m = fuse_req_userdata(req);
	struct pastopen *p = m->past.open;
	struct open_node *o = malloc(sizeof(*o));
	const uint64_t now = clock_usec();

	if (!o) {
		answer_error(req, ERR_NOMEM);
		return;
	}
	*o = (struct open_node){.node = *node,
				.handle = {.is = {id, node->file}, .opened_usec = now}};
	enum err e = open_version(m, o);

	if (!e)
		e = numbers_give(&p->numbers, o, &o->handle.number);
	if (e) {
		close_node(m, o);
		answer_error(req, e);
		return;
	}
	pasttimes_use(m->past.times, node->asked_ms, 1, now);
	const struct fuse_file_info fi = {.fh = p->prefix | o->handle.number,
					  .keep_cache = node->type == TYPE_FILE};

	if (o->handle.file)
		parked_open(m->parked, req, &o->handle, &fi, end_open_of_version);
	else
		reply_open(req, &fi);
}

void pastopen_read(fuse_req_t req, const struct fuse_read_in *in)
{
	struct mount *m = fuse_req_userdata(req);
	struct open_node *o = require(req, in->fh);

	if (!o)
		return;
	const struct parked_read read = {.file = o->handle.file,
					 .off = in->offset,
					 .len = MIN(in->size, MOUNT_WRITE_MAX),
					 .direct = in->flags & O_DIRECT};

	if (read.file)
		parked_read(m->parked, req, &o->handle, &read);
	else
		(void)fuse_reply_buf(req, NULL, 0);
}

void pastopen_seek(fuse_req_t req, const struct fuse_lseek_in *in)
{
	const struct open_node *o = require(req, in->fh);

	if (o)
		handles_seek_version(req, (struct nodes_file){o->node.inode, o->handle.file},
				     o->node.size, in->offset, (int)in->whence);
}

void pastopen_release(fuse_req_t req, uint64_t fh)
{
	struct mount *m = fuse_req_userdata(req);
	struct open_node *o = find(m, fh);

	if (o) {
		part_reads_close(m, &o->handle);
		close_node(m, o);
	}
	answer_error(req, ERR_OK);
}

/* ---- directories ---- */

static enum err list_virtual(struct mount *m, uint64_t id, struct list **ret)
{
	struct list *list = lists_list();

	if (!list ||
	    (id == PASTNODES_TOP ? lists_add(list, INODE_ROOT, TYPE_DIR, bytes_text(VIRTUAL_AT))
				 : pasttree_list_days(&m->past.tree, list))) {
		lists_unref(list);
		return fail(ERR_NOMEM);
	}
	lists_order(list);
	*ret = list;
	return ERR_OK;
}

struct page {
	fuse_req_t req;
	bool plus;
	char *buf;
	size_t size, used;
};

/* Add an entry, which the offset next follows.  Returns false if the page is full. */
static bool add_entry(struct page *p, const char *name, uint64_t ino, enum inode_type type,
		      uint64_t next)
{
	const struct fuse_entry_param entry = {
		.attr = {.st_ino = ino, .st_mode = answer_type_mode(type)}};
	char *const at = p->buf + p->used;
	const size_t space = p->size - p->used;
	const size_t len =
		p->plus ? fuse_add_direntry_plus(p->req, at, space, name, &entry, (off_t)next)
			: fuse_add_direntry(p->req, at, space, name, &entry.attr, (off_t)next);

	if (len > space)
		return false;
	p->used += len;
	return true;
}

static void fill_page(struct page *p, const struct open_node *o, uint64_t off)
{
	const struct pastnode *dir = &o->node;

	if (off == 0 && !add_entry(p, ".", dir->ino, TYPE_DIR, 1))
		return;
	if (off <= 1 && !add_entry(p, "..", dir->parent_ino, TYPE_DIR, 2))
		return;
	for (uint32_t i = lists_behind(o->list, off); i < o->list->count; i++) {
		const struct list_item *item = &o->list->items[i];
		const struct bytes name = {o->list->text.at + item->name, item->len};
		const uint64_t ino =
			dir->ino == PASTNODES_TOP ? PASTNODES_AT : pastnodes_ino(dir->ino, name, 0);

		if (!add_entry(p, (const char *)name.at, ino, item->type, item->cookie))
			return;
	}
}

/* The kernel reads one handle with one request at a time. */
void pastopen_readdir(fuse_req_t req, const struct fuse_read_in *in, bool plus)
{
	struct mount *m = fuse_req_userdata(req);
	struct open_node *o = require(req, in->fh);
	enum err e = ERR_OK;

	if (!o)
		return;
	if (in->offset == 0 || !o->list) {
		lists_unref(o->list);
		o->list = NULL;
		e = o->node.moment ? pasttree_list(&m->past.tree, &o->node, &o->list)
				   : list_virtual(m, o->node.ino, &o->list);
	}
	struct page page = {req, plus, o->list ? malloc(in->size) : NULL, in->size, 0};

	if (!page.buf) {
		answer_error(req, e ? e : ERR_NOMEM);
		return;
	}
	fill_page(&page, o, in->offset);
	(void)fuse_reply_buf(req, page.buf, page.used);
	free(page.buf);
}
