# SPDX-License-Identifier: MIT
sbin_PROGRAMS += peerfsd peerfs-poke

# The client side, which src/cli completes.
libcli_a_SOURCES = \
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
	src/prog/sheet_words.c src/prog/sheet_words.h \
	src/prog/undo.c src/prog/undo.h \
	src/prog/unlock.c src/prog/unlock.h \
	src/prog/unopened.c src/prog/unopened.h \
	src/prog/when.c src/prog/when.h
if QRENCODE
libcli_a_SOURCES += src/prog/qr.c
else
libcli_a_SOURCES += src/prog/qr_none.c
endif

# But for its main(): tests/fuzz has one of its own.
noinst_LIBRARIES += libdaemon.a
libdaemon_a_SOURCES = \
	src/prog/backlog.c src/prog/backlog.h \
	src/prog/candidates.c src/prog/candidates.h \
	src/prog/contend.c src/prog/contend.h \
	src/prog/decide.c src/prog/decide.h \
	src/prog/depart.c src/prog/depart.h \
	src/prog/device.c src/prog/device.h \
	src/prog/exits.c src/prog/exits.h \
	src/prog/health.c src/prog/health.h \
	src/prog/letgo.c src/prog/letgo.h \
	src/prog/folders.c src/prog/folders.h src/prog/folders_impl.h \
	src/prog/folders_mounts.c \
	src/prog/handover.c src/prog/handover.h \
	src/prog/manager.c src/prog/manager.h \
	src/prog/meter.c src/prog/meter.h \
	src/prog/port.c src/prog/port.h \
	src/prog/recall.c src/prog/recall.h \
	src/prog/regain.c src/prog/regain.h \
	src/prog/resident.c src/prog/resident.h \
	src/prog/serve.c src/prog/serve.h \
	src/prog/survey.c src/prog/survey.h \
	src/prog/tell.c src/prog/tell.h \
	src/prog/transfer.c src/prog/transfer.h \
	src/prog/unopened.c src/prog/unopened.h
peerfsd_SOURCES = src/prog/peerfsd.c
peerfsd_LDADD = libdaemon.a $(FRONT_LIBS) $(SECCOMP_LIBS)

peerfs_poke_SOURCES = src/prog/peerfs-poke.c src/prog/exits.h
peerfs_poke_LDADD = libfront.a $(SYS_LIBS)
EXTRA_DIST += scripts/quickstart
dist_man_MANS += man/peerfs.1 man/peerfsd.8

# "peerfs autostart on" writes the user unit from the lines in peerfs.service.inc.
CLEANFILES += peerfs.service.inc
AM_CPPFLAGS += -I$(builddir)
src/cli/unit_file.$(OBJEXT) tidy cppcheck: peerfs.service.inc
peerfs.service.inc: src/prog/peerfs.service.in
	$(AM_V_GEN)sed 's/[\\"]/\\&/g; s/.*/"&",/' $(srcdir)/src/prog/peerfs.service.in >$@.tmp && \
		mv $@.tmp $@

# The system template is the user unit, run for the user that the instance names.
systemdsystemunit_DATA = src/prog/peerfs@.service
CLEANFILES += src/prog/peerfs@.service
src/prog/peerfs@.service: src/prog/peerfs.service
	$(AM_V_GEN)sed -e 's/^Description=.*/Description=peerfs: the shared folders of %i/' \
		-e '/^Description=/a After=network.target remote-fs.target nss-user-lookup.target' \
		-e '/^Type=/a User=%i' -e 's/daemon hook .*/& --user %i/' \
		-e 's/^WantedBy=.*/WantedBy=multi-user.target/' src/prog/peerfs.service >$@.tmp && \
		mv $@.tmp $@
