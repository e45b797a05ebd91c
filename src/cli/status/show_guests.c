// SPDX-License-Identifier: MIT
/* show_guests.c - see show_guests.h */
#include "cli/status/show_guests.h"
#include "cli/client/client.h"
#include "cli/client/exchange_client.h"
#include "cli/client/peek.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/show_crossing.h"
#include "cli/status/show_dates.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include <strings.h>

static constexpr size_t PATHS_NAMED = 10;

/* ---- descriptions ---- */

static json_t *describe_place(const json_t *share)
{
	const char *top = field_text(share, field_text(share, "mount")[0] ? "mount" : "folder");
	const char *path = field_text(share, "path");

	if (!json_object_get(share, "path"))
		return json_sprintf("a removed directory of %s", top);
	return json_sprintf("%s%s%s", top, path[0] ? "/" : "", path);
}

/* Return "shared with the guest fred until 2027-03-31, through desk", or a similar text. */
static json_t *describe(json_t *share)
{
	const struct phrase date = show_dates_format(field_number(share, "until_ms"));
	const bool is_active = field_is(share, "state", "active");
	const bool is_unused = is_active && show_crossing_is_unused(share);
	json_t *text = json_string("");

	if (field_is(share, "state", "retiring"))
		wording_append(text, "being withdrawn from ");
	else
		wording_append(text, "%s%s%s %s ", is_active ? "" : "no longer ",
			       is_unused ? "prepared" : "shared",
			       is_active && field_is(share, "role", "reader") ? " read-only" : "",
			       is_unused ? "for" : "with");
	if (field_flag(share, "named"))
		wording_append(text, "the guest %s", field_text(share, "guest"));
	else
		wording_append(text, "an invited guest (%s)", field_text(share, "guest"));
	if (field_is(share, "state", "ended"))
		wording_append(text, ", whose access ended on %s", date.text);
	if (is_active && field_number(share, "until_ms"))
		wording_append(text, " until %s", date.text);
	else if (is_active)
		wording_append(text, " without an end date");
	if (is_active && !field_flag(share, "mine"))
		wording_append(text, ", through %s", field_text(share, "computer"));
	if (is_unused)
		wording_append(text, "; the guest has not joined");
	show_crossing_describe(share, text);
	return text;
}

void show_guests_complete(const json_t *shares)
{
	for (size_t i = 0; i < json_array_size(shares); i++) {
		json_t *share = json_array_get(shares, i);
		json_t *exchange = field_flag(share, "mine")
					   ? exchange_client_state(field_text(share, "id"))
					   : nullptr;

		if (exchange)
			field_set(share, "exchange", exchange);
		else if (field_flag(share, "mine")) /* It was restored without the base. */
			field_set_text(share, "state", "lost");
		field_set(share, "place", describe_place(share));
		field_set(share, "text", describe(share));
	}
}

json_t *show_guests_list(const char *path)
{
	json_auto_t *answer =
		peek_daemon("guests", path ? client_path(json_object(), "path", path) : nullptr);
	json_t *shares = json_object_get(answer, "guests");

	show_guests_complete(shares);
	return json_incref(shares);
}

bool show_guests_is_hidden(const json_t *folder)
{
	return json_object_get(folder, "guest_of") && !field_text(folder, "last_mount")[0];
}

json_t *show_guests_explain_pause(const json_t *share)
{
	const json_t *exchange = show_crossing_state(share);

	if (field_is(exchange, "pause", "revoked_member"))
		return json_sprintf("%s was revoked, but is still a member of the guest's folder.",
				    json_object_get(share, "revoked_member")
					    ? field_text(share, "revoked_member")
					    : "A computer");
	if (field_is(exchange, "pause", "missing"))
		return json_string("The directory was removed, or is in the trash.");
	if (field_is(exchange, "pause", "unreadable"))
		return json_string("The directory, or the guest's folder, cannot be read.");
	if (field_is(exchange, "pause", "catching_up"))
		return json_string("The inviting computer's store was restored or moved. It must "
				   "first reach another member of the folder, and of the guest's.");
	if (field_is(exchange, "pause", "branch"))
		return json_sprintf("git is not on the branch %s, which the guest was invited to.",
				    field_text(exchange, "branch"));
	if (field_is(exchange, "pause", "mass_change"))
		return json_sprintf("%s has removed or rewritten many files, which awaits %s "
				    "decision.",
				    field_text(exchange, "author"),
				    field_flag(share, "mine") ? "your" : "an admin's");
	if (field_is(exchange, "pause", "cannot_save"))
		return json_sprintf("The share cannot save its state. The disk of %s may be full.",
				    field_text(share, "computer"));
	if (field_flag(share, "mine") && !field_flag(exchange, "running"))
		return json_string("The process of the share with the guest is not running.");
	return nullptr;
}

/* Return the name of the computer that exchanges the files, or NULL if it is this one. */
static const char *other_computer(const json_t *share)
{
	return field_flag(share, "mine") ? nullptr : field_text(share, "computer");
}

/* The reasons for the paths are those of a computer, which is named unless it is NULL. */
static json_t *name_paths(const json_t *exchange, const char *key, const char *computer)
{
	const json_t *paths = json_object_get(exchange, key);
	json_t *text = json_string("");
	char count_key[32];

	(void)snprintf(count_key, sizeof(count_key), "%s_count", key);
	const uint64_t count = field_number(exchange, count_key);
	const size_t named = MIN(MIN(json_array_size(paths), PATHS_NAMED), count);

	for (size_t i = 0; i < named; i++) {
		const json_t *entry = json_array_get(paths, i);

		wording_append(text, "%s%s", i ? ", " : "", field_text(entry, "path"));
		if (field_text(entry, "text")[0] && computer)
			wording_append(text, " (on %s, %s)", computer, field_text(entry, "text"));
		else if (field_text(entry, "text")[0])
			wording_append(text, " (%s)", field_text(entry, "text"));
	}
	if (named && count > named)
		wording_append(text, " and %s more", format_number(count - named).text);
	return text;
}

json_t *show_guests_name_paths(const json_t *exchange, const char *key)
{
	return name_paths(exchange, key, nullptr);
}

/* ---- problems ---- */

static const char *guest_word(const json_t *share)
{
	return output_quote(field_text(share, "guest"));
}

static const char *folder_word(const json_t *share)
{
	return output_quote(field_text(share, "shared_as"));
}

static void offer_retirement(json_t *p, const json_t *share, const char *label)
{
	problem_fix(p, label, "peerfs retire %s %s", guest_word(share), folder_word(share));
}

static void refer_to_inviter(json_t *p, const json_t *share, const char *purpose)
{
	json_auto_t *label = json_sprintf("%s, run on %s", purpose, field_text(share, "computer"));

	problem_fix(p, label ? json_string_value(label) : "", "peerfs status");
}

static void offer_resumption(json_t *p, const json_t *share)
{
	const json_t *exchange = show_crossing_state(share);

	if (!field_flag(share, "mine") && !field_is(exchange, "pause", "branch")) {
		refer_to_inviter(p, share, "To see how to resume it");
	} else if (field_is(exchange, "pause", "missing")) {
		offer_retirement(p, share, "Move it back. Otherwise, to end the share");
	} else if (field_is(exchange, "pause", "revoked_member")) {
		problem_fix(p, "To see how to remove it", "peerfs status %s",
			    output_quote(field_text(share, "guest_folder")));
	} else if (field_is(exchange, "pause", "catching_up")) {
		problem_fix(p, "Turn one of each on. To see who is offline",
			    "peerfs status --verbose");
	} else if (field_is(exchange, "pause", "branch")) {
		problem_fix(p, "To resume, run in that repository", "git switch %s",
			    output_quote(field_text(exchange, "branch")));
	} else if (field_is(exchange, "pause", "mass_change")) {
		const char *author = field_text(exchange, "author");

		problem_fix(p, "To bring it in", "peerfs accept %s %s", output_quote(author),
			    folder_word(share));
		problem_fix(p, "To undo it", "peerfs reject %s %s", output_quote(author),
			    folder_word(share));
	} else if (field_is(exchange, "pause", "unreadable")) {
		problem_fix(p, "To see its permissions", "ls -ld %s",
			    output_quote(field_text(share, "place")));
	} else if (field_is(exchange, "pause", "cannot_save")) {
		problem_fix(p, "To see what takes the space", "peerfs status --verbose");
	} else {
		fix_offer(p, "Run", FIX_RESTART);
	}
}

static void report_pause(json_t *problems, const json_t *share)
{
	json_auto_t *cause = show_guests_explain_pause(share);
	json_t *p = problem_add(problems, PROBLEM_GUEST_PAUSED,
				"the share of %s with the guest %s is paused",
				field_text(share, "place"), field_text(share, "guest"));

	problem_explain(p, "%s%sNothing crosses, and nothing is deleted.",
			cause ? json_string_value(cause) : "", cause ? " " : "");
	offer_resumption(p, share);
}

static void report_stuck(json_t *problems, const json_t *share)
{
	const json_t *exchange = show_crossing_state(share);
	json_auto_t *paths = name_paths(exchange, "stuck", other_computer(share));
	json_t *p = problem_add(
		problems, PROBLEM_GUEST_STUCK, "%s in %s cannot cross to or from the guest %s: %s",
		format_count(field_number(exchange, "stuck_count"), "path", "paths").text,
		field_text(share, "place"), field_text(share, "guest"),
		paths ? json_string_value(paths) : "");

	problem_explain(p, "Both sides keep their files, and the share tries again.");
	problem_fix(p, "To see the cause", "peerfs why PATH");
}

static void report_delay(json_t *problems, const json_t *share)
{
	json_auto_t *whom = json_sprintf("between %s and the guest %s", field_text(share, "place"),
					 field_text(share, "guest"));

	show_crossing_report_delay(problems, share, whom ? json_string_value(whom) : "");
}

static void report_unknown(json_t *problems, const json_t *share)
{
	json_t *p = problem_add(problems, PROBLEM_GUEST_UNKNOWN,
				"it is unknown whether changes cross between %s and the guest %s",
				field_text(share, "place"), field_text(share, "guest"));

	problem_explain(p, "%s has not reported that. It does so from peerfs 0.12.0 on.",
			field_text(share, "computer"));
	refer_to_inviter(p, share, "To see the state");
}

static void check_exchange(json_t *problems, const json_t *share)
{
	const enum crossing crossing = show_crossing_judge(share);

	if (crossing == CROSSING_PAUSED)
		report_pause(problems, share);
	if (crossing == CROSSING_STUCK)
		report_stuck(problems, share);
	if (crossing == CROSSING_AWAY || crossing == CROSSING_LATE)
		report_delay(problems, share);
	if (crossing == CROSSING_UNKNOWN && !field_flag(share, "mine"))
		report_unknown(problems, share);
}

/* Name the paths that no rule matches any more. */
static void check_earlier(json_t *problems, const json_t *share)
{
	const json_t *exchange = show_crossing_state(share);
	const json_t *paths = json_object_get(exchange, "earlier");
	const uint64_t count = field_number(exchange, "earlier_count");

	if (!count)
		return;
	json_t *p =
		problem_add(problems, PROBLEM_GUEST_HELD, "the guest %s does not get %s in %s",
			    field_text(share, "guest"), format_count(count, "path", "paths").text,
			    field_text(share, "place"));

	problem_explain(
		p,
		"An entry that once had to stay on its side still does, also under another name.");
	for (size_t i = 0; i < json_array_size(paths); i++) {
		json_auto_t *path = json_sprintf("%s/%s", field_text(share, "place"),
						 field_text(json_array_get(paths, i), "path"));

		if (path)
			problem_fix(p, "To let it cross", "peerfs invite --release %s --for %s",
				    output_quote(json_string_value(path)), guest_word(share));
	}
}

static void report_loss(json_t *problems, const json_t *share, bool may_end)
{
	const bool is_here = json_object_get(share, "guest_folder");
	json_t *p = problem_add(problems, PROBLEM_GUEST_LOST,
				"%s is no longer shared with the guest %s, because %s %s",
				field_text(share, "place"), field_text(share, "guest"),
				field_text(share, "computer"),
				field_flag(share, "mine") &&
						json_object_get(share, "exchange") == nullptr
					? "has lost the state of the share"
					: "can no longer write to the folder");

	problem_explain(p,
			"The guest's latest work may be only in the folder \"%s\", which the guest "
			"still syncs with the computers that have it. Copy the work from there, or "
			"ask the guest for it. To go on, invite the guest again.",
			field_text(share, "shared_as"));
	if (!may_end)
		return;
	problem_fix(p,
		    is_here ? "To see that work"
			    : "To see that work, run on a computer that keeps it",
		    "peerfs mount %s DIR",
		    output_quote(field_text(share, is_here ? "guest_folder" : "shared_as")));
	offer_retirement(p, share, "Afterwards, to end that, run there");
}

static void report_end(json_t *problems, const json_t *share)
{
	json_t *p = problem_add(problems, PROBLEM_GUEST_ENDED, "%s is %s",
				field_text(share, "place"), field_text(share, "text"));

	if (!field_flag(share, "revoked"))
		problem_fix(p, "To resume", "peerfs until %s DATE %s", guest_word(share),
			    folder_word(share));
	offer_retirement(p, share, "To bring in the rest, and remove the guest's folder");
}

/* Return new sentences about the guest's work that cannot cross.  They may be empty. */
static json_t *explain_remains(const json_t *share)
{
	const json_t *exchange = show_crossing_state(share);
	const uint64_t held_count = field_number(exchange, "his_held_count");
	json_auto_t *pause = show_guests_explain_pause(share);
	json_auto_t *stuck = name_paths(exchange, "stuck", other_computer(share));
	json_auto_t *held = show_guests_name_paths(exchange, "his_held");
	json_t *text = json_string("");

	if (pause)
		wording_append(text, "%s ", json_string_value(pause));
	if (json_string_length(stuck))
		wording_append(text, "These paths cannot cross: %s. ", json_string_value(stuck));
	if (held_count && held)
		wording_append(text, "The guest's folder has %s that never crossed%s%s. ",
			       format_count(held_count, "path", "paths").text,
			       json_string_length(held) ? ": " : "", json_string_value(held));
	return text;
}

/* Only the inviting computer knows the members that it waits for. */
static void append_awaited(json_t *text, const json_t *share)
{
	const json_t *awaited = json_object_get(share, "awaited");
	const size_t count = json_array_size(awaited);

	for (size_t i = 0; i < count; i++)
		wording_append(text, "%s%s",
			       i ? ", "
				 : "The guest's folder stays until this computer has heard from ",
			       field_text(json_array_get(awaited, i), "name"));
	if (count)
		wording_append(text, ", which may have more of the guest's work. ");
}

static void report_retirement(json_t *problems, const json_t *share)
{
	const char *computer = field_text(share, "computer");
	json_auto_t *text = explain_remains(share);
	json_auto_t *label = json_sprintf("To finish it, run on %s", computer);
	json_t *p = problem_add(
		problems, json_string_length(text) ? PROBLEM_GUEST_STUCK : PROBLEM_GUEST_ENDED,
		"the retirement of the guest %s from %s is not complete",
		field_text(share, "guest"), field_text(share, "place"));

	append_awaited(text, share);
	if (!field_flag(share, "revoked"))
		wording_append(
			text,
			"Each of the guest's computers keeps its access until %s has fetched "
			"its last work.",
			computer);
	else
		wording_append(text, "%s brings in the guest's remaining changes.", computer);
	problem_explain(p, "%s", text ? json_string_value(text) : "");
	if (field_flag(share, "mine") &&
	    field_is(show_crossing_state(share), "pause", "mass_change"))
		offer_resumption(p, share);
	offer_retirement(p, share,
			 label && !field_flag(share, "mine") ? json_string_value(label)
							     : "To finish it");
}

/* A guest of a whole folder who has become a member has two places to work. */
static void check_promotion(json_t *problems, const json_t *share, const json_t *members)
{
	const char *guest = field_text(share, "guest");

	if (field_text(share, "path")[0] || !json_object_get(share, "path"))
		return;
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		if (!field_is(member, "name", guest) &&
		    strcasecmp(wording_person(member), guest) != 0)
			continue;
		offer_retirement(problem_add(problems, PROBLEM_GUEST_ENDED,
					     "%s is a member now, and still has a guest's folder",
					     guest),
				 share, "To bring in the rest, and remove that folder");
		return;
	}
}

/* Return true if a problem of a guest's folder is worth the user's attention. */
static bool concerns_user(const json_t *problem)
{
	const enum problem_kind kind = problem_kind_of(problem);
	const struct problem_row *row = problem_row(kind);

	if (row->severity == SEVERITY_ERROR)
		return true;
	if (kind == PROBLEM_OFFER || kind == PROBLEM_ACCESS_ENDING) /* Nothing else reports them. */
		return true;
	if (kind == PROBLEM_ACCESS_ENDED || kind == PROBLEM_CONFLICTS) /* The original has them. */
		return false;
	if (kind == PROBLEM_OFFLINE) /* A guest is often away. */
		return false;
	if (row->topic == TOPIC_KEEPERS) /* The original's keepers have the files. */
		return false;
	return row->severity == SEVERITY_WARNING;
}

static void remove_minor_problems(json_t *problems)
{
	for (size_t i = json_array_size(problems); i-- > 0;)
		if (!concerns_user(json_array_get(problems, i)))
			(void)json_array_remove(problems, i);
}

/* Return a new reference to the original, if this computer has made a folder for a share that the
 * original no longer has.  A restored backup brings such a folder back. */
static json_t *find_former_original(const json_t *folder)
{
	if (json_object_get(folder, "guest_of"))
		return nullptr;
	json_auto_t *terms = exchange_client_terms(field_text(folder, "id"));
	json_auto_t *status = terms ? peek_status() : nullptr;
	const json_t *folders = json_object_get(status, "folders");

	/* The share may go on if the original is not open, or has removed this computer. */
	for (size_t i = 0; i < json_array_size(folders); i++) {
		json_t *other = json_array_get(folders, i);

		if (field_is(other, "id", field_text(terms, "folder_id")) &&
		    wording_is_member(other))
			return json_incref(other);
	}
	return nullptr;
}

static void check_leftover(json_t *problems, const json_t *folder)
{
	json_auto_t *original = find_former_original(folder);
	const bool is_drained = field_flag(folder, "guest_drained");
	const bool is_unused = !field_text(folder, "last_mount")[0];
	const char *name = field_text(folder, "name");

	if (!original)
		return;
	if (is_unused && is_drained) /* The files that it lacks have crossed to the original. */
		(void)json_array_clear(problems);
	else if (is_unused)
		remove_minor_problems(problems);
	json_t *p = problem_add(problems, PROBLEM_GUEST_ENDED,
				"this folder was made for a guest of \"%s\", whose share has ended",
				field_text(original, "name"));

	problem_explain(p, "Nothing crosses between the two folders. %s",
			is_drained ? "The guest's work had crossed when the share ended."
				   : "Some work of the guest may be only in this one.");
	if (is_unused && !is_drained)
		problem_fix(p, "To see its files", "peerfs mount %s DIR", output_quote(name));
	problem_fix(p, "To delete it from this computer", "peerfs leave %s --force",
		    output_quote(name));
}

void show_guests_diagnose(json_t *problems, const json_t *folder, const json_t *members)
{
	const json_t *shares = json_object_get(folder, "guests");

	if (show_guests_is_hidden(folder))
		remove_minor_problems(problems);
	check_leftover(problems, folder);
	show_guests_complete(shares);
	for (size_t i = 0; wording_is_member(folder) && i < json_array_size(shares); i++) {
		const json_t *share = json_array_get(shares, i);
		const bool is_active = field_is(share, "state", "active");
		const bool may_end = field_flag(share, "mine") || field_is(folder, "role", "admin");

		if (is_active)
			check_exchange(problems, share);
		if (is_active && field_is(folder, "role", "admin"))
			check_earlier(problems, share);
		if (field_is(share, "state", "lost"))
			report_loss(problems, share, may_end);
		else if (field_is(share, "state", "retiring"))
			report_retirement(problems, share);
		else if (may_end && is_active)
			check_promotion(problems, share, members);
		else if (may_end)
			report_end(problems, share);
	}
}

/* ---- one path ---- */

/* Print a share's lines.  Returns true if they name something that keeps the path from crossing. */
static bool explain_path(const json_t *share)
{
	const json_t *stuck = show_crossing_find_path(share, "stuck");
	json_auto_t *pause = show_crossing_judge(share) == CROSSING_PAUSED
				     ? show_guests_explain_pause(share)
				     : nullptr;

	output_say("  %s is %s", field_text(share, "place"), field_text(share, "text"));
	if (show_crossing_find_path(share, "earlier"))
		output_say("  it once had to stay on this side, so that guest does not get it");
	else if (show_crossing_find_path(share, "held"))
		output_say("  it stays on this side, so that guest does not get it");
	else if (pause)
		output_say("  %s", json_string_value(pause));
	else if (stuck && other_computer(share))
		output_say("  it cannot cross: on %s, %s", other_computer(share),
			   field_text(stuck, "text"));
	else if (stuck)
		output_say("  it cannot cross: %s", field_text(stuck, "text"));
	else if (field_number(share, "waiting_inside") && field_is(share, "state", "active"))
		output_say("  its latest changes have not crossed to that guest");
	else
		return false;
	return true;
}

bool show_guests_explain_path(const json_t *answer)
{
	const json_t *shares = json_object_get(answer, "guests");
	bool is_blocked = false;

	show_guests_complete(shares);
	for (size_t i = 0; i < json_array_size(shares); i++)
		is_blocked |= explain_path(json_array_get(shares, i));
	return is_blocked;
}
