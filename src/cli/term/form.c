// SPDX-License-Identifier: MIT
/* form.c - a summary with one question, whose lines can be changed: see form.h */
#include "cli/term/form.h"
#include "cli/term/dialog.h"
#include "cli/term/yes_no.h"
#include "os/field.h"
#include <assert.h>
#include <stdlib.h>

#define NOTE_BYTES_MAX (PATHS_MAX + 256) /* a note may name a directory */
#define LABEL_WIDTH_MAX 24 /* a longer label pushes only its own text to the right */

const char *form_text(struct form *f, const char *format, ...)
{
	va_list args;

	if (!f->texts)
		f->texts = json_array();
	va_start(args, format);
	json_t *text = output_vtext(format, args);

	va_end(args);
	return json_array_append_new(f->texts, text) < 0 ? "..." : json_string_value(text);
}

void form_add(struct form *f, const struct form_line *line)
{
	assert(f->count < FORM_LINES_MAX);
	assert(line->name && line->label && line->text);
	assert(line->kind != FORM_SWITCH || line->off_text);
	f->lines[f->count++] = *line;
}

void form_clear(struct form *f)
{
	json_decref(f->texts);
	*f = (struct form){0};
}

/* Return the line with this number, or NULL.  Fixed lines have none. */
static const struct form_line *find_line(const struct form *f, unsigned long number)
{
	unsigned long seen = 0;

	for (const struct form_line *l = f->lines; l < f->lines + f->count; l++)
		if (l->kind != FORM_FIXED && ++seen == number)
			return l;
	return NULL;
}

bool form_parse_answer(const struct form *f, const char *text, struct form_answer *ret)
{
	const enum answer answer = yes_no_parse(text);
	char *rest;

	*ret = (struct form_answer){.verdict = answer == ANSWER_NO ? FORM_NO : FORM_YES};
	if (answer == ANSWER_YES || answer == ANSWER_NO)
		return true;
	ret->verdict = FORM_CHANGE;
	ret->line = find_line(f, strtoul(text, &rest, 10));
	if (!ret->line || (*rest && *rest != ' '))
		return false;
	if (*rest && ret->line->kind == FORM_SWITCH)
		return false;
	rest += strspn(rest, " ");
	return snprintf(ret->value, sizeof(ret->value), "%s", rest) < (int)sizeof(ret->value);
}

/* ---- the page ---- */

static json_t *note_json(const char *note)
{
	char text[NOTE_BYTES_MAX];

	(void)snprintf(text, sizeof(text), "%s", note);
	for (char *at = text; (at = strchr(at, '\n'));)
		*at = ' ';
	return output_text(text);
}

static json_t *line_json(const struct form_line *l, size_t number)
{
	static const char *const kinds[] = {[FORM_FIXED] = "fixed",
					    [FORM_SWITCH] = "switch",
					    [FORM_TEXT] = "text",
					    [FORM_DIRECTORY] = "directory"};
	json_t *o = json_pack("{s:s, s:s, s:o, s:o, s:b}", "kind", kinds[l->kind], "name", l->name,
			      "label", output_text(l->label), "text", output_text(l->text),
			      "starts_group", l->starts_group);

	if (l->kind != FORM_FIXED)
		field_set_number(o, "number", number);
	if (l->kind == FORM_SWITCH) {
		field_set_flag(o, "on", l->is_on);
		field_set(o, "off_text", output_text(l->off_text));
	}
	if (l->checkbox)
		field_set(o, "checkbox", output_text(l->checkbox));
	if (l->off_note)
		field_set(o, "off_note", output_text(l->off_note));
	if (l->note)
		field_set(o, "note", note_json(l->note));
	return o;
}

static void ask_in_dialog(const struct form *f, struct form_answer *ret)
{
	char answer[2 * PATHS_MAX];

	do {
		json_t *lines = json_array();
		size_t number = 0;

		for (const struct form_line *l = f->lines; l < f->lines + f->count; l++) {
			number += l->kind != FORM_FIXED;
			(void)json_array_append_new(lines, line_json(l, number));
		}
		(void)dialog_ask(json_pack("{s:o, s:s, s:s, s:o, s:o*}", "text",
					   output_text(f->title), "input", "FORM", "verb", f->verb,
					   "lines", lines, "consequence",
					   f->consequence ? output_text(f->consequence) : NULL));
		dialog_read_answer(answer, sizeof(answer));
	} while (!form_parse_answer(f, answer, ret));
}

/* ---- a terminal ---- */

static void print_row(const char *number, int width, const char *label, struct bytes text)
{
	(void)fprintf(stderr, "%3s  ", number);
	output_escaped(stderr, bytes_text(label));
	(void)fprintf(stderr, "%*s  ", MAX(width - (int)strlen(label), 0), "");
	output_escaped(stderr, text);
	(void)fputc('\n', stderr);
}

static void print_note(int width, const char *note)
{
	while (*note) {
		const size_t len = strcspn(note, "\n");

		print_row("", width, "", (struct bytes){(const uint8_t *)note, len});
		note += len + (note[len] == '\n');
	}
}

/* The form is part of the question, so it must not follow a redirected standard output. */
static void print_form(const struct form *f)
{
	int width = 0;
	size_t number = 0;

	for (const struct form_line *l = f->lines; l < f->lines + f->count; l++)
		if (strlen(l->label) <= LABEL_WIDTH_MAX)
			width = MAX(width, (int)strlen(l->label));
	(void)fflush(stdout);
	output_escaped(stderr, bytes_text(f->title));
	(void)fputs(":\n", stderr);
	for (const struct form_line *l = f->lines; l < f->lines + f->count; l++) {
		const bool is_off = l->kind == FORM_SWITCH && !l->is_on;
		char digits[24] = "";

		if (l == f->lines || l->starts_group)
			(void)fputc('\n', stderr);
		if (l->kind != FORM_FIXED)
			(void)snprintf(digits, sizeof(digits), "%zu", ++number);
		print_row(digits, width, l->label, bytes_text(is_off ? l->off_text : l->text));
		if (l->note)
			print_note(width, l->note);
	}
	(void)fputc('\n', stderr);
}

/* Read a line without the blanks around it.  Returns false at the end of the input. */
static bool read_line(char *ret, size_t size)
{
	char *line = NULL;
	size_t room = 0;
	ssize_t len = getline(&line, &room, stdin);
	const bool has_line = len >= 0;

	while (len > 0 && strchr(" \t\r\n", line[len - 1]))
		line[--len] = 0;
	if (has_line)
		(void)snprintf(ret, size, "%s", line + strspn(line, " \t"));
	else
		(void)fputc('\n', stderr);
	free(line);
	return has_line;
}

static void print_question(const struct form *f)
{
	(void)fputs("Go ahead", stderr);
	if (f->consequence) {
		(void)fputs(", and ", stderr);
		output_escaped(stderr, bytes_text(f->consequence));
	}
	(void)fprintf(stderr, "? To change a line, type its number. [%s] ",
		      f->consequence ? "y/n" : "Y/n");
}

static void ask_on_terminal(const struct form *f, struct form_answer *ret)
{
	char answer[2 * PATHS_MAX];

	print_form(f);
	for (;;) {
		print_question(f);
		if (!read_line(answer, sizeof(answer))) {
			ret->verdict = FORM_NO_INPUT;
			return;
		}
		if (form_parse_answer(f, answer[0] || f->consequence ? answer : "yes", ret))
			break;
		(void)fputs(ANSWER_HINT " ", stderr);
	}
	if (ret->verdict != FORM_CHANGE || ret->line->kind == FORM_SWITCH || ret->value[0])
		return;
	(void)fputs(ret->line->kind == FORM_DIRECTORY ? "Directory: " : "Name: ", stderr);
	if (!read_line(ret->value, sizeof(ret->value)))
		ret->verdict = FORM_NO_INPUT;
}

void form_ask(const struct form *f, struct form_answer *ret)
{
	assert(f->title && f->verb);
	if (dialog_is_open())
		ask_in_dialog(f, ret);
	else
		ask_on_terminal(f, ret);
}
