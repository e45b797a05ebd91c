# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/web/web_access.c src/cli/web/web_access.h \
	src/cli/web/web_action.c src/cli/web/web_action.h \
	src/cli/web/web_backend.c src/cli/web/web_backend.h \
	src/cli/web/web_browser.c src/cli/web/web_browser.h \
	src/cli/web/web_download.c src/cli/web/web_download.h \
	src/cli/web/web_files.c src/cli/web/web_files.h \
	src/cli/web/web_job.c src/cli/web/web_job.h \
	src/cli/web/web_listen.c src/cli/web/web_listen.h \
	src/cli/web/web_overview.c src/cli/web/web_overview.h \
	src/cli/web/web_password.c src/cli/web/web_password.h \
	src/cli/web/web_query.c src/cli/web/web_query.h \
	src/cli/web/web_server.c src/cli/web/web_server.h \
	src/cli/web/web_stale.c src/cli/web/web_stale.h \
	src/cli/web/web_text.c src/cli/web/web_text.h \
	src/cli/web/web_upload.c src/cli/web/web_upload.h
