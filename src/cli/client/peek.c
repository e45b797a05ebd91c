// SPDX-License-Identifier: MIT
/* peek.c - ask a running daemon, where the caller can do without an answer */
#include "cli/client/peek.h"
#include "cli/client/client.h"
#include "os/field.h"

json_t *peek_daemon(const char *method, json_t *take_parameters)
{
	static struct paths paths; /* too large for the stack */
	json_auto_t *parameters = take_parameters;
	struct ctl c;

	if (client_paths(&paths) || client_connect(&paths, false, &c))
		return NULL;
	json_t *answer = client_peek(&c, method, json_incref(parameters));

	ctl_close(&c);
	return answer;
}

json_t *peek_status(void)
{
	return peek_daemon("status", json_pack("{s:b}", "quick", true));
}

json_t *peek_folder(const char *name)
{
	json_auto_t *status = peek_status();
	const json_t *folders = json_object_get(status, "folders");

	for (size_t i = 0; i < json_array_size(folders); i++)
		if (field_is(json_array_get(folders, i), "name", name))
			return json_incref(json_array_get(folders, i));
	return NULL;
}
