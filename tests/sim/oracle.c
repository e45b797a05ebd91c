// SPDX-License-Identifier: MIT
/*
 * oracle.c - see oracle.h
 *
 * What happens is written down here: bytes that were sealed, contents that programs were promised,
 * bundles that were made, how nodes ended.  What follows from it stands in verdict.c.
 */
#include "drafts.h"
#include "liar.h"
#include "needed.h"
#include "oracle_impl.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_ended.h"
#include "replica/tree/cells.h"
#include "replica/tree/view_impl.h"
#include "returning.h"
#include "simpool.h"
#include "tree.h"
#include <stdlib.h>

#define BUDGETS_EVERY 16
#define CHECK_EVERY 256 /* steps of a node between two walks of all its rows */
#define ROOM_AT_ONCE (4u << 20) /* bytes of a content */

void oracle_sum(struct bytes of, struct hash *ret)
{
	memset(ret, 0, sizeof(*ret));
	bytes_put_u64(ret->b, hash_xxh(of, 0));
	bytes_put_u64(ret->b + 8, of.len);
}

void oracle_blake(struct world *w, struct bytes of, struct hash *ret)
{
	struct hash sum;
	struct bytes had;

	oracle_sum(of, &sum);
	if (map_get(w->oracle->hashes, BYTES_OF(sum.b), &had)) {
		memcpy(ret, had.at, sizeof(*ret));
		return;
	}
	hash_blake(of, ret);
	if (map_put(w->oracle->hashes, BYTES_OF(sum.b), BYTES_OF(ret->b)))
		abort();
}

void oracle_name(struct world *w, struct blob *message, struct hash *ret)
{
	struct bytes sealed = {message->at + 1, message->len - 1};

	if (!message->named && w->p->real)
		hash_blake(sealed, &message->name);
	else if (!message->named)
		oracle_sum(sealed, &message->name);
	message->named = true;
	*ret = message->name;
}

void oracle_init(struct world *w)
{
	w->oracle = calloc(1, sizeof(*w->oracle));
	assert(w->oracle);
	w->oracle->drafts = drafts_new();
	w->oracle->plain = map_new();
	w->oracle->dots = map_new();
	w->oracle->contents = map_new();
	w->oracle->hashes = map_new();
	w->oracle->skippable = map_new();
	w->oracle->unread = map_new();
	assert(w->oracle->skippable && w->oracle->unread);
	assert(w->oracle->plain && w->oracle->dots && w->oracle->contents && w->oracle->hashes);
}

/* A map whose values begin with a blob. */
static void blobs_free(struct map *m)
{
	struct bytes key = {NULL, 0}, value;
	struct blob *b;

	for (bool more = map_next(m, key, false, &key, &value); more;
	     more = map_next(m, key, true, &key, &value)) {
		memcpy(&b, value.at, sizeof(b));
		blob_drop(b);
	}
	map_free(m);
}

void oracle_fini(struct world *w)
{
	struct oracle *o = w->oracle;

	for (uint32_t k = 0; k < o->bundles_count; k++) {
		bundle_free(o->bundles[k].b);
		vector_unref(o->bundles[k].vec);
		vector_unref(o->bundles[k].listed);
	}
	free(o->bundles);
	free(o->closed);
	free(o->lines);
	for (uint32_t k = 0; k < SIM_NODES_MAX; k++)
		wr_fini(&o->viewed[k]);
	drafts_free(o->drafts);
	blobs_free(o->plain);
	map_free(o->dots);
	blobs_free(o->contents);
	map_free(o->hashes);
	map_free(o->skippable);
	map_free(o->unread);
	free(o);
}

static bool is_path(struct view *v, struct inode_id id, const char *path)
{
	static char at[TREE_PATH_MAX]; /* one at a time: off the stack */

	return view_path(v, id, at, sizeof(at)) == ERR_OK && strcmp(at, path) == 0;
}

/* What a change leaves behind is a tree: the entry stands in its directory, that is reached from
 * the root, and a directory stands nowhere else.  Directories that are united have one path. */
void oracle_changed(struct simnode *n, const struct change *c)
{
	struct view *v = node_view(n->node);
	struct bytes name = {c->name, c->name_len};
	static char dir[TREE_PATH_MAX], path[2 * TREE_PATH_MAX];
	struct shown s;

	if (c->kind != CHANGE_ENTRY || !view_is_shown(v, c->inode) ||
	    view_lookup(v, c->inode, name, &s) || view_path(v, c->inode, dir, sizeof(dir)))
		return;
	snprintf(path, sizeof(path), "%s%s%.*s", dir,
		 *dir && dir[strlen(dir) - 1] != '/' ? "/" : "", (int)name.len,
		 (const char *)name.at);
	if (!is_path(v, s.at, dir) || !bytes_equal(name, (struct bytes){s.name, s.name_len}) ||
	    (s.type == TYPE_DIR && !is_path(v, s.id, path)))
		world_fail(n->w, "node %u: %s has changed, and is not where it was looked up",
			   n->no, path);
}

/* What nobody but honest peers and a few liars cause stays within bounds. */
static void check_budgets(struct simnode *n)
{
	struct node_counts c;

	node_counts(n->node, &c);
	if (c.waiting_bundles > LOG_WAITING_MAX || c.set_aside > LOG_HELD_MAX ||
	    c.parked_reads > n->parked_count + 1)
		world_fail(n->w, "node %u: %llu bundles wait, %llu are set aside, %llu reads",
			   n->no, (unsigned long long)c.waiting_bundles,
			   (unsigned long long)c.set_aside, (unsigned long long)c.parked_reads);
}

void oracle_check(struct simnode *n)
{
	uint64_t now = node_view(n->node)->changes;
	bool stray;

	if (view_is_stray(node_view(n->node), &stray) || stray)
		return; /* it is about to be made again, because it does not add up */
	if (n->checked_at != now)
		node_check(n->node);
	n->checked_at = now;
}

bool oracle_digest(struct simnode *n, struct hash *ret)
{
	struct view *v = node_view(n->node);

	if (n->digest_at != v->changes && view_digest(v, &n->digest))
		return false;
	n->digest_at = v->changes;
	*ret = n->digest;
	return true;
}

/* Return true if a node joined late, and a vector lacks a bundle that precedes its admission. */
static bool is_early(const struct world *w, uint32_t node, const struct vector *vec)
{
	const struct oracle *o = w->oracle;

	for (uint32_t k = 0; w->p->nodes[node].late && k < o->joined[node]; k++) {
		const struct bundle_head *before = &o->bundles[k].b->head;

		if (vector_get(vec, before->inc) < before->seq)
			return true;
	}
	return false;
}

void oracle_step(struct simnode *n)
{
	/* A record can wait in the outbox while later ones that build on it are published. */
	if (outbox_count(n->node->outbox) && is_early(n->w, n->no, node_vector(n->node)))
		n->w->oracle->joiner_wrote_early = true;
	if (n->steps % BUDGETS_EVERY == 0)
		check_budgets(n);
	if (!n->liar)
		liar_check(n);
	if (n->steps % CHECK_EVERY == 0)
		oracle_check(n);
}

/* ---- contents ---- */

static void plain_key(enum seal_kind kind, const struct hash *id, uint8_t key[1 + HASH_LEN])
{
	key[0] = (uint8_t)kind;
	memcpy(key + 1, id->b, HASH_LEN);
}

void oracle_plain(struct world *w, enum seal_kind kind, const struct hash *id, struct bytes plain,
		  struct blob *sealed)
{
	const bool readable = sealed && !w->p->real;
	uint8_t key[1 + HASH_LEN];
	struct bytes had;

	plain_key(kind, id, key);
	if (map_get(w->oracle->plain, BYTES_OF(key), &had))
		return; /* whoever seals it: the id is of the bytes */
	const struct plain p = {readable ? blob_ref(sealed) : blob_copy(plain),
				{readable ? sealed->at + 1 + SEAL_HEAD : NULL, plain.len}};
	if (map_put(w->oracle->plain, BYTES_OF(key),
		    (struct bytes){(const uint8_t *)&p, sizeof(p)}))
		abort();
}

/* What was sealed under that id; false: nothing ever. */
static bool plain_of(struct world *w, enum seal_kind kind, const struct hash *id, struct bytes *ret)
{
	uint8_t key[1 + HASH_LEN];
	struct bytes had;
	struct plain p;

	plain_key(kind, id, key);
	if (!map_get(w->oracle->plain, BYTES_OF(key), &had))
		return false;
	memcpy(&p, had.at, sizeof(p));
	*ret = p.bytes.at ? p.bytes : blob_view(p.in);
	return true;
}

static void append_zeros(struct wr *w, uint64_t len)
{
	uint8_t *to = wr_span(w, len);

	assert(to);
	memset(to, 0, len);
}

struct pile { /* entries still to be taken, the next one last */
	struct entry *at;
	uint32_t count, room;
};

static void push(struct pile *l, const struct entry *e, uint32_t count)
{
	while (l->count + count > l->room) {
		l->room = l->room ? l->room * 2 : 64;
		l->at = realloc(l->at, l->room * sizeof(*l->at));
		assert(l->at);
	}
	while (count)
		l->at[l->count++] = e[--count];
}

/* One entry: its bytes, or its children onto the pile. */
static bool take_entry(struct world *w, struct pile *l, struct wr *ret)
{
	struct entry e = l->at[--l->count];
	uint8_t depth;
	struct bytes plain;
	uint32_t count;

	if (e.kind == ENTRY_HOLE) {
		append_zeros(ret, e.len);
		return true;
	}
	if (!plain_of(w, e.kind == ENTRY_NODE ? SEAL_NODE : SEAL_CHUNK, &e.id, &plain))
		return false;
	if (e.kind == ENTRY_CHUNK) {
		wr_bytes(ret, plain);
		return plain.len == e.len;
	}
	struct entry *children = malloc(MANIFEST_NODE_MAX * sizeof(*children));
	assert(children);
	bool ok = node_decode(plain, &depth, children, &count) == ERR_OK;
	if (ok)
		push(l, children, count);
	free(children);
	return ok;
}

/* What the size says that a manifest tells, which may be a liar's. */
static void make_room(struct wr *w, uint64_t size)
{
	if (size <= ROOM_AT_ONCE)
		w->at = malloc(w->room = size + 1);
	assert(w->at || size > ROOM_AT_ONCE);
}

static bool put_together(struct world *w, struct bytes manifest, struct wr *ret)
{
	struct manifest m;
	struct pile l = {0};
	bool ok = true;

	if (manifest.len == 0)
		return true;
	if (manifest_decode(manifest, &m))
		return false;
	make_room(ret, m.size);
	if (m.is_inline) {
		wr_bytes(ret, m.data);
		return true;
	}
	push(&l, m.at, m.count);
	while (ok && l.count)
		ok = take_entry(w, &l, ret);
	free(l.at);
	return ok && ret->len == m.size;
}

const struct blob *oracle_content(struct world *w, struct bytes manifest)
{
	struct wr bytes = {0};
	struct bytes had;
	struct blob *b;

	if (map_get(w->oracle->contents, manifest, &had)) {
		memcpy(&b, had.at, sizeof(b));
		return b;
	}
	if (!put_together(w, manifest, &bytes)) {
		wr_fini(&bytes);
		return NULL;
	}
	b = bytes.at ? blob_take(bytes.at, bytes.len) : blob_copy(wr_view(&bytes));
	oracle_sum(wr_view(&bytes), &b->name);
	b->named = true;
	if (map_put(w->oracle->contents, manifest, (struct bytes){(const uint8_t *)&b, sizeof(b)}))
		abort();
	return b;
}

bool oracle_content_sum(struct world *w, struct bytes manifest, struct hash *ret)
{
	const struct blob *b = oracle_content(w, manifest);

	if (b)
		*ret = b->name;
	return b;
}

/* ---- what programs were told ---- */

void oracle_sealed(struct simnode *n, struct bytes manifest)
{
	struct oracle *o = n->w->oracle;
	struct hash sum;

	if (!oracle_content_sum(n->w, manifest, &sum)) {
		world_fail(n->w, "node %u: a sealed manifest does not add up", n->no);
		return;
	}
	for (uint32_t k = 0; k < o->closed_count; k++)
		if (o->closed[k].node == n->no && memcmp(&o->closed[k].sum, &sum, sizeof(sum)) == 0)
			o->closed[k].sealed = true;
}

void oracle_closed(struct simnode *n, struct inode_id inode, struct bytes content)
{
	struct oracle *o = n->w->oracle;

	if (n->dying || n->liar)
		return;
	if (o->closed_count == o->closed_room) {
		o->closed_room = o->closed_room ? o->closed_room * 2 : 64;
		o->closed = realloc(o->closed, o->closed_room * sizeof(*o->closed));
		assert(o->closed);
	}
	struct closed *c = &o->closed[o->closed_count++];
	memset(c, 0, sizeof(*c));
	c->inode = inode;
	c->node = n->no;
	c->len = content.len;
	oracle_sum(content, &c->sum);
}

static void closed_drop(struct simnode *n, bool (*which)(const struct closed *c))
{
	struct oracle *o = n->w->oracle;
	uint32_t kept = 0;

	for (uint32_t k = 0; k < o->closed_count; k++)
		if (o->closed[k].node != n->no || !which(&o->closed[k]))
			o->closed[kept++] = o->closed[k];
	o->closed_count = kept;
}

static bool unsealed(const struct closed *c)
{
	return !c->sealed;
}

static bool unsynced(const struct closed *c)
{
	return !c->synced;
}

void oracle_removed(struct simnode *n)
{
	closed_drop(n, unsealed);
}

void oracle_synced(struct simnode *n)
{
	struct oracle *o = n->w->oracle;

	for (struct closed *c = o->closed; c && c < o->closed + o->closed_count; c++) {
		if (c->node != n->no)
			continue;
		c->synced = true;
		c->seal_synced = c->sealed;
	}
}

void oracle_power_cut(struct simnode *n)
{
	struct oracle *o = n->w->oracle;

	closed_drop(n, unsynced);
	drafts_truncate(n, n->disk.journal.len);
	for (uint32_t k = 0; k < o->closed_count; k++)
		if (o->closed[k].node == n->no)
			o->closed[k].sealed = o->closed[k].seal_synced;
	for (struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		if (n->w->p->unsynced && s->node == n->no && s->at >= n->disk.journal.len)
			s->lost_unsynced = true;
	o->before[n->no].known = false;
}

void oracle_gone(struct simnode *n)
{
	n->w->oracle->before[n->no].known = false;
}

void oracle_cut_off(struct simnode *n)
{
	struct oracle *o = n->w->oracle;

	for (uint32_t k = 0; k < o->bundles_count; k++)
		if (o->bundles[k].node == n->no && o->bundles[k].at >= n->disk.journal.len)
			o->bundles[k].may_be_lost = true;
	returning_cut_off(n);
}

void oracle_joined(struct simnode *n)
{
	n->w->oracle->joined[n->no] = n->w->oracle->bundles_count;
}

bool oracle_joiner_wrote_early(const struct world *w)
{
	const struct oracle *o = w->oracle;

	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		if (is_early(w, s->node, s->vec))
			return true;
	return o->joiner_wrote_early;
}

void oracle_image(struct simnode *n)
{
	n->w->oracle->images[n->no] = n->w->oracle->bundles_count;
}

static bool any_closed(const struct closed *c)
{
	(void)c;
	return true;
}

void oracle_restored(struct simnode *n)
{
	struct oracle *o = n->w->oracle;
	struct line l = {n->no, o->images[n->no], o->bundles_count};

	closed_drop(n, any_closed); /* what came after the image was given up */
	wr_reset(&o->viewed[n->no]);
	drafts_truncate(n, 0); /* the numbers of the image's drafts may have been reused */
	for (uint32_t k = l.from; k < l.to; k++)
		if (o->bundles[k].node == n->no)
			o->bundles[k].may_be_lost = o->bundles[k].author_lacks = true;
	if (o->lines_count == o->lines_room) {
		o->lines_room = o->lines_room ? o->lines_room * 2 : 4;
		o->lines = realloc(o->lines, o->lines_room * sizeof(*o->lines));
		assert(o->lines);
	}
	o->lines[o->lines_count++] = l;
	o->before[n->no].known = false;
}

/* ---- bundles ---- */

/* Both are sorted: one pass, as liars name thousands. */
static struct vector *vector_after(const struct vector *before, const struct vector *delta)
{
	uint32_t rest = before ? before->count : 0, more = delta ? delta->count : 0, n = 0;
	struct where *at = malloc((rest + more + 1) * sizeof(*at));

	assert(at);
	for (uint32_t a = 0, b = 0; a < rest || b < more;) {
		if (b == more || (a < rest && before->at[a].inc < delta->at[b].inc)) {
			at[n++] = before->at[a++];
			continue;
		}
		a += a < rest && before->at[a].inc == delta->at[b].inc;
		if (delta->at[b].seq != LOG_DELTA_GONE)
			at[n++] = delta->at[b];
		b++;
	}
	struct vector *v = vector_new(at, n);
	assert(v);
	free(at);
	return v;
}

/* A new incarnation began while it was being sealed: its records go out in a bundle of that. */
static bool comes_too_late(const struct simnode *n, const struct bundle *b)
{
	return log_current(n->node->log) != b->head.inc;
}

static void add_bundle(struct simnode *n, struct bundle *b, bool lie)
{
	struct oracle *o = n->w->oracle;
	const struct vector *before = NULL;

	for (uint32_t k = 0; k < b->count; k++)
		n->w->highest_t = MAX(n->w->highest_t, b->records[k].t);
	for (uint32_t k = 0; k < o->bundles_count; k++) {
		const struct bundle_head *h = &o->bundles[k].b->head;
		if (h->inc != b->head.inc)
			continue;
		/* What its journal has lost, or another life made, may be given the number again.
		 */
		if (h->seq == b->head.seq && !n->liar && !o->bundles[k].may_be_lost)
			world_fail(n->w, "node %u: bundle %llu of one incarnation made twice",
				   n->no, (unsigned long long)h->seq);
		if (memcmp(&o->bundles[k].b->hash, &b->head.prev, sizeof(b->head.prev)) == 0)
			before = o->bundles[k].listed;
	}
	if (o->bundles_count == o->bundles_room) {
		o->bundles_room = o->bundles_room ? o->bundles_room * 2 : 64;
		o->bundles = realloc(o->bundles, o->bundles_room * sizeof(*o->bundles));
		assert(o->bundles);
	}
	struct vector *listed = vector_after(before, b->head.delta);

	n->w->counts[COUNT_FOLDED] += vector_generation(listed) > 0;
	o->bundles[o->bundles_count++] =
		(struct seen){.b = b,
			      .vec = vector_unfold(log_ended_bind(n->node->log, listed)),
			      .listed = listed,
			      .node = n->no,
			      .lie = lie,
			      .may_be_lost = n->liar || comes_too_late(n, b),
			      .at = simdisk_payload_at(&n->disk)};
}

void oracle_bundle(struct simnode *n, struct bytes raw)
{
	struct bundle *b;
	enum err e = simpool_open(n, raw, true, &b);

	if (e) {
		world_fail(n->w, "node %u: its own bundle does not open: %s", n->no, err_text(e));
		return;
	}
	add_bundle(n, b, false);
	needed_published(n, &n->w->oracle->bundles[n->w->oracle->bundles_count - 1]);
}

bool oracle_honest(const struct world *w, uint64_t inc)
{
	for (uint32_t k = 0; k < w->oracle->bundles_count; k++)
		if (w->oracle->bundles[k].b->head.inc == inc)
			return !w->nodes[w->oracle->bundles[k].node].liar;
	return false;
}

uint32_t oracle_bundles(const struct world *w, uint64_t except)
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < w->oracle->bundles_count; k++)
		count += !w->nodes[w->oracle->bundles[k].node].liar &&
			 !(except >> w->oracle->bundles[k].node & 1);
	return count;
}

void oracle_lie(struct simnode *n, struct bytes raw)
{
	struct bundle *b;

	if (simpool_open(n, raw, true, &b) == ERR_OK)
		add_bundle(n, b, true);
}

bool oracle_any_record(const struct simnode *n, struct dot *dot, struct inode_id *inode)
{
	struct world *w = n->w;
	const struct oracle *o = w->oracle;
	uint32_t at = o->bundles_count ? (uint32_t)world_below(w, o->bundles_count) : 0;

	for (uint32_t k = 0; k < o->bundles_count; k++) {
		const struct seen *s = &o->bundles[(at + k) % o->bundles_count];
		bool held = vector_get(node_vector(n->node), s->b->head.inc) >= s->b->head.seq;
		if (s->node == n->no || s->b->count == 0 || (!held && !w->p->forks))
			continue;
		uint32_t j = (uint32_t)world_below(w, s->b->count);
		*dot = s->b->records[j].dot;
		*inode = s->b->records[j].inode;
		return true;
	}
	return false;
}

bool oracle_knows_inode(const struct simnode *n, struct inode_id inode)
{
	const struct oracle *o = n->w->oracle;

	for (uint32_t k = 0; k < o->bundles_count; k++) {
		const struct bundle *b = o->bundles[k].b;

		if (o->bundles[k].lie ||
		    vector_get(node_vector(n->node), b->head.inc) < b->head.seq)
			continue;
		for (uint32_t j = 0; j < b->count; j++)
			if (inode_equal(b->records[j].inode, inode))
				return true;
	}
	return false;
}

/* ---- restarts ---- */

/* All bundles of a rebuild share one limit of work.  It may therefore hold one that was applied
 * before, and the next rebuild may apply that one again. */
static bool holds_slow_bundle(struct simnode *n)
{
	struct node_aside at[SIM_NODES_MAX];
	const uint32_t count = MIN(node_aside(n->node, at, SIM_NODES_MAX), (uint32_t)SIM_NODES_MAX);

	for (uint32_t k = 0; k < count; k++)
		if (at[k].brake == BRAKE_SLOW)
			return n->config.brake.work != 0;
	return false;
}

void oracle_ends(struct simnode *n, bool clean)
{
	struct before *b = &n->w->oracle->before[n->no];

	if (clean && !node_idle(n->node))
		world_fail(n->w, "node %u: stops though it is not idle", n->no);
	/* If the tree is still to be made again, the start does that. */
	b->known = node_settled(n->node) && oracle_digest(n, &b->digest);
	b->held_slow = holds_slow_bundle(n);
}

void oracle_upgraded(struct simnode *n)
{
	n->w->oracle->before[n->no].upgraded = true;
}

void oracle_started(struct simnode *n, bool last)
{
	struct before *b = &n->w->oracle->before[n->no];
	struct hash digest;

	oracle_check(n);
	if (!oracle_digest(n, &digest)) {
		world_fail(n->w, "node %u: view_digest() fails", n->no);
		return;
	}
	bool same = b->known && memcmp(&b->digest, &digest, sizeof(digest)) == 0;
	if (!same && !last)
		return;
	/* An old device that joined during a dispute shows the file until it is removed again. */
	const bool disputed = b->upgraded && view_depends_on_discards(node_view(n->node));
	if (b->known && !same && !disputed && !b->held_slow && !holds_slow_bundle(n))
		world_fail(n->w, "node %u: %s changed the view", n->no,
			   b->upgraded ? "an upgrade" : "a restart that lost nothing");
	b->known = b->upgraded = false;
}

/* Deleted directories that refer to each other are never collected.  A checkpoint drops them, but
 * a device has them until it rebuilds its tree: peerfs-merge(7). */
static uint64_t count_deleted_dirs(struct view *v)
{
	struct walk all = {.prefix = rows_key(TABLE_DIR)};
	struct dir_glance dir;
	uint64_t count = 0;

	while (rows_each(v, &all, NULL))
		count += cells_glance(v, rows_key_inode_at(&all.at, 1), &dir) && !dir.live;
	return count;
}

bool oracle_forgotten(struct world *w)
{
	uint64_t inodes = 0;

	for (uint32_t k = 0; k < w->count; k++) {
		struct forgetting f = {0};
		struct node *n = w->nodes[k].node;
		/* One that is alone publishes nothing, so what it removed stays. */
		if (!world_counts(w, k) || (n && !node_idle(n)))
			continue;
		if (!n)
			return false;
		if (view_forgetting(node_view(n), &f) || f.listed)
			return false;
		uint64_t known = view_inodes(node_view(n));
		if (w->checkpointing)
			known -= count_deleted_dirs(node_view(n));
		inodes = inodes ? inodes : known;
		if (known != inodes)
			return false;
	}
	return true;
}
