// SPDX-License-Identifier: MIT
/*
 * hold_survey.c - find the history that must not expire ahead of its replacement
 *
 * Records travel faster than contents.  After "git gc", "gzip" or "tar && rm", the members know
 * that the old files are deleted long before they have the new one.  If its author is lost then,
 * the deleted files are the only copy.  Nothing tells which file replaces which, so the rule is per
 * device:
 *
 *	While a version is undelivered, nothing expires that its author has ended since writing it.
 *
 * need_of() defines "undelivered".  A version that nobody is going to fetch is excluded while its
 * author is active, because the history would otherwise grow for ever.
 *
 * A replacement may also be in another folder, or may have been begun just after the deletion.
 * This device cannot see that, so there is a second rule:
 *
 *	While a device is absent, nothing expires that it ended in the last three days of contact.
 *
 * It replaces no part of the first rule, because an upload may take longer than three days.
 *
 *	ABSENT     begin a hold for each absent device
 *	CURRENT    begin a hold at each author's oldest undelivered version
 *	SET_ASIDE  add the undelivered versions that another device has replaced or deleted
 *	ENDED      list the undelivered versions that their own author has ended
 *	CHAIN      move each hold back to those of them that it covers
 *	VERSIONS   move each hold back to the start of its millisecond, so that a time can name it
 *	NAMES      the same for names; and find the directory of the held files, for the report
 *
 * ENDED and CHAIN are for a replacement that was itself replaced, as by a second "git gc".
 * One pass from the newest version to the oldest finds the whole chain: once a hold has moved back
 * to a version, the later ones cannot move it further.
 *
 * I1  an author has at most one hold of each kind, and during a survey that hold only grows
 * I2  the holds are used only when the survey is complete
 */
#include "replica/retention/hold_survey.h"
#include "base/map.h"
#include "base/room.h"
#include "codec/manifest.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/merge/dirs.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/merge/unread.h"
#include "replica/tree/query/saves.h"
#include "replica/tree/view/thin.h"
#include <stdlib.h>

#define STEP_BLOCKS 16
#define BLOCKS_MAX (1u << 26) /* a member can make a file of more chunks than exist */
#define WRITING_MAX_MS DAY_MS /* from the beginning of a save to its end */
#define UPLOAD_MAX_MS DAY_MS /* a longer hold is no ordinary upload */
#define LACK_MAX (UINT64_C(1) << 56) /* a member can make files of any size */
#define FRAGMENTS_MAX 4096 /* of one save */

enum stage { ABSENT, CURRENT, SET_ASIDE, ENDED, CHAIN, VERSIONS, NAMES, COMPLETE };

enum need { /* why a version matters to this device */
	    NEED_NONE,
	    /* If it is incomplete here: */
	    NEED_AUTHOR_GONE, /* nobody is to fetch it, and its author may never return */
	    NEED_KEEPER, /* another keeper has yet to fetch it */
	    NEED_HERE, /* this device keeps or pins it */
	    /* In any case, because a helper keeps only the blocks that the members list: */
	    NEED_HELPER
};

struct candidate { /* a version that may be undelivered */
	struct device_id author;
	struct inode_id file;
	struct dot version;
	enum need need;
	struct dot from; /* the record with which the author began to write it */
	uint64_t from_t;
	int64_t from_ms;
	struct dot ender; /* zeros if it is current */
	int64_t ended_ms; /* INT64_MAX if it is the visible version */
};

struct finding {
	struct hold hold;
	uint64_t from_t;
	struct dot cause; /* the oldest undelivered version that is current or was set aside */
	unsigned needs; /* a bit for the enum need of each of its versions */
	struct hold_report report;
	struct inode_id last_dir; /* that include_dir() has seen */
	bool has_expired;
	bool has_missing_name; /* nobody has put back an entry that the author has removed */
	bool is_released; /* by config.release */
};

struct absence {
	struct hold hold;
	bool is_released;
};

struct hold_survey {
	struct hold_survey_config config;
	const struct lifetime *lifetime;
	struct view *view;
	enum stage stage;
	struct finding *findings;
	uint32_t count, capacity;
	struct absence *absences;
	uint32_t absences_count, absences_capacity;
	struct map *touched; /* the files to look at again, by ids_key() */
	struct map *chain; /* ~from_t, file -> struct candidate */
	struct hold_lack own_lack, helpers_lack;
	struct wr removed; /* the ids of the files that have no name */
	/* Where the stage goes on: */
	uint32_t member;
	struct inode_id file;
	size_t removed_done; /* bytes */
	struct rkey row;
	/* The versions whose blocks are being looked up: */
	struct wr queue; /* each: struct candidate, length u32, manifest */
	size_t queue_done; /* bytes */
	uint64_t offset, blocks; /* of the first, which are known to be here */
};

struct hold_survey *hold_survey_new(const struct hold_survey_config *config)
{
	struct hold_survey *s = calloc(1, sizeof(*s));

	if (!s)
		return NULL;
	s->config = *config;
	s->lifetime = config->lifetime;
	s->view = config->lifetime->view;
	s->touched = map_new();
	s->chain = map_new();
	if (s->touched && s->chain)
		return s;
	hold_survey_free(s);
	return NULL;
}

void hold_survey_free(struct hold_survey *s)
{
	if (!s)
		return;
	map_free(s->touched);
	map_free(s->chain);
	wr_fini(&s->removed);
	wr_fini(&s->queue);
	free(s->findings);
	free(s->absences);
	free(s);
}

/* ---- the rule ---- */

static enum author_state state_of(const struct hold_survey *s, const struct device_id *author)
{
	return s->config.author_state(s->config.arg, author);
}

/* Return true if the last survey's hold reaches back to a version. */
static bool was_in_hold(const struct hold_survey *s, const struct head *version,
			const struct device_id *author, struct hold *ret)
{
	return holds_get(s->view, author, HOLD_UNDELIVERED, ret) &&
	       ret->from_ms <= version->o.time_ms;
}

static bool has_reached(const struct hold_survey *s, const struct device_id *keeper,
			const struct candidate *c, const struct head *version)
{
	struct keepers *keepers = s->lifetime->keepers;

	assert(!device_equal(keeper, &c->author));
	if (!keepers_last_promise_covers(keepers, keeper, c->file))
		return false;
	/* Promises are often ahead in a busy folder.  That neither begins a hold nor ends one. */
	if (was_in_hold(s, version, &c->author, &(struct hold){0}) &&
	    keepers_promise_is_ahead(keepers, keeper, c->file))
		return false;
	if (keepers_contact(keepers, keeper)->state >= KEEPERS_LIVING)
		return true;
	/* The promise of a silent keeper counts only while the author is still there. */
	return state_of(s, &c->author) < AUTHOR_SILENT;
}

/* Judge a current version. */
static enum need need_of(const struct hold_survey *s, const struct candidate *c,
			 const struct head *version)
{
	const struct inode_id file = c->file;
	const struct device_id *author = &c->author;
	struct keepers *keepers = s->lifetime->keepers;
	const struct ack_promise *promise = stable_own_promise(s->config.stable);
	const bool is_own = device_equal(author, s->lifetime->self);
	const struct device_id *keeper;
	enum need need = NEED_NONE;

	if (!is_own && promise && keepers_own_covers(keepers, promise, file))
		return NEED_NONE;
	for (uint32_t k = 0; (keeper = keepers_next(keepers, &k));) {
		if (device_equal(keeper, author)) /* its copy is lost with it */
			continue;
		if (has_reached(s, keeper, c, version))
			return NEED_NONE;
		if (keepers_is_helper(keepers, keeper))
			need = NEED_HELPER;
		else if (!need && keepers_holds(keepers, keeper, file) != COPY_NONE)
			need = NEED_KEEPER;
	}
	if (need == NEED_HELPER)
		return need;
	if (is_own)
		return NEED_NONE;
	if (s->config.current(s->config.arg, file) == COLLECT_KEPT)
		return NEED_HERE;
	if (need)
		return need;
	return state_of(s, author) >= AUTHOR_SILENT ? NEED_AUTHOR_GONE : NEED_NONE;
}

/* Return true if the last survey's hold reaches back to a version, and was not given up. */
static bool had_hold(const struct hold_survey *s, const struct history_version *ended,
		     const struct device_id *author)
{
	struct hold stored;

	return was_in_hold(s, &ended->h, author, &stored) && stored.given_up_ms <= ended->since_ms;
}

/* Judge a version that another device than its author has ended. */
static enum need need_of_set_aside(const struct hold_survey *s, const struct history_version *ended,
				   const struct device_id *author)
{
	const struct lifetime *l = s->lifetime;
	struct holding_rule rule;
	const bool keeps_all = keepers_rule(l->keepers, l->self, &rule) && !rule.of;

	if (unread_is_awaited(s->view, &ended->h)) /* by "restore --unreadable" */
		return keeps_all ? NEED_HERE : NEED_KEEPER;
	/* Removing an unreadable file does not give up the files that it has replaced. */
	if (state_of(s, author) < AUTHOR_SILENT)
		return NEED_NONE;
	if (!keeps_all) /* Another device may have received it. */
		return NEED_NONE;
	if (ended->since_ms >= MIN(l->cutoff_ms, l->usual_cutoff_ms))
		return NEED_HERE;
	/* An expired version may be missing because it was collected. */
	return had_hold(s, ended, author) ? NEED_HERE : NEED_NONE;
}

static bool is_old(const struct hold_survey *s, const struct finding *f)
{
	return f->hold.from_ms < s->lifetime->wall_ms - UPLOAD_MAX_MS;
}

/* Judge the versions that the author of a hold has both written and ended.  Promises say nothing
 * about them, so only a device that would have fetched them can tell whether they arrived. */
static enum need need_of_ended(const struct hold_survey *s, const struct finding *f)
{
	if (f->needs & 1u << NEED_HERE)
		return NEED_HERE;
	if (f->needs & 1u << NEED_HELPER && is_old(s, f))
		return NEED_HELPER;
	return NEED_NONE;
}

bool hold_survey_is_stranded(const struct hold_survey *s, struct inode_id file)
{
	const struct lifetime *l = s->lifetime;
	struct device_id author;
	struct view_attr attr;

	if (!keepers_count(l->keepers, file) &&
	    s->config.current(s->config.arg, file) != COLLECT_KEPT)
		return false;
	if (keepers_copies(l->keepers, file, KEEPERS_LIVING) || view_stat(s->view, file, &attr))
		return false;
	/* A reachable author gets an hour, because the keepers always lag behind a file that is
	 * saved constantly.  After that, assume that the author has lost its store. */
	if (attr.mtime_ns / 1000000 < l->wall_ms - HOUR_MS)
		return true;
	if (!log_device(l->log, attr.version.inc, &author) || device_equal(&author, l->self))
		return true;
	return state_of(s, &author) != AUTHOR_REACHABLE;
}

static bool is_released(const struct hold_survey *s, const struct device_id *author)
{
	if (s->config.release == RELEASE_REACHABLE)
		return state_of(s, author) == AUTHOR_REACHABLE;
	return s->config.release == RELEASE_ALL;
}

/* ---- findings ---- */

static struct finding *find(const struct hold_survey *s, const struct device_id *author)
{
	for (uint32_t k = 0; k < s->count; k++)
		if (device_equal(&s->findings[k].hold.author, author))
			return &s->findings[k];
	return NULL;
}

static struct finding *find_writer(const struct hold_survey *s, struct dot record)
{
	struct device_id author;

	return s->count && log_device(s->lifetime->log, record.inc, &author) ? find(s, &author)
									     : NULL;
}

static struct finding *find_covering(const struct hold_survey *s, struct dot writer,
				     int64_t since_ms)
{
	struct finding *f = find_writer(s, writer);

	return f && holds_includes(&f->hold, writer, since_ms) ? f : NULL;
}

/* Return NULL without memory. */
static struct finding *find_or_add(struct hold_survey *s, const struct device_id *author)
{
	struct finding *f = find(s, author);
	struct hold stored;

	if (f) /* I1 */
		return f;
	f = room_for_one(s->findings, s->count, &s->capacity, sizeof(*f));
	if (!f)
		return NULL;
	s->findings = f;
	f += s->count++;
	*f = (struct finding){.hold = {.author = *author, .from_ms = INT64_MAX},
			      .from_t = UINT64_MAX,
			      .report.author = *author,
			      .is_released = is_released(s, author)};
	if (holds_get(s->view, author, HOLD_UNDELIVERED, &stored))
		f->hold.given_up_ms = stored.given_up_ms;
	return f;
}

static void move_back(struct finding *f, const struct candidate *c)
{
	f->hold.from_ms = MIN(f->hold.from_ms, c->from_ms);
	if (c->from_t >= f->from_t)
		return;
	f->from_t = c->from_t;
	f->hold.from = c->from;
}

static uint32_t depth_of(struct view *v, struct inode_id dir)
{
	uint32_t depth = 0;

	while (depth < HOLDING_DEPTH_MAX && dirs_parent(v, dir, &dir))
		depth++;
	return depth;
}

static struct inode_id common_ancestor(struct view *v, struct inode_id a, struct inode_id b)
{
	struct inode_id dirs[] = {a, b};
	uint32_t depths[] = {depth_of(v, a), depth_of(v, b)};

	while (!inode_equal(dirs[0], dirs[1])) {
		const size_t deeper = depths[1] > depths[0];

		if (!depths[deeper] || !dirs_parent(v, dirs[deeper], &dirs[deeper]))
			return INODE_ROOT;
		depths[deeper]--;
	}
	return dirs[0];
}

/* Widen the directory of a report.  A removed directory is included by the row of its own name. */
static void include_dir(struct view *v, struct finding *f, struct inode_id dir)
{
	if (inode_equal(dir, f->last_dir) || !dirs_live(v, dir))
		return;
	f->last_dir = dir;
	f->report.dir = inode_none(f->report.dir) ? dir : common_ancestor(v, f->report.dir, dir);
}

static enum err add_to_chain(struct hold_survey *s, const struct candidate *c)
{
	struct rkey key = {0};

	rows_key_u64(&key, ~c->from_t);
	rows_key_inode(&key, c->file);
	return map_put(s->chain, rows_key_bytes(&key),
		       (struct bytes){(const uint8_t *)c, sizeof(*c)});
}

static enum err add_undelivered(struct hold_survey *s, const struct candidate *c)
{
	if (s->stage == ENDED)
		return add_to_chain(s, c);
	struct finding *f = find_or_add(s, &c->author);

	if (!f)
		return fail(ERR_NOMEM);
	if (s->stage == CURRENT && c->from_t < f->from_t)
		f->report.example = c->file;
	if (c->from_t < f->from_t)
		f->cause = c->version;
	move_back(f, c);
	/* A version that was set aside, also as a conflict copy, may stay unreadable for ever.  If
	 * its author goes on working, the later history must expire. */
	f->hold.until_ms = MAX(f->hold.until_ms, c->ended_ms);
	if (f->hold.until_ms != INT64_MAX && state_of(s, &c->author) >= AUTHOR_SILENT)
		f->hold.until_ms = INT64_MAX;
	f->needs |= 1u << c->need;
	return ERR_OK;
}

static void follow_chain(struct hold_survey *s)
{
	struct rkey first = {0};
	struct bytes key, value;
	struct candidate c;

	if (!map_next(s->chain, rows_key_bytes(&first), false, &key, &value)) {
		s->stage = VERSIONS;
		return;
	}
	assert(value.len == sizeof(c));
	memcpy(&c, value.at, sizeof(c));
	rows_key_part(&first, key);
	(void)map_del(s->chain, rows_key_bytes(&first));
	struct finding *f = find_covering(s, c.ender, c.ended_ms);

	if (f)
		move_back(f, &c);
}

/* ---- absent devices ---- */

static enum err visit_next_member(struct hold_survey *s)
{
	int64_t contact_ms;
	struct hold stored;

	if (s->member >= roster_count(s->lifetime->roster)) {
		s->stage = CURRENT;
		return ERR_OK;
	}
	const struct roster_member *m = roster_at(s->lifetime->roster, s->member++);

	if (m->sheet || m->role == ROLE_HELPER) /* It writes nothing. */
		return ERR_OK;
	if (!s->config.is_absent(s->config.arg, &m->device, &contact_ms))
		return ERR_OK;
	struct absence *a =
		room_for_one(s->absences, s->absences_count, &s->absences_capacity, sizeof(*a));

	if (!a)
		return fail(ERR_NOMEM);
	s->absences = a;
	a += s->absences_count++;
	*a = (struct absence){.hold = {.author = m->device,
				       .from_ms = MAX(contact_ms, 0) - HOLDS_LAST_DAYS_MS,
				       .until_ms = INT64_MAX},
			      .is_released = is_released(s, &m->device)};
	/* A user who erases recent history need not wait for every laptop to wake up. */
	if (s->config.has_age && state_of(s, &m->device) == AUTHOR_OFFLINE)
		a->is_released = true;
	if (holds_get(s->view, &m->device, HOLD_LAST_DAYS, &stored))
		a->hold.given_up_ms = stored.given_up_ms;
	return ERR_OK;
}

static const struct absence *find_absence(const struct hold_survey *s,
					  const struct history_version *ended)
{
	struct device_id author;

	if (!s->absences_count || !log_device(s->lifetime->log, ended->ender.inc, &author))
		return NULL;
	for (const struct absence *a = s->absences; a < s->absences + s->absences_count; a++)
		if (device_equal(&a->hold.author, &author))
			return holds_includes(&a->hold, ended->ender, ended->since_ms) ? a : NULL;
	return NULL;
}

/* ---- looking up blocks ---- */

static void start_at(struct candidate *c, const struct origin *version)
{
	c->from = version->dot;
	c->from_t = version->t;
	c->from_ms = version->time_ms;
}

/* Go back over the fragments of a version's save.  Returns true if no other version precedes. */
static bool skip_fragments(struct view *v, struct candidate *c, const struct origin *version)
{
	struct walk earlier = history_versions(c->file, version->t - 1);
	auto_past old = {0};

	for (int k = 0; k < FRAGMENTS_MAX; k++) {
		if (!history_versions_next(v, &earlier, &old))
			return true;
		if (old.h.o.dot.inc != version->dot.inc) /* Another writer saved it. */
			return false;
		if (old.h.o.time_ms < version->time_ms - WRITING_MAX_MS)
			return false;
		if (manifest_size(old.h.content) && !saves_is_unfinished(v, &old))
			return false;
		start_at(c, &old.h.o);
	}
	return false;
}

/* A version counts from the beginning of its save, because the fragments that arrived replace
 * nothing.  A new file counts from its creation: "tar --remove-files" deletes before it closes. */
static void set_start(struct view *v, struct candidate *c, const struct origin *version)
{
	auto_inode file = {0};

	start_at(c, version);
	if (!skip_fragments(v, c, version))
		return;
	if (c->file.inc != version->dot.inc || c->file.op > version->dot.op)
		return;
	if (!cells_inode(v, c->file, &file) && !history_inode(v, c->file, &file))
		return;
	if (file.made_ms < version->time_ms - WRITING_MAX_MS)
		return;
	c->from.op = c->file.op;
	c->from_t = MIN(c->from_t, file.born.t);
	c->from_ms = MIN(c->from_ms, file.made_ms);
}

static void enqueue(struct hold_survey *s, struct candidate *c, const struct head *version)
{
	if (c->need == NEED_NONE)
		return;
	c->version = version->o.dot;
	set_start(s->view, c, &version->o);
	wr_raw(&s->queue, c, sizeof(*c));
	wr_u32(&s->queue, (uint32_t)version->content.len);
	wr_bytes(&s->queue, version->content);
}

static enum err require_block(void *kv, const struct missing *block)
{
	return mapping_has(kv, &block->name);
}

/* Look up a few more blocks.  Returns ERR_NOENT if one is missing, and ERR_AGAIN until the end. */
static enum err look_up(struct hold_survey *s, struct bytes manifest)
{
	struct mapping_walk walk = {require_block, s->view->kv, s->offset, STEP_BLOCKS, false};
	struct manifest root;

	if (manifest_decode(manifest, &root) || s->blocks > BLOCKS_MAX)
		return ERR_NOENT;
	const enum err e = mapping_walk(s->view->kv, &root, &walk);

	if (e == ERR_NOMEM || e == ERR_IO)
		return e;
	if (e || walk.blind)
		return ERR_NOENT;
	s->offset = walk.off;
	s->blocks += STEP_BLOCKS;
	return walk.off < root.size ? ERR_AGAIN : ERR_OK;
}

static enum err check_queued(struct hold_survey *s)
{
	struct rd queue = rd_of(wr_view(&s->queue));
	struct candidate c;

	(void)rd_span(&queue, s->queue_done);
	rd_copy(&queue, &c, sizeof(c));
	const uint32_t len = rd_u32(&queue);
	const struct bytes manifest = rd_bytes(&queue, len);

	assert(!queue.bad);
	const enum err e = c.need == NEED_HELPER ? ERR_NOENT : look_up(s, manifest);

	if (e == ERR_AGAIN)
		return ERR_OK;
	s->offset = s->blocks = 0;
	if (!rd_left(&queue))
		wr_reset(&s->queue);
	s->queue_done = s->queue.len - rd_left(&queue);
	return e == ERR_NOENT ? add_undelivered(s, &c) : e;
}

/* ---- what full keepers lack ---- */

/* Return how reachable the source of a version is.  This device cannot supply itself. */
static enum keepers_state supply_of(const struct hold_survey *s, const struct candidate *c)
{
	struct keepers *keepers = s->lifetime->keepers;
	const bool is_own = device_equal(&c->author, s->lifetime->self);
	const enum author_state author = state_of(s, &c->author);

	if (is_own && keepers_copies(keepers, c->file, KEEPERS_REACHABLE))
		return KEEPERS_REACHABLE;
	if (!is_own && author < AUTHOR_SILENT)
		return author == AUTHOR_REACHABLE ? KEEPERS_REACHABLE : KEEPERS_LIVING;
	return keepers_copies(keepers, c->file, KEEPERS_LIVING) ? KEEPERS_LIVING : KEEPERS_SILENT;
}

static void add_lack(struct hold_lack *lack, uint64_t bytes, bool is_supplied)
{
	if (!bytes)
		return;
	bytes = MIN(bytes, LACK_MAX);
	lack->all = MIN(lack->all + bytes, LACK_MAX);
	if (!lack->least || bytes < lack->least)
		lack->least = bytes;
	if (is_supplied && (!lack->least_supplied || bytes < lack->least_supplied))
		lack->least_supplied = bytes;
}

static void count_own_lack(struct hold_survey *s, const struct candidate *c, struct bytes manifest)
{
	const struct ack_promise *promise = stable_own_promise(s->config.stable);
	struct manifest root;
	uint64_t here;

	if (promise && keepers_own_covers(s->lifetime->keepers, promise, c->file))
		return;
	if (s->config.current(s->config.arg, c->file) != COLLECT_KEPT)
		return;
	if (manifest_decode(manifest, &root) || mapping_local(s->view->kv, &root, &here))
		return;
	if (here >= root.size)
		return;
	const enum keepers_state source = supply_of(s, c);

	if (source != KEEPERS_SILENT)
		add_lack(&s->own_lack, root.size - here, source == KEEPERS_REACHABLE);
}

/* A helper cannot say which blocks it lacks, so all of a file counts until it has promised it. */
static void count_lack(struct hold_survey *s, const struct candidate *c, struct bytes manifest)
{
	if (s->config.measures_lack)
		count_own_lack(s, c, manifest);
	if (c->need == NEED_HELPER && state_of(s, &c->author) < AUTHOR_SILENT)
		add_lack(&s->helpers_lack, manifest_size(manifest),
			 state_of(s, &c->author) == AUTHOR_REACHABLE);
}

/* ---- the walks ---- */

/* Find the author of a version.  Returns false if the contents have arrived with their record. */
static bool find_uploader(const struct hold_survey *s, const struct head *version,
			  struct device_id *ret)
{
	struct manifest root;

	return !manifest_decode(version->content, &root) && !root.is_inline &&
	       log_device(s->lifetime->log, version->o.dot.inc, ret);
}

static void visit_file(struct hold_survey *s, struct inode_id id)
{
	auto_inode file = {0};
	struct place_row name;

	if (!cells_inode(s->view, id, &file) || !file.heads_count)
		return;
	if ((file.listed || file.is_orphan) && !reg_anchor(s->view, &file, &name)) {
		ids_key_inode(&s->removed, id);
		return;
	}
	for (uint32_t k = 0; k < file.heads_count && !s->view->bad; k++) {
		struct candidate c = {.file = id,
				      .ended_ms = k ? file.heads[0].o.time_ms : INT64_MAX};

		if (!find_uploader(s, &file.heads[k], &c.author))
			continue;
		c.need = need_of(s, &c, &file.heads[k]);
		count_lack(s, &c, file.heads[k].content);
		enqueue(s, &c, &file.heads[k]);
	}
}

static enum err visit_next_file(struct hold_survey *s)
{
	const enum err e = holding_next(s->view, &s->file);
	uint8_t buffer[INODE_ID_LEN] = {0};
	struct bytes key, value;

	if (!e)
		visit_file(s, s->file);
	if (e != ERR_NOENT)
		return e;
	if (!map_next(s->touched, BYTES_OF(buffer), false, &key, &value)) {
		s->stage = SET_ASIDE;
		return ERR_OK;
	}
	struct rd id = rd_of(key);
	const struct inode_id file = ids_rd_key_inode(&id);

	(void)map_del(s->touched, ids_key(buffer, file));
	visit_file(s, file);
	return ERR_OK;
}

static void visit_ended(struct hold_survey *s, const struct history_version *ended)
{
	struct candidate c = {
		.file = ended->inode, .ender = ended->ender, .ended_ms = ended->since_ms};

	if (!find_uploader(s, &ended->h, &c.author))
		return;
	const bool by_author = log_is_own(s->lifetime->log, ended->ender.inc, &c.author);
	const struct finding *f = find(s, &c.author);
	const bool precedes_hold = f && ended->h.o.t < f->from_t;

	assert(s->stage == SET_ASIDE || s->stage == ENDED);
	if (s->stage == SET_ASIDE && !by_author)
		c.need = need_of_set_aside(s, ended, &c.author);
	if (s->stage == ENDED && by_author && precedes_hold)
		c.need = need_of_ended(s, f);
	enqueue(s, &c, &ended->h);
}

static void visit_next_removed(struct hold_survey *s)
{
	struct rd ids = rd_of(wr_view(&s->removed));
	struct history_version ended;
	auto_inode file = {0};

	(void)rd_span(&ids, s->removed_done);
	s->removed_done += INODE_ID_LEN;
	if (!cells_inode(s->view, ids_rd_key_inode(&ids), &file)) /* it is in the history now */
		return;
	history_removal(s->view, &file, &ended);
	for (uint32_t k = 0; k < file.heads_count; k++) {
		ended.h = file.heads[k];
		visit_ended(s, &ended);
	}
}

/* Extend a hold to an earlier record of its author, if that is from the same millisecond. */
static void align(struct hold_survey *s, struct dot record, int64_t time_ms)
{
	struct finding *f = find_writer(s, record);

	if (f && record.inc == f->hold.from.inc && time_ms == f->hold.from_ms)
		f->hold.from.op = MIN(f->hold.from.op, record.op);
}

/* Return true if another device than the author has made an entry in the place of a removed one. */
static bool is_put_back(const struct hold_survey *s, const struct finding *f,
			const struct history_name *name)
{
	struct shown now;

	if (s->view->bad) /* The lookup would clear that. */
		return false;
	if (view_lookup(s->view, name->parent, (struct bytes){name->name, name->name_len}, &now))
		return false;
	return !log_is_own(s->lifetime->log, now.file.inc, &f->hold.author);
}

static void visit_name(struct hold_survey *s, struct bytes value)
{
	struct history_name name;

	if (!history_read_name(s->view, &s->row, value, &name))
		return;
	const struct dot writer = history_writer_of(s->view, &s->row, value);

	align(s, writer, name.until_ms);
	struct finding *f = find_covering(s, writer, name.since_ms);

	if (!f)
		return;
	include_dir(s->view, f, name.parent);
	/* The entries of a removed directory return with it. */
	if (!name.moved && dirs_live(s->view, name.parent) && !is_put_back(s, f, &name))
		f->has_missing_name = true;
}

/* Begin a walk at the first history row of a kind. */
static struct rkey first_row(enum history_row kind)
{
	return (struct rkey){HISTORY_KEY_HEAD, {TABLE_HISTORY, (uint8_t)kind}};
}

static void visit_next_row(struct hold_survey *s)
{
	const enum history_row kind = s->stage == NAMES ? ROW_NAME : ROW_VERSION;
	auto_past ended = {0};

	if (!s->row.len)
		s->row = first_row(kind);
	if (!rows_next(s->view, &s->row, HISTORY_KEY_HEAD, true, &s->row, &ended.raw)) {
		s->stage = s->count ? s->stage + 1 : COMPLETE;
		s->row.len = s->removed_done = 0;
	} else if (kind == ROW_NAME) {
		visit_name(s, wr_view(&ended.raw));
	} else if (history_read_version(s->view, &s->row, wr_view(&ended.raw), &ended)) {
		if (s->stage != VERSIONS)
			visit_ended(s, &ended);
		else if (ended.end != HISTORY_GONE) /* the row of its name has the time */
			align(s, ended.ender, ended.until_ms);
	}
}

enum err hold_survey_step(struct hold_survey *s)
{
	enum err e = ERR_OK;

	s->view->bad = ERR_OK;
	if (s->queue.bad || s->removed.bad)
		return fail(ERR_NOMEM);
	if (s->stage == COMPLETE)
		return ERR_NOENT;
	if (s->queue.len)
		e = check_queued(s);
	else if (s->stage == ABSENT)
		e = visit_next_member(s);
	else if (s->stage == CURRENT)
		e = visit_next_file(s);
	else if (s->stage == CHAIN)
		follow_chain(s);
	else if (s->stage < CHAIN && s->removed_done < s->removed.len)
		visit_next_removed(s);
	else
		visit_next_row(s);
	return e ? e : s->view->bad;
}

enum err hold_survey_touched(struct hold_survey *s, struct inode_id file)
{
	uint8_t key[INODE_ID_LEN];

	if (s->stage != CURRENT || inode_compare(file, s->file) > 0)
		return ERR_OK;
	return map_put(s->touched, ids_key(key, file), (struct bytes){key, 0});
}

/* ---- results ---- */

struct hold_lack hold_survey_own_lack(const struct hold_survey *s)
{
	assert(s->stage == COMPLETE); /* I2 */
	return s->own_lack;
}

struct hold_lack hold_survey_helpers_lack(const struct hold_survey *s)
{
	assert(s->stage == COMPLETE); /* I2 */
	return s->helpers_lack;
}

static void encode_hold(const struct hold_survey *s, struct wr *list, struct hold hold,
			bool is_released)
{
	const int64_t expired_ms = MIN(s->lifetime->cutoff_ms, s->lifetime->now_ms + 1);

	if (s->config.force || is_released)
		hold.given_up_ms = MAX(hold.given_up_ms, expired_ms);
	holds_encode(list, &hold);
}

enum err hold_survey_store(const struct hold_survey *s)
{
	auto_wr list = {0};

	assert(s->stage == COMPLETE); /* I2 */
	for (uint32_t k = 0; k < s->count; k++)
		encode_hold(s, &list, s->findings[k].hold, s->findings[k].is_released);
	for (uint32_t k = 0; k < s->absences_count; k++)
		encode_hold(s, &list, s->absences[k].hold, s->absences[k].is_released);
	if (list.bad)
		return fail(ERR_NOMEM);
	holds_store(s->view, wr_view(&list));
	return s->view->bad;
}

enum hold_kind hold_survey_covers(const struct hold_survey *s, const struct history_version *ended)
{
	assert(s->stage == COMPLETE); /* I2 */
	if (find_covering(s, ended->ender, ended->since_ms))
		return HOLD_UNDELIVERED;
	return find_absence(s, ended) ? HOLD_LAST_DAYS : HOLD_NONE;
}

bool hold_survey_gives_up(const struct hold_survey *s, const struct history_version *ended)
{
	if (ended->since_ms >= s->lifetime->cutoff_ms)
		return false;
	if (s->config.force)
		return true;
	const struct finding *f = find_covering(s, ended->ender, ended->since_ms);
	const struct absence *a = find_absence(s, ended);

	return (f || a) && (!f || f->is_released) && (!a || a->is_released);
}

bool hold_survey_is_cause(const struct hold_survey *s, struct dot version)
{
	const struct finding *f = find_writer(s, version);

	return f && dot_compare(f->cause, version) == 0;
}

bool hold_survey_has_author(const struct hold_survey *s, struct dot record)
{
	return find_writer(s, record) != NULL;
}

void hold_survey_count(struct hold_survey *s, const struct history_version *ended, bool is_expired)
{
	struct finding *f = find_covering(s, ended->ender, ended->since_ms);

	assert(f);
	f->has_expired |= is_expired;
	if (ended->end == HISTORY_GONE && !thin_was_saved_over(s->view, ended->inode))
		f->report.deleted++;
}

/* Return the nearest directory, at or above dir, whose path has not changed since a timestamp. */
static struct inode_id unmoved_ancestor(struct view *v, struct inode_id dir, uint64_t t)
{
	struct inode_id found = dir;
	auto_dir row = {0};

	for (uint32_t depth = 0; !inode_equal(dir, INODE_ROOT); depth++) {
		if (depth == HOLDING_DEPTH_MAX || !cells_dir(v, dir, &row))
			return INODE_ROOT;
		dir = dirs_effective(&row)->parent;
		if (row.at.t >= t)
			found = dir;
	}
	return found;
}

static bool is_reported(const struct hold_survey *s, const struct finding *f)
{
	const enum author_state state = state_of(s, &f->hold.author);

	if (f->has_expired && is_old(s, f) && !inode_none(f->report.example))
		return true;
	if (!f->report.deleted) /* "restore --unreadable" is the advice for edited files */
		return false;
	if (f->has_expired && is_old(s, f))
		return true;
	if (inode_none(f->report.example) &&
	    !f->has_missing_name) /* The user has repaired it all. */
		return false;
	if (f->needs == 1u << NEED_AUTHOR_GONE) /* no upload was interrupted */
		return state == AUTHOR_REMOVED;
	return state != AUTHOR_REACHABLE;
}

uint32_t hold_survey_report(const struct hold_survey *s, struct hold_report ret[HOLD_REPORTS_MAX])
{
	uint32_t count = 0;

	assert(s->stage == COMPLETE); /* I2 */
	for (uint32_t k = 0; k < s->count && count < HOLD_REPORTS_MAX; k++) {
		const struct finding *f = &s->findings[k];

		if (!is_reported(s, f))
			continue;
		ret[count] = f->report;
		ret[count].whole_ms = f->hold.from_ms - 1;
		ret[count].dir = unmoved_ancestor(s->view, f->report.dir, f->from_t);
		ret[count++].is_overdue = f->has_expired && is_old(s, f);
	}
	return count;
}
