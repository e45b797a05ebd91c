// SPDX-License-Identifier: MIT
/* resident.c - see resident.h */
#include "daemon/rpc/contents/resident.h"
#include "base/cleanup.h"
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/contents/missing_path.h"
#include "daemon/rpc/contents/remedies.h"
#include "daemon/rpc/contents/silence.h"
#include "daemon/rpc/contents/space.h"
#include "daemon/rpc/contents/spot.h"
#include "daemon/rpc/contents/survey.h"
#include "daemon/rpc/databases.h"
#include "daemon/rpc/guest_list.h"
#include "daemon/rpc/guest_progress.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/health/unavailable.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/metering.h"
#include "folder/residency.h"
#include "os/clock.h"
#include "replica/parts/keeping/node_downloads.h"
#include "replica/parts/query/node_open_files.h"
#include "replica/parts/repair/node_salvage.h"
#include "replica/stored_for.h"
#include "store/aside.h"
#include <limits.h>
#include <stdlib.h>

#define SCRUB_BYTES (64u << 20) /* in one request */
#define ASIDE_MAX 16

/* ---- du, holders, why ---- */

/* unchecked is NULL, or as in struct survey.  In that case the keepers check their stores first. */
static enum exits survey_of(struct asked *a, struct spot_of *p, struct tally_sum *unchecked,
			    json_t **ret)
{
	const char *path = a->path;
	struct folders_say *say = &a->say;
	enum err e = unchecked ? silence_check_keepers(a->d->loop, p->f) : ERR_OK;

	if (unchecked) /* the check may have changed their states */
		spot_refresh(p);
	struct survey s = {.unchecked = unchecked, .members = p->members, .member_count = p->count};

	if (!e)
		e = survey(p->f->host, &p->s, &s);
	json_t *o = survey_json(&s);

	if (e || !o) {
		json_decref(o);
		if (health_require(p->f, say))
			return EXIT_FAILED;
		return folders_failed(say, EXIT_FAILED, "cannot examine %s: %s", path,
				      err_text(e ? e : ERR_NOMEM));
	}
	tell_put(o, "path", path);
	tell_put(o, "folder", p->f->name);
	tell_put(o, "type", tell_type(p->s.type));
	field_set_number(o, "copies_wanted", p->keeping.wanted);
	field_set_number(o, "keepers_silent", p->keeping.silent);
	*ret = o;
	return EXIT_DONE;
}

/* The files at and below a path, added up.  "space" adds that key for a folder's root. */
static enum exits on_survey(struct asked *a)
{
	auto_free struct spot_of *p = NULL;
	enum exits x = spot_in(a->d, a->folder, a->rest, &p, &a->say);

	if (!p)
		return x;
	const bool checks = field_flag(a->parameters, "check");
	auto_free struct tally_sum *unchecked =
		checks ? calloc(MEMBERS_MAX, sizeof(*unchecked)) : NULL;

	if (checks && !unchecked)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	x = survey_of(a, p, unchecked, &a->result);
	if (!x && field_flag(a->parameters, "space") && inode_equal(p->s.id, INODE_ROOT))
		field_set(a->result, "space", space_measured_json(a->d, p->f, a->client));
	return x;
}

static void add_block(json_t *blocks, const char *what, const char *who)
{
	(void)json_array_append_new(blocks,
				    json_pack("{s:s, s:o}", "what", what, "who", tell_text(who)));
}

struct version_of { /* the one that is shown */
	bool is;
	struct dot dot;
	char author[MEMBER_NAME_MAX + 1];
	struct device_id device;
	struct stored_for stored_for;
	bool unsealed, shut;
	bool has_source; /* its author, or a keeper that has it, is reachable */
	int64_t mtime_ns;
};

/* List the keepers, the helpers and the author. */
static void add_holders(struct spot_of *p, const struct version_of *v, json_t *holders)
{
	for (const struct node_member *m = p->members; m < p->members + p->count; m++) {
		const bool author = v->is && device_equal(&m->device, &v->device);
		host_lock(p->f->host);
		const enum copy_grade h =
			grade_of(host_node(p->f->host), spot_inode(p), &m->device);
		host_unlock(p->f->host);
		if (m->self || m->role == ROLE_NONE || (!h && !author && m->role != ROLE_HELPER))
			continue;
		const bool has = h >= COPY_PROMISED && p->s.type != TYPE_DIR;
		const char *as = has ? "keeper" : h ? "keeper to be" : author ? "author" : "helper";
		(void)json_array_append_new(
			holders,
			json_pack("{s:o, s:s, s:b, s:b, s:b, s:b, s:b}", "name", tell_text(m->name),
				  "as", h && p->s.type == TYPE_DIR ? "keeper" : as, "author",
				  author, "connected", m->connected, "silent", m->is_silent,
				  "stopped", m->store >= STORE_STOPPED, "confirmed_earlier",
				  p->s.type != TYPE_DIR &&
					  (h == COPY_LAPSED || h == COPY_PROBABLE)));
	}
}

static void add_aside(struct spot_of *p, json_t *blocks)
{
	struct node_aside at[ASIDE_MAX];

	host_lock(p->f->host);
	const uint32_t count = node_aside(host_node(p->f->host), at, ASIDE_MAX);

	host_unlock(p->f->host);
	for (const struct node_member *m = p->members; m < p->members + p->count; m++) {
		if (m->aside)
			add_block(blocks, "held there", m->name);
		if (m->self && m->role < ROLE_WRITER)
			add_block(blocks, "role", role_text(m->role));
		for (const struct node_aside *a = at; a < at + count; a++)
			if (device_equal(&a->device, &m->device) &&
			    (a->why == ASIDE_BRAKE || !a->is_rejected))
				add_block(blocks, a->why == ASIDE_BRAKE ? "brake" : "quarantine",
					  m->name);
	}
}

static struct stored_for find_stored_for(struct node *n, struct inode_id file, struct dot dot)
{
	struct past_version version;

	if (past_content(node_view(n), file, dot, &version))
		return (struct stored_for){};
	const struct stored_for found = stored_for_version(n, &version);

	past_version_fini(&version);
	return found;
}

static void look_at_version(struct spot_of *p, struct version_of *v, json_t *o)
{
	struct node_holding h;
	struct node_stat st;
	enum err failure = ERR_OK;
	int64_t failed_ms = 0;

	host_lock(p->f->host);
	struct node *n = host_node(p->f->host);

	node_holding(n, spot_inode(p), &h);
	v->is = p->s.type == TYPE_FILE && !node_stat(n, p->s.id, 0, &st) && st.a.version.inc;
	if (v->is) {
		*v = (struct version_of){.is = true,
					 .dot = st.a.version,
					 .unsealed = st.unsealed,
					 .mtime_ns = st.mtime_ns};
		(void)node_author(n, v->dot.inc, v->author);
		v->device = node_author_device(n, v->dot.inc);
		v->stored_for = find_stored_for(n, p->s.file, v->dot);
	}
	const enum commit_wait wait = node_open_files_commit_wait(n, p->s.id);
	const struct verdict_sources sources = verdict_sources(n, spot_inode(p), v->dot);

	v->has_source = sources.has_author || sources.has_keeper;
	v->shut = node_lacks_key(n);
	const bool pushed = node_is_pushed(n, spot_inode(p)),
		   failed = node_last_failure(n, p->s.id, &failure, &failed_ms);
	host_unlock(p->f->host);
	tell_put(o, "pin", h.pinned_itself ? "keep" : h.pinned ? "inherited" : "auto");
	field_set_flag(o, "kept_here", h.kept);
	field_set_flag(o, "pushed", pushed);
	if (failed) {
		tell_put(o, "last_failure", err_text(failure));
		field_set_number(o, "last_failure_ms", (uint64_t)failed_ms);
	}
	if (!v->is)
		return;
	if (v->unsealed)
		tell_put(o, "commit_wait", commit_wait_name(wait));
	tell_put(o, "author", v->author);
	if (v->stored_for.is_set)
		tell_put(o, "stored_for", v->stored_for.person);
	field_set_number(o, "modified_ms", (uint64_t)MAX(v->mtime_ns / 1000000, 0));
	field_set(o, "version",
		  json_sprintf("%016llx-%llu", (unsigned long long)v->dot.inc,
			       (unsigned long long)v->dot.op));
}

static bool is_postponed(struct spot_of *p)
{
	host_lock(p->f->host);
	const bool waits = node_downloads_is_postponed(host_node(p->f->host), spot_inode(p));

	host_unlock(p->f->host);
	return waits && metering_cause() != METERING_OFF;
}

static void add_why(struct spot_of *p, json_t *o)
{
	const struct host_policy policy = host_policy(p->f->host);
	const bool absent =
		json_integer_value(json_object_get(json_object_get(o, "absent"), "files"));
	/* Their authors have left.  On the last member, the survey counts them as damaged. */
	const uint64_t orphans =
		field_number(json_object_get(json_object_get(o, "unkept"), "no_holder"), "files");
	json_t *holders = json_array(), *blocks = json_array();
	struct version_of v = {.is = false};
	struct files_space space = {0};

	look_at_version(p, &v, o);
	add_holders(p, &v, holders);
	const char *database = databases_block(p->f->host, &p->s);
	const struct {
		bool is;
		const char *what;
	} all[] = {
		{p->paused, "paused"},
		{!p->paused && p->others && !p->connected, "offline"},
		{p->s.type == TYPE_FILE ? absent && !v.has_source : orphans > 0, "offline holder"},
		{field_number(o, "damaged") > (p->keeping.damaged ? 0 : orphans), "damaged"},
		{v.unsealed && !database, "unsealed"},
		{database != NULL, database},
		{v.shut, "missing key"},
		{p->keeping.no_room, "no space"},
		{absent && is_postponed(p), "metered"},
		{!host_space(p->f->host, &space) && policy.cache_size &&
			 space.pack_bytes > policy.cache_size,
		 "quota"},
		{absent && (policy.down[RATELIMIT_LAN] || policy.down[RATELIMIT_WAN]), "limit"}};

	for (size_t k = 0; k < ARRAY_LEN(all); k++)
		if (all[k].is)
			add_block(blocks, all[k].what, "");
	add_aside(p, blocks);
	field_set(o, "claim",
		  claim_list_at(p->f->host, p->s.at, (struct bytes){p->s.name, p->s.name_len}));
	field_set(o, "holders", holders);
	field_set(o, "unavailable_files", unavailable_json(p->f->host, &p->s));
	field_set(o, "blocks", blocks);
	tell_put(o, "metered", metering_text());
}

static uint64_t number_in(const json_t *o, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(o, key));
}

/* Add an obstacle if cache_size has no room for the absent contents, even after evictions. */
static void add_cache_limit(struct daemon *d, struct spot_of *p, json_t *o)
{
	const uint64_t limit = host_policy(p->f->host).cache_size;
	const uint64_t absent = number_in(json_object_get(o, "absent"), "bytes");
	const char *pin = json_string_value(json_object_get(o, "pin"));
	const bool is_held = field_flag(o, "kept_here") || (pin && strcmp(pin, "auto") != 0);
	json_t *blocks = json_object_get(o, "blocks");
	struct files_space files;

	if (!limit || !absent || is_held || host_space(p->f->host, &files) ||
	    files.pack_bytes + absent <= limit)
		return;
	if (number_in(o, "size") > limit) {
		add_block(blocks, "too large", "");
		return;
	}
	json_t *space = space_json(d, p->f);

	if (number_in(space, "current") + number_in(space, "history") + absent > limit)
		add_block(blocks, "cache full", "");
	field_set(o, "space", space);
}

static void add_older_version(const struct spot_of *p, const char *path, json_t *o)
{
	char command[PATH_MAX];

	if ((p->s.type == TYPE_FILE || number_in(json_object_get(o, "absent"), "files")) &&
	    host_older_command(p->f->host, p->s.id, path, command, sizeof(command)))
		tell_put(o, "older_version_command", command);
}

static void add_remedies(const struct spot_of *p, json_t *o)
{
	const json_t *lost = json_object_get(json_object_get(o, "unkept"), "no_holder");
	const uint64_t absent = number_in(json_object_get(o, "absent"), "files");

	if (absent && number_in(lost, "files") == absent)
		remedies_add(p->f->host, &(struct remedies_request){.top = &p->s}, o);
}

static void add_faulty(struct daemon *d, const struct spot_of *p, json_t *blocks)
{
	for (const struct node_member *m = p->members; m < p->members + p->count; m++) {
		const struct conduct c = loop_conduct(d->loop, p->f, &m->device);

		if (m->role != ROLE_NONE && (c.unreadable || conduct_is_barred(&c, clock_usec())))
			add_block(blocks, "faulty", m->name);
	}
}

/* Put the path of a rule file, whose directory is at dir_len bytes of the path rest. */
static void put_rule_file(json_t *o, const char *key, const char *name, size_t dir_len,
			  const char *rest)
{
	auto_wr path = {0};

	while (path.len < dir_len && !path.bad) {
		rest += strspn(rest, "/");
		wr_raw(&path, rest, strcspn(rest, "/"));
		wr_u8(&path, '/');
		rest += strcspn(rest, "/");
	}
	wr_raw(&path, name, strlen(name) + 1);
	tell_put(o, key, path.bad ? name : (const char *)path.at);
}

static json_t *ignored_json(const struct mount_why *w, const char *rest)
{
	const struct ruling *r = &w->ruling;
	json_t *o = json_pack("{s:b, s:b, s:b, s:b, s:b}", "exists", w->exists, "stays_here",
			      w->entry.private, "hides", w->entry.hides, "matches", r->ignored,
			      "rules_behind", r->behind);

	if (w->is_orphaned)
		field_set_flag(o, "orphaned", true);
	if (r->copy[0])
		put_rule_file(o, "conflict_copy", r->copy, r->copy_dir_len, rest);
	if (r->file) {
		put_rule_file(o, "file", r->is_line_of_copy ? r->copy : r->file, r->file_dir_len,
			      rest);
		field_set_number(o, "line", r->line);
		tell_put(o, "pattern", r->pattern);
		if (r->is_file_removed)
			field_set_flag(o, "file_removed", true);
	}
	if (r->builtin)
		tell_put(o, "builtin", r->builtin);
	return o;
}

/* Who wrote a path, who has it, and what stands in its way. */
static enum exits on_why(struct asked *a)
{
	struct mount_why why = {.exists = false};
	auto_free struct spot_of *p = NULL;
	enum exits x = EXIT_DONE;

	if (!folders_why(a->d, a->folder, a->rest, &why) &&
	    (why.exists ? why.entry.private : why.ruling.ignored)) {
		a->result = json_object();
		tell_put(a->result, "path", a->path);
		tell_put(a->result, "folder", a->folder->name);
		field_set(a->result, "health", health_json(a->d, a->folder));
	} else {
		x = spot_in(a->d, a->folder, a->rest, &p, &a->say);
	}
	if (x == EXIT_NO_SUCH)
		missing_path_explain(a);
	if (p)
		x = survey_of(a, p, NULL, &a->result);
	if (p && !x) {
		add_why(p, a->result);
		field_set(a->result, "guests", guest_list_at(a->d, a->folder, a->rest, true));
		guest_progress_add_path(a->d, a->folder, a->rest, a->result);
		add_cache_limit(a->d, p, a->result);
		add_older_version(p, a->path, a->result);
		add_remedies(p, a->result);
		add_faulty(a->d, p, json_object_get(a->result, "blocks"));
		field_set(a->result, "health", health_json(a->d, p->f));
	}
	if (!x)
		field_set(a->result, "ignored", ignored_json(&why, a->rest));
	return x;
}

/* ---- scrub, and status ---- */

/* Verify some more of a folder, behind the piece of that name (hex; NULL: from the first on). */
static enum exits on_scrub(struct asked *a)
{
	struct folder *f = a->folder;
	const char *after = method_text(a, "after");
	struct host_scrub s = {.done = false};
	auto_free struct spot_of *p = NULL;
	char digits[2 * HASH_LEN + 1];
	enum exits x = spot_in(a->d, f, "", &p, &a->say);

	if (p && after && !ids_unhex(after, s.after.b, HASH_LEN))
		x = folders_failed(&a->say, EXIT_USAGE, "\"after\" is not the hash of a block");
	enum err e = p && !after ? host_step(f->host, &(struct event){.kind = EV_HEAL}) : ERR_OK;

	if (p && !x && !e)
		e = host_scrub(f->host, &s, SCRUB_BYTES);
	if (e && health_require(f, &a->say))
		x = exits_of(e);
	else if (e)
		x = folders_failed(&a->say, exits_of(e), "cannot verify \"%s\": %s", a->name,
				   err_text(e));
	if (!p || x)
		return x;
	host_lock(f->host);
	const bool healing = s.done && node_is_healing(host_node(f->host));
	const bool is_alone = node_salvage_is_alone(host_node(f->host));
	struct survey files = {0};

	host_unlock(f->host);
	spot_refresh(p);
	if (s.done && !healing && (is_alone || p->keeping.damaged))
		(void)!survey(f->host, &p->s, &files);
	ids_hex(BYTES_OF(s.after.b), digits);
	a->result = json_pack("{s:b, s:b, s:s, s:I, s:I, s:I, s:I, s:o}", "done", s.done, "healing",
			      healing, "after", digits, "pieces", (json_int_t)s.pieces, "bytes",
			      (json_int_t)s.bytes, "found", (json_int_t)s.damaged, "left",
			      (json_int_t)p->keeping.damaged, "files", survey_json(&files));
	field_set_flag(a->result, "store_damaged", aside_state(f->store) == ASIDE_DAMAGED);
	return EXIT_DONE;
}

static void add_sums(const struct spot_of *p, const json_t *sums, json_t *answer)
{
	const struct host_residency r = {
		.local = (uint64_t)json_integer_value(json_object_get(sums, "local")),
		.size = (uint64_t)json_integer_value(json_object_get(sums, "size"))};

	(void)json_object_set(answer, "unkept", json_object_get(sums, "unkept"));
	(void)json_object_set(answer, "deferred", json_object_get(sums, "deferred"));
	(void)json_object_set(answer, "single_copy", json_object_get(sums, "single_copy"));
	(void)json_object_set(answer, "in_bucket", json_object_get(sums, "in_bucket"));
	if (p->s.type != TYPE_DIR && !json_object_get(sums, "in_bucket"))
		return;
	tell_put(answer, "state", residency_state(r));
	field_set_number(answer, "size", r.size);
	field_set_number(answer, "local", r.local);
	if (p->s.type == TYPE_DIR)
		(void)json_object_set(answer, "files", json_object_get(sums, "files"));
}

enum exits resident_status(struct asked *a)
{
	auto_free struct spot_of *p = NULL;
	json_auto_t *sums = NULL;
	enum exits x = spot_in(a->d, a->folder, a->rest, &p, &a->say);

	if (!p)
		return x == EXIT_FALSE ? EXIT_NO_SUCH
				       : x; /* an ignored path is not in the folder */
	x = survey_of(a, p, NULL, &sums);
	if (!x)
		x = tell_path(a);
	if (!x) {
		add_sums(p, sums, a->result);
		field_set(a->result, "health", health_json(a->d, p->f));
	}
	return x;
}

const struct method resident_methods[] = {
	{"survey", BY_PATH | AT_ONCE, on_survey, KEEPS_DATA},
	{"why", BY_PATH | AT_ONCE, on_why, KEEPS_DATA},
	{"scrub", BY_NAME | AT_ONCE, on_scrub, MAY_DESTROY},
	{0},
};
