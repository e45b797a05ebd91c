# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/cmd_bucket.c \
	src/cli/cmd_claims.c \
	src/cli/cmd_config.c \
	src/cli/cmd_contents.c \
	src/cli/cmd_daemon.c \
	src/cli/cmd_device.c \
	src/cli/cmd_doctor.c \
	src/cli/cmd_help.c \
	src/cli/cmd_history.c \
	src/cli/cmd_link.c \
	src/cli/cmd_members.c \
	src/cli/cmd_mount.c \
	src/cli/cmd_share.c \
	src/cli/cmd_status.c \
	src/cli/cmd_store.c \
	src/cli/cmd_watch.c \
	src/cli/cmd_web.c \
	src/cli/commands.c src/cli/commands.h \
	src/cli/complete.c src/cli/complete.h \
	src/cli/config_edit.c src/cli/config_edit.h \
	src/cli/config_show.c src/cli/config_show.h \
	src/cli/dispatch.c src/cli/dispatch.h \
	src/cli/families.h \
	src/cli/help.c src/cli/help.h \
	src/cli/overview.c src/cli/overview.h \
	src/cli/server_command.c src/cli/server_command.h
