// SPDX-License-Identifier: MIT
/* recovery.c - what a recovery with an owner key changes: see recovery.h */
#include "person/recovery.h"
#include "replica/members/roster_departures.h"
#include "replica/members/roster_owner.h"
#include <stdlib.h>

/* ---- members ---- */

static void add_member(struct recovery_folder *folder, const struct roster *roster,
		       const struct roster_member *m)
{
	struct recovery_member entry = {
		.device = m->device, .is_member = m->role != ROLE_NONE, .is_key = m->sheet};

	memcpy(entry.name, m->name, sizeof(entry.name));
	entry.role = entry.is_member ? m->role : roster_owner_restorable_role(roster, &m->device);
	if (entry.role != ROLE_NONE)
		folder->at[folder->count++] = entry;
}

enum err recovery_list(const struct roster *roster, const struct device_id *needed, size_t count,
		       struct recovery_folder *ret)
{
	const struct member_record *removal;
	struct recovery_member *m;
	struct hash unused;

	*ret = (struct recovery_folder){.at = calloc(roster_count(roster), sizeof(*ret->at))};
	if (!ret->at)
		return fail(ERR_NOMEM);
	for (uint32_t k = 0; k < roster_count(roster); k++)
		add_member(ret, roster, roster_at(roster, k));
	for (size_t k = 0; k < count; k++) {
		m = recovery_find(ret, &needed[k]);
		if (m)
			m->is_needed = true;
	}
	for (uint32_t cursor = 0; (removal = roster_departures_next(roster, &cursor, &unused));) {
		m = recovery_find(ret, &removal->subject);
		if (!m)
			continue;
		m->removed_by = removal->author;
		m->is_retired = removal->kind == MEMBER_RETIRE;
	}
	return ERR_OK;
}

struct recovery_member *recovery_find(const struct recovery_folder *folder,
				      const struct device_id *device)
{
	for (uint32_t k = 0; k < folder->count; k++)
		if (device_equal(&folder->at[k].device, device))
			return &folder->at[k];
	return NULL;
}

bool recovery_keeps(const struct recovery_member *m)
{
	if (m->is_needed) /* even if a thief has revoked it */
		return true;
	return m->answer == RECOVERY_UNASKED ? m->is_member : m->answer == RECOVERY_KEEP;
}

void recovery_answer(struct recovery_folder *folder, const struct device_id *device,
		     bool is_asked_as_member, bool keeps)
{
	struct recovery_member *m = recovery_find(folder, device);

	if (!m || m->is_needed || m->answer != RECOVERY_UNASKED)
		return;
	if (keeps)
		m->answer = m->is_member == is_asked_as_member ? RECOVERY_KEEP : RECOVERY_UNASKED;
	else if (m->is_member)
		m->answer = RECOVERY_DROP;
	else /* I2 */
		m->answer = is_asked_as_member ? RECOVERY_DROP_ELSEWHERE : RECOVERY_LEAVE_OUT;
}

static bool is_removed_by_kept_member(const struct recovery_folder *folder,
				      const struct recovery_member *m)
{
	const struct recovery_member *remover = recovery_find(folder, &m->removed_by);

	assert(!m->is_member);
	return remover && remover->is_member && recovery_keeps(remover);
}

static bool calls_for_list(const struct recovery_folder *folder, const struct recovery_member *m)
{
	if (recovery_keeps(m) != m->is_member)
		return true;
	/* A revocation does not cancel the removals that a thief has backdated.  A list does. */
	if (m->answer == RECOVERY_DROP)
		return true;
	if (m->answer != RECOVERY_DROP_ELSEWHERE)
		return false;
	/* It has left this folder in good order, which may be its user's former team. */
	return !(m->is_retired && is_removed_by_kept_member(folder, m));
}

bool recovery_needs_list(const struct recovery_folder *folder)
{
	for (uint32_t k = 0; k < folder->count; k++)
		if (calls_for_list(folder, &folder->at[k]))
			return true;
	return false;
}

/* Return true for the survivor or this computer if it was removed and the user has not named it. */
static bool returns_unasked(const struct recovery_member *m)
{
	if (!m->is_needed)
		return false;
	if (m->is_member)
		return false;
	return m->answer != RECOVERY_KEEP;
}

const struct recovery_member *recovery_find_unwanted(const struct recovery_folder *folder)
{
	for (uint32_t k = 0; k < folder->count; k++) {
		const struct recovery_member *m = &folder->at[k];

		if (returns_unasked(m) && is_removed_by_kept_member(folder, m))
			return m;
	}
	return NULL;
}

const struct recovery_member *recovery_find_retired(const struct recovery_folder *folder)
{
	for (uint32_t k = 0; k < folder->count; k++) {
		const struct recovery_member *m = &folder->at[k];

		if (returns_unasked(m) && m->is_retired)
			return m;
	}
	return NULL;
}

bool recovery_drops(const struct recovery_member *m)
{
	return m->answer == RECOVERY_DROP || m->answer == RECOVERY_DROP_ELSEWHERE;
}

bool recovery_leaves_out(const struct recovery_folder *const *folders, size_t count, size_t index)
{
	assert(index < count);
	if (!recovery_find_unwanted(folders[index]))
		return false;
	for (size_t k = 0; k < count; k++)
		if (!recovery_find_unwanted(folders[k]))
			return true;
	return false; /* The user has come for these folders. */
}

/* ---- options ---- */

enum recovery_meaning recovery_interpret(const struct recovery_options *o)
{
	if (o->has_name) /* A name fits only one folder. */
		return o->lacks_first ? MEANS_PARENT : MEANS_FIRST_FOLDER;
	if (o->is_dir_of_folder)
		return MEANS_FOLDER_OF_DIR;
	if (o->is_occupied) /* such as the home directory */
		return MEANS_PARENT;
	if (o->lacks_first || o->is_first_here) /* It needs no place. */
		return MEANS_PARENT;
	return MEANS_FIRST_FOLDER;
}
