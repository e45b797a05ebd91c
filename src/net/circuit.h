/* SPDX-License-Identifier: MIT */
/*
 * circuit.h - sessions between devices that cannot dial each other
 *
 * A member that both devices can reach acts as a relay: it copies the bytes of their session, which
 * is encrypted end to end.  The two then try to replace that session by hole punching.  A joiner
 * reaches its inviter in the same way.  If only the joiner can be reached, the inviter dials it.
 *
 * The owner of the link sees ordinary sessions.  All functions are for the loop's thread.
 */
#ifndef CIRCUIT_H
#define CIRCUIT_H

#include "net/circuit_relay.h"

struct circuit_ops {
	struct circuit_relay_ops relay;
	/* Return true if this device has issued an invitation that can still be used. */
	bool (*invites)(void *arg, uint32_t folder);
	/* Tell a joiner what the relay at addr has answered.  CIRCUIT_GRANTED also reports a
	 * session with the inviter over any other path. */
	void (*answered)(void *arg, uint32_t folder, const char *addr, enum circuit_reason reason);
};

/* Turn circuits on, right after link_new().  They end with link_free().  Returns ERR_NOMEM. */
enum err circuit_enable(struct link *l, const struct circuit_ops *ops) MUST_USE;

/* Apply a change of invitations, of the relay settings, or of link_try_also(). */
void circuit_review(struct link *l);

/*
 * End the sessions that a device used as a joiner to reach its inviter through relays, and dial
 * those relays as a member.  Returns true if there were any.  It calls down(), so do not call it
 * from a callback of the link.
 */
bool circuit_joined(struct link *l, uint32_t folder);

#endif
