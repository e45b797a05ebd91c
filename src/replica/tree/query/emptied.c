// SPDX-License-Identifier: MIT
/* emptied.c - see emptied.h */
#include "replica/tree/query/emptied.h"
#include "replica/tree/merge/dirs.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/view/trash.h"

static void note_removals(struct view *v, const struct link_row *l, struct emptied *found)
{
	const int32_t placed = reg_placed(l);

	for (const struct link_head *h = l->heads; placed >= 0 && h < l->heads + l->count; h++) {
		if (h->has_place || !h->has_prev || h->o.t < found->removal.t)
			continue;
		if (reg_same_place(&h->prev, &l->heads[placed].place)) /* it was only confirmed */
			continue;
		*found = (struct emptied){l->heads[placed].o, h->o,
					  trash_locate(v, h->prev.parent, NULL) != 0};
	}
}

bool emptied_find(struct view *v, struct inode_id dir, struct emptied *ret)
{
	auto_parts parts = {0};
	auto_link l = {0};

	*ret = (struct emptied){0};
	(void)dirs_parts(v, dir, &parts);
	for (uint32_t k = 0; k < parts.count; k++)
		for (struct walk w = cells_links(parts.at[k]); cells_links_next(v, &w, &l);)
			note_removals(v, &l, ret);
	return ret->removal.t != 0;
}
