// SPDX-License-Identifier: MIT
/* invite.c - issue invitations */
#include "cli/members/invite/invite.h"
#include "base/format.h"
#include "base/values.h"
#include "cli/bucket/bucket_progress.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/members/full_copy.h"
#include "cli/members/invite/namesakes.h"
#include "cli/members/invite/own_folders.h"
#include "cli/members/invite/pair.h"
#include "cli/members/invite/person.h"
#include "cli/members/invite/until.h"
#include "cli/members/offering.h"
#include "cli/members/qr.h"
#include "cli/status/dht_notes.h"
#include "cli/status/firewall.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "codec/features.h"
#include "codec/pasted.h"
#include "config/conf.h"
#include "os/caller.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/nets.h"
#include <fcntl.h>
#include <poll.h>

/* Also for pairing: its invitation is used at once, but the other device's clock may be wrong. */
#define DEFAULT_SECONDS 86400
#define JOIN_WAIT_USEC (UINT64_C(20) * 1000 * 1000)
#define REFUSAL_WAIT_USEC (UINT64_C(4) * 1000 * 1000) /* A joiner may first ask its user. */
#define JOIN_POLL_MS 50
#define COUNT_TEXT_MAX 24
#define NAMES_TEXT_MAX (OFFERS_MAX * (CONF_FOLDER_NAME_MAX + 4))
#define SEE_MEMBERS ". To see the members, run: peerfs devices"

struct terms {
	json_t *folders;
	enum role role;
	bool is_role_chosen;
	uint64_t seconds, uses;
	int64_t until_ms; /* or 0 */
	const json_t *before; /* for a pairing: the first folder's status when it began */
	const char *person; /* or NULL */
	enum own_verdict owner;
	json_t *choice; /* from own_folders_propose(), or NULL */
	/* The rest is for a pairing. */
	bool is_unnamed; /* the choice is for the invitation, and not for later offers */
	const json_t *members_before;
};

static struct offers issued; /* in the order of the folders */
static bool is_foreign; /* The pairing's device is another person's. */

static const char *name_at(const json_t *folders, size_t index)
{
	return json_string_value(json_array_get(folders, index));
}

/* Return the names in quotes, separated by commas.  The next call overwrites the text. */
static const char *quote_names(const json_t *folders)
{
	static char text[NAMES_TEXT_MAX];

	assert(json_array_size(folders) <= OFFERS_MAX);
	text[0] = '\0';
	for (size_t k = 0; k < json_array_size(folders); k++)
		(void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s\"%s\"",
			       k ? ", " : "", name_at(folders, k));
	return text;
}

static enum exits add_administered(json_t *names)
{
	json_auto_t *status = NULL;
	enum exits x = client_once(true, "status", json_pack("{s:b}", "quick", true), &status);
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "unopened"), i, folder)
	{
		x = client_fail(EXIT_PARTLY, "skipped a folder: %s", field_text(folder, "text"));
	}
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		if (field_is(folder, "role", "admin") &&
		    !field_flag(json_object_get(folder, "bucket"), "read_only"))
			(void)json_array_append(names, json_object_get(folder, "name"));
		else
			output_warn("skipped \"%s\": this computer is not its admin",
				    field_text(folder, "name"));
	}
	if (x == EXIT_PARTLY && !json_array_size(names))
		return EXIT_FAILED;
	return x || json_array_size(names)
		       ? x
		       : client_fail(EXIT_REFUSED, "this computer is not an admin of any folder");
}

enum exits invite_select(char *const *names, int count, json_t **ret)
{
	*ret = json_array();
	const enum exits x = count ? EXIT_DONE : add_administered(*ret);

	for (int i = 0; i < count && i <= OFFERS_MAX; i++) {
		for (int k = 0; k < i; k++)
			if (strcmp(names[i], names[k]) == 0)
				return client_fail(EXIT_USAGE, "\"%s\" is given twice", names[i]);
		(void)json_array_append_new(*ret, json_string(names[i]));
	}
	if (json_array_size(*ret) > OFFERS_MAX)
		return client_fail(EXIT_USAGE, "too many folders: the limit is %d at a time",
				   OFFERS_MAX);
	return x;
}

enum own_verdict invite_ask_for_owner(bool by_code)
{
	confirm_explain(
		by_code ? "Your own computer gets your folders, and becomes an admin, so it can\n"
			  "take over if this one is lost. For any other, you choose the folders."
			: "Your own computer is invited to your other folders too, including later "
			  "ones.");
	return own_question_ask("it");
}

enum exits invite_confirm_each(json_t *folders, const char *recipient)
{
	for (size_t k = 0; k < json_array_size(folders);) {
		if (confirm("Share \"%s\" with %s?", name_at(folders, k), recipient))
			k++;
		else
			(void)json_array_remove(folders, k);
	}
	if (!json_array_size(folders))
		return client_fail(EXIT_FAILED, "nobody was invited: no folder was chosen");
	return EXIT_DONE;
}

enum exits invite_ask_for_folders(bool by_code, enum own_verdict *owner, json_t **ret)
{
	const enum exits x = invite_select(NULL, 0, ret);

	if (x && x != EXIT_PARTLY)
		return x;
	if (*owner == OWN_ASK)
		*owner = invite_ask_for_owner(by_code);
	if (*owner == OWN_YES)
		return x;
	const enum exits chosen = invite_confirm_each(*ret, "it");

	return chosen ? chosen : x;
}

static enum exits parse_expiry(const char *text, uint64_t *ret_seconds)
{
	const char *why = "it must be from 1 second to 100 years";
	uint64_t ms = 0;

	if (!values_duration(text, VALUES_NO_UNIT, &ms, &why) || ms < VALUES_SECOND ||
	    ms > 36500 * VALUES_DAY)
		return client_fail(EXIT_USAGE, "invalid --expires \"%s\": %s", text, why);
	*ret_seconds = ms / VALUES_SECOND;
	return EXIT_DONE;
}

static enum exits parse_terms(const struct inviting *options, struct terms *ret)
{
	*ret = (struct terms){.folders = options->folders,
			      .role = ROLE_WRITER,
			      .is_role_chosen = options->role != NULL,
			      .seconds = DEFAULT_SECONDS,
			      .uses = 1,
			      .until_ms = options->until_ms,
			      .person = options->person,
			      .owner = options->owner};
	if (options->person && person_check_name(options->person))
		return EXIT_USAGE;
	if (options->role && (!role_parse(options->role, &ret->role) || ret->role == ROLE_NONE))
		return client_fail(EXIT_USAGE,
				   "invalid role \"%s\": use reader, writer, admin or helper",
				   options->role);
	if (ret->role == ROLE_ADMIN && ret->until_ms)
		return client_fail(EXIT_USAGE,
				   "cannot set a date for an admin: it could remove the "
				   "date itself. Invite a writer or a reader.");
	if (options->uses && (!values_count(options->uses, &ret->uses, NULL) || !ret->uses ||
			      ret->uses > MEMBERS_MAX))
		return client_fail(EXIT_USAGE, "invalid --uses \"%s\": use a number from 1 to %d",
				   options->uses, MEMBERS_MAX);
	if (options->expires && parse_expiry(options->expires, &ret->seconds))
		return EXIT_USAGE;
	if (ret->until_ms) /* The invitation ends with the access. */
		ret->seconds = MIN(ret->seconds,
				   (uint64_t)MAX(ret->until_ms - clock_wall_ms(), 0) / 1000 + 1);
	return EXIT_DONE;
}

/* Issue the invitation for the next folder. */
static enum exits issue(const struct terms *t, enum role role, bool is_for_pairing)
{
	const char *method = t->person ? "invite_for" : "invite";
	json_auto_t *answer = NULL;
	const enum exits x = client_once(
		true, t->until_ms ? "invite_until" : method,
		json_pack("{s:s, s:s, s:I, s:I, s:s*, s:b, s:I}", "name",
			  name_at(t->folders, issued.count), "role", role_text(role), "seconds",
			  (json_int_t)t->seconds, "uses", (json_int_t)t->uses, "person", t->person,
			  "local", is_for_pairing, "until_ms", (json_int_t)t->until_ms),
		&answer);

	if (x)
		return x;
	(void)snprintf(issued.at[issued.count++].invitation, INVITATION_TEXT_MAX, "%s",
		       field_text(answer, "invitation"));
	return EXIT_DONE;
}

/* Cancel the unused invitations from position first on, and forget all.  Returns how many of them
 * are known to have been used. */
static size_t cancel_unused(const struct terms *t, size_t first, bool names_each)
{
	size_t used = 0;

	for (size_t k = first; k < issued.count; k++) {
		const char *folder = name_at(t->folders, k);
		json_auto_t *answer = peek_daemon("uninvite_one",
						  json_pack("{s:s, s:s}", "name", folder,
							    "invitation", issued.at[k].invitation));

		if (!answer)
			output_warn("the running daemon cannot cancel a single invitation. If it "
				    "was not used, run: peerfs invite %s --revoke",
				    folder);
		else if (!field_number(answer, "revoked"))
			used++;
		else if (names_each)
			output_warn("cancelled the unused invitation to \"%s\"", folder);
	}
	explicit_bzero(&issued, sizeof(issued));
	return used;
}

static void describe(const char *name, struct offer *ret)
{
	json_auto_t *survey = peek_daemon("survey", json_pack("{s:s}", "path", name));
	struct located folder;
	const char *slash = locate_by_name(name, &folder) ? strrchr(folder.dir, '/') : NULL;

	memset(ret->place, 0, sizeof(ret->place));
	ret->size = full_copy_size(survey);
	ret->has_size = field_flag(survey, "whole");
	if (slash && strlen(slash) <= sizeof(ret->place))
		memcpy(ret->place, slash + 1, strlen(slash));
}

/* Issue the invitations as one line, so that they can be pasted into a command.  With a count,
 * "join" notices if some are missing.  JSON has none, because scripts split it at the spaces. */
static enum exits issue_line(const struct terms *terms, bool with_count, char *line)
{
	const size_t count = json_array_size(terms->folders);
	const bool is_own = terms->owner == OWN_YES;
	const bool has_hints = with_count && (count > 1 || is_own) && terms->role != ROLE_HELPER;
	json_auto_t *offered = own_folders_chosen(terms->choice);
	char suffix[COUNT_TEXT_MAX] = "";
	enum exits x = EXIT_DONE;

	if (with_count && count > 1)
		(void)snprintf(suffix, sizeof(suffix), "%c%zu", PASTED_COUNT_MARK, count);
	for (size_t k = 0; has_hints && k < count; k++)
		describe(name_at(terms->folders, k), &issued.at[k]);
	for (size_t k = 0; !x && k < count; k++) {
		x = issue(terms, terms->role, false);
		line = stpcpy(stpcpy(line, k ? " " : ""), issued.at[k].invitation);
		line = stpcpy(line, suffix);
		if (has_hints && count > 1 && k == 0)
			line = pasted_print_hints(issued.at, count, line);
		if (!x && is_own)
			offering_note_own_joiner(issued.at[k].invitation, k ? NULL : offered);
		else if (!x && terms->owner == OWN_NO)
			offering_note_foreign_joiner(issued.at[k].invitation);
	}
	if (is_own)
		line = stpcpy(line, PASTED_OWN_MARK);
	if (has_hints && count == 1)
		(void)pasted_print_hints(issued.at, count, line);
	return x;
}

static enum exits issue_to_file(const struct terms *terms, const char *path, char *text)
{
	const bool as_root = client_is_roots(path);

	caller_use_rights(as_root);
	/* An existing file may be readable by others. */
	auto_fd fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	caller_use_rights(false);
	if (fd < 0)
		return client_fail(EXIT_FAILED, "cannot create %s: %s. Name a new file.", path,
				   strerror(errno));
	enum exits x = issue_line(terms, true, text);

	if (!x && (dprintf(fd, "%s\n", text) < 0 || fsync(fd) < 0))
		x = client_fail(EXIT_FAILED, "cannot write %s: %s", path, strerror(errno));
	if (!x) {
		output_set_text("file", path);
		return EXIT_DONE;
	}
	caller_use_rights(as_root);
	(void)unlink(path);
	caller_use_rights(false);
	return x;
}

static enum exits issue_to_output(const struct terms *terms, char *text)
{
	const enum exits x = issue_line(terms, !output_is_json(), text);

	if (x)
		return x;
	if (output_is_json())
		output_set_text("invitation", text);
	else if (!dialog_is_open())
		(void)puts(text);
	else if (!dialog_show_invitation(text, terms->folders))
		return client_fail(EXIT_FAILED, "cannot show the invitation on the page");
	return EXIT_DONE;
}

/* Warn if a device on another network has no way to use an invitation. */
static void warn_if_local(const char *text)
{
	char address[WIRE_ADDR_MAX], peers[CONF_TEXT] = "", why[CONF_WHY];
	struct invitation i;
	static struct paths p; /* too large for the stack */

	if (invitation_parse(text, &i))
		return;
	explicit_bzero(i.secret, sizeof(i.secret));
	/* Loopback comes last in a list, so a list that starts with it is meant for one machine. */
	if (strncmp(i.addr, "127.", 4) == 0 || nets_first_public(i.addr, address, sizeof(address)))
		return;
	if (!paths_find(&p, why, sizeof(why)) &&
	    !conf_get(p.config, "device.peers", peers, sizeof(peers), why, sizeof(why)) &&
	    nets_first_public(peers, address, sizeof(address)))
		return; /* the daemon dials that address, where the joiner may be */
	json_auto_t *status = peek_daemon("dht", NULL);
	const json_t *dht = json_object_get(status, "dht");

	if (dht_notes_is_running(dht)) {
		output_warn(
			"on another network, this invitation works while this computer is running. "
			"The other computer must first run: peerfs config set device.dht yes");
		return;
	}
	if (confirm_is_typed()) { /* The other computer is usually here, so this is no warning. */
		confirm_explain(
			"It works on this network. For other networks, see: peerfs help invite");
		return;
	}
	output_warn("this invitation works only on the local network, because this computer has no "
		    "public address and no helper. For other networks, both computers can use the "
		    "BitTorrent DHT; see: peerfs help invite");
}

static void replace_names(json_t *folders, const json_t *choice)
{
	json_auto_t *chosen = own_folders_chosen(choice);

	(void)json_array_clear(folders);
	(void)json_array_extend(folders, chosen);
}

/* Keep only the folders that the user's own computer gets by default.  Returns false if there are
 * none. */
static bool keep_proposed(json_t *folders)
{
	json_auto_t *choice = own_folders_propose(NULL);

	replace_names(folders, choice);
	return json_array_size(folders) > 0;
}

/* Return the other folders that a printed invitation's joiner is to be offered, or NULL. */
static json_t *choose_others(const struct inviting *options)
{
	if (options->owner != OWN_YES || options->is_unnamed || !confirm_is_typed())
		return NULL;
	if (!options->out && audience_is_piped())
		return NULL;
	json_auto_t *choice = own_folders_propose(options->folders);
	json_auto_t *names = own_folders_chosen(choice);

	if (json_array_size(names) && confirm_or(true, "Also invite it to %s?", quote_names(names)))
		return json_incref(choice);
	return NULL;
}

/* "revoke --person" finds only the computers that have a label. */
static bool lacks_label(const struct terms *t)
{
	if (t->person)
		return false;
	if (t->role == ROLE_HELPER) /* A rented server belongs to no person. */
		return false;
	if (dialog_is_open()) /* The advice is a command. */
		return false;
	return confirm_is_typed();
}

enum exits invite_check(const struct inviting *options, bool is_printed)
{
	struct terms terms;
	enum exits x = parse_terms(options, &terms);

	if (x || !is_printed)
		return x;
	if (terms.role == ROLE_ADMIN)
		return client_fail(EXIT_USAGE,
				   "cannot print an invitation for an admin: anybody who saw it "
				   "could take over the folder. Invite with a code, or invite a "
				   "writer and then run: peerfs role DEVICE admin");
	return EXIT_DONE;
}

enum exits invite_issue(const struct inviting *options)
{
	static char text[OFFERS_MAX * (INVITATION_TEXT_MAX + COUNT_TEXT_MAX + PASTED_HINT_MAX) +
			 sizeof(PASTED_OWN_MARK)];
	const bool draws = options->qr && !output_is_json();
	struct terms terms;
	enum exits x = parse_terms(options, &terms);

	if (x)
		return x;
	assert(terms.role != ROLE_ADMIN); /* invite_check() */
	if (options->is_unnamed && !keep_proposed(terms.folders))
		return client_fail(EXIT_USAGE, "cannot choose the folders: each has other people. "
					       "Name those that the computer is to get.");
	if (options->owner == OWN_YES && (options->out || !audience_is_piped()))
		own_question_ask_same_person(NULL, false);
	json_auto_t *others = choose_others(options);

	terms.choice = others;
	x = options->out ? issue_to_file(&terms, options->out, text)
			 : issue_to_output(&terms, text);
	if (x)
		(void)cancel_unused(&terms, 0, true);
	for (size_t k = 0; !x && draws && k < issued.count; k++)
		x = qr_draw(issued.at[k].invitation);
	if (!x)
		warn_if_local(issued.at[0].invitation);
	explicit_bzero(&issued, sizeof(issued));
	explicit_bzero(text, sizeof(text));
	if (x)
		return x;
	if (options->is_all || options->is_unnamed || !dialog_is_open())
		output_warn("this invitation is for %s, as %s", quote_names(terms.folders),
			    wording_role(role_text(terms.role)));
	if (terms.owner == OWN_NO && lacks_label(&terms))
		output_warn("after it has joined, record whose computer it is: peerfs label DEVICE "
			    "PERSON");
	until_announce(terms.folders, terms.until_ms);
	firewall_warn();
	output_set_text("role", role_text(terms.role));
	output_set("uses", json_integer((json_int_t)terms.uses));
	output_set("valid_seconds", json_integer((json_int_t)terms.seconds));
	return EXIT_DONE;
}

/* Wait until a device has joined or was refused for its version.  Returns true if it was refused.
 */
static bool await_refusal(const struct terms *t, const char *device, uint64_t wait_usec)
{
	const uint64_t until = clock_usec() + wait_usec;
	bool refused = false, joined = false;
	json_t *now;

	while (!refused && !joined && clock_usec() < until) {
		if (client_once(false, "folder", json_pack("{s:s}", "name", name_at(t->folders, 0)),
				&now))
			return false;
		refused = field_number(now, "refusals") > field_number(t->before, "refusals") &&
			  field_is(now, "refused_device", device);
		joined = field_number(now, "members") > field_number(t->before, "members");
		json_decref(now);
		(void)poll(NULL, 0, JOIN_POLL_MS);
	}
	return refused;
}

/* Return true if one of the folders has refused a device for its version. */
static bool was_refused(const struct terms *t, const char *device)
{
	for (size_t k = 0; k < json_array_size(t->folders); k++) {
		json_auto_t *folder = NULL;

		if (client_once(false, "folder", json_pack("{s:s}", "name", name_at(t->folders, k)),
				&folder))
			return false;
		if (field_is(folder, "refused_device", device))
			return true;
	}
	return false;
}

/* Only the join itself shows the device's version. */
static enum exits report_result(const struct terms *t, const char *device, bool took_list)
{
	const size_t offered = issued.count, used = cancel_unused(t, took_list ? 0 : 1, !took_list);

	if (took_list ? !used && was_refused(t, device)
		      : await_refusal(t, device, REFUSAL_WAIT_USEC))
		return client_fail(EXIT_VERSION,
				   "\"%s\" cannot join: it " FEATURES_TOO_OLD
				   ". Upgrade peerfs on that computer, and invite it again.",
				   device);
	if (took_list) {
		const char *advice = dialog_advice(SEE_MEMBERS);

		if (used == offered)
			output_say("\"%s\" has joined %s%s", device,
				   format_count(used, "folder", "folders").text, advice);
		else
			output_say("\"%s\" has joined %s. It declined or already had %zu more%s",
				   device, format_count(used, "folder", "folders").text,
				   offered - used, advice);
		return EXIT_DONE;
	}
	output_say("\"%s\" is joining%s", device, dialog_advice(SEE_MEMBERS));
	return EXIT_DONE;
}

static enum exits report_joining(const void *terms, const char *device, bool took_list)
{
	const struct terms *t = terms;
	const enum exits x = report_result(t, device, took_list);

	if (!x && is_foreign && lacks_label(t))
		output_say("To record whose computer it is, run: peerfs label %s PERSON",
			   output_quote(device));
	if (x || !namesakes_exist(t->members_before, device))
		return x;
	if (took_list || !await_refusal(t, device, JOIN_WAIT_USEC))
		namesakes_mention(t->members_before, device);
	return EXIT_DONE;
}

static bool choose_folders(struct pair_offer *o, const char *line, FILE *screen)
{
	const struct terms *t = o->arg;

	if (line && !own_folders_toggle(t->choice, line))
		return false;
	if (!t->is_unnamed) {
		(void)fputs("Your other folders:\n", screen);
		own_folders_show(t->choice, "shared with it", screen);
		return true;
	}
	own_folders_show(t->choice, "included", screen);
	replace_names(t->folders, t->choice);
	o->quoted = quote_names(t->folders);
	o->count = json_array_size(t->folders);
	return true;
}

static enum exits issue_for_pairing(const void *terms, bool is_own, char ret[INVITATION_TEXT_MAX])
{
	const struct terms *t = terms;
	struct offer *next = &issued.at[issued.count];
	json_auto_t *offered = t->is_unnamed || issued.count ? NULL : own_folders_chosen(t->choice);

	if (t->is_unnamed) /* Only now are the folders known. */
		describe(name_at(t->folders, issued.count), next);
	const enum exits x = issue(t, is_own && !t->is_role_chosen ? ROLE_ADMIN : t->role, true);

	is_foreign = !is_own && t->owner != OWN_NOTHING;
	if (!x && is_own)
		offering_note_own_joiner(next->invitation, offered);
	else if (!x && is_foreign)
		offering_note_foreign_joiner(next->invitation);
	memcpy(ret, issued.at[0].invitation, INVITATION_TEXT_MAX);
	return x;
}

/* Check that this device may invite to a folder.  The caller releases its status, *ret. */
static enum exits check_folder(const char *name, json_t **ret)
{
	const enum exits x = client_once(true, "folder", json_pack("{s:s}", "name", name), ret);

	if (x)
		return x;
	if (field_flag(bucket_progress_add(*ret, name), "read_only"))
		return client_fail(EXIT_REFUSED,
				   "cannot invite to \"%s\": it was recovered with --read-only",
				   name);
	if (!field_is(*ret, "role", role_text(ROLE_ADMIN)))
		return client_fail(EXIT_REFUSED,
				   "cannot invite to \"%s\": only an admin may do that. To see who "
				   "is one, run: peerfs devices",
				   name);
	return EXIT_DONE;
}

static void make_hint(const struct terms *t, struct pairing_hint *ret)
{
	json_auto_t *status = peek_status();

	*ret = (struct pairing_hint){0};
	(void)snprintf(ret->inviter, sizeof(ret->inviter), "%s", field_text(status, "name"));
	if (t->role != ROLE_HELPER)
		describe(name_at(t->folders, 0), &ret->folder);
}

/* Return the choice of folders for the user's own computer, or NULL.  The page has its own, and a
 * script gets only the folders that it asks for. */
static json_t *propose_folders(const struct inviting *options)
{
	if (!confirm_is_typed() || dialog_is_open() || options->role)
		return NULL;
	json_auto_t *choice = own_folders_propose(options->is_unnamed ? NULL : options->folders);

	return json_array_size(choice) ? json_incref(choice) : NULL;
}

enum exits invite_pair(const struct inviting *options)
{
	static char words[NAMES_TEXT_MAX];
	const bool is_list = options->is_all || json_array_size(options->folders) > 1;
	json_auto_t *first = NULL, *choice = propose_folders(options);
	struct terms terms;
	enum exits x = parse_terms(options, &terms);

	terms.choice = choice;
	terms.is_unnamed = choice && options->is_unnamed;
	for (size_t k = 0; !x && k < json_array_size(terms.folders); k++) {
		const char *name = name_at(terms.folders, k);
		json_auto_t *other = NULL;

		x = check_folder(name, k ? &other : &first);
		if (!x && is_list && !terms.is_unnamed && terms.role != ROLE_HELPER)
			describe(name, &issued.at[k]);
		(void)snprintf(words + strlen(words), sizeof(words) - strlen(words), "%s%s",
			       k ? " " : "", name);
	}
	if (x)
		return x;
	json_auto_t *members = namesakes_list_members();
	struct pairing_hint hint;

	until_announce(terms.folders, terms.until_ms);
	make_hint(&terms, &hint);
	terms.before = first;
	terms.members_before = members;
	x = pair_invite(&(struct pair_offer){.folder = words,
					     .role = role_text(terms.role),
					     .quoted = quote_names(terms.folders),
					     .count = json_array_size(terms.folders),
					     .offers = is_list ? &issued : NULL,
					     .hint = &hint,
					     .asks_owner = options->owner == OWN_ASK,
					     .keeps_role = terms.is_role_chosen,
					     .asks_once = !options->role && options->is_implied &&
							  options->owner == OWN_ASK &&
							  confirm_is_typed(),
					     .is_own = options->owner == OWN_YES,
					     .choose = choice ? choose_folders : NULL,
					     .make = issue_for_pairing,
					     .joining = report_joining,
					     .arg = &terms});
	(void)cancel_unused(&terms, 0, true); /* none are left after report_joining() */
	pair_restore_signals();
	return x;
}
