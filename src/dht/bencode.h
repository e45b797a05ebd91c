/* SPDX-License-Identifier: MIT */
/*
 * bencode.h - the encoding of BEP 3
 *
 * The reader builds no tree and does not recurse.  It passes encoded values around as slices of the
 * input, and each call takes time linear in its slice.  A missing or invalid value is an empty
 * slice, which every function accepts, so calls can be nested.
 */
#ifndef BENCODE_H
#define BENCODE_H

#include "base/wr.h"

/* Return the value of a key in a dictionary.  Of repeated keys, the first counts. */
struct bytes bencode_get(struct bytes dictionary, const char *key);

/* Return the first element of a list. */
struct bytes bencode_first(struct bytes list);

/* Return true if the input is one complete value. */
bool bencode_is_whole(struct bytes input);

/* Return the contents of a string. */
struct bytes bencode_string(struct bytes value);

/* Return an integer of up to 18 digits, or -1 for a negative one and for anything else. */
int64_t bencode_natural(struct bytes value);

/* Append text that is already encoded. */
void bencode_put_raw(struct wr *out, const char *text);
void bencode_put_string(struct wr *out, struct bytes string);
void bencode_put_integer(struct wr *out, int64_t number);

#endif
