// SPDX-License-Identifier: MIT
/* last_copies.c - follow the daemon's check for last copies, before "leave" and "retire" */
#include "cli/members/leave/last_copies.h"
#include "cli/client/client.h"
#include "cli/client/waiting.h"
#include "os/field.h"
#include "os/rand.h"

json_int_t last_copies_ticket(void)
{
	static json_int_t ticket;
	uint8_t random[32];

	if (!ticket) {
		rand_seed(random);
		ticket = (json_int_t)(bytes_get_be64(random) >> 1 | 1);
	}
	return ticket;
}

bool last_copies_is_pending(const json_t *answer, struct progress *bar)
{
	if (!field_flag(answer, "pending")) {
		progress_end(bar);
		return false;
	}
	const bool waits = field_flag(answer, "awaits_keeper");

	bar->label = waits ? "Sending history" : "Verifying copies";
	bar->bytes = field_number(answer, "bytes");
	bar->files = waits ? 0 : field_number(answer, "files");
	bar->total_files = waits ? 0 : field_number(answer, "total_files");
	progress_draw(bar);
	return true;
}

/* Return the list of the folders in which the device is connected, or NULL. */
static json_t *ask_to_fetch(const char *device, const char *folder, bool history)
{
	struct paths paths;
	char why[512];
	struct ctl c;

	if (paths_find(&paths, why, sizeof(why)) || ctl_connect(paths.socket, &c))
		return NULL;
	json_auto_t *answer = client_peek(&c, "stranded",
					  json_pack("{s:s, s:s*, s:b, s:b, s:I}", "device", device,
						    "folder", folder, "fetch", true, "history",
						    history, "ticket", last_copies_ticket()));

	ctl_close(&c);
	return json_incref(json_object_get(answer, "folders"));
}

/* Returns true if the device has answered. */
static bool follow(const char *device, const json_t *first)
{
	struct progress bar = progress_start(NULL);
	json_auto_t *folders = NULL;
	const json_t *f = first;

	for (; last_copies_is_pending(f, &bar); f = json_array_get(folders, 0)) {
		json_decref(folders);
		folders = ask_to_fetch(device, field_text(first, "name"), false);
	}
	return field_flag(f, "answered");
}

enum exits last_copies_fetch(const char *device, const char *folder, bool *ret_began)
{
	json_auto_t *folders = ask_to_fetch(device, folder, false);

	*ret_began = json_array_size(folders) > 0;
	for (size_t i = 0; i < json_array_size(folders); i++)
		(void)follow(device, json_array_get(folders, i));
	return EXIT_DONE;
}

bool last_copies_hear(const char *device, const char *folder)
{
	json_auto_t *folders = ask_to_fetch(device, folder, false);

	return json_array_size(folders) && follow(device, json_array_get(folders, 0));
}
