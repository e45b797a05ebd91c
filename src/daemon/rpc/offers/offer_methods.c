// SPDX-License-Identifier: MIT
/* offer_methods.c - the control methods for offers and for the user's own computers */
#include "daemon/rpc/offers/offer_methods.h"
#include "base/cleanup.h"
#include "daemon/rpc/guest_list.h"
#include "daemon/rpc/members/date_methods.h"
#include "daemon/rpc/members/decide.h"
#include "daemon/rpc/offer_state.h"
#include "daemon/rpc/offers/default_labels.h"
#include "daemon/rpc/offers/offer_exchange.h"
#include "daemon/rpc/offers/own_status.h"
#include "daemon/rpc/offers/received_offers.h"
#include "daemon/rpc/offers/sent_offers.h"
#include "daemon/rpc/offers/team_handover.h"
#include "daemon/rpc/offers/team_methods.h"
#include "daemon/rpc/people_status.h"
#include "daemon/rpc/tell.h"
#include "folder/loop/loop_offers.h"
#include "person/colleagues.h"
#include "person/coverage.h"
#include "person/mine_answers.h"

#define AWAIT_MAX_MS 3600000
#define OBSTACLE_MAX 1024

static json_t *hex_json(struct bytes id)
{
	char text[2 * HASH_LEN + 1];

	assert(id.len <= HASH_LEN);
	ids_hex(id, text);
	return json_string(text);
}

static json_t *id_json(const struct hash *token)
{
	return hex_json((struct bytes){token->b, PEOPLE_STATUS_ID_BYTES});
}

static json_t *computer_json(const struct mine_device *c, enum role role)
{
	return json_pack("{s:o, s:s, s:s}", "device", hex_json(BYTES_OF(c->device.b)), "name",
			 c->name, "role", role_text(role));
}

static enum exits lacks_memory(struct asked *a)
{
	return folders_failed(&a->say, EXIT_FAILED, "out of memory");
}

/* ---- lists ---- */

struct listing {
	struct daemon *daemon;
	const struct mine *mine;
	json_t *list;
	const json_t *guests;
	size_t preferred; /* the offers at its start, whose senders are the user's own */
};

/* Return true if an invitation is for a guest's folder, and comes from the inviting computer. */
static bool is_for_guest(const json_t *guests, const struct invitation *i)
{
	json_auto_t *id = hex_json(BYTES_OF(i->folder.b)), *sender = hex_json(BYTES_OF(i->admin.b));

	for (size_t k = 0; k < json_array_size(guests); k++) {
		const json_t *share = json_array_get(guests, k);

		if (json_equal(json_object_get(share, "id"), id))
			return json_equal(json_object_get(share, "computer_id"), sender);
	}
	return false;
}

static const struct membership *model_of(const struct mine *m, const struct received_offer *offer)
{
	return team_model_of_offer(&m->facts, &offer->entry.invitation.folder, &offer->from.device);
}

struct rivalry {
	const struct listing *listing;
	const struct folder_id *folder;
	struct hash best;
	int rank; /* of that offer; 0 if there is none */
};

static void rank_team_offer(void *rivalry, const struct received_offer *offer)
{
	struct rivalry *r = rivalry;
	const struct membership *model = model_of(r->listing->mine, offer);

	if (!model || memcmp(&offer->entry.invitation.folder, r->folder, sizeof(*r->folder)) != 0)
		return;
	/* An offer of the admin role can be accepted only from a connected sender. */
	const int rank =
		1 + (membership_role(model, &offer->from.device) == ROLE_ADMIN) +
		2 * loop_offers_is_connected(r->listing->daemon->loop, &offer->from.device);

	if (rank > r->rank) {
		r->rank = rank;
		r->best = offer->token;
	}
}

/* The team's admins repeat the creator's offers, which are about to end.  Only one is listed. */
static bool is_repeated(const struct listing *l, const struct received_offer *offer)
{
	struct rivalry r = {.listing = l, .folder = &offer->entry.invitation.folder};

	received_offers_each(l->mine, rank_team_offer, &r);
	return r.rank && memcmp(&r.best, &offer->token, sizeof(r.best)) != 0;
}

static void add_model(struct daemon *d, const struct membership *model, json_t *offer)
{
	tell_put(offer, "like", model->name);
	field_set_flag(offer, "keeps_model",
		       model->own_role == ROLE_HELPER ||
			       team_handover_is_keeper(d, model, &d->device.pub));
}

static void list_received(void *listing, const struct received_offer *offer)
{
	struct listing *l = listing;
	const struct invitation *i = &offer->entry.invitation;
	const struct mine_computer *own = mine_find(&l->mine->own, &offer->from.device);
	const bool is_own = own && own->role >= ROLE_WRITER; /* The others may add no files. */
	char text[INVITATION_TEXT_MAX];
	auto_wr obstacle = {0};
	const struct membership *model = model_of(l->mine, offer);

	if (invitation_print(i, text) || (model && is_repeated(l, offer)))
		return;
	json_t *o =
		json_pack("{s:o, s:s, s:s, s:s, s:s, s:o, s:b, s:s}", "id", id_json(&offer->token),
			  "folder", i->folder_name, "place", offer->entry.place, "role",
			  role_text((enum role)i->role), "from", offer->from.name, "device",
			  hex_json(BYTES_OF(i->admin.b)), "own", is_own, "invitation", text);

	tell_put(o, "shared_folder", model ? model->name : offer->from.folder);
	if (model)
		add_model(l->daemon, model, o);
	field_set_flag(o, "connected", loop_offers_is_connected(l->daemon->loop, &i->admin));
	if (offer->entry.size != OFFER_WIRE_NO_SIZE)
		field_set_number(o, "size", offer->entry.size);
	if (offer_state_get(OFFERS_OBSTACLES, offer->token.b, &obstacle) && obstacle.len)
		field_set(o, "obstacle", json_stringn((const char *)obstacle.at, obstacle.len));
	if (is_own && is_for_guest(l->guests, i))
		field_set_flag(o, "for_guest", true);
	if (!is_own)
		(void)json_array_append_new(l->list, o);
	else if (json_array_insert_new(l->list, l->preferred, o) == 0)
		l->preferred++;
}

static json_t *received_json(struct daemon *d, const struct mine *m)
{
	json_auto_t *guests = guest_list_all(d);
	struct listing l = {d, m, json_array(), guests, 0};

	received_offers_each(m, list_received, &l);
	return l.list;
}

static json_t *sent_json(struct daemon *d, const struct mine *m)
{
	struct sent_offers sent = {NULL, 0};
	json_t *list = sent_offers_list(d, &sent) ? NULL : json_array();

	for (size_t k = 0; k < sent.count; k++) {
		const struct sent_offer *offer = &sent.at[k];
		json_t *o = json_pack("{s:o, s:s, s:o, s:s}", "id", id_json(&offer->token), "to",
				      mine_describe(m, &offer->to).name, "device",
				      hex_json(BYTES_OF(offer->to.b)), "role",
				      role_text((enum role)offer->entry.invitation.role));

		tell_put(o, "folder", offer->folder);
		(void)json_array_append_new(list, o);
	}
	free(sent.at);
	return list;
}

/* List the user's computers, or else those whose folders this one only keeps. */
static json_t *computers_json(const struct mine *m, bool are_only_served)
{
	json_t *list = json_array();

	for (const struct mine_computer *c = m->own.at; c < m->own.at + m->own.count; c++) {
		const struct mine_device device = mine_describe(m, &c->device);

		if (c->is_only_served == are_only_served)
			(void)json_array_append_new(list, computer_json(&device, c->role));
	}
	return list;
}

static enum exits on_offers(struct asked *a)
{
	const uint64_t reviews = offer_exchange_await(
		field_number(a->parameters, "after_reviews"),
		MIN(field_number(a->parameters, "timeout_ms"), (uint64_t)AWAIT_MAX_MS));
	auto_view view = person_view_take(a->d);

	if (!view)
		return lacks_memory(a);
	const struct mine *m = view->mine;

	a->result = json_pack("{s:o, s:o, s:o, s:o, s:I}", "own", computers_json(m, false),
			      "served", computers_json(m, true), "received", received_json(a->d, m),
			      "sent", sent_json(a->d, m), "reviews", (json_int_t)reviews);
	field_set_flag(a->result, "shared", m->is_shared);
	return a->result ? EXIT_DONE : lacks_memory(a);
}

static json_t *select_for(const json_t *folder, const json_t *offers, const char *key)
{
	json_t *selected = json_array(), *offer;
	size_t i;

	json_array_foreach(offers, i, offer)
	{
		(void)json_object_del(offer, "invitation");
		if (field_is(offer, key, field_text(folder, "name")))
			(void)json_array_append(selected, offer);
	}
	return selected;
}

static void add_proposal(const struct person_view *view, json_t *folder)
{
	static const char *const names[COVERAGE_PROPOSALS] = {
		[COVERAGE_INCLUDED] = "included",
		[COVERAGE_NOT_ADMIN] = "not_admin",
		[COVERAGE_OTHER_PEOPLE] = "other_people",
		[COVERAGE_SHARED_COMPUTER] = "shared_computer"};
	const struct membership *known = person_view_folder(view, field_text(folder, "name"));

	if (!known)
		return;
	field_set_text(folder, "for_own_computer", names[coverage_propose(view->mine, known)]);
	field_set_flag(folder, "has_colleagues", colleagues_are_in(view->mine, known));
	own_status_add(view->mine, known, folder);
}

void offer_methods_add_status(struct daemon *d, const struct person_view *view, json_t *status)
{
	json_auto_t *received = view ? received_json(d, view->mine) : NULL;
	json_auto_t *sent = view ? sent_json(d, view->mine) : NULL;
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		field_set(folder, "offers", select_for(folder, received, "shared_folder"));
		field_set(folder, "offers_sent", select_for(folder, sent, "folder"));
		if (!view)
			continue;
		add_proposal(view, folder);
		team_methods_add_status(d, view, folder);
	}
}

/* ---- making offers ---- */

/* Find the request's device, which must share a folder with this one. */
static enum exits find_computer(struct asked *a, const struct person_view *view,
				struct mine_device *ret)
{
	struct candidate found;
	const enum exits x = decide_find_member(a, false, &found);

	if (x)
		return x;
	if (!view)
		return lacks_memory(a);
	*ret = mine_describe(view->mine, &found.member.device);
	if (ret->highest_role == ROLE_NONE)
		return folders_failed(&a->say, EXIT_NO_SUCH,
				      "\"%s\" is not another computer that shares a folder with "
				      "this one. To see those, run: peerfs devices",
				      found.member.name);
	return EXIT_DONE;
}

static enum exits find_receiver(struct asked *a, const struct person_view *view,
				struct mine_device *ret)
{
	const enum exits x = find_computer(a, view, ret);

	if (x || ret->standing == STANDING_MEMBER)
		return x;
	return folders_failed(&a->say, EXIT_REFUSED,
			      "cannot invite %s directly: it was revoked in \"%s\". If you trust "
			      "it, invite it with a code: peerfs invite FOLDER",
			      ret->name, ret->folder);
}

/* Without the user's word, a device gets no more than it has, and does not become an admin. */
static enum exits on_computer(struct asked *a)
{
	auto_view view = person_view_take(a->d);
	struct mine_device c = {.standing = STANDING_UNKNOWN};
	const enum exits x = find_receiver(a, view, &c);

	if (x)
		return x;
	const struct mine_computer *own = mine_includes(view->mine, &c.device)
						  ? mine_find(&view->mine->own, &c.device)
						  : NULL;

	a->result = computer_json(&c, own ? own->role : MIN(c.lowest_role, (enum role)ROLE_WRITER));
	field_set_flag(a->result, "own", own != NULL);
	field_set_flag(a->result, "colleague", colleagues_include(view->mine, &c.device));
	field_set_flag(a->result, "labelled_foreign",
		       colleagues_is_labelled_foreign(&view->mine->facts, &c.device));
	return EXIT_DONE;
}

/* Work out the person and the last day of an offer.  until_ms is the request's, or 0. */
static enum exits choose_terms(struct asked *a, const struct mine *m, const struct mine_device *to,
			       enum role role, int64_t until_ms, struct persons_terms *ret)
{
	*ret = persons_terms_of(m, &to->device);
	if (until_ms || field_flag(a->parameters, "unlimited"))
		ret->until_ms = until_ms;
	else if (ret->until_ms && role == ROLE_ADMIN)
		return folders_failed(
			&a->say, EXIT_REFUSED,
			"cannot share \"%s\" with %s as an admin: its access has a last day, which "
			"an admin could remove. To invite it without an end, add --until never",
			a->name, to->name);
	else if (ret->until_ms && ret->until_ms < host_wall_ms(a->folder->host))
		return folders_failed(&a->say, EXIT_REFUSED,
				      "cannot share \"%s\" with %s: its last day has passed. To "
				      "give it more time, run: peerfs until DEVICE DATE",
				      a->name, to->name);
	tell_put(a->result, "person", ret->person ? ret->person : "");
	field_set_signed(a->result, "until_ms", ret->until_ms);
	field_set_flag(a->result, "until_inherited", ret->until_ms && !until_ms);
	return EXIT_DONE;
}

static enum exits on_offer(struct asked *a)
{
	const char *role_name = method_text(a, "role");
	enum role role = ROLE_NONE;
	struct mine_device to = {.standing = STANDING_UNKNOWN};

	if (!role_name || !role_parse(role_name, &role) || role == ROLE_NONE)
		return method_lacks(a, "role");
	int64_t until_ms;
	enum exits x = date_methods_read_terms(a, role, &until_ms);

	if (x)
		return x;
	auto_view view = person_view_take(a->d);

	x = find_receiver(a, view, &to);
	if (x)
		return x;
	host_lock(a->folder->host);
	const enum role present = node_role(host_node(a->folder->host), &to.device);

	host_unlock(a->folder->host);

	a->result = computer_json(&to, present == ROLE_NONE ? role : present);
	tell_put(a->result, "folder", a->name);
	field_set_flag(a->result, "member", present != ROLE_NONE);
	field_set_flag(a->result, "connected", loop_offers_is_connected(a->d->loop, &to.device));
	if (present != ROLE_NONE && until_ms)
		return folders_failed(&a->say, EXIT_REFUSED,
				      "%s is already a member of \"%s\". To end its access, run: "
				      "peerfs until DEVICE DATE FOLDER",
				      to.name, a->name);
	if (present != ROLE_NONE)
		return EXIT_DONE;
	const struct membership *folder = person_view_folder(view, a->name);
	struct persons_terms terms;

	if (folder && team_has_left(&view->mine->facts, folder, &to.device))
		return folders_failed(&a->say, EXIT_REFUSED,
				      "cannot share \"%s\" with %s: it has left that team. If it "
				      "is to join, invite it with a code: peerfs invite FOLDER",
				      a->name, to.name);
	x = choose_terms(a, view->mine, &to, role, until_ms, &terms);
	if (x)
		return x;
	x = sent_offers_make(a->d, a->name, &to.device, role, terms, &a->say);
	offer_exchange_wake();
	return x;
}

/* ---- answers and confirmations ---- */

/* Make a change of the state durable and known.  e is the result of the change. */
static enum exits commit(struct asked *a, enum err e)
{
	if (!e)
		e = offer_state_save();
	offer_exchange_wake();
	if (!e)
		return EXIT_DONE;
	return folders_failed(&a->say, exits_of(e),
			      "cannot save that in %s: %s. It may be lost when the daemon stops.",
			      a->d->paths.data, err_text(e));
}

struct search {
	uint8_t id[PEOPLE_STATUS_ID_BYTES];
	struct hash token;
	size_t count;
};

static void match_id(void *search, const struct received_offer *offer)
{
	struct search *s = search;

	if (memcmp(offer->token.b, s->id, sizeof(s->id)) != 0)
		return;
	s->token = offer->token;
	s->count++;
}

static enum exits find_received(struct asked *a, struct hash *ret_token)
{
	const char *id = method_text(a, "id");
	struct search s = {.count = 0};

	if (!id || !ids_unhex(id, s.id, sizeof(s.id)))
		return method_lacks(a, "id");
	auto_view view = person_view_take(a->d);

	if (!view)
		return lacks_memory(a);
	received_offers_each(view->mine, match_id, &s);
	*ret_token = s.token;
	return s.count ? EXIT_DONE
		       : folders_failed(&a->say, EXIT_NO_SUCH, "the invitation has ended");
}

static enum exits on_decline(struct asked *a)
{
	struct hash token;
	const enum exits x = find_received(a, &token);

	return x ? x : commit(a, received_offers_decline(&token));
}

static enum exits on_offer_obstacle(struct asked *a)
{
	const char *text = method_text(a, "text");
	struct hash token;

	if (!text || strlen(text) > OBSTACLE_MAX)
		return method_lacks(a, "text");
	const enum exits x = find_received(a, &token);

	return x ? x : commit(a, offer_state_put(OFFERS_OBSTACLES, token.b, bytes_text(text)));
}

/* Return whom this computer serves if the request's yes may be about a second person's computer. */
static enum mine_sharing sharing_if_second(const struct asked *a)
{
	const json_t *is_same = json_object_get(a->parameters, "same_person");

	if (!json_is_boolean(is_same))
		return MINE_NOBODY_ASKED;
	return json_is_true(is_same) ? MINE_ONE_PERSON : MINE_SEVERAL_PEOPLE;
}

/* Commit an answer.  It counts for the next .env that is created. */
static enum exits commit_answer(struct asked *a, enum err e)
{
	person_view_refresh(a->d);
	return commit(a, e);
}

static enum exits confirm_typed(struct asked *a)
{
	const json_t *value = json_object_get(a->parameters, "value");
	struct mine_device c = {.standing = STANDING_UNKNOWN};

	if (!json_is_boolean(value))
		return method_lacks(a, "value");
	auto_view view = person_view_take(a->d);
	const enum exits x = find_computer(a, view, &c);

	if (x)
		return x;
	const enum role role = json_is_true(value) ? c.lowest_role : ROLE_NONE;
	const enum err e = person_view_answer(
		a->d, &(struct person_answer){c.device, role, MINE_TYPED, sharing_if_second(a)});
	auto_view after = person_view_take(a->d);

	a->result = computer_json(&c, role);
	if (after && mine_whose(after->mine, &c.device) == WHOSE_UNRETURNED)
		field_set(a->result, "must_confirm", hex_json(BYTES_OF(a->d->device.pub.b)));
	return commit(a, e);
}

static enum exits add_folder(struct asked *a, const char *name, struct person_pairing *pairing)
{
	if (!name || !pairing->is_own || pairing->folders_count == ARRAY_LEN(pairing->folders))
		return method_lacks(a, "folders");
	struct folder *f = loop_get(a->d->loop, name);

	if (!f)
		return folders_none(a->d, name, &a->say);
	pairing->folders[pairing->folders_count++] = f->id;
	loop_put(a->d->loop, f);
	return EXIT_DONE;
}

/* Record an answer about the device that will use the invitation in the parameter key. */
static enum exits expect_joiner(struct asked *a, const char *key, bool is_own)
{
	const json_t *folders = json_object_get(a->parameters, "folders");
	struct person_pairing pairing = {.is_own = is_own, .if_second = sharing_if_second(a)};
	struct invitation invitation;

	if (invitation_parse(method_text(a, key), &invitation))
		return method_lacks(a, key);
	hash_blake(BYTES_OF(invitation.secret), &pairing.token);
	pairing.expires_ms = invitation.expires_ms;
	for (size_t k = 0; k < json_array_size(folders); k++) {
		const enum exits x =
			add_folder(a, json_string_value(json_array_get(folders, k)), &pairing);

		if (x)
			return x;
	}
	if (!is_own)
		default_labels_mark_invitation(a->d, &invitation.folder, &pairing.token);
	return commit_answer(a, person_state_put_pairing(&pairing));
}

/* Record a yes about the inviter in the parameter key. */
static enum exits confirm_inviter(struct asked *a, const char *key, enum mine_origin origin)
{
	struct person_answer answer = {
		.role = ROLE_ADMIN, .origin = origin, .if_second = sharing_if_second(a)};

	if (!ids_unhex(method_text(a, key), answer.device.b, sizeof(answer.device.b)))
		return method_lacks(a, key);
	return commit_answer(a, person_view_answer(a->d, &answer));
}

/* COMPAT(0.11.0): each meaning has its own parameter, because such a daemon knows no other form. */
static enum exits on_own(struct asked *a)
{
	if (method_text(a, "invitation"))
		return expect_joiner(a, "invitation", true);
	if (method_text(a, "foreign_invitation"))
		return expect_joiner(a, "foreign_invitation", false);
	if (method_text(a, "inviter"))
		return confirm_inviter(a, "inviter", MINE_JOINED);
	if (method_text(a, "served_inviter"))
		return confirm_inviter(a, "served_inviter", MINE_SERVED);
	if (json_is_boolean(json_object_get(a->parameters, "shared")))
		return commit_answer(
			a, person_view_set_shared(a->d, field_flag(a->parameters, "shared")));
	return confirm_typed(a);
}

/* Say whether a yes needs the question about the same person.  Without a device or an inviter, the
 * yes is about a computer that this one is about to pair. */
static enum exits on_second_person(struct asked *a)
{
	const char *inviter = method_text(a, "inviter");
	const bool has_device = method_text(a, "device") != nullptr;
	struct mine_device c = {.standing = STANDING_UNKNOWN};
	auto_view view = person_view_take(a->d);

	if (!view)
		return lacks_memory(a);
	if (inviter && !ids_unhex(inviter, c.device.b, sizeof(c.device.b)))
		return method_lacks(a, "inviter");
	const enum exits x = has_device ? find_computer(a, view, &c) : EXIT_DONE;

	if (x)
		return x;
	const struct mine *m = view->mine;

	a->result = json_object();
	field_set_flag(a->result, "possible",
		       mine_may_be_second_person(m, inviter || has_device ? &c.device : nullptr,
						 inviter ? MINE_JOINED : MINE_INVITED));
	tell_put(a->result, "first",
		 m->own.count ? mine_describe(m, &m->own.at[0].device).name : "");
	return EXIT_DONE;
}

const struct method offer_methods[] = {
	{"offers", AT_ONCE, on_offers, KEEPS_DATA},
	{"computer", AT_ONCE, on_computer, KEEPS_DATA},
	{"offer", BY_NAME | AT_ONCE, on_offer, KEEPS_DATA},
	{"offer_until", BY_NAME | AT_ONCE, on_offer, KEEPS_DATA},
	{"decline", AT_ONCE, on_decline, KEEPS_DATA},
	{"offer_obstacle", AT_ONCE, on_offer_obstacle, KEEPS_DATA},
	{"own", AT_ONCE, on_own, KEEPS_DATA},
	{"second_person", AT_ONCE, on_second_person, KEEPS_DATA},
	{0},
};
