// SPDX-License-Identifier: MIT
/*
 * guest_retire.c - see guest_retire.h
 *
 * I1  The folder is removed only after a round that began when the guest could no longer write.
 * I2  Work that has not crossed is given up only by --force, or by a yes.
 * I3  The guest's private files are named first.  He keeps them, so they stop only a retirement
 *     that nobody watches.
 * I4  Other members may have work of the guest that this computer lacks (guests_is_awaited()).  A
 *     retirement that nobody watches waits for them.  The exchange starts it again when the share's
 *     list of them changes.
 * I5  A share that was not retiring before the command is not retiring while a question is open.
 *     Otherwise the exchange would finish the retirement after Ctrl-C.
 * I6  Each of the guest's computers that can write answers during the command, or is given up as
 *     in I2.  A session is no answer, because it outlasts a dead connection.
 * I7  A retirement that nobody watches retires each of the guest's computers once that has sent
 *     its work.  Whatever else it waits for delays only the removal of the folder.
 */
#include "cli/members/share/guest_retire.h"
#include "cli/client/catch_up.h"
#include "cli/client/client.h"
#include "cli/client/exchange_client.h"
#include "cli/client/mount_state.h"
#include "cli/client/peek.h"
#include "cli/companions/supervisor.h"
#include "cli/members/leave/last_copies.h"
#include "cli/members/share/guest_folder.h"
#include "cli/members/share/guest_notice.h"
#include "cli/members/share/guest_terms.h"
#include "cli/status/show_guests.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/field.h"

enum witness { WITNESS_NONE, WITNESS_SCRIPT, WITNESS_PERSON };

struct retirement {
	json_t *share;
	json_t *computers; /* the guest's */
	json_t *settled; /* an object with the ids of those that have answered, or are given up */
	enum witness witness;
	json_t *named; /* the lines about what has not crossed that the user has accepted */
	bool is_drained; /* No member can have work of the guest that this computer lacks. */
	bool has_silent_computer;
	bool is_provisional; /* This command has made the share retiring, and can take that back. */
};

static enum exits cancel(void)
{
	return client_fail(EXIT_FAILED, "cancelled; the guest's folder was not removed");
}

static enum exits set_retiring(const struct retirement *r, bool is_retiring)
{
	return guest_terms_set(r->share, json_pack("{s:b}", "retiring", is_retiring));
}

/* Ask whether to go on with a share that is retiring (I5). */
static enum exits ask_to_continue(const struct retirement *r, const char *question)
{
	const enum exits x = r->is_provisional ? set_retiring(r, false) : EXIT_DONE;

	if (x)
		return x;
	if (!confirm("%s", question))
		return cancel();
	return r->is_provisional ? set_retiring(r, true) : EXIT_DONE;
}

/* Return new lines about what has not crossed from the guest. */
static json_t *list_remains(const json_t *share, bool *ret_has_work)
{
	const json_t *exchange = json_object_get(share, "exchange");
	json_auto_t *pause = show_guests_explain_pause(share);
	json_auto_t *stuck = show_guests_name_paths(exchange, "stuck");
	json_auto_t *held = show_guests_name_paths(exchange, "his_held");
	json_t *lines = json_array();

	if (pause)
		(void)json_array_append_new(
			lines, json_sprintf("the guest's latest changes have not crossed. %s",
					    json_string_value(pause)));
	if (field_number(exchange, "stuck_count"))
		(void)json_array_append_new(lines, json_sprintf("these paths have not crossed: %s",
								json_string_value(stuck)));
	*ret_has_work = pause || field_number(exchange, "stuck_count");
	if (field_number(exchange, "his_held_count"))
		(void)json_array_append_new(
			lines, json_sprintf("these files of the guest stayed on his side: %s",
					    json_string_value(held)));
	return lines;
}

static void print_lines(const json_t *lines)
{
	for (size_t i = 0; i < json_array_size(lines); i++)
		output_warn("%s", json_string_value(json_array_get(lines, i)));
}

/* Wait for a round, name what has not crossed, and decide whether to go on. */
static enum exits bring_in(struct retirement *r)
{
	json_t *exchange = nullptr;
	bool has_work = false;
	const enum exits x = exchange_client_await(field_text(r->share, "id"), &exchange);

	if (x)
		return x;
	field_set(r->share, "exchange", exchange);
	json_auto_t *lines = list_remains(r->share, &has_work);

	if (!json_array_size(lines) || json_equal(lines, json_array_get(r->named, 0)))
		return EXIT_DONE;
	print_lines(lines);
	(void)json_array_insert(r->named, 0, lines);
	if (r->witness == WITNESS_PERSON)
		return ask_to_continue(r, "Remove the guest's folder without these?");
	if (r->witness == WITNESS_SCRIPT && !has_work) /* I3 */
		return EXIT_DONE;
	return client_fail(EXIT_LAST_COPY, /* I2 */
			   "the guest's folder was not removed. Adding --force gives that work up. "
			   "To copy it out first, run: peerfs mount %s DIR",
			   output_quote(field_text(r->share, "guest_folder")));
}

/* Fetch what only the guest's computers have, and decide whether to go on without those that do not
 * answer (I6). */
static enum exits hear_guest(struct retirement *r)
{
	bool is_any_silent = false;

	for (size_t i = 0; i < json_array_size(r->computers); i++) {
		const json_t *computer = json_array_get(r->computers, i);
		const char *device = field_text(computer, "device");

		if (field_flag(r->settled, device))
			continue;
		field_set_flag(r->settled, device, true);
		if (last_copies_hear(device, field_text(computer, "folder")))
			continue;
		if (field_is(computer, "role", "reader"))
			continue;
		output_warn("%s has not answered, and may have changes that it has not sent",
			    wording_member(computer));
		is_any_silent = true;
	}
	if (!is_any_silent)
		return EXIT_DONE;
	r->has_silent_computer = true;
	if (r->witness == WITNESS_PERSON)
		return ask_to_continue(r, "Retire the guest anyway?");
	/* An admin has said yes on another computer. */
	if (field_flag(r->share, "gives_up_unsent"))
		return EXIT_DONE;
	return client_fail(
		EXIT_LAST_COPY,
		"the guest was not retired. Try again when the guest is connected, or on "
		"a terminal. Adding --force gives up all work that has not crossed.");
}

/* Get the changes of the connected members, and decide whether to go on without the others (I4). */
static enum exits check_awaited(struct retirement *r, const struct paths *paths)
{
	bool is_any_awaited = false;
	struct ctl c;
	enum exits x = client_connect(paths, false, &c);

	if (x)
		return x;
	x = catch_up_after_join(&c, field_text(r->share, "guest_folder"));
	ctl_close(&c);
	if (x)
		return x;
	json_auto_t *share = guest_terms_find(field_text(r->share, "id"));
	json_auto_t *computers = guest_terms_computers(r->share, false);
	const json_t *awaited = json_object_get(share, "awaited");

	if (!awaited)
		return client_fail(EXIT_FAILED, "the guest's folder was not removed, because the "
						"share has changed meanwhile. Run: peerfs status");
	r->is_drained = json_array_size(awaited) == 0;
	(void)json_array_clear(r->computers); /* Another member may have admitted one. */
	(void)json_array_extend(r->computers, computers);
	for (size_t i = 0; i < json_array_size(awaited); i++) {
		const json_t *member = json_array_get(awaited, i);
		const bool is_connected = field_flag(member, "connected");

		if (field_flag(member, "guest") && !is_connected)
			continue; /* hear_guest() decides. */
		output_warn("%s %s, and may have work of the guest that this computer lacks",
			    field_text(member, "name"),
			    is_connected ? "is still sending changes" : "is not connected");
		is_any_awaited = true;
	}
	if (!is_any_awaited)
		return EXIT_DONE;
	if (r->witness == WITNESS_PERSON)
		return ask_to_continue(r, "Remove the guest's folder without that work?");
	return client_fail(EXIT_LAST_COPY, /* I2 */
			   "the guest's folder was not removed. Try again later. Adding --force "
			   "gives that work up.");
}

static enum exits retire_computer(const json_t *computer, bool is_fetched)
{
	return guest_terms_call(
		"retire", computer,
		json_pack("{s:b, s:I}", "fetched", is_fetched, "ticket", last_copies_ticket()));
}

/* Retire the guest's computers, after fetching what they have saved since hear_guest(). */
static enum exits retire_computers(const struct retirement *r)
{
	enum exits x = EXIT_DONE;

	for (size_t i = 0; !x && i < json_array_size(r->computers); i++) {
		const json_t *computer = json_array_get(r->computers, i);
		bool has_begun = false;

		x = last_copies_fetch(field_text(computer, "device"),
				      field_text(computer, "folder"), &has_begun);
		if (!x)
			x = retire_computer(computer, has_begun);
	}
	return x;
}

/* Bring in everything, and end the guest's access.  An early refusal leaves the share as it was. */
static enum exits drain(struct retirement *r)
{
	static struct paths paths; /* too large for the stack */
	json_auto_t *his = peek_folder(field_text(r->share, "guest_folder"));
	enum exits x = client_paths(&paths);

	if (!x && field_is(his, "role", "admin")) /* Only an admin can ask, or retire. */
		x = hear_guest(r);
	r->is_provisional = !field_is(r->share, "state", "retiring");
	if (!x && r->is_provisional)
		x = set_retiring(r, true);
	if (x)
		return x;
	supervisor_wake(&paths);
	if (r->witness != WITNESS_NONE) /* I7 */
		x = bring_in(r);
	if (!x)
		x = check_awaited(r, &paths);
	if (!x) /* That may have found a further computer. */
		x = hear_guest(r);
	if (!x)
		x = retire_computers(r);
	if (x && r->is_provisional)
		(void)set_retiring(r, false);
	r->is_provisional = false;
	return x ? x : bring_in(r); /* I1 */
}

/* Retire those of the guest's computers that answer, although the others are awaited (I7).  Fails
 * if a connected one remains. */
static enum exits retire_answering(const json_t *share)
{
	json_auto_t *computers = guest_terms_computers(share, false);
	enum exits failure = EXIT_DONE;

	for (size_t i = 0; i < json_array_size(computers); i++) {
		const json_t *computer = json_array_get(computers, i);

		if (!wording_is_reachable(computer))
			continue;
		const bool has_answered = last_copies_hear(field_text(computer, "device"),
							   field_text(computer, "folder"));
		const enum exits x = has_answered ? retire_computer(computer, true) : EXIT_TIME;

		failure = x ? x : failure;
	}
	return failure;
}

static enum exits retire_here(const char *id, bool force, enum witness witness)
{
	auto_lock lock = guest_terms_lock("retire");
	json_auto_t *share = guest_terms_find(id), *named = json_array();
	json_auto_t *settled = json_object();
	bool has_work = false;

	if (!guest_terms_is_exchanged_here(share)) /* Another command has been faster. */
		return EXIT_DONE;
	if (witness == WITNESS_NONE && !field_is(share, "state", "retiring"))
		return EXIT_DONE;
	if (witness == WITNESS_NONE && json_array_size(json_object_get(share, "awaited"))) /* I4 */
		return retire_answering(share);
	json_auto_t *computers = guest_terms_computers(share, false);
	json_auto_t *given_up = force ? list_remains(share, &has_work) : nullptr;
	struct retirement r = {share, computers, settled, witness, named, .is_drained = false};
	enum exits x = force ? EXIT_DONE : drain(&r);

	if (x && witness == WITNESS_NONE)
		(void)retire_answering(share);
	print_lines(given_up);
	if (!x)
		x = guest_folder_remove(share, r.is_drained && !r.has_silent_computer);
	if (!x)
		output_say("%s is no longer shared with %s. The guest's folder \"%s\" was removed.",
			   field_text(share, "place"), field_text(share, "guest"),
			   field_text(share, "guest_folder"));
	return x;
}

/* Retire the guest's computers from a folder that outlasts its exchange. */
static enum exits dismiss_guest(const json_t *share, const char *name, bool force)
{
	json_auto_t *computers = guest_terms_computers(share, false), *settled = json_object();
	struct retirement r = {.computers = computers,
			       .settled = settled,
			       .witness = confirm_is_typed() ? WITNESS_PERSON : WITNESS_SCRIPT};
	enum exits x = client_once(false, "uninvite", json_pack("{s:s}", "name", name), nullptr);

	for (size_t i = 0; force && !x && i < json_array_size(computers); i++)
		x = guest_terms_call("retire", json_array_get(computers, i),
				     json_pack("{s:b}", "force", true));
	if (x || force)
		return x;
	x = hear_guest(&r);
	return x ? x : retire_computers(&r);
}

/* No computer can bring in the guest's work, so his folder stays wherever it is. */
static enum exits forget_lost(const json_t *share, bool force)
{
	const bool is_here = json_object_get(share, "guest_folder");
	const char *name = field_text(share, is_here ? "guest_folder" : "shared_as");
	json_auto_t *folder = is_here ? peek_folder(name) : nullptr;
	const bool can_dismiss = field_is(folder, "role", "admin");
	enum exits x = can_dismiss ? dismiss_guest(share, name, force) : EXIT_DONE;

	if (!x)
		x = guest_terms_set(share, json_pack("{s:b}", "remove", true));
	if (x)
		return x;
	if (!can_dismiss)
		output_warn("%s still syncs with the computers that have \"%s\". To end that, copy "
			    "the guest's work out, and run on each of them: peerfs leave %s",
			    field_text(share, "guest"), name, output_quote(name));
	guest_notice_update(share);
	output_say("%s is no longer shared with %s. \"%s\" stays as an ordinary folder on the "
		   "computers that have it.",
		   field_text(share, "place"), field_text(share, "guest"),
		   field_text(share, "shared_as"));
	if (field_flag(share, "mine"))
		exchange_client_remove(field_text(share, "id"));
	return EXIT_DONE;
}

/* Name the guest's computers that may have unsent changes.  Returns true if there is one. */
static bool warn_of_absent(const json_t *computers)
{
	bool is_any_absent = false;

	for (size_t i = 0; i < json_array_size(computers); i++) {
		const json_t *computer = json_array_get(computers, i);

		if (wording_is_reachable(computer) || field_is(computer, "role", "reader"))
			continue;
		output_warn("%s is not connected, so changes that it has not sent are given up",
			    wording_member(computer));
		is_any_absent = true;
	}
	return is_any_absent;
}

/* Return true, after a warning, if the guest cannot send his remaining changes now. */
static bool warn_if_cut_off(const json_t *share)
{
	json_auto_t *computers = guest_terms_computers(share, false);

	if (!field_is(share, "state", "ended") || field_is(share, "role", "reader"))
		return warn_of_absent(computers);
	output_warn(
		"the access of %s has ended, so changes that the guest has not sent are given up",
		field_text(share, "guest"));
	return true;
}

/* Leave the retirement to the inviting computer.  Nobody is asked there, so ask here (I2).  This
 * computer does not retire the guest itself: that would quarantine the changes that he has sent
 * only to the inviting computer. */
static enum exits retire_elsewhere(const json_t *share, bool force)
{
	const bool asks = !force && confirm_is_typed() && warn_if_cut_off(share);

	if (asks && !confirm("Retire the guest anyway?"))
		return cancel();
	const enum exits x = guest_terms_set(
		share, json_pack("{s:b, s:b}", "retiring", true, "gives_up_unsent", force || asks));

	if (x)
		return x;
	output_say("The retirement of %s from %s is ordered, but not complete. %s carries it out: "
		   "it fetches the last work from each of the guest's computers, ends that "
		   "computer's access, and removes the guest's folder. To see what it still waits "
		   "for, run: peerfs status",
		   field_text(share, "guest"), field_text(share, "place"),
		   field_text(share, "computer"));
	return EXIT_DONE;
}

enum exits guest_retire_run(const json_t *share, bool force)
{
	if (guest_terms_is_exchanged_here(share))
		return retire_here(field_text(share, "id"), force,
				   confirm_is_typed() ? WITNESS_PERSON : WITNESS_SCRIPT);
	if (field_is(share, "state", "lost") || (field_flag(share, "mine") && force))
		return forget_lost(share, force);
	if (field_flag(share, "mine"))
		return client_fail(EXIT_FAILED,
				   "cannot bring in the work of %s: the folder \"%s\" is not open. "
				   "To see why, run: peerfs status. To end the share anyway, add "
				   "--force.",
				   field_text(share, "guest"), field_text(share, "shared_as"));
	return retire_elsewhere(share, force);
}

/* The lock lets an earlier hook finish, which may still act on a record that is gone. */
static void remove_stale_notices(void)
{
	auto_lock lock = guest_terms_lock("terms");
	json_auto_t *ids = exchange_client_list();

	for (size_t i = 0; i < json_array_size(ids); i++) {
		const char *id = json_string_value(json_array_get(ids, i));
		json_auto_t *share = guest_terms_find(id);

		if (!share)
			guest_notice_update_former(id);
	}
}

enum exits guest_retire_hook(const struct paths *p)
{
	json_auto_t *shares = show_guests_list(nullptr);
	bool has_failed = !shares;
	const json_t *share;
	size_t i;

	(void)p;
	client_set_starter(client_not_running); /* or this process would undo "daemon stop" */
	/* The later steps can wait for a user, and must not delay a revocation. */
	json_array_foreach(shares, i, share)
	{
		has_failed |= guest_terms_apply(field_text(share, "id")) != EXIT_DONE;
	}
	json_array_foreach(shares, i, share)
	{
		if (guest_terms_is_exchanged_here(share) && field_is(share, "state", "retiring"))
			has_failed |= retire_here(field_text(share, "id"), false, WITNESS_NONE) !=
				      EXIT_DONE;
	}
	json_array_foreach(shares, i, share)
	{
		if (field_flag(share, "mine"))
			(void)guest_folder_conclude(share);
	}
	if (shares)
		remove_stale_notices();
	return has_failed ? EXIT_FAILED : EXIT_DONE;
}
