/* SPDX-License-Identifier: MIT */
/* sheet_words.h - read the words of recovery keys as they were typed or saved */
#ifndef SHEET_WORDS_H
#define SHEET_WORDS_H

#include "codec/recovery_page.h"
#include "config/exits.h"
#include <jansson.h>

/* Get the key with this ID if a page has it.  The caller erases *ret. */
bool sheet_words_find(const struct recovery_page *page, const struct device_id *key,
		      struct sign_pair *ret);

/* Return true if sheet_words_read() would have the user type the words. */
bool sheet_words_are_typed(const char *path);

/*
 * Read the keys in a file, or in standard input if path is NULL or "-".  On a terminal, further
 * keys are asked for only if wants_several.
 *
 * Each corrected slip is reported.  So is each flawed key, which stays in *ret.  The call fails if
 * no key is valid.  The caller erases *ret.
 */
enum exits sheet_words_read(const char *path, bool wants_several, struct recovery_page *ret);

/* Return the seeds of a page's valid keys in hexadecimal, as a new array. */
json_t *sheet_words_seeds(const struct recovery_page *page);

/* Let the daemon open the sealed copies of personal files that a page's keys can read.  After a
 * failure, "restore --paper" does the same. */
void sheet_words_unlock_copies(const struct recovery_page *page);

#endif
