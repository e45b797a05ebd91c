// SPDX-License-Identifier: MIT
/*
 * claim_methods.c - the methods "claim", "claim_end" and "release" of peerfs-control(5)
 *
 * Each returns within about a second, and the client repeats it until it is done.  All state is in
 * the stored claims, so a request can go on with another daemon.
 */
#include "base/cleanup.h"
#include "codec/features.h"
#include "daemon/rpc/candidates.h"
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/claims/claim_store.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/person_devices.h"
#include "daemon/rpc/tell.h"
#include "fuse/union/unionfs.h"
#include "fuse/union/unionfs_rules.h"
#include "replica/special/toolfile.h"
#include <stdlib.h>

static const struct eventcount_limits slice = {.timeout_ms = 1000, .rest_ms = 1, .expensive = true};

struct request {
	struct daemon *daemon;
	struct folder *folder;
	struct host *host;
	const json_t *parameters;
	struct claim claim;
	struct shown file; /* the type is 0 if there is none */
	struct candidates candidates;
	struct person_devices via; /* the witnesses that --via names, or none */
	enum claim_quorum quorum; /* without --via */
	int64_t written_ms; /* the time of the claim or release that they confirm */
	struct claims list;
	struct where published;
	json_t *answer;
	enum err error;
	struct node_member members[MEMBERS_MAX];
	struct claim_witness witnesses[MEMBERS_MAX]; /* one for each member */
};

/* ---- witnesses ---- */

/* List the members that were asked and have not confirmed, and those of them that are absent. */
static void name_unconfirmed(struct request *r, enum claim_quorum quorum, uint32_t count)
{
	json_t *unconfirmed = json_array(), *absent = json_array();

	for (uint32_t i = 0; i < count; i++) {
		const struct claim_witness *w = &r->witnesses[i];

		if (!claim_rule_is_asked(quorum, w) || w->has_confirmed)
			continue;
		(void)json_array_append_new(unconfirmed, tell_text(r->members[i].name));
		if (!w->is_connected)
			(void)json_array_append_new(absent, tell_text(r->members[i].name));
	}
	field_set(r->answer, "unconfirmed", unconfirmed);
	field_set(r->answer, "disconnected", absent);
}

/* Put the members that are still needed into the answer.  The caller holds the lock. */
static enum claim_verdict count_witnesses(struct request *r, int64_t now_ms)
{
	struct node *n = host_node(r->host);
	const enum claim_quorum quorum = r->via.count ? CLAIM_ASKS_NAMED : r->quorum;
	const uint32_t count = node_members(n, r->members, MEMBERS_MAX);

	for (uint32_t i = 0; i < count; i++)
		r->witnesses[i] = claims_witness(n, &r->members[i], quorum,
						 person_devices_has(&r->via, &r->members[i].device),
						 &r->published);
	const enum claim_verdict verdict =
		claim_rule_count(quorum, r->witnesses, count, now_ms - r->written_ms);
	/* A user's claim guarantees nothing about the absent writers, so it names them. */
	const bool is_enough = verdict == CLAIM_CONFIRMED && quorum != CLAIM_ASKS_CONNECTED;

	name_unconfirmed(r, quorum, is_enough ? 0 : count);
	field_set_flag(r->answer, "awaits_connected", verdict == CLAIM_AWAITS_WITNESSES);
	field_set_flag(r->answer, "quarantine", claims_may_be_hidden(n));
	return verdict;
}

/* Require the present computers of the person whom the request names. */
static enum exits find_person(struct request *r, uint32_t count, struct folders_say *say)
{
	struct person_devices hers;
	const enum exits x =
		person_devices_find(r->daemon, r->folder->name, r->candidates.argument, &hers, say);

	for (const struct node_member *m = r->members; !x && m < r->members + count; m++)
		if (m->role != ROLE_NONE && person_devices_has(&hers, &m->device))
			r->via.at[r->via.count++] = m->device;
	return x;
}

static enum exits find_via(struct request *r, struct folders_say *say)
{
	r->candidates.argument = json_string_value(json_object_get(r->parameters, "via"));
	if (!r->candidates.argument)
		return EXIT_DONE;
	host_lock(r->host);
	const uint32_t count = node_members(host_node(r->host), r->members, MEMBERS_MAX);

	host_unlock(r->host);
	for (const struct node_member *m = r->members; m < r->members + count; m++)
		candidates_add(&r->candidates, r->folder, m, m->role != ROLE_NONE && !m->sheet);
	const struct candidate *chosen = NULL;
	enum exits x = candidates_choose(&r->candidates, &chosen, say);

	if (chosen)
		r->via = (struct person_devices){{chosen->member.device}, 1};
	if (!x && !chosen)
		x = find_person(r, count, say);
	return x || r->via.count
		       ? x
		       : folders_failed(say, EXIT_NO_SUCH,
					"\"%s\" is not a member of \"%s\". Run: peerfs devices",
					r->candidates.argument, r->folder->name);
}

/* ---- claim ---- */

/* Find the claim of this request, or the user's earlier one.  Otherwise choose a slot.  A claim
 * that has moved with its directory must be stored again, with the new path. */
static bool find_own(struct request *r)
{
	r->claim.is_held = false;
	r->claim.slot = claims_free_slot(&r->list);
	for (uint32_t i = 0; i < r->list.count; i++) {
		const struct claim *c = &r->list.at[i];
		const bool is_users = !r->claim.is_command && !c->is_command && c->is_held;

		if (!c->is_mine || c->is_lock || (c->id != r->claim.id && !is_users) ||
		    !claims_overlap(host_node(r->host), c, &r->claim))
			continue;
		r->claim.slot = c->slot;
		r->claim.id = c->is_forced ? r->claim.id : c->id;
		r->claim.is_held = c->is_held && !c->is_forced;
		if (c->is_forced || strcmp(c->path, r->claim.path) != 0)
			return false;
		r->claim = *c;
		return true;
	}
	return false;
}

static enum err write_claim(struct request *r, bool is_held)
{
	r->claim.is_held = is_held;
	r->published = (struct where){0, 0};
	r->claim.since_ms = host_wall_ms(r->host);
	return r->claim.slot < CLAIMS_SLOTS ? claim_store_put(r->host, &r->claim, NULL)
					    : fail(ERR_FULL);
}

static enum err take_step(struct request *r, enum claim_step step)
{
	switch (step) {
	case CLAIM_WITHDRAW:
		return claim_store_remove(r->host, &r->claim);
	case CLAIM_PUBLISH:
		return write_claim(r, r->claim.is_held);
	case CLAIM_TAKE:
		return write_claim(r, true);
	case CLAIM_WAIT:
		break;
	}
	return ERR_OK;
}

/* Take the next step of I3 in claims.h.  Return true if the client should get the answer now. */
static bool advance(struct request *r)
{
	const int64_t now_ms = host_wall_ms(r->host);

	host_lock(r->host);
	r->error = claims_load(host_node(r->host), &r->list);
	const bool is_stored = find_own(r);

	r->written_ms = r->claim.since_ms;
	enum claim_verdict verdict = count_witnesses(r, now_ms);
	const struct claim *rival = claims_rival(host_node(r->host), &r->list, &r->claim);
	json_t *described = claim_list_describe(host_node(r->host), &r->list, rival);

	host_unlock(r->host);
	field_set(r->answer, "rival", described ? described : json_null());
	if (r->error)
		return true;
	if (!r->claim.is_command && !r->via.count && field_flag(r->parameters, "anyway"))
		verdict = CLAIM_CONFIRMED;
	r->error = take_step(r, claims_next_step(&r->claim, is_stored, rival, verdict));
	const bool is_taken = rival && rival->is_held;
	const bool is_done = r->claim.is_held && verdict == CLAIM_CONFIRMED && !is_taken;

	field_set_flag(r->answer, "done", is_done);
	return r->error || is_done || (is_taken && !field_flag(r->parameters, "wait"));
}

static bool try_claim(void *request)
{
	claim_store_lock();
	const bool is_over = advance(request);

	claim_store_unlock();
	return is_over;
}

static void claim(struct request *r)
{
	r->claim.is_command = field_flag(r->parameters, "command");
	r->quorum = r->claim.is_command ? CLAIM_ASKS_MAJORITY : CLAIM_ASKS_CONNECTED;
	if (!r->file.type && !r->claim.is_command)
		r->error = fail(ERR_NOENT);
	if (r->error)
		return;
	const bool is_over = host_wait(r->host, slice, try_claim, r);

	/* While no member answers, records are published only on request. */
	if (!is_over && r->via.count && json_is_null(json_object_get(r->answer, "rival")) &&
	    !json_array_size(json_object_get(r->answer, "disconnected")))
		(void)host_settle(r->host, 0);
	if (!r->error && r->claim.is_held && !r->claim.is_command)
		r->error = host_fsync(r->host);
	field_set_number(r->answer, "since_ms", (uint64_t)r->claim.since_ms);
}

/* ---- release ---- */

static bool is_saved(void *request)
{
	struct request *r = request;
	struct unionfs *files =
		folders_hold_files(r->daemon, loop_get(r->daemon->loop, r->folder->name));
	const bool is_open = files && unionfs_has_writer(files, r->file.id);

	if (files)
		unionfs_rules_end(files);
	field_set_flag(r->answer, "open", is_open);
	host_lock(r->host);
	const bool is_written = node_is_written(host_node(r->host), r->file.id);

	host_unlock(r->host);
	return !is_open && !is_written;
}

static bool is_delivered(void *request)
{
	struct request *r = request;
	const int64_t now_ms = host_wall_ms(r->host);

	host_lock(r->host);
	const enum claim_verdict verdict = count_witnesses(r, now_ms);

	host_unlock(r->host);
	return verdict != CLAIM_AWAITS_WITNESSES;
}

/* Return true for a lock on a database's side file: DuckDB's PATH.wal or LMDB's PATH-lock. */
static bool locks_side_file(const struct claim *c, const char *path)
{
	const struct bytes database = toolfile_subject(bytes_text(c->path), TOOLFILE_DATABASE_LOCK);

	return c->is_lock && database.len && bytes_equal(database, bytes_text(path));
}

/* Reduce the list to the claims that the request ends, and return their number. */
static uint32_t select_released(struct request *r, bool force)
{
	uint32_t count = 0;

	host_lock(r->host);
	r->error = claims_load(host_node(r->host), &r->list);
	for (uint32_t i = 0; i < r->list.count; i++) {
		const struct claim *c = &r->list.at[i];

		if (!(claims_overlap(host_node(r->host), c, &r->claim) ||
		      (force && locks_side_file(c, r->claim.path))) ||
		    (!c->is_mine && !claims_counts(host_node(r->host), c)))
			continue;
		if (force || (c->is_mine && !c->is_command && (!c->is_lock || c->is_forced)))
			r->list.at[count++] = *c;
		else
			field_set(r->answer, "rival",
				  claim_list_describe(host_node(r->host), &r->list, c));
	}
	host_unlock(r->host);
	return r->list.count = count;
}

static void release(struct request *r)
{
	const bool force = field_flag(r->parameters, "force");

	if (!force && r->file.type && select_released(r, false) && !r->list.at[0].is_forced &&
	    !host_wait(r->host, slice, is_saved, r))
		return;
	claim_store_lock();
	field_set_number(r->answer, "released", select_released(r, force));
	for (uint32_t i = 0; !r->error && i < r->list.count; i++) {
		const struct claim *c = &r->list.at[i];

		r->error = c->is_mine ? claim_store_remove(r->host, c)
				      : claim_store_put(r->host, c, &r->claim.device);
	}
	claim_store_unlock();
	r->quorum = CLAIM_ASKS_CONNECTED;
	if (!r->error && r->list.count) {
		r->error = host_fsync(r->host);
		(void)host_wait(r->host, slice, is_delivered, r);
	}
	field_set_flag(r->answer, "done", true);
}

/* Save what a command wrote.  If its lock is gone, also end its claim, and deliver the release. */
static void end(struct request *r)
{
	const int64_t given_ms = (int64_t)field_number(r->parameters, "until_ms");
	const int64_t until_ms = given_ms ? given_ms : host_wall_ms(r->host);
	bool was_forced = false;

	r->quorum = CLAIM_TELLS_MAJORITY;
	r->written_ms = until_ms;
	if (!claim_store_end(r->daemon, r->host, r->claim.id, until_ms, &was_forced))
		field_set_flag(r->answer, "saving", !claim_store_save(r->host, until_ms));
	else if (given_ms && !host_wait(r->host, slice, is_delivered, r))
		(void)host_settle(r->host, 0); /* as in claim() */
	else
		field_set_flag(r->answer, "done", true);
	field_set_number(r->answer, "until_ms", (uint64_t)until_ms);
	field_set_flag(r->answer, "forced", was_forced);
}

/* ---- all ---- */

/* Set the path, and find the directory and the file if they exist.  ERR_XDEV: it is ignored. */
static enum err locate(struct request *r, const char *rest, bool is_claim)
{
	char *to = r->claim.path;
	struct mount_why why;

	if (strlen(rest) >= sizeof(r->claim.path))
		return fail(ERR_NAMETOOLONG);
	if (is_claim && !folders_why(r->daemon, r->folder, rest, &why) &&
	    (why.exists ? why.entry.private : why.ruling.ignored))
		return fail(ERR_XDEV);
	for (size_t len; (len = strcspn(rest += strspn(rest, "/"), "/")); rest += len) {
		if (name_ok((struct bytes){(const uint8_t *)rest, len}))
			to = mempcpy(stpcpy(to, to == r->claim.path ? "" : "/"), rest, len);
		else if (len > 1) /* "." is left out */
			return fail(ERR_INVAL);
	}
	host_lock(r->host);
	const enum err e =
		node_may_write(host_node(r->host))
			? tell_walk(node_view(host_node(r->host)), r->claim.path, &r->file)
			: fail(ERR_ROFS);

	r->claim.dir = claims_named_place(host_node(r->host), &r->claim).parent;
	host_unlock(r->host);
	if (e)
		r->file.type = 0;
	if (is_claim && r->file.type == TYPE_DIR)
		return fail(ERR_ISDIR);
	return e == ERR_NOENT || (e == ERR_NOTDIR && !is_claim) ? ERR_OK : e;
}

static const char *reason_of(enum err e)
{
	if (e == ERR_ISDIR)
		return "it is a directory, and only files can be claimed";
	if (e == ERR_XDEV)
		return "it is ignored, so other computers do not see it";
	return e == ERR_FULL ? "this computer has too many claims. Run: peerfs claims"
			     : err_text(e);
}

static enum exits on_claim(struct asked *a)
{
	const bool is_claim = strcmp(a->method, "claim") == 0;

	if (strcmp(a->method, "release") != 0 && !field_number(a->parameters, "id"))
		return method_lacks(a, "id");
	struct request *r = calloc(1, sizeof(*r));

	if (!r)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	r->folder = a->folder;
	r->daemon = a->d;
	r->host = r->folder->host;
	r->parameters = a->parameters;
	r->claim = (struct claim){.device = a->d->device.pub, .is_mine = true};
	r->claim.id = field_number(a->parameters, "id");
	r->answer = json_pack("{s:b, s:s}", "done", false, "folder", r->folder->name);
	enum exits x = health_require(r->folder, &a->say) ? EXIT_FAILED : find_via(r, &a->say);

	if (!x && strcmp(a->method, "claim_end") == 0)
		end(r);
	else if (!x && !(r->error = locate(r, a->rest, is_claim)))
		(is_claim ? claim : release)(r);
	if (r->error)
		x = folders_failed(&a->say, exits_of(r->error), "cannot %s %s: %s",
				   is_claim ? "claim" : "release", a->path, reason_of(r->error));
	a->result = r->answer;
	claims_fini(&r->list);
	free(r);
	a->changes_tree = true;
	return x;
}

static enum exits on_claims(struct asked *a)
{
	a->result = json_pack("{s:o}", "claims", claim_list_all(a->d, a->name));
	return EXIT_DONE;
}

const struct method claim_methods[] = {
	{"claim", BY_PATH | OWN_WAIT, on_claim, KEEPS_DATA},
	{"claim_end", BY_PATH | OWN_WAIT, on_claim, KEEPS_DATA},
	{"release", BY_PATH | OWN_WAIT, on_claim, KEEPS_DATA},
	{"claims", BY_NAME | OR_ALL | AT_ONCE, on_claims, KEEPS_DATA},
	{0},
};
