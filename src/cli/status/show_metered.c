// SPDX-License-Identifier: MIT
/* show_metered.c - the files that wait for an unmetered connection */
#include "cli/status/show_metered.h"
#include "base/format.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "os/field.h"

#define WAITS "for an unmetered connection"

/* Name the cause, and the setting that ends the wait. */
static void explain(json_t *problem, const json_t *answer)
{
	if (field_is(answer, "metered", "setting")) {
		problem_explain(problem, "device.metered is \"yes\". Files are still downloaded "
					 "when you open them.");
		fix_offer(problem, "To follow NetworkManager again", FIX_METERED_AUTO);
		return;
	}
	problem_explain(problem, "NetworkManager calls this connection metered. Files are still "
				 "downloaded when you open them.");
	fix_offer(problem, "To treat every connection as unmetered", FIX_METERED_NO);
}

void show_metered_check(json_t *problems, const json_t *folder)
{
	const uint64_t held = field_number(folder, "files_postponed");
	const uint64_t used = field_number(folder, "working_set_postponed");
	json_t *p;

	if (!field_text(folder, "metered")[0]) /* The files are about to be tried again. */
		return;
	if (held) {
		p = problem_add(problems, PROBLEM_METERED, "%s " WAITS,
				format_count(held, "kept or pinned file over 16 MiB waits",
					     "kept or pinned files over 16 MiB wait")
					.text);
		fix_offer(p, "To download now", FIX_WAIT_PULLED, field_text(folder, "name"));
		explain(p, folder);
	}
	if (used) {
		p = problem_add(problems, PROBLEM_METERED_UPDATES, "%s " WAITS,
				format_count(used, "recently used file has changed, and waits",
					     "recently used files have changed, and wait")
					.text);
		explain(p, folder);
	}
}

void show_metered_check_path(json_t *problems, const json_t *answer)
{
	json_t *p = problem_add(problems, PROBLEM_METERED, "%s " WAITS,
				field_is(answer, "type", "dir") ? "some of its files wait"
								: "its download waits");

	fix_offer(p, "To download now", FIX_FETCH, field_text(answer, "path"));
	explain(p, answer);
}
