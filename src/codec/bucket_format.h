/* SPDX-License-Identifier: MIT */
/*
 * bucket_format.h - the marker, the claims and the log of a bucket: peerfs-bucket(5)
 *
 * Roster records and the headers of bundles name devices in plaintext, so these objects are
 * encrypted.  The keys are derived from the folder id, which helpers and recovery keys have too.
 */
#ifndef BUCKET_FORMAT_H
#define BUCKET_FORMAT_H

#include "codec/seal.h"

#define BUCKET_FORMAT_VERSION 1
#define BUCKET_FORMAT_HEAD 8 /* magic and version, at the start of every object */

/* Decoders return ERR_MALFORMED, ERR_VERSION for a newer format, and ERR_FORGED for an object that
 * is damaged or belongs to another folder. */

/* ---- the marker, which says whose prefix it is ---- */

#define BUCKET_FORMAT_MARKER_LEN (BUCKET_FORMAT_HEAD + HASH_LEN)

void bucket_format_marker(const struct folder_id *folder, uint8_t ret[BUCKET_FORMAT_MARKER_LEN]);
enum err bucket_format_check_marker(const struct folder_id *folder, struct bytes object) MUST_USE;

/* ---- claims ---- */

struct bucket_owner {
	struct device_id device;
	int64_t since_ms;
};
#define BUCKET_FORMAT_OWNER_PLAIN (sizeof(struct device_id) + sizeof(int64_t))
#define BUCKET_FORMAT_OWNER_LEN                                                                    \
	(BUCKET_FORMAT_HEAD + SEAL_NONCE + BUCKET_FORMAT_OWNER_PLAIN + SEAL_TAG)

void bucket_format_encode_owner(const struct folder_id *folder, const struct bucket_owner *owner,
				uint8_t ret[BUCKET_FORMAT_OWNER_LEN]);
enum err bucket_format_decode_owner(const struct folder_id *folder, struct bytes object,
				    struct bucket_owner *ret) MUST_USE;

/* ---- the log ---- */

#define BUCKET_FORMAT_LOG_DIR "log/"
#define BUCKET_FORMAT_LOG_NAME 87 /* with the terminating zero */
#define BUCKET_FORMAT_LOG_OVERHEAD (BUCKET_FORMAT_HEAD + SEAL_TAG)
#define BUCKET_FORMAT_LOG_MAX (48u << 20) /* bytes of an object */

/* The name of an object of the log.  It determines the contents. */
struct bucket_log_id {
	uint64_t from, to; /* the range of its writer's journal that it covers; from < to */
	uint8_t digest[SEAL_NONCE];
};

void bucket_format_log_name(const struct bucket_log_id *id, char ret[BUCKET_FORMAT_LOG_NAME]);
bool bucket_format_parse_log_name(const char *name, struct bucket_log_id *ret);

/* Compute id->digest from the entries and the other fields of id. */
void bucket_format_log_digest(const struct folder_id *folder, struct bytes entries,
			      struct bucket_log_id *id);
/* Append the object with these entries to w. */
void bucket_format_seal_log(const struct folder_id *folder, const struct bucket_log_id *id,
			    struct bytes entries, struct wr *w);
/* Replace the contents of entries with those of an object.  ERR_NOMEM is possible too. */
enum err bucket_format_open_log(const struct folder_id *folder, const struct bucket_log_id *id,
				struct bytes object, struct wr *entries) MUST_USE;

enum bucket_entry_kind {
	BUCKET_ENTRY_ROSTER = 1, /* a roster record */
	BUCKET_ENTRY_BUNDLE = 2,
	BUCKET_ENTRY_DATE = 3, /* a time in ms: the later entries were stored then, or after it */
	/* The next three start with the number of the checkpoint at which the log begins. */
	BUCKET_ENTRY_PART = 4, /* a part of that checkpoint */
	BUCKET_ENTRY_HISTORY = 5, /* an encrypted page of the history */
	BUCKET_ENTRY_FLOOR = 6, /* its head; all its parts come before it */
};
struct bucket_entry {
	enum bucket_entry_kind kind;
	struct bytes body; /* borrowed; its length is valid, but it is not decoded */
	uint64_t floor; /* that number, which is not in body; 0 for the first three kinds */
};

void bucket_format_add_entry(struct wr *entries, const struct bucket_entry *entry);
/* Read the next entry.  Returns false at the end, and at an invalid entry, which sets r->bad. */
bool bucket_format_next_entry(struct rd *r, struct bucket_entry *ret);

/* The name of an empty object that states the writer's keep_versions. */
void bucket_format_retention_name(uint32_t days, char ret[BUCKET_FORMAT_LOG_NAME]);
bool bucket_format_parse_retention_name(const char *name, uint32_t *ret_days);

/* ---- the folder's ID, for each recovery key ---- */

#define BUCKET_FORMAT_KEYS_NAME BUCKET_FORMAT_LOG_DIR "keys"
#define BUCKET_FORMAT_KEYS_ENTRY (HASH_LEN + BOX_OVERHEAD)
#define BUCKET_FORMAT_KEYS_MAX (BUCKET_FORMAT_HEAD + 1024 * BUCKET_FORMAT_KEYS_ENTRY) /* bytes */

/* Append the object.  A key that is not a valid public key is left out. */
void bucket_format_encode_keys(struct wr *w, const struct folder_id *folder,
			       const struct device_id *keys, size_t count);
/* Find the folder's ID.  Returns ERR_FORGED if the object has no entry for this key. */
enum err bucket_format_open_keys(struct bytes object, const struct sign_pair *key,
				 struct folder_id *ret) MUST_USE;

#endif
