/* SPDX-License-Identifier: MIT */
/* location.h - the rules for the directory of a folder.  They do not look at the file system. */
#ifndef PEERFS_LOCATION_H
#define PEERFS_LOCATION_H

#include "os/paths.h"
#include <stdbool.h>

/* Return true if a name from another device may name a directory: it is one visible component,
 * which a plan can show as it is. */
bool location_is_valid_name(const char *name);

/*
 * Return true if another person's folder must not be proposed at the absolute path dir, because
 * programs would run its files, or would save private files there.  search_path is the value of
 * $PATH, and may be NULL.  exists tells whether there is such a directory already.
 */
bool location_is_reserved(const char *dir, bool exists, const char *search_path);

/*
 * Read a path that was typed at a prompt, or that a file manager has dropped there.  A leading "~"
 * is home, which may be NULL.  Quotes count as in a shell if the path starts with one, and are
 * ordinary characters otherwise.  Returns false if a quote is not closed, if "~" cannot be
 * expanded, or if the result is too long.
 */
bool location_parse_typed(const char *typed, const char *home, char ret[PATHS_MAX]);

#endif
