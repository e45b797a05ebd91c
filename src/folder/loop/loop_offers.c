// SPDX-License-Identifier: MIT
/* loop_offers.c - carry offers of folders in the sessions of all folders */
#include "folder/loop/loop_offers.h"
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
		const struct loop_offers_session entry = {s->id, s->who, s->has_sent_offers,
							  s->began_ms};

		wr_raw(list, &entry, sizeof(entry));
	}
	loop_unlock(l);
}

bool loop_offers_is_connected(struct loop *l, const struct device_id *device)
{
	bool is_connected = false;

	loop_lock(l);
	for (const struct session *s = l->sessions; s < l->sessions + l->session_count; s++)
		is_connected |= s->member && device_equal(&s->who, device);
	loop_unlock(l);
	return is_connected;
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
	l->offers->roster_changed();
}

/* Return true if a token is that of an offer for the peer. */
static bool is_offer(const struct session *s, const struct hash *token)
{
	host_lock(s->folder->host);
	const struct people *people = node_people_get(host_node(s->folder->host));
	const struct people_invitation *i =
		people ? roster_people_find_invitation(people, token) : NULL;
	const bool is_found = i && i->terms.is_offer && device_equal(&i->terms.key, &s->who);

	host_unlock(s->folder->host);
	return is_found;
}

static void refuse(struct loop *l, const struct session *s, enum offer_verdict verdict)
{
	static const struct {
		enum refuse_code code;
		const char *text;
	} refusals[OFFER_VERDICTS] = {
		[OFFER_STRANGER] = {REFUSE_STRANGER,
				    "the computer shares no other folder with this admin"},
		[OFFER_REVOKED] = {REFUSE_REVOKED, "the computer was revoked in another folder"},
		[OFFER_ENDED] = {REFUSE_ENDED, "the computer's access has ended in every folder "
					       "that it shares with this admin"},
	};
	struct wr w = {0};

	assert(refusals[verdict].text);
	report(REPORT_WARN,
	       "%s: refused a computer that asked to join with a direct invitation: %s",
	       s->folder->name, refusals[verdict].text);
	wire_encode(&w, &(struct wire_message){.type = WIRE_REFUSE,
					       .refuse = {(uint8_t)refusals[verdict].code,
							  bytes_text(refusals[verdict].text)}});
	loop_send(l, s->id, &w);
	if (s->member) /* A joiner hangs up by itself, and the link limits its bytes. */
		link_close(l->link, s->id, ERR_REFUSED);
}

bool loop_offers_bars(struct loop *l, const struct session *s, struct bytes message)
{
	struct wire_message m;

	if (!l->offers || message.at[0] != WIRE_JOIN || wire_decode(message, &m))
		return false;
	if (!is_offer(s, &m.join.token))
		return false;
	const enum offer_verdict verdict = l->offers->judge(&s->who);

	if (verdict != OFFER_GOOD)
		refuse(l, s, verdict);
	return verdict != OFFER_GOOD;
}

void loop_offers_note_refusal(const struct session *s, struct bytes message)
{
	const struct folder *f = s->folder;
	struct wire_message m;

	if (!f->join_ops || message.at[0] != WIRE_REFUSE || wire_decode(message, &m))
		return;
	if (m.refuse.code == REFUSE_STRANGER)
		f->join_ops->offer_refused(f->join_arg);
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
