// SPDX-License-Identifier: MIT
/* show_personal.c - see show_personal.h */
#include "cli/status/show_personal.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/status/problem.h"
#include "codec/personal_copy.h"
#include "os/field.h"
#include "replica/special/envfile.h"

#define PRINT_PAPER "peerfs recovery --print --paper"
#define SHARE_OR_IGNORE                                                                            \
	"If it has no secret, share it with a line such as !.env in .peerfsignore. If it needs "   \
	"no copy, name it in .peerfsignore.local."

static_assert(PERSONAL_BYTES_MAX == 56 << 10, "The text below has the limit.");

static const struct risk {
	const char *reason;
	const char *cause, *detail;
	const char *label, *command; /* of the fix, or NULL */
} risks[] = {
	{"no_reader", "no copy that another computer or a paper of yours can open",
	 "The other members store such a file only sealed. Print a recovery paper, or add another "
	 "computer of yours to the folder, with peerfs 0.11.0 or later.",
	 "Run", PRINT_PAPER},
	{"too_large", "no second copy, because the limit is 56 KiB",
	 "Split the file. " SHARE_OR_IGNORE, nullptr, nullptr},
	{"path_too_long", "no second copy, because the path is too long",
	 "Move the project to a shorter path.", nullptr, nullptr},
	{"read_only", "no second copy, because this computer cannot write to the folder",
	 "Copy the file to a safe place, or ask an admin for the role writer.", nullptr, nullptr},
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

	return json_sprintf("%s %s%s%s%s: %s%s",
			    format_count(count, "personal file has", "personal files have").text,
			    risk_of(entry)->cause, error[0] ? " (" : "", error, error[0] ? ")" : "",
			    field_text(entry, "path"), count > 1 ? ", ..." : "");
}

void show_personal_diagnose(json_t *problems, const json_t *at_risk)
{
	for (size_t i = 0; i < json_array_size(at_risk); i++) {
		const struct risk *risk = risk_of(json_array_get(at_risk, i));
		json_auto_t *text = describe(json_array_get(at_risk, i));
		json_t *p = problem_add(problems, PROBLEM_THIS_DEVICE_ONLY, "%s",
					text ? json_string_value(text) : risk->cause);

		problem_explain(p, "%s", risk->detail);
		if (risk->command)
			problem_fix(p, risk->label, "%s", risk->command);
	}
}

enum exits show_personal_fail(const json_t *at_risk)
{
	for (size_t i = 0; i < json_array_size(at_risk); i++) {
		const json_t *entry = json_array_get(at_risk, i);
		const struct risk *risk = risk_of(entry);
		json_auto_t *text = describe(entry);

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
	output_say("  it is personal, because the folder has other people. To share it, add a line "
		   "such as !.env to .peerfsignore.");
	output_say("  the members store a sealed copy of each save, which only this computer%.*s "
		   "can open",
		   (int)names.len, names.at ? (const char *)names.at : "");
	if (versions)
		output_say("  %s. For a list, run: peerfs versions %s",
			   format_count(versions, "copy exists", "copies exist").text,
			   output_quote(field_text(answer, "path")));
	show_personal_diagnose(problems, json_object_get(personal, "at_risk"));
	problem_print_all(problems);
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
	if (count)
		output_warn(
			"only this computer can open the sealed copies of %s, such as %s, and "
			"leaving deletes its key. To keep them readable, first run: " PRINT_PAPER,
			format_count(count, "personal file", "personal files").text,
			output_quote(field_text(answer, "path")));
}
