/* SPDX-License-Identifier: MIT */
/*
 * oracle_impl.h - what the oracle remembers, for oracle.c, verdict.c and needed.c
 */
#ifndef ORACLE_IMPL_H
#define ORACLE_IMPL_H

#include "oracle.h"

struct seen { /* a bundle that left the sealer of its author */
	struct bundle *b;
	struct vector *vec; /* with every log */
	struct vector *listed; /* as its author has encoded it */
	uint32_t node;
	uint64_t at; /* journal offset */
	bool may_be_lost, lie;
	bool precedes_load; /* its author has loaded a checkpoint since */
	bool was_applied_at_load; /* in its author's tree, after that device's last load */
	/* Its author was restored from an older image, and has not held it before any load since.
	 */
	bool author_lacks;
	bool lost_unsynced; /* by its author in a power failure, although it may have been sent */
	bool awaits_excuse; /* a member has skipped records of its log: returning_skipped() */
	/* Whether a node held it, and which one when: verdict.c. */
	bool held;
	uint32_t asked_of;
	uint64_t asked; /* of w->steps; 0: never */
};
struct closed {
	struct inode_id inode;
	struct hash sum;
	size_t len;
	uint32_t node;
	bool synced, sealed;
	bool seal_synced; /* otherwise a power failure can turn it into a draft again */
};
struct before { /* how a node ended */
	bool known;
	bool upgraded; /* since then */
	bool held_slow; /* it held a bundle that took too long to merge */
	struct hash digest;
};
/* A restored device goes on from its image: what it made in between is of another line of its life,
 * which it has not seen. */
struct line {
	uint32_t node, from, to; /* of bundles: made after the image, before it was put back */
};
struct plain { /* what was sealed under an id */
	struct blob *in;
	struct bytes bytes; /* of it; at is NULL: all */
};
struct oracle {
	struct map *plain; /* kind, id -> struct plain */
	struct map *contents; /* manifest -> struct blob *, its content */
	struct map *hashes; /* sum of some bytes -> hash_blake() of them */
	struct map *dots; /* dot -> hash of the record that travels under it */
	struct map *unread; /* the dots of the versions that a restore has replaced unread */
	struct map *skippable; /* the dots for returning_may_be_skipped() */
	struct wr
		viewed[SIM_NODES_MAX]; /* the files that each user saw before a load: returning.c */
	struct drafts *drafts;
	struct seen *bundles;
	uint32_t bundles_count, bundles_room;
	struct closed *closed;
	uint32_t closed_count, closed_room;
	struct before before[SIM_NODES_MAX];
	uint32_t images[SIM_NODES_MAX]; /* bundles there were when its image was made */
	uint32_t joined[SIM_NODES_MAX]; /* bundles there were when it became a member */
	bool joiner_wrote_early; /* a record, which need not be in a bundle yet */
	struct line *lines;
	uint32_t lines_count, lines_room;
};

/* The sum of the bytes that a manifest stands for; false: nobody ever sealed such pieces. */
bool oracle_content_sum(struct world *w, struct bytes manifest, struct hash *ret);
/* Return true if a record is a version whose contents have this sum. */
bool oracle_has_contents(struct world *w, const struct record *r, const struct hash *sum);
/* Return true if record x replaces a version, or takes a name from its file. */
bool oracle_replaces(const struct record *x, const struct record *version);
/* Return true if a node has applied a bundle. */
bool oracle_holds(const struct simnode *n, struct seen *s);
/* Return true if a node has applied a bundle, still has its tag, and a vector counts it. */
bool oracle_holds_within(const struct simnode *n, const struct seen *s, const struct vector *cut);
/* Return true if a node has a bundle, and has not applied it. */
bool oracle_quarantines(const struct simnode *n, const struct seen *s);
/* With --verbose, print all records about an inode. */
void oracle_say_records(struct world *w, struct inode_id id);

#endif
