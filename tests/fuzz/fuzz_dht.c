// SPDX-License-Identifier: MIT
/*
 * fuzz_dht.c - the DHT client's parsers, and the client among nodes that answer anything
 *
 * The input is tried as a datagram, as saved nodes, and as replies.  For that it is split at '|',
 * and the parts answer the client's queries in turn, each with the right transaction id.
 */
#include "dht/bencode.h"
#include "dht/dht.h"
#include "dht/queries.h"

#define STEPS 40
#define STEP_MS 250
#define BOOTSTRAP ((struct endpoint){0x0b000001, 6881})

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct network {
	unsigned sent;
	size_t count;
	struct pending {
		enum dht_socket socket;
		struct endpoint to;
		uint8_t transaction[4];
	} pending[QUERIES_MAX];
};

static void try_datagram(struct bytes input)
{
	struct krpc_reply reply;

	if (!krpc_decode(input, &reply))
		return;
	assert(reply.item.len <= DHT_VALUE_MAX && reply.item.seq >= 0);
	assert(reply.token.len <= KRPC_TOKEN_MAX && reply.node_count <= KRPC_NODES_MAX);
	assert(!reply.seen_as.ip || endpoint_ip_is_public(reply.seen_as.ip));
	for (size_t i = 0; i < reply.node_count; i++)
		assert(endpoint_may_be_node(reply.nodes[i].endpoint));
}

static void on_send(void *arg, enum dht_socket socket, struct endpoint to, struct bytes datagram)
{
	struct network *network = arg;
	const struct bytes transaction = bencode_string(bencode_get(datagram, "t"));

	assert(endpoint_may_be_node(to) && network->count < QUERIES_MAX);
	struct pending *pending = &network->pending[network->count++];

	assert(bencode_is_whole(datagram) && transaction.len == sizeof(pending->transaction));
	*pending = (struct pending){.socket = socket, .to = to};
	memcpy(pending->transaction, transaction.at, transaction.len);
	network->sent++;
}

static void on_value(void *arg, void *tag, struct bytes value)
{
	(void)arg;
	(void)tag;
	(void)value;
	assert(!"a value without a valid signature was accepted");
}

/* Stand in for SHA-1, which needs GnuTLS.  The first bytes of a key are as random. */
static struct dht_id target_of(const uint8_t key[DHT_KEY_LEN])
{
	struct dht_id target;

	memcpy(target.b, key, sizeof(target.b));
	return target;
}

/* Return the part at *at, and advance to the next one, or back to the first. */
static struct bytes next_part(struct bytes input, size_t *at)
{
	const uint8_t *start = input.at + *at;
	const uint8_t *bar = memchr(start, '|', input.len - *at);

	*at = bar ? (size_t)(bar + 1 - input.at) : 0;
	return (struct bytes){start, (size_t)((bar ? bar : input.at + input.len) - start)};
}

/* Answer with a part, in which the first transaction id wins over any later one. */
static void answer(struct dht *dht, const struct pending *query, struct bytes part, uint64_t now_ms)
{
	struct wr out = {0};

	bencode_put_raw(&out, "d1:t");
	bencode_put_string(&out, BYTES_OF(query->transaction));
	if (part.len > 0)
		wr_raw(&out, part.at + 1, part.len - 1);
	(void)dht_receive(dht, query->socket, query->to, wr_view(&out), now_ms);
	wr_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t seed[32] = {1};
	const struct bytes input = {data, size};
	struct network network = {0};
	uint8_t key[DHT_KEY_LEN];
	size_t at = 0;

	try_datagram(input);
	if (size == 0)
		return 0;
	struct dht *dht =
		dht_new(&(struct dht_callbacks){on_send, on_value, target_of, &network}, seed);

	assert(dht);
	if (dht_load(dht, input) != ERR_OK)
		dht_set_first_nodes(dht, &BOOTSTRAP, 1);
	dht_public_key(seed, key);
	dht_watch(dht, key, STEP_MS, NULL);
	dht_write(dht, dht_open(dht, seed), bytes_text("value"), 0);
	for (uint64_t now_ms = 1; now_ms < (uint64_t)STEPS * STEP_MS; now_ms += STEP_MS) {
		(void)dht_run(dht, now_ms);
		assert(network.sent <= QUERIES_TOTAL_BURST + now_ms / QUERIES_TOTAL_INTERVAL_MS);
		for (size_t i = 0; i < network.count; i++)
			answer(dht, &network.pending[i], next_part(input, &at), now_ms);
		network.count = 0;
	}
	dht_free(dht);
	return 0;
}
