// SPDX-License-Identifier: MIT
/*
 * plan_checkpoints.c - see plan_checkpoints.h
 *
 * A checkpoint needs the acknowledgements and the approval of all members, so the ordinary items
 * are pulled apart by pauses.  Users run gc in the pauses, and faults wait there for a device to
 * work on a checkpoint.  Absences and old images span one pause or several.
 */
#include "plan_checkpoints.h"
#include "codec/features.h"

#define PAUSES_MAX 6

struct pause {
	uint64_t from, to;
};
struct draft {
	struct dice dice;
	struct plan *p;
	struct pause pauses[PAUSES_MAX];
	uint32_t pause_count;
};

static uint64_t below(struct draft *d, uint64_t bound)
{
	return dice_below(&d->dice, bound);
}

static bool chance(struct draft *d, uint32_t one_in)
{
	return below(d, one_in) == 0;
}

static uint64_t seconds(struct draft *d, uint64_t most)
{
	return 1 + below(d, most * SIM_SECOND);
}

static struct item *add(struct draft *d, uint64_t at, enum item_kind kind, uint32_t node)
{
	struct item *i = plan_add(d->p);

	*i = (struct item){.at = at, .kind = kind, .node = node, .arg = dice_u64(&d->dice)};
	return i;
}

static uint32_t any_node(struct draft *d)
{
	return (uint32_t)below(d, d->p->count);
}

/* Return an honest device with a tree that is there from the start, but not the first; or 0. */
static uint32_t any_follower(struct draft *d)
{
	const uint32_t start = any_node(d);

	for (uint32_t k = 0; k < d->p->count; k++) {
		const uint32_t node = (start + k) % d->p->count;
		const struct plan_node *n = &d->p->nodes[node];

		if (node && !n->lies && !n->late && n->role != ROLE_HELPER)
			return node;
	}
	return 0;
}

static enum item_kind any_edit(struct draft *d)
{
	static const enum item_kind edits[] = {ITEM_MAKE,   ITEM_MAKE,   ITEM_MKDIR, ITEM_WRITE,
					       ITEM_WRITE,  ITEM_WRITE,  ITEM_LINK,  ITEM_REMOVE,
					       ITEM_REMOVE, ITEM_RENAME, ITEM_CHMOD, ITEM_GO_ON};

	return edits[below(d, ARRAY_LEN(edits))];
}

/* ---- pauses ---- */

static void insert_pauses(struct draft *d)
{
	struct plan *p = d->p;
	uint64_t end = 0, at = 0;

	for (const struct item *i = p->items; i < p->items + p->items_count; i++)
		end = i->early ? end : MAX(end, i->at);
	d->pause_count = 2 + (uint32_t)below(d, PAUSES_MAX - 1);
	for (uint32_t k = 0; k < d->pause_count; k++) {
		const uint64_t len = 15 * SIM_SECOND + seconds(d, 75);

		at += below(d, 2 * end / d->pause_count + 1) + SIM_SECOND;
		for (struct item *i = p->items; i < p->items + p->items_count; i++)
			i->at += !i->early && i->at >= at ? len : 0;
		d->pauses[k] = (struct pause){at, at + len};
		at += len;
	}
}

/* Let a fault or an edit happen while a device makes, checks, loads or truncates. */
static void draw_interruption(struct draft *d, uint64_t at, uint32_t node)
{
	static const enum item_kind faults[] = {ITEM_CRASH,  ITEM_CRASH, ITEM_CRASH, ITEM_CRASH,
						ITEM_COMMIT, ITEM_BREAK, ITEM_STOP,  ITEM_POWER,
						ITEM_COMMIT, ITEM_FULL,  ITEM_AUDIT, ITEM_AWAY};
	const enum item_kind kind =
		chance(d, 3) ? any_edit(d) : faults[below(d, ARRAY_LEN(faults))];
	struct item *i = add(d, at, kind, node);

	i->len = seconds(d, 4);
	i->waits = true;
}

static void fill_pause(struct draft *d, const struct pause *pause)
{
	const uint64_t len = pause->to - pause->from;

	for (uint64_t k = below(d, 4); k > 0; k--) {
		const enum item_kind kind = any_edit(d);
		const uint32_t node = any_node(d);

		add(d, pause->from - below(d, SIM_SECOND), kind, node);
	}
	for (uint64_t k = below(d, 3); k > 0; k--) {
		const uint32_t node = chance(d, 2) ? 0 : any_node(d);

		add(d, pause->from + below(d, len), ITEM_TRUNCATE, node);
	}
	for (uint64_t k = below(d, 4); k > 0; k--) {
		const uint32_t node = any_node(d);

		add(d, pause->from + below(d, len), ITEM_COMMIT, node);
	}
	for (uint64_t k = below(d, 3); k > 0; k--)
		draw_interruption(d, pause->from, any_node(d));
	add(d, pause->to, ITEM_AUDIT, any_node(d));
}

/* Return a span from the start of a pause to the end of the same or a later one. */
static struct pause any_span(struct draft *d)
{
	const uint64_t one = below(d, d->pause_count), other = below(d, d->pause_count);

	return (struct pause){d->pauses[MIN(one, other)].from, d->pauses[MAX(one, other)].to};
}

/* ---- devices that must load a checkpoint ---- */

/* A device edits an outdated tree, often a file that the first device changes too. */
static void draw_unseen_edits(struct draft *d, uint32_t node, struct pause during)
{
	for (uint64_t k = below(d, 6); k > 0; k--) {
		const uint64_t at = during.from + below(d, during.to - during.from);
		const uint64_t arg = add(d, at, any_edit(d), node)->arg;

		if (chance(d, 2))
			add(d, during.from + 1, chance(d, 2) ? ITEM_REMOVE : ITEM_WRITE, 0)->arg =
				arg;
	}
}

static void draw_arrival(struct draft *d, uint64_t at, uint32_t node)
{
	for (uint64_t k = below(d, 3); k > 0; k--)
		draw_interruption(d, at, node);
	for (uint64_t k = below(d, 3); k > 0; k--) {
		const enum item_kind kind = any_edit(d);

		add(d, at + seconds(d, 3), kind, node);
	}
}

static void draw_absence(struct draft *d, uint32_t node)
{
	const struct pause span = any_span(d);

	add(d, span.from, ITEM_AWAY, node)->len = span.to - span.from;
	add(d, span.from + seconds(d, 3), ITEM_DISMISS, node);
	add(d, span.from + 3 * SIM_SECOND + seconds(d, 3), ITEM_TRUNCATE, 0);
	draw_unseen_edits(d, node, span);
	add(d, span.to, ITEM_INVITE_AGAIN, node);
	draw_arrival(d, span.to, node);
}

/* A device that goes back to an image breaks its promises, so nobody may rely on a keeper. */
static void remove_keepers(struct plan *p)
{
	for (struct item *i = p->items; i < p->items + p->items_count; i++)
		if (i->kind >= ITEM_KEEP && i->kind <= ITEM_EVICT)
			i->kind = ITEM_FSYNC;
	for (uint32_t k = 0; k < p->count; k++)
		p->nodes[k].cache = 0;
}

static void draw_old_image(struct draft *d, uint32_t node)
{
	const struct pause span = any_span(d);
	const struct pause offline = {span.to, span.to + SIM_SECOND + seconds(d, 10)};

	remove_keepers(d->p);
	add(d, span.from - below(d, SIM_SECOND), ITEM_IMAGE, node);
	add(d, span.from + 1, any_edit(d), node);
	add(d, span.from + seconds(d, 3), ITEM_TRUNCATE, 0);
	add(d, span.to, ITEM_RESTORE, node)->len = seconds(d, 1);
	if (chance(d, 4)) {
		draw_arrival(d, span.to + 1, node);
		return;
	}
	add(d, offline.from, ITEM_AWAY, node)->len = offline.to - offline.from;
	draw_unseen_edits(d, node, offline);
	draw_arrival(d, offline.to, node);
}

/* Return a device that can join late, or 0.  An honest helper stays the last device. */
static uint32_t add_joiner(struct draft *d)
{
	struct plan *p = d->p;
	const struct plan_node *last = &p->nodes[p->count - 1];

	if (last->role == ROLE_HELPER)
		return p->count > 3 && !last[-1].late ? p->count - 2 : 0;
	if (p->count >= SIM_MESH_MAX)
		return 0;
	p->nodes[p->count] = (struct plan_node){.role = chance(d, 4) ? ROLE_ADMIN : ROLE_WRITER,
						.rules = RULES_SUPPORTED,
						.brake = p->nodes[0].brake,
						.keep_ms = p->nodes[0].keep_ms};
	return p->count++;
}

static void draw_joiner(struct draft *d)
{
	const uint32_t node = add_joiner(d);
	const struct pause *pause = &d->pauses[below(d, d->pause_count)];
	const uint64_t at = pause->to - below(d, (pause->to - pause->from) / 2);

	if (!node)
		return;
	d->p->nodes[node].late = true;
	add(d, at, ITEM_JOIN, node);
	draw_arrival(d, at, node);
}

/* The inviter must not forget an admission by being restored. */
static void spare_inviter(struct plan *p)
{
	for (struct item *i = p->items; i < p->items + p->items_count; i++)
		if (i->kind == ITEM_RESTORE && i->node == 0)
			i->kind = ITEM_KILL;
}

static void draw_purges(struct draft *d)
{
	add(d, below(d, d->pauses[0].from), ITEM_SECRET, 0);
	for (uint64_t k = below(d, 3); k > 0; k--) {
		const struct pause *pause = &d->pauses[below(d, d->pause_count)];
		const uint32_t node = chance(d, 2) ? 0 : any_node(d);

		add(d, pause->from - SIM_SECOND + seconds(d, 10), ITEM_PURGE, node);
	}
}

/* ---- logs that end before the other items ---- */

#define ROUND (60 * SIM_SECOND)

static void draw_round(struct draft *d, uint64_t at)
{
	for (uint32_t node = 0; node < d->p->count; node++) {
		add(d, at + seconds(d, 2), ITEM_MAKE, node);
		add(d, at + seconds(d, 2), any_edit(d), node);
	}
}

/* Move the stores of some devices, and make checkpoints until their old logs leave the vectors. */
static void draw_ended_logs(struct draft *d)
{
	struct plan *p = d->p;

	for (struct item *i = p->items; i < p->items + p->items_count; i++)
		i->at += i->early ? 0 : 4 * ROUND;
	draw_round(d, 0);
	for (uint32_t node = 0; node < p->count; node++) {
		if (node &&
		    (p->nodes[node].lies || p->nodes[node].role == ROLE_HELPER || chance(d, 3)))
			continue;
		add(d, ROUND / 2, ITEM_IMAGE, node);
		add(d, ROUND / 2 + 1, ITEM_RESTORE, node)->arg |= 1;
	}
	for (uint64_t at = ROUND; at < 4 * ROUND; at += ROUND) {
		draw_round(d, at);
		for (uint32_t k = 0; k < 3 * p->count; k++)
			add(d, at + (1 + k / p->count) * ROUND / 4, ITEM_TRUNCATE, k % p->count);
	}
}

/* ---- hostile signers ---- */

static void draw_forger(struct draft *d, uint32_t node)
{
	d->p->nodes[node].role = ROLE_ADMIN;
	for (uint64_t k = 1 + below(d, 2); k > 0; k--)
		add(d, d->pauses[below(d, d->pause_count)].from + seconds(d, 5), ITEM_FORGE, node);
}

static void draw_false_reports(struct draft *d)
{
	for (uint32_t node = 0; node < d->p->count; node++) {
		for (uint64_t k = d->p->nodes[node].lies ? below(d, 8) : 0; k > 0; k--) {
			const uint64_t at = below(d, d->pauses[d->pause_count - 1].to);

			add(d, at, ITEM_MISREPORT, node)->waits = chance(d, 2);
		}
	}
}

static void draw_checkpoints(struct draft *d, const struct options *o)
{
	struct plan *p = d->p;

	p->checkpoint_bytes = 256u << below(d, 5);
	/* A hostile helper is a former reader, but no command gives a helper's role to a member. */
	for (uint32_t k = 0; k < p->count; k++)
		if (p->nodes[k].lies && p->nodes[k].role == ROLE_HELPER)
			p->nodes[k].role = ROLE_READER;
	insert_pauses(d);
	if (!chance(d, 3)) {
		spare_inviter(p);
		draw_joiner(d);
	}
	for (uint32_t k = 0; k < d->pause_count; k++)
		fill_pause(d, &d->pauses[k]);
	draw_false_reports(d);
	if (chance(d, 3))
		draw_purges(d);
	if (!any_follower(d))
		return;
	if (chance(d, 3)) {
		spare_inviter(p);
		draw_absence(d, any_follower(d));
	}
	if (chance(d, 3) && !o->helper)
		draw_old_image(d, any_follower(d));
	if (chance(d, 6))
		draw_forger(d, any_follower(d));
}

void plan_checkpoints_add_return(struct plan *p, uint64_t seed, uint64_t from, uint64_t len)
{
	const uint64_t start = from + SIM_SECOND;
	struct draft d = {.dice = {dice_mix(seed)},
			  .p = p,
			  .pauses = {{start, start + len}},
			  .pause_count = 1};

	if (!any_follower(&d))
		return;
	if (chance(&d, 2) && !plan_has(p, ITEM_DISMISS, ITEM_INVITE_AGAIN)) {
		spare_inviter(p);
		draw_absence(&d, any_follower(&d));
	} else if (p->nodes[p->count - 1].role != ROLE_HELPER) {
		draw_old_image(&d, any_follower(&d));
	}
}

void plan_checkpoints_draw(struct plan *p, const struct options *o)
{
	struct draft d = {.dice = {dice_mix(o->seed ^ 0x6370)}, .p = p};

	draw_checkpoints(&d, o);
	if (chance(&d, 4))
		draw_ended_logs(&d);
}
