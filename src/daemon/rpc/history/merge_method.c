// SPDX-License-Identifier: MIT
/* merge_method.c - the control method "merge"; replica/plans/merge_plan.c decides */
#include "base/cleanup.h"
#include "daemon/rpc/history/plan_runner.h"
#include "daemon/rpc/method.h"
#include "os/clock.h"
#include "os/ctl.h"
#include "replica/plans/merge_plan.h"
#include <inttypes.h>

static const char *const refusal_texts[MERGE_FAILED] = {
	[MERGE_SIDE_CHANGED] = "a side has changed in the meantime",
	[MERGE_NOT_TWO_VERSIONS] = "the conflict is not between two versions of a file",
	[MERGE_INTO_BACKUP] =
		"it is a backup, which the next save replaces. Copy the edit into the document",
	[MERGE_BEING_WRITTEN] = "a side is being written. Close it first",
	[MERGE_NO_BASE] = "the history does not show which version both sides started from",
	[MERGE_TOO_LARGE] = "it is larger than 1 MiB",
	[MERGE_OVERLAPS] = "it overlaps an earlier conflict, so deleted text could come back",
	[MERGE_SHARED_EDIT] =
		"both sides may share an edit that their base lacks, so deleted text could return",
	[MERGE_XATTRS_DIFFER] =
		"an ACL or extended attribute differs between the sides. Make it equal first",
	[MERGE_CLAIMED] = "another computer has claimed it",
};

static enum exits say_error(struct asked *a, enum err e)
{
	if (e == ERR_UNREACHABLE || e == ERR_AGAIN)
		return folders_failed(
			&a->say, EXIT_NOT_HERE,
			"no connected computer has all of its versions. Run: peerfs peers");
	return folders_failed(&a->say, exits_of(e), "%s", err_text(e));
}

/* Parse the "versions" of an earlier answer.  Invalid text gives zeros, which match no conflict. */
static void parse_versions(const char *text, struct dot ret[2])
{
	int end = 0;

	if (sscanf(text, "%" SCNx64 ".%" SCNx64 " %" SCNx64 ".%" SCNx64 "%n", &ret[0].inc,
		   &ret[0].op, &ret[1].inc, &ret[1].op, &end) != 4 ||
	    text[end])
		ret[0] = ret[1] = (struct dot){0, 0};
}

static enum exits answer_texts(struct asked *a, const struct merge_plan *plan)
{
	const struct dot *dots = plan->versions;
	json_auto_t *texts = json_array();
	char versions[80];

	for (size_t k = 0; k < MERGE_PLAN_TEXTS; k++)
		if (json_array_append_new(texts, ctl_bytes(wr_view(&plan->texts[k]))))
			return say_error(a, fail(ERR_NOMEM));
	(void)snprintf(versions, sizeof(versions), "%" PRIx64 ".%" PRIx64 " %" PRIx64 ".%" PRIx64,
		       dots[0].inc, dots[0].op, dots[1].inc, dots[1].op);
	a->result = json_pack("{s:s, s:O}", "versions", versions, "texts", texts);
	return EXIT_DONE;
}

static enum exits answer(struct asked *a, const struct merge_plan *plan, bool installs)
{
	if (plan->refusal == MERGE_FAILED)
		return say_error(a, plan->error);
	if (plan->refusal)
		return folders_failed(&a->say, EXIT_CONFLICT, "%s", refusal_texts[plan->refusal]);
	a->changes_tree = installs;
	return installs ? EXIT_DONE : answer_texts(a, plan);
}

/* Read the texts of the conflict copy at path, or store their merge.  See peerfs-control(5). */
static enum exits on_merge(struct asked *a)
{
	const char *versions = method_text(a, "versions");
	struct merge_request request = {.path = a->rest,
					.installs = versions != NULL,
					.may_fetch = field_flag(a->parameters, "fetch"),
					.now_ms = clock_wall_ms(),
					.nonce = (uint32_t)clock_usec()};
	struct merge_plan plan = {0};
	auto_wr text = {0};

	if (versions) {
		if (!ctl_get_bytes(json_object_get(a->parameters, "text"), &text))
			return say_error(a, fail(ERR_INVAL));
		parse_versions(versions, request.versions);
		request.text = wr_view(&text);
	}
	merge_plan_begin(&plan, &request);
	plan_runner_run(a->folder->host, &plan.staged);
	const enum exits x = answer(a, &plan, request.installs);

	merge_plan_fini(&plan);
	return x;
}

const struct method merge_methods[] = {
	{"merge", BY_PATH | AFTER_SAVES, on_merge, KEEPS_DATA},
	{0},
};
