# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/cli/test_http \
	tests/unit/cli/test_output \
	tests/unit/cli/test_when

tests_unit_cli_test_http_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_output_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_when_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
