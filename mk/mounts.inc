# SPDX-License-Identifier: MIT
libsys_a_SOURCES += src/sys/old_socket.c src/sys/old_socket.h
libfront_a_SOURCES += src/front/refusal.c src/front/refusal.h
libdaemon_a_SOURCES += \
	src/prog/port.c src/prog/port.h \
	src/prog/transfer.c src/prog/transfer.h \
	src/prog/unopened.c src/prog/unopened.h
peerfs_SOURCES += \
	src/cli/account.c src/cli/account.h \
	src/cli/autostart.c src/cli/autostart.h \
	src/cli/hooks.c src/cli/hooks.h \
	src/cli/late_disk.c src/cli/late_disk.h \
	src/cli/idle_mount.c src/cli/idle_mount.h \
	src/cli/mount_state.c src/cli/mount_state.h \
	src/cli/service.c src/cli/service.h \
	src/cli/systemctl.c src/cli/systemctl.h \
	src/cli/unit_file.c src/cli/unit_file.h \
	src/cli/unmounting.c src/cli/unmounting.h \
	src/cli/writeback.c src/cli/writeback.h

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

# Mounts that come back; ordinary users; a real systemd.
MOUNT_TESTS += tests/mount/comeback.py tests/mount/accounts.py tests/mount/units.py
EXTRA_DIST += tests/mount/machine.py
