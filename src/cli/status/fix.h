/* SPDX-License-Identifier: MIT */
/*
 * fix.h - a fix that runs on this device, as shell text and as a list of arguments
 *
 * Both forms come from one row of fixes.def, so a button does what "status" advises.  Use
 * problem_fix() for a command that needs another device, root or a shell.
 */
#ifndef FIX_H
#define FIX_H

#include <jansson.h>

enum fix_kind {
#define FIX(name, ...) FIX_##name,
#include "cli/status/fixes.def"
#undef FIX
	FIX_KINDS
};

struct fix_row {
	const char *id, *command, *words;
	const char *button;
	const char *view; /* the screen of the page that does this job, or NULL */
	const char *loss; /* what the user must agree to before a button runs it, or NULL */
	bool asks; /* it is destructive, and the command itself asks first */
	bool has_subject; /* the button also shows the first operand */
	bool acts_on_device; /* the first operand is a member */
	/* Without these, it is advice for another device. */
	bool needs_admin, needs_writer, needs_keeper;
	/* Without these, it would fail or wait in vain on this device. */
	bool needs_files; /* a helper has none */
	bool needs_cache; /* a keeper evicts nothing */
	bool needs_connection;
};

/* Add a fix to a problem, as problem_fix() does, and give it an "action".  The kind is followed by
 * one unquoted string for each "$" of its row. */
#define fix_offer(...) fix_offer_list(__VA_ARGS__, (const char *)NULL)
void fix_offer_list(json_t *problem, const char *label, enum fix_kind kind, ...)
	__attribute__((sentinel));

/* Add a command that gives up data of a folder on another device.  Each device names its folders
 * itself, so this device's name may mean another person's folder there.  The command must therefore
 * have the word FOLDER instead.  The label gets the explanation of that word. */
void fix_offer_elsewhere(json_t *problem, const char *label, const char *folder,
			 const char *command);

/* Return the row of a fix's "action", or NULL if that is NULL. */
const struct fix_row *fix_row_of(const json_t *action);

/* Return the word that the user must supply, such as "DIR", or NULL. */
const char *fix_input(const struct fix_row *row);

/* Return the command line of an action as a new array, or NULL if memory runs out.  Neither an
 * operand nor the input can become an option. */
json_t *fix_arguments(const json_t *action, const char *input);

#endif
