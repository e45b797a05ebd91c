// SPDX-License-Identifier: MIT
/* problem.c - a list of problems, each with the commands that fix it */
#include "cli/status/problem.h"
#include "cli/client/field.h"

#define INDENT 11 /* columns before the text of a problem */
#define WIDTH_MAX 100

enum severity { ERROR, WARNING, NOTE };

static const struct {
	const char *name;
	enum colour colour;
} severities[] = {
	[ERROR] = {"error", COLOUR_RED},
	[WARNING] = {"warning", COLOUR_YELLOW},
	[NOTE] = {"note", COLOUR_DIM},
};

static const char attention[] = "needs attention";

/* The IDs are part of the JSON interface. */
static const struct {
	const char *id;
	enum severity severity;
	const char *verdict;
} kinds[PROBLEM_KINDS] = {
	[PROBLEM_CANNOT_OPEN] = {"cannot_open", ERROR, "cannot be opened"},
	[PROBLEM_STOPPED] = {"stopped", ERROR, "stopped on an error"},
	[PROBLEM_REVOKED] = {"revoked", ERROR, "this device was revoked"},
	[PROBLEM_RETIRED] = {"retired", ERROR, "this device was retired"},
	[PROBLEM_NOT_MEMBER] = {"not_member", ERROR, "this device is no longer a member"},
	[PROBLEM_DISK_FULL] = {"disk_full", ERROR, "the disk is full"},
	[PROBLEM_DUPLICATE_KEY] = {"duplicate_key", ERROR, "two machines use the same key"},
	[PROBLEM_IGNORED_STOPPED] = {"ignored_stopped", ERROR, attention},
	[PROBLEM_INDEX] = {"index", ERROR, "the index is broken"},
	[PROBLEM_DAMAGED] = {"damaged", ERROR, "some data is damaged"},
	[PROBLEM_CANNOT_SEAL] = {"cannot_seal", ERROR, attention},
	[PROBLEM_READ_ONLY] = {"read_only", ERROR, "read-only"},
	[PROBLEM_IGNORE_FILE] = {"ignore_file", ERROR, attention},
	[PROBLEM_NO_HOLDER] = {"no_holder", ERROR, attention},
	[PROBLEM_NOT_MOUNTED] = {"not_mounted", WARNING, "not mounted"},
	[PROBLEM_ADOPTION] = {"adoption_unfinished", WARNING, "adoption is unfinished"},
	[PROBLEM_PAUSED] = {"paused", WARNING, "paused"},
	[PROBLEM_STRAY_FILES] = {"stray_files", WARNING, attention},
	[PROBLEM_MISSING_KEY] = {"missing_key", WARNING, attention},
	[PROBLEM_KEY_EXPOSED] = {"key_exposed", WARNING, attention},
	[PROBLEM_QUARANTINE] = {"quarantine", WARNING, attention},
	[PROBLEM_QUARANTINED_THERE] = {"quarantined_there", WARNING, attention},
	[PROBLEM_MASS_CHANGE] = {"mass_change", WARNING, attention},
	[PROBLEM_FAULTY_MEMBER] = {"faulty_member", WARNING, attention},
	[PROBLEM_TREE_MAY_DIFFER] = {"tree_may_differ", WARNING, attention},
	[PROBLEM_CLOCK] = {"clock", WARNING, attention},
	[PROBLEM_LOW_SPACE] = {"low_space", WARNING, "low on disk space"},
	[PROBLEM_OFFLINE] = {"offline", WARNING, "offline"},
	[PROBLEM_ONLY_HELPERS] = {"only_helpers", WARNING, "possibly out of date"},
	[PROBLEM_UNAVAILABLE] = {"unavailable", WARNING, "some files are unavailable"},
	[PROBLEM_CONFLICTS] = {"conflicts", WARNING, "has conflicts"},
	[PROBLEM_THIS_DEVICE_ONLY] = {"this_device_only", WARNING, NULL},
	[PROBLEM_NO_KEEPER] = {"no_keeper", WARNING, NULL},
	[PROBLEM_FEW_KEEPERS] = {"few_keepers", WARNING, NULL},
	[PROBLEM_ONLY_KEEPER] = {"only_keeper", NOTE, NULL},
	[PROBLEM_ADOPTING] = {"adopting", NOTE, "adopting files"},
	[PROBLEM_WAITING] = {"waiting", NOTE, NULL},
	[PROBLEM_SLOWED] = {"slowed", NOTE, NULL},
	[PROBLEM_RATE_LIMIT] = {"rate_limit", NOTE, NULL},
	[PROBLEM_CACHE_FULL] = {"cache_full", NOTE, NULL},
	[PROBLEM_STREAMING] = {"streaming", NOTE, NULL},
	[PROBLEM_COLLECTION_BLOCKED] = {"collection_blocked", NOTE, NULL},
	[PROBLEM_NEEDS_UPGRADE] = {"needs_upgrade", NOTE, NULL},
	[PROBLEM_JOIN_REFUSED] = {"join_refused", NOTE, NULL},
	[PROBLEM_COMPATIBLE] = {"compatible", NOTE, NULL},
	[PROBLEM_ROLE] = {"role", NOTE, NULL},
	[PROBLEM_REJECTED] = {"rejected", NOTE, NULL},
	[PROBLEM_FORK] = {"fork", NOTE, NULL},
	[PROBLEM_OTHER] = {"other", NOTE, NULL},
};

enum problem_kind problem_kind_of(const json_t *problem)
{
	for (int kind = 0; kind < PROBLEM_KINDS; kind++)
		if (field_is(problem, "id", kinds[kind].id))
			return (enum problem_kind)kind;
	return PROBLEM_OTHER;
}

const char *problem_verdict(const json_t *problem)
{
	return kinds[problem_kind_of(problem)].verdict;
}

enum colour problem_colour(const json_t *problem)
{
	return severities[kinds[problem_kind_of(problem)].severity].colour;
}

json_t *problem_add(json_t *list, enum problem_kind kind, const char *format, ...)
{
	size_t at = json_array_size(list);
	va_list args;

	va_start(args, format);
	json_t *problem = json_pack("{s:s, s:s, s:o?, s:[]}", "id", kinds[kind].id, "severity",
				    severities[kinds[kind].severity].name, "text",
				    json_vsprintf(format, args), "fixes");
	va_end(args);
	while (at > 0 && problem_kind_of(json_array_get(list, at - 1)) > kind)
		at--;
	return json_array_insert_new(list, at, problem) == 0 ? problem : NULL;
}

void problem_explain(json_t *problem, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)json_object_set_new(problem, "detail", json_vsprintf(format, args));
	va_end(args);
}

void problem_fix(json_t *problem, const char *label, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)json_array_append_new(
		json_object_get(problem, "fixes"),
		json_pack("{s:s, s:o}", "text", label, "command", json_vsprintf(format, args)));
	va_end(args);
}

/* Print text at column INDENT and end the line.  Lines are wrapped on a terminal only, so that a
 * script finds each sentence on one line. */
static void print_wrapped(const char *text)
{
	const size_t columns = MIN(MAX(terminal_width(stdout), 40U), (unsigned)WIDTH_MAX);
	const size_t width = terminal_is_smart(stdout) ? columns - INDENT : SIZE_MAX;

	while (strlen(text) > width) {
		const char *space = memrchr(text, ' ', width + 1);

		space = space ? space : strchr(text, ' ');
		if (!space)
			break;
		output_escaped(stdout,
			       (struct bytes){(const uint8_t *)text, (size_t)(space - text)});
		(void)printf("\n%*s", INDENT, "");
		text = space + 1;
	}
	output_say("%s", text);
}

static void print_problem(const json_t *problem, const json_t *next)
{
	const char *plain = terminal_colour(stdout, COLOUR_NONE);
	const char *severity = field_text(problem, "severity");
	const json_t *fixes = json_object_get(problem, "fixes"), *fix;
	size_t i;

	(void)printf("  %s%s:%s%*s", terminal_colour(stdout, problem_colour(problem)), severity,
		     plain, INDENT - 3 - (int)strlen(severity), "");
	print_wrapped(field_text(problem, "text"));
	if (field_text(problem, "detail")[0]) {
		(void)printf("%*s", INDENT, "");
		print_wrapped(field_text(problem, "detail"));
	}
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
