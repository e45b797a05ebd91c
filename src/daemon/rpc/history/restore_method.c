// SPDX-License-Identifier: MIT
/* restore_method.c - the control method "restore"; replica/plans/restore_plan.c decides */
#include "daemon/rpc/history/restore_method.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "daemon/rpc/history/meter.h"
#include "daemon/rpc/history/plan_runner.h"
#include "daemon/rpc/history/restore_wait.h"
#include "daemon/rpc/history/source_fetch.h"
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/save_wait.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "replica/plans/past_path.h"
#include "replica/plans/restore_plan.h"

static const char *reason_of(enum err e)
{
	if (e == ERR_NODATA)
		return "the history has no version from that time";
	if (e == ERR_STALE)
		return "a program or another computer changed it meanwhile";
	return err_text(e);
}

static const char *advice_for(enum err e)
{
	if (e == ERR_ROFS)
		return ". Restore it to a directory outside the folder with --to DIR.";
	if (e == ERR_REFUSED)
		return ". Another computer has claimed it. Run: peerfs claims";
	if (e == ERR_BUSY)
		return ". A program is writing to it: close the file and try again.";
	if (e == ERR_STALE)
		return ". To see that change, run: peerfs versions PATH";
	if (e == ERR_EXIST || e == ERR_NOTDIR)
		return ". Another file or directory is in the way: restore it elsewhere with --to "
		       "DIR.";
	return "";
}

/* Name another keeper that can restore, if possible a connected one. */
static struct phrase name_keeper(struct host *h)
{
	auto_free struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	struct phrase name = {"a NAS"};

	if (!members)
		return name;
	host_lock(h);
	const uint32_t count = node_members(host_node(h), members, MEMBERS_MAX);

	host_unlock(h);
	for (const struct node_member *m = members; m < members + count; m++) {
		if (m->self || !m->keeps || m->is_silent || m->is_distrusted)
			continue;
		if (m->role != ROLE_ADMIN && m->role != ROLE_WRITER)
			continue; /* It could not restore. */
		(void)snprintf(name.text, sizeof(name.text), "%s", m->name);
		if (m->connected)
			break;
	}
	return name;
}

/* Write why the first entry has failed, and what to do about it. */
static void explain(struct asked *a, const struct restore_plan *plan, char *to, size_t size)
{
	const struct saves_query below = {.path = bytes_text(a->rest)};
	const enum err e = plan->error;

	if (e == ERR_UNREACHABLE && plan->first_contents == CONTENTS_TOO_LARGE)
		(void)snprintf(to, size,
			       "the old contents do not fit on this computer's disk. Restore it on "
			       "a computer with a full copy, such as %s.",
			       name_keeper(a->folder->host).text);
	else if (e == ERR_UNREACHABLE && plan->first_contents == CONTENTS_NOT_KEPT)
		(void)snprintf(to, size,
			       "the old contents could not be fetched, and no full copy has them. "
			       "If another computer may have them, connect it and try again.");
	else if (e == ERR_UNREACHABLE)
		(void)snprintf(to, size,
			       "the old contents could not be fetched. No connected computer has "
			       "them, or this computer is short of space.%s Run: peerfs status",
			       source_fetch_thinning_hint(a->folder->host));
	/* If a closed file is in the way, no program is to blame. */
	else if (e == ERR_BUSY && save_wait_find(a->folder, below, &a->unstored))
		(void)snprintf(to, size, "%s", a->unstored.text);
	else
		(void)snprintf(to, size, "%s%s", reason_of(e), advice_for(e));
}

static enum exits say_failed(struct asked *a, const struct restore_plan *plan, uint64_t unconfirmed)
{
	const bool is_left_out = plan->first_contents == CONTENTS_NOT_KEPT;
	char reason[sizeof(a->unstored.text) + 256], doubt[160] = "";

	explain(a, plan, reason, sizeof(reason));
	if (!plan->restored && !plan->unchanged)
		return folders_failed(&a->say, is_left_out ? EXIT_PARTLY : exits_of(plan->error),
				      "cannot restore %s: %s", a->path, reason);
	if (unconfirmed)
		(void)snprintf(doubt, sizeof(doubt),
			       " The contents of %s are not confirmed; see: peerfs status.",
			       format_count(unconfirmed, "restored file", "restored files").text);
	return folders_failed(
		&a->say, EXIT_PARTLY,
		"cannot restore all of %s: %s restored, %s failed.%s To finish, restore "
		"it again later. The first failure was \"%s\": %s",
		a->path, format_count(plan->restored, "entry", "entries").text,
		format_number(MAX(plan->failed, 1u)).text, doubt, plan->first_failed, reason);
}

static enum exits say_refused(struct asked *a, enum restore_refusal refusal, enum err e)
{
	const struct bytes name = past_path_last(a->rest);

	if (refusal == RESTORE_NO_TARGET)
		return folders_failed(
			&a->say, exits_of(e) == EXIT_FAILED ? EXIT_NO_SUCH : exits_of(e),
			"cannot restore into the directory given with --to: %s", err_text(e));
	assert(refusal == RESTORE_TARGET_TAKEN);
	return folders_failed(&a->say, EXIT_FAILED,
			      "cannot restore \"%.*s\": that name already exists in the target "
			      "directory. Choose another directory with --to DIR.",
			      (int)name.len, (const char *)name.at);
}

static int64_t time_of(const struct version_choice *c)
{
	if (c->entry.type == TYPE_FILE)
		return c->version.written_ms;
	return c->at ? c->at_ms : c->entry.until_ms;
}

/* Return the number of bytes of a version that are not on this device. */
static uint64_t bytes_elsewhere(struct host *h, struct bytes manifest)
{
	uint64_t local = 0;

	host_lock(h);
	const enum err e = hosthistory_count_local(h, manifest, &local);

	host_unlock(h);
	return e ? 0 : manifest_size(manifest) - MIN(local, manifest_size(manifest));
}

static enum exits run(struct asked *a, struct restore_plan *plan, struct meter *meter,
		      const struct version_choice *choice)
{
	struct host *h = a->folder->host;
	const struct plan_actions *list = &plan->staged.actions;
	struct restore_wait wait = {.host = h};

	while (plan_runner_step(h, &plan->staged)) {
		if (list->source.what.type != TYPE_FILE)
			continue;
		meter_add_file(meter, list->source.what.content);
		if (!list->error)
			restore_wait_add(&wait, list->inode);
	}
	restore_wait_finish(&wait);
	if (plan->error)
		return say_failed(a, plan, wait.unconfirmed);
	if (choice->is_remainder && !plan->restored) /* An earlier state must be meant. */
		return version_request_refuse(a, VERSION_NEEDS_TIME, ERR_OK);
	a->result = json_object();
	if (wait.unconfirmed) {
		field_set_number(a->result, "unconfirmed", wait.unconfirmed);
		field_set_number(a->result, "unavailable", wait.unavailable);
		tell_put(a->result, "keeper", wait.keeper);
	}
	field_set_number(a->result, "restored", plan->restored);
	field_set_number(a->result, "unchanged", plan->unchanged);
	if (choice->entry.type == TYPE_FILE)
		field_set_number(a->result, "elsewhere",
				 bytes_elsewhere(h, past_bytes(&choice->version)));
	return EXIT_DONE;
}

static enum exits restore(struct asked *a, const struct version_choice *choice, const char *target,
			  struct meter *meter)
{
	struct host *h = a->folder->host;
	const struct restore_request request = {
		choice, a->rest, target, .is_exclusive = field_flag(a->parameters, "exclusive"),
		.is_in_history = hlc_ms(choice->at) >= hosthistory_start_ms(h)};
	struct restore_plan plan;

	host_lock(h);
	const enum restore_refusal refusal =
		restore_plan_begin(&plan, node_view(host_node(h)), &request);

	host_unlock(h);
	const enum exits x =
		refusal ? say_refused(a, refusal, plan.error) : run(a, &plan, meter, choice);

	restore_plan_fini(&plan);
	return x;
}

/* Return true if a directory is in the request's folder, and set *ret_rest to its path there. */
static bool is_in_folder(struct asked *a, const char *dir, const char **ret_rest)
{
	struct folder *f = tell_folder_at(a->d, dir, ret_rest, &a->say);
	const bool is_same = f == a->folder;

	if (f)
		loop_put(a->d->loop, f);
	return is_same;
}

/* A save is dated when it is committed, which can be long after its close.  "now" is therefore the
 * time after the wait for saves. */
static uint64_t moment_of(struct asked *a)
{
	const uint64_t at = field_number(a->parameters, "at");

	if (!field_flag(a->parameters, "now") || !past_is_time(at))
		return at;
	return MAX(at, hlc_last_of_ms(host_wall_ms(a->folder->host)));
}

enum exits restore_method_answer(struct asked *a)
{
	const uint64_t at = moment_of(a);
	const char *to = method_path(a, "to"), *target = NULL;
	auto_version_choice choice = {.at = 0};

	field_set_flag(a->parameters, "may_complete",
		       !to); /* A copy finishes no earlier restore. */
	enum exits x = version_request_choose(a, at, past_is_time(at), &choice);

	if (x)
		return x;
	struct meter meter =
		meter_start(a->folder->host, a->fd, &choice, restore_plan_moment(&choice));

	a->changes_tree = true;
	if (to && !is_in_folder(a, to, &target)) /* The client writes it there itself. */
		a->result = json_pack("{s:b}", "outside", 1);
	else
		x = restore(a, &choice, target, &meter);
	if (x)
		return x;
	field_set_signed(a->result, "time_ms", time_of(&choice));
	version_request_add_instant(a, &choice);
	version_request_add_passed_over(a->result, a->path, &choice.passed_over);
	if (choice.version.is_unfinished)
		field_set_number(a->result, "unfinished", 1);
	return EXIT_DONE;
}

const struct method restore_methods[] = {
	{"restore", BY_PATH | AFTER_SAVES, restore_method_answer, KEEPS_DATA},
	{0},
};
