// SPDX-License-Identifier: MIT
/* plan_actions.c - see plan_actions.h */
#include "replica/plans/plan_actions.h"
#include "base/room.h"
#include "replica/claims.h"
#include <stdlib.h>

void plan_actions_reset(struct plan_actions *list)
{
	recreate_fini(&list->source);
	wr_fini(&list->data);
	free(list->at);
	free(list->entries);
	free(list->event_names);
	memset(list, 0, sizeof(*list));
}

/* ---- planning ---- */

struct plan_entry plan_actions_observe(struct node *n, const struct shown *entry)
{
	struct plan_entry seen = {
		.name = plan_name_of((struct bytes){entry->name, entry->name_len}),
		.inode = entry->id,
		.type = entry->type,
		.match = PLAN_MATCH_VERSION};
	struct view_attr attr;

	if (!view_stat(node_view(n), entry->id, &attr))
		seen.version = attr.version;
	/* A file that was just closed gets its version a moment later.  That is no new change. */
	if (node_is_written(n, entry->id))
		seen.match = PLAN_MATCH_OWN_WRITES;
	return seen;
}

void plan_actions_expect(struct plan_actions *list, struct plan_entry entry)
{
	struct plan_entry *entries =
		room_for_one(list->entries, list->entry_count, &list->entry_room, sizeof(entry));

	if (!entries) {
		list->error = fail(ERR_NOMEM);
		return;
	}
	list->entries = entries;
	entries[list->entry_count++] = entry;
}

static bool may_destroy(enum plan_kind kind)
{
	return kind == PLAN_PUT || kind == PLAN_WITHDRAW || kind == PLAN_REMOVE ||
	       kind == PLAN_KEEP;
}

static void assert_valid(const struct plan_actions *list, const struct plan_action *action)
{
	for (uint32_t k = 0; k < action->count && may_destroy(action->kind); k++) /* I1 */
		assert(list->entries[action->first + k].match <= PLAN_MATCH_OWN_WRITES);
	assert(action->count > 0 || !may_destroy(action->kind));
	assert(action->kind != PLAN_KEEP || action->keep.index < action->count);
	for (uint32_t k = 0; k < list->count; k++) /* I3: an executor has one open version */
		assert(action->kind != PLAN_FETCH || list->at[k].kind != PLAN_FETCH);
}

void plan_actions_add(struct plan_actions *list, struct plan_action action)
{
	if (list->error)
		return;
	struct plan_action *at = room_for_one(list->at, list->count, &list->room, sizeof(action));

	if (!at) {
		list->error = fail(ERR_NOMEM);
		return;
	}
	list->at = at;
	action.first = list->count ? at[list->count - 1].first + at[list->count - 1].count : 0;
	action.count = list->entry_count - action.first;
	assert_valid(list, &action);
	at[list->count++] = action;
}

void plan_actions_fetch(struct plan_actions *list, struct inode_id file, struct dot version)
{
	plan_actions_add(list, (struct plan_action){.kind = PLAN_FETCH,
						    .version = {.file = file, .dot = version}});
	/* The others may drop their copies, so these must outlive a power failure (I3). */
	plan_actions_add(list, (struct plan_action){.kind = PLAN_FLUSH});
}

void plan_actions_remove(struct plan_actions *list, struct node *n, const struct shown *entry)
{
	assert(!list->entry_count || inode_equal(list->dir, entry->at));

	list->dir = entry->at;
	plan_actions_expect(list, plan_actions_observe(n, entry));
	plan_actions_add(list, (struct plan_action){.kind = PLAN_REMOVE});
}

/* ---- checks ---- */

static enum err check_version(struct node *n, const struct plan_entry *expected)
{
	char author[MEMBER_NAME_MAX + 1];
	struct view_attr attr;

	if (expected->match == PLAN_MATCH_VERSION && node_is_written(n, expected->inode))
		return fail(ERR_STALE);
	const enum err e = view_stat(node_view(n), expected->inode, &attr);

	if (e)
		return e;
	if (dot_compare(attr.version, expected->version) == 0)
		return ERR_OK;
	if (expected->match == PLAN_MATCH_OWN_WRITES && node_author(n, attr.version.inc, author))
		return ERR_OK;
	return fail(ERR_STALE);
}

static enum err check_entry(struct node *n, struct inode_id dir, const struct plan_entry *expected)
{
	struct shown now;

	if (expected->match == PLAN_MATCH_ANYTHING)
		return ERR_OK;
	const enum err e = view_lookup(node_view(n), dir, plan_name_bytes(&expected->name), &now);

	if (e && e != ERR_NOENT && e != ERR_NOTDIR)
		return e;
	if (inode_none(expected->inode))
		return e ? ERR_OK : fail(ERR_EXIST);
	if (e || !inode_equal(now.id, expected->inode))
		return fail(ERR_STALE);
	return expected->match == PLAN_MATCH_INODE ? ERR_OK : check_version(n, expected);
}

static enum err check_put(struct plan_actions *list, struct node *n)
{
	const struct place at = plan_actions_place(list);
	struct shown now;

	/* Another device may have made the same restore meanwhile. */
	if (!view_lookup(node_view(n), at.parent, at.name, &now) && !node_is_written(n, now.id) &&
	    recreate_is_same(node_view(n), &now, &list->source.what)) {
		list->inode = now.id;
		list->is_unchanged = true;
		return ERR_CANCELED;
	}
	if (claims_protect(n, at))
		return fail(ERR_REFUSED);
	return ERR_OK;
}

/* Return true if an action removes the entry that has this index among its own. */
static bool removes_entry(const struct plan_action *action, uint32_t index)
{
	if (action->kind == PLAN_KEEP)
		return index != action->keep.index;
	return action->kind == PLAN_REMOVE;
}

/* Refuse an action that would remove a file that a program has open for writing (I4). */
static enum err check_writers(struct plan_actions *list, const struct plan_action *action,
			      struct node *n)
{
	for (uint32_t k = 0; k < action->count; k++) {
		const struct inode_id file = list->entries[action->first + k].inode;

		if (removes_entry(action, k) && node_is_open_for_writing(n, file)) {
			list->open_file = file;
			return fail(ERR_BUSY);
		}
	}
	return ERR_OK;
}

/* ---- events ---- */

static enum err write_settle(struct plan_actions *list, const struct plan_action *action,
			     struct event *ev)
{
	const bool keeps_one = action->kind == PLAN_KEEP;

	assert(action->count > 0);
	free(list->event_names);
	list->event_names = calloc(action->count, sizeof(*list->event_names));
	if (!list->event_names)
		return fail(ERR_NOMEM);
	for (uint32_t k = 0; k < action->count; k++)
		list->event_names[k] = plan_name_bytes(&list->entries[action->first + k].name);
	*ev = (struct event){.kind = EV_SETTLE,
			     .settle = {.dir = list->dir,
					.file = plan_name_bytes(&list->name),
					.names = list->event_names,
					.count = action->count,
					.keep = keeps_one ? (int32_t)action->keep.index : -1,
					.take_name = keeps_one && action->keep.takes_name,
					.base = keeps_one && action->keep.takes_source
							? &list->source.what
							: NULL}};
	return ERR_OK;
}

static enum err write_confirmation(struct plan_actions *list, struct view *v, struct event *ev)
{
	const struct place at = plan_actions_place(list);
	struct record *r = &list->event_record;
	struct shown entry;
	struct stamp born;
	enum err e = view_lookup(v, at.parent, at.name, &entry);

	if (e)
		return e;
	e = view_born(v, entry.id, &born);
	if (e)
		return e;
	*r = (struct record){.kind = REC_LINK, .inode = entry.id};
	r->link.name = entry.type == TYPE_DIR ? (struct name_id){born.t, born.inc, 0} : entry.n;
	r->link.has_place = true;
	r->link.place = at;
	r->link.has_prev = entry.type == TYPE_DIR;
	r->link.prev = at;
	ev->kind = EV_REDO;
	ev->record = r;
	return ERR_OK;
}

/* Write the event of an action on one entry. */
static void write_entry_event(const struct plan_actions *list, const struct plan_action *action,
			      struct event *ev)
{
	const struct place at = plan_actions_place(list);

	assert(action->count == 1);
	if (action->kind == PLAN_REMOVE) {
		ev->kind = list->entries[action->first].type == TYPE_DIR ? EV_RMDIR : EV_UNLINK;
		ev->name.dir = at.parent;
		ev->name.name = at.name;
		return;
	}
	if (action->kind == PLAN_RENAME) {
		ev->kind = EV_RENAME;
		ev->rename.from_dir = ev->rename.to_dir = at.parent;
		ev->rename.from = at.name;
		ev->rename.to = plan_name_bytes(&list->name);
		ev->rename.flags = LOCAL_NOREPLACE; /* A new file may have taken the name. */
		return;
	}
	ev->kind = EV_RESTORE;
	ev->by_daemon = action->kind == PLAN_WITHDRAW;
	ev->restore.dir = at.parent;
	ev->restore.name = at.name;
	ev->restore.what = action->kind == PLAN_WITHDRAW ? (struct make){.keeps_current = true}
							 : list->source.what;
}

/* Write the event of an action on the list's inode. */
static void write_attribute_event(const struct plan_actions *list, const struct plan_action *action,
				  struct event *ev)
{
	assert(!inode_none(list->inode));
	if (action->kind == PLAN_SET_XATTR) {
		ev->kind = EV_XATTR;
		ev->xattr.inode = list->inode;
		ev->xattr.key = action->xattr.key;
		ev->xattr.value = action->xattr.value;
		return;
	}
	ev->kind = EV_SETATTR;
	ev->setattr.inode = list->inode;
	ev->setattr.set_mode = action->kind == PLAN_SET_MODE;
	ev->setattr.set_mtime = action->kind == PLAN_SET_MTIME;
	if (ev->setattr.set_mode)
		ev->setattr.mode = action->mode;
	else
		ev->setattr.mtime_ns = action->mtime_ns;
}

static enum err write_event(struct plan_actions *list, const struct plan_action *action,
			    struct view *v, struct event *ev)
{
	switch (action->kind) {
	case PLAN_PUT:
	case PLAN_WITHDRAW:
	case PLAN_REMOVE:
	case PLAN_RENAME:
		write_entry_event(list, action, ev);
		return ERR_OK;
	case PLAN_KEEP:
	case PLAN_ACCEPT:
		return write_settle(list, action, ev);
	case PLAN_CONFIRM:
		return write_confirmation(list, v, ev);
	case PLAN_SET_MODE:
	case PLAN_SET_MTIME:
	case PLAN_SET_XATTR:
		write_attribute_event(list, action, ev);
		return ERR_OK;
	case PLAN_FETCH:
	case PLAN_FLUSH:
	case PLAN_READ:
	case PLAN_SAVE:
		break;
	}
	assert(!"the executor does this action itself");
	return fail(ERR_INVAL);
}

/* ---- executing ---- */

const struct plan_action *plan_actions_next(const struct plan_actions *list)
{
	if (list->error) /* I2 */
		return NULL;
	return list->next < list->count ? &list->at[list->next] : NULL;
}

struct place plan_actions_place(const struct plan_actions *list)
{
	const struct plan_action *action = plan_actions_next(list);

	assert(action && action->count > 0);
	return (struct place){list->dir, plan_name_bytes(&list->entries[action->first].name)};
}

enum err plan_actions_prepare(struct plan_actions *list, struct node *n, struct event *ret)
{
	const struct plan_action *action = plan_actions_next(list);

	assert(action);
	memset(ret, 0, sizeof(*ret));
	ret->kind = EV_TICK; /* It owns nothing, so a refused event can be dropped. */
	ret->by_daemon = true;
	enum err e = action->kind == PLAN_PUT ? check_put(list, n) : ERR_OK;

	for (uint32_t k = 0; k < action->count && !e; k++) /* I1 */
		e = check_entry(n, list->dir, &list->entries[action->first + k]);
	if (e)
		return e;
	e = check_writers(list, action, n);
	return e ? e : write_event(list, action, node_view(n), ret);
}

void plan_actions_complete(struct plan_actions *list, const struct event *ev, enum err e)
{
	const struct plan_action *action = plan_actions_next(list);

	assert(action);
	if (list->is_unchanged) { /* The later actions were for a new entry. */
		list->next = list->count;
		return;
	}
	if (e == ERR_NOENT && action->kind == PLAN_FETCH) /* The version has expired. */
		e = ERR_NODATA;
	if (e) {
		list->error = e;
		return;
	}
	if (action->kind == PLAN_PUT)
		list->inode = ev->restore.inode;
	list->next++;
}
