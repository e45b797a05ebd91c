// SPDX-License-Identifier: MIT
/*
 * purge_wait.c - delay another device's large purge on a keeper
 *
 * No member erases anything until all have approved the purge's checkpoint, so a keeper only has to
 * withhold its approval.  It keeps a *ledger* of the files in other devices' purges.  If the new
 * files of a checkpoint are large (accidents.h) together with those that have passed within
 * WAIT_MS, they are *held* for WAIT_MS.  No purge is approved while any file is held.
 *
 * I1  A file keeps its time until a purge has been adopted after its wait.  So a repeated proposal
 *     does not restart the wait, and an old entry does not let a new purge pass.
 * I2  The ledger is in the journal before the approval is.
 */
#include "replica/parts/agree/purge_wait.h"
#include "base/bisect.h"
#include "base/map.h"
#include "replica/parts/agree/agenda.h"
#include "replica/parts/core/core.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/time/node_clock.h"
#include "replica/tree/history/history_purge.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/accidents.h"

#define WAIT_MS (7 * DAY_MS)

enum wait_state {
	WAIT_ALLOWED, /* the user has ended the wait, so the file no longer counts */
	WAIT_PASSED, /* its purge was small, but counts towards later ones */
	WAIT_HELD,
};

struct ledger_file {
	struct inode_id inode;
	enum wait_state state;
	int64_t proposed_ms; /* first; not stored for WAIT_ALLOWED */
	uint64_t author_prefix; /* the start of the device id */
};

/*
 * ---- the stored form ----
 *
 * The ledger is stored as a purge list.  The first entry is a header: its names_t is the last purge
 * that this device had adopted when it wrote the ledger.  In the others, names_t is the author's
 * prefix.  versions_t is 0 for WAIT_ALLOWED, and otherwise twice the time, plus one for WAIT_HELD.
 */

static void put_header(struct wr *ledger, uint64_t last_purge)
{
	assert(ledger->len == 0);
	purge_list_put(ledger, &(struct purge_entry){.names_t = last_purge});
}

static uint64_t last_purge_of(struct bytes ledger)
{
	return purge_list_at(ledger, 0).names_t;
}

static void put_file(struct wr *ledger, const struct ledger_file *file)
{
	struct purge_entry entry = {.inode = file->inode, .names_t = file->author_prefix};

	if (file->state != WAIT_ALLOWED)
		entry.versions_t = 2 * (uint64_t)file->proposed_ms + (file->state == WAIT_HELD);
	purge_list_put(ledger, &entry);
}

/* Read the next file.  *cursor starts at 0.  Returns false after the last one. */
static bool next_file(struct bytes ledger, size_t *cursor, struct ledger_file *ret)
{
	if (++*cursor >= purge_list_count(ledger))
		return false;
	const struct purge_entry entry = purge_list_at(ledger, *cursor);

	*ret = (struct ledger_file){.inode = entry.inode,
				    .state = WAIT_ALLOWED,
				    .proposed_ms = (int64_t)(entry.versions_t / 2),
				    .author_prefix = entry.names_t};
	if (entry.versions_t)
		ret->state = entry.versions_t % 2 ? WAIT_HELD : WAIT_PASSED;
	return true;
}

/* ---- the wait ---- */

static int64_t end_ms(const struct ledger_file *file)
{
	assert(file->state != WAIT_ALLOWED);
	return file->proposed_ms + WAIT_MS;
}

static bool is_recent(const struct node *n, const struct ledger_file *file)
{
	return file->state != WAIT_ALLOWED && node_clock_expiry_ms(n) < end_ms(file);
}

/* Return the author of a file's purge, or NULL if that is no longer an admin. */
static const struct device_id *author_of(const struct node *n, const struct ledger_file *file)
{
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (m->role == ROLE_ADMIN && bytes_get_be64(m->device.b) == file->author_prefix)
			return &m->device;
	}
	return NULL;
}

bool purge_wait_status(struct node *n, struct purge_wait *ret)
{
	struct ledger_file file;

	*ret = (struct purge_wait){0};
	if (n->checkpoint->no_purge_wait)
		return false;
	for (size_t at = 0; next_file(node_purge_ledger(n), &at, &file);) {
		if (file.state != WAIT_HELD || !is_recent(n, &file))
			continue;
		const struct device_id *author = author_of(n, &file);

		if (!author) /* The purge is cancelled. */
			continue;
		ret->author = *author;
		ret->files++;
		ret->until_ms = MAX(ret->until_ms, end_ms(&file));
	}
	return ret->files > 0;
}

static bool stays_in_ledger(const struct node *n, const struct ledger_file *file)
{
	if (!author_of(n, file)) /* The purge is cancelled. */
		return false;
	if (is_recent(n, file))
		return true;
	if (file->state == WAIT_PASSED) /* It no longer counts towards later purges. */
		return false;
	/* I1: the wait is over, which is good for one purge. */
	return last_purge_of(node_purge_ledger(n)) == node_purge_progress(n).seen;
}

/* Drop the files that are cancelled or done.  With allows, end the wait of the others. */
static enum err rewrite(struct node *n, bool allows)
{
	struct ledger_file file;
	struct wr next = {0};

	put_header(&next, node_purge_progress(n).seen);
	for (size_t at = 0; next_file(node_purge_ledger(n), &at, &file);) {
		if (!stays_in_ledger(n, &file))
			continue;
		if (allows)
			file.state = WAIT_ALLOWED;
		put_file(&next, &file);
	}
	return node_purge_set_ledger(n->purge, &next);
}

enum err purge_wait_allow(struct node *n)
{
	struct purge_wait wait;

	node_checkpoint_wake(n);
	return purge_wait_status(n, &wait) ? rewrite(n, true) : ERR_NOENT;
}

enum err purge_wait_cancel_revoked(struct node *n)
{
	n->checkpoint->weighed = NO_CHECKPOINT;
	return node_purge_ledger(n).len ? rewrite(n, false) : ERR_OK;
}

/* ---- the size of a purge ---- */

struct last_name {
	uint64_t hash; /* of its directory and name */
	uint64_t ended_t; /* 0 if the file exists */
	bool loses_history;
};

static uint64_t hash_place(struct inode_id dir, const uint8_t *name, size_t len)
{
	uint8_t place[INODE_ID_LEN + NAME_BYTES_MAX];
	struct hash hash;

	(void)ids_key(place, dir);
	memcpy(place + INODE_ID_LEN, name, len);
	hash_blake((struct bytes){place, INODE_ID_LEN + len}, &hash);
	return bytes_get_be64(hash.b);
}

static void find_last_names(struct view *v, struct bytes list, struct last_name *ret)
{
	const uint32_t count = (uint32_t)purge_list_count(list);
	struct walk names = history_purge_names(NULL);
	auto_past version = {0};
	struct history_name h;
	struct shown s;

	for (v->bad = ERR_OK; history_names_next(v, &names, &h);) {
		const uint32_t at =
			BISECT(k, count, inode_compare(purge_list_at(list, k).inode, h.inode) < 0);
		const bool is_listed =
			at < count && inode_equal(purge_list_at(list, at).inode, h.inode);

		if (!is_listed || h.type == TYPE_DIR)
			continue;
		if (h.until.t > ret[at].ended_t)
			ret[at] =
				(struct last_name){.hash = hash_place(h.parent, h.name, h.name_len),
						   .ended_t = h.until.t,
						   .loses_history = true};
	}
	/* An existing file loses nothing unless it has earlier versions. */
	for (uint32_t k = 0; k < count && !v->bad; k++) {
		const struct inode_id id = purge_list_at(list, k).inode;
		struct walk versions = history_versions(id, UINT64_MAX);

		if (view_find(v, id, &s))
			continue;
		ret[k] = (struct last_name){.hash = hash_place(s.at, s.name, s.name_len)};
		ret[k].loses_history = history_versions_next(v, &versions, &version);
	}
}

/* Find the files of a list that the ledger lacks.  An editor makes a new inode with each save, so
 * one inode stands for all that ended at the same name. */
static enum err find_new_files(struct node *n, struct bytes list, struct ids *ret)
{
	struct last_name *names = calloc(purge_list_count(list) + 1, sizeof(*names));
	struct map *seen = names ? map_new() : NULL;
	struct purge_entry known;

	if (!seen) {
		free(names);
		return fail(ERR_NOMEM);
	}
	find_last_names(n->view, list, names);
	for (size_t k = 0; k < purge_list_count(list); k++) {
		const struct bytes key = {(const uint8_t *)&names[k].hash, sizeof(uint64_t)};
		const struct inode_id id = purge_list_at(list, k).inode;
		struct bytes value;

		if (!names[k].loses_history || map_get(seen, key, &value))
			continue;
		rows_fail(n->view, map_put(seen, key, bytes_text("")));
		if (!purge_list_find(node_purge_ledger(n), id, &known))
			rows_ids_push(n->view, ret, id);
	}
	map_free(seen);
	free(names);
	return n->view->bad;
}

static bool is_large(struct node *n, const struct ids *added)
{
	uint64_t files = added->count, gone = 0;
	struct ledger_file file;

	for (uint32_t k = 0; k < added->count; k++)
		gone += !view_is_shown(n->view, added->at[k]);
	for (size_t at = 0; next_file(node_purge_ledger(n), &at, &file);) {
		if (file.state == WAIT_PASSED && is_recent(n, &file)) {
			files++;
			gone += !view_is_shown(n->view, file.inode);
		}
	}
	return accidents_is_large(n->view, files, gone);
}

static enum err add_to_ledger(struct node *n, const struct checkpoint *x)
{
	auto_wr list = {0}, added = {0};
	auto_ids files = {0};
	struct wr all = {0};
	enum err e = node_purge_read_list(n, x, &list);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	e = rewrite(n, false);
	if (!e)
		e = find_new_files(n, wr_view(&list), &files);
	if (e || !files.count)
		return e;
	struct ledger_file file = {.state = is_large(n, &files) ? WAIT_HELD : WAIT_PASSED,
				   .proposed_ms = n->step.wall_ms,
				   .author_prefix = bytes_get_be64(x->head.author.b)};

	for (uint32_t k = 0; k < files.count; k++) {
		file.inode = files.at[k];
		put_file(&added, &file);
	}
	assert(added.len <= PURGE_LIST_BYTES_MAX); /* so there is room for the header */
	/* The ledger must fit into a journal entry.  So many files are held in any case. */
	const struct bytes old = node_purge_ledger(n);
	const size_t room = PURGE_LIST_BYTES_MAX + PURGE_ENTRY_BYTES - added.len;

	purge_list_union(&all, (struct bytes){old.at, MIN(old.len, room)}, wr_view(&added));
	all.bad |= added.bad;
	return node_purge_set_ledger(n->purge, &all);
}

/* Only this device's own records count, because the purging admin can change its role. */
static bool is_keeper(struct node *n)
{
	const struct device_id *self = &n->config.device.pub;
	const struct member_record *m, *last = NULL;
	struct holding_rule rule;
	struct hash hash;

	for (uint32_t k = 0; (m = roster_next_said(n->roster, &k, &hash));)
		if (m->kind == MEMBER_KEEP && device_equal(&m->subject, self))
			last = m;
	return last && (last->keeps || keepers_rule(n->keepers, self, &rule));
}

static bool is_exempt(struct node *n, const struct checkpoint *x)
{
	if (n->checkpoint->no_purge_wait) /* The user has turned the wait off. */
		return true;
	if (x->head.purged <= node_purge_progress(n).seen) /* It has no new purge. */
		return true;
	if (agreement_vouches(reports_own(n->checkpoint->reports), &x->id)) /* already approved */
		return true;
	return device_equal(&x->head.author, &n->config.device.pub);
}

enum err purge_wait_check(struct node *n, const struct checkpoint *x)
{
	struct node_checkpoint *c = n->checkpoint;
	const struct checkpoint_message notice = {.kind = CHECKPOINT_DELAY, .id = x->id};
	struct purge_wait wait;

	if (is_exempt(n, x))
		return ERR_OK;
	const bool is_new = !is_same(&c->weighed, &x->id);
	enum err e = is_new && is_keeper(n) ? add_to_ledger(n, x) : ERR_OK;

	if (e)
		return e;
	c->weighed = x->id;
	if (node_purge_progress(n).is_unsaved) /* I2; saving wakes the planner */
		return ERR_AGAIN;
	if (!purge_wait_status(n, &wait))
		return ERR_OK;
	agenda_set_activity(c, CHECKPOINT_DELAYS_PURGE);
	agenda_schedule(c, n->now + RETRY_USEC);
	for (uint32_t k = 0; k < spread_count(n->spread) && !e; k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (reports_listens(p) && roster_role(n->roster, &p->device) == ROLE_ADMIN)
			e = reports_send(&n->step, p->session, &notice);
	}
	return e ? e : ERR_AGAIN;
}
