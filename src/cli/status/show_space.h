/* SPDX-License-Identifier: MIT */
/* show_space.h - text about the space in a store, for status, du and gc */
#ifndef SHOW_SPACE_H
#define SHOW_SPACE_H

#include <jansson.h>
#include <stdint.h>

/* Print the parts of a "space" object, one per line.  Print nothing if space is NULL. */
void show_space_parts(const json_t *space, const char *indent);

/* Print the store's space and what blocks collection, if an answer of "survey" has that. */
void show_space_usage(const json_t *answer);

/* Add the problems of a folder of "status" that concern its space. */
void show_space_diagnose(json_t *problems, const json_t *folder);

/* Print the result of gc for one folder.  shortens_history is true if --older-than was given. */
void show_space_collected(const json_t *folder, bool shortens_history);

struct show_space_history { /* in bytes */
	uint64_t bytes;
	/* The parts that gc erases only by force, because their replacements have not arrived: */
	uint64_t held; /* expired */
	uint64_t held_recent; /* not yet expired */
	bool has_last_readable; /* force would erase the last readable version of a file */
	const json_t *if_erased; /* "retained_if_erased", or NULL if that was not measured */
};

/* Return an absent member for which "gc --older-than 0" would have to leave contents, or NULL. */
const json_t *show_space_erasure_blocker(const json_t *if_erased);

/* Return the bytes that the command of show_space_offer_erasure() can free. */
uint64_t show_space_erasable_bytes(struct show_space_history history);

/* Add the gc command that erases most of a history.  The label is continued by ", run".  If that
 * command would erase a last readable version, add the restore that must come first instead. */
void show_space_offer_erasure(json_t *problem, const char *label, struct show_space_history history,
			      const char *folder);

/* Do that for the "space" of a folder, which may be NULL.  Name an absent member that would block
 * the command. */
void show_space_offer_gc(json_t *problem, const json_t *space, const char *folder);

/* Return true if the history takes a considerable part of cache_size. */
bool show_space_history_matters(const json_t *space, uint64_t cache_size);

/* Add to a problem which contents fill cache_size, and the command that helps. */
void show_space_explain_cache(json_t *problem, const json_t *space, uint64_t cache_size,
			      const char *folder);

/* Add a problem if a folder's store is larger than cache_size. */
void show_space_check_cache(json_t *problems, const json_t *folder);

/* Add the fix that moves the store to a larger disk. */
void show_space_offer_move(json_t *problem, const json_t *folder);

/* Add the files whose history takes the most space to a problem's explanation. */
void show_space_name_costliest(json_t *problem, const json_t *space);

#endif
