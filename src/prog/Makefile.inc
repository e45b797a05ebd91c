# SPDX-License-Identifier: MIT
bin_PROGRAMS += peerfs
sbin_PROGRAMS += peerfsd peerfs-poke

peerfs_SOURCES = \
	src/prog/client.c src/prog/client.h \
	src/prog/device.c src/prog/device.h \
	src/prog/exits.c src/prog/exits.h \
	src/prog/invite.c src/prog/invite.h \
	src/prog/letgo.c src/prog/letgo.h \
	src/prog/nearby.c src/prog/nearby.h \
	src/prog/offline.c src/prog/offline.h \
	src/prog/pair.c src/prog/pair.h \
	src/prog/point.c src/prog/point.h \
	src/prog/prompt.c src/prog/prompt.h \
	src/prog/qr.h \
	src/prog/settings.c src/prog/settings.h \
	src/prog/sheet.c src/prog/sheet.h \
	src/prog/show.h \
	src/prog/undo.c src/prog/undo.h \
	src/prog/unlock.c src/prog/unlock.h \
	src/prog/when.c src/prog/when.h
if QRENCODE
peerfs_SOURCES += src/prog/qr.c
else
peerfs_SOURCES += src/prog/qr_none.c
endif
peerfs_LDADD = $(FRONT_LIBS) $(QRENCODE_LIBS)

# But for its main(): tests/fuzz has one of its own.
noinst_LIBRARIES += libdaemon.a
libdaemon_a_SOURCES = \
	src/prog/contend.c src/prog/contend.h \
	src/prog/decide.c src/prog/decide.h \
	src/prog/depart.c src/prog/depart.h \
	src/prog/device.c src/prog/device.h \
	src/prog/exits.c src/prog/exits.h \
	src/prog/letgo.c src/prog/letgo.h \
	src/prog/folders.c src/prog/folders.h src/prog/folders_impl.h \
	src/prog/folders_mounts.c \
	src/prog/handover.c src/prog/handover.h \
	src/prog/manager.c src/prog/manager.h \
	src/prog/recall.c src/prog/recall.h \
	src/prog/regain.c src/prog/regain.h \
	src/prog/resident.c src/prog/resident.h \
	src/prog/serve.c src/prog/serve.h \
	src/prog/survey.c src/prog/survey.h \
	src/prog/tell.c src/prog/tell.h
peerfsd_SOURCES = src/prog/peerfsd.c
peerfsd_LDADD = libdaemon.a $(FRONT_LIBS) $(SECCOMP_LIBS)

peerfs_poke_SOURCES = src/prog/peerfs-poke.c src/prog/exits.h
peerfs_poke_LDADD = libfront.a $(SYS_LIBS)
EXTRA_DIST += scripts/quickstart
dist_man_MANS += man/peerfs.1 man/peerfsd.8
