// SPDX-License-Identifier: MIT
/* merge_conflicts.c - read a conflict from the daemon, merge it, and send back the result */
#include "cli/conflicts/merge_conflicts.h"
#include "base/cleanup.h"
#include "base/escape.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "cli/client/exchange_client.h"
#include "cli/client/peek.h"
#include "cli/client/save_progress.h"
#include "cli/conflicts/merge_text.h"
#include "cli/term/output.h"
#include "os/field.h"

#define ANNOTATED_MAX 200 /* each one runs diff3 */

struct merge {
	char copy[PATHS_ENTRY_MAX], file[PATHS_ENTRY_MAX];
	char reason[512]; /* of the last failure */
	struct ctl daemon;
	struct wr text;
};
enum mode { CHECK, PREVIEW, WRITE };

static enum exits refuse(struct merge *m, enum exits code, const char *reason)
{
	(void)snprintf(m->reason, sizeof(m->reason), "%s", reason);
	return code;
}

static enum exits ask(struct merge *m, json_t *take_parameters, json_t **ret)
{
	json_auto_t *answer = NULL;

	if (save_progress_ask(&m->daemon, "merge", client_path(take_parameters, "path", m->copy),
			      -1, &answer))
		return refuse(m, EXIT_NO_DAEMON, "lost the connection to the daemon");
	*ret = json_incref(json_object_get(answer, "parameters"));
	if (!json_object_get(answer, "error"))
		return EXIT_DONE;
	return refuse(m, (enum exits)MAX(field_number(*ret, "exit"), UINT64_C(1)),
		      field_text(*ret, "text"));
}

static enum exits merge_copy(struct merge *m, const json_t *conflict, enum mode mode)
{
	json_auto_t *sides = NULL, *written = NULL;
	struct wr files[3] = {0};
	struct bytes views[3];
	bool is_valid = true;

	if (field_is(conflict, "kind", "git") || json_object_get(conflict, "repository"))
		return refuse(m, EXIT_CONFLICT, "it is a repository's own data");
	const enum exits x = ask(m, json_pack("{s:b}", "fetch", mode != CHECK), &sides);

	if (x)
		return x;
	for (size_t i = 0; i < 3; i++) {
		is_valid &= ctl_get_bytes(json_array_get(json_object_get(sides, "texts"), i),
					  &files[i]);
		views[i] = wr_view(&files[i]);
	}
	wr_reset(&m->text);
	const char *refusal = is_valid ? merge_text_run(views, &m->text) : "out of memory";

	for (size_t i = 0; i < 3; i++)
		wr_fini(&files[i]);
	if (refusal || mode != WRITE)
		return refusal ? refuse(m, EXIT_CONFLICT, refusal) : EXIT_DONE;
	return ask(m,
		   json_pack("{s:s, s:o}", "versions", field_text(sides, "versions"), "text",
			     ctl_bytes(wr_view(&m->text))),
		   &written);
}

/* Return the share whose exchange on this computer covers the conflict copy, or NULL. */
static json_t *find_share(const struct merge *m, const json_t *conflict)
{
	const json_t *with = json_object_get(conflict, "with");
	const char *guest =
		field_text(json_object_get(conflict, "stored_for") ? conflict : with, "stored_for");
	json_auto_t *answer =
		guest[0] ? peek_daemon("guests", client_path(json_object(), "path", m->copy))
			 : nullptr;
	const json_t *shares = json_object_get(answer, "guests");

	for (size_t i = 0; i < json_array_size(shares); i++) {
		json_t *share = json_array_get(shares, i);

		if (field_flag(share, "mine") && field_is(share, "guest", guest) &&
		    field_is(share, "state", "active") && json_object_get(share, "guest_folder"))
			return json_incref(share);
	}
	return nullptr;
}

/* Return true if both folders of a share are equal.  Only a check does not wait for that. */
static bool is_exchanged(const json_t *share, enum mode mode)
{
	json_auto_t *state = exchange_client_state(field_text(share, "id"));
	json_auto_t *later = nullptr;

	if (!field_flag(state, "running") || json_object_get(state, "pause"))
		return false;
	if (mode != CHECK && exchange_client_await(field_text(share, "id"), &later))
		return false;
	const json_t *now = later ? later : state;

	return !json_object_get(now, "pause") && !field_number(now, "stuck_count");
}

/* The base of a conflict with a guest's offline edit is known only in his folder.  The conflict is
 * then merged there, and the exchange brings in the result. */
static enum exits merge_one(struct merge *m, const json_t *conflict, enum mode mode)
{
	json_auto_t *share = json_object_get(conflict, "base") ? nullptr : find_share(m, conflict);
	const enum exits here = merge_copy(m, conflict, mode);

	if (here != EXIT_CONFLICT || !share || !is_exchanged(share, mode))
		return here;
	const int len = snprintf(m->copy, PATHS_MAX, "%s/", field_text(share, "guest_folder"));

	if (len >= PATHS_MAX ||
	    !client_read_path(share, "inside", m->copy + len, sizeof(m->copy) - (size_t)len))
		return here;
	const enum exits x = merge_copy(m, conflict, mode);

	if (x || mode != WRITE || is_exchanged(share, mode))
		return x;
	return refuse(
		m, EXIT_PARTLY,
		"the result is in the guest's folder, but has not crossed. Run: peerfs status");
}

/* Set the paths of a conflict's two sides.  Returns false if they have none. */
static bool locate(struct merge *m, const json_t *answer, const json_t *conflict)
{
	const char *mount =
		field_text(json_object_get(answer, "mounts"), field_text(conflict, "folder"));
	const size_t len = (size_t)snprintf(m->copy, PATHS_MAX, "%s",
					    mount[0] ? mount : field_text(conflict, "folder"));

	if (!len || len >= PATHS_MAX ||
	    !client_read_path(conflict, "path", m->copy + len, sizeof(m->copy) - len))
		return false;
	memcpy(m->file, m->copy, len);
	if (!client_read_path(json_object_get(conflict, "with"), "path", m->file + len,
			      sizeof(m->file) - len))
		memcpy(m->file, m->copy, sizeof(m->file));
	return true;
}

static enum exits connect_daemon(struct merge *m)
{
	struct paths paths;
	const enum exits x = client_paths(&paths);

	return x ? x : client_connect(&paths, false, &m->daemon);
}

void merge_conflicts_annotate(json_t *answer)
{
	static struct merge m;
	const json_t *list = json_object_get(answer, "conflicts");

	if (!json_array_size(list) || connect_daemon(&m))
		return;
	for (size_t i = 0; i < json_array_size(list); i++) {
		json_t *conflict = json_array_get(list, i);

		if ((i >= ANNOTATED_MAX && !json_object_get(conflict, "base")) ||
		    !locate(&m, answer, conflict))
			continue;
		const enum exits x =
			i < ANNOTATED_MAX ? merge_one(&m, conflict, CHECK) : EXIT_NOT_HERE;

		if (!x || (x == EXIT_NOT_HERE && !output_is_json()))
			(void)json_object_set_new(conflict, "mergeable",
						  x ? json_null() : json_true());
	}
	wr_fini(&m.text);
	ctl_close(&m.daemon);
}

/* Return a text as a JSON string.  If it is not UTF-8, escape each line, and keep the line ends. */
static json_t *text_json(const char *text)
{
	json_t *string = json_string(text);
	auto_wr safe = {0};

	if (string)
		return string;
	for (struct bytes rest = bytes_text(text); rest.len;) {
		const uint8_t first = rest.at[0];
		char escaped[ESCAPE_CHAR_MAX];

		(void)escape_next(&rest, escaped);
		if (first == '\t' || first == '\n' || first == '\r')
			wr_u8(&safe, first);
		else
			wr_bytes(&safe, bytes_text(escaped));
	}
	return safe.bad ? NULL : json_stringn((const char *)safe.at, safe.len);
}

static json_t *report_merged(const struct merge *m, enum mode mode)
{
	json_t *result = json_pack("{s:o}", "path", output_text(m->file));
	struct wr text = {0};

	output_say(mode == WRITE ? "merged %s" : "would merge %s:", output_quote(m->file));
	if (mode == WRITE)
		return result;
	(void)text_decode(wr_view(&m->text), &text);
	for (struct bytes rest = wr_view(&text), line;
	     !output_is_json() && text_next_line(&rest, &line);)
		output_say("    %.*s", (int)line.len, (const char *)line.at);
	wr_u8(&text, 0);
	if (!text.bad)
		(void)json_object_set_new(result, "text", text_json((const char *)text.at));
	wr_fini(&text);
	return result;
}

/* Merge the conflicts that a path names, unless an earlier path has named them. */
static enum exits merge_path(struct merge *m, const struct call *call, const char *path,
			     json_t *answer, json_t *merged)
{
	const enum mode mode = command_flag(call, "dry-run") ? PREVIEW : WRITE;
	enum exits result = EXIT_DONE;
	bool found = false;
	json_t *conflict;
	size_t i;

	json_array_foreach(json_object_get(answer, "conflicts"), i, conflict)
	{
		if (!locate(m, answer, conflict) ||
		    (strcmp(path, m->file) != 0 && strcmp(path, m->copy) != 0 &&
		     !(command_flag(call, "all") && paths_is_within(m->file, path))))
			continue;
		found = true;
		if (field_flag(conflict, "tried"))
			continue;
		(void)json_object_set_new(conflict, "tried", json_true());
		const enum exits x = merge_one(m, conflict, mode);

		if (x)
			result = client_fail(
				x, "cannot merge %s: %s%s", output_quote(m->file), m->reason,
				x == EXIT_CONFLICT ? ". To see its sides, run: peerfs conflicts"
						   : "");
		else
			(void)json_array_append_new(merged, report_merged(m, mode));
	}
	if (field_number(answer, "left_out") && (!found || command_flag(call, "all")))
		return client_fail(
			EXIT_PARTLY,
			"there are too many conflicts to try all at once. Run: peerfs conflicts");
	return found ? result
		     : client_fail(EXIT_NO_SUCH,
				   "cannot merge %s: it has no conflict. To list the conflicts, "
				   "run: peerfs conflicts",
				   output_quote(path));
}

enum exits merge_conflicts_run(const struct call *call)
{
	static struct merge m;
	json_auto_t *answer = NULL, *merged = json_array();
	enum exits result = connect_daemon(&m);

	if (result)
		return result;
	result = client_ask(&m.daemon, "conflicts", NULL, -1, &answer);
	for (int i = 0; answer && i < call->count; i++) {
		enum exits x = EXIT_DONE;
		char *path = client_entry(call->args[i], &x);

		x = path ? merge_path(&m, call, path, answer, merged) : x;
		result = result ? result : x;
		free(path);
	}
	wr_fini(&m.text);
	ctl_close(&m.daemon);
	output_set("merged", json_incref(merged));
	return result && json_array_size(merged) ? EXIT_PARTLY : result;
}
