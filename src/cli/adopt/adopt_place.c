// SPDX-License-Identifier: MIT
/*
 * adopt_place.c - put one entry that is not a directory into the folder
 *
 * I1  Nothing in the folder is replaced.  An entry that differs gets another variant of its name.
 *     Only an unchanged copy that an interrupted run has left unreadable is made again.
 * I2  A file gets its name when it is complete and verified.  Before Linux 6.1, FUSE has no files
 *     without a name; there a file has INCOMPLETE_MODE until then, and a later run replaces it.
 *     Alerts recognize an adopted file by this beginning: see accidents_is_adopted().
 * I3  The log durably has the inode of a file's copy before the copy has a name.  So a later run
 *     can tell whether it got the name: it is there, or the folder's history has it.
 * I4  SQLite applies a journal to whichever database has its name.  So a database takes a name only
 *     if that suits its journals too, and the journals, which come later, follow it.
 * I5  The folder knows that a copy has a second name before the log says that it is placed.  So no
 *     crash leaves a differing file unreported.
 *
 * A batch changes none of this.  The daemon creates and verifies unnamed copies and returns their
 * inodes, and names them only when it is told to.  Any file that it declines is copied alone.
 */
#include "cli/adopt/adopt_place.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "cli/adopt/adopt_batch.h"
#include "cli/adopt/adopt_outdated.h"
#include "cli/adopt/adopt_seed.h"
#include "codec/sqlite.h"
#include "os/fdio.h"
#include <fcntl.h>

#define INCOMPLETE_MODE (S_IFREG | S_ISVTX)
#define DATABASE_PAGE_MIN 512

static int save(struct adopt_job *job, struct adopt_placement *p, enum adopt_stage stage)
{
	p->item.stage = (uint8_t)stage;
	return adopt_log_put(job->log, p->key, &p->item, "");
}

/* Log that the copy which this run or an earlier one has made has its name (I5). */
static int save_named(struct adopt_job *job, struct adopt_placement *p)
{
	const int error = p->item.variant > 0
				  ? adopt_dirs_note_pair(job, p->dir, p->original.name, p->name)
				  : 0;

	return error ? error : save(job, p, ADOPT_PLACED);
}

/* ---- hard links ---- */

static struct adopt_key link_key(const struct adopt_placement *p)
{
	return adopt_log_link_key(p->original.volume, &p->original.st);
}

/* Make this copy the one that the original's other names are linked to. */
static int offer_for_links(struct adopt_job *job, const struct adopt_placement *p)
{
	struct adopt_item link = p->item;

	if (p->original.st.st_nlink < 2)
		return 0;
	char *path = adopt_dirs_copy_path(job, p->dir, p->name);

	link.stage = ADOPT_INTENDED;
	const int error = path ? adopt_log_put(job->log, link_key(p), &link, path) : ENOMEM;

	free(path);
	return error;
}

/* Link to the copy of another name of the original.  Returns ENOENT if that is not possible. */
static int make_link(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	const struct adopt_entry *e = &p->original;
	const char *path;
	const struct adopt_item link = adopt_log_get(job->log, link_key(p), &path);
	struct stat st;

	if (link.stage == ADOPT_UNSEEN ||
	    !adopt_file_is_unchanged(&job->io, e->dir, e->name, &e->st, &link))
		return ENOENT;
	auto_fd first = adopt_dirs_open_path(job, path);

	if (first < 0 || fstat(first, &st) < 0)
		return ENOENT;
	/* An ignored file does not keep the inode number that it had before it got its name. */
	if (st.st_ino != link.copy_inode &&
	    (st.st_mode != e->st.st_mode || st.st_size != e->st.st_size ||
	     !adopt_file_same_time(st.st_mtim, e->st.st_mtim)))
		return ENOENT;
	if (linkat(AT_FDCWD, adopt_file_path(first).text, dir, p->name, AT_SYMLINK_FOLLOW) < 0)
		return errno == EXDEV || errno == EMLINK || errno == EPERM ? ENOENT : errno;
	return 0;
}

/* ---- making a copy ---- */

static bool is_as_seen(int original, const struct stat *seen)
{
	struct stat st;

	return fstat(original, &st) == 0 && st.st_ino == seen->st_ino &&
	       st.st_size == seen->st_size && adopt_file_same_time(st.st_mtim, seen->st_mtim) &&
	       adopt_file_same_time(st.st_ctim, seen->st_ctim);
}

static int fill(struct adopt_job *job, struct adopt_placement *p, int original, int copy)
{
	const char *path = job->target.folder ? p->original.path : NULL;
	struct stat *st = &p->original.st, is;

	/* An open file of a folder stays on its version, which may be newer than the listed one. */
	if (fstat(copy, &is) < 0 || (job->is_live && fstat(original, st) < 0))
		return errno;
	p->item.copy_inode = is.st_ino;
	const int error = S_ISREG(st->st_mode) ? adopt_file_copy(&job->io, original, st, copy, path,
								 &p->item.checksum)
					       : 0;

	if (!job->is_live && !is_as_seen(original, st))
		return ADOPT_CHANGED;
	return error ? error
		     : adopt_file_set_attributes(&job->io, original, st, copy, &is, &p->lost);
}

/* Returns EOPNOTSUPP if there are no files without a name. */
static int make_unnamed(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	const struct adopt_entry *e = &p->original;
	auto_fd original = adopt_walk_open(e->dir, e->name, 0);

	if (original < 0)
		return errno;
	p->unnamed = openat(dir, ".",
			    O_RDWR | O_TMPFILE | O_CLOEXEC | adopt_target_uncached(&job->target),
			    e->st.st_mode & 0777);
	const int error = p->unnamed < 0 ? errno : fill(job, p, original, p->unnamed);

	if (error) {
		adopt_place_end(p);
		return error;
	}
	job->report.bytes += adopt_file_data_bytes(&e->st);
	return offer_for_links(job, p);
}

static int create_named(struct adopt_job *job, const struct adopt_placement *p, int original,
			int dir)
{
	const struct stat *st = &p->original.st;
	char *target = (char *)job->io.original;

	if (S_ISREG(st->st_mode))
		return openat(dir, p->name,
			      O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC |
				      adopt_target_uncached(&job->target),
			      INCOMPLETE_MODE & 07777);
	if (S_ISLNK(st->st_mode)) {
		const ssize_t len = readlinkat(original, "", target, ADOPT_BLOCK - 1);

		if (len < 0)
			return -1;
		target[len] = 0;
		if (symlinkat(target, dir, p->name) < 0)
			return -1;
	} else if (mknodat(dir, p->name, st->st_mode, st->st_rdev) < 0) {
		return -1;
	}
	return adopt_file_open(dir, p->name, st->st_mode, 0);
}

static int make_named(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	const struct adopt_entry *e = &p->original;
	auto_fd original = adopt_file_open(e->dir, e->name, e->st.st_mode, 0);
	auto_fd copy = original < 0 ? -1 : create_named(job, p, original, dir);

	if (copy < 0)
		return errno;
	const int error = fill(job, p, original, copy);

	if (error) {
		(void)unlinkat(dir, p->name, 0);
		return error;
	}
	job->report.bytes += adopt_file_data_bytes(&e->st);
	return offer_for_links(job, p);
}

/* Create the entry under p->name.  Returns EEXIST if that is taken. */
static int make_entry(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	int error = adopt_dirs_keep_ignored(job, p->dir, p->original.path, p->name, false);

	if (error)
		return error;
	if (p->unnamed < 0) {
		error = make_link(job, p, dir);
		if (error != ENOENT)
			return error;
		error = S_ISREG(p->original.st.st_mode) ? make_unnamed(job, p, dir) : EOPNOTSUPP;
		if (error == EOPNOTSUPP)
			return make_named(job, p, dir);
		if (!error)
			error = save(job, p, ADOPT_INTENDED);
		if (!error)
			error = adopt_log_sync(job->log); /* I3 */
		if (error)
			return error;
	}
	return linkat(AT_FDCWD, adopt_file_path(p->unnamed).text, dir, p->name, AT_SYMLINK_FOLLOW) <
			       0
		       ? errno
		       : 0;
}

/* Copy a regular file into one without a name, if the kernel has those, and log the intention. */
static int copy_alone(struct adopt_job *job, struct adopt_placement *p)
{
	const int dir = adopt_dirs_need_copy(job, p->dir);

	p->route = ADOPT_ALONE;
	p->item.copy_inode = 0;
	const int error = dir < 0 ? errno : make_unnamed(job, p, dir);

	return error && error != EOPNOTSUPP ? error : save(job, p, ADOPT_INTENDED);
}

/* ---- batches ---- */

static bool suits_batch(const struct adopt_job *job, const struct adopt_placement *p)
{
	const struct adopt_batch_facts facts = {.st = &p->original.st,
						.path = p->original.path,
						.uid = job->uid,
						.gid = job->gid,
						.free_bytes = job->target.credit,
						.is_dir_new = p->dir->fresh,
						.keeps_path = adopt_dirs_keeps_path(p->dir)};

	return adopt_batch_judge(&facts) == BATCH_TAKES;
}

/* The root is treated as for a new entry, so that it gets its mode and time back. */
static bool begin_batch(struct adopt_job *job, struct adopt_dir *dir)
{
	while (dir->parent)
		dir = dir->parent;
	return adopt_batch_begin(job->batch, adopt_dirs_need_copy(job, dir));
}

static int64_t nanoseconds(struct timespec time)
{
	return time.tv_sec * INT64_C(1000000000) + time.tv_nsec;
}

/* Read an original into job->batch.  Returns false if it has to be copied alone. */
static bool add_to_batch(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	const struct adopt_entry *e = &p->original;
	uint64_t birth_ns;
	struct stat parent;

	if (!job->batch || !suits_batch(job, p) || !begin_batch(job, p->dir))
		return false;
	assert(strcmp(p->name, e->name) == 0);
	auto_fd original = adopt_walk_open(e->dir, e->name, 0);

	if (original < 0 || fstat(dir, &parent) < 0)
		return false;
	if (adopt_file_load(&job->io, original, &e->st, &p->item.checksum, &birth_ns))
		return false;
	if (!is_as_seen(original, &e->st))
		return false;
	const struct bytes contents = {job->io.original, (size_t)e->st.st_size};
	const struct import_batch_file file = {.dir = parent.st_ino,
					       .path = bytes_text(e->path),
					       .mode = e->st.st_mode & 0777,
					       .uid = e->st.st_uid,
					       .gid = e->st.st_gid,
					       .atime_ns = nanoseconds(e->st.st_atim),
					       .mtime_ns = nanoseconds(e->st.st_mtim),
					       .birth_ns = birth_ns <= INT64_MAX ? (int64_t)birth_ns
										 : 0,
					       .contents = contents,
					       .checksum = hash_xxh(contents, 0)};

	p->number = adopt_batch_add(job->batch, &file);
	p->route = ADOPT_BATCHED;
	p->item.stage = ADOPT_INTENDED;
	return true;
}

int adopt_place_log_batched(struct adopt_job *job, struct adopt_placement *p)
{
	assert(p->route == ADOPT_BATCHED);
	p->item.copy_inode = adopt_batch_inode(job->batch, p->number);
	return p->item.copy_inode ? save(job, p, ADOPT_INTENDED) : copy_alone(job, p);
}

bool adopt_place_name_batched(struct adopt_job *job, struct adopt_placement *first, size_t count)
{
	struct import_batch_range range = {.first = first->number};

	for (const struct adopt_placement *p = first; p < first + count; p++) {
		if (p->route != ADOPT_BATCHED || p->number != range.first + range.count)
			break;
		assert(p->item.stage == ADOPT_INTENDED && p->item.copy_inode); /* I3 */
		range.count++;
	}
	assert(range.count > 0);
	const uint32_t named = adopt_batch_name(job->batch, range);

	for (uint32_t i = 0; i < named; i++)
		first[i].route = ADOPT_BATCH_NAMED;
	return named == range.count;
}

int adopt_place_withdraw(struct adopt_job *job, struct adopt_placement *p)
{
	struct stat is;

	assert(p->route == ADOPT_BATCHED);
	const int dir = adopt_dirs_find_copy(job, p->dir);
	const int error = fstatat(dir, p->name, &is, AT_SYMLINK_NOFOLLOW) < 0 ? errno : 0;

	if (error && error != ENOENT) /* The log must keep the inode that may have the name. */
		return error;
	if (error || is.st_ino != p->item.copy_inode)
		return copy_alone(job, p);
	p->route = ADOPT_BATCH_NAMED;
	return 0;
}

/* ---- choosing a name ---- */

/* Contents that cannot be fetched now are not known to be equal. */
static int compare_existing(struct adopt_job *job, struct adopt_placement *p, int dir,
			    const struct stat *is)
{
	const struct adopt_entry *e = &p->original;
	uint64_t checksum = 0;

	if ((is->st_mode & S_IFMT) != (e->st.st_mode & S_IFMT) ||
	    (S_ISREG(is->st_mode) && is->st_size != e->st.st_size))
		return ADOPT_DIFFERENT;
	auto_fd original = adopt_file_open(e->dir, e->name, e->st.st_mode, 0);

	if (original < 0)
		return errno;
	auto_fd existing = adopt_file_open(dir, p->name, is->st_mode, 0);
	int error = existing < 0 ? errno : 0;

	if (!error && S_ISREG(is->st_mode))
		error = adopt_seed(job, original, existing);
	if (!error)
		error = adopt_file_compare(&job->io, original, existing, &checksum);
	if (error)
		return error == EINTR || error == ENOTCONN || error == ECONNABORTED
			       ? error
			       : ADOPT_DIFFERENT;
	p->item.checksum = checksum;
	return 0;
}

static int accept_existing(struct adopt_job *job, struct adopt_placement *p, const struct stat *is)
{
	p->item.created = is->st_ino == p->earlier_copy;
	p->item.copy_inode = is->st_ino;
	job->report.present++;
	const int error = offer_for_links(job, p);

	return error ? error : save(job, p, ADOPT_PLACED);
}

/* An encrypted or new database has no magic string, so only the size is tested. */
static bool may_be_database(mode_t mode, uint64_t size)
{
	return S_ISREG(mode) && size % DATABASE_PAGE_MIN == 0;
}

/* Return true if a name is that of a journal, and dir may have its database. */
static bool find_database(int dir, const char *journal, struct stat *ret)
{
	char name[NAME_MAX + 1];
	struct bytes database;

	if (!sqlite_kind_of(bytes_text(journal), &database))
		return false;
	(void)snprintf(name, sizeof(name), "%.*s", (int)database.len, journal);
	return fstatat(dir, name, ret, AT_SYMLINK_NOFOLLOW) == 0 &&
	       may_be_database(ret->st_mode, (uint64_t)ret->st_size);
}

struct journal_file {
	char name[NAME_MAX + sizeof("-journal")];
	struct stat st;
	bool exists, has_changes;
};

static struct journal_file find_journal(int dir, const char *database, enum sqlite_kind kind)
{
	const struct bytes suffix = sqlite_suffix(kind);
	struct journal_file j = {0};

	(void)snprintf(j.name, sizeof(j.name), "%s%.*s", database, (int)suffix.len,
		       (const char *)suffix.at);
	j.exists = fstatat(dir, j.name, &j.st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(j.st.st_mode);
	j.has_changes = j.exists && j.st.st_size > 0 && kind != SQLITE_SHM;
	return j;
}

/* I4: return true if p->name would join a database and a journal that do not belong together.
 * is_foreign says that another file than a copy of this one has the name. */
static bool would_mix(struct adopt_job *job, const struct adopt_placement *p, int dir,
		      bool is_foreign)
{
	const struct adopt_entry *e = &p->original;
	struct stat st;
	uint64_t unused;

	if (p->suffix_len)
		return false;
	if (find_database(dir, p->name, &st))
		return true;
	if (!may_be_database(e->st.st_mode, (uint64_t)e->st.st_size))
		return false;
	for (enum sqlite_kind kind = SQLITE_JOURNAL; kind < SQLITE_KINDS; kind++) {
		const struct journal_file ours = find_journal(e->dir, e->name, kind);
		const struct journal_file theirs = find_journal(dir, p->name, kind);

		if (ours.exists && theirs.exists) {
			auto_fd original = adopt_walk_open(e->dir, ours.name, 0);
			auto_fd existing = adopt_walk_open(dir, theirs.name, 0);

			if (adopt_file_compare(&job->io, original, existing, &unused))
				return true;
		} else if (theirs.has_changes || (ours.has_changes && is_foreign)) {
			return true;
		}
	}
	return false;
}

/* I4: return true if a database has a journal that has not been copied in its present state. */
static bool has_new_journal(struct adopt_job *job, const struct adopt_placement *p)
{
	const struct adopt_entry *e = &p->original;

	if (!may_be_database(e->st.st_mode, (uint64_t)e->st.st_size))
		return false;
	for (enum sqlite_kind kind = SQLITE_JOURNAL; kind < SQLITE_KINDS; kind++) {
		const struct journal_file j = find_journal(e->dir, e->name, kind);
		auto_free char *path = j.exists ? adopt_walk_join(p->dir->path, j.name) : NULL;

		if (!path)
			continue;
		const struct adopt_item item =
			adopt_log_get(job->log, adopt_log_path_key(path), NULL);

		if (item.stage == ADOPT_UNSEEN ||
		    !adopt_file_is_unchanged(&job->io, e->dir, j.name, &j.st, &item))
			return true;
	}
	return false;
}

/* I4: return true if the copy of a journal's database was changed before the journal could follow,
 * as after an interrupted --move. */
static bool is_too_late(struct adopt_job *job, const struct adopt_placement *p,
			const char *database, const struct adopt_item *item)
{
	char name[NAME_MAX + 1];
	struct stat st;

	adopt_dirs_name(job, p->dir, database, item->variant, name);
	return item->created &&
	       !(p->item.stage == ADOPT_PLACED && p->item.variant == item->variant) &&
	       fstatat(adopt_dirs_find_copy(job, p->dir), name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	       !adopt_file_same_time(st.st_mtim, item->mtime);
}

/* I4: if the entry is the journal of a database, set p->suffix_len and give the variant of the
 * database's name.  Returns ADOPT_NO_DATABASE if the database has not been copied. */
static int follow_database(struct adopt_job *job, struct adopt_placement *p, uint8_t *ret_variant)
{
	const struct adopt_entry *e = &p->original;
	struct bytes name;
	struct stat st;

	if (job->is_live || !S_ISREG(e->st.st_mode) || !sqlite_kind_of(bytes_text(e->name), &name))
		return 0;
	const size_t suffix_len = strlen(e->name) - name.len;
	auto_wr text = {0};

	wr_raw(&text, e->path, strlen(e->path) - suffix_len);
	wr_u8(&text, 0);
	if (text.bad)
		return ENOMEM;
	const char *path = (const char *)text.at;
	const struct adopt_item item = adopt_log_get(job->log, adopt_log_path_key(path), NULL);

	if (find_database(e->dir, e->name, &st) &&
	    (item.stage != ADOPT_PLACED ||
	     !adopt_file_is_unchanged(&job->io, e->dir, basename(path), &st, &item)))
		return ADOPT_NO_DATABASE;
	if (item.stage == ADOPT_PLACED && may_be_database(item.mode, item.size) &&
	    !(job->move && is_too_late(job, p, basename(path), &item))) {
		p->suffix_len = suffix_len;
		*ret_variant = item.variant;
	}
	return 0;
}

static void set_name(const struct adopt_job *job, struct adopt_placement *p)
{
	const size_t stem_len = strlen(p->original.name) - p->suffix_len;
	char stem[NAME_MAX + 1];

	(void)snprintf(stem, sizeof(stem), "%.*s", (int)stem_len, p->original.name);
	adopt_dirs_name(job, p->dir, stem, p->item.variant, p->name);
	const size_t len = strlen(p->name);

	(void)snprintf(p->name + len, sizeof(p->name) - len, "%s", p->original.name + stem_len);
}

/* I1: starting at the current variant, find a name that is free or has an equal entry. */
static int choose_name(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	struct stat is;

	for (; p->item.variant < ADOPT_VARIANTS; p->item.variant++) {
		set_name(job, p);
		const bool exists = fstatat(dir, p->name, &is, AT_SYMLINK_NOFOLLOW) == 0;

		if (!exists && errno != ENOENT)
			return errno;
		if (!job->is_live && would_mix(job, p, dir, exists && is.st_ino != p->earlier_copy))
			continue;
		if (!exists)
			return 0;
		const int error = compare_existing(job, p, dir, &is);

		if (error != ADOPT_DIFFERENT)
			return error ? error : accept_existing(job, p, &is);
		if (job->target.folder && adopt_walk_is_rules(p->original.path))
			return ADOPT_OTHER_RULES;
		if (p->suffix_len) /* I4 */
			break;
	}
	return EEXIST;
}

/* ---- the steps ---- */

/* A run may have ended after it created a symbolic link or a named file, and before it set the
 * attributes. */
static int complete_attributes(struct adopt_job *job, struct adopt_placement *p, int dir,
			       const struct stat *is)
{
	const struct adopt_entry *e = &p->original;
	auto_fd original = adopt_file_open(e->dir, e->name, e->st.st_mode, 0);
	auto_fd copy = original < 0 ? -1 : adopt_file_open(dir, p->name, is->st_mode, 0);

	return copy < 0 ? errno
			: adopt_file_set_attributes(&job->io, original, &e->st, copy, is, &p->lost);
}

/* Return true if the store has lost bytes of a copy that nobody has changed since it was made. */
static bool is_unreadable(struct adopt_job *job, const struct adopt_placement *p, int dir,
			  const struct stat *is)
{
	uint64_t checksum;

	if (!p->item.created || !S_ISREG(is->st_mode))
		return false;
	if ((uint64_t)is->st_size != p->item.size ||
	    !adopt_file_same_time(is->st_mtim, p->item.mtime))
		return false;
	auto_fd copy = adopt_walk_open(dir, p->name, 0);

	if (copy < 0 || !adopt_target_is_pending(copy)) /* Reading a version might download it. */
		return false;
	return adopt_file_checksum(&job->io, dir, p->name, is, &checksum) == EIO;
}

/* I3: find out whether an earlier run gave the copy its name. */
static int recover(struct adopt_job *job, struct adopt_placement *p)
{
	const int dir = adopt_dirs_find_copy(job, p->dir);
	struct stat is;

	if (dir >= 0)
		adopt_target_revalidate(dir, p->name);
	const bool exists = dir >= 0 && fstatat(dir, p->name, &is, AT_SYMLINK_NOFOLLOW) == 0;

	if (!exists && errno != ENOENT)
		return errno;
	if (exists && is.st_mode == INCOMPLETE_MODE && !p->item.copy_inode) /* I2 */
		return unlinkat(dir, p->name, 0) < 0 ? errno : 0;
	if (exists && is.st_ino == p->item.copy_inode && is_unreadable(job, p, dir, &is))
		return unlinkat(adopt_dirs_need_copy(job, p->dir), p->name, 0) < 0 ? errno : 0;
	if (exists && is.st_ino == p->item.copy_inode)
		return save_named(job, p);
	if (exists && p->item.created && compare_existing(job, p, dir, &is) == 0) {
		p->item.copy_inode = is.st_ino;
		int error = complete_attributes(job, p, dir, &is);

		if (!error)
			error = offer_for_links(job, p);
		return error ? error : save_named(job, p);
	}
	char *path = p->item.copy_inode ? adopt_dirs_copy_path(job, p->dir, p->name) : NULL;
	const bool was_there =
		path && adopt_target_remembers(&job->target, path, p->item.copy_inode);

	free(path);
	return was_there ? save(job, p, ADOPT_PLACED) : 0;
}

/* Return true if the copy that the log describes needs no successor. */
static bool is_up_to_date(struct adopt_job *job, const struct adopt_placement *p)
{
	const struct adopt_entry *e = &p->original;

	if (job->is_live) /* any version will do, because the other devices keep theirs */
		return true;
	return adopt_file_is_unchanged(&job->io, e->dir, e->name, &e->st, &p->item) &&
	       !has_new_journal(job, p);
}

/* A copy that has won its conflict has the original's name now.  adopt_remove.c compares the two,
 * so an original whose copy has lost stays. */
static void follow_resolution(struct adopt_job *job, struct adopt_placement *p)
{
	struct stat st;

	if (!job->move || p->item.variant == 0)
		return;
	if (fstatat(adopt_dirs_find_copy(job, p->dir), p->name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		(void)snprintf(p->name, sizeof(p->name), "%s", p->original.name);
}

int adopt_place_start(struct adopt_job *job, struct adopt_dir *dir, const struct adopt_entry *e,
		      struct adopt_placement *ret)
{
	struct adopt_placement *p = ret;
	uint8_t variant = 0;

	*p = (struct adopt_placement){.dir = dir,
				      .original = *e,
				      .key = adopt_log_path_key(e->path),
				      .unnamed = -1,
				      .current_dir = -1};
	p->original.dir = dir->source;
	p->item = adopt_log_get(job->log, p->key, NULL);
	int error = follow_database(job, p, &variant);

	set_name(job, p);
	if (!error && p->item.stage == ADOPT_INTENDED)
		error = recover(job, p);
	if (error)
		return error;
	if (p->item.stage == ADOPT_PLACED && is_up_to_date(job, p) &&
	    (!p->suffix_len || p->item.variant == variant)) {
		follow_resolution(job, p);
		return 0;
	}
	p->earlier_copy = p->item.created ? p->item.copy_inode : 0;
	p->item = adopt_log_describe(&e->st);
	p->item.variant = variant;
	return 0;
}

int adopt_place_outdated(struct adopt_job *job, struct adopt_dir *dir, const struct adopt_entry *e,
			 const char *current, struct adopt_placement *ret)
{
	const char *name = basename(current);
	char parent[PATH_MAX];
	struct adopt_placement *p = ret;

	*p = (struct adopt_placement){.dir = dir, .original = *e, .unnamed = -1, .current_dir = -1};
	p->original.dir = dir->source;
	p->item = adopt_log_describe(&e->st);
	p->item.stage = ADOPT_PLACED;
	(void)snprintf(p->name, sizeof(p->name), "%s", name);
	(void)snprintf(parent, sizeof(parent), "%.*s", (int)(name - current), current);
	p->current_dir = adopt_dirs_open_path(job, parent);
	if (!job->move || e->st.st_nlink < 2 ||
	    adopt_log_get(job->log, link_key(p), NULL).stage != ADOPT_UNSEEN)
		return 0;
	/* The removal notes the ctime of the other hard links in this item.  It offers no copy. */
	return adopt_log_put(job->log, link_key(p), &p->item, "");
}

int adopt_place_seed(struct adopt_job *job, const struct adopt_placement *p)
{
	const struct adopt_entry *e = &p->original;
	struct stat is;

	if (fstatat(p->current_dir, p->name, &is, AT_SYMLINK_NOFOLLOW) < 0)
		return 0;
	if (!S_ISREG(is.st_mode) || is.st_size != e->st.st_size)
		return 0;
	auto_fd original = adopt_walk_open(e->dir, e->name, 0);
	auto_fd current = adopt_walk_open(p->current_dir, p->name, 0);

	if (original < 0 || current < 0)
		return 0;
	return adopt_seed(job, original, current) == EINTR ? EINTR : 0;
}

uint64_t adopt_place_bytes(const struct adopt_job *job, const struct adopt_placement *p)
{
	const bool is_link = adopt_log_get(job->log, link_key(p), NULL).stage != ADOPT_UNSEEN;

	return is_link ? 0 : adopt_file_data_bytes(&p->original.st);
}

int adopt_place_prepare(struct adopt_job *job, struct adopt_placement *p)
{
	const int dir = adopt_dirs_need_copy(job, p->dir);

	if (dir < 0)
		return errno;
	set_name(job, p);
	int error = p->dir->fresh ? 0 : choose_name(job, p, dir);

	if (error || p->item.stage == ADOPT_PLACED)
		return error;
	p->item.created = true;
	const struct adopt_item link = adopt_log_get(job->log, link_key(p), NULL);

	if (link.stage != ADOPT_UNSEEN) {
		p->item.checksum = link.checksum;
		p->item.copy_inode = link.copy_inode;
	} else if (S_ISREG(p->original.st.st_mode)) {
		return add_to_batch(job, p, dir) ? 0 : copy_alone(job, p);
	}
	return save(job, p, ADOPT_INTENDED);
}

/* Somebody has taken the name since it was chosen. */
static int choose_again(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	int error = choose_name(job, p, dir);

	if (error || p->item.stage == ADOPT_PLACED)
		return error;
	error = p->unnamed < 0 ? 0 : offer_for_links(job, p);
	if (!error)
		error = save(job, p, ADOPT_INTENDED);
	return error ? error : adopt_log_sync(job->log);
}

/* The stage becomes ADOPT_PLACED instead if the folder has got an equal entry. */
static int name_alone(struct adopt_job *job, struct adopt_placement *p)
{
	const int dir = adopt_dirs_need_copy(job, p->dir);
	int error = dir < 0 ? errno : make_entry(job, p, dir);

	for (unsigned tries = 0; error == EEXIST && tries < ADOPT_VARIANTS; tries++) {
		error = choose_again(job, p, dir);
		if (error || p->item.stage == ADOPT_PLACED)
			return error;
		error = make_entry(job, p, dir);
	}
	return error;
}

int adopt_place_publish(struct adopt_job *job, struct adopt_placement *p)
{
	assert(p->item.stage == ADOPT_INTENDED && p->route != ADOPT_BATCHED);
	const int error = p->route == ADOPT_ALONE ? name_alone(job, p) : 0;

	if (error || p->item.stage == ADOPT_PLACED)
		return error;
	if (p->route == ADOPT_BATCH_NAMED)
		job->report.bytes += adopt_file_data_bytes(&p->original.st);
	job->report.copied++;
	if (adopt_outdated_is(job, p->original.path, VERDICT_BROUGHT_BACK))
		adopt_report_brought_back(&job->report, p->original.path);
	if (p->item.variant > 0)
		adopt_dirs_report_renamed(job, p->dir, p->original.name, p->name, &p->item);
	if (p->lost && !job->move)
		adopt_report_problem(&job->report, ADOPT_INEXACT, p->original.path,
				     "its copy does not have its %s", p->lost);
	return save_named(job, p);
}

void adopt_place_end(struct adopt_placement *p)
{
	fdio_cleanup(&p->unnamed);
	p->unnamed = -1;
}
