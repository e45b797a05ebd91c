// SPDX-License-Identifier: MIT
/* check.c - the result of one check */
#include "cli/doctor/check.h"
#include "os/field.h"

void check_ok(struct check *c, const char *format, ...)
{
	va_list args;

	json_decref(c->text);
	va_start(args, format);
	c->text = output_vtext(format, args);
	va_end(args);
}

void check_skip(struct check *c, const char *text)
{
	check_ok(c, "%s", text);
	c->skipped = true;
}

static size_t count_severity(const json_t *problems, const char *severity)
{
	const json_t *problem;
	size_t i, count = 0;

	json_array_foreach(problems, i, problem) count += field_is(problem, "severity", severity);
	return count;
}

size_t check_count_failures(const json_t *problems)
{
	return count_severity(problems, "error") + count_severity(problems, "warning");
}

static const char *state_of(const struct check *c)
{
	if (count_severity(c->problems, "error"))
		return "error";
	if (count_severity(c->problems, "warning"))
		return "warning";
	return c->skipped ? "skipped" : "ok";
}

json_t *check_finish(struct check *c, const char *id)
{
	json_t *result = json_pack("{s:s, s:O*, s:s, s:O*, s:O}", "id", id, "folder",
				   json_object_get(c->folder, "name"), "state", state_of(c), "text",
				   check_count_failures(c->problems) ? NULL : c->text, "problems",
				   c->problems);

	json_decref(c->text);
	json_decref(c->problems);
	return result;
}

void check_print(const json_t *result)
{
	if (field_text(result, "text")[0])
		problem_print_line(field_text(result, "state"),
				   field_is(result, "state", "ok") ? COLOUR_GREEN : COLOUR_DIM,
				   field_text(result, "text"));
}
