// SPDX-License-Identifier: MIT
/* top_view.c - see top_view.h */
#include "cli/watch/top_view.h"
#include "base/bytes.h"
#include "base/format.h"
#include "os/field.h"
#include "os/paths.h"

#define NAME_COLUMNS 16
#define TOTALS_COLUMNS 100 /* a narrower screen has no columns for the totals */
#define PROGRESS_COLUMNS 72 /* a narrower screen has no bars and sizes */
#define FIRST_COLUMNS 18 /* of a file's row: the program and its wait, or the reason */
#define BAR_COLUMNS 10
#define HEADING_ROWS 2 /* of each list */

static struct phrase rate_text(uint64_t rate)
{
	struct phrase ret = {"-"};

	if (rate && rate < 1024)
		(void)snprintf(ret.text, sizeof(ret.text), "%u B/s", (unsigned)rate);
	else if (rate)
		(void)snprintf(ret.text, sizeof(ret.text), "%.20s/s", format_bytes(rate).text);
	return ret;
}

static uint64_t sum_of(const json_t *sample, const char *key)
{
	const json_t *folder;
	uint64_t sum = 0;
	size_t i;

	json_array_foreach(json_object_get(sample, "folders"), i, folder)
	{
		const json_t *value = json_object_get(folder, key);

		sum += json_is_array(value) ? json_array_size(value) : field_number(folder, key);
	}
	return sum;
}

/* ---- folders and devices ---- */

static void draw_row(struct screen *s, enum colour colour, const char *name, const json_t *traffic,
		     const char *state)
{
	char totals[64] = "";

	if (s->columns >= TOTALS_COLUMNS)
		(void)snprintf(totals, sizeof(totals), " %11.20s %11.20s",
			       traffic ? format_bytes(field_number(traffic, "received_bytes")).text
				       : "RECEIVED",
			       traffic ? format_bytes(field_number(traffic, "sent_bytes")).text
				       : "SENT");
	screen_line(s, colour, "%s %11s %11s%s  %s", screen_cell(name, NAME_COLUMNS).text,
		    traffic ? rate_text(field_number(traffic, "receive_rate")).text : "DOWN",
		    traffic ? rate_text(field_number(traffic, "send_rate")).text : "UP", totals,
		    state);
}

static void draw_folder(struct screen *s, const json_t *folder)
{
	const size_t connected = json_array_size(json_object_get(folder, "connected"));
	const uint64_t others = field_number(folder, "other_members");
	const uint64_t unsealed = field_number(folder, "files_unsealed");
	enum colour colour = COLOUR_BOLD;
	char state[128] = "no other computers";

	if (others)
		(void)snprintf(state, sizeof(state), "%zu of %.20s connected", connected,
			       format_number(others).text);
	if (field_flag(folder, "paused"))
		(void)snprintf(state, sizeof(state), "paused");
	if (others && !connected)
		colour = COLOUR_YELLOW;
	const size_t len = strlen(state);

	if (field_flag(folder, "disk_full")) {
		(void)snprintf(state + len, sizeof(state) - len, "; disk full");
		colour = COLOUR_RED;
	} else if (unsealed) {
		(void)snprintf(state + len, sizeof(state) - len, "; saving %.40s",
			       format_count(unsealed, "file", "files").text);
	}
	draw_row(s, colour, field_text(folder, "name"), folder, state);
}

static void draw_member(struct screen *s, const json_t *member)
{
	const uint64_t usec = field_number(member, "round_trip_usec");
	char name[128], state[64];

	(void)snprintf(name, sizeof(name), "  %s", field_text(member, "name"));
	if (usec)
		(void)snprintf(state, sizeof(state), "%s, %.1f ms", field_text(member, "route"),
			       (double)usec / 1000);
	else
		(void)snprintf(state, sizeof(state), "%s", field_text(member, "route"));
	draw_row(s, COLOUR_NONE, name, member, state);
}

/* Every folder gets a row, and the rest of the rows go to the members, which come busiest first. */
static void draw_traffic(struct screen *s, const json_t *sample, uint64_t rows)
{
	const json_t *folders = json_object_get(sample, "folders"), *folder;
	size_t i;

	rows -= MIN(rows, json_array_size(folders));
	screen_line(s, COLOUR_NONE, "%s", "");
	draw_row(s, COLOUR_DIM, "FOLDER, COMPUTER", NULL, "STATE");
	json_array_foreach(folders, i, folder)
	{
		const json_t *members = json_object_get(folder, "connected");
		const uint64_t rest = json_array_size(folders) - i;
		const size_t shown = MIN(json_array_size(members), (rows + rest - 1) / rest);

		draw_folder(s, folder);
		for (size_t k = 0; k < shown; k++)
			draw_member(s, json_array_get(members, k));
		rows -= shown;
	}
}

/* ---- files ---- */

static void draw_file(struct screen *s, const char *first, const json_t *folder, const json_t *file)
{
	const uint64_t size = field_number(file, "size");
	const unsigned percent =
		size ? (unsigned)(100 * ((double)field_number(file, "local") / (double)size)) : 0;
	const int filled = (int)(percent * BAR_COLUMNS / 100);
	char progress[64], path[PATHS_ENTRY_MAX];

	if (s->columns < PROGRESS_COLUMNS)
		(void)snprintf(progress, sizeof(progress), " %3u%%  ", percent);
	else
		(void)snprintf(progress, sizeof(progress), " [%-*.*s] %3u%% %10.20s  ", BAR_COLUMNS,
			       filled, "##########", percent, format_bytes(size).text);
	(void)snprintf(path, sizeof(path), "%s/%s", field_text(folder, "name"),
		       field_text(file, "path")[0] ? field_text(file, "path") : "(removed)");
	const unsigned used = FIRST_COLUMNS + (unsigned)strlen(progress);

	screen_line(s, COLOUR_NONE, "%s%s%s", first, progress,
		    screen_path(path, s->columns - MIN(s->columns, used)).text);
}

static void draw_read(struct screen *s, const json_t *folder, const json_t *read)
{
	char first[256];

	(void)snprintf(
		first, sizeof(first), "%.200s %5.1f s",
		screen_cell(field_text(read, "program")[0] ? field_text(read, "program") : "?",
			    FIRST_COLUMNS - 8)
			.text,
		(double)field_number(read, "waited_ms") / 1000);
	draw_file(s, first, folder, read);
}

static void draw_download(struct screen *s, const json_t *folder, const json_t *download)
{
	draw_file(s, screen_cell(field_text(download, "reason"), FIRST_COLUMNS).text, folder,
		  download);
}

static uint64_t draw_list(struct screen *s, const json_t *sample, const char *key, uint64_t rows,
			  void (*draw)(struct screen *s, const json_t *folder, const json_t *entry))
{
	const json_t *folder;
	uint64_t shown = 0;
	size_t i;

	json_array_foreach(json_object_get(sample, "folders"), i, folder)
	{
		const json_t *list = json_object_get(folder, key);

		for (size_t k = 0; k < json_array_size(list) && shown < rows; k++, shown++)
			draw(s, folder, json_array_get(list, k));
	}
	return shown;
}

static void draw_heading(struct screen *s, const char *title, bool has_entries)
{
	screen_line(s, COLOUR_NONE, "%s", "");
	if (has_entries && s->columns < PROGRESS_COLUMNS)
		screen_line(s, COLOUR_DIM, "%-*s HERE  FILE", FIRST_COLUMNS, title);
	else if (has_entries)
		screen_line(s, COLOUR_DIM, "%-*s %-*s %10s  FILE", FIRST_COLUMNS, title,
			    BAR_COLUMNS + 7, "ON THIS COMPUTER", "SIZE");
	else
		screen_line(s, COLOUR_DIM, "%s: none", title);
}

static void draw_title(struct screen *s, const json_t *sample)
{
	const uint64_t down = sum_of(sample, "receive_rate"), up = sum_of(sample, "send_rate");

	screen_line(s, COLOUR_BOLD, "peerfs on %s: down %s, up %s%s", field_text(sample, "name"),
		    down ? rate_text(down).text : "0", up ? rate_text(up).text : "0",
		    s->is_live ? " (q quits)" : "");
}

void top_view_draw(struct screen *s, const json_t *sample)
{
	const uint64_t folders = json_array_size(json_object_get(sample, "folders"));
	const uint64_t downloading = sum_of(sample, "files_downloading");
	const uint64_t rows = s->rows - MIN(s->rows, 1U + 3 * HEADING_ROWS);
	/* The lists of files share what the traffic leaves, and at least half of the rows. */
	const uint64_t spare =
		MAX(rows / 2, rows - MIN(rows, folders + sum_of(sample, "connected")));
	const uint64_t reads = MIN(sum_of(sample, "reads"), spare - MIN(spare / 2, downloading));
	const uint64_t listed = sum_of(sample, "downloads");
	const uint64_t downloads = MIN(listed + (downloading > listed), spare - reads);

	draw_title(s, sample);
	if (!folders) {
		screen_line(s, COLOUR_NONE, "no folders yet");
		return;
	}
	draw_traffic(s, sample, rows - reads - downloads);
	draw_heading(s, "WAITING READS", sum_of(sample, "reads"));
	(void)draw_list(s, sample, "reads", reads, draw_read);
	draw_heading(s, "DOWNLOADS", downloading);
	const uint64_t shown =
		draw_list(s, sample, "downloads",
			  downloads - (downloads && downloading > downloads), draw_download);

	if (downloading > shown)
		screen_line(s, COLOUR_DIM, "and %s more", format_number(downloading - shown).text);
}
