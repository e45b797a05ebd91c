/* SPDX-License-Identifier: MIT */
/*
 * sites.h - devices at several sites get one file, in simulated time
 *
 * Each device runs the real scheduler (replica/transfer/fetch.c), and has a session with every
 * other.  Stores, programs and lines are models.  Blocks queue on a line in order of arrival, and
 * other messages overtake them.  The round trip is 2 ms within a site, and 40 ms between sites.
 */
#ifndef PEERFS_SITES_H
#define PEERFS_SITES_H

#include <stdint.h>

#define SITES_MAX 6
#define SITES_DEVICES_MAX 32
#define SITES_BLOCKS_MAX 4096
#define SITES_BLOCK_BYTES (96u << 10)
#define SITES_READ_TIMEOUT_MS 20000

enum sites_job { SITES_IDLE, SITES_HOLDS, SITES_READS, SITES_PINS, SITES_HELPS };

struct sites_device {
	uint32_t site;
	enum sites_job job;
	uint32_t start_ms;
	uint32_t sleep_ms; /* from then on it is silent, with its sessions open; 0: never */
	uint32_t lan_mbit; /* at which it sends within its site; 0: 1000 */
	bool is_full; /* it stores nothing */
};

struct sites {
	uint32_t blocks;
	uint8_t seed;
	struct {
		uint32_t up_mbit, down_mbit; /* 0: 100 */
	} lines[SITES_MAX];
	struct sites_device devices[SITES_DEVICES_MAX]; /* in the order of their ids */
	uint32_t count;
};

struct sites_result {
	uint32_t up_percent[SITES_MAX], down_percent[SITES_MAX]; /* of the file's size */
	uint32_t failures; /* of reads and pins */
	uint32_t longest_read_ms; /* of one block */
	uint32_t total_ms; /* until all readers and pins that are awake have the file */
};

void sites_add(struct sites *sites, uint32_t count, struct sites_device device);

/* Run until all have the file.  A block that cannot be fetched is wanted again. */
struct sites_result sites_run(const struct sites *sites);

#endif
