/* SPDX-License-Identifier: MIT */
/* planfix.h - execute the plans of src/replica/plans on a side of a pair.  Include cmocka first. */
#ifndef PLANFIX_H
#define PLANFIX_H

#include "base/cleanup.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "pair_steps.h"
#include "replica/claims.h"
#include "replica/plans/past_path.h"
#include "replica/plans/staged_plan.h"

#define PLANFIX_SECOND UINT64_C(1000000)

static inline struct plan_context planfix_context(struct side *s)
{
	return (struct plan_context){.node = s->node};
}

/* ---- the executor ---- */

static inline enum err planfix_open(struct side *s, const struct plan_action *action, uint64_t *ret)
{
	struct event open = {
		.kind = EV_OPEN,
		.open = {.inode = action->version.file, .version = action->version.dot}};
	const enum err e = pair_step(s, &open);

	*ret = open.open.file;
	return e;
}

static inline enum err planfix_fetch(struct side *s, const struct plan_action *action)
{
	struct event load = {.kind = EV_LOAD};
	enum err e = planfix_open(s, action, &load.load.file);

	if (e)
		return e;
	e = ERR_AGAIN;
	for (int tries = 0; tries < 20 && (e == ERR_AGAIN || e == ERR_BUSY); tries++) {
		e = pair_step(s, &load);
		if (e == ERR_AGAIN)
			pair_run(s->pair);
	}
	assert_int_equal(pair_close(s, load.load.file, false), ERR_OK);
	return e == ERR_AGAIN ? ERR_UNREACHABLE : e;
}

static inline enum err planfix_read(struct side *s, struct plan_actions *list)
{
	uint64_t file;
	enum err e = planfix_open(s, plan_actions_next(list), &file);

	if (e)
		return e;
	e = pair_read(s, file, 0, PAIR_CHUNK, 1, &list->data);
	assert_int_equal(pair_close(s, file, false), ERR_OK);
	return e;
}

static inline enum err planfix_create(struct side *s, struct place at, struct bytes data,
				      struct inode_id *ret)
{
	struct event make = {
		.kind = EV_MAKE,
		.make = {at.parent, at.name, {TYPE_FILE, 0644}, .open = true, .write = true}};
	const enum err e = pair_step(s, &make);

	if (e)
		return e;
	*ret = make.make.inode;
	assert_int_equal(pair_write(s, make.make.file, 0, data), ERR_OK);
	return pair_close(s, make.make.file, true);
}

/* Run the next action of a list, which must be of the given kind. */
static inline void planfix_act(struct side *s, struct plan_actions *list, enum plan_kind kind)
{
	const struct plan_action *action = plan_actions_next(list);
	struct event ev = {0};
	enum err e = ERR_OK;

	assert_non_null(action);
	assert_int_equal(action->kind, kind);
	if (kind == PLAN_FETCH) {
		e = planfix_fetch(s, action);
	} else if (kind == PLAN_READ) {
		e = planfix_read(s, list);
	} else if (kind == PLAN_SAVE) {
		e = planfix_create(s, plan_actions_place(list), action->save.data, &list->inode);
	} else if (kind != PLAN_FLUSH) {
		e = plan_actions_prepare(list, s->node, &ev);
		e = e ? e : pair_step(s, &ev);
	}
	plan_actions_complete(list, &ev, e);
}

/* Run a plan until an action of a kind is next.  Returns false if the plan ends first. */
static inline bool planfix_run_to(struct side *s, struct staged_plan *plan, enum plan_kind kind)
{
	const struct plan_context cx = planfix_context(s);

	do {
		for (const struct plan_action *next; (next = plan_actions_next(&plan->actions));) {
			if (next->kind == kind)
				return true;
			planfix_act(s, &plan->actions, next->kind);
		}
	} while (staged_plan_advance(plan, &cx));
	return false;
}

static inline void planfix_run(struct side *s, struct staged_plan *plan)
{
	assert_false(planfix_run_to(s, plan, 0));
}

/* ---- what users do, by path; each change comes two seconds after the previous one ---- */

static inline struct shown planfix_find(struct side *s, const char *path)
{
	struct shown entry;

	assert_int_equal(past_path_lookup(node_view(s->node), path, &entry), ERR_OK);
	return entry;
}

static inline bool planfix_exists(struct side *s, const char *path)
{
	struct shown entry;

	return !past_path_lookup(node_view(s->node), path, &entry);
}

static inline struct place planfix_place(struct side *s, const char *path)
{
	struct past_dir dir;
	struct bytes name;

	assert_int_equal(past_path_parent(node_view(s->node), path, &dir, &name), ERR_OK);
	return (struct place){dir.at[0], name};
}

static inline void planfix_mkdir(struct side *s, const char *path)
{
	const struct place at = planfix_place(s, path);
	struct event make = {.kind = EV_MAKE, .make = {at.parent, at.name, {TYPE_DIR, 0755}}};

	assert_int_equal(pair_step(s, &make), ERR_OK);
}

/* Replace the contents of a file, and return it, still open for writing. */
static inline uint64_t planfix_begin_save(struct side *s, const char *path, const char *text)
{
	const uint64_t file = pair_open(s, planfix_find(s, path).id, true);

	assert_int_equal(pair_truncate(s, file, 0), ERR_OK);
	assert_int_equal(pair_write(s, file, 0, bytes_text(text)), ERR_OK);
	return file;
}

static inline void planfix_save(struct side *s, const char *path, const char *text)
{
	struct inode_id made;

	pair_wait(s->pair, 2 * PLANFIX_SECOND);
	if (planfix_exists(s, path))
		assert_int_equal(pair_close(s, planfix_begin_save(s, path, text), true), ERR_OK);
	else
		assert_int_equal(planfix_create(s, planfix_place(s, path), bytes_text(text), &made),
				 ERR_OK);
}

/* Remove an entry at once. */
static inline void planfix_remove(struct side *s, const char *path)
{
	const struct shown entry = planfix_find(s, path);
	struct event removal = {.kind = entry.type == TYPE_DIR ? EV_RMDIR : EV_UNLINK,
				.name = {entry.at, {entry.name, entry.name_len}}};

	assert_int_equal(pair_step(s, &removal), ERR_OK);
}

/* Claim a name in the root. */
static inline void planfix_claim(struct side *s, const char *name)
{
	struct claim claim = {
		.device = s->config.device.pub, .id = 1, .is_held = true, .dir = INODE_ROOT};
	char key[CLAIMS_KEY_MAX];
	auto_wr value = {0};

	memcpy(claim.path, name, strlen(name));
	claims_key(&claim, NULL, key);
	claims_encode(&claim, NULL, &value);
	struct event set = {.kind = EV_XATTR,
			    .by_daemon = true,
			    .xattr = {INODE_ROOT, bytes_text(key), wr_view(&value)}};

	assert_int_equal(pair_step(s, &set), ERR_OK);
}

/* Link the two sides if they are apart, and deliver all changes. */
static inline void planfix_meet(struct pair *p)
{
	if (!p->session)
		pair_link(p);
	pair_steps_pass(p, 3);
	pair_same(p);
}

/* Expect a file of at most 1 KiB. */
static inline void planfix_expect(struct side *s, const char *path, const char *text)
{
	struct manifest contents;
	struct view_attr attr;

	assert_int_equal(view_stat(node_view(s->node), planfix_find(s, path).id, &attr), ERR_OK);
	assert_int_equal(manifest_decode(attr.content, &contents), ERR_OK);
	assert_int_equal(contents.data.len, strlen(text));
	assert_memory_equal(contents.data.at, text, contents.data.len);
}

#endif
