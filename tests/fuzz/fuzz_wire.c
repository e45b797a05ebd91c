// SPDX-License-Identifier: MIT
/* fuzz_wire.c - any bytes are a message or are refused; a message re-encodes to the same bytes */
#include "codec/block_filter.h"
#include "codec/circuit_wire.h"
#include "codec/introduction.h"
#include "codec/offer_wire.h"
#include "codec/wire.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The decoder must have accepted only sizes that a filter can have. */
static void use_list(const struct wire_list *list)
{
	struct block_filter f = {.bits = NULL};
	const struct hash block = {{1, 2, 3}};

	if (block_filter_reset(&f, list->salt, (uint8_t)__builtin_ctzll(list->filter.len)))
		return;
	block_filter_add(&f, &block);
	block_filter_merge(&f, list->filter);
	assert(block_filter_has(&f, &block));
	block_filter_fini(&f);
}

/* Try the input as each format of a circuit. */
static void try_circuit(struct bytes input)
{
	const uint8_t *ticket = circuit_wire_get_claim(input);
	uint8_t again[CIRCUIT_CLAIM_LEN];
	struct circuit_message m;
	struct circuit_ready ready;
	struct wr w = {0};

	if (ticket) {
		circuit_wire_put_claim(ticket, again);
		assert(memcmp(again + 2, input.at, input.len) == 0);
	}
	if (input.len == CIRCUIT_READY_LEN && !circuit_wire_get_ready(input.at, &ready)) {
		circuit_wire_put_ready(&ready, again);
		assert(memcmp(again, input.at, input.len) == 0);
	}
	if (circuit_wire_decode(input, &m))
		return;
	circuit_wire_encode(&w, &m);
	assert(bytes_equal(wr_view(&w), input));
	wr_fini(&w);
}

/* Try the input as the message that offers folders, and encode each entry again. */
static void try_offers(struct bytes input)
{
	struct wr offers = {0}, computers = {0}, answers = {0}, w = {0};
	struct offer_wire_message m;
	struct offer_wire_offer offer;
	struct offer_wire_own own;

	if (offer_wire_decode(input, &m))
		return;
	while (offer_wire_next_offer(&m.offers, &offer))
		offer_wire_put_offer(&offers, &offer);
	while (offer_wire_next_own(&m.own, &own))
		offer_wire_put_own(&computers, &own);
	while (offer_wire_next_answer(&m.answers, &own))
		offer_wire_put_answer(&answers, &own);
	m.answers = wr_view(&answers);
	m.offers = wr_view(&offers);
	m.own = wr_view(&computers);
	offer_wire_encode(&w, &m);
	/* The input may lack the last two lists, which are then empty. */
	assert(bytes_prefix(wr_view(&w), input) && (w.len == input.len || w.len == input.len + 4));
	wr_fini(&offers);
	wr_fini(&computers);
	wr_fini(&answers);
	wr_fini(&w);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct wire_message m;
	struct wr w = {0};
	const enum introduction_verdict verdict = introduction_judge((struct bytes){data, size});

	try_circuit((struct bytes){data, size});
	try_offers((struct bytes){data, size});
	if (wire_decode((struct bytes){data, size}, &m))
		return 0;
	wire_encode(&w, &m);
	assert(bytes_equal(wr_view(&w), (struct bytes){data, size}));
	assert((verdict == INTRODUCTION_RECORDS) == (m.type == WIRE_ROSTER));
	assert((verdict == INTRODUCTION_NO_ROSTER) ==
	       (m.type == WIRE_VECTOR &&
		memcmp(&m.vector.roster, &(struct hash){{0}}, HASH_LEN) == 0));
	if (m.type == WIRE_LIST)
		use_list(&m.list);
	if (m.type == WIRE_VECTOR)
		vector_unref(m.vector.applied);
	wr_fini(&w);
	return 0;
}
