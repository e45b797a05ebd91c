// SPDX-License-Identifier: MIT
/*
 * deaths.c - worlds in which devices die for good
 *
 * Honest, upgraded members save and read a few documents for months, with small caches, crashes and
 * network faults.  No user deletes, evicts or collects anything, so every deletion is automatic.
 *
 * The check knows only the order in which users saved, and the blocks on each disk: when a device
 * deletes a part of a save that it had whole, a living member must have that save or a later one of
 * the same document.  A device counts as living for NOTICE_USEC after its death, because it has
 * answered, and nobody can know better before the sessions have timed out.  A save is the version
 * that it becomes, which differs from what was written if the power failed before it was synced.
 *
 * A slow save writes half of a temporary file, and leaves it open until the device's next save.
 * That half is no save, so it never replaces an earlier one.
 */
#include "deaths.h"
#include "base/duration.h"
#include "blocks.h"
#include "codec/features.h"
#include "codec/manifest.h"
#include "last_days.h"
#include "oracle_impl.h"
#include "replica/node_impl.h"
#include "simfile.h"
#include "simnode.h"

#define DOCUMENTS 4
#define DOCUMENT_BYTES 6000 /* times its number, from 1 */
#define SLOW DOCUMENTS /* added to the number of a document in ITEM_SAVE: begin a slow save */
#define NOTICE_USEC (120 * SIM_SECOND)

struct save {
	uint64_t document;
	uint32_t node, life;
	struct hash sum;
	const struct block_list *blocks; /* NULL until it is a version */
	uint32_t whole_in[SIM_NODES_MAX]; /* the life in which a node had all of them, or 0 */
	uint64_t open_file; /* not 0 in the entry for the first half of a slow save */
	struct dice dice; /* of the contents of that save */
};

/* ---- the plan ---- */

struct draw {
	struct plan *plan;
	struct dice dice;
	uint64_t at;
};

static uint32_t below(struct draw *d, uint64_t bound)
{
	return (uint32_t)dice_below(&d->dice, bound);
}

static void add(struct draw *d, enum item_kind kind, uint32_t node, uint64_t len)
{
	d->at += 1 + below(d, below(d, 2) ? SIM_SECOND : SIM_SECOND / 10);
	*plan_add(d->plan) = (struct item){
		.at = d->at, .kind = kind, .node = node, .arg = dice_u64(&d->dice), .len = len};
}

static void draw_work(struct draw *d)
{
	static const enum item_kind others[] = {ITEM_KEEP, ITEM_PIN,   ITEM_CUT,  ITEM_AWAY,
						ITEM_KILL, ITEM_POWER, ITEM_STOP, ITEM_COMMIT};

	for (uint32_t k = 4 + below(d, 16); k > 0; k--) {
		const uint32_t node = below(d, d->plan->count);
		const enum item_kind other = others[below(d, ARRAY_LEN(others))];

		if (!below(d, 4))
			add(d, other, node, below(d, 5 * SIM_SECOND));
		else if (below(d, 2))
			add(d, ITEM_SAVE, node, below(d, DOCUMENTS));
		else
			add(d, ITEM_READ, node, 0);
	}
}

static void draw_slow_start(struct draw *d, uint32_t node)
{
	add(d, ITEM_SAVE, node, SLOW + below(d, DOCUMENTS));
	d->at += 2 * (uint64_t)CONTENT_QUIET_USEC;
	for (uint32_t k = below(d, 8); k > 0; k--)
		add(d, ITEM_READ, below(d, d->plan->count), 0);
}

void deaths_draw(struct plan *p)
{
	static const int64_t keep_ms[] = {1, DAY_MS, 30 * DAY_MS, 30 * DAY_MS};
	struct draw d = {.plan = p, .dice = {dice_mix(p->seed)}};

	p->count = 2 + below(&d, 3);
	p->collects = p->erases = p->resaves = p->patches = true;
	p->chunk = 512u << below(&d, 3);
	p->splits = p->seed % 2;
	p->delay_usec = below(&d, 200000);
	p->checkpoint_bytes = below(&d, 4) ? 0 : 2000;
	for (uint32_t k = 0; k < p->count; k++) {
		p->nodes[k] = (struct plan_node){.role = k ? ROLE_WRITER : ROLE_ADMIN,
						 .rules = RULES_SUPPORTED,
						 .keep_ms = keep_ms[below(&d, ARRAY_LEN(keep_ms))]};
		p->nodes[k].cache = below(&d, 2) ? 16384u << below(&d, 3) : 0;
		if (!p->nodes[k].cache && below(&d, 2))
			add(&d, ITEM_KEEP, k, 0);
	}
	for (uint32_t period = 0; period < 4; period++) {
		const uint32_t victim = 1 + below(&d, p->count - 1);
		const bool dies = below(&d, 2);

		draw_work(&d);
		if (below(&d, 2))
			draw_slow_start(&d, victim);
		add(&d, ITEM_SAVE, victim, below(&d, DOCUMENTS));
		if (dies)
			add(&d, ITEM_DIE, victim, 0);
		d.at += NOTICE_USEC; /* a skip would prolong its sessions */
		if (dies && below(&d, 2))
			add(&d, ITEM_BURY, victim, 0);
		add(&d, ITEM_SKIP, 0,
		    (1 + below(&d, below(&d, 2) ? 40 : 5)) * (uint64_t)DAY_MS * 1000);
		d.at += below(&d, NOTICE_USEC);
	}
}

/* ---- users ---- */

/* Return the contents of a save.  They last until the next call. */
static struct bytes contents_of(uint64_t document, struct dice *dice)
{
	static uint8_t buffer[DOCUMENTS * DOCUMENT_BYTES];
	const struct bytes contents = {buffer, (document + 1) * DOCUMENT_BYTES};

	dice_bytes(dice, buffer, contents.len);
	return contents;
}

static size_t count_saves(const struct world *w)
{
	return w->saves.len / sizeof(struct save);
}

static void note_save(struct simnode *n, uint64_t document, struct bytes contents)
{
	struct save save = {.document = document, .node = n->no, .life = n->life};

	oracle_sum(contents, &save.sum);
	wr_raw(&n->w->saves, &save, sizeof(save));
	world_say(n->w, "node %u: save %zu, of /%c", n->no, count_saves(n->w),
		  (char)('A' + document));
	simfile_prune(n);
	simfile_removed(n);
}

static struct bytes temporary_name(size_t save, char ret[NAME_BYTES_MAX])
{
	(void)snprintf(ret, NAME_BYTES_MAX, "new%zu", save);
	return bytes_text(ret);
}

static bool make_temporary(struct simnode *n, size_t save, struct inode_id *ret)
{
	struct event ev = {.kind = EV_MAKE};
	char name[NAME_BYTES_MAX];

	ev.make.dir = INODE_ROOT;
	ev.make.name = temporary_name(save, name);
	ev.make.what = (struct make){.type = TYPE_FILE, .mode = 0644};
	if (simnode_step(n, &ev))
		return false;
	*ret = ev.make.inode;
	return true;
}

static void rename_temporary(struct simnode *n, size_t save, uint64_t document)
{
	const char name[] = {(char)('A' + document), '\0'};
	struct event ev = {.kind = EV_RENAME};
	char temporary[NAME_BYTES_MAX];

	ev.rename.from_dir = ev.rename.to_dir = INODE_ROOT;
	ev.rename.from = temporary_name(save, temporary);
	ev.rename.to = bytes_text(name);
	last_days_replaces(n, name);
	world_say(n->w, "node %u: renames it: %s", n->no, err_text(simnode_step(n, &ev)));
}

static void save_document(struct simnode *n, uint64_t document)
{
	const struct bytes contents = contents_of(document, &n->w->dice);
	const char name[] = {(char)('A' + document), '\0'};
	struct shown old;
	struct inode_id temporary;
	const bool exists = !view_lookup(node_view(n->node), INODE_ROOT, bytes_text(name), &old);

	note_save(n, document, contents);
	if (exists && world_chance(n->w, 2)) {
		last_days_replaces(n, name);
		simfile_put(n, old.id, contents);
		return;
	}
	if (!make_temporary(n, count_saves(n->w), &temporary))
		return;
	simfile_put(n, temporary, contents);
	rename_temporary(n, count_saves(n->w), document);
}

static void begin_slow_save(struct simnode *n, uint64_t document)
{
	struct save half = {.document = document,
			    .node = n->no,
			    .life = n->life,
			    .dice = {dice_u64(&n->w->dice)}};
	struct dice dice = half.dice;
	const struct bytes contents = contents_of(document, &dice);
	struct inode_id temporary;

	if (!make_temporary(n, count_saves(n->w) + 1, &temporary))
		return;
	half.open_file = simfile_begin(n, temporary, (struct bytes){contents.at, contents.len / 2});
	if (!half.open_file)
		return;
	wr_raw(&n->w->saves, &half, sizeof(half));
	world_say(n->w, "node %u: begins a slow save of /%c", n->no, (char)('A' + document));
}

/* Return false if the node has no slow save. */
static bool finish_slow_save(struct simnode *n)
{
	struct save *saves = (void *)n->w->saves.at;
	size_t k = count_saves(n->w);

	while (k > 0 && saves[k - 1].node != n->no)
		k--;
	if (k == 0 || !saves[k - 1].open_file || saves[k - 1].life != n->life)
		return false;
	struct save half = saves[k - 1];
	const struct bytes contents = contents_of(half.document, &half.dice);
	const size_t written = contents.len / 2;

	note_save(n, half.document, contents);
	simfile_finish(n, half.open_file, written,
		       (struct bytes){contents.at + written, contents.len - written});
	rename_temporary(n, k, half.document);
	return true;
}

static void act_save(struct simnode *n, uint64_t what)
{
	if (finish_slow_save(n))
		return;
	if (what >= SLOW)
		begin_slow_save(n, what % DOCUMENTS);
	else
		save_document(n, what);
}

void deaths_item(struct simnode *n, const struct item *item)
{
	struct simnode *admin = &n->w->nodes[0];
	struct event retire = {.kind = EV_ADMIT,
			       .member = {MEMBER_RETIRE, n->config.device.pub, ROLE_NONE}};

	if (item->kind == ITEM_SAVE && n->node && !n->stopping && node_may_write(n->node))
		act_save(n, item->len);
	if (item->kind == ITEM_BURY && n->died_at && admin->node && !simnode_step(admin, &retire))
		n->limited = true;
	if (item->kind != ITEM_DIE || n->died_at)
		return;
	world_say(n->w, "node %u dies", n->no);
	if (n->node)
		simnode_end(n, SIMNODE_KILL);
	simdisk_sync_packs(&n->disk);
	n->died_at = n->w->now;
}

/* ---- the check ---- */

void deaths_sealed(struct simnode *n, struct bytes manifest)
{
	struct world *w = n->w;
	struct save *saves = (void *)w->saves.at, *found = NULL;
	struct hash sum;

	if (!saves || !oracle_content_sum(w, manifest, &sum))
		return;
	simnode_sync(n);
	for (struct save *s = saves; s < saves + w->saves.len / sizeof(*saves); s++) {
		const bool is_equal = memcmp(&s->sum, &sum, sizeof(sum)) == 0;
		const bool was_interrupted = s->node == n->no && s->life != n->life && !s->blocks;

		if (s->open_file)
			continue;
		if (is_equal || (was_interrupted &&
				 manifest_size(manifest) == (s->document + 1) * DOCUMENT_BYTES))
			found = s;
		if (is_equal)
			break;
	}
	if (found)
		found->blocks = blocks_of(w, manifest);
}

static bool has_whole(const struct simnode *n, const struct save *save)
{
	for (uint32_t k = 0; save->blocks && k < save->blocks->count; k++) {
		const struct block *block = save->blocks->at[k];

		if (n->node ? mapping_has(n->node->kv, &block->name) != ERR_OK
			    : !blocks_is_durable_on(n, block))
			return false;
	}
	return save->blocks != NULL;
}

static bool is_on_living_member(const struct world *w, const struct save *save)
{
	for (const struct simnode *n = w->nodes; n < w->nodes + w->count; n++)
		if ((!n->died_at || w->now < n->died_at + NOTICE_USEC) && has_whole(n, save))
			return true;
	return false;
}

void deaths_step(struct simnode *n)
{
	struct save *saves = (void *)n->w->saves.at;
	const size_t count = count_saves(n->w);

	last_days_step(n, NOTICE_USEC);
	for (size_t k = 0; k < count; k++) {
		const bool is_whole = has_whole(n, &saves[k]);
		bool is_lost = !is_whole && saves[k].whole_in[n->no] == n->life;

		saves[k].whole_in[n->no] = is_whole ? n->life : 0;
		for (size_t later = k; later < count && is_lost; later++)
			is_lost = saves[later].document != saves[k].document ||
				  !is_on_living_member(n->w, &saves[later]);
		if (is_lost)
			world_fail(n->w,
				   "node %u: deletes save %zu, the last readable version of /%c",
				   n->no, k + 1, (char)('A' + saves[k].document));
	}
}
