// SPDX-License-Identifier: MIT
/* status_methods.c - the control methods that report the state of the folders */
#include "base/hash.h"
#include "daemon/rpc/contents/resident.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/purge/purge_status.h"
#include "daemon/rpc/tell.h"
#include "daemon/rpc/watch/folder_facts.h"
#include "folder/jobs/hostcensus.h"
#include "net/dial_log.h"
#include "os/warnings.h"
#include <peerfs_version.h>

/* Return a number that changes with a folder's files, copies, sessions, mount or health.  Timers
 * and reads of local files leave it alone.  members is space for MEMBERS_MAX of them. */
static uint64_t stamp_folder(struct daemon *d, struct folder *f, struct node_member *members)
{
	const struct host_health health = host_health(f->host);
	const uint64_t conditions[] = {f->opened_usec,
				       hostcensus_stamp(f->host),
				       folders_connection(d, f),
				       host_policy(f->host).paused,
				       health.stop,
				       health.index_error,
				       health.seal_error,
				       health.disk_full};

	host_lock(f->host);
	const uint32_t count = node_members(host_node(f->host), members, MEMBERS_MAX);
	uint64_t stamp = hash_xxh(BYTES_OF(conditions), files_journal_end(host_files(f->host)));

	host_unlock(f->host);
	for (const struct node_member *m = members; m < members + count; m++) {
		const bool states[] = {m->connected, m->is_silent, m->is_distrusted};

		stamp = hash_xxh(BYTES_OF(states), stamp);
	}
	return stamp;
}

static enum exits answer_stamps(struct asked *a)
{
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	struct folder *f;

	if (!members)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	json_t *stamps = json_object();

	for (uint32_t i = 0; (f = loop_at(a->d->loop, i)); i++) {
		field_set_number(stamps, f->name, stamp_folder(a->d, f, members) & INT64_MAX);
		loop_put(a->d->loop, f);
	}
	free(members);
	a->result = json_pack("{s:o}", "stamps", stamps);
	return EXIT_DONE;
}

static enum exits answer_mounts(struct asked *a)
{
	json_t *list = json_array();
	struct folders_where where;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(a->d->loop, i)); i++) {
		folders_where_now(a->d, f, &where);
		(void)json_array_append_new(list,
					    json_pack("{s:o, s:o}", "name", tell_text(f->name),
						      "mount", tell_text(where.dir)));
		loop_put(a->d->loop, f);
	}
	a->result = json_pack("{s:o}", "folders", list);
	return EXIT_DONE;
}

static enum exits on_status(struct asked *a)
{
	const enum facts_depth depth = field_flag(a->parameters, "cached")  ? FACTS_CACHED
				       : field_flag(a->parameters, "quick") ? FACTS_QUICK
				       : field_flag(a->parameters, "polls") ? FACTS_POLLED
									    : FACTS_FRESH;

	if (field_flag(a->parameters, "only_version")) {
		a->result = json_pack("{s:s}", "version", PEERFS_VERSION);
		return EXIT_DONE;
	}
	if (field_flag(a->parameters, "only_stamps"))
		return answer_stamps(a);
	if (field_flag(a->parameters, "only_mounts"))
		return answer_mounts(a);
	if (a->folder)
		return resident_status(a);
	a->result = folder_facts_gather(a->d, depth, !field_flag(a->parameters, "hides_space"));
	return EXIT_DONE;
}

/* Returns ERR_AGAIN if a member may be about to connect. */
static enum err check_dials(void *folder)
{
	const struct folder *f = folder;

	return dial_log_is_first_round(host_link(f->host), f->no) ? ERR_AGAIN : ERR_OK;
}

static enum exits on_folder(struct asked *a)
{
	/* This comes first, so that a dial that succeeds meanwhile shows as a session. */
	const bool is_dialling = field_flag(a->parameters, "dials") &&
				 !host_policy(a->folder->host).paused &&
				 loop_call(a->d->loop, check_dials, a->folder) == ERR_AGAIN;

	a->result = tell_folder(a->d, a->name);
	if (is_dialling &&
	    field_number(a->result, "connected") + 1 < field_number(a->result, "members"))
		field_set_flag(a->result, "connecting", true);
	field_set(a->result, "purge", purge_status_json(a->folder->host));
	return a->result ? EXIT_DONE : folders_none(a->d, a->name, &a->say);
}

static enum exits on_peers(struct asked *a)
{
	a->result = tell_peers(a->d);
	json_t *peers = json_object_get(a->result, "peers");

	for (size_t i = json_array_size(peers); a->name && i-- > 0;)
		if (!field_is(json_array_get(peers, i), "folder", a->name))
			(void)json_array_remove(peers, i);
	return EXIT_DONE;
}

static bool is_other_device(const json_t *member)
{
	if (field_flag(member, "self"))
		return false;
	if (field_flag(member, "sheet")) /* It is a recovery key. */
		return false;
	return !field_is(member, "role", role_text(ROLE_NONE));
}

/* Give a folder its other current members, with their traffic over all sessions. */
static void add_members(struct daemon *d, struct folder *f, const json_t *peers, json_t *folder)
{
	json_t *members = json_array(), *member;
	size_t i;

	json_array_foreach(peers, i, member)
	{
		struct device_id device;

		if (!field_is(member, "folder", f->name) || !is_other_device(member))
			continue;
		if (!ids_unhex(field_text(member, "device"), device.b, sizeof(device.b)))
			continue;
		const struct loop_traffic traffic = loop_traffic_of(d->loop, f, &device);

		field_set_number(member, "sent_bytes", traffic.sent);
		field_set_number(member, "received_bytes", traffic.received);
		(void)json_array_append(members, member);
	}
	field_set(folder, "other_members", members);
}

static enum exits on_metrics(struct asked *a)
{
	const struct warnings_count logged = warnings_count();
	const enum facts_depth depth =
		field_flag(a->parameters, "fresh") ? FACTS_FRESH : FACTS_CACHED;
	json_auto_t *peers = tell_peers(a->d);
	json_t *folder;
	size_t i;

	a->result = folder_facts_gather(a->d, depth, false);
	json_array_foreach(json_object_get(a->result, "folders"), i, folder)
	{
		struct folder *f = loop_get(a->d->loop, field_text(folder, "name"));

		if (!f)
			continue;
		add_members(a->d, f, json_object_get(peers, "peers"), folder);
		loop_put(a->d->loop, f);
	}
	field_set_number(a->result, "errors_logged", logged.errors);
	field_set_number(a->result, "warnings_logged", logged.all - logged.errors);
	return EXIT_DONE;
}

const struct method status_methods[] = {
	{"status", BY_PATH | OR_ALL | AT_ONCE, on_status, KEEPS_DATA},
	{"folder", BY_NAME | AT_ONCE, on_folder, KEEPS_DATA},
	{"peers", BY_NAME | OR_ALL | NAMES_SKIPPED | AT_ONCE, on_peers, KEEPS_DATA},
	{"metrics", AT_ONCE, on_metrics, KEEPS_DATA},
	{0},
};
