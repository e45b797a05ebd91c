// SPDX-License-Identifier: MIT
/*
 * clocks.c - the clocks of the members, and which of them to believe: see clocks.h
 *
 * Clocks that agree form a group.  The largest group wins, and among groups of one size the group
 * with the most trusted clock.  A clock that was never set has no vote.
 *
 * The trust in the local clock changes as follows:
 *
 *	start or jump				-> unconfirmed
 *	its group wins and has another clock	-> confirmed
 *	another group wins			-> wrong, unless it is confirmed
 *	a peer shows the time before its jump	-> wrong, unless its group is larger
 *
 * So of two devices that agreed, the one that has run on without a jump is believed.  A wrong
 * clock is replaced by the winner's.  A confirmed clock never is, so other members cannot move the
 * time of a device that has seen nothing odd.  In a tie each device keeps its own time.
 */
#include "replica/parts/time/clocks.h"
#include "base/room.h"
#include "replica/tree/times.h"
#include <stdlib.h>

struct group {
	uint32_t size;
	enum wire_clock_trust trust;
};

void clocks_fini(struct clocks *c)
{
	free(c->readings);
	*c = (struct clocks){0};
}

bool clocks_agree(int64_t a_ms, int64_t b_ms)
{
	return llabs(a_ms - b_ms) <= TIMES_TOLERANCE_MS;
}

static bool is_set(const struct clocks *c, int64_t offset_ms)
{
	return c->up_ms + offset_ms >= TIMES_EARLIEST_MS;
}

/* A paused virtual machine looks like a jump, and then the readings from before are wrong. */
static bool votes(const struct clocks *c, const struct clocks_reading *r)
{
	return is_set(c, r->offset_ms) && (r->session || !r->outdated);
}

static struct group peers_at(const struct clocks *c, int64_t offset_ms)
{
	struct group g = {0, WIRE_CLOCK_WRONG};

	for (uint32_t k = 0; k < c->count; k++) {
		const struct clocks_reading *r = &c->readings[k];

		if (!votes(c, r) || !clocks_agree(r->offset_ms, offset_ms))
			continue;
		g.size++;
		g.trust = MAX(g.trust, r->trust);
	}
	return g;
}

static int group_compare(struct group a, struct group b)
{
	return a.size != b.size ? u64_compare(a.size, b.size) : u64_compare(a.trust, b.trust);
}

static bool denies_jump(const struct clocks *c, int64_t offset_ms)
{
	return c->jumped && clocks_agree(offset_ms, c->before_ms);
}

/* Return the strongest group that contradicts the local clock, the earliest of equal ones. */
static struct group find_rival(const struct clocks *c, int64_t *offset_ms)
{
	struct group best = {0, WIRE_CLOCK_WRONG};

	for (uint32_t k = 0; k < c->count; k++) {
		const struct clocks_reading *r = &c->readings[k];

		if (!votes(c, r) || clocks_agree(r->offset_ms, c->own_ms) ||
		    (r->helper && !denies_jump(c, r->offset_ms)))
			continue;
		const struct group g = peers_at(c, r->offset_ms);
		const int order = group_compare(g, best);
		if (order > 0 || (order == 0 && r->offset_ms < *offset_ms)) {
			best = g;
			*offset_ms = r->offset_ms;
		}
	}
	return best;
}

static void vote(struct clocks *c)
{
	int64_t rival_ms = c->own_ms;
	const struct group rival = find_rival(c, &rival_ms);
	struct group own = peers_at(c, c->own_ms);

	own.size += is_set(c, c->own_ms);
	own.trust = MAX(own.trust, c->trust);
	int order = rival.size ? group_compare(own, rival) : 1;
	if (rival.size && rival.size == own.size && denies_jump(c, rival_ms))
		order = -1;
	c->undecided = order == 0;
	c->best_ms = order < 0 ? rival_ms : c->own_ms;
	c->current = false;
	for (uint32_t k = 0; k < c->count; k++)
		c->current |= !c->readings[k].outdated &&
			      clocks_agree(c->readings[k].offset_ms, c->best_ms);
	c->earliest_ms = order == 0 ? MIN(rival_ms, c->own_ms) : c->best_ms;
	if (order > 0 && own.size > 1) {
		c->trust = WIRE_CLOCK_CONFIRMED;
		c->jumped = false;
	} else if (order < 0 && c->trust != WIRE_CLOCK_CONFIRMED) {
		c->trust = WIRE_CLOCK_WRONG;
	}
}

static void note_jump(struct clocks *c, int64_t from_ms)
{
	if (!c->jumped)
		c->before_ms = from_ms;
	c->jumped = !clocks_agree(c->own_ms, c->before_ms);
	for (uint32_t k = 0; k < c->count; k++)
		c->readings[k].outdated = true;
}

bool clocks_look(struct clocks *c, int64_t up_ms, int64_t wall_ms)
{
	const int64_t was_ms = c->own_ms;
	const bool jump = c->started && !clocks_agree(wall_ms - up_ms, was_ms);
	const bool steady = c->started && !jump;

	c->up_ms = up_ms;
	if (steady && llabs(wall_ms - up_ms - was_ms) < 1000)
		return false; /* the usual case: rounding */
	c->own_ms = wall_ms - up_ms;
	c->started = true;
	if (jump)
		note_jump(c, was_ms);
	if (!steady)
		c->trust = WIRE_CLOCK_UNCONFIRMED;
	vote(c);
	return jump;
}

static struct clocks_reading *find(const struct clocks *c, const struct device_id *device)
{
	for (uint32_t k = 0; k < c->count; k++)
		if (device_equal(&c->readings[k].device, device))
			return &c->readings[k];
	return NULL;
}

const struct clocks_reading *clocks_find(const struct clocks *c, const struct device_id *device)
{
	return find(c, device);
}

enum err clocks_heard(struct clocks *c, const struct clocks_reading *reading)
{
	struct clocks_reading *r = find(c, &reading->device);

	if (!r) {
		r = room_for_one(c->readings, c->count, &c->room, sizeof(*r));
		if (!r)
			return fail(ERR_NOMEM);
		c->readings = r;
		r += c->count++;
	}
	*r = *reading;
	vote(c);
	return ERR_OK;
}

void clocks_session_ended(struct clocks *c, uint64_t session)
{
	for (uint32_t k = 0; k < c->count; k++)
		if (c->readings[k].session == session)
			c->readings[k].session = 0;
	vote(c);
}

void clocks_forget(struct clocks *c, const struct device_id *device)
{
	struct clocks_reading *r = find(c, device);

	if (!r)
		return;
	*r = c->readings[--c->count];
	vote(c);
}

int64_t clocks_correction_ms(const struct clocks *c)
{
	return c->trust == WIRE_CLOCK_WRONG ? c->best_ms - c->own_ms : 0;
}

int64_t clocks_error_ms(const struct clocks *c, int64_t offset_ms)
{
	return clocks_agree(offset_ms, c->best_ms) ? 0 : offset_ms - c->best_ms;
}
