/* SPDX-License-Identifier: MIT */
/*
 * loop_offers.h - carry offers of folders in the sessions of all folders
 *
 * An offer concerns two devices, and not the folder in whose session it travels.  It therefore
 * bypasses the replica, and the daemon decides about it (daemon/rpc/offers).
 */
#ifndef PEERFS_LOOP_OFFERS_H
#define PEERFS_LOOP_OFFERS_H

#include "folder/loop/loop.h"
#include "person/offer_rule.h"

/* These are called on the loop's thread, without a lock. */
struct loop_offers_ops {
	/* The sessions with members have changed. */
	void (*changed)(void);
	/* A roster has grown. */
	void (*roster_changed)(void);
	/* A member has sent a valid message of codec/offer_wire.h. */
	void (*received)(const struct device_id *from, struct bytes message);
	/* Decide whether the device that an offer names may still use it. */
	enum offer_verdict (*judge)(const struct device_id *joiner);
};

struct loop_offers_session {
	uint64_t id;
	struct device_id device;
	bool has_sent; /* one in this session, so it takes this device for a member */
	int64_t began_ms;
};

/* Set the callbacks before loop_run().  They must outlive the loop. */
void loop_offers_start(struct loop *l, const struct loop_offers_ops *ops);

/* Append a struct loop_offers_session for each session with a member.  Any thread may call it. */
void loop_offers_sessions(struct loop *l, struct wr *list);

/* Return true if a member has a session in any folder.  Any thread may call it. */
bool loop_offers_is_connected(struct loop *l, const struct device_id *device);

/* Send a message in a session that takes offers.  Any thread may call it. */
void loop_offers_send(struct loop *l, uint64_t session, struct bytes message);

#endif
