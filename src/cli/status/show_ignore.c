// SPDX-License-Identifier: MIT
/* show_ignore.c - see show_ignore.h */
#include "cli/status/show_ignore.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "base/ignore.h"
#include "cli/client/client.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/show_personal.h"
#include "cli/status/wording.h"
#include "config/conf.h"
#include "os/field.h"
#include "os/paths.h"

enum { SHARE, UNSHARE, ORPHANED, LOCAL, FOREIGN, TRACKED, BUILD, FORMER_BUILD, GROUPS };

static const struct group {
	const char *action;
	const char *flag; /* of the entries of a special kind, or NULL */
	const char *state;
	const char *advice; /* the label of the fix, or the reason why there is none */
	bool is_advised;
} groups[GROUPS] = {
	[SHARE] = {"share", NULL, "on this computer only, although no rule ignores",
		   "Change the rules, or share with all members", true},
	[UNSHARE] = {"unshare", NULL, "shared, although a rule ignores",
		     "Change the rules, or delete from all other computers", true},
	[ORPHANED] =
		{"share", "orphaned", "on this computer only, although no rule ignores",
		 "Another computer may have removed the rule. Nothing is shared because of that. "
		 "To keep such a file here, name it in .peerfsignore.local in the top directory."},
	[LOCAL] = {"unshare", "local", "shared, although a rule for this computer ignores",
		   "Such a rule only keeps new files on this computer, without a second copy."},
	[FOREIGN] = {"unshare", "foreign", "shared, although a rule ignores",
		     "Another computer wrote files there, and would lose them if this computer "
		     "stopped sharing them. Leave that to their author."},
	[TRACKED] = {"share", "tracked", "in an unshared build directory, although git tracks",
		     "Other computers would commit a deletion. To share with them", true},
	[BUILD] = {"unshare", "build", "shared, although this computer has its own build output in",
		   "A shared build has the same path. To delete that from all other computers",
		   true},
	[FORMER_BUILD] = {.action = "share",
			  .flag = "former_build", /* See check_former_builds(). */
			  .advice = "Otherwise, if no secret is in there, share with all members"},
};

static const struct group *group_of(const json_t *entry)
{
	for (const struct group *g = groups; g < groups + GROUPS; g++)
		if (g->flag && field_flag(entry, g->flag))
			return g;
	return &groups[field_is(entry, "action", "share") ? SHARE : UNSHARE];
}

/* The count of an action includes the entries with flags. */
static uint64_t count_of(const json_t *found, const struct group *g)
{
	if (g->flag)
		return field_number(found, g->flag);
	uint64_t count = field_number(found, g->action);

	for (const struct group *other = groups; other < groups + GROUPS; other++)
		if (other->flag && strcmp(other->action, g->action) == 0)
			count -= field_number(found, other->flag);
	return count;
}

static bool is_all_advised(const json_t *found)
{
	for (const struct group *g = groups; g < groups + GROUPS; g++)
		if (!g->is_advised && count_of(found, g))
			return false;
	return true;
}

static void offer_apply(json_t *problem, const char *label, const json_t *folder, const char *entry)
{
	char path[PATHS_ENTRY_MAX];

	(void)snprintf(path, sizeof(path), "%s%s%s", field_text(folder, "mount"),
		       entry[0] ? "/" : "", entry);
	fix_offer(problem, label, FIX_APPLY_RULES, path);
}

/* Name the whole folder only if the command would do nothing else than the label says. */
static void offer_group(json_t *problem, const json_t *folder, const struct group *g,
			uint64_t count)
{
	const json_t *found = json_object_get(folder, "ignore_mismatches"), *entry;
	size_t i;

	if (field_flag(found, "complete") &&
	    count == field_number(found, "share") + field_number(found, "unshare")) {
		offer_apply(problem, g->advice, folder, "");
		return;
	}
	json_array_foreach(json_object_get(found, "entries"), i, entry)
	{
		if (group_of(entry) == g)
			offer_apply(problem, g->advice, folder, field_text(entry, "path"));
	}
}

static void check_group(json_t *problems, const json_t *folder, const struct group *g)
{
	const json_t *found = json_object_get(folder, "ignore_mismatches"), *entry;
	const uint64_t count = count_of(found, g);
	struct wr names = {0};
	size_t i, named = 0;

	if (!count)
		return;
	json_array_foreach(json_object_get(found, "entries"), i, entry)
	{
		if (group_of(entry) != g)
			continue;
		wr_bytes(&names, bytes_text(named++ ? ", " : ": "));
		wr_bytes(&names, bytes_text(field_text(entry, "path")));
	}
	json_t *p =
		problem_add(problems, PROBLEM_IGNORE_MISMATCH, "%s %s %s%.*s%s",
			    format_count(count, "entry is", "entries are").text, g->state,
			    count == 1 ? "it" : "them", (int)names.len,
			    names.at ? (const char *)names.at : "", named < count ? ", ..." : "");

	wr_fini(&names);
	if (!g->is_advised)
		problem_explain(p, "%s", g->advice);
	if (g == &groups[LOCAL])
		fix_offer(p, "To save space instead, remove the rule and run", FIX_EVICT);
	if (!g->is_advised || field_is(folder, "role", "reader")) {
		problem_make_note(p);
		return;
	}
	if (g == &groups[BUILD])
		problem_make_note(p);
	offer_group(p, folder, g, count);
	if (g == &groups[UNSHARE])
		problem_fix(p, "For a secret, then change it, and erase its history on an admin",
			    "peerfs purge PATH");
}

/* STORED(0.10.0): the directories that only its wider rule has kept local may have results. */
static void check_former_builds(json_t *problems, const json_t *folder)
{
	const json_t *found = json_object_get(folder, "ignore_mismatches"), *entry;
	const uint64_t count = count_of(found, &groups[FORMER_BUILD]);
	auto_wr names = {0}, line = {0};
	size_t i, named = 0;

	json_array_foreach(json_object_get(found, "entries"), i, entry)
	{
		if (group_of(entry) != &groups[FORMER_BUILD])
			continue;
		if (!named)
			ignore_escape(&line, field_text(entry, "path"));
		wr_bytes(&names, bytes_text(named++ ? ", " : ": "));
		wr_bytes(&names, bytes_text(field_text(entry, "path")));
	}
	if (!count)
		return;
	json_t *p = problem_add(
		problems, PROBLEM_THIS_DEVICE_ONLY, "%s files that are only on this computer%.*s%s",
		format_count(count, "build directory has", "build directories have").text,
		(int)names.len, names.at ? (const char *)names.at : "",
		named < count ? ", ..." : "");

	problem_explain(p,
			"peerfs 0.10.0 kept such a directory on its computer. If it has only build "
			"output, add a line such as /%.*s/ to the top " IGNORE_FILE_NAME ".",
			(int)line.len, line.at ? (const char *)line.at : "");
	if (!field_is(folder, "role", "reader"))
		offer_group(p, folder, &groups[FORMER_BUILD], count);
}

bool show_ignore_has_former_builds(const json_t *folder)
{
	return count_of(json_object_get(folder, "ignore_mismatches"), &groups[FORMER_BUILD]) > 0;
}

static void check_hiding(json_t *problems, const json_t *folder)
{
	const json_t *hiding = json_object_get(folder, "ignored_hiding");
	const uint64_t count = field_number(hiding, "count");

	if (!count)
		return;
	json_t *p = problem_add(problems, PROBLEM_IGNORE_MISMATCH, "%s: %s%s",
				format_count(count, "ignored entry hides a shared one",
					     "ignored entries hide shared ones")
					.text,
				field_text(hiding, "path"), count > 1 ? ", ..." : "");

	problem_explain(p, "Give the ignored entry another name in its directory. The shared one "
			   "then appears.");
}

static void check_tracked_personal(json_t *problems, const json_t *folder)
{
	const json_t *tracked = json_object_get(folder, "tracked_personal_files");
	const uint64_t count = field_number(tracked, "count");

	if (!count)
		return;
	json_t *p = problem_add(problems, PROBLEM_IGNORE_MISMATCH,
				"git tracks %s, which other computers see as deleted: %s%s",
				format_count(count, "personal file", "personal files").text,
				field_text(tracked, "path"), count > 1 ? ", ..." : "");

	problem_explain(p,
			"Such a file stays here while it differs from the one in git. If it has "
			"no secret, share it with \"git add\". Otherwise rename it to .env.local, "
			"and get git's file back with \"git checkout\".");
}

static void check_backups(json_t *problems, const json_t *folder)
{
	const json_t *backups = json_object_get(folder, "local_backups");
	const uint64_t count = field_number(backups, "count");

	if (!count)
		return;
	json_t *p = problem_add(problems, PROBLEM_IGNORE_MISMATCH, "%s on this computer: %s%s",
				format_count(count, "backup of an ignored file stays",
					     "backups of ignored files stay")
					.text,
				field_text(backups, "path"), count > 1 ? ", ..." : "");

	problem_explain(p,
			"An ignored file stays so when it gets a longer form of its name. It has "
			"no second copy.");
	problem_make_note(p);
}

static void check_removed(json_t *problems, const json_t *folder)
{
	const json_t *removed = json_object_get(folder, "removed_ignore");
	const uint64_t count = field_number(removed, "count");

	if (!count)
		return;
	json_t *p = problem_add(problems, PROBLEM_IGNORE_MISMATCH,
				"%s was removed, but its rules still apply",
				field_text(removed, "path"));

	problem_explain(p,
			"Removed rule files keep %s on this computer. To end its rules, create an "
			"empty file of that name.",
			format_count(count, "entry", "entries").text);
	problem_make_note(p);
}

static void offer_leftover_removal(json_t *problem, const json_t *folder, const json_t *entries)
{
	char name[PATHS_MAX];
	auto_wr words = {0};
	const json_t *entry;
	size_t i;

	json_array_foreach(entries, i, entry)
	{
		char *path;

		if (!client_read_path(entry, "path", name, sizeof(name)))
			return;
		if (asprintf(&path, "%s/%s", field_text(folder, "mount"), name) < 0)
			return;
		wr_u8(&words, ' ');
		wr_bytes(&words, bytes_text(output_quote(path)));
		free(path);
	}
	if (words.len && !words.bad)
		problem_fix(problem, "If you do not need them, run", "rm -rf%.*s", (int)words.len,
			    (const char *)words.at);
}

static void check_leftovers(json_t *problems, const json_t *folder)
{
	const json_t *leftovers = json_object_get(folder, "leftover_builds");
	const json_t *entries = json_object_get(leftovers, "entries");
	const uint64_t count = field_number(leftovers, "count");

	if (!count)
		return;
	json_t *p = problem_add(
		problems, PROBLEM_IGNORE_MISMATCH,
		"%s left where another computer has removed a directory: %s%s",
		format_count(count, "build directory is", "build directories are").text,
		field_text(json_array_get(entries, 0), "path"), count > 1 ? ", ..." : "");

	problem_explain(p, "The files there may have your own edits, and have no second copy.");
	problem_make_note(p);
	offer_leftover_removal(p, folder, entries);
}

static void check_misplaced(json_t *problems, const json_t *folder)
{
	const json_t *file;
	size_t i;

	json_array_foreach(json_object_get(folder, "misplaced_ignore"), i, file)
	{
		json_t *p = problem_add(problems, PROBLEM_IGNORE_MISMATCH, "%s has no effect",
					field_text(file, "path"));

		problem_explain(p, "Only the .peerfsignore.local in the top directory is read, so "
				   "the files that this one names are shared. Its author should "
				   "move the rules there.");
		if (field_flag(file, "foreign"))
			problem_make_note(p);
	}
}

static void check_repository(json_t *problems, const json_t *folder, const json_t *entry)
{
	const char *repository = field_text(entry, "repository");
	const struct group *g = group_of(entry);
	json_t *p = problem_add(problems, PROBLEM_SPLIT_REPOSITORY,
				"the repository %s is partly ignored", repository);

	problem_explain(p, "Other computers lack some of its files. Do not use it there until it "
			   "is repaired.");
	if (g == &groups[LOCAL])
		problem_explain(p, "%s Remove its rule from .peerfsignore.local.",
				field_text(p, "detail"));
	else if (g == &groups[FOREIGN])
		problem_explain(p,
				"%s Remove its rule, because other computers have written to it.",
				field_text(p, "detail"));
	else if (g == &groups[UNSHARE])
		offer_apply(p, "To delete it from all other computers", folder, repository);
	else if (is_all_advised(json_object_get(folder, "ignore_mismatches")))
		offer_apply(p, "Run", folder, repository);
	else
		offer_apply(p, "Run", folder, field_text(entry, "path"));
}

/* STORED(0.6.0): name the rule files below the top, which that release did not obey. */
static void check_nested(json_t *problems, const json_t *folder)
{
	const json_t *nested = json_object_get(folder, "nested_ignore"), *item;
	auto_wr paths = {0};
	size_t i;

	json_array_foreach(json_object_get(nested, "new"), i, item)
	{
		wr_bytes(&paths, bytes_text(i ? ", " : ""));
		wr_bytes(&paths, bytes_text(field_text(item, "path")));
	}
	if (paths.len) {
		json_t *p =
			problem_add(problems, PROBLEM_IGNORE_NESTED, "%s since the upgrade: %.*s",
				    i == 1 ? "an ignore file applies" : "ignore files apply",
				    (int)paths.len, (const char *)paths.at);

		problem_explain(
			p, "Earlier versions read only the one in the top directory. New files "
			   "that match now stay on their computer, without a second copy.");
	}
}

/* After a failure, the next status names the file again. */
static void announce(struct ctl *daemon, const json_t *folder, const json_t *file)
{
	auto_free char *name = malloc(PATHS_ENTRY_MAX);
	char *path;

	if (!name || !client_read_path(file, "path", name, PATHS_ENTRY_MAX))
		return;
	if (asprintf(&path, "%s/%s", field_text(folder, "mount"), name) < 0)
		return;
	json_decref(
		client_peek(daemon, "ignore_announced", client_path(json_object(), "path", path)));
	free(path);
}

void show_ignore_announced(const json_t *folder)
{
	const json_t *files = json_object_get(json_object_get(folder, "nested_ignore"), "new");
	char why[CONF_WHY];
	struct paths paths;
	struct ctl daemon;

	if (!json_array_size(files) || paths_find(&paths, why, sizeof(why)) ||
	    ctl_connect(paths.socket, &daemon))
		return;
	for (size_t i = 0; i < json_array_size(files); i++)
		announce(&daemon, folder, json_array_get(files, i));
	ctl_close(&daemon);
}

void show_ignore_diagnose(json_t *problems, const json_t *folder, const json_t *)
{
	const json_t *found = json_object_get(folder, "ignore_mismatches"), *entry;
	const char *mount = field_text(folder, "mount"), *last = "";
	json_t *p;
	size_t i;

	json_array_foreach(json_object_get(found, "entries"), i, entry)
	{
		if (!field_text(entry, "repository")[0] || field_is(entry, "repository", last))
			continue;
		last = field_text(entry, "repository");
		check_repository(problems, folder, entry);
	}
	for (size_t k = 0; k < FORMER_BUILD; k++)
		check_group(problems, folder, &groups[k]);
	check_former_builds(problems, folder);
	check_hiding(problems, folder);
	show_personal_diagnose(problems, folder);
	check_tracked_personal(problems, folder);
	check_backups(problems, folder);
	check_removed(problems, folder);
	check_leftovers(problems, folder);
	check_nested(problems, folder);
	check_misplaced(problems, folder);
	if (!found || field_flag(found, "complete"))
		return;
	p = problem_add(problems, PROBLEM_IGNORE_UNCHECKED,
			"not all entries have been compared with the ignore rules yet");
	fix_offer(p, "To do that now", FIX_CHECK_RULES, mount);
}
