// SPDX-License-Identifier: MIT
/* test_dbus.c - the calls that are sent on the system bus, and the replies that are accepted */
#include "codec/dbus.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define MESSAGE(text) ((struct bytes){(const uint8_t *)(text), sizeof(text) - 1})

/* The replies to call 4: the fields SENDER, SIGNATURE and REPLY_SERIAL, and the variant 3. */
static const char little[] = "l\2\1\1\10\0\0\0\11\0\0\0\40\0\0\0"
			     "\7\1s\0\4\0\0\0:1.5\0\0\0\0"
			     "\10\1g\0\1v\0\0"
			     "\5\1u\0\4\0\0\0"
			     "\1u\0\0\3\0\0\0";
static const char big[] = "B\2\1\1\0\0\0\10\0\0\0\11\0\0\0\40"
			  "\7\1s\0\0\0\0\4:1.5\0\0\0\0"
			  "\10\1g\0\1v\0\0"
			  "\5\1u\0\0\0\0\4"
			  "\1u\0\0\0\0\0\3";

static void a_call_is_aligned_from_its_own_start(void **state)
{
	static const char expected[] = "?l\1\2\1\16\0\0\0\7\0\0\0\110\0\0\0"
				       "\1\1o\0\2\0\0\0/p\0\0\0\0\0\0"
				       "\2\1s\0\3\0\0\0i.f\0\0\0\0\0"
				       "\3\1s\0\3\0\0\0Get\0\0\0\0\0"
				       "\6\1s\0\3\0\0\0d.n\0\0\0\0\0"
				       "\10\1g\0\2ss\0"
				       "\1\0\0\0x\0\0\0\1\0\0\0y\0";
	struct wr w = {0};

	(void)state;
	wr_u8(&w, '?');
	dbus_encode_call(&w, &(struct dbus_call){"d.n", "/p", "i.f", "Get", {"x", "y"}}, 7);
	assert_true(bytes_equal(wr_view(&w), MESSAGE(expected)));
	wr_fini(&w);
}

static void both_byte_orders_are_read(void **state)
{
	const struct bytes messages[] = {MESSAGE(little), MESSAGE(big)};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(messages); k++) {
		struct dbus_reply reply;

		assert_int_equal(dbus_decode_reply(messages[k], &reply), ERR_OK);
		assert_true(reply.serial == 4 && reply.has_number && reply.number == 3);
		for (size_t len = 0; len < messages[k].len; len++)
			assert_int_equal(
				dbus_decode_reply((struct bytes){messages[k].at, len}, &reply),
				ERR_MALFORMED);
	}
}

static void changed_replies_have_no_number(void **state)
{
	static const struct {
		size_t at;
		char byte;
		enum err result;
	} changes[] = {
		{1, DBUS_ERROR, ERR_OK},
		{37, 's', ERR_OK}, /* the body is a string */
		{49, 'i', ERR_OK}, /* the variant is signed */
		{0, 'x', ERR_MALFORMED}, /* the byte order */
		{1, DBUS_SIGNAL, ERR_MALFORMED},
		{3, 2, ERR_MALFORMED}, /* the version */
		{7, 127, ERR_MALFORMED}, /* the length of the body */
		{12, 31, ERR_MALFORMED}, /* the fields end within the last one */
		{18, 'a', ERR_MALFORMED}, /* the type of a field */
		{28, 'x', ERR_MALFORMED}, /* a string does not end */
		{44, 0, ERR_MALFORMED}, /* it answers no call */
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(changes); k++) {
		struct dbus_reply reply = {0};
		char message[sizeof(little)];

		memcpy(message, little, sizeof(message));
		message[changes[k].at] = changes[k].byte;
		assert_int_equal(dbus_decode_reply(MESSAGE(message), &reply), changes[k].result);
		assert_false(reply.has_number);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_call_is_aligned_from_its_own_start),
		cmocka_unit_test(both_byte_orders_are_read),
		cmocka_unit_test(changed_replies_have_no_number),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
