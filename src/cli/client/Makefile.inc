# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/client/catch_up.c src/cli/client/catch_up.h \
	src/cli/client/borrow.c src/cli/client/borrow.h \
	src/cli/client/client.c src/cli/client/client.h \
	src/cli/client/whole_folder.c src/cli/client/whole_folder.h \
	src/cli/client/command.c src/cli/client/command.h \
	src/cli/client/locate.c src/cli/client/locate.h \
	src/cli/client/mount_state.c src/cli/client/mount_state.h \
	src/cli/client/nesting.c src/cli/client/nesting.h \
	src/cli/client/point.c src/cli/client/point.h \
	src/cli/client/prompt.c src/cli/client/prompt.h \
	src/cli/client/request.c src/cli/client/request.h \
	src/cli/client/settings.c src/cli/client/settings.h \
	src/cli/client/stream.c src/cli/client/stream.h \
	src/cli/client/unlock.c src/cli/client/unlock.h \
	src/cli/client/waiting.c src/cli/client/waiting.h \
	src/cli/client/uploading.c src/cli/client/uploading.h
