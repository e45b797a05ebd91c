// SPDX-License-Identifier: MIT
/*
 * hostrepair.c - see hostrepair.h
 *
 * A repair turns a store into what a restored backup is: a valid replica that lacks changes.
 *
 * 1. A new store gets the roster, and imports the checkpoint and the bundles that verify, as from a
 *    bucket.  The journal of a copy is kept if it only lacks its end.
 * 2. The old files are set aside, and the new ones take their place.  The packs stay.
 * 3. Members send what they have.  The old bundles that followed the gap can then be imported.
 * 4. Changes that are still missing are written again, as new ones (hostrepair_files.h).
 *
 * A device without other members goes to step 4 at once.  A device that inherits the store of
 * another one starts at step 2, with the store that it got by joining.
 *
 * I1  only signed bundles and ordinary new records enter the replica, so a loss is never a deletion
 * I2  nothing is collected while a file ASIDE_WANTED exists
 */
#include "folder/open/hostrepair.h"
#include "codec/bucket_format.h"
#include "folder/bucket/import.h"
#include "folder/host_impl.h"
#include "folder/open/hostsalvage.h"
#include "folder/open/hoststart.h"
#include "os/clock.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/thread.h"
#include "os/watchers.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/peers/node_import.h"
#include "replica/parts/repair/node_salvage.h"
#include "store/aside.h"
#include "store/footprint.h"
#include "store/index_place.h"
#include "store/suspect.h"
#include <fcntl.h>

#define SCRATCH ASIDE_NEW "/salvaged"
#define WANTED_BYTES_MAX (1u << 30)
#define KEEP_ASIDE_MS (30 * INT64_C(86400000))
#define REST_FACTOR 20 /* a fruitless attempt is followed by a rest this many times as long */
#define SETTLE_MS 10000
#define WAIT_MS 3600000

/* ---- the file ASIDE_WANTED ---- */

enum {
	HAS_INDEX = 1, /* the old index can be used */
	IS_COMPLETE = 2, /* the salvaged tree is all that the store had */
	NEEDS_FILES = 4, /* it may have changes that are in no bundle */
	HAS_RESTORED = 8, /* step 4 has run, and no entry waits for a member */
	HAS_LOST = 16,
	HAD_MEMBERS = 32,
	IS_UNATTENDED = 64 /* nobody asked for the repair, so unpublished files must not wait */
};

struct wanted {
	uint8_t flags;
	struct vector *bundles; /* that the old store had */
	struct map *written; /* see hostrepair_files() */
};

static enum err save_wanted(const char *aside, const struct wanted *wanted)
{
	auto_fd dir = aside_open_dir(aside, ".");
	struct wr w = {0};

	wr_u8(&w, wanted->flags);
	vector_encode(&w, wanted->bundles);
	for (struct bytes key = bytes_text(""), value;
	     wanted->written && map_next(wanted->written, key, true, &key, &value);) {
		wr_bytes(&w, key);
		wr_bytes(&w, value);
	}
	wr_u64(&w, hash_xxh(wr_view(&w), 0));
	const enum err e =
		w.bad ? fail(ERR_NOMEM) : fdio_replace(dir, ASIDE_WANTED, wr_view(&w), 0600);

	wr_fini(&w);
	return e;
}

/* If the file is damaged, only the user can end the repair. */
static struct wanted load_wanted(const char *aside)
{
	struct wanted wanted = {.flags = HAS_INDEX | HAS_LOST | HAD_MEMBERS, .written = map_new()};
	auto_fd dir = aside_open_dir(aside, ".");
	char *text;
	size_t len;

	if (!wanted.written || fdio_slurp(dir, ASIDE_WANTED, WANTED_BYTES_MAX, &text, &len))
		return wanted;
	struct rd r = rd_of((struct bytes){(uint8_t *)text, len});
	const uint8_t flags = rd_u8(&r);
	const size_t end = len - sizeof(uint64_t);
	bool is_valid = len > sizeof(uint64_t) &&
			bytes_get_u64((uint8_t *)text + end) ==
				hash_xxh((struct bytes){(uint8_t *)text, end}, 0) &&
			!vector_decode(&r, &wanted.bundles);

	while (is_valid && rd_left(&r) > (size_t)2 * INODE_ID_LEN) {
		const struct bytes key = rd_bytes(&r, INODE_ID_LEN);

		is_valid = !map_put(wanted.written, key, rd_bytes(&r, INODE_ID_LEN));
	}
	if (is_valid)
		wanted.flags = flags;
	free(text);
	return wanted;
}

/* ---- importing the entries that verify ---- */

struct importing {
	struct host *to;
	struct node *salvaged; /* knows the floor; NULL after step 1 */
	struct wanted *wanted; /* receives the bundles that are missing; NULL after step 1 */
	enum bucket_entry_kind kind; /* of this pass */
	struct import_floor floor;
};

static struct vector *held_by(struct host *h)
{
	host_lock(h);
	struct vector *held = node_salvage_held(h->node);

	host_unlock(h);
	return held;
}

static enum err import_entry(struct importing *i, struct bytes body)
{
	const bool is_bundle = i->kind == BUCKET_ENTRY_BUNDLE;
	struct wr entry = {0};
	uint64_t missing = 0;
	enum err e;

	bucket_format_add_entry(
		&entry, &(struct bucket_entry){i->kind, body, is_bundle ? 0 : i->floor.number});
	if (entry.bad)
		e = fail(ERR_NOMEM);
	else if (is_bundle)
		e = import_bundles(i->to, wr_view(&entry), &missing);
	else if (i->kind == BUCKET_ENTRY_PART)
		e = import_parts(i->to, wr_view(&entry), &i->floor);
	else
		e = import_history(i->to, wr_view(&entry), &missing);
	wr_fini(&entry);
	(void)host_pace(i->to, 0);
	return e;
}

/* A bundle that follows a gap is left out, because it would wait in memory. */
static enum err import_bundle(struct importing *i, struct bytes raw)
{
	struct bundle_head head;

	if (bundle_decode(raw, &head))
		return ERR_OK;
	const struct where in = {head.inc, head.seq};
	struct vector *held = held_by(i->to);
	const bool fits = in.seq <= vector_get(held, in.inc) + 1;

	bundle_head_fini(&head);
	vector_unref(held);
	if (i->wanted && in.seq > vector_get(i->wanted->bundles, in.inc)) {
		struct vector *more = vector_with(i->wanted->bundles, in.inc, in.seq);

		if (!more)
			return fail(ERR_NOMEM);
		vector_unref(i->wanted->bundles);
		i->wanted->bundles = more;
	}
	return fits ? import_entry(i, raw) : ERR_OK;
}

static enum err visit_entry(void *importing, uint64_t at, uint8_t kind, struct bytes body)
{
	struct importing *i = importing;
	struct compact_entry j = {kind, body, at};

	if (i->to->repair.stop)
		return ERR_CANCELED;
	if ((kind == J_OWN && node_compact_publish(&j)) ||
	    (i->salvaged && floor_replaces(node_floor_get(i->salvaged), j.kind, j.body, j.at)))
		return ERR_OK;
	if (i->kind == BUCKET_ENTRY_BUNDLE)
		return j.kind == J_PUBLISHED || kind == J_BUNDLE || kind == J_HELD
			       ? import_bundle(i, j.body)
			       : ERR_OK;
	return kind == (i->kind == BUCKET_ENTRY_PART ? J_PART : J_HISTORY) ? import_entry(i, body)
									   : ERR_OK;
}

static enum err import_all(struct importing *i, const char *from, enum bucket_entry_kind kind)
{
	i->kind = kind;
	return journal_salvage_walk(from, visit_entry, i, &(struct salvage){0});
}

/* A checkpoint that is incomplete is no error: a member sends its own. */
static enum err import_checkpoint(struct importing *i, const char *from)
{
	wr_bytes(&i->floor.head, node_import_floor_head(i->salvaged));
	i->floor.number = node_floor_number(i->salvaged);
	enum err e = i->floor.head.len ? import_all(i, from, BUCKET_ENTRY_PART) : ERR_NODATA;

	if (!e)
		e = import_load(i->to, &i->floor, NULL);
	if (!e)
		e = import_all(i, from, BUCKET_ENTRY_HISTORY);
	wr_fini(&i->floor.head);
	return e == ERR_NODATA ? ERR_OK : e;
}

/* ---- steps 1 and 2 ---- */

static enum err append(void *files, struct bytes payload)
{
	return files_journal_append(files, payload, &(uint64_t){0});
}

static enum err write_identity(struct host *salvaged, const char *store)
{
	struct files *files;
	enum err e = files_open(store, &files);

	if (e)
		return e;
	e = files_journal_walk(files, 0, NULL, NULL, &(uint64_t){0}); /* it is empty */
	host_lock(salvaged);
	if (!e)
		e = node_salvage_identity(salvaged->node, append, files);
	host_unlock(salvaged);
	files_close(files);
	return e;
}

static enum err build_journal(const struct host_config *c, const char *store, struct host *salvaged,
			      struct wanted *wanted)
{
	const struct host_config config = {.store = store,
					   .device = c->device,
					   .device_name = c->device_name,
					   .is_private = c->is_private,
					   .brake = c->brake,
					   .brake_warns = c->brake_warns};
	struct importing i = {.salvaged = salvaged->node, .wanted = wanted};
	enum err e = write_identity(salvaged, store);

	if (!e)
		e = host_open(&config, &i.to);
	if (!e && !c->is_private)
		e = import_checkpoint(&i, c->store);
	if (!e && !c->is_private)
		e = import_all(&i, c->store, BUCKET_ENTRY_BUNDLE);
	if (!e)
		e = index_flush(i.to->index); /* so that a full disk is noticed now */
	if (!e)
		e = host_fsync(i.to);
	host_close(i.to);
	return e;
}

static enum err set_aside(const char *store, unsigned flags, const struct wanted *wanted)
{
	struct aside_path aside;
	enum err e = index_place_recall(store);

	if (!e)
		e = aside_make(store, flags, &aside);
	if (e)
		return e;
	e = save_wanted(aside.text, wanted);
	if (e)
		paths_remove(aside.text);
	return e;
}

static enum err prepare(const struct host_config *c, const struct hostsalvage *s, unsigned flags)
{
	struct local_db local = *files_local(s->host->files);
	const bool is_short = s->index_end > s->journal.end;
	const bool is_valid =
		!s->journal.gap_end && !s->is_forced &&
		s->journal.roster_records >= node_salvage_roster_records(s->host->node) &&
		!files_check_journal(c->store, s->journal.end);
	const bool is_copy = flags & REPAIR_ONLY_COPIES && hoststart_is_copy(c->store, &local);
	/* A short journal may end in the middle of a save, which only a copy may publish.  Its
	 * replay would also cut plain files back. */
	const bool keeps = is_valid && (!is_short || (is_copy && !c->is_private));
	struct aside_path new, journal;

	if (!device_equal(&local.device, &c->device->pub))
		return fail(ERR_REFUSED);
	if (is_valid && !is_short && !s->has_lost_local && aside_has(c->store, "data") &&
	    aside_has(c->store, "packs"))
		return ERR_NODATA;
	if (flags & REPAIR_ONLY_COPIES &&
	    (s->has_lost_local || (s->journal.is_corrupt && !is_copy)))
		return fail(ERR_DAMAGED);
	const bool needs_files =
		s->is_forced || c->is_private || node_salvage_has_unpublished(s->host->node);
	struct wanted wanted = {(s->uses_index ? HAS_INDEX : 0) | (s->is_forced ? 0 : IS_COMPLETE) |
					(needs_files ? NEEDS_FILES : 0) |
					(flags & REPAIR_ONLY_COPIES ? IS_UNATTENDED : 0),
				held_by(s->host), NULL};

	wanted.flags |= node_salvage_is_alone(s->host->node) ? 0 : HAD_MEMBERS;
	local.machine = 0; /* the device must begin a new log, as in a moved store */
	enum err e = files_create(aside_join(&new, c->store, ASIDE_NEW), &local);

	if (!e && !keeps)
		e = build_journal(c, new.text, s->host, &wanted);
	else if (!e && unlink(aside_join(&journal, new.text, "journal")) < 0)
		e = report_sys("remove", journal.text);
	if (!e)
		e = set_aside(c->store, keeps ? ASIDE_KEEPS_JOURNAL : 0, &wanted);
	vector_unref(wanted.bundles);
	return e;
}

enum err hostrepair_store(const struct host_config *c, unsigned flags)
{
	struct aside_path new, scratch;
	struct hostsalvage s = {.from = c->store,
				.scratch = aside_join(&scratch, c->store, SCRATCH),
				.uses_index = !(flags & REPAIR_WITHOUT_INDEX)};
	auto_fd lock = -1;
	enum err e = files_lock(c->store, false, &lock);

	if (e)
		return e;
	paths_remove(aside_join(&new, c->store, ASIDE_NEW));
	e = hostsalvage_open(c, &s);
	if (!e)
		e = prepare(c, &s, flags);
	hostsalvage_close(&s);
	if (!e)
		return aside_commit(c->store, 0);
	paths_remove(new.text);
	return e;
}

static enum err skip_entry(void *arg, uint64_t at, uint8_t kind, struct bytes body)
{
	(void)arg, (void)at, (void)kind, (void)body;
	return ERR_OK;
}

enum err hostrepair_check_folder(const char *store, const struct folder_id *folder)
{
	struct salvage found;
	struct local_db local;
	const enum err e = files_read_local(store, &local);

	if (e == ERR_DAMAGED && !journal_salvage_walk(store, skip_entry, NULL, &found) &&
	    found.has_folder)
		local.folder = found.folder;
	else if (e)
		return e;
	return memcmp(&local.folder, folder, sizeof(*folder)) == 0 ? ERR_OK : fail(ERR_INVAL);
}

bool hostrepair_can_inherit(const char *store, const struct folder_id *folder)
{
	auto_fd lock = -1;

	return !hostrepair_check_folder(store, folder) && !files_lock(store, false, &lock);
}

struct device_id hostrepair_inherit_duty(struct host *h, const char *store)
{
	struct event keep = {.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}};
	struct local_db local;
	const bool is_unknown = files_read_local(store, &local) != ERR_OK;

	host_lock(h);
	const bool was_keeper =
		is_unknown || node_holds(h->node, INODE_ROOT, &local.device) != COPY_NONE;

	host_unlock(h);
	if (was_keeper && host_step(h, &keep))
		report(REPORT_WARN,
		       "%s: this store was a full copy, but this computer cannot keep one in its "
		       "role",
		       store);
	return is_unknown ? (struct device_id){{0}} : local.device;
}

enum err hostrepair_inherit(const char *store)
{
	const struct wanted wanted = {.flags = HAS_INDEX | NEEDS_FILES | HAD_MEMBERS};
	struct aside_path index;
	auto_fd lock = -1;
	enum err e = files_lock(store, false, &lock);

	paths_remove(aside_join(&index, store, ASIDE_NEW "/index")); /* it describes other packs */
	if (!e)
		e = set_aside(store, ASIDE_FOREIGN, &wanted);
	return e ? e : aside_commit(store, ASIDE_FOREIGN);
}

/* ---- steps 3 and 4 ---- */

static void ignore_name(void *arg, const char *path, bool is_lost)
{
	(void)arg, (void)path, (void)is_lost;
}

static enum err restore_from(struct host *h, const char *aside, uint8_t *flags, struct map *written,
			     enum repair_scope scope, struct repair_tally *tally)
{
	struct aside_path scratch;
	struct hostsalvage s = {
		.from = aside, .scratch = aside_join(&scratch, aside, "salvaged"), .member = h};

	s.uses_index = *flags & HAS_INDEX && !hostsalvage_has_crashed(s.scratch);
	enum err e = hostsalvage_open(&h->c, &s);

	if (*flags & HAS_INDEX && !s.uses_index)
		*flags &= (uint8_t)~(HAS_INDEX | IS_COMPLETE);
	if (!e)
		e = hostrepair_files(&s, h, scope, written, tally);
	hostsalvage_close(&s);
	return e;
}

static enum err restore(struct host *h, const char *aside, struct wanted *wanted,
			enum repair_scope scope, struct repair_tally *tally)
{
	const uint64_t lost = tally->lost, awaited = tally->awaited;

	if (scope == REPAIR_PATHS) /* so that later versions can replace the drafts of a copy */
		(void)host_settle(h, SETTLE_MS);
	enum err e = restore_from(h, aside, &wanted->flags, wanted->written, scope, tally);

	if (scope == REPAIR_NONE)
		return e;
	/* In a copy, the index may be newer than the packs.  The journal has older versions. */
	if (!e && tally->lost > lost && wanted->flags & HAS_INDEX && scope == REPAIR_PATHS)
		e = restore_from(h, aside, &(uint8_t){0}, wanted->written, REPAIR_VACANT,
				 &(struct repair_tally){.name = ignore_name});
	if (!e)
		wanted->flags &= (uint8_t)~IS_UNATTENDED;
	if (!e && scope != REPAIR_UNPUBLISHED)
		wanted->flags |= (tally->awaited > awaited ? 0 : HAS_RESTORED) |
				 (tally->lost > lost ? HAS_LOST : 0);
	enum err saved = host_fsync(h);

	if (!saved)
		saved = save_wanted(aside, wanted);
	return e ? e : saved;
}

static bool holds_all(struct host *h, const struct wanted *wanted)
{
	struct vector *held = held_by(h);
	const bool holds = vector_covers(held, wanted->bundles);

	vector_unref(held);
	return holds;
}

static enum repair_scope choose_scope(const struct wanted *wanted, bool is_alone, bool gives_up,
				      bool has_waited)
{
	if (wanted->flags & HAS_RESTORED)
		return gives_up && wanted->flags & HAD_MEMBERS ? REPAIR_ALL : REPAIR_NONE;
	if (is_alone && !(wanted->flags & HAD_MEMBERS))
		return REPAIR_PATHS;
	if (gives_up || is_alone)
		return REPAIR_ALL;
	if (has_waited)
		return REPAIR_OWN;
	return wanted->flags & IS_UNATTENDED ? REPAIR_UNPUBLISHED : REPAIR_NONE;
}

/* Returns ERR_AGAIN if the repair is still incomplete. */
static enum err advance(struct host *h, const char *aside, struct wanted *wanted, bool gives_up,
			struct repair_tally *tally)
{
	const uint64_t awaited = tally->awaited;

	host_lock(h);
	const bool is_alone = node_salvage_is_alone(h->node);
	const bool has_caught_up = node_salvage_has_caught_up(h->node);

	h->repair.tried = has_caught_up ? node_import_count(h->node) : 0;
	host_unlock(h);
	enum err e = has_caught_up || ((gives_up || is_alone) && wanted->flags & HAD_MEMBERS)
			     ? import_all(&(struct importing){.to = h}, aside, BUCKET_ENTRY_BUNDLE)
			     : ERR_OK;

	if (e)
		return e;
	const bool is_filled =
		holds_all(h, wanted) && (wanted->flags & IS_COMPLETE || has_caught_up);
	const enum repair_scope scope =
		choose_scope(wanted, is_alone, gives_up, is_filled || has_caught_up);

	if (is_filled && !(wanted->flags & (NEEDS_FILES | HAS_LOST)))
		return ERR_OK;
	if (scope != REPAIR_NONE || (tally->name && !(wanted->flags & HAS_RESTORED)))
		e = restore(h, aside, wanted, scope, tally);
	if (gives_up && (e == ERR_DAMAGED || e == ERR_REFUSED || e == ERR_NOENT))
		return ERR_OK; /* the files that were set aside are lost too */
	if (e || gives_up)
		return e;
	if (wanted->flags & HAS_LOST || tally->awaited > awaited)
		return ERR_AGAIN;
	return is_filled || (wanted->flags & IS_COMPLETE && scope >= REPAIR_OWN) ? ERR_OK
										 : ERR_AGAIN;
}

enum err hostrepair_continue(struct host *h, bool gives_up, struct repair_tally *tally)
{
	struct aside_path aside, file;
	enum err result = ERR_OK;

	for (uint32_t number = 0; aside_next(h->store, &number, &aside);) {
		struct wanted wanted = load_wanted(aside.text);
		enum err e = advance(h, aside.text, &wanted, gives_up, tally);

		vector_unref(wanted.bundles);
		map_free(wanted.written);
		if (!e)
			e = host_fsync(h);
		if (!e && dirsync_unlink(AT_FDCWD, aside_join(&file, aside.text, ASIDE_WANTED)) < 0)
			e = report_sys("remove", file.text);
		if (e && e != ERR_AGAIN)
			return e;
		result = e ? e : result;
	}
	host_lock(h);
	node_salvage_keep_garbage(h->node, result != ERR_OK); /* I2 */
	host_unlock(h);
	watchers_signal();
	return result;
}

/* Continue the repairs, and return true if they are complete. */
static bool attempt(struct host *h)
{
	const enum err e = hostrepair_continue(h, false, &(struct repair_tally){0});

	if (!e)
		report(REPORT_INFO, "%s: the repair is complete", h->store);
	else if (e != ERR_AGAIN && e != ERR_CANCELED)
		report(REPORT_WARN, "%s: cannot continue the repair: %s", h->store, err_text(e));
	return !e;
}

static bool is_stopping(void *host)
{
	return ((struct host *)host)->repair.stop;
}

static bool has_news(void *host)
{
	struct host *h = host;

	host_lock(h);
	const bool has = !h->dead && node_salvage_has_caught_up(h->node) &&
			 node_import_count(h->node) != h->repair.tried;

	host_unlock(h);
	return has || h->repair.stop;
}

static void *run(void *host)
{
	struct host *h = host;

	thread_name("repair");
	while (!h->repair.stop) {
		(void)host_wait(h, (struct eventcount_limits){.timeout_ms = WAIT_MS}, has_news, h);
		const uint64_t began = clock_usec();

		if (h->repair.stop || attempt(h))
			break;
		const uint64_t rest_ms = (clock_usec() - began) / 1000 * REST_FACTOR + 1;

		(void)host_wait(h, (struct eventcount_limits){.timeout_ms = rest_ms}, is_stopping,
				h);
	}
	return NULL;
}

enum err hostrepair_open(const struct host_config *c, struct host **ret)
{
	struct aside_path aside;
	const bool had_index = footprint_index_size(c->store);
	enum err e = host_open(c, ret);

	/* A damaged index removes itself, whichever error its reader has made of that. */
	if (e && had_index && !footprint_index_size(c->store))
		e = host_open(c, ret);
	if (e == ERR_DAMAGED && !c->files.len) {
		const bool has_crashed =
			hostsalvage_has_crashed(aside_join(&aside, c->store, SCRATCH));

		if (hostrepair_store(c,
				     REPAIR_ONLY_COPIES | (has_crashed ? REPAIR_WITHOUT_INDEX : 0)))
			return e;
		report(REPORT_WARN,
		       "%s: records are missing from the store, as in a backup that was made while "
		       "the daemon ran. Repairing it.",
		       c->store);
		e = host_open(c, ret);
		if (!e)
			(*ret)->has_cut = true;
	}
	if (e)
		return e;
	aside_expire(c->store, KEEP_ASIDE_MS);
	if (!aside_next(c->store, &(uint32_t){0}, &aside) || attempt(*ret))
		return ERR_OK;
	report(REPORT_WARN,
	       "%s: some changes are still missing. Until they return, \"peerfs status\" reports "
	       "that.",
	       c->store);
	if (!c->is_private)
		(*ret)->repair.is_running = suspect_thread(&(*ret)->repair.thread, run, *ret);
	return ERR_OK;
}
