# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/base/text.c src/base/text.h \
	src/base/values.c src/base/values.h

check_PROGRAMS += tests/unit/test_values
TESTS += tests/unit/test_values
tests_unit_test_values_SOURCES = tests/unit/test_values.c
tests_unit_test_values_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_values_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_values_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
