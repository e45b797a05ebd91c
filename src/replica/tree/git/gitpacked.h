/* SPDX-License-Identifier: MIT */
/* gitpacked.h - merge git's packed-refs with concurrent changes to refs */
#ifndef GITPACKED_H
#define GITPACKED_H

#include "replica/tree/git/gitscan.h"

/* Parse packed-refs into a new map from full name to struct gitref_oid.  Return ERR_MALFORMED or
 * ERR_NOMEM on failure. */
enum err gitpacked_parse(struct bytes file, struct map **ret) MUST_USE;

/* Return true if the name of a ref in the map starts with path and a slash.  path has at most
 * GITREF_PATH_MAX bytes. */
bool gitpacked_has_below(const struct map *refs, struct bytes path);

/* Give each tip that packing has hidden a loose ref.  g->loose must be complete.  Return false if
 * the pass has to be repeated when the reader has loaded a file. */
bool gitpacked_merge(struct gitscan *g, const struct gitscan_reader *reader);

#endif
