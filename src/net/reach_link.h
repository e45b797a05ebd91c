/* SPDX-License-Identifier: MIT */
/*
 * reach_link.h - sessions through the tunnels of peerfs-reach
 *
 * The owner of the link lists the devices to find.  This module keeps peerfs-reach informed, and
 * turns the streams of its tunnels into ordinary sessions with the path LINK_TUNNEL.
 *
 * All functions are for the loop's thread.
 */
#ifndef PEERFS_REACH_LINK_H
#define PEERFS_REACH_LINK_H

#include "net/link.h"
#include "net/reach_rule.h"

#define REACH_LINK_WISHES_MAX 128

enum reach_program_state {
	REACH_PROGRAM_OFF, /* The user has not turned the DHT on. */
	REACH_PROGRAM_ABSENT, /* It is not running, or has not answered yet. */
	REACH_PROGRAM_INCOMPATIBLE, /* It has sent a message that this daemon cannot decode. */
	REACH_PROGRAM_RUNNING,
};

enum reach_wish_kind {
	REACH_WISH_MEMBER, /* peer, for all folders */
	REACH_WISH_INVITER, /* peer, which has issued the invitation to folder */
	REACH_WISH_GUEST, /* any holder of this device's invitation to folder */
};

struct reach_wish { /* The fields that a kind does not use are zero. */
	enum reach_wish_kind kind;
	struct device_id peer;
	uint32_t folder;
	uint8_t secret[REACH_SECRET_LEN]; /* from reach_secret_of_invitation() */
	enum reach_polling polling;
};

struct reach_progress {
	bool is_known; /* peerfs-reach has reported on this wish. */
	enum reach_target_state state;
	bool is_fresh; /* The tunnel has just come up, so its sessions are about to. */
};

struct reach_link;

/*
 * Prepare a link for tunnels.  dir is that of peerfs-reach.  changed() is called when the result of
 * a query below may have changed, and must not call this module.  The result ends with link_free(),
 * and is NULL if there is no memory.
 */
struct reach_link *reach_link_new(struct link *l, const char *dir, void (*changed)(void *arg),
				  void *arg);

/* Announce this device's setting to its peers.  Without REACH_CONSENT_YES, end all searches and
 * tunnels.  nodes is the value of device.dht_nodes. */
void reach_link_configure(struct reach_link *r, enum reach_consent consent, const char *nodes);

/* Replace the list of devices to find.  count is at most REACH_LINK_WISHES_MAX.  It may call
 * down(), so do not call it from a callback of the link. */
void reach_link_wish(struct reach_link *r, const struct reach_wish *wishes, size_t count);

/* Publish the first IPv4 address in a list of HOST:PORT that the router has mapped. */
void reach_link_set_mapped(struct reach_link *r, const char *list);

/* Say that a read is waiting for a member. */
void reach_link_hurry(struct reach_link *r, const struct device_id *peer);

/* Start the self-test, and return its id.  Returns 0 if peerfs-reach is not running. */
uint32_t reach_link_test(struct reach_link *r);

/* ---- queries ---- */

enum reach_program_state reach_link_program(const struct reach_link *r);
struct reach_self reach_link_self(const struct reach_link *r); /* zeros unless it is running */
struct reach_progress reach_link_progress(const struct reach_link *r,
					  const struct reach_wish *wish);

/* Return the way in which a folder can reach a device, judging by the sessions that are not
 * stalled. */
enum reach_path reach_link_path(const struct reach_link *r, uint32_t folder,
				const struct device_id *peer);

/* Return true if no folder has such a session with a device. */
bool reach_link_is_absent(const struct reach_link *r, const struct device_id *peer);

/* Return true if a folder has such a session with a device. */
bool reach_link_has_session(const struct reach_link *r, uint32_t folder,
			    const struct device_id *peer);

/* Return true if a folder has such a session with a helper at a public IPv4 address. */
bool reach_link_has_relay(const struct reach_link *r, uint32_t folder);

#endif
