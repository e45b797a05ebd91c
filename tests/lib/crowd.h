/* SPDX-License-Identifier: MIT */
/*
 * crowd.h - a folder of up to 1,024 real replicas in one process, with a virtual network
 *
 * Unlike the simulator, this has no disk faults and no oracle, and it opens exactly the sessions
 * that the replicas ask for.  It counts the bytes of handshakes and frames, but not of keepalives.
 * Call seal_use_fake(true) first.  Any error is an assertion.
 */
#ifndef PEERFS_CROWD_H
#define PEERFS_CROWD_H

#include "replica/node.h"

#define CROWD_SECOND UINT64_C(1000000)
#define CROWD_HOP_USEC UINT64_C(50000)

struct crowd;

struct crowd_traffic { /* since the start, by message type; type 0 stands for handshakes */
	uint64_t bytes[UINT8_MAX + 1], messages[UINT8_MAX + 1];
	uint64_t total;
};

struct crowd_config {
	uint32_t members; /* member 0 is the admin, and all others are writers or helpers */
	/* Optional: return true if the network lets two members connect. */
	bool (*may_connect)(uint32_t from, uint32_t to);
	/* Optional: return true if a member is a helper. */
	bool (*is_helper)(uint32_t member);
	/* A member that cannot be dialled is called through a relay, as net/circuit.c does. */
	bool has_circuits;
	/* Optional: called when a name appears in a member's root directory. */
	void (*on_name)(uint32_t member, struct bytes name, uint64_t now);
};

struct crowd *crowd_new(const struct crowd_config *config);
void crowd_free(struct crowd *c);

/* Let virtual time pass. */
void crowd_run(struct crowd *c, uint64_t usec);
uint64_t crowd_now(const struct crowd *c);
const struct crowd_traffic *crowd_traffic(const struct crowd *c);

/* Take a member off the network.  If it leaves silently, its peers notice only after 45 seconds. */
void crowd_leave(struct crowd *c, uint32_t member, bool silently);
void crowd_return(struct crowd *c, uint32_t member);
bool crowd_is_online(const struct crowd *c, uint32_t member);

/* End the sessions that may_connect() no longer allows. */
void crowd_apply_network(struct crowd *c);

uint32_t crowd_sessions(const struct crowd *c, uint32_t member);
bool crowd_are_connected(const struct crowd *c, uint32_t a, uint32_t b);
struct node *crowd_node(const struct crowd *c, uint32_t member);

/* Create a file of two bytes in the root directory. */
void crowd_write(struct crowd *c, uint32_t member, const char *name);

/* Create a file with one chunk, which only the holder stores. */
void crowd_write_chunk(struct crowd *c, uint32_t member, const char *name, uint32_t holder);

bool crowd_has(const struct crowd *c, uint32_t member, const char *name);

/* Return true if a member stores the chunk of the last crowd_write_chunk(). */
bool crowd_has_chunk(const struct crowd *c, uint32_t member);

/* Read the start of a file, and let time pass until the read is over.  Returns its result. */
enum err crowd_read(struct crowd *c, uint32_t member, const char *name);

/* Run an event at a member, and return its result. */
enum err crowd_step(struct crowd *c, uint32_t member, struct event *ev);

#endif
