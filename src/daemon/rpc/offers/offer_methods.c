// SPDX-License-Identifier: MIT
/* offer_methods.c - the control methods for offers and for the user's own computers */
#include "daemon/rpc/offers/offer_methods.h"
#include "base/cleanup.h"
#include "daemon/rpc/members/decide.h"
#include "daemon/rpc/offer_state.h"
#include "daemon/rpc/offers/offer_exchange.h"
#include "daemon/rpc/offers/own_computers.h"
#include "daemon/rpc/offers/received_offers.h"
#include "daemon/rpc/offers/sent_offers.h"
#include "daemon/rpc/people_status.h"
#include "daemon/rpc/tell.h"
#include "folder/loop/loop_offers.h"

#define AWAIT_MAX_MS 3600000
#define OBSTACLE_MAX 1024

enum contact { CONTACT_NONE, CONTACT_TOO_OLD, CONTACT_READY };

static enum contact contact_with(struct daemon *d, const struct device_id *device)
{
	enum contact contact = CONTACT_NONE;
	auto_wr list = {0};

	loop_offers_sessions(d->loop, &list);
	const struct loop_offers_session *sessions = (const void *)list.at;

	for (size_t k = 0; k < list.len / sizeof(*sessions); k++)
		if (device_equal(&sessions[k].device, device))
			contact = sessions[k].takes_offers ? CONTACT_READY : CONTACT_TOO_OLD;
	return contact;
}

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

static json_t *computer_json(const struct computer *c, enum role role)
{
	return json_pack("{s:o, s:s, s:s}", "device", hex_json(BYTES_OF(c->device.b)), "name",
			 c->name, "role", role_text(role));
}

/* ---- lists ---- */

struct listing {
	struct daemon *daemon;
	const struct own_computers *own;
	json_t *list;
	size_t preferred; /* the offers at its start, whose senders are the user's own */
};

static void list_received(void *listing, const struct received_offer *offer)
{
	struct listing *l = listing;
	const struct invitation *i = &offer->entry.invitation;
	const struct own_computer *own = own_computers_find(l->own, &offer->from.device);
	const bool is_own = own && own->role >= ROLE_WRITER; /* The others may add no files. */
	char text[INVITATION_TEXT_MAX];
	auto_wr obstacle = {0};

	if (invitation_print(i, text))
		return;
	json_t *o =
		json_pack("{s:o, s:s, s:s, s:s, s:s, s:o, s:b, s:s}", "id", id_json(&offer->token),
			  "folder", i->folder_name, "place", offer->entry.place, "role",
			  role_text((enum role)i->role), "from", offer->from.name, "device",
			  hex_json(BYTES_OF(i->admin.b)), "own", is_own, "invitation", text);

	tell_put(o, "shared_folder", offer->from.folder);
	field_set_flag(o, "connected", contact_with(l->daemon, &i->admin) == CONTACT_READY);
	if (offer->entry.size != OFFER_WIRE_NO_SIZE)
		field_set_number(o, "size", offer->entry.size);
	if (offer_state_get(OFFERS_OBSTACLES, offer->token.b, &obstacle) && obstacle.len)
		field_set(o, "obstacle", json_stringn((const char *)obstacle.at, obstacle.len));
	if (!is_own)
		(void)json_array_append_new(l->list, o);
	else if (json_array_insert_new(l->list, l->preferred, o) == 0)
		l->preferred++;
}

static json_t *received_json(struct daemon *d, const struct own_computers *own)
{
	struct listing l = {d, own, json_array(), 0};

	received_offers_each(d, list_received, &l);
	return l.list;
}

static json_t *sent_json(struct daemon *d)
{
	struct sent_offers sent = {NULL, 0};
	json_t *list = sent_offers_list(d, &sent) ? NULL : json_array();

	for (size_t k = 0; k < sent.count; k++) {
		const struct sent_offer *offer = &sent.at[k];
		json_t *o = json_pack("{s:o, s:s, s:o, s:s, s:b}", "id", id_json(&offer->token),
				      "to", computers_find(d, &offer->to).name, "device",
				      hex_json(BYTES_OF(offer->to.b)), "role",
				      role_text((enum role)offer->entry.invitation.role), "too_old",
				      contact_with(d, &offer->to) == CONTACT_TOO_OLD);

		tell_put(o, "folder", offer->folder);
		(void)json_array_append_new(list, o);
	}
	free(sent.at);
	return list;
}

static enum exits on_offers(struct asked *a)
{
	const uint64_t reviews = offer_exchange_await(
		field_number(a->parameters, "after_reviews"),
		MIN(field_number(a->parameters, "timeout_ms"), (uint64_t)AWAIT_MAX_MS));
	auto_free struct own_computers *own = own_computers_list(a->d);

	if (!own)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	json_t *computers = json_array();

	for (size_t k = 0; k < own->count; k++)
		(void)json_array_append_new(computers,
					    computer_json(&own->at[k].computer, own->at[k].role));
	a->result = json_pack("{s:o, s:o, s:o, s:I}", "own", computers, "received",
			      received_json(a->d, own), "sent", sent_json(a->d), "reviews",
			      (json_int_t)reviews);
	return a->result ? EXIT_DONE : folders_failed(&a->say, EXIT_FAILED, "out of memory");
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

void offer_methods_add_status(struct daemon *d, json_t *status)
{
	auto_free struct own_computers *own = own_computers_list(d);
	json_auto_t *received = own ? received_json(d, own) : NULL;
	json_auto_t *sent = sent_json(d);
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		field_set(folder, "offers", select_for(folder, received, "shared_folder"));
		field_set(folder, "offers_sent", select_for(folder, sent, "folder"));
	}
}

/* ---- making offers ---- */

/* Find the request's device, which must share a folder with this one. */
static enum exits find_computer(struct asked *a, struct computer *ret)
{
	struct candidate found;
	const enum exits x = decide_find_member(a, false, &found);

	if (x)
		return x;
	*ret = computers_find(a->d, &found.member.device);
	if (ret->highest_role == ROLE_NONE)
		return folders_failed(&a->say, EXIT_NO_SUCH,
				      "\"%s\" is not another device that shares a folder with this "
				      "one. To see those, run: peerfs devices",
				      found.member.name);
	return EXIT_DONE;
}

static enum exits find_receiver(struct asked *a, struct computer *ret)
{
	const enum exits x = find_computer(a, ret);

	if (x || ret->standing == STANDING_MEMBER)
		return x;
	return folders_failed(&a->say, EXIT_REFUSED,
			      "cannot offer a folder to %s: it was revoked in \"%s\". If you trust "
			      "it, invite it with a code: peerfs invite FOLDER",
			      ret->name, ret->folder);
}

/* Without the user's word, a device gets no more than it has, and does not become an admin. */
static enum exits on_computer(struct asked *a)
{
	auto_free struct own_computers *list = own_computers_list(a->d);
	struct computer c;
	const enum exits x = find_receiver(a, &c);

	if (x)
		return x;
	if (!list)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	const struct own_computer *own = own_computers_find(list, &c.device);

	a->result = computer_json(&c, own ? own->role : MIN(c.lowest_role, (enum role)ROLE_WRITER));
	return EXIT_DONE;
}

static enum exits on_offer(struct asked *a)
{
	const char *role_name = method_text(a, "role");
	enum role role = ROLE_NONE;
	struct computer to;

	if (!role_name || !role_parse(role_name, &role) || role == ROLE_NONE)
		return method_lacks(a, "role");
	enum exits x = find_receiver(a, &to);

	if (x)
		return x;
	host_lock(a->folder->host);
	const enum role present = node_role(host_node(a->folder->host), &to.device);

	host_unlock(a->folder->host);
	const enum contact contact = contact_with(a->d, &to.device);

	a->result = computer_json(&to, present == ROLE_NONE ? role : present);
	tell_put(a->result, "folder", a->name);
	field_set_flag(a->result, "member", present != ROLE_NONE);
	field_set_flag(a->result, "connected", contact != CONTACT_NONE);
	if (present != ROLE_NONE)
		return EXIT_DONE;
	if (contact == CONTACT_TOO_OLD)
		return folders_failed(&a->say, EXIT_VERSION,
				      "cannot offer \"%s\" to %s: its version of peerfs takes no "
				      "offers. Upgrade it, or use a code: peerfs invite %s",
				      a->name, to.name, a->name);
	x = sent_offers_make(a->d, a->name, &to.device, role, &a->say);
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
	received_offers_each(a->d, match_id, &s);
	*ret_token = s.token;
	return s.count ? EXIT_DONE : folders_failed(&a->say, EXIT_NO_SUCH, "the offer has ended");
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

static enum exits confirm_typed(struct asked *a)
{
	const json_t *value = json_object_get(a->parameters, "value");
	struct computer c;

	if (!json_is_boolean(value))
		return method_lacks(a, "value");
	const enum exits x = find_computer(a, &c);

	if (x)
		return x;
	const enum role role = json_is_true(value) ? c.lowest_role : ROLE_NONE;
	const enum err e = role ? computers_disregard_revocations(a->d, &c.device) : ERR_OK;

	a->result = computer_json(&c, role);
	return commit(a, e ? e : own_computers_confirm(&c.device, role));
}

static enum exits on_own(struct asked *a)
{
	const char *text = method_text(a, "invitation"), *inviter = method_text(a, "inviter");
	struct invitation invitation;
	struct device_id device;

	if (text && invitation_parse(text, &invitation))
		return method_lacks(a, "invitation");
	if (text)
		return commit(a, own_computers_expect(&invitation));
	if (inviter && !ids_unhex(inviter, device.b, sizeof(device.b)))
		return method_lacks(a, "inviter");
	return inviter ? commit(a, own_computers_confirm(&device, ROLE_ADMIN)) : confirm_typed(a);
}

const struct method offer_methods[] = {
	{"offers", 0, on_offers, KEEPS_DATA},
	{"computer", 0, on_computer, KEEPS_DATA},
	{"offer", BY_NAME, on_offer, KEEPS_DATA},
	{"decline", 0, on_decline, KEEPS_DATA},
	{"offer_obstacle", 0, on_offer_obstacle, KEEPS_DATA},
	{"own", 0, on_own, KEEPS_DATA},
	{0},
};
