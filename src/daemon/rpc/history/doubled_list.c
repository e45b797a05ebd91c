// SPDX-License-Identifier: MIT
/* doubled_list.c - note and list the entries that an adoption has added under a second name */
#include "daemon/rpc/history/doubled_list.h"
#include "base/cleanup.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "replica/tree/query/doubled.h"

/* Append a pair of a request, unless it is not in the shared tree or does not fit. */
static void add_pair(struct view *v, const json_t *paths, struct wr *value)
{
	auto_free char *path_bytes = NULL;
	auto_free char *copy_bytes = NULL;
	const char *path = method_path_of(paths, "path", &path_bytes);
	const char *copy = method_path_of(paths, "copy", &copy_bytes);
	const size_t len = value->len;
	struct shown first, second;

	if (!path || !copy || tell_walk(v, path, &first) || tell_walk(v, copy, &second))
		return;
	if (!first.name_len || !second.name_len || !inode_equal(first.at, second.at))
		return;
	doubled_encode(value, &(struct doubled_pair){.dir = first.at,
						     .name = {first.name, first.name_len},
						     .copy = {second.name, second.name_len}});
	if (value->len > XATTR_VALUE_MAX_BYTES)
		value->len = len;
}

enum exits doubled_list_note(struct asked *a)
{
	const json_t *pairs = json_object_get(a->parameters, "pairs");
	char key[sizeof(DOUBLED_KEY_PREFIX) + 2 * sizeof(struct device_id)] = DOUBLED_KEY_PREFIX;
	struct host *h = a->folder->host;
	auto_wr value = {0};

	if (!json_is_array(pairs))
		return method_lacks(a, "pairs");
	ids_hex(BYTES_OF(a->d->device.pub.b), key + strlen(key));
	host_lock(h);
	enum err e = doubled_load(node_view(host_node(h)), key, &value);
	const size_t old_len = value.len;

	for (size_t i = 0; i < json_array_size(pairs); i++)
		add_pair(node_view(host_node(h)), json_array_get(pairs, i), &value);
	host_unlock(h);
	if (e == ERR_NODATA)
		e = value.bad ? fail(ERR_NOMEM) : ERR_OK;
	if (!e && value.len > old_len)
		e = host_step(h, &(struct event){.kind = EV_XATTR,
						 .by_daemon = true,
						 .xattr = {.inode = INODE_ROOT,
							   .key = bytes_text(key),
							   .value = wr_view(&value)}});
	if (e)
		return folders_failed(&a->say, exits_of(e),
				      "cannot note the doubled files of \"%s\": %s", a->name,
				      err_text(e));
	return EXIT_DONE;
}

static void put_path(json_t *o, const char *key, const char *dir, struct bytes name)
{
	auto_free char *path = NULL;

	if (asprintf(&path, "%s/%.*s", dir, (int)name.len, (const char *)name.at) < 0)
		path = NULL; /* asprintf() leaves it undefined. */
	else
		tell_put(o, key, path + strspn(path, "/"));
}

json_t *doubled_list_json(struct host *h)
{
	json_auto_t *list = json_array();
	char dir[PATHS_ENTRY_MAX];
	struct doubled_pair pair;
	auto_wr pairs = {0};

	hosthistory_lock(h);
	struct view *v = node_view(host_node(h));

	(void)!doubled_load_all(v, &pairs); /* status reports an index that cannot be read */
	for (struct rd r = rd_of(wr_view(&pairs)); doubled_next(&r, &pair);) {
		host_yield(h);
		if (view_path(v, pair.dir, dir, sizeof(dir)))
			continue;
		json_t *item = json_object();

		put_path(item, "path", dir, pair.name);
		put_path(item, "copy", dir, pair.copy);
		(void)json_array_append_new(list, item);
	}
	hosthistory_unlock(h);
	return json_array_size(list) ? json_incref(list) : NULL;
}
