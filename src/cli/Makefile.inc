# SPDX-License-Identifier: MIT
bin_PROGRAMS += peerfs
peerfs_SOURCES = src/cli/main.c
peerfs_LDADD = $(CLI_LIBS)

# Everything except main(), so that tests can link it.
noinst_LIBRARIES += libcli.a
CLI_LIBS = libcli.a $(FRONT_LIBS) $(QRENCODE_LIBS)
libcli_a_SOURCES += \
	src/cli/account.c src/cli/account.h \
	src/cli/address.c src/cli/address.h \
	src/cli/adopt_aside.c src/cli/adopt_aside.h \
	src/cli/adopt_dirs.c src/cli/adopt_dirs.h \
	src/cli/adopt_file.c src/cli/adopt_file.h \
	src/cli/adopt_job.c src/cli/adopt_job.h \
	src/cli/adopt_log.c src/cli/adopt_log.h \
	src/cli/adopt_place.c src/cli/adopt_place.h \
	src/cli/adopt_record.c src/cli/adopt_record.h \
	src/cli/adopt_remove.c src/cli/adopt_remove.h \
	src/cli/adopt_report.c src/cli/adopt_report.h \
	src/cli/adopt_space.c src/cli/adopt_space.h \
	src/cli/adopt_start.c src/cli/adopt_start.h \
	src/cli/adopt_target.c src/cli/adopt_target.h \
	src/cli/adopt_tree.c src/cli/adopt_tree.h \
	src/cli/adopt_walk.c src/cli/adopt_walk.h \
	src/cli/adoption.c src/cli/adoption.h \
	src/cli/autostart.c src/cli/autostart.h \
	src/cli/catch_up.c src/cli/catch_up.h \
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
	src/cli/config_edit.c src/cli/config_edit.h \
	src/cli/config_show.c src/cli/config_show.h \
	src/cli/confirm.c src/cli/confirm.h \
	src/cli/diagnose.c src/cli/diagnose.h \
	src/cli/dispatch.c src/cli/dispatch.h \
	src/cli/families.h \
	src/cli/field.h \
	src/cli/file_bar.c src/cli/file_bar.h \
	src/cli/fstab.c src/cli/fstab.h \
	src/cli/help.c src/cli/help.h \
	src/cli/hooks.c src/cli/hooks.h \
	src/cli/idle_mount.c src/cli/idle_mount.h \
	src/cli/inviting.c src/cli/inviting.h \
	src/cli/join_input.c src/cli/join_input.h \
	src/cli/late_disk.c src/cli/late_disk.h \
	src/cli/leaving.c src/cli/leaving.h \
	src/cli/locate.c src/cli/locate.h \
	src/cli/mount_state.c src/cli/mount_state.h \
	src/cli/mounting.c src/cli/mounting.h \
	src/cli/output.c src/cli/output.h \
	src/cli/overview.c src/cli/overview.h \
	src/cli/problem.c src/cli/problem.h \
	src/cli/progress.c src/cli/progress.h \
	src/cli/rename.c src/cli/rename.h \
	src/cli/request.c src/cli/request.h \
	src/cli/safety.c src/cli/safety.h \
	src/cli/service.c src/cli/service.h \
	src/cli/show.h \
	src/cli/show_contents.c \
	src/cli/show_history.c \
	src/cli/show_members.c \
	src/cli/store_copy.c src/cli/store_copy.h \
	src/cli/store_move.c src/cli/store_move.h \
	src/cli/stray.c src/cli/stray.h \
	src/cli/stream.c src/cli/stream.h \
	src/cli/suggest.c src/cli/suggest.h \
	src/cli/systemctl.c src/cli/systemctl.h \
	src/cli/terminal.c src/cli/terminal.h \
	src/cli/unit_file.c src/cli/unit_file.h \
	src/cli/unmounting.c src/cli/unmounting.h \
	src/cli/waiting.c src/cli/waiting.h \
	src/cli/wording.c src/cli/wording.h \
	src/cli/writeback.c src/cli/writeback.h

bashcompletiondir = $(datadir)/bash-completion/completions
zshcompletiondir = $(datadir)/zsh/site-functions
fishcompletiondir = $(datadir)/fish/vendor_completions.d
dist_bashcompletion_DATA = completions/bash/peerfs
dist_zshcompletion_DATA = completions/zsh/_peerfs
dist_fishcompletion_DATA = completions/fish/peerfs.fish
