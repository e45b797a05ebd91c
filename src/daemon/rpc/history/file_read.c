// SPDX-License-Identifier: MIT
/*
 * file_read.c - find a version of a shared file, and send its bytes
 *
 * Current files, old versions and the sides of conflicts are all read by their ids.  This needs no
 * mount, sees no ignored file, and follows no symbolic link.
 */
#include "daemon/rpc/history/file_read.h"
#include "base/hash.h"
#include "codec/manifest.h"
#include "daemon/rpc/entry_stamp.h"
#include "daemon/rpc/history/source_fetch.h"
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "replica/plans/past_path.h"
#include "replica/plans/succession.h"
#include <fcntl.h>
#include <poll.h>

#define PART_BYTES (1U << 20)
#define FETCH_WAIT ((struct eventcount_limits){.timeout_ms = 20000, .rest_ms = 1})
#define SEND_MS 60000 /* without a byte that the client takes */

struct file_read_request {
	struct inode_id inode; /* with it, the path may be any in the folder */
	struct dot version; /* {0, 0}: the present contents, which may still be changing */
	uint64_t offset, length;
};

struct destination {
	int fd;
	uint64_t until_usec; /* stop at this time, once some bytes were sent; 0: no limit */
	uint8_t *buffer; /* of PART_BYTES */
	struct hash *digest; /* If it is set, the bytes go into it instead of to fd. */
};

static json_t *info_json(enum inode_type type, uint64_t size)
{
	return json_pack("{s:s, s:I}", "type", tell_type(type), "size", (json_int_t)size);
}

static enum err describe_version(struct node *n, const struct file_read_request *request,
				 json_t **ret)
{
	struct past_version v;
	const enum err e = past_content(node_view(n), request->inode, request->version, &v);

	if (e)
		return e;
	*ret = info_json(TYPE_FILE, manifest_size(past_bytes(&v)));
	field_set(*ret, "inode", version_request_id(request->inode.inc, request->inode.op));
	field_set(*ret, "version", version_request_id(request->version.inc, request->version.op));
	past_version_fini(&v);
	return ERR_OK;
}

/* Add the latest timestamp at which a part of a path got its name. */
static void add_arrival(struct view *v, const char *path, json_t *o)
{
	struct past_entry x;
	uint64_t latest = 0;

	past_root(&x.dir);
	for (struct bytes name = past_path_component(&path);
	     name.len && !past_lookup(v, &x.dir, name, PAST_NOW, &x);
	     name = past_path_component(&path))
		latest = MAX(latest, x.from_t);
	field_set_number(o, "arrived", latest);
}

static void add_folder_id(const struct asked *a)
{
	char id[2 * sizeof(a->folder->id.b) + 1];

	ids_hex(BYTES_OF(a->folder->id.b), id);
	field_set_text(a->result, "folder_id", id);
}

static enum err describe_entry(struct node *n, const char *path, bool with_arrivals, json_t **ret)
{
	struct node_stat st;
	struct shown s;
	enum err e = tell_walk(node_view(n), path, &s);

	if (!e)
		e = entry_stamp_stat(n, &s, &st);
	if (e)
		return e;
	*ret = info_json(s.type, st.size);
	entry_stamp_describe(*ret, &s, &st);
	field_set(*ret, "id", version_request_id(s.id.inc, s.id.op));
	if (with_arrivals)
		add_arrival(node_view(n), path, *ret);
	return ERR_OK;
}

static bool version_in(const struct asked *a, struct file_read_request *ret)
{
	return version_request_parse_id(method_text(a, "inode"), &ret->inode.inc, &ret->inode.op) &&
	       version_request_parse_id(method_text(a, "version"), &ret->version.inc,
					&ret->version.op);
}

/* Answer the control method "file_info".  Without an inode, it describes the entry at the path. */
static enum exits on_file_info(struct asked *a)
{
	struct file_read_request r = {0};

	if (method_text(a, "version") && !version_in(a, &r))
		return method_lacks(a, "version");
	host_lock(a->folder->host);
	enum err e = inode_none(r.inode)
			     ? describe_entry(host_node(a->folder->host), a->rest,
					      field_flag(a->parameters, "arrivals"), &a->result)
			     : describe_version(host_node(a->folder->host), &r, &a->result);

	host_unlock(a->folder->host);
	if (field_flag(a->parameters, "arrivals"))
		add_folder_id(a);
	if (e)
		return folders_failed(&a->say, e == ERR_NOTDIR ? EXIT_NO_SUCH : exits_of(e),
				      "cannot open %s: %s", a->path, err_text(e));
	return EXIT_DONE;
}

static bool parse_entry(const json_t *object, struct succession_entry *ret)
{
	ret->arrived = field_number(object, "arrived");
	return version_request_parse_id(field_text(object, "entry"), &ret->inode.inc,
					&ret->inode.op);
}

static bool parse_trace(const struct asked *a, struct succession_query *ret)
{
	const json_t *later = json_object_get(a->parameters, "later");
	const char *name_id = field_text(a->parameters, "name_id");
	struct name_id *n = &ret->trusted;

	*ret = (struct succession_query){.path = a->rest};
	if (later && !parse_entry(later, &ret->later))
		return false;
	/* NOLINTNEXTLINE(cert-err34-c): A number that is too large matches no file. */
	if (name_id[0] &&
	    sscanf(name_id, "%" SCNx64 ".%" SCNx64 ".%" SCNx64, &n->t, &n->inc, &n->h) != 3)
		return false;
	return parse_entry(json_object_get(a->parameters, "first"), &ret->first);
}

/* Say whether only saves lead from an earlier entry at the path to the present one. */
static enum exits on_file_trace(struct asked *a)
{
	static const char *const results[] = {[SUCCESSION_UNBROKEN] = "unbroken",
					      [SUCCESSION_ABSENT] = "absent",
					      [SUCCESSION_RETURNED] = "returned",
					      [SUCCESSION_OTHER] = "other"};
	struct host *h = a->folder->host;
	struct succession_query query;
	struct succession found;

	if (!parse_trace(a, &query))
		return method_lacks(a, "first, later or name_id");
	hosthistory_lock(h);
	const enum err e = succession_trace(node_view(host_node(h)), &query, &found);

	hosthistory_unlock(h);
	if (e)
		return folders_failed(&a->say, exits_of(e), "cannot read the history of %s: %s",
				      a->path, err_text(e));
	a->result = json_pack("{s:s}", "succession", results[found.result]);
	add_folder_id(a);
	if (found.result == SUCCESSION_ABSENT)
		return EXIT_DONE;
	field_set(a->result, "entry",
		  version_request_id(found.present.inode.inc, found.present.inode.op));
	field_set_number(a->result, "arrived", found.present.arrived);
	field_set_text(a->result, "type", tell_type(found.type));
	return EXIT_DONE;
}

struct reading {
	struct host *host;
	struct inode_id inode;
	uint64_t file, offset, left, tag;
	int64_t since_ms;
	uint8_t *part;
	uint32_t len;
	enum err result;
	enum err fetch_error; /* set if result is ERR_AGAIN and the bytes will not come */
};

static bool try_read(void *reading)
{
	struct reading *r = reading;
	int64_t failed_ms;

	r->result = host_read(r->host, r->file, r->offset, (uint32_t)MIN(r->left, PART_BYTES),
			      r->tag, false, r->part, &r->len);
	if (r->result != ERR_AGAIN)
		return true;
	host_lock(r->host);
	const bool has_failed =
		node_last_failure(host_node(r->host), r->inode, &r->fetch_error, &failed_ms);

	host_unlock(r->host);
	return has_failed && failed_ms >= r->since_ms;
}

/* Read the next part, and wait for it if it is on another device. */
static enum err read_part(struct reading *r)
{
	static _Atomic uint64_t tags = UINT64_C(1) << 63; /* those of the mounts count from 1 */

	r->tag = tags++;
	r->since_ms = host_wall_ms(r->host);
	const bool has_ended = host_wait(r->host, FETCH_WAIT, try_read, r);

	if (r->result != ERR_AGAIN)
		return r->result;
	const enum err e =
		host_step(r->host, &(struct event){.kind = EV_READ_CANCEL, .read.tag = r->tag});

	return e ? e : fail(has_ended ? r->fetch_error : ERR_TIMEDOUT);
}

/* Returns ERR_CANCELED when the time is over. */
static enum err send_part(int fd, struct bytes part, uint64_t until_usec)
{
	while (part.len) {
		const ssize_t len = write(fd, part.at, part.len);
		const int error = len < 0 ? errno : 0;
		const uint64_t now = clock_usec();

		if (error && error != EINTR && error != EAGAIN)
			return fail(fdio_errno(error));
		if (until_usec && now >= until_usec)
			return ERR_CANCELED;
		const int wait_ms = until_usec ? clock_timeout_ms(until_usec) : SEND_MS;

		if (len >= 0)
			part = (struct bytes){part.at + len, part.len - (size_t)len};
		else if (poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, wait_ms) == 0)
			return until_usec ? ERR_CANCELED : fail(ERR_TIMEDOUT);
	}
	return ERR_OK;
}

static enum err deliver_part(const struct destination *to, struct bytes part)
{
	if (!to->digest)
		return send_part(to->fd, part, to->until_usec);
	const struct hash before = *to->digest;

	hash_blake_all((struct bytes[]){BYTES_OF(before.b), part}, 2, to->digest);
	return ERR_OK;
}

/* Returns ERR_CANCELED if the time is over, or if the version ends before the range does. */
static enum err send_range(struct host *h, const struct file_read_request *request,
			   const struct destination *to)
{
	struct event ev = {.kind = EV_OPEN,
			   .open = {.inode = request->inode, .version = request->version}};
	enum err e = host_step(h, &ev);

	if (e)
		return e;
	struct reading r = {.host = h,
			    .inode = request->inode,
			    .file = ev.open.file,
			    .offset = request->offset,
			    .left = request->length,
			    .part = to->buffer};

	for (; !e && r.left; r.left -= r.len) {
		e = read_part(&r);
		if (e || !r.len)
			break;
		e = deliver_part(to, (struct bytes){r.part, r.len});
		r.offset += r.len;
	}
	const enum err release_error = host_release(h, r.file, false);

	if (e && e != ERR_CANCELED)
		return e;
	if (release_error)
		return release_error;
	return e || r.left ? ERR_CANCELED : ERR_OK;
}

enum err file_read_digest(struct host *h, struct inode_id inode, struct dot version, uint64_t size,
			  struct hash *ret)
{
	const struct file_read_request request = {inode, version, .length = size};
	const struct destination to = {.buffer = malloc(MIN(size, PART_BYTES)), .digest = ret};

	assert(size > 0 && version.inc);
	*ret = (struct hash){};
	const enum err e = to.buffer ? send_range(h, &request, &to) : fail(ERR_NOMEM);

	free(to.buffer);
	return e;
}

static bool parse_following(const json_t *item, struct file_read_request *ret)
{
	const char *inode = json_string_value(json_array_get(item, 0));
	const char *version = json_string_value(json_array_get(item, 1));
	const json_int_t length = json_integer_value(json_array_get(item, 2));

	*ret = (struct file_read_request){.length = (uint64_t)length};
	if (!inode || !version || length <= 0)
		return false;
	return version_request_parse_id(inode, &ret->inode.inc, &ret->inode.op) &&
	       version_request_parse_id(version, &ret->version.inc, &ret->version.op);
}

/* Send the versions that follow the first one.  The client tells them apart by their lengths, so
 * the stream ends at the first that is not sent whole.  A request for that one reports why. */
static void send_following(struct host *h, const json_t *list, const struct destination *to)
{
	struct file_read_request r;

	for (size_t i = 0; i < json_array_size(list); i++)
		if (!parse_following(json_array_get(list, i), &r) || send_range(h, &r, to))
			return;
}

static enum err send_all(const struct asked *a, const struct file_read_request *first,
			 uint64_t for_ms)
{
	if (fcntl(a->fd, F_SETFL, O_NONBLOCK) < 0)
		return fail(fdio_errno(errno));
	const struct destination to = {a->fd, for_ms ? clock_usec() + for_ms * 1000 : 0,
				       .buffer = malloc(PART_BYTES)};

	if (!to.buffer)
		return fail(ERR_NOMEM);
	const enum err e = send_range(a->folder->host, first, &to);

	if (!e)
		send_following(a->folder->host, json_object_get(a->parameters, "then"), &to);
	free(to.buffer);
	return e == ERR_CANCELED ? ERR_OK : e;
}

static bool is_old_version(struct host *h, const struct file_read_request *r)
{
	struct view_attr attr;

	if (!r->version.inc)
		return false;
	host_lock(h);
	struct view *v = node_view(host_node(h));
	const bool is_current = view_is_shown(v, r->inode) && !view_stat(v, r->inode, &attr) &&
				dot_compare(attr.version, r->version) == 0;

	host_unlock(h);
	return !is_current;
}

/* Write a range of a version to a pipe or socket.  Missing blocks are fetched. */
static enum exits on_past_read(struct asked *a)
{
	struct file_read_request r = {0};
	json_int_t offset = 0, length = INT64_MAX, for_ms = 0;

	if (!version_in(a, &r))
		return method_lacks(a, "version");
	if (json_unpack(a->parameters, "{s?I, s?I, s?I}", "offset", &offset, "length", &length,
			"for_ms", &for_ms) ||
	    offset < 0 || length < 0 || for_ms < 0 || for_ms > INT32_MAX)
		return method_lacks(a, "offset, length or for_ms");
	r.offset = (uint64_t)offset;
	r.length = (uint64_t)length;
	const enum err e = send_all(a, &r, (uint64_t)for_ms);

	if (!e)
		return EXIT_DONE;
	const bool may_be_thinned = e == ERR_UNREACHABLE && is_old_version(a->folder->host, &r);

	return folders_failed(&a->say, exits_of(e),
			      "cannot read the contents of %s: %s.%s To see which computers are "
			      "connected, run: peerfs peers",
			      a->path, err_text(e),
			      may_be_thinned ? source_fetch_thinning_hint(a->folder->host) : "");
}

const struct method file_read_methods[] = {
	{"file_info", BY_PATH | AFTER_SAVES, on_file_info, KEEPS_DATA},
	{"file_trace", BY_PATH | AT_ONCE, on_file_trace, KEEPS_DATA},
	{"past_read", BY_PATH | WITH_FD | AT_ONCE, on_past_read, KEEPS_DATA},
	{0},
};
