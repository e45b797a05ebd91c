/* SPDX-License-Identifier: MIT */
/* local_entries.h - list and search the ignored entries of a mounted folder, for the local page */
#ifndef LOCAL_ENTRIES_H
#define LOCAL_ENTRIES_H

#include "daemon/rpc/method.h"

/* Answer the method "local_entries", which is BY_PATH. */
enum exits local_entries_list(struct asked *a);

/* Set "has_local" in each directory of a listing that has ignored entries below it.  The names of
 * the entries are relative to the request's path.  With is_itself, the only entry is at that path.
 */
void local_entries_mark(struct asked *a, json_t *entries, bool is_itself);

/* Take each removed entry out of a list if its path is one that an ignored entry has now.  The
 * names of the entries are relative to the request's path. */
void local_entries_remove_from(struct asked *a, json_t *entries);

/* Find a path in the shared or the ignored tree.  The caller does not hold that tree's lock. */
enum err local_entries_look_up(struct host *h, const char *path, struct shown *ret) MUST_USE;

#endif
