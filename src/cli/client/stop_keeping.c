// SPDX-License-Identifier: MIT
/* stop_keeping.c - see stop_keeping.h */
#include "cli/client/stop_keeping.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/term/confirm.h"

#define SAFE_COPIES 2

bool stop_keeping_is_safe(uint64_t copies)
{
	return copies >= SAFE_COPIES;
}

static void explain(uint64_t copies)
{
	char text[256];

	if (copies == 0) {
		confirm_explain("This computer keeps a full copy. No other computer has confirmed "
				"all the files yet.");
		return;
	}
	(void)snprintf(
		text, sizeof(text),
		"This computer keeps a full copy. Without it, the files are kept on %s.%s",
		format_count(copies, "other computer", "other computers").text,
		stop_keeping_is_safe(copies) ? "" : "\nThey are then lost if that computer fails.");
	confirm_explain(text);
}

enum exits stop_keeping_confirm(uint64_t copies, const char *question)
{
	explain(copies);
	if (confirm_or(stop_keeping_is_safe(copies), "%s", question))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED, "cancelled; nothing was changed");
}

enum exits stop_keeping_set(const char *path, bool keeps)
{
	json_t *request = json_pack("{s:s, s:i}", "what", "keep", "value", keeps);

	return client_once(false, "hold", client_path(request, "path", path), NULL);
}
