// SPDX-License-Identifier: MIT
/* claims.c - see claims.h */
#include "replica/claims.h"
#include "base/room.h"
#include "replica/content/open_files.h"
#include "replica/parts/accept/node_guard.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/special/toolfile.h"
#include "replica/tree/view/root_keys.h"
#include <stdio.h>
#include <stdlib.h>

#define WITNESS_WAITS_FOR (DOUBT_UNSETTLED | DOUBT_BEHIND)
#define PREFIX "peerfs.claim."
#define FORCED_PREFIX "peerfs.claim-forced."
#define QUARANTINES_MAX 64

enum { FLAG_HELD = 1, FLAG_COMMAND = 2, FLAG_LOCK = 4 };

void claims_key(const struct claim *c, const struct device_id *forced_by, char ret[CLAIMS_KEY_MAX])
{
	char device[2 * sizeof(c->device.b) + 1];

	ids_hex(BYTES_OF(c->device.b), device);
	(void)snprintf(ret, CLAIMS_KEY_MAX, "%s%s.%04x", forced_by ? FORCED_PREFIX : PREFIX, device,
		       (unsigned)c->slot);
}

void claims_encode(const struct claim *c, const struct device_id *forced_by, struct wr *to)
{
	wr_u64(to, c->id);
	wr_u64(to, (uint64_t)c->since_ms);
	wr_raw(to, forced_by ? forced_by : &c->device, sizeof(c->device));
	if (forced_by)
		return;
	wr_u16(to, c->slot);
	wr_u8(to, (c->is_held ? FLAG_HELD : 0) | (c->is_command ? FLAG_COMMAND : 0) |
			  (c->is_lock ? FLAG_LOCK : 0));
	ids_key_inode(to, c->dir);
	wr_bytes(to, bytes_text(c->path));
}

static struct bytes name_at(const struct claim *c, size_t offset)
{
	return (struct bytes){(const uint8_t *)c->path + offset, strcspn(c->path + offset, "/")};
}

bool claims_decode(struct bytes value, struct claim *ret)
{
	struct rd r = rd_of(value);

	memset(ret, 0, sizeof(*ret));
	ret->id = rd_u64(&r);
	ret->since_ms = (int64_t)rd_u64(&r);
	rd_copy(&r, &ret->device, sizeof(ret->device));
	ret->slot = rd_u16(&r);
	const uint8_t flags = rd_u8(&r);

	ret->is_held = flags & FLAG_HELD;
	ret->is_command = flags & FLAG_COMMAND;
	ret->is_lock = flags & FLAG_LOCK;
	ret->dir = ids_rd_key_inode(&r);
	const struct bytes path = rd_bytes(&r, rd_left(&r));

	if (!path.at || path.len >= sizeof(ret->path))
		return false;
	memcpy(ret->path, path.at, path.len);
	for (size_t i = 0; i <= path.len; i += name_at(ret, i).len + 1)
		if (!name_ok(name_at(ret, i)))
			return false;
	return strlen(ret->path) == path.len && ret->slot < CLAIMS_SLOTS && ret->since_ms >= 0 &&
	       (flags <= (FLAG_HELD | FLAG_COMMAND) || flags == (FLAG_HELD | FLAG_LOCK));
}

/* Append the claim under a key, unless it is invalid or its device was never a member. */
static enum err load_one(struct node *n, const char *key, struct claims *list)
{
	char expected[CLAIMS_KEY_MAX];
	struct bytes value;
	struct claim c;
	const enum err e = view_xattr(n->view, INODE_ROOT, bytes_text(key), &value);

	if (e || !claims_decode(value, &c) || !node_knows(n, &c.device))
		return e;
	claims_key(&c, NULL, expected);
	if (strcmp(key, expected) != 0)
		return ERR_OK;
	c.is_mine = device_equal(&c.device, &n->config.device.pub);
	claims_key(&c, &c.forced_by, expected);
	if (!view_xattr(n->view, INODE_ROOT, bytes_text(expected), &value)) {
		struct rd r = rd_of(value);

		c.is_forced = rd_u64(&r) == c.id && rd_u64(&r) == (uint64_t)c.since_ms;
		rd_copy(&r, &c.forced_by, sizeof(c.forced_by));
	}
	struct claim *at = room_for_one(list->at, list->count, &list->room, sizeof(c));

	if (!at)
		return fail(ERR_NOMEM);
	list->at = at;
	at[list->count++] = c;
	return ERR_OK;
}

enum err claims_load(struct node *n, struct claims *list)
{
	struct root_keys keys = {.view = n->view, .prefix = PREFIX};

	list->count = 0;
	while (root_keys_next(&keys)) {
		const enum err e = load_one(n, keys.key, list);

		if (e)
			return e;
	}
	return keys.error;
}

void claims_fini(struct claims *list)
{
	free(list->at);
}

/* Return true if a device has a session with this one, or with one of its peers. */
static bool is_reachable(struct node *n, const struct device_id *device)
{
	for (uint32_t i = 0; i < spread_count(n->spread); i++) {
		const struct peer *p = spread_at(n->spread, i);

		if (device_equal(&p->device, device) ||
		    contacts_has(&p->contacts, gossip_id(device)))
			return true;
	}
	return false;
}

bool claims_counts(struct node *n, const struct claim *c)
{
	return !c->is_forced && node_role(n, &c->device) >= ROLE_WRITER &&
	       (!c->is_lock || c->is_mine || is_reachable(n, &c->device));
}

struct place claims_place(const struct claim *c)
{
	const char *slash = strrchr(c->path, '/');

	return (struct place){c->dir, bytes_text(slash ? slash + 1 : c->path)};
}

struct place claims_named_place(struct node *n, const struct claim *c)
{
	struct shown dir = {.id = INODE_ROOT};

	for (size_t i = 0; strchr(c->path + i, '/'); i += name_at(c, i).len + 1)
		if (view_lookup(n->view, dir.id, name_at(c, i), &dir))
			return (struct place){{0, 0}, claims_place(c).name};
	return (struct place){dir.id, claims_place(c).name};
}

static bool is_at(struct node *n, const struct claim *c, struct place at)
{
	struct shown a, b; /* directories that were created apart may be shown as one */

	return bytes_equal(claims_place(c).name, at.name) && !view_find(n->view, at.parent, &a) &&
	       ((!view_find(n->view, c->dir, &b) && inode_equal(a.id, b.id)) ||
		inode_equal(a.id, claims_named_place(n, c).parent));
}

bool claims_overlap(struct node *n, const struct claim *a, const struct claim *b)
{
	return strcmp(a->path, b->path) == 0 || is_at(n, a, claims_place(b)) ||
	       is_at(n, b, claims_place(a));
}

/* Order the claims on one name.  A pending claim of this device has no effect. */
static int rank(const struct claim *c)
{
	if (!c || !c->is_held)
		return c && !c->is_mine;
	return (c->is_lock ? 2 : 4) + c->is_mine;
}

static const struct claim *find_at(struct node *n, const struct claims *list, struct place at)
{
	const struct claim *found = NULL;

	for (uint32_t i = 0; i < list->count; i++) {
		const struct claim *c = &list->at[i];

		if (rank(c) > rank(found) && is_at(n, c, at) && claims_counts(n, c))
			found = c;
	}
	return found;
}

const struct claim *claims_find(struct node *n, const struct claims *list, struct place at)
{
	const struct claim *c = find_at(n, list, at);
	struct shown s;

	if (c || !at.name.len)
		return c;
	/* The lock of a LevelDB or RocksDB database covers all files in its directory. */
	c = find_at(n, list, (struct place){at.parent, bytes_text(TOOLFILE_LEVELDB_LOCK)});
	if (!c || !c->is_lock ||
	    view_lookup(n->view, at.parent, bytes_text(TOOLFILE_LEVELDB_MARKER), &s))
		return NULL;
	return c;
}

bool claims_protect(struct node *n, struct place at)
{
	auto_claims list = {0};
	const struct claim *c = claims_load(n, &list) ? NULL : claims_find(n, &list, at);

	return c && !c->is_mine;
}

const struct claim *claims_rival(struct node *n, const struct claims *list, const struct claim *c)
{
	const struct claim *found = NULL;

	for (uint32_t i = 0; i < list->count; i++) {
		const struct claim *other = &list->at[i];

		if (!claims_overlap(n, other, c) || !claims_counts(n, other) ||
		    (device_equal(&other->device, &c->device) &&
		     (other->id == c->id || other->is_command != c->is_command || other->is_lock ||
		      c->is_lock)))
			continue;
		if (other->is_held)
			return other;
		if (!found || other->id < found->id)
			found = other;
	}
	return found;
}

uint16_t claims_free_slot(const struct claims *list)
{
	uint16_t slot = 0;

	for (uint32_t i = 0; i < list->count; i++)
		if (list->at[i].is_mine && list->at[i].slot == slot)
			slot++;
	return slot;
}

bool claims_may_be_hidden(struct node *n)
{
	struct node_aside all[QUARANTINES_MAX];

	for (uint32_t i = node_aside(n, all, QUARANTINES_MAX); i-- > 0;)
		if (all[i].why == ASIDE_BRAKE || (!all[i].is_rejected && !all[i].is_retired &&
						  node_role(n, &all[i].device) >= ROLE_WRITER))
			return true;
	return false;
}

static bool has_confirmed(struct node *n, const struct node_member *m, struct where *published)
{
	const struct peer *p = spread_find(n->spread, m->peer);
	const uint64_t own = log_current(n->log);
	struct node_guard_peer guard;

	if (!published->seq && outbox_concerns(n->outbox, INODE_ROOT))
		return false;
	if (!published->seq)
		*published = (struct where){own, vector_get(log_held(n->log), own)};
	if (node_trust_doubts(n, WITNESS_WAITS_FOR) || claims_may_be_hidden(n))
		return false;
	node_guard_peer(n, &m->device, &guard);
	if (m->self || !p || !m->heard || guard.holds)
		return m->self;
	/* If the current log is still empty, the claim is in an earlier one. */
	return published->seq ? vector_get(p->theirs, published->inc) >= published->seq : !m->lacks;
}

struct claim_witness claims_witness(struct node *n, const struct node_member *m,
				    enum claim_quorum quorum, bool is_named,
				    struct where *published)
{
	struct claim_witness w = {.is_writer = m->role >= ROLE_WRITER && !m->sheet,
				  .is_helper = m->role == ROLE_HELPER,
				  .is_self = m->self,
				  .is_connected = m->connected || m->self,
				  .is_named = is_named};

	w.has_confirmed = claim_rule_is_asked(quorum, &w) && has_confirmed(n, m, published);
	return w;
}

enum claim_step claims_next_step(const struct claim *c, bool is_stored, const struct claim *rival,
				 enum claim_verdict verdict)
{
	const struct claim_facts facts = {.is_stored = is_stored,
					  .is_held = c->is_held,
					  .verdict = verdict,
					  .has_rival = rival != NULL,
					  .is_rival_first =
						  rival && (rival->is_held || rival->id <= c->id)};

	return claim_rule_next(&facts);
}

static void add_written(void *inodes, const struct open_file *file)
{
	if (file->has_writer)
		wr_raw(inodes, &file->inode, sizeof(file->inode));
}

void claims_list_written(struct node *n, struct wr *inodes)
{
	open_files_each(n->content, add_written, inodes);
}
