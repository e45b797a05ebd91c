# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/cli/test_yes_no \
	tests/unit/cli/test_adopt_batch \
	tests/unit/cli/test_adopt_verdict \
	tests/unit/cli/test_digest \
	tests/unit/cli/test_lone_folder \
	tests/unit/cli/test_no_space \
	tests/unit/cli/test_exchange \
	tests/unit/cli/test_fix \
	tests/unit/cli/test_full_copy \
	tests/unit/cli/test_gateway \
	tests/unit/cli/test_http \
	tests/unit/cli/test_lingering \
	tests/unit/cli/test_own_question \
	tests/unit/cli/test_share \
	tests/unit/cli/test_sudo_guard \
	tests/unit/cli/test_output \
	tests/unit/cli/test_folder_place \
	tests/unit/cli/test_recovery_offer \
	tests/unit/cli/test_show_checkpoints \
	tests/unit/cli/test_pin_space \
	tests/unit/cli/test_readiness \
	tests/unit/cli/test_crossing \
	tests/unit/cli/test_show_purge \
	tests/unit/cli/test_summary \
	tests/unit/cli/test_web_fix \
	tests/unit/cli/test_web_overview \
	tests/unit/cli/test_web_receive \
	tests/unit/cli/test_web_renewal \
	tests/unit/cli/test_when

tests_unit_cli_test_yes_no_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_adopt_batch_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_adopt_verdict_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_lone_folder_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_no_space_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_digest_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_digest_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_usec,--wrap=desktop_notify
tests_unit_cli_test_exchange_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_fix_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_full_copy_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_gateway_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_http_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_lingering_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_own_question_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_share_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_sudo_guard_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_output_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_folder_place_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_recovery_offer_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_show_checkpoints_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_pin_space_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_readiness_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_crossing_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_show_purge_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_summary_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_summary_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_wall_ms
tests_unit_cli_test_web_receive_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_web_renewal_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_web_fix_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_web_overview_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
tests_unit_cli_test_web_overview_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=web_backend_ask,--wrap=web_backend_run,--wrap=clock_usec,--wrap=adoption_status
tests_unit_cli_test_when_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)
