/* SPDX-License-Identifier: MIT */
/*
 * tunnel_stream.h - the buffers between one stream of a tunnel and the daemon's socket
 *
 * The socket is read only when all earlier bytes have been sent.  So at most one chunk waits here
 * unsent, and the daemon can still put urgent messages before file contents.  Sent bytes stay at
 * their address until they are acknowledged, because QUIC sends them again from there.
 */
#ifndef TUNNEL_STREAM_H
#define TUNNEL_STREAM_H

#include "base/bytes.h"
#include <poll.h>

#define TUNNEL_STREAM_CHUNK 16384

struct stream_chunk;

struct stream_queue {
	struct stream_chunk *first, *last;
	size_t start; /* the bytes of the first chunk that have been removed */
};

struct tunnel_stream {
	struct tunnel_stream *next;
	int64_t id;
	int fd; /* or -1 until the daemon has accepted the stream */
	bool is_announced; /* the daemon knows of the stream */
	bool is_closed; /* QUIC has ended it in both directions */

	struct stream_queue outgoing;
	size_t unsent; /* at the end of outgoing */
	bool is_readable; /* the last read has not shown that the socket is empty */
	bool is_hung_up; /* the daemon has closed its end, but data may be left to read */
	bool has_local_end, has_sent_end;

	struct stream_queue incoming;
	bool has_peer_end;
	bool is_discarding; /* nothing more can be written to the socket */
};

/* Create a stream that owns fd, which may be -1.  Returns NULL without memory. */
struct tunnel_stream *tunnel_stream_new(int64_t id, int fd);
void tunnel_stream_free(struct tunnel_stream *stream);

/* Give a stream its socket.  With -1, refuse the stream: it sends nothing, and discards all. */
void tunnel_stream_attach(struct tunnel_stream *stream, int fd);
bool tunnel_stream_needs_socket(const struct tunnel_stream *stream);

/* Return the bytes to send next, and read the socket if there are none.  At the end of the socket's
 * data, has_local_end is set. */
struct bytes tunnel_stream_unsent(struct tunnel_stream *stream);
void tunnel_stream_sent(struct tunnel_stream *stream, size_t len);
void tunnel_stream_acknowledged(struct tunnel_stream *stream, size_t len);

/* Queue bytes from the peer.  Returns false without memory. */
bool tunnel_stream_received(struct tunnel_stream *stream, struct bytes data);
/* Write queued bytes to the socket, and return how many have left the queue. */
size_t tunnel_stream_flush(struct tunnel_stream *stream);

/* Return what to pass to poll(2), with a negative descriptor if there is nothing to wait for. */
struct pollfd tunnel_stream_wait(const struct tunnel_stream *stream);
void tunnel_stream_notify(struct tunnel_stream *stream, short revents);

#endif
