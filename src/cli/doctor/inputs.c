// SPDX-License-Identifier: MIT
/* inputs.c - the configuration and the daemon's answers, which all checks share */
#include "cli/doctor/inputs.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/mount_state.h"
#include "cli/doctor/isolate.h"
#include "cli/status/diagnose.h"
#include "cli/term/output.h"
#include "daemon/unopened.h"
#include "mount/letgo.h"
#include "os/field.h"

static json_t *ask_daemon(const void *paths)
{
	struct ctl c;

	if (client_connect_soon(paths, &c))
		return json_object();
	json_t *status = client_peek(&c, "status", NULL);
	json_t *peers = client_peek(&c, "peers", NULL);

	ctl_close(&c);
	return json_pack("{s:o*, s:o*}", "status", status, "peers", peers);
}

static json_t *look_for_store(const void *store)
{
	return json_pack("{s:b}", "absent", paths_is_vacant(store));
}

/* Return true if the configuration names a folder that is yet to be created, or was left. */
static bool has_only_settings(const struct inputs *in, const char *name, const char *store)
{
	json_t *answer;

	if (unopened_may_have_store(&in->paths, name) ||
	    isolate_run(look_for_store, store, in->timeout_ms, &answer))
		return false;
	const bool absent = field_flag(answer, "absent");

	json_decref(answer);
	return absent;
}

/* Add a folder that the daemon has not listed as open. */
static bool add_closed(void *inputs, const struct located *located)
{
	const struct inputs *in = inputs;
	const struct conf_folder *configured = conf_folder(&in->conf, located->name);
	char store[PATHS_MAX] = "";
	const json_t *folder;
	size_t i;

	json_array_foreach(in->folders, i, folder)
	{
		if (field_is(folder, "name", located->name))
			return false;
	}
	if (configured && configured->store[0])
		(void)snprintf(store, sizeof(store), "%s", configured->store);
	else if (paths_store(&in->paths, located->name, store, sizeof(store)))
		return false;
	if (has_only_settings(in, located->name, store))
		return false;
	(void)json_array_append_new(in->folders,
				    json_pack("{s:s, s:o, s:o}", "name", located->name, "store",
					      output_text(store), "last_mount",
					      output_text(located->dir)));
	return false;
}

static void list_folders(struct inputs *in, const json_t *peers)
{
	json_t *folder;
	size_t i;

	in->folders = json_array();
	if (!in->status) {
		(void)locate_each(add_closed, in);
		return;
	}
	json_array_foreach(json_object_get(in->status, "folders"), i, folder)
	{
		field_set(folder, "other_members",
			  diagnose_other_members(peers, field_text(folder, "name")));
		(void)json_array_append(in->folders, folder);
	}
	json_array_foreach(json_object_get(in->status, "unopened"), i, folder)
	{
		const struct conf_folder *c = conf_folder(&in->conf, field_text(folder, "name"));

		field_set(folder, "last_mount", output_text(c ? c->mount : ""));
		(void)json_object_set(folder, "logs_to_journal",
				      json_object_get(in->status, "systemd"));
		(void)json_array_append(in->folders, folder);
	}
}

void inputs_gather(struct inputs *in)
{
	json_auto_t *answers = NULL;

	if (conf_load(in->paths.config, &in->conf, in->conf_error, sizeof(in->conf_error)))
		in->conf = (struct conf){0};
	else
		in->conf_error[0] = 0;
	if (isolate_run(ask_daemon, &in->paths, in->timeout_ms, &answers))
		answers = NULL;
	const json_t *peers = json_object_get(answers, "peers");

	in->status = peers ? json_incref(json_object_get(answers, "status")) : NULL;
	in->daemon_hangs = !in->status && letgo_process(&in->paths);
	list_folders(in, peers);
}

void inputs_free(struct inputs *in)
{
	conf_free(&in->conf);
	json_decref(in->status);
	json_decref(in->folders);
}

bool inputs_is_open(const json_t *folder)
{
	return json_object_get(folder, "other_members") != NULL;
}

bool inputs_wants_mount(const struct inputs *in, const json_t *folder)
{
	return field_text(folder, "last_mount")[0] && !field_is(folder, "role", "helper") &&
	       mount_state_load(&in->paths, field_text(folder, "name")).origin != MOUNT_UNWANTED;
}
