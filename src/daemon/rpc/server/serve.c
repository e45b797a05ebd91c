// SPDX-License-Identifier: MIT
/* serve.c - dispatch each request of the control socket to its method; see method.h */
#include "daemon/rpc/server/serve.h"
#include "daemon/rpc/contents/personal_check.h"
#include "daemon/rpc/contents/personal_gaps.h"
#include "daemon/rpc/history/past_census_method.h"
#include "daemon/rpc/history/personal_methods.h"
#include "daemon/rpc/history/personal_unrestored.h"
#include "daemon/rpc/members/date_methods.h"
#include "daemon/rpc/members/guest_methods.h"
#include "daemon/rpc/members/guest_rules_methods.h"
#include "daemon/rpc/members/standing.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/offers/offer_methods.h"
#include "daemon/rpc/offers/paper_methods.h"
#include "daemon/rpc/offers/team_methods.h"
#include "daemon/rpc/save_wait.h"
#include "daemon/rpc/tell.h"
#include "daemon/rpc/watch/events.h"
#include "daemon/rpc/watch/metered_stream.h"
#include "daemon/unopened.h"
#include <peerfs_version.h>
#include <stdlib.h>
#include <unistd.h>

static const struct method *const tables[] = {
	activity_methods,
	backlog_methods,
	browse_methods,
	bucket_methods,
	change_walk_methods,
	claim_methods,
	conflicts_methods,
	resolve_methods,
	daemon_methods,
	decide_methods,
	leave_methods,
	file_read_methods,
	folder_methods,
	ignore_methods,
	invite_methods,
	restore_unreadable_methods,
	merge_methods,
	purge_methods,
	versions_methods,
	restore_methods,
	resident_methods,
	seed_methods,
	space_methods,
	status_methods,
	pending_methods,
	waiting_edits_methods,
	file_store_methods,
	tidy_methods,
	wait_methods,
	retire_methods,
	people_methods,
	owner_methods,
	pin_evict_methods,
	offer_methods,
	paper_methods,
	date_methods,
	past_census_methods,
	team_methods,
	personal_methods,
	personal_check_methods,
	guest_methods,
	guest_rules_methods,
	standing_methods,
	personal_gaps_methods,
	personal_unrestored_methods,
};

static const struct method *find_method(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(tables); i++)
		for (const struct method *m = tables[i]; m->name; m++)
			if (strcmp(m->name, name) == 0)
				return m;
	return NULL;
}

/* Check the parameters that the flags require, and find the folder. */
static enum exits prepare(struct asked *a, unsigned flags)
{
	const bool is_required = !(flags & OR_ALL);
	const bool has_path = json_object_get(a->parameters, "path") ||
			      json_object_get(a->parameters, "path_hex");

	a->name = method_text(a, "name");
	a->path = method_path(a, "path");
	if ((flags & (WITH_NAME | BY_NAME)) && !a->name && is_required)
		return method_lacks(a, "name");
	if ((flags & (WITH_PATH | BY_PATH)) && !a->path && (is_required || has_path))
		return method_lacks(a, "path");
	if ((flags & WITH_FD) && a->fd < 0)
		return method_lacks(a, "descriptor");
	if ((flags & BY_NAME) && a->name) {
		a->folder = loop_get(a->d->loop, a->name);
		return a->folder ? EXIT_DONE : folders_none(a->d, a->name, &a->say);
	}
	if ((flags & BY_PATH) && a->path) {
		a->folder = tell_folder_at(a->d, a->path, &a->rest, &a->say);
		return a->folder ? EXIT_DONE : EXIT_NO_SUCH;
	}
	return EXIT_DONE;
}

/* If a request found nothing because its folder is not open, give that as the reason. */
static enum exits explain_unopened(struct asked *a)
{
	const char *name = method_text(a, "folder");
	struct unopened folder;

	for (size_t i = 0; a->path && !name && i < a->d->conf.folder_count; i++) {
		const struct conf_folder *f = &a->d->conf.folders[i];

		if (f->mount[0] && paths_is_within(a->path, f->mount) &&
		    unopened_get(a->d->unopened, f->name, &folder))
			name = f->name;
	}
	return name && unopened_get(a->d->unopened, name, &folder)
		       ? folders_none(a->d, name, &a->say)
		       : EXIT_NO_SUCH;
}

static enum exits dispatch(struct asked *a)
{
	const struct method *m = find_method(a->method);

	if (!m)
		return folders_failed(&a->say, EXIT_VERSION,
				      "the daemon (%s) is too old for the request \"%s\". Run: "
				      "peerfs daemon restart",
				      PEERFS_VERSION, a->method);
	assert(m->effect == KEEPS_DATA || m->effect == MAY_DESTROY);
	enum exits x = prepare(a, m->flags);

	if (!x && (m->flags & AFTER_SAVES))
		x = save_wait_for_request(a);
	if (!x)
		x = m->run(a);
	save_wait_mention(a, x);
	if (a->folder)
		loop_put(a->d->loop, a->folder);
	if (a->changes_tree)
		folders_wait_told(a->d); /* takes the daemon's mutex, so the folder goes first */
	if ((m->flags & NAMES_SKIPPED) && !a->name && !a->path && !method_text(a, "folder") &&
	    unopened_count(a->d->unopened))
		field_set(a->result, "skipped_folders", unopened_json(a->d->unopened));
	return x == EXIT_NO_SUCH ? explain_unopened(a) : x;
}

json_t *serve_answer(void *arg, const char *method, json_t *parameters, int take_fd,
		     struct ctl *client)
{
	struct asked a = {.d = arg,
			  .client = client,
			  .method = method,
			  .parameters = parameters,
			  .fd = take_fd,
			  .rest = ""};
	const enum exits x = dispatch(&a);

	if (a.fd >= 0)
		(void)close(a.fd);
	for (size_t i = 0; i < ARRAY_LEN(a.bytes); i++)
		free(a.bytes[i]);
	if (!x)
		return json_pack("{s:o}", "parameters", a.result ? a.result : json_object());
	json_decref(a.result);
	return json_pack("{s:s, s:{s:i, s:o}}", "error", "peerfs.Failed", "parameters", "exit",
			 (int)x, "text", tell_text(a.say.text));
}

bool serve_stream(void *arg, const char *method, const json_t *parameters, struct ctl *c)
{
	if (strcmp(method, "metered") != 0)
		return events_stream(arg, method, parameters, c);
	metered_stream_serve(arg, parameters, c);
	return true;
}
