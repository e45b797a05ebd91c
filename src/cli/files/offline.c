// SPDX-License-Identifier: MIT
/*
 * offline.c - see offline.h
 *
 * The store is opened to be looked at (host_look()): its journal is replayed into an index of its
 * own in a scratch directory.  So what is read does not depend on the index that the daemon keeps,
 * and that one can be compared with it.
 */
#include "cli/files/offline.h"
#include "base/format.h"
#include "base/map.h"
#include "bucket/s3_process.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/files/file_bar.h"
#include "cli/files/store_repair.h"
#include "cli/members/sheet.h"
#include "cli/status/bucket_facts.h"
#include "cli/term/output.h"
#include "cli/term/progress.h"
#include "cli/term/terminal.h"
#include "config/conf.h"
#include "config/device.h"
#include "folder/host.h"
#include "folder/open/hostsalvage.h"
#include "folder/open/hoststart.h"
#include "folder/tour.h"
#include "os/fdio.h"
#include "replica/parts/query/node_salvage.h"
#include "store/aside.h"
#include "store/journal.h"
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>

#define READ_BYTES (1u << 20)
#define BUCKET_READ_MS 20000
#define HOLE_BYTES 4096 /* zeros of that length are not written */

/* ---- the store ---- */

struct store {
	struct host *host;
	char path[PATHS_MAX], scratch[PATHS_MAX];
	char bucket[PATHS_MAX]; /* the directory of a peerfs-s3 that this command started, or "" */
	struct sign_pair device;
	const char *recovery_key; /* the file with the key to use instead, or NULL */
	bool is_repairing, has_index;
	struct progress bar; /* of the step that is running */
};

/* A store takes precedence over the mount point that it may be in. */
static bool is_store(const char *path)
{
	auto_fd dir = strchr(path, '/') ? open(path, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;

	return dir >= 0 && faccessat(dir, "local.db", F_OK, 0) == 0 &&
	       faccessat(dir, "journal", F_OK, 0) == 0;
}

static enum exits find_store(const char *name, struct store *s)
{
	struct paths p;
	struct conf conf;
	struct located folder;
	char why[CONF_WHY];
	bool made;
	enum exits x = client_paths(&p);

	if (!x && s->recovery_key)
		x = sheet_read(s->recovery_key, &(struct folder_id){{0}}, &s->device);
	if (x)
		return x;
	if (!s->recovery_key && access(p.key, F_OK) < 0)
		return client_fail(EXIT_FAILED,
				   "cannot read the store: this device's key %s is missing. "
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

static enum exits make_scratch(struct store *s)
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

static enum exits cannot_open(const struct store *s, enum err e)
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
				   "cannot open the store %s: it belongs to another device, and "
				   "needs the device.key file of that device",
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

/* The store of ignored files may be given by its own path. */
static bool is_private(const struct store *s)
{
	struct aside_path path;
	struct stat own, inner;

	return aside_has(s->path, "../local.db") && stat(s->path, &own) == 0 &&
	       stat(aside_join(&path, s->path, "../" FILES_PRIVATE), &inner) == 0 &&
	       own.st_ino == inner.st_ino;
}

static struct host_config config_of(const struct store *s)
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

/* Return config_of(), with a new bar that follows the opening of the store. */
static struct host_config config_with_bar(struct store *s, const char *label)
{
	struct host_config c = config_of(s);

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

static void stop_bucket_program(const struct store *s)
{
	char why[S3_PROCESS_WHY];

	if (s->bucket[0] && s3_process_stop(s->bucket, why))
		output_warn("%s", why);
}

static enum exits prepare_store(const char *name, struct store *s)
{
	const enum exits x = find_store(name, s);

	return x ? x : start_bucket_program(s);
}

/* Verify a store's journal as far as its index has read it.  Call it after make_scratch(). */
static enum err check_journal(struct store *s, const char *store)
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

static enum exits check_journals(struct store *s)
{
	struct aside_path ignored;
	const enum exits x = make_scratch(s);

	if (x)
		return x;
	enum err e = check_journal(s, s->path);

	if (!e && files_are_in(aside_join(&ignored, s->path, FILES_PRIVATE)))
		e = check_journal(s, ignored.text);
	paths_remove(s->scratch);
	return e ? cannot_open(s, e) : EXIT_DONE;
}

static enum err look_at_store(struct store *s)
{
	const struct host_config c = config_with_bar(s, "Opening");
	const enum err e = host_look(&c, s->scratch, false, &s->host);

	progress_end(&s->bar);
	return e;
}

static enum exits open_store(struct store *s)
{
	const enum exits x = make_scratch(s);
	const enum err e = x ? ERR_OK : look_at_store(s);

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
	(void)client_fail(
		EXIT_PARTLY,
		"skipped /%s...: the path is too long. Move it to a shorter path in the folder.",
		path);
}

/* ---- results ---- */

static void set_number(const char *key, uint64_t n)
{
	output_set(key, json_integer((json_int_t)n));
}

/* Add a list to the JSON result, and return it for add_path(). */
static json_t *start_paths(const char *key)
{
	json_t *list = output_is_json() ? json_array() : NULL;

	output_set(key, list); /* the result keeps it alive until the command ends */
	return list;
}

static void add_path(json_t *list, const char *path)
{
	if (list)
		(void)json_array_append_new(list, client_path(json_object(), "path", path));
}

/* ---- contents ---- */

/* Each part of a file's bytes, but for long holes, to put(), which returns an errno.
 * ERR_UNREACHABLE: not all of them are here. */
static enum err read_file(struct store *s, const struct tour_item *f, uint8_t *buf,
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

/* ---- fsck ---- */

struct checking {
	struct store *store;
	json_t *damaged_paths;
	uint8_t *buf;
	uint64_t entries, whole, absent, damaged;
	bool is_alone; /* no member can supply missing contents */
	bool name_absent; /* pieces are damaged: what lacks some may lack those */
};

static void check_entry(void *arg, const struct tour_item *e)
{
	struct checking *c = arg;

	c->entries++;
	if (e->a.type != TYPE_FILE)
		return;
	const uint64_t bytes_before = c->store->bar.bytes;
	enum err r = read_file(c->store, e, c->buf, NULL, NULL);

	file_bar_advance(&c->store->bar, e, bytes_before);
	r = r == ERR_UNREACHABLE && c->is_alone ? ERR_DAMAGED : r;
	c->whole += !r;
	c->absent += r == ERR_UNREACHABLE;
	if (r == ERR_UNREACHABLE && c->name_absent)
		(void)client_fail(
			EXIT_FAILED,
			"/%s may be damaged: some of its contents are missing on this device",
			e->path);
	if (!r || r == ERR_UNREACHABLE)
		return;
	c->damaged++;
	add_path(c->damaged_paths, e->path);
	(void)client_fail(EXIT_FAILED, "cannot read /%s: %s", e->path, err_text(r));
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

/* In a process of its own, which a damaged index may end (store/suspect.h); before there are
 * threads. *usable: a start would not make it anew.  *ret stays as it is if it cannot be read
 * through. */
static enum exits read_index(struct store *s, bool *usable, struct summary *ret)
{
	enum exits x = make_scratch(s);
	int ends[2] = {-1, -1}, status = 0;

	if (x)
		return x;
	if (terminal_is_smart(stderr))
		terminal_show_line("Reading the index");
	(void)fflush(NULL);
	const pid_t pid = pipe2(ends, O_CLOEXEC | O_NONBLOCK) < 0 ? -1 : fork();
	if (pid == 0)
		tell_digest(s, ends[1]);
	if (pid < 0 || waitpid(pid, &status, 0) < 0)
		x = client_fail(EXIT_FAILED, "cannot start a process to check the index: %s",
				strerror(errno));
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

	if (usable &&
	    (digest(s->host, &right) || memcmp(&right.tree, shown, sizeof(*shown)) != 0)) {
		output_set_text("index", "mismatch");
		return client_fail(
			EXIT_FAILED,
			"the index does not match the journal. Run: peerfs fsck --rebuild %s",
			output_quote(s->path));
	}
	output_set_text("index", usable ? "ok" : "unusable");
	output_say("index: %s",
		   usable ? "matches the journal"
			  : "missing or unusable; the daemon rebuilds it when it starts");
	return EXIT_DONE;
}

/* Alerts are derived with the index, so it must be built with the folder's own setting. */
static NOINLINE void set_brake(const struct store *s, struct host_config *c)
{
	struct conf conf = {0};
	char why[CONF_WHY], path[PATHS_MAX];
	struct stat ours, theirs;
	struct paths p;

	c->brake = true;
	if (client_paths(&p) || stat(s->path, &ours) < 0 ||
	    conf_load(p.config, &conf, why, sizeof(why)))
		return;
	for (size_t k = 0; k < conf.folder_count; k++) {
		const struct conf_folder *f = &conf.folders[k];

		if (paths_store(&p, f->name, path, sizeof(path)) ||
		    stat(f->store[0] ? f->store : path, &theirs) < 0 ||
		    theirs.st_dev != ours.st_dev || theirs.st_ino != ours.st_ino)
			continue;
		c->brake = f->brake != CONF_BRAKE_NO;
		c->brake_warns = f->brake == CONF_BRAKE_WARN;
	}
	conf_free(&conf);
}

/* The index is replaced, and then completed by a start without any network. */
static enum exits rebuild_index(struct store *s)
{
	struct host_config c = config_with_bar(s, "Rebuilding");
	struct host *h;

	set_brake(s, &c);
	enum err e = hoststart_rebuild_index(&c);

	c.on_replay = NULL;
	if (!e)
		e = host_open(&c, &h);
	if (e)
		return cannot_open(s, e);
	host_close(h);
	output_say("index: rebuilt");
	return EXIT_DONE;
}

static void on_piece(void *arg, uint64_t bytes)
{
	struct progress *bar = arg;

	bar->bytes = MIN(bar->bytes + bytes, bar->total_bytes);
	progress_draw(bar);
}

/* durable: bytes of packs, as the index knows.  By itself rot in the last piece looks torn. */
static enum err check_packs(struct store *s, uint64_t durable, uint64_t *ret_damaged)
{
	const struct pack_watch watch = {on_piece, &s->bar};
	struct files_space space;
	uint64_t sound, damaged;
	enum err e = host_space(s->host, &space);

	if (e)
		return e;
	s->bar = progress_start("Checking blocks");
	s->bar.total_bytes = space.pack_bytes;
	progress_draw(&s->bar);
	e = files_pack_verify(host_files(s->host), &watch, &sound, &damaged);
	if (!e)
		e = host_space(s->host, &space);
	if (e)
		return e;
	damaged += durable - MIN(durable, space.pack_bytes);
	set_number("pieces", sound);
	set_number("damaged_bytes", damaged);
	output_say("contents: %s intact%s%s", format_count(sound, "block", "blocks").text,
		   damaged ? "; damaged: " : "", damaged ? format_bytes(damaged).text : "");
	*ret_damaged = damaged;
	return ERR_OK;
}

static void report_files(const struct checking *c, uint64_t skipped)
{
	set_number("entries", c->entries);
	set_number("files_complete", c->whole);
	set_number("files_absent", c->absent);
	set_number("files_damaged", c->damaged);
	set_number("skipped", skipped);
	output_say(
		"files: %s complete on this device, %s partly or only on other devices, %s damaged",
		format_number(c->whole).text, format_number(c->absent).text,
		format_number(c->damaged).text);
}

static enum exits check_contents(struct store *s, uint64_t durable)
{
	struct checking c = {.store = s,
			     .buf = malloc(READ_BYTES),
			     .damaged_paths = start_paths("damaged_paths")};
	const struct tour_visitor v = {.skipped = tell_skipped, .arg = &c, .entry = check_entry};
	uint64_t damaged = 0, skipped = 0;
	enum err e = c.buf ? check_packs(s, durable, &damaged) : fail(ERR_NOMEM);

	host_lock(s->host);
	c.is_alone = node_salvage_is_alone(host_node(s->host));
	host_unlock(s->host);
	c.name_absent = damaged > 0;
	if (!e)
		e = file_bar_start(s->host, "Checking files", &s->bar);
	if (!e)
		e = tour(s->host, &v, &skipped);
	free(c.buf);
	if (e)
		return client_fail(EXIT_FAILED, "cannot read the store %s: %s", s->path,
				   err_text(e));
	report_files(&c, skipped);
	if (s->is_repairing && c.damaged)
		return client_fail(EXIT_PARTLY, "the contents of the files above are lost. Restore "
						"them from a backup, or remove them.");
	if (s->is_repairing && damaged && !c.is_alone)
		output_say("Members supply the damaged contents once the daemon runs.");
	if (!s->is_repairing && (damaged || c.damaged))
		return client_fail(EXIT_FAILED,
				   "the store %s is damaged. To repair it from other devices, run: "
				   "peerfs daemon start && peerfs scrub",
				   s->path);
	return skipped ? EXIT_PARTLY : EXIT_DONE;
}

static enum exits check_store(struct store *s, bool rebuild)
{
	struct summary shown = {0};
	bool usable = false;
	enum exits x = check_journals(s);

	if (!x && rebuild)
		x = rebuild_index(s);
	if (!x)
		x = read_index(s, &usable, &shown);
	if (!x)
		x = open_store(s);
	if (x)
		return x;
	const uint64_t bytes = journal_bytes(files_journal(host_files(s->host)));

	output_set_text("store", s->path);
	output_set("rebuilt", json_boolean(rebuild));
	set_number("journal_bytes", bytes);
	output_say("journal: intact, %s", format_bytes(bytes).text);
	x = check_index(s, usable, &shown.tree); /* first: reading files goes on from there */
	enum exits contents = check_contents(s, shown.space.pack_bytes);
	close_store(s);
	x = x ? x : contents;
	if (!x && aside_state(s->path) == ASIDE_INCOMPLETE)
		return client_fail(EXIT_PARTLY,
				   "an earlier repair still waits for missing changes. Run: peerfs "
				   "daemon start && peerfs status");
	if (!x && !s->is_repairing)
		output_say("no problems found");
	return x;
}

static bool has_passphrase(void *arg)
{
	struct paths p;

	(void)arg;
	return client_paths(&p) || device_has_passphrase(&p);
}

static enum exits cannot_salvage(const struct store *s, enum err e)
{
	struct local_db local;

	if (e == ERR_NOSPC)
		return client_fail(EXIT_NO_SPACE,
				   "cannot go on with the store %s: the disk is full. Nothing was "
				   "lost. Free some space, and run the command again.",
				   s->path);
	if (e != ERR_DAMAGED && (e != ERR_REFUSED || files_read_local(s->path, &local) ||
				 !device_equal(&local.device, &s->device.pub)))
		return cannot_open(s, e);
	return client_fail(
		EXIT_FAILED,
		"cannot read the store %s: its keys are lost from both the journal and the index. "
		"Restore it from a backup, or join the folder again, which reuses its contents.",
		s->path);
}

/* Nobody else has the ignored files, so their damaged contents can only be named. */
static NOINLINE enum exits check_ignored(const struct store *of)
{
	struct store s = {.device = of->device, .is_repairing = true};

	if (snprintf(s.path, sizeof(s.path), "%s/" FILES_PRIVATE, of->path) >=
		    (int)sizeof(s.path) ||
	    !files_are_in(s.path))
		return EXIT_DONE;
	output_say("Checking the ignored files");
	const enum exits x = check_store(&s, true);

	output_say("Checking the shared files");
	return x;
}

/* If the journal is intact, a new index forgets the damaged blocks, so they are fetched again. */
static NOINLINE enum exits repair(struct store *s, bool accepts_loss)
{
	struct host_config c = config_of(s);
	struct aside_path probe;
	enum exits x = files_are_in(s->path) ? make_scratch(s) : cannot_open(s, ERR_NOENT);

	if (x)
		return x;
	set_brake(s, &c);
	c.has_passphrase = has_passphrase;
	const enum err e =
		store_repair_run(&c, aside_join(&probe, s->scratch, "probe"), accepts_loss, &x);

	paths_remove(s->scratch);
	if (e != ERR_NODATA)
		return e ? cannot_salvage(s, e) : x;
	const enum exits ignored = check_ignored(s);

	x = check_store(s, true);
	return x ? x : ignored;
}

static enum exits import_store(const struct store *s, const char *from)
{
	const struct host_config c = config_of(s);
	const enum err e = store_repair_import(&c, from);

	if (!e || e == ERR_BUSY)
		return e ? cannot_open(s, e) : EXIT_DONE;
	return client_fail(exits_of(e), "cannot import %s into %s: %s", from, s->path,
			   e == ERR_INVAL ? "it is the store of another folder" : err_text(e));
}

enum exits offline_fsck(const char *name, const struct offline_options *options)
{
	struct store s = {.is_repairing = options->repairs};
	enum exits x = prepare_store(name, &s);

	if (!x && options->import_from)
		x = import_store(&s, options->import_from);
	if (!x)
		x = options->repairs ? repair(&s, options->accepts_loss)
				     : check_store(&s, options->rebuilds);
	stop_bucket_program(&s);
	return x;
}

/* ---- export ---- */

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
	enum err r = read_file(x->store, e, x->buf, put, &fd);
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
	add_path(x->skipped_paths, e->path);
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
	const struct tour_visitor v = {.skipped = tell_skipped,
				       .arg = x,
				       .entry = export_entry,
				       .left = export_left,
				       .with_journals = true};
	enum err e = x->buf && x->links ? file_bar_start(x->host, "Exporting", &x->store->bar)
					: fail(ERR_NOMEM);

	x->skipped_paths = start_paths("skipped_paths");
	if (!e)
		e = tour(x->host, &v, &x->failed);
	if (e)
		return client_fail(EXIT_FAILED, "cannot read the store %s: %s", x->store->path,
				   err_text(e));
	output_set_text("store", x->store->path);
	output_set_text("to", dir);
	set_number("entries", x->done);
	set_number("files", x->files);
	set_number("bytes", x->bytes);
	set_number("absent", x->absent);
	set_number("failed", x->failed);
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
	struct host_config c = config_of(s);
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
		return cannot_salvage(s, e);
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
			    &(struct tour_visitor){
				    .arg = x, .entry = export_older, .skipped = tell_skipped},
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
	enum exits done = make_scratch(s);

	if (done)
		return done;
	enum err e = check_journal(s, s->path);

	if (!e && !files_read_local(s->path, &local) &&
	    !device_equal(&local.device, &s->device.pub))
		e = ERR_REFUSED;
	if (!e)
		e = look_at_store(s);
	x.buf = malloc(READ_BYTES);
	x.links = map_new();
	if (e == ERR_DAMAGED || e == ERR_IO || e == ERR_REFUSED)
		done = export_salvaged(&x, dir);
	else
		done = e ? cannot_open(s, e) : export_host(&x, dir);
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
	close_store(s);
	return done;
}

enum exits offline_export(const char *name, const char *dir, const char *recovery_key)
{
	struct store s = {.recovery_key = recovery_key};
	enum exits x = prepare_store(name, &s);

	if (!x)
		x = export_store(&s, dir);
	stop_bucket_program(&s);
	return x;
}
