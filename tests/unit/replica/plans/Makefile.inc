# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/replica/plans/test_resolve_choice \
	tests/unit/replica/plans/test_resolve_plan \
	tests/unit/replica/plans/test_restore_plan
