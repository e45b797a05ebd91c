/* SPDX-License-Identifier: MIT */
/*
 * link_impl.h - what the files of the link share; else only its tests include it
 *
 * Fields under "lock" are read and written with link.lock held; all others belong to the loop's
 * thread.  The lock is never held over a callback or a system call.
 */
#ifndef LINK_IMPL_H
#define LINK_IMPL_H

#include "base/rng.h"
#include "codec/circuit_wire.h"
#include "codec/features.h"
#include "codec/introduction.h"
#include "net/budget.h"
#include "net/flow.h"
#include "net/hello.h"
#include "net/link.h"
#include "os/nets.h"
#include <pthread.h>
#include <stdatomic.h>

#define LINK_LISTENERS_MAX 8
#define LINK_ALL_HANDSHAKES_BURST 4096 /* answered at once to all addresses except members' */
#define LINK_ALL_HANDSHAKES_EVERY_MS 2 /* and then one in so long */
#define CONN_READ_HELLO 1024 /* read buffer: half-open ones cost little memory */
#define CONN_READ_UP (256u << 10)
#define LINK_DRAIN_MS                                                                              \
	1000 /* a closed session delivers what was queued, but waits no longer for a reader */
/* The top two bits of an instance number.  Older versions send a clock, in which they are 0. */
#define LINK_INSTANCE_MASK UINT32_C(0xc0000000)
#define LINK_INSTANCE_TAG UINT32_C(0x40000000)
#define LINK_ADDR_TEXT 280 /* HOST:PORT with the longest host name */

enum conn_state {
	CONN_DIALLING, /* TCP is not there yet */
	CONN_HELLO, /* handshake messages */
	CONN_WAITING, /* we sent the third: up when the first frame comes */
	CONN_UP,
	CONN_DRAINING, /* closed by the owner: the rest is written, what comes is ignored */
	CONN_DEAD /* waits for libuv to let go */
};

struct bulk { /* of a bulk connection; the stages are explained in bulk.c */
	enum { BULK_NONE, BULK_NEW, BULK_READY, BULK_LEAVING, BULK_ASKED, BULK_LEFT } stage;
	bool owes; /* it has taken messages, and the peer has not said that they came */
	uint64_t used_ms;
};
struct bulks { /* of a session */
	struct conn *at[LINK_BULK_MAX]; /* also those being dialled; NULL: none */
	uint64_t since_ms, bytes; /* of bulk, both ways */
	uint64_t next_ms, wait_ms; /* none is dialled before; the back-off */
	unsigned turn; /* which connection is heard first after a pause */
};

struct probe { /* of a session; a time of 0 means never */
	uint64_t ping_ms; /* when to send a PING, unless the download continues */
	uint64_t since_ms, check_ms; /* when the check began, and when to ask the kernel next */
	uint64_t lost_ms; /* since when this device is on a network without the session's address */
	uint64_t progress_ms, progress_bytes; /* the last report, and conn.received at that time */
	bool expects; /* blocks were requested or have arrived since the last such PING */
	bool stalled;
};

struct conn_route { /* how a connection came about; zeroed for LINK_DIRECT */
	enum link_path path;
	uint32_t folder;
	struct device_id relay, peer; /* the handshake must prove the peer that the relay named */
	bool joining; /* the circuit is a joiner's */
	bool is_for_guest; /* the tunnel is for any device that joins folder, and not for peer */
	struct budget_source source; /* stands for the address of a tunnel */
};

struct conn_circuits { /* of a session; it belongs to the circuit modules */
	bool is_relay, is_helper; /* the peer may be asked for circuits; its role */
	uint64_t calls_ms, tickets_ms; /* rate limits of these messages from the peer */
	uint64_t punch_ms; /* when to try hole punching next, or 0 */
	unsigned punches; /* attempts so far */
	uint64_t called; /* the session of the admin that this joiner has called by name */
	uint64_t offered; /* that of the last admin that it was offered instead, or 0 */
	bool was_offered_self;
};

struct keep_call { /* it belongs to circuit.c */
	uint64_t due_ms; /* when to ask the next relay, or 0 */
	uint64_t rest_ms; /* ordinary rounds start no calls until then */
	uint64_t asked; /* the session of the relay that was asked last, or 0 */
	unsigned turn; /* relays asked so far */
	bool postponed; /* once, for a handshake */
	bool is_for_any; /* a joiner has asked for any admin, */
	uint8_t declined; /* after this enum circuit_reason for its inviter */
};

struct keep;
struct conn { /* a session's control connection, which stands for it, or one for its bulk */
	struct conn *next, *prev; /* link.conns, oldest first */
	struct link *link;
	uint64_t id; /* serial * LINK_SESSIONS_MAX + slot */
	enum conn_state state;
	bool dialled, joining, knocked, announced; /* announced: up() was called, down() is due */
	bool writing, shut, held; /* held: not read, because of a pause */
	uint32_t folder;
	struct device_id who;
	struct keep *keep; /* of a dial; NULL when it was forgotten */
	struct conn *session; /* of a bulk connection; NULL: this is none */
	struct bulk bulk;
	struct bulks bulks;
	struct probe probe;
	struct conn_route route;
	struct conn_circuits circuits;
	bool relay_only; /* a joiner's session with another device than its inviter; not announced
			  */
	bool is_stand_in; /* as in struct link_up */
	bool introduction; /* set before the session is up */
	const char *failure; /* of a dial, if it says more than the error; "": nothing to record */
	uint64_t features; /* of the peer */
	_Atomic uint32_t release; /* of the peer, as in struct link_stats */
	uint32_t upper_features; /* its bits 32 to 63, which arrive first */
	uint8_t hash[NOISE_HASH]; /* of its handshake, once it is up */
	char addr[LINK_ADDR_TEXT];
	struct budget_source from;
	bool is_from_member; /* it was accepted from an address that a member uses */
	uv_tcp_t tcp;
	uv_connect_t connecting;
	uv_write_t write;
	uv_shutdown_t shutdown;
	struct hello *hello; /* from the first message until the session is up */
	struct flow_in in;
	struct flow_out out;
	uint8_t *read;
	size_t read_len, read_room;
	uint8_t *batch; /* FLOW_BATCH bytes, from link's spare ones while there is something to
			   write */
	uint64_t born_ms, heard_ms, pinged_ms, wrote_ms;
	uint64_t used_ms; /* of a session: when a message last went or came */
	uint64_t asked_ms; /* and when the first one or PING went that nothing has come after; 0:
			      none */
	uint64_t paused_ms; /* nothing of the session is heard until then; 0: it is */
	uint64_t expires_ms; /* after a long suspend: when it ends unless the peer is heard; or 0 */
	bool features_reported;
	bool ping_open; /* sent and not answered */
	uint64_t ping_usec; /* when that one was sent */
	uint64_t pings; /* that came */
	atomic_size_t queued; /* on all connections of the session */
	atomic_bool stranger; /* it asks to join, and the owner has at most refused */
	atomic_int doom; /* enum err: of a failure found where no callback may be made */
	_Atomic uint64_t sent, received, rtt_usec;
	/* lock */
	bool open; /* link_send() may queue */
	bool dirty; /* in link.dirty */
	bool closing; /* link_close() was called */
	enum err why; /* of link_close() */
	int64_t promised;
	struct conn *dirty_next;
	struct flow_queue inbox[FLOW_CLASSES];
};

struct keep { /* a device we want a session with */
	struct keep *next;
	uint32_t folder;
	struct device_id who;
	char *addrs; /* owned */
	bool joining;
	bool again; /* things have changed since its last round began */
	unsigned tries; /* dials and look-ups under way */
	uint64_t next_ms, wait_ms; /* when to dial next; the back-off */
	uint64_t changed_ms; /* when the back-off was last reset */
	uint64_t found_ms; /* a bucket, for dials because of beacons */
	uint64_t others_ms; /* the same for a joiner's dials to other members */
	uint64_t same_host_ms; /* the rate limit of dial_same_host() */
	struct keep_call call;
	struct dial_error *errors; /* dial_log.c */
};

struct resolve { /* a host name being looked up */
	struct resolve *next;
	struct link *link;
	struct keep *keep; /* NULL when it was forgotten */
	uv_getaddrinfo_t req;
	char addr[LINK_ADDR_TEXT];
};

struct listener {
	uv_tcp_t tcp;
	struct link *link;
	bool used, waiting; /* waiting: libuv holds one that we could not take up */
};

struct command { /* a call from any thread, carried out on the loop's */
	struct command *next;
	enum { COMMAND_KEEP, COMMAND_FORGET, COMMAND_GONE } kind;
	uint32_t folder;
	struct device_id who;
	char *addrs; /* owned */
	bool joining;
};

struct link_hooks { /* calls from the transport into circuit.c; none ends a connection */
	void (*round)(struct link *l, struct keep *k); /* a round of dials begins */
	bool (*is_member)(const struct conn *c);
	void (*greeted)(struct conn *c); /* the features of a session are known */
	void (*ended)(struct conn *c); /* a session is closed or gone; it may be repeated */
	void (*refused)(struct conn *c); /* a stand-in has refused this joiner */
	enum err (*message)(struct conn *c, struct bytes message); /* of a circuit type */
	void (*claim)(struct conn *c, const uint8_t *ticket); /* in place of a handshake */
	void (*free)(struct link *l); /* after the last connection has ended */
};

struct link_reach_hooks { /* calls from the transport into reach_link.c */
	void (*round)(struct link *l, struct keep *k); /* a round of dials begins */
	void (*moved)(struct link *l); /* the network has changed, or the machine has woken up */
	void (*stalled)(struct link *l); /* a session has become stalled */
	void (*free)(struct link *l); /* after the last connection has ended */
};

struct link {
	uv_loop_t *loop;
	pthread_t thread;
	struct link_ops ops;
	struct hello_self self;
	struct rng rng;
	struct link_times times;
	unsigned bulk_max, bulk_idle_ms; /* LINK_BULK_MAX, LINK_BULK_IDLE_MS; less in tests */
	struct budget handshakes, member_handshakes; /* from other addresses; from members' */
	struct budget_total all_handshakes; /* of those that are counted in handshakes */
	struct budget_recent member_sources;
	struct budget papers; /* PAPER requests, which anybody can send without a folder's ID */
	uv_async_t wake;
	uv_timer_t timer;
	uint64_t timer_ms; /* when the timer is due; UINT64_MAX: it is not */
	uint64_t slept_usec;
	uint64_t addrs_digest; /* nets_digest() at the last look */
	struct listener listeners[LINK_LISTENERS_MAX];
	struct conn *conns, *conns_last;
	struct keep *keeps; /* changed under the lock */
	struct resolve *resolving;
	char *also; /* link_try_also(); owned; NULL: none */
	struct discover *discover; /* NULL: no beacons */
	const struct link_hooks *hooks; /* NULL without circuit_enable() */
	struct circuits *circuits;
	const struct link_reach_hooks *reach_hooks; /* NULL without reach_link_new() */
	struct reach_link *reach;
	link_progress_fn *progress; /* NULL without link_report_progress() */
	uint16_t port; /* of the first listener */
	unsigned count, half_open, handles; /* conns in slots; of those; of libuv */
	unsigned corked; /* > 0: flush at the end of the batch */
	uint8_t *spare; /* one batch buffer that no conn uses */
	uint64_t serial;
	uint32_t instance; /* the upper half of every PING's number */
	uint32_t release; /* of this program, as in struct link_stats */
	uint64_t features; /* FEATURES_ANNOUNCED and bits of FEATURES_DHT, except in tests */
	uint64_t said_ms; /* when the log last told of a stranger; 0: never */
	bool freeing;
	void (*freed)(void *arg);
	void *freed_arg;
	/* lock */
	pthread_mutex_t lock;
	struct conn *slots[LINK_SESSIONS_MAX];
	struct conn *ending; /* during its down(), for link_stats(); under the lock */
	uint32_t slot_hint;
	struct conn *dirty;
	struct command *commands, **commands_end;
	unsigned keeps_count, names_added;
	struct link_name {
		char addr[NETS_ADDR_TEXT], name[WIRE_ADDR_MAX];
	} names[2 * LINK_ADDRS_MAX]; /* dial_log.c */
	struct link_folder_entry {
		bool used;
		uint32_t no;
		struct folder_id id;
	} folders[LINK_FOLDERS_MAX];
};

/* ---- link.c ---- */
void link_arm(struct link *l, uint64_t at_ms); /* tick by then */
void link_handle_closed(struct link *l); /* libuv let go of one; the last completes link_free() */
bool link_folder_id(struct link *l, uint32_t no, struct folder_id *ret);
/* Under lock: put in the dirty list; true: the loop must be woken. */
bool link_mark(struct link *l, struct conn *c);
enum err link_err(int uv); /* what libuv says, in our words */
void link_run(struct link *l); /* see to the dirty ones */
bool link_here(const struct link *l); /* on the loop's thread */

/* ---- conn.c ---- */
/* A connection over a new socket; NULL: no slot or memory.  Dials give a keep, or the session
 * whose bulk connection it is to be. */
struct conn *conn_new(struct link *l, struct keep *k, struct conn *session, const char *addr);
static inline struct conn *conn_session(struct conn *c)
{
	return c->session ? c->session : c;
}
void conn_accept(struct listener *from);
void conn_dial(struct conn *c, const struct sockaddr *to);
/* Start a handshake on a connected socket, which is taken.  An initiator needs a keep. */
void conn_adopt(struct link *l, int take_fd, const struct conn_route *route, bool initiator);
/* Return true for a path that any direct session replaces. */
static inline bool conn_is_detour(const struct conn *c)
{
	return c->route.path == LINK_RELAYED || c->route.path == LINK_TUNNEL;
}
/* Return true if both ends of a session search the DHT when it fails. */
static inline bool conn_uses_dht(const struct conn *s)
{
	return s->features & s->link->features & FEATURE_DHT;
}
/* Loop's thread, not inside a call of the owner's: end it, telling the owner what it must know. */
void conn_end(struct conn *c, enum err why);
/* Where no callback may be made: the loop ends it as soon as it is back at its top. */
void conn_doom(struct conn *c, enum err why);
void conn_wake(struct conn *c); /* conn_dirty() follows, from the top of the loop */
/* Write what is queued, as far as the socket takes it, and those of its bulk connections. */
void conn_flush(struct conn *c);
void conn_probe(struct conn *s); /* Send a PING on a session, and check that it arrives. */
void conn_repeat_features(struct conn *s); /* Tell a session's peer the link's new features. */
/* What link_send() and link_close() left to do; may end it. */
void conn_dirty(struct conn *c);
/* Time's work on one; returns when to look again. */
uint64_t conn_tick(struct conn *c, uint64_t now);
bool conn_half_open(const struct conn *c);
/* A PING or PONG is seen to and said to be ours; the owner never sees one. */
enum err conn_ping_came(struct conn *c, struct bytes message, bool *ours) MUST_USE;
/* Call the owner's instance() for a session whose first PING has just arrived. */
void conn_report_instance(struct conn *c);
/* Whether it is, or is to be, the control connection with that device about that folder. */
bool conn_is_with(const struct conn *c, uint32_t folder, const struct device_id *who);
struct conn *conn_find(struct link *l, uint32_t folder, const struct device_id *who); /* up */
struct keep *conn_find_keep(struct link *l, uint32_t folder, const struct device_id *who);
/* Return the keep of the inviter while this device joins a folder, or NULL. */
struct keep *conn_find_inviter(struct link *l, uint32_t folder);
/* Return true if there is no reason to dial: a session is up, not stalled and no detour, or is
 * still delivering.  A dial would make the peer give that session up. */
bool conn_busy(struct link *l, uint32_t folder, const struct device_id *who);

/* ---- bulk.c: but for bulk_tick(), none makes a callback ---- */
/* So much bulk goes or came over c, of either kind: its session may dial one more. */
void bulk_flows(struct conn *c, size_t bytes);
/* A third message asks for a bulk connection.  ERR_CLOSED: no such session; ERR_FULL. */
enum err bulk_attach(struct conn *c) MUST_USE;
void bulk_ended(struct conn *c, enum err why); /* a bulk connection, whose session is there */
/* c, of either kind, is not writing: it gets what is next for it, of bulk or of its leave. */
void bulk_feed(struct conn *c);
bool bulk_any_up(const struct conn *s); /* whether the session has one beyond its handshake */
uint64_t bulk_tick(struct conn *c, uint64_t now); /* conn_tick() of one that is up */

/* ---- meet.c: errors end the connection ---- */
void meet_announce(struct conn *c); /* call up() */
void meet_tune_keepalive(struct conn *s); /* after the features of either side have changed */
/* Return true if a member has a session from an address, or has recently had one. */
bool meet_is_member_source(const struct link *l, const struct budget_source *from);
enum err meet_write(struct conn *c) MUST_USE; /* our next handshake message */
enum err meet_came(struct conn *c, struct bytes message) MUST_USE; /* the peer's */
/* The frame at that place of the read buffer, which may move. */
enum err meet_first_frame(struct conn *c, size_t at, size_t len) MUST_USE;

/* ---- probe.c: s is a session ---- */
void probe_sent(struct conn *s); /* Check later that the bytes being written have arrived. */
void probe_expect(struct conn *s); /* Note that blocks were requested or are arriving. */
void probe_heard(struct conn *c); /* Report progress, after any connection has parsed its input. */
/* Return true if this device has moved to a network on which it lacks the session's address. */
bool probe_has_lost_address(const struct conn *s);
void probe_note_address(struct conn *s, bool is_lost); /* Act on that result. */
bool probe_wants_ping(struct conn *s, uint64_t now); /* Return true if conn_probe() is due. */
/* Return true if the session was stalled at the last check and still is. */
bool probe_confirm_stall(struct conn *s);
/* Run the check if it is due.  Returns true if the session has just become stalled. */
bool probe_tick(struct conn *s, uint64_t now);
uint64_t probe_due(const struct conn *s); /* Return the time of the next PING or check. */

/* ---- dial.c ---- */
void dial_run(struct link *l, struct command *take);
uint64_t dial_tick(struct keep *k, struct link *l, uint64_t now);
/* A dial of that keep is over; why ERR_OK: with a session (or one was there already). */
void dial_over(struct link *l, struct keep *k, const char *addr, enum err why);
void dial_lost(const struct conn *s); /* that session has ended */
/* A beacon says that the device is there: it is dialled, if it is wanted. */
void dial_found(struct link *l, uint32_t folder, const struct device_id *who,
		const struct sockaddr *at);
/* Return the limit of the back-off.  since_change_ms: since it was reset. */
uint32_t dial_longest_wait_ms(const struct link_times *times, uint64_t since_change_ms,
			      bool reaches_internet);
/* Reset the back-off of one device, or of all. */
void dial_soon(struct link *l, uint32_t folder, const struct device_id *who);
void dial_same_host(const struct conn *s);
void dial_all_soon(struct link *l);
/* Abandon the dials and look-ups that began on the previous network, and dial again at once. */
void dial_restart(struct link *l);
void dial_free(struct link *l);
/* HOST:PORT, [V6]:PORT, :PORT.  ERR_INVAL. */
enum err dial_split(const char *text, size_t len, char host[LINK_ADDR_TEXT], char port[8]) MUST_USE;

/* ---- discover.c: all accept NULL ---- */
/* Ask the links for a folder, unless that was done within so many ms. */
void discover_ask(struct discover *d, uint32_t folder, uint64_t unless_ms);
bool discover_look(struct discover *d); /* at the machine's links; whether they have changed */
void discover_free(struct discover *d);

#endif
