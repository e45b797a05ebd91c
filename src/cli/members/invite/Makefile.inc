# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/members/invite/invitations.c src/cli/members/invite/invitations.h \
	src/cli/members/invite/invite.c src/cli/members/invite/invite.h \
	src/cli/members/invite/leftovers.c src/cli/members/invite/leftovers.h \
	src/cli/members/invite/namesakes.c src/cli/members/invite/namesakes.h \
	src/cli/members/invite/own_folders.c src/cli/members/invite/own_folders.h \
	src/cli/members/invite/pair.c src/cli/members/invite/pair.h \
	src/cli/members/invite/person.c src/cli/members/invite/person.h \
	src/cli/members/invite/until.c src/cli/members/invite/until.h
