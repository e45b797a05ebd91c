# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/bucket/bucket_options.h \
	src/cli/bucket/bucket_probe.c src/cli/bucket/bucket_probe.h \
	src/cli/bucket/bucket_programs.c src/cli/bucket/bucket_programs.h \
	src/cli/bucket/bucket_progress.c src/cli/bucket/bucket_progress.h \
	src/cli/bucket/bucket_set.c src/cli/bucket/bucket_set.h \
	src/cli/bucket/bucket_supervisor.c src/cli/bucket/bucket_supervisor.h \
	src/cli/bucket/bucket_unset.c src/cli/bucket/bucket_unset.h \
	src/cli/bucket/dht_switch.c src/cli/bucket/dht_switch.h \
	src/cli/bucket/reach_program.c src/cli/bucket/reach_program.h
