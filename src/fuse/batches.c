// SPDX-License-Identifier: MIT
/*
 * batches.c - create the small files of an adoption in batches
 *
 * Each file takes the steps that O_TMPFILE, write(2), utimensat(2), link(2) and close(2) would
 * cause.  So the same code decides whether it is ignored, and a crash leaves the same states.  The
 * kernel takes no part, so its work is done here:
 *
 * I1  Permissions.  The kernel has checked that the caller may create a file in the root, so it is
 *     not confined to a subdirectory or a read-only view.  It must also be the user who mounted the
 *     folder, and own and be able to write each directory.
 * I2  Caches.  The kernel has dropped its outdated entries when a request for names returns.
 * I3  Events.  The kernel raises no inotify event for these files.  A program that watches a tree
 *     lists each new directory, so a directory that has been opened gets no file from a batch.
 * I4  A batch ends with its daemon.  A request that the kernel resends after a crash finds none,
 *     and so is never executed twice.
 * I5  One request at a time uses a batch.
 */
#include "fuse/batches.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "fuse/birthtime.h"
#include "fuse/entries.h"
#include "mount/import_batch.h"
#include "os/clock.h"
#include <sys/stat.h>

/* Each write pauses while a bucket's uploads are behind, and nothing interrupts a request.  So the
 * files that remain after this time are declined. */
constexpr uint64_t CREATE_USEC = 10'000'000;

struct unnamed {
	struct nodes_file open; /* Its number is 0 if the file was declined or has its name. */
	uint64_t dir;
	char name[NAME_BYTES_MAX + 1];
};

struct batch {
	struct batch *next;
	const struct handle *carrier;
	bool is_busy; /* I5; under the mutex */
	struct wr buffer;
	uint32_t count;
	struct import_batch_inodes inodes;
	struct unnamed files[IMPORT_BATCH_FILES];
};

struct batches {
	struct mount *m;
	pthread_mutex_t mutex;
	struct batch *first;
};

/* ---- one file ---- */

/* I1 and I3 */
static enum err find_dir(struct mount *m, uint64_t ino, struct known *ret)
{
	struct stat st;

	if (answer_node(m, ino, ret))
		return fail(ERR_STALE);
	unionfs_lock(m->fs);
	const enum err e = answer_stat(m, ret, &st);

	unionfs_unlock(m->fs);
	if (e)
		return e;
	if (!S_ISDIR(st.st_mode) || st.st_ino != ino)
		return fail(ERR_NOTDIR);
	if (st.st_uid != m->uid || (st.st_mode & S_IRWXU) != S_IRWXU)
		return fail(ERR_PERM);
	if (lists_is_known(m->lists, ret->nodeid))
		return fail(ERR_BUSY);
	return ERR_OK;
}

static enum err make_unnamed(fuse_req_t req, const struct known *dir,
			     const struct import_batch_file *file, struct nodes_file *ret)
{
	uint8_t birth_value[BIRTHTIME_VALUE_BYTES];
	const struct attr_value birth = birthtime_attribute(file->birth_ns, birth_value);
	const struct make what = {.type = TYPE_FILE,
				  .mode = file->mode,
				  .unnamed = true,
				  .attrs = &birth,
				  .attrs_count = file->birth_ns ? 1 : 0};
	struct event ev = {.kind = EV_MAKE, .make = {.what = what, .open = true, .write = true}};
	char unseen[UNIONFS_UNUSED_NAME_TEXT];

	unionfs_unused_name(unseen);
	const enum err e = entries_make(req, dir->nodeid, unseen, &ev, &(struct answer_made){});

	*ret = (struct nodes_file){ev.make.inode, ev.make.file};
	return e;
}

static enum err write_contents(struct mount *m, struct nodes_file to,
			       const struct import_batch_file *file)
{
	const struct unionfs_write w = {
		.to = to, .data = file->contents, .program = answer_program(m)};

	/* Its name would move it to the ignored tree, and only link(2) does that. */
	if (unionfs_is_shared(m->fs, to.inode) &&
	    unionfs_import(m->fs, to, file->path, file->contents.len) == ERR_NOTSUP)
		return fail(ERR_XDEV);
	if (!file->contents.len)
		return ERR_OK;
	const enum err e = unionfs_admit_write(m->fs, &w);

	return e ? e : unionfs_write(m->fs, &w);
}

static enum err set_times(struct mount *m, struct nodes_file of,
			  const struct import_batch_file *file)
{
	struct event modified = {.kind = EV_SETATTR,
				 .setattr = {.inode = of.inode,
					     .file = of.file,
					     .set_mtime = true,
					     .mtime_ns = file->mtime_ns}};
	struct event accessed = {.kind = EV_ACCESS, .access = {of.inode, true, file->atime_ns, 0}};
	const enum err e = unionfs_step(m->fs, of.inode, &modified);

	return e ? e : unionfs_step(m->fs, of.inode, &accessed);
}

/* Read a file back from the store, and compare it with what the caller has read. */
static enum err verify(struct mount *m, struct nodes_file copy,
		       const struct import_batch_file *file, uint8_t *scratch)
{
	const struct unionfs_read all = {.len = (uint32_t)file->contents.len, .polite = true};
	uint32_t len = 0;
	struct stat st;
	enum err e = all.len ? unionfs_read(m->fs, copy, all, scratch, &len) : ERR_OK;

	if (e)
		return e;
	if (len != all.len || hash_xxh((struct bytes){scratch, len}, 0) != file->checksum)
		return fail(ERR_DAMAGED);
	unionfs_lock(m->fs);
	e = answer_stat(m, &(struct known){ids_ino(copy.inode), copy.inode}, &st);
	unionfs_unlock(m->fs);
	if (e)
		return e;
	if (st.st_mode != (S_IFREG | file->mode))
		return fail(ERR_PERM);
	if (st.st_uid != file->uid || st.st_gid != file->gid)
		return fail(ERR_PERM);
	return ERR_OK;
}

/* The caller closes ret->open, also after an error. */
static enum err create_file(fuse_req_t req, const struct import_batch_file *file, uint8_t *scratch,
			    struct unnamed *ret)
{
	struct mount *m = fuse_req_userdata(req);
	const struct bytes name = import_batch_name(file);
	struct known dir;

	assert(name.len < sizeof(ret->name));
	*ret = (struct unnamed){.dir = file->dir};
	memcpy(ret->name, name.at, name.len);
	enum err e = find_dir(m, file->dir, &dir);

	if (e)
		return e;
	e = make_unnamed(req, &dir, file, &ret->open);
	if (e)
		return e;
	e = write_contents(m, ret->open, file);
	if (e)
		return e;
	e = set_times(m, ret->open, file);
	return e ? e : verify(m, ret->open, file, scratch);
}

static void close_file(struct mount *m, struct unnamed *file)
{
	if (file->open.file)
		unionfs_release(m->fs, file->open, true);
	file->open.file = 0;
}

static enum err name_file(struct mount *m, struct unnamed *file)
{
	const struct bytes name = bytes_text(file->name);
	struct known dir;

	if (!file->open.file)
		return fail(ERR_NOENT);
	enum err e = find_dir(m, file->dir, &dir);

	if (e)
		return e;
	e = entries_link_unnamed(m, &dir, name, file->open.inode);
	if (e)
		return e;
	lists_changed(m->lists, dir.nodeid); /* I2 */
	(void)nodes_name_due(m->nodes, dir.inode, name, true);
	close_file(m, file);
	entries_after_write(m, file->open.inode);
	return ERR_OK;
}

/* ---- the list of batches ---- */

struct batches *batches_new(struct mount *m)
{
	struct batches *all = calloc(1, sizeof(*all));

	if (!all)
		return nullptr;
	all->m = m;
	(void)pthread_mutex_init(&all->mutex, nullptr);
	return all;
}

/* Return the pointer to a carrier's batch, or to the end of the list.  This needs the mutex. */
static struct batch **find(struct batches *all, const struct handle *carrier)
{
	struct batch **link = &all->first;

	while (*link && (*link)->carrier != carrier)
		link = &(*link)->next;
	return link;
}

/* Reserve a carrier's batch until put().  Returns ERR_NOENT or ERR_BUSY (I5). */
static enum err take(struct batches *all, const struct handle *carrier, struct batch **ret)
{
	(void)pthread_mutex_lock(&all->mutex);
	struct batch *b = *find(all, carrier);
	const enum err e = !b ? ERR_NOENT : b->is_busy ? ERR_BUSY : ERR_OK;

	if (!e)
		b->is_busy = true;
	(void)pthread_mutex_unlock(&all->mutex);
	*ret = b;
	return e;
}

/* Call this before the reply, after which the carrier may be released. */
static void put(struct batches *all, struct batch *b)
{
	(void)pthread_mutex_lock(&all->mutex);
	b->is_busy = false;
	(void)pthread_mutex_unlock(&all->mutex);
}

static void end_batch(struct batches *all, const struct handle *h)
{
	(void)pthread_mutex_lock(&all->mutex);
	struct batch **link = find(all, h), *b = *link;

	if (b)
		*link = b->next;
	(void)pthread_mutex_unlock(&all->mutex);
	if (!b)
		return;
	assert(!b->is_busy); /* The kernel releases a file after its last request. */
	for (uint32_t i = 0; i < b->count; i++)
		close_file(all->m, &b->files[i]);
	wr_fini(&b->buffer);
	free(b);
}

void batches_release(struct batches *all, const struct handle *h)
{
	if (h->is_unnamed_in_root)
		end_batch(all, h);
}

void batches_stop(struct batches *all)
{
	while (all && all->first) /* I4 */
		end_batch(all, all->first->carrier);
}

void batches_free(struct batches *all)
{
	if (!all)
		return;
	assert(!all->first);
	(void)pthread_mutex_destroy(&all->mutex);
	free(all);
}

/* ---- requests ---- */

static enum err begin(struct batches *all, fuse_req_t req, const struct handle *h)
{
	if (!h->write || !h->is_unnamed_in_root) /* I1 */
		return fail(ERR_PERM);
	if (fuse_req_ctx(req)->uid != all->m->uid) /* I1 */
		return fail(ERR_PERM);
	if (all->m->acl) /* An inherited list would replace the attribute with the creation time. */
		return fail(ERR_NOTSUP);
	struct batch *b = calloc(1, sizeof(*b));

	if (!b)
		return fail(ERR_NOMEM);
	b->carrier = h;
	(void)pthread_mutex_lock(&all->mutex);
	struct batch **link = find(all, h);
	const bool is_new = !*link;

	if (is_new)
		*link = b;
	(void)pthread_mutex_unlock(&all->mutex);
	if (is_new)
		return ERR_OK;
	free(b);
	return fail(ERR_EXIST);
}

/* Let a request run that needs the mount for itself, and let ignored entries follow renames, as
 * happens between two requests. */
static void yield(struct mount *m)
{
	const enum context_lock_mode had = context_lock(&m->turns, CONTEXT_UNLOCKED);

	unionfs_catch_up(m->fs);
	(void)context_lock(&m->turns, had);
}

static enum err create_files(fuse_req_t req, struct batch *b)
{
	struct mount *m = fuse_req_userdata(req);
	auto_free uint8_t *scratch = malloc(IMPORT_BATCH_FILE_BYTES);
	struct rd r = rd_of(wr_view(&b->buffer));
	const uint64_t deadline = clock_usec() + CREATE_USEC;

	if (!scratch)
		return fail(ERR_NOMEM);
	for (struct import_batch_file file; rd_left(&r); b->count++) {
		if (b->count == IMPORT_BATCH_FILES || !import_batch_decode(&r, &file))
			return fail(ERR_INVAL); /* NOLINT(clang-analyzer-unix.Malloc): auto_free */
		struct unnamed *made = &b->files[b->count];

		if (clock_usec() > deadline || create_file(req, &file, scratch, made))
			close_file(m, made);
		else
			b->inodes.numbers[b->count] = ids_ino(made->open.inode);
		yield(m);
	}
	return ERR_OK; /* NOLINT(clang-analyzer-unix.Malloc): auto_free */
}

static void answer_create(struct batches *all, fuse_req_t req, struct batch *b)
{
	const enum err e = create_files(req, b);
	const struct import_batch_inodes inodes = b->inodes;

	wr_reset(&b->buffer);
	put(all, b);
	if (e)
		answer_error(req, e);
	else
		(void)fuse_reply_ioctl(req, 0, &inodes, sizeof(inodes));
}

static void answer_names(struct batches *all, fuse_req_t req, struct batch *b, struct bytes in)
{
	struct mount *m = all->m;
	struct import_batch_range range = {};
	uint32_t named = 0;

	if (in.len == sizeof(range))
		memcpy(&range, in.at, sizeof(range));
	const uint64_t end = MIN((uint64_t)range.first + range.count, b->count);

	for (uint32_t i = range.first; i < end && !name_file(m, &b->files[i]); i++) {
		named++;
		yield(m);
	}
	put(all, b);
	/* I2.  An invalidation waits for the lookups in its directory, which need the lock. */
	const enum context_lock_mode had = context_lock(&m->turns, CONTEXT_UNLOCKED);

	notify_kick(m->notify);
	notify_wait(m->notify);
	(void)context_lock(&m->turns, had);
	(void)fuse_reply_ioctl(req, (int)named, nullptr, 0);
}

bool batches_ioctl(struct batches *all, fuse_req_t req, const struct handle *h, unsigned command,
		   struct bytes in)
{
	struct batch *b;

	if (command != IMPORT_BATCH_BEGIN && command != IMPORT_BATCH_CREATE &&
	    command != IMPORT_BATCH_NAME)
		return false;
	const enum err e = command == IMPORT_BATCH_BEGIN ? begin(all, req, h) : take(all, h, &b);

	if (e)
		answer_error(req, e);
	else if (command == IMPORT_BATCH_BEGIN)
		(void)fuse_reply_ioctl(req, 0, nullptr, 0);
	else if (command == IMPORT_BATCH_CREATE)
		answer_create(all, req, b);
	else
		answer_names(all, req, b, in);
	return true;
}

static enum err append(struct wr *buffer, uint64_t off, struct bytes data)
{
	if (off != buffer->len || data.len > IMPORT_BATCH_BYTES - off)
		return fail(ERR_INVAL);
	wr_bytes(buffer, data);
	return buffer->bad ? fail(ERR_NOMEM) : ERR_OK;
}

bool batches_write(struct batches *all, fuse_req_t req, const struct handle *h, uint64_t off,
		   struct bytes data)
{
	struct batch *b;
	enum err e = h->is_unnamed_in_root ? take(all, h, &b) : ERR_NOENT;

	if (e == ERR_NOENT)
		return false;
	if (!e) {
		e = append(&b->buffer, off, data);
		put(all, b);
	}
	if (e)
		answer_error(req, e);
	else
		(void)fuse_reply_write(req, data.len);
	return true;
}
