# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/members/paper/owner_key.c src/cli/members/paper/owner_key.h \
	src/cli/members/paper/paper_command.c src/cli/members/paper/paper_command.h \
	src/cli/members/paper/paper_folders.c src/cli/members/paper/paper_folders.h \
	src/cli/members/paper/paper_print.c src/cli/members/paper/paper_print.h \
	src/cli/members/paper/recovery_offer.c src/cli/members/paper/recovery_offer.h \
	src/cli/members/paper/sheet_words.c src/cli/members/paper/sheet_words.h
