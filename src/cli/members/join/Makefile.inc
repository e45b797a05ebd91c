# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/members/join/join.c src/cli/members/join/join.h \
	src/cli/members/join/join_input.c src/cli/members/join/join_input.h \
	src/cli/members/join/guest_copies.c src/cli/members/join/guest_copies.h \
	src/cli/members/join/offer_keeper.c src/cli/members/join/offer_keeper.h \
	src/cli/members/join/unattended.c src/cli/members/join/unattended.h
