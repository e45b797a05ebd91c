// SPDX-License-Identifier: MIT
/*
 * gitstack.c - keep git's stacks of reftables and commit graphs complete
 *
 * A stack is a list of immutable files, one on each line.  git compacts it by replacing several
 * files with one.  After a merge, a list can therefore name files that the other side has removed.
 * They are restored from the history.
 *
 * The reftables themselves are never read.  A conflict copy of their list stays until "peerfs
 * resolve" has had git copy its tips (cli/conflicts/git_resolve.c).  git does not see those tips
 * before that, so whatever git gc removes in the meantime is restored too.
 */
#include "replica/tree/git/gitstack.h"
#include "replica/tree/git/gitobjects.h"

#define TABLES_COPY "tables (conflict "
#define GRAPHS "commit-graph-chain"

/* Restore the files that a list names.  Each name is a line between prefix and suffix. */
static bool complete(struct gitscan *g, const struct gitscan_reader *reader,
		     const struct shown *list, const char *prefix, const char *suffix)
{
	auto_inode file = {0};
	auto_wr name = {0};
	struct past_entry gone;
	struct past_dir dir;
	struct bytes rest;
	uint32_t head;

	if (!gitscan_past(g, list->at, &dir) || !facts_inode(g->op.v, list->id, &file, &head) ||
	    head >= file.heads_count)
		return true;
	const enum err e = gitscan_read(reader, file.id, &file.heads[head], false, &rest);

	for (const uint8_t *end;
	     !e && gitscan_has_room(g) && rest.len && (end = memchr(rest.at, '\n', rest.len));) {
		const size_t len = (size_t)(end - rest.at);

		wr_reset(&name);
		wr_bytes(&name, bytes_text(prefix));
		wr_bytes(&name, (struct bytes){rest.at, len});
		wr_bytes(&name, bytes_text(suffix));
		if (name_ok(wr_view(&name)) &&
		    !past_lookup(g->op.v, &dir, wr_view(&name), PAST_NOW, &gone) && gone.ended)
			gitscan_restore(g, list->at, &gone);
		rest = (struct bytes){end + 1, rest.len - len - 1};
	}
	return e != ERR_AGAIN;
}

/* Advance *s, which is zeroed at first, to the next conflict copy of the list of reftables. */
static bool next_copy(struct gitscan *g, struct inode_id gitdir, struct shown *s)
{
	if (!s->name_len) {
		*s = (struct shown){.name = TABLES_COPY, .name_len = sizeof(TABLES_COPY) - 1};
		(void)gitscan_subdir(g, gitdir, bytes_text("reftable"), &s->at);
	}
	return gitscan_next(g, s->at, s) &&
	       bytes_prefix(gitscan_name_of(s), bytes_text(TABLES_COPY));
}

bool gitstack_merge_tables(struct gitscan *g, const struct gitscan_reader *reader,
			   struct inode_id gitdir)
{
	struct shown s = {0};
	struct gitscan_file f;
	bool loaded = true;

	while (next_copy(g, gitdir, &s)) {
		if (!gitscan_file(g, &s, &f))
			continue;
		/* Older releases call the conflict resolved without copying the tips. */
		if (!s.suffixed && !gitscan_is_pinned(g->op.v, &s))
			gitscan_pin(g, &s, gitscan_name_of(&s));
		g->undecided_t = MIN(g->undecided_t, f.origin.t);
		loaded &= complete(g, reader, &s, "", "");
	}
	if (gitscan_lookup(g, s.at, bytes_text("tables.list"), &s))
		loaded &= complete(g, reader, &s, "", "");
	return loaded;
}

bool gitstack_merge_graphs(struct gitscan *g, const struct gitscan_reader *reader,
			   struct inode_id info)
{
	struct inode_id dir;
	struct shown s;

	(void)gitscan_subdir(g, info, bytes_text("commit-graphs"), &dir);
	gitobjects_drop_copies(g, dir, NULL);
	return !gitscan_lookup(g, dir, bytes_text(GRAPHS), &s) ||
	       complete(g, reader, &s, "graph-", ".graph");
}

bool gitstack_is_undecided(struct view *v, struct inode_id repo)
{
	struct gitscan g = {.op = pin_begin(v, NULL)};
	struct inode_id worktrees;
	bool found = next_copy(&g, repo, &(struct shown){0});

	(void)gitscan_subdir(&g, repo, bytes_text("worktrees"), &worktrees);
	for (struct shown s = {0}; !found && gitscan_next(&g, worktrees, &s);)
		found = next_copy(&g, s.id, &(struct shown){0});
	return found;
}
