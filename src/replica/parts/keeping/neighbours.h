/* SPDX-License-Identifier: MIT */
/*
 * neighbours.h - choose the members that a device dials in a large folder
 *
 * Up to NEIGHBOURS_MESH_MAX members, every device dials every other.  In a larger folder it dials:
 *
 * - the first NEIGHBOURS_HELPERS helpers, because they store contents and are usually reachable;
 * - the relays through which its current sessions began, because a circuit ends with the session to
 *   its relay, and NEIGHBOURS_RELAYS earlier ones, so that it soon finds one that has restarted;
 * - the next NEIGHBOURS_RING reachable members in the circular order of device ids.  These
 *   sessions keep the graph connected, whichever members are offline;
 * - the first NEIGHBOURS_RANDOM reachable members in an order that is a hash of both ids.  These
 *   make the paths short;
 * - members that were requested recently, because they may have missing contents.
 *
 * A member is unreachable if it has no session NEIGHBOURS_DIAL_USEC after it was chosen.  The first
 * few of those are still dialled, and the others are tried again later.  The graph therefore
 * returns to the same shape after a partition.
 */
#ifndef PEERFS_NEIGHBOURS_H
#define PEERFS_NEIGHBOURS_H

#include "base/err.h"
#include "base/ids.h"

#define NEIGHBOURS_MESH_MAX 32
#define NEIGHBOURS_HELPERS 4
#define NEIGHBOURS_RELAYS 3
#define NEIGHBOURS_RING 2
#define NEIGHBOURS_RANDOM 4
#define NEIGHBOURS_UNREACHABLE 4 /* that are still dialled, in each of the two orders */
#define NEIGHBOURS_SEARCH_MAX 64 /* requests, up to which a search adds more */
#define NEIGHBOURS_REQUESTS_MAX 96
#define NEIGHBOURS_DIAL_USEC UINT64_C(3000000)
#define NEIGHBOURS_REQUEST_USEC UINT64_C(60000000) /* for which a request lasts */
#define NEIGHBOURS_LINGER_USEC UINT64_C(10000000) /* until a surplus session is closed */

struct neighbour {
	struct device_id device;
	bool is_helper;
	bool is_relay; /* set by the caller: a current session began in a circuit through it */
	bool connected;
	bool chosen; /* the result of neighbours_choose() */
	bool dialled; /* for the caller: the value of chosen on which it has acted */
	uint64_t close_usec; /* when a session that is no longer chosen should end; 0: never */
	uint64_t traffic; /* for the caller: the session's bytes of contents at the last look */
	/* Private: */
	uint64_t rank;
	uint64_t attempt_usec; /* the end of the current or last attempt to connect; 0: none */
	uint64_t requested_usec; /* the end of the request */
	bool was_relay;
	bool picked;
};

struct neighbours { /* a zeroed struct is empty */
	struct neighbour *ring; /* all other members, by id, starting after this device */
	struct neighbour **ranked;
	uint32_t count;
	uint64_t origin; /* the start of this device's id */
};

void neighbours_fini(struct neighbours *set);

/*
 * Replace the members.  "take" is an allocated array of all other members, with device and
 * is_helper filled in and the rest zeroed, and is taken even after an error.  Known members keep
 * their state.  Returns ERR_NOMEM.
 */
enum err neighbours_set_members(struct neighbours *set, const struct device_id *self,
				struct neighbour *take, uint32_t count) MUST_USE;

static inline bool neighbours_is_mesh(const struct neighbours *set)
{
	return set->count < NEIGHBOURS_MESH_MAX;
}

/* Return a member, or NULL.  The pointer is valid until the members are replaced. */
struct neighbour *neighbours_find(const struct neighbours *set, const struct device_id *device);

/* Record whether there is a session with a member. */
void neighbours_set_connected(struct neighbour *member, bool connected, uint64_t now);

/* Ask for a session with a member.  Returns true if one is being attempted and may still come. */
bool neighbours_request(struct neighbours *set, struct neighbour *member, uint64_t now);

/* Request as many members as NEIGHBOURS_SEARCH_MAX allows.  The result is as above. */
bool neighbours_search(struct neighbours *set, uint64_t now);

/* Update chosen and close_usec of all members.  Returns when to do so again, or UINT64_MAX. */
uint64_t neighbours_choose(struct neighbours *set, uint64_t now);

#endif
