# SPDX-License-Identifier: MIT
check_PROGRAMS += tests/unit/test_hello tests/unit/test_liars tests/unit/test_link \
	tests/unit/test_noise tests/unit/test_wire
TESTS += tests/unit/test_hello tests/unit/test_liars tests/unit/test_link \
	tests/unit/test_noise tests/unit/test_wire
tests_unit_test_hello_SOURCES = tests/unit/test_hello.c
tests_unit_test_hello_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_hello_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_hello_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)
tests_unit_test_liars_SOURCES = tests/unit/test_liars.c tests/unit/linkworld.c \
	tests/unit/linkworld.h
tests_unit_test_liars_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_liars_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_liars_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)
tests_unit_test_link_SOURCES = tests/unit/test_link.c tests/unit/linkworld.c \
	tests/unit/linkworld.h
tests_unit_test_link_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_link_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_link_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)
tests_unit_test_noise_SOURCES = tests/unit/test_noise.c
tests_unit_test_noise_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_noise_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_noise_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_wire_SOURCES = tests/unit/test_wire.c
tests_unit_test_wire_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_wire_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_wire_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
EXTRA_DIST += \
	tests/vectors/frame-ping.hex \
	tests/vectors/hello-first.hex \
	tests/vectors/hello-second.hex \
	tests/vectors/hello-third.hex \
	tests/vectors/invitation.txt \
	tests/vectors/noise-cacophony.txt \
	tests/vectors/noise-snow.txt \
	tests/vectors/wire-join.hex \
	tests/vectors/wire-refuse.hex \
	tests/vectors/wire-vector.hex \
	tests/vectors/wire-need.hex tests/vectors/wire-offer.hex tests/vectors/wire-want.hex
check_PROGRAMS += tests/unit/test_bulk
TESTS += tests/unit/test_bulk
tests_unit_test_bulk_SOURCES = tests/unit/test_bulk.c tests/unit/linkworld.c \
	tests/unit/linkworld.h
tests_unit_test_bulk_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_bulk_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_bulk_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)
check_PROGRAMS += tests/unit/test_pairing
TESTS += tests/unit/test_pairing
tests_unit_test_pairing_SOURCES = tests/unit/test_pairing.c
tests_unit_test_pairing_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_pairing_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_pairing_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
