/* SPDX-License-Identifier: MIT */
/* file_bar.h - a progress bar for a pass over all regular files of an open store */
#ifndef FILE_BAR_H
#define FILE_BAR_H

#include "cli/term/progress.h"
#include "folder/tour.h"

/* Start the bar.  The files are counted only if it is visible.  Errors are those of tour(). */
enum err file_bar_start(struct host *h, const char *label, struct progress *ret) MUST_USE;

/* Count an entry as done.  bytes_before is the position of the bar before the entry was read. */
void file_bar_advance(struct progress *bar, const struct tour_item *entry, uint64_t bytes_before);

/* Add a file size to a sum, up to the largest JSON integer.  A sparse file can have any size. */
uint64_t file_bar_add(uint64_t sum, uint64_t size);

#endif
