// SPDX-License-Identifier: MIT
/* save_progress.c - show on a terminal for which save a request is waiting */
#include "cli/client/save_progress.h"
#include "base/escape.h"
#include "base/format.h"
#include "cli/term/progress.h"
#include "os/field.h"
#include <inttypes.h>
#include <poll.h>

#define NAME_SHOWN 40 /* bytes, so that the line fits a terminal of 80 columns */

static bool is_shown;

static void show(json_t *take_message)
{
	const json_t *figures = json_object_get(take_message, "parameters");
	const struct progress bar = progress_start("");
	char name[NAME_SHOWN], line[NAME_SHOWN + 128];

	(void)escape_text(bytes_text(field_text(figures, "saving")), name, sizeof(name));
	(void)snprintf(line, sizeof(line), "Storing %s (%s) first, %" PRIu64 " s", name,
		       format_bytes(field_number(figures, "size")).text,
		       field_number(figures, "waited_ms") / 1000);
	progress_show_text(&bar, line);
	is_shown = true;
	json_decref(take_message);
}

static void erase(void)
{
	if (!is_shown)
		return;
	struct progress bar = progress_start("");

	progress_end(&bar);
	is_shown = false;
}

enum err save_progress_request(struct ctl *c, const char *method, json_t *take_parameters, int pass)
{
	if (progress_start("").visible)
		return ctl_request_progress(c, method, take_parameters, pass);
	return ctl_request(c, method, take_parameters, pass);
}

enum err save_progress_receive(struct ctl *c, json_t **ret)
{
	json_t *message = NULL;
	enum err e;

	while (!(e = ctl_receive(c, -1, &message)) && field_flag(message, "continues"))
		show(message);
	erase();
	if (!e)
		*ret = message;
	return e;
}

enum err save_progress_ask(struct ctl *c, const char *method, json_t *take_parameters, int pass,
			   json_t **ret)
{
	const enum err e = save_progress_request(c, method, take_parameters, pass);

	return e ? e : save_progress_receive(c, ret);
}

void save_progress_await_stream(struct ctl *c, int stream)
{
	/* poll() looks at the stream last.  If that is still open, no answer had been sent. */
	struct pollfd p[] = {{.fd = c->fd, .events = POLLIN}, {.fd = stream, .events = POLLIN}};
	json_t *message;

	while (poll(p, ARRAY_LEN(p), -1) > 0 && !p[1].revents && !ctl_receive(c, -1, &message))
		show(message);
	erase();
}
