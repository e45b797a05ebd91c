// SPDX-License-Identifier: MIT
/* status_methods.c - the control methods that report the state of the folders */
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/contents/ignore_methods.h"
#include "daemon/rpc/contents/resident.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/purge/purge_status.h"
#include "daemon/rpc/tell.h"
#include "daemon/rpc/watch/metrics.h"
#include "daemon/unopened.h"

/* Add the state of purges to a result of tell_folder(). */
static void add_purge(struct daemon *d, json_t *folder)
{
	const char *name = json_string_value(json_object_get(folder, "name"));
	struct folder *f = name ? loop_get(d->loop, name) : NULL;

	if (!f)
		return;
	field_set(folder, "purge", purge_status_json(f->host));
	loop_put(d->loop, f);
}

static enum exits on_status(struct asked *a)
{
	json_t *folder;
	size_t i;

	if (a->folder)
		return resident_status(a);
	a->result = tell_status(a->d);
	json_array_foreach(json_object_get(a->result, "folders"), i, folder)
		add_purge(a->d, folder);
	json_array_foreach(json_object_get(a->result, "folders"), i, folder)
		ignore_methods_add_status(a->d, folder, field_flag(a->parameters, "quick"));
	json_array_foreach(json_object_get(a->result, "folders"), i, folder)
		field_set(folder, "claims", claim_list_all(a->d, field_text(folder, "name")));
	resident_add_safety(a->d, a->result, field_flag(a->parameters, "quick"));
	field_set(a->result, "unopened", unopened_json(a->d->unopened));
	field_set_flag(a->result, "systemd", manager_is_there());
	return EXIT_DONE;
}

static enum exits on_folder(struct asked *a)
{

	a->result = tell_folder(a->d, a->name);
	add_purge(a->d, a->result);
	return a->result ? EXIT_DONE : folders_none(a->d, a->name, &a->say);
}

static enum exits on_peers(struct asked *a)
{
	a->result = tell_peers(a->d);
	return EXIT_DONE;
}

static enum exits on_metrics(struct asked *a)
{
	a->result = metrics_json(a->d);
	return EXIT_DONE;
}

const struct method status_methods[] = {
	{"status", BY_PATH | OR_ALL, on_status},
	{"folder", WITH_NAME, on_folder},
	{"peers", NAMES_SKIPPED, on_peers},
	{"metrics", 0, on_metrics},
	{0},
};
