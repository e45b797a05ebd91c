// SPDX-License-Identifier: MIT
/* bucket_methods.c - the control methods for a folder's bucket */
#include "daemon/rpc/bucket/bucket_methods.h"
#include "base/format.h"
#include "daemon/rpc/databases.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/bucket/bucket_claim.h"
#include "folder/bucket/hostbucket.h"

#define WAIT_MS 500 /* the longest wait of one call */
#define REST_MS 5

static const char *error_name(const struct hostbucket_status *s)
{
	if (s->error == ERR_REFUSED)
		return "refused";
	if (s->error == ERR_BUSY)
		return "taken";
	if (s->error == ERR_NOSPC)
		return s->disk_full ? "disk_full" : "quota";
	return "unreachable";
}

static json_t *facts_json(const struct hostbucket_status *s)
{
	const struct {
		const char *key;
		uint64_t value;
	} numbers[] = {
		{"objects", s->objects},
		{"bucket_bytes", s->bucket_bytes},
		{"live_bytes", s->live_bytes},
		{"obsolete_bytes", s->obsolete_bytes},
		{"pending_bytes", s->pending_bytes},
		{"cached_bytes", s->cached_bytes},
		{"damaged_objects", s->damaged_objects},
		{"unknown_objects", s->unknown_objects},
		{"requests", s->requests},
		{"old_versions", s->versions.count},
		{"old_version_bytes", s->versions.bytes},
	};
	json_t *object = json_pack(
		"{s:s, s:b, s:b, s:b, s:b, s:b, s:s*}", "state",
		s->state == HOSTBUCKET_LEAVING ? "leaving" : "active", "log_pending",
		s->log_pending, "read_only", s->is_read_only, "versioned",
		(s->traits & OBJECTS_VERSIONED) || s->versions.may_exist, "has_old_versions",
		s->versions.may_exist, "refuses_deletions", (s->traits & OBJECTS_UNDELETABLE) != 0,
		"skipped_object", s->skipped[0] ? s->skipped : NULL);

	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		field_set_number(object, numbers[i].key, numbers[i].value);
	if (!s->error)
		return object;
	tell_put(object, "error", error_name(s));
	tell_put(object, "problem", s->problem[0] ? s->problem : err_text(s->error));
	field_set_signed(object, "failing_since_ms", s->failing_since_ms);
	return object;
}

void bucket_methods_add_facts(struct host *h, json_t *object)
{
	const struct hostbucket_status status = hostbucket_status(h);

	if (status.state != HOSTBUCKET_NONE)
		field_set(object, "bucket", facts_json(&status));
}

static json_t *folder_json(const struct folder *f)
{
	json_t *object = json_object();

	tell_put(object, "name", f->name);
	tell_put(object, "store", f->store);
	bucket_methods_add_facts(f->host, object);
	return object;
}

static json_t *all_folders_json(struct daemon *d)
{
	json_t *with = json_array(), *without = json_array();
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		if (hostbucket_status(f->host).state == HOSTBUCKET_NONE)
			(void)json_array_append_new(without, tell_text(f->name));
		else
			(void)json_array_append_new(with, folder_json(f));
		loop_put(d->loop, f);
	}
	return json_pack("{s:o, s:o}", "folders", with, "without_bucket", without);
}

/* Describe one folder, or all that have a bucket. */
static enum exits on_bucket_status(struct asked *a)
{
	a->result = a->folder ? json_pack("{s:[o]}", "folders", folder_json(a->folder))
			      : all_folders_json(a->d);
	return EXIT_DONE;
}

/* ---- set and unset ---- */

static enum exits refuse_read_only(const struct folder *f, struct folders_say *say)
{
	return folders_failed(say, EXIT_REFUSED,
			      "cannot change the bucket of \"%s\": the folder was recovered with "
			      "--read-only. To remove it from this computer, run: peerfs leave %s",
			      f->name, f->name);
}

/* A device that already has a bucket must be able to renew its credentials in any case.  One that
 * takes a prefix over needs the contents before it can be a keeper. */
static enum exits check_role(const struct daemon *d, struct folder *f, bool take_over,
			     struct folders_say *say)
{
	struct node_keeping keeping;

	if (take_over && hostbucket_is_read_only(f->host))
		return refuse_read_only(f, say);
	host_lock(f->host);
	const enum role role = node_role(host_node(f->host), &d->device.pub);

	node_keeping(host_node(f->host), &keeping);
	host_unlock(f->host);
	if (keeping.keeps || role == ROLE_HELPER || (take_over && role >= ROLE_WRITER) ||
	    hostbucket_status(f->host).state != HOSTBUCKET_NONE)
		return EXIT_DONE;
	return folders_failed(say, EXIT_REFUSED,
			      "cannot set a bucket for \"%s\": only a helper or a computer with a "
			      "full copy can have one. %s: peerfs keep %s all",
			      f->name,
			      role >= ROLE_WRITER
				      ? "To give this computer a full copy, run"
				      : "Have an admin make this computer a writer, then run",
			      f->name);
}

static enum exits claim(struct folder *f, bool take_over, struct folders_say *say)
{
	char problem[OBJECTS_PROBLEM_MAX] = "";
	const enum err e = hostbucket_set(f->host, take_over, problem);

	if (e == ERR_BUSY)
		return folders_failed(
			say, EXIT_REFUSED,
			"cannot use the bucket: another computer uses this prefix. Choose another "
			"prefix. If that computer is gone for good, add --take-over.");
	if (e == ERR_EXIST)
		return folders_failed(
			say, EXIT_REFUSED,
			"cannot use the bucket: this prefix belongs to another folder. "
			"Choose another prefix.");
	if (e == ERR_NOENT)
		return folders_failed(say, EXIT_REFUSED, "cannot use the bucket: %s", problem);
	if (e)
		return folders_failed(
			say, e == ERR_REFUSED || e == ERR_NOSPC ? exits_of(e) : EXIT_FAILED,
			"cannot use the bucket: %s", problem[0] ? problem : err_text(e));
	return EXIT_DONE;
}

/* With "check", only test whether this device may have a bucket. */
static enum exits on_bucket_set(struct asked *a)
{
	const bool check = field_flag(a->parameters, "check");
	const bool take_over = field_flag(a->parameters, "take_over");
	enum exits x = check_role(a->d, a->folder, take_over, &a->say);

	if (!x && !check)
		x = claim(a->folder, take_over, &a->say);
	char name[OBJECTS_NAME_MAX];

	bucket_claim_name(files_local(host_files(a->folder->host))->store_id, name);
	a->result = folder_json(a->folder);
	if (check)
		field_set_text(a->result, "claim", name);
	return x;
}

static enum exits start_leaving(struct folder *f, struct folders_say *say)
{
	const enum err e = hostbucket_unset(f->host);
	const struct hostbucket_status s = hostbucket_status(f->host);

	if (e == ERR_NOENT)
		return folders_failed(say, EXIT_FALSE, "\"%s\" has no bucket", f->name);
	if (e == ERR_ROFS)
		return refuse_read_only(f, say);
	if (e == ERR_BUSY && s.skipped[0])
		return folders_failed(say, EXIT_FAILED,
				      "cannot bring the contents of \"%s\" back: the object %s "
				      "cannot be read. Run: peerfs bucket status %s",
				      f->name, s.skipped, f->name);
	if (e == ERR_BUSY)
		return folders_failed(say, EXIT_FAILED,
				      "cannot bring the contents of \"%s\" back during a "
				      "take-over. First run: peerfs bucket wait %s",
				      f->name, f->name);
	if (e == ERR_NOSPC)
		return folders_failed(
			say, EXIT_NO_SPACE,
			"cannot bring the contents of \"%s\" back: they take %s, which "
			"does not fit on the store's disk. To move the store to a "
			"larger disk, run: peerfs store move %s DIR",
			f->name, format_bytes(s.live_bytes).text, f->name);
	if (e)
		return folders_failed(say, EXIT_FAILED,
				      "cannot bring the contents of \"%s\" back: %s", f->name,
				      err_text(e));
	return EXIT_DONE;
}

static enum exits on_bucket_unset(struct asked *a)
{
	const enum exits x = start_leaving(a->folder, &a->say);

	a->result = folder_json(a->folder);
	return x;
}

/* ---- waiting ---- */

struct wait_state {
	struct host *host;
	bool has_hurried;
};

/* Return true if all writes are in packs, and this device is fetching nothing that it must keep. */
static bool is_settled(struct host *h)
{
	struct node_keeping keeping;

	host_lock(h);
	const bool idle = node_idle(host_node(h));

	node_keeping(host_node(h), &keeping);
	host_unlock(h);
	if (!idle) /* Some writes are not in packs yet. */
		return false;
	if (keeping.fetching)
		return false;
	if (keeping.has_postponed) /* Downloads wait for an unmetered connection. */
		return false;
	return !keeping.lacking;
}

static bool are_transfers_over(void *arg)
{
	struct wait_state *w = arg;
	const bool settled = is_settled(w->host); /* first, so that the status includes its packs */
	const struct hostbucket_status s = hostbucket_status(w->host);

	if (s.state == HOSTBUCKET_NONE)
		return true;
	if (s.state == HOSTBUCKET_ACTIVE && settled && !s.pending_bytes && !s.log_pending &&
	    !s.error && !s.damaged_objects)
		return true;
	/* Hurrying while contents still arrive would make many small objects. */
	if ((settled || s.error) && !w->has_hurried) {
		hostbucket_hurry(w->host);
		w->has_hurried = true;
	}
	return false;
}

static enum exits check_can_wait(struct folder *f, struct folders_say *say)
{
	if (host_health(f->host).stop)
		return folders_failed(say, EXIT_FALSE,
				      "cannot wait: \"%s\" has stopped. Run: peerfs status %s",
				      f->name, f->name);
	if (hostbucket_status(f->host).state == HOSTBUCKET_ACTIVE &&
	    databases_are_stuck(f->host, (struct inode_id){0, 0}, "wait", say))
		return EXIT_FALSE;
	return EXIT_DONE;
}

/* Wait briefly for the end of all transfers, and add "done" to the reply. */
static enum exits on_bucket_wait(struct asked *a)
{
	const struct eventcount_limits limits = {.timeout_ms = WAIT_MS, .rest_ms = REST_MS};
	struct wait_state w = {.host = a->folder->host};
	const enum exits x = check_can_wait(a->folder, &a->say);

	if (x)
		return x;
	(void)host_settle(a->folder->host, 0);
	const bool done = host_wait(a->folder->host, limits, are_transfers_over, &w);

	a->result = folder_json(a->folder);
	field_set_flag(a->result, "done", done);
	return EXIT_DONE;
}

/* Repeat the failed requests of all folders now. */
static enum exits on_bucket_retry(struct asked *a)
{
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(a->d->loop, i)); i++) {
		if (hostbucket_status(f->host).error)
			hostbucket_hurry(f->host);
		loop_put(a->d->loop, f);
	}
	return EXIT_DONE;
}

const struct method bucket_methods[] = {
	{"bucket_status", BY_NAME | OR_ALL | NAMES_SKIPPED | AT_ONCE, on_bucket_status, KEEPS_DATA},
	{"bucket_set", BY_NAME | AT_ONCE, on_bucket_set, MAY_DESTROY},
	{"bucket_unset", BY_NAME | AT_ONCE, on_bucket_unset, MAY_DESTROY},
	{"bucket_wait", BY_NAME | OWN_WAIT, on_bucket_wait, KEEPS_DATA},
	{"bucket_retry", AT_ONCE, on_bucket_retry, KEEPS_DATA},
	{0},
};
