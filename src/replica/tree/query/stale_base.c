// SPDX-License-Identifier: MIT
/*
 * stale_base.c - find the version from which a stale save started, as the base for a merge
 *
 * A *stale save* has turned the version before it into a conflict copy (content/overtaken.c).  Its
 * records have seen that version, so only the saving device knows what its program really had.  It
 * names that base in a field which every release stores and forwards:
 *
 *  - A save in place has it as the only base of its content record, even if it was a version of
 *    another inode.
 *  - A save that replaces the file links the old one under a conflict name.  The number in the id
 *    of that name is the timestamp of the base.
 *
 * Releases before 0.8.0 name a base only within one inode, and nobody can name that of an unknown
 * program.  The base is then guessed.
 */
#include "replica/tree/query/stale_base.h"
#include "codec/manifest.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/query/ancestor.h"

struct stale_save {
	const struct past_version *version;
	const struct past_version *base; /* NULL: the history lacks it */
	bool is_in_place; /* it was written into the inode of the version that became the copy */
};

static bool load(struct view *v, const struct past_version *p, struct history_version *ret)
{
	return ancestor_version_at(v, p->inode, p->dot, p->t, ret);
}

static bool saw(struct view *v, const struct past_version *later,
		const struct past_version *earlier)
{
	auto_past first = {0}, second = {0};

	if (later->t <= earlier->t)
		return false;
	return load(v, earlier, &first) && load(v, later, &second) &&
	       reg_saw(v, &second.h.o, &first.h.o);
}

/* Find a version in one inode, or in any if inode is NULL. */
static const struct past_version *find(const struct past_versions *l, const struct inode_id *inode,
				       struct dot dot)
{
	for (const struct past_version *p = l->at; p < l->at + l->count; p++)
		if (dot_compare(p->dot, dot) == 0 && (!inode || inode_equal(p->inode, *inode)))
			return p;
	return NULL;
}

/* Describe the versions of a save.  Several can come before the one that has taken the name. */
static void set_versions(struct stale_base *ret, const struct past_version *save,
			 const struct past_version *copy)
{
	ret->saved_inode = save->inode;
	ret->saver = save->dot.inc;
	ret->first_t = inode_equal(save->inode, copy->inode) ? copy->t + 1 : 0;
	ret->last_t = save->t;
}

bool stale_base_has_version(const struct stale_base *base, const struct past_version *version)
{
	if (version->dot.inc != base->saver || !inode_equal(version->inode, base->saved_inode))
		return false;
	return version->t >= base->first_t && version->t <= base->last_t;
}

/* ---- a base that the save has named ---- */

/* Return the version with a timestamp, or NULL unless there is exactly one. */
static const struct past_version *find_by_timestamp(const struct past_versions *l, uint64_t t)
{
	const struct past_version *found = NULL;

	for (const struct past_version *p = l->at; p < l->at + l->count; p++) {
		if (p->t != t)
			continue;
		if (found && dot_compare(found->dot, p->dot) != 0)
			return NULL;
		found = p;
	}
	return found;
}

/* Find the save that has linked the copy, if it has named its base. */
static bool find_replacing_save(const struct stale_conflict *c, struct stale_save *ret)
{
	const struct name_id link = c->copy->n;

	if (c->copy->kind != SHOWN_LINK || !link.h)
		return false;
	if (link.h == c->copy->id.op) /* A copy that has become a file has its own id there. */
		return false;
	*ret = (struct stale_save){.base = find_by_timestamp(c->all, link.h)};
	for (const struct past_version *p = c->all->at; p < c->all->at + c->all->count; p++) {
		if (p->shown_t < link.t || inode_equal(p->inode, c->copy->id))
			continue;
		if (!ret->version || p->shown_t < ret->version->shown_t)
			ret->version = p;
	}
	return true;
}

/* Find the first version in the copy's inode that has seen it, if that has named one base. */
static bool find_save_in_place(struct view *v, const struct stale_conflict *c,
			       const struct past_version *copy, struct stale_save *ret)
{
	for (const struct past_version *p = copy + 1; p < c->all->at + c->all->count; p++) {
		struct dot base;

		if (!find(c->all, &p->inode, copy->dot) || !saw(v, p, copy))
			continue;
		if (!history_sole_base(v, p->inode, &(struct origin){.dot = p->dot, .t = p->t},
				       &base))
			return false;
		if (dot_compare(base, copy->dot) == 0) /* It is an ordinary edit. */
			return false;
		*ret = (struct stale_save){p, find(c->all, &p->inode, base), .is_in_place = true};
		if (!ret->base)
			ret->base = find(c->all, NULL, base);
		return true;
	}
	return false;
}

/* Return true if the copy was written beside the base in their inode, and not on top of it. */
static bool is_beside(struct view *v, const struct past_version *copy,
		      const struct past_version *base)
{
	auto_past first = {0}, second = {0};

	if (!inode_equal(copy->inode, base->inode) || !load(v, base, &first) ||
	    !load(v, copy, &second))
		return false;
	if (history_was_copy(v, &first)) /* A merge does not name the copy as its base. */
		return false;
	return !ancestor_descends(v, copy->inode, &second.h.o, &first.h.o);
}

/*
 * Tell whether the copy has the text of the base, unless somebody deleted that on purpose.  Having
 * seen the base is not enough: a conflict may have set it aside, or a version with its text.
 */
static enum stale_record check_descent(struct view *v, const struct stale_conflict *c,
				       const struct past_version *copy,
				       const struct past_version *base)
{
	enum stale_record result = STALE_RECORD_USABLE;

	if (!saw(v, copy, base) || is_beside(v, copy, base))
		return STALE_RECORD_UNSHARED;
	for (const struct past_version *p = c->copies->at; p < c->copies->at + c->copies->count;
	     p++) {
		if (p->state == PAST_REPLACED) /* It was replaced before its file became a copy. */
			continue;
		if (dot_compare(p->dot, base->dot) != 0 && !saw(v, p, base))
			continue;
		if (!saw(v, copy, p))
			continue;
		if (!p->until_ms) /* That conflict is still open. */
			return STALE_RECORD_UNSHARED;
		if (p->by != copy->dot.inc || p->until_ms > copy->written_ms)
			result = STALE_RECORD_DOUBTFUL; /* The copy's author had not resolved it. */
	}
	return result;
}

enum stale_record stale_base_read(struct view *v, const struct stale_conflict *c,
				  struct stale_base *ret)
{
	const struct past_version *copy = find(c->all, NULL, c->version);
	struct stale_save save;

	if (!copy)
		return STALE_RECORD_NONE;
	if (!find_replacing_save(c, &save) && !find_save_in_place(v, c, copy, &save))
		return STALE_RECORD_NONE;
	if (!save.version || !save.base) /* The tree keeps the base of an ordinary conflict. */
		return save.is_in_place ? STALE_RECORD_UNSHARED : STALE_RECORD_DOUBTFUL;
	const bool is_one_inode = inode_equal(save.version->inode, save.base->inode);
	const enum stale_record record = check_descent(v, c, copy, save.base);

	*ret = (struct stale_base){save.base->inode, save.base->dot,
				   .saved_ms = save.version->written_ms};
	/* STORED(0.7.0): within one inode, 0.7.0 names the last read version, even after saves of
	 * its program.  It never makes a copy of its own device's version, however. */
	if (!is_one_inode || copy->dot.inc == save.version->dot.inc)
		set_versions(ret, save.version, copy);
	/* The tree takes a save without a base in its inode for a descendant of older versions. */
	if (record == STALE_RECORD_UNSHARED && save.is_in_place && !is_one_inode)
		return STALE_RECORD_DOUBTFUL;
	return record;
}

/* ---- a guess ---- */

/* Return the only version that a device can have loaded before it saved, or NULL if there are
 * several.  The list is newest first.  An own save has replaced all versions before it. */
static const struct past_version *only_loadable(const struct past_version *first,
						const struct past_version *end, uint64_t saver)
{
	for (const struct past_version *p = first; p < end; p++) {
		if (!manifest_equal(past_bytes(p), past_bytes(first)))
			return NULL;
		if (p->dot.inc == saver)
			break;
	}
	return first < end ? first : NULL;
}

/* Return true if each of three versions, oldest first, has seen the one before it, and the last two
 * are from different devices. */
static bool is_stale_save(struct view *v, const struct past_version *base,
			  const struct past_version *middle, const struct past_version *last)
{
	return last->dot.inc != middle->dot.inc && saw(v, middle, base) && saw(v, last, middle);
}

/* A wrong guess could drop an edit, so take a base only if there is no other. */
bool stale_base_guess(struct view *v, const struct stale_conflict *c, struct stale_base *ret)
{
	const struct past_dir dir = {1, {c->file->at}};
	struct past_versions l = {0};
	uint32_t k = 1;

	if (past_shown_versions(v, &dir, (struct bytes){c->file->name, c->file->name_len}, &l))
		past_versions_fini(&l);
	while (k < l.count && dot_compare(l.at[k].dot, c->version) != 0)
		k++;
	const struct past_version *base =
		k < l.count ? only_loadable(&l.at[k + 1], l.at + l.count, l.at[k - 1].dot.inc)
			    : NULL;
	const bool found = base && is_stale_save(v, base, &l.at[k], &l.at[k - 1]);

	if (found) {
		*ret = (struct stale_base){base->inode, base->dot, .saved_ms = 0};
		set_versions(ret, &l.at[k - 1], &l.at[k]);
	}
	past_versions_fini(&l);
	return found;
}
