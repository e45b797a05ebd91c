// SPDX-License-Identifier: MIT
/*
 * node_copied.c - see node_copied.h
 *
 * Two keepers cannot wait for each other.  A keeper counts only by its promise, which never covers
 * a postponed file, or as the author, and no device counts itself.
 */
#include "replica/parts/keeping/node_copied.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/keeping_impl.h"

static bool is_sole_author(struct node *n, const struct device_id *device, struct inode_id id)
{
	auto_inode file = {0};

	if (!cells_inode(n->view, id, &file) || file.heads_count != 1)
		return false;
	return log_is_own(n->log, file.heads[0].o.dot.inc, device);
}

static bool has_file(struct node *n, const struct device_id *keeper, struct inode_id file)
{
	const enum copy_grade grade = keepers_holds(n->keepers, keeper, file);
	const struct keepers_contact *contact = keepers_contact(n->keepers, keeper);

	if (grade != COPY_ASSIGNED)
		return grade == COPY_PROMISED;
	if (contact->state != KEEPERS_REACHABLE)
		return false;
	if (contact->store >= STORE_STOPPED)
		return false;
	if (keepers_misses(n->keepers, keeper, file))
		return false;
	/* Its promise follows its change a moment later.  A fast line would carry much by then. */
	return is_sole_author(n, keeper, file);
}

bool node_copied_elsewhere(struct node *n, struct inode_id file)
{
	const struct device_id *keeper;
	uint32_t copies = 0;

	if (inode_none(file)) /* Keepers fetch old versions, but promise none. */
		return keepers_in_state(n->keepers, KEEPERS_LIVING) >= keepers_wanted(n->keepers);
	for (uint32_t at = 0; (keeper = keepers_next(n->keepers, &at));)
		copies += has_file(n, keeper, file);
	return copies >= keepers_wanted(n->keepers);
}
