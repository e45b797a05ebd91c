// SPDX-License-Identifier: MIT
/* catch_up.c - wait until a folder has the changes of the members that are connected */
#include "cli/client/catch_up.h"
#include "base/duration.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "cli/term/progress.h"
#include "os/clock.h"
#include "os/field.h"

#define PATIENCE_USEC (300 * SECOND_USEC)
#define STALL_USEC (10 * SECOND_USEC) /* a connected member may be frozen, or out of reach */
#define BRIEF_USEC (3 * SECOND_USEC) /* the folder is usable, so a login must not wait for long */
#define DIALS_USEC SECOND_USEC /* a dial to an absent member may get no answer */
#define POLL_NS 20000000

static void draw(struct progress *bar, const json_t *folder)
{
	static const char fetching[] = "Fetching the list of files";
	static const char loading[] = "Loading the list of files...";
	static const char changes[] = "Catching up";
	const json_t *checkpoints = json_object_get(folder, "checkpoints");
	const char *label = !field_flag(checkpoints, "loading")             ? changes
			    : field_is(checkpoints, "activity", "fetching") ? fetching
									    : loading;

	if (label == loading) { /* there are no figures */
		if (bar->label != loading)
			progress_show_text(bar, loading);
		bar->label = loading;
		return;
	}
	if (label != bar->label)
		*bar = progress_start(label);
	if (label == changes) {
		/* Members do not say how large their changes are, so there are no totals. */
		bar->bytes = field_number(folder, "journal_bytes");
		bar->files = field_number(folder, "files");
	} else {
		bar->bytes = MAX(bar->bytes, field_number(checkpoints, "fetched_bytes"));
		bar->total_bytes = field_number(checkpoints, "total_bytes");
	}
	progress_draw(bar);
}

enum arrival { /* the state of a folder's tree; the most serious comes first */
	       ARRIVAL_NO_SPACE,
	       ARRIVAL_LOADING, /* from a checkpoint */
	       ARRIVAL_NO_SOURCE, /* it needs a checkpoint, and no member is connected */
	       ARRIVAL_RECEIVING, /* a connected member has more changes, or has not said yet */
	       ARRIVAL_APPLYING,
	       ARRIVAL_CONNECTING,
	       ARRIVAL_DONE,
};

static enum arrival arrival_of(const json_t *folder)
{
	const json_t *checkpoints = json_object_get(folder, "checkpoints");
	const bool is_connected = field_number(folder, "connected") > 0;

	if (field_flag(checkpoints, "needs_space"))
		return ARRIVAL_NO_SPACE;
	if (field_is(checkpoints, "activity", "loading"))
		return ARRIVAL_LOADING;
	if (field_flag(checkpoints, "loading"))
		return is_connected ? ARRIVAL_LOADING : ARRIVAL_NO_SOURCE;
	if (field_number(folder, "behind"))
		return ARRIVAL_RECEIVING;
	if (is_connected && field_number(folder, "bundles_waiting"))
		return ARRIVAL_APPLYING;
	return field_flag(folder, "connecting") ? ARRIVAL_CONNECTING : ARRIVAL_DONE;
}

static bool lacks_checkpoint(enum arrival arrival)
{
	return arrival == ARRIVAL_LOADING || arrival == ARRIVAL_NO_SOURCE;
}

struct patience {
	uint64_t end_usec;
	uint64_t
		dials_end_usec; /* until then, also wait for members that may be about to connect */
	uint64_t checkpoint_usec; /* the end is at least this long after a part of a checkpoint */
	uint64_t stall_usec; /* the longest time without a new bundle */
	bool awaits_applying;
	bool is_quiet; /* it shows no progress bar */
};

static bool is_worth_waiting(enum arrival arrival, const struct patience *patience)
{
	if (arrival == ARRIVAL_APPLYING)
		return patience->awaits_applying;
	return arrival == ARRIVAL_LOADING || arrival == ARRIVAL_RECEIVING ||
	       arrival == ARRIVAL_CONNECTING;
}

/* Wait as long as the patience allows, and return the last state. */
static enum arrival follow(struct ctl *c, const char *folder, const struct patience *patience)
{
	uint64_t end_usec = patience->end_usec, moved_usec = clock_usec(), fetched = 0, bundles = 0;
	struct progress bar = progress_start(NULL);

	for (;;) {
		const uint64_t now = clock_usec();
		json_auto_t *answer = client_peek(c, "folder",
						  json_pack("{s:s, s:b}", "name", folder, "dials",
							    now < patience->dials_end_usec));
		const json_t *checkpoints = json_object_get(answer, "checkpoints");
		const enum arrival arrival = arrival_of(answer);

		if (field_number(checkpoints, "fetched_bytes") > fetched) {
			fetched = field_number(checkpoints, "fetched_bytes");
			end_usec = MAX(end_usec, now + patience->checkpoint_usec);
		}
		if (field_number(answer, "bundles") != bundles || arrival == ARRIVAL_LOADING) {
			bundles = field_number(answer, "bundles");
			moved_usec = now;
		}
		if (!patience->is_quiet)
			draw(&bar, answer);
		if (!is_worth_waiting(arrival, patience) || now >= end_usec ||
		    now - moved_usec >= patience->stall_usec) {
			progress_end(&bar);
			return arrival;
		}
		(void)nanosleep(&(struct timespec){.tv_nsec = POLL_NS}, NULL);
	}
}

static void warn_of_changes(const char *folder)
{
	output_warn("the latest changes to \"%s\" have not arrived yet. To wait for them, run: "
		    "peerfs wait --pulled %s",
		    folder, output_quote(folder));
}

enum exits catch_up(struct ctl *c, const char *folder)
{
	const struct patience patience = {.end_usec = clock_usec() + PATIENCE_USEC,
					  .checkpoint_usec = PATIENCE_USEC,
					  .stall_usec = UINT64_MAX};
	const enum arrival arrival = follow(c, folder, &patience);

	if (arrival == ARRIVAL_NO_SPACE)
		return EXIT_NO_SPACE;
	return lacks_checkpoint(arrival) ? EXIT_NOT_HERE : EXIT_DONE;
}

enum exits catch_up_after_join(struct ctl *c, const char *folder)
{
	const struct patience patience = {.end_usec = clock_usec() + PATIENCE_USEC,
					  .checkpoint_usec = PATIENCE_USEC,
					  .stall_usec = STALL_USEC,
					  .awaits_applying = true};
	const enum arrival arrival = follow(c, folder, &patience);

	if (arrival == ARRIVAL_NO_SPACE)
		return client_fail(EXIT_NO_SPACE,
				   "cannot load the files of \"%s\": the disk of its store is "
				   "full. Free some space or use \"peerfs store move\", then run: "
				   "peerfs wait --pulled %s",
				   folder, output_quote(folder));
	if (lacks_checkpoint(arrival))
		output_warn("the files of \"%s\" have not arrived yet, so it looks empty. To wait "
			    "for them, run: peerfs wait --pulled %s",
			    folder, output_quote(folder));
	else if (arrival != ARRIVAL_DONE)
		warn_of_changes(folder);
	return EXIT_DONE;
}

void catch_up_briefly(const char *folder)
{
	const struct patience patience = {.end_usec = clock_usec() + BRIEF_USEC,
					  .dials_end_usec = clock_usec() + DIALS_USEC,
					  .stall_usec = UINT64_MAX,
					  .awaits_applying = true,
					  .is_quiet = true};
	json_auto_t *names = NULL;
	struct paths p;
	struct ctl c;

	if (client_paths(&p) || client_folders(folder, &names) || client_connect(&p, false, &c))
		return;
	for (size_t k = 0; k < json_array_size(names); k++) {
		const char *name = json_string_value(json_array_get(names, k));
		const enum arrival arrival = follow(&c, name, &patience);

		if (arrival != ARRIVAL_DONE && arrival != ARRIVAL_CONNECTING)
			warn_of_changes(name);
	}
	ctl_close(&c);
}
