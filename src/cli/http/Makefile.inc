# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/http/http.c src/cli/http/http.h \
	src/cli/http/http_syntax.c src/cli/http/http_syntax.h
