// SPDX-License-Identifier: MIT
/* past_census.c - count what the history has besides the current files */
#include "replica/tree/query/past_census.h"
#include "codec/manifest.h"
#include "replica/special/builddir.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/query/saves.h"
#include "replica/tree/yield.h"

static struct walk walk_rows(enum history_row kind)
{
	struct walk walk = {.prefix = rows_key(TABLE_HISTORY)};

	walk.prefix.b[walk.prefix.len++] = (uint8_t)kind;
	return walk;
}

/* Keep a name if it is among the latest different ones. */
static void add_example(struct past_tally *tally, struct bytes name, int64_t ended_ms)
{
	struct past_example *at = tally->examples;
	size_t slot = 0;

	assert(name.len <= NAME_BYTES_MAX);
	while (slot + 1 < PAST_CENSUS_EXAMPLES && at[slot].name[0] &&
	       !bytes_equal(bytes_text(at[slot].name), name))
		slot++;
	if (at[slot].name[0] && at[slot].ended_ms >= ended_ms)
		return;
	for (; slot > 0 && at[slot - 1].ended_ms < ended_ms; slot--)
		at[slot] = at[slot - 1];
	at[slot] = (struct past_example){.ended_ms = ended_ms};
	memcpy(at[slot].name, name.at, name.len);
}

/* The caller lists the repositories themselves.  Their many changes would hide the user's. */
static bool is_in_git(struct view *v, struct inode_id dir)
{
	struct inode_id git_dir;
	struct shown shown;

	if (!gitdir_enclosing(v, dir, &git_dir) || view_find(v, git_dir, &shown))
		return false;
	return bytes_equal((struct bytes){shown.name, shown.name_len}, bytes_text(".git"));
}

static void count_name(struct view *v, const struct history_name *row, struct past_census *census)
{
	const struct bytes name = {row->name, row->name_len};
	struct shown present;
	enum past_kind kind = PAST_KIND_NAME;

	if (bytes_prefix(name, bytes_text(NAME_UNNAMED_PREFIX))) /* from O_TMPFILE */
		return;
	if (row->type == TYPE_DIR && bytes_equal(name, bytes_text(BUILDDIR_INTERIM_NAME)))
		return;
	if (is_in_git(v, row->parent))
		return;
	if (!row->moved && row->type != TYPE_DIR) /* A save by rename replaces the file. */
		kind = view_lookup(v, row->parent, name, &present) ? PAST_KIND_DELETED
								   : PAST_KIND_VERSION;
	census->kinds[kind].count++;
	if (saves_is_auxiliary(v, name, row->inode))
		return;
	if (kind == PAST_KIND_VERSION || !saves_is_temporary(v, row))
		add_example(&census->kinds[kind], name, row->until_ms);
}

static void count_version(struct view *v, const struct history_version *old,
			  struct past_census *census)
{
	struct past_tally *tally = &census->kinds[PAST_KIND_VERSION];
	struct shown file;

	if (manifest_size(old->h.content) == 0)
		return;
	if (saves_is_unfinished(v, old)) /* It is the beginning of the next version. */
		return;
	if (view_find(v, old->inode, &file)) /* It counts as a deleted file. */
		return;
	if (is_in_git(v, file.at))
		return;
	tally->count++;
	add_example(tally, (struct bytes){file.name, file.name_len}, old->until_ms);
}

enum err past_census_take(struct view *v, struct past_census *ret)
{
	struct walk names = walk_rows(ROW_NAME), versions = walk_rows(ROW_VERSION);
	const struct walk held = walk_rows(ROW_HELD);
	struct history_name name;
	auto_past version = {0};

	*ret = (struct past_census){0};
	v->bad = ERR_OK;
	while (history_names_next(v, &names, &name)) {
		count_name(v, &name, ret);
		yield_point(v, 1);
	}
	while (history_versions_next(v, &versions, &version)) {
		count_version(v, &version, ret);
		yield_point(v, 1);
	}
	ret->has_held = rows_any(v, &held.prefix);
	return v->bad;
}
