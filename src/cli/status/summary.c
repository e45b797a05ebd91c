// SPDX-License-Identifier: MIT
/*
 * summary.c - see summary.h
 *
 * The text of "status" and the page both print these decisions, and make none of their own.
 *
 * I1  "all here" needs a current count, or a finished download of the whole folder.
 */
#include "cli/status/summary.h"
#include "cli/status/problem.h"
#include "cli/status/safety.h"
#include "cli/status/show_alerts.h"
#include "cli/status/show_ready.h"
#include "os/field.h"

/* ---- the verdict ---- */

static bool has_problem(const json_t *problems, enum problem_kind kind)
{
	for (size_t i = 0; i < json_array_size(problems); i++) {
		const json_t *problem = json_array_get(problems, i);

		if (problem_kind_of(problem) == kind && !field_flag(problem, "lapsed"))
			return true;
	}
	return false;
}

/* Sum up the copies of a folder, for its verdict and for the page.  The daemon has decided whether
 * it is safe, and the problems only choose the words. */
static const char *judge_copies(const json_t *safety, const json_t *problems)
{
	if (field_flag(safety, "safe"))
		return has_problem(problems, PROBLEM_FEW_KEEPERS) ? "few_keepers" : "safe";
	if (has_problem(problems, PROBLEM_NO_HOLDER))
		return "not_safe";
	if (has_problem(problems, PROBLEM_THIS_DEVICE_ONLY))
		return "not_safe";
	if (has_problem(problems, PROBLEM_NO_KEEPER))
		return "not_safe";
	for (size_t i = 0; i < json_array_size(problems); i++)
		if (field_flag(json_array_get(problems, i), "lapsed"))
			return "unconfirmed";
	if (has_problem(problems, PROBLEM_FEW_KEEPERS))
		return "few_keepers";
	if (!safety)
		return "unknown";
	return field_number(safety, "copies") ? "one_keeper" : "kept_here";
}

const char *summary_describe_unshared(const json_t *folder)
{
	if (json_array_size(json_object_get(folder, "offers_sent")))
		return "invitation not accepted yet";
	return field_number(folder, "former_members") ? "no longer shared" : "not shared yet";
}

/* The worst problem gives the verdict.  Unless that is an error, the verdict also says whether
 * every file is in two places. */
void summary_set_verdict(json_t *folder, json_t *take_problems)
{
	const char *id = "up_to_date", *text = "up to date", *safety = "";
	const json_t *problem, *worst = NULL;
	size_t i;

	field_set(folder, "problems", json_incref(take_problems));
	const struct readiness ready = show_ready_set_folder(folder, false);

	json_array_foreach(take_problems, i, problem)
	{
		if (!worst && problem_verdict(problem))
			worst = problem;
	}
	if (worst) {
		id = field_text(worst, "id");
		text = problem_verdict(worst);
	} else if (field_number(folder, "members") < 2) {
		id = "not_shared";
		text = summary_describe_unshared(folder);
	} else if (ready.is_busy) {
		id = text = "syncing";
	}
	const json_t *copies = json_object_get(folder, "safety");

	field_set_text(folder, "copies_verdict", judge_copies(copies, take_problems));
	json_auto_t *single = safety_describe_single(folder);
	const bool has_accident = show_alerts_has_recent(take_problems);
	const char *link = strcmp(text, "up to date") == 0 ? ", but " : ", and ";

	if (field_is(folder, "copies_verdict", "not_safe") &&
	    !field_is(worst, "severity", "error")) {
		safety = "not safe";
	} else if (field_is(folder, "copies_verdict", "unconfirmed") &&
		   !field_is(worst, "severity", "error")) {
		safety = "not confirmed lately";
	} else if (!worst && field_is(folder, "copies_verdict", "few_keepers")) {
		link = ", with ";
		safety = "too few full copies";
	} else if (!worst && single) {
		safety = json_string_value(single);
	} else if (!worst && field_flag(copies, "safe") && !has_accident) {
		link = " and ";
		safety = "safe";
	}
	field_set_text(folder, "verdict", id);
	field_set(folder, "verdict_text",
		  json_sprintf("%s%s%s", text, safety[0] ? link : "", safety));
	if (has_accident)
		show_alerts_extend_verdict(folder);
	json_decref(take_problems);
}

/* ---- what is here ---- */

static json_t *here(const char *state, json_t *take_text)
{
	return json_pack("{s:s, s:o}", "state", state, "text", take_text);
}

/* Return "12.0 of 39.1 MiB here", or "512 KiB of 39.1 MiB here" if the units differ. */
static json_t *part_text(uint64_t local, uint64_t size)
{
	const struct phrase whole = format_bytes(size);
	struct phrase part = format_bytes(local);
	char *unit = strchr(part.text, ' ');

	if (!local || strcmp(unit, strchr(whole.text, ' ')) == 0)
		*unit = 0;
	return json_sprintf("%s of %s here", part.text, whole.text);
}

static json_t *judge_here(const json_t *folder)
{
	const json_t *safety = json_object_get(folder, "safety");
	const bool has_count = json_object_get(folder, "size") != NULL;
	const bool is_current = has_count && safety && !field_flag(safety, "outdated");
	const uint64_t size = field_number(folder, "size"), local = field_number(folder, "local");

	if (field_is(folder, "role", "helper")) /* A helper has no tree. */
		return here("unknown", json_string(""));
	if (!field_number(folder, "files"))
		return here("empty", json_string("empty"));
	if (has_count && local < size && (is_current || !field_flag(folder, "has_everything")))
		return here(local ? "some" : "none", part_text(local, size));
	if (is_current) /* I1 */
		return here("all", json_sprintf("all %s here", format_bytes(size).text));
	if (json_object_get(folder, "bucket")) /* Only a count tells the disk from the bucket. */
		return here("unknown", json_string(""));
	if (field_flag(folder, "has_everything")) /* I1 */
		return here("all", json_string("all here"));
	/* A large folder with two full copies is never counted.  The store has old versions too. */
	const uint64_t estimate = has_count ? local : field_number(folder, "piece_bytes");

	return here("unknown", json_sprintf("about %s here", format_bytes(estimate).text));
}

void summary_set_contents(json_t *folder)
{
	field_set(folder, "here", judge_here(folder));
	show_ready_set_unsent(folder);
}
