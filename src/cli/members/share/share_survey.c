// SPDX-License-Identifier: MIT
/* share_survey.c - see share_survey.h */
#include "cli/members/share/share_survey.h"
#include "base/cleanup.h"
#include "cli/adopt/adopt_file.h"
#include "cli/term/output.h"
#include "exchange/exchange_survey.h"
#include "os/field.h"

/* A smaller file counts with its size, which saves a system call. */
constexpr uint64_t MEASURED_BYTES_MIN = 1 << 20;

struct counting {
	const char *dir;
	struct share_survey *found;
};

/* Return the space that a copy of a file needs.  Only the mount shows its holes and hard links. */
static uint64_t measure(const struct counting *c, const char *path, uint64_t size)
{
	struct stat st;

	if (size < MEASURED_BYTES_MIN || !c->dir[0])
		return size;
	auto_free char *full = exchange_tree_join(bytes_text(c->dir), bytes_text(path));

	return lstat(full, &st) < 0 ? size : adopt_file_data_bytes(&st) / MAX(st.st_nlink, 1);
}

static void leave_out(struct share_survey *found, enum share_kind kind, const char *name)
{
	struct share_tally *tally = &found->left_out[kind];

	if (tally->count++ < SHARE_SURVEY_EXAMPLES)
		(void)json_array_append_new(tally->names, output_text(name));
}

/* The other reasons to hold a path back, such as a link that leads out, concern no secret. */
static void count_path(void *counting, const char *path, const struct exchange_entry *entry,
		       enum exchange_privacy why)
{
	const struct counting *c = counting;
	struct share_survey *found = c->found;
	const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;

	if (why == EXCHANGE_IS_REPOSITORY) {
		leave_out(found, SHARE_REPOSITORY, path);
		return;
	}
	if (entry->type != EXCHANGE_FILE && entry->type != EXCHANGE_LINK) /* It has no contents. */
		return;
	if (why == EXCHANGE_PUBLIC) {
		found->files++;
		found->bytes += entry->type == EXCHANGE_FILE ? measure(c, path, entry->size) : 0;
	} else if (why == EXCHANGE_IS_ENV) {
		leave_out(found, SHARE_ENV, path);
	} else if (why == EXCHANGE_IS_IGNORED) {
		leave_out(found, SHARE_GIT_IGNORED, path);
	} else if (why == EXCHANGE_IS_TRASH && !strstr(name, ".trashinfo")) {
		leave_out(found, SHARE_TRASHED, name);
	} else if (why == EXCHANGE_UNDECIDED && !found->problem[0]) {
		(void)snprintf(found->problem, sizeof(found->problem),
			       "cannot read the ignore rules for %s", path);
	}
}

void share_survey_take(const json_t *folder, const char *dir, struct share_survey *ret)
{
	const char *mount = field_text(folder, "mount"), *name = field_text(folder, "name");
	const char *rest = dir[0] ? dir + strlen(mount) : "";
	struct counting counting = {dir, ret};

	assert(!dir[0] || paths_is_within(dir, mount));
	*ret = (struct share_survey){};
	for (size_t k = 0; k < SHARE_KINDS; k++)
		ret->left_out[k].names = json_array();
	if (!exchange_survey_run(&(struct exchange_survey){.folder = name,
							   .folder_id = field_text(folder, "id"),
							   .directory = rest + (*rest == '/'),
							   .arg = &counting,
							   .visit = count_path}))
		(void)snprintf(ret->problem, sizeof(ret->problem), "cannot list %s",
			       dir[0] ? dir : name);
}

void share_survey_fini(struct share_survey *survey)
{
	for (size_t k = 0; k < SHARE_KINDS; k++)
		json_decref(survey->left_out[k].names);
	*survey = (struct share_survey){0};
}
