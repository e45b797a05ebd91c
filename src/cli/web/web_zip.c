// SPDX-License-Identifier: MIT
/*
 * web_zip.c - a directory as a zip archive (PKWARE's APPNOTE), uncompressed and streamed
 *
 * The whole tree is listed first, which fixes the versions and the length of the archive.  A client
 * thus notices a failure even behind a proxy that speaks HTTP/1.0.  Memory grows only with the
 * number of entries.
 */
#include "cli/web/web_zip.h"
#include "base/cleanup.h"
#include "base/escape.h"
#include "base/format.h"
#include "base/hash.h"
#include "base/ids.h"
#include "base/map.h"
#include "base/room.h"
#include "cli/web/web_text.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/path_field.h"
#include <inttypes.h>
#include <stdckdint.h>
#include <sys/stat.h>
#include <zlib.h>

#define BATCH_ENTRIES 500 /* in one request for contents */
#define FILL_USEC 100000 /* after this long, a buffer is sent although it is not full */
#define DIGEST_LEN 16 /* characters for each name of a selection */
#define FLAGS 0x0808 /* names are UTF-8, and the checksum follows the contents */
#define VERSION_PLAIN 20
#define VERSION_ZIP64 45
#define MADE_ON_UNIX (0x0300 | VERSION_ZIP64)
#define NOTE_NAME "About this zip"
#define DOS_FIRST INT64_C(315619200) /* 1980-01-02 */

struct entry {
	char *text; /* "INODE VERSION PATH" */
	const char *path;
	uint64_t size, offset;
	uint32_t mode, time, crc;
	bool is_note; /* its contents are in struct zip */
};

struct zip {
	struct entry *entries;
	uint32_t count, capacity;
	struct tally {
		uint32_t count;
		json_t *first; /* its name, or NULL */
	} omitted, renamed; /* symbolic links and special files; see web_zip_name() */
	struct wr note; /* about those, for an outsider */
	struct map *public; /* the paths that an outsider may get; NULL for anybody else */
	size_t prefix_len; /* of each path; it is not in the archive */
	uint64_t step; /* see put_step() */
	uint64_t directory_offset;
	struct wr pending; /* headers */
	size_t sent; /* of those */
	uint32_t batch_end; /* the open stream ends before this entry */
	struct web_backend_reader reader; /* its offset and end are those of the current entry */
};

/* ---- the format ---- */

void web_zip_name(const char *path, struct wr *to)
{
	const struct bytes whole = bytes_text(path);

	for (struct bytes rest = whole; rest.len;) {
		const uint8_t *at = rest.at;
		char safe[ESCAPE_CHAR_MAX], code[4];

		(void)escape_next_in_name(whole, &rest, safe);
		for (; at < rest.at; at++)
			wr_raw(to, code,
			       (size_t)snprintf(code, sizeof(code),
						safe[0] == '\\' ? "%%%02X" : "%c", *at));
	}
}

/* Append little-endian numbers.  Each digit of widths is the size of one, which saturates. */
#define PUT(to, widths, ...) put_numbers(to, widths, (const uint64_t[]){__VA_ARGS__})
static void put_numbers(struct wr *to, const char *widths, const uint64_t *numbers)
{
	for (; *widths; widths++, numbers++) {
		const size_t width = (size_t)(*widths - '0');
		uint8_t bytes[8];

		bytes_put_u64(bytes, MIN(*numbers, UINT64_MAX >> (64 - 8 * width)));
		wr_raw(to, bytes, width);
	}
}

static uint32_t dos_time(time_t time)
{
	struct tm t = {0};

	(void)localtime_r(&(time_t){MAX(time, DOS_FIRST)}, &t);
	return (uint32_t)(t.tm_year - 80) << 25 |
	       (uint32_t)((t.tm_mon + 1) << 21 | t.tm_mday << 16 | t.tm_hour << 11 | t.tm_min << 5 |
			  t.tm_sec / 2);
}

static bool needs_zip64(const struct entry *e)
{
	return MAX(e->size, e->offset) >= UINT32_MAX;
}

static void put_header(struct zip *z, const struct entry *e, bool is_central)
{
	const bool is_large = needs_zip64(e);
	const uint64_t size = is_large ? UINT32_MAX : e->size;
	struct wr *to = &z->pending;
	auto_wr name = {0};
	auto_wr extra = {0};

	web_zip_name(e->path + z->prefix_len, &name);
	wr_raw(&name, "/", S_ISDIR(e->mode));
	if (is_large)
		PUT(&extra, is_central ? "22888" : "2288", 1, is_central ? 24 : 16, e->size,
		    e->size, e->offset);
	PUT(&extra, "2214", 0x5455, 5, 1, e->time); /* the time in UTC */
	PUT(to, is_central ? "42" : "4", is_central ? 0x02014b50 : 0x04034b50, MADE_ON_UNIX);
	PUT(to, "222444422", is_large ? VERSION_ZIP64 : VERSION_PLAIN, FLAGS, 0, dos_time(e->time),
	    e->crc, size, size, name.len, extra.len);
	if (is_central)
		PUT(to, "22244", 0, 0, 0, e->mode << 16, is_large ? UINT32_MAX : e->offset);
	wr_bytes(to, wr_view(&name));
	wr_bytes(to, wr_view(&extra));
	to->bad |= name.bad || extra.bad;
}

static void put_end(struct zip *z, uint64_t offset)
{
	const uint64_t size = offset - z->directory_offset;

	if (offset >= UINT32_MAX || z->count >= UINT16_MAX) {
		PUT(&z->pending, "4822448888", 0x06064b50, 44, MADE_ON_UNIX, VERSION_ZIP64, 0, 0,
		    z->count, z->count, size, z->directory_offset);
		PUT(&z->pending, "4484", 0x07064b50, 0, offset, 1);
	}
	PUT(&z->pending, "42222442", 0x06054b50, 0, 0, z->count, z->count, size,
	    z->directory_offset, 0);
}

/* Make the record at an offset.  The steps are the header and the checksum of each entry, then each
 * entry of the central directory, and then the end.  Returns the entry whose contents follow. */
static const struct entry *put_step(struct zip *z, uint64_t step, uint64_t offset)
{
	const uint64_t central = UINT64_C(2) * z->count;
	struct entry *e = z->entries + (step < central ? step / 2 : step - central);

	z->pending.len = z->sent = 0;
	if (step == central)
		z->directory_offset = offset;
	if (step == central + z->count) {
		put_end(z, offset);
	} else if (step >= central) {
		put_header(z, e, true);
	} else if (step % 2) {
		PUT(&z->pending, needs_zip64(e) ? "4488" : "4444", 0x08074b50, e->crc, e->size,
		    e->size);
	} else {
		e->offset = offset;
		e->crc = 0;
		put_header(z, e, false);
		if (!e->is_note)
			return e;
		wr_bytes(&z->pending, wr_view(&z->note));
		e->crc = (uint32_t)crc32_z(0, z->note.at, z->note.len);
	}
	return NULL;
}

/* ---- sending ---- */

static json_t *parameters_for(const char *path)
{
	return json_pack("{s:o}", "path_hex", path_field_hex(path));
}

static json_t *inode_of(const struct entry *e)
{
	return json_stringn(e->text, strcspn(e->text, " "));
}

static json_t *version_of(const struct entry *e)
{
	const char *version = e->text + strcspn(e->text, " ") + 1;

	return json_stringn(version, strcspn(version, " "));
}

/* Prepare one request for the rest of an entry's contents, and for those of the next entries. */
static void start_batch(struct zip *z, uint32_t first)
{
	const struct entry *e = &z->entries[first];
	struct web_backend_reader *r = &z->reader;
	const uint64_t offset = r->offset;
	json_t *following = json_array();

	for (z->batch_end = first + 1;
	     z->batch_end < z->count && z->batch_end - first < BATCH_ENTRIES; z->batch_end++) {
		const struct entry *next = &z->entries[z->batch_end];

		if (next->size && !next->is_note &&
		    json_array_append_new(following,
					  json_pack("[o, o, I]", inode_of(next), version_of(next),
						    (json_int_t)next->size)) < 0)
			break; /* A gap in the list would give an entry another's bytes. */
	}
	web_backend_reader_close(r);
	r->offset = offset;
	r->end = e->size;
	r->parameters = parameters_for(e->path);
	field_set(r->parameters, "inode", inode_of(e));
	field_set(r->parameters, "version", version_of(e));
	field_set(r->parameters, "then", following);
}

/* Read some contents of an entry.  Returns 0 after a failure. */
static size_t read_contents(struct zip *z, uint32_t index, char *to, size_t size)
{
	struct web_backend_reader *r = &z->reader;

	size = (size_t)MIN(size, r->end - r->offset); /* The next entry follows in the stream. */
	if (r->stream.is_open && index < z->batch_end) {
		json_auto_t *result = NULL;
		const size_t len =
			web_backend_stream_read(&r->backend, &r->stream, to, size, &result);

		r->offset += len;
		if (len)
			return len;
	}
	start_batch(z, index);
	return web_backend_reader_read(r, to, size);
}

/* Produce a part of one header, or of one entry's contents. */
static ssize_t read_piece(struct zip *z, uint64_t offset, char *to, size_t size)
{
	if (z->sent == z->pending.len && z->reader.offset < z->reader.end) {
		const uint32_t index = (uint32_t)(z->step / 2);
		const size_t len = read_contents(z, index, to, size);

		z->entries[index].crc =
			(uint32_t)crc32_z(z->entries[index].crc, (const Bytef *)to, len);
		return len ? (ssize_t)len : -2;
	}
	const struct entry *next =
		z->sent == z->pending.len ? put_step(z, z->step++, offset) : NULL;

	if (next) {
		z->reader.offset = 0;
		z->reader.end = next->size;
	}
	if (z->pending.bad)
		return -2;
	size = MIN(size, z->pending.len - z->sent);
	memcpy(to, z->pending.at + z->sent, size);
	z->sent += size;
	return (ssize_t)size;
}

static bool is_complete(const struct zip *z)
{
	return z->step > UINT64_C(3) * z->count && z->sent == z->pending.len;
}

/* Fill the buffer, because each piece would otherwise be a packet of its own. */
static ssize_t read_zip(void *zip, uint64_t offset, char *to, size_t size)
{
	const uint64_t until_usec = clock_usec() + FILL_USEC;
	size_t done = 0;

	do {
		const ssize_t len = read_piece(zip, offset + done, to + done, size - done);

		if (len < 0)
			return len;
		done += (size_t)len;
	} while (done < size && !is_complete(zip) && clock_usec() < until_usec);
	return (ssize_t)done;
}

json_t *web_zip_outcome(const struct http_source *source)
{
	const struct zip *z = source->arg;

	return json_pack("{s:b, s:O*, s:I, s:o*, s:I, s:o*}", "ended", true, "error",
			 json_object_get(z->reader.result, "error"), "omitted",
			 (json_int_t)z->omitted.count, "first_omitted", json_copy(z->omitted.first),
			 "renamed", (json_int_t)z->renamed.count, "first_renamed",
			 json_copy(z->renamed.first));
}

static void close_zip(void *zip)
{
	struct zip *z = zip;

	while (z->count)
		free(z->entries[--z->count].text);
	free(z->entries);
	map_free(z->public);
	json_decref(z->omitted.first);
	json_decref(z->renamed.first);
	wr_fini(&z->note);
	wr_fini(&z->pending);
	web_backend_reader_close(&z->reader);
	free(z);
}

/* ---- selections: a digest of each name, because the names could be too long for a link ---- */

static void digest_name(const char *name, char ret[DIGEST_LEN + 1])
{
	(void)snprintf(ret, DIGEST_LEN + 1, "%016" PRIx64, hash_xxh(bytes_text(name), 0));
}

json_t *web_zip_selection(const json_t *names)
{
	auto_wr text = {0};

	if (!json_array_size(names) || json_array_size(names) > WEB_ZIP_SELECTION_MAX)
		return NULL;
	for (size_t i = 0; i < json_array_size(names); i++) {
		auto_free char *name = web_text_from_hex(json_array_get(names, i));
		char digest[DIGEST_LEN + 1];

		if (!name)
			return NULL;
		digest_name(name, digest);
		wr_raw(&text, digest, DIGEST_LEN);
	}
	return text.bad ? NULL : json_stringn((const char *)text.at, text.len);
}

static bool is_selected(const char *selection, const json_t *listed)
{
	if (!selection[0])
		return true;
	auto_free char *raw = web_text_from_hex(json_object_get(listed, "name_hex"));
	char digest[DIGEST_LEN + 1];

	digest_name(raw ? raw : field_text(listed, "name"), digest);
	return strstr(selection, digest) != NULL;
}

/* ---- listing; these return NULL or the failure ---- */

static void count_in(struct tally *tally, const char *name)
{
	if (!tally->count++)
		tally->first = json_string_nocheck(name);
}

static bool keeps_name(const char *name)
{
	auto_wr stored = {0};

	web_zip_name(name, &stored);
	return stored.len == strlen(name); /* An encoded byte becomes longer. */
}

static json_t *add_entry(struct zip *z, const char *path, json_t *listed)
{
	struct entry *entries = room_for_one(z->entries, z->count, &z->capacity, sizeof(*entries));
	const bool is_dir = field_is(listed, "type", "dir");
	struct entry e = {
		.size = is_dir ? 0 : field_number(listed, "size"),
		.mode = is_dir ? S_IFDIR | 0755
			       : S_IFREG | (field_number(listed, "mode") & 0100 ? 0755 : 0644),
		.time = (uint32_t)MIN(field_number(listed, "modified_ms") / 1000, UINT32_MAX)};

	z->entries = entries ? entries : z->entries;
	if (!entries || asprintf(&e.text, "%s %s %s", field_text(listed, "inode"),
				 field_text(listed, "version"), path) < 0)
		return web_backend_error(EXIT_FAILED, "out of memory");
	e.path = e.text + strlen(e.text) - strlen(path);
	z->entries[z->count++] = e;
	if (!keeps_name(basename(path)))
		count_in(&z->renamed, basename(path));
	return NULL;
}

static json_t *add_child(struct zip *z, const char *dir, json_t *listed)
{
	auto_free char *raw = web_text_from_hex(json_object_get(listed, "name_hex"));
	auto_free char *path = nullptr;
	struct bytes unused;

	if (asprintf(&path, "%s/%s", dir, raw ? raw : field_text(listed, "name")) < 0) {
		path = nullptr;
		return web_backend_error(EXIT_FAILED, "out of memory");
	}
	if (z->public &&
	    !map_get(z->public, bytes_text(path + strlen(z->entries[0].path) + 1), &unused))
		return NULL;
	if (field_is(listed, "type", "file") || field_is(listed, "type", "dir"))
		return add_entry(z, path, listed);
	count_in(&z->omitted, field_text(listed, "name"));
	return NULL;
}

/* Ask the gate for the paths that the link gives. */
static json_t *load_public(struct zip *z)
{
	const struct web_backend *backend = &z->reader.backend;
	struct web_backend_stream stream = {};
	json_auto_t *result =
		web_backend_stream_open(backend, &stream, "link_contents", json_object());
	auto_wr paths = {};
	char part[4096];

	for (size_t len = stream.is_open; len;) {
		len = web_backend_stream_read(backend, &stream, part, sizeof(part), &result);
		wr_raw(&paths, part, len);
	}
	web_backend_stream_close(&stream);
	if (json_object_get(result, "error"))
		return json_incref(result);
	z->public = map_new();
	bool has_failed = !result || !z->public || paths.bad;

	for (size_t at = 0; !has_failed && at < paths.len;) {
		const struct bytes path = {paths.at + at,
					   strnlen((const char *)paths.at + at, paths.len - at)};

		has_failed = map_put(z->public, path, bytes_text("")) != ERR_OK;
		at += path.len + 1;
	}
	return has_failed ? web_backend_error(EXIT_FAILED, "out of memory") : NULL;
}

static json_t *add_directory(struct zip *z, const char *dir, const char *selection)
{
	json_auto_t *page = NULL;
	json_t *listed = NULL, *failure = NULL;

	do {
		json_t *request = parameters_for(dir);

		(void)json_object_update_new(request,
					     json_pack("{s:b, s:O*, s:O*}", "brief", true, "after",
						       json_object_get(listed, "name"), "after_hex",
						       json_object_get(listed, "name_hex")));
		json_decref(page);
		page = web_backend_ask(&z->reader.backend, "list", request);
		const json_t *entries = json_object_get(page, "entries");

		if (!entries || (field_flag(page, "more") && !json_array_size(entries)))
			return web_backend_error((enum exits)field_number(page, "exit"), "%s",
						 entries ? "the directory is being changed"
							 : field_text(page, "error"));
		for (size_t i = 0; !failure && i < json_array_size(entries); i++) {
			listed = json_array_get(entries, i);
			if (is_selected(selection, listed))
				failure = add_child(z, dir, listed);
		}
	} while (!failure && field_flag(page, "more"));
	return failure;
}

static void add_sentence(struct wr *note, const char *start, const struct tally *tally,
			 const char *one, const char *many)
{
	if (!tally->count)
		return;
	wr_bytes(note, bytes_text(start));
	wr_bytes(note, bytes_text(format_count(tally->count, one, many).text));
	wr_bytes(note, bytes_text(", such as: "));
	web_zip_name(tally->first ? json_string_value(tally->first) : "", note);
	wr_bytes(note, bytes_text("\r\n"));
}

/* Say what is left out or renamed, in a file beside the top directory. */
static json_t *add_note(struct zip *z, const char *top)
{
	add_sentence(&z->note, "This zip leaves out ", &z->omitted, "symbolic link or special file",
		     "symbolic links or special files");
	add_sentence(&z->note, "This zip encodes unusual characters in ", &z->renamed, "name",
		     "names");
	if (!z->note.len && !z->note.bad)
		return NULL;
	const bool is_taken = strcmp(basename(top), NOTE_NAME ".txt") == 0;
	json_auto_t *listed = json_pack("{s:I, s:I}", "size", (json_int_t)z->note.len,
					"modified_ms", (json_int_t)time(NULL) * 1000);
	char *path;

	if (z->note.bad || !listed ||
	    asprintf(&path, "%.*s" NOTE_NAME "%s.txt", (int)z->prefix_len, top,
		     is_taken ? " (2)" : "") < 0)
		return web_backend_error(EXIT_FAILED, "out of memory");
	json_t *failure = add_entry(z, path, listed);

	free(path);
	if (!failure)
		z->entries[z->count - 1].is_note = true;
	return failure;
}

json_t *web_zip_open(const struct web_backend *backend, const char *path, const char *selection,
		     bool is_outsider, struct http_source *ret)
{
	json_auto_t *top = json_pack("{s:s, s:I}", "type", "dir", "modified_ms",
				     (json_int_t)time(NULL) * 1000);
	struct zip *z = calloc(1, sizeof(*z));
	uint64_t size = 0;

	if (!z)
		return web_backend_error(EXIT_FAILED, "out of memory");
	z->reader.backend = *backend;
	z->prefix_len = (size_t)(basename(path) - path);
	json_t *failure = path[z->prefix_len]
				  ? add_entry(z, path, top)
				  : web_backend_error(EXIT_NO_SUCH, "the path ends in a slash");

	if (!failure && is_outsider)
		failure = load_public(z);
	if (!failure)
		failure = add_directory(z, path, selection);
	if (!failure && selection[0] &&
	    z->count - 1 + z->omitted.count != strlen(selection) / DIGEST_LEN)
		failure = web_backend_error(EXIT_NO_SUCH, "a selected entry is gone");
	for (uint32_t i = 1; !failure && i < z->count; i++)
		if (S_ISDIR(z->entries[i].mode))
			failure = add_directory(z, z->entries[i].path, "");
	if (!failure && is_outsider)
		failure = add_note(z, path);
	for (uint64_t step = 0; !failure && step <= UINT64_C(3) * z->count; step++) {
		const struct entry *e = put_step(z, step, size);

		if (ckd_add(&size, size, z->pending.len + (e ? e->size : 0)))
			failure = web_backend_error(EXIT_FAILED, "the directory is too large");
	}
	z->pending.len = 0;
	if (failure)
		close_zip(z);
	else
		*ret = (struct http_source){z, size, read_zip, close_zip};
	return failure;
}
