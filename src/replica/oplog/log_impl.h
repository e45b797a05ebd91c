/* SPDX-License-Identifier: MIT */
/* log_impl.h - the inside of the logs, for the files log*.c alone */
#ifndef LOG_IMPL_H
#define LOG_IMPL_H

#include "replica/db/schema.h"
#include "replica/oplog/log.h"

struct target { /* while rebuilding: how much of an incarnation is accepted */
	uint64_t inc, seq;
	struct where follows;
	uint64_t applied; /* before */
};
struct targets {
	struct target *at; /* ascending */
	uint32_t count;
	bool own_ended; /* the current incarnation is not accepted any more */
};
struct expected_log { /* a log that a replay has yet to reach */
	uint64_t inc;
	struct where follows;
	bool was_used; /* the tree may depend on it */
};
struct life { /* a row of TABLE_LIFE */
	uint64_t inc, nonce;
	struct device_id device;
	uint64_t home; /* its log: the first whose bundles carry its records */
};
struct split { /* a life that goes on in several branches of trunk */
	uint64_t life, trunk;
};
struct log_span { /* dots of which all travelled in one bundle, or none; zeroed: no dots */
	uint64_t inc, from, to;
	bool found;
	struct where in;
};
struct log_base { /* log_base.c; the vectors are owned */
	uint64_t number;
	const struct vector *cut, *seen;
	bool was_set; /* there is or was a base, so bundles of the journal may not fit */
	bool is_load;
	/* About the present tree: */
	uint64_t loaded; /* the number of the checkpoint that it was built from */
	const struct vector *loaded_cut;
	uint64_t watched; /* the number of the checkpoint whose seen vector is below */
	const struct vector *watched_seen;
	const struct vector *suspects; /* the last such bundle of each log */
	bool is_suspect; /* the bundle in hand */
	bool is_unfit; /* it may show files that the base has dropped */
};
struct log {
	struct log_base base;
	const struct ended *ended; /* the table of the base, also while a rebuild is below it */
	uint64_t common_floor; /* log_ended_set_common_floor() */
	struct kv *kv;
	struct view *view;
	uint64_t records; /* log_records() */
	struct folder_id folder;
	struct log_rules rules;
	struct log_inc *incs;
	uint32_t incs_count, incs_room;
	const struct vector *held, *applied, *seen;
	const struct vector *own_top; /* seen by operations of this device */
	uint64_t current, life, arrivals;
	uint64_t arrived_bytes; /* of all arrivals */
	struct life recent; /* the row read last; inc 0: none */
	struct log_span runs[2]; /* what log_where() has read of TABLE_OWN */
	struct bundle **waiting;
	uint32_t waiting_count, waiting_room;
	size_t waiting_bytes;
	struct log_unapplied *unapplied;
	uint32_t unapplied_count, unapplied_room;
	size_t unapplied_bytes;
	bool replaying; /* a bundle, of which the journal says: */
	enum log_came came;
	bool stray; /* records of a held own bundle are in the view though it is not applied, or
		       some met what was forgotten: the view is to be made again */
	bool crowded; /* one could not be set aside for want of room, and others may wait for it */
	bool limited; /* some incarnation has a limit, when it was last asked */
	bool settled; /* the view stood where it should, when it was last asked */
	bool own_shown; /* own records that are in no bundle yet are in the view */
	struct log_fork *forks;
	uint32_t forks_count;
	uint64_t own_branch; /* that it wrote, if only a load has shown the fork; not stored */
	struct split *splits;
	uint32_t splits_count;
	bool doubting;
	struct where doubt; /* a log, and how much of it is not in doubt */
	uint64_t doubt_back; /* how far back it was put last; 0: a fork was found */
	struct dot *bases; /* of the record translated last, and what else it owns */
	struct stamped_attr *attrs;
	const struct vector *record_vec, *origin_vec;
	const struct vector *refused; /* of incarnations that are too many: not held */
	bool refused_news, incs_news; /* to be told; to be counted */
	bool again; /* there are records that travelled twice */
	bool is_misjudged; /* one of them has changed who had seen whom, after the view had asked */
	bool rebuilding;
	const struct log *live; /* the log that this one will replace, or NULL */
	bool partial; /* a bundle of the journal had no place yet when all was fed again */
	struct targets targets;
	struct expected_log *expected; /* ascending; only during a replay with repeated records */
	uint32_t expected_count, expected_room;
};

/* log.c */
/* Whether bundle a lies in the past of incarnation inc of the same device. */
bool log_descends(const struct log *l, uint64_t inc, struct where a);
/* Add a log whose bundles are all applied.  The vector gets references.  ERR_FULL, ERR_NOMEM. */
enum err log_inc_import(struct log *l, const struct log_inc *i) MUST_USE;
/* log_ended.c */
enum err log_ended_set_table(struct log *l, const struct ended *table) MUST_USE;
void log_ended_fold(struct log *l); /* held, applied and seen */
/* log_base.c */
enum err log_base_load(struct log *l) MUST_USE;
void log_base_fini(struct log *l);
/* A bundle with this vector has been applied. */
enum err log_base_note(struct log *l, struct where in, const struct vector *vec) MUST_USE;
/* Set the base of an empty log, whose tree will start from it. */
enum err log_base_begin_load(struct log *l, uint64_t number, const struct vector *cut,
			     const struct vector *seen) MUST_USE;
/* log_meant.c */
/* The bundles that stand at in.seq of in.inc, in that log, in all its branches and in theirs: one
 * after another, *k from 0; false: no more. */
bool log_meant_next(const struct log *l, struct where in, uint32_t *k, struct where *ret);
/* log_fork.c */
uint64_t log_fork_number(struct bundle_tag first); /* of the branch that begins with that bundle */
struct log_placed { /* a bundle's head in terms of branches */
	struct where in, follows;
	struct where trunk; /* of the branch that it begins; else zeros */
	bool finds; /* a fork that was not known */
	const struct log_inc *before; /* over whose vector its delta is laid; NULL: none */
	const struct vector *delta; /* owned */
};
/*
 * Where a bundle stands.  ERR_AGAIN: it names what is not held, or waits for the view to be made
 * again; ERR_EXIST: it is held; ERR_FORGED: it does not go on from what is held.
 */
enum err log_fork_place(struct log *l, const struct bundle_head *h, const struct hash *hash,
			struct log_placed *ret) MUST_USE;
/* A record of b, which is placed: r->vec is set. */
enum err log_fork_record(struct log *l, const struct bundle *b, struct record *r) MUST_USE;
/* Whether i is a branch of a fork that the view stands at. */
bool log_fork_open(const struct log *l, const struct log_inc *i);
/* A bundle that begins a branch is held from now on. */
enum err log_fork_taken(struct log *l, const struct log_placed *p) MUST_USE;
/* If a bundle of the journal begins a branch within the base, note that this device held that
 * branch.  Only the first such bundle of a fork counts. */
enum err log_fork_recall(struct log *l, const struct bundle *b) MUST_USE;
enum err log_fork_load(struct log *l) MUST_USE;
void log_fork_fini(struct log *l);
enum err log_fork_set(struct log *l, struct where at) MUST_USE; /* as if it had been found */
enum err log_fork_drop(struct log *l, uint32_t k) MUST_USE; /* the last fork takes its place */
enum err log_fork_drop_below(struct log *l, const struct vector *cut) MUST_USE;
/* log_split.c */
enum err log_split_load(struct log *l) MUST_USE;
enum err log_split_add_rows(struct log *l) MUST_USE; /* as a load, but keep what is known */
enum err log_split_rebuilt(struct log *l) MUST_USE;
/* A bundle of inc carries r, which is called dot until now. */
enum err log_split_note(struct log *l, const struct record *r, struct dot dot,
			uint64_t inc) MUST_USE;
/* The outermost trunk behind which several branches go on with a life; 0: none. */
uint64_t log_split_at(const struct log *l, uint64_t life);
/* log_arrivals.c */
/* A bundle is held from now on: at journal offset at. */
enum err log_arrive(struct log *l, struct where in, const struct hash *hash, uint64_t at,
		    uint32_t len) MUST_USE;
/* Return the number from which a base with this seen vector keeps the tags of a log. */
uint64_t log_arrivals_first_tag(const struct log *l, const struct vector *seen, uint64_t inc);
/* Store the tag of a bundle within the base.  It has no arrival. */
enum err log_arrivals_put_tag(struct log *l, struct where in, struct bundle_tag tag) MUST_USE;
enum err log_arrivals_load(struct log *l) MUST_USE; /* once l->arrivals is known */
/* log_dots.c */
struct log_dots { /* of one bundle's records, in its order */
	const struct dot *at;
	uint32_t count;
	struct where in;
};
/* Whether a record with that dot was applied, from a bundle of whichever log; s saves looks until
 * more is noted. */
bool log_dots_applied(struct log *l, struct log_span *s, struct dot dot);
/* A bundle of inc carries records of that life, which may be an incarnation. */
enum err log_dots_carried(struct log *l, uint64_t life, uint64_t inc) MUST_USE;
/* Whether a bundle's author may use a dot, as the record says it; inc: the bundle's, likewise. */
bool log_dots_may(const struct log *l, const struct bundle *b, uint64_t inc, struct dot dot);
/* Note the incarnations that b tells of. */
enum err log_dots_lives(struct log *l, const struct bundle *b) MUST_USE;
enum err log_dots_note(struct log *l, enum table t, const struct log_dots *d) MUST_USE;
/* Own records are in a bundle of this device now.  Only an accepted bundle repeats a record. */
enum err log_dots_own(struct log *l, const struct log_dots *d, bool is_accepted) MUST_USE;
/* A record that was applied comes in a further bundle. */
enum err log_dots_again(struct log *l, const struct record *r) MUST_USE;
/* Whether the author of a bundle with that vector can have known of all that the record refers to.
 */
bool log_dots_known(struct log *l, const struct bundle *b, const struct record *r);
enum err log_dots_load(struct log *l) MUST_USE;
/* log_incs.c */
/* Return the index in l->incs at which an incarnation is, or would be inserted. */
uint32_t log_incs_position(const struct log *l, uint64_t inc);
struct log_inc *log_inc_of(const struct log *l, uint64_t inc); /* NULL: unknown */
enum err log_inc_store(struct log *l, const struct log_inc *i) MUST_USE; /* its row */
struct log_fork *log_fork_of(const struct log *l, uint64_t inc); /* NULL: none is known */
/* Where in its device's line an incarnation stands that follows, or branches off, there. */
uint32_t log_incs_depth(const struct log *l, const struct device_id *d, struct where after);
void log_incs_look(struct log *l); /* count them, if there is news */
bool log_incs_over(const struct log *l, const struct log_inc *i);
/* Whether a bundle may begin an incarnation here; ERR_FULL. */
enum err log_incs_room(struct log *l, const struct bundle *b, const struct log_placed *p) MUST_USE;
/* Whether b goes on from one that was refused, and so is refused, too. */
bool log_incs_goes_on(struct log *l, const struct bundle *b);
/* What a bundle that waits has seen is not refused any more. */
enum err log_incs_want(struct log *l, const struct vector *delta) MUST_USE;
/* Announce a log and its predecessor before a replay.  Call it in ascending order of inc. */
enum err log_incs_expect(struct log *l, uint64_t inc, struct where follows) MUST_USE;
/* Work like log_descends(), but also for a log that is only expected so far. */
bool log_incs_will_descend(struct log *l, uint64_t inc, struct where a);
/* Forget the expected logs.  If the tree relied on a wrong one, it must be rebuilt. */
enum err log_incs_end_replay(struct log *l) MUST_USE;
/* log_accept.c */
/* What i follows is known, or another: is that accepted? */
void log_weigh(struct log *l, struct log_inc *i);
void log_accept_fini(struct log *l);
/* Work out how much of each incarnation is accepted now.  The caller frees ret->at. */
enum err log_accept_targets(const struct log *l, struct targets *ret) MUST_USE;
/* Return NULL for an incarnation that was not known when the targets were set. */
struct target *log_accept_target(const struct targets *all, uint64_t inc);
bool log_accepts(const struct log *l, struct where in); /* while rebuilding */
/* Whether bundle seq of i, with that vector, is the next to apply and its causes are applied. */
bool log_causes_applied(const struct log *l, const struct log_inc *i, uint64_t seq,
			const struct vector *vec);
/* Note that a bundle is held and not applied: takes no reference it does not make.  ERR_FULL. */
enum err log_set_aside(struct log *l, const struct log_unapplied *u) MUST_USE;
/* log_rules.allowance of a bundle that is to be applied; none for one that has been before. */
uint64_t log_allowance(struct log *l, const struct bundle *b);
enum err log_dots_undone(struct log *l, const struct bundle *b) MUST_USE; /* log_dots_again() */
/* The end of its trial, which began at that view_work(). */
enum err log_tried(struct log *l, struct step *s, const struct bundle *b, uint64_t began,
		   bool *undone) MUST_USE;
enum err log_load_unapplied(struct log *l) MUST_USE;
/* Records of b, which the view doubts, were applied: *stray if the view is to be made again. */
enum err log_look_back(struct log *l, struct step *s, const struct bundle *b, bool lost,
		       bool *stray) MUST_USE;
/* Join vec to what the bundles of an incarnation had seen. */
enum err log_raise(const struct vector **top, const struct vector *vec) MUST_USE;

#endif
