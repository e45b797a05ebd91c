# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/bucket/bucket_options.h \
	src/cli/bucket/bucket_probe.c src/cli/bucket/bucket_probe.h \
	src/cli/bucket/bucket_progress.c src/cli/bucket/bucket_progress.h \
	src/cli/bucket/bucket_set.c src/cli/bucket/bucket_set.h \
	src/cli/bucket/bucket_unset.c src/cli/bucket/bucket_unset.h
