// SPDX-License-Identifier: MIT
/*
 * bucket_log.c - keep a copy of a folder's bundles and roster in its bucket: see bucket_log.h
 *
 * An object holds the roster records, bundles and dates of a range of the journal.  Compaction
 * keeps these entries at their offsets, so the journal can reproduce each object at any time, and
 * the object's name has a hash of its contents.  No state is saved.  After a start, the module
 * lists the log, and finds the objects that the journal reproduces and that cover it from offset 0:
 * the chain.
 *
 * All other objects are strays.  They are left from an interrupted merge, a previous owner of the
 * prefix, or a later state of a store that was restored from a backup.  Their entries are imported
 * into the replica, and so become part of the chain.
 *
 * An upload absorbs the last objects of the chain while they are less than twice its size, up to a
 * full one.  There are therefore few small objects, and a byte is uploaded a logarithmic number of
 * times.  Merging reads the journal, not the bucket.
 *
 * The objects leave out what the journal's floor replaces (replica/parts/floor/floor.h), and have
 * its checkpoint and its history instead.  When the floor moves, the whole chain is uploaded again.
 *
 * I1  only the durable part of the journal is uploaded
 * I2  an object is deleted only when the chain in the bucket has all its entries, or if it is
 *     damaged
 * I3  strays are deleted from the last to the first, so that an interruption leaves no gap
 * I4  an object is made with the floor that the journal had while it was read
 */
#include "folder/bucket/bucket_log.h"
#include "base/format.h"
#include "base/values.h"
#include "folder/bucket/bucket_keys.h"
#include "folder/bucket/import.h"
#include "folder/bucket/log_objects.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/peers/node_import.h"
#include "replica/parts/replay/node_compact.h"
#include <stdlib.h>

#define FULL_BYTES (16u << 20) /* an object ends with the first frame that reaches this size */
#define NOT_UPLOADED UINT64_MAX

static_assert(FULL_BYTES + JOURNAL_PAYLOAD_MAX + BUCKET_FORMAT_LOG_OVERHEAD <=
		      BUCKET_FORMAT_LOG_MAX,
	      "a full object is valid");

struct bucket_log {
	struct host *host;
	struct objects *objects;
	bool is_listed; /* the next four fields describe the bucket */
	struct log_objects chain;
	struct log_objects obsolete; /* to be deleted when the chain is complete */
	struct log_retention retention;
	struct hash keys; /* for bucket_keys_upload() */
	struct log_object leftover; /* an object that cannot be imported; size 0 if none */
	uint32_t skipped; /* strays that could not be read */
	bool may_skip; /* the previous comparison could not read a stray either */
	bool keeps_obsolete;
	struct floor floor; /* that the chain was made with */
	struct wr floor_head;
	struct wr entries; /* of one object, during a call */
	uint64_t repaired; /* objects, during a call */
	_Atomic uint64_t uploaded; /* the count of the last complete upload, or NOT_UPLOADED */
	_Atomic uint64_t uploaded_floor;
	_Atomic uint32_t uploaded_days;
	atomic_bool is_stopped;
	bool failed_locally;
};

struct snapshot { /* of the replica */
	uint64_t end; /* of the journal */
	uint64_t count; /* node_import_count() */
	uint64_t floor_at;
	uint32_t days; /* of retention */
};

struct bucket_log *bucket_log_new(struct host *h, struct objects *o)
{
	struct bucket_log *l = calloc(1, sizeof(*l));

	if (!l)
		return NULL;
	l->host = h;
	l->objects = o;
	l->uploaded = NOT_UPLOADED;
	return l;
}

void bucket_log_free(struct bucket_log *l)
{
	if (!l)
		return;
	log_objects_fini(&l->chain);
	log_objects_fini(&l->obsolete);
	floor_fini(&l->floor);
	wr_fini(&l->floor_head);
	free(l);
}

void bucket_log_stop(struct bucket_log *l)
{
	if (l)
		l->is_stopped = true;
}

static enum err locally(struct bucket_log *l, enum err e)
{
	l->failed_locally = e != ERR_OK;
	return e;
}

static struct snapshot take_snapshot(struct host *h)
{
	struct snapshot s = {.days = (uint32_t)(host_policy(h).keep_ms / (int64_t)VALUES_DAY)};

	host_lock(h);
	s.end = files_journal_end(host_files(h));
	s.count = node_import_count(host_node(h));
	s.floor_at = node_floor_get(host_node(h))->at;
	host_unlock(h);
	return s;
}

/* I1 */
static enum err take_durable_snapshot(struct bucket_log *l, struct snapshot *ret)
{
	struct files *files = host_files(l->host);

	*ret = take_snapshot(l->host);
	return files_is_synced(files, ret->end) ? ERR_OK : locally(l, files_sync(files));
}

static uint64_t chain_end(const struct bucket_log *l)
{
	return l->chain.count ? l->chain.at[l->chain.count - 1].id.to : 0;
}

static bool has_floor_moved(struct bucket_log *l)
{
	return take_snapshot(l->host).floor_at != l->floor.at;
}

/* Copy the replica's floor.  If it has moved, the chain becomes obsolete. */
static enum err follow_floor(struct bucket_log *l)
{
	struct floor floor;

	if (!has_floor_moved(l))
		return ERR_OK;
	for (; l->chain.count; l->chain.count--) {
		const enum err e = log_objects_add(&l->obsolete, &l->chain.at[l->chain.count - 1]);

		if (e)
			return e;
	}
	wr_fini(&l->floor_head);
	host_lock(l->host);
	struct node *n = host_node(l->host);

	wr_bytes(&l->floor_head, node_import_floor_head(n));
	const enum err e =
		l->floor_head.bad ? fail(ERR_NOMEM) : floor_copy(node_floor_get(n), &floor);

	host_unlock(l->host);
	if (e)
		return e;
	floor_fini(&l->floor);
	l->floor = floor;
	return ERR_OK;
}

/* ---- reading the journal ---- */

struct scan {
	struct bucket_log *log;
	struct wr *entries;
	uint64_t next; /* the offset after the last payload */
	bool has_date; /* before the floor, a date waits for a bundle, as in a compaction */
	uint8_t date[sizeof(int64_t)];
};

static void add_entry(struct scan *scan, enum bucket_entry_kind kind, struct bytes body)
{
	bucket_format_add_entry(scan->entries,
				&(struct bucket_entry){kind, body, scan->log->floor.id.number});
}

static void add_date(struct scan *scan)
{
	if (scan->has_date)
		add_entry(scan, BUCKET_ENTRY_DATE, BYTES_OF(scan->date));
	scan->has_date = false;
}

static bool is_floor_part(struct host *h, const struct compact_entry *entry)
{
	host_lock(h);
	const bool is = node_import_is_floor_part(host_node(h), entry->body, entry->at);

	host_unlock(h);
	return is;
}

static bool is_replaced_branch(const struct bucket_log *l, const struct compact_entry *entry)
{
	if (entry->at >= l->floor.at)
		return false;
	host_lock(l->host);
	struct node *n = host_node(l->host);
	const bool is = node_floor_get(n)->at == l->floor.at &&
			node_floor_replaces_branch(n, entry->kind, entry->body, entry->at);

	host_unlock(l->host);
	return is;
}

static void copy_entry(struct scan *scan, const struct compact_entry *entry)
{
	const struct bucket_log *l = scan->log;
	const enum journal_kind kind = entry->kind;

	if (floor_replaces(&l->floor, kind, entry->body, entry->at) || is_replaced_branch(l, entry))
		return;
	if (kind == J_DATE && entry->body.len >= sizeof(scan->date)) {
		memcpy(scan->date, entry->body.at, sizeof(scan->date));
		scan->has_date = true;
		if (entry->at > l->floor.at)
			add_date(scan);
	} else if (kind == J_PUBLISHED || kind == J_BUNDLE || kind == J_HELD) {
		add_date(scan);
		add_entry(scan, BUCKET_ENTRY_BUNDLE, entry->body);
	} else if (kind == J_ROSTER) {
		add_entry(scan, BUCKET_ENTRY_ROSTER, entry->body);
	} else if (kind == J_PART && is_floor_part(l->host, entry)) {
		add_entry(scan, BUCKET_ENTRY_PART, entry->body);
	} else if (kind == J_HISTORY && l->floor.at) {
		add_entry(scan, BUCKET_ENTRY_HISTORY, entry->body);
	} else if (entry->at == l->floor.at) {
		add_entry(scan, BUCKET_ENTRY_FLOOR, wr_view(&l->floor_head));
	}
}

static enum err copy_entries(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	struct scan *scan = arg;

	for (struct rd r = rd_of(payload); rd_left(&r);) {
		struct compact_entry entry;
		enum err e = node_compact_next_entry(&r, at + payload.len, &entry);

		if (!e && entry.kind == J_OWN)
			e = node_compact_publish(&entry);
		if (e)
			return e;
		copy_entry(scan, &entry);
	}
	scan->next = next;
	return scan->entries->bad ? fail(ERR_NOMEM) : ERR_OK;
}

static enum err copy_until_full(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	const struct scan *scan = arg;
	const enum err e = copy_entries(arg, at, payload, next);

	return !e && scan->entries->len >= FULL_BYTES ? ERR_FULL : e;
}

/* The range may be another journal's, and have many more entries in this one. */
static enum err copy_if_possible(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	const struct scan *scan = arg;
	const enum err e = copy_entries(arg, at, payload, next);

	return !e && scan->entries->len > BUCKET_FORMAT_LOG_MAX ? ERR_FULL : e;
}

/*
 * Read the entries of the range of *object into l->entries, and complete *object.  If the visitor
 * returns ERR_FULL or a frame crosses the end, the end of the range moves.  Returns ERR_AGAIN if
 * the floor has moved.
 */
static enum err read_journal(struct bucket_log *l, segments_visitor *visit,
			     struct log_object *object)
{
	struct bucket_log_id *id = &object->id;
	struct scan scan = {.log = l, .entries = &l->entries};
	struct host_journal_range range = {.from = id->from, .to = id->to};

	wr_reset(&l->entries);
	const enum err e = host_scan_journal(l->host, &range, visit, &scan);

	if (e && e != ERR_FULL)
		return locally(l, e);
	if (has_floor_moved(l)) /* I4 */
		return ERR_AGAIN;
	if (e || range.ends_in_frames)
		id->to = scan.next;
	bucket_format_log_digest(host_folder(l->host), wr_view(&l->entries), id);
	object->size = l->entries.len + BUCKET_FORMAT_LOG_OVERHEAD;
	return ERR_OK;
}

/* Read an object's entries from the journal.  ERR_STALE: the journal has other entries there. */
static enum err reproduce(struct bucket_log *l, const struct log_object *object)
{
	struct log_object local = *object;
	const enum err e = read_journal(l, copy_if_possible, &local);

	if (e)
		return e;
	return log_objects_compare(&local, object) == 0 && local.size == object->size ? ERR_OK
										      : ERR_STALE;
}

/* ---- comparing the bucket with the journal ---- */

/* Cut the chain at its first object that is not listed, and extend it as far as possible. */
static enum err find_chain(struct bucket_log *l, const struct log_objects *listed)
{
	struct snapshot now;
	uint32_t kept = 0;

	while (kept < l->chain.count && log_objects_has(listed, &l->chain.at[kept]))
		kept++;
	l->chain.count = kept;
	enum err e = take_durable_snapshot(l, &now);

	for (uint32_t k = 0; !e && k < listed->count; k++) {
		const struct log_object *object = &listed->at[k];

		if (object->id.from != chain_end(l) || object->id.to > now.end)
			continue;
		e = reproduce(l, object);
		if (!e)
			e = log_objects_add(&l->chain, object);
		else if (e == ERR_STALE)
			e = ERR_OK;
	}
	return e;
}

/* Read a stray into l->entries.  Returns ERR_NODATA if there is nothing to import. */
static enum err read_stray(struct bucket_log *l, const struct log_object *stray)
{
	struct host *h = l->host;
	enum err e = log_objects_read(l->objects, host_folder(h), stray, &l->entries);

	if (objects_is_unreadable(e)) {
		l->skipped++;
		l->leftover = *stray;
		return l->may_skip ? ERR_NODATA : e;
	}
	if (e == ERR_VERSION)
		l->leftover = *stray;
	if (e != ERR_DAMAGED)
		return e == ERR_NOENT || e == ERR_VERSION ? ERR_NODATA : e;
	report(REPORT_WARN,
	       "%s: a list of changes in the bucket is damaged. It is replaced by the changes that "
	       "this computer has.",
	       host_store(h));
	e = log_objects_add(&l->obsolete, stray);
	return e ? e : ERR_NODATA;
}

struct strays {
	struct log_objects *list; /* those that the replica has not taken completely */
	enum { FIND_FLOOR, IMPORT_PARTS, IMPORT_REST } stage;
	struct import_floor floor;
	uint64_t base; /* of the replica, when the stage began */
};

/* Return true if entries belong to a checkpoint that may still have to be loaded. */
static bool has_newer_floor(struct bytes entries, const struct strays *s)
{
	struct rd r = rd_of(entries);
	struct bucket_entry entry;

	while (bucket_format_next_entry(&r, &entry))
		if (entry.floor > s->base &&
		    (s->stage == FIND_FLOOR || entry.floor == s->floor.number))
			return true;
	return false;
}

static enum err import_entries(struct bucket_log *l, struct strays *s, uint64_t *missing)
{
	const struct bytes entries = wr_view(&l->entries);
	struct host *h = l->host;
	enum err e = import_roster(h, entries, missing);

	if (!e)
		e = import_find_floor(h, entries, &s->floor, missing);
	if (!e && s->stage == IMPORT_PARTS)
		e = import_parts(h, entries, &s->floor);
	if (!e)
		e = import_history(h, entries, missing);
	if (!e)
		e = import_bundles(h, entries, missing);
	*missing += has_newer_floor(entries, s);
	return locally(l, e);
}

/* Import each stray, and mark those as obsolete that the replica has taken completely. */
static enum err import_once(struct bucket_log *l, struct strays *s)
{
	uint32_t left = 0;

	s->base = import_base(l->host);
	for (uint32_t k = 0; k < s->list->count; k++) {
		const struct log_object stray = s->list->at[k];
		uint64_t missing = 0;
		enum err e =
			log_objects_has(&l->chain, &stray) ? ERR_NODATA : read_stray(l, &stray);

		if (e == ERR_NODATA)
			continue;
		if (!e)
			e = import_entries(l, s, &missing);
		if (!e && !missing)
			e = log_objects_add(&l->obsolete, &stray);
		if (e)
			return e;
		if (missing)
			s->list->at[left++] = stray;
	}
	s->list->count = left;
	return ERR_OK;
}

/* Import the strays until their newest checkpoint is loaded, if the replica needs it. */
static enum err import_checkpoint(struct bucket_log *l, struct strays *s)
{
	enum err e = import_once(l, s);

	if (e || s->floor.number <= import_base(l->host))
		return e;
	s->stage = IMPORT_PARTS;
	e = import_once(l, s);
	if (e) {
		(void)!import_end_parts(l->host);
		return e;
	}
	e = import_load(l->host, &s->floor, &l->is_stopped);
	return e == ERR_NODATA ? ERR_OK : locally(l, e);
}

/* A bundle may need a key or a cause from a later object, so repeat while that helps. */
static enum err import_strays(struct bucket_log *l, struct log_objects *strays)
{
	struct strays s = {.list = strays, .stage = FIND_FLOOR};
	uint64_t before = UINT64_MAX;
	enum err e = import_checkpoint(l, &s);

	s.stage = IMPORT_REST;
	while (!e && strays->count && import_progress(l->host) != before) {
		before = import_progress(l->host);
		e = import_once(l, &s);
	}
	wr_fini(&s.floor.head);
	if (e || !strays->count)
		return e;
	if (!l->skipped)
		l->leftover = strays->at[strays->count - 1]; /* I3 */
	report(REPORT_WARN,
	       "%s: %s changes that this computer cannot accept yet. They stay in the bucket.",
	       host_store(l->host),
	       format_count(strays->count, "object in the bucket has", "objects in the bucket have")
		       .text);
	return ERR_OK;
}

static enum err compare_with_bucket(struct bucket_log *l)
{
	struct log_objects listed = {0};
	enum err e = follow_floor(l);

	if (e || l->is_listed)
		return e;
	l->obsolete.count = 0;
	l->keys = (struct hash){{0}};
	l->leftover.size = 0;
	l->may_skip = l->skipped;
	l->skipped = 0;
	e = log_objects_list(l->objects, &listed, &l->retention);
	if (!e)
		e = find_chain(l, &listed);
	if (!e)
		e = import_strays(l, &listed);
	log_objects_fini(&listed);
	l->is_listed = !e;
	return e ? e : follow_floor(l); /* a stray may have had a newer one */
}

/* ---- uploading ---- */

/* Return how many objects of the chain stay when one of this size is added. */
static uint32_t count_unabsorbed(const struct bucket_log *l, uint64_t size)
{
	const struct log_objects *chain = &l->chain;
	uint32_t count = chain->count;

	if (l->keeps_obsolete || (objects_traits(l->objects) & OBJECTS_UNDELETABLE))
		return count; /* the absorbed objects would stay as strays */
	for (; count > 0; count--) {
		const uint64_t last = chain->at[count - 1].size;

		if (last >= FULL_BYTES || last >= 2 * size)
			break;
		size += last;
	}
	return count;
}

/* Upload the next object of the chain, which ends at offset end unless it is full before. */
static enum err upload_object(struct bucket_log *l, uint64_t end)
{
	struct log_object object = {.id = {.from = chain_end(l), .to = end}};
	enum err e = read_journal(l, copy_until_full, &object);

	if (e || !l->entries.len)
		return e ? e : ERR_NODATA;
	for (const uint32_t count = count_unabsorbed(l, object.size); l->chain.count > count;
	     l->chain.count--) {
		e = log_objects_add(&l->obsolete, &l->chain.at[l->chain.count - 1]);
		if (e)
			return e;
	}
	if (chain_end(l) < object.id.from) {
		object.id = (struct bucket_log_id){.from = chain_end(l), .to = end};
		e = read_journal(l, copy_until_full, &object);
	}
	if (!e)
		e = log_objects_write(l->objects, host_folder(l->host), &object.id,
				      wr_view(&l->entries));
	return e ? e : log_objects_add(&l->chain, &object);
}

static bool is_in_chain(const struct bucket_log *l, const struct log_object *object)
{
	return l->chain.count &&
	       bsearch(object, l->chain.at, l->chain.count, sizeof(*object), log_objects_compare);
}

/* I2, I3 */
static enum err delete_obsolete(struct bucket_log *l)
{
	struct log_objects *obsolete = &l->obsolete;

	if (l->keeps_obsolete || l->skipped)
		return ERR_OK;
	if (obsolete->count)
		qsort(obsolete->at, obsolete->count, sizeof(*obsolete->at), log_objects_compare);
	for (; obsolete->count; obsolete->count--) {
		const struct log_object *object = &obsolete->at[obsolete->count - 1];
		const enum err e = is_in_chain(l, object)
					   ? ERR_OK
					   : log_objects_remove(l->objects, &object->id);

		if (e)
			return e == ERR_REFUSED ? ERR_OK : e; /* the next upload tries again */
	}
	return ERR_OK;
}

static enum err upload_retention(struct bucket_log *l, uint32_t days)
{
	if (l->retention.count <= 1 && l->retention.days == days)
		return ERR_OK;
	const enum err e = log_objects_set_retention(l->objects, days, l->retention.count > 0);

	if (!e)
		l->retention = (struct log_retention){.count = 1, .days = days};
	return e;
}

static enum err upload(struct bucket_log *l)
{
	struct snapshot now;
	enum err e = compare_with_bucket(l);

	if (!e)
		e = take_durable_snapshot(l, &now);
	if (e)
		return e;
	while (!e && chain_end(l) < now.end)
		e = upload_object(l, now.end);
	if (e && e != ERR_NODATA)
		return e;
	e = upload_retention(l, now.days);
	if (!e)
		e = bucket_keys_upload(l->host, l->objects, &l->keys);
	if (!e)
		e = delete_obsolete(l);
	if (e)
		return e;
	l->uploaded_floor = l->floor.at;
	l->uploaded_days = now.days;
	l->uploaded = now.count;
	return ERR_OK;
}

/* ---- verifying and erasing ---- */

static enum err verify_object(struct bucket_log *l, const struct log_object *object)
{
	const struct folder_id *folder = host_folder(l->host);
	enum err e = log_objects_read(l->objects, folder, object, &l->entries);

	if (e != ERR_NOENT && e != ERR_DAMAGED && e != ERR_VERSION)
		return e;
	e = reproduce(l, object);
	if (e)
		return locally(l, e == ERR_STALE ? fail(ERR_DAMAGED) : e);
	e = log_objects_write(l->objects, folder, &object->id, wr_view(&l->entries));
	l->repaired += !e;
	return e;
}

static enum err verify(struct bucket_log *l)
{
	enum err e = follow_floor(l);

	if (!e && !l->chain.count)
		e = compare_with_bucket(l);
	for (uint32_t k = 0; !e && k < l->chain.count; k++)
		e = verify_object(l, &l->chain.at[k]);
	l->is_listed = false; /* look at the strays again */
	return e ? e : upload(l);
}

static enum err erase_object(void *objects, const struct objects_entry *entry)
{
	return objects_remove(objects, entry->name, LOG_OBJECTS_TIMEOUT_MS);
}

/* ---- entry points ---- */

/* Do the work of a call.  A request that has failed may still have had its effect. */
static enum err run(struct bucket_log *l, enum err (*work)(struct bucket_log *l))
{
	enum err e;

	do
		e = work(l);
	while (e == ERR_AGAIN && has_floor_moved(l));
	wr_fini(&l->entries);
	if (e) {
		l->is_listed = false;
		l->uploaded = NOT_UPLOADED;
	}
	return e;
}

bool bucket_log_pending(struct bucket_log *l)
{
	const struct snapshot now = take_snapshot(l->host);

	return now.count != l->uploaded || now.days != l->uploaded_days ||
	       now.floor_at != l->uploaded_floor;
}

enum err bucket_log_adopt(struct bucket_log *l)
{
	l->failed_locally = l->is_listed = false;
	l->uploaded = NOT_UPLOADED;
	l->chain.count = 0; /* after a rebuild, the same floor may replace more bundles */
	return run(l, compare_with_bucket);
}

enum err bucket_log_upload(struct bucket_log *l)
{
	l->failed_locally = false;
	return bucket_log_pending(l) ? run(l, upload) : ERR_OK;
}

enum err bucket_log_verify(struct bucket_log *l, uint64_t *repaired)
{
	l->failed_locally = false;
	l->repaired = 0;
	const enum err e = run(l, verify);

	*repaired += l->repaired;
	return e;
}

bool bucket_log_find_leftover(const struct bucket_log *l, char ret[OBJECTS_NAME_MAX])
{
	if (l->leftover.size)
		bucket_format_log_name(&l->leftover.id, ret);
	return l->leftover.size != 0;
}

uint32_t bucket_log_skipped(const struct bucket_log *l)
{
	return l->skipped;
}

void bucket_log_keep_obsolete(struct bucket_log *l, bool keeps)
{
	l->keeps_obsolete = keeps;
}

bool bucket_log_has_obsolete(const struct bucket_log *l)
{
	return l->obsolete.count;
}

enum err bucket_log_erase(struct bucket_log *l)
{
	l->failed_locally = l->is_listed = false;
	l->uploaded = NOT_UPLOADED;
	l->chain.count = 0;
	return objects_list(l->objects, BUCKET_FORMAT_LOG_DIR, erase_object, l->objects,
			    LOG_OBJECTS_TIMEOUT_MS);
}

bool bucket_log_failed_locally(const struct bucket_log *l)
{
	return l->failed_locally;
}
