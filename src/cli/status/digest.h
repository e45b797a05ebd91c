/* SPDX-License-Identifier: MIT */
/* digest.h - one message for each cause, across folders */
#ifndef DIGEST_H
#define DIGEST_H

#include <jansson.h>

/* Sort a list of folders by their names. */
void digest_sort_folders(json_t *folders);

/* Append copies of a folder's problems to items, each with the key "folder". */
void digest_collect(json_t *items, const json_t *problems, const char *folder);

/*
 * Return a new list of messages for a list of problems or events, each of which has "folder" unless
 * it concerns the device.  A message is a copy of the first item that it covers, with the sorted
 * list "folders".  The order stays.
 */
json_t *digest_merge(const json_t *items);

/* Mark a note that calls for no action now.  It stays in JSON, metrics, "doctor" and --verbose, but
 * not in the usual text of "status", on the page or in notifications. */
void digest_make_quiet(json_t *note);

bool digest_is_quiet(const json_t *problem);

/* Return the messages for all folders of an assessed status, worst first, without quiet notes. */
json_t *digest_of_status(const json_t *status);

/* Return a new string with a message's folders, such as "docs, pics: ".  It may be empty. */
json_t *digest_prefix(const json_t *message);

/* Print messages.  Each names its folders, unless it covers all folder_count of them. */
void digest_print(const json_t *messages, size_t folder_count);

#endif
