/* SPDX-License-Identifier: MIT */
/*
 * row_types.h - the keys and decoded rows of the view
 *
 * A header that is used outside the replica includes this instead of rows.h, which exposes struct
 * view.
 */
#ifndef ROW_TYPES_H
#define ROW_TYPES_H

#include "base/cleanup.h"
#include "replica/db/kv.h"
#include "replica/db/schema.h"
#include "replica/tree/shown.h"

#define VEC_KEY_LEN 16
#define CANDIDATES_MAX 3

struct view;

/* second byte of TABLE_VIEW rows */
enum view_row {
	ROW_HAS_BASE = 'B', /* the view starts from a checkpoint: tree/orphans */
	ROW_BATCH = 'b', /* number -> what stands in it may be forgotten when: tree/forget */
	ROW_CONTESTED = 'c', /* parent, name: something to work out there */
	ROW_COPY = 'h', /* derived id -> inode, dot of a head, while the inode has several */
	ROW_DISPUTED = 'x', /* file: gone only because of a discard record: tree/discards */
	ROW_DISPUTED_COLLECTED = 'X', /* such a file was garbage-collected */
	ROW_DISPUTED_PRUNED = 'Z', /* a checkpoint has left out such a file */
	ROW_IMPORTED = 'i', /* -> the latest timestamp of a version that the history has imported */
	ROW_MARK = 'm', /* enum mark_row, inode: temporary */
	ROW_FORGOT = 'f', /* -> vector: all that was forgotten lies below it */
	ROW_COUNT = 'n', /* -> inodes known */
	ROW_NAMES = 'N', /* -> names of files that stand somewhere */
	ROW_LISTED = 'q', /* batch, inode: something of it may be forgotten some day */
	ROW_SAVED = 'S', /* mark of an edit that a returning device has saved: tree/saved_edits */
	ROW_STRAY = 'y', /* what was forgotten was met: the view is to be made again */
	ROW_SURVIVOR = 'o', /* directory: live, yet no place of its own */
	ROW_SKIPPED = 's', /* directory: its move is skipped */
	ROW_TWICE = 't', /* directory: its move met another move or (since 0.4.0) a removal */
	ROW_UNION = 'u' /* parent, name: several directories there */
};

/* third byte of ROW_MARK rows */
enum mark_row {
	MARK_DEAD = 'd', /* tree/tombstones */
	MARK_HEAD = 'h', /* tree/tombstones */
	MARK_BORN = 'b', /* tree/dirs: the places of birth lead from this directory to the root */
	MARK_ROOTED = 'r' /* tree/dirs: the effective places do */
};

struct rkey { /* a row's key */
	size_t len;
	uint8_t b[360];
};
/* What is kept of a record whatever its kind: enough to tell who saw whom. */
struct origin {
	struct dot dot;
	uint64_t t;
	int64_t time_ms; /* times_of_record() */
	struct where in;
	uint8_t vec[VEC_KEY_LEN]; /* key of its vector in TABLE_VECTOR; zeros: empty */
};
struct head { /* a version of a file */
	struct origin o;
	int64_t mtime_ns;
	struct bytes content;
};
struct link_head {
	struct origin o;
	int64_t wall_ms;
	bool has_place, has_prev, pinned;
	struct place place, prev;
};
/* A typical row is decoded without an allocation, into the inline members of its struct.  Such a
 * struct therefore must not move, and a copy of it borrows from the original. */
#define INLINE_HEADS 2
#define INLINE_BYTES 320
struct inode_row {
	struct inode_id id;
	enum inode_type type;
	uint32_t rdev;
	struct bytes target;
	struct stamp born;
	bool has_birth;
	struct place birth;
	int64_t made_ms, wall_ms;
	uint64_t changed_t; /* of the record that wall_ms is from */
	struct stamp mode_at, owner_at, times_at; /* {0, 0}: never set */
	uint32_t mode, uid, gid;
	int64_t mtime_ns;
	uint64_t listed; /* the batch that ROW_LISTED has it in; 0: none */
	bool tidied; /* heads of it were forgotten while it had a name */
	bool is_orphan; /* its first name was skipped, and its creator has given it no other */
	struct dot quoted; /* the first version of a promoted conflict copy, or zero */
	uint32_t heads_count, gone_count, discards_count;
	struct head *heads; /* stamp falling */
	struct origin *gone; /* versions dropped or promoted away, which no head has seen */
	struct origin *discards; /* the discard records that no other one has seen */
	struct wr raw; /* what the bytes above are borrowed from */
	struct head inline_heads[INLINE_HEADS];
	uint8_t inline_raw[INLINE_BYTES];
};
struct link_row {
	struct inode_id id;
	struct name_id n;
	uint32_t count;
	struct link_head *heads;
	struct wr raw;
	struct link_head inline_heads[INLINE_HEADS];
	uint8_t inline_raw[INLINE_BYTES];
};
struct dir_row {
	struct inode_id id;
	bool own, live;
	uint8_t level, count; /* of the candidates: which is effective, how many there are */
	struct stamp at; /* of the head that decides */
	struct stamp born;
	struct place cands[CANDIDATES_MAX];
	uint32_t contested, subdirs;
	uint32_t named; /* places, previous places and birth places held that lie in it */
	int64_t mtime_ms; /* of the last entry that came or went, at touched_t */
	uint64_t touched_t;
	uint32_t late; /* changes whose timestamps were ahead of their time: dirs_note_link() */
	struct wr raw;
	uint8_t inline_raw[INLINE_BYTES];
};
/* A row of TABLE_PLACE: name id n of inode i stands at (parent, name). */
enum place_flags {
	PLACE_KEPT = 1,
	PLACE_MULTI = 2, /* the inode has several heads */
	PLACE_ODD = 4, /* pinned, or several places were asked for */
	PLACE_UNAWARE = 8 /* edited by who had not seen that it was renamed: reg_unaware() */
};
struct place_row {
	struct inode_id parent;
	uint16_t name_len;
	uint8_t name[NAME_BYTES_MAX];
	struct name_id n;
	struct inode_id i;
	struct stamp at;
	uint8_t flags;
	enum inode_type type;
};
struct spot { /* a place whose entry may have changed */
	struct inode_id parent;
	uint16_t name_len;
	uint8_t name[NAME_BYTES_MAX];
};
struct spots {
	uint32_t count, room;
	struct spot *at;
};
/* The directories that are shown as one; at[0] is the canonical one. */
struct parts {
	uint32_t count;
	struct inode_id one; /* at points here if there is one alone */
	struct inode_id *at;
};
struct name_of {
	struct name_id n;
	struct inode_id i;
};
/* One shown entry with what operations need to know. */
struct showing {
	struct shown s;
	struct stamp at;
	uint16_t pref_len;
	uint8_t pref[NAME_BYTES_MAX + 1]; /* the name it wanted */
	uint32_t hidden_count;
	struct name_of *hidden; /* names behind it */
};
struct dir_glance { /* what is asked of directories most of the time, without taking it apart */
	bool live;
	uint32_t contested, subdirs;
};
struct link_totals { /* over the names of one file */
	int64_t live, removals; /* names that have a place; heads that have none */
	uint64_t t; /* of the latest head */
	int64_t wall_ms;
	bool may_be_hidden; /* false: every live name is shown */
};
/* A walk over the rows whose keys start with prefix: at is the key in hand. */
struct walk {
	struct rkey prefix, at; /* at: not set before begun */
	bool begun;
	uint64_t ended; /* while v->changes is this, the kv has none behind at */
};
struct ids { /* some inodes; a zeroed struct is none */
	uint32_t count, room;
	struct inode_id *at;
};

#define auto_inode __attribute__((cleanup(cells_inode_fini))) struct inode_row
#define auto_link __attribute__((cleanup(cells_link_fini))) struct link_row
#define auto_dir __attribute__((cleanup(cells_dir_fini))) struct dir_row
#define auto_spots __attribute__((cleanup(rows_spots_fini))) struct spots
#define auto_showing __attribute__((cleanup(stands_showing_fini))) struct showing
#define auto_parts __attribute__((cleanup(dirs_parts_fini))) struct parts

#endif
