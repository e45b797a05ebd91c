// SPDX-License-Identifier: MIT
/*
 * fuzz_peer.c - a whole session with a device that has a real store, over a pipe in memory
 *
 * From the handshake on, all goes the daemon's way: hello, flow, inbox, host, node, files.  The
 * linker puts this file in the place of the link's sockets.  The first byte says who the peer is;
 * then come instructions: it sends what it likes, and has the keys to sign and seal it.
 *
 * The device stays sound and says nothing malformed.  A stranger is told nothing but no (threat
 * 24), and only a writer changes the tree (threat 1).
 */
#include "codec/manifest.h"
#include "folder/inbox.h"
#include "net/flow.h"
#include "net/hello.h"
#include "replica/step/step.h"
#include "site.h"
#include "store/pool.h"
#include <stdatomic.h>
#include <stdlib.h>

static struct {
	struct host *host;
	uint64_t clean, session; /* clean: the journal's end before any input */
	enum role role;
	struct sign_pair pair;
	struct seal_keys keys;
	struct hash head, piece; /* of the roster; one that the device stores */
	atomic_bool closed, stranger;
} w;
static struct peer { /* of one input */
	struct rd in;
	struct flow_out out;
	struct flow_in at_device;
	struct bundle_head last;
	struct wr sealed; /* the piece that its last file is made of */
	uint64_t op;
} p;

/* ---- the link ---- */

#define WRAP(type, name, ...)                                                                      \
	type __wrap_link_##name(struct link *l, uint64_t session, __VA_ARGS__);                    \
	type __wrap_link_##name(struct link *l __attribute__((unused)), uint64_t session,          \
				__VA_ARGS__)

WRAP(enum err, send, enum link_class class, uint8_t *take, size_t len)
{
	struct wire_message m;
	struct bytes record;

	(void)class, (void)session;
	OK(wire_decode((struct bytes){take, len}, &m));
	assert(!w.stranger || m.type == WIRE_REFUSE);
	if (m.type == WIRE_VECTOR)
		vector_unref(m.vector.applied);
	while (!w.clean && m.type == WIRE_ROSTER && wire_roster_next(&m.roster.rest, &record))
		hash_blake(record, &w.head);
	free(take);
	return ERR_OK;
}

WRAP(enum err, promise, int64_t bytes)
{
	(void)session, (void)bytes;
	return ERR_OK;
}

WRAP(void, close, enum err why)
{
	(void)session, (void)why;
	w.closed = true;
}

static void frame(uint8_t *sealed, size_t len)
{
	struct bytes message;

	if (flow_take(&p.at_device, sealed, len, &message))
		w.closed = true;
	else if (message.len)
		(void)inbox_message(w.host, w.session, message);
}

static void say(const struct wire_message *m)
{
	static uint8_t pipe[FLOW_BATCH];
	struct flow_item *i = calloc(1, sizeof(*i));
	struct wr bytes = {0};
	size_t freed;

	assert(i);
	wire_encode(&bytes, m);
	i->bytes = wr_take(&bytes, &i->len);
	flow_push(&p.out.queue[m->type == WIRE_DATA], i);
	for (size_t len; (len = flow_fill(&p.out, pipe, sizeof(pipe), &freed));)
		for (size_t at = 0, n; at < len && !w.closed; at += 2 + n) {
			n = (size_t)pipe[at] << 8 | pipe[at + 1];
			frame(pipe + at + 2, n);
		}
}

static void meet(bool joining, uint8_t hash[NOISE_HASH])
{
	static struct hello_self selves[2];
	static struct hello sides[2];
	const struct sign_pair device = site_device(1);
	struct noise_cipher unused;

	OK(hello_self_init(&selves[0], &w.pair));
	OK(hello_self_init(&selves[1], &device));
	for (int k = 0; k < 2; k++)
		hello_init(&sides[k], &selves[k], k == 0, (const uint8_t[32]){1, (uint8_t)k});
	for (int k = 0; k < 3; k++) {
		struct wr m = {0};

		OK(hello_write(&sides[k % 2], host_folder(w.host), joining, &m));
		OK(hello_read(&sides[1 - k % 2], (struct bytes){m.at + 2, m.len - 2}));
		wr_fini(&m);
	}
	noise_split(&sides[0].noise, &p.out.cipher, &unused, hash);
	noise_split(&sides[1].noise, &unused, &p.at_device.cipher, hash);
	w.closed = false;
	struct link_up up = {.session = ++w.session, .who = sides[1].peer, .joining = joining};

	memcpy(up.hash, hash, sizeof(up.hash));
	inbox_up(w.host, &up);
}

static void part(void)
{
	inbox_down(w.host, w.session);
	flow_in_fini(&p.at_device);
	wr_fini(&p.sealed);
	memset(&p, 0, sizeof(p));
}

/* ---- the device ---- */

static void let_in(void)
{
	struct event ev = {.kind = EV_INVITE, .invite = {.role = w.role, .expires_ms = INT64_MAX}};
	struct wire_message m = {.type = WIRE_JOIN,
				 .join = {.device = w.pair.pub, .name = bytes_text("peer")}};
	uint8_t hash[NOISE_HASH];

	OK(host_step(w.host, &ev));
	meet(true, hash);
	hash_keyed(ev.invite.secret, BYTES_OF(hash), &m.join.proof);
	hash_blake(BYTES_OF(ev.invite.secret), &m.join.token);
	say(&m);
	part();
}

/* The last one will do if its input has changed nothing. */
static void prepare(enum role role)
{
	struct wr names = {0};

	if (w.host && role == w.role && files_journal_end(host_files(w.host)) == w.clean)
		return;
	host_close(w.host);
	w.stranger = false;
	w.clean = 0;
	w.role = role;
	w.pair = site_device(2);
	w.host = site_host((struct link *)&w);
	(void)site_file(w.host, "own", 5000);
	if (role != ROLE_NONE)
		let_in();
	OK(host_keys(w.host, 1, &w.keys));
	memset(&w.piece, 0, sizeof(w.piece));
	host_lock(w.host);
	OK(node_pieces(host_node(w.host), &w.piece, 1, &names));
	host_unlock(w.host);
	wr_fini(&names);
	w.clean = files_journal_end(host_files(w.host));
}

static struct hash digest(void)
{
	struct hash h;

	host_lock(w.host);
	node_check(host_node(w.host));
	OK(view_digest(node_view(host_node(w.host)), &h));
	host_unlock(w.host);
	return h;
}

/* ---- instructions ---- */

static struct bytes some(void)
{
	const uint8_t len = rd_u8(&p.in);

	return rd_bytes(&p.in, MIN((size_t)len, rd_left(&p.in)));
}

static void do_frame(void)
{
	uint8_t sealed[256 + NOISE_TAG];
	const struct bytes plain = some();

	OK(noise_seal(&p.out.cipher, plain.len ? plain : bytes_text(""), sealed));
	frame(sealed, plain.len + NOISE_TAG);
}

static uint64_t incarnation(void)
{
	return hash_incarnation(host_folder(w.host), &w.pair.pub, 1);
}

static void send_bundle(struct bytes body, uint8_t how)
{
	struct bundle_head *h = &p.last;
	struct wr sealed = {0}, raw = {0};

	if (!h->seq) /* it may begin with its second, which names one before it */
		h->prev.b[0] = 1;
	h->seq += how & 1 && h->seq ? 0 : how & 2 ? 2 : 1;
	*h = (struct bundle_head){.folder = *host_folder(w.host),
				  .device = w.pair.pub,
				  .nonce = 1,
				  .inc = incarnation(),
				  .seq = h->seq,
				  .prev = h->seq > 1 ? h->prev : (struct hash){{0}},
				  .roster = w.head,
				  .epoch = 1,
				  .delta = vector_new(NULL, 0)};
	OK(pool_seal(&sealed, &w.keys, &h->folder, SEAL_BUNDLE, body,
		     (const uint8_t[SEAL_NONCE]){0}));
	h->body = wr_view(&sealed);
	bundle_encode(&raw, h);
	bundle_sign(&raw, 0, &w.pair);
	bundle_hash(wr_view(&raw), &h->prev);
	say(&(struct wire_message){.type = WIRE_BUNDLE, .bundle = wr_view(&raw)});
	vector_unref(h->delta);
	wr_fini(&sealed);
	wr_fini(&raw);
}

/* A file of one piece, whose manifest may lie; then a program on the device reads it. */
static void do_file(uint8_t how)
{
	const uint64_t inc = incarnation(), t = (UINT64_C(1) << 56) + p.op;
	const struct inode_id inode = {inc, p.op + 1};
	const struct bytes plain = some();
	struct manifest m = {
		.depth = how & 1, .count = 1, .size = 1 + (how & 2 ? rd_u16(&p.in) : plain.len)};
	struct record r[3] = {{.kind = REC_INODE, .ino = {.type = TYPE_FILE, .born = {t, inc}}},
			      {.kind = REC_CONTENT},
			      {.kind = REC_LINK, .link = {.name = {t, inc, 0}, .has_place = true}}};
	struct wr content = {0}, body = {0};

	wr_bytes(&body, plain);
	wr_u8(&body, 0);
	wr_reset(&p.sealed);
	OK(pool_seal(&p.sealed, &w.keys, host_folder(w.host), how & 1 ? SEAL_NODE : SEAL_CHUNK,
		     wr_view(&body), (const uint8_t[SEAL_NONCE]){0}));
	m.at[0] = (struct entry){how & 1 ? ENTRY_NODE : ENTRY_CHUNK,
				 m.size,
				 1,
				 (uint32_t)p.sealed.len,
				 {{1}},
				 {{0}}};
	hash_blake(wr_view(&p.sealed), &m.at[0].name);
	manifest_encode(&content, &m);
	r[1].content.content = wr_view(&content);
	r[2].link.place = (struct place){INODE_ROOT, bytes_text(how & 4 ? "own" : "new")};
	wr_reset(&body);
	for (size_t k = 0; k < ARRAY_LEN(r); k++) {
		r[k].dot = (struct dot){inc, ++p.op};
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
	struct event ev = {.kind = EV_OPEN, .open.inode = {incarnation(), p.op - 2}};
	uint8_t buf[512];
	uint32_t done;

	if (host_step(w.host, &ev))
		return;
	if (host_read(w.host, ev.open.file, 0, sizeof(buf), 1, false, buf, &done) == ERR_AGAIN) {
		say(&(struct wire_message){.type = WIRE_DATA, .data = wr_view(&p.sealed)});
		OK(host_step(w.host, &(struct event){.kind = EV_READ_CANCEL, .read.tag = 1}));
	}
	OK(host_release(w.host, ev.open.file, false));
}

static void do_roster(uint8_t how)
{
	const struct sign_pair other = site_device(1 + rd_u8(&p.in) % 3);
	struct member_record m = {.folder = *host_folder(w.host),
				  .kind = (uint8_t)(MEMBER_ROLE + how % 10),
				  .author = w.pair.pub,
				  .subject = other.pub,
				  .parents_count = 1,
				  .parents = {w.head},
				  .role = 1 + rd_u8(&p.in) % ROLE_ADMIN,
				  .epoch = 2,
				  .inode = INODE_ROOT,
				  .keeps = how >= 10,
				  .copies = 1 + how / 10,
				  .vec = vector_new(NULL, 0)};
	struct wr record = {0}, all = {0};

	if (m.kind == MEMBER_ADDR || m.kind == MEMBER_KEEP || m.kind == MEMBER_COPIES)
		m.subject = m.author;
	if (m.kind == MEMBER_KEYS)
		OK(seal_box(&all, &m.subject, some(), w.head.b));
	m.box = wr_view(&all);
	member_encode(&record, &m, &w.pair);
	wr_reset(&all);
	wr_u32(&all, (uint32_t)record.len);
	wr_bytes(&all, wr_view(&record));
	say(&(struct wire_message){.type = WIRE_ROSTER, .roster = {1, wr_view(&all)}});
	vector_unref(m.vec);
	wr_fini(&record);
	wr_fini(&all);
}

static void instruction(void)
{
	static const uint8_t of_names[] = {WIRE_WANT, WIRE_NO, WIRE_OFFER, WIRE_LACK, WIRE_NEED};
	const uint8_t op = rd_u8(&p.in), how = op >> 3;
	struct wire_message m = {
		.type = of_names[how % 5],
		.names = {.count = 1, .at = w.piece.b, .number = how / 5, .below = {0, how / 5}}};

	if (op % 8 < 2)
		do_frame();
	else if (op % 8 == 2)
		send_bundle(rd_bytes(&p.in, MIN(rd_left(&p.in), (size_t)how * 16)), how);
	else if (op % 8 == 3)
		do_file(how);
	else if (op % 8 == 4)
		do_read();
	else if (op % 8 == 5)
		do_roster(how);
	else if (op % 8 == 6)
		say(&m);
	else
		OK(host_step(w.host, &(struct event){.kind = EV_TICK}));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const enum role role = size ? (enum role)(data[0] % (ROLE_ADMIN + 1)) : ROLE_NONE;
	uint8_t hash[NOISE_HASH];

	prepare(role);
	const struct hash before = digest();

	w.stranger = role == ROLE_NONE;
	p.in = rd_of((struct bytes){data, size});
	(void)rd_u8(&p.in);
	meet(role == ROLE_NONE, hash);
	for (int k = 0; k < 32 && rd_left(&p.in) && !w.closed; k++)
		instruction();
	part();
	const struct hash after = digest();

	assert(role >= ROLE_WRITER || memcmp(&before, &after, sizeof(after)) == 0);
	return 0;
}
