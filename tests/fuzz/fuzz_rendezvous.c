// SPDX-License-Identifier: MIT
/*
 * fuzz_rendezvous.c - the records and probes of peerfs-reach
 *
 * The input is taken as a stranger's record and datagram.  It is also sealed as the plaintext of a
 * hostile member, and given to a search, which must probe only public addresses.
 */
#include "reach/search.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct reach_find find = {.secret = {1}};

static void check_probe(void *arg, const struct search_probe *probe)
{
	(void)arg;
	assert(reach_address_is_public(&probe->to) && probe->to.port != 0);
}

static void run_search(struct rendezvous_record record, uint16_t own_port)
{
	struct rng rng;
	struct search search;
	struct search_context context = {.place = {.ipv4 = reach_address_from_endpoint(
							   (struct endpoint){0x0b000102, own_port}),
						   .ipv6 = {{0x20, 0x01}, 4000}},
					 .may_search_ports = true,
					 .rng = &rng,
					 .send = check_probe};

	rng_init_number(&rng, 1);
	search_init(&search, &find, 0);
	search_read(&search, &record, 0);
	(void)search_run(&search, &context);
	record.seen = search.own.nonce;
	search_read(&search, &record, 0);
	for (unsigned i = 0; i < 8 && context.now_ms != SEARCH_NEVER; i++)
		context.now_ms = search_run(&search, &context);
}

static void check_plaintext(const struct rendezvous_mailbox *mailbox, struct bytes input)
{
	uint8_t plain[RENDEZVOUS_PLAIN_LEN] = {0}, sealed[RENDEZVOUS_RECORD_LEN] = {0};
	struct rendezvous_record record;
	auto_aead aead = {0};

	if (input.len > 0)
		memcpy(plain, input.at, MIN(input.len, sizeof(plain)));
	aead_set_xchacha(&aead, mailbox->sealing_key.b, sealed);
	aead_encrypt(&aead, BYTES_OF(plain), sealed + AEAD_LONG_NONCE);
	if (rendezvous_open(mailbox, BYTES_OF(sealed), &record))
		return;
	assert(!reach_address_is_set(&record.place.mapped) ||
	       reach_address_is_public(&record.place.mapped));
	run_search(record, 4000);
	run_search(record, 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};
	const struct rendezvous_mailbox mailbox = rendezvous_mailbox(find.secret, true, 0);
	const struct rendezvous_keys keys = rendezvous_keys(find.secret, true, 1, 2);
	struct rendezvous_record record;
	const enum err e = rendezvous_open(&mailbox, input, &record);

	assert(e == ERR_MALFORMED || e == ERR_FORGED);
	assert(rendezvous_is_probe(&keys, input) == bytes_equal(input, BYTES_OF(keys.peer_probe)));
	assert(!rendezvous_is_for_tunnel(&keys, input) ||
	       memmem(data, size, keys.tag, sizeof(keys.tag)));
	check_plaintext(&mailbox, input);
	return 0;
}
