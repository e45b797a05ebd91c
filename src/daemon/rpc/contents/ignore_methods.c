// SPDX-License-Identifier: MIT
/* ignore_methods.c - see ignore_methods.h */
#include "daemon/rpc/contents/ignore_methods.h"
#include "base/cleanup.h"
#include "codec/features.h"
#include "daemon/rpc/contents/ignored_paths.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "fuse/union/unionfs_rules.h"
#include <inttypes.h>

#define STATUS_VISITS 30000 /* entries that one status compares with the rules */
#define QUICK_VISITS 2000
#define UNANNOUNCED_MAX 20 /* rule files in one status; the next one names more */
#define STATUS_ENTRIES 5 /* named for each action, and for split repositories */

static const char *take_text(const char **at)
{
	const char *text = *at;

	*at += strlen(text) + 1;
	return text;
}

static const struct {
	const char *action;
	const char *flag; /* it marks the entries of a special kind, and counts them; or NULL */
} kinds[MISMATCH_KINDS] = {
	[MISMATCH_SHARE] = {"share", NULL},
	[MISMATCH_UNSHARE] = {"unshare", NULL},
	[MISMATCH_ORPHANED] = {"share", "orphaned"},
	[MISMATCH_LOCAL] = {"unshare", "local"},
	[MISMATCH_FOREIGN] = {"unshare", "foreign"},
	[MISMATCH_TRACKED] = {"share", "tracked"},
	[MISMATCH_BUILD] = {"unshare", "build"},
	[MISMATCH_FORMER_BUILD] = {"share", "former_build"},
	[MISMATCH_PRIVATE] = {"share", "private"},
};

/* Describe at most max entries of each kind. */
static json_t *entries_json(const struct mismatches *m, size_t max)
{
	const char *start = (const char *)m->entries.at, *last_repository = "";
	json_t *entries = json_array();
	size_t named[MISMATCH_KINDS] = {0}, repositories = 0;

	for (const char *at = start; at && at < start + m->entries.len;) {
		const uint8_t kind = (uint8_t)*at++;
		const char *path = take_text(&at), *repository = take_text(&at);
		const bool is_new = repository[0] && strcmp(repository, last_repository) != 0;

		assert(kind < MISMATCH_KINDS);
		last_repository = repository;
		if (++named[kind] > max && (!is_new || ++repositories > max))
			continue;
		json_t *entry = json_pack("{s:s}", "action", kinds[kind].action);

		if (kinds[kind].flag)
			field_set_flag(entry, kinds[kind].flag, true);
		tell_put(entry, "path", path);
		if (repository[0])
			tell_put(entry, "repository", repository);
		(void)json_array_append_new(entries, entry);
	}
	return entries;
}

/* Frees m->entries. */
static json_t *mismatches_json(struct mismatches *m, size_t max)
{
	json_t *o = json_pack("{s:b, s:o}", "complete", m->is_complete, "entries",
			      entries_json(m, max));

	for (size_t kind = 0; kind < MISMATCH_KINDS; kind++) {
		const char *action = kinds[kind].action;

		field_set_number(o, action, field_number(o, action) + m->counts[kind]);
		if (kinds[kind].flag)
			field_set_number(o, kinds[kind].flag, m->counts[kind]);
	}
	wr_fini(&m->entries);
	return o;
}

static void add_nested(struct unionfs *files, json_t *folder)
{
	auto_wr paths = {0};
	const uint64_t count = unionfs_rules_list_nested(files, &paths);

	if (!count)
		return;
	const char *at = (const char *)paths.at;
	json_t *unannounced = json_array();

	for (size_t i = 0; i < UNANNOUNCED_MAX && at && at < (const char *)paths.at + paths.len;
	     i++) {
		json_t *entry = json_object();

		tell_put(entry, "path", take_text(&at));
		(void)json_array_append_new(unannounced, entry);
	}
	field_set(folder, "nested_ignore",
		  json_pack("{s:I, s:o}", "files", (json_int_t)count, "new", unannounced,
			    "older_members", json_array()));
}

static void add_misplaced(void *folder, const char *path, bool is_foreign)
{
	json_t *file = json_pack("{s:b}", "foreign", is_foreign);

	tell_put(file, "path", path);
	if (!json_object_get(folder, "misplaced_ignore"))
		field_set(folder, "misplaced_ignore", json_array());
	(void)json_array_append_new(json_object_get(folder, "misplaced_ignore"), file);
}

static void add_kept(json_t *folder, const char *key, const struct kept_here *kept)
{
	json_t *entry = kept->count ? json_object() : NULL;

	if (!entry)
		return;
	field_set_number(entry, "count", kept->count);
	tell_put(entry, "path", kept->path);
	field_set(folder, key, entry);
}

static void add_leftovers(json_t *folder, const struct leftovers *l)
{
	if (!l->count)
		return;
	json_t *entries = json_array();

	for (const char *at = l->paths; at < l->paths + l->paths_len;) {
		json_t *entry = json_object();

		tell_put(entry, "path", take_text(&at));
		(void)json_array_append_new(entries, entry);
	}
	field_set(folder, "leftover_builds",
		  json_pack("{s:I, s:o}", "count", (json_int_t)l->count, "entries", entries));
}

/* The mount has reported its other errors, but does not know its mount point. */
static void add_error(struct unionfs *files, json_t *folder)
{
	auto_wr text = {0};

	unionfs_rules_error(files, field_text(folder, "mount"), &text);
	if (text.len && !text.bad)
		tell_put(folder, "ignore_error", (const char *)text.at);
}

void ignore_methods_add_status(struct daemon *d, json_t *folder, bool quick, uint64_t stamp)
{
	const char *name = json_string_value(json_object_get(folder, "name"));
	auto_free struct mismatches *m = malloc(sizeof(*m));

	if (!m)
		return;
	struct unionfs *files = folders_hold_files(d, name ? loop_get(d->loop, name) : NULL);

	if (!files)
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
		return;
	unionfs_rules_survey(files, quick ? QUICK_VISITS : STATUS_VISITS, stamp, m);
	add_nested(files, folder);
	add_error(files, folder);
	unionfs_rules_each_misplaced(files, add_misplaced, folder);
	unionfs_rules_end(files);
	add_kept(folder, "ignored_hiding", &m->hiding);
	add_kept(folder, "personal_files", &m->personal);
	add_kept(folder, "tracked_personal_files", &m->tracked_personal);
	add_kept(folder, "excepted_personal_files", &m->excepted_personal);
	add_kept(folder, "local_copies", &m->copies);
	add_kept(folder, "local_backups", &m->backups);
	add_kept(folder, "removed_ignore", &m->by_removed_rules);
	add_leftovers(folder, &m->leftovers);
	if (m->entries.len || !m->is_complete)
		field_set(folder, "ignore_mismatches", mismatches_json(m, STATUS_ENTRIES));
	wr_fini(&m->entries);
}

static enum exits explain(struct folders_say *say, const char *verb, const char *path, enum err e)
{
	static const struct {
		enum exits code;
		const char *text;
	} reasons[ERR_COUNT] = {
		[ERR_STALE] = {EXIT_FAILED,
			       "the ignore rules have changed. Run the command again."},
		[ERR_INVAL] = {EXIT_FAILED,
			       "an ignore file does not apply in full. Run: peerfs status"},
		[ERR_UNREACHABLE] =
			{EXIT_NOT_HERE,
			 "some contents are not on this computer, and cannot be fetched now"},
		[ERR_EXIST] =
			{EXIT_CONFLICT,
			 "it hides a different shared entry. Rename or remove it to see that one."},
		[ERR_BUSY] = {EXIT_FAILED,
			      "the database has a journal. Close the program that uses it."},
		[ERR_REFUSED] = {EXIT_CONFLICT,
				 "another computer has a claim there. Run: peerfs claims"},
		[ERR_XDEV] = {EXIT_FAILED, "it is a socket, or a program is changing it"},
		[ERR_NOTEMPTY] = {EXIT_FAILED, "it has new entries. Run the command again."},
		[ERR_CLOSED] = {EXIT_NO_SUCH, "it is not in a mounted folder"},
		[ERR_NOENT] = {EXIT_NO_SUCH, NULL},
		[ERR_NOSPC] = {EXIT_NO_SPACE, NULL},
		[ERR_ROFS] = {EXIT_REFUSED, NULL},
	};

	return folders_failed(say, reasons[e].code ? reasons[e].code : EXIT_FAILED,
			      "cannot %s %s: %s", verb, path,
			      reasons[e].text ? reasons[e].text : err_text(e));
}

/* List the entries at and below an absolute path. */
static enum exits on_ignore_list(struct asked *a)
{
	auto_free struct mismatches *m = malloc(sizeof(*m));
	const char *rest = "";

	if (!m)
		return explain(&a->say, "check", a->path, ERR_NOMEM);
	struct unionfs *files =
		folders_hold_files(a->d, tell_folder_at(a->d, a->path, &rest, &a->say));
	char text[PATHS_MAX];

	if (!files)
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
		return explain(&a->say, "check", a->path, ERR_CLOSED);
	const enum err e = unionfs_rules_list(files, rest, m);

	unionfs_rules_end(files);
	if (e) {
		wr_fini(&m->entries);
		return explain(&a->say, "check", a->path, e);
	}
	a->result = mismatches_json(m, SIZE_MAX);
	(void)snprintf(text, sizeof(text), "%" PRIx64, m->edition);
	tell_put(a->result, "rules", text);
	(void)snprintf(text, sizeof(text), "%.*s", (int)(strlen(a->path) - strlen(rest)), a->path);
	tell_put(a->result, "mount", text);
	return EXIT_DONE;
}

/* Move one listed entry.  rules is the value that the list had. */
static enum exits on_ignore_apply(struct asked *a)
{
	const char *rules = method_text(a, "rules");
	const bool share = field_flag(a->parameters, "share");

	if (!rules || !json_is_boolean(json_object_get(a->parameters, "share")))
		return method_lacks(a, rules ? "share" : "rules");
	const char *rest = "", *verb = share ? "share" : "unshare";
	struct unionfs *files =
		folders_hold_files(a->d, tell_folder_at(a->d, a->path, &rest, &a->say));
	auto_wr failed = {0};

	if (!files)
		return explain(&a->say, verb, a->path, ERR_CLOSED);
	const enum err e =
		unionfs_rules_apply(files, rest, share, strtoull(rules, NULL, 16), &failed);

	unionfs_rules_end(files);
	return e ? explain(&a->say, verb,
			   failed.len && !failed.bad ? (const char *)failed.at : a->path, e)
		 : EXIT_DONE;
}

/* Note that "status" has named the rule file at an absolute path. */
static enum exits on_ignore_announced(struct asked *a)
{
	const char *rest = "";
	struct unionfs *files =
		folders_hold_files(a->d, tell_folder_at(a->d, a->path, &rest, &a->say));

	if (!files)
		return explain(&a->say, "check", a->path, ERR_CLOSED);
	unionfs_rules_announced(files, rest + strspn(rest, "/"));
	unionfs_rules_end(files);
	return EXIT_DONE;
}

/* These may take long, so they hold the mount instead of the folder. */
const struct method ignore_methods[] = {
	{"ignore_list", WITH_PATH | AT_ONCE, on_ignore_list, KEEPS_DATA},
	{"ignore_apply", WITH_PATH | AT_ONCE, on_ignore_apply, MAY_DESTROY},
	{"ignore_announced", WITH_PATH | AT_ONCE, on_ignore_announced, KEEPS_DATA},
	{"ignored_paths", WITH_PATH | AT_ONCE, ignored_paths_list, KEEPS_DATA},
	{0},
};
