/* SPDX-License-Identifier: MIT */
/* join_wait.h - wait for the outcome of a join, and explain why no inviter has answered */
#ifndef JOIN_WAIT_H
#define JOIN_WAIT_H

#include "folder/loop/loop.h"

struct join_wait {
	struct loop *loop;
	char own[LOOP_ADDRS_MAX]; /* this device's addresses */
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	bool patient; /* wait the full time, even if the inviter is known to be offline */
	bool awaits_dial; /* the inviter may dial this device, so failed dials prove nothing */
	bool done;
	enum err err;
	char text[128]; /* of a refusal */
	enum circuit_reason
		reason; /* the most telling answer since a relay last granted a circuit */
	char relay[WIRE_ADDR_MAX]; /* which gave it */
	uint64_t offline_usec; /* since when relays report the inviter as offline, or 0 */
	uint64_t missed_usec; /* when all dials had failed, or 0 */
	uint8_t relay_version; /* of a relay that speaks another protocol version, or 0 */
	bool is_stranger; /* to an admin that was asked in place of an offer's sender */
	bool uses_dht;
	bool has_search; /* peerfs-reach has reported search */
	bool has_seen_record; /* of the inviter, in the DHT */
	enum reach_target_state search;
};

void join_wait_init(struct join_wait *w, struct loop *loop, const struct invitation *i,
		    bool patient);

/* The callbacks of struct loop_folder, whose arg is the struct join_wait. */
void join_wait_on_joined(void *arg, enum err err, const char *text);
extern const struct loop_join_ops join_wait_ops;

/* Wait for the outcome of joining f and return it, or return ERR_TIMEDOUT. */
enum err join_wait_run(struct join_wait *w, struct folder *f) MUST_USE;

/* Write the message for ERR_TIMEDOUT. */
void join_wait_explain(const struct join_wait *w, const struct invitation *i, char *text,
		       size_t size);

#endif
