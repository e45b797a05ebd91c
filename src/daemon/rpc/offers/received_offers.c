// SPDX-License-Identifier: MIT
/*
 * received_offers.c - keep, list and decline the offers of other devices
 *
 * I1  The state is bounded: one message for each of a limited number of senders, and answers only
 *     to the offers in those messages.
 */
#include "daemon/rpc/offers/received_offers.h"
#include "base/cleanup.h"
#include "daemon/rpc/offer_state.h"
#include "folder/loop/loop_offers.h"
#include "os/clock.h"
#include "os/companion.h"
#include "os/fdio.h"
#include <sys/socket.h>

static bool has_room_for(const struct device_id *sender)
{
	if (offer_state_get(OFFERS_MESSAGES, sender->b, NULL))
		return true;
	if (offer_state_get(OFFERS_OWN, sender->b, NULL)) /* Other members cannot crowd it out. */
		return true;
	return offer_state_count(OFFERS_MESSAGES) < RECEIVED_OFFERS_SENDERS_MAX;
}

static bool is_empty(const struct offer_wire_message *m)
{
	return !m->offers.len && !m->declined.len && !m->own.len && !m->answers.len &&
	       !m->paper.len;
}

void received_offers_take(const struct device_id *from, struct bytes message)
{
	struct offer_wire_message m;

	if (offer_wire_decode(message, &m))
		return;
	if (is_empty(&m))
		offer_state_remove(OFFERS_MESSAGES, from->b);
	else if (has_room_for(from)) /* The next session brings the message again. */
		(void)!offer_state_put(OFFERS_MESSAGES, from->b, message);
}

/* Return the list of offers in a stored message, which is empty if that is damaged. */
static struct bytes offers_in(const struct wr *message)
{
	struct offer_wire_message m;

	return offer_wire_decode(wr_view(message), &m) ? bytes_text("") : m.offers;
}

static bool next_offer(struct bytes *list, struct received_offer *ret)
{
	if (!offer_wire_next_offer(list, &ret->entry))
		return false;
	ret->entry.invitation.admin = ret->from.device;
	hash_blake(BYTES_OF(ret->entry.invitation.secret), &ret->token);
	return true;
}

static struct mine_device sender_at(const struct mine *m, const struct offer_state_cursor *cursor)
{
	struct device_id device;

	memcpy(device.b, cursor->key, sizeof(device.b));
	return mine_describe(m, &device);
}

static bool has_joined(const struct mine *m, const struct folder_id *id)
{
	for (size_t k = 0; k < m->facts.folders_count; k++)
		if (memcmp(&m->facts.folders[k].id, id, sizeof(*id)) == 0)
			return m->facts.folders[k].own_role != ROLE_NONE;
	return false;
}

static bool is_open(const struct mine *m, const struct received_offer *offer)
{
	if (offer->from.standing != STANDING_MEMBER)
		return false;
	if (offer_state_get(OFFERS_DECLINED, offer->token.b, NULL))
		return false;
	if (offer->entry.invitation.expires_ms < clock_wall_ms())
		return false;
	return !has_joined(m, &offer->entry.invitation.folder);
}

void received_offers_each(const struct mine *m,
			  void (*visit)(void *arg, const struct received_offer *offer), void *arg)
{
	struct offer_state_cursor cursor = {0};
	auto_wr message = {0};

	while (offer_state_next(OFFERS_MESSAGES, &cursor, &message)) {
		struct received_offer offer = {.from = sender_at(m, &cursor)};

		for (struct bytes list = offers_in(&message); next_offer(&list, &offer);)
			if (is_open(m, &offer))
				visit(arg, &offer);
	}
}

enum err received_offers_decline(const struct hash *token)
{
	return offer_state_put(OFFERS_DECLINED, token->b, bytes_text(""));
}

static bool is_gone(struct daemon *d, const struct mine *m, const struct mine_device *sender)
{
	if (m->facts.lacks_folders) /* It may be in a folder whose disk is missing. */
		return false;
	/* Even a revoked member's message stays: it would not be repeated after a recovery. */
	if (sender->highest_role != ROLE_NONE)
		return false;
	auto_view newer = person_view_take(d); /* The sender may have joined just now. */

	return newer && mine_describe(newer->mine, &sender->device).highest_role == ROLE_NONE;
}

/* Review the offers in one message, and add their tokens to a set. */
static enum err review_message(const struct mine *m, const struct wr *message, struct map *tokens)
{
	struct received_offer offer = {.token = {{0}}};
	enum err e = message->bad ? ERR_NOMEM : ERR_OK;

	for (struct bytes list = offers_in(message); !e && next_offer(&list, &offer);) {
		e = map_put(tokens, BYTES_OF(offer.token.b), bytes_text(""));
		if (!e && has_joined(m, &offer.entry.invitation.folder))
			e = received_offers_decline(&offer.token);
	}
	return e;
}

struct own_offers {
	struct loop *loop;
	const struct mine *mine;
	uint64_t hash; /* of the offers whose senders are connected, or 0 without any */
};

static void add_own_offer(void *own_offers, const struct received_offer *offer)
{
	struct own_offers *o = own_offers;

	if (mine_find(&o->mine->own, &offer->from.device) &&
	    loop_offers_is_connected(o->loop, &offer->from.device))
		o->hash = hash_xxh(BYTES_OF(offer->token.b), o->hash);
}

/* Returns false if no supervisor is listening. */
static bool request_offer_hook(const struct daemon *d)
{
	auto_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	char dir[PATHS_MAX + sizeof("/" COMPANION_SUPERVISOR_DIR)];

	(void)snprintf(dir, sizeof(dir), "%s/" COMPANION_SUPERVISOR_DIR, d->paths.run);
	return !companion_connect(fd, dir, COMPANION_SUPERVISOR_SOCKET) &&
	       send(fd, &(char){COMPANION_REQUEST_OFFERS}, 1, MSG_NOSIGNAL) == 1;
}

/* An offer of an own computer may be of a guest's folder, which a keeper takes unasked.  The
 * process that does so runs all the time only on a computer that keeps all offers. */
static void announce_own_offers(struct daemon *d, const struct mine *m)
{
	static uint64_t announced_offers; /* Only one thread reviews. */
	struct own_offers offers = {.loop = d->loop, .mine = m};

	if (!m->facts.keeps_offers)
		received_offers_each(m, add_own_offer, &offers);
	if (offers.hash != announced_offers && (!offers.hash || request_offer_hook(d)))
		announced_offers = offers.hash;
}

void received_offers_review(struct daemon *d, const struct mine *m)
{
	struct offer_state_cursor cursor = {0};
	struct map *tokens = map_new();
	enum err e = tokens ? ERR_OK : ERR_NOMEM;
	auto_wr message = {0};

	while (!e && offer_state_next(OFFERS_MESSAGES, &cursor, &message)) {
		const struct mine_device sender = sender_at(m, &cursor);

		if (is_gone(d, m, &sender))
			offer_state_remove(OFFERS_MESSAGES, cursor.key);
		else
			e = review_message(m, &message, tokens);
	}
	if (!e) { /* I1 */
		offer_state_keep_only(OFFERS_DECLINED, tokens);
		offer_state_keep_only(OFFERS_OBSTACLES, tokens);
	}
	map_free(tokens);
	announce_own_offers(d, m);
}

void received_offers_write_declined(const struct device_id *from, struct wr *w)
{
	struct received_offer offer = {.token = {{0}}};
	auto_wr message = {0};

	if (!offer_state_get(OFFERS_MESSAGES, from->b, &message))
		return;
	for (struct bytes list = offers_in(&message); next_offer(&list, &offer);)
		if (offer_state_get(OFFERS_DECLINED, offer.token.b, NULL))
			wr_bytes(w, BYTES_OF(offer.token.b));
}
