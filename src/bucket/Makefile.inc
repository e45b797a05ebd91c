# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/bucket/objects.h \
	src/bucket/s3_client.h \
	src/bucket/s3_process.h \
	src/bucket/s3_settings.h
