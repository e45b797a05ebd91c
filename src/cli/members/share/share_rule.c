// SPDX-License-Identifier: MIT
/* share_rule.c - decide what an invitation gives away */
#include "cli/members/share/share_rule.h"

static enum share_verdict decide_directory(const struct share_facts *f)
{
	if (f->option == SHARE_WITH_HISTORY)
		return SHARE_WHOLE_FOR_DIRECTORY;
	if (!f->can_ask)
		return SHARE_REFUSE_DIRECTORY;
	if (f->recipient == SHARE_TO_UNKNOWN)
		return SHARE_ASK_OWNER;
	return f->recipient == SHARE_TO_OWN ? SHARE_WHOLE_FOR_DIRECTORY : SHARE_GUEST;
}

/* The folder has been the user's alone, and has extras. */
static enum share_verdict decide_extras(const struct share_facts *f)
{
	if (!f->can_ask)
		return f->names_person ? SHARE_REFUSE_EXTRAS : SHARE_WHOLE_LISTED;
	if (f->recipient == SHARE_TO_UNKNOWN)
		return SHARE_ASK_OWNER;
	return SHARE_ASK_EXTRAS;
}

/* Its history is one guest's work, so no other guest may get it. */
static enum share_verdict decide_guest_folder(const struct share_facts *f)
{
	if (f->option == SHARE_AS_GUEST || f->is_directory)
		return SHARE_REFUSE_GUEST_FOLDER;
	if (f->recipient == SHARE_TO_OWN || f->names_its_guest)
		return SHARE_WHOLE;
	return SHARE_REFUSE_GUEST_FOLDER;
}

enum share_verdict share_rule_decide(const struct share_facts *f)
{
	if (f->is_guest_folder)
		return decide_guest_folder(f);
	if (f->option == SHARE_AS_GUEST)
		return f->recipient == SHARE_TO_OWN ? SHARE_REFUSE_OWN_GUEST : SHARE_GUEST;
	if (f->is_directory)
		return decide_directory(f);
	if (f->option == SHARE_WITH_HISTORY)
		return SHARE_WHOLE;
	if (f->recipient == SHARE_TO_OWN)
		return SHARE_WHOLE;
	if (f->has_colleagues)
		return SHARE_WHOLE_TEAM;
	if (f->extras == SHARE_UNEXAMINED)
		return SHARE_EXAMINE;
	return f->extras == SHARE_NO_EXTRAS ? SHARE_WHOLE : decide_extras(f);
}
