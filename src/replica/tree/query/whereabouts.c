// SPDX-License-Identifier: MIT
/*
 * whereabouts.c - whether a file belongs to a path: see whereabouts.h
 *
 * The search goes up from the file, through every place that an inode has, or had when it was
 * removed.  At each place it tries to match the path from its end.  It succeeds if a match reaches
 * the root, or an inode that was moved away from the rest of the path.
 */
#include "replica/tree/query/whereabouts.h"
#include "replica/tree/history/history.h"
#include "replica/tree/names.h"
#include "replica/tree/query/doubled.h"

#define ENDED_NAMES_MAX 16 /* the last ones at each name of the path */

struct search {
	const struct whereabouts *w;
	/* Inodes that may be at a beginning of the path.  At the whole path, they may be
	 * below it. */
	struct whereabouts_list candidates;
};

static size_t without_slashes(struct bytes path, size_t len)
{
	while (len && path.at[len - 1] == '/')
		len--;
	return len;
}

static bool has(const struct whereabouts_list *list, struct whereabouts_entry entry)
{
	for (uint32_t k = 0; k < list->count; k++)
		if (inode_equal(list->at[k].inode, entry.inode) && list->at[k].len == entry.len)
			return true;
	return false;
}

static void add(struct whereabouts_list *list, struct inode_id inode, size_t len)
{
	const struct whereabouts_entry entry = {inode, len};

	if (has(list, entry))
		return;
	if (list->count == WHEREABOUTS_MAX)
		list->has_overflowed = true;
	else
		list->at[list->count++] = entry;
}

static void note_moved(struct whereabouts *w, struct place at, size_t len)
{
	struct walk names = history_names(at.parent, at.name);
	struct history_name ended;

	for (unsigned k = 0; k < ENDED_NAMES_MAX && history_names_next(w->view, &names, &ended);
	     k++)
		if (ended.moved)
			add(&w->moved, ended.inode, len);
}

void whereabouts_init(struct whereabouts *w, struct view *v, struct bytes path)
{
	struct shown entry = {.id = INODE_ROOT};

	path.len = without_slashes(path, path.len);
	*w = (struct whereabouts){.view = v, .path = path};
	for (size_t start = 0, end = 0; start < path.len; start = ++end) {
		while (end < path.len && path.at[end] != '/')
			end++;
		const struct place at = {entry.id, {path.at + start, end - start}};

		if (!at.name.len)
			continue;
		if (at.name.len > NAME_BYTES_MAX)
			return;
		note_moved(w, at, end);
		if (view_lookup(v, at.parent, at.name, &entry))
			return;
	}
}

/* Return a name without its mark as a conflict copy.  The result may point into buffer. */
static struct bytes original_of(struct bytes name, uint8_t buffer[NAME_BYTES_MAX])
{
	size_t len;

	if (name.len > NAME_BYTES_MAX)
		return name;
	if (!names_original(name, buffer, &len) && !doubled_original(name, buffer, &len))
		return name;
	return (struct bytes){buffer, len};
}

/* Continue the search from a place of a candidate. */
static void visit_place(struct search *s, size_t len, struct place at)
{
	const struct bytes path = s->w->path;
	uint8_t buffers[2][NAME_BYTES_MAX];
	size_t start = len;

	while (start && path.at[start - 1] != '/')
		start--;
	const struct bytes wanted = {path.at + start, len - start};

	if (bytes_equal(original_of(at.name, buffers[0]), original_of(wanted, buffers[1])))
		add(&s->candidates, at.parent, without_slashes(path, start));
	if (len == path.len)
		add(&s->candidates, at.parent, len);
}

/* Visit the places of a candidate.  Returns false if none is known. */
static NOINLINE bool visit(struct search *s, struct whereabouts_entry c)
{
	struct walk links = cells_links(c.inode);
	auto_link link = {0};
	struct shown now;
	bool is_known = !view_find(s->w->view, c.inode, &now);

	if (is_known)
		visit_place(s, c.len, (struct place){now.at, {now.name, now.name_len}});
	if (is_known && now.suffixed)
		visit_place(s, c.len, (struct place){now.at, {now.nominal, now.nominal_len}});
	while (!s->candidates.has_overflowed && cells_links_next(s->w->view, &links, &link)) {
		for (const struct link_head *h = link.heads; h < link.heads + link.count; h++) {
			if (h->has_place)
				visit_place(s, c.len, h->place);
			if (h->has_prev)
				visit_place(s, c.len, h->prev);
			is_known |= h->has_place || h->has_prev;
		}
	}
	return is_known;
}

bool whereabouts_include(const struct whereabouts *w, struct inode_id file)
{
	if (!w->path.len || w->moved.has_overflowed)
		return true;
	struct search s = {.w = w};

	add(&s.candidates, file, w->path.len);
	for (uint32_t k = 0; k < s.candidates.count; k++) {
		const struct whereabouts_entry c = s.candidates.at[k];
		const bool is_root = inode_equal(c.inode, INODE_ROOT);

		if ((is_root && !c.len) || has(&w->moved, c))
			return true;
		if (is_root || !c.len)
			continue;
		if (!visit(&s, c) || s.candidates.has_overflowed)
			return true;
	}
	return false;
}
