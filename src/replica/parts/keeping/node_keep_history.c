// SPDX-License-Identifier: MIT
/*
 * node_keep_history.c - a keeper's download of the retained versions
 *
 * A new keeper, or one that was offline, lacks versions that ended without it.  It fetches them
 * while no current file is being fetched, so that the history survives the replacement of a keeper.
 * Promises say nothing about them.  A block that no connected device has is requested again only
 * when another source appears.
 *
 * I1  a scan skips no version as already requested
 * I2  the requests are canceled only once after the last peer has gone
 */
#include "replica/parts/keeping/node_keep_history.h"
#include "codec/manifest.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_full.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/time/node_clock.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/view/thin.h"

#define STEP_ROWS 256
#define AWAITED_MAX 256 /* blocks; a new current version has to queue after them */
#define DONE_IN_A_ROW 16 /* after so many requested versions, the older ones were requested too */

struct node_keep_history {
	bool is_scanning;
	struct rkey row; /* the last row of the history that the scan has read */
	struct inode_id scanned; /* the last file that it has found */
	struct map *touched; /* the files that have changed, by ids_key() */
	const struct vector *done; /* versions that ended within it were requested; owned */
	bool has_failed; /* no connected device had one of their blocks */
	bool has_requested; /* blocks, since the requests were last canceled */
	bool has_held; /* node_collect_has_held() after the last step */
};

/* Return true if this keeper has left a version to the others, for lack of space. */
static bool was_yielded(struct node *n, const struct history_version *version)
{
	return log_is_own(n->log, version->ender.inc, &n->config.device.pub) &&
	       version->since_ms <= node_full_yielded_ms(n);
}

static void add_version(struct node *n, const struct history_version *version, struct wr *to)
{
	struct manifest root;

	if (was_yielded(n, version))
		return;
	if (version->since_ms < node_collect_cutoff_ms(n) &&
	    !holds_cover_stored(n->view, version->ender, version->since_ms))
		return;
	if (manifest_decode(version->h.content, &root) || root.is_inline ||
	    thin_is_due(n->view, version, node_clock_expiry_ms(n)))
		return;
	wr_u32(to, (uint32_t)version->h.content.len);
	wr_bytes(to, version->h.content);
}

static enum err list_versions(void *node, struct inode_id id, struct holding_file *ret)
{
	struct node *n = node;
	struct walk versions = history_versions(id, UINT64_MAX);
	struct history_version last;
	struct place_row name;
	auto_past version = {0};
	auto_inode file = {0};

	n->view->bad = ERR_OK;
	ret->id = id;
	wr_reset(&ret->versions);
	if (cells_inode(n->view, id, &file) && file.heads_count &&
	    !reg_anchor(n->view, &file, &name)) {
		history_removal(n->view, &file, &last);
		for (uint32_t k = 0; k < file.heads_count; k++) {
			last.h = file.heads[k];
			add_version(n, &last, &ret->versions);
		}
	}
	for (uint32_t done = 0;
	     done < DONE_IN_A_ROW && history_versions_next(n->view, &versions, &version);) {
		const struct where in =
			version.ender_in.seq ? version.ender_in : log_where(n->log, version.ender);

		done = in.seq && vector_get(n->kept_history->done, in.inc) >= in.seq ? done + 1 : 0;
		if (!done)
			add_version(n, &version, &ret->versions);
	}
	return ret->versions.bad ? fail(ERR_NOMEM) : n->view->bad;
}

/* The collector and eviction decide by themselves which old versions stay. */
static void on_stored(void *node, const struct hash *block)
{
	(void)node, (void)block;
}

struct duty *node_keep_history_new(struct node *n, struct duty_config config)
{
	config.once = true;
	config.covers = NULL;
	config.relies = on_stored;
	config.versions = list_versions;
	n->kept_history->touched = map_new();
	return n->kept_history->touched ? duty_new(&config) : NULL;
}

static void fini(struct node *n)
{
	map_free(n->kept_history->touched);
	vector_unref(n->kept_history->done);
}

void node_keep_history_rescan(struct node *n)
{
	struct node_keep_history *h = n->kept_history;

	vector_unref(h->done);
	*h = (struct node_keep_history){.is_scanning = true,
					.touched = h->touched,
					.has_requested = h->has_requested,
					.has_held = h->has_held};
}

enum err node_keep_history_touched(struct node *n, struct inode_id file)
{
	uint8_t key[INODE_ID_LEN];

	if (n->kept_history->is_scanning && !n->kept_history->row.len)
		return ERR_OK;
	if (map_count(n->kept_history->touched) >= UINT16_MAX)
		node_keep_history_rescan(n);
	return map_put(n->kept_history->touched, ids_key(key, file), (struct bytes){key, 0});
}

void node_keep_history_settled(struct node *n, enum err result)
{
	n->kept_history->has_failed |= result && result != ERR_CANCELED;
}

void node_keep_history_met(struct node *n)
{
	if (n->kept_history->has_failed)
		node_keep_history_rescan(n);
}

static bool is_kept(struct node *n, struct inode_id id)
{
	struct holding_rule rule;

	return keepers_rule(n->keepers, &n->config.device.pub, &rule) &&
	       (!rule.of || holding_is_under(n->view, id, &rule));
}

static bool was_in_kept_directory(struct node *n, struct inode_id file)
{
	struct walk links = cells_links(file);
	auto_link link = {0};

	while (cells_links_next(n->view, &links, &link))
		for (uint32_t k = 0; k < link.count; k++)
			if (link.heads[k].has_prev && is_kept(n, link.heads[k].prev.parent))
				return true;
	return false;
}

/* Read one row of the history.  A removed file is found by the row of its name. */
static enum err scan_row(struct node *n)
{
	struct node_keep_history *h = n->kept_history;
	struct history_name name;
	auto_past row = {0};
	const enum history_found found = history_scan(n->view, &h->row, NULL, &row);
	const bool is_name = found == HISTORY_FOUND_OTHER && h->row.b[1] == ROW_NAME &&
			     history_read_name(n->view, &h->row, wr_view(&row.raw), &name);
	const struct inode_id file = is_name ? name.inode : row.inode;

	h->is_scanning = found != HISTORY_FOUND_END;
	if (inode_none(file) || inode_equal(file, h->scanned) ||
	    !is_kept(n, is_name ? name.parent : file))
		return n->view->bad;
	h->scanned = file;
	return duty_add(n->keep->duties[DUTY_HISTORY], file);
}

static enum err queue_next_file(struct node *n)
{
	uint8_t buffer[INODE_ID_LEN] = {0};
	struct bytes key, value;

	if (!map_next(n->kept_history->touched, BYTES_OF(buffer), false, &key, &value))
		return n->kept_history->is_scanning ? scan_row(n) : ERR_OK;
	struct rd id = rd_of(key);
	const struct inode_id file = ids_rd_key_inode(&id);

	(void)map_del(n->kept_history->touched, ids_key(buffer, file));
	if (!is_kept(n, file) && !was_in_kept_directory(n, file))
		return ERR_OK;
	return duty_add(n->keep->duties[DUTY_HISTORY], file);
}

static bool has_files_to_queue(const struct node *n)
{
	return n->kept_history->is_scanning || map_count(n->kept_history->touched);
}

bool node_keep_history_is_busy(const struct node *n)
{
	return n->keep->keeps && !cache_disk_is_low(&n->cache->limits) && fetch_peers(n->fetch) &&
	       (has_files_to_queue(n) || duty_state(n->keep->duties[DUTY_HISTORY]).busy) &&
	       !mirror_is_helper(&n->mirror);
}

static uint64_t node_keep_history_deadline(const struct node *n)
{
	const struct duty *download = n->keep->duties[DUTY_HISTORY];

	if (!node_keep_history_is_busy(n) || node_trust_waits(n, &node_keep_history_part) ||
	    duty_state(n->keep->duties[DUTY_KEEPS]).busy ||
	    duty_state(download).awaited > AWAITED_MAX)
		return UINT64_MAX;
	return has_files_to_queue(n) ? 0 : duty_deadline(download);
}

/*
 * Cancel the requests if no peer is left, because their versions may expire before one returns.
 * That makes the other downloads request their blocks again in the next tick.  A block that a
 * read or a save needs too stays requested, so repeating this would never end (I2).
 */
static void cancel_if_alone(struct node *n, const struct duty *download)
{
	if (fetch_peers(n->fetch) || !n->kept_history->has_requested)
		return;
	n->kept_history->has_requested = false;
	if (duty_state(download).awaited)
		fetch_drop_duties(n->fetch, &n->step);
}

enum err node_keep_history_tick(struct node *n)
{
	struct duty *download = n->keep->duties[DUTY_HISTORY];
	enum err e = ERR_OK;

	cancel_if_alone(n, download);
	if (node_keep_history_deadline(n) > n->now)
		return ERR_OK;
	const bool has_queued_files = duty_deadline(download) == 0;

	for (uint32_t k = 0; k < STEP_ROWS && !has_queued_files && has_files_to_queue(n) && !e; k++)
		e = queue_next_file(n);
	if (!e)
		e = duty_work(download, &n->step);
	n->kept_history->has_requested |= duty_state(download).awaited > 0;
	if (e || node_keep_history_is_busy(n))
		return e;
	vector_unref(n->kept_history->done);
	n->kept_history->done = vector_ref(log_applied(n->log));
	return ERR_OK;
}

/* A new keeper has skipped the held versions as expired, until its collector found the hold. */
static void note_step(struct node *n, const struct event *ev)
{
	const bool has_held = node_collect_has_held(n);

	(void)ev;
	if (has_held && !n->kept_history->has_held)
		node_keep_history_rescan(n);
	n->kept_history->has_held = has_held;
}

static void check(struct node *n)
{
	assert(!n->kept_history->is_scanning || !n->kept_history->done); /* I1 */
}

const struct part node_keep_history_part = {
	PART_STATE(kept_history), .waits_for = DOUBT_UNSETTLED,           .fini = fini,
	.note_step = note_step,   .deadline = node_keep_history_deadline, .check = check,
};
