/* SPDX-License-Identifier: MIT */
/*
 * bucket_facts.h - the state and the problems of a folder's bucket
 *
 * The daemon's facts about a folder have the key "bucket" only if the folder has one.  The daemon
 * does not know where the bucket is, so the command adds that from the saved settings.
 */
#ifndef BUCKET_FACTS_H
#define BUCKET_FACTS_H

#include "os/paths.h"
#include <jansson.h>

/* Write the directory for a store's bucket settings to ret.  Returns true if it has settings. */
bool bucket_facts_find(const char *store, char ret[PATHS_MAX]);

/* Do the same for the folder with this name.  It works without the daemon. */
bool bucket_facts_locate(const char *folder, char ret[PATHS_MAX]);

/* Add "url", "endpoint", "region" and "program_running" to the "bucket" of a folder's facts. */
void bucket_facts_complete(const json_t *facts);

/* Complete the facts, and add the problems of the bucket to a list. */
void bucket_facts_diagnose(json_t *problems, const json_t *facts, const char *folder);

/* Return true if some contents or changes have yet to be transferred. */
bool bucket_facts_is_busy(const json_t *bucket);

/* Describe the progress of the transfer in a few words, as a new JSON string. */
json_t *bucket_facts_progress(const json_t *bucket);

/* Add the command that deletes an object of a folder's bucket to a problem. */
void bucket_facts_advise_deletion(json_t *problem, const char *folder, const char *object);

#endif
