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

bool confirm_or(bool by_default, const char *format, ...)
{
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
	(void)fputs(by_default ? " [Y/n] " : " [y/N] ", stderr);
	if (!fgets(line, sizeof(line), stdin)) {
		(void)fputc('\n', stderr);
		return false;
	}
	const char *word = strtok_r(line, " \t\r\n", &rest);

	return word ? strcasecmp(word, "y") == 0 || strcasecmp(word, "yes") == 0 : by_default;
}
