/* SPDX-License-Identifier: MIT */
/*
 * output.h - the results, warnings and errors of a command, as text or as JSON
 *
 * With --json, standard output carries JSON objects and nothing else.  Most commands print one,
 * and those that take several paths print one for each.  The last object is held back until the
 * command ends, so that its messages, warnings, errors and exit code can be added to it.
 *
 * Warnings and errors also go to standard error in both modes.  All text is escaped there and on a
 * text-mode standard output, because it may come from other devices.
 */
#ifndef OUTPUT_H
#define OUTPUT_H

#include "base/bytes.h"
#include "config/exits.h"
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>

#define OUTPUT_PRINTF(string, first) __attribute__((format(printf, string, first)))

void output_use_json(void);
bool output_is_json(void);

/* Write text with escape_next().  It adds no newline. */
void output_escaped(FILE *to, struct bytes text);

/* Print one line of the result.  With --json, add it to "messages" instead. */
void output_say(const char *format, ...) OUTPUT_PRINTF(1, 2);

/* Print one line on standard error about something that does not make the command fail. */
void output_warn(const char *format, ...) OUTPUT_PRINTF(1, 2);

/* Print an error on standard error.  A code of EXIT_DONE makes it a warning. */
void output_verror(enum exits code, const char *format, va_list args) OUTPUT_PRINTF(2, 0);

/* Do the same for a text of several lines.  JSON gets them as the sentences of one string. */
void output_error_lines(enum exits code, const char *text);

/* Return text as a new JSON string.  Bytes that are not UTF-8 are escaped. */
json_t *output_text(const char *text);
json_t *output_vtext(const char *format, va_list args) OUTPUT_PRINTF(1, 0);

/* Add a key to the current JSON object.  It takes the value, and does nothing in text mode. */
void output_set(const char *key, json_t *take_value);

/* Add a key whose value is a string.  Bytes that are not UTF-8 are escaped. */
void output_set_text(const char *key, const char *text);

/* Make a copy of object the current JSON object, after printing the previous one. */
void output_document(const json_t *object);

/* Print one object of a stream on a line of its own.  The caller flushes standard output. */
void output_json_line(const json_t *object);

/* Print the current JSON object now, for a command that goes on to wait. */
void output_flush(void);

/*
 * Print what is held back.  Returns the exit code of the program: code, or EXIT_FAILED if the
 * command succeeded but its output could not be written.
 */
enum exits output_finish(enum exits code);

/* Return word as a POSIX shell reads it, for a command that a message suggests.  The result stays
 * valid until output_quote() has been called four more times. */
const char *output_quote(const char *word);

#endif
