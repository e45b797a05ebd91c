// SPDX-License-Identifier: MIT
/*
 * node_heard.c - when anybody last heard from each member
 *
 * Expired versions do not wait for an absent member that cannot have seen them.  The time of its
 * last acknowledgement is not enough to tell: a short session may end before the next one, an open
 * file holds it back, and the member's clock may be behind.  Each device therefore dates its own
 * sessions, and members pass on the times that are later than the acknowledgement.
 *
 * A time only advances, so a wrong clock or a lie can only keep versions for longer.
 *
 * A returning device shows the freed versions for a moment, or until its next session if this one
 * breaks.  It therefore notes up to which time it has caught up with each member, and distrusts the
 * versions which that member wrote over seven days later.  If a crash undoes an update of that row,
 * it only distrusts more.
 */
#include "replica/parts/gc/node_heard.h"
#include "base/duration.h"
#include "codec/hlc.h"
#include "replica/parts/core/core.h"
#include "replica/parts/time/node_clock.h"

#define ABSENT_AFTER_MS (30 * DAY_MS)
#define UNSEEN_AFTER_MS (7 * DAY_MS)
#define PRECISION_MS (2 * DAY_MS) /* over a day, so that a lasting session is only dated daily */

static struct step_key row_key(const struct device_id *device, enum contact_row row)
{
	struct step_key key;

	step_key_init(&key, TABLE_STATE);
	step_key_u8(&key, STATE_CONTACT);
	step_key_raw(&key, device->b, sizeof(device->b));
	if (row != CONTACT_KEEPER)
		step_key_u8(&key, (uint8_t)row);
	return key;
}

int64_t node_heard_get_row(struct node *n, const struct device_id *device, enum contact_row row)
{
	const struct step_key key = row_key(device, row);
	struct bytes value;

	if (kv_get(n->kv, step_key_view(&key), &value) || value.len != sizeof(uint64_t))
		return 0;
	return (int64_t)bytes_get_be64(value.at);
}

void node_heard_set_row(struct node *n, const struct device_id *device, enum contact_row row,
			int64_t value)
{
	const struct step_key key = row_key(device, row);
	uint8_t bytes[sizeof(value)];

	bytes_put_be64(bytes, (uint64_t)value);
	if (value ? kv_put(n->kv, step_key_view(&key), BYTES_OF(bytes))
		  : kv_del(n->kv, step_key_view(&key)))
		n->step.acts->bad = true;
}

int64_t node_heard_ms(struct node *n, const struct device_id *device)
{
	const int64_t stored_ms = node_heard_get_row(n, device, CONTACT_HEARD);
	int64_t ms = stable_signed_ms(n->stable, device);
	const struct member_record *record;
	struct hash hash;

	if (ms || stored_ms)
		return MAX(ms, stored_ms);
	for (uint32_t k = 0; (record = roster_next_said(n->roster, &k, &hash));)
		if (record->kind <= MEMBER_ADD && device_equal(&record->subject, device))
			ms = record->wall_ms;
	return ms;
}

/* Without an acknowledgement, the rows may have been lost in a rebuild of the index. */
static bool is_absent(struct node *n, const struct roster_member *m, int64_t now_ms)
{
	return core_is_other_member(n, m) && stable_signed_ms(n->stable, &m->device) &&
	       now_ms - node_heard_ms(n, &m->device) > ABSENT_AFTER_MS + PRECISION_MS;
}

void node_heard_list_members(struct node *n, const struct vector *acked, struct lifetime *l)
{
	const uint32_t count = roster_count(n->roster);
	bool has_absent = false;

	for (uint32_t k = 0; k < count; k++)
		has_absent |= is_absent(n, roster_at(n->roster, k), l->now_ms);
	if (!has_absent || stable_awaits_former_members(n->stable))
		return;
	l->members = calloc(count + 1, sizeof(*l->members));
	if (!l->members)
		return;
	l->members[l->members_count++].acked = vector_ref(acked);
	for (uint32_t k = 0; k < count; k++) {
		const struct roster_member *m = roster_at(n->roster, k);
		struct ack ack;

		if (!core_is_other_member(n, m))
			continue;
		struct lifetime_member *entry = &l->members[l->members_count++];

		entry->device = m->device;
		entry->acked = vector_ref(stable_known(n->stable, &m->device));
		if (!is_absent(n, m, l->now_ms) || !stable_latest(n->stable, &m->device, &ack))
			continue;
		entry->held = vector_ref(ack.held);
		entry->unseen_ms = node_heard_ms(n, &m->device) + PRECISION_MS + UNSEEN_AFTER_MS;
		ack_fini(&ack);
	}
}

/* Return the time of a member's latest acknowledgement if all that it names is applied, or 0. */
static int64_t applied_ack_ms(struct node *n, const struct device_id *device)
{
	struct ack ack;

	if (!stable_latest(n->stable, device, &ack))
		return 0;
	const int64_t ms = vector_covers(log_applied(n->log), ack.acked) ? hlc_ms(ack.t) : 0;

	ack_fini(&ack);
	return ms;
}

/* Call this before and after the event's handler, which may replace an acknowledgement or add a
 * member.  A missing row is created before bundles arrive, from what the tree has then. */
static void note_caught_up(struct node *n, const struct event *ev)
{
	if (ev->kind != EV_ACK && ev->kind != EV_UP && ev->kind != EV_ROSTER)
		return;
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct device_id *device = &roster_at(n->roster, k)->device;
		const int64_t was_ms = node_heard_get_row(n, device, CONTACT_CAUGHT_UP);

		if (!core_is_other_member(n, roster_at(n->roster, k)) ||
		    (was_ms && stable_signed_ms(n->stable, device) < was_ms + DAY_MS))
			continue;
		int64_t ms = applied_ack_ms(n, device);

		if (!ms && !was_ms)
			ms = hlc_ms(core_timestamp(n));
		if (ms)
			node_heard_set_row(n, device, CONTACT_CAUGHT_UP, ms);
	}
}

/* Return the time up to which this device has caught up with a member, or 0 if it is unknown. */
static int64_t caught_up_ms(struct node *n, const struct device_id *device)
{
	const int64_t ms = applied_ack_ms(n, device);

	for (uint32_t k = 0; ms && k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (p->greeted && device_equal(&p->device, device) &&
		    vector_covers(log_applied(n->log), p->theirs))
			return INT64_MAX;
	}
	return ms ? ms : node_heard_get_row(n, device, CONTACT_CAUGHT_UP);
}

bool node_heard_may_be_freed(struct node *n, const struct origin *version)
{
	struct device_id author;
	int64_t ms = 0;

	if (!log_device(n->log, version->dot.inc, &author))
		return false;
	const bool has_left = roster_role(n->roster, &author) == ROLE_NONE; /* any member will do */

	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (core_is_other_member(n, m) && (has_left || device_equal(&m->device, &author)))
			ms = MAX(ms, caught_up_ms(n, &m->device));
	}
	return ms && version->time_ms - UNSEEN_AFTER_MS > ms &&
	       node_clock_wall_ms(n) - ABSENT_AFTER_MS > ms;
}

static void tell(struct node *n, const struct peer *to, const struct device_id *device)
{
	const struct wire_message m = {
		.type = WIRE_HEARD,
		.about = {.device = *device, .ms = node_heard_get_row(n, device, CONTACT_HEARD)}};

	if (spread_takes_states(to) && !device_equal(&to->device, device) &&
	    m.about.ms > stable_signed_ms(n->stable, device) &&
	    step_send(&n->step, to->session, &m))
		n->step.acts->bad = true;
}

static void note_contact(struct node *n, const struct device_id *device, int64_t ms)
{
	const int64_t margin_ms = node_clock_is_new_day(n) ? 0 : PRECISION_MS;

	if (roster_role(n->roster, device) == ROLE_NONE ||
	    ms <= node_heard_ms(n, device) + margin_ms)
		return;
	node_heard_set_row(n, device, CONTACT_HEARD, ms);
	for (uint32_t k = 0; k < spread_count(n->spread); k++)
		tell(n, spread_at(n->spread, k), device);
}

void node_heard_on_message(struct node *n, const struct wire_about *m)
{
	note_contact(n, &m->device, MIN(m->ms, n->step.wall_ms + DAY_MS));
}

/* A peer of an older release sends no times, so its present contacts are dated here. */
static void note_session(struct node *n, const struct peer *p)
{
	note_contact(n, &p->device, n->step.wall_ms);
	for (uint32_t k = 0; !spread_takes_states(p) && k < roster_count(n->roster); k++) {
		const struct device_id *device = &roster_at(n->roster, k)->device;

		if (contacts_has(&p->contacts, gossip_id(device)))
			note_contact(n, device, n->step.wall_ms);
	}
}

static void note_step(struct node *n, const struct event *ev)
{
	const bool is_news = ev->kind == EV_VECTOR ||
			     (ev->kind == EV_GOSSIP && ev->gossip->type == WIRE_CONTACTS);
	struct peer *from = is_news ? spread_find(n->spread, ev->peer) : NULL;

	note_caught_up(n, ev);
	for (uint32_t k = 0; node_clock_is_new_day(n) && k < spread_count(n->spread); k++)
		note_session(n, spread_at(n->spread, k));
	if (!from)
		return;
	note_session(n, from);
	for (uint32_t k = 0; !from->knows_heard && k < roster_count(n->roster); k++)
		tell(n, from, &roster_at(n->roster, k)->device);
	from->knows_heard = true;
}

const struct part node_heard_part = {.begin_step = note_caught_up, .note_step = note_step};
