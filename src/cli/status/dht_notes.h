/* SPDX-License-Identifier: MIT */
/* dht_notes.h - why a member is not found through the DHT, and what to do about it */
#ifndef PEERFS_DHT_NOTES_H
#define PEERFS_DHT_NOTES_H

#include <jansson.h>

/* These functions take the object "dht" of "status". */

/* Return true if the DHT is on, and peerfs-reach is running. */
bool dht_notes_is_running(const json_t *dht);

/* Add a problem if the DHT is on, but peerfs-reach is not running.  Returns true in that case. */
bool dht_notes_check_program(json_t *problems, const json_t *dht);

/* Add a problem if the network or the clock keeps this device from using the DHT.  Returns true in
 * that case. */
bool dht_notes_check_device(json_t *problems, const json_t *dht);

/*
 * Add a note for each cause that keeps members of a folder from being found.  A member that may
 * just be switched off is mentioned only if it is a keeper or a helper, and is_cut_off says that
 * none of those can be reached.  Returns true if there is such a note.
 */
bool dht_notes_check_members(json_t *problems, const json_t *dht, const json_t *members,
			     bool is_cut_off);

/* As wording_is_reachable(), but a stalled session does not count once a search has failed. */
bool dht_notes_is_reachable(const json_t *member);

/* Say in a few words how the search for a member is going.  Returns NULL if there is none. */
const char *dht_notes_describe(const json_t *member);

#endif
