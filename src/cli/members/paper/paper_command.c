// SPDX-License-Identifier: MIT
/*
 * paper_command.c - the forms of "peerfs recovery" that concern the paper
 *
 * Each command asks all its questions first.  A new paper takes effect only when its words are
 * flushed and, on a terminal, typed back, because an owner key cannot be revoked.
 */
#include "cli/members/paper/paper_command.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/members/paper/owner_key.h"
#include "cli/members/paper/paper_folders.h"
#include "cli/members/paper/paper_print.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/field.h"

struct job {
	json_t *survey; /* the answer to "paper" */
	json_t *granted; /* the folders that the paper is to own */
	json_t *swapped; /* those where it only takes the old paper's place as an ordinary key */
	struct paper_grant grant;
	struct recovery_page words;
	struct new_key paper;
};

static struct job job; /* too large for the stack */

static const json_t *folders_of(const struct job *j)
{
	return json_object_get(j->survey, "folders");
}

static const json_t *paper_of(const struct job *j)
{
	return json_object_get(j->survey, "paper");
}

static enum exits survey(struct job *j)
{
	json_decref(j->survey);
	j->survey = NULL;
	return client_once(true, "paper", NULL, &j->survey);
}

static enum exits begin(struct job *j, const struct paper_options *options)
{
	j->granted = json_array();
	j->swapped = json_array();
	j->grant = (struct paper_grant){.words = &j->words, .replaces = options->replace};
	return survey(j);
}

static enum exits end(struct job *j, enum exits x)
{
	json_decref(j->survey);
	json_decref(j->granted);
	json_decref(j->swapped);
	explicit_bzero(j, sizeof(*j));
	return x;
}

/* Return true if the user has given the words of a key, whose ID is hexadecimal. */
static bool has_words_of(const struct job *j, const char *id)
{
	struct device_id key;
	struct sign_pair pair;
	const bool has =
		ids_unhex(id, key.b, sizeof(key.b)) && sheet_words_find(&j->words, &key, &pair);

	explicit_bzero(&pair, sizeof(pair));
	return has;
}

static enum exits check_answered(void)
{
	if (!confirm_has_ended())
		return EXIT_DONE;
	return client_fail(EXIT_FAILED, "a question was not answered, so nothing was changed");
}

static enum exits grant_all(struct job *j)
{
	enum exits x = EXIT_DONE;
	const json_t *folder;
	size_t i;

	json_array_foreach(j->granted, i, folder)
	{
		if (paper_folders_grant(&j->grant, folder))
			x = EXIT_PARTLY;
	}
	if (!j->grant.needs_trust)
		return x;
	output_set_text("trust_id", j->grant.trust_id);
	paper_folders_say(&j->grant,
			  "Only this computer trusts the change so far. On every other computer, "
			  "also on helpers, run: peerfs recovery --trust %s",
			  j->grant.trust_id);
	return x;
}

/* ---- printing ---- */

static enum exits read_old_paper(struct job *j, const char *file)
{
	if (!file && sheet_words_are_typed(file))
		confirm_explain("Replacing your recovery paper needs its words. If they are\n"
				"lost, run the command again with --replace.");
	const enum exits x = sheet_words_read(file, false, &j->words);

	if (!x && has_words_of(j, field_text(paper_of(j), "key")))
		return EXIT_DONE;
	return client_fail(
		x ? x : EXIT_REFUSED,
		"cannot print a new recovery paper: that needs the words of the present "
		"one, %s%s",
		field_text(paper_of(j), "name"),
		dialog_advice(". Give them with --file. If they are lost, add --replace"));
}

/* Return the list into which a folder goes when a paper is printed, or NULL. */
static json_t *list_for_printing(const struct job *j, const json_t *folder)
{
	const enum paper_verdict verdict = paper_folders_verdict(folder);

	if (!field_flag(folder, "admin"))
		return NULL;
	if (!paper_needs_yes(verdict))
		return j->granted;
	if (field_flag(folder, "has_paper"))
		return j->swapped;
	return paper_folders_confirm(folder) ? j->granted : NULL;
}

static enum exits print_paper(struct job *j, const json_t *first, bool wants_short)
{
	paper_print_new_key(KEY_PAPER, wants_short ? RECOVERY_SHORT_WORDS : RECOVERY_LONG_WORDS,
			    field_text(first, "name"), &j->paper);
	if (!paper_print_set_folder(&j->paper, field_text(first, "id")))
		return client_fail(EXIT_FAILED, "the daemon has not named the folder");
	j->grant.key = j->paper.id;
	const enum paper_shown shown = paper_print_show(&j->paper, 1, true);

	if (shown == SHOWN_FAILED)
		return client_fail(EXIT_FAILED,
				   "cannot print the recovery paper, so nothing was changed");
	if (shown == SHOWN_UNCONFIRMED)
		return client_fail(EXIT_FAILED,
				   "the words were not confirmed, so nothing was changed. Cross "
				   "them out.");
	return EXIT_DONE;
}

static enum exits swap_all(struct job *j)
{
	enum exits x = EXIT_DONE;
	const json_t *folder;
	size_t i;

	json_array_foreach(j->swapped, i, folder)
	{
		if (paper_folders_admit(&j->grant, folder))
			x = EXIT_PARTLY;
	}
	json_array_foreach(folders_of(j), i, folder)
	{
		const char *name = field_text(folder, "name");

		if (!field_flag(folder, "has_paper"))
			continue;
		if (!field_flag(folder, "admin")) {
			x = client_fail(
				EXIT_PARTLY,
				"the old recovery paper still opens \"%s\". On an admin of that "
				"folder, run: peerfs recovery --paper %s",
				name, output_quote(name));
			continue;
		}
		if (paper_folders_verdict(folder) == PAPER_OWNS) /* Its successor removes it. */
			continue;
		if (client_once(false, "revoke",
				json_pack("{s:s, s:s}", "device", field_text(paper_of(j), "key"),
					  "folder", name),
				NULL))
			x = EXIT_PARTLY;
	}
	return x;
}

/* Find a folder for which a paper that owns nothing is useful: it opens the sealed copies of the
 * user's personal files there. */
static const json_t *find_team_folder(const struct job *j)
{
	json_auto_t *check = peek_daemon("personal_check", NULL);
	const json_t *at_risk = json_array_get(json_object_get(check, "at_risk"), 0), *folder;
	size_t i;

	json_array_foreach(folders_of(j), i, folder)
	{
		if (field_is(at_risk, "folder", field_text(folder, "name")) &&
		    !field_is(at_risk, "reason", "edited_copy"))
			return folder;
		if (field_flag(folder, "other_people"))
			return folder;
	}
	return NULL;
}

/* A new paper gets the personal files of a lost computer only from one that can open them. */
static void open_former_copies(const struct job *j, bool has_words)
{
	const json_t *folder;
	size_t i;

	if (has_words) {
		sheet_words_unlock_copies(&j->words);
		return;
	}
	json_array_foreach(folders_of(j), i, folder)
	{
		const char *name = field_text(folder, "name");
		json_auto_t *answer =
			peek_daemon("personal_versions", client_path(json_object(), "path", name));

		if (field_flag(answer, "needs_paper"))
			output_warn(
				"\"%s\" has personal files that this computer cannot open, so the "
				"new paper may not open them either. If a former computer of "
				"yours had them, keep the old paper for: peerfs restore DIR "
				"--paper FILE --from COMPUTER",
				name);
	}
}

static enum exits print(struct job *j, const struct paper_options *options)
{
	enum exits x =
		paper_of(j) && !options->replace ? read_old_paper(j, options->file) : EXIT_DONE;
	json_t *folder;
	size_t i;

	if (x)
		return x;
	if (paper_of(j))
		open_former_copies(j, !options->replace);
	json_array_foreach(folders_of(j), i, folder)
	{
		(void)json_array_append(list_for_printing(j, folder), folder);
	}
	const json_t *first =
		json_array_get(json_array_size(j->granted) ? j->granted : j->swapped, 0);
	const bool owns_nothing = !first;

	if (owns_nothing)
		first = find_team_folder(j);
	x = check_answered();
	if (!x && !first)
		x = client_fail(
			EXIT_REFUSED,
			"no recovery paper was printed, because it would own no folder. For a key "
			"of one folder, run: peerfs recovery --print --owner FOLDER");
	j->grant.is_new = j->grant.uses_stderr = true;
	if (!x)
		x = print_paper(j, first, options->is_short || confirm_is_typed());
	if (!x)
		x = paper_folders_remember(&j->grant);
	if (x)
		return x;
	if (owns_nothing)
		paper_folders_say(
			&j->grant,
			"This paper owns no folder yet, and only opens your personal files. "
			"If you lose this computer, join again, and run: peerfs restore DIR "
			"--paper FILE --from COMPUTER");
	x = grant_all(j);
	const enum exits swapped = swap_all(j);

	if (paper_of(j))
		paper_folders_say(
			&j->grant,
			"A folder that is not on this computer keeps the old recovery paper. Check "
			"\"peerfs status\" on your other computers.");
	return x ? x : swapped;
}

enum exits paper_command_print(const struct paper_options *options)
{
	enum exits x = begin(&job, options);

	if (!x)
		x = print(&job, options);
	output_set("ok", json_boolean(!x)); /* output_finish() adds it to no document. */
	return end(&job, x);
}

/* ---- using an existing key ---- */

/* Find the owner key among the words.  One of a private folder comes before that of a team. */
static const char *find_owner_key(const struct job *j)
{
	const char *found = NULL;
	const json_t *folder;
	size_t i;

	json_array_foreach(folders_of(j), i, folder)
	{
		if (!has_words_of(j, field_text(folder, "owner_key")))
			continue;
		if (!field_flag(folder, "other_people"))
			return field_text(folder, "owner_key");
		found = found ? found : field_text(folder, "owner_key");
	}
	return found;
}

/* Find the key that the words make the paper.  A colleague's paper may own no folder. */
static const char *find_key(const struct job *j)
{
	const char *present = field_text(paper_of(j), "key"), *owner = find_owner_key(j);

	if (owner || json_object_get(paper_of(j), "replaced_in"))
		return owner;
	return has_words_of(j, present) ? present : nullptr;
}

/* A computer that may serve several people seals for a paper only if it was confirmed there. */
static bool lacks_reader(void)
{
	json_auto_t *check = peek_daemon("personal_check", nullptr);
	const json_t *at_risk = json_object_get(check, "at_risk");

	for (size_t i = 0; i < json_array_size(at_risk); i++)
		if (field_is(json_array_get(at_risk, i), "reason", "no_reader"))
			return true;
	return false;
}

static bool needs_words(const struct job *j, const json_t *only,
			const struct paper_options *options)
{
	const json_t *folder;
	size_t i;

	if (options->file || !field_flag(paper_of(j), "trusted"))
		return true;
	if (options->replace)
		return false;
	if (only)
		return json_object_get(only, "owner_key") && field_flag(only, "admin") &&
		       paper_folders_verdict(only) != PAPER_OWNS;
	json_array_foreach(folders_of(j), i, folder)
	{
		if (paper_folders_verdict(folder) == PAPER_FORMER_OWNS)
			return true;
	}
	return json_object_get(paper_of(j), "from") && lacks_reader();
}

/* Settle which key the paper is.  Only its words make or confirm one. */
static enum exits settle_key(struct job *j)
{
	const bool is_trusted = field_flag(paper_of(j), "trusted");
	const char *id = is_trusted ? field_text(paper_of(j), "key") : find_key(j);
	char name[MEMBER_NAME_MAX + 1];

	if (!id || !ids_unhex(id, j->grant.key.b, sizeof(j->grant.key.b)))
		return client_fail(EXIT_REFUSED,
				   "these words are not the owner key of any folder here. To print "
				   "a new recovery paper, run: peerfs recovery --print --paper");
	member_sheet_name(&j->grant.key, name);
	output_set_text("name", name);
	if (!has_words_of(j, id)) { /* The daemon must remember where the paper has come from. */
		(void)snprintf(j->grant.trust_id, sizeof(j->grant.trust_id), "%s",
			       field_text(j->survey, "trust_id"));
		return EXIT_DONE;
	}
	const enum exits x = paper_folders_remember(&j->grant);

	if (x || is_trusted)
		return x;
	output_say("%s is now your recovery paper, and covers the folders that you create", name);
	return survey(j);
}

static bool is_granted(const json_t *folder, const char *only)
{
	const enum paper_verdict verdict = paper_folders_verdict(folder);

	if (verdict == PAPER_OWNS || verdict == PAPER_NOT_ADMIN)
		return false;
	if (only) /* Naming the folder is the yes. */
		return field_is(folder, "name", only);
	return !paper_needs_yes(verdict) || paper_folders_confirm(folder);
}

static enum exits use(struct job *j, const char *only, const struct paper_options *options)
{
	json_t *folder = only ? paper_folders_find(j->survey, only) : NULL;
	enum exits x = EXIT_DONE;
	size_t i;

	if (only && !folder)
		return client_fail(EXIT_NO_SUCH, "there is no open folder \"%s\"", only);
	if (only && !field_flag(folder, "admin"))
		return client_fail(EXIT_REFUSED,
				   "only an admin of \"%s\" can do that. Ask an admin.", only);
	if (needs_words(j, folder, options))
		x = sheet_words_read(options->file, true, &j->words);
	if (!x)
		x = settle_key(j);
	if (x)
		return x;
	json_array_foreach(folders_of(j), i, folder)
	{
		if (is_granted(folder, only))
			(void)json_array_append(j->granted, folder);
		else if (paper_folders_verdict(folder) == PAPER_OWNS)
			output_say("the recovery paper %s covers \"%s\"",
				   field_text(paper_of(j), "name"), field_text(folder, "name"));
	}
	x = check_answered();
	return x ? x : grant_all(j);
}

enum exits paper_command_use(const char *folder, const struct paper_options *options)
{
	const enum exits x = begin(&job, options);

	return end(&job, x ? x : use(&job, folder, options));
}

/* ---- trusting a replacement ---- */

enum exits paper_command_trust(const char *id)
{
	json_auto_t *answer = NULL;
	enum exits x = client_once(true, "trust_paper", json_pack("{s:s}", "id", id), &answer);
	const json_t *folder;
	size_t i;

	if (x)
		return x;
	json_array_foreach(json_object_get(answer, "folders"), i, folder)
	{
		if (json_object_get(folder, "failed"))
			x = client_fail(EXIT_PARTLY,
					"cannot trust the recovery paper in \"%s\": %s",
					field_text(folder, "name"), field_text(folder, "failed"));
		else
			output_say("this computer now trusts the recovery paper in \"%s\"",
				   field_text(folder, "name"));
	}
	json_auto_t *after = peek_daemon("paper", NULL);

	json_array_foreach(json_object_get(after, "folders"), i, folder)
	{
		if (paper_folders_verdict(folder) == PAPER_FORMER_OWNS)
			x = client_fail(EXIT_PARTLY,
					"the old recovery paper still owns \"%s\". If the other "
					"computer has "
					"that folder, let it connect and try again. If not, run: "
					"peerfs recovery --paper --replace",
					field_text(folder, "name"));
	}
	return x;
}

/* ---- on a terminal ---- */

/* Ask whether a paper is to be used in place of a new key for one folder, or for all. */
static bool prefers_paper(const json_t *paper, bool is_for_all)
{
	const char *name = field_text(paper, "name"), *from = field_text(paper, "from");

	if (from[0]) /* That computer's thief may have printed it. */
		return confirm_or(
			true,
			"Use the recovery paper %s, which \"%s\" has passed on, instead of "
			"printing a key?",
			name, from);
	if (is_for_all)
		return true;
	if (paper)
		return confirm_or(true, "Use your recovery paper %s instead of printing a key?",
				  name);
	return confirm_or(true, "Print one recovery paper for all your folders?");
}

bool paper_command_offer(const char *folder, enum exits *ret)
{
	static const struct paper_options defaults = {.file = NULL};

	if (!paper_print_is_watched())
		return false;
	if (client_once(true, "status", json_pack("{s:b}", "quick", true), NULL))
		return false;
	json_auto_t *answer = peek_daemon("paper", NULL);
	const json_t *paper = json_object_get(answer, "paper");

	if (!answer)
		return false;
	if (folder && paper_folders_verdict(paper_folders_find(answer, folder)) != PAPER_DUE)
		return false;
	if (folder && paper && !field_flag(paper, "trusted"))
		return false;
	if (!paper)
		confirm_explain(
			"One recovery paper covers all your folders, including later ones.\n"
			"Even the thief of one of your computers cannot cancel it.");
	if (!prefers_paper(paper, !folder))
		return false;
	if (paper && !folder)
		output_say("you have the recovery paper %s. To replace it, run: peerfs recovery "
			   "--print "
			   "--paper",
			   field_text(paper, "name"));
	*ret = paper ? paper_command_use(folder, &defaults) : paper_command_print(&defaults);
	return true;
}
