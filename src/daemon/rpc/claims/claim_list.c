// SPDX-License-Identifier: MIT
/* claim_list.c - see claim_list.h */
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/tell.h"
#include "os/field.h"

static void put_name(json_t *o, const char *key, struct node *n, const struct device_id *d)
{
	char name[MEMBER_NAME_MAX + 1];

	node_display_name(n, d, name);
	tell_put(o, key, name);
}

json_t *claim_list_describe(struct node *n, const struct claims *list, const struct claim *c)
{
	char moved[PATHS_ENTRY_MAX] = "", device[2 * sizeof(c->device.b) + 1];

	if (!c)
		return NULL;
	/* Show the path that the user named, unless the file has left it with its directory. */
	const bool is_moved =
		!c->is_command && !inode_equal(c->dir, INODE_ROOT) &&
		tell_walk(node_view(n), c->path, &(struct shown){0}) &&
		!view_path(node_view(n), c->dir, moved, sizeof(moved) - NAME_BYTES_MAX - 1);
	const struct claim *rival = c->is_held && !c->is_forced ? claims_rival(n, list, c) : NULL;

	(void)snprintf(strchr(moved, 0), NAME_BYTES_MAX + 2, "/%s",
		       (const char *)claims_place(c).name.at);
	ids_hex(BYTES_OF(c->device.b), device);
	json_t *o = json_pack("{s:s, s:I, s:b, s:b, s:b, s:b}", "device", device, "since_ms",
			      (json_int_t)c->since_ms, "mine", c->is_mine, "command", c->is_command,
			      "pending", !c->is_held, "contested", rival && rival->is_held);

	tell_put(o, "path", is_moved ? moved + 1 : c->path);
	if (c->is_lock)
		field_set_flag(o, "lock", true);
	put_name(o, "name", n, &c->device);
	if (rival && rival->is_held)
		put_name(o, "contested_by", n, &rival->device);
	if (c->is_forced)
		put_name(o, "forced_by", n, &c->forced_by);
	return o;
}

json_t *claim_list_at(struct host *h, struct inode_id dir, struct bytes name)
{
	auto_claims list = {0};
	json_t *o = NULL;

	host_lock(h);
	struct node *n = host_node(h);

	if (!claims_load(n, &list))
		o = claim_list_describe(n, &list, claims_find(n, &list, (struct place){dir, name}));
	host_unlock(h);
	return o;
}

json_t *claim_list_folder(struct daemon *d, struct folder *f)
{
	json_t *all = json_array();
	struct folders_where where;
	auto_claims list = {0};

	host_lock(f->host);
	struct node *n = host_node(f->host);

	(void)!claims_load(n, &list); /* status reports an index that cannot be read */
	for (uint32_t i = 0; i < list.count; i++) {
		const struct claim *c = &list.at[i];

		if (claims_counts(n, c) || (c->is_mine && c->is_forced))
			(void)json_array_append_new(all, claim_list_describe(n, &list, c));
		host_yield(f->host); /* Each claim is compared with all others. */
	}
	host_unlock(f->host);
	for (size_t i = 0; i < json_array_size(all); i++) {
		if (i == 0)
			folders_where(d, f, &where);
		tell_put(json_array_get(all, i), "folder", f->name);
		tell_put(json_array_get(all, i), "mount",
			 where.dir[0] ? where.dir : where.remembered);
	}
	return all;
}

json_t *claim_list_all(struct daemon *d, const char *folder)
{
	json_t *all = json_array();
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		json_auto_t *some =
			!folder || strcmp(folder, f->name) == 0 ? claim_list_folder(d, f) : NULL;

		(void)json_array_extend(all, some);
		loop_put(d->loop, f);
	}
	return all;
}
