// SPDX-License-Identifier: MIT
/*
 * fuzz_peer.c - a whole session with a device that has a real store, over a pipe in memory
 *
 * From the handshake on, all goes the daemon's way: hello, flow, inbox, host, node, files.  The
 * linker puts this file in the place of the link's sockets.  The first byte says who the peer is;
 * then come instructions: it sends what it likes, and has the keys to sign and seal it.
 *
 * Each input starts from a snapshot of the store, on one thread and with a simulated clock.  A
 * second peer, which is a writer, can connect too, so that the device has something to relay.
 *
 * The device stays sound and says nothing malformed.  A stranger is told nothing but no (threat
 * 24), and only a writer changes the tree (threat 1).  Of a stranger's messages, only those that
 * the door allows are decoded.
 */
#include "codec/manifest.h"
#include "compose.h"
#include "fake_suite.h"
#include "folder/inbox.h"
#include "net/door.h"
#include "net/flow.h"
#include "net/hello.h"
#include "serial.h"
#include "site.h"
#include "snapshot.h"
#include "store/pool.h"
#include <stdlib.h>
#include <sys/stat.h>

#define ROLES (ROLE_ADMIN + 1)
#define INSTRUCTIONS_MAX 32
#define SETUP_USEC 1000000
#define INPUT_USEC 2000000

enum { FIRST, SECOND, PEERS };
enum { DEVICE_OWN, DEVICE_FIRST, DEVICE_UNKNOWN, DEVICE_SECOND };

struct handshake { /* its result, which no input changes */
	struct link_up up;
	struct noise_cipher sending, at_device;
};
struct setup { /* for one role of the first peer, with or without features */
	struct wr snapshot;
	struct handshake handshakes[PEERS];
	struct hash head, piece; /* of the roster; one that the device stores */
	struct hash digest;
};
struct peer {
	const struct sign_pair *pair;
	enum role role;
	uint32_t features;
	struct link_up up; /* session 0: it has not connected */
	bool closed;
	struct flow_out out;
	struct flow_in at_device;
	struct bundle_head last;
	uint64_t op;
};

static struct sign_pair devices[COMPOSE_DEVICES];
static char store[PATHS_MAX];
static struct { /* of one input */
	struct setup *setup;
	struct host *host;
	struct seal_keys keys;
	struct rd in;
	struct composer composer;
	struct wr sealed; /* the piece that the last file is made of */
	struct peer peers[PEERS];
	bool may_change; /* a writer has signed something, or the device has changed its tree */
} w;
static struct peer *p; /* that is sending */

/* ---- the link ---- */

#define WRAP(type, name, ...)                                                                      \
	type __wrap_link_##name(struct link *l, __VA_ARGS__);                                      \
	type __wrap_link_##name(struct link *l __attribute__((unused)), __VA_ARGS__)

static struct peer *peer_of(uint64_t session)
{
	assert(session >= 1 && session <= PEERS);
	return &w.peers[session - 1];
}

WRAP(enum err, send, uint64_t session, enum link_class class, uint8_t *take, size_t len)
{
	const uint8_t type = compose_hear(&w.composer, (struct bytes){take, len});

	(void)class;
	assert(peer_of(session)->role != ROLE_NONE || type == WIRE_REFUSE);
	free(take);
	return ERR_OK;
}

WRAP(enum err, promise, uint64_t session, int64_t bytes)
{
	(void)session, (void)bytes;
	return ERR_OK;
}

WRAP(void, close, uint64_t session, enum err why)
{
	(void)why;
	peer_of(session)->closed = true;
}

WRAP(enum err, keep, uint32_t folder, const struct device_id *who, const char *addrs, bool joining)
{
	(void)folder, (void)who, (void)addrs, (void)joining;
	return ERR_OK;
}

WRAP(void, forget, uint32_t folder, const struct device_id *who)
{
	(void)folder, (void)who;
}

/* A stranger has the folder's key here, as a revoked device has an old one. */
static void deliver(struct bytes message)
{
	const bool is_stranger = p->role == ROLE_NONE;
	const enum door_verdict verdict =
		door_judge(is_stranger ? DOOR_OUTSIDER : DOOR_MEMBER, message.at[0], message.len);
	const bool was_closed = p->closed;
	const struct inbox_told told = inbox_message(w.host, p->up.session, message);

	if (verdict == DOOR_DECODE)
		return;
	/* Decoding would have added the signatures, records and decompressed bytes to the bill. */
	assert(told.bill.requests == 1 && told.bill.records == 0 && told.bill.bytes == message.len);
	assert(p->closed == (was_closed || verdict == DOOR_CLOSE));
}

static void frame(uint8_t *sealed, size_t len)
{
	struct bytes message;

	if (flow_take(&p->at_device, sealed, len, &message))
		p->closed = true;
	else if (message.len)
		deliver(message);
}

static void send_bytes(struct wr *take)
{
	static uint8_t pipe[FLOW_BATCH];
	struct flow_item *i = calloc(1, sizeof(*i));
	size_t freed;

	assert(i);
	i->bytes = wr_take(take, &i->len);
	flow_push(&p->out.queue[i->bytes[0] == WIRE_DATA], i);
	for (size_t len; (len = flow_fill(&p->out, pipe, sizeof(pipe), &freed));)
		for (size_t at = 0, n; at < len && !p->closed; at += 2 + n) {
			n = (size_t)pipe[at] << 8 | pipe[at + 1];
			frame(pipe + at + 2, n);
		}
}

static void say(const struct wire_message *m)
{
	struct wr bytes = {0};

	wire_encode(&bytes, m);
	send_bytes(&bytes);
}

static void shake_hands(struct handshake *ret)
{
	static struct hello_self selves[2];
	static struct hello sides[2];
	struct noise_cipher unused;

	OK(hello_self_init(&selves[0], p->pair));
	OK(hello_self_init(&selves[1], &devices[DEVICE_OWN]));
	for (int k = 0; k < 2; k++)
		hello_init(&sides[k], &selves[k], k == 0, (const uint8_t[32]){1, (uint8_t)k});
	for (int k = 0; k < 3; k++) {
		struct wr m = {0};

		OK(hello_write(&sides[k % 2], host_folder(w.host), false, &m));
		OK(hello_read(&sides[1 - k % 2], (struct bytes){m.at + 2, m.len - 2}));
		wr_fini(&m);
	}
	noise_split(&sides[0].noise, &ret->sending, &unused, ret->up.hash);
	noise_split(&sides[1].noise, &unused, &ret->at_device, ret->up.hash);
	ret->up.who = sides[1].peer;
	ret->up.session = 1 + (uint64_t)(p - w.peers);
}

static void meet(void)
{
	const struct handshake *h = &w.setup->handshakes[p - w.peers];

	p->out.cipher = h->sending;
	p->at_device.cipher = h->at_device;
	p->up = h->up;
	p->up.rtt_usec = p == w.peers ? 40000 : 0; /* with a distant peer, reads begin inquiries */
	p->up.joining = p->role == ROLE_NONE;
	p->closed = false;
	inbox_up(w.host, &p->up, false);
	if (p->features)
		inbox_features(w.host, p->up.session, p->features);
}

static void part(struct peer *leaving)
{
	if (!leaving->up.session)
		return;
	inbox_down(w.host, leaving->up.session, ERR_CLOSED);
	serial_run_jobs();
	flow_in_fini(&leaving->at_device);
	leaving->at_device = (struct flow_in){0};
	leaving->up.session = 0;
}

/* ---- the device ---- */

static void let_in(enum role role)
{
	struct event ev = {.kind = EV_INVITE, .invite = {.role = role, .expires_ms = INT64_MAX}};
	struct wire_message m = {.type = WIRE_JOIN,
				 .join = {.device = p->pair->pub, .name = bytes_text("peer")}};

	ev.invite.secret[0] = (uint8_t)p->up.session;
	if (host_step(w.host, &ev))
		return;
	hash_keyed(ev.invite.secret, BYTES_OF(p->up.hash), &m.join.proof);
	hash_blake(BYTES_OF(ev.invite.secret), &m.join.token);
	p->role = role;
	say(&m);
}

static struct hash digest(void)
{
	struct hash h;

	node_check(w.composer.node);
	OK(view_digest(node_view(w.composer.node), &h));
	return h;
}

static void open_device(struct setup *setup, uint32_t features)
{
	const struct host_config c = {.store = store,
				      .device = &devices[DEVICE_OWN],
				      .device_name = "own",
				      .read_timeout_ms = 1000,
				      .link = (struct link *)&w};

	memset(&w, 0, sizeof(w));
	w.setup = setup;
	w.peers[FIRST] = (struct peer){.pair = &devices[DEVICE_FIRST], .features = features};
	w.peers[SECOND] =
		(struct peer){.pair = &devices[DEVICE_SECOND], .features = FEATURES_SUPPORTED};
	w.host = serial_open(&c);
	host_lock(w.host);
	w.composer = (struct composer){.in = &w.in, .node = host_node(w.host)};
	host_unlock(w.host);
	for (size_t k = 0; k < COMPOSE_DEVICES; k++)
		w.composer.devices[k] = &devices[k];
	OK(host_keys(w.host, 1, &w.keys));
}

static void close_device(void)
{
	host_close(w.host);
	compose_fini(&w.composer);
	wr_fini(&w.sealed);
}

/* Found a folder with one file and the two peers, and take a snapshot of its store. */
static void prepare(struct setup *setup, enum role role, uint32_t features)
{
	const enum role roles[PEERS] = {role, ROLE_WRITER};
	struct wire_message m;
	struct bytes record;
	struct wr names = {0};

	serial_reset(SETUP_USEC);
	snapshot_restore(store, &(struct wr){0});
	OK(host_found(store, &devices[DEVICE_OWN], "own", "folder"));
	open_device(setup, features);
	(void)site_file(w.host, "own", 5000);
	OK(host_step(w.host,
		     &(struct event){.kind = EV_ADDR, .addr.text = bytes_text("192.0.2.9:9")}));
	serial_wait(w.host, 0);
	for (int k = SECOND; k >= FIRST; k--) {
		p = &w.peers[k];
		shake_hands(&setup->handshakes[k]);
		if (roles[k] == ROLE_NONE)
			continue;
		meet();
		let_in(roles[k]);
		assert(node_role(w.composer.node, &p->pair->pub) == roles[k]);
		part(p);
	}
	OK(wire_decode(wr_view(&w.composer.heard[WIRE_ROSTER]), &m));
	while (wire_roster_next(&m.roster.rest, &record))
		hash_blake(record, &setup->head);
	OK(node_pieces(w.composer.node, &setup->piece, 1, &names));
	wr_fini(&names);
	setup->digest = digest();
	close_device();
	snapshot_take(store, &setup->snapshot);
}

/* ---- instructions ---- */

static struct bytes some(void)
{
	const uint8_t len = rd_u8(&w.in);

	return rd_bytes(&w.in, MIN((size_t)len, rd_left(&w.in)));
}

static void do_frame(void)
{
	uint8_t sealed[256 + NOISE_TAG];
	const struct bytes plain = some();

	OK(noise_seal(&p->out.cipher, plain.len ? plain : bytes_text(""), sealed));
	frame(sealed, plain.len + NOISE_TAG);
}

static uint64_t incarnation(void)
{
	return hash_incarnation(host_folder(w.host), &p->pair->pub, 1);
}

static void send_bundle(struct bytes body, uint8_t how)
{
	struct bundle_head *h = &p->last;
	struct wr sealed = {0}, raw = {0};

	if (!h->seq) /* it may begin with its second, which names one before it */
		h->prev.b[0] = 1;
	h->seq += how & 1 && h->seq ? 0 : how & 2 ? 2 : 1;
	*h = (struct bundle_head){.folder = *host_folder(w.host),
				  .device = p->pair->pub,
				  .nonce = 1,
				  .inc = incarnation(),
				  .seq = h->seq,
				  .prev = h->seq > 1 ? h->prev : (struct hash){{0}},
				  .roster = w.setup->head,
				  .epoch = 1,
				  .delta = vector_new(NULL, 0)};
	OK(pool_seal(&sealed, &w.keys, &h->folder, SEAL_BUNDLE, body,
		     (const uint8_t[SEAL_NONCE]){0}));
	h->body = wr_view(&sealed);
	bundle_encode(&raw, h);
	bundle_sign(&raw, 0, p->pair);
	bundle_hash(wr_view(&raw), &h->prev);
	say(&(struct wire_message){.type = WIRE_BUNDLE, .bundle = wr_view(&raw)});
	vector_unref(h->delta);
	wr_fini(&sealed);
	wr_fini(&raw);
}

/* A file of one piece, whose manifest may lie; then a program on the device reads it. */
static void do_file(uint8_t how)
{
	const uint64_t inc = incarnation(), t = (UINT64_C(1) << 56) + p->op;
	const struct inode_id inode = {inc, p->op + 1};
	const struct bytes plain = some();
	struct manifest m = {
		.depth = how & 1, .count = 1, .size = 1 + (how & 2 ? rd_u16(&w.in) : plain.len)};
	struct record r[3] = {{.kind = REC_INODE, .ino = {.type = TYPE_FILE, .born = {t, inc}}},
			      {.kind = REC_CONTENT},
			      {.kind = REC_LINK, .link = {.name = {t, inc, 0}, .has_place = true}}};
	struct wr content = {0}, body = {0};

	wr_bytes(&body, plain);
	wr_u8(&body, 0);
	wr_reset(&w.sealed);
	OK(pool_seal(&w.sealed, &w.keys, host_folder(w.host), how & 1 ? SEAL_NODE : SEAL_CHUNK,
		     wr_view(&body), (const uint8_t[SEAL_NONCE]){0}));
	m.at[0] = (struct entry){how & 1 ? ENTRY_NODE : ENTRY_CHUNK,
				 m.size,
				 1,
				 (uint32_t)w.sealed.len,
				 {{1}},
				 {{0}}};
	hash_blake(wr_view(&w.sealed), &m.at[0].name);
	manifest_encode(&content, &m);
	r[1].content.content = wr_view(&content);
	r[2].link.place = (struct place){INODE_ROOT, bytes_text(how & 4 ? "own" : "new")};
	wr_reset(&body);
	for (size_t k = 0; k < ARRAY_LEN(r); k++) {
		r[k].dot = (struct dot){inc, ++p->op};
		r[k].t = t + k;
		r[k].inode = inode;
		record_encode(&body, &r[k]);
	}
	send_bundle(wr_view(&body), 0);
	wr_fini(&content);
	wr_fini(&body);
}

static void do_read(void)
{
	struct event ev = {.kind = EV_OPEN, .open.inode = {incarnation(), p->op - 2}};
	uint8_t buf[512];
	uint32_t done;

	if (host_step(w.host, &ev))
		return;
	if (host_read(w.host, ev.open.file, 0, sizeof(buf), 1, false, buf, &done) == ERR_AGAIN) {
		say(&(struct wire_message){.type = WIRE_DATA, .data = wr_view(&w.sealed)});
		OK(host_step(w.host, &(struct event){.kind = EV_READ_CANCEL, .read.tag = 1}));
	}
	OK(host_release(w.host, ev.open.file, false));
}

static void do_roster(uint8_t how)
{
	const struct device_id subject = devices[rd_u8(&w.in) % COMPOSE_DEVICES].pub;
	struct member_record m = {.folder = *host_folder(w.host),
				  .kind = (uint8_t)(MEMBER_ROLE + how % 10),
				  .author = p->pair->pub,
				  .subject = subject,
				  .parents_count = 1,
				  .parents = {w.setup->head},
				  .role = 1 + rd_u8(&w.in) % ROLE_ADMIN,
				  .epoch = 2,
				  .inode = INODE_ROOT,
				  .keeps = how >= 10,
				  .copies = 1 + how / 10,
				  .vec = vector_new(NULL, 0)};
	struct wr record = {0}, all = {0};

	if (m.kind == MEMBER_ADDR || m.kind == MEMBER_KEEP || m.kind == MEMBER_COPIES)
		m.subject = m.author;
	if (m.kind == MEMBER_KEYS)
		OK(seal_box(&all, &m.subject, some(), w.setup->head.b));
	m.box = wr_view(&all);
	member_encode(&record, &m, p->pair);
	wr_reset(&all);
	wr_u32(&all, (uint32_t)record.len);
	wr_bytes(&all, wr_view(&record));
	say(&(struct wire_message){.type = WIRE_ROSTER, .roster = {1, wr_view(&all)}});
	vector_unref(m.vec);
	wr_fini(&record);
	wr_fini(&all);
}

static void do_compose(void)
{
	struct wr message = {0};

	w.composer.block = wr_view(&w.sealed);
	compose_message(&w.composer, p->pair, &message);
	if (message.len)
		send_bytes(&message);
	wr_fini(&message);
}

/* Make a block that is in no file of the device, as a helper or a relay gets them. */
static void do_block(void)
{
	wr_reset(&w.sealed);
	OK(pool_seal(&w.sealed, &w.keys, host_folder(w.host), SEAL_CHUNK, some(),
		     (const uint8_t[SEAL_NONCE]){0}));
}

static void do_policy(void)
{
	const uint8_t how = rd_u8(&w.in);

	host_set_policy(w.host, &(struct host_policy){.cache_size = how & 1,
						      .no_relay = how & 2,
						      .relay_rate = how & 4 ? 1000 : 0});
	serial_wait(w.host, 0);
}

/* A program on the device creates a directory or removes a file. */
static void do_local(uint8_t how)
{
	const struct bytes name = bytes_text(how & 1 ? "own" : "new");
	struct event make = {.kind = EV_MAKE,
			     .make = {.dir = INODE_ROOT, .name = name, .what.type = TYPE_DIR}};
	struct event unlink = {.kind = EV_UNLINK, .name = {INODE_ROOT, name}};

	w.may_change |= host_step(w.host, how & 2 ? &unlink : &make) == ERR_OK;
}

/* Do something that is not a message. */
static void do_event(uint8_t how)
{
	switch (how % 8) {
	case 0:
		OK(host_step(w.host, &(struct event){.kind = EV_TICK}));
		break;
	case 1:
		serial_wait(w.host, UINT64_C(1000) << rd_u8(&w.in) % 32);
		break;
	case 2:
		do_local(how / 8);
		break;
	case 3:
		p = &w.peers[p == w.peers];
		if (!p->up.session)
			meet();
		break;
	case 4:
		part(p);
		meet();
		break;
	case 5:
		do_block();
		break;
	case 6:
		do_policy();
		break;
	default:
		if (p->role == ROLE_NONE)
			let_in(how & 8 ? ROLE_READER : ROLE_HELPER);
	}
}

static void instruction(void)
{
	static const uint8_t of_names[] = {WIRE_WANT, WIRE_NO, WIRE_OFFER, WIRE_LACK, WIRE_NEED};
	const uint8_t byte = rd_u8(&w.in), op = byte % 8, how = byte >> 3;
	struct wire_message m = {.type = of_names[how % 5],
				 .names = {.count = 1,
					   .at = w.setup->piece.b,
					   .number = how / 5,
					   .below = {0, how / 5}}};

	w.may_change |= p->role >= ROLE_WRITER && (op == 2 || op == 3 || op == 5);
	if (op == 0)
		do_frame();
	else if (op == 1)
		do_compose();
	else if (op == 2)
		send_bundle(rd_bytes(&w.in, MIN(rd_left(&w.in), (size_t)how * 16)), how);
	else if (op == 3)
		do_file(how);
	else if (op == 4)
		do_read();
	else if (op == 5)
		do_roster(how);
	else if (op == 6)
		say(&m);
	else
		do_event(how);
	serial_run_jobs();
}

static uint32_t features_of(size_t kind)
{
	return kind < ROLES ? 0 : FEATURES_SUPPORTED;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct setup setups[2 * ROLES];
	const size_t kind = size ? data[0] % ARRAY_LEN(setups) : 0;

	if (!store[0]) {
		seal_use_fake(true);
		site_path("store", store);
		OK(mkdir(store, 0700) < 0 ? ERR_IO : ERR_OK);
		for (uint8_t k = 0; k < COMPOSE_DEVICES; k++)
			devices[k] = site_device(k + 1);
		for (size_t k = 0; k < ARRAY_LEN(setups); k++)
			prepare(&setups[k], (enum role)(k % ROLES), features_of(k));
	}
	snapshot_restore(store, &setups[kind].snapshot);
	serial_reset(INPUT_USEC);
	open_device(&setups[kind], features_of(kind));
	w.peers[FIRST].role = (enum role)(kind % ROLES);
	w.peers[SECOND].role = ROLE_WRITER;
	w.in = rd_of((struct bytes){data, size});
	(void)rd_u8(&w.in);
	p = &w.peers[FIRST];
	meet();
	for (int k = 0; k < INSTRUCTIONS_MAX && rd_left(&w.in) && !w.in.bad && !p->closed; k++)
		instruction();
	part(&w.peers[FIRST]);
	part(&w.peers[SECOND]);
	const struct hash after = digest();

	assert(w.may_change || memcmp(&w.setup->digest, &after, sizeof(after)) == 0);
	close_device();
	return 0;
}
