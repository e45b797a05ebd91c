# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/folder/loop/consents.c src/folder/loop/consents.h \
	src/folder/loop/duplicates.c src/folder/loop/duplicates.h \
	src/folder/loop/loop_run.c \
	src/folder/loop/presence.c src/folder/loop/presence.h \
	src/folder/loop/loop.c src/folder/loop/loop.h src/folder/loop/loop_impl.h \
	src/folder/loop/loop_members.c src/folder/loop/loop_members.h \
	src/folder/loop/loop_offers.c src/folder/loop/loop_offers.h \
	src/folder/loop/loop_paper.c src/folder/loop/loop_paper.h \
	src/folder/loop/loop_reach.c src/folder/loop/loop_reach.h \
	src/folder/loop/loop_traffic.c \
	src/folder/loop/loop_link.c \
	src/folder/loop/loop_invite.c
