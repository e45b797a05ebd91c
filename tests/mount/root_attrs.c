// SPDX-License-Identifier: MIT
/*
 * root_attrs.c - a member that keeps, removes and replays the sealed copies of other members
 *
 *	root_attrs STORE [NAME VALUE]...
 *
 * The device is that of PEERFS_HOME, and no daemon may have the store open.  Each VALUE is written
 * as a change by that device; it is hexadecimal, or empty for a removal.  All attributes of the
 * root are then printed, one name and value in each line.
 */
#include "replica/root_attrs.h"
#include "base/cleanup.h"
#include "config/device.h"
#include "folder/jobs/sealed_attrs.h"
#include "os/rand.h"
#include <stdio.h>

static uint8_t bytes[XATTR_VALUE_MAX_BYTES];
static char digits[2 * sizeof(bytes) + 1];

static bool put(struct host *h, const char *name, const char *text)
{
	const size_t len = strlen(text) / 2;

	if (!len)
		return !sealed_attrs_put(h, name, (struct bytes){});
	if (len > sizeof(bytes) || !ids_unhex(text, bytes, len))
		return false;
	return !sealed_attrs_put(h, name, (struct bytes){bytes, len});
}

static void print_all(struct host *h)
{
	struct root_attr attr = {};
	auto_wr value = {};

	host_lock(h);
	while (!root_attrs_next(host_node(h), attr.name, &attr, &value)) {
		ids_hex(wr_view(&value), digits);
		if (attr.is_set)
			(void)printf("%s %s\n", attr.name, digits);
	}
	host_unlock(h);
}

int main(int argc, char **argv)
{
	static struct paths paths; /* too large for the stack */
	struct sign_pair device;
	char why[512];
	struct host *h;
	bool is_done = true;

	rand_init();
	if (argc % 2 || paths_find(&paths, why, sizeof(why)))
		return 1;
	if (device_read(&paths, &device, why, sizeof(why)))
		return 1;
	if (host_open(&(struct host_config){.store = argv[1], .device = &device}, &h))
		return 1;
	for (int k = 2; k < argc && is_done; k += 2)
		is_done = put(h, argv[k], argv[k + 1]);
	print_all(h);
	host_close(h);
	return !is_done;
}
