// SPDX-License-Identifier: MIT
/*
 * past_census_method.c - "past_census": what a new member could read besides the current files
 *
 * History that has expired or was erased here can still be on another member, which would pass it
 * on.  So the answer says whether the counts cover the folder's whole life.
 */
#include "daemon/rpc/history/past_census_method.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "replica/members/roster_departures.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/peers/node_people.h"
#include "replica/tree/query/past_census.h"

/* The caller holds the lock. */
static bool is_history_complete(struct node *n, int64_t start_ms)
{
	const struct roster *roster = node_people_roster(n);
	struct purge_status purge;

	if (start_ms > roster_departures_admission(roster, roster_at(roster, 0))->wall_ms)
		return false;
	node_purge_status(n, &purge);
	return purge.number == 0 && !purge.is_requested;
}

static json_t *tally_json(const struct past_tally *tally)
{
	json_t *names = json_array();

	for (size_t k = 0; k < PAST_CENSUS_EXAMPLES && tally->examples[k].name[0]; k++)
		(void)json_array_append_new(names, tell_text(tally->examples[k].name));
	return json_pack("{s:I, s:o}", "count", (json_int_t)tally->count, "names", names);
}

static enum exits on_past_census(struct asked *a)
{
	struct host *h = a->folder->host;
	const int64_t start_ms = hosthistory_start_ms(h);
	struct past_census census;

	hosthistory_lock(h);
	const enum err e = past_census_take(node_view(host_node(h)), &census);
	const bool is_complete =
		!e && !census.has_held && is_history_complete(host_node(h), start_ms);

	hosthistory_unlock(h);
	if (e)
		return folders_failed(&a->say, exits_of(e), "cannot read the history of %s: %s",
				      a->path, err_text(e));
	a->result = json_pack("{s:o, s:o, s:o, s:b}", "deleted",
			      tally_json(&census.kinds[PAST_KIND_DELETED]), "versions",
			      tally_json(&census.kinds[PAST_KIND_VERSION]), "names",
			      tally_json(&census.kinds[PAST_KIND_NAME]), "complete", is_complete);
	return EXIT_DONE;
}

const struct method past_census_methods[] = {
	{"past_census", BY_PATH | AFTER_SAVES, on_past_census, KEEPS_DATA},
	{0},
};
