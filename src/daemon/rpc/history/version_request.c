// SPDX-License-Identifier: MIT
/* version_request.c - see version_request.h */
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/history/plan_runner.h"
#include "daemon/rpc/save_wait.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "os/clock.h"
#include "replica/tree/history/holds.h"
#include <inttypes.h>

#define PASSED_OVER_MAX 1000 /* in one answer */

struct attempt {
	struct host *host;
	struct version_query query;
	struct version_choice *choice;
	enum version_verdict verdict;
};

json_t *version_request_id(uint64_t inc, uint64_t op)
{
	char text[40];

	(void)snprintf(text, sizeof(text), "%" PRIx64 ".%" PRIx64, inc, op);
	return json_string(text);
}

bool version_request_parse_id(const char *text, uint64_t *inc, uint64_t *op)
{
	int end = 0;

	return text && sscanf(text, "%" SCNx64 ".%" SCNx64 "%n", inc, op, &end) == 2 && end > 0 &&
	       !text[end];
}

static enum exits say_absent(struct asked *a, const char *reason)
{
	return folders_failed(&a->say, EXIT_NO_SUCH,
			      "%s: %s. Versions expire after the time set by keep_versions, and "
			      "another computer may have more. To list those of a file, or what "
			      "was removed from a directory, run: peerfs versions PATH",
			      a->path, reason);
}

enum exits version_request_refuse(struct asked *a, enum version_verdict verdict, enum err e)
{
	switch (verdict) {
	case VERSION_CHOSEN:
		return EXIT_DONE;
	case VERSION_BEING_WRITTEN:
		return folders_failed(
			&a->say, exits_of(ERR_BUSY),
			"cannot read the history of %s: it is being written. Close the "
			"file and try again.",
			a->path);
	case VERSION_UNKNOWN_PATH:
		return say_absent(a, "no such file or directory, now or in the history");
	case VERSION_NONE_EARLIER:
		return say_absent(a, "it has no earlier version. To copy the current one, use "
				     "--at now --to DIR");
	case VERSION_NONE_AT_TIME:
		return say_absent(a, "the history has no version from that time");
	case VERSION_THINNED:
		return say_absent(a, "the history from that time is thinned to one state per hour "
				     "or day, and the last such state does not have it");
	case VERSION_NEEDS_TIME:
		return folders_failed(&a->say, EXIT_USAGE,
				      "cannot restore the directory %s: it still exists, so a time "
				      "is needed. Add --at TIME.",
				      a->path);
	case VERSION_FAILED:
		break;
	}
	return folders_failed(&a->say, exits_of(e), "cannot read the history of %s: %s", a->path,
			      err_text(e));
}

static enum exits choose_by_id(struct asked *a, struct version_choice *ret)
{
	struct host *h = a->folder->host;
	struct inode_id file;
	struct dot version;

	if (!version_request_parse_id(method_text(a, "inode"), &file.inc, &file.op) ||
	    !version_request_parse_id(method_text(a, "version"), &version.inc, &version.op))
		return method_lacks(a, "version");
	host_lock(h);
	const enum version_verdict verdict =
		version_choice_by_id(node_view(host_node(h)), file, version, ret);

	host_unlock(h);
	return version_request_refuse(a, verdict, ret->error);
}

static bool try_choose(void *attempt)
{
	struct attempt *a = attempt;
	const struct plan_context cx = hosthistory_context(a->host);

	a->query.now_ms = clock_wall_ms();
	hosthistory_lock(a->host);
	a->verdict = version_choice_by_path(&cx, &a->query, a->choice);
	hosthistory_unlock(a->host);
	return a->verdict != VERSION_BEING_WRITTEN;
}

/* Return true if a choice has failed, or is out of date, because of the save in a->unstored. */
static bool lacks_save(struct asked *a, enum version_verdict verdict,
		       const struct version_choice *c)
{
	const struct saves_query query = {.inode = c->entry.inode, .until_ms = c->at_ms};

	if (verdict == VERSION_BEING_WRITTEN)
		return save_wait_find(a->folder, (struct saves_query){.path = bytes_text(a->rest)},
				      &a->unstored);
	if (!a->unstored.error || c->entry.type != TYPE_FILE || !past_is_time(c->at))
		return false;
	return save_wait_find(a->folder, query, &a->unstored);
}

enum exits version_request_choose(struct asked *a, uint64_t at, bool may_go_back,
				  struct version_choice *ret)
{
	struct host *h = a->folder->host;

	*ret = (struct version_choice){.at = 0};
	if (method_text(a, "version"))
		return choose_by_id(a, ret);
	struct attempt attempt = {
		.host = h,
		.query = {.path = a->rest,
			  .at = at,
			  .may_go_back = may_go_back,
			  .may_complete = field_flag(a->parameters, "may_complete"),
			  .history_start_ms = hosthistory_start_ms(h)},
		.choice = ret,
		.verdict = VERSION_BEING_WRITTEN};

	if (a->unstored.error) /* The wait would be in vain. */
		(void)try_choose(&attempt);
	else
		(void)host_wait(h, PLAN_RUNNER_OPEN_WAIT, try_choose, &attempt);
	if (lacks_save(a, attempt.verdict, ret))
		return folders_failed(&a->say, exits_of(a->unstored.error),
				      "cannot read the history of %s: %s", a->path,
				      a->unstored.text);
	return version_request_refuse(a, attempt.verdict, ret->error);
}

/* Return true for the state just before a hold, which keeps it beyond its expiry. */
static bool is_held(struct host *h, int64_t at_ms)
{
	host_lock(h);
	const bool held = holds_begin_between(node_view(host_node(h)), at_ms + 1, at_ms + 1);

	host_unlock(h);
	return held;
}

void version_request_add_passed_over(json_t *answer, const char *path,
				     const struct passed_over *fragment)
{
	if (!fragment->size)
		return;
	if (!json_object_get(answer, "passed_over"))
		field_set(answer, "passed_over", json_array());
	json_t *list = json_object_get(answer, "passed_over");

	if (json_array_size(list) == PASSED_OVER_MAX)
		return;
	json_t *item = json_object();

	tell_put(item, "path", path);
	field_set(item, "inode", version_request_id(fragment->inode.inc, fragment->inode.op));
	field_set(item, "version", version_request_id(fragment->version.inc, fragment->version.op));
	field_set_number(item, "size", fragment->size);
	field_set_signed(item, "time_ms", fragment->written_ms);
	(void)json_array_append_new(list, item);
}

void version_request_add_instant(struct asked *a, const struct version_choice *c)
{
	struct host *h = a->folder->host;

	if (c->left_out) {
		field_set_number(a->result, "left_out", c->left_out);
		field_set_signed(a->result, "left_out_ms", c->left_out_ms);
	}
	if (!past_is_time(c->at))
		return;
	field_set_signed(a->result, "at_ms", c->at_ms);
	field_set_flag(a->result, "thinned", c->is_thinned);
	/* An expired version of a file is an error, but an expired name leaves no trace. */
	const int64_t start_ms = hosthistory_start_ms(h);

	if (c->entry.type == TYPE_DIR && c->at_ms < start_ms && !is_held(h, c->at_ms))
		field_set_signed(a->result, "history_start_ms", start_ms);
}
