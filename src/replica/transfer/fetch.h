/* SPDX-License-Identifier: MIT */
/*
 * fetch.h - which sealed pieces we lack, who is asked for each, and who waits for them
 *
 * A piece is wanted once however many wait, and asked of the peer that choice.c prefers.  One
 * that says NO, goes away or is late is followed by another; when all who are connected have said
 * NO the piece has failed, and all who wait are told.  Before that, a second round asks the peers
 * that reach further members to forward it (relay.c).
 */
#ifndef FETCH_H
#define FETCH_H

#include "replica/step/step.h"
#include "replica/transfer/lanes.h"
#include "replica/transfer/metered.h"
#include "replica/transfer/source.h"
#include "replica/transfer/streambuf.h"

#define FETCH_LATE_USEC (250u * 1000) /* and thrice what it should take: another is asked, too */
#define FETCH_HURRY_USEC                                                                           \
	(30u * 1000) /* likewise, and thrice what that other takes, once a reader waits */
#define FETCH_ASK_USEC (10u * 1000 * 1000) /* silence that is a NO, unless a read waits */
#define FETCH_POSTPONED ERR_BUSY /* only peers that metered_allows() bars may have the block */
#define FETCH_WANTS_MAX 65536
#define FETCH_GUESSED_BYTES (ENTRY_STORED_MAX / 2) /* of a block that only its name tells of */

struct fetch;
enum fetch_class { /* in strict order */
		   FETCH_DEMAND, /* somebody waits */
		   FETCH_AHEAD, /* and soon will */
		   FETCH_PIN, /* this and the next are each the first of several lanes */
		   FETCH_KEEP = FETCH_PIN + LANES,
		   FETCH_CLASSES = FETCH_KEEP + LANES
};
enum waiter_kind {
	WAITER_NONE = 0,
	WAITER_READ,
	WAITER_WORK,
	WAITER_PEER,
	WAITER_FOLLOW,
	WAITER_DUTY,
	WAITER_AHEAD, /* like WAITER_NONE, but it is for a read that will come */
	WAITER_PAGE, /* like WAITER_NONE, but a helper takes the block only if it has free room */
	WAITER_DRAFT, /* like WAITER_NONE, but the block belongs to no version yet */
	WAITER_RESTORE, /* this and the next are not told; they poll fetch_is_wanted() */
	WAITER_COLLECT
};
struct waiter {
	enum waiter_kind kind;
	uint64_t id; /* tag of a parked read, number of a work, session; of a duty: any */
};
struct fetch_hooks {
	void *arg;
	/* A piece that w waited for is here (ERR_OK) or cannot be had (ERR_UNREACHABLE). */
	void (*settled)(void *arg, struct step *s, struct waiter w, const struct hash *name,
			enum err err);
};
enum fetch_use { /* why a block is wanted, which decides the space that it may take; the last counts
		  */
		 FETCH_TO_FORWARD, /* only another member wants it, so it needs no space */
		 FETCH_TO_ANTICIPATE, /* a keeper, for a draft: it never waits for space */
		 FETCH_TO_REFRESH, /* the working set: only room that is free */
		 FETCH_TO_READ, /* the cache, or else the stream buffer */
		 FETCH_TO_CACHE, /* "peerfs fetch": it waits for an eviction */
		 FETCH_TO_KEEP, /* a keeper: limited by keep_free and the reserve */
		 FETCH_TO_KEEP_SMALL, /* a keeper's small files, which get more of the reserve */
		 FETCH_TO_HOLD, /* pins and restores: limited by keep_free alone */
		 FETCH_REQUIRED, /* such as the base of an edit: limited by the disk alone */
		 FETCH_USES
};
enum fetch_verdict {
	FETCH_NOW,
	FETCH_LATER, /* the rest of its queue waits, too */
	FETCH_NO_SPACE, /* the waiters get ERR_NOSPC */
	FETCH_CANCEL /* they get ERR_CANCELED */
};
struct fetch_space {
	void *arg;
	enum fetch_use (*use_of)(void *arg, struct waiter waiter);
	/* Called before a block that cannot be streamed is requested. */
	enum fetch_verdict (*admit)(void *arg, enum fetch_use use, uint32_t bytes,
				    uint64_t in_flight);
};
struct fetch_origin { /* a place at which a version of a file has a block */
	struct inode_id file;
	uint64_t off;
};
struct fetch_patching {
	void *arg;
	bool (*makes_patches)(void *arg, uint64_t peer);
	/* List the stored blocks that a block probably resembles.  There may be none. */
	void (*find_bases)(void *arg, const struct missing *block, struct fetch_origin origin,
			   struct patch_bases *ret);
};
struct fetch *fetch_new(const struct fetch_hooks *hooks); /* NULL: no memory */
void fetch_free(struct fetch *f); /* accepts NULL */
void fetch_limit(struct fetch *f, enum ratelimit_class c,
		 uint64_t rate); /* bytes a second; 0: any */

/* Limit how long a block may be delayed to save traffic.  Without this call, it never is. */
void fetch_set_read_timeout(struct fetch *f, uint64_t usec);
/* Set the policy for a metered connection.  Returns true if it has changed. */
bool fetch_set_metered(struct fetch *f, const struct metered_policy *policy);
/* Set the hook that tells metered_allows() whether other keepers have a file. */
void fetch_set_copied(struct fetch *f, bool (*is_copied)(void *arg, struct inode_id file),
		      void *arg);
/* Set the hooks for patches (patching.h).  Without them, all blocks are requested whole. */
void fetch_set_patching(struct fetch *f, const struct fetch_patching *patching);
/* Set the hooks that limit requests by space.  Without them, there is no limit. */
void fetch_set_space(struct fetch *f, const struct fetch_space *space);
struct streambuf *
fetch_stream(const struct fetch *f); /* borrowed; NULL before fetch_set_stream() */
void fetch_set_stream(struct fetch *f, struct streambuf *stream); /* takes it */

void fetch_up(struct fetch *f, const struct source *s); /* source_of() a member's session */
void fetch_down(struct fetch *f, uint64_t peer);
/* Say whether a peer is asked to forward the blocks that no peer has. */
void fetch_set_relay(struct fetch *f, uint64_t peer, bool relays);
uint32_t fetch_peers(const struct fetch *f);
const struct source *fetch_source(const struct fetch *f, uint64_t peer); /* NULL: it is none */

/* Want a piece; wanting it again adds a waiter and may raise its class.  Of a node that is
 * demanded, what m->below covers is asked for with it.  ERR_EXIST: that duty waits for it already;
 * ERR_FULL, ERR_NOMEM. */
enum err fetch_want(struct fetch *f, const struct missing *m, enum fetch_class c,
		    struct waiter w) MUST_USE;
/* Like fetch_want(), but on a metered connection the waiter may get FETCH_POSTPONED. */
enum err fetch_want_for(struct fetch *f, const struct missing *m, enum fetch_class c,
			struct waiter w, struct metered_request request) MUST_USE;
/* Note where a wanted block belongs.  Only then can it be requested as a patch. */
void fetch_set_origin(struct fetch *f, const struct hash *name, struct fetch_origin origin);
/* Request a wanted block with WIRE_NEED, which tells its writer that a program is waiting.  Its
 * class stays, and so does its place in the queue.  It may still be requested as a patch. */
void fetch_anticipate_read(struct fetch *f, const struct hash *name);
struct fetch_for_peer {
	struct hash name;
	enum fetch_class class;
	uint64_t waiter; /* the id of the WAITER_PEER */
	bool (*skips)(void *arg, uint64_t peer); /* returns true if that peer need not be asked */
	void *arg;
};
/* Want a block for another member, whether or not it fits here.  The waiter is told at the end of
 * the first round.  Returns ERR_UNREACHABLE if that round is over, ERR_EXIST if the waiter waits
 * already, ERR_FULL or ERR_NOMEM. */
enum err fetch_want_for_peer(struct fetch *f, const struct fetch_for_peer *request) MUST_USE;
/* Undo fetch_want_for_peer(), without telling the waiter.  Returns false if it was not waiting. */
bool fetch_cancel_for_peer(struct fetch *f, const struct hash *name, uint64_t waiter);
void fetch_leave(struct fetch *f, struct waiter w); /* no longer waits for what it demanded */
/* Move a block to the front of its queue, if it is in one. */
void fetch_advance(struct fetch *f, const struct hash *name);
/* Return a new id for WAITER_AHEAD.  The requests of such readers take turns, by bytes. */
uint64_t fetch_new_reader(struct fetch *f);
/* Drop the blocks that only this reader wants, and that no peer has been asked for. */
void fetch_cancel_ahead(struct fetch *f, uint64_t reader);
/* Drop the blocks that only WAITER_DRAFT wants, and that no peer has been asked for. */
void fetch_cancel_drafts(struct fetch *f);
void fetch_drop_duties(struct fetch *f,
		       struct step *s); /* what is not asked yet: WAITER_DUTY hears ERR_CANCELED */
bool fetch_is_wanted(const struct fetch *f, const struct hash *name);
bool fetch_expects(const struct fetch *f, uint64_t peer, const struct hash *name, uint8_t *kind);
/* Before fetch_arrived() of a node: what that peer sends behind it unasked; len 0: nothing. */
struct span fetch_below(const struct fetch *f, uint64_t peer, const struct hash *name);
enum err fetch_pushed(struct fetch *f, struct step *s, uint64_t peer,
		      const struct missing *m) MUST_USE; /* one of those; as fetch_want() */
/* It is stored here, and came from that peer.  Its class; FETCH_CLASSES: it was not wanted. */
enum fetch_class fetch_arrived(struct fetch *f, struct step *s, uint64_t peer,
			       const struct hash *name);
/* It came from that peer, and is not stored.  Waiters that need it stored get ERR_NOSPC, or, if
 * they are duties, ERR_CANCELED. */
void fetch_streamed(struct fetch *f, struct step *s, uint64_t peer, const struct hash *name);
/*
 * Note that a part of a message has arrived from a connected peer.  The peer is therefore not
 * silent, and no request to it is repeated or given up.  Call on_read() with the tag of each read
 * that waits for the peer, once for each of its blocks.  on_read() must not call this module.
 */
void fetch_note_progress(struct fetch *f, uint64_t peer, uint64_t now,
			 void (*on_read)(void *arg, uint64_t tag), void *arg);
/* Note that a patch of so many bytes has arrived.  Returns false unless it is the first answer to a
 * request for one.  Otherwise the block must follow, or fetch_patch_failed(). */
bool fetch_patch_came(struct fetch *f, uint64_t peer, const struct hash *name, uint32_t bytes);
/* Note that a patch has not given its block, which is then requested whole. */
void fetch_patch_failed(struct fetch *f, struct step *s, uint64_t peer, const struct hash *name);
bool fetch_takes_streamed(struct waiter waiter);
bool fetch_may_stream(const struct fetch *f, const struct hash *name); /* a read wants it */
enum fetch_use fetch_use_of(const struct fetch *f, const struct hash *name);
uint64_t fetch_bytes(const struct fetch *f, enum fetch_use use); /* of all that are wanted for it */
void fetch_no(struct fetch *f, struct step *s, uint64_t peer, const struct hash *name);
/* That peer sent so many bytes that are no piece which is wanted or here.  Whether they must have
 * been meant for one: for that it is not asked again. */
bool fetch_wrong(struct fetch *f, struct step *s, uint64_t peer, uint32_t stored);
/* That peer is fetching, too, and has just got this piece. */
void fetch_offered(struct fetch *f, struct step *s, uint64_t peer, const struct hash *name);
/* Handle one block of a WIRE_BLOCK_STATE.  is_stored_here is needed only for a question. */
void fetch_on_state(struct fetch *f, struct step *s, uint64_t peer, enum wire_block_state state,
		    const struct hash *name, bool is_stored_here);
/* On a helper, call this when a peer has offered or sent a block.  If many are wanted, the members
 * learn that they can spare the peer's uplink. */
void fetch_announce_backlog(struct fetch *f, struct step *s, uint64_t peer,
			    const struct hash *name);

/* Ask for what can be asked now (ACT_SEND of NEED and WANT), and see who is late. */
enum err fetch_pump(struct fetch *f, struct step *s) MUST_USE;
uint64_t fetch_deadline(const struct fetch *f); /* when to pump although nothing happened */
uint32_t fetch_count(const struct fetch *f);

#endif
