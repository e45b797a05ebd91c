/* SPDX-License-Identifier: MIT */
/* loop_reach.h - find absent members and invited devices through peerfs-reach */
#ifndef PEERFS_LOOP_REACH_H
#define PEERFS_LOOP_REACH_H

#include "config/conf.h"
#include "folder/loop/consents.h"
#include "folder/loop/loop.h"
#include "net/reach_link.h"

/* Call this before loop_run().  data is the device's data directory.  Returns ERR_NOMEM. */
enum err loop_reach_start(struct loop *l, const char *data) MUST_USE;

/* ---- for any thread but the loop's, once it is running ---- */

/* Apply device.dht and device.dht_nodes. */
void loop_reach_configure(struct loop *l, const struct conf *conf);

/* Start the self-test, and return its id.  Returns 0 if peerfs-reach is not running. */
uint32_t loop_reach_test(struct loop *l);

/* ---- for any thread ---- */

struct loop_reach_self {
	enum reach_program_state program;
	struct reach_self report;
};
struct loop_reach_self loop_reach_self(struct loop *l);

struct loop_reach_member {
	struct consents_entry consent;
	enum reach_verdict
		verdict; /* for all folders; REACH_SKIP_NOT_MEMBER while the DHT is off */
	bool is_absent; /* The DHT is on, and all sessions with it have ended or are stalled. */
	struct reach_progress progress;
};
struct loop_reach_member loop_reach_member(struct loop *l, const struct device_id *device);

/* ---- for the loop's thread; all do nothing without loop_reach_start() ---- */

/* Decide again whom to search for, because sessions, members, invitations or folders have changed.
 */
void loop_reach_review(struct loop *l);

/* Remember the setting in the features of a member that is connected. */
void loop_reach_note_consent(struct loop *l, const struct device_id *device, uint64_t features);

/* Look for a change of the roster, and for reads that are waiting. */
void loop_reach_tick(struct loop *l, struct folder *f);

/* Stop, before the link is freed.  loop_reach_free() follows when the loop has ended. */
void loop_reach_end(struct loop *l);
void loop_reach_free(struct loop *l);

#endif
