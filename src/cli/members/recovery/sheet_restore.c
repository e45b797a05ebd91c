// SPDX-License-Identifier: MIT
/*
 * sheet_restore.c - "peerfs recovery --restore --at": get folders back with words on paper
 *
 * 1. Find: check the address, ask the survivor which folders each key can recover, and read their
 * rosters.
 * 2. Ask: which devices stay, and then the plan of "join".
 * 3. Commit: an owner key signs a list of members where person/recovery.h says so.  If the daemon
 *    has the folder, it becomes an admin.
 * 4. Join: the key invites the daemon to the other folders, on loopback.
 *
 * Steps 1, 3 and 4 have a session of their own for each folder, so none is open during a question.
 *
 * I1  No record is written before the last question has been answered.
 * I2  The daemon joins a folder only after the list is signed, so it never shares a key with a
 *     device that the user has dropped.
 * I3  Before step 3, only the survivor is heard.  A thief's computer that happens to answer quickly
 *     does not change the questions or their defaults.
 */
#include "cli/members/recovery/sheet_restore.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/history/personal_question.h"
#include "cli/members/address.h"
#include "cli/members/join/guest_copies.h"
#include "cli/members/join/join.h"
#include "cli/members/paper/paper_folders.h"
#include "cli/members/paper/sheet_words.h"
#include "cli/members/recovery/paper_ask.h"
#include "cli/members/recovery/sheet_session.h"
#include "cli/members/share/guest_command.h"
#include "cli/mounts/offer_hook.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "codec/features.h"
#include "os/field.h"
#include "replica/members/roster_guest.h"
#include "replica/parts/peers/node_net.h"
#include "replica/parts/peers/node_owner.h"
#include "replica/parts/peers/node_people.h"
#include <libgen.h>
#include <signal.h>
#include <strings.h>
#include <unistd.h>

#define DELIVERY_MS 5000 /* for the other members of a folder, which may be switched off */

struct target { /* a folder that a key can recover */
	struct folder_id id;
	size_t key; /* its position on the page */
	bool is_owner_key;
	bool is_for_guest;
	bool is_here; /* the daemon has the folder, and needs no invitation */
	enum exits committed; /* the result of step 3 */
};

static struct restoring {
	struct paths paths;
	char at[WIRE_ADDR_MAX];
	struct owner_choice choice;
	struct recovery_page page;
	struct sheet_session session;
	size_t count; /* of the next three */
	struct target targets[OFFERS_MAX];
	struct owner_recovery recoveries[OFFERS_MAX];
	struct offers offers; /* Their invitations only describe the folders. */
	enum exits key_errors[OFFERS_MAX]; /* why a key's first folder was not found */
	bool is_key_done[OFFERS_MAX]; /* That folder was found, with whichever key. */
	bool is_list; /* DIR may be a parent. */
	bool has_dropped; /* The user has said no to some device. */
	bool can_ask; /* for another address */
	enum exits missed; /* the error of any other folder */
	bool wants_paper; /* The owner key is to become this computer's paper. */
	bool is_committed, is_admin;
	size_t index; /* of the target of the session */
	const char *name; /* step 4: for the folder on this device, or NULL */
	struct joined *joined;
} restoring; /* too large for the stack */

static enum exits run_session(struct restoring *r, size_t index,
			      enum exits (*work)(struct sheet_session *s))
{
	const struct target *t = &r->targets[index];

	r->index = index;
	r->session.id = t->id;
	r->session.work = work;
	r->session.hears_survivor_only = !r->is_committed; /* I3 */
	recovery_words_pair(&r->page.keys[t->key].words, &r->session.key);
	return sheet_session_run(&r->session);
}

static size_t find_target(const struct restoring *r, const struct folder_id *id)
{
	size_t k = 0;

	while (k < r->count && memcmp(&r->targets[k].id, id, sizeof(*id)) != 0)
		k++;
	return k;
}

/* Find the first folder of a valid key.  Returns r->count if it is no target. */
static size_t find_first(const struct restoring *r, size_t key)
{
	size_t k = 0;

	while (k < r->count &&
	       !recovery_words_is_first(&r->page.keys[key].words, &r->targets[k].id))
		k++;
	return k;
}

/* ---- the daemon ---- */

struct standing { /* of the daemon in the session's folder; zeros if it lacks the folder */
	struct device_id device;
	bool is_admin;
	uint64_t connected, members;
	char name[MEMBER_NAME_MAX + 1];
};

static struct standing standing_of(struct sheet_session *s)
{
	struct standing is = {.is_admin = false};
	json_auto_t *status = NULL;

	if (client_once(false, "status", json_pack("{s:b}", "quick", true), &status))
		s->is_interrupted = true;
	const json_t *folder = join_request_find(status, &s->id);

	if (!folder || !ids_unhex(field_text(status, "device"), is.device.b, sizeof(is.device.b)))
		return is;
	is.is_admin = field_is(folder, "role", role_text(ROLE_ADMIN));
	is.connected = field_number(folder, "connected");
	is.members = field_number(folder, "members");
	(void)snprintf(is.name, sizeof(is.name), "%s", field_text(folder, "name"));
	return is;
}

/* Return true if the daemon has met a survivor, which therefore knows of it. */
static bool is_known(struct sheet_session *s)
{
	return standing_of(s).connected > 1;
}

static bool is_promoted(struct sheet_session *s)
{
	return standing_of(s).is_admin;
}

/* Return true if the daemon has heard of as many members as the survivor has. */
static bool is_informed(struct sheet_session *s)
{
	static struct node_member members[MEMBERS_MAX];
	uint64_t count = 0;

	host_lock(s->f->host);
	const uint32_t listed = node_members(host_node(s->f->host), members, MEMBERS_MAX);

	host_unlock(s->f->host);
	for (uint32_t k = 0; k < listed; k++)
		count += members[k].role != ROLE_NONE && !members[k].sheet;
	return standing_of(s).members >= count;
}

static enum exits cannot_admit(enum err e)
{
	return client_fail(exits_of(e), "cannot admit this computer with the recovery paper: %s",
			   err_text(e));
}

/* ---- step 1: finding the folders ---- */

static enum exits await_roster(struct sheet_session *s)
{
	if (sheet_session_await(s, sheet_session_is_in_step))
		return EXIT_DONE;
	return client_fail(EXIT_TIME, "%s has not sent its list of members. Try again", s->at);
}

/* Return the role that the daemon has, or that an owner key would give back to it. */
static enum role coming_role(struct sheet_session *s, const struct device_id *device, bool is_owner)
{
	host_lock(s->f->host);
	const struct roster *roster = node_people_roster(host_node(s->f->host));
	enum role role = roster_role(roster, device);

	if (role == ROLE_NONE && is_owner)
		role = roster_owner_restorable_role(roster, device);
	host_unlock(s->f->host);
	return role;
}

static enum exits inspect(struct sheet_session *s)
{
	struct restoring *r = s->arg;
	struct target *t = &r->targets[r->index];
	struct owner_recovery *recovery = &r->recoveries[r->index];
	const struct device_id device = standing_of(s).device;
	const bool has_roster = sheet_session_await(s, sheet_session_is_in_step);
	struct invitation description = {.role = ROLE_ADMIN};

	host_lock(s->f->host);
	t->is_owner_key = roster_owner_is(node_people_roster(host_node(s->f->host)), &s->key.pub);
	t->is_for_guest = roster_guest_is_marked(node_people_roster(host_node(s->f->host)));
	host_unlock(s->f->host);
	if (t->is_owner_key && !has_roster)
		return client_fail(EXIT_TIME, "%s has not sent its list of members. Try again",
				   s->at);
	const enum role role = coming_role(s, &device, t->is_owner_key);

	if (role == ROLE_HELPER)
		return client_fail(
			EXIT_REFUSED,
			"cannot make this computer an admin: it is a helper. Keep it running, and "
			"use the recovery paper on another computer or with another PEERFS_HOME.");
	t->is_here = role != ROLE_NONE;
	enum err e = loop_invite_address(s->loop, s->f, false, &description);

	if (!e)
		e = invitation_print(&description, r->offers.at[r->index].invitation);
	if (e)
		return cannot_admit(e);
	memcpy(recovery->folder, description.folder_name, sizeof(recovery->folder));
	return t->is_owner_key ? owner_recovery_list(recovery, s->f->host, &s->key.pub, &device)
			       : EXIT_DONE;
}

/* Add a folder, unless an earlier key has found it. */
static enum exits add_target(struct restoring *r, size_t key, const struct folder_id *id)
{
	if (find_target(r, id) < r->count)
		return EXIT_DONE;
	if (r->count == OFFERS_MAX)
		return client_fail(EXIT_PARTLY,
				   "left out a folder: one command restores at most %d. Run it "
				   "again for the others.",
				   OFFERS_MAX);
	r->targets[r->count] = (struct target){.id = *id, .key = key};
	const enum exits x = run_session(r, r->count, inspect);

	if (x)
		owner_recovery_fini(&r->recoveries[r->count]);
	else
		r->count++;
	return x;
}

static bool ask_for_list(const struct restoring *r, size_t key, struct paper_wire_folders *ret)
{
	struct sign_pair pair;

	recovery_words_pair(&r->page.keys[key].words, &pair);
	const bool has_list = paper_ask_folders(r->at, &pair, ret);

	explicit_bzero(&pair, sizeof(pair));
	return has_list;
}

/* The folders that this computer lacks come first, so that a repeated command gets further. */
static void add_listed(struct restoring *r, size_t key, const struct paper_wire_folders *list)
{
	json_auto_t *status = peek_status();

	for (size_t k = 0; k < 2 * list->count && !r->session.is_interrupted; k++) {
		const struct folder_id *id = &list->at[k % list->count];
		const bool is_here = join_request_find(status, id) != NULL;
		const enum exits x =
			is_here == (k >= list->count) ? add_target(r, key, id) : EXIT_DONE;

		if (x)
			r->missed = x;
	}
}

static enum exits explain_short_paper(const struct restoring *r)
{
	const enum paper_probe probe = paper_ask_probe(r->at);

	if (probe != PROBE_OPEN)
		return paper_ask_report(EXIT_TIME, probe, r->at);
	return client_fail(EXIT_TIME,
			   "the computer at %s lists no folder for these words. They may be from a "
			   "paper that was replaced, or never confirmed. If not, try another "
			   "computer, or upgrade that one if it " FEATURES_TOO_OLD ".",
			   r->at);
}

/* Find the folders of a key that has got no list. */
static void find_unlisted(struct restoring *r, size_t key)
{
	static struct paper_wire_folders list;
	struct folder_id first;

	if (find_first(r, key) < r->count) /* Another key of the page has replaced this one. */
		return;
	if (!recovery_words_folder(&r->page.keys[key].words, &first)) {
		r->key_errors[key] = explain_short_paper(r);
		return;
	}
	/* The words name one folder.  A session waits for a survivor that is still starting, and
	 * shows whether it is too old. */
	r->key_errors[key] = add_target(r, key, &first);
	if (r->key_errors[key])
		return;
	if (ask_for_list(r, key, &list))
		add_listed(r, key, &list);
	else
		r->missed =
			client_fail(EXIT_TIME, "%s has not listed its folders. Try again", r->at);
}

static bool has_folder_of(const struct restoring *r, size_t key)
{
	if (!r->page.keys[key].flaw)
		return find_first(r, key) < r->count;
	for (size_t k = 0; k < r->count; k++)
		if (strcmp(r->page.keys[key].folder, r->recoveries[k].folder) == 0)
			return true;
	return false;
}

/* Ask for the lists of all keys first, because a page may have keys that were replaced. */
static void find_folders(struct restoring *r)
{
	static struct paper_wire_folders list;
	bool is_listed[OFFERS_MAX] = {false};

	r->missed = EXIT_DONE;
	r->session.is_survivor_too_old = false;
	memset(r->key_errors, 0, sizeof(r->key_errors));
	for (size_t k = 0; k < r->page.count && !r->session.is_interrupted; k++) {
		is_listed[k] = !r->page.keys[k].flaw && ask_for_list(r, k, &list);
		if (is_listed[k])
			add_listed(r, k, &list);
	}
	for (size_t k = 0; k < r->page.count && !r->session.is_interrupted; k++)
		if (!r->page.keys[k].flaw && !is_listed[k])
			find_unlisted(r, k);
	for (size_t k = 0; k < r->page.count; k++)
		r->is_key_done[k] = has_folder_of(r, k);
	r->is_list = r->count > 1 || r->page.count > 1;
}

/* Ask until something answers at an address.  Returns false if the user gives up. */
static bool ask_for_address(struct restoring *r)
{
	char line[WIRE_ADDR_MAX];

	for (;;) {
		(void)fputs("Address of a computer that has your folders, or Enter to stop: ",
			    stderr);
		if (!fgets(line, sizeof(line), stdin))
			return false;
		char *typed = line + strspn(line, " \t");

		typed[strcspn(typed, " \t\r\n")] = '\0';
		if (!typed[0])
			return false;
		if (address_normalize(typed, r->at))
			continue;
		const enum paper_probe probe = paper_ask_probe(r->at);

		if (probe == PROBE_OPEN)
			return true;
		(void)paper_ask_report(EXIT_DONE, probe, r->at);
	}
}

/* Check the address before the words are read.  A script's survivor may still be starting. */
static enum exits check_address(struct restoring *r, const struct invite_join *j)
{
	if (!j->at)
		return r->can_ask && ask_for_address(r)
			       ? EXIT_DONE
			       : client_fail(EXIT_USAGE, "--restore needs --at or --bucket");
	const enum exits x = address_normalize(j->at, r->at);

	if (x || !(r->can_ask || sheet_words_are_typed(j->file)))
		return x;
	const enum paper_probe probe = paper_ask_probe(r->at);

	if (probe == PROBE_OPEN)
		return EXIT_DONE;
	(void)paper_ask_report(EXIT_TIME, probe, r->at);
	return r->can_ask && ask_for_address(r) ? EXIT_DONE : EXIT_TIME;
}

/* ---- step 2: asking ---- */

static void give_up(int number)
{
	(void)number;
	_exit(EXIT_FAILED); /* I1 */
}

/* Return the key that owns the most folders, and their number.  That is 0 without an owner key. */
static size_t find_paper(const struct restoring *r, struct device_id *ret)
{
	size_t owned[OFFERS_MAX] = {0}, best = 0;
	struct sign_pair pair;

	for (const struct target *t = r->targets; t < r->targets + r->count; t++) {
		owned[t->key] += t->is_owner_key;
		if (owned[t->key] > owned[best])
			best = t->key;
	}
	*ret = (struct device_id){{0}};
	if (!owned[best])
		return 0;
	recovery_words_pair(&r->page.keys[best].words, &pair);
	*ret = pair.pub;
	explicit_bzero(&pair, sizeof(pair));
	return owned[best];
}

static bool lacks_paper(void)
{
	json_auto_t *survey = peek_daemon("paper", NULL);

	return survey && !json_object_get(survey, "paper");
}

/* An owner key may be a team's, so it becomes this computer's paper only if the user says so. */
static void ask_about_paper(struct restoring *r)
{
	char name[MEMBER_NAME_MAX + 1];
	struct device_id key;

	if (r->wants_paper || !confirm_is_typed())
		return;
	if (find_paper(r, &key) < 2 || !lacks_paper()) /* Most keys of one folder are no paper. */
		return;
	member_sheet_name(&key, name);
	r->wants_paper = confirm_or(true,
				    "Is %s your own recovery paper, which is also to cover the "
				    "folders that you create?",
				    name);
}

static bool owns_any(const struct restoring *r, size_t key)
{
	for (const struct target *t = r->targets; t < r->targets + r->count; t++)
		if (t->key == key && t->is_owner_key)
			return true;
	return false;
}

/* Any colleague can add a paper to a folder, and that must not stop the recovery of the others. */
static enum exits check_choice(struct restoring *r)
{
	if (!r->choice.with && !r->choice.without)
		return EXIT_DONE;
	for (size_t k = 0; k < r->count; k++) {
		if (r->targets[k].is_owner_key)
			continue;
		if (!owns_any(r, r->targets[k].key))
			return client_fail(
				EXIT_USAGE,
				"--with and --without need the owner key of \"%s\". "
				"Restore without them, and then run: peerfs revoke DEVICE",
				r->recoveries[k].folder);
		r->missed = client_fail(EXIT_PARTLY,
					"--with and --without change nothing in \"%s\", which this "
					"key does not own. Afterwards, run: peerfs revoke DEVICE",
					r->recoveries[k].folder);
	}
	return EXIT_DONE;
}

static bool is_left_out(const struct restoring *r, size_t index)
{
	const struct recovery_folder *of_key[OFFERS_MAX];
	size_t count = 0, place = 0;

	for (size_t k = 0; k < r->count; k++) {
		if (k == index)
			place = count;
		if (r->targets[k].key == r->targets[index].key)
			of_key[count++] = &r->recoveries[k].members;
	}
	return recovery_leaves_out(of_key, count, place);
}

static void leave_out(struct restoring *r, size_t index)
{
	struct owner_recovery *recovery = &r->recoveries[index];
	const size_t after = --r->count - index;

	owner_recovery_fini(recovery);
	memmove(recovery, recovery + 1, after * sizeof(*recovery));
	memmove(&r->targets[index], &r->targets[index + 1], after * sizeof(r->targets[0]));
	memmove(&r->offers.at[index], &r->offers.at[index + 1], after * sizeof(r->offers.at[0]));
}

/* --with suppresses the questions, so the advice repeats the drops. */
static void explain_left_out(const struct owner_recovery *recovery, const char *drops)
{
	const struct recovery_member *unwanted = recovery_find_unwanted(&recovery->members);

	output_warn("left out \"%s\", because %s has removed %s from it. Nobody is revoked there. "
		    "If it is still yours, recover it from one of its members, or add: --with %s%s",
		    recovery->folder,
		    recovery_find(&recovery->members, &unwanted->removed_by)->name, unwanted->name,
		    output_quote(unwanted->name), drops);
}

/* Show who stays in a folder.  Returns false if the user does not want a retired computer back. */
static bool is_wanted(const struct owner_recovery *recovery)
{
	const struct recovery_member *retired = recovery_find_retired(&recovery->members);

	owner_recovery_show(recovery);
	if (!retired || !confirm_is_typed())
		return true;
	confirm_explain("A folder that you have left may have new members, who would be removed.\n"
			"Answer yes only if the folder is still yours.");
	return confirm_ask(CONFIRM_NO_DEFAULT, "%s was retired from %s. Recover it anyway?",
			   retired->name, recovery->folder[0] ? recovery->folder : "the folder");
}

static enum exits apply_answers(struct restoring *r)
{
	json_auto_t *drops = owner_recovery_repeat_drops(r->recoveries, r->count);

	if (!drops)
		return client_fail(EXIT_FAILED, "out of memory");
	r->has_dropped = json_string_length(drops) > 0;
	for (size_t k = r->count; k-- > 0;) {
		if (!is_left_out(r, k))
			continue;
		explain_left_out(&r->recoveries[k], json_string_value(drops));
		leave_out(r, k);
	}
	assert(r->count > 0);
	for (size_t k = 0; k < r->count;) {
		if (is_wanted(&r->recoveries[k])) {
			k++;
			continue;
		}
		if (r->count == 1 || (!dialog_is_open() && confirm_has_ended()))
			return client_fail(EXIT_FAILED, "cancelled; nothing was changed");
		leave_out(r, k);
	}
	return EXIT_DONE;
}

static enum exits decide(struct restoring *r)
{
	static const int signals[] = {SIGHUP, SIGINT, SIGTERM};
	const struct sigaction action = {.sa_handler = give_up};
	struct sigaction before[ARRAY_LEN(signals)];
	const enum exits refused = check_choice(r);

	if (refused)
		return refused;
	if (!r->is_list)
		r->recoveries[0].folder[0] = '\0';
	for (size_t k = 0; k < ARRAY_LEN(signals); k++)
		(void)sigaction(signals[k], &action, &before[k]);
	enum exits x = owner_recovery_decide(r->recoveries, r->count, &r->choice);

	if (!x)
		x = apply_answers(r);
	if (!x)
		ask_about_paper(r);
	for (size_t k = 0; k < ARRAY_LEN(signals); k++)
		(void)sigaction(signals[k], &before[k], NULL);
	return x;
}

/* ---- step 3: committing ---- */

static enum exits promote(struct sheet_session *s, const struct device_id *device, enum role role)
{
	struct event ev = {.kind = EV_ADMIT, .member = {MEMBER_ROLE, *device, ROLE_ADMIN}};
	const enum err e = role == ROLE_ADMIN ? ERR_OK : host_step(s->f->host, &ev);
	struct restoring *r = s->arg;

	if (e)
		return client_fail(exits_of(e), "cannot make this computer an admin: %s",
				   err_text(e));
	if (role == ROLE_ADMIN) /* It may not know a device that was recovered from a bucket. */
		(void)sheet_session_await(s, is_informed);
	if (!sheet_session_await(s, is_promoted))
		return client_fail(EXIT_TIME,
				   "this computer has not received its new role from %s yet. To "
				   "check later, run: peerfs devices",
				   s->at);
	r->is_admin = true;
	return EXIT_DONE;
}

static bool is_delivered(struct sheet_session *s)
{
	const struct restoring *r = s->arg;

	return owner_recovery_is_delivered(&r->recoveries[r->index], s->f->host);
}

/* A member that obeys a thief refuses the devices that the thief has revoked, so they cannot pass
 * the list on to it.  The owner key's own session can, because nobody can revoke that key. */
static enum exits sign(struct sheet_session *s, const struct owner_recovery *recovery)
{
	enum exits x = await_roster(s);

	if (!x)
		x = owner_recovery_sign(recovery, s->f->host);
	if (x)
		return x;
	if (!sheet_session_await(s, sheet_session_is_in_step))
		return client_fail(EXIT_TIME, "%s has not confirmed the list of members. Try again",
				   s->at);
	if (!sheet_session_await_for(s, is_delivered, DELIVERY_MS))
		owner_recovery_report_undelivered(recovery, s->f->host);
	return EXIT_DONE;
}

static enum exits commit_folder(struct sheet_session *s)
{
	struct restoring *r = s->arg;
	struct target *t = &r->targets[r->index];
	const struct device_id device = standing_of(s).device;
	const enum exits x = t->is_owner_key ? sign(s, &r->recoveries[r->index]) : await_roster(s);
	const enum role role = sheet_session_role(s, &device);

	if (x)
		return x;
	t->is_here = role != ROLE_NONE;
	return t->is_here ? promote(s, &device, role) : EXIT_DONE;
}

/* A folder that the user has skipped in the plan is signed too: a thief must lose all of them. */
static void commit(void)
{
	struct restoring *r = &restoring;

	assert(!r->is_committed);
	r->is_committed = true;
	for (size_t k = 0; k < r->count; k++) {
		struct target *t = &r->targets[k];

		if (t->is_owner_key || t->is_here)
			t->committed = run_session(r, k, commit_folder);
	}
}

/* ---- step 4: joining ---- */

static enum exits invite_daemon(struct sheet_session *s)
{
	const struct loop_terms terms = {.role = ROLE_ADMIN,
					 .seconds = 2 * SHEET_SESSION_WAIT_MS / 1000,
					 .uses = 1,
					 .is_local = true};
	struct restoring *r = s->arg;
	char text[INVITATION_TEXT_MAX];
	struct invitation invitation;

	/* I2: the admission must descend from the list. */
	const enum exits current = r->targets[r->index].is_owner_key ? await_roster(s) : EXIT_DONE;

	if (current)
		return current;
	enum err e = loop_invite(s->loop, s->f, &terms, text);

	if (!e)
		e = invitation_parse(text, &invitation);
	if (e)
		return cannot_admit(e);
	const enum exits x =
		join_request(&(struct invite_join){0}, &invitation, r->name, r->joined);

	if (x)
		return x;
	r->is_admin = true;
	if (address_add_peer(s->at) || !sheet_session_await(s, is_known))
		return client_fail(EXIT_PARTLY,
				   "this computer is an admin, but has not connected to %s. If "
				   "\"peerfs peers\" does not show a connection soon, run \"peerfs "
				   "leave FOLDER --force\" and try again.",
				   s->at);
	return EXIT_DONE;
}

static enum exits admit(const struct folder_id *folder, const char *name, struct joined *ret)
{
	struct restoring *r = &restoring;
	const size_t index = find_target(r, folder);

	assert(r->is_committed && index < r->count); /* I2 */
	if (r->targets[index].committed)
		return r->targets[index].committed;
	if (r->targets[index].is_here) { /* The list has brought this device back. */
		r->session.id = *folder;
		memcpy(ret->name, standing_of(&r->session).name, sizeof(ret->name));
		ret->has_returned = true;
		return EXIT_DONE;
	}
	r->name = name;
	r->joined = ret;
	return run_session(r, index, invite_daemon);
}

/* Find the folder that is mounted on an absolute path, or is named like it.  Returns r->count if
 * there is none. */
static size_t find_folder_of_dir(struct restoring *r, const char *dir)
{
	struct located mounted;
	const bool is_mounted = locate_by_path(dir, &mounted) && strcmp(mounted.dir, dir) == 0;

	for (size_t k = 0; k < r->count; k++) {
		r->session.id = r->targets[k].id;
		if (is_mounted ? strcmp(mounted.name, standing_of(&r->session).name) == 0
			       : strcasecmp(strrchr(dir, '/') + 1, r->recoveries[k].folder) == 0)
			return k;
	}
	return r->count;
}

/* Find the folder that the options mean.  Returns r->count if they name parents. */
static size_t find_meant(struct restoring *r, const char *name, const char *dir)
{
	const size_t first = find_first(r, 0), of_dir = dir ? find_folder_of_dir(r, dir) : r->count;
	const enum recovery_meaning meaning = recovery_interpret(&(struct recovery_options){
		.has_name = name != NULL,
		.is_dir_of_folder = of_dir < r->count,
		.is_occupied = dir && adopt_aside_inspect(dir) != ADOPT_DIR_VACANT,
		.lacks_first = first == r->count,
		.is_first_here = first < r->count && r->targets[first].is_here});

	if (meaning == MEANS_PARENT)
		return r->count;
	return meaning == MEANS_FIRST_FOLDER ? first : of_dir;
}

/* If DIR and --name mean one of a key's folders, put the others beside it.  --store is the parent
 * of all stores, unless --name is given. */
static enum exits place_folders(struct restoring *r, struct invite_join *j)
{
	static char dir[PATHS_MAX], store[PATHS_MAX], parents[2][PATHS_MAX];
	enum exits x = j->dir ? client_absolute(j->dir, dir) : EXIT_DONE;

	if (!x && j->store)
		x = client_absolute(j->store, store);
	if (x)
		return x;
	const size_t meant = find_meant(r, j->name, j->dir ? dir : NULL);

	if (meant == r->count)
		return EXIT_DONE;
	const struct offer offer = r->offers.at[meant];

	memmove(r->offers.at + 1, r->offers.at, meant * sizeof(offer));
	r->offers.at[0] = offer;
	j->first_name = j->name;
	j->name = NULL;
	if (j->dir) {
		j->first_dir = dir;
		j->dir = dirname(memcpy(parents[0], dir, PATHS_MAX));
	}
	if (j->store && j->first_name) {
		j->first_store = store;
		j->store = dirname(memcpy(parents[1], store, PATHS_MAX));
	}
	return EXIT_DONE;
}

static bool is_for_guest(const struct folder_id *folder)
{
	const size_t index = find_target(&restoring, folder);

	assert(index < restoring.count);
	return restoring.targets[index].is_for_guest;
}

/* Let the guests' folders that were just joined go when their shares end. */
static void note_guest_copies(const struct restoring *r)
{
	bool has_noted = false;

	for (const struct target *t = r->targets; t < r->targets + r->count; t++) {
		json_auto_t *status = t->is_for_guest && !t->is_here ? peek_status() : nullptr;
		const json_t *folder = join_request_find(status, &t->id);

		if (!folder)
			continue;
		guest_copies_note(&r->paths, folder);
		has_noted = true;
	}
	if (has_noted)
		offer_hook_start(&r->paths);
}

static enum exits commit_and_join(struct restoring *r, struct invite_join j)
{
	enum exits x = r->is_list && r->page.count == 1 ? place_folders(r, &j) : EXIT_DONE;

	if (x)
		return x;
	r->offers.count = r->count;
	j.key = r->offers.at[0].invitation;
	j.confirmed = commit;
	j.admit = admit;
	j.is_for_guest = r->is_list ? is_for_guest : nullptr;
	if (r->is_list)
		x = join_list(&j, &r->offers);
	else if (!r->targets[0].is_here)
		x = join_run(&j);
	else
		commit();
	if (r->is_list)
		note_guest_copies(r);
	for (size_t k = 0; !x && k < r->count; k++)
		if (r->targets[k].committed)
			x = r->count > 1 ? EXIT_PARTLY : r->targets[k].committed;
	return x;
}

/* ---- the result ---- */

/* Report the keys whose own folder was not found.  Returns EXIT_DONE if nothing is missing. */
static enum exits report_missed(const struct restoring *r)
{
	enum exits missed = r->missed;

	for (size_t k = 0; k < r->page.count; k++) {
		const struct recovery_key *key = &r->page.keys[k];
		const char *name = key->folder[0] ? key->folder : "a folder";
		const enum exits error = key->flaw ? EXIT_USAGE : r->key_errors[k];

		if (r->is_key_done[k])
			continue;
		missed = missed ? missed : error;
		/* Without an error, it is a paper's first folder, which may be long gone. */
		if (r->page.count > 1 || r->count)
			(void)client_fail(error,
					  "%s (key %zu) was not restored. Run the command again "
					  "with %s.",
					  name, k + 1,
					  key->flaw ? "its words corrected"
						    : "the address of one of its members");
	}
	return missed;
}

static bool is_present_paper(const struct device_id *key)
{
	json_auto_t *survey = peek_daemon("paper", NULL);
	struct device_id paper;

	return ids_unhex(field_text(json_object_get(survey, "paper"), "key"), paper.b,
			 sizeof(paper.b)) &&
	       device_equal(&paper, key);
}

static enum exits settle_paper(const struct restoring *r)
{
	struct paper_grant grant = {.is_new = false};
	const size_t owned = find_paper(r, &grant.key);

	if (r->wants_paper && !owned)
		return client_fail(EXIT_PARTLY,
				   "these words own no folder, so they are not your "
				   "recovery paper. Run: peerfs recovery --print --paper");
	if (r->wants_paper || is_present_paper(&grant.key)) /* Its words confirm it. */
		return paper_folders_remember(&grant);
	if (owned && lacks_paper())
		output_say("to let these words cover your later folders too, run: peerfs "
			   "recovery --paper");
	return EXIT_DONE;
}

/* Say what is left to do about the lost computers. */
static void advise(const struct restoring *r)
{
	bool is_owned = false, has_unowned = false;

	for (size_t k = 0; k < r->count; k++) {
		is_owned |= r->targets[k].is_owner_key;
		has_unowned |= !r->targets[k].is_owner_key;
	}
	if (!has_unowned)
		output_say("this computer is now an admin.");
	else
		output_say("this computer is now an admin. %s",
			   dialog_is_open()
				   ? "Remove the lost computers under \"Computers\"."
				   : "List the members with \"peerfs devices\", and remove "
				     "the lost ones with \"peerfs revoke\".");
	if (!is_owned || r->has_dropped)
		return;
	output_say("no member was removed. If a computer was stolen, %s",
		   dialog_is_open() ? "recover again, and do not keep it."
				    : "run this command again with: --without DEVICE");
}

static enum exits restore(struct restoring *r, const struct invite_join *j)
{
	do
		find_folders(r);
	while (!r->count && !r->session.is_interrupted && r->can_ask && ask_for_address(r));
	if (r->session.is_interrupted)
		return r->missed ? r->missed : EXIT_TIME;
	if (r->session.is_survivor_too_old)
		return EXIT_VERSION;
	enum exits x = r->count ? decide(r) : EXIT_DONE;

	if (!x && r->count)
		x = commit_and_join(r, *j);
	if (r->is_admin) {
		sheet_words_unlock_copies(&r->page);
		advise(r);
	}
	const enum exits settled = r->is_admin ? settle_paper(r) : EXIT_DONE;
	const enum exits missed = report_missed(r);

	if (r->is_admin)
		guest_command_warn_after_recovery();
	const enum exits personal = r->is_admin ? personal_question_after_recovery() : EXIT_DONE;

	if (x)
		return x;
	if (!missed)
		return settled ? settled : personal;
	return r->count ? EXIT_PARTLY : missed;
}

enum exits sheet_restore_run(const struct invite_join *j, const struct owner_choice *choice)
{
	struct restoring *r = &restoring;

	/* A complete command on a terminal may be a script's, and has no typed words to lose. */
	r->can_ask = confirm_is_typed() && !dialog_is_open() && !(j->at && j->file);
	char dir[PATHS_MAX];
	enum exits x = r->can_ask && j->dir ? client_absolute(j->dir, dir) : EXIT_DONE;

	if (!x)
		x = check_address(r, j);
	r->choice = *choice;
	r->wants_paper = j->paper;
	r->session.paths = &r->paths;
	r->session.at = r->at;
	r->session.arg = r;
	if (!x)
		x = sheet_words_read(j->file, true, &r->page);
	if (!x)
		x = client_paths(&r->paths);
	if (!x) /* Start the daemon before there are threads. */
		x = client_once(true, "status", NULL, NULL);
	(void)signal(SIGPIPE, SIG_IGN);
	if (!x)
		x = restore(r, j);
	for (size_t k = 0; k < r->count; k++)
		owner_recovery_fini(&r->recoveries[k]);
	explicit_bzero(r, sizeof(*r));
	return x;
}
