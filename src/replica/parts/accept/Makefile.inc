# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/accept/node_mtimes.c src/replica/parts/accept/node_mtimes.h \
	src/replica/parts/accept/node_ctimes.c src/replica/parts/accept/node_ctimes.h \
	src/replica/parts/accept/node_accept.c src/replica/parts/accept/node_accept.h src/replica/parts/accept/node_accept_impl.h \
	src/replica/parts/accept/node_trust.c src/replica/parts/accept/node_trust.h \
	src/replica/parts/accept/node_start.c src/replica/parts/accept/node_start.h \
	src/replica/parts/accept/node_publish.c src/replica/parts/accept/node_publish.h \
	src/replica/parts/accept/node_identity.c src/replica/parts/accept/node_identity.h \
	src/replica/parts/accept/node_guard.c src/replica/parts/accept/node_guard.h \
	src/replica/parts/accept/node_notes.c src/replica/parts/accept/node_notes.h
