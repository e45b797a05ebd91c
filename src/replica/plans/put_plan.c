// SPDX-License-Identifier: MIT
/*
 * put_plan.c - the actions that bring back one entry
 *
 * A restore is an ordinary change of this device that carries an old manifest, so the version that
 * it replaces becomes history in its turn.  Other devices may drop the blocks of an old version at
 * any time, so they are fetched before a file is replaced.  A free name has nothing to lose, so it
 * may refer to the blocks of a keeper.
 */
#include "replica/plans/put_plan.h"
#include "codec/manifest.h"
#include "codec/xattr_list.h"

#define XATTR_BYTES_MAX (128u << 10) /* in the step that creates an entry */

static enum err describe_contents(struct view *v, struct inode_id file,
				  const struct past_version *version, struct recreation *source)
{
	struct view_attr attr;
	const enum err e = past_stat(v, file, &attr);

	if (e)
		return e;
	if (version->content)
		wr_bytes(&source->content, past_bytes(version));
	else /* The file never had a version. */
		manifest_inline(&source->content, (struct bytes){NULL, 0});
	source->what.content = wr_view(&source->content);
	source->what.mtime_ns = past_file_mtime(&attr, version);
	return source->content.bad ? fail(ERR_NOMEM) : ERR_OK;
}

static bool needs_fetch(struct node *n, const struct past_version *version)
{
	struct view_attr attr;

	if (!version->content)
		return false;
	if (!node_may_write(n)) /* The step will fail anyway. */
		return false;
	if (node_is_written(n, version->inode)) /* No version of it stays current. */
		return true;
	/* No device drops the blocks of a current version. */
	if (!view_is_shown(node_view(n), version->inode) ||
	    view_stat(node_view(n), version->inode, &attr))
		return true;
	return dot_compare(attr.version, version->dot) != 0;
}

enum put_fetch_rule put_plan_fetch_rule(const struct node_keeping *keeping)
{
	assert(keeping->silent <= keeping->unreachable && keeping->unreachable <= keeping->keepers);

	if (keeping->keeps) /* Other devices rely on this one. */
		return PUT_FETCH_ALWAYS;
	if (keeping->keepers == keeping->silent) /* No keeper is likely to return. */
		return PUT_FETCH_ALWAYS;
	if (keeping->unreachable > keeping->silent) /* A keeper that is away may have them. */
		return PUT_FETCH_IF_POSSIBLE;
	return PUT_FETCH_UNLESS_KEPT;
}

static bool has_keeper(struct node *n, struct inode_id dir)
{
	struct node_holding holding;

	node_holding(n, dir, &holding);
	return holding.keepers > 0;
}

/* Add the attributes that do not fit into the step that creates the entry. */
static void add_excess_xattrs(struct plan_actions *list)
{
	struct rd excess = rd_of(wr_view(&list->source.excess));

	for (struct attr_value a; xattr_list_next(&excess, &a);)
		plan_actions_add(list, (struct plan_action){.kind = PLAN_SET_XATTR,
							    .xattr = {a.xattr.key, a.xattr.value}});
}

static void add_actions(struct plan_actions *list, struct node *n,
			const struct put_request *request, const struct past_version *version)
{
	struct shown now;
	const bool exists = !view_lookup(node_view(n), request->at.parent, request->at.name, &now);
	/* The tree lacks a save until it is a version.  The action waits for that. */
	const bool replaces_save = exists && !request->is_exclusive && node_is_written(n, now.id);

	if (exists && !replaces_save && recreate_is_same(node_view(n), &now, &list->source.what)) {
		list->inode = now.id;
		list->is_unchanged = true;
		return;
	}
	if (list->source.what.type == TYPE_FILE && needs_fetch(n, version)) {
		list->fetches_source = true;
		list->may_refer =
			request->may_refer && !exists && has_keeper(n, request->at.parent);
		plan_actions_fetch(list, version->inode, version->dot);
	}
	if (exists && !request->is_exclusive)
		plan_actions_expect(list, plan_actions_observe(n, &now));
	else
		plan_actions_expect(list,
				    (struct plan_entry){.name = plan_name_of(request->at.name)});
	plan_actions_add(list, (struct plan_action){.kind = PLAN_PUT});
	if (!exists || now.type == TYPE_SYMLINK) /* An existing file keeps its attributes. */
		add_excess_xattrs(list);
}

/* Leave the entry at a place as it is.  Returns false if there is none. */
static bool leave_existing(struct plan_actions *list, struct view *v, struct place at)
{
	struct shown now;

	if (view_lookup(v, at.parent, at.name, &now))
		return false;
	list->inode = now.id;
	list->is_unchanged = true;
	return true;
}

static enum err fill(struct plan_actions *list, struct node *n, const struct put_request *request,
		     struct past_version *at_moment)
{
	const struct past_version *version = request->version ? request->version : at_moment;
	struct view *v = node_view(n);

	if (request->at.name.len > NAME_BYTES_MAX)
		return fail(ERR_NAMETOOLONG);
	enum err e = recreate_describe(v, request->inode, XATTR_BYTES_MAX, &list->source);

	if (e)
		return e;
	const bool is_file = list->source.what.type == TYPE_FILE;

	if (request->leaves_existing && list->source.what.type != TYPE_DIR &&
	    leave_existing(list, v, request->at))
		return ERR_OK;
	if (is_file && !request->version)
		e = past_version(v, request->inode, request->moment, at_moment);
	if (e == ERR_NODATA && request->is_in_history &&
	    past_was_unwritten(v, request->inode, request->moment)) {
		/* Its contents have come since the moment, so they stay like a new file. */
		if (leave_existing(list, v, request->at))
			return ERR_OK;
	} else if (e && e != ERR_NOENT) {
		return e;
	}
	e = is_file ? describe_contents(v, request->inode, version, &list->source) : ERR_OK;
	if (e)
		return e;
	list->source.what.keeps_current = request->keeps_current;
	list->dir = request->at.parent;
	add_actions(list, n, request, version);
	return list->error;
}

void put_plan_fill(struct plan_actions *list, struct node *n, const struct put_request *request)
{
	struct past_version at_moment = {0};

	plan_actions_reset(list);
	list->error = fill(list, n, request, &at_moment);
	past_version_fini(&at_moment);
}
