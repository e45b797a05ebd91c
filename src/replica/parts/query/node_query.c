// SPDX-License-Identifier: MIT
/* node_query.c - questions about a node; none changes anything. */
#include "replica/parts/query/node_query.h"
#include "replica/content/content_database.h"
#include "replica/content/content_sidecar.h"
#include "replica/content/reads.h"
#include "replica/content/waiting_drafts.h"
#include "replica/members/roster_warning.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_heard.h"
#include "replica/parts/keeping/node_distrust.h"
#include "replica/parts/keeping/node_pieces.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/parts/peers/admit.h"
#include "replica/parts/peers/node_people.h"
#include "replica/parts/time/node_clock.h"
#include "replica/retention/evict.h"
#include "replica/transfer/relay.h"

#define COUNT_LOOKS 512 /* at chunks, in one call: some milliseconds */

struct view *node_view(struct node *n)
{
	return n->view;
}

enum err node_seek(struct node *n, uint64_t file, uint64_t off, bool hole, uint64_t *ret)
{
	return content_seek(n->content, file, off, hole, ret);
}

struct by_ino {
	struct node *n;
	uint64_t ino;
	struct inode_id found;
	bool is;
};

static bool made_by(void *arg, uint64_t life)
{
	struct by_ino *b = arg;
	struct view_attr a;

	b->is = ids_of_ino(b->ino, life, &b->found) &&
		view_stat(b->n->view, b->found, &a) == ERR_OK;
	return !b->is;
}

enum err node_by_ino(struct node *n, uint64_t ino, struct inode_id *ret)
{
	struct by_ino b = {
		.n = n, .ino = ino, .found = INODE_ROOT, .is = ino == ids_ino(INODE_ROOT)};
	enum err e = b.is ? ERR_OK : log_lives(n->log, made_by, &b);

	if (e)
		return e;
	*ret = b.found;
	return b.is ? ERR_OK : ERR_NOENT;
}

enum err node_lookup(struct node *n, struct inode_id dir, struct bytes name, struct shown *ret)
{
	return content_sidecar_lookup(n->content, dir, name, ret);
}

enum err node_next(struct node *n, struct inode_id dir, struct bytes after, struct shown *ret)
{
	return content_sidecar_next(n->content, dir, after, ret);
}

enum err node_find(struct node *n, struct inode_id id, struct shown *ret)
{
	return content_sidecar_find(n->content, id, ret);
}

struct inode_id node_database_of(struct node *n, struct inode_id id)
{
	const struct sidecar *sc = content_sidecar_get(n->content, id);

	return sc ? sc->is.database : (struct inode_id){0, 0};
}

bool node_database_misleads(struct node *n, const struct shown *entry)
{
	return content_database_misleads(n->databases, entry);
}

/* ---- for the sealer ---- */

enum sqlite_kind node_work_journal(struct node *n, uint64_t work)
{
	return content_work_journal(n->content, work);
}

enum err node_work_map(struct node *n, uint64_t work, uint64_t off, uint64_t len,
		       struct node_map *map)
{
	struct sink sink = {.pieces = map->pieces,
			    .max = map->count,
			    .missing = map->missing,
			    .missing_max = map->missing_count};
	enum err e = content_work_map(n->content, work, off, len, &sink);

	map->count = sink.count;
	map->missing_count = sink.missing_count;
	return !e && sink.missing_count ? ERR_AGAIN : e;
}

bool node_next_waiting_draft(struct node *n, uint64_t after, struct waiting_draft *ret)
{
	return waiting_drafts_next(n->content, after, ret);
}

uint64_t node_work_size(struct node *n, uint64_t work)
{
	return content_work_size(n->content, work);
}

enum err node_work_reuse(struct node *n, uint64_t work, uint64_t off, struct entry *ret)
{
	return content_work_reuse(n->content, work, off, ret);
}

enum err node_known(struct node *n, const struct entry *e, struct bytes plain, struct entry *ret)
{
	struct entry had;
	enum err err = mapping_known(n->kv, &e->id, &had);

	if (!err && e->kind == ENTRY_NODE)
		err = mapping_node_is(n->kv, &had.name, plain);
	if (err)
		return err;
	node_collect_keep(n, &had.name);
	evict_reused(n->evict, &had.name, n->now);
	*ret = had;
	return ERR_OK;
}

bool node_query_candidate(struct node *n, uint64_t work, struct reuse_search *search,
			  const struct entry *chunk, struct piece *ret)
{
	*ret = (struct piece){.kind = PIECE_CHUNK, .len = chunk->len, .entry = *chunk};
	if (chunk->stored) /* node_known() has found it */
		return !mapping_piece(n->kv, &chunk->name, &ret->addr, &(uint8_t){0},
				      &(uint32_t){0});
	if (!content_ingest_candidate(n->content, work, search, ret))
		return false;
	node_collect_keep(n, &ret->entry.name);
	evict_reused(n->evict, &ret->entry.name, n->now);
	return true;
}

void node_query_guide(struct node *n, uint64_t work, uint64_t page, struct boundaries *ret)
{
	boundaries_begin(n->content, work, page, ret);
}

struct boundary_advice node_query_boundary(struct node *n, struct boundaries *b, uint64_t off,
					   uint64_t size)
{
	return boundaries_next(n->content, b, off, size);
}

uint64_t node_query_import(struct node *n, uint64_t file)
{
	return content_ingest_import(n->content, file, n->now);
}

static bool has_helper(const struct roster *roster)
{
	for (uint32_t k = 0; k < roster_count(roster); k++)
		if (roster_role(roster, &roster_at(roster, k)->device) == ROLE_HELPER)
			return true;
	return false;
}

struct early_offer node_query_early_offer(struct node *n, uint64_t file, struct early_folder folder)
{
	folder.has_helper = has_helper(n->roster);
	return early_offer(n->content, file, &folder);
}

bool node_query_early_begin(struct node *n, uint64_t file, struct early_folder folder,
			    struct early_job *ret)
{
	folder.has_helper = has_helper(n->roster);
	return early_begin(n->content, file, &folder, n->now, ret);
}

bool node_query_early_follow(struct node *n, uint64_t file, struct early_folder folder,
			     struct early_job *ret)
{
	folder.has_helper = has_helper(n->roster);
	return early_follow(n->content, file, &folder, n->now, ret);
}

enum err node_query_last_entries(struct node *n, const struct manifest *root, uint8_t depth,
				 struct entry *ret, uint32_t *ret_count)
{
	return mapping_last_entries(n->kv, root, depth, ret, ret_count);
}

bool node_expects(struct node *n, uint64_t peer, const struct hash *name, uint8_t *kind)
{
	return fetch_expects(n->fetch, peer, name, kind);
}

uint64_t node_take_unasked(struct node *n, uint64_t peer)
{
	struct peer *p = spread_find(n->spread, peer);
	const uint64_t before = p ? p->unasked : 0;

	if (p)
		p->unasked = 0;
	return before;
}

uint32_t node_member_sessions(struct node *n, uint64_t ret[NODE_PEERS_MAX])
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < spread_count(n->spread) && count < NODE_PEERS_MAX; k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (!p->joining && !p->we_join)
			ret[count++] = p->session;
	}
	return count;
}

uint32_t node_peer_incarnations(struct node *n, uint64_t peer)
{
	const struct peer *p = spread_find(n->spread, peer);

	return p && p->theirs ? p->theirs->count : 0;
}

uint64_t node_unsealed(const struct node *n)
{
	return content_bytes(n->content);
}

uint64_t node_unsealed_since(const struct node *n)
{
	return content_written_since(n->content);
}

bool node_segment_in_use(struct node *n, uint64_t segment)
{
	return content_segment_in_use(n->content, segment);
}

void node_keys(struct node *n, struct node_keys *ret)
{
	uint8_t first[KEY_LEN];

	memset(ret, 0, sizeof(*ret));
	if (!roster_key(n->roster, ROSTER_FIRST_EPOCH, first))
		return;
	seal_fixed_keys(first, ret->id_key, ret->cut_key);
	explicit_bzero(first, sizeof(first));
	ret->have = !node_keys_of(n, node_roster_epoch(n), &ret->newest);
}

enum err node_keys_of(struct node *n, uint32_t epoch, struct seal_keys *ret)
{
	uint8_t key[KEY_LEN];

	if (!roster_key(n->roster, epoch, key))
		return ERR_NOENT;
	seal_keys_init(ret, key, epoch);
	explicit_bzero(key, sizeof(key));
	return ERR_OK;
}

void node_secrets(struct node *n, void (*show)(const void *at, size_t len))
{
	show(n, sizeof(*n));
	roster_secrets(n->roster, show);
}

bool node_key_exposed(struct node *n)
{
	return node_roster_has_keys(n) && roster_exposed(n->roster, node_roster_epoch(n));
}

/* ---- members ---- */

bool node_is_member(struct node *n)
{
	return node_roster_admits(n) && core_own_role(n) != ROLE_NONE;
}

bool node_folder_name(struct node *n, char name[MEMBER_NAME_MAX + 1])
{
	return roster_name(n->roster, name);
}

/* Return true if this device holds every bundle that a peer is known to have. */
static bool holds_all_of(const struct node *n, const struct peer *p)
{
	if (vector_covers(log_held(n->log), p->theirs))
		return true;
	if (!vector_covers(log_held(n->log), p->received.vector))
		return false;
	/* The peer has sent bundles since its last vector.  One of a forked log has the number that
	 * its author gave it, but is held under that of its branch. */
	struct vector *held = log_held_as_one(n->log);
	const bool holds_all = vector_covers(held, p->theirs);

	vector_unref(held);
	return holds_all;
}

static void describe(struct node *n, const struct roster_member *m, struct node_member *ret)
{
	*ret = (struct node_member){
		.device = m->device, .role = m->role, .left = m->left, .sheet = m->sheet};
	memcpy(ret->name, m->name, sizeof(ret->name));
	memcpy(ret->joined_as, m->joined_as, sizeof(ret->joined_as));
	memcpy(ret->addr, m->addr, MIN(sizeof(ret->addr), sizeof(m->addr)));
	ret->aside = m->role == ROLE_NONE ? 0 : stable_aside(n->stable, &m->device);
	ret->keeps = keepers_rule(n->keepers, &m->device, &(struct holding_rule){NULL, NULL});
	ret->is_distrusted = node_distrust_has(n, &m->device);
	ret->self = device_equal(&m->device, &n->config.device.pub);
	ret->store = ret->keeps ? node_stores_state(n, &m->device) : STORE_WORKS;
	ret->heard_ms = core_is_other_member(n, m) ? node_heard_ms(n, &m->device) : 0;
	if (ret->keeps && !ret->self) {
		const struct keepers_contact *c = keepers_contact(n->keepers, &m->device);

		ret->is_silent = c->state == KEEPERS_SILENT && !c->is_distrusted;
		ret->is_replaced = c->is_replaced;
		ret->is_full = c->is_online && c->store == STORE_FULL && m->role != ROLE_HELPER;
		ret->contact_ms = c->is_online ? node_clock_wall_ms(n) : c->last_ms;
	}
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);
		if (!device_equal(&p->device, &m->device))
			continue;
		ret->connected = true;
		ret->peer = p->session;
		ret->lacks = log_lacks(n->log, p->theirs);
		ret->heard = p->greeted && p->has_sent_contacts && holds_all_of(n, p);
		ret->fetched = p->fetched;
		ret->served = p->served;
		ret->wrong = p->wrong;
		ret->far = p->class == RATELIMIT_WAN;
		ret->is_full |=
			p->keep.full && keepers_is_helper(n->keepers, &m->device) &&
			keepers_progress(n->keepers, &m->device, p->theirs) == KEEPERS_PARTIAL;
	}
	if (!ret->connected)
		ret->relayed = relay_route(n->relay, &m->device, &ret->through);
}

uint32_t node_members(struct node *n, struct node_member *ret, uint32_t max)
{
	uint32_t count = 0, excess = roster_count(n->roster) - MIN(roster_count(n->roster), max);

	for (uint32_t k = 0; k < roster_count(n->roster) && count < max; k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (excess && m->role == ROLE_NONE) /* the earliest former members make way */
			excess--;
		else
			describe(n, m, &ret[count++]);
	}
	struct roster_member skipped;

	for (uint32_t k = 0; count < max && roster_warning_next_skipped(n->roster, &k, &skipped);)
		describe(n, &skipped, &ret[count++]);
	return count;
}

void node_display_name(struct node *n, const struct device_id *d, char name[MEMBER_NAME_MAX + 1])
{
	const struct roster_member *m = roster_find(n->roster, d);

	(void)snprintf(name, MEMBER_NAME_MAX + 1, "%s", m ? m->name : "");
}

bool node_has_member_session(struct node *n)
{
	return spread_listening(n->spread);
}

bool node_invites(struct node *n, int64_t wall_ms)
{
	const struct people *people = core_own_role(n) == ROLE_ADMIN ? node_people_get(n) : NULL;

	return people && admit_has_open_invitation(n->kv, n->roster, people, wall_ms);
}

/* ---- figures ---- */

void node_counts(struct node *n, struct node_counts *ret)
{
	*ret = (struct node_counts){.inodes = view_inodes(n->view),
				    .files = view_names(n->view),
				    .bundles = log_arrivals(n->log) - 1,
				    .waiting_bundles = log_waiting(n->log),
				    .set_aside = log_unapplied(n->log),
				    .records_held = outbox_count(n->outbox),
				    .works = content_works(n->content),
				    .bytes_unsealed = content_bytes(n->content),
				    .parked_reads = reads_count(n->reads)};
	node_pieces_count(n, ret);
	struct forgetting f;

	if (view_forgetting(n->view, &f) == ERR_OK)
		ret->removed = f.inodes;
}

bool node_query_address(struct node *n, const struct hash *name, uint64_t *ret)
{
	uint32_t stored;
	uint8_t kind;

	return !mapping_piece(n->kv, name, ret, &kind, &stored);
}

bool node_query_base(struct node *n, uint64_t work, struct manifest *ret)
{
	const struct bytes base = content_ingest_base(n->content, work);

	return base.len && !manifest_decode(base, ret) && !ret->is_inline;
}

enum err node_query_entry(struct node *n, const struct manifest *root, uint64_t off,
			  struct piece *ret)
{
	struct sink sink = {.pieces = ret, .max = 1};
	struct entry entry;
	uint64_t start;

	assert(!root->is_inline && off < root->size);
	enum err e = mapping_find(n->kv, root, off, &entry, &start, &(struct missing){0});

	if (e && e != ERR_AGAIN)
		return e;
	*ret = (struct piece){.len = start + entry.len - off};
	if (!e)
		e = mapping_range(n->kv, root, off, ret->len, &sink);
	return !e && !sink.count ? ERR_AGAIN : e;
}

static bool map_first_chunk(struct node *n, struct content_range range, struct piece *ret)
{
	struct sink sink = {.pieces = ret, .max = 1};

	return !content_map(n->content, &range, &sink) && sink.count && ret->kind == PIECE_CHUNK;
}

bool node_query_chunk(struct node *n, uint64_t file, uint64_t off, struct piece *ret)
{
	struct content_range range = {.file = file, .off = off, .len = 1};

	/* A longer range would skip a missing chunk, and map the next one. */
	if (!map_first_chunk(n, range, ret))
		return false;
	range.len = ret->entry.len - ret->from;
	return map_first_chunk(n, range, ret);
}

enum err node_count_local(struct node *n, struct bytes manifest, struct mapping_count *c)
{
	const uint64_t reads_until = kv_disk_reads(n->kv) + KV_STEP_READS;
	struct manifest m;
	enum err e = manifest_decode(manifest, &m) ? fail(ERR_DAMAGED) : ERR_AGAIN;

	for (uint32_t k = 0;
	     e == ERR_AGAIN && k < COUNT_LOOKS && kv_disk_reads(n->kv) < reads_until; k++)
		e = mapping_count(n->kv, &m, 1, c);
	return e;
}

enum err node_local_bytes(struct node *n, struct bytes manifest, uint64_t *ret)
{
	struct manifest m;

	return manifest_decode(manifest, &m) ? fail(ERR_DAMAGED) : mapping_local(n->kv, &m, ret);
}

enum err node_names(struct node *n, struct bytes manifest, uint64_t *off, struct wr *to,
		    bool *lacks_node)
{
	struct manifest m;

	if (manifest_decode(manifest, &m))
		return fail(ERR_DAMAGED);
	return m.is_inline || *off >= m.size ? ERR_NOENT
					     : mapping_names(n->kv, &m, off, to, lacks_node);
}

enum err node_pieces(struct node *n, struct hash *after, uint32_t most, struct wr *to)
{
	return mapping_pieces(n->kv, after, most, to);
}

bool node_last_failure(struct node *n, struct inode_id inode, enum err *e, int64_t *wall_ms)
{
	return reads_last_failure(n->reads, inode, e, wall_ms);
}

const struct vector *node_vector(struct node *n)
{
	return log_applied(n->log);
}

struct pending_save node_query_saves(struct node *n, struct saves_query *query, uint64_t now)
{
	return pending_saves_find(n->content, query, now);
}

void node_check(struct node *n)
{
	part_check_all(n);
	view_check(n->view);
}
