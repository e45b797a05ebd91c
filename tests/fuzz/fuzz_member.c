// SPDX-License-Identifier: MIT
/* fuzz_member.c - roster records, the keys in their boxes, acknowledgements, cards */
#include "codec/owner_record.h"
#include "codec/people_record.h"
#include "fake_suite.h"
#include "recode.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void recode_people(struct bytes body)
{
	struct people_record record;
	struct wr again = {0};

	if (people_record_decode(body, &record))
		return;
	people_record_encode(&again, &record);
	assert(bytes_equal(wr_view(&again), body));
	wr_fini(&again);
}

static void recode_owner(uint8_t kind, struct bytes body)
{
	struct owner_record record;
	struct wr again = {0};

	if (owner_record_decode(kind, body, &record))
		return;
	owner_record_encode(&again, kind, &record);
	assert(bytes_equal(wr_view(&again), body));
	assert(owner_record_role(record.members, &record.key) <= ROLE_ADMIN);
	wr_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes b = {data, size};

	seal_use_fake(true); /* the author's signature is made again, and cheaply */
	recode_alike(recode_member, b);
	recode_alike(recode_keys, b);
	recode_alike(recode_ack, b);
	recode_alike(recode_short_ack, b);
	recode_alike(recode_card, b);
	recode_people(b);
	recode_owner(MEMBER_OWNER, b);
	recode_owner(MEMBER_RECOVER, b);
	recode_owner(MEMBER_PIN, b);
	return 0;
}
