// SPDX-License-Identifier: MIT
/*
 * offline.c - see offline.h
 *
 * The store is opened to be looked at (host_look()): its journal is replayed into an index of its
 * own in a scratch directory.  So what is read does not depend on the index that the daemon keeps,
 * and that one can be compared with it.
 */
#include "prog/offline.h"
#include "base/map.h"
#include "prog/client.h"
#include "prog/device.h"
#include "sys/conf.h"
#include "sys/fdio.h"
#include "sys/host.h"
#include "sys/tour.h"
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>

#define READ_BYTES (1u << 20)
#define HOLE_BYTES 4096 /* zeros of that length are not written */

/* ---- the store ---- */

struct store {
	struct host *host;
	char path[PATHS_MAX], scratch[PATHS_MAX];
	struct sign_pair device;
};

static enum exits find_store(const char *name, struct store *s)
{
	struct paths p;
	struct conf conf;
	char why[CONF_WHY];
	bool made;
	enum exits x = client_paths(&p);

	if (x)
		return x;
	if (access(p.key, F_OK) < 0)
		return client_fail(EXIT_FAILED,
				   "%s is missing: without the device's key nothing can be read",
				   p.key);
	if (device_load(&p, &s->device, &made, why, sizeof(why)))
		return client_fail(EXIT_FAILED, "%s", why);
	if (strchr(name, '/'))
		return client_absolute(name, s->path);
	if (conf_load(p.config, &conf, why, sizeof(why)))
		return client_fail(EXIT_USAGE, "%s", why);
	const struct conf_folder *f = conf_folder(&conf, name);
	enum err e = ERR_OK;

	if (f && f->store[0])
		(void)snprintf(s->path, sizeof(s->path), "%s", f->store);
	else
		e = paths_store(&p, name, s->path, sizeof(s->path));
	conf_free(&conf);
	return e ? client_fail(EXIT_USAGE, "\"%s\" is too long", name) : EXIT_DONE;
}

static enum exits make_scratch(struct store *s)
{
	const char *top = getenv("TMPDIR");

	if (snprintf(s->scratch, sizeof(s->scratch), "%s/peerfs-XXXXXX",
		     top && top[0] == '/' ? top : "/var/tmp") >= (int)sizeof(s->scratch) ||
	    !mkdtemp(s->scratch))
		return client_fail(EXIT_FAILED, "cannot make a directory in %s: %s",
				   top ? top : "/var/tmp", strerror(errno));
	return EXIT_DONE;
}

static enum exits cannot_open(const struct store *s, enum err e)
{
	switch ((int)e) {
	case ERR_BUSY:
		return client_fail(EXIT_FAILED, "%s is in use: peerfs daemon stop", s->path);
	case ERR_NOENT:
		return client_fail(EXIT_NO_SUCH, "there is no store in %s", s->path);
	case ERR_REFUSED:
		return client_fail(EXIT_REFUSED,
				   "%s belongs to another device: its key is needed, device.key",
				   s->path);
	case ERR_VERSION:
		return client_fail(EXIT_VERSION, "%s is of a newer version of peerfs: upgrade",
				   s->path);
	default:
		return client_fail(EXIT_FAILED, "%s cannot be read: %s", s->path, err_text(e));
	}
}

static struct host_config config_of(const struct store *s)
{
	return (struct host_config){
		.store = s->path, .device = &s->device, .device_name = "", .read_timeout_ms = 1000};
}

static enum exits open_store(const char *name, struct store *s)
{
	const struct host_config c = config_of(s);
	enum exits x = find_store(name, s);

	if (!x)
		x = make_scratch(s);
	const enum err e = x ? ERR_OK : host_look(&c, s->scratch, false, &s->host);
	if (!e)
		return x;
	paths_remove(s->scratch);
	return cannot_open(s, e);
}

static void close_store(struct store *s)
{
	host_close(s->host);
	paths_remove(s->scratch);
}

/* ---- the tree ---- */

static void tell_skipped(void *arg, const char *path)
{
	(void)arg;
	(void)client_fail(EXIT_PARTLY, "%s...: the path is too long, left out: move it up", path);
}

/* ---- contents ---- */

/* Each part of a file's bytes, but for long holes, to put(), which returns an errno.
 * ERR_UNREACHABLE: not all of them are here. */
static enum err read_file(struct host *h, const struct tour_item *f, uint8_t *buf,
			  int (*put)(void *arg, off_t off, const uint8_t *at, size_t len),
			  void *arg)
{
	struct event open = {.kind = EV_OPEN};
	uint32_t done = 1;

	if (f->size == 0)
		return ERR_OK;
	open.open.inode = f->inode;
	enum err e = host_step(h, &open);
	if (e)
		return e;
	for (uint64_t off = 0; !e && done; off += done) {
		e = host_seek(h, open.open.file, false, &off);
		if (!e)
			e = host_read(h, open.open.file, off, READ_BYTES, 0, true, buf, &done);
		if (!e && put && done) {
			int number = put(arg, (off_t)off, buf, done);
			e = number ? fail(fdio_errno(number)) : ERR_OK;
		}
	}
	enum err closed = host_release(h, open.open.file, false);
	return e && e != ERR_NODATA ? e : closed;
}

/* ---- fsck ---- */

struct checking {
	struct host *host;
	uint8_t *buf;
	uint64_t entries, whole, absent, damaged;
	bool name_absent; /* pieces are damaged: what lacks some may lack those */
};

static void check_entry(void *arg, const struct tour_item *e)
{
	struct checking *c = arg;

	c->entries++;
	if (e->a.type != TYPE_FILE)
		return;
	enum err r = read_file(c->host, e, c->buf, NULL, NULL);

	c->whole += !r;
	c->absent += r == ERR_UNREACHABLE;
	if (r == ERR_UNREACHABLE && c->name_absent)
		(void)client_fail(EXIT_FAILED, "/%s: not all of its contents are here", e->path);
	if (!r || r == ERR_UNREACHABLE)
		return;
	c->damaged++;
	(void)client_fail(EXIT_FAILED, "/%s: %s", e->path, err_text(r));
}

struct summary {
	struct hash tree;
	struct files_space space; /* without what was taken for torn */
};

static enum err digest(struct host *h, struct summary *ret)
{
	host_lock(h);
	enum err e = view_digest(node_view(host_node(h)), &ret->tree);
	host_unlock(h);
	return e ? e : host_space(h, &ret->space);
}

/* Of the tree that the daemon's index shows.  Never returns. */
static void tell_digest(struct store *s, int to)
{
	const struct host_config c = config_of(s);
	struct summary h;

	if (host_look(&c, s->scratch, true, &s->host))
		_exit(EXIT_NO_SUCH);
	_exit(digest(s->host, &h) || write(to, &h, sizeof(h)) < 0 ? EXIT_FAILED : EXIT_DONE);
}

/* In a process of its own, which a damaged index may end (sys/suspect.h); before there are threads.
 * *usable: a start would not make it anew.  *ret stays as it is if it cannot be read through. */
static enum exits read_index(struct store *s, bool *usable, struct summary *ret)
{
	enum exits x = make_scratch(s);
	int ends[2] = {-1, -1}, status = 0;

	if (x)
		return x;
	(void)fflush(NULL);
	const pid_t pid = pipe2(ends, O_CLOEXEC | O_NONBLOCK) < 0 ? -1 : fork();
	if (pid == 0)
		tell_digest(s, ends[1]);
	if (pid < 0 || waitpid(pid, &status, 0) < 0)
		x = client_fail(EXIT_FAILED, "cannot look at the index: %s", strerror(errno));
	else
		(void)!read(ends[0], ret, sizeof(*ret));
	*usable = !WIFEXITED(status) || WEXITSTATUS(status) != EXIT_NO_SUCH;
	fdio_cleanup(&ends[0]);
	fdio_cleanup(&ends[1]);
	paths_remove(s->scratch);
	return x;
}

/* Whether that is the tree of the journal. */
static enum exits check_index(const struct store *s, bool usable, const struct hash *shown)
{
	struct summary right;

	if (usable && (digest(s->host, &right) || memcmp(&right.tree, shown, sizeof(*shown)) != 0))
		return client_fail(
			EXIT_FAILED,
			"the index does not show what the journal says: peerfs fsck --rebuild");
	(void)puts(usable ? "index: shows the same tree"
			  : "index: cannot be used; the next start makes it anew");
	return EXIT_DONE;
}

/* The index is thrown away, and made by a start without any network. */
static enum exits rebuild_index(const struct store *s)
{
	const struct host_config c = config_of(s);
	struct host *h;
	enum err e = host_forget_index(s->path);

	if (!e)
		e = host_open(&c, &h);
	if (e)
		return cannot_open(s, e);
	host_close(h);
	(void)printf("index: made anew\n");
	return EXIT_DONE;
}

/* durable: bytes of packs, as the index knows.  By itself rot in the last piece looks torn. */
static enum exits check_contents(struct store *s, uint64_t durable)
{
	struct checking c = {.host = s->host, .buf = malloc(READ_BYTES)};
	const struct tour_visitor v = {.skipped = tell_skipped, .arg = &c, .entry = check_entry};
	struct files_space space = {0};
	uint64_t sound = 0, damaged = 0, skipped = 0;
	enum err e =
		c.buf ? files_pack_verify(host_files(s->host), &sound, &damaged) : fail(ERR_NOMEM);

	if (!e)
		e = host_space(s->host, &space);
	damaged += durable - MIN(durable, space.pack_bytes);
	c.name_absent = damaged > 0;
	if (!e)
		e = tour(s->host, &v, &skipped);
	free(c.buf);
	if (e)
		return client_fail(EXIT_FAILED, "%s: %s", s->path, err_text(e));
	(void)printf("packs: %" PRIu64 " pieces are sound", sound);
	(void)printf(damaged ? ", %" PRIu64 " bytes are damaged\n" : "\n", damaged);
	(void)printf("tree: %" PRIu64 " entries; %" PRIu64 " files are whole here, %" PRIu64
		     " are on other devices alone or in part",
		     c.entries, c.whole, c.absent);
	(void)printf(c.damaged ? ", %" PRIu64 " are damaged\n" : "\n", c.damaged);
	return damaged || c.damaged ? EXIT_FAILED : skipped ? EXIT_PARTLY : EXIT_DONE;
}

enum exits offline_fsck(const char *name, bool rebuild)
{
	struct store s = {0};
	struct summary shown = {0};
	bool usable = false;
	enum exits x = find_store(name, &s);

	if (!x && rebuild)
		x = rebuild_index(&s);
	if (!x)
		x = read_index(&s, &usable, &shown);
	if (!x)
		x = open_store(name, &s);
	if (x)
		return x;
	(void)printf("journal: sound, %" PRIu64 " bytes\n", files_journal_end(host_files(s.host)));
	x = check_index(&s, usable, &shown.tree); /* first: reading files goes on from there */
	enum exits contents = check_contents(&s, shown.space.pack_bytes);
	close_store(&s);
	x = x ? x : contents;
	(void)puts(x ? "something is wrong: see above" : "all is well");
	return x;
}

/* ---- export ---- */

struct export
{
	struct host *host;
	int dir;
	uint8_t *buf;
	struct map *links; /* inode -> path of the first name, where there are several */
	uint64_t done, absent, failed;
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
	enum err r = read_file(x->host, e, x->buf, put, &fd);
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
	enum err r = write_entry(x, e);

	x->done += !r;
	x->absent += r == ERR_UNREACHABLE;
	x->failed += r && r != ERR_UNREACHABLE;
	if (r)
		(void)client_fail(EXIT_PARTLY, "/%s: left out: %s", e->path,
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
	(void)client_fail(EXIT_PARTLY, "/%s: %s", path, strerror(number));
}

static enum exits empty_dir(const char *path, int *ret)
{
	if (mkdir(path, 0755) < 0 && errno != EEXIST)
		return client_fail(EXIT_FAILED, "cannot make %s: %s", path, strerror(errno));
	*ret = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = *ret < 0 ? NULL : opendir(path);
	if (!d)
		return client_fail(EXIT_FAILED, "cannot open %s: %s", path, strerror(errno));
	unsigned count = 0;
	while (readdir(d))
		count++;
	(void)closedir(d);
	if (count > 2)
		return client_fail(EXIT_FAILED, "%s is not empty: choose another directory", path);
	return EXIT_DONE;
}

enum exits offline_export(const char *name, const char *dir)
{
	struct export x = {.dir = -1};
	const struct tour_visitor v = {
		.skipped = tell_skipped, .arg = &x, .entry = export_entry, .left = export_left};
	struct store s = {0};
	enum exits done = open_store(name, &s);

	if (done)
		return done;
	x.host = s.host;
	x.buf = malloc(READ_BYTES);
	x.links = map_new();
	done = empty_dir(dir, &x.dir);
	if (!done) {
		enum err e = x.buf && x.links ? tour(s.host, &v, &x.failed) : fail(ERR_NOMEM);
		if (e)
			done = client_fail(EXIT_FAILED, "%s: %s", s.path, err_text(e));
	}
	if (!done) {
		(void)printf("wrote %" PRIu64 " entries to %s", x.done, dir);
		(void)printf(x.absent + x.failed ? "; %" PRIu64 " were left out\n" : "\n",
			     x.absent + x.failed);
		done = x.absent + x.failed ? EXIT_PARTLY : EXIT_DONE;
	}
	if (x.dir >= 0)
		(void)close(x.dir);
	map_free(x.links);
	free(x.buf);
	close_store(&s);
	return done;
}
