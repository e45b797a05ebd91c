/* SPDX-License-Identifier: MIT */
/* own_folders.h - let the user choose which existing folders their new computer gets */
#ifndef PEERFS_OWN_FOLDERS_H
#define PEERFS_OWN_FOLDERS_H

#include "config/exits.h"
#include <jansson.h>
#include <stdio.h>

/* List the folders that this device administers, with the daemon's proposal for each, as a new
 * array.  except is an array of names to skip, or NULL. */
json_t *own_folders_propose(const json_t *except);

/* Print one numbered line for each folder.  verb says what happens to those that are chosen. */
void own_folders_show(const json_t *list, const char *verb, FILE *to);

/* Change the folder whose number the user has typed.  Returns false if the line is no such number.
 */
bool own_folders_toggle(json_t *list, const char *line);

/* Return the names of the chosen folders as a new array. */
json_t *own_folders_chosen(const json_t *list);

/* After a yes about a computer, list the private folders that it lacks, and ask whether to offer
 * them.  A script is asked nothing, and offers nothing. */
enum exits own_folders_offer_missed(json_t *computer);

#endif
