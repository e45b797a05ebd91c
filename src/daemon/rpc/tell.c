// SPDX-License-Identifier: MIT
/*
 * tell.c - from the state of nodes to JSON
 *
 * Everything is copied out under a node's lock first and made into JSON after, so that a question
 * holds nobody up.  The names of fields are an interface: peerfs-json(5) lists them.
 */
#include "daemon/rpc/tell.h"
#include "base/duration.h"
#include "base/map.h"
#include "daemon/port.h"
#include "daemon/port_mapping.h"
#include "daemon/rpc/checkpoint_status.h"
#include "daemon/rpc/conflict_count.h"
#include "daemon/rpc/dht_status.h"
#include "daemon/rpc/owner_status.h"
#include "daemon/rpc/paper_state.h"
#include "daemon/rpc/people_status.h"
#include "daemon/rpc/rule_status.h"
#include "daemon/run_watch.h"
#include "daemon/unopened.h"
#include "net/dial_log.h"
#include "os/clock.h"
#include "os/confine.h"
#include "os/field.h"
#include "os/nets.h"
#include "replica/parts/accept/node_guard.h"
#include "replica/parts/query/node_progress.h"
#include "replica/parts/time/node_clock.h"
#include "replica/plans/past_path.h"
#include "replica/rescue/salvage.h"
#include "replica/tree/query/doubled.h"
#include <peerfs_version.h>
#include <stdlib.h>
#include <unistd.h>

#define SAVED_SEARCH_BYTES (256u << 10) /* of the latest bundles of a quarantined log */
#define ASIDE_MAX 256 /* incarnations told */
#define FORKS_MAX 64

static json_t *hex(const uint8_t *at, size_t len)
{
	char text[2 * HASH_LEN + 1];

	ids_hex((struct bytes){at, MIN(len, (size_t)HASH_LEN)}, text);
	return json_string(text);
}

json_t *tell_text(const char *s)
{
	json_t *j = json_string(s);
	size_t len = strlen(s);

	if (j)
		return j;
	char *safe = malloc(len * 3 + 1), *to = safe;

	if (!safe)
		return NULL;
	for (size_t i = 0; i < len; i++) {
		if ((unsigned char)s[i] < 0x80) {
			*to++ = s[i];
			continue;
		}
		memcpy(to, "\xef\xbf\xbd", 3);
		to += 3;
	}
	*to = 0;
	j = json_string(safe);
	free(safe);
	return j;
}

void tell_put(json_t *o, const char *key, const char *s)
{
	json_t *plain = json_string(s);
	char *digits = plain ? NULL : malloc(2 * strlen(s) + 1);
	char key_hex[32];

	field_set(o, key, plain ? plain : tell_text(s));
	if (!digits)
		return;
	ids_hex(bytes_text(s), digits);
	(void)snprintf(key_hex, sizeof(key_hex), "%s_hex", key);
	field_set_text(o, key_hex, digits);
	free(digits);
}

static json_t *number(uint64_t n)
{
	return json_integer((json_int_t)n);
}

/* ---- folders ---- */

struct picture { /* of a folder, copied under its lock */
	struct node_counts counts;
	uint32_t members_count;
	struct node_member members[MEMBERS_MAX];
	uint32_t aside_count;
	struct node_aside aside[ASIDE_MAX];
	uint32_t forks_count;
	struct node_fork forks[FORKS_MAX];
	enum role role;
	bool member;
};

static struct picture *picture_take(struct daemon *d, struct folder *f)
{
	struct picture *p = calloc(1, sizeof(*p));

	if (!p)
		return NULL;
	host_lock(f->host);
	node_counts(host_node(f->host), &p->counts);
	p->members_count = node_members(host_node(f->host), p->members, MEMBERS_MAX);
	p->aside_count = node_aside(host_node(f->host), p->aside, ASIDE_MAX);
	p->forks_count = node_forks(host_node(f->host), p->forks, FORKS_MAX);
	p->role = node_role(host_node(f->host), &d->device.pub);
	p->member = node_is_member(host_node(f->host));
	host_unlock(f->host);
	return p;
}

static void add_counts(json_t *o, const struct node_counts *c)
{
	const struct {
		const char *name;
		uint64_t value;
	} all[] = {
		{"inodes", c->inodes},
		{"files", c->files},
		{"bundles", c->bundles},
		{"bundles_waiting", c->waiting_bundles},
		{"records_held", c->records_held},
		{"removed_remembered", c->removed},
		{"files_unsealed", c->works},
		{"bytes_unsealed", c->bytes_unsealed},
		{"reads_waiting", c->parked_reads},
		{"pieces", c->pieces},
		{"piece_bytes", c->piece_bytes},
	};

	for (size_t i = 0; i < ARRAY_LEN(all); i++)
		field_set_number(o, all[i].name, all[i].value);
}

static void add_space(json_t *o, struct host *h)
{
	struct files_space s;

	if (host_space(h, &s))
		return;
	field_set_number(o, "store_free", s.avail * s.block);
	field_set_number(o, "journal_bytes", s.journal_bytes);
	field_set_number(o, "data_bytes", s.data_bytes);
	field_set_number(o, "pack_bytes", s.pack_bytes);
}

static const char *why_text(enum aside_why why)
{
	switch (why) {
	case ASIDE_BRAKE:
		return "mass change";
	case ASIDE_LIMIT:
		return "not accepted";
	case ASIDE_CAUSES:
		return "follows from others";
	case ASIDE_INCS:
		return "too many incarnations";
	}
	return "";
}

static void add_device(json_t *o, const struct picture *p, const struct device_id *d)
{
	for (uint32_t i = 0; i < p->members_count; i++)
		if (device_equal(&p->members[i].device, d))
			field_set(o, "name", tell_text(p->members[i].name));
	field_set(o, "device", hex(d->b, sizeof(d->b)));
}

/* The logs whose device gave one number to two bundles. */
static json_t *forks_json(const struct picture *p)
{
	json_t *list = json_array();

	for (uint32_t k = 0; k < p->forks_count; k++) {
		json_t *o = json_object();
		add_device(o, p, &p->forks[k].device);
		field_set_number(o, "bundles", p->forks[k].at.seq);
		(void)json_array_append_new(list, o);
	}
	return list;
}

static bool is_decided(const struct node_aside *a)
{
	if (a->why == ASIDE_LIMIT)
		return a->is_rejected;
	return a->why == ASIDE_CAUSES; /* it goes with those */
}

/* Return true if the author of a quarantined log has saved its edits as files. */
static bool is_saved(struct host *h, const struct picture *p, uint64_t inc)
{
	bool saved = false;
	uint64_t bytes = 0;

	host_lock(h);
	for (uint32_t k = (uint32_t)p->counts.set_aside;
	     k-- && !saved && bytes < SAVED_SEARCH_BYTES;) {
		struct bundle *b = NULL;
		struct arrival a;

		if (node_guard_unapplied(host_node(h), k, &a) || a.in.inc != inc ||
		    host_read_bundle(h, a.at, a.len, &b))
			continue;
		bytes += a.len;
		for (uint32_t r = 0; r < b->count && !saved; r++)
			saved = salvage_has_saved(node_view(host_node(h)), &b->records[r]);
		bundle_free(b);
	}
	host_unlock(h);
	return saved;
}

static bool is_own(const struct picture *p, const struct node_aside *a)
{
	for (const struct node_member *m = p->members; m < p->members + p->members_count; m++)
		if (m->self)
			return device_equal(&m->device, &a->device);
	return false;
}

/* Return true if the role of this device lets it decide about a quarantined log. */
static bool role_can_decide(const struct picture *p, const struct node_aside *a)
{
	if (is_own(p, a)) /* Only another device can release an author's changes. */
		return false;
	if (p->role == ROLE_ADMIN)
		return true;
	for (const struct node_member *m = p->members; m < p->members + p->members_count; m++)
		if (device_equal(&m->device, &a->device) && people_status_needs_admin(m))
			return false;
	if (a->why != ASIDE_LIMIT) /* Every device can release what it holds back itself. */
		return true;
	return p->role == ROLE_WRITER;
}

/* The bundles of each device that are held and not applied; open: those that wait for a word. */
static json_t *aside_json(struct host *h, const struct picture *p, bool open)
{
	json_t *list = json_array();

	for (uint32_t k = 0; k < p->aside_count; k++) {
		const struct node_aside *a = &p->aside[k];
		if (open && is_decided(a))
			continue;
		json_t *o = json_object();
		field_set_flag(o, "decided", is_decided(a));
		field_set_flag(o, "cannot_decide", !role_can_decide(p, a));
		field_set_flag(o, "own", is_own(p, a));
		field_set_flag(o, "retired", a->is_retired);
		field_set_flag(o, "saved", a->why == ASIDE_LIMIT && is_saved(h, p, a->inc));
		add_device(o, p, &a->device);
		field_set_text(o, "why", why_text(a->why));
		field_set_number(o, "bundles", a->bundles);
		field_set_number(o, "bytes", a->bytes);
		if (a->why == ASIDE_BRAKE)
			field_set_text(o, "what", brake_text(a->brake));
		if (a->since_ms)
			field_set_signed(o, "since_ms", a->since_ms);
		(void)json_array_append_new(list, o);
	}
	return list;
}

/* They cannot lie about what they pass on, but they can withhold. */
static bool meets_only_helpers(const struct picture *p)
{
	bool any = false;

	for (uint32_t k = 0; k < p->members_count; k++) {
		if (p->members[k].connected && p->members[k].role != ROLE_HELPER)
			return false;
		any |= p->members[k].connected;
	}
	return any && p->role != ROLE_HELPER;
}

json_t *tell_quarantine(struct daemon *d, struct folder *f)
{
	struct picture *p = picture_take(d, f);
	json_t *list = p ? aside_json(f->host, p, true) : NULL;

	free(p);
	return list;
}

/* The members that hold bundles of this device and do not apply them; author: its name there. */
static json_t *aside_by_json(const struct picture *p)
{
	json_t *list = json_array();
	const char *author = "";

	for (uint32_t k = 0; k < p->members_count; k++)
		if (p->members[k].self)
			author = p->members[k].name;
	for (uint32_t k = 0; k < p->members_count; k++) {
		if (!p->members[k].aside)
			continue;
		json_t *o = json_object();
		add_device(o, p, &p->members[k].device);
		field_set_number(o, "bundles", p->members[k].aside);
		field_set(o, "author", tell_text(author));
		(void)json_array_append_new(list, o);
	}
	return list;
}

/* The processes that read too many absent files. */
static json_t *slowed_json(const struct mount_counts *c)
{
	json_t *list = json_array();

	for (const struct caller *who = c->slowed; who < c->slowed + c->slowed_count; who++)
		(void)json_array_append_new(
			list, json_pack("{s:o, s:i, s:o}", "name", tell_text(who->name), "pid",
					(int)who->pid, "files", number(who->files)));
	return list;
}

static json_t *split_addresses(char *text)
{
	json_t *list = json_array();
	char *rest;

	for (const char *at = strtok_r(text, ",", &rest); at; at = strtok_r(NULL, ",", &rest))
		(void)json_array_append_new(list, tell_text(at));
	return list;
}

/* List the members whose key runs on two machines. */
static json_t *duplicates_json(struct daemon *d, const struct folder *f, const struct picture *p)
{
	char addresses[DUPLICATES_TEXT];
	json_t *list = json_array();

	for (const struct node_member *m = p->members; m < p->members + p->members_count; m++) {
		if (m->role == ROLE_NONE || !loop_is_duplicate(d->loop, f, &m->device, addresses))
			continue;
		json_t *o = json_pack("{s:b, s:o}", "self", m->self, "addresses",
				      split_addresses(addresses));

		add_device(o, p, &m->device);
		(void)json_array_append_new(list, o);
	}
	return list;
}

/* List the members whose clocks are off. */
static json_t *clocks_json(struct host *h, const struct picture *p)
{
	json_t *list = json_array();
	struct node_clock_fault fault;

	(void)host_wall_ms(h); /* notice a jump */
	host_lock(h);
	for (const struct node_member *m = p->members; m < p->members + p->members_count; m++) {
		if (!node_clock_fault(host_node(h), &m->device, &fault))
			continue;
		json_t *o = json_pack("{s:b, s:b, s:I, s:b, s:b, s:b}", "self", m->self,
				      "connected", m->connected, "offset_ms",
				      (json_int_t)fault.offset_ms, "unset", fault.unset, "certain",
				      fault.certain, "corrected", fault.corrected);

		add_device(o, p, &m->device);
		(void)json_array_append_new(list, o);
	}
	host_unlock(h);
	return list;
}

static json_t *folder_json(struct daemon *d, struct folder *f)
{
	struct folders_where where;
	struct picture *p = picture_take(d, f);
	json_t *o = json_object();
	uint64_t connected = 0, members = 0, former = 0, behind = 0, traffic = 0;

	for (uint32_t i = 0; p && i < p->members_count; i++) {
		members += p->members[i].role != ROLE_NONE && !p->members[i].sheet;
		former += p->members[i].role == ROLE_NONE && !p->members[i].sheet;
		behind += p->members[i].connected && !p->members[i].heard;
		connected += p->members[i].connected;
		traffic += p->members[i].fetched;
	}
	folders_where(d, f, &where);
	field_set_number(o, "connection", where.connection);
	field_set(o, "name", tell_text(f->name));
	field_set(o, "id", hex(f->id.b, HASH_LEN));
	field_set(o, "mount", tell_text(where.dir));
	field_set(o, "last_mount", tell_text(where.remembered));
	field_set_flag(o, "mount_moved", where.has_moved);
	if (where.is_detached)
		field_set_flag(o, "mount_detached", true);
	field_set_number(o, "nodes", where.counts.nodes);
	field_set_number(o, "ignored_files", where.counts.ignored_files);
	field_set_number(o, "ignored_bytes", where.counts.ignored_bytes);
	if (where.counts.ignore_error[0])
		tell_put(o, "ignore_error", where.counts.ignore_error);
	field_set(o, "slowed", slowed_json(&where.counts));
	field_set_number(o, "opens_waiting", where.counts.paced);
	field_set_flag(o, "inotify", where.counts.events);
	field_set_number(o, "inotify_told", where.counts.events_told);
	field_set_number(o, "inotify_missed", where.counts.events_missed);
	field_set(o, "store", tell_text(f->store));
	if (p) {
		field_set_text(o, "role", role_text(p->role));
		field_set_number(o, "members", members);
		field_set_number(o, "former_members", former);
		field_set_number(o, "connected", connected);
		field_set_flag(o, "freshness_unknown", meets_only_helpers(p));
		field_set_number(o, "behind", behind);
		field_set_number(o, "fetched_bytes", traffic);
		add_counts(o, &p->counts);
		conflict_count_add(f->host, o);
		field_set(o, "set_aside", aside_json(f->host, p, false));
		field_set(o, "set_aside_by", aside_by_json(p));
		field_set(o, "forks", forks_json(p));
		field_set(o, "duplicate_keys", duplicates_json(d, f, p));
		field_set(o, "clocks", clocks_json(f->host, p));
	}
	const enum removal removal = loop_own_removal(d->loop, f);

	field_set_flag(o, "revoked", removal == REMOVAL_REVOKED);
	field_set_flag(o, "retired", removal == REMOVAL_RETIRED);
	people_status_add_removal(d, f, o);
	people_status_add_date(f, &d->device.pub, o);
	add_space(o, f->host);
	rule_status_add(f, o);
	owner_status_add(d, f, o);
	json_t *checkpoints = checkpoint_status_json(f->host);

	/* A full disk may refuse even the announcement of a checkpoint. */
	if (behind && host_health(f->host).disk_full)
		field_set_flag(checkpoints, "needs_space", true);
	field_set(o, "checkpoints", checkpoints);
	free(p);
	return o;
}

json_t *tell_folder(struct daemon *d, const char *name)
{
	struct folder *f = loop_get(d->loop, name);
	json_t *o = f ? folder_json(d, f) : NULL;

	if (f)
		loop_put(d->loop, f);
	return o;
}

json_t *tell_status(struct daemon *d)
{
	char addrs[LOOP_ADDRS_MAX], local[WIRE_ADDR_MAX], name[MEMBER_NAME_MAX + 1];
	json_t *list = json_array(), *o;
	struct folder *f;

	loop_addrs(d->loop, addrs);
	loop_local_addr(d->loop, local);
	loop_device_name(d->loop, name);
	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		o = folder_json(d, f);
		field_set_text(o, "addresses", addrs);
		field_set_text(o, "local_address", local);
		field_set(o, "port_mapping", port_mapping_status());
		field_set(o, "dht", dht_status_of_device(d->loop));
		(void)json_array_append_new(list, o);
		loop_put(d->loop, f);
	}
	o = json_pack("{s:i, s:s, s:s, s:s, s:i}", "pid", (int)getpid(), "version", PEERFS_VERSION,
		      "name", name, "addresses", addrs, "port", (int)loop_port(d->loop));
	field_set(o, "device", hex(d->device.pub.b, sizeof(d->device.pub.b)));
	field_set(o, "folders", list);
	field_set(o, "port_mapping", port_mapping_status());
	field_set(o, "dht", dht_status_of_device(d->loop));
	field_set_number(o, "folders_unopened", unopened_count(d->unopened));
	if (d->listen_error)
		tell_put(o, "listen_error", port_error_text(d->listen_error));
	if (d->discovery_error)
		tell_put(o, "discovery_error", port_error_text(d->discovery_error));
	run_watch_add_status(d, o);
	field_set_number(o, "handover", HANDOVER_FORMAT);
	(void)json_object_set_new(o, "sandbox",
				  json_pack("{s:b, s:b, s:b, s:b}", "files",
					    confine_has(CONFINE_FILES), "calls",
					    confine_has(CONFINE_CALLS), "abstract_sockets",
					    confine_has(CONFINE_ABSTRACT_SOCKETS), "path_sockets",
					    confine_has(CONFINE_PATH_SOCKETS)));
	return o;
}

/* ---- peers ---- */

static void add_conduct(json_t *o, struct conduct c)
{
	const uint64_t now = clock_usec();

	field_set_number(o, "lies", c.lies);
	field_set_number(o, "barred_ms",
			 conduct_is_barred(&c, now) ? (c.barred_usec - now) / 1000 : 0);
	field_set_number(o, "slowed_ms", c.slowed_usec / 1000);
	field_set_flag(o, "unreadable", c.unreadable);
	field_set_number(o, "other_wire_version", c.other_version);
	field_set_flag(o, "too_old", c.is_too_old);
}

/* Name the relay of a session, in place of the route that the replica knows. */
static void add_circuit(json_t *o, const struct folder *f, const struct device_id *relay)
{
	char name[MEMBER_NAME_MAX + 1];

	host_lock(f->host);
	node_display_name(host_node(f->host), relay, name);
	host_unlock(f->host);
	tell_put(o, "route", "relayed");
	tell_put(o, "through", name);
}

/* Say whether a member is reached directly, or name the member in the middle. */
static void add_route(json_t *o, const struct picture *p, const struct node_member *m)
{
	const char *through = "";

	for (uint32_t k = 0; k < p->members_count && m->relayed; k++)
		if (device_equal(&p->members[k].device, &m->through))
			through = p->members[k].name;
	tell_put(o, "route", m->relayed ? "relayed" : m->connected ? "direct" : "none");
	tell_put(o, "through", through);
}

static void add_dial_error(void *member, const char *addr, const char *text)
{
	(void)json_array_append_new(
		json_object_get(member, "dial_errors"),
		json_pack("{s:o, s:s}", "address", tell_text(addr), "error", text));
	/* A private address belongs to another device in each network. */
	if (strcmp(text, DIAL_LOG_OTHER_DEVICE) == 0 && !nets_is_private(addr) &&
	    nets_is_listed(field_text(member, "addresses"), addr))
		tell_put(member, "replaced_at", addr);
}

static bool is_paper(const struct daemon *d, const struct device_id *key)
{
	const struct paper paper = paper_state_get(&d->paths);

	return paper.exists && device_equal(&paper.key, key);
}

/* Say when any member last had contact with a device, and whether it has everything. */
static void add_progress(json_t *o, const struct folder *f, const struct node_member *m)
{
	const int64_t times[] = {(int64_t)field_number(o, "last_seen_ms"), m->heard_ms,
				 m->contact_ms};
	const int64_t now_ms = clock_wall_ms();
	int64_t contact_ms = 0;

	if (m->self || m->sheet || m->role == ROLE_NONE)
		return;
	for (size_t i = 0; i < ARRAY_LEN(times); i++)
		if (times[i] <= now_ms + MINUTE_MS) /* A later time comes from a wrong clock. */
			contact_ms = MAX(contact_ms, MIN(times[i], now_ms));
	field_set_signed(o, "last_contact_ms", contact_ms);
	const bool is_paused = host_policy(f->host).paused;

	host_lock(f->host);
	const enum progress progress = node_progress_of(host_node(f->host), &m->device, is_paused);

	host_unlock(f->host);
	field_set_text(o, "progress", node_progress_name(progress));
}

static json_t *member_json(struct daemon *d, const struct folder *f, const struct picture *p,
			   const struct node_member *m)
{
	static const char *const states[STORE_STATES] = {
		"", "damaged", "full", "bucket_failing", "stopped", "disk_failed", "gone"};
	struct loop_session s;
	json_t *o = json_object();

	field_set(o, "folder", tell_text(f->name));
	field_set(o, "name", tell_text(m->name));
	field_set(o, "joined_as", tell_text(m->joined_as));
	field_set(o, "device", hex(m->device.b, sizeof(m->device.b)));
	field_set_text(o, "role", role_text(m->role));
	field_set_flag(o, "sheet", m->sheet);
	field_set_flag(o, "owner_key", m->sheet && owner_status_is_key(f, &m->device));
	field_set_flag(o, "paper", m->sheet && is_paper(d, &m->device));
	field_set_flag(o, "left", m->left != ROLE_NONE);
	people_status_add_owner(f, &m->device, o);
	people_status_add_date(f, &m->device, o);
	field_set_flag(o, "self", m->self);
	field_set_flag(o, "keeper", m->keeps);
	field_set_flag(o, "silent", m->is_silent);
	field_set_flag(o, "distrusted", m->is_distrusted);
	field_set_flag(o, "replaced", m->is_replaced);
	field_set_signed(o, "contact_ms", m->contact_ms);
	field_set_flag(o, "full", m->is_full);
	field_set_text(o, "store_problem", states[m->store]);
	field_set_signed(o, "heard_ms", m->heard_ms);
	field_set_flag(o, "connected", m->connected);
	field_set(o, "addresses", tell_text(m->addr));
	field_set_number(o, "lacks_bundles", m->lacks);
	field_set_number(o, "set_aside_bundles", m->aside);
	field_set_number(o, "fetched_bytes", m->fetched);
	field_set_number(o, "served_bytes", m->served);
	field_set_number(o, "wrong_pieces", m->wrong);
	field_set_flag(o, "lan", m->connected && !m->far);
	field_set_signed(o, "last_seen_ms",
			 m->connected || m->self ? clock_wall_ms()
						 : loop_last_seen(d->loop, f, &m->device));
	add_progress(o, f, m);
	add_route(o, p, m);
	dht_status_add_member(d->loop, &m->device, m->connected, o);
	field_set(o, "dial_errors", json_array());
	if (!m->connected)
		dial_log_each(host_link(f->host), f->no, &m->device, add_dial_error, o);
	add_conduct(o, loop_conduct(d->loop, f, &m->device));
	if (m->connected && loop_session(d->loop, m->peer, &s)) {
		if (s.path == LINK_RELAYED)
			add_circuit(o, f, &s.relay);
		if (s.path == LINK_TUNNEL)
			tell_put(o, "route", "tunnel");
		field_set(o, "address", tell_text(s.path == LINK_TUNNEL ? "" : s.addr));
		field_set_number(o, "sent_bytes", s.sent);
		field_set_number(o, "received_bytes", s.received);
		field_set_number(o, "round_trip_usec", s.rtt_usec);
		if (s.release)
			field_set(o, "release",
				  json_sprintf("%u.%u.%u", s.release / 1000000,
					       s.release / 1000 % 1000, s.release % 1000));
	}
	return o;
}

json_t *tell_peers(struct daemon *d)
{
	json_t *list = json_array();
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		struct picture *p = picture_take(d, f);

		for (uint32_t k = 0; p && k < p->members_count; k++)
			(void)json_array_append_new(list, member_json(d, f, p, &p->members[k]));
		free(p);
		loop_put(d->loop, f);
	}
	return json_pack("{s:o}", "peers", list);
}

/* ---- one path ---- */

void tell_path_of(struct view *v, const struct shown *s, char *buf, size_t size)
{
	if (s->kind == SHOWN_ROOT || view_path(v, s->at, buf, size))
		buf[0] = 0;
	size_t len = strlen(buf);

	if (len && buf[len - 1] != '/' && len + 1 < size)
		buf[len++] = '/';
	(void)snprintf(buf + len, size - len, "%.*s", (int)s->name_len, (const char *)s->name);
}

bool tell_has_tree(struct daemon *d, struct folder *f)
{
	host_lock(f->host);
	const enum role role = node_role(host_node(f->host), &d->device.pub);

	host_unlock(f->host);
	return role != ROLE_HELPER;
}

static bool is_mounted(struct daemon *d, struct folder *f)
{
	struct folders_where where;

	folders_where_now(d, f, &where);
	return where.dir[0];
}

struct folder *tell_folder_at(struct daemon *d, const char *path, const char **rest,
			      struct folders_say *say)
{
	struct folders_where where;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		const bool is_absolute = path[0] == '/';

		/* This reads the table of all mounts, which FOLDER/PATH does not need. */
		if (is_absolute)
			folders_where_now(d, f, &where);
		const char *root = is_absolute ? where.dir : f->name;
		const size_t len = strlen(root);
		const bool found =
			len && strncmp(path, root, len) == 0 && (path[len] == '/' || !path[len]);

		if (found && (is_absolute || tell_has_tree(d, f) || is_mounted(d, f))) {
			*rest = path + len;
			return f;
		}
		loop_put(d->loop, f);
		if (found) {
			(void)snprintf(say->text, sizeof(say->text),
				       "cannot look up %s: this computer is a helper, which cannot "
				       "read the files",
				       path);
			return NULL;
		}
	}
	(void)snprintf(say->text, sizeof(say->text),
		       "%s is not in a mounted peerfs folder. For an unmounted one, write "
		       "FOLDER/PATH, in a directory where that is not a local path. To list the "
		       "folders, run: peerfs status",
		       path);
	return NULL;
}

enum err tell_walk(struct view *v, const char *rest, struct shown *s)
{
	return past_path_lookup(v, rest, s);
}

struct looking { /* for one entry among the conflicts */
	const struct shown *only;
	bool seen;
};

static bool look(void *arg, struct node *n, const struct conflict *c)
{
	struct looking *l = arg;
	struct shown rival;

	l->seen |= doubled_is_conflict(node_view(n), &c->s, &rival) &&
		   inode_equal(rival.id, l->only->id);
	l->seen |= inode_equal(c->s.file, l->only->file) || inode_equal(c->s.id, l->only->id);
	return !l->seen;
}

struct about {
	struct shown s;
	struct node_stat st;
	struct host_residency here;
	bool failed;
	enum err failure;
	int64_t failed_ms;
	struct looking conflict;
};

static enum err about(struct folder *f, const char *rest, struct about *a)
{
	memset(a, 0, sizeof(*a));
	host_lock(f->host);
	struct node *n = host_node(f->host);
	enum err e = tell_walk(node_view(n), rest, &a->s);

	if (!e)
		e = node_stat(n, a->s.id, 0, &a->st);
	if (!e)
		a->failed = node_last_failure(n, a->s.id, &a->failure, &a->failed_ms);
	host_unlock(f->host);
	if (!e && a->s.type == TYPE_FILE)
		e = host_residency(f->host, a->s.id, 0, &a->here);
	a->conflict.only = &a->s;
	return e ? e : host_conflicts(f->host, look, &a->conflict);
}

static const char *state_of(const struct about *a)
{
	if (a->s.type != TYPE_FILE || a->here.local >= a->here.size)
		return "local";
	return a->here.local == 0 ? "remote" : "partial";
}

const char *tell_type(enum inode_type t)
{
	static const char *const names[] = {"",     "file",   "dir",  "symlink",
					    "fifo", "socket", "char", "block"};

	return (unsigned)t < ARRAY_LEN(names) ? names[t] : "";
}

enum exits tell_path(struct asked *asked)
{
	const char *path = asked->path;
	struct folder *f = asked->folder;
	struct about a;
	const enum err e = about(f, asked->rest, &a);

	if (e)
		return folders_failed(
			&asked->say, e == ERR_NOENT || e == ERR_NOTDIR ? EXIT_NO_SUCH : exits_of(e),
			"cannot look up %s: %s", path, err_text(e));
	json_t *o = json_object();

	tell_put(o, "path", path);
	field_set(o, "folder", tell_text(f->name));
	field_set_text(o, "type", tell_type(a.s.type));
	field_set_text(o, "state", state_of(&a));
	field_set_number(o, "size", a.here.size);
	field_set_number(o, "local", a.here.local);
	field_set_flag(o, "conflict", a.conflict.seen);
	field_set_flag(o, "conflict_copy", a.s.kind == SHOWN_COPY);
	if (a.failed && a.here.local < a.here.size) { /* a later read found the rest */
		field_set_text(o, "last_failure", err_text(a.failure));
		field_set_signed(o, "last_failure_ms", a.failed_ms);
	}
	asked->result = o;
	return EXIT_DONE;
}
