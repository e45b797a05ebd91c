// SPDX-License-Identifier: MIT
/* guard.c - alerts and held changes in the answers of the control socket: see guard.h */
#include "daemon/rpc/health/guard.h"
#include "base/escape.h"
#include "base/format.h"
#include "daemon/folders_impl.h"
#include "daemon/rpc/tell.h"
#include "os/field.h"
#include "replica/parts/accept/node_guard.h"
#include <stdlib.h>

#define WORD_MAX (4 * MEMBER_NAME_MAX + 16)
/* The wait is only for earlier saves whose ingestion makes progress, so it needs no deadline. */
#define INGESTION_WAIT ((struct eventcount_limits){.timeout_ms = EVENTCOUNT_FOREVER, .rest_ms = 20})

static const struct node_member *find_member(const struct node_member *members, uint32_t count,
					     const struct device_id *d)
{
	for (uint32_t k = 0; k < count; k++)
		if (device_equal(&members[k].device, d))
			return &members[k];
	return NULL;
}

static const char *name_of(const struct node_member *members, uint32_t count,
			   const struct device_id *d)
{
	const struct node_member *m = find_member(members, count, d);

	return m ? m->name : "";
}

/* ---- status ---- */

static const char *const kinds[] = {[ALERT_MASS_CHANGE] = "mass change",
				    [ALERT_LARGE_SHARE] = "large change",
				    [ALERT_MANY_DELETED] = "many deleted"};

static json_t *events_json(struct node *n, const struct device_id *author, bool is_own,
			   int64_t now_ms)
{
	json_t *list = json_array();
	struct alert event;

	for (uint64_t cursor = UINT64_MAX; node_guard_next_event(n, author, &cursor, &event);) {
		json_t *o =
			json_pack("{s:s, s:I, s:I}", "why", kinds[event.kind], "files",
				  (json_int_t)event.files, "began_ms", (json_int_t)event.since_ms);

		field_set_flag(o, "recent", node_guard_is_recent(&event, now_ms));
		field_set_flag(o, "own", is_own);
		field_set_flag(o, "only_deletes", node_guard_only_deletes(n, &event));
		tell_put(o, "directory", node_guard_directory(n, &event));
		(void)json_array_append_new(list, o);
	}
	return list;
}

static json_t *alert_json(struct node *n, const struct alert *a, const struct node_member *author,
			  int64_t now_ms)
{
	const char *name = author ? author->name : "";
	char id[2 * sizeof(a->device.b) + 1];

	ids_hex(BYTES_OF(a->device.b), id);
	return json_pack("{s:o, s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:b, s:o}", "name",
			 tell_text(name), "device", id, "why", kinds[a->kind], "files",
			 (json_int_t)a->latest.files, "time_ms",
			 (json_int_t)MIN(a->latest.first_ms, now_ms), "changes",
			 (json_int_t)a->changes, "total_files", (json_int_t)a->files, "since_ms",
			 (json_int_t)MIN(a->since_ms, now_ms), "needs_admin",
			 node_guard_needs_admin(n, &a->device), "events",
			 events_json(n, &a->device, author && author->self, now_ms));
}

/* The changes of this device may wait for those of another, which is then the one to decide on. */
static void name_cause(struct node *n, const struct node_member *members, uint32_t count,
		       json_t *holder)
{
	const char *id = json_string_value(json_object_get(holder, "device"));
	struct node_guard_peer peer;
	struct device_id d;

	if (!id || !ids_unhex(id, d.b, sizeof(d.b)))
		return;
	node_guard_peer(n, &d, &peer);
	field_set(holder, "author", tell_text(name_of(members, count, &peer.cause)));
}

void guard_add_status(struct folder *f, json_t *status)
{
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	const json_t *holders = json_object_get(status, "set_aside_by");
	struct alert alert;

	if (!members)
		return;
	const int64_t now_ms = host_wall_ms(f->host);
	json_t *list = json_array();

	host_lock(f->host);
	struct node *n = host_node(f->host);
	const uint32_t count = node_members(n, members, MEMBERS_MAX);

	for (uint32_t cursor = 0; node_guard_next_alert(n, &cursor, &alert);)
		(void)json_array_append_new(
			list,
			alert_json(n, &alert, find_member(members, count, &alert.device), now_ms));
	for (size_t k = 0; k < json_array_size(holders); k++)
		name_cause(n, members, count, json_array_get(holders, k));
	host_unlock(f->host);
	field_set(status, "alerts", list);
	free(members);
}

/* ---- decisions ---- */

static enum err find_alert(struct folder *f, const struct device_id *author, struct alert *ret)
{
	host_lock(f->host);
	const enum err e = node_guard_alert(host_node(f->host), author, ret);

	host_unlock(f->host);
	return e;
}

bool guard_has_alert(struct folder *f, const struct device_id *author)
{
	struct alert alert;

	return !find_alert(f, author, &alert);
}

static bool find_event(struct folder *f, const struct device_id *author, int64_t began_ms,
		       struct alert *ret)
{
	uint64_t cursor = UINT64_MAX;
	bool found = false;

	host_lock(f->host);
	while (!found && node_guard_next_event(host_node(f->host), author, &cursor, ret))
		found = ret->since_ms == began_ms;
	host_unlock(f->host);
	return found;
}

bool guard_has_event(struct folder *f, const struct device_id *author, int64_t began_ms)
{
	struct alert event;

	return find_event(f, author, began_ms, &event);
}

static json_t *list_json(const struct revert_list *l)
{
	static const char *const reasons[] = {[REVERT_EDITED] = "changed since",
					      [REVERT_TAKEN] = "name taken",
					      [REVERT_SEPARATE] = "separate work",
					      [REVERT_EXPIRED] = "version expired"};
	json_t *paths = json_array();

	for (uint64_t k = 0; k < MIN(l->count, (uint64_t)REVERT_LISTED); k++) {
		json_t *o = json_object();

		tell_put(o, "path", l->at[k].path);
		if (l->at[k].reason != REVERT_RESTORED)
			field_set_text(o, "why", reasons[l->at[k].reason]);
		(void)json_array_append_new(paths, o);
	}
	return json_pack("{s:I, s:o}", "count", (json_int_t)l->count, "paths", paths);
}

struct undoing {
	struct host *host;
	const struct alert *alert;
	struct revert *revert;
	enum err error;
};

static bool try_undo_step(void *undoing)
{
	struct undoing *u = undoing;
	struct event ev = {.kind = EV_DECIDE, .by_daemon = true, .decide = {u->alert, u->revert}};

	u->error = host_step(u->host, &ev);
	return u->error != ERR_AGAIN;
}

static enum err undo(struct folder *f, const struct alert *alert, json_t *result)
{
	struct revert *revert = revert_new(alert);
	enum err e = revert ? ERR_OK : fail(ERR_NOMEM);

	while (!e && !revert_is_done(revert)) {
		struct undoing u = {f->host, alert, revert, ERR_AGAIN};

		(void)host_pace(f->host, 0);
		(void)host_wait(f->host, INGESTION_WAIT, try_undo_step, &u);
		e = u.error;
	}
	if (!e && result) {
		const struct revert_result *r = revert_result(revert);

		field_set(result, "restored", list_json(&r->restored));
		field_set(result, "brought_back", list_json(&r->brought_back));
		field_set(result, "reverted", list_json(&r->reverted));
		field_set(result, "left", list_json(&r->left));
		field_set_number(result, "unchanged", r->unchanged);
		field_set_signed(result, "earlier_changes", (json_int_t)alert->changes - 1);
	}
	revert_free(revert);
	return e;
}

static enum exits explain(const struct folder *f, const char *verb, enum err e,
			  struct folders_say *say)
{
	if (e == ERR_ROFS)
		return folders_failed(say, EXIT_REFUSED,
				      "cannot %s the mass change in \"%s\": this computer may not "
				      "write. Run the command on a writer's or an admin's computer",
				      verb, f->name);
	if (e == ERR_REFUSED)
		return folders_failed(
			say, EXIT_REFUSED,
			"cannot %s the mass deletion in \"%s\": it would also delete "
			"the files of the people who invited you, so they decide. Ask "
			"them to run: peerfs status",
			verb, f->name);
	if (e)
		return folders_failed(say, exits_of(e),
				      "cannot %s the mass change in \"%s\": %s. Remove the cause "
				      "and run the command again; it continues where it stopped",
				      verb, f->name, err_text(e));
	return EXIT_DONE;
}

enum exits guard_decide(struct folder *f, const struct node_member *author, bool accept,
			json_t *result, struct folders_say *say)
{
	struct alert alert;
	enum err e = find_alert(f, &author->device, &alert);

	if (e == ERR_NOENT)
		return EXIT_DONE;
	if (!e && accept)
		e = host_step(f->host, &(struct event){.kind = EV_DECIDE, .decide.alert = &alert});
	else if (!e)
		e = undo(f, &alert, result);
	if (!e && accept)
		field_set_number(result, "dismissed", alert.changes);
	return explain(f, accept ? "accept" : "reject", e, say);
}

enum exits guard_reject_event(struct folder *f, const struct device_id *author, int64_t began_ms,
			      json_t *result, struct folders_say *say)
{
	struct alert event;

	if (!find_event(f, author, began_ms, &event))
		return EXIT_DONE;
	return explain(f, "reject", undo(f, &event, result), say);
}

/* ---- alerts that a restore has settled ---- */

static void on_trial_next(void *arg, struct dot *dot, uint64_t *t)
{
	(void)arg;
	*dot = (struct dot){1, 1};
	*t = 1;
}

static enum err on_trial_emit(void *arg, struct record *record)
{
	(void)arg, (void)record;
	return ERR_CANCELED;
}

static bool on_trial_written(void *node, struct inode_id inode)
{
	return node_is_written(node, inode);
}

/* Try to undo a change, but stop at the first record.  If all is back, that is the decision. */
static bool is_restored(struct host *h, const struct alert *alert)
{
	const struct emitter refusing = {NULL, on_trial_next, on_trial_emit};
	struct revert *trial = revert_new(alert);
	enum err e = ERR_OK;

	if (!trial)
		return false;
	host_lock(h);
	while (!e && !revert_is_done(trial)) {
		e = revert_step(trial, node_view(host_node(h)), &refusing,
				&(struct revert_hooks){host_node(h), on_trial_written});
		host_yield(h);
	}
	host_unlock(h);
	const struct revert_result *r = revert_result(trial);
	/* The author's separate work comes last in that list, and is no part of the change. */
	const bool lacks_files = r->left.count && r->left.at[0].reason != REVERT_SEPARATE;
	const bool is_back = revert_is_done(trial) && r->unchanged && !lacks_files;

	revert_free(trial);
	return is_back;
}

static bool next_alert(struct host *h, uint32_t *cursor, struct alert *ret)
{
	host_lock(h);
	const bool found = node_guard_next_alert(host_node(h), cursor, ret);

	host_unlock(h);
	return found;
}

void guard_end_restored(struct folder *f)
{
	struct alert alert;

	for (uint32_t cursor = 0; next_alert(f->host, &cursor, &alert);) {
		if (alert.changes != 1) /* The user has to decide about the others. */
			continue;
		if (is_restored(f->host, &alert))
			(void)!undo(f, &alert, NULL);
	}
}

/* ---- wait --pushed ---- */

static enum exits fail_held(const struct folder *f, const char *holder, const char *author,
			    struct folders_say *say)
{
	char word[WORD_MAX];

	escape_shell(author, word, sizeof(word));
	return folders_failed(say, EXIT_FALSE,
			      "cannot push the changes in \"%s\": \"%s\" holds them back after a "
			      "mass change. On that computer, run: peerfs accept %s %s",
			      f->name, holder, word, f->name);
}

enum exits guard_check_pushed(struct folder *f, const struct node_member *members, uint32_t count,
			      struct folders_say *say)
{
	enum exits x = EXIT_DONE;

	for (const struct node_member *m = members; m < members + count; m++) {
		struct node_guard_peer peer;

		if (!m->connected && !m->aside)
			continue;
		host_lock(f->host);
		node_guard_peer(host_node(f->host), &m->device, &peer);
		host_unlock(f->host);
		if (peer.holds)
			return fail_held(f, m->name, name_of(members, count, &peer.cause), say);
		if (peer.unconfirmed && m->connected)
			x = EXIT_TIME;
	}
	return x;
}
