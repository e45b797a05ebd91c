// SPDX-License-Identifier: MIT
/*
 * personal_advice.c - the commands that bring the personal files back after a recovery
 *
 * Only "restore" makes such a file appear, and the user must name the computer that had it (R18).
 * The request of each command is first tried without writing, so a printed command has work to do.
 */
#include "cli/members/recovery/personal_advice.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/members/paper/sheet_words.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/field.h"
#include <libgen.h>
#include <limits.h>
#include <sys/stat.h>

constexpr int ID_DIGITS = 16;

/* Return true if "restore" would write a file of an answer.  It creates no directory. */
static bool is_restorable(const char *mount, const char *path, const json_t *file)
{
	auto_free char *whole = nullptr;
	struct stat st;

	if (json_object_get(file, "refusal"))
		return false;
	if (asprintf(&whole, "%s/%s", mount, path) < 0)
		return false;
	return lstat(dirname(whole), &st) == 0 && S_ISDIR(st.st_mode);
}

/* Return true if "restore MOUNT --from" would write a file.  papers may be NULL. */
static bool has_restorable(const char *mount, const char *from, json_t *papers)
{
	static char last[PATHS_ENTRY_MAX]; /* too large for the stack */

	last[0] = 0;
	for (bool has_more = true; has_more;) {
		json_t *p = json_pack("{s:b, s:s, s:O*}", "below", true, "from", from, "papers",
				      papers);

		if (last[0])
			(void)client_path(p, "after", last);
		json_auto_t *answer = peek_daemon("personal_read", client_path(p, "path", mount));
		const json_t *files = json_object_get(answer, "files");

		for (size_t i = 0; i < json_array_size(files); i++) {
			const json_t *file = json_array_get(files, i);

			if (!client_read_path(file, "path", last, sizeof(last)))
				return false;
			if (is_restorable(mount, last, file))
				return true;
		}
		has_more = field_flag(answer, "more");
	}
	return false;
}

/* Return the argument of --paper: the file of the words, or "-" if it cannot be read again. */
static const char *name_paper(const char *file, char room[PATH_MAX])
{
	struct stat st;

	if (!file || strcmp(file, "-") == 0 || dialog_is_open())
		return "-";
	if (!realpath(file, room) || stat(room, &st) < 0 || !S_ISREG(st.st_mode))
		return "-";
	return room;
}

static void advise(const char *mount, const json_t *writer, const struct recovery_page *words,
		   const char *file)
{
	char from[sizeof("id/") + ID_DIGITS], room[PATH_MAX];

	/* A name can be ambiguous, because a new computer often has that of the lost one. */
	(void)snprintf(from, sizeof(from), "id/%.*s", ID_DIGITS, field_text(writer, "device"));
	const bool needs_paper = !has_restorable(mount, from, nullptr);
	json_auto_t *papers = needs_paper ? sheet_words_seeds(words) : nullptr;

	if (needs_paper && !has_restorable(mount, from, papers))
		return;
	/* Any writer can seal a file for the paper, so the user must recognize the computer. */
	output_say("if \"%s\" was your computer, restore its personal .env files with: peerfs "
		   "restore %s --from %s%s%s",
		   field_text(writer, "name"), output_quote(mount), from,
		   needs_paper ? " --paper " : "",
		   needs_paper ? output_quote(name_paper(file, room)) : "");
}

void personal_advice_print(const struct recovery_page *words, const char *file)
{
	json_auto_t *status = peek_status();
	const json_t *folders = json_object_get(status, "folders");

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *folder = json_array_get(folders, i);
		const char *mount = field_text(folder, "mount");

		if (!mount[0]) /* "restore" writes through the mount. */
			continue;
		json_auto_t *answer = peek_daemon(
			"personal_writers", json_pack("{s:s}", "name", field_text(folder, "name")));
		const json_t *writers = json_object_get(answer, "writers");

		for (size_t k = 0; k < json_array_size(writers); k++)
			advise(mount, json_array_get(writers, k), words, file);
	}
}
