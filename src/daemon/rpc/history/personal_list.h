/* SPDX-License-Identifier: MIT */
/* personal_list.h - find and open the sealed copies of the personal files at or below a path */
#ifndef PEERFS_PERSONAL_LIST_H
#define PEERFS_PERSONAL_LIST_H

#include "daemon/rpc/method.h"
#include "daemon/rpc/person_view.h"
#include "folder/jobs/hostpersonal.h"

struct personal_item {
	char *path; /* from the root, without a leading slash */
	struct personal_name attribute;
	struct personal_version version; /* without is_present */
	struct hash contents;
	size_t size;
	struct inode_id dir; /* as in struct personal_copy */
};

struct personal_list {
	/* The caller sets these, and zeroes the rest. */
	struct folder *folder;
	const struct person_view *view;
	const char *path;
	bool includes_below;
	/* A colleague's copies are opened only if it signed them, or a paper has opened them. */
	const struct device_id *from;
	struct bytes papers; /* an array of struct sign_pair, whose copies stay open afterwards */

	/* Sorted by path, and then newest first.  A copy whose directory was renamed is listed
	 * under both of its paths. */
	struct personal_item *items;
	size_t count;
	struct wr closed; /* an array of struct personal_closed */
	struct map *unlocked; /* see personal_unlock.h */
};

struct personal_closed { /* a copy by a former computer that no key has opened */
	struct personal_name attribute;
	int64_t time_ms;
};

/* Fill the list.  The caller calls personal_list_fini() in any case. */
enum err personal_list_gather(struct personal_list *l) MUST_USE;
void personal_list_fini(struct personal_list *l);

/* Return the number of items from first on that have its path. */
size_t personal_list_count_versions(const struct personal_list *l, size_t first);

/* Open an item again.  *ret borrows from *plain.  Returns false if the copy has changed. */
bool personal_list_open(const struct personal_list *l, const struct personal_item *item,
			struct wr *plain, struct personal_copy *ret);

#endif
