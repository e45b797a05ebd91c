// SPDX-License-Identifier: MIT
/* metrics.c - see metrics.h */
#include "daemon/rpc/watch/metrics.h"
#include "daemon/rpc/health/guard.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/health/unavailable.h"
#include "daemon/rpc/tell.h"
#include "daemon/unopened.h"
#include "os/warnings.h"

static void put(json_t *object, const char *key, uint64_t number)
{
	(void)json_object_set_new(object, key, json_integer((json_int_t)number));
}

static void add_keeping(struct folder *f, json_t *folder)
{
	const struct shown root = {
		.kind = SHOWN_ROOT, .type = TYPE_DIR, .id = INODE_ROOT, .file = INODE_ROOT};
	struct node_keeping k;

	host_lock(f->host);
	node_keeping(host_node(f->host), &k);
	host_unlock(f->host);
	put(folder, "keepers", k.keepers);
	put(folder, "keepers_current", k.current);
	put(folder, "keepers_complete", k.complete);
	put(folder, "copies_wanted", k.wanted);
	put(folder, "pieces_awaited", k.wants);
	put(folder, "pieces_damaged", k.damaged);
	put(folder, "files_lacking", k.lacking);
	put(folder, "working_set_unavailable", k.used_unavailable);
	put(folder, "working_set_no_space", k.used_no_space);
	put(folder, "evicted_bytes", k.evicted);
	put(folder, "scrubbed_ms", (uint64_t)host_scrubbed_ms(f->host));
	(void)json_object_set_new(folder, "keeps", json_boolean(k.keeps));
	(void)json_object_set_new(folder, "no_room", json_boolean(k.no_room));
	(void)json_object_set_new(folder, "unavailable_files", unavailable_json(f->host, &root));
}

/* Give a folder its other current members, with their traffic over all sessions. */
static void add_members(struct daemon *d, struct folder *f, const json_t *peers, json_t *folder)
{
	json_t *members = json_array(), *member;
	size_t i;

	json_array_foreach(peers, i, member)
	{
		const char *name, *id, *role;
		struct device_id device;
		int self, sheet;

		if (json_unpack(member, "{s:s, s:s, s:s, s:b, s:b}", "folder", &name, "device", &id,
				"role", &role, "self", &self, "sheet", &sheet) ||
		    strcmp(name, f->name) != 0 || self || sheet ||
		    strcmp(role, role_text(ROLE_NONE)) == 0 ||
		    !ids_unhex(id, device.b, sizeof(device.b)))
			continue;
		const struct loop_traffic traffic = loop_traffic_of(d->loop, f, &device);

		put(member, "sent_bytes", traffic.sent);
		put(member, "received_bytes", traffic.received);
		(void)json_array_append(members, member);
	}
	(void)json_object_set_new(folder, "other_members", members);
}

json_t *metrics_json(struct daemon *d)
{
	const struct warnings_count logged = warnings_count();
	json_t *status = tell_status(d), *peers = tell_peers(d), *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		const char *name = json_string_value(json_object_get(folder, "name"));
		struct folder *f = name ? loop_get(d->loop, name) : NULL;

		if (!f)
			continue;
		health_add(d, f, folder);
		guard_add_status(f, folder);
		add_keeping(f, folder);
		add_members(d, f, json_object_get(peers, "peers"), folder);
		loop_put(d->loop, f);
	}
	json_decref(peers);
	(void)json_object_set_new(status, "unopened", unopened_json(d->unopened));
	put(status, "errors_logged", logged.errors);
	put(status, "warnings_logged", logged.all - logged.errors);
	return status;
}
