/* SPDX-License-Identifier: MIT */
/*
 * history_rows.h - the kinds of rows in TABLE_HISTORY, and the part that they share
 *
 * A value starts with the date by which the row expires.  Unless the row has it elsewhere, the dot
 * of the record that wrote it follows.  The module in each comment describes the rest.
 */
#ifndef PEERFS_HISTORY_ROWS_H
#define PEERFS_HISTORY_ROWS_H

#include "replica/tree/rows.h"

/* The second byte of a key. */
enum history_row {
	ROW_ARRIVAL = 'a', /* arrival.c */
	ROW_CONFLICT = 'b', /* thin.c; it has no dot */
	ROW_SAVE = 's', /* thin.c */
	ROW_VERSION = 'v', /* history.c, like all that follow */
	ROW_NAME = 'n',
	ROW_HELD = 'q',
	ROW_HELD_BASE = 'Q',
	ROW_HELD_REMOVAL = 'p',
	ROW_REMOVED = 'r',
	ROW_INODE = 'i',
	ROW_XATTR = 'x',
	ROW_ORIGIN = 'o',
	ROW_FOLLOWS = 'f'
};

#define HISTORY_KEY_HEAD 2 /* the table and the kind */
#define HISTORY_VALUE_HEAD (8 + DOT_LEN) /* the date and the dot */

static inline void history_rows_put_head(struct wr *value, int64_t since_ms, struct dot writer)
{
	wr_u64(value, (uint64_t)since_ms);
	wr_u64(value, writer.inc);
	wr_u64(value, writer.op);
}

/* Read the date and the dot, and return the dot. */
static inline struct dot history_rows_get_head(struct rd *value, int64_t *ret_since_ms)
{
	const int64_t since_ms = (int64_t)rd_u64(value);
	const uint64_t inc = rd_u64(value);

	if (ret_since_ms)
		*ret_since_ms = since_ms;
	return (struct dot){inc, rd_u64(value)};
}

#endif
