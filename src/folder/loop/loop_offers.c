// SPDX-License-Identifier: MIT
/* loop_offers.c - carry offers of folders in the sessions of all folders */
#include "folder/loop/loop_offers.h"
#include "codec/features.h"
#include "codec/offer_wire.h"
#include "folder/loop/loop_impl.h"
#include "replica/parts/peers/node_people.h"

void loop_offers_start(struct loop *l, const struct loop_offers_ops *ops)
{
	assert(!l->running);
	l->offers = ops;
}

void loop_offers_sessions(struct loop *l, struct wr *list)
{
	loop_lock(l);
	for (const struct session *s = l->sessions; s < l->sessions + l->session_count; s++) {
		if (!s->member)
			continue;
		const struct loop_offers_session entry = {
			s->id, s->who, s->features & FEATURE_FOLDER_OFFERS,
			s->features & FEATURE_ANSWERS, s->has_sent_offers};

		wr_raw(list, &entry, sizeof(entry));
	}
	loop_unlock(l);
}

void loop_offers_send(struct loop *l, uint64_t session, struct bytes message)
{
	struct wr copy = {0};

	wr_bytes(&copy, message);
	loop_send(l, session, &copy);
}

void loop_offers_note_session(struct loop *l)
{
	if (l->offers)
		l->offers->changed();
}

void loop_offers_note_roster(struct loop *l, struct folder *f)
{
	if (!l->offers)
		return;
	host_lock(f->host);
	const uint32_t records = roster_records(node_people_roster(host_node(f->host)));

	host_unlock(f->host);
	if (records == f->roster_records)
		return;
	f->roster_records = records;
	l->offers->changed();
}

bool loop_offers_bars(struct loop *l, const struct session *s, struct bytes message)
{
	struct wire_message m;

	if (!l->offers || message.at[0] != WIRE_JOIN || wire_decode(message, &m))
		return false;
	return l->offers->bars(s->folder, &s->who, &m.join.token);
}

void loop_offers_take(struct loop *l, struct session *s, struct bytes message)
{
	struct offer_wire_message m;

	assert(s->member);
	if (!l->offers || message.at[0] != OFFER_WIRE_TYPE)
		return;
	if (offer_wire_decode(message, &m)) {
		link_close(l->link, s->id, ERR_MALFORMED);
		return;
	}
	loop_lock(l);
	s->has_sent_offers = true;
	loop_unlock(l);
	l->offers->received(&s->who, message);
}
