// SPDX-License-Identifier: MIT
/*
 * three_sites.c - simulate 30 readers at three sites, who open a new file of 12 MiB at once
 *
 *	three_sites SEED
 *
 * The author and the sites have uplinks of 20 Mbit/s, and the folder has a helper.  The result is
 * the traffic on the busiest downlink of a site, in copies of the file.
 */
#include "base/bytes.h"
#include "sites.h"
#include <stdio.h>
#include <stdlib.h>

enum { AUTHOR, HELPER, FIRST_OFFICE, SITES = FIRST_OFFICE + 3 };

int main(int argc, char **argv)
{
	struct sites sites = {.blocks = 128, .lines[AUTHOR].up_mbit = 20};
	uint32_t busiest = 0;

	if (argc != 2 || argv[1][0] == '-') {
		(void)fputs("usage: three_sites SEED\n", stderr);
		return 2;
	}
	sites.seed = (uint8_t)strtoul(argv[1], NULL, 10);
	sites_add(&sites, 1, (struct sites_device){.site = AUTHOR, .job = SITES_HOLDS});
	sites_add(&sites, 1, (struct sites_device){.site = HELPER, .job = SITES_HELPS});
	for (uint32_t site = FIRST_OFFICE; site < SITES; site++) {
		sites.lines[site].up_mbit = 20;
		sites_add(&sites, 10, (struct sites_device){.site = site, .job = SITES_READS});
	}
	const struct sites_result result = sites_run(&sites);

	for (uint32_t site = FIRST_OFFICE; site < SITES; site++)
		busiest = MAX(busiest, result.down_percent[site]);
	printf("peerfs-sites %.2f copies\nideal-sites 1 copies\n", busiest / 100.0);
	return result.failures ? 1 : 0;
}
