# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/members/recovery/bucket_recovery.c src/cli/members/recovery/bucket_recovery.h \
	src/cli/members/recovery/owner_recovery.c src/cli/members/recovery/owner_recovery.h \
	src/cli/members/recovery/paper_ask.c src/cli/members/recovery/paper_ask.h \
	src/cli/members/recovery/sheet.c src/cli/members/recovery/sheet.h \
	src/cli/members/recovery/sheet_restore.c src/cli/members/recovery/sheet_restore.h \
	src/cli/members/recovery/sheet_session.c src/cli/members/recovery/sheet_session.h
