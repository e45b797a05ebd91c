/* SPDX-License-Identifier: MIT */
/*
 * world.h - a whole folder in one process: devices, their disks, clocks, sessions and users, under
 * one seed
 *
 * Time is virtual: a heap of timers, the earliest next, equal ones in order of making.  What is
 * going to happen stands in a plan (plan.h); the rest is drawn from dice that are cast anew for
 * each event (dice.h).  All goes into the trace, a running hash: the same plan gives the same
 * trace.
 */
#ifndef WORLD_H
#define WORLD_H

#include "base/map.h"
#include "codec/cut.h"
#include "order.h"
#include "plan.h"
#include "replica/node.h"
#include "simdisk.h"

enum timer_kind {
	TIMER_TICK = 1, /* a node's deadline */
	TIMER_SEAL, /* a: work */
	TIMER_BUNDLE, /* bytes: the raw bundle; a: sequence */
	TIMER_READ, /* a: tag of a parked read, b: enum err */
	TIMER_DELIVER, /* a: session, b: direction and class */
	TIMER_DOWN, /* a: session, b: side */
	TIMER_BREAK, /* a: session */
	TIMER_CONNECT, /* a, b: the pair of nodes */
	TIMER_ITEM, /* a: of the plan */
	TIMER_HEAL, /* a: item of the plan whose time is over; b: the cuts that were */
	TIMER_START, /* a node that is down comes up */
	TIMER_STOP, /* a clean stop has waited long enough */
	TIMER_UPGRADE, /* the user of a device that was refused does as told */
	TIMER_MEASURE, /* a node has asked for its disk usage */
	TIMER_SEALED, /* a: work, whose blocks are stored */
	TIMER_SUPPLY, /* bytes: the name of a block that a draft waits for */
	TIMER_COMMAND, /* a: the number of a command of commands.c */
	TIMER_REBUILD, /* the next slice of a rebuild */
	TIMER_ERASE, /* the owner compacts the journal and erases unused bytes */
	TIMER_LOSE, /* bytes: a command of losing.c */
	TIMER_AWAITED, /* a: item of the plan whose device now works on a checkpoint */
	TIMER_CLAIM, /* the command of queue.c goes on, in any life of its node */
	TIMER_JUDGE /* a: the question of an ACT_JUDGE_FILL */
};
struct timer {
	uint64_t at, seq;
	enum timer_kind kind;
	uint32_t node, life; /* of a node's timer: void in another life */
	uint64_t a, b;
	uint8_t *bytes; /* owned */
	size_t len;
};

struct shadow { /* what a file opened on a node must hold */
	uint64_t file;
	struct inode_id inode;
	bool known; /* bytes is its content */
	bool changed; /* by a write that succeeded, since it was closed by all */
	bool stood; /* it had a name when it was opened or written to, and nothing was removed here
		     * since: others may have */
	struct wr bytes;
	uint32_t handles, writers;
	bool held; /* a program keeps it open until ITEM_EDIT_HELD */
};
struct parked { /* a read that goes on, piece by piece */
	uint64_t tag, file, off;
	bool must, moved; /* a failure fails the run; it was opened for writing meanwhile */
	struct bytes want; /* of the oracle */
	char path[256];
};
struct snapshot { /* rows as an index has committed them */
	struct kv *kv; /* NULL: none */
	size_t journal;
	uint32_t pieces;
};
struct image { /* of a whole device, to be put back some day */
	bool made;
	struct simdisk disk;
	struct snapshot snap;
};
enum crash { CRASH_NONE, CRASH_KILL, CRASH_POWER };
struct simnode {
	struct world *w;
	uint32_t no, life;
	struct node_config config;
	struct simdisk disk;
	struct snapshot snap;
	struct kv *kv;
	struct node *node; /* NULL: down */
	struct seal_keys keys[4]; /* of the epochs it has met */
	uint32_t keys_count;
	/* What was worked out of its rows, and at which of their changes: it holds until the next.
	 */
	struct tree *tree; /* NULL: not known */
	struct hash digest;
	uint64_t tree_at, digest_at, checked_at; /* 0: never */
	bool stopping, joining; /* joining: it asks to be let in when it meets node 0 */
	bool may_serve; /* the rebuild at its start may run in slices */
	uint64_t died_at; /* for good; 0: it lives */
	bool admitted; /* it has been a member */
	bool left; /* by its own word, which nobody may have heard */
	bool limited; /* an admin changed its role, or sent it away, at some time */
	bool rejected; /* some of what it did was, by a member */
	bool knows_theft; /* it has seen the stolen device of theft.c as a former member */
	uint64_t ended_members; /* of dates.c: the set whose dates had passed at its last step */
	bool has_kept; /* it was made a keeper at some time */
	bool was_short; /* of disk space, at some time */
	bool has_forced; /* an eviction */
	uint64_t collected; /* blocks that a helper had collected before the running step */
	uint64_t promise; /* of a helper: the tag of the last one that needed.c has seen */
	bool measures; /* a TIMER_MEASURE is set */
	bool removed; /* an admin has removed or retired it, perhaps without the right to */
	bool stale; /* it may show versions that others have collected: see needed.c */
	bool restored; /* it is stale because its journal went back */
	bool dismissed; /* the first device has removed it, and is going to invite it again */
	bool returning; /* it has that invitation */
	bool has_loaded; /* a checkpoint, at some time */
	bool gave_up_base; /* for a member of the first release, at some time */
	bool was_restored; /* from an image, at some time */
	bool was_only_retired; /* it is limited by nothing but such retirements */
	bool awaits_rescue; /* it has loaded no checkpoint since it was removed */
	struct inode_id last_read; /* by simfile_read() */
	struct shown loaded; /* the document that overtaking.c's program has read and closed */
	uint64_t loaded_size; /* 0: there is none */
	struct dot missed; /* another device's version of it that the program lacks, or zeros */
	bool is_rewritten; /* since then, by another program of this device */
	bool erases; /* a TIMER_ERASE is set */
	uint32_t forges_in; /* it forges this page of those that it seals next, from 1; or 0 */
	bool has_objected; /* it has falsely reported a mismatch, at some time */
	bool has_tampered; /* with a page of the checkpoint that it is making */
	bool has_forged; /* and members can tell */
	struct wr true_page, forged_page; /* the last forgery, which the forger itself overlooks */
	struct collecting { /* a user's EV_COLLECT that has not been served */
		uint64_t ticket;
		int64_t keep_ms;
		bool trusts_clock;
	} collecting;
	struct rebuilding { /* one that runs in slices */
		bool is_running, is_prepared;
		size_t cursor; /* of compacting_next() */
		uint32_t stale; /* rebuilds in a row that were given up */
	} rebuilding;
	struct claiming { /* the command of queue.c */
		enum { CLAIMING_IDLE, CLAIMING_WAITS, CLAIMING_RUNS, CLAIMING_RELEASES } phase;
		uint64_t id;
		uint64_t until; /* the end of its timeout, and later that of its program */
		uint64_t written_at; /* its claim */
		struct where published; /* for claims_witness(), valid in that life */
		uint32_t life;
	} claiming;
	struct user_command *commands; /* of commands.c, which wait for TIMER_COMMAND */
	struct job *jobs; /* of simpool.c, which wait for TIMER_SEALED */
	uint8_t secret[32];
	enum role role; /* at first */
	int64_t skew_ms;
	int32_t drift_ppm;
	uint64_t full_until; /* its disk takes nothing; 0: it does */
	bool full_all; /* not even what removes */
	struct image image;
	enum crash armed, dying; /* dying: it is dead already, and ends with this event */
	uint32_t crash_in, crash_done; /* steps to go; actions of that step still carried out */
	uint64_t crash_len; /* how long it will be down */
	uint32_t rot_sends; /* so many of the next stored bytes it sends are not what they were */
	struct simpiece rotten; /* a piece on its disk with a bit that fell over; len 0: none */
	uint64_t tick_at; /* of its earliest TIMER_TICK */
	uint64_t ticked_at; /* its last tick, and how many it has had at that time */
	uint32_t ticks;
	uint64_t tick_rest; /* its disk was full: no tick before that */
	uint64_t steps;
	struct actions acts;
	struct order_check order;
	struct moved_draft { /* the last one that ignoring.c has moved to the ignored tree */
		uint64_t draft; /* 0: none */
		uint32_t life;
	} moved;
	struct shadow *shadows;
	uint32_t shadows_count, shadows_room;
	struct liar *liar; /* NULL: an honest one */
	struct late { /* closes that found the disk full */
		uint64_t file;
		bool write;
	} *late;
	uint32_t late_count, late_room;
	struct parked *parked;
	uint32_t parked_count, parked_room;
};

struct queued { /* a message on its way; NULL: the session's beginning */
	struct queued *next;
	struct blob *message;
	bool rotten; /* stored bytes that were no longer what they had been */
};
struct session {
	uint64_t no;
	uint32_t node[2], life[2];
	bool up, joining, told[2]; /* told: EV_UP has come there */
	bool half; /* ended, but side lingers still hears what was on its way */
	unsigned lingers;
	bool over[2]; /* EV_DOWN has come there */
	uint32_t downs; /* sides that still wait for EV_DOWN */
	struct {
		struct queued *first, **last;
		uint64_t free_at, sent_at; /* of the last one: it arrives, it has left */
		size_t bytes; /* on their way */
	} way[4]; /* 2 * side that receives + bulk */
};

enum world_count {
	COUNT_MADE, /* checkpoints */
	COUNT_FORGED,
	COUNT_ADOPTED,
	COUNT_LOADED,
	COUNT_FLOORS,
	COUNT_TRUNCATED, /* journals that were shown to have no bundle below their floor */
	COUNT_RESCUES, /* journal entries for edits that a load may lose */
	COUNT_PURGES, /* after which no member had a trace of the file */
	COUNT_FOLDED, /* bundles whose vector leaves out ended logs */
	COUNT_EARLY, /* manifests that have become the base of an uncommitted draft */
	COUNT_REUSED, /* chunks of other devices, in files that were saved again */
	COUNT_SPLIT, /* chunks that an overwrite has cut off an older one */
	COUNT_REPEATED, /* chunks that only equal bytes have given their length */
	COUNT_PATCHED, /* blocks that were rebuilt from a patch */
	COUNT_UNPATCHED, /* patches that have failed */
	/* Only in worlds with full keepers: */
	COUNT_THINNED, /* blocks that were thinned early */
	COUNT_YIELDED, /* blocks that a keeper has dropped on receipts */
	WORLD_COUNTS
};

struct oracle;
struct world {
	const struct plan *p;
	bool verbose;
	struct dice dice;
	uint64_t now, seq, steps, trace;
	uint64_t events[EVENT_KINDS]; /* how many of each kind */
	struct timer *heap;
	uint32_t heap_count, heap_room;
	struct simnode *nodes;
	uint32_t count;
	struct folder_id folder;
	struct session *sessions;
	uint32_t sessions_count, sessions_room;
	uint64_t sessions_made;
	uint8_t cut[SIM_NODES_MAX][SIM_NODES_MAX]; /* [from][to]: so many cuts let nothing pass */
	uint64_t healed_cuts; /* how often all cuts were healed at once */
	bool healed; /* no more faults */
	bool inviter_had_disputes; /* at some request to join */
	bool quiet; /* no more users */
	uint32_t items; /* of the plan, still to come */
	uint64_t tags;
	struct hash roster_head; /* of the roster that the last bundle was made under */
	uint64_t highest_t; /* of records in bundles */
	struct oracle *oracle;
	struct blocks *blocks;
	struct needed *needed;
	struct checkpointing *checkpointing; /* NULL in a world without checkpoints */
	uint64_t counts[WORLD_COUNTS];
	struct inode_id secret; /* the marked file of purging.h; or {0, 0} */
	struct wr dates; /* of dates.c */
	uint64_t jobs_done; /* of queue.c */
	struct wr saves; /* of deaths.c */
	struct wr checkpoints; /* of thinning.c */
	struct wr replaced; /* of last_days.c */
	struct wr purged; /* struct inode_id */
	struct wr scratch; /* what is read, to be compared */
	struct cutter cutter; /* of the folder */
	bool cuts; /* it is made */
	uint64_t applied; /* records, by nodes that are gone */
	bool failed;
	char why[1024];
};

enum world_answer { WORLD_OK, WORLD_FAILED };
struct world_sum {
	uint64_t trace;
	uint64_t applied; /* records, by all views together */
	uint64_t counts[WORLD_COUNTS];
};
enum world_answer world_run(const struct plan *p, bool verbose, struct world_sum *sum,
			    char why[1024]);
void world_fail(struct world *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
void world_say(const struct world *w, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
void world_trace(struct world *w, const void *at, size_t len);
void world_trace_u64(struct world *w, uint64_t v);
/* A timer after a delay; the caller may fill in a, b and bytes of what is returned. */
struct timer *world_timer(struct world *w, enum timer_kind kind, uint64_t delay);
struct timer *world_timer_of(struct simnode *n, enum timer_kind kind, uint64_t delay);
/* Let so much time pass at once.  Messages, downtimes and network cuts last that much longer. */
void world_skip(struct world *w, uint64_t usec);
uint64_t world_below(struct world *w, uint64_t bound);
uint64_t world_about(struct world *w, uint64_t usec); /* a random time, usec on average */
bool world_chance(struct world *w, uint32_t one_in); /* 0: never */
/* A device whose word and view count: a member, by the first one's roster, honest, and no helper.
 */
bool world_counts(const struct world *w, uint32_t k);
/* Return true if a device, which may be a helper, is in the roster of the first, which is up. */
bool world_is_member(const struct simnode *n);
/* Let time pass until done() returns true.  Returns false if that takes too long. */
typedef bool world_run_until(struct world *w, bool (*done)(struct world *w));
bool world_converged(struct world *w, char *why, size_t size);

#endif
