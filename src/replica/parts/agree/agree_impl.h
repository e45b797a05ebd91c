/* SPDX-License-Identifier: MIT */
/* agree_impl.h - the state of the checkpoint part, which the modules of this directory may read */
#ifndef AGREE_IMPL_H
#define AGREE_IMPL_H

#include "base/map.h"
#include "replica/checkpoint/agreement.h"
#include "replica/checkpoint/maker.h"
#include "replica/checkpoint/part_sync.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/agree/node_trigger.h"

#define AGREE_WAITS_FOR DOUBT_UNSETTLED
#define NO_CHECKPOINT ((struct checkpoint_id){.number = 0})
#define SLICE_USEC 8000 /* from the start of one slice of work to the next */
#define RECHECK_USEC SECOND_USEC /* after a change, while something is awaited */
#define RETRY_USEC                                                                                 \
	(60 * SECOND_USEC) /* after a failure, and while a mass change may be under way */
#define REMAKE_USEC (86400 * SECOND_USEC) /* after a proposal has been found wrong */
#define SHUNNED_MAX 4

struct shunned {
	struct checkpoint_id id;
	uint64_t until_usec;
};

struct node_checkpoint {
	/* written by node_trigger.c */
	struct node_trigger trigger;

	/* written by agenda.c */
	struct reports *reports;
	struct agreement agreement;
	struct part_sync sync;
	enum checkpoint_activity activity;
	struct checkpoint_id target; /* that is being fetched, checked or loaded */
	bool is_behind;
	uint64_t due_usec;
	struct shunned shunned[SHUNNED_MAX];
	uint32_t shunned_next;

	/* written by checkpoint_job.c */
	struct maker *job;
	struct checkpoint_id tried; /* it can be loaded */
	uint64_t rest_usec; /* no job is begun before this time */

	/* written by purge_wait.c */
	struct checkpoint_id weighed; /* the ledger has its files */

	/* written by proposer.c */
	uint32_t withdrawals; /* of own proposals, since the base has changed */
	struct checkpoint_id told_mismatch;

	/* written by planner.c */
	bool no_purge_wait; /* from EV_POLICY */
	struct map *delays; /* device -> the hash of the checkpoint that it delays; or NULL */
	struct checkpoint_id imported; /* from a bucket, which holds only adopted ones */
	struct checkpoint_id base; /* that plan() has seen */
	bool is_drop_due; /* a job or a rebuild has delayed node_base_drop_unused() */
	uint64_t hurry_usec; /* acknowledgements are hurried until then */
	uint64_t clear_usec;
	uint64_t report_changes; /* that plan() has been scheduled for */
	uint32_t roster_records;
	uint64_t collections; /* rounds of the collector that has_new_range() has seen */
};

static inline bool is_same(const struct checkpoint_id *a, const struct checkpoint_id *b)
{
	return checkpoint_format_compare(a, b) == 0;
}

#endif
