// SPDX-License-Identifier: MIT
/* exchange_private.c - see exchange_private.h */
#include "exchange/exchange_private.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "replica/guests.h"
#include "replica/special/envfile.h"
#include "replica/special/repo.h"
#include "replica/special/toolfile.h"
#include "replica/special/trash_path.h"
#include "replica/tree/names.h"

constexpr unsigned LINK_HOPS_MAX = 40; /* Linux follows no more. */

/* ---- the held-back list ---- */

/* A name is noted with the id of its directory, which survives a rename, and with its path, which
 * survives a restore.  The values are stored. */
enum held_by : uint8_t {
	HELD_BY_INODE,
	HELD_BY_NAME, /* that a rule has matched */
	HELD_BY_PATH,
	HELD_AT_NAME, /* where a held entry is now, so that a save of it inherits the hold */
	HELD_AT_PATH,
	HELD_WAYS
};

#define HOLDS "1"
#define HAS_ENDED "0"

static void put_key(const struct exchange_trees *t, struct bytes path, enum held_by way,
		    struct wr *key)
{
	const struct map *ours = t->side[EXCHANGE_OURS];
	const bool is_name = way == HELD_BY_NAME || way == HELD_AT_NAME;

	wr_u8(key, EXCHANGE_NOTE_HELD);
	wr_u8(key, way);
	if (way == HELD_BY_INODE)
		ids_key_inode(key, exchange_tree_get(ours, path).id);
	if (is_name)
		ids_key_inode(key, exchange_tree_get(ours, exchange_tree_parent(path)).id);
	if (way != HELD_BY_INODE)
		wr_bytes(key, is_name ? exchange_tree_name(path) : path);
	(void)exchange_tree_need(key->bad ? nullptr : key);
}

static bool has_note(const struct exchange_trees *t, struct bytes path, enum held_by way)
{
	uint8_t storage[256];
	auto_wr key = wr_start_in(storage, sizeof(storage));
	struct bytes value;

	put_key(t, path, way, &key);
	return map_get(t->base.notes, wr_view(&key), &value) &&
	       !bytes_equal(value, bytes_text(HAS_ENDED));
}

static void set_note(struct exchange_trees *t, struct bytes path, enum held_by way, bool holds)
{
	auto_wr key = {};

	if (has_note(t, path, way) == holds)
		return;
	put_key(t, path, way, &key);
	exchange_base_note(&t->base, wr_view(&key), bytes_text(holds ? HOLDS : HAS_ENDED));
}

static bool was_held(const struct exchange_trees *t, struct bytes path)
{
	for (enum held_by way = 0; way < HELD_WAYS; way++)
		if (has_note(t, path, way))
			return true;
	return false;
}

/* Return true if the guest has had these contents, as after "mv notes.txt notes.bak". */
static bool has_crossed(const struct exchange_trees *t, const struct exchange_entry *ours)
{
	struct bytes path;

	if (ours->type != EXCHANGE_FILE)
		return false;
	if (!exchange_base_find(&t->base, EXCHANGE_OURS, ours->id, &path))
		return false;
	return dot_compare(exchange_base_get(&t->base, path).side[EXCHANGE_OURS].version,
			   ours->version) == 0;
}

static void note_held(struct exchange_trees *t, struct bytes path, bool matches_rule)
{
	const struct exchange_entry ours = exchange_tree_get(t->side[EXCHANGE_OURS], path);

	if (!ours.type)
		return;
	/* An unsaved file may be a download or a save, which gets its real name next. */
	if (!exchange_tree_is_unsaved(&ours) && !has_crossed(t, &ours))
		set_note(t, path, HELD_BY_INODE, true);
	if (was_held(t, exchange_tree_parent(path)))
		return;
	set_note(t, path, matches_rule ? HELD_BY_NAME : HELD_AT_NAME, true);
	set_note(t, path, matches_rule ? HELD_BY_PATH : HELD_AT_PATH, true);
}

/* Return true for a file that gets its real name when it is complete.  A wrong "true" could show a
 * secret, so toolfile_looks_temporary(), which includes "template.key", is too broad. */
static bool is_incomplete(const struct exchange_trees *t, struct bytes path)
{
	const struct bytes name = exchange_tree_name(path);
	const uint8_t *dot = memrchr(name.at, '.', name.len);

	if (!dot || exchange_tree_get(t->side[EXCHANGE_OURS], path).type != EXCHANGE_FILE)
		return false;
	return text_is_one_of(text_after(name, (size_t)(dot - name.at) + 1),
			      "crdownload part partial temp tmp");
}

/* ---- releases ---- */

static bool is_released(const struct exchange_trees *t, struct bytes path)
{
	struct bytes unused;

	for (; path.len; path = exchange_tree_parent(path))
		if (map_get(t->released, path, &unused))
			return true;
	return false;
}

static bool has_release_below(const struct exchange_trees *t, struct bytes dir)
{
	auto_exchange_walk below = {t->released, .dir = dir};

	return exchange_tree_walk(&below);
}

static bool is_within(struct bytes path, struct bytes dir)
{
	return bytes_equal(path, dir) || exchange_tree_is_below(path, dir);
}

/* Another share has its own releases and holds, so it may show what this one holds back. */
static bool enters_other_share(const struct exchange_trees *t, struct bytes from, struct bytes to)
{
	auto_exchange_walk all = {t->foreign, .dir = bytes_text("")};

	while (exchange_tree_walk(&all)) {
		const struct bytes foreign = bytes_text(all.path);

		if (is_within(from, foreign))
			continue;
		if (is_within(to, foreign) || is_within(foreign, to))
			return true;
	}
	return false;
}

enum exchange_release_change exchange_private_judge_move(const struct exchange_trees *t,
							 struct bytes from, struct bytes to)
{
	if (is_released(t, from) ? !is_released(t, to) : has_release_below(t, from))
		return EXCHANGE_LOSES_RELEASE;
	if (enters_other_share(t, from, to))
		return EXCHANGE_GAINS_RELEASE;
	if (is_released(t, from))
		return EXCHANGE_KEEPS_RELEASES;
	if (is_released(t, to) || has_release_below(t, to))
		return EXCHANGE_GAINS_RELEASE;
	return EXCHANGE_KEEPS_RELEASES;
}

/* ---- the rules ---- */

/* Return true if our side has an entry, or if either side has it. */
static bool has_entry(const struct exchange_trees *t, struct bytes dir, const char *name,
		      bool on_either_side)
{
	auto_free char *path = exchange_tree_join(dir, bytes_text(name));

	if (exchange_tree_get(t->side[EXCHANGE_OURS], bytes_text(path)).type)
		return true;
	return on_either_side && exchange_tree_get(t->side[EXCHANGE_THEIRS], bytes_text(path)).type;
}

/* A repository may be only half copied.  "objects" and "refs" alone can be an artist's. */
static bool is_git_dir(const struct exchange_trees *t, struct bytes path, bool on_either_side)
{
	const struct bytes name = exchange_tree_name(path), suffix = bytes_text(REPO_DOT_GIT);
	bool is_dir = exchange_tree_get(t->side[EXCHANGE_OURS], path).type == EXCHANGE_DIR;

	if (on_either_side)
		is_dir |= exchange_tree_get(t->side[EXCHANGE_THEIRS], path).type == EXCHANGE_DIR;
	if (!is_dir)
		return false;
	if (name.len >= suffix.len && bytes_equal(text_after(name, name.len - suffix.len), suffix))
		return true;
	if (!has_entry(t, path, "objects", on_either_side))
		return false;
	return has_entry(t, path, "HEAD", on_either_side) ||
	       has_entry(t, path, "refs/heads", on_either_side);
}

bool exchange_private_leads_out(const struct exchange_entry *link, struct bytes path)
{
	size_t depth = 0;

	for (size_t i = 0; i < path.len; i++)
		depth += path.at[i] == '/';
	return link->type == EXCHANGE_LINK && link->climb > depth;
}

static enum exchange_privacy judge_name(struct bytes path)
{
	const struct bytes name = exchange_tree_name(path);

	if (bytes_equal(path, bytes_text(EXCHANGE_HELD_NOTICE)))
		return EXCHANGE_IS_NOTICE;
	if (bytes_equal(name, bytes_text(GUESTS_NOTICE_NAME)))
		return EXCHANGE_IS_NOTICE;
	if (trash_path_level(path) != TRASH_OUTSIDE)
		return EXCHANGE_IS_TRASH;
	if (repo_system_of(name) != REPO_NONE)
		return EXCHANGE_IS_REPOSITORY;
	if (bytes_prefix(name, bytes_text(".peerfs")))
		return EXCHANGE_IS_SETTINGS;
	return envfile_is_name(name) ? EXCHANGE_IS_ENV : EXCHANGE_PUBLIC;
}

bool exchange_private_never_crosses(struct bytes path)
{
	for (; path.len; path = exchange_tree_parent(path))
		if (judge_name(path))
			return true;
	return false;
}

static enum exchange_privacy judge_entry(const struct map *tree, struct bytes path)
{
	const struct exchange_entry e = exchange_tree_get(tree, path);

	if (e.is_ignored_there)
		return EXCHANGE_IS_IGNORED_THERE;
	if (exchange_private_leads_out(&e, path))
		return EXCHANGE_IS_OUTWARD_LINK;
	return e.type == EXCHANGE_OTHER ? EXCHANGE_IS_SPECIAL : EXCHANGE_PUBLIC;
}

/* What a path and the directories above it say, without the ignore rules. */
struct findings {
	enum exchange_privacy firm;
	struct bytes firm_path; /* the topmost one that has that reason */
	bool was_held;
	/* The guest can bring this reason about and end it, so it must not hide one that is noted.
	 */
	enum exchange_privacy passing;
};

static struct findings judge_along(const struct exchange_trees *t, struct bytes path)
{
	struct findings found = {};

	if (is_git_dir(t, bytes_text(""), false))
		found.firm = EXCHANGE_IS_REPOSITORY;
	if (is_git_dir(t, bytes_text(""), true))
		found.passing = EXCHANGE_IS_REPOSITORY;
	for (size_t len = 1; len <= path.len && !found.firm; len++) {
		const struct bytes part = {path.at, len};

		if (len < path.len && path.at[len] != '/')
			continue;
		found.firm = is_git_dir(t, part, false) ? EXCHANGE_IS_REPOSITORY : judge_name(part);
		found.firm_path = part;
		found.was_held = found.was_held || was_held(t, part);
		/* Otherwise he could pass the parts of a repository in one by one. */
		if (!found.passing && is_git_dir(t, part, true))
			found.passing = EXCHANGE_IS_REPOSITORY;
		for (size_t s = 0; s < EXCHANGE_SIDES && !found.passing; s++)
			found.passing = judge_entry(t->side[s], part);
	}
	return found;
}

static enum exchange_privacy judge_itself(const struct exchange_trees *t, struct bytes path,
					  bool has_release)
{
	const struct findings found = judge_along(t, path);
	bool is_dir = false;

	if (found.firm)
		return found.firm;
	for (size_t s = 0; s < EXCHANGE_SIDES; s++)
		is_dir |= exchange_tree_get(t->side[s], path).type == EXCHANGE_DIR;
	if (has_release)
		return found.passing;
	/* A directory crosses without its other entries.  A file of ours there must not. */
	if (has_release_below(t, path) && is_dir &&
	    exchange_tree_get(t->side[EXCHANGE_OURS], path).type != EXCHANGE_FILE)
		return found.passing;
	/* A rule such as ".*" must not hide the rules from him, but one for its directory does. */
	if (!is_dir && bytes_equal(exchange_tree_name(path), bytes_text(EXCHANGE_GIT_IGNORE))) {
		path = exchange_tree_parent(path);
		is_dir = true;
	}
	const enum exchange_answer ignores =
		path.len ? exchange_git_ignores(t->git, path, is_dir) : EXCHANGE_NO;

	if (ignores == EXCHANGE_YES)
		return EXCHANGE_IS_IGNORED;
	if (found.was_held)
		return EXCHANGE_WAS_HELD;
	return ignores == EXCHANGE_UNKNOWN ? EXCHANGE_UNDECIDED : found.passing;
}

/* Return the name of the file whose contents a backup, swap file or conflict copy has, or nothing.
 */
static struct bytes subject_of(struct bytes name, uint8_t storage[NAME_BYTES_MAX])
{
	const uint8_t *dot = memrchr(name.at, '.', name.len);
	const size_t stem = dot ? (size_t)(dot - name.at) : 0;
	size_t len;

	if (names_original(name, storage, &len))
		return (struct bytes){storage, len};
	if (stem && text_is_one_of(text_after(name, stem + 1), "bak new old orig tmp"))
		return (struct bytes){name.at, stem};
	return toolfile_subject(name, TOOLFILE_SCRATCH | TOOLFILE_BACKUP);
}

enum exchange_privacy exchange_private_judge(const struct exchange_trees *t, struct bytes path)
{
	const bool has_release = is_released(t, path);
	const enum exchange_privacy why = judge_itself(t, path, has_release);
	uint8_t storage[NAME_BYTES_MAX];

	if (why)
		return why;
	const struct bytes subject = subject_of(exchange_tree_name(path), storage);

	if (!name_ok(subject))
		return EXCHANGE_PUBLIC;
	auto_free char *original = exchange_tree_join(exchange_tree_parent(path), subject);

	return judge_itself(t, bytes_text(original),
			    has_release || is_released(t, bytes_text(original)));
}

/* Replace a path by the one that a name in a link's target leads to. */
static void follow_name(char **path, struct bytes name)
{
	auto_free char *dir = *path;

	if (bytes_equal(name, bytes_text("..")))
		*path = exchange_tree_join(exchange_tree_parent(bytes_text(dir)), bytes_text(""));
	else if (bytes_equal(name, bytes_text(".")))
		*path = exchange_tree_join(bytes_text(dir), bytes_text(""));
	else
		*path = exchange_tree_join(bytes_text(dir), name);
}

enum exchange_privacy exchange_private_judge_target(const struct exchange_trees *t,
						    struct bytes link, struct bytes target,
						    struct exchange_links links)
{
	auto_free char *names = exchange_tree_join(target, bytes_text(""));
	auto_free char *path = exchange_tree_join(exchange_tree_parent(link), bytes_text(""));
	unsigned hops = 0;

	for (const char *rest = names; *rest;) {
		const struct bytes name = {(const uint8_t *)rest, strcspn(rest, "/")};
		auto_wr next = {};

		if (name.len > NAME_BYTES_MAX)
			return EXCHANGE_IS_SPECIAL;
		follow_name(&path, name);
		rest += name.len + strspn(rest + name.len, "/");
		/* An entry that only he has may cross next. */
		const enum exchange_side side =
			has_entry(t, bytes_text(path), "", false) ? EXCHANGE_OURS : EXCHANGE_THEIRS;

		if (exchange_tree_get(t->side[side], bytes_text(path)).type != EXCHANGE_LINK)
			continue;
		const enum exchange_privacy why = exchange_private_judge(t, bytes_text(path));

		if (why)
			return why;
		if (++hops > LINK_HOPS_MAX)
			return EXCHANGE_IS_OUTWARD_LINK;
		if (!links.read(links.arg, side, bytes_text(path), &next))
			return EXCHANGE_UNDECIDED;
		auto_free char *followed = names;

		rest = names = exchange_tree_join(wr_view(&next), bytes_text(rest));
		follow_name(&path, bytes_text(".."));
	}
	return path[0] ? exchange_private_judge(t, bytes_text(path)) : EXCHANGE_PUBLIC;
}

void exchange_private_remember(struct exchange_trees *t, struct bytes path,
			       enum exchange_privacy why)
{
	if (why == EXCHANGE_IS_IGNORED && is_incomplete(t, path))
		return;
	if (why == EXCHANGE_IS_ENV || why == EXCHANGE_IS_IGNORED || why == EXCHANGE_WAS_HELD)
		note_held(t, path, why != EXCHANGE_WAS_HELD);
	if (why != EXCHANGE_IS_REPOSITORY)
		return;
	const struct findings found = judge_along(t, path);

	/* A repository that is half removed, or renamed, may no longer look like one.  Its files
	 * change too often to be noted. */
	if (found.firm == EXCHANGE_IS_REPOSITORY && found.firm_path.len)
		note_held(t, found.firm_path, true);
}

void exchange_private_review(struct exchange_trees *t, struct bytes path)
{
	const struct exchange_entry ours = exchange_tree_get(t->side[EXCHANGE_OURS], path);
	struct bytes unused;
	const bool is_shared =
		ours.type && exchange_base_find(&t->base, EXCHANGE_OURS, ours.id, &unused);

	/* Without this, a rename would take a released file away from the guest again. */
	if (is_shared && ours.type == EXCHANGE_FILE && is_released(t, path))
		set_note(t, path, HELD_BY_INODE, false);
	if (ours.type && !is_shared) /* It is the held entry, or may be a save of it. */
		return;
	set_note(t, path, HELD_AT_NAME, false);
	set_note(t, path, HELD_AT_PATH, false);
}
