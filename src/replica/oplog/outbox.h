/* SPDX-License-Identifier: MIT */
/*
 * outbox.h - own records: emitted one operation at a time, held back while contents are unsealed,
 * cut into bundles
 *
 * All records of one operation are one group and travel in one bundle.  A group waits while
 * content written before it, of an inode it concerns, is unsealed, and while an earlier group of
 * such an inode waits: so records of one inode keep their order, and a peer never sees a name
 * before its bytes.  A bundle is a run of groups that had seen the same.
 *
 * Nothing is published after the barrier: the close of the oldest file whose version is still to
 * come (content/barrier.h).  Files that were open at the barrier keep waiting, even if their
 * versions are here by now.  Other devices therefore see the state of one moment, without the files
 * that were open then.
 *
 * Rows: TABLE_OUT t -> group, vector, record, and the span of a version; its dot may become another
 * when a log has forked
 */
#ifndef OUTBOX_H
#define OUTBOX_H

#include "replica/oplog/log.h"

#define OUTBOX_CUT_BYTES (64u << 10) /* a bundle is closed at this size: to apply it is a step */
#define OUTBOX_CUT_RECORDS 512
#define OUTBOX_CLOCK_TOP (UINT64_MAX - (UINT64_C(1) << 40)) /* others' clocks followed below */
#define OUTBOX_RETRY_USEC (5u * 1000 * 1000)
#define OUTBOX_LOOK 2048 /* items looked through in one step */

struct outbox;
struct outbox_hooks {
	void *arg;
	/* Whether content of inode written before clock t is unsealed. */
	bool (*unsealed)(void *arg, struct inode_id inode, uint64_t t);
};
struct outbox *outbox_new(struct kv *kv, struct view *view, struct log *log,
			  const struct outbox_hooks *hooks);
void outbox_free(struct outbox *o); /* accepts NULL */
enum err outbox_load(struct outbox *o) MUST_USE;
bool outbox_has(const struct outbox *o, struct dot dot); /* a record that is in no bundle yet */
void outbox_take_over(struct outbox *o, struct outbox *from); /* the records of a rebuilt outbox */
/* The clock: op the next record gets, t the last given out or seen.  Set after a start. */
void outbox_clock(const struct outbox *o, uint64_t *op, uint64_t *t);
void outbox_set_clock(struct outbox *o, uint64_t op, uint64_t t);
void outbox_saw(struct outbox *o, uint64_t t); /* of a record from elsewhere */
/* Note that a draft builds on the applied bundles, so that they stay accepted.  Return a reference
 * to their vector, or NULL if there are none. */
const struct vector *outbox_begins(struct outbox *o) MUST_USE;
/* Note the same in a replay.  If seen is NULL, assume the bundles that are applied and accepted. */
void outbox_begins_again(struct outbox *o, const struct vector *seen);

/* Open the group of this step (ended by outbox_end(), which writes the journal entry). */
void outbox_begin(struct outbox *o, struct step *s);
enum err outbox_end(struct outbox *o) MUST_USE;
/* An emitter for tree/local within an open group. */
struct emitter outbox_emitter(struct outbox *o);
/* The clocks between which a version was written. */
struct outbox_span {
	uint64_t since; /* records of the inode from this clock on wait for the version */
	uint64_t closed; /* if not 0, the version is published at this clock, before its own */
};
/* Give a dot, clock and vector to a version that is cut now; it is emitted by outbox_emit_at(). */
struct reserved {
	uint64_t own_seq; /* last own bundle then; 0: none, or not known any more */
	struct dot dot;
	uint64_t t;
	int64_t wall_ms;
	const struct vector *vec; /* a reference of the caller's */
	struct outbox_span span; /* set by the caller, for outbox_emit_at() */
};
void outbox_reserve(struct outbox *o, struct step *s, struct reserved *ret);
/* Reserve a version that has seen only the bundles in vec, which is borrowed.  Bundles that were
 * quarantined since vec was taken are left out, because the version would bring them back. */
enum err outbox_reserve_earlier(struct outbox *o, struct step *s, const struct vector *vec,
				struct reserved *ret) MUST_USE;
/* Set *ret to the accepted part of the vector that outbox_reserve() would use now. */
enum err outbox_seen(const struct outbox *o, const struct vector **ret) MUST_USE;
bool outbox_is_own(void *outbox, uint64_t life); /* a life of the current incarnation */
bool outbox_is_foreign(void *outbox, uint64_t life); /* not known as a life of this device */
/* Return true if new records will be quarantined.  They may then refer to unknown inodes. */
bool outbox_is_limited(const struct outbox *o);
/* Return true if the log holds bundles that are not in the tree. */
bool outbox_has_unapplied(const struct outbox *o);
/* Return true if a vector lacks every accepted bundle that created an inode, so that the members
 * would skip a version with that vector.  Also return true if there is no memory to find out. */
bool outbox_misses_creation(struct outbox *o, const struct vector *vec, struct inode_id inode);
/*
 * The same after a crash: the version may have been published under its dot all the same, by a life
 * of this device that the journal has lost, and what is sealed now need not have the same bytes. So
 * it gets a dot of this life; clock and what it had seen stay.
 */
enum err outbox_reserve_again(struct outbox *o, struct reserved *at) MUST_USE;
/* Find the first unpublished record after the clock t that gives a file a name, and set *ret to
 * its vector, which is borrowed.  Return false if no such record exists. */
bool outbox_name_after(const struct outbox *o, struct inode_id file, uint64_t t,
		       const struct vector **ret);
/* Emit a record with a reserved dot, as a group of its own.  Not inside an open group. */
enum err outbox_emit_at(struct outbox *o, struct step *s, const struct reserved *at,
			struct record *r) MUST_USE;
/* From now on, apply records without queuing them for a bundle. */
void outbox_make_private(struct outbox *o);
/*
 * Write J_RECORDS entries with all unpublished records.  Returns ERR_TOOBIG as soon as the step has
 * more than max_bytes of entries, and ERR_AGAIN if a restored store has received one of them.
 */
enum err outbox_snapshot(struct outbox *o, struct step *s, size_t max_bytes) MUST_USE;
/* Replay of J_RECORDS.  While the view is made again they come into it with their bundles, as
 * others' do.  Until then they are staged. */
enum err outbox_replay(struct outbox *o, struct bytes body) MUST_USE;
/* Apply some staged records, after the last J_OWN.  Returns ERR_AGAIN if more are left. */
enum err outbox_apply_staged(struct outbox *o) MUST_USE;
/* Apply the unpublished records to a spare tree.  Those that do not fit it are left out. */
enum err outbox_apply_to(struct outbox *o, struct view *view) MUST_USE;

/* Something was sealed or acknowledged: a look may be worth while. */
void outbox_stir(struct outbox *o);
struct outbox_policy {
	bool listening; /* a peer is connected */
	bool unacked; /* something of ours is on its way to one */
	bool all; /* cut whatever can be cut */
	bool remote_change; /* this step has received a bundle */
	uint64_t barrier; /* nothing after this clock is published; 0: no limit */
	struct device_id device;
	struct folder_id folder;
	struct hash roster;
	uint32_t epoch;
};
/* Start a bundle (ACT_BUNDLE) if the policy says so and none is under way. */
enum err outbox_publish(struct outbox *o, struct step *s, const struct outbox_policy *p) MUST_USE;
/* Restore the budget for bundles that are not full (base/batching.h). */
void outbox_refill(struct outbox *o);
/* The bundle is sealed; raw is noted in journal and log.  err: sealing failed: its records stay. */
enum err outbox_sealed(struct outbox *o, struct step *s, enum err err, struct bytes raw) MUST_USE;
/* Replay of J_OWN; raw_at: journal offset of the raw bytes. */
enum err outbox_replay_own(struct outbox *o, struct bytes body, uint64_t body_at) MUST_USE;
/* The same while the view is made again: they went out.  *raw, the bundle, lies in body. */
enum err outbox_went_out(struct outbox *o, struct bytes body, struct bytes *raw) MUST_USE;

/* A bundle that could not be stored is tried again after OUTBOX_RETRY_USEC.  The deadline also
 * covers records that the budget holds back. */
void outbox_tick(struct outbox *o, const struct step *s);
uint64_t outbox_deadline(const struct outbox *o);

/* What is given out and in no bundle yet: the oldest of it bounds what may be acknowledged, as
 * vectors rise with clocks. */
struct oldest {
	uint64_t t; /* UINT64_MAX: nothing is held */
	const struct vector *vec; /* what it had seen, its own log aside; borrowed */
	uint64_t life, own_seq; /* and of that: only up to there is all older than it */
};
void outbox_held(const struct outbox *o, struct oldest *ret);
/* Lower *acked for the items that have seen less than the oldest one's vector.  A write to a file
 * that was removed while it was open makes such an item. */
enum err outbox_bound(const struct outbox *o, const struct vector *oldest,
		      struct vector **acked) MUST_USE;

uint32_t outbox_count(const struct outbox *o); /* records in no bundle yet */
bool outbox_concerns(const struct outbox *o, struct inode_id inode); /* one of those does */
/* Get the inode and the clock of the k-th of those records. */
struct inode_id outbox_record_at(const struct outbox *o, uint32_t k, uint64_t *ret_t);
bool outbox_busy(const struct outbox *o); /* a bundle is being sealed */

#endif
