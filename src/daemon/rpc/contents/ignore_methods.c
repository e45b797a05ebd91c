// SPDX-License-Identifier: MIT
/* ignore_methods.c - see ignore_methods.h */
#include "daemon/rpc/contents/ignore_methods.h"
#include "daemon/folders_impl.h"
#include "daemon/rpc/tell.h"
#include "fuse/union/unionfs_rules.h"
#include "os/field.h"
#include <inttypes.h>

#define STATUS_VISITS 30000 /* entries that one status compares with the rules */
#define QUICK_VISITS 2000
#define STATUS_ENTRIES 5 /* named for each action, and for split repositories */

static const char *take_text(const char **at)
{
	const char *text = *at;

	*at += strlen(text) + 1;
	return text;
}

/* Describe at most max entries of each kind.  Frees m->entries. */
static json_t *mismatches_json(struct mismatches *m, size_t max)
{
	const char *start = (const char *)m->entries.at, *last_repository = "";
	json_t *entries = json_array();
	size_t actions[2] = {0}, repositories = 0;

	for (const char *at = start; at && at < start + m->entries.len;) {
		const char *action = take_text(&at), *path = take_text(&at),
			   *repository = take_text(&at);
		const bool is_new = repository[0] && strcmp(repository, last_repository) != 0;

		last_repository = repository;
		if (++actions[strcmp(action, "share") == 0] > max &&
		    (!is_new || ++repositories > max))
			continue;
		json_t *entry = json_pack("{s:s}", "action", action);

		tell_put(entry, "path", path);
		if (repository[0])
			tell_put(entry, "repository", repository);
		(void)json_array_append_new(entries, entry);
	}
	wr_fini(&m->entries);
	return json_pack("{s:I, s:I, s:b, s:o}", "share", (json_int_t)m->to_share, "unshare",
			 (json_int_t)m->to_unshare, "complete", m->is_complete, "entries", entries);
}

void ignore_methods_add_status(struct daemon *d, json_t *folder, bool quick)
{
	const char *name = json_string_value(json_object_get(folder, "name"));
	struct unionfs *files = folders_hold_files(d, name ? loop_get(d->loop, name) : NULL);
	struct mismatches m;

	if (!files)
		return;
	unionfs_rules_survey(files, quick ? QUICK_VISITS : STATUS_VISITS, &m);
	unionfs_rules_end(files);
	if (m.to_share || m.to_unshare || !m.is_complete)
		field_set(folder, "ignore_mismatches", mismatches_json(&m, STATUS_ENTRIES));
	wr_fini(&m.entries);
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
			 "some contents are not on this device, and cannot be fetched now"},
		[ERR_EXIST] =
			{EXIT_CONFLICT,
			 "it hides a different shared entry. Rename or remove it to see that one."},
		[ERR_BUSY] = {EXIT_FAILED,
			      "the database has a journal. Close the program that uses it."},
		[ERR_REFUSED] = {EXIT_CONFLICT,
				 "another device has a claim there. Run: peerfs claims"},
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

enum exits ignore_methods_list(struct daemon *d, const char *path, json_t **ret,
			       struct folders_say *say)
{
	const char *rest = "";
	struct unionfs *files = folders_hold_files(d, tell_folder_at(d, path, &rest, say));
	char text[PATHS_MAX];
	struct mismatches m;

	if (!files)
		return explain(say, "check", path, ERR_CLOSED);
	const enum err e = unionfs_rules_list(files, rest, &m);

	unionfs_rules_end(files);
	if (e) {
		wr_fini(&m.entries);
		return explain(say, "check", path, e);
	}
	*ret = mismatches_json(&m, SIZE_MAX);
	(void)snprintf(text, sizeof(text), "%" PRIx64, m.edition);
	tell_put(*ret, "rules", text);
	(void)snprintf(text, sizeof(text), "%.*s", (int)(strlen(path) - strlen(rest)), path);
	tell_put(*ret, "mount", text);
	return EXIT_DONE;
}

enum exits ignore_methods_apply(struct daemon *d, const char *path, bool share, const char *rules,
				struct folders_say *say)
{
	const char *rest = "", *verb = share ? "share" : "unshare";
	struct unionfs *files = folders_hold_files(d, tell_folder_at(d, path, &rest, say));
	struct wr failed = {0};

	if (!files)
		return explain(say, verb, path, ERR_CLOSED);
	const enum err e =
		unionfs_rules_apply(files, rest, share, strtoull(rules, NULL, 16), &failed);

	unionfs_rules_end(files);
	const enum exits x =
		e ? explain(say, verb, failed.len && !failed.bad ? (const char *)failed.at : path,
			    e)
		  : EXIT_DONE;

	wr_fini(&failed);
	return x;
}
