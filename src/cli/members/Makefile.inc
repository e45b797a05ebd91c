# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/members/address.c src/cli/members/address.h \
	src/cli/members/folder_place.c src/cli/members/folder_place.h \
	src/cli/members/full_copy.c src/cli/members/full_copy.h \
	src/cli/members/offering.c src/cli/members/offering.h \
	src/cli/members/own_question.c src/cli/members/own_question.h \
	src/cli/members/person_name.c src/cli/members/person_name.h \
	src/cli/members/qr.c src/cli/members/qr.h \
	src/cli/members/rename.c src/cli/members/rename.h \
	src/cli/members/setup.c src/cli/members/setup.h \
	src/cli/members/sudo_guard.c src/cli/members/sudo_guard.h \
	src/cli/members/store_place.c src/cli/members/store_place.h
