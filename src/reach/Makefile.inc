# SPDX-License-Identifier: MIT
# The formats and the search need no ngtcp2, so they are built and tested without it too.
libreach_a_SOURCES += \
	src/reach/mailboxes.c src/reach/mailboxes.h \
	src/reach/reach_address.c src/reach/reach_address.h \
	src/reach/rendezvous.c src/reach/rendezvous.h \
	src/reach/search.c src/reach/search.h
if REACH
libreach_a_SOURCES += \
	src/reach/finder.c src/reach/finder.h \
	src/reach/first_nodes.c src/reach/first_nodes.h \
	src/reach/reach_target.c src/reach/reach_target.h \
	src/reach/reach_worker.c src/reach/reach_worker.h \
	src/reach/selftest.c src/reach/selftest.h \
	src/reach/tunnel.c src/reach/tunnel.h \
	src/reach/tunnel_stream.c src/reach/tunnel_stream.h \
	src/reach/udp.c src/reach/udp.h \
	src/reach/uplink.c src/reach/uplink.h
endif
# ngtcp2 has fields with the name "rand", which base/banned.h forbids.
src/reach/tunnel.o: AM_CPPFLAGS += $(NGTCP2_CFLAGS) -DBANNED_H
src/reach/uplink.o: AM_CPPFLAGS += $(NGTCP2_CFLAGS)
EXTRA_DIST += src/reach/.clang-tidy
