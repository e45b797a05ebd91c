// SPDX-License-Identifier: MIT
/*
 * hostsalvage.c - see hostsalvage.h
 *
 * The tree starts from a copy of the index, or else from the floor, or else from nothing.  Later
 * entries are replayed as usual up to the first gap, and by force after it.  A journal that has
 * only lost a part of its tail is not damaged, and ends where a start would end it (tail.c).
 */
#include "folder/open/hostsalvage.h"
#include "folder/host_impl.h"
#include "folder/hostio.h"
#include "folder/open/hoststart.h"
#include "folder/open/tail.h"
#include "os/rand.h"
#include "replica/db/schema.h"
#include "replica/parts/repair/node_salvage.h"
#include "replica/parts/replay/node_floor_start.h"
#include "store/aside.h"
#include "store/journal.h"
#include <sys/stat.h>

#define CHECKING "checking" /* is beside the copy of an index while that is first read */

enum start { FROM_INDEX, FROM_FLOOR, FROM_NOTHING };

static bool is_fatal(enum err e)
{
	return e == ERR_NOMEM || e == ERR_NOSPC || e == ERR_IO;
}

/* Read a row, and take the folder's id from the first roster record. */
static enum err check_row(void *salvage, struct bytes key, struct bytes value)
{
	struct salvage *found = salvage;
	struct hash hash;

	if (key.at[0] != TABLE_ROSTER || found->has_folder)
		return ERR_OK;
	hash_blake(value, &hash);
	memcpy(found->folder.b, hash.b, HASH_LEN);
	found->has_folder = true;
	return ERR_OK;
}

static enum err check_rows(struct index *index, struct salvage *found)
{
	enum err e = ERR_OK;

	for (unsigned table = 1; !e && table <= UINT8_MAX; table++)
		e = kv_each(index_kv(index), (struct bytes){&(uint8_t){(uint8_t)table}, 1},
			    check_row, found);
	return e;
}

enum err hostsalvage_check_open_index(struct host *h)
{
	host_lock(h);
	const enum err e = check_rows(h->index, &(struct salvage){0});

	host_unlock(h);
	return e;
}

static enum err copy_index(const char *store, const char *to, struct salvage *found, uint64_t *end)
{
	struct index *index = NULL;
	struct aside_path marker;
	enum err e = paths_make(to);

	if (!e)
		e = hoststart_copy_index(store, to);
	(void)aside_join(&marker, to, CHECKING);
	if (!e)
		e = paths_make(marker.text);
	if (!e)
		e = index_open(to, SCHEMA_VERSION, NULL, NULL, &index);
	if (!e)
		e = check_rows(index, found);
	if (!e)
		index_position(index, end, &(uint64_t){0});
	index_close(index);
	paths_remove(marker.text);
	return e;
}

/* An index that ends the process is deleted (store/suspect.h), which here is only its copy. */
bool hostsalvage_has_crashed(const char *scratch)
{
	return aside_has(scratch, "index/" CHECKING) && !aside_has(scratch, "index/data.mdb");
}

enum err hostsalvage_check_index(const char *store, const char *scratch, uint64_t *end)
{
	return copy_index(store, scratch, &(struct salvage){0}, end);
}

/* Take the store's device from a bundle that it has published. */
static enum err find_owner(void *owner, uint64_t at, uint8_t kind, struct bytes body)
{
	struct compact_entry entry = {kind, body, at};
	struct bundle_head head;

	if ((kind == J_OWN && node_compact_publish(&entry)) || entry.kind != J_PUBLISHED ||
	    bundle_decode(entry.body, &head))
		return ERR_OK;
	*(struct device_id *)owner = head.device;
	bundle_head_fini(&head);
	return ERR_OK;
}

static enum err find_local(const struct host_config *c, struct hostsalvage *s, struct local_db *ret)
{
	const enum err e = files_read_local(s->from, ret);
	const char *slash = strrchr(c->store, '/');
	uint8_t seed[32];

	if (e != ERR_DAMAGED && e != ERR_NOENT)
		return e;
	s->has_lost_local = true;
	*ret = (struct local_db){.folder = s->journal.folder, .device = c->device->pub};
	rand_seed(seed);
	memcpy(ret->store_id, seed, sizeof(ret->store_id));
	(void)snprintf(ret->name, sizeof(ret->name), "%s", slash ? slash + 1 : c->store);
	if (!s->journal.has_folder)
		return e;
	return journal_salvage_walk(s->from, find_owner, &ret->device, &(struct salvage){0});
}

static enum err replay_entry(void *salvage, uint64_t at, struct bytes payload, uint64_t next)
{
	struct hostsalvage *s = salvage;
	struct host *h = s->host;
	struct rd r = rd_of(payload);
	struct compact_entry entry;
	enum err e = node_compact_next_entry(&r, next, &entry);

	if (e)
		return e;
	s->is_forced |= s->journal.gap_end > s->index_end && at >= s->journal.gap_start;
	host_lock(h);
	e = s->is_forced ? node_salvage_force(h->node, entry) : ERR_NOENT;
	if (e == ERR_NOENT)
		e = node_replay(h->node, at, payload, hostio_open_bundle, h);
	if (e && !is_fatal(e) && !s->is_forced) {
		s->is_forced = true;
		e = node_salvage_force(h->node, entry);
	}
	host_unlock(h);
	return is_fatal(e) ? e : ERR_OK;
}

/* Return true if a start would accept the journal, and at most cut its tail. */
static bool is_intact_before(const struct hostsalvage *s, struct host_tail tail)
{
	const struct salvage *journal = &s->journal;

	if (!tail.is_known)
		return false;
	if (tail.start <= journal->horizon || tail.start > journal->end)
		return false;
	if (!journal->gap_end)
		return true;
	if (journal->gap_start < tail.start || journal->is_unreadable)
		return false;
	return !files_check_journal(s->from, tail.start);
}

struct tail_replay {
	struct hostsalvage *salvage;
	struct tail_check check;
};

static enum err replay_tail_entry(void *tail_replay, uint64_t at, struct bytes payload,
				  uint64_t next)
{
	const struct tail_replay *r = tail_replay;
	const enum err e = tail_check_frame(&r->check, at, payload);

	return e ? e : replay_entry(r->salvage, at, payload, next);
}

/* Replay the entries from the index's position up to offset end, or to the first lost write. */
static enum err replay_checked(struct hostsalvage *s, struct host_tail tail, uint64_t end)
{
	struct tail_replay r = {.salvage = s};
	enum err e = tail_check_begin(&r.check, s->host, tail, s->index_end);

	if (!e)
		e = journal_scan(files_journal(s->host->files), s->index_end, end,
				 replay_tail_entry, &r);
	tail_check_end(&r.check);
	return e == ERR_NODATA ? ERR_OK : e;
}

static enum err replay_after_index(struct hostsalvage *s)
{
	const struct host_tail tail = tail_of_index(s->host->index);

	if (!is_intact_before(s, tail))
		return journal_scan(files_journal(s->host->files), s->index_end, SALVAGE_END,
				    replay_entry, s);
	if (s->journal.gap_end)
		s->journal.end = s->journal.gap_start;
	s->journal.gap_start = s->journal.gap_end = 0;
	return replay_checked(s, tail, s->journal.end);
}

/* Replay up to offset *end.  Returns ERR_AGAIN if that has to be repeated with a smaller *end. */
static enum err replay_without_index(struct hostsalvage *s, uint64_t *end)
{
	const struct host_tail tail = tail_unknown(s->journal.horizon);
	const enum err e = replay_checked(s, tail, *end);
	struct aside_path journal;
	struct stat st;

	if (!aside_has(s->from, "data")) /* No power cut removes the data log. */
		return e;
	if (e || stat(aside_join(&journal, s->from, "journal"), &st) < 0)
		return e;
	const uint64_t lost = tail_find_lost_write(s->host, tail, (int64_t)st.st_mtime * 1000);

	if (!lost || lost >= *end)
		return ERR_OK;
	*end = lost;
	return ERR_AGAIN;
}

static enum err load(struct hostsalvage *s, enum start start, uint64_t *end)
{
	struct host *h = s->host;
	uint64_t pack;

	index_position(h->index, &s->index_end, &pack);
	if (start == FROM_INDEX &&
	    (!s->index_end || (s->index_end <= s->journal.horizon && !s->journal.gap_end)))
		return fail(ERR_DAMAGED);
	s->is_forced = start == FROM_NOTHING ||
		       (start == FROM_INDEX && s->index_end <= s->journal.horizon);
	node_compact_set_horizon(h->node, s->journal.horizon);
	enum err e = start == FROM_INDEX ? node_load(h->node) : ERR_OK;

	if (!e && s->member) {
		host_lock(s->member);
		e = node_salvage_add_roster(h->node, s->member->node);
		host_unlock(s->member);
	}
	if (!e)
		e = hoststart_load(h, pack, start == FROM_FLOOR);
	if (!e)
		e = start == FROM_INDEX ? replay_after_index(s) : replay_without_index(s, end);
	if (e)
		return e;
	s->is_forced |= s->journal.gap_end > s->index_end;
	h->rebuild.is_impossible =
		s->is_forced || s->journal.gap_end || s->index_end > s->journal.end;
	return node_salvage_roster_records(h->node) ? hoststart_show(h) : fail(ERR_REFUSED);
}

static enum err open_from(const struct host_config *c, struct hostsalvage *s,
			  const struct local_db *local, const char *index, enum start start,
			  uint64_t *end)
{
	struct files *files;
	enum err e = files_look_apart(c->store, s->from, s->scratch, local, &files);

	if (start != FROM_INDEX)
		paths_remove(index);
	s->uses_index = start == FROM_INDEX;
	if (!e)
		e = hoststart_look(c, files, index, &s->host);
	if (!e)
		e = load(s, start, end);
	if (e) {
		host_close(s->host);
		s->host = NULL;
	}
	return e;
}

static enum err open_tree(const struct host_config *c, struct hostsalvage *s)
{
	struct aside_path index;
	struct local_db local;
	enum err e = journal_salvage_copy(s->from, s->scratch, &s->journal);

	if (e)
		return e;
	(void)aside_join(&index, s->scratch, "index");
	e = s->uses_index ? copy_index(s->from, index.text, &s->journal, &s->index_end) : ERR_NOENT;
	if (e == ERR_NOSPC || e == ERR_NOMEM)
		return e;
	enum start start = e ? FROM_FLOOR : FROM_INDEX;

	e = find_local(c, s, &local);
	if (e)
		return e;
	local.version = STORE_VERSION;
	for (uint64_t end = SALVAGE_END;;) {
		const uint64_t tried_end = end;

		e = open_from(c, s, &local, index.text, start, &end);
		if (end < tried_end) /* It has found a lost write. */
			continue;
		if (!e || is_fatal(e) || start == FROM_NOTHING)
			return e;
		start++;
	}
}

enum err hostsalvage_open(const struct host_config *c, struct hostsalvage *s)
{
	const struct host_config reading = {.store = c->store,
					    .device = c->device,
					    .device_name = "",
					    .is_private = c->is_private,
					    .read_timeout_ms = c->read_timeout_ms};

	paths_remove(s->scratch);
	enum err e = paths_make(s->scratch);

	if (!e)
		e = open_tree(&reading, s);
	if (e)
		paths_remove(s->scratch);
	return e;
}

void hostsalvage_close(struct hostsalvage *s)
{
	host_close(s->host);
	s->host = NULL;
	paths_remove(s->scratch);
}
