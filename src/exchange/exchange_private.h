/* SPDX-License-Identifier: MIT */
/*
 * exchange_private.h - decide which paths cross in neither direction
 *
 * An entry of ours that is held back as ignored, as a .env file or as a repository, is noted by its
 * inode, and so is the name that the rule has matched.  It stays held back when the rules change,
 * when it is renamed, and when a save replaces it.  A name to which it has only moved is free again
 * when it leaves.  An admin's *release* of a path overrides the ignore rules and these notes.
 */
#ifndef PEERFS_EXCHANGE_PRIVATE_H
#define PEERFS_EXCHANGE_PRIVATE_H

#include "exchange/exchange_git.h"

#define EXCHANGE_HELD_NOTICE "HELD-BACK.txt" /* in the root of the guest folder */

struct exchange_trees {
	struct exchange_base base;
	struct map *side[EXCHANGE_SIDES];
	struct map *places[EXCHANGE_SIDES]; /* the paths of each id; see exchange_move.h */
	struct exchange_git *git;
	struct map *released; /* Its keys are the released paths. */
	struct map *foreign; /* Its keys are the directories and released paths of other shares. */
	bool is_closed[EXCHANGE_SIDES]; /* no change may cross to this side */
};

enum exchange_privacy : uint8_t {
	EXCHANGE_PUBLIC,
	EXCHANGE_UNDECIDED, /* a rule file or git's index cannot be read yet */
	EXCHANGE_IS_NOTICE, /* peerfs writes the file for the people of one side */
	EXCHANGE_IS_TRASH,
	EXCHANGE_IS_REPOSITORY,
	EXCHANGE_IS_SETTINGS,
	EXCHANGE_IS_ENV,
	EXCHANGE_IS_IGNORED,
	EXCHANGE_IS_IGNORED_THERE, /* by the other folder, whose rules the guest may have written */
	EXCHANGE_WAS_HELD,
	EXCHANGE_IS_OUTWARD_LINK,
	EXCHANGE_IS_SPECIAL,
	EXCHANGE_PRIVACIES,
};

/* Return why a path is private, or EXCHANGE_PUBLIC.  Everything below a private path is private. */
enum exchange_privacy exchange_private_judge(const struct exchange_trees *t, struct bytes path);

/* Return true if the names in a path keep it private, whatever the rules and releases are. */
bool exchange_private_never_crosses(struct bytes path);

enum exchange_release_change { /* what the move of a directory does to the releases in it */
			       EXCHANGE_KEEPS_RELEASES,
			       EXCHANGE_LOSES_RELEASE, /* a path that is released now would not be
							*/
			       EXCHANGE_GAINS_RELEASE,
};

enum exchange_release_change exchange_private_judge_move(const struct exchange_trees *t,
							 struct bytes from, struct bytes to);

/* Return true if a symbolic link at this path would lead out of the shared directory. */
bool exchange_private_leads_out(const struct exchange_entry *link, struct bytes path);

struct exchange_links { /* The trees have only the hash of each target. */
	const void *arg;
	/* Append the target of the link at a path.  Returns false if the link has changed. */
	bool (*read)(const void *arg, enum exchange_side side, struct bytes path, struct wr *to);
};

/* Judge the path at which a link ends, and each link on the way.  The link must not lead out by its
 * target alone. */
enum exchange_privacy exchange_private_judge_target(const struct exchange_trees *t,
						    struct bytes link, struct bytes target,
						    struct exchange_links links);

/* Note that our entry at a path is held back, if that is to last. */
void exchange_private_remember(struct exchange_trees *t, struct bytes path,
			       enum exchange_privacy why);

/* End the holds that no longer apply to a path.  Call it when the path has settled. */
void exchange_private_review(struct exchange_trees *t, struct bytes path);

#endif
