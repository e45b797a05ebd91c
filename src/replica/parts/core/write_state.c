// SPDX-License-Identifier: MIT
/* write_state.c - the table of allowed transitions: see write_state.h */
#include "replica/parts/core/write_state.h"
#include <assert.h>

struct transition {
	bool allowed;
	enum write_phase next;
};

/* clang-format off */
static const struct transition transitions[WRITE_PHASES][WRITE_INPUTS] = {
	[WRITE_WAITING][WRITE_RESUME]       = {true, WRITE_ACTIVE},
	[WRITE_WAITING][WRITE_RENEW]        = {true, WRITE_PENDING},
	[WRITE_WAITING][WRITE_BEGUN]        = {true, WRITE_WAITING},
	[WRITE_WAITING][WRITE_NO_SLOT]      = {true, WRITE_WAITING_FULL},

	[WRITE_PENDING][WRITE_BEGUN]        = {true, WRITE_ACTIVE},
	[WRITE_PENDING][WRITE_NO_SLOT]      = {true, WRITE_FULL},

	[WRITE_ACTIVE][WRITE_BEGUN]         = {true, WRITE_ACTIVE},
	[WRITE_ACTIVE][WRITE_NO_SLOT]       = {true, WRITE_FULL},

	[WRITE_FULL][WRITE_BEGUN]           = {true, WRITE_ACTIVE},
	[WRITE_FULL][WRITE_NO_SLOT]         = {true, WRITE_FULL},

	[WRITE_WAITING_FULL][WRITE_RESUME]  = {true, WRITE_FULL},
	[WRITE_WAITING_FULL][WRITE_RENEW]   = {true, WRITE_PENDING_FULL},
	[WRITE_WAITING_FULL][WRITE_BEGUN]   = {true, WRITE_WAITING},
	[WRITE_WAITING_FULL][WRITE_NO_SLOT] = {true, WRITE_WAITING_FULL},

	[WRITE_PENDING_FULL][WRITE_BEGUN]   = {true, WRITE_ACTIVE},
	[WRITE_PENDING_FULL][WRITE_NO_SLOT] = {true, WRITE_FULL},
};
/* clang-format on */

bool write_state_allows(enum write_phase phase, enum write_input input)
{
	return transitions[phase][input].allowed;
}

static void advance(struct write_state *w, enum write_input input)
{
	assert(write_state_allows(w->phase, input));
	w->phase = transitions[w->phase][input].next;
}

void write_state_set_moved(struct write_state *w, bool moved)
{
	w->moved = moved;
}

void write_state_start(struct write_state *w, bool has_incarnation)
{
	/* The original of a moved store may still write to the current incarnation. */
	advance(w, has_incarnation && !w->moved ? WRITE_RESUME : WRITE_RENEW);
}

void write_state_begun(struct write_state *w)
{
	advance(w, WRITE_BEGUN);
	w->fresh = true;
}

void write_state_no_slot(struct write_state *w)
{
	advance(w, WRITE_NO_SLOT);
}
