/* SPDX-License-Identifier: MIT */
/*
 * form.h - a summary with one question, whose lines can be changed
 *
 * A terminal shows numbered lines.  The page shows checkboxes, radio buttons and fields.  A form
 * holds no decisions: its user applies a change, and then builds a new form.
 */
#ifndef PEERFS_FORM_H
#define PEERFS_FORM_H

#include "cli/term/output.h"
#include "os/paths.h"

#define FORM_LINES_MAX 768

enum form_kind { FORM_FIXED, FORM_SWITCH, FORM_TEXT, FORM_DIRECTORY };

struct form_line {
	enum form_kind kind;
	const char *name; /* of its control on the page */
	const char *label;
	const char *text; /* the value, or what happens if the switch is on */
	const char *off_text; /* what happens otherwise */
	const char *note; /* or NULL; a newline in it ends a row on a terminal */
	const char *checkbox; /* its label on the page, or NULL for two radio buttons */
	const char
		*off_note; /* or NULL; the page shows it below the checkbox while that is clear */
	bool is_on;
	bool starts_group;
	int item; /* these two are for the user of the form */
	size_t index;
};

struct form { /* zeroed: empty */
	const char *title;
	const char *verb; /* on the page's button */
	const char *consequence; /* if not NULL, the question names it, and Enter is no answer */
	struct form_line lines[FORM_LINES_MAX];
	size_t count;
	json_t *texts; /* from form_text() */
};

struct form_answer {
	enum { FORM_YES, FORM_NO, FORM_CHANGE, FORM_NO_INPUT } verdict;
	const struct form_line *line; /* to be changed */
	char value[PATHS_MAX]; /* its new text, unless it is a switch */
};

/* Format a text that stays valid until form_clear(). */
const char *form_text(struct form *f, const char *format, ...) OUTPUT_PRINTF(2, 3);

/* Append a line.  Lines after the first FORM_LINES_MAX are a bug. */
void form_add(struct form *f, const struct form_line *line);

/* Read "yes", "no", or a line's number and perhaps its new value.  Returns false for other text. */
bool form_parse_answer(const struct form *f, const char *text, struct form_answer *ret);

/* Show the form, and wait for a valid answer. */
void form_ask(const struct form *f, struct form_answer *ret);

/* Release the texts, and make the form empty. */
void form_clear(struct form *f);

#endif
