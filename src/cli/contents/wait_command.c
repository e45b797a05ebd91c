// SPDX-License-Identifier: MIT
/* wait_command.c - peerfs wait */
#include "cli/contents/wait_command.h"
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/client/uploading.h"
#include "cli/client/waiting.h"
#include "cli/contents/nearby.h"
#include "cli/contents/wait_ready.h"
#include "cli/status/show_personal.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "os/clock.h"
#include <stdlib.h>

static enum exits report_timeout(const struct waiting_limit *limit, const char *unmet,
				 const char *path)
{
	if (limit->is_unanswered)
		return client_fail(
			EXIT_TIME,
			"timed out: the daemon has not answered yet. Run: peerfs status");
	if (limit->checking[0])
		return client_fail(EXIT_TIME,
				   "timed out: %s has confirmed the contents, but has not finished "
				   "checking its disk. Wait longer, or run on %s: peerfs status",
				   limit->checking, limit->checking);
	return client_fail(EXIT_TIME, "timed out: %s. Run: peerfs %s%s", unmet,
			   path ? "why " : "status", path ? output_quote(path) : "");
}

static enum exits wait_for_goals(const struct wait_command *a, const char *path, unsigned copies,
				 struct waiting_limit *limit)
{
	const bool is_plain = !a->pushed && !a->pulled && !a->copies && !a->helper && !a->ready;
	const struct {
		bool wanted;
		enum waiting_goal goal;
		const char *unmet;
	} goals[] = {
		{a->pushed || is_plain, WAITING_PUSHED,
		 "no other computer has confirmed this computer's changes yet"},
		{a->pulled, WAITING_PULLED, "this computer is not known to be up to date yet"},
		{a->copies != NULL, WAITING_COPIES, "too few full copies have the contents yet"},
		{a->helper, WAITING_HELPER, "no helper has the contents yet"},
	};

	for (size_t k = 0; k < ARRAY_LEN(goals); k++) {
		if (!goals[k].wanted)
			continue;
		const enum exits x = waiting_within(goals[k].goal, path, copies, limit);

		if (goals[k].goal == WAITING_HELPER) /* The daemon itself waits for the helper. */
			limit->is_unanswered = false;
		if (x == EXIT_TIME)
			return report_timeout(limit, goals[k].unmet, path);
		if (x)
			return x;
	}
	if (is_plain && !uploading_finish(path, NULL, limit->deadline_usec))
		return client_fail(
			EXIT_TIME,
			"some files have not left this computer. To see why, run: peerfs status");
	return a->ready ? wait_ready_run(path, limit) : EXIT_DONE;
}

/* Have the daemon seal the personal files that lack a copy.  Returns its answer, or NULL. */
static json_t *check_personal_files(const char *path, const struct waiting_limit *limit)
{
	static struct paths paths; /* too large for the stack */
	json_t *answer = nullptr;
	char why[CONF_WHY];
	struct ctl c;

	if (paths_find(&paths, why, sizeof(why)) || ctl_connect(paths.socket, &c))
		return nullptr;
	if (!ctl_request(&c, "personal_check",
			 path ? client_path(json_object(), "path", path) : json_object(), -1))
		(void)!ctl_receive(&c, waiting_patience_ms(limit->deadline_usec), &answer);
	ctl_close(&c);
	return answer;
}

static const json_t *files_at_risk(const json_t *answer)
{
	return json_object_get(json_object_get(answer, "parameters"), "at_risk");
}

/* A keeper's copy of a personal file counts only if somebody else than this computer can open it.
 */
static enum exits wait_with_personal_files(const struct wait_command *a, const char *path,
					   unsigned copies, struct waiting_limit *limit)
{
	json_auto_t *before = check_personal_files(path, limit);
	const enum exits x = wait_for_goals(a, path, copies, limit);

	if (x || !json_array_size(files_at_risk(before)))
		return x;
	json_auto_t *after = check_personal_files(path, limit); /* A reader may have come. */

	if (show_personal_fail(files_at_risk(after ? after : before)))
		return EXIT_FALSE;
	return wait_for_goals(a, path, copies, limit);
}

/* A wait for all folders leaves out those that are not open. */
static enum exits check_all_open(struct waiting_limit *limit)
{
	json_auto_t *status = NULL;
	const enum exits x =
		waiting_ask("status", json_pack("{s:b}", "quick", true), limit, &status);

	if (x == EXIT_TIME)
		return report_timeout(limit, "", NULL);
	if (x || !json_array_size(json_object_get(status, "unopened")))
		return x;
	return client_fail(EXIT_FALSE,
			   "cannot wait for a folder that is not open. Run: peerfs status");
}

enum exits wait_command_run(const struct wait_command *a)
{
	unsigned copies = 0;
	uint64_t ms = 0;
	const char *why;
	enum exits x = a->copies ? nearby_parse_copies(a->copies, &copies) : EXIT_DONE;

	if (x)
		return x;
	if (a->timeout && !values_duration(a->timeout, VALUES_SECOND, &ms, &why))
		return client_fail(EXIT_USAGE, "invalid --timeout \"%s\": %s", a->timeout, why);
	char *path = a->path ? client_entry(a->path, &x) : NULL;

	if (a->path && !path)
		return x;
	struct waiting_limit limit = {.deadline_usec =
					      a->timeout ? clock_usec() + ms * 1000 : UINT64_MAX,
				      .awaits_room = true};

	x = a->copies ? wait_with_personal_files(a, path, copies, &limit)
		      : wait_for_goals(a, path, copies, &limit);
	if (!x && !path)
		x = check_all_open(&limit);
	free(path);
	const bool has_answer = x == EXIT_DONE || x == EXIT_TIME || x == EXIT_FALSE;

	if (output_is_json() && has_answer) {
		json_t *o = json_pack("{s:b, s:b}", "done", !x, "pointless", x == EXIT_FALSE);

		output_document(o);
		json_decref(o);
	}
	return x;
}
