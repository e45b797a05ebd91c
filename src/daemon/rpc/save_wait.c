// SPDX-License-Identifier: MIT
/* save_wait.c - let a request wait for the saves that came before it: see save_wait.h */
#include "daemon/rpc/save_wait.h"
#include "codec/hlc.h"
#include "daemon/rpc/cancel.h"
#include "daemon/rpc/tell.h"
#include "folder/hostsaves.h"
#include "os/clock.h"
#include "replica/tree/query/past.h"

#define QUIET_USEC 500000 /* a shorter wait reports no progress */

struct request_wait {
	struct asked *asked;
	struct folder *folder;
	uint64_t began_usec;
	bool was_long;
};

static void find_name(struct host *h, struct inode_id file, char ret[NAME_BYTES_MAX + 1])
{
	struct shown entry;

	host_lock(h);
	if (view_find(node_view(host_node(h)), file, &entry))
		(void)snprintf(ret, NAME_BYTES_MAX + 1, "a removed file");
	else
		(void)snprintf(ret, NAME_BYTES_MAX + 1, "%.*s", (int)entry.name_len, entry.name);
	host_unlock(h);
}

static const char *reason_of(const struct pending_save *save)
{
	if (save->error == ERR_BUSY)
		return "is still being stored. Try again later.";
	if (save->error == ERR_NOSPC)
		return "cannot be stored, because the disk is full. Free some space on it.";
	if (save->error == ERR_UNREACHABLE)
		return "is not stored yet, because parts of the file are on other computers. Run: "
		       "peerfs status";
	if (save->error == ERR_DAMAGED)
		return "cannot be stored, because a part of the file is damaged. Run: peerfs "
		       "status";
	return "cannot be stored, because the store has failed. Run: peerfs status";
}

static void describe(struct host *h, const struct pending_save *save, struct unstored *ret)
{
	char name[NAME_BYTES_MAX + 1];

	assert(save->state != SAVE_NONE);
	find_name(h, save->inode, name);
	ret->error = save->error;
	(void)snprintf(ret->text, sizeof(ret->text), "the last save of %s %s", name,
		       reason_of(save));
}

static bool has_hung_up(const struct asked *a)
{
	return a->client && ctl_has_hung_up(a->client);
}

static bool goes_on(void *arg, const struct pending_save *save)
{
	struct request_wait *w = arg;
	const uint64_t waited_usec = clock_usec() - w->began_usec;
	char name[NAME_BYTES_MAX + 1];

	if (w->asked->client && waited_usec >= QUIET_USEC) {
		json_t *progress = json_object();

		find_name(w->folder->host, save->inode, name);
		tell_put(progress, "saving", name);
		field_set_number(progress, "size", save->size);
		field_set_number(progress, "waited_ms", waited_usec / 1000);
		ctl_send_progress(w->asked->client, progress);
	}
	w->was_long = true;
	return !has_hung_up(w->asked) && !cancel_is_due(w->asked->d, w->folder);
}

enum exits save_wait_for(struct asked *a, struct folder *f, struct saves_query query)
{
	struct request_wait w = {.asked = a, .folder = f, .began_usec = clock_usec()};

	folders_await_closes(a->d, f);
	const struct pending_save save =
		hostsaves_await(f->host, &(struct hostsaves_wait){query, goes_on, &w});

	if (w.was_long && has_hung_up(a))
		return folders_failed(&a->say, EXIT_FAILED, "the command was interrupted");
	if (save.state != SAVE_NONE && save.state != SAVE_STALLED)
		return folders_failed(&a->say, EXIT_FAILED, "folder \"%s\" is being closed",
				      f->name);
	if (save.state != SAVE_NONE)
		describe(f->host, &save, &a->unstored);
	return EXIT_DONE;
}

/* Return the time after which saves do not concern a request, or 0.  A restore in place replaces
 * later saves too, so they must reach the history first. */
static int64_t until_ms_of(const struct asked *a)
{
	const uint64_t at = field_number(a->parameters, "at");
	const bool has_target =
		json_object_get(a->parameters, "to") || json_object_get(a->parameters, "to_hex");
	const bool only_reads =
		strcmp(a->method, "past") == 0 || (strcmp(a->method, "restore") == 0 && has_target);

	return only_reads && past_is_time(at) ? hlc_ms(at) : 0;
}

enum exits save_wait_for_request(struct asked *a)
{
	const struct saves_query query = {.path = bytes_text(a->rest), .until_ms = until_ms_of(a)};
	enum exits x = EXIT_DONE;
	struct folder *f;

	if (a->folder)
		return save_wait_for(a, a->folder, query);
	for (uint32_t k = 0; !x && (f = loop_at(a->d->loop, k)); k++) {
		x = save_wait_for(a, f, query);
		loop_put(a->d->loop, f);
	}
	return x;
}

void save_wait_mention(struct asked *a, enum exits result)
{
	char *text = a->say.text;

	if (!a->unstored.error)
		return;
	if (result == EXIT_DONE)
		field_set(a->result, "unstored", tell_text(a->unstored.text));
	else if (!strstr(text, a->unstored.text))
		(void)snprintf(text + strlen(text), sizeof(a->say.text) - strlen(text), " (%s)",
			       a->unstored.text);
}

bool save_wait_find(struct folder *f, struct saves_query query, struct unstored *ret)
{
	const struct pending_save save =
		hostsaves_await(f->host, &(struct hostsaves_wait){.query = query});

	if (save.state != SAVE_NONE)
		describe(f->host, &save, ret);
	return save.state != SAVE_NONE;
}
