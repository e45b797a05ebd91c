// SPDX-License-Identifier: MIT
/*
 * stranded_history.c - the earlier versions that would be lost with a retired member
 *
 * A keeper confirms only current files, and one that joined later lacks the earlier history.  So
 * the members are asked about each block that is missing here.  A leaving keeper that cannot be
 * asked is assumed to have them all.
 */
#include "daemon/rpc/members/stranded_history.h"
#include "base/cleanup.h"
#include "daemon/rpc/file_load.h"
#include "replica/parts/fs/node_absent.h"
#include "replica/parts/keeping/node_contact.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/history/history.h"

#define LOAD_MS 20000 /* without a block that arrives */
#define LOAD_FAILURES_MAX 3 /* each may take that long */
#define SLICES_MAX (1u << 19) /* of one version, whose manifest may claim any size */

struct search {
	struct host *host;
	struct node_member members[MEMBERS_MAX];
	uint32_t members_count;
	const struct node_member *leaving;
	unsigned failures_left; /* nothing is fetched at 0 */
	uint64_t versions;
};

struct slice {
	struct kv *kv;
	struct wr *missing;
	uint64_t bytes; /* of the missing blocks of all slices */
};

static enum err note_missing(void *arg, const struct missing *block)
{
	struct slice *slice = arg;

	if (mapping_has(slice->kv, &block->name) == ERR_OK)
		return ERR_OK;
	slice->bytes += block->stored;
	if (slice->missing->len / HASH_LEN < WIRE_NAMES_MAX)
		wr_raw(slice->missing, block->name.b, HASH_LEN);
	return slice->missing->bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Remove the blocks that other keepers have.  Returns ERR_NODATA if nobody has one of the rest. */
static enum err ask_members(const struct search *s, struct wr *missing)
{
	auto_wr lacking = {0};
	enum err e = ERR_OK;

	for (const struct node_member *m = s->members; m < s->members + s->members_count && !e; m++)
		if (missing->len && m != s->leaving && m->keeps && m->connected)
			e = host_offer(s->host, m->peer, missing, NULL);
	if (e || !missing->len || !s->leaving->connected)
		return e;
	wr_bytes(&lacking, wr_view(missing));
	e = lacking.bad ? fail(ERR_NOMEM) : host_offer(s->host, s->leaving->peer, &lacking, NULL);
	return !e && lacking.len ? ERR_NODATA : e;
}

struct verdict {
	uint64_t missing_bytes;
	bool is_stranded;
	bool lacks_node; /* so the blocks below it are unknown */
};

static enum err examine(const struct search *s, struct bytes content, struct verdict *ret)
{
	auto_wr missing = {0};
	struct slice slice = {.missing = &missing};
	struct mapping_walk walk = {.show = note_missing, .arg = &slice};
	struct manifest m;
	enum err e = manifest_decode(content, &m);

	*ret = (struct verdict){0};
	for (uint32_t i = 0; !e && walk.off < m.size && i < SLICES_MAX; i++) {
		wr_reset(&missing);
		walk.looks = WIRE_NAMES_MAX / 2; /* the rest is for manifest nodes */
		host_lock(s->host);
		slice.kv = node_absent_blocks(host_node(s->host));
		e = mapping_walk(slice.kv, &m, &walk);
		host_unlock(s->host);
		if (!e)
			e = ask_members(s, &missing);
		ret->is_stranded |= missing.len > 0;
	}
	ret->missing_bytes = slice.bytes;
	ret->lacks_node = walk.blind;
	return e;
}

static void load(struct search *s, struct inode_id file, struct dot version, bool nodes_only)
{
	const struct eventcount_limits limits = {.timeout_ms = LOAD_MS, .rest_ms = 1};
	struct event open = {.kind = EV_OPEN, .open = {.inode = file, .version = version}};

	if (!s->failures_left || host_step(s->host, &open))
		return;
	if (file_load(s->host, open.open.file, nodes_only, limits))
		s->failures_left--;
	(void)!host_release(s->host, open.open.file, false);
}

static enum err visit(struct search *s, struct inode_id file, const struct head *version)
{
	struct verdict v = {0};
	enum err e = version->content.len ? examine(s, version->content, &v) : ERR_OK;

	if (!e && v.lacks_node && s->failures_left) {
		load(s, file, version->o.dot, true);
		e = examine(s, version->content, &v);
	}
	if (e || !(v.is_stranded || v.lacks_node))
		return e == ERR_NODATA ? ERR_OK : e; /* it is lost already */
	s->versions++;
	/* It must not displace the current files, which are about to lose that member too. */
	if (v.missing_bytes <= host_cache_room(s->host))
		load(s, file, version->o.dot, false);
	return ERR_OK;
}

/* A deleted file has its last versions in the tree until its inode is collected. */
static enum err visit_deleted(struct search *s)
{
	enum err e = ERR_OK;

	for (struct inode_id id = {0, 0}; !e;) {
		auto_inode file = {0};

		host_lock(s->host);
		e = node_absent_next_deleted(host_node(s->host), &id, &file);
		host_unlock(s->host);
		for (uint32_t k = 0; !e && k < file.heads_count; k++)
			e = visit(s, id, &file.heads[k]);
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err visit_history(struct search *s)
{
	for (struct rkey at = {0};;) {
		auto_past version = {0};

		host_lock(s->host);
		enum err e = node_absent_next_replaced(host_node(s->host), &at, &version);

		host_unlock(s->host);
		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
		e = visit(s, version.inode, &version.h);
		if (e)
			return e;
	}
}

enum err stranded_history(struct host *h, const struct device_id *leaving, bool fetch,
			  uint64_t *ret)
{
	struct search *s = calloc(1, sizeof(*s));

	*ret = 0;
	if (!s)
		return fail(ERR_NOMEM);
	s->host = h;
	s->failures_left = fetch ? LOAD_FAILURES_MAX : 0;
	host_lock(h);
	s->members_count = node_members(host_node(h), s->members, MEMBERS_MAX);
	for (struct node_member *m = s->members; m < s->members + s->members_count; m++)
		if (device_equal(&m->device, leaving) && (m->connected || m->keeps))
			s->leaving = m;
		else if (node_contact_is_doubtful(host_node(h), &m->device))
			m->connected = false; /* it would answer from its index */
	host_unlock(h);
	enum err e = s->leaving ? visit_deleted(s) : ERR_OK;

	if (!e && s->leaving)
		e = visit_history(s);
	*ret = s->versions;
	free(s);
	return e;
}
