// SPDX-License-Identifier: MIT
/*
 * causes.c - see causes.h
 *
 * A consequence stays in its folder's list, for JSON, metrics and --verbose.  An output for people
 * leaves it out only if that output has the cause.
 *
 * I1  A cause is at least as severe as its consequence, and the rules have no cycle.
 * I2  Files that no keeper has ever confirmed are a consequence only of a cause that counts them.
 */
#include "cli/status/causes.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "os/field.h"
#include <assert.h>

/* The first rule that matches applies. */
static const struct rule {
	enum problem_kind consequence, cause;
	const char *key; /* that the consequence must have; or NULL */
} rules[] = {
	{PROBLEM_OFFLINE, PROBLEM_PROTOCOL, NULL},
	{PROBLEM_SILENT_KEEPER, PROBLEM_PROTOCOL, "too_old"},
	{PROBLEM_SILENT_KEEPER, PROBLEM_OFFLINE, "keepers"}, /* not one that was replaced */
	{PROBLEM_ABSENT_KEEPER, PROBLEM_OFFLINE, NULL},
	{PROBLEM_LONG_ABSENT, PROBLEM_OFFLINE, NULL},
	{PROBLEM_GUEST_DELAYED, PROBLEM_OFFLINE, NULL},
	{PROBLEM_GUEST_DELAYED, PROBLEM_PAUSED, NULL},
	{PROBLEM_UNAVAILABLE, PROBLEM_OFFLINE, NULL},
	{PROBLEM_UNAVAILABLE, PROBLEM_PAUSED, NULL},
	{PROBLEM_NO_KEEPER, PROBLEM_SILENT_KEEPER, "lapsed"}, /* I2 */
	{PROBLEM_SINGLE_COPY, PROBLEM_SILENT_KEEPER, "lapsed"},
	{PROBLEM_MEMBER_ABSENT, PROBLEM_SILENT_KEEPER, "lapsed"},
	{PROBLEM_MEMBER_ABSENT, PROBLEM_ABSENT_KEEPER, "lapsed"},
	{PROBLEM_FEW_KEEPERS, PROBLEM_KEEPER_STOPPED, NULL},
	{PROBLEM_FEW_KEEPERS, PROBLEM_KEEPER_FULL, NULL},
	{PROBLEM_FEW_KEEPERS, PROBLEM_SILENT_KEEPER, NULL},
	{PROBLEM_SINGLE_ADMIN, PROBLEM_TEAM_HANDOVER, NULL}, /* The team brings its own key. */
	{PROBLEM_NO_RECOVERY_KEY, PROBLEM_TEAM_HANDOVER, NULL},
	{PROBLEM_STREAMING, PROBLEM_DISK_FULL, NULL},
	{PROBLEM_STREAMING, PROBLEM_LOW_SPACE, NULL},
	{PROBLEM_STREAMING, PROBLEM_OUTGROWN, NULL},
	{PROBLEM_LOW_SPACE, PROBLEM_NOT_COPYING, NULL},
	{PROBLEM_SINGLE_COPY, PROBLEM_NOT_COPYING, "no_space"},
	{PROBLEM_SINGLE_COPY, PROBLEM_KEEPER_FULL, "no_space"},
	{PROBLEM_ONLY_KEEPER, PROBLEM_KEEPER_FULL, "no_space"},
	{PROBLEM_NO_KEEPER, PROBLEM_KEEPER_FULL, "no_space"}, /* I2 */
	{PROBLEM_THIS_DEVICE_ONLY, PROBLEM_KEEPER_FULL, "no_space"}, /* I2 */
};

static const json_t *find(const json_t *problems, const char *id, const json_t *beside)
{
	for (size_t i = 0; id[0] && i < json_array_size(problems); i++) {
		const json_t *p = json_array_get(problems, i);

		if (field_is(p, "id", id) && field_is(p, "folder", field_text(beside, "folder")))
			return p;
	}
	return NULL;
}

const json_t *causes_find(const json_t *problems, const json_t *problem)
{
	return find(problems, field_text(problem, "cause"), problem);
}

static void mark(const json_t *problems, json_t *problem)
{
	const enum problem_kind kind = problem_kind_of(problem);

	for (const struct rule *r = rules; r < rules + ARRAY_LEN(rules); r++) {
		const struct problem_row *cause = problem_row(r->cause);

		assert(cause->severity <= problem_row(r->consequence)->severity); /* I1 */
		if (r->consequence != kind || (r->key && !json_object_get(problem, r->key)))
			continue;
		if (find(problems, cause->id, problem)) {
			field_set_text(problem, "cause", cause->id);
			return;
		}
	}
}

void causes_mark(json_t *problems)
{
	for (size_t i = 0; i < json_array_size(problems); i++)
		mark(problems, json_array_get(problems, i));
}

void causes_refer_to_help(json_t *problem)
{
	fix_offer(problem, "If a computer is gone for good, read", FIX_HELP_RETIRE);
}

void causes_withhold_last_resorts(json_t *problems)
{
	for (size_t i = 0; i < json_array_size(problems); i++) {
		json_t *p = json_array_get(problems, i), *fixes = json_object_get(p, "fixes");
		const size_t count = json_array_size(fixes);

		if (field_is(p, "severity", "error"))
			continue;
		for (size_t k = count; k-- > 0;)
			if (field_flag(json_array_get(fixes, k), "last_resort"))
				(void)json_array_remove(fixes, k);
		if (json_array_size(fixes) < count)
			causes_refer_to_help(p);
	}
}
