// SPDX-License-Identifier: MIT
/* show_ready.c - read the facts for readiness.c from a status, and put its decision into words */
#include "cli/status/show_ready.h"
#include "cli/status/bucket_facts.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/show_guests.h"
#include "cli/status/wording.h"
#include "os/field.h"

#define METERED_BYTES (UINT64_C(16) << 20) /* a metered keeper takes smaller files */
#define MAY_BE_METERED "may be on a metered connection"
#define PATHS_NAMED 3

/* The warnings that hide work from the daemon's count. */
static const struct hiding_row {
	enum problem_kind kind;
	enum readiness_hidden hidden;
	const char *text;
} hiding_rows[] = {
	{PROBLEM_NOT_MOUNTED, HIDDEN_UNTIL_USER_ACTS, "Not mounted"},
	{PROBLEM_STRAY_FILES, HIDDEN_UNTIL_USER_ACTS, "Files were saved while it was not mounted"},
	{PROBLEM_ADOPTION, HIDDEN_UNTIL_USER_ACTS, "An adoption is unfinished"},
	{PROBLEM_SAVED_EDITS, HIDDEN_UNTIL_USER_ACTS, "Saved edits are not in the folder yet"},
	{PROBLEM_QUARANTINED_THERE, HIDDEN_UNTIL_USER_ACTS, "Your changes are quarantined"},
	{PROBLEM_MISSING_KEY, HIDDEN_UNTIL_CONTACT, "Waiting for the folder's new key"},
	{PROBLEM_JOINING, HIDDEN_UNTIL_CONTACT, "Waiting to join"},
};

static const struct hiding_row stuck_database = {
	PROBLEM_THIS_DEVICE_ONLY, HIDDEN_UNTIL_USER_ACTS,
	"A database is unsent until its program opens and closes it"};

/* ---- facts ---- */

static const json_t *pending_part(const json_t *folder, const char *key)
{
	return json_object_get(json_object_get(folder, "pending"), key);
}

static const json_t *find_problem(const json_t *folder, const char *key, const char *value)
{
	const json_t *problems = json_object_get(folder, "problems");

	for (size_t i = 0; i < json_array_size(problems); i++)
		if (field_is(json_array_get(problems, i), key, value))
			return json_array_get(problems, i);
	return NULL;
}

static const json_t *find_kind(const json_t *folder, enum problem_kind kind)
{
	return find_problem(folder, "id", problem_row(kind)->id);
}

static const struct hiding_row *find_hidden_work(const json_t *folder)
{
	if (json_is_true(pending_part(folder, "stuck_database")))
		return &stuck_database;
	for (size_t i = 0; i < ARRAY_LEN(hiding_rows); i++)
		if (find_kind(folder, hiding_rows[i].kind))
			return &hiding_rows[i];
	return NULL;
}

static bool may_wait_for_unmetered(const json_t *folder, uint64_t bytes)
{
	return bytes > METERED_BYTES && json_is_true(pending_part(folder, "idle"));
}

static enum readiness_obstacle receiver_obstacle(const json_t *folder, uint64_t bytes)
{
	const json_t *receiver = pending_part(folder, "receiver");
	enum readiness_receiver state = RECEIVER_KEEPER;

	while (state < RECEIVER_NONE &&
	       !field_is(receiver, "state", readiness_receiver_name(state)))
		state++;
	if (state == RECEIVER_KEEPER && may_wait_for_unmetered(folder, bytes))
		return OBSTACLE_RECEIVER_METERED;
	return readiness_receiver_obstacle(state);
}

static struct readiness_facts facts_of(const json_t *folder)
{
	const json_t *pending = json_object_get(folder, "pending");
	const json_t *missing = json_object_get(pending, "missing");
	const struct hiding_row *hiding = find_hidden_work(folder);

	return (struct readiness_facts){
		.has_daemon = true,
		.has_error = find_problem(folder, "severity", "error") != NULL,
		.is_shared = field_number(folder, "members") > 1 || field_flag(folder, "joining"),
		.is_paused = find_kind(folder, PROBLEM_PAUSED) != NULL,
		.is_connected = field_number(folder, "connected") > 0,
		.hidden = hiding ? hiding->hidden : HIDDEN_NONE,
		.is_adopting = find_kind(folder, PROBLEM_ADOPTING) != NULL,
		.is_behind =
			field_number(folder, "behind") || field_number(folder, "bundles_waiting"),
		.is_loading = field_flag(pending, "loading"),
		.rewritten = json_array_size(json_object_get(folder, "rewritten_files")),
		.out = {.has_changes = field_flag(pending, "changes"),
			.has_open_file = json_object_get(pending, "open_file") != NULL,
			.has_stuck_save = field_flag(folder, "seal_waiting"),
			.is_filling_bucket =
				bucket_facts_is_busy(json_object_get(folder, "bucket")),
			.files = field_number(pending, "files"),
			.bytes = field_number(pending, "bytes"),
			.unassigned = field_number(pending, "unassigned"),
			.unconfirmed = field_number(pending, "unconfirmed"),
			.denied = field_number(pending, "denied"),
			.is_confirming = field_flag(pending, "confirming"),
			.is_uncounted = !field_flag(pending, "counted"),
			.obstacle = receiver_obstacle(folder, field_number(pending, "bytes"))},
		.in = {.requested = field_number(missing, "requested"),
		       .unavailable = field_number(missing, "unavailable"),
		       .postponed = field_number(missing, "postponed"),
		       .is_searching = field_flag(missing, "searching"),
		       .lacks_space = field_flag(missing, "no_space")}};
}

/* ---- words ---- */

static json_t *with_obstacle(const char *work, enum readiness_obstacle obstacle,
			     const json_t *folder)
{
	static const struct {
		bool names_receiver;
		const char *text;
	} rows[] = {
		[OBSTACLE_PAUSED] = {false, "syncing is paused"},
		[OBSTACLE_OFFLINE] = {false, "no other computer is connected"},
		[OBSTACLE_RECEIVER_ABSENT] = {true, " is not connected"},
		[OBSTACLE_RECEIVER_FULL] = {true, " is full"},
		[OBSTACLE_RECEIVER_FAILING] = {true, " cannot use its storage"},
		[OBSTACLE_RECEIVER_METERED] = {true, " " MAY_BE_METERED},
		[OBSTACLE_SAVE_STUCK] = {false, "a saved file lacks parts that are not here"},
		[OBSTACLE_KEEPER_UNAVAILABLE] = {false,
						 "no computer with a full copy can answer now"},
		[OBSTACLE_KEEPERS_LACK] = {false, "no full copy has the contents"},
		[OBSTACLE_NO_SPACE] = {false, "the disk has too little free space"},
		[OBSTACLE_NO_SOURCE] = {false, "no connected computer has them"},
		[OBSTACLE_METERED] = {false, "the connection is metered"},
	};
	const char *receiver = field_text(pending_part(folder, "receiver"), "name");

	return json_sprintf("%s: %s%s", work, rows[obstacle].names_receiver ? receiver : "",
			    rows[obstacle].text);
}

static json_t *describe_error(const json_t *folder)
{
	const char *text = field_text(find_problem(folder, "severity", "error"), "text");

	/* Other texts may begin with a name, whose spelling must stay. */
	if (strncmp(text, "the ", 4) == 0 || strncmp(text, "this ", 5) == 0)
		return json_sprintf("T%s", text + 1);
	return json_string(text);
}

static json_t *describe_offline(const json_t *folder)
{
	const uint64_t contact_ms = field_number(find_kind(folder, PROBLEM_OFFLINE), "contact_ms");

	if (!contact_ms)
		return json_string("Nothing unsent; offline");
	return json_sprintf("Nothing unsent; last contact %s", wording_moment(contact_ms).text);
}

static json_t *describe_open_file(const json_t *folder)
{
	const char *path = field_text(json_object_get(folder, "pending"), "open_file");
	const char *slash = strrchr(path, '/');

	return json_sprintf("%s is being written", slash ? slash + 1 : path[0] ? path : "A file");
}

static json_t *describe(struct readiness r, const struct readiness_facts *f, const json_t *folder)
{
	switch (r.reason) {
	case REASON_NO_DAEMON:
		return json_string("peerfs is not running");
	case REASON_ERROR:
		return describe_error(folder);
	case REASON_UNSHARED:
		return json_string("Only on this computer");
	case REASON_NO_KEEPER:
		return json_sprintf("Only on this computer: %s",
				    format_count(f->out.unassigned, "file", "files").text);
	case REASON_SENDING:
		return json_sprintf("Sending %s",
				    f->out.files ? format_bytes(f->out.bytes).text : "changes");
	case REASON_CONFIRMING:
		return json_sprintf("Waiting for a full copy to confirm %s",
				    format_count(f->out.unconfirmed, "file", "files").text);
	case REASON_FETCHING:
		return json_sprintf("Fetching %s",
				    format_count(f->in.requested, "file", "files").text);
	case REASON_RECEIVING:
		return json_string("Receiving changes");
	case REASON_ADOPTING:
		return json_string("Adopting files");
	case REASON_CHECKING:
		return json_string("Checking");
	case REASON_HIDDEN_WORK:
		return json_string(find_hidden_work(folder)->text);
	case REASON_UNSENT:
		return with_obstacle(
			f->out.files
				? format_count(f->out.files, "file unsent", "files unsent").text
				: "Changes unsent",
			r.obstacle, folder);
	case REASON_UNCONFIRMED:
		return with_obstacle(format_count(f->out.unconfirmed, "file not confirmed",
						  "files not confirmed")
					     .text,
				     r.obstacle, folder);
	case REASON_MISSING:
		return with_obstacle(field_flag(folder, "keeps") ? "Files are missing"
								 : "Pinned files are missing",
				     r.obstacle, folder);
	case REASON_PAUSED:
		return json_string("Paused");
	case REASON_OFFLINE:
		return describe_offline(folder);
	case REASON_REWRITTEN:
		return json_sprintf("Not downloaded yet: %s",
				    format_count(f->rewritten, "file that keeps changing",
						 "files that keep changing")
					    .text);
	case REASON_WRITING:
		return describe_open_file(folder);
	case REASON_UP_TO_DATE:
		break;
	}
	return json_string("Up to date");
}

static json_t *ready_json(enum readiness_state state, json_t *take_text, bool needs_user)
{
	return json_pack("{s:s, s:o, s:b}", "state", readiness_state_name(state), "text", take_text,
			 "needs_user", needs_user);
}

static json_t *unsent_json(uint64_t files, uint64_t bytes, const char *text)
{
	return json_pack("{s:b, s:I, s:I, s:s}", "any", text[0] != 0, "files", (json_int_t)files,
			 "bytes", (json_int_t)bytes, "text", text);
}

void show_ready_set_unsent(json_t *folder)
{
	const struct readiness_facts facts = facts_of(folder);
	const json_t *pending = json_object_get(folder, "pending");
	const uint64_t files = facts.is_shared ? field_number(pending, "all_files") : 0;

	if (files)
		field_set(folder, "unsent",
			  unsent_json(files, field_number(pending, "all_bytes"),
				      format_count(files, "file unsent", "files unsent").text));
	else if (facts.is_shared && facts.out.has_changes) /* They may be deletions or renames. */
		field_set(folder, "unsent", unsent_json(0, 0, "changes unsent"));
	else
		field_set(folder, "unsent", unsent_json(0, 0, ""));
}

struct readiness show_ready_set_folder(json_t *folder, bool is_flushed)
{
	struct readiness_facts facts = facts_of(folder);

	if (is_flushed)
		facts.out = (struct readiness_outgoing){0};
	const struct readiness r = readiness_judge(&facts);

	field_set(folder, "ready", ready_json(r.state, describe(r, &facts, folder), r.needs_user));
	return r;
}

json_t *show_ready_without_daemon(void)
{
	const struct readiness_facts facts = {.has_daemon = false};
	const struct readiness r = readiness_judge(&facts);

	return ready_json(r.state, describe(r, &facts, NULL), r.needs_user);
}

/* ---- the computer ---- */

static enum readiness_state state_of(const json_t *folder)
{
	enum readiness_state state = READINESS_OFF;

	while (state < READINESS_READY &&
	       !field_is(json_object_get(folder, "ready"), "state", readiness_state_name(state)))
		state++;
	return state;
}

static bool precedes(const json_t *folder, const json_t *other)
{
	if (state_of(folder) != state_of(other))
		return state_of(folder) < state_of(other);
	return field_flag(json_object_get(folder, "ready"), "needs_user") &&
	       !field_flag(json_object_get(other, "ready"), "needs_user");
}

static bool is_left_out(const json_t *folder)
{
	if (show_guests_is_hidden(folder)) /* Its share shows the delay. */
		return true;
	return state_of(folder) == READINESS_QUIET && !facts_of(folder).is_shared &&
	       !field_number(folder, "files");
}

void show_ready_set_computer(json_t *status)
{
	json_auto_t *all = json_array();
	const json_t *folder, *first = NULL;
	bool are_equal = true;
	size_t i;

	(void)json_array_extend(all, json_object_get(status, "unopened"));
	(void)json_array_extend(all, json_object_get(status, "folders"));
	json_array_foreach(all, i, folder)
	{
		if (is_left_out(folder))
			continue;
		are_equal &= !first || json_equal(json_object_get(folder, "ready"),
						  json_object_get(first, "ready"));
		if (!first || precedes(folder, first))
			first = folder;
	}
	if (!first) {
		field_set(status, "ready",
			  ready_json(READINESS_QUIET, json_string("Nothing is shared yet"), true));
		return;
	}
	json_t *ready = json_deep_copy(json_object_get(first, "ready"));

	if (!are_equal)
		field_set(ready, "text",
			  json_sprintf("%s: %s", field_text(first, "name"),
				       field_text(ready, "text")));
	field_set(status, "ready", ready);
}

/* ---- problems ---- */

/* Join the first few paths of an array.  Returns NULL if there is no memory. */
static json_t *name_paths(const json_t *paths)
{
	json_t *list = json_string("");

	for (size_t i = 0; i < MIN(json_array_size(paths), (size_t)PATHS_NAMED); i++)
		wording_append(list, "%s%s", i ? ", " : "",
			       json_string_value(json_array_get(paths, i)));
	if (json_array_size(paths) > PATHS_NAMED)
		wording_append(list, " and more");
	return list;
}

static void check_rewritten(json_t *problems, const json_t *folder)
{
	const json_t *paths = json_object_get(folder, "rewritten_files");
	const bool is_one = json_array_size(paths) == 1;
	json_auto_t *list = json_array_size(paths) ? name_paths(paths) : NULL;

	if (!list)
		return;
	json_t *p = problem_add(problems, PROBLEM_REWRITTEN, "%s not downloaded yet: %s",
				is_one ? "a file keeps changing, and its latest version is"
				       : "files keep changing, and their latest versions are",
				json_string_value(list));

	problem_explain(p, "Once a file has cost 1 GiB since you last opened it here, it is "
			   "downloaded after an hour without changes, or when you open it.");
	fix_offer(p, "To download now", FIX_WAIT_READY, field_text(folder, "name"));
}

/* While a member is connected, PROBLEM_UNAVAILABLE names the files that it cannot supply. */
static void check_pinned(json_t *problems, const json_t *folder)
{
	const json_t *paths = json_object_get(pending_part(folder, "missing"), "pinned_paths");
	const size_t count = json_array_size(paths);

	if (!count || field_number(folder, "connected"))
		return;
	json_auto_t *list = name_paths(paths);

	if (!list)
		return;
	json_t *p = problem_add(problems, PROBLEM_PINNED_MISSING,
				"%s not on this computer yet, and cannot be opened: %s",
				count == 1 ? "a pinned file is" : "pinned files are",
				json_string_value(list));

	fix_offer(p, "When a computer is connected, run", FIX_WAIT_PULLED,
		  field_text(folder, "name"));
}

static void check_idle_keepers(json_t *problems, const json_t *folder, const json_t *members)
{
	const json_t *sum;
	size_t i;

	json_array_foreach(json_object_get(json_object_get(folder, "safety"), "lacking"), i, sum)
	{
		const json_t *keeper = wording_find_member(members, field_text(sum, "device"));

		if (!keeper || !wording_is_reachable(keeper))
			continue;
		if (field_flag(keeper, "full") || field_text(keeper, "store_problem")[0])
			continue; /* That cause has its own problem. */
		if (!may_wait_for_unmetered(folder, field_number(sum, "bytes")))
			continue;
		json_t *p = problem_add(
			problems, PROBLEM_WAITING, "%s has not taken %s (%s); it " MAY_BE_METERED,
			wording_member(keeper),
			format_count(field_number(sum, "files"), "file", "files").text,
			format_bytes(field_number(sum, "bytes")).text);

		problem_fix(p, "To download them now, run there", "peerfs wait --pulled %s",
			    output_quote(field_text(folder, "name")));
	}
}

void show_ready_diagnose(json_t *problems, const json_t *folder, const json_t *members)
{
	check_pinned(problems, folder);
	check_rewritten(problems, folder);
	check_idle_keepers(problems, folder, members);
}

bool show_ready_explain_path(const json_t *answer)
{
	const bool is_dir = field_is(answer, "type", "dir");
	const uint64_t bytes = is_dir ? field_number(json_object_get(answer, "only_here"), "bytes")
				      : field_number(answer, "size");
	const json_t *holder;
	bool is_waiting = false;
	size_t i;

	json_array_foreach(json_object_get(answer, "holders"), i, holder)
	{
		/* For a directory, each of its keepers is listed as "keeper". */
		if (!field_is(holder, "as", is_dir ? "keeper" : "keeper to be") || !bytes)
			continue;
		is_waiting = true;
		if (field_flag(holder, "connected") && bytes > METERED_BYTES)
			output_say("  if %s does not take it, that computer " MAY_BE_METERED
				   ". To check, run there: peerfs status",
				   field_text(holder, "name"));
	}
	return is_waiting;
}
