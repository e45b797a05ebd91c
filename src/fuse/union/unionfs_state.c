// SPDX-License-Identifier: MIT
/* unionfs_state.c - the attributes user.peerfs.*: part of unionfs.h */
#include "folder/jobs/hostcensus.h"
#include "folder/residency.h"
#include "fuse/union/unionfs.h"
#include "fuse/union/unionfs_impl.h"
#include "replica/parts/copies/grade.h"
#include <inttypes.h>

/* Return the inode that holds the contents shown under an id.  The caller holds the lock. */
static struct inode_id file_of(struct node *n, struct inode_id id)
{
	struct shown s;

	return !view_find(node_view(n), id, &s) && s.kind == SHOWN_COPY ? s.file : id;
}

/* Return true if an eviction has to wait for a keeper, and leaves contents here until then. */
static bool is_eviction_deferred(struct unionfs *u, struct inode_id inode)
{
	struct host_residency here;
	struct node_keeping keeping;

	host_lock(u->host);
	node_keeping(host_node(u->host), &keeping);
	host_unlock(u->host);
	if (!keeping.unreachable || keeping.keepers - keeping.unreachable >= keeping.wanted)
		return false;
	return !residency_of(u->host, inode, false, &here) && here.local > INLINE_BYTES_MAX;
}

enum err unionfs_pin(struct unionfs *u, struct inode_id inode, struct bytes value)
{
	const bool evicts = bytes_equal(value, bytes_text("evict"));
	struct event ev = {
		.kind = EV_PIN,
		.hold = {.yes = bytes_equal(value, bytes_text("keep")), .bytes = UINT64_MAX}};

	if (!evicts && !ev.hold.yes && !bytes_equal(value, bytes_text("auto")))
		return fail(ERR_INVAL);
	if (!unionfs_is_shared(u, inode)) /* an ignored file stays anyway */
		return evicts ? fail(ERR_PERM) : ERR_OK;
	host_lock(u->host);
	ev.hold.inode = file_of(host_node(u->host), inode);
	host_unlock(u->host);
	enum err e = host_step(u->host, &ev);

	ev.kind = EV_EVICT;
	if (!e && evicts)
		e = host_step(u->host, &ev);
	if (!e && evicts && is_eviction_deferred(u, inode))
		return fail(ERR_UNREACHABLE);
	return e == ERR_NODATA ? fail(ERR_PERM) : e;
}

static bool is_conflict(struct node *n, struct inode_id inode)
{
	struct shown s;

	return !view_find(node_view(n), inode, &s) &&
	       (s.kind == SHOWN_COPY || s.kept || s.suffixed);
}

static const char *state_of(struct node *n, struct inode_id inode, const struct node_stat *s,
			    const struct host_residency *here)
{
	if (is_conflict(n, inode))
		return "conflict";
	if (s->a.type != TYPE_FILE)
		return s->a.type == TYPE_DIR ? residency_state(*here) : "local";
	if (s->unsealed || !s->a.version.op)
		return "pending";
	uint64_t off = 0;
	struct node_stat now; /* what s borrows has gone */
	if (!node_stat(n, inode, 0, &now) && node_damaged(n, now.a.content, &off) == ERR_DAMAGED)
		return "damaged";
	return residency_state(*here);
}

/* Count the bytes that are on this device, if the key needs them. */
static struct host_residency count_here(struct unionfs *u, struct inode_id inode, const char *key)
{
	const bool state = strcmp(key, "state") == 0;
	const bool needed =
		state || strcmp(key, "progress") == 0 || strcmp(key, "local_bytes") == 0;
	struct host_residency here;

	if (!needed || residency_of(trees_host(u->trees, inode), inode, state, &here))
		return (struct host_residency){0, 0};
	return here;
}

static const char *pin_of(struct node *n, struct inode_id inode)
{
	struct node_holding h;

	node_holding(n, file_of(n, inode), &h);
	if (h.pinned_itself)
		return "keep";
	return h.pinned ? "inherited" : "auto";
}

/* Write the value of a key.  The caller holds the lock. */
static enum err describe(struct unionfs *u, struct inode_id inode, const char *key,
			 const struct host_residency *here, char *buf)
{
	const size_t size = UNIONFS_STATE_TEXT;
	struct node *n = trees_node(u->trees, inode);
	struct node_stat s;
	const enum err e = node_stat(n, inode, 0, &s);
	const struct claim *c = strcmp(key, "claim") == 0 ? unionfs_claim(u, inode) : NULL;

	if (e)
		return e;
	if (strcmp(key, "state") == 0)
		(void)snprintf(buf, size, "%s",
			       trees_is_private(u->trees, inode) ? "ignored"
								 : state_of(n, inode, &s, here));
	else if (strcmp(key, "local_bytes") == 0)
		(void)snprintf(buf, size, "%" PRIu64, here->local);
	else if (strcmp(key, "version") == 0)
		(void)snprintf(buf, size, "%016" PRIx64 "-%" PRIu64, s.a.version.inc,
			       s.a.version.op);
	else if (strcmp(key, "progress") == 0)
		(void)snprintf(buf, size, "%" PRIu64 "/%" PRIu64, here->local, here->size);
	else if (strcmp(key, "author") == 0 && s.a.version.inc)
		(void)node_author(n, s.a.version.inc, buf);
	else if (strcmp(key, "holders") == 0)
		grade_holders(n, file_of(n, inode), buf, size);
	else if (strcmp(key, "pin") == 0)
		(void)snprintf(buf, size, "%s", pin_of(n, inode));
	else if (c)
		node_display_name(n, &c->device,
				  buf + snprintf(buf, size, "%s %" PRId64 " ",
						 c->is_mine ? "mine" : "other", c->since_ms));
	else
		return fail(ERR_NODATA);
	return ERR_OK;
}

static const char *sync_of(struct unionfs *u, struct inode_id inode)
{
	static const char *const words[SYNC_STATES] = {[SYNC_EMPTY] = "empty",
						       [SYNC_SAFE] = "safe",
						       [SYNC_UNKNOWN] = "unknown",
						       [SYNC_ABSENT] = "absent",
						       [SYNC_UNSENT] = "unsent"};

	if (trees_host(u->trees, inode) != u->host)
		return "ignored";
	host_lock(u->host);
	const bool has_conflict = is_conflict(host_node(u->host), inode);

	host_unlock(u->host);
	return has_conflict ? "conflict" : words[hostcensus_sync_state(u->host, inode)];
}

enum err unionfs_state(struct unionfs *u, struct inode_id inode, const char *key,
		       char ret[UNIONFS_STATE_TEXT])
{
	if (strcmp(key, "sync") == 0) {
		(void)snprintf(ret, UNIONFS_STATE_TEXT, "%s", sync_of(u, inode));
		return ERR_OK;
	}
	const struct host_residency here = count_here(u, inode, key);

	trees_lock(u->trees);
	const enum err e = describe(u, inode, key, &here, ret);

	trees_unlock(u->trees);
	return e;
}
