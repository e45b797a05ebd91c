// SPDX-License-Identifier: MIT
/* personal_history.c - which sealed copies stay, and which one is restored (R18) */
#include "person/personal_history.h"
#include "base/duration.h"

constexpr int64_t SAVE_MS = 10000; /* from closing a temporary file to renaming it */
constexpr int64_t ORPHAN_DAYS = 365;
constexpr int64_t LOSS_DAYS = 30;
/* "rm -r" may remove a personal file, and then large ignored directories, before any shared entry.
 */
constexpr int64_t DELETION_MS = 15 * MINUTE_MS;

bool personal_history_keeps(struct personal_thinning *t, int64_t time_ms)
{
	assert(!t->kept || time_ms <= t->newer_ms);
	const bool is_last_of_day = time_ms / DAY_MS != t->newer_ms / DAY_MS;

	t->newer_ms = time_ms;
	if (t->kept >= PERSONAL_VERSIONS_MAX)
		return false;
	if (t->kept >= PERSONAL_RECENT && !is_last_of_day)
		return false;
	t->kept++;
	return true;
}

bool personal_history_is_leftover(const struct personal_leftover *copy)
{
	if (!copy->has_duplicate) /* Dropping it would lose contents. */
		return false;
	if (copy->is_transient_name)
		return true;
	return copy->was_renamed && copy->age_ms <= SAVE_MS;
}

bool personal_history_has_expired(bool is_dir_known, int64_t age_ms)
{
	return !is_dir_known && age_ms > ORPHAN_DAYS * DAY_MS;
}

enum personal_remains personal_history_remains(int64_t age_ms, int64_t keep_ms)
{
	if (!keep_ms || age_ms <= keep_ms)
		return PERSONAL_ALL_REMAIN;
	if (age_ms <= DAY_MS) /* Some editors remove the name during each save. */
		return PERSONAL_ALL_REMAIN;
	return age_ms <= ORPHAN_DAYS * DAY_MS ? PERSONAL_LAST_REMAINS : PERSONAL_NONE_REMAINS;
}

bool personal_history_is_recent_loss(int64_t age_ms)
{
	return age_ms <= LOSS_DAYS * DAY_MS;
}

enum personal_slot_rights personal_history_slot_rights(const struct personal_store *store)
{
	const int64_t age_ms = store->now_ms - store->restored_ms;

	/* The first member that it meets may know no more than the backup. */
	if (store->restored_ms && age_ms <= PERSONAL_RESTORE_DAYS * DAY_MS)
		return store->has_met_member && store->have_all_answered ? PERSONAL_ALL_SLOTS
									 : PERSONAL_NEW_SLOTS;
	if (store->is_only_member || store->has_met_member)
		return PERSONAL_ALL_SLOTS;
	/* Nothing suggests a restore, and the number of names must stay bounded. */
	if (store->free_slots >= PERSONAL_SPARE_SLOTS)
		return PERSONAL_FREE_SLOTS;
	return PERSONAL_NEW_SLOTS; /* A restored image of the disk leaves no trace. */
}

bool personal_history_trusts(const struct personal_wish *wish, const struct device_id *writer,
			     enum personal_standing standing)
{
	if (!wish->from)
		return standing == PERSONAL_HERE || standing == PERSONAL_OWN;
	if (!device_equal(wish->from, writer))
		return false;
	/* To a colleague's new computer, the label of his lost one looks like another person's. */
	if (standing == PERSONAL_COLLEAGUE)
		return wish->has_paper;
	return standing != PERSONAL_STRANGER;
}

static bool fits(const struct personal_version *v, const struct personal_wish *wish)
{
	if (wish->is_part_of_dir && wish->has_file && !wish->from && v->standing != PERSONAL_HERE)
		return false; /* Another computer's file replaces this one only by name. */
	if (wish->at_ms)
		return v->time_ms <= wish->at_ms;
	if (wish->is_part_of_dir) /* A file that exists stays, also if it has been shared since. */
		return !wish->has_file && wish->shared_until_ms != INT64_MAX;
	/* The user wants that computer's file, and not the version before it. */
	return !v->is_present || (wish->from && v->standing != PERSONAL_HERE);
}

static bool is_better(const struct personal_version *v, const struct personal_version *than,
		      const struct personal_wish *wish)
{
	/* A time that "versions" has listed for a file means that very version. */
	const bool prefers_here = !wish->at_ms || wish->is_part_of_dir;

	if (v->has_moved != than->has_moved)
		return than->has_moved;
	if (prefers_here && (v->standing == PERSONAL_HERE) != (than->standing == PERSONAL_HERE))
		return v->standing == PERSONAL_HERE;
	if (v->time_ms == than->time_ms) /* The copy may have been sealed again in another slot. */
		return v->removed_ms > than->removed_ms;
	return v->time_ms > than->time_ms;
}

/* Return true if the path means a shared file rather than the best copy, which may be NULL. */
static bool means_shared(const struct personal_version *best, const struct personal_wish *wish)
{
	if (wish->from || wish->has_paper || wish->has_file)
		return false;
	return wish->shared_until_ms > (best ? best->time_ms : 0);
}

/* Return true if the best copy's file was gone in the state of the directory that is restored. */
static bool was_removed(const struct personal_version *best, const struct personal_wish *wish)
{
	if (!wish->is_part_of_dir || !best->removed_ms)
		return false;
	if (wish->at_ms)
		return best->removed_ms <= wish->at_ms;
	if (wish->dir_removed_ms)
		return best->removed_ms < wish->dir_removed_ms - DELETION_MS;
	return true;
}

enum personal_choice personal_history_choose(const struct personal_version *versions, size_t count,
					     const struct personal_wish *wish, size_t *ret)
{
	const struct personal_version *best = nullptr;
	bool has_trusted = false, has_former = false;

	for (size_t k = 0; k < count; k++) {
		const struct personal_version *v = &versions[k];

		has_former |= v->standing == PERSONAL_FORMER;
		if (!personal_history_trusts(wish, &v->writer, v->standing))
			continue;
		has_trusted = true;
		if (fits(v, wish) && (!best || is_better(v, best, wish)))
			best = v;
	}
	if (means_shared(best, wish))
		return PERSONAL_NO_COPY;
	if (!has_trusted)
		return has_former && !wish->from ? PERSONAL_NEEDS_FROM : PERSONAL_NO_COPY;
	if (!best)
		return PERSONAL_NO_VERSION;
	if (was_removed(best, wish))
		return PERSONAL_WAS_REMOVED;
	*ret = (size_t)(best - versions);
	return PERSONAL_CHOSEN;
}
