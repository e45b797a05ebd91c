// SPDX-License-Identifier: MIT
/* own_paper.c - gather the facts for the rules of person/paper.h, and carry out their decisions */
#include "daemon/rpc/offers/own_paper.h"
#include "base/cleanup.h"
#include "codec/offer_wire.h"
#include "daemon/rpc/members/owner_methods.h"
#include "daemon/rpc/offer_state.h"
#include "daemon/rpc/paper_state.h"
#include "folder/bucket/hostbucket.h"
#include "person/colleagues.h"
#include "person/coverage.h"
#include "person/paper_mine.h"
#include "replica/parts/peers/node_people.h"

/* ---- the facts ---- */

struct surveying {
	const struct mine *mine;
	const struct paper *paper;
};

static struct paper_folder describe(const struct surveying *s, struct folder *f,
				    const struct membership *members)
{
	const int64_t now_ms = host_wall_ms(f->host);
	const bool can_write = members->own_role != ROLE_NONE && !hostbucket_is_read_only(f->host);
	struct paper_folder ret = {.is_removed = members->own_role == ROLE_NONE};
	const struct roster_member *unused;
	struct owner_key owner;

	host_lock(f->host);
	const struct roster *r = node_people_roster(host_node(f->host));
	const struct roster_member *key = s->paper->exists ? roster_find(r, &s->paper->key) : NULL;
	const enum owner_obstacle obstacle = roster_owner_obstacle(r, OWNER_FIRST, &unused);

	ret.is_admin = can_write && obstacle != OBSTACLE_NOT_ADMIN;
	ret.is_senior = obstacle == OBSTACLE_NONE;
	ret.has_owner_key = roster_owner_key(r, &owner);
	if (ret.has_owner_key && owner.key)
		ret.owner_key = owner.key->device;
	ret.has_made_owner_key = ret.has_owner_key && owner.author &&
				 device_equal(&owner.author->device, &s->mine->facts.self);
	ret.has_paper = key && key->sheet && key->role == ROLE_ADMIN;
	ret.has_dropped_paper = key && key->role == ROLE_NONE;
	/* A team's folder has no other members until its invitations are used. */
	ret.has_other_people =
		paper_mine_has_other_people(s->mine, s->paper, members) ||
		coverage_has_invitee_below(s->mine, members, WHOSE_ONE_OF_SEVERAL, now_ms);
	host_unlock(f->host);
	return ret;
}

struct own_paper_survey *own_paper_survey(struct daemon *d, const struct person_view *view)
{
	struct own_paper_survey *ret = view ? calloc(1, sizeof(*ret)) : NULL;
	struct folder *f;

	if (!ret)
		return NULL;
	const struct surveying s = {view->mine, &ret->paper};

	ret->paper = paper_state_get(&d->paths);
	ret->is_source_revoked = paper_mine_is_source_revoked(view->mine, &ret->paper);
	if (ret->paper.is_received)
		(void)snprintf(ret->source_name, sizeof(ret->source_name), "%s",
			       mine_describe(view->mine, &ret->paper.source).name);
	for (uint32_t i = 0; i < LOOP_FOLDERS_MAX && (f = loop_at(d->loop, i));
	     loop_put(d->loop, f), i++) {
		const struct membership *members = person_view_folder(view, f->name);

		if (!members) /* It has opened just now. */
			continue;
		ret->folders[ret->count] = describe(&s, f, members);
		const struct membership_seat *key =
			membership_seat(members, &ret->folders[ret->count].owner_key);

		ret->has_colleagues_key[ret->count] =
			key && colleagues_include(view->mine, &key->admitted_by);
		memcpy(ret->names[ret->count], f->name, sizeof(f->name));
		ret->ids[ret->count++] = f->id;
	}
	ret->is_trusted = paper_is_trusted(&ret->paper, ret->is_source_revoked) &&
			  !paper_mine_is_handed_down(view->mine, &ret->paper) &&
			  !paper_is_superseded(&ret->paper, ret->folders, ret->count);
	return ret;
}

/* ---- other computers ---- */

bool own_paper_told(struct daemon *d, const struct mine *m, bool is_trusted,
		    const struct device_id *to, struct device_id *ret)
{
	const struct paper paper = paper_state_get(&d->paths);
	const struct paper_peer peer = paper_mine_peer(m, to);

	if (!paper_is_told(&paper, is_trusted, &peer))
		return false;
	*ret = paper.key;
	return true;
}

static bool is_appointed(struct daemon *d, const struct paper *paper, const struct device_id *key)
{
	bool is_heir = false;
	struct folder *f;

	if (!paper->exists || device_equal(&paper->key, key))
		return false;
	for (uint32_t i = 0; !is_heir && (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		host_lock(f->host);
		is_heir = roster_owner_has_heir(node_people_roster(host_node(f->host)), &paper->key,
						key);
		host_unlock(f->host);
	}
	return is_heir;
}

/* A roster may show an appointment later than a message does, so each review reads them all. */
static void hear(struct daemon *d, const struct mine *m)
{
	struct offer_state_cursor cursor = {0};
	struct offer_wire_message message;
	struct paper_report heard;
	struct device_id from;
	auto_wr value = {0};

	while (offer_state_next(OFFERS_MESSAGES, &cursor, &value)) {
		if (offer_wire_decode(wr_view(&value), &message) ||
		    message.paper.len != sizeof(heard.key.b))
			continue;
		const struct paper paper = paper_state_get(&d->paths);

		memcpy(from.b, cursor.key, sizeof(from.b));
		memcpy(heard.key.b, message.paper.at, sizeof(heard.key.b));
		heard.from = paper_mine_peer(m, &from);
		heard.is_appointed = is_appointed(d, &paper, &heard.key);
		(void)!paper_state_hear(&d->paths, &heard);
	}
}

/* ---- promoting ---- */

static void promote(struct daemon *d, const struct own_paper_survey *survey, size_t index)
{
	struct owner_request request = {.action = OWNER_FIRST, .record.key = survey->paper.key};
	struct folder *f = loop_get(d->loop, survey->names[index]);

	if (!f)
		return;
	const bool is_same = memcmp(&f->id, &survey->ids[index], sizeof(f->id)) == 0;
	const enum err e = is_same ? owner_methods_run(f, &request) : ERR_OK;

	if (e && e != ERR_REFUSED) /* The roster has changed since the survey. */
		report(REPORT_WARN, "%s: cannot make your recovery paper the owner: %s", f->name,
		       err_text(e));
	loop_put(d->loop, f);
}

bool own_paper_review(struct daemon *d, const struct person_view *view)
{
	hear(d, view->mine);
	if (!paper_state_get(&d->paths).exists)
		return false;
	struct own_paper_survey *s = own_paper_survey(d, view);
	const bool is_trusted = s && s->is_trusted;

	for (size_t k = 0; s && k < s->count; k++)
		if (paper_is_promoted(&s->paper, s->is_source_revoked, &s->folders[k]))
			promote(d, s, k);
	free(s);
	return is_trusted;
}
