# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/bucket/objects.h \
	src/bucket/s3_client.c src/bucket/s3_client.h \
	src/bucket/s3_process.c src/bucket/s3_process.h \
	src/bucket/s3_profile.c src/bucket/s3_profile.h \
	src/bucket/s3_protocol.c src/bucket/s3_protocol.h \
	src/bucket/s3_settings.c src/bucket/s3_settings.h \
	src/bucket/s3_sources.c src/bucket/s3_sources.h \
	src/bucket/s3_values.c src/bucket/s3_values.h \
	src/bucket/s3_why.c src/bucket/s3_why.h
