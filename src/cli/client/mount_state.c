// SPDX-License-Identifier: MIT
/*
 * mount_state.c - how each folder was last mounted, and whether it should be mounted again
 *
 * The state is a JSON object in DATA/mounts/NAME.  It is not in the configuration, because a daemon
 * of an earlier version refuses a configuration with unknown keys.
 */
#include "cli/client/mount_state.h"
#include "cli/client/borrow.h"
#include "cli/term/output.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <sys/file.h>

static const char *const origins[] = {[MOUNT_REQUESTED] = "requested",
				      [MOUNT_RESTORED] = "restored",
				      [MOUNT_WAITING] = "waiting",
				      [MOUNT_UNWANTED] = "unmounted"};

struct mount_state mount_state_load(const struct paths *p, const char *name)
{
	struct mount_state state = {.origin = MOUNT_REQUESTED};
	const char *origin, *options, *disk = "";
	char path[2 * PATHS_MAX];

	(void)snprintf(path, sizeof(path), "%s/mounts/%s", p->data, name);
	json_auto_t *record = json_load_file(path, 0, NULL);

	if (json_unpack(record, "{s:s, s:s, s?s}", "state", &origin, "options", &options, "disk",
			&disk) == 0) {
		for (size_t i = 0; i < ARRAY_LEN(origins); i++)
			if (strcmp(origin, origins[i]) == 0)
				state.origin = (enum mount_origin)i;
		state.is_recorded = true;
		(void)snprintf(state.options, sizeof(state.options), "%s", options);
		(void)snprintf(state.disk, sizeof(state.disk), "%s", disk);
	}
	return state;
}

bool mount_state_is_unwanted(const char *name)
{
	char why[256];
	struct paths *p = malloc(sizeof(*p));
	const bool is = p && !paths_find(p, why, sizeof(why)) &&
			mount_state_load(p, name).origin == MOUNT_UNWANTED;

	free(p);
	return is;
}

static int open_directory(const struct paths *p)
{
	char path[PATHS_MAX + 16];

	(void)snprintf(path, sizeof(path), "%s/mounts", p->data);
	return paths_make(path) ? -1 : open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

bool mount_state_save(const struct paths *p, const char *name, const struct mount_state *state)
{
	const struct mount_state old = mount_state_load(p, name);

	if (old.is_recorded && old.origin == state->origin &&
	    strcmp(old.options, state->options) == 0 && strcmp(old.disk, state->disk) == 0)
		return true;
	auto_fd dir = open_directory(p);
	json_t *record = json_pack("{s:s, s:s, s:s}", "state", origins[state->origin], "options",
				   state->options, "disk", state->disk);
	char *text = json_dumps(record, 0);
	enum err e;

	do
		e = dir < 0 || !text ? ERR_IO : fdio_replace(dir, name, bytes_text(text), 0600);
	while (e == ERR_NOSPC && borrow_space(p));
	free(text);
	json_decref(record);
	if (e)
		output_warn("cannot record whether \"%s\" should be mounted at the next start: "
			    "%s/mounts: %s",
			    name, p->data, err_text(e));
	return !e;
}

int mount_state_lock(const struct paths *p)
{
	const int dir = open_directory(p);

	if (dir >= 0)
		(void)flock(dir, LOCK_EX);
	return dir;
}
