# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/base/text.c src/base/text.h \
	src/base/values.c src/base/values.h \
	src/codec/pasted.c src/codec/pasted.h
libsys_a_SOURCES += \
	src/sys/conf_line.c src/sys/conf_line.h \
	src/sys/conf_literal.c src/sys/conf_literal.h \
	src/sys/conf_normal.c src/sys/conf_normal.h \
	src/sys/conf_schema.h
peerfs_SOURCES += \
	src/cli/config_edit.c src/cli/config_edit.h \
	src/cli/config_show.c src/cli/config_show.h \
	src/cli/join_input.c src/cli/join_input.h \
	src/prog/sheet_words.c src/prog/sheet_words.h

check_PROGRAMS += tests/unit/test_values
TESTS += tests/unit/test_values
tests_unit_test_values_SOURCES = tests/unit/test_values.c
tests_unit_test_values_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_values_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_values_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_conf_typed
TESTS += tests/unit/test_conf_typed
tests_unit_test_conf_typed_SOURCES = tests/unit/test_conf_typed.c tests/unit/scratch.h
tests_unit_test_conf_typed_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_conf_typed_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_conf_typed_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_text
TESTS += tests/unit/test_text
tests_unit_test_text_SOURCES = tests/unit/test_text.c
tests_unit_test_text_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_text_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_text_LDADD = libfront.a $(CORE_LIBS) $(CMOCKA_LIBS)

TESTS += tests/mount/typed.py
EXTRA_DIST += tests/mount/typed.py
