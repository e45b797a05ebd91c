// SPDX-License-Identifier: MIT
/*
 * store_keys.c - print the keys of a store that no daemon has open, for tests/lib/traces.py
 *
 *	store_keys STORE SCRATCH [EPOCH]
 *
 * The device is that of PEERFS_HOME.  Each line has an epoch, and its keys for chunks, manifest
 * nodes and bundles.  Epochs after the first have large numbers, and must be named.
 */
#include "config/device.h"
#include "folder/host.h"
#include "os/rand.h"
#include <stdio.h>
#include <stdlib.h>

#define EPOCHS_MAX 16

static void print_key(const uint8_t key[KEY_LEN])
{
	char text[2 * KEY_LEN + 1];

	ids_hex((struct bytes){key, KEY_LEN}, text);
	(void)printf(" %s", text);
}

int main(int argc, char **argv)
{
	static struct paths paths; /* too large for the stack */
	struct sign_pair device;
	struct host_config config = {.device = &device};
	char why[512];
	struct seal_keys keys;
	struct host *h;

	rand_init();
	if (argc < 3 || paths_find(&paths, why, sizeof(why)) ||
	    device_read(&paths, &device, why, sizeof(why)))
		return 1;
	config.store = argv[1];
	if (host_look(&config, argv[2], false, &h))
		return 1;
	const uint32_t first = argc > 3 ? (uint32_t)strtoul(argv[3], NULL, 10) : 0;

	for (uint32_t epoch = first; epoch - first < EPOCHS_MAX; epoch++) {
		if (host_keys(h, epoch, &keys))
			continue;
		(void)printf("%u", epoch);
		print_key(keys.chunk);
		print_key(keys.node);
		print_key(keys.bundle);
		(void)putchar('\n');
	}
	host_close(h);
	return 0;
}
