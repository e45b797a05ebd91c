/* SPDX-License-Identifier: MIT */
/* paper_mine.h - the facts for person/paper.h that follow from which computers are the user's */
#ifndef PEERFS_PAPER_MINE_H
#define PEERFS_PAPER_MINE_H

#include "person/mine.h"
#include "person/paper.h"

struct paper_peer paper_mine_peer(const struct mine *m, const struct device_id *device);

/* Return true if the paper may give another person a folder, so that it needs a yes. */
bool paper_mine_has_other_people(const struct mine *m, const struct paper *paper,
				 const struct membership *folder);

/* Return true if the user has revoked or disowned the computer from which the paper has come.  A
 * recovery with the paper does not change that, because a thief who has printed it can make one. */
bool paper_mine_is_source_revoked(const struct mine *m, const struct paper *paper);

/* Return true if this computer may have a new user, who does not have the paper's words (I7). */
bool paper_mine_is_handed_down(const struct mine *m, const struct paper *paper);

/* Return one of the user's computers that stays in a folder with other people when this one leaves,
 * an admin if possible.  Returns NULL if there is none, or if nobody else would wonder. */
const struct membership_seat *paper_mine_find_heir(const struct mine *m,
						   const struct membership *folder);

#endif
