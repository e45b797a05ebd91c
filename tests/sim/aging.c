// SPDX-License-Identifier: MIT
/*
 * aging.c - what happens only in worlds that collect: see aging.h
 *
 * needed.c checks that collection removes nothing too early.  This file drives it, and checks at
 * the end that it removes everything in time.
 */
#include "aging.h"
#include "base/duration.h"
#include "blocks.h"
#include "commands.h"
#include "helping.h"
#include "needed.h"
#include "oracle.h"
#include "replica/node_impl.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/transfer/mapping.h"
#include "simfile.h"
#include "simnode.h"
#include "timing.h"
#include "users.h"

static bool is_ready(const struct simnode *n)
{
	return n->node && !n->dying && !n->stopping && node_is_member(n->node);
}

/* ---- peerfs gc ---- */

static void collect(struct simnode *n)
{
	static const int64_t older_than_ms[] = {-1, -1, -1, -1, 0, 0, DAY_MS / 24, DAY_MS};
	struct world *w = n->w;
	struct event ev = {.kind = EV_COLLECT};
	struct collect_request *request = &ev.collect.request;

	if (n->collecting.ticket)
		return;
	if (n->role == ROLE_HELPER || world_chance(w, 4)) {
		(void)simnode_step(n, &(struct event){.kind = EV_COLLECT_HELPERS});
		return;
	}
	request->older_than_ms = older_than_ms[world_below(w, ARRAY_LEN(older_than_ms))];
	request->trust_clock = !world_chance(w, 4);
	request->force = request->older_than_ms >= 0 && request->trust_clock;
	request->dry_run = world_chance(w, 8);
	const struct collect_request asked = *request;
	const enum err e = simnode_step(n, &ev);

	world_say(w, "node %u: gc%s, older than %lld ms%s: %s", n->no,
		  asked.dry_run ? " (dry run)" : "", (long long)asked.older_than_ms,
		  asked.trust_clock ? " by its own clock" : "", err_text(e));
	if (e && e != ERR_BUSY && e != ERR_NOTSUP)
		world_fail(w, "node %u: gc says %s", n->no, err_text(e));
	if (e || asked.dry_run)
		return;
	n->collecting = (struct collecting){
		.ticket = ev.collect.ticket,
		.keep_ms = asked.older_than_ms < 0 ? n->config.keep_ms : asked.older_than_ms,
		.trusts_clock = asked.trust_clock};
}

void aging_step(struct simnode *n)
{
	if (!n->collecting.ticket)
		return;
	needed_collects(n, n->collecting.keep_ms, n->collecting.trusts_clock);
	if (node_collect_done(n->node, n->collecting.ticket))
		n->collecting.ticket = 0;
}

void aging_item(struct simnode *n, const struct item *item)
{
	if (item->kind == ITEM_SKIP)
		world_skip(n->w, item->len);
	else if (item->kind == ITEM_HOLD)
		users_act(n, ITEM_HOLD);
	else if (item->kind == ITEM_EDIT_HELD && is_ready(n))
		simfile_edit_held(n);
	else if (item->kind == ITEM_COLLECT && is_ready(n))
		collect(n);
	else if (item->kind == ITEM_UNDO && is_ready(n))
		commands_restore(n);
}

/* ---- the end ---- */

void aging_pass_retention(struct world *w, uint32_t round)
{
	const int64_t ms =
		round ? TIMING_KEEP_MS + DAY_MS : needed_shortest_retention_ms(w) / 8 * 7;

	/* A device may keep an old version until it has the current one, so its user gets that. */
	for (struct simnode *n = w->nodes; round == 2 && n < w->nodes + w->count; n++)
		if (is_ready(n) && world_counts(w, n->no))
			(void)simnode_step(
				n, &(struct event){.kind = EV_PIN,
						   .hold = {INODE_ROOT, true, .copies = 0}});
	world_skip(w, 1000 * (uint64_t)ms);
}

static void mark_live(struct world *w, struct bytes manifest)
{
	const struct block_list *list = blocks_of(w, manifest);

	for (uint32_t k = 0; k < list->count; k++)
		list->at[k]->live = true;
}

static void mark_base(void *arg, const struct conflict *c, const struct past_version *base)
{
	(void)c;
	mark_live(arg, past_bytes(base));
}

/* Return true if no member has one of the blocks of a version. */
static bool is_unreadable(struct simnode *n, struct bytes manifest)
{
	const struct block_list *list = blocks_of(n->w, manifest);

	for (uint32_t k = 0; k < list->count; k++)
		if (mapping_has(n->node->kv, &list->at[k]->name) &&
		    !blocks_has_copy(n, list->at[k]))
			return true;
	return false;
}

/* Mark the versions that precede a timestamp, in the history and in the files without a name. */
static void mark_earlier_versions(struct simnode *n, uint64_t t)
{
	struct view *v = node_view(n->node);
	struct rkey at = {0};
	auto_past version = {0};
	auto_inode file = {0};

	for (enum history_found found; (found = history_scan(v, &at, NULL, &version));)
		if (found == HISTORY_FOUND_VERSION && version.h.o.t < t)
			mark_live(n->w, version.h.content);
	for (struct inode_id id = {0, 0}; !holding_next(v, &id);)
		for (uint32_t k = 0; cells_inode(v, id, &file) && k < file.heads_count; k++)
			if (file.heads[k].o.t < t)
				mark_live(n->w, file.heads[k].content);
}

/* The conflict of an emptied directory offers files that were deleted before the directory. */
static void mark_emptied(struct simnode *n)
{
	struct view *v = node_view(n->node);
	struct conflicts *all = conflicts_new();
	struct conflict c;
	struct emptied sides;

	assert(all);
	for (enum err e; (e = conflicts_next(v, all, &c)) == ERR_OK || e == ERR_AGAIN;)
		if (!e && c.s.type == TYPE_DIR && emptied_find(v, c.s.id, &sides))
			mark_earlier_versions(n, sides.removal.t);
	conflicts_free(all);
}

/* Return the timestamp of a file's last change.  By a rename, it may have replaced a newer file. */
static uint64_t written_t(struct view *v, struct inode_id id)
{
	auto_inode file = {0};
	uint64_t t = 0;

	for (uint32_t k = 0; cells_inode(v, id, &file) && k < file.heads_count; k++)
		t = MAX(t, file.heads[k].o.t);
	return MAX(t, file.changed_t);
}

/* Mark the blocks of all files that have a name, also of those hidden behind equal ones. */
static void mark_files(struct simnode *n)
{
	struct view *v = node_view(n->node);
	struct holding_file file = {.id = {0, 0}};

	for (struct inode_id id = {0, 0}; !holding_next(v, &id);) {
		if (holding_file(v, id, &file))
			continue;
		for (struct rd r = rd_of(wr_view(&file.versions)); rd_left(&r);) {
			const uint32_t len = rd_u32(&r);
			const struct bytes manifest = rd_bytes(&r, len);

			mark_live(n->w, manifest);
			if (is_unreadable(n, manifest))
				mark_earlier_versions(n, written_t(v, id));
		}
	}
	wr_fini(&file.versions);
}

/* Removing or overwriting such a version does not end its hold. */
static bool has_unreadable_version(struct simnode *n)
{
	struct view *v = node_view(n->node);
	struct rkey at = {0};
	auto_past version = {0};
	auto_inode file = {0};

	for (enum history_found found; (found = history_scan(v, &at, NULL, &version));)
		if (found == HISTORY_FOUND_VERSION && is_unreadable(n, version.h.content))
			return true;
	for (struct inode_id id = {0, 0}; !holding_next(v, &id);)
		for (uint32_t k = 0; cells_inode(v, id, &file) && k < file.heads_count; k++)
			if (is_unreadable(n, file.heads[k].content))
				return true;
	return false;
}

/* Its last deletions never expire by themselves. */
static bool has_former_member(const struct simnode *n)
{
	for (uint32_t k = 0; k < roster_count(n->node->roster); k++)
		if (roster_at(n->node->roster, k)->role == ROLE_NONE)
			return true;
	return false;
}

void aging_give_up_held(struct world *w)
{
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		struct event ev = {.kind = EV_COLLECT,
				   .collect.request = {.older_than_ms = -1, .force = true}};

		if (!n->node || !world_counts(w, n->no))
			continue;
		if (!helping_may_never_promise(n) && !has_unreadable_version(n) &&
		    !has_former_member(n))
			continue;
		const enum err e = simnode_step(n, &ev);

		world_say(w, "node %u: gc --force: %s", n->no, err_text(e));
	}
}

/* Changes that were rejected or revoked may be accepted later, so their contents stay. */
static bool has_quarantine(const struct simnode *n)
{
	struct node_aside aside;

	return n->node && (n->limited || n->rejected || node_aside(n->node, &aside, 1));
}

/* Return false for a device that may rightly store more than the files need.  A member of the first
 * release sends no block lists to helpers. */
static bool can_clean(struct world *w, const struct simnode *n)
{
	if (n->role != ROLE_HELPER && !world_counts(w, n->no))
		return false;
	for (const struct simnode *m = w->nodes; m < w->nodes + w->count; m++)
		if (n->role == ROLE_HELPER && world_counts(w, m->no) &&
		    (!m->config.rules || has_quarantine(m)))
			return false;
	return !has_quarantine(n);
}

/* Name the reason for which the collector keeps most of the bytes that are not current. */
static void describe_garbage(struct simnode *n, const struct block *block, char *why, size_t size)
{
	static const char *const reasons[COLLECT_CLASSES] = {
		[COLLECT_GARBAGE] = "no reason",
		[COLLECT_OPEN] = "an open file",
		[COLLECT_UNSTABLE] = "an absent member",
		[COLLECT_CLOCK] = "its clock",
		[COLLECT_RETAINED] = "retention",
		[COLLECT_UNDELIVERED] = "an undelivered file",
		[COLLECT_LAST_DELETED] = "an absent device's last days",
		[COLLECT_BASE] = "a conflict",
		[COLLECT_HELD] = "a held change",
		[COLLECT_ALERT] = "an alert",
		[COLLECT_SUPERSEDED] = "retention",
		[COLLECT_UNREAD] = "a missing manifest",
		[COLLECT_PREDECESSOR] = "an unreadable file"};
	struct collect_report report;
	unsigned most = COLLECT_GARBAGE;

	node_collect_report(n->node, &report);
	for (unsigned k = 0; k < COLLECT_CLASSES; k++)
		if (reasons[k] && report.last.bytes[k] > report.last.bytes[most])
			most = k;
	(void)snprintf(why, size, "node %u: a %s keeps garbage block %02x%02x, for %s", n->no,
		       n->role == ROLE_HELPER ? "helper" : "member", block->name.b[0],
		       block->name.b[1], reasons[most]);
}

bool aging_is_clean(struct world *w, char *why, size_t size)
{
	const struct block_list *all = blocks_all(w);

	for (uint32_t k = 0; k < all->count; k++)
		all->at[k]->live = false;
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		if (!n->node || !world_counts(w, n->no))
			continue;
		mark_files(n);
		mark_emptied(n);
		(void)oracle_each_conflict(n, mark_base, w);
	}
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		for (uint32_t k = 0; k < all->count && n->node && can_clean(w, n); k++) {
			const struct block *block = all->at[k];

			if (block->live || mapping_has(n->node->kv, &block->name))
				continue;
			describe_garbage(n, block, why, size);
			return false;
		}
	}
	return true;
}
