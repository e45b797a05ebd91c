// SPDX-License-Identifier: MIT
/* exchange_survey.c - see exchange_survey.h */
#include "exchange/exchange_survey.h"
#include "base/cleanup.h"
#include "exchange/exchange_folder.h"
#include "exchange/exchange_local.h"
#include "os/field.h"

struct state { /* The queue only holds the tree, and takes no step. */
	struct exchange_daemon daemon;
	struct exchange_queue queue;
	struct exchange_folder folder;
	struct paths paths;
	char excludes[PATHS_MAX];
};

static bool on_find(void *state, struct bytes path, struct exchange_entry *ret)
{
	struct state *s = state;

	return exchange_folder_find_for_git(&s->folder, path, ret);
}

static bool on_read(void *state, struct bytes path, const struct exchange_entry *file,
		    struct wr *to)
{
	struct state *s = state;

	return exchange_folder_read_for_git(&s->folder, path, file, to);
}

static bool find_mount(struct state *s)
{
	char why[EXCHANGE_WHY];
	json_auto_t *answer = exchange_daemon_ask(&s->daemon, "status",
						  json_pack("{s:b}", "only_mounts", true), why);
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(answer, "folders"), i, folder)
	{
		if (field_is(folder, "name", s->folder.name))
			(void)exchange_git_set_mount(s->queue.trees.git,
						     field_text(folder, "mount"));
	}
	return answer != nullptr;
}

/* Visit a path, unless it is inside a repository that is visited as a whole. */
static void visit_path(const struct exchange_trees *trees, const char *path,
		       const struct exchange_survey *survey)
{
	const struct bytes parent = exchange_tree_parent(bytes_text(path));
	const struct exchange_entry entry =
		exchange_tree_get(trees->side[EXCHANGE_OURS], bytes_text(path));
	const enum exchange_privacy why = exchange_private_judge(trees, bytes_text(path));

	if (why == EXCHANGE_IS_REPOSITORY && parent.len &&
	    exchange_private_judge(trees, parent) == EXCHANGE_IS_REPOSITORY)
		return;
	survey->visit(survey->arg, path, &entry, why);
}

static bool visit_all(struct state *s, const struct exchange_survey *survey)
{
	const struct exchange_trees *trees = &s->queue.trees;
	auto_exchange_walk all = {trees->side[EXCHANGE_OURS], .dir = bytes_text("")};
	auto_wr global = {};

	if (survey->directory_id)
		s->folder.directory = exchange_daemon_parse_id(survey->directory_id);
	else if (!exchange_folder_set_directory(&s->folder, survey->directory))
		return false;
	if (exchange_folder_follow(&s->folder, 0) != EXCHANGE_READ)
		return false;
	if (!exchange_folder_load_rules(&s->folder) || !find_mount(s))
		return false;
	exchange_local_find_global(s->excludes);
	exchange_git_set_global(trees->git, exchange_local_read_global(s->excludes, &global));
	while (exchange_tree_walk(&all))
		visit_path(trees, all.path, survey);
	return true;
}

bool exchange_survey_run(const struct exchange_survey *survey)
{
	auto_free struct state *s = calloc(1, sizeof(*s));
	char why[EXCHANGE_WHY];

	if (!s || paths_find(&s->paths, why, sizeof(why)) ||
	    ctl_connect(s->paths.socket, &s->daemon.first))
		return false;
	exchange_queue_init(&s->queue, (struct exchange_ops){},
			    (struct exchange_files){s, on_find, on_read,
						    .find_excludes = exchange_local_find_excludes});
	s->folder =
		(struct exchange_folder){&s->daemon, &s->queue, EXCHANGE_OURS, .lists_trash = true};
	(void)snprintf(s->folder.name, sizeof(s->folder.name), "%s", survey->folder);
	(void)snprintf(s->folder.id, sizeof(s->folder.id), "%s", survey->folder_id);
	if (survey->released)
		exchange_tree_store(s->queue.trees.released, bytes_text(survey->released),
				    bytes_text(""));
	const bool is_complete = visit_all(s, survey);

	exchange_folder_fini(&s->folder);
	exchange_queue_fini(&s->queue);
	ctl_close(&s->daemon.first);
	return is_complete;
}
