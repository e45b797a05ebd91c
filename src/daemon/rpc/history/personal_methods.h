/* SPDX-License-Identifier: MIT */
/* personal_methods.h - the control methods that list and open sealed copies */
#ifndef PEERFS_PERSONAL_METHODS_H
#define PEERFS_PERSONAL_METHODS_H

#include "daemon/rpc/history/personal_list.h"
#include "daemon/rpc/method.h"
#include "fuse/union/unionfs_personal.h"

extern const struct method personal_methods[];

/* Call unionfs_personal_examine() for a path of the request's folder.  The result is zeroed if that
 * is not mounted. */
struct personal_entry personal_methods_examine(struct asked *a, const char *path);

/* Find the computer that the request's parameter "from" names. */
enum exits personal_methods_find_writer(struct asked *a, struct device_id *ret);

struct personal_pick {
	enum personal_choice choice;
	const struct personal_item *item; /* NULL unless the choice is PERSONAL_CHOSEN */
	struct personal_entry entry; /* what is at the path now */
};

/* Call personal_history_choose() for the items of one path.  This fills in the two fields of the
 * wish that describe the path. */
enum err personal_methods_choose(struct asked *a, const struct personal_item *items, size_t count,
				 struct personal_wish wish, struct personal_pick *ret) MUST_USE;

#endif
