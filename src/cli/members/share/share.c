// SPDX-License-Identifier: MIT
/*
 * share.c - settle what an invitation gives away, before it is issued
 *
 * A round decides about each folder, and replaces some by their copies.  A copy that an earlier
 * command has made may have got a past of its own, so the next round decides about that folder.
 *
 * Everything is printed on standard error, because standard output may be the invitation.
 */
#include "cli/members/share/share.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/members/own_question.h"
#include "cli/members/share/share_copy.h"
#include "cli/members/share/share_record.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <sys/stat.h>

#define LARGE_BYTES (UINT64_C(1) << 30) /* such a copy takes about a minute */
#define OPTIONS_ADVICE                                                                             \
	"Add --current to share a copy of the current files as a new folder, or --with-history "   \
	"to share the whole folder and its history."

struct subject { /* a folder or a directory that the user has named */
	bool is_settled;
	const char *name; /* of its folder */
	json_t *folder; /* in the status */
	char dir[PATHS_MAX]; /* "" if the folder is not mounted */
	char origin[PATHS_MAX + 80];
	struct share_record record; /* of its folder */
	struct share_facts facts;
	enum share_verdict verdict;
	struct share_survey survey;
	json_t *extras; /* lines of text, once they are examined */
	enum share_state copy_state;
	struct share_copy copy;
};

struct round {
	struct share_request *request;
	const char *computer;
	json_t *folders; /* in the status */
	struct subject *subjects, *end;
};

#define EACH_OPEN(s, round)                                                                        \
	for (struct subject * (s) = (round)->subjects; (s) < (round)->end; (s)++)                  \
		if (!(s)->is_settled)

static void tell(const char *format, ...) OUTPUT_PRINTF(1, 2);

/* Print a line that belongs to a question. */
static void tell(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	json_auto_t *line = output_vtext(format, args);

	va_end(args);
	output_escaped(stderr, bytes_text(line ? json_string_value(line) : ""));
	(void)fputc('\n', stderr);
}

/* Print a heading and its lines.  A script gets them as warnings, which --json includes. */
static void tell_list(const struct round *r, json_t *take_heading, const json_t *lines)
{
	json_auto_t *heading = take_heading;
	void (*print)(const char *, ...) = r->request->can_ask ? tell : output_warn;

	if (!heading || !json_array_size(lines))
		return;
	print("%s", json_string_value(heading));
	for (size_t k = 0; k < json_array_size(lines); k++)
		print("  %s", json_string_value(json_array_get(lines, k)));
}

static enum exits cancel(void)
{
	return client_fail(EXIT_FAILED, "cancelled; nobody was invited");
}

/* ---- the facts ---- */

static bool has_other_readers(const json_t *folder)
{
	return field_is(folder, "for_own_computer", "other_people");
}

/* Once other people are in a copy, it is theirs too, and is never written again. */
static enum share_state state_of(const json_t *folder, const struct share_record *record)
{
	if (record->state == SHARE_UNFINISHED && has_other_readers(folder))
		return SHARE_FINISHED;
	return record->state;
}

static void find_copy(const struct round *r, struct subject *s)
{
	for (size_t k = 0; !s->copy_state && k < json_array_size(r->folders); k++) {
		const json_t *folder = json_array_get(r->folders, k);
		struct share_record record = share_record_load(folder);

		if (record.state && strcmp(record.origin, s->origin) == 0 &&
		    wording_is_member(folder)) {
			s->copy_state = state_of(folder, &record);
			(void)snprintf(s->copy.name, sizeof(s->copy.name), "%s",
				       field_text(folder, "name"));
		}
		share_record_fini(&record);
	}
}

/* Find the real path of a directory that the user has named. */
static enum exits find_directory(struct subject *s, const char *typed)
{
	auto_free char *real = realpath(typed, NULL);
	const char *mount = field_text(s->folder, "mount");
	struct stat st;

	if (!mount[0])
		return client_fail(EXIT_FAILED,
				   "cannot share %s: \"%s\" is not mounted. Run: peerfs mount %s",
				   typed, s->name, s->name);
	if (!real || stat(real, &st) < 0)
		return client_fail(EXIT_USAGE, "cannot share %s: %s", typed, strerror(errno));
	if (!S_ISDIR(st.st_mode) || !paths_is_within(real, mount))
		return client_fail(EXIT_USAGE, "cannot share %s: it is not a directory of \"%s\"",
				   typed, s->name);
	if (snprintf(s->dir, sizeof(s->dir), "%s", real) >= (int)sizeof(s->dir))
		return client_fail(EXIT_USAGE, "cannot share %s: its path is too long", typed);
	s->facts.is_directory = strcmp(real, mount) != 0;
	return EXIT_DONE;
}

/* Gather what is cheap to know.  typed is NULL for a whole folder. */
static enum exits prepare(const struct round *r, struct subject *s, const char *typed)
{
	struct located unused;

	s->name = json_string_value(json_array_get(r->request->folders, (size_t)(s - r->subjects)));
	s->folder = NULL;
	for (size_t k = 0; k < json_array_size(r->folders); k++)
		if (field_is(json_array_get(r->folders, k), "name", s->name))
			s->folder = json_array_get(r->folders, k);
	const char *mount = field_text(s->folder, "mount");

	(void)snprintf(s->dir, sizeof(s->dir), "%s", mount);
	s->facts.is_directory = typed && locate_is_inside(typed, &unused);
	if (s->facts.is_directory && r->request->option != SHARE_WITH_HISTORY) {
		const enum exits x = find_directory(s, typed);

		if (x)
			return x;
	}
	/* The invitation itself fails, and says why. */
	s->is_settled = !s->facts.is_directory && !field_is(s->folder, "role", "admin");
	(void)snprintf(s->origin, sizeof(s->origin), "%.64s%s", field_text(s->folder, "id"),
		       s->dir + strlen(mount));
	s->record = share_record_load(s->folder);
	find_copy(r, s);
	s->facts.has_copy = s->copy_state != SHARE_NO_COPY;
	s->facts.is_unfinished = state_of(s->folder, &s->record) == SHARE_UNFINISHED;
	/* A copy was made for other people, so an unknown member is one of them. */
	s->facts.has_colleagues = field_flag(s->folder, "has_colleagues") ||
				  (s->record.state && has_other_readers(s->folder));
	return EXIT_DONE;
}

static void release(struct subject *s)
{
	share_record_fini(&s->record);
	share_survey_fini(&s->survey);
	json_decref(s->extras);
	memset(s, 0, sizeof(*s));
}

/* ---- the extras ---- */

static void add_line(json_t *lines, struct phrase counted, uint64_t count, const json_t *names)
{
	const size_t named = json_array_size(names);

	if (!count)
		return;
	json_t *line = json_string(counted.text);

	for (size_t k = 0; k < named; k++) {
		const char *before = k ? ", " : count > named ? ", such as " : ": ";

		wording_append(line, "%s%s", before, json_string_value(json_array_get(names, k)));
	}
	(void)json_array_append_new(lines, line);
}

static void add_past(json_t *lines, const char *name)
{
	static const char *const kinds[][3] = {{"deleted", "deleted file", "deleted files"},
					       {"versions", "earlier version", "earlier versions"},
					       {"names", "earlier name", "earlier names"}};
	json_auto_t *census = peek_daemon("past_census", json_pack("{s:s}", "path", name));

	for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
		const json_t *tally = json_object_get(census, kinds[k][0]);
		const uint64_t count = field_number(tally, "count");

		add_line(lines, format_count(count, kinds[k][1], kinds[k][2]), count,
			 json_object_get(tally, "names"));
	}
	if (!field_flag(census, "complete"))
		(void)json_array_append_new(
			lines, json_string("any older history that your computers still have"));
}

static void add_left_out(json_t *lines, const struct share_survey *survey)
{
	static const char *const nouns[SHARE_KINDS][2] = {
		[SHARE_REPOSITORY] = {"repository, with its stashes and settings",
				      "repositories, with their stashes and settings"},
		[SHARE_ENV] = {".env file", ".env files"},
		[SHARE_GIT_IGNORED] = {"file that git ignores", "files that git ignores"},
		[SHARE_TRASHED] = {"file in the trash", "files in the trash"}};

	for (size_t k = 0; k < SHARE_KINDS; k++) {
		const struct share_tally *tally = &survey->left_out[k];

		add_line(lines, format_count(tally->count, nouns[k][0], nouns[k][1]), tally->count,
			 tally->names);
	}
}

static void survey(struct subject *s, enum share_purpose purpose)
{
	share_survey_fini(&s->survey);
	s->copy.original =
		(struct share_tree){field_text(s->folder, "mount"), s->dir, s->record.keys};
	s->copy.origin = s->origin;
	s->copy.survey = &s->survey;
	if (s->dir[0])
		share_survey_take(&s->copy.original, purpose, &s->survey);
	else
		(void)snprintf(s->survey.problem, sizeof(s->survey.problem),
			       "\"%s\" is not mounted", s->name);
}

/* What cannot be examined counts as an extra. */
static void examine(struct subject *s)
{
	s->extras = json_array();
	add_past(s->extras, s->name);
	survey(s, SHARE_FOR_DISPLAY);
	add_left_out(s->extras, &s->survey);
	if (s->survey.problem[0]) {
		json_auto_t *problem = output_text(s->survey.problem);

		(void)json_array_append_new(s->extras,
					    json_sprintf("any repositories and .env files (%s)",
							 json_string_value(problem)));
	}
	s->facts.extras =
		s->extras && !json_array_size(s->extras) ? SHARE_NO_EXTRAS : SHARE_HAS_EXTRAS;
}

static void list_extras(const struct round *r, const struct subject *s)
{
	tell_list(r,
		  json_sprintf(
			  r->request->can_ask
				  ? "Besides the current files of \"%s\", this person could read:"
				  : "besides the current files of \"%s\", a new member can read:",
			  s->name),
		  s->extras);
}

/* ---- deciding ---- */

static enum exits decide(const struct round *r, struct subject *s)
{
	struct share_request *request = r->request;

	s->facts.option = request->option;
	s->facts.can_ask = request->can_ask;
	s->facts.names_person = request->names_person;
	for (;;) {
		s->facts.recipient = request->recipient;
		s->verdict = share_rule_decide(&s->facts);
		if (s->verdict == SHARE_EXAMINE) {
			examine(s);
		} else if (s->verdict == SHARE_ASK_OWNER) {
			const enum own_verdict owner = own_question_ask(r->computer);

			if (owner == OWN_NOTHING)
				return cancel();
			request->recipient = owner == OWN_YES ? SHARE_TO_OWN : SHARE_TO_OTHER;
		} else {
			return EXIT_DONE;
		}
	}
}

static enum exits confirm_whole(const struct round *r, const struct subject *s)
{
	output_warn("the invitation is for the whole folder \"%s\" (%s), not only for %s", s->name,
		    field_text(s->folder, "mount"), r->request->typed[s - r->subjects]);
	if (r->request->option == SHARE_WITH_HISTORY || confirm("Continue with the whole folder?"))
		return EXIT_DONE;
	return cancel();
}

/* Show what a verdict has to say, or refuse. */
static enum exits announce(const struct round *r, const struct subject *s)
{
	switch (s->verdict) {
	case SHARE_WHOLE_TEAM:
		output_warn("a new member also gets the history of \"%s\", including deleted files",
			    s->name);
		return EXIT_DONE;
	case SHARE_WHOLE_LISTED:
	case SHARE_ASK_EXTRAS:
		list_extras(r, s);
		return EXIT_DONE;
	case SHARE_WHOLE_FOR_DIRECTORY:
		return confirm_whole(r, s);
	case SHARE_REFUSE_DIRECTORY:
		return client_fail(EXIT_USAGE,
				   "nobody was invited: %s is only a part of the folder "
				   "\"%s\". " OPTIONS_ADVICE,
				   s->dir, s->name);
	case SHARE_REFUSE_EXTRAS:
		list_extras(r, s);
		return client_fail(EXIT_REFUSED,
				   "nobody was invited: \"%s\" has more than its current "
				   "files. " OPTIONS_ADVICE,
				   s->name);
	case SHARE_REFUSE_UNFINISHED:
		return client_fail(
			EXIT_REFUSED,
			"nobody was invited: \"%s\" is an unfinished copy. To finish it, "
			"repeat the invitation to its original.",
			s->name);
	case SHARE_WHOLE:
	case SHARE_COPY:
	case SHARE_EXAMINE:
	case SHARE_ASK_OWNER:
		break;
	}
	return EXIT_DONE;
}

static size_t count_verdicts(const struct round *r, enum share_verdict verdict)
{
	size_t count = 0;

	EACH_OPEN (s, r)
		count += s->verdict == verdict;
	return count;
}

static enum exits ask_about_extras(const struct round *r)
{
	if (!count_verdicts(r, SHARE_ASK_EXTRAS))
		return EXIT_DONE;
	const bool shares = confirm("Share these too?");

	if (!dialog_is_open() && confirm_has_ended())
		return cancel();
	EACH_OPEN (s, r)
		if (s->verdict == SHARE_ASK_EXTRAS)
			s->verdict = shares ? SHARE_WHOLE : SHARE_COPY;
	return EXIT_DONE;
}

/* ---- planning the copies ---- */

static void describe_copy(const struct round *r, const struct subject *s)
{
	void (*print)(const char *, ...) = r->request->can_ask ? tell : output_warn;
	json_auto_t *left_out = json_array(), *rules = json_array();
	struct bytes rest = wr_view(&s->survey.rules), line;

	add_left_out(left_out, &s->survey);
	while (text_next_line(&rest, &line)) {
		auto_free char *text = strndup((const char *)line.at, line.len);

		(void)json_array_append_new(rules, output_text(text ? text : ""));
	}
	tell_list(r, json_sprintf("\"%s\" gets no history, and leaves out:", s->copy.name),
		  left_out);
	tell_list(r,
		  json_sprintf("\"%s\" gets these ignore rules, which its members can read:",
			       s->copy.name),
		  rules);
	if (s->facts.has_colleagues)
		print("The other people in \"%s\" do not get the new folder.", s->name);
	if (s->copy.taken[0])
		print("The name or place %s is not free.", s->copy.taken);
	if (r->request->can_ask && s->survey.bytes >= LARGE_BYTES)
		tell("This copy is large. With --with-history, the whole folder is shared without "
		     "a "
		     "copy.");
}

static enum exits plan_copy(const struct round *r, struct subject *s, json_t *names)
{
	survey(s, SHARE_FOR_COPY);
	if (s->survey.problem[0])
		return client_fail(
			EXIT_FAILED,
			"nobody was invited: %s. Correct that, or share the whole folder "
			"and its history with --with-history.",
			s->survey.problem);
	if (s->copy_state == SHARE_NO_COPY) {
		enum exits x = share_copy_propose(&s->copy, names);

		if (!x)
			x = share_copy_check_space(&s->copy);
		if (x)
			return x;
		(void)json_array_append_new(names, json_string(s->copy.name));
	}
	describe_copy(r, s);
	return EXIT_DONE;
}

static bool needs_copying(const struct subject *s)
{
	return s->verdict == SHARE_COPY && s->copy_state != SHARE_FINISHED;
}

static bool takes_defaults(const struct round *r)
{
	return r->request->option == SHARE_CURRENT;
}

static enum exits plan_copies(const struct round *r)
{
	json_auto_t *names = json_array(), *places = json_string("");
	uint64_t files = 0, bytes = 0;

	EACH_OPEN (s, r) {
		const enum exits x = needs_copying(s) ? plan_copy(r, s, names) : EXIT_DONE;

		if (x)
			return x;
		if (!needs_copying(s) || s->copy_state == SHARE_UNFINISHED)
			continue;
		json_auto_t *place = output_text(s->copy.dir);

		wording_append(places, "%s%s", json_string_length(places) ? " and " : "",
			       json_string_value(place));
		files += s->survey.files;
		bytes += s->survey.bytes;
	}
	if (!json_array_size(names) || takes_defaults(r))
		return EXIT_DONE;
	if (confirm_or(true, "Share a copy of the current files (%s, %s) as %s, in %s?",
		       format_count(files, "file", "files").text, format_bytes(bytes).text,
		       json_array_size(names) > 1 ? "new folders" : "a new folder",
		       json_string_value(places)))
		return EXIT_DONE;
	return cancel();
}

/* ---- copying ---- */

/* Make or finish a copy.  What the plan prints must not end up in a piped invitation. */
static enum exits make_copy(const struct round *r, struct subject *s)
{
	const bool diverts = !r->request->can_ask && !output_is_json();
	auto_fd output = diverts ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3) : -1;

	(void)fflush(stdout);
	if (output >= 0)
		(void)dup2(STDERR_FILENO, STDOUT_FILENO);
	const enum exits x = s->copy_state == SHARE_UNFINISHED
				     ? share_copy_resume(&s->copy)
				     : share_copy_create(&s->copy, takes_defaults(r));

	(void)fflush(stdout);
	if (output >= 0)
		(void)dup2(output, STDOUT_FILENO);
	json_auto_t *folder = peek_folder(s->copy.name);
	struct share_record record = share_record_load(folder);
	const enum share_state state = record.state && strcmp(record.origin, s->origin) == 0
					       ? record.state
					       : SHARE_NO_COPY;

	share_record_fini(&record);
	if (state == SHARE_FINISHED) /* The plan has reported a later step that failed. */
		return EXIT_DONE;
	assert(x != EXIT_DONE || !folder);
	return client_fail(
		x && x != EXIT_PARTLY ? x : EXIT_FAILED, "nobody was invited%s",
		state == SHARE_UNFINISHED ? ". To finish the copy, repeat the invitation." : "");
}

/* Put the copy in the place of its original.  One that is not new is left for the next round. */
static void substitute(const struct round *r, struct subject *s)
{
	json_auto_t *folder = peek_folder(s->copy.name);
	const bool is_new = s->copy_state == SHARE_NO_COPY;
	const char *mount = field_text(folder, "mount");

	if (s->copy_state == SHARE_FINISHED)
		output_warn(
			"%s was copied to the folder \"%s\" before, so the invitation is for that",
			s->dir[0] ? s->dir : s->name, s->copy.name);
	(void)json_array_append_new(r->request->copies,
				    json_pack("{s:s, s:s, s:o}", "folder", s->copy.name, "mount",
					      mount, "original",
					      output_text(s->dir[0] ? s->dir : s->name)));
	(void)json_array_set_new(r->request->folders, (size_t)(s - r->subjects),
				 json_string(s->copy.name));
	release(s);
	s->is_settled = is_new;
	s->facts.is_copy = true;
}

static enum exits run_round(struct round *r, char *const *typed)
{
	enum exits x = EXIT_DONE;

	EACH_OPEN (s, r)
		if ((x = prepare(r, s, typed ? typed[s - r->subjects] : NULL)))
			return x;
	EACH_OPEN (s, r)
		if ((x = decide(r, s)))
			return x;
	EACH_OPEN (s, r)
		if ((x = announce(r, s)))
			return x;
	if ((x = ask_about_extras(r)) || (x = plan_copies(r)))
		return x;
	EACH_OPEN (s, r) {
		if (needs_copying(s) && (x = make_copy(r, s)))
			return x;
		if (s->verdict == SHARE_COPY)
			substitute(r, s);
		else
			s->is_settled = true;
	}
	return EXIT_DONE;
}

/* With --all, a copy is in the list already. */
static void remove_duplicates(json_t *names)
{
	for (size_t k = json_array_size(names); k-- > 1;)
		for (size_t earlier = 0; earlier < k; earlier++)
			if (json_equal(json_array_get(names, earlier), json_array_get(names, k)))
				(void)json_array_remove(names, k);
}

static bool is_open(const struct round *r)
{
	EACH_OPEN (s, r)
		return true;
	return false;
}

enum exits share_settle(struct share_request *request, const char *computer)
{
	const size_t count = json_array_size(request->folders);
	auto_free struct subject *subjects = calloc(count, sizeof(*subjects));
	enum exits x = EXIT_DONE;

	if (!subjects)
		return client_fail(EXIT_FAILED, "out of memory");
	struct round r = {.request = request,
			  .computer = computer,
			  .subjects = subjects,
			  .end = subjects + count};

	request->copies = json_array();
	for (char *const *typed = request->typed; !x && is_open(&r); typed = NULL) {
		json_auto_t *status = NULL;

		x = client_once(true, "status", json_pack("{s:b}", "quick", true), &status);
		r.folders = json_object_get(status, "folders");
		if (!x)
			x = run_round(&r, typed);
	}
	for (struct subject *s = r.subjects; s < r.end; s++)
		release(s);
	remove_duplicates(request->folders);
	return x;
}

void share_conclude(struct share_request *request)
{
	const json_t *copy;
	size_t i;

	json_array_foreach(request->copies, i, copy)
	{
		const char *mount = field_text(copy, "mount");

		output_warn(
			"the shared files are in %s. They do not sync with %s, which stays as it "
			"is.",
			mount[0] ? mount : field_text(copy, "folder"),
			field_text(copy, "original"));
	}
	if (json_array_size(request->copies))
		output_set("copies", json_incref(request->copies));
	json_decref(request->copies);
	request->copies = NULL;
}
