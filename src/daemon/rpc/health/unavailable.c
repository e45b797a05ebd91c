// SPDX-License-Identifier: MIT
/*
 * unavailable.c - the files that this device or a keeper must have, but cannot fetch
 *
 * This device's files come from its downloads, and those of other keepers from their promises.  A
 * file that has no path any more is left out.
 */
#include "daemon/rpc/health/unavailable.h"
#include "daemon/rpc/tell.h"
#include "os/field.h"
#include "replica/tree/query/holding.h"
#include <limits.h>

#define EXAMINED_MAX 256 /* files for each device */

struct search {
	struct node *node;
	const struct shown *top;
	json_t *files;
};

static enum holding_word is_top(void *search, struct inode_id id)
{
	const struct search *s = search;
	struct inode_id part;

	for (uint32_t k = 0; holding_part(node_view(s->node), s->top->id, k, &part); k++)
		if (inode_equal(id, part))
			return HOLDING_YES;
	return HOLDING_SILENT;
}

/* Append a file to the list.  Returns false if it has no path. */
static bool add_file(struct search *s, const struct node_member *m, struct inode_id file)
{
	char path[PATH_MAX];

	if (view_path(node_view(s->node), file, path, sizeof(path)))
		return false;
	json_t *o = json_pack("{s:o, s:b}", "device", tell_text(m->name), "self", m->self);

	if (m->is_full)
		field_set_flag(o, "full", true);
	tell_put(o, "path", path + (path[0] == '/'));
	(void)json_array_append_new(s->files, o);
	return true;
}

static void add_directory(struct search *s, const struct node_member *m)
{
	const struct holding_rule rule = {.of = is_top, .arg = s};
	struct inode_id files[EXAMINED_MAX];
	const uint32_t count = node_missed(s->node, &m->device, files, EXAMINED_MAX);

	for (uint32_t k = 0, listed = 0; k < count && listed < UNAVAILABLE_LISTED; k++)
		if (holding_is_under(node_view(s->node), files[k], &rule))
			listed += add_file(s, m, files[k]);
}

json_t *unavailable_json(struct host *h, const struct shown *top)
{
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	struct search s = {.top = top, .files = json_array()};

	if (!members)
		return s.files;
	host_lock(h);
	s.node = host_node(h);
	const uint32_t count = node_members(s.node, members, MEMBERS_MAX);

	for (const struct node_member *m = members; m < members + count; m++) {
		if (top->type == TYPE_DIR)
			add_directory(&s, m);
		else if (top->type == TYPE_FILE && node_misses(s.node, top->file, &m->device))
			(void)add_file(&s, m, top->file);
	}
	host_unlock(h);
	free(members);
	return s.files;
}
