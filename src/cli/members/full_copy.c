// SPDX-License-Identifier: MIT
/*
 * full_copy.c - whether set-up proposes a full copy of a folder on this device
 *
 * Most users accept the proposal, so it decides whether their files survive the loss of a device.
 */
#include "cli/members/full_copy.h"
#include "base/bytes.h"
#include "os/field.h"
#include "replica/retention/disk_reserve.h"

#define SAFE_KEEPERS 2

bool full_copy_is_proposed(const struct full_copy *copy)
{
	const uint64_t capacity = disk_reserve_default_capacity(copy->free_bytes, copy->disk_bytes);

	if (copy->planned_bytes > capacity || copy->bytes > capacity - copy->planned_bytes)
		return false;
	const uint64_t needed = copy->planned_bytes + copy->bytes;

	if (needed <= copy->free_bytes / 2) /* The copy is cheap. */
		return true;
	if (copy->keepers >= SAFE_KEEPERS) /* The folder is safe without it. */
		return false;
	return copy->free_bytes - needed >= copy->disk_bytes / 10;
}

uint64_t full_copy_size(const json_t *survey)
{
	return field_number(survey, "data_size");
}

uint64_t full_copy_absent(const json_t *survey)
{
	return field_number(survey, "absent_data");
}

uint64_t full_copy_keepers(const json_t *survey)
{
	const uint64_t keepers = field_number(survey, "keepers");

	return keepers - MIN(keepers, field_number(survey, "keepers_silent"));
}

uint64_t full_copy_confirmed(const json_t *survey)
{
	/* Without files, "copies" counts silent keepers too. */
	return MIN(field_number(survey, "copies"), full_copy_keepers(survey));
}
