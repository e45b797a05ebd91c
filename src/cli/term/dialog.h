/* SPDX-License-Identifier: MIT */
/*
 * dialog.h - a command's connection to the dialog of "peerfs web"
 *
 * The server starts the command with DIALOG_OPTION as its first word, and with a packet socket as
 * its standard error.  The command then behaves as on a terminal, and all its text goes to standard
 * output.  Each packet to the server is a JSON object that replaces the previous one:
 *
 *	question	"number", "text", and either "input" or perhaps a boolean "default"
 *	code		"caption" and "words", which a person compares or types on another device
 *	invitation	"text" and "folders"; it remains after the command has ended
 *	progress	a line of text
 *	fraction	of the work that is done, if that is known
 *
 * The input "FORM" comes with "verb", "lines" and perhaps a "consequence" (form.c), and "WORDS"
 * with the "sheet" to print.
 *
 * Each packet from the server is the answer to one question, as a user would type it.
 */
#ifndef DIALOG_H
#define DIALOG_H

#include <jansson.h>

#define DIALOG_OPTION "--dialog"
#define DIALOG_PACKET_MAX 65536

/* Take over the socket.  Returns false if standard error is not one. */
bool dialog_open(void);

bool dialog_is_open(void);

/* Show a code or a fingerprint, or remove it if words is NULL. */
void dialog_show_code(const char *caption, const char *words);

/* Show an invitation to the folders in an array of names.  Returns false on failure. */
bool dialog_show_invitation(const char *text, json_t *folders);

/* Show a line of progress, or remove it if line is NULL.  fraction is negative if it is unknown.
 * This never waits. */
void dialog_show_progress(const char *line, double fraction);

/* Return advice about a command to type, or "" on the page, which has buttons for that. */
const char *dialog_advice(const char *advice);

/* Show a question.  Returns a descriptor that becomes readable with the answer. */
int dialog_ask(json_t *take_question);

/* Wait for the answer.  If the server has ended, end the command as a closed terminal would.  "No"
 * is not a safe substitute: it can mean that private files are shared. */
void dialog_read_answer(char *ret, size_t size);

#endif
