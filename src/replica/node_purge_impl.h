/* SPDX-License-Identifier: MIT */
/* node_purge_impl.h - the state of purges, for node_purge.c and node_purge_run.c */
#ifndef NODE_PURGE_IMPL_H
#define NODE_PURGE_IMPL_H

#include "replica/node_purge.h"
#include "replica/retention/working_set.h"
#include "replica/tree/rows.h"

#define PURGE_LIST_BYTES_MAX ((size_t)PURGE_ENTRIES_MAX * PURGE_ENTRY_BYTES)

struct node_purge {
	uint64_t seen, erased; /* as in struct purge_state */
	bool has_missed;
	struct wr list;
	bool is_state_changed; /* since its row was written */
	uint64_t saved_seen, saved_erased;
	bool saved_missed;
	uint64_t announced; /* the last purge of the base */

	struct wr request, tags;
	bool is_request_changed;
	struct wr deleted; /* see node_purge_was_deleted() */
	bool is_deleted_changed; /* implies is_request_changed */
	bool is_carried; /* the checkpoint whose list was taken before a load has become the base */

	enum purge_phase phase;
	uint64_t attempt; /* how often PURGE_TRUNCATING has been entered */
	uint64_t due_usec;
	struct rkey history_at; /* FORGETTING */
	struct working_set_cursor used_at;
	bool is_history_done;
	uint64_t ticket; /* COLLECTING: of the round, or 0 */
	uint64_t rounds, last_round; /* LISTING: of the helper */
};

/* Begin a phase, and make it due. */
void node_purge_enter(struct node_purge *p, enum purge_phase phase);
/* Add to the request.  Returns ERR_MALFORMED, ERR_TOOBIG or ERR_NOMEM. */
enum err node_purge_add_request(struct node_purge *p, const struct purge_request *request,
				int64_t now_ms, uint64_t now_t) MUST_USE;
/* Add the list of a checkpoint to what is being erased.  If the checkpoint is the base, also take
 * the list out of the request. */
enum err node_purge_add_list(struct node_purge *p, struct bytes list, bool is_base) MUST_USE;
/* Write the row of struct purge_state, and its journal entry. */
enum err node_purge_save_state(struct node *n) MUST_USE;
/* Write the rows that have changed, and their journal entries. */
enum err node_purge_save(struct node *n) MUST_USE;

#endif
