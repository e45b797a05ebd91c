// SPDX-License-Identifier: MIT
/*
 * dht_driver.c - the DHT client on real sockets, without the rest of peerfs-reach
 *
 *	dht_driver FIRST_NODE write VALUE	store the value in one fixed mailbox
 *	dht_driver FIRST_NODE watch VALUE	wait until the mailbox has that value
 *
 * It prints its outside address and the kind of its NAT when it is done.
 */
#include "dht/dht.h"
#include "os/clock.h"
#include "os/rand.h"
#include <arpa/inet.h>
#include <gnutls/crypto.h>
#include <poll.h>
#include <stdio.h>

#define NODE_PORT 6881
#define COPIES 4
#define INTERVAL_MS 200

struct driver {
	struct pollfd sockets[2]; /* indexed by enum dht_socket */
	struct bytes value;
	bool is_done;
};

static void on_send(void *arg, enum dht_socket socket, struct endpoint to, struct bytes datagram)
{
	const struct driver *driver = arg;
	const struct sockaddr_in address = {
		.sin_family = AF_INET, .sin_port = htons(to.port), .sin_addr.s_addr = htonl(to.ip)};

	(void)sendto(driver->sockets[socket].fd, datagram.at, datagram.len, 0,
		     (const struct sockaddr *)&address, sizeof(address));
}

static void on_value(void *arg, void *tag, struct bytes value)
{
	struct driver *driver = arg;

	(void)tag;
	driver->is_done = bytes_equal(value, driver->value);
}

static struct dht_id sha1(const uint8_t key[DHT_KEY_LEN])
{
	struct dht_id digest;
	const int error = gnutls_hash_fast(GNUTLS_DIG_SHA1, key, DHT_KEY_LEN, digest.b);

	assert(!error);
	return digest;
}

static void receive(struct dht *dht, const struct driver *driver, enum dht_socket socket)
{
	uint8_t datagram[DHT_DATAGRAM_MAX];
	struct sockaddr_in from = {0};
	socklen_t from_len = sizeof(from);
	const ssize_t len = recvfrom(driver->sockets[socket].fd, datagram, sizeof(datagram),
				     MSG_DONTWAIT, (struct sockaddr *)&from, &from_len);
	const struct endpoint sender = {ntohl(from.sin_addr.s_addr), ntohs(from.sin_port)};

	if (len >= 0)
		(void)dht_receive(dht, socket, sender, (struct bytes){datagram, (size_t)len},
				  clock_usec() / 1000);
}

static struct dht_mailbox *open_mailbox(struct dht *dht, const char *action, struct bytes value)
{
	static const uint8_t seed[DHT_KEY_LEN] = {1};
	uint8_t key[DHT_KEY_LEN];

	dht_public_key(seed, key);
	if (strcmp(action, "watch") == 0)
		return dht_watch(dht, key, INTERVAL_MS, NULL);
	struct dht_mailbox *mailbox = dht_open(dht, seed);

	dht_write(dht, mailbox, value, 0);
	return mailbox;
}

int main(int argc, char **argv)
{
	struct driver driver = {0};
	struct in_addr first;
	uint8_t seed[32];

	if (argc != 4 || inet_pton(AF_INET, argv[1], &first) != 1)
		return 2;
	rand_init();
	driver.value = bytes_text(argv[3]);
	for (size_t i = 0; i < ARRAY_LEN(driver.sockets); i++)
		driver.sockets[i] = (struct pollfd){socket(AF_INET, SOCK_DGRAM, 0), POLLIN, 0};
	rand_seed(seed);
	struct dht *dht = dht_new(&(struct dht_callbacks){on_send, on_value, sha1, &driver}, seed);

	if (!dht)
		return 1;
	dht_set_first_nodes(dht, &(struct endpoint){ntohl(first.s_addr), NODE_PORT}, 1);
	const struct dht_mailbox *mailbox = open_mailbox(dht, argv[2], driver.value);

	while (!driver.is_done || dht_facts(dht).nat == DHT_NAT_UNKNOWN) {
		const uint64_t now_ms = clock_usec() / 1000;
		const uint64_t wait_ms = dht_run(dht, now_ms) - now_ms;

		(void)poll(driver.sockets, ARRAY_LEN(driver.sockets), (int)MIN(wait_ms, 60000));
		receive(dht, &driver, DHT_SOCKET_PUNCH);
		receive(dht, &driver, DHT_SOCKET_LOOKUP);
		driver.is_done |= dht_mailbox_facts(mailbox).copies >= COPIES;
	}
	const struct dht_facts facts = dht_facts(dht);

	printf("%s %s\n", inet_ntoa((struct in_addr){htonl(facts.outside.ip)}),
	       facts.nat == DHT_NAT_CONE ? "cone" : "symmetric");
	dht_free(dht);
	return 0;
}
