/* SPDX-License-Identifier: MIT */
/* confirm.h - yes-or-no questions on a terminal */
#ifndef CONFIRM_H
#define CONFIRM_H

#include <stdbool.h>

/* Return true if somebody can answer: standard input and standard error are terminals. */
bool confirm_is_possible(void);

/* Print a question on standard error and read the answer.  Anything except yes is no. */
bool confirm(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
