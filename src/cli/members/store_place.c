// SPDX-License-Identifier: MIT
/*
 * store_place.c - choose the disk for the store of a new folder
 *
 * I1  The setting of a folder that has a store is never changed.  That is the job of "store move".
 * I2  The directory exists before the setting names it.  The daemon's sandbox would otherwise
 *     include the directory above it.
 * I3  A store is not below a mount point of a folder, where the daemon would wait for itself.
 */
#include "cli/members/store_place.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/mount_state.h"
#include "cli/client/settings.h"
#include "cli/mounts/late_disk.h"
#include "cli/mounts/service.h"
#include "cli/status/disk_pool.h"
#include "cli/term/audience.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "daemon/unopened.h"
#include "os/dirsync.h"
#include "os/disk.h"
#include "os/fdio.h"
#include "os/mountinfo.h"
#include "store/files.h"
#include "store/storefs.h"
#include <assert.h>
#include <poll.h>
#include <sys/stat.h>

#define PREFIX "/.peerfs-"
#define UNIT_WAIT_MS 30000
#define UNIT_POLL_MS 50

static struct paths paths; /* too large for the stack */

static bool overlaps_store(void *place, const struct located *folder)
{
	const struct store_place *s = place;
	char other[PATHS_MAX];

	return strcmp(folder->name, s->folder) != 0 && locate_store(folder->name, other) &&
	       (paths_is_within(s->path, other) || paths_is_within(other, s->path));
}

/* Return why s->path cannot be used, or NULL. */
static const char *find_obstacle(struct store_place *s, const char *dir)
{
	static char cause[STOREFS_CAUSE_MAX];
	char existing[PATHS_MAX];
	struct located folder;
	const bool is_in_new_folder = dir && paths_is_within(s->path, dir);
	const bool contains_new_folder = dir && paths_is_within(dir, s->path);

	assert(s->folder[0]);
	if (is_in_new_folder || locate_by_path(s->path, &folder)) /* I3 */
		return "it is inside a folder";
	if (locate_each(overlaps_store, s))
		return "the store of another folder is there";
	if (contains_new_folder)
		return "it is not an empty directory";
	const bool has_other_files = !paths_is_vacant(s->path) && !files_are_in(s->path);

	if (has_other_files)
		return "it is not an empty directory";
	paths_nearest(s->path, existing);
	if (access(existing, W_OK | X_OK) < 0)
		return strerror(errno);
	return storefs_check(s->path, cause) == STOREFS_UNSAFE ? cause : NULL;
}

static const char *find_drawback(const struct store_place *s, const char *dir)
{
	char cause[STOREFS_CAUSE_MAX];
	struct disk disk;

	disk_find(dir, &disk);
	const bool in_container =
		access("/.dockerenv", F_OK) == 0 || access("/run/.containerenv", F_OK) == 0;

	if (storefs_check(s->path, cause) == STOREFS_VOLATILE)
		return "is temporary";
	if (strcmp(disk.dir, "/tmp") == 0 || strcmp(disk.dir, "/var/tmp") == 0)
		return "is temporary";
	if (storefs_is_cleaned(s->path) && !storefs_is_cleaned(disk.dir))
		return "would have the store in a temporary directory";
	if (strcmp(disk.type, "overlay") == 0)
		return "is deleted with the container";
	if (in_container && strcmp(disk.dir, "/") == 0)
		return "is deleted with the container";
	if (strstr(disk.type, "fat") || strstr(disk.type, "ntfs"))
		return "has no Unix permissions";
	if (disk_is_removable(s->path))
		return "is removable";
	if (disk_is_encrypted(s->usual) && !disk_is_encrypted(s->path))
		return "is not encrypted";
	return NULL;
}

static void propose_beside(struct store_place *s, const char *dir)
{
	assert(s->is_undecided); /* I1 */
	assert(strchr(dir, '/'));
	struct disk usual, named, beside;
	const int len = snprintf(s->path, sizeof(s->path), "%.*s" PREFIX "%s",
				 (int)(strrchr(dir, '/') - dir), dir, s->folder);

	disk_find(s->usual, &usual);
	disk_find(dir, &named);
	disk_find(s->path, &beside);
	if (usual.space == named.space || strcmp(named.type, "fuse.peerfs") == 0)
		return;
	const bool has_place_on_disk = len < PATHS_MAX && beside.space == named.space;

	if (audience_find() != AUDIENCE_SCRIPT && has_place_on_disk) {
		const char *obstacle = find_obstacle(s, dir);

		if (!obstacle) {
			s->drawback = find_drawback(s, dir);
			s->is_chosen = !s->drawback;
			s->is_open = true;
			return;
		}
		output_warn("cannot store \"%s\" in %s: %s", s->folder, s->path, obstacle);
	}
	output_warn("the data of \"%s\" goes to %s, not to the disk of %s. To change that, run: "
		    "peerfs store move %s DIR",
		    s->folder, s->usual, dir, s->folder);
}

static enum exits check_given(struct store_place *s, const char *dir, const char *given,
			      bool has_store)
{
	auto_free char *real = realpath(given, NULL);
	char cause[STOREFS_CAUSE_MAX];
	const enum exits x = client_absolute(real ? real : given, s->path);

	if (x || (has_store && strcmp(s->path, s->usual) == 0))
		return x;
	if (has_store) /* I1 */
		return client_fail(EXIT_FAILED,
				   "this computer already has a folder \"%s\", with its store in "
				   "%s. To move that, run: peerfs store move %s %s",
				   s->folder, s->usual, s->folder, output_quote(s->path));
	const char *obstacle = find_obstacle(s, dir);

	if (obstacle)
		return client_fail(EXIT_FAILED, "cannot store \"%s\" in %s: %s", s->folder, s->path,
				   obstacle);
	if (storefs_check(s->path, cause) == STOREFS_VOLATILE)
		output_warn("the store in %s is temporary: %s", s->path, cause);
	else if (storefs_is_cleaned(s->path))
		output_warn("the store in %s is temporary: " STOREFS_CLEANED, s->path);
	s->is_chosen = true;
	return EXIT_DONE;
}

/* An interrupted run may have configured a place that the daemon does not know yet. */
static bool was_interrupted(const struct store_place *s, bool has_store)
{
	if (has_store)
		return false;
	if (!s->was_configured)
		return false;
	if (!strstr(s->usual, PREFIX)) /* The user has chosen this place. */
		return false;
	return access(s->usual, F_OK) == 0;
}

enum exits store_place_propose(struct store_place *ret, const char *folder, const char *dir,
			       const char *given)
{
	char standard[PATHS_MAX];
	struct located known;
	const enum exits x = client_paths(&paths);

	*ret = (struct store_place){0};
	if (x)
		return x;
	if (!conf_folder_name_ok(folder)) /* The daemon will refuse the name, and say why. */
		return EXIT_DONE;
	if (!locate_store(folder, ret->usual) ||
	    paths_store(&paths, folder, standard, sizeof(standard)))
		return EXIT_DONE;
	(void)snprintf(ret->folder, sizeof(ret->folder), "%s", folder);
	ret->was_configured = strcmp(ret->usual, standard) != 0;
	const bool has_store =
		files_are_in(ret->usual) ||
		(locate_by_name(folder, &known) && unopened_may_have_store(&paths, folder));

	if (!given && was_interrupted(ret, has_store))
		given = ret->usual;
	if (given)
		return check_given(ret, dir, given, has_store);
	ret->is_undecided = !has_store && !ret->was_configured;
	if (dir && dir[0] && ret->is_undecided)
		propose_beside(ret, dir);
	return EXIT_DONE;
}

struct disk_search {
	struct store_place place;
	uint64_t most_free_bytes;
	char *best;
};

static void consider_disk(void *search, const struct mountinfo *mount)
{
	struct disk_search *s = search;
	struct disk disk;
	struct stat st;

	/* Look at the type first, because a network file system may not answer. */
	if (!text_is_one_of(bytes_text(mount->type), "ext4 xfs btrfs zfs bcachefs fuse.mergerfs"))
		return;
	if (strncmp(mount->options, "rw", 2) != 0)
		return;
	if (stat(mount->on, &st) < 0 || !S_ISDIR(st.st_mode))
		return;
	if (strcmp(mount->on, "/") == 0) /* the system disk */
		return;
	disk_find(mount->on, &disk);
	(void)snprintf(s->place.path, sizeof(s->place.path), "%s", disk.dir);
	if (disk.free_bytes <= s->most_free_bytes || find_drawback(&s->place, disk.dir))
		return;
	s->most_free_bytes = disk.free_bytes;
	memcpy(s->best, disk.dir, PATHS_MAX);
}

void store_place_find_data_disk(char ret[PATHS_MAX])
{
	struct disk_search s = {.best = ret};
	struct disk usual;

	ret[0] = 0;
	if (client_paths(&paths) || paths_store(&paths, "", s.place.usual, sizeof(s.place.usual)))
		return;
	disk_find(s.place.usual, &usual);
	s.most_free_bytes = 2 * usual.free_bytes;
	mountinfo_each(consider_disk, &s);
	if (!ret[0] || access(ret, W_OK | X_OK) == 0)
		return;
	output_warn(
		"the disk on %s has %s free, but you cannot write to that directory. To use the "
		"disk, cancel and add --store DIR with a directory of yours.",
		ret, format_bytes(s.most_free_bytes).text);
	ret[0] = 0;
}

void store_place_propose_on(struct store_place *s, const char *disk, const char *dir)
{
	if (!s->is_undecided || s->is_open)
		return;
	const int len = snprintf(s->path, sizeof(s->path), "%s" PREFIX "%s", disk, s->folder);

	s->is_open = s->is_chosen = len < PATHS_MAX && !find_obstacle(s, dir);
}

const char *store_place_path(const struct store_place *s)
{
	return s->is_chosen ? s->path : s->usual;
}

static void ask(struct store_place *s)
{
	struct disk usual, other;

	if (!s->is_open)
		return;
	disk_find(s->usual, &usual);
	disk_find(s->path, &other);
	if (s->drawback)
		output_warn("the disk on %s %s", other.dir, s->drawback);
	s->is_chosen = confirm_or(
		s->is_chosen, "Store the data in %s (%s free) instead of %s (%s free)?", s->path,
		format_bytes(other.free_bytes).text, s->usual, format_bytes(usual.free_bytes).text);
}

static enum exits configure(const char *folder, const char *value)
{
	char key[CONF_TEXT];

	(void)snprintf(key, sizeof(key), "folder.%s.store", folder);
	return settings_set(&paths, key, value);
}

enum exits store_place_set(struct store_place *s)
{
	if (!s->is_chosen) {
		if (s->usual[0])
			disk_pool_warn(s->usual);
		return EXIT_DONE;
	}
	assert(s->folder[0] && s->path[0]);
	s->made = dirsync_mkdir(s->path, 0700) == 0; /* I2 */
	if (!s->made && errno != EEXIST)
		return client_fail(EXIT_FAILED, "cannot create %s: %s", s->path, strerror(errno));
	disk_pool_warn(s->path);
	s->is_set = true;
	return configure(s->folder, s->path);
}

enum exits store_place_apply(void)
{
	json_auto_t *status = client_status(&paths);

	if (!status)
		return EXIT_DONE;
	auto_lock lock = mount_state_lock(&paths);
	const enum exits x = late_disk_renew(&paths, status);

	/* systemd starts the next daemon after a pause. */
	for (int ms = 0; !x && ms < UNIT_WAIT_MS && !service_is_running(&paths); ms += UNIT_POLL_MS)
		(void)poll(NULL, 0, UNIT_POLL_MS);
	return x;
}

enum exits store_place_choose(struct store_place *ret, const char *folder, const char *dir,
			      const char *given)
{
	enum exits x = store_place_propose(ret, folder, dir, given);

	if (x)
		return x;
	ask(ret);
	x = store_place_set(ret);
	return x || !ret->is_set ? x : store_place_apply();
}

void store_place_undo(struct store_place *s)
{
	if (!s->is_set)
		return;
	/* I1: the daemon may have created the folder without being able to answer. */
	if (files_are_in(s->path) && unopened_may_have_store(&paths, s->folder))
		return;
	s->is_set = false;
	if (configure(s->folder, s->was_configured ? s->usual : NULL))
		return;
	if (s->made)
		(void)rmdir(s->path);
	(void)store_place_apply();
}

enum exits store_place_forget(const char *folder)
{
	enum exits x = client_paths(&paths);

	if (!x)
		x = configure(folder, NULL);
	return x ? x : store_place_apply();
}
