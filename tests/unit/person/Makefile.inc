# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/person/test_paper
