// SPDX-License-Identifier: MIT
/* protection.c - see protection.h */
#include "replica/content/protection.h"
#include <assert.h>

static enum protection judge_load(const struct protection_facts *facts)
{
	if (facts->load == PROTECTION_NO_LOAD)
		return PROTECTION_BLIND;
	if (facts->load == PROTECTION_LOAD_CURRENT)
		return PROTECTION_SEEN;
	/* Local programs overwrite each other, as an editor and a formatter do on any disk. */
	if (facts->is_local && !facts->missed_arrival && !facts->missed_conflict)
		return PROTECTION_ONLY_LOCAL;
	if (facts->is_state) /* Programs read it once, and rewrite it all day. */
		return PROTECTION_STATE;
	if (facts->is_at_limit) /* Some do that under an unknown name. */
		return PROTECTION_AT_LIMIT;
	return facts->is_local ? PROTECTION_MAY_BE_MERGE : PROTECTION_UNREAD;
}

enum protection protection_decide(const struct protection_facts *facts)
{
	assert(facts->load <= PROTECTION_LOAD_STALE);

	if (!facts->is_work)
		return PROTECTION_NO_WORK;
	const enum protection by_load = judge_load(facts);

	if (protection_keeps(by_load))
		return by_load;
	/* The other rules do not know who saves, so each autosave would keep the previous one. */
	if (facts->is_local)
		return by_load;
	if (by_load == PROTECTION_BLIND && facts->arrived_during_save && !facts->is_state)
		return PROTECTION_DURING_UPLOAD;
	if (facts->has_outdated_editor) /* Whatever others have read, the save may be its own. */
		return PROTECTION_OPEN_EDITOR;
	return by_load;
}

bool protection_keeps(enum protection decision)
{
	return decision >= PROTECTION_UNREAD;
}

bool protection_is_by_load(enum protection decision)
{
	return decision == PROTECTION_UNREAD || decision == PROTECTION_MAY_BE_MERGE;
}
