// SPDX-License-Identifier: MIT
/* doubled_list.c - note and list the entries that an adoption has added under a second name */
#include "daemon/rpc/history/doubled_list.h"
#include "base/cleanup.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "replica/tree/query/doubled.h"
#include "replica/tree/query/gitdir.h"

#define CONFLICTS_LISTED 1000 /* the method "conflicts" lists all */

/* ---- noting ---- */

struct pair {
	const json_t *paths; /* from the request */
	struct shown first, copy;
	struct record pin;
};

/* Look up both entries.  Returns false if they are not in one directory of the shared tree. */
static bool find_pair(struct view *v, struct pair *p)
{
	auto_free char *path_bytes = NULL;
	auto_free char *copy_bytes = NULL;
	const char *path = method_path_of(p->paths, "path", &path_bytes);
	const char *copy = method_path_of(p->paths, "copy", &copy_bytes);

	if (!path || !copy || tell_walk(v, path, &p->first) || tell_walk(v, copy, &p->copy))
		return false;
	return p->first.name_len && p->copy.name_len && inode_equal(p->first.at, p->copy.at);
}

/* Write the record that makes a pair a conflict.  Returns ERR_NOENT if it cannot be one. */
static enum err prepare_pin(void *pair, struct node *n)
{
	struct view *v = node_view(n);
	struct pair *p = pair;
	struct gitdir_place git;
	struct shown rival;

	if (!find_pair(v, p) || !doubled_find_rival(v, &p->copy, &rival))
		return ERR_NOENT;
	if (!inode_equal(rival.id, p->first.id)) /* The name was shortened. */
		return ERR_NOENT;
	if (gitdir_locate(v, p->copy.at, &git)) /* There a pin asks for a repair. */
		return ERR_NOENT;
	p->pin = (struct record){.kind = REC_LINK, .inode = p->copy.id};
	p->pin.link.name = p->copy.n;
	p->pin.link.pinned = p->pin.link.has_place = p->pin.link.has_prev = true;
	p->pin.link.place = (struct place){p->copy.at, {p->copy.name, p->copy.name_len}};
	p->pin.link.prev = p->pin.link.place;
	return ERR_OK;
}

/* Append a pair to an attribute, unless it is there already or does not fit. */
static void append_pair(struct view *v, struct pair *p, struct wr *value)
{
	const size_t len = value->len;

	if (!find_pair(v, p))
		return;
	doubled_encode(value, &(struct doubled_pair){.dir = p->first.at,
						     .name = {p->first.name, p->first.name_len},
						     .copy = {p->copy.name, p->copy.name_len}});
	if (value->bad)
		return;
	if (value->len > XATTR_VALUE_MAX_BYTES ||
	    memmem(value->at, len, value->at + len, value->len - len))
		value->len = len;
}

/* Add a pair to this device's attribute. */
static enum err note_pair(struct asked *a, struct pair *p)
{
	char key[sizeof(DOUBLED_KEY_PREFIX) + 2 * sizeof(struct device_id)] = DOUBLED_KEY_PREFIX;
	struct host *h = a->folder->host;
	auto_wr value = {0};

	ids_hex(BYTES_OF(a->d->device.pub.b), key + strlen(key));
	host_lock(h);
	const enum err e = doubled_load(node_view(host_node(h)), key, &value);
	const size_t old_len = value.len;

	append_pair(node_view(host_node(h)), p, &value);
	host_unlock(h);
	if (e && e != ERR_NODATA)
		return e;
	if (value.bad)
		return fail(ERR_NOMEM);
	if (value.len == old_len)
		return ERR_OK;
	return host_step(h, &(struct event){.kind = EV_XATTR,
					    .by_daemon = true,
					    .xattr = {.inode = INODE_ROOT,
						      .key = bytes_text(key),
						      .value = wr_view(&value)}});
}

enum exits doubled_list_note(struct asked *a)
{
	const json_t *pairs = json_object_get(a->parameters, "pairs");
	uint64_t conflicts = 0;

	if (!json_is_array(pairs))
		return method_lacks(a, "pairs");
	for (size_t i = 0; i < json_array_size(pairs); i++) {
		struct pair p = {.paths = json_array_get(pairs, i)};
		struct event pin = {.kind = EV_REDO, .by_daemon = true, .record = &p.pin};
		enum err e = host_step_if(a->folder->host, &pin, prepare_pin, &p);

		conflicts += !e;
		if (e == ERR_NOENT)
			e = note_pair(a, &p);
		if (e)
			return folders_failed(&a->say, exits_of(e),
					      "cannot note the doubled files of \"%s\": %s",
					      a->name, err_text(e));
	}
	a->result = json_pack("{s:I}", "conflicts", (json_int_t)conflicts);
	return EXIT_DONE;
}

/* ---- listing ---- */

static void put_path(json_t *o, const char *key, const char *dir, struct bytes name)
{
	auto_free char *path = NULL;

	if (asprintf(&path, "%s/%.*s", dir, (int)name.len, (const char *)name.at) < 0)
		path = NULL; /* asprintf() leaves it undefined. */
	else
		tell_put(o, key, path + strspn(path, "/"));
}

/* Return the item that was added, or NULL. */
static json_t *add_item(json_t *list, struct view *v, const struct doubled_pair *pair)
{
	char dir[PATHS_ENTRY_MAX];

	if (view_path(v, pair->dir, dir, sizeof(dir)))
		return NULL;
	json_t *item = json_object();

	put_path(item, "path", dir, pair->name);
	put_path(item, "copy", dir, pair->copy);
	return json_array_append_new(list, item) ? NULL : item;
}

static bool add_conflict(void *list, struct node *n, const struct conflict *c)
{
	struct shown rival;

	if (!doubled_is_conflict(node_view(n), &c->s, &rival))
		return true;
	const struct doubled_pair pair = {
		c->s.at, {rival.name, rival.name_len}, {c->s.name, c->s.name_len}};

	field_set_flag(add_item(list, node_view(n), &pair), "conflict", true);
	return json_array_size(list) < CONFLICTS_LISTED;
}

json_t *doubled_list_json(struct host *h)
{
	json_auto_t *list = json_array();
	struct doubled_pair pair;
	auto_wr pairs = {0};

	/* "status" reports an index that cannot be read. */
	(void)!host_conflicts(h, add_conflict, list);
	hosthistory_lock(h);
	(void)!doubled_load_all(node_view(host_node(h)), &pairs);
	for (struct rd r = rd_of(wr_view(&pairs)); doubled_next(&r, &pair);) {
		host_yield(h);
		(void)add_item(list, node_view(host_node(h)), &pair);
	}
	hosthistory_unlock(h);
	return json_array_size(list) ? json_incref(list) : NULL;
}
