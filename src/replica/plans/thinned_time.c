// SPDX-License-Identifier: MIT
/* thinned_time.c - see thinned_time.h */
#include "replica/plans/thinned_time.h"
#include "base/duration.h"
#include "base/treewalk.h"
#include "codec/hlc.h"
#include "replica/tree/view/thin.h"

struct gap_search {
	const struct plan_context *cx;
	uint64_t moment;
};

bool thinned_time_fallback(uint64_t asked, unsigned failures, uint64_t *ret)
{
	static const int64_t periods_ms[] = {1, HOUR_MS, DAY_MS};

	if (failures >= ARRAY_LEN(periods_ms))
		return false;
	*ret = hlc_last_of_ms(thin_round_down(hlc_ms(asked), periods_ms[failures]));
	return true;
}

/* Look at the next name of a directory.  Returns ERR_NODATA if its version was thinned. */
static enum err check_next(void *arg, struct treewalk *walk, void *dir)
{
	const struct gap_search *search = arg;
	struct past_entry entry;

	plan_context_yield(search->cx);
	struct view *v = plan_context_view(search->cx);
	const enum err e = past_step(v, dir, treewalk_position(walk), search->moment, &entry, NULL);

	if (e)
		return e;
	treewalk_advance(walk, past_name(&entry));
	if (entry.type == TYPE_DIR)
		(void)treewalk_enter(walk, &entry.dir);
	if (entry.type == TYPE_FILE && past_is_thinned(v, entry.inode, search->moment))
		return ERR_NODATA;
	return ERR_OK;
}

enum err thinned_time_find_gap(const struct plan_context *cx, const struct past_dir *dir,
			       uint64_t moment)
{
	struct gap_search search = {cx, moment};
	struct treewalk walk;

	if (!thin_may_affect(plan_context_view(cx), hlc_ms(moment)))
		return ERR_OK;
	enum err e = treewalk_init(&walk, sizeof(*dir), PLAN_DEPTH_MAX);

	if (e)
		return e;
	(void)treewalk_enter(&walk, dir);
	e = treewalk_run(&walk, &(struct treewalk_visitor){.arg = &search, .next = check_next});
	treewalk_free(&walk);
	return e;
}
