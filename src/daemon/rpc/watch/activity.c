// SPDX-License-Identifier: MIT
/* activity.c - the control method "activity": traffic, downloads and waiting reads, for top */
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "os/clock.h"
#include "replica/parts/keeping/node_downloads.h"

#define DOWNLOADS_LISTED 10

struct sample {
	struct daemon *daemon;
	struct folder *folder;
	struct node_member members[MEMBERS_MAX];
	char path[PATHS_ENTRY_MAX];
};

static void put(json_t *object, const char *key, uint64_t number)
{
	field_set_signed(object, key, (json_int_t)MIN(number, (uint64_t)INT64_MAX));
}

/* Describe a file and its progress.  The path is empty if the file has none. */
static json_t *file_json(struct sample *s, struct inode_id file)
{
	struct host *host = s->folder->host;
	uint64_t local = 0, size = 0;
	json_t *object = json_object();

	host_lock(host);
	if (view_path(node_view(host_node(host)), file, s->path, sizeof(s->path)))
		s->path[0] = 0;
	(void)node_downloads_progress(host_node(host), file, &local, &size);
	host_unlock(host);
	tell_put(object, "path", s->path + (s->path[0] == '/'));
	put(object, "size", size);
	put(object, "local", local);
	return object;
}

static void add_downloads(struct sample *s, json_t *folder)
{
	static const char *const reasons[] = {[DOWNLOAD_FETCH] = "fetch",
					      [DOWNLOAD_PIN] = "pin",
					      [DOWNLOAD_KEEP] = "keep",
					      [DOWNLOAD_INTERNAL] = "internal",
					      [DOWNLOAD_WORKING_SET] = "refresh"};
	struct node_download downloads[DOWNLOADS_LISTED];
	struct host *host = s->folder->host;
	json_t *list = json_array();

	host_lock(host);
	const uint64_t count = node_downloads_list(host_node(host), downloads, DOWNLOADS_LISTED);

	host_unlock(host);
	for (size_t i = 0; i < MIN(count, (uint64_t)DOWNLOADS_LISTED); i++) {
		json_t *file = file_json(s, downloads[i].file);

		tell_put(file, "reason", reasons[downloads[i].reason]);
		(void)json_array_append_new(list, file);
	}
	put(folder, "files_downloading", count);
	field_set(folder, "downloads", list);
}

static void add_reads(struct sample *s, json_t *folder)
{
	struct caller_reads reads;
	json_t *list = json_array();

	folders_waiting_reads(s->daemon, s->folder, &reads);
	const uint64_t now = clock_usec();

	for (const struct caller_read *r = reads.at; r < reads.at + reads.count; r++) {
		json_t *file = file_json(s, r->file);

		tell_put(file, "program", r->who.name);
		put(file, "pid", (uint64_t)r->who.pid);
		put(file, "waited_ms", (now - r->since_usec) / 1000);
		(void)json_array_append_new(list, file);
	}
	put(folder, "reads_waiting", reads.total);
	field_set(folder, "reads", list);
}

static json_t *member_json(const struct sample *s, const struct node_member *m,
			   struct loop_traffic traffic)
{
	struct loop_session session = {0};
	char id[2 * sizeof(m->device.b) + 1];
	json_t *object = json_object();

	(void)loop_session(s->daemon->loop, m->peer, &session);
	ids_hex(BYTES_OF(m->device.b), id);
	tell_put(object, "name", m->name);
	tell_put(object, "device", id);
	tell_put(object, "route",
		 session.path == LINK_RELAYED  ? "relayed"
		 : session.path == LINK_TUNNEL ? "tunnel"
					       : "direct");
	put(object, "round_trip_usec", session.rtt_usec);
	put(object, "sent_bytes", traffic.sent);
	put(object, "received_bytes", traffic.received);
	return object;
}

static void add_members(const struct sample *s, uint32_t count, json_t *folder)
{
	struct loop_traffic total = {0};
	json_t *list = json_array();
	uint64_t members = 0;

	for (const struct node_member *m = s->members; m < s->members + count; m++) {
		if (m->self || m->sheet)
			continue;
		const struct loop_traffic traffic =
			loop_traffic_of(s->daemon->loop, s->folder, &m->device);

		members += m->role != ROLE_NONE;
		total.sent += traffic.sent;
		total.received += traffic.received;
		if (m->connected)
			(void)json_array_append_new(list, member_json(s, m, traffic));
	}
	put(folder, "sent_bytes", total.sent);
	put(folder, "received_bytes", total.received);
	put(folder, "other_members", members);
	field_set(folder, "connected", list);
}

static json_t *folder_json(struct sample *s)
{
	struct host *host = s->folder->host;
	json_t *folder = json_pack("{s:o, s:b}", "name", tell_text(s->folder->name), "paused",
				   host_policy(host).paused);
	struct node_counts counts;

	host_lock(host);
	node_counts(host_node(host), &counts);
	const uint32_t count = node_members(host_node(host), s->members, MEMBERS_MAX);

	host_unlock(host);
	field_set_flag(folder, "disk_full", host_health(host).disk_full);
	put(folder, "files_unsealed", counts.works);
	put(folder, "bytes_unsealed", counts.bytes_unsealed);
	add_members(s, count, folder);
	add_downloads(s, folder);
	add_reads(s, folder);
	return folder;
}

/* Take a sample.  Its cost does not depend on the number of files or conflicts. */
static enum exits on_activity(struct asked *a)
{
	struct sample *s = malloc(sizeof(*s));
	char name[MEMBER_NAME_MAX + 1];

	if (!s)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	const uint64_t now = clock_usec();
	json_t *folders = json_array();

	s->daemon = a->d;
	for (uint32_t i = 0; (s->folder = loop_at(a->d->loop, i)); i++) {
		(void)json_array_append_new(folders, folder_json(s));
		loop_put(a->d->loop, s->folder);
	}
	free(s);
	loop_device_name(a->d->loop, name);
	a->result = json_pack("{s:o, s:I, s:o}", "name", tell_text(name), "clock_usec",
			      (json_int_t)now, "folders", folders);
	return EXIT_DONE;
}

const struct method activity_methods[] = {
	{"activity", AT_ONCE, on_activity, KEEPS_DATA},
	{0},
};
