/* SPDX-License-Identifier: MIT */
/*
 * checkpoint_format.h - heads and parts of checkpoints, and the members' reports about them
 *
 * peerfs-checkpoint(5) has the layouts.  Decoded bytes are borrowed from the input.
 */
#ifndef CHECKPOINT_FORMAT_H
#define CHECKPOINT_FORMAT_H

#include "codec/bundle.h"

#define CHECKPOINT_PARTS_MAX 65536
#define CHECKPOINT_PART_MAX (5u << 20) /* encoded */
#define CHECKPOINT_PART_HEAD 13
#define CHECKPOINT_NUMBER_MAX (UINT64_C(1) << 62)

/* Checkpoints are ordered by number, and then by hash.  Number 0 names none. */
struct checkpoint_id {
	uint64_t number;
	struct hash hash; /* of the whole head */
};
int checkpoint_format_compare(const struct checkpoint_id *a, const struct checkpoint_id *b);
void checkpoint_format_put_id(struct wr *w, const struct checkpoint_id *id);
struct checkpoint_id checkpoint_format_get_id(struct rd *r);

struct checkpoint_head {
	struct folder_id folder;
	struct device_id author;
	uint64_t number;
	uint64_t label; /* random; each part repeats it */
	struct checkpoint_id parent;
	uint64_t purged; /* the number of the last checkpoint with a purge, up to this one; or 0 */
	struct hash roster; /* a roster record by which the author is an admin */
	int64_t wall_ms;
	uint64_t latest; /* the greatest timestamp of its records */
	uint64_t inodes, bytes; /* in the tree; in all parts */
	const struct vector *cut; /* the bundles that it replaces; bound to the ended logs */
	const struct vector *seen; /* within cut; the other bundles normally have seen these */
	struct bytes tags; /* BUNDLE_TAG bytes for each entry of cut */
	struct bytes hashes; /* HASH_LEN bytes for each part */
};
void checkpoint_format_put_head(struct wr *w, const struct checkpoint_head *h,
				const struct sign_pair *author);
/* The signature is not checked.  Returns ERR_MALFORMED, ERR_VERSION or ERR_NOMEM. */
enum err checkpoint_format_get_head(struct bytes from, struct checkpoint_head *ret) MUST_USE;
void checkpoint_format_head_fini(struct checkpoint_head *h); /* frees the decoded vectors */

/* The parts of a checkpoint are in this order.  Only the first kind is not encrypted. */
enum checkpoint_part_kind {
	PART_LOGS = 1, /* where each log stands */
	PART_DOTS, /* which bundle carried which records */
	PART_PURGE, /* what to erase from the history */
	PART_TREE /* a page of the snapshot */
};
struct checkpoint_part {
	uint64_t label;
	uint32_t index;
	enum checkpoint_part_kind kind;
	struct bytes body;
};
void checkpoint_format_put_part(struct wr *w, const struct checkpoint_part *p);
enum err checkpoint_format_get_part(struct bytes from, struct checkpoint_part *ret) MUST_USE;

enum checkpoint_verdict {
	VERDICT_NONE, /* there is no candidate */
	VERDICT_PROPOSED, /* the device has made it */
	VERDICT_APPROVED,
	VERDICT_MISMATCH
};
/* A history has nothing that ended before start_ms, or longer ago than keep_ms. */
struct history_range {
	int64_t start_ms;
	int64_t keep_ms; /* 0: no limit */
};
/* What a member says about itself.  Only the report with the highest serial counts. */
struct checkpoint_report {
	struct folder_id folder;
	struct device_id device;
	uint64_t serial;
	uint32_t roster_records;
	struct hash roster; /* its digest */
	struct checkpoint_id base; /* the checkpoint that the device's tree rests on */
	struct checkpoint_id candidate; /* the last that it has made or checked */
	struct checkpoint_id earlier; /* the last that it approved before the candidate */
	enum checkpoint_verdict verdict;
	uint64_t floor; /* it has no bundles below the checkpoint with this number */
	uint64_t erased; /* it has completed the purges up to this checkpoint */
	struct history_range history;
	struct history_range stored; /* the history that its last purge left in its files */
	bool hurry; /* a user waits for the members' acknowledgements */
};
void checkpoint_format_put_report(struct wr *w, const struct checkpoint_report *r,
				  const struct sign_pair *device);
/* The signature is not checked.  Returns ERR_MALFORMED or ERR_VERSION. */
enum err checkpoint_format_get_report(struct bytes from, struct checkpoint_report *ret) MUST_USE;

/* Check the signature of a head or a report that has been decoded. */
bool checkpoint_format_is_signed(struct bytes whole, const struct device_id *by);

/* The body of WIRE_CHECKPOINT. */
enum checkpoint_message_kind {
	CHECKPOINT_INDEX = 1, /* bytes: the sender's reports, CHECKPOINT_INDEX_ENTRY bytes each */
	CHECKPOINT_REPORTS, /* bytes: whole reports, CHECKPOINT_REPORT_BYTES each */
	CHECKPOINT_ASK, /* id, first, count; count 0 asks for the head */
	CHECKPOINT_HEAD, /* bytes */
	CHECKPOINT_PART, /* bytes */
	CHECKPOINT_LACK, /* id */
	CHECKPOINT_DELAY /* id: the sender waits before it approves this purge */
};
#define CHECKPOINT_INDEX_ENTRY 16 /* the start of a device id, and a serial */
#define CHECKPOINT_REPORT_BYTES 347
#define CHECKPOINT_ASK_MAX 8 /* parts */
struct checkpoint_message {
	enum checkpoint_message_kind kind;
	struct bytes bytes;
	struct checkpoint_id id;
	uint32_t first, count;
};
void checkpoint_format_put_message(struct wr *w, const struct checkpoint_message *m);
/* Returns ERR_MALFORMED, or ERR_VERSION for a kind that is to be skipped. */
enum err checkpoint_format_get_message(struct bytes from, struct checkpoint_message *ret) MUST_USE;

#endif
