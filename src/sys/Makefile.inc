# SPDX-License-Identifier: MIT

# the store, the index and the configuration
libsys_a_SOURCES += \
	src/sys/block.c src/sys/block.h \
	src/sys/conf.c src/sys/conf.h src/sys/conf_impl.h \
	src/sys/conf_keys.c src/sys/conf_set.c \
	src/sys/conf_line.c src/sys/conf_line.h \
	src/sys/conf_literal.c src/sys/conf_literal.h \
	src/sys/conf_normal.c src/sys/conf_normal.h \
	src/sys/conf_schema.h \
	src/sys/confine.c src/sys/confine.h \
	src/sys/datalog.c src/sys/datalog.h \
	src/sys/duplicates.c src/sys/duplicates.h \
	src/sys/fdcache.c src/sys/fdcache.h \
	src/sys/fdio.c src/sys/fdio.h \
	src/sys/files.c src/sys/files.h \
	src/sys/hosthealth.c \
	src/sys/index.c src/sys/index.h \
	src/sys/journal.c src/sys/journal.h \
	src/sys/loop_members.c \
	src/sys/old_socket.c src/sys/old_socket.h \
	src/sys/packs.c src/sys/packs.h \
	src/sys/paths.c src/sys/paths.h \
	src/sys/presence.c src/sys/presence.h \
	src/sys/residency.c src/sys/residency.h \
	src/sys/resolver.c src/sys/resolver.h \
	src/sys/shelf.c src/sys/shelf.h \
	src/sys/storefs.c src/sys/storefs.h \
	src/sys/suspect.c src/sys/suspect.h

# reports, time, chance and the network
libsys_a_SOURCES += \
	src/sys/budget.c src/sys/budget.h \
	src/sys/clock.c src/sys/clock.h \
	src/sys/conduct.c src/sys/conduct.h \
	src/sys/bulk.c \
	src/sys/conn.c \
	src/sys/dial.c \
	src/sys/discover.c \
	src/sys/flow.c src/sys/flow.h \
	src/sys/hello.c src/sys/hello.h \
	src/sys/link.c src/sys/link.h src/sys/link_impl.h \
	src/sys/machine.c src/sys/machine.h \
	src/sys/meet.c \
	src/sys/nets.c src/sys/nets.h \
	src/sys/rand.c src/sys/rand.h \
	src/sys/report.c src/sys/report.h
libsys_a_SOURCES += \
	src/sys/pool.c src/sys/pool.h \
	src/sys/marks.c src/sys/marks.h \
	src/sys/reader.c src/sys/reader.h \
	src/sys/sealer.c src/sys/sealer.h \
	src/sys/host.c src/sys/host.h src/sys/host_impl.h \
	src/sys/hostcare.c src/sys/hosthands.c src/sys/hostprivate.c src/sys/hoststart.c src/sys/hosttime.c \
	src/sys/inbox.c src/sys/inbox.h \
	src/sys/ctl.c src/sys/ctl.h \
	src/sys/loop.c src/sys/loop.h src/sys/loop_impl.h \
	src/sys/loop_link.c
libsys_a_SOURCES += src/sys/tour.c src/sys/tour.h
