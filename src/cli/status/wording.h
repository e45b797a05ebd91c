/* SPDX-License-Identifier: MIT */
/* wording.h - phrases that several results share */
#ifndef WORDING_H
#define WORDING_H

#include "base/format.h"
#include <jansson.h>

/* Append valid UTF-8 to a JSON string.  Without memory, the string stays as it is. */
void wording_append(json_t *text, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Format a time in the local zone, as "peerfs restore --at" accepts it. */
struct phrase wording_time(uint64_t wall_ms);

/* Format a time for reading: "today at 06:08", "yesterday at 06:08", "on 2027-02-03 at 06:08". */
struct phrase wording_moment(uint64_t wall_ms);

/* Format the time since a moment: "3 days ago". */
struct phrase wording_age(uint64_t wall_ms);

/* Format the "files" and "bytes" of sum with a verb that agrees: "2 files (16.0 MiB) are". */
struct phrase wording_files(const json_t *sum, const char *singular, const char *plural);

/* Return a role with its article: "an admin". */
const char *wording_role(const char *role);

/* Return the name of a member, or its ID if the name is unknown. */
const char *wording_member(const json_t *member);

/* Return whose device a member is, or "" if nobody has named that person. */
const char *wording_person(const json_t *member);

struct wording_author {
	char text[160];
};

/* Name the author of a change: its device, or "fred through DEVICE" if the key stored_for of the
 * object says that the device has made it for somebody else. */
struct wording_author wording_author(const json_t *o, const char *device, const char *stored_for);

/* Return the argument of --at that means this device, given a folder of the status. */
const char *wording_local_address(const json_t *folder);

/* Return the word by which a command finds a member: its name, or its ID if the name is ambiguous
 * among the members or cannot be typed as it is shown. */
struct phrase wording_member_word(const json_t *member, const json_t *members);

/* Return true unless a folder from the answer of "status" or "gc" has removed this device. */
bool wording_is_member(const json_t *folder);

/* Return true if a member from the answer of "peers" is connected, directly or through another. */
bool wording_is_reachable(const json_t *member);

/* Describe whether a member from the answer of "peers" is connected, or when it was last seen. */
struct phrase wording_presence(const json_t *member);

/* Return the member with a device's ID from a list, or NULL. */
const json_t *wording_find_member(const json_t *members, const char *device);

#endif
