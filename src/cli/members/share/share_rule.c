// SPDX-License-Identifier: MIT
/* share_rule.c - decide what an invitation gives away */
#include "cli/members/share/share_rule.h"

static enum share_verdict decide_directory(const struct share_facts *f)
{
	if (f->option == SHARE_WITH_HISTORY)
		return SHARE_WHOLE_FOR_DIRECTORY;
	if (f->option == SHARE_CURRENT)
		return SHARE_COPY;
	if (!f->can_ask)
		return SHARE_REFUSE_DIRECTORY;
	if (f->recipient == SHARE_TO_UNKNOWN)
		return SHARE_ASK_OWNER;
	return f->recipient == SHARE_TO_OWN ? SHARE_WHOLE_FOR_DIRECTORY : SHARE_COPY;
}

/* The folder has been the user's alone, and has extras. */
static enum share_verdict decide_extras(const struct share_facts *f)
{
	if (f->option == SHARE_CURRENT)
		return SHARE_COPY;
	if (!f->can_ask)
		return f->names_person ? SHARE_REFUSE_EXTRAS : SHARE_WHOLE_LISTED;
	if (f->recipient == SHARE_TO_UNKNOWN)
		return SHARE_ASK_OWNER;
	if (f->has_copy) /* The user has said no before. */
		return SHARE_COPY;
	return SHARE_ASK_EXTRAS;
}

enum share_verdict share_rule_decide(const struct share_facts *f)
{
	if (f->is_directory)
		return decide_directory(f);
	if (f->option == SHARE_WITH_HISTORY)
		return SHARE_WHOLE;
	if (f->is_unfinished && f->recipient != SHARE_TO_OWN)
		return f->can_ask && f->recipient == SHARE_TO_UNKNOWN ? SHARE_ASK_OWNER
								      : SHARE_REFUSE_UNFINISHED;
	if (f->option == SHARE_CURRENT && !f->is_copy)
		return SHARE_COPY;
	if (f->recipient == SHARE_TO_OWN)
		return SHARE_WHOLE;
	if (f->has_colleagues)
		return SHARE_WHOLE_TEAM;
	if (f->extras == SHARE_UNEXAMINED)
		return SHARE_EXAMINE;
	return f->extras == SHARE_NO_EXTRAS ? SHARE_WHOLE : decide_extras(f);
}
