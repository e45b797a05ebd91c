// SPDX-License-Identifier: MIT
/*
 * bucket_recovery.c - restore a folder from a bucket and a recovery key
 *
 * 1. The command downloads the log through a peerfs-s3 of its own, and signs this device's
 * admission (folder/bucket/recovery_fetch.h).
 * 2. The daemon builds the store from that, completely or not at all.
 * 3. The device takes the prefix over, as "peerfs bucket set --take-over" does, and so gets the
 * packs.
 * 4. The folder is mounted.
 *
 * Nothing in the bucket changes before step 3.  If the store exists, a repeated command starts
 * there.  With --read-only, step 3 only reads, and the admission never leaves this device.
 */
#include "cli/members/recovery/bucket_recovery.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "bucket/s3_client.h"
#include "bucket/s3_process.h"
#include "cli/bucket/bucket_progress.h"
#include "cli/bucket/bucket_set.h"
#include "cli/client/catch_up.h"
#include "cli/client/point.h"
#include "cli/client/settings.h"
#include "cli/history/personal_question.h"
#include "cli/members/folder_place.h"
#include "cli/members/paper/sheet_words.h"
#include "cli/members/plan/plan.h"
#include "cli/members/plan/plan_dir.h"
#include "cli/members/setup.h"
#include "cli/members/store_place.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "cli/term/progress.h"
#include "codec/bucket_format.h"
#include "config/conf.h"
#include "folder/bucket/bucket_claim.h"
#include "folder/bucket/bucket_keys.h"
#include "folder/bucket/recovery_fetch.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>

#define SCRATCH_DIR "recovery" /* in the device's data directory */

static_assert(S3_PROCESS_WHY <= S3_SETTINGS_WHY, "one buffer takes both kinds of message");

struct recovering {
	const struct bucket_recovery *given;
	struct s3_settings settings;
	char url[S3_SETTINGS_URL_MAX];
	struct folder_id folder;
	char id[2 * HASH_LEN + 1];
	struct sign_pair key;
	struct recovery_page *page; /* empty until the user has typed the words */
	/* Gets the folders below a prefix that holds none itself; NULL in such a folder. */
	struct wr *below;
	const char *parent; /* of a mount point that is named after the folder, or NULL */
	int spool_fd;
	struct paths paths;
	json_t *status; /* the daemon's, at the start */
	struct recovery_found found;
	char name[MEMBER_NAME_MAX + 1]; /* on this device */
	char dir[PATHS_MAX]; /* the mount point; empty until it is prepared */
	struct store_place store;
	bool made_dir, is_mounted;
};

static char settings_path[PATHS_MAX + 32]; /* for the signal handler */
static struct progress bar;

static const json_t *find_folder(const struct recovering *r, const char *key, const char *value)
{
	const json_t *folder;
	size_t k;

	json_array_foreach(json_object_get(r->status, "folders"), k, folder)
	{
		if (field_is(folder, key, value))
			return folder;
	}
	return NULL;
}

static enum exits prepare_dir(struct recovering *r)
{
	char path[PATHS_MAX + MEMBER_NAME_MAX + 2];

	if (r->dir[0] || r->is_mounted)
		return EXIT_DONE;
	if (r->parent) {
		(void)dirsync_mkdir(r->parent, 0777); /* The mount point reports a failure. */
		(void)snprintf(path, sizeof(path), "%s/%s", r->parent, r->name);
		auto_free char *parent = confirm_is_typed() ? realpath(r->parent, NULL) : NULL;
		const struct place_facts facts = {.is_own = true,
						  .parent = parent,
						  .name = r->name,
						  .inspect = folder_place_inspect};

		/* A script gets an error if the directory is in use. */
		if (parent && folder_place_choose(&facts, path) == PLACE_BESIDE)
			output_warn("%s/%s is in use, so the folder goes to %s", parent, r->name,
				    path);
		return point_prepare(path, r->dir, &r->made_dir);
	}
	return point_prepare(r->given->dir ? r->given->dir : r->name, r->dir, &r->made_dir);
}

/* ---- reading the bucket ---- */

static void show_progress(uint64_t bytes, uint64_t total)
{
	bar.bytes = bytes;
	bar.total_bytes = total;
	progress_draw(&bar);
}

static enum exits cannot_read(const struct recovering *r, struct objects *o, enum err e)
{
	char problem[OBJECTS_PROBLEM_MAX];

	if (r->found.spool_failed || e == ERR_NOMEM || e == ERR_FULL)
		return client_fail(exits_of(e), "cannot download the changes from %s into %s: %s",
				   r->url, r->paths.data, err_text(e));
	if (e == ERR_VERSION)
		return client_fail(EXIT_VERSION,
				   "cannot recover from %s: a newer version of peerfs has written "
				   "it. Upgrade peerfs on this computer.",
				   r->url);
	if (e == ERR_AGAIN)
		return client_fail(
			EXIT_FAILED,
			"cannot recover from %s: a computer is still writing to it. To recover "
			"from that computer, run: peerfs recovery --restore --at HOST",
			r->url);
	objects_problem(o, problem);
	return client_fail(e == ERR_REFUSED ? EXIT_REFUSED : EXIT_FAILED, "cannot read %s: %s",
			   r->url, problem);
}

static enum exits check_complete(const struct recovering *r)
{
	const struct recovery_found *found = &r->found;

	if (found->damaged)
		output_warn("cannot read the object %s: %s", found->skipped,
			    found->problem[0] ? found->problem : "it is damaged");
	if (!found->objects && !found->damaged)
		return client_fail(
			EXIT_NO_SUCH,
			"cannot recover from %s: it holds no folder. Check the bucket and "
			"the prefix.",
			r->url);
	if (!found->folder_name[0])
		return client_fail(
			EXIT_FAILED,
			"cannot recover from %s: the start of its list of changes is "
			"missing or damaged. Restore the objects below log/ from a backup.",
			r->url);
	if ((found->damaged || found->gaps) && !r->given->force)
		return client_fail(
			EXIT_FAILED,
			"cannot recover everything from %s: its list of changes is damaged "
			"or missing in %s. Restore the objects below log/ from a backup. Or "
			"copy the bucket, and add --force to recover the older changes "
			"and give up the rest.",
			r->url, format_count(found->damaged + found->gaps, "place", "places").text);
	return EXIT_DONE;
}

static enum exits admit(const struct recovering *r, struct recovery_fetch *fetch)
{
	const char *name = field_text(r->status, "name");
	struct device_id device;

	if (!member_name_ok(bytes_text(name)) ||
	    !ids_unhex(field_text(r->status, "device"), device.b, sizeof(device.b)))
		return client_fail(
			EXIT_USAGE,
			"cannot recover: this computer has no name. Run: peerfs init --name NAME");
	const enum err e = recovery_fetch_admit(fetch, &device, name);

	if (!e)
		return EXIT_DONE;
	if (e == ERR_NOENT)
		return client_fail(
			EXIT_REFUSED,
			"cannot recover from %s: this recovery paper is newer than its last "
			"change. Use an earlier one.",
			r->url);
	if (e == ERR_REFUSED)
		return client_fail(EXIT_REFUSED,
				   "cannot recover: this recovery paper was revoked or "
				   "is no longer an admin. Use another one.");
	if (e == ERR_PERM)
		return client_fail(EXIT_REFUSED,
				   "cannot make this computer an admin: it is a helper, or was "
				   "once admitted under another owner key. Use the recovery paper "
				   "on another computer or with another PEERFS_HOME.");
	if (e == ERR_VERSION)
		return client_fail(EXIT_VERSION, "cannot recover: the folder needs a newer version "
						 "of peerfs. Upgrade peerfs on this computer.");
	return client_fail(exits_of(e), "cannot admit this computer with the recovery paper: %s",
			   err_text(e));
}

/* Set the key and the folder.  The object with the keys may be missing, and then the folder is the
 * one that the words name.  Returns the result of bucket_claim_identify(). */
static enum err try_key(struct recovering *r, struct objects *o, const struct recovery_key *key,
			struct bytes keys_object)
{
	char problem[OBJECTS_PROBLEM_MAX];

	recovery_words_pair(&key->words, &r->key);
	if (!bucket_format_open_keys(keys_object, &r->key, &r->folder))
		return bucket_claim_identify(o, &r->folder, problem);
	if (!recovery_words_folder(&key->words, &r->folder)) /* No marker has this ID. */
		r->folder = (struct folder_id){{0}};
	return bucket_claim_identify(o, &r->folder, problem);
}

static bool opens(const struct recovery_page *page, struct bytes keys_object)
{
	struct folder_id unused;
	struct sign_pair pair;
	bool is_open = false;

	for (size_t k = 0; k < page->count && !is_open; k++) {
		if (page->keys[k].flaw)
			continue;
		recovery_words_pair(&page->keys[k].words, &pair);
		is_open = !bucket_format_open_keys(keys_object, &pair, &unused);
	}
	explicit_bzero(&pair, sizeof(pair));
	return is_open;
}

/* Fill r->below with the folders further down that the page can recover. */
static enum err search_below(struct recovering *r, struct objects *o)
{
	auto_wr dirs = {0};
	auto_wr object = {0};
	enum err e = bucket_keys_list_dirs(o, &dirs);

	for (size_t at = 0; !e && at < dirs.len; at += strlen((char *)dirs.at + at) + 1) {
		const char *dir = (const char *)dirs.at + at;

		e = bucket_keys_download(o, dir, &object);
		if (!e && opens(r->page, wr_view(&object)))
			wr_raw(r->below, dir, strlen(dir) + 1);
		if (e == ERR_NOENT)
			e = ERR_OK;
	}
	return r->below->bad ? fail(ERR_NOMEM) : e;
}

/* Find the key of the page that belongs to the bucket's folder, and that folder's ID. */
static enum exits identify(struct recovering *r, struct objects *o)
{
	auto_wr keys_object = {0};
	const enum err listed = bucket_keys_download(o, "", &keys_object);
	enum err e = ERR_EXIST;

	if (listed)
		wr_reset(&keys_object);
	for (size_t k = 0; k < r->page->count && e == ERR_EXIST; k++)
		if (!r->page->keys[k].flaw)
			e = try_key(r, o, &r->page->keys[k], wr_view(&keys_object));
	if (e == ERR_EXIST && listed && listed != ERR_NOENT)
		return cannot_read(r, o, listed);
	/* STORED(0.6.0): such a bucket has no list of keys. */
	if (e == ERR_EXIST && r->page->keys->words.count == RECOVERY_SHORT_WORDS)
		return client_fail(
			EXIT_REFUSED,
			"cannot recover from %s: %s. A recovery paper of %d words needs "
			"that object, which releases before 0.7.0 do not write. Check the "
			"prefix, or restore the object from a backup.",
			r->url,
			listed ? "log/keys is missing"
			       : "log/keys is damaged, or is another folder's",
			RECOVERY_SHORT_WORDS);
	if (e == ERR_EXIST)
		return client_fail(EXIT_REFUSED,
				   "cannot recover from %s: it holds another folder than those of "
				   "this recovery paper. Check the prefix and the words.",
				   r->url);
	if (e == ERR_NOENT && listed == ERR_NOENT && r->below)
		e = search_below(r, o);
	return e && e != ERR_NOENT ? cannot_read(r, o, e) : EXIT_DONE;
}

static bool has_folders_below(const struct recovering *r)
{
	return r->below && r->below->len;
}

static enum exits download(struct recovering *r, struct objects *o)
{
	const struct recovery_fetch_config c = {.objects = o,
						.folder = r->folder,
						.key = &r->key,
						.spool_fd = r->spool_fd,
						.progress = show_progress};
	struct recovery_fetch *fetch = recovery_fetch_new(&c);

	bar = progress_start("Downloading changes");
	const enum err e = fetch ? recovery_fetch_download(fetch, &r->found) : fail(ERR_NOMEM);
	progress_end(&bar);
	enum exits x = e ? cannot_read(r, o, e) : check_complete(r);

	if (!x)
		x = admit(r, fetch);
	recovery_fetch_free(fetch);
	return x;
}

/* Have the words typed only if the bucket can be read. */
static enum exits ask_for_words(struct recovering *r, struct objects *o)
{
	char problem[OBJECTS_PROBLEM_MAX];
	auto_wr dirs = {0};
	enum err e = bucket_claim_identify(o, &(struct folder_id){{0}}, problem);

	if (e == ERR_NOENT) /* The marker may be lost, or the folders may be further down. */
		e = bucket_keys_list_dirs(o, &dirs);
	if (e && e != ERR_EXIST)
		return cannot_read(r, o, e);
	if (!e && !dirs.len)
		output_warn("found no folder at %s. If the prefix is wrong, press Ctrl-C", r->url);
	return sheet_words_read(r->given->file, false, r->page);
}

/* Identify the folder, and download it unless an earlier run has created it. */
static enum exits read_bucket(struct recovering *r, struct objects *o)
{
	enum exits x = r->page->count ? EXIT_DONE : ask_for_words(r, o);

	if (!x)
		x = identify(r, o);
	ids_hex(BYTES_OF(r->folder.b), r->id);
	if (x || has_folders_below(r) || find_folder(r, "id", r->id))
		return x;
	x = r->given->dir ? prepare_dir(r) : EXIT_DONE;
	return x ? x : download(r, o);
}

/* Deleting the credentials also ends peerfs-s3. */
static void on_signal(int number)
{
	(void)unlink(settings_path);
	(void)raise(number);
}

static enum exits start_client(const struct recovering *r, const char *scratch)
{
	static const int signals[] = {SIGHUP, SIGINT, SIGTERM};
	const struct sigaction once = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};
	char why[S3_SETTINGS_WHY];

	(void)snprintf(settings_path, sizeof(settings_path), "%s/" S3_SETTINGS_FILE, scratch);
	for (size_t k = 0; k < ARRAY_LEN(signals); k++) {
		struct sigaction old;

		if (sigaction(signals[k], NULL, &old) == 0 && old.sa_handler != SIG_IGN)
			(void)sigaction(signals[k], &once, NULL);
	}
	if (s3_settings_save(scratch, &r->settings, why) || s3_process_start(scratch, why))
		return client_fail(EXIT_FAILED, "%s", why);
	return EXIT_DONE;
}

/* Download through the directory scratch, into a file without a name. */
static enum exits download_in(struct recovering *r, const char *scratch, int scratch_fd)
{
	r->spool_fd = openat(scratch_fd, "spool", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (r->spool_fd < 0 || unlinkat(scratch_fd, "spool", 0) < 0)
		return client_fail(EXIT_FAILED, "cannot create a file in %s: %s", scratch,
				   strerror(errno));
	enum exits x = start_client(r, scratch);

	if (x)
		return x;
	struct objects *o = s3_client_new(scratch);

	x = o ? read_bucket(r, o) : client_fail(EXIT_FAILED, "out of memory");
	objects_free(o);
	return x;
}

/* The directory has a fixed name, so that the next recovery removes what a killed one has left. */
static enum exits fill_spool(struct recovering *r)
{
	char scratch[PATHS_MAX + sizeof(SCRATCH_DIR)], why[S3_PROCESS_WHY];

	(void)snprintf(scratch, sizeof(scratch), "%s/" SCRATCH_DIR, r->paths.data);
	auto_fd fd = paths_make(scratch) ? -1 : open(scratch, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0)
		return client_fail(EXIT_FAILED, "cannot create %s: %s", scratch, strerror(errno));
	if (flock(fd, LOCK_EX | LOCK_NB) < 0)
		return client_fail(
			EXIT_FAILED,
			"another recovery is running on this computer. Wait until it has ended.");
	const enum exits x = download_in(r, scratch, fd);

	if (s3_process_stop(scratch, why))
		output_warn("%s", why);
	paths_remove(scratch);
	return x;
}

/* ---- creating the folder ---- */

static bool is_name_free(void *recovering, const char *name)
{
	return !find_folder(recovering, "name", name);
}

static enum exits choose_name(struct recovering *r)
{
	const char *name = r->given->name ? r->given->name : r->found.folder_name;

	if (!conf_folder_name_ok(name))
		return client_fail(EXIT_USAGE,
				   "cannot recover: \"%s\" is not a valid folder name on this "
				   "computer. Add --name NAME.",
				   name);
	if (!r->given->name && confirm_is_typed() &&
	    folder_place_find_name(name, is_name_free, r, r->name)) {
		if (strcmp(name, r->name) != 0)
			output_warn("another folder is called \"%s\", so this one becomes \"%s\"",
				    name, r->name);
		return EXIT_DONE;
	}
	if (find_folder(r, "name", name))
		return client_fail(
			EXIT_FAILED,
			"cannot recover: this computer has another folder \"%s\". Add --name NAME.",
			name);
	(void)snprintf(r->name, sizeof(r->name), "%s", name);
	return EXIT_DONE;
}

/* Set keep_versions before the folder opens, because the older history would expire at once. */
static enum exits keep_retention(const struct recovering *r)
{
	char key[2 * CONF_TEXT], why[CONF_WHY], days[16];
	struct conf_setting setting;
	struct conf conf = {0};

	(void)snprintf(key, sizeof(key), "folder.%s.keep_versions", r->name);
	const bool is_default = !conf_load(r->paths.config, &conf, why, sizeof(why)) &&
				conf_lookup(&conf, key, &setting, why, sizeof(why)) &&
				!setting.is_given;

	conf_free(&conf);
	(void)snprintf(days, sizeof(days), "%u", r->found.retention_days);
	if (!is_default || r->found.retention_days <= strtoul(setting.value, NULL, 10) ||
	    conf_validate(key, days, setting.value, why, sizeof(why)))
		return EXIT_DONE;
	const enum exits x = settings_set(&r->paths, key, days);

	if (!x)
		output_say("earlier versions are kept for %s days, as on the lost computer", days);
	return x;
}

static void tell_found(const struct recovering *r, uint64_t missing)
{
	const time_t seconds = (time_t)(r->found.newest_ms / 1000);
	struct tm local;
	char date[32];

	output_set("last_change_ms", json_integer(r->found.newest_ms));
	output_set("complete", json_boolean(!missing && !r->found.damaged && !r->found.gaps));
	if (seconds && localtime_r(&seconds, &local) &&
	    strftime(date, sizeof(date), "%F %R", &local))
		output_say("the last change in the bucket is from %s", date);
	if (missing || r->found.damaged || r->found.gaps)
		output_warn("some changes could not be recovered, so files may be missing or "
			    "outdated");
}

static enum exits build_store(const struct recovering *r, int spool_fd)
{
	json_t *answer = NULL;
	struct ctl c;
	enum exits x = client_connect(&r->paths, true, &c);

	if (x)
		return x;
	x = client_ask(&c, r->given->read_only ? "recover_read_only" : "recover",
		       json_pack("{s:s, s:s, s:b}", "name", r->name, "id", r->id, "force",
				 r->given->force),
		       spool_fd, &answer);
	ctl_close(&c);
	if (x)
		return x;
	settings_new_folder(&r->paths, r->name, answer);
	tell_found(r, field_number(answer, "missing"));
	json_decref(answer);
	return EXIT_DONE;
}

static enum exits create_folder(struct recovering *r)
{
	enum exits x = choose_name(r);

	if (!x)
		x = prepare_dir(r);
	if (!x)
		x = keep_retention(r);
	if (!x)
		x = store_place_choose(&r->store, r->name, r->dir, r->given->store);
	if (!x)
		x = build_store(r, r->spool_fd);
	if (x)
		store_place_undo(&r->store);
	return x;
}

/* An earlier run has made this device an admin and a keeper. */
static enum exits resume(struct recovering *r, const json_t *folder)
{
	(void)snprintf(r->name, sizeof(r->name), "%s", field_text(folder, "name"));
	if (r->given->read_only != field_flag(json_object_get(folder, "bucket"), "read_only"))
		return r->given->read_only
			       ? client_fail(EXIT_REFUSED,
					     "cannot recover with --read-only: this computer "
					     "already has that folder, as \"%s\". Use another "
					     "computer or another PEERFS_HOME.",
					     r->name)
			       : client_fail(EXIT_REFUSED,
					     "cannot take the bucket over: \"%s\" was recovered "
					     "with --read-only. First run: peerfs leave %s",
					     r->name, output_quote(r->name));
	if (!field_is(folder, "role", role_text(ROLE_ADMIN)) || !field_flag(folder, "keeps"))
		return client_fail(
			EXIT_FAILED,
			"cannot recover: this computer already has that folder, as \"%s\". To give "
			"it the bucket, run: peerfs bucket set %s %s --take-over",
			r->name, r->name, output_quote(r->url));
	(void)snprintf(r->dir, sizeof(r->dir), "%s", field_text(folder, "mount"));
	r->is_mounted = r->dir[0];
	return prepare_dir(r);
}

/* ---- the command ---- */

/* A helper's bucket has no history from before the checkpoint, and a keeper may have freed some. */
static void tell_history(struct recovering *r)
{
	json_t *status = NULL;

	if (client_once(false, "status", json_pack("{s:b}", "quick", true), &status))
		return;
	json_decref(r->status);
	r->status = status;
	const json_t *checkpoints = json_object_get(find_folder(r, "id", r->id), "checkpoints");
	const uint64_t start_ms = field_number(checkpoints, "history_start_ms");

	if (!start_ms || field_is(checkpoints, "history", "complete"))
		return;
	output_set("history_start_ms", json_integer((json_int_t)start_ms));
	output_say("the history begins at %s, because the bucket has no earlier one",
		   wording_time(start_ms).text);
}

static enum exits check_skipped(const struct recovering *r)
{
	const json_t *bucket = json_object_get(find_folder(r, "id", r->id), "bucket");

	if (!bucket_progress_warn_skipped(bucket))
		return EXIT_DONE;
	output_set("complete", json_false());
	return r->given->force
		       ? EXIT_DONE
		       : client_fail(EXIT_PARTLY,
				     "some files may not be readable yet. Run: peerfs status %s",
				     output_quote(r->name));
}

static enum exits mount_folder(struct recovering *r)
{
	struct ctl c;
	enum exits x = r->is_mounted ? EXIT_DONE : client_connect(&r->paths, true, &c);
	enum exits loading = EXIT_DONE;

	r->made_dir = false;
	if (!x && !r->is_mounted) {
		x = point_attach(&c, &r->paths, r->name, r->dir);
		if (!x && !r->given->read_only)
			loading = catch_up_after_join(&c, r->name);
		ctl_close(&c);
	}
	x = point_tell(x, "recovered", r->name, r->dir);
	tell_history(r);
	output_set("read_only", json_boolean(r->given->read_only));
	if (r->given->read_only)
		output_say("this copy is read-only. It changes nothing in the bucket, and contacts "
			   "no other computer. To remove it, run: peerfs leave %s",
			   output_quote(r->name));
	else
		output_say("this computer is now an admin, and keeps a full copy. It cannot free "
			   "old versions until you remove the lost computers. List them with "
			   "\"peerfs devices\", and remove them with \"peerfs revoke\".");
	return x ? x : loading ? loading : check_skipped(r);
}

static enum exits recover(struct recovering *r)
{
	enum exits x = client_paths(&r->paths);

	if (!x)
		x = client_once(true, "status", json_pack("{s:b}", "quick", true), &r->status);
	if (!x)
		x = fill_spool(r);
	explicit_bzero(&r->key, sizeof(r->key));
	if (x || has_folders_below(r))
		return x;
	const json_t *folder = find_folder(r, "id", r->id);

	x = folder ? resume(r, folder) : create_folder(r);
	(void)close(r->spool_fd); /* It has no name, so this frees its space. */
	r->spool_fd = -1;
	if (x)
		return x;
	if (bucket_set_attach(r->name, &r->settings, r->given->take_over))
		return client_fail(EXIT_PARTLY,
				   "recovered the names in \"%s\", but not their contents yet. Run "
				   "this command again.",
				   r->name);
	return mount_folder(r);
}

/* Recover the folder at a prefix.  below and parent are as in struct recovering. */
static enum exits recover_at(const struct bucket_recovery *given,
			     const struct s3_settings *settings, struct recovery_page *page,
			     struct wr *below, const char *parent)
{
	static struct recovering r; /* too large for the stack */

	r.given = given;
	r.settings = *settings; /* borrowed */
	r.page = page;
	r.below = below;
	r.parent = parent;
	r.spool_fd = -1;
	s3_settings_url(&r.settings, r.url);
	const enum exits x = recover(&r);

	fdio_cleanup(&r.spool_fd);
	point_unmake(r.dir, r.made_dir);
	json_decref(r.status);
	explicit_bzero(&r, sizeof(r));
	return x;
}

/* Recover the folders in dirs, each on a directory of its name in parent. */
static enum exits recover_below(const struct bucket_recovery *given,
				const struct s3_settings *settings, struct recovery_page *page,
				struct bytes dirs, const char *parent)
{
	static struct s3_settings inner;
	struct bucket_recovery each = *given;
	enum exits x = EXIT_DONE;
	bool has_folder = false;

	if (given->name || given->store)
		return client_fail(EXIT_USAGE, "--name and --store need the prefix of one folder");
	each.dir = NULL;
	for (size_t at = 0; at < dirs.len; at += strlen((const char *)dirs.at + at) + 1) {
		const char *dir = (const char *)dirs.at + at;

		inner = *settings;
		const int len =
			snprintf(inner.prefix, sizeof(inner.prefix), "%s%s%.*s", settings->prefix,
				 settings->prefix[0] ? "/" : "", (int)strlen(dir) - 1, dir);
		const enum exits result =
			len < (int)sizeof(inner.prefix)
				? recover_at(&each, &inner, page, NULL, parent)
				: client_fail(EXIT_FAILED,
					      "cannot recover %s: its prefix is too long", dir);

		has_folder |= !result;
		x = result ? result : x;
	}
	explicit_bzero(&inner, sizeof(inner));
	output_say(
		"the search covers prefixes of lower-case letters, digits and hyphens. For another "
		"folder, give its prefix.");
	return x && has_folder ? EXIT_PARTLY : x;
}

enum exits bucket_recovery_run(const struct bucket_recovery *given)
{
	static struct s3_settings settings;
	static struct recovery_page page;
	char why[S3_SETTINGS_WHY];
	auto_wr below = {0};

	if (given->take_over && given->read_only)
		return client_fail(EXIT_USAGE, "give either --take-over or --read-only");
	if (!given->take_over && !given->read_only)
		return client_fail(
			EXIT_REFUSED,
			"cannot recover without taking the bucket over: the computer that has used "
			"it can then no longer write to it. If that computer is lost, add "
			"--take-over. To only read the files, add --read-only.");
	if (s3_process_check_installed(why))
		return client_fail(EXIT_FAILED, "%s", why);
	const enum err e = s3_settings_gather(&given->bucket, NULL, &settings, why);

	if (e)
		return client_fail(e == ERR_INVAL ? EXIT_USAGE : EXIT_FAILED, "%s", why);
	const char *usual = !given->dir && confirm_is_typed() ? plan_dir_recovery_home() : NULL;
	enum exits x = sheet_words_are_typed(given->file)
			       ? EXIT_DONE
			       : sheet_words_read(given->file, false, &page);

	if (!x)
		x = recover_at(given, &settings, &page, &below, usual);
	if (!x && below.len)
		x = recover_below(given, &settings, &page, wr_view(&below),
				  given->dir ? given->dir : usual);
	if (!x || x == EXIT_PARTLY) {
		sheet_words_unlock_copies(&page);
		if (!given->read_only && personal_question_after_recovery())
			x = EXIT_PARTLY;
	}
	explicit_bzero(&page, sizeof(page));
	s3_settings_fini(&settings);
	return x || given->read_only ? x : setup_offer_autostart();
}
