# SPDX-License-Identifier: MIT
# The parsers need no libcurl, so they are built and tested without it too.
libs3_a_SOURCES += \
	src/s3/list_page.c src/s3/list_page.h \
	src/s3/response.c src/s3/response.h \
	src/s3/s3_route.c src/s3/s3_route.h \
	src/s3/sha256.c src/s3/sha256.h \
	src/s3/sigv4.c src/s3/sigv4.h \
	src/s3/s3_verdict.c src/s3/s3_verdict.h \
	src/s3/xml.c src/s3/xml.h
if CURL
libs3_a_SOURCES += \
	src/s3/exchange.c src/s3/exchange.h \
	src/s3/operation.c src/s3/operation.h \
	src/s3/responder.c src/s3/responder.h \
	src/s3/worker.c src/s3/worker.h
endif
src/s3/exchange.o: AM_CPPFLAGS += $(CURL_CFLAGS)
src/s3/xml.o: AM_CPPFLAGS += $(EXPAT_CFLAGS)
