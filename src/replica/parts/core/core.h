/* SPDX-License-Identifier: MIT */
/*
 * core.h - what the parts of a replica share
 *
 * struct node has the running step, the modules below the parts, and a pointer to the state of each
 * part.  Only the part's own file or directory defines that state, so no other can read or write
 * it. Do not add a flag or a counter here: put it into a part, and export a function.
 *
 * scripts/check-layers verifies that only one module assigns each field.
 */
#ifndef CORE_H
#define CORE_H

#include "replica/node.h"
#include "replica/parts/core/write_state.h"
#include "replica/retention/collect.h"
#include "replica/retention/keepers.h"
#include "replica/transfer/mirror.h"
#include "replica/transfer/receipts.h"

struct cache;
struct part;

/* The only calls from a part to a higher one, besides the hooks of part.h. */
struct upcalls {
	/* Add a roster record of this device, and tell the members. */
	enum err (*add_record)(struct node *n, struct wr *record);
	bool (*is_behind)(const struct node *n); /* node_checkpoint_is_behind() */
	/* The others are for the collector. */
	/* Return what this device may acknowledge, or NULL without memory.  The caller owns it. */
	struct vector *(*acked)(struct node *n);
	bool (*withholds)(const struct node *n); /* node_tidy_withholds() */
	enum collect_class (*current)(void *node, struct inode_id file); /* struct collect_config */
	enum keepers_state (*keeper_state)(const struct node *n); /* struct collect_config */
	/* Forget the damage of a block.  Its bytes are freed unless they are at this address. */
	enum err (*forget_damage)(struct node *n, const struct hash *name, uint64_t addr);
	bool (*base_awaits_editors)(const struct node *n); /* node_base.h */
	const struct cache *(*limits)(const struct node *n); /* node_cache_limits() */
	bool (*find_lost)(struct node *n, const struct emptied *sides, const struct past_dir *dir,
			  struct bytes name, struct past_entry *ret); /* node_emptied_lost() */
};

struct node {
	struct node_config config;
	const struct part *const *parts; /* it ends with NULL */
	const struct upcalls *up;

	struct step step; /* of the running step */
	uint64_t now; /* of the last step */
	bool may_journal; /* the running step has reserved journal space */
	struct rng rng;

	/* The live tree, and four shortcuts into it.  A rebuild changes none of these pointers. */
	struct tree_state *tree;
	struct kv *kv; /* the live tables */
	struct view *view;
	struct log *log;
	struct outbox *outbox;

	/* Lower modules that several parts use, through their functions. */
	struct write_state write;
	struct mirror mirror;
	struct receipts receipts;
	struct generations *generations;
	struct checkpoints *checkpoints;
	struct roster *roster;
	struct brake *brake;
	struct spread *spread;
	struct stable *stable;
	struct content *content;
	struct databases *databases;
	struct reads *reads;
	struct ahead *ahead;
	struct fetch *fetch;
	struct supply *supply;
	struct relay *relay;
	struct keepers *keepers;
	struct evict *evict;
	struct working_set *working_set;

	/* The private states. */
	struct node_keys_held *keys;
	struct node_clock *clock;
	struct node_dates *dates;
	struct node_floor *floor;
	struct node_purge *purge;
	struct node_accept *accept;
	struct node_start *start;
	struct node_publish *publish;
	struct node_guard *guard;
	struct node_notices *notices;
	struct node_exposure *exposure;
	struct node_thin_early *thin_early;
	struct node_collect *collect;
	struct node_tidy *tidy;
	struct node_lists *lists;
	struct node_dial *dial;
	struct node_stores *stores;
	struct node_distrust *distrust;
	struct node_contact *contact;
	struct node_cache *cache;
	struct node_keep_history *kept_history;
	struct node_helpers *helpers;
	struct node_keep *keep;
	struct node_vouch *vouch;
	struct node_evict *evictions;
	struct node_loss *loss;
	struct node_pieces *pieces;
	struct node_drafts *drafts;
	struct node_net *net;
	struct node_cards *cards;
	struct node_rules *rules;
	struct node_people *people;
	struct notes *notes; /* of node_notes.c */
	struct appends *appends; /* of node_local.c */
	struct node_git *git;
	struct node_changes *changes;
	struct node_checkpoint *checkpoint;
	struct node_rescue *rescue;
	struct node_awaited *awaited;
	struct node_backfill *backfill;
	struct node_purge_run *purge_run;
	struct node_floor_raise *floor_raise;
	struct node_compact *compact;
	struct node_floor_start *floor_start;
	struct node_rebuild *rebuild; /* NULL unless one is under way */
};

/* Return true if a member runs the first release. */
static inline bool node_has_old_member(struct node *n)
{
	return roster_rules_lacking(n->roster) & n->config.rules & RULE_SEEN_REMOVAL;
}

static inline uint64_t node_inodes_max(const struct node *n)
{
	return n->config.inodes ? n->config.inodes : VIEW_INODES_MAX;
}

/* Begin a step, or other work that has actions.  It has no time and no journal offset yet. */
void core_begin_step(struct node *n, struct actions *acts, bool replaying);

enum role core_own_role(const struct node *n);
/* Return true for a present member that is neither this device nor a recovery key. */
bool core_is_other_member(const struct node *n, const struct roster_member *m);
bool core_is_alone(const struct node *n); /* there is no such member */
uint64_t core_timestamp(const struct node *n); /* the latest that was given or seen */

#endif
