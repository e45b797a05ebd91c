# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/oplog/brake.c src/replica/oplog/brake.h \
	src/replica/oplog/contacts.c src/replica/oplog/contacts.h \
	src/replica/oplog/log.c src/replica/oplog/log.h \
	src/replica/oplog/log_accept.c \
	src/replica/oplog/log_arrivals.c \
	src/replica/oplog/log_base.c src/replica/oplog/log_base.h \
	src/replica/oplog/log_pages.c src/replica/oplog/log_pages.h \
	src/replica/oplog/log_dots.c \
	src/replica/oplog/log_ended.c src/replica/oplog/log_ended.h \
	src/replica/oplog/log_fork.c \
	src/replica/oplog/log_impl.h \
	src/replica/oplog/log_incs.c \
	src/replica/oplog/log_meant.c \
	src/replica/oplog/log_rebuild.c src/replica/oplog/log_rebuild.h \
	src/replica/oplog/log_split.c \
	src/replica/oplog/outbox.c src/replica/oplog/outbox.h \
	src/replica/oplog/outbox_cut.c \
	src/replica/oplog/outbox_impl.h \
	src/replica/oplog/vector_delta.c src/replica/oplog/vector_delta.h \
	src/replica/oplog/roster_sync.c src/replica/oplog/roster_sync.h \
	src/replica/oplog/spread.c src/replica/oplog/spread.h \
	src/replica/oplog/ack_gossip.c src/replica/oplog/ack_gossip.h \
	src/replica/oplog/promise_gate.c src/replica/oplog/promise_gate.h \
	src/replica/oplog/stable.c src/replica/oplog/stable.h
