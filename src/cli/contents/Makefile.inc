# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/contents/on_demand.c src/cli/contents/on_demand.h \
	src/cli/contents/evict_files.c src/cli/contents/evict_files.h \
	src/cli/contents/wait_ready.c src/cli/contents/wait_ready.h \
	src/cli/contents/pin_space.c src/cli/contents/pin_space.h \
	src/cli/contents/nearby.c src/cli/contents/nearby.h \
	src/cli/contents/ignore_apply.c src/cli/contents/ignore_apply.h \
	src/cli/contents/claiming.c src/cli/contents/claiming.h \
	src/cli/contents/wait_command.c src/cli/contents/wait_command.h \
	src/cli/contents/list_files.c src/cli/contents/list_files.h
