# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/dht/test_dht \
	tests/unit/dht/test_krpc \
	tests/unit/dht/test_outside

tests_unit_dht_test_dht_SOURCES = tests/unit/dht/test_dht.c \
	tests/unit/dht/fake_dht.c tests/unit/dht/fake_dht.h
tests_unit_dht_test_dht_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_dht_test_krpc_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_dht_test_outside_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
