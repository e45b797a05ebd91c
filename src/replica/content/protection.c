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

/* Return true if the save would end a conflict by dropping a side that its program has not read. */
static bool drops_unread_side(const struct protection_facts *facts)
{
	return facts->is_side && facts->load != PROTECTION_LOAD_CURRENT && !facts->is_state;
}

enum protection protection_decide(const struct protection_facts *facts)
{
	assert(facts->load <= PROTECTION_LOAD_STALE);

	if (!facts->is_work)
		return PROTECTION_NO_WORK;
	const enum protection by_load = judge_load(facts);

	if (protection_keeps(by_load))
		return by_load;
	const enum protection otherwise =
		drops_unread_side(facts) ? PROTECTION_UNREAD_SIDE : by_load;

	/* The other rules do not know who saves, so each autosave would keep the previous one. */
	if (facts->is_local)
		return otherwise;
	if (by_load == PROTECTION_BLIND && facts->arrived_during_save && !facts->is_state)
		return PROTECTION_DURING_UPLOAD;
	if (facts->has_outdated_editor) /* Whatever others have read, the save may be its own. */
		return PROTECTION_OPEN_EDITOR;
	return otherwise;
}

bool protection_keeps(enum protection decision)
{
	return decision >= PROTECTION_UNREAD;
}

bool protection_is_by_load(enum protection decision)
{
	return decision == PROTECTION_UNREAD || decision == PROTECTION_MAY_BE_MERGE;
}

enum protection_backup protection_decide_backup(const struct protection_backup_facts *facts)
{
	assert(facts->step <= PROTECTION_TAKES_DOCUMENT);

	if (facts->has_copy)
		return PROTECTION_BACKUP_HAS_COPY;
	if (facts->has_edit)
		return PROTECTION_BACKUP_SEEN;
	/* A new document also counts, because the conflict would then no longer be listed. */
	if (facts->step == PROTECTION_REPLACES_EITHER)
		return PROTECTION_BACKUP_COPY_NOW;
	/* The program drops its oldest backup, and the next one may get another name. */
	if (facts->step == PROTECTION_TAKES_BACKUP && facts->has_document)
		return PROTECTION_BACKUP_COPY_NOW;
	return PROTECTION_BACKUP_COPY_IF_REFILLED; /* A mere rm or mv ends the conflict. */
}
