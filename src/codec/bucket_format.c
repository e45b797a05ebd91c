// SPDX-License-Identifier: MIT
/*
 * bucket_format.c - the marker, the claims and the log of a bucket: see bucket_format.h
 *
 * Each nonce is a keyed hash of the plaintext.  Equal contents therefore give equal objects, and a
 * repeated write changes nothing.
 */
#include "codec/bucket_format.h"
#include "codec/checkpoint_format.h"
#include "codec/member.h"

#define MAGIC_LEN 4
#define MARKER_MAGIC "PFSM"
#define OWNER_MAGIC "PFSW"
#define LOG_MAGIC "PFSO"
#define KEYS_MAGIC "PFSY"
#define RETENTION_PREFIX BUCKET_FORMAT_LOG_DIR "retention-"

static struct hash derive(const struct folder_id *folder, const char *purpose)
{
	struct hash key;

	hash_keyed(folder->b, bytes_text(purpose), &key);
	return key;
}

static void put_head(uint8_t to[BUCKET_FORMAT_HEAD], const char *magic)
{
	memcpy(to, magic, MAGIC_LEN);
	bytes_put_u32(to + MAGIC_LEN, BUCKET_FORMAT_VERSION);
}

static enum err check_head(struct rd *r, const char *magic)
{
	const uint8_t *found = rd_span(r, MAGIC_LEN);
	const uint32_t version = rd_u32(r);

	if (r->bad || memcmp(found, magic, MAGIC_LEN) != 0 || version == 0)
		return fail(ERR_MALFORMED);
	return version == BUCKET_FORMAT_VERSION ? ERR_OK : fail(ERR_VERSION);
}

/* ---- the marker ---- */

void bucket_format_marker(const struct folder_id *folder, uint8_t ret[BUCKET_FORMAT_MARKER_LEN])
{
	const struct hash tag = derive(folder, "peerfs bucket marker");

	put_head(ret, MARKER_MAGIC);
	memcpy(ret + BUCKET_FORMAT_HEAD, tag.b, HASH_LEN);
}

enum err bucket_format_check_marker(const struct folder_id *folder, struct bytes object)
{
	uint8_t expected[BUCKET_FORMAT_MARKER_LEN];
	struct rd r = rd_of(object);
	const enum err e = check_head(&r, MARKER_MAGIC);

	if (e)
		return e;
	if (object.len != sizeof(expected))
		return fail(ERR_MALFORMED);
	bucket_format_marker(folder, expected);
	return bytes_equal(object, BYTES_OF(expected)) ? ERR_OK : fail(ERR_FORGED);
}

/* ---- claims ---- */

void bucket_format_encode_owner(const struct folder_id *folder, const struct bucket_owner *owner,
				uint8_t ret[BUCKET_FORMAT_OWNER_LEN])
{
	const struct hash key = derive(folder, "peerfs bucket owner");
	const struct hash nonce_key = derive(folder, "peerfs bucket owner nonce");
	uint8_t plain[BUCKET_FORMAT_OWNER_PLAIN];
	struct hash nonce;

	memcpy(plain, owner->device.b, sizeof(owner->device.b));
	bytes_put_u64(plain + sizeof(owner->device.b), (uint64_t)owner->since_ms);
	hash_keyed(nonce_key.b, BYTES_OF(plain), &nonce);
	put_head(ret, OWNER_MAGIC);
	memcpy(ret + BUCKET_FORMAT_HEAD, nonce.b, SEAL_NONCE);
	seal_plain(key.b, nonce.b, BYTES_OF(plain), ret + BUCKET_FORMAT_HEAD + SEAL_NONCE);
}

enum err bucket_format_decode_owner(const struct folder_id *folder, struct bytes object,
				    struct bucket_owner *ret)
{
	const struct hash key = derive(folder, "peerfs bucket owner");
	uint8_t plain[BUCKET_FORMAT_OWNER_PLAIN];
	struct rd r = rd_of(object);
	const enum err e = check_head(&r, OWNER_MAGIC);
	const uint8_t *nonce = rd_span(&r, SEAL_NONCE);
	const struct bytes sealed = rd_bytes(&r, sizeof(plain) + SEAL_TAG);

	if (e)
		return e;
	if (!rd_done(&r))
		return fail(ERR_MALFORMED);
	if (!seal_plain_open(key.b, nonce, sealed, plain))
		return fail(ERR_FORGED);
	memcpy(ret->device.b, plain, sizeof(ret->device.b));
	ret->since_ms = (int64_t)bytes_get_u64(plain + sizeof(ret->device.b));
	return ERR_OK;
}

/* ---- the folder's ID, for each recovery key ---- */

static_assert((BUCKET_FORMAT_KEYS_MAX - BUCKET_FORMAT_HEAD) / BUCKET_FORMAT_KEYS_ENTRY >=
		      MEMBERS_MAX,
	      "every member fits");

void bucket_format_encode_keys(struct wr *w, const struct folder_id *folder,
			       const struct device_id *keys, size_t count)
{
	const struct hash seed_key = derive(folder, "peerfs bucket keys");
	uint8_t head[BUCKET_FORMAT_HEAD];
	struct hash seed;

	put_head(head, KEYS_MAGIC);
	wr_raw(w, head, sizeof(head));
	for (size_t k = 0; k < MIN(count, (size_t)MEMBERS_MAX); k++) {
		hash_keyed(seed_key.b, BYTES_OF(keys[k].b), &seed);
		(void)!seal_box(w, &keys[k], BYTES_OF(folder->b), seed.b);
	}
}

enum err bucket_format_open_keys(struct bytes object, const struct sign_pair *key,
				 struct folder_id *ret)
{
	struct rd r = rd_of(object);
	const enum err e = check_head(&r, KEYS_MAGIC);
	struct folder_id folder;

	if (e)
		return e;
	if (object.len > BUCKET_FORMAT_KEYS_MAX || rd_left(&r) % BUCKET_FORMAT_KEYS_ENTRY != 0)
		return fail(ERR_MALFORMED);
	while (rd_left(&r)) {
		if (seal_box_open(key, rd_bytes(&r, BUCKET_FORMAT_KEYS_ENTRY), folder.b))
			continue;
		*ret = folder;
		return ERR_OK;
	}
	return fail(ERR_FORGED);
}

/* ---- names ---- */

/* Append the hexadecimal digits and one more character.  Returns the position after them. */
static char *put_field(char *to, struct bytes field, char end)
{
	ids_hex(field, to);
	to[2 * field.len] = end;
	return to + 2 * field.len + 1;
}

/* Read lower-case hexadecimal digits that are followed by the character end. */
static bool get_field(const char **text, uint8_t *ret, size_t len, char end)
{
	char digits[2 * SEAL_NONCE + 1] = "";

	assert(len <= SEAL_NONCE);
	if (strspn(*text, "0123456789abcdef") != 2 * len || (*text)[2 * len] != end)
		return false;
	memcpy(digits, *text, 2 * len);
	*text += 2 * len + 1;
	return ids_unhex(digits, ret, len);
}

static char *put_prefix(char *to, const char *prefix)
{
	const size_t len = strlen(prefix);

	memcpy(to, prefix, len + 1);
	return to + len;
}

static bool skip_prefix(const char **text, const char *prefix)
{
	if (!bytes_prefix(bytes_text(*text), bytes_text(prefix)))
		return false;
	*text += strlen(prefix);
	return true;
}

void bucket_format_log_name(const struct bucket_log_id *id, char ret[BUCKET_FORMAT_LOG_NAME])
{
	uint8_t from[sizeof(uint64_t)], to[sizeof(uint64_t)];
	char *at = put_prefix(ret, BUCKET_FORMAT_LOG_DIR);

	bytes_put_be64(from, id->from);
	bytes_put_be64(to, id->to);
	at = put_field(at, BYTES_OF(from), '-');
	at = put_field(at, BYTES_OF(to), '-');
	at = put_field(at, BYTES_OF(id->digest), '\0');
	assert(at == ret + BUCKET_FORMAT_LOG_NAME);
}

bool bucket_format_parse_log_name(const char *name, struct bucket_log_id *ret)
{
	uint8_t from[sizeof(uint64_t)], to[sizeof(uint64_t)];
	struct bucket_log_id id;

	if (!skip_prefix(&name, BUCKET_FORMAT_LOG_DIR) ||
	    !get_field(&name, from, sizeof(from), '-') || !get_field(&name, to, sizeof(to), '-') ||
	    !get_field(&name, id.digest, sizeof(id.digest), '\0'))
		return false;
	id.from = bytes_get_be64(from);
	id.to = bytes_get_be64(to);
	if (id.from >= id.to)
		return false;
	*ret = id;
	return true;
}

void bucket_format_retention_name(uint32_t days, char ret[BUCKET_FORMAT_LOG_NAME])
{
	uint8_t number[sizeof(days)];

	bytes_put_u32(number, __builtin_bswap32(days));
	(void)put_field(put_prefix(ret, RETENTION_PREFIX), BYTES_OF(number), '\0');
}

bool bucket_format_parse_retention_name(const char *name, uint32_t *ret_days)
{
	uint8_t number[sizeof(*ret_days)];

	if (!skip_prefix(&name, RETENTION_PREFIX) ||
	    !get_field(&name, number, sizeof(number), '\0'))
		return false;
	*ret_days = __builtin_bswap32(bytes_get_u32(number));
	return true;
}

/* ---- the log ---- */

static bool has_floor(uint8_t kind)
{
	return kind >= BUCKET_ENTRY_PART;
}

void bucket_format_add_entry(struct wr *entries, const struct bucket_entry *entry)
{
	const size_t prefix = has_floor((uint8_t)entry->kind) ? sizeof(entry->floor) : 0;

	wr_u8(entries, (uint8_t)entry->kind);
	wr_u32(entries, (uint32_t)(prefix + entry->body.len));
	if (prefix)
		wr_u64(entries, entry->floor);
	wr_bytes(entries, entry->body);
}

static bool is_valid_entry(uint8_t kind, size_t len)
{
	switch (kind) {
	case BUCKET_ENTRY_ROSTER:
		return len > 0 && len <= MEMBER_BYTES_MAX;
	case BUCKET_ENTRY_BUNDLE:
		return len > 0 && len <= BUNDLE_BYTES_MAX;
	case BUCKET_ENTRY_DATE:
		return len == sizeof(int64_t);
	case BUCKET_ENTRY_PART:
	case BUCKET_ENTRY_HISTORY:
	case BUCKET_ENTRY_FLOOR:
		return len > 0 && len <= CHECKPOINT_PART_MAX;
	default:
		return false;
	}
}

bool bucket_format_next_entry(struct rd *r, struct bucket_entry *ret)
{
	if (!rd_left(r))
		return false;
	const uint8_t kind = rd_u8(r);
	struct rd all = rd_of(rd_bytes(r, rd_u32(r)));
	const uint64_t floor = has_floor(kind) ? rd_u64(&all) : 0;
	const struct bytes body = rd_bytes(&all, rd_left(&all));

	r->bad |= all.bad || !is_valid_entry(kind, body.len) || (has_floor(kind) && !floor);
	if (r->bad)
		return false;
	*ret = (struct bucket_entry){(enum bucket_entry_kind)kind, body, floor};
	return true;
}

void bucket_format_log_digest(const struct folder_id *folder, struct bytes entries,
			      struct bucket_log_id *id)
{
	const struct hash key = derive(folder, "peerfs bucket log name");
	uint8_t summary[2 * sizeof(uint64_t) + HASH_LEN];
	struct hash hash;

	hash_blake(entries, &hash);
	bytes_put_u64(summary, id->from);
	bytes_put_u64(summary + sizeof(uint64_t), id->to);
	memcpy(summary + 2 * sizeof(uint64_t), hash.b, HASH_LEN);
	hash_keyed(key.b, BYTES_OF(summary), &hash);
	memcpy(id->digest, hash.b, sizeof(id->digest));
}

void bucket_format_seal_log(const struct folder_id *folder, const struct bucket_log_id *id,
			    struct bytes entries, struct wr *w)
{
	const struct hash key = derive(folder, "peerfs bucket log");
	uint8_t *object = wr_span(w, BUCKET_FORMAT_LOG_OVERHEAD + entries.len);

	if (!object)
		return;
	put_head(object, LOG_MAGIC);
	seal_plain(key.b, id->digest, entries, object + BUCKET_FORMAT_HEAD);
}

static enum err check_entries(const struct folder_id *folder, const struct bucket_log_id *id,
			      struct bytes entries)
{
	struct bucket_log_id computed = *id;
	struct bucket_entry entry;
	struct rd r = rd_of(entries);

	bucket_format_log_digest(folder, entries, &computed);
	if (memcmp(computed.digest, id->digest, sizeof(id->digest)) != 0)
		return fail(ERR_FORGED);
	while (bucket_format_next_entry(&r, &entry))
		continue;
	return rd_done(&r) ? ERR_OK : fail(ERR_MALFORMED);
}

enum err bucket_format_open_log(const struct folder_id *folder, const struct bucket_log_id *id,
				struct bytes object, struct wr *entries)
{
	const struct hash key = derive(folder, "peerfs bucket log");
	struct rd r = rd_of(object);
	enum err e = check_head(&r, LOG_MAGIC);

	wr_reset(entries);
	if (e)
		return e;
	if (object.len <= BUCKET_FORMAT_LOG_OVERHEAD || object.len > BUCKET_FORMAT_LOG_MAX)
		return fail(ERR_MALFORMED);
	uint8_t *plain = wr_span(entries, object.len - BUCKET_FORMAT_LOG_OVERHEAD);

	if (!plain)
		return fail(ERR_NOMEM);
	e = seal_plain_open(key.b, id->digest, rd_bytes(&r, rd_left(&r)), plain)
		    ? check_entries(folder, id, wr_view(entries))
		    : fail(ERR_FORGED);
	if (e)
		wr_reset(entries);
	return e;
}
