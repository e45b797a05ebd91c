// SPDX-License-Identifier: MIT
/*
 * gitobjects.c - merge the object directories of a git repository
 *
 * git gc deletes the objects that no ref on its device reaches.  Another device may meanwhile have
 * built on them: it does not write an object that it already has, so nothing in the tree records
 * that use.  Finding out would take a walk over the commit graph.  Instead, a pack or loose object
 * is restored from the history if its removal is concurrent with another device's change to a ref,
 * the index or a pack.  That copies no data, and the next gc removes what is still unreachable.
 *
 * A pack or object is named after its contents, so two files of one name are interchangeable, even
 * if they were compressed differently.  The conflict copy is removed.
 */
#include "replica/tree/git/gitobjects.h"
#include "replica/special/repo.h"
#include "replica/tree/names.h"

void gitobjects_drop_copies(struct gitscan *g, struct inode_id dir, const char *name)
{
	uint8_t buf[NAME_BYTES_MAX];
	struct bytes original = {buf, 0};
	struct gitscan_file f;
	struct shown winner;

	for (struct shown s = {0}; gitscan_has_room(g) && gitscan_next(g, dir, &s);) {
		if (s.type != TYPE_FILE ||
		    !names_original(gitscan_name_of(&s), buf, &original.len) ||
		    (name && !bytes_equal(original, bytes_text(name))))
			continue;
		if (gitscan_lookup(g, dir, original, &winner)) {
			if (gitscan_file(g, &winner, &f))
				gitscan_unlink(g, &s);
		} else if (repo_is_object(original)) { /* git gc has removed the winner */
			gitscan_rename(g, &s, original);
		}
	}
}

/* Return true if some writer can have had the removed object, and did not know of its removal. */
static bool may_be_needed(struct gitscan *g, const struct past_dir *dir, const struct past_entry *e)
{
	auto_inode i = {0};
	struct past_entry earlier;

	if (!cells_inode(g->op.v, e->inode, &i) || !i.heads_count)
		return false; /* the tombstone was collected, so every member knew of the removal */
	for (uint32_t k = 0; k < g->writers_count; k++) {
		const struct origin *writer = &g->writers[k];

		if (gitscan_removed_unseen(g, e->inode, writer) &&
		    (reg_saw(g->op.v, writer, &i.heads[0].o) ||
		     !past_before(g->op.v, dir, (struct bytes){e->name, e->name_len}, e->until,
				  &earlier)))
			return true;
	}
	return false;
}

void gitobjects_merge(struct gitscan *g, uint32_t number)
{
	char text[5] = "pack";
	struct past_entry subdir, e = {0};
	struct inode_id objects, dir;
	struct past_dir past;

	if (number > 0)
		ids_hex((struct bytes){&(uint8_t){(uint8_t)(number - 1)}, 1}, text);
	const struct bytes name = bytes_text(text);

	if (!gitscan_subdir(g, g->repo, bytes_text("objects"), &objects))
		return;
	if (gitscan_subdir(g, objects, name, &dir))
		gitobjects_drop_copies(g, dir, NULL);
	if (!gitscan_past(g, objects, &past) || past_enter(g->op.v, &past, name, &subdir))
		return;
	while (gitscan_has_room(g) &&
	       !past_ended(g->op.v, &subdir.dir, (struct bytes){e.name, e.name_len}, &e))
		if (e.type == TYPE_FILE && repo_is_object((struct bytes){e.name, e.name_len}) &&
		    (e.until.t > g->undecided_t || may_be_needed(g, &subdir.dir, &e)) &&
		    gitscan_make_dir(g, objects, name, &dir))
			gitscan_restore(g, dir, &e);
}
