// SPDX-License-Identifier: MIT
/* introduction.c - see introduction.h */
#include "codec/introduction.h"

static const struct hash no_record;

void introduction_request(struct wr *w)
{
	wire_encode(
		w, &(struct wire_message){.type = WIRE_HEADS, .heads = {1, BYTES_OF(no_record.b)}});
}

enum introduction_verdict introduction_judge(struct bytes message)
{
	if (message.len && message.at[0] == WIRE_ROSTER)
		return INTRODUCTION_RECORDS;
	/* A vector ends with the digest of its sender's roster. */
	if (message.len > HASH_LEN && message.at[0] == WIRE_VECTOR &&
	    memcmp(message.at + message.len - HASH_LEN, no_record.b, HASH_LEN) == 0)
		return INTRODUCTION_NO_ROSTER;
	return INTRODUCTION_SKIP;
}
