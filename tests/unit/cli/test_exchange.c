// SPDX-License-Identifier: MIT
/*
 * test_exchange.c - the plan of the exchange with guests, on two folders in memory
 *
 * Each write by a user makes a new *token*, which stands for the file's contents.  The size of
 * every file is the same, so that all clashes are compared.
 */
#include "base/cleanup.h"
#include "base/rng.h"
#include "exchange/exchange_queue.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>

constexpr enum exchange_side OURS = EXCHANGE_OURS;
constexpr enum exchange_side THEIRS = EXCHANGE_THEIRS;
constexpr uint64_t VERSIONS_MAX = 1 << 14;
constexpr uint64_t RULES_TOKEN = 1; /* her .gitignore */

static struct world {
	struct map *folder[EXCHANGE_SIDES];
	uint64_t counter; /* of ids, versions, tokens and times */
	uint64_t token_of[VERSIONS_MAX]; /* by version */
	struct {
		bool is_written, is_destroyed, is_secret;
		enum exchange_side author;
	} tokens[VERSIONS_MAX];
	struct exchange_queue queue;
	struct wr log;
	uint64_t now_usec, seed;
	struct rng rng;
	bool has_faults, is_killed, cannot_keep_rules;
	unsigned edits_to_come; /* she edits "busy" again during so many actions */
	unsigned marks_to_refuse;
	const char *refused; /* a path that cannot be written */
	struct exchange_entry ingested; /* the file "large", until it has its version */
	char released[32]; /* the last path that she has released */
	const char *rules; /* the text of each rule file of hers other than the first */
	struct exchange_entry replaced[EXCHANGE_SIDES]; /* by the last edit in place that crossed */
	unsigned actions_to_live; /* it is killed after so many actions, unless that is 0 */
	unsigned attempts, executed[EXCHANGE_CLASH + 1];
} w;

/* Return the next action for a path, without the paths that it borrows. */
static struct exchange_action decide(const char *path)
{
	auto_exchange_move step = exchange_move_find(&w.queue.trees, bytes_text(path));
	struct exchange_action a = exchange_plan_decide(&w.queue.trees, bytes_text(path), &step);

	a.path = a.from = a.was = (struct bytes){};
	return a;
}

static void fail_with_trees(const char *condition)
{
	for (size_t side = 0; side < EXCHANGE_SIDES; side++) {
		auto_exchange_walk all = {w.folder[side], .dir = bytes_text("")};

		while (exchange_tree_walk(&all)) {
			const struct bytes path = bytes_text(all.path);
			const struct exchange_entry e = exchange_tree_get(all.map, path);
			const struct exchange_action a = decide(all.path);

			print_message("%s %s: type %d, mode %o, time %d, action %d, privacy %d\n",
				      side ? "his" : "her", all.path, e.type, e.mode,
				      (int)e.mtime_ns, a.verb, a.privacy);
		}
	}
	fail_msg("SEED=%llu: %s", (unsigned long long)w.seed, condition);
}

#define require(condition)                                                                         \
	do {                                                                                       \
		if (!(condition))                                                                  \
			fail_with_trees(#condition);                                               \
	} while (0)

/* ---- the folders ---- */

static uint64_t fresh(void)
{
	require(w.counter + 1 < VERSIONS_MAX);
	return ++w.counter;
}

static struct exchange_entry get(enum exchange_side side, const char *path)
{
	return exchange_tree_get(w.folder[side], bytes_text(path));
}

static void put(enum exchange_side side, const char *path, struct exchange_entry e)
{
	(void)snprintf(e.stamp, sizeof(e.stamp), "%x %llx", (unsigned)e.id.op,
		       (unsigned long long)e.version.op);
	exchange_tree_put(w.folder[side], bytes_text(path), &e);
}

static uint64_t token_of(struct exchange_entry e)
{
	return e.type == EXCHANGE_FILE ? w.token_of[e.version.op] : 0;
}

static bool has_parent(enum exchange_side side, const char *path)
{
	return exchange_tree_get(w.folder[side], exchange_tree_parent(bytes_text(path))).type ==
	       EXCHANGE_DIR;
}

static struct exchange_entry with_token(struct exchange_entry e, uint64_t token)
{
	e.version = (struct dot){1, fresh()};
	e.saved = e.version.op;
	w.token_of[e.version.op] = token;
	return e;
}

static bool move(enum exchange_side side, const char *from, const char *to)
{
	auto_exchange_walk below = {w.folder[side], .dir = bytes_text(from)};

	if (!get(side, from).type || get(side, to).type || !has_parent(side, to))
		return false;
	if (exchange_tree_is_below(bytes_text(to), bytes_text(from)))
		return false;
	while (exchange_tree_walk(&below)) {
		auto_free char *path = exchange_tree_join(
			bytes_text(to), bytes_text(below.path + strlen(from) + 1));

		put(side, path, get(side, below.path));
		put(side, below.path, (struct exchange_entry){});
	}
	put(side, to, get(side, from));
	put(side, from, (struct exchange_entry){});
	return true;
}

/* ---- the users ---- */

static bool has_name(const char *path, const char *name)
{
	for (struct bytes rest = bytes_text(path); rest.len; rest = exchange_tree_parent(rest))
		if (bytes_equal(exchange_tree_name(rest), bytes_text(name)))
			return true;
	return false;
}

/* A secret that she renames gets the name "moved". */
static bool is_private(const char *path)
{
	return has_name(path, ".env") || has_name(path, ".git") || has_name(path, "a.key") ||
	       has_name(path, "moved");
}

static void user_remove(enum exchange_side side, const char *path)
{
	auto_exchange_walk below = {w.folder[side], .dir = bytes_text(path)};

	while (exchange_tree_walk(&below)) {
		w.tokens[token_of(get(side, below.path))].is_destroyed = true;
		put(side, below.path, (struct exchange_entry){});
	}
	w.tokens[token_of(get(side, path))].is_destroyed = true;
	put(side, path, (struct exchange_entry){});
}

static void user_write(enum exchange_side side, const char *path, bool is_in_place)
{
	struct exchange_entry e = get(side, path);

	if (!has_parent(side, path) || e.type == EXCHANGE_DIR)
		return;
	const uint64_t token = fresh();

	w.tokens[token_of(e)].is_destroyed = true;
	w.tokens[token] = (typeof(w.tokens[0])){true, false, is_private(path), side};
	if (e.type != EXCHANGE_FILE || !is_in_place)
		e = (struct exchange_entry){EXCHANGE_FILE, .mode = 0644, .id = {1, token},
					    .size = 1};
	e.mtime_ns = (int64_t)token;
	e.successor = (struct inode_id){};
	put(side, path, with_token(e, token));
}

/* Make a link, or a directory if there is no target. */
static void user_make(enum exchange_side side, const char *path, const char *target)
{
	struct exchange_entry e = {target ? EXCHANGE_LINK : EXCHANGE_DIR, .mode = 0777,
				   .id = {1, fresh()}};

	if (target)
		exchange_tree_set_target(&e, bytes_text(target));
	if (has_parent(side, path) && !get(side, path).type)
		put(side, path, e);
}

static void user_chmod(enum exchange_side side, const char *path)
{
	struct exchange_entry e = get(side, path);

	e.mode ^= 011;
	if (e.type == EXCHANGE_FILE || e.type == EXCHANGE_DIR)
		put(side, path, e);
}

static void user_mark(enum exchange_side side, const char *path, bool is_conflict)
{
	struct exchange_entry e = get(side, path);

	e.is_conflict = is_conflict;
	if (e.type == EXCHANGE_FILE)
		put(side, path, e);
}

/* A rename arrives from a computer that had not seen the last edit that has crossed. */
static void user_rename_late(enum exchange_side side, const char *path)
{
	if (!has_parent(side, path) || get(side, path).type)
		return;
	put(side, path, w.replaced[side]);
	w.replaced[side] = (struct exchange_entry){};
}

static void random_path(char ret[32], bool may_be_private)
{
	static const char *const names[] = {"a", "b", "c", ".env", "a.key", ".git", ".gitignore"};
	static const char *const dirs[] = {"", "", "a/", "b/", "a/b/", "c/"};
	const size_t count = may_be_private && rng_below(&w.rng, 2) ? ARRAY_LEN(names) : 3;

	(void)snprintf(ret, 32, "%s%s", dirs[rng_below(&w.rng, ARRAY_LEN(dirs))],
		       names[rng_below(&w.rng, count)]);
}

/* Return a random path of a side, or "".  The caller frees it. */
static char *pick_path(enum exchange_side side, bool is_dir)
{
	struct bytes path = bytes_text(""), unused;

	for (uint64_t k = rng_below(&w.rng, map_count(w.folder[side])); k > 0; k--)
		(void)map_next(w.folder[side], path, true, &path, &unused);
	if (is_dir && exchange_tree_get(w.folder[side], path).type != EXCHANGE_DIR)
		path = exchange_tree_parent(path);
	return exchange_tree_join(path, bytes_text(""));
}

/* Move an entry to a random path.  Most of those are taken, or lack their directory. */
static bool move_anywhere(enum exchange_side side, const char *from)
{
	char to[32];

	for (unsigned k = 0; k < 4; k++) {
		random_path(to, false);
		if (move(side, from, to))
			return true;
	}
	return false;
}

/* Move a directory.  The other side often moves the same one. */
static void random_directory_move(enum exchange_side side)
{
	auto_free char *dir = pick_path(side, true);

	if (dir[0] && !is_private(dir) && move_anywhere(side, dir) && rng_below(&w.rng, 4))
		(void)move_anywhere(exchange_tree_other(side), dir);
}

static void random_edit(enum exchange_side side)
{
	auto_free char *path = pick_path(side, false);

	if (get(side, path).type == EXCHANGE_FILE && !has_name(path, ".gitignore") &&
	    !is_private(path))
		user_write(side, path, true);
}

static void random_change(void)
{
	static const char *const targets[] = {"a", "../a", "../../a", "/etc", "a/../.."};
	const enum exchange_side side = rng_below(&w.rng, 2) ? OURS : THEIRS;
	const uint64_t kind = rng_below(&w.rng, 27);
	char path[32], other[32];

	random_path(path, kind < 8);
	random_path(other, false);
	if (side == OURS && has_name(path, ".gitignore")) /* She may unprotect her own files. */
		return;
	if (side == OURS && strstr(path, "/.git")) /* Another work tree has other rules. */
		return;
	if (kind < 6)
		user_write(side, path, kind % 2);
	else if (kind < 8)
		user_remove(side, path);
	else if (kind < 11)
		user_make(side, path, nullptr);
	else if (kind < 14)
		(void)move(side, path, other);
	else if (kind < 15)
		user_chmod(side, path);
	else if (kind < 16)
		user_make(side, path, targets[rng_below(&w.rng, ARRAY_LEN(targets))]);
	else if (kind < 19)
		random_edit(side);
	else if (kind < 22)
		user_rename_late(side, other);
	else
		random_directory_move(side);
}

/* ---- the exchange's operations ---- */

static uint64_t on_now(void *)
{
	return w.now_usec;
}

static bool on_refresh(void *)
{
	if (w.is_killed)
		return false;
	wr_bytes(&w.log, wr_view(&w.queue.trees.base.unsaved));
	wr_reset(&w.queue.trees.base.unsaved);
	for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++) {
		auto_exchange_walk known = {w.queue.trees.side[side], .dir = bytes_text("")};
		auto_exchange_walk all = {w.folder[side], .dir = bytes_text("")};
		struct exchange_entry e = get(side, "");

		(void)exchange_queue_update(&w.queue, side, bytes_text(""), &e, w.now_usec);
		while (exchange_tree_walk(&known)) {
			e = get(side, known.path);
			(void)exchange_queue_update(&w.queue, side, bytes_text(known.path), &e,
						    w.now_usec);
		}
		while (exchange_tree_walk(&all)) {
			e = get(side, all.path);
			(void)exchange_queue_update(&w.queue, side, bytes_text(all.path), &e,
						    w.now_usec);
		}
	}
	return true;
}

static void on_await_saves(void *)
{
	if (w.ingested.type)
		put(OURS, "large", w.ingested);
	w.ingested = (struct exchange_entry){};
}

static enum exchange_answer on_is_equal(void *, const struct exchange_entry *ours,
					enum exchange_side, const struct exchange_entry *file,
					char[EXCHANGE_WHY])
{
	return token_of(*ours) == token_of(*file) ? EXCHANGE_YES : EXCHANGE_NO;
}

static void require_public(enum exchange_side side, const char *path)
{
	auto_exchange_walk below = {w.queue.trees.side[side], .dir = bytes_text(path)};

	require(!is_private(path));
	while (exchange_tree_walk(&below))
		require(!is_private(below.path));
}

static bool apply(const struct exchange_action *a, const char *path, const char *changed,
		  struct inode_id *ret_created)
{
	auto_exchange_walk below = {w.folder[a->to], .dir = bytes_text(path)};
	struct exchange_entry e = a->verb == EXCHANGE_SET ? get(a->to, path) : a->source;
	char name[32];

	if (a->verb == EXCHANGE_RENAME)
		return move(a->to, changed, path);
	if (a->verb == EXCHANGE_FOLLOW) {
		put(a->to, path, (struct exchange_entry){});
		return strcmp(get(a->to, changed).stamp, a->source.stamp) == 0 &&
		       move(a->to, changed, path);
	}
	if (a->verb == EXCHANGE_REFUSE)
		return true;
	if (a->verb == EXCHANGE_MARK) {
		user_mark(a->to, path, true);
		return true;
	}
	if (a->verb == EXCHANGE_CLASH) {
		(void)snprintf(name, sizeof(name), "copy%u", (unsigned)fresh());
		auto_free char *aside =
			exchange_tree_join(exchange_tree_parent(a->path), bytes_text(name));

		if (!move(a->to, path, aside))
			return false;
		user_mark(a->to, aside, true);
		return true;
	}
	if (!has_parent(a->to, path) || (a->verb == EXCHANGE_REMOVE && exchange_tree_walk(&below)))
		return false;
	if (a->verb == EXCHANGE_REMOVE) {
		e = (struct exchange_entry){};
	} else if (a->verb == EXCHANGE_SET) {
		e.mode = a->source.mode;
		e.mtime_ns = a->source.mtime_ns;
	} else {
		require(!w.tokens[token_of(e)].is_secret);
		require(e.type != EXCHANGE_LINK || !exchange_private_leads_out(&e, a->path));
		e.is_conflict = false;
		e.id = *ret_created = (struct inode_id){1, fresh()};
		e.successor = (struct inode_id){};
		e = e.type == EXCHANGE_FILE ? with_token(e, token_of(e)) : e;
	}
	if (a->continues && !has_name(path, ".gitignore")) {
		w.replaced[a->to] = a->target;
		w.replaced[a->to].successor = e.id;
	}
	put(a->to, path, e);
	return true;
}

static bool on_execute(void *, struct exchange_action *a, struct inode_id *ret_created,
		       char[EXCHANGE_WHY])
{
	auto_free char *path = exchange_tree_join(a->path, bytes_text(""));
	auto_free char *changed =
		exchange_tree_join(a->from.len ? a->from : a->path, bytes_text(""));

	wr_bytes(&w.log, wr_view(&w.queue.trees.base.unsaved));
	wr_reset(&w.queue.trees.base.unsaved);
	require(!is_private(path));
	require(a->to != OURS || !is_private(changed));
	if (a->to == OURS && a->verb != EXCHANGE_SET && a->verb != EXCHANGE_RENAME)
		require_public(OURS, changed);
	if (w.has_faults && !rng_below(&w.rng, 4))
		random_change();
	const char *target = a->verb == EXCHANGE_FOLLOW ? path : changed;

	w.attempts++;
	if (a->verb != EXCHANGE_REFUSE && strcmp(get(a->to, target).stamp, a->target.stamp) != 0)
		return false;
	if (w.has_faults && !rng_below(&w.rng, 20)) { /* a full disk, or a kill */
		w.is_killed = rng_below(&w.rng, 2);
		return false;
	}
	if (a->verb == EXCHANGE_MARK && w.marks_to_refuse) {
		w.marks_to_refuse--;
		return false;
	}
	if (w.refused && strcmp(path, w.refused) == 0)
		return false;
	if (!apply(a, path, changed, ret_created))
		return false;
	w.executed[a->verb]++;
	if (w.edits_to_come) {
		w.edits_to_come--;
		user_write(OURS, "busy", true);
	}
	w.is_killed = w.has_faults && !rng_below(&w.rng, 10);
	w.is_killed |= w.actions_to_live && !--w.actions_to_live;
	return true;
}

static bool on_find(void *, struct bytes path, struct exchange_entry *ret)
{
	*ret = exchange_tree_get(w.queue.trees.side[OURS], path);
	return true;
}

/* Each .gitignore of his tries to unprotect her keys, and protects his own. */
static bool on_read(void *, struct bytes, const struct exchange_entry *file, struct wr *to)
{
	const uint64_t token = token_of(*file);

	if (token == RULES_TOKEN)
		wr_bytes(to, bytes_text("*.key\n"));
	else if (w.rules && w.tokens[token].author == OURS)
		wr_bytes(to, bytes_text(w.rules));
	else
		wr_bytes(to, bytes_text(token % 2 ? "!*.key\n.aws\n" : ".aws\n"));
	return true;
}

static bool on_keep(void *, struct inode_id, struct bytes)
{
	return !w.cannot_keep_rules;
}

static bool on_find_excludes(struct bytes, struct wr *)
{
	return true;
}

/* ---- running ---- */

static void start_exchange(void)
{
	exchange_queue_init(
		&w.queue,
		(struct exchange_ops){nullptr, on_now, on_refresh, on_is_equal, on_execute,
				      on_await_saves},
		(struct exchange_files){nullptr, on_find, on_read, on_keep, on_find_excludes});
	require(exchange_base_load(&w.queue.trees.base, wr_view(&w.log)) == w.log.len);
	if (w.released[0])
		exchange_tree_store(w.queue.trees.released, bytes_text(w.released), bytes_text(""));
	w.is_killed = false;
	for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++)
		exchange_queue_reset(&w.queue, side, w.now_usec);
	(void)on_refresh(nullptr);
}

static void run_for(uint64_t usec)
{
	(void)on_refresh(nullptr);
	w.now_usec += usec;
	while (exchange_queue_step(&w.queue))
		continue;
	if (!w.is_killed)
		return;
	exchange_queue_fini(&w.queue);
	start_exchange();
}

static void settle(void)
{
	const bool has_faults = w.has_faults;

	w.has_faults = false;
	run_for(0);
	for (unsigned rounds = 0; map_count(w.queue.pending); rounds++) {
		require(rounds < 30);
		run_for(20 * EXCHANGE_SETTLE_USEC);
	}
	(void)on_refresh(nullptr);
	w.has_faults = has_faults;
}

static void begin(uint64_t seed)
{
	memset(&w, 0, sizeof(w));
	w.seed = seed;
	rng_init_number(&w.rng, seed);
	for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++) {
		w.folder[side] = map_new();
		put(side, "", (struct exchange_entry){EXCHANGE_DIR, .id = INODE_ROOT});
	}
	user_write(OURS, ".gitignore", false);
	require(token_of(get(OURS, ".gitignore")) == RULES_TOKEN);
	start_exchange();
}

static void end(void)
{
	exchange_queue_fini(&w.queue);
	wr_fini(&w.log);
	for (size_t side = 0; side < EXCHANGE_SIDES; side++)
		map_free(w.folder[side]);
}

/* ---- the table ---- */

static void release(const char *path)
{
	(void)snprintf(w.released, sizeof(w.released), "%s", path);
	exchange_tree_store(w.queue.trees.released, bytes_text(path), bytes_text(""));
	for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++)
		exchange_queue_review(&w.queue, side, bytes_text(""), w.now_usec);
}

/* Run commands that commas separate.  "she" or "he" comes first, and "." lets all changes cross. */
static void run_script(const char *script)
{
	char *rest, copy[192], who[8], verb[8], path[32], other[32];

	assert_true(snprintf(copy, sizeof(copy), "%s", script) < (int)sizeof(copy));
	for (const char *line = strtok_r(copy, ",", &rest); line;
	     line = strtok_r(nullptr, ",", &rest)) {
		const int words = sscanf(line, "%7s %7s %31s %31s", who, verb, path, other);
		const enum exchange_side side = strcmp(who, "she") == 0 ? OURS : THEIRS;

		if (strcmp(who, "!") == 0) /* Only what is due at once crosses. */
			run_for(EXCHANGE_SETTLE_USEC / 2);
		else if (words == 1)
			settle();
		else if (strcmp(verb, "free") == 0)
			release(path);
		else if (strcmp(verb, "write") == 0 || strcmp(verb, "save") == 0)
			user_write(side, path, strcmp(verb, "write") == 0);
		else if (strcmp(verb, "again") == 0)
			put(side, path, with_token(get(side, path), token_of(get(side, path))));
		else if (strcmp(verb, "mkdir") == 0 || strcmp(verb, "ln") == 0)
			user_make(side, path, words == 4 ? other : nullptr);
		else if (strcmp(verb, "rm") == 0)
			user_remove(side, path);
		else if (strcmp(verb, "late") == 0)
			user_rename_late(side, path);
		else if (strcmp(verb, "chmod") == 0)
			user_chmod(side, path);
		else if (strcmp(verb, "mark") == 0 || strcmp(verb, "accept") == 0)
			user_mark(side, path, strcmp(verb, "mark") == 0);
		else
			assert_true(strcmp(verb, "mv") == 0 && move(side, path, other));
	}
	(void)on_refresh(nullptr);
}

static const struct row {
	const char *script, *path;
	enum exchange_verb verb;
	unsigned detail; /* the side that changes, or why the path is held */
} rows[] = {
	{"she write f", "f", EXCHANGE_CREATE, THEIRS},
	{"he write f", "f", EXCHANGE_CREATE, OURS},
	{"she write f, .", "f", EXCHANGE_NOTHING, 0},
	{"she write f, ., he write f", "f", EXCHANGE_REPLACE, OURS},
	{"she write f, ., she save f", "f", EXCHANGE_REPLACE, THEIRS},
	{"she write f, ., he chmod f", "f", EXCHANGE_SET, OURS},
	{"she write f, ., he rm f", "f", EXCHANGE_REMOVE, OURS},
	{"she write f, ., he rm f, she rm f", "f", EXCHANGE_RECORD, 0},
	{"she write f, ., he rm f, she write f", "f", EXCHANGE_CREATE, THEIRS},
	{"she write f, ., he write f, she write f", "f", EXCHANGE_CLASH, THEIRS},
	{"he write f, she write f", "f", EXCHANGE_CLASH, THEIRS},
	{"he mkdir f, she write f", "f", EXCHANGE_CLASH, THEIRS},
	{"he mkdir d, she mkdir d", "d", EXCHANGE_RECORD, 0},
	{"she write f, ., he rm f, he mkdir f", "f", EXCHANGE_REMOVE, OURS},
	{"she write f, ., he mv f g", "g", EXCHANGE_RENAME, OURS},
	{"she write f, ., he mv f g, she write f", "g", EXCHANGE_RENAME, OURS},
	{"she write f, ., he mv f g, he write f", "g", EXCHANGE_CREATE, OURS},
	{"she write f, ., he mv f g, she rm f", "g", EXCHANGE_CREATE, OURS},
	{"she mkdir d, she write d/f, ., she mv d e", "e", EXCHANGE_RENAME, THEIRS},
	{"she mkdir d, she write d/f, ., he rm d", "d", EXCHANGE_WAIT, OURS},
	{"she mkdir d, ., he rm d, she rm d, she mkdir d", "d", EXCHANGE_CREATE, THEIRS},
	/* The mark of a conflict copy. */
	{"she write f, ., she mark f", "f", EXCHANGE_MARK, THEIRS},
	{"she write f, ., he mark f", "f", EXCHANGE_MARK, OURS},
	{"she write f, ., he mark f, she mark f", "f", EXCHANGE_RECORD, 0},
	{"she write f, she mark f, ., he accept f", "f", EXCHANGE_RECORD, 0},
	{"she write f, she mark f, ., he accept f, .", "f", EXCHANGE_NOTHING, 0},
	/* A directory moves whole, before any path below it is compared. */
	{"she mkdir d, she write d/f, ., he mv d e", "e", EXCHANGE_RENAME, OURS},
	{"she mkdir d, she write d/f, ., he mv d e", "d/f", EXCHANGE_RENAME, OURS},
	{"she mkdir d, she write d/.env, ., he mv d e", "e", EXCHANGE_RENAME, OURS},
	{"she mkdir d, ., she write d/f, he mv d e", "d/f", EXCHANGE_RENAME, OURS},
	{"she mkdir d, ., she mv d e, he mv d e", "e", EXCHANGE_RECORD, THEIRS},
	{"she mkdir d, ., she mv d e, he mv d g", "g", EXCHANGE_REFUSE, THEIRS},
	/* He removes only what he had. */
	{"she ln l f, ., he mv l m", "m", EXCHANGE_CREATE, OURS},
	{"she mkdir d, she write d/.env, ., he rm d", "d", EXCHANGE_RECORD, 0},
	{"she mkdir d, she write d/.env, ., he rm d, .", "d", EXCHANGE_NOTHING, 0},
	{"she mkdir d, she write d/.env, ., he rm d, he write d", "d", EXCHANGE_CLASH, THEIRS},
	/* Private things. */
	{"she write .env.local", ".env.local", EXCHANGE_HOLD, EXCHANGE_IS_ENV},
	{"she write .env.example", ".env.example", EXCHANGE_CREATE, THEIRS},
	{"he write .peerfsignore", ".peerfsignore", EXCHANGE_HOLD, EXCHANGE_IS_SETTINGS},
	{"he mkdir .git, he write .git/config", ".git/config", EXCHANGE_HOLD,
	 EXCHANGE_IS_REPOSITORY},
	{"she mkdir d, she mkdir d/objects, she mkdir d/refs, she mkdir d/refs/heads", "d",
	 EXCHANGE_HOLD, EXCHANGE_IS_REPOSITORY},
	{"she mkdir d, she write d/HEAD, she mkdir d/objects", "d", EXCHANGE_HOLD,
	 EXCHANGE_IS_REPOSITORY},
	{"she mkdir d.git", "d.git", EXCHANGE_HOLD, EXCHANGE_IS_REPOSITORY},
	{"she mkdir objects, she mkdir refs, she write f", "f", EXCHANGE_CREATE, THEIRS},
	{"he write HEAD, he mkdir objects, he mkdir refs, he write config", "config", EXCHANGE_HOLD,
	 EXCHANGE_IS_REPOSITORY},
	{"he mkdir d, he write d/HEAD, ., he rm d/HEAD, he mkdir d/objects", "d/objects",
	 EXCHANGE_HOLD, EXCHANGE_IS_REPOSITORY},
	{"she mkdir d, ., she write d/HEAD, she mkdir d/objects, she mkdir d/refs, ., "
	 "she rm d/refs, she rm d/HEAD",
	 "d/objects", EXCHANGE_HOLD, EXCHANGE_WAS_HELD},
	{"she mkdir .hg, she write .hg/f, ., she mv .hg d", "d/f", EXCHANGE_HOLD,
	 EXCHANGE_WAS_HELD},
	{"he mkdir .Trash-1000", ".Trash-1000", EXCHANGE_HOLD, EXCHANGE_IS_TRASH},
	{"he write HELD-BACK.txt", "HELD-BACK.txt", EXCHANGE_HOLD, EXCHANGE_IS_NOTICE},
	{"he write a.key", "a.key", EXCHANGE_HOLD, EXCHANGE_IS_IGNORED},
	{"she write .a.key.swp", ".a.key.swp", EXCHANGE_HOLD, EXCHANGE_IS_IGNORED},
	{"she write a.key.bak", "a.key.bak", EXCHANGE_HOLD, EXCHANGE_IS_IGNORED},
	{"., he rm .gitignore, ., she write a.key", "a.key", EXCHANGE_HOLD, EXCHANGE_IS_IGNORED},
	{"she write a.key, ., she mv a.key f", "f", EXCHANGE_HOLD, EXCHANGE_WAS_HELD},
	{"she write a.key, ., she mv a.key f, ., she save f", "f", EXCHANGE_HOLD,
	 EXCHANGE_WAS_HELD},
	{"she mkdir d, she write d/.env, ., she mv d/.env d/f, ., she save d/f, she mv d e, .",
	 "e/f", EXCHANGE_HOLD, EXCHANGE_WAS_HELD},
	{"he ln d /, she mkdir d, she write d/.env, ., she mv d/.env d/f, he rm d", "d/f",
	 EXCHANGE_HOLD, EXCHANGE_WAS_HELD},
	{"she write f, ., she mv f a.key, ., she mv a.key f", "f", EXCHANGE_CREATE, THEIRS},
	/* A hold does not spread to a name that no rule has matched. */
	{"she write a.key, ., she mv a.key f, ., she rm f, ., she write f", "f", EXCHANGE_CREATE,
	 THEIRS},
	{"she write a.key, ., she mv a.key f, ., she mv f g, ., he write f", "f", EXCHANGE_CREATE,
	 OURS},
	{"she write a.key, ., she mv a.key f, ., she mv f g, .", "g", EXCHANGE_HOLD,
	 EXCHANGE_WAS_HELD},
	{"she write a.key, she write g, ., she mv a.key f, ., she rm f, she mv g f, .", "f",
	 EXCHANGE_NOTHING, 0},
	{"she write a.key, ., she mv a.key f, ., she rm f, !, she write f", "f", EXCHANGE_HOLD,
	 EXCHANGE_WAS_HELD},
	{"she write a.key, ., she rm a.key, she rm .gitignore, ., she write a.key", "a.key",
	 EXCHANGE_HOLD, EXCHANGE_WAS_HELD},
	{"she write a.key.tmp, ., she mv a.key.tmp f", "f", EXCHANGE_CREATE, THEIRS},
	{"she write template.key, ., she mv template.key f", "f", EXCHANGE_HOLD, EXCHANGE_WAS_HELD},
	/* Releases. */
	{"she write b.key, ., she free b.key", "b.key", EXCHANGE_CREATE, THEIRS},
	{"he write b.key, ., she free b.key", "b.key", EXCHANGE_CREATE, OURS},
	{"she write b.key, she free b", "b.key", EXCHANGE_HOLD, EXCHANGE_IS_IGNORED},
	{"she write a.key, ., she mv a.key f, ., she free f", "f", EXCHANGE_CREATE, THEIRS},
	{"she write b.key, ., she free b.key, ., she mv b.key f", "f", EXCHANGE_RENAME, THEIRS},
	{"she free d, she mkdir d, she write d/.env", "d/.env", EXCHANGE_HOLD, EXCHANGE_IS_ENV},
	{"she free d, she mkdir d, she write d/..env.swp", "d/..env.swp", EXCHANGE_HOLD,
	 EXCHANGE_IS_ENV},
	{"she free d, she mkdir d, she mkdir d/.git", "d/.git", EXCHANGE_HOLD,
	 EXCHANGE_IS_REPOSITORY},
	{"she free l, he ln l /etc", "l", EXCHANGE_HOLD, EXCHANGE_IS_OUTWARD_LINK},
	{"she mkdir d.key, ., she free d.key/f", "d.key", EXCHANGE_CREATE, THEIRS},
	{"she mkdir d.key, she write d.key/g, she free d.key/f", "d.key/g", EXCHANGE_HOLD,
	 EXCHANGE_IS_IGNORED},
	{"she write d.key, he mkdir d.key, she free d.key/f", "d.key", EXCHANGE_HOLD,
	 EXCHANGE_IS_IGNORED},
	{"he ln l f", "l", EXCHANGE_CREATE, OURS},
	{"he mkdir d, ., he ln d/l ./../f", "d/l", EXCHANGE_CREATE, OURS},
	{"he ln l ../f", "l", EXCHANGE_HOLD, EXCHANGE_IS_OUTWARD_LINK},
	{"he ln l /etc", "l", EXCHANGE_HOLD, EXCHANGE_IS_OUTWARD_LINK},
	{"he mkdir d, he ln d/l up/..", "d/l", EXCHANGE_HOLD, EXCHANGE_IS_OUTWARD_LINK},
};

static void test_table(void **)
{
	unsigned wrong = 0;

	for (const struct row *row = rows; row < rows + ARRAY_LEN(rows); row++) {
		begin(0);
		run_script(row->script);
		const struct exchange_action a = decide(row->path);
		const unsigned detail =
			a.verb == EXCHANGE_HOLD ? (unsigned)a.privacy : (unsigned)a.to;

		if (a.verb != row->verb || detail != row->detail) {
			print_message("\"%s\": %s gets the action %d, %u\n", row->script, row->path,
				      a.verb, detail);
			wrong++;
		}
		end();
	}
	assert_int_equal(wrong, 0);
}

/* Some programs keep a file's time.  Later copies would send ranges for the wrong contents. */
static void test_edit_of_a_fresh_copy_is_a_change(void **)
{
	const struct exchange_entry base = {EXCHANGE_FILE, .id = {1, 1}, .size = 9, .mtime_ns = 5};
	struct exchange_entry entry = base;

	entry.version = (struct dot){1, 2};
	assert_true(exchange_plan_is_unchanged(&entry, &base));
	entry.is_edited = true;
	assert_false(exchange_plan_is_unchanged(&entry, &base));
}

static void test_closed_side(void **)
{
	begin(0);
	run_script("she write f, ., she write g, he write h, he rm f");
	w.queue.trees.is_closed[THEIRS] = true;
	settle();
	assert_false(get(THEIRS, "g").type);
	assert_true(get(OURS, "h").type && !get(OURS, "f").type);
	end();
}

/* The name of his file is before that of his rules. */
static void test_his_rules_cross_first(void **)
{
	begin(0);
	run_script("., he mkdir d, he write d/.aws, he write d/.gitignore, .");
	assert_true(get(OURS, "d/.gitignore").type && !get(OURS, "d/.aws").type);
	end();
}

/* Another computer must have her rules before it has his change. */
static void test_rules_are_kept_first(void **)
{
	begin(0);
	run_script("., he rm .gitignore");
	w.cannot_keep_rules = true;
	run_for(10 * EXCHANGE_SETTLE_USEC);
	assert_true(get(OURS, ".gitignore").type);
	w.cannot_keep_rules = false;
	settle();
	assert_false(get(OURS, ".gitignore").type);
	end();
}

static const char *const link_targets[] = {"f", "a.key", "d", "../out", "to_key", "loop", "."};

static bool on_read_link(const void *, enum exchange_side side, struct bytes path, struct wr *to)
{
	const struct exchange_entry link = exchange_tree_get(w.folder[side], path);

	for (size_t i = 0; i < ARRAY_LEN(link_targets); i++) {
		struct exchange_entry other = link;

		exchange_tree_set_target(&other, bytes_text(link_targets[i]));
		if (dot_compare(other.version, link.version) == 0)
			wr_bytes(to, bytes_text(link_targets[i]));
	}
	return to->len > 0;
}

static void test_chains_of_links(void **)
{
	static const struct {
		const char *target;
		enum exchange_privacy privacy;
	} chains[] = {
		{"to_f", EXCHANGE_PUBLIC},          {"here/here//to_d/f", EXCHANGE_PUBLIC},
		{"to_key", EXCHANGE_IS_IGNORED},    {"his", EXCHANGE_IS_IGNORED},
		{"to_d/plain", EXCHANGE_WAS_HELD},  {"out/f", EXCHANGE_IS_OUTWARD_LINK},
		{"loop", EXCHANGE_IS_OUTWARD_LINK}, {"changed", EXCHANGE_UNDECIDED},
	};

	begin(0);
	run_script("she mkdir d, she write d/.env, ., she mv d/.env d/plain, she ln out ../out, .");
	run_script("she ln to_f f, she ln to_key a.key, she ln to_d d, she ln here .");
	run_script("he ln his to_key, he ln loop loop, she ln changed unknown");
	for (size_t i = 0; i < ARRAY_LEN(chains); i++)
		assert_int_equal(exchange_private_judge_target(
					 &w.queue.trees, bytes_text("new"),
					 bytes_text(chains[i].target),
					 (struct exchange_links){nullptr, on_read_link}),
				 chains[i].privacy);
	end();
}

/* He has padded the file, so that the rules that she appends are past the parser's limit. */
static void test_oversized_rules(void **)
{
	begin(0);
	struct exchange_entry rules = get(OURS, ".gitignore");

	rules.size = 65537;
	put(OURS, ".gitignore", with_token(rules, RULES_TOKEN));
	run_script("she write f");
	assert_int_equal(decide("f").verb, EXCHANGE_WAIT);
	end();
}

/* The .git of a linked work tree is a file, whose repository may be outside the folder. */
static void test_global_rules_without_git_directory(void **)
{
	begin(0);
	exchange_git_set_global(w.queue.trees.git, bytes_text("notes\n"));
	run_script("she write .git, she write notes, she write f, .");
	assert_true(get(THEIRS, "f").type && !get(THEIRS, "notes").type);
	end();
}

/* Return true if a side has exactly these paths, apart from her first rule file. */
static bool has_paths(enum exchange_side side, const char *paths)
{
	auto_exchange_walk all = {w.folder[side], .dir = bytes_text("")};
	auto_wr found = {};

	while (exchange_tree_walk(&all)) {
		if (strcmp(all.path, ".gitignore") == 0)
			continue;
		wr_bytes(&found, bytes_text(found.len ? " " : ""));
		wr_bytes(&found, bytes_text(all.path));
	}
	if (bytes_equal(wr_view(&found), bytes_text(paths)))
		return true;
	print_message("%s side has: %.*s\n", side ? "his" : "her", (int)found.len, found.at);
	return false;
}

/* Each case starts with a/f, a/.env, b/g and an empty c. */
static const struct move_case {
	const char *script, *hers, *his;
	unsigned refusals;
	const char *rules;
} move_cases[] = {
	{"he mv a x", "b b/g c x x/.env x/f", .his = "b b/g c x x/f"},
	{"he mv a b/x", "b b/g b/x b/x/.env b/x/f c", .his = "b b/g b/x b/x/f c"},
	{"he mv a x, she write a/n", "b b/g c x x/.env x/f x/n", .his = "b b/g c x x/f x/n"},
	{"she mv a x, he write a/n", "b b/g c x x/.env x/f x/n", .his = "b b/g c x x/f x/n"},
	{"he mv a x, he mkdir a", "a b b/g c x x/.env x/f", .his = "a b b/g c x x/f"},
	{"he mv a x, he mv b a, he mv x b", "a a/g b b/.env b/f c", .his = "a a/g b b/f c"},
	{"he mkdir x, he mv a x/a, he mv x a", "a a/a a/a/.env a/a/f b b/g c",
	 .his = "a a/a a/a/f b b/g c"},
	{"he mv b x, she rm b", "a a/.env a/f c x", .his = "a a/f c x"},
	{"he mv a/f f, he mkdir a/f, he mv b a/f/b, he mv f a/f/b/f",
	 "a a/.env a/f a/f/b a/f/b/f a/f/b/g c", .his = "a a/f a/f/b a/f/b/f a/f/b/g c"},
	/* A rename that arrives after an edit has crossed. */
	{"she write a/f, ., he late x", "a a/.env b b/g c x", .his = "a b b/g c x"},
	{"he write a/f, ., she late c/x", "a a/.env b b/g c c/x", .his = "a b b/g c c/x"},
	{"she write a/f, ., he late x, he write x", "a a/.env a/f b b/g c x",
	 .his = "a a/f b b/g c x"},
	{"she write a/f, ., he late a.key", "a a/.env a/f b b/g c", .his = "a a.key a/f b b/g c"},
	{"he mv a/f f, he mkdir a/f, he mv b a/f/b, he mv f a/f/b/f",
	 "a a/.env a/f a/f/b a/f/b/f a/f/b/g c", .his = "a a/f a/f/b a/f/b/f a/f/b/g c"},
	/* A move over a directory. */
	{"he rm c, he mv a c", "b b/g c c/.env c/f", .his = "b b/g c c/f"},
	{"she mv c b/c, ., he rm b, he mv a b", "b b/.env b/f", .his = "b b/f"},
	{"she rm b, she mv a b", "b b/.env b/f c", .his = "b b/f c"},
	{"he rm a, he mv b a", "a a/.env a/g c", .his = "a a/g c"},
	{"he rm b, he mv c b, she write b/g", "a a/.env a/f b b/g", .his = "a a/f b b/g"},
	/* Clashes. */
	{"he mv a x, she mv a y", "b b/g c y y/.env y/f", .his = "b b/g c y y/f", 1},
	{"he mv b/g x, she mv b/g y", "a a/.env a/f b c y", .his = "a a/f b c y", 1},
	{"he mv b c/b, she mv c b/c", "a a/.env a/f b b/c b/g", .his = "a a/f b b/c b/g", 1},
	{"he mv b x, she mv c x", "a a/.env a/f x x/g", .his = "a a/f x x/g"},
	{"he mv a x, she mv c x", "a a/.env a/f b b/g x", .his = "a a/f b b/g x", 1},
	/* A move to a private name is a removal. */
	{"he mkdir .Trash-1, he mv a .Trash-1/a", "a a/.env b b/g c",
	 .his = ".Trash-1 .Trash-1/a .Trash-1/a/f b b/g c"},
	{"he mv a x.key", "a a/.env b b/g c", .his = "b b/g c x.key x.key/f"},
	/* Rules outside the directory. */
	{"she write .peerfsignore, ., he mv a x", ".peerfsignore a a/.env a/f b b/g c",
	 .his = "a a/f b b/g c", 1, "/a/local\n"},
	{"she write .peerfsignore, ., he mv a x", ".peerfsignore b b/g c x x/.env x/f",
	 .his = "b b/g c x x/f", 0, "/b/local\n/*/cache\n**/tmp\n/a.txt\n"},
	{"she write .peerfsignore, ., he mv a x", ".peerfsignore a a/.env a/f b b/g c",
	 .his = "a a/f b b/g c", 1, "local\n!/x/local\n"},
	{"she mv b c/b, she write c/.gitignore, ., he rm c/.gitignore, ., he mv c/b b",
	 "a a/.env a/f c c/b c/b/g", .his = "a a/f c c/b c/b/g", 1, "local\n"},
	{"she write b/.gitignore, ., he mv b c/b", "a a/.env a/f c c/b c/b/.gitignore c/b/g",
	 .his = "a a/f c c/b c/b/.gitignore c/b/g", 0, "/local\n"},
	/* Releases. */
	{"she write b/a.key, she free c, ., he mv b c/b", "a a/.env a/f b b/a.key b/g c",
	 .his = "a a/f b b/g c", 1},
	{"she write b/a.key, she free x, ., he mv b x", "a a/.env a/f b b/a.key b/g c",
	 .his = "a a/f b b/g c", 1},
	{"she write b/a.key, she free x/a.key, ., he mv b x", "a a/.env a/f b b/a.key b/g c",
	 .his = "a a/f b b/g c", 1},
	{"she free c, ., he mv b c/b", "a a/.env a/f c c/b c/b/g", .his = "a a/f c c/b c/b/g"},
	{"she free b, ., he mv b x", "a a/.env a/f b b/g c", .his = "a a/f b b/g c", 1},
	{"she free b/g, ., he mv b x", "a a/.env a/f b b/g c", .his = "a a/f b b/g c", 1},
	{"she mv a c/a, she free c, ., he mv c/a c/x", "b b/g c c/x c/x/.env c/x/f",
	 .his = "b b/g c c/x c/x/f"},
	/* Work trees and links. */
	{"she mkdir b/.git, ., he mv b c/b", "a a/.env a/f c c/b c/b/.git c/b/g",
	 .his = "a a/f c c/b c/b/g"},
	{"she mkdir c/.git, she mv b c/b, ., he mv c/b b", "a a/.env a/f c c/.git c/b c/b/g",
	 .his = "a a/f c c/b c/b/g", 1},
	{"she ln a/l ../c, ., he mv a c/a", "a a/.env a/f a/l b b/g c", .his = "a a/f a/l b b/g c",
	 1},
	{"she mv b c/b, she ln c/b/l ../../a, ., he mv c/b b", "a a/.env a/f b b/g c",
	 .his = "a a/f b b/g b/l c"},
};

/* Run a case, and kill the exchange between one of its actions and the record of that. */
static bool passes(const struct move_case *c, unsigned actions_to_live)
{
	begin(0);
	w.rules = c->rules;
	run_script("she mkdir a, she mkdir b, she mkdir c, she write a/f, she write a/.env, "
		   "she write b/g, .");
	run_script(c->script);
	w.actions_to_live = actions_to_live;
	settle();
	const unsigned refusals = w.executed[EXCHANGE_REFUSE];
	const bool is_repeated = actions_to_live && c->refusals && refusals == c->refusals + 1;
	const bool is_right = has_paths(OURS, c->hers) && has_paths(THEIRS, c->his) &&
			      (refusals == c->refusals || is_repeated);

	if (!is_right)
		print_message("\"%s\", killed after %u: %u refusals\n", c->script, actions_to_live,
			      refusals);
	end();
	return is_right;
}

static void test_moves(void **)
{
	unsigned wrong = 0;

	for (const struct move_case *c = move_cases; c < move_cases + ARRAY_LEN(move_cases); c++)
		for (unsigned actions_to_live = 0; actions_to_live <= 4; actions_to_live++)
			wrong += !passes(c, actions_to_live);
	assert_int_equal(wrong, 0);
}

/* Another computer may have ignored files in the directory, and they must stay where they are. */
static void test_directory_enters_no_release(void **)
{
	begin(0);
	run_script("she mkdir d, she write d/f, she free data, .");
	const struct inode_id id = get(OURS, "d").id;

	run_script("he mv d data, .");
	assert_true(has_paths(OURS, "data data/f"));
	assert_false(inode_equal(get(OURS, "data").id, id));
	end();
}

static void test_directory_enters_no_other_share(void **)
{
	static const struct {
		const char *foreign, *move;
		bool is_whole;
	} cases[] = {{"in", "he mv d in/d", false},     {"in/d", "he mv d in/d", false},
		     {"in/d/x", "he mv d in/d", false}, {"inner", "he mv d in/d", true},
		     {"in", "he mv in/e in/d", true},   {"in/d", "he mv in/e in/d", false}};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		begin(0);
		exchange_tree_store(w.queue.trees.foreign, bytes_text(cases[i].foreign),
				    bytes_text(""));
		run_script("she mkdir d, she mkdir in, she mkdir in/e, .");
		const struct inode_id outer = get(OURS, "d").id, inner = get(OURS, "in/e").id;

		run_script(cases[i].move);
		settle();
		const struct exchange_entry moved = get(OURS, "in/d");

		assert_int_equal(moved.type, EXCHANGE_DIR);
		assert_int_equal(inode_equal(moved.id, outer) || inode_equal(moved.id, inner),
				 cases[i].is_whole);
		end();
	}
}

static void test_failing_move_is_tried_once(void **)
{
	begin(0);
	run_script("she mkdir d, she write d/f, she write d/g, ., he mv d e");
	w.refused = "e";
	w.attempts = 0;
	run_for(EXCHANGE_SETTLE_USEC);
	assert_int_equal(w.attempts, 1);
	w.refused = nullptr;
	settle();
	assert_true(has_paths(OURS, "e e/f e/g"));
	end();
}

static void test_rename_of_a_reader_is_undone(void **)
{
	begin(0);
	run_script("she mkdir d, she write d/f, ., he mv d e, she write d/g");
	w.queue.trees.is_closed[OURS] = true;
	settle();
	assert_true(has_paths(OURS, "d d/f d/g") && has_paths(THEIRS, "d d/f d/g"));
	end();
}

static void test_one_copy_for_a_clash(void **)
{
	begin(0);
	run_script(
		"she write f, she write g, ., she write f, he write f, she again g, he write g, .");
	assert_int_equal(w.executed[EXCHANGE_CLASH], 1);
	assert_int_equal(map_count(w.folder[OURS]), 5);
	assert_int_equal(w.tokens[token_of(get(OURS, "g"))].author, THEIRS);
	end();
}

/* The daemon refuses to mark a copy that has no version yet. */
static void test_conflict_is_listed_on_both_sides(void **)
{
	static const char *const scripts[] = {
		"she write copy, she mark copy, .",
		"he write copy, he mark copy, .",
		"she write f, ., she mv f copy, she mark copy, .",
		"she write copy, she mark copy, ., she write copy, .",
	};

	for (size_t i = 0; i < ARRAY_LEN(scripts); i++) {
		begin(0);
		w.marks_to_refuse = 2;
		run_script(scripts[i]);
		assert_true(get(OURS, "copy").is_conflict && get(THEIRS, "copy").is_conflict);
		end();
	}
}

/* The exchange's own removal must not count as his when her file returns. */
static void test_kill_after_a_removal(void **)
{
	begin(0);
	run_script("she write f, ., she mv f a.key");
	w.actions_to_live = 1;
	run_for(EXCHANGE_SETTLE_USEC);
	assert_int_equal(w.executed[EXCHANGE_REMOVE], 1);
	run_script("she mv a.key f, .");
	assert_true(get(OURS, "f").type && get(THEIRS, "f").type);
	end();
}

static void test_busy_file_delays_no_other(void **)
{
	begin(0);
	run_script("., she write busy, she write other");
	w.edits_to_come = 100;
	run_for(EXCHANGE_SETTLE_USEC);
	assert_true(get(THEIRS, "other").type);
	assert_int_equal(w.edits_to_come, 98);
	end();
}

static void assert_crossed_before(enum exchange_side to, const char *first, const char *second)
{
	assert_true(get(to, first).type && get(to, second).type);
	assert_true(get(to, first).version.op < get(to, second).version.op);
}

static void test_order_of_closing(void **)
{
	begin(0);
	run_script("., he write z, he mkdir d, he write d/y, he write a, .");
	assert_crossed_before(OURS, "z", "d/y");
	assert_crossed_before(OURS, "d/y", "a");

	run_script("he write a"); /* It is due first, but is saved again after the other file. */
	w.now_usec += EXCHANGE_SETTLE_USEC / 2;
	run_script("he write z, he write a");
	run_for(EXCHANGE_SETTLE_USEC / 2);
	settle();
	assert_crossed_before(OURS, "z", "a");

	run_script("she write large");
	w.ingested = get(OURS, "large");
	put(OURS, "large", (struct exchange_entry){EXCHANGE_FILE, .id = w.ingested.id});
	run_script("she write done, .");
	assert_crossed_before(THEIRS, "large", "done");
	end();
}

static void test_failure_blocks_no_other(void **)
{
	begin(0);
	w.refused = "first";
	run_script("., he write first");
	for (unsigned k = 0; k < 3; k++)
		run_for(20 * EXCHANGE_SETTLE_USEC);
	run_script("he write second");
	run_for(EXCHANGE_SETTLE_USEC);
	assert_true(get(OURS, "second").type && !get(OURS, "first").type);
	end();
}

/* Another new file always precedes its latest save. */
static void test_busy_file_is_not_deferred_for_ever(void **)
{
	char name[16];

	begin(0);
	settle();
	for (unsigned k = 0; k < 20; k++) {
		(void)snprintf(name, sizeof(name), "f%u", k);
		user_write(THEIRS, name, false);
		user_write(THEIRS, "log", true);
		run_for(EXCHANGE_SETTLE_USEC / 2);
	}
	assert_true(get(OURS, "log").type);
	end();
}

/* A command that waits for the changes up to some time must also wait for the conflict copy. */
static void test_copy_is_as_old_as_its_clash(void **)
{
	struct bytes path, value;

	begin(0);
	run_script("., she write f, he write f");
	const uint64_t changed_usec = w.now_usec;

	run_for(60 * EXCHANGE_SETTLE_USEC);
	assert_true(map_next(w.queue.pending, bytes_text(""), true, &path, &value));
	assert_true(bytes_prefix(path, bytes_text("copy")));
	assert_int_equal(exchange_queue_pending(value).since_usec, changed_usec);
	end();
}

static void test_short_lived_file_stays(void **)
{
	begin(0);
	run_script("., she write f");
	run_for(EXCHANGE_SETTLE_USEC - 1);
	assert_false(get(THEIRS, "f").type);
	run_for(1);
	assert_true(get(THEIRS, "f").type);
	end();
}

/* Each prefix of a file loads its whole records, and a dump loads as the same base. */
static void test_torn_base(void **)
{
	auto_wr dump = {};

	begin(0);
	run_script(
		"she mkdir d, she write d/f, she write a.key, ., he mv d e, he rm .gitignore, .");
	exchange_base_dump(&w.queue.trees.base, &dump);
	for (size_t len = 0, valid = 0; len <= w.log.len; len++) {
		struct exchange_base base;
		auto_wr again = {};

		exchange_base_init(&base);
		const size_t loaded = exchange_base_load(&base, (struct bytes){w.log.at, len});

		assert_true(loaded == valid || loaded == len);
		valid = loaded;
		exchange_base_dump(&base, &again);
		assert_true(len < w.log.len || bytes_equal(wr_view(&again), wr_view(&dump)));
		exchange_base_fini(&base);
	}
	end();
}

/* ---- random trees ---- */

/* Return true if an entry may be on one side only: a directory stays for its private entries. */
static bool may_stay(enum exchange_side side, const char *path)
{
	const struct exchange_entry e = get(side, path),
				    other = get(exchange_tree_other(side), path);
	const struct exchange_pair base = exchange_base_get(&w.queue.trees.base, bytes_text(path));

	if (is_private(path))
		return true;
	for (struct bytes at = bytes_text(path); at.len; at = exchange_tree_parent(at)) {
		for (size_t s = 0; s < EXCHANGE_SIDES; s++) {
			const struct exchange_entry link = exchange_tree_get(w.folder[s], at);

			if (exchange_private_leads_out(&link, at))
				return true;
		}
	}
	return e.type == EXCHANGE_DIR && !other.type && base.side[side].type;
}

static void check_sides(void)
{
	static bool exists[VERSIONS_MAX];

	memset(exists, 0, sizeof(exists));
	for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++) {
		auto_exchange_walk all = {w.folder[side], .dir = bytes_text("")};

		while (exchange_tree_walk(&all)) {
			const struct exchange_entry e = get(side, all.path);
			const struct exchange_entry other =
				get(exchange_tree_other(side), all.path);
			const uint64_t token = token_of(e);

			exists[token] = true;
			require(!w.tokens[token].is_secret || w.tokens[token].author == side);
			if (may_stay(side, all.path))
				continue;
			require(e.type == other.type && token == token_of(other));
			require(e.type != EXCHANGE_LINK ||
				dot_compare(e.version, other.version) == 0);
			require(e.mode == other.mode && e.mtime_ns == other.mtime_ns);
		}
	}
	for (uint64_t token = 1; token <= w.counter; token++)
		require(exists[token] || !w.tokens[token].is_written ||
			w.tokens[token].is_destroyed);
}

static void test_random_trees(void **)
{
	const char *first = getenv("SEED");
	const uint64_t from = first ? strtoull(first, nullptr, 10) : 1;
	const uint64_t count = getenv("PEERFS_FULL") ? 20000 : 200;
	unsigned executed[ARRAY_LEN(w.executed)] = {};

	for (uint64_t seed = from; seed < from + count; seed++) {
		begin(seed);
		w.has_faults = true;
		for (unsigned round = 0; round < 4; round++) {
			for (unsigned k = 0; k < 25; k++) {
				random_change();
				if (!rng_below(&w.rng, 3))
					run_for(rng_below(&w.rng, 3 * EXCHANGE_SETTLE_USEC));
			}
			settle();
			check_sides();
			(void)(move(OURS, "a.key", "moved") || move(OURS, "a/.env", "a/moved"));
			settle();
		}
		for (size_t verb = 0; verb < ARRAY_LEN(executed); verb++)
			executed[verb] += w.executed[verb];
		end();
	}
	for (size_t verb = EXCHANGE_CREATE; verb < ARRAY_LEN(executed); verb++)
		if (executed[verb] < count / 4)
			fail_msg("the action %zu was taken only %u times", verb, executed[verb]);
}

/* ---- two members who do the same ---- */

enum { BEFORE = EXCHANGE_SIDES, MERGED, STATES };

/* An inode, as peerfs-merge(7) sees it.  Its number is that of her id, or else of his. */
static struct inode {
	enum exchange_type type;
	uint64_t parent, token;
	char name[16];
} inodes[STATES][VERSIONS_MAX];
static uint64_t number_of[VERSIONS_MAX]; /* by id; 0 for the root, and for an id that is new */

static uint64_t number_at(enum exchange_side side, struct bytes path)
{
	const uint64_t id = exchange_tree_get(w.folder[side], path).id.op;

	if (!path.len)
		return 0;
	return number_of[id] ? number_of[id] : id;
}

static void read_inodes(enum exchange_side side, struct inode *ret)
{
	auto_exchange_walk all = {w.folder[side], .dir = bytes_text("")};

	memset(ret, 0, (w.counter + 1) * sizeof(*ret));
	while (exchange_tree_walk(&all)) {
		const struct bytes path = bytes_text(all.path);
		const struct exchange_entry e = get(side, all.path);
		struct inode *inode = &ret[number_at(side, path)];

		*inode = (struct inode){e.type, number_at(side, exchange_tree_parent(path)),
					.token = token_of(e)};
		(void)snprintf(inode->name, sizeof(inode->name), "%s", basename(all.path));
	}
}

static void remember_inodes(void)
{
	auto_exchange_walk all = {w.folder[OURS], .dir = bytes_text("")};

	memset(number_of, 0, sizeof(number_of));
	memset(inodes[BEFORE], 0, sizeof(inodes[BEFORE]));
	while (exchange_tree_walk(&all))
		number_of[get(THEIRS, all.path).id.op] = get(OURS, all.path).id.op;
	read_inodes(OURS, inodes[BEFORE]);
}

static bool has_same_place(const struct inode *a, const struct inode *b)
{
	return a->parent == b->parent && strcmp(a->name, b->name) == 0;
}

/* Merge one inode by the rules 1 to 3.  Her records are the later ones. */
static struct inode merge_inode(uint64_t number)
{
	const struct inode *old = &inodes[BEFORE][number];
	struct inode merged = *old;
	bool is_removed = false, is_touched = false;

	for (size_t side = EXCHANGE_SIDES; side-- > 0;) {
		const struct inode *now = &inodes[side][number];
		const uint64_t token =
			now->type && now->token != old->token ? now->token : merged.token;

		if (now->type && !has_same_place(now, old))
			merged = *now;
		merged.token = token;
		is_removed |= !now->type;
		is_touched |= now->type && (!has_same_place(now, old) || now->token != old->token);
	}
	if (is_removed && !is_touched)
		merged.type = EXCHANGE_ABSENT;
	return merged;
}

/* Return true if a directory, or an entry that was below it, still exists. */
static bool has_survivor(uint64_t dir, uint64_t count)
{
	for (uint64_t number = 1; number < count; number++)
		for (uint64_t up = number; inodes[MERGED][number].type && up;
		     up = inodes[BEFORE][up].parent)
			if (up == dir)
				return true;
	return false;
}

/* Compute the members' tree.  Returns false if it has a cycle, or if two directories merge, because
 * the exchange has its own rules for those.  move_cases[] tests them. */
static bool merge_inodes(uint64_t count)
{
	struct inode *merged = inodes[MERGED];

	for (uint64_t number = 1; number < count; number++)
		merged[number] = merge_inode(number);
	for (uint64_t number = 1; number < count; number++) {
		unsigned depth = 0;

		for (uint64_t up = merged[number].parent; merged[number].type && up;
		     up = merged[up].parent) {
			merged[up].type = EXCHANGE_DIR; /* rule 4 */
			if (depth++ == count)
				return false;
		}
	}
	for (uint64_t a = 1; a < count; a++)
		for (uint64_t b = 1; merged[a].name[0] && b < a; b++)
			if (has_same_place(&merged[a], &merged[b]) && has_survivor(a, count) &&
			    has_survivor(b, count))
				return false;
	return true;
}

/* The caller frees the result. */
static char *merged_path(uint64_t number)
{
	char *path = exchange_tree_join(bytes_text(""), bytes_text(""));

	for (; number; number = inodes[MERGED][number].parent) {
		auto_free char *rest = path;

		path = exchange_tree_join(bytes_text(inodes[MERGED][number].name),
					  bytes_text(rest));
	}
	return path;
}

static void check_merged(uint64_t count)
{
	size_t live = 0;

	for (uint64_t number = 1; number < count; number++) {
		const struct inode *inode = &inodes[MERGED][number];

		if (!inode->type)
			continue;
		auto_free char *path = merged_path(number);

		live++;
		for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++) {
			require(get(side, path).type == inode->type);
			require(token_of(get(side, path)) == inode->token);
			if (inode->type == EXCHANGE_DIR && inodes[side][number].type)
				require(number_at(side, bytes_text(path)) == number);
		}
	}
	require(map_count(w.folder[OURS]) == live + 1 && map_count(w.folder[THEIRS]) == live + 1);
}

/* Directories reuse a few names, so that swaps occur.  A file has only one editor. */
static void random_public_change(enum exchange_side side, uint64_t kind)
{
	auto_free char *path = pick_path(side, false);
	auto_free char *dir = pick_path(side, true);
	const bool is_file = get(side, path).type == EXCHANGE_FILE;
	char name[16];

	if (kind == 0 || (kind > 1 && is_file))
		(void)snprintf(name, sizeof(name), "f%u", (unsigned)fresh());
	else
		(void)snprintf(name, sizeof(name), "%c", (int)('a' + rng_below(&w.rng, 5)));
	auto_free char *new = exchange_tree_join(bytes_text(dir), bytes_text(name));

	if (kind == 0)
		user_write(side, new, false);
	else if (kind == 1)
		user_make(side, new, nullptr);
	else if (path[0] == '\0' || path[0] == '.')
		return;
	else if (kind == 2)
		user_remove(side, path);
	else if (kind < 6 && is_file && number_at(side, bytes_text(path)) % EXCHANGE_SIDES == side)
		user_write(side, path, true);
	else
		(void)move(side, path, new);
}

/* The exchange is stopped while both sides work, as if the inviting computer were off. */
static void test_equals_two_members(void **)
{
	const char *first = getenv("SEED");
	const uint64_t from = first ? strtoull(first, nullptr, 10) : 1;
	const uint64_t seeds = getenv("PEERFS_FULL") ? 20000 : 300;
	uint64_t compared = 0;

	for (uint64_t seed = from; seed < from + seeds; seed++) {
		begin(seed);
		for (unsigned k = 0; k < 12; k++)
			random_public_change(OURS, k < 5 ? 1 : rng_below(&w.rng, 2));
		settle();
		remember_inodes();
		for (uint64_t k = 2 + rng_below(&w.rng, 12); k > 0; k--)
			random_public_change(rng_below(&w.rng, 2) ? OURS : THEIRS,
					     rng_below(&w.rng, 9));
		const uint64_t count = w.counter + 1;

		for (enum exchange_side side = 0; side < EXCHANGE_SIDES; side++)
			read_inodes(side, inodes[side]);
		settle();
		check_sides();
		if (merge_inodes(count)) {
			check_merged(count);
			compared++;
		}
		end();
	}
	assert_true(compared >= seeds / 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_table),
		cmocka_unit_test(test_edit_of_a_fresh_copy_is_a_change),
		cmocka_unit_test(test_closed_side),
		cmocka_unit_test(test_his_rules_cross_first),
		cmocka_unit_test(test_rules_are_kept_first),
		cmocka_unit_test(test_chains_of_links),
		cmocka_unit_test(test_oversized_rules),
		cmocka_unit_test(test_global_rules_without_git_directory),
		cmocka_unit_test(test_moves),
		cmocka_unit_test(test_directory_enters_no_release),
		cmocka_unit_test(test_directory_enters_no_other_share),
		cmocka_unit_test(test_failing_move_is_tried_once),
		cmocka_unit_test(test_rename_of_a_reader_is_undone),
		cmocka_unit_test(test_one_copy_for_a_clash),
		cmocka_unit_test(test_conflict_is_listed_on_both_sides),
		cmocka_unit_test(test_kill_after_a_removal),
		cmocka_unit_test(test_busy_file_delays_no_other),
		cmocka_unit_test(test_order_of_closing),
		cmocka_unit_test(test_failure_blocks_no_other),
		cmocka_unit_test(test_busy_file_is_not_deferred_for_ever),
		cmocka_unit_test(test_copy_is_as_old_as_its_clash),
		cmocka_unit_test(test_short_lived_file_stays),
		cmocka_unit_test(test_torn_base),
		cmocka_unit_test(test_random_trees),
		cmocka_unit_test(test_equals_two_members),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
