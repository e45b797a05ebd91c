// SPDX-License-Identifier: MIT
/* confirm.c - yes-or-no questions on a terminal */
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

bool confirm_is_possible(void)
{
	return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

bool confirm_is_typed(void)
{
	/* An interactive shell makes each command the leader of a process group. */
	return !output_is_json() && confirm_is_possible() && getpgrp() == getpid();
}

bool confirm_ask(enum confirm_default by_default, const char *format, ...)
{
	static const char *const choices[] = {
		[CONFIRM_NO] = "y/N", [CONFIRM_YES] = "Y/n", [CONFIRM_NO_DEFAULT] = "y/n"};
	char *question, line[80], *rest;
	va_list args;

	va_start(args, format);
	const int len = vasprintf(&question, format, args);

	va_end(args);
	if (len < 0)
		return false;
	terminal_erase_line();
	(void)fflush(stdout);
	output_escaped(stderr, bytes_text(question));
	free(question);
	for (;;) {
		(void)fprintf(stderr, " [%s] ", choices[by_default]);
		if (!fgets(line, sizeof(line), stdin)) {
			(void)fputc('\n', stderr);
			return false;
		}
		const char *word = strtok_r(line, " \t\r\n", &rest);

		if (word)
			return strcasecmp(word, "y") == 0 || strcasecmp(word, "yes") == 0;
		if (by_default != CONFIRM_NO_DEFAULT)
			return by_default == CONFIRM_YES;
		(void)fputs("Answer yes or no.", stderr);
	}
}
