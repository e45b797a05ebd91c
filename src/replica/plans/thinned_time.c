// SPDX-License-Identifier: MIT
/* thinned_time.c - see thinned_time.h */
#include "replica/plans/thinned_time.h"
#include "base/duration.h"
#include "codec/hlc.h"
#include "replica/plans/past_files.h"
#include "replica/tree/view/thin.h"

bool thinned_time_fallback(uint64_t asked, unsigned failures, uint64_t *ret)
{
	static const int64_t periods_ms[] = {1, HOUR_MS, DAY_MS};

	if (failures >= ARRAY_LEN(periods_ms))
		return false;
	*ret = hlc_last_of_ms(thin_round_down(hlc_ms(asked), periods_ms[failures]));
	return true;
}

static enum err check_not_thinned(struct node *n, struct inode_id file, uint64_t moment)
{
	return past_is_thinned(node_view(n), file, moment) ? ERR_NODATA : ERR_OK;
}

enum err thinned_time_find_gap(const struct plan_context *cx, const struct past_dir *dir,
			       uint64_t moment)
{
	if (!thin_may_affect(plan_context_view(cx), hlc_ms(moment)))
		return ERR_OK;
	return past_files_walk(cx, dir, moment, check_not_thinned);
}
