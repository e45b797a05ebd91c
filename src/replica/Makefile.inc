# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/claims.c src/replica/claims.h \
	src/replica/guests.c src/replica/guests.h \
	src/replica/root_attrs.c src/replica/root_attrs.h \
	src/replica/node_parts.c src/replica/node_parts.h \
	src/replica/node_events.c src/replica/node_events.h \
	src/replica/node.c src/replica/node.h src/replica/node_impl.h
