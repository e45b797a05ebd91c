# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/net/test_bulk \
	tests/unit/net/test_circuit \
	tests/unit/net/test_door \
	tests/unit/net/test_hello \
	tests/unit/net/test_introduction \
	tests/unit/net/test_liars \
	tests/unit/net/test_link \
	tests/unit/net/test_other_version \
	tests/unit/net/test_probe \
	tests/unit/net/test_reach_link \
	tests/unit/net/test_reach_rule

tests_unit_net_test_bulk_LDADD = $(TEST_SYS_LIBS)
tests_unit_net_test_circuit_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=nets_is_private
tests_unit_net_test_circuit_LDADD = $(TEST_SYS_LIBS)
tests_unit_net_test_door_LDADD = $(TEST_SYS_LIBS)
tests_unit_net_test_hello_CPPFLAGS = $(VECTORS_CPPFLAGS)
tests_unit_net_test_hello_LDADD = $(TEST_SYS_LIBS)
tests_unit_net_test_introduction_LDADD = $(TEST_SYS_LIBS)
tests_unit_net_test_liars_LDADD = $(TEST_SYS_LIBS)
tests_unit_net_test_link_LDADD = $(TEST_SYS_LIBS)
tests_unit_net_test_other_version_LDADD = $(TEST_SYS_LIBS)
tests_unit_net_test_probe_LDADD = $(TEST_SYS_LIBS)
tests_unit_net_test_reach_link_LDADD = $(TEST_SYS_LIBS)
tests_unit_net_test_reach_rule_LDADD = $(TEST_SYS_LIBS)
