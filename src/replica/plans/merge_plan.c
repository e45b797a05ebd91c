// SPDX-License-Identifier: MIT
/*
 * merge_plan.c - read the texts of a conflict, or install their merge, for "resolve --merge"
 *
 * The merged text is first saved under a conflict name, which a purge of the file covers.  One step
 * then gives the file these contents, and removes the copy and the temporary file.
 *
 * I1  Every action on the file expects the two versions that the client has merged.
 * I2  The file gets its new mode before it has the text of a copy that may be private.
 */
#include "replica/plans/merge_plan.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "codec/xattr_list.h"
#include "replica/claims.h"
#include "replica/plans/past_path.h"
#include "replica/tree/history/history.h"
#include "replica/tree/names.h"
#include "replica/tree/query/backup_edits.h"
#include "replica/tree/query/lineage.h"
#include "replica/tree/query/saves.h"
#include "replica/tree/view/facts.h"
#include <stdio.h>

#define TEXT_BYTES_MAX (1u << 20)
#define ACCESS_ACL "system.posix_acl_access"

static struct bytes name_of(const struct shown *entry)
{
	return (struct bytes){entry->name, entry->name_len};
}

static enum merge_refusal failure(struct merge_plan *p, enum err e)
{
	if (e == ERR_BUSY)
		return MERGE_BEING_WRITTEN;
	p->error = e;
	return e ? MERGE_FAILED : MERGE_NOT_REFUSED;
}

static bool end(struct merge_plan *p, enum merge_refusal refusal)
{
	p->refusal = refusal;
	return false;
}

/* ---- checks ---- */

/* Find the conflict, and check that it is still the one that the plan began with. */
static enum merge_refusal examine(struct merge_plan *p, struct node *n)
{
	struct past_conflict *c = &p->sides;
	const struct shown file = c->other;

	past_conflict_fini(c);
	enum err e = past_path_lookup(node_view(n), p->request.path, &p->copy);

	if (!e)
		e = past_conflict(node_view(n), &p->copy, c);
	if (e)
		return e == ERR_NOENT ? MERGE_SIDE_CHANGED : failure(p, e);
	p->versions[0] = c->mine.dot;
	p->versions[1] = c->theirs.dot;
	for (size_t k = 0; k < ARRAY_LEN(p->versions) && p->request.installs; k++)
		if (dot_compare(p->versions[k], p->request.versions[k]) != 0)
			return MERGE_SIDE_CHANGED;
	if (file.kind && (!inode_equal(file.at, c->other.at) ||
			  !bytes_equal(name_of(&file), name_of(&c->other))))
		return MERGE_SIDE_CHANGED;
	if (!c->mine.content || !c->theirs.content || !inode_equal(p->copy.at, c->other.at))
		return MERGE_NOT_TWO_VERSIONS;
	if (backup_edits_is_backup(node_view(n), &c->other, &p->copy))
		return MERGE_INTO_BACKUP;
	if (node_is_written(n, p->copy.id) || node_is_written(n, c->other.id))
		return MERGE_BEING_WRITTEN;
	return MERGE_NOT_REFUSED;
}

static enum merge_refusal find_base(struct merge_plan *p, struct view *v)
{
	struct past_conflict *c = &p->sides;
	struct lineage lineage = {.copy = &p->copy,
				  .file = &c->other,
				  .sides = {c->mine.dot, c->theirs.dot},
				  .base_file = c->base.inode,
				  .base = c->base.dot};
	const enum lineage_verdict verdict = lineage_check(v, &lineage);

	past_version_fini(&c->base);
	if (verdict == LINEAGE_NO_BASE ||
	    past_content(v, lineage.base_file, lineage.base, &c->base))
		return MERGE_NO_BASE;
	if (manifest_size(past_bytes(&c->mine)) > TEXT_BYTES_MAX ||
	    manifest_size(past_bytes(&c->theirs)) > TEXT_BYTES_MAX ||
	    manifest_size(past_bytes(&c->base)) > TEXT_BYTES_MAX)
		return MERGE_TOO_LARGE;
	if (verdict == LINEAGE_SHARED_EDIT)
		return MERGE_SHARED_EDIT;
	return verdict == LINEAGE_SAFE ? MERGE_NOT_REFUSED : MERGE_OVERLAPS;
}

/* Modes have no history, so one that was set after the base may be a side's own change.  If it is
 * unclear who changed the mode, grant only what both sides grant, but keep a script executable. */
static uint32_t merge_modes(struct view *v, const struct past_version *base, uint32_t a, uint32_t b)
{
	auto_inode old = {0};

	if ((cells_inode(v, base->inode, &old) || history_inode(v, base->inode, &old)) &&
	    old.mode_at.t <= base->t && (a == facts_mode(&old) || b == facts_mode(&old)))
		return a == facts_mode(&old) ? b : a;
	return (a & b) | ((a | b) & 0111 & (a & b) >> 2);
}

/* Many programs drop extended attributes when they save, so a missing one is no removal. */
static enum merge_refusal merge_attributes(struct merge_plan *p, struct view *v)
{
	const struct inode_id file = p->sides.other.id;
	auto_recreation copy = {0};
	struct view_attr now;
	struct bytes value;
	enum err e = recreate_describe(v, p->copy.id, SIZE_MAX, &copy);

	if (!e)
		e = view_stat(v, file, &now);
	if (e)
		return failure(p, e);
	p->mode = merge_modes(v, &p->sides.base, now.mode, copy.what.mode);
	p->sets_mode = p->mode != now.mode;
	if (view_xattr(v, file, bytes_text(ACCESS_ACL), &value) !=
	    view_xattr(v, p->copy.id, bytes_text(ACCESS_ACL), &value))
		return MERGE_XATTRS_DIFFER;
	struct rd list = rd_of(copy.what.xattrs);

	for (struct attr_value a; xattr_list_next(&list, &a);) {
		if (view_xattr(v, file, a.xattr.key, &value))
			xattr_list_put(&p->xattrs, a.xattr.key, a.xattr.value);
		else if (!bytes_equal(value, a.xattr.value))
			return MERGE_XATTRS_DIFFER;
	}
	return p->xattrs.bad ? failure(p, fail(ERR_NOMEM)) : MERGE_NOT_REFUSED;
}

/* ---- reading ---- */

static bool plan_read(struct merge_plan *p, struct node *n)
{
	const struct past_conflict *c = &p->sides;
	/* The older side comes first, so that all devices get the same result. */
	const bool is_copy_newer = c->mine.t > c->theirs.t;
	const struct past_version *const order[MERGE_PLAN_TEXTS] = {
		&c->base, is_copy_newer ? &c->theirs : &c->mine,
		is_copy_newer ? &c->mine : &c->theirs};
	struct plan_actions *list = &p->staged.actions;
	uint64_t local;

	if (p->text_count == MERGE_PLAN_TEXTS)
		return end(p, MERGE_NOT_REFUSED);
	const struct past_version *version = order[p->text_count];
	const enum err e = node_local_bytes(n, past_bytes(version), &local);

	if (e)
		return end(p, failure(p, e));
	plan_actions_reset(list);
	if (local < manifest_size(past_bytes(version))) {
		if (!p->request.may_fetch)
			return end(p, failure(p, ERR_UNREACHABLE));
		plan_actions_fetch(list, version->inode, version->dot);
	}
	plan_actions_add(list, (struct plan_action){
				       .kind = PLAN_READ,
				       .version = {version->inode, version->dot, TEXT_BYTES_MAX}});
	p->stage = MERGE_READ;
	return true;
}

static bool after_read(struct merge_plan *p, struct node *n)
{
	struct plan_actions *list = &p->staged.actions;

	if (list->error)
		return end(p, failure(p, list->error));
	assert(p->text_count < MERGE_PLAN_TEXTS);
	p->texts[p->text_count++] = list->data;
	list->data = (struct wr){0};
	return plan_read(p, n);
}

/* ---- installing ---- */

static bool plan_save(struct merge_plan *p, struct node *n)
{
	const struct shown *file = &p->sides.other;
	struct plan_actions *list = &p->staged.actions;
	char label[sizeof(SAVES_MERGING) + 8];

	if (claims_protect(n, (struct place){file->at, name_of(file)}) ||
	    claims_protect(n, (struct place){file->at, name_of(&p->copy)}))
		return end(p, MERGE_CLAIMED);
	(void)snprintf(label, sizeof(label), SAVES_MERGING "%x", (unsigned)p->request.nonce);
	p->temporary_name.len = (uint16_t)names_conflict(
		name_of(file), hlc_from_ms(p->request.now_ms), label, p->temporary_name.bytes);
	list->dir = file->at;
	plan_actions_expect(list, (struct plan_entry){.name = p->temporary_name});
	plan_actions_add(list,
			 (struct plan_action){.kind = PLAN_SAVE, .save = {0600, p->request.text}});
	p->stage = MERGE_SAVE;
	return true;
}

static bool find_temporary(const struct merge_plan *p, struct view *v, struct shown *ret)
{
	return !inode_none(p->temporary) && !view_find(v, p->temporary, ret) &&
	       bytes_equal(name_of(ret), plan_name_bytes(&p->temporary_name));
}

/* Remove the temporary file, and then end with a refusal. */
static bool plan_clean_up(struct merge_plan *p, struct node *n, enum merge_refusal refusal)
{
	struct shown temporary;

	assert(refusal);
	p->refusal = refusal;
	plan_actions_reset(&p->staged.actions);
	if (find_temporary(p, node_view(n), &temporary))
		plan_actions_remove(&p->staged.actions, n, &temporary);
	p->stage = MERGE_CLEAN_UP;
	return true;
}

/* Make the version of the temporary file the source of the actions. */
static enum err take_source(struct merge_plan *p, struct view *v)
{
	struct recreation *source = &p->staged.actions.source;
	struct past_version merged = {0};
	const enum err e = past_version(v, p->temporary, PAST_NOW, &merged);

	if (e)
		return e;
	wr_bytes(&source->content, past_bytes(&merged));
	source->what = (struct make){.type = TYPE_FILE,
				     .content = wr_view(&source->content),
				     .mtime_ns = merged.mtime_ns};
	past_version_fini(&merged);
	return source->content.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Add an action that expects both sides (I1), and also the temporary file unless that is NULL. */
static void add_guarded(struct merge_plan *p, struct node *n, struct plan_action action,
			const struct shown *temporary)
{
	struct plan_actions *list = &p->staged.actions;

	plan_actions_expect(list, plan_actions_observe(n, &p->sides.other));
	plan_actions_expect(list, plan_actions_observe(n, &p->copy));
	if (temporary)
		plan_actions_expect(list, plan_actions_observe(n, temporary));
	plan_actions_add(list, action);
}

static enum merge_refusal plan_install(struct merge_plan *p, struct node *n)
{
	const enum merge_refusal refusal = examine(p, n);
	struct plan_actions *list = &p->staged.actions;
	struct rd xattrs = rd_of(wr_view(&p->xattrs));
	struct shown temporary;

	if (refusal)
		return refusal;
	if (!find_temporary(p, node_view(n), &temporary))
		return MERGE_SIDE_CHANGED;
	plan_actions_reset(list);
	list->dir = p->sides.other.at;
	list->name = plan_name_of(name_of(&p->sides.other));
	list->inode = p->sides.other.id;
	list->error = take_source(p, node_view(n));
	if (p->sets_mode) /* I2 */
		add_guarded(p, n, (struct plan_action){.kind = PLAN_SET_MODE, .mode = p->mode},
			    NULL);
	for (struct attr_value a; xattr_list_next(&xattrs, &a);)
		add_guarded(p, n,
			    (struct plan_action){.kind = PLAN_SET_XATTR,
						 .xattr = {a.xattr.key, a.xattr.value}},
			    NULL);
	add_guarded(p, n, (struct plan_action){.kind = PLAN_KEEP, .keep.takes_source = true},
		    &temporary);
	p->stage = MERGE_INSTALL;
	return MERGE_NOT_REFUSED;
}

static bool after_save(struct merge_plan *p, struct node *n)
{
	const enum err e = p->staged.actions.error;

	p->temporary = p->staged.actions.inode;
	const enum merge_refusal refusal = e ? failure(p, e) : plan_install(p, n);

	return refusal ? plan_clean_up(p, n, refusal) : true;
}

static bool after_install(struct merge_plan *p, struct node *n)
{
	const enum err e = p->staged.actions.error;

	if (!e)
		return end(p, MERGE_NOT_REFUSED);
	if (e != ERR_STALE)
		return plan_clean_up(p, n, failure(p, e));
	const enum merge_refusal reason = examine(p, n);

	return plan_clean_up(p, n, reason ? reason : MERGE_SIDE_CHANGED);
}

/* ---- stages ---- */

static bool start(struct merge_plan *p, struct node *n)
{
	enum merge_refusal refusal = examine(p, n);

	if (!refusal)
		refusal = find_base(p, node_view(n));
	if (!refusal)
		refusal = merge_attributes(p, node_view(n));
	if (refusal)
		return end(p, refusal);
	return p->request.installs ? plan_save(p, n) : plan_read(p, n);
}

static bool advance(struct staged_plan *staged, const struct plan_context *cx)
{
	struct merge_plan *p = (struct merge_plan *)staged;

	switch (p->stage) {
	case MERGE_BEGUN:
		return start(p, cx->node);
	case MERGE_READ:
		return after_read(p, cx->node);
	case MERGE_SAVE:
		return after_save(p, cx->node);
	case MERGE_INSTALL:
		return after_install(p, cx->node);
	case MERGE_CLEAN_UP:
		break;
	}
	return false;
}

void merge_plan_begin(struct merge_plan *p, const struct merge_request *request)
{
	memset(p, 0, sizeof(*p));
	p->staged.advance = advance;
	p->request = *request;
}

void merge_plan_fini(struct merge_plan *p)
{
	plan_actions_reset(&p->staged.actions);
	past_conflict_fini(&p->sides);
	wr_fini(&p->xattrs);
	for (size_t k = 0; k < MERGE_PLAN_TEXTS; k++)
		wr_fini(&p->texts[k]);
}
