// SPDX-License-Identifier: MIT
/*
 * resolve_choice.c - decide what --keep means for one group of conflicting entries
 *
 * I1  The name of an entry takes precedence over the name of a device.
 * I2  A file is removed only if --keep names the side that removed it, and cannot also mean the
 *     side that edited it.
 * I3  A side means its latest version.  If --keep matches versions of several devices, several tips
 *     of a git ref, or an adopted file and another, none is chosen.  Only a whole git repository
 *     has a rule for the first, because its files must all come from one side.
 * I4  A version that a device has stored for somebody else is not "mine" there.  The device's name
 *     means it only if the device has no version of its own.
 */
#include "replica/plans/resolve_choice.h"
#include "codec/people_record.h"

static struct resolve_choice choose(enum resolution resolution)
{
	return (struct resolve_choice){.resolution = resolution};
}

static struct resolve_choice refuse(enum resolve_refusal refusal)
{
	return (struct resolve_choice){.resolution = RESOLUTION_REFUSE, .refusal = refusal};
}

static struct resolve_choice keep_member(const struct conflict_group *g, int32_t member)
{
	assert(member >= 0 && (uint32_t)member < g->count);
	return (struct resolve_choice){RESOLUTION_KEEP_ONE, .member = (uint32_t)member};
}

static bool has_name(const struct conflict_member *member, const char *name)
{
	return bytes_equal(plan_name_bytes(&member->seen.name), bytes_text(name));
}

static bool names_author(struct keep_option keep, const struct conflict_author *author)
{
	if (keep_option_is_side(keep))
		return author->is_own == (keep.kind == KEEP_MINE);
	if (keep.kind != KEEP_NAMED)
		return false;
	if (author->person[0] && people_record_is_same_person(keep.text, author->person))
		return true;
	return strcmp(keep.text, author->name) == 0;
}

/* A git repository is resolved only by side. */
static bool may_name_device(const struct conflict_group *g, struct keep_option keep)
{
	return keep.kind == KEEP_NAMED && !g->listed.repo;
}

/* Return true if the only member has no rival that could take its place. */
static bool has_no_sides(const struct conflict_group *g)
{
	return g->count == 1 && (g->is_location || g->is_beside_dir);
}

/* ---- emptied directories ---- */

static bool concerns_lost_files(const struct conflict_group *g, struct keep_option keep)
{
	if (!g->is_emptied || g->listed.is_with_repo)
		return false;
	/* For the other kinds of conflict, choosing a side needs --whole. */
	return g->listed.kind == CONFLICT_EMPTIED || keep.kind == KEEP_BASE;
}

static struct resolve_choice choose_for_emptied(const struct conflict_group *g,
						struct keep_option keep)
{
	const bool refills = keep.kind == KEEP_BASE || names_author(keep, &g->mover);
	const bool accepts = keep.kind == KEEP_BOTH || names_author(keep, &g->emptier);

	if (refills)
		return accepts ? refuse(RESOLVE_EMPTIED_UNCLEAR) : choose(RESOLUTION_REFILL);
	if (accepts || has_name(&g->members[0], keep.text))
		return choose(RESOLUTION_ACCEPT);
	return refuse(RESOLVE_EMPTIED_UNCLEAR);
}

/* ---- removals ---- */

static bool names_removal(const struct conflict_group *g, struct keep_option keep)
{
	const struct conflict_member *file = &g->members[0];

	if (!g->has_removal)
		return false;
	assert(g->count == 1);
	if (!keep_option_is_side(keep) && !may_name_device(g, keep))
		return false;
	if (keep.kind == KEEP_NAMED && has_name(file, keep.text)) /* I1 */
		return false;
	if (names_author(keep, &file->author)) /* I2 */
		return false;
	return names_author(keep, &g->remover);
}

/* ---- git ---- */

bool resolve_choice_has_only_ref_copies(const struct conflict_group *g)
{
	return g->listed.is_ref && g->holder < 0 && !g->is_location;
}

int32_t resolve_choice_git_side(const struct conflict_group *g, struct keep_option keep)
{
	int32_t copy = -1;

	assert(keep_option_is_side(keep));
	for (int32_t k = 0; k < (int32_t)g->count; k++)
		if (k != g->holder && names_author(keep, &g->members[k].author))
			copy = k;
	if (g->holder < 0 || !names_author(keep, &g->members[g->holder].author))
		return copy;
	/* A refresh by "git status" does not make the other side's index this side's. */
	if (copy >= 0 && g->is_refreshed_index)
		return copy;
	return g->holder; /* It has the work since the sides met. */
}

/* Decide for a file of a repository that is resolved as a whole, other than a ref. */
static struct resolve_choice choose_with_repo(const struct conflict_group *g,
					      struct keep_option keep)
{
	const int32_t side = resolve_choice_git_side(g, keep);

	if (side >= 0)
		return keep_member(g, side);
	return g->holder >= 0 ? keep_member(g, g->holder) : choose(RESOLUTION_ACCEPT);
}

/* git uses only one index.  With that of the other side, the next commit would undo the last. */
static struct resolve_choice choose_both(const struct conflict_group *g)
{
	for (int32_t k = 0; g->listed.is_with_repo && k < (int32_t)g->count; k++)
		if (g->members[k].is_index_of_head)
			return keep_member(g, k);
	return choose(RESOLUTION_ACCEPT);
}

/* ---- one member ---- */

/* Return true if the later of two members may stand for both (I3). */
static bool are_successive(const struct conflict_group *g, const struct conflict_member *a,
			   const struct conflict_member *b)
{
	if (g->listed.is_ref) /* An earlier tip may have commits that the later one lacks. */
		return false;
	if (a->is_adopted || b->is_adopted) /* Neither file was made from the other. */
		return false;
	if (a->author.is_via || b->author.is_via) /* They were made on different computers. */
		return false;
	if (!device_equal(&a->device, &b->device))
		return false;
	return a->t && b->t && a->t != b->t;
}

static bool names_direct_author(const struct conflict_group *g, struct keep_option keep)
{
	for (uint32_t k = 0; keep.kind == KEEP_NAMED && k < g->count; k++)
		if (!g->members[k].author.is_via &&
		    strcmp(keep.text, g->members[k].author.name) == 0)
			return true;
	return false;
}

/* Return the latest member that the side or device wrote, or -1 if there is no single one. */
static int32_t find_latest(const struct conflict_group *g, struct keep_option keep)
{
	const bool skips_via = names_direct_author(g, keep); /* I4 */
	int32_t found = -1;

	for (int32_t k = 0; k < (int32_t)g->count; k++) {
		if (!names_author(keep, &g->members[k].author))
			continue;
		if (skips_via && g->members[k].author.is_via)
			continue;
		if (found >= 0 && !are_successive(g, &g->members[found], &g->members[k]))
			return -1;
		if (found < 0 || g->members[k].t > g->members[found].t)
			found = k;
	}
	return found;
}

/* Return the member that the name of a device means, or -1. */
static int32_t find_by_device(const struct conflict_group *g, struct keep_option keep)
{
	if (has_no_sides(g))
		return -1;
	for (uint32_t k = 0; k < g->count; k++)
		if (has_name(&g->members[k], keep.text)) /* I1 */
			return -1;
	return find_latest(g, keep);
}

static struct resolve_choice choose_by_side_or_name(const struct conflict_group *g,
						    struct keep_option keep)
{
	const char *slash = strrchr(keep.text, '/'), *name = slash ? slash + 1 : keep.text;
	const bool is_side = keep_option_is_side(keep);
	uint32_t matches = 0;
	int32_t found = -1;

	for (int32_t k = 0; k < (int32_t)g->count; k++) {
		const struct conflict_member *member = &g->members[k];

		if (is_side ? names_author(keep, &member->author) : has_name(member, name)) {
			found = k;
			matches++;
		}
	}
	if (has_no_sides(g) && (is_side || !matches))
		return refuse(RESOLVE_NO_SIDES);
	if (!matches)
		return refuse(RESOLVE_NO_MATCH);
	if (matches > 1)
		found = is_side ? find_latest(g, keep) : -1;
	return found >= 0 ? keep_member(g, found) : refuse(RESOLVE_SEVERAL_MATCH);
}

static struct resolve_choice choose_side(const struct conflict_group *g, struct keep_option keep)
{
	if (resolve_choice_has_only_ref_copies(g)) {
		const int32_t side = resolve_choice_git_side(g, keep);

		if (side < 0) /* This side has packed or deleted its ref. */
			return choose(RESOLUTION_REMOVE);
		if (g->count == 1)
			return keep_member(g, side);
	}
	if (g->listed.is_with_repo && !g->listed.is_ref)
		return choose_with_repo(g, keep);
	return choose_by_side_or_name(g, keep);
}

struct resolve_choice resolve_choice(const struct conflict_group *g, struct keep_option keep)
{
	assert(g->count > 0 && g->holder < (int32_t)g->count);

	if (g->is_claimed)
		return refuse(RESOLVE_CLAIMED);
	if (concerns_lost_files(g, keep))
		return choose_for_emptied(g, keep);
	if (names_removal(g, keep))
		return choose(RESOLUTION_REMOVE);
	if (keep.kind == KEEP_BOTH)
		return choose_both(g);
	if (keep.kind == KEEP_BASE)
		return (struct resolve_choice){RESOLUTION_KEEP_BASE,
					       .member = (uint32_t)MAX(g->holder, 0)};
	if (keep_option_is_side(keep))
		return choose_side(g, keep);
	const int32_t by_device = may_name_device(g, keep) ? find_by_device(g, keep) : -1;

	return by_device >= 0 ? keep_member(g, by_device) : choose_by_side_or_name(g, keep);
}
