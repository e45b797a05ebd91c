// SPDX-License-Identifier: MIT
/* metrics.c - see metrics.h */
#include "daemon/rpc/watch/metrics.h"
#include "daemon/rpc/health/guard.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/health/unavailable.h"
#include "daemon/rpc/tell.h"
#include "daemon/unopened.h"
#include "os/field.h"
#include "os/warnings.h"

static void add_keeping(struct folder *f, json_t *folder)
{
	const struct shown root = {
		.kind = SHOWN_ROOT, .type = TYPE_DIR, .id = INODE_ROOT, .file = INODE_ROOT};
	struct node_keeping k;

	host_lock(f->host);
	node_keeping(host_node(f->host), &k);
	host_unlock(f->host);
	field_set_number(folder, "keepers", k.keepers);
	field_set_number(folder, "keepers_current", k.current);
	field_set_number(folder, "keepers_complete", k.complete);
	field_set_number(folder, "copies_wanted", k.wanted);
	field_set_number(folder, "pieces_awaited", k.wants);
	field_set_number(folder, "pieces_damaged", k.damaged);
	field_set_number(folder, "files_lacking", k.lacking);
	field_set_number(folder, "working_set_unavailable", k.used_unavailable);
	field_set_number(folder, "working_set_no_space", k.used_no_space);
	field_set_number(folder, "evicted_bytes", k.evicted);
	field_set_number(folder, "scrubbed_ms", (uint64_t)host_scrubbed_ms(f->host));
	field_set_flag(folder, "keeps", k.keeps);
	field_set_flag(folder, "no_room", k.no_room);
	field_set(folder, "unavailable_files", unavailable_json(f->host, &root));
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

		field_set_number(member, "sent_bytes", traffic.sent);
		field_set_number(member, "received_bytes", traffic.received);
		(void)json_array_append(members, member);
	}
	field_set(folder, "other_members", members);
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
	field_set(status, "unopened", unopened_json(d->unopened));
	field_set_number(status, "errors_logged", logged.errors);
	field_set_number(status, "warnings_logged", logged.all - logged.errors);
	return status;
}
