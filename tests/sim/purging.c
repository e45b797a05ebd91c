// SPDX-License-Identifier: MIT
/* purging.c - see purging.h */
#include "purging.h"
#include "blocks.h"
#include "compacting.h"
#include "excuses.h"
#include "needed.h"
#include "oracle_impl.h"
#include "replica/node_impl.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/retention/purge_plan.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/cells.h"
#include "replica/tree/history/history_purge.h"
#include "simfile.h"
#include "simnode.h"
#include "simpool.h"
#include "tree.h"

#define MARK "purge-me-7f3a9c"
#define MARK_BYTES (sizeof(MARK) - 1)

static bool has_mark(struct bytes b)
{
	return b.len && memmem(b.at, b.len, MARK, MARK_BYTES);
}

static bool is_ready(const struct simnode *n)
{
	return n->node && !n->dying && !n->stopping && node_is_member(n->node);
}

/* ---- users ---- */

static void write_secret(struct simnode *n)
{
	struct world *w = n->w;
	struct event ev = {.kind = EV_MAKE};
	const uint64_t repeats = w->p->tiny || world_chance(w, 2) ? 2 : 300;
	struct wr contents = {0};

	ev.make.dir = INODE_ROOT;
	ev.make.name = bytes_text(MARK);
	ev.make.what = (struct make){.type = TYPE_FILE, .mode = 0644};
	if (!inode_none(w->secret) || simnode_step(n, &ev))
		return;
	w->secret = ev.make.inode;
	world_say(w, "node %u: writes the marked file, %llx.%llu", n->no,
		  (unsigned long long)w->secret.inc, (unsigned long long)w->secret.op);
	for (uint64_t k = 0; k < repeats; k++)
		wr_raw(&contents, MARK, MARK_BYTES);
	simfile_put(n, w->secret, wr_view(&contents));
	wr_fini(&contents);
}

bool purging_concerns(const struct world *w, const struct record *version)
{
	const struct inode_id copy = hash_copy_id(version->inode, version->dot);
	const struct inode_id *purged = (const void *)w->purged.at;

	for (size_t k = 0; k < w->purged.len / sizeof(*purged); k++)
		if (inode_equal(purged[k], version->inode) || inode_equal(purged[k], copy))
			return true;
	return false;
}

/* The command spares the current version, which may be replaced while the purge is under way. */
static uint64_t before_current_version(struct simnode *n, struct inode_id inode)
{
	auto_inode row = {0};

	if (!cells_inode(node_view(n->node), inode, &row) || !row.heads_count || !row.heads[0].o.t)
		return 0;
	return row.heads[0].o.t - 1;
}

/* Plan as the command does for the last name of an inode.  Returns NULL if there is none. */
static struct purge_plan *plan_last_name(struct simnode *n, struct inode_id inode)
{
	struct view *v = node_view(n->node);
	struct walk names = history_purge_names(NULL);
	struct history_name name, last = {0};
	struct purge_plan *plan = NULL;

	while (history_names_next(v, &names, &name))
		if (inode_equal(name.inode, inode) && name.until.t >= last.until.t)
			last = name;
	const struct purge_plan_config config = {
		.parent = {1, {last.parent}}, .name = {last.name, last.name_len}, .path = ""};
	enum err e = last.name_len ? purge_plan_new(v, &config, &plan) : ERR_OK;

	while (plan && (e = node_purge_plan(n->node, plan)) == ERR_AGAIN)
		continue;
	if (e)
		world_fail(n->w, "node %u: the plan of a purge says %s", n->no, err_text(e));
	return plan;
}

static int compare_entries(const void *a, const void *b)
{
	return memcmp(a, b, INODE_ID_LEN);
}

/* Add the names of conflict copies that the command would erase with the marked file. */
static void add_copy_names(struct simnode *n, struct wr *list)
{
	struct purge_plan *plan = plan_last_name(n, n->w->secret);

	for (uint32_t k = 0; plan && k < purge_plan_result(plan)->item_count; k++) {
		const struct purge_entry *entry = &purge_plan_result(plan)->items[k].entry;
		struct inode_id file;
		struct dot version;

		if (history_origin(node_view(n->node), entry->inode, &file, &version) &&
		    inode_equal(file, n->w->secret))
			purge_list_put(list,
				       &(struct purge_entry){entry->inode, 0, entry->names_t});
	}
	qsort(list->at, list->len / PURGE_ENTRY_BYTES, PURGE_ENTRY_BYTES, compare_entries);
	purge_plan_free(plan);
}

/* Purge all versions and names of an inode that have ended.  Returns false if that is refused. */
static bool purge(struct simnode *n, struct inode_id inode)
{
	const uint64_t now = node_purge_now(n->node);
	const bool is_deleted = !view_is_shown(node_view(n->node), inode);
	const uint64_t versions_t = is_deleted ? PURGE_DELETED : before_current_version(n, inode);
	struct wr list = {0};

	purge_list_put(&list, &(struct purge_entry){inode, versions_t, now});
	if (is_deleted && inode_equal(inode, n->w->secret))
		add_copy_names(n, &list);
	struct purge_request request = {.what = PURGE_ASK, .list = wr_view(&list)};
	const enum err e = simnode_step(n, &(struct event){.kind = EV_PURGE, .purge = &request});

	wr_fini(&list);
	world_say(n->w, "node %u: purges %s %llx.%llu: %s", n->no, is_deleted ? "deleted" : "live",
		  (unsigned long long)inode.inc, (unsigned long long)inode.op, err_text(e));
	if (e && e != ERR_REFUSED && e != ERR_NOSPC && e != ERR_VERSION)
		world_fail(n->w, "node %u: a purge says %s", n->no, err_text(e));
	if (!e)
		wr_raw(&n->w->purged, &inode, sizeof(inode));
	return !e;
}

void purging_item(struct simnode *n, enum item_kind kind)
{
	struct inode_id inode;
	struct dot dot;

	if (!is_ready(n) || !n->config.rules)
		return;
	if (kind == ITEM_SECRET)
		write_secret(n);
	else if (oracle_any_record(n, &dot, &inode) && !inode_equal(inode, INODE_ROOT))
		(void)purge(n, inode);
}

/* ---- the owner ---- */

static bool is_due(const struct simnode *n)
{
	return node_floor_wants_compaction(n->node) || node_purge_files_due(n->node);
}

void purging_step(struct simnode *n)
{
	if (!n->w->checkpointing || n->erases || !is_due(n))
		return;
	n->erases = true;
	(void)world_timer_of(n, TIMER_ERASE, world_about(n->w, SIM_SECOND));
}

/* As store/reclaim.c does, also erase the blocks that the index has never had. */
static void erase_unused_blocks(struct simnode *n)
{
	const struct simpiece *end = n->disk.pieces + simpool_indexed_pieces(n);

	for (const struct simpiece *p = n->disk.pieces; p < end; p++)
		if (mapping_has(n->kv, &p->name) == ERR_NOENT)
			simdisk_free(&n->disk, p->addr, NULL);
	if (!n->rotten.len)
		simdisk_erase_freed(&n->disk);
}

void purging_erase(struct simnode *n)
{
	struct purge_request done = {.what = PURGE_FILES_ERASED,
				     .number = node_purge_files_due(n->node)};

	n->erases = false;
	if (!n->full_until && compacting_run_fully(n) && done.number) {
		erase_unused_blocks(n);
		(void)simnode_step(n, &(struct event){.kind = EV_PURGE, .purge = &done});
	}
	purging_step(n);
	simnode_wake(n);
}

/* ---- the finale ---- */

/* Returns false if the file stays, for example because it is kept for a conflict. */
static bool remove_file(struct simnode *n, struct inode_id file)
{
	struct view *v = node_view(n->node);
	struct shown s;

	for (uint32_t names = 0; names < 16 && !view_find(v, file, &s); names++) {
		struct event ev = {.kind = EV_UNLINK, .name = {s.at, {s.name, s.name_len}}};

		simfile_removed(n);
		if (simnode_step(n, &ev))
			break;
	}
	return !view_is_shown(v, file);
}

static bool record_has_mark(struct world *w, const struct record *r)
{
	const struct blob *contents = r->kind == REC_CONTENT && !r->content.dropped
					      ? oracle_content(w, r->content.content)
					      : NULL;
	struct wr encoded = {0};

	record_encode(&encoded, r);
	const bool has = has_mark(wr_view(&encoded)) || (contents && has_mark(blob_view(contents)));

	wr_fini(&encoded);
	return has;
}

/* Return true if users have copied the mark or given the name to another file, or if it is in a
 * quarantined change.  peerfs-semantics(7) says that such copies remain. */
static bool has_spread(struct world *w)
{
	struct oracle *o = w->oracle;

	for (struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (const struct record *r = s->b->records; r < s->b->records + s->b->count; r++)
			if (r->kind == REC_INODE && r->ino.has_origin
				    ? inode_equal(r->ino.origin_inode, w->secret)
				    : (!inode_equal(r->inode, w->secret) ||
				       !oracle_holds(&w->nodes[0], s)) &&
					      record_has_mark(w, r))
				return true;
	return false;
}

static void search_journal(struct simnode *n)
{
	struct compact_entry entry;
	struct bytes payload;
	uint64_t payload_at;

	for (size_t at = 0; compacting_next(&n->disk, &at, &payload_at, &payload);)
		for (struct rd r = rd_of(payload);
		     rd_left(&r) && !node_compact_next_entry(&r, payload_at + payload.len, &entry);)
			if (has_mark(entry.body))
				world_fail(n->w,
					   "node %u: a purged file is in a journal entry: /%d",
					   n->no, (int)entry.kind);
}

/* The simulator's ciphers mostly leave the plaintext as it is. */
static void search_store(struct simnode *n)
{
	struct bytes key = {(const uint8_t *)"", 1}, value;

	search_journal(n);
	for (bool beyond = false; !kv_next(n->kv, key, beyond, &key, &value); beyond = true)
		if (has_mark(key) || has_mark(value))
			world_fail(n->w, "node %u: a purged file is in a row: /%02x%02x", n->no,
				   key.at[0], key.len > 1 ? key.at[1] : 0);
	for (uint32_t k = 0; k < n->disk.pieces_count; k++)
		if (n->disk.pieces[k].state != SIMPIECE_ERASED &&
		    has_mark(blob_view(n->disk.pieces[k].message)))
			world_fail(n->w, "node %u: a purged file is in a block", n->no);
}

/* Return a member that has not completed all purges. */
static struct simnode *find_laggard(struct world *w)
{
	struct purge_status status;

	node_purge_status(w->nodes[0].node, &status);
	if (status.is_requested)
		return &w->nodes[0];
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if (world_is_member(n) && (!n->node || node_purge_erased(n->node) < status.number))
			return n;
	return NULL;
}

/* Find a file that the user must deal with before a member's purge can continue.  The advice for
 * an awaited node is to connect the members, and the finale has done that. */
static enum collect_obstacle find_obstacle(struct world *w, struct inode_id *ret)
{
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		struct purge_status status;

		if (!world_is_member(n) || !n->node)
			continue;
		node_purge_status(n->node, &status);
		if (status.phase != PURGE_UNREAD)
			continue;
		const enum collect_obstacle why = node_collect_find_obstacle(n->node, ret);

		if (why && why != COLLECT_OBSTACLE_AWAITED && why != COLLECT_OBSTACLE_HISTORY &&
		    view_is_shown(node_view(w->nodes[0].node), *ret))
			return why;
	}
	return COLLECT_OBSTACLE_NONE;
}

static bool has_erased_or_needs_user(struct world *w)
{
	struct inode_id file;

	return !find_laggard(w) || find_obstacle(w, &file);
}

static bool is_readable(struct simnode *n, struct inode_id file)
{
	struct view_attr attr;

	if (view_stat(node_view(n->node), file, &attr))
		return false;
	const struct block_list *list = blocks_of(n->w, attr.content);

	for (uint32_t k = 0; k < list->count; k++)
		if (!blocks_has_copy(n, list->at[k]))
			return false;
	return true;
}

/* Copy a file and rename the copy over it.  Returns false if that fails. */
static bool replace_with_copy(struct simnode *n, struct inode_id file)
{
	struct event make = {.kind = EV_MAKE}, move = {.kind = EV_RENAME};
	struct shown s;

	if (view_find(node_view(n->node), file, &s))
		return false;
	make.make.dir = move.rename.from_dir = move.rename.to_dir = s.at;
	make.make.name = move.rename.from = bytes_text("copy-for-a-purge");
	make.make.what = (struct make){.type = TYPE_FILE, .mode = 0644};
	move.rename.to = (struct bytes){s.name, s.name_len};
	if (simnode_step(n, &make))
		return false;
	simfile_copy(n, file, make.make.inode);
	simfile_removed(n);
	return !simnode_step(n, &move);
}

/* Do as "peerfs status" advises.  Returns false if there is nothing to do, or if it fails. */
static bool follow_advice(struct world *w)
{
	struct simnode *admin = &w->nodes[0];
	struct inode_id file;
	const enum collect_obstacle why = find_obstacle(w, &file);

	if (!why)
		return false;
	const bool copies = why == COLLECT_OBSTACLE_DUPLICATE && is_readable(admin, file);

	world_say(w, "node 0: %s %llx.%llu, %s delays a purge", copies ? "copies" : "gives up",
		  (unsigned long long)file.inc, (unsigned long long)file.op,
		  why == COLLECT_OBSTACLE_LOST ? "which" : "whose duplicate");
	if (why == COLLECT_OBSTACLE_LOST)
		needed_check_unreadable(admin, file);
	return copies ? replace_with_copy(admin, file) : remove_file(admin, file);
}

static void await_erasure(struct world *w, world_run_until *run_until)
{
	struct purge_status status = {0};

	while (run_until(w, has_erased_or_needs_user) && follow_advice(w))
		continue;
	const struct simnode *n = find_laggard(w);

	if (!n || w->failed)
		return;
	if (n->node)
		node_purge_status(n->node, &status);
	world_fail(w, "node %u: does not complete a purge; its phase is %d%s", n->no,
		   (int)status.phase, status.is_requested ? ", with a request" : "");
}

void purging_finale(struct world *w, world_run_until *run_until)
{
	struct simnode *admin = &w->nodes[0];

	await_erasure(w, run_until);
	if (w->failed || inode_none(w->secret) || !remove_file(admin, w->secret) ||
	    !purge(admin, w->secret))
		return;
	await_erasure(w, run_until);
	/* A rejection of the removal, as a mass change, has brought the file back. */
	if (w->failed || view_is_shown(node_view(admin->node), w->secret) ||
	    excuses_use(EXCUSE_SURVIVES_PURGE, has_spread(w)))
		return;
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if (world_is_member(n))
			search_store(n);
	w->counts[COUNT_PURGES]++;
}
