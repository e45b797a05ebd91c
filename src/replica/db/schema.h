/* SPDX-License-Identifier: MIT */
/*
 * schema.h - the tables of the index
 *
 * The index is one ordered key-value map.  The first byte of a key is the letter of its table.  The
 * module that owns a table documents the layout of its rows.  Letters are stored on disk, so they
 * must not change.  A letter that is used twice fails to compile (schema.c).
 */
#ifndef SCHEMA_H
#define SCHEMA_H

#include <stddef.h>
#include <stdint.h>

/*
 * Raise the version when rows are added or their contents change.  An index of another version is
 * rebuilt from the journal.
 *
 * 3  The history records the predecessors of a version.
 * 4  A pinned name yields to a removal and has no location.  If a dot occurs twice in its own log,
 *    the first record counts.
 * 5  Rows are stored in blocks.
 * 6  A draft records where it began.
 * 7  BLAKE2b distinguishes the records of branches.
 * 8  Inodes, directories and the history hold wall-clock times beside their timestamps.
 * 9  The history records the bundle that ended a version, and the versions of held bundles.
 *    The bundles that were held at a change of custody are recorded.
 * 10 An inode holds its discard records.
 * 11 A helper records the blocks that it has acknowledged.
 * 12 The history records the removals of held bundles.
 * 13 There are checkpoints and spare tables.  Each row of the history names the record that wrote
 * it.
 * 14 The inode of a promoted copy marks its first version.
 * 15 The tree has the marks of saved edits.
 * 16 The guard records where the change began that a device is undoing.
 * 17 The place of a draft has the length of its name.
 * 18 The manifest nodes that a replay has found in the packs are listed until the start.
 */
#define SCHEMA_VERSION 18

/*
 * X(name, letter, dropped).  A dropped table is derived from records and bundles alone.  When the
 * set of accepted bundles changes, a rebuild fills its spare copy, which then replaces it.
 */
/* clang-format off */
#define SCHEMA_TABLES(X) \
	/* tree */ \
	X(TABLE_INODE,   'I', true)  /* inode -> type, birth, content heads, attributes */ \
	X(TABLE_LINK,    'L', true)  /* inode, name id -> link heads */ \
	X(TABLE_PLACE,   'P', true)  /* parent, name, name id, inode -> live or kept entry */ \
	X(TABLE_DIR,     'D', true)  /* directory -> effective location, counts */ \
	X(TABLE_CHILD,   'C', true)  /* parent, name, directory -> effective children */ \
	X(TABLE_VIEW,    'V', true)  /* other rows of the tree, by their second byte */ \
	X(TABLE_XATTR,   'X', true)  /* inode, key -> value and timestamp */ \
	X(TABLE_VECTOR,  'v', true)  /* number -> vector, for inode, link and history rows */ \
	X(TABLE_HISTORY, 'H', true)  /* past versions and names, by their second byte */ \
	X(TABLE_ALERT,   'G', true)  /* mass changes and their entries, by their second byte */ \
	X(TABLE_NOTE,    't', false) /* kind, inode -> atime, reservations; not journaled */ \
	X(TABLE_USED,    'u', false) /* kind, inode or location -> its last use here */ \
	/* content */ \
	X(TABLE_WORK,    'W', false) /* inode, draft number -> file being written */ \
	X(TABLE_EXTENT,  'E', false) /* draft number, offset -> length, data log address */ \
	X(TABLE_NODE,    'N', false) /* hash of a manifest node -> its plaintext */ \
	/* oplog */ \
	X(TABLE_OUT,     'O', true)  /* timestamp -> own record that is in no bundle yet */ \
	X(TABLE_ARRIVAL, 'A', true)  /* arrival -> incarnation, sequence, journal range */ \
	X(TABLE_BUNDLE,  'B', true)  /* incarnation, sequence -> arrival, tag */ \
	X(TABLE_OWN,     'o', true)  /* own life, last op of a run -> first op, bundle */ \
	X(TABLE_LOG,     'l', true)  /* incarnation -> device, last vector, ... */ \
	X(TABLE_HELD,    'h', true)  /* arrival -> incarnation, sequence, vector; unapplied */ \
	X(TABLE_DOTS,    'd', true)  /* life, last op of a run -> first op, applied bundle */ \
	X(TABLE_ALIAS,   'f', true)  /* branch, id of a conflict copy -> its id by branches */ \
	X(TABLE_LIFE,    's', true)  /* life with no log, or with a later log -> device */ \
	X(TABLE_SPLIT,   'p', true)  /* life, trunk, op, branch -> hash of that record */ \
	X(TABLE_AGAIN,   'a', true)  /* life, op, bundle: a record repeated in that bundle */ \
	X(TABLE_LOADED,  'b', true)  /* the number of the checkpoint that the tree was built from */ \
	/* checkpoints */ \
	X(TABLE_CHECKPOINT, 'K', false) /* heads, parts and reports, by their second byte */ \
	X(TABLE_RESCUE,  'q', false) /* unseen edits that are to become conflict copies */ \
	/* members and node */ \
	X(TABLE_ROSTER,  'R', false) /* number -> roster record */ \
	X(TABLE_STATE,   'S', false) /* small rows, by their second byte: see below */ \
	/* stored blocks */ \
	X(TABLE_PIECE,   'c', false) /* block hash -> pack, offset, length, kind */ \
	X(TABLE_KNOWN,   'k', false) /* chunk id -> block hash, epoch, stored length */

/* X(name, letter): the second byte of a key in TABLE_STATE.  Each comment names the owner. */
#define SCHEMA_STATE_KEYS(X) \
	X(STATE_CLOCK,      'c') /* node: the clock and the current incarnation */ \
	X(STATE_GIT,        'g') /* node_git: repositories that are queued for repair */ \
	X(STATE_RELEASED,   'e') /* node_accept: vector of bundles accepted only here */ \
	X(STATE_EXPIRY,     'w') /* node_clock: the expiry clock */ \
	X(STATE_THIN,       'T') /* thin: since when and how far the history is thinned */ \
	X(STATE_PIN,        'p') /* node_keep: pinned files and directories */ \
	X(STATE_CONFIRMED,  'v') /* STORED(0.4.0): reserved, and not reused */ \
	X(STATE_CUSTODY,    'o') /* STORED(0.4.0): reserved, and not reused */ \
	X(STATE_DEFERRED,   'E') /* deferred: files whose eviction waits for a keeper */ \
	X(STATE_CONTACT,    'l') /* node_contact, node_heard, node_stores: per device */ \
	X(STATE_SPARED,     'L') /* spared: the last readable versions of files */ \
	X(STATE_HOLDS,      'U') /* holds: history whose replacement has not arrived */ \
	X(STATE_HELD,       'h') /* helper_cache: blocks that this helper has acknowledged */ \
	X(STATE_DAMAGED,    'd') /* node_keep: blocks that were found damaged */ \
	X(STATE_COMPLETE,   'C') /* node_complete: the kept and pinned files that were here */ \
	X(STATE_RECENT,     'r') /* node_tree: the recently changed directories at the last stop */ \
	X(STATE_REPLAYED,   'n') /* node_manifest: nodes that may lack their plaintext */ \
	X(STATE_INVITATION, 't') /* admit: invitations that this device gave out */ \
	X(STATE_FORK,       'f') /* log_fork: known forks */ \
	X(STATE_BRAKE,      'k') /* brake: incarnations that the mass-change guard holds */ \
	X(STATE_SWAPPED,    'G') /* generations: the live tables are the second set */ \
	X(STATE_BASE,       'B') /* log_base: the checkpoint that the logs begin at */ \
	X(STATE_FLOOR,      'F') /* node_floor: where the journal begins */ \
	X(STATE_BACKFILL,   'H') /* node_backfill: the history that is still to be fetched */ \
	X(STATE_PURGE,      'P') /* node_purge: requested and unfinished purges */ \
	X(STATE_ACK,        's') /* stable: the last acknowledgement of each device */
/* clang-format on */

#define SCHEMA_TABLE_ENUMERATOR(name, letter, dropped) name = (letter),
#define SCHEMA_STATE_ENUMERATOR(name, letter) name = (letter),
enum table { SCHEMA_TABLES(SCHEMA_TABLE_ENUMERATOR) };
enum state_key { SCHEMA_STATE_KEYS(SCHEMA_STATE_ENUMERATOR) };

struct schema_table {
	uint8_t letter;
	bool dropped; /* at a rebuild */
};

/* Return the table at a position of SCHEMA_TABLES, counting from 0, or NULL after the last one. */
const struct schema_table *schema_table_at(size_t position);

#endif
