// SPDX-License-Identifier: MIT
/*
 * node_unread.c - what a restore does with a version that it cannot read
 *
 * Nobody here has seen that version, so it must not simply expire.  While its author is expected
 * back, it stays as a conflict copy.  Otherwise it is marked, and load/node_awaited.c brings it
 * back if its contents ever turn up.
 */
#include "replica/parts/fs/node_unread.h"
#include "replica/parts/copies/verdict.h"
#include "replica/parts/core/core.h"
#include "replica/parts/fs/node_absent.h"
#include "replica/special/repo.h"
#include "replica/tree/merge/unread.h"
#include "replica/tree/names.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/facts.h"

static bool is_in_git(struct node *n, const struct shown *file)
{
	struct inode_id repository;

	return gitdir_enclosing(n->view, file->at, &repository);
}

static bool is_named_after_contents(struct node *n, const struct shown *file)
{
	struct gitdir_place place;

	if (!repo_name_has_hash((struct bytes){file->name, file->name_len}))
		return false;
	/* Users choose the names of branches, and so those of their logs. */
	if (gitdir_locate(n->view, file->at, &place))
		return place.area != GITDIR_REFS && place.area != GITDIR_LOGS;
	return gitdir_in_large_store(n->view, file->at);
}

static bool has_left(struct node *n, uint64_t writer)
{
	const struct device_id author = node_author_device(n, writer);

	return roster_role(n->roster, &author) == ROLE_NONE;
}

/* Return true for a conflict copy that has become a file of its own, with the same name and
 * version. */
static bool is_unedited_copy(struct node *n, const struct shown *file, struct dot version)
{
	auto_inode inode = {0};

	return names_is_dated((struct bytes){file->name, file->name_len}) &&
	       cells_inode(n->view, file->id, &inode) && dot_compare(inode.quoted, version) == 0;
}

enum unread_plan node_unread_plan(struct node *n, const struct shown *file)
{
	struct view_attr attr;

	if (view_stat(n->view, file->id, &attr))
		return UNREAD_SKIP;
	if (verdict_sources(n, file->file, attr.version).has_keeper)
		return UNREAD_SKIP;
	const bool is_expected = !has_left(n, attr.version.inc) &&
				 !log_is_own(n->log, attr.version.inc, &n->config.device.pub);

	/* A conflict copy has no earlier version to return to. */
	if (file->kind == SHOWN_COPY)
		return is_expected ? UNREAD_SKIP : UNREAD_WITHDRAW;
	if (!is_expected && is_unedited_copy(n, file, attr.version))
		return UNREAD_WITHDRAW;
	/* An earlier version is half written.  git would trust its name, and keep it. */
	if (is_named_after_contents(n, file))
		return UNREAD_REPORT;
	/* git would fail on a copy that it cannot read. */
	if (is_in_git(n, file))
		return UNREAD_AWAIT;
	return is_expected ? UNREAD_COPY : UNREAD_AWAIT;
}

/* Return true if a version seems to exist only on a device that has left. */
static bool is_stranded(struct node *n, const struct shown *file, const struct head *version)
{
	if (!has_left(n, version->o.dot.inc))
		return false;
	if (node_absent_is_stored(n, version->content)) /* This device has it. */
		return false;
	return grade_count(n, file->file, COPY_LAPSED, NULL) == 0;
}

/* git ignores conflict copies of its files, so the newer version takes the file back if it can.
 * A copy of packed-refs is merged instead, because a loose ref could hide one of its tips. */
static bool may_be_overwritten(struct node *n, const struct shown *file)
{
	return is_in_git(n, file) &&
	       !bytes_equal((struct bytes){file->name, file->name_len}, bytes_text("packed-refs"));
}

enum err node_unread_restore(struct node *n, const struct emitter *emitter, struct event *ev)
{
	const struct place at = {ev->restore.dir, ev->restore.name};
	struct make what = ev->restore.what;
	const bool withdraws = what.keeps_current && !what.content.len;
	auto_inode inode = {0};
	struct shown file;
	uint32_t head = 0;
	const bool exists = !view_lookup(n->view, at.parent, at.name, &file) &&
			    facts_inode(n->view, file.id, &inode, &head) &&
			    head < inode.heads_count;
	enum unread_plan plan = UNREAD_SKIP;

	if (exists && what.keeps_current)
		plan = node_unread_plan(n, &file);
	else if (exists && is_stranded(n, &file, &inode.heads[head]))
		plan = UNREAD_AWAIT;
	if (withdraws != (plan == UNREAD_WITHDRAW)) /* the file has changed since it was planned */
		return fail(ERR_STALE);
	if (plan == UNREAD_REPORT) /* it has become a git object since then */
		return fail(ERR_STALE);
	what.keeps_current &= plan != UNREAD_AWAIT;
	enum err e = withdraws ? local_unlink(n->view, emitter, at.parent, at.name)
			       : local_restore(n->view, emitter, at.parent, at.name, &what,
					       &ev->restore.inode);

	if (e)
		return e;
	if (plan == UNREAD_SKIP || plan == UNREAD_COPY) /* The version needs no mark. */
		return ERR_OK;
	assert(head < inode.heads_count);
	if (!withdraws && may_be_overwritten(n, &file))
		e = unread_mark_substitute(emitter, &inode.heads[head], what.content);
	return e ? e : unread_mark(emitter, &inode.heads[head]);
}
