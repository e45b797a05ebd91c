// SPDX-License-Identifier: MIT
/* trashinfo.c - see trashinfo.h */
#include "fuse/union/trashinfo.h"
#include "replica/tree/names.h"
#include "replica/tree/view/trash.h"

#define SUFFIX ".trashinfo"

struct bytes trashinfo_subject(struct bytes name)
{
	const size_t len = name.len - MIN(name.len, strlen(SUFFIX));

	return (struct bytes){name.at,
			      len && !memcmp(name.at + len, SUFFIX, strlen(SUFFIX)) ? len : 0};
}

static bool find_entry(struct trees *t, struct inode_id info, struct bytes name, struct shown *ret)
{
	auto_wr path = {0};

	if (trees_path(t, info, &path) || trash_path_level(wr_view(&path)) != TRASH_BIN)
		return false;
	const char *at = (const char *)path.at, *end = at + path.len;

	for (ret->id = INODE_ROOT; at + strlen(at) + 1 < end; at += strlen(at) + 1)
		if (trees_lookup(t, ret->id, bytes_text(at), ret))
			return false;
	return strcmp(at, TRASH_PATH_INFO) == 0 &&
	       !trees_lookup(t, ret->id, bytes_text(TRASH_PATH_FILES), ret) &&
	       !trees_lookup(t, ret->id, name, ret);
}

/* Return true if this device has put an inode into a bin.  A pin hides who did, so it counts. */
static bool was_trashed_here(struct node *n, struct inode_id id)
{
	struct walk links = cells_links(id);
	char author[MEMBER_NAME_MAX + 1];
	auto_link l = {0};

	while (cells_links_next(node_view(n), &links, &l))
		for (const struct link_head *h = l.heads; h < l.heads + l.count; h++)
			if (h->has_place && trash_locate(node_view(n), h->place.parent, NULL) &&
			    (h->pinned || node_author(n, h->o.dot.inc, author)))
				return true;
	return false;
}

/* Directories of one name are merged until untrash.c has separated them. */
static bool is_own(struct trees *t, struct inode_id entry, bool is_dir)
{
	struct node *n = trees_node(t, entry);
	auto_parts parts = {0};
	bool is = trees_is_private(t, entry) || was_trashed_here(n, entry);

	if (!is && is_dir && dirs_parts(node_view(n), entry, &parts))
		for (uint32_t k = 0; k < parts.count; k++)
			is |= was_trashed_here(n, parts.at[k]);
	return is;
}

bool trashinfo_is_foreign(struct trees *t, struct inode_id dir, struct bytes name)
{
	struct shown s;

	trees_lock(t);
	const bool is = find_entry(t, dir, trashinfo_subject(name), &s) &&
			!is_own(t, s.id, s.type == TYPE_DIR);

	trees_unlock(t);
	return is;
}

bool trashinfo_is_in_foreign(struct trees *t, struct inode_id dir)
{
	struct inode_id entry;

	trees_lock(t);
	const bool is = trash_locate(trees_view(t, dir), dir, &entry) == TRASH_ENTRY &&
			!is_own(t, entry, true);

	trees_unlock(t);
	return is;
}

/* Find an entry that this device has trashed as name, and that has a conflict name now, but no
 * .trashinfo.  Write the name for that file to *ret. */
static bool find_displaced(struct trees *t, struct inode_id info, struct bytes name,
			   struct twins *ret_bin, struct wr *ret)
{
	const uint8_t *dot = memchr(name.at + 1, '.', name.len - 1);
	const struct bytes stem = {name.at, dot ? (size_t)(dot - name.at) : name.len};
	uint8_t original[NAME_BYTES_MAX];
	struct shown s;
	size_t len;

	if (!find_entry(t, info, name, &s) || trees_twins(t, s.at, ret_bin))
		return false;
	for (struct bytes at = stem;
	     bytes_prefix(at, stem) && !trees_next(t, ret_bin->shared, at, &s);) {
		wr_reset(ret);
		wr_raw(ret, s.name, s.name_len);
		wr_bytes(ret, bytes_text(SUFFIX));
		at = trashinfo_subject(wr_view(ret));
		if (!names_original(at, original, &len)) /* It is no conflict name. */
			continue;
		if (!bytes_equal(name, (struct bytes){original, len}))
			continue;
		if (!is_own(t, s.id, false)) /* Its .trashinfo is on another device. */
			continue;
		if (trees_lookup(t, info, wr_view(ret), &s) == ERR_NOENT)
			return ret->len <= NAME_BYTES_MAX;
	}
	return false;
}

enum err trashinfo_give_way(struct trees *t, struct inode_id dir, struct bytes name)
{
	struct host *h = trees_private(t);
	auto_wr to = {0};
	struct twins bin;

	trees_lock(t);
	const bool is_found = find_displaced(t, dir, trashinfo_subject(name), &bin, &to);

	trees_unlock(t);
	if (!is_found)
		return host_step(h, &(struct event){.kind = EV_UNLINK, .name = {dir, name}});
	struct event twin = {.kind = EV_RENAME,
			     .rename = {bin.private, bin.private, trashinfo_subject(name),
					trashinfo_subject(wr_view(&to)), LOCAL_NOREPLACE}};

	if (!inode_none(bin.private))
		(void)!host_step(h, &twin); /* only a directory with ignored files has one */
	return host_step(
		h, &(struct event){.kind = EV_RENAME,
				   .rename = {dir, dir, name, wr_view(&to), LOCAL_NOREPLACE}});
}
