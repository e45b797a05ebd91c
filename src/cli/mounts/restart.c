// SPDX-License-Identifier: MIT
/* restart.c - see restart.h */
#include "cli/mounts/restart.h"
#include "cli/client/client.h"
#include "cli/client/delegate.h"
#include "cli/mounts/late_disk.h"
#include "cli/mounts/offer_hook.h"
#include "cli/mounts/running_hooks.h"
#include "cli/mounts/service.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "mount/abandon.h"
#include "os/field.h"
#include <stdlib.h>

/* Return a new object with the mount point of each mounted folder, by name.  The mount table must
 * agree, because the daemon learns of an unmount only after umount(2) has returned. */
static json_t *list_mounts(const json_t *status)
{
	json_t *mounts = json_object(), *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const char *dir = field_text(folder, "mount");

		if (dir[0] && mount_connection(dir))
			field_set_text(mounts, field_text(folder, "name"), dir);
	}
	return mounts;
}

/* Return a new object whose keys are the folders that the daemon could not open, and the mounted
 * ones whose store was replaced or moved.  Their open files may not fit the store any more. */
static json_t *list_unopened(const json_t *status)
{
	json_t *names = json_object(), *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "unopened"), i, folder)
	{
		field_set_flag(names, field_text(folder, "name"), true);
	}
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const json_t *stopped = json_object_get(folder, "stopped");

		if (field_text(stopped, "store")[0] && field_text(folder, "mount")[0])
			field_set_flag(names, field_text(folder, "name"), true);
	}
	return names;
}

/* Mount the folders that only the new daemon could open, and leave their names in the object. */
static void mount_reopened(const struct paths *p, json_t *names, const json_t *still_unopened)
{
	for (size_t i = 0; i < json_array_size(still_unopened); i++)
		(void)json_object_del(names, field_text(json_array_get(still_unopened, i), "name"));
	if (!json_object_size(names))
		return;
	if (getenv("MAINPID")) /* ExecReload= runs in the unit's sandbox, which cannot mount. */
		return;
	/* It reports its failures, and the restart itself has succeeded. */
	(void)mounting_restore(p, &(struct mount_selection){.quiet = true, .only = names});
}

static enum exits reopen(const struct paths *p, const json_t *before, const json_t *after)
{
	const json_t *unopened = json_object_get(after, "unopened");

	/* A restart keeps the sandbox, which lacks a disk that was attached again. */
	if (json_array_size(unopened) && confirm_is_typed()) {
		const enum exits x = service_start_with(p, &(struct mount_selection){0});

		return x == EXIT_PARTLY ? EXIT_DONE : x;
	}
	json_auto_t *names = list_unopened(before);

	mount_reopened(p, names, unopened);
	for (size_t i = 0; i < json_array_size(unopened); i++)
		output_warn("%s", field_text(json_array_get(unopened, i), "text"));
	return EXIT_DONE;
}

/* Name each old mount that the new daemon has not taken over.  Call it after reopen(). */
static enum exits report_lost(const struct paths *p, json_t *old, const json_t *before,
			      const json_t *after)
{
	json_auto_t *status = client_status(p), *was_stopped = list_unopened(before);
	json_auto_t *kept = list_mounts(after), *current = list_mounts(status);
	enum exits x = EXIT_DONE;
	const char *name;
	json_t *dir;

	json_object_foreach(old, name, dir)
	{
		const bool is_back = json_object_get(current, name) != NULL;

		if (json_object_get(kept, name))
			continue;
		if (is_back && json_object_get(was_stopped, name)) /* The old one did not work. */
			continue;
		x = client_fail(EXIT_PARTLY,
				"the restart has lost the mount of \"%s\" on %s, and programs must "
				"open its files again. To see why, run: peerfs log%s%s",
				name, json_string_value(dir),
				is_back ? "" : ". Then run: peerfs mount ", is_back ? "" : name);
	}
	return x;
}

static void start_hooks(const struct paths *p)
{
	delegate_start(p, DELEGATE_METERED);
	late_disk_watch(p);
	offer_hook_start(p);
}

enum exits restart_daemon(const struct paths *p)
{
	json_auto_t *before = client_status(p), *mounts = list_mounts(before);

	if (before)
		running_hooks_end(p);
	enum exits x = client_restart(p);

	if (x) /* The old daemon may have taken its own place. */
		delegate_start(p, DELEGATE_POKES);
	else
		service_restart_companions(p);
	json_auto_t *after = client_status(p);

	if (!after && service_is_running(p)) /* It is still starting, so nothing is known. */
		return x;
	if (!x)
		x = reopen(p, before, after);
	const enum exits lost = report_lost(p, mounts, before, after);

	if (after)
		start_hooks(p);
	return x ? x : lost;
}
