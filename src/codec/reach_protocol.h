/* SPDX-License-Identifier: MIT */
/*
 * reach_protocol.h - the messages between the daemon and peerfs-reach; see peerfs-reach(8)
 *
 * peerfs-reach listens on a SOCK_SEQPACKET socket, and each packet is one message.  It serves one
 * connection at a time, and sends nothing to the network without one.  When the connection ends, it
 * forgets all targets and tunnels, so the daemon starts again with REACH_START.
 *
 * peerfs-reach parses strangers' packets, so the daemon does not trust it.  Its messages contain no
 * text, and descriptors travel only from the daemon, which creates every socket pair itself.  A
 * stream proves nothing about the device at its other end: the Noise handshake inside does.
 */
#ifndef REACH_PROTOCOL_H
#define REACH_PROTOCOL_H

#include "base/err.h"
#include "base/wr.h"

#define REACH_PROGRAM "peerfs-reach"
#define REACH_DIRECTORY "reach" /* in the device's data directory */
#define REACH_SOCKET "socket" /* in that directory */

#define REACH_VERSION 1
#define REACH_SECRET_LEN 32
#define REACH_NODES_MAX 1000 /* bytes in the list of first nodes */
#define REACH_MESSAGE_MAX 1024
#define REACH_TARGETS_MAX 256 /* further targets are ignored */
#define REACH_STREAMS_MAX 256 /* that each side of a tunnel may have opened at one time */

enum reach_type {
	/* From the daemon. */
	REACH_START = 1, /* The first message.  A later one with other nodes ends the connection. */
	REACH_MAPPED, /* Publish this TCP address, which the router has mapped. */
	REACH_FIND, /* Find a target and keep a tunnel to it.  Repeat it to change the polling. */
	REACH_FORGET, /* Stop searching.  The tunnel ends when its open streams have ended. */
	REACH_OPEN, /* Connect the attached socket to a new stream, or close it without a tunnel. */
	REACH_ACCEPT, /* Connect the attached socket to the oldest stream of a REACH_INCOMING. */
	REACH_MOVED, /* The network has changed, or the computer has woken up. */
	REACH_HURRY, /* A read or a command waits for this target. */
	REACH_TEST, /* Run the self-test. */

	/* From peerfs-reach. */
	REACH_SELF = 64, /* The answer to REACH_START, and every later change. */
	REACH_TARGET, /* The answer to REACH_FIND, and every later change. */
	REACH_INCOMING, /* The target has opened a stream.  Answer with REACH_ACCEPT. */
};

/* How often to look for a target's call, while no call of this device is under way. */
enum reach_polling {
	REACH_POLL_RARELY,
	REACH_POLL_OFTEN,
};

enum reach_target_state {
	REACH_SEARCHING, /* The target's record is being looked up. */
	REACH_RECORD_SEEN, /* Its record was found, and its answer or its probes are due. */
	REACH_CONNECTED, /* The tunnel is up, and REACH_OPEN works. */
	REACH_NO_DHT, /* This computer cannot use the DHT; reach_self.dht has the reason. */
	REACH_NO_RECORD, /* The target is off, has not opted in, or cannot use UDP. */
	REACH_NO_ANSWER, /* It has left a record, but does not answer now. */
	REACH_NO_PATH, /* It answers through the DHT, but no probe gets through. */
	REACH_BOTH_SYMMETRIC, /* Both NATs are symmetric, and IPv6 does not work. */
	REACH_WRONG_CLOCK, /* The two clocks disagree by hours, or this one is years behind. */
};

enum reach_dht_state {
	REACH_DHT_IDLE, /* There is nobody to look for, so no query is sent. */
	REACH_DHT_STARTING,
	REACH_DHT_ONLINE,
	REACH_DHT_NO_NETWORK, /* There is no route to the internet. */
	REACH_DHT_NO_NAMES, /* No first node could be resolved, and no remembered node answers. */
	REACH_DHT_UDP_BLOCKED, /* No node answers. */
};

enum reach_nat {
	REACH_NAT_UNKNOWN,
	REACH_NAT_STABLE, /* one outside port for all destinations, or no NAT */
	REACH_NAT_SYMMETRIC,
};

/* The steps of the self-test, in their order.  A test ends within a minute. */
enum reach_test_step {
	REACH_TEST_NONE,
	REACH_TEST_CONTACT, /* Get an answer from a node; reach_self.dht explains a failure. */
	REACH_TEST_ADDRESS, /* Learn the outside address and the kind of NAT. */
	REACH_TEST_WRITE, /* Store a record under a random key. */
	REACH_TEST_READ, /* Find that record again. */
	REACH_TEST_PASSED,
};

/* All zeros mean that there is no address. */
struct reach_address {
	uint8_t ip[16]; /* IPv6, or IPv4 mapped to it */
	uint16_t port;
};

struct reach_find {
	uint8_t secret[REACH_SECRET_LEN]; /* the same on both devices */
	bool is_leader; /* on exactly one of them: the lower device id, or an invitation's issuer */
	enum reach_polling polling;
};

struct reach_self {
	enum reach_dht_state dht;
	enum reach_nat nat;
	struct reach_address outside; /* IPv4, as the DHT's nodes see it */
	bool has_ipv6;
	bool is_clock_wrong; /* The date is before this program was written. */
	bool is_confined; /* by both Landlock and seccomp */
	uint32_t test_id; /* of the latest REACH_TEST, or 0 */
	enum reach_test_step test_step; /* the running or the failed step */
	bool has_test_failed;
};

struct reach_target {
	enum reach_target_state state;
	struct reach_address mapped; /* the target's REACH_MAPPED; only a hint for dialling */
};

struct reach_message {
	enum reach_type type;
	/* The daemon's number for the target, or for the test.  It is 0 only in START, MAPPED,
	 * MOVED and SELF.  The daemon never uses a number again for another secret. */
	uint32_t id;
	union {
		struct bytes nodes; /* START: HOST:PORT,...; empty for the public ones; borrowed */
		struct reach_address mapped;
		struct reach_find find;
		struct reach_self self;
		struct reach_target target;
	};
};

static inline bool reach_protocol_is_from_daemon(enum reach_type type)
{
	return type < REACH_SELF;
}

/* Return true if a tunnel may come up within seconds, so that a read should wait for it. */
static inline bool reach_protocol_is_promising(enum reach_target_state state)
{
	return state == REACH_SEARCHING || state == REACH_RECORD_SEEN;
}

/* Append a message of at most REACH_MESSAGE_MAX bytes. */
void reach_protocol_encode(struct wr *w, const struct reach_message *m);

/* Decode one packet.  Returns ERR_VERSION if the sender has another REACH_VERSION, and
 * ERR_MALFORMED for any other fault. */
MUST_USE enum err reach_protocol_decode(struct bytes from, struct reach_message *ret);

#endif
