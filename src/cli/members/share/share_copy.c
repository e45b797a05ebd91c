// SPDX-License-Identifier: MIT
/* share_copy.c - choose the place of the new folder, create it and fill it */
#include "cli/members/share/share_copy.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/adopt/adopt_tree.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/members/folder_place.h"
#include "cli/members/plan/plan_dir.h"
#include "cli/members/plan/plan_run.h"
#include "cli/members/plan/setup_resume.h"
#include "cli/members/share/share_record.h"
#include "fuse/ignore/rules.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>

#define SUFFIX "-shared"

/* ---- the place ---- */

struct place_search {
	struct share_copy *copy;
	const json_t *others;
	const char *parent;
};

/* Take a name and the directory of that name, if both are free. */
static bool take_place(void *search, const char *name)
{
	const struct place_search *s = search;
	/* Another person will write there, so the place must not be one that programs run. */
	const struct place_facts facts = {.audience = AUDIENCE_TERMINAL,
					  .parent = s->parent,
					  .name = name,
					  .search_path = getenv("PATH"),
					  .inspect = folder_place_inspect};
	struct located existing;
	bool is_free = !locate_by_name(name, &existing);

	for (size_t k = 0; k < json_array_size(s->others); k++)
		is_free &= strcmp(json_string_value(json_array_get(s->others, k)), name) != 0;
	if (is_free && folder_place_choose(&facts, s->copy->dir) == PLACE_AS_NAMED)
		return true;
	if (!s->copy->taken[0])
		(void)snprintf(s->copy->taken, sizeof(s->copy->taken), "%s/%s", s->parent, name);
	return false;
}

/* Return the directory for the copy, to be freed, or NULL.  A whole folder's copy goes beside it.
 */
static char *find_parent(const struct share_tree *original)
{
	const char *mount = original->mount;
	char *beside = strndup(mount, (size_t)(strrchr(mount, '/') - mount));
	struct located outer;

	if (beside && strcmp(original->dir, mount) == 0 && access(beside, W_OK) == 0 &&
	    !locate_by_path(beside, &outer))
		return beside;
	free(beside);
	return realpath(plan_dir_home(), NULL);
}

enum exits share_copy_propose(struct share_copy *copy, const json_t *others)
{
	const struct share_tree *original = &copy->original;
	const char *last = strrchr(original->dir, '/') + 1;
	auto_free char *parent = find_parent(original);
	struct place_search search = {copy, others, parent};
	char name[CONF_FOLDER_NAME_MAX + 1], with_suffix[sizeof(name)];

	copy->taken[0] = '\0';
	if (conf_folder_name_ok(last))
		(void)snprintf(name, sizeof(name), "%.*s", CONF_FOLDER_NAME_MAX, last);
	else if (!setup_correct_name(last, name))
		(void)snprintf(name, sizeof(name), "folder");
	if (parent && strcmp(original->dir, original->mount) != 0 && take_place(&search, name)) {
		memcpy(copy->name, name, sizeof(name));
		return EXIT_DONE;
	}
	(void)snprintf(with_suffix, sizeof(with_suffix), "%.*s" SUFFIX,
		       (int)(sizeof(name) - sizeof(SUFFIX)), name);
	if (parent && folder_place_find_name(with_suffix, take_place, &search, copy->name))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED,
			   "cannot find a place for a copy of %s. Set HOME to a directory that you "
			   "can write to.",
			   original->dir);
}

enum exits share_copy_check_space(const struct share_copy *copy)
{
	static struct store_place store; /* too large for the stack */
	const uint64_t bytes = copy->survey->bytes;
	struct disk disk;
	const enum exits x = store_place_propose(&store, copy->name, copy->dir, NULL);

	if (x)
		return x;
	disk_find(store_place_path(&store), &disk);
	const uint64_t needed = bytes + adopt_space_reserve(disk.total_bytes, bytes);

	if (!disk.total_bytes || needed <= disk.free_bytes)
		return EXIT_DONE;
	return client_fail(
		EXIT_NO_SPACE,
		"nobody was invited: a copy of %s needs %s, and the disk has %s free. Free "
		"some space, or share the whole folder and its history with "
		"--with-history.",
		copy->original.dir, format_bytes(needed).text, format_bytes(disk.free_bytes).text);
}

/* ---- filling ---- */

struct pruning {
	const struct map *before, *now;
};

static void prune_entry(void *pruning, const struct adopt_entry *e)
{
	const struct pruning *p = pruning;

	if (share_record_has_key(p->before, e) && !share_record_has_key(p->now, e)) /* I4 */
		(void)unlinkat(e->dir, e->name, S_ISDIR(e->st.st_mode) ? AT_REMOVEDIR : 0);
}

/* Remove the copies of the files that have changed or gone since an interrupted run. */
static void prune(const json_t *folder, const struct share_survey *now)
{
	struct share_record record = share_record_load(folder);
	struct pruning pruning = {record.keys, now->keys};

	adopt_walk(field_text(folder, "mount"), &(struct adopt_visitor){.arg = &pruning,
									.leave = prune_entry,
									.file = prune_entry});
	share_record_fini(&record);
}

/* An interrupted run may have written them already. */
static bool write_rules(int root, const char *name, const struct wr *rules)
{
	auto_wr present = {0};

	if (!rules->len)
		return true;
	if (!adopt_rules_read(root, name, &present))
		return false;
	if (present.len && memmem(present.at, present.len, rules->at, rules->len))
		return true;
	return adopt_rules_append(root, name, rules);
}

static enum exits report_job(const struct adopt_job *job)
{
	if (job->stopped == EINTR)
		return client_fail(EXIT_FAILED, "the copy of %s was interrupted", job->source);
	if (job->stopped == ADOPT_OTHER_RULES || job->stopped == ADOPT_BAD_RULES)
		return client_fail(EXIT_FAILED, "cannot apply the ignore rules in %s",
				   job->target.dir);
	if (job->stopped)
		return client_fail(job->stopped == ENOSPC ? EXIT_NO_SPACE : EXIT_FAILED,
				   "cannot copy %s: %s", job->source, strerror(job->stopped));
	if (job->report.problems[ADOPT_LEFT_OUT])
		return client_fail(EXIT_NOT_HERE,
				   "cannot copy the files listed above. To see which computer has "
				   "one, run: peerfs why PATH");
	return EXIT_DONE;
}

static enum exits run_job(const struct share_copy *copy, const struct share_survey *now, int root,
			  struct ctl *daemon)
{
	json_auto_t *status = peek_status();
	struct adopt_job *job = adopt_job_new(copy->original.dir);

	if (!job)
		return client_fail(EXIT_FAILED, "out of memory");
	job->is_live = true;
	job->only = now->paths;
	job->root = ADOPT_ROOT_EXISTING;
	job->target.dir = copy->dir;
	job->target.root = root;
	job->target.folder = copy->name;
	job->target.daemon = daemon;
	job->target.device = field_text(status, "name");
	job->bar.label = "Copying";
	job->bar.total_files = now->files;
	job->bar.total_bytes = now->bytes;
	if (adopt_job_require(job, adopt_log_open(-1, "", "", &job->log)))
		adopt_tree(job);
	const enum exits x = report_job(job);

	adopt_job_free(job);
	return x;
}

static enum exits copy_files(const struct share_copy *copy, const struct share_survey *now)
{
	static struct paths paths; /* too large for the stack */
	auto_fd root = open(copy->dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct ctl daemon;

	if (root < 0 || !write_rules(root, RULES_SHARED, &copy->survey->rules) || /* I3 */
	    !write_rules(root, RULES_LOCAL, &copy->survey->local_rules))
		return client_fail(errno == ENOSPC ? EXIT_NO_SPACE : EXIT_FAILED,
				   "cannot write the ignore rules of %s: %s", copy->dir,
				   strerror(errno));
	enum exits x = client_paths(&paths);

	if (!x)
		x = client_connect(&paths, false, &daemon);
	if (x)
		return x;
	x = run_job(copy, now, root, &daemon);
	ctl_close(&daemon);
	return x;
}

static enum exits fill_from(struct share_copy *copy, const json_t *folder,
			    const struct share_survey *now)
{
	if (now->problem[0])
		return client_fail(EXIT_FAILED, "%s", now->problem);
	prune(folder, now);
	enum exits x = share_record_begin(folder, copy->origin, now->keys);

	if (!x)
		x = copy_files(copy, now);
	if (x)
		return x;
	output_say("copied %s (%s) to %s", format_count(now->files, "file", "files").text,
		   format_bytes(now->bytes).text, copy->dir);
	return share_record_finish(folder); /* I2: the job has flushed the folder. */
}

/* The original may have changed during the questions, so look at it again. */
static enum exits fill(void *share_copy)
{
	struct share_copy *copy = share_copy;
	json_auto_t *folder = peek_folder(copy->name);
	struct share_survey now;

	if (!field_text(folder, "mount")[0])
		return client_fail(EXIT_FAILED, "\"%s\" is not mounted. Run: peerfs mount %s",
				   copy->name, copy->name);
	(void)snprintf(copy->dir, sizeof(copy->dir), "%s", field_text(folder, "mount"));
	share_survey_take(&copy->original, SHARE_FOR_COPY, &now);
	const enum exits x = fill_from(copy, folder, &now);

	share_survey_fini(&now);
	return x;
}

static enum exits note_created(void *share_copy, const char *name)
{
	struct share_copy *copy = share_copy;
	json_auto_t *folder = peek_folder(name);

	(void)snprintf(copy->name, sizeof(copy->name), "%s", name);
	return share_record_begin(folder, copy->origin, NULL); /* I2 */
}

enum exits share_copy_create(struct share_copy *copy, bool takes_defaults)
{
	static struct plan plan; /* too large for the stack */
	const struct share_copy proposed = *copy;
	const struct folder_filler filler = {.bytes = copy->survey->bytes,
					     .takes_defaults = takes_defaults,
					     .created = note_created,
					     .fill = fill,
					     .arg = copy};
	const struct invite_join given = {.name = proposed.name,
					  .dir = proposed.dir,
					  .choice = SETUP_UNDECIDED,
					  .filler = &filler};
	enum exits x = plan_init(&plan, PLAN_CREATE, &given);

	if (!x)
		x = plan_dir_check_given(&plan, NULL);
	if (!x)
		x = plan_run(&plan, NULL);
	plan_fini(&plan);
	return x;
}

enum exits share_copy_resume(struct share_copy *copy)
{
	const enum exits x = fill(copy);

	return x ? x : setup_resume(copy->name, SETUP_UNDECIDED);
}
