// SPDX-License-Identifier: MIT
/* confirm.c - questions, on a terminal or in the dialog of "peerfs web" */
#include "cli/term/confirm.h"
#include "base/cleanup.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"
#include "cli/term/yes_no.h"
#include "os/field.h"
#include "os/job_control.h"
#include <stdlib.h>
#include <unistd.h>

bool confirm_is_possible(void)
{
	if (dialog_is_open())
		return true;
	return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

bool confirm_is_typed(void)
{
	return !output_is_json() && confirm_is_possible() && job_control_is_leader();
}

static bool ask_in_dialog(enum confirm_default by_default, const char *text)
{
	enum answer answer;

	do {
		json_t *question = json_pack("{s:o}", "text", output_text(text));
		char typed[8];

		if (by_default != CONFIRM_NO_DEFAULT)
			field_set_flag(question, "default", by_default == CONFIRM_YES);
		(void)dialog_ask(question);
		dialog_read_answer(typed, sizeof(typed));
		answer = yes_no_parse(typed);
	} while (answer != ANSWER_YES && answer != ANSWER_NO);
	return answer == ANSWER_YES;
}

static bool ask_on_terminal(enum confirm_default by_default, const char *question)
{
	static const char *const choices[] = {
		[CONFIRM_NO] = "y/N", [CONFIRM_YES] = "Y/n", [CONFIRM_NO_DEFAULT] = "y/n"};
	auto_free char *line = NULL;
	size_t room = 0;

	terminal_erase_line();
	(void)fflush(stdout);
	for (;;) {
		output_escaped(stderr, bytes_text(question));
		(void)fprintf(stderr, " [%s] ", choices[by_default]);
		if (getline(&line, &room, stdin) < 0) {
			/* auto_free frees it.  NOLINTNEXTLINE(clang-analyzer-unix.Malloc) */
			(void)fputc('\n', stderr);
			return false;
		}
		const enum answer answer = yes_no_parse(line);

		if (answer == ANSWER_YES || answer == ANSWER_NO)
			return answer == ANSWER_YES;
		if (answer == ANSWER_EMPTY && by_default != CONFIRM_NO_DEFAULT)
			return by_default == CONFIRM_YES;
		(void)fputs(ANSWER_HINT " ", stderr);
	}
}

bool confirm_has_ended(void)
{
	return feof(stdin) || ferror(stdin);
}

bool confirm_ask(enum confirm_default by_default, const char *format, ...)
{
	char *question;
	va_list args;

	va_start(args, format);
	const int len = vasprintf(&question, format, args);

	va_end(args);
	if (len < 0)
		return false;
	const bool is_yes = dialog_is_open() ? ask_in_dialog(by_default, question)
					     : ask_on_terminal(by_default, question);

	free(question);
	return is_yes;
}

void confirm_explain(const char *text)
{
	for (const char *c = text; *c; c++)
		(void)fputc(*c == '\n' && dialog_is_open() ? ' ' : *c, stderr);
	(void)fputc('\n', stderr);
}
