# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/config/test_conf \
	tests/unit/config/test_conf_typed \
	tests/unit/config/test_last_run

tests_unit_config_test_conf_LDADD = $(TEST_SYS_LIBS)
tests_unit_config_test_conf_typed_LDADD = $(TEST_SYS_LIBS)
tests_unit_config_test_last_run_LDADD = $(TEST_SYS_LIBS)
