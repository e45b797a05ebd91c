// SPDX-License-Identifier: MIT
/*
 * purge_shares.c - see purge_shares.h
 *
 * A purge follows a file that was moved, as into the trash.  For the guest, such a move may have
 * been a removal, so his copy stays under the former path.
 */
#include "daemon/rpc/purge/purge_shares.h"
#include "base/cleanup.h"
#include "daemon/rpc/guest_list.h"
#include "daemon/rpc/last_path.h"
#include "daemon/rpc/tell.h"
#include "os/field.h"
#include "replica/tree/history/history_purge.h"

constexpr uint32_t YIELD_ROWS = 256;
constexpr size_t FORMER_MAX = 30; /* The shared directory stands for more paths than these. */

/* Return the rest of a path that is a directory or is below it, or else NULL. */
static const char *rest_of(const char *path, const char *dir)
{
	if (dir[0] && !paths_is_within(path, dir))
		return nullptr;
	path += strlen(dir);
	return path + (path[0] == '/');
}

static void add_former(json_t *share, const char *path)
{
	json_t *former = json_object_get(share, "former"), *entry = json_object();
	const json_t *last = json_array_get(former, json_array_size(former) - 1);

	tell_put(entry, "path", json_array_size(former) < FORMER_MAX ? path : "");
	if (json_equal(entry, last))
		json_decref(entry);
	else
		(void)json_array_append_new(former, entry);
}

static void add_to_shares(json_t *shares, const char *path)
{
	for (size_t i = 0; i < json_array_size(shares); i++) {
		json_t *share = json_array_get(shares, i);
		auto_free char *bytes = nullptr;
		const char *dir = method_path_of(share, "path", &bytes);
		const char *rest = dir ? rest_of(path, dir) : nullptr;

		if (rest)
			add_former(share, rest);
	}
}

/* Return true for a purged name under which a guest may have had an entry that has moved on. */
static bool is_former_name(struct view *v, struct bytes list, const struct history_name *name)
{
	const struct bytes text = {name->name, name->name_len};

	if (!name->moved || bytes_prefix(text, bytes_text(NAME_UNNAMED_PREFIX)))
		return false;
	return history_purge_has_name(v, list, name);
}

static void find_former_paths(struct host *h, const char *purged, struct bytes list, json_t *shares)
{
	char path[PATHS_ENTRY_MAX + NAME_BYTES_MAX + 1];
	struct walk names = history_purge_names(nullptr);
	struct history_name name;

	host_lock(h);
	for (uint32_t rows = 1; history_names_next(node_view(host_node(h)), &names, &name);
	     rows++) {
		if (is_former_name(node_view(host_node(h)), list, &name) &&
		    last_path_find(h, name.parent, path)) {
			const size_t len = strlen(path);

			(void)snprintf(path + len, sizeof(path) - len, "/%.*s", (int)name.name_len,
				       (const char *)name.name);
			if (!rest_of(path + strspn(path, "/"), purged))
				add_to_shares(shares, path + strspn(path, "/"));
		}
		if (rows % YIELD_ROWS == 0)
			host_yield(h);
		names.ended = 0; /* It may be about another view. */
	}
	host_unlock(h);
}

/* Add the purged path as the guest sees it.  Returns false if the share is not concerned. */
static bool place_share(json_t *share, const char *purged)
{
	auto_free char *bytes = nullptr;
	const char *dir = method_path_of(share, "path", &bytes);

	if (!dir) /* The directory is removed, so any path may have been in it. */
		return true;
	const char *inside = rest_of(dir, purged) ? "" : rest_of(purged, dir);

	if (inside)
		tell_put(share, "inside", inside);
	return inside || json_array_size(json_object_get(share, "former"));
}

json_t *purge_shares_list(struct daemon *d, struct folder *f, const char *path, struct bytes list)
{
	json_t *shares = guest_list_all(d);

	for (size_t i = json_array_size(shares); i-- > 0;) {
		if (field_is(json_array_get(shares, i), "folder", f->name))
			field_set(json_array_get(shares, i), "former", json_array());
		else
			(void)json_array_remove(shares, i);
	}
	if (json_array_size(shares) && list.len)
		find_former_paths(f->host, path, list, shares);
	for (size_t i = json_array_size(shares); i-- > 0;)
		if (!place_share(json_array_get(shares, i), path))
			(void)json_array_remove(shares, i);
	return shares;
}
