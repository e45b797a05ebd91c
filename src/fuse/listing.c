// SPDX-License-Identifier: MIT
/*
 * listing.c - directories are read from a list of names taken when reading begins
 *
 * An offset stands for a name (lists.c): names that come and go meanwhile change nobody's, so
 * removing while reading misses nothing.  rewinddir() takes a new list, unless the kernel has kept
 * the entries, which it does as long as they are right.  What a name leads to is looked up when it
 * is given out, since the kernel keeps that.
 *
 * The list is taken in runs: a large directory holds nobody else up.
 */
#include "fuse/listing.h"
#include "fuse/answer.h"
#include "fuse/atime.h"
#include "fuse/callers.h"

#define RUN 128 /* names under one hold of the lock */

struct listing { /* an open directory */
	struct mount *m;
	uint64_t nodeid;
	struct listing *prev, *next; /* of the mount's, under its lock */
	uint64_t number; /* by which the kernel holds it */
	struct list *list; /* NULL: not taken yet; set under that lock */
	struct ledger_entry *entry; /* or NULL */
	struct tar_scan scan; /* in the mount's list unless its dir is zeros */
};

static void listing_free(struct listing *l)
{
	lists_unref(l->list);
	free(l);
}

static void listing_close(struct listing *l)
{
	if (!inode_none(l->scan.dir)) {
		struct tar_scan **at = &l->m->tar_scans;

		unionfs_lock(l->m->fs);
		while (*at != &l->scan)
			at = &(*at)->next;
		*at = l->scan.next;
		unionfs_unlock(l->m->fs);
	}
	ledger_strike(l->m->ledger, l->entry);
	lists_close(l->m->lists, l->nodeid, l);
	(void)pthread_mutex_lock(&l->m->listings_lock);
	*(l->prev ? &l->prev->next : &l->m->listings) = l->next;
	if (l->next)
		l->next->prev = l->prev;
	(void)pthread_mutex_unlock(&l->m->listings_lock);
	listing_free(l);
}

enum err listing_init(struct mount *m)
{
	(void)pthread_mutex_init(&m->listings_lock, NULL);
	m->lists = lists_new();
	return m->lists ? ERR_OK : fail(ERR_NOMEM);
}

void listing_fini(struct mount *m)
{
	while (m->listings) {
		struct listing *l = m->listings;

		m->listings = l->next;
		listing_free(l);
	}
	lists_free(m->lists);
	(void)pthread_mutex_destroy(&m->listings_lock);
}

static struct listing *listing_of(struct mount *m, const struct fuse_file_info *fi)
{
	return numbers_get(&m->open, fi->fh);
}

static enum err add(struct list *l, const struct shown *s)
{
	return lists_add(l, s->id, s->type, (struct bytes){s->name, s->name_len});
}

/* Up to RUN names behind the last; ERR_NOENT at the end. */
static enum err take_run(struct mount *m, const struct known *dir, struct list *l)
{
	enum err e = ERR_OK;
	struct shown s;

	unionfs_lock(m->fs);
	for (unsigned k = 0; k < RUN && !e; k++) {
		struct bytes after = {NULL, 0};
		if (l->count) {
			const struct list_item *last = &l->items[l->count - 1];
			after = (struct bytes){l->text.at + last->name, last->len};
		}
		e = unionfs_next(m->fs, dir->inode, after, &s);
		if (!e)
			e = add(l, &s);
	}
	unionfs_unlock(m->fs);
	return e;
}

/*
 * Directories may have united or parted: one that is shown as another has the entries of that one,
 * and their changes are told of the other alone.  Those that are opened again are looked at then,
 * but whoever has one open may read it once more without asking, or ask for a name that it lacked.
 */
static void united(struct mount *m)
{
	struct inode_id inode;
	bool open, due = nodes_absent_due(m->nodes);

	(void)pthread_mutex_lock(&m->listings_lock);
	for (const struct listing *l = m->listings; l; l = l->next) {
		lists_changed(m->lists, l->nodeid);
		if (nodes_inode(m->nodes, l->nodeid, &inode, &open))
			due |= nodes_attr_due(m->nodes, inode);
	}
	(void)pthread_mutex_unlock(&m->listings_lock);
	if (due)
		notify_kick(m->notify);
}

void listing_changed(struct mount *m, const struct change *c)
{
	const uint64_t nodeid = c->kind == CHANGE_ENTRY ? nodes_nodeid(m->nodes, c->inode) : 0;

	if (nodeid || c->kind == CHANGE_ALL)
		lists_changed(m->lists, nodeid);
	if (c->kind == CHANGE_ENTRY && (!c->was_known || c->was_type == TYPE_DIR))
		united(m);
}

/* Whether dir is shown as itself, and changes of it are told of this node. */
static bool find_dir(struct mount *m, const struct known *dir, struct inode_id *parent)
{
	struct shown s;

	unionfs_lock(m->fs);
	bool found = !unionfs_find(m->fs, dir->inode, &s);
	const bool lasts = !unionfs_has_hidden_names(m->fs);
	unionfs_unlock(m->fs);
	*parent = !found || s.kind == SHOWN_ROOT ? dir->inode : s.at;
	return found && lasts && inode_equal(s.id, dir->inode) &&
	       nodes_nodeid(m->nodes, dir->inode) == dir->nodeid;
}

static void set_list(struct listing *l, struct list *take_new)
{
	struct list *old = l->list;

	(void)pthread_mutex_lock(&l->m->listings_lock);
	l->list = take_new;
	(void)pthread_mutex_unlock(&l->m->listings_lock);
	lists_unref(old);
}

/* That list, or an equal one of the directory's last reader: a million names take 50 MiB. */
static struct list *share(const struct listing *l, struct list *take_new)
{
	struct list *other = NULL;

	(void)pthread_mutex_lock(&l->m->listings_lock);
	for (const struct listing *o = l->m->listings; o && !other; o = o->next)
		if (o->nodeid == l->nodeid && o->list)
			other = lists_ref(o->list);
	(void)pthread_mutex_unlock(&l->m->listings_lock);
	const bool equal = other && lists_equal(other, take_new);
	lists_unref(equal ? take_new : other);
	return equal ? other : take_new;
}

/* anew: it is read from the beginning. */
static enum err take(struct mount *m, const struct known *dir, struct listing *l, bool anew)
{
	struct list *list = lists_list();
	enum err e = ERR_OK;

	if (!list)
		return fail(ERR_NOMEM);
	if (anew)
		lists_begin(m->lists, l->nodeid, l);
	bool right = find_dir(m, dir, &list->parent);
	while (!e)
		e = take_run(m, dir, list);
	if (e != ERR_NOENT && e != ERR_NOTDIR) {
		lists_unref(list);
		return e;
	}
	lists_order(list);
	if (list->count > RUN)
		list = share(l, list);
	if (right && anew)
		lists_taken(m->lists, l->nodeid, l, list->parent);
	set_list(l, list);
	return ERR_OK;
}

static struct listing *listing_new(struct mount *m, uint64_t nodeid)
{
	struct listing *l = calloc(1, sizeof(*l));

	if (!l)
		return NULL;
	l->m = m;
	l->nodeid = nodeid;
	(void)pthread_mutex_lock(&m->listings_lock);
	l->next = m->listings;
	if (l->next)
		l->next->prev = l;
	m->listings = l;
	(void)pthread_mutex_unlock(&m->listings_lock);
	return l;
}

/* The kernel has it no more. */
static void end(struct mount *m, struct listing *l)
{
	const uint64_t number = l->number;

	listing_close(l);
	numbers_end(&m->open, number);
}

/* cached: the kernel keeps what it reads through it. */
static void note(struct listing *l, bool cached, uint64_t request)
{
	const struct ledger_entry e = {.kind = LEDGER_DIR,
				       .flags = cached,
				       .nodeid = l->nodeid,
				       .number = l->number,
				       .request = request};

	l->entry = ledger_add(l->m->ledger, &e);
}

/* Note that tar has opened a directory, and invalidate the ctimes that answer.c adjusts for it. */
static void begin_tar_scan(struct mount *m, struct listing *l, struct inode_id dir)
{
	struct shown s = {0};

	unionfs_lock(m->fs);
	l->scan = (struct tar_scan){m->tar_scans, dir};
	m->tar_scans = &l->scan;
	for (struct shown last = s;
	     !unionfs_next(m->fs, dir, (struct bytes){last.name, last.name_len}, &s); last = s) {
		const bool is_hidden = unionfs_hidden_ctime(m->fs, s.id) != 0;
		const uint64_t nodeid = nodes_nodeid(m->nodes, s.id);

		unionfs_unlock(m->fs);
		if (is_hidden)
			notify_attr_now(m->notify, nodeid ? nodeid : ids_ino(s.id));
		unionfs_lock(m->fs);
	}
	unionfs_unlock(m->fs);
}

void listing_open(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	struct listing *l = NULL;
	bool keep = false;
	struct inode_id parent;
	struct known dir;
	const struct ledger_entry *untold = context_recovered(m->ledger, LEDGER_DIR);

	if (untold)
		end(m, numbers_get(&m->open, untold->number));
	enum err e = answer_node(m, nodeid, &dir);
	if (!e) {
		l = listing_new(m, nodeid);
		e = l ? numbers_give(&m->open, l, &l->number) : fail(ERR_NOMEM);
	}
	if (e) {
		if (l)
			listing_close(l);
		answer_error(req, e);
		return;
	}
	if (callers_is_tar(answer_program(m), fuse_req_ctx(req)->uid))
		begin_tar_scan(m, l, dir.inode);
	if (find_dir(m, &dir, &parent))
		fi->cache_readdir = lists_open(m->lists, nodeid, l, parent, &keep);
	fi->keep_cache = keep;
	fi->fh = l->number;
	note(l, fi->cache_readdir, context_request_number());
	if (fuse_reply_open(req, fi))
		end(m, l);
}

void listing_release(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	const uint64_t number = fi->fh;
	(void)nodeid;

	if (context_is_resent() && !numbers_has(&m->open, number)) {
		answer_error(req, ERR_OK);
		return;
	}
	listing_close(listing_of(m, fi));
	answer_error(req, ERR_OK);
	numbers_end(&m->open, number); /* as in handles_release() */
}

void listing_sync(fuse_req_t req, fuse_ino_t nodeid, int datasync, struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	(void)nodeid;
	(void)datasync;
	(void)fi;
	answer_error(req, unionfs_sync_names(m->fs));
}

/* One answer in the making. */
struct page {
	fuse_req_t req;
	struct mount *m;
	const struct known *dir;
	struct listing *l;
	struct list *list; /* of l */
	bool plus;
	char *buf;
	size_t size, used;
	struct told {
		uint32_t item;
		uint64_t nodeid;
	} *told; /* plus: what the kernel learns of it */
	uint32_t told_count;
};
#define ENTRY_MIN 128 /* an entry with attributes takes more than that */

/* An entry without attributes to keep; false: no room. */
static bool put_plain(struct page *p, const char *name, const struct stat *st, uint64_t next)
{
	struct fuse_entry_param e = {.attr = *st};
	size_t room = p->size - p->used;
	size_t len =
		p->plus ? fuse_add_direntry_plus(p->req, p->buf + p->used, room, name, &e,
						 (off_t)next)
			: fuse_add_direntry(p->req, p->buf + p->used, room, name, st, (off_t)next);

	if (len > room)
		return false;
	p->used += len;
	return true;
}

static mode_t item_mode(const struct list_item *i)
{
	static const mode_t modes[] = {[TYPE_FILE] = S_IFREG,    [TYPE_DIR] = S_IFDIR,
				       [TYPE_SYMLINK] = S_IFLNK, [TYPE_FIFO] = S_IFIFO,
				       [TYPE_SOCKET] = S_IFSOCK, [TYPE_CHAR] = S_IFCHR,
				       [TYPE_BLOCK] = S_IFBLK};

	return i->type < ARRAY_LEN(modes) ? modes[i->type] : 0;
}

/* Under the host's lock if plus. */
static bool put_item(struct page *p, uint32_t at)
{
	const struct list_item *i = &p->list->items[at];
	const char *name = (const char *)p->list->text.at + i->name;
	struct stat st = {.st_ino = ids_ino(i->inode), .st_mode = item_mode(i)};
	struct bytes b = {(const uint8_t *)name, i->len};
	struct fuse_entry_param e;
	const uint64_t next = i->cookie;

	if (!p->plus)
		return put_plain(p, name, &st, next);
	if (fuse_add_direntry_plus(p->req, NULL, 0, name, NULL, 0) > p->size - p->used)
		return false;
	enum err err = answer_lookup(p->m, p->dir, b, &e);
	if (err) /* gone meanwhile, or no memory for its node: named, but nothing to keep */
		return err == ERR_NOENT || err == ERR_STALE || put_plain(p, name, &st, next);
	p->used += fuse_add_direntry_plus(p->req, p->buf + p->used, p->size - p->used, name, &e,
					  (off_t)next);
	p->told[p->told_count++] = (struct told){at, e.ino};
	return true;
}

static void fill(struct page *p, uint64_t off)
{
	struct stat dot = {.st_ino = ids_ino(p->dir->inode), .st_mode = S_IFDIR};
	struct stat dots = {.st_ino = ids_ino(p->list->parent), .st_mode = S_IFDIR};

	if (off == 0 && !put_plain(p, ".", &dot, 1))
		return;
	if (off <= 1 && !put_plain(p, "..", &dots, 2))
		return;
	uint32_t at = lists_behind(p->list, off);
	bool room = at < p->list->count;
	while (room) {
		unionfs_lock(p->m->fs);
		for (unsigned k = 0; k < RUN && room; k++) {
			room = put_item(p, at);
			at += room;
			room = room && at < p->list->count;
		}
		unionfs_unlock(p->m->fs);
	}
}

static void answer_page(struct page *p)
{
	uint64_t dir = p->dir->nodeid;

	if (fuse_reply_buf(p->req, p->buf, p->used) == 0 || !p->plus)
		return;
	for (uint32_t k = 0; k < p->told_count; k++) {
		const struct list_item *i = &p->list->items[p->told[k].item];
		struct bytes name = {p->list->text.at + i->name, i->len};
		nodes_untell(p->m->nodes, dir, name, p->told[k].nodeid);
	}
	notify_kick(p->m->notify);
}

static void read_page(struct page *p, fuse_ino_t nodeid, off_t off)
{
	struct known dir;

	p->buf = malloc(p->size);
	p->told = p->plus ? calloc(p->size / ENTRY_MIN + 1, sizeof(struct told)) : NULL;
	enum err e =
		p->buf && (p->told || !p->plus) ? answer_node(p->m, nodeid, &dir) : fail(ERR_NOMEM);
	if (!e && off == 0)
		(void)atime_read(p->m, dir.inode);
	if (!e && (off == 0 || !p->l->list))
		e = take(p->m, &dir, p->l, off == 0);
	if (e) {
		answer_error(p->req, e);
	} else {
		p->dir = &dir;
		p->list = lists_ref(p->l->list); /* the answer may yet be taken back */
		fill(p, (uint64_t)off);
		/* What the kernel was told to drop may have been in an answer on its way then.  Now
		 * it has them all, and waits for this one. */
		if (p->used == 0 && lists_is_late(p->m->lists, nodeid, p->l))
			notify_attr_now(p->m->notify, nodeid);
		answer_page(p);
		lists_unref(p->list);
		p->dir = NULL;
	}
	free(p->buf);
	free(p->told);
}

void listing_read(fuse_req_t req, fuse_ino_t nodeid, size_t size, off_t off,
		  struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	struct page p = {.req = req, .m = m, .l = listing_of(m, fi), .size = size};

	read_page(&p, nodeid, off);
}

void listing_read_plus(fuse_req_t req, fuse_ino_t nodeid, size_t size, off_t off,
		       struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	struct page p = {.req = req, .m = m, .l = listing_of(m, fi), .size = size, .plus = true};

	read_page(&p, nodeid, off);
}

/* ---- the next daemon ---- */

/*
 * Layout: count u32, then each: number u64, node id u64, flags u8, and with IS_TAKEN parent, count
 * of names u32, each with its inode, type u8, length u8, name.  A change of it is a new
 * HANDOVER_FORMAT (daemon/handover.h).
 */
enum { IS_TAKEN = 1, IS_KEPT = 2 }; /* IS_KEPT: the kernel keeps what it reads through this one */

static void put_list(const struct list *l, struct wr *to)
{
	wr_u64(to, l->parent.inc);
	wr_u64(to, l->parent.op);
	wr_u32(to, l->count);
	for (uint32_t k = 0; k < l->count; k++) {
		const struct list_item *i = &l->items[k];
		wr_u64(to, i->inode.inc);
		wr_u64(to, i->inode.op);
		wr_u8(to, i->type);
		wr_u8(to, i->len);
		wr_raw(to, l->text.at + i->name, i->len);
	}
}

void listing_hand_over(const struct mount *m, struct wr *to)
{
	const size_t mark = to->len;
	uint32_t count = 0;

	wr_u32(to, 0);
	for (const struct listing *l = m->listings; l; l = l->next, count++) {
		wr_u64(to, l->number);
		wr_u64(to, l->nodeid);
		wr_u8(to, (uint8_t)((l->list ? IS_TAKEN : 0) |
				    (lists_is_held(m->lists, l->nodeid, l) ? IS_KEPT : 0)));
		if (l->list)
			put_list(l->list, to);
	}
	wr_patch_u32(to, mark, count);
}

/* The kernel keeps what it reads through l; of what it has, nothing is known to be right any more.
 */
static void hold_on(const struct listing *l)
{
	bool keep;

	(void)lists_open(l->m->lists, l->nodeid, l, (struct inode_id){0, 0}, &keep);
}

static enum err take_list(struct list *l, struct rd *r)
{
	enum err e = l ? ERR_OK : fail(ERR_NOMEM);

	if (e)
		return e;
	l->parent.inc = rd_u64(r);
	l->parent.op = rd_u64(r);
	for (uint32_t count = rd_u32(r); count && !e && !r->bad; count--) {
		struct shown s = {.id = {rd_u64(r), 0}};
		s.id.op = rd_u64(r);
		s.type = (enum inode_type)rd_u8(r);
		const struct bytes name = rd_bytes(r, rd_u8(r));
		s.name_len = (uint8_t)name.len;
		if (!r->bad)
			memcpy(s.name, name.at, name.len);
		e = add(l, &s);
	}
	lists_order(l);
	return e;
}

enum err listing_take_over(struct mount *m, struct rd *r)
{
	enum err e = ERR_OK;

	for (uint32_t count = rd_u32(r); count && !e && !r->bad; count--) {
		const uint64_t number = rd_u64(r);
		struct listing *l = listing_new(m, rd_u64(r));
		if (!l)
			return fail(ERR_NOMEM);
		const uint8_t flags = rd_u8(r);
		l->number = number;
		note(l, flags & IS_KEPT, 0);
		if (flags & IS_KEPT)
			hold_on(l);
		if (flags & IS_TAKEN) {
			l->list = lists_list();
			e = take_list(l->list, r);
		}
		if (!e)
			e = numbers_put(&m->open, number, l);
	}
	return !e && r->bad ? fail(ERR_DAMAGED) : e;
}

enum err listing_revive(struct mount *m)
{
	struct ledger_entry *e = NULL;
	enum err err = ERR_OK;

	while (!err && (e = ledger_next(m->ledger, LEDGER_DIR, e))) {
		struct listing *l = listing_new(m, e->nodeid);
		if (!l)
			return fail(ERR_NOMEM);
		l->number = e->number;
		l->entry = e;
		if (e->flags)
			hold_on(l);
		err = numbers_put(&m->open, l->number, l);
	}
	return err;
}
