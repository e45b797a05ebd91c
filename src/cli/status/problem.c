// SPDX-License-Identifier: MIT
/* problem.c - a list of problems, each with the commands that fix it */
#include "cli/status/problem.h"
#include "os/field.h"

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
static const char no_bucket[] = "cannot reach its bucket";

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
	[PROBLEM_BUCKET_SETTINGS] = {"bucket_settings", ERROR, no_bucket},
	[PROBLEM_BUCKET_PROGRAM] = {"bucket_program", ERROR, no_bucket},
	[PROBLEM_BUCKET_REFUSED] = {"bucket_refused", ERROR, no_bucket},
	[PROBLEM_BUCKET_TAKEN] = {"bucket_taken", ERROR, "has lost its bucket"},
	[PROBLEM_BUCKET_FULL] = {"bucket_full", ERROR, attention},
	[PROBLEM_BUCKET_UNREACHABLE] = {"bucket_unreachable", ERROR, no_bucket},
	[PROBLEM_BUCKET_DAMAGED] = {"bucket_damaged", ERROR, "some data is damaged"},
	[PROBLEM_DAMAGED] = {"damaged", ERROR, "some data is damaged"},
	[PROBLEM_CANNOT_SEAL] = {"cannot_seal", ERROR, attention},
	[PROBLEM_READ_ONLY] = {"read_only", ERROR, "read-only"},
	[PROBLEM_IGNORE_FILE] = {"ignore_file", ERROR, attention},
	[PROBLEM_NO_HOLDER] = {"no_holder", ERROR, attention},
	[PROBLEM_JOINING] = {"joining", WARNING, "waiting to join"},
	[PROBLEM_NOT_MOUNTED] = {"not_mounted", WARNING, "not mounted"},
	[PROBLEM_ADOPTION] = {"adoption_unfinished", WARNING, "adoption is unfinished"},
	[PROBLEM_PAUSED] = {"paused", WARNING, "paused"},
	[PROBLEM_LOADING] = {"loading", WARNING, "loading"},
	[PROBLEM_SAVED_EDITS] = {"saved_edits", WARNING, attention},
	[PROBLEM_PURGE_REVIVED] = {"purge_revived", WARNING, "a purged file is back"},
	[PROBLEM_OPEN_FILE] = {"open_file", WARNING, attention},
	[PROBLEM_STRAY_FILES] = {"stray_files", WARNING, attention},
	[PROBLEM_SPLIT_REPOSITORY] = {"split_repository", WARNING, attention},
	[PROBLEM_IGNORE_MISMATCH] = {"ignore_mismatch", WARNING, attention},
	[PROBLEM_MISSING_KEY] = {"missing_key", WARNING, attention},
	[PROBLEM_KEY_EXPOSED] = {"key_exposed", WARNING, attention},
	[PROBLEM_QUARANTINE] = {"quarantine", WARNING, attention},
	[PROBLEM_QUARANTINED_THERE] = {"quarantined_there", WARNING, attention},
	[PROBLEM_MASS_CHANGE] = {"mass_change", WARNING, attention},
	[PROBLEM_CUT_OFF] = {"cut_off", WARNING, attention},
	[PROBLEM_FAULTY_MEMBER] = {"faulty_member", WARNING, attention},
	[PROBLEM_PROTOCOL] = {"other_protocol", WARNING, attention},
	[PROBLEM_TREE_MAY_DIFFER] = {"tree_may_differ", WARNING, attention},
	[PROBLEM_CHECKPOINT_MISMATCH] = {"checkpoint_mismatch", WARNING, attention},
	[PROBLEM_CLOCK] = {"clock", WARNING, attention},
	[PROBLEM_LOW_SPACE] = {"low_space", WARNING, "low on disk space"},
	[PROBLEM_OFFLINE] = {"offline", WARNING, "offline"},
	[PROBLEM_REPLACED] = {"replaced", WARNING, attention},
	[PROBLEM_UNAVAILABLE] = {"unavailable", WARNING, "some files are unavailable"},
	[PROBLEM_CONFLICTS] = {"conflicts", WARNING, "has conflicts"},
	[PROBLEM_CLAIM_BROKEN] = {"claim_broken", WARNING, NULL},
	[PROBLEM_SILENT_KEEPER] = {"silent_keeper", WARNING, NULL},
	[PROBLEM_THIS_DEVICE_ONLY] = {"this_device_only", WARNING, NULL},
	[PROBLEM_NO_KEEPER] = {"no_keeper", WARNING, NULL},
	[PROBLEM_FEW_KEEPERS] = {"few_keepers", WARNING, NULL},
	[PROBLEM_ONLY_KEEPER] = {"only_keeper", NOTE, NULL},
	[PROBLEM_SINGLE_COPY] = {"single_copy", NOTE, NULL},
	[PROBLEM_ADOPTING] = {"adopting", NOTE, "adopting files"},
	[PROBLEM_NO_MOUNT_POINT] = {"no_mount_point", NOTE, NULL},
	[PROBLEM_ONLY_HELPERS] = {"only_helpers", NOTE, NULL},
	[PROBLEM_WAITING] = {"waiting", NOTE, NULL},
	[PROBLEM_SLOWED] = {"slowed", NOTE, NULL},
	[PROBLEM_IGNORE_UNCHECKED] = {"ignore_unchecked", NOTE, NULL},
	[PROBLEM_RATE_LIMIT] = {"rate_limit", NOTE, NULL},
	[PROBLEM_CACHE_FULL] = {"cache_full", NOTE, NULL},
	[PROBLEM_STREAMING] = {"streaming", NOTE, NULL},
	[PROBLEM_COLLECTION_BLOCKED] = {"collection_blocked", NOTE, NULL},
	[PROBLEM_PURGE] = {"purge", NOTE, NULL},
	[PROBLEM_NEEDS_UPGRADE] = {"needs_upgrade", NOTE, NULL},
	[PROBLEM_JOIN_REFUSED] = {"join_refused", NOTE, NULL},
	[PROBLEM_COMPATIBLE] = {"compatible", NOTE, NULL},
	[PROBLEM_ROLE] = {"role", NOTE, NULL},
	[PROBLEM_CLAIMED] = {"claimed", NOTE, NULL},
	[PROBLEM_REJECTED] = {"rejected", NOTE, NULL},
	[PROBLEM_FORK] = {"fork", NOTE, NULL},
	[PROBLEM_SINGLE_ADMIN] = {"single_admin", NOTE, NULL},
	[PROBLEM_CONFIGURATION] = {"configuration", ERROR, NULL},
	[PROBLEM_DEVICE_KEY] = {"device_key", ERROR, NULL},
	[PROBLEM_STORE_KEY] = {"store_key", ERROR, NULL},
	[PROBLEM_FUSE] = {"fuse", ERROR, NULL},
	[PROBLEM_APPARMOR] = {"apparmor", ERROR, NULL},
	[PROBLEM_PORT] = {"port", ERROR, NULL},
	[PROBLEM_NO_DAEMON] = {"no_daemon", ERROR, NULL},
	[PROBLEM_DAEMON_HANGS] = {"daemon_hangs", ERROR, NULL},
	[PROBLEM_STORE_ACCESS] = {"store_access", ERROR, NULL},
	[PROBLEM_DEAD_MOUNT] = {"dead_mount", ERROR, NULL},
	[PROBLEM_UNCHECKED] = {"unchecked", ERROR, NULL},
	[PROBLEM_STORE_FILE_SYSTEM] = {"store_file_system", WARNING, NULL},
	[PROBLEM_HIDDEN_MOUNT] = {"hidden_mount", WARNING, NULL},
	[PROBLEM_DAEMON_VERSION] = {"daemon_version", WARNING, NULL},
	[PROBLEM_UNIT_BROKEN] = {"unit_broken", WARNING, NULL},
	[PROBLEM_PORT_BLOCKED] = {"port_blocked", WARNING, NULL},
	[PROBLEM_DISCOVERY] = {"discovery", WARNING, NULL},
	[PROBLEM_NO_FOLDERS] = {"no_folders", NOTE, NULL},
	[PROBLEM_SANDBOX] = {"sandbox", NOTE, NULL},
	[PROBLEM_AUTOSTART_OFF] = {"autostart_off", NOTE, NULL},
	[PROBLEM_OUTSIDE_UNIT] = {"outside_unit", NOTE, NULL},
	[PROBLEM_NO_LINGERING] = {"no_lingering", NOTE, NULL},
	[PROBLEM_LOOPBACK] = {"loopback_only", NOTE, NULL},
	[PROBLEM_FIREWALL] = {"firewall", NOTE, NULL},
	[PROBLEM_MEMBER_ABSENT] = {"member_absent", NOTE, NULL},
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

static enum severity severity_of(const json_t *problem)
{
	if (field_is(problem, "severity", severities[ERROR].name))
		return ERROR;
	return field_is(problem, "severity", severities[WARNING].name) ? WARNING : NOTE;
}

enum colour problem_colour(const json_t *problem)
{
	return severities[severity_of(problem)].colour;
}

static unsigned rank(enum severity severity, enum problem_kind kind)
{
	return (unsigned)severity * PROBLEM_KINDS + kind;
}

static unsigned rank_of(const json_t *problem)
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
	while (at > 0 && rank_of(json_array_get(list, at - 1)) > rank(kinds[kind].severity, kind))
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
	field_set_text(problem, "severity", severities[NOTE].name);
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

void problem_print_line(const char *label, enum colour colour, const char *text)
{
	(void)printf("  %s%s:%s%*s", terminal_colour(stdout, colour), label,
		     terminal_colour(stdout, COLOUR_NONE), INDENT - 3 - (int)strlen(label), "");
	print_wrapped(text);
}

static void print_problem(const json_t *problem, const json_t *next)
{
	const char *plain = terminal_colour(stdout, COLOUR_NONE);
	const json_t *fixes = json_object_get(problem, "fixes"), *fix;
	size_t i;

	problem_print_line(field_text(problem, "severity"), problem_colour(problem),
			   field_text(problem, "text"));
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
