// SPDX-License-Identifier: MIT
/* audience.c - who has run the command */
#include "cli/term/audience.h"
#include "cli/term/confirm.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include <unistd.h>

enum audience audience_find(void)
{
	if (!confirm_is_possible() || output_is_json())
		return AUDIENCE_SCRIPT;
	if (!confirm_is_typed())
		return AUDIENCE_SCRIPT_ON_TERMINAL;
	return dialog_is_open() ? AUDIENCE_PAGE : AUDIENCE_TERMINAL;
}

bool audience_is_person(enum audience audience)
{
	return audience == AUDIENCE_TERMINAL || audience == AUDIENCE_PAGE;
}

bool audience_is_piped(void)
{
	return !dialog_is_open() && !isatty(STDOUT_FILENO);
}
