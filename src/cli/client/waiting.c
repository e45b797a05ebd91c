// SPDX-License-Identifier: MIT
/*
 * waiting.c - wait until the daemon has reached a goal, with a progress bar on a terminal
 *
 * A "wait" request usually returns within half a second.  Between two of them, the command asks for
 * "progress" (backlog_methods.c).  Three rules keep that cheap in a large folder:
 *
 * 1. A goal that is reached during the first request costs nothing.
 * 2. The files are counted for at most 1/COUNT_SHARE of the time.  Between two counts the bar
 *    advances by the bytes transferred.
 * 3. Progress has its own connection, so the command never waits for a long count to end.
 */
#include "cli/client/waiting.h"
#include "cli/client/client.h"
#include "cli/term/progress.h"
#include "os/clock.h"
#include "os/field.h"

#define COUNT_SHARE 25
#define ANSWER_MS 50
#define GRACE_USEC 3000000 /* after the deadline, for the answer to the last request */
/* A full keeper may wait 20 seconds for a silent member, and btrfs shows freed space after 30. */
#define ROOM_USEC 45000000

static const struct {
	const char *name; /* in the control protocol */
	const char *label; /* NULL: there is no bar */
} goals[] = {
	[WAITING_FETCHED] = {"fetched", "Fetching"}, [WAITING_EVICTED] = {"evicted", "Evicting"},
	[WAITING_PUSHED] = {"pushed", "Sending"},    [WAITING_PULLED] = {"pulled", "Receiving"},
	[WAITING_COPIES] = {"copies", "Copying"},    [WAITING_HELPER] = {"helper", NULL},
};

struct waiting {
	enum waiting_goal goal;
	const char *path;
	unsigned copies;
	struct waiting_limit *limit;
	json_t *resume; /* from the previous answer, for the next request; or NULL */
	uint64_t full_since_usec; /* every answer since then has reported a full keeper; or 0 */

	struct progress bar;
	struct ctl ctl; /* for "progress"; its descriptor is -1 until the first request */
	bool asked; /* an answer is outstanding */
	uint64_t next_count_usec; /* 0 until the files have been counted once */
	uint64_t transferred; /* in the previous answer */
};

static json_t *parameters_of(const struct waiting *w)
{
	json_t *parameters =
		json_pack("{s:s, s:i}", "what", goals[w->goal].name, "copies", (int)w->copies);

	return w->path ? client_path(parameters, "path", w->path) : parameters;
}

static bool ask_progress(struct waiting *w)
{
	char why[512];
	struct paths paths;

	if (w->ctl.fd < 0 &&
	    (paths_find(&paths, why, sizeof(why)) || ctl_connect(paths.socket, &w->ctl)))
		return false;
	json_t *parameters = parameters_of(w);

	field_set_flag(parameters, "count", clock_usec() >= w->next_count_usec);
	return !ctl_request(&w->ctl, "progress", parameters, -1);
}

static void update_bar(struct waiting *w, const json_t *figures)
{
	struct progress *bar = &w->bar;
	const uint64_t transferred = field_number(figures, "transferred");

	if (w->next_count_usec && transferred > w->transferred)
		bar->bytes += transferred - w->transferred;
	w->transferred = transferred;
	if (json_object_get(figures, "usec")) {
		/* A keeper confirms only whole files, so a count misses the parts that it has. */
		const uint64_t sent = w->goal == WAITING_COPIES ? bar->bytes : 0;

		bar->bytes = MAX(field_number(figures, "bytes"), sent);
		bar->files = field_number(figures, "files");
		bar->total_bytes = field_number(figures, "total_bytes");
		bar->total_files = field_number(figures, "total_files");
		w->next_count_usec =
			clock_usec() + (COUNT_SHARE - 1) * field_number(figures, "usec");
	}
	if (bar->total_files)
		bar->bytes = MIN(bar->bytes, bar->total_bytes);
	bar->label = field_flag(figures, "connected") ? goals[w->goal].label : "No peer connected";
	progress_draw(bar);
}

/* Returns false if the daemon gives no figures, for example because it is an older version. */
static bool show_progress(struct waiting *w)
{
	json_t *answer;

	if (!w->asked && !ask_progress(w))
		return false;
	const enum err e = ctl_receive(&w->ctl, ANSWER_MS, &answer);

	w->asked = e == ERR_TIMEDOUT;
	if (w->asked && !w->next_count_usec)
		progress_show_text(&w->bar, "Counting files");
	if (e)
		return w->asked;
	const bool answered = !json_object_get(answer, "error");

	if (answered)
		update_bar(w, json_object_get(answer, "parameters"));
	json_decref(answer);
	return answered;
}

int waiting_patience_ms(uint64_t deadline_usec)
{
	return deadline_usec > UINT64_MAX - GRACE_USEC
		       ? -1
		       : clock_timeout_ms(deadline_usec + GRACE_USEC);
}

enum exits waiting_ask(const char *method, json_t *take_parameters, struct waiting_limit *limit,
		       json_t **ret)
{
	json_auto_t *parameters = take_parameters;
	json_t *answer = NULL;
	struct paths paths;
	struct ctl c;
	enum exits x = client_paths(&paths);

	if (!x)
		x = client_connect(&paths, false, &c);
	if (x)
		return x;
	enum err e = ctl_request(&c, method, json_incref(parameters), -1);

	if (!e)
		e = ctl_receive(&c, waiting_patience_ms(limit->deadline_usec), &answer);
	ctl_close(&c);
	limit->is_unanswered = e == ERR_TIMEDOUT;
	return limit->is_unanswered ? EXIT_TIME : client_result(e, answer, ret);
}

/* Return true if the next request is to go on waiting although a keeper is full. */
static bool awaits_room(const struct waiting *w)
{
	const uint64_t now = clock_usec();

	if (!w->limit->awaits_room || now >= w->limit->deadline_usec)
		return false;
	return !w->full_since_usec || now < w->full_since_usec + ROOM_USEC;
}

/* Send one "wait" request.  Without checks, the keepers' promises are enough for "copies". */
static enum exits ask(struct waiting *w, bool checks, bool *done)
{
	struct waiting_limit *limit = w->limit;
	json_t *parameters = parameters_of(w);
	json_auto_t *answer = NULL;

	if (!checks)
		field_set_flag(parameters, "check", false);
	if (limit->deadline_usec != UINT64_MAX)
		field_set_signed(parameters, "timeout_ms", clock_timeout_ms(limit->deadline_usec));
	if (w->resume)
		field_set(parameters, "resume", w->resume);
	if (awaits_room(w))
		field_set_flag(parameters, "awaits_room", true);
	const enum exits x = waiting_ask("wait", parameters, limit, &answer);

	if (!field_flag(answer, "keeper_full"))
		w->full_since_usec = 0;
	else if (!w->full_since_usec)
		w->full_since_usec = clock_usec();
	w->resume = json_incref(json_object_get(answer, "resume"));
	*done = field_flag(answer, "done");
	(void)snprintf(limit->checking, sizeof(limit->checking), "%s",
		       field_text(answer, "checking"));
	return x;
}

static enum exits wait_until(struct waiting *w)
{
	bool has_bar = w->bar.visible && w->bar.label;

	for (;;) {
		const bool announces = has_bar && w->goal == WAITING_COPIES;
		bool done = false;
		enum exits x = ask(w, !announces, &done);

		if (done && announces) {
			progress_show_text(&w->bar, "Checking the disks of the full copies");
			x = ask(w, true, &done);
		}
		if (x || done)
			return x;
		/* If a keeper is full, one more request fails with that reason. */
		if (clock_usec() >= w->limit->deadline_usec && !w->full_since_usec)
			return EXIT_TIME;
		if (has_bar && !show_progress(w)) {
			has_bar = false;
			progress_end(&w->bar);
		}
	}
}

enum exits waiting_within(enum waiting_goal goal, const char *path, unsigned copies,
			  struct waiting_limit *limit)
{
	struct waiting w = {.goal = goal,
			    .path = path,
			    .copies = copies,
			    .limit = limit,
			    .bar = progress_start(goals[goal].label),
			    .ctl = {.fd = -1, .passed = -1}};
	const enum exits x = wait_until(&w);

	progress_end(&w.bar);
	ctl_close(&w.ctl);
	json_decref(w.resume);
	return x;
}

enum exits waiting_for(enum waiting_goal goal, const char *path, unsigned copies,
		       uint64_t deadline_usec)
{
	struct waiting_limit limit = {.deadline_usec = deadline_usec};

	return waiting_within(goal, path, copies, &limit);
}
