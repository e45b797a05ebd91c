// SPDX-License-Identifier: MIT
/* paper_need.c - what the user must do so that her one paper covers a private folder */
#include "person/paper_need.h"

static const char *const names[PAPER_NEEDS] = {
	[PAPER_NEEDS_NOTHING] = "nothing",
	[PAPER_NEEDS_PRINTING] = "printing",
	[PAPER_NEEDS_ADDING] = "adding",
	[PAPER_NEEDS_WORDS] = "words",
};

static bool is_private(const struct paper_folder *folder)
{
	return !folder->is_removed && !folder->has_other_people;
}

enum paper_need paper_need_judge(const struct paper *paper, const struct paper_folder *folders,
				 size_t count, size_t index)
{
	assert(index < count);
	if (!is_private(&folders[index]) || folders[index].has_owner_key)
		return PAPER_NEEDS_NOTHING;
	if (paper->exists)
		return PAPER_NEEDS_ADDING;
	/* Another computer may not have passed its paper on, and a recovery may not have known that
	 * it used one. */
	for (size_t k = 0; k < count; k++)
		if (is_private(&folders[k]) && folders[k].has_owner_key)
			return PAPER_NEEDS_WORDS;
	return PAPER_NEEDS_PRINTING;
}

const struct device_id *paper_need_find_key(const struct paper *paper, bool is_trusted,
					    const struct paper_folder *folders,
					    const bool *is_colleagues, size_t count)
{
	bool is_dropped = false;

	for (size_t k = 0; k < count; k++)
		is_dropped |= folders[k].has_dropped_paper;
	if (paper->exists && !is_dropped)
		return &paper->key;
	if (is_trusted) /* It still owns a folder, so no words make another key the paper. */
		return nullptr;
	/* Another of her computers may have printed a paper, without telling this one. */
	for (size_t k = 0; k < count; k++) {
		if (folders[k].is_removed || !folders[k].has_owner_key || is_colleagues[k])
			continue;
		if (paper_judge(paper, &folders[k]) != PAPER_OWNS)
			return &folders[k].owner_key;
	}
	return nullptr;
}

const char *paper_need_name(enum paper_need need)
{
	assert(need < PAPER_NEEDS);
	return names[need];
}

enum paper_need paper_need_parse(const char *name)
{
	for (size_t k = 0; k < PAPER_NEEDS; k++)
		if (strcmp(name, names[k]) == 0)
			return (enum paper_need)k;
	return PAPER_NEEDS_NOTHING;
}
