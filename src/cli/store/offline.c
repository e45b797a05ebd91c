// SPDX-License-Identifier: MIT
/*
 * offline.c - see offline.h
 *
 * The store is opened to be looked at (host_look()): its journal is replayed into an index of its
 * own in a scratch directory.  So what is read does not depend on the index that the daemon keeps,
 * and that one can be compared with it.  That index only says which part of the journal a power
 * cut may have damaged.
 */
#include "cli/store/offline.h"
#include "bucket/s3_process.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/members/recovery/sheet.h"
#include "cli/status/bucket_facts.h"
#include "cli/store/file_bar.h"
#include "cli/store/store_repair.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "config/device.h"
#include "folder/open/hoststart.h"
#include "os/fdio.h"
#include "os/program.h"
#include "store/aside.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

#define BUCKET_READ_MS 20000

/* ---- the store ---- */

/* A store takes precedence over the mount point that it may be in. */
static bool is_store(const char *path)
{
	auto_fd dir = strchr(path, '/') ? open(path, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;

	return dir >= 0 && faccessat(dir, "local.db", F_OK, 0) == 0 &&
	       faccessat(dir, "journal", F_OK, 0) == 0;
}

static enum exits find_store(const char *name, struct store *s)
{
	static struct paths p; /* too large for the stack */
	struct conf conf;
	struct located folder;
	char why[CONF_WHY];
	bool made;
	const enum exits x = client_paths(&p);

	if (x)
		return x;
	if (!s->recovery_key && access(p.key, F_OK) < 0)
		return client_fail(EXIT_FAILED,
				   "cannot read the store: this computer's key %s is missing. "
				   "Restore the key from a backup.",
				   p.key);
	if (!s->recovery_key && device_load(&p, &s->device, &made, why, sizeof(why)))
		return client_fail(EXIT_FAILED, "%s", why);
	if (!is_store(name) && locate_folder(name, &folder))
		name = folder.name;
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
	return e ? client_fail(EXIT_USAGE, "the folder name \"%s\" is too long", name) : EXIT_DONE;
}

enum exits offline_make_scratch(struct store *s)
{
	const char *top = getenv("TMPDIR");

	if (snprintf(s->scratch, sizeof(s->scratch), "%s/peerfs-XXXXXX",
		     top && top[0] == '/' ? top : "/var/tmp") >= (int)sizeof(s->scratch) ||
	    !mkdtemp(s->scratch))
		return client_fail(EXIT_FAILED,
				   "cannot create a temporary directory in %s: %s. Set TMPDIR to "
				   "another directory.",
				   top ? top : "/var/tmp", strerror(errno));
	return EXIT_DONE;
}

enum exits offline_cannot_open(const struct store *s, enum err e)
{
	switch ((int)e) {
	case ERR_BUSY:
		return client_fail(
			EXIT_FAILED,
			"cannot open the store %s: the daemon is using it. Run: peerfs daemon stop",
			s->path);
	case ERR_NOENT:
		return client_fail(EXIT_NO_SUCH,
				   "there is no store in %s. Give the name of a folder or the path "
				   "of a store, and check that its disk is mounted.",
				   s->path);
	case ERR_REFUSED:
		return client_fail(EXIT_REFUSED,
				   "cannot open the store %s: it belongs to another computer, and "
				   "needs the device.key file of that computer",
				   s->path);
	case ERR_DAMAGED:
		return client_fail(EXIT_FAILED,
				   "the store %s is damaged. Run: peerfs fsck %s --repair", s->path,
				   output_quote(s->path));
	case ERR_VERSION:
		return client_fail(EXIT_VERSION,
				   "cannot open the store %s: a newer version of peerfs wrote it. "
				   "Upgrade peerfs.",
				   s->path);
	default:
		return client_fail(EXIT_FAILED, "cannot read the store %s: %s", s->path,
				   err_text(e));
	}
}

static bool has_lost_keys(const struct store *s, enum err e)
{
	struct local_db local;

	if (e == ERR_DAMAGED)
		return true;
	if (e != ERR_REFUSED)
		return false;
	/* Another device's store may be refused although it is intact. */
	return !files_read_local(s->path, &local) && device_equal(&local.device, &s->device.pub);
}

enum exits offline_cannot_salvage(const struct store *s, enum err e)
{
	if (e == ERR_NOSPC)
		return client_fail(EXIT_NO_SPACE,
				   "cannot go on with the store %s: the disk is full. Nothing was "
				   "lost. Free some space, and run the command again.",
				   s->path);
	if (!has_lost_keys(s, e))
		return offline_cannot_open(s, e);
	return client_fail(
		EXIT_FAILED,
		"cannot read the store %s: its keys are lost from both the journal and the index. "
		"Restore it from a backup, or join the folder again, which reuses its contents.",
		s->path);
}

/* The store of ignored files may be given by its own path. */
static bool is_private(const struct store *s)
{
	struct aside_path path;
	struct stat own, inner;

	return aside_has(s->path, "../local.db") && stat(s->path, &own) == 0 &&
	       stat(aside_join(&path, s->path, "../" FILES_PRIVATE), &inner) == 0 &&
	       own.st_ino == inner.st_ino;
}

struct host_config offline_config_of(const struct store *s)
{
	return (struct host_config){.store = s->path,
				    .device = &s->device,
				    .device_name = "",
				    .is_private = is_private(s),
				    .read_timeout_ms = s->bucket[0] ? BUCKET_READ_MS : 1000};
}

static void on_replay(void *arg, uint64_t bytes, uint64_t total)
{
	struct progress *bar = arg;

	bar->bytes = bytes;
	bar->total_bytes = total;
	progress_draw(bar);
}

struct tail_probe {
	const char *store;
	struct aside_path scratch;
	struct host_tail tail;
};

static int probe_tail(void *tail_probe)
{
	struct tail_probe *p = tail_probe;

	if (mkdir(p->scratch.text, 0700) < 0)
		return EXIT_FAILED;
	p->tail = hoststart_find_tail(p->store, p->scratch.text);
	return EXIT_DONE;
}

/* Ask the store's own index.  That happens in a child process, which a damaged index may end. */
static struct host_tail find_tail(const struct store *s)
{
	struct tail_probe probe = {.store = s->path};

	(void)aside_join(&probe.scratch, s->scratch, "tail");
	(void)program_call(probe_tail, &probe, sizeof(probe));
	paths_remove(probe.scratch.text);
	return probe.tail;
}

struct host_config offline_config_for_replay(struct store *s, const char *label)
{
	struct host_config c = offline_config_of(s);

	c.tail = find_tail(s);
	s->bar = progress_start(label);
	c.on_replay = s->bar.visible ? on_replay : NULL;
	c.on_replay_arg = &s->bar;
	return c;
}

/* If the store has a bucket, start the program through which its contents are read. */
static enum exits start_bucket_program(struct store *s)
{
	char why[S3_PROCESS_WHY], dir[PATHS_MAX];

	if (!bucket_facts_find(s->path, dir) || s3_process_is_running(dir))
		return EXIT_DONE;
	if (s3_process_start(dir, why))
		return client_fail(EXIT_FAILED, "cannot read the store's bucket: %s", why);
	memcpy(s->bucket, dir, sizeof(dir));
	return EXIT_DONE;
}

void offline_stop_bucket_program(const struct store *s)
{
	char why[S3_PROCESS_WHY];

	if (s->bucket[0] && s3_process_stop(s->bucket, why))
		output_warn("%s", why);
}

static enum exits read_recovery_key(struct store *s)
{
	struct local_db local = {0};

	if (files_read_local(s->path, &local) == ERR_NOENT && !files_are_in(s->path))
		return offline_cannot_open(s, ERR_NOENT);
	return sheet_read(s->recovery_key, &local.folder, &s->device);
}

enum exits offline_prepare_store(const char *name, struct store *s)
{
	enum exits x = find_store(name, s);

	if (!x && s->recovery_key)
		x = read_recovery_key(s);
	return x ? x : start_bucket_program(s);
}

enum err offline_check_journal(struct store *s, const char *store)
{
	struct aside_path scratch;
	struct files *files;
	enum err e = files_look(store, &files);

	if (e == ERR_BUSY || e == ERR_VERSION || !files_are_in(store))
		return e;
	const uint64_t end =
		store_repair_index_end(store, aside_join(&scratch, s->scratch, "probe"));

	s->has_index = end;
	if (e)
		return e == ERR_NOENT ? ERR_DAMAGED : e;
	e = files_check_journal(store, end);
	files_close(files);
	return e;
}

enum exits offline_check_journals(struct store *s)
{
	struct aside_path ignored;
	const enum exits x = offline_make_scratch(s);

	if (x)
		return x;
	enum err e = offline_check_journal(s, s->path);

	if (!e && files_are_in(aside_join(&ignored, s->path, FILES_PRIVATE)))
		e = offline_check_journal(s, ignored.text);
	paths_remove(s->scratch);
	return e ? offline_cannot_open(s, e) : EXIT_DONE;
}

enum err offline_look_at_store(struct store *s)
{
	const struct host_config c = offline_config_for_replay(s, "Opening");
	const enum err e = host_look(&c, s->scratch, false, &s->host);

	progress_end(&s->bar);
	return e;
}

enum exits offline_open_store(struct store *s)
{
	const enum exits x = offline_make_scratch(s);
	const enum err e = x ? ERR_OK : offline_look_at_store(s);

	if (!e)
		return x;
	paths_remove(s->scratch);
	return offline_cannot_open(s, e);
}

void offline_close_store(struct store *s)
{
	host_close(s->host);
	paths_remove(s->scratch);
}

/* ---- the tree ---- */

void offline_tell_skipped(void *arg, const char *path)
{
	(void)arg;
	(void)client_fail(
		EXIT_PARTLY,
		"skipped /%s...: the path is too long. Move it to a shorter path in the folder.",
		path);
}

/* ---- results ---- */

void offline_set_number(const char *key, uint64_t n)
{
	output_set(key, json_integer((json_int_t)n));
}

json_t *offline_start_paths(const char *key)
{
	json_t *list = output_is_json() ? json_array() : NULL;

	output_set(key, list); /* the result keeps it alive until the command ends */
	return list;
}

void offline_add_path(json_t *list, const char *path)
{
	if (list)
		(void)json_array_append_new(list, client_path(json_object(), "path", path));
}

/* ---- contents ---- */

enum err offline_read_file(struct store *s, const struct tour_item *f, uint8_t *buf,
			   int (*put)(void *arg, off_t off, const uint8_t *at, size_t len),
			   void *arg)
{
	struct host *h = s->host;
	struct event open = {.kind = EV_OPEN};
	const uint64_t bytes_before = s->bar.bytes;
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
		if (e)
			break;
		s->bar.bytes = file_bar_add(bytes_before, off + done);
		progress_draw(&s->bar);
	}
	enum err closed = host_release(h, open.open.file, false);
	return e && e != ERR_NODATA ? e : closed;
}
