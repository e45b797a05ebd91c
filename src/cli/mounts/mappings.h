/* SPDX-License-Identifier: MIT */
/* mappings.h - save what programs have written to memory-mapped files in a mount */
#ifndef MAPPINGS_H
#define MAPPINGS_H

/*
 * Send the dirty pages of a mount to its daemon and wait for that.  connection is the result of
 * mount_connection().  Only mappings need this, because write(2) reaches the daemon at once.
 */
void mappings_flush(unsigned connection);

#endif
