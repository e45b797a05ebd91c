// SPDX-License-Identifier: MIT
/* sync_state.c - see sync_state.h */
#include "replica/parts/copies/sync_state.h"
#include "replica/parts/keeping/node_downloads.h"

enum sync_state sync_state_of(struct node *n, struct verdict_file file, const struct verdict *v,
			      uint64_t local)
{
	if (node_is_written(n, file.file)) /* This includes commits in a SQLite journal. */
		return SYNC_UNSENT;
	if (local && v->needs_upload && v->best < COPY_LAPSED) /* The rest may be absent. */
		return SYNC_UNSENT;
	if (!file.is_local)
		return SYNC_ABSENT;
	if (v->kind != VERDICT_SAFE)
		return SYNC_UNSENT;
	assert(v->promised > 0);
	if (!grade_count_failing(n, GRADE_NOT_FAILING,
				 NULL)) /* This saves grading the copies again. */
		return SYNC_SAFE;
	return grade_count_meeting(n, file.file, GRADE_NOT_FAILING, NULL) ? SYNC_SAFE : SYNC_UNSENT;
}

enum sync_state sync_state_bound(struct node *n)
{
	struct node_keeping k;

	node_keeping(n, &k);
	/* No keeper is complete while a file or a SQLite journal has unpublished writes. */
	if (k.complete <= grade_count_failing(n, GRADE_NOT_FAILING, NULL))
		return SYNC_UNSENT;
	return node_downloads_has_everything(n) ? SYNC_SAFE : SYNC_ABSENT;
}
