/* SPDX-License-Identifier: MIT */
/* name_key.h - compare names as people do */
#ifndef NAME_KEY_H
#define NAME_KEY_H

#include "base/wr.h"

/* Replace *ret with the form in which a name is searched, followed by a NUL.  It has no case, no
 * accents, no joiners and only ASCII digits, quotes and dashes.  It is the same for all Unicode
 * forms of the name. */
void name_key_fold(struct bytes name, struct wr *ret);

/* Append the key by which a folded name is sorted, and a NUL.  In the order of strcmp(), numbers
 * then compare by value, and "a.txt" precedes "a 2.txt". */
void name_key_natural(const char *folded, struct wr *to);

/* Copy a name in UTF-8 to ret, with its accents composed as a keyboard types them (NFC).  macOS
 * writes them decomposed.  Returns false if the result needs more than size bytes. */
bool name_key_compose(const char *name, char *ret, size_t size);

#endif
