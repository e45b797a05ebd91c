// SPDX-License-Identifier: MIT
/* paper.c - which recovery key is the user's paper, and which folders it is to own: see paper.h */
#include "person/paper.h"

static bool is_current(const struct paper *paper, const struct device_id *key)
{
	return paper->exists && device_equal(&paper->key, key);
}

static bool is_former(const struct paper *paper, const struct device_id *key)
{
	return paper->has_former && device_equal(&paper->former, key);
}

struct paper paper_choose(const struct paper *old, const struct device_id *key)
{
	struct paper paper = {.exists = true, .key = *key};

	if (is_current(old, key)) {
		paper.has_former = old->has_former;
		paper.former = old->former;
	} else {
		paper.has_former = old->exists;
		paper.former = old->key;
	}
	assert(!is_former(&paper, key));
	return paper;
}

static bool is_taken(const struct paper *paper, const struct paper_report *report)
{
	if (!report->from.is_own) /* I1 */
		return false;
	if (!paper->exists)
		return true;
	if (is_former(paper, &report->key)) /* The sender has not heard of the replacement. */
		return false;
	if (paper->is_only_reader && report->from.is_admin) /* I8, like the last two */
		return true;
	if (is_current(paper, &report->key))
		return false;
	/* I2.  An appointment alone does not count: it may hand one folder over to a team. */
	if (report->from.is_admin)
		return report->is_appointed;
	if (!paper->is_only_reader)
		return false;
	return device_equal(&paper->source, &report->from.device);
}

bool paper_hear(struct paper *paper, const struct paper_report *report)
{
	if (!is_taken(paper, report))
		return false;
	*paper = paper_choose(paper, &report->key);
	paper->is_received = true;
	paper->is_only_reader = !report->from.is_admin;
	paper->source = report->from.device;
	return true;
}

bool paper_is_told(const struct paper *paper, bool is_trusted, const struct paper_peer *to)
{
	if (!paper->exists)
		return false;
	if (!is_trusted) /* I6 */
		return false;
	if (!to->is_own)
		return false;
	if (to->is_one_of_several) /* I3: either of them may have typed the words here. */
		return false;
	/* I3.  Each of two people invites their NAS, so it passes nothing on. */
	return !paper->is_received || to->was_invited_here;
}

bool paper_is_trusted(const struct paper *paper, bool is_source_revoked)
{
	if (!paper->exists)
		return false;
	if (paper->is_only_reader) /* I8 */
		return false;
	/* The thief of that computer may have printed it. */
	return !(paper->is_received && is_source_revoked);
}

enum paper_verdict paper_judge(const struct paper *paper, const struct paper_folder *folder)
{
	assert(paper->exists || !folder->has_paper);

	if (folder->has_owner_key && is_current(paper, &folder->owner_key))
		return PAPER_OWNS;
	if (!folder->is_admin)
		return PAPER_NOT_ADMIN;
	if (folder->has_owner_key && is_former(paper, &folder->owner_key))
		return PAPER_FORMER_OWNS;
	if (folder->has_owner_key) /* I4, like the next one */
		return PAPER_OTHER_KEY;
	if (folder->has_other_people)
		return PAPER_OTHER_PEOPLE;
	return PAPER_DUE;
}

bool paper_needs_yes(enum paper_verdict verdict)
{
	return verdict == PAPER_OTHER_KEY || verdict == PAPER_OTHER_PEOPLE;
}

bool paper_is_promoted(const struct paper *paper, bool is_source_revoked,
		       const struct paper_folder *folder)
{
	if (!paper_is_trusted(paper, is_source_revoked))
		return false;
	if (!folder->has_paper) /* I5 */
		return false;
	if (!folder->is_senior)
		return false;
	return paper_judge(paper, folder) == PAPER_DUE;
}

bool paper_is_superseded(const struct paper *paper, const struct paper_folder *folders,
			 size_t count)
{
	bool is_dropped = false;

	for (size_t k = 0; k < count; k++) {
		const bool owns = paper_judge(paper, &folders[k]) == PAPER_OWNS;

		if (owns && !folders[k].is_removed)
			return false;
		if (!owns && folders[k].has_made_owner_key && folders[k].has_other_people)
			continue;
		is_dropped |= owns || folders[k].has_dropped_paper;
	}
	return is_dropped;
}

bool paper_warns_of_retirement(const struct paper_retirement *r)
{
	if (!r->is_admin) /* It can neither confirm nor replace the key. */
		return false;
	if (r->speaks_for_others)
		return true;
	return !r->is_own_paper && !r->was_own_computer;
}

static const char *const verdict_names[PAPER_VERDICTS] = {
	[PAPER_OWNS] = "owns",
	[PAPER_FORMER_OWNS] = "former_owns",
	[PAPER_NOT_ADMIN] = "not_admin",
	[PAPER_OTHER_KEY] = "other_key",
	[PAPER_OTHER_PEOPLE] = "other_people",
	[PAPER_DUE] = "due",
};

const char *paper_verdict_name(enum paper_verdict verdict)
{
	assert(verdict < PAPER_VERDICTS);
	return verdict_names[verdict];
}

enum paper_verdict paper_verdict_parse(const char *name)
{
	for (size_t k = 0; k < PAPER_VERDICTS; k++)
		if (strcmp(name, verdict_names[k]) == 0)
			return (enum paper_verdict)k;
	return PAPER_NOT_ADMIN;
}
