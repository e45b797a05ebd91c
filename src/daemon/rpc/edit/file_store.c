// SPDX-License-Identifier: MIT
/*
 * file_store.c - store a file from a socket, completely or not at all
 *
 * The file has no name until it is complete (file_naming.h).
 *
 * An upload with a "checksum" can be resumed.  Its bytes go to a partial upload first, and enter
 * the replica only when all have arrived.  The checksum starts as 64 zeros.  For each MiB, it
 * becomes the SHA-256 of itself and that part's SHA-256, both in hexadecimal.  Browsers cannot hash
 * a stream.
 *
 * That writes every byte twice, so a quick sender's bytes bypass the partial upload.  They are
 * copied there only if the upload fails or falls behind.  A crash can thus make the sender repeat
 * the work of BYPASS_USEC.
 *
 * On a small disk, the partial upload gives its space back while the replica takes the bytes, so
 * resuming needs no more space than a plain upload.  If even that is missing, as in a cache that
 * has to evict, the bytes go straight to the replica.  The empty partial upload then only shows
 * that an attempt is running.
 *
 * A large file is imported (store/imports.h), so that the store writes it only once.  An import
 * delays collection and eviction, and is cancelled after a minute without progress.  So it ends as
 * soon as the upload has to wait, and the remaining bytes go through the data log.
 *
 * An upload with a "link" is an outsider's.  It leaves the space that keep_free asks for.  The link
 * has at most one partial upload, which no other sender can find.
 */
#include "base/cleanup.h"
#include "base/duration.h"
#include "base/format.h"
#include "base/hash.h"
#include "codec/sqlite.h"
#include "daemon/rpc/cancel.h"
#include "daemon/rpc/edit/file_naming.h"
#include "daemon/rpc/edit/file_patch.h"
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/tell.h"
#include "folder/hostearly.h"
#include "folder/hostspace.h"
#include "fuse/union/unionfs.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/path_field.h"
#include "replica/parts/peers/node_people.h"
#include "replica/tree/view/trash.h"
#include "store/partial_upload.h"
#include <poll.h>
#include <sodium.h>
#include <stdckdint.h>
#include <sys/socket.h>
#include <unistd.h>

#define PART_BYTES (1U << 20)
#define CHECK_MS 200 /* between two looks at whether the folder closes */
#define IMPORT_PART_USEC (5 * SECOND_USEC) /* that an import waits for one part */
/* For all of an upload that bypasses the partial one.  The history lists a file that takes more
 * than a minute as two changes. */
#define BYPASS_USEC (50 * SECOND_USEC)
#define CLOSING_COPY_BYTES (256U << 20) /* so that the daemon stops within a few seconds */
#define SHA256_HEX_SIZE (2 * crypto_hash_sha256_BYTES + 1)
#define INTERRUPTED "the upload was interrupted"

struct upload {
	struct edit edit;
	uint64_t size, file;
	struct inode_id inode;
	enum if_taken if_taken; /* what to do if the name is in use */
	char temporary[UNIONFS_UNUSED_NAME_TEXT];
	uint8_t *part;
	bool takes_ranges; /* the sender brings only those of file_patch.h */
	bool is_importing;
	struct hash digest; /* of the contents so far, if they are an outsider's */
	struct {
		int fd; /* -1 without a checksum */
		uint64_t size;
		struct hash name;
		bool is_used; /* the bytes go there first, so the upload can be resumed */
		bool shrinks; /* its bytes are given back once the replica has them */
	} partial;
	struct {
		bool is_on; /* the bytes go straight to the replica, despite partial.is_used */
		bool is_late; /* the sender has fallen behind */
		uint64_t began_usec;
		uint64_t written; /* the bytes that the replica has */
		size_t waiting; /* the bytes after those, in part */
	} bypass;
};

/* Copy a path without the repeated slashes that scripts produce.  The caller frees it. */
static char *with_single_slashes(const char *path)
{
	char *copy = calloc(1, strlen(path) + 1);

	for (char *to = copy; to && *path; path++)
		if (path[0] != '/' || path[1] != '/')
			*to++ = *path;
	return copy;
}

static enum if_taken if_taken_of(const struct asked *a)
{
	if (field_flag(a->parameters, "keep_both")) /* It overrides "replace". */
		return TAKEN_KEEP_BOTH;
	return field_flag(a->parameters, "replace") ? TAKEN_REPLACE : TAKEN_FAIL;
}

/* Check the destination. */
static enum err prepare(struct asked *a, const char *path, struct upload *u)
{
	struct host *h = a->folder->host;
	enum err e = path ? edit_begin(a, path, false, &u->edit) : fail(ERR_NOMEM);

	u->size = field_number(a->parameters, "size") + field_number(a->parameters, "offset");
	u->if_taken = if_taken_of(a);
	if (e)
		return e;
	if (u->edit.lacks_parent && !field_flag(a->parameters, "parents"))
		return edit_refuse(a, ERR_REFUSED, "there is no such directory");
	if (u->if_taken == TAKEN_KEEP_BOTH) /* An existing entry is left alone. */
		return ERR_OK;
	host_lock(h);
	e = file_naming_check_replace(&u->edit, host_node(h));
	host_unlock(h);
	return e;
}

/* Close the partial upload.  An empty or shrunken one is never kept. */
static void close_partial(struct upload *u, bool keeps)
{
	if (u->partial.fd < 0)
		return;
	if (!keeps || !u->partial.size || u->partial.shrinks)
		partial_upload_remove(u->edit.a->folder->store, &u->partial.name);
	(void)close(u->partial.fd);
	u->partial.fd = -1;
	u->partial.size = 0;
}

static enum err empty_partial(struct upload *u)
{
	u->partial.size = 0;
	return ftruncate(u->partial.fd, 0) < 0 ? fail(fdio_errno(errno)) : ERR_OK;
}

/* Open the partial upload, if the request has a checksum. */
static enum err open_partial(struct upload *u)
{
	struct asked *a = u->edit.a;
	const char *checksum = method_text(a, "checksum"), *link = method_text(a, "link");
	struct hash *name = &u->partial.name, group;
	const struct bytes prefix = {group.b, sizeof(group.b) / 2};

	if (!checksum)
		return ERR_OK;
	if (!ids_unhex(checksum, name->b, sizeof(name->b)))
		return edit_refuse(a, ERR_INVAL, "the checksum is invalid");
	if (link) {
		hash_blake(bytes_text(link), &group);
		memcpy(name->b, prefix.at, prefix.len);
	}
	const enum err e =
		partial_upload_open(a->folder->store, name, &u->partial.fd, &u->partial.size);

	if (e == ERR_BUSY)
		return edit_refuse(a, ERR_AGAIN, "an earlier attempt has not ended yet");
	if (e)
		return e;
	if (link)
		partial_upload_remove_group(a->folder->store, prefix);
	return u->partial.size > u->size ? empty_partial(u) : ERR_OK;
}

static struct hostspace_upload demand_of(const struct upload *u)
{
	return (struct hostspace_upload){.size = u->size,
					 .has_partial = u->partial.fd >= 0,
					 .partial_bytes = u->partial.size,
					 .keeps_free = method_text(u->edit.a, "link") != nullptr};
}

static enum err check_room(const struct upload *u, struct hostspace_upload demand)
{
	const enum err e = hostspace_admit_upload(u->edit.host, &demand);

	if (e == ERR_AGAIN)
		return edit_refuse(u->edit.a, e, "another upload is using the free space");
	return e;
}

static bool has_room_to_resume(const struct upload *u)
{
	const struct hostspace_upload demand = demand_of(u);
	/* Otherwise the bytes can be in the partial upload, in the data log and in packs at once.
	 */
	const bool can_shrink = partial_upload_punch(u->partial.fd, u->partial.size, 1);
	uint64_t most;

	if (ckd_mul(&most, u->size, can_shrink ? 1 : 3))
		return false;
	return hostspace_make_spare(u->edit.host, &demand, most - u->partial.size);
}

/* Check the free space, and decide whether the upload can be resumed. */
static enum err find_room(struct upload *u)
{
	enum err e = open_partial(u);

	e = e ? e : check_room(u, demand_of(u));
	if (e || u->partial.fd < 0)
		return e;
	u->partial.is_used = has_room_to_resume(u);
	return u->partial.is_used ? ERR_OK : empty_partial(u);
}

/* End a request.  If it has failed for lack of space, say how much is needed. */
static enum exits end_upload(struct asked *a, const struct upload *u, enum err e)
{
	if (e != ERR_NOSPC || !u->size || a->say.text[0])
		return edit_end(a, e);
	const struct hostspace_upload demand = demand_of(u);
	const uint64_t room = hostspace_upload_room(u->edit.host, &demand);

	if (room < u->size)
		return folders_failed(
			&a->say, EXIT_NO_SPACE,
			"the disk has too little free space: the file needs %s, so %s more must be "
			"freed",
			format_bytes(u->size).text, format_bytes(u->size - room).text);
	return folders_failed(&a->say, EXIT_NO_SPACE,
			      "the disk has too little free space: the file needs %s",
			      format_bytes(u->size).text);
}

/* Reply with the "room" that uploads have, up to "size". */
static enum exits on_upload_room(struct asked *a)
{
	const struct hostspace_upload demand = {.size = field_number(a->parameters, "size"),
						.keeps_free = method_text(a, "link") != nullptr};

	a->result = json_object();
	field_set_number(a->result, "room", hostspace_upload_room(a->folder->host, &demand));
	return EXIT_DONE;
}

static enum exits on_upload_check(struct asked *a)
{
	auto_free char *path = with_single_slashes(a->rest);
	struct upload u = {.partial.fd = -1};
	/* It does not know auto_free.  NOLINTNEXTLINE(clang-analyzer-unix.Malloc) */
	enum err e = prepare(a, path, &u);

	e = e ? e : find_room(&u);
	a->result = json_pack("{s:b}", "exists", u.edit.exists);
	if (u.partial.size)
		field_set_number(a->result, "offset", u.partial.size);
	if (u.partial.fd >= 0 && !u.partial.is_used)
		field_set_flag(a->result, "cannot_resume", true);
	close_partial(&u, true);
	if (u.edit.exists) {
		field_set(a->result, "stamp", file_naming_stamp(&u.edit));
		field_set_number(a->result, "size", u.edit.st.size);
		field_set_signed(a->result, "modified_ms", u.edit.st.mtime_ns / 1000000);
	}
	return end_upload(a, &u, e);
}

static enum err admit(const struct asked *a, bool takes_ranges)
{
	return send(a->fd, &(uint8_t){takes_ranges}, 1, MSG_DONTWAIT) == 1 ? ERR_OK
									   : fail(ERR_CLOSED);
}

/* Wait for some bytes, and return their number, or 0 after an interruption. */
static size_t receive_some(const struct asked *a, uint8_t *to, size_t size)
{
	while (!cancel_is_due(a->d, a->folder)) {
		if (poll(&(struct pollfd){.fd = a->fd, .events = POLLIN}, 1, CHECK_MS) <= 0)
			continue;
		const ssize_t len = recv(a->fd, to, size, MSG_DONTWAIT);

		return len < 0 ? 0 : (size_t)len;
	}
	return 0;
}

static bool is_worth_importing(const struct upload *u)
{
	const struct hostspace_upload demand = demand_of(u);

	if (u->size <= PART_BYTES) /* Small files share their flushes. */
		return false;
	if (sqlite_kind_of(bytes_text(basename(u->edit.path)), nullptr))
		return false;
	/* Helpers and buckets get the blocks at once, and an outsider need never finish. */
	if (!u->partial.is_used && method_text(u->edit.a, "link"))
		return false;
	return hostspace_spare_bytes(u->edit.host, &demand) / 2 >= u->size; /* without evictions */
}

/* Return true if a helper or a bucket gets each block as soon as it is stored. */
static bool passes_on_blocks(struct host *h)
{
	bool has_helper = false;

	host_lock(h);
	const struct roster *roster = node_people_roster(host_node(h));

	for (uint32_t i = 0; i < roster_count(roster); i++)
		has_helper |= roster_at(roster, i)->role == ROLE_HELPER;
	host_unlock(h);
	return has_helper || hostearly_has_bucket(h);
}

static bool may_bypass_partial(const struct upload *u)
{
	const struct hostspace_upload demand = demand_of(u);

	assert(u->partial.is_used);
	if (u->partial.size) /* It resumes. */
		return false;
	if (!is_worth_importing(u))
		return false;
	if (method_text(u->edit.a, "link") && passes_on_blocks(u->edit.host))
		return false;
	/* The blocks of a failed attempt stay until the next collection. */
	return hostspace_spare_bytes(u->edit.host, &demand) / 3 >= u->size;
}

static bool reads_partial(const struct upload *u)
{
	return u->partial.is_used && !u->bypass.is_on;
}

/* An import reuses the chunks that other devices have stored for the file that was opened last. */
static bool begin_import(const struct upload *u)
{
	struct event open = {.kind = EV_OPEN, .open.inode = u->edit.entry.id};
	struct host *h = u->edit.host;

	if (u->edit.exists && u->edit.entry.type == TYPE_FILE && !host_step(h, &open))
		(void)!host_release(h, open.open.file, false);
	return host_import(h, u->file, u->size) == ERR_OK;
}

/* A cancelled import has lost its bytes, but another attempt can succeed. */
static enum err import_error(const struct upload *u, enum err e)
{
	return e == ERR_STALE ? edit_refuse(u->edit.a, ERR_AGAIN, INTERRUPTED) : e;
}

static enum err finish_import(struct upload *u)
{
	if (!u->is_importing)
		return ERR_OK;
	u->is_importing = false;
	return import_error(u, host_finish_import(u->edit.host, u->file));
}

/* Return the time by which a part must have arrived. */
static uint64_t deadline_of(const struct upload *u, struct span part)
{
	const uint64_t now = clock_usec();

	if (!u->bypass.is_on)
		return now + IMPORT_PART_USEC;
	const double share = (double)(part.off + part.len) / (double)u->size;

	return MIN(now, u->bypass.began_usec + (uint64_t)(share * BYPASS_USEC)) + IMPORT_PART_USEC;
}

/* Wait for some bytes.  If they are late, end the bypass or the import. */
static enum err await_sender(struct upload *u, uint64_t until_usec)
{
	const struct asked *a = u->edit.a;

	while ((u->is_importing || u->bypass.is_on) && !cancel_is_due(a->d, a->folder)) {
		if (clock_usec() >= until_usec) {
			u->bypass.is_late = u->bypass.is_on;
			return u->bypass.is_late ? ERR_AGAIN : finish_import(u);
		}
		if (poll(&(struct pollfd){.fd = a->fd, .events = POLLIN}, 1, CHECK_MS) > 0)
			break;
	}
	return ERR_OK;
}

static enum err receive_part(struct upload *u, struct span part)
{
	const uint64_t until_usec = deadline_of(u, part);
	struct asked *a = u->edit.a;

	for (size_t done = 0; done < part.len; u->bypass.waiting = done) {
		const enum err e = await_sender(u, until_usec);

		if (e)
			return e;
		const size_t len = receive_some(a, u->part + done, part.len - done);

		if (!len)
			return edit_refuse(a, ERR_AGAIN, INTERRUPTED);
		done += len;
	}
	return ERR_OK;
}

/* Check the free space again, because other uploads and programs use it too. */
static enum err check_room_for_part(const struct upload *u)
{
	const struct hostspace_upload demand = demand_of(u);
	const enum err e = check_room(u, demand);

	if (e)
		return e;
	if (!hostspace_make_spare(u->edit.host, &demand,
				  MIN(u->size - u->partial.size, PART_BYTES)))
		return edit_refuse(u->edit.a, ERR_AGAIN, INTERRUPTED); /* It cannot resume then. */
	return ERR_OK;
}

static enum err append_to_partial(struct upload *u, uint8_t *bytes, size_t len)
{
	const enum err e =
		fdio_write(u->partial.fd, &(struct iovec){bytes, len}, 1, u->partial.size);

	if (e)
		close_partial(u, false);
	else
		u->partial.size += len;
	return e;
}

/* Copy the next bytes from the replica to the partial upload.  Returns false if that fails. */
static bool copy_to_partial(struct upload *u, uint8_t *buffer)
{
	const struct hostspace_upload demand = demand_of(u);
	const struct asked *a = u->edit.a;
	uint32_t len = 0;

	if (u->partial.size >= CLOSING_COPY_BYTES && cancel_is_due(a->d, a->folder))
		return false;
	if (!hostspace_make_spare(u->edit.host, &demand, PART_BYTES))
		return false;
	if (host_read(u->edit.host, u->file, u->partial.size, PART_BYTES / 2, 0, true, buffer,
		      &len))
		return false;
	return len > 0 && append_to_partial(u, buffer, len) == ERR_OK;
}

/* Give the partial upload the bytes that have bypassed it.  After an error, it has their start. */
static void keep_bypassed(struct upload *u)
{
	auto_free uint8_t *buffer = malloc(PART_BYTES / 2);
	bool is_intact = buffer != nullptr;

	assert(u->partial.fd >= 0 && u->partial.size == 0);
	if (u->is_importing) /* After an error, the file is empty. */
		(void)!host_finish_import(u->edit.host, u->file);
	u->is_importing = false;
	while (is_intact && u->partial.size < u->bypass.written)
		is_intact = copy_to_partial(u, buffer);
	if (is_intact && u->partial.size == u->bypass.written && u->bypass.waiting)
		(void)append_to_partial(u, u->part, u->bypass.waiting);
} /* NOLINT(clang-analyzer-unix.Malloc): it does not know auto_free */

static enum err complete_partial(struct upload *u)
{
	for (uint64_t checked = u->partial.size; u->partial.size < u->size;) {
		if (u->partial.size - checked >= PART_BYTES) {
			const enum err e = check_room_for_part(u);

			if (e)
				return e;
			checked = u->partial.size;
		}
		const size_t len = receive_some(u->edit.a, u->part,
						(size_t)MIN(u->size - u->partial.size, PART_BYTES));

		if (!len)
			return edit_refuse(u->edit.a, ERR_AGAIN, INTERRUPTED);
		const enum err e = append_to_partial(u, u->part, len);

		if (e)
			return e;
	}
	return ERR_OK;
}

static void hash_to_hex(struct bytes data, char ret[SHA256_HEX_SIZE])
{
	uint8_t hash[crypto_hash_sha256_BYTES];

	(void)crypto_hash_sha256(hash, data.at, data.len);
	ids_hex(BYTES_OF(hash), ret);
}

static void add_to_checksum(struct bytes part, char checksum[SHA256_HEX_SIZE])
{
	char both[2 * SHA256_HEX_SIZE - 1];

	memcpy(both, checksum, SHA256_HEX_SIZE - 1);
	hash_to_hex(part, both + SHA256_HEX_SIZE - 1);
	hash_to_hex(bytes_text(both), checksum);
}

/* Read a part of the completed partial upload into u->part. */
static enum err read_partial(const struct upload *u, struct span range)
{
	struct asked *a = u->edit.a;

	if (cancel_is_due(a->d, a->folder))
		return edit_refuse(a, ERR_AGAIN, INTERRUPTED);
	if (pread(u->partial.fd, u->part, range.len, (off_t)range.off) != (ssize_t)range.len)
		return fail(ERR_IO);
	return ERR_OK;
}

/* Let the partial upload shrink, unless the data log and the packs have room beside it. */
static enum err choose_shrinking(struct upload *u)
{
	const struct hostspace_upload demand = demand_of(u);

	u->partial.shrinks = hostspace_spare_bytes(u->edit.host, &demand) / 2 < u->size;
	/* After a crash, open_partial() discards a file that is longer than its upload. */
	if (u->partial.shrinks && ftruncate(u->partial.fd, (off_t)u->size + 1) < 0)
		return fail(fdio_errno(errno));
	return ERR_OK;
}

static enum err verify_partial(const struct upload *u, const char *checksum)
{
	if (strcasecmp(checksum, method_text(u->edit.a, "checksum")) == 0)
		return ERR_OK;
	return edit_refuse(
		u->edit.a, ERR_STALE,
		"the file has changed or was damaged during the upload. Upload it again.");
}

static bool is_interrupted(const struct asked *a)
{
	return cancel_is_due(a->d, a->folder) || poll(&(struct pollfd){.fd = a->fd}, 1, 0) > 0;
}

static enum err await_room(struct upload *u, struct span range)
{
	struct host *h = u->edit.host;
	struct hostspace_wait wait;

	if (!hostspace_wait_begin(h, u->inode, range, &wait))
		return ERR_OK;
	const enum err e = finish_import(u); /* An eviction would wait for it. */

	for (bool is_over = false; !e && !is_over && !is_interrupted(u->edit.a);)
		is_over = host_wait(h, HOSTSPACE_WAIT_LIMITS, hostspace_wait_is_over, &wait);
	hostspace_wait_end(&wait);
	return e;
}

/* Get a part of the contents into u->part, and make sure that the disk has room for it. */
static enum err take_part(struct upload *u, struct span range, char checksum[SHA256_HEX_SIZE])
{
	struct hostspace_upload demand = demand_of(u);
	enum err e = await_room(u, range);

	if (e)
		return e;
	e = reads_partial(u) ? read_partial(u, range) : receive_part(u, range);
	if (!e && u->partial.is_used)
		add_to_checksum((struct bytes){u->part, range.len}, checksum);
	if (!e && method_text(u->edit.a, "link")) {
		const struct hash earlier = u->digest;

		hash_keyed(earlier.b, (struct bytes){u->part, range.len}, &u->digest);
	}
	if (!e && u->partial.shrinks)
		(void)partial_upload_punch(u->partial.fd, range.off, range.len);
	demand.size = range.len;
	demand.partial_bytes = u->partial.shrinks ? u->size - range.off - range.len : 0;
	if (!e && demand.keeps_free)
		e = check_room(u, demand);
	return e ? e : host_room(u->edit.host, u->inode, range.len);
}

/* Write u->part.  An import begins only with the first part, so that it is never empty. */
static enum err write_part(struct upload *u, struct span range)
{
	struct event ev = {.kind = EV_WRITE, .write = {.file = u->file, .off = range.off}};
	struct host *h = u->edit.host;

	if (range.off == 0 && !u->takes_ranges && is_worth_importing(u))
		u->is_importing = begin_import(u);
	const enum err e = host_write(h, u->inode, (struct bytes){u->part, range.len}, &ev);

	if (!e) {
		u->bypass.written = range.off + range.len;
		u->bypass.waiting = 0;
	}
	return u->is_importing ? import_error(u, e) : e;
}

/* Return false if the request gives no time. */
static bool find_mtime(const struct asked *a, int64_t *ret_ns)
{
	const int64_t ms = method_integer(a, "modified_ms");

	*ret_ns = method_integer(a, "mtime_ns");
	if (json_object_get(a->parameters, "mtime_ns"))
		return true;
	return ms && !ckd_mul(ret_ns, ms, 1000000);
}

static enum err write_range(struct upload *u, struct span range, char checksum[SHA256_HEX_SIZE])
{
	enum err e = ERR_OK;

	for (uint64_t done = 0; !e && done < range.len; done += PART_BYTES) {
		const struct span part = {range.off + done, MIN(range.len - done, PART_BYTES)};

		(void)host_pace(u->edit.host, part.len);
		e = take_part(u, part, checksum);
		e = e ? e : write_part(u, part);
	}
	return e;
}

/* Write the contents, which come from the sender or from the completed partial upload. */
static enum err fill(struct upload *u)
{
	struct asked *a = u->edit.a;
	struct host *h = u->edit.host;
	struct event date = {.kind = EV_SETATTR,
			     .by_daemon = true,
			     .setattr = {.inode = u->inode, .file = u->file, .set_mtime = true}};
	const json_t *ranges = json_object_get(a->parameters, "ranges");
	char checksum[SHA256_HEX_SIZE] = "";
	enum err e = reads_partial(u) ? choose_shrinking(u) : admit(a, u->takes_ranges);

	memset(checksum, '0', sizeof(checksum) - 1);
	if (!e && !u->takes_ranges)
		e = write_range(u, (struct span){0, u->size}, checksum);
	for (size_t i = 0; !e && u->takes_ranges && i < json_array_size(ranges); i++)
		e = write_range(u, file_patch_range(ranges, i), checksum);
	if (!e && u->partial.is_used)
		e = verify_partial(u, checksum);
	if (e && e != ERR_AGAIN) /* Another attempt with these bytes would fail again. */
		close_partial(u, false);
	if (!e && find_mtime(a, &date.setattr.mtime_ns))
		e = host_step(h, &date);
	return e ? e : edit_flush(a);
}

static enum err give_name(struct upload *u)
{
	static_assert(PART_BYTES >= FILE_NAMING_BUFFER_BYTES);
	return file_naming_give(&(struct file_naming){.edit = &u->edit,
						      .if_taken = u->if_taken,
						      .inode = u->inode,
						      .file = u->file,
						      .size = u->size,
						      .temporary = u->temporary,
						      .buffer = u->part});
}

static enum err store(struct upload *u)
{
	struct event ev = {.make = {.what = {.type = TYPE_FILE, .unnamed = true},
				    .open = true,
				    .write = true}};

	unionfs_unused_name(u->temporary);
	ev.make.name = bytes_text(u->temporary);
	enum err e = edit_make(&u->edit, &ev, u->if_taken == TAKEN_REPLACE);

	if (e)
		return e;
	u->inode = ev.make.inode;
	u->file = ev.make.file;
	e = file_patch_begin(&u->edit, u->file, u->size);
	u->takes_ranges = e == ERR_OK;
	if (!e || e == ERR_NOTSUP)
		e = fill(u);
	e = e ? e : give_name(u);
	if (e && u->bypass.is_on && u->partial.fd >= 0)
		keep_bypassed(u);
	const enum err release_error = host_release(u->edit.host, u->file, true);

	return e ? e : release_error;
}

static enum err store_through_partial(struct upload *u)
{
	const enum err e = complete_partial(u);

	return e ? e : store(u);
}

/* Store an upload as it arrives.  If the sender falls behind, go on with the partial upload. */
static enum err store_with_bypass(struct upload *u)
{
	u->bypass.is_on = true;
	u->bypass.began_usec = clock_usec();
	const enum err e = store(u);

	if (!u->bypass.is_late)
		return e;
	if (u->partial.fd < 0 || u->partial.size != u->bypass.written + u->bypass.waiting)
		return edit_refuse(u->edit.a, ERR_AGAIN, INTERRUPTED);
	u->bypass.is_on = false;
	u->digest = (struct hash){};
	return store_through_partial(u);
}

static enum err receive(struct upload *u)
{
	struct asked *a = u->edit.a;

	if (u->edit.exists && u->if_taken == TAKEN_FAIL)
		return ERR_EXIST;
	enum err e = find_room(u);

	if (e)
		return e;
	/* After a cut, a browser repeats the request by itself, with the old offset. */
	if (field_number(a->parameters, "offset") != u->partial.size)
		return edit_refuse(a, ERR_AGAIN, INTERRUPTED);
	e = edit_make_parents(&u->edit);
	if (e)
		return e;
	if (!u->partial.is_used)
		return store(u);
	if (may_bypass_partial(u))
		return store_with_bypass(u);
	e = admit(a, false);
	return e ? e : store_through_partial(u);
}

static void add_digest(struct asked *a, const struct upload *u)
{
	char hex[2 * sizeof(u->digest.b) + 1];

	ids_hex(BYTES_OF(u->digest.b), hex);
	if (!a->result)
		a->result = json_object();
	field_set_text(a->result, "digest", hex);
}

/* Send one byte if the upload is admitted, and then read "size" bytes. */
static enum exits on_upload(struct asked *a)
{
	auto_free uint8_t *part = malloc(PART_BYTES);
	auto_free char *path = with_single_slashes(a->rest);
	struct upload u = {.part = part, .partial.fd = -1};
	/* It does not know auto_free.  NOLINTNEXTLINE(clang-analyzer-unix.Malloc) */
	const enum err e = part ? prepare(a, path, &u) : fail(ERR_NOMEM);
	const enum exits x = end_upload(a, &u, e ? e : receive(&u));

	close_partial(&u, x != EXIT_DONE);
	if (!x && method_text(a, "link"))
		add_digest(a, &u);
	return x; /* NOLINT(clang-analyzer-unix.Malloc): as above */
}

/* Reply with the id of the directory at the path.  With an "id", reply with its present path. */
static enum exits on_upload_directory(struct asked *a)
{
	const size_t root_len = (size_t)(a->rest - a->path);
	const char *id = method_text(a, "id");
	struct shown dir = {};

	if (id && !version_request_parse_id(id, &dir.id.inc, &dir.id.op))
		return method_lacks(a, "id");
	char *path = malloc(root_len + PATHS_ENTRY_MAX);

	if (!path)
		return edit_end(a, fail(ERR_NOMEM));
	memcpy(path, a->path, root_len);
	host_lock(a->folder->host);
	struct view *v = node_view(host_node(a->folder->host));
	enum err e = id ? ERR_OK : tell_walk(v, a->rest, &dir);

	e = e ? e : view_path(v, dir.id, path + root_len, PATHS_ENTRY_MAX);
	if (!e && trash_path_level(bytes_text(path + root_len)) != TRASH_OUTSIDE)
		e = ERR_NOENT;
	host_unlock(a->folder->host);
	if (!e && strcmp(path + root_len, "/") == 0)
		path[root_len] = 0;
	if (!e)
		a->result = json_pack("{s:o, s:o}", "id", version_request_id(dir.id.inc, dir.id.op),
				      "path_hex", path_field_hex(path));
	free(path);
	return edit_end(a, e);
}

const struct method file_store_methods[] = {
	{"upload_check", BY_PATH | AT_ONCE, on_upload_check, KEEPS_DATA},
	{"upload_directory", BY_PATH | AT_ONCE, on_upload_directory, KEEPS_DATA},
	{"upload_room", BY_PATH | AT_ONCE, on_upload_room, KEEPS_DATA},
	{"upload", BY_PATH | WITH_FD | AFTER_SAVES, on_upload, KEEPS_DATA},
	{0},
};
