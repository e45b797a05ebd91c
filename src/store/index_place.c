// SPDX-License-Identifier: MIT
/*
 * index_place.c - keep a store's index on another disk
 *
 * The index decides which blocks are deleted, and either disk may be restored without the other.
 * Each commit of an external index therefore has a random stamp.  The store's own index/data.mdb is
 * then a stub with the two stamps that the store accepts.  A commit takes four durable steps:
 *
 *	journal and packs --> stub (old, new) --> index (new) --> stub (new, new)
 *
 * I1  a store that accepts a stamp has all that the commit with this stamp refers to
 * I2  a flush returns, and blocks are freed, only when the store accepts no earlier commit
 * I3  whatever replaces or deletes the store's index also revokes the external one.  This includes
 *     older releases, which take the stub for a damaged index.
 */
#include "store/index_place.h"
#include "base/cleanup.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "os/report.h"
#include "store/run_files.h"
#include "store/shelf.h"
#include "store/suspect.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define PLACE_FILE "index.place"
#define DATA_FILE "data.mdb"
#define COPY_FILE DATA_FILE ".new"
#define DIR_PREFIX "/peerfs-index-"
#define STUB_LEN 16

/* The daemon can write PLACE_FILE.  The prefix keeps it from widening its sandbox that way. */
bool index_place_parse(struct bytes text, char dir[PATHS_MAX])
{
	if (!text.len || text.len >= PATHS_MAX)
		return false;
	memcpy(dir, text.at, text.len);
	dir[text.len] = 0;
	return dir[0] == '/' && bytes_prefix(bytes_text(strrchr(dir, '/')), bytes_text(DIR_PREFIX));
}

bool index_place_get(const char *store, char dir[PATHS_MAX])
{
	auto_fd top = aside_open_dir(store, ".");
	auto_free char *text = NULL;
	size_t len;

	return top >= 0 && !fdio_slurp(top, PLACE_FILE, PATHS_MAX - 1, &text, &len) &&
	       index_place_parse(bytes_text(text), dir);
}

static bool read_stub(const char *store, uint8_t ret[STUB_LEN])
{
	struct aside_path path;
	auto_fd fd = open(aside_join(&path, store, "index/" DATA_FILE), O_RDONLY | O_CLOEXEC);
	uint64_t size;

	if (fd < 0 || fdio_size(fd, &size))
		return false;
	if (size != STUB_LEN) /* The store has an index of its own (I3). */
		return false;
	return !fdio_read(fd, ret, STUB_LEN, 0);
}

static bool is_external(const char *store, char dir[PATHS_MAX])
{
	return index_place_get(store, dir) && read_stub(store, (uint8_t[STUB_LEN]){0});
}

int index_place_open_dir(const char *store)
{
	char dir[PATHS_MAX];

	return is_external(store, dir) ? aside_open_dir(dir, ".") : aside_open_dir(store, "index");
}

bool index_place_has_files(const char *dir)
{
	auto_fd fd = aside_open_dir(dir, ".");

	return aside_has(dir, DATA_FILE) || run_files_bytes(fd) > 0;
}

bool index_place_file(const char *store, struct aside_path *ret)
{
	char dir[PATHS_MAX];
	const bool external = is_external(store, dir);

	(void)aside_join(ret, external ? dir : store, external ? DATA_FILE : "index/" DATA_FILE);
	return external;
}

/* Open and lock the directory, which the copies of a store share.  Returns -1 on failure. */
static int lock_dir(const char *dir)
{
	auto_fd fd = aside_open_dir(dir, ".");

	return fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0 ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, 0);
}

/* Return the size of the index in a directory, or 0 after index_mark_outdated(). */
static uint64_t usable_bytes(int dir)
{
	struct stat st;

	if (fstatat(dir, DATA_FILE, &st, 0) < 0)
		return 0;
	const bool is_outdated = st.st_mode & S_ISVTX;

	return is_outdated ? 0 : (uint64_t)st.st_size;
}

static bool is_writable(int dir, uint64_t bytes)
{
	struct statvfs disk;

	if (fstatvfs(dir, &disk) < 0)
		return false;
	if ((uint64_t)disk.f_bavail * disk.f_frsize < bytes + INDEX_PLACE_SPARE)
		return false;
	if (fdio_replace(dir, COPY_FILE, bytes_text("probe"), 0600)) /* read-only, or failing */
		return false;
	return unlinkat(dir, COPY_FILE, 0) == 0;
}

static enum err copy_index(int from, int to)
{
	(void)unlinkat(to, COPY_FILE, 0);
	enum err e = run_files_copy(from, to); /* before the file that lists them */

	if (!e)
		e = aside_copy_file(from, DATA_FILE, to, COPY_FILE);
	if (!e && (renameat(to, COPY_FILE, to, DATA_FILE) < 0 || dirsync_fd(to) < 0))
		e = report_sys("move the index", NULL);
	(void)unlinkat(to, COPY_FILE, 0);
	if (e)
		(void)run_files_remove(to, NULL, 0);
	return e;
}

static void remove_files(int dir)
{
	(void)unlinkat(dir, DATA_FILE, 0);
	(void)unlinkat(dir, COPY_FILE, 0);
	(void)run_files_remove(dir, NULL, 0);
}

/* ---- stamps ---- */

uint64_t index_place_new_stamp(void)
{
	uint8_t seed[32];

	rand_seed(seed);
	return bytes_get_u64(seed) | 1;
}

struct stamping {
	const char *dir;
	uint64_t stamp;
};

static void call_shelf(void *arg)
{
	struct stamping *s = arg;

	s->stamp = shelf_stamp_file(s->dir, s->stamp);
}

/* Call shelf_stamp_file(), which a damaged file may crash. */
static uint64_t stamp_file(const char *dir, uint64_t stamp)
{
	struct stamping s = {dir, stamp};
	struct aside_path path;

	suspect_init();
	return suspect_try(aside_join(&path, dir, DATA_FILE), call_shelf, &s) ? s.stamp : 0;
}

/* Return the stamp of the index in a locked directory if the store accepts it, or else 0. */
static uint64_t accepted_stamp(const char *store, const char *dir, int lock)
{
	uint8_t stub[STUB_LEN];

	if (!read_stub(store, stub) || !usable_bytes(lock))
		return 0;
	const uint64_t stamp = stamp_file(dir, 0);

	return stamp == bytes_get_u64(stub) || stamp == bytes_get_u64(stub + 8) ? stamp : 0;
}

static struct bytes encode_stub(uint8_t stub[STUB_LEN], uint64_t stamp, uint64_t next)
{
	bytes_put_u64(stub, stamp);
	bytes_put_u64(stub + 8, next);
	return (struct bytes){stub, STUB_LEN};
}

/* The stub is overwritten, which takes no space.  A torn one only causes a rebuild. */
enum err index_place_accept(struct index_place *p, uint64_t next)
{
	uint8_t stub[STUB_LEN];

	assert(p->stamp != 0 && next != 0); /* The store could not tell 0 from a missing stamp. */
	if (p->is_confirmed && next == p->stamp)
		return ERR_OK;
	(void)encode_stub(stub, p->stamp, next);
	enum err e = fdio_write(p->stub_fd, &(struct iovec){stub, STUB_LEN}, 1, 0);

	if (!e && fdatasync(p->stub_fd) < 0)
		e = fail(fdio_errno(errno));
	p->is_confirmed = !e && next == p->stamp;
	return e;
}

const char *index_place_verified_file(const char *store, struct aside_path *ret)
{
	char dir[PATHS_MAX];

	if (!index_place_file(store, ret) || !index_place_get(store, dir))
		return ret->text;
	auto_fd lock = lock_dir(dir);

	return accepted_stamp(store, dir, lock) ? ret->text : "";
}

/* ---- moving ---- */

enum err index_place_recall(const char *store)
{
	char dir[PATHS_MAX];

	if (!index_place_get(store, dir))
		return ERR_OK;
	auto_fd local = aside_open_dir(store, "index");
	auto_fd lock = lock_dir(dir);
	const enum err e = accepted_stamp(store, dir, lock) ? copy_index(lock, local) : ERR_OK;

	if (e)
		return e;
	remove_files(lock); /* a later purge would not reach them */
	if (!is_external(store, dir)) /* No stub is left. */
		return ERR_OK;
	if (unlinkat(local, DATA_FILE, 0) < 0 || dirsync_fd(local) < 0)
		return report_sys("remove the index of", store); /* I3 */
	return ERR_OK;
}

/* Replace the external index by the store's own, if it has one, and leave a stub. */
static bool move_out(struct index_place *p, int local)
{
	const uint64_t bytes = usable_bytes(local);
	const bool has_stub = bytes == STUB_LEN;
	uint8_t stub[STUB_LEN];

	assert(p->stamp == 0); /* An index that the store accepts is never deleted here. */
	p->stamp = index_place_new_stamp();
	if (unlinkat(p->lock_fd, DATA_FILE, 0) < 0 && errno != ENOENT)
		return false;
	if (run_files_remove(p->lock_fd, NULL, 0))
		return false;
	if (!is_writable(p->lock_fd, bytes + run_files_bytes(local)))
		return false;
	fdio_overwrite_in_place(p->lock_fd);
	fdio_overwrite_in_place(local);
	if (has_stub) {
		report(REPORT_WARN, "the index in %s does not match its store; rebuilding it",
		       p->dir);
		return true;
	}
	if (bytes > 0) { /* The stub replaces the index only after its copy is complete. */
		if (copy_index(local, p->lock_fd))
			return false;
		if (!stamp_file(p->dir, p->stamp))
			return false;
	}
	return !fdio_replace(local, DATA_FILE, encode_stub(stub, p->stamp, p->stamp), 0600);
}

/* Make the chosen directory ready for use.  Returns false if the index must stay in the store. */
static bool prepare(struct index_place *p, int local)
{
	const bool is_accepted = p->stamp != 0;

	return is_accepted ? is_writable(p->lock_fd, 0) : move_out(p, local);
}

struct index_place *index_place_open(const char *store)
{
	struct index_place place = {.stub_fd = -1};
	struct aside_path path;

	if (!index_place_get(store, place.dir))
		return NULL;
	(void)dirsync_mkdir(aside_join(&path, store, "index"), 0700);
	auto_fd local = aside_open_dir(store, "index");
	struct index_place *p = malloc(sizeof(*p));

	place.lock_fd = lock_dir(place.dir);
	place.stamp = accepted_stamp(store, place.dir, place.lock_fd);
	if (p && prepare(&place, local))
		place.stub_fd = openat(local, DATA_FILE, O_WRONLY | O_CLOEXEC);
	if (place.stub_fd >= 0) {
		(void)run_files_remove(local, NULL, 0); /* a later purge would not reach them */
		*p = place;
		return p;
	}
	free(p);
	fdio_cleanup(&place.lock_fd);
	report(REPORT_WARN,
	       "%s is missing, full, unwritable or in use, so the index is kept in %s. Run: peerfs "
	       "doctor",
	       place.dir, store);
	(void)!index_place_recall(store); /* a remaining stub counts as a damaged index */
	return NULL;
}

void index_place_close(struct index_place *p)
{
	if (!p)
		return;
	fdio_cleanup(&p->stub_fd);
	fdio_cleanup(&p->lock_fd);
	free(p);
}

void index_place_remove(const char *dir)
{
	auto_fd lock = lock_dir(dir);

	if (lock < 0)
		return;
	remove_files(lock);
	(void)rmdir(dir); /* a confined daemon may not */
}

enum err index_place_set(const char *store, const char *parent)
{
	auto_fd top = aside_open_dir(store, ".");
	char dir[PATHS_MAX], old[PATHS_MAX];

	if (parent && snprintf(dir, sizeof(dir), "%s" DIR_PREFIX "XXXXXX", parent) >= PATHS_MAX)
		return fail(ERR_NAMETOOLONG);
	enum err e = index_place_recall(store);

	if (e)
		return e;
	if (index_place_get(store, old))
		index_place_remove(old);
	if ((unlinkat(top, PLACE_FILE, 0) < 0 && errno != ENOENT) || dirsync_fd(top) < 0)
		return report_sys("remove", PLACE_FILE);
	if (!parent)
		return ERR_OK;
	auto_fd above = aside_open_dir(parent, ".");

	if (!mkdtemp(dir) || dirsync_fd(above) < 0)
		return report_sys("create a directory in", parent);
	e = fdio_replace(top, PLACE_FILE, bytes_text(dir), 0600);
	struct index_place *p = e ? NULL : index_place_open(store);

	if (!p)
		return e ? e : fail(ERR_IO);
	index_place_close(p);
	return ERR_OK;
}
