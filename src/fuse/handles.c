// SPDX-License-Identifier: MIT
/*
 * handles.c - open files: each is pinned to the version that was shown when it was opened
 *
 * A node serves one version at a time.  An open that would mix versions, because a newer one came
 * while old handles are open, gets ESTALE: the kernel then looks the name up again, finds the new
 * node, and opens that.
 *
 * Nothing here waits for the network; reads of absent bytes are parked, and so are the opens that
 * probe for them, and writes that lack space.
 */
#include "fuse/handles.h"
#include "fuse/answer.h"
#include "fuse/atime.h"
#include "fuse/batches.h"
#include "fuse/callers.h"
#include "fuse/entries.h"
#include "fuse/exit_check.h"
#include "fuse/journals.h"
#include "fuse/paced.h"
#include "fuse/parked.h"
#include "fuse/part_reads.h"
#include "fuse/spacewait.h"
#include "fuse/union/unionfs_personal.h"
#include "mount/import_ioctl.h"
#include "os/clock.h"
#include <fcntl.h>
#include <linux/falloc.h>
#include <sys/stat.h>

#define HOLE_BLOCK 4096 /* programs expect holes to be made of blocks */
#define ZEROING (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)

struct handle *handles_of(struct mount *m, const struct fuse_file_info *fi)
{
	return numbers_get(&m->open, fi->fh);
}

enum err handles_check_writes(const struct handle *h)
{
	return h->has_lost_writes ? fail(ERR_IO) : ERR_OK;
}

static struct nodes_file file_of(const struct handle *h)
{
	return (struct nodes_file){h->is.inode, h->file};
}

static void close_file(struct mount *m, struct handle *h)
{
	const struct nodes_file file = file_of(h);
	bool write = h->write;

	batches_release(m->batches, h);
	nodes_close_handle(m->nodes, h); /* first: nobody may look at a released file */
	unionfs_release(m->fs, file, write);
}

void handles_close(struct mount *m, struct handle *h)
{
	const uint64_t number = h->number;

	close_file(m, h);
	numbers_end(&m->open, number);
}

/*
 * Add a handle for file to k.  If k serves an older version, k is left behind, with ERR_STALE.
 *
 * A new version detaches only a node that has handles.  The handle is therefore added under the
 * tree's lock, and a file that was outdated before then is refused with ERR_AGAIN: the kernel would
 * keep its pages as those of the new version.
 */
static enum err join_version(struct mount *m, const struct known *k, uint64_t file,
			     struct nodes_opened *opened, bool *keep_pages, struct handle **ret)
{
	enum err e = ERR_OK;
	struct node_stat s;
	struct nodes_state n;

	unionfs_lock(m->fs);
	nodes_state(m->nodes, k, &n);
	if (n.detached) {
		e = fail(ERR_STALE);
	} else if (n.file && n.file != file && !unionfs_stat(m->fs, k->inode, n.file, &s) &&
		   s.stale) {
		notify_stale(m->notify, k->inode, n.file);
		e = fail(ERR_STALE);
	} else {
		e = unionfs_stat(m->fs, k->inode, file, &s);
		if (!e && s.stale)
			e = ERR_AGAIN;
		else if (!e && opened->reads_appends && !m->direct_writes_are_coherent &&
			 nodes_size_told(m->nodes, k->inode))
			e = fail(ERR_STALE); /* the kernel repeats the lookup and the open */
	}
	if (!e) {
		opened->version = s.a.version;
		opened->own = unionfs_own_incarnation(m->fs, k->inode, opened->version);
		*keep_pages = nodes_keep_pages(m->nodes, k, opened);
		e = nodes_open_handle(m->nodes, k, file, opened->write, ret);
	}
	const bool drops = !e && !*keep_pages && !opened->first;
	if (drops)
		(*ret)->drops_pages = true;
	unionfs_unlock(m->fs);
	/* The report of another version may be on its way still; its size must not come later. */
	if (drops)
		notify_attr_now(m->notify, k->nodeid);
	return e;
}

/* What the daemon before had opened for this request, and the kernel never got. */
static void close_untold(struct mount *m)
{
	const struct ledger_entry *e = context_recovered(m->ledger, LEDGER_FILE);

	if (e)
		handles_close(m, numbers_get(&m->open, e->number));
}

static bool writes(const struct fuse_file_info *fi)
{
	return (fi->flags & O_ACCMODE) != O_RDONLY || (fi->flags & O_TRUNC);
}

static void note_writer(struct mount *m, struct inode_id inode)
{
	if (m->on_writer && unionfs_is_shared(m->fs, inode))
		m->on_writer();
}

/* Step an EV_OPEN, with what the replica needs to know about the versions that programs read. */
static enum err step_open(struct mount *m, struct event *ev, struct process_id caller, int flags)
{
	if (unionfs_is_shared(m->fs, ev->open.inode))
		ev->caller = caller;
	ev->open.may_load = (flags & O_ACCMODE) != O_WRONLY && !(flags & O_TRUNC);
	if (ev->open.write)
		exit_check_siblings(m, ev->caller);
	const enum err e = unionfs_step(m->fs, ev->open.inode, ev);

	if (!e && ev->needs_exits)
		exit_check_all(m);
	return e;
}

/* take_file: it is open already, and released on error; or 0. */
static enum err open_file(struct mount *m, const struct known *k, uint64_t take_file,
			  struct process_id caller, struct fuse_file_info *fi, struct handle **ret)
{
	const bool write = writes(fi);
	struct event ev = {.kind = EV_OPEN};
	struct handle *h = NULL;
	bool keep = false;
	const int mode = fi->flags & (O_ACCMODE | O_APPEND);
	struct nodes_opened opened = {.write = write,
				      .reads_appends = !take_file && mode == (O_RDWR | O_APPEND)};

	ev.open.inode = k->inode;
	ev.open.write = write;
	ev.open.file = take_file;
	enum err e = take_file ? ERR_OK : step_open(m, &ev, caller, fi->flags);
	close_untold(m); /* only now: the last close would cut a version */
	if (e)
		return e == ERR_NOENT ? fail(ERR_STALE) : e;
	if (!write && unionfs_is_shared(m->fs, k->inode))
		e = parked_admit(m, ev.open.file);
	if (!e)
		e = join_version(m, k, ev.open.file, &opened, &keep, &h);
	if (!e) {
		e = numbers_give(&m->open, h, &h->number);
		if (e)
			nodes_close_handle(m->nodes, h);
	}
	if (e) {
		unionfs_release(m->fs, (struct nodes_file){k->inode, ev.open.file}, write);
		return e == ERR_AGAIN ? open_file(m, k, 0, caller, fi, ret) : e;
	}
	nodes_note_handle(m->nodes, h, opened.version, context_request_number());
	__atomic_store_n(&h->write_only, (fi->flags & O_ACCMODE) == O_WRONLY, __ATOMIC_RELAXED);
	__atomic_store_n(&h->opened_usec, clock_usec(), __ATOMIC_RELAXED);
	__atomic_store_n(&h->opener, context_thread(), __ATOMIC_RELAXED);
	fi->fh = h->number;
	fi->keep_cache = keep && !ev.open.needs_reads;
	if (!take_file)
		parked_opened(m, h, &ev, fi);
	/* This handle would read its own appends from the wrong pages: see note_write(). */
	if (opened.has_old_size && opened.reads_appends)
		fi->direct_io |= m->direct_writes_are_coherent;
	if (write)
		note_writer(m, k->inode);
	*ret = h;
	return ERR_OK;
}

static enum err drop_privileges(fuse_req_t req, struct handle *h)
{
	return handles_drop_privileges(req, &h->is, h->file, &h->plain);
}

/* The kernel holds the inode's lock while it asks for a change of it: no write comes between. */
static enum err size_of(struct mount *m, const struct known *k, uint64_t file, uint64_t *ret)
{
	struct node_stat s;

	unionfs_lock(m->fs);
	enum err e = unionfs_stat(m->fs, k->inode, file, &s);
	unionfs_unlock(m->fs);
	if (!e)
		*ret = s.size;
	return e == ERR_NOENT ? fail(ERR_STALE) : e;
}

/* What changes no byte makes no version, but is a modification all the same: ": > stamp". */
static enum err touch(struct mount *m, const struct known *k, uint64_t file)
{
	struct event ev = {.kind = EV_SETATTR};
	struct nodes_state n;

	nodes_state(m->nodes, k, &n);
	if (n.detached)
		return ERR_OK; /* the time is that of a newer version */
	ev.setattr.inode = k->inode;
	ev.setattr.file = file;
	ev.setattr.set_mtime = true;
	ev.setattr.mtime_ns = unionfs_now_ns(m->fs, k->inode);
	return unionfs_step(m->fs, k->inode, &ev);
}

enum err handles_truncate(fuse_req_t req, const struct known *k, uint64_t file, uint64_t size)
{
	struct mount *m = fuse_req_userdata(req);
	const struct process_id caller = answer_caller(m);
	struct event ev = {.kind = EV_TRUNCATE, .program = caller.program, .caller = caller};
	uint64_t was = 0;

	if (!file)
		exit_check_siblings(m, caller);
	ev.truncate.inode = k->inode;
	ev.truncate.file = file;
	ev.truncate.size = size;
	enum err e = handles_drop_privileges(req, k, file, NULL);
	if (!e)
		e = size_of(m, k, file, &was);
	if (!e)
		e = unionfs_step(m->fs, k->inode, &ev);
	return e || was != size ? e : touch(m, k, file);
}

/* Once for each handle; whether the time has changed. */
static bool note_access(struct mount *m, struct handle *h, const struct fuse_file_info *fi)
{
	return !(fi->flags & O_NOATIME) &&
	       !__atomic_exchange_n(&h->accessed, true, __ATOMIC_RELAXED) &&
	       atime_read(m, h->is.inode);
}

/* Close a handle that the kernel has not got, so that no release will come.  Any thread. */
static void close_unanswered(struct mount *m, struct handle *h)
{
	const enum context_lock_mode had = context_lock(&m->turns, CONTEXT_SHARED);

	handles_close(m, h);
	(void)context_lock(&m->turns, had);
}

void handles_opened(fuse_req_t req, const struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	struct handle *h = handles_of(m, fi);

	if (fuse_reply_open(req, fi)) /* The opener is gone. */
		close_unanswered(m, h);
}

/* See parked_open_end. */
static void end_open_for_reading(fuse_req_t req, const struct fuse_file_info *fi, enum err e)
{
	struct mount *m = fuse_req_userdata(req);
	struct handle *h = handles_of(m, fi);

	if (e) {
		if (!fi->keep_cache) /* After a failed open, the kernel still has its old pages. */
			nodes_doubt_pages(m->nodes, &h->is);
		close_unanswered(m, h);
		answer_error(req, e);
		return;
	}
	const uint64_t now = clock_usec();
	const uint64_t turn = callers_turn(m->callers, fuse_req_ctx(req)->pid, now);

	if (turn > now)
		paced_open(m->paced, req, fi, turn);
	else
		handles_opened(req, fi);
}

/* Invalidate the ctime that answer.c adjusts for tar. */
static void note_tar_open(struct mount *m, struct handle *h)
{
	const struct known *k = &h->is;

	__atomic_store_n(&h->by_tar, true, __ATOMIC_RELAXED);
	unionfs_lock(m->fs);
	const bool is_hidden = unionfs_hidden_ctime(m->fs, k->inode) != 0;

	unionfs_unlock(m->fs);
	if (is_hidden)
		notify_attr_now(m->notify, k->nodeid);
}

void handles_open(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	struct handle *h = NULL;
	struct known k;

	enum err e = answer_node(m, nodeid, &k);
	if (!e && writes(fi))
		e = unionfs_check_inode(m->fs, k.inode);
	if (e) {
		answer_error(req, e);
		return;
	}
	if (writes(fi))
		unionfs_personal_save(m->fs, k.inode);
	const struct process_id caller = answer_caller(m);
	struct journals_use use = {.flags = fi->flags};
	e = journals_before_open(m, k.inode, &use);
	if (!e)
		e = open_file(m, &k, 0, caller, fi, &h);
	journals_end_use(m, &use);
	if (!e && (fi->flags & O_TRUNC)) {
		e = handles_truncate(req, &h->is, h->file, 0);
		if (e) {
			/* After a failed open, the kernel still has its old pages. */
			nodes_data_changed(m->nodes, k.inode);
			handles_close(m, h);
		}
	}
	context_set_operands(NULL); /* the kernel expects only the truncation */
	/* Of reads from pages that the kernel has kept nothing is heard here. */
	if (!e && fi->keep_cache && !h->write && note_access(m, h, fi))
		notify_attr_now(m->notify, nodeid);
	if (!e && !h->write && callers_is_tar(caller.program, fuse_req_ctx(req)->uid))
		note_tar_open(m, h);
	if (e)
		answer_error(req, e);
	else if (h->write)
		handles_opened(req, fi);
	else if (unionfs_is_shared(m->fs, k.inode))
		parked_open(m->parked, req, h, fi, end_open_for_reading);
	else
		end_open_for_reading(req, fi, ERR_OK);
}

/* The name is there although the kernel thought it was not: it must look, and check permissions. */
static enum err made_meanwhile(enum err e, int flags)
{
	return e == ERR_EXIST && !(flags & O_EXCL) ? fail(ERR_STALE) : e;
}

void handles_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
		    struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	const struct make what = {.type = TYPE_FILE,
				  .mode = mode & 07777,
				  .unnamed = strcmp(name, "/") == 0}; /* O_TMPFILE: mount.c */
	struct event ev = {.kind = EV_MAKE,
			   .make = {.what = what, .open = true, .write = writes(fi)}};
	char unseen[UNIONFS_UNUSED_NAME_TEXT];
	struct fuse_entry_param entry;
	struct answer_made made;
	struct handle *h = NULL;

	if (what.unnamed)
		unionfs_unused_name(unseen);
	struct journals_use use = {.flags = fi->flags};
	enum err e = journals_before_create(m, parent, name, &ev, &use);
	if (!e)
		e = entries_make(req, parent, what.unnamed ? unseen : name, &ev, &made);
	journals_end_use(m, &use);
	e = made_meanwhile(e, fi->flags);
	if (!e)
		e = answer_tell_made(m, &made, &entry);
	if (e) {
		if (ev.make.file)
			unionfs_release(m->fs, (struct nodes_file){ev.make.inode, ev.make.file},
					ev.make.write);
		answer_error(req, e);
		return;
	}
	e = open_file(m, &(struct known){entry.ino, made.inode}, ev.make.file, ev.caller, fi, &h);
	if (!e)
		h->is_unnamed_in_root = what.unnamed && parent == NODES_ROOT;
	bool taken = !e && fuse_reply_create(req, &entry, fi) == 0;
	if (!taken) { /* its creator is gone, or is told so now */
		if (h)
			handles_close(m, h);
		answer_entry_lost(m, made.dir_nodeid, made.name, entry.ino);
	}
	answer_settle(m, &made);
	if (e)
		answer_error(req, e);
}

void handles_read(fuse_req_t req, fuse_ino_t nodeid, size_t size, off_t off,
		  struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	struct handle *h = handles_of(m, fi);
	(void)nodeid;

	__atomic_store_n(&h->drops_pages, false, __ATOMIC_RELAXED);
	(void)note_access(m, h, fi); /* the kernel asks for the time after any read */
	struct parked_read r = {.file = h->file,
				.off = (uint64_t)off,
				.len = (uint32_t)MIN(size, MOUNT_WRITE_MAX),
				.direct = fi->flags & O_DIRECT};
	parked_read(m->parked, req, h, &r);
}

/* NOLINTNEXTLINE(readability-non-const-parameter): an atomic store writes to plain */
enum err handles_drop_privileges(fuse_req_t req, const struct known *k, uint64_t file, bool *plain)
{
	struct mount *m = fuse_req_userdata(req);
	struct bytes capability = bytes_text("security.capability"), value;
	struct event mode = {.kind = EV_SETATTR}, caps = {.kind = EV_XATTR};
	bool has_caps = false;
	struct stat is;

	if (plain && __atomic_load_n(plain, __ATOMIC_RELAXED))
		return ERR_OK;
	unionfs_lock(m->fs);
	enum err e = answer_stat(m, k, &is);
	bool has_bits = !e && S_ISREG(is.st_mode) && is.st_mode & (S_ISUID | S_ISGID);
	if (!e)
		has_caps = !unionfs_xattr(m->fs, k->inode, capability, &value);
	if (!e && !has_bits && !has_caps && plain)
		__atomic_store_n(plain, true, __ATOMIC_RELAXED);
	unionfs_unlock(m->fs);
	mode_t drop = has_bits && fuse_req_ctx(req)->uid != 0 ? answer_set_ids(req, &is) : 0;
	if (drop) {
		mode.setattr.inode = k->inode;
		mode.setattr.file = file;
		mode.setattr.set_mode = true;
		mode.setattr.mode = is.st_mode & 07777 & ~drop;
		e = unionfs_step(m->fs, k->inode, &mode);
		if (!e)
			notify_attr_now(m->notify, k->nodeid);
	}
	if (!e && has_caps) {
		caps.xattr.inode = k->inode;
		caps.xattr.key = capability;
		e = unionfs_step(m->fs, k->inode, &caps);
	}
	return e;
}

/* Whether the daemon before has appended it: the file ends where the kernel expects it to then. */
static bool was_appended(struct mount *m, const struct handle *h, uint64_t end)
{
	uint64_t size = 0;

	return context_is_resent() && !size_of(m, &h->is, h->file, &size) && size == end;
}

/* Note a write.  If a version arrived just before the open, the kernel may append at the old size.
 * The data is stored at the real end, but cached in the wrong pages, which the next open drops. */
static void note_write(struct mount *m, struct handle *h, const struct unionfs_write *w)
{
	uint64_t size = 0;

	if (__atomic_exchange_n(&h->drops_pages, false, __ATOMIC_RELAXED) && w->append &&
	    !size_of(m, &h->is, h->file, &size) && size != w->off) {
		__atomic_store_n(&h->has_wrong_pages, true, __ATOMIC_RELAXED);
		nodes_data_changed(m->nodes, h->is.inode);
	}
}

void handles_write(fuse_req_t req, fuse_ino_t nodeid, const char *buf, size_t size, off_t off,
		   struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	struct handle *h = handles_of(m, fi);
	struct unionfs_write w = {.to = file_of(h),
				  .off = (uint64_t)off,
				  .data = {(const uint8_t *)buf, size},
				  .is_page = fi->writepage,
				  .program = fi->writepage ? 0 : answer_program(m)};
	(void)nodeid;

	if (batches_write(m->batches, req, h, w.off, w.data))
		return;
	if (size == 0) {
		(void)fuse_reply_write(req, 0);
		return;
	}
	if (!w.is_page &&
	    spacewait_defers(m->spacewait, req, h->is.inode, (struct span){w.off, size}))
		return;
	enum err e = handles_check_writes(h);
	if (!e)
		e = unionfs_admit_write(m->fs, &w);
	if (!e)
		e = drop_privileges(req, h);
	if (!e) {
		/* A page written back has its place; only write(2) appends. */
		w.append =
			(fi->flags & O_APPEND) && !w.is_page && !was_appended(m, h, w.off + size);
		note_write(m, h, &w);
		e = unionfs_write(m->fs, &w);
	}
	if (e)
		answer_error(req, e);
	else
		(void)fuse_reply_write(req, size);
	note_writer(m, w.to.inode);
}

void handles_ioctl(fuse_req_t req, fuse_ino_t nodeid, unsigned command, void *arg,
		   struct fuse_file_info *fi, unsigned flags, const void *in, size_t in_len,
		   size_t out_len)
{
	struct mount *m = fuse_req_userdata(req);
	const struct import_request *r = in;
	const bool is_import = command == IMPORT_IOCTL && in_len == sizeof(*r) &&
			       memchr(r->path, 0, sizeof(r->path));
	const bool is_file = !(flags & FUSE_IOCTL_DIR) && numbers_has(&m->open, fi->fh);
	const struct handle *h = is_file ? handles_of(m, fi) : NULL;
	(void)nodeid, (void)arg, (void)out_len;

	if (h && batches_ioctl(m->batches, req, h, command, (struct bytes){in, in_len}))
		return;
	if (is_import && h && h->write &&
	    !unionfs_import(m->fs, file_of(h), bytes_text(r->path), r->size))
		(void)fuse_reply_ioctl(req, 0, NULL, 0);
	else
		(void)fuse_reply_err(req, ENOSYS); /* as without this handler */
}

void handles_release(fuse_req_t req, fuse_ino_t nodeid, struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	const uint64_t number = fi->fh;
	(void)nodeid;

	if (context_is_resent() && !numbers_has(&m->open, number)) {
		answer_error(req, ERR_OK);
		return;
	}
	struct handle *h = handles_of(m, fi);
	const struct inode_id inode = h->is.inode;
	const bool wrote = h->write;
	part_reads_close(m, h);
	close_file(m, h);
	answer_error(req, ERR_OK);
	numbers_end(&m->open, number); /* nobody else has it as long as this may be repeated */
	if (wrote) {
		note_writer(m, inode);
		entries_after_write(m, inode);
	}
}

void handles_fsync(fuse_req_t req, fuse_ino_t nodeid, int datasync, struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	(void)nodeid;
	(void)datasync;
	const struct handle *h = handles_of(m, fi);
	const enum err e = handles_check_writes(h);

	answer_error(req, e ? e : unionfs_sync(m->fs, file_of(h), answer_program(m)));
}

/* What fallocate(2) does to size and contents. */
static enum err reshape(fuse_req_t req, struct handle *h, int mode, uint64_t off, uint64_t len)
{
	struct mount *m = fuse_req_userdata(req);
	const bool zeros = mode & ZEROING, grows = !(mode & FALLOC_FL_KEEP_SIZE);
	struct event ev = {
		.kind = EV_ZERO, .program = answer_program(m), .zero = {h->file, off, len, !grows}};
	uint64_t size = 0;

	enum err e = size_of(m, &h->is, h->file, &size);
	if (!e)
		e = drop_privileges(req, h);
	if (e)
		return e;
	if (!zeros && grows && off + len > size)
		return handles_truncate(req, &h->is, h->file, off + len);
	e = zeros ? unionfs_step(m->fs, h->is.inode, &ev) : ERR_OK;
	return e || (zeros && (grows || off < size)) ? e : touch(m, &h->is, h->file);
}

/* Zeros are a hole in any case.  Room is asked for before, so that a refusal changes nothing, and
 * again for what has become a hole. */
static enum err allocate(fuse_req_t req, struct handle *h, int mode, uint64_t off, uint64_t len)
{
	struct mount *m = fuse_req_userdata(req);

	enum err e =
		mode & FALLOC_FL_PUNCH_HOLE ? ERR_OK : unionfs_reserve(m->fs, file_of(h), off, len);
	if (!e)
		e = reshape(req, h, mode, off, len);
	return e || !(mode & FALLOC_FL_ZERO_RANGE) ? e
						   : unionfs_reserve(m->fs, file_of(h), off, len);
}

void handles_fallocate(fuse_req_t req, fuse_ino_t nodeid, int mode, off_t off, off_t len,
		       struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	struct handle *h = handles_of(m, fi);
	const struct span range = {(uint64_t)off, (uint64_t)len};
	(void)nodeid;

	if (!(mode & FALLOC_FL_PUNCH_HOLE) &&
	    spacewait_defers(m->spacewait, req, h->is.inode, range))
		return;
	enum err e = mode & ~(ZEROING | FALLOC_FL_KEEP_SIZE) ? fail(ERR_NOTSUP)
							     : handles_check_writes(h);
	if (!e)
		e = allocate(req, h, mode, (uint64_t)off, (uint64_t)len);
	answer_error(req, e);
}

static uint64_t block_of(uint64_t off)
{
	return off - off % HOLE_BLOCK;
}

/* The first block from *at on without a byte of data; it may lie behind the end. */
static enum err seek_empty_block(struct unionfs *fs, struct nodes_file file, uint64_t *at)
{
	for (;; *at += HOLE_BLOCK) {
		enum err e = unionfs_seek(fs, file, true, at);
		uint64_t data = *at = block_of(*at + HOLE_BLOCK - 1);
		if (!e)
			e = unionfs_seek(fs, file, false, &data);
		if (e || block_of(data) != *at)
			return e == ERR_NODATA ? ERR_OK : e;
	}
}

/* Find the next block with data, or the next hole, from the block that *at is in. */
static enum err seek_block(struct unionfs *fs, struct nodes_file file, int whence, uint64_t *at)
{
	*at = block_of(*at);
	return whence == SEEK_HOLE ? seek_empty_block(fs, file, at)
				   : unionfs_seek(fs, file, false, at);
}

static void reply_seek(fuse_req_t req, enum err e, uint64_t found, uint64_t off, uint64_t size)
{
	const uint64_t at = MAX(block_of(found), off);

	if (e == ERR_NODATA)
		(void)fuse_reply_err(req, ENXIO);
	else if (e)
		answer_error(req, e);
	else
		(void)fuse_reply_lseek(req, (off_t)MIN(at, size));
}

void handles_seek(fuse_req_t req, fuse_ino_t nodeid, off_t off, int whence,
		  struct fuse_file_info *fi)
{
	struct mount *m = fuse_req_userdata(req);
	const struct handle *h = handles_of(m, fi);
	uint64_t at = (uint64_t)off, size = 0;
	(void)nodeid;

	enum err e = size_of(m, &h->is, h->file, &size);
	if (!e && (uint64_t)off >= size)
		e = ERR_NODATA;
	/* Of stores into a mapping we hear late; lseek(2) allows to call a hole data. */
	if (nodes_others_may_map(m->nodes, h))
		at = whence == SEEK_HOLE ? UINT64_MAX : at;
	else if (!e)
		e = seek_block(m->fs, file_of(h), whence, &at);
	reply_seek(req, e, at, (uint64_t)off, size);
}

void handles_seek_version(fuse_req_t req, struct nodes_file file, uint64_t size, uint64_t off,
			  int whence)
{
	const struct mount *m = fuse_req_userdata(req);
	uint64_t at = off;
	const enum err e = off >= size ? ERR_NODATA : seek_block(m->fs, file, whence, &at);

	reply_seek(req, e, at, off, size);
}

/* The count in the reply has 32 bits, and older kernels ask for more.  The caller continues. */
#define COPY_MAX ((size_t)1 << 31)

void handles_copy(fuse_req_t req, fuse_ino_t from, off_t from_off, struct fuse_file_info *from_fi,
		  fuse_ino_t to, off_t to_off, struct fuse_file_info *to_fi, size_t len, int flags)
{
	struct mount *m = fuse_req_userdata(req);
	struct handle *h = handles_of(m, to_fi);
	struct event ev = {.kind = EV_COPY, .program = answer_program(m)};
	(void)from;
	(void)to;

	ev.copy.from = handles_of(m, from_fi)->file;
	ev.copy.from_off = (uint64_t)from_off;
	ev.copy.file = h->file;
	ev.copy.off = (uint64_t)to_off;
	ev.copy.len = MIN(len, COPY_MAX);
	enum err e = flags ? fail(ERR_INVAL) : handles_check_writes(h);
	if (!e)
		e = drop_privileges(req, h);
	if (!e)
		e = unionfs_copy(m->fs, handles_of(m, from_fi)->is.inode, h->is.inode, &ev);
	if (e)
		answer_error(req, e); /* ERR_NOTSUP: the kernel copies the bytes */
	else
		(void)fuse_reply_write(req, ev.copy.len);
}
