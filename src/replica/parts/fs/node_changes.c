// SPDX-License-Identifier: MIT
/*
 * node_changes.c - report the changes of the visible tree at the end of a step
 *
 * I1  the step that changes the visible tree also reports it, so the kernel caches nothing stale
 */
#include "replica/parts/fs/node_changes.h"
#include "replica/content/content_database.h"
#include "replica/content/follow.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/fs/node_git.h"
#include "replica/parts/fs/node_local.h"

constexpr uint32_t QUIET_MAX = 64;

struct node_changes {
	struct inode_id quiet[QUIET_MAX]; /* node_changes_take_quiet() */
	uint32_t quiet_count; /* above QUIET_MAX if some are missing */
	struct inode_id sealing; /* of the EV_SEALED or EV_RELEASE being stepped */
	bool sealing_shown; /* what is sealed was written over the version that is shown */
	struct dot before; /* its version before the step, if any database is in use */
};

static void begin_step(struct node *n, const struct event *ev)
{
	struct view_attr a;

	if (ev->kind == EV_SEALED) {
		n->changes->sealing = content_work_inode(n->content, ev->sealed.work);
		n->changes->sealing_shown = content_work_shown(n->content, ev->sealed.work);
	} else if (ev->kind == EV_RELEASE) {
		n->changes->sealing = content_shown_inode(n->content, ev->file.file);
	} else {
		return;
	}
	/* A database that returns to the tree's version reports a change, but commits nothing. */
	const bool found = content_database_any(n->databases) && !inode_none(n->changes->sealing) &&
			   !view_stat(n->view, n->changes->sealing, &a);

	n->changes->before = found ? a.version : (struct dot){0, 0};
}

/* Return whether the change only turns writes that were already visible here into a version. */
static bool commits_writes(struct node *n, const struct event *ev, const struct change *c)
{
	struct view_attr a;

	if (ev->kind != EV_SEALED && ev->kind != EV_RELEASE) /* an empty file is sealed at once */
		return false;
	if (c->kind == CHANGE_ENTRY || !inode_equal(c->inode, n->changes->sealing))
		return false;
	if (c->kind != CHANGE_DATA)
		return true; /* size and time were those of the writes */
	return (ev->kind == EV_RELEASE || n->changes->sealing_shown) &&
	       !view_stat(n->view, c->inode, &a) &&
	       dot_compare(a.version, n->changes->before) != 0 &&
	       log_is_own(n->log, a.version.inc, &n->config.device.pub);
}

static void note_quiet(struct node_changes *changes, struct inode_id inode)
{
	if (changes->quiet_count < QUIET_MAX)
		changes->quiet[changes->quiet_count] = inode;
	changes->quiet_count = MIN(changes->quiet_count + 1, QUIET_MAX + 1);
}

bool node_changes_take_quiet(struct node *n, struct change *ret)
{
	struct node_changes *changes = n->changes;

	if (!changes->quiet_count)
		return false;
	if (changes->quiet_count > QUIET_MAX) {
		*ret = (struct change){.kind = CHANGE_ALL};
		changes->quiet_count = 0;
		return true;
	}
	*ret = (struct change){.kind = CHANGE_DATA,
			       .inode = changes->quiet[--changes->quiet_count]};
	return true;
}

static enum err report_changes(struct node *n, const struct event *ev)
{
	enum err e = n->tree->changes.is_lost ? fail(ERR_NOMEM) : ERR_OK;

	for (uint32_t k = 0; k < n->tree->changes.count && !e; k++) {
		struct change c = n->tree->changes.at[k];
		bool news = true;
		if (c.kind == CHANGE_DATA) {
			follow_changed(n->content, &n->step, c.inode);
			e = content_changed(n->content, &n->step, c.inode, &news);
		}
		if (!news)
			note_quiet(n->changes, c.inode);
		if (e || !news)
			continue;
		c.cause = ev;
		c.commits_writes = commits_writes(n, ev, &c);
		struct action *a = step_act(&n->step, ACT_NOTIFY);
		if (a)
			a->notify = c;
	}
	tree_state_clear_changes(n->tree);
	return e;
}

static enum err end_step(struct node *n, const struct event *ev)
{
	enum err e = content_removed(n->content, &n->step);
	const enum err noted = node_git_note(n);

	if (!e)
		e = node_local_finish(n, ev);
	if (!e)
		e = report_changes(n, ev);
	if (!e)
		e = noted ? noted : node_git_repair(n, ev);
	return e ? e : report_changes(n, ev); /* those of the repair */
}

static void check(struct node *n)
{
	assert(!n->tree->changes.count && !n->tree->changes.is_lost); /* I1 */
}

const struct part node_changes_part = {
	PART_STATE(changes),
	.begin_step = begin_step,
	.end_step = end_step,
	.check = check,
};
