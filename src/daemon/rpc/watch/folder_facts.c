// SPDX-License-Identifier: MIT
/*
 * folder_facts.c - see folder_facts.h
 *
 * Metrics and events ask again and again, so the facts that need a walk of the tree, called the
 * survey, are cached.  Add such a fact in take_survey(), and any other in add_folder().  With
 * FACTS_CACHED:
 *
 * I1  An unchanged folder is not surveyed again, so that its disk can sleep.  Only a survey that
 *     ran out of time, as on a cold disk, gets up to TRIES tries.
 * I2  After a survey, the next one waits REST_FACTOR times as long as that one took.
 * I3  Gathering does not step the replica each time: a step wakes "events", which asks again.
 */
#include "daemon/rpc/watch/folder_facts.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/contents/ignore_methods.h"
#include "daemon/rpc/contents/space.h"
#include "daemon/rpc/contents/survey.h"
#include "daemon/rpc/databases.h"
#include "daemon/rpc/health/guard.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/health/unavailable.h"
#include "daemon/rpc/purge/purge_status.h"
#include "daemon/rpc/tell.h"
#include "daemon/unopened.h"
#include "os/clock.h"
#include "os/field.h"
#include "replica/parts/keeping/node_copies.h"
#include "replica/parts/load/node_backfill.h"

#define SURVEY_USEC 200000 /* spent on finding the files of a folder that are not safe */
#define SMALL_FOLDER_FILES 10000 /* up to this number, even safe files are added up */
#define TRIES 3
#define REST_FACTOR 100
#define MINUTE_USEC UINT64_C(60000000)
#define REQUEST_USEC 1000000 /* after this time, a request repeats no more cached surveys */

struct gathering {
	struct daemon *daemon;
	enum facts_depth depth;
	uint64_t began_usec;
	json_t *old_surveys, *surveys; /* the cache before and after */
	bool checks_clocks, is_outdated;
};

struct facts {
	struct folder *f;
	json_t *json;
	struct node_keeping keeping;
	struct backfill_status history;
	struct node_member members[MEMBERS_MAX];
	struct survey_sum only_on[MEMBERS_MAX];
	uint32_t count;
};

/* A request works on a copy, and then replaces all surveys, which drops those of closed folders. */
static struct {
	pthread_mutex_t lock;
	json_t *surveys; /* folder ID -> "facts", "stamp", "tries" and "rested_usec" */
	uint64_t clocks_due_usec;
} cache = {.lock = PTHREAD_MUTEX_INITIALIZER};

static const struct shown root = {
	.kind = SHOWN_ROOT, .type = TYPE_DIR, .id = INODE_ROOT, .file = INODE_ROOT};

/* ---- the survey ---- */

/* Return true if every file is known to be in two places, without a look at the files. */
static bool has_two_full_copies(const struct facts *p)
{
	host_lock(p->f->host);
	const bool is_here = node_copies_has_everything(host_node(p->f->host));

	host_unlock(p->f->host);
	return p->keeping.complete + is_here >= 2;
}

static void add_copies(struct facts *p, json_t *o, bool quick)
{
	const struct node_keeping *k = &p->keeping;
	json_t *lost = json_array();
	struct survey s = {.until_usec = clock_usec() + SURVEY_USEC,
			   .no_holder_paths = lost,
			   .members = p->members,
			   .only_on = p->only_on,
			   .member_count = p->count};
	const bool has_two = has_two_full_copies(p);
	uint32_t admins = 0;

	if (!quick && (!has_two || field_number(p->json, "files") <= SMALL_FOLDER_FILES) &&
	    !health_index_is_damaged(p->f))
		(void)!survey(p->f->host, &root, &s);
	json_decref(s.damaged_paths);
	if (s.whole) {
		field_set_number(o, "size", s.all.bytes);
		field_set_number(o, "local", survey_local(&s));
	}
	/* A helper's tree is empty, so it cannot tell where the files are. */
	const bool counted = s.whole, safe = !field_is(p->json, "role", "helper") &&
					     !s.single.files &&
					     (has_two || (counted && s.copies && k->current));
	const int64_t lacking_since_ms = s.lacking_since_ms;
	json_t *only_on = survey_only_on_json(&s);

	if (k->complete && k->complete == k->keepers)
		s = (struct survey){.whole = true, .copies = k->complete, .keepers = k->complete};
	const bool unassigned = s.all.files && !s.keepers;

	s.copies = s.whole ? MAX(MIN(s.copies, k->current), k->complete) : k->complete;
	for (uint32_t i = 0; i < p->count; i++)
		admins += p->members[i].role == ROLE_ADMIN; /* a recovery key is one too */
	field_set(o, "safety",
		  json_pack("{s:i, s:i, s:i, s:b, s:I, s:I, s:o, s:b, s:o, s:b, s:b, s:o, s:i}",
			    "copies", (int)s.copies, "copies_wanted", (int)k->wanted, "keepers",
			    (int)k->keepers, "whole", s.whole, "only_here_files",
			    (json_int_t)s.only_here.files, "only_here_bytes",
			    (json_int_t)s.only_here.bytes, "unkept", survey_unkept_json(&s),
			    "needs_keeper", unassigned, "no_holder_paths", lost, "safe", safe,
			    "counted", counted, "only_on", only_on, "admins", (int)admins));
	field_set_signed(json_object_get(o, "safety"), "lacking_since_ms", lacking_since_ms);
}

static json_t *take_survey(const struct gathering *g, struct facts *p)
{
	json_t *o = json_pack("{s:O}", "name", json_object_get(p->json, "name"));

	ignore_methods_add_status(g->daemon, o, g->depth == FACTS_QUICK);
	add_copies(p, o, g->depth == FACTS_QUICK);
	return o;
}

/* Return a number that changes when a survey may give another result.  It fits a JSON integer. */
static uint64_t stamp_of(const struct facts *p)
{
	static const char *const keys[] = {"files",      "pieces",        "members",
					   "connection", "ignored_files", "ignored_bytes"};
	const struct node_keeping *k = &p->keeping;

	host_lock(p->f->host);
	const uint64_t parts[] = {p->f->opened_usec,
				  files_journal_end(host_files(p->f->host)),
				  node_settled(host_node(p->f->host)),
				  k->keepers,
				  k->complete,
				  k->current,
				  k->silent,
				  k->fetching};

	host_unlock(p->f->host);
	uint64_t stamp = hash_xxh(BYTES_OF(parts), 0);

	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		stamp = hash_xxh(bytes_text(keys[i]), stamp + field_number(p->json, keys[i]));
	return stamp >> 1;
}

static void add_survey(struct gathering *g, struct facts *p)
{
	const char *id = field_text(p->json, "id");
	const uint64_t stamp = stamp_of(p), began = clock_usec();
	json_t *entry = json_object_get(g->old_surveys, id);
	const json_t *safety = json_object_get(json_object_get(entry, "facts"), "safety");
	const uint64_t tries =
		field_number(entry, "stamp") == stamp ? field_number(entry, "tries") : 0;
	const bool is_current = tries >= (field_flag(safety, "whole") ? 1 : TRIES); /* I1 */
	const bool must_wait = began < field_number(entry, "rested_usec") || /* I2 */
			       began > g->began_usec + REQUEST_USEC;

	if (entry && g->depth == FACTS_CACHED && (is_current || must_wait)) {
		g->is_outdated |= !is_current;
		json_incref(entry);
	} else {
		entry = json_pack("{s:o}", "facts", take_survey(g, p));
		field_set_number(entry, "stamp", stamp);
		field_set_number(entry, "tries", tries + 1);
		field_set_number(entry, "rested_usec",
				 began + MIN((clock_usec() - began) * REST_FACTOR, MINUTE_USEC));
	}
	(void)json_object_update(p->json, json_object_get(entry, "facts"));
	field_set(g->surveys, id, entry);
}

/* ---- all facts ---- */

static void add_keeping(const struct facts *p, json_t *o)
{
	const struct node_keeping *k = &p->keeping;

	field_set_number(o, "keepers", k->keepers);
	field_set_number(o, "keepers_current", k->current);
	field_set_number(o, "keepers_complete", k->complete);
	field_set_number(o, "copies_wanted", k->wanted);
	field_set_flag(o, "keeps", k->keeps);
	field_set_flag(o, "has_promise", k->has_promise);
	field_set_flag(o, "was_keeping_helper", k->was_keeping_helper);
	field_set_flag(o, "no_room", k->no_room);
	tell_put(o, "streaming",
		 k->streaming == CACHE_STREAMS_SIZE   ? "cache_size"
		 : k->streaming == CACHE_STREAMS_DISK ? "keep_free"
						      : "");
	field_set_flag(o, "fetching",
		       k->fetching || k->errands || (k->keeps && p->history.is_fetching));
	field_set_flag(o, "pins", k->pins);
	field_set_number(o, "pieces_awaited", k->wants);
	field_set_number(o, "files_lacking", k->lacking);
	field_set(o, "unavailable_files", unavailable_json(p->f->host, &root));
	field_set_number(o, "working_set_unavailable", k->used_unavailable);
	field_set_number(o, "working_set_no_space", k->used_no_space);
	field_set_number(o, "pieces_damaged", k->damaged);
	field_set_number(o, "evicted_bytes", k->evicted);
	field_set_number(o, "scrubbed_ms", (uint64_t)host_scrubbed_ms(p->f->host));
}

static void add_folder(struct gathering *g, struct folder *f, json_t *o)
{
	auto_free struct facts *p = calloc(1, sizeof(*p));
	struct daemon *d = g->daemon;

	if (!p)
		return;
	p->f = f;
	p->json = o;
	host_lock(f->host);
	node_keeping(host_node(f->host), &p->keeping);
	node_backfill_status(host_node(f->host), &p->history);
	p->count = node_members(host_node(f->host), p->members, MEMBERS_MAX);
	host_unlock(f->host);
	add_survey(g, p);
	add_keeping(p, o);
	field_set(o, "purge", purge_status_json(f->host));
	field_set(o, "claims", claim_list_folder(d, f));
	field_set(o, "databases", databases_json(f->host));
	field_set(o, "outdated_databases", databases_outdated_json(f->host));
	health_add(d, f, o);
	guard_add_status(f, o);
	field_set(o, "space", g->depth == FACTS_FRESH ? space_json(d, f) : space_last_json(d, f));
	if (g->checks_clocks && json_array_size(json_object_get(o, "clocks")))
		host_check_clocks(f->host);
}

json_t *folder_facts_gather(struct daemon *d, enum facts_depth depth)
{
	struct gathering g = {
		.daemon = d, .depth = depth, .began_usec = clock_usec(), .surveys = json_object()};
	json_t *status = tell_status(d), *folder;
	size_t i;

	(void)pthread_mutex_lock(&cache.lock);
	g.old_surveys = json_deep_copy(cache.surveys);
	g.checks_clocks = depth != FACTS_CACHED || g.began_usec >= cache.clocks_due_usec; /* I3 */
	if (g.checks_clocks)
		cache.clocks_due_usec = g.began_usec + MINUTE_USEC;
	(void)pthread_mutex_unlock(&cache.lock);
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		struct folder *f = loop_get(d->loop, field_text(folder, "name"));

		if (!f)
			continue;
		add_folder(&g, f, folder);
		loop_put(d->loop, f);
	}
	(void)pthread_mutex_lock(&cache.lock);
	if (depth != FACTS_QUICK) {
		json_decref(cache.surveys);
		cache.surveys = json_deep_copy(g.surveys);
	}
	(void)pthread_mutex_unlock(&cache.lock);
	json_decref(g.surveys);
	json_decref(g.old_surveys);
	field_set(status, "unopened", unopened_json(d->unopened));
	field_set_flag(status, "systemd", manager_is_there());
	if (g.is_outdated)
		field_set_flag(status, "outdated", true);
	return status;
}
