/* SPDX-License-Identifier: MIT */
/* adopt_originals.h - list and measure the originals that adoptions have left beside a folder */
#ifndef ADOPT_ORIGINALS_H
#define ADOPT_ORIGINALS_H

#include "cli/adopt/adopt_record.h"
#include <jansson.h>

/* Return true if a record's source exists, and its files have been copied or are being copied. */
bool adopt_originals_exist(const struct adopt_record *r);

/* Set r->files and r->bytes from the whole source.  The record is not saved. */
void adopt_originals_measure(struct adopt_record *r);

/*
 * Return a new list of a folder's directories of originals, or NULL if there are none.  Each item
 * has "source", "files" and "bytes".  The daemon is not needed.
 *
 * If may_write is set, a size that had to be measured is saved for the next call.
 */
json_t *adopt_originals_list(const char *folder, bool may_write);

#endif
