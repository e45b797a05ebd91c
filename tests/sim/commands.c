// SPDX-License-Identifier: MIT
/*
 * commands.c - users run "peerfs restore" and "peerfs resolve", with the replica's own plans
 *
 * This is an executor like src/daemon/rpc/history/plan_runner.c.  A slow command pauses before its
 * actions, so that other users, other devices and power failures come between any two of them.
 * Besides the oracles that judge every step, two rules are checked here:
 *
 * C1  A step replaces or removes only what the tree showed when its actions were planned.  If a
 *     file had uncommitted writes then, a later version of this device also counts.
 * C2  A version that was fetched is durable on this device before it becomes current.
 */
#include "commands.h"
#include "blocks.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "needed.h"
#include "replica/plans/resolve_plan.h"
#include "replica/plans/restore_plan.h"
#include "replica/plans/side_plan.h"
#include "replica/plans/unreadable_plan.h"
#include "returning.h"
#include "simfile.h"
#include "simnode.h"
#include "users.h"
#include <stdlib.h>

#define WAITS_MAX 5 /* for blocks, or for a file that is being written */

enum command_kind { COMMAND_RESTORE, COMMAND_UNREADABLE, COMMAND_RESOLVE, COMMAND_WHOLE };

struct user_command {
	struct user_command *next;
	uint64_t number;
	enum command_kind kind;
	char name[NAME_BYTES_MAX + 1]; /* that it is about */
	char keep[NAME_BYTES_MAX + 1];
	bool is_slow, has_paused; /* before the next action */
	bool has_ended; /* only the release is left */
	uint32_t waits;
	struct event load; /* its file is the open version, or 0 */
	struct tree *seen; /* when the actions were planned */
	struct wr written; /* the struct inode_id of each file that had uncommitted writes then */
	struct version_choice choice;
	struct conflict_set set;
	union {
		struct staged_plan staged;
		struct restore_plan restore;
		struct unreadable_plan unreadable;
		struct resolve_plan resolve;
		struct side_plan side;
	};
};

static struct user_command *command_new(struct simnode *n, enum command_kind kind,
					struct bytes name)
{
	struct user_command *c = calloc(1, sizeof(*c));

	assert(c && name.len < sizeof(c->name));
	c->next = n->commands;
	c->number = ++n->w->tags;
	c->kind = kind;
	memcpy(c->name, name.at, name.len);
	return n->commands = c;
}

static void command_free(struct simnode *n, struct user_command *c)
{
	struct user_command **link = &n->commands;

	while (*link != c)
		link = &(*link)->next;
	*link = c->next;
	if (c->kind == COMMAND_RESTORE)
		restore_plan_fini(&c->restore);
	else if (c->kind == COMMAND_UNREADABLE)
		unreadable_plan_fini(&c->unreadable);
	else if (c->kind == COMMAND_RESOLVE)
		resolve_plan_fini(&c->resolve);
	else
		side_plan_fini(&c->side);
	version_choice_fini(&c->choice);
	conflict_set_fini(&c->set);
	tree_drop(c->seen);
	wr_fini(&c->written);
	free(c);
}

void commands_forget(struct simnode *n)
{
	while (n->commands)
		command_free(n, n->commands);
}

/* ---- the rules ---- */

static const struct leaf *find_seen(const struct user_command *c, struct inode_id dir,
				    struct bytes name)
{
	for (const struct leaf *l = c->seen->at; l < c->seen->at + c->seen->count; l++)
		if (inode_equal(l->s.at, dir) &&
		    bytes_equal((struct bytes){l->s.name, l->s.name_len}, name))
			return l;
	return NULL;
}

static bool was_written(const struct user_command *c, struct inode_id file)
{
	for (size_t off = 0; off < c->written.len; off += sizeof(file))
		if (memcmp(c->written.at + off, &file, sizeof(file)) == 0)
			return true;
	return false;
}

static void check_replaced(struct simnode *n, const struct user_command *c, struct inode_id dir,
			   struct bytes name)
{
	const struct leaf *seen = find_seen(c, dir, name);
	char author[MEMBER_NAME_MAX + 1];
	struct view_attr attr;
	struct shown now;

	if (view_lookup(node_view(n->node), dir, name, &now) ||
	    view_stat(node_view(n->node), now.id, &attr))
		return;
	if (seen && inode_equal(seen->s.id, now.id) &&
	    (bytes_equal(attr.content, (struct bytes){seen->content, seen->content_len}) ||
	     (was_written(c, now.id) && node_author(n->node, attr.version.inc, author))))
		return;
	world_fail(n->w, "node %u: a command replaces %.*s, which has changed since it was planned",
		   n->no, (int)name.len, (const char *)name.at); /* C1 */
}

static void check_durable(struct simnode *n, struct bytes manifest)
{
	const struct block_list *blocks = blocks_of(n->w, manifest);

	for (uint32_t k = 0; k < blocks->count; k++)
		if (!blocks_is_durable_on(n, blocks->at[k])) /* C2 */
			world_fail(n->w, "node %u: restores a version that it has not flushed",
				   n->no);
}

static void before_step(struct simnode *n, const struct user_command *c, const struct event *ev)
{
	simfile_removed(n);
	if (ev->kind == EV_UNLINK || ev->kind == EV_RMDIR)
		check_replaced(n, c, ev->name.dir, ev->name.name);
	if (ev->kind == EV_RENAME && !(ev->rename.flags & LOCAL_NOREPLACE))
		check_replaced(n, c, ev->rename.to_dir, ev->rename.to);
	for (uint32_t k = 0; ev->kind == EV_SETTLE && ev->settle.keep >= 0 && k < ev->settle.count;
	     k++)
		check_replaced(n, c, ev->settle.dir, ev->settle.names[k]);
	if (ev->kind != EV_RESTORE)
		return;
	check_replaced(n, c, ev->restore.dir, ev->restore.name);
	returning_restores(n, (struct place){ev->restore.dir, ev->restore.name});
	if (c->load.load.file)
		check_durable(n, ev->restore.what.content);
}

/* ---- the executor; ERR_AGAIN asks for a wait ---- */

static enum err fetch(struct simnode *n, struct user_command *c, const struct plan_action *action)
{
	struct event open = {
		.kind = EV_OPEN,
		.open = {.inode = action->version.file, .version = action->version.dot}};
	enum err e = c->load.load.file ? ERR_OK : simnode_step(n, &open);

	if (e)
		return e;
	if (!c->load.load.file)
		c->load = (struct event){.kind = EV_LOAD, .load.file = open.open.file};
	do
		e = simnode_step(n, &c->load);
	while (e == ERR_BUSY);
	return e;
}

static enum err save(struct simnode *n, struct plan_actions *list, const struct plan_action *action)
{
	const struct place at = plan_actions_place(list);
	struct event make = {.kind = EV_MAKE,
			     .by_daemon = true,
			     .make = {at.parent, at.name, {TYPE_FILE, action->save.mode}}};

	if (inode_none(list->inode)) {
		const enum err e = simnode_step(n, &make);

		if (e)
			return e;
		list->inode = make.make.inode;
		simfile_put(n, list->inode, action->save.data);
	}
	return node_is_written(n->node, list->inode) ? ERR_AGAIN : ERR_OK;
}

static enum err step(struct simnode *n, struct user_command *c, struct event *ev)
{
	enum err e = plan_actions_prepare(&c->staged.actions, n->node, ev);

	if (e)
		return e;
	before_step(n, c, ev);
	const struct make *what = ev->kind == EV_RESTORE  ? &ev->restore.what
				  : ev->kind == EV_SETTLE ? ev->settle.base
							  : NULL;

	e = simnode_step(n, ev);
	if (!e && what && what->content.len)
		needed_sealed(n, what->content);
	return e;
}

/* Returns false if the action has to wait. */
static bool run_action(struct simnode *n, struct user_command *c, const struct plan_action *action)
{
	struct event ev = {0};
	enum err e = ERR_OK;

	if (action->kind == PLAN_FETCH)
		e = fetch(n, c, action);
	else if (action->kind == PLAN_FLUSH)
		simdisk_sync_packs(&n->disk);
	else if (action->kind == PLAN_READ) /* A plan may do without packed-refs. */
		e = ERR_UNREACHABLE;
	else if (action->kind == PLAN_SAVE)
		e = save(n, &c->staged.actions, action);
	else
		e = step(n, c, &ev);
	if (e == ERR_AGAIN && ++c->waits < WAITS_MAX)
		return false;
	if (e == ERR_AGAIN)
		e = action->kind == PLAN_FETCH ? ERR_UNREACHABLE : ERR_BUSY;
	world_say(n->w, "node %u: command %llu, action %d: %s", n->no,
		  (unsigned long long)c->number, (int)action->kind, err_text(e));
	if (e == ERR_IO || e == ERR_NOMEM || e == ERR_MALFORMED)
		world_fail(n->w, "node %u: an action of a command says %s", n->no, err_text(e));
	c->waits = 0;
	plan_actions_complete(&c->staged.actions, &ev, e);
	return true;
}

/* Close the fetched version.  Returns false if that has to wait for disk space. */
static bool release(struct simnode *n, struct user_command *c)
{
	struct event ev = {.kind = EV_RELEASE, .file.file = c->load.load.file};

	if (ev.file.file && simnode_step(n, &ev) == ERR_NOSPC)
		return false;
	c->load.load.file = 0;
	return true;
}

static void advance(struct simnode *n, struct user_command *c)
{
	char why[512];

	tree_drop(c->seen);
	c->seen = tree_of(n, why, sizeof(why));
	if (!c->seen)
		world_fail(n->w, "node %u: %s", n->no, why);
	wr_reset(&c->written);
	for (uint32_t k = 0; c->seen && k < c->seen->count; k++)
		if (node_is_written(n->node, c->seen->at[k].s.id))
			wr_raw(&c->written, &c->seen->at[k].s.id, sizeof(struct inode_id));
	c->has_ended = !staged_plan_advance(&c->staged, &(struct plan_context){.node = n->node});
}

/* Let a program on any device write the file that an action is about. */
static void write_as_rival(struct world *w, struct place at)
{
	struct simnode *n = &w->nodes[world_below(w, w->count)];
	struct shown file;

	if (!n->node || n->stopping || n->dying || n->liar || n->role == ROLE_HELPER)
		return;
	if (!node_is_member(n->node) ||
	    view_lookup(node_view(n->node), at.parent, at.name, &file) || file.type != TYPE_FILE)
		return;
	world_say(w, "node %u: write %s during a command", n->no, (const char *)file.name);
	simfile_prune(n);
	simfile_write(n, file.id);
}

/* Run a command until it ends or waits.  Returns the time of the wait, or 0. */
static uint64_t run_until_wait(struct simnode *n, struct user_command *c)
{
	struct world *w = n->w;

	c->has_ended |= w->quiet || n->stopping;
	while (!w->failed && !n->dying) {
		const struct plan_action *action =
			c->has_ended ? NULL : plan_actions_next(&c->staged.actions);

		if (!action && !release(n, c))
			return 1 + world_about(w, SIM_SECOND / 2);
		if (c->has_ended)
			break;
		if (!action) {
			advance(n, c);
		} else if (c->is_slow && !c->has_paused) {
			c->has_paused = true;
			if (action->count && world_chance(w, 3))
				write_as_rival(w, plan_actions_place(&c->staged.actions));
			return 1 + world_about(w, SIM_SECOND / 4);
		} else if (run_action(n, c, action)) {
			c->has_paused = false;
		} else {
			return 1 + world_about(w, SIM_SECOND / 2);
		}
	}
	return 0;
}

static void run(struct simnode *n, struct user_command *c)
{
	const uint64_t wait = run_until_wait(n, c);

	if (wait)
		world_timer_of(n, TIMER_COMMAND, wait)->a = c->number;
	else
		command_free(n, c);
}

static void start(struct simnode *n, struct user_command *c)
{
	static const char *const names[] = {[COMMAND_RESTORE] = "restore",
					    [COMMAND_UNREADABLE] = "restore --unreadable",
					    [COMMAND_RESOLVE] = "resolve",
					    [COMMAND_WHOLE] = "resolve --whole"};

	c->is_slow = n->w->p->races && world_chance(n->w, 2);
	world_say(n->w, "node %u: command %llu: %s %s %s", n->no, (unsigned long long)c->number,
		  names[c->kind], c->name, c->keep);
	run(n, c);
}

void commands_continue(struct simnode *n, const struct timer *t)
{
	struct user_command *c = n->commands;
	struct world *w = n->w;

	if (w->p->races && !w->healed && plan_has(w->p, ITEM_POWER, ITEM_POWER) &&
	    world_chance(w, 8)) {
		simnode_end(n, SIMNODE_POWER);
		(void)world_timer_of(n, TIMER_START, world_about(w, SIM_SECOND));
		return;
	}
	while (c->number != t->a)
		c = c->next;
	run(n, c);
}

/* ---- peerfs restore ---- */

/* Restore a version, or else what the name means at a moment, which may be 0. */
static void restore(struct simnode *n, struct bytes name, const struct past_version *version,
		    uint64_t at)
{
	struct user_command *c = command_new(n, COMMAND_RESTORE, name);
	const struct version_query query = {c->name, at, .may_go_back = past_is_time(at)};
	struct view *v = node_view(n->node);
	const enum version_verdict verdict =
		version ? version_choice_by_id(v, version->inode, version->dot, &c->choice)
			: version_choice_by_path(&(struct plan_context){.node = n->node}, &query,
						 &c->choice);

	if (verdict || restore_plan_begin(&c->restore, v,
					  &(struct restore_request){&c->choice, .path = c->name}))
		command_free(n, c);
	else
		start(n, c);
}

static void restore_unreadable(struct simnode *n, struct bytes name)
{
	struct shown file;

	if (view_lookup(node_view(n->node), INODE_ROOT, name, &file) || file.type != TYPE_FILE)
		return;
	struct user_command *c = command_new(n, COMMAND_UNREADABLE, name);

	unreadable_plan_begin(&c->unreadable, file.id);
	start(n, c);
}

static void restore_somehow(struct simnode *n, struct bytes name,
			    const struct past_version *version)
{
	const uint64_t way = n->w->p->races ? world_below(n->w, 8) : 0;

	if (way < 4)
		restore(n, name, version, 0);
	else if (way == 4)
		restore_unreadable(n, name);
	else if (way == 5) /* Another name may have had a directory. */
		restore(n, users_any_name(n->w), NULL, 0);
	else
		restore(n, way == 6 ? name : users_any_name(n->w), NULL,
			hlc_last_of_ms(version->written_ms));
}

void commands_restore(struct simnode *n)
{
	struct past_versions versions = {0};
	struct bytes name = {NULL, 0};
	struct past_dir root;

	past_root(&root);
	for (uint32_t k = 0; k < 8 && !versions.count; k++) {
		name = users_any_name(n->w);
		if (past_versions(node_view(n->node), &root, name, &versions) || !versions.count)
			past_versions_fini(&versions);
	}
	if (versions.count)
		restore_somehow(n, name, &versions.at[world_below(n->w, versions.count)]);
	past_versions_fini(&versions);
}

/* ---- peerfs resolve ---- */

static void resolve_whole(struct simnode *n, const struct shown *entry)
{
	struct user_command *c =
		command_new(n, COMMAND_WHOLE, (struct bytes){entry->name, entry->name_len});

	(void)snprintf(c->keep, sizeof(c->keep), "%s", world_chance(n->w, 2) ? "mine" : "theirs");
	side_plan_begin(&c->side, &(struct side_request){.dir = entry->at,
							 .keep = c->keep,
							 .may_undo_later = world_chance(n->w, 2)});
	start(n, c);
}

static void draw_keep(struct world *w, struct user_command *c, const struct listed_conflict *listed)
{
	static const char *const words[] = {"both", "both", "both", "mine", "theirs", "base"};
	const uint64_t k = world_below(w, ARRAY_LEN(words) + 2);
	const struct bytes keep = k < ARRAY_LEN(words)    ? bytes_text(words[k])
				  : k == ARRAY_LEN(words) ? plan_name_bytes(&listed->name)
							  : bytes_text(c->name);

	memcpy(c->keep, keep.at, keep.len);
}

/* This takes over the set. */
static void resolve_group(struct simnode *n, struct conflict_set set, uint32_t index)
{
	struct listed_conflict *listed = &set.at[index];
	struct user_command *c = command_new(
		n, COMMAND_RESOLVE, (struct bytes){listed->entry.name, listed->entry.name_len});
	struct resolve_request request = {.set = &c->set};
	uint64_t cursor = 0;

	c->set = set;
	draw_keep(n->w, c, listed);
	request.keep = keep_option_parse(c->keep);
	for (uint32_t k = 0; k < set.count; k++)
		set.at[k].is_selected = true;
	while (conflict_set_next_group(&set, &cursor, &request.group))
		if (index >= request.group.first &&
		    index - request.group.first < request.group.count)
			break;
	if (resolve_plan_begin(&c->resolve, n->node, &request))
		start(n, c);
	else
		command_free(n, c);
}

void commands_resolve(struct simnode *n)
{
	struct conflict_set set = {0};
	const enum err e = conflict_set_load(&set, &(struct plan_context){.node = n->node});

	if (e)
		world_fail(n->w, "node %u: cannot list the conflicts: %s", n->no, err_text(e));
	if (e || !set.count) {
		conflict_set_fini(&set);
		return;
	}
	const uint32_t index = (uint32_t)world_below(n->w, set.count);

	if (!n->w->p->races || !world_chance(n->w, 6)) {
		resolve_group(n, set, index);
		return;
	}
	resolve_whole(n, &set.at[index].entry);
	conflict_set_fini(&set);
}
