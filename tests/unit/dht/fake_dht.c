// SPDX-License-Identifier: MIT
/* fake_dht.c - see fake_dht.h */
#include "fake_dht.h"
#include "base/rng.h"
#include "dht/bencode.h"

#define PACKETS_MAX 512
#define NAMED 8
#define HEADERS_LEN 28
#define BAN_QUERIES 50
#define BAN_WINDOW_MS 10000

struct fake_dht fake;

/* Replies on their way.  All take the same time, so they form a queue. */
static struct packet {
	uint64_t due_ms;
	struct fake_client *to;
	enum dht_socket socket;
	struct endpoint from;
	size_t len;
	uint8_t bytes[DHT_DATAGRAM_MAX];
} packets[PACKETS_MAX];
static size_t packets_sent, packets_delivered;
static struct rng rng;
static uint32_t invented; /* the number of nodes that FAKE_ENDLESS has named */

/* A query, as its node sees it. */
struct request {
	struct fake_node *node;
	struct endpoint from;
	struct bytes method, arguments;
	struct dht_id target;
};

static struct endpoint node_endpoint(uint32_t first_byte, size_t index)
{
	return (struct endpoint){first_byte << 24 | (uint32_t)index << 8 | 1, FAKE_NODE_PORT};
}

void fake_dht_reset(size_t nodes)
{
	for (size_t i = 0; i < fake.client_count; i++)
		dht_free(fake.clients[i].dht);
	memset(&fake, 0, sizeof(fake));
	fake.now_ms = 1000;
	fake.round_trip_ms = 50;
	fake.node_count = nodes;
	fake.router.node.endpoint = node_endpoint(12, 0);
	packets_sent = packets_delivered = 0;
	invented = 0;
	rng_init_number(&rng, nodes);
	for (size_t i = 0; i < nodes; i++) {
		rng_bytes(&rng, fake.nodes[i].node.id.b, DHT_ID_LEN);
		fake.nodes[i].node.endpoint = node_endpoint(11, i);
	}
}

void fake_dht_set_manner(enum fake_manner manner, size_t every)
{
	for (size_t i = 0; i < fake.node_count; i += every)
		fake.nodes[i].manner = manner;
}

uint16_t fake_dht_port(enum dht_socket socket)
{
	return socket == DHT_SOCKET_PUNCH ? 40000 : 50000;
}

/* Stand in for SHA-1, which needs GnuTLS.  The first bytes of a key are as random. */
static struct dht_id target_of(const uint8_t key[DHT_KEY_LEN])
{
	struct dht_id target;

	memcpy(target.b, key, sizeof(target.b));
	return target;
}

struct fake_node *fake_dht_closest(const uint8_t key[DHT_KEY_LEN], size_t rank)
{
	const struct dht_id target = target_of(key);

	for (size_t i = 0;; i++) {
		size_t closer = 0;

		assert(i < fake.node_count);
		for (size_t k = 0; k < fake.node_count && closer <= rank; k++)
			closer += krpc_is_closer(&fake.nodes[k].node.id, &fake.nodes[i].node.id,
						 &target);
		if (closer == rank)
			return &fake.nodes[i];
	}
}

/* ---- nodes ---- */

/* Imitate a routing table, with about eight nodes for each length of the common prefix. */
static bool knows(const struct fake_node *node, size_t other)
{
	const uint64_t own = bytes_get_be64(node->node.id.b);
	const uint64_t distance = own ^ bytes_get_be64(fake.nodes[other].node.id.b);

	if (distance == 0 || fake.nodes[other].manner == FAKE_FORGOTTEN)
		return false;
	const size_t in_bucket = fake.node_count >> MIN(__builtin_clzll(distance) + 1, 32);

	return in_bucket <= NAMED || (distance & UINT32_MAX) % in_bucket < NAMED;
}

static size_t name_closest(const struct request *request, struct krpc_node named[NAMED + 1])
{
	size_t count = 0;

	for (size_t i = 0; i < fake.node_count; i++) {
		const struct krpc_node *node = &fake.nodes[i].node;
		size_t at = count;

		if (!knows(request->node, i))
			continue;
		for (; at > 0 && krpc_is_closer(&node->id, &named[at - 1].id, &request->target);
		     at--)
			named[at] = named[at - 1];
		named[at] = *node;
		count = MIN(count + 1, (size_t)NAMED);
	}
	return count;
}

/* The id of an invented node is closer to the target than those of all earlier ones. */
static struct dht_id invented_id(const struct dht_id *target, uint32_t number)
{
	struct dht_id id = *target;

	bytes_put_be64(id.b + 8, bytes_get_be64(id.b + 8) ^ (UINT32_MAX - number));
	return id;
}

static void put_nodes(struct wr *out, const struct request *request)
{
	static const struct endpoint forbidden[NAMED] = {
		{0x0a000001, 6881}, {0x7f000001, 6881}, {0xc0a80101, 6881}, {0xa9fe0001, 6881},
		{0xe0000001, 6881}, {0xffffffff, 6881}, {0x0d000001, 53},   {0x0d000101, 0}};
	struct krpc_node named[NAMED + 1];
	uint8_t compact[NAMED * KRPC_NODE_LEN];
	const size_t count = name_closest(request, named);

	for (size_t i = 0; i < count; i++) {
		if (request->node->manner == FAKE_NAMES_PRIVATE)
			named[i] = (struct krpc_node){request->target, forbidden[i]};
		if (request->node->manner == FAKE_ENDLESS) {
			named[i].id = invented_id(&request->target, ++invented);
			named[i].endpoint = node_endpoint(14, invented);
		}
		krpc_node_encode(&named[i], compact + i * KRPC_NODE_LEN);
	}
	bencode_put_raw(out, "5:nodes");
	bencode_put_string(out, (struct bytes){compact, count * KRPC_NODE_LEN});
}

static struct bytes argument(const struct request *request, const char *name)
{
	return bencode_string(bencode_get(request->arguments, name));
}

static bool is_method(const struct request *request, const char *name)
{
	return bytes_equal(request->method, bytes_text(name));
}

static struct bep44_item *find_item(struct fake_node *node, const struct dht_id *target)
{
	for (size_t i = 0; i < FAKE_ITEMS_MAX; i++)
		if (memcmp(&node->items[i].target, target, sizeof(*target)) == 0)
			return &node->items[i].item;
	return NULL;
}

static struct bep44_item *add_item(struct fake_node *node, const struct dht_id *target)
{
	memmove(node->items + 1, node->items, sizeof(node->items) - sizeof(node->items[0]));
	node->items[0] = (struct fake_item){.target = *target};
	return &node->items[0].item;
}

/* The token is the sender's address. */
static struct bytes token_of(const struct request *request)
{
	return (struct bytes){(const uint8_t *)&request->from.ip, sizeof(request->from.ip)};
}

static bool answer_put(const struct request *request)
{
	struct bep44_item item = {.seq = bencode_natural(bencode_get(request->arguments, "seq")),
				  .len = argument(request, "v").len};
	struct device_id key;

	memcpy(item.value, argument(request, "v").at, item.len);
	memcpy(item.signature, argument(request, "sig").at, SIG_LEN);
	memcpy(key.b, argument(request, "k").at, DHT_KEY_LEN);
	const struct dht_id target = target_of(key.b);
	struct bep44_item *old = find_item(request->node, &target);

	assert(bep44_is_signed_by(&item, &key));
	if (request->node->manner == FAKE_REFUSES_PUT)
		return false;
	if (request->node->manner == FAKE_INVENTS_ID)
		return true;
	if (!bytes_equal(argument(request, "token"), token_of(request)))
		return false;
	if (old && old->seq == item.seq)
		return request->node->manner != FAKE_TERSE;
	if (old && old->seq > item.seq)
		return false;
	*(old ? old : add_item(request->node, &target)) = item;
	return true;
}

static void answer_get(struct wr *out, const struct request *request)
{
	const struct bep44_item *stored = find_item(request->node, &request->target);
	const enum fake_manner manner = request->node->manner;
	struct bep44_item item;

	if (!stored || manner != FAKE_TERSE)
		put_nodes(out, request);
	if (!stored)
		return;
	item = *stored;
	if (manner == FAKE_FORGES) {
		item.seq += 1000;
		item.value[0] ^= 1;
	}
	bencode_put_raw(out, "3:seq");
	bencode_put_integer(out, item.seq);
	if (manner == FAKE_HONEST &&
	    bencode_natural(bencode_get(request->arguments, "seq")) >= item.seq)
		return;
	bencode_put_raw(out, "3:sig");
	bencode_put_string(out, BYTES_OF(item.signature));
	bencode_put_raw(out, "1:v");
	bencode_put_string(out, bep44_value(&item));
}

/* Append the results, or return false for an error.  An announcement is stored as an item. */
static bool answer(struct wr *out, const struct request *request)
{
	const struct bep44_item *announced = find_item(request->node, &request->target);

	if (is_method(request, "put"))
		return answer_put(request);
	if (is_method(request, "get") && request->node->manner == FAKE_NO_BEP44)
		return false;
	if (is_method(request, "get") || is_method(request, "get_peers")) {
		bencode_put_raw(out, "5:token");
		bencode_put_string(out, token_of(request));
	}
	if (is_method(request, "get"))
		answer_get(out, request);
	if (is_method(request, "find_node"))
		put_nodes(out, request);
	if (is_method(request, "announce_peer"))
		endpoint_encode(request->from, add_item(request->node, &request->target)->value);
	if (is_method(request, "get_peers") && announced) {
		bencode_put_raw(out, "6:valuesl");
		bencode_put_string(out, (struct bytes){announced->value, ENDPOINT_LEN});
		bencode_put_raw(out, "e");
	}
	return true;
}

static size_t encode_reply(const struct request *request, struct bytes transaction, uint8_t *to)
{
	struct wr out = wr_start_in(to, DHT_DATAGRAM_MAX);
	struct endpoint seen_as = request->from;
	struct dht_id id = request->node->node.id;
	uint8_t compact[ENDPOINT_LEN];

	if (request->node->manner == FAKE_NEW_ID)
		id.b[0] ^= 0x55;
	if (request->node->manner == FAKE_INVENTS_ID)
		id = invented_id(&request->target, request->node->node.endpoint.ip);
	if (request->node->manner == FAKE_WRONG_ADDRESS)
		seen_as = node_endpoint(15, (size_t)rng_below(&rng, 60000));
	endpoint_encode(seen_as, compact);
	bencode_put_raw(&out, "d");
	if (request->node->manner != FAKE_TERSE) {
		bencode_put_raw(&out, "2:ip");
		bencode_put_string(&out, BYTES_OF(compact));
	}
	bencode_put_raw(&out, "1:rd2:id");
	bencode_put_string(&out, BYTES_OF(id.b));
	const bool is_success = answer(&out, request);

	bencode_put_raw(&out, "e1:t");
	bencode_put_string(&out, transaction);
	bencode_put_raw(&out, is_success ? "1:y1:re" : "1:y1:ee");
	return out.len;
}

static struct fake_node *find_node(struct endpoint to, const struct dht_id *target)
{
	static struct fake_node endless;
	const uint32_t index = to.ip >> 8 & UINT16_MAX;

	assert(to.port == FAKE_NODE_PORT);
	if (to.ip >> 24 == 12)
		return &fake.router;
	if (to.ip >> 24 == 14) {
		endless = (struct fake_node){{invented_id(target, index), to},
					     .manner = FAKE_ENDLESS};
		return &endless;
	}
	assert(to.ip >> 24 == 11 && index < fake.node_count);
	return &fake.nodes[index];
}

static void count_query(struct fake_node *node)
{
	node->queries++;
	if (fake.now_ms >= node->window_ms + BAN_WINDOW_MS) {
		node->window_ms = fake.now_ms;
		node->in_window = 0;
	}
	node->in_window++;
	assert(node->in_window < BAN_QUERIES);
}

/* ---- clients ---- */

static void on_send(void *arg, enum dht_socket socket, struct endpoint to, struct bytes datagram)
{
	struct fake_client *client = arg;
	struct request request = {.from = {client->ip, fake_dht_port(socket)},
				  .method = bencode_string(bencode_get(datagram, "q")),
				  .arguments = bencode_get(datagram, "a")};
	struct bytes target = argument(&request, "target");

	if (target.len == 0)
		target = argument(&request, "info_hash");
	if (target.len > 0)
		memcpy(request.target.b, target.at, DHT_ID_LEN);
	if (client->is_symmetric)
		request.from.port += (uint16_t)(to.ip >> 8 & 0xfff);
	request.node = find_node(to, &request.target);

	assert(bencode_is_whole(datagram) && bencode_natural(bencode_get(datagram, "ro")) == 1);
	assert(!is_method(&request, "put") || socket == DHT_SOCKET_LOOKUP);
	assert(!is_method(&request, "announce_peer") || request.node->manner == FAKE_TERSE);
	client->sent++;
	client->puts += is_method(&request, "put");
	client->announcements += is_method(&request, "announce_peer");
	client->bytes += datagram.len + HEADERS_LEN;
	count_query(request.node);
	if (request.node->manner == FAKE_DEAD || request.node->manner == FAKE_FORGOTTEN)
		return;
	if (client->is_blocked && is_method(&request, "put"))
		return;

	struct packet *packet = &packets[packets_sent++ % PACKETS_MAX];

	assert(packets_sent - packets_delivered <= PACKETS_MAX);
	packet->due_ms = fake.now_ms + fake.round_trip_ms;
	packet->to = client;
	packet->socket = socket;
	packet->from = to;
	packet->len =
		encode_reply(&request, bencode_string(bencode_get(datagram, "t")), packet->bytes);
}

static void on_value(void *arg, void *tag, struct bytes value)
{
	struct fake_client *client = arg;

	assert(tag == client);
	dht_close(client->dht, client->close_on_value);
	client->close_on_value = NULL;
	client->values++;
	memcpy(client->value, value.at, value.len);
	client->value[value.len] = '\0';
}

struct fake_client *fake_dht_add_client(void)
{
	struct fake_client *client = &fake.clients[fake.client_count++];
	uint8_t seed[32];

	assert(fake.client_count <= FAKE_CLIENTS_MAX);
	rng_bytes(&rng, seed, sizeof(seed));
	client->ip = node_endpoint(16, fake.client_count).ip;
	client->dht = dht_new(&(struct dht_callbacks){on_send, on_value, target_of, client}, seed);
	assert(client->dht);
	dht_set_first_nodes(client->dht, &fake.router.node.endpoint, 1);
	return client;
}

static void deliver(const struct packet *packet)
{
	struct fake_client *client = packet->to;

	memcpy(client->last_reply, packet->bytes, packet->len);
	client->last_reply_len = packet->len;
	client->last_sender = packet->from;
	client->last_socket = packet->socket;
	if (client->is_blocked)
		return;
	client->bytes += packet->len + HEADERS_LEN;
	(void)dht_receive(client->dht, packet->socket, packet->from,
			  (struct bytes){packet->bytes, packet->len}, fake.now_ms);
}

void fake_dht_run(uint64_t duration_ms)
{
	const uint64_t end_ms = fake.now_ms + duration_ms;

	for (;;) {
		const struct packet *next = &packets[packets_delivered % PACKETS_MAX];
		uint64_t next_ms = DHT_NEVER;

		for (size_t i = 0; i < fake.client_count; i++) {
			const uint64_t deadline_ms = dht_run(fake.clients[i].dht, fake.now_ms);

			next_ms = MIN(next_ms, deadline_ms);
		}
		const bool has_packet = packets_delivered < packets_sent && next->due_ms <= next_ms;

		if (has_packet)
			next_ms = next->due_ms;
		if (next_ms > end_ms)
			break;
		fake.now_ms = next_ms;
		if (has_packet) {
			deliver(next);
			packets_delivered++;
		}
	}
	fake.now_ms = end_ms;
}
