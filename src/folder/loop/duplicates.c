// SPDX-License-Identifier: MIT
/* duplicates.c - see duplicates.h */
#include "folder/loop/duplicates.h"
#include <stdio.h>
#include <string.h>

bool duplicates_note(struct duplicates *d, uint32_t instance, const char *address, uint64_t now)
{
	char both[DUPLICATES_TEXT];
	size_t k = 0;

	while (k < DUPLICATES_INSTANCES - 1 && d->instances[k] != instance)
		k++;
	const bool returned = k > 0 && instance != 0 && d->instances[k] == instance;

	if (returned) {
		(void)snprintf(both, sizeof(both), "%s,%.*s", d->address, DUPLICATES_ADDRESS - 1,
			       address);
		duplicates_raise(d, both, now);
	}
	memmove(&d->instances[1], &d->instances[0], k * sizeof(d->instances[0]));
	d->instances[0] = instance;
	(void)snprintf(d->address, sizeof(d->address), "%s", address);
	return returned;
}

void duplicates_raise(struct duplicates *d, const char *addresses, uint64_t now)
{
	(void)snprintf(d->addresses, sizeof(d->addresses), "%s", addresses);
	d->until_usec = now + DUPLICATES_HOLD_USEC;
}

bool duplicates_is_raised(const struct duplicates *d, uint64_t now)
{
	return now < d->until_usec;
}

bool duplicates_was_raised(const struct duplicates *d)
{
	return d->until_usec != 0;
}
