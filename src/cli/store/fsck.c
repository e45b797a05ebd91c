// SPDX-License-Identifier: MIT
/* fsck.c - see fsck.h */
#include "cli/store/fsck.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/status/show_lost.h"
#include "cli/store/file_bar.h"
#include "cli/store/offline.h"
#include "cli/store/store_repair.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"
#include "config/conf.h"
#include "config/device.h"
#include "folder/jobs/hostprobe.h"
#include "folder/missing.h"
#include "folder/open/hostsalvage.h"
#include "folder/open/hoststart.h"
#include "os/fdio.h"
#include "os/program.h"
#include "store/aside.h"
#include "store/journal.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

struct checking {
	struct store *store;
	json_t *damaged_paths;
	uint8_t *buf;
	uint64_t entries, whole, absent, damaged;
	enum missing_meaning missing;
	bool name_absent; /* pieces are damaged: what lacks some may lack those */
	bool has_all_blocks; /* the daemon's index is usable, and shows no loss */
};

static json_t *ignored_results; /* while the ignored files are checked */

static void set_result(const char *key, json_t *take_value)
{
	if (ignored_results)
		(void)json_object_set_new(ignored_results, key, take_value);
	else
		output_set(key, take_value);
}

/* Return true if the disk may have lost the missing contents of a file, which no member can supply.
 * A rebuilt index has no trace of a lost pack, but a device has had what it wrote or keeps. */
static bool may_be_lost_by_disk(const struct checking *c, const struct tour_item *file)
{
	struct host *h = c->store->host;
	struct node_holding holding;

	if (c->missing != MISSING_UNEXPLAINED)
		return false;
	if (c->name_absent || !c->has_all_blocks)
		return true;
	host_lock(h);
	const bool is_own = host_is_own(h, file->a.version.inc);

	node_holding(host_node(h), file->file, &holding);
	host_unlock(h);
	return is_own || holding.kept || holding.pinned;
}

static void check_entry(void *arg, const struct tour_item *e)
{
	struct checking *c = arg;

	c->entries++;
	if (e->a.type != TYPE_FILE)
		return;
	const uint64_t bytes_before = c->store->bar.bytes;
	enum err r = offline_read_file(c->store, e, c->buf, NULL, NULL);

	file_bar_advance(&c->store->bar, e, bytes_before);
	r = r == ERR_UNREACHABLE && c->missing == MISSING_DAMAGE ? ERR_DAMAGED : r;
	const bool is_lost = r == ERR_UNREACHABLE && may_be_lost_by_disk(c, e);

	c->whole += !r;
	c->absent += r == ERR_UNREACHABLE && !is_lost;
	if (is_lost || (r == ERR_UNREACHABLE && c->name_absent))
		(void)client_fail(
			EXIT_FAILED,
			"/%s may be damaged: some of its contents are missing on this computer",
			e->path);
	else if (r == ERR_UNREACHABLE && c->missing == MISSING_UNEXPLAINED)
		output_warn("/%s is incomplete on this computer", e->path);
	if (!r || (r == ERR_UNREACHABLE && !is_lost))
		return;
	c->damaged++;
	offline_add_path(c->damaged_paths, e->path);
	if (!is_lost)
		(void)client_fail(EXIT_FAILED, "cannot read /%s: %s", e->path, err_text(r));
}

struct summary {
	struct hash tree;
	struct files_space space; /* without what was taken for torn */
	bool has_all_blocks;
};

static enum err digest(struct host *h, struct summary *ret)
{
	host_lock(h);
	enum err e = view_digest(node_view(host_node(h)), &ret->tree);
	host_unlock(h);
	return e ? e : host_space(h, &ret->space);
}

struct digest_job {
	struct store *store;
	struct summary result;
};

/* Of the tree that the daemon's index shows. */
static int tell_digest(void *arg)
{
	struct digest_job *job = arg;
	struct store *s = job->store;
	const struct host_config c = offline_config_of(s);

	if (host_look(&c, s->scratch, true, &s->host))
		return EXIT_NO_SUCH;
	if (hostsalvage_check_open_index(s->host)) /* The tree is only a small part of it. */
		return EXIT_FAILED;
	job->result.has_all_blocks = !hostprobe_has_lost_blocks(s->host);
	return digest(s->host, &job->result) ? EXIT_FAILED : EXIT_DONE;
}

/* In a process of its own, which a damaged index may end (store/suspect.h); before there are
 * threads. *usable: a start would not make it anew.  *ret stays as it is if it cannot be read
 * through. */
static enum exits read_index(struct store *s, bool *usable, struct summary *ret)
{
	enum exits x = offline_make_scratch(s);
	struct digest_job job = {s, *ret};

	if (x)
		return x;
	if (terminal_is_smart(stderr))
		terminal_show_line("Reading the index");
	const int code = program_call(tell_digest, &job, sizeof(job));

	if (code < 0)
		x = client_fail(EXIT_FAILED, "cannot start a process to check the index: %s",
				strerror(errno));
	*ret = job.result;
	*usable = code != EXIT_NO_SUCH;
	paths_remove(s->scratch);
	return x;
}

/* Whether that is the tree of the journal. */
static enum exits check_index(const struct store *s, bool usable, const struct hash *shown)
{
	struct summary right;

	if (usable &&
	    (digest(s->host, &right) || memcmp(&right.tree, shown, sizeof(*shown)) != 0)) {
		set_result("index", output_text("mismatch"));
		return client_fail(
			EXIT_FAILED,
			"the index does not match the journal. Run: peerfs fsck --rebuild %s",
			output_quote(s->path));
	}
	set_result("index", output_text(usable ? "ok" : "unusable"));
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
	static struct paths p; /* too large for the stack */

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
	const enum exits x = offline_make_scratch(s);
	struct host *h;

	if (x)
		return x;
	struct host_config c = offline_config_for_replay(s, "Rebuilding");

	paths_remove(s->scratch);
	set_brake(s, &c);
	enum err e = hoststart_rebuild_index(&c);

	c.on_replay = NULL;
	if (!e)
		e = host_open(&c, &h);
	if (e)
		return offline_cannot_open(s, e);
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
	set_result("pieces", json_integer((json_int_t)sound));
	set_result("damaged_bytes", json_integer((json_int_t)damaged));
	output_say("contents: %s intact%s%s", format_count(sound, "block", "blocks").text,
		   damaged ? "; damaged: " : "", damaged ? format_bytes(damaged).text : "");
	*ret_damaged = damaged;
	return ERR_OK;
}

static void report_files(const struct checking *c, uint64_t skipped)
{
	set_result("entries", json_integer((json_int_t)c->entries));
	set_result("files_complete", json_integer((json_int_t)c->whole));
	set_result("files_absent", json_integer((json_int_t)c->absent));
	set_result("files_damaged", json_integer((json_int_t)c->damaged));
	set_result("skipped", json_integer((json_int_t)skipped));
	output_say("files: %s complete on this computer, %s %s, %s damaged",
		   format_number(c->whole).text, format_number(c->absent).text,
		   c->missing == MISSING_UNEXPLAINED ? "incomplete"
						     : "partly or only on other computers",
		   format_number(c->damaged).text);
}

static enum exits report_damage(const struct checking *c, uint64_t damaged_bytes)
{
	const struct store *s = c->store;
	/* A repair has just done what it can, and no member has the ignored files. */
	const bool suggests_scrub = !s->is_repairing && !s->is_ignored_part;

	if (!damaged_bytes && !c->damaged)
		return EXIT_DONE;
	if (suggests_scrub)
		return client_fail(EXIT_FAILED,
				   "the store %s is damaged. To %s, run: "
				   "peerfs daemon start && peerfs scrub",
				   s->path,
				   c->missing == MISSING_NORMAL ? "repair it from other computers"
								: "see which files are lost");
	if (c->damaged)
		return client_fail(EXIT_PARTLY, "the contents of the files above are lost. Restore "
						"them from a backup, or remove them.");
	if (c->missing == MISSING_NORMAL)
		output_say("The other computers supply the damaged contents once the daemon runs.");
	return EXIT_DONE;
}

static enum exits report_unexplained(const struct checking *c)
{
	if (c->missing != MISSING_UNEXPLAINED || !c->absent)
		return EXIT_DONE;
	return client_fail(EXIT_PARTLY,
			   SHOW_LOST_UNEXPLAINED "peerfs daemon start && peerfs status",
			   format_count(c->absent, "file lacks", "files lack").text);
}

static enum exits check_contents(struct store *s, const struct summary *indexed)
{
	struct checking c = {.store = s, .buf = malloc(READ_BYTES), .damaged_paths = json_array()};
	const struct tour_visitor v = {
		.skipped = offline_tell_skipped, .arg = &c, .entry = check_entry};
	uint64_t damaged = 0, skipped = 0;
	enum err e = c.buf ? check_packs(s, indexed->space.pack_bytes, &damaged) : fail(ERR_NOMEM);

	host_lock(s->host);
	c.missing = s->is_ignored_part ? MISSING_DAMAGE : missing_judge(host_node(s->host));
	host_unlock(s->host);
	c.name_absent = damaged > 0;
	c.has_all_blocks = indexed->has_all_blocks;
	if (!e)
		e = file_bar_start(s->host, "Checking files", &s->bar);
	if (!e)
		e = tour(s->host, &v, &skipped);
	free(c.buf);
	set_result("damaged_paths", c.damaged_paths);
	if (e)
		return client_fail(EXIT_FAILED, "cannot read the store %s: %s", s->path,
				   err_text(e));
	report_files(&c, skipped);
	const enum exits unexplained = report_unexplained(&c);
	const enum exits x = report_damage(&c, damaged);

	if (x || unexplained)
		return x ? x : unexplained;
	return skipped ? EXIT_PARTLY : EXIT_DONE;
}

static enum exits check_store(struct store *s, bool rebuild)
{
	struct summary shown = {0};
	bool usable = false;
	enum exits x = rebuild ? rebuild_index(s) : EXIT_DONE;

	if (!x)
		x = read_index(s, &usable, &shown);
	if (!x)
		x = offline_open_store(s);
	if (x)
		return x;
	const uint64_t bytes = journal_bytes(files_journal(host_files(s->host)));

	set_result("store", output_text(s->path));
	set_result("rebuilt", json_boolean(rebuild));
	set_result("journal_bytes", json_integer((json_int_t)bytes));
	output_say("journal: intact, %s", format_bytes(bytes).text);
	x = check_index(s, usable, &shown.tree); /* first: reading files goes on from there */
	enum exits contents = check_contents(s, &shown);
	offline_close_store(s);
	x = x ? x : contents;
	if (!x && aside_state(s->path) == ASIDE_INCOMPLETE)
		return client_fail(EXIT_PARTLY,
				   "an earlier repair still waits for missing changes. Run: peerfs "
				   "daemon start && peerfs status");
	return x;
}

static bool has_passphrase(void *arg)
{
	struct paths p;

	(void)arg;
	return client_paths(&p) || device_has_passphrase(&p);
}

/* Nobody else has the ignored files, so their damaged contents can only be named. */
static NOINLINE enum exits check_ignored(const struct store *of, bool rebuild)
{
	struct store s = {.device = of->device, .is_ignored_part = true};

	if (snprintf(s.path, sizeof(s.path), "%s/" FILES_PRIVATE, of->path) >=
		    (int)sizeof(s.path) ||
	    !files_are_in(s.path))
		return EXIT_DONE;
	output_say("Checking the ignored files");
	ignored_results = json_object();
	const enum exits x = check_store(&s, rebuild);

	output_set("ignored", ignored_results);
	ignored_results = NULL;
	output_say("Checking the shared files");
	return x;
}

static enum exits check_all(struct store *s, bool rebuild)
{
	enum exits x = offline_check_journals(s);

	if (x)
		return x;
	const enum exits ignored = check_ignored(s, rebuild);

	x = check_store(s, rebuild);
	if (!x && !ignored && !s->is_repairing)
		output_say("no problems found");
	return x ? x : ignored;
}

/* If the journal is intact, a new index forgets the damaged blocks, so they are fetched again. */
static NOINLINE enum exits repair(struct store *s, bool accepts_loss)
{
	struct host_config c = offline_config_of(s);
	struct aside_path probe;
	enum exits x =
		files_are_in(s->path) ? offline_make_scratch(s) : offline_cannot_open(s, ERR_NOENT);

	if (x)
		return x;
	set_brake(s, &c);
	c.has_passphrase = has_passphrase;
	const enum err e =
		store_repair_run(&c, aside_join(&probe, s->scratch, "probe"), accepts_loss, &x);

	paths_remove(s->scratch);
	if (e != ERR_NODATA)
		return e ? offline_cannot_salvage(s, e) : x;
	return check_all(s, true);
}

static enum exits import_store(const struct store *s, const char *from)
{
	const struct host_config c = offline_config_of(s);
	const enum err e = store_repair_import(&c, from);

	if (!e || e == ERR_BUSY)
		return e ? offline_cannot_open(s, e) : EXIT_DONE;
	return client_fail(exits_of(e), "cannot import %s into %s: %s", from, s->path,
			   e == ERR_INVAL ? "it is the store of another folder" : err_text(e));
}

enum exits fsck_run(const char *name, const struct fsck_options *options)
{
	struct store s = {.is_repairing = options->repairs};
	enum exits x = offline_prepare_store(name, &s);

	if (!x && options->import_from)
		x = import_store(&s, options->import_from);
	if (!x)
		x = options->repairs ? repair(&s, options->accepts_loss)
				     : check_all(&s, options->rebuilds);
	offline_stop_bucket_program(&s);
	return x;
}
