// SPDX-License-Identifier: MIT
/* catch_up.c - wait until a folder has the changes of the members that are connected */
#include "cli/client/catch_up.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "cli/term/progress.h"
#include "cli/term/terminal.h"
#include "os/clock.h"
#include "os/field.h"

#define PATIENCE_USEC UINT64_C(300000000)
#define POLL_NS 50000000

static json_t *ask(struct ctl *c, const char *folder)
{
	return client_peek(c, "folder", json_pack("{s:s}", "name", folder));
}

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

enum exits catch_up(struct ctl *c, const char *folder)
{
	uint64_t deadline = clock_usec() + PATIENCE_USEC, fetched = 0;
	struct progress bar = progress_start(NULL);
	bool is_loading = false, is_full = false, waits = true;

	while (waits && !is_full && clock_usec() < deadline) {
		json_t *answer = ask(c, folder);
		const json_t *checkpoints = json_object_get(answer, "checkpoints");

		is_loading = field_flag(checkpoints, "loading");
		is_full = field_flag(checkpoints, "needs_space");
		waits = field_number(answer, "behind") ||
			field_is(checkpoints, "activity", "loading") ||
			(is_loading && field_number(answer, "connected"));
		if (field_number(checkpoints, "fetched_bytes") > fetched) {
			fetched = field_number(checkpoints, "fetched_bytes");
			deadline = clock_usec() + PATIENCE_USEC;
		}
		draw(&bar, answer);
		json_decref(answer);
		if (waits)
			(void)nanosleep(&(struct timespec){.tv_nsec = POLL_NS}, NULL);
	}
	progress_end(&bar);
	return is_full ? EXIT_NO_SPACE : is_loading ? EXIT_NOT_HERE : EXIT_DONE;
}

static bool starts_from_checkpoint(struct ctl *c, const char *folder)
{
	json_auto_t *answer = ask(c, folder);
	const json_t *checkpoints = json_object_get(answer, "checkpoints");
	return field_flag(checkpoints, "required") || field_flag(checkpoints, "loading");
}

enum exits catch_up_after_join(struct ctl *c, const char *folder)
{
	if (!terminal_is_smart(stderr) && !starts_from_checkpoint(c, folder))
		return EXIT_DONE;
	const enum exits x = catch_up(c, folder);

	if (x == EXIT_NO_SPACE)
		return client_fail(x,
				   "cannot load the files of \"%s\": the disk of its store is "
				   "full. Free some space or use \"peerfs store move\", then run: "
				   "peerfs wait --pulled %s",
				   folder, output_quote(folder));
	if (x)
		output_warn("the files of \"%s\" have not arrived yet, so it looks empty. To wait "
			    "for them, run: peerfs wait --pulled %s",
			    folder, output_quote(folder));
	return EXIT_DONE;
}
