// SPDX-License-Identifier: MIT
/*
 * ended_rules.c - the ignore rules that stop applying when a conflict is resolved
 *
 * During a conflict, the lines of a rule file and of its copies all apply (fuse/ignore/rules.c).
 * Comparing them before and after serves every choice of --keep, and needs no mount.
 */
#include "daemon/rpc/history/ended_rules.h"
#include "base/cleanup.h"
#include "base/map.h"
#include "daemon/rpc/tell.h"
#include "fuse/ignore/rulecopies.h"
#include "fuse/ignore/rulefile.h"

#define LISTED_BYTES_MAX (64u << 10) /* of the lines of one folder in an answer */

struct dir_rules { /* of a rule file and its copies */
	struct inode_id dir;
	struct map *lines; /* the keys; NULL if there was no memory */
	uint64_t versions; /* a hash of the files that were found */
	bool is_complete; /* all of them could be read */
};

static enum err add_lines(struct host *h, struct inode_id file, struct map *lines)
{
	if (!lines)
		return fail(ERR_NOMEM);
	auto_free uint8_t *text = malloc(RULEFILE_READ_MAX);
	struct bytes pattern;
	uint32_t len = 0;

	if (!text)
		return fail(ERR_NOMEM);
	enum err e = rulefile_read(h, file, text, &len);

	if (e)
		return e;
	struct ignore *list = ignore_parse((struct bytes){text, len});

	e = list ? ERR_OK : fail(ERR_NOMEM);
	for (uint32_t k = 0; !e && ignore_pattern_at(list, k, &pattern); k++)
		e = map_put(lines, pattern, bytes_text(""));
	ignore_free(list);
	return e;
}

/* The caller holds the lock, which is released while the file is read. */
static void add_file(struct host *h, const struct shown *file, struct dir_rules *to)
{
	struct view_attr attr = {0};

	(void)!view_stat(node_view(host_node(h)), file->id, &attr);
	to->versions += hash_xxh((struct bytes){file->name, file->name_len},
				 attr.version.inc + attr.version.op);
	host_unlock(h);
	if (add_lines(h, file->id, to->lines))
		to->is_complete = false;
	host_lock(h);
}

static struct dir_rules read_dir(struct host *h, struct inode_id dir)
{
	struct dir_rules rules = {.dir = dir, .lines = map_new(), .is_complete = true};
	struct shown file;

	host_lock(h);
	if (!view_lookup(node_view(host_node(h)), dir, bytes_text(IGNORE_FILE_NAME), &file) &&
	    file.type == TYPE_FILE)
		add_file(h, &file, &rules);
	for (file = (struct shown){0}; rulecopies_next(node_view(host_node(h)), dir, &file);)
		add_file(h, &file, &rules);
	host_unlock(h);
	return rules;
}

void ended_rules_begin(struct host *h, const struct conflict_set *set, struct wr *ret)
{
	struct inode_id last = {0, 0};

	for (uint32_t k = 0; k < set->count && !ret->bad; k++) {
		const struct listed_conflict *c = &set->at[k];
		const struct bytes name = plan_name_bytes(&c->name);

		if (!bytes_equal(name, bytes_text(IGNORE_FILE_NAME)) && !rulecopies_is_name(name))
			continue;
		if (inode_equal(c->entry.at, last)) /* The set is sorted by directory. */
			continue;
		last = c->entry.at;
		const struct dir_rules rules = read_dir(h, last);

		wr_raw(ret, &rules, sizeof(rules));
		if (ret->bad)
			map_free(rules.lines);
	}
}

/* Append the lines that have gone, while *room lasts.  Returns false if any may be missing. */
static bool list_lines(const struct dir_rules *before, const struct dir_rules *after, size_t *room,
		       json_t *to)
{
	struct bytes line = bytes_text(""), unused;

	if (!before->lines || !after->lines)
		return false;
	if (!after->is_complete) /* Any line may be in the unread file. */
		return false;
	while (map_next(before->lines, line, true, &line, &unused)) {
		if (map_get(after->lines, line, &unused))
			continue;
		if (line.len >= *room)
			return false;
		auto_free char *text = strndup((const char *)line.at, line.len);

		if (!text)
			return false;
		*room -= line.len + 1;
		/* It does not know auto_free.  NOLINTNEXTLINE(clang-analyzer-unix.Malloc) */
		(void)json_array_append_new(to, tell_text(text));
	}
	return before->is_complete;
}

/* Describe what a directory has lost.  Returns NULL if that is nothing. */
static json_t *compare(struct host *h, const struct dir_rules *before, struct bytes mount,
		       size_t *room)
{
	const struct dir_rules after = read_dir(h, before->dir);
	json_auto_t *lines = json_array();
	const bool is_complete =
		after.versions == before->versions || list_lines(before, &after, room, lines);
	char dir[PATHS_ENTRY_MAX];
	auto_wr path = {0};

	map_free(after.lines);
	if (is_complete && !json_array_size(lines))
		return NULL;
	host_lock(h);
	const enum err e = view_path(node_view(host_node(h)), before->dir, dir, sizeof(dir));

	host_unlock(h);
	if (e == ERR_NOENT) /* The files that the rules were about have gone too. */
		return NULL;
	json_t *o = json_pack("{s:O, s:b}", "lines", lines, "complete", is_complete);

	wr_bytes(&path, mount);
	if (!inode_equal(before->dir, INODE_ROOT))
		wr_bytes(&path, bytes_text(e ? "/..." : dir));
	wr_raw(&path, "/" IGNORE_FILE_NAME, sizeof("/" IGNORE_FILE_NAME));
	tell_put(o, "path", path.bad ? IGNORE_FILE_NAME : (const char *)path.at);
	return o;
}

void ended_rules_finish(struct host *h, struct wr *before, struct bytes mount, json_t *list)
{
	const struct dir_rules *dirs = (const void *)before->at;
	size_t room = LISTED_BYTES_MAX;

	for (size_t k = 0; k < before->len / sizeof(*dirs); k++) {
		json_t *ended = compare(h, &dirs[k], mount, &room);

		if (ended)
			(void)json_array_append_new(list, ended);
		map_free(dirs[k].lines);
	}
	wr_fini(before);
}
