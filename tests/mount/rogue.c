// SPDX-License-Identifier: MIT
/*
 * rogue.c - a device that means no good, for two-rogue.py and bench/trust.py
 *
 *	rogue PORT FOLDER KEYFILE WHAT [NUMBER [NUMBER]]
 *
 * As the member whose key that is, towards a daemon on loopback; exit status 1: it was not let in.
 *	lie		say what is no message
 *	unknown N EACH	send N messages of an unknown type, of EACH bytes, then an ordinary one
 *	unreadable	sign a bundle that holds no records
 *	log N EACH	sign N records, EACH in a bundle: empty files in directories of a thousand
 *	deep N EACH	likewise a chain of N directories, and then EACH moves at its end
 *	version N	speak that version of the protocol, and tell the daemon so
 *	answer N	listen on PORT, say "answer", and answer in that version; until killed
 *	roster N	sign N roster records that change nothing
 *	greedy		ask and ask for the piece whose name is on standard input; read nothing
 *
 * As strangers, from many addresses:
 *	garbage N	connect, send nonsense, wait for the end
 *	shake N		go through the handshake
 *	slow N		so many at once stop half way, say "slow", and come again; until killed
 * What these are compared with:
 *	bare		listen on PORT, say "bare", accept and close
 *	curve N		seconds that the work on curves of so many accepted handshakes takes
 */
#include "codec/offer_wire.h"
#include "net/flow.h"
#include "net/hello.h"
#include "os/clock.h"
#include "os/rand.h"
#include "replica/members/roster.h"
#include "replica/oplog/vector_delta.h"
#include "store/pool.h"
#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

#define SLOW_MAX 4000
#define AGAIN_TURNS 5 /* seconds, as long as a half-open connection lasts */

static struct {
	uint16_t port;
	struct folder_id folder;
	struct sign_pair pair;
	struct hello_self self;
	int fd;
	struct flow_out out;
	struct flow_in in;
	struct vector_delta_base theirs; /* what the daemon has applied */
	struct seal_keys keys;
	struct roster *roster;
	struct bundle_head head; /* of the last bundle */
	uint64_t taken; /* bundles, as the daemon says */
	struct wr body;
	uint64_t op, in_body;
} r;

static void must(bool is_so, const char *what)
{
	if (is_so)
		return;
	(void)fprintf(stderr, "rogue: %s\n", what);
	_exit(1);
}

/* ---- connections ---- */

static int dial(uint32_t from)
{
	struct sockaddr_in to = {AF_INET, htons(r.port), {htonl(INADDR_LOOPBACK)}, {0}};
	const struct sockaddr_in me = {AF_INET, 0, {htonl(INADDR_LOOPBACK + from)}, {0}};
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	must(bind(fd, (const struct sockaddr *)&me, sizeof(me)) == 0 &&
		     connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0,
	     "no connection");
	return fd;
}

/* Its length; 0: the end. */
static size_t read_frame(int fd, uint8_t to[NOISE_MESSAGE_MAX])
{
	if (recv(fd, to, 2, MSG_WAITALL) != 2)
		return 0;
	const size_t len = (size_t)to[0] << 8 | to[1];

	return recv(fd, to, len, MSG_WAITALL) == (ssize_t)len ? len : 0;
}

/* So many of our two messages; whether it was answered to the end. */
static bool shake(int fd, int messages, bool joining)
{
	static uint8_t in[NOISE_MESSAGE_MAX];
	static struct hello h;
	uint8_t seed[32], hash[NOISE_HASH];
	struct bytes ping;
	size_t len = 1;

	rand_seed(seed);
	hello_init(&h, &r.self, true, seed);
	for (int k = 0; k < messages && len; k++) {
		struct wr out = {0};

		must((!k || !hello_read(&h, (struct bytes){in, len})) &&
			     !hello_write(&h, &r.folder, joining, &out),
		     "no handshake");
		len = write(fd, out.at, out.len) > 0 ? read_frame(fd, in) : 0;
		wr_fini(&out);
	}
	if (messages < 2 || !len)
		return false;
	noise_split(&h.noise, &r.out.cipher, &r.in.cipher, hash);
	r.out.ping_due = true; /* The features follow it, before the first message. */
	r.out.features = FEATURES_ANNOUNCED;
	return !flow_take(&r.in, in, len, &ping);
}

static bool say_bytes(struct wr *take)
{
	static uint8_t batch[FLOW_BATCH];
	struct flow_item *i = calloc(1, sizeof(*i));
	size_t freed;

	must(i, "no memory");
	i->bytes = wr_take(take, &i->len);
	flow_push(&r.out.queue[0], i);
	for (size_t len; (len = flow_fill(&r.out, batch, sizeof(batch), &freed));)
		if (write(r.fd, batch, len) != (ssize_t)len)
			return false;
	return true;
}

static bool say(const struct wire_message *m)
{
	struct wr w = {0};

	wire_encode(&w, m);
	return say_bytes(&w);
}

static struct wire_message hear(void)
{
	static uint8_t in[NOISE_MESSAGE_MAX];
	struct bytes message = {NULL, 0};
	struct vector_delta_base theirs;
	struct wire_message m;

	while (!message.len || message.at[0] == OFFER_WIRE_TYPE) {
		const size_t len = read_frame(r.fd, in);

		must(len && !flow_take(&r.in, in, len, &message), "the session has ended");
	}
	must(!wire_decode(message, &m), "no message");
	if (m.type != WIRE_VECTOR && m.type != WIRE_DELTA)
		return m;
	if (m.type == WIRE_VECTOR) {
		must(!vector_delta_base_of_message(m.vector.applied, m.vector.heads,
						   &m.vector.roster, &theirs),
		     "no memory");
		vector_unref(m.vector.applied);
	} else {
		must(!vector_delta_apply(&r.theirs, &m.gossip, &theirs), "no delta");
	}
	vector_delta_base_fini(&r.theirs);
	r.theirs = theirs;
	r.taken = vector_get(theirs.vector, r.head.inc);
	return m;
}

/* ---- as a member ---- */

static void be_member(void)
{
	struct wire_message m = {.type = WIRE_VECTOR, .vector.applied = vector_new(NULL, 0)};
	struct roster *roster = roster_new(kv_new_map(), &r.folder, &r.pair);
	uint8_t key[KEY_LEN];
	struct bytes record;
	bool fresh;

	r.fd = dial(0);
	must(shake(r.fd, 2, false) && say(&m), "not let in");
	while (m.type != WIRE_ROSTER)
		m = hear();
	while (wire_roster_next(&m.roster.rest, &record))
		must(!roster_add(roster, record, &fresh), "no roster");
	r.head = (struct bundle_head){.folder = r.folder,
				      .device = r.pair.pub,
				      .nonce = clock_usec(),
				      .epoch = roster_epoch(roster),
				      .delta = vector_new(NULL, 0)};
	r.head.inc = hash_incarnation(&r.folder, &r.pair.pub, r.head.nonce);
	roster_head(roster, &r.head.roster);
	r.roster = roster;
	must(roster_key(roster, r.head.epoch, key), "no key");
	seal_keys_init(&r.keys, key, r.head.epoch);
}

static void sign_body(void)
{
	struct wr sealed = {0}, raw = {0};
	struct pollfd p = {.fd = r.fd, .events = POLLIN};
	uint8_t nonce[32];

	rand_seed(nonce);
	must(!pool_seal(&sealed, &r.keys, &r.folder, SEAL_BUNDLE, wr_view(&r.body), nonce),
	     "no seal");
	r.head.seq++;
	r.head.body = wr_view(&sealed);
	bundle_encode(&raw, &r.head);
	bundle_sign(&raw, 0, &r.pair);
	bundle_hash(wr_view(&raw), &r.head.prev);
	must(say(&(struct wire_message){.type = WIRE_BUNDLE, .bundle = wr_view(&raw)}), "dropped");
	while (poll(&p, 1, 0) > 0)
		(void)hear();
	wr_fini(&sealed);
	wr_fini(&raw);
	wr_reset(&r.body);
	r.in_body = 0;
}

static uint64_t stamp(uint64_t op)
{
	return (UINT64_C(1700000000000) << 16) + op;
}

static void emit(struct record *record, uint64_t each)
{
	record->dot = (struct dot){r.head.inc, ++r.op};
	record->t = stamp(r.op);
	record_encode(&r.body, record);
	if (++r.in_body == each)
		sign_body();
}

static struct inode_id make(enum inode_type type, struct inode_id in, uint64_t each)
{
	const struct inode_id id = {r.head.inc, r.op + 1};
	char name[24];

	(void)snprintf(name, sizeof(name), "%llu", (unsigned long long)id.op);
	const struct place at = {in, bytes_text(name)};

	emit(&(struct record){.kind = REC_INODE,
			      .inode = id,
			      .ino = {.type = type,
				      .born = {stamp(id.op), id.inc},
				      .has_birth = type == TYPE_DIR,
				      .birth = at}},
	     each);
	emit(&(struct record){.kind = REC_LINK,
			      .inode = id,
			      .link = {{stamp(id.op), id.inc, 0}, .has_place = true, .place = at}},
	     each);
	return id;
}

static void write_log(uint64_t count, uint64_t each, bool deep)
{
	struct inode_id dir = INODE_ROOT;

	while (r.op < (deep ? 2 * count : count))
		if (deep &&
		    r.head.seq >
			    r.taken + 8) /* who must rest has room for few; none is sent again */
			(void)hear();
		else if (deep || r.op % 2000 == 0)
			dir = make(TYPE_DIR, deep ? dir : INODE_ROOT, each);
		else
			(void)make(TYPE_FILE, dir, each);
	const struct inode_id moved = deep ? make(TYPE_DIR, dir, r.in_body + 2) : dir;

	for (uint64_t k = 0; deep && k < each; k++)
		emit(&(struct record){.kind = REC_LINK,
				      .inode = moved,
				      .link = {{stamp(moved.op), moved.inc, 0},
					       .has_place = true,
					       .place = {dir, bytes_text(k % 2 ? "a" : "b")}}},
		     each);
	if (r.in_body)
		sign_body();
	while (r.taken < r.head.seq)
		(void)hear();
}

static void be_greedy(void)
{
	static uint8_t names[WIRE_NAMES_MAX][HASH_LEN];

	must(read(STDIN_FILENO, names[0], HASH_LEN) == HASH_LEN, "no name");
	for (size_t k = 1; k < WIRE_NAMES_MAX; k++)
		memcpy(names[k], names[0], HASH_LEN);
	while (say(&(struct wire_message){.type = WIRE_WANT,
					  .names = {.count = WIRE_NAMES_MAX, .at = names[0]}}))
		continue;
}

/* An answer shows that the daemon has read all earlier messages, and has kept the session. */
static void await_answer(void)
{
	static const uint8_t name[HASH_LEN] = {1};

	must(say(&(struct wire_message){.type = WIRE_WANT, .names = {.count = 1, .at = name}}),
	     "dropped");
	while (hear().type != WIRE_NO)
		continue;
}

static void send_unknown(uint64_t count, uint64_t each)
{
	for (uint64_t k = 0; k < count; k++) {
		struct wr w = {0};

		while (w.len < each)
			wr_u8(&w, UINT8_MAX);
		must(say_bytes(&w), "dropped");
	}
	await_answer();
}

static void extend_roster(uint64_t count)
{
	struct member_record m = {
		.kind = UINT8_MAX, .folder = r.folder, .author = r.pair.pub, .parents_count = 1};
	struct wr record = {0}, list = {0};
	uint32_t listed = 0;

	roster_head(r.roster, &m.parents[0]);
	for (uint64_t k = 1; k <= count; k++) {
		wr_reset(&record);
		member_encode(&record, &m, &r.pair);
		hash_blake(wr_view(&record), &m.parents[0]);
		wr_u32(&list, (uint32_t)record.len);
		wr_bytes(&list, wr_view(&record));
		if (++listed < WIRE_ROSTER_MAX && k < count)
			continue;
		must(say(&(struct wire_message){.type = WIRE_ROSTER,
						.roster = {listed, wr_view(&list)}}),
		     "dropped");
		await_answer();
		wr_reset(&list);
		listed = 0;
	}
}

static void as_member(const char *what, uint64_t count, uint64_t each)
{
	uint8_t end[256];

	be_member();
	if (strcmp(what, "log") == 0 || strcmp(what, "deep") == 0) {
		write_log(count, each, what[0] == 'd');
		return;
	}
	if (strcmp(what, "unknown") == 0) {
		send_unknown(count, each);
		return;
	}
	if (strcmp(what, "roster") == 0) {
		extend_roster(count);
		return;
	}
	if (strcmp(what, "lie") == 0)
		wr_u8(&r.body, WIRE_WANT); /* with a count that is far too large */
	wr_bytes(&r.body, bytes_text("\xff, and no record"));
	if (strcmp(what, "greedy") == 0)
		be_greedy();
	else if (strcmp(what, "unreadable") == 0)
		sign_body();
	else
		must(say_bytes(&r.body), "dropped before");
	(void)shutdown(r.fd, SHUT_WR);
	while (read(r.fd, end, sizeof(end)) > 0)
		continue;
}

/* ---- as strangers ---- */

static void as_strangers(uint64_t count, bool garbage)
{
	uint8_t noise[2 + HELLO_FIRST] = {0, HELLO_FIRST};

	for (uint32_t k = 0; k < count; k++) {
		const int fd = dial(1 + k);

		randombytes_buf(noise + 2, HELLO_FIRST);
		if (!garbage)
			must(shake(fd, 2, true), "not answered");
		else if (write(fd, noise, sizeof(noise)) > 0)
			must(read(fd, noise + 2, 1) <= 0, "answered");
		(void)close(fd);
	}
}

/* A third says nothing, a third knocks, a third asks to join; each then sends a byte a second. */
static void be_slow(uint32_t count)
{
	static int fds[SLOW_MAX];

	must(count <= SLOW_MAX, "too many");
	for (uint32_t turn = 0;; turn++) {
		for (uint32_t k = 0; k < count; k++) {
			if (turn && (write(fds[k], "\1", 1) == 1 || (turn + k) % AGAIN_TURNS))
				continue;
			if (turn)
				(void)close(fds[k]);
			fds[k] = dial(1 + k);
			(void)shake(fds[k], (int)(k % 3), true);
		}
		if (!turn)
			must(puts("slow") > 0 && fflush(stdout) == 0, "nobody listens");
		(void)poll(NULL, 0, 1000);
	}
}

/* ---- yardsticks ---- */

/* Listen, and then print a word. */
static int listen_and_say(const char *word)
{
	const struct sockaddr_in at = {AF_INET, htons(r.port), {htonl(INADDR_LOOPBACK)}, {0}};
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	must(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
		     bind(fd, (const struct sockaddr *)&at, sizeof(at)) == 0 &&
		     listen(fd, SOMAXCONN) == 0 && puts(word) > 0 && fflush(stdout) == 0,
	     "cannot listen");
	return fd;
}

static void be_bare(void)
{
	const int fd = listen_and_say("bare");

	for (;;)
		(void)close(accept(fd, NULL, NULL));
}

static void answer_in_version(uint8_t version)
{
	static uint8_t in[NOISE_MESSAGE_MAX];
	static struct hello h;
	const int listener = listen_and_say("answer");
	struct wr second = {0};

	r.self.version = version;
	for (;;) {
		const int fd = accept(listener, NULL, NULL);
		const struct bytes first = {in, read_frame(fd, in)};

		hello_init(&h, &r.self, false, r.folder.b);
		wr_reset(&second);
		if (!hello_read(&h, first) && !hello_write(&h, &r.folder, false, &second) &&
		    write(fd, second.at, second.len) > 0)
			(void)read_frame(fd, in);
		(void)close(fd);
	}
}

/* Who accepts makes a key, agrees three times, and verifies a certificate. */
static void time_curves(uint64_t count)
{
	uint8_t point[32], shared[32], sig[SIG_LEN];
	const clock_t begun = clock();

	sign_make(&r.pair, BYTES_OF(r.folder.b), sig);
	for (uint64_t k = 0; k < count; k++) {
		must(!crypto_scalarmult_base(point, r.folder.b), "no point");
		for (int n = 0; n < 3; n++)
			must(!crypto_scalarmult(shared, r.pair.secret, point), "no point");
		must(sign_ok(&r.pair.pub, BYTES_OF(r.folder.b), sig), "no signature");
	}
	(void)printf("%f\n", (double)(clock() - begun) / CLOCKS_PER_SEC);
}

static void speak_version(uint8_t version)
{
	static uint8_t in[NOISE_MESSAGE_MAX];
	static struct hello h;
	const int fd = dial(0);
	struct wr first = {0}, third = {0};

	r.self.version = version;
	hello_init(&h, &r.self, true, r.folder.b);
	must(!hello_write(&h, &r.folder, false, &first) && write(fd, first.at, first.len) > 0,
	     "no handshake");
	const struct bytes second = {in, read_frame(fd, in)};

	must(hello_find_version(&h, &r.folder, second) == WIRE_VERSION &&
		     !hello_write(&h, &r.folder, false, &third) &&
		     write(fd, third.at, third.len) > 0 && !read_frame(fd, in),
	     "the version was not refused");
}

int main(int argc, char **argv)
{
	const uint64_t count = argc > 5 ? strtoull(argv[5], NULL, 10) : 0;
	FILE *key = argc > 4 ? fopen(argv[3], "re") : NULL;
	uint8_t seed[32];

	rand_init();
	(void)signal(SIGPIPE, SIG_IGN);
	must(key && fread(seed, sizeof(seed), 1, key) == 1 &&
		     ids_unhex(argv[2], r.folder.b, HASH_LEN),
	     "usage: rogue PORT FOLDER KEYFILE WHAT [NUMBER [NUMBER]]");
	r.port = (uint16_t)strtoul(argv[1], NULL, 10);
	sign_pair_init(&r.pair, seed);
	must(!hello_self_init(&r.self, &r.pair), "no key");
	if (strcmp(argv[4], "garbage") == 0 || strcmp(argv[4], "shake") == 0)
		as_strangers(count, argv[4][0] == 'g');
	else if (strcmp(argv[4], "slow") == 0)
		be_slow((uint32_t)count);
	else if (strcmp(argv[4], "version") == 0)
		speak_version((uint8_t)count);
	else if (strcmp(argv[4], "answer") == 0)
		answer_in_version((uint8_t)count);
	else if (strcmp(argv[4], "bare") == 0)
		be_bare();
	else if (strcmp(argv[4], "curve") == 0)
		time_curves(count);
	else
		as_member(argv[4], count, argc > 6 ? strtoull(argv[6], NULL, 10) : 0);
	(void)fflush(stdout);
	_exit(0); /* it has kept no account of its memory */
}
