// SPDX-License-Identifier: MIT
/* person_devices.c - see person_devices.h */
#include "daemon/rpc/person_devices.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/person_view.h"
#include "person/persons.h"

bool person_devices_has(const struct person_devices *set, const struct device_id *device)
{
	for (size_t k = 0; k < set->count; k++)
		if (device_equal(&set->at[k], device))
			return true;
	return false;
}

/* Returns false if the set is full. */
static bool add_devices(const struct mine_facts *facts, const struct membership *folder,
			const char *name, struct person_devices *set)
{
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];

		if (seat->is_key || person_devices_has(set, &seat->device))
			continue;
		if (persons_tie_of(facts, folder, seat, name) != PERSONS_HERS)
			continue;
		if (set->count == PERSON_DEVICES_MAX)
			return false;
		set->at[set->count++] = seat->device;
	}
	return true;
}

enum exits person_devices_find(struct daemon *d, const char *folder, const char *name,
			       struct person_devices *ret, struct folders_say *say)
{
	auto_view view = person_view_take(d);

	ret->count = 0;
	if (!view)
		return folders_failed(say, EXIT_FAILED, "out of memory");
	const struct mine_facts *facts = &view->mine->facts;

	for (size_t k = 0; k < facts->folders_count; k++) {
		if (folder && strcmp(facts->folders[k].name, folder) != 0)
			continue;
		if (!add_devices(facts, &facts->folders[k], name, ret))
			return folders_failed(say, EXIT_USAGE,
					      "\"%s\" has had more than %zu computers. Name one.",
					      name, PERSON_DEVICES_MAX);
	}
	return EXIT_DONE;
}
