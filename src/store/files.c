// SPDX-License-Identifier: MIT
/*
 * files.c - open, lock and sync one folder's store; local.db; the parts behind one door
 *
 * The parts (journal, data log, packs) share one flag, broken: once a write or fsync has failed
 * nobody knows what is on the disk, so nothing is appended any more until the next start, which
 * reads what is there.  A full disk is not such a failure: what was written in part is taken back.
 *
 * I1  whoever has a struct files holds the lock of STORE/lock
 * I2  a store of a newer version is not touched: local.db is read before anything is opened
 *     for writing
 * I3  a draining store uses no names: a restore keeps the directories, and fills them with its own
 *     files
 */
#include "store/files.h"
#include "base/rd.h"
#include "os/clock.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/paths.h"
#include "os/quota.h"
#include "store/aside.h"
#include "store/datalog.h"
#include "store/journal.h"
#include "store/packs.h"
#include "store/partial_upload.h"
#include "store/plaindir.h"
#include "store/size_record.h"
#include "store/storefs.h"
#include "store/writeback.h"
#include <fcntl.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>

#define LOCAL_BYTES_MAX 65536
#define DROP_WAIT_USEC 1000000 /* a hard disk takes a window in half of that */
#define DROP_PAUSE_USEC 50000 /* a writer that is slower would not fill its window in time */

struct files {
	int dirfd, lock_fd;
	int data_fd, packs_fd; /* directories, which the data log and the packs own */
	int drafts_fd; /* files_look_apart() */
	bool look; /* nothing is written */
	bool in_pool;
	bool on_btrfs; /* whose free space changes only at write-back and at a commit */
	atomic_bool broken;
	_Atomic uint64_t size_limit; /* files_limit_to_store(), in bytes; or 0 */
	struct { /* for files_data_await_drop() */
		pthread_mutex_t mutex;
		pthread_cond_t has_ended;
		uint64_t begun, ended; /* counts */
		uint64_t expected_usec; /* a writer is filling a window until then */
	} drops;
	pthread_mutex_t sync_lock;
	pthread_mutex_t local_lock;
	struct local_db local;
	struct journal *journal;
	struct datalog *data;
	struct packs *packs;
	struct plaindir *plain;
	struct reserve *reserve;
	struct wr deferred; /* under the node's lock: frames to be written, each behind a length u32
			     */
	_Atomic uint64_t deferred_end; /* the journal's end with them */
};

static enum err write_local(int dirfd, const struct local_db *l)
{
	struct wr w = {0};
	enum err e;

	local_db_encode(&w, l);
	e = w.bad ? fail(ERR_NOMEM) : fdio_replace(dirfd, "local.db", wr_view(&w), 0600);
	wr_fini(&w);
	return e;
}

static enum err read_local(int dirfd, struct local_db *ret)
{
	char *p;
	size_t len;
	enum err e = fdio_slurp(dirfd, "local.db", LOCAL_BYTES_MAX, &p, &len);

	if (e)
		return e == ERR_TOOBIG ? fail(ERR_DAMAGED) : e;
	e = local_db_decode((struct bytes){(const uint8_t *)p, len}, ret);
	free(p);
	return e == ERR_MALFORMED ? fail(ERR_DAMAGED) : e;
}

enum err files_read_local(const char *store, struct local_db *ret)
{
	auto_fd dir = aside_open_dir(store, ".");
	enum err e = dir < 0 ? fail(fdio_errno(errno)) : read_local(dir, ret);
	char *p;
	size_t len;

	if (e != ERR_VERSION || fdio_slurp(dir, "local.db", LOCAL_BYTES_MAX, &p, &len))
		return e;
	/* If the checksum fits the present version, no newer program has written the file. */
	if (len > 2 * sizeof(uint32_t))
		memcpy(p + sizeof(uint32_t), (uint8_t[sizeof(uint32_t)]){STORE_VERSION},
		       sizeof(uint32_t));
	if (!local_db_decode((struct bytes){(const uint8_t *)p, len}, ret))
		e = fail(ERR_DAMAGED);
	free(p);
	return e;
}

static enum err make_file(int dirfd, const char *name)
{
	auto_fd fd = openat(dirfd, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return report_sys("create", name);
	fdio_overwrite_in_place(fd);
	return ERR_OK;
}

static enum err make_dir(int dirfd, const char *name)
{
	return mkdirat(dirfd, name, 0700) < 0 && errno != EEXIST
		       ? report_sys("create the directory", name)
		       : ERR_OK;
}

/* local.db comes last: a store without one was never finished, and is finished by the next try. */
enum err files_create(const char *store, const struct local_db *l)
{
	if (mkdir(store, 0700) < 0 && errno != EEXIST)
		return report_sys("create the directory", store);
	auto_fd dirfd = open(store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dirfd < 0)
		return report_sys("open the directory", store);
	if (faccessat(dirfd, "local.db", F_OK, 0) == 0)
		return fail(ERR_EXIST);
	enum err e = make_dir(dirfd, "data");
	if (!e)
		e = make_dir(dirfd, "packs");
	if (!e)
		e = make_file(dirfd, "lock");
	if (!e)
		e = make_file(dirfd, "journal");
	if (!e)
		e = make_file(dirfd, FILES_NESTED_RULES);
	if (!e)
		e = write_local(dirfd, l);
	if (!e && dirsync_parent(store) < 0)
		e = report_sys("flush the parent directory of", store);
	return e;
}

static const char *const entries[] = {
	"local.db", "local.db.new", "journal", "data", "packs", "index", "reserve", "lock",
	FILES_RULES, "rules.new", FILES_PRIVATE, FILES_PRIVATE_NEW, "seen", "removal",
	"removal.new", "cards", "cards.new", JOURNAL_NEW, SEGMENTS_DIR, PLAINDIR_NAME,
	/* NOLINTNEXTLINE(bugprone-suspicious-missing-comma) */
	FILES_BUCKET, FILES_BUCKET ".new", FILES_S3, ASIDE_DIR, ASIDE_NEW, ASIDE_DONE,
	FILES_INDEX_NEW, STOREFS_POOL, "index.place", "index.place.new", SIZE_RECORD_FILE,
	FILES_NESTED_RULES, "nested-rules.new", FILES_SEALING_SALT, "sealing-salt.new",
	"unlocked-copies", "unlocked-copies.new", "sealing-pins", "sealing-pins.new",
	"pending-writers", "pending-writers.new", PARTIAL_UPLOAD_DIR};

bool files_is_entry(const char *name)
{
	for (size_t k = 0; k < ARRAY_LEN(entries); k++)
		if (strcmp(name, entries[k]) == 0)
			return true;
	return false;
}

bool files_are_in(const char *store)
{
	char path[PATHS_MAX + 16];

	/* Each upload to an unmounted folder asks for its ignored store, which rarely exists. */
	if (access(store, F_OK) < 0 && errno == ENOENT)
		return false;
	for (size_t k = 0; k < ARRAY_LEN(entries); k++) {
		(void)snprintf(path, sizeof(path), "%s/%s", store, entries[k]);
		if (access(path, F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR))
			return true;
	}
	return false;
}

/* It may be a link, a disk's root, or a place that a confined daemon cannot make again. */
enum err files_remove(const char *store)
{
	auto_fd dir = aside_open_dir(store, ".");
	char path[PATHS_MAX + 16];

	storefs_forget_disks(dir);
	for (size_t k = 0; k < ARRAY_LEN(entries); k++) {
		(void)snprintf(path, sizeof(path), "%s/%s", store, entries[k]);
		paths_remove(path);
	}
	/* Otherwise a power cut could bring back a store that nothing refers to. */
	if (dir >= 0 && dirsync_fd(dir) < 0)
		return report_sys("flush", store);
	(void)rmdir(store);
	return ERR_OK;
}

enum err files_lock(const char *store, bool look, int *ret)
{
	const bool is_shared = look && !aside_has(store, ASIDE_DONE);
	struct flock all = {.l_type = is_shared ? F_RDLCK : F_WRLCK, .l_whence = SEEK_SET};
	auto_fd dir = aside_open_dir(store, ".");

	*ret = -1;
	if (!storefs_has_all_disks(dir)) {
		report(REPORT_ERROR, "cannot use %s: a disk of its pool is missing", store);
		return fail(ERR_IO);
	}
	*ret = openat(dir, "lock", (is_shared ? O_RDONLY : O_RDWR | O_CREAT) | O_CLOEXEC, 0600);
	if (*ret < 0) /* backup programs may leave lock files out */
		return is_shared && errno == ENOENT
			       ? ERR_OK
			       : report_sys("open the lock file of the store", NULL);
	if (fcntl(*ret, F_OFD_SETLK, &all) == 0)
		return is_shared ? ERR_OK : aside_finish(store);
	if (errno == EAGAIN || errno == EACCES)
		return fail(ERR_BUSY);
	return report_sys("lock the store", NULL);
}

/* A folder of the store, opened; one that is missing was lost. */
static enum err open_dir(int dirfd, const char *name, int *ret)
{
	*ret = openat(dirfd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*ret >= 0)
		return ERR_OK;
	enum err e = report_sys("open the directory", name);
	return e == ERR_NOENT ? fail(ERR_DAMAGED) : e;
}

static enum err open_parts(struct files *f)
{
	enum err e = journal_open(f->dirfd, f->look, &f->broken, &f->journal);

	if (!e)
		e = open_dir(f->dirfd, "data", &f->data_fd);
	if (!e)
		e = datalog_open(f->data_fd, DATA_SEGMENT_BYTES, &f->broken, &f->data);
	if (!e)
		e = open_dir(f->dirfd, "packs", &f->packs_fd);
	if (!e)
		e = packs_open(f->packs_fd, PACK_SEGMENT_BYTES, f->look, &f->broken, &f->packs);
	if (!e && !f->look)
		packs_open_record(f->packs, f->dirfd);
	return e ? e : plaindir_open(f->dirfd, &f->broken, &f->plain);
}

static bool is_btrfs(int fd)
{
	struct statfs fs;

	return fstatfs(fd, &fs) == 0 && (uint32_t)fs.f_type == BTRFS_SUPER_MAGIC;
}

static struct files *files_new(const char *store, bool look)
{
	struct files *f = calloc(1, sizeof(*f));

	if (!f)
		return NULL;
	f->lock_fd = f->drafts_fd = -1;
	f->look = look;
	(void)pthread_mutex_init(&f->drops.mutex, NULL);
	clock_cond_init(&f->drops.has_ended);
	(void)pthread_mutex_init(&f->sync_lock, NULL);
	(void)pthread_mutex_init(&f->local_lock, NULL);
	f->dirfd = open(store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return f;
}

static enum err open_store(const char *store, bool look, struct files **ret)
{
	struct files *f = files_new(store, look);

	if (!f)
		return fail(ERR_NOMEM);
	enum err e = f->dirfd < 0 ? fail(fdio_errno(errno)) : ERR_OK;
	if (!e)
		e = read_local(f->dirfd, &f->local); /* I2 */
	if (!e)
		e = files_lock(store, look, &f->lock_fd);
	if (!e)
		e = read_local(f->dirfd, &f->local); /* its last owner may just have replaced it */
	if (!e)
		e = open_parts(f);
	if (!e && !look)
		e = journal_watch(f->journal, store);
	f->reserve = reserve_open(f->dirfd);
	if (!e && !f->reserve)
		e = fail(ERR_NOMEM);
	if (e) {
		files_close(f);
		return e;
	}
	f->in_pool = storefs_is_pool(f->dirfd);
	f->on_btrfs = is_btrfs(f->dirfd);
	files_reserve_resize(f);
	*ret = f;
	return ERR_OK;
}

enum err files_open(const char *store, struct files **ret)
{
	return open_store(store, false, ret);
}

enum err files_look(const char *store, struct files **ret)
{
	return open_store(store, true, ret);
}

/* A directory that is missing is replaced by one without numbered files. */
static int open_or_empty(const char *dir, const char *name)
{
	return aside_open_dir(dir, aside_has(dir, name) ? name : ".");
}

enum err files_look_apart(const char *packs, const char *drafts, const char *journal,
			  const struct local_db *local, struct files **ret)
{
	struct files *f = files_new(journal, true);

	if (!f)
		return fail(ERR_NOMEM);
	f->local = *local;
	f->drafts_fd = aside_open_dir(drafts, ".");
	f->reserve = reserve_open(f->dirfd);
	enum err e = f->reserve ? journal_open(f->dirfd, true, &f->broken, &f->journal)
				: fail(ERR_NOMEM);

	if (!e)
		e = datalog_open(open_or_empty(drafts, "data"), DATA_SEGMENT_BYTES, &f->broken,
				 &f->data);
	if (!e)
		e = packs_open(open_or_empty(packs, "packs"), PACK_SEGMENT_BYTES, true, &f->broken,
			       &f->packs);
	if (!e)
		e = plaindir_open(f->drafts_fd, &f->broken, &f->plain);
	if (e)
		files_close(f);
	else
		*ret = f;
	return e;
}

static enum err skip_payload(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	(void)arg, (void)at, (void)payload, (void)next;
	return ERR_OK;
}

enum err files_check_journal(const char *store, uint64_t end)
{
	auto_fd dir = aside_open_dir(store, ".");
	struct journal *journal;
	atomic_bool broken = false;
	enum err e = journal_open(dir, true, &broken, &journal);

	if (e)
		return e;
	journal_bypass_cache(journal);
	e = journal_end(journal) < end ? fail(ERR_DAMAGED)
				       : journal_scan(journal, 0, end, skip_payload, NULL);
	journal_close(journal);
	return e;
}

enum err files_redo_writes(struct files *f, uint64_t journal, uint64_t pack)
{
	if (f->look)
		return ERR_OK;
	enum err e = journal < journal_end(f->journal) ? datalog_redo_writes(f->data) : ERR_OK;

	if (!e)
		e = packs_redo_writes(f->packs, pack);
	return e ? e : journal_redo_writes(f->journal, journal);
}

void files_close(struct files *f)
{
	if (!f)
		return;
	wr_fini(&f->deferred);
	reserve_close(f->reserve);
	plaindir_close(f->plain);
	packs_close(f->packs);
	datalog_close(f->data);
	journal_close(f->journal);
	fdio_cleanup(&f->drafts_fd);
	if (f->lock_fd >= 0)
		(void)close(f->lock_fd);
	if (f->dirfd >= 0)
		(void)close(f->dirfd);
	(void)pthread_mutex_destroy(&f->local_lock);
	(void)pthread_mutex_destroy(&f->sync_lock);
	(void)pthread_cond_destroy(&f->drops.has_ended);
	(void)pthread_mutex_destroy(&f->drops.mutex);
	free(f);
}

const struct local_db *files_local(const struct files *f)
{
	return &f->local;
}

/* Change local.db without allocating a block.  Its length stays, and it fits into one sector. */
static enum err overwrite_local(int dirfd, const struct local_db *l)
{
	auto_fd fd = openat(dirfd, "local.db", O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
	struct wr w = {0};

	if (fd < 0)
		return fail(fdio_errno(errno));
	local_db_encode(&w, l);
	struct iovec all = {.iov_base = w.at, .iov_len = w.len};
	enum err e = w.bad ? fail(ERR_NOMEM) : fdio_write(fd, &all, 1, 0);

	if (!e && fsync(fd) < 0)
		e = fail(fdio_errno(errno));
	wr_fini(&w);
	return e;
}

/* Replace local.db with the help of the reserve.  The caller holds local_lock. */
static enum err replace_local(struct files *f, const struct local_db *l)
{
	enum err e;

	reserve_begin(f->reserve);
	do
		e = files_broken(f) ? fail(ERR_IO) : write_local(f->dirfd, l);
	while (e == ERR_NOSPC && reserve_release(f->reserve));
	reserve_end(f->reserve);
	return e;
}

enum err files_set_local(struct files *f, const struct local_db *l)
{
	(void)pthread_mutex_lock(&f->local_lock);
	const enum err e = replace_local(f, l);

	if (!e)
		f->local = *l;
	(void)pthread_mutex_unlock(&f->local_lock);
	if (e)
		report(REPORT_ERROR, "cannot replace local.db in the store: %s", err_text(e));
	return e;
}

enum err files_raise_version(struct files *f)
{
	(void)pthread_mutex_lock(&f->local_lock);
	enum err e = ERR_OK;

	if (f->local.version != STORE_VERSION) {
		struct local_db l = f->local;

		l.version = STORE_VERSION;
		e = replace_local(f, &l);
		/* Removals must work on a full disk, and they need the journal. */
		if (e == ERR_NOSPC)
			e = overwrite_local(f->dirfd, &l);
		if (!e)
			f->local.version = STORE_VERSION;
	}
	(void)pthread_mutex_unlock(&f->local_lock);
	if (e && e != ERR_NOSPC)
		report(REPORT_ERROR, "cannot raise the version of the store: %s", err_text(e));
	return e;
}

bool files_broken(const struct files *f)
{
	return atomic_load(&f->broken);
}

/*
 * Make a directory's descriptor refer to the lock file.  Each later lookup of a name through it
 * fails with ENOTDIR, in every part and thread, while the free space can still be measured.
 */
static void revoke_dir(struct files *f, int dir)
{
	if (dir >= 0 && dup3(f->lock_fd, dir, O_CLOEXEC) < 0)
		f->broken = true;
}

/* I3 */
static void revoke_names(void *files)
{
	struct files *f = files;

	packs_keep_last(f->packs);
	revoke_dir(f, f->dirfd);
	revoke_dir(f, f->data_fd);
	revoke_dir(f, f->packs_fd);
	revoke_dir(f, segments_dir_fd(journal_segments(f->journal)));
}

void files_allow_drain(struct files *f)
{
	assert(!f->look && f->lock_fd >= 0);
	journal_allow_drain(f->journal, revoke_names, f);
}

bool files_is_draining(const struct files *f)
{
	return journal_is_draining(f->journal);
}

struct reserve *files_reserve(struct files *f)
{
	return f->reserve;
}

void files_reserve_resize(struct files *f)
{
	struct files_space s = {0};

	if (f->look || files_space(f, &s))
		return;
	/* All of the data log may have to be ingested. */
	reserve_resize(f->reserve, s.journal_bytes + s.pack_bytes,
		       s.data_bytes + files_ingestion_overhead(&s));
}

void files_reserve_begin(struct files *f)
{
	reserve_begin(f->reserve);
}

bool files_reserve_release(struct files *f)
{
	return !f->look && reserve_release(f->reserve);
}

void files_reserve_end(struct files *f)
{
	reserve_end(f->reserve);
}

enum err files_journal_walk(struct files *f, uint64_t from,
			    enum err (*show)(void *arg, uint64_t at, struct bytes payload,
					     uint64_t next),
			    void *arg, uint64_t *cut_bytes)
{
	return journal_walk(f->journal, from, show, arg, cut_bytes);
}

void files_journal_doubt(struct files *f, uint64_t from)
{
	journal_doubt(f->journal, from);
}

/* Append a frame whose step has happened, with the help of the reserve. */
static enum err append_decided(struct files *f, struct bytes payload)
{
	uint64_t at;
	enum err e = journal_append(f->journal, payload, &at);

	if (e != ERR_NOSPC)
		return e;
	reserve_begin(f->reserve);
	while (e == ERR_NOSPC && reserve_release(f->reserve))
		e = journal_append(f->journal, payload, &at);
	reserve_end(f->reserve);
	return e;
}

static enum err write_deferred(struct files *f)
{
	while (f->deferred.len) {
		struct rd r = rd_of(wr_view(&f->deferred));
		const enum err e = append_decided(f, rd_bytes(&r, rd_u32(&r)));

		if (e)
			return e;
		f->deferred.len = rd_left(&r);
		memmove(f->deferred.at, r.at, f->deferred.len);
	}
	return ERR_OK;
}

/* Do all that must precede a new frame.  Older programs would report its entries as damage. */
static enum err prepare_append(struct files *f)
{
	const enum err e = files_raise_version(f);

	return e ? e : write_deferred(f);
}

enum err files_journal_room(struct files *f, size_t len)
{
	const enum err e = files_broken(f) ? fail(ERR_IO) : prepare_append(f);

	return e ? e : journal_room(f->journal, len);
}

enum err files_journal_record(struct files *f, struct bytes payload)
{
	enum err e = prepare_append(f);

	if (!e)
		e = append_decided(f, payload);
	if (e != ERR_NOSPC)
		return e;
	wr_u32(&f->deferred, (uint32_t)payload.len);
	wr_bytes(&f->deferred, payload);
	if (f->deferred.bad) {
		f->broken = true;
		return fail(ERR_NOMEM);
	}
	f->deferred_end = files_journal_end(f) + JOURNAL_HEAD + payload.len;
	return ERR_NOSPC;
}

bool files_journal_is_deferred(const struct files *f)
{
	return f->deferred_end > journal_end(f->journal);
}

enum err files_journal_append(struct files *f, struct bytes payload, uint64_t *at)
{
	const enum err e = prepare_append(f);

	return e ? e : journal_append(f->journal, payload, at);
}

enum err files_journal_read(struct files *f, uint64_t at, void *to, size_t len)
{
	return journal_read(f->journal, at, to, len);
}

struct journal *files_journal(struct files *f)
{
	return f->journal;
}

uint64_t files_journal_end(const struct files *f)
{
	const uint64_t deferred_end = f->deferred_end, end = journal_end(f->journal);

	return MAX(deferred_end, end);
}

/* Record the flush of the plain files.  On btrfs, that may need space from the reserve. */
static enum err commit_plain_files(struct files *f, uint64_t end)
{
	enum err e = plaindir_commit(f->plain, end);

	if (e != ERR_NOSPC)
		return e;
	reserve_begin(f->reserve);
	while (e == ERR_NOSPC && files_reserve_release(f))
		e = plaindir_commit(f->plain, end);
	reserve_end(f->reserve);
	return e;
}

static void check_pool(struct files *f)
{
	if (f->in_pool && !storefs_has_all_disks(f->dirfd) && !atomic_exchange(&f->broken, true))
		report(REPORT_ERROR, "a disk of the store's pool is missing");
}

/*
 * Group commit: who finds a sync under way waits for the lock, and the first to get it then syncs
 * for all who came meanwhile; these find nothing left to sync.  Data goes before the journal that
 * refers to it.
 */
enum err files_sync(struct files *f)
{
	const bool deferred = files_journal_is_deferred(f);

	(void)pthread_mutex_lock(&f->sync_lock);
	check_pool(f);
	/* What comes from here on may get into the journal's sync without its data. */
	const uint64_t end = journal_end(f->journal);
	enum err e = datalog_sync(f->data);
	if (!e)
		e = plaindir_flush(f->plain, end);
	if (!e)
		e = journal_sync(f->journal, end);
	if (!e)
		e = commit_plain_files(f, end);
	(void)pthread_mutex_unlock(&f->sync_lock);
	return !e && deferred ? fail(ERR_NOSPC) : e;
}

bool files_is_synced(const struct files *f, uint64_t end)
{
	return journal_is_synced(f->journal, end);
}

void files_await_sync(struct files *f)
{
	(void)pthread_mutex_lock(&f->sync_lock);
	(void)pthread_mutex_unlock(&f->sync_lock);
}

void files_yield(struct files *f, uint64_t off, size_t len)
{
	if (writeback_completes_window(off, len))
		files_await_sync(f);
}

enum err files_data_write(struct files *f, struct bytes data, uint64_t *addr)
{
	if (!reserve_admits_contents(f->reserve))
		return fail(ERR_NOSPC);
	if (writeback_must_sync(datalog_unsynced(f->data), data.len))
		(void)!files_sync(f); /* The write itself reports a full or broken store. */
	const enum err e = datalog_write(f->data, data, addr);

	if (!e)
		files_yield(f, *addr, data.len);
	return e;
}

enum err files_data_read(struct files *f, uint64_t addr, void *to, size_t len)
{
	return datalog_read(f->data, addr, to, len);
}

enum err files_data_check(struct files *f)
{
	return datalog_check(f->data);
}

bool files_data_is_trimmed(struct files *f, uint64_t addr)
{
	return datalog_is_trimmed(f->data, addr);
}

enum err files_data_condemn(struct files *f, uint64_t addr, uint64_t len)
{
	return datalog_condemn(f->data, addr, len);
}

void files_data_trim(struct files *f, uint64_t limit_segment,
		     bool (*in_use)(void *arg, uint64_t segment), void *arg)
{
	datalog_trim(f->data, limit_segment, in_use, arg);
}

/*
 * A start ends the journal at a write whose bytes are missing, unless its segment is older than all
 * that exist (folder/open/tail.c).  So the oldest segment need not be flushed, if it is removed:
 *
 * 1. Flush the other segments and the journal.  Nothing is acknowledged by that.  After a power
 *    failure, the journal ends at the first lost write, and all earlier bytes are still there.
 * 2. Unlink the segment.  Once that is durable, a start passes over its writes, and reaches the
 *    frames that made them unnecessary.  The next files_sync() flushes the directory first.
 */
void files_data_drop(struct files *f, bool (*in_use)(void *arg, uint64_t segment), void *arg)
{
	const struct span unused = datalog_find_unused(f->data, in_use, arg);

	if (!unused.len || files_journal_is_deferred(f))
		return;
	(void)pthread_mutex_lock(&f->sync_lock);
	check_pool(f);
	if (!datalog_sync_except(f->data, unused.off) && !journal_flush(f->journal))
		datalog_drop(f->data, unused);
	(void)pthread_mutex_unlock(&f->sync_lock);
}

void files_data_expect_drop(struct files *f, uint64_t bytes)
{
	datalog_delay_writeback(f->data, bytes);
	(void)pthread_mutex_lock(&f->drops.mutex);
	f->drops.expected_usec = clock_usec() + DROP_PAUSE_USEC;
	(void)pthread_mutex_unlock(&f->drops.mutex);
}

void files_data_begin_drop(struct files *f)
{
	(void)pthread_mutex_lock(&f->drops.mutex);
	f->drops.begun++;
	(void)pthread_mutex_unlock(&f->drops.mutex);
	files_data_end_segment(f, 1);
}

void files_data_end_drop(struct files *f)
{
	(void)pthread_mutex_lock(&f->drops.mutex);
	f->drops.ended++;
	f->drops.expected_usec = 0;
	(void)pthread_cond_broadcast(&f->drops.has_ended);
	(void)pthread_mutex_unlock(&f->drops.mutex);
}

void files_data_await_drop(struct files *f)
{
	const uint64_t latest = clock_usec() + DROP_WAIT_USEC;

	(void)pthread_mutex_lock(&f->drops.mutex);
	for (const uint64_t ended = f->drops.ended; f->drops.ended == ended;) {
		const uint64_t until =
			f->drops.begun > ended ? latest : MIN(f->drops.expected_usec, latest);
		const struct timespec at = clock_at(until);

		if (clock_usec() >= until)
			break;
		(void)pthread_cond_timedwait(&f->drops.has_ended, &f->drops.mutex, &at);
	}
	(void)pthread_mutex_unlock(&f->drops.mutex);
}

void files_data_end_segment(struct files *f, uint32_t bytes_min)
{
	if (!files_broken(f))
		datalog_end_segment(f->data, bytes_min);
}

uint64_t files_data_segment(const struct files *f)
{
	return datalog_segment(f->data);
}

enum err files_pack_write(struct files *f, uint8_t kind, const struct hash *name,
			  struct bytes sealed, uint64_t *addr)
{
	if (!reserve_fill(f->reserve))
		return fail(ERR_NOSPC);
	const enum err e = packs_write(f->packs, kind, name, sealed, addr);

	if (!e)
		files_yield(f, *addr, sealed.len);
	return e;
}

enum err files_pack_read(struct files *f, uint64_t addr, void *to, size_t len)
{
	return packs_read(f->packs, addr, to, len);
}

struct plaindir *files_plain(struct files *f)
{
	return f->plain;
}

struct packs *files_packs(struct files *f)
{
	return f->packs;
}

enum err files_pack_sync(struct files *f)
{
	return packs_sync(f->packs);
}

enum err files_pack_walk(struct files *f, uint64_t from,
			 enum err (*show)(void *arg, uint64_t addr, const struct pack_head *h),
			 void *arg, uint64_t *end)
{
	return packs_walk(f->packs, from, show, arg, end);
}

enum err files_pack_verify(struct files *f, const struct pack_watch *watch, uint64_t *sound,
			   uint64_t *damaged)
{
	return packs_verify(f->packs, watch, sound, damaged);
}

void files_update_space(struct files *f)
{
	if (f->on_btrfs)
		(void)syncfs(f->dirfd);
}

static enum err measure_disk(struct files *f, struct files_space *ret)
{
	struct statvfs sv;

	if (fstatvfs(f->dirfd, &sv) < 0)
		return report_sys("read the free space of the store", NULL);
	if (f->on_btrfs)
		sv.f_bavail -= MIN(sv.f_bavail, datalog_unsynced(f->data) / sv.f_frsize);
	const uint64_t quota = quota_limit_space(f->dirfd, &sv);

	*ret = (struct files_space){
		.quota = quota,
		.block = sv.f_frsize,
		.blocks = sv.f_blocks,
		.free = sv.f_bfree,
		.avail = sv.f_bavail,
		.journal_bytes = journal_bytes(f->journal),
		.data_bytes = datalog_bytes(f->data),
		.pack_bytes = packs_bytes(f->packs),
		.plain_bytes = plaindir_bytes(f->plain),
	};
	return ERR_OK;
}

static uint64_t store_bytes(const struct files_space *s)
{
	return s->journal_bytes + s->data_bytes + s->pack_bytes + s->plain_bytes;
}

enum err files_space(struct files *f, struct files_space *ret)
{
	const enum err e = measure_disk(f, ret);
	const uint64_t limit = f->size_limit;

	if (e || !limit || !ret->blocks)
		return e;
	const uint64_t left = (limit - MIN(limit, store_bytes(ret))) / ret->block;

	if (left < ret->avail)
		ret->quota = limit;
	ret->blocks = MIN(ret->blocks, limit / ret->block + 1);
	ret->free = MIN(ret->free, left);
	ret->avail = MIN(ret->avail, left);
	return ERR_OK;
}

#define OVERHEAD_SHARE 8 /* of the data log */
#define OVERHEAD_MAX (UINT64_C(64) << 20) /* the largest memtable of the index */
/* The journal and the index allocate this much at once, however little they have to store. */
#define OVERHEAD_OF_STEPS (UINT64_C(3) << 20)

uint64_t files_ingestion_overhead(const struct files_space *s)
{
	const uint64_t share = MIN(s->data_bytes / OVERHEAD_SHARE, OVERHEAD_MAX);

	/* A small save must still fit on a nearly full disk. */
	return MAX(share, MIN(s->data_bytes, OVERHEAD_OF_STEPS));
}

bool files_limit_to_store(struct files *f)
{
	struct files_space s = {0};

	if (measure_disk(f, &s) || s.avail * s.block < FILES_UNEXPLAINED_FREE_BYTES)
		return false;
	f->size_limit = MAX(store_bytes(&s), (uint64_t)1);
	return true;
}

bool files_is_limited(const struct files *f)
{
	return f->size_limit != 0;
}

void files_end_limit(struct files *f)
{
	f->size_limit = 0;
}
