// SPDX-License-Identifier: MIT
/* git_tips.c - see git_tips.h */
#include "daemon/rpc/history/git_tips.h"
#include "daemon/rpc/history/plan_runner.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include <stdlib.h>

/* The caller frees the result.  It is incomplete if memory runs out. */
static struct git_tips read_tips(struct host *h, struct git_conflict *repo)
{
	const struct plan_context cx = hosthistory_context(h);
	auto_plan_actions read = {0};
	struct git_tips tips = {0};

	host_lock(h);
	git_conflict_plan_read(repo, plan_context_view(&cx), &read);
	host_unlock(h);
	plan_runner_run_actions(h, &read);
	host_lock(h);
	(void)!git_conflict_list_tips(repo, &cx, &read, &tips);
	host_unlock(h);
	return tips;
}

static json_t *tip_json(const struct git_tip *tip)
{
	json_t *o = json_pack("{s:s, s:o, s:b}", "commit", tip->commit.hex, "device",
			      tell_text(tip->device), "packed", tip->is_packed);
	struct git_ref_name original;

	tell_put(o, "ref", tip->ref.text);
	if (git_conflict_original(tip->ref.text, &original))
		tell_put(o, "copy_of", original.text);
	return o;
}

json_t *git_tips_describe(struct host *h, struct git_conflict *repo)
{
	const struct git_tips tips = read_tips(h, repo);
	json_t *list = json_array();

	for (uint32_t k = 0; k < tips.count; k++)
		(void)json_array_append_new(list, tip_json(&tips.at[k]));
	free(tips.at);
	return list;
}

void git_tips_append_dropped(struct host *h, struct git_conflict *repo, json_t *dropped)
{
	const struct git_tips now = read_tips(h, repo);
	json_auto_t *commits = json_object();

	for (uint32_t k = 0; k < now.count; k++)
		(void)json_object_set(commits, now.at[k].commit.hex, json_true());
	free(now.at);
	for (uint32_t k = 0; k < repo->tips.count; k++)
		if (!json_object_get(commits, repo->tips.at[k].commit.hex))
			(void)json_array_append_new(dropped, tip_json(&repo->tips.at[k]));
}
