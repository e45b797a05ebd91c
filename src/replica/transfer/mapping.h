/* SPDX-License-Identifier: MIT */
/*
 * mapping.h - from a range of a file version to the places of its bytes
 *
 * Manifest nodes are kept in plaintext in rows TABLE_NODE name -> plaintext; sealed pieces that are
 * here have rows TABLE_PIECE name -> pack address, kind, stored length.
 */
#ifndef MAPPING_H
#define MAPPING_H

#include "replica/step/step.h"
#include "replica/transfer/streambuf.h"

/* Where results go: pieces in order of the range, and what is missing. */
struct sink {
	struct piece *pieces;
	uint32_t count, max;
	struct missing *missing;
	uint32_t missing_count, missing_max;
	uint64_t len; /* bytes mapped; the range is done when it reaches the range's length */
	bool full; /* no room: the rest of the range is not mapped */
	bool blind; /* a node is missing, so that what it stands for is unknown, from ... */
	uint64_t seen; /* ... this many bytes into the range */
	struct streambuf *stream; /* for a read: its chunks are mapped as PIECE_INLINE; or NULL */
};
void sink_zero(struct sink *k, uint64_t len);
void sink_data(struct sink *k, uint64_t addr, uint64_t len);
void sink_missing(struct sink *k, const struct missing *m);

/* The leaf entry (chunk or hole) over byte off of a manifest, and where it starts.  ERR_AGAIN: a
 * node is missing, told in *m, and *start and ret->len say what range it covers. */
enum err mapping_find(struct kv *kv, const struct manifest *m, uint64_t off, struct entry *ret,
		      uint64_t *start, struct missing *lacks) MUST_USE;
/* Find the entry over byte off among those of a depth, which is at most the manifest's.  Depth 0
 * has the chunks.  A hole may be found at any depth.  ERR_AGAIN: a node above it is missing. */
enum err mapping_at_depth(struct kv *kv, const struct manifest *m, uint64_t off, uint8_t depth,
			  struct entry *ret, uint64_t *start) MUST_USE;
/* Get the entries of a manifest's last node of a depth, or of its root if that has the depth.  ret
 * has room for MANIFEST_NODE_MAX.  ERR_NOENT: a node is missing. */
enum err mapping_last_entries(struct kv *kv, const struct manifest *m, uint8_t depth,
			      struct entry *ret, uint32_t *ret_count) MUST_USE;
/* Set *ret to the length of the prefix in which two versions have the same chunks and holes.
 * ERR_AGAIN: the node *lacks is needed to find it. */
enum err mapping_shared_prefix(struct kv *kv, const struct manifest *a, const struct manifest *b,
			       uint64_t *ret, struct missing *lacks) MUST_USE;
/* Map [off, off + len) of a manifest; beyond its size are zeros.  Stops when the sink is full. */
enum err mapping_range(struct kv *kv, const struct manifest *m, uint64_t off, uint64_t len,
		       struct sink *sink) MUST_USE;

/* Each piece below a node that lies over a range of its bytes, a node before what is below it, as
 * far as nodes are known; MAPPING_BELOW_MAX at most.  Until show fails; ERR_DAMAGED. */
#define MAPPING_BELOW_MAX 512
typedef enum err mapping_show(void *arg, const struct missing *piece);
enum err mapping_below(struct kv *kv, const struct hash *node, struct span range,
		       mapping_show *show, void *arg) MUST_USE;
/* Likewise each piece of a version from byte off on, which moves on, while looks, which counts
 * down, allows.  blind is set if a node is not known.  It is done when off is the size. */
struct mapping_walk {
	mapping_show *show;
	void *arg;
	uint64_t off;
	uint32_t looks;
	bool blind;
};
enum err mapping_walk(struct kv *kv, const struct manifest *m, struct mapping_walk *w) MUST_USE;

/* How many bytes of a version are here; holes and inline bytes count as here. */
enum err mapping_local(struct kv *kv, const struct manifest *m, uint64_t *ret) MUST_USE;

struct mapping_count { /* zeroed at first */
	uint64_t off, here, chunks;
};
/* The same without an estimate, so many chunks at a time.  ERR_AGAIN: there are more. */
enum err mapping_count(struct kv *kv, const struct manifest *m, uint32_t looks,
		       struct mapping_count *c) MUST_USE;

enum err mapping_put_piece(struct kv *kv, const struct hash *name, uint8_t kind, uint64_t addr,
			   uint32_t stored) MUST_USE;
/* ERR_NOENT: not here. */
enum err mapping_piece(struct kv *kv, const struct hash *name, uint64_t *addr, uint8_t *kind,
		       uint32_t *stored) MUST_USE;
enum err mapping_has(struct kv *kv, const struct hash *name) MUST_USE; /* likewise */
/* Do the same without the shortcut of kv_has().  Call it before the only other copy is given up. */
enum err mapping_has_row(struct kv *kv, const struct hash *name) MUST_USE;
/* Change a block's address.  ERR_NOENT: it is not here, or not at the address from. */
enum err mapping_move_piece(struct kv *kv, const struct hash *name, uint64_t from,
			    uint64_t to) MUST_USE;
/* Advance *name to the next block that is here, starting from zeros.  ERR_NOENT at the end. */
enum err mapping_next_piece(struct kv *kv, struct hash *name, uint64_t *addr, uint8_t *kind,
			    uint32_t *stored) MUST_USE;
/* Append the names of up to most pieces that are here, those behind *after, which becomes the last
 * of them; zeros: from the first on.  ERR_NOMEM, ERR_IO. */
enum err mapping_pieces(struct kv *kv, struct hash *after, uint32_t most, struct wr *to) MUST_USE;
/* Append the names of the chunk over byte *off of a version and of the nodes that begin with it, as
 * far as they are here; *off moves behind it, or behind a node that is missing.  The latter sets
 * *lacks_node, which may be NULL. */
enum err mapping_names(struct kv *kv, const struct manifest *m, uint64_t *off, struct wr *to,
		       bool *lacks_node) MUST_USE;
enum err mapping_put_node(struct kv *kv, const struct hash *name, struct bytes plain) MUST_USE;
/* Return true if the index has the plaintext of a manifest node.  Its block need not be here. */
bool mapping_has_node(struct kv *kv, const struct hash *name);
/* ERR_NOENT: it is not known, or has another plaintext. */
enum err mapping_node_is(struct kv *kv, const struct hash *name, struct bytes plain) MUST_USE;
/* Known contents: plaintext id -> entry. */
enum err mapping_put_known(struct kv *kv, const struct entry *e) MUST_USE;
enum err mapping_known(struct kv *kv, const struct hash *id, struct entry *ret) MUST_USE;

#endif
