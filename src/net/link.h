/* SPDX-License-Identifier: MIT */
/*
 * link.h - sessions with other devices: TCP, Noise XX, frames, keepalive, back-off
 *
 * One control session for each pair of devices and folder.  Two devices that dial each other at
 * once keep the session dialled by the lower device id.  The Noise static key is certified by the
 * device's Ed25519 identity inside the handshake's payloads; the initiator names the folder by a
 * keyed tag that tells a stranger nothing.  Before a session is up the owner is asked whether the
 * device may speak (authorise); until then nothing is said.
 *
 * A frame: length u16 (big-endian, of the sealed rest), sealed: class u8, flags u8 (1: more of this
 * message follows), part of a message.  Messages of class CONTROL go before those of BULK at every
 * write; frames of both may interleave, those of one class do not.  While bulk flows, a session
 * has up to LINK_BULK_MAX further connections for it, which the owner never sees.  CONTROL messages
 * arrive in their order; BULK ones in any, also before CONTROL ones that were sent earlier.  None
 * is lost unless the session ends.
 *
 * Threads: link_new(), link_free(), link_listen() are for the loop's thread; all else any thread
 * may call.  Callbacks come on the loop's thread, never from inside a call of ours, so a caller may
 * hold its own lock.  Each up() is followed by one down(), unless link_free() comes first.
 */
#ifndef LINK_H
#define LINK_H

#include "codec/noise.h"
#include "codec/paper_wire.h"
#include "codec/seal.h"
#include "codec/wire.h"
#include "os/report.h"
#include <uv.h>

#define LINK_FRAME_MAX (64u << 10)
#define LINK_HALF_OPEN_MAX 256
#define LINK_HALF_OPEN_MS 5000
#define LINK_KEEPALIVE_MS 15000
#define LINK_DEAD_MS 45000 /* without an answer */
#define LINK_PROBE_MS 1000 /* without a TCP acknowledgement, before a second dial (probe.c) */
#define LINK_RESUME_MS 10000 /* to replace a session after a long suspend or a move */
#define LINK_QUIET_KEEPALIVES 8 /* of silence before a PING, in a session without messages */
#define LINK_QUEUE_BYTES_MAX (64u << 20) /* per session: beyond, the session is dropped */
#define LINK_JOINER_BYTES 4096 /* that one who asks to join may send until it is let in */
#define LINK_BULK_MAX 4 /* bulk connections of a session */
#define LINK_BULK_IDLE_MS 10000 /* one that has carried nothing for so long is closed */
#define LINK_RETRY_MIN_MS 500
#define LINK_RETRY_MAX_MS 60000
#define LINK_PER_ADDRESS_MAX 64 /* half-open ones from one address */
#define LINK_HANDSHAKES_BURST 512 /* answered to one address at once: two for each folder */
#define LINK_HANDSHAKE_EVERY_MS 50 /* and then one in so long */
#define LINK_SESSIONS_MAX 4096 /* half-open ones included */
#define LINK_FOLDERS_MAX 256
#define LINK_KEEPS_MAX 4096
#define LINK_FOUND_BURST 4 /* dials of one device because of beacons, at once */
#define LINK_FOUND_EVERY_MS 10000 /* and then one in so long */
#define LINK_ADDRS_MAX 8 /* tried at once for one device */

enum link_class { LINK_CONTROL = 0, LINK_BULK = 1 };
enum link_path {
	LINK_DIRECT, /* one device has dialled the other */
	LINK_PUNCHED, /* both have dialled at once, through their routers */
	LINK_RELAYED, /* a third device copies the bytes: circuit.h */
	LINK_TUNNEL, /* peerfs-reach carries the bytes: reach_link.h */
};
struct link;
struct link_up { /* a session that has come up; borrowed for the call */
	uint64_t session;
	uint32_t folder;
	struct device_id who;
	bool dialled, joining;
	bool introduction; /* with joining: only WIRE_ROSTER arrives, and nothing can be sent */
	bool is_stand_in; /* this device joins, and the peer claims to act for issuer */
	struct device_id issuer;
	uint8_t hash[NOISE_HASH]; /* the session's, the same on both sides */
	const char *addr;
	enum link_path path;
	struct device_id relay; /* if the path is LINK_PUNCHED or LINK_RELAYED */
	bool same_subnet; /* nets_share_subnet() of the two ends */
	uint32_t rtt_usec; /* the shortest round trip of the handshake, or 0 */
};
struct link_ops {
	void *arg;
	/* A device that dialled us has proved its identity and names a folder (the number given
	 * with link_folder()).  joining: it asks to join, so it is not in the roster.  True: go on.
	 * Not asked for sessions we dial: link_keep() has named the one device we accept there. */
	bool (*authorise)(void *arg, uint32_t folder, const struct device_id *who, bool joining);
	void (*up)(void *arg, const struct link_up *up);
	void (*message)(void *arg, uint64_t session, struct bytes message); /* borrowed */
	/* ERR_MALFORMED: the peer itself has said what cannot be; ERR_FORGED: anybody may have. */
	void (*down)(void *arg, uint64_t session, enum err why);
	/* A dial ended without a session: to show in status; it is retried with back-off.
	 * ERR_FORGED: another device answered; ERR_REFUSED: it would not speak with us;
	 * ERR_TIMEDOUT, ERR_UNREACHABLE, ERR_INVAL (address). */
	void (*dial_failed)(void *arg, uint32_t folder, const char *addr, enum err why);
	/* Report that a round of dials has ended at all addresses without a session with the
	 * inviter of a folder that this device is joining.  May be NULL. */
	void (*inviter_missed)(void *arg, uint32_t folder);
	/* Report once for a session, after up(), which run of its daemon the peer is: a random
	 * number that changes at each start, or 0 from an older version.  May be NULL. */
	void (*instance)(void *arg, uint64_t session, uint32_t instance);
	/* Report the peer's features (codec/features.h) once for a session, after up() and before
	 * its first CONTROL message.  The first release has none.  May be NULL. */
	void (*features)(void *arg, uint64_t session, uint64_t features);
	/* Report them again, because a bit of FEATURES_DHT has changed.  May be NULL. */
	void (*features_changed)(void *arg, uint64_t session, uint64_t features);
	/* Report a device that has proved its identity but speaks another version of the protocol.
	 * It need not be a member.  May be NULL. */
	void (*other_version)(void *arg, uint32_t folder, const struct device_id *who,
			      uint8_t version);
	/* Report that who has answered a dial for another device.  wanted is that device.
	 * is_configured: the address is one of link_try_also().  Return true for an introduction
	 * (codec/introduction.h).  May be NULL. */
	bool (*other_device)(void *arg, uint32_t folder, const struct device_id *who,
			     const struct device_id *wanted, const char *addr, bool is_configured);
	/* Append the answer to a recovery key's request, or return false.  May be NULL. */
	bool (*paper)(void *arg, const struct paper_wire_request *request, struct wr *answer);
};
enum err link_new(uv_loop_t *loop, const struct sign_pair *device, const struct link_ops *ops,
		  struct link **ret) MUST_USE;
void link_free(struct link *l, void (*done)(void *arg), void *arg); /* closes all, then done */
/* addr "HOST:PORT", "[V6]:PORT" or ":PORT" (every address); port 0 picks one; *port: the one bound.
 * ERR_BUSY: port in use; ERR_INVAL: not an address; ERR_PERM, ERR_UNREACHABLE (no such address
 * here). */
enum err link_listen(struct link *l, const char *addr, uint16_t *port) MUST_USE;
/* Look for absent devices on this machine's links, by beacons to udp_port, and be found there at
 * tcp_port; once, on the loop's thread.  ERR_BUSY, ERR_PERM, ERR_NOMEM: it may work in part. */
enum err link_discover(struct link *l, const struct sign_pair *device, uint16_t udp_port,
		       uint16_t tcp_port) MUST_USE;
/* Check whether the machine's addresses have changed or it was suspended.  If so, or if
 * routes_changed, test all sessions and dial all absent devices at once.  Loop thread only. */
void link_look_around(struct link *l, bool routes_changed);
/* The loop's thread: addresses (comma list) to try for every absent device, beside its own; they
 * replace those given before.  ERR_NOMEM. */
enum err link_try_also(struct link *l, const char *addrs) MUST_USE;
/* Serve a folder under number no from now on (unserve: link_folder_gone). */
enum err link_folder(struct link *l, uint32_t no, const struct folder_id *id) MUST_USE;
void link_folder_gone(struct link *l, uint32_t no); /* ends its sessions and dials too */
/* Keep a session with that device of that folder: dial its addresses (comma list), retrying with
 * jittered back-off from LINK_RETRY_MIN_MS to LINK_RETRY_MAX_MS until link_forget().  Called again:
 * the addresses and the flag are replaced, and dialled at once if they differ.  who may
 * be LINK_ANYBODY: whoever answers there and knows the folder.  If circuits are enabled, who is
 * LINK_ANYBODY and joining is set, this device is the inviter: it asks the other one to join. */
#define LINK_ANYBODY ((struct device_id){{0}})
enum err link_keep(struct link *l, uint32_t folder, const struct device_id *who, const char *addrs,
		   bool joining) MUST_USE;
void link_forget(struct link *l, uint32_t folder, const struct device_id *who); /* session stays */
/* Return true if a connection for the folder has been accepted by its other end.  Its handshake may
 * be incomplete.  Loop thread only. */
bool link_has_contact(const struct link *l, uint32_t folder);
/* Queue a message of 1..WIRE_BYTES_MAX bytes, never a PING or PONG; consumes take_message
 * (malloc'd), also on failure. On the loop's thread it is written before this returns, or at the
 * end of the current batch of received messages.  ERR_CLOSED: no such session; ERR_FULL: the
 * session is being dropped. */
enum err link_send(struct link *l, uint64_t session, enum link_class c, uint8_t *take_message,
		   size_t len) MUST_USE;
/* Bytes that will be queued count against the limit from now on; negative: no longer.  Errors as
 * link_send(). */
enum err link_promise(struct link *l, uint64_t session, int64_t bytes) MUST_USE;
/* From message(): the next of that session comes no sooner than in so many ms. */
void link_pause(struct link *l, uint64_t session, uint64_t ms);
/* down(why) follows soon; what was queued before is still delivered, for up to a second. */
void link_close(struct link *l, uint64_t session, enum err why);
/* Send a PING, which the peer answers at once.  Loop thread only. */
void link_ping(struct link *l, uint64_t session);
struct link_stats {
	uint64_t sent, received; /* bytes on the wire, of all its connections */
	uint64_t rtt_usec; /* of the last keepalive or 0 */
	uint32_t release; /* of the peer (FEATURES_RELEASE_TAG); 0 before 0.10.0 */
};
/* The timeouts of a link.  link_new() sets them to the constants above. */
struct link_times {
	uint32_t half_open_ms, keepalive_ms, dead_ms, retry_min_ms, retry_max_ms;
};
bool link_stats(struct link *l, uint64_t session, struct link_stats *ret);

#define LINK_PROGRESS_MS 250 /* between two reports on one session */

/* Take the number of bytes that a session has received since the last report.  arg is that of
 * struct link_ops.  This must not call the link. */
typedef void link_progress_fn(void *arg, uint64_t session, uint64_t bytes);

/* Report from now on whenever bytes arrive that leave a message incomplete.  Loop thread only. */
void link_report_progress(struct link *l, link_progress_fn *progress);

#endif
