// SPDX-License-Identifier: MIT
/*
 * share.c - settle what an invitation gives away, before it is issued
 *
 * Everything is printed on standard error, because standard output may be the invitation.
 */
#include "cli/members/share/share.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/members/own_question.h"
#include "cli/members/share/guest_terms.h"
#include "cli/members/share/share_survey.h"
#include "cli/status/show_guests.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/fdio.h"
#include "os/field.h"
#include "replica/special/envfile.h"
#include <fcntl.h>
#include <strings.h>
#include <sys/stat.h>

#define OPTIONS_ADVICE                                                                             \
	"Add --guest to share only the current files, or --with-history to share the whole "       \
	"folder and its history."

struct subject { /* a folder or a directory that the user has named */
	bool is_settled;
	const char *name; /* of its folder */
	json_t *folder; /* in the status */
	char dir[PATHS_MAX]; /* "" if the folder is not mounted */
	struct share_facts facts;
	enum share_verdict verdict;
	struct share_survey survey;
	json_t *extras; /* lines of text, once they are examined */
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

/* Return true if the request is for the guest whose folder this is. */
static bool names_its_guest(const struct round *r, const struct subject *s)
{
	json_auto_t *share = guest_terms_find(field_text(s->folder, "id"));
	const char *person = r->request->terms.person;

	return person && strcasecmp(field_text(share, "guest"), person) == 0;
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
	if (s->facts.is_directory && !field_is(s->folder, "role", "admin"))
		return client_fail(EXIT_REFUSED,
				   "cannot invite to \"%s\": only an admin may do that. To see who "
				   "is one, run: peerfs devices",
				   s->name);
	/* The invitation itself fails, and says why. */
	s->is_settled = !field_is(s->folder, "role", "admin");
	s->facts.has_colleagues = field_flag(s->folder, "has_colleagues");
	s->facts.is_guest_folder = json_object_get(s->folder, "guest_of");
	s->facts.names_its_guest = s->facts.is_guest_folder && names_its_guest(r, s);
	return EXIT_DONE;
}

static void release(struct subject *s)
{
	share_survey_fini(&s->survey);
	json_decref(s->extras);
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

/* What cannot be examined counts as an extra. */
static void examine(struct subject *s)
{
	s->extras = json_array();
	add_past(s->extras, s->name);
	share_survey_take(s->folder, s->dir, &s->survey);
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
	case SHARE_REFUSE_GUEST_FOLDER:
		return client_fail(EXIT_REFUSED,
				   "nobody was invited: \"%s\" is the folder of one guest. For "
				   "another guest, name the directory in \"%s\". For a further "
				   "computer of this guest, add --for with the guest's name.",
				   s->name, field_text(s->folder, "guest_of"));
	case SHARE_REFUSE_OWN_GUEST:
		return client_fail(EXIT_USAGE, "nobody was invited: a guest is another person, and "
					       "neither your own computer nor a helper");
	case SHARE_WHOLE:
	case SHARE_GUEST:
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
	confirm_explain(
		"Yes makes a full member, which a permanent colleague needs. No makes a "
		"guest,\nwho works on the current files, and only while this computer is on.");
	const bool shares = confirm("Share these too?");

	if (!dialog_is_open() && confirm_has_ended())
		return cancel();
	EACH_OPEN (s, r)
		if (s->verdict == SHARE_ASK_EXTRAS)
			s->verdict = shares ? SHARE_WHOLE : SHARE_GUEST;
	return EXIT_DONE;
}

/* ---- guests ---- */

static struct guest_invitation invitation_of(const struct round *r, const struct subject *s)
{
	struct guest_invitation invitation = {.original = s->folder,
					      .path = s->dir[0] ? s->dir : s->name,
					      .bytes = s->survey.bytes,
					      .terms = r->request->terms};

	if (!invitation.terms.role)
		invitation.terms.role = "writer";
	return invitation;
}

static enum exits plan_guest(const struct round *r, struct subject *s)
{
	void (*print)(const char *, ...) = r->request->can_ask ? tell : output_warn;

	if (!s->extras)
		share_survey_take(s->folder, s->dir, &s->survey);
	const struct guest_invitation invitation = invitation_of(r, s);
	const bool is_reader = strcmp(invitation.terms.role, "reader") == 0;
	char size[2 * sizeof(struct phrase) + 16] = "";

	if (!is_reader && strcmp(invitation.terms.role, "writer") != 0)
		return client_fail(EXIT_USAGE,
				   "nobody was invited: a guest is a reader or a writer. To share "
				   "the whole folder and its history, add --with-history.");
	const enum exits x = guest_folder_check_space(&invitation);

	if (x)
		return x;
	if (!s->survey.problem[0])
		(void)snprintf(size, sizeof(size), " (%s, %s)",
			       format_count(s->survey.files, "file", "files").text,
			       format_bytes(s->survey.bytes).text);
	print("The guest gets the current files of %s%s, without their history, repositories, .env "
	      "files and ignored files. Later changes %s.",
	      invitation.path, size, is_reader ? "go only to the guest" : "cross both ways");
	return EXIT_DONE;
}

static enum exits plan_guests(const struct round *r)
{
	void (*print)(const char *, ...) = r->request->can_ask ? tell : output_warn;

	if (!count_verdicts(r, SHARE_GUEST))
		return EXIT_DONE;
	EACH_OPEN (s, r) {
		const enum exits x = s->verdict == SHARE_GUEST ? plan_guest(r, s) : EXIT_DONE;

		if (x)
			return x;
	}
	print("Nothing crosses while this computer is off. If you have one that stays on, such as "
	      "a "
	      "NAS, invite from there.");
	if (r->request->option == SHARE_AS_GUEST || confirm_or(true, "Invite a guest?"))
		return EXIT_DONE;
	return cancel();
}

/* Name the private paths of a share.  The exchange never sees those that peerfs ignores. */
static json_t *name_private_paths(const json_t *share, const char *dir)
{
	const json_t *exchange = json_object_get(share, "exchange");
	json_auto_t *answer = peek_daemon("ignored_paths", client_path(json_object(), "path", dir));
	const json_t *ignored = json_object_get(answer, "ignored");
	const size_t top = strlen(field_text(share, "path"));
	json_auto_t *paths = json_array();

	(void)json_array_extend(paths, json_object_get(exchange, "held"));
	for (size_t i = 0; i < json_array_size(ignored); i++) {
		const char *path = field_text(json_array_get(ignored, i), "path");
		const char *slash = strrchr(path, '/');
		/* The list may be cut off, and users look for their secrets in it. */
		const bool is_first = envfile_is_name(bytes_text(slash ? slash + 1 : path));

		if (strlen(path) > top)
			(void)json_array_insert_new(
				paths, is_first ? 0 : json_array_size(paths),
				json_pack("{s:o}", "path", output_text(path + top + (top > 0))));
	}
	json_auto_t *all = json_pack("{s:O}", "held", paths);

	field_set_number(all, "held_count",
			 field_number(exchange, "held_count") + field_number(answer, "count"));
	return show_guests_name_paths(all, "held");
}

/* Put a new guest's folder in the place of its original.  What is printed meanwhile must not end up
 * in a piped invitation. */
static enum exits add_guest(const struct round *r, const struct subject *s)
{
	void (*print)(const char *, ...) = r->request->can_ask ? tell : output_warn;
	const bool diverts = !r->request->can_ask && !output_is_json();
	auto_fd output = diverts ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3) : -1;
	const struct guest_invitation invitation = invitation_of(r, s);
	json_t *share = nullptr;

	(void)fflush(stdout);
	if (output >= 0)
		(void)dup2(STDERR_FILENO, STDOUT_FILENO);
	const enum exits x = guest_folder_create(&invitation, &share);

	(void)fflush(stdout);
	if (output >= 0)
		(void)dup2(output, STDOUT_FILENO);
	if (x)
		return client_fail(x == EXIT_PARTLY ? EXIT_FAILED : x, "nobody was invited");
	json_auto_t *held = name_private_paths(share, invitation.path);

	if (json_string_length(held))
		print("The guest does not get these: %s", json_string_value(held));
	if (!s->facts.is_directory)
		print("To make the guest a full member later, run: peerfs invite %s --to %s "
		      "--with-history",
		      output_quote(s->name),
		      invitation.terms.person ? output_quote(invitation.terms.person) : "DEVICE");
	(void)json_array_set(r->request->folders, (size_t)(s - r->subjects),
			     json_object_get(share, "guest_folder"));
	(void)json_array_append_new(r->request->guests, share);
	return EXIT_DONE;
}

static enum exits run_round(struct round *r)
{
	char *const *typed = r->request->typed;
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
	if ((x = ask_about_extras(r)) || (x = plan_guests(r)))
		return x;
	EACH_OPEN (s, r)
		if (s->verdict == SHARE_GUEST && (x = add_guest(r, s)))
			return x;
	return EXIT_DONE;
}

enum exits share_settle(struct share_request *request, const char *computer)
{
	const size_t count = json_array_size(request->folders);
	auto_free struct subject *subjects = calloc(count, sizeof(*subjects));
	json_auto_t *status = NULL;

	if (!subjects)
		return client_fail(EXIT_FAILED, "out of memory");
	enum exits x = client_once(true, "status", json_pack("{s:b}", "quick", true), &status);
	struct round r = {.request = request,
			  .computer = computer,
			  .folders = json_object_get(status, "folders"),
			  .subjects = subjects,
			  .end = subjects + count};

	request->guests = json_array();
	if (!x)
		x = run_round(&r);
	for (struct subject *s = r.subjects; s < r.end; s++)
		release(s);
	return x;
}

void share_conclude(struct share_request *request)
{
	json_auto_t *guests = request->guests;

	request->guests = nullptr;
	for (size_t i = json_array_size(guests); i-- > 0;) {
		const json_t *share = json_array_get(guests, i);

		if (guest_folder_conclude(share))
			(void)guest_terms_apply(field_text(share, "id"));
		else
			(void)json_array_remove(guests, i);
	}
	if (json_array_size(guests))
		output_set("guests", json_incref(guests));
}
