# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/doctor/check.c src/cli/doctor/check.h \
	src/cli/doctor/check_daemon.c src/cli/doctor/check_daemon.h \
	src/cli/doctor/check_dht.c src/cli/doctor/check_dht.h \
	src/cli/doctor/check_folder.c src/cli/doctor/check_folder.h \
	src/cli/doctor/check_fuse.c src/cli/doctor/check_fuse.h \
	src/cli/doctor/check_key.c src/cli/doctor/check_key.h \
	src/cli/doctor/check_ports.c src/cli/doctor/check_ports.h \
	src/cli/doctor/check_store.c src/cli/doctor/check_store.h \
	src/cli/doctor/doctor.c src/cli/doctor/doctor.h \
	src/cli/doctor/inputs.c src/cli/doctor/inputs.h \
	src/cli/doctor/isolate.c src/cli/doctor/isolate.h
