// SPDX-License-Identifier: MIT
/* uploading.c - wait for the upload of contents that were written here, and name what is left */
#include "cli/client/uploading.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/client/waiting.h"
#include "cli/term/output.h"
#include "cli/term/progress.h"
#include "os/clock.h"
#include "os/field.h"

#define STOP_USEC UINT64_C(20000000)
#define STALL_USEC UINT64_C(10000000)
#define PROGRESS_BYTES 16384 /* more than an idle connection sends in STALL_USEC */
#define FIRST_ANSWER_MS 10000

struct backlog { /* of the folders with an active upload */
	uint64_t folders, bytes, sent;
};

/* Return the folders with files left, or NULL if the daemon does not answer in time. */
static json_t *ask(struct ctl *c, const char *path, json_t *period, bool wait, int timeout_ms)
{
	json_t *request = json_pack("{s:b}", "wait", wait), *answer;

	(void)json_object_update(request, period);
	if (ctl_request(c, "uploads", path ? client_path(request, "path", path) : request, -1) ||
	    ctl_receive(c, timeout_ms, &answer))
		return NULL;
	json_t *folders =
		json_incref(json_object_get(json_object_get(answer, "parameters"), "folders"));

	json_decref(answer);
	return folders;
}

static struct backlog backlog_of(const json_t *folders)
{
	struct backlog sum = {0};
	const json_t *folder;
	size_t i;

	json_array_foreach(folders, i, folder)
	{
		if (!field_flag(folder, "active"))
			continue;
		sum.folders++;
		sum.bytes += field_number(folder, "bytes");
		sum.sent += field_number(folder, "sent");
	}
	return sum;
}

/* Return the last answer. */
static json_t *follow(struct ctl *c, const char *path, json_t *period, uint64_t deadline_usec)
{
	const int patience_ms = waiting_patience_ms(deadline_usec);
	json_t *folders =
		ask(c, path, period, false,
		    patience_ms < 0 ? FIRST_ANSWER_MS : MIN(patience_ms, FIRST_ANSWER_MS));
	struct backlog left = backlog_of(folders), mark = left;
	struct progress bar = progress_start("Uploading");
	uint64_t now = clock_usec(), marked_usec = now;

	while (left.folders && now < MIN(deadline_usec, marked_usec + STALL_USEC)) {
		json_t *next = ask(c, path, period, true, clock_timeout_ms(deadline_usec));

		if (!next)
			break;
		json_decref(folders);
		folders = next;
		left = backlog_of(folders);
		now = clock_usec();
		if (left.sent >= mark.sent && left.sent - mark.sent < PROGRESS_BYTES &&
		    left.bytes >= mark.bytes)
			continue;
		bar.total_bytes = MAX(bar.total_bytes, MAX(mark.bytes, left.bytes));
		bar.bytes = MIN(bar.bytes + left.sent - MIN(left.sent, mark.sent), bar.total_bytes);
		progress_draw(&bar);
		mark = left;
		marked_usec = now;
	}
	progress_end(&bar);
	return folders;
}

static void warn(const json_t *folder)
{
	const uint64_t files = field_number(folder, "files");
	const char *name = field_text(folder, "name");
	const json_t *path;
	struct wr names = {0};
	size_t i;

	if (!files) {
		output_warn("some files in \"%s\" may not have left this computer; not all were "
			    "checked",
			    name);
		return;
	}
	json_array_foreach(json_object_get(folder, "paths"), i, path)
	{
		wr_bytes(&names, bytes_text(i ? ", " : ": "));
		wr_bytes(&names, bytes_text(output_quote(json_string_value(path))));
	}
	output_warn("no helper or computer with a full copy has confirmed %s%s (%s) in \"%s\", "
		    "which may be only on this computer%.*s%s",
		    field_flag(folder, "whole") ? "" : "at least ",
		    format_count(files, "file", "files").text,
		    format_bytes(field_number(folder, "bytes")).text, name, (int)names.len,
		    names.len ? (const char *)names.at : "", i && files > i ? " and more" : "");
	wr_fini(&names);
}

bool uploading_finish(const char *path, json_t *period, uint64_t deadline_usec)
{
	struct paths paths;
	char why[512];
	struct ctl c;

	if (paths_find(&paths, why, sizeof(why)) || ctl_connect(paths.socket, &c))
		return false;
	json_auto_t *folders = follow(&c, path, period, deadline_usec);

	ctl_close(&c);
	for (size_t i = 0; i < json_array_size(folders); i++)
		warn(json_array_get(folders, i));
	return folders && !json_array_size(folders);
}

void uploading_finish_before_stop(void)
{
	(void)uploading_finish(NULL, NULL, clock_usec() + STOP_USEC);
}
