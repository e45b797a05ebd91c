/* SPDX-License-Identifier: MIT */
/* inquiry.h - agree with nearby peers on which device fetches a block from a distant one */
#ifndef PEERFS_INQUIRY_H
#define PEERFS_INQUIRY_H

#include "replica/step/step.h"
#include "replica/transfer/source.h"

#define INQUIRY_PEERS_MAX 32 /* that are asked about one block */
#define INQUIRY_IDLE_ABSENCES 64 /* in a row, after which a peer is only sampled */
#define INQUIRY_SAMPLE_USEC UINT64_C(20000) /* between two such samples */
#define INQUIRY_BRIEF_USEC (UINT64_C(2) * SOURCE_NEAR_USEC) /* for answers to a brief inquiry */
#define INQUIRY_ANSWER_USEC UINT64_C(60000) /* after which a peer counts as silent */
#define INQUIRY_PARTNER_USEC UINT64_C(400000) /* the same for a partner, which is likely awake */
#define INQUIRY_VALID_USEC UINT64_C(600000) /* after which an inquiry is repeated */

struct inquiry { /* of one wanted block; zeroed: none has begun */
	uint64_t began_at; /* the latest one */
	bool has_begun;
	bool is_brief; /* set by the owner: a program waits, and the distant peer owes nothing */
	bool has_requested; /* this device has requested the block from a distant peer */
	struct source_set asked, pending; /* pending: those that have not answered */
	struct source_set coming; /* the peers for which this device waits */
	struct source_set stored; /* the peers that have reported a stored copy */
	struct source_set watchers; /* the peers that are told the outcome */
};

struct inquirer { /* of one device; zero it, and set sources */
	struct source_table *sources; /* borrowed */
	bool cannot_store; /* set by the owner: blocks are streamed, so no peer can get them here */
	uint64_t backlog_at; /* when WIRE_BLOCK_BACKLOG may be sent again */
	struct wr notes; /* the unsent states */
	struct source_set receivers; /* of the notes */
};

enum inquiry_verdict {
	INQUIRY_REQUEST, /* request the block from the distant peer */
	INQUIRY_BEGIN, /* call inquiry_begin() when the distant peer has room for the request */
	INQUIRY_PENDING, /* wait for answers, and reserve that room */
	INQUIRY_COMING, /* wait, because a nearby peer is fetching the block */
};

void inquiry_fini(struct inquirer *self);

/* Return true if a peer is asked in inquiries. */
bool inquiry_includes(const struct source *peer);

/* Decide what to do about a block whose best source is distant.  If the verdict is to wait,
 * *ret_until is the time to decide again.  Peers that have missed their deadline become silent. */
enum inquiry_verdict inquiry_decide(struct inquirer *self, const struct inquiry *inquiry,
				    uint64_t now, uint64_t *ret_until);

void inquiry_begin(struct inquirer *self, struct inquiry *inquiry, const struct hash *name,
		   uint64_t now);

struct inquiry_report { /* one block of a WIRE_BLOCK_STATE */
	struct source *from;
	enum wire_block_state state;
	const struct hash *name;
	bool is_stored_here; /* needed only for a question */
};
/* Record a peer's report, and answer it if it is a question.  inquiry is NULL if this device does
 * not want the block.  Returns true if the peer has reported a stored copy for the first time. */
bool inquiry_on_report(struct inquirer *self, struct inquiry *inquiry,
		       const struct inquiry_report *report, uint64_t now);

/* Tell the watchers that this device has stored the block, or no longer fetches it. */
void inquiry_end(struct inquirer *self, struct inquiry *inquiry, const struct hash *name,
		 bool is_stored);

/* Remove a peer whose session has ended. */
void inquiry_forget(struct inquiry *inquiry, const struct source *peer);

/* On a helper, tell the members that it is fetching many blocks, such as this one. */
void inquiry_announce_backlog(struct inquirer *self, const struct hash *name, uint64_t now);

/* Send the states that the other functions have queued.  Returns ERR_NOMEM. */
enum err inquiry_flush(struct inquirer *self, struct step *step) MUST_USE;

#endif
