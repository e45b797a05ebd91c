// SPDX-License-Identifier: MIT
/*
 * rulecopies.c - find the conflict copies of a rule file
 *
 * A name alone does not make a copy: "resolve --keep both" leaves the name, and ends the conflict.
 */
#include "fuse/ignore/rulecopies.h"
#include "base/ignore.h"
#include "replica/tree/names.h"
#include "replica/tree/query/conflicts.h"

#define PREFIX IGNORE_FILE_NAME " ("

static struct bytes name_of(const struct shown *s)
{
	return (struct bytes){s->name, s->name_len};
}

bool rulecopies_is_name(struct bytes name)
{
	uint8_t original[NAME_BYTES_MAX], shorter[NAME_BYTES_MAX];
	size_t len;

	if (name.len > NAME_BYTES_MAX || !bytes_prefix(name, bytes_text(PREFIX)))
		return false;
	while (names_original(name, original, &len)) { /* A copy may have conflict copies too. */
		memcpy(shorter, original, len);
		name = (struct bytes){shorter, len};
	}
	return bytes_equal(name, bytes_text(IGNORE_FILE_NAME));
}

static bool is_copy(struct view *v, struct shown *entry)
{
	entry->name[entry->name_len] = 0;
	return entry->type == TYPE_FILE && rulecopies_is_name(name_of(entry)) &&
	       conflicts_is_copy(v, entry);
}

/* Step to the next name that starts like that of a copy. */
static bool next_candidate(struct view *v, struct inode_id dir, struct shown *entry)
{
	const struct shown last = *entry;

	if (view_next(v, dir, last.name_len ? name_of(&last) : bytes_text(PREFIX), entry))
		return false;
	return bytes_prefix(name_of(entry), bytes_text(PREFIX));
}

bool rulecopies_may_exist(struct view *v, struct inode_id dir)
{
	return next_candidate(v, dir, &(struct shown){0});
}

bool rulecopies_next(struct view *v, struct inode_id dir, struct shown *entry)
{
	while (next_candidate(v, dir, entry))
		if (is_copy(v, entry))
			return true;
	return false;
}

bool rulecopies_find(struct view *v, struct inode_id id, struct shown *ret)
{
	for (uint32_t link = 0; !view_find_kth(v, id, link, ret); link++)
		if (is_copy(v, ret))
			return true;
	return false;
}
