// SPDX-License-Identifier: MIT
/*
 * dates.c - worlds in which the access of members ends on dates
 *
 * Two or three admins set, move and remove dates while the network is cut, clocks are wrong by
 * seconds to a year, and all users write.  The oracle knows each date, and which others its author
 * had.  After every step:
 *
 *  1. A device's date for a member is the latest of those that it has, without the replaced ones.
 *  2. Once that date has passed by the device's time, it sends the member nothing but a refusal.
 *  3. It refuses no other member for a date.
 *
 * In the end all dates are removed, and the usual oracle checks that the pauses have cost nothing.
 */
#include "dates.h"
#include "codec/people_record.h"
#include "faults.h"
#include "replica/node_impl.h"
#include "replica/parts/core/node_dates.h"
#include "simnode.h"

#define DATES_MAX 64

struct date {
	uint32_t member;
	int64_t until_ms;
	struct hash record;
	uint64_t known; /* to its author, as a set of indexes */
};

/* ---- the plan ---- */

static int64_t draw_skew(struct dice *d)
{
	static const int64_t limits[] = {1, 5000, 20000, HOUR_MS, 365 * DAY_MS};
	const int64_t limit = limits[dice_below(d, ARRAY_LEN(limits))];

	return (int64_t)dice_below(d, 2 * (uint64_t)limit) - limit;
}

void dates_draw(struct plan *p)
{
	static const enum item_kind acts[] = {ITEM_MAKE,   ITEM_MAKE,   ITEM_MKDIR,  ITEM_WRITE,
					      ITEM_WRITE,  ITEM_REMOVE, ITEM_RENAME, ITEM_READ,
					      ITEM_CUT,    ITEM_AWAY,   ITEM_AWAY,   ITEM_KILL,
					      ITEM_COMMIT, ITEM_CLOCK,  ITEM_UNTIL,  ITEM_UNTIL,
					      ITEM_UNTIL,  ITEM_UNTIL,  ITEM_UNTIL};
	struct dice d = {dice_mix(p->seed)};
	const uint32_t admins = 2 + (uint32_t)dice_below(&d, 2);
	uint64_t at = 2 * SIM_SECOND;

	p->count = admins + 1 + (uint32_t)dice_below(&d, 2);
	p->tiny = dice_below(&d, 2);
	p->delay_usec = dice_below(&d, 200000);
	for (uint32_t k = 0; k < p->count; k++)
		p->nodes[k] = (struct plan_node){.role = k < admins ? ROLE_ADMIN : ROLE_WRITER,
						 .skew_ms = draw_skew(&d),
						 .rules = RULES_SUPPORTED};
	for (uint64_t k = 20 + dice_below(&d, 40); k > 0; k--) {
		struct item *i = plan_add(p);

		at += 1 + dice_below(&d, 2 * SIM_SECOND);
		i->at = at;
		i->kind = acts[dice_below(&d, ARRAY_LEN(acts))];
		i->node = (uint32_t)dice_below(&d, i->kind == ITEM_UNTIL ? admins : p->count);
		i->arg = dice_u64(&d);
		i->len = dice_below(&d, (i->kind == ITEM_KILL ? 3 : 15) * SIM_SECOND);
	}
}

/* ---- the oracle ---- */

static uint32_t count_dates(const struct world *w)
{
	return (uint32_t)(w->dates.len / sizeof(struct date));
}

static uint64_t known_to(const struct simnode *n)
{
	const struct date *all = (const void *)n->w->dates.at;
	uint64_t known = 0;

	for (uint32_t k = 0; k < count_dates(n->w); k++)
		if (roster_has(n->node->roster, &all[k].record))
			known |= UINT64_C(1) << k;
	return known;
}

/* Returns INT64_MAX if the access has no end. */
static int64_t expected_date(const struct world *w, uint64_t known, uint32_t member)
{
	const struct date *all = (const void *)w->dates.at;
	uint64_t replaced = 0;
	int64_t latest_ms = 0;

	for (uint32_t k = count_dates(w); k-- > 0;) {
		if (all[k].member != member || !(known >> k & 1))
			continue;
		if (!(replaced >> k & 1))
			latest_ms = MAX(latest_ms, all[k].until_ms ? all[k].until_ms : INT64_MAX);
		replaced |= all[k].known;
	}
	return latest_ms ? latest_ms : INT64_MAX;
}

static bool is_sent_to(const struct simnode *n, const struct action *a, uint32_t member)
{
	if (a->kind != ACT_SEND && a->kind != ACT_SEND_BUNDLE && a->kind != ACT_SEND_PIECE)
		return false;
	const struct peer *p =
		spread_find(n->node->spread, a->kind == ACT_SEND ? a->send.peer : a->stored.peer);

	return p && device_equal(&p->device, &n->w->nodes[member].config.device.pub);
}

static bool is_refusal(const struct action *a)
{
	return a->kind == ACT_SEND && a->send.message[0] == WIRE_REFUSE &&
	       a->send.message[1] == REFUSE_ENDED;
}

/* The step that notices the end may still answer the message that has caused it. */
static void check_actions(struct simnode *n, uint32_t member, bool has_ended)
{
	const bool had_ended = n->ended_members >> member & 1;

	for (const struct action *a = n->acts.at; a < n->acts.at + n->acts.count; a++) {
		if (!is_sent_to(n, a, member))
			continue;
		if (is_refusal(a) && !has_ended)
			world_fail(n->w, "node %u: refuses node %u before its date", n->no, member);
		if (!is_refusal(a) && has_ended && had_ended)
			world_fail(n->w, "node %u: serves node %u after its date", n->no, member);
	}
}

void dates_step(struct simnode *n)
{
	struct world *w = n->w;
	uint64_t ended = 0;

	if (!count_dates(w) || !write_state_is_started(&n->node->write))
		return;
	const uint64_t known = known_to(n);

	for (uint32_t k = 0; k < w->count; k++) {
		const int64_t expected_ms = expected_date(w, known, k);
		const int64_t until_ms = node_dates_until(n->node, &w->nodes[k].config.device.pub);
		const bool has_ended = n->node->step.wall_ms > expected_ms;

		if ((until_ms ? until_ms : INT64_MAX) != expected_ms)
			world_fail(w, "node %u: has the wrong date for node %u", n->no, k);
		check_actions(n, k, has_ended);
		ended |= (uint64_t)has_ended << k;
	}
	n->ended_members = ended;
}

/* ---- the admins ---- */

/* Write the record that the next step of an admin is going to write. */
static struct hash predict_record(struct simnode *by, const struct people_record *record)
{
	struct member_record m = {.kind = MEMBER_PEOPLE, .subject = by->config.device.pub};
	struct wr body = {0}, encoded = {0};
	struct hash hash;

	people_record_encode(&body, record);
	m.unknown = wr_view(&body);
	if (roster_write(by->node->roster, &m, by->node->step.wall_ms, &encoded))
		world_fail(by->w, "node %u: may not set a date", by->no);
	hash_blake(wr_view(&encoded), &hash);
	wr_fini(&body);
	wr_fini(&encoded);
	return hash;
}

/* The date is so many milliseconds ahead of the admin's time.  0 removes it. */
static void set_date(struct simnode *by, uint32_t member, int64_t ahead_ms)
{
	struct people_record record = {.action = PEOPLE_UNTIL};
	struct world *w = by->w;

	(void)simnode_step(by, &(struct event){.kind = EV_REMIND}); /* It sets the step's time. */
	record.until_ms = ahead_ms ? by->node->step.wall_ms + ahead_ms : ACCESS_DATE_NEVER;
	memcpy(record.id.b, w->nodes[member].config.device.pub.b, HASH_LEN);
	const struct date date = {member, record.until_ms, predict_record(by, &record),
				  known_to(by)};

	assert(count_dates(w) < DATES_MAX);
	wr_raw(&w->dates, &date, sizeof(date));
	world_say(w, "node %u: gives node %u another %lld ms", by->no, member, (long long)ahead_ms);
	if (simnode_step(by, &(struct event){.kind = EV_INVITE, .invite.record = &record}))
		world_fail(w, "node %u: cannot set a date", by->no);
}

void dates_item(struct simnode *n, const struct item *item)
{
	struct world *w = n->w;
	const uint32_t member = w->count - 1 - (uint32_t)world_below(w, 2);

	if (!n->node || !node_is_member(n->node) || n->role != ROLE_ADMIN)
		return;
	if (w->nodes[member].role == ROLE_ADMIN || count_dates(w) + w->count >= DATES_MAX)
		return;
	if (node_role(n->node, &w->nodes[member].config.device.pub) != ROLE_NONE)
		set_date(n, member, world_chance(w, 8) ? 0 : 1 + (int64_t)item->len / 2000);
}

void dates_lift(struct world *w)
{
	w->healed = true;
	faults_heal(w);
	for (uint32_t k = 0; k < w->count && !w->failed; k++)
		if (w->nodes[k].role != ROLE_ADMIN)
			set_date(&w->nodes[0], k, 0);
}
