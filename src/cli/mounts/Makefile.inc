# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/mounts/account.c src/cli/mounts/account.h \
	src/cli/mounts/root_command.c src/cli/mounts/root_command.h \
	src/cli/mounts/autostart.c src/cli/mounts/autostart.h \
	src/cli/mounts/fstab.c src/cli/mounts/fstab.h \
	src/cli/mounts/hooks.c src/cli/mounts/hooks.h \
	src/cli/mounts/idle_mount.c src/cli/mounts/idle_mount.h \
	src/cli/mounts/late_disk.c src/cli/mounts/late_disk.h \
	src/cli/mounts/mounting.c src/cli/mounts/mounting.h \
	src/cli/mounts/offer_hook.c src/cli/mounts/offer_hook.h \
	src/cli/mounts/service.c src/cli/mounts/service.h \
	src/cli/mounts/system_unit.c src/cli/mounts/system_unit.h \
	src/cli/mounts/systemctl.c src/cli/mounts/systemctl.h \
	src/cli/mounts/unit_file.c src/cli/mounts/unit_file.h \
	src/cli/mounts/unmounting.c src/cli/mounts/unmounting.h \
	src/cli/mounts/volume.c src/cli/mounts/volume.h \
	src/cli/mounts/mappings.c src/cli/mounts/mappings.h
