// SPDX-License-Identifier: MIT
/* export.c - see export.h */
#include "cli/store/export.h"
#include "base/format.h"
#include "base/map.h"
#include "cli/client/client.h"
#include "cli/store/file_bar.h"
#include "cli/store/offline.h"
#include "cli/term/output.h"
#include "folder/open/hostsalvage.h"
#include "folder/open/hoststart.h"
#include "os/fdio.h"
#include "store/aside.h"
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#define HOLE_BYTES 4096 /* zeros of that length are not written */

struct export
{
	struct store *store;
	struct host *host;
	int dir;
	uint8_t *buf;
	struct map *links; /* inode -> path of the first name, where there are several */
	struct map *unreadable; /* the paths of skipped files, if older versions may exist */
	uint64_t done, absent, failed;
	uint64_t files, bytes; /* regular files among the entries that are done */
	json_t *skipped_paths;
};

static bool all_zero(const uint8_t *p, size_t len)
{
	return p[0] == 0 && memcmp(p, p + 1, len - 1) == 0;
}

static int put(void *arg, off_t off, const uint8_t *at, size_t len)
{
	const int *fd = arg;

	for (size_t k = 0; k < len;) {
		size_t n = MIN(len - k, (size_t)HOLE_BYTES);
		while (!all_zero(at + k, n) && k + n < len && n < READ_BYTES) {
			size_t more = MIN(len - k - n, (size_t)HOLE_BYTES);
			if (all_zero(at + k + n, more))
				break;
			n += more;
		}
		if (!all_zero(at + k, n)) {
			ssize_t w = pwrite(*fd, at + k, n, off + (off_t)k);
			if (w < 0)
				return errno;
			n = (size_t)w;
		}
		k += n;
	}
	return 0;
}

static void fill_times(int64_t mtime_ns, struct timespec ret[2])
{
	int64_t sec = mtime_ns / 1000000000, ns = mtime_ns % 1000000000;

	ret[0] = (struct timespec){.tv_nsec = UTIME_OMIT};
	ret[1] = (struct timespec){.tv_sec = ns < 0 ? sec - 1 : sec,
				   .tv_nsec = ns < 0 ? ns + 1000000000 : ns};
}

/*
 * Owner (only root may give it), times, and of what is no symlink the mode.  But no powers: what
 * another member marked as set-user-id, say, must not act for root here.
 */
static int set_attrs(const struct export *x, const char *path, const struct view_attr *a)
{
	struct timespec times[2];
	const bool link = a->type == TYPE_SYMLINK;

	fill_times(a->mtime_ns, times);
	if (a->has_owner && geteuid() == 0 &&
	    fchownat(x->dir, path, a->uid, a->gid, AT_SYMLINK_NOFOLLOW) < 0)
		return errno;
	if (!link && fchmodat(x->dir, path, a->mode & 01777, 0) < 0)
		return errno;
	return utimensat(x->dir, path, times, AT_SYMLINK_NOFOLLOW) < 0 ? errno : 0;
}

/* Only user.*: the others give powers.  Where the files go there may be none: then they are left
 * out without a word. */
static void set_xattrs(const struct export *x, const struct tour_item *e, int fd)
{
	char last[XATTR_NAME_MAX_BYTES + 1];
	size_t len = 0;

	for (;;) {
		struct bytes key, value = {0}, after = {(const uint8_t *)last, len};
		struct wr copy = {0};

		host_lock(x->host);
		struct view *v = node_view(host_node(x->host));
		enum err r = view_xattr_next(v, e->inode, after, &key);
		if (!r) {
			len = key.len;
			memcpy(last, key.at, len);
			last[len] = 0;
			r = view_xattr(v, e->inode, (struct bytes){(const uint8_t *)last, len},
				       &value);
		}
		if (!r)
			wr_bytes(&copy, value);
		host_unlock(x->host);
		if (!r && !copy.bad && strncmp(last, "user.", 5) == 0)
			(void)fsetxattr(fd, last, copy.at ? copy.at : (const uint8_t *)"", copy.len,
					0);
		wr_fini(&copy);
		if (r)
			return;
	}
}

static enum err write_file(struct export *x, const struct tour_item *e)
{
	int fd = openat(x->dir, e->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd < 0)
		return fail(fdio_errno(errno));
	enum err r = offline_read_file(x->store, e, x->buf, put, &fd);
	if (!r && ftruncate(fd, (off_t)e->size) < 0)
		r = fail(fdio_errno(errno));
	if (!r)
		set_xattrs(x, e, fd);
	if (close(fd) < 0 && !r)
		r = fail(fdio_errno(errno));
	if (r)
		(void)unlinkat(x->dir, e->path, 0); /* a part of a file is worse than none */
	return r;
}

/* Mode, owner and times come when it is full. */
static enum err write_dir(const struct export *x, const struct tour_item *e)
{
	if (mkdirat(x->dir, e->path, 0700) < 0)
		return fail(fdio_errno(errno));
	auto_fd fd = openat(x->dir, e->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return fail(fdio_errno(errno));
	set_xattrs(x, e, fd);
	return ERR_OK;
}

/* Whether another name of it is there already, and is linked now. */
static bool link_known(struct export *x, const struct tour_item *e, enum err *r)
{
	uint8_t id[16];
	struct bytes first;

	memcpy(id, &e->inode.inc, 8);
	memcpy(id + 8, &e->inode.op, 8);
	if (e->a.nlink < 2)
		return false;
	if (!map_get(x->links, BYTES_OF(id), &first)) {
		*r = map_put(x->links, BYTES_OF(id),
			     (struct bytes){(const uint8_t *)e->path, strlen(e->path) + 1});
		return *r != ERR_OK;
	}
	if (linkat(x->dir, (const char *)first.at, x->dir, e->path, 0) < 0)
		return false; /* the first could not be written, say: this is a file of its own */
	*r = ERR_OK;
	return true;
}

static enum err write_entry(struct export *x, const struct tour_item *e)
{
	int made = 0;
	enum err r;

	if (e->a.type != TYPE_DIR && link_known(x, e, &r))
		return r;
	switch ((int)e->a.type) {
	case TYPE_FILE:
		r = write_file(x, e);
		if (r)
			return r;
		break;
	case TYPE_DIR:
		return write_dir(x, e);
	case TYPE_SYMLINK:
		made = symlinkat(e->target, x->dir, e->path);
		break;
	case TYPE_FIFO:
		made = mkfifoat(x->dir, e->path, 0600);
		break;
	case TYPE_SOCKET:
		made = mknodat(x->dir, e->path, S_IFSOCK | 0600, 0);
		break;
	default: /* a device node is a power, too */
		return fail(ERR_PERM);
	}
	int number = made < 0 ? errno : set_attrs(x, e->path, &e->a);
	return number ? fail(fdio_errno(number)) : ERR_OK;
}

static void export_entry(void *arg, const struct tour_item *e)
{
	struct export *x = arg;
	const uint64_t bytes_before = x->store->bar.bytes;
	enum err r = write_entry(x, e);

	file_bar_advance(&x->store->bar, e, bytes_before);
	x->done += !r;
	x->absent += r == ERR_UNREACHABLE;
	x->failed += r && r != ERR_UNREACHABLE;
	if (!r && e->a.type == TYPE_FILE) {
		x->files++;
		x->bytes = file_bar_add(x->bytes, e->size);
	}
	if (!r)
		return;
	offline_add_path(x->skipped_paths, e->path);
	if (x->unreadable)
		(void)!map_put(x->unreadable, bytes_text(e->path), bytes_text(""));
	(void)client_fail(EXIT_PARTLY, "skipped /%s: %s", e->path,
			  r == ERR_UNREACHABLE ? "its contents are not on this device"
					       : err_text(r));
}

static void export_left(void *arg, const char *path, const struct view_attr *a)
{
	struct export *x = arg;
	int number = *path ? set_attrs(x, path, a) : 0;

	if (!number)
		return;
	x->failed++;
	(void)client_fail(EXIT_PARTLY, "cannot set the owner, mode or time of /%s: %s", path,
			  strerror(number));
}

static enum exits empty_dir(const char *path, int *ret)
{
	if (mkdir(path, 0755) < 0 && errno != EEXIST)
		return client_fail(EXIT_FAILED, "cannot create %s: %s", path, strerror(errno));
	*ret = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = *ret < 0 ? NULL : opendir(path);
	if (!d)
		return client_fail(EXIT_FAILED, "cannot open %s: %s", path, strerror(errno));
	unsigned count = 0;
	while (readdir(d))
		count++;
	(void)closedir(d);
	if (count > 2)
		return client_fail(
			EXIT_FAILED,
			"cannot export into %s: it is not empty. Choose an empty or new directory.",
			path);
	return EXIT_DONE;
}

static enum exits export_tree(struct export *x, const char *dir)
{
	const struct tour_visitor v = {.skipped = offline_tell_skipped,
				       .arg = x,
				       .entry = export_entry,
				       .left = export_left,
				       .with_journals = true};
	enum err e = x->buf && x->links ? file_bar_start(x->host, "Exporting", &x->store->bar)
					: fail(ERR_NOMEM);

	x->skipped_paths = offline_start_paths("skipped_paths");
	if (!e)
		e = tour(x->host, &v, &x->failed);
	if (e)
		return client_fail(EXIT_FAILED, "cannot read the store %s: %s", x->store->path,
				   err_text(e));
	output_set_text("store", x->store->path);
	output_set_text("to", dir);
	offline_set_number("entries", x->done);
	offline_set_number("files", x->files);
	offline_set_number("bytes", x->bytes);
	offline_set_number("absent", x->absent);
	offline_set_number("failed", x->failed);
	output_say("exported %s to %s: %s, %s", format_count(x->done, "entry", "entries").text, dir,
		   format_count(x->files, "file", "files").text, format_bytes(x->bytes).text);
	if (!x->absent && !x->failed)
		return EXIT_DONE;
	return client_fail(EXIT_PARTLY, "the export is incomplete: %s skipped%s",
			   format_count(x->absent + x->failed, "entry was", "entries were").text,
			   x->absent ? ". To download the missing contents first, run: peerfs "
				       "daemon start && peerfs fetch FOLDER"
				     : "");
}

static void export_older(void *arg, const struct tour_item *e)
{
	struct export *x = arg;

	if (e->a.type == TYPE_FILE && e->size && map_del(x->unreadable, bytes_text(e->path)) &&
	    !write_entry(x, e))
		output_warn("exported an older version of /%s", e->path);
}

static enum exits export_host(struct export *x, const char *dir)
{
	const enum exits done = empty_dir(dir, &x->dir);

	x->host = x->store->host;
	return done ? done : export_tree(x, dir);
}

/* Export a store that is damaged or another device's, or the files that a repair has set aside. */
static NOINLINE enum exits export_salvaged(struct export *x, const char *dir)
{
	struct store *s = x->store;
	struct host_config c = offline_config_of(s);
	struct aside_path scratch, outer;
	struct hostsalvage salvage = {.from = s->path,
				      .scratch = aside_join(&scratch, s->scratch, "salvaged"),
				      .uses_index = s->has_index};
	auto_fd lock = -1;

	if (!aside_has(s->path, "packs") && aside_has(s->path, "../../" ASIDE_DIR))
		c.store = aside_join(&outer, s->path, "../..");
	enum err e = files_lock(c.store, true, &lock);

	if (!e)
		e = hostsalvage_open(&c, &salvage);
	if (e)
		return offline_cannot_salvage(s, e);
	/* In a copy, the index may be newer than the packs.  The journal has older versions. */
	x->unreadable = salvage.index_end > salvage.journal.end ? map_new() : NULL;
	s->host = salvage.host;
	const enum exits done = export_host(x, dir);

	if (salvage.is_forced)
		output_warn("some changes are lost, so files may be missing or outdated. Files "
			    "that have lost their names are called lost-*.");
	hostsalvage_close(&salvage);
	salvage.uses_index = false;
	if (x->unreadable && map_count(x->unreadable) && !hostsalvage_open(&c, &salvage)) {
		x->host = s->host = salvage.host;
		(void)!tour(x->host,
			    &(struct tour_visitor){.arg = x,
						   .entry = export_older,
						   .skipped = offline_tell_skipped},
			    &(uint64_t){0});
		hostsalvage_close(&salvage);
	}
	s->host = NULL;
	return !done && salvage.is_forced ? EXIT_PARTLY : done;
}

static NOINLINE enum exits export_store(struct store *s, const char *dir)
{
	struct export x = {.store = s, .dir = -1};
	struct aside_path aside;
	struct local_db local;
	enum exits done = offline_make_scratch(s);

	if (done)
		return done;
	enum err e = offline_check_journal(s, s->path);

	if (!e && !files_read_local(s->path, &local) &&
	    !device_equal(&local.device, &s->device.pub))
		e = ERR_REFUSED;
	if (!e)
		e = offline_look_at_store(s);
	x.buf = malloc(READ_BYTES);
	x.links = map_new();
	if (e == ERR_DAMAGED || e == ERR_IO || e == ERR_REFUSED)
		done = export_salvaged(&x, dir);
	else
		done = e ? offline_cannot_open(s, e) : export_host(&x, dir);
	if (e == ERR_REFUSED && files_are_in(aside_join(&aside, s->path, FILES_PRIVATE)))
		output_warn("the ignored files in %s were not exported. Only the key of the device "
			    "that wrote them can read them.",
			    aside.text);
	if (!done && e && e != ERR_REFUSED)
		done = client_fail(
			EXIT_PARTLY,
			"the store %s is damaged. All files that it still describes were exported.",
			s->path);
	if (!e && aside_next(s->path, &(uint32_t){0}, &aside))
		done = client_fail(done ? done : EXIT_PARTLY,
				   "a repair still waits for missing changes. For the files as "
				   "they were before it, run: peerfs export %s DIR",
				   output_quote(aside.text));
	fdio_cleanup(&x.dir);
	map_free(x.unreadable);
	map_free(x.links);
	free(x.buf);
	offline_close_store(s);
	return done;
}

enum exits export_run(const char *name, const char *dir, const char *recovery_key)
{
	struct store s = {.recovery_key = recovery_key};
	enum exits x = offline_prepare_store(name, &s);

	if (!x)
		x = export_store(&s, dir);
	offline_stop_bucket_program(&s);
	return x;
}
