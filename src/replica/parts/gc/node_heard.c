// SPDX-License-Identifier: MIT
/*
 * node_heard.c - when anybody last heard from each member
 *
 * Expired versions do not wait for an absent member that cannot have seen them.  The time of its
 * last acknowledgement is not enough to tell: a short session may end before the next one, an open
 * file holds it back, and the member's clock may be behind.  Each device therefore dates its own
 * sessions, and members pass on the times.
 *
 * A time only advances, so a wrong clock or a lie can only keep versions for longer.
 *
 * A writer of an older release lacks node_late.c, so versions always wait for it.  The lowest bit
 * of a time says whether the member had a newer release then.
 */
#include "replica/parts/gc/node_heard.h"
#include "base/duration.h"
#include "codec/hlc.h"
#include "replica/parts/core/core.h"
#include "replica/parts/time/node_clock.h"
#include "replica/transfer/relay.h"

#define IS_GUARDED INT64_C(1)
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

bool node_heard_is_connected(const struct node *n, const struct device_id *device)
{
	for (uint32_t k = 0; k < spread_count(n->spread); k++)
		if (device_equal(&spread_at(n->spread, k)->device, device))
			return true;
	return false;
}

bool node_heard_is_reachable(struct node *n, const struct device_id *device)
{
	struct device_id through;

	return node_heard_is_connected(n, device) || relay_route(n->relay, device, &through);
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

int64_t node_heard_last_ms(struct node *n, const struct device_id *device, int64_t limit_ms)
{
	int64_t ms = node_heard_ms(n, device);

	if (node_heard_get_row(n, device, CONTACT_HEARD) || stable_signed_ms(n->stable, device))
		return MIN(ms, limit_ms);
	for (uint32_t k = 0; k < log_incs(n->log); k++) {
		const struct log_inc *inc = log_inc_at(n->log, k);

		if (device_equal(&inc->device, device) && hlc_ms(inc->most_t) <= limit_ms)
			ms = MAX(ms, hlc_ms(inc->most_t));
	}
	return MIN(ms, limit_ms);
}

static bool is_guarded(struct node *n, const struct device_id *device)
{
	return node_heard_get_row(n, device, CONTACT_HEARD) & IS_GUARDED;
}

/* Return true if versions that a member cannot have seen may expire without it. */
static bool is_absent(struct node *n, const struct roster_member *m, int64_t now_ms)
{
	if (!core_is_other_member(n, m))
		return false;
	/* Without an acknowledgement, the rows may have been lost in a rebuild of the index. */
	if (!stable_signed_ms(n->stable, &m->device))
		return false;
	/* A writer of an older release could change a freed version when it returns. */
	if (m->role >= ROLE_WRITER && !is_guarded(n, &m->device))
		return false;
	return now_ms - node_heard_ms(n, &m->device) > LIFETIME_ABSENT_MS + PRECISION_MS;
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

static void tell(struct node *n, const struct peer *to, const struct device_id *device)
{
	const struct wire_message m = {
		.type = WIRE_HEARD,
		.about = {.device = *device, .ms = node_heard_get_row(n, device, CONTACT_HEARD)}};

	if (!spread_takes_states(to))
		return;
	if (device_equal(&to->device, device))
		return;
	if (!m.about.ms) /* No contact is known. */
		return;
	if (step_send(&n->step, to->session, &m))
		n->step.acts->bad = true;
}

static bool is_worth_storing(struct node *n, const struct device_id *device, int64_t ms,
			     bool guarded)
{
	if (roster_role(n->roster, device) == ROLE_NONE)
		return false;
	if (guarded != is_guarded(n, device)) /* A change of release counts at once. */
		return ms > node_heard_get_row(n, device, CONTACT_HEARD);
	if (node_clock_is_new_day(n))
		return ms > node_heard_ms(n, device);
	return ms > node_heard_ms(n, device) + PRECISION_MS;
}

static void note_contact(struct node *n, const struct device_id *device, int64_t ms, bool guarded)
{
	ms = (ms & ~IS_GUARDED) | guarded;
	if (!is_worth_storing(n, device, ms, guarded))
		return;
	node_heard_set_row(n, device, CONTACT_HEARD, ms);
	for (uint32_t k = 0; k < spread_count(n->spread); k++)
		tell(n, spread_at(n->spread, k), device);
}

void node_heard_on_message(struct node *n, const struct wire_about *m)
{
	note_contact(n, &m->device, MIN(m->ms, n->step.wall_ms + DAY_MS), m->ms & IS_GUARDED);
}

static void note_session(struct node *n, const struct peer *p)
{
	note_contact(n, &p->device, n->step.wall_ms, true);
}

static void note_step(struct node *n, const struct event *ev)
{
	const bool is_news = ev->kind == EV_VECTOR ||
			     (ev->kind == EV_GOSSIP && ev->gossip->type == WIRE_CONTACTS);
	struct peer *from = is_news ? spread_find(n->spread, ev->peer) : NULL;

	for (uint32_t k = 0; node_clock_is_new_day(n) && k < spread_count(n->spread); k++)
		note_session(n, spread_at(n->spread, k));
	if (!from)
		return;
	note_session(n, from);
	for (uint32_t k = 0; !from->knows_heard && k < roster_count(n->roster); k++)
		tell(n, from, &roster_at(n->roster, k)->device);
	from->knows_heard = true;
}

const struct part node_heard_part = {.note_step = note_step};
