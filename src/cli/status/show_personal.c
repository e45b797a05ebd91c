// SPDX-License-Identifier: MIT
/* show_personal.c - see show_personal.h */
#include "cli/status/show_personal.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/show_own.h"
#include "codec/personal_copy.h"
#include "os/field.h"
#include "os/paths.h"
#include "replica/special/envfile.h"

#define PRINT_PAPER "peerfs recovery --print --paper"
#define CONFIRM_PAPER "peerfs recovery --paper"
#define CONFIRM_LABEL "If you have the recovery paper %s, and nobody else has its words, run here"
#define KEY_TO_CONFIRM "key_to_confirm"
#define SHARE_OR_IGNORE                                                                            \
	"If it has no secret, share it with \"git add\", or with \"peerfs ignore apply\" and its " \
	"path. If it needs no copy, name it in .peerfsignore.local."

static_assert(PERSONAL_BYTES_MAX == 56 << 10, "The text below has the limit.");

static const struct risk {
	const char *reason;
	const char *cause, *detail;
	const char *label, *command; /* of the fix, or NULL */
} risks[] = {
	{"no_reader", "only this computer can open new saves",
	 "The other computers store such a file only sealed. Print a recovery paper, or add "
	 "another computer of yours to the folder, with peerfs 0.11.0 or later.",
	 "Run", PRINT_PAPER},
	{"too_large", "no second copy, because the limit is 56 KiB",
	 "Split the file. " SHARE_OR_IGNORE, nullptr, nullptr},
	{"path_too_long", "no second copy, because the path is too long",
	 "Move the project to a shorter path.", nullptr, nullptr},
	{"read_only", "no second copy, because this computer cannot write to the folder",
	 "Copy the file to a safe place, or ask an admin for the role writer.", nullptr, nullptr},
	{"edited_copy", "no second copy",
	 "A copy of an ignored or personal file stays on this computer. " SHARE_OR_IGNORE
	 " Otherwise remove it.",
	 nullptr, nullptr},
	{"failed", "no second copy yet", "peerfs keeps trying to store one.", "To see why, run",
	 "peerfs doctor"},
};

static const struct risk *risk_of(const json_t *entry)
{
	const struct risk *risk = risks;

	while (risk < risks + ARRAY_LEN(risks) - 1 && !field_is(entry, "reason", risk->reason))
		risk++;
	return risk;
}

static json_t *describe(const json_t *entry)
{
	const uint64_t count = field_number(entry, "count");
	const char *error = field_text(entry, "error");

	if (field_is(entry, "reason", "no_reader")) /* Others may still open the present copies. */
		return json_sprintf("%s of %s: %s%s", risk_of(entry)->cause,
				    format_count(count, "personal file", "personal files").text,
				    field_text(entry, "path"), count > 1 ? ", ..." : "");
	const struct phrase subject =
		field_is(entry, "reason", "edited_copy")
			? format_count(count, "edited copy of an ignored file has",
				       "edited copies of ignored files have")
			: format_count(count, "personal file has", "personal files have");

	return json_sprintf("%s %s%s%s%s: %s%s", subject.text, risk_of(entry)->cause,
			    error[0] ? " (" : "", error, error[0] ? ")" : "",
			    field_text(entry, "path"), count > 1 ? ", ..." : "");
}

/* ---- a missing answer ---- */

#define MISSING_ANSWER "personal_missing_answer"
#define OWN_COMMAND "peerfs own id/%.16s yes"
#define UNSHARE_COMMAND "peerfs own --shared no"
#define UNSHARE_LABEL                                                                              \
	"If \"peerfs own\" on \"%s\" says that it serves several people, but it is yours alone, "  \
	"run there"

static json_t *ask_for_missing_answer(const char *path)
{
	json_auto_t *answer = peek_daemon(MISSING_ANSWER, client_path(json_object(), "path", path));

	return json_incref(json_object_get(answer, MISSING_ANSWER));
}

/* Return the words before the command.  Any member can cause them, so they are a condition. */
static json_t *introduce(const json_t *missing)
{
	const char *on = field_text(missing, "on"), *about = field_text(missing, "about");

	if (field_flag(missing, "may_be_shared"))
		return json_sprintf("Unless \"%s\" serves several people, run there", on);
	if (field_is(missing, "reason", "there"))
		return json_sprintf("Run on \"%s\"", on);
	return json_sprintf("If \"%s\" is your own computer and you still have it, run here",
			    about);
}

static void add_own_fix(json_t *problem, const json_t *missing)
{
	json_auto_t *label = introduce(missing);

	problem_fix(problem, label ? json_string_value(label) : "Run", OWN_COMMAND,
		    field_text(missing, "about_device"));
	if (!field_flag(missing, "may_be_shared"))
		return;
	json_auto_t *condition = json_sprintf(UNSHARE_LABEL, field_text(missing, "on"));

	if (condition)
		problem_fix(problem, json_string_value(condition), UNSHARE_COMMAND);
}

static void warn_of_missing_answer(const json_t *missing)
{
	json_auto_t *label = introduce(missing);

	output_warn("computers open each other's personal files only if each knows the other as "
		    "yours. %s: " OWN_COMMAND,
		    label ? json_string_value(label) : "Run", field_text(missing, "about_device"));
	if (field_flag(missing, "may_be_shared"))
		output_warn(UNSHARE_LABEL ": " UNSHARE_COMMAND, field_text(missing, "on"));
}

/* Return true if an answer may give this computer's files a reader.  missing may be NULL. */
static bool may_add_reader(const json_t *missing, const json_t *entry)
{
	return missing && !field_is(missing, "reason", "both") &&
	       field_is(entry, "reason", "no_reader");
}

void show_personal_advise_restore_dir(const char *path)
{
	json_auto_t *missing = ask_for_missing_answer(path);

	if (field_flag(missing, "has_copies"))
		warn_of_missing_answer(missing);
}

void show_personal_advise_restore(const char *path)
{
	const char *slash = strrchr(path, '/');

	if (envfile_is_name(bytes_text(slash ? slash + 1 : path)))
		show_personal_advise_restore_dir(path);
}

/* ---- a paper that this computer has not confirmed ---- */

#define CONFIRM_DETAIL "This computer seals them for a recovery paper once you confirm it here."

static json_t *ask_for_key_to_confirm(void)
{
	json_auto_t *answer = peek_daemon("paper", nullptr);

	return json_incref(json_object_get(answer, KEY_TO_CONFIRM));
}

/* Return a new reference to the key that would give an entry's files a reader, or NULL.  folder is
 * from the status, or NULL if the entry is not. */
static json_t *find_key_to_confirm(const json_t *entry, const json_t *folder)
{
	if (!field_is(entry, "reason", "no_reader"))
		return nullptr;
	return folder ? json_incref(json_object_get(entry, KEY_TO_CONFIRM))
		      : ask_for_key_to_confirm();
}

static void add_confirm_fixes(json_t *problem, const json_t *key, const json_t *folder)
{
	json_auto_t *label = json_sprintf(CONFIRM_LABEL, field_text(key, "name"));

	problem_fix(problem, label ? json_string_value(label) : "Run", CONFIRM_PAPER);
	if (!folder) {
		problem_fix(problem, "Otherwise, run", "peerfs status");
		return;
	}
	/* Another computer may have replaced the paper already.  That problem has the command. */
	if (json_array_size(json_object_get(folder, "other_owner_keys")))
		return;
	problem_fix(problem, "Otherwise, run", PRINT_PAPER "%s",
		    field_flag(key, "has_paper") ? " --replace" : "");
}

static bool lacks_reader(const json_t *at_risk)
{
	for (size_t i = 0; i < json_array_size(at_risk); i++)
		if (field_is(json_array_get(at_risk, i), "reason", "no_reader"))
			return true;
	return false;
}

static void add_unconfirmed_paper(json_t *problems, const json_t *folder)
{
	const char *name = field_text(folder, "personal_unconfirmed_paper");

	if (!name[0])
		return;
	if (lacks_reader(json_object_get(folder, "personal_at_risk"))) /* That problem names it. */
		return;
	json_auto_t *key = json_pack("{s:s, s:b}", "name", name, "has_paper", true);
	json_t *p = problem_add(problems, PROBLEM_OTHER,
				"the recovery paper %s does not open new saves of this computer's "
				"personal files",
				name);

	problem_explain(p, "A computer that was lost or revoked may have printed it.");
	add_confirm_fixes(p, key, folder);
}

/* ---- files at risk ---- */

/* Offer the command that shares the file which an entry names. */
static void offer_sharing(json_t *problem, const json_t *folder, const json_t *entry)
{
	char path[PATHS_ENTRY_MAX];

	if (!field_text(folder, "mount")[0] || field_is(folder, "role", "reader"))
		return;
	(void)snprintf(path, sizeof(path), "%s/%s", field_text(folder, "mount"),
		       field_text(entry, "path"));
	fix_offer(problem, "If it has no secret, share it with all members", FIX_APPLY_RULES, path);
}

/* Returns true if a problem names the missing answer.  missing and folder may be NULL. */
static bool add_risks(json_t *problems, const json_t *at_risk, const json_t *missing,
		      const json_t *folder)
{
	bool is_named = false;

	for (size_t i = 0; i < json_array_size(at_risk); i++) {
		const struct risk *risk = risk_of(json_array_get(at_risk, i));
		json_auto_t *text = describe(json_array_get(at_risk, i));
		json_auto_t *key = find_key_to_confirm(json_array_get(at_risk, i), folder);
		json_t *p = problem_add(problems, PROBLEM_THIS_DEVICE_ONLY, "%s",
					text ? json_string_value(text) : risk->cause);

		problem_explain(p, "%s", key ? CONFIRM_DETAIL : risk->detail);
		if (may_add_reader(missing, json_array_get(at_risk, i))) {
			add_own_fix(p, missing);
			is_named = true;
		}
		if (field_is(json_array_get(at_risk, i), "reason", "edited_copy"))
			offer_sharing(p, folder, json_array_get(at_risk, i));
		if (key)
			add_confirm_fixes(p, key, folder);
		else if (risk->command)
			problem_fix(p, risk->label, "%s", risk->command);
	}
	return is_named;
}

static void add_removed_copies(json_t *problems, const json_t *folder)
{
	const json_t *removed = json_object_get(folder, "personal_copies_removed");

	if (!removed)
		return;
	json_t *p = problem_add(
		problems, PROBLEM_OTHER, "\"%s\" has removed or replaced %s of your personal files",
		field_text(removed, "by"),
		format_count(field_number(removed, "count"), "sealed copy", "sealed copies").text);

	problem_explain(p, "A computer that still has such a file seals it again, but earlier "
			   "versions and deleted files may be lost. This note stays for 30 days.");
	problem_fix(p, "Unless that was a purge of yours, run as an admin",
		    "peerfs revoke id/%.16s", field_text(removed, "by_device"));
}

static void add_kept_copies(json_t *problems, const json_t *folder)
{
	const json_t *copies = json_object_get(folder, "local_copies");
	const uint64_t count = field_number(copies, "count");

	if (!count)
		return;
	json_t *p = problem_add(
		problems, PROBLEM_IGNORE_MISMATCH, "%s on this computer: %s%s",
		format_count(count, "copy of an ignored file stays", "copies of ignored files stay")
			.text,
		field_text(copies, "path"), count > 1 ? ", ..." : "");

	problem_explain(p, "Its name and its contents show it to be a copy. It is stored nowhere "
			   "else. \"git add\" shares it.");
	problem_make_note(p);
	offer_sharing(p, folder, copies);
}

static void add_excepted(json_t *problems, const json_t *folder)
{
	const json_t *excepted = json_object_get(folder, "excepted_personal_files");
	const uint64_t count = field_number(excepted, "count");

	if (!count)
		return;
	json_t *p =
		problem_add(problems, PROBLEM_IGNORE_MISMATCH,
			    "%s on this computer despite a shared ! line: %s%s",
			    format_count(count, "personal file stays", "personal files stay").text,
			    field_text(excepted, "path"), count > 1 ? ", ..." : "");

	problem_explain(p, "Any member can write such a line, so it shares no personal file.");
	problem_make_note(p);
	offer_sharing(p, folder, excepted);
}

struct show_personal_from show_personal_from(const json_t *writer)
{
	struct show_personal_from from;

	(void)snprintf(from.text, sizeof(from.text), "id/%.16s", field_text(writer, "device"));
	return from;
}

static void add_unrestored(json_t *problems, const json_t *folder)
{
	const json_t *writers = json_object_get(folder, "personal_unrestored");

	for (size_t i = 0; i < json_array_size(writers); i++) {
		const json_t *writer = json_array_get(writers, i);
		const char *first =
			json_string_value(json_array_get(json_object_get(writer, "paths"), 0));
		const uint64_t count = field_number(writer, "count");
		json_t *p = problem_add(problems, PROBLEM_PERSONAL_UNRESTORED,
					"%s of \"%s\" %s not been restored: %s%s",
					format_count(count, "personal file", "personal files").text,
					field_text(writer, "name"), count == 1 ? "has" : "have",
					first ? first : "", count > 1 ? ", ..." : "");

		problem_explain(p, "A recovery brings such files back only if you say that this "
				   "was your computer. You can also decline them.");
		fix_offer(p, "To decide, run", FIX_RESTORE_PERSONAL, field_text(folder, "mount"),
			  show_personal_from(writer).text);
	}
}

void show_personal_diagnose(json_t *problems, const json_t *folder)
{
	const json_t *missing = json_object_get(folder, MISSING_ANSWER);

	add_unrestored(problems, folder);
	add_kept_copies(problems, folder);
	add_excepted(problems, folder);
	add_removed_copies(problems, folder);
	add_unconfirmed_paper(problems, folder);
	if (add_risks(problems, json_object_get(folder, "personal_at_risk"), missing, folder))
		return;
	if (!field_is(missing, "reason", "here"))
		return;
	if (show_own_asks_about(folder, field_text(missing, "about_device")))
		return;
	json_t *p =
		problem_add(problems, PROBLEM_OTHER,
			    "this computer and \"%s\" cannot restore each other's personal files",
			    field_text(missing, "about"));

	problem_explain(p, "It says that both computers are yours, but nobody has confirmed that "
			   "here since it last joined. If it is somebody else's, end the command "
			   "with no instead.");
	add_own_fix(p, missing);
}

enum exits show_personal_fail(const json_t *at_risk)
{
	for (size_t i = 0; i < json_array_size(at_risk); i++) {
		const json_t *entry = json_array_get(at_risk, i);
		const struct risk *risk = risk_of(entry);
		json_auto_t *text = describe(entry);
		json_auto_t *missing = ask_for_missing_answer(field_text(entry, "folder"));
		json_auto_t *key = find_key_to_confirm(entry, nullptr);

		if (may_add_reader(missing, entry))
			warn_of_missing_answer(missing);
		if (key) {
			(void)client_fail(EXIT_FALSE,
					  "in \"%s\", %s. For the remedy, run: peerfs status",
					  field_text(entry, "folder"),
					  text ? json_string_value(text) : risk->cause);
			continue;
		}
		(void)client_fail(EXIT_FALSE, "in \"%s\", %s. %s%s%s%s%s",
				  field_text(entry, "folder"),
				  text ? json_string_value(text) : risk->cause, risk->detail,
				  risk->command ? " " : "", risk->command ? risk->label : "",
				  risk->command ? ": " : "", risk->command ? risk->command : "");
	}
	return json_array_size(at_risk) ? EXIT_FALSE : EXIT_DONE;
}

void show_personal_add_why(json_t *answer, const char *path)
{
	const json_t *ignored = json_object_get(answer, "ignored");

	if (!field_is(ignored, "builtin", ENVFILE_RULE))
		return;
	json_t *personal = peek_daemon(
		"personal_check", client_path(json_pack("{s:b}", "readers", true), "path", path));
	json_auto_t *copies =
		peek_daemon("personal_versions", client_path(json_object(), "path", path));

	field_set_number(personal, "versions",
			 json_array_size(json_object_get(copies, "versions")));
	field_set(answer, "personal", personal);
}

void show_personal_why(const json_t *answer)
{
	const json_t *personal = json_object_get(answer, "personal");
	const json_t *readers = json_object_get(personal, "readers");
	const uint64_t versions = field_number(personal, "versions");
	json_auto_t *problems = json_array();
	auto_wr names = {};

	if (!personal)
		return;
	for (size_t i = 0; i < json_array_size(readers); i++) {
		const char *name = json_string_value(json_array_get(readers, i));

		wr_bytes(&names, bytes_text(i + 1 < json_array_size(readers) ? ", " : " and "));
		wr_bytes(&names, bytes_text(name ? name : ""));
	}
	output_say(
		"  it is personal, because another person could read the folder when it was made. "
		"To share it, run: "
		"peerfs ignore apply %s",
		output_quote(field_text(answer, "path")));
	output_say("  the other computers store a sealed copy of each new save, which only this "
		   "computer%.*s can open",
		   (int)names.len, names.at ? (const char *)names.at : "");
	if (versions)
		output_say("  %s. For a list, run: peerfs versions %s",
			   format_count(versions, "copy exists", "copies exist").text,
			   output_quote(field_text(answer, "path")));
	json_auto_t *missing = ask_for_missing_answer(field_text(answer, "path"));

	(void)add_risks(problems, json_object_get(personal, "at_risk"), missing, nullptr);
	problem_print_all(problems);
}

void show_personal_warn_removed(void)
{
	json_auto_t *answer = peek_daemon("personal_check", nullptr);
	const json_t *at_risk = json_object_get(answer, "at_risk");

	for (size_t i = 0; i < json_array_size(at_risk); i++) {
		const json_t *entry = json_array_get(at_risk, i);

		if (field_is(entry, "reason", "no_reader"))
			output_warn(
				"in \"%s\", only this computer can open later saves of your "
				"personal files, such as %s. For the remedy, run: peerfs status",
				field_text(entry, "folder"),
				output_quote(field_text(entry, "path")));
	}
}

void show_personal_warn_leaving(const char *folder)
{
	static bool has_warned;

	if (has_warned)
		return;
	json_auto_t *answer =
		peek_daemon("personal_last_reader", json_pack("{s:s}", "name", folder));
	const uint64_t count = field_number(answer, "count");

	has_warned = count > 0;
	if (!count)
		return;
	json_auto_t *key = ask_for_key_to_confirm();

	output_warn("only this computer can open the sealed copies of %s, such as %s, and "
		    "leaving deletes its key. To keep them readable, first run%s",
		    format_count(count, "personal file", "personal files").text,
		    output_quote(field_text(answer, "path")),
		    key ? ", with the words of your recovery paper: " CONFIRM_PAPER
			: ": " PRINT_PAPER);
}
