// SPDX-License-Identifier: MIT
/* output.c - the results, warnings and errors of a command, as text or as JSON */
#include "cli/term/output.h"
#include "base/escape.h"
#include "cli/term/terminal.h"
#include "os/path_field.h"
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#define LIST_MAX 1000 /* lines of one kind in a JSON object; standard error has them all */

static struct {
	bool json;
	bool printed; /* an object has gone to standard output */
	bool is_stream; /* every further object is printed on one line */
	json_t *document; /* the command's own answer, or NULL */
	json_t *additions; /* keys to add to it, or NULL */
} out;

void output_use_json(void)
{
	out.json = true;
}

bool output_is_json(void)
{
	return out.json;
}

void output_escaped(FILE *to, struct bytes text)
{
	while (text.len) {
		char safe[ESCAPE_CHAR_MAX];

		(void)escape_next(&text, safe);
		(void)fputs(safe, to);
	}
}

/* ---- JSON ---- */

json_t *output_text(const char *text)
{
	return path_field_escape(text);
}

json_t *output_vtext(const char *format, va_list args)
{
	char *text;

	if (vasprintf(&text, format, args) < 0)
		return NULL;
	json_t *string = output_text(text);

	free(text);
	return string;
}

void output_set(const char *key, json_t *take_value)
{
	if (out.json && !out.additions)
		out.additions = json_object();
	field_set(out.additions, key, take_value); /* frees the value on failure */
}

void output_set_text(const char *key, const char *text)
{
	output_set(key, output_text(text));
}

static void append(const char *key, const char *line)
{
	if (!json_object_get(out.additions, key))
		output_set(key, json_array());
	json_t *list = json_object_get(out.additions, key);

	if (list && json_array_size(list) < LIST_MAX)
		(void)json_array_append_new(list, output_text(line));
}

static void print_object(const json_t *object)
{
	terminal_erase_line();
	(void)json_dumpf(object, stdout,
			 (out.is_stream ? JSON_COMPACT : JSON_INDENT(2)) | JSON_PRESERVE_ORDER);
	(void)putchar('\n');
	out.printed = true;
}

void output_document(const json_t *object)
{
	if (out.document)
		print_object(out.document);
	json_decref(out.document);
	out.document = json_deep_copy(object);
}

void output_json_line(const json_t *object)
{
	out.is_stream = true;
	print_object(object);
}

void output_flush(void)
{
	if (out.document && out.additions)
		(void)json_object_update_missing(out.document, out.additions);
	if (out.document || out.additions)
		print_object(out.document ? out.document : out.additions);
	json_decref(out.document);
	json_decref(out.additions);
	out.document = out.additions = NULL;
	(void)fflush(stdout);
}

/* ---- lines ---- */

enum line_kind { LINE_RESULT, LINE_WARNING, LINE_ERROR };

static void print_line(enum line_kind kind, const char *line)
{
	FILE *to = kind == LINE_RESULT ? stdout : stderr;

	terminal_erase_line();
	if (kind != LINE_RESULT) {
		(void)fflush(stdout);
		(void)fprintf(to, "%speerfs:%s ",
			      terminal_colour(to, kind == LINE_ERROR ? COLOUR_RED : COLOUR_YELLOW),
			      terminal_colour(to, COLOUR_NONE));
	}
	output_escaped(to, bytes_text(line));
	(void)fputc('\n', to);
}

OUTPUT_PRINTF(2, 0) static void emit(enum line_kind kind, const char *format, va_list args)
{
	static const char *const keys[] = {
		[LINE_RESULT] = "messages", [LINE_WARNING] = "warnings", [LINE_ERROR] = "errors"};
	const int saved_errno = errno;
	char *text;

	if (vasprintf(&text, format, args) < 0)
		text = NULL;
	const char *line = text ? text : "out of memory";

	if (out.json)
		append(keys[kind], line);
	if (!out.json || kind != LINE_RESULT)
		print_line(kind, line);
	free(text);
	errno = saved_errno;
}

void output_say(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	emit(LINE_RESULT, format, args);
	va_end(args);
}

void output_warn(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	emit(LINE_WARNING, format, args);
	va_end(args);
}

void output_verror(enum exits code, const char *format, va_list args)
{
	emit(code ? LINE_ERROR : LINE_WARNING, format, args);
}

/* Return lines as sentences, or NULL without memory.  A command has no full stop of its own. */
static char *join_lines(const char *text)
{
	char *joined = malloc(2 * strlen(text) + 1), *to = joined;

	if (!joined)
		return NULL;
	for (const char *at = text; *at; at++) {
		if (*at != '\n')
			*to++ = *at;
		else
			to = stpcpy(to, at > text && at[-1] == '.' ? " " : ". ");
	}
	*to = '\0';
	return joined;
}

void output_error_lines(enum exits code, const char *text)
{
	char *joined = join_lines(text);
	char *first = strndup(text, strcspn(text, "\n"));

	if (out.json)
		append(code ? "errors" : "warnings", joined ? joined : text);
	print_line(code ? LINE_ERROR : LINE_WARNING, first ? first : "out of memory");
	free(joined);
	free(first);
	for (const char *at = strchr(text, '\n'); at; at = strchr(at, '\n')) {
		at++;
		(void)fputs("        ", stderr);
		output_escaped(stderr, (struct bytes){(const uint8_t *)at, strcspn(at, "\n")});
		(void)fputc('\n', stderr);
	}
}

enum exits output_finish(enum exits code)
{
	terminal_erase_line();
	if (code) {
		json_t *first = json_array_get(json_object_get(out.additions, "errors"), 0);

		if (first)
			output_set("error", json_incref(first));
		output_set("exit", json_integer(code));
	}
	if (!out.document && (out.additions || !out.printed))
		output_set("ok", json_boolean(!code));
	output_flush();
	if (code || !ferror(stdout))
		return code;
	(void)fputs("peerfs: cannot write to standard output\n", stderr);
	return EXIT_FAILED;
}

/* ---- shell words ---- */

const char *output_quote(const char *word)
{
	static char *results[4];
	static size_t next;
	char **result = &results[next++ % ARRAY_LEN(results)];
	const size_t size = escape_shell(word, NULL, 0) + 1;

	free(*result);
	*result = malloc(size);
	if (!*result)
		return "...";
	(void)escape_shell(word, *result, size);
	return *result;
}
