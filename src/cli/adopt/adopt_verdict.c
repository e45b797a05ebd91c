// SPDX-License-Identifier: MIT
/* adopt_verdict.c - decide whether an entry of an old copy goes into the folder */
#include "cli/adopt/adopt_verdict.h"
#include <assert.h>

/* R3 */
static bool respects_deletions(const struct adopt_facts *f)
{
	return f->is_in_backup || f->is_in_repository || f->has_colleagues;
}

/* R7 */
static enum adopt_verdict judge_ignore_rules(const struct adopt_facts *f)
{
	if (f->fate == FATE_IN_PLACE)
		return VERDICT_MERGED;
	if (f->fate == FATE_MOVED)
		return VERDICT_FOLLOWS;
	return VERDICT_NEW;
}

static enum adopt_verdict judge_file(const struct adopt_facts *f)
{
	if (f->earlier == EARLIER_ADDED)
		return VERDICT_FOLLOWS;
	if (f->kind == KIND_IGNORE_RULES)
		return judge_ignore_rules(f);
	if (f->kind == KIND_BUSY_DATABASE) /* R6 */
		return VERDICT_NEW;
	if (f->kind == KIND_JOURNAL) /* R6 */
		return VERDICT_FOLLOWS;
	if (f->kind == KIND_OLD_JOURNAL) /* R6 */
		return VERDICT_LEFT_OUT;
	if (f->earlier == EARLIER_LEFT_OUT) /* R4 */
		return VERDICT_LEFT_OUT;
	if (f->fate == FATE_MOVED || f->fate == FATE_EDITED) /* R1 */
		return VERDICT_LEFT_OUT;
	if (f->fate == FATE_IN_PLACE) /* R5: it is no reason to add a unit */
		return f->is_in_unit ? VERDICT_LEFT_OUT : VERDICT_MERGED;
	if (f->fate == FATE_DELETED && respects_deletions(f))
		return VERDICT_LEFT_OUT;
	if (f->is_incidental && !f->is_in_unit) /* It is no reason to bring a directory back. */
		return VERDICT_FOLLOWS;
	if (f->fate == FATE_DELETED) /* R3 */
		return VERDICT_BROUGHT_BACK;
	assert(f->fate == FATE_UNKNOWN);
	return VERDICT_NEW;
}

/* R5 */
static enum adopt_verdict judge_unit(const struct adopt_facts *f)
{
	if (f->below.has_added)
		return VERDICT_WHOLE;
	if (f->fate == FATE_UNKNOWN && f->earlier != EARLIER_LEFT_OUT)
		return VERDICT_WHOLE;
	return VERDICT_LEFT_OUT;
}

static enum adopt_verdict judge_directory(const struct adopt_facts *f)
{
	const bool was_left_out = f->earlier == EARLIER_LEFT_OUT;

	if (f->is_in_unit) /* R5: only its files count */
		return f->below.has_added ? VERDICT_MERGED : VERDICT_LEFT_OUT;
	if (f->below.has_added_unit) /* R5 */
		return VERDICT_WHOLE;
	if (f->earlier == EARLIER_ADDED || f->is_incidental)
		return VERDICT_FOLLOWS;
	if (f->fate == FATE_UNKNOWN && !was_left_out)
		return VERDICT_NEW;
	if (f->fate == FATE_IN_PLACE && !was_left_out)
		return VERDICT_MERGED;
	if (f->below.has_new && f->below.has_deleted && f->has_colleagues) /* R2 */
		return VERDICT_MERGED;
	if (f->below.has_new) /* R2 */
		return VERDICT_WHOLE;
	if (f->below.has_added)
		return VERDICT_MERGED;
	if (was_left_out) /* R4 */
		return VERDICT_LEFT_OUT;
	if (f->fate != FATE_DELETED) /* R1 */
		return VERDICT_LEFT_OUT;
	if (f->below.has_left_out) /* The user has sorted its files into other directories. */
		return VERDICT_LEFT_OUT;
	return respects_deletions(f) ? VERDICT_LEFT_OUT : VERDICT_BROUGHT_BACK;
}

enum adopt_verdict adopt_verdict(const struct adopt_facts *facts)
{
	assert(facts->below.has_added || !facts->below.has_new);
	assert(facts->below.has_added || !facts->below.has_added_unit);
	if (facts->kind == KIND_UNIT)
		return judge_unit(facts);
	if (facts->kind == KIND_DIRECTORY)
		return judge_directory(facts);
	return judge_file(facts);
}
