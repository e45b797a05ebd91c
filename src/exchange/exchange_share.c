// SPDX-License-Identifier: MIT
/*
 * exchange_share.c - see exchange_share.h
 *
 * Both sides are read again, and each reason to pause is checked, between any two actions.
 *
 * The guest's new entries are flushed together, at the end of a turn or before any other action.
 * If a power cut took one that the base has, the original would be removed.  So the base is saved
 * only after that flush.  The base in memory may be ahead: a folder loses entries only with its
 * daemon, and this process ends then.
 */
#include "exchange/exchange_share.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "exchange/exchange_branch.h"
#include "exchange/exchange_file.h"
#include "exchange/exchange_local.h"
#include "exchange/exchange_place.h"
#include "exchange/exchange_publish.h"
#include "exchange/exchange_report.h"
#include "exchange/exchange_restore.h"
#include "exchange/exchange_write.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/path_field.h"
#include "replica/tree/names.h"
#include <fcntl.h>

constexpr uint64_t TURN_USEC = 500'000; /* before the other shares have theirs */
constexpr uint64_t RETRY_USEC = 2'000'000; /* of a pause whose end the daemon does not announce */
constexpr int64_t DATE_CHECK_MS = 60'000; /* The clock may be set, or the computer may sleep. */

struct exchange_share {
	struct exchange_queue queue;
	struct exchange_folder folders[EXCHANGE_SIDES];
	struct exchange_log log;
	int dir;

	/* from the record of the share */
	enum exchange_pause ordered_pause;
	char guest[NAMES_DEVICE_MAX + 1];
	int64_t until_ms;
	json_t *released;

	enum exchange_pause pause;
	enum exchange_answer is_off_branch;
	struct exchange_branch branch;
	bool has_outer_head; /* A HEAD is outside the folder, so the feed does not report it. */
	uint64_t global_rules_hash;
	uint64_t noticed_changes; /* held_changes when the guest's notice was last right */
	bool has_noticed_personal; /* the same for his personal files */
	bool has_swept, has_marked;
	bool has_unflushed; /* The guest's folder may have new entries that are not durable. */
	char *failed; /* the path of an action that has failed, until it has been read again */
	enum exchange_side failed_side;
	json_t *reported; /* the state in the file */
	struct exchange_publisher publisher;
};

/* ---- pauses ---- */

/* The notes about the directory: its last path after a slash, and its id after a restore. */
static const uint8_t path_key[] = {EXCHANGE_NOTE_DIRECTORY, 'p'};
static const uint8_t id_key[] = {EXCHANGE_NOTE_DIRECTORY, 'i'};

/* Call "guest_follow" for the last path of the directory, and take the id that it replies with. */
static bool follow_restore(struct exchange_share *s)
{
	struct exchange_folder *ours = &s->folders[EXCHANGE_OURS];
	struct exchange_base *base = &s->queue.trees.base;
	char why[EXCHANGE_WHY];
	struct bytes top;

	if (!map_get(base->notes, BYTES_OF(path_key), &top) || top.len < 2)
		return false;
	auto_free char *path =
		exchange_tree_join(bytes_text(ours->name), (struct bytes){top.at + 1, top.len - 1});
	json_t *request = json_pack("{s:s}", "id", s->folders[EXCHANGE_THEIRS].id);
	json_auto_t *answer = exchange_daemon_ask(ours->daemon, "guest_follow",
						  path_field_put(request, "path", path), why);
	const struct inode_id id = exchange_daemon_parse_id(field_text(answer, "directory"));
	uint8_t value[INODE_ID_LEN];

	if (!answer || inode_equal(id, ours->directory))
		return false;
	ours->directory = id;
	exchange_base_note(base, BYTES_OF(id_key), ids_key(value, id));
	return true;
}

static enum exchange_reading read_ours(struct exchange_share *s, uint64_t now_usec)
{
	struct exchange_folder *ours = &s->folders[EXCHANGE_OURS];
	struct exchange_base *base = &s->queue.trees.base;
	struct bytes noted;
	auto_wr top = {};

	if (map_get(base->notes, BYTES_OF(id_key), &noted)) {
		struct rd id = rd_of(noted);

		ours->directory = ids_rd_key_inode(&id);
	}
	enum exchange_reading reading = exchange_folder_follow(ours, now_usec);

	if (reading == EXCHANGE_MISSING && follow_restore(s))
		reading = exchange_folder_follow(ours, now_usec);
	if (reading != EXCHANGE_READ)
		return reading;
	wr_u8(&top, '/');
	wr_bytes(&top, bytes_text(ours->top));
	exchange_base_note(base, BYTES_OF(path_key), wr_view(&top));
	if (!s->has_marked) /* The same request marks a directory that is still there. */
		(void)follow_restore(s);
	s->has_marked = true;
	return EXCHANGE_READ;
}

static enum exchange_pause read_sides(struct exchange_share *s)
{
	const uint64_t now = clock_usec();
	auto_free char *failed = s->failed;

	s->failed = nullptr;
	for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++) {
		const enum exchange_reading reading =
			side == EXCHANGE_OURS ? read_ours(s, now)
					      : exchange_folder_follow(&s->folders[side], now);

		if (reading == EXCHANGE_MISSING)
			return EXCHANGE_PAUSE_MISSING;
		if (reading != EXCHANGE_READ)
			return EXCHANGE_PAUSE_UNREADABLE;
		exchange_restore_check(&s->folders[side]);
	}
	/* A stamp can change without an entry in the feed. */
	if (failed && !exchange_folder_reread(&s->folders[s->failed_side], bytes_text(failed), now))
		return EXCHANGE_PAUSE_UNREADABLE;
	return exchange_folder_load_rules(&s->folders[EXCHANGE_OURS]) ? EXCHANGE_RUNS
								      : EXCHANGE_PAUSE_UNREADABLE;
}

static enum exchange_pause read_sides_with_base(struct exchange_share *s)
{
	enum exchange_pause pause = read_sides(s);

	if (pause || !exchange_restore_is_pending(&s->queue.trees.base))
		return pause;
	if (!exchange_restore_has_caught_up(s->folders))
		return EXCHANGE_PAUSE_CATCHING_UP;
	pause = read_sides(s);
	if (pause)
		return pause;
	return exchange_restore_rebuild(s->folders) ? EXCHANGE_RUNS : EXCHANGE_PAUSE_CATCHING_UP;
}

static bool load_base(struct exchange_share *s)
{
	return s->log.fd >= 0 || !exchange_file_load(&s->log, &s->queue.trees.base);
}

static void check_branch(struct exchange_share *s)
{
	struct exchange_folder *ours = &s->folders[EXCHANGE_OURS];
	const uint64_t lookups = ours->local_lookups;

	if (!ours->head_may_differ && !s->has_outer_head && s->is_off_branch != EXCHANGE_UNKNOWN)
		return;
	s->is_off_branch = exchange_branch_is_left(&s->queue.trees, &s->branch);
	s->has_outer_head = ours->local_lookups != lookups;
	ours->head_may_differ = false;
}

static enum exchange_pause find_pause(struct exchange_share *s)
{
	if (s->ordered_pause)
		return s->ordered_pause;
	if (!load_base(s))
		return EXCHANGE_PAUSE_CANNOT_SAVE;
	const enum exchange_pause reading = read_sides_with_base(s);

	if (reading)
		return reading;
	check_branch(s);
	if (s->is_off_branch == EXCHANGE_UNKNOWN)
		return EXCHANGE_PAUSE_UNREADABLE;
	if (s->is_off_branch == EXCHANGE_YES)
		return EXCHANGE_PAUSE_BRANCH;
	if (s->folders[EXCHANGE_THEIRS].mass_change)
		return EXCHANGE_PAUSE_MASS_CHANGE;
	return EXCHANGE_RUNS;
}

static bool save(struct exchange_share *s)
{
	if (s->has_unflushed && !exchange_folder_flush(&s->folders[EXCHANGE_THEIRS])) {
		s->pause = s->pause ? s->pause : EXCHANGE_PAUSE_CANNOT_SAVE;
		return false;
	}
	s->has_unflushed = false;
	if (s->log.fd >= 0 && exchange_file_save(&s->log, &s->queue.trees.base))
		s->pause = EXCHANGE_PAUSE_CANNOT_SAVE;
	return s->pause == EXCHANGE_RUNS;
}

/* Save the base, unless that would end a running batch of new entries.  A new note never waits. */
static bool save_unless_batching(struct exchange_share *s)
{
	if (!s->has_unflushed) /* No batch is running. */
		return save(s);
	if (s->pause) /* A pause ends the batch. */
		return save(s);
	if (map_count(s->queue.trees.base.notes) != s->log.durable_notes)
		return save(s);
	return true;
}

/* ---- the queue's operations ---- */

static uint64_t on_now(void *)
{
	return clock_usec();
}

static bool on_refresh(void *share)
{
	struct exchange_share *s = share;

	(void)save_unless_batching(s); /* first, so that a kill finds the last action recorded */
	s->pause = find_pause(s);
	return save_unless_batching(s);
}

static void on_await_saves(void *share)
{
	struct exchange_share *s = share;

	exchange_folder_await_saves(&s->folders[EXCHANGE_OURS]);
}

static struct exchange_file file_of(const struct exchange_share *s, enum exchange_side side,
				    const struct exchange_entry *entry)
{
	return (struct exchange_file){s->folders[side].name, entry};
}

static enum exchange_answer on_is_equal(void *share, const struct exchange_entry *ours,
					enum exchange_side side, const struct exchange_entry *file,
					char why[EXCHANGE_WHY])
{
	struct exchange_share *s = share;

	return exchange_daemon_is_equal(s->folders[side].daemon, file_of(s, EXCHANGE_OURS, ours),
					file_of(s, side, file), why);
}

static bool on_execute(void *share, struct exchange_action *action, struct inode_id *ret_created,
		       char why[EXCHANGE_WHY])
{
	struct exchange_share *s = share;
	const bool is_batched = exchange_write_defers_flush(action);

	if (!(is_batched ? save_unless_batching(s) : save(s))) {
		(void)snprintf(why, EXCHANGE_WHY, "the state of the share cannot be saved");
		return false;
	}
	if (exchange_write_action(s->folders, s->guest, action, ret_created, why)) {
		s->has_unflushed |= is_batched;
		return true;
	}
	free(s->failed);
	s->failed =
		exchange_tree_join(action->from.len ? action->from : action->path, bytes_text(""));
	s->failed_side = action->to;
	return false;
}

static bool on_find(void *share, struct bytes path, struct exchange_entry *ret)
{
	struct exchange_share *s = share;

	return exchange_folder_find_for_git(&s->folders[EXCHANGE_OURS], path, ret);
}

static bool on_read(void *share, struct bytes path, const struct exchange_entry *file,
		    struct wr *to)
{
	struct exchange_share *s = share;

	return exchange_folder_read_for_git(&s->folders[EXCHANGE_OURS], path, file, to);
}

static bool on_keep(void *share, struct inode_id dir, struct bytes rules)
{
	struct exchange_share *s = share;
	const struct exchange_folder *ours = &s->folders[EXCHANGE_OURS];
	char why[EXCHANGE_WHY];
	json_t *request = json_pack("{s:s, s:s, s:o, s:o}", "name", ours->name, "id",
				    s->folders[EXCHANGE_THEIRS].id, "directory",
				    exchange_daemon_id(dir.inc, dir.op), "text", ctl_bytes(rules));
	json_auto_t *answer = exchange_daemon_ask(ours->daemon, "guest_keep_rules", request, why);

	return answer != nullptr;
}

/* ---- the share ---- */

struct exchange_share *exchange_share_open(struct exchange_daemon *daemon, int dir, const char *id)
{
	json_auto_t *terms = exchange_place_load_terms(dir, id);
	const int own_dir = terms ? openat(dir, id, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;

	if (own_dir < 0)
		return nullptr;
	struct exchange_share *s = exchange_tree_need(calloc(1, sizeof(*s)));
	struct exchange_folder *ours = &s->folders[EXCHANGE_OURS];
	struct exchange_folder *theirs = &s->folders[EXCHANGE_THEIRS];

	s->dir = own_dir;
	s->log = (struct exchange_log){.dir = own_dir, .fd = -1};
	s->noticed_changes = UINT64_MAX;
	s->has_unflushed = true; /* The previous process may have been killed in a batch. */
	exchange_queue_init(&s->queue,
			    (struct exchange_ops){s, on_now, on_refresh, on_is_equal, on_execute,
						  on_await_saves},
			    (struct exchange_files){s, on_find, on_read, on_keep,
						    exchange_local_find_excludes});
	*ours = (struct exchange_folder){
		daemon, &s->queue, EXCHANGE_OURS,
		.directory = exchange_daemon_parse_id(field_text(terms, "directory"))};
	*theirs = (struct exchange_folder){daemon, &s->queue, EXCHANGE_THEIRS,
					   .directory = INODE_ROOT};
	(void)snprintf(ours->id, sizeof(ours->id), "%s", field_text(terms, "folder_id"));
	(void)snprintf(theirs->id, sizeof(theirs->id), "%s", id);
	return s;
}

void exchange_share_close(struct exchange_share *s)
{
	for (size_t side = 0; side < EXCHANGE_SIDES; side++)
		exchange_folder_fini(&s->folders[side]);
	exchange_queue_fini(&s->queue);
	exchange_branch_fini(&s->branch);
	fdio_cleanup(&s->log.fd);
	fdio_cleanup(&s->dir);
	free(s->failed);
	json_decref(s->reported);
	exchange_publish_fini(&s->publisher);
	json_decref(s->released);
	free(s);
}

static const json_t *find_record(const struct exchange_share *s, const json_t *guests)
{
	for (size_t i = 0; i < json_array_size(guests); i++) {
		const json_t *record = json_array_get(guests, i);

		if (field_is(record, "id", s->folders[EXCHANGE_THEIRS].id) &&
		    field_is(record, "folder_id", s->folders[EXCHANGE_OURS].id))
			return record;
	}
	return nullptr;
}

static enum exchange_pause pause_by(const json_t *record)
{
	if (!record) /* The original is not open. */
		return EXCHANGE_PAUSE_UNREADABLE;
	if (!field_flag(record, "mine"))
		return EXCHANGE_PAUSE_STOPPED;
	if (!field_is(record, "state", "active") && !field_is(record, "state", "retiring"))
		return EXCHANGE_PAUSE_STOPPED;
	if (json_object_get(record, "revoked_member"))
		return EXCHANGE_PAUSE_REVOKED_MEMBER;
	return field_text(record, "guest_folder")[0] ? EXCHANGE_RUNS : EXCHANGE_PAUSE_UNREADABLE;
}

static void set_closed(struct exchange_share *s, enum exchange_side side, bool is_closed)
{
	if (s->queue.trees.is_closed[side] && !is_closed)
		for (enum exchange_side each = 0; each < EXCHANGE_SIDES; each++)
			exchange_queue_review(&s->queue, each, bytes_text(""), clock_usec());
	s->queue.trees.is_closed[side] = is_closed;
}

static void set_released(struct exchange_share *s, json_t *list)
{
	struct exchange_trees *trees = &s->queue.trees;
	char path[EXCHANGE_PATH_MAX];

	if (json_equal(list, s->released))
		return;
	json_decref(s->released);
	s->released = json_incref(list);
	map_free(trees->released);
	trees->released = exchange_tree_need(map_new());
	for (size_t i = 0; i < json_array_size(list); i++)
		if (path_field_get(json_array_get(list, i), "path", path, sizeof(path)))
			exchange_tree_store(trees->released, bytes_text(path), bytes_text(""));
	for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++)
		exchange_queue_review(&s->queue, side, bytes_text(""), clock_usec());
}

/* Return the path of a share's directory, or of an item in it.  The caller frees it. */
static char *path_in_folder(const json_t *record, const json_t *item)
{
	static char dir[PATHS_ENTRY_MAX], rest[EXCHANGE_PATH_MAX]; /* too large for the stack */

	if (!path_field_get(record, "path", dir, sizeof(dir)))
		dir[0] = '\0';
	if (!path_field_get(item, "path", rest, sizeof(rest)))
		rest[0] = '\0';
	return exchange_tree_join(bytes_text(dir), bytes_text(rest));
}

static void add_foreign(struct map *foreign, struct bytes top, const json_t *record,
			const json_t *item)
{
	auto_free char *path = path_in_folder(record, item);

	if (exchange_tree_is_below(bytes_text(path), top))
		exchange_tree_store(foreign, bytes_text(path + top.len + (top.len > 0)),
				    bytes_text(""));
}

/* Note the directories and releases of the folder's other shares that are inside this one. */
static void set_foreign(struct exchange_share *s, const json_t *guests, const json_t *own)
{
	struct exchange_trees *trees = &s->queue.trees;
	auto_free char *top = path_in_folder(own, nullptr);

	map_free(trees->foreign);
	trees->foreign = exchange_tree_need(map_new());
	for (size_t i = 0; i < json_array_size(guests); i++) {
		const json_t *other = json_array_get(guests, i);
		const json_t *released = json_object_get(other, "released");

		if (other == own || !field_is(other, "folder_id", s->folders[EXCHANGE_OURS].id))
			continue;
		add_foreign(trees->foreign, bytes_text(top), other, nullptr);
		for (size_t k = 0; k < json_array_size(released); k++)
			add_foreign(trees->foreign, bytes_text(top), other,
				    json_array_get(released, k));
	}
}

void exchange_share_review(struct exchange_share *s, const json_t *guests,
			   struct bytes global_rules)
{
	static const char *const name_keys[EXCHANGE_SIDES] = {"folder", "guest_folder"};
	const json_t *record = find_record(s, guests);
	const uint64_t rules_hash = hash_xxh(global_rules, 0);

	exchange_publish_review(&s->publisher, record);
	s->ordered_pause = pause_by(record);
	s->until_ms = s->ordered_pause ? 0 : (int64_t)field_number(record, "until_ms");
	if (s->ordered_pause)
		return;
	for (size_t side = 0; side < EXCHANGE_SIDES; side++)
		(void)snprintf(s->folders[side].name, sizeof(s->folders[side].name), "%s",
			       field_text(record, name_keys[side]));
	(void)snprintf(s->guest, sizeof(s->guest), "%s", field_text(record, "guest"));
	if (!path_field_is_utf8(s->guest) ||
	    !name_ok(bytes_text(s->guest))) /* It goes into names. */
		(void)snprintf(s->guest, sizeof(s->guest), "guest");
	const bool is_retiring = field_is(record, "state", "retiring");

	/* A reader's folder can have work from the time when he was a writer. */
	set_closed(s, EXCHANGE_OURS, field_is(record, "role", "reader") && !is_retiring);
	set_closed(s, EXCHANGE_THEIRS, is_retiring);
	set_released(s, json_object_get(record, "released"));
	set_foreign(s, guests, record);
	if (exchange_git_set_mount(s->queue.trees.git, field_text(record, "mount")))
		s->folders[EXCHANGE_OURS].head_may_differ = true;
	if (rules_hash != s->global_rules_hash)
		exchange_git_set_global(s->queue.trees.git, global_rules);
	s->global_rules_hash = rules_hash;
}

/* His files are held back only while a rule says so.  Ours then stay so because of their past. */
static void review_held(struct exchange_share *s)
{
	struct exchange_folder *ours = &s->folders[EXCHANGE_OURS];
	auto_exchange_walk held = {s->queue.held[EXCHANGE_THEIRS], .dir = bytes_text("")};

	if (ours->rules_differ || ours->index_may_differ)
		exchange_queue_review_reasons(&s->queue, clock_usec());
	while (ours->rules_differ && exchange_tree_walk(&held))
		exchange_queue_review(&s->queue, EXCHANGE_THEIRS, bytes_text(held.path),
				      clock_usec());
	ours->rules_differ = ours->index_may_differ = false;
}

/* Returns false if that has to be tried again. */
static bool tell_guest(struct exchange_share *s)
{
	const bool has_personal = s->folders[EXCHANGE_THEIRS].has_personal;
	auto_wr text = {};

	if (s->noticed_changes == s->queue.held_changes && s->has_noticed_personal == has_personal)
		return true;
	if (s->queue.trees.is_closed[EXCHANGE_THEIRS])
		return true;
	if (s->queue.sweep.count || !s->has_swept) /* The list is not complete yet. */
		return true;
	exchange_report_notice(&s->queue, has_personal, &text);
	if (text.bad || !exchange_write_notice(&s->folders[EXCHANGE_THEIRS], wr_view(&text)))
		return false;
	s->noticed_changes = s->queue.held_changes;
	s->has_noticed_personal = has_personal;
	return true;
}

/* Returns false if the members have to be told again. */
static bool report_state(struct exchange_share *s)
{
	static const char *const words[EXCHANGE_PAUSES] = {
		[EXCHANGE_PAUSE_STOPPED] = "stopped",
		[EXCHANGE_PAUSE_REVOKED_MEMBER] = "revoked_member",
		[EXCHANGE_PAUSE_MISSING] = "missing",
		[EXCHANGE_PAUSE_UNREADABLE] = "unreadable",
		[EXCHANGE_PAUSE_CANNOT_SAVE] = "cannot_save",
		[EXCHANGE_PAUSE_CATCHING_UP] = "catching_up",
		[EXCHANGE_PAUSE_BRANCH] = "branch",
		[EXCHANGE_PAUSE_MASS_CHANGE] = "mass_change"};
	json_auto_t *state = json_object();

	if (s->pause)
		field_set_text(state, "pause", words[s->pause]);
	if (s->pause == EXCHANGE_PAUSE_BRANCH) {
		exchange_report_put_text(state, "branch", bytes_text(s->branch.name));
		exchange_report_put_text(state, "repository", bytes_text(s->branch.repository));
	}
	if (s->pause == EXCHANGE_PAUSE_MASS_CHANGE)
		(void)json_object_set(state, "author", s->folders[EXCHANGE_THEIRS].mass_change);
	exchange_report_describe(&s->queue, state);
	const bool has_published = exchange_publish_turn(&s->publisher, s->folders, state);

	if (json_equal(state, s->reported)) /* An idle exchange lets the disk sleep. */
		return has_published;
	json_decref(s->reported);
	s->reported = json_copy(state);
	if (!exchange_report_save(s->dir, state))
		json_object_clear(s->reported);
	return has_published;
}

/* Return true if the daemon would not report the end of the present pause. */
static bool must_poll(const struct exchange_share *s)
{
	if (s->pause == EXCHANGE_PAUSE_UNREADABLE)
		return !s->ordered_pause;
	if (s->pause == EXCHANGE_PAUSE_BRANCH)
		return s->has_outer_head;
	if (s->pause == EXCHANGE_PAUSE_REVOKED_MEMBER) /* A change of the roster alone ends it. */
		return true;
	if (s->pause == EXCHANGE_PAUSE_CATCHING_UP) /* A connection alone may end it. */
		return true;
	return s->pause == EXCHANGE_PAUSE_CANNOT_SAVE;
}

static uint64_t next_turn(const struct exchange_share *s, bool has_told)
{
	const uint64_t now = clock_usec();
	uint64_t due = s->pause ? UINT64_MAX : exchange_queue_due(&s->queue);

	if (!has_told || must_poll(s))
		due = MIN(due, now + RETRY_USEC);
	if (s->until_ms) {
		const int64_t left_ms = MAX(s->until_ms - clock_wall_ms(), 1000);

		due = MIN(due, now + (uint64_t)MIN(left_ms, DATE_CHECK_MS) * 1000);
	}
	return due;
}

uint64_t exchange_share_work(struct exchange_share *s)
{
	if (on_refresh(s) && save(s))
		review_held(s);
	const uint64_t end = clock_usec() + TURN_USEC;

	while (!s->pause && clock_usec() < end && exchange_queue_step(&s->queue))
		s->has_swept = true;
	bool has_told = !save(s) || tell_guest(s);

	if (!s->folders[EXCHANGE_OURS].daemon->is_lost)
		has_told &= report_state(s);
	return next_turn(s, has_told);
}

void exchange_share_retry(struct exchange_share *s)
{
	exchange_queue_retry(&s->queue, clock_usec());
}

bool exchange_share_has_caught_up(const struct exchange_share *s, uint64_t usec)
{
	return s->pause || exchange_queue_has_caught_up(&s->queue, usec);
}

void exchange_share_drop_removed(struct exchange_share *s)
{
	if (load_base(s)) /* A stopped share has not loaded it yet. */
		exchange_file_drop_removed(&s->log, &s->queue.trees.base);
}
