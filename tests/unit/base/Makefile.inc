# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/base/test_base \
	tests/unit/base/test_ended \
	tests/unit/base/test_hashtable \
	tests/unit/base/test_map \
	tests/unit/base/test_multihash \
	tests/unit/base/test_padding \
	tests/unit/base/test_ratelimit \
	tests/unit/base/test_text \
	tests/unit/base/test_treewalk \
	tests/unit/base/test_values

tests_unit_base_test_hashtable_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=calloc
tests_unit_base_test_text_LDADD = libfront.a $(LDADD)
