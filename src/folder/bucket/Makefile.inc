# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/folder/bucket/import.c src/folder/bucket/import.h \
	src/folder/bucket/bucket_claim.c src/folder/bucket/bucket_claim.h \
	src/folder/bucket/bucket_keys.c src/folder/bucket/bucket_keys.h \
	src/folder/bucket/log_objects.c src/folder/bucket/log_objects.h \
	src/folder/bucket/bucket_log.c src/folder/bucket/bucket_log.h \
	src/folder/bucket/bucket_mover.c src/folder/bucket/bucket_mover.h \
	src/folder/bucket/hostbucket.c src/folder/bucket/hostbucket.h \
	src/folder/bucket/recovery_fetch.c src/folder/bucket/recovery_fetch.h
