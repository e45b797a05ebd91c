/* SPDX-License-Identifier: MIT */
/* reach_target.h - one device that the daemon wants to reach: its search, mailboxes and tunnel */
#ifndef REACH_TARGET_H
#define REACH_TARGET_H

#include "reach/mailboxes.h"
#include "reach/search.h"
#include "reach/tunnel.h"
#include "reach/uplink.h"

struct target {
	struct target *next;
	uint32_t id; /* 0 once the daemon has forgotten the target */
	enum reach_polling polling;
	struct uplink *uplink;
	struct search search;
	struct mailboxes mailboxes;
	uint32_t published; /* the edition of the search's record */
	struct udp_socket *spares[SEARCH_SPARE_SOCKETS]; /* during a port search */
	unsigned spare_count;
	struct tunnel *tunnel; /* or NULL */
	bool has_spent_socket; /* a path from the published socket has failed; see target_run() */
	bool is_reported;
	struct reach_target reported;
};

/* What the other targets leave for this one. */
struct target_share {
	bool may_search_ports;
	uint32_t eager_interval_ms, idle_interval_ms; /* between two polls */
};

/* Returns NULL without memory. */
struct target *target_new(struct uplink *uplink, const struct reach_message *find,
			  uint64_t now_usec);
void target_free(struct target *t, uint64_t now_usec);

/* Take a repeated REACH_FIND, which also revives a forgotten target. */
void target_find(struct target *t, const struct reach_message *find);
/* Stop searching.  Free the target when it has no tunnel any more. */
void target_forget(struct target *t);
void target_moved(struct target *t, uint64_t now_usec);

/* Take a datagram.  Returns false if it is not for this target. */
bool target_receive(struct target *t, const struct tunnel_path *path, struct bytes datagram,
		    uint64_t now_usec);

/*
 * Take in a new record, and drop a tunnel that has ended.  Between this and target_run(), the
 * caller replaces the published socket if has_spent_socket is set: packets that nobody awaited may
 * have made the peer's router give that path away.
 */
void target_update(struct target *t, uint64_t now_usec);
/* Send what is due, and return when to call again, in microseconds. */
uint64_t target_run(struct target *t, struct target_share share, uint64_t now_usec);

/* Return true if the target needs the DHT now, and if it polls that at a high rate. */
bool target_is_looking(const struct target *t);
bool target_is_eager(const struct target *t, uint64_t now_usec);

/* Return true if there is a message for the daemon.  It counts as sent. */
bool target_next_message(struct target *t, const struct reach_self *self, uint64_t now_usec,
			 struct reach_message *ret);

#endif
