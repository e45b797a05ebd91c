// SPDX-License-Identifier: MIT
/*
 * tunnel.c - see tunnel.h
 *
 * Every connection ID starts with the tag of the two nonces, by which the worker finds the tunnel.
 * Packets have 1,200 bytes at most, which pass every path that QUIC supports.
 *
 * Liveness.  An idle tunnel sends a ping every KEEPALIVE, which also keeps the routers open.  While
 * any packet is unanswered, it pings every REPEAT_PING.  After STALL it counts as stalled, and
 * after SILENCE_MAX as silent.  Any packet revives it, until it ends after IDLE_TIMEOUT.
 * QUIC's clock runs slowly meanwhile, or its doubling delays would outlast a gap in reception.
 *
 * Streams end only with FIN.  If the daemon has closed a socket, the peer's further bytes are
 * discarded until its daemon has noticed and closes too.
 */
#include "reach/tunnel.h"
#include "base/duration.h"
#include "os/fdio.h"
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <ngtcp2/ngtcp2.h>
#include <ngtcp2/ngtcp2_crypto.h>
#include <ngtcp2/ngtcp2_crypto_gnutls.h>
#include <stdlib.h>

#define KEEPALIVE (10 * SECOND_USEC) /* of the client; the server waits a second longer */
#define STALL (3 * SECOND_USEC / 2)
#define REPEAT_PING (SECOND_USEC / 2)
#define SILENCE_MAX (6 * SECOND_USEC)
#define DOUBT_MAX (3 * SECOND_USEC) /* of silence that ends a tunnel after tunnel_doubt() */
#define IDLE_TIMEOUT (30 * SECOND_USEC) /* ngtcp2 counts it too, and ignores forged packets */
#define SLOWDOWN 32 /* of QUIC's clock in a stalled tunnel */
#define NEVER UINT64_MAX

#define STREAM_WINDOW (2 << 20) /* allows 400 Mbit/s at a round trip of 40 ms */
#define TUNNEL_WINDOW (6 << 20)
#define PACKET_MAX NGTCP2_MAX_UDP_PAYLOAD_SIZE
#define PACKETS_PER_RUN 64 /* then the other sockets get their turn */
#define CONNECTION_ID_LEN 8

#define PROTOCOL "peerfs/1" /* for ALPN, and the name of the pre-shared key */
#define TLS_PRIORITIES                                                                             \
	"NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:+AES-128-GCM:+CHACHA20-POLY1305:-GROUP-ALL:"    \
	"+GROUP-X25519:+GROUP-SECP256R1:-KX-ALL:+ECDHE-PSK:%DISABLE_TLS13_COMPAT_MODE"

/* Debian 12 has version 0.12, from before the interface became stable. */
#if NGTCP2_VERSION_NUM < 0x010000
typedef ngtcp2_conn_stat ngtcp2_conn_info;
typedef ngtcp2_connection_close_error ngtcp2_ccerr;
#define ngtcp2_conn_get_conn_info ngtcp2_conn_get_conn_stat
#define ngtcp2_ccerr_default ngtcp2_connection_close_error_default
#endif

struct tunnel {
	enum tunnel_state state;
	struct tunnel_path path;
	struct rendezvous_keys keys;
	bool is_client, is_draining;
	struct tunnel_stream *streams; /* the oldest first */
	int64_t last_served; /* the stream that was sent from last */

	uint64_t waiting_since; /* for any packet from the peer, or NEVER */
	bool is_doubted;
	uint64_t drained_at; /* when a draining tunnel's last stream was closed here, or NEVER */

	uint64_t clock_usec; /* when QUIC's clock was last read */
	ngtcp2_tstamp quic_now;
	ngtcp2_conn *quic;
	ngtcp2_crypto_conn_ref reference;
	gnutls_session_t tls;
	gnutls_psk_client_credentials_t client_credentials;
};

static gnutls_priority_t priorities;
static gnutls_psk_server_credentials_t server_credentials;

static ngtcp2_tstamp nanoseconds(uint64_t usec)
{
	return usec * NGTCP2_MICROSECONDS;
}

static uint64_t slowdown(const struct tunnel *t)
{
	return t->state == TUNNEL_STALLED || t->state == TUNNEL_SILENT ? SLOWDOWN : 1;
}

static ngtcp2_tstamp quic_time(struct tunnel *t, uint64_t now_usec)
{
	t->quic_now += nanoseconds(now_usec - t->clock_usec) / slowdown(t);
	t->clock_usec = now_usec;
	return t->quic_now;
}

/* QUIC sees the same two made-up addresses on every path, because it never migrates. */
static ngtcp2_path quic_path(void)
{
	static struct sockaddr_in address = {.sin_family = AF_INET};
	const ngtcp2_addr end = {(ngtcp2_sockaddr *)&address, sizeof(address)};

	return (ngtcp2_path){.local = end, .remote = end};
}

/* ---- streams ---- */

static struct tunnel_stream *add_stream(struct tunnel *t, int64_t id, int fd)
{
	struct tunnel_stream **link = &t->streams;

	while (*link)
		link = &(*link)->next;
	*link = tunnel_stream_new(id, fd);
	return *link;
}

static int on_stream_open(ngtcp2_conn *quic, int64_t id, void *tunnel)
{
	struct tunnel_stream *stream = add_stream(tunnel, id, -1);

	if (!stream)
		return NGTCP2_ERR_CALLBACK_FAILURE;
	return ngtcp2_conn_set_stream_user_data(quic, id, stream);
}

static int on_stream_data(ngtcp2_conn *quic, uint32_t flags, int64_t id, uint64_t offset,
			  const uint8_t *data, size_t len, void *tunnel, void *arg)
{
	struct tunnel_stream *stream = arg;

	(void)quic, (void)id, (void)offset, (void)tunnel;
	if (!stream || !tunnel_stream_received(stream, (struct bytes){data, len}))
		return NGTCP2_ERR_CALLBACK_FAILURE;
	stream->has_peer_end |= (flags & NGTCP2_STREAM_DATA_FLAG_FIN) != 0;
	return 0;
}

static int on_stream_acknowledged(ngtcp2_conn *quic, int64_t id, uint64_t offset, uint64_t len,
				  void *tunnel, void *stream)
{
	(void)quic, (void)id, (void)offset, (void)tunnel;
	if (stream)
		tunnel_stream_acknowledged(stream, (size_t)len);
	return 0;
}

static int on_stream_close(ngtcp2_conn *quic, uint32_t flags, int64_t id, uint64_t error,
			   void *tunnel, void *arg)
{
	struct tunnel_stream *stream = arg;

	(void)quic, (void)flags, (void)id, (void)error, (void)tunnel;
	if (!stream)
		return 0;
	stream->is_closed = true;
	stream->has_peer_end = stream->has_local_end = stream->has_sent_end = true;
	return 0;
}

void tunnel_open_stream(struct tunnel *t, int take_fd)
{
	int64_t id;

	if (t->state == TUNNEL_HANDSHAKE || t->state == TUNNEL_ENDED || t->is_draining ||
	    ngtcp2_conn_open_bidi_stream(t->quic, &id, NULL) != 0) {
		fdio_cleanup(&take_fd);
		return;
	}
	struct tunnel_stream *stream = add_stream(t, id, take_fd);

	if (!stream) {
		fdio_cleanup(&take_fd);
		t->state = TUNNEL_ENDED;
		return;
	}
	(void)ngtcp2_conn_set_stream_user_data(t->quic, id, stream);
}

bool tunnel_next_incoming(struct tunnel *t)
{
	for (struct tunnel_stream *stream = t->streams; stream; stream = stream->next) {
		if (!stream->is_announced) {
			stream->is_announced = true;
			return true;
		}
	}
	return false;
}

void tunnel_accept_stream(struct tunnel *t, int take_fd)
{
	for (struct tunnel_stream *stream = t->streams; stream; stream = stream->next) {
		if (stream->is_announced && tunnel_stream_needs_socket(stream)) {
			tunnel_stream_attach(stream, take_fd);
			return;
		}
	}
	fdio_cleanup(&take_fd);
}

/* Pass received bytes to the daemon, let the peer send as many more, and free ended streams. */
static void flush_streams(struct tunnel *t)
{
	for (struct tunnel_stream **link = &t->streams; *link;) {
		struct tunnel_stream *stream = *link;

		if (t->is_draining && tunnel_stream_needs_socket(stream))
			tunnel_stream_attach(stream, -1);
		const size_t len = tunnel_stream_flush(stream);

		if (len > 0) {
			(void)ngtcp2_conn_extend_max_stream_offset(t->quic, stream->id, len);
			ngtcp2_conn_extend_max_offset(t->quic, len);
		}
		if (!stream->is_closed || !stream->is_discarding) {
			link = &stream->next;
			continue;
		}
		if (!ngtcp2_conn_is_local_stream(t->quic, stream->id))
			ngtcp2_conn_extend_max_streams_bidi(t->quic, 1);
		*link = stream->next;
		tunnel_stream_free(stream);
	}
}

/* ---- sending ---- */

static bool can_send(struct tunnel *t, struct tunnel_stream *stream)
{
	if (stream->has_sent_end)
		return false;
	if (tunnel_stream_unsent(stream).len == 0)
		return stream->has_local_end;
	return ngtcp2_conn_get_max_data_left(t->quic) > 0 &&
	       ngtcp2_conn_get_max_stream_data_left(t->quic, stream->id) > 0;
}

/* Return the stream whose turn it is, by the order of their IDs, or NULL. */
static struct tunnel_stream *next_sender(struct tunnel *t)
{
	struct tunnel_stream *best = NULL;
	uint64_t best_distance = 0;

	for (struct tunnel_stream *stream = t->streams; stream; stream = stream->next) {
		const uint64_t distance = (uint64_t)(stream->id - t->last_served - 1);

		if ((!best || distance < best_distance) && can_send(t, stream)) {
			best = stream;
			best_distance = distance;
		}
	}
	return best;
}

/* Add a stream's data to a packet, and return as ngtcp2_conn_write_stream(). */
static ngtcp2_ssize write_stream(struct tunnel *t, struct tunnel_stream *stream,
				 uint8_t packet[PACKET_MAX], uint64_t now_usec)
{
	const struct bytes data = tunnel_stream_unsent(stream);
	const bool is_end = data.len == 0;
	const uint32_t flags =
		NGTCP2_WRITE_STREAM_FLAG_MORE | (is_end ? NGTCP2_WRITE_STREAM_FLAG_FIN : 0);
	ngtcp2_ssize taken = -1;
	const ngtcp2_ssize result =
		ngtcp2_conn_write_stream(t->quic, NULL, NULL, packet, PACKET_MAX, &taken, flags,
					 stream->id, data.at, data.len, quic_time(t, now_usec));

	if (result == NGTCP2_ERR_STREAM_SHUT_WR || result == NGTCP2_ERR_STREAM_NOT_FOUND) {
		stream->has_sent_end = stream->has_local_end = true; /* The peer has reset it. */
		return NGTCP2_ERR_WRITE_MORE;
	}
	if (taken >= 0) {
		tunnel_stream_sent(stream, (size_t)taken);
		stream->has_sent_end = is_end;
		t->last_served = stream->id;
	}
	return result;
}

/* Build a packet.  Returns its length, 0 if none may be sent now, or an error of ngtcp2. */
static ngtcp2_ssize write_packet(struct tunnel *t, uint8_t packet[PACKET_MAX], uint64_t now_usec)
{
	struct tunnel_stream *stream;

	while ((stream = next_sender(t))) {
		const ngtcp2_ssize result = write_stream(t, stream, packet, now_usec);

		if (result == NGTCP2_ERR_STREAM_DATA_BLOCKED)
			break;
		if (result != NGTCP2_ERR_WRITE_MORE)
			return result;
	}
	return ngtcp2_conn_write_pkt(t->quic, NULL, NULL, packet, PACKET_MAX,
				     quic_time(t, now_usec));
}

/* Send bursts while pacing allows.  After a late wake-up, several are due.  Returns false on a
 * fatal error. */
static bool send_packets(struct tunnel *t, uint64_t now_usec)
{
	const size_t burst = MAX(ngtcp2_conn_get_send_quantum(t->quic) / PACKET_MAX, 1);
	uint8_t packet[PACKET_MAX];

	for (size_t sent = 1;; sent++) {
		const ngtcp2_ssize len = write_packet(t, packet, now_usec);

		if (len < 0)
			return false;
		if (len > 0)
			udp_send(t->path.socket, &t->path.peer, (struct bytes){packet, (size_t)len},
				 0);
		if (len > 0 && sent % burst != 0)
			continue;
		ngtcp2_conn_update_pkt_tx_time(t->quic, quic_time(t, now_usec));
		if (len == 0 || sent >= PACKETS_PER_RUN)
			return true;
	}
}

/* ---- liveness ---- */

/* QUIC does not repeat a lost ping, so this does. */
static void set_keepalive(struct tunnel *t)
{
	ngtcp2_duration interval = nanoseconds(t->is_client ? KEEPALIVE : KEEPALIVE + SECOND_USEC);

	if (t->waiting_since != NEVER && t->state != TUNNEL_HANDSHAKE)
		interval = MAX(nanoseconds(REPEAT_PING), ngtcp2_conn_get_pto(t->quic));
	ngtcp2_conn_set_keep_alive_timeout(t->quic, interval / slowdown(t));
}

void tunnel_doubt(struct tunnel *t, uint64_t now_usec)
{
	if (t->state == TUNNEL_HANDSHAKE || t->state == TUNNEL_ENDED)
		return;
	t->is_doubted = true;
	t->waiting_since = MIN(t->waiting_since, now_usec);
	t->state = TUNNEL_STALLED;
	set_keepalive(t);
}

/* Change the state of a tunnel that gets no answer.  Returns the time of the next check. */
static uint64_t check_silence(struct tunnel *t, uint64_t now_usec)
{
	ngtcp2_conn_info info;

	ngtcp2_conn_get_conn_info(t->quic, &info);
	if (info.bytes_in_flight > 0)
		t->waiting_since = MIN(t->waiting_since, now_usec);
	if (t->waiting_since == NEVER)
		return NEVER;
	const uint64_t stall_at = t->waiting_since + STALL;
	const uint64_t silent_at = t->waiting_since + (t->is_doubted ? DOUBT_MAX : SILENCE_MAX);

	if (now_usec >= silent_at) {
		const bool may_recover = t->state != TUNNEL_HANDSHAKE && !t->is_doubted;
		const uint64_t end_at = may_recover ? t->waiting_since + IDLE_TIMEOUT : silent_at;

		t->state = now_usec < end_at ? TUNNEL_SILENT : TUNNEL_ENDED;
		return now_usec < end_at ? end_at : NEVER;
	}
	if (now_usec >= stall_at && t->state == TUNNEL_UP)
		t->state = TUNNEL_STALLED;
	return t->state == TUNNEL_UP ? stall_at : silent_at;
}

void tunnel_set_draining(struct tunnel *t, bool is_draining)
{
	t->is_draining = is_draining;
	t->drained_at = NEVER;
}

static void send_close(struct tunnel *t, uint64_t now_usec)
{
	uint8_t packet[PACKET_MAX];
	ngtcp2_ccerr no_error;

	ngtcp2_ccerr_default(&no_error);
	const ngtcp2_ssize len = ngtcp2_conn_write_connection_close(
		t->quic, NULL, NULL, packet, sizeof(packet), &no_error, quic_time(t, now_usec));

	if (len > 0)
		udp_send(t->path.socket, &t->path.peer, (struct bytes){packet, (size_t)len}, 0);
	t->state = TUNNEL_ENDED;
}

/* End a draining tunnel that the daemon no longer uses.  The peer cannot delay that by more than
 * SILENCE_MAX.  Returns the time of the next check. */
static uint64_t check_drained(struct tunnel *t, uint64_t now_usec)
{
	if (!t->is_draining || t->state == TUNNEL_ENDED)
		return NEVER;
	for (const struct tunnel_stream *stream = t->streams; stream; stream = stream->next)
		if (!stream->has_local_end && !stream->is_hung_up)
			return NEVER;
	t->drained_at = MIN(t->drained_at, now_usec);
	if (!t->streams || now_usec >= t->drained_at + SILENCE_MAX)
		send_close(t, now_usec);
	return t->drained_at + SILENCE_MAX;
}

uint64_t tunnel_run(struct tunnel *t, uint64_t now_usec)
{
	const ngtcp2_tstamp now = quic_time(t, now_usec);

	if (t->state == TUNNEL_ENDED)
		return NEVER;
	flush_streams(t);
	if ((ngtcp2_conn_get_expiry(t->quic) <= now && ngtcp2_conn_handle_expiry(t->quic, now)) ||
	    !send_packets(t, now_usec)) {
		t->state = TUNNEL_ENDED;
		return NEVER;
	}
	const uint64_t silence_at = check_silence(t, now_usec);
	const uint64_t drained_at = check_drained(t, now_usec);

	set_keepalive(t);
	const uint64_t left_usec = (MAX(ngtcp2_conn_get_expiry(t->quic), now) - now) / 1000 + 1;

	return MIN(MIN(silence_at, drained_at), now_usec + left_usec * slowdown(t));
}

bool tunnel_owns(const struct tunnel *t, struct bytes datagram)
{
	return rendezvous_is_for_tunnel(&t->keys, datagram);
}

void tunnel_receive(struct tunnel *t, const struct tunnel_path *path, struct bytes packet,
		    uint64_t now_usec)
{
	const ngtcp2_path fixed = quic_path();

	if (t->state == TUNNEL_ENDED || path->socket != t->path.socket ||
	    !reach_address_equal(&path->peer, &t->path.peer))
		return;
	/* No round trip may seem too short.  With a full window, make a retransmission due. */
	if (slowdown(t) > 1)
		t->quic_now += ngtcp2_conn_get_pto(t->quic) +
			       (ngtcp2_conn_get_cwnd_left(t->quic) ? 0 : nanoseconds(2 * STALL));
	if (ngtcp2_conn_read_pkt(t->quic, &fixed, &(ngtcp2_pkt_info){0}, packet.at, packet.len,
				 quic_time(t, now_usec)) != 0) {
		flush_streams(t); /* The peer's last bytes may have come just before its close. */
		t->state = TUNNEL_ENDED;
		return;
	}
	t->waiting_since = NEVER;
	t->is_doubted = false;
	if (ngtcp2_conn_get_handshake_completed(t->quic))
		t->state = TUNNEL_UP;
	set_keepalive(t);
}

/* ---- TLS ---- */

static ngtcp2_conn *get_quic(ngtcp2_crypto_conn_ref *reference)
{
	return ((struct tunnel *)reference->user_data)->quic;
}

static int get_server_key(gnutls_session_t tls, const char *name, gnutls_datum_t *ret)
{
	const ngtcp2_crypto_conn_ref *reference = gnutls_session_get_ptr(tls);
	const struct tunnel *t = reference->user_data;

	(void)name;
	ret->size = sizeof(t->keys.tunnel_key.b);
	ret->data = gnutls_malloc(ret->size);
	if (!ret->data)
		return -1;
	memcpy(ret->data, t->keys.tunnel_key.b, ret->size);
	return 0;
}

bool tunnel_init_library(void)
{
	uint8_t byte;

	if (gnutls_priority_init(&priorities, TLS_PRIORITIES, NULL) < 0 ||
	    gnutls_psk_allocate_server_credentials(&server_credentials) < 0)
		return false;
	gnutls_psk_set_server_credentials_function(server_credentials, get_server_key);
	return gnutls_rnd(GNUTLS_RND_RANDOM, &byte, sizeof(byte)) == 0;
}

static bool configure_client(struct tunnel *t)
{
	const gnutls_datum_t key = {t->keys.tunnel_key.b, sizeof(t->keys.tunnel_key.b)};

	return ngtcp2_crypto_gnutls_configure_client_session(t->tls) == 0 &&
	       gnutls_psk_allocate_client_credentials(&t->client_credentials) == 0 &&
	       gnutls_psk_set_client_credentials(t->client_credentials, PROTOCOL, &key,
						 GNUTLS_PSK_KEY_RAW) == 0 &&
	       gnutls_credentials_set(t->tls, GNUTLS_CRD_PSK, t->client_credentials) == 0;
}

static bool configure_server(struct tunnel *t)
{
	return ngtcp2_crypto_gnutls_configure_server_session(t->tls) == 0 &&
	       gnutls_credentials_set(t->tls, GNUTLS_CRD_PSK, server_credentials) == 0;
}

static bool start_tls(struct tunnel *t)
{
	uint8_t protocol[] = PROTOCOL;
	const gnutls_datum_t alpn = {protocol, sizeof(protocol) - 1};
	const unsigned side = t->is_client ? GNUTLS_CLIENT : GNUTLS_SERVER;

	if (gnutls_init(&t->tls, side | GNUTLS_NO_TICKETS | GNUTLS_NO_END_OF_EARLY_DATA) < 0) {
		t->tls = NULL;
		return false;
	}
	t->reference = (ngtcp2_crypto_conn_ref){.get_conn = get_quic, .user_data = t};
	gnutls_session_set_ptr(t->tls, &t->reference);
	ngtcp2_conn_set_tls_native_handle(t->quic, t->tls);
	return gnutls_priority_set(t->tls, priorities) == 0 &&
	       gnutls_alpn_set_protocols(t->tls, &alpn, 1, GNUTLS_ALPN_MANDATORY) == 0 &&
	       (t->is_client ? configure_client(t) : configure_server(t));
}

/* ---- QUIC ---- */

static void fill_randomly(uint8_t *to, size_t len, const ngtcp2_rand_ctx *context)
{
	const int error = gnutls_rnd(GNUTLS_RND_RANDOM, to, len);

	(void)context;
	assert(!error);
}

static ngtcp2_cid new_connection_id(const struct tunnel *t)
{
	ngtcp2_cid id = {.datalen = CONNECTION_ID_LEN};

	fill_randomly(id.data, id.datalen, NULL);
	memcpy(id.data, t->keys.tag, sizeof(t->keys.tag));
	return id;
}

static int on_new_connection_id(ngtcp2_conn *quic, ngtcp2_cid *id, uint8_t *token, size_t len,
				void *tunnel)
{
	(void)quic;
	assert(len == CONNECTION_ID_LEN);
	*id = new_connection_id(tunnel);
	fill_randomly(token, NGTCP2_STATELESS_RESET_TOKENLEN, NULL);
	return 0;
}

static const ngtcp2_callbacks callbacks = {
	.client_initial = ngtcp2_crypto_client_initial_cb,
	.recv_client_initial = ngtcp2_crypto_recv_client_initial_cb,
	.recv_crypto_data = ngtcp2_crypto_recv_crypto_data_cb,
	.recv_retry = ngtcp2_crypto_recv_retry_cb,
	.encrypt = ngtcp2_crypto_encrypt_cb,
	.decrypt = ngtcp2_crypto_decrypt_cb,
	.hp_mask = ngtcp2_crypto_hp_mask_cb,
	.update_key = ngtcp2_crypto_update_key_cb,
	.delete_crypto_aead_ctx = ngtcp2_crypto_delete_crypto_aead_ctx_cb,
	.delete_crypto_cipher_ctx = ngtcp2_crypto_delete_crypto_cipher_ctx_cb,
	.get_path_challenge_data = ngtcp2_crypto_get_path_challenge_data_cb,
	.version_negotiation = ngtcp2_crypto_version_negotiation_cb,
	.rand = fill_randomly,
	.get_new_connection_id = on_new_connection_id,
	.stream_open = on_stream_open,
	.recv_stream_data = on_stream_data,
	.acked_stream_data_offset = on_stream_acknowledged,
	.stream_close = on_stream_close,
};

/* Create the connection.  first is the header of the client's first packet, or NULL on a client. */
static bool start_quic(struct tunnel *t, const ngtcp2_pkt_hd *first, uint64_t now_usec)
{
	const ngtcp2_path path = quic_path();
	const ngtcp2_cid own_id = new_connection_id(t);
	const ngtcp2_cid peer_id = first ? first->scid : new_connection_id(t);
	ngtcp2_transport_params params;
	ngtcp2_settings settings;

	ngtcp2_settings_default(&settings);
	settings.initial_ts = quic_time(t, now_usec);
	settings.cc_algo = NGTCP2_CC_ALGO_BBR; /* The default, CUBIC, collapses at 1% loss. */
	settings.handshake_timeout = nanoseconds(SILENCE_MAX);
	settings.max_tx_udp_payload_size = PACKET_MAX;
	settings.no_pmtud = 1;

	ngtcp2_transport_params_default(&params);
	params.initial_max_streams_bidi = REACH_STREAMS_MAX;
	params.initial_max_stream_data_bidi_local = STREAM_WINDOW;
	params.initial_max_stream_data_bidi_remote = STREAM_WINDOW;
	params.initial_max_data = TUNNEL_WINDOW;
	params.max_idle_timeout = nanoseconds(IDLE_TIMEOUT);
	params.disable_active_migration = 1;
	if (!first)
		return ngtcp2_conn_client_new(&t->quic, &peer_id, &own_id, &path,
					      NGTCP2_PROTO_VER_V1, &callbacks, &settings, &params,
					      NULL, t) == 0;
	params.original_dcid = first->dcid;
#if NGTCP2_VERSION_NUM >= 0x010000
	params.original_dcid_present = 1;
#endif
	return ngtcp2_conn_server_new(&t->quic, &peer_id, &own_id, &path, NGTCP2_PROTO_VER_V1,
				      &callbacks, &settings, &params, NULL, t) == 0;
}

static struct tunnel *new_tunnel(const struct tunnel_path *path, const struct rendezvous_keys *keys,
				 const ngtcp2_pkt_hd *first, uint64_t now_usec)
{
	struct tunnel *t = malloc(sizeof(*t));

	if (!t)
		return NULL;
	*t = (struct tunnel){.state = TUNNEL_HANDSHAKE,
			     .path = {udp_ref(path->socket), path->peer},
			     .keys = *keys,
			     .is_client = !first,
			     .waiting_since = NEVER,
			     .drained_at = NEVER};
	if (!start_quic(t, first, now_usec))
		t->quic = NULL;
	if (t->quic && start_tls(t))
		return t;
	t->state = TUNNEL_ENDED;
	tunnel_free(t, now_usec);
	return NULL;
}

struct tunnel *tunnel_connect(const struct tunnel_path *path, const struct rendezvous_keys *keys,
			      uint64_t now_usec)
{
	return new_tunnel(path, keys, NULL, now_usec);
}

struct tunnel *tunnel_accept(const struct tunnel_path *path, const struct rendezvous_keys *keys,
			     struct bytes packet, uint64_t now_usec)
{
	ngtcp2_pkt_hd first;

	if (ngtcp2_accept(&first, packet.at, packet.len) != 0 ||
	    first.version != NGTCP2_PROTO_VER_V1)
		return NULL;
	struct tunnel *t = new_tunnel(path, keys, &first, now_usec);

	if (!t)
		return NULL;
	tunnel_receive(t, path, packet, now_usec);
	if (t->state != TUNNEL_ENDED)
		return t;
	tunnel_free(t, now_usec);
	return NULL;
}

void tunnel_free(struct tunnel *t, uint64_t now_usec)
{
	if (!t)
		return;
	if (t->state != TUNNEL_ENDED)
		send_close(t, now_usec);
	if (t->quic)
		ngtcp2_conn_del(t->quic);
	if (t->tls)
		gnutls_deinit(t->tls);
	if (t->client_credentials)
		gnutls_psk_free_client_credentials(t->client_credentials);
	while (t->streams) {
		struct tunnel_stream *stream = t->streams;

		t->streams = stream->next;
		tunnel_stream_free(stream);
	}
	udp_unref(&t->path.socket);
	free(t);
}

enum tunnel_state tunnel_state(const struct tunnel *t)
{
	return t->state;
}

const struct tunnel_path *tunnel_path(const struct tunnel *t)
{
	return &t->path;
}

struct tunnel_stream *tunnel_streams(const struct tunnel *t)
{
	return t->streams;
}
