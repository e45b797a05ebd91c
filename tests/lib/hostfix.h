/* SPDX-License-Identifier: MIT */
/* hostfix.h - a new folder's host in a scratch directory, as a test group's setup and teardown */
#ifndef HOSTFIX_H
#define HOSTFIX_H

#include "folder/host_impl.h"
#include "os/rand.h"
#include "scratch.h"
#include <stdio.h>

static struct host *host;

static inline int hostfix_open_as(void **state, bool is_private)
{
	static const uint8_t seed[32] = {1, 2, 3};
	static struct sign_pair pair;
	static char store[sizeof(top) + 8];
	const struct host_config c = {
		.store = store, .device = &pair, .device_name = "tester", .is_private = is_private};

	rand_init();
	sign_pair_init(&pair, seed);
	if (scratch_make(state))
		return -1;
	(void)snprintf(store, sizeof(store), "%s/store", top);
	return host_found(store, &pair, "tester", "test") || host_open(&c, &host) ? -1 : 0;
}

static inline int hostfix_open(void **state)
{
	return hostfix_open_as(state, false);
}

/* Open it as a store of ignored files. */
static inline int hostfix_open_private(void **state)
{
	return hostfix_open_as(state, true);
}

static inline int hostfix_close(void **state)
{
	host_close(host);
	return scratch_remove(state);
}

#endif
