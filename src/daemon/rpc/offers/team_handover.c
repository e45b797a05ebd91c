// SPDX-License-Identifier: MIT
/*
 * team_handover.c - carry out the steps of person/team.h
 *
 * An admission is void if its author was demoted concurrently, and members join the folder in the
 * very seconds in which it is handed over.  So the creator's computer gives up the admin role
 * itself, as soon as the successor has taken over.  The successor does that only while the
 * creator's computer is not connected.
 *
 * I1  One thread at a time takes steps, each from a view that is newer than the previous step.
 */
#include "daemon/rpc/offers/team_handover.h"
#include "base/cleanup.h"
#include "daemon/rpc/members/dependents.h"
#include "daemon/rpc/members/roster_edit.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/offers/sent_offers.h"
#include "daemon/rpc/offers/team_owner.h"
#include "folder/loop/loop_offers.h"
#include "os/clock.h"
#include "replica/parts/peers/node_people.h"

constexpr int64_t LAST_MINUTE_MS = 60'000; /* A date that has passed cannot be recorded. */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* I1; before that of person_view.c */

/* ---- facts ---- */

enum team_step team_handover_next_step(struct daemon *d, const struct team *team)
{
	const struct membership *folder = team->folder;
	struct team_facts facts = {.stage = team->stage,
				   .is_by_admin = team->is_by_admin,
				   .creator_role = membership_role(folder, &folder->founder),
				   .creator_model_role =
					   membership_role(team->model, &folder->founder)};

	for (size_t k = 0; k < folder->seats_count; k++)
		facts.has_successor |= team_is_successor(team, &folder->seats[k].device);
	if (team->stage != PEOPLE_STAGE_DONE)
		facts.owner = team_owner_judge(d, team);
	return team_next_step(facts);
}

bool team_handover_is_keeper(struct daemon *d, const struct membership *folder,
			     const struct device_id *device)
{
	struct folder *f = roster_edit_open(d, folder);
	bool is_keeper = false;

	if (!f)
		return false;
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));

	host_lock(f->host);
	const uint32_t count = members ? node_members(host_node(f->host), members, MEMBERS_MAX) : 0;

	host_unlock(f->host);
	loop_put(d->loop, f);
	for (uint32_t k = 0; k < count; k++)
		is_keeper |= members[k].keeps && device_equal(&members[k].device, device);
	free(members);
	return is_keeper;
}

/* Return true if a device has never had an offer, or has an open one from the creator that this
 * device must repeat.  An offer that was declined or cancelled is not made again. */
static bool lacks_offer(struct daemon *d, const struct team *team, const struct device_id *device)
{
	struct folder *f = roster_edit_open(d, team->folder);
	bool has_had_one = false, has_creators = false, has_ours = false;
	const struct people_invitation *i;

	if (!f)
		return false;
	host_lock(f->host);
	const struct people *people = node_people_get(host_node(f->host));

	for (uint32_t k = 0; people && (i = roster_people_invitation_at(people, k)); k++) {
		if (!i->terms.is_offer || !device_equal(&i->terms.key, device))
			continue;
		has_had_one = true;
		has_ours |= device_equal(&i->issuer, &d->device.pub);
		has_creators |= device_equal(&i->issuer, &team->folder->founder) &&
				(i->bar == BAR_NONE || i->bar == BAR_ISSUER_DEMOTED);
	}
	host_unlock(f->host);
	loop_put(d->loop, f);
	return !has_had_one || (has_creators && !has_ours);
}

/* ---- records ---- */

static enum exits write_note(struct daemon *d, const struct membership *in,
			     const struct membership *about, enum people_stage stage,
			     struct folders_say *say)
{
	struct people_record note = {.action = PEOPLE_TEAM, .stage = stage};

	memcpy(note.id.b, about->id.b, sizeof(note.id.b));
	return roster_edit_write(d, in, &note, say);
}

static const char *person_of(const struct membership_seat *seat)
{
	return seat->label.person[0] && !seat->label.is_default ? seat->label.person : nullptr;
}

enum exits team_handover_announce(struct daemon *d, const struct membership *folder,
				  const struct membership *model, struct folders_say *say)
{
	const struct membership_seat *self = membership_seat(model, &d->device.pub);
	struct people_record label = {.action = PEOPLE_LABEL, .device = d->device.pub};
	enum exits x = dependents_write_receipts(d, folder, model,
						 say); /* first, so that nobody is warned */

	if (!x)
		x = write_note(d, model, folder, PEOPLE_STAGE_CREATED, say);
	if (x || !self || !person_of(self))
		return x;
	memcpy(label.person, self->label.person, sizeof(label.person));
	return roster_edit_write(d, folder, &label, say);
}

/* ---- steps ---- */

/* Offer the folder to each member of the model that lacks it, and record that stage. */
static enum exits make_offers(struct daemon *d, const struct mine *m, const struct team *team,
			      enum people_stage stage, struct folders_say *say)
{
	for (size_t k = 0; k < team->model->seats_count; k++) {
		const struct membership_seat *seat = &team->model->seats[k];

		if (team_place_of(m, seat, clock_wall_ms()) != TEAM_INCLUDED)
			continue;
		if (membership_seat(team->folder, &seat->device) ||
		    !lacks_offer(d, team, &seat->device))
			continue;
		const enum exits x = sent_offers_make(
			d, team->folder->name, &seat->device, seat->role,
			(struct persons_terms){person_of(seat), seat->until_ms}, say);

		if (x)
			return x;
	}
	if (stage == PEOPLE_STAGE_TAKEN && team_awaits_second_admin(&m->facts, team))
		return EXIT_DONE;
	return write_note(d, team->folder, team->model, stage, say);
}

static enum exits set_role(struct daemon *d, const struct team *team, struct folders_say *say)
{
	const struct device_id *creator = &team->folder->founder;
	const enum role role = membership_role(team->model, creator);

	assert(role == ROLE_READER || role == ROLE_WRITER);
	return roster_edit_step(
		d, team->folder,
		&(struct event){.kind = EV_ADMIT, .member = {MEMBER_ROLE, *creator, role}}, say);
}

/* Give the creator her last day, and the others one that they have got since their offers. */
static enum exits copy_dates(struct daemon *d, const struct team *team, struct folders_say *say)
{
	for (size_t k = 0; k < team->folder->seats_count; k++) {
		const struct membership_seat *seat = &team->folder->seats[k];
		const struct membership_seat *there = membership_seat(team->model, &seat->device);
		struct people_record date = {.action = PEOPLE_UNTIL};

		if (seat->role == ROLE_NONE || seat->role == ROLE_ADMIN || seat->until_ms)
			continue;
		if (!there || !there->until_ms)
			continue;
		memcpy(date.id.b, seat->device.b, sizeof(date.id.b));
		date.until_ms = MAX(there->until_ms, clock_wall_ms() + LAST_MINUTE_MS);
		const enum exits x = roster_edit_write(d, team->folder, &date, say);

		if (x)
			return x;
	}
	return EXIT_DONE;
}

/* A helper cannot declare itself a keeper.  This happens once, so an admin can undo it. */
static enum exits appoint_helpers(struct daemon *d, const struct team *team,
				  struct folders_say *say)
{
	for (size_t k = 0; k < team->folder->seats_count; k++) {
		const struct membership_seat *seat = &team->folder->seats[k];
		struct folder *f =
			seat->role == ROLE_HELPER ? roster_edit_open(d, team->folder) : nullptr;

		if (!f)
			continue;
		host_lock(f->host);
		const bool was_keeper = node_was_keeping_helper(host_node(f->host), &seat->device);

		host_unlock(f->host);
		loop_put(d->loop, f);
		if (was_keeper || !team_handover_is_keeper(d, team->model, &seat->device))
			continue;
		struct event ev = {.kind = EV_KEEP_HELPER,
				   .hold = {.helper = seat->device, .yes = true}};
		const enum exits x = roster_edit_step(d, team->folder, &ev, say);

		if (x)
			return x;
	}
	return EXIT_DONE;
}

/* Take the next step if it is this device's.  Its records cause another review. */
static enum exits take_step(struct daemon *d, const struct mine *m, const struct team *team,
			    struct folders_say *say)
{
	const struct device_id *creator = &team->folder->founder;
	const enum team_step step = team_handover_next_step(d, team);

	if (step == TEAM_STEP_SET_ROLE && device_equal(creator, &d->device.pub))
		return set_role(d, team, say);
	if (!team_is_successor(team, &d->device.pub))
		return EXIT_DONE;
	if (step == TEAM_STEP_TAKE_OVER)
		return make_offers(d, m, team, PEOPLE_STAGE_TAKEN, say);
	if (step == TEAM_STEP_SET_ROLE)
		return loop_offers_is_connected(d->loop, creator) ? EXIT_DONE
								  : set_role(d, team, say);
	if (step != TEAM_STEP_REPLACE_OWNER && step != TEAM_STEP_SET_OWNER &&
	    step != TEAM_STEP_FINISH)
		return EXIT_DONE;
	const enum exits x = copy_dates(d, team, say);

	if (x || step == TEAM_STEP_REPLACE_OWNER)
		return x;
	return step == TEAM_STEP_SET_OWNER
		       ? team_owner_set(d, team, say)
		       : write_note(d, team->folder, team->model, PEOPLE_STAGE_DONE, say);
}

/* Find a folder that this device administers, and its model. */
static bool find_team(const struct person_view *view, const char *name, struct team *ret)
{
	const struct membership *folder = view ? person_view_folder(view, name) : nullptr;

	return folder && folder->own_role == ROLE_ADMIN &&
	       team_find(&view->mine->facts, folder, ret);
}

static enum exits offer_as_creator(struct daemon *d, const char *name, struct folders_say *say)
{
	auto_view view = person_view_take(d);
	struct team team;

	if (!find_team(view, name, &team))
		return folders_failed(say, EXIT_REFUSED,
				      "cannot share \"%s\" with a team: this computer is not its "
				      "admin, or has left the folder that it was created like",
				      name);
	if (team.stage != PEOPLE_STAGE_CREATED)
		return EXIT_DONE;
	/* An admin's command returns with the owner key in place. */
	if (team.is_by_admin && team_owner_judge(d, &team) == TEAM_OWNER_DUE) {
		const enum exits x = team_owner_set(d, &team, say);

		if (x)
			return x;
	}
	return make_offers(d, view->mine, &team, PEOPLE_STAGE_OFFERED, say);
}

enum exits team_handover_offer(struct daemon *d, const char *name, struct folders_say *say)
{
	(void)pthread_mutex_lock(&mutex);
	const enum exits x = offer_as_creator(d, name, say);

	(void)pthread_mutex_unlock(&mutex);
	return x;
}

static void review_folder(struct daemon *d, const struct person_view *view, const char *name)
{
	struct folders_say say;
	struct team team;

	if (!find_team(view, name, &team))
		return;
	enum exits x = appoint_helpers(d, &team, &say);

	if (!x && team.stage != PEOPLE_STAGE_DONE) {
		auto_view newer = person_view_take(d); /* I1 */

		if (find_team(newer, name, &team))
			x = take_step(d, newer->mine, &team, &say);
	}
	if (x && x != EXIT_REFUSED) /* This device is still joining, or was just demoted. */
		report(REPORT_WARN, "%s: cannot hand the folder over to its team: %s", name,
		       say.text);
}

void team_handover_begin_guest(struct daemon *d, const char *name)
{
	(void)pthread_mutex_lock(&mutex);
	auto_view view = person_view_take(d); /* I1 */
	const struct membership *folder = view ? person_view_folder(view, name) : nullptr;

	if (folder)
		team_owner_pass_to_guest(d, view->mine, folder);
	(void)pthread_mutex_unlock(&mutex);
}

void team_handover_review(struct daemon *d, const struct person_view *view)
{
	const struct mine_facts *facts = &view->mine->facts;

	(void)pthread_mutex_lock(&mutex);
	for (size_t k = 0; k < facts->folders_count; k++) {
		team_owner_pass_to_guest(d, view->mine, &facts->folders[k]);
		review_folder(d, view, facts->folders[k].name);
	}
	(void)pthread_mutex_unlock(&mutex);
}
