// SPDX-License-Identifier: MIT
/*
 * personal_question.c - ask whether to restore the personal files that a recovery has found
 *
 * Any writer can seal a file for the paper, so the user must recognize the computer (R18), and the
 * question has no default.  The daemon keeps it open until it has an answer.  Meanwhile "status"
 * advises "restore FOLDER --from", which asks it again.
 */
#include "cli/history/personal_question.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/status/show_personal.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/field.h"

static json_t *parameters_of(const char *path, const char *from)
{
	return client_path(json_pack("{s:s*}", "from", from), "path", path);
}

/* Ask the daemon for the open questions.  from may be NULL. */
static json_t *find_open(const char *path, const char *from)
{
	return peek_daemon("personal_unrestored", parameters_of(path, from));
}

static bool ask(const char *dir, const json_t *writer)
{
	const json_t *paths = json_object_get(writer, "paths");
	const uint64_t count = field_number(writer, "count");

	output_say("\"%s\" had %s that this computer lacks in %s:", field_text(writer, "name"),
		   format_count(count, "personal file", "personal files").text, dir);
	for (size_t i = 0; i < json_array_size(paths); i++)
		output_say("  %s", json_string_value(json_array_get(paths, i)));
	if (count > json_array_size(paths))
		output_say("  and %s",
			   format_count(count - json_array_size(paths), "other file", "other files")
				   .text);
	output_flush();
	return confirm_ask(CONFIRM_NO_DEFAULT, "If \"%s\" was your computer, restore %s?",
			   field_text(writer, "name"), count == 1 ? "this file" : "these files");
}

static enum exits decline(const struct personal_restore *r)
{
	if (confirm_has_ended())
		return client_fail(EXIT_FAILED,
				   "the question was not answered, so no personal file was "
				   "restored. To answer it later, run: peerfs status");
	const enum exits x =
		client_once(false, "personal_decline", parameters_of(r->path, r->from), nullptr);

	if (!x)
		output_say("nothing was restored, and peerfs will not ask again. The sealed copies "
			   "stay in the folder.");
	return x;
}

enum exits personal_question_restore(const struct personal_restore *r)
{
	assert(r->from);
	const bool may_ask = confirm_is_typed() && !r->at_ms && !r->to;
	json_auto_t *open = may_ask ? find_open(r->path, r->from) : nullptr;
	const json_t *writer = json_array_get(json_object_get(open, "writers"), 0);

	if (writer && field_flag(open, "is_root") && !ask(r->path, writer))
		return decline(r);
	const enum exits x = personal_restore_below(r);

	/* Let the daemon see the files now, so that removing one later does not ask again. */
	json_decref(find_open(r->path, r->from));
	return x;
}

static enum exits settle_writer(const char *mount, const json_t *writer)
{
	const struct show_personal_from from = show_personal_from(writer);

	if (!confirm_is_typed()) {
		output_say("if \"%s\" was your computer, restore its personal .env files with: "
			   "peerfs restore %s --from %s",
			   field_text(writer, "name"), output_quote(mount), from.text);
		return EXIT_DONE;
	}
	json_auto_t *open = find_open(mount, from.text);

	/* The previous answer may have restored files with the same names. */
	if (!json_array_size(json_object_get(open, "writers")))
		return EXIT_DONE;
	return personal_question_restore(
		&(struct personal_restore){.path = mount, .from = from.text});
}

static enum exits settle_folder(const json_t *folder)
{
	const char *mount = field_text(folder, "mount");

	if (!mount[0]) /* "restore" writes through the mount, so "status" asks once there is one. */
		return EXIT_DONE;
	json_auto_t *open = find_open(mount, nullptr);
	const json_t *writers = json_object_get(open, "writers");
	enum exits x = EXIT_DONE;

	for (size_t i = 0; i < json_array_size(writers); i++)
		if (settle_writer(mount, json_array_get(writers, i)))
			x = EXIT_PARTLY;
	return x;
}

enum exits personal_question_after_recovery(void)
{
	json_auto_t *copies = peek_daemon("personal_unlock", nullptr);
	json_auto_t *status = field_flag(copies, "has_copies") ? peek_status() : nullptr;
	const json_t *folders = json_object_get(status, "folders");
	enum exits x = EXIT_DONE;

	/* The user may interrupt any question, so all of them are recorded first. */
	for (size_t i = 0; i < json_array_size(folders); i++) {
		const char *name = field_text(json_array_get(folders, i), "name");

		if (client_once(false, "personal_recovered", json_pack("{s:s}", "name", name),
				nullptr))
			x = EXIT_PARTLY;
	}
	for (size_t i = 0; i < json_array_size(folders); i++)
		if (settle_folder(json_array_get(folders, i)))
			x = EXIT_PARTLY;
	return x;
}
