// SPDX-License-Identifier: MIT
/*
 * backlog_methods.c - measure how far a "wait" request is from its goal, for a progress bar
 *
 * The answer of the control method "progress" always has these keys:
 *
 * connected	whether any member is connected
 * transferred	bytes moved towards the goal by the current connections; only its growth has
 * 		a meaning
 *
 * With "count", the daemon visits every file concerned and adds "files", "total_files", "bytes",
 * "total_bytes" and "usec", the time that this took.  Both totals are 0 if they cannot be known.
 */
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/tour.h"
#include "os/clock.h"
#include <stdlib.h>

enum goal { GOAL_FETCHED, GOAL_PULLED, GOAL_PUSHED, GOAL_COPIES, GOAL_EVICTED, GOAL_COUNT };

struct backlog {
	enum goal goal;
	uint32_t copies;
	bool count;

	struct host *host; /* of the folder that is being measured */
	struct node_member members[MEMBERS_MAX];

	bool connected;
	uint64_t transferred;
	uint64_t files, total_files, total_bytes, missing_bytes;
	uint64_t names, journal_bytes, dirty_bytes;
};

/* Add without exceeding a JSON integer.  A sparse file can have any size. */
static void add(uint64_t *sum, uint64_t n)
{
	*sum += MIN(n, INT64_MAX - *sum);
}

static void count_file(struct backlog *b, struct inode_id shown, struct inode_id file)
{
	struct node_holding holding = {0};
	struct host_residency residency;
	struct node_stat st;

	host_lock(b->host);
	struct node *n = host_node(b->host);
	const enum err e = node_stat(n, shown, 0, &st);
	const bool pushed = b->goal == GOAL_PUSHED && node_is_pushed(n, file);

	if (b->goal == GOAL_PULLED || b->goal == GOAL_COPIES)
		node_holding(n, file, &holding);
	host_unlock(b->host);
	if (e || (b->goal == GOAL_PULLED && !holding.pinned && !holding.kept))
		return;
	bool done = b->goal == GOAL_PUSHED ? pushed : holding.copies >= b->copies;
	uint64_t missing = done ? 0 : st.size;

	if (b->goal == GOAL_FETCHED || b->goal == GOAL_PULLED || b->goal == GOAL_EVICTED) {
		if (host_residency(b->host, shown, 0, &residency))
			return;
		missing = b->goal == GOAL_EVICTED ? residency.local
						  : residency.size - residency.local;
		done = !missing;
	}
	b->total_files++;
	b->files += done;
	add(&b->total_bytes, st.size);
	add(&b->missing_bytes, missing);
}

static void on_entry(void *arg, const struct tour_item *item)
{
	if (item->a.type == TYPE_FILE)
		count_file(arg, item->inode, item->file);
}

static void on_skipped(void *arg, const char *path)
{
	(void)arg, (void)path;
}

/* Count the files that the goal depends on.  These may be all files, whatever the path is. */
static enum err count_files(struct backlog *b, const char *path_in_folder)
{
	struct tour_visitor visitor = {.arg = b, .entry = on_entry, .skipped = on_skipped};
	struct node_keeping keeping;
	struct node_counts counts;
	struct shown top;
	uint64_t skipped = 0;

	host_lock(b->host);
	struct node *n = host_node(b->host);
	const enum err e = tell_walk(node_view(n), path_in_folder, &top);

	node_keeping(n, &keeping);
	node_counts(n, &counts);
	host_unlock(b->host);
	if (e)
		return e;
	b->names += counts.files;
	b->dirty_bytes += counts.bytes_unsealed;
	b->journal_bytes += files_journal_end(host_files(b->host));
	if (b->goal == GOAL_PULLED)
		return keeping.pins || keeping.keeps ? tour(b->host, &visitor, &skipped) : ERR_OK;
	if (top.type == TYPE_FILE) {
		count_file(b, top.id, top.file);
		return ERR_OK;
	}
	if (b->goal == GOAL_PUSHED)
		return tour(b->host, &visitor, &skipped);
	visitor.below = top.id;
	return top.type == TYPE_DIR ? tour(b->host, &visitor, &skipped) : ERR_OK;
}

static enum exits measure_folder(struct backlog *b, struct folder *f, const char *path_in_folder,
				 struct folders_say *say)
{
	b->host = f->host;
	host_lock(b->host);
	const uint32_t count = node_members(host_node(b->host), b->members, MEMBERS_MAX);

	host_unlock(b->host);
	for (const struct node_member *m = b->members; m < b->members + count; m++) {
		b->connected |= m->connected;
		if (b->goal == GOAL_COPIES)
			b->transferred += m->served / b->copies;
		else if (b->goal == GOAL_FETCHED || b->goal == GOAL_PULLED)
			b->transferred += m->fetched;
	}
	const enum err e = b->count ? count_files(b, path_in_folder) : ERR_OK;

	if (e)
		return folders_failed(say, exits_of(e), "cannot count the files: %s", err_text(e));
	return EXIT_DONE;
}

static enum exits measure_all(struct daemon *d, struct backlog *b, struct folders_say *say)
{
	enum exits x = EXIT_DONE;
	struct folder *f;

	for (uint32_t i = 0; !x && (f = loop_at(d->loop, i)); i++) {
		x = measure_folder(b, f, "", say);
		loop_put(d->loop, f);
	}
	return x;
}

static json_t *answer_of(const struct backlog *b, uint64_t usec)
{
	uint64_t missing = MIN(b->missing_bytes, b->total_bytes);

	if (!b->count)
		return json_pack("{s:b, s:I}", "connected", b->connected, "transferred",
				 (json_int_t)b->transferred);
	/* Pushing sends no contents.  Its time goes into chunking the bytes that are dirty. */
	if (b->goal == GOAL_PUSHED && b->connected)
		missing = MIN(missing, b->dirty_bytes);
	/* Without contents to fetch, only changes are awaited, and their amount is unknown. */
	const bool changes_only = b->goal == GOAL_PULLED && !b->total_files;

	return json_pack("{s:b, s:I, s:I, s:I, s:I, s:I, s:I}", "connected", b->connected,
			 "transferred", (json_int_t)b->transferred, "files",
			 (json_int_t)(changes_only ? b->names : b->files), "total_files",
			 (json_int_t)b->total_files, "bytes",
			 (json_int_t)(changes_only ? b->journal_bytes : b->total_bytes - missing),
			 "total_bytes", (json_int_t)b->total_bytes, "usec", (json_int_t)usec);
}

/* Answer "progress" for the goal of a "wait" request.  On failure, say has the message. */
static enum exits on_progress(struct asked *a)
{
	const char *what = method_text(a, "what");
	const uint32_t copies = (uint8_t)method_integer(a, "copies");
	static const char *const goals[GOAL_COUNT] = {[GOAL_FETCHED] = "fetched",
						      [GOAL_PULLED] = "pulled",
						      [GOAL_PUSHED] = "pushed",
						      [GOAL_COPIES] = "copies",
						      [GOAL_EVICTED] = "evicted"};
	const uint64_t start_usec = clock_usec();
	size_t goal = 0;

	while (goal < GOAL_COUNT && (!what || strcmp(what, goals[goal]) != 0))
		goal++;
	if (goal == GOAL_COUNT)
		return folders_failed(
			&a->say, EXIT_USAGE,
			"\"what\" must be fetched, pulled, pushed, copies or evicted");
	struct backlog *b = calloc(1, sizeof(*b));

	if (!b)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	b->goal = (enum goal)goal;
	b->copies = MAX(copies, 1U);
	b->count = field_flag(a->parameters, "count");
	const enum exits x = a->folder ? measure_folder(b, a->folder, a->rest, &a->say)
				       : measure_all(a->d, b, &a->say);

	if (!x)
		a->result = answer_of(b, clock_usec() - start_usec);
	free(b);
	return x;
}

const struct method backlog_methods[] = {
	{"progress", BY_PATH | OR_ALL | AT_ONCE, on_progress, KEEPS_DATA},
	{0},
};
