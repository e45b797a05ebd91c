// SPDX-License-Identifier: MIT
/*
 * reach_link.c - the daemon's end of the connection to peerfs-reach
 *
 * Each wish becomes a target with a number.  While the DHT is on, this module keeps connecting to
 * peerfs-reach, and tells each new connection everything.  When a target's tunnel is up, both
 * devices dial through it, and meet.c keeps one session for each folder.
 *
 * peerfs-reach is not trusted:
 *
 * I1  It gets derived secrets and socket pairs, but no key, device id or folder id.
 * I2  A stream carries only a session with its target's device, or a join of its target's folder
 *     (fits_route() in meet.c).  Its handshakes have a budget, like those of one address.
 * I3  No call waits for it.  If it does not read, or sends an invalid message, the connection ends.
 * I4  Without consent there is no connection, and peerfs-reach is silent without one.
 */
#include "net/reach_link.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "base/ratelimit.h"
#include "codec/reach_secret.h"
#include "net/link_impl.h"
#include "os/addresses.h"
#include "os/companion.h"
#include "os/fdio.h"
#include <unistd.h>

#define RETRY_MIN_MS 100
#define RETRY_MAX_MS 5000
#define HURRY_EVERY_MS 5000
#define MESSAGES_PER_TURN 64 /* before other connections are served */
#define CONTROL_BUFFER (256 << 10) /* bytes; enough to replace all targets at once */
#define STREAM_BUFFER (64 << 10) /* Urgent messages cannot overtake the bytes in it. */

struct target {
	struct reach_wish wish;
	uint32_t id;
	bool is_known;
	enum reach_target_state state;
	uint64_t connected_ms; /* when the state last became REACH_CONNECTED */
	uint64_t hurry_ms; /* the rate limit of REACH_HURRY */
};

struct channel { /* one connection; libuv releases it later than this module */
	uv_poll_t poll;
	struct reach_link *owner;
	struct link *link;
	int fd;
};

struct reach_link {
	struct link *link;
	char *dir;
	void (*changed)(void *arg);
	void *arg;
	enum reach_program_state program;
	char nodes[REACH_NODES_MAX + 1];
	struct reach_address mapped;
	struct reach_self self;
	struct channel *channel; /* or NULL */
	uv_timer_t retry;
	uint64_t retry_ms; /* the next pause */
	struct target targets[REACH_LINK_WISHES_MAX];
	size_t count;
	uint32_t last_id; /* of targets and tests */
};

static_assert(REACH_LINK_WISHES_MAX <= REACH_TARGETS_MAX, "peerfs-reach ignores no target");

/* ---- the connection ---- */

static void on_retry(uv_timer_t *timer);

static void retry_later(struct reach_link *r)
{
	(void)uv_timer_start(&r->retry, on_retry, r->retry_ms, 0);
	r->retry_ms = MIN(2 * r->retry_ms, (uint64_t)RETRY_MAX_MS);
}

static void on_channel_closed(uv_handle_t *handle)
{
	struct channel *c = handle->data;
	struct link *l = c->link;

	free(c);
	link_handle_closed(l);
}

static void disconnect(struct reach_link *r, enum reach_program_state program)
{
	if (r->channel) {
		uv_close((uv_handle_t *)&r->channel->poll, on_channel_closed);
		(void)close(r->channel->fd);
	}
	r->channel = NULL;
	r->program = program;
	r->self = (struct reach_self){.test_id = 0};
	for (size_t k = 0; k < r->count; k++)
		r->targets[k].is_known = false;
	if (program == REACH_PROGRAM_OFF)
		(void)uv_timer_stop(&r->retry);
	else
		retry_later(r);
	if (!r->link->freeing)
		r->changed(r->arg);
}

/* Send a message, and a copy of the descriptor pass unless that is -1. */
static bool send_message(struct reach_link *r, const struct reach_message *m, int pass)
{
	auto_wr w = {0};

	if (!r->channel)
		return false;
	reach_protocol_encode(&w, m);
	if (!w.bad && fdio_send(r->channel->fd, (const char *)w.at, w.len, pass) == (ssize_t)w.len)
		return true;
	disconnect(r, REACH_PROGRAM_ABSENT); /* I3 */
	return false;
}

static void send_plain(struct reach_link *r, enum reach_type type, uint32_t id)
{
	(void)send_message(r, &(struct reach_message){.type = type, .id = id}, -1);
}

static void send_start(struct reach_link *r)
{
	const struct reach_message m = {.type = REACH_START, .nodes = bytes_text(r->nodes)};

	(void)send_message(r, &m, -1);
}

static void send_mapped(struct reach_link *r)
{
	const struct reach_message m = {.type = REACH_MAPPED, .mapped = r->mapped};

	(void)send_message(r, &m, -1);
}

static void send_find(struct reach_link *r, const struct target *t)
{
	const struct hello_self *self = &r->link->self;
	struct reach_message m = {.type = REACH_FIND, .id = t->id};

	m.find.polling = t->wish.polling;
	if (t->wish.kind == REACH_WISH_MEMBER) {
		if (reach_secret_of_pair(&self->device, self->noise.secret, &t->wish.peer,
					 m.find.secret))
			return; /* Such a device cannot complete a handshake either. */
		m.find.is_leader = memcmp(&self->device, &t->wish.peer, sizeof(self->device)) < 0;
	} else {
		memcpy(m.find.secret, t->wish.secret, sizeof(m.find.secret));
		m.find.is_leader = t->wish.kind == REACH_WISH_GUEST;
	}
	(void)send_message(r, &m, -1);
}

/* ---- streams ---- */

/* Name a source for the budgets.  No packet comes from a multicast address. */
static struct budget_source source_of(const struct reach_wish *wish)
{
	struct budget_source source = {{0xff}};
	struct hash digest;

	hash_keyed(wish->secret, BYTES_OF(wish->peer.b), &digest);
	memcpy(source.b + 1, digest.b, sizeof(source.b) - 1);
	return source;
}

/* Start a handshake on a new stream.  k is the keep to dial, or NULL to accept a stream. */
static void add_stream(struct reach_link *r, const struct target *t, const struct keep *k)
{
	const struct conn_route route = {.path = LINK_TUNNEL,
					 .folder = k ? k->folder : t->wish.folder,
					 .peer = t->wish.peer,
					 .is_for_guest = t->wish.kind == REACH_WISH_GUEST,
					 .source = source_of(&t->wish)};
	const struct reach_message m = {.type = k ? REACH_OPEN : REACH_ACCEPT, .id = t->id};
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) < 0)
		return; /* The next round of dials tries again. */
	(void)setsockopt(ends[0], SOL_SOCKET, SO_SNDBUF, &(int){STREAM_BUFFER}, sizeof(int));
	const bool is_sent = send_message(r, &m, ends[1]);

	(void)close(ends[1]);
	if (is_sent)
		conn_adopt(r->link, ends[0], &route, k != NULL);
	else
		(void)close(ends[0]);
}

static bool is_working(const struct conn *c)
{
	return c->state == CONN_UP && !c->session && !c->probe.stalled && !c->introduction;
}

static bool leads_to(const struct target *t, const struct keep *k)
{
	if (t->wish.kind == REACH_WISH_GUEST || !device_equal(&t->wish.peer, &k->who))
		return false;
	return t->wish.kind == REACH_WISH_MEMBER || (k->joining && k->folder == t->wish.folder);
}

/* Dial a keep through a target's tunnel, unless a session works or such a dial is under way. */
static void dial_through(struct reach_link *r, const struct target *t, const struct keep *k)
{
	if (!t->is_known || t->state != REACH_CONNECTED || !leads_to(t, k))
		return;
	for (const struct conn *c = r->link->conns; c; c = c->next)
		if (conn_is_with(c, k->folder, &k->who) &&
		    (is_working(c) || c->route.path == LINK_TUNNEL))
			return;
	add_stream(r, t, k);
}

/* ---- messages from peerfs-reach ---- */

static struct target *find_id(struct reach_link *r, uint32_t id)
{
	for (size_t k = 0; k < r->count; k++)
		if (r->targets[k].id == id)
			return &r->targets[k];
	return NULL;
}

/* Return true for an address that other networks can probably reach too. */
static bool is_public_ipv4(const struct sockaddr *address)
{
	char name[NETS_ADDR_TEXT];

	nets_name(address, name);
	return name[0] != '[' && name[0] != '0' && !nets_is_private(name) &&
	       !addresses_is_vpn(name);
}

/* Dial the port that a member's router has mapped.  The hint must not lead into this network. */
static void dial_mapped(struct reach_link *r, const struct keep *k, const struct reach_address *at)
{
	union nets_addr to = {.four = {.sin_family = AF_INET, .sin_port = htons(at->port)}};

	memcpy(&to.four.sin_addr, at->ip + 12, sizeof(to.four.sin_addr));
	if (at->port && is_public_ipv4(&to.any) && !conn_busy(r->link, k->folder, &k->who))
		dial_found(r->link, k->folder, &k->who, &to.any);
}

static void take_state(struct reach_link *r, struct target *t, const struct reach_target *news)
{
	const bool was_connected = t->is_known && t->state == REACH_CONNECTED;
	const bool has_connected = !was_connected && news->state == REACH_CONNECTED;

	t->is_known = true;
	t->state = news->state;
	if (has_connected)
		t->connected_ms = uv_now(r->link->loop);
	for (const struct keep *k = r->link->keeps; k; k = k->next) {
		if (has_connected)
			dial_through(r, t, k);
		if (leads_to(t, k))
			dial_mapped(r, k, &news->mapped);
	}
}

static void take_message(struct reach_link *r, const struct reach_message *m)
{
	struct target *t = find_id(r, m->id);

	if (m->type == REACH_SELF) {
		r->program = REACH_PROGRAM_RUNNING;
		r->self = m->self;
	} else if (t && m->type == REACH_TARGET) { /* Without t, it was forgotten meanwhile. */
		take_state(r, t, &m->target);
	} else if (t && t->wish.kind != REACH_WISH_INVITER) {
		assert(m->type == REACH_INCOMING);
		add_stream(r, t, NULL);
	}
}

/* Handle one packet.  Returns false if there was none, or if the connection has ended. */
static bool receive(struct reach_link *r)
{
	uint8_t packet[REACH_MESSAGE_MAX + 1];
	struct reach_message m;
	const ssize_t len = recv(r->channel->fd, packet, sizeof(packet), MSG_DONTWAIT);

	if (len < 0 && (errno == EAGAIN || errno == EINTR))
		return false;
	if (len <= 0) {
		disconnect(r, REACH_PROGRAM_ABSENT);
		return false;
	}
	if (reach_protocol_decode((struct bytes){packet, (size_t)len}, &m) ||
	    reach_protocol_is_from_daemon(m.type)) {
		disconnect(r, REACH_PROGRAM_INCOMPATIBLE);
		return false;
	}
	r->retry_ms = RETRY_MIN_MS;
	take_message(r, &m);
	r->changed(r->arg);
	return r->channel != NULL;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
	struct reach_link *r = ((struct channel *)poll->data)->owner;

	(void)events;
	if (status < 0) {
		disconnect(r, REACH_PROGRAM_ABSENT);
		return;
	}
	for (unsigned k = 0; k < MESSAGES_PER_TURN && receive(r); k++)
		continue;
}

static bool connect_channel(struct reach_link *r)
{
	const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return false;
	struct channel *c = malloc(sizeof(*c));

	if (!c || companion_connect(fd, r->dir, REACH_SOCKET) != 0 ||
	    uv_poll_init(r->link->loop, &c->poll, fd) != 0) {
		free(c);
		(void)close(fd);
		return false;
	}
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &(int){CONTROL_BUFFER}, sizeof(int));
	c->poll.data = c;
	c->owner = r;
	c->link = r->link;
	c->fd = fd;
	r->channel = c;
	r->link->handles++;
	(void)uv_poll_start(&c->poll, UV_READABLE, on_readable); /* The descriptor is new. */
	return true;
}

static void on_retry(uv_timer_t *timer)
{
	struct reach_link *r = timer->data;

	assert(r->program != REACH_PROGRAM_OFF && !r->channel); /* I4 */
	if (!connect_channel(r)) {
		retry_later(r);
		return;
	}
	send_start(r);
	if (r->mapped.port)
		send_mapped(r);
	for (size_t k = 0; k < r->count; k++)
		send_find(r, &r->targets[k]);
}

/* ---- calls from the transport ---- */

static void on_round(struct link *l, struct keep *k)
{
	for (size_t n = 0; n < l->reach->count; n++)
		dial_through(l->reach, &l->reach->targets[n], k);
}

static void on_moved(struct link *l)
{
	send_plain(l->reach, REACH_MOVED, 0);
}

static void on_stalled(struct link *l)
{
	l->reach->changed(l->reach->arg);
}

static void on_retry_closed(uv_handle_t *handle)
{
	struct reach_link *r = handle->data;
	struct link *l = r->link;

	free(r->dir);
	explicit_bzero(r->targets, sizeof(r->targets));
	free(r);
	link_handle_closed(l);
}

static void on_free(struct link *l)
{
	disconnect(l->reach, REACH_PROGRAM_OFF);
	uv_close((uv_handle_t *)&l->reach->retry, on_retry_closed);
}

/* ---- calls from the owner ---- */

struct reach_link *reach_link_new(struct link *l, const char *dir, void (*changed)(void *arg),
				  void *arg)
{
	static const struct link_reach_hooks hooks = {
		.round = on_round, .moved = on_moved, .stalled = on_stalled, .free = on_free};
	struct reach_link *r = calloc(1, sizeof(*r));
	char *copy = strdup(dir);

	if (!r || !copy) {
		free(r);
		free(copy);
		return NULL;
	}
	r->link = l;
	r->dir = copy;
	r->changed = changed;
	r->arg = arg;
	(void)uv_timer_init(l->loop, &r->retry); /* cannot fail */
	r->retry.data = r;
	l->handles++;
	l->reach = r;
	l->reach_hooks = &hooks;
	return r;
}

static void announce(struct link *l, enum reach_consent consent)
{
	const uint64_t features = (l->features & ~FEATURES_DHT) | reach_rule_features_of(consent);

	if (features == l->features)
		return;
	l->features = features;
	for (struct conn *c = l->conns; c; c = c->next)
		if (c->state == CONN_UP && !c->session)
			conn_repeat_features(c);
}

static void turn_off(struct reach_link *r)
{
	r->count = 0;
	disconnect(r, REACH_PROGRAM_OFF);
	for (struct conn *c = r->link->conns; c; c = c->next)
		if (c->route.path == LINK_TUNNEL)
			conn_doom(c, ERR_CLOSED);
}

void reach_link_configure(struct reach_link *r, enum reach_consent consent, const char *nodes)
{
	const bool has_new_nodes = strcmp(nodes, r->nodes) != 0;

	assert(strlen(nodes) < sizeof(r->nodes));
	announce(r->link, consent);
	(void)snprintf(r->nodes, sizeof(r->nodes), "%s", nodes);
	if (consent != REACH_CONSENT_YES) {
		turn_off(r);
	} else if (!r->channel) {
		r->retry_ms = RETRY_MIN_MS;
		r->program = REACH_PROGRAM_ABSENT;
		(void)uv_timer_start(&r->retry, on_retry, 0, 0);
	} else if (has_new_nodes) {
		send_start(r);
	}
}

/* Compare all except the polling. */
static bool is_same_wish(const struct reach_wish *a, const struct reach_wish *b)
{
	return a->kind == b->kind && a->folder == b->folder && device_equal(&a->peer, &b->peer) &&
	       memcmp(a->secret, b->secret, sizeof(a->secret)) == 0;
}

/* Return the position of a wish's target, or the number of targets. */
static size_t find_wish(const struct reach_link *r, const struct reach_wish *wish)
{
	size_t k = 0;

	while (k < r->count && !is_same_wish(&r->targets[k].wish, wish))
		k++;
	return k;
}

/* A revoked device must not hold its tunnel open, which would show it this device's next address.
 */
static void drop_outsiders(struct reach_link *r, const struct reach_wish *wish)
{
	const struct budget_source source = source_of(wish);

	for (struct conn *c = r->link->conns; c; c = c->next)
		if (memcmp(&c->from, &source, sizeof(source)) == 0 &&
		    (c->state < CONN_UP || c->stranger))
			conn_doom(c, ERR_CLOSED);
}

static void forget_others(struct reach_link *r, const struct reach_wish *wishes, size_t count)
{
	for (size_t k = r->count; k-- > 0;) {
		bool is_wanted = false;

		for (size_t n = 0; n < count && !is_wanted; n++)
			is_wanted = is_same_wish(&r->targets[k].wish, &wishes[n]);
		if (is_wanted)
			continue;
		if (r->targets[k].wish.kind == REACH_WISH_MEMBER)
			drop_outsiders(r, &r->targets[k].wish);
		send_plain(r, REACH_FORGET, r->targets[k].id);
		r->targets[k] = r->targets[--r->count];
	}
}

/* Move the session of a finished join into the pair's tunnel.  The issuer can then use the tunnel
 * of the invitation for its next guest. */
static void leave_invitation(struct reach_link *r, const struct target *t)
{
	const struct budget_source source = source_of(&t->wish);

	if (t->wish.kind != REACH_WISH_MEMBER || !t->is_known || t->state != REACH_CONNECTED)
		return;
	for (const struct keep *k = r->link->keeps; k; k = k->next) {
		struct conn *c = leads_to(t, k) ? conn_find(r->link, k->folder, &k->who) : NULL;

		if (!c || k->joining || !c->dialled || c->route.path != LINK_TUNNEL ||
		    memcmp(&c->from, &source, sizeof(source)) == 0)
			continue;
		conn_end(c, ERR_CLOSED);
		dial_through(r, t, k);
	}
}

void reach_link_wish(struct reach_link *r, const struct reach_wish *wishes, size_t count)
{
	assert(count <= REACH_LINK_WISHES_MAX);
	assert(count == 0 || r->program != REACH_PROGRAM_OFF); /* I4 */
	forget_others(r, wishes, count);
	for (const struct reach_wish *wish = wishes; wish < wishes + count; wish++) {
		const size_t k = find_wish(r, wish);

		if (k == r->count)
			r->targets[r->count++] = (struct target){.id = ++r->last_id};
		else if (r->targets[k].wish.polling == wish->polling)
			continue;
		r->targets[k].wish = *wish;
		send_find(r, &r->targets[k]);
	}
	for (size_t k = 0; k < r->count; k++)
		leave_invitation(r, &r->targets[k]);
}

static bool parse_mapped(const char *text, size_t len, struct reach_address *ret)
{
	char host[LINK_ADDR_TEXT], port[8];
	struct reach_address address = {.ip = {[10] = 0xff, [11] = 0xff}};

	if (dial_split(text, len, host, port) || uv_inet_pton(AF_INET, host, address.ip + 12) != 0)
		return false;
	address.port = (uint16_t)strtoul(port, NULL, 10);
	*ret = address;
	return true;
}

void reach_link_set_mapped(struct reach_link *r, const char *list)
{
	struct reach_address mapped = {.port = 0};

	for (const char *at = list; *(at += strspn(at, ",")); at += strcspn(at, ","))
		if (parse_mapped(at, strcspn(at, ","), &mapped))
			break;
	if (mapped.port == r->mapped.port &&
	    memcmp(mapped.ip, r->mapped.ip, sizeof(mapped.ip)) == 0)
		return;
	r->mapped = mapped;
	send_mapped(r);
}

void reach_link_hurry(struct reach_link *r, const struct device_id *peer)
{
	const size_t k = find_wish(r, &(struct reach_wish){.peer = *peer});

	if (k == r->count || r->targets[k].state == REACH_CONNECTED)
		return;
	if (ratelimit_take(&r->targets[k].hurry_ms, 1, HURRY_EVERY_MS, uv_now(r->link->loop)))
		send_plain(r, REACH_HURRY, r->targets[k].id);
}

uint32_t reach_link_test(struct reach_link *r)
{
	const struct reach_message m = {.type = REACH_TEST, .id = ++r->last_id};

	return r->program == REACH_PROGRAM_RUNNING && send_message(r, &m, -1) ? m.id : 0;
}

/* ---- queries ---- */

enum reach_program_state reach_link_program(const struct reach_link *r)
{
	return r->program;
}

struct reach_self reach_link_self(const struct reach_link *r)
{
	return r->self;
}

struct reach_progress reach_link_progress(const struct reach_link *r, const struct reach_wish *wish)
{
	const size_t k = find_wish(r, wish);

	if (k == r->count || !r->targets[k].is_known)
		return (struct reach_progress){.is_known = false};
	const struct target *t = &r->targets[k];
	const uint64_t age_ms = uv_now(r->link->loop) - t->connected_ms;

	return (struct reach_progress){.is_known = true,
				       .state = t->state,
				       .is_fresh = t->state == REACH_CONNECTED &&
						   age_ms < r->link->times.half_open_ms};
}

enum reach_path reach_link_path(const struct reach_link *r, uint32_t folder,
				const struct device_id *peer)
{
	enum reach_path path = REACH_PATH_NONE;

	for (const struct conn *c = r->link->conns; c; c = c->next) {
		if (!is_working(c) || !device_equal(&c->who, peer))
			continue;
		if (c->route.path == LINK_TUNNEL)
			return REACH_PATH_TUNNEL;
		/* A third member arranges the other paths, and only for its own folder. */
		if (c->route.path == LINK_DIRECT || c->folder == folder)
			path = REACH_PATH_OTHER;
	}
	return path;
}

bool reach_link_is_absent(const struct reach_link *r, const struct device_id *peer)
{
	for (const struct conn *c = r->link->conns; c; c = c->next)
		if (is_working(c) && device_equal(&c->who, peer))
			return false;
	return true;
}

bool reach_link_has_session(const struct reach_link *r, uint32_t folder,
			    const struct device_id *peer)
{
	const struct conn *c = conn_find(r->link, folder, peer);

	return c && is_working(c);
}

bool reach_link_has_relay(const struct reach_link *r, uint32_t folder)
{
	for (const struct conn *c = r->link->conns; c; c = c->next) {
		union nets_addr peer;
		int len = sizeof(peer);

		/* Any other member may be behind the same firewall as this device. */
		if (!is_working(c) || c->folder != folder || !c->circuits.is_relay ||
		    !c->circuits.is_helper)
			continue;
		if (uv_tcp_getpeername(&c->tcp, &peer.any, &len) == 0 && is_public_ipv4(&peer.any))
			return true;
	}
	return false;
}
