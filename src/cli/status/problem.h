/* SPDX-License-Identifier: MIT */
/*
 * problem.h - a list of problems, each with the commands that fix it
 *
 * The list is a JSON array, so that the text and --json show the same.  Each problem has "id",
 * "severity", "text", "fixes" (a list of "text" and "command") and perhaps "detail".
 */
#ifndef PROBLEM_H
#define PROBLEM_H

#include "base/advice.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"

enum problem_kind {
#define PROBLEM(name, ...) PROBLEM_##name,
#include "config/problems.def"
#undef PROBLEM
	PROBLEM_KINDS
};

enum problem_topic {
	TOPIC_NONE, /* no check of "doctor" takes it from the diagnosis */
	TOPIC_STORE,
	TOPIC_BUCKET,
	TOPIC_MOUNT,
	TOPIC_MEMBERS,
	TOPIC_CLOCKS,
	TOPIC_KEEPERS,
	TOPIC_SYNC
};

enum problem_severity { SEVERITY_ERROR, SEVERITY_WARNING, SEVERITY_NOTE };
enum problem_notify { ANNOUNCE_NEVER, ANNOUNCE_NOW, ANNOUNCE_DAY, ANNOUNCE_ONCE, ANNOUNCE_EACH };
enum problem_serve { SERVE_PASSES, SERVE_FAILS };

/* A row of config/problems.def, which explains the columns. */
struct problem_row {
	const char *id;
	enum problem_severity severity;
	enum problem_topic topic;
	enum problem_notify notify;
	enum problem_serve serve;
	const char *verdict;
};

const struct problem_row *problem_row(enum problem_kind kind);

/* Return true if a value of the setting device.mute lists the kind. */
bool problem_is_muted(enum problem_kind kind, const char *mute);

/* Insert a problem into the list by its rank.  Returns the problem, which the list owns. */
json_t *problem_add(json_t *list, enum problem_kind kind, const char *format, ...)
	OUTPUT_PRINTF(3, 4);

/* Insert a problem that another module has worded. */
json_t *problem_add_advice(json_t *list, enum problem_kind kind, const struct advice *advice);

/* Lower the severity of a problem to "note". */
void problem_make_note(json_t *problem);

/* Raise the severity of a note to "warning". */
void problem_make_warning(json_t *problem);

/* Give the cause or the consequence of a problem, in full sentences. */
void problem_explain(json_t *problem, const char *format, ...) OUTPUT_PRINTF(2, 3);

/* Add a command.  label introduces it, as "Run" does.  The caller quotes the command's words. */
void problem_fix(json_t *problem, const char *label, const char *format, ...) OUTPUT_PRINTF(3, 4);

/* Mark the latest fix as one that gives up an absent device or its files. */
void problem_mark_last_resort(json_t *problem);

/* Name the cause in words that hold for every folder.  Problems of one kind and group become one
 * message, which has these words if their texts differ. */
void problem_group(json_t *problem, const char *format, ...) OUTPUT_PRINTF(2, 3);

/* Return the position of a problem in the order from worst to least. */
unsigned problem_rank(const json_t *problem);

enum problem_kind problem_kind_of(const json_t *problem);

/* Return what a problem makes of its folder's verdict, or NULL if it leaves that to others. */
const char *problem_verdict(const json_t *problem);

/* Return the colour of a problem's severity. */
enum colour problem_colour(const json_t *problem);

/* Print an indented paragraph.  On a terminal, it is wrapped like the text of a problem. */
void problem_print_wrapped(int indent, const char *text);

/* Print a line that is laid out like a problem, with label in place of the severity. */
void problem_print_line(const char *label, enum colour colour, const char *text);

/* Print the problems of a list on standard output. */
void problem_print_all(const json_t *list);

#endif
