// SPDX-License-Identifier: MIT
/* test_circuit_wire.c - the formats of circuits match their examples and refuse anything else */
#include "base/wr.h"
#include "codec/circuit_wire.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static void assert_example(const char *name, struct bytes made)
{
	char path[512], text[512] = "", *at = text;

	(void)snprintf(path, sizeof(path), "%s/%s.hex", VECTORS, name);
	FILE *f = fopen(path, "re");

	assert_non_null(f);
	assert_int_equal(fread(text, 1, sizeof(text) - 1, f), 3 * made.len);
	assert_int_equal(fclose(f), 0);
	for (size_t k = 0; k < made.len; k++)
		assert_int_equal(strtoul(at, &at, 16), made.at[k]);
}

static void test_messages(void **state)
{
	static const struct {
		const char *name;
		enum circuit_type type;
		size_t limited_at; /* the offset of a field that has a maximum */
		uint8_t maximum;
	} examples[] = {{"circuit-call", CIRCUIT_CALL, 1, CIRCUIT_JOIN},
			{"circuit-ticket", CIRCUIT_TICKET, 34, 1},
			{"circuit-decline", CIRCUIT_DECLINE, 34, CIRCUIT_ASK_ME}};
	struct circuit_message m = {.kind = CIRCUIT_JOIN,
				    .reason = CIRCUIT_ABSENT,
				    .is_caller = true,
				    .port = 27182},
			       got;

	(void)state;
	memset(m.device.b, 0x01, sizeof(m.device.b));
	memset(m.ticket, 0x77, sizeof(m.ticket));
	for (size_t k = 0; k < ARRAY_LEN(examples); k++) {
		struct wr w = {0}, again = {0};

		m.type = examples[k].type;
		circuit_wire_encode(&w, &m);
		assert_example(examples[k].name, wr_view(&w));
		assert_int_equal(circuit_wire_decode(wr_view(&w), &got), ERR_OK);
		circuit_wire_encode(&again, &got);
		assert_true(bytes_equal(wr_view(&w), wr_view(&again)));
		for (size_t len = 0; len < w.len; len++)
			assert_int_equal(circuit_wire_decode((struct bytes){w.at, len}, &got),
					 ERR_MALFORMED);
		wr_u8(&again, 0);
		assert_int_equal(circuit_wire_decode(wr_view(&again), &got), ERR_MALFORMED);
		w.at[examples[k].limited_at] = examples[k].maximum;
		assert_int_equal(circuit_wire_decode(wr_view(&w), &got), ERR_OK);
		w.at[examples[k].limited_at]++;
		assert_int_equal(circuit_wire_decode(wr_view(&w), &got), ERR_MALFORMED);
		wr_fini(&w);
		wr_fini(&again);
	}
}

static void test_claim(void **state)
{
	uint8_t ticket[CIRCUIT_TICKET_LEN], claim[CIRCUIT_CLAIM_LEN];
	const struct bytes message = {claim + 2, sizeof(claim) - 2};

	(void)state;
	memset(ticket, 0x77, sizeof(ticket));
	circuit_wire_put_claim(ticket, claim);
	assert_example("circuit-claim", BYTES_OF(claim));
	assert_memory_equal(circuit_wire_get_claim(message), ticket, sizeof(ticket));
	assert_null(circuit_wire_get_claim((struct bytes){message.at, message.len - 1}));
	claim[2]++;
	assert_null(circuit_wire_get_claim(message));
}

static void test_ready(void **state)
{
	struct circuit_ready ready = {{[10] = 0xff, 0xff, 198, 51, 100, 2}, 40000, 15}, got;
	uint8_t bytes[CIRCUIT_READY_LEN];

	(void)state;
	circuit_wire_put_ready(&ready, bytes);
	assert_example("circuit-ready", BYTES_OF(bytes));
	ready.delay_ms = CIRCUIT_DELAY_MAX_MS;
	circuit_wire_put_ready(&ready, bytes);
	assert_int_equal(circuit_wire_get_ready(bytes, &got), ERR_OK);
	assert_memory_equal(&got, &ready, sizeof(ready));
	bytes[18]++;
	assert_int_equal(circuit_wire_get_ready(bytes, &got), ERR_MALFORMED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_messages),
		cmocka_unit_test(test_claim),
		cmocka_unit_test(test_ready),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
