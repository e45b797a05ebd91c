// SPDX-License-Identifier: MIT
/*
 * fuzz_pairing.c - two who pair, and a network that drops, changes and makes up datagrams
 *
 * The first byte says whether they have one code (bit 0) and what the person answers (bit 1), and
 * whether a list is offered (bit 2) and accepted (bit 3). Then, each turn: what befalls the
 * joiner's datagram, and what the answer.  No answer is longer than its question, and the
 * invitation arrives whole or not at all, and only with the code and a yes.
 */
#include "codec/pairing.h"

#define INVITATION "peerfs1:secret"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct datagram {
	uint8_t at[PAIRING_BYTES_MAX];
	size_t len;
};

static void befall(struct rd *in, struct datagram *d)
{
	const uint8_t how = rd_u8(in) % 5;
	const size_t where = how > 1 ? rd_u16(in) % sizeof(d->at) : 0;

	if (how == 1)
		d->len = 0;
	if (how == 2)
		d->at[where] ^= rd_u8(in);
	if (how == 3)
		d->len = where;
	if (how == 4) {
		const size_t len = MIN(rd_left(in), MIN((size_t)64, sizeof(d->at) - where));

		rd_copy(in, d->at + where, len);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct pairing inviter, joiner;
	static struct datagram asked, answer, none;
	static struct offers sent = {.count = 2,
				     .at = {{INVITATION, "a", 1, true},
					    {"second", "b", 300, true}}},
			     got;
	static struct pairing_hint told = {"inviter", true, {"", "a", 1, true}}, heard;
	struct rd in = rd_of((struct bytes){data, size});
	const uint8_t flags = rd_u8(&in);
	const struct words_code code = {7, {1, 2}}, typed = {7, {1, flags & 1 ? 2 : 3}};
	enum err e = pairing_init(&inviter, &code, NULL, (const uint8_t[32]){1});

	assert(!e);
	e = pairing_init(&joiner, &typed, "joiner", (const uint8_t[32]){2});
	assert(!e);
	got.count = 0;
	inviter.hint = &told;
	joiner.hint = memset(&heard, 0, sizeof(heard));
	inviter.offers = flags & 4 ? &sent : NULL;
	joiner.offers = flags & 8 ? &got : NULL;
	for (int turn = 0; turn < 12; turn++) {
		asked = answer = (struct datagram){.len = 0};
		asked.len = pairing_say(&joiner, asked.at);
		befall(&in, &asked);
		(void)pairing_hear(&inviter, (struct bytes){asked.at, asked.len}, answer.at,
				   &answer.len);
		assert(answer.len <= asked.len);
		if (inviter.state == PAIRING_ASKED) {
			assert(flags & 1 && strcmp(inviter.name, "joiner") == 0);
			pairing_decide(&inviter, flags & 2 ? INVITATION : NULL);
		}
		befall(&in, &answer);
		(void)pairing_hear(&joiner, (struct bytes){answer.at, answer.len}, none.at,
				   &none.len);
	}
	if (joiner.state == PAIRING_YES)
		assert((flags & 3) == 3 && strcmp(joiner.invitation, INVITATION) == 0);
	assert(joiner.state != PAIRING_YES || (heard.is_own && heard.folder.size == 1));
	assert(!heard.inviter[0] || ((flags & 3) == 3 && !strcmp(heard.inviter, told.inviter)));
	assert(joiner.state != PAIRING_YES || got.count == ((flags & 12) == 12 ? sent.count : 0));
	for (size_t k = 0; k < got.count; k++)
		assert((flags & 3) == 3 && got.at[k].size == sent.at[k].size &&
		       strcmp(got.at[k].invitation, sent.at[k].invitation) == 0);
	assert(size > 1 || (flags & 3) != 3 || joiner.state == PAIRING_YES);
	return 0;
}
