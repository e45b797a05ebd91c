/* SPDX-License-Identifier: MIT */
/*
 * view_impl.h - struct view, for the files that are the view and nobody else
 *
 * While a record is being applied, its row changes gather in a write set: reading sees them,
 * or, while `old` is set, the state before.  So what changed is found by asking before and after,
 * and a record that turns out to be malformed leaves no trace.
 *
 * Failures of memory or disk are sticky (`bad`): after one, rows read as absent and the call in
 * progress returns it, so that the rules read as rules.
 */
#ifndef VIEW_IMPL_H
#define VIEW_IMPL_H

#include "replica/tree/row_types.h"

#define VECTORS_CACHED 64
#define BUCKETS 256

struct parts_cached {
	struct parts_cached *next; /* in its bucket, by the member asked for */
	struct inode_id of;
	uint32_t count;
	struct inode_id at[];
};
struct named { /* a directory, and by how much its count of names changes */
	struct inode_id id;
	int32_t by;
};
struct news { /* ATTR or DATA, told when the record is applied */
	enum change_kind kind;
	struct inode_id inode;
};
struct ws_row {
	size_t key_at, key_len, value_at, value_len;
	bool del;
};
struct last_stat { /* the last result of facts_stat() */
	uint64_t changes; /* it can be reused while the view's counter has this value */
	uint64_t work; /* that it took */
	struct view_attr attr;
	struct inode_row row; /* attr borrows from it */
};
struct link_summary { /* tree/link_summary */
	struct inode_id file;
	uint64_t epoch; /* it is valid while this is the view's links_epoch */
	struct name_id excluded, first_live;
	struct link_totals others;
	bool expects_write; /* of the excluded name, by the record that is being applied */
};
struct view {
	struct kv *kv;
	struct view_hooks hooks;
	const struct alert_rules *alert_rules; /* NULL: the mass-change guard is off */
	bool tell_before;
	bool skips_discards, writes_discards;
	bool skips_history; /* snapshot_skip_history() */
	bool has_marks, has_marked_dirs, met_revival; /* tree/tombstones */
	struct { /* tree/tombstones: the last inode record, which its first link record follows */
		struct inode_id id;
		struct where in;
	} created;
	enum err bad;
	uint64_t applied; /* records, since it was made */
	uint64_t work, work_max; /* view_work(); beyond work_max all fails */
	bool trying;
	struct wr undo; /* rows_trial.c */
	uint64_t changes; /* grows whenever rows change; never 0 */
	/* write set */
	bool old;
	struct wr ws_bytes;
	struct ws_row *ws;
	uint32_t ws_count, ws_room;
	uint32_t ws_open; /* being written by rows_begin(); ws_count: none */
	struct spots touched;
	bool dirs_touched; /* a child of a directory came, went or moved */
	struct news *news;
	uint32_t news_count, news_room;
	struct named *named;
	uint32_t named_count, named_room;
	bool doubtful; /* a record met what was forgotten; until view_doubtful() */
	bool plain; /* the register written last holds one head, a place */
	uint64_t batch; /* what is listed now goes into it; 0: not looked up yet */
	/* caches; -1: not known */
	struct row_cached *rows; /* rows_cache.c */
	int8_t kinds[256]; /* by enum view_row: whether the kv has any */
	int has_unions;
	struct vector_cached {
		uint8_t key[VEC_KEY_LEN];
		const struct vector *vec;
	} vectors[VECTORS_CACHED];
	const struct ended *ended; /* view_set_ended() */
	const struct vector *vec_last; /* of the record before, with its key */
	uint8_t vec_last_key[VEC_KEY_LEN];
	struct parts_cached *parts[BUCKETS];
	uint32_t parts_count;
	struct overlay *overlays[BUCKETS]; /* tree/overlay */
	uint32_t overlays_count;
	struct { /* the directory glanced at last, as it was at that one of changes */
		struct inode_id id;
		uint64_t at;
		struct dir_glance dir;
	} glanced;
	struct { /* tree/generation */
		uint64_t now, of_all, of_names[256];
	} generation;
	struct last_stat last_stat;
	struct link_summary links[61];
	uint64_t links_epoch; /* never 0 */
	struct { /* tree/recent */
		struct map *dirs; /* directory -> time; NULL: changes are not tracked */
		int64_t start_ms, latest_ms;
	} recent;
	struct { /* tree/yield */
		void (*hook)(void *arg, uint32_t rows);
		void *arg;
	} yield;
	struct inode_id outside_git; /* see gitdir_enclosing() */
	bool has_outside_git;
	/* what borrowed results point into */
	struct inode_row result;
	struct wr result_bytes;
};

#endif
