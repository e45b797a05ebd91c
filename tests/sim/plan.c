// SPDX-License-Identifier: MIT
/* plan.c - see plan.h */
#include "plan.h"
#include "base/duration.h"
#include "codec/features.h"
#include "dates.h"
#include "deaths.h"
#include "deciding.h"
#include "liar.h"
#include "losing.h"
#include "overtaking.h"
#include "plan_checkpoints.h"
#include "queue.h"
#include "replica/retention/cache.h"
#include "theft.h"
#include "thinning.h"
#include <inttypes.h>
#include <stdlib.h>

#define LINE_MAX_BYTES 256
#define YEAR_MS (INT64_C(365) * 24 * 3600 * 1000)

static const char *const kinds[ITEM_KINDS] = {[ITEM_MAKE] = "make",
					      [ITEM_MKDIR] = "mkdir",
					      [ITEM_SYMLINK] = "symlink",
					      [ITEM_WRITE] = "write",
					      [ITEM_REMOVE] = "remove",
					      [ITEM_RENAME] = "rename",
					      [ITEM_LINK] = "link",
					      [ITEM_CHMOD] = "chmod",
					      [ITEM_XATTR] = "xattr",
					      [ITEM_RESOLVE] = "resolve",
					      [ITEM_READ] = "read",
					      [ITEM_GO_ON] = "go-on",
					      [ITEM_FSYNC] = "fsync",
					      [ITEM_ROLE] = "role",
					      [ITEM_EXPEL] = "expel",
					      [ITEM_RETIRE] = "retire",
					      [ITEM_CUT] = "cut",
					      [ITEM_BREAK] = "break",
					      [ITEM_HALF] = "half",
					      [ITEM_POWER] = "power",
					      [ITEM_KILL] = "kill",
					      [ITEM_CRASH] = "crash",
					      [ITEM_STOP] = "stop",
					      [ITEM_COMMIT] = "commit",
					      [ITEM_CLOCK] = "clock",
					      [ITEM_FULL] = "full",
					      [ITEM_IMAGE] = "image",
					      [ITEM_RESTORE] = "restore",
					      [ITEM_ROT] = "rot",
					      [ITEM_LIE] = "lie",
					      [ITEM_AUDIT] = "audit",
					      [ITEM_ACCEPT] = "accept",
					      [ITEM_REJECT] = "reject",
					      [ITEM_KEEP] = "keep",
					      [ITEM_PIN] = "pin",
					      [ITEM_EVICT] = "evict",
					      [ITEM_LOSE] = "lose",
					      [ITEM_UPGRADE] = "upgrade",
					      [ITEM_JOIN] = "join",
					      [ITEM_AWAY] = "away",
					      [ITEM_SKIP] = "skip",
					      [ITEM_COLLECT] = "collect",
					      [ITEM_UNDO] = "undo",
					      [ITEM_HOLD] = "hold",
					      [ITEM_EDIT_HELD] = "edit-held",
					      [ITEM_KEEP_HELPER] = "keep-helper",
					      [ITEM_DEPOSIT] = "deposit",
					      [ITEM_LOSE_STORE] = "lose-store",
					      [ITEM_TRUNCATE] = "truncate",
					      [ITEM_DISMISS] = "dismiss",
					      [ITEM_INVITE_AGAIN] = "invite-again",
					      [ITEM_FORGE] = "forge",
					      [ITEM_MISREPORT] = "misreport",
					      [ITEM_SECRET] = "secret",
					      [ITEM_PURGE] = "purge",
					      [ITEM_HAND_OVER] = "hand-over",
					      [ITEM_SAVE_OVER] = "save-over",
					      [ITEM_SAVE] = "save",
					      [ITEM_DIE] = "die",
					      [ITEM_BURY] = "bury",
					      [ITEM_OWN] = "own",
					      [ITEM_USURP] = "usurp",
					      [ITEM_DISOWN] = "disown",
					      [ITEM_RECOVER] = "recover",
					      [ITEM_UNTIL] = "until",
					      [ITEM_CLAIM] = "claim",
					      [ITEM_JOB] = "job"};

const char *plan_kind_text(enum item_kind k)
{
	return kinds[k];
}

void plan_fini(struct plan *p)
{
	free(p->items);
	*p = (struct plan){0};
}

void plan_copy(struct plan *to, const struct plan *from)
{
	*to = *from;
	to->items_room = from->items_count;
	to->items = malloc((from->items_count + 1) * sizeof(*to->items));
	assert(to->items);
	if (from->items_count)
		memcpy(to->items, from->items, from->items_count * sizeof(*to->items));
}

struct item *plan_add(struct plan *p)
{
	if (p->items_count == p->items_room) {
		p->items_room = p->items_room ? p->items_room * 2 : 64;
		p->items = realloc(p->items, p->items_room * sizeof(*p->items));
		assert(p->items);
	}
	struct item *i = &p->items[p->items_count++];
	*i = (struct item){0};
	return i;
}

bool plan_has(const struct plan *p, enum item_kind from, enum item_kind to)
{
	for (uint32_t k = 0; k < p->items_count; k++)
		if (p->items[k].kind >= from && p->items[k].kind <= to)
			return true;
	return false;
}

bool plan_lies(const struct plan *p)
{
	for (uint32_t k = 0; k < p->count; k++)
		if (p->nodes[k].lies)
			return true;
	return false;
}

bool plan_brakes(const struct plan *p)
{
	for (uint32_t k = 0; k < p->count; k++)
		if (p->nodes[k].brake)
			return true;
	return false;
}

/* ---- drawing ---- */

struct draw {
	struct dice d;
	struct plan *p;
	const struct options *o;
	bool on[ITEM_KINDS]; /* the faults that this seed turns on */
	bool flap;
	uint64_t user_usec, pause_usec, end;
	uint64_t last; /* worlds that collect go on after the end of the ordinary acts */
};

static bool chance(struct draw *d, uint32_t one_in)
{
	return one_in && dice_below(&d->d, one_in) == 0;
}

static uint64_t about(struct draw *d, uint64_t usec)
{
	return 1 + dice_below(&d->d, 2 * usec + 1);
}

static uint32_t draw_count(struct draw *d)
{
	if (d->o->nodes)
		return MIN(d->o->nodes, (uint32_t)SIM_NODES_MAX);
	if (d->o->small)
		return 2 + (uint32_t)dice_below(&d->d, 5) / 2;
	if (chance(d, 200))
		return 20 + (uint32_t)dice_below(&d->d, 31);
	if (chance(d, 12))
		return 6 + (uint32_t)dice_below(&d->d, 6);
	return 2 + (uint32_t)dice_below(&d->d, 4);
}

static void draw_nodes(struct draw *d)
{
	struct plan *p = d->p;
	int64_t skew = chance(d, 2) ? (int64_t)dice_below(&d->d, 600000) : 0;
	uint32_t drift = chance(d, 4) ? 1 + (uint32_t)dice_below(&d->d, 100000) : 0;

	for (uint32_t k = 0; k < p->count; k++) {
		struct plan_node *n = &p->nodes[k];
		n->role = k == 0 || chance(d, 4) ? ROLE_ADMIN : ROLE_WRITER;
		if (k > 1 && chance(d, 6))
			n->role = ROLE_READER;
		if (skew)
			n->skew_ms = (int64_t)dice_below(&d->d, 2 * (uint64_t)skew) - skew;
		if (drift)
			n->drift_ppm = (int32_t)dice_below(&d->d, 2 * drift + 1) - (int32_t)drift;
		if (skew && chance(d, 30)) /* somebody's battery is dead */
			n->skew_ms += chance(d, 2) ? YEAR_MS : -YEAR_MS;
	}
}

/* The first device is honest, and no liar is an admin: an admin's word counts. */
static void draw_liars(struct draw *d)
{
	struct plan *p = d->p;

	if (d->o->helper || p->count < 3 || p->count > SIM_MESH_MAX || !chance(d, 5))
		return;
	d->on[ITEM_LIE] = true;
	uint32_t count = 1 + (uint32_t)dice_below(&d->d, (p->count - 1) / 2);
	for (uint32_t k = 0; k < count; k++) {
		struct plan_node *n = &p->nodes[1 + dice_below(&d->d, p->count - 1)];
		n->lies = (unsigned)(dice_u64(&d->d) & dice_u64(&d->d)) & LIE_ALL;
		n->lies |= chance(d, 2) ? LIE_WRITE : LIE_WITHHOLD;
		if (!d->o->forks)
			n->lies &= ~(unsigned)LIE_FORK;
		n->role = chance(d, 2) ? ROLE_READER : ROLE_WRITER;
		if (d->o->mixed && n->role == ROLE_READER && chance(d, 2))
			n->role = ROLE_HELPER;
	}
}

static void draw_faults(struct draw *d)
{
	static const uint64_t delays[] = {0, 1000, 20000, 300000};
	static const struct {
		enum item_kind kind;
		uint32_t one_in;
	} faults[] = {{ITEM_CUT, 2},   {ITEM_BREAK, 3}, {ITEM_HALF, 4},  {ITEM_POWER, 3},
		      {ITEM_KILL, 3},  {ITEM_CRASH, 2}, {ITEM_STOP, 3},  {ITEM_COMMIT, 1},
		      {ITEM_CLOCK, 5}, {ITEM_FULL, 6},  {ITEM_IMAGE, 8}, {ITEM_ROT, 8},
		      {ITEM_AUDIT, 2}};
	struct plan *p = d->p;
	bool small = d->o->small;

	p->delay_usec = delays[dice_below(&d->d, ARRAY_LEN(delays))];
	p->loss = chance(d, 2) ? 50 + (uint32_t)dice_below(&d->d, 1000) : 0;
	if (d->o->mixed && chance(d, 3))
		p->stray = 10 + (uint32_t)dice_below(&d->d, 200);
	p->bandwidth = chance(d, 6) ? 20000 + dice_below(&d->d, 2000000) : 0;
	for (size_t k = 0; k < ARRAY_LEN(faults); k++)
		d->on[faults[k].kind] = chance(d, faults[k].one_in);
	d->on[ITEM_IMAGE] &= !d->o->helper; /* see draw_keepers() */
	d->on[ITEM_ROT] &= !d->o->helper;
	d->on[ITEM_RESTORE] = d->on[ITEM_IMAGE];
	d->flap = chance(d, 3);
	for (enum item_kind k = ITEM_ROLE; k <= ITEM_RETIRE; k++)
		d->on[k] = chance(d, 5) && d->o->roles;
	uint64_t second = small ? SIM_SECOND / 8 : SIM_SECOND;
	d->pause_usec = second + dice_below(&d->d, 20 * second);
	d->user_usec = 2000 + dice_below(&d->d, 2 * second);
	p->big = chance(d, 2) ? 10 : 60;
	if (small)
		p->big = chance(d, 8) ? 30 : 0;
}

static void draw_acts(struct draw *d)
{
	static const struct {
		enum item_kind kind;
		uint32_t below; /* of a hundred */
	} acts[] = {{ITEM_FSYNC, 7},    {ITEM_GO_ON, 20}, {ITEM_MAKE, 35},   {ITEM_MKDIR, 43},
		    {ITEM_SYMLINK, 45}, {ITEM_WRITE, 59}, {ITEM_REMOVE, 69}, {ITEM_RENAME, 82},
		    {ITEM_LINK, 85},    {ITEM_CHMOD, 88}, {ITEM_XATTR, 90},  {ITEM_RESOLVE, 92},
		    {ITEM_READ, 100}};
	uint32_t count = 20 + (uint32_t)dice_below(&d->d, 200);
	uint64_t at = 0;

	if (d->o->small)
		count = 8 + (uint32_t)dice_below(&d->d, 40);
	if (d->p->tiny)
		count = MIN(count, 60u);
	if (d->o->steps)
		count = d->o->steps;
	for (uint32_t k = 0; k < count; k++) {
		struct item *i = plan_add(d->p);
		uint64_t dice = dice_below(&d->d, 100);
		size_t j = 0;
		while (acts[j].below <= dice)
			j++;
		*i = (struct item){.at = at += about(d, d->user_usec),
				   .kind = acts[j].kind,
				   .node = (uint32_t)dice_below(&d->d, d->p->count),
				   .arg = dice_u64(&d->d)};
	}
	d->end = at;
}

/* One that flaps is a row of short ones between the same devices. */
static void draw_cuts(struct draw *d, const struct item *first)
{
	uint32_t more = 1 + (uint32_t)dice_below(&d->d, 8);
	uint64_t at = first->at, arg = first->arg;
	bool early = first->early;

	for (uint32_t k = 0; k < more; k++) {
		uint64_t len = about(d, SIM_SECOND / 2);
		at += len + about(d, SIM_SECOND / 2);
		*plan_add(d->p) = (struct item){
			.at = at, .kind = ITEM_CUT, .arg = arg, .len = len, .early = early};
	}
}

static uint32_t any_liar(struct draw *d)
{
	uint32_t at = (uint32_t)dice_below(&d->d, d->p->count);

	for (uint32_t k = 0; k < d->p->count; k++)
		if (d->p->nodes[(at + k) % d->p->count].lies)
			return (at + k) % d->p->count;
	return 0;
}

static void draw_fault(struct draw *d, uint64_t at, bool early)
{
	uint64_t second = d->o->small ? SIM_SECOND / 2 : SIM_SECOND;
	enum item_kind kind =
		ITEM_ROLE + (enum item_kind)dice_below(&d->d, ITEM_AUDIT + 1 - ITEM_ROLE);
	if (d->on[ITEM_LIE] && chance(d, 3))
		kind = ITEM_LIE;
	struct item i = {.at = at,
			 .kind = kind,
			 .node = (uint32_t)dice_below(&d->d, d->p->count),
			 .arg = dice_u64(&d->d),
			 .early = early};

	bool later = kind <= ITEM_RETIRE || kind == ITEM_IMAGE || kind == ITEM_RESTORE;
	if (kind == ITEM_LIE)
		i.node = any_liar(d);
	if (!d->on[kind] || (early && later))
		return; /* an admin that forgets whom it let in is another story */
	if (kind == ITEM_CUT)
		i.len = about(d, 10 * second);
	else if (kind == ITEM_FULL)
		i.len = about(d, 20 * second);
	else if (kind >= ITEM_POWER && kind <= ITEM_RESTORE)
		i.len = about(d, 5 * second);
	*plan_add(d->p) = i;
	if (kind == ITEM_CUT && d->flap)
		draw_cuts(d, &i);
}

struct series { /* of one node */
	uint32_t node;
	uint64_t at, pause;
};

/* One of so many kinds, soon after the last one. */
static void draw_next(struct draw *d, struct series *s, const enum item_kind *kinds_of,
		      uint32_t kinds_count)
{
	*plan_add(d->p) = (struct item){.at = s->at += about(d, s->pause),
					.kind = kinds_of[dice_below(&d->d, kinds_count)],
					.node = s->node,
					.arg = dice_u64(&d->d)};
}

/* It goes on with what it has made since then while nobody hears of it, and dies. */
static void draw_left_behind(struct draw *d, struct series *s)
{
	static const enum item_kind makes[] = {ITEM_MAKE, ITEM_MKDIR},
				    goes_on[] = {ITEM_RENAME, ITEM_RENAME, ITEM_WRITE, ITEM_CHMOD,
						 ITEM_LINK,   ITEM_MAKE,   ITEM_GO_ON},
				    breaks[] = {ITEM_BREAK}, dies[] = {ITEM_KILL, ITEM_POWER};

	for (uint32_t k = 1 + (uint32_t)dice_below(&d->d, 3); k > 0; k--)
		draw_next(d, s, makes, ARRAY_LEN(makes));
	s->pause = SIM_SECOND / 4;
	draw_next(d, s, breaks, ARRAY_LEN(breaks));
	s->pause = SIM_SECOND / 200;
	for (uint32_t k = 1 + (uint32_t)dice_below(&d->d, 4); k > 0; k--)
		draw_next(d, s, goes_on, ARRAY_LEN(goes_on));
	draw_next(d, s, dies, ARRAY_LEN(dies));
	d->p->items[d->p->items_count - 1].len = about(d, SIM_SECOND);
}

/* Somebody removes and rewrites a good deal. */
static void draw_burst(struct draw *d)
{
	static const enum item_kind destroys[] = {ITEM_REMOVE, ITEM_REMOVE, ITEM_WRITE};
	struct series s = {.node = (uint32_t)dice_below(&d->d, d->p->count),
			   .at = dice_below(&d->d, d->end + 1),
			   .pause = d->user_usec / 4};

	for (uint32_t k = 3 + (uint32_t)dice_below(&d->d, 6); k > 0; k--)
		draw_next(d, &s, destroys, ARRAY_LEN(destroys));
	if (chance(d, 2))
		draw_left_behind(d, &s);
}

/*
 * Some devices hold what others remove or rewrite at once, and members decide about it.  Readers
 * cannot, and one of them may be the only one to hold something: so they have no brake.
 */
static void draw_brakes(struct draw *d)
{
	struct plan *p = d->p;

	if (!chance(d, 6) || d->on[ITEM_ROLE])
		return;
	for (uint32_t k = 0; k < p->count; k++)
		if (p->nodes[k].role >= ROLE_WRITER && !p->nodes[k].lies && !chance(d, 3))
			p->nodes[k].brake =
				deciding_mode(p->seed, k, 1 + (uint32_t)dice_below(&d->d, 3));
	for (uint32_t k = (uint32_t)dice_below(&d->d, 4); k < 5; k++)
		draw_burst(d);
	for (uint32_t k = (uint32_t)dice_below(&d->d, 8); k > 0; k--)
		*plan_add(p) = (struct item){.at = dice_below(&d->d, d->end + 1),
					     .kind = chance(d, 3) ? ITEM_REJECT : ITEM_ACCEPT,
					     .node = (uint32_t)dice_below(&d->d, p->count),
					     .arg = dice_u64(&d->d)};
}

/* A liar, a disk that rots and one that is put back all break promises: nothing can help that. */
static void draw_keepers(struct draw *d)
{
	static const enum item_kind all[] = {ITEM_KEEP,  ITEM_KEEP,  ITEM_PIN,   ITEM_EVICT,
					     ITEM_EVICT, ITEM_EVICT, ITEM_EVICT, ITEM_EVICT};
	struct plan *p = d->p;

	if (p->tiny || plan_lies(p) || plan_has(p, ITEM_RESTORE, ITEM_ROT))
		return;
	for (uint32_t k = (uint32_t)dice_below(&d->d, 80); k > 0; k--) {
		struct item *i = plan_add(p);
		i->at = dice_below(&d->d, d->end + 1);
		i->kind = all[dice_below(&d->d, ARRAY_LEN(all))];
		i->node = (uint32_t)dice_below(&d->d, p->count);
		i->arg = dice_u64(&d->d);
	}
}

/* Two devices remove one file while they are apart, and one of them has edited it.  Acts with the
 * same arg pick the same file, as long as the two trees are equal.  Return when that happens. */
static uint64_t draw_dispute(struct draw *d)
{
	const uint32_t one = (uint32_t)dice_below(&d->d, d->p->count);
	const uint32_t other =
		(one + 1 + (uint32_t)dice_below(&d->d, d->p->count - 1)) % d->p->count;
	const uint64_t at = dice_below(&d->d, d->end + 1), arg = dice_u64(&d->d);

	*plan_add(d->p) = (struct item){.at = at, .kind = ITEM_BREAK, .node = one};
	*plan_add(d->p) = (struct item){.at = at + 1, .kind = ITEM_WRITE, .node = one, .arg = arg};
	*plan_add(d->p) =
		(struct item){.at = at + 2, .kind = ITEM_REMOVE, .node = other, .arg = arg};
	*plan_add(d->p) = (struct item){
		.at = at + about(d, SIM_SECOND / 20), .kind = ITEM_REMOVE, .node = one, .arg = arg};
	return at;
}

static void draw_upgrade(struct draw *d, uint32_t node, uint64_t after)
{
	const uint64_t at = after + dice_below(&d->d, d->end / 2 + 1);
	const uint64_t arg = dice_u64(&d->d), len = about(d, SIM_SECOND);

	*plan_add(d->p) =
		(struct item){.at = at, .kind = ITEM_UPGRADE, .node = node, .arg = arg, .len = len};
}

/* The last device joins late, often just as a dispute arises. */
static void draw_late_join(struct draw *d, uint64_t dispute_at)
{
	const uint32_t last = d->p->count - 1;
	struct plan_node *n = &d->p->nodes[last];
	const uint64_t from = dispute_at - MIN(dispute_at, SIM_SECOND / 2);
	const uint64_t at =
		chance(d, 3) ? dice_below(&d->d, d->end + 1) : from + about(d, SIM_SECOND / 2);

	/* The inviter must not forget the admission by being restored. */
	if (last < 2 || n->lies || d->on[ITEM_IMAGE])
		return;
	n->late = true;
	n->rules = RULES_SUPPORTED;
	*plan_add(d->p) = (struct item){.at = at, .kind = ITEM_JOIN, .node = last};
}

/* In a quarter of the worlds some devices begin with the old rules, so that the others meet
 * the records that they have stored.  All of them upgrade, because they are otherwise refused. */
static void draw_versions(struct draw *d)
{
	struct plan *p = d->p;
	const bool mixed = chance(d, 4), late = chance(d, 3);
	uint64_t dispute_at = 0;

	for (uint32_t k = 0; k < p->count; k++) {
		p->nodes[k].rules = mixed && chance(d, 2) ? 0 : RULES_SUPPORTED;
		if (!p->nodes[k].rules)
			draw_upgrade(d, k, 0);
	}
	if (p->count < 2)
		return;
	for (uint64_t k = late + dice_below(&d->d, 2); k > 0; k--)
		dispute_at = draw_dispute(d);
	if (late)
		draw_late_join(d, dispute_at);
}

/* ---- worlds that collect ---- */

static struct item *draw_at(struct draw *d, uint64_t at, enum item_kind kind, uint32_t node)
{
	struct item *i = plan_add(d->p);

	*i = (struct item){.at = at, .kind = kind, .node = node, .arg = dice_u64(&d->d)};
	return i;
}

static uint32_t any_node(struct draw *d)
{
	return (uint32_t)dice_below(&d->d, d->p->count);
}

static void draw_skip(struct draw *d, uint64_t at)
{
	static const int64_t typical_ms[] = {15 * MINUTE_MS, DAY_MS / 8, DAY_MS, 5 * DAY_MS,
					     25 * DAY_MS};
	const uint64_t len =
		about(d, 1000 * (uint64_t)typical_ms[dice_below(&d->d, ARRAY_LEN(typical_ms))]);

	draw_at(d, at, ITEM_SKIP, 0)->len = len;
}

/* One device is away, or keeps a file open, while another replaces the file and collects.  Then the
 * first device edits the version that it still has. */
static void draw_absence(struct draw *d)
{
	const uint32_t absent = any_node(d);
	const uint32_t other = any_node(d);
	const uint64_t at = d->end / 4 + dice_below(&d->d, d->end + 1);
	const uint64_t len = SIM_SECOND + about(d, 30 * SIM_SECOND);
	const bool holds = chance(d, 2);
	struct item *i = draw_at(d, at, holds ? ITEM_HOLD : ITEM_AWAY, absent);
	const uint64_t file = i->arg; /* acts with the same arg pick the same file */

	i->len = 2 * len;
	draw_at(d, at + 1, chance(d, 3) ? ITEM_REMOVE : ITEM_WRITE, other)->arg = file;
	draw_skip(d, at + len / 2);
	draw_at(d, at + len, ITEM_COLLECT, other);
	draw_at(d, at + len + len / 2, holds ? ITEM_EDIT_HELD : ITEM_WRITE, absent)->arg = file;
	d->last = MAX(d->last, at + 2 * len);
}

/* A collection runs at the same time as a write, a restore or a crash. */
static void draw_race(struct draw *d, uint64_t at)
{
	static const enum item_kind rivals[] = {ITEM_WRITE, ITEM_WRITE, ITEM_MAKE,   ITEM_UNDO,
						ITEM_UNDO,  ITEM_CRASH, ITEM_COMMIT, ITEM_READ};
	const uint32_t node = any_node(d);

	draw_at(d, at + about(d, SIM_SECOND / 50), ITEM_COLLECT, node);
	for (uint64_t k = dice_below(&d->d, 3); k > 0; k--) {
		const enum item_kind kind = rivals[dice_below(&d->d, ARRAY_LEN(rivals))];
		const uint64_t len = about(d, SIM_SECOND);
		const uint32_t who = chance(d, 3) ? any_node(d) : node;

		draw_at(d, at + about(d, SIM_SECOND / 50), kind, who)->len = len;
	}
}

static void draw_retention(struct draw *d)
{
	static const int64_t keep_ms[] = {1, 1, 10 * MINUTE_MS, DAY_MS, 3 * DAY_MS, 30 * DAY_MS};
	struct plan *p = d->p;
	const bool differ = chance(d, 2);
	const bool evicts = plan_has(p, ITEM_KEEP, ITEM_EVICT);

	for (uint32_t k = 0; k < p->count; k++) {
		struct plan_node *n = &p->nodes[k];

		n->keep_ms = k && !differ ? p->nodes[0].keep_ms
					  : keep_ms[dice_below(&d->d, ARRAY_LEN(keep_ms))];
		if (!differ && n->role >= ROLE_WRITER)
			n->brake = p->nodes[0].brake;
		n->drift_ppm /= 1000; /* these worlds last for months */
		if (evicts && chance(d, 2))
			n->cache = 4096u << dice_below(&d->d, 6);
	}
}

static void draw_helper(struct draw *d)
{
	static const enum item_kind faults[] = {ITEM_AWAY, ITEM_POWER, ITEM_CRASH, ITEM_COLLECT};
	struct plan *p = d->p;
	const uint32_t helper = p->count++;

	p->nodes[helper] = (struct plan_node){.role = ROLE_HELPER, .rules = RULES_SUPPORTED};
	for (uint64_t k = dice_below(&d->d, 5); k > 0; k--) {
		const enum item_kind kind = faults[dice_below(&d->d, ARRAY_LEN(faults))];
		const uint64_t len = about(d, 5 * SIM_SECOND);

		draw_at(d, dice_below(&d->d, d->last + 1), kind, helper)->len = len;
	}
}

/* Make the last device, a helper, a keeper.  Sometimes it is the only one. */
static void draw_keeping_helper(struct draw *d)
{
	struct plan *p = d->p;
	const uint32_t helper = p->count - 1;
	const bool is_alone = chance(d, 2);

	for (struct item *i = p->items; is_alone && i < p->items + p->items_count; i++)
		i->kind = i->kind == ITEM_KEEP ? ITEM_EVICT : i->kind;
	draw_at(d, dice_below(&d->d, d->end / 4 + 1), ITEM_KEEP_HELPER, 0)->len = 1;
	for (uint64_t k = chance(d, 2) ? dice_below(&d->d, 5) : 0; k > 0; k--) {
		const uint32_t admin = any_node(d) % helper;

		draw_at(d, dice_below(&d->d, d->last + 1), ITEM_KEEP_HELPER, admin)->len = k % 2;
	}
	if (!chance(d, 6))
		return;
	const uint64_t at = dice_below(&d->d, d->last + 1), len = about(d, SIM_SECOND);

	draw_at(d, dice_below(&d->d, at + 1), ITEM_IMAGE, helper);
	draw_at(d, at, ITEM_LOSE_STORE, helper)->len = len;
}

/* Members write and evict while the helper restarts or runs out of space. */
static void draw_helper_duties(struct draw *d)
{
	static const enum item_kind acts[] = {ITEM_EVICT,   ITEM_EVICT, ITEM_EVICT, ITEM_DEPOSIT,
					      ITEM_DEPOSIT, ITEM_MAKE,  ITEM_WRITE, ITEM_READ};
	static const enum item_kind faults[] = {ITEM_FULL, ITEM_KILL, ITEM_STOP, ITEM_COMMIT};
	struct plan *p = d->p;
	const uint32_t helper = p->count - 1;
	const bool keeps = !chance(d, 4);
	/* A helper requests a block only if it has room for one of the guessed size.  With an even
	 * number, its limit is the disk's (keeping.c), where it also leaves a gap of three blocks.
	 */
	const uint32_t unused = FETCH_GUESSED_BYTES + (helper % 2 ? 0 : 3 * CACHE_BLOCK_BYTES);

	if (!keeps || chance(d, 2))
		p->nodes[helper].cache = unused + (4096u << dice_below(&d->d, 5));
	if (keeps)
		draw_keeping_helper(d);
	for (uint64_t k = 10 + dice_below(&d->d, 30); k > 0; k--) {
		const enum item_kind kind = acts[dice_below(&d->d, ARRAY_LEN(acts))];
		const uint32_t member = any_node(d) % helper;

		draw_at(d, dice_below(&d->d, d->last + 1), kind, member);
	}
	for (uint64_t k = dice_below(&d->d, 4); k > 0; k--) {
		const enum item_kind kind = faults[dice_below(&d->d, ARRAY_LEN(faults))];
		const uint64_t len = about(d, 2 * SIM_SECOND);

		draw_at(d, dice_below(&d->d, d->last + 1), kind, helper)->len = len;
	}
}

/* Small chunks give small files many blocks to share, and manifest nodes. */
static void draw_collection(struct draw *d)
{
	static const enum item_kind acts[] = {ITEM_MAKE, ITEM_WRITE, ITEM_WRITE, ITEM_WRITE,
					      ITEM_UNDO, ITEM_READ,  ITEM_COMMIT};
	struct plan *p = d->p;

	p->chunk = chance(d, 8) ? 0 : 512u << dice_below(&d->d, 3);
	p->big = p->chunk ? 0 : p->big;
	p->stray = p->chunk ? 0
			    : p->stray; /* a duplicate would pass for a damaged block of its size */
	p->erases = !chance(d, 4);
	p->resaves = true;
	p->splits = p->chunk && p->seed % 4 != 0;
	p->ingests = p->seed % 3 == 0;
	draw_retention(d);
	d->last = d->end + about(d, 20 * SIM_SECOND);
	for (uint64_t k = dice_below(&d->d, 3); k > 0; k--)
		draw_absence(d);
	for (uint64_t k = dice_below(&d->d, 4); k > 0; k--)
		draw_skip(d, dice_below(&d->d, d->last + 1));
	for (uint64_t k = dice_below(&d->d, 6); k > 0; k--)
		draw_race(d, dice_below(&d->d, d->last + 1));
	for (uint64_t k = dice_below(&d->d, 12); k > 0; k--) {
		const enum item_kind kind = acts[dice_below(&d->d, ARRAY_LEN(acts))];
		const uint32_t node = any_node(d);

		draw_at(d, dice_below(&d->d, d->last + 1), kind, node);
	}
	for (uint64_t at = d->end; at < d->last; at += about(d, 4 * d->pause_usec))
		draw_fault(d, at, false);
	if (p->count == SIM_MESH_MAX || (!chance(d, 4) && !d->o->helper))
		return;
	draw_helper(d);
	if (d->o->helper)
		draw_helper_duties(d);
}

static int by_time(const void *a, const void *b)
{
	const struct item *x = a, *y = b;

	if (x->early != y->early)
		return x->early ? -1 : 1;
	if (x->at != y->at)
		return x->at < y->at ? -1 : 1;
	return x->arg < y->arg ? -1 : x->arg > y->arg;
}

/* A subset that the seed says. */
static struct options mix(const struct options *o)
{
	struct options ret = *o;
	struct dice d = {dice_mix(~o->seed)};

	if (o->mixed) {
		ret.roles = dice_below(&d, 3) == 0;
		ret.forks = dice_below(&d, 2) == 0;
		ret.unsynced = dice_below(&d, 3) == 0;
	}
	return ret;
}

void plan_draw(struct plan *p, const struct options *order)
{
	const struct options all = mix(order), *o = &all;
	struct draw d = {.d = {dice_mix(o->seed)}, .p = p, .o = o};

	*p = (struct plan){.seed = o->seed};
	if (o->deaths) {
		deaths_draw(p);
		return;
	}
	if (o->theft) {
		theft_draw(p);
		return;
	}
	if (o->dates) {
		dates_draw(p);
		return;
	}
	if (o->full) {
		thinning_draw(p);
		return;
	}
	if (o->queue) {
		queue_draw(p);
		return;
	}
	p->races = true;
	p->metered = p->seed % 5 == 0;
	p->withholds = p->seed % 3 == 0;
	p->patches = true;
	p->unsynced = o->unsynced;
	p->forks = o->forks;
	p->real = o->seed % 100 == 99;
	draw_faults(&d);
	p->count = draw_count(&d);
	p->tiny = p->count > SIM_MESH_MAX || (o->small && chance(&d, 2));
	p->tiny |= d.on[ITEM_EXPEL] || d.on[ITEM_RETIRE]; /* who goes takes contents along */
	draw_nodes(&d);
	draw_liars(&d);
	p->collects = (o->collects || o->helper || dice_mix(o->seed ^ 0x6763) % 4 == 0) &&
		      !plan_lies(p) && p->count <= SIM_MESH_MAX;
	p->tiny &= !p->collects;
	draw_acts(&d);
	for (uint64_t at = 0; at < d.end; at += about(&d, d.pause_usec) / 4)
		draw_fault(&d, at, false);
	uint64_t early = chance(&d, 4) ? 20 * SIM_SECOND : 0;
	for (uint64_t at = 0; at < early; at += about(&d, d.pause_usec) / 4)
		draw_fault(&d, at, true);
	draw_brakes(&d);
	draw_keepers(&d);
	draw_versions(&d);
	if (p->collects)
		draw_collection(&d);
	if (o->checkpoints)
		plan_checkpoints_draw(p, o);
	losing_draw(p);
	overtaking_draw(p);
	qsort(p->items, p->items_count, sizeof(*p->items), by_time);
}

/* ---- scripts ---- */

void plan_write(const struct plan *p, FILE *to)
{
	fprintf(to, "seed %" PRIu64 "\n", p->seed);
	for (uint32_t k = 0; k < p->count; k++)
		fprintf(to, "node %s %" PRId64 " %" PRId32 " %x %u %x %d %" PRId64 " %u\n",
			role_text(p->nodes[k].role), p->nodes[k].skew_ms, p->nodes[k].drift_ppm,
			p->nodes[k].lies, p->nodes[k].brake, p->nodes[k].rules, p->nodes[k].late,
			p->nodes[k].keep_ms, p->nodes[k].cache);
	fprintf(to, "delay %" PRIu64 "\nbandwidth %" PRIu64 "\nloss %u\nstray %u\nbig %u\n",
		p->delay_usec, p->bandwidth, p->loss, p->stray, p->big);
	if (p->collects)
		fprintf(to, "collects\nchunk %u\n%s%s%s%s", p->chunk, p->erases ? "erases\n" : "",
			p->resaves ? "resaves\n" : "", p->splits ? "splits\n" : "",
			p->ingests ? "ingests\n" : "");
	if (p->checkpoint_bytes)
		fprintf(to, "checkpoints %u\n", p->checkpoint_bytes);
	fprintf(to, "%s%s%s%s%s%s", p->tiny ? "tiny\n" : "", p->real ? "real\n" : "",
		p->unsynced ? "unsynced\n" : "", p->forks ? "forks\n" : "",
		p->races ? "races\n" : "", p->metered ? "metered\n" : "");
	if (p->withholds)
		fputs("withholds\n", to);
	if (p->patches)
		fputs("patches\n", to);
	for (uint32_t k = 0; k < p->items_count; k++) {
		const struct item *i = &p->items[k];
		fprintf(to, "%s %" PRIu64 " %s %u %" PRIx64 " %" PRIu64 "\n",
			i->early   ? "early"
			: i->waits ? "after"
				   : "at",
			i->at, kinds[i->kind], i->node, i->arg, i->len);
	}
}

static bool read_item(struct plan *p, const char *when, const char *text)
{
	char name[16];
	struct item i = {.early = strcmp(when, "early") == 0, .waits = strcmp(when, "after") == 0};

	if (sscanf(text, "%" SCNu64 " %15s %u %" SCNx64 " %" SCNu64, &i.at, name, &i.node, &i.arg,
		   &i.len) != 5)
		return false;
	for (enum item_kind k = ITEM_MAKE; k < ITEM_KINDS; k++)
		if (strcmp(kinds[k], name) == 0)
			i.kind = k;
	if (!i.kind)
		return false;
	*plan_add(p) = i;
	return true;
}

static bool read_node(struct plan *p, const char *text)
{
	struct plan_node *n = &p->nodes[p->count];
	char role[16];
	int late = 0;

	if (p->count == SIM_NODES_MAX ||
	    sscanf(text, "%15s %" SCNd64 " %" SCNd32 " %x %u %x %d %" SCNd64 " %u", role,
		   &n->skew_ms, &n->drift_ppm, &n->lies, &n->brake, &n->rules, &late, &n->keep_ms,
		   &n->cache) < 3)
		return false;
	n->late = late;
	p->count++;
	return role_parse(role, &n->role);
}

static bool read_flag(struct plan *p, const char *word)
{
	const struct {
		const char *word;
		bool *to;
	} flags[] = {
		{"tiny", &p->tiny},       {"real", &p->real},         {"unsynced", &p->unsynced},
		{"forks", &p->forks},     {"collects", &p->collects}, {"erases", &p->erases},
		{"resaves", &p->resaves}, {"races", &p->races},       {"splits", &p->splits},
		{"ingests", &p->ingests}, {"metered", &p->metered},   {"withholds", &p->withholds},
		{"patches", &p->patches}};

	for (size_t k = 0; k < ARRAY_LEN(flags); k++)
		if (strcmp(flags[k].word, word) == 0)
			return *flags[k].to = true;
	return false;
}

static bool read_line(struct plan *p, const char *line)
{
	char word[16];
	int at = 0;

	if (sscanf(line, "%15s %n", word, &at) < 1 || word[0] == '#')
		return true;
	const char *rest = line + at;
	if (strcmp(word, "at") == 0 || strcmp(word, "early") == 0 || strcmp(word, "after") == 0)
		return read_item(p, word, rest);
	if (strcmp(word, "node") == 0)
		return read_node(p, rest);
	if (strcmp(word, "seed") == 0)
		return sscanf(rest, "%" SCNu64, &p->seed) == 1;
	if (strcmp(word, "delay") == 0)
		return sscanf(rest, "%" SCNu64, &p->delay_usec) == 1;
	if (strcmp(word, "bandwidth") == 0)
		return sscanf(rest, "%" SCNu64, &p->bandwidth) == 1;
	if (strcmp(word, "loss") == 0)
		return sscanf(rest, "%u", &p->loss) == 1;
	if (strcmp(word, "stray") == 0)
		return sscanf(rest, "%u", &p->stray) == 1;
	if (strcmp(word, "chunk") == 0)
		return sscanf(rest, "%u", &p->chunk) == 1;
	if (strcmp(word, "checkpoints") == 0)
		return sscanf(rest, "%u", &p->checkpoint_bytes) == 1;
	if (strcmp(word, "big") == 0)
		return sscanf(rest, "%u", &p->big) == 1;
	return read_flag(p, word);
}

bool plan_read(struct plan *p, FILE *from, unsigned *line)
{
	char text[LINE_MAX_BYTES];

	*p = (struct plan){0};
	for (*line = 1; fgets(text, sizeof(text), from); (*line)++)
		if (!read_line(p, text))
			return false;
	for (uint32_t k = 0; k < p->items_count; k++)
		if (p->items[k].node >= p->count)
			return false;
	return p->count > 0;
}
