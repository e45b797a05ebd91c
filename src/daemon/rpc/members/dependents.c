// SPDX-License-Identifier: MIT
/*
 * dependents.c - see dependents.h
 *
 * Whichever admin hears of a revocation first repeats it, often with nobody there to ask.  The
 * revoked person may have seen any printed invitation, and could use it with a new key.  So a
 * revocation in a dependent folder always cancels them, also if a command makes it.
 *
 * I1  The invitations end before the member does.  An interruption therefore leaves the member in
 *     the folder, and the next review finds the work again.
 * I2  One thread at a time follows revocations, each from a view that is newer than the previous
 *     revocation.
 */
#include "daemon/rpc/members/dependents.h"
#include "base/cleanup.h"
#include "daemon/rpc/members/guest_access.h"
#include "daemon/rpc/members/roster_edit.h"
#include "daemon/rpc/people_status.h"
#include "daemon/rpc/tell.h"
#include "folder/bucket/hostbucket.h"
#include "person/revocations.h"
#include "person/team.h"
#include "replica/parts/peers/node_people.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* I2; before that of person_view.c */

struct dependent { /* a dependent folder that this device administers */
	const struct mine *mine;
	const struct membership *folder, *source;
	bool is_for_guest; /* The source is an original, and no model. */
};

static bool find_dependent(const struct person_view *view, const char *name, struct dependent *ret)
{
	const struct membership *folder = view ? person_view_folder(view, name) : nullptr;
	struct team team;

	if (!folder || folder->own_role != ROLE_ADMIN)
		return false;
	const struct membership *original = team_original_of(&view->mine->facts, folder);

	if (!original && !team_find(&view->mine->facts, folder, &team))
		return false;
	*ret = (struct dependent){view->mine, folder, original ? original : team.model,
				  original != nullptr};
	return true;
}

bool dependents_includes(const struct person_view *view, const char *name)
{
	return find_dependent(view, name, &(struct dependent){});
}

/* ---- one revocation ---- */

/* Return true if an invitation must be cancelled. */
typedef bool invitation_test(const struct people_record *terms, const void *arg);

static enum err write_record(struct folder *f, struct event *ev)
{
	return hostbucket_is_read_only(f->host) ? fail(ERR_ROFS) : host_step(f->host, ev);
}

/* Cancel some invitations, by any admin.  Expired ones count, because clocks differ. */
static enum err cancel_invitations(struct folder *f, invitation_test *must_end, const void *arg)
{
	const struct people_invitation *i;
	auto_wr list = {};

	host_lock(f->host);
	const struct people *people = node_people_get(host_node(f->host));

	for (uint32_t k = 0; people && (i = roster_people_invitation_at(people, k)); k++)
		if (i->bar == BAR_NONE && must_end(&i->terms, arg))
			wr_raw(&list, &i->terms.id, sizeof(i->terms.id));
	host_unlock(f->host);
	if (!people || list.bad)
		return fail(ERR_NOMEM);
	const struct hash *tokens = (const void *)list.at;

	for (size_t k = 0; k < list.len / sizeof(*tokens); k++) {
		const struct people_record cancel = {.action = PEOPLE_CANCEL, .id = tokens[k]};
		const enum err e = write_record(
			f, &(struct event){.kind = EV_INVITE, .invite.record = &cancel});

		if (e)
			return e;
	}
	return ERR_OK;
}

static bool is_usable_by(const struct people_record *terms, const void *device)
{
	return !terms->is_offer || device_equal(&terms->key, device);
}

static bool is_recovery_key(struct folder *f, const struct device_id *device)
{
	host_lock(f->host);
	const struct roster_member *m = roster_find(node_people_roster(host_node(f->host)), device);
	const bool is_key = m && m->sheet;

	host_unlock(f->host);
	return is_key;
}

enum err dependents_revoke(struct folder *f, const struct device_id *device)
{
	struct event ev = {.kind = EV_ADMIT, .member = {MEMBER_REMOVE, *device, ROLE_NONE}};

	if (is_recovery_key(f, device)) /* A paper that is replaced has seen no invitation. */
		return write_record(f, &ev);
	const enum err e = cancel_invitations(f, is_usable_by, device); /* I1 */

	return e ? e : write_record(f, &ev);
}

/* ---- the revocations that are due ---- */

static void note_revocation(void *next, const struct revocations_finding *finding)
{
	if (finding->must_follow)
		*(const struct membership_seat **)next = finding->member;
}

/* Return a member that must be revoked, or NULL. */
static const struct membership_seat *find_due(const struct dependent *dependent,
					      bool is_guest_revoked)
{
	const struct membership *folder = dependent->folder;
	const struct membership_seat *due = nullptr;

	revocations_each(dependent->mine, folder, note_revocation, (void *)&due);
	for (size_t k = 0; !due && is_guest_revoked && k < folder->seats_count; k++)
		if (guest_access_is_guest(dependent->mine, dependent->source, &folder->seats[k]))
			due = &folder->seats[k];
	return due;
}

static bool is_any(const struct people_record *, const void *)
{
	return true;
}

/* R23 and R30 */
static bool is_offer_to_former_member(const struct people_record *terms, const void *arg)
{
	const struct dependent *dependent = arg;

	return terms->is_offer &&
	       team_has_left(&dependent->mine->facts, dependent->folder, &terms->key);
}

enum exits dependents_write_receipts(struct daemon *d, const struct membership *folder,
				     const struct membership *model, struct folders_say *say)
{
	struct people_record receipt = {.action = PEOPLE_TEAM, .stage = PEOPLE_STAGE_OFFERED};

	for (size_t k = 0; model->own_role >= ROLE_WRITER && k < model->removals_count; k++) {
		const struct membership_removal *r = &model->removals[k];

		if (membership_role(folder, &r->subject) != ROLE_NONE ||
		    !team_lacks_receipt(model, &folder->id, r))
			continue;
		receipt.id = team_receipt(&folder->id, r);
		const enum exits x = roster_edit_write(d, model, &receipt, say);

		if (x)
			return x;
	}
	return EXIT_DONE;
}

/* Cancel the invitations that have ended, and revoke one member.  Sets *is_done if none is due. */
static enum exits take_step(struct daemon *d, const struct dependent *dependent, bool *is_done,
			    struct folders_say *say)
{
	const struct membership *folder = dependent->folder;
	const bool is_guest_revoked = guest_access_is_revoked(d, dependent->mine, folder);
	const struct membership_seat *due = find_due(dependent, is_guest_revoked);
	struct folder *f = roster_edit_open(d, folder);

	if (!f)
		return folders_none(d, folder->name, say);
	enum err e = cancel_invitations(f, is_guest_revoked ? is_any : is_offer_to_former_member,
					dependent);

	if (!e && due)
		e = dependents_revoke(f, &due->device);
	loop_put(d->loop, f);
	if (e)
		return roster_edit_conclude(folder, e, say);
	*is_done = !due;
	if (due)
		report(REPORT_INFO, "%s: revoked %s, because it was revoked in \"%s\"",
		       folder->name, due->name, dependent->source->name);
	if (due || dependent->is_for_guest)
		return EXIT_DONE;
	return dependents_write_receipts(d, folder, dependent->source, say);
}

enum exits dependents_follow(struct daemon *d, const char *name, struct folders_say *say)
{
	enum exits x = EXIT_DONE;
	bool is_done = false;

	(void)pthread_mutex_lock(&mutex);
	for (uint32_t k = 0; !x && !is_done && k <= MEMBERS_MAX; k++) {
		auto_view view = person_view_take(d); /* I2 */
		struct dependent dependent;

		if (!view)
			x = folders_failed(say, EXIT_FAILED, "out of memory");
		else if (find_dependent(view, name, &dependent))
			x = take_step(d, &dependent, &is_done, say);
		else
			x = folders_failed(say, EXIT_REFUSED,
					   "cannot change the members of \"%s\": this computer is "
					   "not its admin. To see who is one, run: peerfs devices",
					   name);
	}
	(void)pthread_mutex_unlock(&mutex);
	return x;
}

void dependents_review(struct daemon *d, const struct person_view *view)
{
	const struct mine_facts *facts = &view->mine->facts;

	for (size_t k = 0; k < facts->folders_count; k++) {
		const char *name = facts->folders[k].name;
		struct dependent dependent;
		struct folders_say say;

		if (!find_dependent(view, name, &dependent))
			continue;
		/* Nothing can be due then, and each further view is expensive. */
		if (!dependent.source->removals_count &&
		    !guest_access_is_revoked(d, view->mine, dependent.folder))
			continue;
		const enum exits x = dependents_follow(d, name, &say);

		if (x && x != EXIT_REFUSED) /* This device is still joining, or was just demoted. */
			report(REPORT_WARN, "%s: cannot repeat a revocation in \"%s\": %s", name,
			       dependent.source->name, say.text);
	}
}

/* ---- what a command reports ---- */

/* Return a new array of the open printed invitations of a folder, or NULL. */
static json_t *list_printed(struct daemon *d, const char *name)
{
	json_auto_t *access = json_object();
	struct folder *f = loop_get(d->loop, name);

	if (!f)
		return nullptr;
	(void)people_status_add_access(f, nullptr, access);
	loop_put(d->loop, f);
	json_t *list = json_object_get(access, "invitations");

	for (size_t k = json_array_size(list); k-- > 0;)
		if (json_object_get(json_array_get(list, k), "only_for"))
			(void)json_array_remove(list, k);
	return json_incref(list);
}

json_t *dependents_list_invitations(struct daemon *d, const struct person_view *view)
{
	json_t *folders = json_array();

	for (size_t k = 0; k < view->mine->facts.folders_count; k++) {
		const char *name = view->mine->facts.folders[k].name;

		if (dependents_includes(view, name))
			(void)json_array_append_new(
				folders, json_pack("{s:o, s:o}", "name", tell_text(name),
						   "invitations", list_printed(d, name)));
	}
	return folders;
}

static bool has_id(const json_t *invitations, const char *id)
{
	for (size_t k = 0; k < json_array_size(invitations); k++)
		if (field_is(json_array_get(invitations, k), "id", id))
			return true;
	return false;
}

void dependents_select_ended(struct daemon *d, json_t *folders)
{
	for (size_t k = json_array_size(folders); k-- > 0;) {
		const json_t *folder = json_array_get(folders, k);
		json_t *before = json_object_get(folder, "invitations");
		json_auto_t *open = list_printed(d, field_text(folder, "name"));

		for (size_t i = json_array_size(before); i-- > 0;)
			if (!open || has_id(open, field_text(json_array_get(before, i), "id")))
				(void)json_array_remove(before, i);
		if (!json_array_size(before))
			(void)json_array_remove(folders, k);
	}
}
