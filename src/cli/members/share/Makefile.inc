# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/members/share/guest_notice.c src/cli/members/share/guest_notice.h \
	src/cli/members/share/guest_terms.c src/cli/members/share/guest_terms.h \
	src/cli/members/share/guest_folder.c src/cli/members/share/guest_folder.h \
	src/cli/members/share/guest_release.c src/cli/members/share/guest_release.h \
	src/cli/members/share/guest_retire.c src/cli/members/share/guest_retire.h \
	src/cli/members/share/guest_command.c src/cli/members/share/guest_command.h \
	src/cli/members/share/share_rule.c src/cli/members/share/share_rule.h \
	src/cli/members/share/share_survey.c src/cli/members/share/share_survey.h \
	src/cli/members/share/share.c src/cli/members/share/share.h
