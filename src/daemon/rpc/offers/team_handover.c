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
#include "daemon/rpc/members/owner_methods.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/offers/sent_offers.h"
#include "folder/bucket/hostbucket.h"
#include "folder/loop/loop_offers.h"
#include "os/clock.h"
#include "person/revocations.h"
#include "replica/members/roster_recovery.h"
#include "replica/parts/peers/node_people.h"

constexpr int64_t LAST_MINUTE_MS = 60'000; /* A date that has passed cannot be recorded. */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* I1; before that of person_view.c */

/* Get the open folder that a view describes.  Returns NULL if it has closed since. */
static struct folder *open_folder(struct daemon *d, const struct membership *folder)
{
	struct folder *f = loop_get(d->loop, folder->name);

	if (!f || memcmp(&f->id, &folder->id, sizeof(f->id)) == 0)
		return f;
	loop_put(d->loop, f);
	return nullptr;
}

/* ---- facts ---- */

struct ownership {
	bool exists, is_doubtful;
	bool can_be_made; /* by this device */
	struct device_id key, author;
};

static struct ownership ownership_of(struct daemon *d, const struct membership *folder)
{
	struct folder *f = open_folder(d, folder);
	struct ownership ret = {};
	const struct roster_member *unused;
	struct owner_key owner;

	if (!f)
		return ret;
	host_lock(f->host);
	struct roster *r = node_people_roster(host_node(f->host));
	const struct people *people = node_people_get(host_node(f->host));

	ret.can_be_made = roster_owner_obstacle(r, OWNER_FIRST, &unused) == OBSTACLE_NONE;
	ret.exists = roster_owner_key(r, &owner) && owner.key;
	if (ret.exists) {
		ret.key = owner.key->device;
		ret.author = owner.author ? owner.author->device : (struct device_id){};
		ret.is_doubtful =
			!people || roster_recovery_find_doubt(r, people, &(struct owner_doubt){}) >=
					   DOUBT_RETIRED;
	}
	host_unlock(f->host);
	loop_put(d->loop, f);
	return ret;
}

bool team_handover_find_key(struct daemon *d, const struct membership *model, struct device_id *ret)
{
	const struct ownership owner = ownership_of(d, model);

	*ret = owner.key;
	return owner.exists && !owner.is_doubtful;
}

static enum team_owner judge_owner(struct daemon *d, const struct team *team)
{
	const struct ownership present = ownership_of(d, team->folder);
	struct device_id key;
	const bool has_key = team_handover_find_key(d, team->model, &key);
	const struct membership_seat *seat = membership_seat(team->folder, &key);

	if (present.exists && device_equal(&present.key, &key))
		return TEAM_OWNER_SETTLED;
	if (present.exists)
		return device_equal(&present.author, &team->folder->founder) ? TEAM_OWNER_OTHER
									     : TEAM_OWNER_SETTLED;
	if (seat && (!seat->is_key || seat->role != ROLE_ADMIN)) /* An admin has removed the key. */
		return TEAM_OWNER_SETTLED;
	return has_key ? TEAM_OWNER_DUE : TEAM_OWNER_SETTLED;
}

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
		facts.owner = judge_owner(d, team);
	return team_next_step(facts);
}

bool team_handover_is_keeper(struct daemon *d, const struct membership *folder,
			     const struct device_id *device)
{
	struct folder *f = open_folder(d, folder);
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
	struct folder *f = open_folder(d, team->folder);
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

static enum exits run_event(struct daemon *d, const struct membership *folder, struct event *ev,
			    struct folders_say *say)
{
	struct folder *f = open_folder(d, folder);

	if (!f)
		return folders_none(d, folder->name, say);
	const enum err e = hostbucket_is_read_only(f->host) ? ERR_ROFS : host_step(f->host, ev);

	loop_put(d->loop, f);
	return e ? folders_failed(say, exits_of(e), "cannot change the members of \"%s\": %s",
				  folder->name, err_text(e))
		 : EXIT_DONE;
}

static enum exits write_record(struct daemon *d, const struct membership *folder,
			       const struct people_record *record, struct folders_say *say)
{
	return run_event(d, folder, &(struct event){.kind = EV_INVITE, .invite.record = record},
			 say);
}

static enum exits write_note(struct daemon *d, const struct membership *in,
			     const struct membership *about, enum people_stage stage,
			     struct folders_say *say)
{
	struct people_record note = {.action = PEOPLE_TEAM, .stage = stage};

	memcpy(note.id.b, about->id.b, sizeof(note.id.b));
	return write_record(d, in, &note, say);
}

static const char *person_of(const struct membership_seat *seat)
{
	return seat->label.person[0] && !seat->label.is_default ? seat->label.person : nullptr;
}

/* Record in the model which of its revoked devices are no members of the folder (R27). */
static enum exits write_receipts(struct daemon *d, const struct membership *folder,
				 const struct membership *model, struct folders_say *say)
{
	struct people_record receipt = {.action = PEOPLE_TEAM, .stage = PEOPLE_STAGE_OFFERED};

	for (size_t k = 0; model->own_role >= ROLE_WRITER && k < model->removals_count; k++) {
		const struct membership_removal *r = &model->removals[k];

		if (membership_role(folder, &r->subject) != ROLE_NONE ||
		    !team_lacks_receipt(model, &folder->id, r))
			continue;
		receipt.id = team_receipt(&folder->id, r);
		const enum exits x = write_record(d, model, &receipt, say);

		if (x)
			return x;
	}
	return EXIT_DONE;
}

enum exits team_handover_announce(struct daemon *d, const struct membership *folder,
				  const struct membership *model, struct folders_say *say)
{
	const struct membership_seat *self = membership_seat(model, &d->device.pub);
	struct people_record label = {.action = PEOPLE_LABEL, .device = d->device.pub};
	enum exits x = write_receipts(d, folder, model, say); /* first, so that nobody is warned */

	if (!x)
		x = write_note(d, model, folder, PEOPLE_STAGE_CREATED, say);
	if (x || !self || !person_of(self))
		return x;
	memcpy(label.person, self->label.person, sizeof(label.person));
	return write_record(d, folder, &label, say);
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
	return run_event(d, team->folder,
			 &(struct event){.kind = EV_ADMIT, .member = {MEMBER_ROLE, *creator, role}},
			 say);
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
		const enum exits x = write_record(d, team->folder, &date, say);

		if (x)
			return x;
	}
	return EXIT_DONE;
}

static enum exits set_owner(struct daemon *d, const struct team *team, struct folders_say *say)
{
	struct owner_request request = {.action = OWNER_FIRST};
	const struct device_id *key = &request.record.key;

	if (!ownership_of(d, team->folder).can_be_made) /* It is another admin's turn. */
		return EXIT_DONE;
	if (!team_handover_find_key(d, team->model, &request.record.key))
		return EXIT_DONE;
	if (!membership_seat(team->folder, key)) {
		struct event ev = {.kind = EV_ADMIT,
				   .member = {.what = MEMBER_ADD, .subject = *key}};
		const enum exits x = run_event(d, team->folder, &ev, say);

		if (x)
			return x;
	}
	struct folder *f = open_folder(d, team->folder);

	if (!f)
		return EXIT_DONE;
	const enum err e = owner_methods_run(f, &request);

	loop_put(d->loop, f);
	if (!e ||
	    e == ERR_REFUSED) /* A member is just joining.  Its next record causes a review. */
		return EXIT_DONE;
	return folders_failed(say, exits_of(e), "cannot make the team's key the owner key: %s",
			      err_text(e));
}

/* A helper cannot declare itself a keeper.  This happens once, so an admin can undo it. */
static enum exits appoint_helpers(struct daemon *d, const struct team *team,
				  struct folders_say *say)
{
	for (size_t k = 0; k < team->folder->seats_count; k++) {
		const struct membership_seat *seat = &team->folder->seats[k];
		struct folder *f =
			seat->role == ROLE_HELPER ? open_folder(d, team->folder) : nullptr;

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
		const enum exits x = run_event(d, team->folder, &ev, say);

		if (x)
			return x;
	}
	return EXIT_DONE;
}

/* Find an open offer, by any admin, to a device that has left the model.  *cursor starts at 0. */
static bool next_ended_offer(struct daemon *d, const struct mine *m,
			     const struct membership *folder, uint32_t *cursor,
			     struct hash *ret_token)
{
	struct folder *f = open_folder(d, folder);
	const struct people_invitation *i = nullptr;

	if (!f)
		return false;
	host_lock(f->host);
	const struct people *people = node_people_get(host_node(f->host));

	while (people && (i = roster_people_invitation_at(people, (*cursor)++))) {
		if (!i->terms.is_offer || i->bar != BAR_NONE)
			continue;
		*ret_token = i->terms.id;
		if (team_has_left(&m->facts, folder, &i->terms.key))
			break;
	}
	host_unlock(f->host);
	loop_put(d->loop, f);
	return i != nullptr;
}

static enum exits cancel_ended_offers(struct daemon *d, const struct mine *m,
				      const struct membership *folder, struct folders_say *say)
{
	struct people_record cancel = {.action = PEOPLE_CANCEL};
	enum exits x = EXIT_DONE;

	for (uint32_t cursor = 0; !x && next_ended_offer(d, m, folder, &cursor, &cancel.id);)
		x = write_record(d, folder, &cancel, say);
	return x;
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
		       ? set_owner(d, team, say)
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
		return folders_failed(
			say, EXIT_REFUSED,
			"cannot offer \"%s\" to a team: this device is not its admin, "
			"or has left the folder that it was created like",
			name);
	if (team.stage != PEOPLE_STAGE_CREATED)
		return EXIT_DONE;
	/* An admin's command returns with the owner key in place. */
	if (team.is_by_admin && judge_owner(d, &team) == TEAM_OWNER_DUE) {
		const enum exits x = set_owner(d, &team, say);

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

static void note_revocation(void *next, const struct revocations_finding *finding)
{
	if (finding->must_follow)
		*(struct revocations_finding *)next = *finding;
}

/* Revoke the members that were revoked in the model (R26) or the original (R30). */
static enum exits follow_revocations(struct daemon *d, const char *name, struct folders_say *say)
{
	for (uint32_t k = 0; k < MEMBERS_MAX; k++) {
		auto_view view = person_view_take(d); /* I1 */
		const struct membership *folder = view ? person_view_folder(view, name) : nullptr;
		struct revocations_finding next = {};
		struct team team;

		if (!folder || folder->own_role != ROLE_ADMIN)
			break;
		revocations_each(view->mine, folder, note_revocation, &next);
		if (!next.member)
			return find_team(view, name, &team)
				       ? write_receipts(d, folder, team.model, say)
				       : EXIT_DONE;
		struct event ev = {.kind = EV_ADMIT,
				   .member = {MEMBER_REMOVE, next.member->device, ROLE_NONE}};
		const enum exits x = run_event(d, folder, &ev, say);

		if (x)
			return x;
		report(REPORT_INFO, "%s: revoked %s, because it was revoked in \"%s\"", name,
		       next.member->name, next.revoked_in);
	}
	return EXIT_DONE;
}

static void review_folder(struct daemon *d, const struct person_view *view, const char *name)
{
	struct folders_say say;
	struct team team;

	if (!find_team(view, name, &team))
		return;
	enum exits x = team.model->removals_count ? follow_revocations(d, name, &say) : EXIT_DONE;

	if (!x)
		x = cancel_ended_offers(d, view->mine, team.folder, &say);
	if (!x)
		x = appoint_helpers(d, &team, &say);
	if (!x && team.stage != PEOPLE_STAGE_DONE) {
		auto_view newer = person_view_take(d); /* I1 */

		if (find_team(newer, name, &team))
			x = take_step(d, newer->mine, &team, &say);
	}
	if (x && x != EXIT_REFUSED) /* This device is still joining, or was just demoted. */
		report(REPORT_WARN, "%s: cannot hand the folder over to its team: %s", name,
		       say.text);
}

/* Give a guest's folder that has no owner key that of its original (R29). */
static enum exits pass_owner_key(struct daemon *d, const struct membership *folder,
				 const struct membership *original, struct folders_say *say)
{
	const struct team team = {.folder = folder, .model = original};

	return judge_owner(d, &team) == TEAM_OWNER_DUE ? set_owner(d, &team, say) : EXIT_DONE;
}

static void review_guest_folder(struct daemon *d, const struct mine *m,
				const struct membership *folder)
{
	const struct membership *original = team_original_of(&m->facts, folder);
	struct folders_say say;

	if (folder->own_role != ROLE_ADMIN || !original)
		return;
	enum exits x = pass_owner_key(d, folder, original, &say);

	if (x && x != EXIT_REFUSED)
		report(REPORT_WARN, "%s: %s", folder->name, say.text);
	if (!original->removals_count)
		return;
	/* The offers go first, so that no revoked device joins between the two steps. */
	x = cancel_ended_offers(d, m, folder, &say);
	if (!x)
		x = follow_revocations(d, folder->name, &say);
	if (x && x != EXIT_REFUSED) /* This device is still joining, or was just demoted. */
		report(REPORT_WARN, "%s: cannot repeat a revocation in \"%s\": %s", folder->name,
		       original->name, say.text);
}

void team_handover_begin_guest(struct daemon *d, const char *name)
{
	(void)pthread_mutex_lock(&mutex);
	auto_view view = person_view_take(d); /* I1 */
	const struct membership *folder = view ? person_view_folder(view, name) : nullptr;

	if (folder)
		review_guest_folder(d, view->mine, folder);
	(void)pthread_mutex_unlock(&mutex);
}

void team_handover_review(struct daemon *d, const struct person_view *view)
{
	const struct mine_facts *facts = &view->mine->facts;

	(void)pthread_mutex_lock(&mutex);
	for (size_t k = 0; k < facts->folders_count; k++) {
		review_guest_folder(d, view->mine, &facts->folders[k]);
		review_folder(d, view, facts->folders[k].name);
	}
	(void)pthread_mutex_unlock(&mutex);
}
