// SPDX-License-Identifier: MIT
/* stop_keeping.c - see stop_keeping.h */
#include "cli/client/stop_keeping.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/term/confirm.h"
#include <assert.h>

#define SAFE_COPIES 2

enum exits stop_keeping_confirm(uint64_t others, const char *question)
{
	const bool stays_safe = others >= SAFE_COPIES;
	char text[256];

	assert(others > 0);
	(void)snprintf(text, sizeof(text),
		       "This device keeps a full copy. Without it, the files are kept on %s.%s",
		       format_count(others, "other device", "other devices").text,
		       stays_safe ? "" : "\nThey are then lost if that device fails.");
	confirm_explain(text);
	if (confirm_or(stays_safe, "%s", question))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED, "cancelled; nothing was changed");
}

enum exits stop_keeping_set(const char *path, bool keeps)
{
	json_t *request = json_pack("{s:s, s:i}", "what", "keep", "value", keeps);

	return client_once(false, "hold", client_path(request, "path", path), NULL);
}
