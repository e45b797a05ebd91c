# SPDX-License-Identifier: MIT
peerfs_SOURCES += \
	src/cli/address.c src/cli/address.h \
	src/cli/cmd_config.c \
	src/cli/cmd_contents.c \
	src/cli/cmd_daemon.c \
	src/cli/cmd_device.c \
	src/cli/cmd_help.c \
	src/cli/cmd_history.c \
	src/cli/cmd_members.c \
	src/cli/cmd_mount.c \
	src/cli/cmd_share.c \
	src/cli/cmd_status.c \
	src/cli/cmd_store.c \
	src/cli/command.c src/cli/command.h \
	src/cli/commands.c src/cli/commands.h \
	src/cli/complete.c src/cli/complete.h \
	src/cli/confirm.c src/cli/confirm.h \
	src/cli/dispatch.c src/cli/dispatch.h \
	src/cli/families.h \
	src/cli/fstab.c src/cli/fstab.h \
	src/cli/help.c src/cli/help.h \
	src/cli/inviting.c src/cli/inviting.h \
	src/cli/leaving.c src/cli/leaving.h \
	src/cli/locate.c src/cli/locate.h \
	src/cli/main.c \
	src/cli/mounting.c src/cli/mounting.h \
	src/cli/output.c src/cli/output.h \
	src/cli/progress.c src/cli/progress.h \
	src/cli/request.c src/cli/request.h \
	src/cli/store_copy.c src/cli/store_copy.h \
	src/cli/store_move.c src/cli/store_move.h \
	src/cli/suggest.c src/cli/suggest.h \
	src/cli/terminal.c src/cli/terminal.h

bashcompletiondir = $(datadir)/bash-completion/completions
zshcompletiondir = $(datadir)/zsh/site-functions
fishcompletiondir = $(datadir)/fish/vendor_completions.d
dist_bashcompletion_DATA = completions/bash/peerfs
dist_zshcompletion_DATA = completions/zsh/_peerfs
dist_fishcompletion_DATA = completions/fish/peerfs.fish
