// SPDX-License-Identifier: MIT
/* owner_status.c - a folder's owner key, as JSON */
#include "daemon/rpc/owner_status.h"
#include "daemon/rpc/paper_state.h"
#include "os/field.h"
#include "person/coverage.h"
#include "person/paper_mine.h"
#include "person/team.h"
#include "replica/members/roster_owner.h"
#include "replica/members/roster_recovery.h"
#include "replica/parts/peers/node_people.h"

#define NEW_MS (INT64_C(3) * 24 * 3600 * 1000) /* for so long, a new owner key is announced */

static json_t *key_json(const struct owner_key *owner)
{
	char id[2 * HASH_LEN + 1];
	json_t *o = json_object();

	ids_hex(BYTES_OF(owner->record.b), id);
	field_set_text(o, "id", id);
	field_set_text(o, "name", owner->key ? owner->key->name : "unknown");
	field_set_text(o, "by", owner->author ? owner->author->name : "an unknown computer");
	return o;
}

static json_t *rivals_json(const struct roster *r)
{
	const struct roster_member *member;
	json_t *list = json_array();
	struct owner_key theirs;

	for (uint32_t cursor = 0; (member = roster_owner_next_rival(r, &cursor, &theirs));) {
		json_t *o = key_json(&theirs);

		field_set_text(o, "trusted_by", member->name);
		field_set_flag(o, "replaced", roster_owner_has_replaced(r, &theirs));
		(void)json_array_append_new(list, o);
	}
	return list;
}

struct doubt { /* a copy, which stays valid without the lock */
	enum doubt_cause cause;
	struct roster_member key, maker;
	struct hash approval;
};

static struct doubt find_doubt(const struct folder *f)
{
	struct doubt copy = {.cause = DOUBT_NONE};
	struct owner_doubt found;

	host_lock(f->host);
	struct node *n = host_node(f->host);
	const struct people *people = node_people_get(n);

	if (people)
		copy.cause = roster_recovery_find_doubt(node_people_roster(n), people, &found);
	if (copy.cause >= DOUBT_RETIRED_FOR_SELF)
		copy = (struct doubt){copy.cause, *found.key, *found.maker, found.approval};
	host_unlock(f->host);
	return copy;
}

static json_t *member_json(const char *name, const struct device_id *device)
{
	char id[2 * sizeof(device->b) + 1];
	json_t *o = json_object();

	ids_hex(BYTES_OF(device->b), id);
	field_set_text(o, "name", name);
	field_set_text(o, "device", id);
	return o;
}

static bool is_admin(const struct daemon *d, const struct folder *f)
{
	host_lock(f->host);
	const enum role role = node_role(host_node(f->host), &d->device.pub);

	host_unlock(f->host);
	return role == ROLE_ADMIN;
}

static bool warns_of_retirement(struct daemon *d, const struct folder *f, const struct doubt *doubt,
				bool is_removal)
{
	const struct paper paper = paper_state_get(&d->paths);
	struct paper_retirement facts = {
		.is_admin = is_admin(d, f),
		.is_own_paper = paper.exists && device_equal(&paper.key, &doubt->key.device)};

	if (!is_removal && !paper_warns_of_retirement(&facts)) /* Spare "status" the view. */
		return false;
	auto_view view = person_view_take(d);
	const struct membership *members = view ? person_view_folder(view, f->name) : NULL;

	if (members) {
		const struct mine_answer *answer =
			mine_find_answer(view->mine, &doubt->maker.device);

		facts.was_own_computer = answer && answer->role != ROLE_NONE;
		facts.speaks_for_others = is_removal && doubt->cause == DOUBT_RETIRED &&
					  coverage_has_other_people(view->mine, members);
	}
	return paper_warns_of_retirement(&facts);
}

/* Return true if the maker has only copied the public key from the folder's model or original,
 * where nobody doubts it.  That needs no words. */
static bool is_key_of_model(struct daemon *d, const struct folder *f, const struct doubt *doubt)
{
	auto_view view = person_view_take(d);
	const struct membership *members = view ? person_view_folder(view, f->name) : nullptr;
	struct team team = {.folder = members};

	if (members && !team_find(&view->mine->facts, members, &team))
		team.model = team_original_of(&view->mine->facts, members);
	if (!team.model)
		return false;
	if (!team_has_passed_key(&team, &doubt->key.device, &doubt->maker.device))
		return false;
	struct folder *model = loop_get(d->loop, team.model->name);

	if (!model)
		return false;
	const bool is_trusted = owner_status_is_key(model, &doubt->key.device) &&
				find_doubt(model).cause < DOUBT_RETIRED_FOR_SELF;

	loop_put(d->loop, model);
	return is_trusted;
}

static json_t *doubt_json(struct daemon *d, const struct folder *f, bool is_removal)
{
	const struct doubt doubt = find_doubt(f);

	if (doubt.cause < DOUBT_RETIRED_FOR_SELF)
		return json_null();
	if (doubt.cause != DOUBT_REVOKED && !warns_of_retirement(d, f, &doubt, is_removal))
		return json_null();
	if (is_key_of_model(d, f, &doubt))
		return json_null();
	json_t *o = member_json(doubt.key.name, &doubt.key.device);

	field_set_text(o, "by", doubt.maker.name);
	field_set_flag(o, "retired", doubt.cause != DOUBT_REVOKED);
	return o;
}

void owner_status_add_doubt(struct daemon *d, const struct folder *f, json_t *folder)
{
	field_set(folder, "doubtful_owner_key", doubt_json(d, f, true));
}

void owner_status_add_heir(const struct person_view *view, const struct folder *f, json_t *folder)
{
	const struct membership *members = person_view_folder(view, f->name);
	const struct membership_seat *heir =
		members ? paper_mine_find_heir(view->mine, members) : NULL;
	const enum doubt_cause cause = heir ? find_doubt(f).cause : DOUBT_NONE;

	if (cause == DOUBT_IF_SELF_LEAVES || cause == DOUBT_RETIRED_FOR_SELF)
		field_set(folder, "heir", member_json(heir->name, &heir->device));
}

bool owner_status_find_doubt(const struct folder *f, const struct device_id *key,
			     struct hash *ret_approval)
{
	const struct doubt doubt = find_doubt(f);

	if (doubt.cause < DOUBT_RETIRED_FOR_SELF || !device_equal(&doubt.key.device, key))
		return false;
	*ret_approval = doubt.approval;
	return true;
}

void owner_status_add(struct daemon *d, const struct folder *f, json_t *folder)
{
	const int64_t now_ms = host_wall_ms(f->host);
	const struct roster_member *unused;
	struct owner_key owner;

	host_lock(f->host);
	const struct roster *r = node_people_roster(host_node(f->host));

	if (roster_owner_key(r, &owner)) {
		const int64_t since_ms = roster_owner_since_ms(r);
		json_t *o = key_json(&owner);

		field_set_flag(o, "new", since_ms > now_ms - NEW_MS);
		field_set(folder, "owner_key", o);
	}
	field_set_flag(folder, "owner_key_possible",
		       roster_owner_obstacle(r, OWNER_FIRST, &unused) == OBSTACLE_NONE);
	field_set(folder, "other_owner_keys", rivals_json(r));
	field_set_flag(folder, "recovery_key_revocable",
		       roster_recovery_cover(r) == RECOVERY_REVOCABLE);
	field_set_flag(folder, "lacks_second_admin", roster_recovery_lacks_second_admin(r));
	host_unlock(f->host);
	field_set(folder, "doubtful_owner_key", doubt_json(d, f, false));
}

bool owner_status_is_key(const struct folder *f, const struct device_id *device)
{
	host_lock(f->host);
	const bool is_key = roster_owner_is(node_people_roster(host_node(f->host)), device);

	host_unlock(f->host);
	return is_key;
}
