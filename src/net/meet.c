// SPDX-License-Identifier: MIT
/*
 * meet.c - from a handshake to a session, and which of two sessions stays
 *
 * One session for each pair of devices and folder.  The side that accepts decides, when the third
 * message has come, and answers with a frame, so the other is up only once that is settled:
 *  - two devices that dial each other at once have both sent a third message and both wait: the
 *    one with the lower id refuses the other's, the one with the higher id gives up its own;
 *  - a dialler that finds a session when the second message comes says no more, unless that
 *    session is stalled (probe.c);
 *  - the lower one refuses a connection that it accepted before a session it dialled itself came
 *    up, since the third message may then be of a dial that its sender has given up;
 *  - any other session that was there is replaced: its other end would not dial if it still had it.
 * A connection through a relay or a tunnel loses against any other, both as a session and in a
 * simultaneous open.
 * A bulk connection has the same handshake and none of these rules: bulk.c says if it may stay.
 *
 * Loop thread; called by conn.c.
 */
#include "net/dial_log.h"
#include "net/link_impl.h"
#include "os/nets.h"
#include "os/tcp.h"
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>

#define UNSENT_MAX (128 << 10) /* left to the kernel: what lies there cannot be overtaken */
#define QUICK_PROBES 5 /* one each second */
#define QUICK_IDLE_SECONDS 3 /* before the first of them, on a local network */
#define LOCAL_RTT_USEC 20000 /* A VPN has private addresses too, but a longer round trip. */

/* Tell how near a peer is.  The kernel's round trip excludes the time that the daemons take. */
static void measure_distance(const struct conn *c, struct link_up *up)
{
	union nets_addr own = {.six = {0}}, other = {.six = {0}};
	socklen_t own_len = sizeof(own), other_len = sizeof(other);
	struct tcp_state state;
	uv_os_fd_t fd;

	if (uv_fileno((const uv_handle_t *)&c->tcp, &fd) != 0 || !tcp_state(fd, &state))
		return;
	up->rtt_usec = state.min_rtt_usec;
	if (getsockname(fd, &own.any, &own_len) == 0 &&
	    getpeername(fd, &other.any, &other_len) == 0)
		up->same_subnet = nets_share_subnet(&own, &other);
}
/* The kernel calls us when a third of its buffer (4 MiB) is free: with less, that stays empty. */
#define UNSENT_BULK_MAX (1536 << 10)

/* The first work on a curve: not before a dial is through, or a caller has knocked. */
static enum err begin(struct conn *c)
{
	uint8_t e_secret[32];

	c->hello = malloc(sizeof(*c->hello));
	if (!c->hello)
		return fail(ERR_NOMEM);
	rng_bytes(&c->link->rng, e_secret, sizeof(e_secret));
	hello_init(c->hello, &c->link->self, c->dialled, e_secret);
	if (c->session)
		hello_attach(c->hello, c->session->hash);
	explicit_bzero(e_secret, sizeof(e_secret));
	return ERR_OK;
}

/* Handshake messages are smaller than any socket buffer: written whole, or the peer is lost. */
enum err meet_write(struct conn *c)
{
	struct folder_id id = {{0}};
	struct wr w = {0};

	if (c->dialled && !link_folder_id(c->link, c->folder, &id))
		return fail(ERR_CANCELED);
	enum err e = c->hello ? ERR_OK : begin(c);
	if (!e)
		e = hello_write(c->hello, &id, c->joining, &w);
	if (!e) {
		uv_buf_t buf = uv_buf_init((char *)w.at, (unsigned)w.len);
		int r = uv_try_write((uv_stream_t *)&c->tcp, &buf, 1);
		e = r == (int)w.len ? ERR_OK : fail(r < 0 ? link_err(r) : ERR_IO);
		atomic_fetch_add_explicit(&c->sent, w.len, memory_order_relaxed);
	}
	wr_fini(&w);
	return e;
}

/* A joiner's circuit does not count: it is short-lived, and a second session would not join again.
 */
static bool is_second_best(const struct conn *c)
{
	if (c->route.path == LINK_TUNNEL) /* It stays after the join, and then it counts. */
		return !c->joining || !conn_find_inviter(c->link, c->folder);
	return c->route.path == LINK_RELAYED && !c->route.joining;
}

/* A session is there: our own dials to that device are superfluous, unless they are better. */
static void give_up_dials(struct conn *c)
{
	struct link *l = c->link;
	struct conn *next;

	for (struct conn *o = l->conns; o; o = next) {
		next = o->next;
		bool dial = o->dialled && o->state < CONN_UP && conn_is_with(o, c->folder, &c->who);
		if (dial && o != c && (is_second_best(o) || !is_second_best(c)))
			conn_end(o, ERR_OK);
	}
}

/* Its session may have been closed while it was dialled. */
static enum err come_up_bulk(struct conn *c)
{
	struct link *l = c->link;
	struct conn *s = c->session;

	if (s->state != CONN_UP)
		return fail(ERR_CLOSED);
	c->bulk = (struct bulk){.stage = BULK_NEW, .used_ms = c->born_ms};
	atomic_fetch_add_explicit(&s->sent, c->sent, memory_order_relaxed);
	atomic_fetch_add_explicit(&s->received, c->received, memory_order_relaxed);
	link_arm(l, c->born_ms + MIN(l->bulk_idle_ms, l->times.dead_ms));
	conn_flush(c);
	return ERR_OK;
}

static bool is_on_local_network(const struct conn *s)
{
	struct link_up distance = {.same_subnet = false};

	if (s->route.path != LINK_DIRECT)
		return false;
	measure_distance(s, &distance);
	if (distance.rtt_usec > LOCAL_RTT_USEC)
		return false;
	return distance.same_subnet || nets_is_private(s->addr);
}

/*
 * The kernel notices a cable that is pulled, and keeps a NAT's mapping, without waking either
 * daemon.  A device that leaves is found in the DHT only after its peer has noticed that, so two
 * devices that use the DHT repeat an unanswered probe sooner.  Where traffic is free, they also
 * probe more often, so that a read after leaving home can succeed within its deadline.
 */
void meet_tune_keepalive(struct conn *s)
{
	const bool is_quick = conn_uses_dht(s);
	const int idle =
		is_quick && is_on_local_network(s) ? QUICK_IDLE_SECONDS : LINK_KEEPALIVE_MS / 1000;
	const int every = is_quick ? 1 : LINK_KEEPALIVE_MS / 1000;
	const int count = is_quick ? QUICK_PROBES : LINK_DEAD_MS / LINK_KEEPALIVE_MS - 1;
	uv_os_fd_t fd;

	if (uv_fileno((uv_handle_t *)&s->tcp, &fd))
		return;
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &every, sizeof(every));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof(count));
}

/* For a session; a stranger is not worth the calls. */
static void tune(struct conn *c)
{
	const int unsent = c->session ? UNSENT_BULK_MAX : UNSENT_MAX;
	const unsigned dead_ms = c->link->times.dead_ms;
	uv_os_fd_t fd;

	(void)uv_tcp_nodelay(&c->tcp, 1); /* both are only for speed */
	if (uv_fileno((uv_handle_t *)&c->tcp, &fd))
		return;
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof(unsent));
	if (c->session) { /* without keepalives, a trickle could go nowhere for many minutes */
		(void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &dead_ms, sizeof(dead_ms));
		return;
	}
	(void)uv_tcp_keepalive(&c->tcp, 1, LINK_KEEPALIVE_MS / 1000);
	meet_tune_keepalive(c);
}

void meet_announce(struct conn *c)
{
	struct link *l = c->link;
	const struct keep *inviter = c->is_stand_in ? conn_find_inviter(l, c->folder) : NULL;
	struct link_up up = {.session = c->id,
			     .folder = c->folder,
			     .who = c->who,
			     .dialled = c->dialled,
			     .joining = c->joining || c->introduction,
			     .introduction = c->introduction,
			     .is_stand_in = c->is_stand_in,
			     .addr = c->addr,
			     .path = c->route.path,
			     .relay = c->route.relay};

	if (inviter)
		up.issuer = inviter->who;
	memcpy(up.hash, c->hash, sizeof(up.hash));
	measure_distance(c, &up);
	l->ops.up(l->ops.arg, &up);
}

/* A circuit has its relay's address, so it does not count. */
static bool is_member_session(const struct conn *c)
{
	return c->state == CONN_UP && c->announced && !c->stranger && !c->introduction &&
	       c->route.path != LINK_RELAYED;
}

bool meet_is_member_source(const struct link *l, const struct budget_source *from)
{
	for (const struct conn *c = l->conns; c; c = c->next)
		if (is_member_session(c) && memcmp(&c->from, from, sizeof(*from)) == 0)
			return true;
	return budget_recent_has(&l->member_sources, from);
}

/* Remember a member's address for its next session.  up() has closed that of a revoked device. */
static void remember_source(const struct conn *c)
{
	struct link *l = c->link;

	pthread_mutex_lock(&l->lock);
	const bool is_open = c->open;

	pthread_mutex_unlock(&l->lock);
	if (is_open && is_member_session(c))
		budget_recent_add(&l->member_sources, &c->from);
}

static enum err come_up(struct conn *c)
{
	struct link *l = c->link;
	uint8_t *room = realloc(c->read, CONN_READ_UP);

	if (!room)
		return fail(ERR_NOMEM);
	c->read = room;
	c->read_room = CONN_READ_UP;
	tune(c);
	memcpy(c->hash, c->hello->noise.h, NOISE_HASH);
	c->hello = hello_free(c->hello);
	l->half_open -= conn_half_open(c);
	c->state = CONN_UP;
	c->born_ms = c->heard_ms = c->pinged_ms = c->asked_ms = uv_now(l->loop);
	c->out.ping_due = true; /* the answer the dialler waits for, and a first round trip */
	if (c->session)
		return come_up_bulk(c);
	c->out.features = l->features;
	c->out.release = l->release;
	c->announced = !c->relay_only;
	pthread_mutex_lock(&l->lock);
	c->open = true;
	pthread_mutex_unlock(&l->lock);
	struct keep *k = c->keep;
	c->keep = NULL;
	if (k)
		dial_over(l, k, c->addr, ERR_OK);
	give_up_dials(c);
	link_arm(l, c->born_ms + MIN(l->times.keepalive_ms, l->times.dead_ms));
	if (c->introduction || (c->dialled && c->stranger))
		link_arm(l, c->born_ms + l->times.half_open_ms);
	conn_flush(c);
	if (c->relay_only)
		return ERR_OK;
	dial_same_host(c);
	meet_announce(c);
	remember_source(c);
	return ERR_OK;
}

static bool lower(const struct link *l, const struct device_id *than)
{
	return memcmp(l->self.device.b, than->b, sizeof(than->b)) < 0;
}

/* Return true if a connection wins against an accepted one that began at about the same time. */
static bool outranks(const struct conn *own, const struct conn *accepted)
{
	if (is_second_best(own) != is_second_best(accepted))
		return is_second_best(accepted);
	return own->dialled && lower(own->link, &accepted->who);
}

/* The accepting side's decision, see above: whether to go on with c. */
static bool settle(struct conn *c)
{
	struct link *l = c->link;
	struct conn *old = conn_find(l, c->folder, &c->who);

	if (old && c->born_ms <= old->born_ms && outranks(old, c))
		return false;
	for (struct conn *o = l->conns; o; o = o->next) {
		bool crossing = o->state == CONN_WAITING && conn_is_with(o, c->folder, &c->who);
		if (crossing && outranks(o, c))
			return false;
	}
	if (old)
		conn_end(old, ERR_CLOSED);
	return true;
}

/* Return true if a circuit carries the session that its relay announced and limits it for, or a
 * tunnel one with the device that was searched for. */
static bool fits_route(const struct conn *c)
{
	const struct conn_route *r = &c->route;

	if (r->path == LINK_TUNNEL && r->is_for_guest)
		return c->joining && c->folder == r->folder;
	if (r->path == LINK_TUNNEL)
		return device_equal(&c->who, &r->peer);
	return r->path == LINK_DIRECT ||
	       (conn_is_with(c, r->folder, &r->peer) && c->joining == r->joining);
}

static enum err report_version(const struct conn *c, uint8_t version)
{
	const struct link_ops *ops = &c->link->ops;

	if (ops->other_version)
		ops->other_version(ops->arg, c->folder, &c->hello->peer, version);
	return fail(ERR_VERSION);
}

/* Whether the device that has dialled gets a session. */
static enum err let_in(struct conn *c)
{
	struct link *l = c->link;
	bool found = false;

	c->joining = c->hello->joining;
	c->stranger = c->joining;
	if (memcmp(c->who.b, l->self.device.b, sizeof(c->who.b)) == 0)
		return fail(ERR_REFUSED); /* ourselves, by a name or address of ours */
	pthread_mutex_lock(&l->lock);
	for (size_t k = 0; !found && k < LINK_FOLDERS_MAX; k++) {
		const struct link_folder_entry *f = &l->folders[k];
		found = f->used && hello_names(c->hello, &f->id);
		c->folder = f->no;
	}
	pthread_mutex_unlock(&l->lock);
	if (!found)
		return fail(ERR_REFUSED);
	if (c->hello->other_version)
		return report_version(c, c->hello->other_version);
	if (!fits_route(c))
		return fail(ERR_REFUSED);
	uint32_t folder = c->folder;
	if (!l->ops.authorise(l->ops.arg, folder, &c->who, c->joining))
		return fail(ERR_REFUSED);
	return settle(c) ? ERR_OK : fail(ERR_EXIST);
}

static enum err third_came(struct conn *c)
{
	uint8_t hash[NOISE_HASH];

	c->who = c->hello->peer;
	enum err e = c->hello->bulk && c->route.path == LINK_DIRECT ? bulk_attach(c) : let_in(c);
	if (e)
		return e;
	noise_split(&c->hello->noise, &c->out.cipher, &c->in.cipher, hash);
	return come_up(c);
}

/* Return true if a device that was not dialled may show its admission. */
static bool may_introduce(struct conn *c)
{
	struct link *l = c->link;
	const struct device_id *peer = &c->hello->peer;
	const bool is_self = device_equal(peer, &l->self.device);
	unsigned count = 0;

	c->failure = "";
	if (!c->keep || c->route.path != LINK_DIRECT)
		return false;
	dial_log_error(l, c->keep, c->addr, is_self ? "" : DIAL_LOG_OTHER_DEVICE);
	if (is_self)
		return false;
	for (const struct conn *o = l->conns; o; o = o->next)
		count += o->introduction && o->folder == c->folder;
	const bool is_configured = l->also && nets_is_listed(l->also, c->addr);

	return l->ops.other_device &&
	       l->ops.other_device(l->ops.arg, c->folder, peer, &c->who, c->addr, is_configured) &&
	       count < INTRODUCTIONS_MAX;
}

/* Decide what a dial is for, now that it is known which device has answered. */
static enum err identify(struct conn *c)
{
	const struct link *l = c->link;
	const struct device_id *peer = &c->hello->peer;
	const bool anybody = device_equal(&c->who, &LINK_ANYBODY);
	const bool any_will_do = l->hooks && c->joining && c->route.path == LINK_DIRECT &&
				 !device_equal(peer, &l->self.device);

	if (c->joining && c->keep && !c->keep->joining)
		return fail(ERR_CANCELED); /* this device has joined meanwhile */
	if (device_equal(peer, &c->who))
		return ERR_OK;
	c->introduction = !c->joining && !anybody && may_introduce(c);
	if (c->joining ? !any_will_do : !anybody && !c->introduction)
		return fail(ERR_FORGED); /* not the device we want */
	c->who = *peer;
	if (c->joining && anybody) {
		c->joining = !l->hooks->is_member(c);
		c->stranger = c->joining;
	} else {
		c->relay_only = c->joining;
	}
	return ERR_OK;
}

/* After a second message that did not decrypt: if the reason is the version, tell both sides. */
static enum err check_version(struct conn *c, struct bytes message)
{
	struct folder_id id;

	if (!link_folder_id(c->link, c->folder, &id))
		return fail(ERR_CANCELED);
	const uint8_t version = hello_find_version(c->hello, &id, message);

	if (!version)
		return fail(ERR_FORGED);
	(void)!meet_write(c);
	return report_version(c, version);
}

static enum err second_came(struct conn *c)
{
	struct link *l = c->link;
	uint8_t hash[NOISE_HASH];

	enum err e = identify(c);

	if (e)
		return e;
	for (struct conn *o = l->conns; o && !c->session; o = o->next)
		if (o != c && (o->state == CONN_UP || o->state == CONN_WAITING) &&
		    conn_is_with(o, c->folder, &c->who) &&
		    (is_second_best(c) || !is_second_best(o)) && !probe_confirm_stall(o))
			return fail(ERR_EXIST); /* another way to it was faster */
	e = meet_write(c);
	if (e)
		return e;
	noise_split(&c->hello->noise, &c->out.cipher, &c->in.cipher, hash);
	c->state = CONN_WAITING;
	return ERR_OK;
}

static bool knocks(struct conn *c, struct bytes message)
{
	struct link *l = c->link;

	pthread_mutex_lock(&l->lock);
	for (size_t k = 0; !c->knocked && k < LINK_FOLDERS_MAX; k++)
		c->knocked = l->folders[k].used && hello_knocks(message, &l->folders[k].id);
	pthread_mutex_unlock(&l->lock);
	return c->knocked;
}

/* Answer a request that has come in place of a handshake.  The connection then ends. */
static enum err answer_paper(struct conn *c, const struct paper_wire_request *request)
{
	struct link *l = c->link;
	struct wr w = {0};

	if (!budget_take(&l->papers, &c->from, uv_now(l->loop)))
		return fail(ERR_FULL);
	if (l->ops.paper && l->ops.paper(l->ops.arg, request, &w)) {
		const uv_buf_t buf = uv_buf_init((char *)w.at, (unsigned)w.len);

		(void)uv_try_write((uv_stream_t *)&c->tcp, &buf,
				   1); /* It fits a socket's buffer. */
	}
	wr_fini(&w);
	return ERR_CANCELED;
}

/* Members' addresses have their own buckets, so a flood from other addresses cannot empty them. */
static bool take_handshake(const struct conn *c)
{
	struct link *l = c->link;
	const uint64_t now = uv_now(l->loop);

	if (c->is_from_member)
		return budget_take(&l->member_handshakes, &c->from, now);
	/* An address that is over its own limit does not use up the total. */
	if (!budget_take(&l->handshakes, &c->from, now))
		return false;
	return budget_take_total(&l->all_handshakes, now);
}

/* A knock can be overheard and played again, and a device that was removed can make more. */
static enum err first_came(struct conn *c, struct bytes message)
{
	const uint8_t *ticket = circuit_wire_get_claim(message);
	struct paper_wire_request request;

	if (message.len == PAPER_WIRE_REQUEST_LEN && !paper_wire_decode_request(message, &request))
		return answer_paper(c, &request);
	if (ticket && c->link->hooks && c->route.path == LINK_DIRECT) {
		c->link->hooks->claim(c, ticket);
		return ERR_CANCELED; /* the relay has its own descriptor, if the ticket is valid */
	}
	if (!knocks(c, message))
		return fail(ERR_REFUSED); /* a stranger: not even an answer */
	if (!take_handshake(c))
		return fail(ERR_FULL);
	return begin(c);
}

enum err meet_came(struct conn *c, struct bytes message)
{
	enum err e = c->hello ? ERR_OK : first_came(c, message);
	if (!e)
		e = hello_read(c->hello, message);
	if (e == ERR_FORGED && c->dialled && !c->session)
		return check_version(c, message);
	if (e)
		return e;
	if (c->dialled)
		return second_came(c);
	return hello_done(c->hello) ? third_came(c) : meet_write(c);
}

/*
 * The first frame says that the other side has chosen this connection.  come_up() makes the read
 * buffer larger, so it goes before anything points into it.
 */
enum err meet_first_frame(struct conn *c, size_t at, size_t len)
{
	struct bytes message;
	bool ours;
	enum err e = flow_take(&c->in, c->read + at, len, &message);

	if (e)
		return e;
	if (message.len == 0)
		return fail(ERR_MALFORMED); /* it is a ping: short */
	e = conn_ping_came(c, message, &ours);
	if (!e && !ours)
		e = fail(ERR_MALFORMED);
	if (e)
		return e;
	struct conn *old = c->session ? NULL : conn_find(c->link, c->folder, &c->who);
	if (old) /* stalled or a detour */
		conn_end(old, ERR_CLOSED);
	e = come_up(c);
	if (!e && c->pings)
		conn_report_instance(c);
	return e;
}
