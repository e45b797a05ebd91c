// SPDX-License-Identifier: MIT
/*
 * unopened.c - the folders that the daemon could not open at its start, and why
 *
 * A configured store that does not exist is either on a disk that is not mounted, or belongs to a
 * folder that is yet to be created.  The file DATA/disks/NAME tells the two apart.  It is written
 * when a folder is opened, as a JSON object with the path of the store and the mount point of its
 * file system, and the directory of an index on another disk.
 */
#include "daemon/unopened.h"
#include "base/escape.h"
#include "base/wr.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/mountinfo.h"
#include "store/files.h"
#include "store/index_place.h"
#include "store/storefs.h"
#include <fcntl.h>
#include <stdarg.h>
#include <sys/stat.h>

#define RECORD_PATH_MAX (PATHS_MAX + 300)

/* ---- records ---- */

static void record_path(const struct paths *p, const char *name, char ret[RECORD_PATH_MAX])
{
	(void)snprintf(ret, RECORD_PATH_MAX, "%s/disks/%s", p->data, name);
}

static json_t *load_record(const struct paths *p, const char *name)
{
	char path[RECORD_PATH_MAX];

	record_path(p, name, path);
	return json_load_file(path, 0, NULL);
}

static void save_record(const struct paths *p, const char *name, const char *store,
			const char *disk)
{
	json_auto_t *old = load_record(p, name);
	json_auto_t *record = json_pack("{s:s, s:s}", "store", store, "disk", disk);
	char path[RECORD_PATH_MAX];

	if (index_place_get(store, path))
		(void)json_object_set_new(record, "index", json_string(path));
	char *text = json_equal(old, record) ? NULL : json_dumps(record, 0);

	record_path(p, "", path);
	auto_fd dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	char temp[CONF_FOLDER_NAME_MAX + 2];

	/* A leftover NAME.new would count as the record of another folder. */
	(void)snprintf(temp, sizeof(temp), ".%s", name);
	/* Without the directory, start_records() will write the record. */
	const enum err e = text && dir >= 0
				   ? fdio_replace_via(dir, name, temp, bytes_text(text), 0600)
				   : ERR_OK;

	if (e)
		report(REPORT_WARN, "cannot write %s%s: %s", path, name, err_text(e));
	free(text);
}

void unopened_remember(const struct paths *p, const char *name, const char *store)
{
	char disk[PATHS_MAX];

	mountinfo_containing(store, disk, sizeof(disk));
	save_record(p, name, store, disk);
}

bool unopened_index_dir(const struct paths *p, const char *name, char ret[PATHS_MAX])
{
	json_auto_t *record = load_record(p, name);

	return index_place_parse(bytes_text(field_text(record, "index")), ret);
}

enum err unopened_forget(const struct paths *p, const char *name)
{
	char path[RECORD_PATH_MAX];

	record_path(p, name, path);
	return dirsync_unlink(AT_FDCWD, path) < 0 ? report_sys("remove", path) : ERR_OK;
}

bool unopened_may_have_store(const struct paths *p, const char *name)
{
	char path[RECORD_PATH_MAX];

	record_path(p, name, path);
	if (access(path, F_OK) == 0)
		return true;
	/* An earlier version has had folders here, and kept no records. */
	record_path(p, "", path);
	return access(path, F_OK) < 0 && !paths_store(p, "", path, sizeof(path)) &&
	       access(path, F_OK) == 0;
}

/* ---- the list ---- */

enum entry_byte { ENTRY_DROPPED, ENTRY_WHY, ENTRY_LOSS, ENTRY_STRINGS };

/* Add a folder, whose cause is given by format.  An entry has the bytes of enum entry_byte,
 * followed by the strings. */
__attribute__((format(printf, 4, 5))) static void
add(struct map *list, const char *name, struct unopened folder, const char *format, ...)
{
	char cause[2 * PATHS_MAX + 256], text[3 * PATHS_MAX];
	const char *const strings[] = {
		folder.store,        folder.disk,          text, cause, folder.advice.detail,
		folder.advice.label, folder.advice.command};
	struct wr entry = {0};
	va_list args;

	va_start(args, format);
	(void)vsnprintf(cause, sizeof(cause), format, args);
	va_end(args);
	folder.advice.cause = cause;
	advice_join(&folder.advice, text, sizeof(text));
	report(REPORT_ERROR, "%s", text);
	wr_u8(&entry, false);
	wr_u8(&entry, (uint8_t)folder.why);
	wr_u8(&entry, (uint8_t)folder.loss);
	for (size_t k = 0; k < ARRAY_LEN(strings); k++) {
		wr_bytes(&entry, bytes_text(strings[k] ? strings[k] : ""));
		wr_u8(&entry, 0);
	}
	if (entry.bad || map_put(list, bytes_text(name), wr_view(&entry)))
		report(REPORT_ERROR, "out of memory");
	wr_fini(&entry);
}

static struct unopened read_entry(struct bytes entry)
{
	struct unopened folder = {.why = (enum unopened_why)entry.at[ENTRY_WHY],
				  .loss = (enum unopened_loss)entry.at[ENTRY_LOSS],
				  .store = (const char *)entry.at + ENTRY_STRINGS};

	folder.disk = folder.store + strlen(folder.store) + 1;
	folder.text = folder.disk + strlen(folder.disk) + 1;
	const char **parts[] = {&folder.advice.cause, &folder.advice.detail, &folder.advice.label,
				&folder.advice.command},
		   *at = folder.text;

	for (size_t k = 0; k < ARRAY_LEN(parts); k++) {
		at += strlen(at) + 1;
		*parts[k] = at[0] ? at : NULL;
	}
	return folder;
}

static bool is_dropped(struct bytes entry)
{
	return __atomic_load_n(&entry.at[ENTRY_DROPPED], __ATOMIC_RELAXED);
}

void unopened_drop(struct map *list, const char *name)
{
	struct bytes entry;

	/* The entry stays in the map, because another thread may be using its strings. */
	if (map_get(list, bytes_text(name), &entry))
		__atomic_store_n((uint8_t *)(uintptr_t)&entry.at[ENTRY_DROPPED], true,
				 __ATOMIC_RELAXED);
}

static struct unopened missing(const char *store, const char *disk, enum unopened_loss loss,
			       struct advice advice)
{
	return (struct unopened){.why = UNOPENED_MISSING,
				 .loss = loss,
				 .store = store,
				 .disk = disk,
				 .advice = advice};
}

bool unopened_store_owner(const char *store, struct device_id *ret)
{
	struct local_db local;
	const enum err e = files_read_local(store, &local);

	if (!e)
		*ret = local.device;
	return !e;
}

/* ext4 refuses writes after an error without changing the flags of its mount. */
static bool is_read_only(const char *store)
{
	auto_fd dir = open(store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_fd lock = openat(dir, "lock", O_WRONLY | O_CLOEXEC);

	return lock < 0 && errno == EROFS;
}

void unopened_add_error(struct map *list, const char *name, const char *store,
			const struct device_id *device, enum err e)
{
	auto_fd dir = open(store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct device_id owner;

	if (!storefs_has_all_disks(dir))
		add(list, name, (struct unopened){.why = UNOPENED_ERROR, .store = store},
		    "cannot open \"%s\": a disk of the pool that holds %s is missing. If it is "
		    "gone for good, run \"chmod -t .\" in that directory. Otherwise mount it. Then "
		    "run: peerfs daemon restart",
		    name, store);
	else if (e == ERR_REFUSED && unopened_store_owner(store, &owner) &&
		 !device_equal(&owner, device))
		add(list, name, (struct unopened){.why = UNOPENED_ERROR, .store = store},
		    "cannot open \"%s\": its store %s was created with another computer's key. To "
		    "see how to restore that key, run: peerfs doctor",
		    name, store);
	else if (e == ERR_IO && is_read_only(store))
		add(list, name, (struct unopened){.why = UNOPENED_ERROR, .store = store},
		    "cannot open \"%s\": the file system of its store %s is read-only, as after a "
		    "disk error. Check the disk, mount it again, and run: peerfs daemon restart",
		    name, store);
	else if (e == ERR_DAMAGED || e == ERR_NOENT)
		add(list, name, (struct unopened){.why = UNOPENED_ERROR, .store = store},
		    "cannot open \"%s\": its store %s is damaged. Run: peerfs daemon stop && "
		    "peerfs fsck %s --repair",
		    name, store, name);
	else if (e == ERR_VERSION)
		add(list, name,
		    (struct unopened){.why = UNOPENED_NEWER,
				      .store = store,
				      .advice.detail = "Upgrade peerfs."},
		    "cannot open \"%s\": a newer version of peerfs wrote its store", name);
	else
		add(list, name, (struct unopened){.why = UNOPENED_ERROR, .store = store},
		    "cannot open \"%s\" (store %s): %s. The daemon's log says why.", name, store,
		    err_text(e));
}

void unopened_add_unreachable(struct map *list, const char *name, const char *store)
{
	const struct advice fix = {.label = "Run", .command = "peerfs daemon start"};

	add(list, name, missing(store, "", UNOPENED_NOT_LOST, fix),
	    "cannot open \"%s\": its store %s was attached after the daemon started", name, store);
}

/* Add a folder whose store is missing from the place where it was last opened. */
static void add_missing(struct map *list, const char *name, const char *store, const char *disk,
			bool unmounted)
{
	char text[PATHS_MAX + 64];

	if (unmounted) {
		(void)snprintf(text, sizeof(text),
			       "The folder comes up when the disk is mounted on %s.", disk);
		add(list, name,
		    missing(store, disk, UNOPENED_MAYBE_LOST, (struct advice){.detail = text}),
		    "cannot open \"%s\": its store %s is on a disk that is not mounted", name,
		    store);
		return;
	}
	const struct advice fix = {
		NULL, "The folder comes up when the store is moved back or its disk is mounted.",
		"If it is gone for good, run", text};

	(void)snprintf(text, sizeof(text), "peerfs leave %s --force", name);
	add(list, name, missing(store, "", disk[0] ? UNOPENED_LOST : UNOPENED_MAYBE_LOST, fix),
	    "cannot open \"%s\": its store %s is missing", name, store);
}

/* Add a folder whose store is missing, although there is one in another place. */
static void add_misplaced(struct map *list, const char *name, const char *store, const char *actual,
			  bool is_default)
{
	char command[2 * PATHS_MAX];
	const struct advice fix = {.label = "If that is the right one, run", .command = command};

	(void)snprintf(
		command, sizeof(command),
		"peerfs daemon stop; peerfs config %s folder.%s.store%s%s; peerfs daemon start",
		is_default ? "unset" : "set", name, is_default ? "" : " ",
		is_default ? "" : actual);
	add(list, name, missing(store, "", UNOPENED_NOT_LOST, fix),
	    "cannot open \"%s\": its store %s is missing, but there is one in %s", name, store,
	    actual);
}

static bool is_link(const char *path)
{
	struct stat st;

	return lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
}

/* Add the folder if its store is missing.  configured is "" if the store is in the default place.
 */
static void check_folder(struct map *list, const struct paths *p, const char *name,
			 const char *configured)
{
	const char *last = "", *disk = "";
	char usual[PATHS_MAX];
	struct mountinfo mount;
	const char *store = configured[0] ? configured : usual;

	if (paths_store(p, name, usual, sizeof(usual)) || files_are_in(store))
		return;
	json_auto_t *record = load_record(p, name);

	(void)json_unpack(record, "{s:s, s:s}", "store", &last, "disk", &disk);
	const bool same_place = strcmp(last, store) == 0;
	const bool unmounted =
		same_place && disk[0] && strcmp(disk, "/") != 0 && !mountinfo_find(disk, &mount);

	if (!unmounted && configured[0] && files_are_in(usual))
		add_misplaced(list, name, store, usual, true);
	else if (last[0] && !same_place && files_are_in(last))
		add_misplaced(list, name, store, last, false);
	/* A record without a disk is only a guess of start_records(). */
	else if (same_place && (disk[0] || configured[0] || is_link(store)))
		add_missing(list, name, store, disk, unmounted);
	else
		(void)unopened_forget(p, name); /* it was left, or is yet to be created */
}

/* Create the directory of records.  If an earlier version has had folders here, every folder with a
 * mount point is assumed to have had a store. */
static void start_records(const struct paths *p, const struct conf *conf)
{
	char path[RECORD_PATH_MAX], usual[PATHS_MAX];

	record_path(p, "", path);
	if (dirsync_mkdir(path, 0700) < 0 || paths_store(p, "", usual, sizeof(usual)) ||
	    access(usual, F_OK) < 0)
		return;
	for (size_t i = 0; i < conf->folder_count; i++) {
		const struct conf_folder *f = &conf->folders[i];

		if (f->mount[0] && !paths_store(p, f->name, usual, sizeof(usual)))
			save_record(p, f->name, f->store[0] ? f->store : usual, "");
	}
}

void unopened_find_missing(struct map *list, const struct paths *p, const struct conf *conf)
{
	char path[RECORD_PATH_MAX];

	start_records(p, conf);
	for (size_t i = 0; i < conf->folder_count; i++)
		check_folder(list, p, conf->folders[i].name, conf->folders[i].store);
	record_path(p, "", path);
	auto_dirlist records = dirlist_open(AT_FDCWD, path);

	while (dirlist_next(&records))
		if (conf_folder_name_ok(records.name) && !conf_folder(conf, records.name))
			check_folder(list, p, records.name, "");
}

bool unopened_get(const struct map *list, const char *name, struct unopened *ret)
{
	struct bytes value;

	if (!map_get(list, bytes_text(name), &value) || is_dropped(value))
		return false;
	*ret = read_entry(value);
	return true;
}

/* Step from *name, which starts empty, to the next folder. */
static bool next(const struct map *list, struct bytes *name, struct unopened *ret)
{
	struct bytes value;

	do {
		if (!map_next(list, *name, true, name, &value))
			return false;
	} while (is_dropped(value));
	*ret = read_entry(value);
	return true;
}

size_t unopened_count(const struct map *list)
{
	struct unopened folder;
	size_t count = 0;

	for (struct bytes name = bytes_text(""); next(list, &name, &folder);)
		count++;
	return count;
}

bool unopened_at(const struct map *list, const char *path, struct unopened *ret)
{
	/* The folder with this very store comes before the others on its disk. */
	for (int by_disk = 0; by_disk < 2; by_disk++)
		for (struct bytes name = bytes_text(""); next(list, &name, ret);)
			if (ret->why == UNOPENED_MISSING && ret->loss != UNOPENED_LOST &&
			    (by_disk ? ret->disk[0] && paths_is_within(path, ret->disk)
				     : strcmp(path, ret->store) == 0))
				return true;
	return false;
}

enum exits unopened_exit(const struct unopened *folder)
{
	static const enum exits codes[] = {[UNOPENED_MISSING] = EXIT_NO_SUCH,
					   [UNOPENED_NEWER] = EXIT_VERSION,
					   [UNOPENED_ERROR] = EXIT_FAILED};

	return codes[folder->why];
}

/* Return text as a JSON string, escaped if it is not UTF-8. */
static json_t *json_text(struct bytes text)
{
	char safe[2 * PATHS_MAX];
	json_t *string = json_stringn((const char *)text.at, text.len);

	return string ? string : json_stringn(safe, escape_text(text, safe, sizeof(safe)));
}

static json_t *json_part(const char *text)
{
	return text ? json_text(bytes_text(text)) : NULL;
}

static json_t *json_advice(const struct advice *a)
{
	return json_pack("{s:o, s:o*, s:o*, s:o*}", "cause", json_part(a->cause), "detail",
			 json_part(a->detail), "label", json_part(a->label), "command",
			 json_part(a->command));
}

json_t *unopened_json(const struct map *list)
{
	static const char *const causes[] = {[UNOPENED_MISSING] = "store_missing",
					     [UNOPENED_NEWER] = "newer_version",
					     [UNOPENED_ERROR] = "error"};
	json_t *all = json_array();
	struct unopened folder;

	for (struct bytes name = bytes_text(""); next(list, &name, &folder);)
		(void)json_array_append_new(
			all,
			json_pack("{s:o, s:o, s:s, s:o, s:o}", "name", json_text(name), "store",
				  json_part(folder.store), "why", causes[folder.why], "text",
				  json_part(folder.text), "advice", json_advice(&folder.advice)));
	return all;
}
