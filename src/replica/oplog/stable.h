/* SPDX-License-Identifier: MIT */
/*
 * stable.h - what every member is known to have applied: below that, removals may be forgotten
 *
 * Each member says now and then what it acknowledges (codec/ack); all pass on all.  A member that
 * was never heard of holds everything back, and so does one that stays away: that is what retiring
 * is for.
 *
 * Every member needs every acknowledgement.  In a large folder they are therefore made so rarely
 * that all of them together cost a member at most about STABLE_BYTES_PER_SECOND.  ack_gossip.c
 * exchanges them.
 *
 * Rows: STATE_ACK device -> known vector, the last acknowledgement
 */
#ifndef STABLE_H
#define STABLE_H

#include "replica/oplog/ack_gossip.h"

#define STABLE_SAY_USEC (15u * 1000 * 1000) /* between two of our own, while it changes */
#define STABLE_PROMISE_USEC (500u * 1000) /* between two with other promises, at most */
#define STABLE_BYTES_PER_SECOND 200
#define STABLE_SMALL_FOLDER 8 /* members, for which that limit never applies */

struct stable;
struct stable_config {
	struct kv *kv;
	struct log *log;
	struct roster *roster;
	struct spread *spread;
	struct folder_id folder;
	const struct sign_pair *device; /* outlives it */
	bool has_bucket; /* until the first stable_set_bucket() */
};
struct stable *stable_new(const struct stable_config *c); /* NULL: no memory */
void stable_free(struct stable *st); /* accepts NULL */
enum err stable_load(struct stable *st) MUST_USE; /* from rows, after a start */

/* A peer handed over an acknowledgement, its own or another's.  ERR_MALFORMED, ERR_VERSION,
 * ERR_FORGED: it lies. */
enum err stable_take(struct stable *st, const struct step *s, const struct peer *from,
		     struct bytes raw) MUST_USE;
/* Handle a member's ACK_INDEX.  Returns ERR_NOMEM. */
enum err stable_on_index(struct stable *st, const struct step *s, const struct peer *from,
			 const struct gossip *index) MUST_USE;
/* Look again at what a member lacks, because it has lost sessions. */
void stable_contacts_lost(struct stable *st, const struct step *s, const struct peer *from);
/* What is applied or who is a member has changed: look soon; or now, as somebody new listens. */
void stable_stir(struct stable *st, const struct step *s, bool now);
/* A member waits for the next acknowledgement, so send it within STABLE_PROMISE_USEC. */
void stable_hurry(struct stable *st, const struct step *s);
/* A member has waited for this keeper's promise, and may soon wait for the next one.  Begin again
 * with the shortest pause between two promises. */
void stable_note_waiter(struct stable *st);
/* Say whether this device relies on blocks that it has fetched.  They are then flushed before an
 * acknowledgement lets the other members collect their copies. */
void stable_flush_blocks(struct stable *st, bool yes);
/* Return the time of a member's latest acknowledgement, or 0. */
int64_t stable_signed_ms(const struct stable *st, const struct device_id *by);
/* Decode the latest acknowledgement of a member, if there is one.  Free it with ack_fini(). */
bool stable_latest(const struct stable *st, const struct device_id *by, struct ack *ret);
/* When it is due: say what has changed (acked: what this device acknowledges now), pass on, and see
 * what others' are worth by now.
 * *news: more may be stable than before. */
enum err stable_tick(struct stable *st, struct step *s, const struct vector *acked,
		     bool *news) MUST_USE;
/* What this device promises from now on, as a keeper; NULL: nothing.  It is told soon. */
void stable_promise(struct stable *st, const struct step *s, const struct ack_promise *p);
/* With a bucket, promises pass through oplog/promise_gate.h first. */
void stable_set_bucket(struct stable *st, const struct step *s, const struct bucket_policy *bucket);
uint64_t stable_bucket_ticket(const struct stable *st);
/* The last that a member has made; NULL: none.  Borrowed until the next step. */
const struct ack_promise *stable_promise_of(const struct stable *st, const struct device_id *by);
/* Return the promise of this device's next acknowledgement.  Without one, its vector is NULL. */
const struct ack_promise *stable_own_promise(const struct stable *st);
/* The same, or a later promise that waits for the bucket. */
const struct ack_promise *stable_newest_promise(const struct stable *st);
/* Return true if a member had this device's roster when it made its latest acknowledgement. */
bool stable_has_same_roster(const struct stable *st, const struct device_id *by);
/* Return the changes that a member is known to have applied, or NULL.  The vector is borrowed. */
const struct vector *stable_known(const struct stable *st, const struct device_id *by);
uint64_t stable_withdrawals(const struct stable *st); /* of promises, since the start */
uint64_t stable_deadline(const struct stable *st);
/* How many bundles of this device a member has set aside, by what it said last. */
uint64_t stable_aside(const struct stable *st, const struct device_id *by);
/* Return true if bundles of a former member are missing and may still come. */
bool stable_awaits_former_members(const struct stable *st);
/* Return true if every other member has this device's roster and holds as many bundles. */
bool stable_all_hold_the_same(const struct stable *st);
/* What every member has applied, and before which we lack nothing.  Owned; NULL: no memory. */
struct vector *stable_vector(const struct stable *st, const struct vector *acked);

#endif
