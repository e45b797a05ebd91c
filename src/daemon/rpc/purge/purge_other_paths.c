// SPDX-License-Identifier: MIT
/* purge_other_paths.c - see purge_other_paths.h.  The history lists names place by place. */
#include "daemon/rpc/purge/purge_other_paths.h"
#include "daemon/rpc/last_path.h"
#include "daemon/rpc/tell.h"
#include "os/field.h"
#include "replica/tree/history/history_purge.h"

#define YIELD_ROWS 256
#define LISTED_MAX 30

struct place_state {
	struct history_name first; /* of the files that were at this place */
	bool has_purged; /* the plan erases this name of one of them */
	bool has_left; /* another one is deleted, and stays in the history */
};

static bool is_same_place(const struct history_name *a, const struct history_name *b)
{
	return inode_equal(a->parent, b->parent) &&
	       bytes_equal((struct bytes){a->name, a->name_len},
			   (struct bytes){b->name, b->name_len});
}

/* Return true for the first name that shows that its place must be reported. */
static bool note_name(struct view *v, struct place_state *place, const struct history_name *name,
		      struct bytes list, struct bytes earlier)
{
	if (!is_same_place(&place->first, name))
		*place = (struct place_state){.first = *name};
	if (name->type != TYPE_FILE || (place->has_purged && place->has_left))
		return false;
	if (history_purge_has_name(v, list, name))
		place->has_purged = true;
	else if (!history_purge_has_name(v, earlier, name) && !view_is_shown(v, name->inode))
		place->has_left = true;
	return place->has_purged && place->has_left;
}

/* Call it under the folder lock, which it may yield. */
static void add_path(struct host *h, const struct history_name *name, json_t *paths)
{
	char path[PATHS_ENTRY_MAX + NAME_BYTES_MAX + 1];

	if (!last_path_find(h, name->parent, path))
		return; /* no command can name it */
	const size_t len = strlen(path);
	json_t *entry = json_object();

	(void)snprintf(path + len, sizeof(path) - len, "/%.*s", (int)name->name_len,
		       (const char *)name->name);
	tell_put(entry, "path", path + strspn(path, "/"));
	(void)json_array_append_new(paths, entry);
}

void purge_other_paths_add(struct host *h, struct bytes list, struct bytes earlier, json_t *plan)
{
	struct walk names = history_purge_names(NULL);
	struct place_state place = {0};
	struct history_name name;
	json_t *paths = json_array();
	bool has_more = false;

	host_lock(h);
	for (uint32_t rows = 1;
	     list.len && !has_more && history_names_next(node_view(host_node(h)), &names, &name);
	     rows++) {
		if (note_name(node_view(host_node(h)), &place, &name, list, earlier)) {
			has_more = json_array_size(paths) == LISTED_MAX;
			if (!has_more)
				add_path(h, &name, paths);
		}
		if (rows % YIELD_ROWS == 0)
			host_yield(h);
		names.ended = 0; /* it may be about another view */
	}
	host_unlock(h);
	field_set(plan, "other_paths", paths);
	field_set_flag(plan, "other_paths_more", has_more);
}
