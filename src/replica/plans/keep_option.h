/* SPDX-License-Identifier: MIT */
/* keep_option.h - the value of "resolve --keep" */
#ifndef PEERFS_KEEP_OPTION_H
#define PEERFS_KEEP_OPTION_H

#include <string.h>

enum keep_kind {
	KEEP_MINE,
	KEEP_THEIRS,
	KEEP_BOTH,
	KEEP_BASE,
	KEEP_NAMED, /* an entry or a device */
};

struct keep_option {
	enum keep_kind kind;
	const char *text; /* borrowed */
};

static inline struct keep_option keep_option_parse(const char *text)
{
	static const char words[KEEP_NAMED][sizeof("theirs")] = {[KEEP_MINE] = "mine",
								 [KEEP_THEIRS] = "theirs",
								 [KEEP_BOTH] = "both",
								 [KEEP_BASE] = "base"};
	enum keep_kind kind = KEEP_MINE;

	while (kind < KEEP_NAMED && strcmp(text, words[kind]) != 0)
		kind++;
	return (struct keep_option){kind, text};
}

static inline bool keep_option_is_side(struct keep_option keep)
{
	return keep.kind == KEEP_MINE || keep.kind == KEEP_THEIRS;
}

#endif
