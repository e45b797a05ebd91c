# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/members/share/share_rule.c src/cli/members/share/share_rule.h \
	src/cli/members/share/share_ignore.c src/cli/members/share/share_ignore.h \
	src/cli/members/share/share_record.c src/cli/members/share/share_record.h \
	src/cli/members/share/share_survey.c src/cli/members/share/share_survey.h \
	src/cli/members/share/share_copy.c src/cli/members/share/share_copy.h \
	src/cli/members/share/share.c src/cli/members/share/share.h
