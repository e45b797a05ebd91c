// SPDX-License-Identifier: MIT
/*
 * responder.c - see responder.h
 *
 * An upload is held in memory, because its checksum is sent first and it may have to be repeated.
 * A download is passed on in frames as it arrives.
 */
#include "s3/responder.h"
#include "os/clock.h"
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#define FRAME_DATA_MAX (128U << 10) /* libcurl delivers 16 KiB at a time */
#define FRAME_USEC 100000 /* on a slow link, smaller frames show the daemon the progress */
#define SEND_BUFFER (1 << 20)

struct responder {
	int fd;
	struct exchange *exchange;
	uint64_t deadline, timeout_usec; /* of the call */
	uint64_t sent_usec; /* when the last frame was sent */
	size_t pending; /* bytes of data in the frame */
	uint8_t frame[S3_FRAME_SIZE + FRAME_DATA_MAX];
};

static bool receive_all(int fd, uint8_t *to, size_t len)
{
	for (size_t done = 0; done < len;) {
		const ssize_t n = TEMP_FAILURE_RETRY(recv(fd, to + done, len - done, MSG_WAITALL));

		if (n <= 0)
			return false;
		done += (size_t)n;
	}
	return true;
}

/* Send the pending bytes as a frame. */
static bool send_frame(struct responder *r, enum s3_frame_kind kind, enum err result)
{
	const size_t len = S3_FRAME_SIZE + r->pending;

	s3_protocol_put_frame(&(struct s3_frame){kind, result, (uint32_t)r->pending}, r->frame);
	r->sent_usec = clock_usec();
	r->pending = 0;
	for (size_t done = 0; done < len;) {
		const ssize_t n =
			TEMP_FAILURE_RETRY(send(r->fd, r->frame + done, len - done, MSG_NOSIGNAL));

		if (n <= 0)
			return false;
		done += (size_t)n;
	}
	return true;
}

static bool on_request(void *arg)
{
	struct responder *r = arg;

	r->pending = 0;
	return send_frame(r, S3_FRAME_REQUEST, ERR_OK);
}

static bool append(struct responder *r, struct bytes data)
{
	for (size_t done = 0; done < data.len;) {
		const size_t len = MIN(data.len - done, FRAME_DATA_MAX - r->pending);

		memcpy(r->frame + S3_FRAME_SIZE + r->pending, data.at + done, len);
		r->pending += len;
		done += len;
		if (r->pending == FRAME_DATA_MAX && !send_frame(r, S3_FRAME_DATA, ERR_OK))
			return false;
	}
	return true;
}

static bool on_data(void *arg, struct bytes data)
{
	struct responder *r = arg;
	const uint64_t now = clock_usec();

	r->deadline = now + r->timeout_usec;
	return append(r, data) && (!r->pending || now < r->sent_usec + FRAME_USEC ||
				   send_frame(r, S3_FRAME_DATA, ERR_OK));
}

static bool send_result(struct responder *r, struct verdict v)
{
	if (v.result == ERR_CLOSED || (r->pending && !send_frame(r, S3_FRAME_DATA, ERR_OK)))
		return false;
	return append(r, v.result ? bytes_text(v.problem) : (struct bytes){&v.traits, 1}) &&
	       send_frame(r, S3_FRAME_RESULT, v.result);
}

/* A mapping returns its memory to the system when the call ends. */
static uint8_t *map_body(size_t len)
{
	void *body = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (body == MAP_FAILED)
		return NULL;
	(void)madvise(body, len, MADV_HUGEPAGE);
	return body;
}

/* Answer a call whose header has been read.  Returns false if the connection has to end. */
static bool answer(struct responder *r, const struct s3_call *call,
		   responder_find_target *find_target)
{
	const size_t len = call->kind == S3_CALL_GET ? 0 : (size_t)call->len;
	const char *why = "";
	struct operation op = {.deadline = &r->deadline,
			       .target = find_target(&why),
			       .exchange = r->exchange,
			       .call = call,
			       .cancel_fd = r->fd,
			       .on_request = on_request,
			       .on_data = on_data,
			       .arg = r};
	uint8_t *body = len ? map_body(len) : NULL;

	r->timeout_usec = call->timeout_ms * UINT64_C(1000);
	r->deadline = clock_usec() + r->timeout_usec;
	if (len && !body) {
		(void)send_result(r, s3_verdict_final(ERR_NOMEM, "peerfs-s3 is out of memory"));
		return false;
	}
	op.body = (struct bytes){body, len};
	const bool continues = receive_all(r->fd, body, len) &&
			       send_result(r, op.target ? operation_run(&op)
							: s3_verdict_final(ERR_REFUSED, "%s", why));

	if (body)
		(void)munmap(body, len);
	return continues;
}

static bool answer_next(struct responder *r, responder_find_target *find_target)
{
	uint8_t header[S3_CALL_SIZE] = {0};
	struct s3_call call;

	/* The calls of another version may be shorter. */
	if (!receive_all(r->fd, header, 1) || (header[0] == S3_PROTOCOL_VERSION &&
					       !receive_all(r->fd, header + 1, sizeof(header) - 1)))
		return false;
	if (!s3_protocol_get_call(header, &call))
		return answer(r, &call, find_target);
	(void)send_result(r,
			  s3_verdict_final(ERR_UNREACHABLE, "peerfs-s3 received an invalid call"));
	return false;
}

void responder_run(int fd, responder_find_target *find_target)
{
	struct responder *r = malloc(sizeof(*r));

	if (!r)
		return;
	r->fd = fd;
	r->pending = 0;
	r->exchange = exchange_new();
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &(int){SEND_BUFFER}, sizeof(int));
	while (r->exchange && answer_next(r, find_target))
		continue;
	exchange_free(r->exchange);
	free(r);
}
