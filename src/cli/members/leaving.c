// SPDX-License-Identifier: MIT
/* leaving.c - leave a folder and remove it from this device */
#include "cli/members/leaving.h"
#include "bucket/s3_process.h"
#include "bucket/s3_settings.h"
#include "cli/bucket/bucket_programs.h"
#include "cli/client/client.h"
#include "cli/client/field.h"
#include "cli/client/mount_state.h"
#include "cli/status/bucket_facts.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "mount/attach.h"

static enum exits unmount(const char *folder, bool lazy)
{
	char why[512];
	const char *dir = "";
	json_t *answer;
	enum exits x = client_once(false, "folder", json_pack("{s:s}", "name", folder), &answer);

	if (x)
		return x;
	(void)json_unpack(answer, "{s:s}", "mount", &dir);
	if (dir[0] && mount_detach(dir, lazy, why, sizeof(why)))
		x = client_fail(EXIT_FAILED, "%s", why);
	json_decref(answer);
	return x;
}

static enum exits forget_mount_point(const char *folder)
{
	char key[CONF_TEXT], why[CONF_WHY];
	struct paths p;

	if (client_paths(&p))
		return EXIT_PARTLY;
	(void)snprintf(key, sizeof(key), "folder.%s.mount", folder);
	if (conf_set(p.config, key, NULL, why, sizeof(why)))
		return client_fail(EXIT_PARTLY, "%s", why);
	return EXIT_DONE;
}

static enum exits ask_to_leave(const char *folder, bool force, json_t **ret)
{
	return client_once(false, "leave", json_pack("{s:s, s:b}", "name", folder, "force", force),
			   ret);
}

/* Leave the folder.  Its peerfs-s3 is stopped first, because it is found through the store. */
static enum exits leave_with_bucket(const char *folder, const char *dir, bool force, json_t **ret)
{
	char why[S3_SETTINGS_WHY], url[S3_SETTINGS_URL_MAX] = "the bucket";
	struct s3_settings settings;
	static struct paths p; /* too large for the stack */
	enum exits x = client_paths(&p);

	if (x)
		return x;
	auto_lock lock = bucket_programs_lock(&p);

	if (!s3_settings_load(dir, &settings, why)) {
		s3_settings_url(&settings, url);
		s3_settings_fini(&settings);
	}
	if (s3_process_stop(dir, why))
		return client_fail(EXIT_FAILED, "%s", why);
	x = ask_to_leave(folder, force, ret);
	bucket_programs_supervise(&p); /* after a refusal, it starts the program again */
	if (!x)
		output_warn("the objects in %s were not deleted. Delete them with an S3 client "
			    "only if no other device uses them or will take them over.",
			    url);
	return x;
}

static enum exits leave(const char *folder, bool force, json_t **ret)
{
	char dir[PATHS_MAX];

	if (bucket_facts_locate(folder, dir))
		return leave_with_bucket(folder, dir, force, ret);
	return ask_to_leave(folder, force, ret);
}

/* The daemon checks twice: first so that a refusal leaves the mount alone, and again because
 * programs can write until the mount is gone. */
enum exits leaving_leave(const char *folder, bool force)
{
	json_t *answer;
	enum exits x = client_once(
		true, "leave",
		json_pack("{s:s, s:b, s:b}", "name", folder, "check", true, "force", force),
		&answer);

	if (x)
		return x;
	const bool store_missing = field_flag(answer, "store_missing");

	json_decref(answer);
	if (!store_missing)
		x = unmount(folder, force);
	if (!x)
		x = leave(folder, force, &answer);
	if (x)
		return x;
	const bool heard = field_flag(answer, "heard");

	json_decref(answer);
	if (store_missing)
		output_say("stopped waiting for the store of \"%s\". Before you create or join it "
			   "again, run: peerfs daemon stop; peerfs daemon start",
			   folder);
	else
		output_say("left \"%s\": its files and their earlier versions are gone from this "
			   "device",
			   folder);
	if (!heard)
		output_say("no member has heard of it. On an admin's device, run: peerfs retire "
			   "DEVICE");
	output_set_text("name", folder);
	output_set("heard", json_boolean(heard));
	return forget_mount_point(folder);
}
