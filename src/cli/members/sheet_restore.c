// SPDX-License-Identifier: MIT
/*
 * sheet_restore.c - "peerfs recovery --restore --at": get folders back with words on paper
 *
 * 1. Find: ask the survivor which folders each key can recover, and read their rosters.
 * 2. Ask: which devices stay, and then the plan of "join".
 * 3. Commit: an owner key signs each folder's list of members.  If the daemon has the folder, it
 *    becomes an admin.
 * 4. Join: the key invites the daemon to the other folders, on loopback.
 *
 * Steps 1, 3 and 4 have a session of their own for each folder, so none is open during a question.
 *
 * I1  No record is written before the last question has been answered.
 * I2  The daemon joins a folder only after the list is signed, so it never shares a key with a
 *     device that the user has dropped.
 */
#include "cli/members/sheet_restore.h"
#include "cli/client/client.h"
#include "cli/members/address.h"
#include "cli/members/invite.h"
#include "cli/members/paper_ask.h"
#include "cli/members/paper_folders.h"
#include "cli/members/sheet_session.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "folder/loop/loop_paper.h"
#include "os/field.h"
#include "replica/parts/peers/node_net.h"
#include "replica/parts/peers/node_owner.h"
#include "replica/parts/peers/node_people.h"
#include <signal.h>
#include <unistd.h>

#define DELIVERY_MS 5000 /* for the other members of a folder, which may be switched off */

struct target { /* a folder that a key can recover */
	struct folder_id id;
	size_t key; /* its position on the page */
	bool is_owner_key;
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
	bool can_list; /* The survivor has announced FEATURE_PAPER. */
	enum exits missed; /* the error of a folder that was not found */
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
	sign_pair_init(&r->session.key, r->page.keys[t->key].bytes + HASH_LEN);
	return sheet_session_run(&r->session);
}

static size_t find_target(const struct restoring *r, const struct folder_id *id)
{
	size_t k = 0;

	while (k < r->count && memcmp(&r->targets[k].id, id, sizeof(*id)) != 0)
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
	return client_fail(exits_of(e), "cannot admit this device with the recovery key: %s",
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
	struct device_id survivor = {{0}};

	host_lock(s->f->host);
	t->is_owner_key = roster_owner_is(node_people_roster(host_node(s->f->host)), &s->key.pub);
	(void)node_net_first_peer(host_node(s->f->host), &survivor);
	host_unlock(s->f->host);
	r->can_list = loop_paper_is_supported(s->loop, &survivor);
	if (t->is_owner_key && !has_roster)
		return client_fail(EXIT_TIME, "%s has not sent its list of members. Try again",
				   s->at);
	const enum role role = coming_role(s, &device, t->is_owner_key);

	if (role == ROLE_HELPER)
		return client_fail(
			EXIT_REFUSED,
			"cannot make this device an admin: it is a helper. Keep it running, and "
			"use the recovery key on another device or with another PEERFS_HOME.");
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

	sign_pair_init(&pair, r->page.keys[key].bytes + HASH_LEN);
	const bool has_list = paper_ask_folders(r->at, &pair, ret);

	explicit_bzero(&pair, sizeof(pair));
	return has_list;
}

/* The folders that this computer lacks come first, so that a repeated command gets further. */
static void add_listed(struct restoring *r, size_t key, const struct paper_wire_folders *list)
{
	json_auto_t *status = setup_peek("status", json_pack("{s:b}", "quick", true));

	for (size_t k = 0; k < 2 * list->count && !r->session.is_interrupted; k++) {
		const struct folder_id *id = &list->at[k % list->count];
		const bool is_here = join_request_find(status, id) != NULL;
		const enum exits x =
			is_here == (k >= list->count) ? add_target(r, key, id) : EXIT_DONE;

		if (x)
			r->missed = x;
	}
}

static void find_folders(struct restoring *r, size_t key)
{
	static struct paper_wire_folders list;
	struct folder_id first;

	memcpy(first.b, r->page.keys[key].bytes, sizeof(first.b));
	if (ask_for_list(r, key, &list)) {
		add_listed(r, key, &list);
		return;
	}
	/* The words name one folder, which every release can serve.  A session also waits for a
	 * survivor that is still starting. */
	const enum exits x = add_target(r, key, &first);

	if (x) {
		r->missed = x;
		return;
	}
	if (r->can_list && ask_for_list(r, key, &list))
		add_listed(r, key, &list);
	else if (r->can_list)
		r->missed =
			client_fail(EXIT_TIME, "%s has not listed its folders. Try again", r->at);
	else if (r->targets[find_target(r, &first)].is_owner_key)
		output_warn(
			"%s runs a release before 0.7.0, which finds only a key's first folder. "
			"If the key has others, upgrade peerfs there and run this command again.",
			r->at);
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
	sign_pair_init(&pair, r->page.keys[best].bytes + HASH_LEN);
	*ret = pair.pub;
	explicit_bzero(&pair, sizeof(pair));
	return owned[best];
}

static bool lacks_paper(void)
{
	json_auto_t *survey = setup_peek("paper", NULL);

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
	r->wants_paper = confirm_or(
		true, "Is %s your own paper, which is also to own the folders that you create?",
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

static enum exits decide(struct restoring *r)
{
	static const int signals[] = {SIGHUP, SIGINT, SIGTERM};
	const struct sigaction action = {.sa_handler = give_up};
	struct sigaction before[ARRAY_LEN(signals)];
	const enum exits refused = check_choice(r);

	if (refused)
		return refused;
	if (r->count == 1 && r->page.count == 1)
		r->recoveries[0].folder[0] = '\0';
	for (size_t k = 0; k < ARRAY_LEN(signals); k++)
		(void)sigaction(signals[k], &action, &before[k]);
	const enum exits x = owner_recovery_decide(r->recoveries, r->count, &r->choice);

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
		return client_fail(exits_of(e), "cannot make this device an admin: %s",
				   err_text(e));
	if (role == ROLE_ADMIN) /* It may not know a device that was recovered from a bucket. */
		(void)sheet_session_await(s, is_informed);
	if (!sheet_session_await(s, is_promoted))
		return client_fail(EXIT_TIME,
				   "this device has not received its new role from %s yet. To "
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
	const struct loop_terms terms = {
		ROLE_ADMIN, 2 * SHEET_SESSION_WAIT_MS / 1000, 1, NULL, NULL, true};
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
				   "this device is an admin, but has not connected to %s. If "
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

static enum exits commit_and_join(struct restoring *r, struct invite_join j)
{
	enum exits x = EXIT_DONE;

	r->offers.count = r->count;
	j.key = r->offers.at[0].invitation;
	j.confirmed = commit;
	j.admit = admit;
	if (r->count > 1 || r->page.count > 1)
		x = invite_join_list(&j, &r->offers);
	else if (!r->targets[0].is_here)
		x = invite_join(&j);
	else
		commit();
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
		struct folder_id first;

		memcpy(first.b, key->bytes, sizeof(first.b));
		if (!key->flaw && find_target(r, &first) < r->count)
			continue;
		if (key->flaw && !missed)
			missed = EXIT_USAGE;
		/* Without an error, it is a paper's first folder, which may be long gone. */
		if (r->page.count > 1 || r->count)
			(void)client_fail(missed,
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
	json_auto_t *survey = setup_peek("paper", NULL);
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
				   "these words are no owner key, so they are not your "
				   "paper. Run: peerfs recovery --print --paper");
	if (r->wants_paper || is_present_paper(&grant.key)) /* Its words confirm it. */
		return paper_folders_remember(&grant);
	if (owned && !dialog_is_open() && lacks_paper())
		output_say("to make this key the owner key of your later folders too, run: peerfs "
			   "recovery --paper");
	return EXIT_DONE;
}

static enum exits restore(struct restoring *r, const struct invite_join *j)
{
	for (size_t k = 0; k < r->page.count && !r->session.is_interrupted; k++)
		if (!r->page.keys[k].flaw)
			find_folders(r, k);
	if (r->session.is_interrupted)
		return r->missed ? r->missed : EXIT_FAILED;
	enum exits x = r->count ? decide(r) : EXIT_DONE;

	if (!x && r->count)
		x = commit_and_join(r, *j);
	if (r->is_admin)
		output_say("this device is now an admin. %s",
			   dialog_is_open()
				   ? "Remove the lost members under \"Computers\"."
				   : "List the members with \"peerfs devices\", and remove "
				     "the lost ones with \"peerfs revoke\".");
	const enum exits settled = r->is_admin ? settle_paper(r) : EXIT_DONE;
	const enum exits missed = report_missed(r);

	if (x || !missed)
		return x ? x : settled;
	return r->count ? EXIT_PARTLY : missed;
}

enum exits sheet_restore_run(const struct invite_join *j, const struct owner_choice *choice)
{
	struct restoring *r = &restoring;
	enum exits x = address_normalize(j->at, r->at);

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
