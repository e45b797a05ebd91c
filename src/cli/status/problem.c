// SPDX-License-Identifier: MIT
/* problem.c - a list of problems, each with the commands that fix it */
#include "cli/status/problem.h"
#include "base/text.h"
#include "os/field.h"

#define INDENT 11 /* columns before the text of a problem */
#define WIDTH_MAX 100

static const struct {
	const char *name;
	enum colour colour;
} severities[] = {
	[SEVERITY_ERROR] = {"error", COLOUR_RED},
	[SEVERITY_WARNING] = {"warning", COLOUR_YELLOW},
	[SEVERITY_NOTE] = {"note", COLOUR_DIM},
};

static const struct problem_row kinds[PROBLEM_KINDS] = {
#define PROBLEM(name, id, severity, doctor, notify, serve, verdict)                                \
	{id, SEVERITY_##severity, TOPIC_##doctor, ANNOUNCE_##notify, SERVE_##serve, verdict},
#include "config/problems.def"
#undef PROBLEM
};

const struct problem_row *problem_row(enum problem_kind kind)
{
	return &kinds[kind];
}

bool problem_is_muted(enum problem_kind kind, const char *mute)
{
	while (*(mute += strspn(mute, ", "))) {
		const struct bytes id = {(const uint8_t *)mute, strcspn(mute, ", ")};

		if (text_is_one_of(id, kinds[kind].id))
			return true;
		mute += id.len;
	}
	return false;
}

enum problem_kind problem_kind_of(const json_t *problem)
{
	for (int kind = 0; kind < PROBLEM_KINDS; kind++)
		if (field_is(problem, "id", kinds[kind].id))
			return (enum problem_kind)kind;
	return PROBLEM_OTHER;
}

const char *problem_verdict(const json_t *problem)
{
	const enum problem_kind kind = problem_kind_of(problem);

	/* After problem_make_note(), it needs no attention. */
	if (kinds[kind].severity != SEVERITY_NOTE &&
	    field_is(problem, "severity", severities[SEVERITY_NOTE].name))
		return NULL;
	return kinds[kind].verdict;
}

static enum problem_severity severity_of(const json_t *problem)
{
	if (field_is(problem, "severity", severities[SEVERITY_ERROR].name))
		return SEVERITY_ERROR;
	return field_is(problem, "severity", severities[SEVERITY_WARNING].name) ? SEVERITY_WARNING
										: SEVERITY_NOTE;
}

enum colour problem_colour(const json_t *problem)
{
	return severities[severity_of(problem)].colour;
}

static unsigned rank(enum problem_severity severity, enum problem_kind kind)
{
	return (unsigned)severity * PROBLEM_KINDS + kind;
}

unsigned problem_rank(const json_t *problem)
{
	return rank(severity_of(problem), problem_kind_of(problem));
}

json_t *problem_add(json_t *list, enum problem_kind kind, const char *format, ...)
{
	size_t at = json_array_size(list);
	va_list args;

	va_start(args, format);
	json_t *problem = json_pack("{s:s, s:s, s:o?, s:[]}", "id", kinds[kind].id, "severity",
				    severities[kinds[kind].severity].name, "text",
				    output_vtext(format, args), "fixes");
	va_end(args);
	while (at > 0 &&
	       problem_rank(json_array_get(list, at - 1)) > rank(kinds[kind].severity, kind))
		at--;
	return json_array_insert_new(list, at, problem) == 0 ? problem : NULL;
}

json_t *problem_add_advice(json_t *list, enum problem_kind kind, const struct advice *advice)
{
	json_t *problem = problem_add(list, kind, "%s", advice->cause);

	if (advice->detail)
		problem_explain(problem, "%s", advice->detail);
	if (advice->command)
		problem_fix(problem, advice->label, "%s", advice->command);
	return problem;
}

void problem_make_note(json_t *problem)
{
	field_set_text(problem, "severity", severities[SEVERITY_NOTE].name);
}

void problem_make_warning(json_t *problem)
{
	field_set_text(problem, "severity", severities[SEVERITY_WARNING].name);
}

void problem_explain(json_t *problem, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	field_set(problem, "detail", output_vtext(format, args));
	va_end(args);
}

void problem_fix(json_t *problem, const char *label, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)json_array_append_new(
		json_object_get(problem, "fixes"),
		json_pack("{s:s, s:o}", "text", label, "command", output_vtext(format, args)));
	va_end(args);
}

void problem_mark_last_resort(json_t *problem)
{
	const json_t *fixes = json_object_get(problem, "fixes");

	field_set_flag(json_array_get(fixes, json_array_size(fixes) - 1), "last_resort", true);
}

void problem_group(json_t *problem, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	field_set(problem, "group", output_vtext(format, args));
	va_end(args);
}

/* Print text from the current column, which is indent, and end the line.  Lines are wrapped on a
 * terminal only, so that a script finds each sentence on one line. */
static void print_wrapped(int indent, const char *text)
{
	const size_t columns = MIN(MAX(terminal_width(stdout), 40U), (unsigned)WIDTH_MAX);
	const size_t width = terminal_is_smart(stdout) ? columns - (size_t)indent : SIZE_MAX;

	while (strlen(text) > width) {
		const char *space = memrchr(text, ' ', width + 1);

		space = space ? space : strchr(text, ' ');
		if (!space)
			break;
		output_escaped(stdout,
			       (struct bytes){(const uint8_t *)text, (size_t)(space - text)});
		(void)printf("\n%*s", indent, "");
		text = space + 1;
	}
	output_say("%s", text);
}

void problem_print_wrapped(int indent, const char *text)
{
	assert(indent >= 0 && indent <= INDENT);
	(void)printf("%*s", indent, "");
	print_wrapped(indent, text);
}

void problem_print_line(const char *label, enum colour colour, const char *text)
{
	(void)printf("  %s%s:%s%*s", terminal_colour(stdout, colour), label,
		     terminal_colour(stdout, COLOUR_NONE), INDENT - 3 - (int)strlen(label), "");
	print_wrapped(INDENT, text);
}

static void print_problem(const json_t *problem, const json_t *next)
{
	const char *plain = terminal_colour(stdout, COLOUR_NONE);
	const json_t *fixes = json_object_get(problem, "fixes"), *fix;
	size_t i;

	problem_print_line(field_text(problem, "severity"), problem_colour(problem),
			   field_text(problem, "text"));
	if (field_text(problem, "detail")[0])
		problem_print_wrapped(INDENT, field_text(problem, "detail"));
	if (json_equal(fixes, json_object_get(next, "fixes")))
		return; /* they are printed once, after the last problem that they fix */
	json_array_foreach(fixes, i, fix)
	{
		(void)printf("%*s%s: %s", INDENT, "", field_text(fix, "text"),
			     terminal_colour(stdout, COLOUR_BOLD));
		output_escaped(stdout, bytes_text(field_text(fix, "command")));
		(void)puts(plain);
	}
}

void problem_print_all(const json_t *list)
{
	const json_t *problem;
	size_t i;

	json_array_foreach(list, i, problem) print_problem(problem, json_array_get(list, i + 1));
}
