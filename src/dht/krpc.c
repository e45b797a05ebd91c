// SPDX-License-Identifier: MIT
/* krpc.c - see krpc.h */
#include "dht/krpc.h"
#include "dht/bencode.h"

#define TRANSACTION_LEN 4

static const char *const method_names[] = {
	[KRPC_PING] = "ping",
	[KRPC_FIND_NODE] = "find_node",
	[KRPC_GET_PEERS] = "get_peers",
	[KRPC_ANNOUNCE] = "announce_peer",
	[KRPC_GET] = "get",
	[KRPC_PUT] = "put",
};

static void put_string(struct wr *out, const char *key, struct bytes value)
{
	bencode_put_string(out, bytes_text(key));
	bencode_put_string(out, value);
}

static void put_integer(struct wr *out, const char *key, int64_t value)
{
	bencode_put_string(out, bytes_text(key));
	bencode_put_integer(out, value);
}

static void put_token(struct wr *out, const struct krpc_token *token)
{
	assert(token->len > 0);
	put_string(out, "token", (struct bytes){token->b, token->len});
}

/* Append the arguments after "id".  Keys must be in ascending order. */
static void put_arguments(struct wr *out, const struct krpc_query *query)
{
	switch (query->method) {
	case KRPC_PING:
		break;
	case KRPC_FIND_NODE:
		put_string(out, "target", BYTES_OF(query->target.b));
		break;
	case KRPC_GET_PEERS:
		put_string(out, "info_hash", BYTES_OF(query->target.b));
		break;
	case KRPC_ANNOUNCE:
		put_integer(out, "implied_port", 1);
		put_string(out, "info_hash", BYTES_OF(query->target.b));
		put_integer(out, "port", 1); /* required, but overridden by implied_port */
		put_token(out, query->token);
		break;
	case KRPC_GET:
		if (query->item)
			put_integer(out, "seq", query->item->seq);
		put_string(out, "target", BYTES_OF(query->target.b));
		break;
	case KRPC_PUT:
		put_string(out, "k", BYTES_OF(query->key->b));
		put_integer(out, "seq", query->item->seq);
		put_string(out, "sig", BYTES_OF(query->item->signature));
		put_token(out, query->token);
		put_string(out, "v", bep44_value(query->item));
		break;
	}
}

struct bytes krpc_encode(const struct krpc_query *query, const struct dht_id *sender,
			 uint32_t transaction, uint8_t buffer[DHT_DATAGRAM_MAX])
{
	struct wr out = wr_start_in(buffer, DHT_DATAGRAM_MAX);
	uint8_t id[TRANSACTION_LEN];

	bytes_put_u32(id, transaction);
	bencode_put_raw(&out, "d1:ad");
	put_string(&out, "id", BYTES_OF(sender->b));
	put_arguments(&out, query);
	bencode_put_raw(&out, "e");
	put_string(&out, "q", bytes_text(method_names[query->method]));
	put_integer(&out, "ro", 1);
	put_string(&out, "t", BYTES_OF(id));
	bencode_put_raw(&out, "1:y1:qe");
	assert(out.at == buffer);
	return wr_view(&out);
}

struct krpc_node krpc_node_decode(const uint8_t from[KRPC_NODE_LEN])
{
	struct krpc_node node = {.endpoint = endpoint_decode(from + sizeof(node.id.b))};

	memcpy(node.id.b, from, sizeof(node.id.b));
	return node;
}

void krpc_node_encode(const struct krpc_node *node, uint8_t to[KRPC_NODE_LEN])
{
	memcpy(to, node->id.b, sizeof(node->id.b));
	endpoint_encode(node->endpoint, to + sizeof(node->id.b));
}

static struct bytes get_string(struct bytes dictionary, const char *key)
{
	return bencode_string(bencode_get(dictionary, key));
}

/* Decode an address that is said to be ours.  Others could not reach a private one. */
static struct endpoint decode_own_address(struct bytes compact)
{
	if (compact.len != ENDPOINT_LEN)
		return (struct endpoint){0};
	const struct endpoint endpoint = endpoint_decode(compact.at);

	if (!endpoint_ip_is_public(endpoint.ip) || endpoint.port == 0)
		return (struct endpoint){0};
	return endpoint;
}

static void decode_nodes(struct bytes compact, struct krpc_reply *reply)
{
	const size_t count = MIN(compact.len / KRPC_NODE_LEN, (size_t)KRPC_NODES_MAX);

	for (size_t i = 0; i < count; i++) {
		const struct krpc_node node = krpc_node_decode(compact.at + i * KRPC_NODE_LEN);

		if (endpoint_may_be_node(node.endpoint))
			reply->nodes[reply->node_count++] = node;
	}
}

static void decode_token(struct bytes string, struct krpc_token *token)
{
	if (string.len == 0 || string.len > sizeof(token->b))
		return;
	token->len = (uint8_t)string.len;
	memcpy(token->b, string.at, string.len);
}

static void decode_item(struct bytes response, struct bep44_item *item)
{
	const struct bytes value = get_string(response, "v");
	const struct bytes signature = get_string(response, "sig");
	const int64_t seq = bencode_natural(bencode_get(response, "seq"));

	if (value.len == 0 || value.len > sizeof(item->value))
		return;
	if (signature.len != sizeof(item->signature) || seq < 0)
		return;
	item->seq = seq;
	item->len = value.len;
	memcpy(item->value, value.at, value.len);
	memcpy(item->signature, signature.at, signature.len);
}

bool krpc_decode(struct bytes datagram, struct krpc_reply *reply)
{
	if (datagram.len > DHT_DATAGRAM_MAX || !bencode_is_whole(datagram))
		return false;
	const struct bytes type = get_string(datagram, "y");
	const struct bytes transaction = get_string(datagram, "t");

	if (transaction.len != TRANSACTION_LEN)
		return false;
	*reply = (struct krpc_reply){
		.transaction = bytes_get_u32(transaction.at),
		.is_error = bytes_equal(type, bytes_text("e")),
		.seen_as = decode_own_address(get_string(datagram, "ip")),
	};
	if (reply->is_error)
		return true;

	const struct bytes response = bencode_get(datagram, "r");
	const struct bytes id = get_string(response, "id");

	if (!bytes_equal(type, bytes_text("r")) || id.len != sizeof(reply->id.b))
		return false;
	memcpy(reply->id.b, id.at, id.len);
	reply->peer =
		decode_own_address(bencode_string(bencode_first(bencode_get(response, "values"))));
	decode_token(get_string(response, "token"), &reply->token);
	decode_nodes(get_string(response, "nodes"), reply);
	decode_item(response, &reply->item);
	return true;
}

bool krpc_is_closer(const struct dht_id *a, const struct dht_id *b, const struct dht_id *target)
{
	for (size_t i = 0; i < sizeof(target->b); i++)
		if (a->b[i] != b->b[i])
			return (a->b[i] ^ target->b[i]) < (b->b[i] ^ target->b[i]);
	return false;
}
