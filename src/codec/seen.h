/* SPDX-License-Identifier: MIT */
/* seen.h - the file of last-seen times: peerfs-store(5) */
#ifndef SEEN_H
#define SEEN_H

#include "base/map.h"
#include "codec/member.h"

#define SEEN_ENTRY_BYTES 40
#define SEEN_DEVICES_MAX 65536 /* former members have entries too */
#define SEEN_BYTES_MAX (5 + SEEN_DEVICES_MAX * SEEN_ENTRY_BYTES + 8)

/* In both functions, times maps a device ID to a positive int64_t: ms since 1970. */
void seen_encode(struct wr *w, const struct map *times);

/* Decode a file into a new map, which the caller frees.  Returns ERR_MALFORMED or ERR_NOMEM. */
enum err seen_decode(struct bytes from, struct map **times) MUST_USE;

#endif
