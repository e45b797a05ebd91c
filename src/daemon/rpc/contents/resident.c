// SPDX-License-Identifier: MIT
/* resident.c - see resident.h */
#include "daemon/rpc/contents/resident.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "daemon/rpc/candidates.h"
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/contents/deposit.h"
#include "daemon/rpc/contents/space.h"
#include "daemon/rpc/contents/survey.h"
#include "daemon/rpc/databases.h"
#include "daemon/rpc/health/guard.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/health/unavailable.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/hostrebuild.h"
#include "folder/residency.h"
#include "os/clock.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/load/node_backfill.h"
#include "replica/parts/repair/node_salvage.h"
#include "store/aside.h"
#include "store/reclaim.h"
#include <limits.h>
#include <stdlib.h>

#define REST_MS 5 /* between two tests of a wait */
#define SCRUB_BYTES (64u << 20) /* in one request */
#define ASIDE_MAX 16
#define WAIT_ASIDE_MAX 256 /* logs with unapplied changes that a wait examines */

struct resident_wait {
	const char *what; /* "pushed", "pulled", "copies", "helper", "fetched", "evicted" */
	uint32_t copies;
};

struct spot_of { /* a path, and its folder as it was a moment ago */
	struct folder *f;
	struct shown s;
	struct node_keeping keeping;
	struct node_counts counts;
	struct node_member members[MEMBERS_MAX];
	uint32_t count;
	uint32_t others, connected, heard, served; /* members; served: it lacks nothing */
	bool idle, paused, settled;
	bool loading; /* a checkpoint is going to replace the tree */
	bool checks_keepers; /* see struct survey */
	struct survey_sum only_on[MEMBERS_MAX];
	struct node_aside aside[WAIT_ASIDE_MAX];
	const struct device_id *self; /* set for a wait */
};

static void look(struct spot_of *p)
{
	struct node *n = host_node(p->f->host);
	struct backfill_status history;

	p->paused = host_policy(p->f->host).paused;
	host_lock(p->f->host);
	node_keeping(n, &p->keeping);
	node_counts(n, &p->counts);
	p->count = node_members(n, p->members, MEMBERS_MAX);
	p->idle = node_idle(n);
	p->loading = node_checkpoint_is_behind(n);
	p->settled = hostrebuild_is_over(p->f->host);
	node_backfill_status(n, &history);
	p->keeping.fetching |= p->keeping.keeps && history.is_fetching;
	host_unlock(p->f->host);
	p->others = p->connected = p->heard = p->served = 0;
	for (const struct node_member *m = p->members; m < p->members + p->count; m++) {
		if (m->self || m->sheet || m->role == ROLE_NONE)
			continue;
		p->others++;
		p->connected += m->connected;
		p->heard += m->heard;
		p->served += m->connected && !m->lacks;
	}
}

/* The caller frees *ret.  rest: of the path, behind the mount point. */
static enum exits spot_in(struct daemon *d, struct folder *f, const char *rest,
			  struct spot_of **ret, struct folders_say *say)
{
	auto_free struct spot_of *p = calloc(1, sizeof(*p));

	if (!p)
		return folders_failed(say, EXIT_FAILED, "out of memory");
	p->f = f;
	host_lock(f->host);
	const enum err e = tell_walk(node_view(host_node(f->host)), rest, &p->s);

	host_unlock(f->host);
	if (databases_is_journal(f->host, rest))
		return folders_failed(
			say, EXIT_FALSE,
			"%s is a SQLite journal file, so it stays on this device. Its commits are "
			"shared with the database. Run the command on that.",
			rest + (rest[0] == '/'));
	struct mount_why why;
	if (e && !folders_why(d, f, rest, &why) && why.entry.private)
		return folders_failed(say, EXIT_FALSE,
				      "%s is ignored, so it stays on this device only. To see the "
				      "rule, run peerfs why on it.",
				      rest + (rest[0] == '/'));
	if (e) {
		if (e == ERR_NOENT || e == ERR_NOTDIR || !health_require(f, say))
			(void)folders_failed(say, EXIT_FAILED,
					     "cannot find %s in folder \"%s\": %s",
					     rest + (rest[0] == '/'), f->name, err_text(e));
		return e == ERR_NOENT || e == ERR_NOTDIR ? EXIT_NO_SUCH : EXIT_FAILED;
	}
	look(p);
	*ret = p;
	p = NULL;
	return EXIT_DONE;
}

static struct inode_id file_of(const struct spot_of *p)
{
	return p->s.type == TYPE_DIR ? p->s.id : p->s.file;
}

/* ---- pin, keep, evict ---- */

static enum exits refusal(const struct spot_of *p, const struct event *ev, enum err e,
			  struct folders_say *say)
{
	if (health_require(p->f, say))
		return exits_of(e);
	if (e == ERR_REFUSED && ev->kind == EV_KEEP_HELPER)
		return folders_failed(
			say, EXIT_REFUSED,
			"cannot change what a helper keeps: only an admin of \"%s\" can "
			"do that. On an admin, run: peerfs keep %s %s --helper DEVICE",
			p->f->name, p->f->name, ev->hold.yes ? "all" : "none");
	if (e == ERR_REFUSED)
		return folders_failed(
			say, EXIT_REFUSED,
			ev->kind == EV_COPIES
				? "cannot set the number of copies: only an admin of \"%s\" can do "
				  "that"
				: "cannot keep files of \"%s\": other devices evict data because a "
				  "keeper has it, so a keeper must be a writer or an admin. On a "
				  "reader, use peerfs pin.",
			p->f->name);
	if (e == ERR_NODATA && ev->kind == EV_EVICT)
		return folders_failed(say, EXIT_LAST_COPY,
				      "cannot evict: no other device is a keeper of \"%s\". On "
				      "another device with enough space, run: peerfs keep %s all",
				      p->f->name, p->f->name);
	if (e == ERR_FULL)
		return folders_failed(
			say, EXIT_FAILED,
			"cannot record the change: the membership list of \"%s\" is full. Upgrade "
			"peerfs on every device. If they are all up to date, renew this device's "
			"share of the list on an admin: peerfs role DEVICE ROLE",
			p->f->name);
	return folders_failed(say, exits_of(e),
			      "cannot change what \"%s\" stores on this device: %s", p->f->name,
			      err_text(e));
}

struct hold_attempt {
	struct host *host;
	struct event *event;
	enum err result;
};

/* An eviction has to wait for one that is in progress. */
static bool try_hold(void *arg)
{
	struct hold_attempt *a = arg;

	a->result = host_step(a->host, a->event);
	return a->result != ERR_BUSY || a->event->kind != EV_EVICT;
}

/* EV_FETCH, EV_PIN, EV_KEEP, EV_COPIES or EV_EVICT, whose inode is filled in here. */
static enum exits hold(struct asked *a, struct event *ev)
{
	struct node_holding h = {.pinned = false};
	auto_free struct spot_of *p = NULL;
	enum exits x = spot_in(a->d, a->folder, a->rest, &p, &a->say);

	if (!p)
		return x;
	ev->hold.inode = file_of(p);
	struct hold_attempt attempt = {.host = p->f->host, .event = ev};

	(void)host_wait(
		attempt.host,
		(struct eventcount_limits){.timeout_ms = EVENTCOUNT_FOREVER, .rest_ms = REST_MS},
		try_hold, &attempt);
	host_lock(p->f->host);
	node_holding(host_node(p->f->host), ev->hold.inode, &h);
	host_unlock(p->f->host);
	if (attempt.result)
		x = refusal(p, ev, attempt.result, &a->say);
	else if (ev->kind == EV_PIN && !ev->hold.yes && h.pinned)
		x = folders_failed(
			&a->say, EXIT_FALSE,
			"%s is still pinned through a parent directory. Unpin that directory.",
			a->path);
	return x;
}

static enum exits keep_on_helper(const struct spot_of *p, const char *device, bool yes,
				 struct folders_say *say)
{
	struct candidates found = {.argument = device};
	const struct candidate *chosen = NULL;
	const char *folder = p->f->name;

	for (const struct node_member *m = p->members; m < p->members + p->count; m++)
		candidates_add(&found, p->f, m, m->role == ROLE_HELPER);
	const enum exits x = candidates_choose(&found, &chosen, say);

	if (x)
		return x;
	if (!chosen)
		return folders_failed(say, EXIT_NO_SUCH,
				      "\"%s\" is not a helper of \"%s\". To list the members, run: "
				      "peerfs devices",
				      device, folder);
	if (yes && chosen->member.is_first_release)
		return folders_failed(say, EXIT_FALSE,
				      "cannot make %s a keeper: its version of peerfs is too old. "
				      "Upgrade it, and let it connect.",
				      chosen->member.name);
	struct event ev = {.kind = EV_KEEP_HELPER,
			   .hold = {.helper = chosen->member.device, .yes = yes}};
	const enum err e = host_step(p->f->host, &ev);

	return e ? refusal(p, &ev, e, say) : EXIT_DONE;
}

/* Make a helper a keeper of the folder whose root is at path, or end that.  The device is named as
 * candidates.h describes. */
static enum exits keep_helper(struct asked *a, const char *device, bool yes)
{
	auto_free struct spot_of *p = NULL;
	enum exits x = spot_in(a->d, a->folder, a->rest, &p, &a->say);

	if (p && !inode_equal(p->s.id, INODE_ROOT))
		x = folders_failed(&a->say, EXIT_USAGE,
				   "a helper cannot see paths, so it keeps the whole folder or "
				   "nothing. Run: peerfs keep %s %s --helper DEVICE",
				   p->f->name, yes ? "all" : "none");
	else if (p)
		x = keep_on_helper(p, device, yes, &a->say);
	return x;
}

/* ---- du, holders, why ---- */

static enum exits survey_of(struct spot_of *p, const char *path, json_t **ret,
			    struct folders_say *say)
{
	struct survey s = {.checks_keepers = p->checks_keepers,
			   .members = p->members,
			   .only_on = p->only_on,
			   .member_count = p->checks_keepers ? p->count : 0};
	const enum err e = survey(p->f->host, &p->s, &s);

	if (p->checks_keepers) /* the check may have changed their states */
		look(p);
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
	p->checks_keepers = field_flag(a->parameters, "check");
	x = survey_of(p, a->path, &a->result, &a->say);
	if (!x && field_flag(a->parameters, "space") && inode_equal(p->s.id, INODE_ROOT))
		field_set(a->result, "space", space_json(a->d, p->f));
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
	bool unsealed, shut;
	int64_t mtime_ns;
};

/* Keepers and the author; whether one of them is connected. */
static bool add_holders(struct spot_of *p, const struct version_of *v, json_t *holders)
{
	bool any = false;

	for (const struct node_member *m = p->members; m < p->members + p->count; m++) {
		const bool author = v->is && device_equal(&m->device, &v->device);
		host_lock(p->f->host);
		const enum node_holds h = node_holds(host_node(p->f->host), file_of(p), &m->device);
		host_unlock(p->f->host);
		if (m->self || m->role == ROLE_NONE || (!h && !author && m->role != ROLE_HELPER))
			continue;
		const bool has = h == HOLDS_COMPLETE && p->s.type != TYPE_DIR;
		const char *as = has ? "keeper" : h ? "keeper to be" : author ? "author" : "helper";
		(void)json_array_append_new(
			holders,
			json_pack("{s:o, s:s, s:b, s:b, s:b}", "name", tell_text(m->name), "as",
				  h && p->s.type == TYPE_DIR ? "keeper" : as, "author", author,
				  "connected", m->connected, "silent", m->is_silent));
		any |= (m->connected || m->relayed) && (has || author);
	}
	return any;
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

static void look_at_version(struct spot_of *p, struct version_of *v, json_t *o)
{
	struct node *n = host_node(p->f->host);
	struct node_holding h;
	struct node_stat st;
	enum err failure = ERR_OK;
	int64_t failed_ms = 0;

	host_lock(p->f->host);
	node_holding(n, file_of(p), &h);
	v->is = p->s.type == TYPE_FILE && !node_stat(n, p->s.id, 0, &st) && st.a.version.inc;
	if (v->is) {
		*v = (struct version_of){.is = true,
					 .dot = st.a.version,
					 .unsealed = st.unsealed,
					 .mtime_ns = st.mtime_ns};
		(void)node_author(n, v->dot.inc, v->author);
		v->device = node_author_device(n, v->dot.inc);
	}
	v->shut = node_lacks_key(n);
	const bool pushed = node_is_pushed(n, file_of(p)),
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
	tell_put(o, "author", v->author);
	field_set_number(o, "modified_ms", (uint64_t)MAX(v->mtime_ns / 1000000, 0));
	field_set(o, "version",
		  json_sprintf("%016llx-%llu", (unsigned long long)v->dot.inc,
			       (unsigned long long)v->dot.op));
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
	const bool reachable = add_holders(p, &v, holders);
	const char *database = databases_block(p->f->host, &p->s);
	const struct {
		bool is;
		const char *what;
	} all[] = {{p->paused, "paused"},
		   {!p->paused && p->others && !p->connected, "offline"},
		   {p->s.type == TYPE_FILE ? absent && !reachable : orphans > 0, "offline holder"},
		   {field_number(o, "damaged") > (p->keeping.damaged ? 0 : orphans), "damaged"},
		   {v.unsealed && !database, "unsealed"},
		   {database != NULL, database},
		   {v.shut, "missing key"},
		   {p->keeping.no_room, "no space"},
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

static void add_faulty(struct daemon *d, const struct spot_of *p, json_t *blocks)
{
	for (const struct node_member *m = p->members; m < p->members + p->count; m++) {
		const struct conduct c = loop_conduct(d->loop, p->f, &m->device);

		if (m->role != ROLE_NONE && (c.unreadable || conduct_is_barred(&c, clock_usec())))
			add_block(blocks, "faulty", m->name);
	}
}

static json_t *ignored_json(const struct mount_why *w)
{
	const struct ruling *r = &w->ruling;
	json_t *o = json_pack("{s:b, s:b, s:b, s:b, s:b}", "exists", w->exists, "stays_here",
			      w->entry.private, "hides", w->entry.hides, "matches", r->ignored,
			      "rules_behind", r->behind);

	if (r->file) {
		tell_put(o, "file", r->file);
		field_set_number(o, "line", r->line);
		tell_put(o, "pattern", r->pattern);
	}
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
	if (p)
		x = survey_of(p, a->path, &a->result, &a->say);
	if (p && !x) {
		add_why(p, a->result);
		add_cache_limit(a->d, p, a->result);
		add_older_version(p, a->path, a->result);
		add_faulty(a->d, p, json_object_get(a->result, "blocks"));
		field_set(a->result, "health", health_json(a->d, p->f));
	}
	if (!x)
		field_set(a->result, "ignored", ignored_json(&why));
	return x;
}

/* ---- wait ---- */

static bool is_pushed(struct spot_of *p)
{
	if (p->s.type != TYPE_FILE)
		return p->idle && p->served;
	host_lock(p->f->host);
	const bool is = node_is_pushed(host_node(p->f->host), file_of(p));

	host_unlock(p->f->host);
	return is;
}

/* EXIT_TIME: not yet. */
static enum exits has_copies(struct spot_of *p, uint32_t copies, struct folders_say *say)
{
	struct survey s = {.stops_below = true, .enough = copies};

	if (p->keeping.complete >= copies)
		return EXIT_DONE;
	const enum err e = p->keeping.keepers < copies ? ERR_OK : survey(p->f->host, &p->s, &s);

	json_decref(s.damaged_paths);
	if (e)
		return folders_failed(say, EXIT_FAILED, "cannot count the copies of \"%s\": %s",
				      p->f->name, err_text(e));
	if (s.keepers < copies)
		return folders_failed(say, EXIT_FALSE,
				      "cannot wait for %s: \"%s\" has too few other keepers. On "
				      "another device, run: peerfs keep %s all",
				      format_count(copies, "copy", "copies").text, p->f->name,
				      p->f->name);
	if (s.copies >= copies)
		return p->s.type == TYPE_FILE || p->keeping.current >= copies ? EXIT_DONE
									      : EXIT_TIME;
	for (const struct node_member *m = p->members; m < p->members + p->count; m++)
		if (m->is_full && --s.keepers < copies)
			return folders_failed(
				say, EXIT_FALSE,
				"cannot wait for %s: the keeper %s is full. To see its "
				"limits, run on %s: peerfs status",
				format_count(copies, "copy", "copies").text, m->name, m->name);
	return EXIT_TIME;
}

/* Return EXIT_DONE once a helper has this device's changes, and can be asked about the contents. */
static enum exits has_helper(const struct spot_of *p, struct folders_say *say)
{
	bool any = false;

	for (const struct node_member *m = p->members; m < p->members + p->count; m++) {
		if (m->role != ROLE_HELPER || m->self)
			continue;
		if (m->connected && !m->lacks && (p->idle || p->s.type == TYPE_FILE))
			return EXIT_DONE;
		any = true;
	}
	return any ? EXIT_TIME
		   : folders_failed(say, EXIT_FALSE,
				    "cannot wait for a helper: \"%s\" has none. Run: peerfs invite "
				    "%s --role helper --print",
				    p->f->name, p->f->name);
}

#define HOLE_EDGES_BYTES (64U << 10) /* what only a rewrite of the pack can free */

static enum exits is_evicted(struct folder *f, struct folders_say *say)
{
	if (host_is_evicting(f->host))
		return EXIT_TIME;
	struct reclaim *reclaim = host_reclaimer(f->host);
	/* An earlier failure may be over, and a retry is not due yet. */
	const enum err e = reclaim_error(reclaim) ? reclaim_now(reclaim) : ERR_OK;

	if (!e || reclaim_usage(reclaim).dead <= HOLE_EDGES_BYTES)
		return EXIT_DONE;
	return folders_failed(say, exits_of(e),
			      "cannot free all the space of the evicted contents: %s. The daemon "
			      "keeps trying. To see the result, run: peerfs status %s",
			      err_text(e), f->name);
}

static bool is_for_helper(const struct resident_wait *w)
{
	return strcmp(w->what, "helper") == 0;
}

/* Fail if this device's changes are quarantined.  They are not in the tree that others confirm. */
static enum exits check_quarantine(struct spot_of *p, struct folders_say *say)
{
	host_lock(p->f->host);
	const uint32_t count = node_aside(host_node(p->f->host), p->aside, WAIT_ASIDE_MAX);

	host_unlock(p->f->host);
	for (const struct node_aside *a = p->aside; a < p->aside + count; a++)
		if (a->why == ASIDE_LIMIT && !a->is_rejected && device_equal(&a->device, p->self))
			return folders_failed(
				say, EXIT_FALSE,
				"cannot wait: this device may have the only copy of its "
				"quarantined changes in \"%s\". Have an admin accept or reject "
				"them. To see them, run: peerfs status",
				p->f->name);
	return EXIT_DONE;
}

static enum exits is_so(struct spot_of *p, const struct resident_wait *w, struct folders_say *say)
{
	const struct node_keeping *k = &p->keeping;
	bool is;

	if (strcmp(w->what, "evicted") == 0)
		return is_evicted(p->f, say);
	if (strcmp(w->what, "fetched") == 0)
		return k->errands && (p->connected || !k->wants) ? EXIT_TIME : EXIT_DONE;
	if (!p->others)
		return folders_failed(
			say, EXIT_FALSE,
			"nothing to wait for: \"%s\" has no other member. Run: peerfs invite %s",
			p->f->name, p->f->name);
	const struct inode_id file = p->s.type == TYPE_FILE ? p->s.id : (struct inode_id){0, 0};

	if (strcmp(w->what, "pulled") != 0 && databases_are_stuck(p->f->host, file, "wait", say))
		return EXIT_FALSE;
	if (p->loading) {
		is = false;
	} else if (strcmp(w->what, "copies") == 0 || is_for_helper(w)) {
		const enum exits x =
			is_for_helper(w) ? has_helper(p, say) : has_copies(p, w->copies, say);
		if (x != EXIT_TIME)
			return x ? x : check_quarantine(p, say);
		is = false;
	} else if (strcmp(w->what, "pushed") == 0) {
		const enum exits x = guard_check_pushed(p->f, p->members, p->count, say);
		if (x == EXIT_FALSE)
			return x;
		is = !x && is_pushed(p);
	} else {
		is = p->connected && p->heard == p->connected && !p->counts.waiting_bundles &&
		     p->settled && !k->fetching && !k->lacking;
		if (!is && k->no_room && (k->fetching || k->lacking))
			return folders_failed(say, EXIT_FALSE,
					      "cannot fetch pinned or kept files: the disk of %s "
					      "has too little free space. Free some, lower "
					      "keep_free, or run: peerfs store move %s DIR",
					      p->f->store, p->f->name);
	}
	if (!is && p->paused)
		return folders_failed(say, EXIT_FALSE,
				      "cannot wait: \"%s\" is paused. Run: peerfs resume %s",
				      p->f->name, p->f->name);
	return is ? EXIT_DONE : EXIT_TIME;
}

struct wait_state {
	struct spot_of *spot;
	const struct resident_wait *request;
	struct folders_say *say;
	enum exits result;
};

static bool wait_is_over(void *arg)
{
	struct wait_state *s = arg;

	look(s->spot);
	s->result = is_so(s->spot, s->request, s->say);
	return s->result != EXIT_TIME;
}

static bool is_never_over(void *arg)
{
	(void)arg;
	return false;
}

/* A pass is expensive for both devices, so a pause follows one that finds blocks missing. */
static enum exits ask_helpers(struct spot_of *p, struct folders_say *say)
{
	const struct eventcount_limits pause = {.timeout_ms = RESIDENT_WAIT_MS / 2,
						.rest_ms = RESIDENT_WAIT_MS / 2};
	const enum exits x = deposit_check(p->f, &p->s, p->members, p->count, say);

	if (x == EXIT_TIME)
		(void)host_wait(p->f->host, pause, is_never_over, NULL);
	return x;
}

static enum exits wait_in(struct spot_of *p, const struct resident_wait *w, struct folders_say *say)
{
	const struct eventcount_limits limits = {
		.timeout_ms = RESIDENT_WAIT_MS, .rest_ms = REST_MS, .expensive = true};
	struct wait_state s = {.spot = p, .request = w, .say = say};

	if (!p->idle &&
	    (strcmp(w->what, "pushed") == 0 || strcmp(w->what, "copies") == 0 || is_for_helper(w)))
		(void)host_settle(p->f->host, 0);
	if (host_wait(p->f->host, limits, wait_is_over, &s))
		return !s.result && is_for_helper(w) ? ask_helpers(p, say) : s.result;
	/* A folder that has stopped makes no progress. */
	return health_require(p->f, say) ? EXIT_FALSE : EXIT_TIME;
}

static bool needs_members(const struct resident_wait *w)
{
	return strcmp(w->what, "evicted") != 0 && strcmp(w->what, "fetched") != 0;
}

static enum exits wait_for_folder(struct asked *a, struct folder *f, const struct resident_wait *w,
				  uint64_t *awaited)
{
	auto_free struct spot_of *p = NULL;
	enum exits x = spot_in(a->d, f, a->rest, &p, &a->say);

	if (!p)
		return x;
	p->self = &a->d->device.pub;
	x = wait_in(p, w, &a->say);
	*awaited = p->keeping.wants;
	if (x == EXIT_TIME && needs_members(w) &&
	    loop_own_removal(a->d->loop, f) == REMOVAL_REVOKED)
		return folders_failed(
			&a->say, EXIT_FALSE,
			"cannot wait: this device was revoked from \"%s\". Run: peerfs status %s",
			f->name, f->name);
	return x;
}

/* "done": whether it is so by now.  EXIT_FALSE: it is pointless to wait. */
static enum exits on_wait(struct asked *a)
{
	const struct resident_wait w = {method_text(a, "what"),
					(uint8_t)method_integer(a, "copies")};
	enum exits x = EXIT_DONE;
	uint64_t awaited = 0;
	struct folder *f;

	if (!w.what)
		return method_lacks(a, "what");
	if (a->folder)
		x = wait_for_folder(a, a->folder, &w, &awaited);
	for (uint32_t k = 0; !x && !a->folder && (f = loop_at(a->d->loop, k)); k++) {
		x = wait_for_folder(a, f, &w, &awaited);
		loop_put(a->d->loop, f);
	}
	a->result = json_pack("{s:b, s:I}", "done", !x, "pieces_awaited", (json_int_t)awaited);
	return x == EXIT_TIME ? EXIT_DONE : x;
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
	struct survey files = {.whole = false};

	host_unlock(f->host);
	look(p);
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
	x = survey_of(p, a->path, &sums, &a->say);
	if (!x)
		x = tell_path(a);
	if (!x) {
		add_sums(p, sums, a->result);
		field_set(a->result, "health", health_json(a->d, p->f));
	}
	return x;
}

static enum exits on_hold(struct asked *a)
{
	static const struct {
		const char *what;
		enum event_kind kind;
	} all[] = {{"fetch", EV_FETCH},
		   {"pin", EV_PIN},
		   {"keep", EV_KEEP},
		   {"copies", EV_COPIES},
		   {"evict", EV_EVICT}};
	const char *device = method_text(a, "device"), *what = method_text(a, "what");
	const json_int_t value = method_integer(a, "value");
	struct event ev = {.hold = {.yes = value, .copies = (uint8_t)value, .bytes = UINT64_MAX}};

	if (what && strcmp(what, "keep_helper") == 0)
		return device ? keep_helper(a, device, value) : method_lacks(a, "device");
	for (size_t k = 0; what && k < ARRAY_LEN(all); k++)
		ev.kind = strcmp(what, all[k].what) == 0 ? all[k].kind : ev.kind;
	if (!ev.kind || value < (ev.kind == EV_COPIES) || value > UINT8_MAX)
		return method_lacks(a, !ev.kind ? "what" : "value");
	return hold(a, &ev);
}

const struct method resident_methods[] = {
	{"hold", BY_PATH, on_hold, MAY_DESTROY},
	{"survey", BY_PATH, on_survey, KEEPS_DATA},
	{"why", BY_PATH, on_why, KEEPS_DATA},
	{"wait", BY_PATH | OR_ALL | NAMES_SKIPPED, on_wait, KEEPS_DATA},
	{"scrub", BY_NAME, on_scrub, MAY_DESTROY},
	{0},
};
