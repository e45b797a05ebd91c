/* SPDX-License-Identifier: MIT */
/* prune.h - garbage collection on a helper, from the members' lists of live blocks */
#ifndef PRUNE_H
#define PRUNE_H

#include "base/duration.h"
#include "codec/block_filter.h"
#include "replica/oplog/spread.h"

#define PRUNE_PERIOD_USEC (86400 * SECOND_USEC) /* between two rounds that nobody suggests */
#define PRUNE_RETRY_USEC (3600 * SECOND_USEC) /* until a missing list is requested again */
/* A suggested round starts no sooner than this after the previous one, or after the start. */
#define PRUNE_GAP_USEC (10 * SECOND_USEC)
#define PRUNE_GAP_PER_BLOCK_USEC 5000

enum prune_phase { PRUNE_IDLE, PRUNE_LISTING, PRUNE_SWEEPING };

struct prune_config { /* all borrowed */
	struct kv *kv;
	struct log *log;
	struct roster *roster;
	struct spread *spread;
};
struct prune { /* zeroed, except for c */
	struct prune_config c;
	enum prune_phase phase;
	bool started, urgent; /* urgent: a user waits for a round that has not begun */
	uint64_t due_usec; /* of the next round */
	uint64_t gap_end_usec; /* the earliest time for a suggested round */
	uint64_t retry_usec; /* when to repeat the requests of this round */
	uint32_t request; /* the number of those requests; struct peer has the last one sent */
	uint8_t min_order; /* raised when a list did not fit its filter */
	struct hash membership; /* prune_membership() when the round began */
	struct block_filter live; /* the union of the lists, and the blocks used since */
	struct map *answers; /* device -> enum answer u8 */
	bool thorough; /* all have answered, but too few of the lists are complete */
	struct hash swept; /* the last block that the sweep has examined */
	struct block_filter dropped; /* by recent rounds */
	uint64_t dropped_count;
	uint64_t rounds, freed_blocks, freed_bytes; /* since the start */
};
void prune_fini(struct prune *p);

/* Compute a digest of the roster records that decide who may write and which bundles count. */
void prune_membership(const struct roster *r, struct hash *ret);

/* Ask for a round soon, or with urgent for one that begins now. */
void prune_suggest(struct prune *p, const struct step *s, bool urgent);
/* Take a WIRE_LIST.  One that was not requested is ignored.  ERR_NOMEM, ERR_IO. */
enum err prune_take_list(struct prune *p, const struct step *s, const struct peer *from,
			 const struct wire_list *list) MUST_USE;
/* Begin again if the roster has changed prune_membership(). */
void prune_roster_changed(struct prune *p, const struct step *s);
/* Keep a block in the current round, because it is new or a member relies on it. */
void prune_spare(struct prune *p, const struct hash *block);
/* Return true if the block was probably dropped by a recent round. */
bool prune_has_dropped(const struct prune *p, const struct hash *block);

/* Send the requests that are due.  Call it at the end of each step.  ERR_NOMEM. */
enum err prune_pump(struct prune *p, struct step *s) MUST_USE;
/* Begin a round or sweep some blocks.  It writes no journal entry.  ERR_NOMEM, ERR_IO. */
enum err prune_tick(struct prune *p, struct step *s) MUST_USE;
uint64_t prune_deadline(const struct prune *p);

enum prune_wait {
	PRUNE_WAIT_NONE, /* the round has this member's list, or does not need it */
	PRUNE_WAIT_WORKING, /* it is connected, and has not answered yet */
	PRUNE_WAIT_OFFLINE,
	PRUNE_WAIT_INCOMPLETE /* it could not fetch all manifests, and is asked again later */
};
enum prune_wait prune_waits_for(const struct prune *p, const struct device_id *member);
/* Return true if a round is about to begin or sweeps, or if a connected member works on a list. */
bool prune_is_busy(const struct prune *p);
/* Return true if a round cannot end because a single writer is the only member that may write. */
bool prune_needs_admin(const struct prune *p);

#endif
