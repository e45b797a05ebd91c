// SPDX-License-Identifier: MIT
/* tunnel_stream.c - see tunnel_stream.h */
#include "reach/tunnel_stream.h"
#include "os/fdio.h"
#include <sys/socket.h>

struct stream_chunk {
	struct stream_chunk *next;
	size_t len;
	uint8_t data[TUNNEL_STREAM_CHUNK];
};

/* Return the last chunk, after adding one if that is full.  Returns NULL without memory. */
static struct stream_chunk *queue_reserve(struct stream_queue *queue)
{
	if (queue->last && queue->last->len < TUNNEL_STREAM_CHUNK)
		return queue->last;
	struct stream_chunk *chunk = malloc(sizeof(*chunk));

	if (!chunk)
		return NULL;
	chunk->next = NULL;
	chunk->len = 0;
	if (queue->last)
		queue->last->next = chunk;
	else
		queue->first = chunk;
	queue->last = chunk;
	return chunk;
}

/* Remove up to len bytes from the start, and free the chunks that become empty. */
static void queue_drop(struct stream_queue *queue, size_t len)
{
	while (queue->first) {
		struct stream_chunk *chunk = queue->first;
		const size_t left = chunk->len - queue->start;

		if (len < left) {
			queue->start += len;
			return;
		}
		len -= left;
		queue->first = chunk->next;
		queue->start = 0;
		free(chunk);
	}
	queue->last = NULL;
}

struct tunnel_stream *tunnel_stream_new(int64_t id, int fd)
{
	struct tunnel_stream *stream = malloc(sizeof(*stream));

	if (stream)
		*stream = (struct tunnel_stream){
			.id = id, .fd = fd, .is_announced = fd >= 0, .is_readable = fd >= 0};
	return stream;
}

void tunnel_stream_free(struct tunnel_stream *stream)
{
	queue_drop(&stream->outgoing, SIZE_MAX);
	queue_drop(&stream->incoming, SIZE_MAX);
	fdio_cleanup(&stream->fd);
	free(stream);
}

bool tunnel_stream_needs_socket(const struct tunnel_stream *stream)
{
	return stream->fd < 0 && !stream->is_discarding;
}

void tunnel_stream_attach(struct tunnel_stream *stream, int fd)
{
	assert(tunnel_stream_needs_socket(stream));
	stream->fd = fd;
	stream->is_announced = true;
	stream->is_readable = fd >= 0;
	stream->has_local_end |= fd < 0;
	stream->is_discarding = fd < 0;
}

static void read_socket(struct tunnel_stream *stream)
{
	struct stream_chunk *chunk = queue_reserve(&stream->outgoing);

	if (!chunk) {
		stream->has_local_end = true;
		return;
	}
	const size_t space = TUNNEL_STREAM_CHUNK - chunk->len;
	const ssize_t len = recv(stream->fd, chunk->data + chunk->len, space, MSG_DONTWAIT);

	stream->has_local_end = len == 0 || (len < 0 && errno != EAGAIN && errno != EINTR);
	stream->unsent = (size_t)MAX(len, 0);
	stream->is_readable = stream->unsent == space || stream->is_hung_up;
	chunk->len += stream->unsent;
}

struct bytes tunnel_stream_unsent(struct tunnel_stream *stream)
{
	if (stream->unsent == 0 && stream->is_readable && !stream->has_local_end)
		read_socket(stream);
	if (stream->unsent == 0)
		return (struct bytes){0};
	const struct stream_chunk *chunk = stream->outgoing.last;

	assert(chunk && stream->unsent <= chunk->len);
	return (struct bytes){chunk->data + chunk->len - stream->unsent, stream->unsent};
}

void tunnel_stream_sent(struct tunnel_stream *stream, size_t len)
{
	assert(len <= stream->unsent);
	stream->unsent -= len;
}

void tunnel_stream_acknowledged(struct tunnel_stream *stream, size_t len)
{
	queue_drop(&stream->outgoing, len);
}

bool tunnel_stream_received(struct tunnel_stream *stream, struct bytes data)
{
	while (data.len > 0) {
		struct stream_chunk *chunk = queue_reserve(&stream->incoming);

		if (!chunk)
			return false;
		const size_t len = MIN(data.len, TUNNEL_STREAM_CHUNK - chunk->len);

		memcpy(chunk->data + chunk->len, data.at, len);
		chunk->len += len;
		data = (struct bytes){data.at + len, data.len - len};
	}
	return true;
}

/* Return how many bytes of the first chunk were written or discarded. */
static size_t write_socket(struct tunnel_stream *stream)
{
	const struct stream_queue *queue = &stream->incoming;
	const size_t left = queue->first->len - queue->start;

	if (stream->is_discarding)
		return left;
	const ssize_t len = send(stream->fd, queue->first->data + queue->start, left,
				 MSG_DONTWAIT | MSG_NOSIGNAL);

	if (len >= 0)
		return (size_t)len;
	if (errno == EAGAIN || errno == EINTR)
		return 0;
	stream->is_discarding = true;
	return left;
}

size_t tunnel_stream_flush(struct tunnel_stream *stream)
{
	size_t total = 0, len;

	if (tunnel_stream_needs_socket(stream))
		return 0;
	while (stream->incoming.first && (len = write_socket(stream)) > 0) {
		queue_drop(&stream->incoming, len);
		total += len;
	}
	if (stream->has_peer_end && !stream->incoming.first && !stream->is_discarding) {
		(void)shutdown(stream->fd, SHUT_WR);
		stream->is_discarding = true;
	}
	return total;
}

struct pollfd tunnel_stream_wait(const struct tunnel_stream *stream)
{
	struct pollfd wait = {.fd = stream->is_hung_up ? -1 : stream->fd};

	if (!stream->is_readable && !stream->has_local_end)
		wait.events |= POLLIN;
	if (stream->incoming.first)
		wait.events |= POLLOUT;
	return wait;
}

void tunnel_stream_notify(struct tunnel_stream *stream, short revents)
{
	stream->is_hung_up |= (revents & (POLLHUP | POLLERR)) != 0;
	stream->is_readable |= stream->is_hung_up || (revents & POLLIN);
}
