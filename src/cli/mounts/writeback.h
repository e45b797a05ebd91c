/* SPDX-License-Identifier: MIT */
/* writeback.h - save what programs have written to memory-mapped files in a mount */
#ifndef WRITEBACK_H
#define WRITEBACK_H

/*
 * Send the dirty pages of a mount to its daemon and wait for that.  connection is the result of
 * mount_connection().  Only mappings need this, because write(2) reaches the daemon at once.
 */
void writeback_mappings(unsigned connection);

#endif
