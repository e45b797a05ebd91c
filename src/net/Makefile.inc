# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/net/budget.c src/net/budget.h \
	src/net/bulk.c \
	src/net/circuit.c src/net/circuit.h \
	src/net/circuit_claim.c src/net/circuit_claim.h \
	src/net/circuit_relay.c src/net/circuit_relay.h \
	src/net/conduct.c src/net/conduct.h \
	src/net/conn.c \
	src/net/dial.c \
	src/net/dial_log.c src/net/dial_log.h \
	src/net/discover.c \
	src/net/door.c src/net/door.h \
	src/net/flow.c src/net/flow.h \
	src/net/hello.c src/net/hello.h \
	src/net/link.c src/net/link.h \
	src/net/link_impl.h \
	src/net/meet.c \
	src/net/pcp.c \
	src/net/reach_link.c src/net/reach_link.h \
	src/net/reach_rule.c src/net/reach_rule.h \
	src/net/router.c src/net/router.h \
	src/net/upnp.c \
	src/net/probe.c
