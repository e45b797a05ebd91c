/* SPDX-License-Identifier: MIT */
/*
 * log.h - the logs of all incarnations: what is applied, what waits, where it stands in the journal
 *
 * A bundle is *held* when it is the next of its log, its causes are held, and its author might
 * write by the roster that it names: then it stands in the journal and is passed on.  What comes
 * too early waits in a bounded table.  Every held bundle, own ones too, gets an arrival number;
 * arrivals are an order in which causes come first, so they are what a peer that lacks them is
 * sent.
 *
 * A held bundle is *applied* if it is accepted (struct log_rules) and so are its causes: the tree
 * always stands at a causally closed prefix of what is accepted.  Which bundles those are is a
 * function of the bundles held and of the roster.  When it turns out that one more is, or one less,
 * log_settled() says no, and the owner has the tree rebuilt: log_rebuild.h.
 *
 * Rows:
 *       TABLE_LOG incarnation -> device, nonce, follows, seq, applied, hash of the last,
 *               its vector, the head its first names, all that its bundles had seen
 *       TABLE_ARRIVAL number -> incarnation, seq, journal offset and length of the raw bytes
 *       TABLE_HELD arrival number -> incarnation, seq, vector: held and not applied
 *       TABLE_BUNDLE incarnation, seq -> arrival number, tag
 *       TABLE_OWN own life, last op of a run -> first op, bundle
 *       TABLE_DOTS life, last op of a run -> first op, bundle it was applied from
 *       TABLE_LIFE life -> device, nonce, the log it belongs to
 *       TABLE_AGAIN life, op, incarnation, seq: a further bundle with the same record
 */
#ifndef LOG_H
#define LOG_H

#include "replica/step/step.h"

#define LOG_AGAIN_MAX                                                                              \
	16 /* further bundles with one record that count: those of the least numbers */
#define LOG_WAITING_MAX 4096
#define LOG_WAITING_BYTES_MAX (64u << 20) /* of memory */
#define LOG_INCARNATIONS_MAX VECTOR_MAX
#define LOG_SHARE 256 /* incarnations of one device: see log_incs.c */
#define LOG_HELD_MAX 65536 /* bundles held and not applied */
#define LOG_HELD_BYTES_MAX (256u << 20) /* of them, as they came */
/* In a bundle's delta: this entry of the vector before is gone (a record held back had not seen
 * it). */
#define LOG_DELTA_GONE UINT64_MAX

struct log;
struct log_inc {
	uint64_t inc, nonce, seq, applied; /* seq: last held, 0: none; applied: no more than that */
	struct device_id device;
	struct where follows;
	struct where trunk; /* a branch of a fork: where it left what; else zeros */
	uint64_t most_t; /* the highest clock of a record in its bundles */
	struct hash last; /* of bundle seq */
	struct hash born; /* the roster head that bundle 1 names */
	const struct vector *vec; /* of bundle seq; owned by the log; NULL: empty */
	const struct vector *top; /* all that its bundles had seen; likewise */
	uint32_t depth; /* how many of its device stand before it in a line, itself included */
	bool borrowed; /* bundles of other incarnations carry records with its dots */
	bool over, looked; /* over: one of too many of its device; looked: log_incs.c alone */
	bool lost; /* what it follows is not accepted, when it was last asked: nor is this */
};
/*
 * What the log asks of the roster and of the brake.  Accepted of an incarnation is: everything, if
 * the roster sets no limit; else what is below the limit, what a record of the roster vouches for,
 * and what a bundle of an incarnation without limit, or an operation of this device, had seen: its
 * author has that in its tree and in all that it writes, and could write it itself.
 */
struct log_rules {
	void *arg;
	uint64_t (*limit)(void *arg, const struct log_inc *i); /* UINT64_MAX: none */
	uint64_t (*granted)(void *arg, uint64_t inc); /* 0: nothing */
	uint64_t (*braked)(void *arg, const struct log_inc *i); /* as limit; nobody vouches */
	/* Whether that is a record of this device which is in no bundle here yet. */
	bool (*pending)(void *arg, struct dot dot);
	/* A bundle is about to be applied, or (*hold) will be when the view is made again: shall it
	 * be held after all?  braked() says so from now on. */
	enum err (*look)(void *arg, struct step *s, const struct bundle *b, bool *hold);
	/* How much work (view_work()) it may take now; UINT64_MAX: any.  Else tried() follows, with
	 * what it took.  If that was too much it is undone and held: braked() says so from now on.
	 */
	uint64_t (*allowance)(void *arg, const struct bundle *b);
	enum err (*tried)(void *arg, struct step *s, const struct bundle *b, uint64_t work,
			  bool undone);
};
struct arrival {
	struct where in;
	uint64_t at; /* journal offset of the raw bytes */
	uint32_t len;
	uint64_t bytes_before; /* of the earlier arrivals */
};

struct log *log_new(struct kv *kv, struct view *view, const struct folder_id *folder);
void log_free(struct log *l); /* accepts NULL */
void log_set_rules(struct log *l, const struct log_rules *r); /* before: all is accepted */
/* current: own incarnation, 0: none; life: see log_begin_life(). */
enum err log_load(struct log *l, uint64_t current, uint64_t life) MUST_USE;

/* What peers are told to be held: also what is refused here for good.  Owned by the caller; NULL:
 * nothing, or no memory. */
struct vector *log_told(const struct log *l);
/* The roster has grown: incarnations that are too many are counted again, and what was refused for
 * it is to be offered again. */
void log_judge_again(struct log *l);
bool log_refuses(struct log *l); /* a device begins too many: true once */
/* All three are borrowed until the next change. */
const struct vector *log_held(const struct log *l);
const struct vector *log_applied(const struct log *l);
/* What this device's next record has seen: applied, without the current incarnation. */
const struct vector *log_seen(const struct log *l);
const struct log_inc *log_find(const struct log *l, uint64_t inc); /* NULL: unknown */
/* Whose it is, also if it never published a bundle of its own; false: unknown. */
bool log_device(struct log *l, uint64_t inc, struct device_id *ret);
/* Start an own incarnation; it becomes the current one.  Where there is no life yet, its number is
 * taken for one.  follows: as it was called then.  ERR_FULL, ERR_NOMEM. */
enum err log_begin(struct log *l, const struct device_id *device, uint64_t nonce,
		   struct where follows) MUST_USE;
bool log_own_room(const struct log *l); /* whether there is a place for one */
/* An own one that ends unused: nothing was written in it. */
enum err log_end_unused(struct log *l, uint64_t inc) MUST_USE;
uint64_t log_current(const struct log *l); /* 0: none yet */
/*
 * The number that operations are counted under.  A log goes on over starts, but a copy of its store
 * may go on with it, too: so each start counts anew, in a life of its own.  It takes no place in
 * vectors.  ERR_NOMEM.
 */
enum err log_begin_life(struct log *l, const struct device_id *device, uint64_t nonce) MUST_USE;
uint64_t log_life(const struct log *l); /* 0: none since the start */
void log_end_life(struct log *l);
uint64_t log_home(struct log *l, uint64_t life); /* the log that it belongs to */
/* Each incarnation and life that operations may be counted under, until show() returns false. */
enum err log_lives(struct log *l, bool (*show)(void *arg, uint64_t life), void *arg) MUST_USE;
bool log_is_own(struct log *l, uint64_t inc, const struct device_id *self);
uint64_t log_records(const struct log *l); /* of bundles applied since the start */
uint64_t log_waiting(const struct log *l); /* bundles that wait for their causes */
/* Drop the waiting bundles for which drops() is true.  A member that has them sends them again. */
void log_drop_waiting(struct log *l, bool (*drops)(void *arg, const struct bundle *b), void *arg);
/* How many bundles of an incarnation may be applied, if their causes are; UINT64_MAX: all. */
uint64_t log_allowed(struct log *l, const struct log_inc *i);
/* Return how many bundles of an earlier log the log inc follows, directly or through other logs. */
uint64_t log_followed(const struct log *l, uint64_t inc, uint64_t earlier);
/* Whether the current incarnation is limited: what is written in it is not accepted any more. */
bool log_own_limited(struct log *l);
/* Whether it has forked: another life of this device goes on under its numbers. */
bool log_own_forked(struct log *l);
/* An operation of this device has seen vec (borrowed), and what it makes will say so. */
void log_note_own(struct log *l, const struct vector *vec);
/* Set *ret to vec without the bundles that are not accepted.  The caller owns the reference.  NULL
 * is the empty vector. */
enum err log_accepted_part(const struct log *l, const struct vector *vec,
			   const struct vector **ret) MUST_USE;
/* One begins, which has seen what is applied as far as that is accepted: in a replay more is
 * applied than was in the tree then. */
void log_note_own_now(struct log *l);
/* None is under way any more, all are in bundles; true: look whether it is settled. */
bool log_own_done(struct log *l);
/* Whether an own record that is in no bundle yet goes into the view: when that is made again it
 * goes the way of the current incarnation. */
bool log_shows_own(struct log *l);
/* Whether records may be in the view that are in no bundle yet. */
bool log_own_shown(const struct log *l);
/* Bundles held and not applied: their number, and one of them (k from 0, in order of arrival). */
struct log_unapplied {
	struct where in;
	uint64_t arrival;
	uint32_t len; /* of the raw bytes */
	const struct vector *vec; /* borrowed until the next change */
};
uint32_t log_unapplied(const struct log *l);
const struct log_unapplied *log_unapplied_at(const struct log *l, uint32_t k);
/* The number of incarnations known, and one of them, in order of number. */
uint32_t log_incs(const struct log *l);
const struct log_inc *log_inc_at(const struct log *l, uint32_t k);
/* Whether what is applied is what is accepted; costs little while there are no limits. */
bool log_settled(struct log *l);
bool log_stray(const struct log *l); /* it is not, for what a bundle told */
/* The view lacks own records: it must be made again, after the replay if there is one. */
void log_unsettle(struct log *l);
/* Return true for the second log that a rebuild fills. */
bool log_rebuilding(const struct log *l);
/* Whether a fork was found while rebuilding: until the next one what is held is not complete. */
bool log_partial(const struct log *l);

/* Hooks for the view (struct view_hooks). */
struct where log_where(void *arg, struct dot dot);
bool log_also(void *arg, struct dot dot, uint32_t k, struct where *ret);
bool log_applied_dot(struct log *l, struct dot dot); /* from some bundle */
/* Find the bundle from which a record was applied.  If there is none, *ret is unchanged. */
bool log_dots_find(struct log *l, struct dot dot, struct where *ret);
bool log_line(void *arg, struct where a, struct where b);

enum log_verdict { LOG_APPLIED = 1, LOG_WAITS, LOG_KNOWN, LOG_HELD };
/* Might the author of this bundle write, by the roster it names?  ERR_OK, ERR_AGAIN (a roster
 * record is missing), ERR_REFUSED. */
struct log_judge {
	void *arg;
	enum err (*may)(void *arg, const struct bundle *b);
};
/*
 * Take a bundle (freed or kept inside, also on error): hold it now and apply it, if it can be, else
 * let it wait.
 * ERR_MALFORMED, ERR_FORGED: its author lies; ERR_REFUSED: its role does not allow it.
 */
enum err log_take(struct log *l, struct step *s, const struct log_judge *j, struct bundle *take,
		  enum log_verdict *ret) MUST_USE;
/* Replay of a bundle whose raw bytes stand at journal offset raw_at.  Takes it.  While rebuilding
 * it does not matter whether it was applied then; an own one is replayed so only then. */
enum log_came { LOG_CAME, LOG_CAME_HELD, LOG_CAME_OWN };
enum err log_replay(struct log *l, struct step *s, struct bundle *take, uint64_t raw_at,
		    enum log_came how) MUST_USE;
/* Hold what waited and is ready now; true in *more when one was: call again. */
enum err log_ready(struct log *l, struct step *s, const struct log_judge *j, bool *more) MUST_USE;

/* What the head of an own bundle says of the bundles that its delta names, and (once for each
 * incarnation) that it carries records of inc. */
enum err log_tell_tags(struct log *l, struct bundle_head *h) MUST_USE;
enum err log_tell_life(struct log *l, struct bundle_head *h, uint64_t inc) MUST_USE;
/* An own bundle, sealed: note it.  ops: the dots of its records, count of them; all borrowed. */
struct log_own {
	const struct bundle_head *head;
	const struct vector *vec; /* its whole vector */
	struct hash hash;
	const struct dot *ops;
	uint32_t count;
	uint64_t most_t; /* the highest clock among its records */
	uint64_t raw_at; /* journal offset of the raw bytes */
	uint32_t raw_len;
};
enum err log_own(struct log *l, const struct log_own *o) MUST_USE;

/*
 * Forks: see log_fork.c.  The tag of a bundle held; zeros for one that is not.
 */
struct bundle_tag log_tag(struct log *l, struct where in);
/* Others hold another bundle under that number. */
void log_doubts(struct log *l, struct where in);
/* A log, and how much of it is not in doubt: the rest is to be asked for again.  False: nothing is
 * doubted since it was last asked. */
bool log_doubt(struct log *l, struct where *ret);
struct log_fork {
	struct where at; /* the last bundle that all agree on; seq 0: none */
	uint64_t mine; /* the branch that operations here had seen before it was known; 0: none */
};
uint32_t log_forks(const struct log *l);
const struct log_fork *log_fork_at(const struct log *l, uint32_t k);
/* Whether a fork was found that the view does not stand at yet. */
bool log_fork_pending(const struct log *l);
/* Whether a bundle is called otherwise since its log has forked, if it was in the branch that was
 * taken for the log here: *in becomes its name there, which may have changed, too. */
bool log_renamed(const struct log *l, struct where *in);
/* The incarnation that goes on where inc ends here: itself, or its branch. */
uint64_t log_tip(const struct log *l, uint64_t inc);
/* What is held, and of a log that has forked all: for vectors which say no branch, as those in the
 * roster do.  Owned by the caller; NULL: nothing, or no memory. */
struct vector *log_held_as_one(const struct log *l);
/*
 * A vector of the roster also says which bundles it means: log_meant.c.  tell: *vec, with that.
 * How many bundles of inc one counts, whichever forks were found since.
 */
enum err log_meant_tell(struct log *l, struct vector **vec) MUST_USE;
uint64_t log_meant(struct log *l, const struct vector *vec, uint64_t inc);
/* Return true if a vector of the roster counts a log up to a bundle after the base that is not
 * held.  The held bundles with lower or equal numbers may then turn out to be another branch. */
bool log_meant_is_missing(struct log *l, const struct vector *vec, uint64_t inc);
/* Whether a vector counts bundles of a log beyond the point where that has forked since. */
bool log_fork_since(const struct log *l, const struct vector *vec);
/* What a record of this device and its vector say in terms of branches; what they point to is
 * valid until the next record. */
enum err log_fork_own(struct log *l, struct record *r) MUST_USE;
/*
 * Return a reference to a vector with which the members accept an unpublished record.  That is
 * r->vec, unless the record refers to something that this vector has not seen.
 * is_pending() tells the dots of the other unpublished records.  Returns NULL if there is no
 * memory.
 */
const struct vector *log_dots_cover(struct log *l, const struct record *r,
				    bool (*is_pending)(void *arg, struct dot dot), void *arg);

uint64_t log_arrivals(const struct log *l); /* the number the next bundle gets; from 1 */
enum err log_arrival(struct log *l, uint64_t number, struct arrival *ret) MUST_USE;
/* Find the arrival number of a held bundle.  It is 0, or missing, for one that was loaded. */
enum err log_arrivals_find(struct log *l, struct where in, uint64_t *ret) MUST_USE;
/* The lowest arrival number that a peer with that vector may lack; log_arrivals() if none. */
enum err log_first_lacking(struct log *l, const struct vector *peer, uint64_t *ret) MUST_USE;
/* Return about how many bytes the applied bundles after the base have. */
uint64_t log_bytes(struct log *l);
/* How many applied bundles a vector lacks. */
uint64_t log_lacks(const struct log *l, const struct vector *peer);

#endif
