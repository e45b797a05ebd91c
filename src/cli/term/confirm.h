/* SPDX-License-Identifier: MIT */
/* confirm.h - questions, on a terminal or in the dialog of "peerfs web" */
#ifndef CONFIRM_H
#define CONFIRM_H

#include <stddef.h>

/* Return true if somebody can answer: the page has opted in to questions, or standard input and
 * standard error are terminals. */
bool confirm_is_possible(void);

/* Return true if the command was also typed, with or without sudo, and without --json.  Use this
 * for a question that earlier releases did not ask, at which a script must not stop. */
bool confirm_is_typed(void);

enum confirm_default { CONFIRM_NO, CONFIRM_YES, CONFIRM_NO_DEFAULT };

/*
 * Show a question until the answer is yes or no (answer.h), or an empty line for its default.  The
 * end of the input counts as no, also for every later question.
 *
 * Ask all questions first, and only then do what cannot be undone.
 */
bool confirm_ask(enum confirm_default by_default, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
#define confirm_or(is_yes, ...) confirm_ask((is_yes) ? CONFIRM_YES : CONFIRM_NO, __VA_ARGS__)
#define confirm(...) confirm_or(false, __VA_ARGS__)

/* Return true if the input ended instead of an answer.  Check this wherever "no" has an effect. */
bool confirm_has_ended(void);

/* Print a paragraph that explains the next question.  Its line breaks are for a terminal. */
void confirm_explain(const char *text);

#endif
