// SPDX-License-Identifier: MIT
/*
 * roster_rules.c - which tree rules the members support, and which of them are active
 *
 * A MEMBER_RULES record states the rules that one device supports.  STORED(0.1.0): a device without
 * a statement since its admission supports none, like the first release.  A rule is active while
 * every member that has a tree supports it, and the last MEMBER_ALLOW record, if there is one,
 * allows it. Helpers, recovery keys and departed devices have no tree.
 *
 * Whether a rule is active only decides how a device writes new records.  It never changes the
 * meaning of an existing record, so the tree does not depend on anything in this file.
 */
#include "replica/members/roster_impl.h"

bool roster_has_tree(const struct roster_member *m)
{
	return m->role >= ROLE_READER && !m->sheet;
}

uint32_t roster_rules_lacking(struct roster *r)
{
	if (r->lacking_known)
		return r->lacking;
	r->lacking = r->now.members ? 0 : RULES_MASK;
	for (uint32_t k = 0; k < r->now.members; k++)
		if (roster_has_tree(&r->members[k]))
			r->lacking |= RULES_MASK & ~r->members[k].rules;
	r->lacking_known = true;
	return r->lacking;
}

uint32_t roster_rules_last_stated(const struct roster *r, const struct device_id *device)
{
	for (uint32_t k = r->count; k-- > 0;) {
		const struct member_record *m = &r->at[r->order[k]].m;

		if (m->kind == MEMBER_RULES && m->has_rules && device_equal(&m->subject, device))
			return m->rules & RULES_MASK;
	}
	return 0;
}

uint32_t roster_rules_allowed(const struct roster *r)
{
	return RULES_MASK & ~r->now.forbidden;
}

uint32_t roster_rules_needed(const struct roster *r)
{
	return r->now.needed;
}

uint32_t roster_rules_active(struct roster *r)
{
	return roster_rules_allowed(r) & ~roster_rules_lacking(r);
}
