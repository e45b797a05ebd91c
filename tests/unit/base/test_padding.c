// SPDX-License-Identifier: MIT
/*
 * test_padding.c - the compiler clears all bytes of an initialized struct or union
 *
 * The code compares, hashes and stores some structs as bytes, so it relies on this.  C23 promises
 * it only for the empty initializer.  clang 22 always does it, and GCC does it with
 * -fzero-init-padding-bits=all.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

struct padded {
	uint8_t small;
	uint64_t large;
	uint8_t last;
};

union uneven {
	uint8_t small;
	uint64_t large[2];
};

/* The optimizer can see neither the value, nor what happens to the bytes. */
static volatile uint8_t one = 1;
static size_t (*volatile count_nonzero)(const void *object, size_t size);

static size_t count(const void *object, size_t size)
{
	const uint8_t *bytes = object;
	size_t n = 0;

	for (size_t i = 0; i < size; i++)
		n += bytes[i] != 0;
	return n;
}

/* Leave stale bytes where the next call will have its variables. */
[[gnu::noinline]] static void fill_stack(void)
{
	uint8_t stale[1024];

	memset(stale, 0xff, sizeof(stale));
	assert_int_equal(count_nonzero(stale, sizeof(stale)), sizeof(stale));
}

[[gnu::noinline]] static size_t every_member_named(void)
{
	const struct padded value = {.small = one, .large = one, .last = one};

	return count_nonzero(&value, sizeof(value));
}

[[gnu::noinline]] static size_t one_member_named(void)
{
	const struct padded value = {.small = one};

	return count_nonzero(&value, sizeof(value));
}

[[gnu::noinline]] static size_t compound_literal(void)
{
	return count_nonzero(&(struct padded){one, one, one}, sizeof(struct padded));
}

[[gnu::noinline]] static size_t smaller_member_of_union(void)
{
	const union uneven value = {.small = one};

	return count_nonzero(&value, sizeof(value));
}

static void test_only_the_initialized_bytes_are_set(void **state)
{
	static const struct {
		size_t (*volatile initialize)(void);
		size_t bytes_set;
	} rows[] = {{every_member_named, 3},
		    {one_member_named, 1},
		    {compound_literal, 3},
		    {smaller_member_of_union, 1}};

	(void)state;
	count_nonzero = count;
	for (size_t i = 0; i < _Countof(rows); i++) {
		fill_stack();
		assert_int_equal(rows[i].initialize(), rows[i].bytes_set);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_the_initialized_bytes_are_set),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
