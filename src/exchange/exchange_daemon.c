// SPDX-License-Identifier: MIT
/* exchange_daemon.c - see exchange_daemon.h */
#include "exchange/exchange_daemon.h"
#include "base/cleanup.h"
#include "os/fdio.h"
#include "os/field.h"
#include <inttypes.h>
#include <sys/socket.h>

constexpr size_t PART_BYTES = 256 << 10;
constexpr uint64_t RANGES_FROM_BYTES = 1 << 20; /* A smaller file has only a few chunks. */
constexpr uint64_t READ_BYTES_MAX = 256 << 20; /* git's index of two million files */

json_t *exchange_daemon_id(uint64_t inc, uint64_t op)
{
	return json_sprintf("%" PRIx64 ".%" PRIx64, inc, op);
}

struct inode_id exchange_daemon_parse_id(const char *text)
{
	char *rest;
	const uint64_t inc = strtoull(text, &rest, 16);

	return (struct inode_id){inc, *rest == '.' ? strtoull(rest + 1, nullptr, 16) : 0};
}

static void explain(char why[EXCHANGE_WHY], const char *text)
{
	(void)snprintf(why, EXCHANGE_WHY, "%s", text);
}

static json_t *receive(struct exchange_daemon *d, struct ctl *c, char why[EXCHANGE_WHY])
{
	json_auto_t *answer = nullptr;

	if (d->is_lost || ctl_receive(c, -1, &answer)) {
		d->is_lost = true;
		explain(why, "the daemon has stopped");
		return nullptr;
	}
	json_t *parameters = json_object_get(answer, "parameters");

	if (!json_object_get(answer, "error"))
		return json_incref(parameters);
	explain(why, field_text(parameters, "text"));
	return nullptr;
}

json_t *exchange_daemon_ask(struct exchange_daemon *d, const char *method, json_t *take_parameters,
			    char why[EXCHANGE_WHY])
{
	d->is_lost |= ctl_request(&d->first, method, take_parameters, -1) != ERR_OK;
	return receive(d, &d->first, why);
}

/* Send a request with one end of a new socket, and return the other end. */
static int request_stream(struct exchange_daemon *d, struct ctl *c, const char *method,
			  json_t *take_parameters)
{
	int ends[2] = {-1, -1};

	d->is_lost |= socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0;
	d->is_lost |= ctl_request(c, method, take_parameters, ends[1]) != ERR_OK;
	fdio_cleanup(&ends[1]);
	return ends[0];
}

static json_t *version_of(struct exchange_file file)
{
	const struct exchange_entry *e = file.entry;

	assert(e->type == EXCHANGE_FILE && !exchange_tree_is_unsaved(e));
	return json_pack("{s:s, s:o, s:o}", "path", file.folder, "inode",
			 exchange_daemon_id(e->file.inc, e->file.op), "version",
			 exchange_daemon_id(e->version.inc, e->version.op));
}

static bool receive_all(int fd, uint8_t *to, size_t len)
{
	while (len) {
		const ssize_t got = TEMP_FAILURE_RETRY(recv(fd, to, len, MSG_WAITALL));

		if (got <= 0)
			return false;
		to += got;
		len -= (size_t)got;
	}
	return true;
}

bool exchange_daemon_read(struct exchange_daemon *d, struct exchange_file file, struct wr *to,
			  char why[EXCHANGE_WHY])
{
	const uint64_t size = file.entry->size;

	explain(why, "the file is too large");
	if (!size || size > READ_BYTES_MAX)
		return !size;
	uint8_t *contents = exchange_tree_need(wr_span(to, size));
	const int fd = request_stream(d, &d->first, "past_read", version_of(file));
	const bool is_whole = receive_all(fd, contents, size);

	fdio_cleanup(&fd);
	json_auto_t *answer = receive(d, &d->first, why);

	return answer && is_whole;
}

enum exchange_answer exchange_daemon_is_equal(struct exchange_daemon *d, struct exchange_file a,
					      struct exchange_file b, char why[EXCHANGE_WHY])
{
	auto_free uint8_t *parts = exchange_tree_need(malloc(2 * PART_BYTES));
	const int fds[] = {request_stream(d, &d->first, "past_read", version_of(a)),
			   request_stream(d, &d->second, "past_read", version_of(b))};
	enum exchange_answer answer = EXCHANGE_YES;

	assert(a.entry->size == b.entry->size);
	for (uint64_t at = 0; at < a.entry->size && answer == EXCHANGE_YES; at += PART_BYTES) {
		const size_t len = (size_t)MIN(a.entry->size - at, PART_BYTES);

		if (!receive_all(fds[0], parts, len) || !receive_all(fds[1], parts + len, len))
			answer = EXCHANGE_UNKNOWN;
		else if (memcmp(parts, parts + len, len) != 0)
			answer = EXCHANGE_NO;
	}
	fdio_cleanup(&fds[0]);
	fdio_cleanup(&fds[1]);
	json_decref(receive(d, &d->second, why));
	json_decref(receive(d, &d->first, why));
	return answer;
}

void exchange_daemon_offer_ranges(struct exchange_daemon *d, struct exchange_file file,
				  const struct exchange_entry *earlier, json_t *parameters)
{
	char unused[EXCHANGE_WHY];

	if (earlier->type != EXCHANGE_FILE || exchange_tree_is_unsaved(earlier))
		return;
	if (MIN(earlier->size, file.entry->size) < RANGES_FROM_BYTES)
		return;
	json_t *request = version_of(file);

	field_set(request, "earlier", version_of((struct exchange_file){file.folder, earlier}));
	json_auto_t *answer = exchange_daemon_ask(d, "file_diff", request, unused);

	if (answer)
		(void)json_object_set(parameters, "ranges", json_object_get(answer, "ranges"));
}

/* Request an upload.  Returns the socket for its contents, or -1 if it is not admitted. */
static int begin_upload(struct exchange_daemon *d, uint64_t size, json_t *take_parameters,
			bool *ret_takes_ranges)
{
	uint8_t admission = 0;

	field_set_number(take_parameters, "size", size);
	const int fd = request_stream(d, &d->first, "upload", take_parameters);

	const bool is_admitted = receive_all(fd, &admission, 1);

	*ret_takes_ranges = admission == 1;
	if (is_admitted)
		return fd;
	fdio_cleanup(&fd);
	return -1;
}

/* Let the daemon write ranges of a version straight into the socket of an upload. */
static void send_ranges(struct exchange_daemon *d, struct exchange_file file, const json_t *ranges,
			int fd, char why[EXCHANGE_WHY])
{
	for (size_t i = 0; i < json_array_size(ranges); i++) {
		const json_t *range = json_array_get(ranges, i);
		json_t *request = version_of(file);

		field_set(request, "offset", json_incref(json_array_get(range, 0)));
		field_set(request, "length", json_incref(json_array_get(range, 1)));
		d->is_lost |= ctl_request(&d->second, "past_read", request, fd) != ERR_OK;
		json_auto_t *answer = receive(d, &d->second, why);

		if (!answer)
			return;
	}
}

json_t *exchange_daemon_copy(struct exchange_daemon *d, struct exchange_file file,
			     json_t *take_parameters, char why[EXCHANGE_WHY])
{
	json_auto_t *changed = json_incref(json_object_get(take_parameters, "ranges"));
	json_auto_t *all =
		exchange_tree_need(json_pack("[[i, I]]", 0, (json_int_t)file.entry->size));
	bool takes_ranges;
	auto_fd fd = begin_upload(d, file.entry->size, take_parameters, &takes_ranges);
	char read_error[EXCHANGE_WHY] = "", unread;

	if (fd >= 0 && file.entry->size)
		send_ranges(d, file, takes_ranges ? changed : all, fd, read_error);
	/* If the upload has failed first, that is why the read has failed. */
	const bool has_upload_ended = recv(fd, &unread, 1, MSG_DONTWAIT) == 0 || errno != EAGAIN;

	(void)shutdown(fd, SHUT_WR);
	json_t *answer = receive(d, &d->first, why);

	if (!answer && read_error[0] && !has_upload_ended)
		explain(why, "its contents are not available on this computer");
	return answer;
}

json_t *exchange_daemon_write(struct exchange_daemon *d, struct bytes text, json_t *take_parameters,
			      char why[EXCHANGE_WHY])
{
	auto_fd fd = begin_upload(d, text.len, take_parameters, &(bool){});

	(void)send(fd, text.at, text.len, MSG_NOSIGNAL);
	(void)shutdown(fd, SHUT_WR);
	return receive(d, &d->first, why);
}
